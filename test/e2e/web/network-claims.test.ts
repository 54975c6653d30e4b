// Browser tests for what the network view claims about paths, faults, events, verdicts and positions.

import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { test } from './browser.js';
import { callApi } from './call-api.js';

/** Creates a network with a paused clock, and returns a function that calls a method of NetworkService on it. */
async function create(url: string, request: object) {
  const call = <Result>(method: string, fields: object = {}) =>
    callApi<Result>(url, `NetworkService/${method}`, { network: 'lab', ...fields });
  await callApi(url, 'NetworkService/CreateNetwork', { name: 'lab', seed: '1', ...request });
  return call;
}

const LINE = { topology: { name: 'line', nodes: 4 } };
const publish = (node: string) => ({ publish: { node, text: `from ${node}` } });
const cutBetweenHalves = (oneWay: boolean) => ({
  fault: {
    id: 'partition-3416487055',
    linkFailure: {},
    selection: { groups: [{ names: ['n1', 'n2'] }, { names: ['n3', 'n4'] }], oneWay },
  },
});
const handleOf = (page: Page, name: string) =>
  page.locator('.handles').getByRole('button', { name: new RegExp(`^${name}\\b`) });

test('a one-way partition blocks only the paths in its direction', async ({ server: { url }, page }) => {
  const call = await create(url, LINE);
  await call('RunTimeline', { entries: [cutBetweenHalves(true), publish('n1')] });
  await call('Advance', { duration: '5s' });
  await call('RunTimeline', { entries: [{ fault: { delay: { constant: '60s' } } }, publish('n4')] });
  await call('Advance', { duration: '1s' });
  await page.goto(url);
  await page.getByText('There is no path from n1 and n2 to the other nodes.').waitFor();
  await page.getByRole('button', { name: 'Explain n4:1' }).click();
  await page.getByText('The message has not reached n1, n2 and n3 yet, although a path exists.').waitFor();
  await page.getByRole('button', { name: 'Explain n1:1' }).click();
  await page.getByText('No path leads from a node that has this message to n3 and n4.').waitFor();
});

test('Explain covers only its own message, and shows no fault IDs', async ({ server: { url }, page }) => {
  const call = await create(url, LINE);
  await call('RunTimeline', { entries: [cutBetweenHalves(false), publish('n1'), publish('n4')] });
  await call('Advance', { duration: '5s' });
  await page.goto(url);
  await page.getByRole('button', { name: 'Explain n1:1' }).click();
  await expect
    .poll(() => page.locator('.explanation .quiet').allTextContents())
    .toEqual(['n3 is missing rumor 1 from n1: the link from n2 to n3 is down']);
});

test('a partition of all nodes is described by its two groups', async ({ server: { url }, page }) => {
  const call = await create(url, LINE);
  const groups = [['n1', 'n2'], ['n3', 'n4'], ['*']].map((names) => ({ names }));
  await call('AddNodes', { nodes: [{ name: 'gone' }] });
  await call('RemoveNodes', { nodes: { names: ['gone'] } });
  await call('AddFaults', { faults: [{ linkFailure: {}, selection: { groups } }] });
  await page.goto(url);
  await page.getByText('the link failure between n1, n2 and n3, n4 started').waitFor();
  expect(await page.getByText('all other nodes').count()).toBe(0);
});

test('a click on a report of members jumps to the moment when all of them had noticed', async ({ server, page }) => {
  const call = await create(server.url, { topology: { nodes: 12 }, join: ['n1'], defaultJitter: true });
  await call('AwaitConverged');
  await call('CrashNodes', { nodes: { names: ['n6'] } });
  await call('Advance', { duration: '20s' });
  await page.goto(server.url);
  await page.getByText('All 11 nodes have noticed that n6 failed').first().waitFor();
  // Leave the present first, because it has the same finding.
  await page.keyboard.press('Home');
  await page.getByText('All 11 nodes have noticed').first().waitFor({ state: 'detached' });
  await page.locator('.events').getByRole('button', { name: '11 nodes marked n6 as failed' }).press('Enter');
  await page.getByText('All 11 nodes have noticed that n6 failed').first().waitFor();
});

test('the graph stops drawing a selected link that has been removed', async ({ server: { url }, pages }) => {
  const call = await create(url, { topology: { nodes: 2 }, radioRange: 100 });
  for (const [x, node] of ['n1', 'n2'].entries()) await call('MoveNode', { node, x: 50 * x });
  const page = await pages.open({ draws: true });
  await page.goto(url);
  await handleOf(page, 'n1').press('Enter');
  await page.getByRole('button', { name: 'Link to n2' }).click();
  await call('RemoveLinks', { links: [{ a: 'n1', b: 'n2' }] });
  await page.getByText('This link has been removed.').waitFor();
  const { x, y, width, height } = (await page.locator('canvas').boundingBox())!;
  const capture = (top: number) => page.screenshot({ clip: { x: x + width / 2, y: top, width: 4, height: 40 } });
  // The middle of the link must look like the background above it.
  await expect.poll(async () => (await capture(y + height / 2 - 20)).equals(await capture(y + 10))).toBe(true);
});

