// The `NodeControl` of an emulated node, through which the regular API handlers operate on a node in virtual time.
//
// It differs from the control of a real node in two ways. First, virtual time keeps running while a call waits, for
// example for the disk. Second, virtual time pauses after any change that a caller may be waiting for, so that the
// caller's next command runs at the time of that change.

import { concatenate } from '../../../core/collections.js';
import { sanitizeFileName } from '../../../core/files/base-name.js';
import type { LocalFile } from '../../../core/files/catalog.js';
import type { Node } from '../../../core/node.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { EventKind, NodeEvent } from '../../../core/protocol/events.js';
import {
  DEFAULT_PIECE_BYTES,
  type FileControl,
  type MessageRequest,
  type NodeControl,
  type NodeInfo,
  type PeerChange,
  type SentRequests,
  type StorageControl,
  type StoredResponse,
} from '../../../node/control/node-control.js';
import { NodeControlBase } from '../../../node/control/node-control-base.js';
import type { NodeClock } from '../../../system/system-clock.js';
import type { PacketCounters } from '../../../wire/packet-counters.js';
import type { NodeState } from '../../scenario/scenario-node.js';
import { checkNewPeer } from '../engine.js';
import type { LogDisks } from './log-disks.js';
import type { MemoryDisk } from './memory-disk.js';
import type { VirtualTime } from './virtual-time.js';

/** The part of the emulated engine that `EmulatedNodeControl` uses. */
export interface EmulatedControlHost {
  readonly time: VirtualTime;
  node(index: number): Node;
  /** Runs a command as one step of a node. Throws INVALID_STATE if the node is not up. */
  act<T>(index: number, command: (node: Node) => T): T;
  /** Returns the peer for a node's name or gossip address. Throws INVALID_ADDRESS for any other address. */
  resolve(address: string): Peer;
  readonly names: readonly string[];
  state(index: number): NodeState;
  /** Closes a node's storage and shuts the node down. */
  stop(index: number): void;
  /** Returns a node's file store, or undefined if the node has not used files yet. */
  fileDisk(index: number): MemoryDisk | undefined;
  /** The nodes' log storage, or undefined if the network has no disks. */
  readonly logDisks: LogDisks | undefined;
}

/**
 * The interface through which the API operates on an emulated node. A control is valid from the node's start to its
 * next crash or shutdown.
 */
export class EmulatedNodeControl extends NodeControlBase implements NodeControl {
  readonly clock: NodeClock;
  readonly sendErrorCount = 0;
  readonly files: FileControl;
  readonly storage: EmulatedStorageControl | undefined;

  constructor(
    private readonly index: number,
    readonly info: NodeInfo,
    readonly counters: PacketCounters,
    readonly sentRequests: SentRequests,
    private readonly host: EmulatedControlHost,
  ) {
    super();
    const { time } = host;
    this.files = new EmulatedFileControl(
      (act) => this.command(act),
      (read) => this.query(read),
      () => host.fileDisk(index),
    );
    this.clock = {
      isVirtual: true,
      now: () => time.now,
      after: (ms, act) => time.at(time.now + ms, act),
      beginWait: () => time.keepRunning(),
      requestPause: () => time.requestPause(),
    };
    const storage = host.logDisks?.of(index);
    this.storage = storage && new EmulatedStorageControl(storage, this.clock, this.closing, (act) => this.command(act));
  }

  protected get node(): Node {
    return this.host.node(this.index);
  }

  /** Returns undefined because an emulated node has no socket. */
  receiveBufferErrorCount(): undefined {
    return undefined;
  }

  command<T>(act: (node: Node) => T): T {
    this.closing.throwIfAborted();
    return this.host.act(this.index, act);
  }

  /** Runs one step per message, as a replay of the network does. Virtual time does not advance between the steps. */
  override commandBatch<T>(count: number, act: (node: Node, start: number, end: number) => T): T {
    for (let index = 0; index < count - 1; index++) this.command((node) => act(node, index, index + 1));
    return this.command((node) => act(node, count - 1, count));
  }

  query<T>(read: (node: Node) => T): T {
    return read(this.node);
  }

  override async ready(signal?: AbortSignal): Promise<void> {
    this.closing.throwIfAborted();
    if (this.query((node) => node.isSettled)) return;
    const { time } = this.host;
    if (time.isScheduledWait) return super.ready(signal);
    const done = time.keepRunning();
    try {
      await super.ready(signal);
      // Let scheduled messages be published first, so that the order is the same as in a replay.
      await time.until(() => true, 0, signal);
    } finally {
      done();
    }
  }

  override onChange(listener: () => void): () => void {
    return super.onChange(() => {
      this.host.time.requestPause();
      listener();
    });
  }

