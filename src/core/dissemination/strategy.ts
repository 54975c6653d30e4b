// The public API for custom dissemination strategies. A user writes a `StrategyFactory`, which receives a
// `StrategyContext` and returns the callbacks of a `Strategy`.

import type { PublicContent } from '../protocol/content.js';
import type { Peer, PeerList } from '../protocol/context.js';
import type { Status } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';

/**
 * A rumor as a custom strategy sees it. A binary message has empty `text` and its bytes in `data`, which the strategy
 * must not modify. A route rumor has empty `text` and no `data`.
 */
export interface StrategyRumor extends PublicContent {
  /** Opaque identifier of the publishing node and its epoch. Compare it with `node.origin`, not with a node name. */
  readonly origin: string;
  /** Sequence number within the origin, starting at 1. */
  readonly id: number;
}

/**
 * The callbacks of a custom dissemination strategy. All callbacks are optional. The node itself stores and acknowledges
 * rumors and repairs packet loss.
 *
 * @example
 * ```ts
 * const flood: StrategyFactory = (node) => ({
 *   onRumor(rumor, from) {
 *     for (const peer of node.peers) if (peer !== from) node.send(rumor, peer);
 *   },
 * });
 * ```
 */
export interface Strategy {
  /**
   * Called for each new rumor. `from` is the peer that sent the rumor, or undefined if this node published it.
   *
   * Each origin's rumors come in ID order, unless the module exports `order = 'any'`. The callbacks and the report's
   * delivery metrics then count a rumor when it arrives, but the node's log, its API, its version vector and the
   * `inOrder` assertion still follow ID order. The node buffers up to 8 MiB of rumors that have arrived early, and
   * rejects further ones. A strategy that is passed to `EmbeddedNode.open` as a function cannot set `order`.
   */
  onRumor?(rumor: StrategyRumor, from: Peer | undefined): void;
  /** Called when a peer sends a rumor that this node already has. */
  onDuplicate?(rumor: StrategyRumor, from: Peer): void;
  /**
   * Called when the same strategy at a peer calls `sendMessage`. Validate `content`, because it is not authenticated.
   */
  onMessage?(content: Uint8Array, from: Peer): void;
  /** Called when a peer sends a Status. The node replies to the Status automatically. */
  onStatus?(status: Status, from: Peer): void;
  /**
   * Called after a peer has become a neighbor, for example because two moving nodes have come within range. The peer
   * may have been added by the user, by its own first packet or by `connect`. Neighbors that `node.peers` already
   * contains when the strategy is created cause no call.
   */
  onPeerAdded?(peer: Peer): void;
  /** Called after a neighbor has been removed. Its `perPeer` values have already been deleted. */
  onPeerRemoved?(peer: Peer): void;
}

/** The parameter values of a custom strategy, keyed by name. */
export type StrategyParameters = Readonly<Record<string, number | string | boolean>>;

/** Creates the strategy for one node. Called once when the node starts. */
export type StrategyFactory<Parameters = StrategyParameters> = (node: StrategyContext<Parameters>) => Strategy;

/** The API through which a custom strategy observes and controls its node. */
export interface StrategyContext<Parameters = StrategyParameters> {
  readonly name: string;
  /** The `origin` of the rumors that this node publishes. It equals `name` only in the course mode. */
  readonly origin: string;
  /** This node's address. Send it in a strategy message so that other nodes can `connect` to this node. */
  readonly address: string;
  /** The configured parameter values. The module's exported `parameters` provide the defaults. */
  readonly parameters: Parameters;
  /** Current time in milliseconds, which is virtual time in an emulated network. It is constant during a callback. */
  readonly now: number;
  /**
   * Random number generator that is determined by the run's seed. Use `fork(name)` to create independent generators.
   */
  readonly random: Random;
  /**
   * The node's current neighbors, as an iterable with `length` and `at(index)`. In the default mode, discovered peers
   * that have departed are left out.
   */
  readonly peers: PeerList;
  /** Returns a random neighbor other than `except`, or undefined if there is none. */
  randomPeer(except?: Peer): Peer | undefined;
  /** Returns a peer's address, which can be sent to other nodes and passed to `connect`. */
  addressOf(peer: Peer): string;
  /**
   * Adds the node at an address as a neighbor and returns the peer. Returns undefined if the address is invalid or
   * belongs to this node, so it is safe to pass addresses from untrusted messages.
   *
   * Connecting sends no packet, so the other node learns of the connection from the first message. A real node sends at
   * most 100 bytes to the new address until it receives a response, so that attackers cannot use a membership protocol
   * to flood a third party.
   */
  connect(address: string): Peer | undefined;
  /** Removes a neighbor. The peer becomes a neighbor again if it sends another packet. */
  disconnect(peer: Peer): void;
  /** Returns the stored rumor with this origin and ID, or undefined if the node does not have it. */
  rumor(origin: string, id: number): StrategyRumor | undefined;
  /**
   * Sends a rumor to a peer. Returns false if the peer is not a neighbor, or if the peer is unvalidated and the
   * amplification limit blocks the packet.
   */
  send(rumor: StrategyRumor, to: Peer): boolean;
  /**
   * Sends up to 1,024 bytes to the same strategy at a peer. Returns false if the message cannot be sent, for example
   * because the peer runs a different strategy.
   *
   * @throws RangeError if `content` is too large.
   */
  sendMessage(content: Uint8Array, to: Peer): boolean;
  /** Calls `action` once after `ms` milliseconds. Returns a function that cancels the timer. */
  after(ms: number, action: () => void): () => void;
  /** Calls `action` every `ms` milliseconds. Returns a function that cancels the timer. */
  every(ms: number, action: () => void): () => void;
  /**
   * Records the current value of a custom metric, for example `view_size`. Call this method whenever the value changes.
   * Network reports aggregate the metric over all nodes.
   *
   * A strategy can record up to 32 metrics. A name starts with a letter and contains only letters, digits and
   * underscores, and a value is a finite number. Time series have 40 to 200 evenly spaced samples per run.
   */
  record(name: string, value: number): void;
  /**
   * Creates a store with one value per neighbor. `create` returns the initial value for a peer. The value is deleted
   * when the peer is removed.
   */
  perPeer<T>(create: (peer: Peer) => T): PerPeer<T>;
}

/** A store with one value per neighbor, created by `StrategyContext.perPeer`. */
export interface PerPeer<T> {
  get(peer: Peer): T;
  set(peer: Peer, value: T): void;
}
