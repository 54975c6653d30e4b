import { describe, expect, test } from 'vitest';
import type { Peer } from '../../src/core/protocol/context.js';
import {
  Capability,
  LISTED_ORIGINS,
  privateMessage,
  rumor,
  type Status,
  status,
  want,
} from '../../src/core/protocol/packet.js';
import { NodeHarness, peer, peers, vector } from './node-harness.js';

test('every period one peer is told our vector, for ever', () => {
  const node = new NodeHarness({ peers: [peer(1)], settings: { antiEntropy: 1_000, antiEntropyJitter: 0, coin: 0 } })
    .publish('x')
    .skip();
  const statuses = node.wait(500_000).takeStatuses();
  expect(statuses).toHaveLength(500);
  expect(statuses.every(({ status, to }) => to === peer(1) && status.want[0]?.nextId === 2)).toBe(true);
});

test('all peers have their turn', () => {
  const node = new NodeHarness({ peers: peers(5), settings: { antiEntropy: 100 } });
  const told = node.wait(10_000).takeStatuses();
  expect(new Set(told.map(({ to }) => to)).size).toBe(5);
});

test('periods are jittered, so that nodes started together do not speak together', () => {
  const node = new NodeHarness({ peers: [peer(1)], settings: { antiEntropy: 1_000, antiEntropyJitter: 0.5 } });
  const gaps = new Set<number>();
  for (let i = 0, last = 0; i < 50; i++) {
    node.wait(node.node.nextDeadline - node.now);
    if (i > 0) gaps.add(node.now - last);
    last = node.now;
  }
  expect(gaps.size).toBeGreaterThan(40);
  expect(Math.min(...gaps)).toBeGreaterThanOrEqual(500);
  expect(Math.max(...gaps)).toBeLessThanOrEqual(1_500);
});

test('a period of 0 turns it off', () => {
  const node = new NodeHarness({ peers: [peer(1)], settings: { antiEntropy: 0 } });
  expect(node.wait(100_000).takeSent()).toEqual([]);
  expect(node.node.nextDeadline).toBe(Number.POSITIVE_INFINITY);
});

test('without peers nothing is sent, and the first peer that comes is told in its turn', () => {
  const node = new NodeHarness({ settings: { antiEntropy: 1_000 } });
  expect(node.wait(5_000).takeSent()).toEqual([]);
  node.node.addPeer(peer(1));
  const told = node.wait(1_200).takeStatuses();
  expect(told.length).toBeGreaterThanOrEqual(1);
  expect(new Set(told.map(({ to }) => to))).toEqual(new Set([peer(1)]));
});

