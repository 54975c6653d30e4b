// Writes the results of `peerster network run`. This file formats the text output, and src/testbed/report produces
// JSON, JUnit XML and HTML. The text, JSON and HTML reports include provenance, such as the command line, so that the
// runs can be reproduced.

import { formatSeconds } from '../../../testbed/checker/format.js';
import { listEvidence, type Violation } from '../../../testbed/checker/result.js';
import type { NetworkReport } from '../../../testbed/recording/network-report.js';
import {
  type ComparisonRow,
  compareStrategies,
  getCoverageCurveEndMs,
  resolveLowerBound,
  type StrategyRuns,
} from '../../../testbed/report/comparison.js';
import {
  comparisonToJson,
  comparisonToJunit,
  runsToJson,
  runsToJunit,
  startupFailureToJson,
  startupFailureToJunit,
} from '../../../testbed/report/exports.js';
import { formatValue } from '../../../testbed/report/format.js';
import { type Reproduction, startupFailurePage } from '../../../testbed/report/html/page.js';
import { formatProvenance, type Provenance } from '../../../testbed/report/provenance.js';
import {
  computeCoverageCurve,
  customMetricTable,
  findFailedAssertions,
  formatMedian,
  formatMetric,
  hasOnlyOtherMetrics,
  hasStablePairs,
  measurementNotes,
  medianOf,
  membershipTable,
  metricDistribution,
  outcomeOf,
  type PassRate,
  type Reports,
  type ScenarioRun,
  type ScenarioRuns,
  type SummaryMetric,
  totalCheckCounts,
  trafficPerDelivery,
  worstMachineLoad,
} from '../../../testbed/report/results.js';
import { hasBuiltInNodes } from '../../../testbed/scenario/checks/scenario.js';
import { isSelfOrganizing } from '../../../testbed/scenario/membership.js';
import { formatNames } from '../../../testbed/scenario/node-patterns.js';
import { MAELSTROM, toMaelstromId } from '../../../testbed/scenario/programs/courses/maelstrom.js';
import { courseOfNetwork } from '../../../testbed/scenario/programs/external-program.js';
import type { Scenario } from '../../../testbed/scenario/scenario.js';
import { collectScenarioNotes, describeAntiEntropy } from '../../../testbed/scenario/strategy.js';
import { formatCount, formatNumber, formatPercent } from '../../../text/format.js';
import { type Io, writeOutput } from '../../io.js';
import { formatRounded, formatSparkline } from '../../output/format-values.js';
import { formatColumns } from '../../output/table.js';
import type { RunFlags } from '../run-flags.js';

type AllStrategies = readonly [StrategyRuns, ...StrategyRuns[]];

/** Writes the reports in the requested formats. With --compare, the reports show the strategies side by side. */
export async function writeReports(
  strategies: AllStrategies,
  provenance: Provenance,
  reproduction: Reproduction | undefined,
  flags: RunFlags,
  io: Io,
): Promise<void> {
  const { json, junit, html, compare } = flags;
  const [first] = strategies;
  const isSingleStrategy = compare === undefined;
  if (json) io.out(isSingleStrategy ? runsToJson(first, provenance) : comparisonToJson(strategies, provenance));
  else io.out(isSingleStrategy ? formatRuns(first, provenance) : formatComparison(strategies, provenance));
  if (junit !== undefined)
    writeOutput(junit, isSingleStrategy ? runsToJunit(first) : comparisonToJunit(strategies), io);
  if (html !== undefined)
    writeOutput(html, await formatPage(strategies, provenance, reproduction, isSingleStrategy), io);
}

async function formatPage(
  strategies: AllStrategies,
  provenance: Provenance,
  reproduction: Reproduction | undefined,
  isSingleStrategy: boolean,
): Promise<string> {
  if (!isSingleStrategy)
    return (await import('../../../testbed/report/html/comparison-page.js')).comparisonPage(
      strategies,
      provenance,
      reproduction,
    );
  return (await import('../../../testbed/report/html/sections.js')).reportPage(strategies[0], provenance, reproduction);
}

