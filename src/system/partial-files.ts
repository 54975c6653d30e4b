// Atomic file creation and cleanup of temporary files.
//
// A file is written under a temporary name in the same file system and then renamed or linked into place, so readers
// never see partial content. Temporary names identify the host and the process, so that a later process can remove the
// files that a killed process left behind.
import { createHash, randomUUID } from 'node:crypto';
import {
  constants,
  createReadStream,
  createWriteStream,
  existsSync,
  linkSync,
  lstatSync,
  mkdtempSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { readdir, rename, rm } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { pipeline } from 'node:stream/promises';
import { fingerprint } from '../core/hashing/fingerprint.js';
import { PeersterError } from '../core/protocol/errors.js';
import { describeDiskError } from './disk-full.js';
import { ensureDurableDirectory } from './ensure-directory.js';
import { hasAccess, tryListDirectory } from './inspect-path.js';
import { syncDirectoryIfSupported } from './sync-directory.js';

let hostId: string | undefined;
/**
 * Start time of this process, which distinguishes it from an earlier process with the same ID, for example before a
 * container restart. Each worker thread loads its own copy of this module, so with a random value, one thread would
 * delete the files that another thread is writing.
 */
const PROCESS_START_ID = String(Math.round(performance.timeOrigin * 1_000));
const PARTIAL_NAME = /^\.peerster-([0-9a-f]{8})-(\d+)-/;
/**
 * Idle time after which a partial file from another host is considered abandoned. A stalled download fails much
 * earlier.
 */
const ABANDONED_AFTER_MS = 86_400_000;

/** Returns an identifier for this machine and PID namespace, which together form the scope of a process ID. */
function identifyHost(): string {
  return (hostId ??= createHash('sha256').update(`${hostname()} ${pidNamespace()}`).digest('hex').slice(0, 8));
}

/**
 * Returns a unique path for a partial file in `directory`. The file name identifies the process that writes the file.
 */
export function makePartialFilePath(directory: string): string {
  return join(directory, `.peerster-${identifyHost()}-${process.pid}-${PROCESS_START_ID}-${randomUUID()}`);
}

/** Removes the partial files that killed nodes left in `directory`. Errors are ignored. */
export function removeAbandonedFiles(directory: string): void {
  removeAbandoned(directory, tryListDirectory(directory));
}

/** Like `removeAbandonedFiles`, but does not block while it lists the directory, which may be large. Never rejects. */
export async function removeAbandonedFilesInBackground(directory: string): Promise<void> {
  removeAbandoned(directory, await readdir(directory).catch(() => []));
}

function removeAbandoned(directory: string, names: readonly string[]): void {
  try {
    for (const name of names) if (isAbandoned(directory, name)) rmSync(join(directory, name));
  } catch {
    // Another node removed the file first, or the directory belongs to another user.
  }
}

function isAbandoned(directory: string, name: string): boolean {
  const [, host, pid] = PARTIAL_NAME.exec(name) ?? [];
  if (pid === undefined) return false;
  if (host === identifyHost())
    return Number(pid) === process.pid ? !name.includes(PROCESS_START_ID) : !isAlive(Number(pid));
  const changedAt = statSync(join(directory, name), { throwIfNoEntry: false })?.mtimeMs ?? Date.now();
  return Date.now() - changedAt > ABANDONED_AFTER_MS;
}

const TEMPORARY_NAME = /^peerster-[a-z]+-([0-9a-f]{8})_(\d+)_/;
let hasRemovedOrphans = false;

/** Calls `use` with the system's temporary directory. Converts any error to DISK_FAILED, and names that directory. */
export function inTemporaryDirectory<T>(use: (directory: string) => T): T {
  try {
    return use(tmpdir());
  } catch (error) {
    const problem = `cannot use the temporary directory ${tmpdir()}: ${describeDiskError(error)}`;
    throw new PeersterError('DISK_FAILED', `${problem}; repair it, or set TMPDIR and restart the process that uses it`);
  }
}

/**
 * Creates a directory in the system's temporary directory. The first call also removes such directories that killed
 * processes left behind. Throws DISK_FAILED.
 */
export function makeTemporaryDirectory(kind: string): string {
  return inTemporaryDirectory((parent) => {
    if (!hasRemovedOrphans) removeOrphans(parent);
    hasRemovedOrphans = true;
    return mkdtempSync(join(parent, `peerster-${kind}-${identifyHost()}_${process.pid}_`));
  });
}

/** Throws DISK_FAILED unless programs can run from the system's temporary directory. */
export function requireExecutableTemporaryDirectory(): void {
  inTemporaryDirectory((directory) => {
    const testFile = makePartialFilePath(directory);
    writeFileSync(testFile, '', { mode: 0o700, flag: 'wx' });
    const canExecute = hasAccess(testFile, constants.X_OK);
    rmSync(testFile);
    if (!canExecute) throw new Error('programs cannot run there because it is mounted with noexec');
  });
}

function removeOrphans(directory: string): void {
  // Some systems allow users to create temporary files but not to list them.
  for (const name of tryListDirectory(directory)) {
    const [, host, pid] = TEMPORARY_NAME.exec(name) ?? [];
    if (host !== identifyHost() || isAlive(Number(pid))) continue;
    try {
      // Another user could replace a part of their own directory with a symbolic link during the removal.
      if (lstatSync(join(directory, name)).uid !== (process.getuid?.() ?? 0)) continue;
      rmSync(join(directory, name), { recursive: true, force: true });
    } catch {
      // Another process removed the directory first.
    }
  }
}

/** Matches reserved characters, a trailing dot or space, and the first letter of a device name such as `nul.txt`. */
const RESERVED_ON_WINDOWS = /[<>:"|?*]|[. ]$|^(?=(?:con|con(?:in|out)\$|prn|aux|nul|(?:com|lpt)[\d¹²³]) *(?:\.|$))./gi;

/** On Windows, percent-encodes the characters that make a file name invalid. Other systems keep the name. */
export function toLocalFileName(name: string): string {
  if (process.platform !== 'win32') return name;
  return name.replaceAll(RESERVED_ON_WINDOWS, (found) => `%${found.charCodeAt(0).toString(16).toUpperCase()}`);
}

/**
 * Converts a name to a portable directory name. If the name is too long or has unsafe characters, it is sanitized and a
 * hash is appended. Uppercase letters count as unsafe, because macOS and Windows ignore case.
 */
export function toDirectoryName(name: string): string {
  return /^[a-z\d_][a-z\d_.-]{0,99}$/.test(name) && name.search(RESERVED_ON_WINDOWS) < 0
    ? name
    : `${name.replaceAll(/\W/g, '_').slice(0, 50)}-${fingerprint(name).toString(36)}`;
}

/** Returns whether a process with this ID is running on this host. */
function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

function pidNamespace(): string {
  try {
    return readlinkSync('/proc/self/ns/pid');
  } catch {
    return ''; // This platform has no PID namespaces.
  }
}

/** File mode that allows only the owner to read the file. */
const PRIVATE_MODE = 0o600;
/** File mode that allows every user to read the file. */
export const WORLD_READABLE_MODE = 0o644;

/**
 * Atomically creates a file and its parent directories, unless the file already exists. If several processes create the
 * file concurrently, exactly one of them wins. File system errors propagate to the caller.
 *
 * @returns Whether this call created the file.
 */
export function createFile(path: string, contents: Contents): boolean {
  if (existsSync(path)) return false; // Return before writing anything, because the directory may be read-only.
  ensureDurableDirectory(dirname(path));
  return withPartial(path, contents, PRIVATE_MODE, (partial) => {
    try {
      linkSync(partial, path);
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
      return false;
    }
  });
}

/** Atomically replaces the contents of a file. File system errors propagate to the caller. */
export function replaceFile(path: string, contents: Contents, mode = PRIVATE_MODE): void {
  withPartial(path, contents, mode, (partial) => renameSync(partial, path));
}

/**
 * Moves a complete partial file to `path`. The move is atomic, unless `path` itself is a mount point, such as a single
 * file that is mounted into a container. Such a file cannot be replaced, so it is overwritten.
 */
export async function moveIntoPlace(partial: string, path: string): Promise<void> {
  try {
    await rename(partial, path);
  } catch (error) {
    // EBUSY means that `path` is a mount point. EXDEV means that its directory is on another mount than `partial`.
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EBUSY' && code !== 'EXDEV') throw error;
    const copy = code === 'EBUSY' ? path : makePartialFilePath(dirname(path));
    try {
      await pipeline(createReadStream(partial), createWriteStream(copy, { flush: true }));
      if (copy !== path) await moveIntoPlace(copy, path);
    } finally {
      for (const each of [partial, copy]) if (each !== path) await rm(each, { force: true });
    }
  }
}

type Contents = string | Uint8Array;

function withPartial<T>(path: string, contents: Contents, mode: number, finish: (partial: string) => T): T {
  const partial = makePartialFilePath(dirname(path));
  let result: T;
  try {
    // Sync the file so that a crash cannot leave an empty key file.
    writeFileSync(partial, contents, { mode, flush: true });
    result = finish(partial);
  } finally {
    rmSync(partial, { force: true });
  }
  syncDirectoryIfSupported(dirname(path));
  return result;
}
