// Builds the Status packets that carry a node's version vector. A Status contains the full vector, a vector truncated
// to a size limit, selected origins, or a range of origins.
//
// Status objects are cached, and some caches are shared by all nodes in the process. The caches save memory in large
// emulated networks, and let the codec and the receiver recognize an unchanged Status by identity.

import { lowerBound } from '../collections.js';
import { ALL_ORIGINS, LISTED_ORIGINS, type Status, type StatusScope, status, type Want } from '../protocol/packet.js';
import { utf8Length } from '../protocol/utf8.js';
import type { Origin } from './origin.js';
import type { RumorStore } from './rumor-store.js';

/**
 * Presents a node's version vector (the next ID of each origin) as Status packets. The full Status stays the same
 * object until the vector changes, so its encoding can be cached too.
 */
export class LocalVersionVector {
  private fullStatus: Status | undefined;
  private fullVersion = -1;
  private fullBytes = 0;

  constructor(
    private readonly rumors: RumorStore,
    public capabilities: number,
  ) {}

  /** Sets or clears the `draining` or `gaps` bit in all later Statuses. A node without extensions announces nothing. */
  setStateBit(bit: number, isSet: boolean): void {
    const capabilities = isSet ? this.capabilities | bit : this.capabilities & ~bit;
    if (this.capabilities === 0 || capabilities === this.capabilities) return;
    this.capabilities = capabilities;
    this.fullStatus = lastTruncated = undefined;
  }

  /** Returns a Status with every origin that has rumors, in order of first appearance. */
  all(): Status {
    if (this.fullStatus === undefined || this.fullVersion !== this.rumors.version) {
      ({ status: this.fullStatus, bytes: this.fullBytes } = getFullStatus(this.rumors, this.capabilities));
      this.fullVersion = this.rumors.version;
    }
    return this.fullStatus;
  }

  /**
   * Returns whether a Status is known to equal the current version vector because it uses the very same array of
   * entries. This fast check mainly succeeds in emulated networks, where nodes share objects.
   */
  isFullVector({ want, scope }: Status): boolean {
    return want === this.fullStatus?.want && scope === ALL_ORIGINS && this.fullVersion === this.rumors.version;
  }

  /** Returns whether the entries of the full version vector fit in `bytes` bytes. */
  fits(bytes: number): boolean {
    if (this.rumors.origins.length * MIN_WANT_BYTES > bytes) return false;
    this.all();
    return this.fullBytes <= bytes;
  }

  /**
   * Returns a single Status for a peer that does not support partial vectors. If the vector exceeds `bytes`, the Status
   * lists the origins in `first`, followed by as many others as fit.
   */
  toSingleStatus(first: readonly Origin[], bytes: number): Status {
    if (this.fits(bytes)) return this.all();
    // Mark the Status as partial in case the peer turns out to support extensions. Such a peer then does not conclude
    // that this node is missing the omitted origins. Other peers ignore the mark.
    const scope = this.capabilities === 0 ? ALL_ORIGINS : LISTED_ORIGINS;
    if (first.length > 0) return this.fill(first, bytes, scope);
    const { version } = this.rumors;
    if (lastTruncated?.vector.deref() !== this || lastTruncated.version !== version || lastTruncated.bytes !== bytes)
      lastTruncated = { vector: new WeakRef(this), version, bytes, status: this.fill(first, bytes, scope) };
    return lastTruncated.status;
  }

  /** Returns a Status that contains only the given entries. */
  withEntries(wants: readonly Want[]): Status {
    const [first] = wants;
    return wants.length === 1 && first !== undefined
      ? this.withEntry(first)
      : status(wants, LISTED_ORIGINS, this.capabilities);
  }

  /** Returns a Status that contains a single entry. */
  withEntry(want: Want): Status {
    return status([want], this.capabilities === 0 ? ALL_ORIGINS : LISTED_ORIGINS, this.capabilities);
  }

