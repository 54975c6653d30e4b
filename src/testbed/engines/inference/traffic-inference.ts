// Nodes that are programs of others have no API to ask. Their datagrams pass by here, are decoded once, and change what is known of their sender and
// their receiver: rumors, vectors, routes. Events are made of them as our own nodes would emit them.
import { toHex } from '../../../core/hashing/hash.js';
import type { DropReason, Match, NodeEvent } from '../../../core/protocol/events.js';
import {
  type Dialect,
  hasVersionVector,
  type Packet,
  type Rumor,
  rumor,
  type SearchReply,
} from '../../../core/protocol/packet.js';
import { NO_PEER, type Peer } from '../../../core/protocol/peer.js';
import { type Bundle, decode, unbundle } from '../../../wire/codec.js';
import { counterLabelOf } from '../../../wire/packet-counters.js';
import type { Engine } from '../engine.js';
import type { ExternalNodeRecord } from '../external-node.js';
import type { DatagramObserver, NetworkObservers, ObservedDatagram, PacketObserver } from '../network-observer.js';
import type { UdpProxy } from '../sockets/proxy/udp-proxy.js';
import { type HeldTexts, PrintedTexts, type TextHolder, TextTable } from './held-texts.js';
import { type Arrival, type ExternalState, InferredNode } from './inferred-node.js';

/** What is known of one instance of an external node. */
interface Known<State extends ExternalState> {
  readonly state: State;
  readonly record: ExternalNodeRecord;
}

/**
 * Decodes the traffic of a network once it is observed, and infers the state of external nodes from it, or from what they say that they hold. Their records are
 * kept, and observers of the network get what nodes of this program report themselves: acceptances and events. Traffic does not show coins and IN SYNC.
 */
export class TrafficInference implements PacketObserver {
  private readonly table = new TextTable();
  /** The nodes that say what they hold, and those whose packets show it. */
  private readonly holders = new Map<number, Known<HeldTexts>>();
  private readonly senders = new Map<number, Known<InferredNode>>();
  private readonly texts = new SentTexts();
  private decoder: TrafficDecoder | undefined;

  constructor(
    private readonly network: Pick<Engine, 'names' | 'find'>,
    /** Those of a proxy or a simulator. Their addresses are always the same object for the same address. */
    private readonly links: Pick<UdpProxy, 'addressOf'> & { observe?(observer: DatagramObserver): unknown },
    private readonly observers: NetworkObservers,
  ) {}

  /** Returns a function that removes the observer. */
  observePackets(observer: PacketObserver): () => void {
    if (this.decoder === undefined) {
      this.decoder = new TrafficDecoder((name) => this.network.find(name) !== undefined);
      this.links.observe?.(this.decoder);
    }
    return this.decoder.add(observer);
  }

  /** Begins an instance of an external node. From now on observers get what its traffic or its lines show, and its record is kept. */
  inferState(node: number, record: ExternalNodeRecord, holds?: string): ExternalState {
    if (holds !== undefined)
      return this.holdTexts(node, record, (holder) => new PrintedTexts(holder, new RegExp(holds)));
    if (this.senders.size === 0) this.observePackets(this);
    const state = new InferredNode(this.nameOf(node), (origin, id, arrival) =>
      this.accept(node, record, rumor(origin, id, this.texts.get(origin, id)), arrival),
    );
    this.senders.set(node, { state, record });
    return state;
  }

  /** The same for one that says in its own way what it holds. */
  holdTexts<Held extends HeldTexts>(
    node: number,
    record: ExternalNodeRecord,
    create: (holder: TextHolder) => Held,
  ): Held {
    const onAccepted: TextHolder['onAccepted'] = (...accepted) => this.accept(node, record, ...accepted);
    const state = create({ table: this.table, node, name: this.nameOf(node), onAccepted });
    if (this.holders.size === 0) this.links.observe?.({ arrived: (...datagram) => this.onDatagram(...datagram) });
    this.holders.set(node, { state, record });
    return state;
  }

  sent(packet: Packet, { at, from, to, bytes }: ObservedDatagram): void {
    if (packet.kind === 'rumor') this.texts.add(packet, packet.origin === this.nameOf(from));
    const { state, record } = this.senders.get(from) ?? {};
    if (state === undefined || record === undefined) return;
    record.counters.countOut(counterLabelOf(packet), bytes.length);
    if (packet.kind === 'private' && packet.origin === state.name) record.acceptPrivate(packet, undefined, at);
    if (hasVersionVector(packet)) state.sentStatus(packet, at);
    const isFirst = packet.kind === 'rumor' && this.isKept(packet, from) && state.sent(packet, at);
    record.notify();
    this.emit(at, from, inferSenderEvents(packet, state.name, this.peer(to, from), isFirst));
  }

