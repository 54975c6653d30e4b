// Tests BlockStore, file indexing and the writing of downloaded files.

import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { type FilePart, HashTree } from '../../../../src/core/files/hash-tree.js';
import { fromHex, toHex } from '../../../../src/core/hashing/hash.js';
import { Random } from '../../../../src/core/protocol/random.js';
import { BlockStore } from '../../../../src/node/storage/blobs/block-store.js';
import { DownloadWriter, FileStore } from '../../../../src/node/storage/blobs/file-store.js';
import { indexFile } from '../../../../src/node/storage/blobs/stored-file.js';
import { openTemporaryVolume, SLOTS_PER_PAGE } from '../../../../src/node/storage/blobs/volume.js';
import { OpenFile } from '../../../../src/system/open-file.js';
import { makePartialFilePath, removeAbandonedFilesInBackground } from '../../../../src/system/partial-files.js';
import { sha256 } from '../../../../src/system/sha256.js';
import { seededBytes } from '../../../support/bytes.js';
import { captureAsyncError } from '../../../support/capture-error.js';
import { directoryForEachTest } from '../../../support/test-directory.js';
import { STORE_CALLBACKS } from './store-callbacks.js';

const CHUNK_BYTES = 8_192;
const MiB = 1_048_576;

let directory: string;
let store: BlockStore;
directoryForEachTest((path) => void (directory = path));
beforeEach(() => {
  store = new BlockStore(STORE_CALLBACKS, openTemporaryVolume());
});
afterEach(() => void store.close());

const read = (hash: string, from = store): Promise<Uint8Array | undefined> =>
  new Promise((resolve) => {
    const cached = from.read(hash, (late) => resolve(late === undefined ? undefined : new Uint8Array(late)));
    if (cached !== undefined) resolve(new Uint8Array(cached));
  });

/**
 * Stores more blocks than fit in the page cache and returns their hashes. Each block contains the low byte of its
 * index.
 */
async function putBlocks(into = store): Promise<readonly string[]> {
  const hashes = Array.from({ length: (12 * MiB) / CHUNK_BYTES }, (_, block) => block.toString(16).padStart(64, '0'));
  for (const [block, hash] of hashes.entries()) {
    into.put(hash, Buffer.of(block));
    await into.waitForCapacity();
  }
  return hashes;
}

/** Writes a stored file to a directory part by part, as a download does. */
async function saveFile(metahash: string, name: string, into: string): Promise<number> {
  const result = new DownloadWriter(store, into);
  const hashTree = new HashTree(fromHex(metahash) as Uint8Array);
  for (let wanted = hashTree.nextBlock(); wanted !== undefined; wanted = hashTree.nextBlock()) {
    expect(hashTree.addBlock((await read(wanted.key)) as Uint8Array)).toBeUndefined();
    for (const part of hashTree.parts.splice(0)) result.write(part.firstChunk * CHUNK_BYTES, part.keys);
  }
  return result.finish(name);
}

