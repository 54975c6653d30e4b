// Checks what a path contains, and whether this process may access it.

import { accessSync, readdirSync, statSync } from 'node:fs';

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
