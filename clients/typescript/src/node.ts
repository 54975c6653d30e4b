import type { CallOptions } from 'nice-grpc';
import {
  type DownloadFileResponse,
  type DownloadProgress,
  type EventKind,
  type MessageFilter,
  type Node as NodeDescription,
  NodeFile,
  type NodeMessage,
  type NodeServiceClient,
  type Peer,
  type Route,
  type SearchEnded,
  type SearchFilesResponse,
  type SearchMatch,
  type SendMessageResponse,
  type ShareFileRequest,
  type TraceEvent,
} from '../../../src/gen/peerster/v1/node.js';
import type { Connection, ConnectOptions, NodeSelection, ServerConnection } from './connect.js';
import { toDuration } from './durations.js';
import { connectLate } from './late-connection.js';
import { fromVector, pagesOf, readAll, toVector, type Vector } from './values.js';
import { Subscription, type WatchOptions, watch } from './watch.js';

/**
 * Ends a call: it fails with an AbortError, but for a watch, which ends quietly. Where that is an `AbortSignal.timeout`, a call with one answer fails with
 * a CallError that says whether it may still be carried out.
 */
export interface Until {
  readonly signal?: AbortSignal;
}

export interface SendOptions extends Until {
  /** Only for the node of this name: a private message. */
  readonly to?: string | undefined;
  /** With one, the call may be repeated safely. */
  readonly requestId?: string | undefined;
  /** Resolves once so many nodes hold the text: this one, and neighbors. The reason TIMED_OUT comes with `replicaCount`: how many do. */
  readonly minReplicas?: number | undefined;
  /** Ms to wait for the copies: 10,000 unless told otherwise. */
  readonly timeout?: number | undefined;
}

/** A connection whose end may take time: that of a node which ends with it. */
interface NodeConnection extends Omit<Connection, 'close'> {
  close(): void | Promise<void>;
}

/** Most of a page. */
const PAGE = 1_000;

/**
 * A node, wherever it runs: a process of its own, or one of a network. Its methods fail with CallError. Times are ms; on an emulated
 * network they are virtual and pass while a call waits.
 */
export class Node implements AsyncDisposable {
  /** The generated client, for whatever has no method here. */
  readonly rpc: NodeServiceClient;

  constructor(private readonly connection: NodeConnection) {
    this.rpc = connection.node;
  }

  /**
   * The node with its UIPort at an address, or one by its name through the port of its network. Nothing is sent before the first call. Without
   * `tls` and `token` it is as $PEERSTER_TLS and $PEERSTER_TOKEN_FILE say.
   */
  static connect(address: string, options: ConnectOptions = {}): Node {
    return Node.over(connectLate(address, options), options);
  }

  /** The node of a server. It closes the connection. */
  static over(server: ServerConnection, selection: NodeSelection = {}): Node {
    return new Node({ address: server.address, node: server.node(selection), close: () => server.close() });
  }

  get address(): string {
    return this.connection.address;
  }

