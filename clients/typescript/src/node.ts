// The client of one gossip node. It wraps the generated NodeService client with pagination, resumable watches
// (watch.ts), file transfers (files.ts) and lifecycle control (lifecycle.ts).

import type {
  BatchSendMessagesResponse,
  EventKind,
  Member,
  MemberFilter,
  MessageFilter,
  NodeFile,
  Node as NodeInfo,
  NodeMessage,
  NodeServiceClient,
  Peer,
  Route,
  SendMessageResponse,
  TraceEvent,
} from '../../../src/gen/peerster/v1/node.js';
import type { Connection, ConnectOptions, NodeTarget, ServerConnection } from './connect.js';
import { createNotices } from './deduplicator.js';
import {
  ArgumentTypeError,
  invalidRequestError,
  invalidStateError,
  loopbackPeerError,
  unsupportedError,
} from './errors.js';
import { Download, type FileContent, Search, shareContent, sharePath } from './files.js';
import { areDifferentMachines, isLoopbackTarget } from './hosts.js';
import { formatObject, INSPECT, withInspect, withMessageInspect } from './inspect.js';
import { connectLazily } from './lazy-connection.js';
import { type NodeIdentity, type NodeLifecycle, networkLifecycle, UNMANAGED_LIFECYCLE } from './lifecycle.js';
import { type MemberUpdate, watchMemberUpdates } from './member-watch.js';
import { readNodeVariables } from './node-variables.js';
import { warnAbout } from './notes.js';
import {
  type CallOptions,
  MAX_RUMOR_ID,
  type RestartOptions,
  rejectUnknownOptions,
  requireArray,
  requireInteger,
  requirePayload,
  requireTags,
  toTimeout,
  toUint64,
  type WaitOptions,
} from './options.js';
import { type CommonWatchOptions, type StartingWatch, toStartingWatch } from './subscription.js';
import { ADDRESS_REFRESH_TIMEOUT_MS } from './timeouts.js';
import { fromVersionVector, pagesOf, readAll, toKeyedVector, toVersionVector, type VersionVector } from './values.js';
import { type WatchOptions, watchMessages } from './watch.js';

/** Options for {@link Node.send}. */
export interface SendOptions extends CallOptions {
  /** Name of the destination node of a private message. Default: publish a rumor to all nodes. */
  readonly destination?: string | undefined;
  /**
   * Sends the private message like a datagram, which can be lost, repeated or reordered. The call never waits, and
   * succeeds even if the node has to drop the message. No node stores the message, so only the watches and applications
   * that are running at the destination receive it. Requires `destination`, and cannot be combined with `requestId`.
   * Default: false.
   */
  readonly bestEffort?: boolean | undefined;
  /**
   * Topic by which readers can select the rumor: up to 255 ASCII letters, digits and `._-/:`. Not supported in the
   * course mode. Default: no topic.
   */
  readonly topic?: string | undefined;
  /** Idempotency key. A retry with the same key and message returns the first response and publishes nothing. */
  readonly requestId?: string | undefined;
  /**
   * Number of nodes, including this node, that must store the rumor before the call returns. With `destination`, 2 waits
   * until the destination has acknowledged the private message. Default: 1.
   */
  readonly minReplicas?: number | undefined;
  /**
   * Maximum total wait, for example for backlog space and `minReplicas`, in milliseconds. `Infinity` means no
   * limit. Default: 10,000.
   */
  readonly timeout?: number | undefined;
}

/** Options for {@link Node.sendBatch}. The options apply to the batch as a whole. */
export type SendBatchOptions = Omit<SendOptions, 'destination' | 'bestEffort'>;

/** A node, or its gossip address as `host:port`. */
export type NodeOrAddress = string | { readonly gossipAddress: string };

/** A connection that may close asynchronously because it also stops the node's process. */
interface NodeConnection extends Omit<Connection, 'close'> {
  close(): void | Promise<void>;
}

const SEND_BATCH_OPTIONS = ['topic', 'requestId', 'minReplicas', 'timeout', 'signal'];
const DEFAULT_TIMEOUT_MS = 10_000;
const MAX_PAGE_SIZE = 1_000;
/** The largest page of ListMembers. A single page is a consistent view of the cluster. */
const MAX_MEMBER_PAGE_SIZE = 10_000;

/** Returns the request fields that control how long a send waits. */
function toWaitFields(minReplicas: number, timeout = DEFAULT_TIMEOUT_MS) {
  requireInteger('minReplicas', minReplicas);
  return timeout === Number.POSITIVE_INFINITY ? { minReplicas } : { minReplicas, timeout: toTimeout(timeout) };
}

