// Replication can fail without any error, for example if a path drops the datagram with one large message every time.
// The node then stays behind a peer forever. The detector finds such stalls and their likely cause, for the operator.
// It only observes: it sends no packets, sets no timers and draws no random numbers.
//
// A peer has a "lead" on an origin if its next ID is higher than this node's. The peer "confirms" the lead with each
// later Status or tree packet that lists the origin. Most leads end within a round trip. A lead is a stall if this
// node's next ID has not changed for `STALL_TIMEOUT_MS`, and the peer has confirmed the lead after that time or is
// unreachable. The exception is an origin that may just be waiting behind a long transfer from the same peer.
//
// Read `recordNextId`, which starts a lead, `refresh`, which ends it, and `findCause`.

import type { Peers } from '../peers/peers.js';
import type { Context, Peer } from '../protocol/context.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import { type HistoryRange, type Rumor, type StatusContent, statusOf, type TreeStatus } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import { utf8Length } from '../protocol/utf8.js';
import type { RumorStore } from '../rumors/rumor-store.js';

/** The likely causes of a stall, with an explanation for operators. The keys are part of the API and of a metric. */
export const STALL_CAUSES = {
  'not-received':
    "the peer's Statuses arrive but the message does not; check for a path that drops large datagrams or all traffic to the peer, and whether a course node still stores the message",
  'history-unavailable': 'the peer has discarded the message, and this node may not skip it; add the peer with --peers',
  'peer-unreachable': 'the peer has stopped responding, and no other peer has supplied the message',
  'origins-full': "this node's table of origins is full; check for a peer that forges node names",
  storage: "this node's disk is full or is not keeping up",
  rejected: 'this node drops the message; see the drop counters, or use --log-level=debug',
} as const;
export type StallCause = keyof typeof STALL_CAUSES;

/** The reasons for which a node drops any rumor of an origin, whatever its ID. */
const CAUSE_BY_DROP_REASON: Partial<Record<DropReason, StallCause>> = {
  'origins-full': 'origins-full',
  busy: 'storage',
};

/** An origin on which this node stays behind a peer without progress. */
export interface Stall {
  readonly origin: string;
  /** The peer that is furthest ahead. */
  readonly peer: Peer;
  /** ID of the first rumor that this node is missing. */
  readonly nextId: number;
  /** The ID after the peer's last rumor. */
  readonly peerNextId: number;
  /** Monotonic time since which the node has been behind without progress, in milliseconds. */
  readonly since: number;
  readonly cause: StallCause;
  /**
   * The member or address that may still supply the rumor, if that is why the node does not skip it. The cause is then
   * `not-received`. `Broadcast.listStalls` adds this field.
   */
  readonly awaited?: string;
}

/** Time without progress after which a lead is a stall, in milliseconds. */
export const STALL_TIMEOUT_MS = 20_000;

/** Age from which progress on a lead counts as a long transfer, in milliseconds. See `PeerLeads.longTransferAt`. */
const LONG_TRANSFER_MS = STALL_TIMEOUT_MS / 2;
/** Minimum time for which a lead is kept without confirmation from the peer, in milliseconds. */
const MIN_LEAD_LIFETIME_MS = 120_000;
/** Minimum interval at which arriving packets cause a `refresh`, in milliseconds. */
const REFRESH_INTERVAL_MS = 1_000;
/** Maximum number of leads per peer. More would not help an operator, and any peer can make up origins. */
const MAX_LEADS_PER_PEER = 64;
/** Number of peers with leads at which only configured peers and peers with a member link are still added. */
const MAX_LEADING_PEERS = 64;

/** An origin on which one peer is ahead. Times are monotonic milliseconds. */
interface Lead {
  readonly startedAt: number;
  /** The peer's next ID when the lead started. */
  readonly targetId: number;
  /** The peer's latest next ID, which it stated at `confirmedAt`. */
  peerNextId: number;
  confirmedAt: number;
  /** This node's next ID, which has not changed since `progressedAt`. */
  nextId: number;
  progressedAt: number;
  /** The cause, if this node has dropped a missing rumor or the peer has discarded one since `progressedAt`. */
  cause: StallCause | undefined;
}

interface PeerLeads {
  readonly byOrigin: Map<string, Lead>;
  /** Time of the last progress on any lead of this peer that had lasted for `LONG_TRANSFER_MS`. */
  longTransferAt: number;
}

