// Helpers that open, fill and read a log in storage tests.

import { routeRumor, rumor } from '../../../../src/core/protocol/packet.js';
import type { LogDisk } from '../../../../src/node/storage/log/log-disk.js';
import { LogStore, type LogStoreOptions } from '../../../../src/node/storage/log/log-store.js';
import { type LogContents, readLog } from '../../../../src/node/storage/log/read-log.js';
import type { MessageRecord, StoredEntry } from '../../../../src/node/storage/log/records.js';
import type { LogVisitor } from '../../../../src/node/storage/log/segment-scan.js';
import { textOf } from '../../../support/messages.js';
import type { TestLogDisk } from './test-log-disk.js';

/** A `LogVisitor` that records everything that it receives. */
export class RecordingReader implements LogVisitor {
  readonly messages: StoredEntry[] = [];
  readonly positions: (number | undefined)[] = [];

  onMessage(record: MessageRecord, position: number | undefined): void {
    this.messages.push(record.read());
    this.positions.push(position);
  }

  get texts(): string[] {
    return this.messages.map(storedText);
  }
}

/** Reads a whole log without pausing. */
export function readWholeLog(disk: LogDisk, visitor: LogVisitor): LogContents {
  const steps = readLog(disk, visitor);
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

export interface OpenedLog {
  readonly store: LogStore;
  readonly read: RecordingReader;
  readonly contents: LogContents;
}

/** Opens a log with test defaults, and reads all of its messages. */
export function openLog(disk: LogDisk, options: Partial<LogStoreOptions> = {}): OpenedLog {
  const read = new RecordingReader();
  const all = { sync: 'always', retention: {}, now: () => 1_000, random: () => 0x1234_5678, ...options } as const;
  const contents = readWholeLog(disk, read);
  return { store: new LogStore(disk, all), read, contents };
}

/** Returns the text of an entry, or an empty string for a route rumor or a gap. */
export function storedText(entry: StoredEntry): string {
  return 'message' in entry ? textOf(entry.message) : '';
}

/** Returns the entry of a received rumor. An empty text yields a route rumor. */
export function message(id: number, text = `text ${id}`, origin = 'Ann'): StoredEntry {
  const acceptance = { receivedFrom: '127.0.0.1:5001', at: 1_700_000_000_000 + id };
  return text === ''
    ? { kind: 'route', rumor: routeRumor(origin, id), ...acceptance }
    : { kind: 'message', message: rumor(origin, id, text), ...acceptance };
}

/** Appends and saves one message from Ann for each ID, each in a separate group. */
export function saveEach(disk: TestLogDisk, store: LogStore, ids: readonly number[]): void {
  for (const id of ids) {
    store.append(message(id));
    store.flush();
    disk.run();
  }
}

export function range(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, index) => from + index);
}

export const textsOf = (ids: readonly number[]): string[] => ids.map((id) => storedText(message(id)));
