import { Client, credentials, Metadata as RawMetadata, type ServiceError } from '@grpc/grpc-js';
import { createClient, Metadata } from 'nice-grpc';
import { expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { HealthDefinition } from '../../../src/gen/grpc/health/v1/health.js';
import { AwaitRumorsRequest } from '../../../src/gen/peerster/v1/node.js';
import { NodeMemory } from '../../../src/gen/peerster/v1alpha/network.js';
import type { Engine, RemoteNode } from '../../../src/testbed/engines/engine.js';
import { openNetwork } from '../../../src/testbed/runner/open-network.js';
import { EMPTY_SCENARIO } from '../../../src/testbed/scenario/scenario.js';
import { shareAndDisconnect } from '../../api/sharing.js';
import { callError, collect, messagesOf, stepReader } from '../../api/test-server.js';
import { isEqual, seededBytes } from '../../support/bytes.js';
import { startTestServer, type TestServer } from './test-server.js';

/** Starts a server that reaches its nodes only through their UIPorts, as if they ran in other processes. */
async function startRemoteNodes(overrides: (engine: Engine) => Partial<Engine> = () => ({})): Promise<TestServer> {
  const nodes = ['n1', 'n2'].map((name) => ({ name }));
  const network = await openNetwork({ ...EMPTY_SCENARIO, engine: 'local', seed: 3, nodes, topology: [['n1', 'n2']] });
  Object.assign(network.engine, { control: () => undefined, ...overrides(network.engine) });
  return startTestServer({ network: ['remote', network], page: 'none' });
}

test('the proxy forwards calls, streams and errors of a remote node unchanged', async () => {
  const { node, internalErrors } = await startRemoteNodes();
  const watch = stepReader(node('n2').watchRumors({}));
  expect((await watch.next()).event?.$case).toBe('subscribed');
  expect(await node('n1').sendMessage({ text: 'hello' })).toMatchObject({ origin: 'n1', id: 1 });
  expect(await collect(watch, 1)).toMatchObject([{ origin: 'n1', text: 'hello' }]);
  const late = node('n2').awaitRumors({ versionVector: [{ origin: 'absent', lastId: 3 }], timeout: toDuration(10) });
  expect(await callError(late)).toMatchObject({
    reason: 'TIMED_OUT',
    message: 'timed out waiting for rumors: IDs 1 to 3 from absent',
    metadata: { missing: '[{"origin":"absent","firstId":1,"lastId":3}]', missingOriginCount: '1' },
  });
  expect(await callError(node('n1').sendMessage({ text: '' }))).toMatchObject({ reason: 'INVALID_TEXT' });
  expect(internalErrors).toEqual([]);
});

test("the proxy retries loading a node's credentials after a failure", async () => {
  const credentials = { tls: '/nowhere' };
  const { node } = await startRemoteNodes(() => ({ instance: () => ({ remote: { credentials } as RemoteNode }) }));
  await expect(node('n1').getNode({})).rejects.toThrow('INTERNAL');
  credentials.tls = '';
  expect(await node('n1').getNode({})).toMatchObject({ node: { name: 'n1' } });
});

test('HTTP calls and file transfers reach a remote node and preserve its error details', async () => {
  const { address, node, internalErrors } = await startRemoteNodes();
  const call = (text: string) =>
    fetch(`http://${address}/peerster.v1.NodeService/SendMessage`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'peerster-node': 'n2', cookie: 'naïve=1' },
      body: JSON.stringify({ text }),
    });
  expect(await (await call('over two hops')).json()).toMatchObject({ origin: 'n2', id: 1 });
  const refused = await callError(node('n2').sendMessage({ text: '' }));
  expect(await (await call('')).json()).toMatchObject({
    message: refused.message,
    details: [{ debug: { reason: refused.reason } }],
  });
  const url = `http://${address}/files/film?node=n1`;
  expect((await fetch(url, { method: 'PUT', body: seededBytes(300_000) })).status).toBe(200);
  const [film] = (await node('n1').listFiles({})).files;
  const copy = await (await fetch(`http://${address}/files/${film?.metahash}?node=n1`)).arrayBuffer();
  expect(isEqual(new Uint8Array(copy), seededBytes(300_000))).toBe(true);
  expect(internalErrors).toEqual([]);
});

