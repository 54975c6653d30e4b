// Loads custom dissemination strategies and isolates nodes from their errors.
//
// Every call into a strategy is guarded. An exception is reported once with its source location and disables the
// strategy. A watchdog thread terminates the process if a call does not return.

import type { EventEmitter } from 'node:events';
import { closeSync, writeSync } from 'node:fs';
import type * as inspector from 'node:inspector';
import { createRequire } from 'node:module';
import { compileFunction } from 'node:vm';
import type * as threads from 'node:worker_threads';
import { isMainThread } from 'node:worker_threads';
import { checkStrategy, customStrategyFactory } from '../../core/dissemination/custom-strategy.js';
import type { StrategyFactory, StrategyParameters } from '../../core/dissemination/strategy.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { suggestSpelling } from '../../core/protocol/spelling.js';
import { InlineWorker } from '../../system/inline-worker.js';
import type { NamedStrategy } from '../scenario/scenario-node.js';
import { parseStrategyReference } from '../scenario/strategy-reference.js';
import { type CompiledModule, compileModule, displayPath, formatStrategyError, sourceLocation } from './compile.js';

/**
 * Cache of the strategy modules of one network, keyed by path. Nodes that use the same module share its global state,
 * even if their parameters differ.
 */
export type StrategyModules = Map<string, Promise<StrategyModule>>;

interface StrategyModule {
  readonly compiled: CompiledModule;
  readonly exports: Readonly<Record<string, unknown>>;
}

/**
 * Loads a custom dissemination strategy from a module whose default export creates the strategy for each node.
 *
 * @param reference Absolute path of the module, optionally followed by `?` and parameters.
 * @param onFailure Called with the first error that the strategy throws during a run. After that error, the strategy is
 *   no longer called.
 * @throws INVALID_REQUEST with the file and line if the module cannot be loaded.
 */
export async function loadStrategy(
  reference: string,
  onFailure: (failure: Error) => void = () => {},
  modules: StrategyModules = new Map(),
): Promise<NamedStrategy> {
  const { path, parameters } = parseStrategyReference(reference);
  if (!modules.has(path)) modules.set(path, openModule(path));
  const { compiled, exports: module } = await (modules.get(path) as Promise<StrategyModule>);
  const create = module['default'];
  if (typeof create !== 'function')
    throw invalidRequest(
      `${displayPath(path)} does not export a strategy; add "export default (node) => ({ onRumor(rumor, from) { … } })" (see docs/guides/custom-strategies.md)`,
    );
  // If the module's code never mentions `parameters`, it cannot read any, so reject all parameters that the user
  // passes.
  const defaults = /\bparameters\b/.test(compiled.code) ? module['parameters'] : {};
  const factory = customStrategyFactory({
    create: (node) => {
      const strategy = (create as StrategyFactory)(node);
      rejectAsync(strategy, path);
      return checkStrategy(strategy, displayPath(path));
    },
    hash: compiled.hash,
    parameters: resolveParameters(displayPath(path), defaults, parameters),
    takesAnyOrder: readOrder(displayPath(path), module['order']),
    run: guardCalls(path, compiled, onFailure),
  });
  return { name: reference, ...factory };
}

async function openModule(path: string): Promise<StrategyModule> {
  const compiled = await compileModule(path);
  watchModule(path, compiled);
  return { compiled, exports: runUserCode(() => runModule(path, compiled.code), path, compiled) };
}

function runModule(path: string, code: string): Record<string, unknown> {
  const module = { exports: {} as Record<string, unknown> };
  compileFunction(code, ['module', 'exports', 'require'], { filename: `${path}.compiled` })(
    module,
    module.exports,
    createRequire(path),
  );
  return module.exports;
}

/**
 * Returns a wrapper for strategy calls that reports errors in user code to `onFailure`, so they are not mistaken for
 * errors in the node.
 */
