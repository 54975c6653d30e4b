import { accessSync, closeSync, existsSync, fsyncSync, mkdirSync, openSync, readdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

/** Creates a directory and any missing parents. File system errors propagate to the caller. */
export function ensureDirectory(path: string, mode = 0o777): void {
  mkdirSync(path, { recursive: true, mode });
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
