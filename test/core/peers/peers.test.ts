// Tests peer discovery, eviction, address validation and the amplification limit (section P of
// docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import {
  dataReply,
  dataRequest,
  isRumor,
  LISTED_ORIGINS,
  routeRumor,
  rumor,
  searchRequest,
  status,
} from '../../../src/core/protocol/packet.js';
import { encodedSize } from '../../../src/wire/codec.js';
import {
  COURSE,
  CourseHarness,
  courseVector,
  DEFAULT,
  DEFAULT_CAPABILITIES,
  dropsOf,
  formatRumor,
  MODES,
  NodeHarness,
  peer,
  rumorFrom,
  rumorsOf,
  SELF,
  type TestMode,
  vector,
} from '../node-harness.js';

const [a, b, c] = [peer(1), peer(2), peer(3)];
const addresses = (node: NodeHarness) =>
  node.node.listPeers().map((info) => `${info.peer.port}${info.configured ? ' configured' : ''}`);

test('the sender of a valid packet is added to the peer list after the configured peers', () => {
  const node = new NodeHarness({ peers: [c] })
    .receive(a, vector())
    .receive(b, rumorFrom('Ann', 1, 'x'))
    .receive(a, vector());
  expect(addresses(node)).toEqual(['3 configured', '1', '2']);
  expect(node.takeEvents('peer-discovered').map((event) => event.peer)).toEqual([a, b]);
});

test('a node sends rumors to discovered peers', () => {
  expect(rumorsOf(new NodeHarness().meet(a).publish('x'))).toEqual(['Me 1 to 1']);
});

test("the peer list ignores duplicates and the node's own address", () => {
  const node = new NodeHarness({ peers: [a, SELF, a] });
  expect(node.node.addPeer(SELF)).toBeUndefined();
  expect(addresses(node)).toEqual(['1 configured']);
});

test('addPeer promotes a discovered peer to a configured peer', () => {
  const node = new NodeHarness({ peers: [c] }).receive(a, vector()).receive(b, vector());
  node.node.addPeer(b);
  expect(addresses(node)).toEqual(['3 configured', '2 configured', '1']);
});

test('a removed peer receives nothing and is rediscovered when it sends a packet', () => {
  const node = new NodeHarness({ peers: [a] }).publish('x');
  expect(node.node.removePeer(a)).toBe(true);
  expect(node.node.removePeer(a)).toBe(false);
  node.takeSent();
  expect(node.publish('y').wait(60_000).takeSent()).toEqual([]);
  expect(addresses(node.receive(a, vector()))).toEqual(['1']);
});

test('a full peer table evicts the discovered peer that has been silent the longest', () => {
  const node = new NodeHarness({ peers: [c] });
  for (let i = 0; i < LIMITS.discoveredPeers; i++) node.receive(peer(10_000 + i), vector()).wait(1);
  node.receive(peer(10_000), vector()).wait(1).receive(a, vector());
  const list = addresses(node);
  expect(list).toHaveLength(LIMITS.discoveredPeers + 1);
  expect(list[0]).toBe('3 configured');
  expect(list).toContain('10000');
  expect(list).not.toContain('10001');
  expect(list).toContain('1');
});

test('a full peer table evicts the least recently active peers first, skipping peers that have since been configured or removed', () => {
  const node = new NodeHarness({ peers: [c] });
  for (let i = 0; i < LIMITS.discoveredPeers; i++) node.receive(peer(10_000 + i), vector()).wait(1);
  node.receive(a, vector()).wait(1).receive(peer(10_001), vector()).wait(1);
  node.node.addPeer(peer(10_002));
  node.node.removePeer(peer(10_003));
  node.takeEvents('peer-removed');
  for (let i = 0; i < 2 * LIMITS.discoveredPeers; i++) node.receive(peer(20_000 + i), vector()).wait(1);
  const dropped = node.takeEvents('peer-removed').map((event) => event.peer.port);
  const silent = Array.from({ length: LIMITS.discoveredPeers - 4 }, (_, i) => 10_004 + i);
  expect(dropped.slice(0, silent.length + 3)).toEqual([...silent, 1, 10_001, 20_000]);
  expect(addresses(node).slice(0, 2)).toEqual(['3 configured', '10002 configured']);
});

