// Tests rumor storage: ID order, the reorder buffer, log eviction and the limits on origins.

import { describe, expect, test } from 'vitest';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { routeRumor, rumor } from '../../../src/core/protocol/packet.js';
import { MessageLog } from '../../../src/core/rumors/log.js';
import { ReorderBuffer } from '../../../src/core/rumors/reorder-buffer.js';
import { entryAt } from '../../support/messages.js';
import { rumorEntry } from '../fake-durable-log.js';
import {
  CourseHarness,
  dropsOf,
  NodeHarness,
  originOf,
  peer,
  routeRumorFrom,
  rumorFrom,
  vector,
} from '../node-harness.js';

const [a, b, c] = [peer(1), peer(2), peer(3)];

describe('publishing rumors', () => {
  test('published rumors get consecutive IDs from 1 and are logged in order', () => {
    const node = new NodeHarness().publish('x', 'y', 'z');
    expect(node.log).toEqual(['Me 1 x', 'Me 2 y', 'Me 3 z']);
    expect(node.node.vector()).toEqual(vector('Me', 4).want);
  });

  test.each([
    ['an empty message', ''],
    ['an oversized message', 'é'.repeat(LIMITS.messageBytes / 2 + 1)],
  ])('publish rejects %s without changing any state', (_what, text) => {
    const node = new NodeHarness({ peers: [a] });
    expect(() => node.publish(text)).toThrow(/text/);
    expect(node.log).toEqual([]);
    expect(node.node.vector()).toEqual([]);
    expect(node.takeSent()).toEqual([]);
  });

  test('publish accepts a message of exactly the maximum size', () => {
    expect(new NodeHarness().publish('é'.repeat(LIMITS.messageBytes / 2)).log).toHaveLength(1);
  });
});

describe('receiving rumors', () => {
  test('a node stores an in-order rumor and records which peer delivered it', () => {
    const node = new NodeHarness().receive(a, rumorFrom('Ann', 1, 'x'));
    expect(node.log).toEqual(['Ann 1 x']);
    expect(node.node.log.at(0).receivedFrom).toBe(a);
    expect(node.takeEvents('rumor')).toMatchObject([{ isNew: true, from: a }]);
    expect(node.nextId('Ann')).toBe(2);
  });

  test('a duplicate rumor is reported as not new and is stored only once', () => {
    const node = new NodeHarness().receive(a, rumorFrom('Ann', 1, 'x')).receive(b, rumorFrom('Ann', 1, 'x'));
    expect(node.takeEvents('rumor').map(({ isNew }) => isNew)).toEqual([true, false]);
    expect(node.log).toEqual(['Ann 1 x']);
  });

  test('an out-of-order rumor is not logged and does not advance the version vector', () => {
    const node = new NodeHarness().receive(a, rumorFrom('Ann', 2, 'y'), rumorFrom('Bob', 3, 'z'));
    expect(node.log).toEqual([]);
    expect(node.nextId('Ann')).toBe(1);
    expect(node.node.vector()).toEqual([]);
    expect(node.takeEvents('rumor').map(({ isNew }) => isNew)).toEqual([false, false]);
  });

  test('buffered out-of-order rumors are logged in order as soon as the missing rumor arrives', () => {
    const node = new NodeHarness()
      .receive(a, rumorFrom('Ann', 3, 'z'))
      .receive(b, rumorFrom('Ann', 2, 'y'))
      .receive(a, rumorFrom('Ann', 1, 'x'));
    expect(node.log).toEqual(['Ann 1 x', 'Ann 2 y', 'Ann 3 z']);
    expect(node.node.log.at(1).receivedFrom).toBe(b);
  });

  test('the version vector lists origins in order of first appearance', () => {
    const node = new NodeHarness()
      .receive(a, rumorFrom('Zoe', 1, 'x'))
      .receive(a, rumorFrom('Ann', 1, 'x'), rumorFrom('Zoe', 2, 'y'));
    expect(node.node.vector()).toEqual(vector('Zoe', 3, 'Ann', 2).want);
  });

  test('a rumor with a known ID and a different payload causes a collision event and does not replace the original', () => {
    const node = new NodeHarness().receive(a, rumorFrom('Ann', 1, 'first')).receive(b, rumorFrom('Ann', 1, 'second'));
    expect(node.log).toEqual(['Ann 1 first']);
    expect(node.takeEvents('collision')).toMatchObject([{ from: b, rumor: { content: { payload: 'second' } } }]);
    expect(node.receive(b, rumorFrom('Ann', 1, 'first')).takeEvents('collision')).toEqual([]);
  });

  test('a rumor with an invalid ID or origin is dropped, and its sender is not added as a peer', () => {
    const invalid = [
      rumorFrom('Ann', 0, 'x'),
      rumorFrom('Ann', 2 ** 32 - 1, 'x'),
      rumor('', 1, 'x'),
      rumorFrom('n'.repeat(256), 1, 'x'),
    ];
    const node = new NodeHarness().receive(a, ...invalid);
    expect(dropsOf(node)).toEqual(['bad-id', 'bad-id', 'bad-name', 'bad-name']);
    expect(node.node.listPeers()).toEqual([]);
    expect(node.takeSent()).toEqual([]);
  });

  test('a node drops a rumor whose ID is too far ahead to fit in the reorder window', () => {
    const node = new NodeHarness().receive(a, rumorFrom('Ann', LIMITS.reorderWindow + 2, 'x'));
    expect(dropsOf(node)).toEqual(['out-of-window']);
  });

  test('the reorder buffer evicts its oldest rumor when it reaches its count limit', { tags: ['slow'] }, () => {
    const node = new NodeHarness();
    node.receive(a, rumorFrom('Old', 2, 'late'));
    for (let at = 0; at < LIMITS.bufferedRumors; at++)
      node.receive(a, rumorFrom(`N${at % 8}`, 2 + Math.floor(at / 8), 'x'));
    node.receive(a, rumorFrom('Old', 1, 'first'), rumorFrom('N0', 1, 'first'));
    expect(node.nextId('Old')).toBe(2);
    expect(node.nextId('N0')).toBe(2 + LIMITS.bufferedRumors / 8);
  });
});

