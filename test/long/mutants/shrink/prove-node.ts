// Evaluates shrinking on a buggy stdio node: finds a failing run, shrinks it and validates the minimal reproduction.

import { parseNetworkFile } from '../../../../src/testbed/network-file/network-file.js';
import { formatNetworkFile } from '../../../../src/testbed/network-file/write/network-file.js';
import { runScenarioRepeatedly } from '../../../../src/testbed/runner/run-all.js';
import { type Counterexample, renderCounterexample } from '../../../../src/testbed/runner/shrink/counterexample.js';
import { shrink, sizeOf } from '../../../../src/testbed/runner/shrink/shrink.js';

/** Maximum number of seeds to try when searching for a failing run. */
const MAX_SEEDS = 3;
/** Time limit for shrinking, in milliseconds. */
const SHRINK_TIMEOUT_MS = 60_000;
/** Number of times that each minimal reproduction is replayed. */
const REPLAYS = 4;

/**
 * A six-node network with packet loss, a partition and a crash. Correct nodes deliver every message in this network.
 */
const NETWORK = `
nodes: 6
topology: regular:3
links: { delay: 10-40 ms, loss: 10% }
workload: { every: 250 ms, messages: 24 }
timeline:
  - { at: 1 s, partition: [[n1, n2], '*'], for: 2 s }
  - { at: 3500 ms, crash: n3 }
  - { at: 4500 ms, restart: n3, memory: lost }
end: 20 s
assert: [inOrder, noneLost]
`;

/** Result of shrinking a failure that a mutant of a stdio node causes. */
export interface NodeEvaluation {
  readonly seed: number;
  readonly nodes: number;
  /** Number of timeline actions, such as faults and crashes, in the minimal scenario. */
  readonly steps: number;
  readonly messages: number;
  readonly trialCount: number;
  readonly seconds: number;
  readonly failure: string;
  readonly counterexample: Counterexample | undefined;
  /** SVG diagram of the counterexample. */
  readonly diagram: string | undefined;
  readonly file: string;
  readonly areReplaysEqual: boolean;
  /** Whether the minimal scenario passes with the unmodified node. */
  readonly passesWithoutMutant: boolean;
}

/**
 * Finds and shrinks a failing run of a buggy stdio node.
 *
 * @param faulty Command that starts the buggy node.
 * @param correct Command that starts the same node without the bug.
 * @returns The result, or undefined if no seed exposed the bug.
 */
export async function evaluateNode(faulty: string, correct: string): Promise<NodeEvaluation | undefined> {
  const scenarioOf = (file: string) => parseNetworkFile(file, 'proof.yaml');
  const scenario = scenarioOf(`${NETWORK}programs: { interface: stdio, node: '${faulty}' }`);
  const signal = new AbortController().signal;
  for (let seed = 1; seed <= MAX_SEEDS; seed++) {
    const startedAt = performance.now();
    const found = await shrink(scenario, {
      seed,
      invariants: false,
      timeoutMs: SHRINK_TIMEOUT_MS,
      signal,
      onTrial: () => {},
    });
    if (found === undefined) continue;
    const seconds = (performance.now() - startedAt) / 1_000;
    const { smallest, trialCount, counterexample } = found;
    const file = formatNetworkFile(smallest.scenario);
    const runFile = async (text: string, runs: number) =>
      (await runScenarioRepeatedly(scenarioOf(text), { engine: 'emulated', seed, runs, sameSeed: true, digest: true }))
        .runs;
    const replays = await runFile(file, REPLAYS);
    const [correctRun] = await runFile(file.replace(faulty, correct), 1);
    const { nodes, steps, messages } = sizeOf(smallest.scenario);
    return {
      ...{
        seed,
        nodes,
        steps,
        messages,
        trialCount,
        seconds,
        counterexample,
        file,
        diagram: counterexample && renderCounterexample(counterexample, smallest.failure.description),
        failure: smallest.failure.description,
      },
      areReplaysEqual: replays.every(
        ({ digest, result }) => digest === replays[0]?.digest && result.outcome === 'FAIL',
      ),
      passesWithoutMutant: correctRun?.result.outcome === 'PASS',
    };
  }
  return undefined;
}