  /**
   * Ends the connection, and a node that was started with it, but no other. A node of a network shares the network's connection, and closes
   * nothing.
   */
  async close(): Promise<void> {
    await this.connection.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Who it is, how it is set and what it has counted. */
  async info(until: Until = {}): Promise<NodeDescription> {
    return (await this.rpc.getNode({}, until)).node as NodeDescription;
  }

  /** Publishes a text as a rumor for everybody, or sends it to one node. */
  send(
    text: string,
    { to = '', requestId = '', minReplicas = 0, timeout = 10_000, ...until }: SendOptions = {},
  ): Promise<SendMessageResponse> {
    const wait = minReplicas > 1 ? { minReplicas, timeout: toDuration(timeout) } : { minReplicas };
    return this.rpc.sendMessage({ text, destination: to, requestId, ...wait }, until);
  }

  /** Everything that it has accepted, oldest first, over as many pages as it takes. */
  async *messages(filter?: Partial<MessageFilter>, until: Until = {}): AsyncGenerator<NodeMessage, void> {
    for await (const { messages } of pagesOf((page) =>
      this.rpc.listMessages({ pageSize: PAGE, ...page, filter }, until),
    ))
      yield* messages;
  }

  /** Every message that it accepts, exactly once and in the order of its log, across cuts and restarts of the node. */
  watch(options: WatchOptions = {}): AsyncGenerator<NodeMessage, void> {
    return watch(this.connection, options);
  }

  /** As `watch`, and resolves once the subscription stands: whatever is accepted from then on will come. */
  subscribe(options: WatchOptions = {}): Promise<AsyncIterableIterator<NodeMessage>> {
    return Subscription.open(this.connection, options);
  }

  /** Its trace as it happens, of these kinds or of all. `onSubscribed`: from now on none is left out. It does not resume after a cut. */
  async *events(
    kinds: readonly EventKind[] = [],
    { onSubscribed, ...until }: Until & { onSubscribed?: () => void } = {},
  ): AsyncGenerator<TraceEvent, void> {
    for await (const { payload } of this.rpc.watchEvents({ kinds: [...kinds] }, until)) {
      if (payload?.$case === 'subscribed') onSubscribed?.();
      else if (payload?.$case === 'event') yield payload.value;
    }
  }

  /** Returns it as it stands now. */
  async addPeer(address: string, until: Until = {}): Promise<Peer> {
    return (await this.rpc.addPeer({ address }, until)).peer as Peer;
  }

  /** Forgets a peer; it is learned again if it is heard from. */
  async removePeer(address: string, until: Until = {}): Promise<void> {
    await this.rpc.removePeer({ address }, until);
  }

  /** Configured ones first. */
  peers(until: Until = {}): Promise<readonly Peer[]> {
    return readAll((page) => this.rpc.listPeers(page, until), 'peers');
  }

  /** For each node of which something came the neighbor that what is for it goes to. */
  routes(until: Until = {}): Promise<readonly Route[]> {
    return readAll((page) => this.rpc.listRoutes(page, until), 'routes');
  }

  /** Its vector. */
  async status(until: Until = {}): Promise<Vector> {
    return toVector((await this.rpc.getVersionVector({}, until)).versionVector);
  }

  /** Resolves once it holds at least a vector. The reason TIMED_OUT comes with what is missing. */
  async awaitRumors(
    vector: Vector,
    { timeout = 10_000, ...until }: Until & { timeout?: number } = {},
  ): Promise<Vector> {
    return toVector(
      (await this.rpc.awaitRumors({ versionVector: fromVector(vector), timeout: toDuration(timeout) }, until))
        .versionVector,
    );
  }

  /** Resolves once it holds the rumor that `send` returned, at this node or another one. As `awaitRumors` otherwise. */
  async awaitMessage(
    { origin, id }: Pick<SendMessageResponse, 'origin' | 'id'>,
    until: Until & { timeout?: number } = {},
  ): Promise<void> {
    await this.awaitRumors({ [origin]: id }, until);
  }

  /** Searches for files of other nodes by keywords in their names. `budget`: how many nodes it may reach; unset: it widens by itself. */
  search(keywords: readonly string[], { budget = 0, ...until }: Until & { budget?: number } = {}): Search {
    return new Search(this.rpc.searchFiles({ keywords: [...keywords], budget: BigInt(budget) }, until));
  }

  /** A search of this node from its first match on. */
  followSearch(searchId: number, until: Until = {}): Search {
    return new Search(this.rpc.searchFiles({ searchId }, until));
  }

  async cancelSearch(searchId: number, until: Until = {}): Promise<void> {
    await this.rpc.cancelSearch({ searchId }, until);
  }

  /** Shares bytes under a name: others find them by that and get them by their metahash. If `content` throws, nothing is shared. */
  share(name: string, content: Content, until: Until = {}): Promise<NodeFile> {
    return share(this.rpc, name, content, until.signal);
  }

  /** Shares a file under the node's own shared directory. */
  sharePath(path: string, until: Until = {}): Promise<NodeFile> {
    return sharePath(this.rpc, path, until);
  }

  /** What it shares, gets and has got. */
  files(until: Until = {}): Promise<readonly NodeFile[]> {
    return readAll((page) => this.rpc.listFiles(page, until), 'files');
  }

  /** Gets a file into the node's downloads directory under a name, from these nodes or, without any, from whoever a search of it found. */
  download(
    metahash: string,
    name: string,
    { sources = [], ...until }: Until & { sources?: readonly string[] } = {},
  ): Download {
    return new Download(this.rpc.downloadFile({ metahash, name, sources: [...sources] }, until));
  }

  /** Ends a download; chunks that came are kept. */
  async cancelDownload(metahash: string, until: Until = {}): Promise<void> {
    await this.rpc.cancelDownload({ metahash }, until);
  }

  /** The bytes of a file that it has, in order. */
  async *readFile(metahash: string, until: Until = {}): AsyncGenerator<Uint8Array, void> {
    for await (const { data } of this.rpc.readFile({ metahash }, until)) yield data;
  }

  /** Closes the node as SIGTERM does. */
  async shutdown(until: Until = {}): Promise<void> {
    await this.rpc.shutdown({}, until);
  }
}

/** The bytes of a file, in pieces of any size. */
type Content = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** Bytes of one request: gRPC refuses messages above 4 MiB. */
const PIECE = 262_144;

/** Shares a file under the node's own shared directory. */
async function sharePath(rpc: NodeServiceClient, path: string, options: CallOptions): Promise<NodeFile> {
  return fileOf(await rpc.shareFile(requestOf({ $case: 'path', value: path }), options));
}

/** Shares bytes under a name. What `content` throws, and the signal, cancel the call: then nothing is shared. */
async function share(rpc: NodeServiceClient, name: string, content: Content, signal?: AbortSignal): Promise<NodeFile> {
  const broken = new AbortController();
  const ended = signal === undefined ? broken.signal : AbortSignal.any([signal, broken.signal]);
  try {
    return fileOf(await rpc.shareFile(requestsOf(name, content, broken), { signal: ended }));
  } catch (error) {
    throw ended.aborted ? ended.reason : error;
  }
}

function fileOf({ file }: { file?: NodeFile | undefined }): NodeFile {
  return NodeFile.fromPartial(file ?? {});
}

/** `broken`: aborted with what `content` throws. */
async function* requestsOf(name: string, content: Content, broken: AbortController): AsyncGenerator<ShareFileRequest> {
  yield* requestOf({ $case: 'name', value: name });
  try {
    for await (const bytes of content)
      for (let at = 0; at < bytes.length; at += PIECE)
        yield* requestOf({ $case: 'data', value: bytes.subarray(at, at + PIECE) });
  } catch (error) {
    broken.abort(error);
    throw error;
  }
}

async function* requestOf(content: ShareFileRequest['content']): AsyncGenerator<ShareFileRequest> {
  yield { content };
}

/**
 * A file on its way: some four times a second how far it is. It is the node's: it goes on when nobody follows it any more, and the same
 * call follows it. Iterate once, or wait for `file`.
 */
export class Download implements AsyncIterable<DownloadProgress> {
  private done: NodeFile | undefined;

