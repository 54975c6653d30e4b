// The waiting side of a confirmed flood. A request or a response can be lost and a neighbor can crash, so a node cannot
// simply wait until each neighbor reports `done`. It queries the neighbors that it is waiting for, and gives up on the
// silent ones. See ../flooding.ts for an example and for the side that responds.
//
//   Event                           Effect on the wait for the neighbor
//   a query is due                  The node sends it once the wait has a query slot, and backs off.
//   the neighbor reports `missing`  The node sends the request again, if the neighbor owed a response.
//   the neighbor reports `pending`  The next query follows after the longest interval.
//   the neighbor reports `done`     The wait ends, and the neighbor's search results are added to the flood's count.
//   the wait has expired            The wait ends (see `hasExpired`).
//
// Read `open`, `onResponse` and `fire` first. Constants that end in `_TIMEOUTS` are multiples of `ackTimeout`.

import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { FloodState, type FloodStatus } from '../protocol/packet.js';
import { backOff, type Timer } from '../protocol/timers.js';
import type { Flood, RoutingComponents, Wait } from './flood.js';
import type { FloodOutbox } from './flood-outbox.js';

/** Bounds of the interval between a flood's queries to a neighbor. The interval grows while the neighbor is silent. */
const QUERY_TIMEOUTS = { min: 0.1, max: 0.5 };

/**
 * Number of query slots per neighbor, which is the number of floods that may repeat an unanswered query to it. A
 * response frees a slot, so the responses pace the queries. Otherwise, the queries of many concurrent floods would fill
 * the receive queue of a slow neighbor, whose late responses would cause more queries.
 */
const MAX_QUERIED_FLOODS = 2;

/** Maximum number of a flood's queries within the round-trip time of a slow neighbor (`Neighbor.lag`). */
const QUERIES_PER_LAG = 4;

/**
 * Time after which a flood stops waiting for a neighbor that does not respond. The long time applies if other packets
 * of the neighbor have arrived in the meantime, because the response may be queued behind them on a slow link. A
 * slow neighbor gets two of its round trips in addition.
 */
const SILENCE_TIMEOUTS = { short: 4, long: 11 };

/** Age at which a flood stops waiting for any neighbor, even for a faulty neighbor that reports `pending` forever. */
const LIFETIME_TIMEOUTS = 120;

/** Resolution of the timer. It bounds how often the node scans its open floods. */
const TICK_TIMEOUTS = 0.025;

export class Echo implements Timer {
  /** Total number of waits in the open floods. */
  waitCount = 0;
  private readonly openFloods = new Set<Flood>();

  constructor(
    private readonly parts: RoutingComponents,
    private readonly outbox: FloodOutbox,
    /** `finish` is called when the last wait of a flood has ended, and must `close` the flood. */
    private readonly owner: { finish(flood: Flood): void },
  ) {}

  /** Starts to wait for the neighbors in `waits`, which must not be empty. */
  open(flood: Flood, waits: Map<Peer, Wait>): void {
    flood.waits = waits;
    this.waitCount += waits.size;
    this.openFloods.add(flood);
    for (const [peer, wait] of waits) this.scheduleQuery(peer, wait, this.toMs(QUERY_TIMEOUTS.min));
  }

  /** Discards the remaining waits of a flood, if any, without calling `finish`. */
  close(flood: Flood): void {
    this.waitCount -= flood.waits?.size ?? 0;
    flood.waits = undefined;
    if (this.openFloods.delete(flood) && this.openFloods.size === 0) this.parts.context.timers.disarm(this);
  }

  /** Ends a flood's wait for a neighbor, if there is such a wait. */
  endWait(flood: Flood, peer: Peer): void {
    if (flood.waits?.delete(peer) !== true) return;
    this.waitCount--;
    if (flood.waits.size === 0) this.owner.finish(flood);
  }

  /** Applies a neighbor's `missing`, `pending` or `done`. An unknown state counts as `done`. */
  onResponse(flood: Flood, { state, resultCount }: FloodStatus, from: Peer): void {
    const wait = flood.waits?.get(from);
    if (wait === undefined) return;
    if (state !== FloodState.missing && state !== FloodState.pending) {
      flood.resultCount = Math.min(flood.resultCount + resultCount, LIMITS.searchMatches);
      return this.endWait(flood, from);
    }
    const { silentSince } = wait;
    wait.silentSince = undefined;
    wait.hasQuerySlot = false;
    wait.isPending = state === FloodState.pending;
    if (wait.isPending) this.scheduleQuery(from, wait, this.toMs(QUERY_TIMEOUTS.max));
    // A `missing` repeats the request only if the neighbor owed a response. Otherwise, a neighbor could send any number
    // of these small packets and get a large request for each.
    else if (silentSince !== undefined) this.resendRequest(flood, from, wait, this.parts.context.now - silentSince);
  }

