// Evaluates shrinking on a mutant of the core: finds a random network that exposes the mutant, shrinks the network and
// validates the minimal reproduction. build.mjs bundles this file once per mutant.

import { Digest } from '../../../../src/testbed/engines/digest.js';
import { parseNetworkFile } from '../../../../src/testbed/network-file/network-file.js';
import { formatNetworkFile } from '../../../../src/testbed/network-file/write/network-file.js';
import { openNetwork } from '../../../../src/testbed/runner/open-network.js';
import { listEventTimes } from '../../../../src/testbed/runner/shrink/search.js';
import type { FailurePoint } from '../../../../src/testbed/runner/shrink/shrink.js';
import { type ScenarioSize, type ShrinkResult, shrink, sizeOf } from '../../../../src/testbed/runner/shrink/shrink.js';
import { runTrial } from '../../../../src/testbed/runner/shrink/trial.js';
import type { Scenario } from '../../../../src/testbed/scenario/scenario.js';
import { randomNetwork } from './random-network.js';

/** Maximum number of seeds to try when searching for a failing network. */
const MAX_SEEDS = 100;

/**
 * Wall-clock time limit for shrinking, in milliseconds. The limit can be generous because speed is evaluated
 * separately, by CPU time.
 */
const SHRINK_TIMEOUT_MS = 600_000;

/** Result of shrinking a failure that a mutant of the core causes. */
export interface Evaluation {
  /** Seed of the random network that exposed the mutant. */
  readonly seed: number;
  readonly before: ScenarioSize;
  readonly after: ScenarioSize;
  /** CPU time spent on shrinking, which approximates the wall-clock time on an idle machine. */
  readonly seconds: number;
  readonly trialCount: number;
  readonly failure: string;
  /** Contents of the minimal network file. */
  readonly file: string;
  /** Digests of two runs of the minimal network file. */
  readonly digests: readonly [string, string];
  /** Whether the minimal scenario passes with the mutant disabled. */
  readonly passesWithoutMutant: boolean;
  /** The time and cause of the failure, as reported by the shrinker. */
  readonly failurePoint: string;
  /** Number of timeline actions and messages between the reported time and the nearest activation of the mutant. */
  readonly eventDistance: number;
}

declare global {
  /** Called when the mutant is about to deviate from the correct behavior. Returns whether the mutant is enabled. */
  var shouldMutate: () => boolean;
}

/**
 * Finds and shrinks a random network that exposes the mutant in this bundle. Returns undefined if no network exposes
 * it.
 */
export async function evaluate(): Promise<Evaluation | undefined> {
  const found = await findFailing();
  if (found === undefined) return undefined;
  const { seed, scenario } = found;
  const before = process.cpuUsage();
  const signal = new AbortController().signal;
  setMutantEnabled(true);
  const result = (await shrink(scenario, {
    seed,
    invariants: true,
    timeoutMs: SHRINK_TIMEOUT_MS,
    signal,
    onTrial: () => {},
  })) as ShrinkResult;
  const { user, system } = process.cpuUsage(before);
  const file = formatNetworkFile(result.smallest.scenario);
  const reparsed = parseNetworkFile(file, 'minimal.yaml');
  const activations: number[] = [];
  const digests = [await digestOf(reparsed, activations), await digestOf(reparsed, activations)] as const;
  const { at, reason } = result.failurePoint as FailurePoint;
  setMutantEnabled(false);
  return {
    seed,
    before: sizeOf(result.original.scenario),
    after: sizeOf(reparsed),
    seconds: (user + system) / 1_000_000,
    trialCount: result.trialCount,
    failure: result.smallest.failure.description,
    file,
    digests,
    failurePoint: `at ${at} ms: ${reason}`,
    eventDistance: eventsBetween(reparsed, at, activations),
    passesWithoutMutant: (await runTrial(reparsed, { seed, invariants: true })) === undefined,
  };
}

/** Searches for a random scenario that fails with the mutant and passes without it. */
async function findFailing(): Promise<{ readonly seed: number; readonly scenario: Scenario } | undefined> {
  for (let seed = 1; seed <= MAX_SEEDS; seed++) {
    const scenario = parseNetworkFile(formatNetworkFile(randomNetwork(seed)), 'random.yaml');
    const fails = async (isEnabled: boolean) => {
      setMutantEnabled(isEnabled);
      return (await runTrial(scenario, { seed, invariants: true })) !== undefined;
    };
    if ((await fails(true)) && !(await fails(false))) return { seed, scenario };
  }
  return undefined;
}

function setMutantEnabled(isEnabled: boolean): void {
  globalThis.shouldMutate = () => isEnabled;
}

/**
 * Runs a scenario with the mutant enabled and returns the digest. Appends the time of each activation of the mutant to
 * `activations`, in milliseconds since the end of the warm-up.
 */
async function digestOf(scenario: Scenario, activations: number[]): Promise<string> {
  const digest = new Digest();
  let now = (): number => 0;
  globalThis.shouldMutate = () => activations.push(now() - scenario.warmUp) > 0;
  const network = await openNetwork(scenario, { audit: { invariants: true, digest } });
  now = () => network.engine.time.now;
  try {
    await network.run();
    return digest.hex();
  } finally {
    await network.close();
  }
}

/** Counts the timeline actions and messages between `failurePoint` and the nearest time in `others`. */
function eventsBetween(scenario: Scenario, failurePoint: number, others: readonly number[]): number {
  const times = listEventTimes(scenario);
  const indexAt = (at: number): number => times.filter((time) => time <= at).length;
  return Math.min(...others.map((other) => Math.abs(indexAt(other) - indexAt(failurePoint))));
}
