// Backs up and restores a data directory.
//
// A backup contains the files that the node cannot recover from its peers, in the same layout, and a checksum file in
// `sha256sum` format. The node can keep running during a backup. Log segments are append-only, so a copy is equivalent
// to the log after a crash. A node that starts from a backup detects the copy through `LogFile.identity` and starts a
// new incarnation.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { toHex } from '../../../core/hashing/hash.js';
import { sha256 } from '../blobs/sha256.js';
import { isDiskFullError } from '../disk-full.js';
import { ensureDirectory } from '../ensure-directory.js';
import { createFile, replaceFile } from '../partial-files.js';
import { DirectoryDisk, logDirectory, openLogDirectory, replaceLog } from './directory-disk.js';
import { listSegments, segmentName } from './segment.js';

/** Name of the checksum file. The file is written last, so a backup without this file is incomplete. */
const CHECKSUM_FILE = 'SHA256SUMS';
/** Matches the files of a backup: the log segments and any TLS files in the data directory. */
const BACKUP_FILE_PATTERN = /^(log\/\d{8,}\.segment|tls\/\w[\w.-]*)$/;

/**
 * Copies a data directory to the new directory `backup`. If the copy fails, removes the partial backup and throws the
 * error.
 */
export function writeBackup(dataDirectory: string, backup: string): void {
  ensureDirectory(dirname(backup));
  mkdirSync(backup, { mode: 0o700 });
  try {
    const sums: string[] = [];
    for (const name of listBackupFiles(dataDirectory)) {
      const bytes = readIfPresent(join(dataDirectory, name));
      if (bytes === undefined) break; // A running node may have just deleted its oldest segments.
      writeNew(join(backup, name), bytes);
      sums.push(`${toHex(sha256(bytes))}  ${name}\n`);
    }
    writeNew(join(backup, CHECKSUM_FILE), sums.reverse().join(''));
  } catch (error) {
    rmSync(backup, { recursive: true });
    throw error;
  }
}

function readIfPresent(path: string): Uint8Array | undefined {
  try {
    return readFileSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Lists the files to back up. The log segments come last, ordered from newest to oldest. */
function listBackupFiles(dataDirectory: string): string[] {
  const certificates = existsSync(join(dataDirectory, 'tls'))
    ? readdirSync(join(dataDirectory, 'tls'), { withFileTypes: true })
    : [];
  const keys = certificates.filter((entry) => entry.isFile()).map(({ name }) => `tls/${name}`);
  const segments = listSegments(new DirectoryDisk(logDirectory(dataDirectory), { isReadOnly: true })).reverse();
  return [
    ...keys.filter((name) => BACKUP_FILE_PATTERN.test(name)),
    ...segments.map((number) => `log/${segmentName(number)}`),
  ];
}

function writeNew(path: string, contents: Uint8Array | string): void {
  try {
    ensureDirectory(dirname(path), 0o700);
    writeFileSync(path, contents, { mode: 0o600, flag: 'wx', flush: true });
  } catch (error) {
    const advice = isDiskFullError(error) ? '; free up disk space and try again' : '';
    throw new Error(`cannot write ${path}: ${(error as Error).message}${advice}`, { cause: error });
  }
}

/** Returns whether a directory is a backup that no node has used as its data directory yet. */
export function isBackup(directory: string): boolean {
  return existsSync(join(directory, CHECKSUM_FILE)) && !existsSync(join(directory, 'chunks'));
}

/**
 * Verifies the checksums of a backup and returns the names of its files. Throws if a file is missing, modified or
 * unlisted.
 */
export function verifyBackup(backup: string): string[] {
  const lines = readFileSync(join(backup, CHECKSUM_FILE), 'utf8').trimEnd().split('\n');
  const names = lines.map((line) => {
    const [sum, name = ''] = line.split('  ');
    if (!BACKUP_FILE_PATTERN.test(name))
      throw new Error(`${join(backup, CHECKSUM_FILE)} contains an invalid line: ${JSON.stringify(line)}`);
    if (!existsSync(join(backup, name)) || toHex(sha256(readFileSync(join(backup, name)))) !== sum)
      throw new Error(`${join(backup, name)} is missing or does not match its checksum; use a different backup`);
    return name;
  });
  const unknown = listBackupFiles(backup).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new Error(`${join(backup, CHECKSUM_FILE)} has no checksum for ${unknown}; use a different backup`);
  return names;
}

/**
 * Replaces the log in a data directory with the log from a backup. The caller must hold the lock on the data directory.
 *
 * @param isReplacing Whether to overwrite existing keys and certificates.
 * @throws An error if the backup fails verification or a write fails. The existing log is then left in place.
 */
export async function restoreBackup(backup: string, dataDirectory: string, isReplacing: boolean): Promise<void> {
  const names = verifyBackup(backup);
  // Recover from an interrupted replacement, which may have left the log under another name.
  openLogDirectory(dataDirectory);
  // Make sure that `log` exists, so that a restart after a crash treats `log.new` as incomplete and discards it.
  ensureDirectory(logDirectory(dataDirectory));
  await replaceLog(dataDirectory, () => {
    for (const name of names) {
      const bytes = readFileSync(join(backup, name));
      if (name.startsWith('log/')) writeNew(join(logDirectory(dataDirectory, 'written'), basename(name)), bytes);
      else if (isReplacing && existsSync(join(dataDirectory, name))) replaceFile(join(dataDirectory, name), bytes);
      else createFile(join(dataDirectory, name), bytes);
    }
  });
}
