// Passive monitoring of external nodes, which have no API to query. Each datagram is decoded once and updates the
// inferred state of its sender and receiver: rumors, version vectors and routes. The packets are also translated into
// the events that a built-in node would emit.

import { toHex } from '../../../core/hashing/hash.js';
import { createContent, textOf } from '../../../core/protocol/content.js';
import type { DropReason, Match, NodeEvent } from '../../../core/protocol/events.js';
import {
  type Dialect,
  isRumor,
  isStatusPacket,
  type Packet,
  type Rumor,
  rumor,
  type SearchReply,
  statusOf,
} from '../../../core/protocol/packet.js';
import { NO_PEER, type Peer } from '../../../core/protocol/peer.js';
import { decode, unbundle, type WirePacket } from '../../../wire/codec.js';
import { keepCourseFields } from '../../../wire/course-fields.js';
import { Reassembler } from '../../../wire/fragments.js';
import { counterLabelOf } from '../../../wire/packet-counters.js';
import { withoutStatusExtensions } from '../../../wire/status-message.js';
import type { SocketAddress } from '../../scenario/programs/courses/course.js';
import type { Engine } from '../engine.js';
import type { DatagramObserver, NetworkObservers, ObservedDatagram, PacketObserver } from '../network-observer.js';
import type { ExternalNodeRecord } from './external-node.js';
import { type Arrival, type InferredState, TrafficInferredState } from './inferred-state.js';
import {
  MessageTable,
  OutputInferredState,
  type SelfReportContext,
  type SelfReportedState,
} from './self-reported-state.js';

/** The inferred state and the `ExternalNodeRecord` of one external node instance. */
interface TrackedInstance<State extends InferredState> {
  readonly state: State;
  readonly record: ExternalNodeRecord;
}

/**
 * Infers the state of external nodes from their traffic or their own reports, and keeps each node's
 * `ExternalNodeRecord` up to date. Network observers receive the same notifications as for built-in nodes, except for
 * coin flips and IN SYNC events, which traffic does not reveal. Traffic is decoded only after the first packet observer
 * is added.
 */
export class TrafficInference implements PacketObserver {
  private readonly table = new MessageTable();
  /** Nodes that report their own messages, by node index. */
  private readonly selfReporting = new Map<number, TrackedInstance<SelfReportedState>>();
  /** Nodes whose state is inferred from their packets, by node index. */
  private readonly trafficInferred = new Map<number, TrackedInstance<TrafficInferredState>>();
  private readonly payloads = new PayloadCache();
  private decoder: TrafficDecoder | undefined;

  constructor(
    private readonly network: Pick<Engine, 'names' | 'find'>,
    /** The links of the proxy or the simulator. `addressOf` must always return the same object for the same address. */
    private readonly links: {
      addressOf(node: number, seenBy: number): SocketAddress | undefined;
      observe?(observer: DatagramObserver): unknown;
    },
    private readonly observers: NetworkObservers,
  ) {}

  /** Adds an observer of decoded packets. Returns a function that removes the observer. */
  observePackets(observer: PacketObserver): () => void {
    if (this.decoder === undefined) {
      this.decoder = new TrafficDecoder((name) => this.network.find(name) !== undefined);
      this.links.observe?.(this.decoder);
    }
    return this.decoder.add(observer);
  }

  /**
   * Starts tracking a new instance of an external node. The state is inferred from output lines that match
   * `deliveryPattern`, or from traffic if there is no pattern.
   */
  inferState(node: number, record: ExternalNodeRecord, deliveryPattern?: string): InferredState {
    if (deliveryPattern !== undefined)
      return this.trackSelfReported(
        node,
        record,
        (tracked) => new OutputInferredState(tracked, new RegExp(deliveryPattern)),
      );
    if (this.trafficInferred.size === 0) this.observePackets(this);
    const state = new TrafficInferredState(this.nameOf(node), (origin, id, arrival) =>
      this.accept(node, record, rumor(origin, id, this.payloads.get(origin, id)), arrival),
    );
    state.inheritSubmissions(this.trafficInferred.get(node)?.state);
    this.trafficInferred.set(node, { state, record });
    return state;
  }

