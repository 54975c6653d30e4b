// Draws a network path and a transfer from a seed, measures the transfer, and bounds its time and traffic.
// docs/studies/congestion.md shows the results for some of these paths.

import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import { CHUNK_BYTES } from '../../../src/core/hashing/blocks.js';
import { IP_UDP_HEADER_BYTES } from '../../../src/core/protocol/limits.js';
import { COURSE_MODE, clusterMode, PLAIN_MODE } from '../../../src/core/protocol/node-mode.js';
import { Random } from '../../../src/core/protocol/random.js';
import { DEFAULT_SETTINGS, settings } from '../../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import type { MemoryDisk } from '../../../src/testbed/engines/emulated/memory-disk.js';
import { DROP, type LinkRule, roundToMicroseconds } from '../../../src/testbed/scenario/links/link-rule.js';
import { bandwidth } from '../../../src/testbed/scenario/links/rate-limited-queue.js';
import { auditor } from '../../support/auditor.js';
import { seededBytes } from '../../support/bytes.js';
import { linksBetween } from '../../support/graphs.js';
import { LinkRules } from '../../support/link-rules.js';

/** The properties of each link, in each direction. */
interface Path {
  readonly bytesPerSecond: number;
  /** Size of the tail-drop queue. */
  readonly queueBytes: number;
  /** The longest one-way delay. */
  readonly delayMs: number;
  /** The fraction of the delay that is drawn for each datagram, so that datagrams overtake each other. */
  readonly jitter: number;
  /** The delay is multiplied by `factor` before or after the time `atMs` of the transfer. */
  readonly step?: { readonly atMs: number; readonly factor: number; readonly direction: 'up' | 'down' } | undefined;
  /** Probability that a datagram is lost. */
  readonly loss: number;
}

/** A transfer from the first node of a line to the last node. */
export interface PathScenario {
  readonly seed: number;
  readonly path: Path;
  readonly hops: number;
  readonly mode: 'course' | 'default' | 'cluster' | 'encrypted cluster';
  readonly kind: 'rumors' | 'history' | 'file' | 'private messages';
  /** Number and size of the messages, or of the file's chunks. */
  readonly count: number;
  readonly messageBytes: number;
  /** Time for which the nodes have been idle on the path. Before that, they have used a perfect network. */
  readonly idleMs: number;
}

interface PathResult {
  /** Infinity if the transfer has failed or has taken far too long. */
  readonly elapsedMs: number;
  /** The bytes of all datagrams in both directions, including dropped ones. */
  readonly sentBytes: number;
  /** Number of members that were reported as failed, and of private messages that were reported as undelivered. */
  readonly falseReports: number;
}

const MTU_BYTES = 1_500;
const DATAGRAM_BYTES = 1_200;
const INITIAL_WINDOW_BYTES = 12_000;
/** Allowance for the headers of one message, and for the acknowledgments of one private message. */
const HEADER_BYTES = { rumors: 50, history: 50, file: 700, 'private messages': 300 };
/** Allowance for keepalives, anti-entropy and checkpoints on one link, in bytes per millisecond. */
const IDLE_BYTES_PER_MS = 0.6;
/** The failure detection that docs/guides/tune-failure-detection.md gives for slow or long links. */
export const SLOW_LINK_SETTINGS = { keepaliveInterval: 5_000, linkTimeout: 30_000 };

/** Returns the scenario of a seed. The paths range from 9,600 bit/s to 100 Mbit/s, with round trips of up to 10 s. */
export function drawScenario(seed: number): PathScenario {
  const random = new Random(seed).fork('path');
  const pick = <T>(...choices: T[]): T => choices[random.below(choices.length)] as T;
  const logUniform = (min: number, max: number): number => Math.round(min * (max / min) ** random.fraction());
  const hops = pick(1, 1, 2);
  const kind = pick<PathScenario['kind']>('rumors', 'history', 'file', 'private messages');
  const messageBytes = kind === 'file' ? CHUNK_BYTES : pick(100, 1_000, 8_000);
  const bytesPerSecond = random.chance(0.15) ? 1_200 : logUniform(1_200, 12_500_000);
  const delayMs = (random.chance(0.1) ? 5_000 : logUniform(2, 5_000)) / hops;
  const bytes = Math.min(logUniform(2_000, 2_000_000) * pick(1, 10), 2_000_000, 200 * bytesPerSecond);
  const count = Math.min(Math.ceil(bytes / messageBytes), kind === 'private messages' ? 1_000 : 5_000);
  const atMs = random.below(Math.ceil((1_000 * count * messageBytes) / bytesPerSecond + 10 * delayMs));
  const step = { atMs, factor: pick(0, 0.1, 0.5), direction: pick<'up' | 'down'>('up', 'up', 'down') };
  const path = {
    bytesPerSecond,
    queueBytes: Math.max(4 * messageBytes, pick(16_384, 65_536, 1_048_576)),
    delayMs,
    jitter: pick(0, 0, 0.1, 0.5, 0.9),
    step: pick(undefined, step),
    loss: pick(0, 0, 0.005, 0.02),
  };
  const mode = pick<PathScenario['mode']>('course', 'default', 'cluster', 'encrypted cluster');
  return { seed, path, hops, mode, kind, count, messageBytes, idleMs: pick(0, 30_000) };
}

