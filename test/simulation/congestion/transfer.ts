// Measures a bulk transfer across emulated links that have a limited bandwidth and a tail-drop queue.

import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import { epochOf, joinOrigin } from '../../../src/core/protocol/epoch.js';
import { IP_UDP_HEADER_BYTES, STANDARD_BUNDLE_BYTES } from '../../../src/core/protocol/limits.js';
import { clusterMode } from '../../../src/core/protocol/node-mode.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import type { Peer } from '../../../src/core/protocol/peer.js';
import { DEFAULT_SETTINGS } from '../../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import { DROP, type LinkRule } from '../../../src/testbed/scenario/links/link-rule.js';
import { bandwidth } from '../../../src/testbed/scenario/links/rate-limited-queue.js';
import { auditor } from '../../support/auditor.js';
import { linksBetween } from '../../support/graphs.js';
import { LinkRules } from '../../support/link-rules.js';

export interface Transfer {
  /** In a burst, all members receive new messages. A joiner fetches messages that all other members already have. */
  readonly kind: 'burst' | 'joiner';
  readonly messageBytes: number;
  /** The bandwidth of each link in each direction. */
  readonly megabitsPerSecond: number;
  /** The one-way delay of each link. */
  readonly delayMs: number;
  readonly strategy?: keyof typeof BUILT_IN_STRATEGIES;
  /** The number of origins among which the messages are divided. Node 1 relays them if there are several. */
  readonly origins?: number;
  /** A further rule for all links during the transfer. Its time starts at 0. Node 1 publishes, and node 3 joins node 0. */
  readonly fault?: LinkRule;
}

export interface TransferResult {
  /** The time that the necessary bytes of one receiver need on one link. */
  readonly idealMs: number;
  readonly elapsedMs: number;
  readonly messages: number;
  /** The bytes of all datagrams in both directions, including dropped ones, divided by the necessary bytes. */
  readonly byteRatio: number;
  /** Number of times that a member was reported as unreachable. */
  readonly failureReports: number;
}

/** Every combination of the parameters for which there are targets. */
export const TRANSFERS: readonly Transfer[] = (['burst', 'joiner'] as const).flatMap((kind) =>
  [100, 8_000].flatMap((messageBytes) =>
    [1, 10, 100].flatMap((megabitsPerSecond) =>
      [1, 50].map((delayMs) => ({ kind, messageBytes, megabitsPerSecond, delayMs })),
    ),
  ),
);

export const MAX_BYTE_RATIO = 1.4;

/** Returns the target for the elapsed time: 1.5 times the ideal time, plus ten round trips. */
export function maxElapsedMs({ delayMs }: Transfer, { idealMs }: TransferResult): number {
  return 1.5 * idealMs + 20 * delayMs;
}

const NODES = 4;
const MTU_BYTES = 1_500;
const MIN_QUEUE_BYTES = 65_536;
const TIMEOUT_MS = 120_000;

/**
 * Transfers as many messages as ideally take `idealMs` in an encrypted cluster with default settings. The necessary bytes
 * are the encoded messages in full datagrams, with the IP and UDP headers and the envelope of each datagram.
 */
export async function measureTransfer(transfer: Transfer, idealMs = 2_000): Promise<TransferResult> {
  const { kind, messageBytes, megabitsPerSecond, delayMs, strategy = 'tree', origins = 1, fault } = transfer;
  const bytesPerMs = megabitsPerSecond * 125;
  const rules = new LinkRules((_from, _to, bytes) => (bytes + IP_UDP_HEADER_BYTES > MTU_BYTES ? DROP : delayMs));
  const network = EmulatedEngine.open({
    seed: 1,
    mode: clusterMode('default'),
    encrypted: true,
    membership: { seedNodes: ['n0'] },
    settings: DEFAULT_SETTINGS,
    nodes: Array.from({ length: NODES }, (_, index) => ({ name: `n${index}` })),
    links: linksBetween(NODES, []),
    behavior: rules,
    strategy: BUILT_IN_STRATEGIES[strategy],
    auditor,
  });
  const receivers = kind === 'burst' ? [0, 2, 3] : [3];
  if (kind === 'joiner') network.shutDown(3);
  network.runUntil(() => false, 5_000);

  const { origin, context } = network.node(1);
  const text = 'x'.repeat(messageBytes);
  const overheadBytes = context.outbox.overheadBytes ?? 0;
  const rumorBytes = context.outbox.sizeOf(rumor(origin, 1_000, text)) - overheadBytes;
  const datagramBytes = STANDARD_BUNDLE_BYTES;
  const bytesPerMessage = (rumorBytes * (datagramBytes + IP_UDP_HEADER_BYTES)) / (datagramBytes - overheadBytes);
  const countPerOrigin = Math.ceil((idealMs * bytesPerMs) / bytesPerMessage / origins);
  const count = countPerOrigin * origins;
  const names =
    origins === 1 ? [origin] : Array.from({ length: origins }, (_, at) => joinOrigin(`o${at}`, epochOf(origin)));
  const publish = (): void =>
    network.act(1, (node) => {
      for (const name of names)
        for (let id = 1; id <= countPerOrigin; id++)
          if (name === origin) node.publish(text);
          else node.receive(rumor(name, id, text), node.neighbors.at(0) as Peer);
    });
  const hasAll = (node: number): boolean => names.every((name) => network.nextId(node, name) > countPerOrigin);
  const runUntilReceivedBy = (nodes: readonly number[]): void =>
    void network.runUntil(() => nodes.every(hasAll), TIMEOUT_MS);
  if (kind === 'joiner') {
    publish();
    runUntilReceivedBy([0, 2]);
    network.runUntil(() => false, 2_000);
  }

  let [sentBytes, failureReports] = [0, 0];
  rules.add(bandwidth(1_000 * bytesPerMs, Math.max(MIN_QUEUE_BYTES, 2 * delayMs * bytesPerMs)));
  network.observe({
    wants: (eventKind) => eventKind === 'member',
    onPacket: (_at, _from, _to, _kind, bytes) => void (sentBytes += bytes + IP_UDP_HEADER_BYTES),
    onEvent(_at, _node, event) {
      if (event.kind === 'member' && event.reason === 'unreachable') failureReports++;
    },
  });
  const start = network.now;
  if (fault !== undefined) rules.add((from, to, bytes, now) => fault(from, to, bytes, now - start));
  if (kind === 'burst') publish();
  else await network.restart(3, 'lost');
  runUntilReceivedBy(receivers);
  const elapsedMs = network.now - start;
  // Duplicates that are sent after the last delivery count too.
  network.runUntil(() => false, 10 * delayMs);
  const necessaryBytes = count * bytesPerMessage;
  return {
    idealMs: necessaryBytes / bytesPerMs,
    elapsedMs,
    messages: count,
    byteRatio: sentBytes / (necessaryBytes * receivers.length),
    failureReports,
  };
}
