// Browser tests for the interactive lessons in the web UI.

import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { test } from './browser.js';
import { callApi } from './call-api.js';

test('the start page of a server without networks opens a lesson, whose network is unlisted and can be controlled with the keyboard', async ({
  pages,
  server,
}) => {
  const page = await pages.open({ hasTools: false });
  await page.goto(server.url);
  await page.getByText('Each node knows only its neighbors').waitFor();
  const press = (name: RegExp): Promise<void> => page.getByRole('button', { name }).first().press('Enter');
  await press(/^n5/);
  await page.getByText('Click a link to cut it').waitFor();
  await press(/^Link between n1 and/);
  await press(/^n2/);
  await page.getByText('Click the dashed link to heal it').waitFor();
  await press(/^Link between n1 and/);
  await page.getByRole('link', { name: 'Next: Spread a rumor at random' }).waitFor();
  expect(await callApi(server.url, 'NetworkService/ListNetworks', {})).toEqual({});

  const other = await pages.open({ hasTools: false });
  await other.goto(server.url);
  await other.getByText('Each node knows only its neighbors').waitFor();
  await other.goto(page.url());
  await other.getByText('Delivered (24 of 24)').waitFor(); // Anyone with the URL sees the same network.
});

test('a lesson retries a failed CreateNetwork call and accepts only the first answer, and the home link lists new networks', async ({
  pages,
  server,
}) => {
  const page = await pages.open({ hasTools: false });
  pages.expected.push(/ERR_FAILED/);
  await page.route('**/CreateNetwork', (call) => call.abort(), { times: 1 });
  await page.goto(`${server.url}#/lesson-traffic`);
  await page.getByRole('button', { name: 'Never' }).waitFor();
  await page.locator('.answers').evaluate((answers) => {
    for (const button of answers.querySelectorAll('button')) button.click();
  });
  await page.getByText('Your answer: Never.').waitFor();
  await callApi(server.url, 'NetworkService/CreateNetwork', { name: 'mine', topology: { name: 'ring', nodes: 5 } });
  await page.getByRole('link', { name: 'Peerster' }).click();
  await page.getByRole('navigation', { name: 'Breadcrumb' }).getByText('mine').waitFor();
});

/** Returns the labels in the network graph that overlap a node. */
function namesOnNodes(page: Page): Promise<readonly string[]> {
  return page.evaluate(() => {
    const nodes = [...document.querySelectorAll('.handles > :not([data-at*=" "])')].map((node) =>
      node.getBoundingClientRect(),
    );
    const isOnNode = (name: Element): boolean => {
      const { left, right, top, bottom } = name.getBoundingClientRect();
      return nodes.some(({ x, y }) => x > left && x < right && y > top && y < bottom);
    };
    return [...document.querySelectorAll('.handles span:not(.visually-hidden)')]
      .filter(isOnNode)
      .map((name) => name.textContent);
  });
}

test("an interactive lesson shows the result of each of the user's guesses and keeps the user's progress after a reload", async ({
  pages,
  server,
}) => {
  const page = await pages.open({ hasTools: false });
  await page.goto(`${server.url}#/lesson-cut`);
  const canvasBounds = () => page.locator('canvas').boundingBox();
  await page.getByRole('button', { name: 'Only the west' }).click();
  const before = await canvasBounds();
  await page.getByText('Correct. Your answer: Only the west. Only the west has the rumor').waitFor();
  expect(await page.locator('.lesson-card:focus').count()).toBe(1);
  await page.getByRole('button', { name: 'No', exact: true }).click();
  await page.getByText('Not quite. Your answer: No. The rumor reached every node').waitFor();
  expect(await canvasBounds()).toEqual(before);
  expect(await namesOnNodes(page)).toEqual([]);
  await page.getByRole('link', { name: 'Next: Recover lost data' }).click();
  await page.getByText('ann publishes one message').waitFor();
  await page.reload();
  await page.getByRole('link', { name: 'All lessons' }).click();
  await page.getByText(/^1 of \d+ completed/).waitFor();
  const completed = page.getByRole('listitem').filter({ has: page.getByText('Completed', { exact: true }) });
  expect(await completed.getByRole('link').allTextContents()).toEqual(['Survive a partition']);
});

/** Clicks a node or a link of the graph with the mouse. */
async function clickGraph(page: Page, name: RegExp): Promise<void> {
  const handle = page.getByRole('button', { name }).first();
  // The handle has no size. It marks the position at which the canvas draws the node or link.
  const { x, y } = await handle.evaluate((element) => element.getBoundingClientRect().toJSON() as DOMRect);
  await page.mouse.click(x, y);
}

