import { LIMITS } from './limits.js';

/**
 * What nodes say to one another, as values without a wire format. Packets are immutable: one object may be handed to many
 * peers and, in an emulated network, to many nodes. Always made by the functions below, so that each kind has one shape.
 */
export type Packet =
  | SimpleMessage
  | Rumor
  | Status
  | TreeStatus
  | StrategyMessage
  | PrivateMessage
  | DataRequest
  | DataReply
  | SearchRequest
  | SearchReply;

export interface SimpleMessage {
  readonly kind: 'simple';
  readonly originalName: string;
  /** `ip:port` of the node that sent this copy, as it wrote it. */
  readonly relayPeerAddr: string;
  readonly contents: string;
}

export interface Rumor {
  readonly kind: 'rumor';
  readonly origin: string;
  /** 1 to 2³²−1; 0 is never issued. */
  readonly id: number;
  /** Empty: a route rumor. */
  readonly text: string;
  /** The RumorMessage's bytes as they came, only where encoding the fields again would not give them back. */
  readonly raw: Uint8Array | undefined;
}

/** `nextId`: the last contiguous id held, plus one. */
export interface Want {
  readonly identifier: string;
  readonly nextId: number;
}

/** Which origins a Status speaks of. Origins outside it are not compared. */
export type Scope =
  /** Every origin of the sender: one that is not listed is one that it knows nothing of. */
  | { readonly kind: 'all' }
  /** The origins `after < name <= upTo` in code-unit order (a part of a vector too large for a datagram). */
  | { readonly kind: 'range'; readonly after: string; readonly upTo: string | undefined }
  /** Only the origins listed (what changed since the last Status). */
  | { readonly kind: 'listed' };

/** What a node holds of the origins `after < name <= upTo`, in code-unit order, as one number. Without `upTo`: of all after `after`. */
export interface RangeFingerprint {
  readonly after: string;
  readonly upTo: string | undefined;
  /** The sum of the entries' hashes modulo 2⁵³. */
  readonly fingerprint: number;
}

/** What a node holds, in a few bytes: the receiver sees whether it holds the same, and in which ranges it does not. */
export interface Fingerprints {
  /** Of the hash: a new one each time, so that nobody can choose names whose fingerprints agree. */
  readonly salt: number;
  readonly ranges: readonly RangeFingerprint[];
}

export interface Status {
  readonly kind: 'status';
  readonly want: readonly Want[];
  readonly scope: Scope;
  /** Bits of `Capability` that the sender announces; 0 from a node that announces nothing. */
  readonly capabilities: number;
  /** Field 2, which only reference nodes write: undefined from everybody else; non-empty acknowledges a route rumor. */
  readonly route: string | undefined;
  /** Asks whether the receiver is at its address, which it shows by sending the number back as `response`; undefined: no question. */
  readonly challenge: number | undefined;
  /** Undefined: no answer. */
  readonly response: number | undefined;
  /** Only for a peer that announced `Capability.bundles`. */
  readonly fingerprints: Fingerprints | undefined;
}

/** What its sender holds of one origin, and whether the receiver is its parent in the tree of that origin. */
export interface TreeEntry {
  readonly origin: string;
  /** The last contiguous id held, plus one. */
  readonly nextId: number;
  /** Ms since the last of these rumors came to the sender. */
  readonly age: number;
  /** The sender wants the next rumors of this origin from the receiver, as soon as they come. */
  readonly isWanted: boolean;
  /** Links between the origin and the receiver, by way of the sender; 0: not known, or the receiver has said what it wants. */
  readonly hops: number;
}

/** Only for a peer that announced `Capability.trees`. */
export interface TreeStatus {
  readonly kind: 'tree';
  readonly entries: readonly TreeEntry[];
}

/** What a dissemination strategy of the user's own says to the same strategy at a peer. */
export interface StrategyMessage {
  readonly kind: 'strategyMessage';
  /** A hash of the strategy, 32 bits. */
  readonly strategy: number;
  readonly content: Uint8Array;
  /** What goes before it in the same datagram to a peer that may not have the strategy: whoever does not read the message takes that for a plain Status. */
  readonly greeting: Status | undefined;
}

