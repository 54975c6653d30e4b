import { openLogDirectory, replaceLog } from './directory-disk.js';
import type { LogDisk } from './log-disk.js';
import { LogStore, type Retention } from './log-store.js';
import { type LogReader, LogState, RUN_KEY, readOrSalvage } from './read-log.js';
import type { MessageRecord } from './records.js';

interface CompactionOptions {
  readonly retention: Retention;
  /** Called for each damaged part, which is left out. Without it, a damaged log throws. */
  readonly onDamage?: ((description: string) => void) | undefined;
  now(): number;
  random(): number;
}

/**
 * Writes the log of a data directory anew: without what newer records have replaced, and without what is not to be kept. The old one stays until the
 * new one is complete. The directory must be this process's own. Throws DISK_FAILED.
 */
export async function compactLog(dataDirectory: string, options: CompactionOptions): Promise<void> {
  const old = openLogDirectory(dataDirectory);
  await replaceLog(dataDirectory, async (disk) => {
    const copy = new LogCopy(disk, options);
    const steps = readOrSalvage(old, copy, options.onDamage);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) await copy.save();
    await copy.finish(step.value.state, step.value.doubt);
  });
}

/** A log as it is written anew, from its first message on that is to be kept. */
class LogCopy implements LogReader {
  private store: LogStore | undefined;
  /** What is left out so far. */
  private before = new LogState();
  private readonly oldestTime: number;
  /** The time of the last message: so segments have the age of what is in them. */
  private time = 0;

  constructor(
    private readonly disk: LogDisk,
    private readonly options: CompactionOptions,
  ) {
    this.oldestTime = options.now() - (options.retention.age ?? Number.POSITIVE_INFINITY);
  }

  onStart(position: number, nextIds: ReadonlyMap<string, number>): void {
    this.before = new LogState(position, nextIds);
  }

  /** Without route rumors: that their ids are taken is noted in the end. */
  onMessage(record: MessageRecord): void {
    const message = record.read();
    this.time = message.at;
    if (this.store === undefined && message.at < this.oldestTime) this.before.add(message, message.text !== '');
    else if (message.text !== '') this.openStore().append(message);
  }

  /** Rejects with DISK_FAILED. */
  async save(): Promise<void> {
    const { store } = this;
    if (store === undefined) return;
    await new Promise<void>((resolve, reject) => {
      store.whenSaved((error) => (error === undefined ? resolve() : reject(error)), false);
      store.flush();
    });
  }

  /** `state`: of the old log at its end; `doubt`: why messages of it may be missing. */
  async finish({ nextIds, facts }: LogState, doubt: string | undefined): Promise<void> {
    const store = this.openStore();
    const written = store.nextIds;
    this.time = this.options.now();
    for (const [origin, nextId] of nextIds)
      if (nextId > (written.get(origin) ?? 0)) store.append({ ...ROUTE_RUMOR, origin, id: nextId - 1, at: this.time });
    for (const [key, value] of facts) if (key !== RUN_KEY) store.setFact(key, value);
    store.flush();
    await new Promise<void>((resolve, reject) =>
      store.close((error) => (error === undefined ? resolve() : reject(error)), doubt),
    );
  }

  private openStore(): LogStore {
    if (this.store !== undefined) return this.store;
    const { retention } = this.options;
    const state = this.before;
    const contents = { state, segments: [], last: undefined, syncedPosition: 0, cutBytes: 0, doubt: undefined };
    const options = {
      sync: 'always',
      retention: { bytes: retention.bytes },
      now: () => this.time,
      random: () => this.options.random(),
    } as const;
    return (this.store = new LogStore(this.disk, options, contents));
  }
}

const ROUTE_RUMOR = {
  kind: 'rumor',
  text: '',
  destination: undefined,
  receivedFrom: undefined,
  raw: undefined,
} as const;
