// Browser tests that check that the whole network page describes the displayed time, also in replays and after reloads.

import { createConnectTransport } from '@connectrpc/connect-web';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import { NodeMemory } from '../../../src/gen/web/peerster/v1alpha/network_pb.js';
import { Api } from '../../../src/web/api/api.js';
import { RandomHistory } from '../../web/random-history.js';
import { test } from './browser.js';

const network = 'lab';

function connect(url: string): Api {
  return new Api(createConnectTransport({ baseUrl: url.replace(/\/$/, '') }), undefined);
}

/** Creates the line n1 to n4 with a paused clock, and opens its page. */
async function openLine(page: Page, url: string) {
  const api = connect(url);
  const value = 'nodes: 4\ntopology: line\nlinks: { delay: 100 ms }\nwarmUp: 0';
  await api.networks.createNetwork({ name: network, seed: 42n, shape: { case: 'networkFile', value } });
  await page.goto(`${url}#/${network}`);
  await page.getByText('4/4 up').waitFor();
  return {
    networks: api.networks,
    advance: (ms: number) => api.networks.advance({ network, duration: toDuration(ms) }),
    publish: (node: string, text: string) => api.node({ network, node }).sendMessage({ text }),
    isolate: (id: string, node: string) => {
      const selection = { groups: [{ names: [node] }, { names: ['*'] }] };
      return api.networks.addFaults({ network, faults: [{ id, selection, kind: { case: 'linkFailure', value: {} } }] });
    },
  };
}

function waitForTime(page: Page, ms: number): Promise<void> {
  return page.locator('.displayed-time', { hasText: new RegExp(`^${(ms / 1_000).toFixed(2)} s`) }).waitFor();
}

async function seek(page: Page, ms: number): Promise<void> {
  await page.getByLabel('Playback position').evaluate((slider: HTMLInputElement, to) => {
    slider.valueAsNumber = to;
    slider.dispatchEvent(new Event('input'));
  }, ms);
  await waitForTime(page, ms);
}

async function createFromFile(page: Page, url: string, text: string): Promise<void> {
  await page.goto(`${url}#networks`);
  await page.getByRole('textbox', { name: 'Network file contents' }).fill(text);
  await page.getByRole('button', { name: 'Create' }).click();
  await page.locator('.caption').waitFor();
}

const caption = (page: Page) => expect.poll(() => page.locator('.caption p').textContent());

test('after a reload, a seek into a healed partition shows its links, its caption and its reason, but no commands', async ({
  server,
  pages,
}) => {
  const page = await pages.open({ viewport: { width: 1280, height: 800 } });
  const { networks, advance, publish, isolate } = await openLine(page, server.url);
  await advance(1_000);
  await isolate('first', 'n4');
  await isolate('second', 'n1');
  await caption(page).toContain('n1 cannot reach n2, n3 and n4. 1 other fault is active.');
  await networks.healFaults({ network, ids: ['second'] });
  await caption(page).toBe('The network is partitioned: n1, n2 and n3 cannot reach n4.');
  await publish('n1', '<b>text</b>');
  await advance(2_000);
  await networks.healFaults({ network });
  await advance(7_000);
  await caption(page).toContain('Select a link');

  await page.reload();
  await page.getByRole('button', { name: 'n1:1 <b>text</b> 4 of 4' }).waitFor();
  await page.getByText('Topology: line · Strategy: tree · Random seed: 42').waitFor();
  await seek(page, 2_000);
  await caption(page).toBe('The network is partitioned: n1, n2 and n3 cannot reach n4.');
  await page.getByRole('button', { name: 'Link between n3 and n4 (cut)' }).waitFor({ state: 'attached' });
  expect(await page.getByRole('button', { name: /^(Heal|Send|Add|Apply|Partition.*)$/ }).count()).toBe(0);
  const explain = page.getByRole('button', { name: 'Explain n1:1' });
  expect((await explain.boundingBox())?.y).toBeLessThan(400);
  await explain.click();
  await page.getByText('At 2.00 s: No path leads from a node that has this message to n4.').waitFor();
  await seek(page, 500);
  await caption(page).toBe('All nodes are up, and no faults are active.');
  await page.getByText('No messages yet.').waitFor();
});