const LONG_PATH = { bytesPerSecond: 1_250_000, queueBytes: 1_048_576, delayMs: 300, jitter: 0, loss: 0 };
const STUDIED_PATHS: Readonly<Record<string, Path>> = {
  'Jitter: 10 Mbit/s, 50 to 300 ms': { ...LONG_PATH, jitter: 5 / 6 },
  'Longer path: 10 Mbit/s, 15 ms, then 150 ms after 0.5 s': {
    ...LONG_PATH,
    delayMs: 150,
    step: { atMs: 500, factor: 0.1, direction: 'up' },
  },
  'Satellite: 10 Mbit/s, 300 ms, 1% loss': { ...LONG_PATH, loss: 0.01 },
  'Very long: 10 Mbit/s, 5 s': { ...LONG_PATH, delayMs: 5_000 },
  'Radio: 9,600 bit/s, 50 ms': { ...LONG_PATH, bytesPerSecond: 1_200, delayMs: 50 },
};

/** The rows of the congestion study: 2 MB, or 100 kB by radio, between two nodes in the course mode. */
export const STUDIED_SCENARIOS = Object.entries(STUDIED_PATHS).flatMap(([name, path]) =>
  (['rumors', 'file'] as const).map((kind) => {
    const messageBytes = kind === 'file' ? CHUNK_BYTES : 1_000;
    const count = Math.round((path.bytesPerSecond < 10_000 ? 100_000 : 2_000_000) / messageBytes);
    const scenario: PathScenario = { seed: 1, path, hops: 1, mode: 'course', kind, count, messageBytes, idleMs: 0 };
    return { name, scenario };
  }),
);

/** Returns the scenario with a constant delay at the maximum, or undefined if the delay is constant already. */
export function withConstantDelay(scenario: PathScenario): PathScenario | undefined {
  const { path } = scenario;
  if (path.jitter === 0 && path.step === undefined) return undefined;
  return { ...scenario, path: { ...path, jitter: 0, step: undefined } };
}

/**
 * Returns the longest time that a transfer may take, and the bytes that it may send if it takes `elapsedMs`.
 *
 *     time  ≤ (1.5 × N + repair) ÷ min(B, W ÷ R) + (6 × hops + tail + log₂(1 + N ÷ 12 kB)) × R + 2 s
 *     bytes ≤ hops × (1.4 × N + overshoot + repair + repetition + 12 kB + 600 B/s × time)
 *
 * - N is 1.1 times the size of the payloads, plus `HEADER_BYTES` for each message or block. B is the bandwidth.
 * - R is the longest round-trip time of a link, times three if the delay varies, plus the time to transmit one message
 *   of at least 1,200 bytes.
 * - W is the smallest of three windows: NewReno's at the loss rate, 32 times the queue, and the end-to-end window of
 *   downloads or private messages divided by the hops. A private message counts as at least 1,024 bytes in the first
 *   two windows and in the logarithm.
 * - The overshoot of slow start is the capacity of the path and its queue, but at most N. It is zero if N fits in the
 *   queue.
 * - On a path with loss, the repair is 12 kB, and the tail is three round trips for a loss at the end of the transfer.
 * - The repetition is one window of a download if the delay rises.
 */
