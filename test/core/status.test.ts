// Tests how a node compares a peer's Status with its own version vector (G9 to G16 in docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import { rumor } from '../../src/core/protocol/packet.js';
import { coinsOf, formatRumor, NodeHarness, peer, vector } from './node-harness.js';

const [a, b] = [peer(1), peer(2)];

/** Returns a node that has received Ann's rumors 1 to 3 and Bob's rumor 1 from `b` and is no longer mongering them. */
function nodeWithRumors(): NodeHarness {
  const node = new NodeHarness({ peers: [b], settings: { coin: 0 } });
  node.receive(b, rumor('Ann', 1, 'x'), rumor('Ann', 2, 'y'), rumor('Ann', 3, 'z'), rumor('Bob', 1, 'w'));
  return node.clear();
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
    const node = nodeWithRumors().receive(a, status);
    const sent = node.takeSent();
    expect(sent.every(({ to, packet }) => to === a && packet.kind === 'rumor')).toBe(true);
    expect(sent.map(({ packet }) => formatRumor(packet as ReturnType<typeof rumor>))).toEqual(expected);
  });

  test('a node sends a peer its missing rumors even if the peer is ahead on another origin', () => {
    const node = nodeWithRumors().receive(a, vector('Ann', 4, 'Zoe', 2));
    expect(node.takeSent().map(({ packet }) => packet.kind)).toEqual(['rumor']);
  });

  test('a node sends a peer its missing rumors even if the peer has a longer version vector', () => {
    expect(labels(nodeWithRumors().receive(a, vector('Ann', 4, 'Bob', 1, 'Zoe', 2, 'Yan', 2)))).toEqual(['Bob 1']);
  });

  test('sending a missing rumor emits a mongering event instead of an in-sync event', () => {
    const node = nodeWithRumors().receive(a, vector('Ann', 4));
    expect(node.takeEvents('mongering', 'in-sync')).toMatchObject([
      { kind: 'mongering', to: a, rumor: { origin: 'Bob', id: 1 } },
    ]);
  });

  test('a node flips the mongering coin when a lagging peer acknowledges each rumor that it was missing', () => {
    const node = nodeWithRumors().receive(a, vector('Ann', 2, 'Bob', 2));
    expect(coinsOf(node.clear().receive(a, vector('Ann', 4, 'Bob', 2)))).toEqual(['Ann 2', 'Ann 3']);
  });
});

describe('a peer that is ahead', () => {
  test.each([
    ['a later rumor', vector('Ann', 5, 'Bob', 2)],
    ['an unknown origin', vector('Ann', 4, 'Bob', 2, 'Zoe', 2)],
  ])('a node replies with only its own Status packet to a peer that has %s', (_what, status) => {
    const node = nodeWithRumors().receive(a, status);
    const sent = node.takeSent();
    expect(sent.map(({ packet, to }) => `${packet.kind} to ${to.port}`)).toEqual(['status to 1']);
    expect(sent[0]?.packet).toMatchObject({ want: vector('Ann', 4, 'Bob', 2).want });
    expect(node.takeEvents('in-sync')).toEqual([]);
  });

  test('a node rate-limits its replies to a flood of Status packets', () => {
    const node = nodeWithRumors();
    for (let i = 0; i < 50; i++) node.receive(a, vector('Ann', 9, 'Bob', 2)).wait(1);
    expect(node.takeStatuses()).toHaveLength(1);
    node.wait(100).receive(a, vector('Ann', 9, 'Bob', 2));
    expect(node.takeStatuses()).toHaveLength(1);
  });

  test('two nodes do not exchange Status packets forever if each advertises rumors that it cannot send', () => {
    const [left, right] = [new NodeHarness({ name: 'L', peers: [a] }), new NodeHarness({ name: 'R', peers: [a] })];
    let inbox = [vector('Ghost', 5)];
    let exchanged = 0;
    for (let step = 0; step < 1_000 && inbox.length > 0; step++) {
      const node = step % 2 === 0 ? left : right;
      for (const status of inbox) node.receive(a, status);
      inbox = node
        .takeStatuses()
        .map(({ status }) => vector(...status.want.flatMap((one) => [one.identifier, one.nextId]), 'Ghost', 5));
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
      const node = nodeWithRumors().receive(a, status);
      expect(node.takeSent()).toEqual([]);
      expect(node.takeEvents('in-sync')).toEqual([{ kind: 'in-sync', with: a }]);
    },
  );

  test('a node emits an in-sync event and does not reply when a Status packet acknowledges the last rumor in flight', () => {
    const node = new NodeHarness({ peers: [a], settings: { coin: 0 } }).publish('x');
    node.clear();
    expect(node.receive(a, vector('Me', 2)).takeSent()).toEqual([]);
    expect(node.takeEvents('in-sync')).toEqual([{ kind: 'in-sync', with: a }]);
  });

  test('two nodes without rumors are in sync', () => {
    expect(new NodeHarness().receive(a, vector()).takeEvents('in-sync')).toHaveLength(1);
  });
});
