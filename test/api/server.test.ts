import { once } from 'node:events';
import { connect as connectHttp2, constants } from 'node:http2';
import { connect, createServer as createTcpServer } from 'node:net';
import { createClient, Metadata, Status } from 'nice-grpc';
import { expect, test, vi } from 'vitest';
import type { RpcMethod } from '../../src/api/rpc-method.js';
import { serveNode } from '../../src/api/serve-node.js';
import { listen } from '../../src/api/server/listen.js';
import { createReflectionMethods } from '../../src/api/server/reflection.js';
import { PeersterError } from '../../src/core/protocol/errors.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import { HealthDefinition } from '../../src/gen/grpc/health/v1/health.js';
import { NodeServiceDefinition } from '../../src/gen/peerster/v1/node.js';
import { requires } from '../support/requires.js';
import { FakeControl } from './fake-control.js';
import { callError, startTestServer, stepReader } from './test-server.js';

/** Values of the HealthCheckResponse.ServingStatus enum. */
const SERVING = 1;
const NOT_SERVING = 2;
const SERVICE_UNKNOWN = 3;

function failure(host: string, port = 0): Promise<unknown> {
  return serveNode(new FakeControl(), { host, port, version: '1', insecure: false }).then(
    async (server) => (await server.close(), undefined),
    (error: unknown) => error,
  );
}

test('a server that is started on port 0 reports the bound port', async () => {
  const { server, client } = await startTestServer();
  expect(server.address).toMatch(/^127\.0\.0\.1:[1-9]\d*$/);
  expect((await client.getNode({})).node?.name).toBe('ann');
});

test('the server rejects a call that is addressed to another node', async () => {
  const { client, control } = await startTestServer();
  const callFor = (name: string) => ({ metadata: Metadata({ 'peerster-node': name }) });
  expect((await client.getNode({}, callFor('ann'))).node?.name).toBe('ann');
  for (const name of ['zed', '*']) {
    const { reason, message } = await callError(client.sendMessage({ text: 'hi' }, callFor(name)));
    expect([reason, message]).toEqual([
      'UNKNOWN_NODE',
      expect.stringContaining(`unknown node "${name}"; this server runs only node "ann"`),
    ]);
  }
  expect(control.query((node) => node.nextId('ann'))).toBe(1);
});

for (const [hosts, options] of [
  [['127.0.0.1', 'localhost'], {}],
  [['127.1.2.3'], requires('linux')],
  [['::1', '[::1]'], requires('ipv6')],
] as const)
  test.for(hosts)('the server binds to the loopback address %s without --insecure', options, async (host) => {
    expect(await failure(host)).toBeUndefined();
  });

test.each(['0.0.0.0', '::', '192.0.2.1', 'example.org', '127.0.0.1.example.org', '::ffff:192.0.2.1'])(
  'the server refuses to bind to %s without --insecure',
  async (host) => {
    const error = (await failure(host)) as PeersterError;
    expect(error).toBeInstanceOf(PeersterError);
    expect(error.code).toBe('INVALID_ADDRESS');
    expect(error.message).toContain('--insecure');
  },
);

test('the server binds to the wildcard address with --insecure', async () => {
  const { client } = await startTestServer(new FakeControl(), { host: '0.0.0.0', insecure: true });
  expect((await client.getNode({})).node?.name).toBe('ann');
});

test('serveNode fails with a clear error if the port is in use', async () => {
  const other = createTcpServer();
  const port = await new Promise<number>((resolve) =>
    other.listen(0, '127.0.0.1', () => resolve((other.address() as { port: number }).port)),
  );
  const error = (await failure('127.0.0.1', port)) as PeersterError;
  other.close();
  expect(error.code).toBe('INVALID_ADDRESS');
  expect(error.message).toBe(
    `cannot serve the UIPort on 127.0.0.1:${port}: the port is in use; choose a different port with --ui-port (0 selects a free port)`,
  );
});

