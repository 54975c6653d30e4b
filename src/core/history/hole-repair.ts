// Fetches the rumors that are damaged in this node's log or lost from it (H10 in docs/reference/extensions.md).
//
// The node works through the holes of each origin in passes, one `Request` at a time. A request asks the neighbors and
// then the other members. It ends when the rumor arrives, when all of them have denied having it, or after a timeout.
// Damaged records go first, because readers are waiting for them. The pause between passes grows.
//
// A course node cannot answer a query. Anti-entropy sends it a Status that lists the missing ID as the next ID instead.

import type { NodeComponents } from '../delivery/components.js';
import { covers, describes, fullStatusFor, historyRequest, sendHistory } from '../delivery/statuses.js';
import type { Membership } from '../membership/membership.js';
import { Capability, type HistoryRange, type Rumor, type Status, want } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import { HistorySearch, type OriginSearch } from './history-search.js';

/** The progress of repairing one origin. Times are monotonic milliseconds. */
interface Repair {
  readonly origin: Origin;
  request: Request | undefined;
  /** The ID from which the current pass continues. */
  passId: number;
  passCount: number;
  /** Start of the current or next pass. */
  passAt: number;
  /** The first pass that starts at or after this time also asks the members that are not neighbors. */
  searchAt: number;
  /** The ID from which course nodes are asked. */
  rewindId: number;
}

/** The attempt to fetch the rumors from one ID on. */
interface Request {
  readonly id: number;
  /** Whether readers are waiting for the rumor. */
  readonly isUrgent: boolean;
  readonly openedAt: number;
  askAt: number;
  /** For each neighbor that has answered, the lowest ID from `id` on that it may supply. */
  readonly starts: Map<Peer, number>;
  search?: OriginSearch;
}

