// The HTML report of a scenario's runs. Each section function returns a heading with tables or charts, or undefined if
// the section has no data.

import { escapeMarkup } from '../../../text/escape.js';
import { formatCount, formatNumber, formatPercent } from '../../../text/format.js';
import { formatSeconds } from '../../checker/format.js';
import { type EvidenceItem, listEvidence, type Violation } from '../../checker/result.js';
import { hasExternalNodes } from '../../scenario/scenario.js';
import { collectScenarioNotes, describeAntiEntropy, strategyOf } from '../../scenario/strategy.js';
import type { Measure } from '../../scenario/topology/measures.js';
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../../scenario/traffic-requirements.js';
import { barChart, histogramChart } from '../charts/bars.js';
import { type CoverageCurve, coverageChart, customMetricChart } from '../charts/coverage.js';
import { MAX_MAP_NODES, MAX_TREE_NODES, renderInfectionTree, renderNetworkMap } from '../charts/graphs.js';
import { CARD_SIZE } from '../charts/plot.js';
import type { StrategyRuns } from '../comparison.js';
import { formatValue } from '../format.js';
import { formatProvenance, type Provenance, type SourceFile } from '../provenance.js';
import {
  computeCoverageCurve,
  customMetricCurve,
  customMetricTable,
  detectionTimeOf,
  findFailedAssertions,
  formatMedian,
  formatMetric,
  getMetric,
  hasOnlyOtherMetrics,
  hasStablePairs,
  maxDeliveryLatency,
  measurementNotes,
  medianOf,
  membershipTable,
  metricDistribution,
  outcomeOf,
  type Reports,
  type SummaryMetric,
  totalCheckCounts,
  trafficPerDelivery,
  worstMachineLoad,
} from '../results.js';
import {
  badge,
  FIGURES_FOOTNOTE,
  htmlPage,
  htmlTable,
  type KeyFigure,
  keyFigures,
  notice,
  type Reproduction,
  reproductionMarkup,
  type Section,
} from './page.js';
import { publishesFiles, timelineSection } from './timeline.js';

/** Maximum number of failure reasons listed at the top of the page. */
const MAX_LISTED_REASONS = 5;

/** Renders the report of one or more runs as a self-contained HTML page. */
export function reportPage(strategy: StrategyRuns, provenance: Provenance, reproduction?: Reproduction): string {
  const { scenario, engine, runs, passRate } = strategy;
  const sections = [
    timelineSection,
    assertionsSection,
    requirementsSection,
    customMetricsSection,
    ...(hasOnlyOtherMetrics(strategy) ? [] : [coverageSection, trafficSection]),
    loadSection,
    hopsSection,
    infectionSection,
    mapSection,
    membershipSection,
    graphSection,
    machineSection,
    runsSection,
  ].map((make) => make(strategy));
  const seeds =
    runs.length === 1 ? `seed ${runs[0].seed}` : `${runs.length} runs; figures are medians unless stated otherwise`;
  const program = hasExternalNodes(scenario)
    ? 'external nodes'
    : `${strategyOf(scenario).split(/[/\\]/).at(-1)} strategy · ${describeAntiEntropy(scenario)}`;
  return htmlPage({
    kind: 'Run report',
    title: scenario.name,
    outcome: wasChecked(runs) ? outcomeOf(passRate) : undefined,
    subtitle: [formatCount(scenario.nodes.length, 'node'), program, `${engine} engine`, seeds].join(' · '),
    lead: outcomeMarkup(strategy) + reproductionMarkup(reproduction) + keyFigures(listKeyFigures(strategy)),
    sections: [
      ...sections,
      notesSection([...measurementNotes(runs), ...omissionNotes(strategy)]),
      filesSection(strategy, provenance),
    ],
    footnote: FIGURES_FOOTNOTE,
    provenance: formatProvenance(provenance),
  });
}

