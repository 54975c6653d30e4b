import { isDiskFullError, PeersterError } from '../../../core/protocol/errors.js';
import type { LogDisk, LogFile, SyncMode } from './log-disk.js';
import {
  CLOSED,
  DOUBT,
  type LogContents,
  type LogReader,
  type LogState,
  RUN_KEY,
  readLog,
  type SegmentFacts,
} from './read-log.js';
import {
  type Fact,
  FRAME_BYTES,
  factBody,
  GROUP_BYTES,
  MAX_BODY_BYTES,
  messageBody,
  nextIdBody,
  RecordKind,
  type SegmentStart,
  type StoredMessage,
  startBody,
  writeFrame,
  writeUint32,
} from './records.js';
import { FILE_HEADER_BYTES, segmentName, writeFileHeader } from './segment.js';

export interface LogStoreOptions {
  readonly sync: SyncMode;
  readonly retention: Retention;
  /** Ms since 1970. */
  readonly now: () => number;
  /** An integer, 0 to 2³²−1: so that nobody can send a text that looks like a record. */
  random(): number;
}

const NO_FACTS: readonly Fact[] = [];

/**
 * The log of a node on a disk. `append` and `setFact` only take note; `flush` writes. After the first error of the disk nothing more is
 * written, and nothing is reported as saved: what a failed sync has left on the disk cannot be known.
 *
 * Only a full disk is no such error: what was not written waits in memory, and the host tries again now and then (`flush`).
 */
export class LogStore {
  /**
   * Why messages that were reported as saved may be missing, as a sentence for people; undefined where the log is certainly whole. The node
   * then begins a new incarnation, and asks its peers which ids it has used. What it sets before the first message, `flush` or `close` is
   * saved together with the first write; without that, the next start has the same doubt.
   */
  readonly doubt: string | undefined;
  /** DISK_FAILED, once the disk has failed. */
  failure: PeersterError | undefined;
  /** DISK_FAILED, while the disk is full. */
  full: PeersterError | undefined;
  /** Called each time the disk was found to be full. */
  onFull: () => void = () => {};
  /** Messages below this position are saved: they have it after every crash. Readers see no others. */
  savedEnd = 0;
  private readonly state: LogState;
  private readonly segments: SegmentList;
  /** What is to be written, in order. The first may be on its way. */
  private readonly groups: Group[] = [];
  /** The last of them, to which records are added. Undefined where the log goes on in a new file, until the first message or `flush`. */
  private openGroup: Group | undefined;
  /** Waiters for the first group of that file. */
  private readonly earlyWaiters: Waiter[] = [];
  /** Of the newest segment. */
  private snapshotBytes = 0;
  private isWriting = false;
  /** Whether all that was written is synced. */
  private isSynced = true;
  private isSyncWanted = true;
  private isClosing = false;

  constructor(
    private readonly disk: LogDisk,
    private readonly options: LogStoreOptions,
    contents: LogContents,
  ) {
    this.state = contents.state;
    this.segments = new SegmentList(disk, options.retention, contents);
    this.doubt = contents.doubt;
    this.resume(contents);
    this.setFact(RUN_KEY, `${options.sync} ${disk.bootId}`);
  }

  /** All that was set and not removed, by key; those found on disk at first. */
  get facts(): ReadonlyMap<string, string> {
    return this.state.facts;
  }

  /** For each origin the id after its last rumor. */
  get nextIds(): ReadonlyMap<string, number> {
    return this.state.nextIds;
  }

  /** The position that the next message will have. */
  get end(): number {
    return this.state.position;
  }

  /** That the log takes on disk, or soon will. */
  get bytes(): number {
    return this.segments.finishedBytes + (this.groups.at(-1)?.end ?? 0);
  }

  /** Returns its position; undefined for a route rumor. `facts` are saved with it, or not at all. */
  append(message: StoredMessage, facts: readonly Fact[] = NO_FACTS): number | undefined {
    this.nextGroup()?.add(RecordKind.message, messageBody(message, facts));
    for (const fact of facts) this.state.setFact(fact);
    return this.state.add(message, message.text !== '');
  }

