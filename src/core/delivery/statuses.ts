// Helpers that decide what may be sent to a particular peer, given its dialect, capabilities and amplification budget.

import { MAX_STATUS_PING_BYTES } from '../peers/amplification-limiter.js';
import type { Peer } from '../protocol/context.js';
import {
  Capability,
  type HistoryMessage,
  type HistoryRange,
  historyPacket,
  type IdRange,
  MAX_HISTORY_RANGES,
  type Rumor,
  type Status,
  type StatusContent,
} from '../protocol/packet.js';
import type { Origin } from '../rumors/origin.js';
import type { NodeComponents } from './components.js';

/**
 * Returns the version vector as a Status that any peer can read. If the vector must be truncated, the origins in
 * `first` take priority.
 */
export function fullStatusFor(parts: NodeComponents, peer: Peer, first: readonly Origin[] = []): Status {
  return parts.mode.statusFor(peer, first, maxStatusBytesFor(parts, peer));
}

/**
 * Returns an address challenge if one is due, and otherwise a poll. A peer that supports extensions replies
 * immediately, which reveals its capabilities. Other implementations see only the version vector (X11 in
 * docs/reference/extensions.md).
 */
export function challengeStatusFor(parts: NodeComponents, peer: Peer): StatusContent {
  const status = fullStatusFor(parts, peer);
  const challenge = parts.peers.challengeFor(peer);
  return challenge === undefined ? { kind: 'poll', status } : { kind: 'challenge', challenge, status };
}

/** An origin on which a peer is behind, and the first ID that the peer is missing. */
export interface MissingRange {
  readonly origin: Origin;
  readonly from: number;
}

/** Returns the first unbroken range of IDs that can be sent to a peer and ends after `wantedId`, or else the last one. */
export function sendableRange({ mode, peers }: NodeComponents, origin: Origin, wantedId: number, peer: Peer): IdRange {
  const retained = { from: origin.firstOfferedId, to: mode.nextIdFor(peer, origin) };
  if (origin.holes === undefined) return retained;
  const canSkip = peers.hasCapability(peer, Capability.history) || !peers.areCapabilitiesKnown(peer);
  return origin.holes.findRange(
    retained,
    wantedId,
    origin.sendsPlaceholders ? (canSkip ? ['lost'] : ['lost', 'abandoned', 'unknown']) : [],
  );
}

/** Returns the IDs of an origin that this node can send to a peer that wants the rumors from `wantedId` on. */
export function describeHistory(parts: NodeComponents, name: string, wantedId: number, peer: Peer): HistoryRange {
  const tombstone = parts.rumors.describeTombstone(name);
  if (tombstone !== undefined) return tombstone;
  const origin = parts.rumors.find(name);
  const { from, to } = origin === undefined ? { from: 1, to: 1 } : sendableRange(parts, origin, wantedId, peer);
  const publishedAt = origin && parts.mode.publishedAtOf?.(origin);
  return { origin: name, firstId: from, nextId: Math.max(from, to), publishedAt, ...(origin?.holes && { wantedId }) };
}

export function covers({ firstId, nextId }: HistoryRange, id: number): boolean {
  return firstId <= id && id < nextId;
}

/**
 * Returns whether an offer shows what the neighbor has from `id` on. A node with holes offers one unbroken range per
 * request, and repeats the requested ID in `wantedId`. Its offer for another ID may omit the range that contains `id`.
 */
export function describes({ wantedId, firstId, nextId }: HistoryRange, id: number): boolean {
  return wantedId === undefined || wantedId === id || (Math.min(wantedId, firstId) <= id && id < nextId);
}

/**
 * Tells a peer where this node's history continues, for origins whose next rumor this node cannot send (H1). If there
 * are too many origins for one packet, a random contiguous range of them is chosen.
 */
export function offerHistory(parts: NodeComponents, missing: readonly MissingRange[], peer: Peer): void {
  if (!parts.peers.hasCapability(peer, Capability.history)) return;
  const first = missing.length > MAX_HISTORY_RANGES ? parts.context.random.below(missing.length) : 0;
  const ranges = Array.from({ length: Math.min(missing.length, MAX_HISTORY_RANGES) }, (_, step) => {
    const { origin, from } = missing[(first + step) % missing.length] as MissingRange;
    return describeHistory(parts, origin.name, from, peer);
  });
  sendHistory(parts, 'offer', ranges, peer);
}

/**
 * Returns the entry of a query or a fetch. The peer answers with the range of IDs that it has, and sends the origin's
 * rumors from `id` on. If its history starts after `id`, it sends rumors for a fetch, but not for a query (H2).
 */
