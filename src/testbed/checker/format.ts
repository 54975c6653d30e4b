/** Formats a duration in milliseconds as seconds, for example `1.240 s`. */
export function formatSeconds(ms: number, digits = 3): string {
  return `${(ms / 1_000).toFixed(digits)} s`;
}

/** Formats the first `maxBytes` bytes as hexadecimal. Appends the total length if the bytes are truncated. */
export function formatHex(bytes: Uint8Array, maxBytes: number): string {
  return (
    Buffer.from(bytes.subarray(0, maxBytes)).toString('hex') +
    (bytes.length > maxBytes ? `… (${bytes.length} bytes)` : '')
  );
}