  /** @param responseTimeMs Time that the neighbor has taken to report the request as missing. */
  private resendRequest(flood: Flood, peer: Peer, wait: Wait, responseTimeMs: number): void {
    const isSent = this.outbox.sendRequest(flood, peer);
    // Suppose that the neighbor takes 400 ms to respond and has been queried every 100 ms. More `missing` responses are
    // then on their way. After a new query, the next of them would look like its response and repeat the request, so
    // the new query waits until they have arrived.
    const delayMs = Math.max(Math.min(responseTimeMs, this.toMs(QUERY_TIMEOUTS.max)), this.toMs(QUERY_TIMEOUTS.min));
    if (isSent) this.scheduleQuery(peer, wait, delayMs);
  }

  /**
   * Ends the expired waits and sends the queries that are due. A wait that has a query slot sends its query at once. Of
   * the other waits for the same neighbor, the one that has been due the longest gets a slot if one is free.
   */
  fire(now: number): void {
    const takenSlots = new Map<Peer, number>();
    const firstInLine = new Map<Peer, { readonly flood: Flood; readonly wait: Wait }>();
    let wakeAt = Number.POSITIVE_INFINITY;
    for (const flood of [...this.openFloods])
      for (const [peer, wait] of flood.waits ?? []) {
        if (wait.hasQuerySlot) takenSlots.set(peer, (takenSlots.get(peer) ?? 0) + 1);
        if (wait.queryAt > now) wakeAt = Math.min(wakeAt, wait.queryAt);
        else if (this.hasExpired(flood, peer, wait)) this.endWait(flood, peer);
        else if (wait.hasQuerySlot) this.query(flood, peer, wait);
        else {
          const first = firstInLine.get(peer);
          if (first === undefined || wait.queryAt < first.wait.queryAt) firstInLine.set(peer, { flood, wait });
          // Suppose that a neighbor reports ten floods as pending and then crashes. If its silence counted only from a
          // flood's own query, the floods would get a slot and expire two at a time, instead of all together.
          if (wait.isPending) wait.silentSince ??= now;
          wakeAt = Math.min(wakeAt, now + this.tickMs);
        }
      }
    for (const [peer, { flood, wait }] of firstInLine)
      if ((takenSlots.get(peer) ?? 0) < MAX_QUERIED_FLOODS) this.query(flood, peer, wait);
    if (this.openFloods.size > 0) this.parts.context.timers.armBy(this, wakeAt);
  }

  /** Returns whether the neighbor is no longer a peer or has been silent for too long, or the flood is too old. */
  private hasExpired({ startedAt }: Flood, peer: Peer, { silentSince }: Wait): boolean {
    const { context, peers } = this.parts;
    if (!peers.has(peer) || context.now - startedAt >= this.toMs(LIFETIME_TIMEOUTS)) return true;
    if (silentSince === undefined) return false;
    const hasSentOtherPackets = (peers.lastHeard(peer) ?? silentSince) > silentSince;
    const timeouts = hasSentOtherPackets ? SILENCE_TIMEOUTS.long : SILENCE_TIMEOUTS.short;
    return context.now - silentSince >= this.toMs(timeouts) + 2 * peers.lagOf(peer);
  }

  private query(flood: Flood, peer: Peer, wait: Wait): void {
    const { context, peers } = this.parts;
    wait.hasQuerySlot = true;
    const isSent = this.outbox.sendQuery(flood, peer);
    // A neighbor owes no response to a query that was not sent. An unvalidated peer is the exception, because the
    // amplification limit may block all further queries, and the wait would then last for the flood's whole lifetime.
    if (isSent || peers.isUnvalidated(peer)) wait.silentSince ??= context.now;
    const silenceMs = context.now - (wait.silentSince ?? context.now);
    this.scheduleQuery(peer, wait, backOff(silenceMs, this.toMs(QUERY_TIMEOUTS.min), this.toMs(QUERY_TIMEOUTS.max)));
  }

  private scheduleQuery(peer: Peer, wait: Wait, minDelayMs: number): void {
    const { context, peers } = this.parts;
    // With a round trip of 10 s, queries at the usual interval would mostly duplicate those that are still in transit.
    const delayMs = Math.max(minDelayMs, peers.lagOf(peer) / QUERIES_PER_LAG);
    wait.queryAt = this.tickMs * Math.ceil((context.now + delayMs) / this.tickMs);
    context.timers.armBy(this, wait.queryAt);
  }

  private toMs(timeouts: number): number {
    return timeouts * this.parts.settings.ackTimeout;
  }

  private get tickMs(): number {
    return Math.ceil(this.toMs(TICK_TIMEOUTS));
  }
}
