// Tests route repair at a single node (R13 to R19 and X24 in docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import {
  dataReply,
  dataRequest,
  LISTED_ORIGINS,
  type Packet,
  privateMessage,
  RouteOutcome,
  routeAck,
  routeReply,
  routeRequest,
  rumor,
  status,
} from '../../../src/core/protocol/packet.js';
import { encodedSize } from '../../../src/wire/codec.js';
import {
  CourseHarness,
  courseVector,
  DEFAULT_CAPABILITIES,
  dropsOf,
  NodeHarness,
  peer,
  rumorFrom,
} from '../node-harness.js';

const [a, b, c, outsider] = [peer(1), peer(2), peer(3), peer(4)];
const SUPPORT = status([], LISTED_ORIGINS, DEFAULT_CAPABILITIES);
const HASH = new Uint8Array(32);

/** Returns a node with three neighbors, which lead to Ann, Bob and Cid. */
function relay(): NodeHarness {
  return new NodeHarness({ peers: [a, b, c] })
    .receive(a, rumorFrom('Ann', 1, 'x'))
    .receive(b, rumorFrom('Bob', 1, 'x'))
    .receive(c, rumorFrom('Cid', 1, 'x'))
    .wait(60_000)
    .clear();
}

/** Like `relay`, but in the course mode. The neighbor `c` is a course node, and the others are Peerster nodes. */
function courseRelay(): NodeHarness {
  return new CourseHarness({ peers: [a, b, c], settings: { extensions: true } })
    .receive(a, SUPPORT, rumor('Ann', 1, 'x'))
    .receive(b, SUPPORT, rumor('Bob', 1, 'x'))
    .receive(c, courseVector(), rumor('Cid', 1, 'x'))
    .wait(60_000)
    .clear();
}

const tracked = (destination: string, ackId: number, hopLimit = 5, path = 0) => ({
  ...privateMessage('Ann', 7, 'hi', destination, hopLimit),
  route: { ackId, path },
});

describe('relaying packets', () => {
  test.each([
    ['has no route', tracked('Absent', 1), RouteOutcome.noRoute],
    ['does not know the path', tracked('Bob', 1, 5, 99), RouteOutcome.noRoute],
    ['finds the hop limit exhausted', tracked('Bob', 1, 0), RouteOutcome.hopLimit],
  ])('a relay that %s returns a negative acknowledgment', (_, packet, outcome) => {
    expect(relay().receive(a, packet).takeSent()).toEqual([{ packet: routeAck(1, outcome), to: a }]);
  });

  test('a relay reports a packet that returns to it as a loop', () => {
    const node = relay()
      .receive(a, tracked('Bob', 1))
      .clear()
      .receive(b, tracked('Bob', 1, 3));
    expect(node.takeSent()).toEqual([{ packet: routeAck(1, RouteOutcome.loop), to: a }]);
    expect(dropsOf(node)).toEqual(['loop']);
  });

  test('a relay distinguishes a duplicate from a packet that has looped through the same neighbor', () => {
    const node = relay().receive(a, tracked('Bob', 1)).clear();
    expect(node.receive(a, tracked('Bob', 1)).takeSent()).toEqual([]);
    expect(node.receive(a, tracked('Bob', 1, 2)).takeSent()).toEqual([
      { packet: routeAck(1, RouteOutcome.loop), to: a },
    ]);
  });

  test('a relay stops forwarding a circulating queue report, but still forwards the final outcome', () => {
    const node = relay().receive(a, tracked('Bob', 1)).clear();
    for (let lap = 0; lap < 3_000; lap++) node.receive(b, routeAck(1, RouteOutcome.queued));
    expect(node.takeSent().length).toBe(2_048);
    const delivered = routeAck(1, RouteOutcome.delivered);
    expect(node.receive(b, delivered).takeSent()).toEqual([{ packet: delivered, to: a }]);
  });

  test('a relay ignores an acknowledgment from a neighbor to which it has not forwarded the packet', () => {
    const node = relay().receive(a, tracked('Bob', 1)).clear();
    expect(node.receive(c, routeAck(1, RouteOutcome.noRoute)).takeSent()).toEqual([]);
  });

  test('a relay does not queue a retransmitted private message behind its first copy', () => {
    const node = relay().receive(a, tracked('Bob', 1), tracked('Bob', 2));
    expect(node.takePackets('private')).toHaveLength(1);
  });

  test('a relay does not report a packet as queued if the next hop is silent', () => {
    expect(relay().receive(a, tracked('Bob', 1)).wait(2_000).takePackets('routeAck')).toEqual([]);
  });

  test('a course node receives a retransmitted private message once, without extension fields', () => {
    const sent = courseRelay().receive(a, tracked('Cid', 1), tracked('Cid', 2)).takeSent();
    expect(sent.filter(({ to }) => to === c).map(({ packet }) => packet)).toStrictEqual([
      privateMessage('Ann', 0, 'hi', 'Cid', 4),
    ]);
    expect(sent.filter(({ to }) => to === a).map(({ packet }) => packet)).toEqual([routeAck(1, 0), routeAck(2, 0)]);
  });

  test("a discovered path does not change the relay's own route, and course nodes see no requests", () => {
    const node = courseRelay()
      .receive(a, routeRequest(9, 'Cid', 5))
      .receive(b, routeReply(9));
    expect(node.takeSent()).toEqual([
      { packet: routeRequest(9, 'Cid', 4), to: b },
      { packet: routeReply(9), to: a },
    ]);
    expect(node.node.routes.nextHop('Cid')).toBe(c);
    expect(node.receive(a, tracked('Cid', 1, 5, 9)).takeSent()).toMatchObject([
      { packet: tracked('Cid', 1, 4, 9), to: b },
    ]);
  });
});

