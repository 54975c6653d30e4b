// The timeline of a run: one lane per fault, above lanes that plot delivery and failure detection on the same time axis.
//
// The timeline is HTML rather than an SVG chart, so that its text keeps its size at any width. If there are too many
// faults for a lane each, all faults of one kind share a lane, and a table lists their times.

import { escapeMarkup } from '../../../text/escape.js';
import { formatCount, formatElapsed, formatNumber } from '../../../text/format.js';
import type { NetworkReport } from '../../recording/network-report.js';
import {
  type Disruption,
  type DisruptionKind,
  type RunTrace,
  type Series,
  SeriesBuilder,
} from '../../recording/run-trace.js';
import { formatNames } from '../../scenario/node-patterns.js';
import type { Scenario } from '../../scenario/scenario.js';
import type { StrategyRuns } from '../comparison.js';
import { formatCoordinate } from '../format.js';
import { htmlTable, type Section } from './page.js';

/** The title of each kind of disruption, and the CSS class that sets its color. */
const KINDS: Readonly<Record<DisruptionKind, readonly [title: string, tone: 'outage' | 'degraded' | 'change']>> = {
  partition: ['Partition', 'outage'],
  linkFailure: ['Link failure', 'outage'],
  crash: ['Crash', 'outage'],
  pause: ['Pause', 'degraded'],
  loss: ['Packet loss', 'degraded'],
  burstLoss: ['Burst loss', 'degraded'],
  mtu: ['MTU limit', 'degraded'],
  slow: ['Slow node', 'degraded'],
  bandwidth: ['Bandwidth limit', 'degraded'],
  delay: ['Delay', 'degraded'],
  duplication: ['Duplication', 'degraded'],
  corruption: ['Corruption', 'degraded'],
  join: ['Node joined', 'change'],
  leave: ['Node left', 'change'],
  link: ['Link added', 'change'],
  unlink: ['Link removed', 'change'],
};

/** Number of fault lanes above which the most frequent kinds of fault are reduced to one lane each. */
const MAX_FAULT_LANES = 8;
/** Maximum number of faults to shade in the plots. More bands would hide the curves. */
const MAX_SHADED_FAULTS = 4;
const MAX_TABLE_ROWS = 500;
/** A table of faults with more rows than this is initially collapsed. */
const MAX_EXPANDED_ROWS = 20;
/** Maximum number of intervals on the time axis. More labels would overlap on a phone. */
const MAX_TICKS = 7;

/**
 * Shows the faults of the first run against its deliveries. Undefined if the run has nothing to show.
 *
 * @param endMs End of the time axis. Timelines that are compared must share this value.
 */
export function timelineSection(
  { runs, chartData, scenario }: StrategyRuns,
  endMs = runs[0].report.durationMs,
): Section | undefined {
  const trace = chartData?.trace;
  const [{ report, seed }] = runs;
  if (trace === undefined) return undefined;
  const faults = mergeSimultaneous(trace.disruptions);
  if (faults.length === 0 && report.rumors === 0 && trace.undetected === undefined) return undefined;

  const axis = new TimeAxis(Math.max(1, endMs));
  const lanes = assignLanes(faults);
  const lasting = lanes.flatMap((lane) => (lane.length === 1 && lane[0].end !== lane[0].start ? lane : []));
  const shaded = lasting.length <= MAX_SHADED_FAULTS ? lasting : lasting.filter(({ kind }) => kind === 'partition');
  const shades = shaded
    .map(
      (fault) =>
        `<i class="shade ${KINDS[fault.kind][1]}${fault.end === undefined ? ' open' : ''}" ${axis.span(fault)}></i>`,
    )
    .join('');
  const rows = [
    ...lanes.map((lane) => (lane.length === 1 ? faultLane(lane[0], axis) : sharedLane(lane, axis))),
    ...listPlots(trace, report, publishesFiles(scenario)).map((plot) => plotLane(plot, shades, axis)),
    falseFailureLane(report, axis),
    laneMarkup('axis', '', scenario.warmUp > 0 ? 'Time since the end of the warm-up' : 'Time', axis.labels()),
  ];
  const failed = runs.find(({ result }) => result.outcome === 'FAIL');
  const caption = [
    runs.length > 1 && `The first of ${runs.length} runs (seed ${seed}).`,
    failed !== undefined && failed.seed !== seed && `To see a failed run, use <code>--seed ${failed.seed}</code>.`,
    faults.length === 0 && 'No faults were injected during the run.',
    report.rumors === 0 && 'No messages were published.',
    trace.conditions.length > 0 && `Active from the start: ${escapeMarkup(formatNames(trace.conditions))}.`,
    trace.omitted > 0 && `The last ${formatCount(trace.omitted, 'fault')} exceeded the recording limit.`,
  ];
  const table = lanes.length < faults.length ? faultTable(faults) : '';
  return {
    heading: 'Timeline',
    caption: caption.filter(Boolean).join(' '),
    content: `<div class="timeline" style="--tick:${axis.percent(axis.tickMs)}">${rows.join('')}</div>${table}`,
  };
}

