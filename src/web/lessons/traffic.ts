// The lesson on traffic. It runs the same network with three anti-entropy intervals and compares the results.

import { toDuration } from '../../../clients/typescript/src/durations.js';
import type { Api } from '../api/api.js';
import type { Lesson, LessonRunner, TrialResult } from './lesson-runner.js';
import { hasStopped } from './observations.js';

/** The answers with their anti-entropy intervals in milliseconds, from the least traffic to the most. */
const INTERVALS_MS = { Never: 0, 'Once a second': 1_000, '20 times a second': 50 } as const;
const ANSWERS = Object.keys(INTERVALS_MS) as (keyof typeof INTERVALS_MS)[];

/** Duration of each trial in network time, in milliseconds. */
const TRIAL_DURATION_MS = 5_000;
/** Maximum number of seeds to try. Most seeds are suitable. */
const MAX_TRIED_SEEDS = 30;

/** Demonstrates the trade-off between reliability and traffic at different anti-entropy intervals. */
export const trafficLesson: Lesson = {
  id: 'traffic',
  title: 'Send fewer packets',
  summary: 'Compare three anti-entropy intervals, and weigh reliable delivery against traffic.',
  speed: 0.4,
  networkFile: () => trafficFile(0),
  chooseSeed: findInstructiveSeed,
  actions: ['n1 published'],
  steps: [
    {
      caption: 'Node n1 publishes one message. In this network, neighbors never compare which messages they have.',
      isComplete: ({ session }) => hasStopped(session, 'n1'),
    },
    {
      caption:
        'Neighbors find missing messages by comparing what they have, but each comparison costs packets. How often should they compare?',
      answers: ANSWERS,
      onAnswer: compareIntervals,
      conclude: ({ results }) => {
        const best = results.value.find(reachesAll)?.label;
        return best === undefined ? undefined : [best, `“${best}” was enough to reach every node in a separate run.`];
      },
    },
    {
      caption:
        'Comparisons make delivery reliable, but too many waste packets. In the graph below, neighbors still never compare.',
    },
  ],
};

function trafficFile(antiEntropy: number): string {
  return `
nodes: 20
topology: regular:4
course: true
links: { delay: 60-100 ms }
settings: { antiEntropy: ${antiEntropy} ms }
warmUp: 0
workload: { from: n1, once: 500 ms, text: hello }
`;
}

/**
 * Returns the first seed from `start` onward with which the rumor needs anti-entropy, and one exchange per second is
 * enough. With other seeds, the rumor reaches every node by luck, and the lesson would reward "Never".
 */
async function findInstructiveSeed(api: Api, start: number): Promise<number> {
  for (let seed = start; seed < start + MAX_TRIED_SEEDS; seed++) {
    if (reachesAll(await runTrial(api, seed, 'Never'))) continue;
    if (reachesAll(await runTrial(api, seed, 'Once a second'))) return seed;
  }
  throw new Error(`none of the ${MAX_TRIED_SEEDS} seeds from ${start} onward suits this lesson`);
}

function reachesAll({ reached, nodes }: TrialResult): boolean {
  return reached === nodes;
}

/** Runs a trial for each answer, and appends each result to the runner's results. */
async function compareIntervals({ session, seed, results }: LessonRunner): Promise<void> {
  results.value = [];
  for (const answer of ANSWERS) results.value = [...results.value, await runTrial(session.api, seed, answer)];
}

/** Runs the lesson's network with an answer's interval, at maximum speed. */
async function runTrial({ networks }: Api, seed: number, label: keyof typeof INTERVALS_MS): Promise<TrialResult> {
  const created = await networks.createNetwork({
    seed: BigInt(seed),
    temporary: true,
    shape: { case: 'networkFile', value: trafficFile(INTERVALS_MS[label]) },
  });
  const network = created.network?.name ?? '';
  await networks.advance({ network, duration: toDuration(TRIAL_DURATION_MS) });
  const { report } = await networks.getReport({ network });
  await networks.deleteNetwork({ network });
  const { upNodeCount = 0, residue = 1, packets = [] } = report ?? {};
  const datagrams = packets.reduce((sum, kind) => sum + Number(kind.packetCount), 0);
  return { label, reached: Math.round(upNodeCount * (1 - residue)), nodes: upNodeCount, packetCount: datagrams };
}
