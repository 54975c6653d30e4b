// Tests sending, receiving and forwarding private messages (section M of docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import { createContent } from '../../../src/core/protocol/content.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { ALL_ORIGINS, Capability, privateMessage, rumor, status } from '../../../src/core/protocol/packet.js';
import { DuplicateFilter } from '../../../src/core/unicast/duplicate-filter.js';
import { entryAt } from '../../support/messages.js';
import { COURSE, CourseHarness, DEFAULT, dropsOf, NodeHarness, peer, rumorFrom } from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];

/** Returns a node with a route to Ann through `a` and a route to Bob through `b`. */
function nodeWithRoutes({ Harness, rumorFrom } = DEFAULT): NodeHarness {
  const node = new Harness({ peers: [a, b] }).receive(a, rumorFrom('Ann', 1, 'x')).receive(b, rumorFrom('Bob', 1, 'x'));
  return node.clear();
}

describe('sending private messages', () => {
  test('a private message is sent to the next hop with a decremented hop limit', () => {
    const node = nodeWithRoutes();
    node.run((core) => core.services.sendPrivate('hi', 'Ann'));
    expect(node.takeSent()).toMatchObject([
      { packet: { kind: 'private', origin: 'Me', text: 'hi', destination: 'Ann', hopLimit: 254 }, to: a },
    ]);
  });

  test('a sent private message is logged without consuming a rumor ID', () => {
    const node = nodeWithRoutes();
    const position = node.run((core) => core.services.sendPrivate('hi', 'Ann'));
    expect(node.node.log.at(position)).toEqual({
      kind: 'message',
      message: { kind: 'private', origin: 'Me', content: createContent('hi'), destination: 'Ann' },
      receivedFrom: undefined,
      at: 0,
    });
    expect(node.nextId('Me')).toBe(1);
  });

  test("sendPrivate emits an event for the client's request even if there is no route to the destination", () => {
    const node = nodeWithRoutes();
    node.run((core) => core.services.sendPrivate('hi', 'Ann'));
    expect(() => node.run((core) => core.services.sendPrivate('hi', 'Absent'))).toThrow(
      'no route to "Absent": no node with that name was found',
    );
    expect(node.takeEvents('client').map(({ destination }) => destination)).toEqual(['Ann', 'Absent']);
  });

  test('sendPrivate on a node without peers suggests adding a peer instead of retrying', () => {
    const node = new NodeHarness({ peers: [] });
    expect(() => node.run((core) => core.services.sendPrivate('hi', 'Ann'))).toThrow(
      'no route to "Ann": this node has no peer that supports route discovery; check the name, or add a peer',
    );
  });

  test.each(['Absent', 'Me', 'x'.repeat(300)])(
    'sendPrivate to %s fails with NO_ROUTE and neither sends nor logs the message',
    (to) => {
      const node = nodeWithRoutes();
      const before = node.node.log.end;
      const refused = expect.objectContaining({ code: 'NO_ROUTE', metadata: { destination: to } });
      expect(() => node.run((core) => core.services.sendPrivate('hi', to))).toThrow(refused);
      expect(node.takeSent()).toEqual([]);
      expect(node.node.log.end).toBe(before);
    },
  );

  test.each(['', 'é'.repeat(4_097)])('sendPrivate rejects an empty or oversized message', (text) => {
    const node = nodeWithRoutes();
    expect(() => node.run((core) => core.services.sendPrivate(text, 'Ann'))).toThrow(
      expect.objectContaining({ code: expect.stringMatching('TEXT') as string }),
    );
    expect(node.takeEvents('client')).toEqual([]);
  });
});

describe('receiving private messages', () => {
  test('a received private message emits one event and is logged with the peer that delivered it', () => {
    const node = nodeWithRoutes().receive(b, privateMessage('Ann', 0, 'hi', 'Me', 0));
    expect(node.takeEvents('private')).toEqual([
      { kind: 'private', message: privateMessage('Ann', 0, 'hi', 'Me', 0), from: b },
    ]);
    expect(entryAt(node.node.log, node.node.log.end - 1)).toMatchObject({
      kind: 'private',
      origin: 'Ann',
      text: 'hi',
      destination: 'Me',
      receivedFrom: b,
    });
    expect(node.takeSent()).toEqual([]);
  });

  test('private messages with ID 0 are not deduplicated', () => {
    const message = privateMessage('Ann', 0, 'hi', 'Me', 5);
    expect(nodeWithRoutes().receive(a, message, message).takeEvents('private')).toHaveLength(2);
  });

  test('private messages with a nonzero ID are deduplicated by origin, ID and text', () => {
    const node = nodeWithRoutes()
      .receive(a, privateMessage('Ann', 7, 'hi', 'Me', 5))
      .receive(b, privateMessage('Ann', 7, 'hi', 'Me', 3));
    const others = [
      privateMessage('Ann', 8, 'hi', 'Me', 5),
      privateMessage('Bob', 7, 'hi', 'Me', 5),
      privateMessage('Ann', 7, 'ho', 'Me', 5),
    ];
    const events = node.receive(b, ...others).takeEvents('private', 'dropped');
    const outcomes = events.map((event) =>
      event.kind === 'private' ? `${event.message.origin} ${event.message.id}` : event.reason,
    );
    expect(outcomes).toEqual(['Ann 7', 'duplicate', 'Ann 8', 'Bob 7', 'Ann 7']);
  });

  test("other origins' messages do not displace an ID from the deduplication cache, up to the total limit", () => {
    const filter = new DuplicateFilter();
    const isDuplicate = (origin: string, id: number) => filter.isDuplicate(privateMessage(origin, id, 'hi', 'Me', 5));
    isDuplicate('Ann', 1);
    for (let id = 1; id <= 2 * LIMITS.privateMessageIds; id++) isDuplicate('Bob', id);
    expect(isDuplicate('Ann', 1)).toBe(true);
    for (let origin = 0; origin < LIMITS.totalPrivateMessageIds / 16; origin++) isDuplicate(`n${origin}`, 1);
    expect(isDuplicate('Ann', 1)).toBe(false);
  });

  test('the deduplication cache for private messages evicts its oldest ID when it is full', () => {
    const node = nodeWithRoutes();
    for (let id = 1; id <= LIMITS.privateMessageIds + 1; id++)
      node.receive(a, privateMessage('Ann', id, 'hi', 'Me', 5));
    node.takeEvents();
    expect(node.receive(a, privateMessage('Ann', 1, 'hi', 'Me', 5)).takeEvents('private')).toHaveLength(1);
    expect(node.receive(a, privateMessage('Ann', 3, 'hi', 'Me', 5)).takeEvents('private')).toHaveLength(0);
  });
});

