import { expect, test, vi } from 'vitest';
import { LocalFile } from '../../../../src/core/files/catalog.js';
import type { FileSharing } from '../../../../src/core/files/files.js';
import { CHUNK_BYTES } from '../../../../src/core/hashing/blocks.js';
import { toHex } from '../../../../src/core/hashing/hash.js';
import { MemoryDisk } from '../../../../src/testbed/engines/emulated/memory-disk.js';
import { seededBytes } from '../../../support/bytes.js';

const NO_DOWNLOADS = { running: [] } as unknown as FileSharing;

test('an emulated disk frees a chunk with the last file that uses it, and looks at no other file', () => {
  const disk = new MemoryDisk(() => {});
  const share = (name: string, bytes: Uint8Array): void => {
    const { metahash, chunkCount, size } = disk.index(name, bytes);
    disk.recordFiles(name, [LocalFile.complete(name, metahash, chunkCount, size)]);
  };
  const remove = (name: string): void => {
    disk.recordFiles(name, []);
    disk.collectGarbage(NO_DOWNLOADS);
  };
  const long = seededBytes(CHUNK_BYTES + 1);
  const chunks = [long.subarray(0, CHUNK_BYTES), long.subarray(CHUNK_BYTES)] as const;
  const lengths = (): number[] => chunks.map((chunk) => disk.lengthOf(toHex(disk.sha256(chunk))));
  for (let index = 0; index < 100; index++) share(`file ${index}`, Uint8Array.of(index, 0));
  share('long', long);
  share('short', chunks[0]);
  remove('long');
  expect(lengths()).toEqual([CHUNK_BYTES, -1]);
  const lookups = vi.spyOn(Reflect.get(disk, 'blocks') as Map<string, unknown>, 'get');
  remove('short');
  expect(lookups.mock.calls.length).toBeLessThan(10);
  expect(lengths()).toEqual([-1, -1]);
});
