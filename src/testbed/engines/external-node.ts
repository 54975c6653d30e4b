// An external node from outside: what it was seen to hold, what it was asked to do, and what may still be lost with it; and what only its printed
// lines show, as a file that is whole or a search that has ended.
import { setMaxListeners } from 'node:events';
import { toHex } from '../../core/hashing/hash.js';
import type { Peer } from '../../core/protocol/context.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { NodeEvent } from '../../core/protocol/events.js';
import {
  type Packet,
  type PrivateMessage,
  rumor,
  type SearchReply,
  type SimpleMessage,
  simple,
} from '../../core/protocol/packet.js';
import { validateMessageText } from '../../core/protocol/validation.js';
import { MessageLog } from '../../core/rumors/log.js';
import type { Route } from '../../core/unicast/routing-table.js';
import { type ParsedLine, parseLine } from '../../node/logging/line-reader.js';
import { parseAddress } from '../../node/udp/addresses/address.js';
import { counterLabelOf, PacketCounters } from '../../wire/packet-counters.js';
import type { ClientCall, ClientPlaceholder } from '../scenario/programs/commands.js';
import type { ExternalState } from './inference/inferred-node.js';
import type { Time } from './time.js';

/** What is known of an instance of an external node from its beginning on. */
export type ExternalNodeFacts = Pick<
  ExternalNode,
  'name' | 'incarnationId' | 'gossipAddress' | 'startTime' | 'directory' | 'inferredState' | 'record' | 'clientTimeout'
>;

/** Where an instance runs, how long its client may take, and what is written down of it. */
export type ExternalNodePlace = Pick<ExternalNodeFacts, 'directory' | 'clientTimeout' | 'record'>;

/** One instance of an external node: its inferred state, its printed lines and its client. Subclasses decide how it is driven. */
export abstract class ExternalNode {
  readonly name: string;
  /** Of positions in its log: new in each instance, because none continues the log of another one. */
  readonly incarnationId: string;
  readonly gossipAddress: string;
  /** Wall clock, ms since 1970. */
  readonly startTime: number;
  /** Where it runs: its files are in `_SharedFiles` and `_Downloads` there. */
  readonly directory: string;
  readonly inferredState: ExternalState;
  readonly record: ExternalNodeRecord;
  /** ms that a call of its client may take. */
  readonly clientTimeout: number;
  /** Why it has ended, with its last lines; undefined where the network ended it. */
  failure: string | undefined;
  /** The system may have ended it because memory was short. */
  wasKilled = false;
  protected readonly ender = new AbortController();
  private readonly lineListeners = new Set<(printed: ParsedLine) => void>();

  /** `number`: of the node in its network. */
  constructor(
    protected readonly network: { readonly time: Time; neighbors(node: number): { readonly size: number } },
    protected readonly number: number,
    facts: ExternalNodeFacts,
  ) {
    this.name = facts.name;
    this.incarnationId = facts.incarnationId;
    this.gossipAddress = facts.gossipAddress;
    this.startTime = facts.startTime;
    this.directory = facts.directory;
    this.inferredState = facts.inferredState;
    this.record = facts.record;
    this.clientTimeout = facts.clientTimeout;
    setMaxListeners(0, this.ending); // each call that waits listens
  }

  /** Aborted when it has ended. */
  get ending(): AbortSignal {
    return this.ender.signal;
  }

  /** Whether its client's command has this placeholder. */
  abstract supports(placeholder: ClientPlaceholder): boolean;
  /** Calls its client. Throws UNSUPPORTED where that lacks a placeholder, PROGRAM_FAILED. */
  abstract callClient(call: ClientCall): Promise<void>;
  /** An event that its lines show. */
  protected abstract onEvent(event: NodeEvent): void;
  /** Asks it to end, as a terminal does. */
  abstract terminate(): Promise<void>;

