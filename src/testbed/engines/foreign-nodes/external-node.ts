// The testbed's model of an external node, which has no Peerster API to query.
//
// `ExternalNode` is the base class for one instance. It publishes messages through the program's client and parses the
// program's output, which is the only source for some events, for example a completed download or a finished search.
// `ExternalNodeRecord` reconstructs the log, peers, routes and counters that NodeService reports for the node.
import { setMaxListeners } from 'node:events';
import { toHex } from '../../../core/hashing/hash.js';
import { createContent } from '../../../core/protocol/content.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { NodeEvent } from '../../../core/protocol/events.js';
import {
  type Packet,
  type PrivateMessage,
  routeRumor,
  rumor,
  type SearchReply,
  type SimpleMessage,
  simple,
} from '../../../core/protocol/packet.js';
import { validateMessageText } from '../../../core/protocol/validation.js';
import { MessageLog } from '../../../core/rumors/log.js';
import type { Route } from '../../../core/unicast/routing-table.js';
import { type ParsedLine, parseLine } from '../../../node/logging/line-reader.js';
import { parseAddress } from '../../../system/address.js';
import { counterLabelOf, PacketCounters } from '../../../wire/packet-counters.js';
import type { ClientCall, ClientPlaceholder } from '../../scenario/programs/commands.js';
import type { Time } from '../time.js';
import type { InferredState, SubmittedMessage } from './inferred-state.js';

/** The properties of an external node instance that are fixed when the instance starts. */
export type ExternalNodeInit = Pick<
  ExternalNode,
  'name' | 'incarnationId' | 'gossipAddress' | 'startTime' | 'directory' | 'inferredState' | 'record' | 'clientTimeout'
>;

/** The working directory, client timeout and `ExternalNodeRecord` of an external node instance. */
export type ExternalNodeEnvironment = Pick<ExternalNodeInit, 'directory' | 'clientTimeout' | 'record'>;

/**
 * One instance of an external node, with its inferred state, output and client. Subclasses define how the program is
 * controlled.
 */
export abstract class ExternalNode {
  readonly name: string;
  /** Identifier of the instance's log. Every instance starts a new log and therefore has a new incarnation. */
  readonly incarnationId: string;
  readonly gossipAddress: string;
  /** Start time, in milliseconds since the Unix epoch. */
  readonly startTime: number;
  /** Working directory, which contains the `_SharedFiles` and `_Downloads` directories. */
  readonly directory: string;
  readonly inferredState: InferredState;
  readonly record: ExternalNodeRecord;
  /** Timeout for one invocation of the program's client, in milliseconds. */
  readonly clientTimeout: number;
  /**
   * Reason for an unexpected exit, including the last output lines. Undefined if the node is running or the testbed
   * stopped it.
   */
  failure: string | undefined;
  /** Whether the process was killed from outside, possibly by the out-of-memory killer. */
  wasKilled = false;
  /** The messages that are on their way to the program. */
  readonly backlog = new SubmissionBacklog();
  protected readonly stopController = new AbortController();
  private readonly lineListeners = new Set<(printed: ParsedLine) => void>();

  /** @param index The node's index in its network. */
  constructor(
    protected readonly network: { readonly time: Time; neighbors(node: number): { readonly size: number } },
    protected readonly index: number,
    init: ExternalNodeInit,
  ) {
    this.name = init.name;
    this.incarnationId = init.incarnationId;
    this.gossipAddress = init.gossipAddress;
    this.startTime = init.startTime;
    this.directory = init.directory;
    this.inferredState = init.inferredState;
    this.record = init.record;
    this.clientTimeout = init.clientTimeout;
    setMaxListeners(0, this.ending); // Every pending call adds a listener.
  }

  /** Aborted when the instance has stopped. */
  get ending(): AbortSignal {
    return this.stopController.signal;
  }

