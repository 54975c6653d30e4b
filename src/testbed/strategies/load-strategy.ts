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
import { InlineWorker } from '../../node/inline-worker.js';
import type { NamedStrategy } from '../scenario/scenario-node.js';
import { parseStrategyReference } from '../scenario/strategy-reference.js';
import { type CompiledModule, compileModule, displayPath, formatStrategyError, placeOf } from './compile.js';

/** The modules of the strategies of one network, by their paths. Nodes that differ in their parameters share what is global in it. */
export type StrategyModules = Map<string, Promise<StrategyModule>>;

interface StrategyModule {
  readonly compiled: CompiledModule;
  readonly exports: Readonly<Record<string, unknown>>;
}

/**
 * Loads a user's dissemination strategy: a module whose default export creates the strategy of a node. `reference`: its absolute path, with parameters after a `?`.
 * Throws INVALID_REQUEST with file and line. `onFailure` is called with the first error that the strategy throws in a running network; from then on
 * the strategy does nothing.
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
      `${displayPath(path)} does not export a strategy; add "export default (node) => ({ onRumor(rumor, from) { … } })" (see docs/strategies.md)`,
    );
  const defaults = /\bparameters\b/.test(compiled.code) ? module['parameters'] : {}; // a module without the word reads none
  const factory = customStrategyFactory({
    create: (node) => {
      const strategy = (create as StrategyFactory)(node);
      refusePromise(strategy, path);
      return checkStrategy(strategy, displayPath(path));
    },
    hash: compiled.hash,
    parameters: chooseParameters(displayPath(path), defaults, parameters),
    takesAnyOrder: readOrder(displayPath(path), module['order']),
    run: guardCalls(path, compiled, onFailure),
  });
  return { name: reference, ...factory };
}

async function openModule(path: string): Promise<StrategyModule> {
  const compiled = await compileModule(path);
  watchModule(path, compiled);
  return { compiled, exports: attempt(() => runModule(path, compiled.code), path, compiled) };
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

/** Runs calls of the strategy: an error of the user's code must not look like one of the node. */
function guardCalls(
  path: string,
  compiled: CompiledModule,
  onFailure: (failure: Error) => void,
): (act: () => void) => void {
  let hasFailed = false;
  return (act) => {
    if (hasFailed) return;
    try {
      attempt(() => refusePromise(act(), path), path, compiled);
    } catch (error) {
      hasFailed = true;
      onFailure(error as Error);
    }
  };
}

/** A promise would go on after the step of the node, and nobody would catch what it throws. */
function refusePromise(returned: unknown, path: string): void {
  if (!(returned instanceof Promise)) return;
  returned.catch(() => {}); // the error below is enough
  throw invalidRequest(
    `${displayPath(path)}: strategy functions must not be async or return a promise; use node.after to schedule work for later`,
  );
}

/** Runs code of the user. Throws INVALID_REQUEST with file and line where that throws. */
function attempt<T>(act: () => T, path: string, compiled: CompiledModule): T {
  noteCall(1);
  try {
    return act();
  } catch (error) {
    throw error instanceof PeersterError ? error : invalidRequest(formatStrategyError(error, path, compiled));
  } finally {
    noteCall(-1);
  }
}

/** Whether the strategy takes rumors in any order: what its module exports as `order`. */
function readOrder(module: string, exported: unknown): boolean {
  if (exported === undefined || exported === 'any') return exported === 'any';
  throw invalidRequest(
    `${module}: "order" must be 'any' if it is exported; omit it to receive each origin's rumors in ID order`,
  );
}

type ParameterValue = StrategyParameters[string];

/**
 * The parameters of a strategy: those that its module exports, replaced by what the user has chosen, of the same types. Any are taken where it exports none.
 * Throws INVALID_REQUEST.
 */
export function chooseParameters(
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

/** A value of the type of the default. */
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

/** Of all strategies of this process: odd while a call goes on. */
const calls = new Int32Array(new SharedArrayBuffer(4));
/** By path. */
const watched = new Map<string, CompiledModule>();

/**
 * Ends this process when a call of a user's strategy does not return. An endless loop keeps the thread from everything else, Ctrl-C included, so another thread
 * watches. (`node:vm` can end a call after a time, but takes 80 µs of processor time for each, which is far more than most calls.) Elsewhere than in the main thread nothing is
 * watched.
 */
function watchModule(path: string, compiled: CompiledModule): void {
  if (!isMainThread) return;
  if (watched.size === 0) {
    (process as EventEmitter).once(STUCK, endProcess);
    new InlineWorker(watchCalls, { calls, limit: LONGEST_CALL, event: STUCK }).unref();
  }
  watched.set(path, compiled);
}

/** Calls that have begun and not ended: a node may call its strategy within a call of that. */
let depth = 0;

/** A call begins (1), or ends (−1). */
function noteCall(change: 1 | -1): void {
  if (depth === 0 || depth + change === 0) (calls[0] as number)++;
  depth += change;
}

/** The event of this process by which it is ended. */
const STUCK = 'a strategy call did not return';

/** Ms of processor time, so that neither a busy machine nor a process that was stopped ends a run. */
const LONGEST_CALL = 3_000;

/**
 * Watches the calls of strategies from another thread, in which it runs by its text alone: it may use nothing from outside. After the limit it has the debugger
 * stop the call, and emit the event on top of it.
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
    since = Number.POSITIVE_INFINITY; // once; the timer goes on, for without one the thread would end before the answer
    const session = new Session();
    session.connectToMainThread();
    session.on('Debugger.paused', ({ params }) => {
      const callFrameId = params.callFrames[0]?.callFrameId ?? '';
      session.post('Debugger.evaluateOnCallFrame', { callFrameId, expression: `process.emit('${event}')` });
    });
    session.post('Debugger.enable', () => session.post('Debugger.pause'));
  }, 200);
}

/** Runs on top of the call that does not return, which its own stack shows. */
function endProcess(): never {
  Error.stackTraceLimit = Number.POSITIVE_INFINITY;
  const { stack = '' } = new Error(STUCK);
  const all = [...watched];
  const inside = all.find(([path]) => stack.includes(`${path}.compiled:`));
  const places = (inside === undefined ? all : [inside])
    .map(([path, compiled]) => placeOf(stack, path, compiled))
    .join(', ');
  writeSync(2, `peerster: ${places}: a strategy call did not return after ${LONGEST_CALL / 1_000} s of CPU time\n`);
  closeSync(2); // Node would add that it waits for a debugger
  process.exit(1);
}
