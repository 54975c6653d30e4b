// Detects stalled replication: a peer has rumors that this node is missing, and the first of them does not arrive.
//
// The detector only observes. It sends no packets, sets no timers and draws no random numbers, so it cannot change a
// run. A lag starts when a peer reports a higher ID for an origin, and ends when the node reaches that ID. A lag is a
// stall if the node has accepted nothing from the origin for `STALL_TIMEOUT_MS`, and the peer has confirmed its lead
// after that time or has become unreachable.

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
  /** The member or address that may still supply the rumor, if that is why the node does not skip it. */
  readonly awaited?: string;
}

/** Time without progress after which a lag is a stall, in milliseconds. */
export const STALL_TIMEOUT_MS = 20_000;

/** Minimum time for which a lag is kept without confirmation from the peer, in milliseconds. */
const MIN_LAG_LIFETIME_MS = 120_000;
/** Interval at which lags are compared with this node's version vector, in milliseconds. */
const LAG_UPDATE_INTERVAL_MS = 1_000;
/** Size of the sample of lags. A larger sample would not help an operator, and any peer can make up origins. */
const MAX_LAGS_PER_PEER = 64;
/** Number of peers with lags above which only configured peers are added. */
const MAX_LAGGING_PEERS = 64;

/** An origin on which one peer is ahead. Times are monotonic milliseconds. */
interface Lag {
  readonly startedAt: number;
  /** The peer's next ID when the lag started. */
  readonly targetId: number;
  peerNextId: number;
  confirmedAt: number;
  /** This node's next ID, which has not changed since `progressedAt`. */
  nextId: number;
  progressedAt: number;
  /** The cause, if this node has dropped the missing rumor or the peer has discarded it. */
  cause: StallCause | undefined;
}

interface PeerLags {
  readonly byOrigin: Map<string, Lag>;
  /** Time of the last progress on an old lag. Until a catch-up ends, other origins may be waiting for their turn. */
  caughtUpAt: number;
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
  private lags: Map<Peer, PeerLags> | undefined;
  private updatedAt = 0;
  /** Time at which a rumor was last dropped because the table of origins was full. */
  private originsFullAt = Number.NEGATIVE_INFINITY;

  constructor(private readonly parts: StallComponents) {}

  /** Records the IDs that a peer reports. An unvalidated peer is ignored because its address may be spoofed. */
  onReport(report: StatusContent | TreeStatus, from: Peer): void {
    const { peers, context } = this.parts;
    if (peers.isUnvalidated(from)) return;
    if (context.now - this.updatedAt >= LAG_UPDATE_INTERVAL_MS) this.update(context.now);
    if (report.kind === 'tree') for (const { origin, nextId } of report.entries) this.compare(origin, nextId, from);
    else for (const { identifier, nextId } of statusOf(report).want) this.compare(identifier, nextId, from);
    if (report.kind === 'history' && report.history.kind === 'offer')
      for (const range of report.history.ranges) this.onOffer(range, from);
  }

  /** Records whether a peer's history of an origin starts after the rumor that this node needs. */
  private onOffer({ origin, firstId, nextId }: HistoryRange, from: Peer): void {
    if (firstId <= this.nextIdOf(origin)) return;
    this.compare(origin, nextId, from);
    const lag = this.lags?.get(from)?.byOrigin.get(origin);
    if (lag !== undefined) lag.cause = 'history-unavailable';
  }

  /** Records why a rumor was dropped, in case it is the rumor that a lag is waiting for. */
  onDropped({ origin, id }: Rumor, reason: DropReason): void {
    if (reason === 'origins-full') this.originsFullAt = this.parts.context.now;
    const cause = CAUSE_BY_DROP_REASON[reason];
    if (cause === undefined && id !== this.nextIdOf(origin)) return;
    for (const { byOrigin } of this.lags?.values() ?? []) {
      const lag = byOrigin.get(origin);
      if (lag !== undefined && id >= lag.nextId) lag.cause = cause ?? 'rejected';
    }
  }

  /** Calls `visit` for each lead that a peer has confirmed recently. The node may have caught up since. */
  forEachLead(now: number, visit: (origin: string, peerNextId: number, peer: Peer) => void): void {
    for (const [peer, { byOrigin }] of this.lags ?? [])
      for (const [origin, { peerNextId, confirmedAt }] of byOrigin)
        if (now - confirmedAt < STALL_TIMEOUT_MS) visit(origin, peerNextId, peer);
  }

