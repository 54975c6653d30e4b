// The message log, which records the messages that a node has accepted, in order.
//
// The log is append-only, and evicts its oldest entries when it exceeds its capacity. Readers keep their own position
// in the log, so they need no queues. Positions are consecutive and zero-based. The offset that the API reports is the
// position plus 1.
//
// With a `DurableLog`, readers see an entry only after the entry has been persisted, and the log never evicts an entry
// before that. The log can therefore exceed its limits until the storage calls `trim` after the write. The node accepts
// no messages while too many are unsaved.
//
// The newest entries are objects. Older entries are in an `EntryStore` and are decoded on demand. The store has the
// entries from before a restart, and those that the log hands over after `offloadTo`. The emulator does not offload,
// because its nodes share their rumor objects.

import { append } from '../collections.js';
import type { Peer } from '../protocol/context.js';
import { PeersterError } from '../protocol/errors.js';
import { LIMITS } from '../protocol/limits.js';
import type { RejoinAddress } from '../protocol/member.js';
import type { Rumor } from '../protocol/packet.js';
import { type DurableEntry, type EntrySummary, type LogEntry, type LogEntryKind, summarize } from './log-entry.js';
import { indexKey, LogIndex } from './log-index.js';
import { MessageIndex } from './message-index.js';

/** The bounded, append-only log of the messages that a node has accepted. */
export class MessageLog {
  /** The persistent copy of the log, or undefined if the log exists only in memory. */
  durable: DurableLog | undefined;
  /** Position of the oldest entry that has not been evicted. */
  oldest = 0;
  /**
   * If set, collects the evicted entries for a reader that must see every entry. The reader empties the array. The
   * field is only declared, so that it takes no space in other logs.
   */
  declare evicted?: LogEntry[];
  /** Set together with `durable`. The field is only declared, so that it takes no space in other logs. */
  declare private gate?: AppendListener;
  private entries: (LogEntry | undefined)[] = [];
  /** Position of `entries[0]`. The slots of evicted entries stay in the array until they make up half of it. */
  private firstPosition = 0;
  /** The entries that precede `entries`. This field and the next two are only declared, so that they take no space. */
  declare private store?: EntryStore;
  /** The position after the entries from before the restart. */
  declare private restoredEnd?: number;
  /** Set by `offloadTo`. A direct-mapped cache of entries from `store`, which lets readers share the decoding. */
  declare private decoded?: ({ readonly position: number; readonly entry: LogEntry } | undefined)[];
  /** Undefined until the log has a private message, a gap or a message with a topic. */
  private index: LogIndex | undefined;
  /** The sum of `EntrySummary.size` over the retained entries, in bytes. */
  bytes = 0;

  constructor(
    private readonly capacity: number = LIMITS.logEntries,
    private readonly byteCapacity: number = LIMITS.logBytes,
    private readonly listener?: EvictionListener,
  ) {}

  /** The position after the last entry that readers may see. Entries that are not persisted yet are hidden. */
  get end(): number {
    return this.durable === undefined ? this.next : Math.max(this.oldest, this.durable.persistedEnd);
  }

  /** Position of the oldest retained entry that this run has appended. */
  get oldestOfRun(): number {
    return Math.max(this.oldest, this.restoredEnd ?? 0);
  }

  /** The position at which the next entry will be appended. */
  get next(): number {
    return this.firstPosition + this.entries.length;
  }

  /** Whether the log retains too many entries or bytes. A single entry may exceed the limit on bytes. */
  get isOverLimit(): boolean {
    const count = this.next - this.oldest;
    return count > this.capacity || (this.bytes > this.byteCapacity && count > 1);
  }

  /**
   * Whether so much data is waiting for the disk that the node must accept no messages. The limit is a fraction of the
   * log's capacity, so that readers have time to read the entries that a sync reveals before the log evicts them.
   */
  get isWriteBufferFull(): boolean {
    const { durable } = this;
    if (durable === undefined) return false;
    const bytes = durable.full === undefined ? Math.min(this.byteCapacity * UNSAVED_FRACTION, UNSAVED_BYTES.max) : 0;
    return (
      durable.unsavedBytes > Math.max(bytes, UNSAVED_BYTES.min) ||
      this.next - durable.persistedEnd > Math.max(this.capacity * UNSAVED_FRACTION, MIN_UNSAVED_ENTRIES)
    );
  }

  /**
   * Throws DISK_FAILED if the disk is full, so that the node does not publish a message that may never be persisted.
   */
  checkDiskSpace(): void {
    if (this.durable?.full !== undefined) throw this.durable.full;
  }

