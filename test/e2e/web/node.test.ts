// Browser tests for the node view: chat, private messages, file sharing and recovery from a crash.

import { writeFileSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import { test } from './browser.js';
import { callApi } from './call-api.js';

let directory: string;
beforeAll(async () => void (directory = await mkdtemp(join(tmpdir(), 'peerster-node-page-'))));
afterAll(() => rm(directory, { recursive: true, force: true }));

/** Request headers that route an API call to node n1. */
const N1 = { 'peerster-network': 'pair', 'peerster-node': 'n1' };

/** Creates two linked nodes, n1 and n2, that exchange route rumors. */
async function createPair(url: string): Promise<void> {
  await callApi(url, 'NetworkService/CreateNetwork', {
    name: 'pair',
    topology: { name: 'line', nodes: 2 },
    settings: { routeRumorInterval: 500 },
  });
  await callApi(url, 'NetworkService/SetSpeed', { network: 'pair', speed: 5 });
}

/** Slightly more than the 100 messages that the node view loads initially. */
const MESSAGES = 105;

async function openNode(page: Page, url: string, node: string): Promise<void> {
  await page.goto(`${url}#/pair/${node}`);
  await page.getByRole('heading', { name: node, exact: true }).first().waitFor();
}

test('the node view sends a message when the user presses Enter, escapes HTML and marks private messages as unread until they are opened', async ({
  server,
  page,
}) => {
  await createPair(server.url);
  await openNode(page, server.url, 'n1');
  const text = '<img src=x onerror="document.title = 1">\nand a second line';
  await page.getByLabel('Message to everyone').fill(text);
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'n2', exact: true }).first().click();
  await page.getByLabel('Message to n2').fill('between us');
  await page.keyboard.press('Enter');
  await page.locator('.message', { hasText: 'between us' }).waitFor();

  await openNode(page, server.url, 'n2');
  await page.getByText('and a second line').first().waitFor();
  expect(await page.locator('.message .text').innerText()).toBe(text);
  await page.getByRole('button', { name: 'n1 1 new messages' }).waitFor();
  await callApi(server.url, 'NodeService/SendMessage', { text: 'and again', destination: 'n2' }, N1);
  const unread = page.getByRole('button', { name: 'n1 2 new messages' });
  await unread.click();
  await page.locator('.message', { hasText: 'between us' }).waitFor();
  await unread.waitFor({ state: 'detached' });
  await page.reload();
  await page.getByRole('button', { name: 'n1', exact: true }).first().waitFor();
  expect(await page.getByText('new messages').count()).toBe(0);
});

test('the node view of a cluster member explains a failed member and filters by topic without advancing virtual time', async ({
  server: { url },
  page,
}) => {
  const network = 'pair';
  await callApi(url, 'NetworkService/CreateNetwork', { name: network, topology: { nodes: 4 }, join: ['n1'] });
  await callApi(url, 'NetworkService/AwaitConverged', { network });
  await callApi(url, 'NetworkService/CrashNodes', { network, nodes: { names: ['n3'] } });
  await callApi(url, 'NetworkService/Advance', { network, duration: '90s' });
  await callApi(url, 'NodeService/SendMessage', { data: 'AP8=', topic: 'bytes' }, N1);
  await callApi(url, 'NodeService/SendMessage', { text: 'first', topic: 'news' }, N1);
  const before = await callApi(url, 'NodeService/GetNode', {}, N1);
  await openNode(page, url, 'n1');
  await page.getByText('n3 failed 1 minute ago.').waitFor();
  await page.getByRole('button', { name: 'Show members' }).click();
  expect(await page.getByRole('row').nth(1).innerText()).toMatch(/n3\s+Failed\s+Crashed or was cut off 1 minute ago/);
  await page.getByLabel('Filter members').fill('alive');
  await expect.poll(() => page.getByRole('rowheader').count()).toBe(3);
  expect(await callApi(url, 'NodeService/GetNode', {}, N1)).toEqual(before);

  await page.getByRole('tab', { name: 'Overview' }).click();
  const texts = (): Promise<string[]> => page.locator('.message .text').allInnerTexts();
  await page.locator('.message', { hasText: 'n1:2' }).waitFor();
  expect(await texts()).toEqual(['[binary, 2 bytes: 00ff]', 'first']);
  await page.getByLabel('Filter by topic').fill('news');
  await expect.poll(texts).toEqual(['first']);
  await callApi(url, 'NodeService/SendMessage', { text: 'unrelated' }, N1);
  await page.getByLabel('Message to everyone').fill('second');
  await page.keyboard.press('Enter');
  await expect.poll(texts).toEqual(['first', 'second']);
});

