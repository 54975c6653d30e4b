// Tests the routing table, return routes and route rumors (section R of docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import {
  dataReply,
  dataRequest,
  privateMessage,
  routeRumor,
  rumor,
  searchReply,
  searchRequest,
} from '../../../src/core/protocol/packet.js';
import { textOf } from '../../support/messages.js';
import {
  CourseHarness,
  courseVector,
  MODES,
  NodeHarness,
  peer,
  routeRumorFrom,
  rumorFrom,
  vector,
} from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];
const routes = (harness: NodeHarness) =>
  harness.node.routes.list().map(({ destination, nextHop, id }) => [destination, nextHop, id]);

describe('RoutingTable', () => {
  test("the next hop is the neighbor that delivered the origin's newest message or route rumor", () => {
    const node = new NodeHarness().receive(a, rumorFrom('Ann', 1, 'x'));
    expect(routes(node)).toEqual([['Ann', a, 1]]);
    expect(routes(node.receive(b, routeRumorFrom('Ann', 2)))).toEqual([['Ann', b, 2]]);
  });

  test('a duplicate or older rumor from another neighbor does not change the route', () => {
    const node = new NodeHarness().receive(a, rumorFrom('Ann', 1, 'x'), rumorFrom('Ann', 2, 'y'));
    expect(routes(node.receive(b, rumorFrom('Ann', 2, 'y'), rumorFrom('Ann', 1, 'x')))).toEqual([['Ann', a, 2]]);
  });

  test('an out-of-order rumor updates the route to its origin only after the earlier rumors have arrived', () => {
    const node = new NodeHarness()
      .receive(a, rumorFrom('Ann', 1, 'x'))
      .receive(b, rumorFrom('Ann', 3, 'z'), rumorFrom('Ann', 1_000, 'forged'));
    expect(routes(node)).toEqual([['Ann', a, 1]]);
    node.takeEvents();
    expect(routes(node.receive(a, rumorFrom('Ann', 2, 'y')))).toEqual([['Ann', b, 3]]);
    expect(node.takeEvents('route').map(({ rumor: { id } }) => id)).toEqual([2, 3]);
    expect(node.log).toHaveLength(3);
  });

  test('a rejected rumor does not change the route', () => {
    const node = new NodeHarness().receive(a, rumorFrom('Ann', 1, 'x'));
    expect(routes(node.receive(b, rumorFrom('Ann', 5_000, 'far'), rumorFrom('Ann', 1, 'other')))).toEqual([
      ['Ann', a, 1],
    ]);
  });

  test('a node never adds a route to itself', () => {
    expect(
      routes(
        new NodeHarness({ name: 'Me' })
          .publish('x')
          .receive(a, rumorFrom('Me', 1, 'x'), rumorFrom('Me', 2, 'old life')),
      ),
    ).toEqual([]);
  });

  test('a route through a removed peer is unusable until the peer is rediscovered', () => {
    const node = new NodeHarness().receive(a, rumorFrom('Ann', 1, 'x'));
    node.node.removePeer(a);
    expect(routes(node)).toEqual([]);
    expect(node.node.routes.nextHop('Ann')).toBeUndefined();
    expect(node.receive(a, vector()).node.routes.nextHop('Ann')).toBe(a);
  });

  test.each(MODES)(
    'a new rumor causes one route event, which is emitted after the rumor event and before the mongering event ($name mode)',
    ({ Harness, rumorFrom }) => {
      const node = new Harness({ peers: [a, b] })
        .receive(a, rumorFrom('Ann', 1, 'x'))
        .receive(b, rumorFrom('Ann', 1, 'x'));
      expect(node.takeEvents('rumor', 'route', 'mongering').map(({ kind }) => kind)).toEqual([
        'rumor',
        'route',
        'mongering',
        'rumor',
      ]);
    },
  );
});