  /** `value`: undefined removes it. */
  setFact(key: string, value: string | undefined): void {
    if (this.state.facts.get(key) === value) return;
    const fact = { key, value };
    // Before the first group it becomes a part of the snapshot.
    if (this.openGroup !== undefined) this.nextGroup()?.add(RecordKind.fact, factBody(fact));
    this.state.setFact(fact);
  }

  /** Bytes that wait for room on the disk. */
  get waitingBytes(): number {
    return this.full === undefined ? 0 : this.groups.reduce((sum, { size }) => sum + size, 0);
  }

  /** Begins to write what was noted; to be called at the end of each turn. `isRetry`: also to a disk that was full. */
  flush(isRetry = false): void {
    if (this.full !== undefined && !isRetry) return;
    if (this.openGroup === undefined) this.beginSegment();
    if (this.isWriting || this.failure !== undefined) return;
    while (this.isSynced && this.groups[0]?.size === 0 && this.groups[0] !== this.openGroup) this.dropFirst();
    const group = this.groups[0];
    if (group === undefined || (group.size === 0 && (this.isSynced || !this.needsSync(group)))) return;
    this.isWriting = true;
    if (group === this.openGroup) this.open(new Group(group.segment, group.end));
    group.segment.file.write(group.at, group.complete(this.isSynced), (error) => {
      if (error !== null) this.onRefused(error, true);
      else if (this.needsSync(group)) this.syncGroup(group);
      else this.onSaved(group, false);
    });
  }

  /**
   * Calls back once all that was noted so far is saved, in the order of the calls; with DISK_FAILED where it may not be. `isPatient`: also where that takes
   * until a full disk has room again; others are called with DISK_FAILED then, too.
   */
  whenSaved(onSaved: OnSaved, isPatient = true): void {
    const error = this.failure ?? (isPatient ? undefined : this.full);
    const waiters =
      this.openGroup === undefined ? this.earlyWaiters : this.groups.findLast(({ size }) => size > 0)?.waiters;
    if (waiters === undefined && this.failure === undefined) onSaved(undefined);
    else if (error !== undefined) onSaved(error);
    else waiters?.push({ onSaved, isPatient });
  }

  /** Syncs what was written. Only needed with `interval`. */
  sync(): void {
    this.isSyncWanted = true;
    this.flush();
  }

  /**
   * Saves what was noted, notes that the log ends here, and closes its files. A log that was only read stays as it is. `doubt`: of the next
   * start, where messages are missing.
   */
  close(onClosed: OnSaved, doubt?: string): void {
    const finish: OnSaved = (error) => {
      while (this.groups.length > 0) this.dropFirst();
      this.segments.close(() => onClosed(error));
    };
    if (this.openGroup === undefined) return finish(this.failure);
    this.isClosing = true;
    this.setFact(RUN_KEY, doubt === undefined ? CLOSED : `${DOUBT}${doubt}`);
    this.whenSaved(finish);
    this.flush(true);
  }

  /** Goes on where a log ends. */
  private resume({ state, last, syncedPosition, cutBytes, doubt }: LogContents): void {
    if (last === undefined) return;
    const { number, salt, bytes, at, syncedEnd } = last;
    const wasClosed = cutBytes === 0 && state.facts.get(RUN_KEY) === CLOSED;
    // Written again: after a failed sync the system may show what the disk does not have, and would never write it by itself.
    const unsynced = wasClosed ? at : syncedEnd;
    const group = new Group(
      { number, file: this.disk.open(segmentName(number)), salt },
      unsynced,
      bytes.slice(unsynced, at),
    );
    this.open(group);
    group.endPosition = state.position;
    if (cutBytes > 0 || doubt !== undefined || !last.isGroupWhole) this.openGroup = undefined;
    this.savedEnd = wasClosed ? state.position : syncedPosition;
  }

