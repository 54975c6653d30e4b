import { readFileSync } from 'node:fs';

/** Reads a file in /proc. Returns an empty string if the file does not exist or cannot be read. */
export function readProcFile(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}
