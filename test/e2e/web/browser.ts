// Vitest fixtures for browser tests of the web UI, based on Playwright. Any page error that a test does not expect
// fails the test.

import { mkdirSync } from 'node:fs';
import type { Browser, BrowserContext, BrowserContextOptions, Page } from 'playwright-core';
import { test as plain } from 'vitest';
import { findBrowser, launchBrowser, MISSING_BROWSER } from '../../../scripts/lib/browser.mjs';
import { chooseDefaultSeed } from '../../../src/testbed/runner/default-seed.js';
import { ROOT } from '../../architecture/sources.js';
import { NetworkServer } from './network-server.js';

const SIZE = { width: 1280, height: 760 };

/** Interval between animation frames, in milliseconds. The tests do not need 60 frames per second. */
const FRAME_INTERVAL_MS = 250;

/**
 * Init script that lowers the frame rate and, unless `draws` is set, disables WebGL drawing. Software rendering is slow
 * on machines without a GPU.
 */
function throttleRendering({ interval, draws }: { readonly interval: number; readonly draws: boolean }): void {
  window.requestAnimationFrame = (draw) => window.setTimeout(() => draw(performance.now()), interval);
  window.cancelAnimationFrame = (frame) => window.clearTimeout(frame);
  if (draws) return;
  for (const name of ['clear', 'drawArrays', 'drawArraysInstanced'] as const)
    WebGL2RenderingContext.prototype[name] = () => {};
}

/**
 * Init script that replaces `Math.random` with a seeded linear congruential generator (from Numerical Recipes). Lessons
 * pick their seed with `Math.random`, so seeding it makes lessons reproducible.
 */
function seedMathRandom(seed: number): void {
  let state = seed;
  Math.random = () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state / 2 ** 32;
  };
}

/**
 * Maximum artificial response delay if PEERSTER_LATE is set, in milliseconds. Each delay is random, so responses can
 * arrive in any order.
 */
const MAX_RESPONSE_DELAY_MS = 700;

/** Init script that delays each `fetch` response by a random time of up to `maxDelayMs`. */
function delayResponses(maxDelayMs: number): void {
  const fetch = window.fetch.bind(window);
  window.fetch = async (...request) => {
    const response = await fetch(...request);
    await new Promise((resolve) => void setTimeout(resolve, maxDelayMs * Math.random()));
    return response;
  };
}

/**
 * Init script that logs a console error whenever the legend of the network view contradicts another part of the view.
 */
