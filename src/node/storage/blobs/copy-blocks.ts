// Copies the blocks of shared files between data directories and backups.
//
// A plain copy of `chunks` and its journal would not do. A running node can move blocks while they are being copied, and a
// restore must not overwrite the blocks of the files that were shared after the backup.

import { fsyncSync, readFileSync, readSync } from 'node:fs';
import { CHUNK_BYTES } from '../../../core/hashing/blocks.js';
import { toHex } from '../../../core/hashing/hash.js';
import { writeFullySync } from '../../../system/open-file.js';
import { sha256 } from '../../../system/sha256.js';
import { readJournal, type Volume } from './volume.js';

/**
 * Appends the blocks that `target` lacks, and syncs them. Skips the blocks that do not match their journal records, because
 * they have been erased or moved.
 *
 * @param source The descriptors of the slot file and of the journal.
 * @returns The volume with its new number of slots.
 */
export async function copyBlocks(
  source: Readonly<Record<'chunks' | 'journal', number>>,
  target: Volume,
): Promise<Volume> {
  const buffer = Buffer.alloc(CHUNK_BYTES);
  let { slots } = target;
  for (const { slot, bytes, hash } of readJournal(readFileSync(source.journal))) {
    if (target.blocks.get(hash) !== undefined) continue;
    const block = buffer.subarray(0, readSync(source.chunks, buffer, 0, bytes, slot * CHUNK_BYTES));
    if (toHex(sha256(block)) !== hash) continue;
    writeFullySync(target.fd, block, slots * CHUNK_BYTES);
    target.journal?.append(slots, bytes, hash);
    target.blocks.set(hash, { slot: slots++, bytes });
  }
  fsyncSync(target.fd);
  target.journal?.save();
  await target.journal?.sync();
  return { ...target, slots };
}
