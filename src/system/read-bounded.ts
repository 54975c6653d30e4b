// Reads the files and streams that users supply, without reading far beyond their limit.

import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { checkInputLimit, type InputLimitName } from '../text/input-limits.js';
import { decodeText } from '../text/utf8.js';

/** Size of one read from a pipe or a device, whose total size is unknown. */
const CHUNK_BYTES = 65_536;

/** Reads a file, which may be a pipe. Throws a system error, or INVALID_REQUEST if the file exceeds the limit. */
export function readBoundedFile(path: string, limit: InputLimitName): Buffer {
  const fd = openSync(path, 'r');
  try {
    const stats = fstatSync(fd);
    if (stats.isFile()) checkInputLimit(limit, stats.size);
    const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
    const chunks: Buffer[] = [];
    for (let total = 0, length = 0; (length = readSync(fd, buffer)) > 0;) {
      checkInputLimit(limit, (total += length));
      chunks.push(Buffer.from(buffer.subarray(0, length)));
    }
    return Buffer.concat(chunks);
  } finally {
    closeSync(fd);
  }
}

/** Reads a text file. Throws a system error, or INVALID_REQUEST if the file exceeds the limit or is not UTF-8. */
export function readTextFile(path: string, limit: InputLimitName): string {
  return decodeText(readBoundedFile(path, limit));
}

/**
 * Reads a stream to its end. Throws INVALID_REQUEST as soon as the stream exceeds the limit.
 *
 * @param extraBytes Number of bytes that may exceed the limit, because the caller removes them.
 */
export async function readBoundedStream(
  input: AsyncIterable<Uint8Array>,
  limit: InputLimitName,
  extraBytes = 0,
): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let total = 0;
  for await (const chunk of input) {
    checkInputLimit(limit, (total += chunk.length) - extraBytes);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Describes why a file could not be read, without its path. */
export function describeReadError(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return code === 'ENOENT' ? 'no such file' : message;
}
