import { describe, expect, test } from 'vitest';
import { LIMITS } from '../../src/core/protocol/limits.js';
import {
  dataReply,
  dataRequest,
  privateMessage,
  rumor,
  searchReply,
  searchRequest,
} from '../../src/core/protocol/packet.js';
import { NodeHarness, peer, vector } from './node-harness.js';

const [a, b] = [peer(1), peer(2)];
const routes = (harness: NodeHarness) =>
  harness.node.routes.list().map(({ destination, nextHop, id }) => [destination, nextHop, id]);

describe('the routing table', () => {
  test('names the neighbor that delivered the newest rumor of an origin, with or without a text', () => {
    const node = new NodeHarness().receive(a, rumor('Ann', 1, 'x'));
    expect(routes(node)).toEqual([['Ann', a, 1]]);
    expect(routes(node.receive(b, rumor('Ann', 2, '')))).toEqual([['Ann', b, 2]]);
  });

  test('keeps an entry when the same rumor or an older one comes by another way', () => {
    const node = new NodeHarness().receive(a, rumor('Ann', 1, 'x'), rumor('Ann', 2, 'y'));
    expect(routes(node.receive(b, rumor('Ann', 2, 'y'), rumor('Ann', 1, 'x')))).toEqual([['Ann', a, 2]]);
  });

  test('goes by a newer rumor only once the earlier ones have come: an id far ahead is easily forged', () => {
    const node = new NodeHarness()
      .receive(a, rumor('Ann', 1, 'x'))
      .receive(b, rumor('Ann', 3, 'z'), rumor('Ann', 1_000, 'forged'));
    expect(routes(node)).toEqual([['Ann', a, 1]]);
    node.takeEvents();
    expect(routes(node.receive(a, rumor('Ann', 2, 'y')))).toEqual([['Ann', b, 3]]);
    expect(node.takeEvents('route').map(({ rumor: { id } }) => id)).toEqual([2, 3]);
    expect(node.log).toHaveLength(3);
  });

  test('does not go by what was refused: too far ahead, or another text under a known id', () => {
    const node = new NodeHarness().receive(a, rumor('Ann', 1, 'x'));
    expect(routes(node.receive(b, rumor('Ann', 5_000, 'far'), rumor('Ann', 1, 'other')))).toEqual([['Ann', a, 1]]);
  });

  test('has no entry for its own name, though its own rumors come back', () => {
    expect(
      routes(new NodeHarness({ name: 'Me' }).publish('x').receive(a, rumor('Me', 1, 'x'), rumor('Me', 2, 'old life'))),
    ).toEqual([]);
  });

  test('knows no way through a peer that was removed', () => {
    const node = new NodeHarness().receive(a, rumor('Ann', 1, 'x'));
    node.node.removePeer(a);
    expect(routes(node)).toEqual([]);
    expect(node.node.routes.nextHop('Ann')).toBeUndefined();
    expect(node.receive(a, vector()).node.routes.nextHop('Ann')).toBe(a);
  });

  test('tells of each newer rumor once, between the rumor and its spreading', () => {
    const node = new NodeHarness({ peers: [a, b] }).receive(a, rumor('Ann', 1, 'x')).receive(b, rumor('Ann', 1, 'x'));
    expect(node.takeEvents('rumor', 'route', 'mongering').map(({ kind }) => kind)).toEqual([
      'rumor',
      'route',
      'mongering',
      'rumor',
    ]);
  });
});

describe('the way back to a node that has published nothing', () => {
  const c = peer(3);
  const request = searchRequest('Ann', 1, ['x']);

  test.each([
    request,
    privateMessage('Ann', 0, 'hi', 'Me', 5),
    privateMessage('Ann', 0, 'hi', 'Bob', 5),
    dataRequest('Ann', 'Me', 5, new Uint8Array(32)),
    dataReply('Ann', 'Bob', 5, new Uint8Array(32), new Uint8Array(1)),
    searchReply('Ann', 'Me', 5, []),
  ])('is shown by its $kind', (packet) => {
    const node = new NodeHarness().receive(a, packet);
    expect(routes(node)).toEqual([['Ann', a, 0]]);
    node.skip().run(({ services }) => services.sendPrivate('hello', 'Ann'));
    expect(node.takePackets('private').map(({ to }) => to)).toEqual([a]);
  });

  test('is not diverted by a packet that comes by another neighbor while it is in use', () => {
    const node = new NodeHarness().receive(a, request).wait(9_000).receive(a, request).wait(9_000);
    expect(routes(node.receive(b, request))).toEqual([['Ann', a, 0]]);
    expect(routes(node.wait(1_001).receive(b, request))).toEqual([['Ann', b, 0]]);
  });

  test('gives way to its first rumor, and never takes the place of one', () => {
    const node = new NodeHarness().receive(a, request).receive(b, rumor('Ann', 1, ''));
    expect(routes(node.wait(60_000).receive(c, request))).toEqual([['Ann', b, 1]]);
  });

  test('does not lead through a peer that was removed, and another neighbor may show it at once', () => {
    const node = new NodeHarness().receive(a, request);
    node.node.removePeer(a);
    expect(routes(node)).toEqual([]);
    expect(routes(node.receive(b, request))).toEqual([['Ann', b, 0]]);
  });

  test('is none to oneself', () => {
    expect(
      routes(new NodeHarness().receive(a, searchRequest('Me', 3, ['x']), privateMessage('Me', 0, 'hi', 'Bob', 5))),
    ).toEqual([]);
  });

  test('is remembered for a bounded number of nodes', () => {
    const node = new NodeHarness();
    for (let count = 0; count <= LIMITS.returnRoutes; count++) node.receive(a, searchRequest(`n${count}`, 1, ['x']));
    expect(routes(node)).toHaveLength(LIMITS.returnRoutes);
    expect(node.node.routes.nextHop('n0')).toBeUndefined();
  });
});