describe('holding packets', () => {
  test('a node among course nodes sends no capability query for a packet that it cannot forward', () => {
    const node = new CourseHarness({ peers: [c, a], settings: { extensions: 1 } }).wait(60_000).clear();
    node.receive(c, privateMessage('Cid', 0, 'hi', 'Absent', 5)).wait(10_000);
    expect(node.takeSent()).toEqual([]);
  });

  test('a packet that leaves no room for a route header is forwarded as it is and starts no discovery', () => {
    const withText = (length: number) => privateMessage('Cid', 0, 'x'.repeat(length), 'Bob', 5);
    const packet = withText(60_000 + LIMITS.datagramBytes - encodedSize(withText(60_000)));
    const sent = courseRelay().receive(c, packet).wait(10_000).takeSent();
    expect(sent.map((each) => [encodedSize(each.packet), each.to])).toEqual([[LIMITS.datagramBytes, b]]);
  });

  test('a data reply without a route is held, with its own copy of the block, until a route is found', () => {
    const data = new Uint8Array([1]);
    const node = courseRelay().receive(c, dataReply('Cid', 'Eve', 5, HASH, data));
    data[0] = 2;
    node.receive(b, routeReply(node.takePackets('routeRequest')[0]?.packet.id as number));
    expect(node.takePackets('dataReply').map(({ packet, to }) => [packet.data[0], to])).toEqual([[1, b]]);
  });

  test('one data request per timeout asks for an acknowledgment, and a missing one starts a discovery', () => {
    const request = dataRequest('Cid', 'Bob', 5, HASH);
    const node = courseRelay().receive(c, request, request, request);
    expect(node.takePackets('dataRequest').map(({ packet }) => packet.route !== undefined)).toEqual([
      true,
      false,
      false,
    ]);
    expect(node.wait(1_000).takeEvents('route-repair')).toMatchObject([{ destination: 'Bob', step: 'no-ack' }]);
  });

  test('a node uses all attempts for a private message whose route loops, even if a discovery fails', () => {
    const node = relay();
    node.run(({ services }) => services.sendPrivate('hi', 'Bob'));
    for (let attempt = 0; attempt < 3; attempt++)
      node
        .receive(b, routeAck(node.takePackets('private')[0]?.packet.route?.ackId ?? 1, RouteOutcome.loop))
        .wait(2_500);
    expect(node.takeEvents('route-repair').map(({ step }) => step)).toEqual([
      'loop',
      'not-found',
      'loop',
      'not-found',
      'parked',
      'no-route',
    ]);
  });

  /** Sends a private message to Bob, and returns its acknowledgment ID. */
  function sendToBob(node: NodeHarness): number {
    node.clear().run(({ services }) => services.sendPrivate('hi', 'Bob'));
    return takeAckId(node);
  }

  /** Returns the packets that the node has sent, and lets `b` confirm them by answering the checkpoints among them. */
  function takeAndConfirm(node: NodeHarness): readonly Packet[] {
    const packets = node.takeSent().map(({ packet }) => (packet.kind === 'introduction' ? packet.content : packet));
    for (const packet of packets)
      if (packet.kind === 'checkpoint') node.receive(b, { ...packet, kind: 'checkpointReport' });
    return packets;
  }

  const takeAckId = (node: NodeHarness) => node.takePackets('private')[0]?.packet.route?.ackId as number;
  const takeFloodId = (node: NodeHarness) => node.takePackets('routeRequest')[0]?.packet.id as number;
  const takeSteps = (node: NodeHarness) => node.takeEvents('route-repair').map(({ step }) => step);

  test('after a negative acknowledgment, a holder discovers a path and sends its packet along that path', () => {
    const node = relay();
    const path = takeFloodId(node.receive(b, routeAck(sendToBob(node), RouteOutcome.noRoute)));
    const sent = node.receive(c, routeReply(path)).takePackets('private');
    expect(sent).toMatchObject([{ packet: { route: { path } }, to: c }]);
    node.receive(c, routeAck(sent[0]?.packet.route?.ackId as number, RouteOutcome.delivered));
    expect(node.node.services.router.heldMessageCount).toBe(0);
  });

  test('a new message waits for a discovery in progress, behind the message that caused it', () => {
    const node = relay();
    const path = takeFloodId(node.receive(b, routeAck(sendToBob(node), RouteOutcome.noRoute)));
    node.run(({ services }) => services.sendPrivate('later', 'Bob'));
    const sent = node.receive(c, routeReply(path)).takePackets('private');
    expect(sent.map(({ packet }) => packet.text)).toEqual(['hi', 'later']);
  });

  test('the failures of two messages on the same route cause one discovery', () => {
    const node = relay();
    const [first, second] = [sendToBob(node), sendToBob(node)];
    node.receive(c, routeReply(takeFloodId(node.receive(b, routeAck(first, RouteOutcome.noRoute))))).clear();
    expect(node.receive(b, routeAck(second, RouteOutcome.noRoute)).takePackets('private')).toMatchObject([{ to: c }]);
  });

  test('a holder ignores a negative acknowledgment for an earlier copy', () => {
    const node = relay();
    const ack = routeAck(sendToBob(node), RouteOutcome.noRoute);
    node.receive(c, routeReply(takeFloodId(node.receive(b, ack)))).clear();
    expect(takeSteps(node.receive(b, ack))).toEqual([]);
  });

  test('a holder parks a message whose route is too long if it discovers no other route', () => {
    const node = relay();
    node.receive(b, routeAck(sendToBob(node), RouteOutcome.hopLimit));
    expect(takeSteps(node.wait(2_500))).toEqual(['hop-limit', 'not-found', 'parked']);
  });

  test.each([0, 1])('a forwarded packet that arrives with the hop limit %i starts no discovery', (hopLimit) => {
    const node = courseRelay().receive(c, privateMessage('Cid', 0, 'hi', 'Bob', hopLimit));
    if (hopLimit > 0) node.receive(b, routeAck(takeAckId(node), RouteOutcome.hopLimit));
    expect(takeSteps(node.wait(10_000))).toEqual([]);
  });

  test("a queue report for a later message restarts an earlier message's timeout", () => {
    const node = relay();
    sendToBob(node);
    const report = routeAck(sendToBob(node), RouteOutcome.queued);
    expect(takeSteps(node.wait(900).receive(b, report).wait(900))).toEqual([]);
  });

  test('queue reports stop delaying the repair of a message that many later messages have overtaken', () => {
    const node = relay();
    sendToBob(node);
    // Without confirmations, the window would fill, and the later messages would stay in the queue.
    const sendLater = (): number => {
      node.run(({ services }) => services.sendPrivate('later', 'Bob'));
      return takeAndConfirm(node).find((packet) => packet.kind === 'private')?.route?.ackId as number;
    };
    for (let count = 0; count < LIMITS.heldPackets / 4; count++)
      node.receive(b, routeAck(sendLater(), RouteOutcome.delivered));
    const report = routeAck(sendLater(), RouteOutcome.queued);
    expect(takeSteps(node.wait(900).receive(b, report).wait(900))).toEqual(['no-ack']);
  });

  test('an unacknowledged file block is not sent to the same next hop again', () => {
    const node = courseRelay().receive(c, dataReply('Cid', 'Bob', 5, HASH, new Uint8Array(1)));
    // While the first copy is unconfirmed, no second copy would be sent in any case.
    takeAndConfirm(node.wait(500));
    node.receive(b, routeReply(takeFloodId(node.wait(1_000))));
    expect(takeSteps(node)).toEqual(['no-ack', 'found']);
    expect(node.takePackets('dataReply')).toEqual([]);
  });

  test('a late acknowledgment of an earlier copy lengthens the timeout of the next message', () => {
    const node = relay();
    const ack = routeAck(sendToBob(node), RouteOutcome.delivered);
    node.receive(c, routeReply(takeFloodId(node.wait(1_000)))).receive(b, ack);
    sendToBob(node);
    expect(takeSteps(node.wait(1_999))).toEqual([]);
    expect(takeSteps(node.wait(1))).toEqual(['no-ack']);
  });

  test('the slower of two route replies does not replace the path of the faster reply', () => {
    const node = relay();
    node.run(({ services }) => services.router.findRoute('Eve', () => {}));
    const [first, second] = [takeFloodId(node), takeFloodId(node.wait(249).clear().wait(1))];
    node.receive(c, routeReply(second)).receive(a, routeReply(first));
    expect(node.node.routes.nextHop('Eve')).toBe(c);
  });

  /** Discovers a path through `c`, and lets the next discovery fail. Returns the ID of an unanswered request. */
  function breakDiscoveredRoute(node: NodeHarness, destination: string): number {
    const discover = (): number => {
      node.clear().run(({ services }) => services.router.findRoute(destination, () => {}));
      return node.takePackets('routeRequest')[0]?.packet.id as number;
    };
    node.receive(c, routeReply(discover())).wait(1_000);
    const unanswered = discover();
    expect(node.wait(10_000).takeEvents('route-repair').at(-1)).toMatchObject({ step: 'not-found' });
    return unanswered;
  }

  test('a failed path gives way to the route from a rumor', () => {
    const node = relay();
    breakDiscoveredRoute(node, 'Bob');
    expect(node.node.routes.nextHop('Bob')).toBe(b);
  });

  test('a failed path remains if it is the only route, until a late reply replaces it', () => {
    const node = relay();
    const unanswered = breakDiscoveredRoute(node, 'Eve');
    expect(node.node.routes.nextHop('Eve')).toBe(c);
    expect(node.receive(a, routeReply(unanswered)).node.routes.nextHop('Eve')).toBe(a);
  });

  test.each([
    ['a slow path', 8_000, 16_000],
    ['a long pause', 28_000, 20_000],
  ])('after a route reply that was delayed by %s, a node waits twice as long, up to 20 s', (_, delay, timeout) => {
    const node = relay();
    node.run(({ services }) => services.router.findRoute('Bob', () => {}));
    const id = node.takePackets('routeRequest')[0]?.packet.id as number;
    node.wait(delay).receive(b, routeReply(id)).clear();
    node.run(({ services }) => services.sendPrivate('hi', 'Bob'));
    expect(node.wait(timeout - 1).takeEvents('route-repair')).toEqual([]);
    expect(node.wait(1).takeEvents('route-repair')).toMatchObject([{ destination: 'Bob', step: 'no-ack' }]);
  });

  test('a node parks a private message after its second failed discovery, and then sends no more copies', () => {
    const node = relay();
    node.run(({ services }) => services.sendPrivate('hi', 'Bob'));
    // The second attempt finds the first copy still in the care of the sender.
    expect(node.wait(10_000).takePackets('private')).toHaveLength(1);
    const steps = node.takeEvents('route-repair').map(({ step }) => step);
    expect(steps.slice(0, 5)).toEqual(['no-ack', 'not-found', 'no-ack', 'not-found', 'parked']);
    expect(node.wait(60_000).takePackets('private')).toEqual([]);
  });

  test('a late acknowledgment releases a parked message', () => {
    const node = relay();
    const ack = routeAck(sendToBob(node), RouteOutcome.delivered);
    const { parked } = node.wait(60_000).node.services.router;
    expect(parked.count).toBe(1);
    node.receive(b, ack);
    expect(parked.count).toBe(0);
  });

  test('in the course mode, a node looks for another route if its next hop went silent before its first Status', () => {
    const start = () =>
      new CourseHarness({ peers: [a, b], settings: { extensions: true } })
        .receive(a, rumor('Ann', 1, 'x'))
        .receive(b, SUPPORT);
    const send = (node: NodeHarness) => {
      node.clear().run(({ services }) => services.sendPrivate('hi', 'Ann'));
      const sent = node.takeSent().filter(({ packet }) => packet.kind === 'private' || packet.kind === 'routeRequest');
      return sent.map(({ packet, to }) => [packet.kind, to]);
    };
    expect(send(start())).toEqual([['private', a]]);
    expect(send(start().receive(a, courseVector()).wait(5_000))).toEqual([['private', a]]);
    const node = start().wait(5_000);
    expect(send(node)).toEqual([['routeRequest', b]]);
    // If the discovery fails, the message still takes the old route.
    const sent = node.wait(3_000).takeSent();
    expect(sent.filter(({ packet }) => packet.kind === 'private').map(({ to }) => to)).toEqual([a]);
  });

  test('in the course mode, a node reports a private message that it gives up on, and then stays silent', () => {
    const node = courseRelay();
    sendToBob(node);
    expect(takeSteps(node.wait(40_000)).at(-1)).toBe('undelivered');
    expect(node.clear().wait(60_000).takeSent()).toEqual([]);
  });
});

