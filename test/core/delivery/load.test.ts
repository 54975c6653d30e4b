// Tests flow control, retransmission and catch-up (section L of docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { nodeNameOf } from '../../../src/core/protocol/epoch.js';
import { type Rumor, rumor, status } from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import { countCalls } from '../count-calls.js';
import { CourseHarness, courseVector, formatRumor, MODES, type NodeHarness, peer } from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];

/** Returns a node that has received `count` of Ann's rumors from `b`. */
function nodeWithRumors(count: number, settings = {}): NodeHarness {
  const node = new CourseHarness({ peers: [b], settings: { coin: 0, ...settings } });
  for (let id = 1; id <= count; id++) node.receive(b, rumor('Ann', id, 'x'));
  return node.clear();
}

const ids = (node: NodeHarness) => node.takeRumors().map((one) => one.rumor.id);

describe.each(MODES)('repairing missing ranges in the $name mode', ({ Harness, rumorFrom, vector }) => {
  /** Returns a node that has received `rumors` from `b` so long ago that they are no longer in transit to `a`. */
  function nodeWith(rumors: readonly Rumor[], settings = {}): NodeHarness {
    const node = new Harness({ peers: [b], settings: { coin: 0, ...settings } });
    for (const each of rumors) node.receive(b, each);
    node.wait(1_000).run((core) => core.addPeer(a));
    return node.clear();
  }

  const fromAnn = (count: number) => Array.from({ length: count }, (_, at) => rumorFrom('Ann', at + 1, 'x'));
  const fromManyOrigins = () => Array.from({ length: 1_200 }, (_, at) => rumorFrom(`origin ${at}`, 1, 'x'));

  test('a node with many origins checks only a sample of them against a small Status packet, and checks the rest later', {
    tags: ['slow'],
  }, () => {
    const node = nodeWith(fromManyOrigins(), { amplificationLimit: 3 });
    expect(countCalls('nextIdFor', () => node.receive(peer(3), vector()))).toBeLessThan(1_000);
    const received = new Set<string>();
    for (let round = 0; round < 300 && received.size < 1_200; round++)
      for (const { origin } of node.wait(20).fetch(a, vector(...[...received].flatMap((name) => [name, 2]))))
        received.add(nodeNameOf(origin));
    expect(received.size).toBe(1_200);
  });

  test('a peer cannot make a node compare more origins by sending a Status packet with a reversed name range', {
    tags: ['slow'],
  }, () => {
    const node = nodeWith(fromManyOrigins()).receive(a, vector());
    const reversed = status([], { kind: 'range', after: 'z', upTo: 'a' });
    expect(countCalls('nextIdFor', () => node.receive(a, reversed, vector()))).toBeLessThan(1_000);
  });

  test('duplicate Status packets do not cause rumors in flight to be resent', () => {
    const node = nodeWith(fromAnn(20)).receive(a, vector('Ann', 1)).clear();
    for (let i = 0; i < 20; i++) node.receive(a, vector('Ann', 1));
    expect(ids(node)).toEqual([]);
  });

  test('a published rumor counts as in flight and is not resent in reply to a Status packet', () => {
    const node = new Harness({ peers: [a] }).publish('x').clear();
    expect(node.receive(a, vector()).takeRumors()).toEqual([]);
  });

  test('a node backs off from an unresponsive peer and resumes when the peer sends a Status packet', () => {
    const node = nodeWith(fromAnn(100)).receive(a, vector('Ann', 1)).clear();
    expect(node.wait(60_000).takeRumors().length).toBeLessThan(30);
    expect(ids(node.receive(a, vector('Ann', 1)))).toContain(1);
  });
});

