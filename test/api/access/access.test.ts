// Tests authentication and scopes for gRPC calls.

import { EventEmitter, once } from 'node:events';
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect as connectHttp2, type SecureClientSessionOptions } from 'node:http2';
import { connect, Socket } from 'node:net';
import { join } from 'node:path';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { createClient, Status } from 'nice-grpc';
import { expect, test, vi } from 'vitest';
import { AccessControl } from '../../../src/api/access/access-control.js';
import { getRequiredScope } from '../../../src/api/access/method-scopes.js';
import { TokenFile } from '../../../src/api/access/token-file.js';
import { API_REGISTRY } from '../../../src/api/registry.js';
import { HealthDefinition } from '../../../src/gen/grpc/health/v1/health.js';
import { newDirectory } from '../../support/test-directory.js';
import { FakeControl } from '../fake-control.js';
import { sharePathRequests } from '../sharing.js';
import { callError, type NodeClient, startTestServer, stepReader } from '../test-server.js';
import { connectWith, makeClientDirectory, makeTokenFile, startSecureServer } from './secure-server.js';

test.each<[string, string, (client: NodeClient) => Promise<unknown>, readonly string[]]>([
  ['GetNode', 'GetNode', (client) => client.getNode({}), ['read', 'write', 'admin']],
  [
    'BatchSendMessages',
    'BatchSendMessages',
    (client) => client.batchSendMessages({ texts: ['x'] }),
    ['write', 'admin'],
  ],
  ['SendMessage', 'SendMessage', (client) => client.sendMessage({ text: 'x' }), ['write', 'admin']],
  ['sharing a file by path', 'ShareFile', (client) => client.shareFile(sharePathRequests('x')), ['admin']],
  ['Shutdown', 'Shutdown', (client) => client.shutdown({}), ['admin']],
])(
  '%s is allowed only for callers with a sufficient scope',
  { tags: ['slow'] },
  async (action, method, call, allowed) => {
    const { server, directory } = await startSecureServer();
    for (const scope of ['read', 'write', 'admin'] as const) {
      const response = call(connectWith(server.address, await makeClientDirectory(directory, scope)));
      const error = await response.then(
        () => undefined,
        () => callError(response),
      );
      expect([scope, error?.code !== Status.PERMISSION_DENIED]).toEqual([scope, allowed.includes(scope)]);
      if (allowed.includes(scope)) continue;
      expect(error).toMatchObject({ reason: 'MISSING_SCOPE', metadata: { scope } });
      expect(error?.message).toBe(
        `${scope === 'read' ? method : action} requires the ${error?.metadata['requiredScope']} scope, but the caller has the ${scope} scope`,
      );
    }
  },
);

test('a caller cannot renegotiate TLS, which would replace its certificate', { tags: ['slow'] }, async () => {
  const { server } = await startSecureServer();
  const port = Number(server.address.split(':')[1]);
  const socket = connectTls({
    host: '127.0.0.1',
    port,
    ALPNProtocols: ['h2'],
    maxVersion: 'TLSv1.2',
    rejectUnauthorized: false,
  });
  await once(socket, 'data');
  await new Promise(setImmediate); // A renegotiation cannot start while OpenSSL is reading.
  const error = await new Promise((resolve) => socket.on('error', resolve).renegotiate({}, resolve));
  socket.destroy();
  expect(String(error)).toContain('no renegotiation');
});

test('a caller cannot raise its scope with the peerster-scope header', { tags: ['slow'] }, async () => {
  const { server, directory } = await startSecureServer();
  const client = connectWith(server.address, await makeClientDirectory(directory, 'write'), '', {
    'peerster-scope': 'admin',
  });
  await expect(client.shareFile(sharePathRequests('x'))).rejects.toMatchObject({ code: Status.PERMISSION_DENIED });
});

test('a caller can lower its scope with the peerster-scope header, as the network server does when forwarding', {
  tags: ['slow'],
}, async () => {
  const { server, directory } = await startSecureServer();
  const admin = await makeClientDirectory(directory, 'admin');
  const callAs = (scope: string) =>
    connectWith(server.address, admin, '', { 'peerster-scope': scope }).shareFile(sharePathRequests('x'));
  await expect(callAs('write')).rejects.toMatchObject({ code: Status.PERMISSION_DENIED });
  for (const scope of ['admin', 'made up'])
    await expect(callAs(scope)).rejects.not.toMatchObject({ code: Status.PERMISSION_DENIED });
});

