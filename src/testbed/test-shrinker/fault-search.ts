// Searches for the random faults that a failing test needs, by running its command with fewer and fewer of them.

import { ErrorWithHint } from '../../text/error-with-hint.js';
import { shrinkList } from '../runner/shrink/search.js';
import { formatFaultSelection } from '../server/fault-selection.js';
import { withSelection } from './command-line.js';
import { countFailedTests, isSameTestFailure, type TestFailure } from './test-failure.js';
import type { InjectedFault, TestRun } from './test-run.js';

/** The time limit of a later run is this multiple of the first run's duration, plus a margin for a busy machine. */
const RUN_TIME_FACTOR = 5;
const RUN_TIME_MARGIN_MS = 10_000;
const MAX_OUTPUT_LINES = 20;

export type FailedRun = TestRun & { readonly failure: TestFailure };

interface FaultSearchOptions {
  readonly maxRuns: number;
  /** Stops the search, which then keeps the best run so far. */
  readonly signal: AbortSignal;
  /** Runs a command, and returns undefined if the signal has stopped it. */
  run(command: string, signal: AbortSignal): Promise<TestRun | undefined>;
  /** Receives the outcome of each run, in words. */
  onRun(search: FaultSearch, faultCount: number, outcome: string): void;
}

/**
 * Returns the first run of a command if it can be shrunk.
 *
 * @throws Error if the command passes, fails in several tests or has no random faults.
 */
export function checkFirstRun(run: TestRun): FailedRun {
  const { failure, faults, networks, output } = run;
  if (failure === undefined)
    throw new Error(
      'nothing to shrink: the command passes; use the replay command from the report of a failed test, with the same environment variables',
    );
  const failedCount = countFailedTests(output);
  if (failedCount > 1)
    throw new Error(`cannot shrink ${failedCount} failed tests at once; use the replay command of one of them`);
  if (faults.length > 0) return { ...run, failure };
  const reason = networks.length === 0 ? 'before it starts a network' : 'before any random fault is injected';
  throw new ErrorWithHint(
    `nothing to shrink: the command fails ${reason}; its last output is:`,
    output.trimEnd().split('\n').slice(-MAX_OUTPUT_LINES).join('\n'),
  );
}

/** Tracks the run with the fewest faults that fails in the same way as the original run. */
export class FaultSearch {
  best: FailedRun;
  /** Number of finished runs, including the original run. */
  runCount = 1;
  /** Number of runs that exceeded their time limit. They do not count as failures. */
  timeoutCount = 0;
  /** False if the search has skipped a candidate because of `maxRuns` or the signal. */
  isComplete = true;
  /** False if a network runs in real time, or if the same faults have led to different runs. */
  isDeterministic: boolean;
  /** The selections with which the test does not fail in the same way. */
  private readonly rejected = new Set<string>();

  constructor(
    readonly original: FailedRun,
    private readonly options: FaultSearchOptions,
  ) {
    this.best = original;
    this.isDeterministic = original.networks.every(({ isVirtual }) => isVirtual);
  }

  /** Removes faults until each remaining fault is needed. Throws Error if the failure cannot be reproduced. */
  async shrink(): Promise<void> {
    const { original } = this;
    const repeated = await this.confirm();
    const listDigests = ({ digests }: TestRun) => String(digests.map(({ digest }) => digest).sort());
    if (repeated !== undefined && listDigests(repeated) !== listDigests(original)) this.isDeterministic = false;
    await this.tryFaults([]);
    // Repeat until a pass removes nothing, because removing one fault can make another fault unnecessary.
    for (let before: FailedRun | undefined; before !== this.best;) {
      before = this.best;
      // Late faults go first, because their removal leaves more of the run unchanged.
      await shrinkList(before.faults.toReversed(), (retained) => this.tryFaults(retained));
    }
    if (!this.isDeterministic && this.best !== original) await this.confirm();
  }

  /** Returns the command that injects only the given faults. */
  commandFor(faults: readonly InjectedFault[]): string {
    // List every network, even if it had no faults in the original run. The original command may have disabled them
    // with its own selection, and a network that is not listed would get all its random faults back.
    const selection = new Map(this.original.networks.map(({ network }) => [network, new Set<string>()]));
    for (const { network, id } of faults) selection.get(network)?.add(id);
    return withSelection(this.original.command, formatFaultSelection(selection));
  }