/** Reports whether the workload consists of files, whose deliveries are downloads. */
export function publishesFiles({ workload }: Scenario): boolean {
  return workload.length > 0 && workload.every(({ files }) => files === true);
}

const HOUR_MS = 3_600_000;

/** Converts times in milliseconds to horizontal positions in a lane. */
class TimeAxis {
  readonly tickMs: number;

  constructor(readonly endMs: number) {
    const unit = endMs >= 2 * HOUR_MS ? HOUR_MS : 1;
    const power = unit * 10 ** Math.max(0, Math.floor(Math.log10(endMs / unit / MAX_TICKS)));
    this.tickMs = power * ([1, 2, 5].find((factor) => endMs / (factor * power) <= MAX_TICKS) ?? 10);
  }

  fraction(ms: number): number {
    return Math.min(1, Math.max(0, ms / this.endMs));
  }

  percent(ms: number): string {
    return `${Number((100 * this.fraction(ms)).toFixed(2))}%`;
  }

  /** Returns the attribute that stretches an element over the duration of a fault. */
  span({ start, end = this.endMs }: Disruption): string {
    return `style="left:${this.percent(start)};width:${this.percent(end - start)}"`;
  }

  /** Renders a label that is aligned with the start of a period, or with its end if there is more room on that side. */
  label(text: string, start: number, end = this.endMs): string {
    const position = start <= this.endMs - end || start < 0.4 * this.endMs ? 'left' : 'right';
    const offset = this.percent(position === 'left' ? start : this.endMs - end);
    return `<span class="when" style="${position}:${offset}">${text}</span>`;
  }

  labels(): string {
    const ticks = Array.from({ length: Math.floor(this.endMs / this.tickMs) + 1 }, (_, index) => index * this.tickMs);
    return ticks.map((ms) => `<span style="left:${this.percent(ms)}">${formatTime(ms)}</span>`).join('');
  }

  /** Renders SVG path data in which x ranges from 0 to 1,000 and y from 0 (top) to 100. */
  private draw(path: string): string {
    return `<svg viewBox="0 0 1000 100" preserveAspectRatio="none" aria-hidden="true"><path d="${path}"/></svg>`;
  }

  private x(ms: number): string {
    return formatCoordinate(1_000 * this.fraction(ms));
  }

  /** Renders a series as a filled step curve whose peak touches the top. */
  area({ step, peaks, last }: Series): string {
    const values = [...peaks, last.value];
    const max = Math.max(1, ...values);
    const steps = values.map((value, index) => {
      const [previous, x] = [values[index - 1] ?? 0, this.x(Math.min(index * step, last.at))];
      if (value === previous) return '';
      return `${previous === 0 ? `M${x} 100` : `H${x}`}V${formatCoordinate(100 - (100 * value) / max)}`;
    });
    return this.draw(`M0 100${steps.join('')}${last.value === 0 ? '' : 'H1000V100'}`);
  }

  /** Renders a vertical mark at each time. */
  marks(times: readonly number[]): string {
    return this.draw([...new Set(times.map((ms) => `M${this.x(ms)} 0V70`))].join(''));
  }
}

/** Formats a time in seconds, rounded to milliseconds, for example `5.5 s`. Times of an hour or more are in hours. */
function formatTime(ms: number): string {
  return ms >= HOUR_MS ? formatElapsed(ms).replace(' 0 min', '') : `${Math.round(ms) / 1_000} s`;
}

function formatPeriod(start: number, end: number | undefined): string {
  if (end === start) return `at ${formatTime(start)}`;
  return `${formatTime(start)} to ${end === undefined ? 'the end' : formatTime(end)}`;
}

/** A disruption that stands for `count` disruptions of the same kind and period, such as the crash of many nodes. */
interface Fault extends Disruption {
  readonly count: number;
}

type Lane = readonly [Fault, ...Fault[]];

function mergeSimultaneous(disruptions: readonly Disruption[]): Fault[] {
  const groups = Map.groupBy(disruptions, ({ kind, start, end }) => `${kind} ${formatPeriod(start, end)}`);
  return [...groups.values()].map((group) => ({
    ...(group[0] as Disruption),
    subject: formatNames(group.map(({ subject }) => subject)),
    count: group.length,
  }));
}

/** Gives each fault its own lane, except for the most frequent kinds if there would be too many lanes. */
function assignLanes(faults: readonly Fault[]): Lane[] {
  let count = faults.length;
  const kinds = [...Map.groupBy(faults, ({ kind }) => kind).values()].sort((a, b) => b.length - a.length);
  const lanes = kinds.flatMap((group): Lane[] => {
    // A lane for one or two faults would save little space and hide their times.
    if (count <= MAX_FAULT_LANES || group.length <= 2) return group.map((fault) => [fault]);
    count -= group.length - 1;
    return [group as [Fault, ...Fault[]]];
  });
  return lanes.sort(([a], [b]) => a.start - b.start);
}

