// Browser tests for the editor in which users write and run custom dissemination strategies.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { encodeReplay } from '../../../src/web/network/replay.js';
import { ROOT } from '../../architecture/sources.js';
import { test } from './browser.js';
import { callApi } from './call-api.js';

const FLOOD = `export default (node) => ({
  onRumor(rumor, from) {
    for (const peer of node.peers) if (peer !== from) node.send(rumor, peer);
  },
});`;

/** Returns the code in the editor. */
async function codeOf(page: Page): Promise<string> {
  return (await page.locator('.cm-line').allTextContents()).join('\n');
}

/** Waits until the line that contains `code` is marked with an error that contains `message`. */
async function waitForError(page: Page, code: string, message: string): Promise<void> {
  await page.locator(`.error-line[data-error*='${message}']`, { hasText: code }).waitFor();
}

const resultsOf = (page: Page) => page.getByRole('region', { name: 'Results' });

/** Runs a strategy in the editor and waits for the heading of the expected result. */
async function runStrategy(page: Page, strategy: string, result: string): Promise<void> {
  await page.getByRole('textbox', { name: 'Strategy code' }).fill(strategy);
  await page.getByRole('button', { name: 'Run' }).click();
  await page.getByRole('heading', { name: result }).waitFor();
}

test('a user can run a custom strategy in three steps from the start page, and a link to the strategy loads its code without running it', async ({
  server,
  pages,
}) => {
  const page = await pages.open({ hasTools: false });
  await page.goto(server.url);
  await page.getByRole('link', { name: 'Strategy editor' }).click();
  await runStrategy(page, FLOOD, 'Goal reached');
  expect(
    await page
      .getByRole('row', { name: /^yours/ })
      .getByRole('cell')
      .allTextContents(),
  ).toEqual(['400 ms', '76']);
  expect(await page.getByRole('button', { name: 'Copy a link to this strategy' }).getAttribute('title')).toBe(
    page.url(),
  );
  const reader = await pages.open();
  await reader.goto(page.url());
  await expect.poll(() => codeOf(reader)).toBe(FLOOD);
  expect(await resultsOf(reader).textContent()).toContain('No results yet');
  await page.getByRole('button', { name: 'Try the next goal' }).click();
  await page.getByRole('heading', { name: 'Goal not reached' }).waitFor();
});

test('the syntax check of a linked strategy runs none of its code', async ({ server, page }) => {
  const lines: string[] = [];
  page.on('console', (line) => void lines.push(line.text()));
  // Function declarations are hoisted above the statement that stops the check's worker.
  const hoisted = ['onerror', 'onmessage', 'String', 'Error'].map(
    (name) => `function ${name}() { console.log('ran'); }`,
  );
  const source = `console.log('ran'); ${hoisted.join(' ')}`;
  // Log each script when its check has finished.
  await page.addInitScript(() => {
    const createObjectURL = URL.createObjectURL.bind(URL);
    const blobs = new Map<string, Blob>();
    URL.createObjectURL = (blob) => {
      const url = createObjectURL(blob);
      blobs.set(url, blob as Blob);
      return url;
    };
    URL.revokeObjectURL = (url) => void blobs.get(url)?.text().then(console.log);
    Worker.prototype.terminate = () => {}; // Termination could discard the worker's output.
  });
  await page.goto(`${server.url}playground.html${await encodeReplay(Buffer.from(`0${source}`), '#strategy=')}`);
  await expect.poll(() => lines.join()).toContain(source);
  expect(lines).not.toContain('ran');
});

