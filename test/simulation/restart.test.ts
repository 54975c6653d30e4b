import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { COURSE_MODE } from '../../src/core/protocol/node-mode.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import { ActiveFaults } from '../../src/testbed/scenario/faults/active-faults.js';
import { auditor } from '../support/auditor.js';
import { MemoryNetwork, type MemoryNode } from '../support/memory-network.js';
import { datagramsOut, ring } from '../support/ring.js';
import { replayHint, seeds } from '../support/seeds.js';
import { seededLinks } from '../support/spread.js';

const NODE_COUNT = 5;
const NAMES = Array.from({ length: NODE_COUNT }, (_, at) => `n${at}`);
const TOPOLOGIES = ['line', 'ring', 'complete'];
const RESTART_DELAYS_MS = [20, 60, 100, 300, 600];

/** The steps that precede the restart of node 0. */
const HISTORIES: Readonly<Record<string, (network: EmulatedEngine) => Promise<void>>> = {
  'a burst': async (network) => {
    await wait(network, 1_000);
    await publishEvery(network, 0, 300);
  },
  'a message to neighbors that have restarted too': async (network) => {
    await publishEvery(network, 1_000, 3);
    for (const neighbor of [...network.neighbors(0)]) {
      await wait(network, 1_000);
      await restartWithoutData(network, neighbor);
    }
    await publishEvery(network, 1_000, 1);
  },
  'its previous restart': async (network) => {
    await publishEvery(network, 1_000, 3);
    await wait(network, 2_000);
    await restartWithoutData(network, 0);
  },
};

function wait(network: EmulatedEngine, ms: number): Promise<boolean> {
  return network.time.until(() => false, ms);
}

async function publishEvery(network: EmulatedEngine, intervalMs: number, count: number): Promise<void> {
  for (let at = 0; at < count; at++) {
    if (intervalMs > 0) await wait(network, intervalMs);
    await network.publish(0, `m${at}`);
  }
}

async function restartWithoutData(network: EmulatedEngine, node: number): Promise<void> {
  await network.crash(node);
  await network.restart(node, 'lost');
}

/** Restarts a node without its data, and returns the ID of the message that it then publishes. */
async function restartAndPublish(network: EmulatedEngine, node: number): Promise<number> {
  await restartWithoutData(network, node);
  const published = network.publish(node, 'after the restart');
  await wait(network, 2_000);
  return published;
}

/** Opens a network whose links have a delay of 5 ms. The caller may add faults to `faults` while the network runs. */
function openNetwork(strategy: 'tree' | 'mongering', topology: string, faults = createFaults()): EmulatedEngine {
  return EmulatedEngine.open({
    mode: COURSE_MODE,
    seed: 1,
    settings: settings({}),
    nodes: NAMES.map((name) => ({ name })),
    links: seededLinks(topology, NODE_COUNT, 1),
    behavior: faults,
    strategy: BUILT_IN_STRATEGIES[strategy],
    auditor,
  });
}

function createFaults(): ActiveFaults {
  return new ActiveFaults(new Random(1), NAMES, [
    { on: { links: 'all' }, fault: { kind: 'delay', distribution: 'constant', ms: 5 } },
  ]);
}

describe.each(['tree', 'mongering'] as const)('a node in the course mode with the %s strategy', (strategy) => {
  test.for([1, 3])(
    'continues with the next ID if it restarts without its data shortly after message %i',
    { tags: ['slow'] },
    async (messageCount) => {
      for (const topology of TOPOLOGIES)
        for (const delayMs of RESTART_DELAYS_MS) {
          const network = openNetwork(strategy, topology);
          await publishEvery(network, 1_000, messageCount);
          await wait(network, delayMs);
          expect(await restartAndPublish(network, 0), `${topology}, ${delayMs} ms`).toBe(messageCount + 1);
          await network.close();
        }
    },
  );

  test.for(Object.entries(HISTORIES))(
    'continues above its earlier IDs if it restarts without its data shortly after %s',
    { tags: ['slow'] },
    async ([, history]) => {
      for (const topology of TOPOLOGIES)
        for (const delayMs of RESTART_DELAYS_MS) {
          const network = openNetwork(strategy, topology);
          await history(network);
          await wait(network, delayMs);
          // The node may reuse an ID that one of its neighbors has not received yet.
          const nextId = Math.min(...Array.from(network.neighbors(0), (neighbor) => network.nextId(neighbor, 'n0')));
          expect(await restartAndPublish(network, 0), `${topology}, ${delayMs} ms`).toBeGreaterThanOrEqual(nextId);
          await network.close();
        }
    },
  );
});

describe('a node in the course mode', () => {
  test('does not reuse the ID of a recent message that its nearest neighbor has missed', async () => {
    for (const delayMs of RESTART_DELAYS_MS) {
      const faults = createFaults();
      const network = openNetwork('tree', 'line', faults);
      const linkTo = (name: string) => ({ links: 'between', groups: [['n1'], [name]] }) as const;
      faults.add({ on: linkTo('n0'), fault: { kind: 'delay', distribution: 'constant', ms: 30 } });
      await wait(network, 1_000);
      // This rumor makes n2 route to n0 through n1, so n2 sends the first checkpoint after the restart.
      await network.publish(0, 'relayed');
      await wait(network, 30);
      const cut = faults.add({ on: linkTo('n2'), fault: { kind: 'loss', probability: 1 } });
      await network.publish(1, 'missed by n2');
      await wait(network, delayMs);
      faults.remove(cut);
      expect(await restartAndPublish(network, 1), `${delayMs} ms`).toBe(2);
      await network.close();
    }
  });
});

describe('two nodes with the same name', () => {
  test('two nodes with the same name report ID collisions, stop retransmitting the conflicting rumors, and still deliver other messages', {
    tags: ['slow'],
  }, () => {
    for (const seed of seeds(3)) {
      const network = new MemoryNetwork(seed, {}, COURSE_MODE);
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