/** Repairs the holes in the histories of one node. Created on first use. */
export class HoleRepair implements Timer {
  private readonly repairs = new Map<string, Repair>();
  private memberSearch: HistorySearch | undefined;
  /** Time at which a request first found the node without a neighbor. Undefined while it has one. */
  private aloneSince: number | undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly node: HoleRepairHost,
  ) {}

  get isActive(): boolean {
    return this.repairs.size > 0;
  }

  /** Starts to repair the new holes of an origin. */
  add(origin: Origin): void {
    const repair = { origin, request: undefined, passId: 0, passCount: 0, passAt: 0, searchAt: 0, rewindId: 0 };
    if (this.repairs.get(origin.name)?.origin !== origin) this.repairs.set(origin.name, repair);
    this.wake();
  }

  onOffer(ranges: readonly HistoryRange[], from: Peer): void {
    this.memberSearch?.onOffer(ranges, from);
    for (const range of ranges) {
      const request = this.repairs.get(range.origin)?.request;
      if (request === undefined || !describes(range, request.id)) continue;
      const laterId = range.nextId > range.firstId && range.firstId > request.id ? range.firstId : NO_ID;
      if (this.parts.peers.isValidated(from))
        request.starts.set(from, covers(range, request.id) ? request.id : laterId);
      this.wake();
    }
  }

  /** Records a rumor before the node stores it. If its hole then remains, the peer has only a placeholder. */
  onRumor({ kind, origin, id }: Rumor, from: Peer): void {
    const repair = this.repairs.get(origin);
    if (repair?.origin.holes?.find(id) === undefined) return;
    if (id === repair.rewindId) repair.rewindId = repair.origin.holes?.findRepairable(id + 1) ?? 0;
    if (kind === 'routeRumor' && repair.request?.starts.get(from) === id) repair.request.starts.set(from, id + 1);
    this.wake();
  }

  /** Returns the Status that asks a peer without `Capability.history` for missing rumors, if a request is due. */
  createRewoundStatus(peer: Peer): Status | undefined {
    const rewound = new Map<string, Repair>();
    for (const repair of this.repairs.values()) {
      const { holes, name, sendsPlaceholders } = repair.origin;
      repair.rewindId = holes?.findRepairable(repair.rewindId) ?? holes?.findRepairable() ?? 0;
      const isUrgent = !sendsPlaceholders || repair.request?.isUrgent === true;
      if (repair.rewindId > 0 && (isUrgent || this.parts.context.random.chance(PLACEHOLDER_REPAIR_PROBABILITY)))
        rewound.set(name, repair);
    }
    if (rewound.size === 0) return undefined;
    const status = fullStatusFor(
      this.parts,
      peer,
      Array.from(rewound.values(), ({ origin }) => origin),
    );
    const wants = status.want.map(({ identifier, nextId }) =>
      want(identifier, Math.min(nextId, rewound.get(identifier)?.rewindId ?? nextId)),
    );
    return { ...status, want: wants };
  }

  fire(now: number): void {
    const neighbors = this.listNeighbors();
    this.aloneSince = neighbors.length > 0 ? undefined : (this.aloneSince ?? now);
    const due: [origin: string, request: Request][] = [];
    let wakeAt = Number.POSITIVE_INFINITY;
    for (const [name, repair] of this.repairs) {
      const request = this.advance(repair, neighbors);
      if (request !== undefined && request.askAt <= now) {
        request.askAt = now + Math.min(MAX_RETRY_MS, Math.max(MIN_RETRY_MS, now - request.openedAt));
        due.push([name, request]);
      }
      if (this.repairs.has(name)) wakeAt = Math.min(wakeAt, request?.askAt ?? repair.passAt);
    }
    for (const peer of neighbors) {
      // A neighbor that had no rumor at or after the ID may have received the rumor since, so it is queried again.
      const open = due.filter(([, { id, starts }]) => [id, NO_ID].includes(starts.get(peer) ?? id));
      if (this.parts.peers.hasCapability(peer, Capability.history))
        sendHistory(
          this.parts,
          'query',
          open.map(([origin, { id }]) => historyRequest(origin, id)),
          peer,
        );
      else if (open.some(([, { isUrgent }]) => isUrgent)) this.node.antiEntropy?.sendVector(peer);
    }
    this.parts.context.timers.arm(this, wakeAt);
  }

  private wake(): void {
    this.parts.context.timers.armBy(this, this.parts.context.now);
  }

  private listNeighbors(): readonly Peer[] {
    const { context, peers } = this.parts;
    const isUsable = (peer: Peer): boolean =>
      !peers.isUnvalidated(peer) && peers.reachability(peers.find(peer), context.now) !== 'unreachable';
    return [...peers.all].filter(isUsable).slice(0, MAX_ASKED_NEIGHBORS);
  }

  /** Ends the requests that have succeeded or failed, and returns the origin's open request, if any. */
  private advance(repair: Repair, neighbors: readonly Peer[]): Request | undefined {
    const { rumors } = this.parts;
    const { origin } = repair;
    if (rumors.find(origin.name) !== origin) return void this.repairs.delete(origin.name);
    if (repair.request?.isUrgent === false && findDamaged(origin) !== undefined) repair.request = undefined;
    for (let request = repair.request ?? this.open(repair); request !== undefined; request = this.open(repair)) {
      const hole = origin.holes?.find(request.id);
      if (hole !== undefined) {
        const to = Math.max(request.id + 1, Math.min(hole.to, ...request.starts.values()));
        if (!this.hasFailed(repair, request, to, neighbors)) return (repair.request = request);
        if (request.isUrgent) rumors.abandon(origin, { from: request.id, to });
        repair.passId = Math.max(repair.passId, to);
      }
      // A neighbor that is catching up from this node may have stopped at the damaged record. This Status shows the
      // neighbor that it is still behind, so that it asks again.
      if (request.isUrgent) this.node.history.sendNextId(origin.name);
    }
    return (repair.request = undefined);
  }

  /** Returns a request for the next ID that is due. Ends the pass, or the whole repair, if no ID is left. */
  private open(repair: Repair): Request | undefined {
    const { context, settings } = this.parts;
    const { now } = context;
    const { holes, name } = repair.origin;
    if (holes?.findRepairable() === undefined) return void this.repairs.delete(name);
    const damagedId = findDamaged(repair.origin);
    if (damagedId === undefined && now < repair.passAt) return void (repair.passId = 0);
    const id = damagedId ?? holes.findRepairable(repair.passId);
    if (id !== undefined) return { id, isUrgent: id === damagedId, openedAt: now, askAt: now, starts: new Map() };
    if (repair.passAt >= repair.searchAt) repair.searchAt = now + SEARCH_INTERVAL_MS;
    const maxPause = Math.min(SEARCH_INTERVAL_MS, holes.list.length * settings.historyTimeout);
    repair.passAt = now + Math.max(MAX_RETRY_MS, Math.min(maxPause, MAX_RETRY_MS * 2 ** repair.passCount++));
    repair.passId = 0;
    return undefined;
  }

  /** Returns whether to give up on a request, because no node supplies any of its IDs below `to`. */
  private hasFailed(repair: Repair, request: Request, to: number, neighbors: readonly Peer[]): boolean {
    const { context, mode, peers, rumors, settings } = this.parts;
    const { id, isUrgent, openedAt, starts } = request;
    const { membership } = this.node;
    const hasPassed = (factor: number, since = openedAt): boolean =>
      context.now - since >= factor * settings.historyTimeout;
    if (hasPassed(MAX_TIMEOUT_FACTOR)) return true;
    // A node that has just restarted may have no neighbor until another node contacts it. If it gave up at once,
    // its readers would get a gap although a peer may still have a copy.
    if (neighbors.length === 0) return !mode.awaitsFirstNeighbor || hasPassed(SILENCE_TIMEOUT_FACTOR, this.aloneSince);
    const isAwaited = (peer: Peer): boolean =>
      !starts.has(peer) && (isUrgent || peers.hasCapability(peer, Capability.history));
    if (neighbors.some((peer) => starts.get(peer) === id)) return false;
    if (neighbors.some(isAwaited) && !hasPassed(SILENCE_TIMEOUT_FACTOR)) return false;
    if (membership === undefined || (!isUrgent && repair.passAt < repair.searchAt)) return true;
    this.memberSearch ??= new HistorySearch(
      this.parts,
      membership.overlay,
      ({ origin, firstId }) => rumors.find(origin)?.holes?.find(firstId) !== undefined,
    );
    request.search ??= this.memberSearch.start(historyRequest(repair.origin.name, id));
    return this.memberSearch.conclude(request.search, to, starts);
  }
}

