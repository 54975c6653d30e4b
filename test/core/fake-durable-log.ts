// An in-memory fake of the persistent log, which lets tests control when writes become durable.

import type { PeersterError } from '../../src/core/protocol/errors.js';
import {
  type DurableLog,
  type LogEntry,
  type OpenedLog,
  RestoredEntries,
  type RestoredState,
} from '../../src/core/rumors/log.js';

/** A log entry together with the raw bytes of its rumor (see `Rumor.raw`). */
type StoredEntry = LogEntry & { readonly raw?: Uint8Array | undefined };

interface StoredState extends Omit<RestoredState, 'entries'> {
  /** Log position of the first entry. */
  readonly start: number;
  readonly entries: readonly StoredEntry[];
}

/** A fake persistent log. Appended entries become durable when the test calls `sync`. */
export class FakeDurableLog implements DurableLog, OpenedLog {
  readonly log = this;
  readonly restored: RestoredState;
  persistedEnd: number;
  full: PeersterError | undefined;
  isBacklogFull = false;
  conflicts = 0;
  private readonly appended: StoredEntry[] = [];
  private end: number;
  private waiting: (() => void)[] = [];

  constructor(private readonly state: Partial<StoredState> = {}) {
    const {
      start = 0,
      entries = [],
      nextIds = new Map(),
      origins = [],
      peers = [],
      nextOwnId,
      mayHaveLostData: isDoubtful = false,
      losses,
    } = state;
    this.restored = {
      nextIds,
      entries: restoreEntries(start, entries),
      origins,
      peers,
      nextOwnId,
      mayHaveLostData: isDoubtful,
      losses,
    };
    this.end = this.restored.entries.end;
    this.persistedEnd = this.end;
  }

  append(entry: LogEntry, raw?: Uint8Array): void {
    this.appended.push({ ...entry, raw });
    if (entry.text !== '') this.end++;
  }

  whenPersisted(act: () => void): void {
    this.waiting.push(act);
  }

  onConflict(): void {
    this.conflicts++;
  }

  sync(): void {
    const { waiting } = this;
    this.waiting = [];
    this.persistedEnd = this.end;
    for (const act of waiting) act();
  }

  /** The appended entries, each formatted as `Ann 1 text`. */
  get lines(): readonly string[] {
    return this.appended.map(({ origin, id, text }) => `${origin} ${id} ${text}`.trimEnd());
  }

  /** Returns the log that the node would open after a restart. `changes` simulates modifications to the disk. */
  restart(changes: Partial<StoredState> = {}): FakeDurableLog {
    const { state, appended } = this;
    const entries = [...(state.entries ?? []), ...appended.filter(({ text }) => text !== '')];
    return new FakeDurableLog({ ...state, entries, ...changes });
  }
}

/** Builds the log entry for a rumor. Omit `receivedFrom` for a rumor that the node published itself. */
export function rumorEntry(
  origin: string,
  id: number,
  text: string,
  receivedFrom?: LogEntry['receivedFrom'],
): LogEntry {
  return { kind: 'rumor', origin, id, text, destination: undefined, receivedFrom, at: 0 };
}

export function restoreEntries(start: number, entries: readonly StoredEntry[]): RestoredEntries {
  const read = (position: number) => {
    const entry = entries[position - start] as StoredEntry;
    return { ...entry, raw: entry.raw, size: entry.text.length };
  };
  const restored = new RestoredEntries(start, { read, release() {} });
  for (const entry of entries) restored.add(entry, entry.text.length);
  return restored;
}