test('listen fails with a clear error if another server takes the port during startup', async () => {
  const other = createTcpServer();
  const { server } = await startTestServer();
  await server.close(); // Free the port.
  const options = { host: '127.0.0.1', port: server.port, insecure: false, shutdown: new AbortController() };
  // `add` runs just before `listen` binds, so the other server takes the port at the last moment.
  const calls = { add: () => void other.listen(server.port), begin: () => () => {} };
  const [method] = createReflectionMethods([]);
  await expect(listen({ ...options, calls }, [method as RpcMethod])).rejects.toMatchObject({
    code: 'INVALID_ADDRESS',
    message: expect.stringContaining('the port is in use'),
  });
  other.close();
});

test('serveNode fails with a clear error if the address is not assigned to this machine', async () => {
  const options = { host: '192.0.2.1', port: 0, version: '1', insecure: true };
  await expect(serveNode(new FakeControl(), options)).rejects.toMatchObject({
    code: 'INVALID_ADDRESS',
    message: 'cannot serve the UIPort on 192.0.2.1:0: the address is not assigned to this machine',
  });
});

test('a client that leaks connections does not lock out other clients', { tags: ['slow'] }, async () => {
  const { server, client } = await startTestServer();
  const port = Number(server.address.split(':')[1]);
  const idle = Array.from({ length: LIMITS.apiConnections + LIMITS.spareConnections }, () =>
    connect(port, '127.0.0.1').on('error', () => {}),
  );
  await Promise.all(idle.map((socket) => once(socket.resume(), 'connect')));
  const ended = Promise.race(idle.map((socket) => once(socket, 'close')));
  expect((await client.getNode({})).node?.name).toBe('ann');
  await ended;
  for (const socket of idle) socket.destroy();
});

test('the server closes a connection that has been idle for ten minutes', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
  try {
    const { server } = await startTestServer();
    const session = connectHttp2(`http://${server.address}`);
    await once(session, 'remoteSettings');
    vi.advanceTimersByTime(600_000);
    await once(session, 'close');
  } finally {
    vi.useRealTimers();
  }
});

test('the server refuses calls on a connection with too many unread responses', { tags: ['slow'] }, async () => {
  const { server, control } = await startTestServer();
  for (let id = 1; id <= 200; id++) control.accept('bob', 'x'.repeat(8_000));
  const session = connectHttp2(`http://${server.address}`, { settings: { initialWindowSize: 0 } });
  const refused = new Promise<unknown>((resolve) => {
    for (let call = 0; call < 200; call++) {
      const stream = session.request({
        ':method': 'POST',
        ':path': `/${NodeServiceDefinition.fullName}/ListMessages`,
        'content-type': 'application/grpc',
        te: 'trailers',
      });
      // A call is refused with a status, or is reset if it has stalled for a second.
      stream.on('response', ({ 'grpc-status': code }) => code && resolve(code === String(Status.RESOURCE_EXHAUSTED)));
      stream.on('error', () => resolve(stream.rstCode === constants.NGHTTP2_ENHANCE_YOUR_CALM)).end(Buffer.alloc(5));
    }
  });
  expect(await refused).toBe(true);
  await new Promise(setImmediate); // See `runAfterParsing`.
  session.destroy();
});

test('every open call fails with UNAVAILABLE when the node closes', async () => {
  const { client, control, server } = await startTestServer();
  const watches = [stepReader(client.watchRumors({})), stepReader(client.watchEvents({}))];
  for (const watch of watches) await watch.next();
  const call = client.awaitRumors({ versionVector: [{ origin: 'bob', lastId: 1 }] });
  await expect.poll(() => control.listeners).toBe(3);
  control.close();
  const ends = [...watches.map((watch) => watch.next()), call];
  for (const end of await Promise.all(ends.map(callError)))
    expect(end).toMatchObject({ code: Status.UNAVAILABLE, reason: 'CLOSED' });
  expect(control.listeners).toBe(0);
  await server.close();
});

test('new calls to a closing node fail with UNAVAILABLE', async () => {
  const { client, control } = await startTestServer();
  control.close();
  expect(await callError(client.sendMessage({ text: 'x' }))).toMatchObject({
    code: Status.UNAVAILABLE,
    reason: 'CLOSED',
  });
});

