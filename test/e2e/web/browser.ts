import { mkdirSync } from 'node:fs';
import type { Browser, BrowserContext, BrowserContextOptions, Page } from 'playwright-core';
import { test as plain } from 'vitest';
import { findBrowser, launchBrowser, MISSING_BROWSER } from '../../../scripts/lib/browser.mjs';
import { chooseDefaultSeed } from '../../../src/testbed/runner/default-seed.js';
import { ROOT } from '../../architecture/sources.js';
import { NetworkServer } from './network-server.js';

declare module 'vitest' {
  interface TaskMeta {
    /** What this machine lacks for the test. */
    lacks?: string;
  }
}

const SIZE = { width: 1280, height: 760 };

/** ms between two pictures of a page: sixty a second show no more. */
const FRAME_INTERVAL = 250;

/** Runs in each page before its own scripts. Without a graphics card each picture of a network is much work for the processor: only who looks at it has it drawn. */
function drawRarely({ interval, draws }: { readonly interval: number; readonly draws: boolean }): void {
  window.requestAnimationFrame = (draw) => window.setTimeout(() => draw(performance.now()), interval);
  window.cancelAnimationFrame = (frame) => window.clearTimeout(frame);
  if (draws) return;
  for (const name of ['clear', 'drawArrays', 'drawArraysInstanced'] as const)
    WebGL2RenderingContext.prototype[name] = () => {};
}

/**
 * Runs in each page before its own scripts. Lessons draw their seed from `Math.random`, so a seeded generator (a linear
 * congruential generator from Numerical Recipes) gives a retry the same lesson as the first attempt.
 */
function seedMathRandom(seed: number): void {
  let state = seed;
  Math.random = () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state / 2 ** 32;
  };
}

/** ms by which answers are late at the most where they are to be late: each by another time, so that they come in any order. */
const LATENESS = 700;

/** Runs in each page before its own scripts. */
function delayAnswers(most: number): void {
  const fetch = window.fetch.bind(window);
  window.fetch = async (...request) => {
    const response = await fetch(...request);
    await new Promise((resolve) => void setTimeout(resolve, most * Math.random()));
    return response;
  };
}

/** Runs in each page before its own scripts, and reports parts of the view of a network that contradict one another as errors. */
function findContradictions(): void {
  const read = (selector: string): string => document.querySelector(selector)?.textContent ?? '';
  const countIn = (text: string): string | undefined =>
    /^(?:Delivered to all (\d+)|(?:Delivered to |Delivered \()?(\d+ of \d+))/.exec(text)?.slice(1).find(Boolean);
  const look = (): void => {
    const legend = countIn(read('.legend .reached'));
    if (legend === undefined) return;
    const [holders, up] = legend.split(' of ');
    const isEverywhere = holders === up;
    const [list, spread] = [countIn(read('.rumors [aria-pressed=true] .quiet')), countIn(read('.spread'))];
    const wrong = [
      list !== undefined && list !== legend && 'the list of messages',
      spread !== undefined &&
        spread !== legend &&
        !(isEverywhere && spread === up) &&
        'the sentence on the shown message',
      isEverywhere && document.querySelector('.missing button') !== null && 'the question why it is missing',
      !isEverywhere && /^The rumor reached every node, even/.test(read('.caption')) && 'the lesson',
      document.querySelector('.legend .fault') !== null &&
        read('.panels').includes('No active faults') &&
        'the list of faults',
    ].filter(Boolean);
    if (wrong.length > 0)
      console.error(`the legend says "${legend}", which contradicts ${wrong.join(' and ')}: ${list}, ${spread}`);
  };
  let timer = 0;
  const lookSoon = (): void => {
    clearTimeout(timer);
    timer = window.setTimeout(look);
  };
  new MutationObserver(lookSoon).observe(document, { subtree: true, childList: true, characterData: true });
}

/** Runs in each page before its own scripts; frames for strategies of users have no storage. */
function openTools(): void {
  if (window === window.top && location.protocol !== 'about:') localStorage.setItem('peerster.tools', 'true');
}

interface PageOptions extends BrowserContextOptions {
  /** Whether networks are drawn, too. */
  readonly draws?: boolean;
  /** Whether panels stand beside them from the beginning on. */
  readonly hasTools?: boolean;
}

/** The pages that a test opens. Every error that one of them reports fails the test, unless the test expects it. */
export class Pages {
  /** Errors that belong to the test: a server that was killed does not answer. */
  readonly expected: RegExp[] = [];
  private readonly contexts: BrowserContext[] = [];
  private readonly errors: string[] = [];
  private isOver = false;

  constructor(private readonly browser: Browser) {}

  /** A page of its own, as another user has it; `options` say its size, its colors and more. */
  async open({ draws = false, hasTools = true, ...options }: PageOptions = {}): Promise<Page> {
    const context = await this.browser.newContext({ viewport: SIZE, ...options });
    this.contexts.push(context);
    // Pages with the same seed would share a lesson network, because its name contains the seed.
    await context.addInitScript(seedMathRandom, chooseDefaultSeed() + this.contexts.length);
    await context.addInitScript(drawRarely, { interval: FRAME_INTERVAL, draws });
    await context.addInitScript(findContradictions);
    if (hasTools) await context.addInitScript(openTools);
    if (process.env['PEERSTER_LATE']) await context.addInitScript(delayAnswers, LATENESS);
    const page = await context.newPage();
    page.on('pageerror', ({ stack, message }) => this.note(stack ?? message));
    // What the content security policy refuses is an error of the console, too.
    page.on(
      'console',
      (line) => void (line.type() === 'error' && this.note(`${line.text()} (${line.location().url})`)),
    );
    return page;
  }

  /** The test is over, and its server ends before its pages: they will miss it. */
  end(): void {
    this.isOver = true;
  }

  get unexpected(): readonly string[] {
    return this.errors.filter((error) => !this.expected.some((pattern) => pattern.test(error)));
  }

  /** Writes what the pages show to `.cache/web`, so that a failure can be understood. */
  async keep(name: string): Promise<void> {
    const directory = `${ROOT}.cache/web`;
    mkdirSync(directory, { recursive: true });
    const shown = this.contexts.flatMap((context) => context.pages());
    for (const [at, page] of shown.entries())
      await page.screenshot({ path: `${directory}/${name.replaceAll(/\W+/g, '-')}-${at + 1}.png` });
  }

  async close(): Promise<void> {
    await Promise.all(this.contexts.map((context) => context.close()));
  }

  private note(error: string): void {
    if (!this.isOver) this.errors.push(error);
  }
}

/**
 * Vitest's `test` for the web page: `page` is an empty one, `pages` opens more, `server` is a `peerster network serve` without a network. The tests of
 * a worker share a browser and a server. Without a browser the test is skipped; with CI set that is a failure.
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
    if (browser === undefined) return skip(MISSING_BROWSER);
    const pages = new Pages(browser);
    onCleanup(async () => {
      if (task.result?.state === 'fail') await pages.keep(task.name);
      await pages.close();
      if (pages.unexpected.length > 0) throw new Error(`the page reports errors:\n${pages.unexpected.join('\n')}`);
    });
    return pages;
  })
  .extend('page', ({ pages }) => pages.open())
  .extend('server', async ({ pages, sharedServer }, { onCleanup }) => {
    onCleanup(async () => {
      pages.end();
      await sharedServer.deleteNetworks();
    });
    return sharedServer;
  });
