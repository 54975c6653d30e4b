// Reads old rumors from the on-disk log, so that a node can serve peers after it has evicted the rumors from memory.
//
// The archive keeps no index of the log. Each segment starts with a snapshot of every origin's next ID, so a binary
// search over the snapshots finds the segment that contains a rumor. One scan of that segment then loads a run of
// consecutive rumors for every origin that is waiting for the segment. Reads are asynchronous and small, one search
// runs at a time, and the loaded runs are kept in a bounded cache.
//
// An ID without a record counts as a route rumor. That is wrong for IDs that were skipped, lost or logged out of order,
// so the archive offers only the IDs after them (see `startAt`).

import { lowerBound } from '../../../core/collections.js';
import type { Rumor } from '../../../core/protocol/packet.js';
import type { RumorArchive } from '../../../core/rumors/log.js';
import { ProtobufReader } from '../../../wire/protobuf.js';
import type { LogDisk, LogFile } from './log-disk.js';
import type { LogStore } from './log-store.js';
import type { SegmentInfo } from './read-log.js';
import { findRecordEnd, MAX_BODY_BYTES, MessageRecord, RECORD_FRAME_BYTES, RecordKind, readNextId } from './records.js';
import { FILE_HEADER_BYTES, readSalt, segmentName } from './segment.js';

/** Prefix of the metadata keys that store the result of `startAt`. The origin's name follows the prefix. */
const START_KEY_PREFIX = 'archive-start/';
/** Size of each read from a segment, which has room for the largest record. */
const READ_BYTES = MAX_BODY_BYTES + RECORD_FRAME_BYTES + FILE_HEADER_BYTES;
/** Pause before each search, which lets requests accumulate so that they share a scan. */
const BATCH_DELAY_MS = 1;
/** Pause after a search that failed or found nothing, for example because the rumor is not written yet. */
const RETRY_DELAY_MS = 100;
/** Maximum number of origins that wait for a search. Further requests are ignored until their callers repeat them. */
const MAX_WAITING_ORIGINS = 64;
/** Maximum number of cached runs. Lookups search the runs linearly. */
const MAX_RUNS = 256;
/** Fraction of the cache that one scan may fill. The rest keeps the runs that other peers are still reading. */
const SCAN_CACHE_FRACTION = 1 / 4;
/** Approximate memory use of a cached rumor, excluding its payload and its original encoding, in bytes. */
const RUMOR_OVERHEAD_BYTES = 128;

interface ArchiveOptions {
  /** Approximate maximum size of the cached rumors, in bytes. */
  readonly cacheBytes: number;
  /** Schedules a callback to run after `ms` milliseconds. */
  after(ms: number, act: () => void): unknown;
  /** Called with a human-readable message if a segment cannot be read. */
  onUnreadable(message: string): void;
}

/** All logged rumors of an origin from ID `from` through the last element of `rumors`. */
interface Run {
  readonly origin: string;
  readonly from: number;
  readonly rumors: Rumor[];
  bytes: number;
}

/** A computation that yields whenever it needs `target` to be filled with the bytes at offset `at` of a file. */
type Reading<T> = Generator<{ readonly file: LogFile; readonly at: number; readonly target: Uint8Array }, T>;

type NextIds = ReadonlyMap<string, number>;

/** Implements `RumorArchive` on the segments of a `LogStore`. */
export class LogArchive implements RumorArchive {
  /** The snapshot of the oldest readable segment. Undefined if no segment is readable. */
  private oldest: { readonly number: number; readonly nextIds: NextIds } | undefined;
  /** Number of the newest segment that could not be read, or 0. Only later segments are offered. */
  private unreadable = 0;
  /** Number of the segment that is being read. */
  private current = 0;
  /** The ID that each origin is waiting for, in order of request. */
  private readonly waiting = new Map<string, number>();
  /** The cached runs, oldest first. */
  private runs: Run[] = [];
  private isBusy = false;
  private isClosed = false;

  constructor(
    private readonly disk: LogDisk,
    private readonly store: LogStore,
    private readonly options: ArchiveOptions,
  ) {
    // A new log starts with an empty snapshot.
    if (store.savedSegments.length === 0) this.oldest = { number: 1, nextIds: new Map() };
    // Read synchronously, because a node that announced too short a history would make its peers skip messages.
    const reading = this.readOldest();
    try {
      for (const { file, at, target } of reading) file.read(at, target);
    } catch (error) {
      this.onError(error as Error);
    }
  }

