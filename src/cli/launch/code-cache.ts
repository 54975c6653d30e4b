// Stores V8 code caches in the user's cache directory. See docs/design/start-up.md.
//
// A cache is executable code that V8 does not validate. This module therefore returns a cache only if it is private to
// the current user and its checksum matches. A file consists of the checksum followed by V8's data.
import { createHash, randomBytes } from 'node:crypto';
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';

/** Maximum number of files in the cache directory. A file takes about 3 MB. */
const MAX_FILES = 48;
const CHECKSUM_BYTES = 32;
/** Matches the names of caches and of the temporary files that a killed process can leave behind. */
const FILE_NAME = /^[\da-f]{32}\.cache(\.[\da-f]+)?$/;

/** The code cache of one command. Its methods never throw, because the program also works without a cache. */
export class CodeCache {
  /** @param onError Receives the reason why the cache could not be read or written. */
  constructor(
    private readonly bundleName: string,
    private readonly command: string,
    private readonly onError: (error: Error) => void,
  ) {}

  /** Returns V8's data, or undefined if the cache is missing, corrupt or not private. */
  read(): Buffer | undefined {
    try {
      const name = this.fileName();
      const path = join(openDirectory(), name);
      if (!existsSync(path)) return undefined;
      const content = readPrivateFile(path);
      const data = content.subarray(CHECKSUM_BYTES);
      if (!checksum(name, data).equals(content.subarray(0, CHECKSUM_BYTES))) throw new Error(`${path} is corrupt`);
      return data;
    } catch (error) {
      this.onError(error as Error);
      return undefined;
    }
  }

  /** Replaces the cache atomically. Calls `serialize`, which is slow, only if the directory is writable. */
  write(serialize: () => Buffer): void {
    try {
      const name = this.fileName();
      const directory = openDirectory();
      const tempPath = join(directory, `${name}.${randomBytes(8).toString('hex')}`);
      const fd = openSync(tempPath, 'wx', 0o600);
      try {
        const data = serialize();
        writeFileSync(fd, Buffer.concat([checksum(name, data), data]));
        renameSync(tempPath, join(directory, name));
      } finally {
        closeSync(fd);
        rmSync(tempPath, { force: true });
      }
      removeOldestFiles(directory);
    } catch (error) {
      this.onError(error as Error);
    }
  }

  /**
   * Derives the file name from everything that the cache depends on. V8's own check is not enough. Two Node.js builds
   * can share a V8 version, and V8 crashes if one of them loads a cache that the other created.
   */
  private fileName(): string {
    const { versions, platform, arch, execPath, execArgv, env } = process;
    const runtime = [versions, platform, arch, statSync(execPath).size];
    const key = JSON.stringify([this.bundleName, this.command, runtime, execArgv, env['NODE_OPTIONS']]);
    return `${createHash('sha256').update(key).digest('hex').slice(0, 32)}.cache`;
  }
}

/** The checksum covers the file name, so that a cache is not accepted under the name of another cache. */
function checksum(name: string, data: Buffer): Buffer {
  return createHash('sha256').update(name).update(data).digest();
}

/** Returns the path of the cache directory, which is created if missing. Throws if the directory is not private. */
function openDirectory(): string {
  // Node.js cannot check ownership on Windows, so only the user's profile is trusted there.
  const configured = process.platform === 'win32' ? undefined : process.env['XDG_CACHE_HOME'];
  const base = configured || join(homedir(), '.cache');
  if (!isAbsolute(base)) throw new Error(`${base} is a relative path; set XDG_CACHE_HOME to an absolute path`);
  // Under sudo with a preserved HOME, root must not create directories that the home's owner could not use.
  if (!existsSync(base)) checkOwner(dirname(base), statSync(dirname(base)));
  const directory = join(base, 'peerster', 'code');
  for (const path of [base, dirname(directory), directory]) {
    ensureDirectory(path, 0o700);
    checkOwner(path, statSync(path));
  }
  checkPrivate(directory, statSync(directory));
  return directory;
}

function readPrivateFile(path: string): Buffer {
  const fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW);
  try {
    // Check the open file instead of the path, so that the file cannot be swapped after the check.
    checkPrivate(path, fstatSync(fd));
    return readFileSync(fd);
  } finally {
    closeSync(fd);
  }
}

function checkOwner(path: string, { uid }: Stats): void {
  if (process.geteuid !== undefined && uid !== process.geteuid())
    throw new Error(`${path} belongs to another user; set XDG_CACHE_HOME to a directory that you own`);
}

function checkPrivate(path: string, stats: Stats): void {
  checkOwner(path, stats);
  if (process.platform !== 'win32' && (stats.mode & 0o022) !== 0)
    throw new Error(`${path} is writable by other users; delete it`);
}

function removeOldestFiles(directory: string): void {
  const newestFirst = readdirSync(directory)
    .filter((name) => FILE_NAME.test(name))
    .map((name) => join(directory, name))
    .map((path) => ({ path, writtenAt: statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
    .sort((a, b) => b.writtenAt - a.writtenAt);
  for (const { path } of newestFirst.slice(MAX_FILES)) rmSync(path, { force: true });
}
