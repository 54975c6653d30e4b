// Runs each lesson to completion against a real server with an emulated network, without a browser.

import { readFileSync } from 'node:fs';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { signal } from '@preact/signals';
import { expect, test } from 'vitest';
import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import type { NetworkEvent } from '../../../src/gen/web/peerster/v1alpha/network_pb.js';
import { Api } from '../../../src/web/api/api.js';
import { INTRO_LESSON } from '../../../src/web/lessons/introduction.js';
import { type Lesson, LessonRunner } from '../../../src/web/lessons/lesson-runner.js';
import { LESSONS, lessonNetworkName, openLesson, parseLessonName } from '../../../src/web/lessons/lessons.js';
import { showNextAlteredRumor } from '../../../src/web/lessons/lying-node.js';
import { describeAgreement, measureAgreement } from '../../../src/web/network/cluster/agreement.js';
import { neighborsOf } from '../../../src/web/network/model/changes.js';
import { NetworkModel } from '../../../src/web/network/model/network-model.js';
import type { NetworkWatcher } from '../../../src/web/network/model/network-watcher.js';
import type { RumorTextComparison } from '../../../src/web/network/session.js';
import { startTestServer } from '../../testbed/server/test-server.js';

test('parseLessonName extracts the lesson and the seed from a network name', () => {
  for (const lesson of LESSONS) expect(parseLessonName(lessonNetworkName(lesson, 7))).toEqual({ lesson, seed: 7 });
  expect(parseLessonName('lesson-cut')?.seed).toBeUndefined();
  expect(['net1', 'lesson-cuts-7', 'my-lesson-cut-7', 'lesson-cut-7-8'].filter(parseLessonName)).toEqual([]);
});

