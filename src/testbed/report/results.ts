// Result types and statistics across runs: the pass rate, the distribution of each metric, coverage curves and traffic
// per delivery.
//
// The terminal, HTML and JSON reports take their figures from this file, so that the reports always agree. A single
// figure for several runs is their median.
//
// The overall outcome is FAIL if any run failed, otherwise INVALID if any run was invalid, and otherwise PASS.

import { formatCount, formatNumber } from '../../text/format.js';
import type { MachineReport } from '../checker/machine/machine-monitor.js';
import type { Outcome, Result } from '../checker/result.js';
import type { Engine } from '../engines/engine.js';
import type { MembershipReport } from '../recording/membership-monitor.js';
import { type Cost, costPerDelivery, type NetworkReport } from '../recording/network-report.js';
import type { Recorder } from '../recording/recorder.js';
import type { RunTraceRecorder } from '../recording/run-trace.js';
import type { RunningPeriods } from '../recording/stable-pairs.js';
import { type Distribution, distribution, mean } from '../recording/statistics.js';
import { isEncryptedTraffic, isStrategyTraffic, type Traffic } from '../recording/traffic-load.js';
import type { AssertionResult } from '../scenario/assertion.js';
import type { Scenario } from '../scenario/scenario.js';
import type { EngineKind } from '../scenario/scenario-node.js';
import type { CoverageCurve } from './charts/coverage.js';
import { formatValue } from './format.js';

/** A list of runs, for functions that need only their reports. */
export type Reports = readonly { readonly report: NetworkReport }[];

/** The report of a run, together with its assertion results and outcome. */
export interface CheckedReport {
  readonly report: NetworkReport;
  /** One result per assertion, in the order of the scenario's assertions. */
  readonly assertionResults: readonly AssertionResult[];
  /** Overall result, derived from the assertions, the traffic checks and the machine load. */
  readonly result: Result;
}

export interface ScenarioRun extends CheckedReport {
  readonly seed: number;
  /** Wall-clock duration of the run, including setup. */
  readonly seconds: number;
  /** SHA-256 hash of every packet and event. Present only if a digest was requested. */
  readonly digest?: string;
}

export interface ScenarioRuns {
  readonly engine: EngineKind;
  readonly runs: readonly [ScenarioRun, ...ScenarioRun[]];
  readonly passRate: PassRate;
  readonly summary: Summary;
}

/** The parts of a finished run from which charts and exports read their data. Valid until the network is closed. */
export interface ReportSource {
  readonly scenario: Scenario;
  readonly engine: Engine;
  readonly recorder: Recorder;
  readonly trace?: RunTraceRecorder | undefined;
  listUptimes(): RunningPeriods[];
}

/** The fraction of runs that passed, with its confidence interval. */
export interface PassRate {
  readonly passed: number;
  readonly failed: number;
  /** Number of runs whose result is unreliable because the machine was overloaded. */
  readonly invalid: number;
  /** Fraction of the valid runs that passed, from 0 to 1. Undefined if there are no valid runs. */
  readonly fraction: number | undefined;
  /** Lower bound of the 95% confidence interval of `fraction`. */
  readonly low: number;
  readonly high: number;
}

/** Critical value of the standard normal distribution for a two-sided 95% confidence interval. */
const Z_95 = 1.959_964;

/**
 * Computes the pass rate and its Wilson score interval (Wilson, JASA 22, 1927). Unlike the normal approximation, this
 * interval remains accurate for few runs and for rates near 0 or 1.
 */
export function passRateOf(outcomes: readonly Outcome[]): PassRate {
  const [passed, failed, invalid] = (['PASS', 'FAIL', 'INVALID'] as const).map(
    (one) => outcomes.filter((outcome) => outcome === one).length,
  ) as [number, number, number];
  const runs = passed + failed;
  if (runs === 0) return { passed, failed, invalid, fraction: undefined, low: 0, high: 1 };
  const fraction = passed / runs;
  const middle = fraction + Z_95 ** 2 / (2 * runs);
  const half = Z_95 * Math.sqrt((fraction * (1 - fraction)) / runs + Z_95 ** 2 / (4 * runs ** 2));
  const scale = 1 + Z_95 ** 2 / runs;
  // Handle the cases in which all runs failed or all passed separately. Rounding errors would otherwise keep the bounds
  // from being exactly 0 or 1.
  const [low, high] = [failed === runs ? 0 : (middle - half) / scale, failed === 0 ? 1 : (middle + half) / scale];
  return { passed, failed, invalid, fraction, low, high };
}