function listKeyFigures({ runs, scenario }: StrategyRuns): KeyFigure[] {
  const median = (name: SummaryMetric): number => metricDistribution(runs, name).median;
  const format = (name: SummaryMetric): string => formatMetric(name, median(name));
  const figures: KeyFigure[] = [
    [
      publishesFiles(scenario) ? 'Files' : 'Messages',
      format('rumors'),
      `in a run of ${median('durationMs') < 60_000 ? formatValue(median('durationMs') / 1_000, ' s') : format('durationMs')}`,
    ],
  ];
  if (median('rumors') > 0)
    figures.push(
      ['Delivered', formatPercent(1 - median('residue')), formatCount(median('deliveries'), 'delivery', 'deliveries')],
      ['Time to 50%', format('timeTo50'), 'since publication'],
      ['Time to 100%', format('timeTo100'), `lower bound ${format('lowerBoundMs')}`],
    );
  if (hasStablePairs(runs))
    figures.push([
      'Stable median',
      format('stableMedian'),
      `${format('stableDelivered')} of ${formatCount(median('stablePairs'), 'stable pair')} within 5 s`,
    ]);
  figures.push(
    Number.isFinite(median('packetsPerDelivery'))
      ? [
          'Packets per delivery',
          format('packetsPerDelivery'),
          `${format('bytesWithHeadersPerDelivery')} bytes with headers`,
        ]
      : ['Bytes/s per node', formatNumber(medianOf(runs, ({ load }) => load.bytesPerSecond)), 'with headers'],
  );
  if (runs[0].report.membership !== undefined) {
    const time = medianOf(runs, ({ membership }) => (membership ? detectionTimeOf(membership) : Number.NaN));
    const falseFailures = medianOf(runs, ({ membership }) => membership?.falseFailures ?? 0);
    const value = Number.isNaN(time) ? 'no outage' : formatValue(time, ' ms');
    figures.push(['Detection time', value, formatCount(falseFailures, 'false failure')]);
  }
  return figures;
}

/** Explains why diagrams are missing from a report. */
function omissionNotes({ chartData, runs }: StrategyRuns): string[] {
  if (chartData === undefined || runs[0].report.rumors === 0) return [];
  const tree = `the propagation tree is not drawn for more than ${formatNumber(MAX_TREE_NODES)} nodes, or if a node on the first rumor's path lost its state`;
  const map = `the network map is not drawn for more than ${formatNumber(MAX_MAP_NODES)} nodes`;
  return [...(chartData.infection === undefined ? [tree] : []), ...(chartData.map === undefined ? [map] : [])];
}

/** Lists remarks on what the figures count. */
export function notesSection(notes: readonly string[]): Section | undefined {
  if (notes.length === 0) return undefined;
  return { heading: 'Notes', isHalf: true, content: notes.map((note) => `<p>${escapeMarkup(note)}</p>`).join('') };
}

/** Reports whether the runs have an outcome. An emulated run without assertions, for example, has none. */
function wasChecked(runs: StrategyRuns['runs']): boolean {
  return (
    runs[0].assertionResults.length > 0 ||
    runs.some((run) => run.result.reasons.length > 0) ||
    totalCheckCounts(runs).size > 0
  );
}

/** Renders the outcome and the failure reasons. */
function outcomeMarkup({ runs, passRate }: StrategyRuns): string {
  if (!wasChecked(runs)) return '';
  const all = formatCount(runs.length, 'run');
  const messages = {
    PASS: `PASS: all assertions held in ${passRate.passed} of ${all}.`,
    FAIL: `FAIL: ${passRate.failed} of ${all} failed${passRate.invalid === 0 ? '' : ` (${passRate.invalid} more INVALID)`}.`,
    INVALID: `INVALID: ${passRate.invalid} of ${all} failed on an overloaded machine, or lacked the evidence to pass.`,
  } as const;
  const outcome = outcomeOf(passRate);
  const reasons = runs.flatMap(({ seed, result }) =>
    result.reasons.map((reason) => (runs.length > 1 ? `seed ${seed}: ${reason}` : reason)),
  );
  const omitted = reasons.splice(MAX_LISTED_REASONS).length;
  if (omitted > 0) reasons.push(`and ${formatNumber(omitted)} more`);
  const { remark } = runs[0].result;
  return notice(outcome, `${messages[outcome]}${remark === undefined ? '' : ` Note: ${remark}.`}`, reasons);
}

