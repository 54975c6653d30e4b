import { existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Makes a directory where there is none, and those around it. Throws the error of the system. The option `recursive` of Node.js does the same, but never
 * returns where a directory exists and none can be made in it, as in /proc.
 */
export function ensureDirectory(path: string, mode = 0o777): void {
  const error = makeDirectory(path, mode);
  if (error === undefined) return;
  if (error.code !== 'ENOENT') throw error;
  if (!existsSync(dirname(path))) ensureDirectory(dirname(path), mode);
  const still = makeDirectory(path, mode); // another process may have made the one around it meanwhile
  if (still !== undefined) throw still;
}

/** Returns what kept it from being there afterward. */
function makeDirectory(path: string, mode: number): NodeJS.ErrnoException | undefined {
  try {
    mkdirSync(path, { mode });
    return undefined;
  } catch (error) {
    return isDirectory(path) ? undefined : (error as NodeJS.ErrnoException);
  }
}

export function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}