test('a SendMessage call that is waiting for the node to learn its next rumor ID fails when the node closes', async () => {
  const control = new FakeControl({ settled: false });
  const { client } = await startTestServer(control);
  const call = callError(client.sendMessage({ text: 'x', requestId: 'r' }));
  await client.getNode({});
  control.close();
  expect(await call).toMatchObject({ code: Status.UNAVAILABLE, reason: 'CLOSED' });
});

test('the server closes even if a watcher has stopped reading', async () => {
  const { client, server, control } = await startTestServer();
  for (let i = 0; i < 30_000; i++) control.accept('bob', 'x'.repeat(100));
  await stepReader(client.watchRumors({ fromBeginning: true })).next();
  control.close();
  await server.close();
  await expect(client.getNode({})).rejects.toMatchObject({ code: Status.UNAVAILABLE });
});

test('closing the server is idempotent and releases the port immediately', async () => {
  const server = await serveNode(new FakeControl(), { host: '127.0.0.1', port: 0, version: '1', insecure: false });
  await Promise.all([server.close(), server.close()]);
  expect(await failure('127.0.0.1', Number(server.address.split(':')[1]))).toBeUndefined();
});

test('the health service reports SERVING until the node closes', async () => {
  const { channel, control } = await startTestServer();
  const health = createClient(HealthDefinition, channel);
  for (const service of ['', 'peerster.v1.NodeService'])
    expect(await health.check({ service })).toEqual({ status: SERVING });
  await expect(health.check({ service: 'none.such' })).rejects.toMatchObject({ code: Status.NOT_FOUND });
  expect(await health.list({})).toEqual({
    statuses: { '': { status: SERVING }, 'peerster.v1.NodeService': { status: SERVING } },
  });
  expect(await stepReader(health.watch({ service: 'none.such' })).next()).toEqual({ status: SERVICE_UNKNOWN });
  const watch = stepReader(health.watch({ service: 'peerster.v1.NodeService' }));
  expect(await watch.next()).toEqual({ status: SERVING });
  control.close();
  expect(await watch.next()).toEqual({ status: NOT_SERVING });
});

test('the health service reports NOT_SERVING until the node can assign rumor IDs', async () => {
  const { channel, control } = await startTestServer(new FakeControl({ settled: false }));
  const health = createClient(HealthDefinition, channel);
  expect(await health.check({})).toEqual({ status: NOT_SERVING });
  const watch = stepReader(health.watch({}));
  expect(await watch.next()).toEqual({ status: NOT_SERVING });
  control.settle();
  expect(await watch.next()).toEqual({ status: SERVING });
  expect(await health.check({})).toEqual({ status: SERVING });
  control.close();
  expect(await watch.next()).toEqual({ status: NOT_SERVING });
});

test.each(['720H', '43200M', '4294968S', '99999999H'])(
  'a call with the timeout %s stays open',
  { tags: ['slow'] },
  async (timeout) => {
    const { channel, control } = await startTestServer(new FakeControl({ settled: false }));
    const session = connectHttp2(`http://${channel.getTarget().replace(/^dns:/, '')}`);
    const headers = { ':method': 'POST', ':path': '/grpc.health.v1.Health/Watch', 'content-type': 'application/grpc' };
    const watch = (value: string) => session.request({ ...headers, 'grpc-timeout': value }).end(Buffer.alloc(5));
    const distant = watch(timeout).resume();
    // Truncated to 32 bits, 4,294,968 s would be 704 ms.
    await once(watch(timeout.endsWith('S') ? '800m' : '50m').resume(), 'close');
    expect(distant.closed).toBe(false);
    session.destroy();
    control.close();
  },
);

test('a health check reports NOT_SERVING if the reason names a member with a non-ASCII name', async () => {
  const { channel, control } = await startTestServer();
  const node = control.query((each) => each);
  Object.assign(node, { startupWait: { kind: 'history', missingCount: 1, member: 'Zoë' } });
  let reason: string | undefined;
  const onTrailer = (trailer: Metadata): void => void (reason = trailer.get('not-serving-reason'));
  expect(await createClient(HealthDefinition, channel).check({}, { onTrailer })).toEqual({ status: NOT_SERVING });
  expect(reason).toContain('"Zo%C3%AB"');
});