export function historyRequest(origin: string, id: number): HistoryRange {
  return { origin, firstId: id, nextId: id, publishedAt: undefined };
}

/** Sends ranges in as many packets as necessary. Answers use the sender's window. */
export function sendHistory(
  { context, queues, vector }: NodeComponents,
  kind: HistoryMessage['kind'],
  ranges: readonly HistoryRange[],
  to: Peer,
): void {
  for (let at = 0; at < ranges.length; at += MAX_HISTORY_RANGES) {
    const packet = historyPacket(kind, ranges.slice(at, at + MAX_HISTORY_RANGES), vector.capabilities);
    if (kind === 'offer' || kind === 'start') queues.enqueue(packet, to);
    else context.outbox.send(packet, to);
  }
}

/**
 * Sends the version vector to a peer, which replies with the rumors that this node is missing. If the peer's
 * capabilities are unknown, the Status also asks for them.
 */
export function solicitStatus(parts: NodeComponents, peer: Peer): void {
  const status = fullStatusFor(parts, peer);
  const asksCapabilities = status.capabilities !== 0 && !parts.peers.areCapabilitiesKnown(peer);
  parts.context.outbox.send(asksCapabilities ? { kind: 'capabilityQuery', status } : status, peer);
}

/**
 * Offers origins that the peer's version vector omits. A peer that has removed origins gets an offer first, so that it
 * can request or decline each origin (T10). The origins that published least recently go first, because later epochs
 * must wait for them.
 */
export function offerOldest(parts: NodeComponents, origins: readonly Origin[], peer: Peer): void {
  const timeOf = (origin: Origin): number => parts.mode.publishedAtOf?.(origin) ?? 0;
  const oldest = [...origins].sort((a, b) => timeOf(a) - timeOf(b)).slice(0, MAX_OFFERED_ORIGINS);
  for (let at = 0; at < oldest.length; at += MAX_HISTORY_RANGES)
    offerHistory(
      parts,
      oldest.slice(at, at + MAX_HISTORY_RANGES).map((origin) => ({ origin, from: 1 })),
      peer,
    );
}

/** Maximum number of origins that `offerOldest` offers in reply to one Status. */
const MAX_OFFERED_ORIGINS = 16 * MAX_HISTORY_RANGES;

/** Maximum size of a Status that is cheap enough to send in response to every rumor, in bytes. */
export const MAX_CHEAP_STATUS_BYTES = 4_096;

/**
 * Returns how many bytes of version vector entries may be sent to a peer in one Status. Traffic to an unvalidated peer
 * is capped, so the result leaves room for another Status or a short rumor when possible.
 */
export function maxStatusBytesFor({ settings, peers, context }: NodeComponents, peer: Peer): number {
  const budget = peers.sendBudgetFor(peer) - STATUS_HEADER_BYTES - (context.outbox.overheadBytes ?? 0);
  return Math.min(
    settings.maxStatusBytes,
    Math.max(0, budget - 2 * MAX_STATUS_PING_BYTES, Math.min(budget, MAX_STATUS_PING_BYTES - STATUS_HEADER_BYTES)),
  );
}

/**
 * Sends Status pings to an unvalidated peer until the amplification limit will allow a rumor to be sent to it.
 *
 * Such a peer may receive only a multiple of the bytes that it has sent. A Status ping is a small Status that shows the
 * peer that it is missing rumors. Every implementation replies to it, and the reply raises the allowance by more than
 * the ping cost. The pings stop when the expected replies will cover the rumor or the allowance runs out. No ping is
 * sent if the origin's name is so long that the ping would cost more than it gains.
 */
export function pingUnvalidatedPeer(
  { context, peers, vector }: NodeComponents,
  peer: Peer,
  rumor: Rumor,
  { want }: Origin,
): void {
  const ping = vector.withEntry(want);
  if (context.outbox.sizeOf(ping) > MAX_STATUS_PING_BYTES) return;
  while (!peers.willAfford(rumor, peer) && context.outbox.send(ping, peer));
}

/** Maximum size of a Status without its entries, in bytes. */
const STATUS_HEADER_BYTES = 16;

/**
 * Minimum interval between the batches of tree entries to one neighbor (IHAVE messages in Plumtree). A shorter interval
 * would reveal a broken tree sooner, at the cost of more packets. Senders allow for it when they await an
 * acknowledgment.
 */
export const TREE_UPDATE_INTERVAL_MS = 250;