describe('routes learned from packets other than rumors', () => {
  const c = peer(3);
  const request = searchRequest('Ann', 1, ['x']);

  test.each([
    request,
    privateMessage('Ann', 0, 'hi', 'Me', 5),
    privateMessage('Ann', 0, 'hi', 'Bob', 5),
    dataRequest('Ann', 'Me', 5, new Uint8Array(32)),
    dataReply('Ann', 'Bob', 5, new Uint8Array(32), new Uint8Array(1)),
    searchReply('Ann', 'Me', 5, []),
  ])('a node learns a route back to the origin of a packet of kind $kind', (packet) => {
    const node = new NodeHarness().receive(a, packet);
    expect(routes(node)).toEqual([['Ann', a, 0]]);
    node.clear().run(({ services }) => services.sendPrivate('hello', 'Ann'));
    expect(node.takePackets('private').map(({ to }) => to)).toEqual([a]);
  });

  test('a route learned from a search request switches to another neighbor only after the route has been idle', () => {
    const node = new NodeHarness().receive(a, request).wait(9_000).receive(a, request).wait(9_000);
    expect(routes(node.receive(b, request))).toEqual([['Ann', a, 0]]);
    expect(routes(node.wait(1_001).receive(b, request))).toEqual([['Ann', b, 0]]);
  });

  test('a route learned from a rumor takes precedence over a route learned from a search request', () => {
    const node = new NodeHarness().receive(a, request).receive(b, routeRumorFrom('Ann', 1));
    expect(routes(node.wait(60_000).receive(c, request))).toEqual([['Ann', b, 1]]);
  });

  test('a route learned from a search request can be replaced immediately once its next hop is removed', () => {
    const node = new NodeHarness().receive(a, request);
    node.node.removePeer(a);
    expect(routes(node)).toEqual([]);
    expect(routes(node.receive(b, request))).toEqual([['Ann', b, 0]]);
  });

  test('a node does not learn a route to itself from its own search requests or private messages', () => {
    expect(
      routes(new NodeHarness().receive(a, searchRequest('Me', 3, ['x']), privateMessage('Me', 0, 'hi', 'Bob', 5))),
    ).toEqual([]);
  });

  test('the routing table evicts the oldest route learned from a search request when it has too many such routes', () => {
    const node = new NodeHarness();
    for (let count = 0; count <= LIMITS.returnRoutes; count++) node.receive(a, searchRequest(`n${count}`, 1, ['x']));
    expect(routes(node)).toHaveLength(LIMITS.returnRoutes);
    expect(node.node.routes.nextHop('n0')).toBeUndefined();
  });
});

describe('route rumors from the reference implementation', () => {
  const withReferencePeer = () =>
    new CourseHarness({ peers: [a, b] }).receive(a, { ...courseVector(), dialect: 'reference' });

  test('a route rumor from the reference implementation creates a route to an unknown origin', () => {
    expect(routes(withReferencePeer().receive(a, routeRumor('Ref', 1)))).toEqual([['Ref', a, 1]]);
  });

  test('a route rumor from the reference implementation is ordered after the previous message and before the message with the same ID', () => {
    const node = withReferencePeer()
      .receive(a, routeRumor('Ref', 1))
      .receive(b, rumor('Ref', 1, 'x'));
    expect(routes(node)).toEqual([['Ref', b, 1]]);
    expect(routes(node.receive(a, routeRumor('Ref', 2)))).toEqual([['Ref', a, 2]]);
  });

  test('a duplicate or outdated route rumor from the reference implementation does not change the route', () => {
    const node = withReferencePeer()
      .receive(b, { ...courseVector(), dialect: 'reference' })
      .receive(a, routeRumor('Ref', 1));
    expect(routes(node.receive(b, routeRumor('Ref', 1)))).toEqual([['Ref', a, 1]]);
    expect(routes(node.receive(a, rumor('Ref', 1, 'x')).receive(b, routeRumor('Ref', 1)))).toEqual([['Ref', a, 1]]);
  });

  test("a route rumor from the reference implementation is ignored if its ID is above the origin's next ID", () => {
    const node = withReferencePeer().receive(b, rumor('Ref', 1, 'x'));
    expect(routes(node.receive(a, routeRumor('Ref', 3), routeRumor('Ref', 4_000_000_000)))).toEqual([['Ref', b, 1]]);
  });
});

