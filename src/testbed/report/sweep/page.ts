// The HTML report of a sweep. For each metric, the page plots medians and confidence intervals against one parameter.
// Sortable tables list all combinations.

import { escapeMarkup } from '../../../text/escape.js';
import { formatCount, formatNumber } from '../../../text/format.js';
import { formatNames } from '../../scenario/node-patterns.js';
import { type MedianPoint, medianCharts } from '../charts/medians.js';
import { renderSymbol } from '../charts/plot.js';
import { MAX_SERIES } from '../charts/theme.js';
import { chooseTimeUnit, formatValue } from '../format.js';
import {
  FIGURES_FOOTNOTE,
  htmlPage,
  type KeyFigure,
  keyFigures,
  notice,
  type Reproduction,
  reproductionMarkup,
  type Section,
  type SortableRow,
  sortableTable,
} from '../html/page.js';
import { notesSection } from '../html/sections.js';
import {
  type CombinationMedians,
  type DisplayedMetric,
  formatInterval,
  type SweepMedians,
  type SweepParameter,
  selectDisplayedMetrics,
} from './metrics.js';

/** Renders the medians of a sweep as a self-contained HTML page. */
export function sweepPage(sweep: SweepMedians, reproduction?: Reproduction): string {
  const layout = layOutCharts(sweep.parameters);
  const measures = selectDisplayedMetrics(sweep);
  const chartSections = layout === undefined ? [] : measures.map((measure) => metricSection(sweep, layout, measure));
  const { combinations, parameters, provenance } = sweep;
  const runs = combinations.reduce((sum, each) => sum + each.runs, 0);
  const failed = combinations.reduce((sum, { rate }) => sum + rate.failed, 0);
  const figures = keyFigures([
    ['Runs', formatNumber(runs), `${formatNumber(failed)} failed`],
    ['Combinations', formatNumber(combinations.length), `of ${formatCount(parameters.length, 'parameter')}`],
    ...parameters.map(
      ({ name, values }): KeyFigure => [name, formatCount(values.length, 'value'), formatNames(values)],
    ),
  ]);
  return htmlPage({
    kind: 'Parameter sweep',
    title: sweep.title,
    subtitle: [
      sweep.antiEntropy ?? [],
      'Points show medians, and error bars show 95% confidence intervals. Points with too few runs have no error bar.',
    ]
      .flat()
      .join(' · '),
    lead:
      (failed === 0 ? '' : notice('FAIL', `${formatCount(failed, 'run')} failed (see runs.csv).`)) +
      reproductionMarkup(reproduction) +
      figures,
    sections: [notesSection(sweep.notes ?? []), ...chartSections, tableSection(sweep, measures)],
    footnote: FIGURES_FOOTNOTE,
    provenance,
  });
}

/** Number of columns that fit in a card on a desktop screen. */
const MAX_TABLE_COLUMNS = 11;
/** Number of metrics that a table may have even if the parameters take up most of its columns. */
const MIN_TABLE_METRICS = 3;

/** Lists all medians. If the metrics do not fit side by side, they are divided evenly among several tables. */
function tableSection(sweep: SweepMedians, measures: readonly DisplayedMetric[]): Section {
  const capacity = Math.max(MIN_TABLE_METRICS, MAX_TABLE_COLUMNS - sweep.parameters.length - 1);
  const count = Math.max(1, Math.ceil(measures.length / capacity));
  const startOf = (table: number): number => Math.ceil((table * measures.length) / count);
  const tables = Array.from({ length: count }, (_, table) =>
    renderTable(sweep, measures.slice(startOf(table), startOf(table + 1))),
  );
  return {
    heading: 'All medians',
    caption: 'The 95% confidence interval is shown below each median. Click a column heading to sort.',
    content: tables.join(''),
  };
}

function renderTable({ parameters, combinations }: SweepMedians, measures: readonly DisplayedMetric[]): string {
  const columns = [
    ...parameters.map(({ name }) => ({ name, isText: true })),
    { name: 'runs' },
    ...measures.map(({ title }) => ({ name: title })),
  ];
  const rows = combinations.map((combination) => rowOf(combination, measures));
  return sortableTable(columns, rows);
}

function rowOf(combination: CombinationMedians, measures: readonly DisplayedMetric[]): SortableRow {
  const cells = measures.map((measure) => {
    const estimate = measure.estimateOf(combination);
    const text = formatValue(estimate.value, measure.unit);
    const lines = `${text}<span class="quiet">${formatInterval(estimate, measure.unit)}</span>`;
    return {
      text,
      value: Math.min(estimate.value, Number.MAX_VALUE),
      markup: lines.replaceAll(' to ', '&nbsp;to&nbsp;'),
    };
  });
  return {
    cells: [...combination.values.map((text) => ({ text })), { text: String(combination.runs) }, ...cells],
    keywords: '',
  };
}

