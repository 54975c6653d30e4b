// Extracts untrusted ZIP and tar archives. Extraction never writes outside the target directory, never creates links or
// device files, and limits the total size and number of files to defend against archive bombs.

import { isUtf8 } from 'node:buffer';
import { closeSync, constants, createWriteStream, existsSync, openSync, readSync, statSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { extract, type ReadEntry } from 'tar';
import { type Entry, getFileNameLowLevel, openPromise } from 'yauzl';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';
import { sizeOnDisk } from '../../testbed/external/build/build-program.js';

const ARCHIVE = /(?<=.)\.(zipx?|tar|tar\.\w+|t?gz|tbz|t?bz2|t?xz|t?zst|lz|lz4|lzma|rar|7z|bundle)$/i;
/** Matches the start of a ZIP, gzip or tar file. */
const SUPPORTED_MAGIC = new RegExp(String.raw`^(PK\x03\x04|\x1f\x8b|.{257}ustar)`, 's');
/** Matches the start of a RAR, 7z, bzip2, xz or Zstandard file or a Git bundle, which must be extracted manually. */
const UNSUPPORTED_MAGIC = /^(Rar!|7z\xbc\xaf|BZh\d1AY|\xfd7zXZ|\(\xb5\/\xfd|# v\d git bundle)/;
/** Matches office documents and executable packages. These are ZIP files, but they are used without extraction. */
const ZIP_BASED_FILE = /\.(doc[xm]|xls[xm]|pptx|od[tspg]|pages|numbers|key|epub|jar|war|whl|pyz|npz)$/i;
/** Number of bytes that identify the type of a file. This is the size of a tar header. */
const MAGIC_BYTES = 512;
/**
 * Number of bytes of a tar file to read at a time. Each chunk is decompressed in memory and can grow about 1,000 times.
 */
const TAR_READ_BYTES = 2 ** 16;
/** Number of failed entries above which the extraction of an archive is abandoned. */
const MAX_FAILED_ENTRIES = 20;

/** Number of bytes that may always be extracted from an archive, however small the archive is. */
const BASE_BUDGET_BYTES = 512 * 2 ** 20;
/** Maximum ratio of extracted size to archive size for a large archive, such as the export of a whole class. */
const MAX_EXPANSION_RATIO = 20;
const MAX_FILES = 200_000;
/** PATH_MAX on Linux. */
const MAX_PATH_CHARS = 4_096;
const LIMIT_EXCEEDED_MESSAGE =
  'the extracted contents exceed the limit on size or number of files, and may fill your disk';

export function hasArchiveExtension(name: string): boolean {
  return ARCHIVE.test(name);
}

/** Returns whether a file has the extension or the contents of an archive. Students rename files to pass upload filters. */
export function isArchive(path: string): boolean {
  if (hasArchiveExtension(path)) return true;
  const start = ZIP_BASED_FILE.test(path) ? '' : readMagicBytes(path);
  return SUPPORTED_MAGIC.test(start) || UNSUPPORTED_MAGIC.test(start);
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
 * @returns The entries that could not be extracted, for example because they are encrypted or exceed the budget.
 * @throws Error if the archive is corrupt, has an unsupported format or has many entries that cannot be extracted.
 */
export async function extractArchive(
  archive: string,
  directory: string,
  budget: ExtractionBudget,
): Promise<readonly FailedEntry[]> {
  if (!statSync(archive).isFile()) throw new Error('not a regular file');
  ensureDirectory(directory);
  // Detect the format from the contents, because the file extension may be wrong.
  const start = readMagicBytes(archive);
  if (UNSUPPORTED_MAGIC.test(start)) throw new Error('unsupported archive format');
  const failures: FailedEntry[] = [];
  const onFailure = (path: string, message: string): void => {
    // The temporary directory means nothing to the user and differs between runs.
    const reason = message.replaceAll(`${directory}${sep}`, '');
    if (failures.push({ path: relative(directory, path), reason }) > MAX_FAILED_ENTRIES) throw new Error(reason);
  };
  const isZip = start.startsWith('PK') && !start.startsWith('ustar', 257);
  const links = await (isZip ? extractZip : extractTar)(archive, { directory, budget, onFailure });
  // Make three passes, because a link can point to another link that has not been resolved yet.
  for (const [path, target] of [...links, ...links, ...links]) {
    const isInside = `${target}/`.startsWith(`${directory}/`) && !path.startsWith(`${target}/`);
    if (isInside && existsSync(target) && !existsSync(path))
      await cp(target, path, {
        recursive: true,
        filter: (from, to) => budget.tryConsume(directory, to, statSync(from).size),
      });
  }
  return failures;
}

/** An archive entry that could not be extracted. */
export interface FailedEntry {
  /** Path of the entry within the archive. */
  readonly path: string;
  readonly reason: string;
}

interface Extraction {
  readonly directory: string;
  readonly budget: ExtractionBudget;
  /** Records that the entry with this absolute path failed. Throws if the extraction must stop. */
  readonly onFailure: (path: string, message: string) => void;
}

/**
 * Returns the start of a file as a Latin-1 string, for identifying the file type. Returns an empty string if the path
 * is not a readable regular file.
 */
export function readMagicBytes(path: string): string {
  let file: number | undefined;
  try {
    // Opening a named pipe would block.
    if (!statSync(path).isFile()) return '';
    file = openSync(path, 'r');
    const start = Buffer.alloc(MAGIC_BYTES);
    return start.toString('latin1', 0, readSync(file, start));
  } catch {
    return '';
  } finally {
    if (file !== undefined) closeSync(file);
  }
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

/** Explains an error message of the ZIP or tar library. */
function describeDamage(message: string): string {
  return `damaged or unsupported archive (${message})`;
}

/** Maps the absolute path of each link in an archive to the absolute path of its target. */
type Links = Map<string, string>;

async function extractZip(archive: string, { directory, budget, onFailure }: Extraction): Promise<Links> {
  const links: Links = new Map();
  // The ZIP reader rejects entries whose actual size differs from their declared size.
  const zip = await openPromise(archive, { decodeStrings: false }).catch((error: Error) => {
    throw new Error(describeDamage(error.message));
  });
  // If an entry fails before its stream is consumed, a later error on the stream would end the whole process.
  const openEntry = async (entry: Entry) => (await zip.openReadStreamPromise(entry)).on('error', () => {});
  for await (const entry of zip.eachEntry()) {
    const name = decodeEntryName(entry);
    const path = resolveEntryPath(directory, name);
    const mode = entry.externalFileAttributes >>> 16;
    const type = mode & constants.S_IFMT;
    // A link's contents are its target path, which cannot exceed PATH_MAX.
    const isLink = type === constants.S_IFLNK && entry.uncompressedSize < MAX_PATH_CHARS;
    try {
      if (entry.isEncrypted()) throw new Error('the archive is password-protected');
      if (!budget.tryConsume(directory, path, entry.uncompressedSize)) throw new Error(LIMIT_EXCEEDED_MESSAGE);
      if (name.endsWith('/') || type === constants.S_IFDIR) ensureDirectory(path);
      else if (isLink) links.set(path, resolve(dirname(path), await text(await openEntry(entry))));
      else {
        ensureDirectory(dirname(path));
        const isProgram = (mode & 0o111) !== 0;
        await pipeline(await openEntry(entry), createWriteStream(path, { mode: isProgram ? 0o755 : 0o644 }));
      }
    } catch (error) {
      onFailure(path, (error as Error).message);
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

function extractTar(archive: string, { directory, budget, onFailure }: Extraction): Links {
  const links: Links = new Map();
  const filter = (_path: string, given: unknown): boolean => {
    const entry = given as ReadEntry;
    const path = resolveEntryPath(directory, entry.path);
    entry.path = relative(directory, path) || '.';
    if (entry.mode !== undefined) entry.mode |= 0o600;
    if (entry.type === 'SymbolicLink') links.set(path, resolve(dirname(path), entry.linkpath ?? ''));
    if (entry.type === 'Link') links.set(path, resolveEntryPath(directory, entry.linkpath ?? ''));
    const fits = budget.tryConsume(directory, path, entry.size);
    if (!fits) onFailure(path, LIMIT_EXCEEDED_MESSAGE);
    return fits && !entry.type.endsWith('Link');
  };
  const onwarn = (code: string, message: string, data: object): void => {
    const { entry } = data as { readonly entry?: ReadEntry };
    if (code === 'TAR_ENTRY_INFO' || code === 'TAR_ENTRY_UNSUPPORTED') return;
    if (code !== 'TAR_ENTRY_ERROR' || entry === undefined) throw new Error(describeDamage(message));
    onFailure(resolveEntryPath(directory, entry.path), message);
  };
  // In asynchronous mode, the library throws some errors outside its promise, which would end the whole process.
  // Zstandard and Brotli stay disabled because a single chunk of either format can expand to gigabytes.
  const reading = { file: archive, sync: true, maxReadSize: TAR_READ_BYTES, zstd: false, brotli: false } as const;
  try {
    extract({ ...reading, cwd: directory, preserveOwner: false, filter, onwarn });
  } catch (error) {
    // Fatal errors bypass `onwarn`. Their prefix would confuse, because any file that is not a ZIP file ends up here.
    if (!(error instanceof Error && 'tarCode' in error)) throw error;
    throw new Error(describeDamage(error.message.replace(/^TAR_\w+: /, '')), { cause: error });
  }
  return links;
}
