// Finds the entries of a log by position, by origin and ID, or by a reader's filter, without ever waiting for the disk.
//
// A log can be much larger than memory, so each lookup goes through up to three levels (docs/design/log.md):
// 1. The catalog has a summary of each segment, and is always in memory. A summary has an extent for each origin, which
//    states the lowest ID, the highest ID and the number of the origin's messages in that segment.
// 2. A segment's index has a row for each entry. Row `r` describes the log position `segment.position + r`.
// 3. A page contains the encoded entries of consecutive positions.
//
// The subclasses in disk-segments.ts and memory-segments.ts supply the indexes and the pages. If one is not in memory,
// a method returns undefined or an estimate, and its `ReadMode` decides whether a load starts. `LogSegments` specifies
// the results of the public methods.
//
// An origin's extents are in log order, which is not always ID order. A message replaces a route rumor with the same
// ID (rule D5). If that happens to ID 1 after the messages 2..500 were logged, the lowest ID is in the latest segment.

import { entrySize, type LogEntry } from '../../../core/rumors/log-entry.js';
import { type LogSegments, NOT_LOGGED, type ReadMode } from '../../../core/rumors/log-segments.js';
import type { Selector } from '../../../core/rumors/log-selection.js';
import type { Catalog, OriginExtent, SegmentSummary } from './catalog.js';
import type { SegmentIndex } from './segment-index.js';

/**
 * Number of decoded entries that are cached, so that several readers of an entry decode it once. Each takes up to
 * `MAX_DECODED_BYTES`. An entry that was sent to a peer can also keep a whole slab alive (see wire/slab.ts).
 */
export const DECODED_ENTRIES = 512;
const MAX_DECODED_BYTES = 4_096;

export abstract class SegmentReader<Summary extends SegmentSummary> implements LogSegments {
  /** The recently decoded entries, by position modulo `DECODED_ENTRIES`. Created on first use to save memory. */
  private decoded: ({ readonly position: number; readonly entry: LogEntry } | undefined)[] | undefined;

  constructor(readonly catalog: Catalog<Summary>) {}

  abstract whenReadable(position: number, callback: () => void): () => void;

  /** Returns undefined if the index is not in memory. */
  protected abstract indexOf(segment: Summary, mode: ReadMode): SegmentIndex | undefined;

  /** Returns undefined if the entry cannot be read yet. */
  protected abstract decode(position: number, mode: ReadMode): LogEntry | undefined;

  read(position: number, mode: ReadMode): LogEntry | undefined {
    this.decoded ??= new Array<undefined>(DECODED_ENTRIES).fill(undefined);
    const cached = this.decoded[position % DECODED_ENTRIES];
    if (cached?.position === position) return cached.entry;
    const entry = this.decode(position, mode);
    // A damaged record reads as a gap until a peer supplies a copy. A cached gap would hide that copy from later
    // readers.
    if (entry !== undefined && entry.kind !== 'gap' && entrySize(entry) <= MAX_DECODED_BYTES)
      this.decoded[position % DECODED_ENTRIES] = { position, entry };
    return entry;
  }

  /**
   * Returns the nearest position from `from` on that may match, searching forward if `step` is 1 and backward if it is
   * -1. One call scans at most one index, so the caller must test the entry at the result and then seek again.
   * Returns an infinite value if no position can match, or undefined if the caller must wait for the index.
   */
  seek(from: number, selector: Selector, step: 1 | -1): number | undefined {
    const position = this.skipSegments(from, selector, step);
    if (!Number.isFinite(position)) return position;
    const segment = this.catalog.segmentAt(position);
    const index = this.indexOf(segment, 'client');
    if (index === undefined) {
      // The index has started to load, but the reader waits only if it can make no progress without the index. Suppose
      // that the cache has evicted the index while the reader waited for its page. The reader must use the page now.
      // Otherwise, it would wait again, this time for the index, and the cache could evict the page in turn.
      const canAdvance = position !== from || this.read(from, 'cached') !== undefined;
      return canAdvance ? position : undefined;
    }
    const found = segment.position + index.seek(position - segment.position, selector, step);
    const isInSegment = found >= segment.position && found < segment.end;
    return isInSegment ? found : this.skipSegments(found, selector, step);
  }

