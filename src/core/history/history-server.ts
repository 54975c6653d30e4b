// Answers the history requests of other nodes (H2 in docs/reference/extensions.md). These functions keep no state. See
// history.ts for the requesting side and an example.
//
//   Request  Reply
//   query    An `offer`, followed by the rumors from the requested ID on if this node has that ID.
//   fetch    A `start`, followed by the rumors from the requested ID or from the history start, whichever is higher.
//   list     A Status with one page of the version vector (see startup-check.ts).
//   scan     One page of `tombstones` (see tombstone-scanner.ts).
//
// A page can be much larger than its request, whose address may be spoofed, so an unvalidated peer gets no page.
//
// A neighbor that asks about many origins could cause a burst of replies. Offers, starts and tombstones therefore go
// through the queue of the neighbor's sender (`queues`, which `sendHistory` uses too), where the congestion window
// applies. The Status for a `list` leaves at once. So does the reply to a non-neighbor, which has no sender.

import type { NodeComponents } from '../delivery/components.js';
import type { Delivery } from '../delivery/delivery.js';
import { covers, describeHistory, sendHistory } from '../delivery/statuses.js';
import type { Peer } from '../protocol/context.js';
import { type HistoryRange, historyPacket, MAX_HISTORY_RANGES } from '../protocol/packet.js';

export function answerQuery(
  parts: NodeComponents,
  delivery: Delivery,
  requests: readonly HistoryRange[],
  from: Peer,
): void {
  const ranges = requests.map(({ origin, firstId }) => describeHistory(parts, origin, firstId, from));
  sendHistory(parts, 'offer', ranges, from);
  for (const [index, { origin, firstId }] of requests.entries())
    if (covers(ranges[index] as HistoryRange, firstId)) delivery.sendFrom(origin, firstId, from);
}

/**
 * Answers the query of a member search (history-search.ts) from a node that is not a neighbor. The reply has no rumors
 * and is hardly larger than the query. It is useless for an amplification attack, so the address need not be validated.
 */
export function answerNonNeighborQuery(parts: NodeComponents, requests: readonly HistoryRange[], from: Peer): void {
  const offers = requests.map(({ origin, firstId }) => describeHistory(parts, origin, firstId, from));
  parts.sendDirectly(historyPacket('offer', offers, parts.vector.capabilities), from);
}

export function answerFetch(parts: NodeComponents, delivery: Delivery, request: HistoryRange, from: Peer): void {
  const { origin: name, firstId: wantedId } = request;
  const range = describeHistory(parts, name, wantedId, from);
  const origin = parts.rumors.find(name);
  // This node's copy of the wanted rumor is damaged, and `HoleRepair` is looking for another copy. A `start` would
  // allow the peer to skip a rumor that this node may be able to send in a moment, so the reply is an `offer`.
  if (origin?.holes?.find(wantedId)?.kind === 'damaged') return sendHistory(parts, 'offer', [range], from);
  sendHistory(parts, 'start', [range], from);
  const firstId = Math.max(wantedId, range.firstId);
  if (origin === undefined || firstId >= range.nextId) return;
  // The peer repeats its fetch until it skips. It could not accept the rumors that followed an earlier `start`, so they
  // must not count as sent.
  delivery.forgetSent(origin, from);
  delivery.sendFrom(name, firstId, from);
}

export function answerList({ context, peers, settings, vector }: NodeComponents, after: string, from: Peer): void {
  if (peers.isUnvalidated(from)) return;
  context.outbox.send(vector.part(after, undefined, settings.maxStatusPartBytes), from);
}

export function answerScan({ peers, queues, rumors, vector }: NodeComponents, after: string, from: Peer): void {
  if (peers.isUnvalidated(from)) return;
  const ranges = rumors.listTombstones(after, MAX_HISTORY_RANGES);
  queues.enqueue(historyPacket('tombstones', ranges, vector.capabilities, after), from);
}
