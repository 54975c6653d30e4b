// Tests calls to individual nodes through the network server.

import { createClient, Metadata, Status } from 'nice-grpc';
import { expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { HealthDefinition } from '../../../src/gen/grpc/health/v1/health.js';
import { NetworkEngine, NodeMemory } from '../../../src/gen/peerster/v1alpha/network.js';
import { openNetwork } from '../../../src/testbed/runner/open-network.js';
import { EMPTY_SCENARIO } from '../../../src/testbed/scenario/scenario.js';
import { OutputLineStore } from '../../../src/testbed/server/output-line-store.js';
import { callError, messagesOf, stepReader } from '../../api/test-server.js';
import { networkRequest, startTestNetwork, startTestServer } from './test-server.js';

/** The SERVING value of the HealthCheckResponse.ServingStatus enum. */
const SERVING = 1;

test('a call with a missing or unknown node name fails with a helpful message', async () => {
  const { networks, nodes, node } = await startTestServer();
  expect(await callError(node('n1').getNode({}))).toMatchObject({
    reason: 'UNKNOWN_NETWORK',
    message: expect.stringContaining('CreateNetwork'),
  });
  await networks.createNetwork(networkRequest('ring', 12, { names: ['alice', 'bob'] }));
  expect(await callError(nodes().getNode({}))).toMatchObject({
    reason: 'INVALID_REQUEST',
    message:
      'no node specified; create the client with node= or from_env (fromEnv, ConnectFromEnv), which reads PEERSTER_NODE, or add the metadata "peerster-node: NAME" (available nodes: alice, bob, n3, n4, n5 and 7 more)',
  });
  expect(await callError(node('alcie').getNode({}))).toMatchObject({
    reason: 'UNKNOWN_NODE',
    message: 'unknown node "alcie"; did you mean "alice"?',
  });
});

test('a health check reports the status of the named node, or of the server if no node is named', async () => {
  const { networks, channel } = await startTestNetwork('line', 2);
  const health = createClient(HealthDefinition, channel);
  const named = { metadata: Metadata({ 'peerster-node': 'n1' }) };
  expect(await health.check({ service: 'peerster.v1alpha.NetworkService' })).toEqual({ status: SERVING });
  expect(await health.check({ service: 'peerster.v1.NodeService' }, named)).toEqual({ status: SERVING });
  await networks.crashNodes({ nodes: { names: ['n1'] } });
  await expect(health.check({ service: '' }, named)).rejects.toMatchObject({ code: Status.UNAVAILABLE });
});

test('calls to a crashed or paused node fail with CLOSED, and a watch can resume after a restart', async () => {
  const { networks, node } = await startTestNetwork('line', 2);
  await node('n1').sendMessage({ text: 'before' });
  const watch = stepReader(node('n1').watchRumors({}));
  const { resumeToken } = await watch.next();
  await networks.crashNodes({ nodes: { names: ['n1'] } });
  expect(await callError(watch.next())).toMatchObject({ reason: 'CLOSED' });
  expect(await callError(node('n1').getNode({}))).toMatchObject({
    reason: 'CLOSED',
    message: 'n1 is down; use RestartNodes to restart it',
  });
  await networks.restartNodes({ nodes: { names: ['n1'] }, memory: NodeMemory.NODE_MEMORY_KEPT });
  const resumed = stepReader(node('n1').watchRumors({ resumeToken }));
  expect((await resumed.next()).event).toMatchObject({ $case: 'subscribed', value: { logReset: false } });
  await node('n1').sendMessage({ text: 'after' });
  expect(messagesOf(await resumed.next())).toMatchObject([{ text: 'after', id: 2 }]);
  // A paused node also fails with CLOSED, so that watching clients retry.
  await networks.pauseNodes({ nodes: { names: ['n1'] } });
  expect(await callError(node('n1').getNode({}))).toMatchObject({
    reason: 'CLOSED',
    message: 'n1 is paused; use ResumeNodes to resume it',
  });
});

test('non-ASCII node and network names are percent-encoded in gRPC metadata and may be sent unencoded in HTTP headers', async () => {
  const { address, networks, nodes } = await startTestServer({ page: 'none' });
  await networks.createNetwork({
    name: 'Städte',
    shape: { $case: 'edges', value: { links: [{ a: 'Zürich', b: '50%' }] } },
  });
  for (const [text, name] of [
    ['Z%C3%BCrich', 'Zürich'],
    ['50%', '50%'],
    ['50%25', '50%'],
  ] as const)
    expect(await nodes({ 'peerster-network': 'St%C3%A4dte', 'peerster-node': text }).getNode({})).toMatchObject({
      node: { name },
    });
  const headers = { 'content-type': 'application/json', 'peerster-node': Buffer.from('Zürich').toString('latin1') };
  const answer = await fetch(`http://${address}/peerster.v1.NodeService/GetNode`, {
    method: 'POST',
    headers,
    body: '{}',
  });
  expect(await answer.json()).toMatchObject({ node: { name: 'Zürich' } });
});

test('ListOutputLines returns the output of a crashed node', async () => {
  const { networks, node } = await startTestNetwork('line', 2, {
    engine: NetworkEngine.NETWORK_ENGINE_LOCAL,
    maxOutputLines: 50,
  });
  await node('n1').sendMessage({ text: 'the last words' });
  await networks.crashNodes({ nodes: { names: ['n1'] } });
  expect((await networks.listOutputLines({ node: 'n1' })).lines).toContain('CLIENT MESSAGE the last words');
});

test.each([
  ['emulated', NetworkEngine.NETWORK_ENGINE_EMULATED],
  ['local', NetworkEngine.NETWORK_ENGINE_LOCAL],
])(
  'the server retains important output lines longer than routine ones and shows neighbor names in them (%s engine)',
  async (_, engine) => {
    const { networks, node } = await startTestNetwork('line', 3, {
      engine,
      maxOutputLines: 4,
      settings: { antiEntropy: 100 },
    });
    await node('n1').sendMessage({ text: 'from 127.0.0.1:1 to all' });
    await networks.awaitConverged({});
    const rumorLines = async () => {
      await networks.advance({ duration: toDuration(100) });
      return (await networks.listOutputLines({ node: 'n3' })).lines.filter((line) => line.startsWith('RUMOR'));
    };
    await expect.poll(rumorLines).toEqual([]);
    const { lines } = await networks.listOutputLines({ node: 'n3', notable: true });
    expect(new Set(lines)).toEqual(new Set(['RUMOR origin n1 from n2 ID 1 contents from 127.0.0.1:1 to all']));
  },
);

test('a node that restarts with its memory recognizes a retried request', async () => {
  const { networks, node } = await startTestNetwork('line', 2);
  const request = { text: 'once', destination: 'n2', requestId: 'r' };
  await node('n1').sendMessage(request);
  const nodes = { names: ['n1'] };
  await networks.crashNodes({ nodes });
  await networks.restartNodes({ nodes, memory: NodeMemory.NODE_MEMORY_KEPT });
  await node('n1').sendMessage({ ...request, minReplicas: 2 });
  for (const name of ['n1', 'n2']) expect((await node(name).listMessages({})).messages).toHaveLength(1);
});

test('the server retains at most max_output_lines lines per node', async () => {
  const { networks, node } = await startTestNetwork('line', 2, { maxOutputLines: 3 });
  for (let number = 1; number <= 10; number++) await node('n1').sendMessage({ text: `text ${number}` });
  expect((await networks.listOutputLines({ node: 'n1' })).lines).toHaveLength(3);
});

test('ListOutputLines explains how to enable output lines if they are not stored', async () => {
  const { networks } = await startTestNetwork('line', 2);
  expect(await callError(networks.listOutputLines({ node: 'n1' }))).toMatchObject({
    reason: 'INVALID_STATE',
    message: expect.stringContaining('set max_output_lines when creating'),
  });
  expect(await callError(networks.listOutputLines({ node: 'm1' }))).toMatchObject({ reason: 'UNKNOWN_NODE' });
});

test('OutputLineStore retains fewer lines per node to stay within its total limit', async () => {
  const nodes = ['n1', 'n2', 'n3'].map((name) => ({ name }));
  const { engine } = await openNetwork({ ...EMPTY_SCENARIO, engine: 'emulated', seed: 3, nodes, topology: 'line' });
  const lines = new OutputLineStore(engine, 200, 9);
  for (const text of ['one', 'two', 'three', 'four']) await engine.publish(0, text);
  expect(lines.linesOf(0)).toHaveLength(3);
  await engine.close();
});

test("RestartNodes discards a node's state if the request does not set the memory field", async () => {
  const { node, networks } = await startTestNetwork('line', 1);
  const request = { nodes: { names: ['n1'] } };
  await node('n1').sendMessage({ text: 'hello' });
  await networks.crashNodes(request);
  await networks.restartNodes(request);
  expect((await node('n1').listMessages({})).messages).toEqual([]);
});
