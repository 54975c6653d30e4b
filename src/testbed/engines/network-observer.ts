// Observer interfaces that all engines support. `NetworkObserver` receives node events, state changes and datagram
// summaries. `DatagramObserver` receives raw datagrams, and `PacketObserver` receives decoded packets. Engines produce
// only the notifications that an observer has asked for.

import type { Content } from '../../core/protocol/content.js';
import type { PeersterError } from '../../core/protocol/errors.js';
import { type DropReason, EVENT_KINDS, type EventKind, type NodeEvent } from '../../core/protocol/events.js';
import type { Packet } from '../../core/protocol/packet.js';
import type { Settings } from '../../core/protocol/settings.js';
import type { WirePacket } from '../../wire/codec.js';
import type { SocketAddress } from '../scenario/programs/courses/course.js';

/** The kind of a datagram, as named in the packet counters. */
export type PacketKind = string;

/** The contents of a datagram, in encoded form unless the emulator passes the packet as an object. */
export type SentPacket = WirePacket | Uint8Array;

/**
 * An observer of a running network. Nodes are identified by index, and times are network times in milliseconds. All
 * methods are optional, and omitted methods cost nothing. Observers must not modify the network.
 */
export interface NetworkObserver {
  /**
   * Called when a node sends a datagram, even if the datagram is then lost. A link's duplicates cause no further calls.
   *
   * @param bytes Size without IP and UDP headers.
   * @param delay Transit time of the fastest copy in milliseconds, or DROP if the link drops every copy.
   * @param messages Number of rumors in the datagram, not counting route rumors.
   * @param packet The datagram's contents. Attached nodes report them only for unicast packets, without file data.
   */
  onPacket?(
    at: number,
    from: number,
    to: number,
    kind: PacketKind,
    bytes: number,
    delay: number,
    messages: number,
    packet?: SentPacket,
  ): void;
  /** Called for a datagram that was lost because its link was removed while the datagram was in flight. */
  onPacketCut?(sentAt: number): void;
  /**
   * Called when a node accepts a rumor. `from` is the sending node, -1 at the origin, or -2 if the sender of an
   * external node's message is unknown. `content` is omitted for the retry of an earlier message.
   */
  onAccepted?(at: number, node: number, origin: string, id: number, from: number, content?: Content): void;
  /**
   * Called when a node reports a gap, in order with `onAccepted`. Also called at a restart from disk, with `isDeleted`
   * set, for the IDs that retention has deleted from the node's log. The node had accepted or skipped those rumors.
   */
  onSkipped?(at: number, node: number, origin: string, firstId: number, lastId: number, isDeleted?: boolean): void;
  onNodeChange?(at: number, node: number, change: NodeStateChange): void;
  /** Called if the process of a node on real sockets exits or hangs before it is ready. The node's state does not change. */
  onStartFailed?(node: number, error: PeersterError): void;
  /**
   * Called if a node on real sockets crashes although it no longer counts as running, for example while it leaves its
   * cluster after its removal. `Engine.failureOf` has the reason.
   */
  onLateCrash?(node: number): void;
  /** `stillCarries` is true if a link went down only because both nodes dropped each other, so datagrams still pass. */
  onLinkChange?(at: number, a: number, b: number, isUp: boolean, stillCarries?: boolean): void;
  /**
   * Called when a node is linked to `other` but does not have it as a peer, because of an AddPeer call on `other` or a
   * RemovePeer call on the node. This lasts until the node receives a packet from `other`, adds it, or restarts.
   */
  onPeerUnlisted?(at: number, node: number, other: number): void;
  /** Called for each node event whose kind `wants` accepts. */
  onEvent?(at: number, node: number, event: NodeEvent): void;
  wants?(kind: EventKind): boolean;
}

/** A change in a node's lifecycle state. `restarted` means that the node kept its in-memory state. */
export type NodeStateChange =
  'added' | 'crashed' | 'restarted' | 'restarted-without-state' | 'paused' | 'resumed' | 'removed';

/** The observers of a network. Each notification is forwarded to all interested observers. */
export class NetworkObservers {
  /** Copy-on-write list, because an observer may remove itself during a notification. */
  private observers: readonly NetworkObserver[] = [];
  private readonly listeners = new Set<() => void>();
  /** The event kinds that at least one observer wants. The set is cached because it is queried for every datagram. */
  private kinds: ReadonlySet<EventKind> = new Set();
  private packetObservers: readonly NetworkObserver[] = [];
  wantsAccepted = false;

  /** @param onChanged Called after an observer is added or removed, which may change the wanted event kinds. */
  constructor(private readonly onChanged: () => void = () => {}) {}

  /** Adds an observer. Returns a function that removes the observer. */
  add(observer: NetworkObserver): () => void {
    this.replace([...this.observers, observer]);
    return () => {
      if (this.observers.includes(observer)) this.replace(without(this.observers, observer));
    };
  }

