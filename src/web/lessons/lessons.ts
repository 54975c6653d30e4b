// The list of lessons and the definitions of the short ones. A lesson consists of a network file and a sequence of
// steps, which `LessonRunner` executes. docs/guides/lessons.md describes the lessons for teachers.

import { NodeMemory } from '../../gen/web/peerster/v1alpha/network_pb.js';
import type { Api } from '../api/api.js';
import { failureDetectionLesson } from './failure-detection.js';
import { INTRO_LESSON } from './introduction.js';
import type { Lesson } from './lesson-runner.js';
import { lyingNodeLesson } from './lying-node.js';
import { hasStopped, isFullyDelivered, listHolders, rumorFrom } from './observations.js';
import { trafficLesson } from './traffic.js';

/** Demonstrates that rumor mongering without anti-entropy usually misses some nodes. */
const randomSpreadLesson: Lesson = {
  id: 'dissemination',
  title: 'Spread a rumor at random',
  summary: 'Each node flips a coin to decide whether to keep forwarding. How far does a rumor get?',
  speed: 0.3,
  networkFile: () => `
nodes: 20
topology: regular:4
course: true
links: { delay: 80-120 ms }
settings: { antiEntropy: 0 }
warmUp: 0
`,
  actions: ['n1 published'],
  steps: [
    {
      caption:
        'Each node forwards a rumor to one neighbor and flips a coin. On heads, it forwards the rumor again. How many nodes will a rumor from n1 reach?',
      answers: ['All 20', 'Most of them', 'Half or fewer'],
      onAnswer: (runner) => runner.publishFrom('n1'),
      isComplete: ({ model }) => rumorFrom(model, 'n1') !== undefined,
    },
    {
      caption: 'Wait until the rumor stops spreading.',
      isComplete: ({ session }) => hasStopped(session, 'n1'),
      conclude: ({ model }) => {
        const count = listHolders(model, 'n1').length;
        if (count === 20) return ['All 20', 'By luck, the rumor reached all 20 nodes.'];
        return [count > 10 ? 'Most of them' : 'Half or fewer', `The rumor reached ${count} of 20 nodes and stopped.`];
      },
    },
    { caption: 'Random forwarding is cheap but unreliable.' },
  ],
};

/** Demonstrates that anti-entropy delivers missed rumors after a partition is healed. */
const partitionLesson: Lesson = {
  id: 'cut',
  title: 'Survive a partition',
  summary: 'Publish a message while the network is split in two, then reconnect the halves.',
  speed: 0.4,
  networkFile: () => `
nodes: [west1, west2, west3, west4, west5, east1, east2, east3, east4, east5]
topology:
  - [west1, west2]
  - [west2, west3]
  - [west3, west4]
  - [west4, west5]
  - [west5, west1]
  - [west1, west3]
  - [east1, east2]
  - [east2, east3]
  - [east3, east4]
  - [east4, east5]
  - [east5, east1]
  - [east1, east3]
  - [west4, east4]
  - [west5, east5]
course: true
links: { delay: 80-120 ms }
warmUp: 0
timeline:
  - { at: 0, partition: [["west*"], "*"], id: cut }
`,
  actions: ['fault', 'west2 published', 'heal'],
  steps: [
    {
      caption: 'The dashed links drop all packets. Which nodes will receive a rumor from west2?',
      answers: ['All nodes', 'Only the west', 'None'],
      onAnswer: (runner) => runner.publishFrom('west2'),
      isComplete: ({ model }) => rumorFrom(model, 'west2') !== undefined,
    },
    {
      caption: 'The rumor spreads from neighbor to neighbor.',
      isComplete: ({ model }) => listHolders(model, 'west2').filter(isWest).length === 5,
      // After a reload, this step can end when the links have already been healed.
      conclude: ({ model }) =>
        listHolders(model, 'west2').every(isWest) ? ['Only the west', 'Only the west has the rumor.'] : undefined,
    },
    {
      caption: 'If the links are healed and the rumor is not published again, will it reach the east?',
      answers: ['Yes', 'No'],
      onAnswer: (runner) => runner.heal(),
      isComplete: ({ model }) => model.changes.faults.size === 0,
    },
    {
      caption: 'The links are healed. Neighbors now compare which messages they have.',
      isComplete: ({ model }) => isFullyDelivered(rumorFrom(model, 'west2'), model),
      conclude: () => ['Yes', 'The rumor reached every node.'],
    },
    { caption: 'Neighbors compare their messages and send what is missing, so a partition only delays a rumor.' },
  ],
};