test('the strategy editor shows the line of a syntax or runtime error and stops an infinite loop', async ({
  server,
  page,
}) => {
  await page.goto(`${server.url}playground.html#strategy`);
  await runStrategy(page, FLOOD.replace('peer of', 'peer off'), 'Error on line 3');
  await resultsOf(page).getByText('SyntaxError').waitFor();
  await runStrategy(page, FLOOD.replace('node.peers', 'node.friends'), 'Error on line 3');
  await waitForError(page, 'for (const', 'TypeError: node.friends is not iterable');
  await runStrategy(page, FLOOD.replace('onRumor', 'onRumors'), 'Error on line 2');
  await waitForError(page, 'onRumors(', 'did you mean "onRumor"');
  await runStrategy(page, FLOOD.replace('for (const', 'for (;;); for (const'), 'The strategy failed to run');
  await expect.poll(() => page.workers().length).toBe(1); // Only the playground's emulator worker remains.
});

// If the cursor moved later, it would undo a selection that the user has made in the meantime.
test('the cursor is in the editor as soon as the error of a run is visible', async ({ server, page }) => {
  await page.goto(`${server.url}playground.html#strategy`);
  const observer = await page.evaluateHandle(() => ({
    focus: new Promise((resolve) => {
      new MutationObserver(() => {
        if (document.body.innerText.includes('Error on line 3')) resolve(document.activeElement?.className);
      }).observe(document.body, { childList: true, characterData: true, subtree: true });
    }),
  }));
  await runStrategy(page, FLOOD.replace('node.peers', 'node.friends'), 'Error on line 3');
  expect(await observer.evaluate(({ focus }) => focus)).toContain('cm-content');
});

test('the hints of the editor fit the error, and a strategy may export other declarations', async ({
  server,
  page,
}) => {
  await page.goto(`${server.url}playground.html#strategy`);
  await runStrategy(page, FLOOD.replace('peer);', 'peer;'), 'Error on line 3');
  expect(await resultsOf(page).textContent()).not.toMatch(/import|TypeScript/);
  await runStrategy(page, `import fs from 'fs';\n${FLOOD}`, 'Error on line 1');
  await resultsOf(page).getByText('The editor cannot import modules').waitFor();
  await runStrategy(page, FLOOD.replace('from)', 'from: Peer)'), 'Error on line 2');
  await resultsOf(page).getByText('Remove the TypeScript types').waitFor();
  await runStrategy(page, 'export default { onRumor() {} };', 'Error on line 1');
  await waitForError(page, 'export default', 'the default export must be a function');
  await runStrategy(page, FLOOD.replace('onRumor', 'onrumor'), 'Error on line 2');
  await waitForError(page, 'onrumor(', 'did you mean "onRumor"');
  await runStrategy(page, `export function helper() {}\n${FLOOD}`, 'Goal reached');
});

test('editing a shared strategy starts a new draft, and Undo cannot carry code from one draft to another', async ({
  server,
  page,
}) => {
  const editor = `${server.url}playground.html#strategy`;
  const field = page.getByRole('textbox', { name: 'Strategy code' });
  const drafts = page.getByRole('combobox', { name: 'Draft' });
  await page.goto(editor);
  await field.fill('// mine');
  await page.goto(editor + (await encodeReplay(Buffer.from('0// shared'), '=')));
  await page.getByText('This code came from a link').waitFor();
  await field.press('End');
  await field.press('!');
  await page.getByText('Saved as draft 2').waitFor();
  await page.reload();
  await expect.poll(() => codeOf(page)).toBe('// shared!');
  await drafts.selectOption('Draft 1');
  await expect.poll(() => codeOf(page)).toBe('// mine');
  await field.press('Control+z');
  await drafts.selectOption('Draft 2');
  await expect.poll(() => codeOf(page)).toBe('// shared!');
  page.once('dialog', (dialog) => void dialog.accept());
  await page.getByRole('button', { name: 'Delete this draft' }).click();
  await expect.poll(() => codeOf(page)).toBe('// mine');
  expect(await drafts.count()).toBe(0);
});

