// Tests confirmed floods at one node, and their limits (R23 to R26 and Q20 in docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import {
  FloodState,
  floodStatus,
  routeAck,
  routeReply,
  routeRequest,
  searchReply,
  searchRequest,
  searchResult,
} from '../../../src/core/protocol/packet.js';
import { CourseHarness, dropsOf, NodeHarness, peer, peers } from '../node-harness.js';

const [a, b, c] = [peer(1), peer(2), peer(3)];
const { done, query, missing, pending } = FloodState;

const flooded = (id: number, hopLimit = 100, origin = 'Ann') => ({ ...searchRequest(origin, 0, ['f']), id, hopLimit });

/** Returns a node that has forwarded the search 1 from `a` to `b` and `c`. */
const relay = () => new NodeHarness({ peers: [a, b, c] }).receive(a, flooded(1)).clear();

describe('the echo of a flood', () => {
  test('a node reports the sum of the results once every other neighbor is done', () => {
    const node = relay().receive(b, floodStatus(1, done, 0, 2), floodStatus(1, done, 0, 2));
    expect(node.takeSent()).toEqual([]);
    expect(node.receive(c, floodStatus(1, done, 0, 1)).takeSent()).toEqual([
      { packet: floodStatus(1, done, 0, 3), to: a },
    ]);
    expect(node.wait(60_000).takeSent()).toEqual([]);
  });

  test('a node repeats a lost request, and reports the flood as pending in the meantime', () => {
    const node = relay()
      .receive(b, floodStatus(1, done, 0, 2))
      .wait(100);
    node.receive(c, floodStatus(1, missing)).receive(a, floodStatus(1, query, 100));
    expect(node.receive(c, floodStatus(1, done, 0, 1)).takeSent()).toEqual([
      { packet: floodStatus(1, query, 99), to: c },
      { packet: flooded(1, 99), to: c },
      { packet: floodStatus(1, pending), to: a },
      { packet: floodStatus(1, done, 0, 3), to: a },
    ]);
  });

  test('a node reports each result once if a copy with a higher hop limit replaces the request', () => {
    const node = new NodeHarness({ peers: [a, b, c] }).receive(a, flooded(1, 3));
    node.receive(b, floodStatus(1, done, 0, 2)).receive(c, flooded(1, 9));
    node.receive(a, floodStatus(1, done)).receive(b, floodStatus(1, done, 0, 1));
    expect(node.takePackets('floodStatus')).toEqual([
      { packet: floodStatus(1, done, 0, 2), to: a },
      { packet: floodStatus(1, done, 0, 1), to: c },
    ]);
  });

  test('a request that reuses an ID for another destination does not take over the flood', () => {
    const node = new NodeHarness({ peers: [a, b, c] }).receive(a, routeRequest(1, 'Bob', 3));
    node
      .receive(c, routeRequest(1, 'Eve', 9))
      .clear()
      .receive(b, routeReply(1));
    expect(node.takePackets('routeReply').map(({ to }) => to)).toEqual([a, a]);
  });

  test('the floods that wait for a crashed neighbor end together', () => {
    const node = new NodeHarness({ peers: [a, b] });
    for (let id = 1; id <= 10; id++) node.receive(a, flooded(id)).receive(b, floodStatus(id, pending));
    const reports = node.wait(5_000).takePackets('floodStatus');
    expect(reports.filter(({ to }) => to === a)).toHaveLength(10);
  });

  test("a neighbor's own copy of the request ends the wait for that neighbor, and is not forwarded", () => {
    const node = relay().receive(b, flooded(1, 200)).receive(c, flooded(1));
    expect(node.takeSent()).toEqual([{ packet: floodStatus(1, done), to: a }]);
  });

  test('a node reports a flood as pending only to its upstream neighbor, and only at the original hop limit', () => {
    const node = relay();
    node.receive(a, floodStatus(1, query, 100), floodStatus(1, query, 97), floodStatus(2, query, 100));
    node.receive(b, floodStatus(1, query, 100));
    expect(node.takePackets('floodStatus').map(({ packet }) => packet.state)).toEqual([pending, done, missing, done]);
  });

  test('a node repeats a lost route reply when its upstream neighbor asks', () => {
    const node = new NodeHarness({ peers: [a, b] }).receive(a, routeRequest(1, 'Bob', 9)).receive(b, routeReply(1));
    node.clear().receive(a, floodStatus(1, query, 9));
    expect(node.takeSent()).toEqual([{ packet: routeReply(1), to: a }]);
  });

  test('a node stops waiting for a silent neighbor after four seconds', () => {
    const node = relay().receive(b, floodStatus(1, done));
    expect(
      new Set(
        node
          .wait(3_999)
          .takeSent()
          .map(({ to }) => to),
      ),
    ).toEqual(new Set([c]));
    expect(node.wait(501).takeSent().at(-1)).toEqual({ packet: floodStatus(1, done), to: a });
  });

  test('a node waits longer for a neighbor whose other packets still arrive', () => {
    const node = relay().receive(b, floodStatus(1, done)).wait(1_000).receive(c, routeAck(1, 0)).wait(9_000);
    expect(node.takeSent().filter(({ to }) => to === a)).toEqual([]);
    expect(node.wait(2_000).takeSent().at(-1)).toEqual({ packet: floodStatus(1, done), to: a });
  });

  test('a request that requires two-way links goes only to the neighbors that answer a query', () => {
    const node = new NodeHarness({ peers: [a, b, c] }).receive(a, { ...flooded(1), requiresTwoWayLinks: true });
    const requests = node.receive(b, floodStatus(1, missing)).wait(60_000).takePackets('searchRequest');
    expect(requests.map(({ to }) => to)).toEqual([b]);
  });

  test('a search waits for the results that its last flood has counted', () => {
    const node = new NodeHarness({ peers: [a] });
    const search = node.run(({ services }) => services.searches.start(['f'], 0));
    const id = node.wait(2_249).clear().wait(1).takePackets('floodStatus').at(-1)?.packet.id as number;
    node.receive(a, floodStatus(id, done, 0, 1)).wait(10_000);
    expect(search.endReason).toBeUndefined();
    node.receive(a, searchReply('Ann', 'Me', 5, [searchResult('f', new Uint8Array(32), [1], 1)]));
    expect(search.endReason).toBe('exhausted');
  });

  test('a node in the course mode neither floods a search nor forwards its ID', () => {
    const node = new CourseHarness({ peers: [a, b] }).receive(a, { ...flooded(1), budget: 3 });
    expect(node.takeSent()).toEqual([{ packet: searchRequest('Ann', 2, ['f']), to: b }]);
  });
});

