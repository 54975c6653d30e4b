// Tests `Endpoint` and its send queue by exchanging encoded datagrams over an in-memory network.

import { expect, test } from 'vitest';
import { toHex } from '../../src/core/hashing/hash.js';
import type { Node } from '../../src/core/node.js';
import { CongestionController } from '../../src/core/peers/congestion.js';
import type { Peers } from '../../src/core/peers/peers.js';
import type { RoundTripTime } from '../../src/core/peers/round-trip-time.js';
import { COURSE_MODE, PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import {
  ALL_ORIGINS,
  type Dialect,
  dataReply,
  type Packet,
  privateMessage,
  type Rumor,
  routeRumor,
  rumor,
  STANDARD_CAPABILITIES,
  searchReply,
  searchRequest,
  searchResult,
  status,
  treeStatus,
  want,
} from '../../src/core/protocol/packet.js';
import { type Bundle, decode, encode, encodedSize, unbundle } from '../../src/wire/codec.js';
import { BundlingQueue, SendQueue, sendBatch } from '../../src/wire/endpoint.js';
import { withEnvelope } from '../../src/wire/envelope.js';
import type { PathLayer } from '../../src/wire/path-layer.js';
import { DEFAULT_CAPABILITIES, NodeHarness, peer } from '../core/node-harness.js';
import { MemoryNetwork } from '../support/memory-network.js';
import { fromHex } from './support/hex.js';

/** Settings that disable anti-entropy and address validation, so that the node sends no unsolicited packets. */
const QUIET = { antiEntropy: 0, amplificationLimit: 0 };

/** Starts node "A" at address 0. `openPeer` creates a scripted peer that sends packets to A and records the replies. */
function openNode(mode = PLAIN_MODE) {
  const network = new MemoryNetwork(1, {}, mode);
  const node = network.spawn({ name: 'A', index: 0, settings: QUIET });
  const openPeer = (index: number, dialect: Dialect = 'course') => {
    const received: (Packet | Bundle)[] = [];
    network.attach(network.peer(index), (bytes) => received.push(decode(bytes, dialect) as Packet | Bundle));
    const send = (...all: readonly (Packet | Uint8Array)[]): void => {
      for (const each of all)
        network.send(
          withEnvelope(each instanceof Uint8Array ? each : encode(each, dialect), mode),
          network.peer(index),
          network.peer(0),
        );
      network.run(5);
    };
    return { received, send };
  };
  return { network, node, openPeer };
}

test('every node in a line topology receives each message once and in order', () => {
  const network = new MemoryNetwork(1);
  const line = Array.from({ length: 5 }, (_, index) =>
    network.spawn({ name: `n${index}`, index, peers: index === 0 ? [] : [index - 1] }),
  );
  const texts = Array.from({ length: 20 }, (_, index) => `text ${index}`);
  network.run(1_000);
  for (const text of texts) line[0]?.publish(text);
  network.run(10_000);
  for (const node of line) expect(node.texts()).toEqual(texts);
});

test('a node in the course mode immediately acknowledges both copies of a duplicate rumor but accepts only one', () => {
  const { node, openPeer } = openNode(COURSE_MODE);
  const peer = openPeer(1);
  for (const count of [1, 2]) {
    peer.send(rumor('S', 1, 'hello'));
    expect(peer.received).toMatchObject(
      Array.from({ length: count }, () => ({ kind: 'status', want: [{ identifier: 'S', nextId: 2 }] })),
    );
  }
  expect(node.texts()).toEqual(['hello']);
});

test.each([
  ['individually to a peer without capabilities', COURSE_MODE, 0, [1]],
  ['in one datagram to a peer that supports bundles', PLAIN_MODE, DEFAULT_CAPABILITIES, [1, 2, 3, 4, 5]],
])('a node sends rumors %s', (_, mode, capabilities, ids) => {
  const { network, node, openPeer } = openNode(mode);
  for (let id = 1; id <= 5; id++) node.publish(`text ${id}`);
  network.run(1_000);
  const peer = openPeer(1);
  peer.send(status([], ALL_ORIGINS, capabilities));
  const first = peer.received.find((packet) => packet.kind === 'rumor' || packet.kind === 'bundle');
  expect(unbundle(first as Packet)).toMatchObject(ids.map((id) => ({ kind: 'rumor', id })));
});

const NODE_WITHOUT_BUNDLES = { peers: { hasCapability: () => false } } as unknown as Node;

// The unknown field's value, 10, could be mistaken for the length of the rumor.
const [RUMOR, UNKNOWN_FIELD] = ['12080a015310011a0178', 'f8070a'];

test.each([
  ['no other fields', RUMOR],
  ['a trailing unknown field', RUMOR + UNKNOWN_FIELD],
  ['a leading unknown field', UNKNOWN_FIELD + RUMOR],
  ['an overlong length', `128800${RUMOR.slice(4)}`],
])(
  'SendQueue forwards just the rumor, in canonical encoding, from a datagram with %s, and re-encodes it only if necessary',
  (_, hex) => {
    const [received, sent] = [fromHex(hex), [] as Uint8Array[]];
    const queue = new SendQueue(
      (_packet, bytes) => sent.push(bytes),
      () => NODE_WITHOUT_BUNDLES,
      expect.unreachable,
    );
    const packet = decode(received, 'course') as Rumor;
    queue.cacheReceived(packet, received);
    queue.add(packet, { host: '', port: 1 });
    queue.flush();
    expect([sent.map(toHex), sent[0] === received]).toEqual([[RUMOR], hex === RUMOR]);
  },
);

test.each([PLAIN_MODE, COURSE_MODE])(
  'a node in the $kind mode counts invalid and self-addressed datagrams by drop reason and does not add their senders as peers',
  (mode) => {
    const { network, node, openPeer } = openNode(mode);
    openPeer(1).send(
      ...[[], [0xff], [0x12, 0x05, 0x01], [0x4a, 0x00], [0x0a, 0x00, 0x12, 0x00]].map((bytes) => new Uint8Array(bytes)),
    );
    network.sendPacket(rumor('S', 1, 'from this node'), network.peer(0), network.peer(0));
    openPeer(2).send(rumor('S', 1, 'hello'));
    const counted = Object.entries(node.counters.drops).filter(([, count]) => count > 0);
    expect(Object.fromEntries(counted)).toEqual({
      malformed: 2,
      'bad-message-count': 2,
      'unknown-kind': 1,
      'own-address': 1,
    });
    expect([node.texts(), node.node.listPeers().map(({ peer }) => peer)]).toEqual([['hello'], [network.peer(2)]]);
  },
);

test('a node translates private messages between the wire formats of the EPFL course and the reference implementation', () => {
  const { openPeer } = openNode(COURSE_MODE);
  const [course, reference] = [openPeer(1, 'course'), openPeer(2, 'reference')];
  reference.send(status([], ALL_ORIGINS, 0, 'reference'), routeRumor('R', 1));
  course.send(rumor('C', 1, 'x'));
  course.send(privateMessage('C', 0, 'from C', 'R', 9));
  reference.send(privateMessage('R', 0, 'from R', 'C', 9));
  expect(reference.received).toContainEqual(privateMessage('C', 0, 'from C', 'R', 8));
  expect(course.received).toContainEqual(privateMessage('R', 0, 'from R', 'C', 8));
});

test('a node replies to a search with its matching files and one-based chunk numbers', () => {
  const { node, openPeer } = openNode();
  const metahash = 'a1'.repeat(32);
  for (const name of ['the file', 'something else'])
    node.command(({ files }) => files.share({ name, metahash, chunkCount: 3, size: 24_576 }));
  const peer = openPeer(1);
  peer.send(rumor('S', 1, 'this way'), searchRequest('S', 3, ['nothing', 'the *']));
  const found = searchResult('the file', fromHex(metahash), [1, 2, 3], 3);
  expect(peer.received).toContainEqual(expect.objectContaining(searchReply('A', 'S', 254, [found])));
});

test('SendQueue sends a file block immediately, behind the packets that were queued before it', () => {
  const sent: unknown[] = [];
  const queue = new SendQueue(
    (_packet, bytes) => sent.push(decode(bytes, 'course')),
    () => NODE_WITHOUT_BUNDLES,
    expect.unreachable,
  );
  const block = dataReply('A', 'B', 9, new Uint8Array(32), new Uint8Array(5));
  const others = [status([want('A', 2)]), rumor('A', 1, 'x'), status([want('A', 3)]), rumor('A', 2, 'y')];
  for (const packet of [...others, block, ...others]) queue.add(packet, { host: '', port: 1 });
  expect(sent).toEqual([...others, block]);
  queue.flush();
  expect(sent).toEqual([...others, block, ...others]);
});

test.each([0, 1_300, 1_360, 1_390, 3_000])(
  'sendBatch sends every packet and respects the bundle size limit when the last rumor is %i bytes long',
  (length) => {
    const trees = ['Ann', 'Bob', 'Eve'].map((origin) =>
      treeStatus([{ origin, nextId: 2, age: 0, isWanted: false, hops: 0 }]),
    );
    const rumors = [...Array.from({ length: 50 }, (_, at) => 'x'.repeat(at * 9)), 'x'.repeat(length)].map((text, at) =>
      rumor('Ann', at + 1, text),
    );
    const sent: (Packet | Bundle)[] = [];
    const checkpoint = { kind: 'checkpoint', number: 1, entries: [] } as const;
    sendBatch({ rumors, trees, checkpoint }, 1_400, (datagram) => sent.push(datagram));
    const packets = sent.flatMap(unbundle);
    expect(packets.filter(({ kind }) => kind !== 'checkpoint')).toEqual([...rumors, ...trees]);
    expect(packets.filter(({ kind }) => kind !== 'tree')).toEqual([...rumors, checkpoint]);
    const shared = sent.filter(({ kind }) => kind === 'bundle');
    expect(Math.max(...shared.map(encodedSize))).toBeLessThan(1_410);
    expect(sent.length).toBeLessThan(18); // The small number of datagrams shows that most rumors were bundled.
  },
);

test.each([
  { roundTripMs: 1, lossAgeMs: 10_000, datagrams: 1 },
  { roundTripMs: 1, lossAgeMs: 9_000, datagrams: 4 },
  { roundTripMs: 50, lossAgeMs: 10_000, datagrams: 4 },
])(
  'a burst fills whole bundles only on a short path without recent losses (%o)',
  ({ roundTripMs, lossAgeMs, datagrams }) => {
    const member = peer(1);
    const { node } = new NodeHarness({ peers: [member] });
    (node.peers as Peers).addMemberLink(member, 'Bob', STANDARD_CAPABILITIES);
    const rtt = node.peers.find(member)?.rtt as RoundTripTime;
    rtt.addSample(roundTripMs);
    new CongestionController(rtt).onLost(0, 0, node.context.now - lossAgeMs);
    const paths: Pick<PathLayer, 'maxPacketBytes'> = { maxPacketBytes: () => 9_000 };
    const sent: (Packet | Bundle)[] = [];
    const queue = new BundlingQueue(
      (datagram) => sent.push(datagram),
      () => node,
      () => paths as PathLayer,
    );
    for (let id = 1; id <= 64; id++) queue.add(rumor('Ann', id, 'x'.repeat(100)), member);
    queue.flush();
    expect(sent).toHaveLength(datagrams);
  },
);

test.each([
  { isLoopback: true, lossAgeMs: 10_000, datagrams: 2 },
  { isLoopback: true, lossAgeMs: 9_000, datagrams: 15 },
  { isLoopback: false, lossAgeMs: 10_000, datagrams: 15 },
])('bundles exceed maxBundleBytes only on a loopback path without recent losses (%o)', (path) => {
  const member = peer(1);
  const { node } = new NodeHarness({ peers: [member] });
  (node.peers as Peers).addMemberLink(member, 'Bob', STANDARD_CAPABILITIES);
  const rtt = node.peers.find(member)?.rtt as RoundTripTime;
  rtt.addSample(1);
  rtt.lostAt = node.context.now - path.lossAgeMs;
  const paths: Pick<PathLayer, 'maxPacketBytes'> = { maxPacketBytes: () => 65_000 };
  const sent: (Packet | Bundle)[] = [];
  const queue = new BundlingQueue(
    (datagram) => sent.push(datagram),
    () => node,
    () => paths as PathLayer,
    () => path.isLoopback,
  );
  for (let id = 1; id <= 30; id++) queue.add(rumor('Ann', id, 'x'.repeat(4_096)), member);
  queue.flush();
  expect(sent).toHaveLength(path.datagrams);
});
