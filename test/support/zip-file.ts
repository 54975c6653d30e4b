// Writes zip archives for tests, including malformed and malicious archives.

import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';

interface ZipEntry {
  readonly name: string;
  /** Alternative name, stored in the Info-ZIP Unicode Path extra field. */
  readonly unicodeName?: string;
  readonly content?: string | Uint8Array;
  /** File mode as returned by `stat`, including the file type bits. */
  readonly mode?: number;
  /** False file size to record in the headers. Defaults to the actual size. */
  readonly claimedSize?: number;
}

const REGULAR_FILE = 0o100644;
/** January 1, 1980, in MS-DOS date format. */
const FIRST_DATE = 0x21;
export const SYMBOLIC_LINK = 0o120777;

/**
 * Encodes an uncompressed zip archive. Unlike regular zip tools, this function accepts any names, symlinks and sizes.
 */
export function encodeZip(entries: readonly ZipEntry[]): Uint8Array {
  const locals: Buffer[] = [];
  const central: Buffer[] = [];
  let offset = 0;
  for (const entry of entries) {
    const { name, content = '', mode = REGULAR_FILE } = entry;
    const [nameBytes, data] = [Buffer.from(name), Buffer.from(content)];
    const size = entry.claimedSize ?? data.length;
    const sizes = [crc32(data), size, size, nameBytes.length];
    const local = Buffer.concat([header(0x04034b50, [20, 0x800, 0, 0, FIRST_DATE], sizes, [0]), nameBytes, data]);
    const extra = entry.unicodeName === undefined ? Buffer.alloc(0) : unicodeField(nameBytes, entry.unicodeName);
    const attributes = Buffer.alloc(16);
    attributes.writeUInt32LE((mode << 16) >>> 0, 8);
    attributes.writeUInt32LE(offset, 12);
    const fixed = header(0x02014b50, [0x31e, 20, 0x800, 0, 0, FIRST_DATE], sizes, [extra.length]);
    central.push(Buffer.concat([fixed, attributes.subarray(2), nameBytes, extra]));
    locals.push(local);
    offset += local.length;
  }
  const directory = Buffer.concat(central);
  const end = Buffer.alloc(22);
  end.writeUInt32LE(0x06054b50, 0);
  end.writeUInt16LE(entries.length, 8);
  end.writeUInt16LE(entries.length, 10);
  end.writeUInt32LE(directory.length, 12);
  end.writeUInt32LE(offset, 16);
  return Buffer.concat([...locals, directory, end]);
}

export function writeZip(path: string, entries: readonly ZipEntry[]): void {
  writeFileSync(path, encodeZip(entries));
}

/** Replaces a directory with a zip archive of its files. */
export function zipDirectory(directory: string): void {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) =>
    statSync(join(directory, name)).isFile(),
  );
  const entryOf = (name: string): ZipEntry => ({
    name,
    content: readFileSync(join(directory, name)),
    mode: statSync(join(directory, name)).mode,
  });
  writeZip(`${directory}.zip`, names.map(entryOf));
  rmSync(directory, { recursive: true });
}

function unicodeField(name: Buffer, unicodeName: string): Buffer {
  const start = Buffer.from([0x75, 0x70, 0, 0, 1, 0, 0, 0, 0]);
  start.writeUInt16LE(5 + Buffer.byteLength(unicodeName), 2);
  start.writeUInt32LE(crc32(name), 5);
  return Buffer.concat([start, Buffer.from(unicodeName)]);
}

/**
 * Encodes the part that the local and central headers have in common: the signature, the 16-bit fields in `before`, the
 * CRC and sizes, the name length, and the 16-bit fields in `after`.
 */
function header(
  signature: number,
  before: readonly number[],
  [crc, packed, size, name]: readonly number[],
  after: readonly number[],
): Buffer {
  const bytes = Buffer.alloc(4 + 2 * before.length + 14 + 2 * after.length);
  let at = bytes.writeUInt32LE(signature, 0);
  for (const field of before) at = bytes.writeUInt16LE(field, at);
  for (const field of [crc, packed, size]) at = bytes.writeUInt32LE(field as number, at);
  for (const field of [name as number, ...after]) at = bytes.writeUInt16LE(field, at);
  return bytes;
}
