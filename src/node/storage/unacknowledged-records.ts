// Stores which of this node's private messages are pending or were given up (docs/reference/extensions.md, M14).
//
// Each such message has a metadata record, which every snapshot repeats. The record therefore goes when retention has
// deleted the message. If the message is still pending, the next start must warn about it, so one record per destination
// counts those messages.

import type { UnacknowledgedMessage } from '../../core/rumors/log.js';
import type { DiskSegments } from './log/disk-segments.js';
import type { LogStore } from './log/log-store.js';

/** Prefix of a message's key, which continues with its position. The value is the destination, or `GIVEN_UP`. */
export const UNACKNOWLEDGED_PREFIX = 'unacknowledged/';
export const GIVEN_UP = '';
/** Prefix of the key that counts the deleted pending messages to a destination. The key continues with the destination. */
const DELETED_PREFIX = 'deleted-pending/';

export class UnacknowledgedRecords {
  /** The destinations of the pending messages that retention has deleted, by position. */
  private readonly deleted = new Map<number, string>();
  /** The start of the log at the last call of `removeDeleted`. */
  private start = 0;

  constructor(
    private readonly store: LogStore,
    private readonly segments: DiskSegments,
  ) {}

  /** Returns the retained messages, oldest first. The reads block, so call this method only at startup. */
  read(): UnacknowledgedMessage[] {
    const { segments } = this;
    return this.list(UNACKNOWLEDGED_PREFIX)
      .map(([position, value]) => ({ position: Number(position), value }))
      .filter(({ position }) => position >= segments.start)
      .sort((a, b) => a.position - b.position)
      .map(({ position, value }) =>
        value === GIVEN_UP
          ? { position, destination: undefined, entry: undefined }
          : { position, destination: value, entry: segments.readAtStartup(position) },
      );
  }

  /** Returns the destination of each pending message that retention has deleted, and forgets those messages. */
  takeDeleted(): string[] {
    this.deleted.clear();
    return this.list(DELETED_PREFIX).flatMap(([destination, count]) => {
      this.store.setMetadata(DELETED_PREFIX + destination, undefined);
      return new Array<string>(Number(count)).fill(destination);
    });
  }

  /** Removes the records of the messages that retention has deleted, and returns their positions. */
  removeDeleted(): ReadonlySet<number> | undefined {
    if (this.start === this.segments.start) return undefined;
    this.start = this.segments.start;
    const positions = new Set<number>();
    for (const [key, destination] of this.list(UNACKNOWLEDGED_PREFIX)) {
      const position = Number(key);
      if (position >= this.start) continue;
      positions.add(position);
      if (destination !== GIVEN_UP) {
        this.deleted.set(position, destination);
        this.changeCount(destination, 1);
      }
      this.store.setMetadata(UNACKNOWLEDGED_PREFIX + key, undefined);
    }
    return positions;
  }

  remove(position: number): void {
    const destination = this.deleted.get(position);
    if (this.deleted.delete(position)) this.changeCount(destination as string, -1);
    this.store.setMetadata(UNACKNOWLEDGED_PREFIX + position, undefined);
  }

  private changeCount(destination: string, change: 1 | -1): void {
    const key = DELETED_PREFIX + destination;
    const count = Number(this.store.metadata.get(key) ?? 0) + change;
    this.store.setMetadata(key, count > 0 ? String(count) : undefined);
  }

  /** Returns the metadata records whose keys have a prefix, without that prefix. */
  private list(prefix: string): [string, string][] {
    return [...this.store.metadata]
      .filter(([key]) => key.startsWith(prefix))
      .map(([key, value]) => [key.slice(prefix.length), value]);
  }
}
