// Tests that a compaction that fails while it replaces the journal loses no blocks.

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { toHex } from '../../../../src/core/hashing/hash.js';
import { BlockStore } from '../../../../src/node/storage/blobs/block-store.js';
import { openDataDirectory, PAGE_BYTES, SLOTS_PER_PAGE } from '../../../../src/node/storage/blobs/volume.js';
import { sha256 } from '../../../../src/system/sha256.js';
import { directoryForEachTest } from '../../../support/test-directory.js';
import { STORE_CALLBACKS } from './store-callbacks.js';

const { open } = fs.promises;

let directory: string;
directoryForEachTest((path) => void (directory = path));
afterEach(repair);

function repair(): void {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
}

const fail = (): never => {
  throw new Error('injected failure');
};

const FAULTS = {
  'open the new journal': () => vi.spyOn(fs, 'openSync').mockImplementation(fail),
  'rename the new journal': () => vi.spyOn(fs.promises, 'rename').mockImplementation(fail),
  'sync the directory': () =>
    vi
      .spyOn(fs.promises, 'open')
      .mockImplementation((path, ...rest) => (path === directory ? fail() : open(path, ...rest))),
};

function put(store: BlockStore, text: string): string {
  const hash = toHex(sha256(Buffer.from(text)));
  store.put(hash, Buffer.from(text));
  return hash;
}

/** Opens a store with a page of garbage before one used block, and runs a collection that fails with the fault. */
async function failCompaction(fault: keyof typeof FAULTS) {
  const store = new BlockStore(STORE_CALLBACKS, await openDataDirectory(directory));
  for (let slot = 0; slot < SLOTS_PER_PAGE; slot++) put(store, `garbage ${slot}`);
  const kept = put(store, 'kept');
  await store.sync();
  FAULTS[fault]();
  syncBuiltinESMExports();
  await expect(store.collectGarbage(async () => void store.lengthOf(kept))).rejects.toThrow('injected failure');
  return { store, kept };
}

test.each(Object.keys(FAULTS) as (keyof typeof FAULTS)[])(
  'keeps old and new blocks across a restart after a compaction fails to %s',
  async (fault) => {
    const { store, kept } = await failCompaction(fault);
    repair();
    const added = put(store, ' and added');
    await store.sync();
    await store.close();
    const restarted = new BlockStore(STORE_CALLBACKS, await openDataDirectory(directory));
    expect(String(await restarted.readBlocks([kept, added]))).toBe('kept and added');
    await restarted.close();
  },
);

test('keeps the slots of the old journal and fails to sync until the new journal is durable', async () => {
  const { store, kept } = await failCompaction('sync the directory');
  const collect = (): Promise<void> => store.collectGarbage(async () => void store.lengthOf(kept));
  const countPages = (): number => fs.statSync(join(directory, 'chunks')).size / PAGE_BYTES;
  await expect(store.sync()).rejects.toThrow('injected failure');
  await expect(collect()).rejects.toThrow('injected failure');
  expect(countPages()).toBe(2);
  repair();
  await collect();
  expect(countPages()).toBe(1);
  await store.close();
});
