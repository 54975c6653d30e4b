// The results of `peerster network run` in each format. The text stands here; JSON, JUnit and HTML are made by the room `report`. What the runs were
// made of (command and files) goes into each, so that they can be repeated.

import { formatCount, formatNumber, formatPercent } from '../../../core/format.js';
import { formatSeconds } from '../../../testbed/checker/format.js';
import type { MachineReport } from '../../../testbed/checker/machine/machine-monitor.js';
import { evidenceItems, type Violation } from '../../../testbed/checker/result.js';
import type { NetworkReport } from '../../../testbed/recording/network-report.js';
import {
  boundOf,
  type ComparisonRow,
  compareStrategies,
  curveEnd,
  formatMeasure,
  type StrategyRuns,
} from '../../../testbed/report/comparison.js';
import {
  comparisonToJson,
  comparisonToJunit,
  runsToJson,
  runsToJunit,
  unstartedJson,
  unstartedJunit,
} from '../../../testbed/report/exports.js';
import { formatValue } from '../../../testbed/report/format.js';
import { unstartedPage } from '../../../testbed/report/html/page.js';
import { type Provenance, provenanceInWords } from '../../../testbed/report/provenance.js';
import {
  curveOf,
  hasOnlyMeasures,
  meanOf,
  measureTable,
  numberOf,
  outcomeOf,
  type PassRate,
  type Reports,
  remarksOnOrder,
  type ScenarioRun,
  type ScenarioRuns,
  type SummaryNumber,
  trafficPerDelivery,
  withNever,
} from '../../../testbed/report/results.js';
import { brokenAssertions } from '../../../testbed/runner/run-all.js';
import { MAELSTROM } from '../../../testbed/scenario/courses/maelstrom.js';
import { courseOfNetwork } from '../../../testbed/scenario/programs/external-program.js';
import type { Scenario } from '../../../testbed/scenario/scenario.js';
import { notesOf } from '../../../testbed/scenario/strategy.js';
import { type Io, writeOutput } from '../../io.js';
import { formatCurve, formatDecimal, formatWhole } from '../../output/format-values.js';
import { formatColumns } from '../../output/table.js';
import type { RunFlags } from '../read-network-file.js';

type AllStrategies = readonly [StrategyRuns, ...StrategyRuns[]];

/** Writes the formats that the flags ask for: the runs by one dissemination strategy, or with --compare those of several side by side. */
export async function writeReports(
  strategies: AllStrategies,
  provenance: Provenance,
  flags: RunFlags,
  io: Io,
): Promise<void> {
  const { json, junit, html, compare } = flags;
  const [first] = strategies;
  const isOne = compare === undefined;
  if (json !== '-') io.out(isOne ? formatRuns(first, provenance) : formatComparison(strategies, provenance));
  if (json !== undefined)
    writeOutput(json, isOne ? runsToJson(first, provenance) : comparisonToJson(strategies, provenance), io);
  if (junit !== undefined) writeOutput(junit, isOne ? runsToJunit(first) : comparisonToJunit(strategies), io);
  if (html !== undefined) writeOutput(html, await formatPage(strategies, provenance, isOne), io);
}

async function formatPage(strategies: AllStrategies, provenance: Provenance, isOne: boolean): Promise<string> {
  if (!isOne)
    return (await import('../../../testbed/report/html/comparison-page.js')).comparisonPage(strategies, provenance);
  return (await import('../../../testbed/report/html/sections.js')).reportPage(strategies[0], provenance);
}

/** The same for external programs that do not build or start. */
export function writeUnstarted(
  scenario: Scenario,
  reason: string,
  provenance: Provenance,
  { json, junit, html }: RunFlags,
  io: Io,
): void {
  if (json !== '-') io.out(`outcome  FAIL\n  ${reason.replaceAll('\n', '\n    ')}\n`);
  if (json !== undefined) writeOutput(json, unstartedJson(scenario, reason, provenance), io);
  if (junit !== undefined) writeOutput(junit, unstartedJunit(scenario, reason), io);
  if (html !== undefined) writeOutput(html, unstartedPage(scenario, reason), io);
}

type FormatValue = (value: number) => string;

const formatMs: FormatValue = (value) => `${formatNumber(value)} ms`;

