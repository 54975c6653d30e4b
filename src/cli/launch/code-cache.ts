// Stores V8 code caches in the user's cache directory. See docs/design/start-up.md.
//
// A cache is executable code that V8 does not validate. This module therefore returns a cache only if it is private to
// the current user and its checksum matches. A file consists of the checksum followed by V8's data.
import { createHash, randomBytes } from 'node:crypto';
import {
  accessSync,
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
import { ensureDirectory } from '../../system/ensure-directory.js';

/** Maximum number of files in the cache directory. A file takes 2 to 3 MB. */
const MAX_FILES = 48;
const CHECKSUM_BYTES = 20;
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
    return this.attempt((directory) => readCache(directory, this.fileName()));
  }

  /** Like `read`, but returns the cache of another command that uses the same bundle. */
  readAny(): Buffer | undefined {
    return this.attempt((directory) => {
      const [prefix, ownName] = [this.bundleKey(), this.fileName()];
      const name = readdirSync(directory).find(
        (other) => other !== ownName && other.startsWith(prefix) && other.endsWith('.cache'),
      );
      return name === undefined ? undefined : readCache(directory, name);
    });
  }

  /** Reports whether the process may create files in the cache directory. */
  isWritable(): boolean {
    const check = (directory: string): boolean => {
      accessSync(directory, constants.W_OK);
      return true;
    };
    return this.attempt(check) ?? false;
  }

  /** Replaces the cache atomically. Calls `serialize`, which is slow, only if the file can be created. */
  write(serialize: () => Buffer): void {
    this.attempt((directory) => {
      const name = this.fileName();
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
    });
  }

  /** Calls `action` with the path of the cache directory. Reports any error and returns undefined for it. */
  private attempt<T>(action: (directory: string) => T): T | undefined {
    try {
      return action(openDirectory());
    } catch (error) {
      this.onError(error as Error);
      return undefined;
    }
  }

  private fileName(): string {
    return `${this.bundleKey()}${shortHash(this.command)}.cache`;
  }

  /**
   * Hashes everything that the validity of a cache depends on. V8's own check is not enough. Two Node.js builds can
   * share a V8 version, and V8 crashes if one of them loads a cache that the other created.
   */
  private bundleKey(): string {
    const { versions, platform, arch, execPath, execArgv, env } = process;
    const runtime = [versions, platform, arch, statSync(execPath).size];
    return shortHash(JSON.stringify([this.bundleName, runtime, execArgv, env['NODE_OPTIONS']]));
  }
}

function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

/** Returns V8's data, or undefined if the file is missing. Throws if the file is corrupt or not private. */
function readCache(directory: string, name: string): Buffer | undefined {
  const path = join(directory, name);
  if (!existsSync(path)) return undefined;
  const content = readPrivateFile(path);
  const data = content.subarray(CHECKSUM_BYTES);
  if (!checksum(name, data).equals(content.subarray(0, CHECKSUM_BYTES))) throw new Error(`${path} is corrupt`);
  return data;
}

/**
 * The checksum covers the file name, so that a cache is not accepted under the name of another cache. It detects only
 * accidents, and every start computes it, so it uses SHA-1, which is faster than SHA-256.
 */
function checksum(name: string, data: Buffer): Buffer {
  return createHash('sha1').update(name).update(data).digest();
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
