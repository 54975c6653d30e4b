// Decides when a node has caught up with its reachable neighbors.
//
// The tracker only observes. It sends no packets, sets no timers and draws no random numbers, so it cannot change a
// run. The first version vector from each neighbor sets the targets. Later rumors do not count, so continuous
// publishing cannot delay the end. The catch-up ends when all neighbors have reported and all targets are reached.
//
// A neighbor may be down, or may send its history without its vector. The catch-up therefore also ends after a period
// without progress. This distinguishes it from `StartupCheck`, which requests the vectors and never passes on a node
// that cannot reach its cluster.

import type { NodeComponents } from '../delivery/components.js';
import { STALL_TIMEOUT_MS } from '../delivery/stall-detector.js';
import type { Membership } from '../membership/membership.js';
import { LIMITS } from '../protocol/limits.js';
import type { Fingerprints, Rumor, Status } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { RumorStore } from '../rumors/rumor-store.js';

/** The view of a catch-up for readers of the log. Times are monotonic milliseconds. */
export interface CatchUpProgress {
  /** Returns the log position at which the catch-up ended, or undefined if it has not ended by `now`. */
  findEnd(now: number): number | undefined;
  /** Returns the earliest time at which the catch-up can time out. An idle node reports no timeout to `listeners`. */
  findEarliestTimeout(now: number): number;
  /** Callbacks that run when a step of the node ends the catch-up. */
  readonly listeners: Set<() => void>;
}

/** One wait for the rumors that a node's neighbors have. */
export class CatchUp implements CatchUpProgress {
  readonly listeners = new Set<() => void>();
  private end: number | undefined;
  /** For each neighbor, the next ID that it first reported for each origin on which it was ahead. */
  private readonly targets = new Map<Peer, Map<string, number>>();
  /** The targets that the node had not reached at the last check. */
  private readonly pending: { readonly origin: string; readonly nextId: number; readonly from: Peer }[] = [];
  /** The neighbors that have reported their whole version vector. */
  private readonly reported = new Set<Peer>();
  private maxNeighborCount = 0;
  private progressedAt: number;

  /** @param starting The node if it has just started. Otherwise, only the targets from `addTarget` count. */
  constructor(
    private readonly parts: NodeComponents,
    private readonly startedAt: number,
    readonly starting?: { readonly membership: Membership | undefined },
  ) {
    this.progressedAt = startedAt;
  }

  findEnd(now: number): number | undefined {
    return this.end ?? (now >= this.deadline ? this.parts.rumors.log.next : undefined);
  }

  findEarliestTimeout(now: number): number {
    return Math.min(this.deadline, now + MIN_REPORT_TIMEOUT_MS);
  }

  /** Waits for an origin's rumors below `nextId`, unless the neighbor has already set a target for the origin. */
  addTarget(origin: string, nextId: number, from: Peer): void {
    const { rumors } = this.parts;
    if (this.pending.length >= rumors.limits.origins || countWanted(rumors, origin, nextId, from) === 0) return;
    const targets = this.targets.get(from) ?? new Map<string, number>();
    if (targets.has(origin) || targets.size >= rumors.limits.origins) return;
    this.targets.set(from, targets.set(origin, nextId));
    this.pending.push({ origin, nextId, from });
  }

  onStatus({ want, scope }: Status, from: Peer): void {
    if (scope.kind === 'listed' || !this.awaitsReport(from)) return;
    for (const { identifier, nextId } of want) this.addTarget(identifier, nextId, from);
    if (scope.kind === 'all' || coversAllOrigins(scope)) this.reported.add(from);
  }

  onMatchingFingerprints({ ranges }: Fingerprints, from: Peer): void {
    if (this.awaitsReport(from) && ranges.some(coversAllOrigins)) this.reported.add(from);
  }

