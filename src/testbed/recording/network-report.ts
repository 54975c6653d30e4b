import { IP_UDP_HEADER_BYTES } from '../../core/protocol/limits.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import type { EngineKind } from '../scenario/scenario-node.js';
import type { GraphMeasures } from '../scenario/topology/measures.js';
import { isOfStrategy, type LinkHistory, type Traffic, type TrafficLoad } from './link-history.js';
import type { MeasureReport } from './measures.js';
import { NO_NODE, type RecordedAction, type Recorder, type RumorRecord } from './recorder.js';
import { type Distribution, distribution, percentile } from './statistics.js';

/** The numbers of a run. Times are ms, shares 0 to 1; what was never reached is undefined, and what is divided by no deliveries Infinity. */
export interface NetworkReport {
  readonly engine: EngineKind;
  readonly seed: number;
  /** The ms by which times of different nodes may be wrong; undefined where all nodes have the same clock. */
  readonly clockError: number | undefined;
  /** Nodes that are up at the end. */
  readonly nodes: number;
  /** From the end of the warm-up to the end. */
  readonly durationMs: number;
  readonly rumors: number;
  /** `any`: a dissemination strategy takes rumors in any order, and all figures count them as they arrive. Otherwise they count in the order of their ids. */
  readonly order: 'any' | undefined;
  /** Acceptances of rumors from other nodes. */
  readonly deliveries: number;
  /** The time from publication after which a share of all pairs of a rumor and a node that is up was delivered. */
  readonly coverage: readonly { readonly fraction: number; readonly ms: number | undefined }[];
  /** The time from publication after which a share of the rumors was at all nodes that are up. */
  readonly propagation: readonly { readonly fraction: number; readonly ms: number | undefined }[];
  /** From the first publication to the last delivery; undefined while a pair is missing. */
  readonly completion: number | undefined;
  /** The same, also where pairs are missing; undefined: nothing was delivered. */
  readonly lastDelivery: number | undefined;
  /** The mean time from publication to a delivery at a node that is up. */
  readonly meanDelay: number | undefined;
  /** The shares at equal steps up to the last delivery. */
  readonly curve: { readonly step: number; readonly fractions: readonly number[] };
  /** The share of these pairs that is missing at the end. */
  readonly residue: number;
  /** Datagrams sent since the end of the warm-up; bytes without headers. */
  readonly traffic: readonly Traffic[];
  /** Datagrams that links lost. */
  readonly packetsLost: number;
  /** Rumors sent, datagrams of all kinds, and those of the dissemination strategy, divided by the deliveries. */
  readonly perDelivery: Cost & { readonly rumors: number; readonly strategy: Cost };
  /** Arrived datagrams with rumors but without a new one, divided by the deliveries. */
  readonly redundancy: number;
  /** Links on the longest path of a rumor; NaN: not known. */
  readonly maxHops: number;
  /** Sent per node: datagrams, and bytes with headers. */
  readonly load: { readonly packets: Distribution | undefined; readonly bytes: Distribution | undefined };
  readonly lowerBounds: LowerBounds;
  /** Of the beginning: degree, diameter, components. */
  readonly graph: GraphMeasures;
  /** Rumors accepted out of order or twice. */
  readonly outOfOrder: ReturnType<Recorder['order']['report']>;
  readonly actions: readonly RecordedAction[];
  /** What the dissemination strategy has recorded, by name. */
  readonly customMetrics: Readonly<Record<string, MeasureReport>>;
}

/** Datagrams and bytes sent for one delivery, with and without UDP and IP headers. */
export interface Cost {
  readonly packets: number;
  readonly bytes: number;
  readonly bytesWithHeaders: number;
}

/** Theoretical lower bounds: no dissemination strategy needs less. */
interface LowerBounds {
  /** n−1 for each rumor. */
  readonly payloads: number;
  /** From the sources to the farthest nodes, over all links that were ever there. */
  readonly hops: number;
  /** From publication, or from a node's later start, to the last node, over the links as they came and went and at the least delay. */
  readonly ms: number;
}

