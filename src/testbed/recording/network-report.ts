// Computes the statistics of a run from a `Recorder`: coverage, latency, residue, traffic cost and theoretical lower
// bounds. Residue, traffic and delay are the criteria of Demers et al. 1987, "Epidemic algorithms for replicated
// database maintenance".

import { IP_UDP_HEADER_BYTES } from '../../core/protocol/limits.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import type { Presence } from '../scenario/mobility/presence.js';
import type { EngineKind } from '../scenario/scenario-node.js';
import type { GraphMeasures } from '../scenario/topology/measures.js';
import type { CustomMetricReport } from './custom-metrics.js';
import type { LinkTrace, MinDelays } from './link-trace.js';
import type { MembershipReport } from './membership-monitor.js';
import type { RecordedAction, Recorder, RumorRecord } from './recorder.js';
import type { StablePairsReport } from './stable-pairs.js';
import { type Distribution, distribution, percentile } from './statistics.js';
import { isEncryptedTraffic, isStrategyTraffic, type Traffic, type TrafficLoad } from './traffic-load.js';

/**
 * The statistics of one run. Times are in milliseconds, and fractions range from 0 to 1. A time is undefined if the
 * event that it measures never happened. Per-delivery costs are Infinity if nothing was delivered.
 */
export interface NetworkReport {
  readonly engine: EngineKind;
  readonly seed: number;
  /** Maximum error between the clocks of different nodes, in milliseconds. Undefined if all nodes share one clock. */
  readonly clockError: number | undefined;
  /** Number of nodes that are running at the end of the run. */
  readonly nodes: number;
  /** Time from the end of the warm-up to the end of the run. */
  readonly durationMs: number;
  readonly rumors: number;
  /**
   * Set to `any` if the strategy delivers rumors in any order, in which case a rumor counts as delivered on arrival.
   * Otherwise, rumors count as delivered in ID order.
   */
  readonly order: 'any' | undefined;
  /** Number of times that a node accepted another node's rumor for the first time. */
  readonly deliveries: number;
  /**
   * Quantiles of the latency of the expected deliveries. These are all deliveries, and one with an infinite latency for
   * each rumor that was never delivered to a running node other than its publisher.
   */
  readonly coverage: readonly { readonly fraction: number; readonly ms: number | undefined }[];
  /** Quantiles, over the rumors, of the highest latency among a rumor's expected deliveries. */
  readonly propagation: readonly { readonly fraction: number; readonly ms: number | undefined }[];
  /** Time from the first publication to the last delivery. Undefined if an expected delivery is missing. */
  readonly completion: number | undefined;
  /**
   * Time from the first publication to the last delivery, even if some rumors are undelivered. Undefined if nothing was
   * delivered.
   */
  readonly lastDelivery: number | undefined;
  /** Fraction of the expected deliveries that have happened. NaN if none are expected. */
  readonly deliveryRatio: number;
  /** Mean latency of the deliveries. */
  readonly meanDelay: number | undefined;
  /** Coverage over time, sampled every `step` milliseconds up to the slowest delivery. */
  readonly curve: { readonly step: number; readonly fractions: readonly number[] };
  /** Figures that leave out the downtime of the receivers. Present only if a node has stopped or joined. */
  readonly stable?: StablePairsReport;
  /** Fraction of (rumor, running node) pairs in which the node does not have the rumor at the end of the run. */
  readonly residue: number;
  /** Datagrams sent since the end of the warm-up, by packet kind. Byte counts exclude headers. */
  readonly traffic: readonly Traffic[];
  /**
   * Datagrams sent before the end of the warm-up, most of them the Statuses with which nodes greet their peers. No
   * other figure includes them. Undefined on real sockets, where nodes start sending before the recording begins.
   */
  readonly warmUpTraffic: Omit<Traffic, 'kind'> | undefined;
  /** Number of datagrams lost on links. */
  readonly packetsLost: number;
  /**
   * Cost per delivery: all traffic, the copies of messages, and the traffic of the dissemination strategy alone. The
   * last two are NaN if the testbed cannot read them from the datagrams.
   */
  readonly perDelivery: Cost & { readonly rumors: number; readonly strategy: Cost };
  /** Relative message redundancy: the copies of messages sent per delivery, minus 1. */
  readonly redundancy: number;
  /** Length of the longest path that a rumor took, in hops. NaN if the length is unknown. */
  readonly maxHops: number;
  /** The traffic that each of the running nodes sent, in datagrams and in bytes including headers. */
  readonly load: {
    readonly packets: Distribution | undefined;
    readonly bytes: Distribution | undefined;
    /** Bytes per node and second for which the node ran, rounded to a whole number. NaN if no time has passed. */
    readonly bytesPerSecond: number;
  };
  readonly lowerBounds: LowerBounds;
  /** Properties of the initial topology, such as its diameter. Present only if the report will show them. */
  readonly graph?: GraphMeasures | undefined;
  /** Detection time and false failures. Present only if the network has membership. */
  readonly membership?: MembershipReport;
  /** Rumors that a node accepted out of order or more than once. */
  readonly outOfOrder: ReturnType<Recorder['order']['report']>;
  readonly actions: readonly RecordedAction[];
  /** The metrics that the dissemination strategy recorded, by name. */
  readonly customMetrics: Readonly<Record<string, CustomMetricReport>>;
}

