import { invalidRequest } from '../../core/protocol/errors.js';

/** Bytes in which an XML declaration is looked for. */
const HEAD_BYTES = 200;

/**
 * The text of a file: UTF-16 where it has a byte order mark or a zero byte beside its first letter, as PowerShell writes it; what its XML declaration says; UTF-8
 * otherwise. Throws INVALID_REQUEST for other bytes.
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = detectEncoding(bytes);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw invalidRequest(
      `the file is not valid ${encoding.toUpperCase()} text; decompress it if necessary and save it as UTF-8`,
    );
  }
}

/** The encoding of a text by its first bytes, as TextDecoder names it. */
export function detectEncoding(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if ((first === 0xff && second === 0xfe) || (second === 0 && first !== 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  const head = String.fromCharCode(...bytes.subarray(0, HEAD_BYTES));
  return /^<\?xml[^>]*\sencoding=["']([\w.:-]+)["']/.exec(head)?.[1] ?? 'utf-8';
}
