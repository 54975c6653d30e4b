// Test harness for the file sharing service, isolated from the rest of the node.

import type { FileProvider } from '../../../src/core/files/download-context.js';
import { FileSharing } from '../../../src/core/files/files.js';
import type { Context, Peer } from '../../../src/core/protocol/context.js';
import type { DropReason, NodeEvent } from '../../../src/core/protocol/events.js';
import {
  type DataReply,
  type DataRequest,
  dataReply,
  dataRequest,
  type Packet,
} from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import { type Settings, settings } from '../../../src/core/protocol/settings.js';
import { Timers } from '../../../src/core/protocol/timers.js';
import { MemoryDisk } from '../../../src/testbed/engines/emulated/memory-disk.js';
import { nativeSha256 } from '../../support/bytes.js';
import { peer, type TestMode } from '../node-harness.js';

/** Runs one `FileSharing` service with a manual clock, an in-memory disk and routes that the test controls. */
export class FilesHarness {
  readonly files: FileSharing;
  readonly disk = new MemoryDisk((answer) => void this.diskCallbacks.push(answer), nativeSha256);
  /** Number of blocks in each request that was sent. */
  readonly requestSizes: number[] = [];
  /** Names of the nodes to which there is no route. */
  readonly unreachable = new Set<string>();
  providers: readonly FileProvider[] = [];
  /** The metahashes that the service has searched for. */
  readonly searchedHashes: string[] = [];
  now = 0;
  private readonly timers = new Timers();
  private readonly diskCallbacks: ((files: FileSharing) => void)[] = [];
  private sent: (DataRequest | DataReply)[] = [];
  private events: NodeEvent[] = [];

  constructor(changes: Partial<Settings> = {}) {
    const outbox = {
      send: () => true,
      sizeOf: () => 0,
      wants: () => true,
      emit: (event: NodeEvent) => void this.events.push(event),
    };
    const clock = (): number => this.now;
    const context: Context = {
      name: 'Me',
      origin: 'Me',
      get now() {
        return clock();
      },
      random: new Random(1),
      secureRandom: (purpose) => new Random(1).fork(purpose),
      timers: this.timers,
      outbox,
    };
    this.files = new FileSharing(
      context,
      settings(changes),
      this.disk,
      {
        send: (packet) => this.send(packet as DataRequest | DataReply),
        hasRoute: (name) => !this.unreachable.has(name),
        discoverRoute: () => {},
      },
      { providers: () => this.providers, searchByMetahash: (metahash) => void this.searchedHashes.push(metahash) },
    );
  }

  /** Shares a file and returns its metahash. */
  share(name: string, bytes: Uint8Array): string {
    return this.files.share(this.disk.index(name, bytes)).metahash;
  }

  receive(packet: DataRequest | DataReply, from: Peer = peer(1)): DropReason | undefined {
    const dropReason = this.files.receive(packet, from);
    this.runDiskCallbacks();
    return dropReason;
  }

  request(hashValue: Uint8Array): DropReason | undefined {
    return this.receive(dataRequest('Bob', 'Me', 5, hashValue));
  }

  reply(hashValue: Uint8Array, data: Uint8Array, origin = 'Bob'): DropReason | undefined {
    return this.receive(dataReply(origin, 'Me', 5, hashValue, data));
  }

  /** Requests a block from `sharer` and delivers the reply to this harness. */
  replyFrom(sharer: FilesHarness, hashValue: Uint8Array, origin = 'Bob'): DropReason | undefined {
    sharer.request(hashValue);
    return this.reply(hashValue, sharer.takeReplies()[0]?.data as Uint8Array, origin);
  }

  wait(ms: number): void {
    const until = this.now + ms;
    for (let due = this.timers.next(); due <= until; due = this.timers.next()) {
      this.now = Math.max(this.now, due);
      this.timers.fire(this.now);
      this.runDiskCallbacks();
    }
    this.now = until;
  }

  /** Returns the block requests sent since the last call, with one request per block. */
  takeRequests(): readonly DataRequest[] {
    return this.takeSent().filter((packet) => packet.kind === 'dataRequest');
  }

  takeReplies(): readonly DataReply[] {
    return this.takeSent().filter((packet) => packet.kind === 'dataReply');
  }

  /** Returns the events of one kind since the last call and discards all other events. */
  takeEvents<K extends NodeEvent['kind']>(kind: K): readonly Extract<NodeEvent, { kind: K }>[] {
    const { events } = this;
    this.events = [];
    return events.filter((event): event is Extract<NodeEvent, { kind: K }> => event.kind === kind);
  }

  /** Runs all pending disk callbacks. */
  runDiskCallbacks(): void {
    for (let answer = this.diskCallbacks.shift(); answer !== undefined; answer = this.diskCallbacks.shift())
      answer(this.files);
  }

  /** Records a batched request as one request per block, along with the size of the batch. */
  private recordRequest({ origin, destination, hopLimit, hashValue, more, blocksPerReply }: DataRequest): void {
    for (const hash of [hashValue, ...more])
      this.sent.push(dataRequest(origin, destination, hopLimit, hash, [], blocksPerReply));
    this.requestSizes.push(1 + more.length);
  }

  private takeSent(): readonly (DataRequest | DataReply)[] {
    const { sent } = this;
    this.sent = [];
    return sent;
  }

  private send(packet: DataRequest | DataReply): DropReason | undefined {
    if (this.unreachable.has(packet.destination)) return 'no-route';
    if (packet.kind === 'dataReply') this.sent.push(packet);
    else this.recordRequest(packet);
    return undefined;
  }
}

/** Answers the downloader's requests with the sharer's blocks until the downloader sends no more requests. */
export function transferAll(downloader: FilesHarness, sharer: FilesHarness): void {
  for (let requests = downloader.takeRequests(); requests.length > 0; requests = downloader.takeRequests())
    for (const { hashValue } of requests) {
      sharer.request(hashValue);
      for (const { data } of sharer.takeReplies()) downloader.reply(hashValue, data);
    }
}

/** Returns the packets that a node forwards to Bob, who runs the same mode, when it receives `packet` from Ann. */
export function forwardedPackets(packet: Packet, { Harness, rumorFrom, vector }: TestMode): readonly Packet[] {
  const [ann, bob] = [peer(1), peer(2)];
  const harness = new Harness({ peers: [ann, bob], settings: { extensions: true } });
  harness
    .receive(bob, rumorFrom('Bob', 1, 'hello'), vector('Bob', 2))
    .clear()
    .receive(ann, packet);
  return harness.takeSent().map((sent) => sent.packet);
}