  /** Returns a Status that lists the origins in `first`, followed by as many others as fit in `bytes` bytes. */
  fill(
    first: readonly Origin[],
    bytes: number,
    scope: StatusScope,
    wantOf = (origin: Origin): Want => origin.want,
  ): Status {
    const wants: Want[] = [];
    const listed = new Set(first);
    let bytesLeft = bytes;
    const add = (origin: Origin): void => {
      const entry = wantOf(origin);
      if (entry.nextId <= 1) return;
      bytesLeft -= sizeOfWant(entry);
      if (bytesLeft >= 0) wants.push(entry);
    };
    listed.forEach(add);
    for (const origin of this.rumors.origins) {
      if (bytesLeft < 0) break;
      if (!listed.has(origin)) add(origin);
    }
    return status(wants, scope, this.capabilities);
  }

  /**
   * Returns a Status for the origins with `after < name <= upTo`. If `upTo` is undefined, the range has no upper bound.
   * The range ends early once its entries reach about `bytes` bytes.
   */
  part(after: string, upTo: string | undefined, bytes: number): Status {
    const { sorted } = this.rumors;
    const from = indexOfOriginAfter(sorted, after);
    const end = upTo === undefined ? sorted.length : indexOfOriginAfter(sorted, upTo);
    let to = from;
    for (let bytesLeft = bytes; to < end && (to === from || bytesLeft > 0); to++)
      bytesLeft -= sizeOfWant((sorted[to] as Origin).want);
    const last = to >= end ? upTo : (sorted[to - 1] as Origin).name;
    return status(listWants(sorted.slice(from, to)), { kind: 'range', after, upTo: last }, this.capabilities);
  }
}

const EMPTY_STATUS = status([]);

/**
 * Recent full Status packets of all nodes in the process, indexed by vector version. Emulated nodes often have
 * identical vectors and can share one object.
 */
const fullStatusCache = Array.from({ length: 64 }, (): FullStatus => ({ status: EMPTY_STATUS, bytes: 0 }));
/** The most recent truncated Status of any node, cached because a node often sends the same Status to many peers. */
let lastTruncated: TruncatedStatus | undefined;

interface FullStatus {
  readonly status: Status;
  /** Estimated encoded size of the entries, in bytes. */
  readonly bytes: number;
}

interface TruncatedStatus {
  readonly vector: WeakRef<LocalVersionVector>;
  readonly version: number;
  readonly bytes: number;
  readonly status: Status;
}

/** Returns the full Status of a rumor store, reusing another node's Status if it is identical. */
function getFullStatus({ origins, version }: RumorStore, capabilities: number): FullStatus {
  const slot = version % fullStatusCache.length;
  const known = fullStatusCache[slot] as FullStatus;
  if (known.status.capabilities === capabilities && hasExactlyWantsOf(known.status.want, origins)) return known;
  const wants = listWants(origins);
  const bytes = wants.reduce((sum, want) => sum + sizeOfWant(want), 0);
  return (fullStatusCache[slot] = { status: status(wants, ALL_ORIGINS, capabilities), bytes });
}

/**
 * Returns whether `wants` contains exactly the current version vector entries of `origins`, compared by identity.
 * Origins that are not advertised are ignored.
 */
function hasExactlyWantsOf(wants: readonly Want[], origins: readonly Origin[]): boolean {
  let listed = 0;
  for (const origin of origins) if (origin.isAdvertised && wants[listed++] !== origin.want) return false;
  return listed === wants.length;
}

function listWants(origins: readonly Origin[]): Want[] {
  return origins.filter(({ isAdvertised }) => isAdvertised).map(({ want }) => want);
}

/** Returns the index of the first origin whose name is greater than `name`. The origins must be sorted by name. */
export function indexOfOriginAfter(sorted: readonly Origin[], name: string): number {
  return lowerBound(0, sorted.length, (index) => (sorted[index] as Origin).name <= name);
}

/** Returns a close upper bound on the encoded size of a version vector entry, in bytes. */
function sizeOfWant({ identifier, nextId }: Want): number {
  const name = utf8Length(identifier);
  return 5 + name + (name > 100 ? 2 : 0) + (nextId < 0x80 ? 1 : nextId < 0x4000 ? 2 : 5);
}

/**
 * Maximum number of entries in a partial Status, chosen so that the Status fits in a datagram even with the longest
 * names.
 */
export const MAX_STATUS_ENTRIES = 240;

/** Encoded size of the smallest possible version vector entry, which has a one-byte name. */
const MIN_WANT_BYTES = 7;
