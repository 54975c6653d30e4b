import { once } from 'node:events';
import { createServer as createHttpServer, get, type IncomingMessage, type RequestListener } from 'node:http';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as wait } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { enforceIdleTimeout, serveWeb } from '../../../src/api/gateway/web-server.js';
import { ConnectionLimit } from '../../../src/api/server/connection-limit.js';
import { SharedPort } from '../../../src/api/server/shared-port.js';
import { ensureCertificates } from '../../../src/api/tls/certificate-authority.js';
import { CertificateDirectory } from '../../../src/api/tls/certificate-directory.js';
import { createSecureServer } from '../../../src/api/tls/secure-server.js';
import { requires } from '../../support/requires.js';
import { newDirectory } from '../../support/test-directory.js';
import { call, exchangeRaw, startWebServer } from './test-web-server.js';

/** The HTTP/2 connection preface, followed by an empty SETTINGS frame. */
const HTTP2_PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', 'latin1');

test('one port serves gRPC and HTTP calls concurrently', async () => {
  const { client, server, web } = await startWebServer();
  expect(web.url).toBe(`http://${server.address}`);
  const texts = Array.from({ length: 40 }, (_, number) => `text ${number}`);
  await Promise.all(
    texts.map((text, number) =>
      number % 2 === 0 ? client.sendMessage({ text }) : call(web.url, 'SendMessage', { text }),
    ),
  );
  const { messages } = await client.listMessages({});
  expect(messages.map(({ text }) => text).sort()).toEqual(texts.sort());
});

test('protocol detection waits for more bytes when the first byte is ambiguous', async () => {
  const { web } = await startWebServer();
  expect(await exchangeRaw(web.url, 'P', 'OST /none HTTP/1.0\r\nHost: localhost\r\n\r\n')).toMatch(/^HTTP\/1.1 404 /);
  const { port } = new URL(web.url);
  const socket = connect(Number(port), '127.0.0.1');
  for (const byte of HTTP2_PREFACE)
    await new Promise((resolve) => socket.write(Buffer.of(byte), () => setImmediate(resolve)));
  const [settings] = (await once(socket, 'data')) as [Buffer];
  expect(settings[3]).toBe(4); // Frame type 4 is SETTINGS.
  socket.destroy();
});

test('the web server listens on a separate port if configured to, or if the gRPC port cannot be shared', async () => {
  const apart = await startWebServer(undefined, { port: 0 });
  expect(apart.web.url).not.toContain(apart.server.address);
  expect((await call(apart.web.url, 'GetNode')).status).toBe(200);
  expect(
    await exchangeRaw(`http://${apart.server.address}`, 'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n'),
  ).not.toContain('HTTP/1.1');
  const unshared = await serveWeb({ ...apart.server, listeners: [] }, { page: 'none', port: apart.server.port });
  expect((await call(unshared.url, 'GetNode')).status).toBe(200);
  await unshared.close();
});

test.each(['WatchRumors', 'AwaitRumors'])(
  '%s fails with CLOSED when the node closes, and all connections are closed',
  async (method) => {
    const { client, control, server, web } = await startWebServer();
    const [silent, idle] = [connect(server.port, '127.0.0.1'), await openHttp(web.url)];
    const request = method === 'AwaitRumors' ? { versionVector: [{ origin: 'bob', lastId: 1 }] } : {};
    const open = call(web.url, method, request);
    await expect.poll(() => control.listeners).toBe(method === 'AwaitRumors' ? 1 : 2);
    const ends = [silent, idle].map((socket) => once(socket.resume(), 'close'));
    control.close();
    await Promise.all([server.close(), web.close()]);
    expect((await open).text).toContain('"reason":"CLOSED"');
    await Promise.all(ends);
    await expect(client.getNode({})).rejects.toThrow('UNAVAILABLE');
  },
);