test('the timeline and the event list name events in their order, and a recovered message keeps its delivery time', async ({
  server,
  page,
}) => {
  const { networks, advance, publish } = await openLine(page, server.url);
  const nodes = (name: string) => ({ network, nodes: { names: [name] } });
  await advance(1_000);
  await networks.crashNodes(nodes('n4'));
  await publish('n1', 'hello');
  await networks.pauseNodes(nodes('n3'));
  await networks.resumeNodes(nodes('n3'));
  await advance(4_000);
  await expect
    .poll(() => page.locator('.events span').allTextContents())
    .toEqual(['n3 was resumed', 'n3 was paused', 'n1 published n1:1 “hello”', 'n4 crashed']);
  await page.getByText('Delivered to all 3 running nodes in').waitFor();
  const delivered = (await page.locator('.spread').innerText()).split('. ')[0] as string;
  await networks.restartNodes({ ...nodes('n1'), memory: NodeMemory.LOST });
  await advance(5_000);
  await waitForTime(page, 10_000);
  await page.locator('.spread', { hasText: delivered }).waitFor();
  await page.locator('.node-list').getByRole('button', { name: 'n1' }).click();
  await page.getByText('Published n1:1. Lost it in a restart, and recovered it from n2').waitFor();

  const readLabel = (mark: Element) => getComputedStyle(mark, '::after').content;
  const crash = page.getByRole('button', { name: 'At 1.00 s, n4 crashed' });
  await page.keyboard.press('Tab');
  await crash.focus();
  expect(await crash.evaluate(readLabel)).toContain('n4 crashed');
  const publication = page.getByRole('button', { name: 'At 1.00 s, n1 published' });
  await publication.hover();
  expect(await publication.evaluate(readLabel)).toContain('hello');
  await page.getByRole('button', { name: /^At 5.00 s, .*restarted without state/s }).click();
  await waitForTime(page, 5_000);

  await page.getByRole('button', { name: 'Replay slowly' }).click();
  expect(Number(await page.getByLabel('Playback speed').inputValue())).toBeLessThan(1);
  await page.getByRole('button', { name: 'Live' }).click();
  await seek(page, 2_000);
  expect(await page.getByLabel('Playback speed').inputValue()).toBe('1');
});

test('a run stops at its end, and its replay is a recording whose verdict survives a reload and a lost response', async ({
  server,
  pages,
  page,
}) => {
  const { networks } = connect(server.url);
  const file = `name: short
nodes: 3
topology: line
warmUp: 0
workload: { from: n1, every: 200 ms }
timeline: [{ at: 0 s, partition: [n3, "*"] }]
end: 1 s
assert: [noneLost]`;
  await createFromFile(page, server.url, file);
  await page.getByRole('alert').getByText('The run reached its end at 1.00 s.').waitFor();
  expect((await networks.getNetwork({ network: 'short' })).network).toMatchObject({ speed: 0, time: { seconds: 1n } });
  await page.getByText('Report', { exact: true }).click();
  await page.getByRole('button', { name: 'Create link' }).click();
  await page.goto(await page.getByRole('textbox', { name: 'Link to this run' }).inputValue());
  pages.expected.push(/status of 409/); // The replay first tries the name of the original network.
  await page.getByRole('button', { name: 'Start replay' }).click();
  const verdict = page.getByRole('alert').filter({ hasText: /^FAIL: .*The replay matches the original run/ });
  await verdict.waitFor();
  const before = await networks.getReport({ network: 'net1' });

  pages.expected.push(/ERR_FAILED/);
  await page.route('**/GetReport', (call) => call.abort(), { times: 1 });
  await page.reload();
  await verdict.waitFor();
  await page.getByText('No path leads from a node that has this message to n3.').waitFor();
  await seek(page, 0);
  await page.getByLabel('Playback speed').selectOption('10×');
  await page.getByRole('button', { name: 'Play', exact: true }).click();
  await page.getByRole('button', { name: 'End', exact: true, pressed: true }).waitFor();
  expect(await page.getByRole('button', { name: /^(\+1 s|Heal|Send)$/ }).count()).toBe(0);
  expect(await networks.getReport({ network: 'net1' })).toEqual(before);
});

test('the URL of a deleted network and of its nodes opens no other network, even if it has the same name', async ({
  server,
  pages,
  page,
}) => {
  const { networks } = await openLine(page, server.url);
  const address = page.url();
  pages.expected.push(/status of (404|503)/);
  await networks.deleteNetwork({ network });
  await networks.createNetwork({ name: network, shape: { case: 'topology', value: { name: 'ring', nodes: 5 } } });
  const notice = page.getByText('This network was deleted');
  await notice.waitFor();
  for (const url of [`${address}/n1`, address]) {
    await page.goto(url);
    await page.reload();
    await notice.waitFor();
  }
  await page.getByRole('link', { name: 'Open the new network' }).click();
  await page.getByText('5/5 up').waitFor();
});

