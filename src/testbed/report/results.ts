// The results of runs, and the verdict on them: FAIL if one failed, INVALID if the machine was not fit in one, else PASS.

import { formatNumber } from '../../core/format.js';
import type { Outcome, Result } from '../checker/result.js';
import type { Engine } from '../engines/engine.js';
import { isStrategyTraffic, type Traffic } from '../recording/link-history.js';
import { type Cost, costPerDelivery, type NetworkReport } from '../recording/network-report.js';
import type { Recorder } from '../recording/recorder.js';
import { type Distribution, distribution, mean } from '../recording/statistics.js';
import type { AssertionResult } from '../scenario/assertion.js';
import type { Scenario } from '../scenario/scenario.js';
import type { EngineKind } from '../scenario/scenario-node.js';
import type { CoverageCurve } from './charts/coverage.js';

/** Runs as far as their reports are concerned. */
export type Reports = readonly { readonly report: NetworkReport }[];

/** The report of a run with its result. */
export interface CheckedReport {
  readonly report: NetworkReport;
  /** One for each assertion, in their order. */
  readonly assertionResults: readonly AssertionResult[];
  /** Follows from the assertions, the traffic and the machine. */
  readonly result: Result;
}

export interface ScenarioRun extends CheckedReport {
  readonly seed: number;
  /** Real time, set-up and end included. */
  readonly seconds: number;
  /** SHA-256 over every packet and event, if asked for. */
  readonly digest?: string;
}

export interface ScenarioRuns {
  readonly engine: EngineKind;
  readonly runs: readonly [ScenarioRun, ...ScenarioRun[]];
  /** The share of runs that passed. */
  readonly passRate: PassRate;
  readonly summary: Summary;
}

/** The network of a run that is over, before it is closed. */
export interface RecordedNetwork {
  readonly scenario: Scenario;
  readonly engine: Engine;
  readonly recorder: Recorder;
}

/** The share of runs that passed, with its confidence interval. Shares are 0 to 1. */
export interface PassRate {
  readonly passed: number;
  readonly failed: number;
  /** Runs on machines that were not fit to decide. */
  readonly invalid: number;
  /** Of the other runs; undefined: there are none. */
  readonly fraction: number | undefined;
  /** The 95 % confidence interval of the share. */
  readonly low: number;
  readonly high: number;
}

/** Standard deviations of a normal distribution within which 95 % of it lie. */
const Z = 1.959_964;

/** The pass rate with Wilson's interval, which also holds for few runs and for shares near 0 and 1 (Wilson, JASA 22, 1927). */
export function passRateOf(outcomes: readonly Outcome[]): PassRate {
  const [passed, failed, invalid] = (['PASS', 'FAIL', 'INVALID'] as const).map(
    (one) => outcomes.filter((outcome) => outcome === one).length,
  ) as [number, number, number];
  const runs = passed + failed;
  if (runs === 0) return { passed, failed, invalid, fraction: undefined, low: 0, high: 1 };
  const share = passed / runs;
  const middle = share + Z ** 2 / (2 * runs);
  const half = Z * Math.sqrt((share * (1 - share)) / runs + Z ** 2 / (4 * runs ** 2));
  const scale = 1 + Z ** 2 / runs;
  // Exactly 0 and 1 in spite of rounding.
  const [low, high] = [failed === runs ? 0 : (middle - half) / scale, failed === 0 ? 1 : (middle + half) / scale];
  return { passed, failed, invalid, fraction: share, low, high };
}

/** The outcome of several runs: FAIL if one failed, else INVALID if one was. */
export function outcomeOf({ failed, invalid }: PassRate): Outcome {
  if (failed > 0) return 'FAIL';
  return invalid > 0 ? 'INVALID' : 'PASS';
}