test('while a prediction is open, neither the graph nor the tools change the network', async ({ pages, server }) => {
  const page = await pages.open({ hasTools: false });
  await page.goto(`${server.url}#/lesson-cut-1001`);
  for (const name of [/\(cut\)/, /\(cut\)/, /^west2/]) await clickGraph(page, name);
  await page.getByRole('button', { name: 'Tools' }).click();
  for (const name of ['Heal', 'Send', '+1 s'])
    expect(await page.getByRole('button', { name, exact: true }).isDisabled(), name).toBe(true);
  await page.getByRole('button', { name: 'Pause playback' }).click();
  await page.getByRole('button', { name: 'Only the west' }).click();
  await page.getByText('Correct. Your answer: Only the west').waitFor();
  await page.getByText('Delivered (5 of 10)').waitFor();
  await page.getByRole('slider', { name: 'Playback position' }).press('Home');
  await page.getByText('Correct.').waitFor({ state: 'hidden' }); // The rumor has not been published yet.
  const badges = page.locator('.lesson-card .badge');
  await expect.poll(() => badges.allTextContents()).toEqual([expect.stringContaining('Step'), 'Past', 'Paused']);
  await page.locator('.lesson-card').getByRole('button', { name: 'Return to the present' }).click();
  await page.getByText('Correct.').waitFor();
  expect(await badges.count()).toBe(1);
  await page.getByRole('slider', { name: 'Playback position' }).press('Home');
  await page.getByText('Correct.').waitFor({ state: 'hidden' });
  await page.getByRole('button', { name: 'Tools' }).click();
  await page.getByText('Correct. Your answer: Only the west').waitFor();
});

test('a lesson whose network another client has changed gives no verdict, and can be restarted', async ({
  pages,
  server,
}) => {
  // A restart draws a seed, which must not lead to the network of an earlier test.
  const page = await pages.open({ seed: 1_002 });
  await page.goto(`${server.url}#/lesson-cut-1002`);
  await page
    .getByRole('button', { name: /\(cut\)/ })
    .first()
    .waitFor({ state: 'attached' });
  await callApi(server.url, 'NetworkService/HealFaults', { network: 'lesson-cut-1002' });
  await page.getByText('This network was changed outside the lesson').waitFor();
  expect(await page.locator('.answers button').allTextContents()).toEqual(['Start over']);
  await page.getByRole('button', { name: 'Restart lesson' }).click();
  await page.getByRole('button', { name: 'Only the west' }).click();
  await page.getByText('Correct. Your answer: Only the west').waitFor();
});

test('an answer counts if its response is lost or late, and a reload continues at the open question', async ({
  page,
  pages,
  server,
}) => {
  pages.expected.push(/ERR_FAILED/);
  await page.route('**/SendMessage', (call) => call.fetch().then(() => call.abort()));
  await page.route('**/HealFaults', (call) => void call.fetch()); // The response never arrives.
  await page.goto(`${server.url}#/lesson-cut-1003`);
  await page.getByRole('button', { name: 'None' }).click();
  await page.getByText('Not quite. Your answer: None. Only the west has the rumor').waitFor();
  await page.reload();
  await page.getByRole('button', { name: 'Yes' }).click();
  await page.getByText('Correct. Your answer: Yes').waitFor();
});

test('the lesson about a lying node labels altered copies, and takes a guess while the tools are open', async ({
  page,
  server,
}) => {
  await page.goto(`${server.url}#/lesson-liar-1001`);
  await page
    .getByRole('button', { name: /\(altered\)/ })
    .first()
    .waitFor({ state: 'attached' });
  await page.locator('.handles').getByRole('button', { name: /^ann/ }).press('Enter');
  await page.getByText('Not quite. Your answer: ann').waitFor();
  await page.locator('.handles').getByRole('button', { name: /^bob/ }).press('Enter');
  await page.getByText('Correct. Your answer: bob').waitFor();
});

test('an answer keeps the focus in the lesson, and a click on the graph afterward keeps the verdict', async ({
  pages,
  server,
}) => {
  const page = await pages.open({ hasTools: false });
  await page.goto(`${server.url}#/lesson-traffic-1004`);
  await page.getByRole('button', { name: 'Never' }).press('Enter');
  await page.getByText('In the graph below, neighbors still never compare').waitFor();
  await page.keyboard.press('Tab');
  expect(await page.evaluate(() => document.activeElement?.textContent)).toMatch(/^Next: /);
  const legend = await page.locator('.legend').textContent();
  await page.getByRole('button', { name: /^n2\b/ }).first().press('Enter');
  await expect.poll(() => page.locator('.legend').textContent()).not.toBe(legend);
  expect(await page.locator('.lesson-card').textContent()).toContain('Your answer: Never.');
});

test("a node's page cannot change the network of a lesson until the lesson is complete", async ({ page, server }) => {
  const lesson = `${server.url}#/lesson-memory-1005`;
  await page.goto(lesson);
  await page.getByRole('button', { name: 'Nothing' }).waitFor();
  await page.goto(`${lesson}/bob`);
  await page.getByText('This node cannot send messages until the lesson is complete.').waitFor();
  await page.goto(lesson);
  await page.getByRole('button', { name: 'Nothing' }).click();
  await page.getByText('Lesson complete').waitFor();
  await page.goto(`${lesson}/bob`);
  await page.getByLabel('Message to everyone').waitFor();
});
