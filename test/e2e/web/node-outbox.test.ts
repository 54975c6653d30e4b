// Browser tests for sending messages from a node's page while requests and responses are delayed or lost.

import type { Page, Route } from 'playwright-core';
import { expect } from 'vitest';
import { test } from './browser.js';
import { NodePair, readRows, submit } from './node-page.js';

const SEND = '**/SendMessage';
const LIST = '**/ListMessages';
const WATCH = '**/WatchRumors';
const DROPPED = /ERR_FAILED/;
/** The page reads the send statuses every two seconds. */
const PATIENT = { timeout: 20_000 };

async function dropResponse(route: Route): Promise<void> {
  await route.fetch();
  await route.abort();
}

function expectRows(page: Page, ...rows: string[]): Promise<void> {
  return expect.poll(() => readRows(page), PATIENT).toEqual(rows);
}

function choose(page: Page, name: string): Promise<void> {
  return page.getByRole('navigation', { name: 'Conversations' }).getByRole('button', { name }).click();
}

test('messages that are typed during a slow request are published as typed, once and in order', async ({
  server,
  page,
}) => {
  const pair = await NodePair.create(server.url);
  await pair.open(page);
  const held: Route[] = [];
  await page.route(SEND, (route) => void held.push(route));
  await submit(page, 'hi bob', 'are you there', 'are you there');
  await page.keyboard.type('unfinished');
  await expectRows(page, 'hi bob: Pending', 'are you there: Pending', 'are you there: Pending');
  // The requests reach the node, but no response returns until all of them have.
  const responses = [];
  for (let at = 0; at < 3; at++) {
    await expect.poll(() => held.length, PATIENT).toBe(at + 1);
    responses.push(await held[at]!.fetch());
  }
  await expectRows(page, 'hi bob: Sent', 'are you there: Sent', 'are you there: Sent');
  for (const [at, response] of responses.entries()) await held[at]!.fulfill({ response });
  expect(await pair.texts()).toEqual(['hi bob', 'are you there', 'are you there']);
  expect(await page.getByLabel('Message to everyone').inputValue()).toBe('unfinished');
});

test('a message whose response is lost counts as sent once the log shows it', async ({ server, page, pages }) => {
  pages.expected.push(DROPPED);
  const pair = await NodePair.create(server.url);
  await pair.open(page);
  await page.route(SEND, dropResponse);
  await submit(page, 'hello');
  await expectRows(page, 'hello: Sent');
  expect(await pair.texts()).toEqual(['hello']);
});

test('an unanswered message is published once if it is retried after a tab switch, and a reload finds it', async ({
  server,
  page,
  pages,
}) => {
  pages.expected.push(DROPPED);
  const pair = await NodePair.create(server.url);
  await pair.open(page);
  await page.route(SEND, dropResponse);
  await page.route(WATCH, (route) => route.abort());
  // The page closes its stream while it is hidden, and the route keeps it from opening another.
  await page.evaluate(() => {
    Object.defineProperty(document, 'hidden', { value: true });
    document.dispatchEvent(new Event('visibilitychange'));
  });
  await submit(page, 'once');
  await expectRows(page, 'once: Failed');
  await page.getByRole('tab', { name: 'Peers' }).click();
  await page.getByRole('tab', { name: 'Overview' }).click();
  const retried = page.waitForRequest(SEND);
  await page.getByRole('button', { name: 'Retry' }).click();
  await retried;
  await expectRows(page, 'once: Failed');
  expect(await pair.texts()).toEqual(['once']);
  await page.unrouteAll();
  await page.reload();
  await expectRows(page, 'once: Sent');
  expect(await pair.texts()).toEqual(['once']);
});

test('a reload neither loses nor repeats pending messages', async ({ server, page }) => {
  const pair = await NodePair.create(server.url);
  await pair.open(page);
  await page.route(SEND, () => {});
  const request = page.waitForRequest(SEND);
  await submit(page, 'first', 'second');
  const sent = await request;
  await page.goto('about:blank');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  // The first request arrives after the page has gone.
  expect((await page.request.fetch(sent)).ok()).toBe(true);
  await pair.open(page);
  await expectRows(page, 'first: Sent', 'second: Sent');
  expect(await pair.texts()).toEqual(['first', 'second']);
});

