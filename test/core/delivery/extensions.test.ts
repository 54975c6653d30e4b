// Tests capability negotiation and partial version vectors (section X of docs/reference/extensions.md). Most tests run
// the course mode, because only its peers can lack extensions, and the tree strategy acknowledges with tree entries.

import { describe, expect, test } from 'vitest';
import {
  Capability,
  fingerprintPacket,
  LISTED_ORIGINS,
  rumor,
  type Status,
  type StatusScope,
  status,
  want,
} from '../../../src/core/protocol/packet.js';
import {
  CourseHarness,
  courseVector,
  DEFAULT_CAPABILITIES,
  formatRumor,
  MODES,
  NodeHarness,
  peer,
} from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];
/** Builds a Status from a peer that supports bundles. */
const extendedStatus = (scope: StatusScope | undefined, ...entries: readonly (string | number)[]) =>
  status(courseVector(...entries).want, scope, Capability.bundles);

/** Returns a node with extensions enabled that has received Ann's rumors 1 to 3 and Bob's rumor 1 from `b`. */
function nodeWithRumors(settings = {}): NodeHarness {
  const node = new CourseHarness({ peers: [b], settings: { coin: 0, extensions: 1, ackDelay: 0, ...settings } });
  node.receive(b, rumor('Ann', 1, 'x'), rumor('Ann', 2, 'y'), rumor('Ann', 3, 'z'), rumor('Bob', 1, 'w'));
  return node.clear();
}

describe('capabilities', () => {
  test('a default node announces the standard capabilities and the tree strategy', () => {
    const [sent] = new NodeHarness({ peers: [a], settings: { antiEntropy: 1_000 } }).wait(1_500).takeStatuses();
    expect(sent?.status.capabilities).toBe(DEFAULT_CAPABILITIES);
  });

  test('a node assumes only the capabilities of protocol version 1, whatever it announces itself', () => {
    // N6 fixes this value. Do not update it for a new capability.
    const assumed = 0x69;
    expect(new NodeHarness({ peers: [a] }).receive(a, status([])).node.peers.find(a)?.capabilities).toBe(assumed);
    const courseNode = nodeWithRumors().receive(b, { kind: 'checkpoint', number: 1, entries: [] });
    expect(courseNode.node.peers.find(b)?.capabilities).toBe(assumed);
  });

  test("a Status packet announces the node's capabilities unless extensions are disabled", () => {
    const announced = (extensions: number) =>
      new CourseHarness({ settings: { extensions } }).receive(a, rumor('Ann', 1, 'x')).takeStatuses()[0]?.status;
    expect(announced(1)?.capabilities).toBe(
      Capability.bundles | Capability.routes | Capability.history | Capability.fragments,
    );
    expect(announced(0)?.capabilities).toBe(0);
  });

  test("a node takes a peer's capabilities from its last Status packet and ignores them if extensions are disabled", () => {
    const node = nodeWithRumors().receive(a, extendedStatus(undefined));
    expect(node.node.peers.hasCapability(a, Capability.bundles)).toBe(true);
    expect(node.receive(a, courseVector()).node.peers.hasCapability(a, Capability.bundles)).toBe(false);
    expect(
      nodeWithRumors({ extensions: 0 })
        .receive(a, extendedStatus(undefined))
        .node.peers.hasCapability(a, Capability.bundles),
    ).toBe(false);
  });
});

describe.each(MODES)(
  'Status packets with a partial version vector in the $name mode',
  ({ Harness, originOf, rumorFrom, vector }) => {
    function rumorsSentFor(scope: StatusScope, ...entries: readonly (string | number)[]): readonly string[] {
      const node = new Harness({ peers: [b], settings: { coin: 0, extensions: true } });
      node
        .receive(b, ...[1, 2, 3].map((id) => rumorFrom('Ann', id, 'x')), rumorFrom('Bob', 1, 'w'))
        .wait(1_000)
        .meet(a)
        .clear();
      node.receive(a, status(vector(...entries).want, scope, DEFAULT_CAPABILITIES));
      return node.takeRumors().map((one) => formatRumor(one.rumor));
    }

    test('a Status packet that covers only the origins it lists does not cause rumors from other origins to be sent', () => {
      expect(rumorsSentFor(LISTED_ORIGINS, 'Ann', 2)).toEqual(['Ann 2', 'Ann 3']);
      expect(rumorsSentFor(LISTED_ORIGINS, 'Bob', 2)).toEqual([]);
    });

    test('a Status packet that covers a range of origin names causes only rumors from that range to be sent', () => {
      expect(rumorsSentFor({ kind: 'range', after: originOf('Ann'), upTo: undefined }, 'Bob', 1)).toEqual(['Bob 1']);
      expect(rumorsSentFor({ kind: 'range', after: '', upTo: originOf('Ann') })).toEqual(['Ann 1', 'Ann 2', 'Ann 3']);
      expect(rumorsSentFor({ kind: 'range', after: originOf('Bob'), upTo: undefined })).toEqual([]);
    });
  },
);

