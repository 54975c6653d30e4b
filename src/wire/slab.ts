// Allocates the memory of outgoing datagrams.

/**
 * Size of the buffers that small datagrams share, in bytes. The size is modest because one retained datagram keeps its
 * whole slab alive.
 */
export const SLAB_BYTES = 16_384;
const MAX_SLAB_DATAGRAM_BYTES = SLAB_BYTES / 8;
let slab = new Uint8Array(SLAB_BYTES);
let slabUsed = 0;

/** Unused bytes in front of each large datagram. The header of an envelope with the longest cluster name fits. */
const HEADROOM_BYTES = 48;
/** The most recent large datagram, until `prependSpace` takes its headroom. */
let datagramWithHeadroom: Uint8Array | undefined;

/**
 * Allocates memory for a datagram. The memory is never reused. Small datagrams share a slab, because allocating a
 * separate typed array would take 0.4 µs, which would account for most of the 0.55 µs needed to encode a packet.
 */
export function allocateDatagram(size: number): Uint8Array {
  if (size > MAX_SLAB_DATAGRAM_BYTES) {
    datagramWithHeadroom = new Uint8Array(new ArrayBuffer(HEADROOM_BYTES + size), HEADROOM_BYTES);
    return datagramWithHeadroom;
  }
  if (size > slab.length - slabUsed) {
    slab = new Uint8Array(SLAB_BYTES);
    slabUsed = 0;
  }
  slabUsed += size;
  return slab.subarray(slabUsed - size, slabUsed);
}

/**
 * Returns `body` preceded by `headerBytes` bytes of space for a header.
 *
 * If `body` is the most recently allocated large datagram, it is extended into its headroom, as by `skb_push` in Linux.
 * The headroom is used at most once, so an earlier result is never overwritten. Any other body is copied. Copying every
 * datagram would cost the source of a download about 20% more CPU time.
 */
export function prependSpace(body: Uint8Array, headerBytes: number): Uint8Array {
  if (body === datagramWithHeadroom && headerBytes <= HEADROOM_BYTES) {
    datagramWithHeadroom = undefined;
    return new Uint8Array(body.buffer, HEADROOM_BYTES - headerBytes);
  }
  const datagram = allocateDatagram(headerBytes + body.length);
  datagram.set(body, headerBytes);
  return datagram;
}
