// Tests periodic anti-entropy and the early Statuses that follow rumor mongering (section A of
// docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../src/core/protocol/context.js';
import {
  Capability,
  LISTED_ORIGINS,
  type Packet,
  privateMessage,
  rumor,
  status,
  want,
} from '../../../src/core/protocol/packet.js';
import { CourseHarness, courseVector, MODES, NodeHarness, peer, peers } from '../node-harness.js';

test.each(MODES)('anti-entropy sends the version vector to one peer in every period ($name mode)', ({ Harness }) => {
  const node = new Harness({ peers: [peer(1)], settings: { antiEntropy: 1_000, antiEntropyJitter: 0, coin: 0 } })
    .publish('x')
    .clear();
  const statuses = node.wait(500_000).takeStatuses();
  expect(statuses).toHaveLength(500);
  expect(statuses.every(({ status, to }) => to === peer(1) && status.want[0]?.nextId === 2)).toBe(true);
});

test('anti-entropy eventually contacts every peer', () => {
  const node = new NodeHarness({ peers: peers(5), settings: { antiEntropy: 100 } });
  const contacted = node.wait(10_000).takeStatuses();
  expect(new Set(contacted.map(({ to }) => to)).size).toBe(5);
});

test('anti-entropy adds jitter to its period so that nodes do not synchronize', () => {
  const node = new NodeHarness({ peers: [peer(1)], settings: { antiEntropy: 1_000, antiEntropyJitter: 0.5 } });
  const intervals = new Set<number>();
  for (let i = 0, last = 0; i < 50; i++) {
    node.wait(node.node.nextDeadline - node.now);
    if (i > 0) intervals.add(node.now - last);
    last = node.now;
  }
  expect(intervals.size).toBeGreaterThan(40);
  expect(Math.min(...intervals)).toBeGreaterThanOrEqual(500);
  expect(Math.max(...intervals)).toBeLessThanOrEqual(1_500);
});

test('a period of 0 disables anti-entropy', () => {
  const node = new NodeHarness({ peers: [peer(1)], settings: { antiEntropy: 0, originExpiry: 0 } });
  expect(node.wait(100_000).takeSent()).toEqual([]);
  expect(node.node.nextDeadline).toBe(Number.POSITIVE_INFINITY);
});

test('anti-entropy sends nothing without peers and starts sending once a peer is added', () => {
  const node = new NodeHarness({ settings: { antiEntropy: 1_000 } });
  expect(node.wait(5_000).takeSent()).toEqual([]);
  node.node.addPeer(peer(1));
  const contacted = node.wait(1_200).takeStatuses();
  expect(contacted.length).toBeGreaterThanOrEqual(1);
  expect(new Set(contacted.map(({ to }) => to))).toEqual(new Set([peer(1)]));
});

