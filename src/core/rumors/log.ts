import { lowerBound, withAnother } from '../collections.js';
import type { Peer } from '../protocol/context.js';
import { PeersterError } from '../protocol/errors.js';
import { LIMITS } from '../protocol/limits.js';
import { type Rumor, rumor } from '../protocol/packet.js';

/**
 * The messages that a node accepted, numbered without gaps, from 0 unless some were forgotten before a restart. It is append-only; beyond
 * `capacity` the oldest entries are evicted. It is also the queue of every reader: a cursor is a position.
 *
 * With a log on disk an entry is first accepted, and then saved; readers are shown only what is saved. What an earlier run has left stays on the disk
 * (`RestoredEntries`), and is read from there when somebody asks for it.
 */
export class Log {
  /** Where the entries are kept for the next start of the node; undefined: they end with it. */
  durable: DurableLog | undefined = undefined;
  /** The oldest position still kept. */
  oldest = 0;
  private entries: Entry[] = [];
  /** Of the first of `entries`. Evicted ones stay at the front, and are cut off when they are half of it. */
  private firstPosition = 0;
  /** What an earlier run has left, as long as any of it is kept: all that comes before `entries`. */
  private restored: RestoredEntries | undefined = undefined;
  /** Of private messages: they are few among many rumors, and are read separately. */
  private privatePositions: Positions | undefined = undefined;
  /** Of the texts of the entries that are kept, and of what else is kept with them; a character counts as one. */
  bytes = 0;
  /** By position, for the few entries that have more than a text. */
  private extraBytes: Map<number, number> | undefined = undefined;

  constructor(
    private readonly capacity: number = LIMITS.logEntries,
    private readonly byteCapacity: number = LIMITS.logBytes,
    private readonly listener?: EvictionListener,
  ) {}

  /** The end for readers: entries that a crash could still take are not shown yet. */
  get end(): number {
    return this.durable === undefined ? this.next : Math.max(this.oldest, this.durable.savedEnd);
  }

  /** The position that the next entry will have. */
  get next(): number {
    return this.firstPosition + this.entries.length;
  }

  /** Throws DISK_FAILED while the disk is full, so that nobody is told of a message that may never be saved. */
  checkRoom(): void {
    if (this.durable?.full !== undefined) throw this.durable.full;
  }

  /** Begins with what an earlier run has left. To be called before anything else. */
  restore(restored: RestoredEntries): void {
    if (restored.start < restored.end) this.restored = restored;
    this.oldest = restored.start;
    this.firstPosition = restored.end;
    this.bytes = restored.bytes;
    for (const position of restored.privatePositions) (this.privatePositions ??= new Positions()).add(position);
    this.forgetSurplus();
  }

  /** `raw`: the rumor's own bytes, where they are kept with the entry. Returns its position. */
  append(entry: Entry, raw?: Uint8Array): number {
    const position = this.next;
    const extraBytes = raw === undefined ? 0 : raw.length + RAW_OVERHEAD;
    this.durable?.append(entry, raw);
    if (extraBytes > 0) (this.extraBytes ??= new Map()).set(position, extraBytes);
    this.entries = withAnother(this.entries, entry);
    this.bytes += entry.text.length + extraBytes;
    if (entry.kind === 'private') (this.privatePositions ??= new Positions()).add(position);
    this.forgetSurplus();
    return position;
  }

  /** Returns a position from which to read entries of a kind: from `position` on, at or before the first; the end if there is none. */
  seek(position: number, kind: EntryKind | undefined): number {
    return kind === 'private' ? Math.min(this.privatePositions?.from(position) ?? this.end, this.end) : position;
  }

  /** Returns a position from which to read entries of a kind backward: from `position` down, at or after the last; below the oldest if there is none. */
  seekBack(position: number, kind: EntryKind | undefined): number {
    return kind === 'private' ? Math.max(this.privatePositions?.upTo(position) ?? -1, this.oldest - 1) : position;
  }

  /** The entry at a position, below `end` or not yet. Throws RESUME_TOKEN_EXPIRED (metadata key `oldestOffset`, from 1) or OFFSET_OUT_OF_RANGE (metadata key `endOffset`). */
  at(position: number): Entry {
    if (position < this.oldest) {
      throw new PeersterError(
        'RESUME_TOKEN_EXPIRED',
        `message ${position + 1} is no longer in the log; the oldest available offset is ${this.oldest + 1}`,
        {
          oldestOffset: String(this.oldest + 1),
        },
      );
    }
    const entry =
      position < this.firstPosition ? this.restored?.at(position) : this.entries[position - this.firstPosition];
    if (entry === undefined)
      throw new PeersterError(
        'OFFSET_OUT_OF_RANGE',
        `log position ${position} has not been written yet; the next position is ${this.end}`,
        {
          endOffset: String(this.end),
        },
      );
    return entry;
  }

