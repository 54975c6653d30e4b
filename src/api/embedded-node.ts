import type { BUILT_IN_STRATEGIES } from '../core/dissemination/built-in-strategies.js';
import type { StrategyFactory } from '../core/dissemination/strategy.js';
import type { LocalFile } from '../core/files/catalog.js';
import { formatAddress } from '../core/protocol/address.js';
import type { EventKind, Match, NodeEvent } from '../core/protocol/events.js';
import type { LogEntry, LogEntryKind, MessageLog } from '../core/rumors/log.js';
import { awaitVector, ChangeNotifier } from '../node/control/change-notifier.js';
import { cancelDownload, followDownload, followSearch, type TransferProgress } from '../node/control/follow-files.js';
import type { NodeControl } from '../node/control/node-control.js';
import { LineFormatter, PRINTED_KINDS } from '../node/logging/line-formatter.js';
import { openUdpNode, type UdpNodeOptions } from '../node/udp/open-udp-node.js';
import type { UdpNode } from '../node/udp/udp-node.js';
import { VERSION } from '../version.js';
import type { GrpcServer } from './serve-node.js';

export interface PeerSummary {
  /** `ip:port`. */
  readonly address: string;
  /** Given by the user; otherwise learned from a datagram. */
  readonly configured: boolean;
  /** Undefined: never. */
  readonly lastHeard: Date | undefined;
}

export interface RouteSummary {
  readonly destination: string;
  /** `ip:port` of the neighbor that packets for it go to. */
  readonly nextHop: string;
}

/** A gossip node in this process. Made by `Node.open`, ended by `close` (or `await using`). */
export class EmbeddedNode implements AsyncDisposable {
  readonly files: NodeFiles;
  private readonly notifier: ChangeNotifier;
  private server: GrpcServer | undefined;

  private constructor(private readonly udp: UdpNode) {
    this.notifier = new ChangeNotifier(udp, udp.closing);
    this.files = new NodeFiles(udp, this.notifier);
  }

  /** Throws INVALID_NAME, INVALID_ADDRESS (also for a port in use), INVALID_SETTING or DISK_FAILED; nothing is left open then. */
  static async open(options: EmbeddedNodeOptions): Promise<EmbeddedNode> {
    const node = new EmbeddedNode(
      await openUdpNode({ ...options, gossipAddress: options.gossipAddress ?? '127.0.0.1:0' }),
    );
    try {
      if (options.uiPort !== undefined) await node.serve(options.uiPort, options);
    } catch (error) {
      await node.close();
      throw error;
    }
    return node;
  }

  get name(): string {
    return this.udp.info.name;
  }

  /** `ip:port` as others should write it. */
  get gossipAddress(): string {
    return this.udp.info.gossipAddress;
  }

  /** `ip:port` of the gRPC API; empty where there is none. */
  get uiAddress(): string {
    return this.udp.info.uiAddress;
  }

  /** Aborted when the node begins to close, also by a Shutdown call. */
  get closing(): AbortSignal {
    return this.udp.closing;
  }

  /**
   * Publishes a text, or sends it to one node; resolves once this node has accepted it, and saved it where there is a data directory. Throws
   * INVALID_TEXT, TEXT_TOO_LONG, IDS_EXHAUSTED, NO_ROUTE, CLOSED, WRITE_FAILED.
   */
  async send(text: string, { to }: SendOptions = {}): Promise<Message> {
    await this.udp.ready();
    const { entry, position } = this.udp.command((node) =>
      to === undefined ? node.publish(text) : node.services.sendPrivate(text, to),
    );
    await this.udp.storage?.saved();
    return messageOf(entry, position, (at) => this.udp.wallTime(at));
  }

  /** The messages from an offset on, by default all that are kept, oldest first. Throws RESUME_TOKEN_EXPIRED. */
  messages(from?: number): Message[] {
    const log = this.udp.query((node) => node.log);
    const start = from === undefined ? log.oldest : from - 1;
    const count = Math.max(0, log.end - start);
    return Array.from({ length: count }, (_, index) => this.messageAt(log, start + index));
  }

