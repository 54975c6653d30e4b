// Tests that a download on a real node replaces a file of the same name only when the download is complete.

import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import type { EmbeddedNode } from '../../../src/index.js';
import { BlockStore } from '../../../src/node/storage/blobs/block-store.js';
import { seededBytes } from '../../support/bytes.js';
import { directoryForEachTest } from '../../support/test-directory.js';
import { startNode } from './test-nodes.js';

const OWN = Buffer.from('the only copy');
/** At 100 blocks per second, the download takes longer than the interval between progress reports. */
const OTHER = Buffer.from(seededBytes(60 * 8_192));

let directory: string;
directoryForEachTest((path) => void (directory = path));

function startDownloader(data: string | undefined, source?: EmbeddedNode): Promise<EmbeddedNode> {
  const directories = { downloads: join(directory, 'downloads'), data: data && join(directory, data) };
  return startNode('B', { directories, peers: source === undefined ? [] : [source.gossipAddress] });
}

/** Starts a node that has a file named "report", both shared and in its downloads directory, and a source of another. */
async function startPair(data: string | undefined) {
  const source = await startNode('A', { settings: { uploadRate: 100 } });
  const node = await startDownloader(data, source);
  mkdirSync(join(directory, 'downloads'));
  writeFileSync(join(directory, 'downloads/report'), OWN);
  const own = (await node.files.shareBytes('report', OWN)).metahash;
  const other = (await source.files.shareBytes('report', OTHER)).metahash;
  const download = (at: EmbeddedNode) => at.files.download(other, { as: 'report', from: 'A' });
  return { source, node, own, other, download };
}

async function readAll<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

async function expectReport(node: EmbeddedNode, metahashes: readonly [string, ...string[]], bytes: Buffer) {
  expect(node.files.list().map(({ metahash }) => metahash)).toEqual(metahashes);
  expect(Buffer.concat(await readAll(node.files.read(metahashes[0]))).equals(bytes)).toBe(true);
  expect(readFileSync(join(directory, 'downloads/report')).equals(bytes)).toBe(true);
}

test.for([
  ['with', 'data'],
  ['without', undefined],
] as const)('a canceled download keeps the file %s a data directory', { tags: ['slow'] }, async ([, data]) => {
  const { node, own, other, download } = await startPair(data);
  for await (const { storedChunkCount } of download(node)) if (storedChunkCount > 0) break;
  node.files.cancel(other);
  await expectReport(node, [own, other], OWN);
  await readAll(download(node));
  await expectReport(node, [other], OTHER);
});

test.for(['stopped', 'killed'])(
  'a node that is %s during a download keeps the file and resumes the download',
  { tags: ['slow'] },
  async (how) => {
    const { source, node, own, other, download } = await startPair('data');
    const copyData = (from: string, to: string) =>
      cpSync(join(directory, from), join(directory, to), { recursive: true });
    for await (const { storedChunkCount } of download(node)) if (storedChunkCount > 0) break;
    if (how === 'killed') copyData('data', 'killed');
    await node.close();
    const data = how === 'killed' ? 'killed' : 'data';
    const next = await startDownloader(data, source);
    await expectReport(next, [own, other], OWN);
    await readAll(download(next));
    copyData(data, 'complete');
    await next.close();
    await expectReport(await startDownloader('complete'), [other], OTHER);
  },
);

test('a download whose last chunks do not fit on the disk keeps the file', { tags: ['slow'] }, async () => {
  const { node, own, other, download } = await startPair('data');
  for (const method of ['save', 'sync'] as const) {
    const spy = vi.spyOn(BlockStore.prototype, method).mockRejectedValue(new PeersterError('DISK_FAILED', 'disk full'));
    onTestFinished(() => spy.mockRestore());
  }
  await expect(readAll(download(node))).rejects.toThrow('disk full');
  await expectReport(node, [own, other], OWN);
  expect(readdirSync(directory).sort()).toEqual(['data', 'downloads']);
});
