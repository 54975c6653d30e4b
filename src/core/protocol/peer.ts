/** The address of a node. Interned by the host: compare with `===`. Holds no state of any node. */
export interface Peer {
  readonly host: string;
  readonly port: number;
}

/**
 * Neighbors in their order, as a host hands them over. An array is such a list; so is a view of a graph, which stores nothing. A list
 * that is no array has nobody twice and not the node itself.
 */
export interface PeerList extends Iterable<Peer> {
  readonly length: number;
  /** Undefined beyond the end. */
  at(index: number): Peer | undefined;
  /** −1 for one who is not in it. */
  indexOf(peer: Peer): number;
  /** The same without the one at a place, where that takes less than a list of its own. */
  without?(index: number): PeerList;
}

/** How nodes name one another in what they write, and reach whom they were only told of: the host knows. */
export interface Connections {
  /** The address of this node. */
  readonly address: string;
  /** The address by which others reach a peer. */
  addressOf(peer: Peer): string;
  /** Returns the peer at an address, which can be reached from now on. Undefined: there is none. */
  open(address: string): Peer | undefined;
  /** The node has let a peer go. */
  close?(peer: Peer): void;
}

/** In the place of a peer where there is none. */
export const NO_PEER: Peer = { host: '', port: 0 };
