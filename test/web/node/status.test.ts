// Tests the rates and warnings of the node dashboard.

import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import { expect, test } from 'vitest';
import {
  MemberSchema,
  MemberState,
  NodeSchema,
  PeerReachability,
  PeerSchema,
} from '../../../src/gen/web/peerster/v1/node_pb.js';
import { addSample, findWarnings, type NodeStatus, ratesOf } from '../../../src/web/node/status.js';

type Fields = Exclude<MessageInitShape<typeof NodeSchema>, { $typeName: string }>;

/** Returns the status of a node that started at time 0, polled at the given time in seconds. */
function poll(seconds: number, fields: Fields, previous?: NodeStatus): NodeStatus {
  const times = { startTime: timestampFromMs(0), currentTime: timestampFromMs(1_000 * seconds) };
  const info = create(NodeSchema, { ...times, ...fields });
  return { info, scope: '', peers: [], routes: [], vector: [], members: [], samples: addSample(info, previous) };
}

function titles(status: NodeStatus): readonly string[] {
  return findWarnings(status, (address) => `peer at ${address}`).map(({ title }) => title);
}

test("rates use the node's clock, skip paused time and start again after a restart", () => {
  const running = poll(12, { newestOffset: 9n }, poll(10, { newestOffset: 5n }));
  expect(ratesOf(running.samples, 'messages')).toEqual([2]);
  const paused = poll(12, { newestOffset: 11n }, running);
  expect(ratesOf(paused.samples, 'messages')).toEqual([3]);
  expect(ratesOf(poll(90, { startTime: timestampFromMs(20_000) }, paused).samples, 'messages')).toEqual([]);
});

test.each<[Fields, string[]]>([
  [{ storage: { full: false }, membership: { joined: true } }, []],
  [{ storage: { stalled: true } }, ['The disk has stalled.']],
  [{ backlogCount: 3 }, []],
  [{ backlogCount: 300, backlogFull: true }, ['The backlog is full.']],
  [{ storage: { full: true } }, ['The disk is full.']],
  [{ membership: { joined: false } }, ['This node has not reached a seed.']],
  [{ stalls: [{ origin: 'n1', peer: 'a:1' }] }, ['Stuck behind peer at a:1.']],
])('findWarnings reports the problems of %j', (fields, expected) => {
  expect(titles(poll(1, fields))).toEqual(expected);
});

test('findWarnings reports a wrong cluster key only while packets are being dropped', () => {
  const drops = (count: bigint): Fields => ({ counters: { drops: [{ reason: 'wrong-key', count }] } });
  expect(titles(poll(10, drops(3n)))).toEqual(['Wrong cluster key.']);
  const old = poll(500, drops(3n));
  const recent = poll(502, drops(4n), old);
  expect([old, recent, poll(570, drops(4n), recent)].map(titles)).toEqual([[], ['Wrong cluster key.'], []]);
});

test('findWarnings names failed members, unless the node itself is cut off', () => {
  const members = ['a', 'b', 'c', 'd', 'e'].map((name) => create(MemberSchema, { name, state: MemberState.FAILED }));
  const withAlive = (aliveCount: number) =>
    titles({ ...poll(1, { membership: { joined: true, aliveCount } }), members });
  expect([withAlive(9), withAlive(1)]).toEqual([
    ['a, b, c and 2 more have failed.'],
    ['No other member is reachable.'],
  ]);
});

test('findWarnings reports unreachable peers only if no other peer remains', () => {
  const [down, up] = [PeerReachability.UNREACHABLE, PeerReachability.REACHABLE];
  const withPeers = (...states: PeerReachability[]) =>
    titles({ ...poll(1, {}), peers: states.map((reachability) => create(PeerSchema, { reachability })) });
  expect([withPeers(down, up), withPeers(down, down)]).toEqual([[], ['No peer is responding.']]);
});

test('findWarnings reports a peer that has never responded only if a message has waited for it', () => {
  const peers = [create(PeerSchema, { reachability: PeerReachability.UNKNOWN })];
  const after = (seconds: number, backlogCount: number) => titles({ ...poll(seconds, { backlogCount }), peers });
  expect([after(60, 0), after(1, 1), after(60, 1)]).toEqual([[], [], ['No peer is responding.']]);
});
