import type { Context, PacketRouter } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { dataRequest } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import { METAFILE_CHUNKS } from './blocks.js';
import type { Catalog } from './catalog.js';
import type { FileHost, PendingReads } from './file-host.js';
import type { FilePart } from './hash-tree.js';

/** A file to get. */
export interface DownloadOrder {
  readonly id: number;
  /** The result's base name. */
  readonly name: string;
  readonly metahash: string;
  readonly hash: Uint8Array;
  /** Only these nodes are asked; if there are none, whoever a search found. */
  readonly from: readonly string[];
}

/** Whether a source has the chunk of this number (from 0). */
type ChunkFilter = (chunk: number) => boolean;

interface ScheduledDownload extends BlockReceiver {
  readonly chunkCount: number | undefined;
}

/** Ms after which a route that was missing is tried again. */
const ROUTE_RETRY = 250;
/** Ms after which it is asked again who has the file, while nobody can be asked for anything. */
const LOOKUP_INTERVAL = 1_000;

/** What a download asks of whom: its sources, what is in flight to them, and what must be asked again. */
export class RequestScheduler {
  readonly sources: Source[] = [];
  /** To be sent before any new chunk. */
  private readonly queue: BlockRequest[] = [];

  constructor(
    private readonly shared: DownloadContext,
    private readonly order: DownloadOrder,
    private readonly download: ScheduledDownload,
  ) {
    this.updateSources();
  }

  /** Monotonic ms at which something must be done. */
  get deadline(): number {
    const { now } = this.shared.context;
    let earliest = Number.POSITIVE_INFINITY;
    for (const source of this.sources) {
      if (source.blockedUntil > now) earliest = Math.min(earliest, source.blockedUntil);
      for (const request of source.inflight) if (request.dueAt < earliest) earliest = request.dueAt;
    }
    return earliest === Number.POSITIVE_INFINITY ? now + LOOKUP_INTERVAL : earliest;
  }

  /** Why nothing comes, for people. */
  get stallReason(): string {
    if (this.sources.length === 0) return 'no node is known to have the file';
    const { now } = this.shared.context;
    const blocked = this.sources.filter((source) => source.blockedUntil >= now - ROUTE_RETRY);
    if (blocked.length === this.sources.length) return `no route to ${joinNames(blocked)}`;
    return `no reply from ${joinNames(this.sources)} to requests for the missing blocks`;
  }

  /** A block that must come before anything else can. */
  requestFirst(target: BlockTarget, hash: Uint8Array, key: string): void {
    const request = this.addRequest(target, hash, key);
    if (request !== undefined) this.queue.unshift(request);
  }

  /** Undefined where the block is asked for already. */
  addRequest(target: BlockTarget, hash: Uint8Array, key: string): BlockRequest | undefined {
    const known = this.shared.requests.get(key);
    const request = known ?? new BlockRequest(hash, key, this);
    request.targets.push(target);
    if (known !== undefined) return undefined;
    this.shared.requests.set(key, request);
    return request;
  }

  /** Sends as much as there is room for. `nextRequest`: takes a chunk that suits and that nobody asks for yet. */
  send(nextRequest: (suits: ChunkFilter) => BlockRequest | undefined): void {
    const { context, host } = this.shared;
    if (!host.hasRoom) return;
    for (const source of this.sources)
      for (let room = source.usableWindow(context.now); room > 0; room = source.usableWindow(context.now)) {
        const requests = this.takeRequests(Math.min(room, LIMITS.blocksPerRequest), source, nextRequest);
        if (requests.length === 0 || !this.sendRequest(requests, source)) break;
      }
  }

  requeueOverdue(): void {
    this.updateSources();
    for (const source of this.sources) this.queue.push(...source.takeOverdue(this.shared.context.now));
  }

  /** The block came and is kept. */
  onBlock(request: BlockRequest, bytes: Uint8Array, from: string): void {
    const { requests, context } = this.shared;
    requests.delete(request.key);
    const queued = this.queue.indexOf(request);
    if (queued >= 0) this.queue.splice(queued, 1);
    const source = this.sources.find(({ name }) => name === from);
    const asked = this.sources.find(({ name }) => name === request.source);
    (source ?? asked)?.onHeard(); // who was asked last is not always who answers: an answer may come late
    if (asked !== undefined) this.queue.push(...asked.onAnswer(request, context.now));
    if (source !== undefined) source.blocksReceived++;
    for (const target of request.targets) target.receiver.onBlock(target, bytes);
  }

  /** Nothing is asked for any longer; others who wait for the same blocks must see to them themselves. */
  abandon(): void {
    const requests = [...this.queue.splice(0), ...this.sources.flatMap(({ inflight }) => inflight.splice(0))];
    for (const request of requests) {
      this.shared.requests.delete(request.key);
      for (const target of request.targets) if (target.receiver !== this.download) target.receiver.onAbandoned(target);
    }
  }

