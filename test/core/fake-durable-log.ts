// An in-memory fake of the persistent log, which lets tests control when writes become durable.

import type { PeersterError } from '../../src/core/protocol/errors.js';
import { rumor } from '../../src/core/protocol/packet.js';
import {
  type DurableLog,
  type OpenedLog,
  type RestoredMessages,
  type RestoredState,
} from '../../src/core/rumors/log.js';
import { type DurableEntry, type LogEntry, summarize } from '../../src/core/rumors/log-entry.js';
import type { DurableSegments, RepairableRecords } from '../../src/core/rumors/log-segments.js';
import { DeletedKeys } from '../../src/core/rumors/log-selection.js';
import { MemorySegments } from '../../src/node/storage/log/memory-segments.js';
import { textOf, unnumbered } from '../support/messages.js';

interface StoredState extends Omit<RestoredState, 'tail' | 'messages' | 'gaps'> {
  /** Log position of the first entry. */
  readonly start: number;
  /** Each origin's next ID before the first entry. */
  readonly nextIds: ReadonlyMap<string, number>;
  readonly entries: readonly LogEntry[];
}

/** A fake persistent log. Appended entries become durable when the test calls `sync`. */
export class FakeDurableLog implements DurableLog, OpenedLog {
  readonly log = this;
  readonly segments: FakeSegments;
  readonly restored: RestoredState;
  persistedEnd: number;
  full: PeersterError | undefined;
  isStalled = false;
  unsavedBytes = 0;
  conflicts = 0;
  private readonly appended: DurableEntry[] = [];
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
      lostOwnIds,
    } = state;
    this.restored = {
      tail: entries.slice(-1),
      messages: describeMessages(entries),
      gaps: entries.flatMap((entry) => (entry.kind === 'gap' ? [{ origin: entry.origin, ...entry.gap }] : [])),
      requests: { seed: 1, keys: entries.flatMap(({ requestKey }) => requestKey ?? []) },
      origins,
      peers,
      stoppedPeers: state.stoppedPeers ?? [],
      peerNames: state.peerNames ?? new Map(),
      nextOwnId,
      mayHaveLostData: isDoubtful,
      lostOwnIds,
    };
    this.segments = new FakeSegments(start, new Map(nextIds));
    for (const entry of entries) this.segments.append(entry);
    this.persistedEnd = this.segments.end;
  }

  append(entry: DurableEntry): void {
    this.appended.push(entry);
    if (entry.kind !== 'route') this.segments.append(entry);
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
    this.persistedEnd = this.segments.end;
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

function describeMessages(entries: readonly LogEntry[]): Map<string, RestoredMessages> {
  const messages = new Map<string, RestoredMessages>();
  for (const entry of entries) {
    const { kind, origin, id, publishedAt } = summarize(entry);
    const { firstSender, lastId } = messages.get(origin) ?? { firstSender: entry.receivedFrom, lastId: 0 };
    if (kind === 'rumor' && id > lastId)
      messages.set(origin, {
        lastId: id,
        logEnd: Number.POSITIVE_INFINITY,
        firstSender,
        lastSender: entry.receivedFrom,
        publishedAt,
      });
  }
  return messages;
}

class FakeSegments extends MemorySegments implements DurableSegments {
  end: number;
  size = 0;
  deleted: DeletedKeys;
  damage?: RepairableRecords;
  private readonly entries = new Map<number, LogEntry>();

  constructor(
    public start: number,
    readonly firstIds: Map<string, number>,
  ) {
    super(start);
    this.end = start;
    this.deleted = new DeletedKeys(start);
  }

  append(entry: LogEntry): void {
    this.entries.set(this.end++, entry);
    this.index(summarize(entry));
    this.size += summarize(entry).size;
  }

  /** Simulates retention. */
  deleteBelow(position: number): void {
    while (this.start < position) {
      const { origin, id, size } = this.describe(this.start++);
      this.size -= size;
      if (id > 0) this.firstIds.set(origin, id + 1);
    }
  }

  protected override decode(position: number): LogEntry | undefined {
    return this.entries.get(position);
  }
}