  /** Returns whether the client command contains the given placeholder. */
  abstract supports(placeholder: ClientPlaceholder): boolean;
  /**
   * Invokes the program's client. Throws UNSUPPORTED if the command lacks a required placeholder, and PROGRAM_FAILED if
   * the client fails.
   */
  abstract callClient(call: ClientCall): Promise<void>;
  /** Handles an event that was parsed from the program's output. */
  protected abstract onEvent(event: NodeEvent): void;
  /** Asks the program to shut down, as an interrupt from a terminal would. */
  abstract terminate(): Promise<void>;

  /**
   * Publishes a message and waits until its rumor ID is observed.
   *
   * @returns The ID, or 0 if it cannot be observed because the node is in simple mode or has no neighbors.
   * @throws PROGRAM_FAILED if the client fails or the message is not observed in time.
   * @throws CLOSED if the node stops first.
   */
  async publish(text: string): Promise<number> {
    validateMessageText(text);
    const { record, inferredState, network } = this;
    const { time } = network;
    const cancellation = new AbortController();
    const payload = record.simple ? text : inferredState.prepareMessage(text, time.now);
    const published = inferredState.waitForPublished(payload, AbortSignal.any([this.ending, cancellation.signal]));
    published.catch(() => {}); // Avoid an unhandled rejection if the program rejects the message.
    const submission = inferredState.addSubmission(payload);
    const leaveBacklog = this.backlog.add(time);
    // A client may keep running after the node has published its message.
    published.then(leaveBacklog, () => {});
    try {
      const submitting = this.submit(payload);
      // Await only if necessary. A stdio node submits synchronously, and the wait below must start at the same virtual
      // time.
      if (submitting !== undefined) await submitting;
      leaveBacklog();
      // A SimpleMessage has no ID, so its publication cannot be observed.
      if (record.simple) {
        record.publishSimple(this.name, text, time.now);
        return 0;
      }
      this.markAccepted(submission);
      return submission.dueAt === undefined ? 0 : await this.awaitId(submission, published, cancellation);
    } finally {
      leaveBacklog();
      inferredState.discardIfRejected(submission);
      cancellation.abort();
    }
  }

  /** Records that the program has accepted a message. */
  protected markAccepted(submission: SubmittedMessage): void {
    submission.acceptedAt = this.network.time.now;
    if (this.network.neighbors(this.index).size > 0) submission.dueAt = submission.acceptedAt;
  }

  /**
   * Submits a message to the program. Returns undefined if the submission completed synchronously. Throws the same
   * errors as `callClient`, or CLOSED if the node stops.
   */
  protected submit(text: string): Promise<void> | undefined {
    return this.callClient({ text });
  }

  /** Waits for the ID of a submitted message, and aborts `timeout` if the client timeout expires. */
  private async awaitId(
    submission: SubmittedMessage,
    published: Promise<number>,
    timeout: AbortController,
  ): Promise<number> {
    const { time } = this.network;
    const stopWaiting = this.beginWait();
    const cancelTimer = time.at(time.now + this.clientTimeout, () => timeout.abort());
    try {
      return await published;
    } catch {
      this.ending.throwIfAborted();
      submission.error = await this.unpublishedError(
        `${this.inferredState.missingEvidence} within ${this.clientTimeout / 1_000} s`,
      );
      throw submission.error;
    } finally {
      cancelTimer();
      stopWaiting();
    }
  }

  /**
   * Returns the error for a message that the program accepted but never published. `missing` describes what the testbed
   * expected to observe.
   */
  protected async unpublishedError(missing: string): Promise<PeersterError> {
    return new PeersterError('PROGRAM_FAILED', `${this.name}: the message was accepted, but ${missing}`);
  }

  /** Describes the requests to this node that have not succeeded, each on one line with the node's response. */
  describeFailedRequests(): readonly string[] {
    return [];
  }

  /** Calls `listener` with each parsed output line. Returns a function that removes the listener. */
  onPrinted(listener: (printed: ParsedLine) => void): () => void {
    this.lineListeners.add(listener);
    return () => void this.lineListeners.delete(listener);
  }

