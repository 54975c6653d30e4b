// Builds the WatchRumors responses that carry messages, and shares them between watchers.
//
// A response depends only on the log, the filter and the position at which it starts. Recent responses are cached under
// that key. Watchers that are up to date all wake at the same position, so a message is read and encoded once per
// filter, however many watchers there are.

import { LIMITS } from '../core/protocol/limits.js';
import type { MessageLog } from '../core/rumors/log.js';
import { type EntryFilter, type ReadProgress, scanLog } from '../node/log-reader.js';
import { encodeBatchResponse, type MessageContext } from './messages/batch-response.js';
import { encodeResumeTokenAfterPage } from './messages/resume-token.js';

/** The parts of a `ServiceContext` from which responses are built. */
interface MessageSource extends MessageContext {
  readonly log: MessageLog;
}

/** The result of one read of the log for a watcher. */
interface WatchRead extends ReadProgress {
  /** The encoded response. Undefined if no scanned entry matched, even though unscanned entries may remain. */
  readonly response: Uint8Array | undefined;
  /** Whether the read stopped at a limit. If so, entries that are appended later cannot extend the response. */
  readonly isFull: boolean;
  /** The incarnation of the log, which is part of every resume token. */
  readonly incarnation: string;
}

/** Maximum number of cached reads in this process, each of which has about `LIMITS.batchBytes` at most. */
const MAX_CACHED_READS = 64;

/** Number of watchers in this process above which responses are smaller, because each stalled watcher holds one. */
const MAX_WATCHERS_WITH_FULL_BATCHES = 32;
/** Size of those responses, as a fraction of the limits. */
const SMALL_BATCH_FRACTION = 1 / 4;

/** Cost of sending a cached response, as a fraction of the cost of a new response. */
const COPY_COST_FRACTION = 1 / 4;

/** The cached reads of all groups, oldest first, each with a function that removes it from its group. */
const cachedReads = new Map<WatchRead, () => void>();

let processWatcherCount = 0;

/** The watchers of one node, grouped by filter. */
export class WatchGroups {
  private readonly groups = new Map<string, WatchGroup>();

  constructor(private readonly source: MessageSource) {}

  /** Adds a watcher to the group for its filter. The caller must call `leave` on the group when the watch ends. */
  join(filter: EntryFilter): WatchGroup {
    const key = JSON.stringify(filter);
    const group = this.groups.get(key) ?? new WatchGroup(this.source, filter, () => this.groups.delete(key));
    this.groups.set(key, group);
    group.join();
    return group;
  }
}

/** The watchers that have the same filter. */
class WatchGroup {
  private watcherCount = 0;
  /** Recent reads, by start position. Empty while the group has a single watcher. */
  private readonly cache = new Map<number, WatchRead>();

  constructor(
    private readonly source: MessageSource,
    private readonly filter: EntryFilter,
    private readonly onEmpty: () => void,
  ) {}

  join(): void {
    this.watcherCount++;
    // Responses are smaller from this watcher on, because each stalled watcher holds one in memory. Drop the cached
    // responses, which may still have the full size.
    if (processWatcherCount++ === MAX_WATCHERS_WITH_FULL_BATCHES) for (const forget of cachedReads.values()) forget();
  }

  leave(): void {
    processWatcherCount--;
    if (--this.watcherCount <= 1) for (const position of this.cache.keys()) this.forget(position);
    if (this.watcherCount === 0) this.onEmpty();
  }

  /**
   * Returns the messages that are ready at a position, up to the batch limits. Throws RESUME_TOKEN_EXPIRED.
   *
   * @param end Position before which this watcher must stop. Such a read is not shared.
   */
  read(position: number, end?: number): WatchRead {
    if (end !== undefined) return this.readUncached(position, end);
    const { log, incarnation } = this.source;
    const cached = this.cache.get(position);
    if (cached?.incarnation === incarnation && (cached.isFull || cached.position === log.end)) return cached;
    const read = this.readUncached(position);
    if (this.watcherCount > 1 && read.position > position) this.remember(position, read);
    return read;
  }

  private remember(position: number, read: WatchRead): void {
    // The next entry may have been loaded by the time another watcher gets this read, so the copy is not marked as
    // blocked. That watcher encodes nothing, so it is charged only a fraction of the bytes against the work budget.
    const shared = { ...read, isBlocked: false, bytes: read.bytes * COPY_COST_FRACTION };
    this.forget(position);
    this.cache.set(position, shared);
    cachedReads.set(shared, () => this.forget(position));
    if (cachedReads.size > MAX_CACHED_READS) cachedReads.values().next().value?.();
  }

  private forget(position: number): void {
    const read = this.cache.get(position);
    if (read !== undefined) cachedReads.delete(read);
    this.cache.delete(position);
  }

  private readUncached(position: number, end?: number): WatchRead {
    const { log, incarnation } = this.source;
    const fraction = processWatcherCount > MAX_WATCHERS_WITH_FULL_BATCHES ? SMALL_BATCH_FRACTION : 1;
    const [batchMessages, batchBytes] = [fraction * LIMITS.batchMessages, fraction * LIMITS.batchBytes];
    // A backlog is split at multiples of the batch size, so that watchers that have fallen behind at different
    // positions reach a common position and share responses again.
    const misalignment = log.end - position > batchMessages ? position % batchMessages : 0;
    const page = scanLog(log, position, {
      filter: this.filter,
      end,
      messages: batchMessages - misalignment,
      bytes: batchBytes,
    });
    const { found, bytes, isBlocked, hasMore: isFull } = page;
    const token = encodeResumeTokenAfterPage(log, incarnation, page);
    const response = found.length === 0 ? undefined : encodeBatchResponse(found, token, this.source);
    return { response, position: page.position, bytes, isBlocked, isFull, incarnation };
  }
}
