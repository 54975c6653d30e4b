// Tests range-based reconciliation of large version vectors (X18 to X20 in docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { VectorFingerprinter } from '../../../src/core/dissemination/reconciliation.js';
import type { Peer } from '../../../src/core/protocol/context.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import {
  type Fingerprints,
  fingerprintPacket,
  LISTED_ORIGINS,
  type Rumor,
  rumor,
  status,
} from '../../../src/core/protocol/packet.js';
import { DEFAULT_SETTINGS } from '../../../src/core/protocol/settings.js';
import { MessageLog } from '../../../src/core/rumors/log.js';
import { Origin } from '../../../src/core/rumors/origin.js';
import { encodedSize } from '../../../src/wire/codec.js';
import {
  CourseHarness,
  DEFAULT_CAPABILITIES,
  dropsOf,
  NodeHarness,
  originOf,
  peer,
  rumorFrom,
} from '../node-harness.js';

const [a, b, source] = [peer(1), peer(2), peer(3)];
const NAMES = Array.from({ length: 5_000 }, (_, at) => `origin-${at}`);
const ORIGINS = NAMES.map(originOf);
const STEP_MS = 5;
const SETTINGS = { ackDelay: 0, antiEntropyJitter: 0 } as const;

/**
 * Returns a node that has one rumor from each origin in `names`, plus the rumors in `more`. Its only peer, `other`,
 * supports fingerprints.
 */
function nodeWithOrigins(names: readonly string[], other: Peer, ...more: readonly Rumor[]): NodeHarness {
  const node = new NodeHarness({ peers: [source], settings: { ...SETTINGS, antiEntropy: other === b ? 1_000 : 0 } });
  node.receive(source, ...names.map((name) => rumorFrom(name, 1, 'x')), ...more);
  node.node.removePeer(source);
  node.node.addPeer(other);
  const content = status([], LISTED_ORIGINS, DEFAULT_CAPABILITIES);
  return node
    .receive(other, { kind: 'introduction', name: `n${other.port}`, wantsName: false, content })
    .wait(1_000)
    .clear();
}

/**
 * Runs one anti-entropy round of `first` and relays packets between the two nodes until the next round is due. Returns
 * the total number of packets and bytes.
 */
function exchange(first: NodeHarness, second: NodeHarness) {
  const sent = { packets: 0, bytes: 0 };
  first.wait(first.node.nextAntiEntropy - first.now);
  const end = first.node.nextAntiEntropy - STEP_MS;
  // Both clocks advance together, so that neither node finds an acknowledgment overdue that the other has yet to send.
  for (let [from, to, now] = [first, second, first.now]; now < end; [from, to] = [to, from], now += STEP_MS) {
    for (const node of [from, to]) node.wait(Math.max(0, now - node.now));
    const packets = from.takeSent().map(({ packet }) => packet);
    sent.packets += packets.length;
    sent.bytes += packets.reduce((sum, packet) => sum + encodedSize(packet), 0);
    if (packets.length > 0) to.receive(from === first ? a : b, ...packets);
  }
  return sent;
}

describe('reconciliation of version vectors with 5,000 origins', () => {
  test('two nodes with equal version vectors confirm that they are in sync with one 30-byte packet', {
    tags: ['slow'],
  }, () => {
    const [first, second] = [nodeWithOrigins(NAMES, b), nodeWithOrigins(NAMES.toReversed(), a)];
    const sent = exchange(first, second);
    expect(sent.packets).toBe(1);
    expect(sent.bytes).toBeLessThanOrEqual(30);
    expect(second.takeEvents('in-sync')).toEqual([{ kind: 'in-sync', with: a }]);
  });

  test.each([
    ['the initiator', 0],
    ['the responder', 1],
  ])(
    'version vector reconciliation takes at most nine packets to find, send and acknowledge the one rumor that %s is missing',
    (_, laggingIndex) => {
      const most = NAMES.filter((name) => name !== 'origin-4711');
      const nodes = [
        nodeWithOrigins(laggingIndex === 0 ? most : NAMES, b),
        nodeWithOrigins(laggingIndex === 1 ? most : NAMES, a),
      ] as const;
      const sent = exchange(...nodes);
      expect(nodes.map((node) => node.nextId('origin-4711'))).toEqual([2, 2]);
      expect(sent.packets).toBeLessThanOrEqual(9);
      expect(sent.bytes).toBeLessThan(2_500);
    },
  );

  test('version vector reconciliation finds the only origin that has a newer rumor', () => {
    const nodes = [nodeWithOrigins(NAMES, b, rumorFrom('origin-0', 2, 'news')), nodeWithOrigins(NAMES, a)] as const;
    exchange(...nodes);
    expect(nodes[1].log.at(-1)).toBe('origin-0 2 news');
  });

  test('two nodes in the course mode with equal version vectors exchange no rumors on first contact', () => {
    const [first, second] = [b, a].map((other) => {
      const node = new CourseHarness({
        peers: [source],
        settings: { ...SETTINGS, extensions: true, antiEntropy: 1_000 },
      });
      node.receive(source, ...NAMES.map((name) => rumor(name, 1, 'x')));
      node.node.removePeer(source);
      node.node.addPeer(other);
      return node.clear();
    }) as [NodeHarness, NodeHarness];
    first.wait(first.node.nextAntiEntropy - first.now);
    const sent = first.takeSent().map(({ packet }) => packet);
    expect(sent).toMatchObject([{ kind: 'status' }]);
    expect(second.receive(a, ...sent).takeRumors()).toEqual([]);
  });

  test('version vector fingerprints use a new salt after each change, so crafted origin names cannot hide a difference', () => {
    const node = nodeWithOrigins(NAMES, b);
    const salts = ['x', 'y', 'z'].map((name) => {
      node.receive(b, rumorFrom(name, 1, 'x'));
      return node.wait(5_000).takePackets('fingerprints').at(-1)?.packet.fingerprints.salt;
    });
    expect(new Set(salts).size).toBe(3);
  });

  test('an unchanged large version vector repeats its salt for 64 exchanges', () => {
    const sent = nodeWithOrigins(NAMES, b).wait(200_000).takePackets('fingerprints');
    const bySalt = Map.groupBy(sent, ({ packet: { fingerprints } }) => fingerprints.salt);
    expect(bySalt.size).toBeGreaterThan(1);
    expect(Math.max(...Array.from(bySalt.values(), ({ length }) => length))).toBe(64);
  });
});