export function assertionsSection({ runs }: StrategyRuns): Section | undefined {
  const [first] = runs;
  if (first.assertionResults.length === 0) return undefined;
  const failures = findFailedAssertions(runs);
  const rows = first.assertionResults.map(({ assertion, measured }) => {
    const failure = failures.find((each) => each.assertion === assertion);
    const passCount = runs.length - (failure?.failed.length ?? 0);
    const shown = failure?.first ?? { measured, seed: first.seed };
    const problem = failure?.isInconclusive ? badge('INVALID', 'invalid') : badge('FAIL', 'failed');
    const result = { markup: failure === undefined ? badge('PASS', 'passed') : problem };
    const counts = runs.length > 1 ? [`${passCount} of ${runs.length}`, String(shown.seed)] : [];
    return [result, assertion, shown.measured, ...counts];
  });
  const headers = [
    'result',
    'assertion',
    'measured',
    ...(runs.length > 1 ? ['runs passed', 'measured with seed'] : []),
  ];
  return { heading: 'Assertions', content: `<div class="words">${htmlTable(headers, rows)}</div>` };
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
  const violations = results.flatMap((result) => result.violations);
  const omitted = violations.splice(MAX_LISTED_VIOLATIONS).length;
  const content =
    `<div class="words">${htmlTable(['requirement', 'description', 'checks passed', 'violated by'], rows)}</div>` +
    violations.map(violationMarkup).join('') +
    (omitted === 0 ? '' : `<p>… and ${formatCount(omitted, 'more violation')}, which the JSON report lists.</p>`);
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
  return {
    heading: 'Machine',
    isHalf: true,
    content: htmlTable(['', runs.length > 1 ? 'worst in any run' : ''], rows),
    caption,
  };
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
  return { heading: 'Membership', isHalf: true, caption, content: htmlTable(headers, rows) };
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
    content: `<div class="beside">${charts.join('')}</div>${htmlTable(headers, rows)}`,
  };
}

function coverageSection({ runs }: StrategyRuns): Section | undefined {
  if (runs.every(({ report }) => report.rumors === 0)) return undefined;
  const bound = metricDistribution(runs, 'lowerBoundMs').median;
  const band =
    runs.length > 1
      ? ` The line shows the mean of ${runs.length} runs, and the band shows the 10th to 90th percentiles.`
      : '';
  return {
    heading: 'Coverage',
    isHalf: true,
    caption: `Fraction of the expected deliveries that happened within a given latency. The publisher’s own copy does not count.${band}`,
    content: `<figure>${coverageChart([meanCoverageCurve(runs)], bound, CARD_SIZE)}</figure>${coverageTable(runs, bound)}`,
  };
}

function coverageTable(runs: StrategyRuns['runs'], bound: number): string {
  const percents = [10, 50, 90, 95, 99, 100] as const;
  const parts = runs.length > 1 ? (['p10', 'median', 'p90'] as const) : (['median'] as const);
  const rows = percents.map((percent) => {
    const name = `timeTo${percent}` as const;
    const over = metricDistribution(runs, name);
    return [
      `${percent}%`,
      ...parts.map((part) => (part === 'median' ? formatMedian(runs, name) : formatMetric(name, over[part]))),
    ];
  });
  const bounds = parts.map((part) => (part === 'median' ? formatMetric('lowerBoundMs', bound) : ''));
  return htmlTable(['delivered', ...(runs.length > 1 ? parts : ['time'])], rows, ['lower bound', ...bounds]);
}

/**
 * Returns the mean coverage curve of the runs. If there are several runs, the curve includes the 10th and 90th
 * percentiles.
 *
 * @param end End of the curve, in milliseconds. Defaults to the highest delivery latency.
 */
export function meanCoverageCurve(runs: Reports, end = maxDeliveryLatency(runs)): CoverageCurve {
  // If the links have no delay, all latencies are zero, and the curve would have no points.
  const { step, mean: fractions, p10, p90 } = computeCoverageCurve(runs, end || 1);
  const curve = { times: [0, ...fractions.map((_, at) => (at + 1) * step)], mean: [0, ...fractions] };
  return runs.length === 1 ? curve : { ...curve, low: [0, ...p10], high: [0, ...p90] };
}