describe('peers that accept several packets bundled in one datagram', () => {
  test('an acknowledgment contains the full version vector if the vector is small', () => {
    const node = nodeWithRumors()
      .receive(a, extendedStatus(undefined, 'Ann', 4, 'Bob', 2))
      .clear();
    const [answer] = node.receive(a, rumor('Zoe', 1, 'v')).takeStatuses();
    expect(answer).toMatchObject({
      to: a,
      status: { scope: { kind: 'all' }, want: courseVector('Ann', 4, 'Bob', 2, 'Zoe', 2).want },
    });
  });

  test('a node under heavy load lists only the origins of the received rumors in its acknowledgment', () => {
    const node = nodeWithRumors().receive(a, extendedStatus(undefined, 'Ann', 4, 'Bob', 2));
    node.receive(b, ...Array.from({ length: 100 }, (_, at) => rumor('Kim', at + 1, 'x'))).takeSent();
    const [answer] = node.receive(a, rumor('Zoe', 1, 'v')).takeStatuses();
    expect(answer).toMatchObject({ to: a, status: { scope: LISTED_ORIGINS, want: [want('Zoe', 2)] } });
  });

  test('an acknowledgment lists the recently changed origins if the version vector is large', () => {
    const node = nodeWithRumors().receive(a, extendedStatus(undefined, 'Ann', 4, 'Bob', 2));
    const origin = (at: number) => `an origin with a name of some length, number ${at}`;
    for (let at = 0; at < 300; at++) node.wait(10).receive(b, rumor(origin(at), 1, 'x'));
    node.takeSent();
    const [answer] = node.receive(a, rumor('Zoe', 1, 'v')).takeStatuses();
    const named = answer?.status.want.map(({ identifier }) => identifier) ?? [];
    expect(answer?.status.scope).toEqual(LISTED_ORIGINS);
    expect(named).toEqual(expect.arrayContaining(['Zoe', origin(299), origin(250)]));
    expect(named).not.toContain(origin(150));
  });

  test('a node under heavy load delays its acknowledgment so that one Status packet covers several rumors', () => {
    const burst = Array.from({ length: 100 }, (_, at) => rumor('Bea', at + 1, 'x'));
    const node = nodeWithRumors({ ackDelay: 2 }).receive(a, extendedStatus(undefined, 'Ann', 4, 'Bob', 2));
    const answersIn = (ms: number) => node.wait(ms).takeStatuses();
    node.clear().receive(a, rumor('Zoe', 1, 'v'));
    expect(node.takeStatuses()).toHaveLength(1);
    node
      .receive(b, ...burst)
      .clear()
      .receive(a, rumor('Zoe', 2, 'u'))
      .wait(1)
      .receive(a, rumor('Zoe', 3, 'w'));
    expect(node.takeStatuses()).toEqual([]);
    expect(answersIn(1)).toMatchObject([{ status: { want: courseVector('Zoe', 4).want } }]);
  });

  test('a node uses a larger send window for a peer that supports packet bundling', () => {
    const many = Array.from({ length: 100 }, (_, at) => rumor('Zoe', at + 1, 'x'));
    const node = nodeWithRumors()
      .receive(b, ...many)
      .clear();
    expect(node.receive(a, extendedStatus(undefined, 'Ann', 4, 'Bob', 2)).takeRumors()).toHaveLength(100);
  });

  test('a node includes its full version vector in acknowledgments to a peer without protocol extensions', () => {
    const [answer] = nodeWithRumors()
      .receive(a, rumor('Zoe', 1, 'v'))
      .takeStatuses();
    expect(answer?.status).toMatchObject({
      scope: { kind: 'all' },
      want: courseVector('Ann', 4, 'Bob', 2, 'Zoe', 2).want,
    });
  });
});

describe('oversized version vectors', () => {
  const NAMES = Array.from({ length: 200 }, (_, at) => `origin-${String(at).padStart(4, '0')}`);

  /** Returns a node that has 200 origins and limits each Status to 1,000 bytes. */
  function nodeWithLargeVector(): NodeHarness {
    const node = new CourseHarness({
      settings: { coin: 0, extensions: 1, antiEntropy: 1_000, maxStatusBytes: 1_000, maxStatusPartBytes: 1_000 },
    });
    node.receive(a, extendedStatus(undefined));
    node.receive(b, ...NAMES.map((name) => rumor(name, 1, 'x')));
    node.takeSent();
    return node;
  }

  /** Advances time until the node sends Statuses, and returns them. */
  function nextStatuses(node: NodeHarness): readonly Status[] {
    for (;;) {
      const sent = node.wait(node.node.nextDeadline - node.now).takeStatuses();
      if (sent.length > 0) return sent.map(({ status: one }) => one);
    }
  }

  test('an oversized version vector is sent as a fingerprint, then in parts if the fingerprints differ', () => {
    const node = nodeWithLargeVector();
    node.node.removePeer(b);
    expect(node.wait(node.node.nextAntiEntropy - node.now).takeSent()).toMatchObject([
      { packet: { status: { want: [] }, fingerprints: { ranges: [{ after: '', upTo: undefined }] } } },
    ]);
    const differing = {
      salt: 1,
      ranges: NAMES.map((upTo, at) => ({ after: NAMES[at - 1] ?? '', upTo, fingerprint: 0 })),
    };
    const listed = new Set<string>();
    for (let period = 0; period < 20; period++) {
      node.wait(1_000).receive(a, fingerprintPacket(differing, Capability.bundles));
      for (const { status: part } of node.takeStatuses())
        for (const { identifier } of part.want) listed.add(identifier);
    }
    expect([...listed].toSorted()).toEqual(NAMES);
  });

  test('an oversized version vector is truncated for a peer that does not support partial version vectors', () => {
    const node = nodeWithLargeVector();
    node.node.removePeer(a);
    const statuses = nextStatuses(node);
    expect(statuses).toHaveLength(1);
    expect(statuses[0]?.want.length).toBeLessThan(NAMES.length);
    // The Status is marked as partial in case the peer supports extensions but has not announced them yet.
    expect(statuses[0]?.scope).toEqual({ kind: 'listed' });
  });
});
