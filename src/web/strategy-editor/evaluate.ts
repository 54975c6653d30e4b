// Evaluates a custom dissemination strategy against a challenge. The evaluator runs the strategy and two built-in
// strategies in the same emulated network. If the strategy misses the goal, the evaluator finds the first forwarding
// decision that explains why. This code runs in a sandboxed worker (see sandbox.ts).

import { BUILT_IN_STRATEGIES } from '../../core/dissemination/built-in-strategies.js';
import { checkStrategy, customStrategyFactory } from '../../core/dissemination/custom-strategy.js';
import type {
  Strategy,
  StrategyContext,
  StrategyFactory,
  StrategyParameters,
  StrategyRumor,
} from '../../core/dissemination/strategy.js';
import { nodeNameOf } from '../../core/protocol/epoch.js';
import type { Engine } from '../../testbed/engines/engine.js';
import type { NetworkObserver } from '../../testbed/engines/network-observer.js';
import { parseNetworkFile } from '../../testbed/network-file/network-file.js';
import type { NetworkReport } from '../../testbed/recording/network-report.js';
import type { RumorRecord } from '../../testbed/recording/recorder.js';
import { openNetwork } from '../../testbed/runner/open-network.js';
import type { ScenarioRunner } from '../../testbed/runner/scenario-runner.js';
import { DROP } from '../../testbed/scenario/links/link-rule.js';
import type { NamedStrategy } from '../../testbed/scenario/scenario-node.js';
import { type Challenge, packetsPerMessage } from './challenges.js';

/** The exports of a custom strategy module, as described in docs/guides/custom-strategies.md. */
export interface StrategyExports {
  default?: StrategyFactory;
  parameters?: StrategyParameters;
}

/** The result of evaluating a custom strategy against a challenge. */
export interface StrategyEvaluation {
  /** Reports for the custom strategy, `tree` and `mongering`, in that order. */
  readonly reports: readonly [NetworkReport, NetworkReport, NetworkReport];
  /** The first reason why the strategy missed the goal, or undefined if the goal was reached. */
  readonly diagnosis: Diagnosis | undefined;
}

/** The reason why a strategy missed its goal, with the relevant packets to and from the nodes involved. */
interface Diagnosis {
  readonly text: string;
  readonly datagrams: readonly string[];
}

/** An error that prevented a strategy from running. */
export interface StrategyError {
  readonly message: string;
  /** Line number in the strategy, starting at 1. Undefined if the error has no location. */
  readonly line?: number | undefined;
  /** A sentence on how to fix the error, if the message alone would mislead. */
  readonly hint?: string | undefined;
}

/**
 * A message from the worker to the editor: a heartbeat, the final result or an error. A heartbeat is the number of
 * strategies that have finished. `setup` means that the custom strategy does not run until the next heartbeat.
 */
export type EvaluationMessage = EvaluationOutcome | 'setup';

/** The number of finished runs, the result, or the error of an evaluation. */
export type EvaluationOutcome = number | StrategyEvaluation | StrategyError;

/**
 * Waits for a challenge from the editor, evaluates the strategy and replies with heartbeats and a result.
 *
 * @param load Runs the strategy module, which is at the start of this worker's source code.
 */
export function serveEvaluation(load: () => StrategyExports): void {
  // The run would end before a timer in real time fires.
  for (const [name, replacement] of [
    ['setTimeout', 'after'],
    ['setInterval', 'every'],
  ] as const)
    globalThis[name] = ((): never => {
      throw new Error(
        `the function ${name} does not follow the network's clock; use node.${replacement}(ms, callback)`,
      );
    }) as never;
  addEventListener('message', ({ data: challenge, ports: [port] }) => {
    const reply = (message: EvaluationMessage): void => port?.postMessage(message);
    const run = async (): Promise<StrategyEvaluation> => {
      reply(0);
      const module = load();
      reply('setup');
      return evaluateStrategy(module, challenge, reply);
    };
    const fail = (error: unknown): void => reply(toStrategyError(error, load.toString().split('\n').length));
    addEventListener('unhandledrejection', ({ reason }) => fail(reason));
    run().then(reply).catch(fail);
  });
}

/** Converts an exception to a `StrategyError`. The strategy occupies the first `lines` lines of the worker's source. */
function toStrategyError(error: unknown, lines: number): StrategyError {
  const stackLines = [...((error as Error | undefined)?.stack ?? '').matchAll(/:(\d+):\d+\)?$/gm)].map(([, line]) =>
    Number(line),
  );
  return { message: String(error).replace(/^(Peerster)?Error: /, ''), line: stackLines.find((line) => line <= lines) };
}

