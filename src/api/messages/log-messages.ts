// Converts log entries to API messages, and applies the message filters of ListMessages and WatchRumors.

import { toTimestamp } from '../../../clients/typescript/src/durations.js';
import { formatAddress } from '../../core/protocol/address.js';
import { NO_ATTRIBUTES } from '../../core/protocol/content.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import { foldText } from '../../core/protocol/fold-text.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { utf8Length } from '../../core/protocol/utf8.js';
import { plainTextRequiredError, validateAttribute } from '../../core/protocol/validation.js';
import type { LogEntryKind, SkippedRange } from '../../core/rumors/log-entry.js';
import { type Gap, GapReason, type MessageFilter, MessageKind, type NodeMessage } from '../../gen/peerster/v1/node.js';
import { type EntryFilter, NO_POSITION, type VisibleEntry } from '../../node/log-reader.js';
import { splitOrigin } from '../../text/origin.js';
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
 * @param wallTime Converts a time on the node's clock to milliseconds since the Unix epoch.
 * @param resumeToken Token that resumes reading after this entry.
 */
export function toMessage(entry: VisibleEntry, wallTime: (at: number) => number, resumeToken: string): NodeMessage {
  const { origin, epoch } = splitOrigin(entry.origin);
  const payload = entry.content?.payload ?? '';
  const isText = typeof payload === 'string';
  const message = {
    kind: KINDS[entry.kind],
    origin,
    epoch,
    id: entry.id,
    text: isText ? payload : '',
    data: isText ? undefined : payload,
    gap: entry.gap && toGap(entry.gap),
    receivedFrom: entry.receivedFrom === undefined ? '' : formatAddress(entry.receivedFrom),
    acceptTime: toTimestamp(wallTime(entry.at)),
    offset: BigInt(entry.position + 1),
    destination: entry.destination ?? '',
    resumeToken,
    node: '',
    bestEffort: entry.position === NO_POSITION,
  };
  return Object.assign(message, entry.content?.attributes ?? NO_ATTRIBUTES);
}

export function toGap({ firstId, lastId, reason }: SkippedRange): Gap {
  return { firstId, lastId, reason: stringToEnum(GapReason, reason) };
}

/**
 * Converts the filter of a request. Throws INVALID_REQUEST if a criterion is invalid or if the criteria contradict
 * each other, and INVALID_STATE for a topic in the course mode.
 */
export function toEntryFilter(filter: MessageFilter | undefined, supportsTopics: boolean): EntryFilter {
  const {
    origin = '',
    conversation = '',
    topic = '',
    textContains = '',
    kind: number = MessageKind.MESSAGE_KIND_UNSPECIFIED,
  } = filter ?? {};
  const kind = toKind(number);
  if (conversation !== '' && kind !== undefined && kind !== 'private')
    throw invalidRequest(
      'filter.conversation applies only to private messages; leave filter.kind unset, or set it to 3 (private)',
    );
  if (topic !== '') {
    if (!supportsTopics) throw plainTextRequiredError();
    validateAttribute('topic', topic);
    if (conversation !== '' || kind === 'private' || kind === 'simple')
      throw invalidRequest('only rumors have topics; remove the topic or the filter for private or simple messages');
  }
  if (utf8Length(textContains) > LIMITS.messageBytes)
    throw invalidRequest(
      `filter.text_contains has ${utf8Length(textContains)} bytes, but a message has at most ${LIMITS.messageBytes}; search for a part of the text`,
    );
  return {
    topic: topic || undefined,
    foldedText: foldText(textContains) || undefined,
    kind: conversation === '' ? kind : 'private',
    origin: origin || undefined,
    conversation: conversation || undefined,
  };
}

function toKind(requested: MessageKind): LogEntryKind | undefined {
  const kind = enumToString(MessageKind, requested);
  if (kind === '' || kind === 'reset' || kind === 'truncated')
    throw invalidRequest(
      `invalid filter.kind value ${requested}: must be 1 (rumor), 2 (simple), 3 (private) or 4 (gap)`,
    );
  return kind === 'unspecified' ? undefined : (kind as LogEntryKind);
}
