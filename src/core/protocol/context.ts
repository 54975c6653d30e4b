import type { DropReason, EventKind, NodeEvent } from './events.js';
import type { Packet, UnicastPacket } from './packet.js';
import type { Peer } from './peer.js';
import type { Random } from './random.js';
import type { Timers } from './timers.js';

export type { Connections, Peer, PeerList } from './peer.js';

/** The only way out of the core. Calls take effect at once from the core's view; the host batches them until the step ends. */
export interface Outbox {
  send(packet: Packet, to: Peer): void;
  /** Bytes of the datagram that a packet makes. */
  sizeOf(packet: Packet): number;
  /** Whether events of this kind have a listener: build an event only then. */
  wants(kind: EventKind): boolean;
  emit(event: NodeEvent): void;
}

/** The same as the parts of a node see it: strangers are sent no more than they may get. */
export interface GuardedOutbox extends Outbox {
  /** Returns whether the packet is sent. What this node's own user asks for always is. */
  send(packet: Packet, to: Peer): boolean;
}

/** Sends a packet toward its destination. Returns the neighbor that it went to, or why it was not sent. */
export interface PacketRouter {
  send(packet: UnicastPacket): Peer | DropReason;
}

/** What every part of a node gets: the node's name, the time, randomness, timers and the way out. */
export interface Context {
  readonly name: string;
  /** Monotonic milliseconds; stands still during one step. */
  readonly now: number;
  readonly random: Random;
  readonly timers: Timers;
  readonly outbox: GuardedOutbox;
}
