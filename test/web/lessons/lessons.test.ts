import { readFileSync } from 'node:fs';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { signal } from '@preact/signals';
import { expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { Api } from '../../../src/web/api/api.js';
import { HELLO, LESSONS, lessonOf, nameLesson, openLesson } from '../../../src/web/lessons/lessons.js';
import { type Lesson, Story } from '../../../src/web/lessons/story.js';
import { NetworkModel } from '../../../src/web/network/model/network-model.js';
import type { KnownTexts } from '../../../src/web/network/session.js';
import { startTestServer } from '../../testbed/server/test-server.js';

test('a network shows by its name which lesson it belongs to', () => {
  for (const lesson of LESSONS) expect(lessonOf(nameLesson(lesson, 7))).toEqual({ lesson, seed: 7 });
  expect(lessonOf('lesson-cut')?.seed).toBeUndefined();
  expect(['net1', 'lesson-cuts-7', 'my-lesson-cut-7', 'lesson-cut-7-8'].filter(lessonOf)).toEqual([]);
});

test('the page for teachers has a section for each lesson, in their order', () => {
  const page = readFileSync(new URL('../../../docs/guides/lessons.md', import.meta.url), 'utf8');
  const headings = [...page.matchAll(/^### \d\. (.*)$/gm)].map(([, heading]) => heading);
  expect(headings).toEqual(LESSONS.map(({ title }) => title));
});

/** ms of the network's time between two looks at it. */
const LOOK = 500;
const SEED = 1;

/** A lesson in a real network in virtual time. What it knows of the network is what the page knows. */
class LessonPlayer {
  readonly model = new NetworkModel();
  readonly texts = signal<KnownTexts | undefined>(undefined);
  readonly story: Story;
  readonly name: string;
  private resumeToken = '';

  private constructor(
    readonly api: Api,
    lesson: Lesson,
  ) {
    this.name = nameLesson(lesson, SEED);
    this.story = new Story(lesson, this);
  }

  static async start(lesson: Lesson): Promise<LessonPlayer> {
    const { address } = await startTestServer();
    const player = new LessonPlayer(new Api(createGrpcTransport({ baseUrl: `http://${address}` }), undefined), lesson);
    await openLesson(player.api, lesson, SEED);
    await player.pass(1); // what is planned for the beginning has happened, and events are kept
    if (lesson.past !== undefined) await player.pass(lesson.past);
    return player;
  }

  readonly shownRumor = undefined;

  chooseRumor(): void {}

  /** Lets time pass until the story says something. */
  async until(words: string): Promise<void> {
    for (let waited = 0; !this.story.words.includes(words); waited += LOOK) {
      if (waited > 10_000) throw new Error(`it says "${this.story.words}", never "${words}"`);
      await this.pass(LOOK);
    }
  }

  async answer(answer: string): Promise<void> {
    await this.story.answer((this.story.step.answers ?? []).indexOf(answer));
    await this.pass(1);
  }

  async pass(ms: number): Promise<void> {
    const { api, name: network, model } = this;
    await api.networks.advance({ network, duration: toDuration(ms) });
    const present = await api.networks.getNetwork({ network });
    for await (const { event: item, resumeToken } of api.networks.watchNetwork({
      network,
      resumeToken: this.resumeToken,
      fromBeginning: true,
    })) {
      this.resumeToken = resumeToken;
      if (item.case !== 'batch') continue;
      for (const event of item.value.events) model.add(event);
      if (item.value.events.length === 0) break;
    }
    model.setPresent(present);
    model.pass(2_000); // the picture has come as far, too
    this.story.look();
  }
}

test('a rumor reaches everybody, also beside a cut link', async () => {
  const player = await LessonPlayer.start(HELLO);
  const { api, name: network } = player;
  const selection = { senders: { names: ['n1'] }, receivers: { names: ['n2'] } };
  await player.pass(3_000);
  expect(player.story.words).toContain('Click a node to start a rumor');
  await player.story.speak('n2');
  await player.until('Click a link to cut it');
  await api.networks.addFaults({ network, faults: [{ selection, kind: { case: 'linkFailure', value: {} } }] });
  await player.until('Click a node to see whether its rumor still reaches every node');
  await player.story.speak('n1');
  await player.until('Click the red link to heal it');
  await player.story.heal();
  await player.until('That is gossip');
  expect(player.story.isAtEnd).toBe(true);
});

test('chance alone leaves some out', async () => {
  const player = await LessonPlayer.start(LESSONS[0] as Lesson);
  await player.answer('All 20');
  player.model.isWatched = false; // as after a look at another tab
  await player.pass(10_000);
  expect(player.story.isAtEnd).toBe(false);
  player.model.isWatched = true;
  await player.until('Your answer: All 20. The rumor reached 1');
  expect(player.story.words).toMatch(/1\d of 20 nodes and stopped/);
});

test('what one side of a cut has said comes to the other side once it is healed', async () => {
  const player = await LessonPlayer.start(LESSONS[1] as Lesson);
  await player.answer('Only the west');
  await player.until('Only the west has the rumor');
  await player.pass(5_000);
  expect(player.story.isAtEnd).toBe(false);
  await player.answer('No');
  await player.until('Your answer: No. The rumor reached every node');
});

test('a lost memory is given back', async () => {
  const player = await LessonPlayer.start(LESSONS[2] as Lesson);
  await player.until('What will she recover after she restarts?');
  await player.answer('Nothing');
  await player.until('Her neighbors sent her own message back');
});

test('the three results stand side by side, and no network is left of them', async () => {
  const player = await LessonPlayer.start(LESSONS[3] as Lesson);
  await player.until('How often should neighbors compare?');
  const shown = player.model.rumors.newest[0]?.countHolders(player.model.changes.states, player.model.now);
  await player.answer('Never');
  const [never, sometimes, often] = player.story.results.value;
  expect([never?.reached, sometimes?.reached, often?.reached]).toEqual([shown, 20, 20]);
  expect(never?.reached).toBeLessThan(20);
  expect(sometimes?.datagrams).toBeLessThan((often?.datagrams ?? 0) / 4);
  await expect(player.api.networks.getNetwork({ network: 'net1' })).rejects.toThrow('no network exists yet');
});

test('the node from which on another text is held is the one that lies', async () => {
  const player = await LessonPlayer.start(LESSONS[4] as Lesson);
  await player.story.findLies();
  const { rumor, isTrue } = player.texts.value as KnownTexts;
  const { nodes } = player.model;
  const misled = nodes.names.filter((_, node) => isTrue.get(node) === false);
  expect(misled.length).toBeGreaterThan(0);
  const changedBy = misled
    .map((name) => rumor.deliverers[nodes.find(name) as number] as number)
    .filter((from) => isTrue.get(from) === true);
  expect(new Set(nodes.namesOf(changedBy))).toEqual(new Set(['bob']));
  player.story.accuse('ann');
  expect(player.story.words).toContain('ann forwards messages unchanged');
  player.story.accuse('bob');
  expect(player.story.isAtEnd).toBe(true);
});