describe('BlockStore', () => {
  test('BlockStore serves reads in any order, whether the blocks are cached or on disk', {
    tags: ['slow'],
  }, async () => {
    const bytes = seededBytes(12 * MiB);
    const hashes: string[] = [];
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      const chunk = bytes.subarray(at, at + CHUNK_BYTES - (at % 5));
      hashes.push(toHex(sha256(chunk)));
      store.put(hashes.at(-1) as string, chunk);
      await store.waitForCapacity();
    }
    const random = new Random(1);
    for (let tries = 0; tries < 500; tries++) {
      const at = random.below(hashes.length);
      const block = await read(hashes[at] as string);
      expect(
        Buffer.compare(
          block as Uint8Array,
          bytes.subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES - ((at * CHUNK_BYTES) % 5)),
        ),
      ).toBe(0);
    }
    expect(await read('ab'.repeat(32))).toBeUndefined();
    expect(store.lengthOf('ab'.repeat(32))).toBe(-1);
  });

  test('BlockStore allocates a bounded number of memory pages while reading a large file', {
    tags: ['slow'],
  }, async () => {
    const alloc = vi.spyOn(Buffer, 'alloc');
    const hashes = await putBlocks();
    for (let block = 0; block < hashes.length; block += 150)
      expect((await read(hashes[block] as string))?.[0]).toBe(block & 255);
    const pieces = alloc.mock.calls.filter(([bytes]) => bytes === MiB / 2).length;
    alloc.mockRestore();
    expect(pieces).toBeLessThanOrEqual(20);
  });

  test('BlockStore fails pending and later reads once it is closed', async () => {
    const closing = new BlockStore(STORE_CALLBACKS, openTemporaryVolume());
    const [first = ''] = await putBlocks(closing);
    const waiting = read(first, closing);
    await closing.close();
    expect([await waiting, await read(first, closing)]).toEqual([undefined, undefined]);
    expect(await captureAsyncError(closing.copy(0, 0, Buffer.alloc(1)))).toMatchObject({
      code: 'CLOSED',
    });
  });

  test('BlockStore reports an exception in a callback as uncaught instead of failing a pending upload', async () => {
    const others = process.listeners('uncaughtException');
    process.removeAllListeners('uncaughtException');
    onTestFinished(() => others.forEach((listener) => process.on('uncaughtException', listener)));
    const ended = new Promise((resolve) => process.once('uncaughtException', resolve));
    const onDrain = (): void => {
      throw new Error('callback failed');
    };
    const faulty = new BlockStore({ ...STORE_CALLBACKS, onDrain }, openTemporaryVolume());
    for (let block = 0; faulty.hasCapacity; block++) faulty.put(block.toString(16).padStart(64, '0'), Buffer.of(block));
    await faulty.waitForCapacity();
    expect(await ended).toMatchObject({ message: 'callback failed' });
    await faulty.close();
  });

  test('BlockStore keeps a block that is added again at any point of a collection', async () => {
    for (let microtasks = 0; microtasks < 10; microtasks++) {
      const hash = microtasks.toString(16).padStart(64, '0');
      store.put(hash, Buffer.of(microtasks));
      const collection = store.collectGarbage(async () => {});
      for (let count = 0; count < microtasks; count++) await Promise.resolve();
      store.put(hash, Buffer.of(microtasks));
      await collection;
      expect(await read(hash), `after ${microtasks} microtasks`).toEqual(Uint8Array.of(microtasks));
    }
  });

  test('BlockStore serves a waiting reader even if an earlier reader has evicted the page', async () => {
    const hashes = await putBlocks();
    await store.save();
    const firstOfPage = (page: number): string => hashes[page * SLOTS_PER_PAGE] as string;
    store.read(firstOfPage(0), () => {
      // Fill the cache with pending loads, which cannot be evicted, and then read a cached page.
      for (let page = 2; page < 10; page++) void read(firstOfPage(page));
      void read(hashes.at(-1) as string);
    });
    expect(await read(hashes[1] as string)).toEqual(Uint8Array.of(1));
  });

  test('OpenFile rejects operations after it is closed, because its descriptor may belong to another file', async () => {
    const file = new OpenFile(openSync(join(directory, 'file'), 'w'));
    const closed = file.close();
    await expect(file.sync()).rejects.toThrow('the file is closed');
    await closed;
  });

  test('OpenFile.close waits for a sync that starts after the last write', async () => {
    const file = new OpenFile(openSync(join(directory, 'file'), 'w'));
    const done: string[] = [];
    const synced = file.write(Buffer.alloc(MiB), 0).then(() => file.sync().then(() => done.push('synced')));
    await Promise.all([synced, file.close().then(() => done.push('closed'))]);
    expect(done).toEqual(['synced', 'closed']);
  });

  test('a temporary BlockStore leaves no visible file in the temporary directory', async () => {
    const before = readdirSync(tmpdir());
    const another = new BlockStore(STORE_CALLBACKS, openTemporaryVolume());
    expect(
      readdirSync(tmpdir()).filter((name) => name.startsWith('peerster-') && !before.includes(name) && isStore(name)),
    ).toEqual([]);
    await another.close();
  });
});

