// The HTML report of a scenario's runs. Each section function returns a heading with tables or charts, or undefined if
// the section has no data.

import { formatCount, formatNumber, formatPercent } from '../../../core/format.js';
import { formatSeconds } from '../../checker/format.js';
import { type EvidenceItem, listEvidence, type Violation } from '../../checker/result.js';
import { collectScenarioNotes } from '../../scenario/strategy.js';
import type { Measure } from '../../scenario/topology/measures.js';
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../../scenario/traffic-requirements.js';
import { barChart, histogramChart } from '../charts/bars.js';
import { type ChartEvent, type CoverageCurve, coverageChart, customMetricChart } from '../charts/coverage.js';
import { renderInfectionTree, renderNetworkMap } from '../charts/graphs.js';
import type { StrategyRuns } from '../comparison.js';
import { escapeMarkup, formatValue } from '../format.js';
import { formatProvenance, type Provenance, type SourceFile } from '../provenance.js';
import {
  computeCoverageCurve,
  customMetricCurve,
  customMetricTable,
  findFailedAssertions,
  formatMedian,
  formatMetric,
  getMetric,
  hasOnlyOtherMetrics,
  measurementNotes,
  membershipTable,
  metricDistribution,
  outcomeOf,
  type Reports,
  totalCheckCounts,
  trafficPerDelivery,
  worstMachineLoad,
} from '../results.js';
import { htmlPage, htmlTable, provenanceMarkup, type Section } from './page.js';

/** Maximum number of failure reasons listed at the top of the page. */
const MAX_LISTED_REASONS = 20;

/** Renders the report of one or more runs as a self-contained HTML page. */
export function reportPage(strategy: StrategyRuns, provenance: Provenance): string {
  const sections = [
    assertionsSection,
    requirementsSection,
    customMetricsSection,
    membershipSection,
    ...(hasOnlyOtherMetrics(strategy) ? [] : [coverageSection, trafficSection]),
    loadSection,
    hopsSection,
    infectionSection,
    mapSection,
    graphSection,
    machineSection,
    runsSection,
  ].map((make) => make(strategy));
  const lead = leadMarkup(strategy) + provenanceMarkup(formatProvenance(provenance));
  return htmlPage(strategy.scenario.name, lead, [...sections, filesSection(strategy, provenance)]);
}

function leadMarkup(strategy: StrategyRuns): string {
  const { scenario, engine, runs } = strategy;
  const rumors = formatCount(metricDistribution(runs, 'rumors').median, 'rumor');
  const medians = runs.length > 1 ? ` Unless stated otherwise, figures are medians of ${runs.length} runs.` : '';
  const overview = `${formatCount(scenario.nodes.length, 'node')}, ${rumors}, ${formatMedian(runs, 'deliveries')} deliveries, ${engine} engine.${medians}`;
  return (
    outcomeMarkup(strategy) + [overview, ...measurementNotes(strategy.runs)].map((line) => `<p>${line}</p>`).join('')
  );
}

/**
 * Renders the outcome and the failure reasons. Empty if nothing was checked, as in an emulated run without assertions.
 */
function outcomeMarkup({ runs, passRate }: StrategyRuns): string {
  const { assertionResults, result } = runs[0];
  const wasChecked =
    assertionResults.length > 0 || runs.some((run) => run.result.reasons.length > 0) || totalCheckCounts(runs).size > 0;
  if (!wasChecked) return '';
  const all = formatCount(runs.length, 'run');
  const messages = {
    PASS: `PASS: all assertions held in ${passRate.passed} of ${all}.`,
    FAIL: `FAIL: ${passRate.failed} of ${all} failed${passRate.invalid === 0 ? '' : ` (${passRate.invalid} more INVALID)`}.`,
    INVALID: `INVALID: ${passRate.invalid} of ${all} failed while the machine was overloaded, so the result is unreliable.`,
  } as const;
  const outcome = outcomeOf(passRate);
  const reasons = runs.flatMap((run) => run.result.reasons).slice(0, MAX_LISTED_REASONS);
  const list =
    reasons.length === 0 ? '' : `<ul>${reasons.map((reason) => `<li>${escapeMarkup(reason)}</li>`).join('')}</ul>`;
  const remark = result.remark === undefined ? '' : ` Note: ${escapeMarkup(result.remark)}.`;
  return `<p class="outcome ${outcome === 'PASS' ? 'passed' : 'failed'}">${messages[outcome]}${remark}</p>${list}`;
}

