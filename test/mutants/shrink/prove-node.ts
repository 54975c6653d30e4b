import { runAll } from '../../../src/testbed/runner/run-all.js';
import { type Counterexample, renderCounterexample } from '../../../src/testbed/runner/shrink/counterexample.js';
import { shrink, sizeOf } from '../../../src/testbed/runner/shrink/shrink.js';
import { parseNetworkFile } from '../../../src/testbed/scenario/yaml/network-file.js';
import { formatNetworkFile } from '../../../src/testbed/scenario/yaml/write/network-file.js';

/** Seeds that are tried until one fails. */
const MOST_SEEDS = 3;
/** ms. */
const LONGEST_SEARCH = 60_000;
/** Of each smallest case. */
const REPLAYS = 4;

/** Six nodes with losses, a partition and a crash: correct ones bring everything everywhere. */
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

/** What became of a fault in a stdio node. */
export interface NodeProof {
  readonly seed: number;
  readonly nodes: number;
  /** Faults, crashes and what else happens to the network. */
  readonly steps: number;
  readonly messages: number;
  readonly played: number;
  readonly seconds: number;
  readonly failure: string;
  readonly story: Counterexample | undefined;
  /** Of the story, an SVG. */
  readonly picture: string | undefined;
  readonly file: string;
  readonly areReplaysEqual: boolean;
  /** Whether the node without the fault keeps what the new file asserts. */
  readonly isKeptByCorrectNodes: boolean;
}

/** Shrinks a network of nodes with a fault. `correct`: the command of the same node without it. Undefined: no seed showed the fault. */
export async function proveNode(faulty: string, correct: string): Promise<NodeProof | undefined> {
  const scenarioOf = (file: string) => parseNetworkFile(file, 'proof.yaml');
  const scenario = scenarioOf(`${NETWORK}programs: { interface: stdio, node: '${faulty}' }`);
  const signal = new AbortController().signal;
  for (let seed = 1; seed <= MOST_SEEDS; seed++) {
    const startedAt = performance.now();
    const found = await shrink(scenario, {
      seed,
      invariants: false,
      timeoutMs: LONGEST_SEARCH,
      signal,
      onTrial: () => {},
    });
    if (found === undefined) continue;
    const seconds = (performance.now() - startedAt) / 1_000;
    const { smallest, trialCount: played, counterexample: story } = found;
    const file = formatNetworkFile(smallest.scenario);
    const play = async (text: string, runs: number) =>
      (await runAll(scenarioOf(text), { engine: 'emulated', seed, runs, sameSeed: true, digest: true })).runs;
    const replays = await play(file, REPLAYS);
    const [kept] = await play(file.replace(faulty, correct), 1);
    const { nodes, steps, messages } = sizeOf(smallest.scenario);
    return {
      ...{
        seed,
        nodes,
        steps,
        messages,
        played,
        seconds,
        story,
        file,
        picture: story && renderCounterexample(story, smallest.failure.description),
        failure: smallest.failure.description,
      },
      areReplaysEqual: replays.every(
        ({ digest, result }) => digest === replays[0]?.digest && result.outcome === 'FAIL',
      ),
      isKeptByCorrectNodes: kept?.result.outcome === 'PASS',
    };
  }
  return undefined;
}