test('the server gives the reason when it rejects a plaintext call or a missing, untrusted or expired certificate', {
  tags: ['slow'],
}, async () => {
  const { server, directory } = await startSecureServer();
  const other = await startSecureServer();
  const foreign = await makeClientDirectory(other.directory, 'admin');
  const expired = await makeClientDirectory(directory, 'admin', 0);
  const anonymous = newDirectory();
  // Make these clients trust the server's certificate authority.
  for (const client of [foreign, anonymous]) copyFileSync(join(directory, 'ca.pem'), join(client, 'ca.pem'));
  for (const [client, reason] of [
    [
      connectWith(server.address, foreign),
      /certificate for alice was not issued by this server's certificate authority \(\w+\); use ca.pem, client.pem and client-key.pem/,
    ],
    [
      connectWith(server.address, expired),
      /client certificate expired on \d{4}-\d\d-\d\d; issue a new one with "peerster tls client"/,
    ],
    [
      connectWith(server.address, anonymous, 'none'),
      /missing client certificate; connect with ca.pem, client.pem and client-key.pem/,
    ],
    [connectWith(server.address, ''), /requires TLS, but the request was sent in plaintext/],
  ] as const) {
    const error = await callError(client.sendMessage({ text: 'x' }));
    expect(error).toMatchObject({
      code: Status.UNAUTHENTICATED,
      reason: 'UNAUTHENTICATED',
      message: expect.stringMatching(reason),
    });
  }
});

test('the server rejects calls on an open connection after the client certificate expires', async () => {
  const { server, directory } = await startSecureServer();
  const client = connectWith(server.address, await makeClientDirectory(directory, 'read', 1));
  await client.getNode({});
  vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 2 * 86_400_000);
  try {
    expect(await callError(client.getNode({}))).toMatchObject({ message: expect.stringContaining('expired') });
  } finally {
    vi.restoreAllMocks();
  }
});

test('a bearer token grants its configured scope, with or without TLS', async () => {
  const tokenFile = makeTokenFile('# for the harness\nread  looks-only # of the dashboard\n\nall-of-it\n');
  const secure = await startSecureServer({ tokenFile });
  const plain = await startTestServer(new FakeControl(), { tokenFile });
  // A client with a token needs no certificate.
  for (const file of ['client.pem', 'client-key.pem']) rmSync(join(secure.directory, file));
  for (const [address, tls] of [
    [secure.server.address, secure.directory],
    [plain.server.address, ''],
  ] as const) {
    await connectWith(address, tls, 'all-of-it').sendMessage({ text: 'x' });
    const reader = connectWith(address, tls, 'looks-only');
    await reader.getNode({});
    expect(await callError(reader.sendMessage({ text: 'x' }))).toMatchObject({ reason: 'MISSING_SCOPE' });
    expect(await callError(connectWith(address, tls, 'guessed').getNode({}))).toMatchObject({
      reason: 'UNAUTHENTICATED',
      message: expect.stringContaining('invalid bearer token: not found'),
    });
  }
  expect(await callError(plain.client.getNode({}))).toMatchObject({
    message: expect.stringContaining('missing bearer token'),
  });
  await expect(startTestServer(new FakeControl(), { tokenFile, host: '0.0.0.0' })).rejects.toThrow(
    'could read the tokens',
  );
});

test('a watch fails with UNAUTHENTICATED when its token is revoked', { tags: ['slow'] }, async () => {
  const tokenFile = makeTokenFile('read of-bob\nof-alice');
  const { server } = await startTestServer(new FakeControl(), { tokenFile });
  const [bob, alice] = ['of-bob', 'of-alice'].map((token) =>
    stepReader(connectWith(server.address, '', token).watchRumors({ fromBeginning: true })),
  ) as [ReturnType<typeof stepReader>, ReturnType<typeof stepReader>];
  await Promise.all([bob.next(), alice.next()]);
  writeFileSync(tokenFile, 'of-alice');
  await expect(bob.next()).rejects.toMatchObject({
    code: Status.UNAUTHENTICATED,
    details: expect.stringContaining('invalid bearer token'),
  });
  await connectWith(server.address, '', 'of-alice').sendMessage({ text: 'bob is gone' });
  expect(await alice.next()).toMatchObject({ event: { $case: 'batch' } });
});

test('a watch ends when its token gets a lower scope', { tags: ['slow'] }, async () => {
  const tokenFile = makeTokenFile('admin of-bob');
  const { server } = await startTestServer(new FakeControl(), { tokenFile });
  const watch = stepReader(connectWith(server.address, '', 'of-bob').watchRumors({}));
  await watch.next();
  writeFileSync(tokenFile, 'read of-bob');
  await expect(watch.next()).rejects.toThrow(/UNAVAILABLE: the caller's scope has changed from admin to read/);
});

test('AccessControl rechecks the credentials of all open calls with one timer, which stops after the last call ends', () => {
  const tokenFile = makeTokenFile('secret');
  const access = new AccessControl(false, new TokenFile(tokenFile));
  vi.useFakeTimers();
  try {
    const responses = Array.from({ length: 3 }, () => new EventEmitter());
    for (const response of responses)
      access.authorize({
        path: '/peerster.v1.NodeService/GetNode',
        connection: {},
        socket: new Socket(),
        authorization: 'secret',
        response,
        end() {},
      });
    expect(vi.getTimerCount()).toBe(1);
    for (const response of responses) response.emit('close');
    vi.advanceTimersByTime(1_000);
    expect(vi.getTimerCount()).toBe(0);
  } finally {
    vi.useRealTimers();
  }
});

test.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'a resumed %s session does not bypass client certificate verification',
  async (version) => {
    const { server, directory } = await startSecureServer();
    const [ca, cert, key] = ['ca.pem', 'client.pem', 'client-key.pem'].map((file) =>
      readFileSync(join(directory, file)),
    );
    const call = async (options: SecureClientSessionOptions) => {
      const versions = { minVersion: version, maxVersion: version };
      const client = connectHttp2(`https://127.0.0.1:${server.port}`, {
        ca,
        servername: 'peerster',
        ...versions,
        ...options,
      });
      const request = client.request({
        ':method': 'POST',
        ':path': '/peerster.v1.NodeService/GetNode',
        'content-type': 'application/grpc',
      });
      request.end(Buffer.alloc(5));
      const [headers] = (await once(request, 'response')) as [Record<string, string>];
      const session = (client.socket as TLSSocket).getSession();
      client.destroy();
      return { refusal: headers['grpc-message'], session };
    };
    const { refusal: rejection, session } = await call({ cert, key });
    expect([rejection, session]).toEqual([undefined, expect.any(Buffer)]);
    expect((await call({ session })).refusal).toContain('missing%20client%20certificate');
  },
);

