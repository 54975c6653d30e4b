// The lesson on Byzantine faults, in which the user follows altered copies of messages to the node that altered them.

import { originOf } from '../../text/origin.js';
import type { TrackedRumor } from '../network/model/rumors.js';
import type { RumorTextComparison } from '../network/session.js';
import type { Lesson, LessonRunner } from './lesson-runner.js';

const NAMES = ['ann', 'bob', 'cem', 'dana', 'eli', 'fay', 'gus', 'hana'];

/**
 * Asks the user to find a node that alters the messages it forwards. The node runs the normal program, and a corruption
 * fault flips a bit in each packet that it sends. The fault is part of the initial link configuration, so the Faults
 * panel does not reveal the answer.
 */
export const lyingNodeLesson: Lesson = {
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
      caption: 'One node alters the messages that it forwards. Click the lying node.',
      answers: ['Show another message'],
      onAnswer: showNextAlteredRumor,
      isComplete: ({ choice, seed }) => choice.value === lyingNodeFor(seed),
      conclude: ({ choice: { value: suspect }, seed }) => [
        lyingNodeFor(seed),
        suspect === lyingNodeFor(seed)
          ? `Node ${suspect} had the original but forwarded an altered copy.`
          : `Node ${suspect} forwards messages unchanged. Which node sent the first altered copy?`,
      ],
    },
    { caption: 'Only a signature would let receivers detect an altered message.' },
  ],
};

function lyingNodeFor(seed: number): string {
  return NAMES[seed % NAMES.length] as string;
}

/** Replays the spread of the next altered rumor, wrapping around after the last one. */
export async function showNextAlteredRumor(runner: LessonRunner): Promise<void> {
  const { session, model, lesson } = runner;
  const unevenness = ({ isOriginal }: RumorTextComparison): number =>
    Math.abs([...isOriginal.values()].filter(Boolean).length - isOriginal.size / 2);
  // Show the clearest examples first. A rumor is clearest if about half of the nodes have an altered copy.
  const examples = (await compareTexts(runner))
    .filter(({ isOriginal }) => [...isOriginal.values()].includes(false))
    .sort((a, b) => unevenness(a) - unevenness(b));
  const shown = session.textComparison.value?.rumor;
  const next = examples[(examples.findIndex(({ rumor }) => rumor === shown) + 1) % examples.length];
  if (next === undefined) return;
  session.textComparison.value = next;
  session.selectRumor(next.rumor.key);
  model.playback.playFrom(next.rumor.publishedAt, lesson.speed);
}

/** Marks the altered copies of the displayed rumor, unless `signal` is aborted before the nodes have responded. */
export async function markAlteredCopies(runner: LessonRunner, rumor: TrackedRumor, signal: AbortSignal): Promise<void> {
  const comparison = (await compareTexts(runner)).find((each) => each.rumor === rumor);
  if (comparison !== undefined && !signal.aborted) runner.session.textComparison.value = comparison;
}

/** Fetches the messages of the running nodes, and compares each copy of each rumor with the copy at its origin. */
async function compareTexts({ model, session: { api, name: network } }: LessonRunner): Promise<RumorTextComparison[]> {
  const lists = await Promise.all(
    model.nodes.names.map(async (node, index) =>
      model.changes.states[index] === 'up' ? (await api.node({ network, node }).listMessages({})).messages : [],
    ),
  );
  // The model applies packet events at once, but queues deliveries until the next render. Wait for that queue, or the
  // rumors that were delivered last could be missing below.
  await model.enqueueUpdate(() => {});
  return model.rumors.newest.flatMap((rumor) => {
    const texts = lists.map(
      (list) => list.find((each) => originOf(each) === rumor.origin && each.id === rumor.id)?.text,
    );
    const original = texts[rumor.source ?? -1] ?? rumor.text; // The origin may have stopped.
    const copies = texts.flatMap((text, node) => (text === undefined ? [] : [[node, text === original] as const]));
    return rumor.source === undefined ? [] : { rumor, isOriginal: new Map(copies) };
  });
}