  /** The group that takes the next record, in a new file where that is due; undefined once the disk has failed. */
  private nextGroup(): Group | undefined {
    const { openGroup, segments } = this;
    if (openGroup === undefined || segments.isFull(openGroup.end, this.snapshotBytes, this.options.now))
      this.beginSegment();
    return this.failure === undefined ? this.openGroup : undefined;
  }

  private open(group: Group): void {
    if (this.openGroup !== undefined) this.openGroup.endPosition = this.state.position;
    this.groups.push(group);
    this.openGroup = group;
  }

  /** Begins a file, with all that is known before it. */
  private beginSegment(): void {
    if (this.failure !== undefined) return;
    const last = this.groups.at(-1);
    const [number, at, salt] = [this.segments.takeNumber(), this.options.now(), this.options.random()];
    const header = new Uint8Array(FILE_HEADER_BYTES);
    writeFileHeader(header, salt);
    try {
      const file = this.disk.create(segmentName(number));
      const group = new Group({ number, file, salt }, 0, header);
      const { identity } = file;
      writeSnapshot(group, this.state, {
        previous: last?.segment.number ?? 0,
        previousEnd: last?.end ?? 0,
        at,
        identity,
      });
      group.waiters.push(...this.earlyWaiters.splice(0));
      this.segments.add({ number, position: this.state.position, at }, last?.end ?? 0);
      this.snapshotBytes = group.size;
      this.open(group);
    } catch (error) {
      if (this.openGroup === undefined || !isDiskFullError(error)) this.fail(error as Error); // else the log goes on in the old file
    }
  }

  /** A new file is synced, and before it the one that it continues: a start takes what is missing there for damage. */
  private needsSync(group: Group): boolean {
    const isLast = (this.groups[1] ?? group).segment !== group.segment;
    return this.options.sync === 'always' || this.isSyncWanted || this.isClosing || group.at === 0 || isLast;
  }

  private syncGroup(group: Group): void {
    this.isSyncWanted = false;
    const onSynced = (error: Error | null): void =>
      error === null ? this.onSaved(group, true) : this.onRefused(error, this.isSynced);
    group.segment.file.sync((error) => {
      if (error === null && group.at === 0) this.disk.keep(segmentName(group.segment.number), onSynced);
      else onSynced(error);
    });
  }

  private onSaved(group: Group, isSynced: boolean): void {
    if (this.failure !== undefined) return;
    this.isWriting = false;
    this.full = undefined;
    this.isSynced = isSynced;
    this.savedEnd = group.endPosition;
    this.dropFirst();
    this.segments.removeOld(group.segment.number, this.groups.at(-1)?.end ?? 0, this.options.now());
    for (const { onSaved } of group.waiters) onSaved(undefined);
    this.flush();
  }

  private dropFirst(): void {
    const segment = this.groups.shift()?.segment;
    if (segment !== this.groups[0]?.segment) segment?.file.close();
  }

  /** `canRepeat`: whether writing the group again gives the disk all that it lacks. After a failed sync it may lack groups before that, too. */
  private onRefused(error: Error, canRepeat: boolean): void {
    if (!isDiskFullError(error) || !canRepeat || this.isClosing) return this.fail(error);
    this.isWriting = false;
    this.full = new PeersterError(
      'DISK_FAILED',
      `cannot write the log because the disk is full (${error.message}); free up disk space`,
    );
    this.full.cause = error;
    for (const { waiters } of this.groups) {
      const all = waiters.splice(0);
      waiters.push(...all.filter(({ isPatient }) => isPatient));
      for (const { onSaved, isPatient } of all) if (!isPatient) onSaved(this.full);
    }
    this.onFull();
  }

