// The dense index of one segment, which has a row for each entry. It finds entries by position, by origin and ID, and by
// a reader's filter.

import { lowerBound } from '../../../core/collections.js';
import { ENTRY_KINDS, type LogEntryKind } from '../../../core/rumors/log-entry.js';
import type { IndexedEntry } from '../../../core/rumors/log-segments.js';
import { keyOfNode, type Selector } from '../../../core/rumors/log-selection.js';
import type { StoredEntry } from './records.js';

/** One row of an index. On a disk, `size` is the length of the record, including its frame. */
export interface IndexRow extends Omit<IndexedEntry, 'nodeKey'> {
  /** File offset of the record. */
  readonly offset: number;
  /** The first ID of a gap, the request key of a rumor, or 0. */
  readonly detail: number;
  /** See `LogEntry.routeCount`. */
  readonly routeCount?: number | undefined;
}

// The cells of a row. `LABEL` has 2 bits for the kind, 12 bits for the topic's key and 18 bits for the origin's slot.
const LABEL = 0;
const ID = 1;
const OFFSET = 2;
const SIZE = 3;
const ROW_CELLS = 4;
const SLOT_SHIFT = 14;

/** Approximate memory use of an origin in an index, in bytes. */
const ORIGIN_BYTES = 128;

export class SegmentIndex {
  count = 0;
  /** The origins by slot, in order of first appearance. */
  readonly origins: string[] = [];
  private readonly nodeKeys: number[] = [];
  private readonly slots = new Map<string, number>();
  private lastSlot = 0;
  private cells = new Uint32Array(4 * ROW_CELLS);
  private details: Float64Array | undefined;
  private routeCounts: Uint32Array | undefined;
  /** For each slot, the rows of its rumors in ID order. `seal` concatenates the lists in `sealed`. */
  private rumorRows: number[][] = [];
  private sealed: { readonly rows: Uint32Array; readonly starts: Uint32Array } | undefined;

  /** Approximate memory use, in bytes. */
  get bytes(): number {
    const { cells, details, routeCounts, count, origins } = this;
    return (
      cells.byteLength +
      (details?.byteLength ?? 0) +
      (routeCounts?.byteLength ?? 0) +
      4 * count +
      ORIGIN_BYTES * origins.length
    );
  }

  /** Appends a row, and returns the slot of its origin. */
  add({ kind, origin, id, topicKey, offset, size, detail, routeCount }: IndexRow): number {
    if (this.count * ROW_CELLS === this.cells.length) this.resize(4 * this.count);
    const { cells } = this;
    const slot = this.slotOf(origin) ?? this.addOrigin(origin);
    const row = this.count++;
    cells[row * ROW_CELLS + LABEL] =
      (kind === 'rumor' ? 0 : ENTRY_KINDS.indexOf(kind)) | (topicKey << 2) | (slot << SLOT_SHIFT);
    cells[row * ROW_CELLS + ID] = id;
    cells[row * ROW_CELLS + OFFSET] = offset;
    cells[row * ROW_CELLS + SIZE] = size;
    if (detail !== 0) (this.details ??= new Float64Array(cells.length / ROW_CELLS))[row] = detail;
    if (routeCount) (this.routeCounts ??= new Uint32Array(cells.length / ROW_CELLS))[row] = routeCount;
    if (kind !== 'rumor') return slot;
    const rows = this.rumorRows[slot] as number[];
    if (rows.length === 0 || id >= this.cell(rows[rows.length - 1] as number, ID)) rows.push(row);
    else rows.splice(this.rankOf(slot, id + 1), 0, row);
    return slot;
  }

  /** Frees the memory that only `add` needs. */
  seal(): this {
    if (this.sealed !== undefined) return this;
    const [rows, starts] = [new Uint32Array(this.count), new Uint32Array(this.origins.length + 1)];
    for (const [slot, list] of this.rumorRows.entries()) {
      rows.set(list, starts[slot]);
      starts[slot + 1] = (starts[slot] as number) + list.length;
    }
    this.sealed = { rows, starts };
    this.rumorRows = [];
    if (this.count * ROW_CELLS < this.cells.length) this.resize(this.count);
    return this;
  }

  at(row: number): IndexRow & IndexedEntry & { readonly slot: number } {
    const label = this.cell(row, LABEL);
    const slot = label >>> SLOT_SHIFT;
    return {
      kind: kindIn(label),
      slot,
      origin: this.origins[slot] as string,
      nodeKey: this.nodeKeys[slot] as number,
      topicKey: topicKeyIn(label),
      id: this.cell(row, ID),
      offset: this.cell(row, OFFSET),
      size: this.cell(row, SIZE),
      detail: this.details?.[row] ?? 0,
      routeCount: this.routeCounts?.[row] || undefined,
    };
  }

  hasSameKeysAsNext(row: number): boolean {
    return row + 1 < this.count && this.cell(row, LABEL) === this.cell(row + 1, LABEL);
  }

