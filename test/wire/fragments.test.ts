// Tests fragments, their reassembly, and how an `Endpoint` exchanges them with hostile or unvalidated peers.

import { describe, expect, test } from 'vitest';
import { FRAGMENT_DATA_BYTES, IP_UDP_HEADER_BYTES, LIMITS, SAFE_PACKET_BYTES } from '../../src/core/protocol/limits.js';
import { COURSE_MODE, clusterMode, PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import { ALL_ORIGINS, rumor, STANDARD_CAPABILITIES, status, want } from '../../src/core/protocol/packet.js';
import { TrafficDecoder } from '../../src/testbed/engines/foreign-nodes/traffic-inference.js';
import { MAX_CLUSTER_NAME_BYTES } from '../../src/wire/cluster-name.js';
import { decode, encode, encodedSize, type WirePacket } from '../../src/wire/codec.js';
import { sizeWithEnvelope } from '../../src/wire/envelope.js';
import { type Fragment, Reassembler, splitPacket } from '../../src/wire/fragments.js';
import { type PathProbe, pathProbe } from '../../src/wire/message-format.js';
import { PathLayer } from '../../src/wire/path-layer.js';
import { NodeHarness, peer } from '../core/node-harness.js';
import { seededBytes } from '../support/bytes.js';
import { MemoryNetwork } from '../support/memory-network.js';
import { textOf } from '../support/messages.js';

const LONG_RUMOR = rumor('S', 1, 'x'.repeat(3_000));
const FRAGMENTS = splitPacket(encode(LONG_RUMOR, 'course'));
const [FIRST, SECOND, LAST] = FRAGMENTS as [Fragment, Fragment, Fragment];

/** Starts a node and a scripted peer that records the datagrams that it receives. */
function openNode(settings: object = {}, mode = PLAIN_MODE) {
  const network = new MemoryNetwork(1, {}, mode);
  const node = network.spawn({ name: 'A', index: 0, settings: { antiEntropy: 0, ...settings } });
  const received: Uint8Array[] = [];
  network.attach(network.peer(1), (bytes) => received.push(bytes));
  const send = (...packets: readonly WirePacket[]): void => {
    for (const packet of packets) network.sendPacket(packet, network.peer(1), network.peer(0));
    network.run(5);
  };
  const drops = () => Object.fromEntries(Object.entries(node.counters.drops).filter(([, count]) => count > 0));
  return { network, node, received, send, drops };
}

describe('Reassembler', () => {
  test.each([1, FRAGMENT_DATA_BYTES, FRAGMENT_DATA_BYTES + 1, LIMITS.datagramBytes])(
    'restores a packet of %i bytes from fragments in reverse order that each fit in 1,200 bytes',
    (size) => {
      const [bytes, reassembler] = [seededBytes(size, 1), new Reassembler<number>()];
      const fragments = splitPacket(bytes).toReversed();
      const results = fragments.map((each) =>
        reassembler.add(decode(encode(each, 'course'), 'course') as Fragment, 1, 0),
      );
      expect(results.filter((each) => each !== undefined)).toEqual([new Uint8Array(bytes)]);
      expect(reassembler.fragmentCount).toBe(0);
      expect(Math.max(...fragments.map(encodedSize))).toBeLessThanOrEqual(SAFE_PACKET_BYTES);
      expect(sizeWithEnvelope(SAFE_PACKET_BYTES, clusterMode('x'.repeat(MAX_CLUSTER_NAME_BYTES)))).toBeLessThanOrEqual(
        1_200,
      );
    },
  );

  test('keeps fragments for a minute after the latest one, separately for each source', () => {
    const reassembler = new Reassembler<number>();
    for (const source of [1, 2]) reassembler.add(FIRST, source, 0);
    reassembler.add(SECOND, 1, 59_000);
    expect(reassembler.add(LAST, 2, 118_000)).toBeUndefined();
    expect(reassembler.add(LAST, 1, 118_000)).toBeInstanceOf(Uint8Array);
    expect(reassembler.fragmentCount).toBe(1);
  });

  test('bounds the fragments of one source without evicting those of another, and bounds the total', () => {
    const limits = new Set<string>();
    const reassembler = new Reassembler<number>('bufferedFragments', (name) => limits.add(name));
    for (const each of [FIRST, SECOND]) reassembler.add(each, 0, 0);
    for (let id = 0; id < 5_000; id++) reassembler.add({ ...FIRST, id }, 1, 0);
    expect(reassembler.add(LAST, 0, 0)).toBeInstanceOf(Uint8Array);
    expect([reassembler.fragmentCount, ...limits]).toEqual([LIMITS.fragmentsPerPeer, 'fragmentsPerPeer']);
    for (let source = 0; source < 5_000; source++) reassembler.add(FIRST, source, 0);
    expect([reassembler.fragmentCount, limits.has('bufferedFragments')]).toEqual([LIMITS.bufferedFragments, true]);
  });
});

describe('fragments and probes at an endpoint', () => {
  test.each<[string, readonly Fragment[]]>([
    ['an index beyond the count', [{ ...FIRST, index: 3 }]],
    ['too many fragments', [{ ...FIRST, count: 59 }]],
    ['a short fragment that is not the last', [{ ...LAST, index: 0 }]],
    ['an empty fragment', [{ ...LAST, data: new Uint8Array(0) }]],
    ['corrupted data', [FIRST, { ...SECOND, data: new Uint8Array(FRAGMENT_DATA_BYTES) }, LAST]],
    ['a nested fragment', splitPacket(encode(FIRST, 'course'))],
  ])('a node counts %s as a bad fragment and still accepts the retransmission', (_, fragments) => {
    const { node, send, drops } = openNode();
    send(...fragments);
    expect([drops(), node.texts()]).toEqual([{ 'bad-fragment': 1 }, []]);
    send(...FRAGMENTS);
    expect(node.texts()).toEqual([textOf(LONG_RUMOR)]);
  });

  test('fragments from spoofed addresses do not evict those of a validated peer', () => {
    const { network, node, send } = openNode();
    node.command((core) => core.addPeer(network.peer(1)));
    send(FIRST, SECOND);
    for (let index = 2; index < 5_000; index++) network.sendPacket(FIRST, network.peer(index), network.peer(0));
    send(LAST);
    expect(node.texts()).toEqual([textOf(LONG_RUMOR)]);
  });

  test('a node acknowledges a probe without padding and never replies to an acknowledgment', () => {
    const { received, send, drops } = openNode();
    send(pathProbe(7, new Uint8Array(2_000)), pathProbe(8));
    expect([received.map((bytes) => decode(bytes, 'course')), drops()]).toEqual([[pathProbe(7)], { unsolicited: 1 }]);
  });

  test.each([
    { interval: 100, probeCount: 1 },
    { interval: 500, probeCount: 0 },
  ])('a large packet every $interval ms causes $probeCount probes', ({ interval, probeCount }) => {
    const harness = new NodeHarness({ peers: [peer(1)] });
    const sent: unknown[] = [];
    const paths = new PathLayer(harness.node, (packet) => sent.push(packet));
    for (let count = 0; count < 8; count++) {
      harness.wait(interval);
      paths.maxPacketBytes(peer(1), 8_000);
    }
    expect(sent).toHaveLength(probeCount);
  });

  test('the first large packet after a pause causes a probe only if a burst preceded the pause', () => {
    const harness = new NodeHarness({ peers: [peer(1)] });
    const probes: PathProbe[] = [];
    const paths = new PathLayer(harness.node, (packet) => probes.push(packet as PathProbe));
    const sendAndAcknowledge = (count: number): void => {
      for (let index = 0; index < count; index++) {
        paths.maxPacketBytes(peer(1), 8_000);
        for (const { id } of probes) paths.receive(pathProbe(id), peer(1));
      }
    };
    sendAndAcknowledge(10);
    const probeCounts = [probes.length];
    for (let pause = 0; pause < 2; pause++) {
      harness.wait(10_000);
      sendAndAcknowledge(1);
      probeCounts.push(probes.length);
    }
    expect(probeCounts).toEqual([1, 2, 2]);
  });

  test('six transmissions carry a file block to each peer, even if only two fragments of each arrive', () => {
    const peers = Array.from({ length: 13 }, (_, index) => peer(1 + index));
    const sent: Fragment[] = [];
    const paths = new PathLayer(new NodeHarness({ peers }).node, (packet) => sent.push(packet as Fragment));
    const arrived = peers.map(() => new Set<number>());
    for (let transmission = 0; transmission < 6; transmission++)
      for (const [at, to] of peers.entries()) {
        paths.sendFragments(seededBytes(8 * FRAGMENT_DATA_BYTES), to);
        for (const { index } of sent.splice(0).slice(0, 2)) arrived[at]?.add(index);
      }
    expect(arrived.map(({ size }) => size)).toEqual(peers.map(() => 8));
  });

  test('a node without extensions drops fragments and probes', () => {
    const { received, send, drops } = openNode({ extensions: 0 }, COURSE_MODE);
    send(...FRAGMENTS, pathProbe(7, new Uint8Array(2_000)));
    expect([received, drops()]).toEqual([[], { 'unknown-kind': 4 }]);
  });

  test.each([PLAIN_MODE, COURSE_MODE])(
    'the headers of fragments count toward the amplification limit ($kind mode)',
    (mode) => {
      const cost = (sizes: readonly number[]) => sizes.reduce((sum, size) => sum + size + IP_UDP_HEADER_BYTES, 0);
      let fragments = 0;
      for (let origins = 195; origins < 235; origins++) {
        const { node, received, send } = openNode({}, mode);
        node.publish('x'.repeat(8_000));
        const request = status(
          Array.from({ length: origins }, (_, at) => want(`node${100 + at}`, 1)),
          ALL_ORIGINS,
          STANDARD_CAPABILITIES,
        );
        send(request);
        expect(cost(received.map(({ length }) => length))).toBeLessThanOrEqual(
          3 * cost([sizeWithEnvelope(encodedSize(request), mode)]),
        );
        fragments += node.counters.byKind.fragment.packetsOut;
      }
      expect(fragments).toBeGreaterThan(0);
    },
  );

  test('a peer without the capability receives a large rumor in one datagram', () => {
    const { node, received, send } = openNode({ amplificationLimit: 0 }, COURSE_MODE);
    node.publish(textOf(LONG_RUMOR));
    send(status([]));
    expect(received.map((bytes) => decode(bytes, 'course'))).toEqual([rumor('A', 1, textOf(LONG_RUMOR))]);
  });
});

test('the traffic decoder of the testbed reports a fragmented packet once when it is sent and once when it arrives', () => {
  const decoder = new TrafficDecoder(() => true);
  const seen: unknown[] = [];
  decoder.add({ sent: (packet) => seen.push(packet), arrived: (packet) => seen.push(packet) });
  for (const bytes of FRAGMENTS.map((each) => encode(each, 'course'))) {
    decoder.sent(0, 0, 1, bytes);
    decoder.arrived(0, 0, 1, bytes, bytes, false);
  }
  expect(seen).toEqual([LONG_RUMOR, LONG_RUMOR]);
});