  /**
   * Processes the node's output lines. Updates the node's inferred state, peers and routes, and notifies listeners and
   * network observers.
   */
  addLines(lines: readonly string[]): void {
    for (const line of lines) {
      this.inferredState.addLine(line, this.network.time.now);
      const printed = parseLine(line);
      if (printed === undefined) continue;
      this.record.addPrinted(printed);
      for (const listener of this.lineListeners) listener(printed);
      const event = toNodeEvent(printed);
      if (event !== undefined) this.onEvent(event);
    }
    this.record.notify();
  }

  /**
   * Calls `listener` whenever the node's log, peers, routes or counters may have changed. Returns a function that
   * removes the listener.
   */
  onChange(listener: () => void): () => void {
    return this.record.onChange(listener);
  }

  /** Keeps virtual time advancing until the returned function is called. Does nothing in real time. */
  beginWait(): () => void {
    return () => {};
  }
}

/** Tracks the messages that wait for a client or for an earlier request. Times are in milliseconds of network time. */
class SubmissionBacklog {
  private readonly entries = new Set<{ readonly since: number }>();
  /** Time at which every earlier message will have been with the program for as long as it had waited. */
  private recoveredAt = -Infinity;

  /** Records that a message starts to wait. Returns an idempotent function that records the end of the wait. */
  add(time: Time): () => void {
    const entry = { since: time.now };
    this.entries.add(entry);
    return () => {
      if (this.entries.delete(entry)) this.recoveredAt = Math.max(this.recoveredAt, 2 * time.now - entry.since);
    };
  }

  /** Time since which the oldest message has been waiting, or Infinity if no message is waiting. */
  get waitingSince(): number {
    const [oldest] = this.entries;
    return oldest?.since ?? Infinity;
  }

  /** Reports whether a message has spent most of its time so far on its way to the program. */
  isDelayed(now: number): boolean {
    return this.entries.size > 0 || now < this.recoveredAt;
  }
}

/** Maximum number of files for which the chunk count from a search reply is stored. */
const MAX_SEARCHED_FILES = 65_536;

/** The log, peers, routes and counters of an external node instance, reconstructed from its traffic and output. */
export class ExternalNodeRecord {
  readonly log = new MessageLog();
  readonly counters = new PacketCounters();
  private readonly lastHeardAt = new Map<Peer, number | undefined>();
  private readonly routes = new Map<string, Route>();
  /** The peer list that the node printed most recently. */
  private printedPeers: readonly Peer[] | undefined;
  /** Chunk counts by metahash, from the search replies that the node has received. */
  private readonly chunkCounts = new Map<string, number>();
  private readonly listeners = new Set<() => void>();

  /** @param configured The peers that the node was started with. */
  constructor(
    readonly simple: boolean,
    private readonly configured: readonly Peer[],
  ) {
    for (const peer of configured) this.lastHeardAt.set(peer, undefined);
  }

