// Converts node events to the API's TraceEvent messages.

import { toTimestamp } from '../../../clients/typescript/src/durations.js';
import { formatAddress } from '../../core/protocol/address.js';
import { toPublicContent } from '../../core/protocol/content.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import {
  EVENT_KINDS,
  type EventKind,
  type Match,
  type NodeEvent,
  type SearchEndReason,
} from '../../core/protocol/events.js';
import { isBestEffort, type PrivateMessage, type Rumor, type Want } from '../../core/protocol/packet.js';
import {
  SearchEndReason as ApiEndReason,
  EventKind as ApiKind,
  type SearchMatch,
  TraceEvent,
  type VersionVectorEntry,
} from '../../gen/peerster/v1/node.js';
import { splitOrigin } from '../../text/origin.js';
import { stringToEnum } from './enums.js';
import { toGap } from './log-messages.js';

/** Maps each event kind to its protobuf enum value. */
export const API_EVENT_KINDS = Object.fromEntries(
  EVENT_KINDS.map((kind) => [kind, stringToEnum(ApiKind, kind)]),
) as Readonly<Record<EventKind, ApiKind>>;

/**
 * Converts the protobuf EventKind values in a request to the set of internal event kinds that they select. An empty
 * list selects all kinds. Throws INVALID_REQUEST if a value is unknown.
 */
export function toEventKinds(requested: readonly ApiKind[]): ReadonlySet<EventKind> {
  const kinds = requested.map((number) => {
    const kind = EVENT_KINDS.find((candidate) => API_EVENT_KINDS[candidate] === number);
    if (kind === undefined) throw invalidRequest(`invalid kinds value ${number}: must be an EventKind`);
    return kind;
  });
  return new Set(kinds.length === 0 ? EVENT_KINDS : kinds);
}

type Details = Parameters<typeof TraceEvent.fromPartial>[0];

const DETAILS: { readonly [K in EventKind]: (event: Extract<NodeEvent, { kind: K }>) => Details } = {
  client: ({ content, destination = '', bestEffortId }) => ({
    ...toPublicContent(content),
    destination,
    ...(bestEffortId !== undefined && { bestEffort: true, id: bestEffortId }),
  }),
  simple: ({ from, message }) => ({ peer: formatAddress(from), origin: message.originalName, text: message.contents }),
  rumor: (event) => ({ peer: formatAddress(event.from), ...rumorDetails(event), accepted: event.isNew }),
  released: (event) => ({ peer: formatAddress(event.from), ...rumorDetails(event), accepted: true }),
  collision: (event) => ({ peer: formatAddress(event.from), ...rumorDetails(event) }),
  'name-conflict': (event) => ({ peer: formatAddress(event.from), ...rumorDetails(event) }),
  mongering: (event) => ({ peer: formatAddress(event.to), ...rumorDetails(event) }),
  coin: (event) => ({
    peer: event.to === undefined ? '' : formatAddress(event.to),
    ...rumorDetails(event),
    heads: event.heads,
  }),
  status: ({ from, status }) => ({ peer: formatAddress(from), versionVector: status.want.map(toVersionVectorEntry) }),
  'in-sync': (event) => ({ peer: formatAddress(event.with) }),
  route: (event) => ({ peer: formatAddress(event.nextHop), ...rumorDetails(event) }),
  'route-repair': ({ destination, step, nextHop }) => ({
    peer: nextHop === undefined ? '' : formatAddress(nextHop),
    destination,
    reason: step,
  }),
  private: ({ from, message }) => ({ peer: formatAddress(from), ...privateDetails(message) }),
  downloading: ({ file, metahash, chunk, from }) => ({ fileName: file, metahash, chunk: BigInt(chunk), origin: from }),
  reconstructed: ({ file, metahash }) => ({ fileName: file, metahash }),
  'download-failed': ({ file, metahash, code, message }) => ({ fileName: file, metahash, reason: code, text: message }),
  found: ({ match }) => ({ origin: match.node, found: toSearchMatch(match) }),
  'search-finished': ({ search }) => ({ searchId: search }),
  'search-ended': ({ search, reason }) => ({ searchId: search, searchEndReason: toSearchEndReason(reason) }),
  'peer-discovered': ({ peer }) => ({ peer: formatAddress(peer) }),
  'peer-removed': ({ peer }) => ({ peer: formatAddress(peer) }),
  gap: (event) => ({ ...splitOrigin(event.origin), gap: toGap({ ...event, reason: 'unavailable' }) }),
  member: ({ member, reason }) => ({ origin: member.name, epoch: member.epoch, text: member.address, reason }),
  'join-refused': ({ reason, address }) => ({ reason, text: address }),
  dropped: ({ from, reason, bytes, message }) => ({
    peer: formatAddress(from),
    reason,
    sizeBytes: bytes,
    ...(message && privateDetails(message)),
  }),
};

/** Converts a node event to a TraceEvent. `at` is the time of the event, in milliseconds since the Unix epoch. */
export function toTraceEvent(event: NodeEvent, at: number): TraceEvent {
  return TraceEvent.fromPartial({ kind: API_EVENT_KINDS[event.kind], time: toTimestamp(at), ...toEventDetails(event) });
}

/** Returns the TraceEvent fields that are specific to the event's kind, which excludes `kind` and `time`. */
export function toEventDetails(event: NodeEvent): Details {
  const details = DETAILS[event.kind] as (event: NodeEvent) => Details;
  return details(event);
}

export function toVersionVectorEntry({ identifier, nextId }: Want): VersionVectorEntry {
  return { ...splitOrigin(identifier), lastId: Math.max(0, nextId - 1) };
}

export function toSearchEndReason(reason: SearchEndReason): ApiEndReason {
  return stringToEnum(ApiEndReason, reason);
}

export function toSearchMatch({ fileName, metahash, node, chunks, chunkCount }: Match): SearchMatch {
  return { fileName, metahash, node, chunks: [...chunks], chunkCount: BigInt(chunkCount) };
}

function privateDetails(message: PrivateMessage): Details {
  const { origin, id, text, data, destination, hopLimit } = message;
  const payload = data === undefined ? { text } : { data };
  return { origin, ...payload, hopLimit, ...(isBestEffort(message) && { bestEffort: true, id, destination }) };
}

function rumorDetails({ rumor }: { rumor: Rumor }): Details {
  return { ...splitOrigin(rumor.origin), id: rumor.id, ...toPublicContent(rumor.content) };
}
