// Connects a node to its on-disk log.
//
// `NodeStorage` buffers what the core appends during an event-loop iteration, passes it to the `LogStore`, and notifies
// the node when the data is saved. It also runs the periodic work: syncing, retrying writes to a full disk, and
// recording the peers and the progress marker. The same code runs on real and emulated disks.
//
// The incarnation identifies the log's sequence of positions. Whenever messages may have been lost, a new incarnation
// starts, so that a client cannot mistake an old position for a new one.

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

/** Interval between syncs in the sync mode `interval`. A power failure can lose the writes of this period. */
const SYNC_INTERVAL = 100;
/** Delay before retrying a write to a full disk. */
const RETRY_AFTER = 1_000;
/** Interval between recordings of the peers and routes. */
const PEERS_INTERVAL = 10_000;
/**
 * Minimum interval between updates of the progress marker. A backup that is outdated by less than this may go
 * undetected.
 */
const PROGRESS_INTERVAL = 100;

/** Maximum amount of data to buffer while the disk is full. Beyond this limit, the node stops accepting messages. */
const MOST_WAITING_BYTES = 1_048_576;

/** Prefix of the metadata keys that store each origin's `vouched` ID range. The origin's name follows the prefix. */
export const VOUCHED = 'vouched/';
/** Metadata key that stores this node's hex-encoded public signing key. */
const SIGNING_KEY = 'signing-key';
/** Metadata key that stores the incarnation of the log. */
const INCARNATION = 'incarnation';

/**
 * A node's persistent state: the log, the incarnation, the peers and routes, and the results of publish requests.
 * Create instances with `openNodeStorage`.
 */
export class NodeStorage implements DurableLog, StorageControl {
  /** Whether this run started a new incarnation, because it is the first run or because messages may have been lost. */
  readonly isNewIncarnation: boolean;
  /** A DISK_FAILED error while the disk is full. */
  full: PeersterError | undefined;
  private node: StoredNode | undefined;
  private readonly storedAnswers: StoredAnswers;
  /** The publish request whose result is saved with the node's next own message. */
  private request: MessageRequest | undefined;
  /**
   * Store operations that are deferred until `flush`, in order. The node's own signed messages are not complete until
   * the end of the event-loop iteration.
   */
  private turn: (() => void)[] = [];
  /** Number of log positions that the deferred operations will use. */
  private turnPositions = 0;
  /** Callbacks from the core that run when the data of the current event-loop iteration is saved. */
  private readonly acts: (() => void)[] = [];
  /** The log position up to which an `onSaved` notification has been sent or scheduled. */
  private announcedEnd: number;
  /** The first rumor ID that this node has never used. */
  private nextOwnId: number;
  /** The high-water mark of the saved part of the log. */
  private savedProgress: Progress;
  /** The high-water mark that was last written to the progress marker. */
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

  /** The identifier of the log that positions refer to. */
  get incarnation(): string {
    return this.store.facts.get(INCARNATION) as string;
  }

  /** Size of the log on disk, in bytes. */
  get bytes(): number {
    return this.store.bytes;
  }

  /**
   * The hex-encoded public key that this node has signed with, which other nodes associate with its name. Undefined if
   * the node has never signed a message.
   */
  get signingKey(): string | undefined {
    return this.store.facts.get(SIGNING_KEY);
  }

  get isBacklogFull(): boolean {
    return this.store.waitingBytes > MOST_WAITING_BYTES;
  }

  get persistedEnd(): number {
    return this.store.savedEnd;
  }

  /** The peers that the user added in earlier runs, with their addresses as the user wrote them. */
  get configuredPeers(): readonly string[] {
    return this.neighborhood.peersOf('configured');
  }

  /**
   * Hands the restored state to a new node. This method can be called only once, because the storage drops its
   * reference so that the restored messages can be garbage collected.
   */
  openLog(): OpenedLog {
    const { restored } = this;
    if (restored === undefined) throw new Error('this storage is already in use by a node');
    this.restored = undefined;
    return { log: this, restored };
  }

  /** Connects the storage to its host. Call this method after creating the node and before the node's first step. */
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

  /**
   * Starts writing the data that the node has accepted. The host must call this method at the end of each event-loop
   * iteration.
   */
  flush(): void {
    const { store } = this;
    const turn = this.turn.splice(0);
    this.turnPositions = 0;
    for (const act of turn) act();
    store.flush();
    // Check here too, because the failed write may have had no waiter to report the error.
    if (store.failure !== undefined) return this.fail(store.failure);
    if (this.acts.length > 0) this.actOnceSaved(this.acts.splice(0));
    if (this.announcedEnd === store.end) return;
    this.announcedEnd = store.end;
    this.announceSaved();
    if (this.sync === 'interval') this.syncTimer.start();
  }

  /**
   * Resolves when the incarnation is saved. A full disk is tolerated if the incarnation is unchanged, so that the node
   * can still serve reads. Rejects with DISK_FAILED.
   */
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

  /** Records the node's current peers and routes. Set `isLast` when the node is shutting down. */
  notePeers(isLast = false): void {
    const { node } = this;
    node?.step((core) => this.neighborhood.note(core, (peer) => node.nameOf(peer), isLast));
  }

  /**
   * Saves as much pending data as the disk allows and closes the files. Call this method once, while the node can still
   * run a step.
   */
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

  /** Updates the progress marker if it is out of date, and schedules another check. */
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
   * Starts a new incarnation if a peer delivers a message that this node published but that the log lacks. A node never
   * sends a message before saving it, so the log must have been rolled back, and readers may have seen other messages
   * at the next positions.
   *
   * @returns The metadata records to save, or undefined if the incarnation does not change.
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

  /** Reports a full disk once, and schedules a retry of the write. */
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

/** A restartable one-shot timer. After `dispose`, the timer never fires again. */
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

/**
 * Stores the results of publish requests as log metadata, so that retries are deduplicated across restarts. The oldest
 * results are evicted at the same limit as in memory.
 */
export class StoredAnswers {
  private readonly answers: Map<string, StoredAnswer>;

  constructor(facts: ReadonlyMap<string, string>) {
    const found = [...facts].flatMap(([key, value]) => (key.startsWith(PREFIX) ? [parse(key, value)] : []));
    this.answers = new Map(found.sort((a, b) => a.position - b.position).map((answer) => [answer.requestId, answer]));
  }

  /** Returns the stored results, oldest first. */
  list(): Iterable<StoredAnswer> {
    return this.answers.values();
  }

  /**
   * Adds the result of a request. Returns the metadata records that must be saved atomically with the published
   * message.
   */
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
