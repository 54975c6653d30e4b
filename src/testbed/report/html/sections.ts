// The parts of a report's page, each a heading with tables or pictures, or undefined where there is nothing to show.

import { formatCount, formatNumber, formatPercent } from '../../../core/format.js';
import { formatSeconds } from '../../checker/format.js';
import { type EvidenceItem, evidenceItems, type Violation } from '../../checker/result.js';
import { percentile } from '../../recording/statistics.js';
import { notesOf } from '../../scenario/strategy.js';
import type { Measure } from '../../scenario/topology/measures.js';
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../../scenario/traffic-requirements.js';
import { barChart, histogramChart } from '../charts/bars.js';
import { type ChartEvent, type CoverageCurve, coverageChart, measureChart } from '../charts/coverage.js';
import { infectionTree, networkMap } from '../charts/graphs.js';
import type { StrategyRuns } from '../comparison.js';
import { escapeMarkup, formatValue } from '../format.js';
import { type Provenance, provenanceInWords, type SourceFile } from '../provenance.js';
import {
  curveOf,
  hasOnlyMeasures,
  meanOf,
  measureCurve,
  measureTable,
  outcomeOf,
  type Reports,
  remarksOnOrder,
  trafficPerDelivery,
} from '../results.js';
import { htmlPage, htmlTable, provenanceMarkup, type Section } from './page.js';

/** Most reasons shown at the top. */
const MOST_REASONS = 20;

/** The report of one or more runs as one HTML file, which loads nothing else. */
export function reportPage(strategy: StrategyRuns, provenance: Provenance): string {
  const sections = [
    assertionsSection,
    requirementsSection,
    recordedSection,
    ...(hasOnlyMeasures(strategy) ? [] : [coverageSection, trafficSection]),
    loadSection,
    hopsSection,
    infectionSection,
    mapSection,
    graphSection,
    machineSection,
    runsSection,
  ].map((make) => make(strategy));
  const lead = leadMarkup(strategy) + provenanceMarkup(provenanceInWords(provenance));
  return htmlPage(strategy.scenario.name, lead, [...sections, filesSection(strategy, provenance)]);
}

function leadMarkup(strategy: StrategyRuns): string {
  const { nodes, rumors, deliveries, engine } = strategy.runs[0].report;
  const facts = `${formatCount(nodes, 'node')}, ${formatCount(rumors, 'rumor')}, ${formatNumber(deliveries)} deliveries, on the engine ${engine}.`;
  return outcomeMarkup(strategy) + [facts, ...remarksOnOrder(strategy.runs)].map((line) => `<p>${line}</p>`).join('');
}

/** Empty for a network of which nothing was judged: an emulated one without assertions. */
function outcomeMarkup({ runs, passRate }: StrategyRuns): string {
  const { assertionResults, result } = runs[0];
  const isJudged =
    assertionResults.length > 0 || result.reasons.length > 0 || Object.keys(result.checkCounts).length > 0;
  if (!isJudged) return '';
  const all = formatCount(runs.length, 'run');
  const words = {
    PASS: `PASS: kept in ${all}.`,
    FAIL: `FAIL: broken in ${passRate.failed} of ${all}${passRate.invalid === 0 ? '' : `, and ${passRate.invalid} INVALID`}.`,
    INVALID: `INVALID: in ${passRate.invalid} of ${all} something was broken, on a machine that was not fit to say by whom.`,
  } as const;
  const outcome = outcomeOf(passRate);
  const reasons = runs.flatMap((run) => run.result.reasons).slice(0, MOST_REASONS);
  const list =
    reasons.length === 0 ? '' : `<ul>${reasons.map((reason) => `<li>${escapeMarkup(reason)}</li>`).join('')}</ul>`;
  const remark = result.remark === undefined ? '' : ` Judged ${escapeMarkup(result.remark)}.`;
  return `<p class="outcome ${outcome === 'PASS' ? 'kept' : 'broken'}">${words[outcome]}${remark}</p>${list}`;
}

export function assertionsSection({ runs }: StrategyRuns): Section | undefined {
  const [first] = runs;
  if (first.assertionResults.length === 0) return undefined;
  const rows = first.assertionResults.map(({ assertion, measured }, at) => {
    const kept = runs.filter(({ assertionResults }) => assertionResults[at]?.passed === true).length;
    return [assertion, kept === runs.length ? 'kept' : 'broken', `${kept} of ${runs.length}`, measured];
  });
  return {
    heading: 'Assertions',
    content: htmlTable(['assertion', 'result', 'runs', 'measured in the first run'], rows),
  };
}

