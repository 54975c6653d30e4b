// The figures of a run with churn that leave out the downtime of the receivers. See docs/reference/figures.md.
//
// A stable pair is a message and a receiver that ran throughout a fixed window after the publication. The selection
// ignores the delivery. Selecting the receivers that ran until their delivery would drop the slow deliveries, because
// those are the likeliest to be interrupted, and more churn would then look faster.

import { lowerBound } from '../../core/collections.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import type { Presence } from '../scenario/mobility/presence.js';
import type { Recorder, RumorRecord } from './recorder.js';

/** Length of the window. It is the same in all runs, so that their figures are comparable. */
const WINDOW_MS = 5_000;

/** The periods in which one node ran, in chronological order. `until` is Infinity if the node is still running. */
export type RunningPeriods = readonly { readonly since: number; readonly until: number }[];

export interface StablePairsReport {
  /** Length of the window, in milliseconds. */
  readonly window: number;
  readonly pairs: number;
  /** Fraction of the pairs that were delivered within the window. NaN if there are no pairs. */
  readonly delivered: number;
  /** Median latency, in which later and missing deliveries count as Infinity. NaN if there are no pairs. */
  readonly median: number;
}

/** Returns how long a node kept running after a time: 0 if it was not running then, and Infinity if it still is. */
export function uptimeAfter(periods: RunningPeriods, at: number): number {
  const period = periods[lowerBound(0, periods.length, (index) => (periods[index]?.until as number) <= at)];
  return period === undefined || roundToMicroseconds(period.since) > at ? 0 : roundToMicroseconds(period.until - at);
}

/**
 * @param uptimes The running periods of each node, by node index.
 * @param cutOffAt Time at which the run is cut off, or Infinity if it waits for its deliveries. A message whose window
 *   extends beyond this time is left out, because it may still be in flight.
 */
export function measureStablePairs(
  recorder: Recorder,
  uptimes: readonly RunningPeriods[],
  cutOffAt: number,
  isPresent: Presence = () => true,
): StablePairsReport {
  const latencies = new Float64Array(recorder.deliveries);
  let [pairs, delivered] = [0, 0];
  const hasWindow = ({ publishedAt }: RumorRecord): boolean => roundToMicroseconds(cutOffAt - publishedAt) >= WINDOW_MS;
  for (const rumor of recorder.deliveryTable.published.filter(hasWindow))
    uptimes.forEach((periods, node) => {
      const latency = recorder.latencyOf(rumor, node);
      if (latency === undefined || uptimeAfter(periods, rumor.publishedAt) < WINDOW_MS) return;
      if (!isPresent(node, rumor.publishedAt, rumor.publishedAt + WINDOW_MS)) return;
      pairs++;
      if (latency <= WINDOW_MS) latencies[delivered++] = latency;
    });
  const median = latencies.subarray(0, delivered).sort()[Math.ceil(pairs / 2) - 1] ?? Infinity;
  return { window: WINDOW_MS, pairs, delivered: delivered / pairs, median: pairs === 0 ? Number.NaN : median };
}