  arrived(packet: Packet, { at, from, to, bytes }: ObservedDatagram): void {
    if (packet.kind === 'rumor') this.texts.add(packet, false); // it may be damaged, with another id
    const { state, record } = this.senders.get(to) ?? {};
    if (state === undefined || record === undefined) return;
    const via = this.links.addressOf(from, to);
    if (via !== undefined) record.addArrived(packet, state.name, via, at, bytes.length);
    const isNew = packet.kind === 'rumor' && !state.hasArrived(packet);
    if (packet.kind === 'rumor' && this.isKept(packet, from)) state.received(packet, { at, from });
    this.emit(at, to, inferReceiverEvents(packet, state.name, via ?? NO_PEER, isNew));
  }

  unreadableArrived(reason: DropReason, { at, from, to, bytes }: ObservedDatagram): void {
    const receiver = this.senders.get(to);
    if (receiver === undefined) return;
    receiver.record.counters.countDrop(reason);
    this.emit(at, to, [{ kind: 'dropped', reason, from: this.peer(from, to), bytes: bytes.length }]);
  }

  private accept(node: number, record: ExternalNodeRecord, { origin, id, text }: Rumor, { from, at }: Arrival): void {
    record.accept(origin, id, text, from < 0 ? undefined : this.links.addressOf(from, node), at);
    record.notify();
    this.observers.onAccepted(at, node, origin, id, from);
  }

  /** For the nodes that say what they hold. */
  private onDatagram(
    at: number,
    from: number,
    to: number,
    bytes: Uint8Array,
    _sent: Uint8Array,
    isAltered: boolean,
  ): void {
    const holder = this.holders.get(to);
    const via = this.links.addressOf(from, to);
    if (holder === undefined || via === undefined || isAltered) return; // a damaged one brings nothing
    holder.record.heardFrom(via, at);
    holder.state.addDatagram(bytes, from, at);
  }

  /** False for the route rumor of a reference node: it does not use up its id and is not stored. */
  private isKept({ origin, text }: Rumor, sender: number): boolean {
    return text !== '' || ![sender, this.network.find(origin)].some((node) => this.decoder?.isReference(node));
  }

  private emit(at: number, node: number, events: readonly NodeEvent[]): void {
    for (const event of events) this.observers.onEvent(at, node, event);
  }

  private nameOf(node: number): string {
    return this.network.names[node] as string;
  }

  private peer(node: number, seenBy: number): Peer {
    return this.links.addressOf(node, seenBy) ?? NO_PEER;
  }
}

/** UTF-16 units of texts that are remembered: far more than are on their way at a time. */
const MOST_CHARACTERS = 64 * 2 ** 20;

/** The texts of the rumors that were on their way last: a Status shows only ids, and comes later. The records of all nodes share them. */
class SentTexts {
  private readonly texts = new Map<string, string>();
  private size = 0;

  /** `isOwn`: by the word of the origin, which may have lost its memory and begun with its ids anew. */
  add({ origin, id, text }: Rumor, isOwn: boolean): void {
    const key = `${id} ${origin}`;
    const known = this.texts.get(key) ?? '';
    if (text === '' || text === known || (known !== '' && !isOwn)) return;
    this.texts.delete(key);
    this.texts.set(key, text);
    this.size += text.length - known.length;
    for (const [oldest, { length }] of this.texts) {
      if (this.size <= MOST_CHARACTERS) break;
      this.texts.delete(oldest);
      this.size -= length;
    }
  }

  /** Empty where it is forgotten. */
  get(origin: string, id: number): string {
    return this.texts.get(`${id} ${origin}`) ?? '';
  }
}

/** What decoding a datagram gives. */
type Decoded = Packet | Bundle | DropReason;

/**
 * Decodes the traffic of a proxy for observers. The dialect of a node is known from its Statuses. Of the two forms of a private message the
 * one counts whose destination is a node of the network.
 */
export class TrafficDecoder implements DatagramObserver {
  /** Nodes that have shown to be reference nodes. */
  private readonly references = new Set<number>();
  private observers: readonly PacketObserver[] = [];
  private lastBytes: Uint8Array | undefined;
  private lastDecoded: Decoded = 'malformed';

