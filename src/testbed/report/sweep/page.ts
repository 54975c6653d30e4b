// The page of a sweep: its settings in a table, and for each measure a chart of medians, with their intervals, over one parameter.

import { formatCount } from '../../../core/format.js';
import { ruleClass } from '../charts/coverage.js';
import { createPlot, HEIGHT, type Plot, WIDTH } from '../charts/plot.js';
import { formatCsv, formatCsvNumber } from '../exports.js';
import { coordinate, escapeMarkup, formatValue, svgPicture } from '../format.js';
import { htmlPage, provenanceMarkup, type Section, type SortableRow, sortableTable } from '../html/page.js';
import {
  type CombinationMedians,
  type EstimatedMedian,
  formatInterval,
  recordedMeasures,
  type ShownMeasure,
  SWEEP_MEASURES,
  type SweepCombination,
  type SweepMedians,
  type SweepParameter,
  type SweepResults,
  type SweepRun,
  shownMeasures,
} from './measures.js';

/** The medians of a sweep as one HTML file with pictures, which loads nothing else. */
export function sweepPage(sweep: SweepMedians): string {
  const layout = layOutCharts(sweep.parameters);
  const measures = shownMeasures(sweep);
  const pictures = layout === undefined ? [] : measures.map((measure) => measureSection(sweep, layout, measure));
  return htmlPage(sweep.title, leadMarkup(sweep), [...pictures, tableSection(sweep, measures)]);
}

function leadMarkup({ combinations, provenance }: SweepMedians): string {
  const runs = combinations.reduce((sum, each) => sum + each.runs, 0);
  const failed = combinations.reduce((sum, { rate }) => sum + rate.failed, 0);
  const outcome =
    failed === 0 ? '' : ` <span class="broken">${formatCount(failed, 'run')} failed (runs.csv names them).</span>`;
  const facts = `${formatCount(runs, 'run')} of ${formatCount(combinations.length, 'combination')} of parameters.${outcome}`;
  const how = 'Points are medians, bars are their 95 % confidence intervals.';
  return `<p>${facts} ${how}</p>${provenanceMarkup(provenance)}`;
}

function tableSection({ parameters, combinations }: SweepMedians, measures: readonly ShownMeasure[]): Section {
  const columns = [
    ...parameters.map(({ name }) => ({ name, isText: true })),
    { name: 'runs' },
    ...measures.map(({ title }) => ({ name: title })),
  ];
  const rows = combinations.map((combination) => rowOf(combination, measures));
  return {
    heading: 'All medians',
    caption: 'Below each its 95 % confidence interval. The name of a column sorts by it.',
    content: `<div class="scroll">${sortableTable(columns, rows)}</div>`,
  };
}