  override onEvent(kinds: ReadonlySet<EventKind>, listener: (event: NodeEvent) => void): () => void {
    return super.onEvent(kinds, (event) => {
      this.host.time.requestPause();
      listener(event);
    });
  }

  async resolve(address: string): Promise<Peer> {
    return this.host.resolve(address);
  }

  protected async resolveSeedAddress(address: string): Promise<readonly string[]> {
    const other = this.host.resolve(address).port;
    return other === this.index ? [] : [this.host.names[other] as string];
  }

  async beforePeerChange(change: PeerChange, address: string): Promise<string> {
    if (change === 'add') checkNewPeer(this.host, this.index, this.host.resolve(address).port);
    return address;
  }

  wallTime(at: number): number {
    return this.host.time.toWall(at);
  }

  close(): void {
    if (!this.closing.aborted) this.host.stop(this.index);
  }

  override notifyListeners(): boolean {
    const isReady = super.notifyListeners();
    if (isReady || this.storage?.isAwaited === true) this.host.time.requestPause();
    return isReady;
  }
}

type RunCommand = <T>(command: (node: Node) => T) => T;

/** The file API of an emulated node, backed by an in-memory store without directories. */
class EmulatedFileControl implements FileControl {
  /** @param disk Returns the node's file store, or undefined if the node has not used files yet. */
  constructor(
    private readonly act: RunCommand,
    private readonly query: RunCommand,
    private readonly disk: () => MemoryDisk | undefined,
  ) {}

  async share(path: string): Promise<LocalFile> {
    throw new PeersterError(
      'UNSUPPORTED',
      `cannot share "${path}": emulated nodes have no file system; send the file name and content instead`,
    );
  }

  async shareBytes(name: string, pieces: AsyncIterable<Uint8Array>): Promise<LocalFile> {
    const base = sanitizeFileName(name);
    const all: Uint8Array[] = [];
    for await (const piece of pieces) all.push(piece);
    return this.act(({ files }) => files.share((this.disk() as MemoryDisk).index(base, concatenate(all))));
  }

  async delete(metahash: string, name: string | undefined): Promise<void> {
    this.act(({ files }) => {
      files.delete(metahash, name);
      this.disk()?.collectGarbage(files);
    });
  }

  content(metahash: string): AsyncIterable<Uint8Array> {
    const file = this.query(({ files }) => files.find(metahash));
    if (file === undefined)
      throw new PeersterError('UNKNOWN_FILE', 'the node has no file with this metahash; download the file first');
    const bytes = file.isComplete ? this.disk()?.bytesOf(metahash) : undefined;
    if (bytes === undefined)
      throw new PeersterError(
        'INVALID_STATE',
        `file ${file.name} is incomplete: ${file.chunkCount - file.storedChunkCount} chunks are missing`,
      );
    return inPieces(bytes);
  }
}

async function* inPieces(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += DEFAULT_PIECE_BYTES) yield bytes.subarray(at, at + DEFAULT_PIECE_BYTES);
}

/** Wraps an emulated node's storage so that virtual time advances while a caller waits for the disk. */
class EmulatedStorageControl implements StorageControl {
  private readonly waiting = new Set<(reason: unknown) => void>();

  /**
   * @param closing Aborted when the node crashes.
   * @param act Runs a command as one step of the node.
   */
  constructor(
    private readonly storage: StorageControl,
    private readonly clock: NodeClock,
    private readonly closing: AbortSignal,
    private readonly act: (command: () => void) => void,
  ) {
    closing.addEventListener('abort', () => this.waiting.forEach((reject) => reject(closing.reason)), { once: true });
  }

  /** Whether a caller is waiting for the disk. */
  get isAwaited(): boolean {
    return this.waiting.size > 0;
  }

  get directory(): string {
    return this.storage.directory;
  }

  get full(): StorageControl['full'] {
    return this.storage.full;
  }

  get sync(): StorageControl['sync'] {
    return this.storage.sync;
  }

  get bytes(): number {
    return this.storage.bytes;
  }

  get damagedRecords(): StorageControl['damagedRecords'] {
    return this.storage.damagedRecords;
  }

  async saved(): Promise<void> {
    this.closing.throwIfAborted();
    const done = this.clock.beginWait();
    let onCrash: ((reason: unknown) => void) | undefined;
    try {
      await new Promise<void>((resolve, reject) => {
        this.waiting.add((onCrash = reject));
        this.storage.saved().then(resolve, reject);
      });
    } finally {
      if (onCrash !== undefined) this.waiting.delete(onCrash);
      done();
    }
  }

  responses(): Iterable<StoredResponse> {
    return this.storage.responses();
  }

  withRequest<T>(request: MessageRequest, publish: () => T): T {
    return this.storage.withRequest(request, publish);
  }

  recordPeers(): void {
    this.act(() => this.storage.recordPeers());
  }
}
