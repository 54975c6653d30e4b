import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { PeersterError } from '../../../../src/core/protocol/errors.js';
import { BlockStore } from '../../../../src/node/storage/blobs/block-store.js';
import { indexBytes, readStoredFile } from '../../../../src/node/storage/blobs/stored-file.js';
import { openDataDirectory, openTemporaryVolume } from '../../../../src/node/storage/blobs/volume.js';
import { seededBytes } from '../../../support/bytes.js';
import { directoryForEachTest } from '../../../support/test-directory.js';
import { FillingDisk } from './filling-disk.js';

const IGNORED = { onRoom: () => {}, onFailure: () => {} };

/** Two uploads of one and a half pages each, and a small one. */
const ALL = seededBytes(200 * 8_192);
const UPLOADS = [ALL.subarray(0, 96 * 8_192 + 1), ALL.subarray(96 * 8_192 + 1, 199 * 8_192), ALL.subarray(199 * 8_192)];

let root: string;
let disk: FillingDisk | undefined;
directoryForEachTest((path) => void (root = path));
afterEach(() => disk?.makeRoom());

/** The metahash, or undefined where the store refuses the bytes because its disk is full. */
async function upload(store: BlockStore, bytes: Uint8Array): Promise<string | undefined> {
  async function* pieces() {
    for (let at = 0; at < bytes.length; at += 100_000) yield bytes.subarray(at, at + 100_000);
  }
  try {
    return (await indexBytes(store, 'file', pieces())).metahash;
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

/** Expects that a node would find these files if the one that uses the directory were killed at this moment. */
async function expectHeld(directory: string, accepted: ReadonlyMap<string, Uint8Array>): Promise<void> {
  cpSync(directory, `${directory}-after`, { recursive: true });
  const store = new BlockStore(IGNORED, await openDataDirectory(`${directory}-after`));
  for (const [metahash, bytes] of accepted) expect(Buffer.compare(await read(store, metahash), bytes)).toBe(0);
  await store.close();
}

/** Uploads everything to a disk that is full at one write, and again when there is room. Returns whether it came to that write. */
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
  disk.makeRoom();
  expect(accepted.size === UPLOADS.length).toBe(!wasFull);
  await expectHeld(directory, accepted);
  await uploadAll();
  expect(accepted.size).toBe(UPLOADS.length);
  await expectHeld(directory, accepted);
  await store.close();
  return wasFull;
}

test('a data directory loses nothing that was accepted, whichever write finds the disk full, and takes more once there is room', async () => {
  let fullAt = 1;
  while (await fillAt(fullAt)) fullAt++;
  expect(fullAt).toBeGreaterThan(8);
});

test('what a node could not write before it ended does no harm to what later ones store', async () => {
  for (let fullAt = 1; fullAt <= 4; fullAt++) {
    const directory = join(root, String(fullAt));
    const first = new BlockStore(IGNORED, await openDataDirectory(directory));
    disk = new FillingDisk(fullAt);
    await upload(first, UPLOADS[0] as Uint8Array);
    await first.close();
    disk.makeRoom();
    const second = new BlockStore(IGNORED, await openDataDirectory(directory));
    const metahash = (await upload(second, UPLOADS[1] as Uint8Array)) as string;
    await second.close();
    await expectHeld(directory, new Map([[metahash, UPLOADS[1] as Uint8Array]]));
  }
});

test('a nameless store refuses what its full disk cannot take, instead of waiting for ever, and takes it later', async () => {
  const store = new BlockStore(IGNORED, openTemporaryVolume());
  disk = new FillingDisk(1);
  const large = seededBytes(1_000 * 8_192);
  expect(await upload(store, large)).toBeUndefined();
  disk.makeRoom();
  const metahash = (await upload(store, large)) as string;
  expect(Buffer.compare(await read(store, metahash), large)).toBe(0);
  await store.close();
});