  /** Returns the request keys of the rumors from a row on. */
  listRequestKeys(from: number): number[] {
    const isListed = (key: number, row: number): boolean =>
      key !== 0 && row >= from && kindIn(this.cell(row, LABEL)) === 'rumor';
    return [...(this.details?.filter(isListed) ?? [])];
  }

  offsetAt(row: number): number {
    return this.cell(row, OFFSET);
  }

  /** Returns the nearest row that may match. Returns -1 or `count` if there is none. */
  seek(from: number, selector: Selector, step: 1 | -1): number {
    let row = from;
    for (; row >= 0 && row < this.count; row += step) {
      const label = this.cell(row, LABEL);
      if (selector.matches(kindIn(label), this.nodeKeys[label >>> SLOT_SHIFT] as number, topicKeyIn(label))) break;
    }
    return row;
  }

  /** Returns the last row with this rumor, if any. */
  find(origin: string, id: number): number | undefined {
    const slot = this.slotOf(origin);
    if (slot === undefined) return undefined;
    const row = this.rowOf(slot, this.rankOf(slot, id + 1) - 1);
    return row !== undefined && this.cell(row, ID) === id ? row : undefined;
  }

  /** Returns the row of an origin's first rumor whose ID is at least `id`, if any. */
  findFrom(origin: string, id: number): number | undefined {
    const slot = this.slotOf(origin);
    return slot === undefined ? undefined : this.rowOf(slot, this.rankOf(slot, id));
  }

  /** See `LogSegments.findRangeStart`. */
  findRangeStart(origin: string, id: number): number {
    const row = this.findFrom(origin, id + 1);
    return row === undefined ? Number.POSITIVE_INFINITY : this.cell(row, ID) - (this.routeCounts?.[row] ?? 0);
  }

  /** Returns the number of an origin's rumors whose IDs are at least `id`. */
  countFrom(origin: string, id: number): number {
    const slot = this.slotOf(origin);
    return slot === undefined ? 0 : this.countOf(slot) - this.rankOf(slot, id);
  }

  /** Returns the number of a slot's rumors whose IDs are below `id`. Consecutive IDs need no search. */
  private rankOf(slot: number, id: number): number {
    const count = this.countOf(slot);
    const guess = count - 1 - (this.idOf(slot, count - 1) - id);
    if (guess >= count) return count;
    const isRight = guess > 0 && this.idOf(slot, guess) === id && this.idOf(slot, guess - 1) < id;
    return isRight ? guess : this.searchRank(slot, id);
  }

  private searchRank(slot: number, id: number): number {
    return lowerBound(0, this.countOf(slot), (rank) => this.idOf(slot, rank) < id);
  }

  private idOf(slot: number, rank: number): number {
    const row = this.rowOf(slot, rank);
    return row === undefined ? 0 : this.cell(row, ID);
  }

  private rowOf(slot: number, rank: number): number | undefined {
    const { sealed } = this;
    if (rank < 0 || rank >= this.countOf(slot)) return undefined;
    return sealed === undefined ? this.rumorRows[slot]?.[rank] : sealed.rows[(sealed.starts[slot] as number) + rank];
  }

  private countOf(slot: number): number {
    if (this.sealed === undefined) return (this.rumorRows[slot] as number[]).length;
    return (this.sealed.starts[slot + 1] as number) - (this.sealed.starts[slot] as number);
  }

  private cell(row: number, column: number): number {
    return this.cells[row * ROW_CELLS + column] as number;
  }

  /** Consecutive calls usually have the same origin. */
  private slotOf(origin: string): number | undefined {
    if (this.origins[this.lastSlot] === origin) return this.lastSlot;
    const slot = this.slots.get(origin);
    this.lastSlot = slot ?? 0;
    return slot;
  }

  private addOrigin(origin: string): number {
    this.slots.set(origin, this.origins.length);
    this.nodeKeys.push(keyOfNode(origin));
    this.rumorRows.push([]);
    return this.origins.push(origin) - 1;
  }

  private resize(rows: number): void {
    const { cells, details, routeCounts, count } = this;
    this.cells = new Uint32Array(rows * ROW_CELLS);
    this.cells.set(cells.subarray(0, count * ROW_CELLS));
    if (details !== undefined) (this.details = new Float64Array(rows)).set(details.subarray(0, count));
    if (routeCounts !== undefined) (this.routeCounts = new Uint32Array(rows)).set(routeCounts.subarray(0, count));
  }
}

function kindIn(label: number): LogEntryKind {
  return ENTRY_KINDS[label & 3] as LogEntryKind;
}

function topicKeyIn(label: number): number {
  return (label >>> 2) & 0xfff;
}

/** Returns the entry that stands for a damaged record. The index has enough to recreate a gap. */
export function gapInPlaceOf({ kind, origin, id, detail, routeCount }: IndexRow, at: number): StoredEntry {
  const wasGap = kind === 'gap' && id > 0;
  const gap = { firstId: wasGap ? detail : id, lastId: id, reason: wasGap ? 'unavailable' : 'damaged' } as const;
  return { kind: 'gap', origin, gap, receivedFrom: undefined, at, routeCount };
}