describe('route rumors', () => {
  test('a route rumor consumes an ID but is not logged', () => {
    const node = new NodeHarness().receive(a, routeRumorFrom('Ann', 1), rumorFrom('Ann', 2, 'x'));
    expect(node.log).toEqual(['Ann 2 x']);
    expect(node.nextId('Ann')).toBe(3);
  });

  test('a message with the ID of a stored route rumor replaces it and is logged', () => {
    const node = new NodeHarness().receive(a, routeRumorFrom('Ann', 1), rumorFrom('Ann', 1, 'x'));
    expect(node.log).toEqual(['Ann 1 x']);
    expect(node.takeEvents('rumor').map(({ isNew }) => isNew)).toEqual([true, true]);
    expect(node.nextId('Ann')).toBe(2);
  });
});

const early = rumor('Ann', 2, 'hello');

test('a duplicate of a buffered out-of-order rumor resets its timeout but does not change its recorded sender', () => {
  const buffer = new ReorderBuffer(1_000, () => 0);
  buffer.put(early, a, 0);
  buffer.put(early, b, 900);
  expect(buffer.take('Ann', 2, 1_800)).toMatchObject({ from: a });
});

test('a buffered out-of-order rumor expires after one second', () => {
  const buffer = new ReorderBuffer(1_000, () => 0);
  buffer.put(early, a, 0);
  expect(buffer.take('Ann', 2, 1_001)).toBeUndefined();
  expect(buffer.size).toBe(0);
});

test('a buffered rumor outlasts several repairs on a long path, and never expires if its origin has an epoch', () => {
  const buffer = new ReorderBuffer(1_000, (peer) => (peer === a ? 2_000 : 0));
  const member = rumorFrom('Bob', 2, 'hello');
  buffer.put(early, a, 0);
  buffer.put(member, b, 0);
  expect([buffer.get('Ann', 2, 21_000), buffer.get('Ann', 2, 21_001)]).toEqual([early, undefined]);
  expect(buffer.get(member.origin, 2, 3_600_000)).toEqual(member);
});

test('a buffered rumor is replaced by a rumor with the same ID and a different payload', () => {
  const [buffer, republished] = [new ReorderBuffer(1_000, () => 0), rumor('Ann', 2, 'other')];
  buffer.put(early, a, 0);
  buffer.put(republished, b, 10);
  expect(buffer.take('Ann', 2, 20)).toMatchObject({ rumor: republished, from: b });
});

const LARGE = 'x'.repeat(65_000);

