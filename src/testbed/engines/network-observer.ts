// What can be watched in a network of any engine: events of its nodes, their ups and downs, and datagrams. An engine makes only what somebody wants.
import { type DropReason, EVENT_KINDS, type EventKind, type NodeEvent } from '../../core/protocol/events.js';
import type { Packet } from '../../core/protocol/packet.js';
import type { Settings } from '../../core/protocol/settings.js';
import type { SocketAddress } from '../scenario/courses/course.js';

/** The kind of a datagram, as counters name it. */
export type PacketKind = string;

/**
 * An observer of a running network. Nodes are numbers, times ms of the network's time. All methods are optional: what is left out costs
 * nothing. They must not change the network.
 */
export interface NetworkObserver {
  /** A datagram left `from` for `to`. `bytes`: without headers. `delay`: the ms it takes, or DROP. `rumors`: how many it holds. */
  onPacket?(at: number, from: number, to: number, kind: PacketKind, bytes: number, delay: number, rumors: number): void;
  /** A node has accepted a rumor. `from`: the node that delivered it; −1 where it was published. */
  onAccepted?(at: number, node: number, origin: string, id: number, from: number): void;
  onNodeChange?(at: number, node: number, change: NodeChange): void;
  onLinkChange?(at: number, a: number, b: number, isUp: boolean): void;
  /** An event of a node, of a kind that `wants` accepts. */
  onEvent?(at: number, node: number, event: NodeEvent): void;
  wants?(kind: EventKind): boolean;
}

/** `restarted`: with its memory; `restarted-without-state`: without. */
export type NodeChange =
  | 'added'
  | 'crashed'
  | 'restarted'
  | 'restarted-without-state'
  | 'paused'
  | 'resumed'
  | 'removed';

/** The list of a network's observers, called as one. */
export class NetworkObservers {
  /** Replaced, not changed, because an observer may remove itself while it is called. */
  private observers: readonly NetworkObserver[] = [];
  private readonly listeners = new Set<() => void>();
  /** What they want, as of the last change: it is asked for with every datagram. */
  private kinds: ReadonlySet<EventKind> = new Set();
  private ofPackets: readonly NetworkObserver[] = [];
  wantsAccepted = false;

  /** `onChanged`: called when the observers, and so the wanted events, have changed. */
  constructor(private readonly onChanged: () => void = () => {}) {}

  /** Returns a function that removes the observer. */
  add(observer: NetworkObserver): () => void {
    this.replace([...this.observers, observer]);
    return () => {
      if (this.observers.includes(observer)) this.replace(without(this.observers, observer));
    };
  }

  /** Calls `listener` after every call of the observers, and after every packet. Returns a function that removes it. */
  afterEach(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  get wantsPackets(): boolean {
    return this.ofPackets.length > 0 || this.listeners.size > 0;
  }

  wantedKinds(): ReadonlySet<EventKind> {
    return this.kinds;
  }

  wants(kind: EventKind): boolean {
    return this.kinds.size > 0 && this.kinds.has(kind);
  }

  onPacket(at: number, from: number, to: number, kind: PacketKind, bytes: number, delay: number, rumors: number): void {
    for (const observer of this.ofPackets) observer.onPacket?.(at, from, to, kind, bytes, delay, rumors);
    this.notifyListeners();
  }

  onAccepted(at: number, node: number, origin: string, id: number, from: number): void {
    for (const observer of this.observers) observer.onAccepted?.(at, node, origin, id, from);
    this.notifyListeners();
  }

  onNodeChange(at: number, node: number, change: NodeChange): void {
    for (const observer of this.observers) observer.onNodeChange?.(at, node, change);
    this.notifyListeners();
  }

  onLinkChange(at: number, a: number, b: number, isUp: boolean): void {
    for (const observer of this.observers) observer.onLinkChange?.(at, a, b, isUp);
    this.notifyListeners();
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
    this.ofPackets = list.filter((each) => each.onPacket !== undefined);
    this.wantsAccepted = list.some((each) => each.onAccepted !== undefined);
    this.kinds = new Set(
      EVENT_KINDS.filter((kind) => list.some((each) => each.onEvent !== undefined && each.wants?.(kind))),
    );
    this.onChanged();
  }
}

/** Removes one entry: the same observer may be there several times. */
function without(list: readonly NetworkObserver[], observer: NetworkObserver): readonly NetworkObserver[] {
  const at = list.indexOf(observer);
  return list.filter((_, place) => place !== at);
}

/** An observer of a proxy's datagrams, as bytes. Nodes are numbers, times ms of the network's time. It must not change the network. */
export interface DatagramObserver {
  /** `from` has put it on its link to `to`, which may lose it. The bytes never change, and are an object of their own for each datagram. */
  sent?(at: number, from: number, to: number, bytes: Uint8Array): void;
  /** It was handed to `to`. `sent`: the object of `sent`. `isAltered`: a fault has made others of it; the proxy does so, too, to replace addresses. */
  arrived?(at: number, from: number, to: number, bytes: Uint8Array, sent: Uint8Array, isAltered: boolean): void;
}

/** A datagram that was seen on a link. Nodes are numbers, times ms of the network's time. */
export interface ObservedDatagram {
  readonly at: number;
  readonly from: number;
  readonly to: number;
  readonly bytes: Uint8Array;
}

/** An observer of all packets between nodes. It must not change the network. */
export interface PacketObserver {
  /** `from` put it on its link to `to`; several rumors of one datagram one after another. */
  sent?(packet: Packet, datagram: ObservedDatagram): void;
  /** It was handed to the socket of `to`. `isAltered`: on its way it has become another one. */
  arrived?(packet: Packet, datagram: ObservedDatagram, isAltered: boolean): void;
  /** A datagram that no node may send. */
  unreadableSent?(reason: DropReason, datagram: ObservedDatagram): void;
  unreadableArrived?(reason: DropReason, datagram: ObservedDatagram, isAltered: boolean): void;
}

/** An observer of a whole run: of every datagram, as bytes, and of what else happens once the network is up. */
export interface RunObserver extends DatagramObserver, NetworkObserver {
  /** Is called once, when the network is closed. */
  close?(): void;
}

/** Creates an observer before the first datagram. Throws INVALID_REQUEST where it cannot write its files. */
export type RunObserverFactory = (nodes: ObservedNodes) => RunObserver;

/** Observers of the traffic between nodes, from the first datagram on. */
export interface TrafficObservers {
  readonly packetObservers?: readonly PacketObserver[];
  readonly datagramObservers?: readonly DatagramObserver[];
}

/** Facts on the nodes for observers of traffic, also on nodes that join later. */
export interface ObservedNodes {
  nameOf(node: number): string;
  settingsOf(node: number): Settings;
  isSimple(node: number): boolean;
  /** Converts a time of the network into ms since 1970. */
  wall(at: number): number;
  /** The real address of the gossip socket, or the last one. */
  addressOf(node: number): SocketAddress | undefined;
}

/** Is called before the first datagram. */
export type TrafficObserverFactory = (nodes: ObservedNodes) => TrafficObservers;