test('a rejected message does not hold up the next one, and can be edited or discarded', async ({
  server,
  page,
  pages,
}) => {
  pages.expected.push(/status of 400/);
  const pair = await NodePair.create(server.url);
  await pair.open(page);
  const topic = page.getByLabel('Topic of the message');
  await topic.fill('no spaces');
  await submit(page, 'keep', 'drop');
  await topic.fill('');
  await submit(page, 'fine');
  await expectRows(page, 'fine: Sent', 'keep: Failed', 'drop: Failed');
  await page.getByRole('button', { name: 'Everyone (a message has failed)' }).waitFor();
  await page.getByRole('button', { name: 'Discard' }).last().click();
  await page.getByRole('button', { name: 'Edit' }).click();
  await expectRows(page, 'fine: Sent');
  expect([await page.getByLabel('Message to everyone').inputValue(), await topic.inputValue()]).toEqual([
    'keep',
    'no spaces',
  ]);
});

test('a private message to a silent peer shows its acknowledgment, and a reload keeps the conversation', async ({
  server,
  page,
}) => {
  const pair = await NodePair.create(server.url);
  await pair.open(page);
  await choose(page, 'n2');
  await submit(page, 'psst');
  await expectRows(page, 'psst: Sent, not acknowledged yet');
  const node = await pair.call('n1', 'GetNode');
  await page.waitForResponse(LIST);
  expect(await pair.call('n1', 'GetNode'), 'the page must not advance the clock').toEqual(node);
  await page.getByRole('tab', { name: 'Files' }).click();
  await page.reload();
  await page.getByRole('tab', { name: 'Overview' }).click();
  await page.getByLabel('Message to n2').waitFor();
  await pair.advance();
  await expectRows(page, 'psst: Acknowledged');
  expect([await pair.texts('n1'), await pair.texts('n2')]).toEqual([['psst'], ['psst']]);
  await choose(page, 'Everyone');
  await page.goBack();
  await page.getByLabel('Message to n2').waitFor();
});

test('an unacknowledged message is not sent again after a restart with or without state', async ({
  server,
  page,
  pages,
}) => {
  pages.expected.push(/status of 503/);
  const pair = await NodePair.create(server.url);
  await pair.open(page);
  await choose(page, 'n2');
  const restart = async (memory: string): Promise<void> => {
    await expect.poll(async () => (await readRows(page)).at(-1), PATIENT).toContain('not acknowledged yet');
    await page.waitForResponse(LIST);
    await pair.control('CrashNodes', { nodes: { names: ['n1'] } });
    await pair.control('RestartNodes', { nodes: { names: ['n1'] }, memory });
  };
  await submit(page, 'kept');
  await restart('NODE_MEMORY_KEPT');
  await pair.control('Advance', { duration: '10s' });
  await expectRows(page, 'kept: Acknowledged');
  await submit(page, 'lost');
  await restart('NODE_MEMORY_LOST');
  await expectRows(page);
  expect(await pair.texts()).toEqual([]);
});

test('the page follows the status of private messages that another client has sent', async ({ server, page }) => {
  const pair = await NodePair.create(server.url);
  await pair.call('n1', 'SendMessage', { text: 'one', destination: 'n2', minReplicas: 2 });
  await pair.open(page);
  await choose(page, 'n2');
  await pair.call('n1', 'SendMessage', { text: 'two', destination: 'n2' });
  await expectRows(page, 'one: Acknowledged', 'two: Sent, not acknowledged yet');
  await pair.call('n1', 'GiveUpMessages', { destination: 'n2' });
  await expectRows(page, 'one: Acknowledged', 'two: Given up, delivery unknown');
});

test('Enter in the name field opens the conversation with exactly that node', async ({ server, page }) => {
  const pair = await NodePair.create(server.url);
  await pair.open(page);
  for (const name of ['n2', 'n']) {
    await page.getByLabel('Find a node by name').pressSequentially(`${name}\n`);
    await page.getByLabel(`Message to ${name}`, { exact: true }).waitFor();
  }
});

test('the user can type the name of any node, and a course node promises no acknowledgment', async ({
  server,
  page,
}) => {
  const pair = await NodePair.create(server.url, { topology: { name: 'line', nodes: 3 }, course: true });
  await pair.open(page);
  await page.getByLabel('Find a node by name').fill('n3');
  await choose(page, 'Start a conversation with n3');
  await submit(page, 'far away');
  await expectRows(page, 'far away: Sent');
  await pair.advance();
  expect(await pair.texts('n3')).toEqual(['far away']);
});
