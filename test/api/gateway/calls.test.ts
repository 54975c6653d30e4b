// Tests API calls through the HTTP gateway, including its error responses.

import { writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { Status } from 'nice-grpc';
import { expect, test } from 'vitest';
import { newDirectory } from '../../support/test-directory.js';
import { callError } from '../test-server.js';
import { call, exchangeRaw, sendRequest, startWebServer } from './test-web-server.js';

test('a JSON error has the same code, message and reason as the gRPC error', { tags: ['slow'] }, async () => {
  const { client, web } = await startWebServer();
  const { message, reason } = await callError(client.sendMessage({ text: '' }));
  const { status, text } = await call(web.url, 'SendMessage', { text: '' });
  expect(status).toBe(400);
  expect(JSON.parse(text)).toMatchObject({
    code: 'invalid_argument',
    message,
    details: [{ type: 'google.rpc.ErrorInfo', debug: { reason, domain: 'peerster' } }],
  });
});

test('the gateway rejects a wrong content type, HTTP method or path with the matching status', async () => {
  const { web } = await startWebServer();
  const method = `${web.url}/peerster.v1.NodeService/GetNode`;
  const form = { method: 'POST', headers: { 'content-type': 'application/x-www-form-urlencoded' }, body: '{}' };
  expect(await sendRequest(method, form)).toMatchObject({
    status: 415,
    text: expect.stringContaining('"content-type: application/json"'),
  });
  expect(await sendRequest(method)).toMatchObject({ status: 405, headers: { allow: 'POST' } });
  for (const path of ['/none', '//', '/peerster.v1.NodeService/None', '/peerster.v1.NodeService/ShareFile', '/%'])
    expect([path, (await sendRequest(`${web.url}${path}`, { method: 'POST' })).status]).toEqual([path, 404]);
});

test('the gateway rejects malformed JSON and unknown fields with status 400', async () => {
  const { web } = await startWebServer();
  for (const method of ['SendMessage', 'WatchRumors']) {
    const { status, text } = await call(web.url, method, { nothing: 1 });
    expect([status, JSON.parse(text)]).toMatchObject([
      400,
      { code: 'invalid_argument', message: expect.stringContaining('nothing') },
    ]);
    const broken = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{' };
    expect((await sendRequest(`${web.url}/peerster.v1.NodeService/${method}`, broken)).status).toBe(400);
  }
});

test.each([
  [
    'SendMessage',
    { txt: 'x' },
    'unknown field "txt" in SendMessageRequest; valid fields: text, data, destination, requestId',
  ],
  ['AwaitRumors', { timeout: 5 }, 'timeout: invalid value 5: must be a string such as "1.5s"'],
  [
    'ListMessages',
    { filter: { kind: 'rumor' } },
    'filter.kind: unknown MessageKind value "rumor"; valid values: MESSAGE_KIND_UNSPECIFIED, ',
  ],
])('the error for an invalid %s request describes what valid input looks like', async (method, request, message) => {
  const { web } = await startWebServer();
  const { status, text } = await call(web.url, method, request);
  expect([status, JSON.parse(text).message]).toEqual([400, expect.stringContaining(message)]);
});

test('the gateway rejects invalid Unicode instead of replacing it', async () => {
  const { control, web } = await startWebServer();
  for (const body of [Buffer.from('{"text":"caf\xe9"}', 'latin1'), '{"text":"\\ud800"}']) {
    const options = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    const { status, text } = await sendRequest(`${web.url}/peerster.v1.NodeService/SendMessage`, options);
    expect([status, text]).toEqual([400, expect.stringContaining('invalid_argument')]);
  }
  expect(control.log.end).toBe(0);
});

test('the gateway enforces the same request size limit as gRPC', { tags: ['slow'] }, async () => {
  const { client, web } = await startWebServer();
  const text = 'x'.repeat(4 * 1_024 * 1_024);
  await expect(client.sendMessage({ text })).rejects.toMatchObject({ code: Status.RESOURCE_EXHAUSTED });
  for (const method of ['SendMessage', 'WatchRumors']) {
    const answer = await call(web.url, method, { text });
    expect([answer.status, JSON.parse(answer.text)]).toMatchObject([429, { code: 'resource_exhausted' }]);
  }
  expect(await call(web.url, 'SendMessage', { text: text.slice(100) })).toMatchObject({
    status: 400,
    text: expect.stringContaining('TEXT_TOO_LONG'),
  });
});

test('a JSON stream has one line per response and reports an error in its last line', async () => {
  const { control, web } = await startWebServer();
  control.accept('bob', 'first\nline');
  const all = call(web.url, 'WatchRumors', { fromBeginning: true });
  await expect.poll(() => control.listeners).toBe(2);
  control.close();
  const { headers, text } = await all;
  const lines = text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as unknown);
  expect(headers['content-type']).toBe('application/x-ndjson');
  expect(lines).toMatchObject([
    { subscribed: {} },
    { batch: { messages: [{ origin: 'bob', text: 'first\nline' }] } },
    { error: { code: 'unavailable', details: [{ debug: { reason: 'CLOSED' } }] } },
  ]);
});

test.each([
  ['WatchRumors', 'application/json', '{}'],
  ['WatchEvents', 'application/connect+proto', new Uint8Array(5)],
  ['AwaitRumors', 'application/json', '{"versionVector":[{"origin":"bob","lastId":1}]}'],
])('%s ends without an internal error when the HTTP client disconnects', async (method, type, body) => {
  const { control, web, internalErrors } = await startWebServer();
  const leaving = new AbortController();
  const options = { method: 'POST', headers: { 'content-type': type }, body, signal: leaving.signal };
  const call = fetch(`${web.url}/peerster.v1.NodeService/${method}`, options).then((answer) => answer.text());
  await expect.poll(() => control.listeners).toBeGreaterThan(0);
  leaving.abort();
  await expect(call).rejects.toThrow('aborted');
  await expect.poll(() => control.listeners).toBe(0);
  expect(internalErrors).toEqual([]);
});

test('AwaitRumors reports the missing rumors before the Connect timeout expires', { tags: ['slow'] }, async () => {
  const { web } = await startWebServer();
  const answer = await call(
    web.url,
    'AwaitRumors',
    { versionVector: [{ origin: 'bob', lastId: 1 }] },
    { 'connect-timeout-ms': 1_000 },
  );
  expect([answer.status, answer.text]).toEqual([
    504,
    expect.stringContaining('timed out waiting for rumors: ID 1 from bob'),
  ]);
});

/** Host header values, without a port, that the server must accept. */
const OWN_HOSTS = [
  '127.0.0.1',
  'localhost',
  'LocalHost',
  'peerster.localhost',
  '[::1]',
  '192.0.2.7',
  hostname(),
  hostname().toUpperCase(),
];
const FOREIGN_HOSTS = [
  'evil.example',
  'localhost.evil.example',
  '127.0.0.1.evil.example',
  'evil.example:80',
  'a b',
  'localhost:99999',
];

test.each([...OWN_HOSTS, 'localhost:1'])('the web server accepts the Host header %s', async (host) => {
  const { web } = await startWebServer();
  expect((await call(web.url, 'GetNode', {}, { host })).status).toBe(200);
});

test.each(FOREIGN_HOSTS)(
  'the web server rejects the Host header "%s" for both the API and the web UI',
  async (host) => {
    const { web, internalErrors } = await startWebServer();
    for (const answer of [
      await call(web.url, 'GetNode', {}, { host }),
      await sendRequest(web.url, { headers: { host } }),
    ]) {
      expect(answer.status).toBe(403);
      expect(answer.text.replaceAll('\\"', '"')).toContain(
        `host "${host}" is not allowed; use this machine's IP address, localhost or`,
      );
    }
    expect((await call(web.url, 'GetNode')).status).toBe(200);
    expect(internalErrors).toEqual([]);
  },
);

test('the web server rejects a cross-origin call and formats the error for the protocol that the caller used', async () => {
  const { web } = await startWebServer();
  const message = expect.stringContaining('cross-origin requests from http://other.example are not allowed');
  const headers = { origin: 'http://other.example' };
  expect(JSON.parse((await call(web.url, 'GetNode', {}, headers)).text)).toEqual({
    code: 'permission_denied',
    message,
  });
  const { status, body } = await call(
    web.url,
    'WatchRumors',
    {},
    { ...headers, 'content-type': 'application/connect+proto' },
  );
  expect([status, body[0], body.readUInt32BE(1)]).toEqual([200, 2, body.length - 5]);
  expect(JSON.parse(body.subarray(5).toString())).toEqual({ error: { code: 'permission_denied', message } });
});

test('the web server accepts a configured public origin and disables proxy buffering', async () => {
  const { web } = await startWebServer(undefined, { origins: ['https://lab.example'] });
  const { status, headers } = await call(
    web.url,
    'GetNode',
    {},
    { host: 'lab.example', origin: 'https://lab.example' },
  );
  expect([status, headers['x-accel-buffering'], headers['cache-control']]).toEqual([
    200,
    'no',
    'no-cache, no-transform',
  ]);
  expect((await call(web.url, 'GetNode', {}, { origin: 'https://lab.example' })).status).toBe(200);
  expect((await call(web.url, 'GetNode', {}, { host: 'other.example' })).status).toBe(403);
});

test('the web server rejects a request without a Host header', async () => {
  const { web } = await startWebServer();
  expect(await exchangeRaw(web.url, 'GET / HTTP/1.0\r\n\r\n')).toMatch(/^HTTP\/1.1 403 .*host "" is not allowed/s);
  expect(await exchangeRaw(web.url, 'GET / HTTP/1.1\r\nHost:\r\nConnection: close\r\n\r\n')).toMatch(/^HTTP\/1.1 403 /);
  expect(await exchangeRaw(web.url, 'GET / HTTP/1.1\r\nConnection: close\r\n\r\n')).toMatch(/^HTTP\/1.1 400 /);
});

test('the web server accepts same-origin requests regardless of how the address is written', async () => {
  const { web } = await startWebServer();
  const port = new URL(web.url).port;
  for (const [host, origin] of [
    [`127.0.0.1:${port}`, web.url],
    [`LOCALHOST:${port}`, `http://localhost:${port}`],
    [`[::1]:${port}`, `http://[::1]:${port}`],
    ['localhost:80', 'http://localhost'],
  ] as const)
    expect([origin, (await call(web.url, 'GetNode', {}, { host, origin })).status]).toEqual([origin, 200]);
});

test.each(['http://evil.example', 'https://127.0.0.1', 'http://127.0.0.1:1', 'null', ''])(
  'a page from the origin "%s" cannot call methods, upload files or read files',
  async (origin) => {
    const { web, control } = await startWebServer();
    const answers = [
      await call(web.url, 'SendMessage', { text: 'x' }, { origin }),
      await sendRequest(`${web.url}/files/x`, { method: 'PUT', headers: { origin }, body: 'x' }),
      await sendRequest(`${web.url}/files/${'ab'.repeat(32)}`, { headers: { origin } }),
    ];
    expect(answers.map(({ status }) => status)).toEqual([403, 403, 403]);
    expect(control.log.end).toBe(0);
  },
);

test('the web server lets other websites link to the web UI but rejects their requests for shared files', async () => {
  const { web } = await startWebServer();
  for (const site of ['cross-site', 'same-site']) {
    const headers = { 'sec-fetch-site': site };
    expect((await sendRequest(`${web.url}/files/${'ab'.repeat(32)}`, { headers })).status).toBe(403);
    expect((await sendRequest(web.url, { headers })).text).toContain('the web UI has not been built');
  }
});

const HTML = '<!doctype html><title>Peerster</title>ünï';

/** Returns a temporary path for the web UI's HTML file, which does not exist yet. */
function makePagePath(): string {
  const directory = newDirectory();
  return join(directory, 'page.html');
}

test('the web server serves the web UI at the root path regardless of the query string, and supports gzip', async () => {
  const page = makePagePath();
  writeFileSync(page, HTML);
  const { web } = await startWebServer(undefined, { page });
  for (const path of ['', '/', '/?network=net1']) {
    const { status, headers, text } = await sendRequest(`${web.url}${path}`);
    expect([status, headers['content-type'], text]).toEqual([200, 'text/html; charset=utf-8', HTML]);
  }
  const compressed = await sendRequest(web.url, { headers: { 'accept-encoding': 'gzip, br' } });
  expect(gunzipSync(compressed.body).toString()).toBe(HTML);
  const head = await sendRequest(web.url, { method: 'HEAD' });
  expect([head.status, head.headers['content-length'], head.text]).toEqual([200, String(Buffer.byteLength(HTML)), '']);
  expect(await sendRequest(web.url, { method: 'POST' })).toMatchObject({
    status: 405,
    headers: { allow: 'GET, HEAD' },
  });
});

test('the web server returns 404 until the web UI has been built', async () => {
  const page = makePagePath();
  const { web } = await startWebServer(undefined, { page });
  expect(await sendRequest(web.url)).toMatchObject({
    status: 404,
    text: 'the web UI has not been built; run "npm run build"\n',
  });
  writeFileSync(page, HTML);
  expect((await sendRequest(web.url)).text).toBe(HTML);
});

test('the web server inserts its service names into the HTML of the web UI', async () => {
  const page = makePagePath();
  writeFileSync(page, '<meta name="services" content="">');
  const { web } = await startWebServer(undefined, { page });
  expect((await sendRequest(web.url)).text).toMatch(
    /^<meta name="services" content="(.+ )?peerster\.v1\.NodeService( .+)?">$/,
  );
});
