import type { Random } from '../../../src/core/protocol/random.js';

type ByteFault = (bytes: readonly number[], at: number, random: Random) => readonly number[];

const BYTE_FAULTS: readonly ByteFault[] = [
  // Flip one bit.
  (bytes, at, random) => bytes.map((byte, i) => (i === at ? byte ^ (1 << random.below(8)) : byte)),
  // Replace one byte, favoring values that are significant in protobuf.
  (bytes, at, random) => bytes.map((byte, i) => (i === at ? drawByte(random) : byte)),
  // Insert a byte, delete a byte, truncate the datagram, or append a copy of a few bytes.
  (bytes, at, random) => [...bytes.slice(0, at), drawByte(random), ...bytes.slice(at)],
  (bytes, at) => [...bytes.slice(0, at), ...bytes.slice(at + 1)],
  (bytes, at) => bytes.slice(0, at),
  (bytes, at, random) => [...bytes, ...bytes.slice(at, at + random.below(8))],
];

/** Returns a copy of `datagram` with one to four random corruptions, for fuzz tests. */
export function mutate(datagram: Uint8Array, random: Random): Uint8Array {
  let bytes: readonly number[] = Array.from(datagram);
  for (let faults = 1 + random.below(4); faults > 0; faults--) {
    const fault = BYTE_FAULTS[random.below(BYTE_FAULTS.length)] as ByteFault;
    bytes = fault(bytes, random.below(bytes.length + 1), random);
  }
  return Uint8Array.from(bytes);
}

function drawByte(random: Random): number {
  const significant = [0x00, 0x01, 0x7f, 0x80, 0xff, 0x0a, 0x10, 0x12, 0x1a, 0x22];
  return random.chance(0.5) ? (significant[random.below(significant.length)] as number) : random.below(256);
}
