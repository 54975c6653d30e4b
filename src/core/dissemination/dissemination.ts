import { NOTHING } from '../collections.js';
import type { Peers } from '../peers/peers.js';
import { QUESTION_BYTES } from '../peers/strangers.js';
import type { Connections, Context, Peer } from '../protocol/context.js';
import { Capability, type Rumor, type Status, type StrategyMessage, type TreeStatus } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import type { Origin } from '../rumors/origin.js';
import type { Rumors } from '../rumors/rumors.js';
import type { Vector } from '../rumors/vector.js';

/** The parts of a node that spread rumors. */
export interface Parts {
  readonly context: Context;
  readonly settings: Settings;
  readonly peers: Peers;
  readonly rumors: Rumors;
  readonly vector: Vector;
  /** What a peer can do that has not shown it yet. Undefined where only the peer itself can say that. */
  readonly capabilitiesOf: ((peer: Peer) => number | undefined) | undefined;
  /** Undefined where a strategy cannot choose its neighbors. */
  readonly connections: Connections | undefined;
}

/** The vector as a Status for a peer of any kind; where not all of it fits, these origins first. */
export function wholeVector(parts: Parts, peer: Peer, first: readonly Origin[] = NOTHING): Status {
  return parts.vector.whole(first, statusBytesFor(parts, peer), parts.peers.dialect(peer) === 'reference');
}

/** The same with a question (X11), which a peer that reads extensions answers at once: so it shows its capabilities. Other programs skip it. */
export function questionFor(parts: Parts, peer: Peer): Status {
  return { ...wholeVector(parts, peer), challenge: parts.peers.challengeFor(peer) ?? QUESTION };
}

/** One past the last id of an origin that a peer can take which holds all below `from`. */
export function endFor({ peers }: Parts, origin: Origin, from: number, peer: Peer): number {
  return origin.endFor(from, peers.dialect(peer), peers.can(peer, Capability.signatures));
}

/** Any number but 0: what matters is what else the answer says. */
export const QUESTION = 1;

/** Bytes up to which a Status may be sent for every rumor. */
export const CHEAP_STATUS_BYTES = 4_096;

/** Bytes that the entries of a Status for a peer may take. To a stranger another Status or a short rumor can still follow. */
export function statusBytesFor({ settings, peers }: Parts, peer: Peer): number {
  const room = peers.roomFor(peer) - STATUS_HEADER_BYTES;
  return Math.min(
    settings.maxStatusBytes,
    Math.max(0, room - 2 * QUESTION_BYTES, Math.min(room, QUESTION_BYTES - STATUS_HEADER_BYTES)),
  );
}

/**
 * A stranger lacks a rumor, and may not get it yet. It answers a Status that shows the origin, as every node does, and each answer pays for more than that. So
 * it is sent as many as the rumor takes, or as it has paid for. With a long name there would be no gain.
 */
export function askStranger({ context, peers, vector }: Parts, peer: Peer, rumor: Rumor, { want }: Origin): void {
  const question = vector.alone(want);
  if (context.outbox.sizeOf(question) > QUESTION_BYTES) return;
  while (!peers.willPayFor(rumor, peer) && context.outbox.send(question, peer));
}

/** Bytes of a Status beside its entries, at the most. */
const STATUS_HEADER_BYTES = 16;

/**
 * A dissemination strategy at one node: decides which rumors go to which peers, and when. The node calls it in the step in which something happens, and
 * the strategy sends through the outbox. Users write a `Strategy`, which a `CustomStrategy` makes one of these.
 */
export interface Dissemination {
  /** Rumors that were sent to a peer again before it had acknowledged them. */
  readonly retransmissionCount: number;
  /** A rumor was issued here. */
  onOwn(rumor: Rumor): void;
  /** A new rumor came from a peer. */
  onNew(rumor: Rumor, from: Peer): void;
  /** A text came under the id of a route rumor. No vector shows which peers lack it: with the route rumor they hold the id. */
  onReplaced(rumor: Rumor, from: Peer): void;
  /** A rumor came that is known, buffered or refused: there is nothing to spread, but the sender waits for an acknowledgment. */
  onKnown(rumor: Rumor, from: Peer): void;
  /** Sends a rumor to all peers, of many to some, whichever the strategy would choose. */
  offerToAll(rumor: Rumor, except?: Peer): void;
  /** A vector came. */
  onStatus(status: Status, from: Peer): void;
  /** Tree entries came. */
  onTreeStatus?(status: TreeStatus, from: Peer): void;
  /** A strategy of a user's own has sent this. Returns whether it is for this strategy. */
  onStrategyMessage?(message: StrategyMessage, from: Peer): boolean;
  /** A peer is no neighbor any more: drop all state of it. */
  onRemoved(peer: Peer): void;
  /** The turn is over: acknowledge what came in it. */
  endTurn(): void;
  /** Called about once a second: drop state that has not been used for long. */
  tidy(): void;
  /** Whether a peer was sent the whole vector since then (ms) without having asked for it: then anti-entropy need not send it. */
  hasSentVectorSince?(since: number): boolean;
  /** A configured peer that does not answer. Anti-entropy sends to it too, so that it is up to date soon after its return. */
  missed(): Peer | undefined;
}