test('the proxy forwards deadlines, so a remote node reports missing rumors before the deadline', {
  tags: ['slow'],
}, async () => {
  const { address } = await startRemoteNodes();
  const raw = new Client(address, credentials.createInsecure());
  const metadata = new RawMetadata();
  metadata.set('peerster-node', 'n2');
  const error = await new Promise<ServiceError | null>((resolve) => {
    raw.makeUnaryRequest(
      '/peerster.v1.NodeService/AwaitRumors',
      (request: AwaitRumorsRequest) => Buffer.from(AwaitRumorsRequest.encode(request).finish()),
      (bytes: Buffer) => bytes,
      AwaitRumorsRequest.create({ versionVector: [{ origin: 'bob', lastId: 1 }] }),
      metadata,
      { deadline: Date.now() + 2_000 },
      resolve,
    );
  });
  raw.close();
  expect(error?.details).toBe('timed out waiting for rumors: ID 1 from bob');
  expect(error?.metadata.get('grpc-status-details-bin')).toHaveLength(1);
});

test('a remote node does not share a file if the client disconnects during the upload', async () => {
  const { address, node } = await startRemoteNodes();
  for (let attempt = 0; attempt < 4; attempt++)
    await shareAndDisconnect(address, 'half', seededBytes(4), { 'peerster-node': 'n1' });
  expect((await node('n1').listFiles({})).files).toEqual([]);
});

test('a remote node does not share a file if the client cancels the upload', async () => {
  const { node } = await startRemoteNodes();
  for (let attempt = 0; attempt < 5; attempt++) {
    const leaving = new AbortController();
    async function* requests() {
      yield { content: { $case: 'name' as const, value: 'half' } };
      for (let piece = 0; piece < 3; piece++)
        yield { content: { $case: 'data' as const, value: new Uint8Array(50_000).fill(piece) } };
      await new Promise((resolve) => setTimeout(resolve, 10)); // Give the node time to read all data.
      leaving.abort();
    }
    await expect(node('n1').shareFile(requests(), { signal: leaving.signal })).rejects.toThrow('aborted');
  }
  expect((await node('n1').listFiles({})).files).toEqual([]);
});

test('the proxy forwards health checks, and fails streams with CLOSED when the node crashes', async () => {
  const { networks, node, channel } = await startRemoteNodes();
  const health = createClient(HealthDefinition, channel);
  expect(
    await health.check({ service: 'peerster.v1.NodeService' }, { metadata: Metadata({ 'peerster-node': 'n2' }) }),
  ).toEqual({
    status: 1,
  });
  const watch = stepReader(node('n2').watchRumors({ fromBeginning: true }));
  expect(messagesOf(await watch.next())).toEqual([]);
  await networks.crashNodes({ nodes: { names: ['n2'] } });
  expect(await callError(watch.next())).toMatchObject({ reason: 'CLOSED' });
  await networks.restartNodes({ nodes: { names: ['n2'] }, memory: NodeMemory.NODE_MEMORY_KEPT });
  expect(await node('n2').getNode({})).toMatchObject({ node: { name: 'n2' } });
});

test('AwaitConverged also waits for a message that a remote node has published but the engine has not observed yet', async () => {
  let isReported = false;
  const { node, networks } = await startRemoteNodes((engine) => {
    const [vector, nextId] = [engine.vector.bind(engine), engine.nextId.bind(engine)];
    return {
      vector: (at) => (isReported ? vector(at) : []),
      nextId: (at, origin) => (isReported ? nextId(at, origin) : 1),
    };
  });
  const { epoch } = await node('n1').sendMessage({ text: 'hello' });
  const waiting = networks.awaitConverged({ timeout: toDuration(20_000) });
  await node('n2').awaitRumors({ versionVector: [{ origin: 'n1', lastId: 1 }] });
  isReported = true;
  await node('n2').sendMessage({ text: 'told' });
  expect((await waiting).versionVector).toContainEqual({ origin: 'n1', epoch, lastId: 1 });
});
