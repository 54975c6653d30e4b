// The entries of the message log, and the summary by which the log and its storage index an entry.

import type { Content } from '../protocol/content.js';
import { type MessageRumor, messageSize, type RouteRumor } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';

/**
 * An entry of the message log. Code that shows entries to users must read them through log-reader.ts.
 *
 * @typeParam From How the entry refers to a peer. Storage uses the peer's address.
 */
export type LogEntry<From = Peer> = Acceptance<From> &
  (
    | { readonly kind: 'message'; readonly message: LoggedMessage }
    /** A message that repeats a request that is already in the log. Peers receive the message, but users do not. */
    | { readonly kind: 'retry'; readonly message: MessageRumor }
    | { readonly kind: 'gap'; readonly origin: string; readonly gap: SkippedRange }
  );

/**
 * What a node writes to its disk: the log entries and its own route rumors. A route rumor has no position in the log.
 * It is written only so that its ID is not reused after a restart.
 */
export type DurableEntry<From = Peer> =
  LogEntry<From> | (Acceptance<From> & { readonly kind: 'route'; readonly rumor: RouteRumor });

interface Acceptance<From> {
  /** The peer that delivered the message or caused the gap, or undefined if this node published the message. */
  readonly receivedFrom: From | undefined;
  /** Time at which the node appended the entry, in monotonic milliseconds. */
  readonly at: number;
  /**
   * The key of a rumor in the `RetryFilter`, the key of a received private message in the `DuplicateFilter`, or the ID
   * of a sent private message. Set only in a log on a disk.
   */
  readonly requestKey?: number | undefined;
  /** The `idExtension` of a private message that has a `requestKey`. */
  readonly idExtension?: number | undefined;
  /** Number of consecutive route rumors that directly precede the message in its origin. Undefined means 0. */
  readonly routeCount?: number | undefined;
}

/** Anything that a node delivers to its users. */
export type LoggedMessage = MessageRumor | UnnumberedMessage;

/** A private message or a message of simple mode. These messages have no IDs and are not replicated. */
interface UnnumberedMessage {
  readonly kind: 'private' | 'simple';
  readonly origin: string;
  readonly content: Content;
  /** Name of the recipient of a private message. */
  readonly destination: string | undefined;
}

/** A range of one origin's rumors that a node has skipped and will never deliver. */
export interface SkippedRange {
  readonly firstId: number;
  /** The last skipped ID (inclusive). */
  readonly lastId: number;
  /**
   * An `unavailable` gap covers rumors that no reachable neighbor had. A `damaged` gap stands for one unreadable record,
   * and its IDs are 0 if the record had none.
   */
  readonly reason: 'unavailable' | 'damaged';
}

/** The kinds of entries that users see. */
export type LogEntryKind = LoggedMessage['kind'] | 'gap';

/** The kinds by the number that represents them on disk. */
export const ENTRY_KINDS: readonly LogEntryKind[] = ['rumor', 'simple', 'private', 'gap'];

/** The properties of an entry that are needed without its payload. A retry is summarized like any other rumor. */
export interface EntrySummary {
  readonly kind: LogEntryKind | 'route';
  readonly origin: string;
  /** The first rumor ID that the entry accounts for. It differs from `id` only for a gap. */
  readonly firstId: number;
  /** The rumor ID, the last skipped ID of a gap, or 0 for private and simple messages. */
  readonly id: number;
  /** The topic, or an empty string if the entry has none. */
  readonly topic: string;
  /** Number of bytes that count toward the size limit of the log (see `messageSize`). */
  readonly size: number;
  /** Publication time of a message in the default mode, in Unix milliseconds. */
  readonly publishedAt?: number | undefined;
  readonly requestKey?: number | undefined;
  readonly routeCount?: number | undefined;
}

export function summarize(entry: DurableEntry<unknown>): EntrySummary {
  if (entry.kind === 'gap')
    return { kind: 'gap', origin: entry.origin, firstId: entry.gap.firstId, id: entry.gap.lastId, topic: '', size: 0 };
  if (entry.kind === 'route') {
    const { origin, id } = entry.rumor;
    return { kind: 'route', origin, firstId: id, id, topic: '', size: 0 };
  }
  const { message, requestKey, routeCount } = entry;
  const { kind, origin, content } = message;
  const id = message.kind === 'rumor' ? message.id : 0;
  const publishedAt = message.kind === 'rumor' ? message.cluster?.publishedAt : undefined;
  const { topic } = content.attributes;
  return { kind, origin, firstId: id, id, topic, size: messageSize(message), publishedAt, requestKey, routeCount };
}

/** Returns the `EntrySummary.size` of an entry without creating a summary. */
export function entrySize(entry: LogEntry): number {
  return entry.kind === 'gap' ? 0 : messageSize(entry.message);
}
