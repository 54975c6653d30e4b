// A harness for testing a node's storage on an in-memory disk.

import type { Peer } from '../../../src/core/protocol/context.js';
import { nodeNameOf } from '../../../src/core/protocol/epoch.js';
import { memoryLimits } from '../../../src/core/protocol/memory-limits.js';
import { type NodeMode, PLAIN_MODE } from '../../../src/core/protocol/node-mode.js';
import { Random } from '../../../src/core/protocol/random.js';
import type { Settings } from '../../../src/core/protocol/settings.js';
import type { NodeStorage } from '../../../src/node/storage/node-storage.js';
import { openNodeStorage } from '../../../src/node/storage/open-node-storage.js';
import type { NodeStorageOptions, StorageHost } from '../../../src/node/storage/storage-host.js';
import type { SyncMode } from '../../../src/node/sync-mode.js';
import { CourseHarness, NodeHarness, peer } from '../../core/node-harness.js';
import { entryAt } from '../../support/messages.js';
import type { TestLogDisk } from './log/test-log-disk.js';

interface StorageHarnessOptions {
  readonly seed: number;
  readonly mode?: NodeMode;
  /** The default depends on the seed, so that each start of a node has its own epoch. */
  readonly epoch?: string;
  /** Memory budget of the node, in bytes. */
  readonly memory?: number;
  readonly settings?: Partial<Settings>;
  readonly sync?: SyncMode;
  readonly now?: number;
  readonly retentionBytes?: number;
}

/** A test node named "Ann" whose log is stored on an in-memory disk, by default with a retention limit of 60 kB. */
export class StorageHarness {
  /** Codes of the errors that the storage has reported through `onFailure`. */
  readonly failures: string[] = [];
  /** The messages that the storage has reported through `onDamage`. */
  readonly damage: string[] = [];
  /** The arguments of the calls to `onStall`. */
  readonly stalls: (string | undefined)[] = [];
  /** The levels and messages that the storage has reported through `onRetention`. */
  readonly deletions: string[] = [];
  /** The time of the storage, in milliseconds. Timers fire regardless of it. */
  now: number;
  readonly node: NodeHarness;
  readonly storage: NodeStorage;
  private readonly timers = new Set<() => void>();

  constructor(
    private readonly disk: TestLogDisk,
    {
      seed,
      mode = PLAIN_MODE,
      epoch = seed.toString(16).padStart(16, '0'),
      memory,
      settings,
      sync = 'always',
      retentionBytes = 60_000,
      now = 0,
    }: StorageHarnessOptions,
  ) {
    this.now = now;
    const random = new Random(seed);
    const options: NodeStorageOptions = {
      name: 'Ann',
      mode,
      defaultName: 'Ann',
      directory: 'ann-data',
      sync,
      retention: { bytes: retentionBytes },
      limits: memoryLimits(memory, settings),
      clock: {
        toWall: (at) => at,
        fromWall: (wall) => wall,
        now: () => this.now,
        after: (_, act) => (this.timers.add(act), () => void this.timers.delete(act)),
      },
      random: () => random.next(),
      peerOf,
      startupPeers: new Set(),
      newIncarnation: () => `incarnation ${random.next()}`,
      onPossibleDataLoss() {},
      onFull() {},
      onRetention: (level, message) => void this.deletions.push(`${level}: ${message}`),
      onStall: (message) => void this.stalls.push(message),
      onDamage: (message) => void this.damage.push(message),
    };
    this.storage = openNodeStorage(disk, options, () => {});
    disk.run();
    const host: StorageHost = {
      step: (act) => act(this.node.node),
      query: (read) => read(this.node.node),
      nameOf: ({ host, port }) => `${host}:${port}`,
      requestFlush() {},
      onSaved() {},
      onFailure: ({ code }) => void this.failures.push(code),
    };
    const Harness = mode.kind === 'course' ? CourseHarness : NodeHarness;
    this.node = this.storage.attach(
      host,
      (storage) => new Harness({ name: 'Ann', mode, epoch, storage, memory, settings: { ...settings } }),
    );
    this.save();
  }

  /** Flushes the storage and runs all pending disk operations. */
  save(): void {
    this.storage.flush();
    this.disk.run();
  }

  /** Fires all pending storage timers, but runs no disk operation. */
  fireTimers(): void {
    for (const act of [...this.timers]) if (this.timers.delete(act)) act();
  }

  /** Fires all pending storage timers, then saves. */
  runTimers(): void {
    this.fireTimers();
    this.save();
  }

  close(): void {
    this.storage.close(() => {});
    this.disk.run();
  }

  firstRetainedId(origin: string): number {
    return this.node.node['parts'].rumors.find(origin)?.firstRetainedId ?? 1;
  }

  /** The messages that are visible to readers, by position. */
  get messages(): ReadonlyMap<number, string> {
    const { log } = this.node.node;
    const messages = new Map<number, string>();
    for (let position = log.oldest; position < log.end; position++) {
      const { kind, origin, id, text } = entryAt(log, position);
      messages.set(position, `${kind} ${nodeNameOf(origin)} ${id} ${text}`);
    }
    return messages;
  }
}

function peerOf(address: string): Peer {
  return peer(Number(address.split(':')[1]));
}
