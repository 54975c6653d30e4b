// Browser tests for the state of a lesson, which must outlast its view, a reload and its temporary network.

import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { test as browserTest } from './browser.js';
import { callApi } from './call-api.js';

const PLAYGROUND = pathToFileURL(`${ROOT}dist/playground.html`).href;

/** Opens the page with the tool panels closed, as a student sees it. */
const test = browserTest.extend('page', ({ pages }) => pages.open({ hasTools: false }));

const readCard = (page: Page) => page.locator('.lesson-card').innerText();

const pressNode = (page: Page, name: string) =>
  page
    .locator('.handles')
    .getByRole('button', { name: new RegExp(`^${name}\\b`) })
    .press('Enter');

/** Opens the list of lessons, and returns with the browser's Back button. */
async function leaveAndReturn(page: Page): Promise<void> {
  await page.getByRole('link', { name: 'All lessons' }).click();
  await page.getByRole('heading', { name: 'Lessons' }).waitFor();
  await page.goBack();
}

/** Opens the lesson about a lying node, which is the quickest to complete, and completes it. The seed must make bob lie. */
async function findLiar(page: Page, url: string, seed = 2001): Promise<void> {
  await page.goto(`${url}#/lesson-liar-${seed}`);
  await pressNode(page, 'bob');
  await page.getByText('Lesson complete').waitFor();
}

test('a finished lesson keeps its verdict if the user changes the network, leaves and returns', async ({
  page,
  server,
}) => {
  await page.goto(`${server.url}#/lesson-memory-2002`);
  await page.getByRole('button', { name: 'Nothing' }).click();
  await page.getByText('Lesson complete').waitFor();
  const finished = await readCard(page);
  await Promise.all([page.waitForResponse('**/SendMessage'), pressNode(page, 'bob')]);
  await leaveAndReturn(page);
  expect(await readCard(page)).toBe(finished);
  await page.reload();
  expect(await readCard(page)).toBe(finished);
});

test('the lesson on traffic keeps its trials, and the list of lessons leads back to them', async ({ page, server }) => {
  await page.goto(`${server.url}#/lesson-traffic-2003`);
  await page.getByRole('button', { name: 'Never' }).click();
  await page.getByText('Lesson complete').waitFor();
  const finished = await readCard(page);
  await leaveAndReturn(page);
  expect(await readCard(page)).toBe(finished);
  await page.getByRole('link', { name: 'All lessons' }).click();
  await page.getByRole('link', { name: 'Send fewer packets' }).click();
  expect(await readCard(page)).toBe(finished);
});

test('a finished lesson in the playground stays finished until the user restarts it', async ({ page }) => {
  await findLiar(page, PLAYGROUND);
  await leaveAndReturn(page);
  expect(await readCard(page)).toContain('Correct. Your answer: bob');
  await page.reload();
  expect(await readCard(page)).toMatch(/Lesson complete\s+You completed this lesson earlier/);
  await page.getByRole('button', { name: 'Restart lesson' }).click();
  await page.getByText('Step 1 of 1').waitFor();
});

test('an unfinished lesson keeps its verdict, and starts over if its network is gone', async ({ page }) => {
  await page.goto(`${PLAYGROUND}#/lesson-cut-2004`);
  await page.getByRole('button', { name: 'None' }).click();
  await page.getByText('Step 3 of 4').waitFor();
  await leaveAndReturn(page);
  expect(await readCard(page)).toMatch(/Step 3 of 4\s+Not quite. Your answer: None/);
  await page.reload();
  expect(await readCard(page)).toMatch(/Step 1 of 4\s+The dashed links/);
});

test('a wrong guess in an older tab does not undo the end of a lesson', async ({ page: older, server }) => {
  await older.goto(`${server.url}#/lesson-liar-2009`);
  await older.getByText('Step 1 of 1').waitFor();
  const newer = await older.context().newPage();
  await findLiar(newer, server.url, 2009);
  await newer.close();
  await older.waitForFunction(() => localStorage.getItem('peerster.progress')?.includes('completed'));
  await pressNode(older, 'ann');
  await older.getByText('Your answer: ann').waitFor();
  await older.reload();
  expect(await readCard(older)).toContain('Correct. Your answer: bob');
});

test.for(['server', 'playground'])(
  "a node's page leads back to its finished lesson after the %s has lost the network",
  async (backend, { page, pages, server }) => {
    pages.expected.push(/404/);
    await findLiar(page, backend === 'server' ? server.url : PLAYGROUND);
    await page.goto(`${page.url()}/ann`);
    await page.getByLabel('Message to everyone').waitFor();
    if (backend === 'server')
      await callApi(server.url, 'NetworkService/DeleteNetwork', { network: 'lesson-liar-2001' });
    await page.reload();
    await page.locator('.view-state:not(.loading)').waitFor();
    expect(await page.locator('main').innerText()).toContain('Back to the lesson');
    await page.getByRole('link', { name: 'Back to the lesson' }).click();
    expect(await readCard(page)).toContain('Lesson complete');
  },
);

test('the progress and the drafts that version 1.2.0 has stored still open', async ({ page }) => {
  await page.addInitScript(() => {
    localStorage.setItem('peerster.progress', '{"cut":"completed","liar":"started"}');
    localStorage.setItem('peerster.unlocked', '["lesson-cut-7"]');
    localStorage.setItem('peerster.strategy', '"// first"');
    localStorage.setItem('peerster.strategy.2', '"// second"');
  });
  await page.goto(`${PLAYGROUND}#lessons`);
  await page.getByText('1 of 7 completed').waitFor();
  await page.getByText('Started', { exact: true }).waitFor();
  await page.getByRole('link', { name: 'Strategy editor' }).click();
  await page.getByText('// first').waitFor();
  await page.getByRole('combobox', { name: 'Draft' }).selectOption('Draft 2');
  await page.getByText('// second').waitFor();
});