  /** `isNode`: whether a node of the network has or had this name. */
  constructor(private readonly isNode: (name: string) => boolean) {}

  /** Returns a function that removes the observer. */
  add(observer: PacketObserver): () => void {
    this.observers = [...this.observers, observer];
    return () => void (this.observers = this.observers.filter((one) => one !== observer));
  }

  /** Whether the node has shown that it is a reference node. */
  isReference(node: number | undefined): boolean {
    return node !== undefined && this.references.has(node);
  }

  sent(at: number, from: number, to: number, bytes: Uint8Array): void {
    const decoded = this.read(from, bytes);
    const datagram: ObservedDatagram = { at, from, to, bytes };
    for (const observer of this.observers) {
      if (typeof decoded === 'string') observer.unreadableSent?.(decoded, datagram);
      else for (const packet of unbundle(decoded)) observer.sent?.(packet, datagram);
    }
  }

  arrived(at: number, from: number, to: number, bytes: Uint8Array, _sent: Uint8Array, isAltered: boolean): void {
    const decoded = this.read(from, bytes);
    const datagram: ObservedDatagram = { at, from, to, bytes };
    for (const observer of this.observers) {
      if (typeof decoded === 'string') observer.unreadableArrived?.(decoded, datagram, isAltered);
      else for (const packet of unbundle(decoded)) observer.arrived?.(packet, datagram, isAltered);
    }
  }

  /** Most datagrams arrive at once, so the last result is cached. */
  private read(from: number, bytes: Uint8Array): Decoded {
    if (bytes === this.lastBytes) return this.lastDecoded;
    const decoded = this.decode(from, bytes);
    if (typeof decoded === 'object' && decoded.kind === 'status' && decoded.route !== undefined)
      this.references.add(from);
    this.lastBytes = bytes;
    this.lastDecoded = decoded;
    return decoded;
  }

  private decode(from: number, bytes: Uint8Array): Decoded {
    const dialect: Dialect = this.references.has(from) ? 'reference' : 'course';
    const decoded = decode(bytes, dialect);
    if (typeof decoded === 'string' || decoded.kind !== 'private' || this.isNode(decoded.destination)) return decoded;
    // A node that knows both forms writes for its next hop, and the packet does not show which.
    const other = decode(bytes, dialect === 'course' ? 'reference' : 'course');
    return typeof other === 'object' && other.kind === 'private' && this.isNode(other.destination) ? other : decoded;
  }
}

const EMPTY: readonly NodeEvent[] = [];

/** The events at a node that sent a packet to `to`. `isFirst`: it is a new rumor of its own. */
function inferSenderEvents(packet: Packet, name: string, to: Peer, isFirst: boolean): readonly NodeEvent[] {
  if (packet.kind === 'private' && packet.origin === name)
    return [{ kind: 'client', text: packet.text, destination: packet.destination }];
  if (packet.kind !== 'rumor') return EMPTY;
  const mongering: NodeEvent = { kind: 'mongering', rumor: packet, to };
  if (!isFirst || packet.text === '') return [mongering];
  return [{ kind: 'client', text: packet.text, destination: undefined }, mongering];
}

/** The events at a node that receives a packet. `isNew`: it is a rumor that has not arrived before. */
function inferReceiverEvents(packet: Packet, name: string, from: Peer, isNew: boolean): readonly NodeEvent[] {
  if (packet.kind === 'rumor') return [{ kind: 'rumor', rumor: packet, from, isNew }];
  if (packet.kind === 'status') return [{ kind: 'status', status: packet, from }];
  if (packet.kind === 'simple') return [{ kind: 'simple', message: packet, from }];
  if (packet.kind === 'private' && packet.destination === name) return [{ kind: 'private', message: packet, from }];
  if (packet.kind === 'searchReply' && packet.destination === name)
    return matchesOf(packet).map((match) => ({ kind: 'found', match }));
  return EMPTY;
}

function matchesOf({ origin, results, trees }: SearchReply): Match[] {
  return [...results, ...trees].map(({ fileName, metafileHash, chunkMap, chunkCount }) => ({
    fileName,
    metahash: toHex(metafileHash),
    node: origin,
    // Those of reference nodes count from 0.
    chunks: chunkMap.includes(0) ? chunkMap.map((chunk) => chunk + 1) : chunkMap,
    chunkCount,
  }));
}