/** The parts of `Broadcast` that `HoleRepair` uses. */
interface HoleRepairHost {
  readonly membership: Membership | undefined;
  readonly antiEntropy: { sendVector(peer: Peer): void } | undefined;
  readonly history: { sendNextId(origin: string): void };
}

function findDamaged({ holes }: Origin): number | undefined {
  return holes?.list.find(({ kind }) => kind === 'damaged')?.from;
}

const NO_ID = Number.POSITIVE_INFINITY;
const MAX_ASKED_NEIGHBORS = 64;

/** Bounds of the interval at which an unanswered query is repeated, in milliseconds. */
const MIN_RETRY_MS = 100;
const MAX_RETRY_MS = 1_000;

/** Time to wait for a first neighbor or for a neighbor's answer, as a multiple of `historyTimeout`. */
const SILENCE_TIMEOUT_FACTOR = 2;

/** Maximum duration of a request, even if a member offers the rumor, as a multiple of `historyTimeout`. */
const MAX_TIMEOUT_FACTOR = 6;

/** Interval at which all members are asked again, and maximum pause between passes, in milliseconds. */
const SEARCH_INTERVAL_MS = 60_000;

/**
 * Probability that a node asks a course node for its own lost messages after it has started to send placeholders. The
 * probability is low because the peer may reply with many rumors that the node already has.
 */
const PLACEHOLDER_REPAIR_PROBABILITY = 1 / 16;
