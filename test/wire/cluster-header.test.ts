import { describe, expect, test } from 'vitest';
import type { NodeEvent } from '../../src/core/protocol/events.js';
import { Capability, rumor } from '../../src/core/protocol/packet.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { createClusterWarner } from '../../src/node/logging/cluster-warnings.js';
import { datagramKind } from '../../src/testbed/scenario/external/courses/peerster.js';
import { withClusterHeader } from '../../src/wire/cluster-header.js';
import { encode } from '../../src/wire/codec.js';
import { Endpoint } from '../../src/wire/endpoint.js';
import { explain } from '../../src/wire/explain.js';
import { formatExplanation } from '../../src/wire/explain-text.js';
import { parseJsonPacket } from '../../src/wire/json-packets.js';
import { PacketCounters } from '../../src/wire/packet-counters.js';

const PEER = { host: '10.0.0.2', port: 5000 };
const RUMOR = encode(rumor('ann', 1, 'hello'), 'course');
const RED = withClusterHeader(RUMOR, 'red');

/** Delivers one datagram to a new node in `cluster` and returns what the node did. */
function deliver(cluster: string | undefined, datagram: Uint8Array) {
  const sent: Uint8Array[] = [];
  const warnings: string[] = [];
  const counters = new PacketCounters();
  const endpoint = new Endpoint({
    name: 'bob',
    cluster,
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
      cluster,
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

describe('the cluster header', () => {
  test('a member accepts a datagram of its cluster, and sends and counts the header in its reply', () => {
    const { node, sent, drops, counters } = deliver('red', RED);
    expect(drops).toEqual([]);
    expect(node.nextId('ann')).toBe(2);
    expect(sent.map((bytes) => [...bytes.subarray(0, 6)])).toContainEqual([7, 1, 3, 114, 101, 100]);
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
    ['no header', 'red', RUMOR, 'wrong-cluster', 'start the sender with --cluster=red'],
    ['a header outside a cluster', undefined, RED, 'wrong-cluster', 'start this node with --cluster=red'],
    ['an unknown format', 'red', RED.with(1, 9), 'unknown-kind', 'format 9'],
    ['a truncated header', 'red', RED.subarray(0, 5), 'malformed', undefined],
    ['an invalid name', 'red', RED.with(4, 10), 'malformed', undefined],
    ['two headers', 'red', withClusterHeader(RED, 'red'), 'malformed', undefined],
    ['only a header', 'red', RED.subarray(0, 6), 'bad-message-count', undefined],
  ] as const)(
    'a node drops a datagram with %s without replying or learning the sender',
    ([, cluster, bytes, reason, warning]) => {
      const { node, sent, warnings, drops } = deliver(cluster, bytes);
      expect([drops, sent, node.neighbors.length, node.log.end]).toEqual([[reason], [], 0, 0]);
      expect(warnings.map((each) => each.includes(warning ?? ''))).toEqual(warning === undefined ? [] : [true]);
    },
  );

  test('warnings are limited per sender and in total', () => {
    let [now, count] = [0, 0];
    const warn = createClusterWarner(
      'red',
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

  test('the testbed and peerster decode read the packet behind the header', () => {
    expect(datagramKind(RED)).toBe('rumor');
    const explanation = explain(RED, 'course');
    expect(explanation.fields).toMatchObject([{ name: 'rumor', offset: 6 }]);
    expect(formatExplanation(explanation).at(-1)).toBe('accepted in cluster "red": rumor');
    expect(explain(RED.with(1, 9), 'course').disposition).toMatchObject({ reason: 'unknown-kind' });
  });

  test('a datagram with the header is not a JSON packet', () => {
    expect(parseJsonPacket(RED)).toBeUndefined();
  });
});