  private updateSources(): void {
    const { from, metahash } = this.order;
    const holders =
      from.length > 0 ? from.map((node) => ({ node, chunks: undefined })) : this.shared.finder.holders(metahash);
    for (const holder of holders) {
      if (holder.node === this.shared.context.name) continue;
      let source = this.sources.find(({ name }) => name === holder.node);
      if (source === undefined) this.sources.push((source = new Source(holder.node, this.shared.settings)));
      source.learn(holder);
    }
  }

  /** At most `count` that the source is to be asked for. */
  private takeRequests(
    count: number,
    source: Source,
    nextRequest: (suits: ChunkFilter) => BlockRequest | undefined,
  ): readonly BlockRequest[] {
    const requests: BlockRequest[] = [];
    const suits = (chunk: number): boolean => this.mayRequestFrom(source, chunk);
    while (requests.length < count) {
      const request = this.takeQueued(source) ?? nextRequest(suits);
      if (request === undefined) break;
      requests.push(request);
    }
    return requests;
  }

  private takeQueued(source: Source): BlockRequest | undefined {
    const at = this.queue.findIndex((request) => this.mayRetryAt(source, request));
    return at < 0 ? undefined : this.queue.splice(at, 1)[0];
  }

  private mayRetryAt(source: Source, request: BlockRequest): boolean {
    const chunk = request.chunk;
    if (chunk !== undefined && !this.mayRequestFrom(source, chunk)) return false;
    if (!request.wasSentTo(source.name)) return true;
    return !this.sources.some(
      (other) => !other.isSilent && !request.wasSentTo(other.name) && this.sourceHas(other, chunk),
    );
  }

  /** Who is silent is asked only for what nobody else has. */
  private mayRequestFrom(source: Source, chunk: number): boolean {
    if (!this.sourceHas(source, chunk)) return false;
    return !source.isSilent || !this.sources.some((other) => !other.isSilent && this.sourceHas(other, chunk));
  }

  private sourceHas(source: Source, chunk: number | undefined): boolean {
    return chunk === undefined || source.has(chunk, (this.download.chunkCount ?? 0) > METAFILE_CHUNKS);
  }

  /** Asks for one block or several in one request. Returns whether it was sent. */
  private sendRequest(requests: readonly BlockRequest[], source: Source): boolean {
    const { context, settings, router } = this.shared;
    const [first, ...more] = requests.map(({ hash }) => hash);
    const hopOrReason = router.send(
      dataRequest(context.name, source.name, settings.hopLimit, first as Uint8Array, more, source.blocksPerReply),
    );
    if (typeof hopOrReason === 'string') {
      source.onNoRoute(context.now + ROUTE_RETRY);
      this.shared.finder.seek(this.order.metahash);
      this.queue.unshift(...requests);
      return false;
    }
    for (const request of requests) {
      if (!request.wasSentTo(source.name)) this.emitDownloading(request, source);
      source.onSent(request, context.now);
    }
    return true;
  }

  /** Only the metafile by which the file is named, and chunks, are told of. */
  private emitDownloading(request: BlockRequest, source: Source): void {
    const { outbox } = this.shared.context;
    const chunk = request.chunk === undefined ? 0 : request.chunk + 1;
    if ((chunk === 0 && request.key !== this.order.metahash) || !outbox.wants('downloading')) return;
    outbox.emit({
      kind: 'downloading',
      file: this.order.name,
      metahash: this.order.metahash,
      chunk,
      from: source.name,
    });
  }
}

function joinNames(sources: readonly Source[]): string {
  return sources.map(({ name }) => name).join(', ');
}

/** Blocks that a source may always be asked for at once: 128 KiB fit every buffer on the way. */
const MIN_WINDOW = 16;
/**
 * Part of the window that is asked for together, once as much of it is free: a source that is woken for each request by itself spends its
 * time with waking up.
 */
const REFILL_FRACTION = 0.25;
/**
 * Datagrams with blocks asked for later that came earlier, after which a chunk counts as lost. What is no chunk stands elsewhere on the
 * source's disk, and is late without being lost.
 */
const REORDER_THRESHOLD = 4;
/**
 * Answers in a row without a loss after which several blocks may share a datagram. It takes twice as many after each loss, unless there were
 * so many times as many before it.
 */
const BATCH_AFTER = 64;
const BATCH_RESET_FACTOR = 4;
/** Waits in a row in which nothing came, after which a source is asked for one block at a time. */
const SILENT_AFTER = 3;
const NONE: readonly BlockRequest[] = [];
/** Part of the window that is kept after a loss. Losses on the way are not always jams, so it is no half. */
const LOSS_WINDOW_FACTOR = 0.7;

