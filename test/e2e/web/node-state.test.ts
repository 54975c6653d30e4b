// Browser tests that a node's page keeps showing the node's true state, and finds old messages.

import { expect } from 'vitest';
import { TestProcesses } from '../test-processes.js';
import { test } from './browser.js';
import { NodePair, readRows, submit } from './node-page.js';

const PATIENT = { timeout: 20_000 };

const numbered = (count: number): string[] => Array.from({ length: count }, (_, at) => `number ${at + 1}`);

test('the page of a node that was shut down comes back to life when the node restarts', async ({
  pages,
  page,
  onTestFinished,
}) => {
  pages.expected.push(/ERR_|status of 503/);
  const programs = new TestProcesses();
  onTestFinished(() => programs.killAll());
  const start = (port: string) =>
    programs.start(['node', '-UIPort=0', `-GUIPort=${port}`, '--gossip-addr=127.0.0.1:0', '-name=solo', '-ready']);
  const first = start('0');
  const { webUrl = '' } = await first.ready();
  await page.goto(webUrl);
  await submit(page, 'before');
  await expect.poll(() => readRows(page), PATIENT).toEqual(['before: Sent']);
  await page.getByRole('button', { name: 'Shut down' }).click();
  await page.getByRole('alertdialog').getByRole('button', { name: 'Shut down' }).click();
  await page.getByText('Disconnected: this node was shut down').waitFor();
  await page.getByText('node "solo" stopped with 1 message').waitFor();
  await page.getByText('Stopped', { exact: true }).waitFor();
  await first.stop();
  await start(new URL(webUrl).port).ready();
  await page.getByText('Healthy').waitFor();
  await submit(page, 'after');
  await expect.poll(() => readRows(page), PATIENT).toEqual(['after: Sent']);
  expect(await page.getByText('Disconnected').count()).toBe(0);
});

test('a list that is scrolled back by 2,000 messages counts new ones, and shows an own message', async ({
  server,
  page,
}) => {
  const pair = await NodePair.create(server.url);
  const publish = async (node: string, texts: string[]): Promise<void> => {
    await pair.call(node, 'BatchSendMessages', { texts });
    await pair.advance();
  };
  await publish('n1', numbered(50));
  await pair.open(page);
  await page.getByRole('log').evaluate((list) => list.scrollTo(0, 0));
  await page.getByRole('button', { name: 'Jump to latest' }).waitFor();
  for (const count of [1_000, 1_000]) await publish('n1', numbered(count));
  await publish('n2', ['new 1', 'new 2']);
  await page.locator('.newest', { hasText: /^2 new/ }).waitFor();
  expect(await page.locator('.unread').innerText()).toMatch(/^2\b/);
  await submit(page, 'mine');
  await expect.poll(async () => (await readRows(page)).slice(-3), PATIENT).toEqual(['new 1', 'new 2', 'mine: Sent']);
  await page.locator('.newest').waitFor({ state: 'detached' });
  const isAtEnd = (list: Element): boolean => list.scrollHeight - list.scrollTop - list.clientHeight < 2;
  expect(await page.getByRole('log').evaluate(isAtEnd)).toBe(true);
});

test('a search finds old and new messages of the selected conversation', async ({ server, page }) => {
  const pair = await NodePair.create(server.url);
  const link = 'https://example.com/Lunch_(meal)';
  await pair.call('n1', 'SendMessage', { text: `(see ${link})` });
  await pair.call('n1', 'SendMessage', { text: 'secret lunch', destination: 'n2' });
  await pair.call('n1', 'BatchSendMessages', { texts: numbered(500) });
  await pair.open(page);
  const search = page.getByLabel('Search messages');
  await search.fill('LUNCH');
  await expect.poll(() => readRows(page), PATIENT).toEqual([`(see ${link})`]);
  expect(await page.getByRole('log').getByRole('link').getAttribute('href')).toBe(link);
  await pair.call('n1', 'BatchSendMessages', { texts: ['dinner', 'lunch again'] });
  await expect.poll(() => readRows(page), PATIENT).toEqual([`(see ${link})`, 'lunch again']);
  await page.getByRole('button', { name: 'n2', exact: true }).click();
  await expect.poll(() => readRows(page), PATIENT).toEqual(['secret lunch: Sent, not acknowledged yet']);
  await search.fill('tea');
  await page.getByText('No matching messages').waitFor();
  await submit(page, 'coffee');
  await page.locator('.message', { hasText: 'coffee' }).waitFor();
  expect(await search.inputValue()).toBe('');
});

test('a running download offers Cancel after a reload', async ({ page, pages, onTestFinished }) => {
  const programs = new TestProcesses();
  onTestFinished(async () => {
    pages.stopCollectingErrors();
    await programs.killAll();
  });
  const flags = ['-UIPort=0', '-GUIPort=0', '--gossip-addr=127.0.0.1:0', '-ready'];
  const { webUrl = '' } = await programs.start(['node', ...flags]).ready();
  await page.goto(`${webUrl}#files`);
  await page.getByText('Download by metahash').click();
  await page.getByLabel('Metahash', { exact: true }).fill('ab'.repeat(32));
  await page.getByLabel('Save as').fill('film');
  await page.getByLabel('Source nodes').fill('absent');
  const started = page.waitForResponse('**/DownloadFile');
  await page.getByRole('button', { name: 'Download', exact: true }).click();
  await started;
  await page.reload();
  await page.getByRole('row', { name: 'film' }).getByRole('button', { name: 'Cancel' }).click();
  await page.getByText('No files yet').waitFor();
});

test('the demo shows its topology, and the lines of a node in the Output tab', async ({
  page,
  pages,
  onTestFinished,
}) => {
  const programs = new TestProcesses();
  onTestFinished(async () => {
    pages.stopCollectingErrors();
    await programs.killAll();
  });
  const demo = programs.start(['network', 'up', '--port', '0', '--plain', '--nodes', '3', '--engine', 'emulated']);
  const findUrl = (): string | undefined => /http:\/\/127\.0\.0\.1:\d+/.exec(demo.lines.join('\n'))?.[0];
  await demo.until(() => findUrl() !== undefined);
  await page.goto(`${findUrl()}/#/net1`);
  await page.getByText('Topology: ring').waitFor();
  await page.goto(`${findUrl()}/#/net1/n1/output`);
  await page.getByRole('list', { name: 'Output lines' }).waitFor();
});