function trafficSection({ runs, summary, scenario }: StrategyRuns): Section {
  const traffic = trafficPerDelivery(runs);
  const rows = traffic.map(({ kind, ...amounts }) => [
    kind,
    ...[amounts.packets, amounts.bytes, amounts.bytesWithHeaders].map((value) => formatValue(value)),
  ]);
  const bars = traffic
    .slice(0, -3)
    .filter(({ packets }) => Number.isFinite(packets))
    .map(({ kind, packets }) => ({ name: kind, value: packets }));
  const hasDeliveries = summary.metrics.packetsPerDelivery !== undefined;
  const heading = hasDeliveries ? 'Packets per delivery' : 'Packets sent';
  const efficiency = publishesFiles(scenario)
    ? 'Each completed download counts as one delivery.'
    : `Rumors per delivery: ${formatMedian(runs, 'rumorsPerDelivery')} (the lower bound is 1). Redundancy: ${formatMedian(runs, 'redundancy')}.`;
  const caption = hasDeliveries ? efficiency : 'Nothing was delivered.';
  const table = htmlTable(['kind', 'packets', 'bytes', 'bytes with headers'], rows);
  return {
    heading,
    caption,
    isHalf: true,
    content: `<figure>${barChart(heading, bars, { width: CARD_SIZE.width, marginLeft: 110, marginRight: 50 })}</figure>${table}`,
  };
}

function loadSection({ chartData }: StrategyRuns): Section | undefined {
  if (chartData === undefined) return undefined;
  const chart = histogramChart(
    'Histogram of packets sent per node',
    'packets sent per node',
    chartData.load,
    CARD_SIZE,
  );
  return {
    heading: 'Load per node',
    isHalf: true,
    caption: 'Measured in the first run.',
    content: `<figure>${chart}</figure>`,
  };
}

function hopsSection({ chartData }: StrategyRuns): Section | undefined {
  if (chartData === undefined || chartData.hops.length === 0) return undefined;
  const chart = histogramChart('Histogram of hops per delivery', 'hops from the origin', chartData.hops, CARD_SIZE);
  return {
    heading: 'Delivery hops',
    isHalf: true,
    caption: 'Measured in the first run.',
    content: `<figure>${chart}</figure>`,
  };
}

function infectionSection({ chartData }: StrategyRuns): Section | undefined {
  if (chartData?.infection === undefined) return undefined;
  const { rumor, tree } = chartData.infection;
  const caption = `Propagation of rumor ${escapeMarkup(rumor)} in the first run. The origin is at the center, each ring is one hop, and paler nodes received the rumor later.`;
  return {
    heading: 'Propagation tree',
    isHalf: true,
    caption,
    content: `<figure>${renderInfectionTree(tree)}</figure>`,
  };
}

function mapSection({ chartData, runs }: StrategyRuns): Section | undefined {
  if (chartData?.map === undefined || runs[0].report.rumors === 0) return undefined;
  const caption =
    'The network at the end of the first run. Paler nodes have a higher maximum latency. A red ring marks a node to which a rumor was never delivered.';
  return {
    heading: 'Network',
    isHalf: true,
    caption,
    content: `<figure>${renderNetworkMap(chartData.map.nodes, chartData.map.links)}</figure>`,
  };
}

/** Describes the initial topology. A self-organizing cluster has none. */
export function graphSection({ runs: [run] }: StrategyRuns): Section | undefined {
  if (run.report.graph === undefined) return undefined;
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
    isHalf: true,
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
    { markup: badge(result.outcome) },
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
    content: `${files.map(fileMarkup).join('')}${remarks && `<ul>${remarks}</ul>`}`,
    caption: 'Use these input files to reproduce the runs.',
  };
}

function fileMarkup({ path, bytes, sha256, text }: SourceFile): string {
  const title = `${escapeMarkup(path)} <span class="quiet">${formatNumber(bytes)} bytes, SHA-256 <code>${sha256}</code></span>`;
  return text === undefined
    ? `<p>${title}</p>`
    : `<details><summary>${title}</summary><pre>${escapeMarkup(text)}</pre></details>`;
}

/** Renders a table of the packets and output lines that demonstrate a protocol violation. */
export function evidenceTable(items: readonly EvidenceItem[]): string {
  const rows = items.map(({ at, actor, content }) => [formatSeconds(at), actor.replace('->', '→'), content]);
  return `<div class="words">${htmlTable(['time', 'node', 'packet or output line'], rows)}</div>`;
}