/** Writes failure reports in the requested formats for external programs that failed to build or start. */
export function writeStartFailureReports(
  scenario: Scenario,
  reason: string,
  provenance: Provenance,
  reproduction: Reproduction,
  { json, junit, html }: RunFlags,
  io: Io,
): void {
  if (json) io.out(startupFailureToJson(scenario, reason, provenance));
  else io.out(`outcome  FAIL\n  ${reason.replaceAll('\n', '\n    ')}\n`);
  if (junit !== undefined) writeOutput(junit, startupFailureToJunit(scenario, reason), io);
  if (html !== undefined) writeOutput(html, startupFailurePage(scenario, reason, reproduction), io);
}

/**
 * Formats the results for one strategy as text, with theoretical lower bounds. For several runs, each metric has a
 * median, a mean and percentiles.
 */
function formatRuns(strategy: StrategyRuns, provenance: Provenance): string {
  const { scenario, runs } = strategy;
  const deliveries = [
    ...formatMetricsTable(strategy),
    '',
    ...formatTraffic(strategy),
    '',
    ...(courseOfNetwork(scenario.programs) === MAELSTROM && runs.every(({ report }) => report.rumors > 0)
      ? formatMaelstromMetrics(strategy)
      : []),
    formatCoverage(strategy),
    ...formatClockAccuracy(strategy),
    ...measurementNotes(runs),
    '',
  ];
  const lines = [
    formatTitle(strategy),
    '',
    ...formatCustomMetrics(strategy),
    ...formatMembership(strategy),
    ...(hasOnlyOtherMetrics(strategy) ? [] : deliveries),
    ...formatOutcome(strategy),
    ...collectScenarioNotes(scenario).map((note) => `note: ${note}`),
  ];
  return [...lines, formatProvenance(provenance), ''].join('\n');
}

function formatMembership({ runs }: ScenarioRuns): string[] {
  const rows = membershipTable(runs).map(([title = '', ...cells]) => formatRow(title, cells));
  return rows.length === 0 ? [] : [...rows, ''];
}

function formatTitle({ scenario, engine, runs }: StrategyRuns): string {
  const { name, nodes, topology } = scenario;
  const fixed = typeof topology === 'string' ? topology : formatCount(topology.length, 'link');
  const graph = isSelfOrganizing(scenario) ? 'self-organizing' : fixed;
  const repair = hasBuiltInNodes(scenario) ? `, ${describeAntiEntropy(scenario)}` : '';
  return `${name}: ${formatCount(nodes.length, 'node')}, ${graph}, ${engine}${repair}, ${runs.length === 1 ? '1 run' : `${runs.length} runs`}`;
}

function formatCustomMetrics({ runs }: ScenarioRuns): string[] {
  const table = customMetricTable(runs);
  return table.length === 1 ? [] : [...formatColumns(table), ''];
}

type MetricRow = readonly [title: string, metric: SummaryMetric, bound: SummaryMetric | 1 | undefined];

function formatMetricsTable(strategy: ScenarioRuns): string[] {
  const hasSeveralRuns = strategy.runs.length > 1;
  const headings = hasSeveralRuns ? ['median', 'mean', 'p10', 'p90', 'lower bound'] : ['', 'lower bound'];
  const stable: readonly MetricRow[] = [
    ['stable pairs', 'stablePairs', undefined],
    ['stable delivered', 'stableDelivered', undefined],
    ['stable median', 'stableMedian', undefined],
  ];
  const lines: readonly MetricRow[] = [
    ['time to 50%', 'timeTo50', undefined],
    ['time to 99%', 'timeTo99', undefined],
    ['time to 100%', 'timeTo100', 'lowerBoundMs'],
    ['mean delay', 'meanDelay', undefined],
    ['last delivery time', 'lastDelivery', undefined],
    ...(hasStablePairs(strategy.runs) ? stable : []),
    ['max hops', 'maxHops', 'lowerBoundHops'],
    ...(strategy.runs.some(({ report }) => report.residue > 0)
      ? [['delivery ratio', 'deliveryRatio', undefined] as const]
      : []),
    ['residue', 'residue', undefined],
    ['rumors per delivery', 'rumorsPerDelivery', 1],
    ['redundancy', 'redundancy', undefined],
    ['packets per node', 'packetsPerNode', undefined],
    ['max packets per node', 'maxPacketsPerNode', undefined],
  ];
  return [
    formatRow('', headings),
    ...lines.map(([name, quantity, bound]) =>
      formatRow(name, formatCells(strategy, quantity, resolveLowerBound(bound, strategy))),
    ),
  ];
}

