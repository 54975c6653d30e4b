// Records when each link was up. Reports use this history to compute lower bounds on the hops and the time that any
// dissemination strategy needs.

import type { NetworkObserver } from '../engines/network-observer.js';
import { CompleteGraph, type Links } from '../scenario/topology/links.js';

/** The times at which a link alternately went up or down, in milliseconds. */
type Changes = readonly number[];

const NO_CHANGES: Changes = [];
/**
 * Maximum number of link changes to record. Each change takes 8 bytes. Once the limit is reached, links that are up are
 * assumed to stay up. The computed lower bounds then remain valid but may be less tight.
 */
const MAX_CHANGES = 1_000_000;

/** Given the cost of reaching one end of a link, returns the cost of reaching the other end. */
type EdgeCost = (cost: number, changes: Changes, isInitiallyUp: boolean) => number;

/**
 * Records how a network's links changed during a run, and finds the shortest paths in the resulting time-varying graph.
 */
export class LinkHistory implements NetworkObserver {
  /** The changes of each link, indexed by one endpoint and then by the other endpoint. */
  private readonly changes = new Map<number, Map<number, number[]>>();
  private count = 0;
  private nodes: number;

  /** @param links The topology at the start of the run. */
  constructor(private readonly links: Links) {
    this.nodes = links.nodes;
  }

  onLinkChange(at: number, a: number, b: number, isUp: boolean): void {
    const known = this.changes.get(a)?.get(b) ?? [];
    const wasUp = this.isInitiallyUp(a, b) === (known.length % 2 === 0);
    if (isUp === wasUp || (wasUp && this.count >= MAX_CHANGES)) return;
    known.push(at);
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
   * Returns the earliest time at which each node can receive a rumor that `source` publishes at time `at`, if every
   * link takes `delay`. Times are in milliseconds, and unreachable nodes get Infinity.
   */
  arrivalsFrom(source: number, at: number, delay: number): Float64Array {
    return this.search(source, at, (since, changes, isInitiallyUp) => nextUp(since, changes, isInitiallyUp) + delay);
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