describe('route repair limits', () => {
  test('remote packets fill at most half of the hold buffer and of the discoveries', () => {
    const node = relay();
    for (let at = 0; at < LIMITS.heldPackets; at++) node.receive(c, privateMessage('Cid', 0, 'hi', 'Eve', 5));
    expect(dropsOf(node)).toHaveLength(LIMITS.heldPackets / 2);
    node.wait(10_000).clear();
    for (let at = 0; at < LIMITS.routeDiscoveries; at++) node.receive(c, privateMessage('Cid', 0, 'hi', `${at}`, 5));
    expect(node.takeEvents('route-repair')).toHaveLength(LIMITS.routeDiscoveries / 2);
  });

  test.each([
    ['a validated peer', a, 2 * LIMITS.routeRequestRate],
    ['unvalidated peers', outsider, LIMITS.unvalidatedRouteRequestRate],
  ])('route requests from %s are rate-limited', (_, from, allowed) => {
    const node = relay();
    for (let id = 1; id <= 1_000; id++) node.receive(from, routeRequest(id, 'Eve', 5));
    expect(node.takePackets('routeRequest').filter(({ to }) => to === b)).toHaveLength(allowed);
  });

  test('spoofed peers cannot use up the flood rate that validated peers need', () => {
    const node = relay();
    for (let at = 0; at < LIMITS.discoveredPeers; at++) node.receive(peer(10_000 + at), routeAck(1, 0));
    for (let id = 1; id <= 20; id++) node.receive(a, routeRequest(id, 'Eve', 5));
    expect(node.takePackets('routeRequest').filter(({ to }) => to === b)).toHaveLength(20);
  });

  test("a packet with the node's own name as its origin is not forwarded to an unvalidated peer", () => {
    const node = relay()
      .receive(outsider, privateMessage('Eve', 0, 'hi', 'Me', 5))
      .clear();
    expect(dropsOf(node.receive(a, dataRequest('Me', 'Eve', 5, HASH)))).toEqual(['duplicate']);
  });

  test('a reply to an unvalidated peer is not held', () => {
    const node = relay().receive(outsider, routeAck(1, 0), privateMessage('Eve', 0, 'hi', 'Me', 5));
    node.run(({ services }) => services.router.send(dataReply('Me', 'Eve', 5, HASH, new Uint8Array(1))));
    expect(node.wait(2_000).takeEvents('route-repair')).toEqual([]);
  });

  test('a packet from an unvalidated peer is neither held nor starts a discovery', () => {
    const node = relay().receive(outsider, privateMessage('Eve', 0, 'hi', 'Absent', 5));
    expect(node.takeSent()).toEqual([]);
    expect(dropsOf(node)).toEqual(['no-route']);
  });
});

