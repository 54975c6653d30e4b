// Converts log entries to API messages, and applies the message filters of ListMessages and WatchRumors.

import { toTimestamp } from '../../../clients/typescript/src/durations.js';
import { formatAddress } from '../../core/protocol/address.js';
import { nodeNameOf, splitOrigin } from '../../core/protocol/epoch.js';
import { invalidRequest } from '../../core/protocol/errors.js';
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
 * @param epoch Epoch of the rumor's ID outside a cluster, if known.
 */
export function toMessage(
  entry: LogEntry,
  position: number,
  wallTime: (at: number) => number,
  resumeToken: string,
  epoch?: string,
): NodeMessage {
  const gap = gapOf(entry);
  return {
    kind: KINDS[entry.kind],
    epoch,
    ...splitOrigin(entry.origin),
    id: entry.id,
    text: gap === undefined ? entry.text : '',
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
  return entry.text.length + entry.origin.length + 48;
}

/** A filter for log entries. An undefined field matches every entry. */
export interface EntryFilter {
  readonly kind: LogEntryKind | undefined;
  readonly origin: string | undefined;
  /** If set, matches only the private messages that were sent by or to the node with this name. */
  readonly conversation: string | undefined;
}

/**
 * Converts the filter of a request. Throws INVALID_REQUEST if the kind is unknown, or if `conversation` is combined
 * with a kind other than private.
 */
export function toEntryFilter(filter: MessageFilter | undefined): EntryFilter {
  const { origin = '', conversation = '', kind: number = MessageKind.MESSAGE_KIND_UNSPECIFIED } = filter ?? {};
  const kind = toKind(number);
  if (conversation !== '' && kind !== undefined && kind !== 'private')
    throw invalidRequest(
      'filter.conversation applies only to private messages; leave filter.kind unset, or set it to 3 (private)',
    );
  return {
    kind: conversation === '' ? kind : 'private',
    origin: origin || undefined,
    conversation: conversation || undefined,
  };
}

export function matchesFilter(entry: LogEntry, { kind, origin, conversation }: EntryFilter): boolean {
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