test('a small version vector is sent in full instead of as a fingerprint', () => {
  const [sent] = nodeWithOrigins(NAMES.slice(0, 20), b).wait(1_000).takePackets('status');
  expect(sent?.packet.want).toHaveLength(20);
});

describe('forged fingerprints', () => {
  /** Builds ranges of 50 origins, each with an incorrect fingerprint. */
  const forgedFingerprints = (salt: number): Fingerprints => {
    const sorted = ORIGINS.toSorted();
    const ends = sorted.filter((_, at) => at % 50 === 49);
    return { salt, ranges: ends.map((upTo, at) => ({ after: ends[at - 1] ?? '', upTo, fingerprint: 1 })) };
  };
  const bytesTo = (node: NodeHarness): number =>
    node.takeSent().reduce((sum, { packet }) => sum + encodedSize(packet), 0);

  test('a node sends a limited number of replies per anti-entropy period to a peer that forges version vector fingerprints', () => {
    const node = nodeWithOrigins(NAMES, b);
    for (let salt = 0; salt < 100; salt++)
      node.receive(b, fingerprintPacket(forgedFingerprints(salt), DEFAULT_CAPABILITIES));
    const part = DEFAULT_SETTINGS.maxStatusPartBytes;
    expect(bytesTo(node)).toBeLessThan(3.2 * part);
    node.receive(b, fingerprintPacket(forgedFingerprints(1), DEFAULT_CAPABILITIES));
    expect(bytesTo(node)).toBe(0);
  });

  test('version vector reconciliation eventually covers every range that differs, even though replies are rate-limited', {
    tags: ['slow'],
  }, () => {
    const node = nodeWithOrigins(NAMES, b);
    const listed = new Set<string>();
    for (let period = 0; period < 100; period++) {
      node.wait(1_000).receive(b, fingerprintPacket(forgedFingerprints(period), DEFAULT_CAPABILITIES));
      for (const { status: answer } of node.takeStatuses())
        for (const { identifier } of answer.want) listed.add(identifier);
    }
    expect(listed.size).toBe(NAMES.length);
  });

  test('a node answers version vector fingerprints from an unvalidated peer only with an address validation challenge', () => {
    const node = new NodeHarness({ settings: { ...SETTINGS, amplificationLimit: 3 } });
    node.receive(source, ...NAMES.slice(0, 1_000).map((name) => rumorFrom(name, 1, 'x'))).clear();
    node.receive(b, fingerprintPacket(forgedFingerprints(1), DEFAULT_CAPABILITIES));
    const [answer, ...more] = node.takeSent();
    expect(more).toEqual([]);
    expect(answer?.packet).toMatchObject({ kind: 'challenge', status: { want: [] } });
  });

  test("a node compares a peer's fingerprints at most 32 times per anti-entropy period, and never if the peer is unvalidated", () => {
    const compared = (settings: { readonly amplificationLimit: number }, time = 0) => {
      const node = new NodeHarness({ settings: { ...SETTINGS, ...settings } })
        .receive(source, rumorFrom('Ann', 1, 'x'))
        .clear();
      const entry = new VectorFingerprinter({
        sorted: [Object.assign(new Origin(originOf('Ann'), undefined, 0, new MessageLog()), { nextId: 2 })],
        version: 1,
      });
      for (let salt = 0; salt < 1_000; salt++) {
        const fingerprint = entry.fingerprint(entry.find('', undefined), salt);
        node
          .wait(time)
          .receive(
            b,
            fingerprintPacket({ salt, ranges: [{ after: '', upTo: undefined, fingerprint }] }, DEFAULT_CAPABILITIES),
          );
      }
      return node.takeEvents('in-sync').length;
    };
    expect(compared({ amplificationLimit: 0 })).toBe(32);
    expect(compared({ amplificationLimit: 0 }, 1_000)).toBe(1_000);
    expect(compared({ amplificationLimit: 3 })).toBe(0);
  });

  test('a node drops a version vector fingerprint whose range bounds exceed the maximum name length', () => {
    const node = nodeWithOrigins(NAMES, b);
    const ranges = [{ after: '', upTo: 'x'.repeat(LIMITS.nameBytes + 1), fingerprint: 1 }];
    node.receive(b, fingerprintPacket({ salt: 1, ranges }, DEFAULT_CAPABILITIES));
    expect(dropsOf(node)).toEqual(['bad-name']);
  });
});