  /** Evicts the oldest entries as long as there are too many; the newest one stays. */
  private forgetSurplus(): void {
    const newest = this.next - 1;
    while (newest - this.oldest >= this.capacity || (this.bytes > this.byteCapacity && newest > this.oldest)) {
      const position = this.oldest++;
      const entry = this.restored === undefined ? this.takeEntry(position) : this.takeRestored(this.restored, position);
      if (entry.kind === 'private') this.privatePositions?.forget(position);
      this.listener?.onForgotten(entry);
    }
  }

  private takeEntry(position: number): Entry {
    const forgottenCount = this.oldest - this.firstPosition;
    const entry = this.entries[forgottenCount - 1] as Entry;
    this.bytes -= entry.text.length + (this.extraBytes?.get(position) ?? 0);
    this.extraBytes?.delete(position);
    this.entries[forgottenCount - 1] = FORGOTTEN;
    if (forgottenCount * 2 < this.entries.length) return entry;
    this.entries = this.entries.slice(forgottenCount);
    this.firstPosition = this.oldest;
    return entry;
  }

  private takeRestored(restored: RestoredEntries, position: number): Entry {
    const entry = restored.at(position);
    this.bytes -= entry.size;
    restored.release(this.oldest);
    if (this.oldest === restored.end) this.restored = undefined;
    return entry;
  }
}

export type EntryKind = 'rumor' | 'simple' | 'private';

interface EvictionListener {
  /** An entry was evicted. */
  onForgotten(entry: Entry): void;
}

/** An accepted message. Its index in the log is its position. */
export interface Entry {
  readonly kind: EntryKind;
  readonly origin: string;
  /** 0 where the kind has no ids. */
  readonly id: number;
  readonly text: string;
  /** Name of the node that a private message is for. */
  readonly destination: string | undefined;
  /** The peer that delivered it first; undefined when it was published here. */
  readonly receivedFrom: Peer | undefined;
  /** Monotonic ms of the node that accepted it. */
  readonly at: number;
}

/** An entry with its position. */
export interface Published {
  readonly entry: Entry;
  readonly position: number;
}

/** A log that outlives its node, as the core writes it. Calls only take note: the core waits for nothing. */
export interface DurableLog {
  /** Entries below this position survive a crash. Readers are shown no others: a crash could give their positions to other messages. */
  readonly savedEnd: number;
  /** DISK_FAILED while the disk is full: the node publishes nothing then. What others publish it takes and passes on, and it is saved once there is room. */
  readonly full?: PeersterError | undefined;
  /** Whether so much waits for room on the disk that the node takes nothing new at all. */
  readonly isOverfull?: boolean | undefined;
  /**
   * Keeps an entry: it has the next position. One without a text is a route rumor of this node. It has no position, but its id is used.
   * `raw`: the rumor's bytes as they came, where `Rumor.raw` has them.
   */
  append(entry: Entry, raw: Uint8Array | undefined): void;
  /** Calls `act` in a step of the node once all that was appended so far is saved. Calls come in order; none comes after a failure. */
  whenSaved(act: () => void): void;
  /** A peer holds another text under an id of this node: it has used the id before, and the log was then another one. */
  onConflict(): void;
  /** Keeps `Origin.vouched`. */
  onVouched(origin: string, range: IdRange): void;
}

/** Bytes that a rumor's own bytes take beside themselves: there may be more of this than of texts. */
const RAW_OVERHEAD = 256;

/** Replaces an evicted entry, so that its text can be collected. */
const FORGOTTEN: Entry = {
  kind: 'rumor',
  origin: '',
  id: 0,
  text: '',
  destination: undefined,
  receivedFrom: undefined,
  at: 0,
};

/** Positions of the log's entries of one kind, ascending. */
class Positions {
  private positions: number[] = [];

  /** `position` is above all that were added before. */
  add(position: number): void {
    this.positions.push(position);
  }

  /** The first at or after `position`; Infinity when there is none. */
  from(position: number): number {
    return this.positions[this.indexOf(position)] ?? Number.POSITIVE_INFINITY;
  }

  /** The last at or before `position`; −1 when there is none. */
  upTo(position: number): number {
    return this.positions[this.indexOf(position + 1) - 1] ?? -1;
  }

  /** Forgets positions below `position`. They are removed once they are half of the list, so that the cost is constant on average. */
  forget(position: number): void {
    const forgottenCount = this.indexOf(position);
    if (forgottenCount * 2 > this.positions.length) this.positions = this.positions.slice(forgottenCount);
  }

  private indexOf(position: number): number {
    return lowerBound(0, this.positions.length, (index) => (this.positions[index] as number) < position);
  }
}

/** A log on disk. */
export interface OpenedLog {
  readonly log: DurableLog;
  /** What it held when it was opened. */
  readonly restored: RestoredState;
}

/** What a node had when it ended. */
export interface RestoredState {
  /** The id from which on an origin's rumors follow. What is below was accepted and is held no longer. */
  readonly nextIds: ReadonlyMap<string, number>;
  readonly entries: RestoredEntries;
  /** What was known of origins beside their texts. */
  readonly origins: Iterable<RestoredOrigin>;
  /** Learned peers that had shown that they are at their addresses. */
  readonly peers: readonly Peer[];
  /** The first own id that is free, where the disk shows that beside the log: the log may be an old backup, and end below it. */
  readonly nextOwnId?: number | undefined;
  /** The log may lack its newest texts, as a copy does. */
  readonly isDoubtful?: boolean;
  readonly losses?: Losses | undefined;
}