function formatCells({ runs }: ScenarioRuns, name: SummaryMetric, bound: number | undefined): string[] {
  const { mean, p10, p90 } = metricDistribution(runs, name);
  const others = runs.length === 1 ? [] : [mean, p10, p90].map((value) => formatMetric(name, value));
  return [formatMedian(runs, name), ...others, bound === undefined ? '' : formatMetric(name, bound)];
}

/**
 * Formats the median traffic per delivery. If there were no deliveries, as in simple mode, the table shows
 * totals instead.
 */
function formatTraffic({ runs }: ScenarioRuns): string[] {
  const isDelivered = runs.some(({ report }) => report.deliveries > 0);
  const rows = trafficPerDelivery(runs).map((each) => {
    const cells = [each.packets, each.bytes, each.bytesWithHeaders].map((value) => formatValue(value));
    return formatRow(each.kind, cells);
  });
  return [
    formatRow(`${runs.length > 1 ? 'median ' : ''}${isDelivered ? 'per delivery' : 'sent'}`, [
      'packets',
      'bytes',
      'with headers',
    ]),
    ...rows,
  ];
}

function formatCoverage({ runs, summary: { curve } }: ScenarioRuns): string {
  return curve.step === 0
    ? explainNoCurve(runs)
    : `${formatSparkline(curve.mean)}  coverage over the first ${formatValue(curve.step * curve.mean.length, ' ms')} after publication`;
}

/** Formats a note on the accuracy of the measured times if the nodes have separate clocks. */
function formatClockAccuracy({ runs }: ScenarioRuns): string[] {
  const errors = runs.flatMap(({ report }) => report.clockError ?? []);
  return errors.length === 0
    ? []
    : [`after correcting for node clock offsets, times are accurate to ${Math.max(...errors).toFixed(1)} ms`];
}

/** Returns the message to print instead of the coverage curve if the curve has zero duration. */
function explainNoCurve(runs: Reports): string {
  if (runs.some(({ report }) => report.deliveries > 0))
    return 'all messages were delivered instantly because links have no delay by default; to add one, set links: { delay: 20-50 ms }';
  const isSimple = runs.some(({ report }) =>
    report.traffic.some(({ kind, packets }) => kind === 'simple' && packets > 0),
  );
  return isSimple
    ? 'only packets are counted because messages in simple mode have no IDs to track'
    : 'no messages were delivered';
}

function formatAssertions({ runs }: ScenarioRuns): string[] {
  const failures = findFailedAssertions(runs);
  const lines = runs[0].assertionResults.map(({ assertion, measured }) => {
    const failure = failures.find((each) => each.assertion === assertion);
    if (failure === undefined) return `  passed  ${assertion}  (${measured})`;
    const { first, failed, isInconclusive } = failure;
    const where =
      runs.length > 1 ? `; failed in ${failed.length} of ${runs.length} runs, first with seed ${first.seed}` : '';
    return `  ${isInconclusive ? 'INVALID' : 'FAILED'}  ${assertion}  (${first.measured}${where})`;
  });
  return lines.length === 0 ? suggestAssertion(runs) : ['assertions', ...lines, ''];
}

function formatDigests({ runs }: ScenarioRuns): string[] {
  const lines = runs.flatMap(({ seed, digest }) => (digest === undefined ? [] : [`  seed ${seed}  ${digest}`]));
  return lines.length === 0 ? [] : ['digests', ...lines, ''];
}

function formatRow(name: string, cells: readonly string[]): string {
  return (name.padEnd(20) + cells.map((cell) => cell.padStart(15)).join('')).trimEnd();
}

/** Maximum number of failed or invalid runs whose reasons are printed. The JSON report includes all runs. */
const MAX_LISTED_RUNS = 5;

/** Maximum number of datagrams to print as evidence for a violation. */
const MAX_EVIDENCE_DATAGRAMS = 4;

