// Tests the membership handlers, metrics and library methods on real nodes. test/clients/members.test.ts covers failures
// in virtual time.

import { Status } from 'nice-grpc';
import { describe, expect, test } from 'vitest';
import { createCallContext } from '../../src/api/call-context.js';
import { createMemberReaders } from '../../src/api/methods/members.js';
import { ServiceContext } from '../../src/api/service-context.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import {
  MemberChangeReason,
  MemberState,
  WatchMembersRequest,
  type WatchMembersResponse,
} from '../../src/gen/peerster/v1/node.js';
import { updateTags } from '../../src/node/control/membership.js';
import { MetricRegistry } from '../../src/node/metrics/metric-registry.js';
import { addNodeMetrics } from '../../src/node/metrics/node-metrics.js';
import type { UdpNodeOptions } from '../../src/node/udp/open-udp-node.js';
import { readExposition, valueOf } from '../support/exposition.js';
import { startNode, startUdpNode } from './embedded-node/test-nodes.js';
import { call, startWebServer } from './gateway/test-web-server.js';
import { callError, startTestServer, stepReader } from './test-server.js';

const startMember = (name: string, options: Partial<UdpNodeOptions> = {}) =>
  startUdpNode(name, { cluster: 'test', ...options });

function changeOf({ event }: WatchMembersResponse) {
  return event?.$case === 'change' ? event.value : undefined;
}

describe('membership RPCs', () => {
  test('every membership method fails with FAILED_PRECONDITION and names the flag if membership is disabled', async () => {
    const { client } = await startTestServer(await startUdpNode('ann'));
    const calls = [
      () => client.listMembers({}),
      () => stepReader(client.watchMembers({})).next(),
      () => client.join({ addresses: ['127.0.0.1:1'] }),
      () => client.updateTags({}),
      () => client.forceLeave({ name: 'bob' }),
    ];
    for (const start of calls)
      expect(await callError(start())).toMatchObject({
        code: Status.FAILED_PRECONDITION,
        message: expect.stringMatching(/start it with --join=SEED \(/),
      });
    expect((await client.getNode({})).node).toMatchObject({ membership: undefined, encrypted: false });
  });

  test('ListMembers filters and paginates the members after Join', async () => {
    const bob = await startMember('bob', { tags: { role: 'db' } });
    const { client } = await startTestServer(await startMember('ann'));
    const { gossipAddress: address } = bob.info;
    expect(await client.join({ addresses: [address] })).toEqual({ reachedAddresses: [address] });
    const list = async (filter = {}) => (await client.listMembers({ filter })).members;
    await expect.poll(list).toMatchObject([
      { name: 'ann', local: true, neighbors: ['bob'] },
      { name: 'bob', local: false, address, state: MemberState.MEMBER_STATE_ALIVE, tags: { role: 'db' } },
    ]);
    expect(await list({ tags: { role: 'db' } })).toMatchObject([{ name: 'bob' }]);
    expect(await list({ tags: { role: 'db', zone: '' } })).toEqual([]);
    expect(await list({ states: [MemberState.MEMBER_STATE_FAILED] })).toEqual([]);
    const { nextPageToken: pageToken } = await client.listMembers({ pageSize: 1 });
    expect((await client.listMembers({ pageToken })).members).toMatchObject([{ name: 'bob' }]);
    for (const request of [
      { pageToken, filter: { tags: { role: 'db' } } },
      { filter: { states: [0] } },
      { revision: 'x' },
    ])
      expect((await callError(client.listMembers(request))).code).toBe(Status.INVALID_ARGUMENT);
    expect((await client.getNode({})).node?.membership).toMatchObject({
      joined: true,
      aliveCount: 2,
      neighborCount: 1,
    });
  });

  test('Join fails with TIMED_OUT if no seed node responds, and with INVALID_STATE if the seed node has no membership', async () => {
    const { client } = await startTestServer(await startMember('ann'));
    const join = async (options: Partial<UdpNodeOptions>, timeout?: { nanos: number }) =>
      callError(client.join({ addresses: [(await startMember('bob', options)).info.gossipAddress], timeout }));
    expect((await join({ cluster: 'other' }, { nanos: 50e6 })).reason).toBe('TIMED_OUT');
    expect((await join({ membership: false })).reason).toBe('INVALID_STATE');
    expect((await callError(client.join({}))).reason).toBe('INVALID_REQUEST');
  });

  test('UpdateTags keeps the other tags, and changes nothing if the request is invalid', async () => {
    const { client } = await startTestServer(await startMember('ann', { tags: { a: '1', b: '2' } }));
    const tags = { a: '1', c: '' };
    expect(await client.updateTags({ tags: { c: '' }, removeKeys: ['b', 'absent'] })).toEqual({ tags });
    expect(await callError(client.updateTags({ tags: { d: 'x'.repeat(505) } }))).toMatchObject({
      code: Status.INVALID_ARGUMENT,
      metadata: { limit: '512' },
    });
    for (const request of [
      { tags: { a: '2' }, removeKeys: ['a'] },
      { tags: { 'a b': '' }, removeKeys: ['c'] },
    ])
      expect((await callError(client.updateTags(request))).reason).toBe('INVALID_REQUEST');
    expect((await client.getNode({})).node?.membership?.tags).toEqual(tags);
  });

  test('WatchMembers delivers every change in order, and replaces an overflowed queue with a snapshot', {
    tags: ['slow'],
  }, async () => {
    const node = await startMember('ann');
    const { watchMembers } = createMemberReaders(new ServiceContext(node, '', node.closing));
    const stream = watchMembers(
      WatchMembersRequest.create(),
      createCallContext({ headers: [], signal: new AbortController().signal }),
    );
    const watch = stepReader(stream as AsyncIterable<WatchMembersResponse>);
    let counter = 0;
    const change = (times: number): void => {
      for (let i = 0; i < times; i++) updateTags(node, { n: String(++counter) }, []);
    };
    expect((await watch.next()).event).toMatchObject({ $case: 'snapshot', value: { missedChangeCount: 0 } });
    change(LIMITS.queuedMemberChanges);
    for (let n = 1; n <= counter; n++) expect(changeOf(await watch.next())?.member?.tags).toEqual({ n: String(n) });
    change(LIMITS.queuedMemberChanges + 5);
    expect((await watch.next()).event?.value).toMatchObject({
      missedChangeCount: LIMITS.queuedMemberChanges + 5,
      members: [{ tags: { n: String(counter) } }],
    });
    expect(node.limits?.countOf('queuedMemberChanges')).toBe(1);
    await node.leave();
    expect(changeOf(await watch.next())?.reason).toBe(MemberChangeReason.MEMBER_CHANGE_REASON_LEFT);
    await expect(watch.next()).rejects.toMatchObject({ code: 'CLOSED' });
  });

  test('the HTTP gateway streams WatchMembers and ends a long poll at the next change', {
    tags: ['slow'],
  }, async () => {
    const { web } = await startWebServer(await startMember('ann'));
    const response = await fetch(`${web.url}/peerster.v1.NodeService/WatchMembers`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{}',
    });
    const reader = (response.body as ReadableStream<Uint8Array>).getReader();
    const next = async () =>
      JSON.parse(Buffer.from((await reader.read()).value ?? []).toString()) as { revision: string };
    const first = await next();
    expect(first).toMatchObject({ snapshot: { members: [{ name: 'ann', state: 'MEMBER_STATE_ALIVE' }] } });
    const poll = call(web.url, 'ListMembers', { revision: first.revision, waitTimeout: '60s' });
    await call(web.url, 'UpdateTags', { tags: { role: 'db' } });
    const second = await next();
    expect(second).toMatchObject({ change: { reason: 'MEMBER_CHANGE_REASON_UPDATED' } });
    expect(JSON.parse((await poll).text)).toMatchObject({
      revision: second.revision,
      members: [{ tags: { role: 'db' } }],
    });
    await reader.cancel();
  });
});

