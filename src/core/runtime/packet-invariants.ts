// The invariants of outgoing packets. Peers act on a node's claims irreversibly: they stop retransmitting, count a replica or
// release their only copy. A packet therefore never claims more than its sender has at the time of sending.

import type { NodeComponents } from '../delivery/components.js';
import { invariant } from '../protocol/invariant.js';
import {
  Capability,
  type Checkpoint,
  type HistoryMessage,
  isRumor,
  isStatusPacket,
  type Packet,
  type ProgressEntry,
  type Rumor,
  type StatusContent,
  statusOf,
  withoutIntroduction,
} from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import { validatePacket } from '../protocol/validation.js';
import type { RumorStore } from '../rumors/rumor-store.js';

/** Throws InvariantError if a node must not send the packet in its current state. */
export function checkPacketInvariants({ peers, rumors }: NodeComponents, packet: Packet, to: Peer): void {
  const reason = validatePacket(packet);
  invariant(reason === undefined, 'a node sends only valid packets', { kind: packet.kind, reason });
  if (isRumor(packet)) checkRumor(packet, rumors);
  else if (isStatusPacket(packet))
    checkStatus(withoutIntroduction(packet), rumors, !peers.hasCapability(to, Capability.bundles));
  else if (packet.kind === 'checkpoint' || packet.kind === 'checkpointReport') checkCheckpoint(packet, rumors);
  else if (packet.kind === 'tree')
    for (const { origin, nextId } of packet.entries)
      checkClaim('a tree entry never claims an ID that its sender does not have', origin, nextId, rumors);
}

function checkClaim(statement: string, origin: string, claimedNextId: number, rumors: RumorStore): void {
  const nextId = rumors.nextIdOf(origin);
  invariant(claimedNextId <= nextId, statement, { origin, claimedNextId, nextId });
}

/** A rumor need not be retained, because a sender or a strategy may still refer to a rumor that the log has evicted. */
function checkRumor({ origin, id }: Rumor, rumors: RumorStore): void {
  if (rumors.findEarly(origin, id) === undefined)
    checkClaim('a node sends only rumors that it has stored', origin, id + 1, rumors);
}

function checkStatus(packet: StatusContent, rumors: RumorStore, isForCourseNode: boolean): void {
  if (packet.kind === 'history') return checkHistory(packet.history, rumors);
  for (const { identifier, nextId } of statusOf(packet).want) {
    // One false claim is deliberate. If the origin table has no room for an origin, a course node would resend the
    // origin's first rumor after every Status, so that rumor is reported as received (see `Acknowledgments.nextIdFor`).
    if (isForCourseNode && nextId === 2) continue;
    checkClaim('a Status never claims an ID that its sender does not have', identifier, nextId, rumors);
  }
}

/** An answer may have waited for the window, so retention may have deleted its first IDs, or even its origin. */
function checkHistory({ kind, ranges }: HistoryMessage, rumors: RumorStore): void {
  if (kind !== 'offer' && kind !== 'start') return;
  for (const { origin, nextId } of ranges)
    if (rumors.find(origin) !== undefined || !rumors.hasRemovedOrigins)
      checkClaim('a history offer never claims an ID that its sender does not have', origin, nextId, rumors);
}

function checkCheckpoint({ kind, entries, progress }: Checkpoint, rumors: RumorStore): void {
  for (const { origin, nextId } of entries)
    checkClaim('a checkpoint or report never claims an ID that its sender does not have', origin, nextId, rumors);
  if (kind === 'checkpointReport') for (const entry of progress?.origins ?? []) checkProgress(entry, rumors);
}

function checkProgress({ origin, nextId, saved, retained }: ProgressEntry, rumors: RumorStore): void {
  const claimedNextId = Math.max(nextId, retained?.to ?? 0);
  checkClaim('a progress report never claims an ID that its sender does not have', origin, claimedNextId, rumors);
  if (saved.length === 0) return;
  const firstUnsavedId = rumors.log.findFirstUnsavedIds().get(origin) ?? Number.POSITIVE_INFINITY;
  for (const { firstId, lastId } of saved) {
    const values = { origin, firstId, lastId, firstUnsavedId };
    const isRetained = rumors.find(origin)?.retains({ from: firstId, to: lastId + 1 }) === true;
    invariant(isRetained, 'a progress report confirms only messages that its sender can serve', values);
    invariant(lastId < firstUnsavedId, 'a progress report confirms only durable messages', values);
  }
}
