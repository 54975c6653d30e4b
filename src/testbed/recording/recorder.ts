// What happened in a run, for reports and assertions: actions, texts out of order, and the way of each rumor: who brought it to each node, when, and
// after how many hops.
import type { Peer } from '../../core/protocol/context.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';
import type { NetworkObserver, NodeStateChange } from '../engines/network-observer.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import { TrafficLoad } from './link-history.js';
import { RecordedMeasures } from './measures.js';

/** An action on the network, in words. */
export interface RecordedAction {
  readonly at: number;
  readonly description: string;
}

/** Limit of recorded actions: churn of a large network makes more than anybody reads. */
const MOST_ACTIONS = 10_000;

/** An observer that records the data of reports, assertions and charts in bounded memory. Times are ms of the network's time. */
export class Recorder implements NetworkObserver {
  readonly deliveryTable: DeliveryTable;
  readonly load: TrafficLoad;
  readonly measures: RecordedMeasures;
  readonly order = new OrderChecker();
  /** Acceptances of rumors from other nodes. */
  deliveries = 0;
  /** Datagrams with at least one new rumor. */
  usefulDatagrams = 0;
  readonly actions: RecordedAction[] = [];
  /** When each node was added or started again: it cannot have accepted anything before. */
  private readonly startTimes: number[] = [];
  private last = { at: -1, node: NO_NODE, from: NO_NODE };

  /** `arrivals`: given where a dissemination strategy takes rumors in any order. They count as they arrive then, and not in their turn. */
  constructor(
    nodes: number,
    measures = new RecordedMeasures(),
    private readonly arrivals?: { nodeOf(peer: Peer): number | undefined },
    private readonly keepsFormerHolders = false,
  ) {
    this.measures = measures;
    this.deliveryTable = new DeliveryTable(nodes);
    this.load = new TrafficLoad(nodes);
  }

  onPacket(_at: number, from: number, _to: number, kind: string, bytes: number, delay: number, rumors: number): void {
    this.load.add(from, kind, bytes, delay, rumors);
  }

  onAccepted(at: number, node: number, origin: string, id: number, from: number): void {
    this.order.accept(at, node, origin, id);
    if (this.countsArrivals && this.holds(node, origin, id)) return;
    this.deliveryTable.accept(at, node, origin, id, from);
    if (from !== NO_NODE) this.countDelivery(at, node, from);
  }

  get countsArrivals(): boolean {
    return this.arrivals !== undefined;
  }

  wants(kind: EventKind): boolean {
    return kind === 'rumor' && this.countsArrivals;
  }

  onEvent(at: number, node: number, event: NodeEvent): void {
    if (event.kind !== 'rumor' || !event.isNew || event.rumor.text === '') return;
    const { origin, id } = event.rumor;
    const from = this.arrivals?.nodeOf(event.from);
    if (from === undefined || this.holds(node, origin, id)) return;
    if (this.deliveryTable.accept(at, node, origin, id, from)) this.countDelivery(at, node, from);
  }

  /** Whether the node has got the rumor, as far as that is recorded. */
  holds(node: number, origin: string, id: number): boolean {
    return this.deliveryTable.find(origin, id)?.holds(node) === true;
  }

  private countDelivery(at: number, node: number, from: number): void {
    this.deliveries++;
    const { last } = this;
    if (last.at === at && last.node === node && last.from === from) return;
    this.last = { at, node, from };
    this.usefulDatagrams++;
  }

  onNodeChange(at: number, node: number, change: NodeStateChange): void {
    if (change === 'added' || change === 'restarted-without-state' || change === 'restarted')
      this.startTimes[node] = at;
    if (change !== 'restarted-without-state') return;
    this.deliveryTable.forget(node, this.keepsFormerHolders ? at : undefined);
    this.order.forget(node);
  }

  /** When the node was added or last started, in ms; 0: at the beginning. */
  startedAt(node: number): number {
    return this.startTimes[node] ?? 0;
  }

  /** The ms from the publication of a rumor, or from a node's later start, until the node held it; Infinity: it does not. */
  ageOf(rumor: RumorRecord, node: number): number {
    const began = Math.max(rumor.publishedAt, this.startedAt(node));
    return rumor.holds(node)
      ? roundToMicroseconds(Math.max(0, rumor.acceptedAt(node) - began))
      : Number.POSITIVE_INFINITY;
  }

