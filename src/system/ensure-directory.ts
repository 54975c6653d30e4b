import { accessSync, closeSync, existsSync, fsyncSync, mkdirSync, openSync, readdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Creates a directory and any missing parents. File system errors propagate to the caller.
 *
 * This function replaces the `recursive` option of `mkdirSync`, which loops forever if the parent exists but does not
 * allow new directories, as in /proc. Node.js 26.7 has this fault, and Node.js 26.15 does not.
 */
export function ensureDirectory(path: string, mode = 0o777): void {
  const error = makeDirectory(path, mode);
  if (error === undefined) return;
  if (error.code !== 'ENOENT') throw error;
  if (!existsSync(dirname(path))) ensureDirectory(dirname(path), mode);
  // Retry even if the parent exists, because another process may have just created it.
  const retryError = makeDirectory(path, mode);
  if (retryError !== undefined) throw retryError;
}

/** Like `ensureDirectory`, but the new directories also survive a power failure. */
export function ensureDurableDirectory(path: string, mode?: number): void {
  const missing: string[] = [];
  for (let each = path; !existsSync(each) && each !== dirname(each); each = dirname(each)) missing.push(each);
  ensureDirectory(path, mode);
  for (const created of missing) syncDirectoryIfSupported(dirname(created));
}

/** Makes the names in a directory durable. Does nothing on Windows, which neither supports nor requires this. */
export function syncDirectorySync(directory: string): void {
  if (process.platform === 'win32') return;
  const fd = openSync(directory, 'r');
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

/**
 * Like `syncDirectorySync`, but skips a directory without read permission (EACCES) or on a file system that cannot sync
 * directories (EINVAL). Users may keep keys and reports in such directories, but not a log.
 */
export function syncDirectoryIfSupported(directory: string): void {
  try {
    syncDirectorySync(directory);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EACCES' && code !== 'EINVAL') throw error;
  }
}

/** Creates one directory. Returns the error if the directory still does not exist afterward. */
function makeDirectory(path: string, mode: number): NodeJS.ErrnoException | undefined {
  try {
    mkdirSync(path, { mode });
    return undefined;
  } catch (error) {
    return isDirectory(path) ? undefined : (error as NodeJS.ErrnoException);
  }
}

/**
 * Returns a hint for permission errors, which are common if the directory is mounted into a container or was created by
 * root.
 */
export function permissionAdvice(error: unknown): string {
  return (error as NodeJS.ErrnoException).code === 'EACCES'
    ? `; the node runs as user ${process.getuid?.()}, which needs write access to the directory`
    : '';
}

export function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

/** Returns whether this process has the given access to a path, such as `constants.W_OK`. */
export function hasAccess(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return true;
  } catch {
    return false;
  }
}

/** Returns the names in a directory, or an empty list if the directory is missing or unreadable. */
export function tryListDirectory(path: string): readonly string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}
