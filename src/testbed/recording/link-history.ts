// When each link was up, and what passed on it: datagrams and bytes, by their kind.
import { IP_UDP_HEADER_BYTES } from '../../core/protocol/limits.js';
import type { CounterLabel } from '../../wire/packet-counters.js';
import type { NetworkObserver } from '../engines/network-observer.js';
import { DROP } from '../scenario/links/link-rule.js';
import { CompleteGraph, type Links } from '../scenario/topology/links.js';

/** ms at which a link went up or down, in turn. */
type Changes = readonly number[];

const NO_CHANGES: Changes = [];
/** Changes that are kept: 8 bytes each. After them a link that is up counts as up for ever, which only lowers a lower bound. */
const MOST_CHANGES = 1_000_000;

/** Takes a cost to the other end of a link. */
type Crossing = (cost: number, changes: Changes, isUpAtFirst: boolean) => number;

/** The links of a network as they came and went since its beginning: what any rumor needs at the least from one node to the others. */
export class LinkHistory implements NetworkObserver {
  /** By node and other end. */
  private readonly changes = new Map<number, Map<number, number[]>>();
  private count = 0;
  private nodes: number;

  /** `links`: of the beginning. */
  constructor(private readonly links: Links) {
    this.nodes = links.nodes;
  }

  onLinkChange(at: number, a: number, b: number, isUp: boolean): void {
    const known = this.changes.get(a)?.get(b) ?? [];
    const wasUp = this.isUpAtFirst(a, b) === (known.length % 2 === 0);
    if (isUp === wasUp || (wasUp && this.count >= MOST_CHANGES)) return;
    known.push(at);
    this.count++;
    this.nodes = Math.max(this.nodes, a + 1, b + 1);
    this.changesOf(a).set(b, known);
    this.changesOf(b).set(a, known);
  }

  /** Nodes and ends of links: the steps of a search. */
  get size(): number {
    if (this.isComplete) return this.nodes;
    let size = this.nodes;
    for (let node = 0; node < this.links.nodes; node++) size += this.links.degree(node);
    return size;
  }

  /** For each node the fewest hops from `source`, over links that were ever there; Infinity: there is no way. */
  hopsFrom(source: number): Float64Array {
    return this.search(source, 0, (hops) => hops + 1);
  }

  /** For each node the earliest ms at which it can hold what `source` publishes at `at`, if each link takes `delay` ms; Infinity: never. */
  arrivalsFrom(source: number, at: number, delay: number): Float64Array {
    return this.search(source, at, (since, changes, isUpAtFirst) => nextUp(since, changes, isUpAtFirst) + delay);
  }

  private search(source: number, start: number, cross: Crossing): Float64Array {
    const { links, isComplete } = this;
    const costs = new Float64Array(this.nodes).fill(Number.POSITIVE_INFINITY);
    costs[source] = start;
    const queue = [source];
    const isQueued = new Uint8Array(this.nodes);
    const reach = (node: number, other: number, changes: Changes, isUpAtFirst: boolean): void => {
      const cost = cross(costs[node] as number, changes, isUpAtFirst);
      if (cost >= (costs[other] as number)) return;
      costs[other] = cost;
      if (isQueued[other] === 0 && !isComplete) queue.push(other);
      isQueued[other] = 1;
    };
    for (const node of queue) {
      isQueued[node] = 0; // it comes again if a lower cost is found
      const changed = this.changes.size === 0 ? undefined : this.changes.get(node);
      for (let at = 0, degree = node < links.nodes ? links.degree(node) : 0; at < degree; at++) {
        const other = links.neighbor(node, at);
        reach(node, other, changed?.get(other) ?? NO_CHANGES, true);
      }
      if (changed !== undefined)
        for (const [other, changes] of changed) if (!this.isUpAtFirst(node, other)) reach(node, other, changes, false);
    }
    return costs;
  }

  /** Every node is one hop from every other. */
  private get isComplete(): boolean {
    return this.links instanceof CompleteGraph && this.count === 0;
  }

  private isUpAtFirst(a: number, b: number): boolean {
    return Math.max(a, b) < this.links.nodes && this.links.indexOf(a, b) >= 0;
  }

  private changesOf(node: number): Map<number, number[]> {
    let changes = this.changes.get(node);
    if (changes === undefined) this.changes.set(node, (changes = new Map()));
    return changes;
  }
}

/** The first ms from `since` on at which a link is up; Infinity: it is not up again. */
function nextUp(since: number, changes: Changes, isUpAtFirst: boolean): number {
  let past = 0;
  while (past < changes.length && (changes[past] as number) <= since) past++;
  return isUpAtFirst === (past % 2 === 0) ? since : (changes[past] ?? Number.POSITIVE_INFINITY);
}

/** Datagrams of one kind, and their bytes without headers. */
export interface Traffic {
  readonly kind: string;
  readonly packets: number;
  readonly bytes: number;
}

const OF_THE_NODE: ReadonlySet<string> = new Set<CounterLabel>([
  'status',
  'private',
  'data_request',
  'data_reply',
  'search_request',
  'search_reply',
]);

/** Whether dissemination strategies send this kind. All others the node sends by itself: it greets, acknowledges, compares, and carries what is for one node. */
export function isOfStrategy({ kind }: Traffic): boolean {
  return !OF_THE_NODE.has(kind);
}

/** Counts of sent datagrams by kind and by node. */
export class TrafficLoad {
  /** Rumors sent, each as often as it was. */
  rumors = 0;
  /** Datagrams with rumors that were not lost. */
  payloadsArrived = 0;
  /** Datagrams that links lost. */
  lost = 0;
  /** A handful, the frequent ones early: looking through them is quicker than a Map. */
  private readonly kinds: { readonly kind: string; packets: number; bytes: number }[] = [];
  /** By node. */
  private readonly packets: number[];
  private readonly bytes: number[];

  constructor(nodes: number) {
    this.packets = new Array<number>(nodes).fill(0);
    this.bytes = new Array<number>(nodes).fill(0);
  }

  /** Counts a datagram. `bytes`: without headers. `delay`: ms, or DROP. `rumors`: how many it holds. */
  add(from: number, kind: string, bytes: number, delay: number, rumors: number): void {
    let tally = this.kinds.find((each) => each.kind === kind);
    if (tally === undefined) this.kinds.push((tally = { kind, packets: 0, bytes: 0 }));
    tally.packets++;
    tally.bytes += bytes;
    this.packets[from] = (this.packets[from] ?? 0) + 1;
    this.bytes[from] = (this.bytes[from] ?? 0) + bytes + IP_UDP_HEADER_BYTES;
    if (delay === DROP) this.lost++;
    this.rumors += rumors;
    if (rumors > 0 && delay !== DROP) this.payloadsArrived++;
  }

  /** Most packets first. */
  traffic(): Traffic[] {
    return this.kinds.map((tally) => ({ ...tally })).sort((a, b) => b.packets - a.packets);
  }

  /** Datagrams of a node, and their bytes with headers. */
  of(node: number): { readonly packets: number; readonly bytes: number } {
    return { packets: this.packets[node] ?? 0, bytes: this.bytes[node] ?? 0 };
  }
}