/** Formats the overall outcome, followed by the reasons for the runs that did not pass. */
export function formatResults({ runs, passRate }: ScenarioRuns): string[] {
  const others = runs.filter(({ result }) => result.outcome !== 'PASS');
  const { remark } = runs[0].result;
  return [
    `outcome  ${outcomeOf(passRate)}${remark === undefined ? '' : `, ${remark}`}${runs.length > 1 ? `  (${formatPassRate(passRate)})` : ''}`,
    ...formatCheckCounts(runs),
    ...formatMachineLoad(runs),
    ...others.slice(0, MAX_LISTED_RUNS).flatMap((run) => formatRun(run, runs.length > 1)),
    ...(others.length > MAX_LISTED_RUNS ? [`  and ${others.length - MAX_LISTED_RUNS} more`] : []),
    '',
  ];
}

/** Suggests adding an assertion if messages were not delivered. Called only for network files without assertions. */
function suggestAssertion(runs: readonly ScenarioRun[]): string[] {
  const incomplete = runs.filter(({ report }) => report.residue > 0).length;
  if (incomplete === 0) return [];
  const which = runs.length === 1 ? '' : ` in ${incomplete} of ${runs.length} runs`;
  return [
    `some messages were not delivered${which}, but the file has no assertions; add "assert: noneLost" to treat this as a failure`,
    '',
  ];
}

/** Formats a pass rate, for example `passed 48 of 50, 2 more INVALID; 95% confidence interval 87% to 99%`. */
function formatPassRate({ passed, failed, invalid, fraction, low, high }: PassRate): string {
  const more = invalid === 0 ? '' : `, ${invalid} more INVALID`;
  if (fraction === undefined) return `all ${invalid} INVALID`;
  return `passed ${passed} of ${passed + failed}${more}; 95% confidence interval ${formatPercent(low)} to ${formatPercent(high)}`;
}

function formatCheckCounts(runs: readonly ScenarioRun[]): string[] {
  const counts = [...totalCheckCounts(runs)].map(([requirement, times]) => `${requirement} ${formatNumber(times)}`);
  return counts.length === 0 ? [] : [`  successful checks per requirement: ${counts.join(', ')}`];
}

function formatMachineLoad(runs: readonly ScenarioRun[]): string[] {
  const load = worstMachineLoad(runs);
  if (load === undefined) return [];
  return [
    `  machine load: longest stall ${load.timerLag} ms, slowdown ${load.slowdown.toFixed(1)}x, nodes starved of CPU ${formatPercent(load.cpuStarvation)} of the time, ${formatCount(load.drops, 'datagram')} dropped`,
  ];
}

function formatRun(
  { seed, result: { outcome, reasons, failures, violations } }: ScenarioRun,
  isOneOfSeveral: boolean,
): string[] {
  const head = isOneOfSeveral ? [`  ${outcome}  seed ${seed}`] : [];
  const plain = reasons.toSpliced(failures.length, violations.length);
  return [
    ...head,
    ...plain.map((reason) => `  ${reason.replaceAll('\n', '\n    ')}`),
    ...violations.flatMap((violation, at) =>
      formatViolation(violation, isFirstOfRequirement(violation, at, violations)),
    ),
  ];
}

/**
 * Reports whether a violation is the first for its requirement. Only the first is printed in detail, because nodes that
 * run the same program tend to violate the same requirements.
 */
function isFirstOfRequirement({ requirement }: Violation, at: number, all: readonly Violation[]): boolean {
  return all.findIndex((violation) => violation.requirement === requirement) === at;
}

/** Formats a violation. The detailed form also includes the requirement's text and the last entries of the evidence. */
function formatViolation(violation: Violation, isDetailed: boolean): string[] {
  const { requirement, statement, node, at, description, count } = violation;
  const head = `  ${requirement}  ${node} ${description} (${formatSeconds(at)}, ${formatCount(count, 'occurrence')})`;
  if (!isDetailed) return [head];
  const shown = listEvidence(violation, MAX_EVIDENCE_DATAGRAMS).map(
    ({ at: when, actor, content }) => `      ${formatSeconds(when)}  ${actor}  ${content}`,
  );
  return [head, `      docs/reference/protocol.md ${requirement}: ${statement}`, ...shown];
}

