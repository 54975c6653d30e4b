import { lowerBound } from '../../../core/collections.js';
import type { EntrySummary, LogEntry } from '../../../core/rumors/log-entry.js';
import type { IndexedEntry, VolatileSegments } from '../../../core/rumors/log-segments.js';
import { PackedPage } from '../../../wire/packed-page.js';
import { Catalog, SegmentSummary, toIndexRow } from './catalog.js';
import type { SegmentIndex } from './segment-index.js';
import { SegmentReader } from './segment-reader.js';

/** The segments of a node without a data directory. All indexes and pages stay in memory, so no read fails. */
export class MemorySegments extends SegmentReader<SegmentSummary> implements VolatileSegments {
  /** The pages, oldest first. */
  private readonly pages: PackedPage[] = [];

  constructor(start = 0) {
    super(new Catalog());
    this.catalog.push(new SegmentSummary(start));
  }

  index(entry: EntrySummary): void {
    const { catalog } = this;
    if (catalog.newest?.isFull === true) catalog.push(new SegmentSummary(catalog.newest.end));
    catalog.add(entry, toIndexRow(entry, 0, entry.size));
  }

  store(position: number, entries: readonly LogEntry[]): void {
    this.pages.push(new PackedPage(position, entries));
  }

  describe(position: number): IndexedEntry {
    const segment = this.catalog.segmentAt(position);
    return this.indexOf(segment).at(position - segment.position);
  }

  release(position: number): void {
    const { pages, catalog } = this;
    while (pages[0] !== undefined && pages[0].end <= position) pages.shift();
    while (catalog.segments[1] !== undefined && catalog.segments[1].position <= position) catalog.shift();
  }

  whenReadable(_position: number, callback: () => void): () => void {
    callback();
    return () => {};
  }

  protected indexOf(segment: SegmentSummary): SegmentIndex {
    return segment.index as SegmentIndex;
  }

  protected decode(position: number): LogEntry | undefined {
    const { pages } = this;
    return pages[lowerBound(0, pages.length, (at) => (pages[at] as PackedPage).end <= position)]?.read(position);
  }
}
