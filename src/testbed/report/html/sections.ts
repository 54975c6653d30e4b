// The HTML report of a scenario's runs. Each section function returns a heading with tables or charts, or undefined if
// the section has no data.

import { formatCount, formatNumber, formatPercent } from '../../../core/format.js';
import { formatSeconds } from '../../checker/format.js';
import { type EvidenceItem, listEvidence, type Violation } from '../../checker/result.js';
import { percentile } from '../../recording/statistics.js';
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
  deliveryOrderNotes,
  hasOnlyCustomMetrics,
  meanOf,
  outcomeOf,
  type Reports,
  trafficPerDelivery,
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
    ...(hasOnlyCustomMetrics(strategy) ? [] : [coverageSection, trafficSection]),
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
  const { nodes, rumors, deliveries, engine } = strategy.runs[0].report;
  const overview = `${formatCount(nodes, 'node')}, ${formatCount(rumors, 'rumor')}, ${formatNumber(deliveries)} deliveries, ${engine} engine.`;
  return (
    outcomeMarkup(strategy) + [overview, ...deliveryOrderNotes(strategy.runs)].map((line) => `<p>${line}</p>`).join('')
  );
}

/**
 * Renders the outcome and the failure reasons. Empty if nothing was checked, as in an emulated run without assertions.
 */
function outcomeMarkup({ runs, passRate }: StrategyRuns): string {
  const { assertionResults, result } = runs[0];
  const wasChecked =
    assertionResults.length > 0 || result.reasons.length > 0 || Object.keys(result.checkCounts).length > 0;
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
  const rows = first.assertionResults.map(({ assertion, measured }, at) => {
    const passCount = runs.filter(({ assertionResults }) => assertionResults[at]?.passed === true).length;
    return [assertion, passCount === runs.length ? 'passed' : 'failed', `${passCount} of ${runs.length}`, measured];
  });
  return {
    heading: 'Assertions',
    content: htmlTable(['assertion', 'result', 'runs passed', 'measured in the first run'], rows),
  };
}

/** Lists the protocol requirements that were checked and the nodes that violated them. */
export function requirementsSection({ runs }: StrategyRuns): Section | undefined {
  const results = runs.map(({ result }) => result);
  const ids = [
    ...new Set(results.flatMap(({ checkCounts }) => Object.keys(checkCounts) as TrafficRequirement[])),
  ].sort();
  if (ids.length === 0) return undefined;
  const rows = ids.map((id) => {
    const times = results.reduce((sum, { checkCounts }) => sum + (checkCounts[id] ?? 0), 0);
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

/** Reports the machine load during the first run. */
export function machineSection({ runs }: StrategyRuns): Section | undefined {
  const report = runs[0].result.machine;
  if (report === undefined) return undefined;
  const lost = report.drops.proxy + Object.values(report.drops.nodes).reduce((sum, each) => sum + each, 0);
  const rows = [
    ['CPU cores', String(report.cores)],
    ['max timer lag', `${formatNumber(report.timerLag.max)} ms`],
    ['CPU benchmark slowdown (p90)', `${report.slowdown.p90.toFixed(1)}×`],
    [
      'CPU pressure (time spent waiting for a CPU)',
      report.cpuPressure === undefined ? 'unknown' : formatPercent(report.cpuPressure),
    ],
    ['CPU starvation caused by other programs (p90)', `${formatPercent(report.cpuStarvation)} of the time`],
    ['CPU steal time', report.cpuSteal === undefined ? 'unknown' : formatPercent(report.cpuSteal)],
    ['packets dropped by full receive buffers', formatNumber(lost)],
  ];
  const caption =
    report.overloadReasons.length === 0
      ? 'The machine load was low enough for reliable timing checks.'
      : `The machine was overloaded: ${report.overloadReasons.map(escapeMarkup).join('; ')}.`;
  return { heading: 'Machine', content: htmlTable(['', ''], rows), caption };
}

const MAX_LISTED_VIOLATIONS = 10;

function violationMarkup(violation: Violation): string {
  const title = `${violation.requirement}: ${violation.node} ${violation.description}`;
  return `<h3>${escapeMarkup(title)}</h3>${evidenceTable(listEvidence(violation))}`;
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
  const bound = meanOf(runs, ({ lowerBounds }) => lowerBounds.ms);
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
  const times = runs[0].report.coverage.map(({ fraction }, at) => {
    const ms = runs.map(({ report }) => report.coverage[at]?.ms ?? Number.POSITIVE_INFINITY).toSorted((a, b) => a - b);
    return [formatPercent(fraction), ...[0.1, 0.5, 0.9].map((part) => formatValue(percentile(ms, part), ' ms'))];
  });
  return htmlTable(['delivered', 'p10', 'median', 'p90'], times, ['lower bound', '', formatValue(bound, ' ms'), '']);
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
    ...[amounts.packets, amounts.bytes, amounts.bytesWithHeaders].map(formatNumber),
  ]);
  const bars = traffic.slice(0, -3).map(({ kind, packets }) => ({ name: kind, value: packets }));
  const { redundancy, rumorsPerDelivery } = summary.metrics;
  const heading = redundancy === undefined ? 'Packets sent' : 'Packets per delivery';
  const caption =
    redundancy === undefined
      ? 'Nothing was delivered.'
      : `Rumors per delivery: ${formatNumber(rumorsPerDelivery?.median ?? 0)} (the lower bound is 1). Redundant rumor packets received per delivery: ${formatNumber(redundancy.median)}.`;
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
    caption: 'Measured at the start of the run.',
    content: htmlTable(['metric', 'value'], rows),
  };
}

function formatMeasure({ value, isExact }: Measure, qualifier: string): string {
  return `${isExact ? '' : qualifier}${formatNumber(value)}`;
}

export function runsSection({ runs: all }: StrategyRuns): Section | undefined {
  if (all.length === 1) return undefined;
  const rows = all.map(({ report: { seed, coverage: fractions, residue, perDelivery, maxHops }, result }) => [
    String(seed),
    result.outcome,
    formatValue(fractions.at(-1)?.ms ?? Number.POSITIVE_INFINITY, ' ms'),
    formatPercent(residue),
    formatNumber(perDelivery.packets),
    formatValue(maxHops),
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