export function limitsOf(scenario: PathScenario, elapsedMs = 0): { maxMs: number; maxBytes: number } {
  const { path, hops, kind, count, messageBytes } = scenario;
  const bytesPerMs = path.bytesPerSecond / 1_000;
  const unitBytes = 1.1 * messageBytes + HEADER_BYTES[kind];
  const necessaryBytes = count * unitBytes;
  const delayFactor = path.jitter > 0 || path.step !== undefined ? 3 : 1;
  const roundTripMs = delayFactor * 2 * path.delayMs + Math.max(unitBytes, DATAGRAM_BYTES) / bytesPerMs;
  // Downloads and private messages also have an end-to-end window.
  const maxCount = { file: DEFAULT_SETTINGS.downloadWindow, 'private messages': 256 }[kind as string] ?? Infinity;
  const renoBytes = DATAGRAM_BYTES * Math.sqrt(1.5 / path.loss); // Mathis et al. 1997.
  // The sender counts a private message as at least 1,024 bytes, and its slow start may end once the queue is full.
  const charge = kind === 'private messages' ? Math.max(1, 1_024 / unitBytes) : 1;
  const windowBytes = Math.min(Math.min(renoBytes, 32 * path.queueBytes) / charge, (maxCount * unitBytes) / hops);
  const rate = Math.min(bytesPerMs, windowBytes / roundTripMs);
  // A probe timeout precedes the repair of a lost last message, and a second loss can hit the repair.
  const tailRoundTrips = path.loss > 0 ? 3 : 0;
  const roundTrips = 6 * hops + tailRoundTrips + Math.log2(1 + (charge * necessaryBytes) / INITIAL_WINDOW_BYTES);
  // Slow start loses up to one full path, and sends its first window before it knows the path.
  const overshootBytes = Math.min(necessaryBytes, 2 * path.delayMs * bytesPerMs + path.queueBytes);
  // A loss can cost one more window, and a longer path makes a download repeat its outstanding requests.
  const repairBytes = path.loss > 0 ? INITIAL_WINDOW_BYTES : 0;
  const repeatedBytes = kind === 'file' && path.step?.direction === 'up' ? Math.min(count, maxCount) * unitBytes : 0;
  const wastedBytes =
    (necessaryBytes > path.queueBytes ? overshootBytes : 0) + INITIAL_WINDOW_BYTES + repairBytes + repeatedBytes;
  return {
    maxMs: (1.5 * necessaryBytes + repairBytes) / rate + roundTrips * roundTripMs + 2_000,
    maxBytes: hops * (1.4 * necessaryBytes + wastedBytes + IDLE_BYTES_PER_MS * elapsedMs),
  };
}

/** Runs a scenario with the default settings, except that a cluster on a slow or long path uses `SLOW_LINK_SETTINGS`. */
export async function simulatePath(scenario: PathScenario): Promise<PathResult> {
  const { seed, path, hops, kind, idleMs } = scenario;
  const rules = new LinkRules((_from, _to, bytes) => (bytes + IP_UDP_HEADER_BYTES > MTU_BYTES ? DROP : 0));
  const network = openLine(scenario, rules);
  const run = (ms: number): void => void network.runUntil(() => false, ms);
  run(3_000);
  for (let node = 0; node <= hops; node++) network.act(node, (core) => core.publish('hello'));
  run(5_000);

  // The last node misses the history during a partition that is too short to end its membership.
  const heal = kind === 'history' ? rules.add((_from, to) => (to === hops ? DROP : 0)) : undefined;
  const startsAt = network.now + (heal === undefined ? idleMs : 0);
  const transfer = new TRANSFERS[kind](network, scenario);
  if (heal !== undefined) {
    transfer.start();
    run(network.node(0).membership === undefined ? 1_500 : 750);
    heal();
  }
  rules.add(bandwidth(path.bytesPerSecond, path.queueBytes));
  rules.add(delayAndLoss(path, new Random(seed).fork('datagrams'), Math.max(startsAt, network.now)));
  run(Math.max(0, startsAt - network.now));

  let [sentBytes, falseReports] = [0, 0];
  network.observe({
    wants: (eventKind) => eventKind === 'member' || eventKind === 'route-repair',
    onPacket: (_at, _from, _to, _kind, bytes) => void (sentBytes += bytes + IP_UDP_HEADER_BYTES),
    onEvent(_at, _node, event) {
      if (event.kind === 'member' && event.reason === 'unreachable') falseReports++;
      // The acknowledgments of private messages are not retransmitted, so all of them can be lost.
      if (event.kind === 'route-repair' && event.step === 'undelivered' && path.loss === 0) falseReports++;
    },
  });
  const start = network.now;
  if (heal === undefined) transfer.start();
  const isComplete = transfer.finish(start + 5 * limitsOf(scenario).maxMs);
  const elapsedMs = network.now - start;
  // Duplicates that are sent after the last delivery count too.
  run(2 * hops * path.delayMs);
  await network.close();
  return { elapsedMs: isComplete ? elapsedMs : Number.POSITIVE_INFINITY, sentBytes, falseReports };
}