/** The requirements that were checked, and the nodes that broke them. */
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
    return [
      id,
      TRAFFIC_REQUIREMENTS[id],
      formatNumber(times),
      violators.length === 0 ? 'nobody' : violators.join(', '),
    ];
  });
  const violations = results.flatMap((result) => result.violations).slice(0, MOST_SHOWN);
  const content =
    htmlTable(['requirement', 'claim', 'times kept', 'broken by'], rows) + violations.map(violationMarkup).join('');
  return { heading: 'Requirements of the protocol', content, caption: 'As the traffic of all runs shows them.' };
}

/** The load of the machine in the first run. */
export function machineSection({ runs }: StrategyRuns): Section | undefined {
  const report = runs[0].result.machine;
  if (report === undefined) return undefined;
  const lost = report.drops.proxy + Object.values(report.drops.nodes).reduce((sum, each) => sum + each, 0);
  const rows = [
    ['processors', String(report.cores)],
    ['stood still for at most', `${formatNumber(report.timerLag.max)} ms`],
    ['work took, of its best, in nine of ten measurements', `${report.slowdown.p90.toFixed(1)} times as long`],
    [
      'a process waited for a processor',
      report.cpuPressure === undefined ? 'not known' : formatPercent(report.cpuPressure),
    ],
    [
      'other programs kept a processor from nodes, in nine of ten measurements at most',
      `${formatPercent(report.cpuStarvation)} of the time`,
    ],
    ['taken by other machines', report.cpuSteal === undefined ? 'not known' : formatPercent(report.cpuSteal)],
    ['datagrams lost in full buffers', formatNumber(lost)],
  ];
  const caption =
    report.overloadReasons.length === 0
      ? 'It was fit to hold nodes to their times.'
      : `It was not fit: ${report.overloadReasons.map(escapeMarkup).join('; ')}.`;
  return { heading: 'Machine', content: htmlTable(['', ''], rows), caption };
}

const MOST_SHOWN = 10;

function violationMarkup(violation: Violation): string {
  const title = `${violation.requirement}: ${violation.node} ${violation.description}`;
  return `<h3>${escapeMarkup(title)}</h3>${evidenceTable(evidenceItems(violation))}`;
}

/** What the dissemination strategy has recorded. */
export function recordedSection({ runs }: StrategyRuns): Section | undefined {
  const [heads = [], ...rows] = measureTable(runs);
  if (rows.length === 0) return undefined;
  const charts = rows.map(([name = '']) => {
    const curve = measureCurve(runs, name);
    const variance = measureChart(`variance of ${name}`, { times: curve.times, mean: curve.variance });
    return `<figure>${measureChart(name, curve)}</figure><figure>${variance}</figure>`;
  });
  const caption = `The mean of the nodes, with a band where four fifths of them lie, and their variance${runs.length > 1 ? ': means of the runs' : ''}.`;
  return {
    heading: 'Recorded by the dissemination strategy',
    caption,
    content: `${charts.join('')}${htmlTable(heads, rows)}`,
  };
}

function coverageSection({ runs }: StrategyRuns): Section {
  const { rumors, actions } = runs[0].report;
  const events: ChartEvent[] =
    rumors === 1 ? actions.slice(0, 12).map(({ at, description }) => ({ at, label: description })) : [];
  const bound = meanOf(runs, ({ lowerBounds }) => lowerBounds.ms);
  const band = runs.length > 1 ? ` Mean of ${runs.length} runs; the band is where four fifths of them lie.` : '';
  return {
    heading: 'Coverage',
    caption: `The share of the nodes that have a rumor so long after its publication, over all rumors.${band}`,
    content: `<figure>${coverageChart(curveOver(runs), bound, events)}</figure>${coverageTable(runs, bound)}`,
  };
}

function coverageTable(runs: StrategyRuns['runs'], bound: number): string {
  const times = runs[0].report.coverage.map(({ fraction }, at) => {
    const ms = runs.map(({ report }) => report.coverage[at]?.ms ?? Number.POSITIVE_INFINITY).toSorted((a, b) => a - b);
    return [formatPercent(fraction), ...[0.1, 0.5, 0.9].map((part) => formatValue(percentile(ms, part), ' ms'))];
  });
  return htmlTable(['delivered', 'p10', 'median', 'p90'], times, ['lower bound', '', formatValue(bound, ' ms'), '']);
}

/** The mean of the runs and, where there are several, the tenth and ninetieth percentile. `end`: ms; the last delivery unless given. */
export function curveOver(runs: Reports, end?: number): CoverageCurve {
  const { step, mean: shares, p10, p90 } = curveOf(runs, end);
  const curve = { times: [0, ...shares.map((_, at) => (at + 1) * step)], mean: [0, ...shares] };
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
  const heading = redundancy === undefined ? 'Datagrams sent' : 'Datagrams per delivery';
  const caption =
    redundancy === undefined
      ? 'Nothing was delivered.'
      : `No way of spreading can do with less than one rumor sent per delivery; here it was ${formatNumber(rumorsPerDelivery?.median ?? 0)}. Of the datagrams with rumors that arrived, ${formatNumber(redundancy.median)} per delivery brought nothing new.`;
  const table = htmlTable(['kind', 'datagrams', 'bytes', 'with headers'], rows);
  return { heading, caption, content: `<figure>${barChart(heading, bars)}</figure>${table}` };
}

