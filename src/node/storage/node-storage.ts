import { toHex } from '../../core/hashing/hash.js';
import { formatAddress } from '../../core/protocol/address.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import type { DurableLog, IdRange, LogEntry, OpenedLog, RestoredState } from '../../core/rumors/log.js';
import { readRumorSignature } from '../../wire/rumor-signatures.js';
import type { MessageRequest, StorageControl, StoredAnswer } from '../control/node-control.js';
import type { LogDisk, Progress, SyncMode } from './log/log-disk.js';
import type { LogStore } from './log/log-store.js';
import type { Fact } from './log/records.js';
import type { Neighborhood } from './neighborhood.js';
import type { NodeStorageOptions, StorageClock, StoredNode } from './storage-host.js';

/** Ms between two syncs with `interval`: what a crash of the machine may take. */
const SYNC_INTERVAL = 100;
/** Ms until a disk that was full is tried again. */
const RETRY_AFTER = 1_000;
/** Ms between two notes of the peers and routes. */
const PEERS_INTERVAL = 10_000;
/** Ms between two notes of how far a log has come: what they lack, only a backup that is older by less can hide. */
const PROGRESS_INTERVAL = 100;

/** Of messages that wait in memory for room on the disk. */
const MOST_WAITING_BYTES = 1_048_576;

/** With the name of an origin behind it: its `vouched` ids. */
export const VOUCHED = 'vouched/';
/** The fact that has the public key of this node's signatures, in hex. */
const SIGNING_KEY = 'signing-key';
/** The fact that has the id of the positions of the log. */
const INCARNATION = 'incarnation';

/**
 * What outlives a node: its log, its incarnation, its peers and routes, and the answers to requests. It joins a node with a `LogStore`, on a
 * real disk as on an emulated one. Made by `openNodeStorage`.
 *
 * The incarnation is the id of the positions of its log. Once messages may be missing a new one begins, so that no position of before is taken for one of now.
 */
export class NodeStorage implements DurableLog, StorageControl {
  /** Whether positions begin anew with this run: it is the first, or messages may be missing. */
  readonly isNewIncarnation: boolean;
  /** DISK_FAILED while the disk is full. */
  full: PeersterError | undefined;
  private node: StoredNode | undefined;
  private readonly storedAnswers: StoredAnswers;
  /** Whose answer is to be saved with the next message. */
  private request: MessageRequest | undefined;
  /** What waits for the end of the node's turn, in order: before that, its signed messages are not complete. And the positions that it will take. */
  private turn: (() => void)[] = [];
  private turnPositions = 0;
  /** What the node does once this turn is saved. */
  private readonly acts: (() => void)[] = [];
  /** The end of the log of which `onSaved` was or will be called. */
  private announcedEnd: number;
  /** The first own id that was never given out. */
  private nextOwnId: number;
  /** How far the saved part of the log has come, and what of that was noted last beside it. */
  private savedProgress: Progress;
  private notedProgress: Progress | undefined;
  private hasRenewed: boolean;
  private hasFailed = false;
  private readonly syncTimer: Timer;
  private readonly retryTimer: Timer;
  private readonly peersTimer: Timer;
  private readonly progressTimer: Timer;

  constructor(
    readonly name: string,
    private readonly disk: Pick<LogDisk, 'noteProgress'>,
    private readonly store: LogStore,
    private readonly neighborhood: Neighborhood,
    private readonly options: NodeStorageOptions,
    private restored: RestoredState | undefined,
  ) {
    const { clock, newIncarnation } = options;
    this.isNewIncarnation = store.doubt !== undefined || !store.facts.has(INCARNATION);
    if (this.isNewIncarnation) store.setFact(INCARNATION, newIncarnation());
    this.hasRenewed = this.isNewIncarnation;
    store.onFull = () => this.awaitRoom();
    this.storedAnswers = new StoredAnswers(store.facts);
    this.announcedEnd = store.end;
    this.nextOwnId = Math.max(store.nextIds.get(name) ?? 1, restored?.nextOwnId ?? 1);
    this.savedProgress = this.progress;
    this.syncTimer = new Timer(clock, SYNC_INTERVAL, () => store.sync());
    this.retryTimer = new Timer(clock, RETRY_AFTER, () => store.flush(true));
    this.peersTimer = new Timer(clock, PEERS_INTERVAL, () => this.notePeersRepeatedly());
    this.progressTimer = new Timer(clock, PROGRESS_INTERVAL, () => this.noteNewProgress());
  }

  get directory(): string {
    return this.options.directory;
  }

  get sync(): SyncMode {
    return this.options.sync;
  }

  /** Positions are of this one. */
  get incarnation(): string {
    return this.store.facts.get(INCARNATION) as string;
  }

  /** That the log takes on disk. */
  get bytes(): number {
    return this.store.bytes;
  }