/**
 * A client for a single gossip node. The node can be a standalone process or part of a network.
 *
 * Get a `Node` from {@link Node.connect}, from `Network.node`, or from `startNode` in `peerster/testing`. Methods
 * reject with `PeersterError`. Times are in milliseconds. In an emulated network they are virtual, and time advances
 * while a call waits.
 *
 * @example
 * ```ts
 * await using node = Node.connect('127.0.0.1:10000');
 * await node.addPeer('127.0.0.1:5001');
 * await node.send('hello');
 * for await (const { origin, text } of node.messages()) console.log(origin, text);
 * ```
 */
export class Node implements AsyncDisposable {
  /** @internal Whether {@link Node.expectExit} has been called. */
  isExitExpected = false;
  /** @internal Called when {@link Node.expectExit} sets `isExitExpected`, so that the fixtures can limit it to a test. */
  static onExitExpected: ((node: Node) => void) | undefined;

  /** @internal Use {@link Node.connect}. */
  constructor(
    private readonly connection: NodeConnection,
    private readonly identity: NodeIdentity = {},
    private readonly lifecycle: NodeLifecycle = UNMANAGED_LIFECYCLE,
  ) {}

  /**
   * Returns a client for a running node. The connection opens on the first call, which also reports connection errors.
   *
   * @param address - `host:port` of the node's UIPort, or of a network server if `options.node` is set.
   * @param options - Credentials, and the name of the node on a network server.
   */
  static connect(address: string, options: ConnectOptions = {}): Node {
    return Node.fromConnection(connectLazily(address, options), options);
  }

  /**
   * Returns a client for the node that the environment selects. A service calls this method to find its node.
   *
   * The variables are those of {@link Node.env}. Only `PEERSTER_ADDRESS` is required. The client's watches default to
   * `advanceTime: false`, so that the test that has started the service keeps control of virtual time.
   *
   * @throws {PeersterError} `INVALID_REQUEST` if `PEERSTER_ADDRESS` is not set.
   */
  static fromEnv(): Node {
    const { address, ...target } = readNodeVariables();
    return Node.fromConnection({ ...connectLazily(address), advanceTime: false }, target);
  }

  /** @internal Returns a client that uses an existing connection. Closing the client closes the connection. */
  static fromConnection(
    server: ServerConnection,
    target: NodeTarget = {},
    identity: NodeIdentity = { name: target.node },
  ): Node {
    let client: NodeServiceClient | undefined;
    const connection = {
      address: server.address,
      target: target.node === undefined ? undefined : target,
      credentialVariables: server.credentialVariables,
      advanceTime: server.advanceTime,
      realTime: server.realTime,
      closed: server.closed,
      restartListeners: server.restartListeners,
      monitor: server.monitor,
      // Created on first use, because a network may have 100,000 nodes.
      get node() {
        return (client ??= server.node(target));
      },
      close: () => server.close(),
    };
    if (target.node === undefined) return new Node(connection, identity);
    return new Node(connection, identity, networkLifecycle(server.networks, target.network ?? '', target.node));
  }

  /** The generated NodeService client, for RPCs and fields that this class does not wrap. */
  get rpc(): NodeServiceClient {
    return this.connection.node;
  }

  /** @internal Whether the node is part of a network. */
  get isInNetwork(): boolean {
    return this.lifecycle.isInNetwork === true;
  }

  /** Address of the gRPC API, as `host:port`. For a node of a network, this is the address of the network server. */
  get address(): string {
    return this.connection.address;
  }

  /**
   * The environment variables with which {@link Node.fromEnv} and the `peerster` command reach this node.
   *
   * They are `PEERSTER_ADDRESS`, `PEERSTER_NETWORK`, `PEERSTER_NODE`, `PEERSTER_TLS` and `PEERSTER_TOKEN_FILE`. A variable
   * that does not apply is empty. The values stay valid if the node restarts. If the client was given its token as a
   * string, the token file is a private temporary file that lasts until this process exits.
   *
   * @throws {PeersterError} `UNSUPPORTED` for an embedded network, which other processes cannot reach.
   * @example
   * ```ts
   * spawn('node', ['service.js'], { env: { ...process.env, ...network.node('n1').env } });
   * ```
   */
  get env(): Record<string, string> {
    const { address, target: { network = '', node = '' } = {}, credentialVariables, realTime } = this.connection;
    if (address === '')
      throw unsupportedError(
        'other processes cannot reach an embedded network; use startNetwork from peerster/testing',
      );
    if (realTime !== undefined) realTime.isUsed = true;
    return { PEERSTER_ADDRESS: address, PEERSTER_NETWORK: network, PEERSTER_NODE: node, ...credentialVariables?.() };
  }