  /** Initializes the log with the entries from before a restart. Call this method first, and `attach` next. */
  restore(restored: RestoredEntries): void {
    this.store = restored.source;
    this.oldest = restored.start;
    this.firstPosition = this.restoredEnd = restored.end;
    this.bytes = restored.bytes;
    this.index = restored.index;
  }

  /** Persists all later entries to `durable`, and evicts the restored entries that exceed the limits. */
  attach(durable: DurableLog, gate?: AppendListener): void {
    this.durable = durable;
    if (gate !== undefined) this.gate = gate;
    this.evictExcess();
  }

  /** Keeps only the newest entries as objects from now on. If the log was restored, `store` must be its source. */
  offloadTo(store: EntryStore): void {
    this.store = store;
    this.decoded = new Array<undefined>(DECODED_ENTRIES).fill(undefined);
  }

  /** Writes an entry to the disk, if there is one. Use `append` for any entry but a route rumor. */
  persist(entry: DurableEntry): void {
    this.durable?.append(entry);
    this.gate?.onAppended(entry);
  }

  /** Appends an entry and returns its position. */
  append(entry: LogEntry): number {
    const position = this.next;
    const summary = summarize(entry);
    this.persist(entry);
    this.entries = append(this.entries, entry);
    this.bytes += summary.size;
    const key = indexKey(summary);
    if (key !== undefined) (this.index ??= new LogIndex()).add(key, position);
    this.trim();
    return position;
  }

  /** Evicts the saved entries that exceed the limits, and hands old entries to the store. */
  trim(): void {
    this.evictExcess();
    if (this.decoded !== undefined) this.offloadExcess();
  }

  /**
   * Returns the next position at or after `position` that may contain a selected entry, or `end` if there is none.
   * Private messages and topics are indexed. For other selections, `position` is returned unchanged. It is also
   * returned if a selected entry may have been evicted since `position`, so that reading it reports the loss.
   */
  seek(position: number, { kind, topic }: LogSelection): number {
    if (kind !== 'private' && topic === undefined) return position;
    return Math.min(this.index?.from(position, topic) ?? this.end, this.end);
  }

  /** Like `seek`, but searches backward. Returns `oldest - 1` if there is no selected entry at or before `position`. */
  seekBack(position: number, { kind, topic }: LogSelection): number {
    if (kind !== 'private' && topic === undefined) return position;
    return Math.max(this.index?.upTo(position, topic) ?? -1, this.oldest - 1);
  }