function guardCalls(
  path: string,
  compiled: CompiledModule,
  onFailure: (failure: Error) => void,
): (act: () => void) => void {
  let hasFailed = false;
  return (act) => {
    if (hasFailed) return;
    try {
      runUserCode(() => rejectAsync(act(), path), path, compiled);
    } catch (error) {
      hasFailed = true;
      onFailure(error as Error);
    }
  };
}

/**
 * Rejects async strategy functions, because they would continue after the node's step has ended and their errors would
 * not be caught.
 */
function rejectAsync(returned: unknown, path: string): void {
  if (!(returned instanceof Promise)) return;
  returned.catch(() => {}); // Suppress the unhandled rejection, because the error below reports the problem.
  throw invalidRequest(
    `${displayPath(path)}: strategy functions must not be async or return a promise; use node.after to schedule work for later`,
  );
}

/** Runs user code under the watchdog and converts its exceptions into INVALID_REQUEST errors with the file and line. */
function runUserCode<T>(act: () => T, path: string, compiled: CompiledModule): T {
  trackCall(1);
  try {
    return act();
  } catch (error) {
    throw error instanceof PeersterError ? error : invalidRequest(formatStrategyError(error, path, compiled));
  } finally {
    trackCall(-1);
  }
}

/** Validates a module's `order` export and reports whether the strategy accepts rumors in any order. */
function readOrder(module: string, exported: unknown): boolean {
  if (exported === undefined || exported === 'any') return exported === 'any';
  throw invalidRequest(
    `${module}: the exported "order" value must be 'any'; remove the export to receive each origin's rumors in ID order`,
  );
}

type ParameterValue = StrategyParameters[string];

/**
 * Merges the user's parameter values into the defaults that a strategy module exports. Each value must have the type of
 * its default. If the module exports no parameters, any parameter is accepted.
 *
 * @throws INVALID_REQUEST if a parameter is unknown or has the wrong type.
 */
export function resolveParameters(
  module: string,
  exported: unknown,
  chosen: Readonly<Record<string, string>>,
): StrategyParameters {
  if (exported === undefined)
    return Object.fromEntries(Object.entries(chosen).map(([name, text]) => [name, guessValue(text)]));
  if (typeof exported !== 'object' || exported === null || !Object.values(exported).every(isValue))
    throw invalidRequest(
      `${module}: "parameters" must be an object whose values are numbers, strings or booleans, for example { fanOut: 3 }`,
    );
  const defaults = exported as StrategyParameters;
  const values = Object.entries(chosen).map(([name, text]) => {
    if (!Object.hasOwn(defaults, name)) throw invalidRequest(describeUnknown(module, name, Object.keys(defaults)));
    return [name, readAs(module, name, defaults[name] as ParameterValue, text)];
  });
  return { ...defaults, ...Object.fromEntries(values) };
}

function describeUnknown(module: string, name: string, names: readonly string[]): string {
  const near = suggestSpelling(name, names);
  return `${module}: unknown parameter "${name}"; ${near === undefined ? `valid parameters: ${names.join(', ') || 'none'}` : `did you mean "${near}"?`}`;
}

/** Parses a parameter value as the type of its default value. */
function readAs(module: string, name: string, fallback: ParameterValue, text: string): ParameterValue {
  const value = typeof fallback === 'string' ? text : guessValue(text);
  if (typeof value === typeof fallback) return value;
  throw invalidRequest(
    `${module}: invalid value "${text}" for parameter ${name}: must be ${typeof fallback === 'number' ? 'a number' : 'true or false'}`,
  );
}

function guessValue(text: string): ParameterValue {
  if (text === 'true' || text === 'false') return text === 'true';
  return text.trim() !== '' && Number.isFinite(Number(text)) ? Number(text) : text;
}

function isValue(value: unknown): value is ParameterValue {
  return typeof value === 'number' || typeof value === 'string' || typeof value === 'boolean';
}

/** Counter that is shared with the watchdog thread. Its value is odd while any strategy call is in progress. */
const calls = new Int32Array(new SharedArrayBuffer(4));
/** The modules that the watchdog monitors, keyed by path. */
const watched = new Map<string, CompiledModule>();