export interface PrivateMessage {
  readonly kind: 'private';
  readonly origin: string;
  /** 0 in the course's form; among nodes of this program it tells a message from a copy of it. */
  readonly id: number;
  readonly text: string;
  readonly destination: string;
  readonly hopLimit: number;
}

export interface DataRequest {
  readonly kind: 'dataRequest';
  readonly origin: string;
  readonly destination: string;
  readonly hopLimit: number;
  readonly hashValue: Uint8Array;
  /** Further blocks that are asked for, each as if alone. Only for a peer that announced `Capability.bundles`. */
  readonly more: readonly Uint8Array[];
  /** How many blocks one answer may bring; above 1 only for such a peer. */
  readonly blocksPerReply: number;
}

/** A chunk, a metafile or a tree block, and its SHA-256. */
export interface DataBlock {
  readonly hashValue: Uint8Array;
  readonly data: Uint8Array;
}

export interface DataReply extends DataBlock {
  readonly kind: 'dataReply';
  readonly origin: string;
  readonly destination: string;
  readonly hopLimit: number;
  /** Further blocks, each as if it had come alone. Only where the request allowed them. */
  readonly more: readonly DataBlock[];
}

export interface SearchRequest {
  readonly kind: 'searchRequest';
  readonly origin: string;
  readonly budget: number;
  readonly keywords: readonly string[];
}

export interface SearchResult {
  readonly fileName: string;
  readonly metafileHash: Uint8Array;
  readonly chunkMap: readonly number[];
  readonly chunkCount: number;
}

export interface SearchReply {
  readonly kind: 'searchReply';
  readonly origin: string;
  readonly destination: string;
  readonly hopLimit: number;
  readonly results: readonly SearchResult[];
  /** Files above 2 MiB, whose maps tell of parts of 2 MiB: nodes that know no trees of metafiles are not shown these. */
  readonly trees: readonly SearchResult[];
}

/** What is for one node by its name, and passed on from next hop to next hop. */
export type UnicastPacket = PrivateMessage | DataRequest | DataReply | SearchReply;

/** Capabilities announced in a Status (extension field 16). One bit each; never reuse a bit. */
export const Capability = {
  /**
   * Reads several rumors in one datagram, Status ranges, differences and fingerprints, requests for several blocks and answers with several, and
   * tells private messages apart by their ids.
   */
  bundles: 1,
  /** Spreads rumors along a tree for each origin, and reads a `TreeStatus`. */
  trees: 2,
  /** Checks signatures, and so takes a signed rumor where route rumors before it are missing. */
  signatures: 4,
} as const;

/** In the capabilities above their single bits: the number of the sender's dissemination strategy, if that is one of the user's own; else 0. */
const STRATEGY_NUMBER = 0x7f_ff00;

/** The capabilities of a node with a user's strategy: its number is made of the strategy's hash. */
export function capabilitiesOfStrategy(hash: number): number {
  return (hash << 8) & STRATEGY_NUMBER || STRATEGY_NUMBER;
}

/** Whether a peer has announced a strategy of this hash. Another one may have the same number; the messages themselves bring the whole hash. */
export function announcesStrategy(capabilities: number, hash: number): boolean {
  return (capabilities & STRATEGY_NUMBER) === capabilitiesOfStrategy(hash);
}

/** How a peer writes the fields that the two families of Go nodes number differently. */
export type Dialect = 'course' | 'reference';

export const ALL_ORIGINS: Scope = { kind: 'all' };
export const LISTED_ORIGINS: Scope = { kind: 'listed' };

export function simple(originalName: string, relayPeerAddr: string, contents: string): SimpleMessage {
  return { kind: 'simple', originalName, relayPeerAddr, contents };
}

export function rumor(origin: string, id: number, text: string, raw?: Uint8Array): Rumor {
  return { kind: 'rumor', origin, id, text, raw };
}