  /**
   * The node's name, which is the origin of its messages. After {@link Node.connect}, call {@link Node.info} first.
   *
   * @throws {PeersterError} `INVALID_STATE` if the client has not learned the name yet.
   */
  get name(): string {
    return this.requireIdentity('name');
  }

  /**
   * The address at which peers reach the node: `ip:port`, or `virtual:N` in an emulated network. After
   * {@link Node.connect}, call {@link Node.info} first.
   *
   * @throws {PeersterError} `INVALID_STATE` if the client has not learned the address yet.
   */
  get gossipAddress(): string {
    return this.requireIdentity('gossipAddress');
  }

  /**
   * Closes the connection. Pending and later calls fail with `CLIENT_CLOSED`. Has no effect on a node from
   * `Network.node`, which shares the network's connection.
   *
   * Also stops the process if `startNode` started it. The process first hands over the messages that no other node has
   * confirmed, for as long as a peer makes progress. If some may be lost, this method warns on the console. Use
   * {@link Node.shutdown} to get an error instead.
   */
  async close(): Promise<void> {
    await this.connection.close();
  }

  /** Calls {@link Node.close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Returns the node's name and addresses, if known. */
  toString(): string {
    const { name, gossipAddress } = this.identity;
    return formatObject('Node', { name, gossipAddress, address: this.address });
  }

  [INSPECT](): string {
    return this.toString();
  }

  /** Fetches the node's identity, settings and counters, and updates `name` and `gossipAddress`. */
  async info(options: CallOptions = {}): Promise<NodeInfo> {
    const info = (await this.rpc.getNode({}, options)).node as NodeInfo;
    this.identity.name = info.name;
    this.identity.gossipAddress = info.gossipAddress;
    return info;
  }

  /**
   * Publishes a rumor to all nodes, or sends a private message if `destination` is set.
   *
   * @param payload - 1 to 8,192 bytes. A string is sent as UTF-8, so it must have no lone surrogate. Bytes, which the
   *   course mode does not support, arrive in `data`. A private message cannot have a topic.
   * @returns The message's origin and ID. Pass the result to {@link Node.awaitMessage} on another node.
   * @throws {PeersterError} `INVALID_TEXT`, `TEXT_TOO_LONG`, `NO_ROUTE` or `REQUEST_ID_REUSED`. With `minReplicas`,
   *   also `TOO_FEW_PEERS`, `REPLICAS_UNAVAILABLE` (in a cluster; safe to retry), `MESSAGE_DISCARDED` (published; do not retry)
   *   or `TIMED_OUT` (see `metadata.replicaCount`). For a topic or bytes, also `INVALID_REQUEST`,
   *   or `INVALID_STATE` in the course mode. `BACKLOG_FULL` (code RESOURCE_EXHAUSTED) if the node's peers or its disk
   *   did not catch up within the timeout; nothing was published, so retry after `metadata.retryAfterSeconds`.
   */
  async send(payload: string | Uint8Array, sendOptions: SendOptions = {}): Promise<SendMessageResponse> {
    rejectUnknownOptions(sendOptions, ['destination', 'bestEffort', ...SEND_BATCH_OPTIONS]);
    if (sendOptions.destination === '')
      throw invalidRequestError('the destination is empty; name a node, or omit destination to publish to all nodes');
    const {
      destination = '',
      bestEffort = false,
      topic = '',
      requestId = '',
      minReplicas = 0,
      timeout,
      ...options
    } = sendOptions;
    requirePayload('payload', payload);
    const content = typeof payload === 'string' ? { text: payload } : { data: payload };
    return this.rpc.sendMessage(
      { ...content, topic, destination, bestEffort, requestId, ...toWaitFields(minReplicas, timeout) },
      options,
    );
  }