/**
 * Starts a watchdog that terminates the process if a call into a custom strategy does not return.
 *
 * An infinite loop blocks everything on its thread, including Ctrl-C, so the watchdog runs in a separate thread.
 * `node:vm` supports timeouts but costs 80 µs of CPU time per call, which is far more than most calls take. Only
 * strategies on the main thread are monitored.
 */
function watchModule(path: string, compiled: CompiledModule): void {
  if (!isMainThread) return;
  if (watched.size === 0) {
    (process as EventEmitter).once(STUCK_EVENT, exitWithStuckCall);
    new InlineWorker(watchCalls, { calls, limit: MAX_CALL_CPU_MS, event: STUCK_EVENT }).unref();
  }
  watched.set(path, compiled);
}

/** Nesting depth of strategy calls. A call from a strategy into its node can call the strategy again. */
let depth = 0;

/** Records the start (1) or the end (−1) of a strategy call for the watchdog. */
function trackCall(change: 1 | -1): void {
  if (depth === 0 || depth + change === 0) (calls[0] as number)++;
  depth += change;
}

/** Name of the process event that the watchdog emits to terminate the process. */
const STUCK_EVENT = 'a strategy call did not return';

/**
 * Maximum CPU time of one strategy call. CPU time is used so that a busy machine or a suspended process does not
 * trigger the watchdog.
 */
const MAX_CALL_CPU_MS = 3_000;

/**
 * The watchdog thread's entry point. When a call exceeds the limit, the watchdog pauses the main thread with the
 * debugger and emits the event from the blocked call's stack. This function is serialized as source text, so it must
 * not refer to anything outside its body.
 */
function watchCalls(require: NodeJS.Require): void {
  const { Session } = require('node:inspector') as typeof inspector;
  const { workerData } = require('node:worker_threads') as typeof threads;
  const {
    calls: counter,
    limit,
    event,
  } = workerData as { readonly calls: Int32Array; readonly limit: number; readonly event: string };
  let [lastCall, since] = [0, 0];
  setInterval(() => {
    const call = Atomics.load(counter, 0);
    const { user, system } = process.cpuUsage();
    const usedMs = (user + system) / 1_000;
    if (call % 2 === 0 || call !== lastCall) [lastCall, since] = [call, usedMs];
    if (usedMs - since <= limit) return;
    // Trigger only once. The timer keeps running so that the thread stays alive until the debugger responds.
    since = Number.POSITIVE_INFINITY;
    const session = new Session();
    session.connectToMainThread();
    session.on('Debugger.paused', ({ params }) => {
      const callFrameId = params.callFrames[0]?.callFrameId ?? '';
      session.post('Debugger.evaluateOnCallFrame', { callFrameId, expression: `process.emit('${event}')` });
    });
    session.post('Debugger.enable', () => session.post('Debugger.pause'));
  }, 200);
}

/**
 * Reports the source location of the blocked strategy call and exits. The watchdog invokes this function from within
 * the blocked call, so the location appears in the current stack trace.
 */
function exitWithStuckCall(): never {
  Error.stackTraceLimit = Number.POSITIVE_INFINITY;
  const { stack = '' } = new Error(STUCK_EVENT);
  const all = [...watched];
  const inside = all.find(([path]) => stack.includes(`${path}.compiled:`));
  const places = (inside === undefined ? all : [inside])
    .map(([path, compiled]) => sourceLocation(stack, path, compiled))
    .join(', ');
  try {
    writeSync(
      2,
      `peerster: ${places}: a strategy call did not return after ${MAX_CALL_CPU_MS / 1_000} s of CPU time\n`,
    );
    closeSync(2); // Prevent Node.js from printing that it is waiting for the debugger to disconnect.
  } catch {
    // Standard error may have no reader. An exception would leave the process paused in the debugger forever.
  }
  process.exit(1);
}
