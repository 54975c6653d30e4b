// Files that appear whole or not at all: written beside their place, and renamed. What a killed node left behind is removed by the next one.
import { createHash, randomUUID } from 'node:crypto';
import {
  existsSync,
  linkSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fingerprint } from '../../core/hashing/fingerprint.js';
import { ensureDirectory } from './ensure-directory.js';

let hostId: string | undefined;
/** Identifies this process: in a container, the one before it had the same number. */
const RUN_ID = randomUUID();
const PARTIAL_NAME = /^\.peerster-([0-9a-f]{8})-(\d+)-/;
/** Ms without a change after which a file of another machine is abandoned: a download without progress fails long before. */
const ABANDONED_AFTER = 86_400_000;

/** Identifies the machine and the container in which process ids are valid. */
function identifyHost(): string {
  return (hostId ??= createHash('sha256').update(`${hostname()} ${pidNamespace()}`).digest('hex').slice(0, 8));
}

/** A path in `directory` for an incomplete file. Its name contains the process that writes it. */
export function makePartialPath(directory: string): string {
  return join(directory, `.peerster-${identifyHost()}-${process.pid}-${RUN_ID}-${randomUUID()}`);
}

/** Removes the incomplete files that killed nodes have left in `directory`, as far as the system allows it. */
export function removeAbandoned(directory: string): void {
  try {
    for (const name of readdirSync(directory)) if (isAbandoned(directory, name)) rmSync(join(directory, name));
  } catch {
    // Another node was quicker, or the directory is not this user's.
  }
}

function isAbandoned(directory: string, name: string): boolean {
  const [, host, pid] = PARTIAL_NAME.exec(name) ?? [];
  if (pid === undefined) return false;
  if (host === identifyHost()) return Number(pid) === process.pid ? !name.includes(RUN_ID) : !isAlive(Number(pid));
  const changedAt = statSync(join(directory, name), { throwIfNoEntry: false })?.mtimeMs ?? Date.now();
  return Date.now() - changedAt > ABANDONED_AFTER;
}

const TEMPORARY_NAME = /^peerster-[a-z]+-([0-9a-f]{8})_(\d+)_/;
let hasTidied = false;

/** A new directory in the system's place for temporary files. One that a killed process has left there is removed by the next process that makes one. */
export function makeTemporaryDirectory(kind: string): string {
  if (!hasTidied) removeOrphans(tmpdir());
  hasTidied = true;
  return mkdtempSync(join(tmpdir(), `peerster-${kind}-${identifyHost()}_${process.pid}_`));
}

function removeOrphans(directory: string): void {
  for (const name of readdirSync(directory)) {
    const [, host, pid] = TEMPORARY_NAME.exec(name) ?? [];
    if (host !== identifyHost() || isAlive(Number(pid))) continue;
    try {
      rmSync(join(directory, name), { recursive: true, force: true });
    } catch {
      // It is another user's.
    }
  }
}

/** A name as that of a directory: as it is, or with a checksum where it has characters that a path cannot have everywhere. */
export function toDirectoryName(name: string): string {
  return /^\w[\w.-]{0,99}$/.test(name)
    ? name
    : `${name.replaceAll(/\W/g, '_').slice(0, 50)}-${fingerprint(name).toString(36)}`;
}

/** Whether a process of this host is running. */
function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

function pidNamespace(): string {
  try {
    return readlinkSync('/proc/self/ns/pid');
  } catch {
    return ''; // the system has no such thing
  }
}

/** Only its owner may read it. */
const SECRET = 0o600;
/** Everybody may. */
export const PUBLIC = 0o644;

/** Makes a file, and the directory that it is in, unless there is one. Nobody sees a part of it, and of several processes that make it at once one does. Throws what the system throws. */
export function createFile(path: string, contents: Contents): void {
  if (existsSync(path)) return; // the directory may be read-only
  ensureDirectory(dirname(path));
  withPartial(path, contents, SECRET, (partial) => {
    try {
      linkSync(partial, path);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
  });
}

/** Replaces a file as a whole. Throws what the system throws. */
export function replaceFile(path: string, contents: Contents, mode = SECRET): void {
  withPartial(path, contents, mode, (partial) => renameSync(partial, path));
}

type Contents = string | Uint8Array;

function withPartial(path: string, contents: Contents, mode: number, finish: (partial: string) => void): void {
  const partial = makePartialPath(dirname(path));
  try {
    writeFileSync(partial, contents, { mode, flush: true }); // after a crash a key must not be an empty file
    finish(partial);
  } finally {
    rmSync(partial, { force: true });
  }
}
