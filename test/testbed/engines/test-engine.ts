import { onTestFinished } from 'vitest';
import { Random } from '../../../src/core/protocol/random.js';
import { settings } from '../../../src/core/protocol/settings.js';
import { ConvergenceTarget, makeConvergenceCheck } from '../../../src/testbed/engines/convergence.js';
import type { Engine } from '../../../src/testbed/engines/engine.js';
import type { EngineOptions } from '../../../src/testbed/engines/options.js';
import { type LinkBehavior, PASS } from '../../../src/testbed/scenario/links/link-rule.js';
import { makeLinks } from '../../../src/testbed/scenario/topology/registry.js';

/** Makes the engine that the statements are about. */
export type OpenEngine<Opened extends Engine = Engine> = (options: EngineOptions) => Opened | Promise<Opened>;

/** Datagrams pass untouched. */
export const IDEAL_LINKS: LinkBehavior = {
  transitTime: () => PASS,
  extraCopies: () => 0,
  changeOf: () => undefined,
};

/** ms within which what must happen has to happen. */
export const TIMEOUT = 15_000;

interface TestEngineOptions extends Partial<Omit<EngineOptions, 'links' | 'nodes'>> {
  readonly nodes?: number;
  readonly topology?: string;
}

/** n0, n1, … in a ring, closed at the end of the test. */
export async function openTestEngine<Opened extends Engine>(
  open: OpenEngine<Opened>,
  { nodes = 4, topology = 'ring', ...rest }: TestEngineOptions = {},
): Promise<Opened> {
  const nodeSpecs = Array.from({ length: nodes }, (_, at) => ({ name: `n${at}` }));
  const links = makeLinks(topology, nodes, new Random(1));
  const engine = await open({
    seed: 1,
    settings: settings({}),
    behavior: IDEAL_LINKS,
    ...rest,
    nodes: nodeSpecs,
    links,
  });
  onTestFinished(() => engine.close());
  texts.set(engine, new ConvergenceTarget(engine));
  return engine;
}

/** What each network has to converge on. */
const texts = new WeakMap<Engine, ConvergenceTarget>();

/** With shorter periods than usual, for networks whose time is real. */
export function withShortPeriods(options: EngineOptions): EngineOptions {
  const { antiEntropy, ackTimeout } = options.settings;
  return {
    ...options,
    settings: { ...options.settings, antiEntropy: Math.min(200, antiEntropy), ackTimeout: Math.min(200, ackTimeout) },
  };
}

/** Whether a node comes to hold so many rumors of an origin. */
export function eventuallyHolds(engine: Engine, node: number, origin: string, rumors: number): Promise<boolean> {
  return engine.time.until(() => engine.nextId(node, origin) > rumors, TIMEOUT);
}

export function eventuallyConverges(engine: Engine): Promise<boolean> {
  return engine.time.until(makeConvergenceCheck(engine, texts.get(engine) as ConvergenceTarget), TIMEOUT);
}

/** Lets so many ms pass. */
export async function advance(engine: Engine, ms: number): Promise<void> {
  await engine.time.until(() => false, ms);
}

/** The code of the PeersterError with which a command is refused. */
export async function codeOf(command: Promise<unknown>): Promise<unknown> {
  return command.then(
    () => 'done',
    (error: { code?: unknown }) => error.code,
  );
}
