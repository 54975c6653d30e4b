// Checks the web UI and the HTML reports for WCAG AA violations with axe-core, and checks how unusual names are
// displayed.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { run } from 'axe-core';
import type { Page } from 'playwright-core';
import { describe, expect } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { test } from './browser.js';
import { callApi } from './call-api.js';

const AXE = readFileSync(`${ROOT}node_modules/axe-core/axe.min.js`, 'utf8');

declare const axe: { readonly run: typeof run };

interface Viewport {
  readonly colorScheme: 'light' | 'dark';
  readonly width: number;
}

const PHONE: Viewport = { colorScheme: 'dark', width: 360 };
const DESKTOP: Viewport = { colorScheme: 'light', width: 1280 };
const NODE_TABS = ['Overview', 'Members', 'Peers', 'Files', 'Output'];

/** Returns the WCAG AA violations on a page, with the offending elements. */
async function violationsOf(page: Page, { colorScheme, width }: Viewport): Promise<readonly string[]> {
  // Without reduced motion, axe could measure colors in the middle of their transition to the new scheme.
  await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
  await page.setViewportSize({ width, height: 750 });
  return page.evaluate(async () => {
    const { violations } = await axe.run(document, {
      runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'],
    });
    return violations.flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary}`),
    );
  });
}

describe('on a phone', () => {
  testAccessibility(PHONE);
});
describe('on a desktop', { tags: ['extended'] }, () => {
  testAccessibility(DESKTOP);
});

function testAccessibility(viewport: Viewport): void {
  test('the start page, lesson list, not-found page, network list, network view and node view pass the axe accessibility checks', async ({
    page,
    server,
  }) => {
    await page.goto(server.url);
    await page.evaluate(AXE);
    await page.getByText('Each node knows only its neighbors').waitFor();
    expect(await violationsOf(page, viewport)).toEqual([]);
    await page.getByRole('link', { name: 'All lessons' }).click();
    await page.getByRole('heading', { name: 'Lessons' }).waitFor();
    expect(await violationsOf(page, viewport)).toEqual([]);
    await page.evaluate(() => (location.hash = '#nowhere'));
    await page.getByText('Page not found').waitFor();
    expect(await violationsOf(page, viewport)).toEqual([]);
    await page.getByRole('link', { name: 'Network', exact: true }).click();
    await page.getByRole('button', { name: 'Create' }).waitFor();
    expect(await violationsOf(page, viewport)).toEqual([]);

    await page.getByRole('button', { name: 'Create' }).click();
    await page.getByRole('textbox', { name: /^Message from/ }).fill('hello');
    await page.getByRole('button', { name: 'Send' }).click();
    await page.getByRole('button', { name: 'Partition the network' }).click();
    await page.getByRole('heading', { name: 'Message n1:1' }).waitFor();
    expect(await violationsOf(page, viewport)).toEqual([]);

    await page
      .getByRole('region', { name: 'Nodes', exact: true })
      .getByRole('button', { name: 'n3', exact: true })
      .click();
    await page.getByRole('link', { name: 'View messages, peers and files' }).click();
    await page.getByRole('heading', { name: 'n3' }).waitFor();
    expect(await violationsOf(page, viewport)).toEqual([]);
    expect(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth)).toBe(true);
  });

  test('the tabs of the node view pass the axe accessibility checks while a member is down', async ({
    page,
    server,
  }) => {
    await callApi(server.url, 'NetworkService/CreateNetwork', {
      name: 'net',
      topology: { nodes: 3 },
      join: ['n1'],
      maxOutputLines: 20,
    });
    const n1 = { 'peerster-network': 'net', 'peerster-node': 'n1' };
    await callApi(server.url, 'NodeService/SendMessage', { data: 'AP8=', topic: 'bytes' }, n1);
    await callApi(server.url, 'NetworkService/AwaitConverged', { network: 'net' });
    await callApi(server.url, 'NetworkService/CrashNodes', { network: 'net', nodes: { names: ['n3'] } });
    await callApi(server.url, 'NetworkService/Advance', { network: 'net', duration: '30s' });
    await page.goto(`${server.url}#/net/n1`);
    await page.evaluate(AXE);
    await page.getByRole('button', { name: 'Show members' }).waitFor();
    for (const name of NODE_TABS) {
      await page.getByRole('tab', { name }).click();
      await page.getByText('Loading…').waitFor({ state: 'detached' });
      expect([name, await violationsOf(page, viewport), await findOverflowingElements(page)]).toEqual([name, [], []]);
    }
  });

  test('the lesson on failure detection passes the axe accessibility checks', async ({ page, server }) => {
    await page.goto(`${server.url}#lessons`);
    await page.evaluate(AXE);
    await page.locator('.lesson-list').getByRole('link', { name: 'Detect a failure' }).click();
    await page.locator('.answers button').first().waitFor();
    expect(await violationsOf(page, viewport)).toEqual([]);
  });

  test('the strategy editor passes the axe accessibility checks with results and with an error', async ({
    page,
    server,
  }) => {
    await page.goto(`${server.url}playground.html#strategy`);
    await page.evaluate(AXE);
    await page.getByRole('button', { name: 'Run' }).click();
    await page.getByRole('heading', { name: 'Goal not reached' }).waitFor();
    await page.getByRole('textbox', { name: 'Strategy code' }).fill('const a = ["b", 1].length 2; // Comment');
    await page.getByText('Syntax error on line 1').waitFor();
    expect(await violationsOf(page, viewport)).toEqual([]);
  });

  test('the view of a cluster with a failed member passes the axe accessibility checks', async ({ page, server }) => {
    const call = (method: string, request = {}) => callApi(server.url, `NetworkService/${method}`, request);
    await call('CreateNetwork', { name: 'cluster', topology: { nodes: 4 }, join: ['n1'] });
    await call('AwaitConverged');
    await call('CrashNodes', { nodes: { names: ['n2'] } });
    await call('AwaitConverged');
    await page.goto(`${server.url}#/cluster`);
    await page.evaluate(AXE);
    await page.locator('.handles').getByRole('button', { name: /^n3/ }).press('Enter');
    await page.getByRole('row', { name: /^n2 Failed/ }).waitFor();
    expect(await violationsOf(page, viewport)).toEqual([]);
  });

  test('run reports, comparison pages and sweep pages pass the axe accessibility checks', async ({
    page,
    onTestFinished,
  }) => {
    const directory = mkdtempSync(join(tmpdir(), 'peerster-reports-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const network = `${ROOT}docs/studies/dissemination.yaml`;
    const commands = {
      'run.html': ['run', `${ROOT}examples/networks/partition.yaml`, '--html', 'run.html'],
      'comparison.html': ['run', network, '--compare', 'tree,mongering', '--html', 'comparison.html'],
      'sweep/sweep.html': [
        'sweep',
        network,
        '--vary=loss=0,5%',
        '--vary=strategy=tree,mongering',
        '--runs=1',
        '--output-dir=sweep',
      ],
    };
    for (const [file, args] of Object.entries(commands)) {
      execFileSync(process.execPath, [`${ROOT}dist/peerster.cjs`, 'network', ...args], {
        cwd: directory,
        stdio: 'pipe',
      });
      await page.setContent(readFileSync(join(directory, file), 'utf8'));
      await page.evaluate(AXE);
      expect([file, await violationsOf(page, viewport)]).toEqual([file, []]);
      expect([file, await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth)]).toEqual([
        file,
        true,
      ]);
    }
  });
}

