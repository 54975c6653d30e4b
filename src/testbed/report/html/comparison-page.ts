// The HTML report of a strategy comparison: a table of metrics, overlaid coverage curves, and each strategy's results.

import { formatCount } from '../../../core/format.js';
import { coverageComparison } from '../charts/coverage.js';
import { renderInfectionTree } from '../charts/graphs.js';
import { seriesClass } from '../charts/theme.js';
import { type ComparisonRow, compareStrategies, getCoverageCurveEndMs, type StrategyRuns } from '../comparison.js';
import { escapeMarkup } from '../format.js';
import { formatProvenance, type Provenance } from '../provenance.js';
import { formatMetric, hasOnlyOtherMetrics, measurementNotes, metricDistribution, outcomeOf } from '../results.js';
import { htmlPage, provenanceMarkup, type Section } from './page.js';
import {
  assertionsSection,
  customMetricsSection,
  filesSection,
  graphSection,
  machineSection,
  meanCoverageCurve,
  requirementsSection,
  runsSection,
} from './sections.js';

type Strategies = readonly [StrategyRuns, ...StrategyRuns[]];

/** Renders a self-contained HTML page that compares dissemination strategies side by side. */
export function comparisonPage(strategies: Strategies, provenance: Provenance): string {
  const [first] = strategies;
  const sections = [
    metricsSection(strategies),
    strategies.every(hasOnlyOtherMetrics) ? undefined : coverageSection(strategies),
    infectionSection(strategies),
    ...strategies.flatMap(resultSections),
    graphSection(first),
    filesSection(first, provenance),
  ];
  return htmlPage(
    first.scenario.name,
    leadMarkup(strategies) + provenanceMarkup(formatProvenance(provenance)),
    sections,
  );
}

function leadMarkup(strategies: Strategies): string {
  const [{ runs, scenario, engine }] = strategies;
  const rumors = metricDistribution(runs, 'rumors').median;
  const overview = `${formatCount(scenario.nodes.length, 'node')}, ${formatCount(rumors, 'rumor')}, ${engine} engine. ${formatCount(runs.length, 'run')} per dissemination strategy, using the same ${runs.length === 1 ? 'seed' : 'seeds'}.`;
  return `${strategies.map(outcomeMarkup).join('')}<p>${overview}</p>`;
}

function outcomeMarkup({ title, passRate, runs }: StrategyRuns): string {
  const outcome = outcomeOf(passRate);
  const remarks = measurementNotes(runs).map((remark) => `<p>${remark}</p>`);
  return `<p class="outcome ${outcome === 'PASS' ? 'passed' : 'failed'}">${escapeMarkup(title)}: ${outcome}</p>${remarks.join('')}`;
}

function metricsSection(strategies: Strategies): Section {
  const headers = strategies.map((strategy, index) => `<th scope="col">${legendMarkup(strategy, index)}</th>`).join('');
  const rows = compareStrategies(strategies).map(metricRowMarkup).join('');
  const several =
    strategies[0].runs.length > 1
      ? ' Each cell shows the median across runs, with the 10th to 90th percentile range below it.'
      : '';
  return {
    heading: 'Time and cost',
    caption: `Lower is better for all metrics. ✓ marks the best value.${several}`,
    content: `<div class="scroll" tabindex="0"><table><thead><tr><th></th>${headers}<th scope="col">lower bound</th></tr></thead><tbody>${rows}</tbody></table></div>`,
  };
}

function legendMarkup({ title }: StrategyRuns, index: number): string {
  return `<span class="${seriesClass(index)} key">${escapeMarkup(title)}</span>`;
}

/** Width of the longest bar. The width is absolute so that bars are comparable across columns of different widths. */
const MAX_BAR_WIDTH_REM = 7;

/** Renders the table row of one metric, with a bar per strategy. Bars are scaled relative to the largest median. */
function metricRowMarkup({ measure, values, bound }: ComparisonRow): string {
  const max = Math.max(...values.map(({ distribution: { median } }) => (Number.isFinite(median) ? median : 0)));
  const cells = values.map(({ distribution: over, text, isBest }, index) => {
    const range =
      over.p10 === over.p90
        ? ''
        : `<span class="quiet">${formatMetric(measure.number, over.p10)} to ${formatMetric(measure.number, over.p90)}</span>`;
    const fraction = Number.isFinite(over.median) ? over.median / (max || 1) : 1;
    const bar = `<span class="${seriesClass(index)} amount" style="width:${(MAX_BAR_WIDTH_REM * fraction).toFixed(2)}rem"></span>`;
    return `<td><span${isBest ? ' class="best"' : ''}>${text}</span>${bar}${range}</td>`;
  });
  const last = bound === undefined ? '' : formatMetric(measure.number, bound);
  return `<tr><td>${measure.name}</td>${cells.join('')}<td class="bound">${last}</td></tr>`;
}

function coverageSection(strategies: Strategies): Section {
  const end = getCoverageCurveEndMs(strategies);
  const curves = strategies.map(({ runs }) => meanCoverageCurve(runs, end));
  const [{ runs }] = strategies;
  const keys = strategies.map(legendMarkup).join(' &ensp; ');
  const band = runs.length > 1 ? ' Lines show the mean across runs, and bands show the 10th to 90th percentiles.' : '';
  return {
    heading: 'Coverage',
    caption: `Fraction of nodes that have received a rumor, by time since publication, averaged over all rumors.${band}`,
    content: `<p>${keys}</p><figure>${coverageComparison(curves, metricDistribution(runs, 'lowerBoundMs').median)}</figure>`,
  };
}

/** Renders each strategy's propagation tree of the first rumor, which has the same origin under every strategy. */
function infectionSection(strategies: Strategies): Section | undefined {
  const trees = strategies.flatMap((strategy, index) => {
    const infection = strategy.chartData?.infection;
    return infection === undefined
      ? []
      : [`<figure>${legendMarkup(strategy, index)}${renderInfectionTree(infection.tree)}</figure>`];
  });
  if (trees.length === 0) return undefined;
  const caption =
    'Propagation of the first rumor in the first run. The origin is at the center, each ring is one hop, and paler nodes received the rumor later.';
  return { heading: 'Propagation trees', caption, content: `<div class="beside">${trees.join('')}</div>` };
}

/** Returns the sections of one strategy's own results, with the strategy's name appended to each heading. */
function resultSections(strategy: StrategyRuns): Section[] {
  return [customMetricsSection, assertionsSection, requirementsSection, machineSection, runsSection].flatMap((make) => {
    const section = make(strategy);
    return section === undefined ? [] : [{ ...section, heading: `${section.heading}: ${strategy.title}` }];
  });
}
