// A backup of a data directory: what its node cannot get again from its peers, in the same places, and the checksums of these files as sha256sum writes them.
// The node may be running: the files of a log only grow, so a copy is the log of a moment, as a crash would have left it. Whoever starts from one sees
// that it is a copy (`LogFile.identity`), and begins a new incarnation.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { toHex } from '../../../core/hashing/hash.js';
import { isDiskFullError } from '../../../core/protocol/errors.js';
import { sha256 } from '../blobs/sha256.js';
import { ensureDirectory } from '../ensure-directory.js';
import { createFile, replaceFile } from '../partial-files.js';
import { DirectoryDisk, logDirectory, openLogDirectory, replaceLog } from './directory-disk.js';
import { listSegments, segmentName } from './segment.js';

/** Is written last: without it a backup is not whole. */
const SUMS = 'SHA256SUMS';
/** The log, the key that signs, and the certificates of a node that has them in its data directory, as in a container. */
const PARTS = /^(log\/\d{8,}\.segment|sign-key\.pem|tls\/\w[\w.-]*)$/;

/** Copies a data directory to `backup`, which must not exist. Throws what the system throws, and leaves nothing of the copy then. */
export function writeBackup(dataDirectory: string, backup: string): void {
  ensureDirectory(dirname(backup));
  mkdirSync(backup, { mode: 0o700 });
  try {
    const sums: string[] = [];
    for (const name of listParts(dataDirectory)) {
      if (!existsSync(join(dataDirectory, name))) break; // a running node removes the oldest messages
      const bytes = readFileSync(join(dataDirectory, name));
      writeNew(join(backup, name), bytes);
      sums.push(`${toHex(sha256(bytes))}  ${name}\n`);
    }
    writeNew(join(backup, SUMS), sums.reverse().join(''));
  } catch (error) {
    rmSync(backup, { recursive: true });
    throw error;
  }
}

/** The log comes last, its newest file first. */
function listParts(dataDirectory: string): string[] {
  const certificates = existsSync(join(dataDirectory, 'tls'))
    ? readdirSync(join(dataDirectory, 'tls'), { withFileTypes: true })
    : [];
  const keys = [...certificates.filter((entry) => entry.isFile()).map(({ name }) => `tls/${name}`), 'sign-key.pem'];
  const segments = listSegments(new DirectoryDisk(logDirectory(dataDirectory), { isReadOnly: true })).reverse();
  return [
    ...keys.filter((name) => PARTS.test(name) && existsSync(join(dataDirectory, name))),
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

/** Whether a directory is a backup that no node has been started with. */
export function isBackup(directory: string): boolean {
  return existsSync(join(directory, SUMS)) && !existsSync(join(directory, 'chunks'));
}

/** Compares each file of a backup with its checksum. Returns their names. Throws an Error for one that is not as it was written. */
export function verifyBackup(backup: string): string[] {
  const lines = readFileSync(join(backup, SUMS), 'utf8').trimEnd().split('\n');
  const names = lines.map((line) => {
    const [sum, name = ''] = line.split('  ');
    if (!PARTS.test(name)) throw new Error(`${join(backup, SUMS)} contains an invalid line: ${JSON.stringify(line)}`);
    if (!existsSync(join(backup, name)) || toHex(sha256(readFileSync(join(backup, name)))) !== sum)
      throw new Error(`${join(backup, name)} is missing or does not match its checksum; use a different backup`);
    return name;
  });
  const unknown = listParts(backup).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new Error(`${join(backup, SUMS)} has no checksum for ${unknown}; use a different backup`);
  return names;
}

/**
 * Makes a log of a backup that of a data directory, which must be this process's own, in the place of the one that is there. Keys that are there stay, unless
 * `isReplacing`. Throws as `verifyBackup` does, and what the system throws; the directory has its old log then.
 */
export async function restoreBackup(backup: string, dataDirectory: string, isReplacing: boolean): Promise<void> {
  const names = verifyBackup(backup);
  openLogDirectory(dataDirectory); // one that was being replaced may have its log elsewhere
  ensureDirectory(logDirectory(dataDirectory)); // while there is one, a start takes what is written now for incomplete
  await replaceLog(dataDirectory, () => {
    for (const name of names) {
      const bytes = readFileSync(join(backup, name));
      if (name.startsWith('log/')) writeNew(join(logDirectory(dataDirectory, 'written'), basename(name)), bytes);
      else if (isReplacing && existsSync(join(dataDirectory, name))) replaceFile(join(dataDirectory, name), bytes);
      else createFile(join(dataDirectory, name), bytes);
    }
  });
}