function findContradictions(): void {
  const read = (selector: string): string => document.querySelector(selector)?.textContent ?? '';
  const countIn = (text: string): string | undefined =>
    /^(?:Delivered to all (\d+)|(?:Delivered to |Delivered \()?(\d+ of \d+))/.exec(text)?.slice(1).find(Boolean);
  const check = (): void => {
    const legend = countIn(read('.legend .reached'));
    if (legend === undefined) return;
    const [delivered, up] = legend.split(' of ');
    const isEverywhere = delivered === up;
    const [list, spread] = [countIn(read('.rumors [aria-pressed=true] .quiet')), countIn(read('.spread'))];
    const wrong = [
      list !== undefined && list !== legend && 'the list of messages',
      spread !== undefined &&
        spread !== legend &&
        !(isEverywhere && spread === up) &&
        'the summary of the selected message',
      isEverywhere &&
        document.querySelector('.rumors [aria-pressed=true] + .explain') !== null &&
        'the button that explains missing messages',
      !isEverywhere && read('.caption p').startsWith('The rumor reached every node, even') && 'the lesson',
      document.querySelector('.legend .fault') !== null &&
        read('.panels').includes('No active faults') &&
        'the list of faults',
    ].filter(Boolean);
    if (wrong.length > 0)
      console.error(`the legend says "${legend}", which contradicts ${wrong.join(' and ')}: ${list}, ${spread}`);
  };
  let timer = 0;
  const scheduleCheck = (): void => {
    clearTimeout(timer);
    timer = window.setTimeout(check);
  };
  new MutationObserver(scheduleCheck).observe(document, { subtree: true, childList: true, characterData: true });
}

/**
 * Init script that opens the tool panels. It skips the frames that run custom strategies, which have no local storage.
 */
function openTools(): void {
  if (window === window.top && location.protocol !== 'about:') localStorage.setItem('peerster.tools', 'true');
}

interface PageOptions extends BrowserContextOptions {
  /** Whether to render the network graph with WebGL. Defaults to false. */
  readonly draws?: boolean;
  /** Whether the tool panels are open initially. Defaults to true. */
  readonly hasTools?: boolean;
  /** Seed of the page's `Math.random`. Defaults to the default seed. */
  readonly seed?: number;
}

/** Opens browser pages for a test and collects their errors. Any error that the test does not expect fails the test. */
class Pages {
  /** Patterns of the errors that the test expects, for example connection errors after it kills the server. */
  readonly expected: RegExp[] = [];
  private readonly contexts: BrowserContext[] = [];
  private readonly errors: string[] = [];
  private isStopped = false;

  constructor(private readonly browser: Browser) {}

  /** Opens a page in a new browser context, which shares no storage with other pages. */
  async open({
    draws = false,
    hasTools = true,
    seed = chooseDefaultSeed(),
    ...options
  }: PageOptions = {}): Promise<Page> {
    const context = await this.browser.newContext({ viewport: SIZE, ...options });
    this.contexts.push(context);
    // Pages with the same seed would share a lesson network, because its name contains the seed.
    await context.addInitScript(seedMathRandom, seed + this.contexts.length);
    await context.addInitScript(throttleRendering, { interval: FRAME_INTERVAL_MS, draws });
    await context.addInitScript(findContradictions);
    if (hasTools) await context.addInitScript(openTools);
    if (process.env['PEERSTER_LATE']) await context.addInitScript(delayResponses, MAX_RESPONSE_DELAY_MS);
    // The context reports the errors of all its tabs, frames and workers.
    context.on('weberror', (event) => this.recordError(event.error().stack || event.error().message));
    // Content Security Policy violations are also reported as console errors.
    context.on(
      'console',
      (line) => void (line.type() === 'error' && this.recordError(`${line.text()} (${line.location().url})`)),
    );
    return context.newPage();
  }

  /** Stops collecting errors. Call this before stopping the server, which causes connection errors in open pages. */
  stopCollectingErrors(): void {
    this.isStopped = true;
  }

  get unexpected(): readonly string[] {
    return this.errors.filter((error) => !this.expected.some((pattern) => pattern.test(error)));
  }

  /** Saves a screenshot of each open page to `.cache/web`, to help debug a failure. */
  async saveScreenshots(name: string): Promise<void> {
    const directory = `${ROOT}.cache/web`;
    mkdirSync(directory, { recursive: true });
    const shown = this.contexts.flatMap((context) => context.pages());
    for (const [at, page] of shown.entries())
      await page.screenshot({ path: `${directory}/${name.replaceAll(/\W+/g, '-')}-${at + 1}.png` });
  }

  async close(): Promise<void> {
    await Promise.all(this.contexts.map((context) => context.close()));
  }

  private recordError(error: string): void {
    if (!this.isStopped) this.errors.push(error);
  }
}

/**
 * Vitest's `test` function, extended with fixtures for the web UI:
 *
 * - `page` is a blank page, and `pages` opens additional pages.
 * - `server` is a `peerster network serve` process without any networks.
 *
 * Tests in the same worker share the browser and the server. If no browser is installed, the test is skipped, which
 * counts as a failure if CI is set.
 */
export const test = plain
  .extend('browser', { scope: 'worker' }, async ({}, { onCleanup }) => {
    if (findBrowser() === undefined) return undefined;
    const browser = await launchBrowser();
    onCleanup(() => browser.close());
    return browser;
  })
  .extend('sharedServer', { scope: 'worker' }, async ({}, { onCleanup }) => {
    const server = new NetworkServer();
    onCleanup(() => server.kill());
    await server.start();
    return server;
  })
  .extend('pages', async ({ browser, task, skip }, { onCleanup }) => {
    if (browser === undefined) {
      Object.assign(task.meta, { skipReason: MISSING_BROWSER });
      return skip(MISSING_BROWSER);
    }
    const pages = new Pages(browser);
    onCleanup(async () => {
      if (task.result?.state === 'fail') await pages.saveScreenshots(task.name);
      await pages.close();
      if (pages.unexpected.length > 0)
        throw new Error(`the page reported unexpected errors:\n${pages.unexpected.join('\n')}`);
    });
    return pages;
  })
  .extend('page', ({ pages }) => pages.open())
  .extend('server', async ({ pages, sharedServer }, { onCleanup }) => {
    onCleanup(async () => {
      pages.stopCollectingErrors();
      await sharedServer.deleteNetworks();
    });
    return sharedServer;
  });