/** Facts for a report that its recorder does not have. */
export interface ReportContext {
  readonly engine: EngineKind;
  readonly clockError?: number | undefined;
  readonly seed: number;
  readonly ms: number;
  readonly upNodes: readonly number[];
  readonly linkHistory: LinkHistory;
  /** Of a link, ms. */
  readonly leastDelay: number;
  readonly graph: GraphMeasures;
}

const SHARES = [0.1, 0.5, 0.9, 0.95, 0.99, 1];
/** Of rumors; those that Maelstrom reports. */
const SPREAD_SHARES = [0, 0.5, 0.95, 0.99, 1];
const CURVE_STEPS = 60;
/** Limits of the search for the farthest nodes: the sources, and the steps from all of them. Fewer sources only lower the bounds. */
const MOST_SOURCES = 64;
const MOST_STEPS = 4_000_000;

export function reportOf(recorder: Recorder, context: ReportContext): NetworkReport {
  const { load, deliveries, order } = recorder;
  const { engine, seed, ms, upNodes, clockError } = context;
  const rumors = recorder.deliveryTable.published;
  const expected = rumors.length * upNodes.length;
  const { ages, ...times } = deliveryTimes(recorder, upNodes);
  return {
    engine,
    seed,
    clockError,
    nodes: upNodes.length,
    durationMs: ms,
    rumors: rumors.length,
    order: recorder.countsArrivals ? 'any' : undefined,
    deliveries,
    coverage: SHARES.map((fraction) => ({ fraction, ms: timeToShare(ages, fraction, expected) })),
    ...times,
    curve: coverageOver(ages, expected),
    residue: expected === 0 ? 0 : 1 - ages.length / expected,
    traffic: load.traffic(),
    packetsLost: load.lost,
    perDelivery: perDelivery(load, deliveries),
    redundancy: overDeliveries(Math.max(0, load.payloadsArrived - recorder.usefulDatagrams), deliveries),
    maxHops: rumors.reduce((most, rumor) => Math.max(most, maxHops(rumor)), 0),
    load: {
      packets: distribution(upNodes.map((node) => load.of(node).packets)),
      bytes: distribution(upNodes.map((node) => load.of(node).bytes)),
    },
    lowerBounds: {
      payloads: Math.max(0, upNodes.length - 1) * rumors.length,
      ...farthest(recorder, context),
    },
    graph: context.graph,
    outOfOrder: order.report(),
    actions: recorder.actions,
    customMetrics: recorder.measures.report(),
  };
}

type DeliveryTimes = Pick<NetworkReport, 'propagation' | 'completion' | 'lastDelivery' | 'meanDelay'>;

/** What is known of all rumors at these nodes. `ages`: the ms from publication, or from a node's later start, to each acceptance, ascending. */
export function deliveryTimes(
  recorder: Recorder,
  upNodes: readonly number[],
): DeliveryTimes & { readonly ages: Float64Array } {
  const { published } = recorder.deliveryTable;
  const [ages, spread]: [number[], number[]] = [[], []];
  const first = published.reduce((least, { publishedAt }) => Math.min(least, publishedAt), Number.POSITIVE_INFINITY);
  let [last, own] = [first, 0];
  for (const rumor of published) {
    let longest = 0;
    for (const node of upNodes) {
      const age = recorder.ageOf(rumor, node);
      longest = Math.max(longest, age);
      if (age === Number.POSITIVE_INFINITY) continue;
      ages.push(age);
      if (rumor.deliveredBy(node) === NO_NODE)
        own++; // it was there at once, which is no delivery
      else last = Math.max(last, rumor.acceptedAt(node));
    }
    spread.push(longest);
  }
  const duration = published.length === 0 ? undefined : roundToMicroseconds(last - first);
  return {
    propagation: spreadOf(spread),
    completion: ages.length < published.length * upNodes.length ? undefined : duration,
    lastDelivery: recorder.deliveries === 0 ? undefined : duration,
    meanDelay: ages.length === own ? undefined : ages.reduce((sum, age) => sum + age, 0) / (ages.length - own),
    ages: new Float64Array(ages).sort(),
  };
}

