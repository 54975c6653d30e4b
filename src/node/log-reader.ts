// Reads the message log on behalf of users. The API, the library, the command line and the testbed all show entries
// through this file, which hides retries and applies filters.

import type { Content } from '../core/protocol/content.js';
import { nodeNameOf } from '../core/protocol/epoch.js';
import type { Peer } from '../core/protocol/peer.js';
import type { MessageLog } from '../core/rumors/log.js';
import type { LogEntry, LogEntryKind, SkippedRange } from '../core/rumors/log-entry.js';

/** A message or a gap as users see it. */
export interface VisibleEntry<From = Peer> {
  /** Zero-based position in the log. */
  readonly position: number;
  readonly kind: LogEntryKind;
  readonly origin: string;
  /** The rumor ID, the last skipped ID of a gap, or 0 for private and simple messages. */
  readonly id: number;
  /** Undefined for a gap. */
  readonly content: Content | undefined;
  /** Undefined for a message. */
  readonly gap: SkippedRange | undefined;
  /** Name of the recipient of a private message. */
  readonly destination: string | undefined;
  /** The peer that first delivered the message, or undefined if this node published the message. */
  readonly receivedFrom: From | undefined;
  /** Time at which the node accepted the message, in monotonic milliseconds. */
  readonly at: number;
}

/** Returns an entry as users see it, or undefined if users must not see the entry. */
export function toVisible<From>(entry: LogEntry<From>, position: number): VisibleEntry<From> | undefined {
  const { receivedFrom, at } = entry;
  if (entry.kind === 'retry') return undefined;
  if (entry.kind === 'gap') {
    const { kind, origin, gap } = entry;
    return {
      position,
      kind,
      origin,
      id: gap.lastId,
      content: undefined,
      gap,
      destination: undefined,
      receivedFrom,
      at,
    };
  }
  const { message } = entry;
  const { kind, origin, content } = message;
  const id = message.kind === 'rumor' ? message.id : 0;
  const destination = message.kind === 'rumor' ? undefined : message.destination;
  return { position, kind, origin, id, content, gap: undefined, destination, receivedFrom, at };
}

/** A filter for log entries. An undefined field matches every entry. */
export interface EntryFilter {
  /** The kind `rumor` also matches gaps. */
  readonly kind?: LogEntryKind | undefined;
  /** A node name, which matches all epochs of that node. */
  readonly origin?: string | undefined;
  /** If set, matches only the private messages that were sent by or to the node with this name. */
  readonly conversation?: string | undefined;
  /** If set, matches only the rumors with this topic, and gaps, which may hide such rumors. */
  readonly topic?: string | undefined;
}

/** Returns the entry at a position if users may see it and it matches the filter. Throws like `MessageLog.at`. */
export function readEntry(log: MessageLog, position: number, filter?: EntryFilter): VisibleEntry | undefined {
  const entry = toVisible(log.at(position), position);
  return entry === undefined || filter === undefined || matches(entry, filter) ? entry : undefined;
}

function matches(entry: VisibleEntry, { kind, origin, conversation, topic }: EntryFilter): boolean {
  if (topic !== undefined && entry.content !== undefined && entry.content.attributes.topic !== topic) return false;
  if (kind !== undefined && entry.kind !== kind && !(kind === 'rumor' && entry.kind === 'gap')) return false;
  if (origin !== undefined && nodeNameOf(entry.origin) !== origin) return false;
  return conversation === undefined || entry.origin === conversation || entry.destination === conversation;
}

/** Limits on a single read of the log. */
export interface ReadLimits {
  /** Maximum number of entries to return. */
  readonly messages: number;
  /** The read ends once the `responseSize` of the returned entries has reached this many bytes. */
  readonly bytes: number;
  /** Maximum number of entries to scan, whether or not they match the filter. */
  readonly entries: number;
}

export interface LogPage {
  readonly found: readonly VisibleEntry[];
  /** The position at which the next read continues. */
  readonly position: number;
  /** Whether unscanned entries remain. */
  readonly hasMore: boolean;
}

/** Scans the log from `start` until a limit is reached. Throws RESUME_TOKEN_EXPIRED if an entry has been evicted. */
export function readLog(
  log: MessageLog,
  start: number,
  filter: EntryFilter,
  limits: ReadLimits,
  isBackward = false,
): LogPage {
  const seek = (from: number): number => (isBackward ? log.seekBack(from, filter) : log.seek(from, filter));
  const found: VisibleEntry[] = [];
  let bytes = 0;
  let position = seek(start);
  const hasMore = (): boolean => (isBackward ? position >= log.oldest : position < log.end);
  for (
    let scanned = 0;
    hasMore() && scanned < limits.entries && found.length < limits.messages && bytes < limits.bytes;
    scanned++
  ) {
    const entry = readEntry(log, position, filter);
    if (entry !== undefined) {
      found.push(entry);
      bytes += responseSize(entry);
    }
    position = seek(position + (isBackward ? -1 : 1));
  }
  return { found, position, hasMore: hasMore() };
}

/** Approximate size of the IDs, times and tokens that accompany a message in an API response, in bytes. */
const RESPONSE_OVERHEAD_BYTES = 48;

/** Estimates how many bytes an entry takes in an API response. */
function responseSize({ content, origin }: VisibleEntry): number {
  return (content?.size ?? 0) + origin.length + RESPONSE_OVERHEAD_BYTES;
}