  /** Starts tracking a new instance of a self-reporting node, with the state that `create` returns. */
  trackSelfReported<State extends SelfReportedState>(
    node: number,
    record: ExternalNodeRecord,
    create: (tracked: SelfReportContext) => State,
  ): State {
    const onAccepted: SelfReportContext['onAccepted'] = (...accepted) => this.accept(node, record, ...accepted);
    const state = create({ table: this.table, node, name: this.nameOf(node), onAccepted });
    if (this.selfReporting.size === 0) this.links.observe?.({ arrived: (...datagram) => this.onDatagram(...datagram) });
    state.inheritSubmissions(this.selfReporting.get(node)?.state);
    this.selfReporting.set(node, { state, record });
    return state;
  }

  sent(packet: Packet, { at, from, to, bytes }: ObservedDatagram): void {
    if (isRumor(packet)) this.payloads.add(packet, packet.origin === this.nameOf(from));
    const { state, record } = this.trafficInferred.get(from) ?? {};
    if (state === undefined || record === undefined) return;
    record.counters.countOut(counterLabelOf(packet), bytes.length);
    if (packet.kind === 'private' && packet.origin === state.name) record.acceptPrivate(packet, undefined, at);
    const plain = withoutStatusExtensions(packet);
    if (plain.kind === 'status') state.sentStatus(plain, at);
    const isFirst = isRumor(packet) && this.isStored(packet, from) && state.sent(packet, at);
    record.notify();
    this.emit(at, from, inferSenderEvents(packet, state.name, this.peer(to, from), isFirst));
  }

  arrived(packet: Packet, { at, from, to, bytes }: ObservedDatagram): void {
    // Cache the payload on arrival too, because corruption in transit may have changed the rumor's ID.
    if (isRumor(packet)) this.payloads.add(packet, false);
    const { state, record } = this.trafficInferred.get(to) ?? {};
    if (state === undefined || record === undefined) return;
    const via = this.links.addressOf(from, to);
    if (via !== undefined) record.addArrived(packet, state.name, via, at, bytes.length);
    const isNew = isRumor(packet) && !state.hasArrived(packet);
    if (isRumor(packet) && this.isStored(packet, from)) state.received(packet, { at, from });
    this.emit(at, to, inferReceiverEvents(packet, state.name, via ?? NO_PEER, isNew));
  }

  unreadableArrived(reason: DropReason, { at, from, to, bytes }: ObservedDatagram): void {
    const receiver = this.trafficInferred.get(to);
    if (receiver === undefined) return;
    receiver.record.counters.countDrop(reason);
    this.emit(at, to, [{ kind: 'dropped', reason, from: this.peer(from, to), bytes: bytes.length }]);
  }

  private accept(node: number, record: ExternalNodeRecord, rumor: Rumor, { from, at }: Arrival): void {
    const { origin, id } = rumor;
    record.accept(origin, id, textOf(rumor), from < 0 ? undefined : this.links.addressOf(from, node), at);
    record.notify();
    this.observers.onAccepted(at, node, origin, id, from, rumor.content);
  }

  /** Passes a delivered datagram to the receiver's state if the receiver is a self-reporting node. */
  private onDatagram(
    at: number,
    from: number,
    to: number,
    bytes: Uint8Array,
    _sent: Uint8Array,
    isAltered: boolean,
  ): void {
    const tracked = this.selfReporting.get(to);
    const via = this.links.addressOf(from, to);
    if (tracked === undefined || via === undefined || isAltered) return; // A corrupted datagram delivers no message.
    tracked.record.heardFrom(via, at);
    tracked.state.addDatagram(bytes, from, at);
  }

