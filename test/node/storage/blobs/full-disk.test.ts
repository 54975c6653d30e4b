// Tests how the block store handles a full disk and partial writes.

import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { PeersterError } from '../../../../src/core/protocol/errors.js';
import { BlockStore } from '../../../../src/node/storage/blobs/block-store.js';
import { readStoredFile, storeAndIndexStream } from '../../../../src/node/storage/blobs/stored-file.js';
import { openDataDirectory, openTemporaryVolume } from '../../../../src/node/storage/blobs/volume.js';
import { seededBytes } from '../../../support/bytes.js';
import { directoryForEachTest } from '../../../support/test-directory.js';
import { FillingDisk } from './filling-disk.js';

const IGNORED = { onDrain: () => {}, onFailure: () => {} };

/** Test data for two uploads of about one and a half pages each, and one small upload. */
const ALL = seededBytes(200 * 8_192);
const UPLOADS = [ALL.subarray(0, 96 * 8_192 + 1), ALL.subarray(96 * 8_192 + 1, 199 * 8_192), ALL.subarray(199 * 8_192)];

let root: string;
let disk: FillingDisk | undefined;
directoryForEachTest((path) => void (root = path));
afterEach(() => disk?.freeSpace());

/** Stores the bytes as a file and returns the metahash, or undefined if the disk is full. */
async function upload(store: BlockStore, bytes: Uint8Array): Promise<string | undefined> {
  async function* pieces() {
    for (let at = 0; at < bytes.length; at += 100_000) yield bytes.subarray(at, at + 100_000);
  }
  try {
    return (await storeAndIndexStream(store, 'file', pieces())).metahash;
  } catch (error) {
    if (error instanceof PeersterError && error.code === 'DISK_FAILED' && error.message.includes('no space left'))
      return undefined;
    throw error;
  }
}

async function read(store: BlockStore, metahash: string): Promise<Buffer> {
  const pieces: Buffer[] = [];
  for await (const piece of readStoredFile(store, metahash)) pieces.push(piece);
  return Buffer.concat(pieces);
}

/** Asserts that the accepted files would survive if the node that uses the directory were killed now. */
async function expectPersisted(directory: string, accepted: ReadonlyMap<string, Uint8Array>): Promise<void> {
  cpSync(directory, `${directory}-after`, { recursive: true });
  const store = new BlockStore(IGNORED, await openDataDirectory(`${directory}-after`));
  for (const [metahash, bytes] of accepted) expect(Buffer.compare(await read(store, metahash), bytes)).toBe(0);
  await store.close();
}

/**
 * Uploads all files while the disk fills up at write number `fullAt`, then again after space is freed. Returns whether
 * that write was reached.
 */
async function fillAt(fullAt: number): Promise<boolean> {
  const directory = join(root, String(fullAt));
  const store = new BlockStore(IGNORED, await openDataDirectory(directory));
  const accepted = new Map<string, Uint8Array>();
  const uploadAll = async (): Promise<void> => {
    for (const bytes of UPLOADS) {
      const metahash = await upload(store, bytes);
      if (metahash !== undefined) accepted.set(metahash, bytes);
    }
  };
  disk = new FillingDisk(fullAt);
  await uploadAll();
  const { wasFull } = disk;
  disk.freeSpace();
  expect(accepted.size === UPLOADS.length).toBe(!wasFull);
  await expectPersisted(directory, accepted);
  await uploadAll();
  expect(accepted.size).toBe(UPLOADS.length);
  await expectPersisted(directory, accepted);
  await store.close();
  return wasFull;
}

test('a block store keeps every accepted file when the disk fills up at any write, and recovers when space is freed', {
  tags: ['slow'],
}, async () => {
  let fullAt = 1;
  while (await fillAt(fullAt)) fullAt++;
  expect(fullAt).toBeGreaterThan(8);
});

test('a partial write from before a restart does not corrupt files that are stored later', {
  tags: ['slow'],
}, async () => {
  for (let fullAt = 1; fullAt <= 4; fullAt++) {
    const directory = join(root, String(fullAt));
    const first = new BlockStore(IGNORED, await openDataDirectory(directory));
    disk = new FillingDisk(fullAt);
    await upload(first, UPLOADS[0] as Uint8Array);
    await first.close();
    disk.freeSpace();
    const second = new BlockStore(IGNORED, await openDataDirectory(directory));
    const metahash = (await upload(second, UPLOADS[1] as Uint8Array)) as string;
    await second.close();
    await expectPersisted(directory, new Map([[metahash, UPLOADS[1] as Uint8Array]]));
  }
});

test('a temporary block store rejects an upload while the disk is full, and accepts it after space is freed', {
  tags: ['slow'],
}, async () => {
  const store = new BlockStore(IGNORED, openTemporaryVolume());
  disk = new FillingDisk(1);
  const large = seededBytes(1_000 * 8_192);
  expect(await upload(store, large)).toBeUndefined();
  disk.freeSpace();
  const metahash = (await upload(store, large)) as string;
  expect(Buffer.compare(await read(store, metahash), large)).toBe(0);
  await store.close();
});
