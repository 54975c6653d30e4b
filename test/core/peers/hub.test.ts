// Tests that the work of a hub per packet does not grow with the number of its peers.
//
// Each test compares the CPU time of a large hub with that of a small hub, so the speed of the machine does not matter.

import { expect, test } from 'vitest';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { NodeHarness, peer, peers, SELF, vector } from '../node-harness.js';

const [SMALL, LARGE] = [1_000, 30_000];

/** Maximum ratio of the costs per packet. It leaves room for cache misses and garbage collection. */
const MAX_SLOWDOWN = 5;

function measureCpu(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

test('a hub opens and closes each sender in constant time', { tags: ['slow'] }, () => {
  const costPerPeer = (count: number): number => {
    const spokes = peers(count).filter((each) => each !== SELF);
    const hub = new NodeHarness({ peers: spokes });
    const cost = measureCpu(() => {
      hub.publish('x');
      for (const spoke of spokes) hub.receive(spoke, vector('Me', 2));
    });
    expect(hub.takeRumors()).toHaveLength(spokes.length);
    return cost / count;
  };
  const small = costPerPeer(SMALL);
  expect(costPerPeer(LARGE) / small).toBeLessThan(MAX_SLOWDOWN);
});

test('a hub evicts a spoofed address without scanning its configured peers', { tags: ['slow'] }, () => {
  const costOfFlood = (count: number): number => {
    const spokes = peers(count).filter((each) => each !== SELF);
    const hub = new NodeHarness({ peers: spokes });
    for (const spoke of spokes) hub.receive(spoke, vector());
    const cost = measureCpu(() => {
      for (let at = 1; at <= 4 * LIMITS.discoveredPeers; at++) hub.receive(peer(LARGE + at), vector());
    });
    expect(hub.takeEvents('peer-removed')).toHaveLength(3 * LIMITS.discoveredPeers);
    return cost;
  };
  const small = costOfFlood(SMALL);
  expect(costOfFlood(LARGE) / small).toBeLessThan(MAX_SLOWDOWN);
});
