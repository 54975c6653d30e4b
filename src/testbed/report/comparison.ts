import type { MeasureSample } from '../recording/measures.js';
import { type Distribution, distribution } from '../recording/statistics.js';
import type { Scenario } from '../scenario/scenario.js';
import type { ChartData } from './chart-data.js';
import { formatValue } from './format.js';
import { lastDelivery, numberOf, type ScenarioRuns, type SummaryNumber, withNever } from './results.js';

/** The runs of one spreading rule: in a comparison every rule plays the same network with the same seeds. */
export interface RuleRuns extends ScenarioRuns {
  /** The rule as the user writes it. */
  readonly title: string;
  /** With this rule; otherwise the same for all. */
  readonly scenario: Scenario;
  /** Of the first run; undefined: it was not collected. */
  readonly chartData: ChartData | undefined;
  /** What the rule has recorded in each run; empty unless it was asked for. */
  readonly samples: readonly (readonly MeasureSample[])[];
}

/** A measure by which spreading rules are compared. The less the better. */
interface RuleMeasure {
  readonly name: string;
  readonly number: SummaryNumber;
  readonly unit?: 'ms' | '%';
  /** Its theoretical lower bound. */
  readonly bound?: SummaryNumber | 1;
}

const MEASURES: readonly RuleMeasure[] = [
  { name: 'time to 50 %', number: 'timeTo50', unit: 'ms' },
  { name: 'time to 95 %', number: 'timeTo95', unit: 'ms' },
  { name: 'time to 100 %', number: 'timeTo100', unit: 'ms', bound: 'lowerBoundMs' },
  { name: 'residue', number: 'residue', unit: '%' },
  { name: 'rumors per delivery', number: 'rumorsPerDelivery', bound: 1 },
  { name: 'datagrams per delivery', number: 'packetsPerDelivery' },
  { name: 'bytes per delivery, with headers', number: 'bytesWithHeadersPerDelivery' },
  { name: 'datagrams of the busiest node', number: 'mostPacketsOfANode' },
];

/** The value of a measure for one rule. */
interface ComparedValue {
  /** Over the runs; Infinity stands for a run that never reached it. */
  readonly over: Distribution;
  /** The median as it is shown, with the number of runs that never reached it. */
  readonly text: string;
  /** Whether no other rule has less, and one has more. */
  readonly isBest: boolean;
}

export interface ComparisonRow {
  readonly measure: RuleMeasure;
  /** One for each rule, in their order. */
  readonly values: readonly ComparedValue[];
  readonly bound: number | undefined;
}

/** Compares rules, each with one run or more, by every measure; by the residue where there is any. */
export function compareRules(rules: readonly [RuleRuns, ...RuleRuns[]]): readonly ComparisonRow[] {
  const hasResidue = rules.some(({ runs }) => runs.some(({ report }) => report.residue > 0));
  return MEASURES.filter(({ number }) => hasResidue || number !== 'residue').map((measure) => {
    const numbers = rules.map(({ runs }) => runs.map(({ report }) => numberOf(report, measure.number)));
    return { measure, values: markBest(numbers, measure), bound: boundOf(measure.bound, rules[0]) };
  });
}

/** Values that are shown alike are equally good. */
function markBest(numbers: readonly (readonly number[])[], measure: RuleMeasure): readonly ComparedValue[] {
  const all = numbers.map((each) => distribution(each) as Distribution);
  const texts = all.map(({ median }) => formatMeasure(measure, median));
  const best = formatMeasure(measure, Math.min(...all.map(({ median }) => median)));
  const isDecided = texts.some((text) => text !== best);
  return all.map((over, rule) => ({
    over,
    text: withNever(texts[rule] as string, numbers[rule] as readonly number[]),
    isBest: isDecided && texts[rule] === best,
  }));
}

/** The same for all rules. */
export function boundOf(bound: SummaryNumber | 1 | undefined, { summary }: ScenarioRuns): number | undefined {
  return typeof bound === 'string' ? summary.numbers[bound]?.median : bound;
}

export function formatMeasure({ unit }: RuleMeasure, value: number): string {
  return formatValue(unit === '%' ? 100 * value : value, unit === undefined ? '' : ` ${unit}`);
}

/** The longest time of a delivery by any of the rules, ms: where their curves end. */
export function curveEnd(rules: readonly RuleRuns[]): number {
  return lastDelivery(rules.flatMap(({ runs }) => runs));
}