/** Returns FAIL if any run failed, otherwise INVALID if any run was invalid, and otherwise PASS. */
export function outcomeOf({ failed, invalid }: PassRate): Outcome {
  if (failed > 0) return 'FAIL';
  return invalid > 0 ? 'INVALID' : 'PASS';
}

/**
 * Accessors for the metrics of a report, by name. Undefined or Infinity means that the run never reached the target.
 */
const METRIC_ACCESSORS = {
  durationMs: (report: NetworkReport) => report.durationMs,
  nodes: (report: NetworkReport) => report.nodes,
  rumors: (report: NetworkReport) => report.rumors,
  deliveries: (report: NetworkReport) => report.deliveries,
  timeTo10: (report: NetworkReport) => timeTo(report, 0.1),
  timeTo50: (report: NetworkReport) => timeTo(report, 0.5),
  timeTo90: (report: NetworkReport) => timeTo(report, 0.9),
  timeTo95: (report: NetworkReport) => timeTo(report, 0.95),
  timeTo99: (report: NetworkReport) => timeTo(report, 0.99),
  timeTo100: (report: NetworkReport) => timeTo(report, 1),
  completion: (report: NetworkReport) => report.completion,
  lastDelivery: (report: NetworkReport) => report.lastDelivery,
  meanDelay: (report: NetworkReport) => report.meanDelay,
  stablePairs: (report: NetworkReport) => report.stable?.pairs ?? Number.NaN,
  stableDelivered: (report: NetworkReport) => report.stable?.delivered ?? Number.NaN,
  stableMedian: (report: NetworkReport) => report.stable?.median ?? Number.NaN,
  deliveryRatio: (report: NetworkReport) => report.deliveryRatio,
  residue: (report: NetworkReport) => report.residue,
  rumorsPerDelivery: (report: NetworkReport) => report.perDelivery.rumors,
  packetsPerDelivery: (report: NetworkReport) => report.perDelivery.packets,
  bytesPerDelivery: (report: NetworkReport) => report.perDelivery.bytes,
  bytesWithHeadersPerDelivery: (report: NetworkReport) => report.perDelivery.bytesWithHeaders,
  strategyPacketsPerDelivery: (report: NetworkReport) => report.perDelivery.strategy.packets,
  strategyBytesWithHeadersPerDelivery: (report: NetworkReport) => report.perDelivery.strategy.bytesWithHeaders,
  redundancy: (report: NetworkReport) => report.redundancy,
  maxHops: (report: NetworkReport) => report.maxHops,
  packetsLost: (report: NetworkReport) => report.packetsLost,
  packetsPerNode: (report: NetworkReport) => report.load.packets?.mean,
  maxPacketsPerNode: (report: NetworkReport) => report.load.packets?.max,
  lowerBoundMs: (report: NetworkReport) => report.lowerBounds.ms,
  lowerBoundHops: (report: NetworkReport) => report.lowerBounds.hops,
  lowerBoundPayloads: (report: NetworkReport) => report.lowerBounds.payloads,
} as const satisfies Record<string, (report: NetworkReport) => number | undefined>;

export type SummaryMetric = keyof typeof METRIC_ACCESSORS;

/**
 * Returns the named metric of a report. Returns Infinity if the run never reached the milestone that the metric
 * measures, for example full coverage.
 */
export function getMetric(report: NetworkReport, name: SummaryMetric): number {
  return METRIC_ACCESSORS[name](report) ?? Number.POSITIVE_INFINITY;
}

/** Statistics across the runs of a scenario. */
interface Summary {
  readonly runs: number;
  /**
   * Distribution of each metric across runs. A run that never reached the target counts as Infinity. `runs` is the
   * number of runs with a finite value; the entry is undefined if there are none.
   */
  readonly metrics: Readonly<Record<SummaryMetric, (Distribution & { readonly runs: number }) | undefined>>;
  readonly customMetrics: ReturnType<typeof summarizeCustomMetrics>;
  /** Coverage sampled every `step` milliseconds, up to the highest delivery latency of any run. */
  readonly curve: {
    readonly step: number;
    readonly mean: readonly number[];
    readonly p10: readonly number[];
    readonly p90: readonly number[];
  };
}

const CURVE_SAMPLES = 60;

