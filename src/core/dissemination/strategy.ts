import type { Peer, PeerList } from '../protocol/context.js';
import type { Rumor, Status } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';

/**
 * A dissemination strategy of the user's own: what it does when something happens at its node. Every method may be left out. The node itself stores and
 * acknowledges rumors and repairs losses.
 */
export interface Strategy {
  /** A rumor is new to the node: a peer brought it, or it was published here, and `from` is undefined. */
  onRumor?(rumor: Rumor, from: Peer | undefined): void;
  /** A peer brought a rumor that the node holds already. */
  onDuplicate?(rumor: Rumor, from: Peer): void;
  /** The same strategy at a peer has sent this by `sendMessage`. Check it: anybody can send such bytes. */
  onMessage?(content: Uint8Array, from: Peer): void;
  /** A peer has shown what it holds. The node answers by itself. */
  onStatus?(status: Status, from: Peer): void;
  /** A peer is no neighbor any more. What `perPeer` keeps of it is gone. */
  onPeerRemoved?(peer: Peer): void;
}

/** Values of parameters, by their names. */
export type StrategyParameters = Readonly<Record<string, number | string | boolean>>;

/** Creates the strategy of one node, when the node starts. */
export type StrategyFactory<Parameters = StrategyParameters> = (node: StrategyContext<Parameters>) => Strategy;

/** A node as its dissemination strategy sees it. */
export interface StrategyContext<Parameters = StrategyParameters> {
  readonly name: string;
  /** The address of this node, which others can `connect` to: a text for messages. */
  readonly address: string;
  /** What the user has chosen, and otherwise what the module exports as `parameters`. */
  readonly parameters: Parameters;
  /** ms; virtual ones in an emulated network. Stands still while a method of the strategy runs. */
  readonly now: number;
  /** Random numbers that depend on the seed of the run alone; `fork(name)` makes independent ones. */
  readonly random: Random;
  /** The neighbors. */
  readonly peers: PeerList;
  /** A random neighbor other than `except`; undefined where there is none. */
  randomPeer(except?: Peer): Peer | undefined;
  /** The address of a peer, for messages to others. */
  addressOf(peer: Peer): string;
  /**
   * Makes the node at an address a neighbor, whoever has told of it, and returns it. Undefined for this node itself, and for what is no address: anybody can
   * send such texts.
   */
  connect(address: string): Peer | undefined;
  /** Lets a neighbor go. It is one again when it sends something. */
  disconnect(peer: Peer): void;
  /** A rumor that the node holds. */
  rumor(origin: string, id: number): Rumor | undefined;
  /** Sends a rumor. Returns false where it is not sent: to a peer that is no neighbor, or has not yet shown that it is at its address. */
  send(rumor: Rumor, to: Peer): boolean;
  /** Sends up to 1,024 bytes to the same strategy at a peer. Returns false for a peer that has another strategy. */
  sendMessage(content: Uint8Array, to: Peer): boolean;
  /** Calls an action once, after so many ms. Returns what cancels it. */
  after(ms: number, action: () => void): () => void;
  /** Calls an action every so many ms. Returns what ends that. */
  every(ms: number, action: () => void): () => void;
  /** Records a measure of the strategy's own, as `view_size`, when its value has changed. Reports of networks show it over all nodes. */
  record(name: string, value: number): void;
  /** Keeps a value for each neighbor until it is removed. `create` makes the first one. */
  perPeer<T>(create: (peer: Peer) => T): PerPeer<T>;
}

/** A value for each neighbor. */
export interface PerPeer<T> {
  get(peer: Peer): T;
  set(peer: Peer, value: T): void;
}
