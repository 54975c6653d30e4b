import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Status } from 'nice-grpc';
import { beforeEach, describe, expect, test } from 'vitest';
import type { Settings } from '../../src/core/protocol/settings.js';
import type { DownloadFileResponse } from '../../src/gen/peerster/v1/node.js';
import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { isEqual, seededBytes } from '../support/bytes.js';
import { directoryForEachTest } from '../support/test-directory.js';
import { startUdpNode } from './embedded-node/test-nodes.js';
import { shareAndDisconnect, sharePathRequests, uploadRequests } from './sharing.js';
import { callError, type NodeClient, startTestServer, type TestServer } from './test-server.js';

const MiB = 1_048_576;

let directory: string;
directoryForEachTest((path) => void (directory = path));
beforeEach(() => {
  mkdirSync(join(directory, '_SharedFiles'));
});

async function start(
  name: string,
  peers: readonly string[] = [],
  changes: Partial<Settings> = {},
): Promise<TestServer<UdpNode>> {
  const directories = { shared: join(directory, '_SharedFiles'), downloads: join(directory, '_Downloads') };
  const settings = { routeRumorInterval: 60_000, ...changes };
  return startTestServer(await startUdpNode(name, { peers, settings, directories }));
}

/** Starts two nodes and waits until each has a route to the other. */
async function startPair(): Promise<[ann: TestServer<UdpNode>, bob: TestServer<UdpNode>]> {
  const ann = await start('ann');
  const bob = await start('bob', [ann.control.info.gossipAddress]);
  for (const [here, there] of [
    [ann, 'bob'],
    [bob, 'ann'],
  ] as const)
    await here.client.awaitRumors({ versionVector: [{ origin: there, lastId: 1 }] });
  return [ann, bob];
}

function put(name: string, bytes: Uint8Array): void {
  writeFileSync(join(directory, '_SharedFiles', name), bytes);
}

async function share(client: NodeClient, path: string): Promise<string> {
  return (await client.shareFile(sharePathRequests(path))).file?.metahash as string;
}

async function all<T>(stream: AsyncIterable<T>): Promise<T[]> {
  const items: T[] = [];
  for await (const item of stream) items.push(item);
  return items;
}

const resultOf = (responses: readonly DownloadFileResponse[]) => responses.at(-1)?.event;