test('docs/guides/lessons.md has one section for each lesson, in order', () => {
  const page = readFileSync(new URL('../../../docs/guides/lessons.md', import.meta.url), 'utf8');
  const headings = [...page.matchAll(/^### \d\. (.*)$/gm)].map(([, heading]) => heading);
  expect(headings).toEqual(LESSONS.map(({ title }) => title));
});

/** Network time between checks of the lesson's state, in milliseconds. */
const STEP_MS = 500;
const SEED = 1;

/** Drives a lesson in an emulated network and updates a `NetworkModel` as the web UI would. */
class LessonDriver {
  readonly model = new NetworkModel();
  readonly textComparison = signal<RumorTextComparison | undefined>(undefined);
  readonly mentionedWords = signal<readonly string[]>([]);
  readonly runner: LessonRunner;
  readonly name: string;
  /** Network time by which events reach the model later than the clock does, in milliseconds. */
  eventDelayMs = 0;
  readonly watcher = { hasEventsUntil: (time: number) => time <= this.completeUntil } as NetworkWatcher;
  private completeUntil = 0;
  private readonly lateEvents: NetworkEvent[] = [];
  private resumeToken = '';

  private constructor(
    readonly api: Api,
    lesson: Lesson,
    seed: number,
  ) {
    this.name = lessonNetworkName(lesson, seed);
    this.runner = new LessonRunner(lesson, this);
  }

  static async start(lesson: Lesson, seed = SEED): Promise<LessonDriver> {
    const { address } = await startTestServer();
    const driver = new LessonDriver(
      new Api(createGrpcTransport({ baseUrl: `http://${address}` }), undefined),
      lesson,
      seed,
    );
    await openLesson(driver.api, lesson, seed);
    driver.model.setSnapshot(await driver.api.networks.getNetwork({ network: driver.name }));
    await driver.advance(1); // Run the actions scheduled at time 0 and start retaining events.
    if (lesson.initialTraceMs !== undefined) await driver.advance(lesson.initialTraceMs);
    return driver;
  }

  selectRumor(): void {}

  /** The feedback followed by the caption. */
  get text(): string {
    const { verdict, caption } = this.runner;
    const { answer, isRight, text = '' } = verdict ?? {};
    return `${answer === undefined ? '' : `${isRight ? 'Right' : 'Wrong'}: ${answer}. `}${text} ${caption}`;
  }

  /** Advances the network until the lesson's feedback or caption contains the given text. */
  async advanceUntil(caption: string): Promise<void> {
    for (let waited = 0; !this.text.includes(caption); waited += STEP_MS) {
      if (waited > 10_000) throw new Error(`expected the lesson to contain "${caption}", got "${this.text}"`);
      await this.advance(STEP_MS);
    }
  }

  async answer(answer: string): Promise<void> {
    if (!this.runner.step.answers?.includes(answer)) throw new Error(`the lesson does not offer "${answer}"`);
    await this.runner.answer(answer);
    await this.advance(1);
  }

  async advance(ms: number): Promise<void> {
    const { api, name: network, model } = this;
    await api.networks.advance({ network, duration: toDuration(ms) });
    const snapshot = await api.networks.getNetwork({ network });
    for await (const { event: item, resumeToken } of api.networks.watchNetwork({
      network,
      resumeToken: this.resumeToken,
      fromBeginning: true,
    })) {
      this.resumeToken = resumeToken;
      if (item.case !== 'batch') continue;
      this.lateEvents.push(...item.value.events);
      if (item.value.events.length === 0) break;
    }
    this.completeUntil = fromDuration(snapshot.network?.time) - this.eventDelayMs;
    const due = this.lateEvents.filter(({ time }) => fromDuration(time) <= this.completeUntil);
    for (const event of this.lateEvents.splice(0, due.length)) model.add(event);
    if (this.eventDelayMs === 0) model.setSnapshot(snapshot);
    else if (snapshot.network !== undefined) model.setInfo(snapshot.network);
    model.tick(2_000); // Let playback catch up with the network.
    this.runner.update();
  }
}

test('the introductory lesson advances as rumors spread and a link is cut and healed', { tags: ['slow'] }, async () => {
  const driver = await LessonDriver.start(INTRO_LESSON);
  const { api, name: network } = driver;
  const selection = { senders: { names: ['n1'] }, receivers: { names: ['*'] } };
  await driver.advance(3_000);
  expect(driver.runner.caption).toContain('Click a node to start a rumor');
  await driver.runner.publishFrom('n2');
  await driver.advanceUntil('Click a link to cut it');
  await api.networks.addFaults({ network, faults: [{ selection, kind: { case: 'linkFailure', value: {} } }] });
  await driver.advanceUntil('There is no path from n1 to the other nodes');
  await driver.runner.heal();
  await driver.advanceUntil('All links work again. Click a link to cut it');
  selection.receivers.names = driver.model.nodes.namesOf(neighborsOf(driver.model.changes, 0).slice(0, 1));
  await api.networks.addFaults({ network, faults: [{ selection, kind: { case: 'linkFailure', value: {} } }] });
  await driver.advanceUntil('Click a node to see whether its rumor still reaches every node');
  await driver.runner.publishFrom('n1');
  await driver.advanceUntil('Click the dashed link to heal it');
  await driver.runner.heal();
  await driver.advanceUntil('That is gossip');
  expect(driver.runner.isFinished).toBe(true);
});

test('the lesson on random spreading reports that the rumor missed some nodes', { tags: ['slow'] }, async () => {
  const driver = await LessonDriver.start(LESSONS[0] as Lesson);
  await driver.answer('All 20');
  driver.model.isWatched = false; // Simulate a hidden tab.
  await driver.advance(10_000);
  expect(driver.runner.isFinished).toBe(false);
  driver.model.isWatched = true;
  await driver.advanceUntil('Wrong: All 20. The rumor reached 1');
  const { text } = driver;
  expect(text).toMatch(/1\d of 20 nodes and stopped/);
  await driver.advance(10_000);
  expect(driver.text).toBe(text);
  await driver.runner.publishFrom('n2');
  await driver.advance(STEP_MS);
  expect(driver.text).toBe(text);
});

test.for(LESSONS.filter(({ initialTraceMs }) => initialTraceMs === undefined))(
  'the lesson $title draws the same conclusions if its events are late',
  { tags: ['slow'] },
  async (lesson) => {
    const complete = async (eventDelayMs: number): Promise<readonly string[]> => {
      const driver = await LessonDriver.start(lesson);
      const { runner, model } = driver;
      driver.eventDelayMs = eventDelayMs;
      const conclusions = new Set<string>();
      while (!runner.isFinished) {
        const [answer] = runner.step.answers ?? [];
        if (answer !== undefined) await driver.answer(answer); // Repeated while the events of the answer are late.
        await driver.advance(STEP_MS);
        const holders = model.rumors.newest.map((rumor) => rumor.countReplicas(model.changes.states));
        if (runner.feedback.value !== undefined) conclusions.add(`${driver.text} Holders: ${holders.join()}`);
      }
      return [...conclusions];
    };
    expect(await complete(3_000)).toEqual(await complete(0));
  },
);

test('the partition lesson ends when the rumor crosses the healed partition', { tags: ['slow'] }, async () => {
  const driver = await LessonDriver.start(LESSONS[1] as Lesson);
  await driver.answer('Only the west');
  await driver.advanceUntil('Right: Only the west. Only the west has the rumor');
  await driver.advance(5_000);
  expect(driver.runner.isFinished).toBe(false);
  await driver.answer('No');
  await driver.advanceUntil('Wrong: No. The rumor reached every node');
});

test('the recovery lesson ends when the restarted node gets its message back', { tags: ['slow'] }, async () => {
  const driver = await LessonDriver.start(LESSONS[2] as Lesson);
  await driver.advanceUntil('What will she recover after she restarts?');
  driver.model.playback.seek(driver.model.now - 1); // The display still shows the time before the crash.
  await driver.answer('Nothing');
  expect(driver.runner.isFinished).toBe(false);
  await driver.advanceUntil('Wrong: Nothing. The neighbors of ann sent her own message back');
});

test('the lesson on traffic compares three trial runs and then deletes their networks', {
  tags: ['slow'],
}, async () => {
  const driver = await LessonDriver.start(LESSONS[3] as Lesson);
  await driver.advanceUntil('How often should they compare?');
  const shown = driver.model.rumors.newest[0]?.countReplicas(driver.model.changes.states, driver.model.now);
  await driver.answer('Never');
  const [never, sometimes, often] = driver.runner.results.value;
  expect([never?.reached, sometimes?.reached, often?.reached]).toEqual([shown, 20, 20]);
  expect(never?.reached).toBeLessThan(20);
  expect(driver.text).toContain('Wrong: Never. “Once a second” was enough');
  expect(sometimes?.packetCount).toBeLessThan((often?.packetCount ?? 0) / 4);
  await expect(driver.api.networks.getNetwork({ network: 'net1' })).rejects.toThrow('no network exists yet');
});

test('the lesson on traffic replaces a seed with which the rumor would reach every node by luck', {
  tags: ['slow'],
}, async () => {
  const lesson = LESSONS[3] as Lesson;
  const { api } = await LessonDriver.start(lesson, 0);
  for (let seed = 1, replaced = 0; replaced < 2; seed++) {
    const network = lessonNetworkName(lesson, seed);
    await openLesson(api, lesson, seed);
    await api.networks.advance({ network, duration: toDuration(5_000) });
    expect((await api.networks.listRumors({ network })).rumors[0]?.replicaCount, network).toBeLessThan(20);
    if ((await api.networks.getNetwork({ network })).network?.seed !== BigInt(seed)) replaced++;
    await api.networks.deleteNetwork({ network });
  }
});

test('a lesson continues a start that failed after its initial trace', { tags: ['slow'] }, async () => {
  const lesson = { ...(LESSONS[0] as Lesson), initialTraceMs: 1_000 };
  const driver = await LessonDriver.start(LESSONS[0] as Lesson);
  await driver.advance(999);
  await new LessonRunner(lesson, driver).start();
  expect((await driver.api.networks.getNetwork({ network: driver.name })).network?.speed).toBe(lesson.speed);
});

test('the lesson about a lying node ends when the user selects the node that alters messages', {
  tags: ['slow'],
}, async () => {
  const driver = await LessonDriver.start(LESSONS[4] as Lesson);
  const frames = setInterval(() => driver.model.tick(STEP_MS));
  await showNextAlteredRumor(driver.runner).finally(() => clearInterval(frames));
  const { rumor, isOriginal } = driver.textComparison.value as RumorTextComparison;
  const { nodes } = driver.model;
  const altered = nodes.names.filter((_, node) => isOriginal.get(node) === false);
  expect(altered.length).toBeGreaterThan(0);
  const changedBy = altered
    .map((name) => rumor.senders[nodes.find(name) as number] as number)
    .filter((from) => isOriginal.get(from) === true);
  expect(new Set(nodes.namesOf(changedBy))).toEqual(new Set(['bob']));
  driver.runner.selectSuspect('ann');
  expect(driver.text).toContain('Wrong: ann. Node ann forwards messages unchanged');
  driver.runner.selectSuspect('bob');
  driver.runner.selectSuspect('cem');
  expect(driver.text).toContain('Right: bob. Node bob had');
  expect(driver.runner.isFinished).toBe(true);
});

test.for([1, 2, 3, 4])(
  'the lesson on failure detection can be completed with seed %i',
  { tags: ['slow'] },
  async (seed) => {
    const driver = await LessonDriver.start(LESSONS[5] as Lesson, seed);
    const { model } = driver;
    const findings = () =>
      describeAgreement(measureAgreement(model), (node) => model.nodes.nameOf(node)).map(({ text }) => text);
    expect(model.changes.links.size).toBe(0);
    await driver.advanceUntil('What will happen if the seed crashes?');
    expect(findings()).toEqual(['All 12 nodes list each other as alive']);
    await driver.answer('The cluster falls apart');
    expect(findings()).toEqual(['0 of 11 nodes have noticed that n1 failed']);
    await driver.advanceUntil('Wrong: The cluster falls apart. Every node noticed');
    expect(findings()).toEqual(['All 11 nodes have noticed that n1 failed']);
    await driver.answer('It is paused');
    await driver.advanceUntil('What will happen when n7 resumes?');
    expect(findings()[0]).toBe('All 10 nodes have marked n7 (paused) as failed');
    await driver.advance(10_000); // The user takes a while to answer.
    await driver.answer('It stays failed');
    expect(driver.runner.isFinished).toBe(false);
    await driver.advanceUntil('n7 is back without a restart');
    expect(findings()).toEqual(['All 11 nodes have noticed that n1 failed']);

    const reloaded = new LessonRunner(driver.runner.lesson, driver);
    reloaded.update();
    expect(reloaded.isFinished).toBe(true);
  },
);
