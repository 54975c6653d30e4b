import { describe, expect, test } from 'vitest';
import { MemoryNetwork, type MemoryNode } from '../support/memory-network.js';
import { datagramsOut, ring } from '../support/ring.js';
import { replayHint, seeds } from '../support/seeds.js';

const NODE_COUNT = 5;

describe('two nodes with the same name', () => {
  test('two nodes with the same name report ID collisions, stop retransmitting the conflicting rumors, and still deliver other messages', {
    tags: ['slow'],
  }, () => {
    for (const seed of seeds(3)) {
      const network = new MemoryNetwork(seed);
      const nodes = ring(network, NODE_COUNT);
      const [first] = nodes as [MemoryNode];
      const twin = network.spawn({ name: 'n0', index: NODE_COUNT, peers: [2, 3] });
      let collisions = 0;
      for (const node of nodes) node.onEvent = (event) => void (event.kind === 'collision' && collisions++);
      network.runUntil(() => twin.node.isSettled, 1_000);
      for (let text = 0; text < 20; text++) {
        first.publish(`first ${text}`);
        twin.publish(`twin ${text}`);
        network.run(100);
      }
      network.run(20_000);
      expect(collisions, replayHint(seed)).toBeGreaterThan(0);
      expect(Math.max(...nodes.map(({ counters }) => counters.drops.collision))).toBeGreaterThan(0);
      const ends = nodes.map(({ node }) => node.log.end);
      const before = nodes.map(datagramsOut);
      network.run(60_000);
      for (const [index, node] of nodes.entries())
        expect(datagramsOut(node) - (before[index] as number)).toBeLessThanOrEqual(10 * 60);
      expect(
        nodes.map(({ node }) => node.log.end),
        replayHint(seed),
      ).toEqual(ends);
      expect(Math.max(...ends)).toBeLessThanOrEqual(2 * 40);
      nodes[2]?.publish('another sender');
      expect(network.runUntil(() => nodes.every((node) => node.texts().includes('another sender')), 10_000)).toBe(true);
    }
  });
});
