// Checks the amplification limit for unvalidated peers (RFC 9000, section 8): how much traffic each kind of packet from
// a spoofed address can cause, and how much the limit delays a legitimate node that joins.

import { describe, expect, test } from 'vitest';
import { strategyFactoryFromFunction } from '../../../src/core/dissemination/custom-strategy.js';
import { CHUNK_BYTES } from '../../../src/core/hashing/blocks.js';
import { fromHex } from '../../../src/core/hashing/hash.js';
import { joinOrigin } from '../../../src/core/protocol/epoch.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { COURSE_MODE, clusterMode } from '../../../src/core/protocol/node-mode.js';
import {
  ALL_ORIGINS,
  Capability,
  dataReply,
  dataRequest,
  FloodState,
  fingerprintPacket,
  floodStatus,
  LISTED_ORIGINS,
  type Packet,
  privateMessage,
  routeRequest,
  rumor,
  searchReply,
  searchRequest,
  simple,
  status,
  treeStatus,
  want,
} from '../../../src/core/protocol/packet.js';
import type { Peer } from '../../../src/core/protocol/peer.js';
import { MAX_CLUSTER_NAME_BYTES } from '../../../src/wire/cluster-name.js';
import { type Bundle, bundle } from '../../../src/wire/codec.js';
import { DEFAULT_CAPABILITIES, MODES, type TestMode } from '../../core/node-harness.js';
import { GoNode } from '../../support/go-node.js';
import { MemoryNetwork, type MemoryNode, type MemoryPeer } from '../../support/memory-network.js';
import { datagramsOut, ring } from '../../support/ring.js';

const DATAGRAMS = 50;
const TEXT = 'x'.repeat(1_000);

interface Attack {
  readonly what: string;
  /**
   * Returns the packet to send. `time` is the packet's sequence number in the attack, and `file` is the metahash of a
   * file that the target shares. The target publishes under `origin`.
   */
  readonly packet: (time: number, file: Uint8Array, origin: string) => Packet | Bundle;
  /** Whether each packet requests a block. The requested block is exempt from the amplification limit. */
  readonly asksForBlock?: boolean;
  /**
   * Maximum number of datagrams sent to other peers per attack datagram. Rumors are forwarded, and are sent again if a
   * peer does not acknowledge them.
   */
  readonly toOthers: number;
}

