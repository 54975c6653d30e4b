/** As `1.240 s`. */
export function formatSeconds(ms: number, digits = 3): string {
  return `${(ms / 1_000).toFixed(digits)} s`;
}

/** The first `most` bytes in hex. */
export function formatHex(bytes: Uint8Array, most: number): string {
  return (
    Buffer.from(bytes.subarray(0, most)).toString('hex') + (bytes.length > most ? `… (${bytes.length} bytes)` : '')
  );
}