/** The results of runs as text: medians, means and percentiles where there are several runs, and theoretical lower bounds. */
function formatRuns(strategy: StrategyRuns, provenance: Provenance): string {
  const { scenario, runs } = strategy;
  const deliveries = [
    ...formatNumbers(strategy),
    '',
    ...formatTraffic(strategy),
    '',
    ...(courseOfNetwork(scenario.programs) === MAELSTROM && runs.every(({ report }) => report.rumors > 0)
      ? formatMaelstromNumbers(strategy)
      : []),
    formatCoverage(strategy),
    ...formatClocks(strategy),
    ...remarksOnOrder(runs),
    '',
  ];
  const lines = [
    formatTitle(strategy),
    '',
    ...formatMeasures(strategy),
    ...(hasOnlyMeasures(strategy) ? [] : deliveries),
    ...formatOutcome(strategy),
    ...notesOf(scenario).map((note) => `note: ${note}`),
  ];
  return [...lines, provenanceInWords(provenance), ''].join('\n');
}

function formatTitle({ scenario: { name, nodes, topology }, engine, runs }: StrategyRuns): string {
  const graph = typeof topology === 'string' ? topology : formatCount(topology.length, 'link');
  return `${name}: ${formatCount(nodes.length, 'node')}, ${graph}, ${engine}, ${runs.length === 1 ? '1 run' : `${runs.length} runs`}`;
}

function formatMeasures({ runs }: ScenarioRuns): string[] {
  const table = measureTable(runs);
  return table.length === 1 ? [] : [...formatColumns(table), ''];
}

function formatNumbers(strategy: ScenarioRuns): string[] {
  const hasSeveralRuns = strategy.runs.length > 1;
  const heads = hasSeveralRuns ? ['median', 'mean', 'p10', 'p90', 'lower bound'] : ['', 'lower bound'];
  const lines: readonly [string, SummaryNumber, FormatValue, SummaryNumber | 1 | undefined][] = [
    ['time to 50%', 'timeTo50', formatMs, undefined],
    ['time to 99%', 'timeTo99', formatMs, undefined],
    ['time to 100%', 'timeTo100', formatMs, 'lowerBoundMs'],
    ['mean delay', 'meanDelay', formatMs, undefined],
    ['last delivery time', 'lastDelivery', formatMs, undefined],
    ['max hops', 'maxHops', formatDecimal, 'lowerBoundHops'],
    ['residue', 'residue', formatPercent, undefined],
    ['rumors per delivery', 'rumorsPerDelivery', formatDecimal, 1],
    ['redundancy', 'redundancy', formatDecimal, undefined],
    ['packets per node', 'packetsPerNode', formatDecimal, undefined],
    ['max packets per node', 'maxPacketsPerNode', formatDecimal, undefined],
  ];
  return [
    formatRow('', heads),
    ...lines.map(([name, quantity, format, bound]) =>
      formatRow(name, formatCells(strategy, quantity, format, boundOf(bound, strategy))),
    ),
  ];
}

function formatCells(
  { runs, summary }: ScenarioRuns,
  quantity: SummaryNumber,
  format: FormatValue,
  bound: number | undefined,
): string[] {
  const over = summary.metrics[quantity];
  const last = bound === undefined ? '' : format(bound);
  const none = formatValue(numberOf(runs[0].report, quantity));
  if (over === undefined) return runs.length > 1 ? [none, '', '', '', last] : [none, last];
  const [median = '', ...others] = [over.median, over.mean, over.p10, over.p90].map((value) =>
    Number.isFinite(value) ? format(value) : formatValue(value),
  );
  if (runs.length === 1) return [median, last];
  const values = runs.map(({ report }) => numberOf(report, quantity));
  return [withNever(median, values), ...others, last];
}

/** Over all runs. Where nothing was delivered, as in simple mode, there is nothing to divide by. */
function formatTraffic({ runs }: ScenarioRuns): string[] {
  const isDelivered = runs.some(({ report }) => report.deliveries > 0);
  const rows = trafficPerDelivery(runs).map((each) => {
    const cells = [each.packets, each.bytes, each.bytesWithHeaders].map((value) => value.toFixed(2));
    return formatRow(each.kind, cells);
  });
  return [formatRow(isDelivered ? 'per delivery' : 'sent', ['packets', 'bytes', 'with headers']), ...rows];
}

function formatCoverage({ runs, summary: { curve } }: ScenarioRuns): string {
  return curve.step === 0
    ? explainNoCurve(runs)
    : `${formatCurve(curve.mean)}  coverage over the first ${formatMs(curve.step * curve.mean.length)} after publication`;
}

/** How exact times are where each node has a clock of its own. */
function formatClocks({ runs }: ScenarioRuns): string[] {
  const errors = runs.flatMap(({ report }) => report.clockError ?? []);
  return errors.length === 0
    ? []
    : [`after correcting for node clock offsets, times are accurate to ${Math.max(...errors).toFixed(1)} ms`];
}