/** Numbers of a report, by name; undefined or Infinity: not reached in this run. */
const NUMBERS = {
  durationMs: (report: NetworkReport) => report.durationMs,
  nodes: (report: NetworkReport) => report.nodes,
  rumors: (report: NetworkReport) => report.rumors,
  deliveries: (report: NetworkReport) => report.deliveries,
  timeTo50: (report: NetworkReport) => timeTo(report, 0.5),
  timeTo95: (report: NetworkReport) => timeTo(report, 0.95),
  timeTo99: (report: NetworkReport) => timeTo(report, 0.99),
  timeTo100: (report: NetworkReport) => timeTo(report, 1),
  completion: (report: NetworkReport) => report.completion,
  lastDelivery: (report: NetworkReport) => report.lastDelivery,
  meanDelay: (report: NetworkReport) => report.meanDelay,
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

export type SummaryNumber = keyof typeof NUMBERS;

/** A number of a report; Infinity: not reached. */
export function numberOf(report: NetworkReport, name: SummaryNumber): number {
  return NUMBERS[name](report) ?? Number.POSITIVE_INFINITY;
}

/** The numbers of several runs. */
interface Summary {
  readonly runs: number;
  /** Over all runs: Infinity stands for one that never got there. `runs`: those that did; undefined: none did. */
  readonly metrics: Readonly<Record<SummaryNumber, (Distribution & { readonly runs: number }) | undefined>>;
  readonly customMetrics: ReturnType<typeof summarizeMeasures>;
  /** Coverage at so many equal steps up to the latest last delivery of all runs, by step. */
  readonly curve: {
    readonly step: number;
    readonly mean: readonly number[];
    readonly p10: readonly number[];
    readonly p90: readonly number[];
  };
}

const STEPS = 60;

export function summarize(runs: Reports): Summary {
  const names = Object.keys(NUMBERS) as SummaryNumber[];
  const numbers = Object.fromEntries(
    names.map((name) => [name, distributionOf(runs.map(({ report }) => numberOf(report, name)))]),
  );
  return {
    runs: runs.length,
    metrics: numbers as Summary['metrics'],
    customMetrics: summarizeMeasures(runs),
    curve: curveOf(runs),
  };
}

/** The mean over the runs. */
export function meanOf(runs: Reports, number: (report: NetworkReport) => number): number {
  return mean(runs.map(({ report }) => number(report)));
}

function timeTo({ coverage }: NetworkReport, wanted: number): number | undefined {
  return coverage.find(({ fraction }) => fraction === wanted)?.ms;
}

function distributionOf(values: readonly number[]): Summary['metrics'][SummaryNumber] {
  const runs = values.filter(Number.isFinite).length;
  const of = distribution(values.filter((value) => !Number.isNaN(value)));
  return of === undefined || runs === 0 ? undefined : { ...of, runs };
}

/** A median as it is shown, with the number of runs that never got there. `values`: of all runs. */
export function withNever(median: string, values: readonly number[]): string {
  const never = values.filter((value) => value === Number.POSITIVE_INFINITY).length;
  return never === 0 || median === 'never' ? median : `${median} (not reached in ${never} of ${values.length} runs)`;
}

/** Mean and percentiles of the runs at equal steps up to `end`, in ms. After its last delivery a run keeps its share. */
export function curveOf(runs: Reports, end = lastDelivery(runs)): Summary['curve'] {
  const step = end / STEPS;
  if (step === 0) return { step, mean: [], p10: [], p90: [] };
  const at = Array.from({ length: STEPS }, (_, index) =>
    distribution(runs.map(({ report }) => shareAt(report.curve, (index + 1) * step))),
  );
  const all = (pick: (of: Distribution) => number) => at.map((of) => (of === undefined ? 0 : pick(of)));
  return { step, mean: all((of) => of.mean), p10: all(({ p10 }) => p10), p90: all(({ p90 }) => p90) };
}

/** What the figures of a strategy count, where that is not the usual. */
export function remarksOnOrder(runs: Reports): readonly string[] {
  return runs[0]?.report.order === 'any'
    ? ['rumors count as delivered on arrival because the dissemination strategy accepts them out of order']
    : [];
}

/** The longest time of a delivery in all runs, ms. */
export function lastDelivery(runs: Reports): number {
  return runs.reduce((most, { report: { curve } }) => Math.max(most, curve.step * curve.fractions.length), 0);
}

/**
 * What all runs sent, over all their deliveries; where there are none, as it is. For each kind of packet, then for those of the dissemination strategy, for those that
 * nodes send by themselves, and for `all`.
 */
export function trafficPerDelivery(runs: Reports): readonly (Cost & { readonly kind: string })[] {
  const traffic = runs.flatMap(({ report }) => report.traffic);
  const deliveries = runs.reduce((sum, { report }) => sum + report.deliveries, 0);
  const kinds = [...new Set(traffic.map(({ kind }) => kind))];
  const costs = (kind: string, isMeant: (traffic: Traffic) => boolean) => ({
    kind,
    ...costPerDelivery(traffic.filter(isMeant), deliveries || 1),
  });
  return [
    ...kinds.map((kind) => costs(kind, (each) => each.kind === kind)),
    costs('strategy total', isStrategyTraffic),
    costs('node total', (each) => !isStrategyTraffic(each)),
    costs('all', () => true),
  ];
}

function shareAt({ step, fractions }: NetworkReport['curve'], ms: number): number {
  if (step === 0) return fractions[0] ?? 0;
  return fractions[Math.min(fractions.length, Math.floor(ms / step + 1e-9)) - 1] ?? 0;
}

/** By name, at the end; undefined: no node that is up has a value. */
export function summarizeMeasures(runs: Reports): Readonly<Record<string, Distribution | undefined>> {
  const names = new Set(runs.flatMap(({ report }) => Object.keys(report.customMetrics)));
  return Object.fromEntries(
    [...names].map((name) => [
      name,
      distribution(runs.flatMap(({ report }) => report.customMetrics[name]?.values ?? [])),
    ]),
  );
}

/** Whether the strategy has recorded something and spread nothing: then there is nothing else to show. */
export function hasOnlyMeasures({ runs }: { readonly runs: Reports }): boolean {
  return runs.every(({ report: { customMetrics, rumors } }) => rumors === 0 && Object.keys(customMetrics).length > 0);
}

/** Heads, and a row for each measure that begins with its name. */
export function measureTable(runs: Reports): readonly (readonly string[])[] {
  const heads = [
    `final value across nodes${runs.length > 1 ? ' and runs' : ''}`,
    'mean',
    'median',
    'p10',
    'p90',
    'variance',
  ];
  const cellsOf = (over: Distribution | undefined) =>
    (['mean', 'median', 'p10', 'p90', 'variance'] as const).map((part) => formatNumber(over?.[part] ?? Number.NaN));
  return [heads, ...Object.entries(summarizeMeasures(runs)).map(([name, over]) => [name, ...cellsOf(over)])];
}

/** Averages the statistics of a measure over the runs at each time. A finished run keeps its last values. */
export function measureCurve(runs: Reports, name: string): CoverageCurve & { readonly variance: readonly number[] } {
  const curves = runs.map(({ report }) => report.customMetrics[name]?.curve ?? []);
  const known = curves.flat().filter((point) => point.mean !== undefined);
  const times = [...new Set(known.map(({ ms }) => ms))].sort((one, other) => one - other);
  const over = (part: keyof Distribution) =>
    times.map((time) => mean(curves.flatMap((curve) => curve.findLast(({ ms }) => ms <= time)?.[part] ?? [])));
  return { times, mean: over('mean'), low: over('p10'), high: over('p90'), variance: over('variance') };
}