test('the metrics count members by state, changes by reason, and neighbors', async () => {
  const [ann, bob] = [await startMember('ann'), await startMember('bob')];
  const metrics = new MetricRegistry();
  addNodeMetrics(metrics, ann);
  const read = async (name: string, labels = {}) => valueOf(readExposition(await metrics.format()), name, labels);
  await bob.join([ann.info.gossipAddress]);
  await expect.poll(() => read('peerster_members', { state: 'alive' })).toBe(2);
  expect(await read('peerster_member_neighbors')).toBe(1);
  await bob.leave();
  await expect.poll(() => read('peerster_members', { state: 'left' })).toBe(1);
  for (const [reason, count] of Object.entries({ joined: 1, left: 1, unreachable: 0 }))
    expect(await read('peerster_member_changes_total', { reason }), reason).toBe(count);
});

test('an EmbeddedNode joins another node, updates its tags and lists the members', async () => {
  const [ann, bob] = [await startNode('ann', { cluster: 'test' }), await startNode('bob', { cluster: 'test' })];
  expect(await bob.join(ann)).toEqual([ann.gossipAddress]);
  expect(bob.updateTags({ role: 'db' })).toEqual({ role: 'db' });
  await expect.poll(() => ann.members()).toMatchObject([{ name: 'ann' }, { state: 'alive', tags: { role: 'db' } }]);
  const plain = await startNode('carol');
  expect(() => plain.members()).toThrow(expect.objectContaining({ reason: 'INVALID_STATE' }));
});
