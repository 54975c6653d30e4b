// Tests how a node compares a peer's Status with its own version vector (G9 to G16 in docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import { nodeNameOf } from '../../../src/core/protocol/epoch.js';
import { isStatusPacket, statusOf } from '../../../src/core/protocol/packet.js';
import {
  COURSE,
  coinsOf,
  courseVector,
  DEFAULT,
  formatRumor,
  MODES,
  type NodeHarness,
  originOf,
  peer,
  type rumorFrom,
  type TestMode,
  vector,
} from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];

/** Returns a node that has received Ann's rumors 1 to 3 and Bob's rumor 1 from `b` a second ago. */
function nodeWithRumors({ Harness, rumorFrom }: TestMode): NodeHarness {
  const node = new Harness({ peers: [b], settings: { coin: 0 } });
  node.receive(
    b,
    rumorFrom('Ann', 1, 'x'),
    rumorFrom('Ann', 2, 'y'),
    rumorFrom('Ann', 3, 'z'),
    rumorFrom('Bob', 1, 'w'),
  );
  return node.wait(1_000).meet(a).clear();
}

describe.each(MODES)('comparing version vectors in the $name mode', (mode) => {
  const { Harness, originOf, vector } = mode;

  /** Returns the sent packets, except for the empty Status with which a sender announces the node's capabilities. */
  function withoutAnnouncements(node: NodeHarness) {
    return node.takeSent().filter(({ packet }) => !isStatusPacket(packet) || statusOf(packet).want.length > 0);
  }

  const labels = (node: NodeHarness) => node.takeRumors().map(({ rumor: one }) => formatRumor(one));

  describe('a peer that is behind', () => {
    test.each([
      ['part of one origin', vector('Ann', 2, 'Bob', 2), ['Ann 2', 'Ann 3']],
      ['an unlisted origin', vector('Ann', 4), ['Bob 1']],
      ['everything', vector(), ['Ann 1', 'Ann 2', 'Ann 3', 'Bob 1']],
      ['everything (next IDs of 1)', vector('Ann', 1, 'Bob', 1), ['Ann 1', 'Ann 2', 'Ann 3', 'Bob 1']],
      ['everything (next IDs of 0)', vector('Bob', 0, 'Ann', 0), ['Bob 1', 'Ann 1', 'Ann 2', 'Ann 3']],
    ])('a peer that is missing %s receives the rumors in ID order and no Status packet', (_what, status, expected) => {
      const node = nodeWithRumors(mode).receive(a, status);
      const sent = withoutAnnouncements(node);
      expect(sent.every(({ to, packet }) => to === a && packet.kind === 'rumor')).toBe(true);
      expect(sent.map(({ packet }) => formatRumor(packet as ReturnType<typeof rumorFrom>))).toEqual(expected);
    });

    test('a node sends a peer its missing rumors even if the peer is ahead on another origin', () => {
      const node = nodeWithRumors(mode).receive(a, vector('Ann', 4, 'Zoe', 2));
      expect(withoutAnnouncements(node).map(({ packet }) => packet.kind)).toEqual(['rumor']);
    });

    test('a node sends a peer its missing rumors even if the peer has a longer version vector', () => {
      expect(labels(nodeWithRumors(mode).receive(a, vector('Ann', 4, 'Bob', 1, 'Zoe', 2, 'Yan', 2)))).toEqual([
        'Bob 1',
      ]);
    });

    test('sending a missing rumor emits a mongering event instead of an in-sync event', () => {
      const node = nodeWithRumors(mode).receive(a, vector('Ann', 4));
      expect(node.takeEvents('mongering', 'in-sync')).toMatchObject([
        { kind: 'mongering', to: a, rumor: { origin: originOf('Bob'), id: 1 } },
      ]);
    });
  });

  describe('a peer that is ahead', () => {
    test('two nodes do not exchange Status packets forever if each advertises rumors that it cannot send', () => {
      const [left, right] = [new Harness({ name: 'L', peers: [a] }), new Harness({ name: 'R', peers: [a] })];
      let inbox = [vector('Ghost', 5)];
      let exchanged = 0;
      for (let step = 0; step < 1_000 && inbox.length > 0; step++) {
        const node = step % 2 === 0 ? left : right;
        for (const status of inbox) node.receive(a, status);
        inbox = node
          .takeStatuses()
          .map(({ status }) =>
            vector(...status.want.flatMap((one) => [nodeNameOf(one.identifier), one.nextId]), 'Ghost', 5),
          );
        exchanged += inbox.length;
        for (const each of [left, right]) each.wait(1);
      }
      expect(exchanged).toBeLessThan(25);
    });
  });

  describe('a peer that is in sync', () => {
    test.each([
      ['in the same order', vector('Ann', 4, 'Bob', 2)],
      ['in a different order', vector('Bob', 2, 'Ann', 4)],
      ['with additional empty origins', vector('Ann', 4, 'Bob', 2, 'Zoe', 1, 'Yan', 0)],
    ])(
      'a node emits an in-sync event and does not reply when it receives an equal version vector %s',
      (_what, status) => {
        const node = nodeWithRumors(mode).receive(a, status);
        expect(node.takeSent()).toEqual([]);
        expect(node.takeEvents('in-sync')).toEqual([{ kind: 'in-sync', with: a }]);
      },
    );

    test('a node emits an in-sync event and does not reply when a Status packet acknowledges the last rumor in flight', () => {
      const node = new Harness({ peers: [a], settings: { coin: 0 } }).publish('x');
      node.clear();
      expect(node.receive(a, vector('Me', 2)).takeSent()).toEqual([]);
      expect(node.takeEvents('in-sync')).toEqual([{ kind: 'in-sync', with: a }]);
    });

    test('two nodes without rumors are in sync', () => {
      expect(new Harness().receive(a, vector()).takeEvents('in-sync')).toHaveLength(1);
    });
  });
});

