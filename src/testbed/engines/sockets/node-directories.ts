import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createClusterKeyFile } from '../../../node/cluster-key-file.js';
import { makeTemporaryDirectory, toDirectoryName } from '../../../system/partial-files.js';
import { type EngineOptions } from '../options.js';
import { type NodeInit } from './node-instance.js';

/** Options for removing directories. Retries are needed because logs may still be writing. */
const REMOVE_OPTIONS = { recursive: true, force: true, maxRetries: 5 };

/**
 * Manages the data directories, cluster key and API token of a network's nodes. Only the current user can read the
 * temporary directory.
 */
export class NodeDirectories {
  private root: string | undefined;

  constructor(private readonly options: Pick<EngineOptions, 'storage' | 'hasPrivateDirectory'>) {}

  /** A temporary directory that is created on first use and removed when the network closes. */
  get temporary(): string {
    return (this.root ??= makeTemporaryDirectory('nodes'));
  }

  /** Path of a file with a random cluster key, which is created on first use. */
  get clusterKey(): string {
    const file = join(this.temporary, '.cluster.key');
    createClusterKeyFile(file);
    return file;
  }

  /** The directories for shared files and downloads, if the network has its own. No data directory starts with a dot. */
  get files(): NodeInit['files'] {
    if (this.options.hasPrivateDirectory !== true) return undefined;
    const parent = join(this.temporary, '.files');
    return { shared: join(parent, '_SharedFiles'), downloads: join(parent, '_Downloads') };
  }

  /** Returns a node's data directory, or undefined if the network does not persist logs. */
  dataOf(name: string): string | undefined {
    return this.options.storage === undefined ? undefined : join(this.temporary, toDirectoryName(name));
  }

  /**
   * Generates a bearer token for the nodes' APIs and writes it to a private file. Returns the token and the file's
   * path.
   */
  createToken() {
    const [token, file] = [randomBytes(32).toString('hex'), join(this.temporary, '.token')];
    writeFileSync(file, token, { mode: 0o600 });
    return { token, file };
  }

  async removeDataOf(name: string): Promise<void> {
    const directory = this.dataOf(name);
    if (directory !== undefined) await rm(directory, REMOVE_OPTIONS);
  }

  async remove(): Promise<void> {
    if (this.root !== undefined) await rm(this.root, REMOVE_OPTIONS);
  }
}