/** The components of a node that `StallDetector` reads. */
interface StallComponents {
  readonly context: Context;
  readonly settings: Settings;
  readonly peers: Peers;
  readonly rumors: RumorStore;
}

/** Tracks the origins on which a node is behind its peers. */
export class StallDetector {
  /** Undefined while there are no leads, to save memory in idle nodes. */
  private leads: Map<Peer, PeerLeads> | undefined;
  private refreshedAt = 0;
  /** Time at which a rumor was last dropped because the table of origins was full. */
  private originsFullAt = Number.NEGATIVE_INFINITY;

  constructor(private readonly parts: StallComponents) {}

  // Observing packets.

  /** Records the next IDs in a Status or tree packet. Ignores an unvalidated peer, whose address may be spoofed. */
  onReport(packet: StatusContent | TreeStatus, from: Peer): void {
    const { peers, context } = this.parts;
    if (peers.isUnvalidated(from)) return;
    if (context.now - this.refreshedAt >= REFRESH_INTERVAL_MS) this.refresh(context.now);
    if (packet.kind === 'tree')
      for (const { origin, nextId } of packet.entries) this.recordNextId(origin, nextId, from);
    else for (const { identifier, nextId } of statusOf(packet).want) this.recordNextId(identifier, nextId, from);
    if (packet.kind === 'history' && packet.history.kind === 'offer')
      for (const range of packet.history.ranges) this.onOffer(range, from);
  }

  /** Records an offer that starts after the rumor that this node needs, because the peer cannot supply that rumor. */
  private onOffer({ origin, firstId, nextId }: HistoryRange, from: Peer): void {
    if (firstId <= this.parts.rumors.nextIdOf(origin)) return;
    this.recordNextId(origin, nextId, from);
    const lead = this.leads?.get(from)?.byOrigin.get(origin);
    if (lead !== undefined) lead.cause = 'history-unavailable';
  }

  /** Records why a rumor was dropped, in case that explains a stall of its origin. */
  onDropped({ origin, id }: Rumor, reason: DropReason): void {
    if (reason === 'origins-full') this.originsFullAt = this.parts.context.now;
    const cause = CAUSE_BY_DROP_REASON[reason];
    // Any other reason explains a stall only if it applies to the next rumor. While ID 1 does not arrive, the node may
    // drop later rumors as too far ahead, but that is a consequence of the stall.
    if (cause === undefined && id !== this.parts.rumors.nextIdOf(origin)) return;
    for (const { byOrigin } of this.leads?.values() ?? []) {
      const lead = byOrigin.get(origin);
      if (lead !== undefined && id >= lead.nextId) lead.cause = cause ?? 'rejected';
    }
  }

  /** Confirms the peer's lead on an origin, or starts a lead if the peer is ahead. */
  private recordNextId(origin: string, peerNextId: number, from: Peer): void {
    const { now } = this.parts.context;
    const nextId = this.parts.rumors.nextIdOf(origin);
    const peerLeads = this.leads?.get(from);
    const lead = peerLeads?.byOrigin.get(origin);
    if (lead !== undefined) {
      lead.peerNextId = peerNextId;
      lead.confirmedAt = now;
      return;
    }
    // `validatePacket` does not check the names in a Status, so a lead could otherwise keep a name as long as a packet.
    if (peerNextId <= nextId || utf8Length(origin) > LIMITS.nameBytes) return;
    const byOrigin = (peerLeads ?? this.addPeer(from))?.byOrigin;
    if (byOrigin === undefined || byOrigin.size >= MAX_LEADS_PER_PEER) return;
    const times = { startedAt: now, confirmedAt: now, progressedAt: now };
    byOrigin.set(origin, { ...times, targetId: peerNextId, peerNextId, nextId, cause: undefined });
  }

  private addPeer(peer: Peer): PeerLeads | undefined {
    this.leads ??= new Map();
    if (this.leads.size >= MAX_LEADING_PEERS && !this.parts.peers.isChosen(peer)) return undefined;
    const peerLeads = { byOrigin: new Map(), longTransferAt: Number.NEGATIVE_INFINITY };
    this.leads.set(peer, peerLeads);
    return peerLeads;
  }

  // Ending leads.

