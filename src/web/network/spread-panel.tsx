// The panel that shows how one rumor spread, with a chart of coverage over time. The strategy editor reuses the chart's
// dimensions, axes and curves.

import { ChartLine, RotateCcw } from 'lucide-preact';
import { useEffect, useMemo } from 'preact/hooks';
import { escapeName } from '../../text/escape.js';
import { formatElapsed, formatNumber } from '../../text/format.js';
import { createScale, type Scale, stepPath } from '../ui/chart.js';
import { Card } from '../ui/components.js';
import { useSampled } from '../ui/hooks.js';
import type { NodeLifecycleState } from './model/changes.js';
import { replayRateFor } from './model/playback.js';
import type { TrackedRumor } from './model/rumors.js';
import type { NetworkSession } from './session.js';

/** Delay between displaying a rumor and fetching the lower bounds on its arrival times, in milliseconds. */
const FETCH_DELAY_MS = 300;
/** Minimum interval between refreshes of the lower bounds while the topology changes, in milliseconds. */
const REFRESH_INTERVAL_MS = 2_000;

/** Panel that shows how far and how quickly the displayed rumor has spread. */
export function RumorPanel({ session }: { readonly session: NetworkSession }) {
  const { model } = session;
  const rumor = session.displayedRumor;
  const time = model.now;
  useArrivals(session, rumor);
  if (rumor === undefined) return null;
  const coverage = coverageOf(rumor, model.displayedTopology.states, time);
  const age = time - rumor.publishedAt;
  const replay = (): void => {
    session.selectRumor(rumor.key);
    model.playback.playFrom(rumor.publishedAt, replayRateFor(coverage.arrivals.times.at(-1) ?? 0));
  };
  return (
    <Card
      title={`Message ${escapeName(rumor.label)}`}
      icon={ChartLine}
      actions={
        <button type="button" class="small" onClick={replay}>
          <RotateCcw />
          Replay slowly
        </button>
      }
    >
      {rumor.text !== '' && <p class="text payload">{rumor.text}</p>}
      <p class="spread quiet">{rumor.isComplete ? describeCoverage(coverage, age) : 'Loading the arrival times…'}</p>
      <CoverageChart coverage={coverage} age={age} onSeek={(to) => model.playback.seek(rumor.publishedAt + to)} />
    </Card>
  );
}

/**
 * Fetches a rumor's arrival times and their lower bounds, and refreshes them when the topology changes. Fetches only
 * while connected, because a restarted server may no longer have the rumor.
 */
export function useArrivals({ model, watcher }: NetworkSession, rumor: TrackedRumor | undefined): void {
  const version = useSampled(model.version, REFRESH_INTERVAL_MS);
  const revision = useMemo(() => model.changes.revision, [model, version]);
  const isLive = watcher.state.value.kind === 'live';
  useEffect(() => {
    if (rumor === undefined || !isLive) return undefined;
    // Ignore errors here, because `NetworkWatcher` detects and reports a lost connection.
    const fetchBounds = (): void => void watcher.readArrivals(rumor.origin, rumor.id).catch(() => {});
    const timer = setTimeout(fetchBounds, FETCH_DELAY_MS);
    return () => clearTimeout(timer);
  }, [watcher, rumor, revision, isLive, rumor?.hasBeatenBound, rumor?.isComplete]);
}

/**
 * A curve that shows how a rumor spreads. At `times[i]` milliseconds after publication, the fraction of nodes that have
 * received the rumor is `mean[i]`.
 */
interface ArrivalCurve {
  readonly times: readonly number[];
  readonly mean: readonly number[];
}

/**
 * The spread of a rumor among the running nodes, compared with the fastest possible spread without faults. Times are in
 * milliseconds since publication.
 */
export interface RumorCoverage {
  readonly nodes: number;
  /** Number of nodes that are paused or crashed. */
  readonly others: number;
  readonly arrivals: ArrivalCurve;
  /** The fastest possible spread without faults. Undefined if it is not known for every running node. */
  readonly bound: ArrivalCurve | undefined;
}

/**
 * A node that has lost the rumor in a restart counts as missing it. Once the node has recovered the rumor, the curve
 * uses its first arrival, as reports do.
 *
 * @param at The displayed time.
 */
export function coverageOf(rumor: TrackedRumor, states: readonly NodeLifecycleState[], at?: number): RumorCoverage {
  const { earliest, publishedAt } = rumor;
  const arrivals = rumor.arrivals.map((_, node) =>
    rumor.isStoredAt(node, at) ? rumor.firstArrival(node) : rumor.arrivalAt(node, at),
  );
  const up = states.flatMap((state, node) => (state === 'up' ? [node] : []));
  const curve = (times: Float64Array): ArrivalCurve => {
    const ages = up.map((node) => (times[node] ?? Number.NaN) - publishedAt).filter(Number.isFinite);
    return { times: ages.toSorted((a, b) => a - b), mean: ages.map((_, reached) => (reached + 1) / up.length) };
  };
  const others = states.filter((state) => state === 'paused' || state === 'down').length;
  // The server has no bound for a node that was removed after the displayed time. A best case without that node would
  // be worse than the actual spread.
  const hasBound = earliest !== undefined && !rumor.hasBeatenBound && !up.some((node) => Number.isNaN(earliest[node]));
  return { nodes: up.length, others, arrivals: curve(arrivals), bound: hasBound ? curve(earliest) : undefined };
}