  /**
   * Returns the entry at a position, even if the entry is not persisted yet.
   *
   * @throws PeersterError with code RESUME_TOKEN_EXPIRED and metadata `oldestOffset` if the entry was evicted.
   * @throws PeersterError with code OFFSET_OUT_OF_RANGE and metadata `endOffset` if the entry does not exist yet.
   */
  at(position: number): LogEntry {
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
      position < this.firstPosition ? this.readStored(position) : this.entries[position - this.firstPosition];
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

  /** The position from which `at` may be used. */
  get tailStart(): number {
    return Math.max(this.oldest, this.firstPosition);
  }

  /** Like `at`, but for any retained position. Returns undefined if the entry must be loaded first. */
  read(position: number): LogEntry | undefined {
    return this.at(position);
  }

  /** Calls `callback` once a failed `read` or `seek` can make progress. Returns a function that cancels the wait. */
  whenReadable(_position: number, _callback: () => void): () => void {
    return () => {};
  }

  /** Returns whether a deleted entry at or after `position` may have been selected. */
  mayHaveDeleted(position: number, selection: LogSelection): boolean {
    return position < this.oldest && this.seek(position, selection) < this.oldest;
  }

  private readStored(position: number): LogEntry | undefined {
    const { store, decoded } = this;
    if (store === undefined || decoded === undefined) return store?.read(position);
    const cached = decoded[position % DECODED_ENTRIES];
    if (cached?.position === position) return cached.entry;
    const entry = store.read(position);
    decoded[position % DECODED_ENTRIES] = { position, entry };
    return entry;
  }

  /** Hands blocks of old entries to the store. Unsaved entries stay, because the store may read from the disk. */
  private offloadExcess(): void {
    for (;;) {
      const first = Math.max(this.oldest, this.firstPosition);
      const end = first + BLOCK_ENTRIES;
      if (end + TAIL_ENTRIES > this.next || end > this.end) return;
      const block = this.entries.splice(0, end - this.firstPosition).slice(-BLOCK_ENTRIES);
      this.store?.add?.(first, block as LogEntry[]);
      this.firstPosition = end;
    }
  }

  /** Evicts the oldest entries until the log is within its limits. The newest and all unsaved entries are kept. */
  private evictExcess(): void {
    while (this.isOverLimit && this.oldest < this.end) {
      const entry = this.at(this.oldest);
      const summary = summarize(entry);
      const key = indexKey(summary);
      if (key !== undefined) this.index?.evict(key, this.oldest);
      this.bytes -= summary.size;
      this.releaseOldest();
      this.evicted?.push(entry);
      this.listener?.onEvicted(entry, this.oldest - 1);
    }
  }

  private releaseOldest(): void {
    const evictedCount = ++this.oldest - this.firstPosition;
    this.store?.release(this.oldest);
    if (evictedCount <= 0) return;
    this.entries[evictedCount - 1] = undefined;
    if (evictedCount * 2 < this.entries.length) return;
    this.entries = this.entries.slice(evictedCount);
    this.firstPosition = this.oldest;
  }
}

/** Number of the newest entries that stay objects, because peers and watchers are likely to read them soon. */
const TAIL_ENTRIES = 1_024;
/** Number of entries that the log hands to its store at a time. */
const BLOCK_ENTRIES = 256;
/** Number of slots in the cache of decoded entries. */
const DECODED_ENTRIES = 512;

/** Fraction of the log's capacity, in entries or in bytes, that may be waiting for the disk. */
const UNSAVED_FRACTION = 1 / 4;

/**
 * The bounds of the limit on unsaved data, in bytes. The minimum, which also applies while the disk is full, keeps
 * group commit effective for a small log. The maximum sustains 80 MB/s if a sync takes 100 ms.
 */
const UNSAVED_BYTES = { min: 1_048_576, max: 16_777_216 };
const MIN_UNSAVED_ENTRIES = 1_024;

/** The criteria of a reader that the log's index can use. A topic also selects gaps. */
export interface LogSelection {
  /** A node name, which selects all epochs of the node. */
  readonly origin?: string | undefined;
  readonly kind?: LogEntryKind | undefined;
  readonly topic?: string | undefined;
}

export interface AppendListener {
  /** Called after an entry has been passed to the `DurableLog`. */
  onAppended(entry: DurableEntry): void;
}

interface EvictionListener {
  /** Called after an entry has been evicted from the log. */
  onEvicted(entry: LogEntry, position: number): void;
}

/**
 * The core's interface to persistent log storage. All methods return immediately, and the host writes in the
 * background.
 */
export interface DurableLog {
  /** Access to the rumors that are still on disk after they have been evicted from memory. */
  readonly archive?: RumorArchive | undefined;
  /**
   * The position below which all entries survive a crash. Later entries are hidden from readers, because a crash could
   * cause their positions to be reused for other messages.
   */
  readonly persistedEnd: number;
  /**
   * A DISK_FAILED error while the disk is full. In that state, the node publishes nothing, but still accepts and
   * forwards the rumors of other nodes and persists them once space is available.
   */
  readonly full?: PeersterError | undefined;
  /** Whether a write has been pending for several seconds. */
  readonly isStalled: boolean;
  /** Size of the data that has been appended but is not persisted yet, in bytes. */
  readonly unsavedBytes: number;
  /** Writes an entry to storage. Every entry except a route rumor takes the next log position. */
  append(entry: DurableEntry): void;
  /**
   * Calls `callback` once all entries appended so far are persisted. The host runs callbacks in order, like any other
   * input to the node. No callback runs after a write has failed.
   */
  whenPersisted(callback: () => void): void;
  /**
   * Reports that a peer has a different message under one of this node's IDs. This means that an earlier run used the
   * ID, but the current log has no record of it.
   */
  onConflict(): void;
  /** Persists the state of an origin that has just been removed, or has been added again. */
  persistOrigin?(origin: RestoredOrigin): void;
  /** Deletes everything that is stored about a removed origin, except for its messages. Saves the horizon first. */
  forgetOrigin?(name: string, horizon: number | undefined): void;
}

/** Reads evicted rumors from persistent storage in the background, so that they can still be sent to peers. */
export interface RumorArchive {
  /** Returns the ID from which the archive has all logged rumors of an origin, or Infinity if it has none. */
  firstId(origin: string): number;
  /**
   * Returns an origin's first logged rumor whose ID is at least `id`. If the rumor is not cached, starts loading it and
   * returns undefined. The caller must then try again later.
   */
  findFrom(origin: string, id: number): Rumor | undefined;
  /** Permanently raises an origin's `firstId` to at least `id`, because messages below that ID may be missing. */
  startAt(origin: string, id: number): void;
}

/** A persistent log together with the state that was restored from it. */
export interface OpenedLog {
  readonly log: DurableLog;
  /** The contents of the log at the time it was opened. */
  readonly restored: RestoredState;
}

/** The state that a node restores from its data directory at startup. */
export interface RestoredState {
  /** The first retained ID of each origin. Rumors with lower IDs were accepted earlier and have been evicted. */
  readonly nextIds: ReadonlyMap<string, number>;
  readonly entries: RestoredEntries;
  /** Per-origin state that the log entries do not contain, such as routes. */
  readonly origins: readonly RestoredOrigin[];
  /** See `Tombstones.horizon`. */
  readonly horizon?: number | undefined;
  /** The discovered peers whose addresses had been validated. */
  readonly peers: readonly Peer[];
  /** The addresses that `Membership.listRejoinAddresses` returned in the previous run. */
  readonly members?: readonly RejoinAddress[];
  /**
   * This node's next unused ID, if it is recorded outside the log. The log may end at a lower ID, for example if it was
   * restored from an old backup.
   */
  readonly nextOwnId?: number | undefined;
  /** The origin under which this node published its last message, if the node was in a cluster. */
  readonly lastOwnOrigin?: string | undefined;
  /** Whether the newest messages may be missing from the log, for example because the log is a copy. */
  readonly mayHaveLostData?: boolean;
  readonly losses?: DataLossScope | undefined;
}

/**
 * The origins whose messages may have been lost. The value is `all` if corrupt parts of the log were skipped, and `own`
 * if this node has used IDs that are missing from the log.
 */
export type DataLossScope = 'all' | 'own';

/** The persisted state of an origin, apart from its messages. */
export interface RestoredOrigin {
  readonly name: string;
  /** The next expected ID. Lower IDs without a message belong to route rumors. */
  readonly nextId: number;
  /** The next hop of the route to the origin, if a route was known. */
  readonly nextHop: Peer | undefined;
  /** Publication time of the origin's newest rumor, in Unix milliseconds. Known only in a cluster. */
  readonly publishedAt?: number | undefined;
  /** Whether the origin was evicted or has expired, so that only its tombstone is restored. */
  readonly isRemoved?: boolean | undefined;
}

/** Stores the older entries of a log in encoded form, in memory or on disk. */
export interface EntryStore {
  /** Takes over the consecutive entries that start at `position`. A store that reads the disk has them already. */
  add?(position: number, entries: readonly LogEntry[]): void;
  /** Decodes an entry. Throws DISK_FAILED if the disk cannot be read. */
  read(position: number): LogEntry;
  /** Signals that entries below `position` will not be read again. */
  release(position: number): void;
}

/**
 * An index of the log entries from before a restart, by position and by origin. The entries stay on disk, because there
 * may be a million of them and few are ever read again.
 */
export class RestoredEntries {
  /** The position after the last restored entry. */
  end: number;
  /** The sum of `EntrySummary.size` over all entries. */
  bytes = 0;
  /** The restored messages of each origin, in the order in which the origins first appeared. */
  readonly messagesByOrigin = new Map<string, MessageIndex>();
  /** The ID after each origin's last gap. `messagesByOrigin` contains only the messages that follow that gap. */
  readonly gapEnds = new Map<string, number>();
  /** The index that the log continues to use. Undefined if no entry is indexed. */
  index: LogIndex | undefined;

  constructor(
    readonly start: number,
    readonly source: EntryStore,
  ) {
    this.end = start;
  }

  /** Adds the next entry to the index. */
  add(entry: EntrySummary): void {
    const { kind, origin, id } = entry;
    const position = this.end++;
    this.bytes += entry.size;
    const key = indexKey(entry);
    if (key !== undefined) (this.index ??= new LogIndex()).add(key, position);
    if (kind === 'gap') {
      this.gapEnds.set(origin, id + 1);
      this.messagesByOrigin.delete(origin);
    }
    if (kind !== 'rumor') return;
    let messages = this.messagesByOrigin.get(origin);
    if (messages === undefined) this.messagesByOrigin.set(origin, (messages = new MessageIndex()));
    messages.add(id, position);
  }
}