  /** Every message from now or from an offset on, each once and in log order. Ends when the node closes. */
  watch({ from = 'now', signal }: WatchOptions = {}): AsyncGenerator<Message, void> {
    const log = this.udp.query((node) => node.log);
    const start = from === 'now' ? log.end : from === 'beginning' ? log.oldest : from - 1;
    return this.follow(log, start, signal);
  }

  /** The nodes that this one knows the way to. */
  get routes(): readonly RouteSummary[] {
    const routes = this.udp.query((node) => node.routes.list());
    return routes.map(({ destination, nextHop }) => ({ destination, nextHop: formatAddress(nextHop) }));
  }

  /**
   * Searches for files of other nodes by keywords in their names: each match as it comes, and again where its chunks changed. Whoever stops
   * reading ends the search. Throws INVALID_REQUEST, TOO_MANY_SEARCHES, INVALID_STATE (simple mode), CLOSED.
   */
  async *search(keywords: readonly string[], { budget = 0, signal }: SearchOptions = {}): AsyncGenerator<Match, void> {
    const search = this.udp.command(({ services }) => services.searches.start(keywords, budget));
    try {
      yield* followSearch(this.udp, this.notifier, search, signal);
    } finally {
      if (!this.closing.aborted) this.udp.command(({ services }) => services.searches.cancel(search.id));
    }
  }

  /** For each origin the last id up to which all is held. */
  versionVector(): ReadonlyMap<string, number> {
    return new Map(this.udp.query((node) => node.vector()).map(({ identifier, nextId }) => [identifier, nextId - 1]));
  }

  /** Resolves once the node holds at least the vector. Throws TIMED_OUT (with what is missing), CLOSED, or the signal's reason. */
  awaitRumors(vector: VersionVector, { timeout = Number.POSITIVE_INFINITY, signal }: AwaitOptions = {}): Promise<void> {
    const lastIds: [string, number][] = vector instanceof Map ? [...vector] : Object.entries(vector);
    const wanted = lastIds.map(([origin, lastId]) => [origin, lastId + 1] as const);
    return awaitVector(this.udp, this.notifier, wanted, { timeout, signal });
  }

  /** Configured peers first, in the order in which they were given. */
  get peers(): readonly PeerSummary[] {
    return this.udp
      .query((node) => node.listPeers())
      .map(({ peer, configured, heardAt }) => ({
        address: formatAddress(peer),
        configured,
        lastHeard: heardAt === undefined ? undefined : new Date(this.udp.wallTime(heardAt)),
      }));
  }

  /** Makes `host:port` a configured peer. Throws INVALID_ADDRESS, TOO_MANY_PEERS, CLOSED. */
  async addPeer(address: string): Promise<void> {
    const peer = await this.udp.resolve(address);
    this.udp.command((node) => node.addPeer(peer));
    await this.savePeers();
  }

  /** Forgets a peer. False if there was none of this address. Throws INVALID_ADDRESS, CLOSED. */
  async removePeer(address: string): Promise<boolean> {
    const peer = await this.udp.resolve(address);
    const wasPeer = this.udp.command((node) => node.removePeer(peer));
    await this.savePeers();
    return wasPeer;
  }

  /** Calls `listener` with every event of these kinds as it happens. Returns the way to stop it. */
  onEvent(kinds: Iterable<EventKind>, listener: (event: NodeEvent) => void): () => void {
    return this.udp.onEvent(new Set(kinds), listener);
  }

  /** Calls `listener` with the lines that `peerster node` prints, as they come, each with its line end. Returns the way to stop it. */
  onOutput(listener: (lines: string) => void): () => void {
    const lines = new LineFormatter(() => this.udp.query((node) => node.neighbors));
    return this.udp.onEvent(PRINTED_KINDS, (event) => {
      const text = lines.format(event);
      if (text !== '') listener(text);
    });
  }

