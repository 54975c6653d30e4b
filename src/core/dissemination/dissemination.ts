// The interface between a node and its dissemination strategy, and helpers that all strategies share.
//
// `Node` calls a `Dissemination` for every rumor and Status. The implementations are `Mongering`, `Tree` and
// `CustomStrategy`. They access the rest of the node through `NodeComponents`.

import { EMPTY } from '../collections.js';
import { MAX_PROBE_BYTES } from '../peers/amplification-limiter.js';
import type { Peers } from '../peers/peers.js';
import type { Connections, Context, Peer } from '../protocol/context.js';
import { Capability, type Rumor, type Status, type StrategyMessage, type TreeStatus } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import type { Origin } from '../rumors/origin.js';
import type { RumorStore } from '../rumors/rumor-store.js';
import type { LocalVersionVector } from '../rumors/version-vector.js';

/** The components of a node that dissemination strategies and other services depend on. */
export interface NodeComponents {
  readonly context: Context;
  readonly settings: Settings;
  readonly peers: Peers;
  readonly rumors: RumorStore;
  readonly vector: LocalVersionVector;
  /**
   * Looks up the capabilities of a peer before the peer has announced them. Undefined if the host cannot provide them.
   */
  readonly capabilitiesOf: ((peer: Peer) => number | undefined) | undefined;
  /** Opens and closes links to other nodes. Undefined if the host does not let strategies choose their neighbors. */
  readonly connections: Connections | undefined;
}

/**
 * Returns the version vector as a Status that any peer can read. If the vector must be truncated, the origins in
 * `first` take priority.
 */
export function fullStatusFor(parts: NodeComponents, peer: Peer, first: readonly Origin[] = EMPTY): Status {
  return parts.vector.toSingleStatus(first, maxStatusBytesFor(parts, peer), parts.peers.dialect(peer) === 'reference');
}

/**
 * Returns a Status with the version vector and a challenge, which is a number for the peer to echo. A peer that
 * supports extensions replies immediately, and its reply reveals its capabilities. Other implementations ignore the
 * challenge (X11 in docs/reference/protocol.md).
 */
export function challengeStatusFor(parts: NodeComponents, peer: Peer): Status {
  return { ...fullStatusFor(parts, peer), challenge: parts.peers.challengeFor(peer) ?? DEFAULT_ADDRESS_CHALLENGE };
}

/**
 * Returns the end (exclusive) of the range of rumor IDs that can be sent to a peer. The range starts at `from`, the
 * first ID of the origin that the peer is missing.
 */
export function endOfSendableRange({ peers }: NodeComponents, origin: Origin, from: number, peer: Peer): number {
  return origin.sendableEnd(from, peers.dialect(peer), peers.hasCapability(peer, Capability.signatures));
}

/**
 * The challenge value to send when the only purpose is to get a reply. Any nonzero value works, because the response is
 * not checked.
 */
export const DEFAULT_ADDRESS_CHALLENGE = 1;

/** Maximum size of a Status that is cheap enough to send in response to every rumor, in bytes. */
export const MAX_CHEAP_STATUS_BYTES = 4_096;

/**
 * Returns how many bytes of version vector entries may be sent to a peer in one Status. Traffic to an unvalidated peer
 * is capped, so the result leaves room for another Status or a short rumor when possible.
 */
export function maxStatusBytesFor({ settings, peers }: NodeComponents, peer: Peer): number {
  const budget = peers.sendBudgetFor(peer) - STATUS_HEADER_BYTES;
  return Math.min(
    settings.maxStatusBytes,
    Math.max(0, budget - 2 * MAX_PROBE_BYTES, Math.min(budget, MAX_PROBE_BYTES - STATUS_HEADER_BYTES)),
  );
}

/**
 * Sends probes to an unvalidated peer until the amplification limit will allow a rumor to be sent to it.
 *
 * Such a peer may receive only a multiple of the bytes that it has sent. A probe is a small Status that shows the peer
 * that it is missing rumors. Every implementation replies to it, and the reply raises the allowance by more than the
 * probe cost. Probing stops when the expected replies will cover the rumor or the allowance runs out. No probe is sent
 * if the origin's name is so long that the probe would cost more than it gains.
 */
export function probeUnvalidatedPeer(
  { context, peers, vector }: NodeComponents,
  peer: Peer,
  rumor: Rumor,
  { want }: Origin,
): void {
  const probe = vector.withEntry(want);
  if (context.outbox.sizeOf(probe) > MAX_PROBE_BYTES) return;
  while (!peers.willAfford(rumor, peer) && context.outbox.send(probe, peer));
}

/** Maximum size of a Status without its entries, in bytes. */
const STATUS_HEADER_BYTES = 16;

/**
 * A dissemination strategy at one node. It decides which rumors are sent to which peers, and when.
 *
 * The node calls these methods synchronously as events occur, and the strategy sends packets through the outbox. Users
 * implement the simpler `Strategy` interface, which `CustomStrategy` adapts to this one.
 */
export interface Dissemination {
  /** Number of times that a rumor was resent to a peer that had not acknowledged it yet. */
  readonly retransmissionCount: number;
  /** Called when this node publishes a rumor. */
  onPublished(rumor: Rumor): void;
  /** Called when a new rumor arrives from a peer. */
  onNew(rumor: Rumor, from: Peer): void;
  /**
   * Called when a message replaces a route rumor (a rumor without a payload) that has the same ID. Version vectors
   * contain only IDs, so anti-entropy cannot detect that a peer is missing this message.
   */
  onReplaced(rumor: Rumor, from: Peer): void;
  /**
   * Called for a duplicate, buffered or rejected rumor. The rumor is not forwarded, but its sender expects an
   * acknowledgment.
   */
  onKnown(rumor: Rumor, from: Peer): void;
  /** Offers a rumor to all peers, up to a limit, regardless of the strategy's own choice of peers. */
  offerToAll(rumor: Rumor, except?: Peer): void;
  /** Called when a Status arrives from a peer. */
  onStatus(status: Status, from: Peer): void;
  /** Called when a peer sends the control packet of the tree strategy. */
  onTreeStatus?(status: TreeStatus, from: Peer): void;
  /**
   * Called when a message from a peer's custom strategy arrives. Returns whether the message is addressed to this
   * strategy.
   */
  onStrategyMessage?(message: StrategyMessage, from: Peer): boolean;
  /** Called when a peer is removed. The strategy must discard all state for that peer. */
  onPeerRemoved(peer: Peer): void;
  /** Called at the end of an event-loop iteration to acknowledge the rumors that arrived during the iteration. */
  endIteration(): void;
  /**
   * Discards state that has been idle for a long time. Called once per anti-entropy period, and never if anti-entropy
   * is disabled.
   */
  prune(): void;
  /**
   * Returns whether the strategy has sent the full version vector on its own initiative since time `since`, in
   * milliseconds. If so, anti-entropy skips its next exchange.
   */
  hasSentVectorSince?(since: number): boolean;
  /**
   * Returns a configured peer that has stopped responding, if any. Anti-entropy sends this peer additional Statuses, so
   * that the peer catches up quickly once it is back online.
   */
  findSilentPeer(): Peer | undefined;
}
