// Lets a long poll in virtual time wait for the best-effort messages of a watch.
//
// Before a client reads from its stream, it may call ListMessages with `wait_timeout`, which advances virtual time and
// enforces a timeout. Best-effort messages are in no log, so that call cannot find them. The stream therefore counts
// them under its watch ID, and the poll returns as soon as the count exceeds what the client has read.

import type { CallContext } from 'nice-grpc-common';
import { WATCH_METADATA_KEY } from '../../clients/typescript/src/watch-metadata.js';
import { invalidRequest } from '../core/protocol/errors.js';

/** A WatchRumors stream, and the number of best-effort messages that the client has read from it. */
export interface WatchPosition {
  /** Empty if the call names no stream. */
  readonly watchId: string;
  readonly bestEffortCount: number;
}

/** Parses the `peerster-watch` metadata of a call. Throws INVALID_REQUEST. */
export function readWatchPosition({ metadata }: CallContext): WatchPosition {
  const value = metadata.get(WATCH_METADATA_KEY) ?? '';
  const [, watchId, count = 0] = /^([a-z\d-]{0,64})(?::(\d+))?$/i.exec(value) ?? [];
  if (watchId !== undefined) return { watchId, bestEffortCount: Number(count) };
  throw invalidRequest(
    `invalid ${WATCH_METADATA_KEY} metadata "${value}": must be ID or ID:COUNT, with an ID of up to 64 letters, digits and hyphens`,
  );
}

/** The counters of the open watches in this process, by watch ID. */
const counters = new Map<string, BestEffortCounter>();

/** Counts the best-effort messages that one watch has sent or is about to send. */
export class BestEffortCounter {
  // oxlint-disable-next-line no-unused-private-class-members -- `hasUnread` reads the field.
  private count = 0;
  /** Number of streams that use the counter. A watch of all nodes has one for each node. */
  private streamCount = 0;
  private readonly listeners = new Set<() => void>();

  private constructor(private readonly watchId: string) {}

  /** Returns the counter of a watch, which may have no ID. The caller must call `close`. */
  static open({ watchId }: WatchPosition): BestEffortCounter {
    const counter = counters.get(watchId) ?? new BestEffortCounter(watchId);
    if (watchId !== '') counters.set(watchId, counter);
    counter.streamCount++;
    return counter;
  }

  /** Returns whether a poll has a watch ID that belongs to no open WatchRumors stream. */
  static hasEnded({ watchId }: WatchPosition): boolean {
    return watchId !== '' && !counters.has(watchId);
  }

  /** Returns whether the watch that a poll names has best-effort messages that the client has not read. */
  static hasUnread({ watchId, bestEffortCount }: WatchPosition): boolean {
    return (counters.get(watchId)?.count ?? 0) > bestEffortCount;
  }

  /** Calls `listener` whenever `hasEnded` or `hasUnread` may have changed. Returns a function that unregisters it. */
  static onChange({ watchId }: WatchPosition, listener: () => void): () => void {
    const listeners = counters.get(watchId)?.listeners;
    listeners?.add(listener);
    return () => void listeners?.delete(listener);
  }

  add(count: number): void {
    this.count += count;
    for (const listener of this.listeners) listener();
  }

  /** Ends one stream. `unsentCount` is the number of counted messages that the stream will never send. */
  close(unsentCount = 0): void {
    if (--this.streamCount === 0) counters.delete(this.watchId);
    this.add(-unsentCount);
  }
}
