// The types with which the core refers to other nodes. The host creates all `Peer` objects and resolves all addresses.

/** The network address of a node. The host interns peers, so they can be compared with `===`. */
export interface Peer {
  readonly host: string;
  readonly port: number;
}

/**
 * An ordered, read-only list of neighbors, for example an array or a view of a topology graph. A list that is not an
 * array must not contain duplicates or the node itself.
 */
export interface PeerList extends Iterable<Peer> {
  readonly length: number;
  /** Returns the peer at `index`, or undefined if the index is past the end. */
  at(index: number): Peer | undefined;
  /** Returns the index of `peer`, or -1 if the peer is not in the list. */
  indexOf(peer: Peer): number;
  /** Returns the list without the peer at `index`. Implement this method if it is cheaper than copying the list. */
  without?(index: number): PeerList;
}

/** Converts between peers and address strings, so that nodes can exchange addresses and contact new peers. */
export interface Connections {
  /** The address of this node. */
  readonly address: string;
  /** Returns the address at which other nodes can reach `peer`. */
  addressOf(peer: Peer): string;
  /** Makes the peer at `address` reachable and returns it. Returns undefined if there is no such peer. */
  open(address: string): Peer | undefined;
  /** Returns whether an address is one of several that this node listens on. */
  isLocal?(address: string): boolean;
  /** Notifies the host that the node no longer uses `peer`. */
  close?(peer: Peer): void;
}

/** A placeholder for code that requires a `Peer` when there is none. */
export const NO_PEER: Peer = { host: '', port: 0 };