/** Runs a callback as the user `nobody` if the test runs as root, because root ignores file permissions. */
async function asUnprivilegedUser<T>(act: () => Promise<T>): Promise<T> {
  const isRoot = process.getuid?.() === 0;
  if (isRoot) process.seteuid?.('nobody');
  try {
    return await act();
  } finally {
    if (isRoot) process.seteuid?.(0);
  }
}

/**
 * Returns whether a temporary directory contains a block store. Other tests also create directories with the same
 * prefix.
 */
function isStore(name: string): boolean {
  try {
    return readdirSync(join(tmpdir(), name)).includes('blocks');
  } catch {
    return false;
  }
}

describe('indexFile and DownloadWriter', () => {
  const put = (bytes: Uint8Array): string => {
    const file = join(directory, 'film');
    writeFileSync(file, bytes);
    return file;
  };

  test('a shared file can be reconstructed from stored blocks after the original is deleted', async () => {
    const bytes = seededBytes(3 * MiB + 5);
    const { metahash, size, chunkCount } = await indexFile(store, put(bytes), 'film');
    rmSync(join(directory, 'film'));
    expect([size, chunkCount]).toEqual([bytes.length, 385]);
    expect(await saveFile(metahash, 'copy', join(directory, 'got'))).toBe(bytes.length);
    expect(Buffer.compare(readFileSync(join(directory, 'got', 'copy')), bytes)).toBe(0);
    expect(readdirSync(directory)).toEqual(['got']);
  });

  test('a file can be reconstructed even if its chunks are duplicated or stored out of order', async () => {
    const bytes = seededBytes(5 * MiB + 5);
    bytes.fill(7, MiB, 2 * MiB);
    const chunks: Uint8Array[] = [];
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) chunks.push(bytes.subarray(at, at + CHUNK_BYTES));
    const random = new Random(1);
    for (const chunk of chunks
      .map((each) => ({ each, order: random.below(1_000) }))
      .sort((a, b) => a.order - b.order)
      .slice(200))
      store.put(toHex(sha256(chunk.each)), chunk.each);
    await store.waitForCapacity();
    const { metahash } = await indexFile(store, put(bytes), 'film');
    await saveFile(metahash, 'copy', join(directory, 'got'));
    expect(Buffer.compare(readFileSync(join(directory, 'got', 'copy')), bytes)).toBe(0);
  });

  test('atomically replaces an existing download with the same name', async () => {
    const { metahash } = await indexFile(store, put(seededBytes(5)), 'film');
    await saveFile(metahash, 'copy', join(directory, 'got'));
    const first = statSync(join(directory, 'got', 'copy')).ino;
    await saveFile(metahash, 'copy', join(directory, 'got'));
    expect(statSync(join(directory, 'got', 'copy')).ino).not.toBe(first);
  });

  test('indexFile rejects a file that changes while it is being read', async () => {
    const file = put(seededBytes(3 * MiB));
    const waitForCapacity = store.waitForCapacity.bind(store);
    store.waitForCapacity = () => {
      utimesSync(file, 1, 1);
      return waitForCapacity();
    };
    expect(await captureAsyncError(indexFile(store, file, 'film'))).toMatchObject({
      code: 'FILE_CHANGED',
      message: expect.stringContaining('share the file again'),
    });
  });

  test('indexFile rejects an empty file, a directory, a missing file and an overlong name with specific errors', async () => {
    expect(await captureAsyncError(indexFile(store, put(new Uint8Array(0)), 'film'))).toMatchObject({
      code: 'INVALID_FILE',
      message: 'cannot share film: the file is empty',
    });
    expect(await captureAsyncError(indexFile(store, directory, 'directory'))).toMatchObject({
      code: 'INVALID_FILE',
      message: 'directory is not a regular file',
    });
    expect(await captureAsyncError(indexFile(store, join(directory, 'nothing'), 'nothing'))).toMatchObject({
      code: 'UNKNOWN_FILE',
    });
    const long = 'x'.repeat(300);
    expect(await captureAsyncError(indexFile(store, join(directory, long), long))).toMatchObject({
      code: 'UNREADABLE_FILE',
    });
  });

  test('indexFile rejects a file without read permission', async () => {
    const file = put(seededBytes(5));
    chmodSync(file, 0);
    const rejection = asUnprivilegedUser(() => captureAsyncError(indexFile(store, file, 'film')));
    expect(await rejection).toMatchObject({
      code: 'UNREADABLE_FILE',
      message: 'cannot read film: permission denied',
    });
  });

  test('DownloadWriter fails with DISK_FAILED if it cannot even look up its partial file', async () => {
    const { metahash } = await indexFile(store, put(seededBytes(5)), 'film');
    const saved = saveFile(metahash, 'copy', join(directory, 'film', 'got'));
    expect(await captureAsyncError(saved.then(() => undefined))).toMatchObject({ code: 'DISK_FAILED' });
  });

  test('DownloadWriter keeps a partial download out of the downloads directory and deletes it when the download is discarded', async () => {
    const { metahash } = await indexFile(store, put(seededBytes(5)), 'film');
    const hashTree = new HashTree(fromHex(metahash) as Uint8Array);
    hashTree.addBlock((await read(metahash)) as Uint8Array);
    const result = new DownloadWriter(store, join(directory, 'got'));
    result.write(0, (hashTree.parts[0] as FilePart).keys);
    // The three entries are the shared file, the downloads directory and the partial file.
    await expect.poll(() => readdirSync(directory)).toHaveLength(3);
    expect(readdirSync(join(directory, 'got'))).toEqual([]);
    result.discard();
    expect(readdirSync(directory).sort()).toEqual(['film', 'got']);
    expect(await captureAsyncError(result.finish('copy').then(() => undefined))).toMatchObject({ code: 'DISK_FAILED' });
    expect(readdirSync(join(directory, 'got'))).toEqual([]);
  });

  test('removeAbandonedFilesInBackground removes only the partial files left by killed nodes', async () => {
    const { pid } = spawnSync(process.execPath, ['-e', '']); // This process ID belongs to a process that has exited.
    const own = basename(makePartialFilePath(directory));
    const [dead, elsewhere, longGone] = [
      own.replace(`-${process.pid}-`, `-${pid}-`),
      '.peerster-00000000-1-a',
      '.peerster-00000000-1-b',
    ];
    // Simulate an earlier process with the same ID, as after a container restart.
    const samePid = `${own.slice(0, own.indexOf(`-${process.pid}-`))}-${process.pid}-${randomUUID()}`;
    for (const name of [own, dead, samePid, elsewhere, longGone, '.peerster-mine'])
      writeFileSync(join(directory, name), 'a part');
    const aDayAgo = Date.now() / 1_000 - 90_000;
    for (const name of [own, longGone, '.peerster-mine']) utimesSync(join(directory, name), aDayAgo, aDayAgo);
    await removeAbandonedFilesInBackground(directory);
    expect(readdirSync(directory).sort()).toEqual([elsewhere, own, '.peerster-mine'].sort());
  });

  test("a node's first download removes the partial files left by killed nodes", async () => {
    const abandoned = join(directory, '.peerster-00000000-1-a');
    writeFileSync(abandoned, 'a part');
    utimesSync(abandoned, 0, 0);
    const directories = { shared: directory, downloads: join(directory, 'got') };
    const command = vi.fn<() => never>();
    const files = new FileStore(directories, undefined, command, command);
    files.addChunks({ id: 1, offset: 0, keys: [] });
    await expect.poll(() => existsSync(abandoned)).toBe(false);
    await files.close();
  });

  test('DownloadWriter fails and leaves no partial file if the downloads directory cannot be created', async () => {
    const { metahash } = await indexFile(store, put(seededBytes(5)), 'film');
    writeFileSync(join(directory, 'got'), 'a file');
    expect(
      await captureAsyncError(saveFile(metahash, 'copy', join(directory, 'got')).then(() => undefined)),
    ).toMatchObject({
      code: 'DISK_FAILED',
    });
    expect(readdirSync(directory).sort()).toEqual(['film', 'got']);
  });
});