  /**
   * Publishes a text; returns its id, 0 in simple mode and where it has no neighbor, so that nothing can be seen. Throws PROGRAM_FAILED
   * where its client fails or no rumor with the text leaves it, CLOSED where it ends meanwhile.
   */
  async publish(text: string): Promise<number> {
    validateMessageText(text);
    const { record, inferredState, network } = this;
    const { time } = network;
    const over = new AbortController();
    const given = record.simple ? text : inferredState.give(text, time.now);
    const published = inferredState.waitForPublished(given, AbortSignal.any([this.ending, over.signal]));
    published.catch(() => {}); // the program may refuse it first
    try {
      const giving = this.give(given);
      if (giving !== undefined) await giving; // else virtual time stands still
      if (record.simple) record.publishSimple(this.name, text, time.now);
      if (record.simple || network.neighbors(this.number).size === 0) return 0; // no datagram leaves it that would show the id
      return await this.awaitId(published, over);
    } finally {
      over.abort();
    }
  }

  /** Gives it a text to publish; done at once where it returns no promise. Throws as `callClient`, and CLOSED where the node ends meanwhile. */
  protected give(text: string): Promise<void> | undefined {
    return this.callClient({ text });
  }

  /** Waits for the id of a text that it has taken, and aborts `late` where that takes too long. */
  private async awaitId(published: Promise<number>, late: AbortController): Promise<number> {
    const { time } = this.network;
    const stopWaiting = this.beginWait();
    const callOff = time.at(time.now + this.clientTimeout, () => late.abort());
    try {
      return await published;
    } catch {
      this.ending.throwIfAborted();
      throw await this.explainUnseen(`${this.inferredState.unseen} within ${this.clientTimeout / 1_000} s`);
    } finally {
      callOff();
      stopWaiting();
    }
  }

  /** The error for a text that it has taken. `missing`: what did not follow. */
  protected async explainUnseen(missing: string): Promise<PeersterError> {
    return new PeersterError('PROGRAM_FAILED', `${this.name}: the node accepted the message, but ${missing}`);
  }

  /** Calls `listener` with each parsed line. Returns a function that removes it. */
  onPrinted(listener: (printed: ParsedLine) => void): () => void {
    this.lineListeners.add(listener);
    return () => void this.lineListeners.delete(listener);
  }

  /** It has printed these lines. What they say goes to its state and record, to listeners and to the network's observers. */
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

  /** Calls `listener` after whatever may have changed something in its record. Returns a function that removes it. */
  onChange(listener: () => void): () => void {
    return this.record.onChange(listener);
  }

  /** Lets virtual time pass until the returned function is called. Real time passes by itself. */
  beginWait(): () => void {
    return () => {};
  }
}

/** Files that are remembered of the answers to searches. */
const MOST_FILES = 65_536;

/** Log, peers, routes and counters of one instance of an external node, as its traffic and its printed lines show them. */
export class ExternalNodeRecord {
  readonly log = new MessageLog();
  readonly counters = new PacketCounters();
  private readonly heard = new Map<Peer, number | undefined>();
  private readonly routes = new Map<string, Route>();
  /** As the node itself printed them last. */
  private printedPeers: readonly Peer[] | undefined;
  /** Number of chunks by metahash, from the replies to its searches. */
  private readonly chunkCounts = new Map<string, number>();
  private readonly listeners = new Set<() => void>();

  /** `configured`: the peers that it was started with. */
  constructor(
    readonly simple: boolean,
    private readonly configured: readonly Peer[],
  ) {
    for (const peer of configured) this.heard.set(peer, undefined);
  }

