import type { LocalFile } from '../../core/files/catalog.js';
import type { Node, PeerInfo } from '../../core/node.js';
import type { Peer } from '../../core/protocol/context.js';
import type { PeersterError } from '../../core/protocol/errors.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';
import type { Want } from '../../core/protocol/packet.js';
import type { MessageLog } from '../../core/rumors/log.js';
import type { Route } from '../../core/unicast/routing-table.js';
import type { PacketCounters } from '../../wire/packet-counters.js';
import type { SyncMode } from '../storage/log/log-disk.js';

/** The facts of a node that do not change while it runs. */
export interface NodeInfo {
  readonly name: string;
  /** Another one where the log in memory does not continue the one of the last run. */
  readonly incarnation: string;
  /** ip:port as others should write it. */
  readonly gossipAddress: string;
  /** ip:port of the UIPort; empty where there is none. */
  readonly uiAddress: string;
  /** Wall clock, ms since 1970. */
  readonly startTime: number;
}

/** The state of a node that can be read. */
export interface NodeView {
  readonly log: MessageLog;
  vector(): readonly Want[];
  nextId(origin: string): number;
  listPeers(): readonly PeerInfo[];
  readonly routes: { list(): readonly Route[] };
}

/** Read access to a node: all that there is of an external node. */
export interface ReadonlyNodeControl
  extends Pick<NodeControl, 'info' | 'clock' | 'storage' | 'onChange' | 'onEvent' | 'wallTime' | 'closing'> {
  query<T>(read: (node: NodeView) => T): T;
}

/** The clock of a node: the machine's, or the virtual time of an emulated network. */
export interface NodeClock {
  /** Time passes only during waits. */
  readonly isVirtual: boolean;
  /** Monotonic ms, as `wallTime` takes them. */
  now(): number;
  /** Calls `act` after so many ms of this time. Returns the way to call it off. */
  after(ms: number, act: () => void): () => void;
  /**
   * Announces a wait for something at this node: virtual time passes only during waits. Returns the function that ends
   * the wait.
   */
  beginWait(): () => void;
}

/** The disk of a log, as far as its operators watch it. */
export interface ObservedDisk {
  /** Called after each sync, with the ms that it took. */
  onSync: (ms: number) => void;
}

/** The asynchronous operations on a node's files. */
export interface FileControl {
  /**
   * Shares a file under the node's shared directory, by its path there. Rejects with INVALID_FILE, UNKNOWN_FILE, UNREADABLE_FILE, FILE_CHANGED,
   * TOO_MANY_FILES, DISK_FAILED, UNSUPPORTED (the node has no directory).
   */
  share(path: string): Promise<LocalFile>;
  /** Shares these bytes under a name. Rejects with INVALID_FILE, TOO_MANY_FILES, DISK_FAILED. */
  shareBytes(name: string, pieces: AsyncIterable<Uint8Array>): Promise<LocalFile>;
  /** The bytes of a file that the node has, in pieces of up to 64 KiB. Throws UNKNOWN_FILE, INVALID_STATE; rejects with DISK_FAILED. */
  content(metahash: string): AsyncIterable<Uint8Array>;
}

/**
 * A running node, as the gRPC service and everything else outside the core use it. Synchronous: a command runs as one step of
 * the node, its packets leave at the end of the step, and its value is the answer.
 */
export interface NodeControl {
  readonly info: NodeInfo;
  readonly clock: NodeClock;
  readonly counters: PacketCounters;
  readonly files: FileControl;
  /** Undefined for a node whose log is only in memory, or on an emulated disk. */
  readonly logDisk?: ObservedDisk | undefined;
  /** Undefined where nothing outlives the node. Whoever publishes or changes peers awaits `saved` before it reports success. */
  readonly storage?: StorageControl | undefined;
  /** Datagrams that the socket refused to send. */
  readonly sendErrorCount: number;
  /** Datagrams lost in UDP receive buffers of this machine since the node started; undefined where the system does not count them. */
  receiveBufferErrorCount(): number | undefined;
  /** Runs `act` as one step of the node at the present time. Throws CLOSED once the node is closing. */
  command<T>(act: (node: Node) => T): T;
  /** The same without a step: `read` must change nothing. */
  query<T>(read: (node: Node) => T): T;
  /** Resolves once the node may issue its first own id (core `node.isSettled`). */
  ready(signal: AbortSignal): Promise<void>;
  /** Calls `listener` at most once a turn, after the log or the vector may have changed. Returns the way to stop it. */
  onChange(listener: () => void): () => void;
  /** Calls `listener` with every event of these kinds as it happens; `listener` must only note it. Returns the way to stop it. */
  onEvent(kinds: ReadonlySet<EventKind>, listener: (event: NodeEvent) => void): () => void;
  /** The interned peer of `host:port` or `[ipv6]:port`; resolves host names. Throws INVALID_ADDRESS. */
  resolve(address: string): Promise<Peer>;
  /** Wall clock (ms since 1970) of a time of the node's monotonic clock. */
  wallTime(at: number): number;
  /** Aborted when the node begins to close: open streams end with UNAVAILABLE. */
  readonly closing: AbortSignal;
  /** Begins to close; returns at once. */
  close(): void;
}

/** A request to publish a message. */
export interface MessageRequest {
  readonly requestId: string;
  /** Of what was asked: a repeated id with another text is refused. */
  readonly fingerprint: number;
}

/** What a request was answered. */
export interface StoredAnswer extends MessageRequest {
  /** 0 for a message without an id. */
  readonly id: number;
  readonly position: number;
}

/** What outlives a node, as its callers use it. */
export interface StorageControl {
  readonly directory: string;
  /** Whether saved messages are synced, or only written. */
  readonly sync: SyncMode;
  /** That the log takes on disk. */
  readonly bytes: number;
  /** DISK_FAILED while the disk is full. */
  readonly full: PeersterError | undefined;
  /** Resolves once all that the node has accepted is saved. Rejects with WRITE_FAILED, also where a full disk saves it later. */
  saved(): Promise<void>;
  /** Of this run and earlier ones, the oldest first. */
  answers(): Iterable<StoredAnswer>;
  /** Saves the answer to a request together with the message that `publish` publishes, in this step: both or neither. */
  withRequest<T>(request: MessageRequest, publish: () => T): T;
  /** Notes the peers as they are now. */
  notePeers(): void;
}
