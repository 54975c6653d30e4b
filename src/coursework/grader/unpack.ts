// Extracts untrusted ZIP and tar archives. Extraction never writes outside the target directory, never creates links or
// device files, and limits the total size and number of files to defend against archive bombs.

import { isUtf8 } from 'node:buffer';
import { closeSync, createWriteStream, existsSync, openSync, readSync, statSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { extract, type ReadEntry } from 'tar';
import { type Entry, getFileNameLowLevel, openPromise } from 'yauzl';
import { PeersterError } from '../../core/protocol/errors.js';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';
import { sizeOnDisk } from '../../testbed/external/build/build-program.js';

const ARCHIVE = /\.(zip|tar|tgz|rar|7z|tar\.\w+|tbz2?|txz|gz|bz2|xz)$/i;

/** Number of bytes that may always be extracted from an archive, however small the archive is. */
const BASE_BUDGET_BYTES = 512 * 2 ** 20;
/** Maximum ratio of extracted size to archive size for a large archive, such as the export of a whole class. */
const MAX_EXPANSION_RATIO = 20;
const MAX_FILES = 200_000;
/** PATH_MAX on Linux. */
const MAX_PATH_CHARS = 4_096;
const LIMIT_EXCEEDED_MESSAGE = 'the extracted contents exceed the limit on size or number of files';

export function isArchive(name: string): boolean {
  return ARCHIVE.test(name);
}

/** Returns a file name without its archive extension. Other names are returned unchanged. */
export function stripArchiveExtension(name: string): string {
  return name.replace(ARCHIVE, '');
}

/**
 * Extracts a ZIP or tar archive into `directory`, which is created if necessary.
 *
 * Like `unzip` and `tar`, this function strips path components that would escape the directory. A link to a target
 * inside the directory is replaced with a copy of the target if the budget allows. Other links, pipes and devices are
 * skipped.
 *
 * @param budget Budget that this archive shares with its enclosing archives.
 * @throws Error if the archive is corrupt or exceeds the budget.
 * @throws PeersterError with code UNSUPPORTED if the archive is password-protected.
 */
export async function extractArchive(archive: string, directory: string, budget: ExtractionBudget): Promise<void> {
  ensureDirectory(directory);
  // Detect the format from the contents, because the file extension may be wrong.
  const isZip = readMagicBytes(archive).startsWith('PK');
  const links = await (isZip ? extractZip : extractTar)(archive, directory, budget);
  // Make three passes, because a link can point to another link that has not been resolved yet.
  for (const [path, target] of [...links, ...links, ...links]) {
    const isInside = `${target}/`.startsWith(`${directory}/`) && !path.startsWith(`${target}/`);
    if (isInside && existsSync(target) && !existsSync(path))
      await cp(target, path, {
        recursive: true,
        filter: (from, to) => budget.tryConsume(directory, to, statSync(from).size),
      });
  }
}

/** Returns the first four bytes of a file as a Latin-1 string, for identifying the file type. */
export function readMagicBytes(path: string): string {
  const start = Buffer.alloc(4);
  const file = openSync(path, 'r');
  readSync(file, start);
  closeSync(file);
  return start.toString('latin1');
}

/** Limits the disk space and the number of files that one student's archives take, including nested archives. */
export class ExtractionBudget {
  private files = 0;
  private bytes = 0;
  private archiveBytes = 0;
  /** Absolute paths of the directories that have been charged. */
  private readonly directories = new Set<string>();

  /** Raises the limit in proportion to an archive's size. Do not call this method for nested archives. */
  allowFor(archive: string): void {
    this.archiveBytes += statSync(archive).size;
  }

  /**
   * Charges a file of `size` bytes, and the directories between it and `root` that have not been charged yet. Returns
   * false if they do not fit.
   */
  tryConsume(root: string, path: string, size: number): boolean {
    if (path.length > MAX_PATH_CHARS) return false;
    const implied: string[] = [];
    for (
      let parent = dirname(path);
      parent.length > root.length && !this.directories.has(parent);
      parent = dirname(parent)
    )
      implied.push(parent);
    const bytes = this.bytes + sizeOnDisk(size) + implied.length * sizeOnDisk(0);
    this.files += 1 + implied.length;
    if (this.files > MAX_FILES || bytes > Math.max(BASE_BUDGET_BYTES, MAX_EXPANSION_RATIO * this.archiveBytes))
      return false;
    this.bytes = bytes;
    for (const parent of implied) this.directories.add(parent);
    return true;
  }
}

/** Maps the absolute path of each link in an archive to the absolute path of its target. */
type Links = Map<string, string>;

async function extractZip(archive: string, directory: string, budget: ExtractionBudget): Promise<Links> {
  const links: Links = new Map();
  // The ZIP reader rejects entries whose actual size differs from their declared size.
  const zip = await openPromise(archive, { decodeStrings: false });
  for await (const entry of zip.eachEntry()) {
    const name = decodeEntryName(entry);
    const path = resolveEntryPath(directory, name);
    const mode = entry.externalFileAttributes >>> 16;
    // A link's contents are its target path, which cannot exceed PATH_MAX.
    const isLink = (mode & 0o170000) === 0o120000 && entry.uncompressedSize < MAX_PATH_CHARS;
    if (entry.isEncrypted())
      throw new PeersterError(
        'UNSUPPORTED',
        'the archive is password-protected; extract it next to the archive, into a directory with the same name',
      );
    if (!budget.tryConsume(directory, path, entry.uncompressedSize)) throw new Error(LIMIT_EXCEEDED_MESSAGE);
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

/**
 * Resolves the path of an archive entry inside `directory`, dropping any `..` components that would escape the
 * directory.
 */
function resolveEntryPath(directory: string, name: string): string {
  return join(directory, join(sep, name));
}

/**
 * Returns the decoded name of a ZIP entry. A name that is valid UTF-8 is decoded as UTF-8, because macOS does not set
 * the UTF-8 flag.
 */
function decodeEntryName({ generalPurposeBitFlag: flags, fileNameRaw, extraFields }: Entry): string {
  const marked = isUtf8(fileNameRaw) ? flags | 0x800 : flags;
  return getFileNameLowLevel(marked, fileNameRaw, extraFields, false);
}

async function extractTar(archive: string, directory: string, budget: ExtractionBudget): Promise<Links> {
  const links: Links = new Map();
  const problems: Error[] = [];
  const filter = (_path: string, given: unknown): boolean => {
    if (problems.length > 0) return false;
    const entry = given as ReadEntry;
    const path = resolveEntryPath(directory, entry.path);
    entry.path = relative(directory, path) || '.';
    if (entry.mode !== undefined) entry.mode |= 0o600;
    if (entry.type === 'SymbolicLink') links.set(path, resolve(dirname(path), entry.linkpath ?? ''));
    if (entry.type === 'Link') links.set(path, resolveEntryPath(directory, entry.linkpath ?? ''));
    if (!budget.tryConsume(directory, path, entry.size)) problems.push(new Error(LIMIT_EXCEEDED_MESSAGE));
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
