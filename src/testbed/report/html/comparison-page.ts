// The HTML report of a strategy comparison: a table of metrics, overlaid coverage curves, and each strategy's results.

import { escapeMarkup } from '../../../text/escape.js';
import { formatCount } from '../../../text/format.js';
import { describeAntiEntropy, noteSharedAntiEntropy } from '../../scenario/strategy.js';
import { coverageChart } from '../charts/coverage.js';
import { renderInfectionTree } from '../charts/graphs.js';
import { CARD_SIZE } from '../charts/plot.js';
import { seriesClass } from '../charts/theme.js';
import {
  type ComparisonRow,
  compareStrategies,
  getCoverageCurveEndMs,
  resolveLowerBound,
  type StrategyRuns,
} from '../comparison.js';
import { formatProvenance, type Provenance } from '../provenance.js';
import {
  formatMetric,
  hasOnlyOtherMetrics,
  measurementNotes,
  metricDistribution,
  outcomeOf,
  passRateOf,
} from '../results.js';
import {
  badge,
  FIGURES_FOOTNOTE,
  htmlPage,
  type KeyFigure,
  keyFigures,
  type Reproduction,
  reproductionMarkup,
  type Section,
} from './page.js';
import {
  assertionsSection,
  customMetricsSection,
  filesSection,
  graphSection,
  machineSection,
  meanCoverageCurve,
  notesSection,
  requirementsSection,
  runsSection,
} from './sections.js';
import { timelineSection } from './timeline.js';

type Strategies = readonly [StrategyRuns, ...StrategyRuns[]];

/** Renders a self-contained HTML page that compares dissemination strategies side by side. */
export function comparisonPage(strategies: Strategies, provenance: Provenance, reproduction?: Reproduction): string {
  const [first] = strategies;
  const { runs, scenario, engine } = first;
  const notes = strategies.flatMap((each) => measurementNotes(each.runs).map((note) => `${each.title}: ${note}`));
  const endMs = Math.max(...strategies.map((each) => each.runs[0].report.durationMs));
  const overview = [
    formatCount(scenario.nodes.length, 'node'),
    formatCount(metricDistribution(runs, 'rumors').median, 'message'),
    `${engine} engine`,
    describeAntiEntropy(scenario),
    `${formatCount(runs.length, 'run')} per strategy, with the same ${runs.length === 1 ? 'seed' : 'seeds'}`,
  ];
  return htmlPage({
    kind: 'Strategy comparison',
    title: scenario.name,
    outcome: outcomeOf(passRateOf(strategies.flatMap((each) => each.runs.map(({ result }) => result.outcome)))),
    subtitle: overview.join(' · '),
    lead: keyFigures(strategies.map(outcomeFigure)) + reproductionMarkup(reproduction),
    sections: [
      metricsSection(strategies),
      strategies.every(hasOnlyOtherMetrics) ? undefined : coverageSection(strategies),
      ...strategies.map((strategy) => sectionOf(strategy, (each) => timelineSection(each, endMs))),
      infectionSection(strategies),
      ...strategies.flatMap((strategy) => RESULT_SECTIONS.map((make) => sectionOf(strategy, make))),
      graphSection(first),
      notesSection([...noteSharedAntiEntropy(strategies.map((each) => each.scenario)), ...notes]),
      filesSection(first, provenance),
    ],
    footnote: FIGURES_FOOTNOTE,
    provenance: formatProvenance(provenance),
  });
}

function outcomeFigure({ title, passRate, runs }: StrategyRuns): KeyFigure {
  const count = `${passRate.passed} <span class="quiet">of ${formatCount(runs.length, 'run')} passed</span>`;
  return [title, `${count} ${badge(outcomeOf(passRate))}`];
}

function metricsSection(strategies: Strategies): Section {
  const headers = strategies.map((strategy, index) => `<th scope="col">${legendMarkup(strategy, index)}</th>`).join('');
  const compared = compareStrategies(strategies);
  const rows = compared.map(metricRowMarkup).join('');
  const exceptions = compared.flatMap(({ measure }) => (measure.isHigherBetter ? ` except “${measure.name}”` : []));
  const several =
    strategies[0].runs.length > 1
      ? ' Each cell shows the median across runs, with the 10th to 90th percentile range below it.'
      : '';
  return {
    heading: 'Time and cost',
    isHalf: strategies.length <= 2 && strategies[0].runs.length === 1, // Percentile ranges need the full width.
    caption: `Lower is better for all metrics${exceptions.join('')}. ✓ marks the best value.${several}`,
    content: `<div class="scroll" tabindex="0"><table><thead><tr><th scope="col">metric</th>${headers}<th scope="col">lower bound</th></tr></thead><tbody>${rows}</tbody></table></div>`,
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
    isHalf: true,
    caption: `Fraction of the expected deliveries that happened within a given latency. The publisher’s own copy does not count.${band}`,
    content: `<p>${keys}</p><figure>${coverageChart(curves, resolveLowerBound('lowerBoundMs', ...strategies) ?? 0, { ...CARD_SIZE, height: 340 })}</figure>`,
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

const RESULT_SECTIONS = [customMetricsSection, assertionsSection, requirementsSection, machineSection, runsSection];

/** Returns a section of one strategy's own results, with the strategy's name appended to the heading. */
function sectionOf(strategy: StrategyRuns, make: (strategy: StrategyRuns) => Section | undefined): Section | undefined {
  const section = make(strategy);
  return section && { ...section, heading: `${section.heading}: ${strategy.title}` };
}
