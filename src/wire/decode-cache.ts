// A direct-mapped cache of decoded datagrams for the emulator, in which many nodes receive identical datagrams. Packets
// are immutable, so all nodes can share one object per rumor or Status.

import { bytesEqual } from '../core/hashing/hash.js';
import type { DropReason } from '../core/protocol/events.js';
import type { Dialect, Packet } from '../core/protocol/packet.js';
import { isRumor } from '../core/protocol/packet.js';
import { decode, type WirePacket } from './codec.js';

/** A datagram and the packet that it decodes to. */
interface CachedDatagram {
  readonly bytes: Uint8Array;
  readonly packet: Packet;
}

/** Maximum size of a cached datagram, in bytes. */
const MAX_BYTES = 2_048;
const SLOTS = 256;
/** Approximate number of bytes that are sampled from a datagram to choose its cache slot. */
const SAMPLES = 12;

/**
 * Decodes datagrams, and returns the cached packet if a datagram is byte-identical to a recent one. The cache retains
 * the datagrams, so the caller must never modify them.
 */
export class DecodeCache {
  private readonly slots: (CachedDatagram | undefined)[] = new Array<CachedDatagram | undefined>(SLOTS).fill(undefined);

  /** Decodes a datagram like `decode`, but may return a cached packet. */
  readonly read = (bytes: Uint8Array, dialect: Dialect): WirePacket | DropReason => {
    if (bytes.length > MAX_BYTES) return decode(bytes, dialect);
    const slot = slotOf(bytes);
    const known = this.slots[slot];
    if (known !== undefined && bytesEqual(known.bytes, bytes)) return known.packet;
    const packet = decode(bytes, dialect);
    // Other packet kinds are not cached because they depend on the dialect or rarely repeat.
    if (typeof packet !== 'string' && (isRumor(packet) || packet.kind === 'status'))
      this.slots[slot] = { bytes, packet };
    return packet;
  };
}

function slotOf(bytes: Uint8Array): number {
  const { length } = bytes;
  const step = length <= SAMPLES ? 1 : Math.floor(length / SAMPLES);
  let hash = length;
  for (let offset = length - 1; offset >= 0; offset -= step)
    hash = Math.imul(hash ^ (bytes[offset] as number), 0x01000193);
  return (hash ^ (hash >>> 15)) & (SLOTS - 1);
}
