// Browser tests for cluster membership in the network view.

import { expect } from 'vitest';
import { test } from './browser.js';
import { callApi } from './call-api.js';

test('the network view shows a cluster forming and detecting a crash, and replays the member lists', async ({
  page,
  server,
}) => {
  await page.goto(server.url);
  await page.getByRole('link', { name: 'Network', exact: true }).click();
  await page.getByRole('button', { name: 'Self-organizing cluster' }).click();
  await page.getByRole('button', { name: 'Create' }).click();
  const panel = page.getByRole('region', { name: 'Membership' });
  const select = (name: RegExp) => page.locator('.handles').getByRole('button', { name }).press('Enter');
  await panel.waitFor();
  await callApi(server.url, 'NetworkService/SetSpeed', { speed: 0 });
  await callApi(server.url, 'NetworkService/AwaitConverged', {});
  await panel.getByText('All 12 nodes list each other as alive').waitFor();

  await select(/^n1 \(seed\)/);
  await page.getByRole('button', { name: 'Crash', exact: true }).click();
  await panel.getByText('0 of 11 nodes have noticed that n1 failed').waitFor();
  await callApi(server.url, 'NetworkService/AwaitConverged', {});
  await panel.getByText('All 11 nodes have noticed that n1 failed').waitFor();
  await select(/^n5/);
  await panel.getByRole('row', { name: /^n1 Failed Crashed or was cut off/ }).waitFor();
  expect(await page.locator('.member-marks [data-tone=bad]').count()).toBe(1);
  expect(await page.getByRole('button', { name: 'Add link' }).count()).toBe(0);
  await page
    .locator('.events')
    .getByRole('button', { name: /11 nodes marked n1 as failed/ })
    .waitFor();

  // The event list moves when this notice disappears, which could make the click miss its button.
  await panel.getByText('This list may be incomplete').waitFor({ state: 'hidden' });
  await page
    .locator('.events')
    .getByRole('button', { name: /n1 crashed/ })
    .click();
  await panel.getByRole('row', { name: /^n1 Alive Joined/ }).waitFor();
  await page.keyboard.press('Home');
  await panel.getByText('0 of 12 nodes have discovered every running member').waitFor();
  expect(await page.getByRole('button', { name: /^Link between/ }).count()).toBe(0);
});

test('the header of the member table does not break within a word', async ({ page, server }) => {
  const call = (method: string, request: object) => callApi(server.url, `NetworkService/${method}`, request);
  await call('CreateNetwork', { topology: { nodes: 4 }, join: ['n1'] });
  await call('AwaitConverged', {});
  await page.goto(server.url);
  await page.locator('.handles').getByRole('button', { name: /^n2/ }).press('Enter');
  await call('CrashNodes', { nodes: { names: ['n4'] } });
  await call('AwaitConverged', {});
  await page.getByRole('row', { name: /^n4 Failed/ }).waitFor();
  for (const width of [1280, 375]) {
    await page.setViewportSize({ width, height: 800 });
    const lines = await page.locator('.membership thead th').evaluateAll((cells) =>
      cells.map((cell) => {
        const range = document.createRange();
        range.selectNodeContents(cell);
        return range.getClientRects().length;
      }),
    );
    expect(lines).toEqual([1, 1, 1, 1]);
    const { x, width: tableWidth } = (await page.locator('.membership table').boundingBox())!;
    expect(x + tableWidth).toBeLessThan(width);
  }
});
