// On-disk storage for `peerster network serve --data DIR`. Each network on the `local` or `processes` engine has a
// directory with a snapshot (`network.json`) and the data directories of its nodes. The snapshot is written before a
// command returns. Emulated networks are never persisted.
import { closeSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';
import { openAndLockFile } from '../../node/storage/open-locked.js';
import { removeAbandonedFiles, replaceFile, toDirectoryName } from '../../node/storage/partial-files.js';
import type { NodeState } from '../scenario/scenario-node.js';

/** The persisted state of a network. API messages are stored in their JSON form. */
export interface NetworkSnapshot {
  readonly request: unknown;
  /** The NewNode requests of nodes that were added after the network was created. */
  readonly added: readonly unknown[];
  readonly nodes: readonly { readonly name: string; readonly state: NodeState; readonly links: readonly string[] }[];
  readonly faults: readonly unknown[];
  /** Names of removed nodes, which cannot be reused. */
  readonly formerNames?: readonly string[];
  /**
   * Time of the snapshot, in milliseconds since the Unix epoch. Remaining fault durations are relative to this time.
   */
  readonly savedAt?: number;
  /** The highest epoch in the network. */
  readonly epoch?: number;
  /** IDs of faults that have been healed or have expired. */
  readonly endedFaults?: readonly string[];
}

/** Name of the lock file in the server's data directory. Network directory names never start with a dot. */
const LOCK_FILE = '.lock';

/**
 * Locks a server's data directory, and returns a function that releases the lock. Throws DISK_FAILED if the directory
 * is unusable or another server has locked it.
 */
export async function lockDataDirectory(directory: string): Promise<() => void> {
  try {
    ensureDirectory(directory, 0o700);
    const fd = await openAndLockFile(join(directory, LOCK_FILE));
    if (fd !== undefined) return () => closeSync(fd);
  } catch (error) {
    throw new PeersterError('DISK_FAILED', `cannot store networks in ${directory}: ${(error as Error).message}`);
  }
  throw new PeersterError(
    'DISK_FAILED',
    `data directory ${directory} is in use by another server; give each server its own directory`,
  );
}

/**
 * Name of the marker file in a directory that is being created or deleted. If a directory has the marker but no
 * snapshot, the server was killed during that operation and the directory can safely be removed.
 */
const UNFINISHED_MARKER = 'unfinished';

/** The directory in which one network is persisted. */
export class NetworkDirectory {
  private readonly file: string;
  private readonly marker: string;

  constructor(readonly path: string) {
    this.file = join(path, 'network.json');
    this.marker = join(path, UNFINISHED_MARKER);
  }

  /** Returns the directory of the named network, or undefined if it does not exist. */
  static find(directory: string, name: string): NetworkDirectory | undefined {
    const path = join(directory, toDirectoryName(name));
    return existsSync(path) ? new NetworkDirectory(path) : undefined;
  }

  /** Creates the directory for a new network. Throws NAME_IN_USE if a nonempty directory already has that name. */
  static create(directory: string, name: string): NetworkDirectory {
    const path = join(directory, toDirectoryName(name));
    const created = new NetworkDirectory(path);
    if (existsSync(path) && readdirSync(path).length > 0)
      throw new PeersterError(
        'NAME_IN_USE',
        `${path} already exists but does not contain a network; choose another name or remove the directory`,
      );
    ensureDirectory(path, 0o700);
    writeFileSync(created.marker, '');
    return created;
  }

  /**
   * Returns the directories of all saved networks, and removes those left over from an interrupted create or delete.
   */
  static all(directory: string): NetworkDirectory[] {
    const found = readdirSync(directory).map((name) => new NetworkDirectory(join(directory, name)));
    for (const each of found)
      if (existsSync(each.file)) removeAbandonedFiles(each.path);
      else if (existsSync(each.marker)) each.remove();
    return found.filter(({ file }) => existsSync(file));
  }

  /** Path of the directory that contains the nodes' data directories. */
  get nodes(): string {
    return join(this.path, 'nodes');
  }

  /** Replaces the snapshot atomically. Throws DISK_FAILED. */
  write(saved: NetworkSnapshot): void {
    try {
      replaceFile(this.file, JSON.stringify(saved));
      rmSync(this.marker, { force: true });
    } catch (error) {
      throw new PeersterError('DISK_FAILED', `cannot save the network in ${this.path}: ${(error as Error).message}`);
    }
  }

  /** Reads the snapshot. Throws INVALID_REQUEST if the file is unreadable or malformed. */
  read(): NetworkSnapshot {
    try {
      const saved = JSON.parse(readFileSync(this.file, 'utf8')) as Partial<NetworkSnapshot> | null;
      if (saved?.request === undefined || saved.nodes === undefined)
        throw new Error('the file was not saved by a Peerster network server');
      return saved as NetworkSnapshot;
    } catch (error) {
      throw invalidRequest(`cannot read ${this.file}: ${(error as Error).message}`);
    }
  }

  remove(): void {
    if (existsSync(this.file)) renameSync(this.file, this.marker);
    // Delete the node data before the marker, so that an interrupted removal is finished at the next start.
    rmSync(this.nodes, { recursive: true, force: true });
    rmSync(this.path, { recursive: true, force: true });
  }
}
