// An in-memory fake of the persistent log, which lets tests control when writes become durable.

import type { PeersterError } from '../../src/core/protocol/errors.js';
import { rumor } from '../../src/core/protocol/packet.js';
import { type DurableLog, type OpenedLog, RestoredEntries, type RestoredState } from '../../src/core/rumors/log.js';
import { type DurableEntry, type LogEntry, summarize } from '../../src/core/rumors/log-entry.js';
import { textOf, unnumbered } from '../support/messages.js';

interface StoredState extends Omit<RestoredState, 'entries'> {
  /** Log position of the first entry. */
  readonly start: number;
  readonly entries: readonly LogEntry[];
}

/** A fake persistent log. Appended entries become durable when the test calls `sync`. */
export class FakeDurableLog implements DurableLog, OpenedLog {
  readonly log = this;
  readonly restored: RestoredState;
  persistedEnd: number;
  full: PeersterError | undefined;
  isStalled = false;
  unsavedBytes = 0;
  conflicts = 0;
  private readonly appended: DurableEntry[] = [];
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

  append(entry: DurableEntry): void {
    this.appended.push(entry);
    if (entry.kind !== 'route') this.end++;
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
    return this.appended.map((entry) => {
      const { origin, id } = summarize(entry);
      return 'message' in entry ? `${origin} ${id} ${textOf(entry.message)}` : `${origin} ${id}`;
    });
  }

  /** Returns the log that the node would open after a restart. `changes` simulates modifications to the disk. */
  restart(changes: Partial<StoredState> = {}): FakeDurableLog {
    const { state, appended } = this;
    const entries = [...(state.entries ?? []), ...appended.filter((entry) => entry.kind !== 'route')];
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
  return { kind: 'message', message: rumor(origin, id, text), receivedFrom, at: 0 };
}

/** Builds the log entry for a private message to Bob. */
export function privateEntry(origin: string, text: string): LogEntry {
  return { kind: 'message', message: unnumbered('private', origin, text, 'Bob'), receivedFrom: undefined, at: 0 };
}

export function restoreEntries(start: number, entries: readonly LogEntry[]): RestoredEntries {
  const read = (position: number) => entries[position - start] as LogEntry;
  const restored = new RestoredEntries(start, { read, release() {} });
  for (const entry of entries) restored.add(summarize(entry));
  return restored;
}
