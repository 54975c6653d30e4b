// Reads a log as a node starts: which messages it had, which ids it has used, and how its last run ended. Where it is damaged, all that is intact can
// be saved.
import { PeersterError } from '../../../core/protocol/errors.js';
import type { LogDisk } from './log-disk.js';
import {
  type Fact,
  MessageRecord,
  RecordKind,
  readFact,
  readNextId,
  type SegmentStart,
  type StoredMessage,
} from './records.js';
import { listSegments, Segment, segmentName, WAYS_OUT } from './segment.js';

/** What reads a log as it is opened. */
export interface LogReader extends MessageReader {
  /**
   * Comes first, once. `position`: of the first message that follows. `nextIds`: for each origin the id from which on its rumors follow;
   * what is below was accepted and is held no longer.
   */
  onStart(position: number, nextIds: ReadonlyMap<string, number>): void;
}

/** A file of the log. */
export interface SegmentFacts {
  readonly number: number;
  /** Of its first message. */
  readonly position: number;
  /** When it was begun: ms since 1970. */
  readonly at: number;
  readonly bytes: number;
}

/** A log as it was found. */
export interface LogContents {
  readonly state: LogState;
  /** Oldest first. */
  readonly segments: readonly SegmentFacts[];
  /** The newest segment, read to its end; undefined where there is no log yet. */
  readonly last: Segment | undefined;
  /** The position up to which messages certainly are on the disk and not only in the memory of the system. */
  readonly syncedPosition: number;
  /** Bytes at the end that are no records. */
  readonly cutBytes: number;
  /** Why saved messages may be missing; undefined where the log is certainly whole. */
  readonly doubt: string | undefined;
}

/**
 * The fact that says how the last run of the node went: `closed`; `always` or `interval`, followed by the start of the machine, where it did not
 * end as it should; `doubt` with its reason, where messages are known to be missing.
 */
export const RUN_KEY = 'log/run';
export const CLOSED = 'closed';
export const DOUBT = 'doubt ';

/**
 * Reads a log and changes nothing. `messages`: how many are wanted, counted from the end; older segments stay unread. Throws DISK_FAILED where
 * something is damaged or missing that was saved.
 */
