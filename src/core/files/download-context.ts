// The parameters of a download, and the services of the node that downloads use.

import type { Context, PacketRouter } from '../protocol/context.js';
import type { Settings } from '../protocol/settings.js';
import type { FileCatalog } from './catalog.js';
import type { FileHost, PendingReads } from './file-host.js';

export interface DownloadSpec {
  readonly id: number;
  /** Name of the output file, without directories. */
  readonly name: string;
  readonly metahash: string;
  readonly hash: Uint8Array;
}

/** A provider is a node that has all or some of a file's chunks. */
export interface FileProvider {
  readonly node: string;
  /**
   * One-based numbers of the chunks that the node has, or of the 2 MiB parts if the file is larger than 2 MiB.
   * The list is only a hint, because blocks are requested by hash.
   */
  readonly chunks: readonly number[];
}

/** Finds the nodes that have a file, based on search results. Metahashes are 64 lowercase hex digits. */
export interface FileLocator {
  providers(metahash: string): readonly FileProvider[];
  /** Starts a search for the file. Each search reply also establishes a route to its sender. */
  searchByMetahash(metahash: string): void;
}

export interface FileRouter extends PacketRouter {
  hasRoute(destination: string): boolean;
  /** Starts a route discovery if possible. */
  discoverRoute(destination: string): void;
}

/** The state and dependencies that all downloads of a node share. */
export interface DownloadContext {
  readonly context: Context;
  readonly settings: Settings;
  readonly host: FileHost;
  readonly reads: PendingReads;
  readonly router: FileRouter;
  readonly locator: FileLocator;
  readonly catalog: FileCatalog;
  /** The active downloads, keyed by metahash. */
  readonly running: Pick<Map<string, unknown>, 'delete'>;
}
