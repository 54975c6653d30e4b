import { beforeAll, describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { IP_UDP_HEADER_BYTES } from '../../src/core/protocol/limits.js';
import { rumor } from '../../src/core/protocol/packet.js';
import { bundle, encode } from '../../src/wire/codec.js';
import { cut } from '../support/cut.js';
import { MemoryNetwork, type MemoryNode } from '../support/memory-network.js';
import { ring } from '../support/ring.js';
import { sampleOf } from '../support/thorough.js';

/** Too many for a Status that fits a datagram. */
const ORIGINS = 5_000;
const NODES = 4;

/** Gives a node the rumors `id` of these origins, as a peer that is gone afterward. */
function give(network: MemoryNetwork, node: MemoryNode, id: number, from: number, to: number): void {
  const giver = network.peer(99 + from);
  for (let first = from; first < to; first += 50) {
    const rumors = Array.from({ length: Math.min(50, to - first) }, (_, at) =>
      rumor(`origin-${first + at}`, id, `${id}`),
    );
    network.send(encode(bundle(rumors, undefined), 'course'), giver, node.address);
    network.run(1);
  }
  network.run(10);
  node.command((core) => core.removePeer(giver));
}

function bytesOut(nodes: readonly MemoryNode[]): number {
  const counters = nodes.flatMap((node) => Object.values(node.counters.byKind));
  return counters.reduce((sum, { bytesOut: bytes, packetsOut }) => sum + bytes + packetsOut * IP_UDP_HEADER_BYTES, 0);
}

function areInSync(nodes: readonly MemoryNode[]): boolean {
  const [first, ...others] = nodes as readonly [MemoryNode, ...MemoryNode[]];
  return others.every(({ node }) =>
    first.node.vector().every(({ identifier, nextId }) => node.nextId(identifier) === nextId),
  );
}

const STRATEGIES = sampleOf(['mongering', 'tree'] as const, (strategy) => strategy === 'tree');

describe.each(STRATEGIES)('four nodes that know five thousand origins and spread by the strategy %s', (strategy) => {
  let network: MemoryNetwork;
  let nodes: readonly MemoryNode[];
  beforeAll(() => {
    network = new MemoryNetwork(1);
    nodes = ring(network, NODES, {}, BUILT_IN_STRATEGIES[strategy]);
    network.run(2_000);
    give(network, nodes[0] as MemoryNode, 1, 0, ORIGINS);
    network.run(20_000);
  }, 120_000);

  /** Bytes that all nodes send in so many ms. */
  function bytesWithin(ms: number): number {
    const before = bytesOut(nodes);
    network.run(ms);
    return bytesOut(nodes) - before;
  }

  test('send at most 150 bytes a second each while nobody publishes, headers included', () => {
    expect(nodes.map(({ node }) => node.log.end)).toEqual(nodes.map(() => ORIGINS));
    const rate = bytesWithin(30_000) / 30 / NODES;
    expect(rate).toBeLessThanOrEqual(150);
    expect(rate).toBeGreaterThan(0);
  });

  test('are in sync again soon after a partition in which two thousand origins went on', () => {
    const heal = network.rules.add(cut(new Set([0, 1]), new Set([2, 3])));
    give(network, nodes[0] as MemoryNode, 2, 0, 1_000);
    give(network, nodes[2] as MemoryNode, 2, 2_500, 3_500);
    network.run(20_000);
    heal();
    // Parts of vectors, sent by turns without fingerprints, took 29 s and 1.8 to 2 MB.
    expect(bytesWithin(20_000)).toBeLessThan(1_700_000);
    expect(areInSync(nodes)).toBe(true);
  });
});
