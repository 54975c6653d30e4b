import type { Node } from '../../core/node.js';
import type { Peer } from '../../core/protocol/context.js';
import type { PeersterError } from '../../core/protocol/errors.js';
import type { LogStoreOptions } from './log/log-store.js';

/** The node whose storage it is. */
export interface StoredNode {
  /** Runs `act` as a step of the node: at once, or when it resumes; never once it is closing. */
  step(act: (node: Node) => void): void;
  /** How the user has written a configured peer: `ip:port` or `host:port`. */
  nameOf(peer: Peer): string;
  /** The turn is to end soon, also if nothing happens in it: what was accepted is written then. */
  requestFlush(): void;
  /** More of the log can be read. */
  onSaved(): void;
  /** The disk has failed: the node must end, because nothing that it accepts from now on can be kept. */
  onFailure(error: PeersterError): void;
}

export interface StorageClock {
  /** Ms since 1970 at a time of the node's clock, and the other way round. */
  toWall(at: number): number;
  fromWall(wall: number): number;
  now(): number;
  /** Calls `act` after so many ms. Returns the way to call it off. */
  after(ms: number, act: () => void): () => void;
}

export interface NodeStorageOptions extends Pick<LogStoreOptions, 'sync' | 'retention' | 'random'> {
  /** Unset: the name in the log, and for a new log `defaultName`. */
  readonly name: string | undefined;
  readonly defaultName: string;
  /** How many messages the node wants in memory, counted from the end; older ones stay on the disk. */
  readonly messages: number;
  /** The directory, for people. */
  readonly directory: string;
  readonly clock: StorageClock;
  /** The one object of a peer's address. */
  readonly peerOf: (address: string) => Peer;
  /** The peers that the user names at each start, as written. */
  readonly givenPeers: ReadonlySet<string>;
  /** See `Neighborhood`. */
  readonly forgetPeers?: boolean;
  readonly newIncarnation: () => string;
  /** Called where messages may be missing, with the reason as a sentence. */
  readonly onDoubt: (doubt: string) => void;
  /** Called where the disk is full, and with undefined once there is room again. */
  readonly onFull: (error: PeersterError | undefined) => void;
}
