// Splits packets that are too large for a path into fragments, and reassembles them. See "Datagram size" in
// docs/reference/extensions.md.
//
// Fragments are neither acknowledged nor retransmitted. Instead, the core retransmits the whole packet as usual. A
// packet's ID is a hash of its bytes, and it is always cut at the same offsets, so the receiver can combine the
// fragments of several transmissions. The ID also serves as the checksum of the reassembled packet.

import { FRAGMENT_DATA_BYTES, LIMITS, type LimitName } from '../core/protocol/limits.js';

/** One piece of an encoded GossipPacket. */
export interface Fragment {
  readonly kind: 'fragment';
  /** The 32-bit FNV-1a hash of the whole packet. */
  readonly id: number;
  /** Zero-based position of this fragment in the packet. */
  readonly index: number;
  /** Number of fragments in the packet. */
  readonly count: number;
  readonly data: Uint8Array;
}

/** Number of fragments in the largest packet. */
export const MAX_FRAGMENTS = Math.ceil(LIMITS.datagramBytes / FRAGMENT_DATA_BYTES);

/**
 * Time after its last fragment at which an incomplete packet is discarded, in milliseconds. It spans several
 * retransmissions, even with the 10-second timers of the EPFL course (CS-438) in 2019.
 */
const REASSEMBLY_TIMEOUT_MS = 60_000;

/** Splits an encoded packet into fragments, which share memory with `bytes`. */
export function splitPacket(bytes: Uint8Array): Fragment[] {
  const id = packetIdOf(bytes);
  const count = Math.ceil(bytes.length / FRAGMENT_DATA_BYTES);
  return Array.from({ length: count }, (_, index) => {
    const data = bytes.subarray(index * FRAGMENT_DATA_BYTES, (index + 1) * FRAGMENT_DATA_BYTES);
    return { kind: 'fragment', id, index, count, data };
  });
}

/** Returns whether a fragment's position and size are possible. Only the last fragment of a packet may be short. */
export function isValidFragment({ index, count, data: { length } }: Fragment): boolean {
  if (index >= count || count > MAX_FRAGMENTS) return false;
  return index === count - 1 ? length > 0 && length <= FRAGMENT_DATA_BYTES : length === FRAGMENT_DATA_BYTES;
}

function packetIdOf(bytes: Uint8Array): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < bytes.length; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
  return hash >>> 0;
}

/** The fragments of one packet that have arrived so far. */
interface IncompletePacket<Source> {
  readonly source: Source;
  readonly key: number;
  readonly pieces: Map<number, Uint8Array>;
  /** Arrival time of the latest fragment, in milliseconds. */
  updatedAt: number;
}

/** The incomplete packets of one source, least recently updated first. */
interface SourceBuffer<Source> {
  readonly packets: Map<number, IncompletePacket<Source>>;
  fragmentCount: number;
}

/**
 * Reassembles the fragments of many sources in bounded memory. If a source or the whole buffer has too many fragments,
 * the packet that has made no progress for the longest time is discarded.
 */
export class Reassembler<Source> {
  /** Number of stored fragments. */
  fragmentCount = 0;
  private readonly sources = new Map<Source, SourceBuffer<Source>>();
  /** All incomplete packets, least recently updated first. */
  private readonly packets = new Set<IncompletePacket<Source>>();

  /** @param limit The limit on the fragments of all sources together. */
  constructor(
    private readonly limit: 'bufferedFragments' | 'unvalidatedFragments' = 'bufferedFragments',
    private readonly onLimit?: (name: LimitName) => void,
  ) {}

  /**
   * Stores a valid fragment, and retains its data without copying.
   *
   * @returns The encoded packet if this fragment completes it, `bad-fragment` if the completed packet does not match
   *   its ID, and undefined if fragments are still missing.
   */
  add({ id, index, count, data }: Fragment, source: Source, now: number): Uint8Array | 'bad-fragment' | undefined {
    this.expire(now);
    const key = id * MAX_FRAGMENTS + count - 1;
    const packet = this.sources.get(source)?.packets.get(key) ?? { source, key, pieces: new Map(), updatedAt: now };
    this.remove(packet);
    packet.pieces.set(index, data);
    packet.updatedAt = now;
    if (packet.pieces.size < count) {
      this.insert(packet);
      return undefined;
    }
    const bytes = concatenate(packet.pieces);
    return packetIdOf(bytes) === id ? bytes : 'bad-fragment';
  }

  private expire(now: number): void {
    for (const packet of this.packets) {
      if (now - packet.updatedAt < REASSEMBLY_TIMEOUT_MS) return;
      this.remove(packet);
    }
  }

  private insert(packet: IncompletePacket<Source>): void {
    const buffer = this.sources.get(packet.source) ?? { packets: new Map(), fragmentCount: 0 };
    this.sources.set(packet.source, buffer);
    buffer.packets.set(packet.key, packet);
    this.packets.add(packet);
    buffer.fragmentCount += packet.pieces.size;
    this.fragmentCount += packet.pieces.size;
    while (buffer.fragmentCount > LIMITS.fragmentsPerPeer) this.evictFirst(buffer.packets.values(), 'fragmentsPerPeer');
    while (this.fragmentCount > LIMITS[this.limit]) this.evictFirst(this.packets.values(), this.limit);
  }

  private evictFirst(packets: Iterator<IncompletePacket<Source>>, limit: LimitName): void {
    this.remove(packets.next().value as IncompletePacket<Source>);
    this.onLimit?.(limit);
  }

  private remove(packet: IncompletePacket<Source>): void {
    if (!this.packets.delete(packet)) return;
    const buffer = this.sources.get(packet.source) as SourceBuffer<Source>;
    buffer.packets.delete(packet.key);
    buffer.fragmentCount -= packet.pieces.size;
    this.fragmentCount -= packet.pieces.size;
    if (buffer.packets.size === 0) this.sources.delete(packet.source);
  }
}

function concatenate(pieces: ReadonlyMap<number, Uint8Array>): Uint8Array {
  const last = pieces.size - 1;
  const bytes = new Uint8Array(last * FRAGMENT_DATA_BYTES + (pieces.get(last) as Uint8Array).length);
  for (const [index, data] of pieces) bytes.set(data, index * FRAGMENT_DATA_BYTES);
  return bytes;
}
