// Converts the placeholders that `peerster log compact --skip-damaged` of an earlier release has left in a log.
//
// A placeholder is an intact record with a `damaged` gap, at the position of a rumor whose record was damaged. The index
// lists it as that rumor, and the repair file may have a copy of the rumor. A placeholder therefore differs from a
// damaged record only in its valid checksum. The conversion voids the checksum, and the log's ordinary repair takes over.
//
// The conversion of a segment has two steps, and can be repeated after a crash at any point:
// 1. It makes the index rows of the placeholders durable, because only those rows will identify the rumors.
// 2. It inverts the first byte of each placeholder. A write of one byte cannot be torn.
//
// The file keeps its identity and every entry keeps its position, so resume tokens stay valid.

import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { PeersterError } from '../../core/protocol/errors.js';
import { ANY_TOPIC_KEY } from '../../core/rumors/log-selection.js';
import { describeDiskError, isDiskFullError } from '../../system/disk-full.js';
import { replaceDurably } from '../../system/open-file.js';
import { DirectoryDisk, logDirectory } from './log/directory-disk.js';
import { encodeIndex, readSummary, type SegmentHead, StoredSegment } from './log/index-file.js';
import { completeRows, loadStoredRows } from './log/load-segment.js';
import type { LogDisk } from './log/log-disk.js';
import { readNow } from './log/read-cache.js';
import { hasRowsOfDamagedRecords } from './log/read-log.js';
import { findRecordEnd, MessageRecord, RECORD_FRAME_BYTES, type StoredEntry } from './log/records.js';
import { RepairFile } from './log/repair-file.js';
import { ignoreError, openIfPresent, readAndClose, scanRecords } from './log/scan-file.js';
import { indexName, Segment, segmentName } from './log/segment.js';
import { type ChainedSegment, findChain } from './log/segment-chain.js';
import { SegmentIndex } from './log/segment-index.js';
import { type DamagedRange, isPlaceholder, type LogVisitor } from './log/segment-scan.js';

/**
 * Converts all placeholders in a data directory. The caller must hold the lock on the directory.
 *
 * @throws DISK_FAILED
 */
export async function convertPlaceholders(dataDirectory: string): Promise<void> {
  const directory = logDirectory(dataDirectory);
  const disk = new DirectoryDisk(directory);
  try {
    for (const segment of findChain(disk)) {
      const { number, head } = segment;
      const offsets = findPlaceholders(disk, segment);
      if (offsets.size === 0) continue;
      if (head !== undefined)
        await replaceDurably(join(directory, indexName(number)), completeIndex(disk, number, head, offsets));
      await invertBytes(join(directory, segmentName(number)), offsets.values());
    }
  } catch (error) {
    const advice = isDiskFullError(error) ? 'free up disk space' : 'check the disk';
    const problem = `cannot convert the compacted log in ${dataDirectory}: ${describeDiskError(error)}`;
    throw new PeersterError('DISK_FAILED', `${problem}; ${advice}, and start the node again`);
  }
}

function saltOf(disk: LogDisk, { number, head }: ChainedSegment): number {
  return head?.salt ?? Segment.load(disk, number).salt;
}

/** Returns the file offsets of the placeholders in a segment, by position. */
function findPlaceholders(disk: LogDisk, segment: ChainedSegment): ReadonlyMap<number, number> {
  const offsets = new Map<number, number>();
  const [salt, summary] = [saltOf(disk, segment), readSummary(disk, segment.number)];
  if (summary?.salt === salt && !hasRowsOfDamagedRecords(summary)) return offsets;
  readNow(
    scanRecords(disk, { name: segmentName(segment.number), salt, from: 0 }, (offset, _size, record) => {
      if (record?.kind === 'gap' && isPlaceholder(record.read())) offsets.set(record.position, offset);
    }),
  );
  return offsets;
}

/** Returns the contents of a segment's index file with a row for each placeholder. A crash may have lost some rows. */
function completeIndex(
  disk: LogDisk,
  number: number,
  { salt, start }: SegmentHead,
  offsets: ReadonlyMap<number, number>,
): Uint8Array {
  const segment = new StoredSegment(number, salt, start);
  const stored = readNow(loadStoredRows(disk, segment));
  const count = ([...offsets.keys()].at(-1) as number) + 1 - start.position;
  if (stored.count >= count) return readNow(readAndClose(disk.indexes.open(number), 0, Number.POSITIVE_INFINITY));
  const index = new SegmentIndex();
  for (const [at, row] of readNow(completeRows(disk, segment, stored, count)).entries())
    index.add(offsets.has(start.position + at) ? { ...row, kind: 'rumor', topicKey: ANY_TOPIC_KEY, detail: 0 } : row);
  return encodeIndex(segment, index).bytes;
}

async function invertBytes(path: string, offsets: Iterable<number>): Promise<void> {
  const file = await open(path, 'r+');
  try {
    for (const offset of offsets) {
      const { buffer } = await file.read(Buffer.alloc(1), 0, 1, offset);
      await file.write(Uint8Array.of(~buffer.readUint8()), 0, 1, offset);
    }
    await file.sync();
  } finally {
    await file.close();
  }
}

/**
 * Adapts a visitor for the commands that must not modify a directory, which may be a backup. Before and after the
 * conversion, a placeholder reads as its copy or else as a gap. It does not count as damage, because the user has
 * already accepted the loss, and nightly backups would otherwise start to fail.
 */
export function acceptPlaceholders(disk: LogDisk, visitor: LogVisitor): LogVisitor {
  let chain: readonly ChainedSegment[] | undefined;
  let repairs: readonly RepairFile[] | undefined;
  const listSegments = (): readonly ChainedSegment[] => (chain ??= findChain(disk));
  const readCopy = (position: number): StoredEntry | undefined => {
    repairs ??= listSegments().map((each) => new RepairFile(disk, { ...each, salt: saltOf(disk, each) }).scan());
    return repairs.find(({ saved }) => saved.has(position))?.readNow(position);
  };
  return {
    onMessage(record, position) {
      const read = (): StoredEntry => {
        const entry = record.read();
        return position !== undefined && isPlaceholder(entry) ? (readCopy(position) ?? entry) : entry;
      };
      visitor.onMessage({ read }, position);
    },
    onDamage(range, isRepaired) {
      const segment = listSegments().find(({ number }) => number === range.number) as ChainedSegment;
      if (!hasOnlyPlaceholders(disk, range, saltOf(disk, segment))) visitor.onDamage?.(range, isRepaired);
    },
  };
}

/** Returns whether a damaged range consists of converted placeholders. */
function hasOnlyPlaceholders(disk: LogDisk, { number, from, to }: DamagedRange, salt: number): boolean {
  const bytes = readNow(readAndClose(openIfPresent(disk, segmentName(number)), from, to, ignoreError));
  const record = new MessageRecord();
  for (let at = 0; at < to - from;) {
    bytes[at] = ~(bytes[at] ?? 0);
    const end = findRecordEnd(bytes, at, salt + from + at);
    if (end < 0 || !isPlaceholder(record.seek(bytes, at + RECORD_FRAME_BYTES).read())) return false;
    at = end;
  }
  return true;
}
