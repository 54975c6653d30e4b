// Browser tests for the initial view of the web UI and for the rendering of the network graph.

import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { test } from './browser.js';
import { callApi } from './call-api.js';

async function create(url: string, name: string): Promise<void> {
  await callApi(url, 'NetworkService/CreateNetwork', { name, topology: { name: 'ring', nodes: 5 } });
}

test("the web UI opens a server's only network automatically, stays on it when a second is created and resets the scroll position between views", async ({
  page,
  server,
}) => {
  await create(server.url, 'first');
  await page.goto(server.url);
  await page.getByRole('region', { name: 'Messages' }).waitFor();
  await create(server.url, 'second');
  await page.reload();
  await page.getByRole('region', { name: 'Messages' }).waitFor();
  expect(page.url()).toContain('#/first');

  await page.setViewportSize({ width: 360, height: 740 });
  await page.getByRole('region', { name: 'Nodes' }).getByRole('button', { name: 'n1', exact: true }).click();
  const place = (): Promise<number> => page.locator('main').evaluate(({ scrollTop }) => scrollTop);
  expect(await place()).toBeGreaterThan(0);
  await page.getByRole('link', { name: 'View messages, peers and files' }).click();
  await page.getByRole('heading', { name: 'n1', exact: true }).waitFor();
  expect(await place()).toBe(0);
});

test('the initial view describes a partition that began earlier, and lists the messages on a wide screen', async ({
  pages,
  server,
}) => {
  const page = await pages.open({ hasTools: false });
  await create(server.url, 'net');
  const faults = [{ linkFailure: {}, selection: { groups: [{ names: ['n1', 'n2'] }, { all: true }] } }];
  await callApi(server.url, 'NetworkService/AddFaults', { faults });
  await callApi(
    server.url,
    'NodeService/SendMessage',
    { text: 'pass it on' },
    { 'peerster-network': 'net', 'peerster-node': 'n1' },
  );
  await page.goto(server.url);
  await page.getByText('pass it on').waitFor();

  await page.setViewportSize({ width: 360, height: 740 });
  await page.getByText('pass it on').waitFor({ state: 'hidden' });
  await page.getByText('n1 and n2 cannot reach n3, n4 and n5').waitFor();
  await callApi(server.url, 'NetworkService/HealFaults', {});
  await page.getByText(/^Click a node/).waitFor();

  await page.reload();
  await page.getByRole('button', { name: 'Tools' }).click();
  await page.getByText('the link failure between n1, n2 and all other nodes started').waitFor();
});

/** Returns the labels in the network graph that overlap a link. */
function namesOnLinks(page: Page): Promise<readonly string[]> {
  return page.evaluate(() => {
    const placeOf = (node: string) => document.querySelector(`.handles [data-at="${node}"]`)!.getBoundingClientRect();
    const points = [...document.querySelectorAll<HTMLElement>('.handles [data-at*=" "]')].flatMap((link) => {
      const [a, b] = link.dataset['at']!.split(' ').map(placeOf) as [DOMRect, DOMRect];
      return Array.from({ length: 100 }, (_, at) => ({
        x: a.x + ((b.x - a.x) * at) / 100,
        y: a.y + ((b.y - a.y) * at) / 100,
      }));
    });
    const isCrossed = (name: Element): boolean => {
      const { left, right, top, bottom } = name.getBoundingClientRect();
      return points.some(({ x, y }) => x > left && x < right && y > top && y < bottom);
    };
    return [...document.querySelectorAll('.handles span:not(.visually-hidden)')]
      .filter(isCrossed)
      .map((name) => name.textContent);
  });
}

test('node labels in a ring topology do not overlap the links', async ({ pages, server }) => {
  const page = await pages.open({ hasTools: false });
  await create(server.url, 'ring');
  await page.goto(server.url);
  await expect.poll(() => page.locator('.handles span:not(.visually-hidden)').count()).toBe(5);
  await expect.poll(() => namesOnLinks(page)).toEqual([]);
});

test('the network graph is redrawn after the WebGL context is lost and restored', async ({ pages, server }) => {
  const page = await pages.open({ draws: true, viewport: { width: 480, height: 480 } });
  await create(server.url, 'net');
  await page.goto(server.url);
  await page.addStyleTag({ content: '.graph > :not(canvas) { display: none }' });
  const canvas = page.getByRole('img', { name: 'Network graph.' });
  /** Counts the distinct colors in a screenshot of the canvas. A blank canvas has one color. */
  const countColors = async (): Promise<number> =>
    page.evaluate(
      async (picture) => {
        const bitmap = await createImageBitmap(new Blob([Uint8Array.from(picture)]));
        const context = new OffscreenCanvas(bitmap.width, bitmap.height).getContext('2d')!;
        context.drawImage(bitmap, 0, 0);
        return new Set(new Uint32Array(context.getImageData(0, 0, bitmap.width, bitmap.height).data.buffer)).size;
      },
      [...(await canvas.screenshot())],
    );
  await expect.poll(countColors).toBeGreaterThan(20);
  await canvas.evaluate(async (element: HTMLCanvasElement) => {
    const loss = element.getContext('webgl2')?.getExtension('WEBGL_lose_context');
    const next = (name: string): Promise<Event> =>
      new Promise((resolve) => element.addEventListener(name, resolve, { once: true }));
    const lost = next('webglcontextlost');
    loss?.loseContext();
    await lost;
    const restored = next('webglcontextrestored');
    setTimeout(() => loss?.restoreContext());
    await restored;
  });
  await expect.poll(countColors).toBeGreaterThan(20);
});
