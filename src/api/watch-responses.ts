// Builds the WatchRumors responses that carry messages, and shares them between watchers.
//
// A response depends only on the log, the filter and the position at which it starts. Watchers with the same filter
// form a group, whose recent responses are cached by that position. Watchers that are up to date all wake at the same
// position, so a message is read and encoded once, however many of them there are.

import { setBounded } from '../core/collections.js';
import { LIMITS } from '../core/protocol/limits.js';
import type { MessageLog } from '../core/rumors/log.js';
import { type EntryFilter, readLog } from '../node/log-reader.js';
import { encodeBatchResponse, type MessageContext } from './messages/batch-response.js';
import { encodeResumeToken, encodeResumeTokenAfter } from './messages/resume-token.js';

/** The parts of a `ServiceContext` from which responses are built. */
interface MessageSource extends MessageContext {
  readonly log: MessageLog;
}

/** The result of one read of the log for a watcher. */
interface WatchRead {
  /** The encoded response. Undefined if no scanned entry matched, even though unscanned entries may remain. */
  readonly response: Uint8Array | undefined;
  /** The position at which the next read starts. */
  readonly next: number;
  /** Whether the read stopped at a limit. If so, entries that are appended later cannot extend the response. */
  readonly isFull: boolean;
  /** The incarnation of the log, which is part of every resume token. */
  readonly incarnation: string;
}

/** Maximum number of entries to scan per read, so that a filter that matches few messages does not delay other calls. */
const MAX_SCANNED_ENTRIES = 8_192;

/** Number of cached reads per group. It is twice the number of responses that the stream of one watcher buffers. */
const MAX_CACHED_READS = 32;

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
  }

  leave(): void {
    if (--this.watcherCount <= 1) this.cache.clear();
    if (this.watcherCount === 0) this.onEmpty();
  }

  /** Returns the messages that are ready at a position, up to the batch limits. Throws RESUME_TOKEN_EXPIRED. */
  read(position: number): WatchRead {
    const { log, incarnation } = this.source;
    const cached = this.cache.get(position);
    if (cached?.incarnation === incarnation && (cached.isFull || cached.next === log.end)) return cached;
    const read = this.readUncached(position);
    if (this.watcherCount > 1) setBounded(this.cache, position, read, MAX_CACHED_READS);
    return read;
  }

  private readUncached(position: number): WatchRead {
    const { log, incarnation } = this.source;
    const { batchMessages, batchBytes } = LIMITS;
    // A backlog is split at multiples of the batch size, so that watchers that have fallen behind at different
    // positions reach a common position and share responses again.
    const misalignment = log.end - position > batchMessages ? position % batchMessages : 0;
    const limits = { messages: batchMessages - misalignment, bytes: batchBytes, entries: MAX_SCANNED_ENTRIES };
    const { found, position: next, hasMore: isFull } = readLog(log, position, this.filter, limits);
    const last = found.at(-1);
    if (last === undefined) return { response: undefined, next, isFull, incarnation };
    const token =
      last.position + 1 === next
        ? encodeResumeTokenAfter(last, incarnation)
        : encodeResumeToken(log, incarnation, next);
    return { response: encodeBatchResponse(found, token, this.source), next, isFull, incarnation };
  }
}