/** The average traffic per delivery, in datagrams and in bytes with and without UDP and IP headers. */
export interface Cost {
  readonly packets: number;
  readonly bytes: number;
  readonly bytesWithHeaders: number;
}

/** Theoretical lower bounds that no dissemination strategy can beat. */
interface LowerBounds {
  /** Copies needed to deliver each rumor to every running node other than its publisher. */
  readonly payloads: number;
  /** Largest distance between a publisher and a node that its rumor reached, over all links that ever existed. */
  readonly hops: number;
  /** Lower bound on the highest latency of the expected deliveries, given the links and their minimum delays. */
  readonly ms: number;
}

/** The inputs to a report that the `Recorder` does not provide. */
export interface ReportContext {
  readonly engine: EngineKind;
  readonly clockError?: number | undefined;
  readonly seed: number;
  readonly ms: number;
  readonly upNodes: readonly number[];
  readonly isPresent?: Presence;
  /** The node of each message that an external node has accepted but not sent. These messages count as missing. */
  readonly unsentSources?: readonly number[];
  readonly linkTrace: LinkTrace;
  readonly minDelays: MinDelays;
  readonly warmUpTraffic?: NetworkReport['warmUpTraffic'];
  readonly membership?: MembershipReport | undefined;
  readonly stable?: StablePairsReport | undefined;
}

const COVERAGE_FRACTIONS = [0.1, 0.5, 0.9, 0.95, 0.99, 1];
/** The quantiles of propagation time to report. They match the quantiles that Maelstrom reports. */
const PROPAGATION_FRACTIONS = [0, 0.5, 0.95, 0.99, 1];
const CURVE_STEPS = 60;
/**
 * Limits on the work spent computing the lower bounds: the number of publishing nodes to search from, and the total
 * number of search steps. If some publishers are skipped, the bounds remain valid but may be less tight.
 */
const MAX_SOURCES = 64;
const MAX_SEARCH_STEPS = 4_000_000;

export function buildReport(recorder: Recorder, context: ReportContext): NetworkReport {
  const { load, deliveries, order } = recorder;
  const { engine, seed, ms, upNodes, clockError } = context;
  const rumors = recorder.deliveryTable.published;
  const costs = perDelivery(load, deliveries);
  return {
    engine,
    seed,
    clockError,
    nodes: upNodes.length,
    durationMs: ms,
    rumors: rumors.length,
    order: recorder.countsArrivals ? 'any' : undefined,
    deliveries,
    ...measureLatencies(recorder, context),
    ...(context.stable && { stable: context.stable }),
    residue: measureResidue(rumors, context),
    traffic: load.traffic(),
    warmUpTraffic: context.warmUpTraffic,
    packetsLost: load.lost,
    perDelivery: costs,
    redundancy: costs.rumors - 1,
    maxHops: rumors.reduce((max, rumor) => Math.max(max, maxHops(rumor)), 0),
    load: {
      packets: distribution(upNodes.map((node) => load.sentBy(node).packets)),
      bytes: distribution(upNodes.map((node) => load.sentBy(node).bytes)),
      bytesPerSecond: load.bytesPerSecond(upNodes, ms),
    },
    lowerBounds: computeLowerBounds(recorder, context),
    ...(context.membership && { membership: context.membership }),
    outOfOrder: order.report(),
    actions: recorder.actions,
    customMetrics: recorder.customMetrics.report(),
  };
}

