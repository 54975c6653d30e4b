// Browser tests for pointer input and placeholders in the network graph.

import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { test } from './browser.js';
import { callApi } from './call-api.js';

interface Point {
  readonly x: number;
  readonly y: number;
}

/** Options for a page whose nodes move to their positions without animation. */
const STILL = { hasTools: false, reducedMotion: 'reduce' } as const;

/** Opens a network of two linked nodes and waits until the graph is drawn. */
async function openPair(page: Page, url: string): Promise<void> {
  await callApi(url, 'NetworkService/CreateNetwork', { name: 'pair', topology: { name: 'line', nodes: 2 } });
  await page.goto(`${url}#/pair`);
  await page.getByRole('button', { name: 'Link between' }).waitFor({ state: 'attached' });
  await page.getByText('Drawing the network').waitFor({ state: 'detached' });
}

/** Returns the position of a node index or a link key on the page. */
function locate(page: Page, at: string): Promise<Point> {
  return page.locator(`.handles [data-at="${at}"]`).evaluate((handle) => {
    const { x, y } = handle.getBoundingClientRect();
    return { x, y };
  });
}

async function measureLink(page: Page): Promise<number> {
  const [a, b] = [await locate(page, '0'), await locate(page, '1')];
  return Math.hypot(a.x - b.x, a.y - b.y);
}

test('the graph zooms with a pinch and with buttons, and a pinch does not cut the link under it', async ({
  pages,
  server,
}) => {
  const page = await pages.open({ ...STILL, hasTouch: true });
  await openPair(page, server.url);
  const [fitted, { x, y }] = [await measureLink(page), await locate(page, '0 1')];
  const expectZoom = (factor: number) =>
    expect.poll(async () => (await measureLink(page)) / fitted).toBeCloseTo(factor, 1);
  const input = await page.context().newCDPSession(page);
  const fingers = (distance: number): Point[] => [x, x + distance].map((left) => ({ x: left, y }));
  await input.send('Input.dispatchTouchEvent', { type: 'touchStart', touchPoints: fingers(200) });
  await input.send('Input.dispatchTouchEvent', { type: 'touchMove', touchPoints: fingers(100) });
  await input.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] });
  await expectZoom(0.5);
  await page.getByRole('button', { name: 'Zoom in' }).click();
  await expectZoom(0.625);
  await page.getByRole('button', { name: 'Zoom to fit' }).click();
  await expectZoom(1);
  await page.getByRole('button', { name: 'Zoom out' }).click();
  await expectZoom(0.8);
  expect(await page.getByText('Cut link').count()).toBe(0);
});

test('the mouse cuts and heals a link as its tooltip describes, pans the graph and drags a node', async ({
  pages,
  server,
}) => {
  const page = await pages.open(STILL);
  await openPair(page, server.url);
  const { x, y } = await locate(page, '0 1');
  const legendEntry = page.getByRole('list', { name: 'Legend' }).getByText('Cut link');
  await page.mouse.move(x, y);
  await page.getByText('Click to cut this link').waitFor();
  await page.mouse.click(x, y);
  await legendEntry.waitFor();
  await page.getByText('Click to heal this link').waitFor();
  await page.mouse.click(x, y);
  await legendEntry.waitFor({ state: 'detached' });

  const drag = async (from: Point, dx: number): Promise<void> => {
    await page.mouse.move(from.x, from.y);
    await page.mouse.down();
    await page.mouse.move(from.x + dx, from.y, { steps: 2 });
    await page.mouse.up();
  };
  await drag({ x, y }, 30);
  await expect.poll(async () => (await locate(page, '0 1')).x).toBeCloseTo(x + 30, -1);
  const node = await locate(page, '0');
  await drag(node, -40);
  await expect.poll(async () => (await locate(page, '0')).x).toBeCloseTo(node.x - 40, -1);
  expect(await legendEntry.count()).toBe(0);
});

test('the graph explains that a network is empty or that WebGL is unavailable', async ({ page, server }) => {
  await callApi(server.url, 'NetworkService/CreateNetwork', { name: 'empty' });
  await page.goto(`${server.url}#/empty`);
  await page.getByText('This network is empty').waitFor();
  await page.addInitScript(() => (HTMLCanvasElement.prototype.getContext = () => null));
  await page.reload();
  await page.getByRole('alert').getByText('does not support WebGL 2').waitFor();
});
