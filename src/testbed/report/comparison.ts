import type { CustomMetricSample } from '../recording/custom-metrics.js';
import { type Distribution, distribution } from '../recording/statistics.js';
import type { Scenario } from '../scenario/scenario.js';
import type { ChartData } from './chart-data.js';
import { formatValue } from './format.js';
import { lastDelivery, numberOf, type ScenarioRuns, type SummaryNumber, withNever } from './results.js';

/** The runs of one dissemination strategy: in a comparison every strategy plays the same network with the same seeds. */
export interface StrategyRuns extends ScenarioRuns {
  /** The strategy as the user writes it. */
  readonly title: string;
  /** With this strategy; otherwise the same for all. */
  readonly scenario: Scenario;
  /** Of the first run; undefined: it was not collected. */
  readonly chartData: ChartData | undefined;
  /** What the strategy has recorded in each run; empty unless it was asked for. */
  readonly samples: readonly (readonly CustomMetricSample[])[];
}

/** A measure by which dissemination strategies are compared. The less the better. */
interface StrategyMeasure {
  readonly name: string;
  readonly number: SummaryNumber;
  readonly unit?: 'ms' | '%';
  /** Its theoretical lower bound. */
  readonly bound?: SummaryNumber | 1;
}

const MEASURES: readonly StrategyMeasure[] = [
  { name: 'time to 50%', number: 'timeTo50', unit: 'ms' },
  { name: 'time to 95%', number: 'timeTo95', unit: 'ms' },
  { name: 'time to 100%', number: 'timeTo100', unit: 'ms', bound: 'lowerBoundMs' },
  { name: 'residue', number: 'residue', unit: '%' },
  { name: 'rumors per delivery', number: 'rumorsPerDelivery', bound: 1 },
  { name: 'packets per delivery', number: 'packetsPerDelivery' },
  { name: 'bytes per delivery, with headers', number: 'bytesWithHeadersPerDelivery' },
  { name: 'max packets per node', number: 'maxPacketsPerNode' },
];

/** The value of a measure for one strategy. */
interface ComparedValue {
  /** Over the runs; Infinity stands for a run that never reached it. */
  readonly over: Distribution;
  /** The median as it is shown, with the number of runs that never reached it. */
  readonly text: string;
  /** Whether no other strategy has less, and one has more. */
  readonly isBest: boolean;
}

export interface ComparisonRow {
  readonly measure: StrategyMeasure;
  /** One for each strategy, in their order. */
  readonly values: readonly ComparedValue[];
  readonly bound: number | undefined;
}

/** Compares strategies, each with one run or more, by every measure; by the residue where there is any. */
export function compareStrategies(strategies: readonly [StrategyRuns, ...StrategyRuns[]]): readonly ComparisonRow[] {
  const hasResidue = strategies.some(({ runs }) => runs.some(({ report }) => report.residue > 0));
  return MEASURES.filter(({ number }) => hasResidue || number !== 'residue').map((measure) => {
    const numbers = strategies.map(({ runs }) => runs.map(({ report }) => numberOf(report, measure.number)));
    return { measure, values: markBest(numbers, measure), bound: boundOf(measure.bound, strategies[0]) };
  });
}

/** Values that are shown alike are equally good. */
function markBest(numbers: readonly (readonly number[])[], measure: StrategyMeasure): readonly ComparedValue[] {
  const all = numbers.map((each) => distribution(each) as Distribution);
  const texts = all.map(({ median }) => formatMeasure(measure, median));
  const best = formatMeasure(measure, Math.min(...all.map(({ median }) => median)));
  const isDecided = texts.some((text) => text !== best);
  return all.map((over, strategy) => ({
    over,
    text: withNever(texts[strategy] as string, numbers[strategy] as readonly number[]),
    isBest: isDecided && texts[strategy] === best,
  }));
}

/** The same for all strategies. */
export function boundOf(bound: SummaryNumber | 1 | undefined, { summary }: ScenarioRuns): number | undefined {
  return typeof bound === 'string' ? summary.metrics[bound]?.median : bound;
}

export function formatMeasure({ unit }: StrategyMeasure, value: number): string {
  return formatValue(unit === '%' ? 100 * value : value, unit === undefined ? '' : ` ${unit}`);
}

/** The longest time of a delivery by any of the strategies, ms: where their curves end. */
export function curveEnd(strategies: readonly StrategyRuns[]): number {
  return lastDelivery(strategies.flatMap(({ runs }) => runs));
}
