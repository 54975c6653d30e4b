// Allocates the memory of outgoing datagrams.

/**
 * Size of the buffers that small datagrams share, in bytes. The size is modest because one retained datagram keeps its
 * whole slab alive.
 */
const SLAB_BYTES = 16_384;
const MAX_SLAB_DATAGRAM_BYTES = SLAB_BYTES / 8;
let slab = new Uint8Array(SLAB_BYTES);
let slabUsed = 0;

/**
 * Allocates memory for a datagram. The memory is never reused. Small datagrams share a slab, because allocating a
 * separate typed array would take 0.4 µs, which would account for most of the 0.55 µs needed to encode a packet.
 */
export function allocateDatagram(size: number): Uint8Array {
  if (size > MAX_SLAB_DATAGRAM_BYTES) return new Uint8Array(size);
  if (size > slab.length - slabUsed) {
    slab = new Uint8Array(SLAB_BYTES);
    slabUsed = 0;
  }
  slabUsed += size;
  return slab.subarray(slabUsed - size, slabUsed);
}