test('the form creates a network with a radio range, in which nodes move, join and leave', async ({
  server,
  pages,
}) => {
  const page = await pages.open({ reducedMotion: 'reduce' });
  const { networks } = connect(server.url);
  const readNodes = async () => (await networks.getNetwork({ network })).nodes;
  await page.goto(`${server.url}#networks`);
  await page.getByRole('button', { name: 'Moving nodes' }).click();
  await page.getByLabel('Name (optional)').fill(network);
  await page.getByLabel('Nodes', { exact: true }).fill('4');
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('button', { name: 'Link between n1 and n2' }).waitFor({ state: 'attached' });
  await page.getByText('Drawing the network').waitFor({ state: 'detached' });
  await networks.setSpeed({ network, speed: 0 });
  const locate = (node: number) =>
    page.locator(`.handles [data-at="${node}"]`).evaluate((handle) => handle.getBoundingClientRect().toJSON());
  const [first, second] = [await locate(0), await locate(1)];
  const pixelsPerUnit = (second.x - first.x) / 80;

  // Slow responses must not lose the end of the drag.
  await page.route('**/MoveNode', (call) => void setTimeout(() => void call.continue(), 300));
  await page.mouse.move(second.x, second.y);
  await page.mouse.down();
  await page.mouse.move(second.x + 30 * pixelsPerUnit, second.y, { steps: 4 });
  await page.mouse.up();
  await expect.poll(async () => (await readNodes())[1]?.position?.x).toBeCloseTo(110, 0);
  await page.getByRole('button', { name: 'Link between n1 and n2' }).waitFor({ state: 'detached' });
  expect(Number(await page.locator('.radio-range circle').getAttribute('r')) / pixelsPerUnit).toBeCloseTo(100, 0);

  await page.getByLabel('Position x').fill('500');
  await page.getByRole('button', { name: 'Move', exact: true }).click();
  await caption(page).toBe('There is no path from n2 to the other nodes.');
  // The view, which stood still during the drag, follows a node that leaves it.
  const canvas = (await page.locator('.stage canvas').boundingBox())!;
  await expect.poll(async () => (await locate(1)).x).toBeLessThan(canvas.x + canvas.width);
  await page.getByRole('button', { name: 'Remove…' }).click();
  await page.getByRole('alertdialog').getByRole('button', { name: 'Remove' }).click();
  await page.getByText('3/3 up').waitFor();
  await page.getByRole('button', { name: 'Add', exact: true }).click();
  await expect.poll(async () => (await readNodes()).find(({ name }) => name === 'n5')?.linkCount).toBeGreaterThan(0);
});

/** Returns the page's statements about the network, without the commands and hints that only the present has. */
function readClaims(page: Page): Promise<unknown> {
  return page.evaluate(() => {
    const read = (selector: string) => [...document.querySelectorAll(selector)].map((each) => each.textContent).sort();
    return {
      caption: read('.caption p').filter((text) => !/^(Select a link|All nodes are up)/.test(text)),
      badges: read('.caption .badge').filter((text) => /\d/.test(text)),
      graph: read('.handles button'),
      legend: read('.legend :is(.reached, .fault, .off)'),
      rumors: read('.rumors li > :first-child .quiet'),
      faults: read('.faults p'),
      nodes: read('.node-list tbody tr'),
    };
  });
}

// test/web/reload.test.ts runs many more histories without a browser.
test.for([2, 3])(
  'the page after a reload and a seek equals the page that watched live (seed %i)',
  { tags: ['extended'] },
  async (seed, { server, page }) => {
    const api = connect(server.url);
    const history = new RandomHistory(api, network, seed);
    await history.create();
    await page.goto(`${server.url}#/${network}`);
    await page.getByText('6/6 up').waitFor();
    const moments = new Map<number, unknown>();
    for (let moment = 0; moment < 4; moment++) {
      for (let step = 0; step < 4; step++) await history.step();
      // Once the page has played this last step, it has also applied the events before it.
      const { time } = await api.networks.advance({ network, duration: toDuration(100) });
      await page.waitForFunction(
        (ms) => document.querySelector<HTMLInputElement>('.track input')?.valueAsNumber === ms,
        fromDuration(time),
      );
      await waitForTime(page, fromDuration(time));
      await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
      moments.set(fromDuration(time), await readClaims(page));
    }
    await page.reload();
    for (const [time, claims] of moments) {
      await seek(page, time);
      await expect.poll(() => readClaims(page), { message: `seed ${seed} at ${time} ms` }).toEqual(claims);
    }
  },
);