/** `times`: from the publication of each rumor until all nodes held it; Infinity: one lacks it. */
function spreadOf(times: readonly number[]): NetworkReport['propagation'] {
  const ascending = Float64Array.from(times).sort();
  return SPREAD_SHARES.map((share) => {
    const ms = percentile(ascending, share);
    return { fraction: share, ms: Number.isFinite(ms) ? ms : undefined };
  });
}

/** The ms after which a share of the expected deliveries was made; undefined: never. `ages`: those of all that were, ascending. */
export function timeToShare(ages: ArrayLike<number>, share: number, expected: number): number | undefined {
  return expected === 0 ? undefined : ages[Math.max(1, Math.ceil(share * expected)) - 1];
}

/** The shares of the expected deliveries that were made, at equal steps up to the last one. `ages`: as above. */
export function coverageOver(ages: ArrayLike<number>, expected: number): NetworkReport['curve'] {
  const step = percentile(ages, 1) / CURVE_STEPS;
  if (!(step > 0)) return { step: 0, fractions: ages.length === 0 ? [] : [ages.length / expected] }; // in the moment of publication
  const shares: number[] = [];
  let reached = 0;
  for (let at = 1; at <= CURVE_STEPS; at++) {
    while (
      reached < ages.length &&
      (ages[reached] as number) <= (at === CURVE_STEPS ? Number.POSITIVE_INFINITY : at * step)
    )
      reached++;
    shares.push(reached / expected);
  }
  return { step, fractions: shares };
}

function perDelivery(load: TrafficLoad, deliveries: number): NetworkReport['perDelivery'] {
  const traffic = load.traffic();
  return {
    rumors: overDeliveries(load.rumors, deliveries),
    ...costOf(traffic, deliveries),
    strategy: costOf(traffic.filter(isOfStrategy), deliveries),
  };
}

/** Of some datagrams, divided by the deliveries. */
export function costOf(traffic: readonly Traffic[], deliveries: number): Cost {
  const sum = (quantity: 'packets' | 'bytes') => traffic.reduce((all, kind) => all + kind[quantity], 0);
  const [packets, bytes] = [overDeliveries(sum('packets'), deliveries), overDeliveries(sum('bytes'), deliveries)];
  return { packets, bytes, bytesWithHeaders: bytes + packets * IP_UDP_HEADER_BYTES };
}

/** Also where nothing was sent, a run that delivers nothing is not a cheap one. */
function overDeliveries(amount: number, deliveries: number): number {
  return deliveries === 0 ? Number.POSITIVE_INFINITY : amount / deliveries;
}

function maxHops(rumor: RumorRecord): number {
  return rumor.hops().reduce((most, hops) => Math.max(most, hops), 0);
}

/** The lower bounds of hops and time: of one rumor of each source. */
function farthest(
  recorder: Recorder,
  { upNodes, linkHistory, leastDelay }: ReportContext,
): Pick<LowerBounds, 'hops' | 'ms'> {
  const bySource = new Map(recorder.deliveryTable.published.map((rumor) => [rumor.source, rumor]));
  const sources = Math.max(1, Math.min(MOST_SOURCES, Math.floor(MOST_STEPS / linkHistory.size)));
  const most = { hops: 0, ms: 0 };
  for (const { source, publishedAt } of [...bySource.values()].slice(0, sources)) {
    const [hops, arrivals] = [linkHistory.hopsFrom(source), linkHistory.arrivalsFrom(source, publishedAt, leastDelay)];
    for (const node of upNodes) {
      const arrival = arrivals[node] ?? Number.POSITIVE_INFINITY;
      if (arrival === Number.POSITIVE_INFINITY) continue;
      most.hops = Math.max(most.hops, hops[node] as number);
      most.ms = Math.max(
        most.ms,
        roundToMicroseconds(Math.max(0, arrival - Math.max(publishedAt, recorder.startedAt(node)))),
      );
    }
  }
  return most;
}
