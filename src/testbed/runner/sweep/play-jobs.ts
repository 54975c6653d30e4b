// Plays the runs of a sweep, each in this process or in others that are started again where they die.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { numberOf, summarizeMeasures } from '../../report/results.js';
import { SWEEP_MEASURES, type SweepRun } from '../../report/sweep/measures.js';
import type { Scenario } from '../../scenario/scenario.js';
import type { EngineKind } from '../../scenario/scenario-node.js';
import { runAll } from '../run-all.js';
import type { PlannedRun } from './sweep-directory.js';

/** Plays runs, one after another. */
export interface RunPlayer {
  readonly play: (run: PlannedRun) => Promise<SweepRun>;
  /** Ends it at once, whatever it plays. */
  readonly close: () => void;
}

/** Runs of one combination that are played one after another. Each is over when the next one is asked for. */
export type SweepJob = Iterable<PlannedRun>;

interface PlayJobsOptions {
  /** Whether a run is still to be played when its turn comes. */
  readonly isNeeded: (run: PlannedRun) => boolean;
  readonly onRunEnd: (run: PlannedRun, finished: SweepRun) => void;
  /** Called for a run that could not be played. The others are played all the same. */
  readonly onError: (run: PlannedRun, error: Error) => void;
  readonly signal: AbortSignal;
}

/** Plays all jobs, each player one at a time. Returns early once the signal is aborted; throws the first error of `onRunEnd`. */
export async function playJobs(
  jobs: readonly SweepJob[],
  players: readonly RunPlayer[],
  options: PlayJobsOptions,
): Promise<void> {
  const { isNeeded, onRunEnd, onError } = options;
  const failure = new AbortController();
  const signal = AbortSignal.any([options.signal, failure.signal]);
  const waiting = jobs.values(); // each player takes the next one
  const playNext = async (player: RunPlayer): Promise<void> => {
    for (const job of waiting)
      for (const run of job) {
        if (signal.aborted) return;
        if (!isNeeded(run)) continue;
        const finished = await player.play(run).catch((error: Error) => error);
        if (!(finished instanceof Error)) onRunEnd(run, finished);
        else if (!signal.aborted) onError(run, finished);
      }
  };
  await Promise.all(players.map(playNext)).finally(() => failure.abort());
}

/** A run as a worker gets it. */
export interface SweepRunRequest {
  readonly scenario: Scenario;
  readonly engine: EngineKind;
  readonly seed: number;
}

/** Plays one run of a sweep. Throws what openNetwork and Network.run throw. */
export async function playRun({ scenario, engine, seed }: SweepRunRequest, signal?: AbortSignal): Promise<SweepRun> {
  const { runs } = await runAll(scenario, { engine, seed, runs: 1, ...(signal !== undefined && { signal }) });
  const { report, assertionResults, result } = runs[0];
  const broken = assertionResults.filter(({ passed }) => !passed).map(({ assertion }) => assertion);
  const measures = SWEEP_MEASURES.map(({ column, number }) => [column, numberOf(report, number)]);
  const recorded = Object.entries(summarizeMeasures([{ report }])).flatMap(([name, over]) =>
    (['mean', 'variance'] as const).map((part) => [`${columnOf(name)}_${part}`, over?.[part]]),
  );
  return {
    seed,
    outcome: result.outcome,
    failures: [...result.failures, ...broken],
    metrics: Object.fromEntries([...measures, ...recorded]) as SweepRun['metrics'],
  };
}

/** What a process answers to a SweepRunRequest. */
type RunAnswer = { readonly finished: SweepRun } | { readonly error: string };

/** Answers the requests of another process until that one is gone. */
export function runSweepWorker(): Promise<never> {
  process.on('SIGTERM', () => {}); // a scheduler sends it to all processes, and the other one decides
  process.once('disconnect', () => process.exit());
  const answer = (text: RunAnswer): unknown => process.send?.(text, undefined, {}, () => {}); // when nobody reads it any more, this process ends
  process.on('message', (request: SweepRunRequest) => {
    playRun(request).then(
      (finished) => answer({ finished }),
      (error: Error) => answer({ error: error.message }),
    );
  });
  return new Promise(() => {});
}

/**
 * Plays runs in a process of its own, which ends with this one. (In threads, an endless loop in a user's strategy would not be found: only the first thread of a process
 * is watched.) Where the system kills it, for want of memory, the next run gets another one. `program`: the built program, which can run as a worker.
 */
export function processPlayer(program: string, requestOf: (run: PlannedRun) => SweepRunRequest): RunPlayer {
  let worker = startWorker(program);
  return {
    play: async (run) => {
      if (worker.ended.signal.aborted) worker = startWorker(program);
      const answer = await ask(worker, requestOf(run));
      if ('error' in answer) throw new Error(answer.error);
      return answer.finished;
    },
    close: () => void worker.child.kill('SIGKILL'),
  };
}

interface Worker {
  readonly child: ChildProcess;
  /** Aborted by the end of the process: nothing answers any more. */
  readonly ended: AbortController;
}

function startWorker(program: string): Worker {
  // Detached, for Ctrl-C is for this process, which saves the runs first.
  const child = fork(program, ['network', 'sweep-worker'], {
    detached: true,
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const ended = new AbortController();
  for (const event of ['exit', 'error']) child.once(event, () => ended.abort());
  return { child, ended };
}

async function ask({ child, ended }: Worker, request: SweepRunRequest): Promise<RunAnswer> {
  const answered = once(child, 'message', { signal: ended.signal });
  child.send(request, () => {}); // one that cannot be sent has no answer: the process has ended
  try {
    return ((await answered) as [RunAnswer])[0];
  } catch (error) {
    throw ended.signal.aborted ? new Error('the worker process exited', { cause: error }) : error;
  }
}

/** Errors after which a combination is given up if none of its runs was ever played: its strategy has a mistake, or it needs more memory than there is. */
const MOST_ERRORS = 3;

/** The errors of runs that could not be played, or whose process was killed. The other runs do not suffer from them. */
export class RunErrors {
  count = 0;
  first: { readonly run: PlannedRun; readonly error: Error } | undefined;
  /** By combination. */
  private readonly counts = new Map<number, number>();
  /** Combinations of which a run was played. */
  private readonly playable = new Set<number>();

  add(run: PlannedRun, error: Error): void {
    this.count++;
    this.first ??= { run, error };
    this.counts.set(run.combination, (this.counts.get(run.combination) ?? 0) + 1);
  }

  onPlayed({ combination }: PlannedRun): void {
    this.playable.add(combination);
  }

  isGivenUp({ combination }: PlannedRun): boolean {
    return (this.counts.get(combination) ?? 0) >= MOST_ERRORS && !this.playable.has(combination);
  }
}

/** Of a measure that a strategy records. The table of medians has a column as `residue_mean` for each of the sweep's own, too. */
function columnOf(name: string): string {
  return SWEEP_MEASURES.some(({ column }) => column === name.replace(/^(recorded_)+/, '')) ? `recorded_${name}` : name;
}