test('a file without an end gets its verdict when "network run" would end, and the network goes on', async ({
  server: { url },
  page,
}) => {
  await page.goto(`${url}#networks`);
  const file = readFileSync(`${ROOT}examples/networks/partition.yaml`, 'utf8');
  await page.getByRole('textbox', { name: 'Network file contents' }).fill(file);
  await page.getByRole('button', { name: 'Create' }).click();
  await page.locator('.caption').waitFor();
  await expect
    .poll(async () => JSON.stringify(await callApi(url, 'NetworkService/ListNetworks', {})))
    .toMatch('"speed"');
  await callApi(url, 'NetworkService/SetSpeed', { speed: 5 });
  await page
    .getByText(/The run was complete at \d+\.\d\d s, and the network keeps running. No assertion failed/)
    .waitFor();
  await handleOf(page, 'n3').press('Enter');
  await page.getByRole('button', { name: 'Crash', exact: true }).click();
  await page.locator('.caption').getByText('n3 crashed').waitFor();
});

test('the list of events says that older events were dropped', { tags: ['extended'] }, async ({ server, page }) => {
  const call = await create(server.url, { topology: { nodes: 12 }, join: ['n1'] });
  await page.goto(server.url);
  await page.locator('.caption').waitFor();
  await page.goto('about:blank');
  await call('CrashNodes', { nodes: { names: ['n6'] } });
  await call('Advance', { duration: '2400s' });
  await page.goto(server.url);
  const events = page.getByRole('region', { name: 'Events' });
  await events.getByText(/The events before .* are no longer available/).waitFor();
  expect(await events.getByText('No events yet').count()).toBe(0);
});

test('neither page publishes a message that consists of spaces', async ({ server: { url }, page }) => {
  const call = await create(url, LINE);
  await page.goto(url);
  for (const field of ['Message from n1', 'Message to everyone']) {
    for (const text of [' \t ', ` ${field} `]) {
      await page.getByRole('textbox', { name: field }).fill(text);
      await page.keyboard.press('Enter');
    }
    await page.getByText(field).last().waitFor();
    await expect.poll(async () => JSON.stringify(await call('ListRumors'))).toContain(`" ${field} "`);
    if (field === 'Message to everyone') break;
    await handleOf(page, 'n1').press('Enter');
    await page.getByRole('link', { name: 'View messages, peers and files' }).click();
  }
  expect((await call<{ rumors: unknown[] }>('ListRumors')).rumors).toHaveLength(2);
});

/** Returns how far node `c` is drawn along the way from `a` to `b`, from 0 to 1. */
async function measureProgress(page: Page): Promise<number> {
  const [a, b, c] = await Promise.all(['a', 'b', 'c'].map(async (name) => (await handleOf(page, name).boundingBox())!));
  return Math.round((100 * (c!.x - a!.x)) / (b!.x - a!.x)) / 100;
}

test('a network with mobility is drawn at its positions, which cannot be edited', async ({ server, pages }) => {
  const networkFile = `
nodes: [a, b, c]
mobility:
  range: 100
  until: 10 s
  move:
    paths:
      - { node: a, waypoints: [[0, 0, 0]] }
      - { node: b, waypoints: [[0, 400, 0]] }
      - { node: c, waypoints: [[0, 0, 50], [10 s, 400, 50]] }
warmUp: 1 s`;
  const call = await create(server.url, { networkFile });
  await call('Advance', { duration: '4s' });
  const page = await pages.open({ draws: true });
  await page.goto(server.url);
  await expect.poll(() => measureProgress(page)).toBe(0.3);
  await handleOf(page, 'c').press('Enter');
  await page.getByText('Position: 120, 50').waitFor();
  expect(await page.getByText('Drag a node').count()).toBe(0);
  await page.keyboard.press('Home');
  await expect.poll(() => measureProgress(page)).toBe(0);
});

test('the replay of a network with a radio range shows the original positions', async ({ server, pages }) => {
  const call = await create(server.url, {
    topology: { nodes: 3 },
    names: ['a', 'b', 'c'],
    radioRange: 100,
    digest: true,
  });
  for (const [node, x] of Object.entries({ a: 0, b: 400, c: 0 })) await call('MoveNode', { node, x });
  await call('MoveNode', { node: 'c', x: 400, speed: 40 });
  await call('Advance', { duration: '8s' });
  const page = await pages.open({ draws: true });
  await page.goto(server.url);
  await page.getByText('Report', { exact: true }).click();
  await page.getByRole('button', { name: 'Create link' }).click();
  await page.goto(await page.getByRole('textbox', { name: 'Link to this run' }).inputValue());
  pages.expected.push(/status of 409/); // The original network has the name that the replay tries first.
  await page.getByRole('button', { name: 'Start replay' }).click();
  await page.getByText('The replay matches the original run').waitFor();
  await expect.poll(() => measureProgress(page)).toBe(0.8);
});

test('the page counts the nodes that it draws without a position', async ({ server: { url }, page }) => {
  const call = await create(url, { topology: { nodes: 2 }, radioRange: 100 });
  await page.goto(url);
  await page.getByText('2 nodes without a position').waitFor();
  await call('MoveNode', { node: 'n1' });
  await page.getByText('1 node without a position').waitFor();
  await call('MoveNode', { node: 'n2' });
  await page.getByText('without a position').waitFor({ state: 'detached' });
});
