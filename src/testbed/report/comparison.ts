// Compares dissemination strategies that ran on the same network with the same seeds. Each metric is summarized by its
// median across runs, and the best median is marked.

import type { CustomMetricSample } from '../recording/custom-metrics.js';
import type { Distribution } from '../recording/statistics.js';
import type { Scenario } from '../scenario/scenario.js';
import type { ChartData } from './chart-data.js';
import {
  formatMedian,
  formatMetric,
  hasStablePairs,
  maxDeliveryLatency,
  metricDistribution,
  type ScenarioRuns,
  type SummaryMetric,
} from './results.js';

/** The runs of one dissemination strategy. All strategies in a comparison use the same network and seeds. */
export interface StrategyRuns extends ScenarioRuns {
  /** Name of the strategy, as the user wrote it. */
  readonly title: string;
  /** The scenario that was run. The scenarios in a comparison differ only in their strategy. */
  readonly scenario: Scenario;
  /** Chart data from the first run. Undefined if no chart data was collected. */
  readonly chartData: ChartData | undefined;
  /** Custom metric samples of each run. Empty unless the user requested them. */
  readonly samples: readonly (readonly CustomMetricSample[])[];
}

/** A metric by which dissemination strategies are compared. */
interface ComparisonMetric {
  readonly name: string;
  readonly number: SummaryMetric;
  /** Theoretical lower bound of the metric: either a constant or the name of the summary metric that contains it. */
  readonly bound?: SummaryMetric | 1;
  readonly isHigherBetter?: boolean;
}

const STABLE_METRICS: readonly ComparisonMetric[] = [
  { name: 'stable median', number: 'stableMedian' },
  { name: 'stable delivered', number: 'stableDelivered', isHigherBetter: true },
];

/** The figures by which papers compare the routing in networks that may not deliver everything. */
const ROUTING_METRICS: readonly ComparisonMetric[] = [
  { name: 'delivery ratio', number: 'deliveryRatio', isHigherBetter: true },
  { name: 'mean delay', number: 'meanDelay' },
];

const COMPARISON_METRICS: readonly ComparisonMetric[] = [
  { name: 'time to 50%', number: 'timeTo50' },
  { name: 'time to 95%', number: 'timeTo95' },
  { name: 'time to 100%', number: 'timeTo100', bound: 'lowerBoundMs' },
  { name: 'residue', number: 'residue' },
  { name: 'rumors per delivery', number: 'rumorsPerDelivery', bound: 1 },
  { name: 'packets per delivery', number: 'packetsPerDelivery' },
  { name: 'bytes per delivery, with headers', number: 'bytesWithHeadersPerDelivery' },
  { name: 'max packets per node', number: 'maxPacketsPerNode' },
];

/** The value of one metric for one strategy. */
interface ComparedValue {
  /** Distribution of the metric across runs. A run that never reached the target counts as Infinity. */
  readonly distribution: Distribution;
  /** The formatted median, followed by the number of runs that never reached the target, if any. */
  readonly text: string;
  /** Whether this strategy has the best median. False if all strategies are tied. */
  readonly isBest: boolean;
}

export interface ComparisonRow {
  readonly measure: ComparisonMetric;
  /** One value per strategy, in the order of the strategies. */
  readonly values: readonly ComparedValue[];
  readonly bound: number | undefined;
}

/**
 * Returns one comparison row per metric. The row for residue (undelivered rumors) is omitted if all runs delivered
 * everything, and the rows for stable pairs if there are none. The routing metrics need a residue or moving nodes.
 */
export function compareStrategies(strategies: readonly [StrategyRuns, ...StrategyRuns[]]): readonly ComparisonRow[] {
  const hasResidue = strategies.some(({ runs }) => runs.some(({ report }) => report.residue > 0));
  const stable = strategies.some(({ runs }) => hasStablePairs(runs)) ? STABLE_METRICS : [];
  const routing = hasResidue || strategies[0].scenario.mobility !== undefined ? ROUTING_METRICS : [];
  return [...routing, ...COMPARISON_METRICS.filter(({ number }) => hasResidue || number !== 'residue'), ...stable].map(
    (measure) => {
      return {
        measure,
        values: markBest(strategies, measure),
        bound: resolveLowerBound(measure.bound, ...strategies),
      };
    },
  );
}

/**
 * Summarizes each strategy's values and marks the best. Medians that are equal after formatting count as a tie. A strategy
 * that delivers nothing does not compete, because it would win by sending no packets.
 */
function markBest(
  strategies: readonly StrategyRuns[],
  { number: name, isHigherBetter }: ComparisonMetric,
): readonly ComparedValue[] {
  const all = strategies.map(({ runs }) => metricDistribution(runs, name));
  const texts = all.map(({ median }) => formatMetric(name, median));
  const competes = strategies.map(({ runs }) => metricDistribution(runs, 'deliveryRatio').median !== 0);
  const medians = all.map(({ median }) => median).filter((median, at) => competes[at] && !Number.isNaN(median));
  const best = formatMetric(name, Math[isHigherBetter ? 'max' : 'min'](...medians));
  const isDecided = texts.some((text) => text !== best);
  return strategies.map(({ runs }, at) => ({
    distribution: all[at] as Distribution,
    text: formatMedian(runs, name),
    isBest: isDecided && competes[at] === true && texts[at] === best,
  }));
}

/** Resolves the lower bound of a metric. Strategies can choose their own links, so the lowest of their bounds applies. */
export function resolveLowerBound(
  bound: SummaryMetric | 1 | undefined,
  ...all: readonly ScenarioRuns[]
): number | undefined {
  return typeof bound === 'string' ? Math.min(...all.map(({ runs }) => metricDistribution(runs, bound).median)) : bound;
}

/** Returns the highest delivery latency of any strategy, in milliseconds. All coverage curves end at this time. */
export function getCoverageCurveEndMs(strategies: readonly StrategyRuns[]): number {
  return maxDeliveryLatency(strategies.flatMap(({ runs }) => runs));
}