function loadSection({ chartData }: StrategyRuns): Section | undefined {
  if (chartData === undefined) return undefined;
  const chart = histogramChart('How many nodes sent how many datagrams', 'datagrams sent by a node', chartData.load);
  return { heading: 'Load per node', caption: 'Of the first run.', content: `<figure>${chart}</figure>` };
}

function hopsSection({ chartData }: StrategyRuns): Section | undefined {
  if (chartData === undefined || chartData.hops.length === 0) return undefined;
  const chart = histogramChart(
    'How many deliveries were so many links from the source',
    'links from the source',
    chartData.hops,
  );
  return { heading: 'Delivery hops', caption: 'Of the first run.', content: `<figure>${chart}</figure>` };
}

function infectionSection({ chartData }: StrategyRuns): Section | undefined {
  if (chartData?.infection === undefined) return undefined;
  const { rumor, tree } = chartData.infection;
  const caption = `Who got ${escapeMarkup(rumor)} from whom in the first run: its source in the middle, a ring for each hop, the later the paler.`;
  return { heading: 'Infection tree', caption, content: `<figure>${infectionTree(tree)}</figure>` };
}

function mapSection({ chartData }: StrategyRuns): Section | undefined {
  if (chartData?.map === undefined) return undefined;
  const caption =
    'At the end of the first run; the later a node had everything the paler, a red ring where something is missing.';
  return {
    heading: 'Network',
    caption,
    content: `<figure>${networkMap(chartData.map.nodes, chartData.map.links)}</figure>`,
  };
}

export function graphSection({ runs: [run] }: StrategyRuns): Section {
  const { nodes, links, degree, components, largestComponent, diameter, radius, meanDistance, clustering } =
    run.report.graph;
  const rows = [
    ['nodes, links', `${formatNumber(nodes)}, ${formatNumber(links)}`],
    [
      'degree (least, mean, most)',
      `${formatNumber(degree.min)}, ${formatNumber(degree.mean)}, ${formatNumber(degree.max)}`,
    ],
    ['components (nodes of the largest)', `${formatNumber(components)} (${formatNumber(largestComponent)})`],
    ['diameter', formatMeasure(diameter, 'at least ')],
    ['radius', formatMeasure(radius, 'at most ')],
    ['mean distance', formatMeasure(meanDistance, 'about ')],
    ['clustering', formatMeasure(clustering, 'about ')],
  ];
  return { heading: 'Graph', caption: 'Of the beginning.', content: htmlTable(['measure', ''], rows) };
}

function formatMeasure({ value, isExact }: Measure, qualifier: string): string {
  return `${isExact ? '' : qualifier}${formatNumber(value)}`;
}

export function runsSection({ runs: all }: StrategyRuns): Section | undefined {
  if (all.length === 1) return undefined;
  const rows = all.map(({ report: { seed, coverage: shares, residue, perDelivery, maxHops }, result }) => [
    String(seed),
    result.outcome,
    formatValue(shares.at(-1)?.ms ?? Number.POSITIVE_INFINITY, ' ms'),
    formatPercent(residue),
    formatNumber(perDelivery.packets),
    formatValue(maxHops),
  ]);
  return {
    heading: 'Runs',
    content: htmlTable(['seed', 'outcome', 'all delivered', 'residue', 'datagrams per delivery', 'last hop'], rows),
  };
}

/** The files that the runs were made from, so that they can be repeated. */
export function filesSection({ scenario }: StrategyRuns, { files }: Provenance): Section | undefined {
  if (files.length === 0) return undefined;
  const remarks = notesOf(scenario)
    .map((note) => `<li>${escapeMarkup(note)}</li>`)
    .join('');
  return {
    heading: 'Files',
    content: `${files.map(fileMarkup).join('')}<ul>${remarks}</ul>`,
    caption: 'With them the runs can be repeated.',
  };
}

function fileMarkup({ path, bytes, sha256, text }: SourceFile): string {
  const title = `${escapeMarkup(path)}, ${formatNumber(bytes)} bytes, SHA-256 <code>${sha256}</code>`;
  return text === undefined
    ? `<p>${title}</p>`
    : `<details><summary>${title}</summary><pre>${escapeMarkup(text)}</pre></details>`;
}

/** Datagrams and printed lines, in order of time. */
export function evidenceTable(items: readonly EvidenceItem[]): string {
  const rows = items.map(({ at, who, says }) => [formatSeconds(at), who.replace('->', '→'), says]);
  return `<div class="words">${htmlTable(['time', 'who', 'datagram or line'], rows)}</div>`;
}