describe('Status packets that rumor mongering sends ahead of the anti-entropy schedule', () => {
  const [a, b, c, d] = peers(4) as [Peer, Peer, Peer, Peer];

  /**
   * Returns a node with four active neighbors. The coin always lands on tails, and anti-entropy is too slow to
   * interfere.
   */
  function node(settings = {}): NodeHarness {
    const harness = new CourseHarness({
      peers: [a, b, c, d],
      settings: { coin: 0, antiEntropy: 1_000_000, ...settings },
    });
    for (const peer of [a, b, c, d]) harness.receive(peer, courseVector());
    return harness.wait(10).clear();
  }

  /**
   * Delivers a rumor from `a` and acknowledges the forwarded copy, which ends mongering. Returns the peer that received
   * the copy.
   */
  function endMongering(harness: NodeHarness): Peer {
    const to = harness.receive(a, rumor('Ann', 1, 'x')).takeRumors()[0]?.to as Peer;
    harness.wait(1).receive(to, courseVector('Ann', 2)).clear();
    return to;
  }

  const contacted = (harness: NodeHarness, ms: number) =>
    harness
      .wait(ms)
      .takeStatuses()
      .map(({ to }) => to);

  describe('after rumor mongering ends', () => {
    test('each neighbor that may have missed a rumor receives one Status packet ahead of the anti-entropy schedule', () => {
      const harness = node();
      const to = endMongering(harness);
      const others = [b, c, d].filter((peer) => peer !== to);
      expect(new Set(contacted(harness, 60))).toEqual(new Set(others));
      expect(contacted(harness, 10_000)).toEqual([]);
    });

    test('a node sends no extra Status packet after mongering to a neighbor that has already sent its version vector', () => {
      const harness = node();
      const to = endMongering(harness);
      const [one, other] = [b, c, d].filter((peer) => peer !== to) as [Peer, Peer];
      harness.receive(one, courseVector('Ann', 2));
      expect(contacted(harness, 1_000)).toEqual([other]);
    });

    test('a node still sends an extra Status packet after mongering to a neighbor that sent only a private message', () => {
      const harness = node();
      const to = endMongering(harness);
      const others = [b, c, d].filter((peer) => peer !== to) as [Peer, Peer];
      harness.receive(others[0], privateMessage('Bob', 0, 'hello', 'Me', 9));
      expect(new Set(contacted(harness, 1_000))).toEqual(new Set(others));
    });

    test.each([{ earlyStatusDelay: 0 }, { antiEntropy: 0 }])(
      'a node sends no extra Status packet after mongering when its settings are %o',
      (settings) => {
        const harness = node(settings);
        endMongering(harness);
        expect(contacted(harness, 10_000)).toEqual([]);
      },
    );

    test('anti-entropy skips only the period in which a Status packet was already sent ahead of schedule', () => {
      const harness = node({ antiEntropy: 1_000, antiEntropyJitter: 0 });
      harness.wait(10_000).clear();
      endMongering(harness);
      expect(contacted(harness, 100)).toHaveLength(2);
      expect(contacted(harness, 2_899).length).toBe(2);
    });
  });

  test('anti-entropy still runs if the Status packets sent ahead of schedule cover only part of a large version vector', () => {
    const settings = { antiEntropy: 1_000, antiEntropyJitter: 0, extensions: 1, ackDelay: 0 };
    const harness = new CourseHarness({ peers: [a, b, c, d], settings: { coin: 0, ...settings } });
    for (const peer of [a, b, c, d]) harness.receive(peer, status([], LISTED_ORIGINS, Capability.bundles));
    for (let at = 0; at < 500; at++) harness.receive(a, rumor(`an origin with the number ${at}`, 1, 'x'));
    harness.wait(10_000).clear();
    const sent: Packet[] = [];
    for (let id = 1; id <= 20; id++) {
      const rumors = harness.receive(a, rumor('Ann', id, 'x')).takeRumors();
      for (const { to } of rumors)
        harness.receive(to, status([want('Ann', id + 1)], LISTED_ORIGINS, Capability.bundles)).clear();
      sent.push(
        ...harness
          .wait(500)
          .takeSent()
          .map((each) => each.packet),
      );
    }
    expect(
      sent.filter((each) => each.kind === 'status' && each.want.some(({ identifier }) => identifier === 'Ann')).length,
    ).toBeGreaterThan(5);
    expect(sent.filter(({ kind }) => kind === 'fingerprints').length).toBeGreaterThanOrEqual(10);
  });

  test('a burst of 1,000 rumors triggers only a few Status packets ahead of the anti-entropy schedule', () => {
    const harness = node();
    let statuses = 0;
    for (let id = 1; id <= 1_000; id++) {
      const rumors = harness.receive(a, rumor('Ann', id, 'x')).takeRumors();
      for (const { to } of rumors) harness.receive(to, courseVector('Ann', id + 1));
      statuses += harness
        .wait(1)
        .takeStatuses()
        .filter(({ to }) => to !== a).length;
    }
    expect(statuses).toBeLessThanOrEqual(5); // A few Statuses are sent before the node detects the burst.
    expect(contacted(harness, 2_000).length).toBeLessThanOrEqual(2);
  });

  test('a node may immediately request more rumors from a peer that has just delivered a new rumor', () => {
    const harness = node();
    expect(harness.receive(b, courseVector('Ann', 2)).takeStatuses()).toHaveLength(1);
    expect(harness.receive(b, courseVector('Ann', 2)).takeStatuses()).toEqual([]);
    harness.receive(b, rumor('Ann', 1, 'x')).clear();
    expect(harness.receive(b, courseVector('Ann', 3)).takeStatuses()).toHaveLength(1);
  });
});