  private fail(error: Error): void {
    const advice = isDiskFullError(error) ? 'free up disk space' : 'check the disk';
    this.failure = new PeersterError(
      'DISK_FAILED',
      `cannot write the log: ${error.message}; no further writes are accepted; ${advice}, then restart the node`,
    );
    this.failure.cause = error;
    const waiters = [...this.groups.flatMap((group) => group.waiters.splice(0)), ...this.earlyWaiters.splice(0)];
    for (const { onSaved } of waiters) onSaved(this.failure);
  }
}

/**
 * Opens the log of a directory, or begins one. `messages`: how many are wanted, as for `readLog`. Throws DISK_FAILED where the disk does, or has lost
 * what was saved.
 */
export function openLogStore(disk: LogDisk, options: LogStoreOptions, reader: LogReader, messages?: number): LogStore {
  return new LogStore(disk, options, readLog(disk, reader, messages));
}

type OnSaved = (error: PeersterError | undefined) => void;

interface Waiter {
  readonly onSaved: OnSaved;
  readonly isPatient: boolean;
}

/** A file of the log that is written to. */
interface OpenSegment {
  readonly number: number;
  readonly file: LogFile;
  readonly salt: number;
}

const INITIAL_BYTES = 65_536;

/** Records that are written together, and synced by one call. */
class Group {
  /** Called when the group is saved. */
  readonly waiters: Waiter[] = [];
  /** Of the message after its last one, once no more are added. */
  endPosition = 0;
  private bytes: Uint8Array;
  private used: number;

  /** `before`: bytes that are written in front of the group, from byte `at` of the file on. */
  constructor(
    readonly segment: OpenSegment,
    readonly at: number,
    private readonly before: Uint8Array = NOTHING,
  ) {
    this.bytes = new Uint8Array(Math.max(INITIAL_BYTES, 2 * before.length));
    this.bytes.set(before);
    this.used = before.length + GROUP_BYTES;
  }

  /** Bytes that are to be written. */
  get size(): number {
    return this.used > this.before.length + GROUP_BYTES ? this.used : this.before.length;
  }

  /** The byte of the file where the next group begins. */
  get end(): number {
    return this.at + this.size;
  }

  add(kind: number, body: Uint8Array): void {
    if (body.length > MAX_BODY_BYTES) throw new RangeError(`log record exceeds the limit of ${MAX_BODY_BYTES} bytes`);
    const [at, end] = [this.used, this.used + FRAME_BYTES + body.length];
    if (end > this.bytes.length) this.enlarge(2 * end);
    this.bytes.set(body, at + FRAME_BYTES);
    this.frame(at, end, kind);
    this.used = end;
  }

  private enlarge(size: number): void {
    const old = this.bytes;
    this.bytes = new Uint8Array(size);
    this.bytes.set(old);
  }

  /** The bytes to write, with the record that the group begins with. `isSynced`: whether all that stands before them in the log is. */
  complete(isSynced: boolean): Uint8Array {
    const at = this.before.length;
    writeUint32(this.bytes, at + FRAME_BYTES, this.used - at);
    this.frame(at, at + GROUP_BYTES, isSynced && at === 0 ? RecordKind.groupAfterSync : RecordKind.group);
    return this.bytes.subarray(0, this.size);
  }

  private frame(at: number, end: number, kind: number): void {
    writeFrame(this.bytes, at, end, kind, this.segment.salt + this.at + at);
  }
}

const NOTHING = new Uint8Array(0);

/** Begins a segment: with its place in the log, and all that the segments before it say beside messages. */
function writeSnapshot(
  group: Group,
  { position, nextIds, facts }: LogState,
  start: Omit<SegmentStart, 'position' | 'snapshotRecords'>,
): void {
  group.add(RecordKind.start, startBody({ ...start, position, snapshotRecords: nextIds.size + facts.size }));
  for (const [origin, nextId] of nextIds) group.add(RecordKind.nextId, nextIdBody(origin, nextId));
  for (const [key, value] of facts) group.add(RecordKind.fact, factBody({ key, value }));
}

/** What the log keeps on disk. Whole segments go, the oldest first; without a limit nothing does. */
export interface Retention {
  /** Bytes that the log may take. */
  readonly bytes?: number | undefined;
  /** Ms that a message is kept at least; it goes soon after. */
  readonly age?: number | undefined;
}

