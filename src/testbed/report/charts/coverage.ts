import { formatNumber, formatPercent } from '../../../core/format.js';
import { coordinate, escapeMarkup, svgPicture } from '../format.js';
import { createPlot, createScale, HEIGHT, type LabelPlace, LabelPlacer, type Plot, WIDTH } from './plot.js';

/** Shares from 0 to 1, or values of a measure, at times in ms, all of the same length. */
export interface CoverageCurve {
  readonly times: readonly number[];
  readonly mean: readonly number[];
  /** Percentiles over several runs, or nodes. */
  readonly low?: readonly number[];
  readonly high?: readonly number[];
}

/** Colours of the style sheet for rules side by side. */
const RULE_COLORS = 6;

/** The class of all that belongs to a rule in a comparison. `place`: of the rule, from 0. */
export function ruleClass(place: number): string {
  return `rule${place % RULE_COLORS}`;
}

/** An event to be marked in the chart. */
export interface Mark {
  readonly at: number;
  readonly label: string;
}

/** A chart of the share of deliveries over time. `lowerBound`: the earliest ms by which all could be made. */
export function coverageChart(curve: CoverageCurve, lowerBound: number, marks: readonly Mark[] = []): string {
  const ground = coveragePlot(curve);
  const content =
    ground.axes + band(ground, curve) + boundLine(ground, lowerBound) + mean(ground, curve) + flags(ground, marks);
  return svgPicture(WIDTH, HEIGHT, 'Share of the deliveries over time', content);
}

/** The same for several curves with the same times, each in the colour of its `ruleClass`. */
export function coverageComparison(curves: readonly [CoverageCurve, ...CoverageCurve[]], lowerBound: number): string {
  const ground = coveragePlot(curves[0]);
  const drawn = curves.map(
    (curve, place) => `<g class="${ruleClass(place)}">${band(ground, curve)}${mean(ground, curve)}</g>`,
  );
  return svgPicture(
    WIDTH,
    HEIGHT,
    'Share of the deliveries over time, by rule',
    ground.axes + boundLine(ground, lowerBound) + drawn.join(''),
  );
}

/** A chart of a measure over the time of a run. `isPower`: its values are powers of ten. */
export function measureChart(name: string, curve: CoverageCurve, isPower = false): string {
  const heights = [0, ...curve.mean, ...(curve.low ?? []), ...(curve.high ?? [])];
  const format = isPower ? (power: number) => `1e${power}` : formatNumber;
  const up = { name, least: Math.min(...heights), most: Math.max(...heights), format, isWhole: isPower };
  const ground = createPlot({ name: 's', most: curve.times.at(-1) ?? 0, format: (ms) => formatNumber(ms / 1_000) }, up);
  return svgPicture(WIDTH, HEIGHT, `${name} over time`, ground.axes + band(ground, curve) + mean(ground, curve));
}

function coveragePlot({ times }: CoverageCurve): Plot {
  return createPlot(
    { name: 'ms since publication', most: times.at(-1) ?? 0 },
    { name: 'delivered', most: 1, format: formatPercent },
  );
}

function band({ x, y }: Plot, { times, low, high }: CoverageCurve): string {
  if (low === undefined || high === undefined) return '';
  const back = times.map((time, index) => `V${coordinate(y(low[index] ?? 0))}H${coordinate(x(time))}`).toReversed();
  return `<path class="band" d="${stepPath({ x, y }, times, high)}${back.join('')}Z"/>`;
}

function mean(ground: Plot, { times, mean: shares }: CoverageCurve): string {
  return `<path class="curve" d="${stepPath(ground, times, shares)}"/>`;
}

/** The path of shares that each hold until the next time. */
export function stepPath({ x, y }: Pick<Plot, 'x' | 'y'>, times: readonly number[], shares: readonly number[]): string {
  const corners = times.map((time, index) => `H${coordinate(x(time))}V${coordinate(y(shares[index] ?? 0))}`);
  return times.length === 0
    ? ''
    : `M${coordinate(x(times[0] as number))},${coordinate(y(shares[0] ?? 0))}${corners.slice(1).join('')}`;
}

function boundLine({ x, y }: Plot, lowerBound: number): string {
  const words = `lower bound ${formatNumber(lowerBound)} ms`;
  const label = `<text class="note" x="${coordinate(x(lowerBound) + 5)}" y="${coordinate(y(0.04))}">${words}</text>`;
  return `<path class="bound" d="M${coordinate(x(lowerBound))},${coordinate(y(0))}V${coordinate(y(1))}"><title>${words}</title></path>${label}`;
}

