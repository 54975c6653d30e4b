// What an emulated network gives its nodes: peers without memory of their own, and signatures that cost no time.
import { bytesEqual } from '../../../core/hashing/hash.js';
import { sha256 } from '../../../core/hashing/sha256.js';
import type { Peer, PeerList } from '../../../core/protocol/context.js';
import type { Rumor } from '../../../core/protocol/packet.js';
import type { RumorSignature, SigningOptions } from '../../../core/rumors/signatures.js';
import { ProtobufSignatureScheme, type SignatureHost } from '../../../wire/rumor-signatures.js';
import { Adjacency, CompleteGraph } from '../../scenario/topology/links.js';
import type { LinkTable } from './links.js';

/** Number of neighbors up to which a linear search is fast enough. */
const SMALL_DEGREE = 16;

/** The neighbors of a node as a view of an unchanging graph, without memory of its own. */
class GraphPeers implements PeerList {
  readonly length: number;

  constructor(
    private readonly peers: readonly Peer[],
    private readonly links: Adjacency | CompleteGraph,
    private readonly node: number,
  ) {
    this.length = links.degree(node);
  }

  at(place: number): Peer | undefined {
    return place < this.length ? this.peers[this.links.neighbor(this.node, place)] : undefined;
  }

  indexOf(peer: Peer): number {
    return this.links.indexOf(this.node, peer.port);
  }

  *[Symbol.iterator](): Iterator<Peer> {
    for (let place = 0; place < this.length; place++) yield this.at(place) as Peer;
  }

  /** A view again in a complete graph, where all lists get shorter when one node leaves. */
  without(place: number): PeerList {
    return this.length > SMALL_DEGREE ? new FilteredPeers(this, [place]) : [...this].toSpliced(place, 1);
  }
}

/** A view of a list without some of its entries. */
class FilteredPeers implements PeerList {
  /** `missing`: ascending. */
  constructor(
    private readonly all: PeerList,
    private readonly missing: readonly number[],
  ) {}

  get length(): number {
    return this.all.length - this.missing.length;
  }

  at(place: number): Peer | undefined {
    return this.all.at(this.placeInAll(place));
  }

  indexOf(peer: Peer): number {
    const at = this.all.indexOf(peer);
    const before = this.missing.filter((place) => place < at).length;
    return at < 0 || this.missing[before] === at ? -1 : at - before;
  }

  *[Symbol.iterator](): Iterator<Peer> {
    for (let place = 0; place < this.length; place++) yield this.at(place) as Peer;
  }

  without(place: number): PeerList {
    return new FilteredPeers(this.all, [...this.missing, this.placeInAll(place)].toSorted(ascending));
  }

  private placeInAll(place: number): number {
    let at = place;
    for (const missing of this.missing) if (missing <= at) at++;
    return at;
  }
}

/** The initial neighbors of a node: a view where the graph allows one, else an array. */
export function peersOf(node: number, links: LinkTable, peers: readonly Peer[]): PeerList {
  const graph = links.unchanged(node);
  if (graph === undefined) return Array.from(links.of(node), (other) => peers[other] as Peer);
  if (graph instanceof CompleteGraph || (graph instanceof Adjacency && graph.degree(node) <= SMALL_DEGREE))
    return new GraphPeers(peers, graph, node);
  return Array.from({ length: graph.degree(node) }, (_, at) => peers[graph.neighbor(node, at)] as Peer);
}

function ascending(a: number, b: number): number {
  return a - b;
}

const encoder = new TextEncoder();

/**
 * Signatures for emulated nodes, which have no time for real ones, nor can browsers make these without waiting. A signature is a hash with a
 * secret of the network, which no node can read: so nobody can forge one here either. Keys, sizes and everything that nodes do with them are as with Ed25519.
 */
export class EmulatedSignatures {
  private readonly secret: Uint8Array;
  private readonly results = new WeakMap<Uint8Array, CheckResults>();

  constructor(seed: number) {
    this.secret = sha256(encoder.encode(`signatures ${seed}`));
  }

  /** Those of the node of this name: the same after each start, as with a key in a file. */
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

  /** The same for the first start of a node that keeps its log as long as its key. */
  readonly openNew = (name: string): SigningOptions => ({ ...this.open(name), isHistoryKnown: true });

  private sign(bytes: Uint8Array, key: Uint8Array): Uint8Array {
    const signature = new Uint8Array(64);
    const digest = sha256.create().update(this.secret).update(key).update(bytes).digest();
    signature.set(digest);
    signature.set(digest, 32);
    return signature;
  }
}

/** What was found out about the bytes of a rumor. */
interface CheckResults {
  hash: Uint8Array | undefined;
  isValid: boolean | undefined;
}

/** The same rumor is one object in the whole network: it is hashed and checked once, and not once by each node. */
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
