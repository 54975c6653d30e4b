import { areEqual, fromHex, HASH_BYTES, toHex } from '../hashing/hash.js';
import { RateLimiter } from '../peers/rate-limiter.js';
import type { Context, PacketRouter, Peer } from '../protocol/context.js';
import { PeersterError } from '../protocol/errors.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import { type DataBlock, type DataReply, type DataRequest, dataReply } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import type { Timer } from '../protocol/timers.js';
import { baseName } from './base-name.js';
import { CHUNK_BYTES } from './blocks.js';
import { Catalog, OwnFile } from './catalog.js';
import { Download } from './download.js';
import { type FileHost, PendingReads } from './file-host.js';
import type { BlockReceiver, BlockRequest, DownloadContext, HolderFinder } from './request-scheduler.js';

/** A file of which every block is in the store. */
export interface SharedFile {
  readonly name: string;
  /** 64 hex digits. */
  readonly metahash: string;
  readonly chunkCount: number;
  readonly size: number;
}

/** The files of a node: what it has, what it gives to others and what it gets from them. Inputs from its `FileHost` are named on…. */
export class Files implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  private readonly shared: DownloadContext;
  private readonly requestHandler: DataRequestHandler;
  private lastId = 0;
  private readonly downloads = new Map<string, Download>();

  constructor(
    private readonly context: Context,
    settings: Settings,
    private readonly host: FileHost,
    router: PacketRouter,
    finder: HolderFinder,
  ) {
    const reads = new PendingReads(host);
    this.requestHandler = new DataRequestHandler(context, settings, host, reads, router);
    const catalog = new Catalog();
    const requests = new Map<string, BlockRequest>();
    this.shared = { context, settings, host, reads, router, finder, catalog, requests, running: this.downloads };
  }

  /** What this node has, in order of appearance. */
  get own(): Iterable<OwnFile> {
    return this.shared.catalog.all;
  }

  /** `metahash`: 64 hex digits, lower case. */
  find(metahash: string): OwnFile | undefined {
    return this.shared.catalog.find(metahash);
  }

  /** Offers a file to others. Throws TOO_MANY_FILES. */
  share({ name, metahash, chunkCount, size }: SharedFile): OwnFile {
    return this.shared.catalog.put(OwnFile.complete(name, metahash, chunkCount, size));
  }

  /**
   * Gets a file by its metahash (64 hex digits) and saves it under the base name of `name`. `from`: only these nodes are asked; none:
   * whoever a search found. The same download again is the one that runs. Throws INVALID_REQUEST, INVALID_FILE, NO_SOURCE, INVALID_STATE,
   * TOO_MANY_FILES.
   */
  download(metahash: string, name: string, from: readonly string[]): Download {
    const hash = fromHex(metahash);
    if (hash === undefined) throw new PeersterError('INVALID_REQUEST', 'invalid metahash: must be 64 hex digits');
    const order = { id: ++this.lastId, name: baseName(name), metahash: toHex(hash), hash, from };
    const running = this.downloads.get(order.metahash);
    if (running !== undefined) return joinDownload(running, order.name);
    const download = new Download(this.shared, order);
    this.checkStart(download);
    this.downloads.set(order.metahash, download);
    download.advance();
    this.rearm();
    return download;
  }

  /** Ends a download; what it has got stays. Returns whether there was one. */
  cancel(metahash: string): boolean {
    const download = this.downloads.get(metahash.toLowerCase());
    download?.cancel();
    this.rearm();
    return download !== undefined;
  }

  /** Downloads that have not ended. */
  get running(): Iterable<Download> {
    return this.downloads.values();
  }

  /** Returns why the packet changes nothing, if so. */
  receive(packet: DataRequest | DataReply, from: Peer): DropReason | undefined {
    return packet.kind === 'dataRequest' ? this.requestHandler.receive(packet, from) : this.receiveReply(packet);
  }

  onRead(id: number, bytes: Uint8Array | undefined): void {
    this.shared.reads.onRead(id, bytes);
    this.rearm();
  }

  onRoom(): void {
    for (const download of [...this.running]) download.advance();
    this.rearm();
  }

  /** `sizeOrError`: bytes of the file that its user finds now, or what went wrong. */
  onAssembled(id: number, sizeOrError: number | PeersterError): void {
    for (const download of [...this.running]) if (download.order.id === id) download.onAssembled(sizeOrError);
  }

  /** The store of blocks takes no more, or gives none back. */
  onFailure(why: string): void {
    for (const download of [...this.running]) download.fail('DISK_FAILED', why);
  }

  fire(): void {
    for (const download of [...this.running]) download.tick();
    this.rearm();
  }

  private receiveReply(reply: DataReply): DropReason | undefined {
    const receivers = new Set<BlockReceiver>();
    let reason = this.takeBlock(reply, reply.origin, receivers);
    for (const block of reply.more.slice(0, LIMITS.blocksPerReply - 1))
      reason = this.takeBlock(block, reply.origin, receivers) ?? reason;
    for (const receiver of receivers) receiver.advance();
    this.rearm();
    return reason;
  }

  /** Keeps a block that somebody waits for, and adds who that is to `receivers`. */
  private takeBlock(
    { hashValue, data }: DataBlock,
    origin: string,
    receivers: Set<BlockReceiver>,
  ): DropReason | undefined {
    const key = toHex(hashValue);
    const request = this.shared.requests.get(key);
    if (request === undefined) return 'unsolicited';
    if (data.length > CHUNK_BYTES || !areEqual(this.host.sha256(data), hashValue)) return 'bad-data';
    this.host.keep(key, data);
    request.scheduler.onBlock(request, data, origin);
    for (const { receiver } of request.targets) receivers.add(receiver);
    return undefined;
  }

  private checkStart(download: Download): void {
    if (this.downloads.size >= LIMITS.concurrentDownloads)
      throw new PeersterError(
        'TOO_MANY_FILES',
        `too many concurrent downloads (limit: ${LIMITS.concurrentDownloads}); wait for a download to finish`,
      );
    const { metahash, name } = download.order;
    if (download.scheduler.sources.length > 0 || this.find(metahash)?.isComplete === true) return;
    throw new PeersterError(
      'NO_SOURCE',
      `no known source for ${name}; search for the file first, or specify a node that has it`,
    );
  }

  private rearm(): void {
    let earliest = Number.POSITIVE_INFINITY;
    for (const download of this.running) earliest = Math.min(earliest, download.deadline);
    if (!this.isArmed || earliest < this.deadline) this.context.timers.arm(this, earliest);
  }
}