export function assertionsSection({ runs }: StrategyRuns): Section | undefined {
  const [first] = runs;
  if (first.assertionResults.length === 0) return undefined;
  const failures = findFailedAssertions(runs);
  const rows = first.assertionResults.map(({ assertion, measured }) => {
    const failure = failures.find((each) => each.assertion === assertion);
    const passCount = runs.length - (failure?.failed.length ?? 0);
    const shown = failure?.first ?? { measured, seed: first.seed };
    const result = failure === undefined ? 'passed' : 'failed';
    return [assertion, result, `${passCount} of ${runs.length}`, shown.measured, String(shown.seed)];
  });
  return {
    heading: 'Assertions',
    content: htmlTable(['assertion', 'result', 'runs passed', 'measured', 'with seed'], rows),
  };
}

/** Lists the protocol requirements that were checked and the nodes that violated them. */
export function requirementsSection({ runs }: StrategyRuns): Section | undefined {
  const results = runs.map(({ result }) => result);
  const counts = totalCheckCounts(runs);
  const ids = [...counts.keys()].sort() as TrafficRequirement[];
  if (ids.length === 0) return undefined;
  const rows = ids.map((id) => {
    const times = counts.get(id) ?? 0;
    const violators = [
      ...new Set(
        results.flatMap(({ violations }) =>
          violations.filter(({ requirement }) => requirement === id).map(({ node }) => node),
        ),
      ),
    ];
    return [id, TRAFFIC_REQUIREMENTS[id], formatNumber(times), violators.length === 0 ? 'none' : violators.join(', ')];
  });
  const violations = results.flatMap((result) => result.violations).slice(0, MAX_LISTED_VIOLATIONS);
  const content =
    htmlTable(['requirement', 'description', 'checks passed', 'violated by'], rows) +
    violations.map(violationMarkup).join('');
  return {
    heading: 'Protocol requirements',
    content,
    caption: 'The requirements were checked against the traffic from all runs.',
  };
}

/** Reports the worst machine load in any run. */
export function machineSection({ runs }: StrategyRuns): Section | undefined {
  const report = worstMachineLoad(runs);
  if (report === undefined) return undefined;
  const rows = [
    ['CPU cores', String(report.cores)],
    ['max timer lag', `${report.timerLag} ms`],
    ['CPU benchmark slowdown (p90)', `${report.slowdown.toFixed(1)}×`],
    ['CPU pressure (time spent waiting for a CPU)', formatValue(100 * report.cpuPressure, '%')],
    ['CPU starvation caused by other programs (p90)', `${formatPercent(report.cpuStarvation)} of the time`],
    ['CPU steal time', formatValue(100 * report.cpuSteal, '%')],
    ['packets dropped by full receive buffers', formatNumber(report.drops)],
  ];
  const caption =
    report.overloadReasons.length === 0
      ? 'The machine load was low enough for reliable timing checks.'
      : `The machine was overloaded: ${report.overloadReasons.map(escapeMarkup).join('; ')}.`;
  return { heading: 'Machine', content: htmlTable(['', runs.length > 1 ? 'worst in any run' : ''], rows), caption };
}

const MAX_LISTED_VIOLATIONS = 10;

function violationMarkup(violation: Violation): string {
  const title = `${violation.requirement}: ${violation.node} ${violation.description}`;
  return `<h3>${escapeMarkup(title)}</h3>${evidenceTable(listEvidence(violation))}`;
}

function membershipSection({ runs }: StrategyRuns): Section | undefined {
  const [headers, ...rows] = membershipTable(runs);
  if (headers === undefined) return undefined;
  const caption =
    'The detection time is the longest time for which a node listed an unreachable member as alive. A false failure is a report about a member that was running and reachable.';
  return { heading: 'Membership', caption, content: htmlTable(headers, rows) };
}