test('the node view keeps its tab in the URL and falls back to the overview if the node lacks that tab', async ({
  server: { url },
  page,
}) => {
  await createPair(url);
  const expectTab = (name: string) => page.getByRole('tab', { name, selected: true }).waitFor();
  await page.goto(`${url}#/pair/n1/members`);
  await expectTab('Overview');
  await page.getByRole('tab', { name: 'Peers' }).click();
  await page.keyboard.press('ArrowRight');
  expect(new URL(page.url()).hash).toBe('#/pair/n1/files');
  await page.goBack();
  await expectTab('Peers');
  await page.reload();
  await expectTab('Peers');
});

// playground.test.ts also covers file uploads and downloads.
test('a user can share a file on one node, then search for, download and save it on another node', {
  tags: ['extended'],
}, async ({ server, pages, page }) => {
  await createPair(server.url);
  pages.expected.push(/status of 400/); // The upload of the empty file fails.
  await openNode(page, server.url, 'n1');
  const [poem, empty] = [join(directory, 'a poem.txt'), join(directory, 'empty.txt')];
  writeFileSync(poem, 'Hope is the thing with feathers\n'.repeat(2_000));
  writeFileSync(empty, '');
  await page.getByRole('tab', { name: 'Files' }).click();
  await page.getByLabel('Choose files to share').setInputFiles([empty, poem]);
  await page.getByText('Upload failed: cannot share empty.txt: the file is empty').waitFor();
  const save = page.getByRole('button', { name: 'Save' });
  await save.waitFor();

  await openNode(page, server.url, 'n2');
  await page.getByRole('tab', { name: 'Files' }).click();
  await page.getByLabel('Search for files on other nodes').fill('poem');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Download', exact: true }).first().click();
  await save.waitFor();
  const [download] = await Promise.all([page.waitForEvent('download'), save.click()]);
  expect(download.suggestedFilename()).toBe('a poem.txt');
  expect(await readFile(await download.path())).toEqual(await readFile(poem));
});

test('the node view loads older messages on scroll and shows all messages again after a crash and restart', async ({
  server,
  page,
  pages,
}) => {
  await createPair(server.url);
  for (let number = 1; number <= MESSAGES; number++)
    await callApi(server.url, 'NodeService/SendMessage', { text: `number ${number}` }, N1);
  await openNode(page, server.url, 'n1');
  await page.getByText(`number ${MESSAGES}`, { exact: true }).first().waitFor();
  expect(await page.locator('.message').count()).toBe(100);
  await page.getByRole('log').evaluate((list) => list.scrollTo(0, 0));
  await expect.poll(() => page.locator('.message').count()).toBe(MESSAGES);
  await expect.poll(() => page.getByText('number 51', { exact: true }).first().isVisible()).toBe(true);
  expect(await page.getByRole('log').evaluate((list) => list.scrollTop)).toBeGreaterThan(0);

  pages.expected.push(/status of 503/);
  await callApi(server.url, 'NetworkService/CrashNodes', { network: 'pair', nodes: { names: ['n1'] } });
  await page.getByText('Connection lost').waitFor();
  await page.getByText('Showing the last known state').waitFor();
  await page.getByLabel('Message to everyone').fill('after');
  await page.keyboard.press('Enter');
  await page.locator('.outgoing .failure').waitFor();
  await page.getByRole('button', { name: 'Restart with saved state' }).click();
  await page.getByText('Connection lost').waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'Retry' }).click();
  await page.locator('.message', { hasText: 'after' }).waitFor();
  const all = Array.from({ length: MESSAGES }, (_, index) => `number ${index + 1}`);
  expect(await page.locator('.message .text').allInnerTexts()).toEqual([...all, 'after']);
});
