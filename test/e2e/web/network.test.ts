// Browser tests for message delivery, partitions and reconnection in the network view.

import type { Page, Route } from 'playwright-core';
import { expect } from 'vitest';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { test } from './browser.js';
import { callApi } from './call-api.js';

/** Matches the errors that a browser logs when the server is unreachable. */
const CONNECTION_ERROR = /ERR_(CONNECTION|INCOMPLETE|EMPTY|SOCKET|NETWORK)|Failed to fetch/;

const NODES = 5;

/** Creates a network through the form in the web UI. */
async function createNetwork(page: Page, url: string): Promise<void> {
  await page.goto(`${url}#networks`);
  await page
    .getByRole('textbox', { name: 'Network file contents' })
    .fill(`nodes: ${NODES}\ntopology: complete\nlinks: { delay: 100-300 ms }`);
  await page.getByRole('button', { name: 'Create' }).click();
}

async function send(page: Page, text: string): Promise<void> {
  await page.getByRole('textbox', { name: /^Message from/ }).fill(text);
  await page.getByRole('button', { name: 'Send' }).click();
}

/** Waits until the web UI shows that a message has reached the given number of nodes. */
async function waitForDelivery(page: Page, text: string, nodes: number): Promise<void> {
  await page.getByRole('listitem').filter({ hasText: text }).getByText(`${nodes} of ${NODES}`).waitFor();
}

/** Returns the two sides of the partition, starting with the side that contains n1. The sides differ between runs. */
async function getPartitionSides(url: string): Promise<[readonly string[], readonly string[]]> {
  interface FaultList {
    readonly faults: readonly {
      readonly selection: { readonly groups: readonly { readonly names: readonly string[] }[] };
    }[];
  }
  const { faults } = await callApi<FaultList>(url, 'NetworkService/ListFaults', { network: 'net1' });
  const groups = faults.flatMap(({ selection }) => selection.groups.map(({ names }) => names));
  const own = groups.findIndex((names) => names.includes('n1'));
  return [groups[own] ?? [], groups[1 - own] ?? []];
}

test('the web UI shows messages stopping at a partition, even after a reload, and reaching all nodes after it heals', async ({
  page,
  server,
}) => {
  await createNetwork(page, server.url);
  await send(page, 'to all');
  await waitForDelivery(page, 'to all', NODES);

  await page.getByRole('button', { name: 'Partition the network' }).click();
  await send(page, 'to one half');
  const [own, others] = await getPartitionSides(server.url);
  const [one, rest, other] = [own.length, others.length, others[0] ?? ''];
  await waitForDelivery(page, 'to one half', one);
  await page
    .getByRole('region', { name: 'Nodes', exact: true })
    .getByRole('button', { name: other, exact: true })
    .click();
  await send(page, 'to the other half');
  await waitForDelivery(page, 'to the other half', rest);

  await page.reload();
  await waitForDelivery(page, 'to all', NODES);
  await waitForDelivery(page, 'to one half', one);
  await waitForDelivery(page, 'to the other half', rest);
  // Speed up only now, because rendering ten times as many packets would slow down the earlier steps.
  await page.getByRole('group', { name: 'Virtual time' }).getByRole('combobox').selectOption('10×');
  await page.getByRole('region', { name: 'Faults' }).getByRole('button', { name: 'Heal' }).click();
  await waitForDelivery(page, 'to one half', NODES);
  await waitForDelivery(page, 'to the other half', NODES);
});

test('messages that are typed during a slow request are published in order, and a failed message is kept', async ({
  page,
  pages,
  server,
}) => {
  pages.expected.push(/ERR_FAILED/);
  await createNetwork(page, server.url);
  const held: Route[] = [];
  await page.route('**/SendMessage', (route) => void held.push(route));
  const field = page.getByRole('textbox', { name: /^Message from/ });
  await field.pressSequentially('one\ntwo\nthree\nunfinished');
  expect(await field.inputValue()).toBe('unfinished');
  for (const [at, action] of (['abort', 'continue', 'continue'] as const).entries()) {
    await expect.poll(() => held.length).toBe(at + 1);
    await held[at]![action]();
  }
  await page.unrouteAll();
  const listTexts = () => page.locator('.rumors .text').allTextContents();
  await expect.poll(listTexts).toEqual(['three', 'two']);
  const failure = page.getByRole('alert').filter({ hasText: /^Not confirmed.*"one"/ });
  await failure.getByRole('button', { name: 'Send again' }).click();
  await expect.poll(listTexts).toEqual(['one', 'three', 'two']);
  expect([await failure.count(), await field.inputValue()]).toEqual([0, 'unfinished']);
});

// test/web/model/network-watcher.test.ts covers reconnection without a browser.
test('the web UI reports a lost connection, catches up after reconnecting and discards its state after a server restart', {
  tags: ['extended'],
}, async ({ pages, page, server, onTestFinished }) => {
  const proxy = new TcpProxy(new URL(server.url).host);
  onTestFinished(() => {
    pages.stopCollectingErrors();
    proxy.close();
  });
  const create = async (): Promise<void> => {
    await callApi(server.url, 'NetworkService/CreateNetwork', { name: 'net1', topology: { name: 'ring', nodes: 5 } });
    await callApi(server.url, 'NetworkService/SetSpeed', { network: 'net1', speed: 10 });
  };
  const publish = (text: string) =>
    callApi(server.url, 'NodeService/SendMessage', { text }, { 'peerster-network': 'net1', 'peerster-node': 'n1' });
  const lost = page.getByText('Connection lost');
  await create();
  await page.goto(`http://${await proxy.start()}/#/net1`);
  await page.getByRole('region', { name: 'Messages' }).waitFor();
  pages.expected.push(CONNECTION_ERROR);

  const { target } = proxy;
  proxy.target = '127.0.0.1:9';
  proxy.disconnectAll();
  await lost.waitFor();
  await publish('while you were away');
  proxy.target = target;
  await page.getByRole('listitem').filter({ hasText: 'while you were away' }).getByText('5 of 5').waitFor();
  await lost.waitFor({ state: 'detached' });

  await server.kill();
  await lost.waitFor();
  await server.start();
  await page.getByText('network "net1" does not exist').waitFor();
  await create();
  await publish('to the second server');
  await page.getByRole('link', { name: 'Open the new network' }).click();
  await page.getByRole('listitem').filter({ hasText: 'to the second server' }).getByText('5 of 5').waitFor();
  expect(await page.getByText('while you were away').count()).toBe(0);
});