function joinDownload(running: Download, name: string): Download {
  const { name: known } = running.order;
  if (known === name) return running;
  throw new PeersterError(
    'INVALID_STATE',
    `this file is already being downloaded as ${known}; wait for that download to finish, or cancel it`,
  );
}

/** Answers requests for blocks with those that the store has, chunks of unfinished downloads included. */
class DataRequestHandler {
  private readonly rateLimiter: RateLimiter;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly host: FileHost,
    private readonly reads: PendingReads,
    private readonly router: PacketRouter,
  ) {
    // A request is small and its answer large: so many a second for each neighbor, and no more at once than in a tenth of it.
    this.rateLimiter = new RateLimiter(settings.uploadRate, settings.uploadRate / 10);
  }

  /** Returns why there will be no answer, or one too few, if so. */
  receive(request: DataRequest, from: Peer): DropReason | undefined {
    const maxBlocks = Math.min(request.blocksPerReply, LIMITS.blocksPerReply);
    const blocks: DataBlock[] = [];
    let reason = this.serve(request, request.hashValue, from, blocks);
    for (const hash of request.more.slice(0, LIMITS.blocksPerRequest - 1)) {
      if (blocks.length >= maxBlocks) reason = this.answer(request.origin, blocks.splice(0)) ?? reason;
      reason = this.serve(request, hash, from, blocks) ?? reason;
    }
    return this.answer(request.origin, blocks) ?? reason;
  }

  /** Adds the block to `blocks`, or sends it alone once it has been read. */
  private serve(
    { origin }: DataRequest,
    hashValue: Uint8Array,
    from: Peer,
    blocks: DataBlock[],
  ): DropReason | undefined {
    if (hashValue.length !== HASH_BYTES) return 'bad-hash';
    const key = toHex(hashValue);
    if (this.host.lengthOf(key) < 0) return 'not-found';
    if (this.reads.count >= LIMITS.pendingBlockReads || !this.rateLimiter.tryAcquire(from, this.context.now))
      return 'busy';
    const data = this.reads.read(key, {
      onRead: (bytes) => void (bytes !== undefined && this.answer(origin, [{ hashValue, data: bytes }])), // without the request, which may be long
    });
    if (data !== undefined) blocks.push({ hashValue, data });
    return undefined;
  }

  private answer(origin: string, [first, ...more]: readonly DataBlock[]): DropReason | undefined {
    if (first === undefined) return undefined;
    const hopOrReason = this.router.send(
      dataReply(this.context.name, origin, this.settings.hopLimit, first.hashValue, first.data, more),
    );
    return typeof hopOrReason === 'string' ? hopOrReason : undefined;
  }
}