  note(at: number, what: string): void {
    if (this.actions.length < MOST_ACTIONS) this.actions.push({ at, description: what });
  }
}

/** Pairs of a rumor and a node that are kept at most: 24 bytes each. */
const MOST_PAIRS = 16_000_000;

/**
 * A table of rumors and nodes: when each node accepted each rumor, and from which neighbor. Coverage, hops and spreading trees are read
 * from it. It keeps `MOST_PAIRS` pairs; what goes beyond is only counted.
 */
class DeliveryTable {
  readonly rumors: RumorRecord[] = [];
  private readonly byOrigin = new Map<string, Map<number, RumorRecord>>();

  /** `nodes`: of the beginning. It counts those that join. */
  constructor(private nodes: number) {}

  /** Returns false where there is no room for the rumor. */
  accept(at: number, node: number, origin: string, id: number, from: number): boolean {
    this.nodes = Math.max(this.nodes, node + 1);
    const rumor = this.find(origin, id) ?? this.add(origin, id);
    rumor?.accept(node, roundToMicroseconds(Math.max(0, at)), from);
    return rumor !== undefined;
  }

  find(origin: string, id: number): RumorRecord | undefined {
    return this.byOrigin.get(origin)?.get(id);
  }

  /** Throws INVALID_REQUEST for an unknown rumor. */
  get(origin: string, id: number): RumorRecord {
    const rumor = this.find(origin, id);
    if (rumor === undefined) throw invalidRequest(`rumor ${id} from "${origin}" was not seen in this network`);
    return rumor;
  }

  /** Whether all of some nodes hold the same rumors. */
  isEqualAt(nodes: readonly number[]): boolean {
    return this.rumors.every((rumor) => nodes.every((node) => rumor.holds(node) === rumor.holds(nodes[0] as number)));
  }

  /** Rumors whose publication was recorded. */
  get published(): RumorRecord[] {
    return this.rumors.filter(({ source }) => source !== NO_NODE);
  }

  /** For a node that has lost its memory. `at`: given where it is to be remembered as a former holder. */
  forget(node: number, at: number | undefined): void {
    for (const rumor of this.rumors) rumor.forget(node, at);
  }

  private add(origin: string, id: number): RumorRecord | undefined {
    if ((this.rumors.length + 1) * this.nodes > MOST_PAIRS) return undefined;
    const rumor = new RumorRecord(origin, id, this.nodes);
    this.rumors.push(rumor);
    const ofOrigin = this.byOrigin.get(origin);
    if (ofOrigin === undefined) this.byOrigin.set(origin, new Map([[id, rumor]]));
    else ofOrigin.set(id, rumor);
    return rumor;
  }
}

/** A rumor that a node accepted before an earlier one of its origin, or twice. */
export interface Disorder {
  readonly at: number;
  readonly node: number;
  readonly origin: string;
  readonly id: number;
  readonly expected: number;
}

const MOST_KEPT = 20;

/**
 * A checker of the order of acceptance: each node accepts each text of an origin once, and none before an earlier one. Route rumors have
 * ids too, but are not reported here. So a skipped id counts only if it is that of a text, which may be seen later and at another node:
 * reports of processes do not come in the order in which things happened.
 */
class OrderChecker {
  /** By origin and ids: where another id was accepted than the expected one, the first time and how often. */
  private readonly surprises = new Map<string, { readonly first: Disorder; count: number }>();
  /** By origin, the ids of all accepted texts, and by node the one that it expects next: a map for each node would take 200 bytes of it. */
  private readonly origins = new Map<string, { readonly texts: Set<number>; readonly nextIds: Map<number, number> }>();

  accept(at: number, node: number, origin: string, id: number): void {
    let known = this.origins.get(origin);
    if (known === undefined) this.origins.set(origin, (known = { texts: new Set(), nextIds: new Map() }));
    const expected = known.nextIds.get(node) ?? 1;
    known.nextIds.set(node, id + 1);
    known.texts.add(id);
    if (id === expected) return;
    const key = `${expected} ${id} ${origin}`;
    const surprise = this.surprises.get(key);
    if (surprise === undefined) this.surprises.set(key, { first: { at, node, origin, id, expected }, count: 1 });
    else surprise.count++;
  }

  /** For a node that has lost its memory. */
  forget(node: number): void {
    for (const { nextIds } of this.origins.values()) nextIds.delete(node);
  }