describe('publishing route rumors', () => {
  const own = (harness: NodeHarness) =>
    harness.takeRumors().map(({ rumor: sent }) => `${sent.origin} ${sent.id} ${textOf(sent)}`);

  test('route rumors are disabled by default, so the first message has ID 1', () => {
    const node = new NodeHarness({ peers: [a] }).receive(a, vector()).wait(100_000);
    expect(own(node)).toEqual([]);
    expect(node.publish('x').nextId('Me')).toBe(2);
  });

  test('a node publishes a route rumor with ID 1 at startup, even without peers, and does not log it', () => {
    const node = new NodeHarness({ settings: { routeRumorInterval: 5_000 } });
    expect(node.nextId('Me')).toBe(2);
    expect(node.publish('x').log).toEqual(['Me 2 x']);
  });

  test('in the course mode, periodic route rumors start one interval after the first packet from a peer', () => {
    const node = new CourseHarness({ peers: [a], settings: { routeRumorInterval: 5_000, coin: 0 } }).wait(20_000);
    expect(node.node.nextId('Me')).toBe(2);
    node.receive(a, courseVector('Me', 2)).wait(1_000).receive(b, courseVector('Me', 2));
    expect(node.wait(3_999).node.nextId('Me')).toBe(2);
    expect(node.wait(1).node.nextId('Me')).toBe(3);
    expect(node.wait(4_999).node.nextId('Me')).toBe(3);
    expect(node.wait(1).node.nextId('Me')).toBe(4);
  });

  test('a node publishes a route rumor in every interval', () => {
    const node = new NodeHarness({ peers: [a], settings: { routeRumorInterval: 5_000 } });
    expect([4_999, 1, 4_999, 1].map((ms) => node.wait(ms).nextId('Me'))).toEqual([2, 3, 3, 4]);
  });

  test('in the course mode, a restarted node publishes its first route rumor only after learning which IDs it used before, and picks a higher ID', () => {
    const node = new CourseHarness({ peers: [a], settings: { routeRumorInterval: 5_000, idRecoveryTimeout: 200 } });
    expect(node.node.isSettled).toBe(false);
    node.receive(a, courseVector('Me', 3)).receive(a, rumor('Me', 1, 'earlier'), routeRumor('Me', 2));
    expect(node.wait(500).node.isSettled).toBe(true);
    expect([1_499, 1, 4_999, 1].map((ms) => node.wait(ms).node.nextId('Me'))).toEqual([3, 4, 4, 5]);
  });

  test('in the course mode, a route rumor leaves the ID of a message that a restarted peer has yet to return', () => {
    const node = new CourseHarness({ peers: [a], settings: { routeRumorInterval: 5_000, idRecoveryTimeout: 200 } });
    node.receive(a, rumor('Me', 1, 'x'), courseVector('Me', 2)).wait(1_500);
    expect(node.receive(a, rumor('Me', 2, 'y')).log).toEqual(['Me 1 x', 'Me 2 y']);
    expect(node.takeEvents('collision')).toEqual([]);
    expect(node.takePackets('routeRumor')).toEqual([]);
  });

  test.each([
    { outcome: 'a restarted node delays its route rumors for at most 30 s', earlier: [routeRumor('Me', 1)], at: 30 },
    { outcome: 'a new node does not delay its route rumors', earlier: [], at: 5 },
  ])('in the course mode, $outcome while messages keep arriving', ({ earlier, at }) => {
    const node = new CourseHarness({ peers: [a], settings: { routeRumorInterval: 5_000, idRecoveryTimeout: 200 } });
    node.receive(a, ...earlier, courseVector('Me', 1 + earlier.length));
    let seconds = 0;
    while (node.node.nextId('Me') === 2 && seconds < 60) node.receive(a, rumor('Ann', ++seconds, 'x')).wait(1_000);
    expect(seconds).toBe(at);
  });

  test('a node in simple broadcast mode sends no route rumors', () => {
    const node = new NodeHarness({ peers: [a], simple: true, settings: { routeRumorInterval: 1_000 } }).wait(10_000);
    expect(node.takeSent()).toEqual([]);
  });

  test('route rumors take up no space in the log', () => {
    const node = new NodeHarness({ settings: { routeRumorInterval: 10 } }).receive(a, vector()).wait(100_000);
    expect(node.nextId('Me')).toBe(10_002);
    expect(node.node.log.end).toBe(0);
  });
});