describe('file RPCs', () => {
  test('a node still serves a downloaded file after the saved copy is deleted and the source node is gone', {
    tags: ['slow'],
  }, async () => {
    const [ann, bob] = await startPair();
    const bytes = seededBytes(2 * MiB + 1);
    put('film', bytes);
    const metahash = await share(ann.client, 'film');
    await all(bob.client.downloadFile({ metahash, name: 'film', sources: ['ann'] }));
    rmSync(join(directory, '_Downloads'), { recursive: true });
    ann.control.close();
    const cid = await start('cid', [bob.control.info.gossipAddress]);
    await cid.client.awaitRumors({ versionVector: [{ origin: 'bob', lastId: 1 }] });
    await bob.client.awaitRumors({ versionVector: [{ origin: 'cid', lastId: 1 }] });
    expect(resultOf(await all(cid.client.downloadFile({ metahash, name: 'again', sources: ['bob'] })))?.$case).toBe(
      'file',
    );
    expect(isEqual(readFileSync(join(directory, '_Downloads', 'again')), bytes)).toBe(true);
  });

  test('ShareFile rejects missing files, empty files, invalid paths and malformed streams', async () => {
    const { client } = await start('ann');
    put('empty', new Uint8Array(0));
    mkdirSync(join(directory, '_SharedFiles', 'sub'));
    const missing = await callError(share(client, 'nothing'));
    expect(missing).toMatchObject({
      code: Status.NOT_FOUND,
      reason: 'UNKNOWN_FILE',
      message: expect.stringContaining('no such file'),
    });
    for (const path of ['empty', 'sub', '../outside', '', '/etc/passwd'])
      expect(await callError(share(client, path))).toMatchObject({
        code: Status.INVALID_ARGUMENT,
        reason: 'INVALID_FILE',
      });
    expect(await callError(client.shareFile(uploadRequests('none')))).toMatchObject({ reason: 'INVALID_FILE' });
    expect(await callError(client.shareFile(uploadRequests('..', seededBytes(1))))).toMatchObject({
      reason: 'INVALID_FILE',
    });
    async function* headless() {
      yield { content: { $case: 'data', value: seededBytes(1) } } as const;
    }
    expect(await callError(client.shareFile(headless()))).toMatchObject({ reason: 'INVALID_REQUEST' });
  });

  test('ShareFile follows symbolic links only within the shared directory and rejects a FIFO', async () => {
    const { client } = await start('ann');
    const shared = join(directory, '_SharedFiles');
    put('film', seededBytes(5));
    writeFileSync(join(directory, 'secret'), 'a secret');
    symlinkSync('film', join(shared, 'inside'));
    expect(await share(client, 'inside')).toMatch(/^[0-9a-f]{64}$/);
    symlinkSync(join(directory, 'secret'), join(shared, 'outside'));
    symlinkSync(directory, join(shared, 'up'));
    for (const path of ['outside', 'up/secret'])
      expect(await callError(share(client, path))).toMatchObject({
        reason: 'INVALID_FILE',
        message: expect.stringContaining('the path must be inside'),
      });
    spawnSync('mkfifo', [join(shared, 'pipe')]);
    expect(await callError(share(client, 'pipe'))).toMatchObject({
      reason: 'INVALID_FILE',
      message: 'pipe is not a regular file',
    });
  });

  test('ShareFile shares nothing if the client disconnects during the upload', async () => {
    const { client, server } = await start('ann');
    for (let attempt = 0; attempt < 4; attempt++) await shareAndDisconnect(server.address, 'half', seededBytes(4));
    expect((await client.listFiles({})).files.map(({ name }) => name)).toEqual([]);
  });

  test('file RPCs report an invalid metahash, a missing source, an unresponsive source and an unknown file', {
    tags: ['slow'],
  }, async () => {
    const { client } = await start('ann', [], { downloadIdleTimeout: 300 });
    const metahash = 'ab'.repeat(32);
    expect(await callError(all(client.downloadFile({ metahash: 'xyz', name: 'x', sources: ['bob'] })))).toMatchObject({
      code: Status.INVALID_ARGUMENT,
      message: expect.stringContaining('64 hex digits'),
    });
    expect(await callError(all(client.downloadFile({ metahash, name: 'x' })))).toMatchObject({
      code: Status.NOT_FOUND,
      reason: 'NO_SOURCE',
    });
    expect(await callError(all(client.downloadFile({ metahash, name: 'x', sources: ['bob'] })))).toMatchObject({
      code: Status.DEADLINE_EXCEEDED,
      reason: 'SOURCES_UNRESPONSIVE',
      message: expect.stringContaining('no route to bob'),
    });
    expect(await callError(client.cancelDownload({ metahash }))).toMatchObject({ code: Status.NOT_FOUND });
    expect(await callError(all(client.readFile({ metahash })))).toMatchObject({ code: Status.NOT_FOUND });
  });

  test('a download outlives its DownloadFile call, can be followed by another call, and stops on CancelDownload', async () => {
    const { client } = await start('ann', [], { downloadIdleTimeout: 3_600_000 });
    const request = { metahash: 'ab'.repeat(32), name: 'x', sources: ['bob'] };
    for await (const { event } of client.downloadFile(request)) if (event?.$case === 'started') break;
    const second = client.downloadFile(request)[Symbol.asyncIterator]();
    expect((await second.next()).value).toEqual({ event: { $case: 'started', value: { name: 'x' } } });
    expect((await callError(all(client.downloadFile({ ...request, name: 'y' })))).reason).toBe('INVALID_STATE');
    await client.cancelDownload({ metahash: request.metahash.toUpperCase() });
    const rest = all({ [Symbol.asyncIterator]: () => second });
    expect(await callError(rest)).toMatchObject({ code: Status.ABORTED, reason: 'DOWNLOAD_CANCELED' });
  });

  test('DownloadFile strips directories from the requested file name', { tags: ['slow'] }, async () => {
    const [ann, bob] = await startPair();
    put('film', seededBytes(10_000));
    const metahash = await share(ann.client, 'film');
    await all(bob.client.downloadFile({ metahash, name: '../../up/film', sources: ['ann'] }));
    expect(readdirSync(join(directory, '_Downloads'))).toEqual(['film']);
    expect(readdirSync(directory).sort()).toEqual(['_Downloads', '_SharedFiles']);
  });
});

test('ReadFile sends large pieces only while the memory budget of calls is almost unused', {
  tags: ['slow'],
}, async () => {
  const { client, server } = await start('ann');
  const bytes = seededBytes(2 * MiB);
  const { file } = await client.shareFile(uploadRequests('film', bytes));
  const readSizes = async (): Promise<number[]> => {
    const pieces: Uint8Array[] = [];
    for await (const { data } of client.readFile({ metahash: file?.metahash ?? '' })) pieces.push(data);
    expect(isEqual(Buffer.concat(pieces), bytes)).toBe(true);
    return [...new Set(pieces.map(({ length }) => length))];
  };
  expect(await readSizes()).toEqual([MiB / 2]);
  // With large pieces, this budget would not be enough for eight readers.
  Object.assign(server.memory.budget, { limitBytes: 4 * MiB });
  expect(await Promise.all(Array.from({ length: 8 }, readSizes))).toEqual(Array.from({ length: 8 }, () => [MiB / 16]));
});