/** Renders the custom metrics that the dissemination strategy recorded. */
export function customMetricsSection({ runs }: StrategyRuns): Section | undefined {
  const [headers = [], ...rows] = customMetricTable(runs);
  if (rows.length === 0) return undefined;
  const charts = rows.map(([name = '']) => {
    const curve = customMetricCurve(runs, name);
    const variance = customMetricChart(`variance of ${name}`, { times: curve.times, mean: curve.variance });
    return `<figure>${customMetricChart(name, curve)}</figure><figure>${variance}</figure>`;
  });
  const caption = `Mean and variance across nodes. The band shows the 10th to 90th percentiles.${runs.length > 1 ? ' Values are averaged over all runs.' : ''}`;
  return {
    heading: 'Custom metrics',
    caption,
    content: `${charts.join('')}${htmlTable(headers, rows)}`,
  };
}

function coverageSection({ runs }: StrategyRuns): Section {
  const { rumors, actions } = runs[0].report;
  const events: ChartEvent[] =
    rumors === 1 ? actions.slice(0, 12).map(({ at, description }) => ({ at, label: description })) : [];
  const bound = metricDistribution(runs, 'lowerBoundMs').median;
  const band =
    runs.length > 1
      ? ` The line shows the mean of ${runs.length} runs, and the band shows the 10th to 90th percentiles.`
      : '';
  return {
    heading: 'Coverage',
    caption: `Fraction of nodes that have received a rumor, by time since publication, averaged over all rumors.${band}`,
    content: `<figure>${coverageChart(meanCoverageCurve(runs), bound, events)}</figure>${coverageTable(runs, bound)}`,
  };
}

function coverageTable(runs: StrategyRuns['runs'], bound: number): string {
  const times = ([10, 50, 90, 95, 99, 100] as const).map((percent) => {
    const name = `timeTo${percent}` as const;
    const { p10, p90 } = metricDistribution(runs, name);
    return [`${percent}%`, formatMetric(name, p10), formatMedian(runs, name), formatMetric(name, p90)];
  });
  return htmlTable(['delivered', 'p10', 'median', 'p90'], times, [
    'lower bound',
    '',
    formatMetric('lowerBoundMs', bound),
    '',
  ]);
}

/**
 * Returns the mean coverage curve of the runs. If there are several runs, the curve includes the 10th and 90th
 * percentiles.
 *
 * @param end End of the curve, in milliseconds. Defaults to the highest delivery latency.
 */
export function meanCoverageCurve(runs: Reports, end?: number): CoverageCurve {
  const { step, mean: fractions, p10, p90 } = computeCoverageCurve(runs, end);
  const curve = { times: [0, ...fractions.map((_, at) => (at + 1) * step)], mean: [0, ...fractions] };
  return runs.length === 1 ? curve : { ...curve, low: [0, ...p10], high: [0, ...p90] };
}

function trafficSection({ runs, summary }: StrategyRuns): Section {
  const traffic = trafficPerDelivery(runs);
  const rows = traffic.map(({ kind, ...amounts }) => [
    kind,
    ...[amounts.packets, amounts.bytes, amounts.bytesWithHeaders].map((value) => formatValue(value)),
  ]);
  const bars = traffic
    .slice(0, -3)
    .filter(({ packets }) => Number.isFinite(packets))
    .map(({ kind, packets }) => ({ name: kind, value: packets }));
  const { redundancy } = summary.metrics;
  const heading = redundancy === undefined ? 'Packets sent' : 'Packets per delivery';
  const caption =
    redundancy === undefined
      ? 'Nothing was delivered.'
      : `Rumors per delivery: ${formatMedian(runs, 'rumorsPerDelivery')} (the lower bound is 1). Redundant rumor packets received per delivery: ${formatMedian(runs, 'redundancy')}.`;
  const table = htmlTable(['kind', 'packets', 'bytes', 'bytes with headers'], rows);
  return { heading, caption, content: `<figure>${barChart(heading, bars)}</figure>${table}` };
}

function loadSection({ chartData }: StrategyRuns): Section | undefined {
  if (chartData === undefined) return undefined;
  const chart = histogramChart('Histogram of packets sent per node', 'packets sent per node', chartData.load);
  return { heading: 'Load per node', caption: 'Measured in the first run.', content: `<figure>${chart}</figure>` };
}

