import { describe, expect, test } from 'vitest';
import type { NodeEvent } from '../../src/core/protocol/events.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import { clusterMode } from '../../src/core/protocol/node-mode.js';
import { Capability, rumor } from '../../src/core/protocol/packet.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { createClusterWarner } from '../../src/node/logging/cluster-warnings.js';
import { datagramKind } from '../../src/testbed/scenario/programs/courses/peerster.js';
import { decodeClusterName, MAX_CLUSTER_NAME_BYTES } from '../../src/wire/cluster-name.js';
import { decode, encode } from '../../src/wire/codec.js';
import { datagramOverheadBytes, Endpoint } from '../../src/wire/endpoint.js';
import { createVersionNotice, readEnvelope, withEnvelope, withoutEnvelope } from '../../src/wire/envelope.js';
import { explain } from '../../src/wire/explain.js';
import { formatExplanation } from '../../src/wire/explain-text.js';
import { type Fragment, splitPacket } from '../../src/wire/fragments.js';
import { parseJsonPacket } from '../../src/wire/json-packets.js';
import { PacketCounters } from '../../src/wire/packet-counters.js';

const PEER = { host: '10.0.0.2', port: 5000 };
const RUMOR = encode(rumor('ann', 1, 'hello'), 'course');
const RED = withEnvelope(RUMOR, clusterMode('red'));
const [NAME_FIELD, PACKET_FIELD] = [RED.subarray(0, 5), RED.subarray(5)];
const concat = (...parts: Iterable<number>[]): Uint8Array => Uint8Array.from(parts.flatMap((part) => [...part]));
const versionField = (version: number): number[] => [0x80, 0x02, version];
const withHeader = (format: number): Uint8Array => concat([7, format], NAME_FIELD.subarray(1), RUMOR);

/** Delivers one datagram to a new node whose datagrams carry the name `cluster`, and returns what the node did. */
function deliver(cluster: string | undefined, datagram: Uint8Array) {
  const mode = decodeClusterName(cluster);
  const sent: Uint8Array[] = [];
  const warnings: string[] = [];
  const counters = new PacketCounters();
  const endpoint = new Endpoint({
    name: 'bob',
    mode,
    settings: settings({}),
    simple: false,
    random: new Random(1),
    secureRandom: 'seeded',
    address: '10.0.0.1:5000',
    peers: [],
    isSelf: () => false,
    now: 0,
    counters,
    wants: () => true,
    emit: createClusterWarner(
      mode,
      (_level, message) => void warnings.push(message),
      () => 0,
    ),
    host: { send: (bytes) => void sent.push(bytes), wakeAt: () => {} },
  });
  endpoint.onDatagram(datagram, PEER, 0);
  endpoint.flush();
  const drops = Object.entries(counters.drops).flatMap(([reason, count]) => (count > 0 ? [reason] : []));
  return { node: endpoint.node, sent, warnings, drops, counters };
}