/**
 * How much one source is asked for at a time, and how long an answer may take: a window that grows with what comes and shrinks with what is
 * lost, and a wait measured as TCP measures it (RFC 6298).
 */
class Source {
  /** Asked for and not yet answered, in the order of asking. */
  readonly inflight: BlockRequest[] = [];
  /** Blocks of this download that came from it. */
  blocksReceived = 0;
  private window = MIN_WINDOW;
  private answersSinceLoss = 0;
  private batchAfter = BATCH_AFTER;
  private isFilling = true;
  private slowStartThreshold = Number.POSITIVE_INFINITY;
  private smoothedRtt = -1;
  private rttVariation = 0;
  private backOff = 1;
  private timeoutsInRow = 0;
  private windowReducedAt = Number.NEGATIVE_INFINITY;
  private noRouteUntil = Number.NEGATIVE_INFINITY;
  private chunks: ReadonlySet<number> | undefined = undefined;

  constructor(
    readonly name: string,
    private readonly settings: Settings,
  ) {}

  /** What it is known to have from now on. */
  learn(holder: Holder): void {
    this.chunks = holder.chunks === undefined ? undefined : new Set(holder.chunks);
  }

  /** `chunk`: from 0. A tree file is told by its parts. */
  has(chunk: number, isTree: boolean): boolean {
    return this.chunks === undefined || this.chunks.has(1 + (isTree ? Math.floor(chunk / METAFILE_CHUNKS) : chunk));
  }

  get isSilent(): boolean {
    return this.timeoutsInRow >= SILENT_AFTER;
  }

  /** Until when there is no use in asking; in the past: none such. */
  get blockedUntil(): number {
    return this.noRouteUntil;
  }

  /**
   * How many blocks may come in one datagram. Each costs both sides as much as the block in it; but a large one crosses most networks in
   * fragments, and is lost with any of them.
   */
  get blocksPerReply(): number {
    return this.answersSinceLoss >= this.batchAfter ? LIMITS.blocksPerReply : 1;
  }

  /** Blocks that it may be asked for now: as fill datagrams, or some from when enough of the window is free to when it is full. */
  usableWindow(now: number): number {
    const window = this.isSilent ? 1 : Math.floor(this.window);
    const free = window - this.inflight.length;
    const { blocksPerReply } = this;
    if (blocksPerReply > 1) return now >= this.noRouteUntil ? free - (free % blocksPerReply) : 0;
    if (free >= window * REFILL_FRACTION) this.isFilling = true;
    else if (free <= 0) this.isFilling = false;
    return this.isFilling && now >= this.noRouteUntil ? free : 0;
  }

  onNoRoute(until: number): void {
    this.noRouteUntil = until;
  }

  onSent(request: BlockRequest, now: number): void {
    request.onSent(this.name, now, this.timeout(2 ** Math.min(request.attemptsAt(this.name), 8)));
    this.inflight.push(request);
  }

  /** Something came from it. */
  onHeard(): void {
    this.timeoutsInRow = 0;
  }

  /** A block came that it was asked for. Returns what has been overtaken so often that it counts as lost; it is no longer in flight. */
  onAnswer(request: BlockRequest, now: number): readonly BlockRequest[] {
    const at = this.inflight.indexOf(request);
    if (at < 0) return NONE;
    if (request.attempts === 1) this.addRttSample(now - request.sentAt);
    this.inflight.splice(at, 1);
    this.answersSinceLoss++;
    this.growWindow();
    if (at === 0) return NONE;
    const threshold = REORDER_THRESHOLD * this.blocksPerReply;
    const lost = this.inflight.slice(0, at).filter((each) => each.chunk !== undefined && ++each.overtaken >= threshold);
    if (lost.length > 0) this.onLoss(lost, now);
    return lost;
  }

  /** What has waited too long; it is no longer in flight. */
  takeOverdue(now: number): readonly BlockRequest[] {
    const overdue = this.inflight.filter((request) => request.dueAt <= now);
    if (overdue.length === 0) return overdue;
    if (now - this.windowReducedAt >= this.timeout(1)) {
      this.timeoutsInRow++;
      this.backOff = Math.min(2 * this.backOff, 64);
    }
    this.onLoss(overdue, now);
    return overdue;
  }

  drop(request: BlockRequest): void {
    const at = this.inflight.indexOf(request);
    if (at >= 0) this.inflight.splice(at, 1);
  }

  private onLoss(lost: readonly BlockRequest[], now: number): void {
    for (const request of lost) this.drop(request);
    // While nothing comes at all, each wait in vain is still the same loss.
    if (this.answersSinceLoss > 0)
      this.batchAfter =
        this.answersSinceLoss > BATCH_RESET_FACTOR * this.batchAfter ? BATCH_AFTER : 2 * this.batchAfter;
    this.answersSinceLoss = 0;
    if (now - this.windowReducedAt < Math.max(this.smoothedRtt, 1)) return;
    this.windowReducedAt = now;
    this.window = Math.max(MIN_WINDOW, this.window * LOSS_WINDOW_FACTOR);
    this.slowStartThreshold = this.window;
  }