/** Returns every kind of packet that an attacker can send, each constructed to cause as much traffic as possible. */
const listAttacks = ({ originOf, rumorFrom }: TestMode): readonly Attack[] => [
  { what: 'an empty Status', packet: () => status([]), toOthers: 1 },
  {
    what: 'an empty Status that announces bundle support',
    packet: () => status([], ALL_ORIGINS, Capability.bundles),
    toOthers: 1,
  },
  { what: "a default node's empty Status", packet: () => status([], ALL_ORIGINS, DEFAULT_CAPABILITIES), toOthers: 1 },
  {
    what: "a tree entry that requests the target's rumors",
    packet: (_time, _file, origin) => treeStatus([{ origin, nextId: 1, age: 0, isWanted: true, hops: 0 }]),
    toOthers: 0,
  },
  {
    what: 'a Status that is ahead',
    packet: (time) => status([want(originOf('claimed'), time + 2)], LISTED_ORIGINS),
    toOthers: 0,
  },
  {
    what: 'a mismatched fingerprint',
    packet: (time) =>
      fingerprintPacket({ salt: time, ranges: [{ after: '', upTo: undefined, fingerprint: 1 }] }, Capability.bundles),
    toOthers: 0,
  },
  { what: 'a new rumor', packet: (time) => rumorFrom('outsider', time + 2, 'x'), toOthers: 2 },
  { what: 'an old rumor', packet: () => rumorFrom('outsider', 1, 'x'), toOthers: 0 },
  { what: 'an out-of-order rumor', packet: (time) => rumorFrom('gap', time + 2, 'x'), toOthers: 0 },
  {
    what: 'a bundle of fifty old rumors',
    packet: () => bundle(Array.from({ length: 50 }, () => rumorFrom('outsider', 1, 'x'))),
    toOthers: 0,
  },
  { what: 'a simple message', packet: () => simple('outsider', '10.0.0.9:1', 'x'), toOthers: 0 },
  {
    what: 'a private message to the target',
    packet: (time) => privateMessage('outsider', time + 1, 'x', 'target', 10),
    toOthers: 0,
  },
  {
    what: 'a private message routed back to the attacker',
    packet: (time) => privateMessage('friend', time + 1, 'x', 'outsider', 10),
    toOthers: 0,
  },
  {
    what: "a long private message to the attacker with the target's name as origin",
    packet: (time) => privateMessage('target', time + 1, TEXT.repeat(8), 'outsider', 10),
    toOthers: 0,
  },
  {
    what: 'a private message to another node',
    packet: (time) => privateMessage('outsider', time + 1, 'x', 'friend', 10),
    toOthers: 1,
  },
  {
    what: 'a data request',
    packet: (_, file) => dataRequest('outsider', 'target', 10, file, Array<Uint8Array>(31).fill(file), 7),
    asksForBlock: true,
    toOthers: 0,
  },
  {
    what: 'a data request with a spoofed origin',
    packet: (_, file) => dataRequest('friend', 'target', 10, file),
    toOthers: 0,
  },
  {
    what: 'a data reply',
    packet: (_, file) => dataReply('outsider', 'target', 10, file, new Uint8Array(9)),
    toOthers: 0,
  },
  { what: 'a search request', packet: (time) => searchRequest('outsider', 2 ** 40, ['*', `${time}`]), toOthers: 1 },
  {
    what: 'a search request with a spoofed origin',
    packet: (time) => searchRequest('friend', 2 ** 40, ['*', `${time}`]),
    toOthers: 0,
  },
  {
    what: 'a flooded search request',
    packet: (time) => ({ ...searchRequest('outsider', 0, ['*']), id: time + 1, hopLimit: 255 }),
    toOthers: 0,
  },
  { what: 'a route request for the target', packet: (time) => routeRequest(time + 1, 'target', 255), toOthers: 0 },
  { what: 'a route request for an absent node', packet: (time) => routeRequest(time + 1, 'absent', 255), toOthers: 1 },
  { what: 'a query about a flood', packet: (time) => floodStatus(time + 1, FloodState.query, 255), toOthers: 0 },
  {
    what: "a poll for the target's earlier epochs",
    packet: () => ({
      kind: 'poll',
      status: status([want('target', 1), want('x', 1)], LISTED_ORIGINS, DEFAULT_CAPABILITIES),
    }),
    toOthers: 1,
  },
  {
    what: 'a Status that alternately ends and withdraws a stop',
    packet: (time) => status([], ALL_ORIGINS, time % 2 ? Capability.draining | Capability.stopped : 0),
    toOthers: 1,
  },
  { what: 'a search reply', packet: () => searchReply('outsider', 'target', 10, []), toOthers: 0 },
];

/** Combined size of the IPv4 and UDP headers, in bytes. */
const HEADER_BYTES = 28;

/** The node under attack. It has one honest peer and many rumors and files. The attacker's address never replies. */
class Target {
  readonly network: MemoryNetwork;
  readonly node: MemoryNode;
  readonly file: Uint8Array;
  /** Number of bytes that the attacker has sent, including headers. */
  sent = 0;
  /** Number of bytes that the attacker has received, including headers. */
  received = 0;
  private receivedDatagrams = 0;
  private readonly attacker: MemoryPeer;

  constructor({ mode, rumorFrom }: TestMode) {
    this.network = new MemoryNetwork(1, {}, mode);
    this.attacker = this.network.peer(9);
    const settings = { antiEntropy: 0, idRecoveryTimeout: 0 };
    this.node = this.network.spawn({ name: 'target', index: 0, peers: [1], settings });
    const honestPeer = this.network.spawn({ name: 'friend', index: 1, peers: [0], settings });
    for (let at = 0; at < 100; at++) honestPeer.publish(TEXT);
    for (let at = 0; at < 100; at++) this.node.publish(TEXT);
    this.file = fromHex(this.node.share('shared', new Uint8Array(9_000).fill(1))) as Uint8Array;
    for (let at = 0; at < 100; at++) this.node.share(`file ${at}`, Uint8Array.of(at));
    this.network.run(10_000);
    this.network.attach(this.attacker, ({ length }) => {
      this.receivedDatagrams++;
      this.received += length + HEADER_BYTES;
    });
    this.send(rumorFrom('outsider', 1, 'x')); // This gives the target a route to the attacker.
    this.network.run(10_000);
  }

  send(packet: Packet | Bundle): void {
    this.sent += this.network.sendPacket(packet, this.attacker, this.node.address) + HEADER_BYTES;
  }

  /** Sends the attack's datagrams and returns the number of datagrams that the target sent to other peers. */
  runAttack({ packet }: Attack): number {
    const before = datagramsOut(this.node) - this.receivedDatagrams;
    for (let time = 0; time < DATAGRAMS; time++) {
      this.send(packet(time, this.file, this.node.node.origin));
      this.network.run(20);
    }
    this.network.run(60_000);
    return datagramsOut(this.node) - this.receivedDatagrams - before;
  }
}