test('the editor opens the draft that was edited last, and a reload keeps the displayed draft', async ({
  server,
  page,
}) => {
  const editor = `${server.url}playground.html#strategy`;
  const field = page.getByRole('textbox', { name: 'Strategy code' });
  const reopen = async (): Promise<string> => {
    await page.getByRole('link', { name: 'Lessons' }).click();
    await page.getByRole('link', { name: 'Strategy editor' }).click();
    return field.innerText();
  };
  await page.goto(editor);
  await field.fill('// first');
  await page.goto(editor + (await encodeReplay(Buffer.from('0// shared'), '=')));
  await page.getByText('This code came from a link').waitFor();
  await field.fill('// second');
  await page.getByText('Saved as draft 2').waitFor();
  expect(await reopen()).toBe('// second');
  await page.getByRole('combobox', { name: 'Draft' }).selectOption('Draft 1');
  await page.reload();
  expect(await field.innerText()).toBe('// first');
  expect(await reopen()).toBe('// second');
});

test('a keystroke in an older tab keeps the code that a newer tab has saved', async ({ server, page: older }) => {
  const newer = await older.context().newPage();
  for (const page of [older, newer]) await page.goto(`${server.url}playground.html#strategy`);
  await newer.getByRole('textbox', { name: 'Strategy code' }).fill('// newer');
  await older.waitForFunction(() => localStorage.getItem('peerster.strategy')?.includes('newer'), null, {
    polling: 50,
  });
  await older.getByRole('textbox', { name: 'Strategy code' }).press(';');
  await older.getByText('Saved as draft 2').waitFor();
  for (const page of [older, newer]) await page.reload();
  await expect.poll(() => codeOf(newer)).toBe('// newer');
  await expect.poll(() => codeOf(older)).toMatch(/^;export default/);
});

test('on a phone, Run scrolls to its progress and to its result', async ({ server, pages }) => {
  const page = await pages.open({ viewport: { width: 360, height: 640 }, hasTouch: true });
  const isOnScreen = async (text: string): Promise<boolean> => {
    const box = await resultsOf(page).getByText(text).boundingBox();
    return box !== null && box.y > 0 && box.y + box.height < 640;
  };
  await page.goto(`${server.url}playground.html#strategy`);
  await page.getByRole('textbox', { name: 'Strategy code' }).fill('for (;;);');
  await page.getByRole('button', { name: 'Run' }).tap();
  expect(await isOnScreen('Running your strategy')).toBe(true);
  await runStrategy(page, FLOOD, 'Goal reached');
  expect(await isOnScreen('Goal reached')).toBe(true);
});

test('editing a running strategy cancels the run, keeps the edit and shows no stale result', async ({
  server,
  page,
}) => {
  await page.goto(`${server.url}playground.html#strategy`);
  const field = page.getByRole('textbox', { name: 'Strategy code' });
  await field.fill('for (;;);');
  await field.press('Control+Enter');
  await page.getByText('Running your strategy…').waitFor();
  await field.press('x');
  await resultsOf(page).getByText('No results yet').waitFor();
  await expect.poll(() => page.locator('iframe').count()).toBe(0);
  expect(await codeOf(page)).toBe('for (;;);x');
});

test('the editor opens from disk, marks syntax errors without running the code, and does not trap the keyboard', async ({
  pages,
}) => {
  // Chromium sometimes loses the local storage of a file URL on reload if an init script has used the storage.
  const page = await pages.open({ hasTools: false });
  await page.goto(`${pathToFileURL(`${ROOT}dist/playground.html`).href}#strategy`);
  const field = page.getByRole('textbox', { name: 'Strategy code' });
  await field.fill('for (;;);\nlet a = ;');
  await waitForError(page, 'let a = ;', 'SyntaxError');
  expect(await codeOf(page)).toBe('for (;;);\nlet a = ;');
  await field.fill('let a;');
  await field.press('Tab');
  expect(await codeOf(page)).toBe('  let a;');
  await field.press('Control+z');
  expect(await codeOf(page)).toBe('let a;');
  await field.press('Control+a');
  await field.press('Escape');
  await page.keyboard.press('Shift+Tab');
  expect(await page.locator(':focus').textContent()).toMatch(/^Run/);
  await page.reload();
  await expect.poll(() => codeOf(page)).toBe('let a;');
});

