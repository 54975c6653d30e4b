// Helpers for opening an engine in a test and waiting for its state.

import { onTestFinished } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import { nodeNameOf } from '../../../src/core/protocol/epoch.js';
import { PLAIN_MODE } from '../../../src/core/protocol/node-mode.js';
import { Random } from '../../../src/core/protocol/random.js';
import { settings } from '../../../src/core/protocol/settings.js';
import { ConvergenceTarget, makeConvergenceCheck } from '../../../src/testbed/engines/convergence.js';
import type { Engine } from '../../../src/testbed/engines/engine.js';
import type { EngineOptions } from '../../../src/testbed/engines/options.js';
import { type LinkBehavior, PASS } from '../../../src/testbed/scenario/links/link-rule.js';
import { makeLinks } from '../../../src/testbed/scenario/topology/registry.js';

/** Opens the engine under test. */
export type OpenEngine<Opened extends Engine = Engine> = (options: EngineOptions) => Opened | Promise<Opened>;

/** A link behavior without loss, delay, duplication or corruption. */
export const IDEAL_LINKS: LinkBehavior = {
  transitTime: () => PASS,
  extraCopies: () => 0,
  changeOf: () => undefined,
};

/** Maximum network time to wait for an expected state, in milliseconds. */
export const TIMEOUT_MS = 15_000;

export const DEFAULT_MODE = { mode: PLAIN_MODE, strategy: BUILT_IN_STRATEGIES.tree };
export const COURSE_MODE = { mode: { kind: 'course' } as const, strategy: BUILT_IN_STRATEGIES.mongering };

interface TestEngineOptions extends Partial<Omit<EngineOptions, 'links' | 'nodes'>> {
  readonly nodes?: number;
  readonly topology?: string;
}

/**
 * Opens an engine with nodes n0, n1 and so on (by default four nodes in a ring), and closes it when the test finishes.
 * The nodes run in the default mode unless the options include `COURSE_MODE`.
 */
export async function openTestEngine<Opened extends Engine>(
  open: OpenEngine<Opened>,
  { nodes = 4, topology = 'ring', ...rest }: TestEngineOptions = {},
): Promise<Opened> {
  const nodeSpecs = Array.from({ length: nodes }, (_, at) => ({ name: `n${at}` }));
  const links = makeLinks(topology, nodes, new Random(1));
  const engine = await open({
    ...DEFAULT_MODE,
    seed: 1,
    settings: settings({}),
    behavior: IDEAL_LINKS,
    ...rest,
    nodes: nodeSpecs,
    links,
  });
  onTestFinished(() => engine.close());
  targets.set(engine, new ConvergenceTarget(engine));
  return engine;
}

/** The convergence target of each engine that `openTestEngine` has opened. */
const targets = new WeakMap<Engine, ConvergenceTarget>();

/** Caps the anti-entropy period and the acknowledgment timeout at 200 ms to speed up real-time tests. */
export function withShortPeriods(options: EngineOptions): EngineOptions {
  const { antiEntropy, ackTimeout } = options.settings;
  return {
    ...options,
    settings: { ...options.settings, antiEntropy: Math.min(200, antiEntropy), ackTimeout: Math.min(200, ackTimeout) },
  };
}

/** Returns the number of rumors that a node has from all epochs of the named node. */
export function countRumors(engine: Engine, node: number, name: string): number {
  const entries = engine.vector(node).filter(({ identifier }) => nodeNameOf(identifier) === name);
  return entries.reduce((sum, { identifier }) => sum + engine.nextId(node, identifier) - 1, 0);
}

/** Resolves with whether the node receives at least `rumors` rumors from the named node before the timeout. */
export function eventuallyReceives(engine: Engine, node: number, name: string, rumors: number): Promise<boolean> {
  return engine.time.until(() => countRumors(engine, node, name) >= rumors, TIMEOUT_MS);
}

export function eventuallyConverges(engine: Engine): Promise<boolean> {
  return engine.time.until(makeConvergenceCheck(engine, targets.get(engine) as ConvergenceTarget), TIMEOUT_MS);
}

/** Waits for `ms` milliseconds of network time. */
export async function advance(engine: Engine, ms: number): Promise<void> {
  await engine.time.until(() => false, ms);
}

/** Resolves with the code of the error that the command throws, or `done` if the command succeeds. */
export async function codeOf(command: Promise<unknown>): Promise<unknown> {
  return command.then(
    () => 'done',
    (error: { code?: unknown }) => error.code,
  );
}
