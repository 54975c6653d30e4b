// Browser tests that a conversation on a node's page keeps its order, its unread count and its draft, and that the
// page reports messages that cannot leave the node.

import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { test } from './browser.js';
import { NodePair, readRows, submit } from './node-page.js';

const PATIENT = { timeout: 10_000 };
const NODE_DOWN = /status of 503/;
const N1 = { nodes: { names: ['n1'] } };
const N2 = { nodes: { names: ['n2'] } };
const TRIANGLE = { topology: { name: 'ring', nodes: 3 } };

const numbered = (from: number, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `number ${from + at}.`);

function expectRows(page: Page, ...rows: string[]): Promise<void> {
  return expect.poll(() => readRows(page), PATIENT).toEqual(rows);
}

function conversation(page: Page, name: string) {
  return page.getByRole('navigation', { name: 'Conversations' }).getByRole('button', { name });
}

test.for([
  ['n2', 'Retry', ['first', 'second']],
  ['Everyone', 'Discard', ['second']],
] as const)(
  'a later message to %s waits for a failed message until the user presses %s',
  async ([partner, button, published], { server, page, pages }) => {
    pages.expected.push(NODE_DOWN);
    const pair = await NodePair.create(server.url);
    await pair.open(page);
    await conversation(page, partner).click();
    await pair.control('CrashNodes', N1);
    await submit(page, 'first');
    await expectRows(page, 'first: Failed');
    await pair.control('RestartNodes', { ...N1, memory: 'NODE_MEMORY_KEPT' });
    await submit(page, 'second');
    await page.getByText('Healthy').waitFor();
    await expectRows(page, 'first: Failed', 'second: Pending');
    expect(await pair.texts()).toEqual([]);
    await page.getByText('Later messages wait').waitFor();
    await page.getByRole('button', { name: button }).click();
    await expect.poll(() => pair.texts(), PATIENT).toEqual(published);
  },
);

test('a conversation whose partner is gone is marked, and a button gives its messages up', async ({
  server,
  page,
  pages,
}) => {
  pages.expected.push(NODE_DOWN);
  const pair = await NodePair.create(server.url, TRIANGLE);
  await pair.call('n1', 'SendMessage', { text: 'arrived', destination: 'n2', minReplicas: 2 });
  await pair.control('CrashNodes', N2);
  await pair.open(page);
  await conversation(page, 'n2').click();
  await submit(page, 'one', 'two');
  const pending = 'Sent, not acknowledged yet';
  await expectRows(page, 'arrived: Acknowledged', `one: ${pending}`, `two: ${pending}`);
  expect(await page.getByText('Healthy').count(), 'a new message is not overdue').toBe(1);
  await conversation(page, 'Everyone').click();
  await pair.control('Advance', { duration: '60s' });
  await page.getByText('1 warning').waitFor(PATIENT);
  await conversation(page, 'n2 (messages are not acknowledged)').click();
  await page.getByRole('button', { name: 'Give up' }).click();
  await page.getByRole('alertdialog').getByRole('button', { name: 'Give up' }).click();
  const givenUp = 'Given up, delivery unknown';
  await expectRows(page, 'arrived: Acknowledged', `one: ${givenUp}`, `two: ${givenUp}`);
  await page.getByText('Healthy').waitFor();
  expect(await conversation(page, 'not acknowledged').count()).toBe(0);
});

test.for([
  ['public', ''],
  ['private', 'n2'],
])('a restarted node warns that its dead peer lacks a %s message', async ([, destination], { server, page, pages }) => {
  pages.expected.push(NODE_DOWN);
  const pair = await NodePair.create(server.url, { storage: true });
  await pair.call('n1', 'SendMessage', { text: 'arrived', destination, minReplicas: 2 });
  await pair.control('CrashNodes', N2);
  await pair.call('n1', 'SendMessage', { text: 'pending', destination });
  await pair.advance();
  await pair.control('CrashNodes', N1);
  await pair.control('RestartNodes', { ...N1, memory: 'NODE_MEMORY_LOST' });
  await pair.control('Advance', { duration: '15s' });
  await pair.open(page);
  expect(await page.locator('.node-title .badge').innerText()).toBe('Unhealthy');
  await page.getByText('No peer is responding').waitFor();
});