function hopsSection({ chartData }: StrategyRuns): Section | undefined {
  if (chartData === undefined || chartData.hops.length === 0) return undefined;
  const chart = histogramChart('Histogram of hops per delivery', 'hops from the origin', chartData.hops);
  return { heading: 'Delivery hops', caption: 'Measured in the first run.', content: `<figure>${chart}</figure>` };
}

function infectionSection({ chartData }: StrategyRuns): Section | undefined {
  if (chartData?.infection === undefined) return undefined;
  const { rumor, tree } = chartData.infection;
  const caption = `Propagation of rumor ${escapeMarkup(rumor)} in the first run. The origin is at the center, each ring is one hop, and paler nodes received the rumor later.`;
  return { heading: 'Propagation tree', caption, content: `<figure>${renderInfectionTree(tree)}</figure>` };
}

function mapSection({ chartData }: StrategyRuns): Section | undefined {
  if (chartData?.map === undefined) return undefined;
  const caption =
    'The network at the end of the first run. Paler nodes took longer to receive all rumors. A red ring marks a node that is missing a rumor.';
  return {
    heading: 'Network',
    caption,
    content: `<figure>${renderNetworkMap(chartData.map.nodes, chartData.map.links)}</figure>`,
  };
}

export function graphSection({ runs: [run] }: StrategyRuns): Section {
  if (run.report.graph === undefined) throw new Error('an HTML report needs runs with shouldMeasureGraph');
  const { nodes, links, degree, components, largestComponent, diameter, radius, meanDistance, clustering } =
    run.report.graph;
  const rows = [
    ['nodes, links', `${formatNumber(nodes)}, ${formatNumber(links)}`],
    [
      'degree (min, mean, max)',
      `${formatNumber(degree.min)}, ${formatNumber(degree.mean)}, ${formatNumber(degree.max)}`,
    ],
    ['connected components (size of the largest)', `${formatNumber(components)} (${formatNumber(largestComponent)})`],
    ['diameter', formatMeasure(diameter, 'at least ')],
    ['radius', formatMeasure(radius, 'at most ')],
    ['mean distance', formatMeasure(meanDistance, 'about ')],
    ['clustering coefficient', formatMeasure(clustering, 'about ')],
  ];
  return {
    heading: 'Topology',
    caption: 'Measured at the start of the first run.',
    content: htmlTable(['metric', 'value'], rows),
  };
}

function formatMeasure({ value, isExact }: Measure, qualifier: string): string {
  return `${isExact ? '' : qualifier}${formatNumber(value)}`;
}

export function runsSection({ runs: all }: StrategyRuns): Section | undefined {
  if (all.length === 1) return undefined;
  const rows = all.map(({ report, result }) => [
    String(report.seed),
    result.outcome,
    ...(['timeTo100', 'residue', 'packetsPerDelivery', 'maxHops'] as const).map((name) =>
      formatMetric(name, getMetric(report, name)),
    ),
  ]);
  return {
    heading: 'Runs',
    content: htmlTable(['seed', 'outcome', 'time to 100%', 'residue', 'packets per delivery', 'max hops'], rows),
  };
}

/** Lists the input files that are needed to reproduce the runs. */
export function filesSection({ scenario }: StrategyRuns, { files }: Provenance): Section | undefined {
  if (files.length === 0) return undefined;
  const remarks = collectScenarioNotes(scenario)
    .map((note) => `<li>${escapeMarkup(note)}</li>`)
    .join('');
  return {
    heading: 'Files',
    content: `${files.map(fileMarkup).join('')}<ul>${remarks}</ul>`,
    caption: 'Use these input files to reproduce the runs.',
  };
}

function fileMarkup({ path, bytes, sha256, text }: SourceFile): string {
  const title = `${escapeMarkup(path)}, ${formatNumber(bytes)} bytes, SHA-256 <code>${sha256}</code>`;
  return text === undefined
    ? `<p>${title}</p>`
    : `<details><summary>${title}</summary><pre>${escapeMarkup(text)}</pre></details>`;
}

/** Renders a table of the packets and output lines that demonstrate a protocol violation. */
export function evidenceTable(items: readonly EvidenceItem[]): string {
  const rows = items.map(({ at, actor, content }) => [formatSeconds(at), actor.replace('->', '→'), content]);
  return `<div class="words">${htmlTable(['time', 'node', 'packet or output line'], rows)}</div>`;
}