  /**
   * Publishes rumors in one call, in order and with consecutive IDs. The node accepts either all of them or none.
   *
   * @param payloads - 1 to 1,000 payloads, each 1 to 8,192 bytes, and at most 4 MiB in total. The payloads are either
   *   all strings or all bytes.
   * @returns The origin and the range of IDs. To wait for the whole batch, wait for the rumor `lastId`.
   * @throws {PeersterError} `INVALID_REQUEST` if the batch is empty or too long, or an error of {@link Node.send}. If a
   *   payload is invalid, `metadata.index` is its index.
   * @example
   * ```ts
   * const { origin, epoch, lastId } = await alice.sendBatch(['one', 'two', 'three']);
   * await bob.awaitMessage({ origin, epoch, id: lastId });
   * ```
   */
  async sendBatch(
    payloads: readonly string[] | readonly Uint8Array[],
    sendOptions: SendBatchOptions = {},
  ): Promise<BatchSendMessagesResponse> {
    rejectUnknownOptions(sendOptions, SEND_BATCH_OPTIONS);
    const { topic = '', requestId = '', minReplicas = 0, timeout, ...options } = sendOptions;
    // A string is also iterable, and each of its characters would become a message.
    if (!Array.isArray(payloads))
      throw new ArgumentTypeError(
        'payloads must be an array of strings or of Uint8Arrays; use send for a single message',
      );
    const all: readonly (string | Uint8Array)[] = payloads;
    for (const [index, payload] of all.entries()) requirePayload(`payloads[${index}]`, payload);
    const data = all.filter((payload) => typeof payload !== 'string');
    const texts = all.filter((payload) => typeof payload === 'string');
    return this.rpc.batchSendMessages(
      { texts, data, topic, requestId, ...toWaitFields(minReplicas, timeout) },
      options,
    );
  }

  /**
   * Yields the messages in the node's log, oldest first, fetching pages as needed. If retention has deleted older
   * messages, the first entry has the kind `MESSAGE_KIND_TRUNCATED`.
   *
   * @param filter - Selects the messages. See MessageFilter in docs/reference/api.md. Default: all messages.
   */
  async *messages(filter?: Partial<MessageFilter>, options: CallOptions = {}): AsyncGenerator<NodeMessage, void> {
    const pages = pagesOf((page) => this.rpc.listMessages({ pageSize: MAX_PAGE_SIZE, ...page, filter }, options));
    for await (const page of pages) yield* [...createNotices(page), ...page.messages].map(withMessageInspect);
  }

  /**
   * Yields the node's messages in log order, each exactly once. The watch resumes automatically after a lost
   * connection or a restart of the node. If it continues in a different log, it first yields an entry of kind
   * `MESSAGE_KIND_RESET`, after which messages may be repeated or missing. If it starts at the beginning and retention
   * has deleted older messages, it yields an entry of kind `MESSAGE_KIND_TRUNCATED`.
   *
   * Await the result to be sure that the watch is subscribed, so that it receives every later message. `next()` is a
   * foreground wait, which runs an emulated network until a message arrives. A `for await` loop is a background
   * reader, which never advances virtual time and has no default timeout.
   *
   * The watch receives in the background until it is closed, and buffers about 4 MiB of unread messages.
   *
   * @throws {PeersterError} `INVALID_REQUEST` at once if the timeout is negative or NaN. A read fails with `TIMED_OUT` if
   *   no message arrives within the timeout, which ends only that read. All further reads fail with
   *   `RESUME_TOKEN_EXPIRED` if the node has discarded unread messages, or with the connection error if the first
   *   attempt to subscribe has failed.
   * @example
   * ```ts
   * for await (const { origin, text } of node.watch({ from: 'beginning' })) console.log(origin, text);
   * ```
   * @example
   * ```ts
   * const inbox = await bob.watch();
   * await alice.send('hello');
   * const { value: message } = await inbox.next();
   * ```
   */
  watch(options: WatchOptions = {}): StartingWatch<NodeMessage> {
    return toStartingWatch(watchMessages(this.connection, options, this.lifecycle.isInNetwork), (each) =>
      withInspect(each, () => this.formatWatch()),
    );
  }

  /**
   * Yields the node's trace events as they occur. Unlike a watch, the stream does not resume after a lost connection.
   *
   * @param kinds - Event kinds to receive. Default: all kinds.
   * @param options - `onSubscribed` is called once the stream is established. `onMissed` is called with the number of
   *   events that the node has dropped because the caller was reading too slowly.
   */
  async *events(
    kinds: readonly EventKind[] = [],
    {
      onSubscribed,
      onMissed,
      ...options
    }: CallOptions & { onSubscribed?: () => void; onMissed?: (count: number) => void } = {},
  ): AsyncGenerator<TraceEvent, void> {
    for await (const { payload } of this.rpc.watchEvents({ kinds: requireArray('kinds', kinds) }, options)) {
      if (payload?.$case === 'subscribed') onSubscribed?.();
      else if (payload?.$case === 'event') yield payload.value;
      else if (payload?.$case === 'missedEventCount') onMissed?.(Number(payload.value));
    }
  }

