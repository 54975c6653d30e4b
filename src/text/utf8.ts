// Decodes the text that users supply. All such text is UTF-8, with or without a byte order mark.

import { invalidRequest } from '../core/protocol/errors.js';

/**
 * Decodes bytes as UTF-8 and removes a leading byte order mark.
 *
 * @throws INVALID_REQUEST if the bytes are not UTF-8 text. The message does not name the input.
 */
export function decodeText(bytes: Uint8Array): string {
  return createStreamDecoder()(bytes, true);
}

/** Returns a function that decodes consecutive chunks of one input, and throws as `decodeText` does. */
export function createStreamDecoder(): (chunk: Uint8Array, isLast: boolean) => string {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  return (chunk, isLast) => {
    try {
      const text = decoder.decode(chunk, { stream: !isLast });
      // Null bytes are valid UTF-8, but they occur only in binary data and in other encodings.
      if (!text.includes('\0')) return text;
    } catch {
      // The error below names the remedy.
    }
    if (chunk[0] === 0x1f && chunk[1] === 0x8b) throw invalidRequest('compressed with gzip; decompress it first');
    throw invalidRequest(
      'not UTF-8 text; save it as UTF-8 ("CSV UTF-8" in Excel, "Set-Content -Encoding utf8" in PowerShell)',
    );
  };
}