const BIDI_NAME = 'evil\u202egnp.exe';
const LONG_NAME = 'x'.repeat(238);
const NETWORK = `net\u202e ${'n'.repeat(200)}`;

async function createNetwork(url: string): Promise<void> {
  const topology = { name: 'line', nodes: 3 };
  await callApi(url, 'NetworkService/CreateNetwork', {
    name: NETWORK,
    topology,
    names: [BIDI_NAME, LONG_NAME, 'שלום'],
  });
}

/** Returns the visible text, tooltips and ARIA labels that contain an unescaped right-to-left override (U+202E). */
function findUnescapedBidiText(page: Page): Promise<readonly string[]> {
  return page.evaluate(() => {
    const texts = [document.title, document.body.innerText];
    for (const element of document.querySelectorAll('[title], [aria-label], [placeholder]'))
      texts.push(...['title', 'aria-label', 'placeholder'].map((name) => element.getAttribute(name) ?? ''));
    return texts.filter((text) => text.includes('\u202e'));
  });
}

/** Returns the layout containers whose content overflows horizontally. */
function findOverflowingElements(page: Page): Promise<readonly string[]> {
  return page.evaluate(() =>
    [...document.querySelectorAll('html, header, main, main section, .panels, .node-header')]
      .filter(({ scrollWidth, clientWidth }) => scrollWidth > clientWidth + 1)
      .map(({ outerHTML }) => outerHTML.slice(0, 80)),
  );
}

// test/web/ui.test.ts covers the escaping of individual strings.
test('the web UI escapes bidirectional control characters, fits long names at any width and labels blank names', {
  tags: ['extended'],
}, async ({ server, page }) => {
  await createNetwork(server.url);
  const check = async (): Promise<void> => {
    for (const width of [360, 1280]) {
      await page.setViewportSize({ width, height: 740 });
      expect([width, await findUnescapedBidiText(page), await findOverflowingElements(page)]).toEqual([width, [], []]);
    }
  };
  await page.goto(`${server.url}#networks`);
  await page.getByRole('link', { name: 'net\\u202e' }).click();
  const nodes = page.getByRole('region', { name: 'Nodes' });
  await page.getByRole('textbox', { name: 'Message from' }).fill('hello \u202e');
  await page.getByRole('button', { name: 'Send' }).click();
  await page.getByRole('heading', { name: 'Message evil\\u202egnp.exe:1' }).waitFor();
  await nodes.getByRole('button', { name: LONG_NAME, exact: true }).click();
  await check();
  await page.getByRole('button', { name: 'Link to evil\\u202egnp.exe' }).click();
  await page.getByRole('button', { name: 'Cut', exact: true }).click();
  await page.locator('.caption', { hasText: 'evil\\u202egnp.exe' }).waitFor();
  await check();
  await nodes.getByRole('button', { name: 'evil\\u202egnp.exe', exact: true }).click();
  await page.getByRole('link', { name: 'View messages, peers and files' }).click();
  await page.locator('.message', { hasText: 'hello \\u202e' }).waitFor();
  await check();

  const node = new URLSearchParams({ network: NETWORK, node: 'שלום' });
  expect((await fetch(`${server.url}files/%20%20?${node}`, { method: 'PUT', body: 'words' })).status).toBe(200);
  await page.goto(`${server.url}#/${encodeURIComponent(NETWORK)}/${encodeURIComponent('שלום')}`);
  await page.getByRole('tab', { name: 'Files' }).click();
  await page.getByRole('rowheader', { name: '(blank)' }).waitFor();
});
