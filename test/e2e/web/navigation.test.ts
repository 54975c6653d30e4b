// Browser tests for the header, the list of networks, and the loading and error states of the top-level views.

import { expect } from 'vitest';
import { test } from './browser.js';
import { callApi } from './call-api.js';

test('the header marks the current destination, and the breadcrumbs lead from a node to the list of networks', async ({
  page,
  server,
}) => {
  await callApi(server.url, 'NetworkService/CreateNetwork', { name: 'ring', topology: { name: 'ring', nodes: 5 } });
  const destinations = page.getByRole('navigation', { name: 'Main' });
  const breadcrumbs = page.getByRole('navigation', { name: 'Breadcrumb' });
  const current = () => page.locator('header [aria-current=page]').allTextContents();
  await page.goto(`${server.url}#/ring/n2`);
  await expect.poll(current).toEqual(['Network', 'n2']);
  await breadcrumbs.getByRole('link', { name: 'ring' }).click();
  await expect.poll(current).toEqual(['Network', 'ring']);
  await breadcrumbs.getByRole('link', { name: 'All networks' }).click();
  await page.getByRole('listitem').filter({ hasText: '5 nodes · 5 links' }).waitFor();
  await destinations.getByRole('link', { name: 'Strategy editor' }).click();
  await expect.poll(current).toEqual(['Strategy editor']);
  // The editor is part of the playground, but its header leads back to the server's page.
  await destinations.getByRole('link', { name: 'Lessons' }).click();
  await page.waitForURL(`${server.url}#lessons`);
  await expect.poll(current).toEqual(['Lessons']);
});

test('a link to a lesson can have a seed with leading zeros', async ({ server, page }) => {
  await page.goto(`${server.url}#/lesson-cut-07`);
  await page.getByRole('region', { name: 'Survive a partition' }).waitFor();
  expect(page.url()).toMatch(/lesson-cut-7$/);
});

test('the web UI reports a slow or unreachable server, a stale list and a missing network', async ({
  page,
  pages,
  server,
}) => {
  pages.expected.push(/ERR_FAILED|status of 404/);
  let respond = (): void => {};
  const isResponding = new Promise<void>((resolve) => (respond = resolve));
  let isReachable = false;
  await page.route('**/ListNetworks', (call) =>
    isResponding.then(() => (isReachable ? call.continue() : call.abort())),
  );
  await page.goto(`${server.url}#networks`);
  await page.getByText('Connecting…').waitFor();
  respond();
  await page.getByRole('alert').getByText('Cannot load the networks').waitFor();
  isReachable = true;
  await page.getByText('No networks yet').waitFor();
  isReachable = false;
  await page.getByText('The list may be out of date').waitFor();
  isReachable = true;
  await page.goto(`${server.url}#/missing`);
  await page.getByRole('alert').getByText('Cannot load the network', { exact: true }).waitFor();
});