  /** The public key that this node has signed with, in hex, by which others know its name; undefined where it has signed nothing. */
  get signingKey(): string | undefined {
    return this.store.facts.get(SIGNING_KEY);
  }

  get isBacklogFull(): boolean {
    return this.store.waitingBytes > MOST_WAITING_BYTES;
  }

  get persistedEnd(): number {
    return this.store.savedEnd;
  }

  /** The peers that a user has added in an earlier run, as written. */
  get configuredPeers(): readonly string[] {
    return this.neighborhood.peersOf('configured');
  }

  /** For the node that is made now, and only once: what is held longer than the log needs it takes memory. */
  openLog(): OpenedLog {
    const { restored } = this;
    if (restored === undefined) throw new Error('this storage is already in use by a node');
    this.restored = undefined;
    return { log: this, restored };
  }

  /** To be called once the node is made, before its first step. */
  attach(node: StoredNode): void {
    this.node = node;
    this.peersTimer.start();
  }

  append(entry: LogEntry, raw: Uint8Array | undefined): void {
    const { kind, origin, id, text, destination } = entry;
    const at = this.options.clock.toWall(entry.at);
    const isOwn = entry.receivedFrom === undefined;
    if (isOwn && raw !== undefined) this.noteSigningKey(id, raw);
    const facts = isOwn ? this.takeRequest(id) : this.renewFor(origin);
    const receivedFrom = entry.receivedFrom && formatAddress(entry.receivedFrom);
    const message = { kind, origin, id, text, destination, receivedFrom, at, raw };
    if (kind === 'rumor' && origin === this.name) this.nextOwnId = Math.max(this.nextOwnId, id + 1);
    if (this.turn.length === 0 && (!isOwn || raw === undefined)) return void this.store.append(message, facts);
    this.turn.push(() => this.store.append(message, facts));
    if (text !== '') this.turnPositions++;
  }

  whenPersisted(act: () => void): void {
    this.acts.push(act);
  }

  onConflict(): void {
    const facts = this.renewFor(this.name) ?? [];
    for (const { key, value } of facts) this.store.setFact(key, value);
    if (facts.length > 0) this.announceSaved();
  }

  persistImpliedRange(origin: string, range: IdRange): void {
    this.store.setFact(VOUCHED + origin, JSON.stringify(range));
  }

  /** Begins to write what was accepted in a turn of the node; to be called at its end. */
  flush(): void {
    const { store } = this;
    const turn = this.turn.splice(0);
    this.turnPositions = 0;
    for (const act of turn) act();
    store.flush();
    if (store.failure !== undefined) return this.fail(store.failure); // nobody may have waited for what failed
    if (this.acts.length > 0) this.actOnceSaved(this.acts.splice(0));
    if (this.announcedEnd === store.end) return;
    this.announcedEnd = store.end;
    this.announceSaved();
    if (this.sync === 'interval') this.syncTimer.start();
  }

  /** Resolves once the incarnation is saved: on a full disk a node that goes on with its log can still be read. Rejects with DISK_FAILED. */
  async opened(): Promise<void> {
    await new Promise<void>((resolve, reject) =>
      this.store.whenSaved((error) => {
        if (error === undefined || (error === this.store.full && !this.isNewIncarnation)) resolve();
        else reject(error);
      }, false),
    );
    await this.noteProgress();
  }

  saved(): Promise<void> {
    this.node?.requestFlush();
    return new Promise((resolve, reject) => {
      const wait = (): void =>
        this.store.whenSaved((error) => (error === undefined ? resolve() : reject(this.unknownOutcome(error))), false);
      if (this.turn.length === 0) wait();
      else this.turn.push(wait);
    });
  }

  answers(): Iterable<StoredAnswer> {
    return this.storedAnswers.list();
  }

  withRequest<T>(request: MessageRequest, publish: () => T): T {
    this.request = request;
    try {
      return publish();
    } finally {
      this.request = undefined;
    }
  }

  /** `isLast`: the node ends. */
  notePeers(isLast = false): void {
    const { node } = this;
    node?.step((core) => this.neighborhood.note(core, (peer) => node.nameOf(peer), isLast));
  }

  /** To be called once, while the node can still make a step. Resolves when all is saved, as far as the disk does it, and the files are closed. */
  async close(): Promise<void> {
    this.progressTimer.end();
    this.notePeers(true);
    this.peersTimer.end();
    this.flush();
    this.syncTimer.end();
    this.retryTimer.end();
    const error = await new Promise((resolve) => this.store.close(resolve));
    if (error === undefined) this.savedProgress = this.progress;
    await this.noteProgress();
  }

  private get progress(): Progress {
    return { end: this.store.end, nextOwnId: this.nextOwnId };
  }

  private notePeersRepeatedly(): void {
    this.notePeers();
    this.peersTimer.start();
  }

