// Checks interoperability under load with `GoNode`, a model of the Go nodes written for the EPFL course (CS-438).

import { describe, expect, test } from 'vitest';
import { COURSE_MODE } from '../../src/core/protocol/node-mode.js';
import { rumor } from '../../src/core/protocol/packet.js';
import { GoNode } from '../support/go-node.js';
import { MemoryNetwork, type MemoryNode } from '../support/memory-network.js';
import { datagramsOut } from '../support/ring.js';

const ORIGINS = 400;
const VARIANTS = [
  { extensions: true, tags: ['slow'] },
  { extensions: false, tags: ['extended'] },
];

/**
 * One rumor from each origin. The resulting version vector just fits in one datagram, so it is the largest that a Go
 * node can send.
 */
const preloadedRumors = Array.from({ length: ORIGINS }, (_, index) =>
  rumor(`another sender ${index}`.padEnd(120, '!'), 1, `text ${index}`),
);

describe('the largest version vector that a Go node can send', () => {
  test('an emulated Go node delivers rumors from 400 origins to a Peerster node, and the network then becomes idle', {
    tags: ['slow'],
  }, () => {
    const network = new MemoryNetwork(1, {}, COURSE_MODE);
    const ours = network.spawn({ name: 'ours', index: 0, peers: [1], settings: { extensions: true } });
    const go = new GoNode(network, { name: 'go', index: 1, peers: [] });
    go.preload(...preloadedRumors);
    expect(network.runUntil(() => ours.node.log.end === ORIGINS, 120_000)).toBe(true);
    expect(new Set(ours.texts()).size).toBe(ORIGINS);
    expectQuiet(network, ours, go);
    go.publish('after all of them');
    ours.publish('and back');
    network.run(5_000);
    expect(ours.texts()).toContain('after all of them');
    expect(go.texts).toContain('and back');
  });

  for (const { extensions, tags } of VARIANTS)
    test(`a Peerster node delivers rumors from 400 origins to an emulated Go node, and the network then becomes idle (extensions: ${extensions})`, {
      tags,
    }, () => {
      const network = new MemoryNetwork(1, {}, COURSE_MODE);
      const ours = network.spawn({ name: 'ours', index: 0, settings: { extensions } });
      const go = new GoNode(network, { name: 'go', index: 1, peers: [0] });
      const sender = network.peer(9);
      ours.command((node) => preloadedRumors.forEach((one) => node.receive(one, sender)));
      ours.command((node) => node.removePeer(sender));
      expect(network.runUntil(() => go.texts.length === ORIGINS, 120_000)).toBe(true);
      expect(new Set(go.texts).size).toBe(ORIGINS);
      expectQuiet(network, ours, go);
      expect(go.sentCounts.tooLarge).toBe(0);
    });
});

/** Asserts that both nodes send only anti-entropy traffic, at most three datagrams per second. */
function expectQuiet(network: MemoryNetwork, ours: MemoryNode, go: GoNode): void {
  network.run(5_000);
  const before = { ours: datagramsOut(ours), go: go.sent };
  network.run(10_000);
  expect((datagramsOut(ours) - before.ours) / 10).toBeLessThanOrEqual(3);
  expect((go.sent - before.go) / 10).toBeLessThanOrEqual(3);
}

for (const { extensions, tags } of VARIANTS)
  describe(`a burst of 5,000 messages (extensions ${extensions})`, { tags }, () => {
    test('a ring that includes an emulated Go node delivers a burst of 5,000 messages with fewer than 1.5 datagrams per delivery', () => {
      const network = new MemoryNetwork(1, {}, COURSE_MODE);
      const size = 6;
      const peersOf = (index: number) => [(index + 1) % size, (index + size - 1) % size];
      const ours: MemoryNode[] = [];
      const goNodes: GoNode[] = [];
      for (let index = 0; index < size; index++) {
        const options = { name: `n${index}`, index, peers: peersOf(index) };
        if (index === 3) goNodes.push(new GoNode(network, options));
        else ours.push(network.spawn({ ...options, settings: { extensions } }));
      }
      network.run(1_000);
      const before = ours.map(datagramsOut);
      for (let text = 0; text < 5_000; text++) ours[0]?.publish(`text ${text}`);
      const isComplete = () =>
        ours.every(({ node }) => node.log.end === 5_000) && goNodes.every(({ texts }) => texts.length === 5_000);
      expect(network.runUntil(isComplete, 120_000)).toBe(true);
      for (const node of ours) expect(new Set(node.texts()).size).toBe(5_000);
      const sent = ours
        .map((node, index) => datagramsOut(node) - (before[index] as number))
        .reduce((sum, count) => sum + count, 0);
      // Measured datagrams per delivery: 1.1 without extensions and 0.5 with bundles.
      expect(sent / (5_000 * (size - 1))).toBeLessThan(1.5);
    });
  });