test('a client that stops reading a stream does not prevent the server from closing', async () => {
  const { control, server, web } = await startWebServer();
  for (let i = 0; i < 1_500; i++) control.accept('bob', 'x'.repeat(8_000));
  const socket = connect(server.port, '127.0.0.1');
  const body = '{"fromBeginning":true}';
  socket.write(
    `POST /peerster.v1.NodeService/WatchRumors HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  );
  await once(socket, 'readable');
  control.close();
  await Promise.all([server.close(), web.close()]);
  const ended = once(socket, 'close');
  socket.on('error', () => {}).resume();
  await ended;
});

// Systems other than Linux may discard the end of the handshake when the reset arrives.
test('a connection that is reset as its TLS handshake ends is not dispatched', {
  ...requires('linux'),
  tags: ['slow'],
}, async () => {
  const directory = new CertificateDirectory(newDirectory());
  await ensureCertificates(directory);
  const secure = createSecureServer(directory, () => true);
  const dispatched: Socket[] = [];
  const grpc = createServer((socket) => dispatched.push(socket.resume())).listen(0, '127.0.0.1');
  await once(grpc, 'listening');
  const shared = new SharedPort({
    listeners: [grpc],
    connections: new ConnectionLimit({ max: 1, spare: 1 }),
    secure,
  });
  onTestFinished(() => {
    shared.close();
    grpc.close();
  });
  const socket = connect({ port: (grpc.address() as AddressInfo).port, host: '127.0.0.1', noDelay: true });
  await once(socket, 'connect');
  connectTls({ socket, rejectUnauthorized: false }, () => setImmediate(() => socket.resetAndDestroy()));
  await new Promise((resolve) => secure.once('secureConnection', (secured) => secured.once('close', resolve)));
  expect(dispatched).toHaveLength(0);
});

test('the server evicts idle connections at the connection limit, even if their protocol has not been detected yet', async () => {
  const http = createHttpServer((_, response) => response.end('from HTTP'));
  const grpc = createServer((socket) => socket.resume().end('from gRPC')).listen(0, '127.0.0.1');
  await once(grpc, 'listening');
  const connections = new ConnectionLimit({ max: 1, spare: 1 });
  connections.watchHttp(http, () => false);
  const shared = new SharedPort({ listeners: [grpc], connections });
  shared.serveHttp(http);
  const url = `http://127.0.0.1:${(grpc.address() as AddressInfo).port}`;
  const silent = connect(Number(new URL(url).port), '127.0.0.1').resume();
  await once(silent, 'connect');
  const idle = await openHttp(url);
  const ends = [silent, idle].map((socket) => once(socket, 'close'));
  expect(await exchangeRaw(url, HTTP2_PREFACE)).toBe('from gRPC');
  await ends[0];
  await openHttp(url);
  await openHttp(url);
  await ends[1];
  shared.close();
  http.closeAllConnections();
  await once(grpc.close(), 'close');
});

/** Opens a keep-alive HTTP connection and waits for the first response. */
async function openHttp(url: string): Promise<Socket> {
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  socket.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n');
  await once(socket, 'data');
  return socket;
}

test('the server responds with status 429 at the connection limit if every connection has an active call', async () => {
  const http = createHttpServer(
    (request, response) => void (request.url === '/end' ? response.end('done') : response.write('first, ')),
  );
  new ConnectionLimit({ max: 2, spare: 1 }).watchHttp(http, () => false);
  const port = await new Promise<number>((resolve) =>
    http.listen(0, '127.0.0.1', () => resolve((http.address() as AddressInfo).port)),
  );
  const ask = async (path: string): Promise<IncomingMessage> => {
    const [response] = (await once(get({ port, path, agent: false }), 'response')) as [IncomingMessage];
    return response;
  };
  const [first, second] = [await ask('/stay'), await ask('/stay')];
  const refused = await ask('/end');
  expect([refused.statusCode, await text(refused)]).toEqual([429, expect.stringContaining('--max-connections')]);
  first.destroy();
  await expect.poll(() => ask('/end').then(text, () => 'refused')).toBe('done');
  expect(second.destroyed).toBe(false);
  http.closeAllConnections();
  http.close();
});

test("the server can evict a gRPC connection at the connection limit once the connection's last call has ended", async () => {
  const server = createHttp2Server().listen(0, '127.0.0.1');
  await once(server, 'listening');
  server.on('stream', (stream, headers) => {
    stream.respond();
    if (headers[':path'] === '/end') stream.end();
  });
  new ConnectionLimit({ max: 2, spare: 0 }).watchGrpc(server);
  const open = async (path: string) => {
    const session = connectHttp2(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    const call = session.request({ ':path': path }).resume();
    await once(call, 'response');
    return { session, call };
  };
  const [busy, idle] = [await open('/stay'), await open('/end')];
  await once(idle.call, 'close');
  const ended = once(idle.session, 'close');
  const newest = await open('/stay');
  await ended;
  expect(busy.session.destroyed).toBe(false);
  for (const { session } of [busy, newest]) session.destroy();
  server.close();
});

/** Idle timeout for the tests, in milliseconds. */
const IDLE_TIMEOUT_MS = 500;

/** Starts an HTTP server with an idle timeout, and connects to that server. */
async function connectTo(answer: RequestListener): Promise<Socket> {
  const http = createHttpServer({ requestTimeout: 0 }, answer).listen(0, '127.0.0.1');
  enforceIdleTimeout(http, IDLE_TIMEOUT_MS);
  await once(http, 'listening');
  onTestFinished(() => http.close().closeAllConnections());
  return connect((http.address() as AddressInfo).port, '127.0.0.1');
}

test('the web server responds with 408 and closes the connection when a request body stalls', {
  tags: ['slow'],
}, async () => {
  const socket = await connectTo(
    (request, response) =>
      void text(request).then(
        (body) => response.end(body),
        () => {},
      ),
  );
  socket.write('PUT / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\nhalf');
  expect(await text(socket)).toMatch(/^HTTP\/1.1 408 [^]*timed out after 0.5 s waiting for the rest of the request/);
});

test('the idle timeout does not affect a slow but steady upload or a slow response', { tags: ['slow'] }, async () => {
  const socket = await connectTo((request, response) => {
    void text(request).then((body) => setTimeout(() => response.end(`got ${body}`), 2 * IDLE_TIMEOUT_MS));
  });
  socket.write('PUT / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: 10\r\n\r\n');
  for (let at = 0; at < 10; at++) {
    await wait(IDLE_TIMEOUT_MS / 5);
    socket.write(String(at));
  }
  expect(await text(socket)).toContain('got 0123456789');
});