describe('the cluster envelope', () => {
  test('a member accepts a datagram of its cluster, and sends and counts the envelope in its reply', () => {
    const { node, sent, drops, counters } = deliver('red', RED);
    expect(drops).toEqual([]);
    expect(node.nextId('ann')).toBe(2);
    expect(sent.map((bytes) => [...bytes.subarray(0, 6)])).toContainEqual([0x72, 3, 114, 101, 100, 0x7a]);
    expect(counters.byKind.status.bytesOut).toBe(sent.reduce((sum, { length }) => sum + length, 0));
  });

  test('a member uses extensions with a peer that has not announced them', () => {
    expect(deliver('red', RED).node.peers.hasCapability(PEER, Capability.bundles)).toBe(true);
    expect(deliver(undefined, RUMOR).node.peers.hasCapability(PEER, Capability.bundles)).toBe(false);
  });

  test.for([
    ['another cluster', 'blue', RED, 'wrong-cluster', 'in cluster "red" but this node is in cluster "blue"'],
    ['a name that differs in case', 'Red', RED, 'wrong-cluster', 'the same --cluster'],
    ['a prefix of its name', 'red2', RED, 'wrong-cluster', 'the same --cluster'],
    ['no envelope', 'red', RUMOR, 'wrong-cluster', 'start the sender with --join=SEED --cluster=red'],
    [
      'an envelope in the course mode',
      undefined,
      RED,
      'wrong-cluster',
      'start this node with --join=SEED --cluster=red',
    ],
    ['an unknown format', 'red', withHeader(9), 'unknown-kind', 'format 9'],
    ['a truncated header', 'red', withHeader(9).subarray(0, 5), 'malformed', undefined],
    ['a header of type 1', 'red', withHeader(0x11), 'malformed', undefined],
    ['a truncated envelope', 'red', RED.subarray(0, -1), 'malformed', undefined],
    ['an invalid name', 'red', RED.with(4, 10), 'malformed', undefined],
    ['two levels of nesting', 'red', withEnvelope(RED, clusterMode('red')), 'unknown-kind', undefined],
    [
      'an envelope in a fragment',
      'red',
      withEnvelope(encode(splitPacket(RED)[0] as Fragment, 'course'), clusterMode('red')),
      'unknown-kind',
      undefined,
    ],
    ['two nested packets', 'red', concat(RED, PACKET_FIELD), 'malformed', undefined],
    ['a message beside the nested packet', 'red', concat(RED, RUMOR), 'malformed', undefined],
    ['a nested packet but no name', undefined, PACKET_FIELD, 'unknown-kind', undefined],
    ['only a name', 'red', NAME_FIELD, 'bad-message-count', undefined],
    ['a version notice', 'red', concat(NAME_FIELD, versionField(99)), 'unknown-kind', 'version 99'],
    ['another version of another cluster', 'blue', concat(RED, versionField(2)), 'wrong-cluster', 'the same --cluster'],
    [
      'no room for its envelope',
      'red',
      withEnvelope(new Uint8Array(LIMITS.datagramBytes), clusterMode('red')),
      'oversize',
      undefined,
    ],
  ] as const)(
    'a node drops a datagram with %s without replying or learning the sender',
    ([, cluster, bytes, reason, warning]) => {
      const { node, sent, warnings, drops } = deliver(cluster, bytes);
      expect([drops, sent, node.neighbors.length, node.log.end]).toEqual([[reason], [], 0, 0]);
      expect(warnings.map((each) => each.includes(warning ?? ''))).toEqual(warning === undefined ? [] : [true]);
    },
  );

  test.for([
    ['fields in reverse order', 'red', concat(versionField(1), PACKET_FIELD, NAME_FIELD)],
    ['version 0', 'red', concat(RED, versionField(0))],
    ['an unknown field in the envelope', 'red', concat(RED, [0x88, 0x02, 1])],
    ["a student's own fields 14 and 15", undefined, concat(RUMOR, NAME_FIELD, [0x78, 1])],
  ] as const)('a node accepts a rumor with %s', ([, cluster, bytes]) => {
    expect(deliver(cluster, bytes).node.nextId('ann')).toBe(2);
    expect(explain(bytes, 'course').disposition).toEqual({ dropped: false, kind: 'rumor' });
  });

  test.for([
    [127, 5],
    [128, 6],
    [16_383, 6],
    [16_384, 7],
  ] as const)('a packet of %d bytes grows by %d bytes in a cluster with a one-letter name', ([size, overhead]) => {
    const packet = new Uint8Array(size).fill(1);
    const datagram = withEnvelope(packet, clusterMode('a'));
    expect([datagram.length, withoutEnvelope(datagram)]).toEqual([size + overhead, packet]);
    expect(overhead).toBeLessThanOrEqual(datagramOverheadBytes(clusterMode('a'), false));
  });

  test('deeply nested envelopes do not overflow the stack', () => {
    let bytes = RUMOR;
    while (bytes.length < 30_000) bytes = withEnvelope(bytes, clusterMode('a'));
    expect(decode(bytes, 'course')).toBe('unknown-kind');
    expect(explain(bytes, 'course').disposition).toMatchObject({ reason: 'unknown-kind' });
  });

  test.for([
    [createVersionNotice('red'), 'a version notice for cluster protocol version 1'],
    [concat(RED, versionField(2)), 'unsupported cluster protocol version 2'],
    [withEnvelope(concat(RUMOR, RUMOR), clusterMode('red')), '2 messages (rumor, rumor)'],
  ] as const)('peerster decode explains why an envelope is dropped (%#)', ([bytes, message]) => {
    expect(explain(bytes, 'course').disposition).toMatchObject({
      reason: decode(bytes, 'course'),
      message: expect.stringContaining(message),
    });
  });

  test('warnings are limited per sender and in total', () => {
    let [now, count] = [0, 0];
    const warn = createClusterWarner(
      clusterMode('red'),
      () => void count++,
      () => now,
    );
    const from = (port: number): NodeEvent => ({
      kind: 'dropped',
      reason: 'wrong-cluster',
      from: { ...PEER, port },
      bytes: 1,
    });
    for (let i = 0; i < 100; i++) warn(from(1));
    expect(count).toBe(1);
    for (let port = 2; port < 100; port++) warn(from(port));
    expect(count).toBe(8);
    now = 60_000;
    warn(from(1));
    expect(count).toBe(9);
  });

  test('the testbed and peerster decode read the packet in the envelope', () => {
    expect(datagramKind(RED)).toBe('rumor');
    const explanation = explain(RED, 'course');
    expect(explanation.fields).toMatchObject([
      { name: 'cluster', value: { text: 'red' } },
      { name: 'packet', value: { fields: [{ name: 'rumor', offset: 7 }] } },
    ]);
    expect(formatExplanation(explanation).at(-1)).toBe('accepted in cluster "red": rumor');
    expect(explain(withHeader(9), 'course').disposition).toMatchObject({ reason: 'unknown-kind' });
  });

  test('an envelope is not a JSON packet', () => {
    expect(parseJsonPacket(RED)).toBeUndefined();
  });
});

test('withEnvelope does not copy a large packet that has just been encoded, even with the longest cluster name', () => {
  const packet = encode(rumor('S', 1, 'x'.repeat(20_000)), 'course');
  expect(withEnvelope(packet, clusterMode('a'.repeat(MAX_CLUSTER_NAME_BYTES))).buffer).toBe(packet.buffer);
});

test.each([10, 3_000, 20_000])('withEnvelope leaves earlier envelopes of a %i-byte message intact', (length) => {
  const packet = encode(rumor('S', 1, 'x'.repeat(length)), 'course');
  const original = packet.slice();
  const clusters = ['a'.repeat(MAX_CLUSTER_NAME_BYTES), 'red', 'blue'];
  const datagrams = clusters.map((cluster) => withEnvelope(packet, clusterMode(cluster)));
  expect(datagrams.map((datagram) => readEnvelope(datagram)?.cluster)).toEqual(clusters);
  for (const datagram of datagrams) expect(withoutEnvelope(datagram)).toEqual(original);
});