/** Renders a lane. `title` and `detail` are plain text, and `track` is HTML. */
function laneMarkup(className: string, title: string, detail: string, track: string): string {
  const label = `<p><strong>${title}</strong><span class="quiet">${escapeMarkup(detail)}</span></p>`;
  return `<div class="lane ${className}">${label}<div class="track">${track}</div></div>`;
}

function faultLane(fault: Fault, axis: TimeAxis): string {
  const { kind, subject, start, end } = fault;
  const [title, tone] = KINDS[kind];
  const track = `${axis.label(formatPeriod(start, end), start, end)}<i class="bar" ${axis.span(fault)}></i>`;
  return laneMarkup(tone, title, subject, track);
}

/** Renders several faults of one kind: a mark for each instantaneous change, or else the number of active faults. */
function sharedLane(faults: Lane, axis: TimeAxis): string {
  const [{ kind, start }] = faults;
  const [title, tone] = KINDS[kind];
  const total = formatCount(
    faults.reduce((sum, { count }) => sum + count, 0),
    'time',
  );
  const lastEnd = faults.reduce((latest, { end = Number.POSITIVE_INFINITY }) => Math.max(latest, end), 0);
  const end = Number.isFinite(lastEnd) ? lastEnd : undefined;
  const label = axis.label(formatPeriod(start, end), start, end);
  if (tone === 'change') return laneMarkup(tone, title, total, axis.marks(faults.map((each) => each.start)) + label);

  const changes = faults.flatMap((fault) => [
    { at: fault.start, by: fault.count },
    ...(fault.end === undefined ? [] : [{ at: fault.end, by: -fault.count }]),
  ]);
  const active = new SeriesBuilder();
  for (const { at, by } of changes.sort((a, b) => a.at - b.at)) active.set(at, active.last.value + by);
  const detail = `${total}, up to ${formatNumber(Math.max(...active.peaks))} at once`;
  return laneMarkup(tone, title, detail, axis.area(active) + label);
}

function faultTable(faults: readonly Fault[]): string {
  const rows = faults.slice(0, MAX_TABLE_ROWS).map(({ kind, subject, start, end }) => {
    const ended = end === undefined ? 'active at the end' : formatTime(end);
    return [KINDS[kind][0], formatTime(start), end === start ? '' : ended, subject];
  });
  const scope = rows.length < faults.length ? `the first ${rows.length} of ${formatNumber(faults.length)}` : 'all';
  const table = htmlTable(['fault', 'start', 'end', 'details'], rows);
  return `<details${rows.length <= MAX_EXPANDED_ROWS ? ' open' : ''}><summary>Start and end times of ${scope} faults</summary><div class="words">${table}</div></details>`;
}

interface Plot {
  readonly title: string;
  readonly detail: string;
  readonly series: Series;
  /** The scale and the result of the plot in words. */
  readonly summary: string;
}

function listPlots({ delivered, pending, undetected }: RunTrace, { rumors }: NetworkReport, isFiles: boolean): Plot[] {
  const [title, item] = isFiles ? ['downloads', 'Files'] : ['deliveries', 'Messages'];
  const plots: Plot[] = [];
  if (rumors > 0)
    plots.push(
      {
        title: `Completed ${title}`,
        detail: `${item} received, cumulative`,
        series: delivered,
        summary: `${formatNumber(delivered.last.value)} in total`,
      },
      {
        title: `Pending ${title}`,
        detail: `${item} that running nodes are missing, summed over the nodes`,
        series: pending,
        summary: summarizeBacklog(pending),
      },
    );
  if (undetected !== undefined)
    plots.push({
      title: 'Undetected failures',
      detail: 'Unreachable members that are listed as alive, summed over the nodes',
      series: undetected,
      summary: summarizeBacklog(undetected),
    });
  return plots;
}

/** Describes a count that should return to zero. */
function summarizeBacklog({ peaks, last }: Series): string {
  if (peaks.length === 0) return 'none at any time';
  const result = last.value === 0 ? `none after ${formatTime(last.at)}` : `${formatNumber(last.value)} at the end`;
  return `peak ${formatNumber(Math.max(...peaks))}, ${result}`;
}

function plotLane({ title, detail, series, summary }: Plot, shades: string, axis: TimeAxis): string {
  return laneMarkup('series', title, detail, `${shades}${axis.area(series)}${axis.label(summary, 0)}`);
}

function falseFailureLane({ membership }: NetworkReport, axis: TimeAxis): string {
  const times = membership?.falseFailureExamples.map(({ at }) => at) ?? [];
  const [first] = times;
  if (membership === undefined || first === undefined) return '';
  const shown = times.length < membership.falseFailures ? ` (the first ${times.length} are shown)` : '';
  const detail = `${formatCount(membership.falseFailures, 'report')} about reachable members${shown}`;
  const label = axis.label(formatPeriod(first, times.at(-1)), first, times.at(-1));
  return laneMarkup('degraded', 'False failures', detail, axis.marks(times) + label);
}