describe('neighbor names', () => {
  test('routes follow a neighbor to the address from which it last sent a packet', () => {
    const node = relay()
      .meet(outsider)
      .receive(a, { kind: 'introduction', name: 'Ann', wantsName: false, content: SUPPORT })
      .wait(1);
    expect(
      node
        .receive(outsider, { kind: 'introduction', name: 'Ann', wantsName: false, content: SUPPORT })
        .node.routes.nextHop('Ann'),
    ).toBe(outsider);
    expect(node.wait(1).receive(a, SUPPORT).node.routes.nextHop('Ann')).toBe(a);
  });

  test('routes stop following a neighbor once nodes without names have taken over both addresses', () => {
    const node = courseRelay()
      .receive(a, { kind: 'introduction', name: 'Ann', wantsName: false, content: SUPPORT })
      .receive(outsider, { kind: 'introduction', name: 'Ann', wantsName: false, content: SUPPORT })
      .receive(a, courseVector())
      .wait(1)
      .receive(outsider, courseVector());
    expect(node.node.routes.nextHop('Ann')).toBe(a);
  });

  test('a name from an unvalidated peer is ignored', () => {
    const node = relay().receive(a, { kind: 'introduction', name: 'Ann', wantsName: false, content: SUPPORT }).wait(1);
    expect(
      node
        .receive(outsider, { kind: 'introduction', name: 'Ann', wantsName: false, content: SUPPORT })
        .node.routes.nextHop('Ann'),
    ).toBe(a);
  });

  test('a node states its name only to Peerster nodes, and only until the names are known', () => {
    const node = courseRelay();
    const nameSentTo = (to: typeof a, id: number) =>
      node
        .clear()
        .receive(to, rumor('Dan', id, 'x'))
        .wait(10)
        .takeSent()
        .flatMap((each) => (each.to === to && each.packet.kind === 'introduction' ? [each.packet.name] : []))[0];
    expect([nameSentTo(c, 1), nameSentTo(a, 2)]).toEqual([undefined, 'Me']);
    node.receive(a, { kind: 'introduction', name: 'Ann', wantsName: false, content: SUPPORT });
    expect(nameSentTo(a, 3)).toBeUndefined();
  });
});