/** Suffix that marks the best value in a row of the comparison table. */
const BEST_MARKER = ' *';

/** Formats a comparison as text: a table with one column per strategy, followed by the outcome of each strategy. */
function formatComparison(strategies: AllStrategies, provenance: Provenance): string {
  const [first] = strategies;
  const rows = compareStrategies(strategies);
  const headings = ['', ...strategies.map(({ title }) => `${title}  `), 'lower bound'];
  const lines = [
    `${formatTitle(first)} per strategy with the same ${first.runs.length === 1 ? 'seed' : 'seeds'}`,
    '',
    ...formatColumns([headings, ...rows.map(toCells)]),
    `${BEST_MARKER.trim()} best value${first.runs.length === 1 ? '' : ' (median across runs)'}`,
    '',
    ...formatCurves(strategies),
    ...strategies.flatMap(({ title, runs }) => measurementNotes(runs).map((remark) => `${title}: ${remark}`)),
    '',
    ...strategies.flatMap(formatStrategy),
    ...collectScenarioNotes(...strategies.map(({ scenario }) => scenario)).map((note) => `note: ${note}`),
  ];
  return [...lines, formatProvenance(provenance), ''].join('\n');
}

function toCells({ measure, values, bound }: ComparisonRow): string[] {
  const shown = values.map(({ text, isBest }) => text + (isBest ? BEST_MARKER : ' '.repeat(BEST_MARKER.length)));
  return [measure.name, ...shown, bound === undefined ? '' : formatMetric(measure.number, bound)];
}

/** Formats the coverage curves of all strategies on a common time scale. */
function formatCurves(strategies: readonly StrategyRuns[]): string[] {
  const end = getCoverageCurveEndMs(strategies);
  if (end === 0) return [explainNoCurve(strategies.flatMap(({ runs }) => runs))];
  const lines = strategies.map(
    ({ title, runs }) => `${formatSparkline(computeCoverageCurve(runs, end).mean)}  ${title}`,
  );
  return [...lines, `coverage over the first ${formatValue(end, ' ms')} after publication`];
}

function formatStrategy(strategy: StrategyRuns): string[] {
  return [`${strategy.title}:`, ...formatCustomMetrics(strategy), ...formatOutcome(strategy)];
}

function formatOutcome(strategy: StrategyRuns): string[] {
  return [...formatAssertions(strategy), ...formatResults(strategy), ...formatDigests(strategy)];
}

/** Number of operations per broadcast in Maelstrom's broadcast workload, where half of the operations are reads. */
const OPERATIONS_PER_BROADCAST = 2;

/** Formats the metrics that Maelstrom reports, under Maelstrom's names as medians across the runs. */
function formatMaelstromMetrics({ scenario, runs }: StrategyRuns): string[] {
  const ids = scenario.nodes.flatMap(({ name }, node) =>
    name === toMaelstromId(node) ? [] : `${name} is ${toMaelstromId(node)}`,
  );
  const perBroadcast = medianOf(runs, messagesPerBroadcast);
  return [
    'Maelstrom metrics',
    `  msgs-per-op       ${(perBroadcast / OPERATIONS_PER_BROADCAST).toFixed(2)}  (${perBroadcast.toFixed(2)} per broadcast, assuming one read per broadcast)`,
    `  stable-latencies  ${formatLatencies(runs)}`,
    ...(ids.length === 0 ? [] : [`  node IDs          ${formatNames(ids, 3)} in the programs' messages and logs`]),
    '',
  ];
}

function messagesPerBroadcast({ traffic, rumors }: NetworkReport): number {
  return traffic.reduce((sum, { packets }) => sum + packets, 0) / rumors;
}

/** Formats the latency quantiles, for example `0: 210 ms, 0.5: 380 ms, 1: 420 ms`. */
function formatLatencies(runs: ScenarioRuns['runs']): string {
  return runs[0].report.propagation
    .map(({ fraction }, at) => {
      const ms = medianOf(runs, ({ propagation }) => propagation[at]?.ms ?? Number.POSITIVE_INFINITY);
      return `${fraction}: ${Number.isFinite(ms) ? `${formatRounded(ms)} ms` : 'never'}`;
    })
    .join(', ');
}
