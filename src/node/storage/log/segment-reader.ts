// The reader of a log's segments. It finds entries through the summaries and the indexes, in the same way on a disk and
// in memory. Subclasses supply the indexes and the pages.

import { entrySize, type LogEntry } from '../../../core/rumors/log-entry.js';
import { type LogSegments, NOT_LOGGED, type ReadMode } from '../../../core/rumors/log-segments.js';
import type { Selector } from '../../../core/rumors/log-selection.js';
import type { Catalog, OriginExtent, SegmentSummary } from './catalog.js';
import type { SegmentIndex } from './segment-index.js';

/**
 * Number of decoded entries that readers share, and the maximum size of each. The entries take up to 2 MiB. An entry
 * that was sent to a peer can also keep a slab of 16 KiB alive (see wire/slab.ts), which adds up to 8 MiB.
 */
export const DECODED_ENTRIES = 512;
const MAX_DECODED_BYTES = 4_096;

export abstract class SegmentReader<Summary extends SegmentSummary> implements LogSegments {
  /** The recently decoded entries, by position modulo `DECODED_ENTRIES`. */
  private decoded: ({ readonly position: number; readonly entry: LogEntry } | undefined)[] | undefined;

  constructor(readonly catalog: Catalog<Summary>) {}

  abstract whenReadable(position: number, callback: () => void): () => void;

  protected abstract indexOf(segment: Summary, mode: ReadMode): SegmentIndex | undefined;

  protected abstract decode(position: number, mode: ReadMode): LogEntry | undefined;

  read(position: number, mode: ReadMode): LogEntry | undefined {
    this.decoded ??= new Array<undefined>(DECODED_ENTRIES).fill(undefined);
    const cached = this.decoded[position % DECODED_ENTRIES];
    if (cached?.position === position) return cached.entry;
    const entry = this.decode(position, mode);
    if (entry !== undefined && entry.kind !== 'gap' && entrySize(entry) <= MAX_DECODED_BYTES)
      this.decoded[position % DECODED_ENTRIES] = { position, entry };
    return entry;
  }

  /** Skips segments by their summaries, and scans at most one index. */
  seek(from: number, selector: Selector, step: 1 | -1): number | undefined {
    const position = this.skipSegments(from, selector, step);
    if (!Number.isFinite(position)) return position;
    const segment = this.catalog.segmentAt(position);
    const index = this.indexOf(segment, 'client');
    // A reader whose page is in memory must advance, even if the cache has evicted the index in the meantime.
    if (index === undefined) return position !== from || this.read(from, 'cached') !== undefined ? position : undefined;
    const found = segment.position + index.seek(position - segment.position, selector, step);
    return found >= segment.position && found < segment.end ? found : this.skipSegments(found, selector, step);
  }

  locate(origin: string, id: number, mode: ReadMode): number | undefined {
    // Most lookups are for new messages.
    const { newest } = this.catalog;
    const newRow = newest?.index?.find(origin, id);
    if (newest !== undefined && newRow !== undefined) return newest.position + newRow;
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

  findRangeStart(origin: string, id: number, mode: ReadMode): number | undefined {
    let start = Number.POSITIVE_INFINITY;
    for (const { segment, firstId, routeCount } of this.catalog.listExtents(origin, id + 1, Number.POSITIVE_INFINITY)) {
      const found =
        id < firstId ? firstId - routeCount : this.indexOf(segment as Summary, mode)?.findRangeStart(origin, id);
      if (found === undefined || found <= id) return found;
      start = Math.min(start, found);
    }
    return start;
  }

  positionFrom(origin: string, id: number): number {
    const extent = this.catalog.firstExtentFrom(origin, id);
    if (extent === undefined) return Number.POSITIVE_INFINITY;
    const { segment, firstId, position } = extent;
    const row = id <= firstId ? undefined : this.indexOf(segment as Summary, 'cached')?.findFrom(origin, id);
    return row === undefined ? position : segment.position + row;
  }

  countFrom(origin: string, id: number): number {
    let sum = 0;
    for (const { segment, firstId, lastId, count } of this.catalog.listExtents(origin, id, Number.POSITIVE_INFINITY)) {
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
      const end = segment.endOfMatches(selector);
      const position = step > 0 ? Math.max(from, segment.position) : Math.min(from, end - 1);
      if (position >= segment.position && position < end) return position;
    }
    return step * Number.POSITIVE_INFINITY;
  }
}