function rowOf(combination: CombinationMedians, measures: readonly ShownMeasure[]): SortableRow {
  const cells = measures.map((measure) => {
    const estimate = measure.estimateOf(combination);
    const text = formatValue(estimate.value, measure.unit);
    const lines = `${text}<span class="quiet">${formatInterval(estimate)}</span>`;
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

/** All runs of a sweep as CSV: a row for each, by combination and seed. */
export function runsCsv({ parameters, combinations }: SweepResults): string {
  const columns = [...SWEEP_MEASURES, ...recordedMeasures(combinations)].map(({ column }) => column);
  const heads = [...parameters.map(({ column }) => column), 'seed', 'outcome', 'broken', ...columns];
  const rows = combinations.flatMap((combination) => {
    const cells = parameterCells(parameters, combination);
    return combination.runs.map((run) => [...cells, ...runCells(run, columns)]);
  });
  return formatCsv([heads, ...rows]);
}

/** The medians of a sweep as CSV: a row for each combination, with the columns of its runs. Bounds of intervals end in `_low` and `_high`, means in `_mean`. */
export function mediansCsv({ parameters, combinations, recorded }: SweepMedians): string {
  const columns = [...SWEEP_MEASURES, ...recorded].map(({ column }) => column);
  const heads = [
    ...parameters.map(({ column }) => column),
    'runs',
    'passed',
    ...['passed_share', 'passed_share_low', 'passed_share_high'],
    ...columns.flatMap((column) => [column, `${column}_low`, `${column}_high`, `${column}_mean`]),
  ];
  return formatCsv([
    heads,
    ...combinations.map((each) => [...parameterCells(parameters, each), ...medianCells(each, columns)]),
  ]);
}

function parameterCells(
  parameters: readonly SweepParameter[],
  { values }: Pick<SweepCombination, 'values'>,
): readonly string[] {
  return parameters.map(({ values: all, cells }, place) => cells[all.indexOf(values[place] as string)] as string);
}

function runCells({ seed, outcome, broken, measures }: SweepRun, columns: readonly string[]): readonly string[] {
  return [
    String(seed),
    outcome,
    broken.join('; '),
    ...columns.map((column) => formatCsvNumber(measures[column] ?? Number.NaN)),
  ];
}

function medianCells({ runs, rate, medians }: CombinationMedians, columns: readonly string[]): readonly string[] {
  const shares = rate.share === undefined ? [Number.NaN, Number.NaN, Number.NaN] : [rate.share, rate.low, rate.high];
  const estimates = columns.flatMap((column) => {
    const { value, mean, interval } = medians[column] as EstimatedMedian;
    return [value, interval?.low ?? Number.NaN, interval?.high ?? Number.NaN, mean];
  });
  return [String(runs), String(rate.passed), ...[...shares, ...estimates].map(formatCsvNumber)];
}

/** The pictures of a measure: one for each combination of the parameters that are neither on the axis nor lines. */
function measureSection(sweep: SweepMedians, layout: ChartLayout, measure: ShownMeasure): Section {
  const { parameters, combinations } = sweep;
  const panels = panelsOf(sweep, layout);
  const charts = new MeasureCharts(sweep, layout, measure, panels.size > 1 ? SMALL : LARGE);
  const figures = [...panels].map(([title, inside]) => {
    const caption = title === '' ? '' : `<figcaption>${escapeMarkup(title)}</figcaption>`;
    return `<figure>${caption}${charts.draw(title, inside)}</figure>`;
  });
  const isReached = combinations.every(
    (combination) => measure.estimateOf(combination).value !== Number.POSITIVE_INFINITY,
  );
  return {
    heading: capitalise(measure.title),
    ...(!isReached && { caption: 'Hollow marks at the upper edge: half of the runs or more never got there.' }),
    content: `${keysOf(parameters, layout)}<div${panels.size > 1 ? ' class="beside"' : ''}>${figures.join('')}</div>`,
  };
}

function capitalise(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** The combinations of each picture, by its title. */
function panelsOf(
  { parameters, combinations }: SweepMedians,
  { panels }: ChartLayout,
): Map<string, CombinationMedians[]> {
  const all = new Map<string, CombinationMedians[]>();
  for (const combination of combinations) {
    const title = describeValues(parameters, combination.values, panels);
    all.set(title, [...(all.get(title) ?? []), combination]);
  }
  return all;
}

/** As `coin 0.5, loss 5%`. */
function describeValues(
  parameters: readonly SweepParameter[],
  values: readonly string[],
  places: readonly number[],
): string {
  return places.map((place) => `${parameters[place]?.name} ${values[place]}`).join(', ');
}

function keysOf(parameters: readonly SweepParameter[], { lines }: ChartLayout): string {
  const parameter = lines === undefined ? undefined : parameters[lines];
  if (parameter === undefined) return '';
  return `<p>${escapeMarkup(parameter.name)}: ${parameter.values.map((value, place) => lineKey(value, place)).join(' ')}</p>`;
}

/** Pixels. */
const SMALL = { width: 360, height: 240 };
const LARGE = { width: WIDTH, height: HEIGHT };
/** Between the intervals of two lines at the same value. */
const SHIFT = 6;

/** The charts of one measure: medians with their intervals over the values of a parameter. All have the same axes, so that they can be compared. */
class MeasureCharts {
  private readonly plot: Plot;
  /** The largest value; what was never reached stands there, too. */
  private readonly most: number;
  /** Where each value of the parameter stands, 0 to 1. */
  private readonly places: ReadonlyMap<string, number>;
  /** Whether points between two values of the parameter would mean something. */
  private readonly isContinuous: boolean;

  constructor(
    private readonly sweep: SweepMedians,
    private readonly layout: ChartLayout,
    private readonly measure: ShownMeasure,
    private readonly size: typeof LARGE,
  ) {
    const { name, values, cells } = sweep.parameters[layout.across] as SweepParameter;
    const marks = placeValues(cells).map((at, place) => ({ at, label: values[place] as string }));
    const heights = sweep.combinations.flatMap((combination) => {
      const { value, interval } = measure.estimateOf(combination);
      return [value, interval?.low ?? 0, interval?.high ?? 0].filter(Number.isFinite);
    });
    this.most = Math.max(0, ...heights) || 1;
    this.places = new Map(marks.map(({ at, label }) => [label, at]));
    this.isContinuous = numbersOf(cells) !== undefined;
    this.plot = createPlot(
      { name, marks },
      { name: measure.unit.trim(), least: Math.min(0, ...heights), most: this.most },
      size,
    );
  }

  draw(title: string, combinations: readonly CombinationMedians[]): string {
    const { lines } = this.layout;
    const names = lines === undefined ? [undefined] : (this.sweep.parameters[lines] as SweepParameter).values;
    const drawn = names.map((name, place) => {
      const inside = combinations.filter(({ values }) => lines === undefined || values[lines] === name);
      const shift = (place - (names.length - 1) / 2) * SHIFT;
      const points = inside.map((each) => this.placePoint(each, shift)).sort((one, other) => one.x - other.x);
      const curve = this.isContinuous ? `<path class="trend" d="${curvePath(points)}"/>` : '';
      return `<g class="${ruleClass(place)}">${curve}${points.map((point) => pointMarkup(point, place)).join('')}</g>`;
    });
    const about = `${this.measure.title}${title === '' ? '' : `, ${title}`}`;
    return svgPicture(this.size.width, this.size.height, about, this.plot.axes + drawn.join(''));
  }

  private placePoint(combination: CombinationMedians, shift: number): PlacedPoint {
    const { values, runs } = combination;
    const { parameters } = this.sweep;
    const estimate = this.measure.estimateOf(combination);
    const { value, interval } = estimate;
    const words = [formatValue(value, this.measure.unit), formatInterval(estimate)]
      .filter(Boolean)
      .join(', 95 % interval ');
    const toPixel = (height: number): number => this.plot.y(Math.min(height, this.most));
    return {
      x: this.plot.x(this.places.get(values[this.layout.across] as string) as number) + shift,
      y: toPixel(value),
      isNever: !Number.isFinite(value),
      interval: interval && [toPixel(interval.low), toPixel(interval.high)],
      about: `${describeValues(parameters, values, [...parameters.keys()])}: ${words}; runs: ${runs}`,
    };
  }
}

/** Shapes around 0,0, so that lines differ without colours, too: as many as there are colours. */
const SHAPES = [
  'M-4,0a4,4 0 1,0 8,0a4,4 0 1,0-8,0z',
  'M0-5l5,8.6h-10z',
  'M-3.6-3.6h7.2v7.2h-7.2z',
  'M0-5.4l5.4,5.4l-5.4,5.4l-5.4-5.4z',
  'M0,5l5-8.6h-10z',
  'M-5-1.5h3.5v-3.5h3v3.5h3.5v3h-3.5v3.5h-3v-3.5h-3.5z',
] as const;

/** The name of a line with its colour and shape. */
function lineKey(name: string, place: number): string {
  return `<span class="${ruleClass(place)} symbol"><svg viewBox="-6 -6 12 12" aria-hidden="true"><path class="dot" d="${shapeOf(place)}"/></svg>${escapeMarkup(name)}</span>`;
}

/** As path data around 0,0. */
export function shapeOf(place: number): string {
  return SHAPES[place % SHAPES.length] as string;
}

/** A point in pixels. */
interface PlacedPoint {
  readonly x: number;
  readonly y: number;
  /** Not reached by half of the runs: it lies at the upper edge. */
  readonly isNever: boolean;
  readonly interval: readonly [low: number, high: number] | undefined;
  /** Shown where the reader points. */
  readonly about: string;
}

/** From point to point, with gaps where a value was never reached. */
function curvePath(points: readonly PlacedPoint[]): string {
  const steps = points.map(({ x, y, isNever }, at) => {
    const isConnected = !isNever && points[at - 1]?.isNever === false;
    return `${isConnected ? 'L' : 'M'}${coordinate(x)},${coordinate(y)}`;
  });
  return steps.join('');
}

function pointMarkup({ x, y, isNever, interval, about }: PlacedPoint, place: number): string {
  const whisker = interval === undefined ? '' : `<path class="whisker" d="${whiskerPath(x, ...interval)}"/>`;
  const dot = `<path class="${isNever ? 'never' : 'dot'}" transform="translate(${coordinate(x)} ${coordinate(y)})" d="${shapeOf(place)}"/>`;
  return `<g><title>${escapeMarkup(about)}</title>${whisker}${dot}</g>`;
}

function whiskerPath(x: number, low: number, high: number): string {
  const [left, middle] = [coordinate(x - 2.5), coordinate(x)];
  return `M${left},${coordinate(low)}h5M${middle},${coordinate(low)}V${coordinate(high)}M${left},${coordinate(high)}h5`;
}

/** Which parameter the pictures of a sweep show in which way: places in the list of parameters. */
interface ChartLayout {
  readonly across: number;
  readonly lines: number | undefined;
  /** A picture for each of their combinations. */
  readonly panels: readonly number[];
}

/** Colours and shapes that are told apart at a glance. */
const MOST_LINES = 6;

/** The parameter with most values goes across, the next one that has few enough becomes lines. undefined: nothing is varied. */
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
  const lines = rest.find(({ count }) => count <= MOST_LINES);
  const panels = rest.filter((each) => each !== lines).map(({ place }) => place);
  return { across: across.place, lines: lines?.place, panels: panels.sort((one, other) => one - other) };
}

/** The cells of a parameter as numbers; undefined unless all are. */
function numbersOf(cells: readonly string[]): readonly number[] | undefined {
  return cells.every((cell) => cell.trim() !== '' && Number.isFinite(Number(cell))) ? cells.map(Number) : undefined;
}

/** The least distance of two values on an axis from 0 to 1. */
const LEAST_DISTANCE = 0.06;

/** Where the cells of a parameter stand on an axis from 0 to 1: to scale where they are numbers that do not come too near to one another, else at equal steps. */
export function placeValues(cells: readonly string[]): readonly number[] {
  const numbers = numbersOf(cells) ?? [];
  const [least, most] = [Math.min(...numbers), Math.max(...numbers)];
  const toScale = numbers.map((value) => (value - least) / (most - least));
  const ascending = toScale.toSorted((one, other) => one - other);
  const isReadable =
    numbers.length > 1 &&
    ascending.every((at, place) => place === 0 || at - (ascending[place - 1] as number) >= LEAST_DISTANCE);
  const shares = isReadable
    ? toScale
    : cells.map((_, place) => (cells.length === 1 ? 0.5 : place / (cells.length - 1)));
  return shares.map((share) => MARGIN + (1 - 2 * MARGIN) * share);
}

/** Left free at both ends. */
const MARGIN = 0.07;