  firstId(origin: string): number {
    if (this.oldest === undefined) return Number.POSITIVE_INFINITY;
    return Math.max(this.oldest.nextIds.get(origin) ?? 1, this.startOf(origin));
  }

  findFrom(origin: string, id: number): Rumor | undefined {
    const run = this.runs.findLast(
      (each) => each.origin === origin && each.from <= id && id <= (each.rumors.at(-1) as Rumor).id,
    );
    if (run !== undefined) {
      const { rumors } = run;
      return rumors[lowerBound(0, rumors.length, (index) => (rumors[index] as Rumor).id < id)];
    }
    if (this.waiting.size < MAX_WAITING_ORIGINS && !this.waiting.has(origin)) this.waiting.set(origin, id);
    this.schedule(BATCH_DELAY_MS);
    return undefined;
  }

  startAt(origin: string, id: number): void {
    if (id > this.startOf(origin)) this.store.setMetadata(START_KEY_PREFIX + origin, String(id));
  }

  /** Advances the start of the archive if retention has deleted segments. Call this method after each save. */
  refresh(): void {
    const first = this.segments[0];
    if (first !== undefined && first.number !== this.oldest?.number) this.schedule(0);
  }

  close(): void {
    this.isClosed = true;
  }

  private get segments(): readonly SegmentInfo[] {
    return this.store.savedSegments.filter(({ number }) => number > this.unreadable);
  }

  private startOf(origin: string): number {
    return Number(this.store.metadata.get(START_KEY_PREFIX + origin) ?? 1);
  }

  private schedule(delayMs: number): void {
    if (this.isBusy || this.isClosed) return;
    this.isBusy = true;
    this.options.after(delayMs, () => this.resume(this.search(), null));
  }

  /** Runs a search until it needs the disk again. `error` is the result of the previous read. */
  private resume(reading: Reading<boolean>, error: Error | null): void {
    if (this.isClosed) return void reading.return(false);
    let isFound = false;
    try {
      const step = error === null ? reading.next() : reading.throw(error);
      if (step.done !== true) {
        const { file, at, target } = step.value;
        return file.readInBackground(at, target, (result) => this.resume(reading, result));
      }
      isFound = step.value;
    } catch (failure) {
      this.onError(failure as Error);
    }
    const proceed = (): void => {
      this.isBusy = false;
      if (this.waiting.size > 0) this.schedule(BATCH_DELAY_MS);
      else this.refresh();
    };
    if (isFound) proceed();
    else this.options.after(RETRY_DELAY_MS, proceed);
  }

  /** Stops offering the current segment and all older segments, unless the error is temporary. */
  private onError({ code, message }: Error & { readonly code?: string }): void {
    if (code === 'EMFILE' || code === 'ENFILE' || !this.segments.some(({ number }) => number === this.current)) return;
    this.unreadable = this.current;
    this.oldest = undefined;
    this.options.onUnreadable(
      `cannot read ${segmentName(this.current)}: ${message}; peers no longer receive the messages in this and older segments; stop the node and run "peerster log check"`,
    );
  }

  private *readOldest(): Reading<void> {
    const first = this.segments[0];
    if (first === undefined || first.number === this.oldest?.number) return;
    const nextIds = yield* this.readSnapshot(first);
    this.oldest = { number: first.number, nextIds };
    for (const [key, value] of this.store.metadata) {
      if (!key.startsWith(START_KEY_PREFIX)) continue;
      const origin = key.slice(START_KEY_PREFIX.length);
      const isObsolete = Number(value) <= (nextIds.get(origin) ?? 1) || this.store.nextIdOf(origin) === 1;
      if (isObsolete) this.store.setMetadata(key, undefined);
    }
  }