test('an unread private message is counted behind 1,005 messages from another node', async ({ server, page }) => {
  const pair = await NodePair.create(server.url, TRIANGLE);
  await pair.call('n2', 'SendMessage', { text: 'early', destination: 'n1', minReplicas: 2 });
  for (let at = 0; at < 1_005; at += 67) {
    await Promise.all(numbered(at, 67).map((text) => pair.call('n3', 'SendMessage', { text, destination: 'n1' })));
    await pair.advance();
  }
  await pair.open(page);
  await conversation(page, 'n2 1 new messages').click(PATIENT);
  await expectRows(page, 'early');
  await conversation(page, 'n2 1 new messages').waitFor({ state: 'detached' });
  await conversation(page, 'Everyone').click();
  await page.reload();
  // The conversations are listed by their newest message, once that message has been loaded.
  await expect
    .poll(() => page.locator('.conversations li').allTextContents(), PATIENT)
    .toEqual(['Everyone', 'n399+ new messages', 'n2']);
});

test('a message in context is followed by all later messages as the user scrolls down', async ({ server, page }) => {
  const pair = await NodePair.create(server.url);
  const publish = async (texts: string[]): Promise<void> => {
    await pair.call('n2', 'BatchSendMessages', { texts });
    await pair.advance();
  };
  await publish(numbered(1, 450));
  await pair.open(page);
  await page.getByLabel('Search messages').fill('number 137.');
  await page.getByRole('button', { name: 'Show in context' }).click();
  const lastRow = async (): Promise<string | undefined> => (await readRows(page)).at(-1);
  await expect.poll(lastRow, PATIENT).toBe('number 237.');
  for (const last of [337, 437, 450]) {
    await page.getByRole('log').evaluate((list) => list.scrollTo(0, list.scrollHeight));
    await expect.poll(lastRow, PATIENT).toBe(`number ${last}.`);
    expect(await page.locator('.newest').innerText()).toBe('Jump to latest ↓');
  }
  await publish(['number 451.']);
  await expect.poll(lastRow, PATIENT).toBe('number 451.');
  expect((await readRows(page)).slice(-315)).toEqual(numbered(137, 315));
  await page.locator('.newest', { hasText: /^1 new/ }).waitFor();
  await page.getByRole('log').evaluate((list) => list.scrollTo(0, list.scrollHeight));
  await page.locator('.unread').waitFor({ state: 'detached' });
});

test('a reload keeps the draft of each conversation, until the draft is sent', async ({ server, page }) => {
  const pair = await NodePair.create(server.url);
  await pair.open(page);
  const [text, topic] = [page.getByLabel(/^Message to /), page.getByLabel('Topic of the message')];
  await page.getByLabel('Find a node by name').pressSequentially('absent\n');
  await page.getByLabel('Message to absent').fill('two\nlines');
  await conversation(page, 'Everyone').click();
  await topic.fill('news');
  await text.fill('half a sentence');
  await page.reload();
  expect([await text.inputValue(), await topic.inputValue()]).toEqual(['half a sentence', 'news']);
  await text.press('Enter');
  await expect.poll(() => pair.texts(), PATIENT).toEqual(['half a sentence']);
  await page.reload();
  expect(await text.inputValue()).toBe('');
  await conversation(page, 'absent').click();
  expect(await page.getByLabel('Message to absent').inputValue()).toBe('two\nlines');
});

test("the conversation with the node's own name has no messages of other conversations", async ({ server, page }) => {
  const pair = await NodePair.create(server.url);
  await pair.call('n2', 'SendMessage', { text: 'from n2', destination: 'n1', minReplicas: 2 });
  await pair.call('n1', 'SendMessage', { text: 'to n2', destination: 'n2' });
  await page.goto(`${server.url}#/pair/n1/overview?to=n1`);
  await page.getByText('No messages yet').waitFor(PATIENT);
  expect(await page.locator('#conversation').innerText()).toBe('n1');
});

test('a search for a text that is longer than any message finds nothing', async ({ server, page }) => {
  const pair = await NodePair.create(server.url);
  await pair.open(page);
  await page.getByLabel('Search messages').fill('€'.repeat(9_000));
  await page.getByText('No matching messages').waitFor(PATIENT);
});

test('the errors of a node that is down name no RPC', async ({ server, page, pages }) => {
  pages.expected.push(NODE_DOWN);
  const pair = await NodePair.create(server.url);
  await pair.open(page);
  await pair.control('CrashNodes', N1);
  await submit(page, 'hello');
  expect(await page.getByRole('log').getByRole('alert').innerText()).toMatch(/^n1 is down\. Later/i);
  await page.getByText('Connection lost: n1 is down. ').waitFor(PATIENT);
});