  /**
   * Adds a peer. If the node already discovered this peer from incoming packets, the peer is marked as configured.
   * In a network, the call also links the two nodes, and faults apply to the new link.
   *
   * @param peer - A node, or its gossip address as `host:port`.
   * @returns The peer's entry in the peer list.
   * @throws {PeersterError} `TOO_MANY_PEERS` or `INVALID_ADDRESS`, for example if `peer` is a node on another host that
   *   gossips on a loopback address.
   */
  async addPeer(peer: NodeOrAddress, options: CallOptions = {}): Promise<Peer> {
    const address = await Node.reachableAddressOf(peer, this.address, options);
    const added = (await this.rpc.addPeer({ address }, options)).peer as Peer;
    this.lifecycle.links?.recordPeer(address, added.address);
    return added;
  }

  /**
   * Removes a peer if it is present. The node discovers the peer again if the peer sends another packet. In a network,
   * the link between the two nodes is removed when neither has the other as a peer.
   *
   * @param peer - A node, or its gossip address as `host:port`.
   * @throws {PeersterError} `INVALID_ADDRESS`.
   */
  async removePeer(peer: NodeOrAddress, options: CallOptions = {}): Promise<void> {
    const address = await Node.gossipAddressOf(peer, options);
    await this.rpc.removePeer({ address }, options);
    await this.lifecycle.links?.forget(address, options);
  }

  /** @internal Returns a peer's gossip address for the node whose API is at `from`. Rejects another host's loopback. */
  static async reachableAddressOf(peer: NodeOrAddress, from: string, options: CallOptions = {}): Promise<string> {
    if (peer instanceof Node) await peer.refreshGossipAddress(options);
    const address = await Node.gossipAddressOf(peer, options);
    if (peer instanceof Node && isLoopbackTarget(address) && (await areDifferentMachines(peer.address, from)))
      throw loopbackPeerError(peer.address, address);
    return address;
  }