  /** Returns the position of a message, `NOT_LOGGED`, or undefined if a necessary index is not in memory. */
  locate(origin: string, id: number, mode: ReadMode): number | undefined {
    // Most lookups are for new messages, and the newest segment's index finds those without a search of the extents.
    const { newest } = this.catalog;
    const newRow = newest?.index?.find(origin, id);
    if (newest !== undefined && newRow !== undefined) return newest.position + newRow;
    // An extent can span an ID without containing it, for example if the ID belongs to a route rumor.
    const extents = this.catalog.listExtents(origin, id, id);
    for (let at = extents.length - 1; at >= 0; at--) {
      const { segment } = extents[at] as OriginExtent;
      const index = this.indexOf(segment as Summary, mode);
      if (index === undefined) return undefined;
      const row = index.find(origin, id);
      if (row !== undefined) return segment.position + row;
    }
    return NOT_LOGGED;
  }

  /**
   * Returns the first ID of the route rumors that directly precede the origin's next message after `id`. Route rumors
   * have no entries, but each message counts those before it. If message 9 has the `routeCount` 3, the result for the
   * ID 7 is 6, which shows that 7 was a route rumor. A result above `id` means that no later message accounts for `id`.
   */
  findRangeStart(origin: string, id: number, mode: ReadMode): number | undefined {
    let start = Number.POSITIVE_INFINITY;
    for (const { segment, firstId, routeCount } of this.catalog.listExtents(origin, id + 1, Number.POSITIVE_INFINITY)) {
      // An extent has the `routeCount` of its lowest ID, which saves loading the index if `id` precedes the extent.
      const found =
        id < firstId ? firstId - routeCount : this.indexOf(segment as Summary, mode)?.findRangeStart(origin, id);
      if (found === undefined || found <= id) return found;
      start = Math.min(start, found);
    }
    return start;
  }

  /**
   * Returns the position of the origin's first message whose ID is at least `id`, or Infinity. Starts no load, and
   * returns the position of the origin's first message in the same segment if the index is not in memory.
   */
  positionFrom(origin: string, id: number): number {
    const extent = this.catalog.firstExtentFrom(origin, id);
    if (extent === undefined) return Number.POSITIVE_INFINITY;
    const { segment, firstId, position } = extent;
    const row = id <= firstId ? undefined : this.indexOf(segment as Summary, 'cached')?.findFrom(origin, id);
    return row === undefined ? position : segment.position + row;
  }

  /** Counts the origin's messages whose IDs are at least `id`. Starts no load, so the result can be too high. */
  countFrom(origin: string, id: number): number {
    let sum = 0;
    for (const { segment, firstId, lastId, count } of this.catalog.listExtents(origin, id, Number.POSITIVE_INFINITY)) {
      // The extent alone gives the exact number if all its messages count, or if its IDs are consecutive.
      const needsIndex = id > firstId && count !== lastId - firstId + 1;
      const index = needsIndex ? this.indexOf(segment as Summary, 'cached') : undefined;
      sum += index?.countFrom(origin, id) ?? Math.min(count, lastId - id + 1);
    }
    return sum;
  }

  /** Returns the nearest position that the summaries do not rule out, or an infinite value if there is none. */
  private skipSegments(from: number, selector: Selector, step: 1 | -1): number {
    const { segments } = this.catalog;
    for (let at = this.catalog.indexAt(from); at >= 0 && at < segments.length; at += step) {
      const segment = segments[at] as Summary;
      // No entry from `end` on matches. If the summary rules out the whole segment, `end` is its first position.
      const end = segment.endOfMatches(selector);
      const position = step > 0 ? Math.max(from, segment.position) : Math.min(from, end - 1);
      if (position >= segment.position && position < end) return position;
    }
    return step * Number.POSITIVE_INFINITY;
  }
}