/** Describes how many nodes a rumor has reached `age` milliseconds after its publication. */
export function describeCoverage({ nodes, others, arrivals, bound }: RumorCoverage, age: number): string {
  if (age < 0) return 'The message had not been published yet at this point.';
  const all = others === 0 ? `${nodes} nodes` : `${nodes} running nodes`;
  const reached = reachedBy(arrivals, age);
  if (reached < nodes) {
    const possible = bound === undefined ? '' : ` Without faults, it could have reached ${reachedBy(bound, age)}.`;
    return `Delivered to ${reached} of ${all} after ${formatElapsed(age)}.${possible}`;
  }
  const possible =
    bound?.times.length === nodes
      ? ` The lower bound without faults is ${formatElapsed(bound.times.at(-1) ?? 0)}.`
      : '';
  return `Delivered to all ${all} in ${formatElapsed(arrivals.times.at(-1) ?? 0)}.${possible}`;
}

function reachedBy({ times }: ArrivalCurve, age: number): number {
  return times.filter((time) => time <= age).length;
}

/** Size of the chart, in SVG user units. */
export const CHART_SIZE = { width: 380, height: 150 };
export const CHART_MARGIN = { left: 38, right: 14, top: 8, bottom: 20 };
/**
 * Limits on the length of the time axis, as multiples of the latest arrival time. The axis grows toward the maximum
 * while some nodes are still missing the rumor.
 */
const TIME_AXIS_FACTOR = { min: 1.15, max: 4 };

interface CoverageChartProps {
  readonly coverage: RumorCoverage;
  /** Time from the rumor's publication to the displayed time, in milliseconds. */
  readonly age: number;
  /** Called with the time to seek to, in milliseconds since publication. */
  readonly onSeek: (age: number) => void;
}

/**
 * Plots the fraction of nodes that have a rumor over time, along with the best case. Clicking the chart seeks to that
 * time. Keyboard users can seek with the timeline instead.
 */
function CoverageChart({ coverage: { nodes, arrivals, bound }, age, onSeek }: CoverageChartProps) {
  const last = Math.max(arrivals.times.at(-1) ?? 0, bound?.times.at(-1) ?? 0, 1);
  const isComplete = arrivals.times.length === nodes;
  const end = isComplete
    ? last * TIME_AXIS_FACTOR.min
    : Math.min(Math.max(age, last * TIME_AXIS_FACTOR.min), last * TIME_AXIS_FACTOR.max);
  const x = createScale(end, CHART_MARGIN.left, CHART_SIZE.width - CHART_MARGIN.right);
  const y = createScale(1, CHART_SIZE.height - CHART_MARGIN.bottom, CHART_MARGIN.top);
  const seek = (event: MouseEvent): void => {
    if (event.buttons === 1)
      onSeek((Math.max(0, chartPoint(event, CHART_SIZE.width).x - x(0)) / (x(end) - x(0))) * end);
  };
  return (
    <figure>
      <svg
        class="chart"
        viewBox={`0 0 ${CHART_SIZE.width} ${CHART_SIZE.height}`}
        role="img"
        aria-label="Fraction of nodes that have the message, over time"
        onPointerDown={seek}
        onPointerMove={seek}
      >
        <CoverageAxes x={x} y={y} />
        {bound !== undefined && <path class="bound" d={curvePath(bound, x, y, end)} />}
        <path class="curve" d={curvePath(arrivals, x, y, Math.min(end, Math.max(age, arrivals.times.at(-1) ?? 0)))} />
        {age >= 0 && age <= end && <path class="shown" d={`M${x(age)},${y(0)}V${y(1)}`} />}
      </svg>
      <figcaption>
        <span class="curve-key">Delivered</span>
        {bound !== undefined && <span class="bound-key">Best case without faults</span>}
      </figcaption>
    </figure>
  );
}

/** Returns the SVG path data of a coverage curve, extended horizontally to the time `end`. */
export function curvePath({ times, mean }: ArrivalCurve, x: Scale, y: Scale, end: number): string {
  return stepPath(x, y, [...times, end], [...mean, mean.at(-1) ?? 0]);
}

export function CoverageAxes({ x, y }: { readonly x: Scale; readonly y: Scale }) {
  return (
    <>
      {y.ticks(2).map((fraction) => (
        <g key={fraction}>
          <path class="grid" d={`M${CHART_MARGIN.left},${y(fraction)}H${CHART_SIZE.width - CHART_MARGIN.right}`} />
          <text text-anchor="end" x={CHART_MARGIN.left - 5} y={y(fraction) + 4}>
            {fraction * 100}%
          </text>
        </g>
      ))}
      {x.ticks(4).map((time) => (
        <text key={time} text-anchor="middle" x={x(time)} y={CHART_SIZE.height - 5}>
          {formatNumber(time)}
          {time === 0 ? ' ms' : ''}
        </text>
      ))}
    </>
  );
}

/** Converts the pointer position to the SVG coordinates of a chart with the given width. */
function chartPoint(event: MouseEvent, width: number): { readonly x: number; readonly y: number } {
  const box = (event.currentTarget as SVGElement).getBoundingClientRect();
  const scale = width / box.width;
  return { x: (event.clientX - box.left) * scale, y: (event.clientY - box.top) * scale };
}