  /** Fetches the gossip address of a standalone node again. Keeps the last known address if the node is down. */
  // oxlint-disable-next-line no-unused-private-class-members -- The method is called on another instance.
  private async refreshGossipAddress({ signal }: CallOptions): Promise<void> {
    if (this.isInNetwork || !this.identity.gossipAddress) return;
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), ADDRESS_REFRESH_TIMEOUT_MS);
    await this.info({ signal: signal ? AbortSignal.any([signal, timeout.signal]) : timeout.signal }).catch(() => {});
    clearTimeout(timer);
  }

  /** Returns the gossip address of a peer, fetching the address if the client has not learned it yet. */
  private static async gossipAddressOf(peer: NodeOrAddress, options: CallOptions): Promise<string> {
    if (typeof peer === 'string') return peer;
    if (peer instanceof Node && !peer.identity.gossipAddress) await peer.info(options);
    return peer.gossipAddress;
  }

  /** Returns the node's peers, configured peers first. */
  peers(options: CallOptions = {}): Promise<readonly Peer[]> {
    return readAll((page) => this.rpc.listPeers(page, options), 'peers');
  }

  /**
   * Returns the members of the node's cluster, including the node itself, ordered by name.
   *
   * @param filter - Restricts the members by state or by tags. Default: all members.
   * @throws {PeersterError} `INVALID_STATE` if the node runs without membership.
   * @example
   * ```ts
   * const workers = await node.members({ states: [MemberState.MEMBER_STATE_ALIVE], tags: { role: 'worker' } });
   * ```
   */
  members(filter?: Partial<MemberFilter>, options: CallOptions = {}): Promise<readonly Member[]> {
    const request = { pageSize: MAX_MEMBER_PAGE_SIZE, filter };
    return readAll((page) => this.rpc.listMembers({ ...request, ...page }, options), 'members');
  }

  /**
   * Yields a snapshot of the cluster's members, and then each change with its reason. The watch reconnects
   * automatically. After a reconnection, or if the reader falls too far behind, it yields a new snapshot that replaces
   * all earlier updates.
   *
   * Await the result to be sure that the watch is subscribed. Reads treat virtual time as in {@link Node.watch}.
   *
   * @throws {PeersterError} `INVALID_STATE` if the node runs without membership, `TIMED_OUT` if no update arrives
   *   within the timeout, or the connection error if the first attempt fails.
   * @example
   * ```ts
   * for await (const update of node.watchMembers()) {
   *   if (update.kind === 'snapshot') console.log(`${update.members.length} members`);
   *   else console.log(update.member.name, MemberChangeReason[update.reason]);
   * }
   * ```
   */
  watchMembers(options: CommonWatchOptions = {}): StartingWatch<MemberUpdate> {
    return toStartingWatch(watchMemberUpdates(this.connection, options), (each) =>
      withInspect(each, () => this.formatWatch()),
    );
  }

  /**
   * Joins the node to a cluster through any of its members, and waits until one of them has responded.
   *
   * @param seeds - One or more nodes, or their gossip addresses as `host:port`.
   * @returns The addresses that have responded.
   * @throws {PeersterError} `INVALID_STATE` if either side runs without membership, `INVALID_ADDRESS`, `NAME_IN_USE`,
   *   or `TIMED_OUT` after `timeout` (default: 10,000 ms or three times the failure detection time, whichever is
   *   longer). After a timeout, the node keeps trying in the background.
   */
  async join(
    seeds: NodeOrAddress | readonly NodeOrAddress[],
    { timeout, ...options }: WaitOptions = {},
  ): Promise<readonly string[]> {
    const addresses = await Promise.all(
      [seeds].flat().map((seed) => Node.reachableAddressOf(seed, this.address, options)),
    );
    const request = { addresses, timeout: timeout === undefined ? undefined : toTimeout(timeout) };
    const { reachedAddresses } = await this.rpc.join(request, options);
    this.lifecycle.links?.recordSeeds(addresses, reachedAddresses);
    return reachedAddresses;
  }

  /**
   * Sets and removes tags of the node in one step. Other tags keep their values.
   *
   * @param tags - The tags to add or overwrite.
   * @param options - `remove` lists the keys of the tags to remove.
   * @returns All tags of the node after the update.
   * @throws {PeersterError} `INVALID_STATE` if the node runs without membership, or `INVALID_REQUEST` if a tag is
   *   malformed or the tags would exceed 512 bytes.
   * @example
   * ```ts
   * await node.updateTags({ role: 'worker' }, { remove: ['draining'] });
   * ```
   */
  async updateTags(
    tags: Readonly<Record<string, string>>,
    { remove = [], ...options }: CallOptions & { remove?: readonly string[] } = {},
  ): Promise<Record<string, string>> {
    const request = { tags: requireTags(tags), removeKeys: requireArray('remove', remove) };
    return (await this.rpc.updateTags(request, options)).tags;
  }

  /**
   * Retires a failed member: all members report it as left and stop dialing its address. A member that is in fact
   * running becomes alive again when it reconnects. Requires the admin scope.
   *
   * @param name - The name of the failed member.
   * @throws {PeersterError} `INVALID_STATE` if the member is alive or the node runs without membership, `UNKNOWN_NODE`
   *   if the node has no member with that name, or `INVALID_REQUEST` if the name is malformed.
   */
  async forceLeave(name: string, options: CallOptions = {}): Promise<void> {
    await this.rpc.forceLeave({ name }, options);
  }

  /**
   * Gives up all pending private messages to a node that will not return, or whose path cannot carry one of them. A
   * given-up message may still arrive, out of order. {@link Node.messages} lists the `sendStatus` of each message.
   *
   * @param destination - The name of the destination.
   * @returns The number of messages that were pending.
   * @throws {PeersterError} `INVALID_REQUEST` if the name is malformed.
   */
  async giveUp(destination: string, options: CallOptions = {}): Promise<number> {
    return (await this.rpc.giveUpMessages({ destination }, options)).messageCount;
  }

  /** Returns the routing table, which has the next hop for each known destination. */
  routes(options: CallOptions = {}): Promise<readonly Route[]> {
    return readAll((page) => this.rpc.listRoutes(page, options), 'routes');
  }

  /** Returns, for each origin, the highest ID up to which the node has every rumor. */
  async versionVector(options: CallOptions = {}): Promise<VersionVector> {
    return toVersionVector((await this.rpc.getVersionVector({}, options)).versionVector, this.isInNetwork);
  }

  /**
   * Waits until the node has every rumor that a version vector covers.
   *
   * A key is a name or `name@epoch`. A vector that the client has returned refers to exactly the rumors that it covered,
   * even if their origin has restarted. In an object that you build yourself, even by copying, a name refers to the epoch
   * in which that node last published, or on a standalone node to the latest epoch that it has seen.
   *
   * A rumor that the node has skipped because of a gap counts as received. `awaitMessage` fails for such a rumor.
   *
   * @param vector - The last required ID of each origin, for example `{ alice: 3 }`.
   * @returns The node's version vector entries under the requested keys.
   * @throws {PeersterError} `TIMED_OUT` after `timeout` (default: 10,000 ms). `metadata.missing` lists the missing IDs.
   *   `INVALID_STATE` if nodes of a network in the course mode have different messages under an awaited ID.
   */
  async awaitRumors(
    vector: VersionVector,
    { timeout = DEFAULT_TIMEOUT_MS, ...options }: WaitOptions = {},
  ): Promise<VersionVector> {
    const keys = Object.keys(vector);
    if (keys.length === 0)
      throw invalidRequestError('the version vector is empty; name the rumors to wait for, for example { alice: 3 }');
    for (const [key, lastId] of Object.entries(vector)) requireInteger(`ID of ${key}`, lastId, MAX_RUMOR_ID);
    const request = { versionVector: fromVersionVector(vector), timeout: toTimeout(timeout) };
    const { versionVector } = await this.rpc.awaitRumors(request, options);
    return toKeyedVector(keys.map((key, index) => [key, versionVector[index] ?? { origin: key, lastId: 0 }]));
  }

  /**
   * Waits until the node has a rumor. Private and simple messages have no ID and cannot be awaited. Use
   * {@link Node.watch} on the receiving node instead.
   *
   * @param message - The result of {@link Node.send} on any node.
   * @throws {PeersterError} `TIMED_OUT` after `timeout` (default: 10,000 ms), or `INVALID_REQUEST` for a private or
   *   simple message. `MESSAGE_SKIPPED` if the node has skipped this message because no peer had it any more.
   *   `INVALID_STATE` as in {@link Node.awaitRumors}.
   */
  async awaitMessage(
    { origin, epoch, id }: Pick<SendMessageResponse, 'origin' | 'epoch' | 'id'>,
    { timeout = DEFAULT_TIMEOUT_MS, ...options }: WaitOptions = {},
  ): Promise<void> {
    await this.rpc.awaitRumors(
      {
        versionVector: [{ origin, epoch, lastId: requireInteger('id', id, MAX_RUMOR_ID) }],
        timeout: toTimeout(timeout),
        failIfSkipped: true,
      },
      options,
    );
  }

  /**
   * Searches other nodes for files whose names contain any of the keywords. The search starts when the iteration
   * starts. In virtual time without a speed, the first match is yielded when the search has ended.
   *
   * @param options - `budget` is the maximum number of nodes to reach. By default, the search widens until it has
   *   two full matches or has reached every node. In the course mode, it stops at a budget of 32.
   * @throws {PeersterError} `INVALID_REQUEST`, `TOO_MANY_SEARCHES`, or `INVALID_STATE` in simple mode.
   */
  search(keywords: readonly string[], { budget = 0, ...options }: CallOptions & { budget?: number } = {}): Search {
    const request = { keywords: requireArray('keywords', keywords), budget: toUint64('budget', budget) };
    return new Search(this.rpc.searchFiles(request, options));
  }

  /**
   * Uploads a file to the node and shares it. Other nodes find the file by name and download it by metahash.
   *
   * @param content - The file's bytes, whole or in pieces of any size. If the iterator throws, nothing is shared.
   * @throws {PeersterError} `INVALID_FILE`, `TOO_MANY_FILES` or `DISK_FAILED`.
   */
  share(name: string, content: FileContent, options: CallOptions = {}): Promise<NodeFile> {
    return shareContent(this.rpc, name, content, options.signal);
  }

  /**
   * Shares a file that is already on the node's machine.
   *
   * @param path - Path relative to the node's shared directory. Start a test network with the `directory` option, and put
   *   the file in `_SharedFiles` there, or start a node with `--shared=DIR`.
   * @throws {PeersterError} `UNKNOWN_FILE`, `UNREADABLE_FILE`, `FILE_CHANGED`, `INVALID_FILE` or `TOO_MANY_FILES`.
   */
  sharePath(path: string, options: CallOptions = {}): Promise<NodeFile> {
    return sharePath(this.rpc, path, options);
  }

  /** Returns the node's shared and downloaded files, including incomplete downloads. */
  files(options: CallOptions = {}): Promise<readonly NodeFile[]> {
    return readAll((page) => this.rpc.listFiles(page, options), 'files');
  }

  /**
   * Downloads a file into the node's downloads directory. The download starts when you iterate over the result or call
   * its `file` method. In virtual time without a speed, the first progress report is yielded when the download has
   * ended. To interrupt the download, schedule a fault before it starts, for example in the timeline of a network file.
   *
   * @param metahash - The file's metahash, as 64 hexadecimal digits.
   * @param name - File name under which to store the download.
   * @param options - `sources` names the nodes to download from. Default: the nodes that earlier searches found.
   * @throws {PeersterError} `NO_SOURCE`, `SOURCES_UNRESPONSIVE`, `CORRUPT_FILE` or `DOWNLOAD_CANCELED`.
   */
  download(
    metahash: string,
    name: string,
    { sources = [], ...options }: CallOptions & { sources?: readonly string[] } = {},
  ): Download {
    return new Download(this.rpc.downloadFile({ metahash, name, sources: requireArray('sources', sources) }, options));
  }

  /**
   * Cancels a download. The node keeps the chunks that it has received.
   *
   * @throws {PeersterError} `UNKNOWN_FILE` if no download of that file is running.
   */
  async cancelDownload(metahash: string, options: CallOptions = {}): Promise<void> {
    await this.rpc.cancelDownload({ metahash }, options);
  }

  /**
   * Deletes a file from the node, cancels its download, and frees the chunks that no other file uses. Copies in the
   * node's shared and downloads directories are kept.
   *
   * @param metahash - The file's metahash, as 64 hexadecimal digits.
   * @param options - `name` selects one file if the node has the same content under several names. Default: all names.
   * @throws {PeersterError} `UNKNOWN_FILE` if the node has no such file.
   */
  async deleteFile(metahash: string, { name = '', ...options }: CallOptions & { name?: string } = {}): Promise<void> {
    await this.rpc.deleteFile({ metahash, name }, options);
  }

  /**
   * Yields the bytes of a shared or downloaded file, in order.
   *
   * @throws {PeersterError} `UNKNOWN_FILE`, or `INVALID_STATE` if the file is incomplete.
   */
  async *readFile(metahash: string, options: CallOptions = {}): AsyncGenerator<Uint8Array, void> {
    for await (const { data } of this.rpc.readFile({ metahash }, options)) yield data;
  }

  /**
   * Stops the node gracefully, like SIGTERM, and waits until it has handed over its messages. For a node from
   * `startNode`, it also waits for the process to exit.
   * If the stop succeeds although messages may be lost, it warns on the console.
   *
   * @throws {PeersterError} `HANDOVER_FAILED` if a message that was sent through this node is not on its disk, and no
   *   other node has ever confirmed it, unless this node is the last to stop. The acknowledgment may only be late, even
   *   after `awaitConverged`, so publishing the message again can create a duplicate. To avoid the failure for broadcasts,
   *   send with `minReplicas: 2`, which waits for an acknowledgment. `CLOSED` if the node is not running, or if a crash or
   *   a pause cuts the handover short.
   */
  async shutdown(options: CallOptions = {}): Promise<void> {
    const { notes } = await (this.lifecycle.shutdown?.(options) ?? this.rpc.shutdown({}, options));
    warnAbout(notes);
  }

  /**
   * Keeps the fixtures of `peerster/vitest` from failing the test if this node exits by itself. It does not require an
   * exit.
   *
   * You can call it before or after the exit. It lasts across restarts, and if a test calls it, until that test ends.
   * `kill`, `restart`, `shutdown` and injected faults do not need it.
   * `network.node('*').expectExit()` applies to all nodes and to their server.
   */
  expectExit(): void {
    if (!this.isExitExpected) Node.onExitExpected?.(this);
    this.isExitExpected = true;
  }

  /**
   * Stops the node abruptly. A node of a network crashes, and a process from `startNode` receives SIGKILL.
   *
   * @throws {PeersterError} `INVALID_STATE` if the node is already down, or `UNSUPPORTED` for a standalone node that
   *   this client did not start.
   */
  async kill(options: CallOptions = {}): Promise<void> {
    await this.lifecycle.kill(options);
  }

  /**
   * Restarts the node, killing it first if it is running. Like a real process, the node keeps its persistent storage
   * but loses its in-memory state, unless `keepMemory` is set.
   *
   * Concurrent calls of `kill`, `restart` and `close` take turns. A process from `startNode` keeps its program, its
   * environment, its directories and its addresses, and the restart repeats its successful `addPeer` and `join` calls,
   * except for removed peers. A node of a network on real sockets may get a new port, in which
   * case `gossipAddress` is updated.
   *
   * @throws {PeersterError} `UNSUPPORTED` for a standalone node that this client did not start, or if the node does not
   *   support `keepMemory`. A running node then keeps running.
   */
  async restart(options: RestartOptions = {}): Promise<void> {
    this.identity.gossipAddress = (await this.lifecycle.restart(options)) || this.identity.gossipAddress;
    for (const listener of this.connection.restartListeners ?? []) listener();
  }

  private requireIdentity(field: keyof NodeIdentity): string {
    const value = this.identity[field];
    if (!value) throw invalidStateError(`the node's ${field} is not known yet; call "await node.info()" first`);
    return value;
  }

  private formatWatch(): string {
    return formatObject('Watch', { node: this.identity.name, address: this.address });
  }
}
