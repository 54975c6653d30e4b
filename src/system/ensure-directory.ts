// Creates directories.

import { existsSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { syncDirectoryIfSupported } from './sync-directory.js';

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