export function summarize(runs: Reports): Summary {
  const names = Object.keys(METRIC_ACCESSORS) as SummaryMetric[];
  const numbers = Object.fromEntries(names.map((name) => [name, summarizeMetric(runs, name)]));
  return {
    runs: runs.length,
    metrics: numbers as Summary['metrics'],
    customMetrics: summarizeCustomMetrics(runs),
    curve: computeCoverageCurve(runs),
  };
}

/** Returns the median of a report value across runs. */
export function medianOf(runs: Reports, number: (report: NetworkReport) => number): number {
  return distributionOf(runs.map(({ report }) => number(report))).median;
}

/** Returns the distribution of a metric across runs. */
export function metricDistribution(runs: Reports, name: SummaryMetric): Distribution {
  return distributionOf(runs.map(({ report }) => getMetric(report, name)));
}

const UNKNOWN_DISTRIBUTION = { ...(distribution([Number.NaN]) as Distribution), variance: Number.NaN };

/** Returns the distribution of the known values. If all values are unknown (NaN), every statistic is NaN. */
function distributionOf(values: readonly number[]): Distribution {
  return distribution(values.filter((value) => !Number.isNaN(value))) ?? UNKNOWN_DISTRIBUTION;
}

const TIME_METRICS = /^timeTo|Ms$|^(?:completion|lastDelivery|meanDelay|stableMedian)$/;

/** Formats a value of a metric with its unit. */
export function formatMetric(name: SummaryMetric, value: number): string {
  if (name === 'residue' || name === 'deliveryRatio' || name === 'stableDelivered')
    return formatValue(100 * value, '%');
  return formatValue(value, TIME_METRICS.test(name) ? ' ms' : '');
}

/** Formats the median of a metric, and the number of runs that never reached its milestone, such as full coverage. */
export function formatMedian(runs: Reports, name: SummaryMetric): string {
  const { median } = metricDistribution(runs, name);
  const never = runs.filter(({ report }) => getMetric(report, name) === Number.POSITIVE_INFINITY).length;
  const reason = TIME_METRICS.test(name) ? 'not reached' : 'n/a';
  const note = never > 0 && Number.isFinite(median) ? ` (${reason} in ${never} of ${runs.length} runs)` : '';
  return formatMetric(name, median) + note;
}

function timeTo({ coverage }: NetworkReport, wanted: number): number | undefined {
  return coverage.find(({ fraction }) => fraction === wanted)?.ms;
}

function summarizeMetric(runs: Reports, name: SummaryMetric): Summary['metrics'][SummaryMetric] {
  const finite = runs.filter(({ report }) => Number.isFinite(getMetric(report, name))).length;
  return finite === 0 ? undefined : { ...metricDistribution(runs, name), runs: finite };
}

/** Returns the number of successful checks of each requirement, summed over the runs. */
export function totalCheckCounts(runs: readonly CheckedReport[]): ReadonlyMap<string, number> {
  const totals = new Map<string, number>();
  for (const { result } of runs)
    for (const [requirement, times] of Object.entries(result.checkCounts))
      totals.set(requirement, (totals.get(requirement) ?? 0) + times);
  return totals;
}

/** Returns the worst value of each measure of machine load in any run, or undefined if the load was not measured. */
export function worstMachineLoad(runs: readonly CheckedReport[]) {
  const machines = runs.flatMap(({ result }) => result.machine ?? []);
  if (machines[0] === undefined) return undefined;
  const maxOf = (pick: (machine: MachineReport) => number) => Math.max(...machines.map(pick));
  return {
    cores: machines[0].cores,
    timerLag: Math.round(maxOf(({ timerLag }) => timerLag.max)),
    slowdown: maxOf(({ slowdown }) => slowdown.p90),
    cpuStarvation: maxOf(({ cpuStarvation }) => cpuStarvation),
    // NaN if the operating system does not report the value.
    cpuPressure: maxOf(({ cpuPressure = Number.NaN }) => cpuPressure),
    cpuSteal: maxOf(({ cpuSteal = Number.NaN }) => cpuSteal),
    drops: maxOf(({ drops }) => Object.values(drops.nodes).reduce((sum, each) => sum + each, drops.proxy)),
    overloadReasons: [...new Set(machines.flatMap(({ overloadReasons }) => overloadReasons))],
  };
}

/**
 * Returns the mean and percentiles of coverage across runs, sampled at equal intervals up to `end` milliseconds. A run
 * keeps its final coverage after its last delivery.
 */
