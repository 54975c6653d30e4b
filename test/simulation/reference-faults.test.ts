// Simulates networks that are affected by the known bugs of the reference node.

import { describe, expect, test } from 'vitest';
import { COURSE_MODE } from '../../src/core/protocol/node-mode.js';
import { status, want } from '../../src/core/protocol/packet.js';
import { encode } from '../../src/wire/codec.js';
import { GoNode } from '../support/go-node.js';
import { MemoryNetwork, type MemoryNode } from '../support/memory-network.js';
import { datagramsOut, ring } from '../support/ring.js';

/** Advances time by `seconds` and returns the combined send rate of the nodes, in datagrams per second. */
function rate(network: MemoryNetwork, nodes: readonly MemoryNode[], seconds: number): number {
  const count = (): number => nodes.reduce((sum, node) => sum + datagramsOut(node), 0);
  const before = count();
  network.run(1_000 * seconds);
  return (count() - before) / seconds;
}

const WIRES = [
  { wire: 'the plain wire format', extensions: false },
  { wire: 'the extended wire format', extensions: true },
];

/** Regression tests for bugs that crash or slow down networks of reference nodes. See docs/reference/protocol.md, B. */
describe.each(WIRES)('known bugs of the reference implementation, with $wire', ({ extensions }) => {
  test('three nodes that each send one route rumor per second stay below 60 datagrams per second', () => {
    const network = new MemoryNetwork(1, {}, COURSE_MODE);
    const nodes = ring(network, 3, { extensions, routeRumorInterval: 1_000 });
    network.run(10_000);
    // Each of the 3 rumors per second crosses about 4 links before a coin flip stops it, and each transmission is
    // acknowledged with a Status. Anti-entropy adds a few more datagrams.
    expect(rate(network, nodes, 60)).toBeLessThan(60);
  });

  test('route rumors from the reference implementation, which all reuse one ID, do not cause a packet storm', () => {
    const network = new MemoryNetwork(1, {}, COURSE_MODE);
    const reference = new GoNode(network, { name: 'ref', index: 2, peers: [0, 1], reference: true, routeEvery: 1_000 });
    const nodes = [0, 1].map((index) =>
      network.spawn({
        name: `n${index}`,
        index,
        peers: [1 - index, 2],
        settings: { extensions, routeRumorInterval: 1_000 },
      }),
    );
    network.run(10_000);
    const before = reference.sent;
    expect(rate(network, nodes, 60)).toBeLessThan(60);
    expect((reference.sent - before) / 60).toBeLessThan(60);
    for (const { node } of nodes) expect(node.routes.nextHop('ref')).toBe(reference.address);
  });

  test('two nodes with different version vectors of equal length do not exchange Status packets indefinitely', () => {
    const network = new MemoryNetwork(1, {}, COURSE_MODE);
    const node = network.spawn({ name: 'n0', index: 0, settings: { extensions, antiEntropy: 0 } });
    const other = network.peer(1);
    let answers = 0;
    // Simulate a peer that replies to every packet with the same Status and never makes progress.
    network.attach(other, () => {
      answers++;
      network.send(encode(status([want('ghost', 9)]), 'course'), other, network.peer(0));
    });
    network.send(encode(status([want('ghost', 9)]), 'course'), other, network.peer(0));
    node.publish('mine');
    network.run(10_000);
    expect(answers).toBeLessThan(150);
  });
});
