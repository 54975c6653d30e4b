// Drives the web UI in Chromium for the `page` and `page-memory` benchmarks.

import { createConnectTransport } from '@connectrpc/connect-web';
import type { Browser, Page } from 'playwright-core';
import { toDuration } from '../../clients/typescript/src/durations.js';
import { launchBrowser } from '../../scripts/lib/browser.mjs';
import { Api } from '../../src/web/api/api.js';
import {
  disableDrawing,
  measureFrames,
  measureMemory,
  measureOpening,
  measureSeekLatency,
  percentile,
} from '../../test/e2e/web/page-measurements.js';
import { type Load, serveSteadyNetwork } from '../../test/e2e/web/steady-network.js';
import { handleRequests } from '../harness/handle-requests.js';
import type { Metrics } from '../harness/measurement.js';
import { startNetworkServer } from '../harness/program.js';

/** Time that the graph layout needs to settle. */
const LAYOUT_SETTLE_MS = 10_000;

type Measure = (page: Page, url: string, browser: Browser) => Promise<Metrics>;

async function withPage(url: string, measure: Measure): Promise<Metrics> {
  const browser = await launchBrowser();
  try {
    const page = await browser.newPage();
    await disableDrawing(page);
    return await measure(page, url, browser);
  } finally {
    await browser.close();
  }
}

const measuring =
  (measure: Measure) =>
  async (load: Load): Promise<Metrics> => {
    const server = await serveSteadyNetwork('dist/page.html', load);
    try {
      return await withPage(`${server.url}#/steady`, measure);
    } finally {
      server.close();
    }
  };

/** Measures the time to open a network on a real network server while another page is already watching it. */
async function opening({ nodes }: { readonly nodes: number }): Promise<Metrics> {
  const server = await startNetworkServer();
  try {
    const { networks } = new Api(createConnectTransport({ baseUrl: server.url.replace(/\/$/, '') }), undefined);
    const shape = { case: 'topology', value: { name: 'regular:4', nodes } } as const;
    await networks.createNetwork({
      name: 'net',
      seed: 1n,
      shape,
      links: { delay: { distribution: { case: 'constant', value: toDuration(200) } } },
    });
    await networks.setSpeed({ network: 'net', speed: 1 });
    return await withPage(`${server.url}#/net`, async (page, url, browser) => {
      await page.goto(url);
      await page.waitForTimeout(LAYOUT_SETTLE_MS);
      const second = await browser.newPage();
      await disableDrawing(second);
      return { milliseconds: await measureOpening(second, url) };
    });
  } finally {
    await server.stop();
  }
}

const measureScript: Measure = async (page, url, browser) => {
  await page.goto(url);
  await page.waitForTimeout(LAYOUT_SETTLE_MS);
  const frames = await measureFrames(browser, page, 10);
  return { median: percentile(frames, 0.5), p95: percentile(frames, 0.95) };
};

const measureScrubbing: Measure = async (page, url) => {
  await page.goto(url);
  await page.waitForTimeout(LAYOUT_SETTLE_MS);
  return { milliseconds: percentile(await measureSeekLatency(page, 20), 0.5) };
};

/** Measures the page's memory use after one minute, and its maximum growth during the next nine minutes. */
const measureGrowth: Measure = async (page, url) => {
  await page.goto(url);
  const session = await page.context().newCDPSession(page);
  const measureMinute = async (): Promise<number> => {
    await page.waitForTimeout(60_000);
    return (await measureMemory(session)) / 1e6;
  };
  const first = await measureMinute();
  let peak = first;
  for (let minute = 2; minute <= 10; minute++) peak = Math.max(peak, await measureMinute());
  return { megabytes: first, growth: peak - first };
};

handleRequests({
  frames: measuring(measureScript),
  scrub: measuring(measureScrubbing),
  opening,
  memory: measuring(measureGrowth),
});
