// Tests that a new message does not wait behind the backfill of other origins (L14 in docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import { epochOf, joinOrigin } from '../../../src/core/protocol/epoch.js';
import { COURSE_MODE, clusterMode, type NodeMode, PLAIN_MODE } from '../../../src/core/protocol/node-mode.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import type { Peer } from '../../../src/core/protocol/peer.js';
import { DEFAULT_SETTINGS } from '../../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import { DROP, PASS } from '../../../src/testbed/scenario/links/link-rule.js';
import { bandwidth } from '../../../src/testbed/scenario/links/rate-limited-queue.js';
import { auditor } from '../../support/auditor.js';
import { linksBetween } from '../../support/graphs.js';
import { LinkRules } from '../../support/link-rules.js';

interface Scenario {
  /** Number of small messages from the publisher that the receiver misses after the backfill. */
  readonly missed: number;
  /** Number of origins that are interleaved in the backfill. */
  readonly origins?: number;
  /** The node that publishes the new messages. Without membership, node 1 relays the messages of node 0. */
  readonly publisher?: number;
  /** Number of new messages that are published at once. */
  readonly burst?: number;
}

const RECEIVER = 2;
/** Number of 1,000-byte messages in the backfill, which takes more than 24 seconds at 1 Mbit/s. */
const BACKFILL_MESSAGES = 3_000;
const MAX_DELAY_MS = 2_000;

/** Returns the time that new messages take to reach a node that catches up after a partition, in milliseconds. */
function measureDelay(mode: NodeMode, strategy: 'mongering' | 'tree', scenario: Scenario): number {
  const isCluster = mode.kind === 'cluster';
  const { missed, origins = 1, publisher = 1, burst = 1 } = scenario;
  let isPartitioned = false;
  const rules = new LinkRules(() => 10);
  rules.add((from, to) => (isPartitioned && (from === RECEIVER || to === RECEIVER) ? DROP : PASS));
  const network = EmulatedEngine.open({
    seed: 1,
    mode,
    ...(isCluster && { membership: { seedNodes: ['n0'] } }),
    settings: DEFAULT_SETTINGS,
    nodes: [0, 1, 2].map((index) => ({ name: `n${index}` })),
    links: linksBetween(3, isCluster ? [] : [0, 1, 1, 2]),
    behavior: rules,
    strategy: BUILT_IN_STRATEGIES[strategy],
    auditor,
  });
  const { origin } = network.node(publisher);
  const publish = (count: number): void =>
    network.act(publisher, (node) => {
      for (let sent = 0; sent < count; sent++) node.publish('x'.repeat(20));
    });
  const wait = (durationMs: number): void => void network.runUntil(() => false, durationMs);
  wait(5_000);
  publish(1);
  wait(2_000);

  isPartitioned = true;
  const nameOf = (at: number): string => joinOrigin(`o${at % origins}`, epochOf(origin));
  for (const member of [0, 1])
    network.act(member, (node) => {
      for (let at = 0; at < BACKFILL_MESSAGES; at++)
        node.receive(rumor(nameOf(at), Math.floor(at / origins) + 1, 'x'.repeat(1_000)), node.neighbors.at(0) as Peer);
    });
  wait(2_000);
  publish(missed);
  wait(15_000);

  isPartitioned = false;
  rules.add(bandwidth(125_000, 65_536));
  expect(network.runUntil(() => network.nextId(RECEIVER, nameOf(0)) > 1, 60_000)).toBe(true);
  wait(1_000);
  const start = network.now;
  publish(burst);
  network.runUntil(() => network.nextId(RECEIVER, origin) === network.nextId(publisher, origin), 60_000);
  expect(network.node(RECEIVER).log.end, 'the backfill is still being sent').toBeLessThan(BACKFILL_MESSAGES);
  return network.now - start;
}

describe.each([
  ['the course mode with mongering', COURSE_MODE, 'mongering'],
  ['the course mode with a tree', COURSE_MODE, 'tree'],
  ['the default mode with a tree', PLAIN_MODE, 'tree'],
  ['a cluster with mongering', clusterMode('default'), 'mongering'],
  ['a cluster with a tree', clusterMode('default'), 'tree'],
] as const)('%s', (_name, mode, strategy) => {
  test('a new message and one missed message overtake the backfill of another origin', { tags: ['slow'] }, () => {
    expect(measureDelay(mode, strategy, { missed: 1 })).toBeLessThanOrEqual(MAX_DELAY_MS);
  });

  test.each<[string, Scenario]>([
    ['500 missed messages', { missed: 500 }],
    ['a backfill of 300 origins', { missed: 1, origins: 300 }],
    ['a backfill of 50 long origins', { missed: 300, origins: 50 }],
    ['a relay', { missed: 1, publisher: 0 }],
    ['a relayed burst', { missed: 1, publisher: 0, burst: 500 }],
    ['a relay and no missed message', { missed: 0, publisher: 0, origins: 50, burst: 20 }],
  ])('a new message overtakes the backfill of other origins: %s', { tags: ['slow'] }, (_name, scenario) => {
    // Between plain nodes, the backfill of 50 long origins delays the message by 2.4 s.
    const maxDelayMs = mode.kind === 'plain' ? 3_000 : MAX_DELAY_MS;
    expect(measureDelay(mode, strategy, scenario)).toBeLessThanOrEqual(maxDelayMs);
  });
});
