// The lesson definitions. Each lesson consists of a network file and a sequence of steps, which `LessonRunner`
// executes. docs/guides/lessons.md describes the lessons for teachers.

import { NodeMemory } from '../../gen/web/peerster/v1alpha/network_pb.js';
import type { Api } from '../api/api.js';
import type { NetworkModel } from '../network/model/network-model.js';
import type { TrackedRumor } from '../network/model/rumors.js';
import { failureDetectionLesson } from './failure-detection.js';
import type { Lesson, LessonRunner } from './lesson-runner.js';

/** The introductory lesson, which opens if the server has no networks. */
export const INTRO_LESSON: Lesson = {
  id: 'hello',
  title: 'Gossip',
  summary: 'Start a rumor, cut a link, and watch the rumor reach every node without a coordinator.',
  speed: 0.3,
  networkFile: () => `
nodes: 24
topology: regular:3
course: true
links: { delay: 80-120 ms }
warmUp: 0
`,
  steps: [
    {
      caption: 'Each node knows only its neighbors. Click a node to start a rumor.',
      isComplete: ({ model }) => model.rumors.newest.length > 0,
    },
    {
      caption: 'The node sent the rumor to one neighbor. Each node that receives it passes it on.',
      isComplete: ({ model }) => model.rumors.newest.some((rumor) => isFullyDelivered(rumor, model)),
    },
    {
      caption: ({ model }) =>
        isFullyDelivered(model.rumors.newest[0], model)
          ? 'The rumor reached every node, even though no node has a list of all the others. Click a link to cut it.'
          : 'Each rumor takes a different path. Click a link to cut it.',
      isComplete: ({ model }) => model.changes.faults.size > 0,
    },
    {
      caption: 'A dashed link drops all packets. Click a node to see whether its rumor still reaches every node.',
      isComplete: ({ model }) =>
        model.rumors.newest.some(
          (rumor) => model.changes.at(rumor.publishedAt).faults.size > 0 && isFullyDelivered(rumor, model),
        ),
    },
    {
      caption: 'The rumor took a different path. Click the dashed link to heal it.',
      isComplete: ({ model }) => model.changes.faults.size === 0,
    },
    { caption: 'That is gossip: it needs no coordinator or membership list, and it is hard to stop.' },
  ],
};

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
      isComplete: (runner) => hasStopped(runner, 'n1'),
      conclude: ({ model }) => {
        const count = countHolders(model, 'n1');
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
  steps: [
    {
      caption: 'The dashed links drop all packets. Which nodes will receive a rumor from west2?',
      answers: ['All nodes', 'Only the west', 'None'],
      onAnswer: (runner) => runner.publishFrom('west2'),
      isComplete: ({ model }) => rumorFrom(model, 'west2') !== undefined,
    },
    {
      caption: 'The rumor spreads from neighbor to neighbor.',
      isComplete: ({ model }) => countHolders(model, 'west2') >= 5,
      conclude: () => ['Only the west', 'Only the west has the rumor.'],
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

/** Demonstrates the trade-off between reliability and traffic at different anti-entropy intervals. */
const trafficLesson: Lesson = {
  id: 'traffic',
  title: 'Send fewer packets',
  summary: 'Compare three anti-entropy intervals, and weigh reliable delivery against traffic.',
  speed: 0.4,
  networkFile: () => trafficFile(0),
  steps: [
    {
      caption: 'Node n1 publishes one message. In this network, neighbors never compare which messages they have.',
      isComplete: (runner) => hasStopped(runner, 'n1'),
    },
    {
      caption:
        'Neighbors find missing messages by comparing what they have, but each comparison costs packets. How often should they compare?',
      answers: ['Never', 'Once a second', '20 times a second'],
      onAnswer: (runner) =>
        runner.compare([
          { label: 'Never', file: trafficFile(0) },
          { label: 'Once a second', file: trafficFile(1_000) },
          { label: '20 times a second', file: trafficFile(50) },
        ]),
      conclude: ({ results }) => {
        const best = results.value.find(({ reached, nodes }) => reached === nodes)?.label;
        if (best === 'Never') return [best, 'By luck, no comparison was needed.'];
        return best === undefined ? undefined : [best, `“${best}” was enough to reach every node.`];
      },
    },
    { caption: 'Comparisons make delivery reliable, but too many waste packets.' },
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

const NAMES = ['ann', 'bob', 'cem', 'dana', 'eli', 'fay', 'gus', 'hana'];

/**
 * Asks the user to find a node that alters the messages it forwards. The node runs the normal program, and a corruption
 * fault flips a bit in each packet that it sends. The fault is part of the initial link configuration, so the Faults
 * panel does not reveal the answer.
 */
const lyingNodeLesson: Lesson = {
  id: 'liar',
  title: 'Find the lying node',
  summary: 'One node corrupts the messages that it forwards. Follow the altered copies to find it.',
  speed: 0.4,
  initialTraceMs: 8_000,
  networkFile: (seed) => `
nodes: [${NAMES.join(', ')}]
topology: ring
course: true
links:
  - { delay: 80-120 ms }
  - { corruption: 100%, on: { outOf: [${lyingNodeFor(seed)}] } }
warmUp: 0
workload: { every: 500 ms, messages: 12, start: 100 ms, text: "Train {n} leaves from platform four at noon, please tell all passengers" }
`,
  steps: [
    {
      caption:
        'One node alters the messages that it forwards. Purple nodes received an altered copy. Click the lying node.',
      answers: ['Show another message'],
      onAnswer: (runner) => runner.showNextAlteredRumor(),
      isComplete: ({ choice, seed }) => choice.value === lyingNodeFor(seed),
      conclude: ({ choice: { value: suspect }, seed }) => [
        lyingNodeFor(seed),
        suspect === lyingNodeFor(seed)
          ? `Node ${suspect} received the original but forwarded an altered copy.`
          : `Node ${suspect} forwards messages unchanged. Look for the place where blue turns purple.`,
      ],
    },
    { caption: 'Only a signature would let receivers detect an altered message.' },
  ],
};

function lyingNodeFor(seed: number): string {
  return NAMES[seed % NAMES.length] as string;
}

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
export async function openLesson({ networks }: Api, lesson: Lesson, seed: number): Promise<void> {
  const shape = { case: 'networkFile', value: lesson.networkFile(seed) } as const;
  await networks.createNetwork({
    name: lessonNetworkName(lesson, seed),
    seed: BigInt(seed),
    shape,
    temporary: true,
    openExisting: true,
  });
}

/** Returns the first rumor that a node published. The user may have published other rumors by clicking on nodes. */
function rumorFrom({ rumors, nodes }: NetworkModel, name: string): TrackedRumor | undefined {
  return rumors.newest.findLast(({ source, isComplete }) => isComplete && source === nodes.find(name));
}

/** Counts the running nodes that have a node's first rumor at the displayed time. */
function countHolders(model: NetworkModel, name: string): number {
  return rumorFrom(model, name)?.countReplicas(model.changes.states, model.now) ?? 0;
}

/** Reports whether every running node has a rumor at the displayed time, and has not lost it in a later restart. */
function isFullyDelivered(rumor: TrackedRumor | undefined, { changes: { states }, now }: NetworkModel): boolean {
  const isStored = (node: number) => rumor?.isStoredAt(node, now) === true && rumor.isStoredAt(node);
  return rumor !== undefined && states.every((state, node) => state !== 'up' || isStored(node));
}

/** Network time without events after which a rumor is considered to have stopped spreading, in milliseconds. */
const QUIET_PERIOD_MS = 600;

/** Reports whether a node has published a rumor and the network has since become quiet. */
function hasStopped({ model, session: { watcher } }: LessonRunner, name: string): boolean {
  const quietAt = model.lastEventAt + QUIET_PERIOD_MS;
  return rumorFrom(model, name) !== undefined && watcher.hasEventsUntil(quietAt) && model.now >= quietAt;
}
