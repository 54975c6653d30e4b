// Tests rumor mongering: peer selection, acknowledgments and the coin flip (G3 to G13 in docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../src/core/protocol/context.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import {
  CourseHarness,
  coinsOf,
  courseVector,
  formatRumor,
  type NodeHarness,
  peer,
  peers,
  rumorsOf,
} from '../node-harness.js';

const [a, b, c] = [peer(1), peer(2), peer(3)];
const SEEDS = Array.from({ length: 40 }, (_, seed) => seed);

describe('new rumors', () => {
  test('a published rumor is sent to one random peer', () => {
    const reached = new Set<Peer>();
    for (const seed of SEEDS) {
      const sent = new CourseHarness({ peers: [a, b, c], seed }).publish('x').takeRumors();
      expect(sent.map((one) => formatRumor(one.rumor))).toEqual(['Me 1']);
      reached.add(sent[0]?.to as Peer);
    }
    expect(reached.size).toBe(3);
  });

  test('a received rumor is forwarded to one random peer other than the sender', () => {
    const reached = new Set<Peer>();
    for (const seed of SEEDS) {
      const sent = new CourseHarness({ peers: [a, b, c], seed }).receive(b, rumor('Ann', 1, 'x')).takeRumors();
      expect(sent.map((one) => formatRumor(one.rumor))).toEqual(['Ann 1']);
      reached.add(sent[0]?.to as Peer);
    }
    expect(reached).toEqual(new Set([a, c]));
  });

  test('a new rumor is not forwarded if there is no other peer', () => {
    expect(new CourseHarness({ peers: [b] }).receive(b, rumor('Ann', 1, 'x')).takeRumors()).toEqual([]);
    expect(new CourseHarness().publish('x').takeRumors()).toEqual([]);
  });

  test('a new rumor is sent to fanOut peers', () => {
    const sent = new CourseHarness({ peers: peers(20), settings: { fanOut: 3 } }).publish('x').takeRumors();
    expect(sent).toHaveLength(3);
  });

  test('sending a new rumor emits a mongering event that names the recipient', () => {
    const node = new CourseHarness({ peers: [a] }).publish('x');
    expect(node.takeEvents('mongering')).toMatchObject([{ to: a, rumor: { origin: 'Me', id: 1 } }]);
  });

  test('a buffered out-of-order rumor is forwarded once the missing range is filled', () => {
    const node = new CourseHarness({ peers: [a, b] }).receive(a, rumor('Ann', 2, 'y'));
    expect(node.takeRumors()).toEqual([]);
    expect(rumorsOf(node.receive(a, rumor('Ann', 1, 'x')))).toEqual(['Ann 1 to 2', 'Ann 2 to 2']);
  });
});

describe('sending acknowledgments', () => {
  test.each([
    ['a new rumor', [rumor('Ann', 1, 'x')], courseVector('Ann', 2)],
    ['a duplicate rumor', [rumor('Ann', 1, 'x'), rumor('Ann', 1, 'x')], courseVector('Ann', 2)],
    ['an out-of-order rumor', [rumor('Ann', 2, 'y')], courseVector()],
    [
      'several rumors in one event-loop iteration',
      [rumor('Ann', 1, 'x'), rumor('Ann', 2, 'y'), rumor('Bob', 1, 'z')],
      courseVector('Ann', 3, 'Bob', 2),
    ],
  ])('a node acknowledges %s with one Status packet that contains its version vector', (_what, packets, expected) => {
    const statuses = new CourseHarness({ peers: [a, b] }).receive(a, ...packets).takeStatuses();
    expect(statuses.map(({ to }) => to)).toEqual([a]);
    expect(statuses[0]?.status.want).toEqual(expected.want);
    expect(statuses[0]?.status.scope).toEqual({ kind: 'all' });
  });

  test('a duplicate rumor is not forwarded again', () => {
    const node = new CourseHarness({ peers: [a, b, c] }).receive(a, rumor('Ann', 1, 'x')).clear();
    expect(node.receive(b, rumor('Ann', 1, 'x')).takeRumors()).toEqual([]);
  });
});