test('a long peer list stays consistent when peers are added and removed', () => {
  const many = Array.from({ length: 200 }, (_, at) => peer(100 + at));
  const node = new NodeHarness({ peers: many }).receive(peer(150), vector()).receive(a, vector());
  expect([node.node.removePeer(peer(160)), node.node.removePeer(peer(160))]).toEqual([true, false]);
  for (const added of [peer(170), a, b]) node.node.addPeer(added);
  node.receive(peer(160), vector()).receive(peer(180), vector()).receive(b, vector());
  const configured = [...many.map(({ port }) => port).filter((port) => port !== 160), 1, 2];
  expect(addresses(node)).toEqual([...configured.map((port) => `${port} configured`), '160']);
});

test('anti-entropy rarely chooses a discovered peer that has been silent for many periods in the course mode', () => {
  const settings = { antiEntropy: 1_000, antiEntropyJitter: 0, peerIdlePeriods: 10 };
  const node = new CourseHarness({ peers: [b, c], settings }).receive(a, courseVector()).clear();
  const countToDiscovered = (ms: number) => {
    const statuses = node.wait(ms).takeStatuses();
    return statuses.filter(({ to }) => to === a).length;
  };
  const [early, late] = [countToDiscovered(10_000), (node.wait(990_000), node.takeSent(), countToDiscovered(300_000))];
  expect(early).toBeGreaterThan(0);
  expect(late / 300).toBeLessThan(0.03);
});

test("listPeers reports each peer's last receive time and dialect in the course mode", () => {
  const node = new CourseHarness({ peers: [a, b] }).wait(70).receive(a, courseVector());
  node.receive(c, { ...courseVector(), dialect: 'reference' });
  const states = node.node.listPeers().map(({ heardAt, dialect }) => [heardAt, dialect]);
  expect(states).toEqual([
    [70, 'course'],
    [undefined, undefined],
    [70, 'reference'],
  ]);
});