  private growWindow(): void {
    const step = this.window < this.slowStartThreshold ? 1 : 1 / this.window;
    this.window = Math.min(Math.max(MIN_WINDOW, this.settings.downloadWindow), this.window + step);
  }

  /** Ms until an answer counts as lost. Waits in vain make it longer, all in a row or those for one block, whichever were more. */
  private timeout(factor: number): number {
    const { minBlockTimeout, initialBlockTimeout, maxBlockTimeout } = this.settings;
    const measured =
      this.smoothedRtt < 0 ? initialBlockTimeout : Math.max(minBlockTimeout, this.smoothedRtt + 4 * this.rttVariation);
    return Math.min(measured * Math.max(this.backOff, factor), maxBlockTimeout);
  }

  private addRttSample(ms: number): void {
    this.backOff = 1;
    if (this.smoothedRtt < 0) {
      this.smoothedRtt = ms;
      this.rttVariation = ms / 2;
      return;
    }
    this.rttVariation += (Math.abs(ms - this.smoothedRtt) - this.rttVariation) / 4;
    this.smoothedRtt += (ms - this.smoothedRtt) / 8;
  }
}

/** Where a block belongs: a chunk of a part, or (without one) the next block of the download's hash tree. */
export interface BlockTarget {
  readonly receiver: BlockReceiver;
  readonly part: FilePart | undefined;
  /** Within the part, from 0. */
  readonly at: number;
}

/** A download, as far as its blocks are concerned. */
export interface BlockReceiver {
  /** The block came, was checked and is kept. */
  onBlock(target: BlockTarget, bytes: Uint8Array): void;
  /** Nobody asks for it any longer on this download's behalf. */
  onAbandoned(target: BlockTarget): void;
  /** Goes on after that, as far as it can. */
  advance(): void;
}

/** The sender of a request, which takes the block. */
interface BlockRequester {
  onBlock(request: BlockRequest, bytes: Uint8Array, from: string): void;
}

export class BlockRequest {
  /** The same block may be several chunks of a file, or of several files. */
  readonly targets: BlockTarget[] = [];
  /** Name of the node that was asked last. */
  source: string | undefined = undefined;
  sentAt = 0;
  dueAt = Number.POSITIVE_INFINITY;
  attempts = 0;
  /** How many that were asked for later came earlier. */
  overtaken = 0;
  private readonly triedSources: string[] = [];
  private attemptsInRow = 0;

  constructor(
    readonly hash: Uint8Array,
    readonly key: string,
    readonly scheduler: BlockRequester,
  ) {}

  /** Number of the chunk within the file, from 0; undefined for a block that is no chunk. */
  get chunk(): number | undefined {
    const { part, at } = this.targets[0] as BlockTarget;
    return part === undefined ? undefined : part.firstChunk + at;
  }

  /** Whether a source has been asked for it before. */
  wasSentTo(source: string): boolean {
    return this.triedSources.includes(source);
  }

  /** How often in a row the source has been asked. */
  attemptsAt(source: string): number {
    return this.triedSources.at(-1) === source ? this.attemptsInRow : 0;
  }

  onSent(source: string, now: number, timeout: number): void {
    this.attemptsInRow = this.attemptsAt(source) + 1;
    if (this.attemptsInRow === 1) this.triedSources.push(source);
    this.source = source;
    this.sentAt = now;
    this.dueAt = now + timeout;
    this.attempts++;
    this.overtaken = 0;
  }
}

/** A node that has a file, or some of its chunks. */
export interface Holder {
  readonly node: string;
  /**
   * Chunks that it has, from 1; of a file above 2 MiB its parts of 2 MiB. Undefined: all. A hint: blocks are requested by hash.
   */
  readonly chunks: readonly number[] | undefined;
}

/** Finds the holders of a file in what searches found. `metahash`: 64 hex digits, lower case. */
export interface HolderFinder {
  holders(metahash: string): readonly Holder[];
  /** Begins to search for the file: whoever answers shows the way to itself. */
  seek(metahash: string): void;
}

/** What the downloads of a node share. */
export interface DownloadContext {
  readonly context: Context;
  readonly settings: Settings;
  readonly host: FileHost;
  readonly reads: PendingReads;
  readonly router: PacketRouter;
  readonly finder: HolderFinder;
  readonly catalog: Catalog;
  /** Every block that is asked for, by its hash in hex. */
  readonly requests: Map<string, BlockRequest>;
  /** Downloads that run, by metahash. */
  readonly running: Pick<Map<string, unknown>, 'delete'>;
}