describe('the limits of floods', () => {
  test('a neighbor gets one request per query, however often it reports the request as missing', () => {
    const node = relay().wait(100).clear();
    for (let count = 0; count < 50; count++) node.receive(b, floodStatus(1, missing));
    expect(node.takePackets('searchRequest')).toHaveLength(1);
  });

  test('the late responses of a slow neighbor do not repeat the request', () => {
    const node = relay().wait(400).clear();
    for (let count = 0; count < 4; count++) node.receive(b, floodStatus(1, missing)).wait(100);
    expect(node.takePackets('searchRequest')).toHaveLength(1);
  });

  test('an unvalidated peer that may be sent no more packets does not hold up a flood', () => {
    const node = new NodeHarness({ peers: [a] }).receive(c, routeAck(1, 0));
    const reportedIds = () => node.takePackets('floodStatus').flatMap(({ packet, to }) => (to === a ? packet.id : []));
    node.receive(a, flooded(1)).receive(c, floodStatus(1, missing));
    // These floods use up the amplification limit, so that the last of them is not sent to the peer.
    for (let id = 2; id <= 100; id++) node.receive(a, routeRequest(id, 'x'.repeat(id < 50 ? 100 : 1), 9));
    expect(reportedIds()).toContain(100);
    node.wait(15_000);
    expect(reportedIds()).toContain(1);
  });

  test('a neighbor that always reports a flood as pending delays its end by two minutes at most', () => {
    const node = relay().receive(c, floodStatus(1, done));
    for (let second = 0; second < 121; second++) node.receive(b, floodStatus(1, pending)).wait(1_000);
    expect(node.takeSent().filter(({ to }) => to === a)).toEqual([{ packet: floodStatus(1, done), to: a }]);
  });

  test('an open flood ends when newer floods evict it', { tags: ['slow'] }, () => {
    const node = relay().receive(c, floodStatus(1, done));
    for (let id = 2; id <= LIMITS.routePaths; id++) {
      node.receive(c, routeRequest(id, 'Bob', 0));
      if (id % 100 === 0) node.receive(b, floodStatus(1, pending)).wait(1_000);
    }
    node.clear().receive(c, routeRequest(LIMITS.routePaths + 1, 'Bob', 0));
    expect(node.takeSent()).toContainEqual({ packet: floodStatus(1, done), to: a });
  });

  test('an unvalidated peer cannot start a flooded search until it has answered a challenge', () => {
    const node = new NodeHarness({ peers: [a, b] }).receive(c, flooded(1));
    const sent = node.takeSent();
    expect(sent.map(({ packet, to }) => [packet.kind, to])).toEqual([['challenge', c]]);
    expect(node.wait(1_000).meet(c).receive(c, flooded(1)).takePackets('searchRequest')).toHaveLength(2);
  });

  test("a node does not forward a flooded search that another node has sent in this node's name", () => {
    const node = new NodeHarness({ peers: [a, b] }).receive(a, flooded(1, 100, 'Me'));
    expect(node.takeSent()).toEqual([{ packet: floodStatus(1, done), to: a }]);
  });

  test('a hostile neighbor cannot make a hub exceed the flood rate or the number of waits', { tags: ['slow'] }, () => {
    const node = new NodeHarness({ peers: peers(120) });
    const seconds = 3;
    for (let id = 1; id <= 10 * seconds; id++)
      node.receive(a, ...Array.from({ length: 100 }, (_, at) => flooded(100 * id + at))).wait(100);
    const sent = node.takeSent().filter(({ to }) => to !== a);
    expect(sent.length).toBeLessThanOrEqual((1 + seconds) * LIMITS.routeFloodRate);
    const accepted = 1_000 * seconds - dropsOf(node).length;
    expect(accepted).toBe(Math.ceil(LIMITS.floodWaits / 119));
  });
});