  /** Returns one stall per origin at the monotonic time `now`, oldest first. */
  list(now: number): Stall[] {
    this.update(now);
    const stalls = new Map<string, Stall>();
    for (const [peer, lags] of this.lags ?? [])
      for (const [origin, lag] of lags.byOrigin) {
        const cause = this.causeOf(origin, lag, peer, lags, now);
        const { nextId, peerNextId, progressedAt: since } = lag;
        if (cause !== undefined && peerNextId > (stalls.get(origin)?.peerNextId ?? 0))
          stalls.set(origin, { origin, peer, nextId, peerNextId, since, cause });
      }
    return [...stalls.values()].sort((a, b) => a.since - b.since);
  }

  /** Returns the likely cause if a lag is a stall, and undefined otherwise. */
  private causeOf(origin: string, lag: Lag, peer: Peer, { caughtUpAt }: PeerLags, now: number): StallCause | undefined {
    const { peers, rumors } = this.parts;
    const stalledAt = lag.progressedAt + STALL_TIMEOUT_MS;
    if (now < stalledAt) return undefined;
    if (peers.reachability(peers.find(peer), now) === 'unreachable') return 'peer-unreachable';
    if (lag.confirmedAt < stalledAt) return undefined;
    if (lag.cause !== undefined) return lag.cause;
    if (this.originsFullAt >= lag.startedAt && rumors.find(origin) === undefined) return 'origins-full';
    return now - caughtUpAt < STALL_TIMEOUT_MS ? undefined : 'not-received';
  }

  private compare(origin: string, peerNextId: number, from: Peer): void {
    const nextId = this.nextIdOf(origin);
    if (peerNextId <= nextId && this.lags === undefined) return;
    const { now } = this.parts.context;
    const known = this.lags?.get(from);
    const lag = known?.byOrigin.get(origin);
    if (lag !== undefined) {
      lag.peerNextId = peerNextId;
      lag.confirmedAt = now;
    } else if (peerNextId > nextId && utf8Length(origin) <= LIMITS.nameBytes) {
      const byOrigin = (known ?? this.addPeer(from))?.byOrigin;
      if (byOrigin === undefined || byOrigin.size >= MAX_LAGS_PER_PEER) return;
      const times = { startedAt: now, confirmedAt: now, progressedAt: now };
      byOrigin.set(origin, { ...times, targetId: peerNextId, peerNextId, nextId, cause: undefined });
    }
  }

  private addPeer(peer: Peer): PeerLags | undefined {
    this.lags ??= new Map();
    if (this.lags.size >= MAX_LAGGING_PEERS && !this.parts.peers.isChosen(peer)) return undefined;
    const lags = { byOrigin: new Map(), caughtUpAt: Number.NEGATIVE_INFINITY };
    this.lags.set(peer, lags);
    return lags;
  }

  /** Records the node's progress, and discards the lags that have ended or that the peer no longer confirms. */
  private update(now: number): void {
    const { peers, rumors, settings } = this.parts;
    this.updatedAt = now;
    if (this.lags === undefined) return;
    // A peer with as many peers as this node sends it a Status about once every `peers.count` periods.
    const lifetime = Math.max(MIN_LAG_LIFETIME_MS, 10 * settings.antiEntropy * peers.count);
    for (const [peer, lags] of this.lags) {
      for (const [origin, lag] of lags.byOrigin) {
        const nextId = this.nextIdOf(origin);
        if (nextId !== lag.nextId) {
          if (now - lag.startedAt >= STALL_TIMEOUT_MS / 2) lags.caughtUpAt = now;
          Object.assign(lag, { nextId, progressedAt: now, cause: undefined });
        }
        const isDeclined = rumors.find(origin) === undefined && rumors.declines(origin, lag.peerNextId);
        if (isDeclined || nextId >= Math.min(lag.targetId, lag.peerNextId) || now - lag.confirmedAt > lifetime)
          lags.byOrigin.delete(origin);
      }
      const isIdle = lags.byOrigin.size === 0 && now - lags.caughtUpAt >= STALL_TIMEOUT_MS;
      if (isIdle || !peers.has(peer)) this.lags.delete(peer);
    }
    if (this.lags.size === 0) this.lags = undefined;
  }

  private nextIdOf(origin: string): number {
    return this.parts.rumors.nextIdOf(origin);
  }
}