  /** Serves the oldest request, and all other requests for the same segment. Returns false if nothing was found. */
  private *search(): Reading<boolean> {
    yield* this.readOldest();
    const [request] = this.waiting;
    const { segments, oldest } = this;
    if (request === undefined) return true;
    const [origin, id] = request;
    // Remove the request first, so that it cannot block other requests if the search fails.
    this.waiting.delete(origin);
    if (oldest === undefined || oldest.number !== segments[0]?.number || id < this.firstId(origin)) return false;
    let [low, high, nextIds] = [0, segments.length, oldest.nextIds];
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      const snapshot = yield* this.readSnapshot(segments[middle] as SegmentInfo);
      if ((snapshot.get(origin) ?? 1) <= id) [low, nextIds] = [middle, snapshot];
      else high = middle;
    }
    const requests = [...this.waiting, request].filter(([name, from]) => (nextIds.get(name) ?? 1) <= from);
    const found = yield* this.scan(segments[low] as SegmentInfo, new Map(requests));
    for (const run of found) if (this.waiting.get(run.origin) === run.from) this.waiting.delete(run.origin);
    this.cache(found);
    return found.length > 0;
  }

  /** Loads a run for each origin in `requests` that has a rumor at or after the requested ID in this segment. */
  private *scan(segment: SegmentInfo, requests: NextIds): Reading<readonly Run[]> {
    const runs = Array.from(requests, ([origin, from]): Run => ({ origin, from, rumors: [], bytes: 0 }));
    const unfinished = new Map(runs.map((run) => [run.origin, run]));
    const maxRunBytes = (this.options.cacheBytes * SCAN_CACHE_FRACTION) / runs.length;
    const record = new MessageRecord();
    yield* this.readRecords(segment, (kind, body) => {
      if (kind !== RecordKind.message) return true;
      record.open(body, () => {});
      const run = record.kind === 'rumor' || record.kind === 'route' ? unfinished.get(record.origin) : undefined;
      if (run === undefined || record.id <= (run.rumors.at(-1)?.id ?? run.from - 1)) return true;
      const entry = record.read();
      if (entry.kind === 'route') run.rumors.push(entry.rumor);
      else if (entry.kind !== 'gap' && entry.message.kind === 'rumor') run.rumors.push(entry.message);
      run.bytes += record.size + RUMOR_OVERHEAD_BYTES;
      if (run.bytes >= maxRunBytes) unfinished.delete(run.origin);
      return unfinished.size > 0;
    });
    return runs.filter(({ rumors }) => rumors.length > 0);
  }

  /** Adds runs to the cache, and evicts older runs that no longer fit. */
  private cache(added: readonly Run[]): void {
    const runs = [...this.runs, ...added];
    let bytes = runs.reduce((sum, run) => sum + run.bytes, 0);
    while (runs.length > added.length && (bytes > this.options.cacheBytes || runs.length > MAX_RUNS))
      bytes -= (runs.shift() as Run).bytes;
    this.runs = runs;
  }

  private *readSnapshot(segment: SegmentInfo): Reading<NextIds> {
    const nextIds = new Map<string, number>();
    yield* this.readRecords(segment, (kind, body) => {
      if (kind === RecordKind.nextId) nextIds.set(...readNextId(body));
      return kind !== RecordKind.metadata && kind !== RecordKind.message;
    });
    return nextIds;
  }

  /** Passes the records of a segment to `visit` until it returns false. Throws if the segment is damaged. */
  private *readRecords(
    { number, end }: SegmentInfo,
    visit: (kind: number, body: ProtobufReader) => boolean,
  ): Reading<void> {
    this.current = number;
    if (!this.segments.some((each) => each.number === number)) throw new Error('the segment has been deleted');
    const file = this.disk.open(segmentName(number));
    try {
      const [buffer, body] = [new Uint8Array(Math.min(READ_BYTES, end)), new ProtobufReader()];
      let salt = 0;
      for (let offset = 0; offset < end; ) {
        const target = buffer.subarray(0, end - offset);
        yield { file, at: offset, target };
        if (offset === 0) salt = readSalt(target);
        let at = offset === 0 ? FILE_HEADER_BYTES : 0;
        for (let next: number; (next = findRecordEnd(target, at, salt + offset + at)) >= 0; at = next) {
          body.open(target, at + RECORD_FRAME_BYTES, next);
          if (!visit(target[at + 7] as number, body)) return;
        }
        if (at === 0) throw new Error(`the record at byte ${offset} is damaged`);
        offset += at;
      }
    } finally {
      file.close();
    }
  }
}
