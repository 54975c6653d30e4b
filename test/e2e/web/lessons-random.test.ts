// Clicks at random during every step of every lesson, and checks each verdict against the state that the server reports.
// PEERSTER_DEFAULT_SEED sets the first seed, and PEERSTER_LESSON_RUNS sets the number of seeds (default 1).

import { createGrpcTransport } from '@connectrpc/connect-node';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { MemberState } from '../../../src/gen/web/peerster/v1/node_pb.js';
import { NodeState } from '../../../src/gen/web/peerster/v1alpha/network_pb.js';
import { chooseDefaultSeed } from '../../../src/testbed/runner/default-seed.js';
import { Api } from '../../../src/web/api/api.js';
import { test } from './browser.js';

const SEEDS = Array.from(
  { length: Number(process.env['PEERSTER_LESSON_RUNS'] ?? 1) },
  (_, run) => chooseDefaultSeed() + run,
);
/** The only lesson with questions that CI runs, because each lesson takes several seconds of real time. */
const SAMPLE_LESSON = 'cut';
const POLLING = { interval: 150, timeout: 120_000 };

/** Returns the answer that the server's state supports, or undefined if it supports none. */
type Oracle = (api: Api, network: string) => Promise<string | undefined>;

/** Returns the nodes that have the lesson's rumor, which must be the only one. */
async function listHolders(api: Api, network: string): Promise<string[]> {
  const { rumors } = await api.networks.listRumors({ network });
  expect(rumors).toHaveLength(1);
  const { nodes } = await api.networks.getNetwork({ network });
  const lists = await Promise.all(nodes.map(({ name }) => api.node({ network, node: name }).listMessages({})));
  return nodes.filter((_, index) => lists[index]?.messages.length).map(({ name }) => name);
}

const byHolders =
  (decide: (holders: string[]) => string | undefined): Oracle =>
  async (api, network) =>
    decide(await listHolders(api, network));

/** Returns an oracle that supports `answer` only if all other running nodes list `member` in the given state. */
const ifListedAs =
  (member: string, state: MemberState, answer: string): Oracle =>
  async (api, network) => {
    const { nodes } = await api.networks.getNetwork({ network });
    for (const { name: node } of nodes.filter((each) => each.state === NodeState.UP && each.name !== member)) {
      const { members } = await api.node({ network, node }).listMembers({});
      if (members.find(({ name }) => name === member)?.state !== state) return undefined;
    }
    return answer;
  };

/** An oracle for each question of each lesson. */
const QUESTIONS: Record<string, Oracle[]> = {
  dissemination: [
    byHolders(({ length }) => (length === 20 ? 'All 20' : length > 10 ? 'Most of them' : 'Half or fewer')),
  ],
  cut: [
    byHolders((holders) => (holders.join() === 'west1,west2,west3,west4,west5' ? 'Only the west' : undefined)),
    byHolders(({ length }) => (length === 10 ? 'Yes' : 'No')),
  ],
  memory: [byHolders((holders) => (holders.includes('ann') ? 'Her own message' : 'Nothing'))],
  traffic: [byHolders(({ length }) => (length === 20 ? 'Never' : 'Once a second'))],
  liar: [
    async (api, network) => {
      const { baseline } = await api.networks.getNetwork({ network });
      return baseline.find(({ kind }) => kind.case === 'corruption')?.selection?.senders?.names[0];
    },
  ],
  detection: [
    ifListedAs('n1', MemberState.FAILED, 'Every node notices'),
    ifListedAs('n7', MemberState.FAILED, 'It has failed'),
    ifListedAs('n7', MemberState.ALIVE, 'It is alive again'),
  ],
};

/**
 * Clicks random elements that match a selector, unless the lesson is complete. The test's browser context seeds
 * `Math.random`.
 */
function clickAtRandom(page: Page, selector: string, clicks = 1): Promise<void> {
  return page.evaluate(
    async ([selector, clicks]) => {
      for (let click = 0; click < clicks; click++) {
        if (document.querySelector('.lesson-card')?.textContent.includes('Lesson complete')) return;
        const targets = document.querySelectorAll<HTMLElement>(selector);
        targets[Math.floor(Math.random() * targets.length)]?.click();
        await new Promise((resolve) => void setTimeout(resolve));
      }
    },
    [selector, clicks] as const,
  );
}