/**
 * Runs a custom strategy and the built-in strategies against a challenge.
 *
 * @param heartbeat Called repeatedly with the number of finished strategies, unless a strategy callback blocks.
 * @throws Any error that the strategy throws.
 */
export async function evaluateStrategy(
  module: StrategyExports,
  challenge: Challenge,
  heartbeat: (finished: number) => void = () => {},
): Promise<StrategyEvaluation> {
  const log = new SendLog();
  const custom = await runChallenge(
    challenge,
    strategyOf(module, log, () => heartbeat(0)),
    () => heartbeat(0),
    log,
  );
  heartbeat(1);
  const tree = await runChallenge(challenge, BUILT_IN_STRATEGIES.tree, () => heartbeat(1));
  const mongering = await runChallenge(challenge, BUILT_IN_STRATEGIES.mongering, () => heartbeat(2));
  return {
    reports: [custom.report(), tree.report(), mongering.report()],
    diagnosis: diagnose(custom, log.sent, challenge),
  };
}

/** Runs a challenge's network to completion and returns the network so that its recordings can be inspected. */
async function runChallenge(
  { file }: Challenge,
  strategy: NamedStrategy,
  heartbeat: () => void,
  observer: NetworkObserver = {},
): Promise<ScenarioRunner> {
  const network = await openNetwork(parseNetworkFile(file, 'challenge'), { strategy });
  network.engine.observe(observer);
  await network.execute(() => heartbeat() === undefined && false, undefined, heartbeat);
  if (network.failure !== undefined) throw network.failure;
  return network;
}

function strategyOf(
  { default: create, parameters = {} }: StrategyExports,
  log: SendLog,
  onCreate: () => void,
): NamedStrategy {
  const example = '"export default (node) => ({ onRumor(rumor, from) { … } })"';
  if (create === undefined) throw new Error(`no strategy is exported; add ${example}`);
  if (typeof create !== 'function') throw new Error(`the default export must be a function, for example ${example}`);
  const run = (act: () => unknown): void => {
    if (act() instanceof Promise)
      throw new Error('strategy callbacks must not be async; use node.after to schedule work for later');
  };
  const createInstrumented = (node: StrategyContext): Strategy => {
    onCreate();
    return checkStrategy(create(explainPeers(log.instrument(node))), 'the strategy');
  };
  return {
    name: 'yours',
    ...customStrategyFactory({ create: createInstrumented, hash: 1, parameters, takesAnyOrder: true, run }),
  };
}

/** Makes `node.peers` name the right call if a strategy uses it as an array, instead of returning undefined. */
function explainPeers(node: StrategyContext): StrategyContext {
  const get = (peers: StrategyContext['peers'], key: string | symbol): unknown => {
    const isIndex = typeof key === 'string' && /^\d+$/.test(key);
    if (typeof key === 'string' && !Array.isArray(peers) && (isIndex || (key in [] && !(key in peers))))
      throw new Error(
        `the list node.peers is not an array; use ${isIndex ? `node.peers.at(${key})` : `[...node.peers].${key}`}`,
      );
    const value: unknown = Reflect.get(peers, key);
    return typeof value === 'function' ? value.bind(peers) : value;
  };
  const readPeers = (): StrategyContext['peers'] =>
    Reflect.get(Object.getPrototypeOf(node) as StrategyContext, 'peers', node);
  return Object.defineProperty(node, 'peers', { get: () => new Proxy(readPeers(), { get }) });
}

/**
 * One transmission of a rumor. Nodes are indexes, and times are in milliseconds. A delay of DROP means that the packet
 * was lost.
 */
interface Transmission {
  readonly rumor: StrategyRumor;
  readonly at: number;
  readonly from: number;
  readonly to: number;
  readonly delay: number;
}

/** Maximum number of transmissions before a strategy is aborted. The limit stops forwarding loops. */
const MAX_TRANSMISSIONS = 50_000;

/** Records every rumor that the custom strategy sends. */
class SendLog implements NetworkObserver {
  readonly sent: Transmission[] = [];
  /** Rumors that have been queued but not yet sent. Their packets leave in this order at the end of the node's step. */
  private readonly queued: StrategyRumor[] = [];

  /**
   * Patches a strategy's context to record calls to `send`. Also removes `connect` so that the topology stays fixed.
   */
  instrument(node: StrategyContext): StrategyContext {
    const send = node.send.bind(node);
    const recordingSend: typeof send = (rumor, to) => {
      if (this.sent.length >= MAX_TRANSMISSIONS)
        throw new Error(
          `the strategy sent more than ${MAX_TRANSMISSIONS / 1_000},000 packets; check for a forwarding loop`,
        );
      const isSent = send(rumor, to);
      if (isSent) this.queued.push(rumor);
      return isSent;
    };
    return Object.assign(node, { send: recordingSend, connect: undefined });
  }