/** What stands in the place of a curve of coverage that would have no width. */
function explainNoCurve(runs: Reports): string {
  if (runs.some(({ report }) => report.deliveries > 0))
    return 'all messages were delivered instantly because links have no delay by default; to add one, set links: { delay: 20-50 ms }';
  const isSimple = runs.some(({ report }) =>
    report.traffic.some(({ kind, packets }) => kind === 'simple' && packets > 0),
  );
  return isSimple
    ? 'only datagrams are counted because messages in simple mode have no IDs to track'
    : 'no messages were delivered';
}

function formatAssertions({ runs }: ScenarioRuns): string[] {
  const broken = brokenAssertions(runs);
  const lines = runs[0].assertionResults.map(({ assertion, measured }) => {
    const failure = broken.find((each) => each.assertion === assertion);
    if (failure === undefined) return `  passed  ${assertion}  (${measured})`;
    const { first, failed } = failure;
    const where =
      runs.length > 1 ? `; failed in ${failed.length} of ${runs.length} runs, first with seed ${first.seed}` : '';
    return `  FAILED  ${assertion}  (${first.measured}${where})`;
  });
  return lines.length === 0 ? adviseToAssert(runs) : ['assertions', ...lines, ''];
}

function formatDigests({ runs }: ScenarioRuns): string[] {
  const lines = runs.flatMap(({ seed, digest }) => (digest === undefined ? [] : [`  seed ${seed}  ${digest}`]));
  return lines.length === 0 ? [] : ['digests', ...lines, ''];
}

function formatRow(name: string, cells: readonly string[]): string {
  return (name.padEnd(20) + cells.map((cell) => cell.padStart(15)).join('')).trimEnd();
}

/** Runs without PASS whose reasons are shown; the JSON has all. */
const MAX_RUNS = 5;

/** Datagrams shown for a broken requirement. */
const MAX_EVIDENCE = 4;

/** The outcome of the runs with its reasons. */
export function formatResults({ runs, passRate }: ScenarioRuns): string[] {
  const others = runs.filter(({ result }) => result.outcome !== 'PASS');
  const { remark } = runs[0].result;
  return [
    `outcome  ${outcomeOf(passRate)}${remark === undefined ? '' : `, ${remark}`}${runs.length > 1 ? `  (${formatRate(passRate)})` : ''}`,
    ...formatChecked(runs),
    ...formatMachine(runs),
    ...others.slice(0, MAX_RUNS).flatMap((run) => formatRun(run, runs.length > 1)),
    ...(others.length > MAX_RUNS ? [`  and ${others.length - MAX_RUNS} more`] : []),
    '',
  ];
}

/** Where texts are missing, and nobody has asked that they arrive. */
function adviseToAssert(runs: readonly ScenarioRun[]): string[] {
  const incomplete = runs.filter(({ report }) => report.residue > 0).length;
  if (incomplete === 0) return [];
  const which = runs.length === 1 ? '' : ` in ${incomplete} of ${runs.length} runs`;
  return [
    `some messages were not delivered${which}, but the file has no assertions; add "assert: noneLost" to treat this as a failure`,
    '',
  ];
}

/** As `passed 48 of 50, 2 more INVALID; 95 % interval 87 % to 99 %`. */
function formatRate({ passed, failed, invalid, fraction, low, high }: PassRate): string {
  const more = invalid === 0 ? '' : `, ${invalid} more INVALID`;
  if (fraction === undefined) return `all ${invalid} INVALID`;
  return `passed ${passed} of ${passed + failed}${more}; 95% confidence interval ${formatPercent(low)} to ${formatPercent(high)}`;
}

function formatChecked(runs: readonly ScenarioRun[]): string[] {
  const all = new Map<string, number>();
  for (const { result } of runs)
    for (const [requirement, times] of Object.entries(result.checkCounts))
      all.set(requirement, (all.get(requirement) ?? 0) + times);
  const counts = [...all].map(([requirement, times]) => `${requirement} ${formatNumber(times)}`);
  return counts.length === 0 ? [] : [`  successful checks per requirement: ${counts.join(', ')}`];
}

