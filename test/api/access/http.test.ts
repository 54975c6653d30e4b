// Tests the authentication of HTTP requests with tokens and certificates, and their scopes.

import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingHttpHeaders } from 'node:http';
import { request } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { serveWeb } from '../../../src/api/gateway/web-server.js';
import { newDirectory } from '../../support/test-directory.js';
import { FakeControl } from '../fake-control.js';
import { call, sendRequest } from '../gateway/test-web-server.js';
import { startTestServer } from '../test-server.js';
import { connectWith, makeClientDirectory, makeTokenFile, startSecureServer } from './secure-server.js';

interface HttpResponse {
  readonly status: number | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/** Sends an HTTPS request like curl does, offering both HTTP versions and verifying the address in the certificate. */
function requestHttps(
  url: string,
  directory: string,
  { body, anonymous = false, headers = {} }: { body?: object; anonymous?: boolean; headers?: IncomingHttpHeaders } = {},
): Promise<HttpResponse> {
  const own = anonymous
    ? {}
    : { cert: readFileSync(join(directory, 'client.pem')), key: readFileSync(join(directory, 'client-key.pem')) };
  const options = {
    ca: readFileSync(join(directory, 'ca.pem')),
    ...own,
    ALPNProtocols: ['h2', 'http/1.1'],
    agent: false,
  };
  return new Promise((resolve, reject) => {
    const sent = request(url, {
      ...options,
      method: body ? 'POST' : 'GET',
      headers: { 'content-type': 'application/json', ...headers },
    });
    sent.on('response', (response) => {
      const { statusCode: status, headers: received } = response;
      text(response).then((body) => resolve({ status, headers: received, text: body }), reject);
    });
    sent.on('error', reject).end(body && JSON.stringify(body));
  });
}

async function startSecureWeb(port?: number) {
  const tokenFile = makeTokenFile('secret');
  const page = join(newDirectory(), 'page.html');
  writeFileSync(page, '<p>the page');
  const node = await startSecureServer({ tokenFile });
  const web = await serveWeb(node.server, { page, port: port ?? node.server.port });
  onTestFinished(() => web.close());
  return { ...node, web };
}

test.each([
  ['on the gRPC port', undefined],
  ['on a separate port', 0],
])('HTTPS calls %s require a certificate with a sufficient scope', { tags: ['slow'] }, async (_, port) => {
  const { web, directory, server } = await startSecureWeb(port);
  expect(web.url).toMatch(/^https:/);
  const method = `${web.url}/peerster.v1.NodeService/SendMessage`;
  expect(await requestHttps(method, directory, { body: { text: 'x' } })).toMatchObject({
    status: 200,
    text: expect.stringContaining('"id":1'),
  });
  const reader = await makeClientDirectory(directory, 'read');
  expect(await requestHttps(method, reader, { body: { text: 'x' } })).toMatchObject({
    status: 403,
    text: expect.stringMatching(
      /SendMessage requires the write scope, but the caller has the read scope.*MISSING_SCOPE/,
    ),
  });
  expect(await requestHttps(method, directory, { body: { text: 'x' }, anonymous: true })).toMatchObject({
    status: 401,
    text: expect.stringMatching(/missing client certificate.*UNAUTHENTICATED/),
  });
  expect((await connectWith(server.address, directory).getNode({})).node?.name).toBe('ann');
});

test('a login link sets no cookie, and a token authenticates only same-origin requests', async () => {
  const { web, directory } = await startSecureWeb();
  const opened = await requestHttps(`${web.url}/?token=secret`, directory, { anonymous: true });
  expect([opened.text, opened.headers['set-cookie']]).toEqual(['<p>the page', undefined]);
  const headers = { authorization: 'Bearer secret' };
  const method = `${web.url}/peerster.v1.NodeService/GetNode`;
  expect((await requestHttps(method, directory, { anonymous: true, headers, body: {} })).status).toBe(200);
  const broken = { authorization: 'Bearer secret%' };
  expect((await requestHttps(method, directory, { anonymous: true, headers: broken, body: {} })).status).toBe(401);
  expect(
    (
      await requestHttps(method, directory, {
        anonymous: true,
        headers: { ...headers, origin: 'https://evil.example' },
        body: {},
      })
    ).status,
  ).toBe(403);
});

test('a stale token does not override a valid certificate, and the higher of two valid scopes applies', async () => {
  const { web, directory } = await startSecureWeb();
  const method = `${web.url}/peerster.v1.NodeService/SendMessage`;
  const reader = await makeClientDirectory(directory, 'read');
  const send = async (client: string, token: string) =>
    (await requestHttps(method, client, { headers: { authorization: `Bearer ${token}` }, body: { text: 'x' } })).status;
  expect([await send(directory, 'old'), await send(reader, 'old'), await send(reader, 'secret')]).toEqual([
    200, 403, 200,
  ]);
});

test.each([
  ['no access control', undefined],
  ['a token', 'admin secret'],
])('an HTTP caller can lower its scope on a server with %s', async (_, tokens) => {
  const callWithScope = await startScopedCaller(tokens);
  expect((await callWithScope('write', 'GetNode')).text).toContain('"scope":"write"');
  expect((await callWithScope('write', 'Shutdown')).text).toContain('Shutdown requires the admin scope');
  expect((await callWithScope('read', 'SendMessage')).status).toBe(403);
  expect(await callWithScope('Read', 'GetNode')).toMatchObject({
    status: 400,
    text: expect.stringContaining('invalid peerster-scope'),
  });
});

test('an HTTP caller cannot raise its scope', async () => {
  const callWithScope = await startScopedCaller('read secret');
  expect((await callWithScope('admin', 'GetNode')).text).toContain('"scope":"read"');
  expect((await callWithScope('admin', 'SendMessage')).status).toBe(403);
});

/** Starts a server, and returns a function that calls a method with the token `secret` and a requested scope. */
async function startScopedCaller(tokens: string | undefined) {
  const { server } = await startTestServer(new FakeControl(), { tokenFile: tokens && makeTokenFile(tokens) });
  const web = await serveWeb(server, { page: 'none', port: server.port });
  onTestFinished(() => web.close());
  return (scope: string, method: string) =>
    sendRequest(`${web.url}/peerster.v1.NodeService/${method}`, {
      method: 'POST',
      headers: { authorization: 'Bearer secret', 'content-type': 'application/json', 'peerster-scope': scope },
      body: '{}',
    });
}

test('open HTTP calls fail with UNAUTHENTICATED when their token is revoked', { tags: ['slow'] }, async () => {
  const tokenFile = makeTokenFile('of-alice\nof-bob');
  const control = new FakeControl();
  control.files.shareBytes = async (_, pieces) => {
    for await (const _piece of pieces);
    throw new Error('the upload has no end');
  };
  const { server } = await startTestServer(control, { tokenFile });
  const web = await serveWeb(server, { page: 'none', port: server.port });
  onTestFinished(() => web.close());
  const send = (path: string, type: string, body: string | Uint8Array | ReadableStream, method = 'POST') =>
    fetch(`${web.url}${path}`, {
      method,
      headers: { authorization: 'Bearer of-bob', 'content-type': type },
      body,
      duplex: 'half',
    } as object);
  const service = '/peerster.v1.NodeService';
  const waiting = send(
    `${service}/AwaitRumors`,
    'application/json',
    '{"versionVector": [{"origin": "eve", "lastId":8}]}',
  );
  const upload = send(
    '/files/film',
    'application/octet-stream',
    new ReadableStream({ start: (body) => body.enqueue(Buffer.from('x')) }),
    'PUT',
  );
  const lines = await send(`${service}/WatchRumors`, 'application/json', '{}');
  const frames = await send(`${service}/WatchEvents`, 'application/connect+json', Buffer.from('\0\0\0\0\x02{}'));
  writeFileSync(tokenFile, 'of-alice');
  const reason = /"unauthenticated".*invalid bearer token: not found.*"UNAUTHENTICATED"/;
  expect((await lines.text()).trimEnd().split('\n').at(-1)).toMatch(reason);
  expect(await frames.text()).toMatch(reason);
  for (const response of await Promise.all([waiting, upload]))
    expect([response.status, await response.text()]).toEqual([401, expect.stringMatching(reason)]);
});

test('a TLS port redirects plaintext page requests to HTTPS and rejects plaintext API calls', async () => {
  const { server } = await startSecureWeb();
  const url = `http://${server.address}`;
  expect(await sendRequest(url)).toMatchObject({ status: 308, headers: { location: `https://${server.address}/` } });
  expect(await call(url, 'GetNode')).toMatchObject({ status: 401, text: expect.stringContaining('requires TLS') });
  const old = connect(Number(new URL(url).port), '127.0.0.1').end('GET / HTTP/1.0\r\n\r\n');
  expect(await text(old)).toContain(`location: https://${server.address}/`);
});