/** Whose texts may be missing among the others: of all origins, where damaged parts were left out; the node's own, where it has used ids that the log lacks. */
export type Losses = 'all' | 'own';

/** The ids `from <= id < to`. */
export interface IdRange {
  readonly from: number;
  readonly to: number;
}

export interface RestoredOrigin {
  readonly name: string;
  /** Ids below this were accepted: those without a text are route rumors. */
  readonly nextId: number;
  /** Where packets for it went. */
  readonly nextHop: Peer | undefined;
  /** The public key that its name belongs to; undefined where none is known. */
  readonly key?: Uint8Array | undefined;
  /** The hash of its next rumor, where its last text has named it and is not held. */
  readonly nextHash?: Uint8Array | undefined;
  /** `Origin.vouched`. */
  readonly vouched?: IdRange | undefined;
}

/** Where the entries are kept. */
interface EntrySource {
  read(position: number): RestoredEntry;
  /** Entries below this position are not read any more. */
  release(position: number): void;
}

/**
 * The entries of the log that an earlier run of the node has left. There may be a million, and few of them are asked for again: here is only where each one
 * is, by position and by origin.
 */
export class RestoredEntries {
  /** The position after the last one. */
  end: number;
  /** Of all entries: see `RestoredEntry.size`. */
  bytes = 0;
  /** The texts of each origin, in the order in which the origins were met. */
  readonly textsByOrigin = new Map<string, RestoredTexts>();
  readonly privatePositions: number[] = [];

  constructor(
    readonly start: number,
    private readonly source: EntrySource,
  ) {
    this.end = start;
  }

  /** Notes the next entry. */
  add(
    { kind, origin, id }: { readonly kind: EntryKind; readonly origin: string; readonly id: number },
    size: number,
  ): void {
    const position = this.end++;
    this.bytes += size;
    if (kind === 'private') this.privatePositions.push(position);
    if (kind !== 'rumor') return;
    let texts = this.textsByOrigin.get(origin);
    if (texts === undefined) this.textsByOrigin.set(origin, (texts = new RestoredTexts(this.source)));
    texts.add(id, position);
  }

  at(position: number): RestoredEntry {
    return this.source.read(position);
  }

  release(position: number): void {
    this.source.release(position);
  }
}

/** An entry as it was kept. */
export interface RestoredEntry extends Entry {
  /** `Rumor.raw`. */
  readonly raw: Uint8Array | undefined;
  /** Bytes of the text and of `raw`. */
  readonly size: number;
}

/** The texts of one origin that an earlier run of the node has left. Each is read when it is asked for. */
export class RestoredTexts {
  /** Ascending, and for each the position of its entry. */
  private readonly ids: number[] = [];
  private readonly positions: number[] = [];

  constructor(private readonly source: { read(position: number): RestoredEntry }) {}

  /** Of the newest text; there is always one. */
  get lastId(): number {
    return this.ids[this.ids.length - 1] as number;
  }

  /** A text may come after later ones: where it has taken the id of a route rumor. */
  add(id: number, position: number): void {
    const { ids, positions } = this;
    if (ids.length === 0 || id > this.lastId) {
      ids.push(id);
      positions.push(position);
      return;
    }
    const at = this.indexFrom(id);
    ids.splice(at, 0, id);
    positions.splice(at, 0, position);
  }

  has(id: number): boolean {
    return this.ids[this.indexFrom(id)] === id;
  }

  find(id: number): Rumor | undefined {
    const at = this.indexFrom(id);
    return this.ids[at] === id ? this.readAt(at) : undefined;
  }

  /** The first one with this id or a later one. */
  findFrom(id: number): Rumor | undefined {
    const at = this.indexFrom(id);
    return at < this.ids.length ? this.readAt(at) : undefined;
  }

  /** All with this id or a later one. */
  listFrom(id: number): Rumor[] {
    const texts: Rumor[] = [];
    for (let at = this.indexFrom(id); at < this.ids.length; at++) texts.push(this.readAt(at));
    return texts;
  }

  /** The entries of the oldest text and of the newest. */
  get ends(): readonly [first: RestoredEntry, last: RestoredEntry] {
    const { positions, source } = this;
    return [source.read(positions[0] as number), source.read(positions[positions.length - 1] as number)];
  }

  private readAt(index: number): Rumor {
    const { origin, id, text, raw } = this.source.read(this.positions[index] as number);
    return rumor(origin, id, text, raw);
  }

  /** Of the first text whose id is at least `id`: mostly the ids have no gaps. */
  private indexFrom(id: number): number {
    const { ids } = this;
    const guess = id - (ids[0] as number);
    return ids[guess] === id ? guess : lowerBound(0, ids.length, (index) => (ids[index] as number) < id);
  }
}