export function readLog(disk: LogDisk, reader: LogReader, messages = Number.POSITIVE_INFINITY): LogContents {
  const steps = readLogInSteps(disk, reader, messages);
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

/** The same, with a pause after each segment. */
function readLogInSteps(disk: LogDisk, reader: LogReader, messages: number): Generator<void, LogContents> {
  return new LogReading(disk, reader).read(messages);
}

/** A segment in the chain of those that count. */
interface Link extends SegmentStart, SegmentFacts {
  /** Up to which byte it counts. */
  readonly end: number;
}

class LogReading {
  private readonly state = new LogState();
  private syncedPosition = 0;
  private cutBytes = 0;
  private doubt: string | undefined;

  constructor(
    private readonly disk: LogDisk,
    private readonly reader: LogReader,
  ) {}

  *read(messages: number): Generator<void, LogContents> {
    const numbers = listSegments(this.disk);
    const last = this.loadLast(numbers);
    const chain = last === undefined ? [] : this.findChain(last, numbers);
    const wanted = chain.slice(Math.max(0, findFirst(chain, messages)));
    for (const link of wanted) {
      const isLast = link.number === last?.number;
      this.readSegment(link, isLast ? last : Segment.load(this.disk, link.number), isLast, link === wanted[0]);
      yield;
    }
    if (last === undefined) this.reader.onStart(0, this.state.nextIds);
    else this.checkRun(last, wanted.at(-1) as Link);
    this.checkProgress();
    const { state, syncedPosition, cutBytes, doubt } = this;
    return { state, segments: chain, last, syncedPosition, cutBytes, doubt };
  }

  private loadLast(numbers: readonly number[]): Segment | undefined {
    const number = numbers.at(-1);
    if (number === undefined) return undefined;
    const segment = Segment.load(this.disk, number);
    return segment.readStart() === undefined ? throwDamaged(segment) : segment;
  }

  /** The segments that the newest one continues, oldest first. */
  private findChain(last: Segment, numbers: readonly number[]): Link[] {
    let { number } = last;
    let start = last.readStart() as SegmentStart;
    const chain: Link[] = [{ ...start, number, bytes: last.bytes.length, end: last.bytes.length }];
    while (start.previous !== 0 && (numbers[0] as number) <= start.previous) {
      const end = start.previousEnd;
      if (start.previous >= number) throw wrongOrder(number); // a file under the name of another one: the chain could have no end
      number = start.previous;
      if (!numbers.includes(number)) throw diskFailed(`${segmentName(number)} is missing`);
      const head = Segment.loadHead(this.disk, number);
      start = head.readStart() ?? throwDamaged(head);
      chain.unshift({ ...start, number, bytes: head.size, end });
    }
    return chain;
  }

  private readSegment(link: Link, segment: Segment, isLast: boolean, isFirst: boolean): void {
    this.readSnapshot(segment, link, isFirst);
    while (segment.at < link.end && segment.next()) this.apply(segment);
    if (isLast) this.cutEnd(segment);
    else if (segment.at !== link.end) throw segment.damageError();
  }

  /** Its facts count: those that were set before the segment was begun are nowhere else. */
  private readSnapshot(segment: Segment, { position, snapshotRecords }: Link, isFirst: boolean): void {
    const { state } = this;
    if (!isFirst && position !== state.position) throw wrongOrder(segment.number);
    segment.readStart();
    state.position = position;
    state.facts.clear();
    for (let i = 0; i < snapshotRecords; i++) {
      if (!segment.next()) throw segment.damageError();
      this.apply(segment);
    }
    this.syncedPosition = position;
    if (isFirst) this.reader.onStart(position, state.nextIds);
  }

  private apply(segment: Segment): void {
    if (segment.kind === RecordKind.groupAfterSync) this.syncedPosition = this.state.position;
    else this.state.read(segment, this.reader);
  }

  /**
   * What stands behind the last record of the newest segment was never saved, unless something follows that was written after a sync. Where sectors are
   * empty, only a crash of the machine explains that: without one the disk has lost them, and after one nobody knows.
   */
  private cutEnd(segment: Segment): void {
    if (segment.at >= segment.bytes.length) return;
    const bootId = this.state.facts.get(RUN_KEY)?.split(' ')[1] ?? '';
    const isLost = segment.hasEmptySector && bootId !== '' && bootId === this.disk.bootId;
    if (segment.findBehind(RecordKind.groupAfterSync) >= 0 || (isLost && !segment.isCutShort))
      throw segment.damageError();
    this.cutBytes = segment.bytes.length - segment.at;
    if (!segment.isCutShort) this.doubt = `the end of the log was damaged and ${this.cutBytes} bytes were lost`;
  }

  private checkRun(last: Segment, { identity }: Link): void {
    const run = this.state.facts.get(RUN_KEY) ?? '';
    const [state, bootId] = run.split(' ');
    if (run.startsWith(DOUBT)) this.doubt ??= run.slice(DOUBT.length);
    this.checkProgress(); // says more than that the log is a copy
    if (identity !== last.identity) this.doubt ??= 'the log is a copy and may be out of date';
    if (state === 'interval' && (bootId === '' || bootId !== this.disk.bootId))
      this.doubt ??= 'the machine shut down unexpectedly, so unsynced writes may have been lost';
  }

  /** A backup that is copied over the files of a log leaves them their identity. */
  private checkProgress(): void {
    const [end, known] = [this.state.position, this.disk.progress?.end ?? 0];
    if (end < known)
      this.doubt ??= `the log ends at offset ${end} but previously reached offset ${known}, possibly because an old backup was copied over it`;
  }
}

/** The last segment from which on there are at least so many messages. */
function findFirst(chain: readonly Link[], messages: number): number {
  const newest = chain.at(-1)?.position ?? 0;
  return chain.findLastIndex(({ position }) => newest - position >= messages);
}

function throwDamaged(segment: Segment): never {
  throw segment.damageError();
}

function wrongOrder(number: number): PeersterError {
  return diskFailed(
    `${segmentName(number)} does not follow the previous segment, possibly because files from two backups were mixed`,
  );
}

function diskFailed(message: string): PeersterError {
  return new PeersterError('DISK_FAILED', `${message}; ${WAYS_OUT}`);
}

/** What takes the messages of a log as it is read. */
interface MessageReader {
  /** `record` is another message after the call, but its bytes stay. `position`: undefined for a route rumor. */
  onMessage(record: MessageRecord, position: number | undefined): void;
}

/** What a log says of everything before a place in it. Each segment begins with it, so that older ones can go. */
export class LogState {
  readonly facts = new Map<string, string>();
  /** For each origin the id after its last rumor, in an object of its own: writing into a Map for each message takes a tenth of a start. */
  private readonly ends = new Map<string, { nextId: number }>();
  private readonly record = new MessageRecord();

  constructor(
    /** That the next message has. */
    public position = 0,
    nextIds: ReadonlyMap<string, number> = new Map(),
  ) {
    for (const [origin, nextId] of nextIds) this.setNextId(origin, nextId);
  }

  /** For each origin the id after its last rumor. */
  get nextIds(): ReadonlyMap<string, number> {
    return new Map(Array.from(this.ends, ([origin, { nextId }]) => [origin, nextId]));
  }

  /** Returns the message's position; undefined for a route rumor, which has none. */
  add({ kind, origin, id }: Pick<StoredMessage, 'kind' | 'origin' | 'id'>, hasText: boolean): number | undefined {
    if (kind === 'rumor') this.setNextId(origin, id + 1);
    return hasText ? this.position++ : undefined;
  }

  readonly setFact = ({ key, value }: Fact): void => {
    if (value === undefined) this.facts.delete(key);
    else this.facts.set(key, value);
  };

  /** Takes in the record that a segment was read to. */
  read({ kind, body }: Segment, reader: MessageReader): void {
    if (kind === RecordKind.message) {
      const { record } = this;
      record.open(body, this.setFact);
      reader.onMessage(record, this.add(record, record.textBytes > 0));
    } else if (kind === RecordKind.fact) this.setFact(readFact(body));
    else if (kind === RecordKind.nextId) this.setNextId(...readNextId(body));
  }

  private setNextId(origin: string, nextId: number): void {
    const end = this.ends.get(origin);
    if (end === undefined) this.ends.set(origin, { nextId });
    else if (nextId > end.nextId) end.nextId = nextId;
  }
}

/**
 * Reads what is readable of a damaged log, also where segments are missing, with a pause after each segment. `onDamage` is called for each part
 * that is left out. Returns what the log says beside its messages.
 */
export function* salvageLog(
  disk: LogDisk,
  reader: LogReader,
  onDamage: (description: string) => void,
): Generator<void, LogState> {
  const state = new LogState();
  const numbers = listSegments(disk);
  const ends = findEnds(disk, numbers);
  reader.onStart(0, new Map());
  for (const number of numbers) {
    const segment = Segment.load(disk, number);
    const end = ends.get(number) ?? segment.bytes.length;
    for (const record of readWhole(segment, end, onDamage))
      if (record.kind !== RecordKind.start) state.read(record, reader);
    yield;
  }
  return state;
}

/** The doubt where texts are missing in the middle. Logs have these very words: they cannot be changed. */
export const LEFT_OUT = 'parts of the log were damaged and left out';

/** Reads a whole log, with a pause after each segment: what is readable of it with `onDamage`; without, a damaged one throws DISK_FAILED. */
export function* readOrSalvage(
  disk: LogDisk,
  reader: LogReader,
  onDamage: ((description: string) => void) | undefined,
): Generator<void, Pick<LogContents, 'state' | 'doubt'>> {
  if (onDamage === undefined) return yield* readLogInSteps(disk, reader, Number.POSITIVE_INFINITY);
  return { state: yield* salvageLog(disk, reader, onDamage), doubt: LEFT_OUT };
}

/** Up to which byte segments count, as those say that continue them: what stands behind was cut off earlier. */
function findEnds(disk: LogDisk, numbers: readonly number[]): ReadonlyMap<number, number> {
  const starts = numbers
    .map((number) => Segment.loadHead(disk, number).readStart())
    .filter((start) => start !== undefined);
  return new Map(starts.map(({ previous, previousEnd }) => [previous, previousEnd]));
}

/** The records that are whole. */
function* readWhole(segment: Segment, end: number, onDamage: (description: string) => void): Generator<Segment> {
  while (segment.at < end) {
    if (segment.next()) yield segment;
    else {
      const from = segment.at;
      const next = segment.findBehind();
      segment.at = next < 0 ? end : next;
      onDamage(`${segmentName(segment.number)}: skipped damaged bytes ${from} to ${segment.at}`);
    }
  }
}
