// Tests the file operations of EmbeddedNode.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { DownloadProgress, EmbeddedNode, EmbeddedNodeOptions, FileSummary } from '../../../src/index.js';
import { seededBytes } from '../../support/bytes.js';
import { directoryForEachTest } from '../../support/test-directory.js';
import { startNode } from './test-nodes.js';

let directory: string;
directoryForEachTest((path) => void (directory = path));

function start(name: string, options: Partial<EmbeddedNodeOptions> = {}): Promise<EmbeddedNode> {
  const directories = { shared: join(directory, 'shared'), downloads: join(directory, name), ...options.directories };
  return startNode(name, { ...options, directories });
}

/** Starts two nodes and waits until each has a route to the other. */
async function startPair(settings: EmbeddedNodeOptions['settings'] = {}): Promise<[EmbeddedNode, EmbeddedNode]> {
  const a = await start('A', { settings });
  const b = await start('B', { peers: [a.gossipAddress] });
  await Promise.all([a.send('here'), b.send('there')]);
  await Promise.all([a.awaitRumors({ B: 1 }), b.awaitRumors({ A: 1 })]);
  return [a, b];
}

/** Reads a download to its end, and returns its progress reports and the resulting file. */
async function readDownload(
  download: AsyncGenerator<DownloadProgress, FileSummary>,
): Promise<{ reports: DownloadProgress[]; file: FileSummary }> {
  const reports: DownloadProgress[] = [];
  for (;;) {
    const { done, value } = await download.next();
    if (done === true) return { reports, file: value };
    reports.push(value);
  }
}

describe('EmbeddedNode.files', () => {
  test('a shared file can be listed, downloaded with progress reports, and read', async () => {
    const [a, b] = await startPair();
    const bytes = seededBytes(100 * 8_192 + 1);
    mkdirSync(join(directory, 'shared'));
    writeFileSync(join(directory, 'shared', 'film'), bytes);
    const film = await a.files.share('film');
    expect(film).toEqual({
      name: 'film',
      metahash: expect.stringMatching(/^[0-9a-f]{64}$/),
      size: bytes.length,
      chunkCount: 101,
      storedChunkCount: 101,
    });
    expect(a.files.list()).toEqual([film]);

    const { reports, file } = await readDownload(b.files.download(film.metahash, { as: 'copy', from: 'A' }));
    expect(file).toEqual({ ...film, name: 'copy' });
    expect(reports.at(-1)).toMatchObject({
      storedChunkCount: 101,
      chunkCount: 101,
      receivedBytes: bytes.length,
      sources: [{ name: 'A', unresponsive: false }],
    });
    expect(Buffer.compare(readFileSync(join(directory, 'B', 'copy')), bytes)).toBe(0);
    const pieces: Uint8Array[] = [];
    for await (const piece of b.files.read(film.metahash)) pieces.push(piece);
    expect(Buffer.compare(Buffer.concat(pieces), bytes)).toBe(0);
  });

  test('if no source nodes are given, a download uses the nodes that an earlier search found', async () => {
    const [a, b] = await startPair();
    await a.files.shareBytes('a film', seededBytes(5));
    for await (const { metahash, node } of b.search(['film'], { budget: 4 })) {
      expect(node).toBe('A');
      expect((await readDownload(b.files.download(metahash, { as: 'copy' }))).file).toMatchObject({
        name: 'copy',
        size: 5,
      });
      break;
    }
    expect(readFileSync(join(directory, 'B', 'copy'))).toHaveLength(5);
  });

  test('a download continues after the caller stops reading, and fails with DOWNLOAD_CANCELED when it is canceled', {
    tags: ['slow'],
  }, async () => {
    const [a, b] = await startPair({ uploadRate: 10 });
    const { metahash } = await a.files.shareBytes('film', seededBytes(200 * 8_192));
    const caller = new AbortController();
    const follower = b.files.download(metahash, { from: 'A', signal: caller.signal });
    await follower.next();
    caller.abort(new Error('enough'));
    await expect(readDownload(follower)).rejects.toThrow('enough');
    const again = readDownload(b.files.download(metahash, { from: ['A'] }));
    b.files.cancel(metahash);
    await expect(again).rejects.toMatchObject({ reason: 'DOWNLOAD_CANCELED' });
    expect(() => b.files.cancel(metahash)).toThrow(expect.objectContaining({ reason: 'UNKNOWN_FILE' }));
    expect(() => b.files.read(metahash)).toThrow(expect.objectContaining({ reason: 'INVALID_STATE' }));
  });

  test('downloaded chunks persist in the data directory across a restart', async () => {
    const data = join(directory, 'data');
    const [a] = await startPair();
    const { metahash } = await a.files.shareBytes('film', seededBytes(40 * 8_192));
    const first = await start('C', { peers: [a.gossipAddress], directories: { data } });
    await first.awaitRumors({ A: 1 });
    await first.send('this way');
    await a.awaitRumors({ C: 1 });
    await readDownload(first.files.download(metahash, { as: 'film', from: 'A' }));
    await first.close();
    const second = await start('C', { directories: { data } });
    expect(second.files.list()).toMatchObject([{ name: 'film', metahash, storedChunkCount: 40 }]);
    expect((await readDownload(second.files.download(metahash, { as: 'film', from: 'absent' }))).file).toMatchObject({
      size: 40 * 8_192,
    });
  });

  test('a restarted node serves its stored chunks to peers even before its file API is first used', async () => {
    const directories = { data: join(directory, 'data') };
    const first = await start('A', { directories });
    const { metahash } = await first.files.shareBytes('film', seededBytes(40 * 8_192));
    await first.close();
    const b = await start('B', { settings: { downloadIdleTimeout: 2_000 } });
    const second = await start('A', { directories, peers: [b.gossipAddress] });
    await Promise.all([second.send('here again'), b.send('there')]);
    await Promise.all([second.awaitRumors({ B: 1 }), b.awaitRumors({ A: 1 })]);
    expect((await readDownload(b.files.download(metahash, { as: 'film', from: 'A' }))).file).toMatchObject({
      size: 40 * 8_192,
    });
  });

  test('files.share accepts a path in another Unicode normalization form, but prefers an exact match', async () => {
    const node = await start('A');
    mkdirSync(join(directory, 'shared', 'e\u0301te\u0301'), { recursive: true });
    writeFileSync(join(directory, 'shared', 'e\u0301te\u0301', 'Rene\u0301'), 'NFD');
    expect(await node.files.share('\u00e9t\u00e9/Ren\u00e9')).toMatchObject({ size: 3 });
    writeFileSync(join(directory, 'shared', 'e\u0301te\u0301', 'Ren\u00e9'), 'also');
    expect(await node.files.share('e\u0301te\u0301/Ren\u00e9')).toMatchObject({ size: 4 });
  });

  test('the file methods reject a missing file, an empty file, a missing source and an invalid metahash', async () => {
    const node = await start('A');
    await expect(node.files.share('nothing')).rejects.toMatchObject({ reason: 'UNKNOWN_FILE' });
    await expect(node.files.shareBytes('empty', new Uint8Array(0))).rejects.toMatchObject({ reason: 'INVALID_FILE' });
    await expect(node.files.download('ab'.repeat(32)).next()).rejects.toMatchObject({ reason: 'NO_SOURCE' });
    await expect(node.files.download('xyz', { from: 'B' }).next()).rejects.toMatchObject({ reason: 'INVALID_REQUEST' });
  });
});
