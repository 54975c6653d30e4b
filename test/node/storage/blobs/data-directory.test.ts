// Tests BlockStore in a persistent data directory, and the creation of directories.

import {
  appendFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { toHex } from '../../../../src/core/hashing/hash.js';
import { BlockStore } from '../../../../src/node/storage/blobs/block-store.js';
import { openDataDirectory } from '../../../../src/node/storage/blobs/volume.js';
import { ensureDirectory } from '../../../../src/system/ensure-directory.js';
import { sha256 } from '../../../../src/system/sha256.js';
import { seededBytes } from '../../../support/bytes.js';
import { captureAsyncError } from '../../../support/capture-error.js';
import { requires } from '../../../support/requires.js';
import { directoryForEachTest } from '../../../support/test-directory.js';
import { STORE_CALLBACKS } from './store-callbacks.js';

const CHUNK_BYTES = 8_192;

let root: string;
let directory: string;
directoryForEachTest((path) => void (root = path));
beforeEach(() => {
  directory = join(root, 'data');
});

const open = async (at = directory): Promise<BlockStore> =>
  new BlockStore(STORE_CALLBACKS, await openDataDirectory(at));

/**
 * Returns `count` distinct blocks, starting at block number `first`. Every fifth block is shorter than a full chunk.
 */
function blocks(count: number, first = 0): { readonly hash: string; readonly bytes: Uint8Array }[] {
  const all = seededBytes((first + count) * CHUNK_BYTES + CHUNK_BYTES);
  return Array.from({ length: count }, (_, at) => {
    const bytes = all.slice(
      (first + at) * CHUNK_BYTES,
      (first + at) * CHUNK_BYTES + (at % 5 === 0 ? 100 + at : CHUNK_BYTES),
    );
    return { hash: toHex(sha256(bytes)), bytes };
  });
}

async function fill(store: BlockStore, testBlocks: ReturnType<typeof blocks>): Promise<void> {
  for (const { hash, bytes } of testBlocks) {
    store.put(hash, bytes);
    await store.waitForCapacity();
  }
}

/** Returns the indexes of the blocks that the store returns intact. */
async function intactIndexes(store: BlockStore, testBlocks: ReturnType<typeof blocks>): Promise<number[]> {
  const found: number[] = [];
  for (const [at, { hash, bytes }] of testBlocks.entries()) {
    const block = await new Promise<Uint8Array | undefined>((resolve) => {
      const cached = store.read(hash, resolve);
      if (cached !== undefined) resolve(cached);
    });
    if (block !== undefined && Buffer.compare(block, bytes) === 0) found.push(at);
  }
  return found;
}

describe('BlockStore in a data directory', () => {
  test('BlockStore restores every block after a restart, even if writes were pending at close', async () => {
    const [one, two] = [blocks(200), blocks(70, 200)];
    for (const part of [one, two]) {
      const store = await open();
      await fill(store, part);
      await store.close();
    }
    const store = await open();
    expect((await intactIndexes(store, [...one, ...two])).length).toBe(270);
    await store.close();
    expect(readdirSync(directory).sort()).toEqual(['chunks', 'chunks.index']);
  });

  test('BlockStore keeps blocks that were added shortly before the node was killed', { tags: ['slow'] }, async () => {
    const testBlocks = blocks(10);
    const store = await open();
    await fill(store, testBlocks);
    await expect.poll(() => statSync(join(directory, 'chunks.index')).size).toBe(10 * 38);
    await expect.poll(() => statSync(join(directory, 'chunks')).size).toBeGreaterThanOrEqual(9 * CHUNK_BYTES + 1);
    cpSync(directory, `${directory}-then`, { recursive: true });
    const next = await open(`${directory}-then`);
    expect(await intactIndexes(next, testBlocks)).toHaveLength(10);
    await next.close();
    await store.close();
  });

  test('BlockStore ignores corrupted, truncated and unwritten blocks when it reopens the directory', async () => {
    const testBlocks = blocks(100);
    const store = await open();
    await fill(store, testBlocks);
    await store.close();
    const chunks = readFileSync(join(directory, 'chunks'));
    chunks[3 * CHUNK_BYTES + 7] = (chunks[3 * CHUNK_BYTES + 7] as number) ^ 1;
    writeFileSync(join(directory, 'chunks'), chunks);
    truncateSync(join(directory, 'chunks'), 90 * CHUNK_BYTES + 5);
    appendFileSync(join(directory, 'chunks.index'), Buffer.alloc(50, 9));
    const next = await open();
    expect(await intactIndexes(next, testBlocks)).toEqual(
      testBlocks.map((_, at) => at).filter((at) => at !== 3 && at < 90),
    );
    await fill(next, testBlocks);
    expect(await intactIndexes(next, testBlocks)).toHaveLength(100);
    await next.close();
  });

  test('BlockStore locks the data directory against other nodes until the store is closed', async () => {
    const store = await open();
    await fill(store, blocks(70));
    expect(await captureAsyncError(open().then(() => undefined))).toMatchObject({
      code: 'DISK_FAILED',
      message: `data directory ${directory} is in use by another node; give each node its own directory`,
    });
    await store.close();
    await (await open()).close();
  });

  test('BlockStore fails with DISK_FAILED if the data directory path is a regular file', async () => {
    writeFileSync(directory, 'a file');
    expect(await captureAsyncError(open().then(() => undefined))).toMatchObject({ code: 'DISK_FAILED' });
  });
});

test('ensureDirectory creates missing parents and accepts an existing directory', () => {
  const path = join(root, 'a/b/c');
  ensureDirectory(path, 0o700);
  ensureDirectory(path);
  expect([path, join(root, 'a')].map((each) => statSync(each).mode & 0o777)).toEqual([0o700, 0o700]);
});

test('ensureDirectory follows a link to a directory, and rejects dangling links and regular files', () => {
  symlinkSync(root, join(root, 'link'));
  ensureDirectory(join(root, 'link/in-link'));
  expect(existsSync(join(root, 'in-link'))).toBe(true);
  symlinkSync(join(root, 'nowhere'), join(root, 'dangling'));
  writeFileSync(join(root, 'file'), '');
  for (const [path, code] of [
    ['dangling', 'ENOENT'],
    ['dangling/in-it', 'ENOENT'],
    ['file', 'EEXIST'],
    ['file/in-it', 'ENOTDIR'],
  ] as const)
    expect(() => ensureDirectory(join(root, path)), path).toThrow(code);
});

test(
  'ensureDirectory throws instead of looping forever if directories cannot be created in the parent directory',
  requires('linux'),
  () => {
    for (const path of ['/proc/grades', '/proc/grades/of/2026'])
      expect(() => ensureDirectory(path)).toThrow(/ENOENT.*'\/proc\/grades/);
  },
);
