// The HTML report of a strategy comparison: a table of metrics, overlaid coverage curves, and each strategy's results.

import { formatCount } from '../../../core/format.js';
import { coverageComparison } from '../charts/coverage.js';
import { infectionTree } from '../charts/graphs.js';
import { seriesClass } from '../charts/theme.js';
import { type ComparisonRow, compareStrategies, curveEnd, formatMeasure, type StrategyRuns } from '../comparison.js';
import { escapeMarkup } from '../format.js';
import { type Provenance, provenanceInWords } from '../provenance.js';
import { hasOnlyMeasures, outcomeOf, remarksOnOrder } from '../results.js';
import { htmlPage, provenanceMarkup, type Section } from './page.js';
import {
  assertionsSection,
  curveOver,
  filesSection,
  graphSection,
  machineSection,
  recordedSection,
  requirementsSection,
  runsSection,
} from './sections.js';

type Strategies = readonly [StrategyRuns, ...StrategyRuns[]];

/** Renders a self-contained HTML page that compares dissemination strategies side by side. */
export function comparisonPage(strategies: Strategies, provenance: Provenance): string {
  const [first] = strategies;
  const sections = [
    measuresSection(strategies),
    strategies.every(hasOnlyMeasures) ? undefined : coverageSection(strategies),
    infectionSection(strategies),
    ...strategies.flatMap(resultSections),
    graphSection(first),
    filesSection(first, provenance),
  ];
  return htmlPage(
    first.scenario.name,
    leadMarkup(strategies) + provenanceMarkup(provenanceInWords(provenance)),
    sections,
  );
}

function leadMarkup(strategies: Strategies): string {
  const [{ runs }] = strategies;
  const { nodes, rumors, engine } = runs[0].report;
  const facts = `${formatCount(nodes, 'node')}, ${formatCount(rumors, 'rumor')}, ${engine} engine. ${formatCount(runs.length, 'run')} per dissemination strategy, using the same ${runs.length === 1 ? 'seed' : 'seeds'}.`;
  return `${strategies.map(outcomeMarkup).join('')}<p>${facts}</p>`;
}

function outcomeMarkup({ title, passRate, runs }: StrategyRuns): string {
  const outcome = outcomeOf(passRate);
  const remarks = remarksOnOrder(runs).map((remark) => `<p>${remark}</p>`);
  return `<p class="outcome ${outcome === 'PASS' ? 'kept' : 'broken'}">${escapeMarkup(title)}: ${outcome}</p>${remarks.join('')}`;
}

function measuresSection(strategies: Strategies): Section {
  const heads = strategies.map((strategy, place) => `<th scope="col">${keyMarkup(strategy, place)}</th>`).join('');
  const rows = compareStrategies(strategies).map(measureMarkup).join('');
  const several =
    strategies[0].runs.length > 1
      ? ' Each cell shows the median across runs, with the 10th to 90th percentile range below it.'
      : '';
  return {
    heading: 'Time and cost',
    caption: `Lower is better for all metrics. ✓ marks the best value.${several}`,
    content: `<div class="scroll" tabindex="0"><table><thead><tr><th></th>${heads}<th scope="col">lower bound</th></tr></thead><tbody>${rows}</tbody></table></div>`,
  };
}

function keyMarkup({ title }: StrategyRuns, place: number): string {
  return `<span class="${seriesClass(place)} key">${escapeMarkup(title)}</span>`;
}

/** Width of the longest bar. The width is absolute so that bars are comparable across columns of different widths. */
const LONGEST_BAR = 7;

/** Renders the table row of one metric, with a bar per strategy. Bars are scaled relative to the largest median. */
function measureMarkup({ measure, values, bound }: ComparisonRow): string {
  const most = Math.max(...values.map(({ over: { median } }) => (Number.isFinite(median) ? median : 0)));
  const cells = values.map(({ over, text, isBest }, place) => {
    const range =
      over.p10 === over.p90
        ? ''
        : `<span class="quiet">${formatMeasure(measure, over.p10)} to ${formatMeasure(measure, over.p90)}</span>`;
    const share = Number.isFinite(over.median) ? over.median / (most || 1) : 1;
    const bar = `<span class="${seriesClass(place)} amount" style="width:${(LONGEST_BAR * share).toFixed(2)}rem"></span>`;
    return `<td><span${isBest ? ' class="best"' : ''}>${text}</span>${bar}${range}</td>`;
  });
  const last = bound === undefined ? '' : formatMeasure(measure, bound);
  return `<tr><td>${measure.name}</td>${cells.join('')}<td class="bound">${last}</td></tr>`;
}

function coverageSection(strategies: Strategies): Section {
  const end = curveEnd(strategies);
  const curves = strategies.map(({ runs }) => curveOver(runs, end));
  const [{ runs, summary }] = strategies;
  const keys = strategies.map(keyMarkup).join(' &ensp; ');
  const band = runs.length > 1 ? ' Lines show the mean across runs, and bands show the 10th to 90th percentiles.' : '';
  return {
    heading: 'Coverage',
    caption: `Fraction of nodes that have received a rumor, by time since publication, averaged over all rumors.${band}`,
    content: `<p>${keys}</p><figure>${coverageComparison(curves, summary.metrics.lowerBoundMs?.median ?? 0)}</figure>`,
  };
}

/** Renders each strategy's propagation tree of the first rumor, which has the same origin under every strategy. */
function infectionSection(strategies: Strategies): Section | undefined {
  const trees = strategies.flatMap((strategy, place) => {
    const infection = strategy.chartData?.infection;
    return infection === undefined
      ? []
      : [`<figure>${keyMarkup(strategy, place)}${infectionTree(infection.tree)}</figure>`];
  });
  if (trees.length === 0) return undefined;
  const caption =
    'Propagation of the first rumor in the first run. The origin is at the center, each ring is one hop, and paler nodes received the rumor later.';
  return { heading: 'Propagation trees', caption, content: `<div class="beside">${trees.join('')}</div>` };
}

/** Returns the sections of one strategy's own results, with the strategy's name appended to each heading. */
function resultSections(strategy: StrategyRuns): Section[] {
  return [recordedSection, assertionsSection, requirementsSection, machineSection, runsSection].flatMap((make) => {
    const section = make(strategy);
    return section === undefined ? [] : [{ ...section, heading: `${section.heading}: ${strategy.title}` }];
  });
}