describe('log eviction', () => {
  test('the log evicts and reports its oldest entries when it exceeds its byte limit', () => {
    const evicted: number[] = [];
    const log = new MessageLog(1_000, 100, { onEvicting: (_kind, _origin, id) => evicted.push(id) });
    for (let id = 0; id < 10; id++) log.append(rumorEntry('Ann', id, 'x'.repeat(30)));
    expect(log.oldest).toBe(7);
    expect(evicted).toEqual([0, 1, 2, 3, 4, 5, 6]);
  });

  test('the log keeps its newest entry even if that entry exceeds the byte limit', () => {
    const log = new MessageLog(1_000, 100);
    log.append(rumorEntry('Ann', 0, 'x'));
    log.append(rumorEntry('Ann', 1, LARGE));
    expect(entryAt(log, 1).text).toBe(LARGE);
    expect(log.oldest).toBe(1);
  });

  test("a rumor's raw bytes count toward the byte limit of the log", () => {
    const node = new NodeHarness({ memory: 8_000_000 });
    for (let id = 1; id <= 30; id++) node.receive(a, rumorFrom('Ann', id, 'x', new Uint8Array(60_000)));
    expect(node.node.log.end - node.node.log.oldest).toBe(16);
  });

  test('a node serves the rumors in its log but not the evicted ones', () => {
    const node = new NodeHarness({ peers: [b], memory: 8_000_000 });
    const count = 30;
    for (let id = 1; id <= count; id++) node.receive(b, rumorFrom('Ann', id, LARGE));
    expect(node.node.log.oldest).toBeGreaterThan(0);
    node.wait(1_000).meet(a).clear();
    expect(node.fetch(a, vector('Ann', 1))).toEqual([]);
    expect(node.fetch(a, vector('Ann', count))).toHaveLength(1);
  });
});

test('the reorder buffer evicts its oldest rumor when it reaches its byte limit', () => {
  const node = new NodeHarness();
  const count = Math.floor(LIMITS.bufferedRumorBytes / LARGE.length);
  for (let at = 0; at <= count; at++) node.receive(a, rumorFrom(`N${at}`, 2, LARGE));
  for (const at of [0, count]) node.receive(a, rumorFrom(`N${at}`, 1, 'x'));
  expect([node.nextId('N0'), node.nextId(`N${count}`)]).toEqual([2, 3]);
});

describe('origin limits', () => {
  /** Sends route rumors for `count` fake origins and returns how many origins the node accepted. */
  function countAccepted(node: NodeHarness, from: typeof a, names: string, count: number): number {
    const before = node.node.vector().length;
    for (let at = 0; at < count; at++) node.node.receive(routeRumorFrom(`${names} ${at}`, 1), from);
    node.takeSent();
    return node.node.vector().length - before;
  }

  test('one discovered peer can introduce at most half of the origins allowed for discovered peers, without affecting configured peers', {
    tags: ['slow'],
  }, () => {
    const node = new NodeHarness({ peers: [a] });
    const half = LIMITS.discoveredPeerOrigins / 2;
    expect(countAccepted(node, b, 'b', LIMITS.discoveredPeerOrigins)).toBe(half);
    expect(countAccepted(node, c, 'c', LIMITS.discoveredPeerOrigins)).toBeLessThan(half);
    expect(countAccepted(node, a, 'a', LIMITS.discoveredPeerOrigins)).toBe(LIMITS.discoveredPeerOrigins);
  });

  test('the limit on origins introduced by discovered peers does not apply if no peers are configured', () => {
    expect(countAccepted(new NodeHarness(), b, 'b', LIMITS.discoveredPeerOrigins)).toBe(LIMITS.discoveredPeerOrigins);
  });

  test('a node at its origin limit neither claims nor requests rumors from new origins', {
    tags: ['slow'],
  }, () => {
    const node = new NodeHarness({ peers: [a], settings: { ackDelay: 0 } });
    countAccepted(node, b, 'b', LIMITS.discoveredPeerOrigins);
    node.receive(b, vector()).takeSent();
    node.receive(b, rumorFrom('refused', 1, 'x'));
    expect(node.takeStatuses().map((one) => one.status.want)).toEqual([
      [{ identifier: originOf('refused'), nextId: 1 }],
    ]);
    expect(node.receive(b, { ...vector('another', 9), scope: { kind: 'listed' } }).takeStatuses()).toEqual([]);
    expect(node.takeEvents('dropped').at(-1)).toMatchObject({ reason: 'origins-full', from: b });
  });

  test('a node at its origin limit rate-limits acknowledgments for new origins if the sender is a course node', {
    tags: ['slow'],
  }, () => {
    const node = new CourseHarness({ peers: [a] });
    for (let at = 0; at < LIMITS.discoveredPeerOrigins; at++) node.node.receive(routeRumor(`b ${at}`, 1), b);
    node.node.endIteration();
    node.wait(500).takeSent();
    for (let time = 0; time < 100; time++) node.receive(b, rumor('refused', 1, 'x')).wait(10);
    expect(node.takeStatuses().length).toBeLessThanOrEqual(2);
  });
});