  /**
   * Calls `listener` whenever the log, peers, routes or counters may have changed. Returns a function that removes the
   * listener.
   */
  onChange(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  notify(): void {
    for (const listener of this.listeners) listener();
  }

  /**
   * Returns the peer list that the node printed most recently. If the node has never printed one, returns its
   * configured peers and every node that has sent it a packet. `heardAt` is a network time in milliseconds.
   */
  peers() {
    const peers = this.printedPeers ?? [...this.lastHeardAt.keys()];
    return peers.map((peer) => ({
      peer,
      configured: this.configured.includes(peer),
      heardAt: this.lastHeardAt.get(peer),
    }));
  }

  /** Returns a file's chunk count according to search replies, or 0 if no reply mentioned the file. */
  chunkCount(metahash: string): number {
    return this.chunkCounts.get(metahash) ?? 0;
  }

  routeList(): readonly Route[] {
    return [...this.routes.values()];
  }

  /** Records a received packet. `name` is the receiving node's name, and `bytes` is the datagram's size. */
  addArrived(packet: Packet, name: string, via: Peer, at: number, bytes: number): void {
    this.counters.countIn(counterLabelOf(packet), bytes);
    this.heardFrom(via, at);
    if (packet.kind === 'private' && packet.destination === name) this.acceptPrivate(packet, via, at);
    if (packet.kind === 'searchReply' && packet.destination === name) this.addSearchReply(packet);
    if (packet.kind === 'simple' && this.simple && packet.originalName !== name) this.acceptSimple(packet, via, at);
    this.notify();
  }

  private addSearchReply({ results }: SearchReply): void {
    for (const { metafileHash, chunkCount } of results) {
      if (this.chunkCounts.size < MAX_SEARCHED_FILES) this.chunkCounts.set(toHex(metafileHash), chunkCount);
    }
  }

  heardFrom(peer: Peer, at: number): void {
    this.lastHeardAt.set(peer, at);
  }

  /** Records the peer list or route in a parsed output line. */
  addPrinted(printed: ParsedLine): void {
    if (printed.kind === 'peers')
      this.printedPeers = printed.peers
        .flatMap((address) => parsePeer(address) ?? [])
        .map((peer) => this.internPeer(peer));
    const nextHop = printed.kind === 'route' ? parsePeer(printed.nextHop) : undefined;
    if (printed.kind === 'route' && nextHop !== undefined) this.setRoute(printed.origin, nextHop);
  }

  /** Records a rumor that the node has accepted. `via` is undefined for the node's own rumors. */
  accept(origin: string, id: number, text: string, via: Peer | undefined, at: number): void {
    this.log.append({ kind: 'message', message: rumor(origin, id, text), receivedFrom: via, at });
    if (via !== undefined) this.setRoute(origin, via, id);
  }

  /** Records a private message that the node has received as the destination or sent as the origin. */
  acceptPrivate({ origin, text, destination }: PrivateMessage, via: Peer | undefined, at: number): void {
    const message = { kind: 'private', origin, content: createContent(text), destination } as const;
    this.log.append({ kind: 'message', message, receivedFrom: via, at });
  }

  private acceptSimple(
    { originalName: origin, contents: text }: SimpleMessage,
    via: Peer | undefined,
    at: number,
  ): void {
    const message = { kind: 'simple', origin, content: createContent(text), destination: undefined } as const;
    this.log.append({ kind: 'message', message, receivedFrom: via, at });
  }

  /**
   * Records a message published in simple mode. Traffic cannot reveal this, because a SimpleMessage has no ID and a new
   * message looks like a forwarded message.
   */
  publishSimple(name: string, text: string, at: number): void {
    this.acceptSimple(simple(name, '', text), undefined, at);
    this.notify();
  }

  /**
   * Sets the next hop to a destination. Output lines do not include a rumor ID, so `id` defaults to the ID of the
   * existing route.
   */
  private setRoute(destination: string, nextHop: Peer, id = this.routes.get(destination)?.id ?? 0): void {
    this.routes.set(destination, { destination, nextHop: this.internPeer(nextHop), id });
  }

  /** Returns the existing peer object for an address if there is one, because peers are compared by identity. */
  private internPeer({ host, port }: Peer): Peer {
    for (const peer of this.lastHeardAt.keys()) if (peer.port === port && peer.host === host) return peer;
    return { host, port };
  }
}

/**
 * Converts an output line to an event, for the event kinds that traffic does not reveal. A coin event has an empty
 * rumor because the line does not identify the rumor.
 */
function toNodeEvent(printed: ParsedLine): NodeEvent | undefined {
  if (printed.kind === 'coin') {
    const to = parsePeer(printed.to);
    return to && { kind: 'coin', heads: true, rumor: routeRumor('', 0), to };
  }
  if (printed.kind === 'in-sync') {
    const peer = parsePeer(printed.with);
    return peer && { kind: 'in-sync', with: peer };
  }
  if (printed.kind === 'downloading') return { ...printed, metahash: '' };
  if (printed.kind === 'reconstructed') return { ...printed, metahash: '' };
  return printed.kind === 'search-finished' ? { kind: 'search-finished', search: 0 } : undefined;
}

/** Parses `host:port`. Returns undefined if the address is invalid. */
function parsePeer(address: string): Peer | undefined {
  try {
    const { host, port } = parseAddress(address, 'peer');
    return { host, port };
  } catch {
    return undefined;
  }
}