/** Renders the charts of one metric, with one panel per combination of the parameters in `layout.panels`. */
function metricSection(sweep: SweepMedians, layout: ChartLayout, measure: DisplayedMetric): Section {
  const { parameters, combinations } = sweep;
  const panels = panelsOf(sweep, layout);
  const { name, values, cells } = parameters[layout.across] as SweepParameter;
  const finite = combinations.map((each) => measure.estimateOf(each).value).filter(Number.isFinite);
  const [unit, factor] = measure.unit === ' ms' ? chooseTimeUnit(Math.max(...finite)) : [measure.unit, 1];
  const charts = medianCharts(
    { name, labels: values, numbers: numbersOf(cells) },
    unit.trim(),
    [...panels].map(([title, inside]) => ({
      description: title === '' ? measure.title : `${measure.title}, ${title}`,
      points: inside.map((combination) => toPoint(combination, parameters, layout, measure, factor)),
    })),
  );
  const figures = [...panels.keys()].map((title, index) => {
    const caption = title === '' ? '' : `<figcaption>${escapeMarkup(title)}</figcaption>`;
    return `<figure>${caption}${charts[index]}</figure>`;
  });
  const isReached = combinations.every(
    (combination) => measure.estimateOf(combination).value !== Number.POSITIVE_INFINITY,
  );
  return {
    heading: capitalize(measure.title),
    isHalf: panels.size === 1,
    ...(!isReached && {
      caption: `A hollow marker at the top edge means that at least half of the runs ${measure.unit === ' ms' ? 'never reached the target' : 'delivered nothing'}.`,
    }),
    content: `${renderLegend(parameters, layout)}<div${panels.size > 1 ? ' class="beside"' : ''}>${figures.join('')}</div>`,
  };
}

function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Groups the combinations by panel. The keys are the panel titles. */
function panelsOf(
  { parameters, combinations }: SweepMedians,
  { panels }: ChartLayout,
): Map<string, CombinationMedians[]> {
  return Map.groupBy(combinations, ({ values }) => describeValues(parameters, values, panels));
}

/** Formats the values of the parameters at the given indexes, for example `coin 0.5, loss 5%`. */
function describeValues(
  parameters: readonly SweepParameter[],
  values: readonly string[],
  indexes: readonly number[],
): string {
  return indexes.map((place) => `${parameters[place]?.name} ${values[place]}`).join(', ');
}

function renderLegend(parameters: readonly SweepParameter[], { lines }: ChartLayout): string {
  const parameter = lines === undefined ? undefined : parameters[lines];
  if (parameter === undefined) return '';
  return `<p>${escapeMarkup(parameter.name)}: ${parameter.values.map((value, place) => renderLegendEntry(value, place)).join(' ')}</p>`;
}

/** Renders the legend entry for one data series of a chart. */
function renderLegendEntry(name: string, index: number): string {
  return `<span class="symbol">${renderSymbol(index)}${escapeMarkup(name)}</span>`;
}

/** @param factor Size of the axis unit, in the unit of the metric. */
function toPoint(
  combination: CombinationMedians,
  parameters: readonly SweepParameter[],
  { across, lines }: ChartLayout,
  measure: DisplayedMetric,
  factor: number,
): MedianPoint {
  const { values, runs } = combination;
  const estimate = measure.estimateOf(combination);
  const result = [formatValue(estimate.value, measure.unit), formatInterval(estimate, measure.unit)]
    .filter(Boolean)
    .join(', 95% confidence interval ');
  return {
    label: values[across] as string,
    series: lines === undefined ? 0 : (parameters[lines] as SweepParameter).values.indexOf(values[lines] as string),
    value: estimate.value / factor,
    interval: estimate.interval && { low: estimate.interval.low / factor, high: estimate.interval.high / factor },
    tooltip: `${describeValues(parameters, values, [...parameters.keys()])}: ${result}; runs: ${runs}`,
  };
}

/** Assigns parameters to the x-axis (`across`), the series (`lines`) and the panels. Values are parameter indexes. */
interface ChartLayout {
  readonly across: number;
  readonly lines: number | undefined;
  /** Each combination of the values of these parameters gets a separate chart. */
  readonly panels: readonly number[];
}

/**
 * Puts the parameter with the most values on the x-axis, preferring a numeric parameter in a tie. The next parameter
 * with at most `MAX_SERIES` values becomes the series, and the remaining parameters become panels. Returns undefined if
 * no parameter varies.
 */
export function layOutCharts(parameters: readonly SweepParameter[]): ChartLayout | undefined {
  const varied = parameters
    .map(({ values, cells }, place) => ({
      place,
      count: values.length,
      rank: values.length + (numbersOf(cells) === undefined ? 0 : 0.5),
    }))
    .filter(({ count }) => count > 1)
    .sort((one, other) => other.rank - one.rank);
  const [across, ...rest] = varied;
  if (across === undefined) return undefined;
  const lines = rest.find(({ count }) => count <= MAX_SERIES);
  const panels = rest.filter((each) => each !== lines).map(({ place }) => place);
  return { across: across.place, lines: lines?.place, panels: panels.sort((one, other) => one - other) };
}

/** Parses the cells of a parameter as numbers. Returns undefined if any cell is not numeric. */
function numbersOf(cells: readonly string[]): readonly number[] | undefined {
  return cells.every((cell) => cell.trim() !== '' && Number.isFinite(Number(cell))) ? cells.map(Number) : undefined;
}
