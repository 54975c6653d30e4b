// Reads the files and streams that users supply, without reading far beyond their limit.

import { closeSync, fstatSync, openSync, readFileSync, readSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { invalidRequest } from '../core/protocol/errors.js';
import { checkInputLimit, INPUT_LIMITS, type InputLimitName } from '../text/input-limits.js';
import { decodeText } from '../text/utf8.js';

/** Size of one read from a pipe or a device, whose total size is unknown. */
const CHUNK_BYTES = 65_536;

/** Reads a file, which may be a pipe. Throws a system error, or INVALID_REQUEST if the file exceeds the limit. */
export function readBoundedFile(path: string, limit: InputLimitName): Buffer {
  const fd = openSync(path, 'r');
  try {
    const stats = fstatSync(fd);
    if (stats.isFile()) checkInputLimit(limit, stats.size);
    // Joining the chunks of a large file would double its memory. Files in /proc report a size of 0.
    if (stats.isFile() && stats.size > CHUNK_BYTES) return readFileSync(fd);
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

/** Reads a file that a YAML file refers to, and decompresses it if it has the gzip format. Throws as `readBoundedFile`. */
export function readDataFile(path: string): Buffer {
  const bytes = readBoundedFile(path, 'dataFile');
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) return bytes;
  try {
    return gunzipSync(bytes, { maxOutputLength: INPUT_LIMITS.dataFile.max });
  } catch (error) {
    if (error instanceof RangeError) checkInputLimit('dataFile', Number.POSITIVE_INFINITY);
    throw invalidRequest(`damaged gzip file: ${(error as Error).message}`);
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