  /** Repeats the best run, and returns the repetition unless the search has stopped. */
  private async confirm(): Promise<TestRun | undefined> {
    const { faults, failure } = this.best;
    const result = await this.run(faults);
    if (result === undefined || result.isSame) return result?.run;
    if (result.run !== undefined && usesOtherSeeds(result.run, this.original))
      throw new Error(
        'cannot reproduce the failure: the command uses a new seed each time; use the replay command from the report of the failed test, which fixes the seed',
      );
    const command = this.best === this.original ? this.original.command : this.commandFor(faults);
    throw new ErrorWithHint(
      `cannot reproduce the failure: the test failed with "${failure.message}", but with the same faults it then ${result.outcome}`,
      [
        `The command was: ${command}`,
        'Shrinking needs a replay command with a fixed seed, and a test that depends only on that seed. Use the emulated',
        'engine, and see "Check a replay" in docs/guides/test-suites.md.',
      ].join('\n'),
    );
  }

  /** Reports whether the test still fails with only these faults, and keeps the run in that case. */
  private async tryFaults(retained: readonly InjectedFault[]): Promise<boolean> {
    // `retained` can name faults that the best run never injected, because the test failed before they were due. Ignore
    // those faults. If all the injected faults are retained, there is nothing new to try.
    const keys = new Set(retained.map(keyOf));
    const faults = this.best.faults.filter((fault) => keys.has(keyOf(fault)));
    if (faults.length === this.best.faults.length) return true;
    const command = this.commandFor(faults);
    if (this.rejected.has(command)) return false;
    const result = await this.run(faults);
    if (result?.isSame === true) this.best = result.run as FailedRun;
    else this.rejected.add(command);
    return result?.isSame === true;
  }

  /** Runs the test with the given faults. Returns undefined if the search has stopped. */
  private async run(
    faults: readonly InjectedFault[],
  ): Promise<{ run: TestRun | undefined; isSame: boolean; outcome: string } | undefined> {
    const { maxRuns, signal } = this.options;
    const limit = AbortSignal.timeout(Math.ceil(RUN_TIME_FACTOR * this.original.durationMs + RUN_TIME_MARGIN_MS));
    const mayRun = this.runCount < maxRuns && !signal.aborted;
    const run = mayRun ? await this.options.run(this.commandFor(faults), AbortSignal.any([signal, limit])) : undefined;
    if (run === undefined && (!mayRun || !limit.aborted)) {
      this.isComplete = false;
      return undefined;
    }
    this.runCount++;
    if (run === undefined) this.timeoutCount++;
    const difference = this.describeDifference(run, faults);
    const outcome = difference ?? `failed ${describeSameness(this.original.failure)}`;
    this.options.onRun(this, faults.length, outcome);
    return { run, isSame: difference === undefined, outcome };
  }

  private describeDifference(run: TestRun | undefined, selected: readonly InjectedFault[]): string | undefined {
    if (run === undefined) return 'did not finish in time';
    const { failure, faults } = run;
    if (failure === undefined) return 'passed';
    if (!isSameTestFailure(failure, this.original.failure))
      return failure.isUnrecognized ? 'failed with different output' : `failed differently: ${failure.message}`;
    const keys = new Set(selected.map(keyOf));
    return faults.every((fault) => keys.has(keyOf(fault)))
      ? undefined
      : 'failed in another network or with another seed';
  }
}

/** Returns what another run has in common with a failure if `isSameTestFailure` accepts that run. */
export function describeSameness({ isUnrecognized }: TestFailure): string {
  return isUnrecognized ? 'with the same output' : 'in the same way';
}

/** Reports whether a run has started other networks instead of those into which the original run injected faults. */
function usesOtherSeeds(run: TestRun, original: TestRun): boolean {
  const isMissingFrom = ({ networks }: TestRun, key: string) => !networks.some(({ network }) => network === key);
  return (
    original.faults.some(({ network }) => isMissingFrom(run, network)) &&
    run.networks.some(({ network }) => isMissingFrom(original, network))
  );
}

function keyOf({ network, id }: InjectedFault): string {
  return `${network}:${id}`;
}