/** Simulates a transfer, and describes the limits that it exceeds. */
export async function checkPath(scenario: PathScenario): Promise<readonly string[]> {
  const { elapsedMs, sentBytes, falseReports } = await simulatePath(scenario);
  const { maxMs, maxBytes } = limitsOf(scenario, elapsedMs);
  // With loss, two runs differ too much by chance to be compared.
  const control = scenario.path.loss === 0 ? withConstantDelay(scenario) : undefined;
  const ratio = control === undefined ? 1 : elapsedMs / (await simulatePath(control)).elapsedMs;
  const measurements = [
    ['the time in milliseconds', elapsedMs, maxMs],
    ['the number of bytes sent', sentBytes, maxBytes],
    ['the number of false reports of failed members or undelivered messages', falseReports, 0],
    ['the time divided by the time with a constant delay', ratio, 3],
  ] as const;
  return measurements.flatMap(([name, value, max]) =>
    value <= max ? [] : `${name} is ${value}, which exceeds ${max}`,
  );
}

export function openLine(
  { seed, path, hops, mode }: Pick<PathScenario, 'seed' | 'path' | 'hops' | 'mode'>,
  behavior: LinkRules,
): EmulatedEngine {
  const isCluster = mode !== 'course' && mode !== 'default';
  const isSlow = path.bytesPerSecond < 12_500 || path.delayMs > 300;
  return EmulatedEngine.open({
    mode: COURSE_MODE,
    seed,
    settings: settings(isCluster && isSlow ? SLOW_LINK_SETTINGS : {}),
    nodes: Array.from({ length: hops + 1 }, (_, index) => ({ name: `n${index}` })),
    links: linksBetween(hops + 1, Array.from({ length: hops }, (_, index) => [index, index + 1]).flat()),
    behavior,
    ...(mode === 'default' && { mode: PLAIN_MODE, strategy: BUILT_IN_STRATEGIES.tree }),
    ...(isCluster && {
      mode: clusterMode('default'),
      encrypted: mode === 'encrypted cluster',
      membership: { seedNodes: [] },
      strategy: BUILT_IN_STRATEGIES.tree,
    }),
    auditor,
  });
}

export function delayAndLoss({ delayMs, jitter, step, loss }: Path, random: Random, startsAt: number): LinkRule {
  return (_from, _to, _bytes, now) => {
    if (random.chance(loss)) return DROP;
    const isShort = step !== undefined && now < startsAt + step.atMs === (step.direction === 'up');
    return roundToMicroseconds(delayMs * (isShort ? step.factor : 1) * (1 - jitter * random.fraction()));
  };
}

abstract class Transfer {
  constructor(
    protected readonly network: EmulatedEngine,
    protected readonly scenario: PathScenario,
  ) {}

  abstract start(): void;

  /** Runs the network until the transfer ends or the time is `deadline`. Returns whether all data has arrived. */
  abstract finish(deadline: number): boolean;

  protected runUntil(condition: () => boolean, deadline: number): boolean {
    return this.network.runUntil(condition, Math.max(0, deadline - this.network.now));
  }
}

class RumorTransfer extends Transfer {
  start(): void {
    const { count, messageBytes } = this.scenario;
    this.network.act(0, (core) => {
      for (let sent = 0; sent < count; sent++) core.publish('x'.repeat(messageBytes));
    });
  }

  finish(deadline: number): boolean {
    const { network, scenario } = this;
    const { origin } = network.node(0);
    return this.runUntil(() => network.nextId(scenario.hops, origin) === network.nextId(0, origin), deadline);
  }
}

class FileTransfer extends Transfer {
  private download: { readonly hasEnded: boolean; readonly state: string } | undefined;

  start(): void {
    const { network } = this;
    const { seed, hops, count, messageBytes } = this.scenario;
    const { metahash } = network.act(0, ({ files }) =>
      files.share((network.fileDisk(0) as MemoryDisk).index('file', seededBytes(count * messageBytes, seed))),
    );
    this.download = network.act(hops, ({ files }) => files.download(metahash, 'file', ['n0']));
  }

  finish(deadline: number): boolean {
    this.runUntil(() => this.download?.hasEnded === true, deadline);
    return this.download?.state === 'done';
  }
}

/** Sends private messages as fast as the sender accepts them. */
class PrivateTransfer extends Transfer {
  start(): void {}

  finish(deadline: number): boolean {
    const { network } = this;
    const { hops, count, messageBytes } = this.scenario;
    const destination = `n${hops}`;
    const { log } = network.node(hops);
    const goal = log.end + count;
    for (let sent = 0; sent < count; sent++) {
      if (!this.runUntil(() => network.node(0).services.hasRoomFor(destination), deadline)) return false;
      if (!network.node(0).services.router.hasRoute(destination)) return false;
      network.act(0, ({ services }) => services.sendPrivate(`${sent} `.padEnd(messageBytes, 'x'), destination));
    }
    return this.runUntil(() => log.end === goal, deadline);
  }
}

const TRANSFERS = {
  rumors: RumorTransfer,
  history: RumorTransfer,
  file: FileTransfer,
  'private messages': PrivateTransfer,
};