/** Longer labels end in an ellipsis; a mark shows the whole of its own when it is pointed at. */
const MOST_LABEL = 40;

function flags(ground: Plot, marks: readonly Mark[]): string {
  const [left, right, top, bottom] = [ground.x(0), WIDTH, ground.y(1), ground.y(0.08)];
  const placer = new LabelPlacer({ left, right, top, bottom });
  const lines = marks.map(({ at: time, label }) => {
    const way = `M${coordinate(ground.x(time))},${coordinate(ground.y(0))}V${coordinate(top)}`;
    return `<path class="mark" d="${way}"><title>${escapeMarkup(label)}</title></path>`;
  });
  const labels = marks.map(({ at: time, label }) => {
    const short = label.length <= MOST_LABEL ? label : `${label.slice(0, MOST_LABEL - 1)}…`;
    return placer.place(short, 'note', placesBeside(ground.x(time), top, bottom));
  });
  return lines.join('') + labels.join('');
}

/** The highest free row, after the mark or before it. */
function* placesBeside(x: number, top: number, bottom: number): Generator<LabelPlace> {
  for (let y = top + 12; y <= bottom; y += 14) {
    yield { x: x + 4, y, anchor: 'start' };
    yield { x: x - 4, y, anchor: 'end' };
  }
}

interface Bar {
  readonly name: string;
  readonly value: number;
}

/** Pixels. */
const ROW = 26;
const NAMES = 150;
const FIGURES = 130;

/** A chart of horizontal bars with names and values. */
export function barChart(about: string, list: readonly Bar[]): string {
  const most = Math.max(0, ...list.map(({ value }) => value));
  const x = createScale(most, NAMES, WIDTH - FIGURES);
  const height = list.length * ROW + 8;
  return svgPicture(WIDTH, height, about, list.map((bar, row) => barMarkup(bar, row * ROW + 4, x)).join(''));
}

function barMarkup({ name, value }: Bar, top: number, x: (value: number) => number): string {
  const middle = top + ROW / 2 + 1;
  const width = coordinate(Math.max(0, x(value) - NAMES));
  const box = `<rect class="bar" x="${NAMES}" y="${top + 3}" width="${width}" height="${ROW - 8}" rx="2"/>`;
  const label = `<text class="tick" text-anchor="end" x="${NAMES - 8}" y="${middle + 3}">${escapeMarkup(name)}</text>`;
  const amount = `<text class="tick" x="${coordinate(x(value) + 6)}" y="${middle + 3}">${formatNumber(value)}</text>`;
  return box + label + amount;
}

/** A histogram of whole numbers, in at most `COLUMNS` equal ranges. */
export function histogramChart(about: string, axis: string, values: readonly number[]): string {
  const columns = inColumns(values);
  const end = columns.at(-1);
  const most = columns.reduce((top, { count }) => Math.max(top, count), 0);
  const across = {
    name: axis,
    most: end === undefined ? 1 : end.from + end.width,
    isWhole: true,
    shift: end?.width === 1 ? 0.5 : 0,
  };
  const ground = createPlot(across, { name: 'how many', most, isWhole: true });
  const drawn = columns.map(({ from, width, count }) => {
    const [left, right] = [ground.x(from), ground.x(from + width)];
    const words = `<title>${range(from, width)}: ${count}</title>`;
    const box = `x="${coordinate(left + 1)}" width="${coordinate(Math.max(1, right - left - 2))}" y="${coordinate(ground.y(count))}" height="${coordinate(ground.y(0) - ground.y(count))}"`;
    return `<rect class="bar" ${box}>${words}</rect>`;
  });
  return svgPicture(WIDTH, HEIGHT, about, ground.axes + drawn.join(''));
}

const COLUMNS = 40;

interface Column {
  readonly from: number;
  readonly width: number;
  count: number;
}

function inColumns(values: readonly number[]): Column[] {
  const most = values.reduce((top, value) => Math.max(top, value), 0);
  const width = Math.max(1, Math.ceil((most + 1) / COLUMNS));
  const columns: Column[] = [];
  for (let from = 0; from <= most; from += width) columns.push({ from, width, count: 0 });
  for (const value of values) (columns[Math.floor(value / width)] as Column).count++;
  return values.length === 0 ? [] : columns;
}

function range(from: number, width: number): string {
  return width === 1 ? String(from) : `${from} to ${from + width - 1}`;
}
