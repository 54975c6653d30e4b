// Lets a long poll wait for the best-effort messages of a watch.
//
// Before a client reads from its stream, it may call ListMessages with `wait_timeout`, which advances virtual time and
// enforces a timeout. Best-effort messages are in no log, so that call cannot find them. The stream therefore counts
// them under its `watch_id`, and the poll returns as soon as the count exceeds what the client has read.

import { invalidRequest } from '../core/protocol/errors.js';
import type { ListMessagesRequest } from '../gen/peerster/v1/node.js';

const MAX_WATCH_ID_LENGTH = 64;

/** The counters of the open watches in this process, by watch ID. */
const counters = new Map<string, BestEffortCounter>();

/** Counts the best-effort messages that one watch has sent or is about to send. */
export class BestEffortCounter {
  private count = 0;
  /** Number of streams that use the counter. A watch of all nodes has one for each node. */
  private streamCount = 0;
  private readonly listeners = new Set<() => void>();

  private constructor(private readonly watchId: string) {}

  /** Returns the counter of a watch, which may have no ID. The caller must call `close`. Throws INVALID_REQUEST. */
  static open(watchId: string): BestEffortCounter {
    if (watchId.length > MAX_WATCH_ID_LENGTH)
      throw invalidRequest(`watch_id is too long: ${watchId.length} characters (limit: ${MAX_WATCH_ID_LENGTH})`);
    const counter = counters.get(watchId) ?? new BestEffortCounter(watchId);
    if (watchId !== '') counters.set(watchId, counter);
    counter.streamCount++;
    return counter;
  }

  /** Returns whether the request has a `watch_id` that belongs to no open WatchRumors stream. */
  static hasEnded({ watchId }: ListMessagesRequest): boolean {
    return watchId !== '' && !counters.has(watchId);
  }

  /** Returns whether the watch that a poll names has best-effort messages that the client has not read. */
  static hasUnread({ watchId, bestEffortCount }: ListMessagesRequest): boolean {
    return (counters.get(watchId)?.count ?? 0) > bestEffortCount;
  }

  /** Calls `listener` whenever `hasEnded` or `hasUnread` may have changed. Returns a function that unregisters it. */
  static onChange({ watchId }: ListMessagesRequest, listener: () => void): () => void {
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