  /** Records progress if a rumor that the node has accepted may be part of the awaited history. */
  onAccepted(rumor: Rumor, from: Peer): void {
    const isTarget = [...this.targets.values()].some((targets) => rumor.id < (targets.get(rumor.origin) ?? 0));
    if (isTarget || (this.awaitsReport(from) && this.mayPredateStart(rumor))) this.recordProgress();
  }

  /** Returns whether the catch-up has ended. The node must call this method before and after it changes. */
  check(): boolean {
    const { context, rumors } = this.parts;
    if (context.now < this.deadline) {
      this.update();
      if (this.pending.length > 0 || !this.hasAllReports) return false;
    }
    this.end = rumors.log.next;
    for (const listener of this.listeners) listener();
    return true;
  }

  private update(): void {
    const { peers, rumors } = this.parts;
    if (peers.count > this.maxNeighborCount) {
      this.maxNeighborCount = peers.count;
      this.recordProgress();
    }
    for (let last = this.pending.at(-1); last !== undefined; last = this.pending.at(-1)) {
      if (countWanted(rumors, last.origin, last.nextId, last.from) > 0) return;
      this.pending.pop();
      this.recordProgress();
    }
  }

  private recordProgress(): void {
    this.progressedAt = Math.max(this.progressedAt, this.parts.context.now);
  }

  private get deadline(): number {
    const minTimeout = this.pending.length > 0 ? STALL_TIMEOUT_MS : MIN_REPORT_TIMEOUT_MS;
    return Math.ceil(this.progressedAt + Math.max(minTimeout, REPORT_PERIODS * this.parts.settings.antiEntropy));
  }

  private get hasAllReports(): boolean {
    if (this.starting === undefined) return true;
    const { peers, settings } = this.parts;
    // A node without neighbors may still be contacted by the neighbors that it had before its restart.
    if (peers.count === 0 || this.reported.size < peers.count) return false;
    for (const peer of peers.all) if (!this.reported.has(peer)) return false;
    const overlay = this.starting.membership?.overlay;
    if (overlay === undefined || peers.count >= Math.min(settings.minNeighbors, settings.maxNeighbors)) return true;
    return peers.count >= overlay.listLinkCandidates().length && overlay.knowsAllMembers;
  }

  /** An unvalidated peer is ignored because its address may be spoofed. */
  private awaitsReport(peer: Peer): boolean {
    return this.starting !== undefined && !this.reported.has(peer) && !this.parts.peers.isUnvalidated(peer);
  }

  private mayPredateStart(rumor: Rumor): boolean {
    const { context, wallStartTime } = this.parts;
    const elapsed = context.now - this.startedAt;
    const publishedAt = rumor.cluster?.publishedAt;
    return publishedAt === undefined ? elapsed < MAX_UNDATED_HISTORY_MS : publishedAt <= wallStartTime;
  }
}

/** Returns the number of an origin's rumors below `nextId` that a node is missing and would accept from a peer. */
export function countWanted(rumors: RumorStore, origin: string, nextId: number, from: Peer): number {
  if (nextId > LIMITS.maxRumorId + 1) return 0;
  if (rumors.find(origin) === undefined && !rumors.wantsOrigin(origin, nextId, from)) return 0;
  return Math.max(0, nextId - rumors.nextIdOf(origin));
}

function coversAllOrigins({ after, upTo }: { readonly after: string; readonly upTo: string | undefined }): boolean {
  return after === '' && upTo === undefined;
}

/** Minimum time without progress after which the node stops waiting for reports, in milliseconds. */
const MIN_REPORT_TIMEOUT_MS = 5_000;

/** Number of anti-entropy periods to wait without progress. Each period is a chance to recover from packet loss. */
const REPORT_PERIODS = 10;

/**
 * Time after the start during which any rumor from a neighbor that has not reported counts as history, in milliseconds.
 * It applies in the course mode, because those rumors have no publication time.
 */
const MAX_UNDATED_HISTORY_MS = 60_000;
