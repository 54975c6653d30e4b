// Checks the format version of a data directory or a backup (N11 in docs/reference/protocol.md).

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PeersterError } from '../../core/protocol/errors.js';

/** The format version that this release reads and writes. A directory without a version file has version 1. */
const DATA_FORMAT_VERSION = 1;
const VERSION_FILE = 'FORMAT_VERSION';

/**
 * Checks that this release supports the format of a directory, without modifying or creating anything.
 *
 * @throws DISK_FAILED if the version is unsupported or cannot be read.
 */
export function checkDataVersion(directory: string): void {
  const path = join(directory, VERSION_FILE);
  let version: string;
  try {
    version = readFileSync(path, 'utf8').trim();
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    // The caller reports a path that is not a directory.
    if (code === 'ENOENT' || code === 'ENOTDIR') return;
    throw new PeersterError('DISK_FAILED', `cannot read the format version of data directory ${directory}: ${message}`);
  }
  if (version === String(DATA_FORMAT_VERSION)) return;
  throw new PeersterError(
    'DISK_FAILED',
    /^[1-9]\d{0,8}$/.test(version)
      ? `data directory ${directory} has format version ${version}, but this release of Peerster supports only version ${DATA_FORMAT_VERSION}; upgrade Peerster, or use a different directory`
      : `${path} does not contain a valid format version; restore a backup to a new directory, or use a different directory`,
  );
}