/** The same entry is mostly the same object: in a network at rest all nodes say the same, and a node says it again and again. */
export function want(identifier: string, nextId: number): Want {
  const last = identifier.length - 1;
  const slot =
    (nextId * 31 + identifier.charCodeAt(last) * 7 + identifier.charCodeAt(last - 1) * 61 + last) &
    (WANT_CACHE_SIZE - 1);
  const cached = wantCache[slot];
  if (cached !== undefined && cached.nextId === nextId && cached.identifier === identifier) return cached;
  const created = { identifier, nextId };
  if (identifier.length <= LIMITS.nameBytes) wantCache[slot] = created;
  return created;
}

/** Entries made of late, by a hash. Only a cache: an entry is immutable. */
const WANT_CACHE_SIZE = 1_024;
const wantCache: (Want | undefined)[] = new Array<Want | undefined>(WANT_CACHE_SIZE).fill(undefined);

export function status(want: readonly Want[], scope: Scope = ALL_ORIGINS, capabilities = 0, route?: string): Status {
  return {
    kind: 'status',
    want,
    scope,
    capabilities,
    route,
    challenge: undefined,
    response: undefined,
    fingerprints: undefined,
  };
}

/** A Status that speaks of no origin: it asks whether its receiver is at its address, or answers that. */
export function addressCheck(
  challenge: number | undefined,
  response: number | undefined,
  capabilities: number,
): Status {
  return {
    kind: 'status',
    want: [],
    scope: LISTED_ORIGINS,
    capabilities,
    route: undefined,
    challenge,
    response,
    fingerprints: undefined,
  };
}

/** A Status that lists no origin: it has fingerprints of what its sender holds. */
export function fingerprintStatus(fingerprints: Fingerprints, capabilities: number): Status {
  return { ...status([], LISTED_ORIGINS, capabilities), fingerprints };
}

export function treeStatus(entries: readonly TreeEntry[]): TreeStatus {
  return { kind: 'tree', entries };
}

export function strategyMessage(strategy: number, content: Uint8Array, greeting?: Status): StrategyMessage {
  return { kind: 'strategyMessage', strategy, content, greeting };
}

export function privateMessage(
  origin: string,
  id: number,
  text: string,
  destination: string,
  hopLimit: number,
): PrivateMessage {
  return { kind: 'private', origin, id, text, destination, hopLimit };
}

export function dataRequest(
  origin: string,
  destination: string,
  hopLimit: number,
  hashValue: Uint8Array,
  more: readonly Uint8Array[] = NO_HASHES,
  blocksPerReply = 1,
): DataRequest {
  return { kind: 'dataRequest', origin, destination, hopLimit, hashValue, more, blocksPerReply };
}

export function dataReply(
  origin: string,
  destination: string,
  hopLimit: number,
  hashValue: Uint8Array,
  data: Uint8Array,
  more: readonly DataBlock[] = NO_BLOCKS,
): DataReply {
  return { kind: 'dataReply', origin, destination, hopLimit, hashValue, data, more };
}

export function searchRequest(origin: string, budget: number, keywords: readonly string[]): SearchRequest {
  return { kind: 'searchRequest', origin, budget, keywords };
}

export function searchResult(
  fileName: string,
  metafileHash: Uint8Array,
  chunkMap: readonly number[],
  chunkCount: number,
): SearchResult {
  return { fileName, metafileHash, chunkMap, chunkCount };
}

export function searchReply(
  origin: string,
  destination: string,
  hopLimit: number,
  results: readonly SearchResult[],
  trees: readonly SearchResult[] = NO_RESULTS,
): SearchReply {
  return { kind: 'searchReply', origin, destination, hopLimit, results, trees };
}

const NO_HASHES: readonly Uint8Array[] = [];
const NO_BLOCKS: readonly DataBlock[] = [];
const NO_RESULTS: readonly SearchResult[] = [];

/** Whether a Status is a vector, and not the acknowledgment of a reference node's route rumor. */
export function isVector(packet: Packet): packet is Status {
  return packet.kind === 'status' && (packet.route === undefined || packet.route === '');
}
