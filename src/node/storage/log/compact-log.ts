// Offline compaction of the log, which `peerster log compact` runs. Compaction copies the live records to a new log and
// then replaces the old log.

import { routeRumor } from '../../../core/protocol/packet.js';
import { openLogDirectory, replaceLog } from './directory-disk.js';
import type { LogDisk } from './log-disk.js';
import { LogStore, type Retention } from './log-store.js';
import { type LogReader, LogState, readOrSalvage, SHUTDOWN_STATE_KEY } from './read-log.js';
import type { MessageRecord } from './records.js';

interface CompactionOptions {
  readonly retention: Retention;
  /**
   * Called for each damaged range, which is then skipped. If this callback is omitted, compacting a damaged log fails.
   */
  readonly onDamage?: ((description: string) => void) | undefined;
  now(): number;
  random(): number;
}

/**
 * Rewrites the log in a data directory without superseded records and without messages that exceed the retention
 * limits. The old log is kept until the new log is complete. The caller must hold the lock on the data directory.
 *
 * @throws DISK_FAILED
 */
export async function compactLog(dataDirectory: string, options: CompactionOptions): Promise<void> {
  const old = openLogDirectory(dataDirectory);
  await replaceLog(dataDirectory, async (disk) => {
    const copy = new LogCopy(disk, options);
    const steps = readOrSalvage(old, copy, options.onDamage);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) await copy.save();
    await copy.finish(step.value.state, step.value.dataLossReason);
  });
}

/** A log reader that copies messages to a new log, starting with the first message that has not expired. */
class LogCopy implements LogReader {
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

  onStart(position: number, nextIds: ReadonlyMap<string, number>): void {
    this.skippedState = new LogState(position, nextIds);
  }

  /**
   * Copies a message to the new log unless it has expired. Route rumors are not copied. Instead, `finish` records that
   * their IDs have been used.
   */
  onMessage(record: MessageRecord): void {
    const message = record.read();
    this.time = message.at;
    if (this.store === undefined && message.at < this.oldestTime) this.skippedState.add(record);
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
    for (const [key, value] of metadata) if (key !== SHUTDOWN_STATE_KEY) store.setMetadata(key, value);
    store.flush();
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
