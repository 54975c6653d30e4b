// Finds the segments of a log by following the `previous` field of each start record, from the newest segment back. The
// index file repeats a segment's head, so the chain includes segments that are damaged or missing.

import { PeersterError } from '../../../core/protocol/errors.js';
import { readIndexHead, type SegmentHead } from './index-file.js';
import { loadStoredRows } from './load-segment.js';
import type { LogDisk } from './log-disk.js';
import { readNow } from './read-cache.js';
import { indexName, listSegments, Segment, segmentName } from './segment.js';

export interface ChainedSegment {
  readonly number: number;
  /** Undefined if both copies of the head are lost. */
  readonly head: SegmentHead | undefined;
  /** Size of the file, or 0 if it is missing. */
  readonly bytes: number;
  readonly next: ChainedSegment | undefined;
}

/** Returns the segments, oldest first. Throws DISK_FAILED if their numbers contradict their start records. */
export function findChain(disk: LogDisk): ChainedSegment[] {
  const numbers = listSegments(disk);
  const chain: ChainedSegment[] = [];
  for (let number = findNewest(disk, numbers); number > 0;) {
    const segment = Segment.loadHead(disk, number);
    const start = segment.readStart();
    const head =
      start?.previous !== number - 1 ? readIndexHead(disk, number) : { salt: segment.salt, start, metadata: [] };
    const older = head === undefined ? (numbers.findLast((each) => each < number) ?? 0) : head.start.previous;
    if (head === undefined && older === 0 && !numbers.includes(number)) break;
    if (head === undefined ? start !== undefined : older !== number - 1) throw wrongOrderError(number);
    chain.push({ number, head, bytes: segment.size, next: chain.at(-1) });
    number = older;
  }
  return chain.reverse();
}

/** An index without a segment counts if it has rows, which are written only after the segment has been saved. */
function findNewest(disk: LogDisk, numbers: readonly number[]): number {
  const newest = numbers.at(-1) ?? 0;
  const hasRows = (number: number): boolean => {
    const head = readIndexHead(disk, number);
    return head !== undefined && readNow(loadStoredRows(disk, { number, salt: head.salt })).count > 0;
  };
  const orphan = [newest + 1, ...listSegments(disk, indexName)].findLast(
    (number) => number > newest && hasRows(number),
  );
  if (orphan === undefined || newest === 0) return orphan ?? newest;
  // An index that is newer than every segment normally shows that its segment was lost. In a copy of the directory, the
  // index may just have been copied later than the segments, so ignore it if the newest segment is a copy.
  const last = Segment.loadHead(disk, newest);
  return last.readStart()?.identity === last.identity ? orphan : newest;
}

export function wrongOrderError(number: number): PeersterError {
  return new PeersterError(
    'DISK_FAILED',
    `${segmentName(number)} does not follow the previous segment, possibly because files from two backups were mixed; restore a backup with "peerster log restore --replace"`,
  );
}
