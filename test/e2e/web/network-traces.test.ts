// Browser tests for networks that follow a trace: the upload, the positions in the past, and a page that falls behind.
// cspell:ignore requestfailed

import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { test } from './browser.js';
import { callApi } from './call-api.js';

const call = (url: string, method: string, fields: object = {}) => callApi(url, `NetworkService/${method}`, fields);
const handleOf = (page: Page, name: string) =>
  page.locator('.handles').getByRole('button', { name: new RegExp(`^${name}\\b`) });

/** Returns floating car data with a sample per second. Vehicle `i` drives at 1 m/s along the line y = 200 i. */
function floatingCarData(vehicles: number, seconds: number, isPresent = (_vehicle: number, _second: number) => true) {
  const steps = Array.from({ length: seconds + 1 }, (_, second) => {
    const present = Array.from({ length: vehicles }, (_, index) => index).filter((index) => isPresent(index, second));
    const rows = present.map((index) => `<vehicle id="v${index}" x="${second}" y="${200 * index}"/>`);
    return `<timestep time="${second}">${rows.join('')}</timestep>`;
  });
  return `<fcd-export>\n${steps.join('\n')}\n</fcd-export>\n`;
}

async function openTrace(page: Page, url: string, trace: string): Promise<void> {
  await call(url, 'CreateNetwork', {
    networkFile: 'mobility: { range: 100, step: 1 s, move: { positions: fcd.xml } }\nwarmUp: 0',
    files: { 'fcd.xml': Buffer.from(trace).toString('base64') },
  });
  await page.goto(url);
  await page.locator('.caption').waitFor();
}

async function seek(page: Page, seconds: number): Promise<void> {
  await page.getByRole('slider', { name: 'Playback position' }).fill(`${1_000 * seconds}`);
}

async function setHidden(page: Page, isHidden: boolean): Promise<void> {
  await page.evaluate((hidden) => {
    Object.defineProperty(document, 'hidden', { value: hidden, configurable: true });
    Object.defineProperty(document, 'visibilityState', { value: hidden ? 'hidden' : 'visible', configurable: true });
    document.dispatchEvent(new Event('visibilitychange', { bubbles: true }));
  }, isHidden);
}

/** Hides the page while an hour passes, in which the server discards events that the page has not read. */
async function missEvents(page: Page, url: string): Promise<void> {
  await openTrace(
    page,
    url,
    floatingCarData(21, 3_601, (vehicle, second) => vehicle < 20 || second < 10 || second > 3_000),
  );
  await call(url, 'Advance', { duration: '5s' });
  await handleOf(page, 'v1').press('Enter');
  await page.getByText('Position: 5, 200').waitFor();
  await Promise.all([page.waitForEvent('requestfailed'), setHidden(page, true)]);
  await call(url, 'Advance', { duration: '3595s' });
  await setHidden(page, false);
}

test('a seek to the start of an hour of floating car data shows the positions of that time', async ({
  server: { url },
  page,
}) => {
  await openTrace(page, url, floatingCarData(2, 3_601));
  await call(url, 'Advance', { duration: '3600s' });
  await handleOf(page, 'v1').press('Enter');
  await page.getByText('Position: 3600, 200').waitFor();
  await seek(page, 60);
  await page.getByText('Position: 60, 200').waitFor();
});

test('a page that has fallen behind catches up without an error, and names the times that it lacks', async ({
  server: { url },
  page,
}) => {
  const banners: string[] = [];
  await page.exposeFunction('onBanner', (text: string) => banners.push(text));
  await page.addInitScript(`new MutationObserver(() => {
    const banner = document.querySelector('.banner');
    if (banner) onBanner(banner.textContent);
  }).observe(document, { subtree: true, childList: true })`);
  await missEvents(page, url);
  await expect.poll(async () => banners.length + (await page.getByText('Position: 3600, 200').count())).toBeTruthy();
  expect(banners).toEqual([]);

  await seek(page, 2_000);
  await page.getByText('Position: 2000, 200').waitFor();
  await page.getByText('1 node without a position').waitFor();
  await seek(page, 60);
  await page.getByText(/The events before 5:\d\d\.0 min are no longer available, so the positions/).waitFor();
});

test('a vehicle that is off the road is drawn differently, and the legend explains it', async ({ server, pages }) => {
  const page = await pages.open({ draws: true });
  await openTrace(
    page,
    server.url,
    floatingCarData(2, 20, (vehicle, second) => vehicle === 0 || second >= 10),
  );
  const entry = page.getByRole('list', { name: 'Legend' }).getByText('Off the road');
  // The pixels above the center have the color of the background only if the node is a small square.
  const isRound = async (name: string) => {
    const { x, y, width, height } = (await handleOf(page, name).boundingBox())!;
    const capture = (offset: number) =>
      page.screenshot({ clip: { x: x + width / 2 + offset, y: y + height / 2 - 16, width: 2, height: 4 } });
    return !(await capture(0)).equals(await capture(40));
  };
  await entry.waitFor();
  await expect.poll(async () => [await isRound('v0'), await isRound('v1')]).toEqual([true, false]);
  await call(server.url, 'Advance', { duration: '15s' });
  await entry.waitFor({ state: 'detached' });
  await expect.poll(() => isRound('v1')).toBe(true);
});