type Latencies = Pick<
  NetworkReport,
  'coverage' | 'propagation' | 'completion' | 'lastDelivery' | 'deliveryRatio' | 'meanDelay' | 'curve'
>;

/** Reports whether a node should get a rumor. A vehicle that is absent from the publication on is not a receiver. */
function isReceiver(node: number, { publishedAt }: RumorRecord, { isPresent }: ReportContext): boolean {
  return isPresent?.(node, publishedAt, Infinity) ?? true;
}

/** Computes the figures that describe the latencies of the expected deliveries. */
function measureLatencies(recorder: Recorder, context: ReportContext): Latencies {
  const { upNodes, unsentSources = [] } = context;
  const { published, nodeCount } = recorder.deliveryTable;
  const isUp = new Uint8Array(upNodes.reduce((count, node) => Math.max(count, node + 1), nodeCount));
  for (const node of upNodes) isUp[node] = 1;
  const buffer = new Float64Array(recorder.deliveries);
  const propagationTimes: number[] = [];
  let [delivered, sum, first, last] = [0, 0, Infinity, 0];
  let missing = unsentSources.reduce((count, source) => count + upNodes.length - (isUp[source] ?? 0), 0);
  for (const rumor of published) {
    let longest = 0;
    for (let node = 0; node < isUp.length; node++) {
      const latency = recorder.latencyOf(rumor, node);
      if (latency === undefined || (latency === Infinity && (isUp[node] === 0 || !isReceiver(node, rumor, context))))
        continue;
      longest = Math.max(longest, latency);
      if (latency === Infinity) missing++;
      else {
        buffer[delivered++] = latency;
        sum += latency;
        last = Math.max(last, rumor.firstAcceptedAt(node));
      }
    }
    first = Math.min(first, rumor.publishedAt);
    propagationTimes.push(longest);
  }
  const [latencies, expected] = [buffer.subarray(0, delivered).sort(), delivered + missing];
  const lastDelivery = delivered === 0 ? undefined : roundToMicroseconds(Math.max(0, last - first));
  return {
    coverage: COVERAGE_FRACTIONS.map((fraction) => ({
      fraction,
      ms: timeToReachCoverage(latencies, fraction, expected),
    })),
    propagation: propagationQuantiles(propagationTimes),
    completion: missing === 0 ? lastDelivery : undefined,
    lastDelivery,
    deliveryRatio: delivered / expected,
    meanDelay: delivered === 0 ? undefined : sum / delivered,
    curve: coverageCurve(latencies, expected),
  };
}

function measureResidue(rumors: readonly RumorRecord[], context: ReportContext): number {
  const { upNodes, unsentSources = [] } = context;
  let [pairs, stored] = [unsentSources.length * upNodes.length, 0];
  for (const rumor of rumors)
    for (const node of upNodes) {
      if (!isReceiver(node, rumor, context)) continue;
      pairs++;
      if (rumor.isStoredAt(node)) stored++;
    }
  return pairs === 0 ? 0 : (pairs - stored) / pairs;
}

/**
 * Computes the quantiles of propagation time.
 *
 * @param times Time for each rumor to reach all nodes, or Infinity if a node is missing the rumor.
 */
function propagationQuantiles(times: readonly number[]): NetworkReport['propagation'] {
  const ascending = Float64Array.from(times).sort();
  return PROPAGATION_FRACTIONS.map((fraction) => {
    const ms = percentile(ascending, fraction);
    return { fraction, ms: Number.isFinite(ms) ? ms : undefined };
  });
}

/**
 * Returns the time by which a fraction of the expected deliveries had happened, or undefined if that fraction was never
 * reached.
 *
 * @param latencies The finite latencies in ascending order, in milliseconds.
 */
export function timeToReachCoverage(
  latencies: ArrayLike<number>,
  fraction: number,
  expected: number,
): number | undefined {
  return expected === 0 ? undefined : latencies[Math.max(1, Math.ceil(fraction * expected)) - 1];
}