describe("a reference node's route rumor", () => {
  const heard = () => new NodeHarness({ peers: [a, b] }).receive(a, { ...vector(), route: '' });

  test('sets the route though nothing else of that node has come', () => {
    expect(routes(heard().receive(a, rumor('Ref', 1, '')))).toEqual([['Ref', a, 1]]);
  });

  test('is older than the text under its id, and newer than the text before', () => {
    const node = heard()
      .receive(a, rumor('Ref', 1, ''))
      .receive(b, rumor('Ref', 1, 'x'));
    expect(routes(node)).toEqual([['Ref', b, 1]]);
    expect(routes(node.receive(a, rumor('Ref', 2, '')))).toEqual([['Ref', a, 2]]);
  });

  test('keeps the route when it comes again by another neighbor, or after a newer one', () => {
    const node = heard()
      .receive(b, { ...vector(), route: '' })
      .receive(a, rumor('Ref', 1, ''));
    expect(routes(node.receive(b, rumor('Ref', 1, '')))).toEqual([['Ref', a, 1]]);
    expect(routes(node.receive(a, rumor('Ref', 1, 'x')).receive(b, rumor('Ref', 1, '')))).toEqual([['Ref', a, 1]]);
  });

  test('is not believed with an id far above what has come', () => {
    const node = heard().receive(b, rumor('Ref', 1, 'x'));
    expect(routes(node.receive(a, rumor('Ref', 3, ''), rumor('Ref', 4_000_000_000, '')))).toEqual([['Ref', b, 1]]);
  });
});

describe('route rumors', () => {
  const own = (harness: NodeHarness) =>
    harness.takeRumors().map(({ rumor: { origin, id, text } }) => `${origin} ${id} ${text}`);

  test('are not sent unless there is a period for them: the first message has id 1', () => {
    const node = new NodeHarness({ peers: [a] }).receive(a, vector()).wait(100_000);
    expect(own(node)).toEqual([]);
    expect(node.publish('x').node.nextId('Me')).toBe(2);
  });

  test('begin at the start with id 1, also without a peer, and are no messages', () => {
    const node = new NodeHarness({ settings: { routeRumorInterval: 5_000 } });
    expect(node.node.nextId('Me')).toBe(2);
    expect(node.publish('x').log).toEqual(['Me 2 x']);
  });

  test('go on a period after a peer was first heard from, and then every period', () => {
    const node = new NodeHarness({ peers: [a], settings: { routeRumorInterval: 5_000, coin: 0 } }).wait(20_000);
    expect(node.node.nextId('Me')).toBe(2);
    node.receive(a, vector('Me', 2)).wait(1_000).receive(b, vector('Me', 2));
    expect(node.wait(3_999).node.nextId('Me')).toBe(2);
    expect(node.wait(1).node.nextId('Me')).toBe(3);
    expect(node.wait(4_999).node.nextId('Me')).toBe(3);
    expect(node.wait(1).node.nextId('Me')).toBe(4);
  });

  test('wait with the first id for a word of the configured peers, and go on above an earlier incarnation', () => {
    const node = new NodeHarness({ peers: [a], settings: { routeRumorInterval: 5_000, idRecoveryTimeout: 200 } });
    expect(node.node.isSettled).toBe(false);
    node.receive(a, vector('Me', 3)).receive(a, rumor('Me', 1, 'earlier'), rumor('Me', 2, ''));
    node.wait(500);
    expect(node.node.isSettled).toBe(true);
    expect(node.node.nextId('Me')).toBe(4);
  });

  test('are not sent in simple mode', () => {
    const node = new NodeHarness({ peers: [a], simple: true, settings: { routeRumorInterval: 1_000 } }).wait(10_000);
    expect(node.takeSent()).toEqual([]);
  });

  test('take no place in the log however long they go on', () => {
    const node = new NodeHarness({ settings: { routeRumorInterval: 10 } }).receive(a, vector()).wait(100_000);
    expect(node.node.nextId('Me')).toBe(10_002);
    expect(node.node.log.end).toBe(0);
  });
});