/**
 * Returns a script that tries various ways to communicate outside its sandbox.
 *
 * @param own URL of the server that hosts the page.
 * @param other URL of an unrelated server.
 */
const escapeScript = (own: string, other: string): string => `for (const attempt of [
  () => fetch('${own}peerster.v1alpha.NetworkService/DeleteNetwork', { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' }),
  () => fetch('${other}', { mode: 'no-cors' }),
  () => new WebSocket('${other.replace('http', 'ws')}'),
  () => new EventSource('${other}'),
  () => new Worker('${other}'),
  () => import('${other}'),
  () => importScripts('${other}'),
  () => new BroadcastChannel('strategy').postMessage('reached'),
  () => postMessage('reached'),
  () => indexedDB.open('strategy'),
]) try { Promise.resolve(attempt()).catch(() => {}); } catch {}`;

test('a custom strategy in the browser cannot access the network, the API or the page', async ({
  server,
  page,
  pages,
}) => {
  const reached: string[] = [];
  const other = createServer((_, response) => void (reached.push('another server'), response.end()));
  await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
  pages.expected.push(/Content Security Policy|ERR_/);
  await page.exposeFunction('note', (what: unknown) => what === 'reached' && reached.push('the page'));
  await callApi(server.url, 'NetworkService/CreateNetwork', { name: 'kept' });
  await page.goto(`${server.url}playground.html#strategy`);
  await page.evaluate(
    `for (const each of [window, new BroadcastChannel('strategy')]) each.addEventListener('message', ({ data }) => note(data))`,
  );
  const attempt = escapeScript(server.url, `http://127.0.0.1:${(other.address() as AddressInfo).port}/`);
  const lateToo = FLOOD.replace('({', "{ if (node.name === 'n1') reachOut(); return {").replace('});', '}};');
  await runStrategy(page, `${attempt}\n${lateToo}\nfunction reachOut() { ${attempt} }`, 'Goal reached');
  const { networks } = await callApi<{ networks: { name: string }[] }>(server.url, 'NetworkService/ListNetworks', {});
  expect([networks.map(({ name }) => name), reached, await page.evaluate(() => indexedDB.databases())]).toEqual([
    ['kept'],
    [],
    [],
  ]);

  await page.evaluate(attempt); // Control case: the same script succeeds outside the sandbox.
  await expect.poll(() => callApi(server.url, 'NetworkService/ListNetworks', {})).toEqual({});
  await expect.poll(() => reached).toContain('the page');
  other.close();
});

test('the editor names the right call for array methods of node.peers and for browser timers', async ({
  server,
  page,
}) => {
  await page.goto(`${server.url}playground.html#strategy`);
  await runStrategy(page, FLOOD.replace('node.peers', '[node.peers[0]]'), 'Error on line 3');
  await waitForError(page, 'for (const', 'use node.peers.at(0)');
  await runStrategy(page, `\n${FLOOD.replace('node.peers', 'node.peers.filter(Boolean)')}`, 'Error on line 4');
  await waitForError(page, 'for (const', 'use [...node.peers].filter');
  await runStrategy(
    page,
    FLOOD.replace('node.send(rumor, peer)', 'setTimeout(() => node.send(rumor, peer))'),
    'Error on line 3',
  );
  await waitForError(page, 'setTimeout', 'use node.after');
  expect(await resultsOf(page).textContent()).toContain('setTimeout does not follow');
});

test('a device that is slow outside the strategy is not told about an infinite loop', async ({ server, page }) => {
  await page.goto(`${server.url}playground.html#strategy`);
  // Stall the worker once, when it reports that the first built-in strategy is running.
  const stall = `const post = MessagePort.prototype.postMessage;
MessagePort.prototype.postMessage = function (message) {
  post.call(this, message);
  if (message !== 1) return;
  MessagePort.prototype.postMessage = post;
  for (const end = Date.now() + 4000; Date.now() < end; );
};`;
  await runStrategy(page, `${stall}\n${FLOOD}`, 'Goal reached');
});