  /** Closes the sockets at once; resolves once everything is gone. May be called again. */
  async close(): Promise<void> {
    this.udp.close();
    await this.server?.close();
    await this.udp.closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async savePeers(): Promise<void> {
    this.udp.storage?.recordPeers();
    await this.udp.storage?.saved();
  }

  /** It holds nothing but its position, so a slow reader lags; one that lags behind what the log keeps gets RESUME_TOKEN_EXPIRED. */
  private async *follow(
    log: MessageLog,
    start: number,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Message, void> {
    const waiter = this.notifier.register(signal);
    try {
      for (let position = start; signal?.aborted !== true; ) {
        if (position < log.end) yield this.messageAt(log, position++);
        else if (this.closing.aborted) return;
        else await waiter.wait();
      }
    } finally {
      this.notifier.unregister(waiter);
    }
  }

  private messageAt(log: MessageLog, position: number): Message {
    return messageOf(log.at(position), position, (at) => this.udp.wallTime(at));
  }

  private async serve(
    port: number,
    { uiHost: host = '127.0.0.1', insecure = false, tls, tokenFile }: EmbeddedNodeOptions,
  ): Promise<void> {
    const { serveNode } = await import('./serve-node.js'); // gRPC is heavy: loaded only where it is served
    this.server = await serveNode(this.udp, { host, port, insecure, tls, tokenFile, version: VERSION });
    this.udp.info.uiAddress = this.server.address;
  }
}

export interface EmbeddedNodeOptions extends Omit<UdpNodeOptions, 'connections' | 'gossipAddress' | 'strategy'> {
  /** How rumors spread: the name of a strategy, or a function that creates one of your own; `tree` unless told otherwise, by which they arrive soonest. */
  readonly strategy?: keyof typeof BUILT_IN_STRATEGIES | StrategyFactory | undefined;
  /** Where to gossip, `host:port`; by default any free port of 127.0.0.1. */
  readonly gossipAddress?: string | undefined;
  /** Serve the gRPC API at this port (0: any free one). Unset: there is none, and nothing of gRPC is loaded. */
  readonly uiPort?: number | undefined;
  /** The host of the API; by default 127.0.0.1. */
  readonly uiHost?: string | undefined;
  /** Directory with the certificates of a server, made where they are missing: the API speaks TLS, and lets in only who has one of this directory. */
  readonly tls?: string | undefined;
  /** File of tokens, made where it is missing: the API lets in who sends one of them. */
  readonly tokenFile?: string | undefined;
  /** Allows a `uiHost` that other machines can reach, although nothing is encrypted. */
  readonly insecure?: boolean | undefined;
}

export interface SendOptions {
  /** Only for the node of this name: a private message. */
  readonly to?: string | undefined;
}

export interface DownloadOptions {
  /** The name of the result; by default the metahash. */
  readonly as?: string | undefined;
  /** Names of the nodes to download from. Unset: all that a search found. */
  readonly from?: string | readonly string[] | undefined;
  /** Ends the progress reports, with its reason; the download goes on. */
  readonly signal?: AbortSignal | undefined;
}

export interface SearchOptions {
  /** How many nodes the search may reach, in one round. Unset: it widens by itself until there are two full matches. */
  readonly budget?: number | undefined;
  /** Ends the search. */
  readonly signal?: AbortSignal | undefined;
}

export interface WatchOptions {
  /** `now` (the default), the `beginning`, or the offset of the first message wanted. */
  readonly from?: 'now' | 'beginning' | number | undefined;
  /** Ends the watch. */
  readonly signal?: AbortSignal | undefined;
}

/** For each origin the last id up to which all is held. */
export type VersionVector = Readonly<Record<string, number>> | ReadonlyMap<string, number>;

export interface AwaitOptions {
  /** Milliseconds; by default there is no limit. */
  readonly timeout?: number | undefined;
  /** Gives up, with its reason. */
  readonly signal?: AbortSignal | undefined;
}

export type { TransferProgress as DownloadProgress };

/** A file that the node has, or some chunks of it. */
export interface FileSummary {
  readonly name: string;
  /** 64 hex digits. */
  readonly metahash: string;
  /** Bytes; of an unfinished download up to 2 MiB undefined. */
  readonly size: number | undefined;
  readonly chunkCount: number;
  readonly storedChunkCount: number;
}

export class NodeFiles {
  constructor(
    private readonly control: NodeControl,
    private readonly notifier: ChangeNotifier,
  ) {}

  /** What it has, in order of appearance: what it shares, what is and was downloaded. */
  list(): readonly FileSummary[] {
    return this.control.query(({ files }) => [...files.localFiles].map(summaryOf));
  }

  /**
   * Offers others a file of the shared directory, by its path there. Throws INVALID_FILE, UNKNOWN_FILE, UNREADABLE_FILE, FILE_CHANGED,
   * TOO_MANY_FILES, DISK_FAILED, CLOSED.
   */
  async share(path: string): Promise<FileSummary> {
    return summaryOf(await this.control.files.share(path));
  }

  /** Offers others these bytes under a name. Throws INVALID_FILE, TOO_MANY_FILES, DISK_FAILED, CLOSED. */
  async shareBytes(name: string, data: Uint8Array | AsyncIterable<Uint8Array>): Promise<FileSummary> {
    return summaryOf(await this.control.files.shareBytes(name, data instanceof Uint8Array ? singlePiece(data) : data));
  }

  /**
   * Gets a file by its metahash and saves it in the directory of downloads. Tells four times a second how far it is, and in the end returns the
   * file. Whoever stops reading leaves the download running: `cancel` ends it. The same download again is the one that runs, or goes on
   * from the chunks that are there. Throws why it fails, and INVALID_REQUEST, INVALID_FILE, NO_SOURCE, INVALID_STATE, TOO_MANY_FILES, CLOSED.
   */
  async *download(
    metahash: string,
    { as = metahash, from = [], signal }: DownloadOptions = {},
  ): AsyncGenerator<TransferProgress, FileSummary> {
    const sources = typeof from === 'string' ? [from] : from;
    const download = this.control.command(({ files, routes }) =>
      files.download(metahash, as, routes.resolveDestinations(sources)),
    );
    yield* followDownload(this.control, this.notifier, download, signal);
    signal?.throwIfAborted();
    if (download.error !== undefined) throw download.error;
    return summaryOf(download.file as LocalFile);
  }

  /** Ends a download; its chunks are kept. Throws UNKNOWN_FILE where none of this metahash is running. */
  cancel(metahash: string): void {
    cancelDownload(this.control, metahash);
  }

  /** The bytes of a file that is complete, in pieces of up to 64 KiB. Throws UNKNOWN_FILE, INVALID_STATE, DISK_FAILED. */
  read(metahash: string): AsyncIterable<Uint8Array> {
    return this.control.files.content(metahash.toLowerCase());
  }
}

function summaryOf({ name, metahash, size, chunkCount, storedChunkCount }: LocalFile): FileSummary {
  return { name, metahash, size, chunkCount, storedChunkCount };
}

async function* singlePiece(data: Uint8Array): AsyncGenerator<Uint8Array> {
  yield data;
}

/** An accepted message. */
export interface Message {
  /** Its place in the log, from 1. */
  readonly offset: number;
  readonly kind: LogEntryKind;
  /** Name of the node that published it. */
  readonly origin: string;
  /** From 1; 0 in simple mode and for a private message. */
  readonly id: number;
  readonly text: string;
  /** The destination of a private message; undefined for any other. */
  readonly destination: string | undefined;
  /** `ip:port` of the peer that delivered it first; undefined when it was published here. */
  readonly receivedFrom: string | undefined;
  /** When this node accepted it. */
  readonly time: Date;
}

function messageOf(entry: LogEntry, position: number, wallTime: (at: number) => number): Message {
  const { kind, origin, id, text, destination, receivedFrom } = entry;
  const time = new Date(wallTime(entry.at));
  return {
    offset: position + 1,
    kind,
    origin,
    id,
    text,
    destination,
    receivedFrom: receivedFrom && formatAddress(receivedFrom),
    time,
  };
}
