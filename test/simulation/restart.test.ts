import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import { ActiveFaults } from '../../src/testbed/scenario/faults/active-faults.js';
import { MemoryNetwork, type MemoryNode } from '../support/memory-network.js';
import { datagramsOut, ring } from '../support/ring.js';
import { replayHint, seeds } from '../support/seeds.js';
import { seededLinks } from '../support/spread.js';

const NODE_COUNT = 5;

interface Restart {
  readonly topology: string;
  /** Number of messages that the node publishes before it crashes. */
  readonly messageCount: number;
  /** Time from the node's last message until its restart, in milliseconds. */
  readonly delayMs: number;
}

/** Restarts a node without its data, and returns the ID of the first message that it publishes afterward. */
async function publishAfterRestart(
  strategy: 'tree' | 'mongering',
  { topology, messageCount, delayMs }: Restart,
): Promise<number> {
  const names = Array.from({ length: NODE_COUNT }, (_, at) => `n${at}`);
  const network = EmulatedEngine.open({
    seed: 1,
    settings: settings({}),
    nodes: names.map((name) => ({ name })),
    links: seededLinks(topology, NODE_COUNT, 1),
    behavior: new ActiveFaults(new Random(1), names, [
      { on: { links: 'all' }, fault: { kind: 'delay', distribution: 'constant', ms: 5 } },
    ]),
    strategy: BUILT_IN_STRATEGIES[strategy],
  });
  const wait = (ms: number): Promise<boolean> => network.time.until(() => false, ms);
  for (let count = 1; count <= messageCount; count++) {
    await wait(1_000);
    await network.publish(0, `message ${count}`);
  }
  await wait(delayMs);
  await network.crash(0);
  await network.restart(0, 'lost');
  const published = network.publish(0, 'after the restart');
  await wait(1_000);
  const id = await published;
  await network.close();
  return id;
}

describe('a node outside a cluster that restarts without its data', () => {
  test.each(['tree', 'mongering'] as const)(
    'continues above its earlier IDs with the %s strategy, if it restarts 20 to 600 ms after its last message',
    async (strategy) => {
      for (const topology of ['line', 'ring', 'complete'])
        for (const messageCount of [1, 3])
          for (const delayMs of [20, 50, 100, 200, 300, 450, 600]) {
            const restart = { topology, messageCount, delayMs };
            expect(await publishAfterRestart(strategy, restart), JSON.stringify(restart)).toBe(messageCount + 1);
          }
    },
  );
});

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