test('a TLS port rejects a token that is sent in plaintext', async () => {
  const tokenFile = makeTokenFile('secret');
  const { server } = await startSecureServer({ tokenFile });
  expect(await callError(connectWith(server.address, '', 'secret').getNode({}))).toMatchObject({
    message: expect.stringContaining('plaintext'),
  });
});

test('the server keeps running when a client resets a stream that is being rejected', async () => {
  const { server, client } = await startTestServer(new FakeControl(), { tokenFile: join(newDirectory(), 'tokens') });
  const settings = '000000040000000000';
  const headers = '000009010400000001838604022f78010178'; // HEADERS frame for `POST /x`.
  const reset = '00000403000000000100000002'; // RST_STREAM frame with INTERNAL_ERROR.
  const socket = connect(Number(server.address.split(':')[1]), '127.0.0.1');
  socket.write(
    `PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${Buffer.from(settings + headers + reset, 'hex').toString('latin1')}`,
    'latin1',
  );
  // An unhandled stream error in the server would fail the test run.
  expect(await callError(client.getNode({}))).toMatchObject({ reason: 'UNAUTHENTICATED' });
  socket.destroy();
});

test('the health service allows Check without credentials but rejects Watch', async () => {
  const { channel } = await startSecureServer();
  const health = createClient(HealthDefinition, channel);
  expect(await health.check({})).toEqual({ status: 1 });
  await expect(stepReader(health.watch({})).next()).rejects.toMatchObject({ code: Status.UNAUTHENTICATED });
});

test('call metrics count rejected calls of known methods and ignore unknown methods', async () => {
  const ended: [path: string, status: Status][] = [];
  const calls = {
    add: () => {},
    begin:
      ({ path }: { readonly path: string }) =>
      (status: Status) =>
        void ended.push([path, status]),
  };
  const { server, directory } = await startSecureServer({ calls });
  const reader = connectWith(server.address, await makeClientDirectory(directory, 'read'));
  await callError(reader.sendMessage({ text: 'x' }));
  await callError(connectWith(server.address, '').getNode({}));
  const session = connectHttp2(`http://${server.address}`);
  const made = session.request({ ':method': 'POST', ':path': '/made.up/Method', 'content-type': 'application/grpc' });
  const [headers] = (await once(made, 'response')) as [Record<string, string>];
  expect(headers['grpc-status']).toBe(String(Status.UNAUTHENTICATED));
  session.destroy();
  expect(ended).toEqual([
    ['/peerster.v1.NodeService/SendMessage', Status.PERMISSION_DENIED],
    ['/peerster.v1.NodeService/GetNode', Status.UNAUTHENTICATED],
  ]);
});

const methods = [...API_REGISTRY].flatMap((type) =>
  type.kind === 'service' ? type.methods.map(({ name }) => `/${type.typeName}/${name}`) : [],
);

test('every API method has a required scope', () => {
  expect(methods).toContain('/peerster.v1.NodeService/SendMessage');
  expect(methods.filter((path) => getRequiredScope(path) === undefined)).toEqual([]);
});

test('only the health probes are public', () => {
  expect(methods.filter((path) => getRequiredScope(path) === 'public')).toEqual([
    '/grpc.health.v1.Health/Check',
    '/grpc.health.v1.Health/List',
  ]);
});

test('only ForceLeave, Shutdown and AttachmentService methods require the admin scope', () => {
  const highest = methods.filter((path) => getRequiredScope(path) === 'admin');
  expect(highest.filter((path) => !path.startsWith('/peerster.v1alpha.AttachmentService/'))).toEqual([
    '/peerster.v1.NodeService/ForceLeave',
    '/peerster.v1.NodeService/Shutdown',
  ]);
  expect(highest).toContain('/peerster.v1alpha.AttachmentService/Attach');
});
