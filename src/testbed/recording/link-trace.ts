// Records when each link was up. Reports use this trace to compute lower bounds on the hops and the time that any
// dissemination strategy needs. Whenever the trace is unsure, it assumes that a link is up, so the bounds stay valid.

import type { NetworkObserver } from '../engines/network-observer.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import { CompleteGraph, type Links } from '../scenario/topology/links.js';

/** The times at which a link alternately went up or down, in milliseconds. */
type Changes = readonly number[];

const NO_CHANGES: Changes = [];
/**
 * Maximum number of link changes to record. Each change takes 8 bytes. Once the limit is reached, links that are up are
 * assumed to stay up. The computed lower bounds then remain valid but may be less tight.
 */
const MAX_CHANGES = 1_000_000;

/**
 * Maximum number of nodes in a complete graph whose changes are recorded. A changed graph must be searched link by link,
 * so a larger one counts as complete throughout.
 */
const MAX_CHANGING_COMPLETE_NODES = 2_000;

/** The minimum delays of the links, in milliseconds. */
export interface MinDelays {
  /** Minimum delay of the links in the initial topology, which may set per-link delays. */
  readonly initial: number;
  /** Minimum delay of the links that were added later. */
  readonly added: number;
}

/** Given the cost of reaching one end of a link, returns the cost of reaching the other end. */
type EdgeCost = (cost: number, changes: Changes, isInitiallyUp: boolean) => number;

/**
 * Records how a network's links changed during a run, and finds the shortest paths in the resulting time-varying graph.
 */
export class LinkTrace implements NetworkObserver {
  /** The changes of each link, indexed by one endpoint and then by the other endpoint. */
  private readonly changes = new Map<number, Map<number, number[]>>();
  private count = 0;
  private nodes: number;
  /** Last time at which a message crossed a link without any delay. */
  private instantCrossingAt = -1;

  /**
   * @param links The topology at the start of the run.
   * @param hasExactTimes False if a link can carry datagrams before it is reported as up. Every link then counts as
   *   always up.
   */
  constructor(
    private readonly links: Links,
    private readonly hasExactTimes = true,
  ) {
    this.nodes = links.nodes;
  }

  onPacket(
    at: number,
    _from: number,
    _to: number,
    _kind: string,
    _bytes: number,
    delay: number,
    messages: number,
  ): void {
    if (delay === 0 && messages > 0) this.instantCrossingAt = at;
  }

  onLinkChange(at: number, a: number, b: number, isUp: boolean, stillCarries = false): void {
    if (this.isComplete && this.nodes > MAX_CHANGING_COMPLETE_NODES) return;
    const known = this.changes.get(a)?.get(b) ?? [];
    const wasUp = this.isInitiallyUp(a, b) === (known.length % 2 === 0);
    if (isUp === wasUp || (wasUp && (stillCarries || !this.hasExactTimes || this.count >= MAX_CHANGES))) return;
    // If a message may have crossed the link earlier in this instant, the link stays up for another microsecond.
    const time = wasUp && at === this.instantCrossingAt ? roundToMicroseconds(at + 0.001) : at;
    known.push(this.hasExactTimes ? time : Number.NEGATIVE_INFINITY);
    this.count++;
    this.nodes = Math.max(this.nodes, a + 1, b + 1);
    this.changesOf(a).set(b, known);
    this.changesOf(b).set(a, known);
  }

  /** Approximate number of steps in one search: the number of nodes plus the number of link endpoints. */
  get size(): number {
    if (this.isComplete) return this.nodes;
    let size = this.nodes;
    for (let node = 0; node < this.links.nodes; node++) size += this.links.degree(node);
    return size;
  }

  /**
   * Returns the minimum number of hops from `source` to each node, over all links that ever existed. Unreachable nodes
   * get Infinity.
   */
  hopsFrom(source: number): Float64Array {
    return this.search(source, 0, (hops) => hops + 1);
  }

  /**
   * Returns the earliest time at which each node can receive a rumor that `source` publishes at time `at`. Times are in
   * milliseconds, and unreachable nodes get Infinity.
   */
  arrivalsFrom(source: number, at: number, { initial, added }: MinDelays): Float64Array {
    return this.search(source, at, (since, changes, isInitiallyUp) =>
      roundToMicroseconds(nextUp(since, changes, isInitiallyUp) + (isInitiallyUp ? initial : added)),
    );
  }

  private search(source: number, start: number, cross: EdgeCost): Float64Array {
    const { links, isComplete } = this;
    const costs = new Float64Array(this.nodes).fill(Number.POSITIVE_INFINITY);
    costs[source] = start;
    const queue = [source];
    const isQueued = new Uint8Array(this.nodes);
    const relax = (node: number, other: number, changes: Changes, isInitiallyUp: boolean): void => {
      const cost = cross(costs[node] as number, changes, isInitiallyUp);
      if (cost >= (costs[other] as number)) return;
      costs[other] = cost;
      if (isQueued[other] === 0 && !isComplete) queue.push(other);
      isQueued[other] = 1;
    };
    for (const node of queue) {
      isQueued[node] = 0; // The node is queued again if a cheaper path is found.
      const changed = this.changes.size === 0 ? undefined : this.changes.get(node);
      for (let at = 0, degree = node < links.nodes ? links.degree(node) : 0; at < degree; at++) {
        const other = links.neighbor(node, at);
        relax(node, other, changed?.get(other) ?? NO_CHANGES, true);
      }
      if (changed !== undefined)
        for (const [other, changes] of changed)
          if (!this.isInitiallyUp(node, other)) relax(node, other, changes, false);
    }
    return costs;
  }

  /** Whether the topology is a complete graph that has never changed. */
  private get isComplete(): boolean {
    return this.links instanceof CompleteGraph && this.count === 0;
  }

  private isInitiallyUp(a: number, b: number): boolean {
    return Math.max(a, b) < this.links.nodes && this.links.indexOf(a, b) >= 0;
  }

  private changesOf(node: number): Map<number, number[]> {
    let changes = this.changes.get(node);
    if (changes === undefined) this.changes.set(node, (changes = new Map()));
    return changes;
  }
}

/**
 * Returns the earliest time at or after `since` at which a link is up, or Infinity if the link never comes up again.
 */
function nextUp(since: number, changes: Changes, isInitiallyUp: boolean): number {
  let past = 0;
  while (past < changes.length && (changes[past] as number) <= since) past++;
  return isInitiallyUp === (past % 2 === 0) ? since : (changes[past] ?? Number.POSITIVE_INFINITY);
}