/** Bytes at which a segment ends, and how many times its snapshot it holds at least. */
const SEGMENT_BYTES = 33_554_432;
const SNAPSHOTS = 8;
/** Into how many segments a log with a limit is divided at least: they go one by one. */
const RETAINED_SEGMENTS = 8;

/** The files of a log, oldest first, and which of them may go. */
class SegmentList {
  private readonly segments: SegmentFacts[];
  /** In the order in which they go: a gap among those that stay would be taken for damage. */
  private readonly removable: string[] = [];
  private isRemoving = false;
  /** Whether the directory was synced since this run has begun. */
  private areGoneForGood = false;
  private onClosed: (() => void) | undefined;
  private lastNumber: number;

  constructor(
    private readonly disk: LogDisk,
    private readonly retention: Retention,
    { segments }: LogContents,
  ) {
    this.segments = [...segments];
    this.lastNumber = segments.at(-1)?.number ?? 0;
  }

  /** Of all but the newest. */
  get finishedBytes(): number {
    return this.segments.slice(0, -1).reduce((sum, { bytes }) => sum + bytes, 0);
  }

  takeNumber(): number {
    return ++this.lastNumber;
  }

  /** `previousBytes`: of the segment that ends with it. */
  add(segment: Omit<SegmentFacts, 'bytes'>, previousBytes: number): void {
    const previous = this.segments.pop();
    if (previous !== undefined) this.segments.push({ ...previous, bytes: previousBytes });
    this.segments.push({ ...segment, bytes: 0 });
  }

  /** Whether the newest segment has come to its end. */
  isFull(bytes: number, snapshotBytes: number, now: () => number): boolean {
    const { bytes: maxBytes = Number.POSITIVE_INFINITY, age } = this.retention;
    const limit = Math.max(SNAPSHOTS * snapshotBytes, Math.min(SEGMENT_BYTES, maxBytes / RETAINED_SEGMENTS));
    const begunAt = this.segments.at(-1)?.at ?? Number.POSITIVE_INFINITY;
    return bytes >= limit || (age !== undefined && now() - begunAt >= age / RETAINED_SEGMENTS);
  }

  /** Removes what is not to be kept. `saved`: the number of the newest segment that is on the disk; `newestBytes`: the size of the newest one. */
  removeOld(saved: number, newestBytes: number, now: number): void {
    const { bytes = Number.POSITIVE_INFINITY, age = Number.POSITIVE_INFINITY } = this.retention;
    for (let next = this.segments[1]; next !== undefined && next.number <= saved; next = this.segments[1]) {
      if (this.finishedBytes + newestBytes <= bytes && now - next.at <= age) break;
      this.removable.push(segmentName((this.segments.shift() as SegmentFacts).number));
    }
    if (saved === this.lastNumber) this.removeNext();
  }

  /** Calls back when all that is to go has gone, or cannot: another process may open the log then. */
  close(onClosed: () => void): void {
    this.onClosed = onClosed;
    if (!this.isRemoving) onClosed();
  }

  /**
   * A file that cannot be removed is tried again later. A run that was killed may have removed others just before: these must be gone for good first, as one of
   * them that comes back after a power cut would show a gap.
   */
  private removeNext(): void {
    const [name] = this.removable;
    if (name === undefined || this.isRemoving) return;
    this.isRemoving = true;
    if (this.areGoneForGood) this.disk.remove(name, (error) => this.onAnswer(error, () => this.removable.shift()));
    else
      this.disk.keep(segmentName(this.lastNumber), (error) => this.onAnswer(error, () => (this.areGoneForGood = true)));
  }

  private onAnswer(error: Error | null, act: () => void): void {
    this.isRemoving = false;
    if (error === null) {
      act();
      this.removeNext();
    }
    if (!this.isRemoving) this.onClosed?.();
  }
}
