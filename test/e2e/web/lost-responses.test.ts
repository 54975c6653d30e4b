// Browser tests for repeating a command on the page of a network after the server has run it and its response was lost.

import type { Locator, Page } from 'playwright-core';
import { expect } from 'vitest';
import { test } from './browser.js';
import { callApi } from './call-api.js';

const DROPPED = /ERR_FAILED/;

async function openRing(page: Page, url: string): Promise<void> {
  await callApi(url, 'NetworkService/CreateNetwork', { name: 'ring', topology: { nodes: 4 }, digest: true });
  await page.goto(`${url}#/ring`);
}

/** Lets the next call of a method reach the server, and drops its response. */
async function dropNextResponse(page: Page, method: string): Promise<void> {
  await page.route(`**/${method}`, (route) => route.fetch().then(() => route.abort()), { times: 1 });
}

/** Presses a button and waits for the response to the call that it makes. */
async function press(button: Locator, method: string): Promise<void> {
  await Promise.all([button.page().waitForResponse(`**/${method}`), button.press('Enter')]);
}

/** Presses a button, loses the response, and presses the button again. */
async function repeatAfterLoss(button: Locator, method: string): Promise<void> {
  const error = button.page().getByText('the server is not responding');
  await dropNextResponse(button.page(), method);
  await button.press('Enter');
  await error.waitFor();
  await press(button, method);
  await error.waitFor({ state: 'detached' });
}

async function count(url: string, items: 'Rumors' | 'Nodes' | 'Faults'): Promise<number | undefined> {
  const response = await callApi<Record<string, unknown[]>>(url, `NetworkService/List${items}`, {});
  return response[items.toLowerCase()]?.length;
}

test('"Send again" publishes nothing new after a lost response, even after a reload, and the run can be replayed', async ({
  server,
  page,
  pages,
}) => {
  pages.expected.push(DROPPED);
  await openRing(page, server.url);
  // Without the texts of the rumors, the page cannot see that the message was published.
  await page.route('**/{ListRumors,GetRumor,ListMessages}', (route) =>
    route.fulfill({ contentType: route.request().headers()['content-type'] ?? '', body: '' }),
  );
  const again = page.getByRole('button', { name: 'Send again' });
  for (const [at, reloads] of [false, true].entries()) {
    await dropNextResponse(page, 'SendMessage');
    await page.getByRole('textbox', { name: /^Message from/ }).pressSequentially('hello\n');
    await again.waitFor();
    if (reloads) await page.reload();
    await press(again, 'SendMessage');
    expect([await count(server.url, 'Rumors'), await again.count()]).toEqual([at + 1, 0]);
  }
  expect(await callApi(server.url, 'NetworkService/GetReplay', {})).not.toHaveProperty('omitted');
});

test.for([
  ['Add', 'AddNodes', 'Nodes', 5],
  ['Partition the network', 'AddFaults', 'Faults', 1],
] as const)(
  '"%s" takes effect once if it is repeated after a lost response, and then takes effect again',
  async ([name, method, items, expected], { server, page, pages }) => {
    pages.expected.push(DROPPED, /status of 409/);
    await openRing(page, server.url);
    const button = page.getByRole('button', { name, exact: true });
    await repeatAfterLoss(button, method);
    expect(await count(server.url, items)).toBe(expected);
    await button.click(); // A click waits until the button is no longer busy.
    await expect.poll(() => count(server.url, items)).toBe(expected + 1);
  },
);

test('a click on a node publishes once if it is repeated after a lost response', async ({ server, pages }) => {
  pages.expected.push(DROPPED);
  const page = await pages.open({ hasTools: false });
  await openRing(page, server.url);
  await repeatAfterLoss(page.getByRole('button', { name: /^n2/ }).first(), 'SendMessage');
  expect(await count(server.url, 'Rumors')).toBe(1);
});

test('a message whose request times out is not confirmed until it appears', async ({ server, page, pages }) => {
  pages.expected.push(/status of 504/);
  await openRing(page, server.url);
  const field = page.getByRole('textbox', { name: /^Message from/ });
  const rumors = page.locator('.rumors').getByText('hello');
  // An earlier message with the same text is no confirmation.
  await Promise.all([page.waitForResponse('**/SendMessage'), field.pressSequentially('hello\n')]);
  const json = { code: 'deadline_exceeded', message: 'the operation timed out' };
  await page.route('**/SendMessage', (route) => route.fulfill({ status: 504, json }));
  const [request] = await Promise.all([page.waitForRequest('**/SendMessage'), field.pressSequentially('hello\n')]);
  await rumors.waitFor();
  const notice = page.getByRole('alert');
  expect(await notice.textContent()).toMatch(/^Not confirmed/);
  await page.request.fetch(request); // The server handles the request after the page has given up.
  await notice.waitFor({ state: 'detached' });
  expect(await rumors.count()).toBe(2);
});

test('the reason for a refusal precedes a few lines of the message', async ({ server, page, pages }) => {
  pages.expected.push(/status of 4\d\d/);
  await openRing(page, server.url);
  await page.getByRole('textbox', { name: /^Message from/ }).fill('word '.repeat(1_800));
  await page.keyboard.press('Enter');
  const notice = page.getByRole('alert');
  expect((await notice.textContent())?.slice(0, 100)).toMatch(/^Not sent\. Message text is too long: 9000 bytes/);
  expect((await notice.boundingBox())?.height).toBeLessThan(250);
});