describe('forwarding private messages', () => {
  test('a private message for another node is forwarded with a decremented hop limit and is not logged', () => {
    const node = nodeWithRoutes();
    const before = node.node.log.end;
    expect(node.receive(a, privateMessage('Ann', 7, 'hi', 'Bob', 4)).takeSent()).toMatchObject([
      { packet: privateMessage('Ann', 7, 'hi', 'Bob', 3), to: b },
    ]);
    expect(node.node.log.end).toBe(before);
    expect(node.takeEvents('private')).toEqual([]);
  });

  test('forwarding caps the hop limit and drops a private message whose hop limit is 0', () => {
    const node = nodeWithRoutes().receive(
      a,
      ...[2 ** 32 - 1, 1, 0].map((hops) => privateMessage('Ann', 0, 'hi', 'Bob', hops)),
    );
    expect(node.takePackets('private').map((one) => one.packet.hopLimit)).toEqual([LIMITS.hops - 1, 0]);
    expect(dropsOf(node)).toEqual(['hop-limit']);
  });

  test('a private message for an unknown destination starts a route discovery', () => {
    const node = nodeWithRoutes().receive(a, privateMessage('Ann', 0, 'hi', 'Absent', 5));
    expect(node.takeSent()).toMatchObject(
      [a, b].map((to) => ({ packet: { kind: 'routeRequest', destination: 'Absent' }, to })),
    );
  });

  test.each([privateMessage('', 0, 'hi', 'Bob', 5), privateMessage('Ann', 0, 'hi', '', 5)])(
    'a private message with an empty origin or destination is dropped: %j',
    (message) => {
      const node = nodeWithRoutes().receive(a, message);
      expect(node.takeSent()).toEqual([]);
      expect(dropsOf(node)).toEqual(['bad-name']);
    },
  );
});

describe('private messages among course nodes', () => {
  test('a private message is sent to the next hop with a decremented hop limit and ID 0', () => {
    const node = nodeWithRoutes(COURSE);
    node.run((core) => core.services.sendPrivate('hi', 'Ann'));
    expect(node.takeSent()).toEqual([{ packet: privateMessage('Me', 0, 'hi', 'Ann', 9), to: a }]);
  });

  test('a private message for another node is forwarded with a decremented hop limit and is not logged', () => {
    const node = nodeWithRoutes(COURSE);
    const before = node.node.log.end;
    expect(node.receive(a, privateMessage('Ann', 0, 'hi', 'Bob', 4)).takeSent()).toEqual([
      { packet: privateMessage('Ann', 0, 'hi', 'Bob', 3), to: b },
    ]);
    expect(node.node.log.end).toBe(before);
    expect(node.takeEvents('private')).toEqual([]);
  });

  test('a private message for an unknown destination is dropped with reason no-route', () => {
    const node = nodeWithRoutes(COURSE).receive(a, privateMessage('Ann', 0, 'hi', 'Absent', 5));
    expect(node.takeSent()).toEqual([]);
    expect(dropsOf(node)).toEqual(['no-route']);
  });

  test('a forwarded private message keeps its ID only if the next hop supports deduplication', () => {
    const node = new CourseHarness({ peers: [a, b], settings: { extensions: 1 } })
      .receive(b, status([], ALL_ORIGINS, Capability.bundles))
      .receive(b, rumor('Bob', 1, 'x'))
      .receive(a, rumor('Ann', 1, 'x'));
    node
      .clear()
      .receive(a, privateMessage('Ann', 7, 'hi', 'Bob', 5))
      .receive(b, privateMessage('Bob', 8, 'hi', 'Ann', 5));
    expect(node.takePackets('private').map((one) => [one.to, one.packet.id])).toEqual([
      [b, 7],
      [a, 0],
    ]);
  });
});

test('each private message gets a distinct nonzero ID', () => {
  const node = new NodeHarness({ peers: [a] }).receive(a, rumorFrom('Ann', 1, 'x'));
  node.takeSent();
  // The peer sends no reports, so the messages must fit in the initial window.
  for (let count = 0; count < 10; count++) node.run((core) => core.services.sendPrivate('hi', 'Ann'));
  const ids = node.takePackets('private').map((one) => one.packet.id);
  expect(new Set(ids).size).toBe(10);
  expect(ids).not.toContain(0);
});

test('sendPrivate fails with NO_ROUTE in simple broadcast mode', () => {
  const node = new NodeHarness({ peers: [a], simple: true });
  expect(() => node.run((core) => core.services.sendPrivate('hi', 'Ann'))).toThrow(
    expect.objectContaining({ code: 'NO_ROUTE' }),
  );
  expect(node.takeSent()).toEqual([]);
});