  onPacket(at: number, from: number, to: number, _kind: string, _bytes: number, delay: number, rumors: number): void {
    for (const rumor of this.queued.splice(0, rumors)) this.sent.push({ rumor, at, from, to, delay });
  }
}

/**
 * A node is considered late if it receives a message this many milliseconds after one of its neighbors. The threshold
 * is just above the link delay of 100 ms.
 */
const LATE_THRESHOLD_MS = 101;

function diagnose(
  network: ScenarioRunner,
  sent: readonly Transmission[],
  { limits }: Challenge,
): Diagnosis | undefined {
  const spreads = network.recorder.deliveryTable.published.map(
    (rumor) => new MessageSpread(network.engine, rumor, sent),
  );
  const first = (find: (spread: MessageSpread) => Diagnosis | undefined) =>
    spreads.flatMap((spread) => find(spread) ?? [])[0];
  const report = network.report();
  if (report.residue > 0) return first((spread) => spread.findGap(Number.POSITIVE_INFINITY));
  if (limits === undefined) return undefined;
  if ((report.coverage.at(-1)?.ms ?? 0) > limits.time) return first((spread) => spread.findGap(LATE_THRESHOLD_MS));
  if (packetsPerMessage(report) <= limits.datagrams) return undefined;
  const text = 'The strategy sent too many packets. Repeated rumors and calls to node.sendMessage also count.';
  return first((spread) => spread.findRedundantPacket()) ?? { text, datagrams: [] };
}

/** Maximum number of packets to list in a diagnosis. */
const MAX_LISTED_PACKETS = 8;

/**
 * Analyzes how one message spread. In this class, "age" means the time from publication to arrival at a node in
 * milliseconds, or Infinity if the message never arrived.
 */
class MessageSpread {
  private readonly sent: readonly Transmission[];

  constructor(
    private readonly engine: Engine,
    private readonly message: RumorRecord,
    sent: readonly Transmission[],
  ) {
    this.sent = sent.filter(({ rumor: { origin, id } }) => origin === message.origin && id === message.id);
  }

  /**
   * Finds the first link on which the message stalled. A message stalled if a node had it but a neighbor received it at
   * least `minDelay` milliseconds later, or never.
   */
  findGap(minDelay: number): Diagnosis | undefined {
    for (const from of [...this.engine.names.keys()].sort((a, b) => this.ageAt(a) - this.ageAt(b)))
      for (const to of this.engine.neighbors(from))
        if (this.ageAt(to) - this.ageAt(from) >= minDelay) return this.describeGap(from, to);
    return undefined;
  }

  private describeGap(from: number, to: number): Diagnosis {
    const tries = this.sent.filter((each) => each.from === from && each.to === to);
    const arrived = tries.find(({ delay }) => delay !== DROP);
    const late = arrived && `did not forward it until ${this.age(arrived.at)} ms after publication`;
    const cause = late ?? (tries.length === 0 ? 'did not forward it' : 'did not retransmit it after it was lost');
    const symptom = this.message.isStoredAt(to) ? `received ${this.title} too late` : `never received ${this.title}`;
    return this.toDiagnosis(
      { from, to },
      (neighbor, node) => `${node} ${symptom}. Its neighbor ${neighbor} had the message but ${cause}.`,
    );
  }

  /**
   * Finds the first redundant packet. A packet is redundant if its recipient got the message from another neighbor
   * first.
   */
  findRedundantPacket(): Diagnosis | undefined {
    const redundant = this.sent.find(({ from, to, delay }) => delay !== DROP && this.message.deliveredBy(to) !== from);
    return (
      redundant &&
      this.toDiagnosis(
        redundant,
        (from, to) => `${from} sent ${this.title} to ${to}, but ${to} received it from another node first.`,
      )
    );
  }

  private get title(): string {
    return `message ${nodeNameOf(this.message.origin)}:${this.message.id}`;
  }

  private toDiagnosis(
    { from, to }: Pick<Transmission, 'from' | 'to'>,
    describe: (from?: string, to?: string) => string,
  ): Diagnosis {
    const { names } = this.engine;
    const near = this.sent
      .filter((each) => each.to === from || each.from === from || each.to === to)
      .slice(0, MAX_LISTED_PACKETS);
    const datagrams = near.map(
      (each) =>
        `${this.age(each.at)} ms: ${names[each.from]} → ${names[each.to]}${each.delay === DROP ? ', lost' : ''}`,
    );
    return { text: describe(names[from], names[to]), datagrams };
  }

  private ageAt(node: number): number {
    return this.age(this.message.storedSince(node));
  }

  private age(at: number): number {
    return at - this.message.publishedAt;
  }
}