  /**
   * Calls `listener` after every notification, including every packet. Returns a function that removes the listener.
   */
  afterEach(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  get wantsPackets(): boolean {
    return this.packetObservers.length > 0 || this.listeners.size > 0;
  }

  wantedKinds(): ReadonlySet<EventKind> {
    return this.kinds;
  }

  wants(kind: EventKind): boolean {
    return this.kinds.size > 0 && this.kinds.has(kind);
  }

  onPacket(
    at: number,
    from: number,
    to: number,
    kind: PacketKind,
    bytes: number,
    delay: number,
    messages: number,
    packet?: SentPacket,
  ): void {
    for (const observer of this.packetObservers)
      observer.onPacket?.(at, from, to, kind, bytes, delay, messages, packet);
    this.notifyListeners();
  }

  onPacketCut(sentAt: number): void {
    for (const observer of this.packetObservers) observer.onPacketCut?.(sentAt);
  }

  onAccepted(at: number, node: number, origin: string, id: number, from: number, content?: Content): void {
    for (const observer of this.observers) observer.onAccepted?.(at, node, origin, id, from, content);
    this.notifyListeners();
  }

  onSkipped(at: number, node: number, origin: string, firstId: number, lastId: number, isDeleted = false): void {
    for (const observer of this.observers) observer.onSkipped?.(at, node, origin, firstId, lastId, isDeleted);
    this.notifyListeners();
  }

  onNodeChange(at: number, node: number, change: NodeStateChange): void {
    for (const observer of this.observers) observer.onNodeChange?.(at, node, change);
    this.notifyListeners();
  }

  onLateCrash(node: number): void {
    for (const observer of this.observers) observer.onLateCrash?.(node);
  }

  onStartFailed(node: number, error: PeersterError): void {
    for (const observer of this.observers) observer.onStartFailed?.(node, error);
    this.notifyListeners();
  }

  onLinkChange(at: number, a: number, b: number, isUp: boolean, stillCarries?: boolean): void {
    for (const observer of this.observers) observer.onLinkChange?.(at, a, b, isUp, stillCarries);
    this.notifyListeners();
  }

  onPeerUnlisted(at: number, node: number, other: number): void {
    for (const observer of this.observers) observer.onPeerUnlisted?.(at, node, other);
  }

  onEvent(at: number, node: number, event: NodeEvent): void {
    for (const observer of this.observers) if (observer.wants?.(event.kind)) observer.onEvent?.(at, node, event);
    this.notifyListeners();
  }

  private notifyListeners(): void {
    if (this.listeners.size > 0) for (const listener of this.listeners) listener();
  }

  private replace(list: readonly NetworkObserver[]): void {
    this.observers = list;
    this.packetObservers = list.filter((each) => each.onPacket !== undefined);
    this.wantsAccepted = list.some((each) => each.onAccepted !== undefined);
    this.kinds = new Set(
      EVENT_KINDS.filter((kind) => list.some((each) => each.onEvent !== undefined && each.wants?.(kind))),
    );
    this.onChanged();
  }
}

/** Returns the list without the first occurrence of `observer`, which may be registered more than once. */
function without(list: readonly NetworkObserver[], observer: NetworkObserver): readonly NetworkObserver[] {
  const at = list.indexOf(observer);
  return list.filter((_, position) => position !== at);
}

/**
 * An observer of raw datagrams. Nodes are identified by index, and times are network times in milliseconds. Observers
 * must not modify the network.
 */
export interface DatagramObserver {
  /**
   * Called when a node sends a datagram, even if the datagram is then lost. `bytes` is immutable and is a distinct
   * object for each datagram.
   */
  sent?(at: number, from: number, to: number, bytes: Uint8Array): void;
  /**
   * Called when a datagram is delivered.
   *
   * @param sent The object that was passed to `sent`. It differs from `bytes` after corruption or address rewriting.
   * @param isAltered Whether a fault corrupted the datagram.
   */
  arrived?(at: number, from: number, to: number, bytes: Uint8Array, sent: Uint8Array, isAltered: boolean): void;
}

/** A datagram observed on a link. `from` and `to` are node indexes, and `at` is a network time in milliseconds. */
export interface ObservedDatagram {
  readonly at: number;
  readonly from: number;
  readonly to: number;
  readonly bytes: Uint8Array;
}

/** An observer of the decoded packets between nodes. Observers must not modify the network. */
export interface PacketObserver {
  /** Called when a node sends a packet. A bundle causes one call per packet. */
  sent?(packet: Packet, datagram: ObservedDatagram): void;
  /**
   * Called when a packet is delivered to the receiver's socket. `isAltered` is true if a fault corrupted the datagram.
   */
  arrived?(packet: Packet, datagram: ObservedDatagram, isAltered: boolean): void;
  /** Called when a node sends a datagram that cannot be decoded. */
  unreadableSent?(reason: DropReason, datagram: ObservedDatagram): void;
  unreadableArrived?(reason: DropReason, datagram: ObservedDatagram, isAltered: boolean): void;
}

/**
 * An observer of a whole run. It receives every raw datagram, and all other notifications after the network has
 * started.
 */
export interface RunObserver extends DatagramObserver, NetworkObserver {
  /** Called once when the network is closed. */
  close?(): void;
}

/**
 * Creates a run observer before the first datagram is sent. Throws INVALID_REQUEST if the observer cannot write its
 * files.
 */
export type RunObserverFactory = (nodes: ObservedNodeInfo) => RunObserver;

/** The traffic observers to install before the first datagram is sent. */
export interface TrafficObservers {
  readonly packetObservers?: readonly PacketObserver[];
  readonly datagramObservers?: readonly DatagramObserver[];
}

/** Provides traffic observers with information about nodes, including nodes that join later. */
export interface ObservedNodeInfo {
  nameOf(node: number): string;
  settingsOf(node: number): Settings;
  isSimple(node: number): boolean;
  /** Converts a network time to milliseconds since the Unix epoch. */
  toWall(at: number): number;
  /**
   * Returns the actual address of a node's gossip socket, rather than a proxy port. May be undefined while the node is
   * down.
   */
  addressOf(node: number): SocketAddress | undefined;
}

/** Creates traffic observers. The engine calls the factory before the first datagram is sent. */
export type TrafficObserverFactory = (nodes: ObservedNodeInfo) => TrafficObservers;
