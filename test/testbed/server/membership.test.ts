// Tests self-organizing clusters through NetworkService.

import { expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { toCreateRequest } from '../../../clients/typescript/src/network-options.js';
import { MemberChangeReason, MemberState } from '../../../src/gen/peerster/v1/node.js';
import { NetworkEventKind as Kind } from '../../../src/gen/peerster/v1alpha/network.js';
import { stepReader } from '../../api/test-server.js';
import { startTestServer } from './test-server.js';

async function startCluster() {
  const server = await startTestServer();
  const { network } = await server.networks.createNetwork(toCreateRequest({ nodes: 4, join: ['n1'], seed: 1 }));
  expect(network).toMatchObject({ cluster: 'default', join: ['n1'], membership: true });
  await server.networks.awaitConverged({});
  return server;
}

test('WatchNetwork streams the links that members open and the changes to their member lists', async () => {
  const { networks } = await startCluster();
  await networks.crashNodes({ nodes: { names: ['n2'] } });
  await networks.awaitConverged({});
  const filter = { nodes: ['n2'], kinds: [Kind.NETWORK_EVENT_KIND_LINK, Kind.NETWORK_EVENT_KIND_MEMBER] };
  const watch = stepReader(networks.watchNetwork({ filter, fromBeginning: true }));
  await watch.next();
  const { event } = await watch.next();
  const payloads = event?.$case === 'batch' ? event.value.events.map(({ payload }) => payload) : [];
  expect(payloads).toContainEqual({ $case: 'link', value: expect.objectContaining({ up: true }) });
  expect(payloads.at(-1)?.value).toEqual({
    name: 'n2',
    state: MemberState.MEMBER_STATE_FAILED,
    reason: MemberChangeReason.MEMBER_CHANGE_REASON_UNREACHABLE,
  });
  expect((await networks.getReport({})).report?.membership).toMatchObject({ detectionCount: 3n, missingCount: 0n });
});

test('Explain names the fault that cuts a member off after its links have been dropped', async () => {
  const { networks, node } = await startCluster();
  const selection = { senders: { names: ['n4'] } };
  await networks.addFaults({ faults: [{ id: 'cut', selection, kind: { $case: 'linkFailure', value: {} } }] });
  await node('n2').sendMessage({ text: 'hello' });
  await networks.advance({ duration: toDuration(10_000) });
  expect((await networks.explain({})).description).toMatch(/^n4 is missing .* is down \(fault cut\)/);
});

test('AwaitConverged explains that a new node cannot join while the seed node is down', async () => {
  const { networks, node } = await startCluster();
  await node('n2').sendMessage({ text: 'hello' });
  await networks.crashNodes({ nodes: { names: ['n1'] } });
  await networks.addNodes({ nodes: [{ name: 'late' }] });
  await expect(networks.awaitConverged({ timeout: toDuration(10_000) })).rejects.toThrow(
    /late is missing .*seeds that are not running: n1/,
  );
});

test('a self-organizing cluster refuses changes to its links', async () => {
  const { networks } = await startCluster();
  await expect(networks.addLinks({ links: [{ a: 'n1', b: 'n2' }] })).rejects.toThrow(/choose their own neighbors/);
  await expect(networks.addNodes({ nodes: [{ neighbors: ['n1'] }] })).rejects.toThrow(/choose their own neighbors/);
});
