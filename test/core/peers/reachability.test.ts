// Tests the reachability that a node reports for its peers, in networks that run in virtual time.

import { describe, expect, test } from 'vitest';
import { MemoryNetwork, type MemoryNode } from '../../support/memory-network.js';
import { MODE_NAMES, MODE_OPTIONS } from '../../support/simulator.js';
import { DEFAULT_CAPABILITIES, NodeHarness, peer, peers, vector } from '../node-harness.js';

const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index);

describe.each(MODE_NAMES)('reachability in the %s mode', (mode) => {
  function openNetwork(count: number, shape: 'star' | 'complete') {
    const network = new MemoryNetwork(1, {}, MODE_OPTIONS[mode].mode);
    const spawn = (index: number, start = 0): MemoryNode => {
      const others = shape === 'star' && index > 0 ? [0] : range(count).filter((other) => other !== index);
      return network.spawn({ name: `n${index}`, index, peers: others, start });
    };
    const nodes = range(count).map((index) => spawn(index));
    const statesOf = (node: MemoryNode) => node.node.listPeers(network.now).map(({ reachability }) => reachability);
    return { network, nodes, first: nodes[0] as MemoryNode, spawn, statesOf };
  }

  test.each(['star', 'complete'] as const)(
    'reports no healthy peer of a %s network as unreachable',
    { tags: ['slow'] },
    (shape) => {
      const { network, nodes, first, statesOf } = openNetwork(shape === 'star' ? 20 : 8, shape);
      const seen = new Set<string>();
      for (let second = 0; second < 600; second += 3) {
        network.run(3_000);
        if (second > 300 && second < 400) first.publish('hello');
        for (const state of nodes.flatMap(statesOf)) if (second > 300 || state !== 'unknown') seen.add(state);
      }
      expect([...seen]).toEqual(['reachable']);
    },
  );

  test('detects the failure and the return of a peer in an idle network', () => {
    const { network, nodes, first, spawn, statesOf } = openNetwork(2, 'complete');
    network.run(10_000);
    expect(first.node.listPeers()).toMatchObject([{ name: 'n1', reachability: 'reachable' }]);
    nodes[1]?.stop();
    network.run(45_000);
    expect(statesOf(first)).toEqual(['unreachable']);
    spawn(1, 1);
    network.run(100);
    expect(statesOf(first)).toEqual(['reachable']);
  });

  test('every node detects a failed peer in a network that is never idle', () => {
    const { network, nodes, first, statesOf } = openNetwork(4, 'complete');
    for (let step = 0; step < 400; step++) {
      network.run(500);
      if (step === 200) nodes[3]?.stop();
      if (first.node.isSettled) first.publish('hello');
    }
    for (const node of nodes.slice(0, 3)) expect(statesOf(node)).toEqual(['reachable', 'reachable', 'unreachable']);
  });
});

describe('listPeers', () => {
  const stateOf = ({ node }: NodeHarness) => node.listPeers()[0]?.reachability;

  test('reports a peer that never sent a packet as unknown until it fails to acknowledge a rumor', () => {
    const node = new NodeHarness({ peers: [peer(1)], arePeersUnknown: true }).wait(60_000);
    expect(stateOf(node)).toBe('unknown');
    expect(stateOf(node.publish('hello').wait(9_000))).toBe('unknown');
    expect(stateOf(node.wait(1_000))).toBe('unreachable');
  });

  test('reports a peer as unknown long after its only packet', () => {
    const node = new NodeHarness({ peers: [peer(1)], arePeersUnknown: true }).receive(peer(1), vector());
    expect([stateOf(node), stateOf(node.wait(61_000))]).toEqual(['reachable', 'unknown']);
  });

  test('keeps the state of a discovered peer that is added to a large topology view', () => {
    const list = peers(100);
    const view = { length: 100, at: (at: number) => list[at], indexOf: list.indexOf.bind(list) };
    const node = new NodeHarness({
      peers: { ...view, [Symbol.iterator]: () => list.values() } as unknown as typeof list,
      arePeersUnknown: true,
    }).receive(peer(200), vector());
    const added = node.run((core) => core.addPeer(peer(200)));
    expect(added).toMatchObject({ capabilities: DEFAULT_CAPABILITIES, heardAt: 0, reachability: 'reachable' });
  });
});