describe('the anti-amplification limit', () => {
  const [configuredPeer, unvalidated] = [peer(1), peer(2)];

  /** The payload is sized so that an empty Status earns enough amplification budget for one rumor but not for two. */
  const TEXT = 'x'.repeat(40);

  /** Returns a node with the amplification limit enabled that has received Ann's rumors 1 to 20 from its only peer. */
  function guardedNode({ Harness, rumorFrom }: TestMode, text = TEXT): NodeHarness {
    const node = new Harness({
      peers: [configuredPeer],
      settings: { coin: 0, amplificationLimit: 3 },
    });
    node.receive(configuredPeer, ...Array.from({ length: 20 }, (_, at) => rumorFrom('Ann', at + 1, text)));
    return node.clear();
  }

  /** Returns a node with the amplification limit enabled, 1 ms after an unvalidated peer has sent it a rumor. */
  function nodeAfterFirstContact(mode: TestMode, text = 'x'): NodeHarness {
    const node = guardedNode(mode).receive(unvalidated, mode.rumorFrom('Zoe', 1, text));
    return node.wait(1).clear();
  }

  /** Returns the rumor label or packet kind of each packet that was sent to the unvalidated peer. */
  function sentTo(node: NodeHarness): readonly string[] {
    return node
      .takeSent()
      .flatMap(({ packet, to }) => (to !== unvalidated ? [] : isRumor(packet) ? formatRumor(packet) : packet.kind));
  }

  describe('course nodes whose address has not been validated', () => {
    test('an unvalidated peer receives its first missing rumor immediately and no retransmissions', () => {
      const node = guardedNode(COURSE).receive(unvalidated, courseVector());
      expect(sentTo(node)).toEqual(['Ann 1']);
      expect(sentTo(node.wait(60_000))).toEqual([]);
    });

    test('a new peer receives a full send window of rumors after it acknowledges the first rumor', () => {
      const node = guardedNode(COURSE).receive(unvalidated, courseVector()).wait(1).clear();
      expect(sentTo(node.receive(unvalidated, courseVector('Ann', 2)))).toHaveLength(8);
    });

    test('a node sends only one new rumor to an unvalidated peer that has sent it only one short rumor', () => {
      const node = nodeAfterFirstContact(COURSE, 'here I am');
      const sent = () => sentTo(node).filter((each) => each !== 'status');
      for (let id = 21; id <= 30; id++) node.receive(configuredPeer, rumor('Ann', id, TEXT)).wait(1);
      expect(sent()).toHaveLength(1);
      expect(sentTo(node.wait(60_000)).filter((each) => each !== 'status')).toEqual([]);
    });

    test('a peer can validate its address by acknowledging a rumor other than the latest one', () => {
      const node = guardedNode(COURSE)
        .receive(unvalidated, courseVector())
        .wait(1)
        .receive(unvalidated, courseVector())
        .wait(1)
        .clear();
      expect(sentTo(node.receive(unvalidated, courseVector('Ann', 2))).length).toBeGreaterThan(1);
    });

    test('a peer stays unvalidated if it acknowledges rumors that were never sent to it', () => {
      const node = guardedNode(COURSE).receive(unvalidated, courseVector()).wait(1).clear();
      expect(sentTo(node.receive(unvalidated, courseVector('Ann', 15)))).toHaveLength(1);
    });

    test.each([
      [100, 1],
      [1_000, 19],
    ])('an unvalidated peer receives a %i-character rumor after answering %i Status pings', (characters, times) => {
      const node = guardedNode(COURSE, 'x'.repeat(characters));
      const answer = () => sentTo(node.wait(1).receive(unvalidated, courseVector()));
      let pings = 0;
      for (let sent = answer(); !sent.includes('Ann 1'); sent = sent.flatMap(answer)) pings += sent.length;
      expect(pings).toBe(times);
    });

    test('an unvalidated peer receives a Status packet instead of a new rumor that would exceed the anti-amplification limit', () => {
      const node = nodeAfterFirstContact(COURSE);
      node.receive(configuredPeer, rumor('Ann', 21, 'x'.repeat(1_000)));
      expect(node.takeStatuses().filter(({ to }) => to === unvalidated)).toMatchObject([
        { status: courseVector('Ann', 22) },
      ]);
    });

    test('an acknowledgment to an unvalidated peer is truncated to stay within the anti-amplification limit', () => {
      const node = guardedNode(COURSE);
      for (let at = 0; at < 500; at++) node.receive(configuredPeer, rumor(`origin ${at}`, 1, 'x'));
      const [answer] = node
        .clear()
        .receive(unvalidated, rumor('Zoe', 1, 'x'))
        .takeStatuses();
      expect(answer?.status.want[0]).toEqual({ identifier: 'Zoe', nextId: 2 });
      expect(encodedSize(answer?.status ?? courseVector())).toBeLessThan(50);
    });

    test('a node stores a route rumor from an unvalidated peer of unknown implementation only after receiving it four times', () => {
      const node = guardedNode(COURSE).receive(unvalidated, rumor('Zoe', 1, 'x'));
      const nextIds = Array.from({ length: 4 }, () =>
        node.wait(1).receive(unvalidated, routeRumor('Zoe', 2)).node.nextId('Zoe'),
      );
      expect(nextIds).toEqual([2, 2, 2, 3]);
    });

    test('addPeer lifts the anti-amplification limit for an unvalidated peer', () => {
      const node = guardedNode(COURSE).receive(unvalidated, courseVector());
      node.run((core) => core.addPeer(unvalidated));
      expect(sentTo(node.wait(2_000).clear().receive(unvalidated, courseVector()))).toHaveLength(8);
    });

    test("a node serves a peer's requests once the peer has validated its address by acknowledging a rumor", () => {
      const request = searchRequest('Ann', 9, ['*']);
      const node = guardedNode(COURSE).receive(unvalidated, request);
      expect(sentTo(node)).toEqual(['Ann 20']);
      node.wait(1_000).receive(unvalidated, courseVector('Ann', 21)).clear();
      expect(node.receive(unvalidated, request).takeSent()).toMatchObject([
        { packet: { kind: 'searchRequest' }, to: configuredPeer },
      ]);
    });
  });

  describe.each(MODES)('unvalidated peers in the $name mode', (mode) => {
    const { rumorFrom, vector } = mode;

    test.each([1, 50])(
      'each unvalidated peer delays at most one rumor to a configured peer, even after sending a large packet (%i peers)',
      (peerCount) => {
        const node = guardedNode(mode);
        for (let at = 0; at < peerCount; at++) node.receive(peer(10 + at), rumorFrom('Zoe', 1, 'x'.repeat(8_000)));
        const isLate = (id: number) => {
          const sent = rumorsOf(node.wait(1).clear().publish('x'));
          node.receive(configuredPeer, vector('Ann', 21, 'Zoe', 2, 'Me', id + 1));
          return !sent.includes(`Me ${id} to 1`);
        };
        expect(Array.from({ length: 200 }, (_, at) => at + 1).filter(isLate).length).toBeLessThanOrEqual(peerCount);
      },
    );

    test('a node sends nothing to an unvalidated peer that it has evicted, even when it later accepts a buffered rumor from that peer', () => {
      const node = guardedNode(mode).receive(unvalidated, rumorFrom('Zoe', 2, 'too early'));
      for (let other = 0; other < LIMITS.discoveredPeers; other++) node.receive(peer(10 + other), vector());
      node.clear();
      expect(sentTo(node.receive(configuredPeer, rumorFrom('Zoe', 1, 'x')).wait(1))).toEqual([]);
      expect(node.nextId('Zoe')).toBe(3);
    });

    test('an unvalidated peer receives one file block per request, subject to a shared rate limit', () => {
      const node = nodeAfterFirstContact(mode);
      const block = dataReply('Ann', 'Zoe', 9, new Uint8Array(32), new Uint8Array(8_192));
      const request = dataRequest('Zoe', 'Ann', 9, new Uint8Array(32));
      const blocksFor = (requests: number) => {
        for (let at = 0; at < requests; at++) node.receive(unvalidated, request).receive(configuredPeer, block, block);
        return sentTo(node).length;
      };
      expect(blocksFor(1)).toBe(1);
      expect(blocksFor(1_000)).toBeLessThan(5 * LIMITS.unvalidatedBlockRate);
    });

    test('an unvalidated peer cannot redirect the replies to its requests to other peers', () => {
      const node = guardedNode(mode);
      node
        .receive(unvalidated, searchRequest('Ann', 9, ['*']))
        .receive(unvalidated, dataRequest('Ann', 'Me', 9, new Uint8Array(32)));
      expect(node.takeSent().filter(({ to }) => to !== unvalidated)).toEqual([]);
      expect(dropsOf(node)).toEqual(['no-route', 'no-route']);
    });
  });

  test("a node sends an unvalidated peer the newest rumor of the requester's latest epoch", () => {
    const node = guardedNode(DEFAULT).receive(unvalidated, dataRequest('Ann', 'Me', 9, new Uint8Array(32)));
    expect(rumorsOf(node)).toEqual(['Ann 20 to 2']);
  });

  describe('address validation challenges', () => {
    /**
     * Answers the node's challenge with the result of `answer`, then sends an empty Status. Returns the packets that
     * the node sends in reply.
     */
    function sentAfter(answer: (challenge: number) => number): readonly string[] {
      const node = guardedNode(DEFAULT).receive(unvalidated, vector('Ann', 21));
      const challenge = node.takePackets('challenge')[0]?.packet.challenge ?? 0;
      expect(challenge).toBeGreaterThan(0);
      node.wait(1).receive(unvalidated, {
        kind: 'challengeResponse',
        response: answer(challenge),
        status: status([], LISTED_ORIGINS, DEFAULT_CAPABILITIES),
      });
      return sentTo(node.wait(1_000).clear().receive(unvalidated, vector()));
    }

    test("a peer's address is validated when the peer echoes the node's challenge", () => {
      expect(sentAfter((challenge) => challenge).filter((sent) => sent.startsWith('Ann'))).toHaveLength(20);
    });

    test("a peer's address stays unvalidated if the peer echoes the wrong challenge", () => {
      expect(sentAfter((challenge) => (challenge % 1_000) + 1).length).toBeLessThanOrEqual(3);
    });
  });

  test('a node echoes an address validation challenge from a peer', () => {
    const node = new NodeHarness({ peers: [configuredPeer] }).receive(configuredPeer, {
      kind: 'challenge',
      challenge: 7,
      status: status([], LISTED_ORIGINS, DEFAULT_CAPABILITIES),
    });
    expect(node.takePackets('challengeResponse')).toMatchObject([
      { to: configuredPeer, packet: { kind: 'challengeResponse', response: 7, status: { want: [] } } },
    ]);
  });
});

test('unvalidated and removed course nodes do not count as replicas of a message', () => {
  const node = new CourseHarness({ peers: [a], settings: { amplificationLimit: 3 } }).publish('x');
  const replicas = node.node.progress.requestReplicas({ origin: 'Me', firstId: 1, lastId: 1, digest: 0 });
  node.receive(b, courseVector('Me', 2));
  expect(replicas.count()).toBe(0);
  node.receive(a, courseVector('Me', 2));
  expect(replicas.count()).toBe(1);
  node.run((core) => core.removePeer(a));
  expect(replicas.count()).toBe(0);
});
