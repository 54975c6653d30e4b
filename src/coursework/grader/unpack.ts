import { isUtf8 } from 'node:buffer';
import { closeSync, createWriteStream, existsSync, openSync, readSync, statSync } from 'node:fs';
import { cp, stat } from 'node:fs/promises';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { extract, type ReadEntry } from 'tar';
import { type Entry, getFileNameLowLevel, openPromise } from 'yauzl';
import { PeersterError } from '../../core/protocol/errors.js';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';

const ARCHIVE = /\.(zip|tar|tgz|rar|7z|tar\.\w+|tbz2?|txz|gz|bz2|xz)$/i;

/** Bytes and files that an archive may unpack to. An archive of a whole class is large itself, so it may have a multiple of its size. */
const MOST_BYTES = 512 * 2 ** 20;
const MOST_GROWTH = 20;
const MOST_FILES = 200_000;
const TOO_MUCH = 'the extracted contents exceed the limit on size or number of files';

export function isArchive(name: string): boolean {
  return ARCHIVE.test(name);
}

/** The name of an archive without its ending. */
export function stemOf(name: string): string {
  return name.replace(ARCHIVE, '');
}

/**
 * Unpacks an archive into a new directory. Nothing is written outside of it: paths lose what would lead there, as with unzip and tar. A link inside becomes a copy of
 * what it leads to, as far as there is room; other links, pipes and devices are left out. Throws an Error of one line for an archive that is damaged or unpacks to
 * too much, UNSUPPORTED for one with a password: `allowance` is for it and the archives around it together.
 */
export async function unpack(archive: string, directory: string, allowance: Allowance): Promise<void> {
  ensureDirectory(directory);
  const isZip = startOf(archive).startsWith('PK'); // its name may be wrong
  const links = await (isZip ? unpackZip : unpackTar)(archive, directory, allowance);
  // A link may lead to a later one, and that one, too.
  for (const [path, target] of [...links, ...links, ...links]) {
    const isInside = `${target}/`.startsWith(`${directory}/`) && !path.startsWith(`${target}/`);
    if (isInside && existsSync(target) && !existsSync(path))
      await cp(target, path, { recursive: true, filter: (file) => allowance.take(statSync(file).size) });
  }
}

/** The first four bytes of a file, by which its kind is known, as Latin-1. */
export function startOf(path: string): string {
  const start = Buffer.alloc(4);
  const file = openSync(path, 'r');
  readSync(file, start);
  closeSync(file);
  return start.toString('latin1');
}

/** What may still be unpacked of an archive, and of those inside it. */
export class Allowance {
  private files = MOST_FILES;

  private constructor(private bytes: number) {}

  static async of(archive: string): Promise<Allowance> {
    return new Allowance(Math.max(MOST_BYTES, MOST_GROWTH * (await stat(archive)).size));
  }

  /** Whether there may be another file, of this size. */
  take(size: number): boolean {
    this.files--;
    if (this.files < 0 || size > this.bytes) return false;
    this.bytes -= size;
    return true;
  }
}

/** The links of an archive, and what they lead to, as absolute paths. */
type Links = Map<string, string>;

async function unpackZip(archive: string, directory: string, allowance: Allowance): Promise<Links> {
  const links: Links = new Map();
  const zip = await openPromise(archive, { decodeStrings: false }); // refuses sizes that are not true
  for await (const entry of zip.eachEntry()) {
    const name = nameOf(entry);
    const path = pathIn(directory, name);
    const mode = entry.externalFileAttributes >>> 16;
    const isLink = (mode & 0o170000) === 0o120000 && entry.uncompressedSize < 4_096; // bytes of the longest path
    if (entry.isEncrypted())
      throw new PeersterError(
        'UNSUPPORTED',
        'the archive is password-protected; extract it into a directory of the same name next to it',
      );
    if (!allowance.take(entry.uncompressedSize)) throw new Error(TOO_MUCH);
    if (name.endsWith('/')) ensureDirectory(path);
    else if (isLink) links.set(path, resolve(dirname(path), await text(await zip.openReadStreamPromise(entry))));
    else {
      ensureDirectory(dirname(path));
      const isProgram = (mode & 0o111) !== 0;
      await pipeline(
        await zip.openReadStreamPromise(entry),
        createWriteStream(path, { mode: isProgram ? 0o755 : 0o644 }),
      );
    }
  }
  return links;
}

/** Where in the directory a path of an archive leads, without what would lead out of it. */
function pathIn(directory: string, name: string): string {
  return join(directory, join(sep, name));
}

/** Its path as the archive has it. macOS writes UTF-8 and does not say so. */
function nameOf({ generalPurposeBitFlag: flags, fileNameRaw, extraFields }: Entry): string {
  const marked = isUtf8(fileNameRaw) ? flags | 0x800 : flags;
  return getFileNameLowLevel(marked, fileNameRaw, extraFields, false);
}

async function unpackTar(archive: string, directory: string, allowance: Allowance): Promise<Links> {
  const links: Links = new Map();
  const problems: Error[] = [];
  const filter = (_path: string, given: unknown): boolean => {
    if (problems.length > 0) return false;
    const entry = given as ReadEntry;
    const path = pathIn(directory, entry.path);
    entry.path = relative(directory, path) || '.';
    if (entry.mode !== undefined) entry.mode |= 0o600;
    if (entry.type === 'SymbolicLink') links.set(path, resolve(dirname(path), entry.linkpath ?? ''));
    if (entry.type === 'Link') links.set(path, pathIn(directory, entry.linkpath ?? ''));
    if (!allowance.take(entry.size)) problems.push(new Error(TOO_MUCH));
    return problems.length === 0 && !entry.type.endsWith('Link');
  };
  const onwarn = (code: string, message: unknown, cause: unknown): void => {
    if (!['TAR_ENTRY_INFO', 'TAR_ENTRY_UNSUPPORTED'].includes(code))
      problems.push(cause instanceof Error ? cause : new Error(String(message)));
  };
  await extract({ file: archive, cwd: directory, preserveOwner: false, filter, onwarn });
  if (problems[0] !== undefined) throw problems[0];
  return links;
}
