// Converts log entries to API messages, and applies the message filters of ListMessages and WatchRumors.

import { toTimestamp } from '../../../clients/typescript/src/durations.js';
import { formatAddress } from '../../core/protocol/address.js';
import { toPublicContent } from '../../core/protocol/content.js';
import { nodeNameOf, splitOrigin } from '../../core/protocol/epoch.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import { clusterRequiredError, validateTopic } from '../../core/protocol/validation.js';
import { gapOf, type LogEntry, type LogEntryKind, type SkippedRange } from '../../core/rumors/log.js';
import { type Gap, GapReason, type MessageFilter, MessageKind, type NodeMessage } from '../../gen/peerster/v1/node.js';
import { enumToString, stringToEnum } from './enums.js';

const KINDS: Readonly<Record<LogEntryKind, MessageKind>> = {
  rumor: MessageKind.MESSAGE_KIND_RUMOR,
  simple: MessageKind.MESSAGE_KIND_SIMPLE,
  private: MessageKind.MESSAGE_KIND_PRIVATE,
  gap: MessageKind.MESSAGE_KIND_GAP,
};

/**
 * Converts a log entry to a NodeMessage.
 *
 * @param position Zero-based position of the entry in the log.
 * @param wallTime Converts a time on the node's clock to milliseconds since the Unix epoch.
 * @param resumeToken Token that resumes reading after this entry.
 */
export function toMessage(
  entry: LogEntry,
  position: number,
  wallTime: (at: number) => number,
  resumeToken: string,
): NodeMessage {
  const gap = gapOf(entry);
  const { text, data, topic } = toPublicContent(entry);
  return {
    kind: KINDS[entry.kind],
    ...splitOrigin(entry.origin),
    id: entry.id,
    text: gap === undefined ? text : '',
    data,
    topic,
    gap: gap && toGap(gap),
    receivedFrom: entry.receivedFrom === undefined ? '' : formatAddress(entry.receivedFrom),
    acceptTime: toTimestamp(wallTime(entry.at)),
    offset: BigInt(position + 1),
    destination: entry.destination ?? '',
    resumeToken,
    node: '',
  };
}

export function toGap({ firstId, lastId, reason }: SkippedRange): Gap {
  return { firstId, lastId, reason: stringToEnum(GapReason, reason) };
}

/**
 * Estimates the encoded size of a message, in bytes. For non-ASCII text, the actual size can be up to three times the
 * estimate.
 */
export function estimateMessageBytes(entry: LogEntry): number {
  return entry.text.length + (entry.cluster?.topic?.length ?? 0) + entry.origin.length + 48;
}

/** A filter for log entries. An undefined field matches every entry. */
export interface EntryFilter {
  readonly kind: LogEntryKind | undefined;
  readonly origin: string | undefined;
  /** If set, matches only the private messages that were sent by or to the node with this name. */
  readonly conversation: string | undefined;
  /** If set, matches only the rumors with this topic, and gaps, which may hide such rumors. */
  readonly topic: string | undefined;
}

/**
 * Converts the filter of a request. Throws INVALID_REQUEST if the kind or the topic is invalid or if the criteria
 * contradict each other, and INVALID_STATE for a topic outside a cluster.
 */
export function toEntryFilter(filter: MessageFilter | undefined, isInCluster: boolean): EntryFilter {
  const {
    origin = '',
    conversation = '',
    topic = '',
    kind: number = MessageKind.MESSAGE_KIND_UNSPECIFIED,
  } = filter ?? {};
  const kind = toKind(number);
  if (conversation !== '' && kind !== undefined && kind !== 'private')
    throw invalidRequest(
      'filter.conversation applies only to private messages; leave filter.kind unset, or set it to 3 (private)',
    );
  if (topic !== '') {
    if (!isInCluster) throw clusterRequiredError();
    validateTopic(topic);
    if (conversation !== '' || kind === 'private' || kind === 'simple')
      throw invalidRequest('only rumors have topics; remove the topic or the filter for private or simple messages');
  }
  return {
    topic: topic || undefined,
    kind: conversation === '' ? kind : 'private',
    origin: origin || undefined,
    conversation: conversation || undefined,
  };
}

export function matchesFilter(entry: LogEntry, { kind, origin, conversation, topic }: EntryFilter): boolean {
  if (topic !== undefined && entry.cluster?.topic !== topic && entry.kind !== 'gap') return false;
  if (kind !== undefined && entry.kind !== kind && !(kind === 'rumor' && entry.kind === 'gap')) return false;
  if (entry.isRetry === true || (origin !== undefined && nodeNameOf(entry.origin) !== origin)) return false;
  return conversation === undefined || entry.origin === conversation || entry.destination === conversation;
}

function toKind(requested: MessageKind): LogEntryKind | undefined {
  const kind = enumToString(MessageKind, requested);
  if (kind === '')
    throw invalidRequest(
      `invalid filter.kind value ${requested}: must be 1 (rumor), 2 (simple), 3 (private) or 4 (gap)`,
    );
  return kind === 'unspecified' ? undefined : (kind as LogEntryKind);
}
