// What `peerster network serve --data DIR` keeps of a network with real sockets, so that it comes back with its server: how it was made, how it stands
// now, and the data of its nodes. It is written before a command is answered. An emulated network is nowhere but in its process, and ends with it.
import { closeSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';
import { openLocked } from '../../node/storage/open-locked.js';
import { removeAbandoned, replaceFile, toDirectoryName } from '../../node/storage/partial-files.js';
import type { NodeState } from '../scenario/scenario-node.js';

/** A network as it stood. Messages of the API are in their JSON form. */
export interface SavedNetwork {
  readonly request: unknown;
  /** Nodes that were added later. */
  readonly added: readonly unknown[];
  readonly nodes: readonly { readonly name: string; readonly state: NodeState; readonly links: readonly string[] }[];
  readonly faults: readonly unknown[];
  /** See `ServedNetwork.formerNames`. */
  readonly formerNames?: readonly string[];
  /** Ms since 1970: until then the faults with a duration had the rest of it. */
  readonly savedAt?: number;
  /** See `Epochs.last`. */
  readonly epoch?: number;
  /** Ids of faults that are over. */
  readonly endedFaults?: readonly string[];
}

/** In the directory of all networks: locked while a server has it. No network's directory begins with a dot. */
const LOCK = '.lock';

/** Takes the directory in which a server keeps its networks. Returns how to give it back. Throws DISK_FAILED where it cannot, or another server has it. */
export async function takeNetworkDirectory(directory: string): Promise<() => void> {
  try {
    ensureDirectory(directory, 0o700);
    const fd = await openLocked(join(directory, LOCK));
    if (fd !== undefined) return () => closeSync(fd);
  } catch (error) {
    throw new PeersterError('DISK_FAILED', `cannot store networks in ${directory}: ${(error as Error).message}`);
  }
  throw new PeersterError(
    'DISK_FAILED',
    `data directory ${directory} is in use by another server; give each server its own directory`,
  );
}

/** It says that a directory is being made or removed. One that has no other file was so when its server was killed, and nobody needs what is in it. */
const UNFINISHED = 'unfinished';

export class NetworkDirectory {
  private readonly file: string;
  private readonly mark: string;

  constructor(readonly path: string) {
    this.file = join(path, 'network.json');
    this.mark = join(path, UNFINISHED);
  }

  /** The one that is there for a network of this name. */
  static find(directory: string, name: string): NetworkDirectory | undefined {
    const path = join(directory, toDirectoryName(name));
    return existsSync(path) ? new NetworkDirectory(path) : undefined;
  }

  /** The directory for a new network, whose name is free. */
  static create(directory: string, name: string): NetworkDirectory {
    const path = join(directory, toDirectoryName(name));
    const created = new NetworkDirectory(path);
    if (existsSync(path) && readdirSync(path).length > 0)
      throw new PeersterError(
        'NAME_IN_USE',
        `${path} already exists but does not contain a network; choose another name or remove the directory`,
      );
    ensureDirectory(path, 0o700);
    writeFileSync(created.mark, '');
    return created;
  }

  /** Those of the networks that a server had. What is left of one that it was making or deleting when it was killed is removed. */
  static all(directory: string): NetworkDirectory[] {
    const found = readdirSync(directory).map((name) => new NetworkDirectory(join(directory, name)));
    for (const each of found)
      if (existsSync(each.file)) removeAbandoned(each.path);
      else if (existsSync(each.mark)) each.remove();
    return found.filter(({ file }) => existsSync(file));
  }

  /** The directory in which the nodes have theirs. */
  get nodes(): string {
    return join(this.path, 'nodes');
  }

  /** Throws DISK_FAILED. */
  write(saved: SavedNetwork): void {
    try {
      replaceFile(this.file, JSON.stringify(saved));
      rmSync(this.mark, { force: true });
    } catch (error) {
      throw new PeersterError('DISK_FAILED', `cannot save the network in ${this.path}: ${(error as Error).message}`);
    }
  }

  /** Throws INVALID_REQUEST where it cannot be read. */
  read(): SavedNetwork {
    try {
      const saved = JSON.parse(readFileSync(this.file, 'utf8')) as Partial<SavedNetwork> | null;
      if (saved?.request === undefined || saved.nodes === undefined)
        throw new Error('the file was not saved by a Peerster network server');
      return saved as SavedNetwork;
    } catch (error) {
      throw invalidRequest(`cannot read ${this.file}: ${(error as Error).message}`);
    }
  }

  remove(): void {
    if (existsSync(this.file)) renameSync(this.file, this.mark);
    rmSync(this.nodes, { recursive: true, force: true }); // before the mark
    rmSync(this.path, { recursive: true, force: true });
  }
}
