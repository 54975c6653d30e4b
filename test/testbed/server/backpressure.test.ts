// Tests that publishers wait while the backlog is full, in a hosted network with virtual time.

import { Status } from 'nice-grpc-common';
import { expect, test } from 'vitest';
import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import { NodeMemory } from '../../../src/gen/peerster/v1alpha/network.js';
import { startTestNetwork, type TestServer } from './test-server.js';

const texts = Array.from({ length: 50 }, (_, index) => `message ${index}`);

/** Starts three nodes with logs of 200 entries. The node n1 has heard from its neighbors. */
async function start(strategy = 'tree', course = false): Promise<TestServer> {
  const server = await startTestNetwork('complete', 3, {
    strategy,
    course,
    settings: { maxLogEntries: 200 },
    links: { delay: { distribution: { $case: 'constant', value: toDuration(10) } }, loss: 0 },
  });
  await server.node('n1').sendMessage({ text: 'first', minReplicas: 3 });
  return server;
}

test.each(['tree', 'mongering'])(
  'with the %s strategy, concurrent batches that exceed the log reach the neighbors without gaps',
  { tags: ['slow'] },
  async (strategy) => {
    const { node } = await start(strategy);
    await Promise.all(Array.from({ length: 20 }, () => node('n1').batchSendMessages({ texts })));
    expect((await node('n1').getNode({})).node?.backlogCount).toBeLessThan(100);
    for (const name of ['n2', 'n3']) {
      await node(name).awaitRumors({ versionVector: [{ origin: 'n1', lastId: 1_001 }] });
      // A gap would take one offset in place of several messages.
      expect((await node(name).getNode({})).node?.newestOffset).toBe(1_001n);
    }
  },
);

test('a paused neighbor does not stop the publisher', async () => {
  const { node, networks } = await start();
  await networks.pauseNodes({ nodes: { names: ['n3'] } });
  for (let count = 0; count < 10; count++) await node('n1').batchSendMessages({ texts, timeout: toDuration(500) });
  await node('n2').awaitRumors({ versionVector: [{ origin: 'n1', lastId: 501 }] });
  expect((await node('n2').getNode({})).node?.newestOffset).toBe(501n);
});

test('a call that times out publishes nothing and returns a retry delay, and its retry succeeds', async () => {
  const { node, networks } = await start();
  const others = { nodes: { names: ['n2', 'n3'] } };
  await networks.pauseNodes(others);
  await node('n1').batchSendMessages({ texts });
  const request = { text: 'late', requestId: 'r', timeout: toDuration(2_000) };
  await expect(node('n1').sendMessage(request)).rejects.toMatchObject({
    code: Status.RESOURCE_EXHAUSTED,
    extra: [{ reason: 'BACKLOG_FULL', metadata: { backlogCount: '50' } }, { retryDelay: { seconds: 1 } }],
  });
  expect((await node('n1').getNode({})).node).toMatchObject({ backlogCount: 50, backlogFull: true });
  await networks.resumeNodes(others);
  expect(await node('n1').sendMessage(request)).toMatchObject({ id: 52 });
});

test('a call without a timeout proceeds once no neighbor is reachable', async () => {
  const { node, networks } = await start();
  await networks.crashNodes({ nodes: { names: ['n2', 'n3'] } });
  await node('n1').batchSendMessages({ texts });
  expect((await node('n1').getNode({})).node?.backlogFull).toBe(true);
  expect(await node('n1').sendMessage({ text: 'alone' })).toMatchObject({ id: 52 });
});

test('Shutdown hands over the backlog of an emulated node without membership', async () => {
  const { node } = await start('mongering');
  await node('n1').batchSendMessages({ texts });
  await node('n1').shutdown({});
  await node('n2').awaitRumors({ versionVector: [{ origin: 'n1', lastId: 51 }], timeout: toDuration(30_000) });
  expect((await node('n2').getNode({})).node?.newestOffset).toBe(51n);
});

test('the timeout covers the waits for the backlog and for replicas together', async () => {
  const { node, networks } = await start();
  const now = async () => fromDuration((await networks.getNetwork({})).network?.time);
  await networks.crashNodes({ nodes: { names: ['n2', 'n3'] } });
  await node('n1').batchSendMessages({ texts });
  const before = await now();
  await expect(
    node('n1').sendMessage({ text: 'late', minReplicas: 2, timeout: toDuration(15_000) }),
  ).rejects.toMatchObject({ extra: [{ reason: 'TIMED_OUT', metadata: { replicaCount: '1' } }] });
  expect((await now()) - before).toBeCloseTo(15_000, -3);
});

test.each([
  ['readiness', '', 'asking its peers'],
  ['a route', 'absent', 'searching for a route'],
])('the timeout ends the wait for %s', async (_, destination, activity) => {
  // Only the course mode waits for its peers after a restart. The default mode ends the wait for a route with NO_ROUTE.
  const { node, networks } = await start('tree', true);
  if (destination === '')
    await networks.restartNodes({ nodes: { names: ['n1'] }, memory: NodeMemory.NODE_MEMORY_LOST });
  await expect(node('n1').sendMessage({ text: 'x', destination, timeout: toDuration(5) })).rejects.toMatchObject({
    details: expect.stringContaining(activity),
    extra: [{ reason: 'TIMED_OUT', metadata: { replicaCount: '0' } }],
  });
});

test('a private message fails with RESOURCE_EXHAUSTED while too many earlier ones are unacknowledged', {
  tags: ['slow'],
}, async () => {
  const { node, networks } = await start();
  const send = () => node('n1').sendMessage({ text: 'x'.repeat(8_000), destination: 'n2', timeout: toDuration(500) });
  await send();
  await networks.crashNodes({ nodes: { names: ['n2'] } });
  const sendAll = async (): Promise<void> => {
    for (let count = 0; count < 100; count++) await send();
  };
  await expect(sendAll()).rejects.toMatchObject({
    code: Status.RESOURCE_EXHAUSTED,
    extra: [{ reason: 'BACKLOG_FULL', metadata: { destination: 'n2' } }, { retryDelay: {} }],
  });
});