async function upload(page: Page, url: string, content: string | Buffer): Promise<void> {
  await page.goto(`${url}#networks`);
  const file = { name: 'trace', mimeType: 'text/plain', buffer: Buffer.from(content) };
  await page.locator('.new-network input[type=file]').setInputFiles(file);
  await page.getByRole('list', { name: 'Referenced files' }).waitFor();
  await page.getByRole('button', { name: 'Create' }).click();
}

test.for([
  ['floating car data', floatingCarData(3, 20), '3/3 up', 'Radio range: 100'],
  ['a contact trace', '0 CONN a b up\n0 CONN b c up\n500 CONN a b down\n', '3/3 up', 'Link between a and b'],
] as const)('an upload of only %s creates a network that follows it', async ([, trace, ...texts], { server, page }) => {
  await upload(page, server.url, trace);
  for (const text of texts) await page.getByText(text).waitFor({ state: 'attached' });
});

test("an uploaded table without a header gets the reader's remedy for the kind that the user chooses", async ({
  server,
  page,
  pages,
}) => {
  pages.expected.push(/status of 400/);
  await upload(page, server.url, '1 2 0 500\n2 3 0 600\n');
  await page.getByRole('alert').getByText('add "columns: [time_s, node, x, y]" next to the path').waitFor();
  await page.getByRole('button', { name: 'Contacts', exact: true }).click();
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('alert').getByText('add "columns: [start_s, end_s, node1, node2]"').waitFor();
  const editor = page.getByRole('textbox', { name: 'Network file contents' });
  await editor.fill((await editor.inputValue()).replace('"trace"', '$&, columns: [node1, node2, start_s, end_s]'));
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByText('Link between 1 and 2').waitFor({ state: 'attached' });
});

test('the error for a compressed upload names the compression', async ({ server, page, pages }) => {
  pages.expected.push(/status of 400/);
  await upload(page, server.url, gzipSync(floatingCarData(3, 20)));
  await page.getByRole('alert').getByText('compressed with gzip; decompress it first').waitFor();
});

const CARS = { networkFile: readFileSync(`${ROOT}examples/networks/cars.yaml`, 'utf8'), seed: '1', stopAtEnd: true };

test('the best case is never worse than the result while new links appear', async ({ server: { url }, page }) => {
  await call(url, 'CreateNetwork', CARS);
  await call(url, 'Advance', { duration: '2s' });
  await page.goto(url);
  const summary = page.locator('.spread');
  await summary.getByText('it could have reached 1.').waitFor();
  const { promise: isReleased, resolve: release } = Promise.withResolvers<void>();
  await page.route('**/GetRumor', (route) => isReleased.then(() => route.continue()));
  await call(url, 'Advance', { duration: '4s' });
  await summary.getByText(/Delivered to [2-6] of 7/).waitFor();
  expect(await summary.textContent()).not.toContain('could have reached 1.');
  release();
  await summary.getByText(/Delivered to ([2-6]) of 7 .* could have reached \1\./).waitFor();
});

test('the message panel states no count until the arrivals are known', async ({ server: { url }, page }) => {
  await call(url, 'CreateNetwork', {
    name: 'cars',
    networkFile: 'mobility: { range: 500, step: 1 s, move: { positions: fcd.xml } }\nsettings: { antiEntropy: 0 }',
    files: { 'fcd.xml': Buffer.from(floatingCarData(21, 3_601)).toString('base64') },
  });
  for (const text of ['older', 'newer'])
    await callApi(url, 'NodeService/SendMessage', { text }, { 'peerster-network': 'cars', 'peerster-node': 'v0' });
  // The server discards the events of both messages, and the page opens with the arrivals of only the newer one.
  await call(url, 'Advance', { duration: '3600s' });
  const { promise: isReleased, resolve: release } = Promise.withResolvers<void>();
  let requests = 0;
  await page.route('**/GetRumor', (route) =>
    ++requests === 1 ? route.continue() : isReleased.then(() => route.continue()),
  );
  await page.goto(url);
  await page.locator('.rumors').getByText('older').click();
  await page.locator('.payload', { hasText: 'older' }).waitFor();
  const summary = page.locator('.spread');
  expect(await summary.textContent()).toBe('Loading the arrival times…');
  release();
  await summary.getByText(/^Delivered to (?:all|[1-9])/).waitFor();
});

test("the page relates its times to the file's times, which count from the warm-up", async ({ server, page }) => {
  await call(server.url, 'CreateNetwork', CARS);
  await call(server.url, 'Advance', { duration: '20s' });
  await page.goto(server.url);
  await page.getByText('The run reached its end at 15.00 s, which is 14.00 s after the warm-up.').waitFor();
  await page.getByText("Warm-up: the file's times count from 1.00 s").waitFor();
});
