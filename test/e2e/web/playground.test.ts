// Browser tests for the playground, a standalone HTML file that runs the emulator without a server.

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'vitest';
import type { Api } from '../../../src/web/api/api.js';
import { TEMPLATES } from '../../../src/web/network/new-network.js';
import { ROOT } from '../../architecture/sources.js';
import { PROGRAM } from '../../support/build.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { test } from './browser.js';
import { readRows, submit } from './node-page.js';

const PLAYGROUND = pathToFileURL(`${ROOT}dist/playground.html`).href;

/** The API object that the playground exposes in the browser console. */
declare const peerster: Api;

const { path: directory } = makeTestDirectory();

test('the playground runs from a file:// URL, delivers messages and transfers files without a server', async ({
  page,
}) => {
  await page.goto(PLAYGROUND);
  await page.getByText('Each node knows only its neighbors').waitFor();
  await page.getByRole('textbox', { name: 'Message from' }).fill('without a server');
  await page.getByRole('button', { name: 'Send' }).click();
  await page.getByText('Delivered (24 of 24)').waitFor();

  await page.evaluate(async () => {
    const { files } = peerster;
    // Without a warm-up, the first message is still waiting for its node when the second message is due.
    const value =
      'nodes: 2\ntopology: line\nlinks: { delay: 100 ms }\nwarmUp: 0 s\nworkload: { from: n1, every: 100 ms, messages: 3 }';
    await peerster.networks.createNetwork({ name: 'pair', seed: 1n, shape: { case: 'networkFile', value } });
    await peerster.networks.advance({ network: 'pair', duration: { seconds: 1n } });
    const at = { network: 'pair', node: 'n1' };
    await files?.upload(
      new File(['Hope is the thing with feathers'], 'poem.txt'),
      at,
      () => {},
      new AbortController().signal,
    );
  });
  await page.goto(`${PLAYGROUND}#/pair/n1/files`);
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Save' }).click(),
  ]);
  expect([download.suggestedFilename(), readFileSync(await download.path(), 'utf8')]).toEqual([
    'poem.txt',
    'Hope is the thing with feathers',
  ]);
});

test("a node's page in the playground sends messages and shows them", async ({ page }) => {
  await page.goto(`${PLAYGROUND}#lessons`);
  await page.evaluate(async () => {
    const value = 'nodes: 2\ntopology: line';
    await peerster.networks.createNetwork({ name: 'pair', shape: { case: 'networkFile', value } });
  });
  await page.goto(`${PLAYGROUND}#/pair/n1`);
  await submit(page, 'one', 'two');
  await expect.poll(() => readRows(page)).toEqual([expect.stringMatching(/^one/), expect.stringMatching(/^two/)]);
});

test('the playground serves a watch of all nodes, whose resume tokens contain hashes', async ({ page }) => {
  await page.goto(`${PLAYGROUND}#lessons`);
  const text = await page.evaluate(async () => {
    const value = 'nodes: 2\ntopology: line';
    await peerster.networks.createNetwork({ name: 'pair', shape: { case: 'networkFile', value } });
    const [first, all] = [
      peerster.node({ network: 'pair', node: 'n1' }),
      peerster.node({ network: 'pair', node: '*' }),
    ];
    await first.sendMessage({ text: 'old' });
    for await (const { event } of all.watchRumors({})) {
      if (event.case === 'batch') return event.value.messages[0]?.text;
      if (event.case === 'subscribed') await first.sendMessage({ text: 'new' });
    }
    return undefined;
  });
  expect(text).toBe('new');
});

test('the playground accepts each template and each alternative that its comments suggest', async ({ page }) => {
  const files = Object.values(TEMPLATES).flatMap((text) => [
    text,
    ...[...text.matchAll(/^(\w+): .*# or (.*?)(?:, which.*)?$/gm)].flatMap(([line, key, values = '']) =>
      values.split(', ').map((value) => text.replace(line, `${key}: ${value}`)),
    ),
  ]);
  expect(files.length).toBeGreaterThan(Object.keys(TEMPLATES).length);
  await page.goto(`${PLAYGROUND}#lessons`);
  await page.evaluate(async (values) => {
    for (const value of values) await peerster.networks.createNetwork({ shape: { case: 'networkFile', value } });
  }, files);
});

test('a network that is created after the user has left the form does not change the page', async ({ page }) => {
  await page.goto(`${PLAYGROUND}#networks`);
  await page.getByRole('button', { name: 'Create' }).evaluate((button: HTMLElement) => {
    button.click();
    location.hash = '#lessons';
  });
  await expect
    .poll(() => page.evaluate(async () => (await peerster.networks.listNetworks({})).networks.length))
    .toBe(1);
  expect(new URL(page.url()).hash).toBe('#lessons');
});

test('a strategy run that ends after the user has left the editor does not change the URL', async ({ page }) => {
  await page.goto(`${PLAYGROUND}#strategy`);
  await page.getByRole('button', { name: 'Run' }).evaluate(async (button: HTMLElement) => {
    button.click();
    // Unlike a link, pushState fires no event, so the editor stays mounted as it does just after a click on a link.
    history.pushState(null, '', '#lessons');
    await new Promise<void>((resolve) => {
      new MutationObserver((changes) => {
        if (changes.some(({ removedNodes }) => removedNodes[0] instanceof HTMLIFrameElement)) resolve();
      }).observe(document.body, { childList: true });
    });
  });
  expect(new URL(page.url()).hash).toBe('#lessons');
});

/**
 * A failing scenario with a partition. It also uses the features that depend on random numbers or floating-point math.
 */
const BROKEN = `
nodes: [A, B, C]
topology: line
links: [{ delay: { normal: { mean: 40 ms, jitter: 15 ms } } }, { loss: 5% }]
workload: [{ from: A, every: 100 ms, messages: 7 }, { from: B, poisson: 200 ms, until: 2 s }]
churn: { nodes: [B], crashes: { every: 2 s, downtime: { exponential: 100 ms } }, until: 2 s, memory: kept }
timeline: [{ at: 0 s, partition: [C, "*"] }]
end: 3 s
assert: [noneLost]
`;

test('the replay link of a failed run reproduces the run exactly in the browser and explains the missing rumors', async ({
  page,
}) => {
  const path = join(directory, 'broken.yaml');
  writeFileSync(path, BROKEN);
  const run = (...flags: readonly string[]) =>
    spawnSync(process.execPath, [PROGRAM, 'network', 'run', path, ...flags], { encoding: 'utf8' });
  const { status, stderr } = run('--digest');
  expect(status).toBe(1);
  const link = /^replay the failure in a browser: (file:\S+)$/m.exec(stderr)?.[1];
  await page.goto(link ?? '');
  await page.getByText(/^C is missing rumors 1 to \d+ from B:/).waitFor();
  await page.getByText('the link from B to C is down').waitFor();
  expect(await page.getByRole('alert').textContent()).toMatch(
    /^FAIL: .*never reached C.*\(expected: no messages lost\)/,
  );
  await page.getByText('The replay matches the original run').waitFor();
  await page.reload();
  await page.getByRole('alert').getByText('The replay matches the original run').waitFor();
  // No link is printed with --set, because the replay would use only the settings in the file.
  expect(run('--set', 'hopLimit=9').stderr).toMatch(/^(?!.*replay the failure in a browser: ).* --set hopLimit=9/s);
});