  /** Records this node's progress, and discards the leads that have ended or that the peer no longer confirms. */
  private refresh(now: number): void {
    const { peers, settings } = this.parts;
    this.refreshedAt = now;
    if (this.leads === undefined) return;
    // Anti-entropy picks a random peer. A peer with as many peers as this node therefore confirms a lead only about
    // once in `peers.count` periods, and the lead must outlast several such intervals.
    const lifetime = Math.max(MIN_LEAD_LIFETIME_MS, 10 * settings.antiEntropy * peers.count);
    for (const [peer, peerLeads] of this.leads) {
      for (const [origin, lead] of peerLeads.byOrigin) {
        this.recordProgress(origin, lead, peerLeads, now);
        if (hasEnded(lead) || now - lead.confirmedAt > lifetime) peerLeads.byOrigin.delete(origin);
      }
      const isIdle = peerLeads.byOrigin.size === 0 && !hasRecentLongTransfer(peerLeads, now);
      if (isIdle || !peers.has(peer)) this.leads.delete(peer);
    }
    if (this.leads.size === 0) this.leads = undefined;
  }

  private recordProgress(origin: string, lead: Lead, peerLeads: PeerLeads, now: number): void {
    const nextId = this.parts.rumors.nextIdOf(origin);
    if (nextId === lead.nextId) return;
    Object.assign(lead, { nextId, progressedAt: now, cause: undefined });
    if (now - lead.startedAt >= LONG_TRANSFER_MS) peerLeads.longTransferAt = now;
  }

  // Reporting.

  /** Calls `visit` for each lead that a peer has confirmed recently. The node may have caught up since. */
  forEachLead(now: number, visit: (origin: string, peerNextId: number, peer: Peer) => void): void {
    for (const [peer, { byOrigin }] of this.leads ?? [])
      for (const [origin, { peerNextId, confirmedAt }] of byOrigin)
        if (now - confirmedAt < STALL_TIMEOUT_MS) visit(origin, peerNextId, peer);
  }

  /** Returns the stalls at the monotonic time `now`, at most one per origin, oldest first. */
  list(now: number): Stall[] {
    this.refresh(now);
    const stalls = new Map<string, Stall>();
    for (const [peer, peerLeads] of this.leads ?? [])
      for (const [origin, lead] of peerLeads.byOrigin) {
        const cause = this.findCause(origin, lead, peer, peerLeads, now);
        const { nextId, peerNextId, progressedAt: since } = lead;
        if (cause !== undefined && peerNextId > (stalls.get(origin)?.peerNextId ?? 0))
          stalls.set(origin, { origin, peer, nextId, peerNextId, since, cause });
      }
    return [...stalls.values()].sort((a, b) => a.since - b.since);
  }

  /** Returns the likely cause if a lead is a stall, and undefined otherwise. */
  private findCause(origin: string, lead: Lead, peer: Peer, leads: PeerLeads, now: number): StallCause | undefined {
    const { peers, rumors } = this.parts;
    const stalledAt = lead.progressedAt + STALL_TIMEOUT_MS;
    if (now < stalledAt) return undefined;
    if (peers.reachability(peers.find(peer), now) === 'unreachable') return 'peer-unreachable';
    // An old Status proves nothing. The peer may have restarted without the origin, and no longer lists it.
    if (lead.confirmedAt < stalledAt) return undefined;
    if (lead.cause !== undefined) return lead.cause;
    // A node with a full table does not request new origins, so it may never have dropped a rumor of this one.
    if (this.originsFullAt >= lead.startedAt && rumors.find(origin) === undefined) return 'origins-full';
    // While the peer is sending many rumors of another origin, this origin may just be waiting for its turn.
    return hasRecentLongTransfer(leads, now) ? undefined : 'not-received';
  }
}

function hasEnded({ nextId, targetId, peerNextId }: Lead): boolean {
  // Reaching `targetId` is enough. If an origin publishes steadily, the peer may always be slightly ahead. A single
  // lead would then last forever, count as a long transfer, and hide the stalls of other origins.
  // `nextId` also covers tombstones, so a lead ends if the peer has only rumors that this node has removed.
  return nextId >= targetId || nextId >= peerNextId;
}

function hasRecentLongTransfer({ longTransferAt }: PeerLeads, now: number): boolean {
  return now - longTransferAt < STALL_TIMEOUT_MS;
}