describe('a default node that is behind', () => {
  test.each([
    ['a later rumor', vector('Ann', 5, 'Bob', 2), 'Ann', 4],
    ['an unknown origin', vector('Ann', 4, 'Bob', 2, 'Zoe', 2), 'Zoe', 1],
  ])('a node that lacks %s requests it once it can no longer be in transit', (_what, status, name, nextId) => {
    const node = nodeWithRumors(DEFAULT).receive(a, status);
    expect([node.wait(499).takeSent(), node.takeEvents('in-sync')]).toEqual([[], []]);
    expect(node.wait(1).takeSent()).toMatchObject([
      { to: a, packet: { entries: [{ origin: originOf(name), nextId, isWanted: true }] } },
    ]);
  });

  test('a flood of Status packets causes only one request', () => {
    const node = nodeWithRumors(DEFAULT);
    for (let i = 0; i < 50; i++) node.receive(a, vector('Ann', 9, 'Bob', 2)).wait(1);
    expect(node.wait(500).takeSent()).toHaveLength(1);
  });
});

describe('the replies of a node in the course mode', () => {
  test('a node flips the mongering coin when a lagging peer acknowledges each rumor that it was missing', () => {
    const node = nodeWithRumors(COURSE).receive(a, courseVector('Ann', 2, 'Bob', 2));
    expect(coinsOf(node.clear().receive(a, courseVector('Ann', 4, 'Bob', 2)))).toEqual(['Ann 2', 'Ann 3']);
  });

  test.each([
    ['a later rumor', courseVector('Ann', 5, 'Bob', 2)],
    ['an unknown origin', courseVector('Ann', 4, 'Bob', 2, 'Zoe', 2)],
  ])('a node replies with only its own Status packet to a peer that has %s', (_what, status) => {
    const node = nodeWithRumors(COURSE).receive(a, status);
    const sent = node.takeSent();
    expect(sent.map(({ packet, to }) => `${packet.kind} to ${to.port}`)).toEqual(['status to 1']);
    expect(sent[0]?.packet).toMatchObject({ want: courseVector('Ann', 4, 'Bob', 2).want });
    expect(node.takeEvents('in-sync')).toEqual([]);
  });

  test('a node rate-limits its replies to a flood of Status packets', () => {
    const node = nodeWithRumors(COURSE);
    for (let i = 0; i < 50; i++) node.receive(a, courseVector('Ann', 9, 'Bob', 2)).wait(1);
    expect(node.takeStatuses()).toHaveLength(1);
    node.wait(100).receive(a, courseVector('Ann', 9, 'Bob', 2));
    expect(node.takeStatuses()).toHaveLength(1);
  });
});
