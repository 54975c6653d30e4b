import { Digest } from '../../../src/testbed/engines/digest.js';
import { openNetwork } from '../../../src/testbed/runner/open-network.js';
import { timesOf } from '../../../src/testbed/runner/shrink/search.js';
import type { FailurePoint } from '../../../src/testbed/runner/shrink/shrink.js';
import { type ScenarioSize, type ShrinkResult, shrink, sizeOf } from '../../../src/testbed/runner/shrink/shrink.js';
import { runTrial } from '../../../src/testbed/runner/shrink/trial.js';
import type { Scenario } from '../../../src/testbed/scenario/scenario.js';
import { parseNetworkFile } from '../../../src/testbed/scenario/yaml/network-file.js';
import { formatNetworkFile } from '../../../src/testbed/scenario/yaml/write/network-file.js';
import { randomNetwork } from './random-network.js';

/** Seeds that are tried until one fails. */
const MOST_SEEDS = 100;

/** ms. What counts is the time of the processor, which others may use as well. */
const LONGEST_SEARCH = 600_000;

/** What became of one planted fault. */
export interface Proof {
  /** Of the random network that found the fault. */
  readonly seed: number;
  readonly before: ScenarioSize;
  readonly after: ScenarioSize;
  /** Of the processor: on an idle machine it took as long. */
  readonly seconds: number;
  readonly played: number;
  readonly failure: string;
  /** The new network file. */
  readonly file: string;
  /** Of two runs of the new file. */
  readonly digests: readonly [string, string];
  /** Whether correct nodes keep what the new file asserts. */
  readonly isKeptByCorrectNodes: boolean;
  /** The moment that was named, in words. */
  readonly moment: string;
  /** How many steps and messages lie between that moment and the nearest act of the fault. */
  readonly eventsApart: number;
}

declare global {
  /** Called where a planted fault is about to act. Returns whether it does. */
  var plantedFault: () => boolean;
}

/** Finds a random network in which the fault shows that is planted in this program, and shrinks it. Undefined: none showed it. */
export async function prove(): Promise<Proof | undefined> {
  const found = await findFailing();
  if (found === undefined) return undefined;
  const { seed, scenario } = found;
  const before = process.cpuUsage();
  const signal = new AbortController().signal;
  plant(true);
  const result = (await shrink(scenario, {
    seed,
    invariants: true,
    timeoutMs: LONGEST_SEARCH,
    signal,
    onTrial: () => {},
  })) as ShrinkResult;
  const { user, system } = process.cpuUsage(before);
  const file = formatNetworkFile(result.smallest.scenario);
  const again = parseNetworkFile(file, 'minimal.yaml');
  const acts: number[] = [];
  const digests = [await digestOf(again, acts), await digestOf(again, acts)] as const;
  const { at, reason } = result.failurePoint as FailurePoint;
  plant(false);
  return {
    seed,
    before: sizeOf(result.original.scenario),
    after: sizeOf(again),
    seconds: (user + system) / 1_000_000,
    played: result.trialCount,
    failure: result.smallest.failure.description,
    file,
    digests,
    moment: `at ${at} ms: ${reason}`,
    eventsApart: eventsBetween(again, at, acts),
    isKeptByCorrectNodes: (await runTrial(again, { seed, invariants: true })) === undefined,
  };
}

/** A random network file that correct nodes keep, and those with the fault do not. */
async function findFailing(): Promise<{ readonly seed: number; readonly scenario: Scenario } | undefined> {
  for (let seed = 1; seed <= MOST_SEEDS; seed++) {
    const scenario = parseNetworkFile(formatNetworkFile(randomNetwork(seed)), 'random.yaml');
    const fails = async (isPlanted: boolean) => {
      plant(isPlanted);
      return (await runTrial(scenario, { seed, invariants: true })) !== undefined;
    };
    if ((await fails(true)) && !(await fails(false))) return { seed, scenario };
  }
  return undefined;
}

function plant(isPlanted: boolean): void {
  globalThis.plantedFault = () => isPlanted;
}

/** `acts`: gets the ms since the end of the warm-up at which the fault acts. */
async function digestOf(scenario: Scenario, acts: number[]): Promise<string> {
  const digest = new Digest();
  let now = (): number => 0;
  globalThis.plantedFault = () => acts.push(now() - scenario.warmUp) > 0;
  const network = await openNetwork(scenario, { audit: { invariants: true, digest } });
  now = () => network.engine.time.now;
  try {
    await network.run();
    return digest.hex();
  } finally {
    await network.close();
  }
}

/** The steps and messages between a moment and the nearest of some others. */
function eventsBetween(scenario: Scenario, moment: number, others: readonly number[]): number {
  const times = timesOf(scenario);
  const placeOf = (at: number): number => times.filter((time) => time <= at).length;
  return Math.min(...others.map((other) => Math.abs(placeOf(other) - placeOf(moment))));
}
