import { invalidRequest } from '../../core/protocol/errors.js';

/** Number of leading bytes that are searched for an XML declaration. */
const HEAD_BYTES = 200;

/**
 * Decodes the contents of a text file. The file is read as UTF-16, which PowerShell writes, if it has a UTF-16 byte
 * order mark or if one of its first two bytes is zero. Otherwise, the encoding comes from the XML declaration and
 * defaults to UTF-8.
 *
 * @throws INVALID_REQUEST if the bytes are not valid in the detected encoding.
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

/** Detects the encoding of a file from its first bytes and returns a label that `TextDecoder` accepts. */
export function detectEncoding(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if ((first === 0xff && second === 0xfe) || (second === 0 && first !== 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  const head = String.fromCharCode(...bytes.subarray(0, HEAD_BYTES));
  // The file cannot be UTF-16 at this point, although .NET often declares that encoding in UTF-8 files.
  return /^<\?xml[^>]*\sencoding=["'](?!utf-16)([\w.:-]+)["']/i.exec(head)?.[1] ?? 'utf-8';
}
