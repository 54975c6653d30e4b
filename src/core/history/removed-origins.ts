// Keeps neighbors from sending the origins that this node has removed (T10 in docs/reference/extensions.md).
//
// A node removes an expired or evicted origin from its version vector, and keeps a tombstone with the next ID. To a
// neighbor that still has the origin, the node then looks as if it had never received those rumors.
//
// In the default mode, a node that has removed origins shows this with a `declineToken` in its fingerprints. The token
// is a hash of the node's name and epoch, so that neighbors notice a restart. It is 0 until the first removal,
// and undefined in the course mode. If the version vector of a node with a token omits an origin, a neighbor sends an
// `offer`, and keeps back the rumors of a silent origin. The node replies with a request or a `decline`.

import type { NodeComponents } from '../delivery/components.js';
import type { Delivery } from '../delivery/delivery.js';
import { historyRequest, sendHistory } from '../delivery/statuses.js';
import type { Peer } from '../protocol/context.js';
import { DECLINED_ID, type HistoryRange, type Want, want } from '../protocol/packet.js';
import { isCredible } from './history-offers.js';

/** Requests or declines the offered origins that are absent from this node's version vector. */
export function requestOrDecline(parts: NodeComponents, offers: readonly HistoryRange[], from: Peer): void {
  const { context, mode, rumors, vector } = parts;
  if (!mode.declineToken || !isCredible(parts, from)) return;
  const requests: Want[] = [];
  for (const { origin: name, firstId, nextId } of offers) {
    const known = rumors.find(name);
    // A stored origin is absent from the version vector (not advertised) until its first ID is accepted or skipped.
    const needsRequest = known === undefined ? !rumors.declines(name, nextId) : !known.isAdvertised;
    // If the offer starts after the next ID, the neighbor cannot serve a request. `History` handles that case.
    if (!needsRequest || firstId > rumors.nextIdOf(name)) continue;
    if (rumors.getOrAddOrigin(name, from) !== undefined) requests.push(want(name, rumors.nextIdOf(name)));
  }
  if (requests.length > 0) context.outbox.send(vector.withEntries(requests), from);
  const entries = offers.map(({ origin, nextId }) => want(origin, nextId));
  declineRemoved(parts, entries, from);
}

/** Declines those of a peer's origins that this node has removed, unless the peer has newer rumors of them. */
export function declineRemoved(parts: NodeComponents, entries: readonly Want[], to: Peer): void {
  const { rumors } = parts;
  const offers: HistoryRange[] = [];
  const declines: HistoryRange[] = [];
  for (const { identifier: name, nextId } of entries) {
    if (nextId <= 1 || rumors.find(name) || !rumors.declines(name, nextId)) continue;
    const tombstone = rumors.describeTombstone(name);
    // Suppose that this node removed the origin after ID 9, and that the peer has only IDs 1..5. The peer may have
    // scanned this node's tombstones before the removal, so after a `decline` it would get neither IDs 6..9 nor a gap.
    // A silent origin's tombstone is an offer that starts at ID 10, which makes the peer look for those IDs.
    if (tombstone !== undefined && nextId < tombstone.nextId) offers.push(tombstone);
    else declines.push(historyRequest(name, nextId));
  }
  sendHistory(parts, 'offer', offers, to);
  sendHistory(parts, 'decline', declines, to);
}

/**
 * Declines a removed origin with a Status, because the course mode has no `decline` message. The peer would otherwise
 * repeat its offer after each Status. In the default mode, a node that has removed an origin has a token, so it sends
 * nothing here and declines in `requestOrDecline`.
 */
export function declineInCourseMode({ context, mode, vector }: NodeComponents, origin: string, to: Peer): void {
  if (!mode.declineToken) context.outbox.send(vector.withEntry(want(origin, DECLINED_ID)), to);
}

/** Stops sending an origin that a neighbor has declined. */
export function onDecline({ rumors }: NodeComponents, delivery: Delivery, range: HistoryRange, from: Peer): void {
  const origin = rumors.find(range.origin);
  if (origin !== undefined) delivery.onDeclined(origin, from, range.nextId);
}
