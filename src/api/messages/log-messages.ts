import { toTimestamp } from '../../../clients/typescript/src/durations.js';
import { formatAddress } from '../../core/protocol/address.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import type { LogEntry, LogEntryKind } from '../../core/rumors/log.js';
import { type MessageFilter, MessageKind, type NodeMessage } from '../../gen/peerster/v1/node.js';
import { toWord } from './enums.js';

const KINDS: Readonly<Record<LogEntryKind, MessageKind>> = {
  rumor: MessageKind.MESSAGE_KIND_RUMOR,
  simple: MessageKind.MESSAGE_KIND_SIMPLE,
  private: MessageKind.MESSAGE_KIND_PRIVATE,
};

/**
 * The API's message for the entry at a position of the log. `wallTime`: from the node's clock to ms since 1970. `resume_token`: for whoever goes on after it.
 * `epoch`: of its id.
 */
export function toMessage(
  entry: LogEntry,
  position: number,
  wallTime: (at: number) => number,
  resumeToken: string,
  epoch?: number,
): NodeMessage {
  return {
    kind: KINDS[entry.kind],
    origin: entry.origin,
    id: entry.id,
    text: entry.text,
    receivedFrom: entry.receivedFrom === undefined ? '' : formatAddress(entry.receivedFrom),
    acceptTime: toTimestamp(wallTime(entry.at)),
    offset: BigInt(position + 1),
    destination: entry.destination ?? '',
    resumeToken,
    node: '',
    epoch,
  };
}

/** An estimate of a message's encoded bytes; texts outside ASCII may take three times as many. */
export function roughBytes(entry: LogEntry): number {
  return entry.text.length + entry.origin.length + 48;
}

/** A filter of log entries. Each field that is undefined allows all. */
export interface EntryFilter {
  readonly kind: LogEntryKind | undefined;
  readonly origin: string | undefined;
  /** The origin or the destination of a private message. */
  readonly conversation: string | undefined;
}

/** Throws INVALID_REQUEST for a kind that does not exist, and for a conversation that is not of private messages. */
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
  if (kind !== undefined && entry.kind !== kind) return false;
  if (origin !== undefined && entry.origin !== origin) return false;
  return conversation === undefined || entry.origin === conversation || entry.destination === conversation;
}

function toKind(wanted: MessageKind): LogEntryKind | undefined {
  const kind = toWord(MessageKind, wanted);
  if (kind === '')
    throw invalidRequest(`invalid filter.kind value ${wanted}: must be 1 (rumor), 2 (simple) or 3 (private)`);
  return kind === 'unspecified' ? undefined : (kind as LogEntryKind);
}
