import { existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Makes a folder where there is none, and those around it. Throws the error of the system. The option `recursive` of Node.js does the same, but never
 * returns where a folder exists and none can be made in it, as in /proc.
 */
export function ensureFolder(path: string, mode = 0o777): void {
  const error = makeFolder(path, mode);
  if (error === undefined) return;
  if (error.code !== 'ENOENT') throw error;
  if (!existsSync(dirname(path))) ensureFolder(dirname(path), mode);
  const still = makeFolder(path, mode); // another process may have made the one around it meanwhile
  if (still !== undefined) throw still;
}

/** Returns what kept it from being there afterward. */
function makeFolder(path: string, mode: number): NodeJS.ErrnoException | undefined {
  try {
    mkdirSync(path, { mode });
    return undefined;
  } catch (error) {
    return isFolder(path) ? undefined : (error as NodeJS.ErrnoException);
  }
}

export function isFolder(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}
