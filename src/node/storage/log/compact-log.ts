// Offline compaction of the log, which `peerster log compact` runs. Compaction copies the live records to a new log and
// then replaces the old log.

import { linkSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { routeRumor } from '../../../core/protocol/packet.js';
import { syncDirectory } from '../blobs/open-file.js';
import { logDirectory, openLogDirectory, replaceLog } from './directory-disk.js';
import type { LogDisk } from './log-disk.js';
import { LogStore } from './log-store.js';
import { type DamagedRange, LogState, type LogVisitor, readLog, SHUTDOWN_STATE_KEY } from './read-log.js';
import { type StoredEntry, summarizeStored } from './records.js';
import type { Retention } from './retention.js';

interface CompactionOptions {
  readonly retention: Retention;
  /** Called for each damaged range. If it throws, the log stays unchanged. */
  readonly onDamage?: LogVisitor['onDamage'];
  now(): number;
  random(): number;
}

/**
 * Rewrites the log in a data directory without superseded records and without messages that exceed the retention
 * limits. The old log is kept until the new log is complete. The caller must hold the lock on the data directory.
 *
 * A damaged message without a copy leaves a placeholder at its position, which the node can still repair.
 *
 * @returns The directory in which the original files of the damaged segments are kept, if there were any.
 * @throws DISK_FAILED
 */
export async function compactLog(dataDirectory: string, options: CompactionOptions): Promise<string | undefined> {
  const old = openLogDirectory(dataDirectory);
  let kept: string | undefined;
  await replaceLog(dataDirectory, async (disk) => {
    const copy = new LogCopy(disk, options);
    const steps = readLog(old, copy);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) await copy.save();
    const { state, dataLossReason, last, trailingBytes, segments } = step.value;
    await copy.finish(state, dataLossReason);
    // Bytes that recovery has cut off may contain records too.
    if (last !== undefined && trailingBytes > 0 && dataLossReason !== undefined) copy.damaged.add(last.number);
    for (const { number, bytes, end } of segments) if (bytes > end) copy.damaged.add(number);
    const names = old.list().filter((name) => copy.damaged.has(Number.parseInt(name, 10)));
    if (names.length > 0) kept = await keepFiles(dataDirectory, names);
  });
  return kept;
}

/** Links files of the log into a new directory. Unlike a copy, a link needs no space and preserves unreadable blocks. */
async function keepFiles(dataDirectory: string, names: readonly string[]): Promise<string> {
  const directory = mkdtempSync(join(dataDirectory, 'log.damaged-'));
  for (const name of names) linkSync(join(logDirectory(dataDirectory), name), join(directory, name));
  await syncDirectory(directory);
  return directory;
}

/** Copies messages to a new log, starting with the first message that has not expired. */
class LogCopy implements LogVisitor {
  /** The numbers of the damaged segments. */
  readonly damaged = new Set<number>();
  private store: LogStore | undefined;
  /** The log position and the next rumor IDs, updated for each expired message that is skipped. */
  private skippedState = new LogState();
  private readonly oldestTime: number;
  /**
   * Timestamp of the last message that was read. The new log uses it as the current time, so that each new segment is
   * as old as the messages in it.
   */
  private time = 0;

  constructor(
    private readonly disk: LogDisk,
    private readonly options: CompactionOptions,
  ) {
    this.oldestTime = options.now() - (options.retention.age ?? Number.POSITIVE_INFINITY);
  }

  onDamage(range: DamagedRange, isRepaired: boolean): void {
    this.options.onDamage?.(range, isRepaired);
    this.damaged.add(range.number);
  }

  onStart(position: number, nextIds: ReadonlyMap<string, number>): void {
    this.skippedState = new LogState(position, nextIds);
  }

  /**
   * Copies a message to the new log unless it has expired. Route rumors are not copied. Instead, `finish` records that
   * their IDs have been used.
   */
  onMessage(record: { read(): StoredEntry }): void {
    const message = record.read();
    this.time = message.at;
    if (this.store === undefined && message.at < this.oldestTime) this.skippedState.add(summarizeStored(message));
    else if (message.kind !== 'route') this.openStore().append(message);
  }

  /** Waits until the messages copied so far are synced. Rejects with DISK_FAILED. */
  async save(): Promise<void> {
    const { store } = this;
    if (store === undefined) return;
    await new Promise<void>((resolve, reject) => {
      store.whenSaved((error) => (error === undefined ? resolve() : reject(error)), false);
      store.flush();
    });
  }

  /**
   * Writes each origin's next rumor ID and the old log's metadata to the new log, and then closes the new log.
   *
   * @param dataLossReason The reason why the old log may be missing messages, if any.
   */
  async finish({ nextIds, metadata }: LogState, dataLossReason: string | undefined): Promise<void> {
    const store = this.openStore();
    const written = store.nextIds;
    this.time = this.options.now();
    for (const [origin, nextId] of nextIds)
      if (nextId > (written.get(origin) ?? 0))
        store.append({ kind: 'route', rumor: routeRumor(origin, nextId - 1), receivedFrom: undefined, at: this.time });
    for (const origin of written.keys()) if (!nextIds.has(origin)) store.forgetOrigin(origin);
    for (const [key, value] of metadata) if (key !== SHUTDOWN_STATE_KEY) store.setMetadata(key, value);
    await this.save(); // A store that is closing no longer applies the size limit.
    await new Promise<void>((resolve, reject) =>
      store.close((error) => (error === undefined ? resolve() : reject(error)), dataLossReason),
    );
  }

  private openStore(): LogStore {
    if (this.store !== undefined) return this.store;
    const { retention } = this.options;
    const state = this.skippedState;
    const contents = {
      state,
      segments: [],
      summaries: [],
      damage: [],
      firstIds: state.nextIds,
      last: undefined,
      syncedPosition: 0,
      trailingBytes: 0,
      dataLossReason: undefined,
    };
    const options = {
      sync: 'always',
      retention: { bytes: retention.bytes },
      now: () => this.time,
      random: () => this.options.random(),
    } as const;
    return (this.store = new LogStore(this.disk, options, contents));
  }
}
