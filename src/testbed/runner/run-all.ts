// Runs a scenario several times, with consecutive seeds by default, and summarizes the results.
import { Digest } from '../engines/digest.js';
import type { RunObserverFactory } from '../engines/network-observer.js';
import type { ProgramPool } from '../launchers/stdio/program-pool.js';
import type { StepLog } from '../launchers/stdio/step-log.js';
import { passRateOf, type ScenarioRun, type ScenarioRuns, summarize } from '../report/results.js';
import { needsRecipe } from '../scenario/programs/external-program.js';
import type { Scenario } from '../scenario/scenario.js';
import type { EngineKind } from '../scenario/scenario-node.js';
import type { BuildProgress } from '../scenario/topology/incremental.js';
import { openNetwork, withBuiltPrograms, withProgramPool } from './open-network.js';
import type { RunProgress, ScenarioRunner } from './scenario-runner.js';

interface RunAllOptions {
  readonly engine: EngineKind;
  /** Seed of the first run. Each subsequent run increments the seed unless `sameSeed` is set. */
  readonly seed: number;
  readonly sameSeed?: boolean;
  readonly runs: number;
  /** Returns the factories for the observers of a run's datagrams and events. Runs are numbered from 0. */
  readonly observersOf?: (number: number) => readonly RunObserverFactory[];
  /** Whether to compute a digest of each run. */
  readonly digest?: boolean;
  /** Whether to check invariants after every step of every node. */
  readonly invariants?: boolean;
  /** Whether the reports include the metrics of the topology, which are slow to compute. */
  readonly shouldMeasureGraph?: boolean;
  /** Whether the first run records its trace, for the timeline of the HTML report. */
  readonly shouldRecordTrace?: boolean;
  readonly signal?: AbortSignal;
  /** Called with the progress of a run's setup. */
  readonly onSetUpProgress?: (run: number, progress: BuildProgress) => void;
  /** Called with the elapsed part of a run's warm-up, in milliseconds. */
  readonly onWarmUpProgress?: (run: number, ms: number) => void;
  readonly onProgress?: (run: number, progress: RunProgress) => void;
  /** Called at the end of a run, before its network is closed. */
  readonly onRunEnd?: (network: ScenarioRunner, run: ScenarioRun) => void;
}

/**
 * Runs a scenario repeatedly and summarizes the runs. Propagates errors from `openNetwork` and `ScenarioRunner.run`.
 */
export async function runScenarioRepeatedly(scenario: Scenario, options: RunAllOptions): Promise<ScenarioRuns> {
  return summarizeRuns(options.engine, await runWithPrograms(scenario, options));
}

/** Computes the pass rate and the summary of at least one run. */
export function summarizeRuns(engine: EngineKind, finished: readonly ScenarioRun[]): ScenarioRuns {
  const runs = finished as ScenarioRuns['runs'];
  return { engine, runs, passRate: passRateOf(runs.map(({ result }) => result.outcome)), summary: summarize(runs) };
}

/** Executes all runs. External programs are built only once, and emulated runs reuse their processes if possible. */
function runWithPrograms(scenario: Scenario, options: RunAllOptions): Promise<readonly ScenarioRun[]> {
  const { programs } = scenario;
  if (options.engine === 'emulated')
    return withProgramPool([scenario], (programPool) => runEach(scenario, options, programPool));
  if (options.runs === 1 || !programs.some(({ program }) => program.build.length > 0 || needsRecipe(program)))
    return runEach(scenario, options);
  return withBuiltPrograms(programs, options.signal, (built) => runEach({ ...scenario, programs: built }, options));
}

async function runEach(
  scenario: Scenario,
  options: RunAllOptions,
  programStarter?: ProgramPool,
): Promise<readonly ScenarioRun[]> {
  const runs: ScenarioRun[] = [];
  const isRepeated = programStarter !== undefined && options.sameSeed === true;
  let first: StepLog | undefined;
  for (let number = 0; number < options.runs; number++) {
    const stepLog = isRepeated ? new (await import('../launchers/stdio/step-log.js')).StepLog(first) : undefined;
    first ??= stepLog; // If the runs share a seed, external programs must behave exactly as they did in the first run.
    runs.push(await runOne(scenario, options, number, { programStarter, stepLog }));
  }
  return runs;
}

async function runOne(
  scenario: Scenario,
  options: RunAllOptions,
  number: number,
  {
    programStarter,
    stepLog,
  }: { readonly programStarter: ProgramPool | undefined; readonly stepLog: StepLog | undefined },
): Promise<ScenarioRun> {
  const startedAt = performance.now();
  const seed = options.sameSeed === true ? options.seed : options.seed + number;
  const { engine, signal, onProgress } = options;
  const digest = options.digest === true ? new Digest() : undefined;
  const invariants = options.invariants === true;
  const audit =
    digest !== undefined || stepLog !== undefined || invariants
      ? { digest, stepObserver: stepLog, invariants }
      : undefined;
  const setUp = { signal, onProgress: (progress: BuildProgress) => options.onSetUpProgress?.(number, progress) };
  const observers = options.observersOf?.(number);
  const network = await openNetwork(scenario, {
    engine,
    seed,
    shouldCountPackets: false,
    audit,
    programStarter,
    observers,
    setUp,
  });
  network.recordsTrace = options.shouldRecordTrace === true && number === 0;
  try {
    const outcome = await network.run(
      signal,
      (progress) => onProgress?.(number, progress),
      (ms) => options.onWarmUpProgress?.(number, ms),
    );
    const seconds = (performance.now() - startedAt) / 1_000;
    const report = { ...outcome.report, ...(options.shouldMeasureGraph === true && { graph: network.measureGraph() }) };
    const run = { seed, ...outcome, report, seconds, ...(digest !== undefined && { digest: digest.hex() }) };
    options.onRunEnd?.(network, run);
    return run;
  } finally {
    await network.close();
  }
}