export function computeCoverageCurve(runs: Reports, end = maxDeliveryLatency(runs)): Summary['curve'] {
  const step = end / CURVE_SAMPLES;
  if (step === 0) return { step, mean: [], p10: [], p90: [] };
  const at = Array.from({ length: CURVE_SAMPLES }, (_, index) =>
    distribution(runs.map(({ report }) => coverageAt(report.curve, (index + 1) * step))),
  );
  const all = (pick: (of: Distribution) => number) => at.map((of) => (of === undefined ? 0 : pick(of)));
  return { step, mean: all((of) => of.mean), p10: all(({ p10 }) => p10), p90: all(({ p90 }) => p90) };
}

/** Reports whether a run has stable pairs, which requires that a node stopped or joined. */
export function hasStablePairs(runs: Reports): boolean {
  return runs.some(({ report }) => report.stable !== undefined && report.stable.pairs > 0);
}

/** Returns notes on what the figures of a report count: warm-up traffic, the delivery order and stable pairs. */
export function measurementNotes(runs: Reports): readonly string[] {
  const notes: string[] = [];
  const packets = medianOf(runs, ({ warmUpTraffic }) => warmUpTraffic?.packets ?? 0);
  const bytes = medianOf(runs, ({ warmUpTraffic }) => warmUpTraffic?.bytes ?? 0);
  if (packets > 0)
    notes.push(
      `warm-up traffic, not included in the other figures: ${formatCount(Math.round(packets), 'packet')}, ${formatCount(Math.round(bytes), 'byte')}`,
    );
  if (runs[0]?.report.order === 'any')
    notes.push('rumors count as delivered on arrival because the dissemination strategy accepts them out of order');
  if (hasStablePairs(runs))
    notes.push('stable figures count only the receivers that ran throughout the 5 s after a publication');
  return notes;
}

/** Returns the highest delivery latency in any of the runs, in milliseconds. */
export function maxDeliveryLatency(runs: Reports): number {
  return runs.reduce((max, { report: { curve } }) => Math.max(max, curve.step * curve.fractions.length), 0);
}

/**
 * Returns the median traffic per delivery across runs, or the median traffic if no run had deliveries. There is one
 * entry per packet kind, followed by totals for the strategy's packets, for the other packets, and for all packets.
 * The first two totals are NaN if encryption hides the packet kinds.
 */
export function trafficPerDelivery(runs: Reports): readonly (Cost & { readonly kind: string })[] {
  const hasDeliveries = runs.some(({ report }) => report.deliveries > 0);
  const kinds = [...new Set(runs.flatMap(({ report }) => report.traffic.map(({ kind }) => kind)))];
  const hasKinds = !runs.some(({ report }) => report.traffic.some(isEncryptedTraffic));
  const costs = (kind: string, matches: (traffic: Traffic) => boolean, isKnown = true) => {
    const median = (part: keyof Cost) =>
      !isKnown
        ? Number.NaN
        : medianOf(
            runs,
            (report) => costPerDelivery(report.traffic.filter(matches), hasDeliveries ? report.deliveries : 1)[part],
          );
    return { kind, packets: median('packets'), bytes: median('bytes'), bytesWithHeaders: median('bytesWithHeaders') };
  };
  return [
    ...kinds.map((kind) => costs(kind, (each) => each.kind === kind)),
    costs('strategy total', isStrategyTraffic, hasKinds),
    costs('node total', (each) => !isStrategyTraffic(each), hasKinds),
    costs('all', () => true),
  ];
}

function coverageAt({ step, fractions }: NetworkReport['curve'], ms: number): number {
  if (step === 0) return fractions[0] ?? 0;
  return fractions[Math.min(fractions.length, Math.floor(ms / step + 1e-9)) - 1] ?? 0;
}

/**
 * Returns the distribution of each custom metric's final values across nodes and runs. An entry is undefined if no
 * running node has a value.
 */
export function summarizeCustomMetrics(runs: Reports): Readonly<Record<string, Distribution | undefined>> {
  const names = new Set(runs.flatMap(({ report }) => Object.keys(report.customMetrics)));
  return Object.fromEntries(
    [...names].map((name) => [
      name,
      distribution(runs.flatMap(({ report }) => report.customMetrics[name]?.values ?? [])),
    ]),
  );
}

/** Reports whether the runs measured something other than deliveries and published no rumors. */
export function hasOnlyOtherMetrics({ runs }: { readonly runs: Reports }): boolean {
  return runs.every(
    ({ report: { customMetrics, membership, rumors } }) =>
      rumors === 0 && (membership !== undefined || Object.keys(customMetrics).length > 0),
  );
}