describe.each(MODES)('amplification limit for an address that never replies in the $name mode', (mode) => {
  test.each(listAttacks(mode))(
    'an attack from a spoofed address ($what) causes at most 3x traffic amplification and few datagrams to other peers',
    (attack) => {
      const target = new Target(mode);
      const toOthers = target.runAttack(attack);
      const blocks = attack.asksForBlock ? DATAGRAMS * (CHUNK_BYTES + 100) : 0;
      expect(target.received).toBeLessThanOrEqual(3 * target.sent + blocks);
      expect(toOthers).toBeLessThanOrEqual(attack.toOthers * DATAGRAMS);
    },
  );
});

describe.each([1, MAX_CLUSTER_NAME_BYTES])('address validation with a cluster name of %d bytes', (length) => {
  const cluster = 'c'.repeat(length);

  test.each([false, true])(
    'a node with the longest name is validated and catches up (membership: %s)',
    (hasMembership) => {
      const network = new MemoryNetwork(1, {}, clusterMode(cluster));
      const nameOf = (letter: string): string =>
        letter.repeat(LIMITS.nameBytes - joinOrigin('', '0'.repeat(16)).length);
      const first = network.spawn({
        name: nameOf('a'),
        index: 0,
        ...(hasMembership && { membership: { seedAddresses: [], tags: {}, isSeedNode: true } }),
      });
      first.publish(TEXT);
      const joiner = network.spawn({
        name: nameOf('b'),
        index: 1,
        ...(hasMembership ? { membership: { seedAddresses: ['0'], tags: {}, isSeedNode: false } } : { peers: [0] }),
      });
      expect(network.runUntil(() => first.node.neighbors.length > 0, 5_000)).toBe(true);
      // A round trip takes 2 ms.
      expect(network.runUntil(() => first.node.peers.isValidated(joiner.address), 2)).toBe(true);
      expect(network.runUntil(() => joiner.texts().length === 1, 5_000)).toBe(true);
    },
  );
});

test("a custom strategy's greeting fits in its budget with a cluster name of any length", () => {
  const strategy = strategyFactoryFromFunction((node) => {
    node.after(10, () => node.sendMessage(Uint8Array.of(1), node.connect('9') as Peer));
    return { onRumor() {} };
  });
  for (let length = 1; length <= MAX_CLUSTER_NAME_BYTES; length++) {
    const network = new MemoryNetwork(1, {}, clusterMode('c'.repeat(length)));
    const sizes: number[] = [];
    network.attach(network.peer(9), (bytes) => sizes.push(bytes.length + HEADER_BYTES));
    const greeter = network.spawn({
      name: 'ann',
      index: 0,
      peers: [1],
      strategy,
      membership: { seedAddresses: [], tags: {}, isSeedNode: true },
    });
    // With two origins, the greeting has room for only a part of the version vector.
    greeter.publish('x');
    greeter.command((node) => node.receive(rumor('z'.repeat(40), 1, 'x'), network.peer(1)));
    network.run(20);
    expect(sizes[0], `cluster name of ${length} bytes`).toBeLessThanOrEqual(100);
  }
});

describe('a Go node that joins as an unvalidated peer', () => {
  /** Returns the time that a new Go node needs to receive all messages, in milliseconds. A round trip takes 100 ms. */
  function timeToJoin(length: number, amplificationLimit: number): number {
    const network = new MemoryNetwork(1, { delay: { min: 50, max: 50 } }, COURSE_MODE);
    const nodes = ring(network, 3, { amplificationLimit });
    for (let at = 0; at < 10; at++) for (const node of nodes) node.publish('x'.repeat(length) + at);
    network.run(5_000);
    const start = network.now;
    const joiner = new GoNode(network, { name: 'joiner', index: 20, peers: [0] });
    expect(network.runUntil(() => joiner.texts.length === 30, 10_000)).toBe(true);
    return network.now - start;
  }

  test.each([
    { length: 10, roundTrips: 1 },
    { length: 100, roundTrips: 2 },
    { length: 1_000, roundTrips: 5 },
  ])(
    'the anti-amplification limit delays a joining node by at most $roundTrips round trips with $length-character messages',
    ({ length, roundTrips }) => {
      expect(timeToJoin(length, 3) - timeToJoin(length, 0)).toBeLessThanOrEqual(roundTrips * 100);
    },
  );
});