  /** Notes beside the log how far it has come: at once, and after a while again if it has come further by then. */
  private noteNewProgress(): void {
    if (this.notedProgress === this.savedProgress || this.disk.noteProgress === undefined) return;
    void this.noteProgress();
    this.progressTimer.start();
  }

  private noteProgress(): Promise<void> {
    this.notedProgress = this.savedProgress;
    return new Promise((resolve) => {
      if (this.disk.noteProgress === undefined) resolve();
      else this.disk.noteProgress(this.savedProgress, resolve);
    });
  }

  private noteSigningKey(id: number, raw: Uint8Array): void {
    const signature = this.signingKey === undefined ? readRumorSignature({ id, raw }) : undefined;
    if (signature !== undefined) this.store.setFact(SIGNING_KEY, toHex(signature.key));
  }

  private takeRequest(id: number): readonly Fact[] | undefined {
    const { request } = this;
    this.request = undefined;
    return request && this.storedAnswers.add({ ...request, id, position: this.store.end + this.turnPositions });
  }

  /**
   * A message came from others, and the log lacks it. If it is of this node's own name the log is an older copy, because no id leaves before it is saved:
   * positions after its end belong to other messages than those that readers have seen. Returns the facts that are to be saved then.
   */
  private renewFor(origin: string): readonly Fact[] | undefined {
    if (origin !== this.name || this.hasRenewed) return undefined;
    this.hasRenewed = true;
    return [{ key: INCARNATION, value: this.options.newIncarnation() }];
  }

  private actOnceSaved(acts: readonly (() => void)[]): void {
    const runAll = (): void => acts.forEach((act) => act());
    this.store.whenSaved((error) => (error === undefined ? this.node?.step(runAll) : this.fail(error)));
  }

  private announceSaved(): void {
    const { progress } = this;
    this.store.whenSaved((error) => {
      if (error !== undefined) return this.fail(error);
      this.savedProgress = progress;
      if (!this.progressTimer.isRunning) this.noteNewProgress();
      this.node?.onSaved();
    });
  }

  /** Tries again until there is room. */
  private awaitRoom(): void {
    if (this.full === undefined) {
      this.full = new PeersterError(
        'DISK_FAILED',
        `${this.store.full?.message}; until then, the node serves reads but cannot publish`,
      );
      this.options.onFull(this.full);
      this.store.whenSaved(() => {
        this.full = undefined;
        if (this.store.failure === undefined) this.options.onFull(undefined);
      });
    }
    this.retryTimer.start();
  }

  private unknownOutcome(error: PeersterError): PeersterError {
    const outcome =
      error === this.store.full
        ? 'the write is buffered in memory and will be stored and sent when disk space is available'
        : 'the write may not have reached the disk, and the node is stopping';
    return new PeersterError('WRITE_FAILED', `${outcome}: ${error.message}`);
  }

  private fail(error: PeersterError): void {
    if (this.hasFailed) return;
    this.hasFailed = true;
    this.node?.onFailure(error);
  }
}

/** Acts once a while after `start`; nothing more happens after `end`. */
class Timer {
  private stop: (() => void) | undefined;

  constructor(
    private readonly clock: StorageClock,
    private readonly ms: number,
    private readonly act: () => void,
  ) {}

  get isRunning(): boolean {
    return this.stop !== undefined;
  }

  start(): void {
    this.stop ??= this.clock.after(this.ms, () => {
      this.stop = undefined;
      this.act();
    });
  }

  end(): void {
    this.stop?.();
    this.stop = () => {};
  }
}

const PREFIX = 'request/';

/** The requests that a node has answered, as facts of its log. The oldest go, as in memory. */
export class StoredAnswers {
  private readonly answers: Map<string, StoredAnswer>;

  constructor(facts: ReadonlyMap<string, string>) {
    const found = [...facts].flatMap(([key, value]) => (key.startsWith(PREFIX) ? [parse(key, value)] : []));
    this.answers = new Map(found.sort((a, b) => a.position - b.position).map((answer) => [answer.requestId, answer]));
  }

  /** The oldest first. */
  list(): Iterable<StoredAnswer> {
    return this.answers.values();
  }

  /** Notes an answer. Returns the facts that are to be saved together with its message. */
  add(answer: StoredAnswer): readonly Fact[] {
    const { requestId, fingerprint, id, position } = answer;
    const facts: Fact[] = [{ key: PREFIX + requestId, value: JSON.stringify([fingerprint, id, position]) }];
    for (const oldest of this.answers.keys()) {
      if (this.answers.size < LIMITS.requestIds) break;
      this.answers.delete(oldest);
      facts.push({ key: PREFIX + oldest, value: undefined });
    }
    this.answers.set(requestId, answer);
    return facts;
  }
}

function parse(key: string, value: string): StoredAnswer {
  const [fingerprint, id, position] = JSON.parse(value) as [number, number, number];
  return { requestId: key.slice(PREFIX.length), fingerprint, id, position };
}