describe('receiving acknowledgments', () => {
  /** Returns a node whose own rumors 1 to `count` are in flight to its only peer. */
  function inFlight(count: number, coin = 1): NodeHarness {
    const node = new CourseHarness({ peers: [a], settings: { coin } });
    for (let id = 1; id <= count; id++) node.publish(`text ${id}`);
    return node.clear();
  }

  test('a node flips the mongering coin once for each in-flight rumor that a Status packet acknowledges', () => {
    const node = inFlight(3).receive(a, courseVector('Me', 3));
    expect(coinsOf(node)).toEqual(['Me 1', 'Me 2']);
    expect(coinsOf(node.receive(a, courseVector('Me', 4)))).toEqual(['Me 3']);
  });

  test('a node does not flip the mongering coin again for a duplicate Status packet', () => {
    const node = inFlight(1).receive(a, courseVector('Me', 2));
    node.takeEvents();
    expect(node.receive(a, courseVector('Me', 2)).takeEvents('coin')).toEqual([]);
  });

  test('a Status packet from a different peer or about a different origin does not acknowledge an in-flight rumor', () => {
    const node = inFlight(1);
    expect(node.receive(b, courseVector('Me', 2)).receive(a, courseVector('Ann', 9)).takeEvents('coin')).toEqual([]);
  });

  test('a node does not flip the mongering coin for a Status packet that does not acknowledge the rumor', () => {
    expect(inFlight(1).receive(a, courseVector('Me', 1)).takeEvents('coin')).toEqual([]);
  });

  test('a node flips the mongering coin exactly once if a rumor is still unacknowledged after ackTimeout', () => {
    const node = inFlight(2).wait(999);
    expect(coinsOf(node)).toEqual([]);
    expect(coinsOf(node.wait(1))).toEqual(['Me 1', 'Me 2']);
    expect(node.wait(60_000).takeEvents('coin')).toEqual([]);
  });

  test('a rumor that is acknowledged in time does not also time out', () => {
    const node = inFlight(1).wait(500).receive(a, courseVector('Me', 2));
    node.takeEvents();
    expect(node.wait(5_000).takeEvents('coin')).toEqual([]);
  });
});

describe('the coin flip that decides whether rumor mongering continues', () => {
  test('when the mongering coin lands on heads, the rumor is sent to a peer other than the peer that acknowledged it', () => {
    const reached = new Set<Peer>();
    for (const seed of SEEDS) {
      const node = new CourseHarness({ peers: [a, b, c], seed, settings: { coin: 1 } }).publish('x');
      const first = node.takeRumors()[0]?.to as Peer;
      const sent = node.receive(first, courseVector('Me', 2)).takeRumors();
      expect(sent.map((one) => formatRumor(one.rumor))).toEqual(['Me 1']);
      expect(sent[0]?.to).not.toBe(first);
      expect(node.takeEvents('coin')).toMatchObject([{ heads: true, to: sent[0]?.to }]);
      reached.add(sent[0]?.to as Peer);
    }
    expect(reached.size).toBe(3);
  });

  test('when the mongering coin lands on heads, the rumor may be sent back to its original sender', () => {
    const node = new CourseHarness({ peers: [a, b], settings: { coin: 1 } }).receive(a, rumor('Ann', 1, 'x'));
    expect(rumorsOf(node)).toEqual(['Ann 1 to 2']);
    expect(rumorsOf(node.receive(b, courseVector('Ann', 2)))).toEqual(['Ann 1 to 1']);
  });

  test('when the mongering coin lands on tails, the node stops sending the rumor and the coin event has no recipient', () => {
    const node = new CourseHarness({ peers: [a, b, c], settings: { coin: 0 } }).publish('x');
    const first = node.takeRumors()[0]?.to as Peer;
    expect(node.receive(first, courseVector('Me', 2)).takeRumors()).toEqual([]);
    expect(node.takeEvents('coin')).toMatchObject([{ heads: false, to: undefined }]);
    expect(node.wait(60_000).takeRumors()).toEqual([]);
  });

  test('when the mongering coin lands on heads after a timeout, the rumor is sent to another peer', () => {
    const node = new CourseHarness({ peers: [a, b], settings: { coin: 1 } }).publish('x');
    const first = node.takeRumors()[0]?.to as Peer;
    expect(node.wait(1_000).takeRumors()).toMatchObject([{ to: first === a ? b : a }]);
  });

  test('the mongering coin flip lands on heads about half of the time', () => {
    const node = new CourseHarness({ peers: [a], settings: { sendWindow: 1_000 } });
    for (let id = 1; id <= 1_000; id++) node.publish('x');
    node.takeEvents();
    const coins = node.receive(a, courseVector('Me', 1_001)).takeEvents('coin');
    const heads = coins.filter((coin) => coin.heads).length;
    expect(coins).toHaveLength(1_000);
    // Allow five standard deviations. About one seed in a million would fail, and the seed is fixed.
    expect(Math.abs(heads - 500)).toBeLessThan(80);
  });

  test('a node sends each rumor to about two peers on average before it stops mongering', () => {
    const node = new CourseHarness({ peers: peers(50) });
    let sent = 0;
    for (let id = 1; id <= 200; id++) {
      node.publish('x');
      for (let rumors = node.takeRumors(); rumors.length > 0; rumors = node.takeRumors()) {
        sent += rumors.length;
        for (const { to } of rumors) node.receive(to, courseVector('Me', id + 1));
      }
    }
    // On average, a rumor is sent twice: once to the first peer, and once more each time the coin lands on heads.
    expect(sent / 200).toBeGreaterThan(1.6);
    expect(sent / 200).toBeLessThan(2.4);
  });
});