function formatMachine(runs: readonly ScenarioRun[]): string[] {
  const machines = runs.flatMap(({ result: { machine } }) => (machine === undefined ? [] : [machine]));
  if (machines.length === 0) return [];
  const most = (pick: (machine: MachineReport) => number) => Math.max(...machines.map(pick));
  const late = Math.round(most(({ timerLag: { max: longest } }) => longest));
  const slow = most(({ slowdown: { p90 } }) => p90).toFixed(1);
  const starved = formatPercent(most((machine) => machine.cpuStarvation));
  const drops = most(
    ({ drops: { proxy, nodes } }) => proxy + Object.values(nodes).reduce((sum, each) => sum + each, 0),
  );
  return [
    `  machine load: longest stall ${late} ms, slowdown ${slow}x, nodes starved of CPU ${starved} of the time, ${formatCount(drops, 'datagram')} dropped`,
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

/** Whether it is the first violation of its requirement. Only that one has details: nodes of one program mostly break the same. */
function isFirstOfRequirement({ requirement }: Violation, at: number, all: readonly Violation[]): boolean {
  return all.findIndex((violation) => violation.requirement === requirement) === at;
}

/** A broken requirement; with details also what it says, and the last datagrams of the evidence. */
export function formatViolation(violation: Violation, isDetailed: boolean): string[] {
  const { requirement, statement, node, at, description, count } = violation;
  const head = `  ${requirement}  ${node} ${description} (${formatSeconds(at)}, ${formatCount(count, 'occurrence')})`;
  if (!isDetailed) return [head];
  const shown = evidenceItems(violation, MAX_EVIDENCE).map(
    ({ at: when, who, says }) => `      ${formatSeconds(when)}  ${who}  ${says}`,
  );
  return [head, `      docs/reference/protocol.md ${requirement}: ${statement}`, ...shown];
}

/** Stands behind the better value. */
const BEST = ' *';

/** Dissemination strategies side by side as text: a column for each strategy, then the results of each. */
function formatComparison(strategies: AllStrategies, provenance: Provenance): string {
  const [first] = strategies;
  const rows = compareStrategies(strategies);
  const heads = ['', ...strategies.map(({ title }) => `${title}  `), 'lower bound'];
  const lines = [
    `${formatTitle(first)} per strategy with the same ${first.runs.length === 1 ? 'seed' : 'seeds'}`,
    '',
    ...formatColumns([heads, ...rows.map(toCells)]),
    `${BEST.trim()} best value${first.runs.length === 1 ? '' : ' (median across runs)'}`,
    '',
    ...formatCurves(strategies),
    ...strategies.flatMap(({ title, runs }) => remarksOnOrder(runs).map((remark) => `${title}: ${remark}`)),
    '',
    ...strategies.flatMap(formatStrategy),
    ...notesOf(...strategies.map(({ scenario }) => scenario)).map((note) => `note: ${note}`),
  ];
  return [...lines, provenanceInWords(provenance), ''].join('\n');
}

function toCells({ measure, values, bound }: ComparisonRow): string[] {
  const shown = values.map(({ text, isBest }) => text + (isBest ? BEST : ' '.repeat(BEST.length)));
  return [measure.name, ...shown, bound === undefined ? '' : formatMeasure(measure, bound)];
}

/** The curves of all strategies to the same scale. */
function formatCurves(strategies: readonly StrategyRuns[]): string[] {
  const end = curveEnd(strategies);
  if (end === 0) return [explainNoCurve(strategies.flatMap(({ runs }) => runs))];
  const lines = strategies.map(({ title, runs }) => `${formatCurve(curveOf(runs, end).mean)}  ${title}`);
  return [...lines, `coverage over the first ${formatWhole(end)} ms after publication`];
}

function formatStrategy(strategy: StrategyRuns): string[] {
  return [`${strategy.title}:`, ...formatMeasures(strategy), ...formatOutcome(strategy)];
}

function formatOutcome(strategy: StrategyRuns): string[] {
  return [...formatAssertions(strategy), ...formatResults(strategy), ...formatDigests(strategy)];
}

/** The operations of Maelstrom's broadcast workload for each broadcast: every second one is a read. */
const OPERATIONS_PER_BROADCAST = 2;

/** The numbers by which Maelstrom's users compare their nodes, named as Maelstrom names them. Means over the runs. */
function formatMaelstromNumbers({ runs }: ScenarioRuns): string[] {
  const perBroadcast = meanOf(runs, messagesPerBroadcast);
  return [
    'Maelstrom metrics',
    `  msgs-per-op       ${(perBroadcast / OPERATIONS_PER_BROADCAST).toFixed(2)}  (${perBroadcast.toFixed(2)} per broadcast, assuming one read per broadcast)`,
    `  stable-latencies  ${formatLatencies(runs)}`,
    '',
  ];
}

function messagesPerBroadcast({ traffic, rumors }: NetworkReport): number {
  return traffic.reduce((sum, { packets }) => sum + packets, 0) / rumors;
}

/** As `0: 210 ms, 0.5: 380 ms, 1: 420 ms`. */
function formatLatencies(runs: ScenarioRuns['runs']): string {
  return runs[0].report.propagation
    .map(({ fraction }, at) => {
      const ms = meanOf(runs, ({ propagation }) => propagation[at]?.ms ?? Number.POSITIVE_INFINITY);
      return `${fraction}: ${Number.isFinite(ms) ? `${formatWhole(ms)} ms` : 'never'}`;
    })
    .join(', ');
}
