// The interfaces that `NodeStorage` requires from its host, which is either the UDP node or the emulator.

import type { Node } from '../../core/node.js';
import type { Peer } from '../../core/protocol/context.js';
import type { PeersterError } from '../../core/protocol/errors.js';
import type { MemoryLimits } from '../../core/protocol/memory-limits.js';
import type { NodeMode } from '../../core/protocol/node-mode.js';
import type { LogStoreOptions } from './log/log-store.js';
import type { StorageClock } from './storage-clock.js';

/** The operations that `NodeStorage` calls on the host of its node. */
export interface StorageHost {
  /**
   * Runs `act` as a step of the node. The step is deferred while the node is paused, and dropped if the node is
   * closing.
   */
  step(act: (node: Node) => void): void;
  /** Reads the node's state without running a step. */
  query<T>(read: (node: Node) => T): T;
  /** Returns the address of a configured peer as the user wrote it, either `ip:port` or `host:port`. */
  nameOf(peer: Peer): string;
  /** Returns the configured host names as `host:port`, including names that do not resolve at the moment. */
  hostnames?(): readonly string[];
  /** Asks the host to call `NodeStorage.flush` soon, even if the node is otherwise idle. */
  requestFlush(): void;
  /** Called when more messages are saved and therefore visible to readers. */
  onSaved(): void;
  /** Called when the disk has failed. The node must stop because it can no longer persist messages. */
  onFailure(error: PeersterError): void;
}

export interface NodeStorageOptions extends Pick<LogStoreOptions, 'sync' | 'retention' | 'random'> {
  /** Name of the node. If undefined, the name stored in the log is used, or `defaultName` if the log is new. */
  readonly name: string | undefined;
  readonly defaultName: string;
  /** The mode of the node, which must match the mode in which the log was created. */
  readonly mode: NodeMode;
  /** The limits from which the size of the log's cache is derived. */
  readonly limits: Pick<MemoryLimits, 'logEntries' | 'logBytes'>;
  /** Path of the data directory, used only for display. */
  readonly directory: string;
  readonly clock: StorageClock;
  /** Returns the interned peer for an address. */
  readonly peerOf: (address: string) => Peer;
  /** The peers that the user passed at startup, exactly as written. */
  readonly startupPeers: ReadonlySet<string>;
  /** Whether to discard the peers and members that were stored before the restart. */
  readonly forgetPeers?: boolean;
  readonly newIncarnation: () => string;
  /** Called at startup with a human-readable reason if saved messages may have been lost. */
  readonly onPossibleDataLoss: (reason: string) => void;
  /** Called with a human-readable message when damage is found, is repaired, or cannot be repaired. */
  readonly onDamage?: (message: string) => void;
  /** Called with a human-readable message when the disk stalls, and with undefined when the write has completed. */
  readonly onStall?: (message: string | undefined) => void;
  /** Called with a human-readable message when retention deletes messages. */
  readonly onRetention?: (level: 'info' | 'warn', message: string) => void;
  /** Called with an error when the disk becomes full, and with undefined when space is available again. */
  readonly onFull: (error: PeersterError | undefined) => void;
}