describe('an early Status', () => {
  const [a, b, c, d] = peers(4) as [Peer, Peer, Peer, Peer];

  /** A node with four neighbors, all heard; its coins show tails. Nothing but early Statuses goes to anybody by itself. */
  function node(settings = {}): NodeHarness {
    const harness = new NodeHarness({
      peers: [a, b, c, d],
      settings: { coin: 0, antiEntropy: 1_000_000, ...settings },
    });
    for (const peer of [a, b, c, d]) harness.receive(peer, vector());
    return harness.wait(10).skip();
  }

  /** The node gets a rumor of `a`, sends it to another one, and that one has it: mongering ends. Returns that one. */
  function endMongering(harness: NodeHarness): Peer {
    const to = harness.receive(a, rumor('Ann', 1, 'x')).takeRumors()[0]?.to as Peer;
    harness.wait(1).receive(to, vector('Ann', 2)).skip();
    return to;
  }

  const told = (harness: NodeHarness, ms: number) =>
    harness
      .wait(ms)
      .takeStatuses()
      .map(({ to }) => to);

  describe('when the mongering of a rumor has ended', () => {
    test('the neighbors that may lack it get a Status soon, each once', () => {
      const harness = node();
      const to = endMongering(harness);
      const others = [b, c, d].filter((peer) => peer !== to);
      expect(new Set(told(harness, 60))).toEqual(new Set(others));
      expect(told(harness, 10_000)).toEqual([]);
    });

    test('a neighbor that shows its vector in the meantime gets none', () => {
      const harness = node();
      const to = endMongering(harness);
      const [one, other] = [b, c, d].filter((peer) => peer !== to) as [Peer, Peer];
      harness.receive(one, vector('Ann', 2));
      expect(told(harness, 1_000)).toEqual([other]);
    });

    test('a neighbor that spoke of something else may lack it still', () => {
      const harness = node();
      const to = endMongering(harness);
      const others = [b, c, d].filter((peer) => peer !== to) as [Peer, Peer];
      harness.receive(others[0], privateMessage('Bob', 0, 'hello', 'Me', 9));
      expect(new Set(told(harness, 1_000))).toEqual(new Set(others));
    });

    test.each([{ earlyStatusDelay: 0 }, { antiEntropy: 0 }])('nobody gets one with %o', (settings) => {
      const harness = node(settings);
      endMongering(harness);
      expect(told(harness, 10_000)).toEqual([]);
    });

    test('anti-entropy leaves out a period in which a Status went out early, and no other', () => {
      const harness = node({ antiEntropy: 1_000, antiEntropyJitter: 0 });
      harness.wait(10_000).skip();
      endMongering(harness);
      expect(told(harness, 100)).toHaveLength(2);
      expect(told(harness, 2_899).length).toBe(2);
    });
  });

  test('a large vector, of which only what has changed goes early, is still sent whole each period', () => {
    const settings = { antiEntropy: 1_000, antiEntropyJitter: 0, extensions: 1, ackDelay: 0 };
    const harness = new NodeHarness({ peers: [a, b, c, d], settings: { coin: 0, ...settings } });
    for (const peer of [a, b, c, d]) harness.receive(peer, status([], LISTED_ORIGINS, Capability.bundles));
    for (let at = 0; at < 500; at++) harness.receive(a, rumor(`an origin with the number ${at}`, 1, 'x'));
    harness.wait(10_000).skip();
    const sent: Status[] = [];
    for (let id = 1; id <= 20; id++) {
      const rumors = harness.receive(a, rumor('Ann', id, 'x')).takeRumors();
      for (const { to } of rumors)
        harness.receive(to, status([want('Ann', id + 1)], LISTED_ORIGINS, Capability.bundles)).skip();
      sent.push(
        ...harness
          .wait(500)
          .takeStatuses()
          .map((each) => each.status),
      );
    }
    expect(sent.filter((each) => each.want.some(({ identifier }) => identifier === 'Ann')).length).toBeGreaterThan(5);
    expect(sent.filter(({ fingerprints }) => fingerprints !== undefined).length).toBeGreaterThanOrEqual(10);
  });

  test('a burst of a thousand rumors draws hardly more than a single one', () => {
    const harness = node();
    let statuses = 0;
    for (let id = 1; id <= 1_000; id++) {
      const rumors = harness.receive(a, rumor('Ann', id, 'x')).takeRumors();
      for (const { to } of rumors) harness.receive(to, vector('Ann', id + 1));
      statuses += harness
        .wait(1)
        .takeStatuses()
        .filter(({ to }) => to !== a).length;
    }
    expect(statuses).toBeLessThanOrEqual(5); // before it can be seen that it is a burst
    expect(told(harness, 2_000).length).toBeLessThanOrEqual(2);
  });

  test('a peer that has brought what it was asked for may be asked again at once', () => {
    const harness = node();
    expect(harness.receive(b, vector('Ann', 2)).takeStatuses()).toHaveLength(1);
    expect(harness.receive(b, vector('Ann', 2)).takeStatuses()).toEqual([]);
    harness.receive(b, rumor('Ann', 1, 'x')).skip();
    expect(harness.receive(b, vector('Ann', 3)).takeStatuses()).toHaveLength(1);
  });
});
