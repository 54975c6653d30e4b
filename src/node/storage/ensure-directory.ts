import { existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Creates a directory and any missing parents. File system errors propagate to the caller.
 *
 * This function replaces the `recursive` option of `mkdirSync`, which loops forever if the parent exists but does not
 * allow new directories, as in /proc.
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