  constructor(private readonly responses: AsyncIterable<DownloadFileResponse>) {}

  async *[Symbol.asyncIterator](): AsyncGenerator<DownloadProgress, void> {
    for await (const { event } of this.responses) {
      if (event?.$case === 'file') this.done = event.value;
      else if (event?.$case === 'progress') yield event.value;
    }
  }

  /** Resolves with the file once it is there. After an iteration to the end it is. */
  async file(): Promise<NodeFile> {
    if (this.done === undefined) for await (const _ of this) continue;
    if (this.done === undefined) throw new Error('the node ended the call without a result');
    return this.done;
  }
}

/**
 * A search for files of other nodes: matches, each as it is found and again where other chunks of it turn up. It is the node's: it goes
 * on when nobody follows it any more. Iterate once.
 */
export class Search implements AsyncIterable<SearchMatch> {
  /** What `followSearch` and `cancelSearch` know it by; 0 before the first match. */
  id = 0;
  /** How it came out, once all matches have been told. */
  ended: SearchEnded | undefined;

  constructor(private readonly responses: AsyncIterable<SearchFilesResponse>) {}

  async *[Symbol.asyncIterator](): AsyncGenerator<SearchMatch, void> {
    for await (const { event } of this.responses) {
      if (event?.$case === 'started') this.id = event.value.searchId;
      else if (event?.$case === 'ended') this.ended = event.value;
      else if (event?.$case === 'found') yield event.value;
    }
  }
}
