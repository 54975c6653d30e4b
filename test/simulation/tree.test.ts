// Checks the latency and redundancy of the `tree` dissemination strategy.

import { describe, expect, test } from 'vitest';
import { MemoryNetwork } from '../support/memory-network.js';
import { replayHint, seeds } from '../support/seeds.js';
import {
  copiesPerDelivery,
  latencyStretch,
  quantile,
  type Spread,
  type SpreadOptions,
  seededLinks,
  simulateBroadcasts,
} from '../support/spread.js';

/** Simulates a 4-regular graph of 25 nodes with 100 ms links at 50 messages per second. */
function simulateSmallNetwork(seed: number, changes: Partial<SpreadOptions> = {}): Spread {
  return simulateBroadcasts({
    links: seededLinks('regular:4', 25, seed),
    delay: 100,
    messages: 300,
    every: 20,
    seed,
    ...changes,
  });
}

describe('tree strategy', () => {
  const runs = seeds(2).map((seed) => simulateSmallNetwork(seed));
  const texts = runs.flatMap((run) => run.messages);

  test("the tree strategy sends rumors along shortest paths with almost no duplicates after an origin's first three messages", () => {
    const later = texts.filter(({ number }) => number > 3);
    expect(quantile(latencyStretch(later), 0.99)).toBeLessThanOrEqual(1.02);
    expect(copiesPerDelivery(later)).toBeLessThanOrEqual(1.05);
    expect(Math.max(...runs.map(({ datagrams }) => datagrams))).toBeLessThanOrEqual(1.3);
  });

  test("the tree strategy delivers an origin's first message with few duplicates and little extra latency", () => {
    const first = texts.filter(({ number }) => number === 1);
    expect(copiesPerDelivery(first)).toBeLessThanOrEqual(2.2);
    expect(quantile(latencyStretch(first), 0.9)).toBeLessThanOrEqual(1.5);
  });

  test.each(seeds(1))(
    'the 95th percentile of delivery time is at most 1.2 s when a fifth of the datagrams are lost (seed %i)',
    { tags: ['slow'] },
    (seed) => {
      const times = simulateSmallNetwork(seed, { loss: 0.2, messages: 600 }).messages.map(({ ms }) => ms);
      expect(quantile(times, 0.95), replayHint(seed)).toBeLessThanOrEqual(1_200);
      expect(Math.max(...times), replayHint(seed)).toBeLessThan(10_000);
    },
  );
});

for (const topology of ['star', 'complete'])
  test(`the tree strategy delivers every message, including the first ones, within 200 ms in a ${topology} graph of 60 nodes`, {
    tags: [topology === 'star' ? 'slow' : 'extended'],
  }, () => {
    const { messages: texts, datagrams } = simulateBroadcasts({
      links: seededLinks(topology, 60, 1),
      delay: 20,
      messages: 60,
      every: 200,
      seed: 1,
    });
    expect(Math.max(...texts.map(({ ms }) => ms))).toBeLessThanOrEqual(200);
    expect(datagrams).toBeLessThanOrEqual(20);
  });

test.each([
  { role: 'the hub', publisher: 0 },
  { role: 'a leaf', publisher: 1 },
])(
  'a single message from $role reaches all nodes of a star topology within 3 s, although most leaves have no configured peers',
  ({ publisher }) => {
    const network = new MemoryNetwork(1, { delay: { min: 10, max: 30 } });
    const neighbors = Array.from({ length: 20 }, (_, at) => at + 1);
    const peersOf = (index: number) => (index === 0 ? neighbors : index === 1 ? [0] : []);
    const nodes = [0, ...neighbors].map((index) => network.spawn({ name: `n${index}`, index, peers: peersOf(index) }));
    network.run(300);
    nodes[publisher]?.publish('x');
    expect(network.runUntil(() => nodes.every((node) => node.texts().length === 1), 3_000)).toBe(true);
  },
);
