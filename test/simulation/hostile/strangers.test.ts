import { describe, expect, test } from 'vitest';
import { CHUNK_BYTES } from '../../../src/core/files/blocks.js';
import { fromHex } from '../../../src/core/hashing/hash.js';
import {
  ALL_ORIGINS,
  Capability,
  dataReply,
  dataRequest,
  fingerprintStatus,
  LISTED_ORIGINS,
  type Packet,
  privateMessage,
  rumor,
  searchReply,
  searchRequest,
  simple,
  status,
  want,
} from '../../../src/core/protocol/packet.js';
import { type Bundle, bundle, encode } from '../../../src/wire/codec.js';
import { GoNode } from '../../support/go-node.js';
import { MemoryNetwork, type MemoryNode } from '../../support/memory-network.js';
import { datagramsOut, ring } from '../../support/ring.js';

const DATAGRAMS = 50;
const TEXT = 'x'.repeat(1_000);

interface Attack {
  readonly what: string;
  /** The datagram number `time`, for a node that shares a file. */
  readonly packet: (time: number, file: Uint8Array) => Packet | Bundle;
  /** Whether each asks for a block, which may be larger than what it has paid for. */
  readonly asksForBlock?: boolean;
  /** Datagrams to others for each from the stranger, at the most: rumors are passed on, and go to another where one does not answer. */
  readonly toOthers: number;
}

/** Every kind of packet that anybody can send, as it would draw the most. */
const ATTACKS: readonly Attack[] = [
  { what: 'an empty Status', packet: () => status([]), toOthers: 1 },
  {
    what: 'an empty Status that reads bundles',
    packet: () => status([], ALL_ORIGINS, Capability.bundles),
    toOthers: 1,
  },
  {
    what: 'a Status that is ahead',
    packet: (time) => status([want('claimed', time + 2)], LISTED_ORIGINS),
    toOthers: 0,
  },
  {
    what: 'a false fingerprint',
    packet: (time) =>
      fingerprintStatus({ salt: time, ranges: [{ after: '', upTo: undefined, fingerprint: 1 }] }, Capability.bundles),
    toOthers: 0,
  },
  { what: 'a new rumor', packet: (time) => rumor('stranger', time + 2, 'x'), toOthers: 2 },
  { what: 'an old rumor', packet: () => rumor('stranger', 1, 'x'), toOthers: 0 },
  { what: 'a rumor before its turn', packet: (time) => rumor('gap', time + 2, 'x'), toOthers: 0 },
  {
    what: 'a bundle of fifty old rumors',
    packet: () => bundle(Array.from({ length: 50 }, () => rumor('stranger', 1, 'x'))),
    toOthers: 0,
  },
  { what: 'a simple message', packet: () => simple('stranger', '10.0.0.9:1', 'x'), toOthers: 0 },
  {
    what: 'a private message for the node',
    packet: (time) => privateMessage('stranger', time + 1, 'x', 'target', 10),
    toOthers: 0,
  },
  {
    what: 'a private message for itself',
    packet: (time) => privateMessage('friend', time + 1, 'x', 'stranger', 10),
    toOthers: 0,
  },
  {
    what: "a long private message for itself in the node's own name",
    packet: (time) => privateMessage('target', time + 1, TEXT.repeat(8), 'stranger', 10),
    toOthers: 0,
  },
  {
    what: 'a private message for another',
    packet: (time) => privateMessage('stranger', time + 1, 'x', 'friend', 10),
    toOthers: 1,
  },
  {
    what: 'a request for blocks',
    packet: (_, file) => dataRequest('stranger', 'target', 10, file, Array<Uint8Array>(31).fill(file), 7),
    asksForBlock: true,
    toOthers: 0,
  },
  {
    what: "a request for blocks in another's name",
    packet: (_, file) => dataRequest('friend', 'target', 10, file),
    toOthers: 0,
  },
  { what: 'a block', packet: (_, file) => dataReply('stranger', 'target', 10, file, new Uint8Array(9)), toOthers: 0 },
  { what: 'a search', packet: (time) => searchRequest('stranger', 2 ** 40, ['*', `${time}`]), toOthers: 1 },
  {
    what: "a search in another's name",
    packet: (time) => searchRequest('friend', 2 ** 40, ['*', `${time}`]),
    toOthers: 0,
  },
  { what: 'the answer to a search', packet: () => searchReply('stranger', 'target', 10, []), toOthers: 0 },
];

/** Headers of IPv4 and UDP. */
const HEADER = 28;

/** A node with a friend, many rumors and many files, and an address that says nothing but what the test lets it say. */
class Target {
  readonly network = new MemoryNetwork(1);
  readonly node: MemoryNode;
  readonly file: Uint8Array;
  /** Bytes from and to the stranger, headers included. */
  sent = 0;
  received = 0;
  private receivedDatagrams = 0;
  private readonly stranger = this.network.peer(9);

  constructor() {
    const settings = { antiEntropy: 0, idRecoveryTimeout: 0 };
    this.node = this.network.spawn({ name: 'target', index: 0, peers: [1], settings });
    const friend = this.network.spawn({ name: 'friend', index: 1, peers: [0], settings });
    for (let at = 0; at < 100; at++) friend.publish(TEXT);
    for (let at = 0; at < 100; at++) this.node.publish(TEXT);
    this.file = fromHex(this.node.share('shared', new Uint8Array(9_000).fill(1))) as Uint8Array;
    for (let at = 0; at < 100; at++) this.node.share(`file ${at}`, Uint8Array.of(at));
    this.network.run(10_000);
    this.network.attach(this.stranger, ({ length }) => {
      this.receivedDatagrams++;
      this.received += length + HEADER;
    });
    this.send(rumor('stranger', 1, 'x')); // the way to it is known from now on
    this.network.run(10_000);
  }

  send(packet: Packet | Bundle): void {
    const datagram = encode(packet, 'course');
    this.sent += datagram.length + HEADER;
    this.network.send(datagram, this.stranger, this.node.address);
  }

  /** Sends the attack's datagrams and returns how many they drew to others. */
  suffer({ packet }: Attack): number {
    const before = datagramsOut(this.node) - this.receivedDatagrams;
    for (let time = 0; time < DATAGRAMS; time++) {
      this.send(packet(time, this.file));
      this.network.run(20);
    }
    this.network.run(60_000);
    return datagramsOut(this.node) - this.receivedDatagrams - before;
  }
}

describe('an address that never answers draws three times its bytes at most, and hardly any datagrams to others, by', () => {
  test.each(ATTACKS)('$what', (attack) => {
    const target = new Target();
    const toOthers = target.suffer(attack);
    const blocks = attack.asksForBlock ? DATAGRAMS * (CHUNK_BYTES + 100) : 0;
    expect(target.received).toBeLessThanOrEqual(3 * target.sent + blocks);
    expect(toOthers).toBeLessThanOrEqual(attack.toOthers * DATAGRAMS);
  });
});

describe('a Go node that joins by a node that does not know it has everything', () => {
  /** Ms from its first Status on. A round trip is 100 ms. */
  function timeToJoin(length: number, amplificationLimit: number): number {
    const network = new MemoryNetwork(1, { delay: { least: 50, most: 50 } });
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
    '$roundTrips round trips later than one that is known, where texts have $length characters',
    ({ length, roundTrips }) => {
      expect(timeToJoin(length, 3) - timeToJoin(length, 0)).toBeLessThanOrEqual(roundTrips * 100);
    },
  );
});