function isWest(node: string): boolean {
  return node.startsWith('west');
}

/** Demonstrates how a node recovers its own message from its neighbors after losing its state. */
const recoveryLesson: Lesson = {
  id: 'memory',
  title: 'Recover lost data',
  summary: 'A node crashes and restarts with no data. Find out what happens to its message.',
  speed: 0.4,
  networkFile: () => `
nodes: [ann, bob, cem, dana, eli, fay, gus, hana]
topology: regular:3
course: true
links: { delay: 80-120 ms }
warmUp: 0
workload: { from: ann, once: 500 ms, text: remember me }
`,
  actions: ['ann published', 'ann crashed', 'ann restarted-without-state'],
  steps: [
    {
      caption: 'Node ann publishes one message.',
      isComplete: ({ model }) => isFullyDelivered(rumorFrom(model, 'ann'), model),
    },
    {
      caption: 'Next, ann will crash and lose all her data. What will she recover after she restarts?',
      answers: ['Nothing', 'Her own message'],
      onAnswer: async ({ session: { api, name: network } }) => {
        const nodes = { names: ['ann'] };
        await api.networks.restartNodes({ network, nodes, memory: NodeMemory.LOST });
      },
      isComplete: ({ model }) =>
        model.changes.changes.some((change) => change.kind === 'node' && change.change === 'restarted-without-state'),
    },
    {
      caption: 'Node ann has restarted with no data and is syncing with her neighbors.',
      isComplete: ({ model }) => isFullyDelivered(rumorFrom(model, 'ann'), model),
      conclude: () => ['Her own message', 'The neighbors of ann sent her own message back.'],
    },
    { caption: 'Replicated data survives a crash.' },
  ],
};

/** The numbered lessons in teaching order. Later lessons build on earlier ones. */
export const LESSONS: readonly Lesson[] = [
  randomSpreadLesson,
  partitionLesson,
  recoveryLesson,
  trafficLesson,
  lyingNodeLesson,
  failureDetectionLesson,
];

/**
 * Parses a network name such as `lesson-cut-7` into a lesson and a seed. The seed gives each student in a class a
 * separate network.
 *
 * @returns The lesson and the seed, which is undefined if the name has none. Returns undefined for other networks.
 */
export function parseLessonName(
  network: string,
): { readonly lesson: Lesson; readonly seed: number | undefined } | undefined {
  const [, id, seed] = /^lesson-([a-z]+)(?:-(\d+))?$/.exec(network) ?? [];
  const lesson = [INTRO_LESSON, ...LESSONS].find((one) => one.id === id);
  return lesson && { lesson, seed: seed === undefined ? undefined : Number(seed) };
}

/**
 * Returns the network name for a lesson. If the seed is omitted, the UI picks a random seed when the name is opened.
 */
export function lessonNetworkName({ id }: Lesson, seed?: number): string {
  return ['lesson', id, ...(seed === undefined ? [] : [seed])].join('-');
}

/** Returns a random seed, so that each user who starts a lesson gets a separate network. */
export function randomSeed(): number {
  return Math.floor(Math.random() * 1_000_000);
}

/** Creates the temporary, unlisted network of a lesson. Does nothing if the network already exists. */
export async function openLesson(api: Api, lesson: Lesson, seed: number): Promise<void> {
  const shape = { case: 'networkFile', value: lesson.networkFile(seed) } as const;
  await api.networks.createNetwork({
    name: lessonNetworkName(lesson, seed),
    seed: BigInt((await lesson.chooseSeed?.(api, seed)) ?? seed),
    shape,
    temporary: true,
    openExisting: true,
  });
}
