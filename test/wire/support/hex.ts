export function fromHex(hex: string): Uint8Array {
  return Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/**
 * Builds a length-delimited protobuf field in hex. The body must be shorter than 128 bytes, and its spaces are ignored.
 */
export function field(tag: string, ...body: readonly string[]): string {
  const joined = body.join('').replaceAll(' ', '');
  return tag + (joined.length / 2).toString(16).padStart(2, '0') + joined;
}
