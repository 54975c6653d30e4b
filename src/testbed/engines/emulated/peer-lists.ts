// Peer lists for emulated nodes. They are views of the shared graph, which keeps large networks small and fast.
import type { Peer, PeerList } from '../../../core/protocol/context.js';
import { Adjacency, CompleteGraph } from '../../scenario/topology/links.js';
import type { LinkTable } from './links.js';

/** Maximum number of neighbors for which a linear search is fast enough. */
const MAX_LINEAR_SEARCH_DEGREE = 16;

/** A node's peer list as a view of an immutable graph, which avoids an array per node. */
class GraphPeers implements PeerList {
  readonly length: number;

  constructor(
    private readonly peers: readonly Peer[],
    private readonly links: Adjacency | CompleteGraph,
    private readonly node: number,
  ) {
    this.length = links.degree(node);
  }

  at(position: number): Peer | undefined {
    return position < this.length ? this.peers[this.links.neighbor(this.node, position)] : undefined;
  }

  indexOf(peer: Peer): number {
    return this.links.indexOf(this.node, peer.port);
  }

  *[Symbol.iterator](): Iterator<Peer> {
    for (let position = 0; position < this.length; position++) yield this.at(position) as Peer;
  }

  /**
   * Returns the list without the peer at `position`. For a long list, the result is a view instead of a copy.
   * Otherwise, removing one node from a complete graph would copy the peer list of every other node.
   */
  without(position: number): PeerList {
    return this.length > MAX_LINEAR_SEARCH_DEGREE
      ? new FilteredPeers(this, [position])
      : [...this].toSpliced(position, 1);
  }
}

/** A view of a peer list that hides some entries. */
class FilteredPeers implements PeerList {
  /**
   * @param all The underlying peer list, which is neither copied nor modified.
   * @param missing The indexes in `all` of the peers to leave out of this view, in ascending order.
   */
  constructor(
    private readonly all: PeerList,
    private readonly missing: readonly number[],
  ) {}

  get length(): number {
    return this.all.length - this.missing.length;
  }

  at(position: number): Peer | undefined {
    return this.all.at(this.positionInAll(position));
  }

  indexOf(peer: Peer): number {
    const at = this.all.indexOf(peer);
    const before = this.missing.filter((position) => position < at).length;
    return at < 0 || this.missing[before] === at ? -1 : at - before;
  }

  *[Symbol.iterator](): Iterator<Peer> {
    for (let position = 0; position < this.length; position++) yield this.at(position) as Peer;
  }

  without(position: number): PeerList {
    return new FilteredPeers(this.all, [...this.missing, this.positionInAll(position)].toSorted(ascending));
  }

  private positionInAll(position: number): number {
    let at = position;
    for (const missing of this.missing) if (missing <= at) at++;
    return at;
  }
}

/** Returns a node's initial peer list: a view of the graph if possible, and an array otherwise. */
export function createPeerList(node: number, links: LinkTable, peers: readonly Peer[]): PeerList {
  const graph = links.unchanged(node);
  if (graph === undefined) return Array.from(links.of(node), (other) => peers[other] as Peer);
  if (graph instanceof CompleteGraph || (graph instanceof Adjacency && graph.degree(node) <= MAX_LINEAR_SEARCH_DEGREE))
    return new GraphPeers(peers, graph, node);
  return Array.from({ length: graph.degree(node) }, (_, at) => peers[graph.neighbor(node, at)] as Peer);
}

function ascending(a: number, b: number): number {
  return a - b;
}