describe('sending to a course node under load', () => {
  test('a node answers a Status packet with as many missing rumors as the send window allows', () => {
    expect(ids(nodeWithRumors(20).receive(a, courseVector('Ann', 1)))).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
  });

  test('a node stops looking for rumors that a lagging peer is missing when the send window is full', {
    tags: ['slow'],
  }, () => {
    const node = new CourseHarness({ peers: [a, b], settings: { coin: 0 } });
    for (let at = 0; at < 1_200; at++) node.receive(b, rumor(`origin ${at}`, 1, 'x'));
    expect(countCalls('sentAt', () => node.receive(a, courseVector()))).toBeLessThan(200);
  });

  test('the send window slides forward as Status packets acknowledge rumors', () => {
    const node = nodeWithRumors(20).receive(a, courseVector('Ann', 1)).clear();
    expect(ids(node.receive(a, courseVector('Ann', 4)))).toEqual([9, 10, 11]);
    expect(ids(node.receive(a, courseVector('Ann', 9)))).toEqual([12, 13, 14, 15, 16]);
  });

  test("a node sends rumors that fill a peer's earlier missing range even if the send window is full", () => {
    const node = nodeWithRumors(20).receive(a, courseVector('Ann', 21));
    for (let id = 21; id <= 28; id++) node.receive(b, rumor('Ann', id, 'x'));
    expect(ids(node)).toEqual([21, 22, 23, 24, 25, 26, 27, 28]);
    expect(ids(node.receive(a, courseVector('Ann', 5)))).toEqual([5, 6, 7, 8, 9, 10, 11, 12]);
  });

  test('a lost rumor is retransmitted based on the round-trip time, well before ackTimeout', () => {
    const node = nodeWithRumors(20).receive(a, courseVector('Ann', 1));
    node.wait(2).receive(a, courseVector('Ann', 2));
    node.takeSent();
    expect(new Set(ids(node.wait(200)))).toContain(2);
  });

  test('a node backs off from a peer that becomes unresponsive while catching up on missed rumors', () => {
    const node = nodeWithRumors(2_000, { catchUpRate: 100 });
    node.wait(60_000).receive(a, courseVector('Ann', 1));
    node.takeSent();
    expect(node.wait(60_000).takeRumors().length).toBeLessThan(60);
    expect(ids(node.receive(a, courseVector('Ann', 1)))).toContain(1);
  });

  test('a peer without a reorder buffer receives all rumors despite 20% packet loss', () => {
    const node = nodeWithRumors(500);
    const random = new Random(7);
    let received = 0;
    node.receive(a, courseVector('Ann', 1));
    for (let step = 0; step < 12_000 && received < 500; step++) {
      const arrived = node.takeRumors().filter(() => !random.chance(0.2));
      for (const one of arrived) if (one.rumor.id === received + 1) received++;
      if (arrived.length > 0) node.receive(a, courseVector('Ann', received + 1));
      node.wait(5);
    }
    expect(received).toBe(500);
  });

  test("a node sends only as many rumors from a burst as the peer's send window allows", () => {
    const node = new CourseHarness({ peers: [a] });
    node.publish(...Array.from({ length: 1_000 }, () => 'x'));
    expect(node.takeRumors().map((one) => formatRumor(one.rumor))).toEqual(
      [1, 2, 3, 4, 5, 6, 7, 8].map((id) => `Me ${id}`),
    );
  });

  test('a peer that acknowledges promptly receives each rumor of a burst exactly once', () => {
    const node = new CourseHarness({ peers: [a], settings: { coin: 0 } });
    node.publish(...Array.from({ length: 1_000 }, () => 'x'));
    const got: number[] = [];
    for (let batch = ids(node); batch.length > 0; batch = ids(node)) {
      got.push(...batch);
      node.receive(a, courseVector('Me', (batch.at(-1) as number) + 1));
    }
    expect(got).toEqual(Array.from({ length: 1_000 }, (_, at) => at + 1));
  });

  test('a peer that comes back online receives its missing rumors at the rate set by catchUpRate', () => {
    const node = nodeWithRumors(2_000, { catchUpRate: 100 });
    node.wait(60_000).receive(a, courseVector('Ann', 1));
    let received = 0;
    const start = node.now;
    while (node.now < start + 5_000) {
      for (const one of node.takeRumors()) if (one.rumor.id === received + 1) received++;
      node.receive(a, courseVector('Ann', received + 1)).wait(10);
    }
    expect(received).toBeGreaterThan(400);
    expect(received).toBeLessThanOrEqual(520);
  });

  test('a peer that is catching up receives a second origin before the first one is complete', () => {
    const node = nodeWithRumors(400, { catchUpRate: 100 }).receive(b, rumor('Bob', 1, 'x'));
    node.wait(60_000).clear();
    const nextIds = { Ann: 1, Bob: 1 };
    while (nextIds.Bob === 1 && nextIds.Ann <= 400) {
      node.receive(a, courseVector('Ann', nextIds.Ann, 'Bob', nextIds.Bob)).wait(10);
      for (const sent of node.takeRumors()) nextIds[sent.rumor.origin as 'Ann' | 'Bob'] = sent.rumor.id + 1;
    }
    expect(nextIds.Ann).toBeLessThan(300);
  });
});