/** Returns the detection time of a run. It is Infinity if an outage was never detected, and NaN if there was none. */
export function detectionTimeOf({ undetected, detectionTime = Number.NaN }: MembershipReport): number {
  return undetected > 0 ? Number.POSITIVE_INFINITY : detectionTime;
}

type MembershipRow = readonly [title: string, unit: string, read: (of: MembershipReport, run: NetworkReport) => number];

const MEMBERSHIP_ROWS: readonly MembershipRow[] = [
  ['detection time', ' ms', detectionTimeOf],
  ['mean detection time', ' ms', ({ meanDetectionTime = Number.NaN }) => meanDetectionTime],
  ['detections', '', ({ detections }) => detections],
  ['false failures', '', ({ falseFailures }) => falseFailures],
  ['undetected outages', '', ({ undetected }) => undetected],
  ['missing at the end', '', ({ missing }) => missing],
  ['bytes/s per node', '', (_membership, report) => report.load.bytesPerSecond],
];

/** Returns a header row and one row per membership metric, or no rows if the network has no membership. */
export function membershipTable(runs: Reports): readonly (readonly string[])[] {
  const reports = runs.flatMap(({ report }) => (report.membership ? [[report.membership, report] as const] : []));
  if (reports.length === 0) return [];
  const parts = reports.length === 1 ? (['median'] as const) : (['median', 'p10', 'p90', 'max'] as const);
  const rows = MEMBERSHIP_ROWS.flatMap(([title, unit, read]) => {
    const over = distributionOf(reports.map((each) => read(...each)));
    return Number.isNaN(over.max) ? [] : [[title, ...parts.map((part) => formatValue(over[part], unit))]];
  });
  return [['membership', ...(reports.length === 1 ? [''] : parts)], ...rows];
}

/** Returns a header row followed by one row of statistics per custom metric. Each row starts with the metric's name. */
export function customMetricTable(runs: Reports): readonly (readonly string[])[] {
  const headers = [
    `final value across nodes${runs.length > 1 ? ' and runs' : ''}`,
    'mean',
    'median',
    'p10',
    'p90',
    'variance',
  ];
  const cellsOf = (over: Distribution | undefined) =>
    (['mean', 'median', 'p10', 'p90', 'variance'] as const).map((part) => formatNumber(over?.[part] ?? Number.NaN));
  return [headers, ...Object.entries(summarizeCustomMetrics(runs)).map(([name, over]) => [name, ...cellsOf(over)])];
}

/** Averages the statistics of a custom metric across runs at each sample time. A finished run keeps its last values. */
export function customMetricCurve(
  runs: Reports,
  name: string,
): CoverageCurve & { readonly variance: readonly number[] } {
  const curves = runs.map(({ report }) => report.customMetrics[name]?.curve ?? []);
  const known = curves.flat().filter((point) => point.mean !== undefined);
  const times = [...new Set(known.map(({ ms }) => ms))].sort((one, other) => one - other);
  const over = (part: keyof Distribution) =>
    times.map((time) => mean(curves.flatMap((curve) => curve.findLast(({ ms }) => ms <= time)?.[part] ?? [])));
  return { times, mean: over('mean'), low: over('p10'), high: over('p90'), variance: over('variance') };
}

type FailedRun = Pick<AssertionResult, 'measured'> & Pick<ScenarioRun, 'seed'>;

/** An assertion that failed in at least one run. */
interface FailedAssertion {
  readonly assertion: string;
  readonly first: FailedRun;
  readonly failed: readonly FailedRun[];
  /** Whether all of those runs lacked evidence, so that the assertion is INVALID. */
  readonly isInconclusive: boolean;
}

export function findFailedAssertions(
  runs: readonly Pick<ScenarioRun, 'seed' | 'assertionResults'>[],
): readonly FailedAssertion[] {
  return (runs[0]?.assertionResults ?? []).flatMap(({ assertion }, at) => {
    const failed = runs.flatMap(({ seed, assertionResults }) => {
      const { passed = true, measured = '' } = assertionResults[at] ?? {};
      return passed ? [] : [{ seed, measured }];
    });
    const isInconclusive = runs.every(({ assertionResults: { [at]: each } }) => each?.passed || each?.isInconclusive);
    return failed[0] === undefined ? [] : [{ assertion, first: failed[0], failed, isInconclusive }];
  });
}