  /** Calls `listener` after whatever may have changed something here. Returns a function that removes it. */
  onChange(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  notify(): void {
    for (const listener of this.listeners) listener();
  }

  /** The peers that it printed last; if it prints none, those that it has heard or was started with. `heardAt`: ms of the network's time. */
  peers() {
    const peers = this.printedPeers ?? [...this.heard.keys()];
    return peers.map((peer) => ({ peer, configured: this.configured.includes(peer), heardAt: this.heard.get(peer) }));
  }

  /** Number of chunks of a file, from a reply to a search of the node; 0 without one. */
  chunkCount(metahash: string): number {
    return this.chunkCounts.get(metahash) ?? 0;
  }

  routeList(): readonly Route[] {
    return [...this.routes.values()];
  }

  /** A datagram of so many bytes brought the node a packet. `name`: its own. */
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
      if (this.chunkCounts.size < MOST_FILES) this.chunkCounts.set(toHex(metafileHash), chunkCount);
    }
  }

  heardFrom(peer: Peer, at: number): void {
    this.heard.set(peer, at);
  }

  /** The node has printed which peers it has, or by which one it reaches another node. */
  addPrinted(printed: ParsedLine): void {
    if (printed.kind === 'peers')
      this.printedPeers = printed.peers
        .flatMap((address) => parsePeer(address) ?? [])
        .map((peer) => this.internPeer(peer));
    const nextHop = printed.kind === 'route' ? parsePeer(printed.nextHop) : undefined;
    if (printed.kind === 'route' && nextHop !== undefined) this.setRoute(printed.origin, nextHop);
  }

  /** Adds a rumor that it holds. `via`: undefined for its own. */
  accept(origin: string, id: number, text: string, via: Peer | undefined, at: number): void {
    this.log.append({ kind: 'rumor', origin, id, text, destination: undefined, receivedFrom: via, at });
    if (via !== undefined) this.setRoute(origin, via, id);
  }

  /** It is the destination of a private message that came, or the origin of one that left. */
  acceptPrivate({ origin, text, destination }: PrivateMessage, via: Peer | undefined, at: number): void {
    this.log.append({ kind: 'private', origin, id: 0, text, destination, receivedFrom: via, at });
  }

  private acceptSimple(
    { originalName: origin, contents: text }: SimpleMessage,
    via: Peer | undefined,
    at: number,
  ): void {
    this.log.append({ kind: 'simple', origin, id: 0, text, destination: undefined, receivedFrom: via, at });
  }

  /** The node was given a text in simple mode. No datagram shows that: a SimpleMessage has no id, and a new one looks like a forwarded one. */
  publishSimple(name: string, text: string, at: number): void {
    this.acceptSimple(simple(name, '', text), undefined, at);
    this.notify();
  }

  /** Without an id: the node has printed it. */
  private setRoute(destination: string, nextHop: Peer, id = this.routes.get(destination)?.id ?? 0): void {
    this.routes.set(destination, { destination, nextHop: this.internPeer(nextHop), id });
  }

  /** Peers are compared by identity: the one of this address, if there is one. */
  private internPeer({ host, port }: Peer): Peer {
    for (const peer of this.heard.keys()) if (peer.port === port && peer.host === host) return peer;
    return { host, port };
  }
}

/** The event of a printed line, for kinds that no datagram shows. The rumor of a coin is not printed, so it is empty. */
function toNodeEvent(printed: ParsedLine): NodeEvent | undefined {
  if (printed.kind === 'coin') {
    const to = parsePeer(printed.to);
    return to && { kind: 'coin', heads: true, rumor: rumor('', 0, ''), to };
  }
  if (printed.kind === 'in-sync') {
    const peer = parsePeer(printed.with);
    return peer && { kind: 'in-sync', with: peer };
  }
  if (printed.kind === 'downloading') return { ...printed, metahash: '' };
  if (printed.kind === 'reconstructed') return { ...printed, metahash: '' };
  return printed.kind === 'search-finished' ? { kind: 'search-finished', search: 0 } : undefined;
}

/** Undefined for what is no address. */
function parsePeer(address: string): Peer | undefined {
  try {
    const { host, port } = parseAddress(address, 'peer');
    return { host, port };
  } catch {
    return undefined;
  }
}