  /** How often it was broken, and the first examples. */
  report(): { readonly count: number; readonly examples: readonly Disorder[] } {
    const broken = [...this.surprises.values()].filter(
      ({ first }) => first.id < first.expected || this.skipsText(first),
    );
    const examples = broken.map(({ first }) => first).sort((a, b) => a.at - b.at);
    return { count: broken.reduce((sum, { count }) => sum + count, 0), examples: examples.slice(0, MOST_KEPT) };
  }

  private skipsText({ origin, expected, id }: Disorder): boolean {
    for (const text of this.origins.get(origin)?.texts ?? []) if (text >= expected && text < id) return true;
    return false;
  }
}

/** The deliverer of a rumor at its source, and at nodes that do not hold it. */
export const NO_NODE = -1;
const NEVER = -1;

/** A record of one rumor at all nodes. Times are ms. */
export class RumorRecord {
  /** Node and time of the publication; NO_NODE and −1 until that is reported. */
  source = NO_NODE;
  publishedAt = NEVER;
  /** By node; −1: it does not hold the rumor. */
  private readonly acceptedTimes: number[];
  private readonly deliverers: number[];
  /** Also of nodes that have lost their memory since. NaN: a deliverer on the way has not reported the rumor yet. */
  private readonly hopCounts: number[];
  /** Who held it until they lost their memory, where the recorder keeps them: they grow with every restart. */
  private readonly formerHolders: { readonly node: number; readonly since: number; readonly until: number }[] = [];

  constructor(
    readonly origin: string,
    readonly id: number,
    nodes: number,
  ) {
    this.acceptedTimes = new Array<number>(nodes).fill(NEVER);
    this.deliverers = new Array<number>(nodes).fill(NO_NODE);
    this.hopCounts = new Array<number>(nodes).fill(Number.NaN);
  }

  /** Without effect where the node holds the rumor already. */
  accept(node: number, at: number, from: number): void {
    if (this.holds(node)) return;
    this.acceptedTimes[node] = at;
    this.deliverers[node] = from;
    // A deliverer that has lost its memory keeps its count: it may have sent this before, and may get it again from here, a circle without a beginning. On real
    // sockets a report can overtake that of its new way; then the old one counts, which may be shorter.
    this.hopCounts[node] = from === NO_NODE ? 0 : (this.hopCounts[from] ?? Number.NaN) + 1;
    if (from !== NO_NODE) return;
    this.source = node;
    this.publishedAt = at;
  }

  forget(node: number, at: number | undefined): void {
    if (at !== undefined && this.holds(node))
      this.formerHolders.push({ node, since: this.acceptedAt(node), until: at });
    this.acceptedTimes[node] = NEVER;
  }

  holds(node: number): boolean {
    return (this.acceptedTimes[node] ?? NEVER) !== NEVER;
  }

  /** Since when a node had held it just before a time; Infinity: it did not. Of a former holder only where they are kept. */
  heldSince(node: number, before: number): number {
    if (this.holds(node) && this.acceptedAt(node) < before) return this.acceptedAt(node);
    return (
      this.formerHolders.find((each) => each.node === node && each.since < before && before <= each.until)?.since ??
      Number.POSITIVE_INFINITY
    );
  }

  /** −1: the node does not hold the rumor. */
  acceptedAt(node: number): number {
    return this.acceptedTimes[node] ?? NEVER;
  }

  /** NO_NODE at its source. */
  deliveredBy(node: number): number {
    return this.deliverers[node] ?? NO_NODE;
  }

  /** By node, the links on the path from the source at the time of delivery; 0 where the rumor is not held, NaN: not known. */
  hops(): readonly number[] {
    return this.hopCounts.map((_, node) => (this.holds(node) ? this.countHops(node) : 0));
  }

  /** For acceptances reported before that of their deliverer: on real sockets reports overtake one another. */
  private countHops(node: number): number {
    // A node that lost its memory may have the rumor from its own descendant, which makes a circle: a path has no more links than nodes.
    for (let at = node, hops = 0; hops < this.acceptedTimes.length; at = this.deliveredBy(at), hops++) {
      const known = this.hopCounts[at] ?? Number.NaN;
      if (!Number.isNaN(known)) return hops + known;
    }
    return Number.NaN;
  }
}