/**
 * Returns the fraction of the expected deliveries that had happened at evenly spaced times up to the slowest delivery.
 *
 * @param latencies The finite latencies in ascending order, in milliseconds.
 */
export function coverageCurve(latencies: ArrayLike<number>, expected: number): NetworkReport['curve'] {
  const step = percentile(latencies, 1) / CURVE_STEPS;
  // There were no deliveries, or all of them happened at the time of publication.
  if (!(step > 0)) return { step: 0, fractions: latencies.length === 0 ? [] : [latencies.length / expected] };
  const fractions: number[] = [];
  let reached = 0;
  for (let at = 1; at <= CURVE_STEPS; at++) {
    while (
      reached < latencies.length &&
      (latencies[reached] as number) <= (at === CURVE_STEPS ? Number.POSITIVE_INFINITY : at * step)
    )
      reached++;
    fractions.push(reached / expected);
  }
  return { step, fractions };
}

function perDelivery(load: TrafficLoad, deliveries: number): NetworkReport['perDelivery'] {
  const traffic = load.traffic();
  const unknown = { packets: Number.NaN, bytes: Number.NaN, bytesWithHeaders: Number.NaN };
  return {
    // Every delivery needs a copy. A lower count means that encryption or a custom protocol hides the copies.
    rumors: load.copies < deliveries ? Number.NaN : divideByDeliveries(load.copies, deliveries),
    ...costPerDelivery(traffic, deliveries),
    strategy: traffic.some(isEncryptedTraffic)
      ? unknown
      : costPerDelivery(traffic.filter(isStrategyTraffic), deliveries),
  };
}

/** Returns the total of the given traffic, divided by the number of deliveries. */
export function costPerDelivery(traffic: readonly Traffic[], deliveries: number): Cost {
  const sum = (quantity: 'packets' | 'bytes') => traffic.reduce((all, kind) => all + kind[quantity], 0);
  const [packets, bytes] = [
    divideByDeliveries(sum('packets'), deliveries),
    divideByDeliveries(sum('bytes'), deliveries),
  ];
  return { packets, bytes, bytesWithHeaders: bytes + packets * IP_UDP_HEADER_BYTES };
}

/**
 * Divides a cost by the number of deliveries. Returns Infinity if there were none, so that a run that delivers nothing
 * never looks cheap.
 */
function divideByDeliveries(amount: number, deliveries: number): number {
  return deliveries === 0 ? Number.POSITIVE_INFINITY : amount / deliveries;
}

function maxHops(rumor: RumorRecord): number {
  return rumor.hops().reduce((max, hops) => Math.max(max, hops), 0);
}

/** Computes the lower bounds. Any subset of the rumors gives valid bounds, so paths use one rumor per publisher. */
function computeLowerBounds(recorder: Recorder, context: ReportContext): LowerBounds {
  const { upNodes, linkTrace, minDelays, clockError = 0 } = context;
  const { published } = recorder.deliveryTable;
  const up = new Set(upNodes);
  const bySource = new Map(published.map((rumor) => [rumor.source, rumor]));
  const sources = Math.max(1, Math.min(MAX_SOURCES, Math.floor(MAX_SEARCH_STEPS / linkTrace.size)));
  let [hops, ms] = [0, 0];
  for (const rumor of [...bySource.values()].slice(0, sources)) {
    const { source, publishedAt } = rumor;
    const distances = linkTrace.hopsFrom(source);
    linkTrace.arrivalsFrom(source, publishedAt, minDelays).forEach((arrival, node) => {
      const isDelivered = rumor.firstAcceptedAt(node) !== Infinity;
      if (arrival === Infinity || !(isDelivered || (up.has(node) && isReceiver(node, rumor, context)))) return;
      if (isDelivered) hops = Math.max(hops, distances[node] as number);
      ms = Math.max(ms, arrival - Math.max(publishedAt, recorder.joinedAt(node)) - clockError);
    });
  }
  let payloads = 0;
  for (const rumor of published)
    for (const node of upNodes) if (node !== rumor.source && isReceiver(node, rumor, context)) payloads++;
  return { payloads, hops, ms: roundToMicroseconds(ms) };
}