  /**
   * Returns whether nodes store this rumor. Route rumors that a reference node sends or originates are not stored and
   * do not consume an ID.
   */
  private isStored({ origin, kind }: Rumor, sender: number): boolean {
    return kind === 'rumor' || ![sender, this.network.find(origin)].some((node) => this.decoder?.isReference(node));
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

/**
 * Maximum total length of the cached payloads, in UTF-16 code units. This is far more than can be in flight at once.
 */
const MAX_CACHED_CHARACTERS = 64 * 2 ** 20;

/**
 * A network-wide cache of recently sent rumor payloads. The cache is needed because the Status that proves acceptance
 * comes later and contains only IDs.
 */
class PayloadCache {
  private readonly payloads = new Map<string, string>();
  private size = 0;

  /**
   * Caches a rumor's payload. An existing entry is overwritten only if the sender is the rumor's origin (`isOwn`). An
   * origin that lost its state may reuse an ID for a new payload.
   */
  add(rumor: Rumor, isOwn: boolean): void {
    const key = `${rumor.id} ${rumor.origin}`;
    const text = textOf(rumor);
    const known = this.payloads.get(key) ?? '';
    if (text === '' || text === known || (known !== '' && !isOwn)) return;
    this.payloads.delete(key);
    this.payloads.set(key, text);
    this.size += text.length - known.length;
    for (const [oldest, { length }] of this.payloads) {
      if (this.size <= MAX_CACHED_CHARACTERS) break;
      this.payloads.delete(oldest);
      this.size -= length;
    }
  }

  /** Returns a rumor's payload, or an empty string if the payload is not cached. */
  get(origin: string, id: number): string {
    return this.payloads.get(`${id} ${origin}`) ?? '';
  }
}

/** The result of decoding a datagram: its packets, or the reason why it is invalid. */
type Decoded = WirePacket | DropReason;

/**
 * Decodes datagrams for packet observers. A node's dialect is detected from its Status packets. A private message can
 * be valid in both dialects, in which case the decoder prefers the result whose destination is a node in the network.
 * Observers see a fragmented packet as one datagram, at the time of the fragment that completes it.
 */
export class TrafficDecoder implements DatagramObserver {
  /** Indexes of the nodes that have sent a Status in the reference dialect. */
  private readonly references = new Set<number>();
  /** Indexes of the nodes that have announced capabilities, and therefore use Peerster's extension fields. */
  private readonly extended = new Set<number>();
  private observers: readonly PacketObserver[] = [];
  private readonly sentFragments = new Reassembler<string>();
  private readonly arrivedFragments = new Reassembler<string>();
  private lastBytes: Uint8Array | undefined;
  private lastDecoded: Decoded = 'malformed';

  /** @param isNode Returns whether a current or former node of the network has this name. */
  constructor(private readonly isNode: (name: string) => boolean) {}

  /** Adds an observer. Returns a function that removes the observer. */
  add(observer: PacketObserver): () => void {
    this.observers = [...this.observers, observer];
    return () => void (this.observers = this.observers.filter((one) => one !== observer));
  }

  /**
   * Returns whether the node is known to use the `reference` packet encoding (see `Dialect`). A node is recognized once
   * it sends a Status with the `route` field, which the course's encoding does not have.
   */
  isReference(node: number | undefined): boolean {
    return node !== undefined && this.references.has(node);
  }

  sent(at: number, from: number, to: number, bytes: Uint8Array): void {
    const decoded = this.read(from, bytes);
    if (typeof decoded === 'object' && decoded.kind === 'fragment') {
      const whole = this.sentFragments.add(decoded, `${from} ${to}`, at);
      return whole instanceof Uint8Array ? this.sent(at, from, to, whole) : undefined;
    }
    const datagram: ObservedDatagram = { at, from, to, bytes };
    for (const observer of this.observers) {
      if (typeof decoded === 'string') observer.unreadableSent?.(decoded, datagram);
      else for (const packet of unbundle(decoded)) observer.sent?.(packet, datagram);
    }
  }

  arrived(at: number, from: number, to: number, bytes: Uint8Array, _sent: Uint8Array, isAltered: boolean): void {
    const decoded = this.read(from, bytes);
    if (typeof decoded === 'object' && decoded.kind === 'fragment') {
      // The packet ID in a fragment is a hash of the whole packet. A reassembled packet matches that hash, so it counts
      // as unaltered even if a fault corrupted one of the datagrams.
      const whole = this.arrivedFragments.add(decoded, `${from} ${to}`, at);
      return whole instanceof Uint8Array ? this.arrived(at, from, to, whole, whole, false) : undefined;
    }
    const datagram: ObservedDatagram = { at, from, to, bytes };
    for (const observer of this.observers) {
      if (typeof decoded === 'string') observer.unreadableArrived?.(decoded, datagram, isAltered);
      else for (const packet of unbundle(decoded)) observer.arrived?.(packet, datagram, isAltered);
    }
  }

  /** Decodes a datagram. The last result is cached because most datagrams arrive immediately after they are sent. */
  private read(from: number, bytes: Uint8Array): Decoded {
    if (bytes === this.lastBytes) return this.lastDecoded;
    const decoded = this.decode(from, bytes);
    const status = typeof decoded === 'object' && isStatusPacket(decoded) ? statusOf(decoded) : undefined;
    if (status?.dialect === 'reference') this.references.add(from);
    if (status?.capabilities) this.extended.add(from);
    this.lastBytes = bytes;
    this.lastDecoded = decoded;
    return decoded;
  }

  private decode(from: number, bytes: Uint8Array): Decoded {
    const dialect: Dialect = this.references.has(from) ? 'reference' : 'course';
    const decoded = decode(bytes, dialect);
    if (typeof decoded === 'string') {
      // A node without capabilities may use the number of an extension field for its own purposes.
      const course = this.extended.has(from) || decoded === 'oversize' ? bytes : keepCourseFields(bytes);
      if (course === bytes) return decoded;
      return course.length === 0 ? 'unknown-kind' : this.decode(from, course);
    }
    if (decoded.kind !== 'private' || this.isNode(decoded.destination)) return decoded;
    // Try the other dialect. A node that supports both dialects uses the dialect of the next hop, and the packet does
    // not indicate which one that is.
    const other = decode(bytes, dialect === 'course' ? 'reference' : 'course');
    return typeof other === 'object' && other.kind === 'private' && this.isNode(other.destination) ? other : decoded;
  }
}

const EMPTY: readonly NodeEvent[] = [];

/** Returns the events implied by a node sending a packet to `to`. `isFirst` is true for a newly published rumor. */
function inferSenderEvents(packet: Packet, name: string, to: Peer, isFirst: boolean): readonly NodeEvent[] {
  if (packet.kind === 'private' && packet.origin === name)
    return [{ kind: 'client', content: createContent(packet.text), destination: packet.destination }];
  if (!isRumor(packet)) return EMPTY;
  const mongering: NodeEvent = { kind: 'mongering', rumor: packet, to };
  if (!isFirst || packet.kind === 'routeRumor') return [mongering];
  return [{ kind: 'client', content: packet.content, destination: undefined }, mongering];
}

/** Returns the events implied by a node receiving a packet. `isNew` is true for a rumor that has not arrived before. */
function inferReceiverEvents(packet: Packet, name: string, from: Peer, isNew: boolean): readonly NodeEvent[] {
  if (isRumor(packet)) return [{ kind: 'rumor', rumor: packet, from, isNew }];
  if (isStatusPacket(packet)) return [{ kind: 'status', status: statusOf(packet), from }];
  if (packet.kind === 'simple') return [{ kind: 'simple', message: packet, from }];
  // An external node logs a best-effort message like any other private message.
  if (packet.kind === 'private' && packet.destination === name)
    return [{ kind: 'private', message: packet.bestEffort ? { ...packet, bestEffort: false } : packet, from }];
  if (packet.kind === 'searchReply' && packet.destination === name)
    return matchesOf(packet).map((match) => ({ kind: 'found', match }));
  return EMPTY;
}

function matchesOf({ origin, results, trees }: SearchReply): Match[] {
  return [...results, ...trees].map(({ fileName, metafileHash, chunkMap, chunkCount }) => ({
    fileName,
    metahash: toHex(metafileHash),
    node: origin,
    // Reference nodes number chunks from 0.
    chunks: chunkMap.includes(0) ? chunkMap.map((chunk) => chunk + 1) : chunkMap,
    chunkCount,
  }));
}
