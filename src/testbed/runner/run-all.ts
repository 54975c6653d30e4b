// Plays a scenario as often as it is asked for, each run with its own seed, and sums the runs up.
import { Digest } from '../engines/digest.js';
import type { RunObserverFactory } from '../engines/network-observer.js';
import type { ProgramPool } from '../external/stdio/program-pool.js';
import type { TurnLog } from '../external/stdio/turn-log.js';
import { passRateOf, type ScenarioRun, type ScenarioRuns, summarize } from '../report/results.js';
import type { AssertionResult } from '../scenario/assertion.js';
import { needsRecipe } from '../scenario/programs/external-program.js';
import type { Scenario } from '../scenario/scenario.js';
import type { EngineKind } from '../scenario/scenario-node.js';
import type { BuildProgress } from '../scenario/topology/incremental.js';
import type { Network, RunProgress } from './network.js';
import { openNetwork, withBuiltPrograms, withProgramPool } from './open-network.js';

interface RunAllOptions {
  readonly engine: EngineKind;
  /** Of the first run. Each further run has the next seed, unless `sameSeed`. */
  readonly seed: number;
  readonly sameSeed?: boolean;
  readonly runs: number;
  /** Creates what observes the datagrams and events of a run. `number`: from 0. */
  readonly observersOf?: (number: number) => readonly RunObserverFactory[];
  /** A digest of each run. */
  readonly digest?: boolean;
  /** Invariants are checked after every step of every node. */
  readonly invariants?: boolean;
  readonly signal?: AbortSignal;
  /** Called with the progress of a run's set-up. */
  readonly onSetUpProgress?: (run: number, progress: BuildProgress) => void;
  readonly onProgress?: (run: number, progress: RunProgress) => void;
  /** Called at the end of a run, before its network is closed. */
  readonly onRunEnd?: (network: Network, run: ScenarioRun) => void;
}

/** Runs a scenario several times. Throws what openNetwork and Network.run throw. */
export async function runAll(scenario: Scenario, options: RunAllOptions): Promise<ScenarioRuns> {
  const runs = (await runWithPrograms(scenario, options)) as ScenarioRuns['runs'];
  const rate = passRateOf(runs.map(({ result }) => result.outcome));
  return { engine: options.engine, runs, passRate: rate, summary: summarize(runs) };
}

/** Builds external programs once for all runs, and starts those of emulated nodes no more often than necessary. */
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
  let first: TurnLog | undefined;
  for (let number = 0; number < options.runs; number++) {
    const turns = isRepeated ? new (await import('../external/stdio/turn-log.js')).TurnLog(first) : undefined;
    first ??= turns; // with the same seed the programs are to do the same again
    runs.push(await runOne(scenario, options, number, { programStarter, turns }));
  }
  return runs;
}

async function runOne(
  scenario: Scenario,
  options: RunAllOptions,
  number: number,
  { programStarter, turns }: { readonly programStarter: ProgramPool | undefined; readonly turns: TurnLog | undefined },
): Promise<ScenarioRun> {
  const startedAt = performance.now();
  const seed = options.sameSeed === true ? options.seed : options.seed + number;
  const { engine, signal, onProgress } = options;
  const digest = options.digest === true ? new Digest() : undefined;
  const invariants = options.invariants === true;
  const audit =
    digest !== undefined || turns !== undefined || invariants ? { digest, stepObserver: turns, invariants } : undefined;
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
  try {
    const outcome = await network.run(signal, (progress) => onProgress?.(number, progress));
    const seconds = (performance.now() - startedAt) / 1_000;
    const run = { seed, ...outcome, seconds, ...(digest !== undefined && { digest: digest.hex() }) };
    options.onRunEnd?.(network, run);
    return run;
  } finally {
    await network.close();
  }
}

/** An assertion that some runs have broken. */
interface BrokenAssertion {
  readonly assertion: string;
  readonly first: FailedRun;
  readonly failed: readonly FailedRun[];
}

type FailedRun = Pick<AssertionResult, 'measured'> & Pick<ScenarioRun, 'seed'>;

export function brokenAssertions(
  runs: readonly Pick<ScenarioRun, 'seed' | 'assertionResults'>[],
): readonly BrokenAssertion[] {
  return (runs[0]?.assertionResults ?? []).flatMap(({ assertion }, at) => {
    const failed = runs.flatMap(({ seed, assertionResults }) => {
      const { passed = true, measured = '' } = assertionResults[at] ?? {};
      return passed ? [] : [{ seed, measured }];
    });
    return failed[0] === undefined ? [] : [{ assertion, first: failed[0], failed }];
  });
}
