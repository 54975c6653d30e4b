// Lightweight dependencies for emulated nodes, which keep large networks small and fast: peer lists that are views of
// the shared graph, and a cheap substitute for Ed25519 signatures.
import { bytesEqual } from '../../../core/hashing/hash.js';
import { sha256 } from '../../../core/hashing/sha256.js';
import type { Peer, PeerList } from '../../../core/protocol/context.js';
import type { Rumor } from '../../../core/protocol/packet.js';
import type { RumorSignature, SigningOptions } from '../../../core/rumors/signatures.js';
import { ProtobufSignatureScheme, type SignatureHost } from '../../../wire/rumor-signatures.js';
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

const encoder = new TextEncoder();

/**
 * A fast substitute for Ed25519 in emulated networks. Real signatures are too slow, and browsers only create them
 * asynchronously. A signature here is a hash keyed with a network-wide secret that nodes cannot read, so nodes cannot
 * forge it. Key sizes, signature sizes and node behavior are the same as with Ed25519.
 */
export class EmulatedSignatures {
  private readonly secret: Uint8Array;
  private readonly results = new WeakMap<Uint8Array, CheckResults>();

  constructor(seed: number) {
    this.secret = sha256(encoder.encode(`signatures ${seed}`));
  }

  /**
   * Returns the signing options of a node. The key depends only on the name, so it survives restarts like a key file.
   */
  readonly open = (name: string): SigningOptions => {
    const key = sha256(encoder.encode(`key ${name}`));
    const host: SignatureHost = {
      key,
      sha256,
      sign: (bytes) => this.sign(bytes, key),
      verify: (bytes, signature, signer) => bytesEqual(signature, this.sign(bytes, signer)),
    };
    return { signatures: new SharedSignatures(host, this.results) };
  };

  /**
   * Returns the signing options for a node that has a persistent log and is starting for the first time. The options
   * mark the key as never having signed a rumor.
   */
  readonly openNew = (name: string): SigningOptions => ({ ...this.open(name), isHistoryKnown: true });

  private sign(bytes: Uint8Array, key: Uint8Array): Uint8Array {
    const signature = new Uint8Array(64);
    const digest = sha256.create().update(this.secret).update(key).update(bytes).digest();
    signature.set(digest);
    signature.set(digest, 32);
    return signature;
  }
}

/** Cached hash and verification result of one encoded rumor. */
interface CheckResults {
  hash: Uint8Array | undefined;
  isValid: boolean | undefined;
}

/**
 * A rumor signature scheme that caches its results for the whole network. All nodes share the same object for a given
 * rumor, so each rumor is hashed and verified only once.
 */
class SharedSignatures extends ProtobufSignatureScheme {
  constructor(
    host: SignatureHost,
    private readonly results: WeakMap<Uint8Array, CheckResults>,
  ) {
    super(host);
  }

  override isValid(rumor: Rumor, signature: RumorSignature): boolean {
    const results = this.resultsOf(rumor);
    return (results.isValid ??= super.isValid(rumor, signature));
  }

  override hash(rumor: Rumor): Uint8Array {
    const results = this.resultsOf(rumor);
    return (results.hash ??= super.hash(rumor));
  }

  private resultsOf({ raw }: Rumor): CheckResults {
    const known = this.results.get(raw as Uint8Array);
    if (known !== undefined) return known;
    const results = { hash: undefined, isValid: undefined };
    this.results.set(raw as Uint8Array, results);
    return results;
  }
}
