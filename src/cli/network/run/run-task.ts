// The part of `peerster network run` that can execute in a worker process: the runs themselves, and the collection of
// the data that the output files need from a live network.
import { join } from 'node:path';
import type { RunObserverFactory } from '../../../testbed/engines/network-observer.js';
import type { CustomMetricSample } from '../../../testbed/recording/custom-metrics.js';
import { type ChartData, collectChartData } from '../../../testbed/report/chart-data.js';
import { deliveryCsvRows } from '../../../testbed/report/exports.js';
import type { ScenarioRun } from '../../../testbed/report/results.js';
import { runScenarioRepeatedly } from '../../../testbed/runner/run-all.js';
import type { RunProgress } from '../../../testbed/runner/scenario-runner.js';
import type { Task, TaskContext } from '../../../testbed/runner/workers/worker-process.js';
import { formatCount, formatElapsed } from '../../../text/format.js';
import { formatRounded } from '../../output/format-values.js';
import { type ResolvedRunFlags, toFileName } from '../run-flags.js';
import type { ScenarioVariant } from '../scenario-variants.js';

/** Consecutive runs of one variant. */
export interface RunRequest extends ScenarioVariant {
  readonly flags: ResolvedRunFlags;
  /** Zero-based number of the first run. */
  readonly first: number;
  readonly count: number;
  /** Whether this is the first variant, whose first run writes the header of the --deliveries file. */
  readonly isFirstVariant: boolean;
}

/** A finished run and its data for the output files that were requested. */
export interface RunOutput {
  readonly run: ScenarioRun;
  /** Present only for a variant's first run. */
  readonly chartData: ChartData | undefined;
  readonly deliveriesCsv: string;
  readonly samples: readonly CustomMetricSample[];
}

/** Executes runs in any process. */
export const RUN_TASK: Task<RunRequest, readonly RunOutput[]> = {
  name: 'run',
  async execute(request, context) {
    const outputs: RunOutput[] = [];
    await executeRuns(request, context, (output) => outputs.push(output));
    return outputs;
  },
};

/** Executes runs one after another, and calls `onRunEnd` after each. */
export async function executeRuns(
  request: RunRequest,
  { signal, onProgress }: TaskContext,
  onRunEnd: (output: RunOutput) => void,
): Promise<void> {
  const { title, scenario, flags, first, count, isFirstVariant } = request;
  const { compare, sameSeed } = flags;
  const subject = compare === undefined ? scenario.name : `${scenario.name} (${title})`;
  const show = (offset: number, describe: () => string): void =>
    onProgress(
      () => `${subject}${flags.runs === 1 ? '' : `, run ${first + offset + 1} of ${flags.runs}`}: ${describe()}`,
    );
  const capturesOf = await loadCaptures(request);
  let next = first;
  await runScenarioRepeatedly(scenario, {
    ...flags,
    seed: sameSeed ? flags.seed : flags.seed + first,
    runs: count,
    shouldMeasureGraph: flags.json === true || flags.html !== undefined,
    shouldRecordTrace: flags.html !== undefined && first === 0,
    signal,
    observersOf: (offset) => capturesOf(first + offset),
    onSetUpProgress: (offset, progress) =>
      show(
        offset,
        () =>
          `building ${formatRounded(scenario.nodes.length)} nodes (${formatRounded(progress.count)} ${progress.unit} processed)`,
      ),
    onWarmUpProgress: (offset, ms) =>
      show(offset, () => `warming up, ${formatRounded(ms)} of ${formatRounded(scenario.warmUp)} ms`),
    onProgress: (offset, progress) => show(offset, () => formatProgress(progress)),
    onRunEnd: (network, run) => {
      const isFirst = next++ === 0;
      const rows = flags.deliveries === undefined ? [] : deliveryCsvRows(network, run, isFirst && isFirstVariant);
      onRunEnd({
        run,
        chartData: flags.html !== undefined && isFirst ? collectChartData(network) : undefined,
        deliveriesCsv: [...rows].join(''),
        samples: flags.customMetrics === undefined ? [] : network.recorder.customMetrics.samples(),
      });
    },
  });
}

function formatProgress({ ms, limit, rumors, deliveries }: RunProgress): string {
  return `${formatCount(rumors, 'rumor')}, ${formatCount(deliveries, 'delivery', 'deliveries')} at ${formatElapsed(ms)} (limit: ${formatElapsed(limit)})`;
}

/** Returns a function that creates the packet captures of a run, given the zero-based run number. */
async function loadCaptures({ title, scenario, flags }: RunRequest): Promise<(run: number) => RunObserverFactory[]> {
  const { pcap: directory = scenario.pcap, compare, seed, runs } = flags;
  if (directory === undefined) return () => [];
  const { TrafficCapture } = await import('../../../testbed/recording/capture/traffic-capture.js');
  // File names are derived from the seeds, which are the same for all strategies, so each strategy needs a
  // subdirectory.
  const path = compare === undefined ? directory : join(directory, encodeURIComponent(title));
  return (run) => {
    const file = `${toFileName(scenario.name)}-${seed}${runs > 1 ? `-run${run + 1}` : ''}`;
    return [(observed) => new TrafficCapture(path, file, observed)];
  };
}
