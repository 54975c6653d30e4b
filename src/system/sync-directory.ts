// Makes the creation, renaming and removal of files survive a power failure.

import { closeSync, fsyncSync, openSync } from 'node:fs';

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
