// Browser tests that a node's page explains stops, downloads and searches truthfully.

import type { Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { TestProcesses } from '../test-processes.js';
import { test } from './browser.js';
import { callApi } from './call-api.js';
import { NodePair, readRows, submit } from './node-page.js';

/** Starts the nodes `bob` and `ann`. Bob is a configured peer of Ann, whose page the tests open. */
async function startPair(...annFlags: string[]) {
  const programs = new TestProcesses();
  onTestFinished(() => programs.killAll());
  const start = async (...flags: string[]) => {
    const program = programs.start(['node', '-UIPort=0', '--gossip-addr=127.0.0.1:0', '-ready', ...flags]);
    const { webUrl = '', gossipAddress } = await program.ready();
    return { program, url: `${webUrl}/`, gossipAddress };
  };
  const bob = await start('-name=bob', '-GUIPort=0');
  return { bob, ann: await start('-name=ann', '-GUIPort=0', `-peers=${bob.gossipAddress}`, ...annFlags) };
}

/** Shares a file from a node's page, and returns its metahash. */
async function share(page: Page, url: string, call: () => Promise<unknown>, bytes = 100): Promise<string> {
  await page.goto(url);
  const buffer = Buffer.from(Array.from({ length: bytes / 4 }, (_, at) => at).join());
  await page.locator('[type=file]').setInputFiles({ name: 'report.bin', mimeType: 'text/plain', buffer });
  await page.getByRole('button', { name: 'Save' }).waitFor();
  return ((await call()) as { files: [{ metahash: string }] }).files[0].metahash;
}

test('a stop whose handover fails is shown as a stop, with the warning of the node', async ({ pages, page }) => {
  pages.expected.push(/ERR_|status of 50/);
  const { ann, bob } = await startPair('--set=drainTimeout=200ms');
  await callApi(bob.url, 'NodeService/SendMessage', { text: 'hello' });
  await page.goto(ann.url);
  await page.getByText('hello', { exact: true }).waitFor();
  await bob.program.stop('SIGKILL');
  await callApi(ann.url, 'NodeService/SendMessage', { text: 'lost', destination: 'bob' });
  await page.getByRole('button', { name: 'Shut down' }).click();
  await page.getByRole('alertdialog').getByRole('button', { name: 'Shut down' }).click();
  await page.getByText('Stopped', { exact: true }).waitFor();
  await page.getByText(/this node was shut down; .*1 /).waitFor();
});

test('a configured peer that has stopped gracefully is shown as stopped', async ({ pages, page }) => {
  pages.expected.push(/ERR_|status of 50/);
  const { ann, bob } = await startPair();
  await page.goto(`${ann.url}#peers`);
  await page.getByRole('row', { name: /bob.*Reachable/ }).waitFor();
  await bob.program.stop();
  await page.getByRole('row', { name: /bob.*Stopped/ }).waitFor();
  await page.getByText('Every peer has stopped.').waitFor();
});

test('closing the tab asks for confirmation only while a message is pending', async ({ server, page }) => {
  await (await NodePair.create(server.url)).open(page);
  const isGuarded = () => page.evaluate(() => onbeforeunload !== null);
  await submit(page, 'sent');
  await expect.poll(() => readRows(page)).toEqual(['sent: Sent']);
  expect(await isGuarded()).toBe(false);
  await page.route('**/SendMessage', () => {}); // The request never reaches the node.
  await submit(page, 'pending');
  const [dialog] = await Promise.all([page.waitForEvent('dialog'), page.close({ runBeforeUnload: true })]);
  expect(dialog.type()).toBe('beforeunload');
  await dialog.dismiss();
});

test('a download resumes after a restart, which makes the node forget its sources', async ({ server, pages, page }) => {
  pages.expected.push(/status of (404|50)/);
  const shape = {
    topology: undefined,
    networkFile: 'nodes: 2\ntopology: line\nstorage: true\nlinks: { delay: 100 ms }',
  };
  const pair = await NodePair.create(server.url, shape);
  const metahash = await share(page, `${server.url}#/pair/n2/files`, () => pair.call('n2', 'ListFiles'), 1_000_000);
  await pair.control('SetSpeed', { speed: 0.2 });
  await page.goto(`${server.url}#/pair/n1/files`);
  await page.getByText('Download by metahash').click();
  await page.getByLabel('Metahash', { exact: true }).fill(metahash);
  await page.getByLabel('Save as').fill('copy');
  await page.getByLabel('Source nodes').fill('n2');
  await page.getByRole('button', { name: 'Download', exact: true }).click();
  await page.getByText(/\d+ of \d+ chunks/).waitFor();
  await page.goto('about:blank');
  await pair.control('RestartNodes', { nodes: { names: ['n1'] }, memory: 'NODE_MEMORY_LOST' });
  await pair.control('SetSpeed', { speed: 2 });
  await page.goto(`${server.url}#/pair/n1/files`);
  await page.getByRole('button', { name: 'Resume' }).click();
  await page.getByRole('row', { name: 'copy' }).getByRole('button', { name: 'Save' }).waitFor();
});

test('a file search ignores letter case, and a source that has deleted the file is not called unresponsive', async ({
  pages,
  page,
}) => {
  pages.expected.push(/ERR_|status of 50/);
  const { ann, bob } = await startPair();
  const metahash = await share(page, `${bob.url}#files`, () => callApi(bob.url, 'NodeService/ListFiles', {}));
  await page.goto(`${ann.url}#files`);
  await page.getByLabel('Search for files on other nodes').fill('REPORT');
  await page.getByRole('button', { name: 'Search', exact: true }).click();
  const result = page.locator('.results li', { hasText: 'report.bin' });
  await result.waitFor();
  await callApi(bob.url, 'NodeService/DeleteFile', { metahash });
  await result.getByRole('button', { name: 'Download' }).click();
  await page.getByText('bob (running, but seems to lack the file)').waitFor();
});

test('a click on a search result shows it in context, and another conversation ends the search', async ({
  server,
  page,
}) => {
  const pair = await NodePair.create(server.url);
  await pair.call('n1', 'SendMessage', { text: 'secret', destination: 'n2' });
  await pair.call('n1', 'BatchSendMessages', { texts: Array.from({ length: 600 }, (_, at) => `number ${at}.`) });
  await pair.open(page);
  const search = page.getByLabel('Search messages');
  await search.fill('number 250.');
  await expect.poll(() => readRows(page)).toEqual(['number 250.']);
  await page.getByText('number 250.').first().click();
  await expect.poll(() => readRows(page)).toEqual(expect.arrayContaining(['number 249.', 'number 251.']));
  expect(await search.inputValue()).toBe('');
  const [list, row] = await Promise.all(
    ['[role=log]', '.message[aria-current=true]'].map((each) => page.locator(each).boundingBox()),
  );
  expect((row?.y ?? 0) - (list?.y ?? 0)).toSatisfy((top: number) => top > 0 && top < (list?.height ?? 0));
  await page.getByRole('button', { name: 'Jump to latest' }).click();
  await expect.poll(async () => (await readRows(page)).at(-1)).toBe('number 599.');
  await search.fill('number 7.');
  await expect.poll(() => readRows(page)).toEqual(['number 7.']);
  await page.getByRole('button', { name: 'n2', exact: true }).click();
  await expect.poll(() => readRows(page)).toEqual(['secret: Sent, not acknowledged yet']);
});