/** Clicks on the graph and on the tools, and then returns to the present. */
async function clickAround(page: Page): Promise<void> {
  await clickAtRandom(page, '.handles button', 3);
  await clickAtRandom(page, '.panels button, .timeline button', 5);
  await clickAtRandom(page, '.location-bar [aria-pressed], .lesson-card p'); // Toggles the tools half of the time.
  await page.evaluate(() => document.querySelector<HTMLElement>('.timeline > [aria-pressed=false]')?.click());
}

/** Opens a lesson and makes its clock run faster, which the lesson does not count as a change. */
async function openLesson(page: Page, url: string, network: string, speed: number): Promise<Api> {
  const api = new Api(createGrpcTransport({ baseUrl: url }), undefined);
  await page.goto(`${url}#/${network}`);
  await page.locator('.handles button').first().waitFor({ state: 'attached' });
  await expect
    .poll(async () => (await api.networks.getNetwork({ network })).network?.speed, POLLING)
    .toBeGreaterThan(0);
  await api.networks.setSpeed({ network, speed });
  return api;
}

const cardText = (page: Page) => page.locator('.lesson-card').innerText();

for (const seed of SEEDS) {
  for (const [id, oracles] of Object.entries(QUESTIONS))
    test(`every verdict of lesson-${id} matches the network despite random clicks (seed ${seed})`, {
      // The run with delayed responses omits the extended tests, but it must cover every lesson.
      tags: id === SAMPLE_LESSON || process.env['PEERSTER_LATE'] ? [] : ['extended'],
    }, async ({ server, pages }) => {
      const page = await pages.open({ seed, permissions: ['clipboard-write'] });
      const network = `lesson-${id}-${seed}`;
      const api = await openLesson(page, server.url, network, 1.5);
      const answers = page.locator('.answers button:enabled');
      const clickUntil = (isDone: (text: string) => boolean | Promise<boolean>) =>
        expect
          .poll(async () => {
            await clickAround(page);
            const text = await cardText(page);
            return (await isDone(text)) || text;
          }, POLLING)
          .toBe(true);
      for (const oracle of oracles) {
        // In the lesson about a lying node, the random clicks on nodes are the answers.
        if (id !== 'liar') {
          await clickUntil(async () => (await answers.count()) > 1);
          await clickAround(page);
          await clickAtRandom(page, '.answers button', 2);
        }
        const falseVerdicts: string[] = [];
        await clickUntil(async (text) => {
          const [, word, given] = /(Correct|Not quite)\. Your answer: (.*?)\./.exec(text) ?? [];
          if (word === undefined) return false;
          const right = await oracle(api, network);
          if (right === undefined || (word === 'Correct') !== (given === right))
            falseVerdicts.push(`${text} (${right})`);
          return id !== 'liar' || word === 'Correct';
        });
        expect(falseVerdicts).toEqual([]);
      }
      await page.getByText('Lesson complete').waitFor();
    });

  test(`after random clicks, the captions of the introduction still lead to its end (seed ${seed})`, async ({
    server,
    pages,
  }) => {
    const page = await pages.open({ seed, hasTools: false });
    await openLesson(page, server.url, `lesson-hello-${seed}`, 3);
    const seenSteps = new Set<string>();
    const follow = async (): Promise<string> => {
      const text = await cardText(page);
      const step = /Step \d/.exec(text)?.[0] ?? '';
      const isNew = !seenSteps.has(step);
      seenSteps.add(step);
      if (isNew) await clickAtRandom(page, '.handles button', 5);
      else if (/Click (a|the) dashed/.test(text))
        await page
          .locator('.handles button', { hasText: '(cut)' })
          .evaluateAll((links) => (links[0] as HTMLElement | undefined)?.click());
      else if (text.includes('Click a link')) await clickAtRandom(page, '.handles [data-at*=" "]');
      else if (text.includes('Click a node')) await clickAtRandom(page, '.handles > :not([data-at*=" "])');
      return text;
    };
    await expect.poll(follow, { ...POLLING, interval: 700 }).toContain('Lesson complete');
  });
}
