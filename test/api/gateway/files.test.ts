// Tests file uploads and downloads through the HTTP gateway.

import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import type { UdpNode } from '../../../src/node/udp/udp-node.js';
import { isEqual, seededBytes } from '../../support/bytes.js';
import { toArray } from '../../support/messages.js';
import { newDirectory } from '../../support/test-directory.js';
import { startNode, startUdpNode } from '../embedded-node/test-nodes.js';
import { sendRequest, startWebServer } from './test-web-server.js';

let node: UdpNode;
beforeEach(async () => {
  const directory = newDirectory();
  node = await startUdpNode('ann', {
    directories: { shared: join(directory, 'shared'), downloads: join(directory, 'downloads') },
  });
});

const put = (url: string, name: string, body: string | Uint8Array) =>
  sendRequest(`${url}/files/${name}`, { method: 'PUT', body });

test('GET returns the exact bytes of a file that was shared with PUT', { tags: ['slow'] }, async () => {
  const { client, web } = await startWebServer(node);
  const bytes = seededBytes(5_000_001);
  const { status, text } = await put(web.url, 'film', bytes);
  const { file } = JSON.parse(text) as { file: { name: string; metahash: string; size: string } };
  expect([status, file]).toMatchObject([200, { name: 'film', sizeBytes: '5000001' }]);
  expect((await client.listFiles({})).files).toMatchObject([{ name: 'film', metahash: file.metahash }]);
  const answer = await sendRequest(`${web.url}/files/${file.metahash.toUpperCase()}`);
  expect(isEqual(answer.body, bytes)).toBe(true);
  expect(answer.headers).toMatchObject({
    'content-length': '5000001',
    'content-disposition': "attachment; filename*=UTF-8''film",
  });
  const head = await sendRequest(`${web.url}/files/${file.metahash}/other`, { method: 'HEAD' });
  expect([head.headers['content-length'], head.body.length]).toEqual(['5000001', 0]);
  expect(head.headers['content-disposition']).toBe("attachment; filename*=UTF-8''other");
});

test.each([
  ['%3Cscript%3Ealert(1)%3C%2Fscript%3E', 'script>'],
  ['..%2F..%2Fetc%2Fpasswd', 'passwd'],
  ['a%22%3B%20x%3D%27b%3B', 'a"; x=\'b;'],
  ['%F0%9F%A6%8E%20%C3%BC', '🦎 ü'],
  ['50%25', '50%'],
  ['a/b', 'b'],
])('uploading to the path %s shares the file as %s, and downloads escape the name', async (path, name) => {
  const { client, web } = await startWebServer(node);
  expect((await put(web.url, path, 'x')).status).toBe(200);
  const [file] = (await client.listFiles({})).files;
  expect(file?.name).toBe(name);
  const { headers, text } = await sendRequest(`${web.url}/files/${file?.metahash}`);
  expect([text, headers['content-type'], headers['x-content-type-options']]).toEqual([
    'x',
    'application/octet-stream',
    'nosniff',
  ]);
  const [, sent = ''] =
    /^attachment; filename\*=UTF-8''([\w%.~!-]+)$/.exec(headers['content-disposition'] as string) ?? [];
  expect(decodeURIComponent(sent)).toBe(name);
});

test('the gateway returns a descriptive error for a rejected upload or download, even while the client is sending a large body', async () => {
  const { client, web, internalErrors } = await startWebServer(node);
  for (const [path, body] of [
    ['..', seededBytes(3_000_000)],
    ['', seededBytes(3_000_000)],
    ['empty', ''],
  ] as const)
    expect([path, await put(web.url, path, body)]).toMatchObject([
      path,
      { status: 400, text: expect.stringContaining('"reason":"INVALID_FILE"') },
    ]);
  expect(await put(web.url, '%zz', 'x')).toMatchObject({ status: 400, text: expect.stringContaining('use %25') });
  expect(await sendRequest(`${web.url}/files/none`)).toMatchObject({
    status: 404,
    text: expect.stringContaining('"reason":"UNKNOWN_FILE"'),
  });
  expect(await sendRequest(`${web.url}/files/x`, { method: 'DELETE' })).toMatchObject({
    status: 405,
    headers: { allow: 'GET, HEAD, PUT' },
  });
  expect((await client.listFiles({})).files).toEqual([]);
  expect(internalErrors).toEqual([]);
});

test('an aborted upload shares nothing and causes no internal error', async () => {
  const { client, server, web, internalErrors } = await startWebServer(node);
  for (const framing of ['Content-Length: 100\r\n\r\nhalf', 'Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n'])
    for (const end of ['destroy', 'end'] as const) {
      const socket = connect(server.port, '127.0.0.1');
      await new Promise((resolve) =>
        socket.write(`PUT /files/half HTTP/1.1\r\nHost: localhost\r\n${framing}`, resolve),
      );
      socket.resume()[end]();
      await once(socket, 'close');
    }
  expect((await put(web.url, 'whole', 'x')).status).toBe(200);
  expect((await client.listFiles({})).files.map(({ name }) => name)).toEqual(['whole']);
  expect(internalErrors).toEqual([]);
});

test('a HEAD request releases the file, so that its chunks can be freed', async () => {
  const { web } = await startWebServer(node);
  const { metahash } = JSON.parse((await put(web.url, 'film', 'x')).text).file;
  const content = node.files.content(metahash) as AsyncGenerator<Uint8Array>;
  vi.spyOn(node.files, 'content').mockReturnValue(content);
  const release = vi.spyOn(content, 'return');
  await sendRequest(`${web.url}/files/${metahash}`, { method: 'HEAD' });
  await expect.poll(() => release).toHaveBeenCalled();
});

test('GET returns the whole file after a download that could not be saved', { tags: ['slow'] }, async () => {
  const downloads = newDirectory();
  mkdirSync(join(downloads, 'film'));
  const source = await startNode('bob', { settings: { drainTimeout: 100 } });
  const peers = [source.gossipAddress];
  const { client, web } = await startWebServer(await startUdpNode('eve', { directories: { downloads }, peers }));
  const bytes = seededBytes(20_000);
  const { metahash } = await source.files.shareBytes('film', bytes);
  await source.send('hello');
  await client.awaitRumors({ versionVector: [{ origin: 'bob', lastId: 1 }] });
  await expect(toArray(client.downloadFile({ metahash, name: 'film', sources: ['bob'] }))).rejects.toThrow(
    'cannot save',
  );
  expect(isEqual((await sendRequest(`${web.url}/files/${metahash}`)).body, bytes)).toBe(true);
});
