// Browser tests for viewing the past of a network or a node while it keeps changing.

import { expect } from 'vitest';
import { test } from './browser.js';
import { callApi } from './call-api.js';

const network = 'past';

function createNetwork(url: string): Promise<unknown> {
  return callApi(url, 'NetworkService/CreateNetwork', { name: network, topology: { name: 'line', nodes: 2 } });
}

function advance(url: string): Promise<unknown> {
  return callApi(url, 'NetworkService/Advance', { network, duration: '1s' });
}

/** Publishes messages from n1. */
async function publish(url: string, count: number, text: string): Promise<void> {
  const headers = { 'peerster-network': network, 'peerster-node': 'n1' };
  for (let sent = 0; sent < count; sent++) await callApi(url, 'NodeService/SendMessage', { text }, headers);
}

test('the graph shows the spread of an old message while the tools are closed', async ({ server: { url }, pages }) => {
  await createNetwork(url);
  await publish(url, 25, 'old');
  await advance(url);
  const page = await pages.open({ hasTools: false });
  await page.goto(`${url}#/${network}`);
  await page.locator('.rumors button').last().click();
  await page.locator('.rumors li:last-child [aria-pressed=true]').waitFor();
  await expect.poll(() => page.getByText('has the rumor').count()).toBe(2);
});

test('the panels describe a past arrival and offer commands only in the present', async ({ server: { url }, page }) => {
  await createNetwork(url);
  await page.goto(`${url}#/${network}`);
  await page.locator('.node-list').getByRole('button', { name: 'n2' }).click();
  await publish(url, 1, 'lost');
  await advance(url);
  await callApi(url, 'NetworkService/CrashNodes', { network, nodes: { all: true } });
  await callApi(url, 'NetworkService/RestartNodes', { network, nodes: { names: ['n2'] }, memory: 'NODE_MEMORY_LOST' });
  await callApi(url, 'NetworkService/PauseNodes', { network, nodes: { names: ['n2'] } });
  await page.getByText('n2 was paused').waitFor();
  await page.getByLabel('Playback position').evaluate((slider: HTMLInputElement) => {
    slider.valueAsNumber = Number(slider.max) - 100;
    slider.dispatchEvent(new Event('input'));
  });
  await page.getByText('2/2 up').waitFor();
  expect(await page.locator('.selection').innerText()).toMatch(/from n1 after [\d.]+ ms.*This is the past/s);
  expect(await page.getByRole('button', { name: /^(Crash|Pause|Resume|Send)$/ }).count()).toBe(0);
  await page.locator('.selection').getByRole('button', { name: 'Return to the present' }).click();
  await page.getByRole('button', { name: 'Resume', exact: true }).waitFor();
});

test('a conversation that has fallen behind offers the newest messages even at the end of the list', {
  tags: ['extended'],
}, async ({ server: { url }, page }) => {
  await createNetwork(url);
  await publish(url, 30, 'first');
  await page.goto(`${url}#/${network}/n1`);
  await page.locator('.message').first().waitFor();
  await page.getByRole('log').evaluate((list) => list.scrollTo(0, 0));
  await page.locator('.newest').waitFor();
  await page.getByRole('tab', { name: 'Files' }).click();
  await Promise.all(Array.from({ length: 20 }, () => publish(url, 100, 'more')));
  await publish(url, 1, 'last');
  await page.getByRole('tab', { name: 'Overview' }).click();
  await expect.poll(() => page.locator('.message').count()).toBe(2_000);
  await page.getByRole('log').evaluate((list) => {
    list.scrollTo(0, list.scrollHeight);
    list.dispatchEvent(new Event('scroll'));
    return new Promise(requestAnimationFrame);
  });
  await page.locator('.newest').click();
  await page.locator('.message', { hasText: 'last' }).waitFor();
});
