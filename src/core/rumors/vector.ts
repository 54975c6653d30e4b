import { lowerBound } from '../collections.js';
import { ALL_ORIGINS, LISTED_ORIGINS, type Scope, type Status, status, type Want, want } from '../protocol/packet.js';
import { utf8Length } from '../protocol/utf8.js';
import type { Origin } from './origin.js';
import type { Rumors } from './rumors.js';

/**
 * A node's vector (the next id by origin), as Statuses. The full Status is the same object until the vector changes, so that its encoding
 * can be cached too.
 */
export class Vector {
  private fullStatus: Status | undefined = undefined;
  private fullVersion = -1;
  private fullBytes = 0;

  constructor(
    private readonly rumors: Rumors,
    readonly capabilities: number,
  ) {}

  /** Every origin, in order of first appearance. */
  all(): Status {
    if (this.fullStatus === undefined || this.fullVersion !== this.rumors.version) {
      ({ status: this.fullStatus, bytes: this.fullBytes } = wholeOf(this.rumors, this.capabilities));
      this.fullVersion = this.rumors.version;
    }
    return this.fullStatus;
  }

  /** Whether a Status has the very entries of this vector: the same object, as in emulated networks. */
  isWhole({ want, scope }: Status): boolean {
    return want === this.fullStatus?.want && scope === ALL_ORIGINS && this.fullVersion === this.rumors.version;
  }

  /** Whether all of it fits into so many bytes. */
  fits(bytes: number): boolean {
    if (this.rumors.origins.length * MIN_WANT_BYTES > bytes) return false;
    this.all();
    return this.fullBytes <= bytes;
  }

  /** The vector for a peer that reads no parts; if it does not fit, these origins first and then as many as fit. */
  whole(first: readonly Origin[], bytes: number, isForReference: boolean): Status {
    if (!isForReference && this.fits(bytes)) return this.all();
    if (first.length > 0) return this.cut(first, bytes, isForReference);
    const { version } = this.rumors;
    const isSame = lastCut.vector?.deref() === this && lastCut.version === version && lastCut.bytes === bytes;
    if (!isSame || lastCut.isForReference !== isForReference)
      lastCut = {
        vector: new WeakRef(this),
        version,
        bytes,
        isForReference,
        status: this.cut(first, bytes, isForReference),
      };
    return lastCut.status;
  }

  private cut(first: readonly Origin[], bytes: number, isForReference: boolean): Status {
    if (isForReference) return this.forReference(first, bytes);
    // A node of this program that is not known yet must not take it for the whole. Others skip that mark.
    return this.asMuchAsFits(first, bytes, this.capabilities === 0 ? ALL_ORIGINS : LISTED_ORIGINS);
  }

  /** A Status of only these origins. */
  only(wants: readonly Want[]): Status {
    const [first] = wants;
    return wants.length === 1 && first !== undefined
      ? this.alone(first)
      : status(wants, LISTED_ORIGINS, this.capabilities);
  }

  /** A Status of only this origin. */
  alone(want: Want): Status {
    if (single.want[0] !== want || single.capabilities !== this.capabilities)
      single = status([want], this.capabilities === 0 ? ALL_ORIGINS : LISTED_ORIGINS, this.capabilities);
    return single;
  }

  /**
   * For a reference node, which never counts a route rumor's id as used: without trailing route rumors. As much as fits, these origins
   * first.
   */
  private forReference(first: readonly Origin[], bytes: number): Status {
    return this.asMuchAsFits(first, bytes, ALL_ORIGINS, (origin) => {
      const nextId = origin.nextTextId;
      return nextId === origin.nextId ? origin.want : want(origin.name, nextId);
    });
  }

  private asMuchAsFits(
    first: readonly Origin[],
    bytes: number,
    scope: Scope,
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

  /** The part of the vector that begins after one name and ends with another (undefined: the last one), or earlier after about so many bytes. */
  part(after: string, upTo: string | undefined, bytes: number): Status {
    const { sorted } = this.rumors;
    const from = indexAfter(sorted, after);
    const end = upTo === undefined ? sorted.length : indexAfter(sorted, upTo);
    let to = from;
    for (let bytesLeft = bytes; to < end && (to === from || bytesLeft > 0); to++)
      bytesLeft -= sizeOfWant((sorted[to] as Origin).want);
    const last = to >= end ? upTo : (sorted[to - 1] as Origin).name;
    return status(listWants(sorted.slice(from, to)), { kind: 'range', after, upTo: last }, this.capabilities);
  }
}

const EMPTY_STATUS = status([]);

/** The last Statuses made by any node, whole ones by the versions of the vectors. Most nodes send what another has just sent, and share the object. */
const wholes = Array.from({ length: 64 }, (): WholeStatus => ({ status: EMPTY_STATUS, bytes: 0 }));
let single = EMPTY_STATUS;
/** The last one that any node has cut to so many bytes: many peers ask for the same. */
let lastCut: CutStatus = { vector: undefined, version: -1, bytes: 0, isForReference: false, status: EMPTY_STATUS };

interface WholeStatus {
  readonly status: Status;
  /** Of its entries. */
  readonly bytes: number;
}

interface CutStatus {
  readonly vector: WeakRef<Vector> | undefined;
  readonly version: number;
  readonly bytes: number;
  readonly isForReference: boolean;
  readonly status: Status;
}

/** All that these origins hold. */
function wholeOf({ origins, version }: Rumors, capabilities: number): WholeStatus {
  const place = version % wholes.length;
  const known = wholes[place] as WholeStatus;
  if (known.status.capabilities === capabilities && hasExactlyWantsOf(known.status.want, origins)) return known;
  const wants = listWants(origins);
  const bytes = wants.reduce((sum, want) => sum + sizeOfWant(want), 0);
  return (wholes[place] = { status: status(wants, ALL_ORIGINS, capabilities), bytes });
}

/** Whether these are the entries of just these origins. */
function hasExactlyWantsOf(wants: readonly Want[], origins: readonly Origin[]): boolean {
  let listed = 0;
  for (const origin of origins) if (origin.nextId > 1 && wants[listed++] !== origin.want) return false;
  return listed === wants.length;
}

function listWants(origins: readonly Origin[]): Want[] {
  return origins.filter(({ nextId }) => nextId > 1).map(({ want }) => want);
}

/** Index of the first origin whose name comes after this one. `sorted`: by names. */
export function indexAfter(sorted: readonly Origin[], name: string): number {
  return lowerBound(0, sorted.length, (index) => (sorted[index] as Origin).name <= name);
}

/** Bytes of one entry at the most, and one more than needed only for the longest names. */
function sizeOfWant({ identifier, nextId }: Want): number {
  const name = utf8Length(identifier);
  return 5 + name + (name > 100 ? 2 : 0) + (nextId < 0x80 ? 1 : nextId < 0x4000 ? 2 : 5);
}

/** Entries of one Status; with the longest names they just fit a datagram. */
export const MAX_WANTS = 240;

/** Bytes of an entry with a name of one byte. */
const MIN_WANT_BYTES = 7;
