// Checks that the code in the web UI's "Recent API calls" panel can be copied and run.

import { spawnSync } from 'node:child_process';
import { expect } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { PROGRAM } from '../../support/build.js';
import { test } from './browser.js';
import { callApi } from './call-api.js';

/**
 * For each language, a function that wraps a copied API call in a shell command. The commands run in the repository
 * root, where Node.js can resolve the `peerster` package.
 */
const RUN = {
  peerster: (text: string) => `peerster() { node '${PROGRAM}' "$@"; }; ${text}`,
  TypeScript: (text: string) => `node --input-type=module <<'END'\n${text}\nEND`,
};

test('API calls copied from the web UI reproduce the same network state when run in a shell', async ({
  server,
  page,
}) => {
  const state = async () => {
    const { nodes } = await callApi<{ nodes: object[] }>(server.url, 'NetworkService/ListNodes', { network: 'net1' });
    const { rumors } = await callApi<{ rumors: { text: string }[] }>(server.url, 'NetworkService/ListRumors', {
      network: 'net1',
    });
    return [nodes, rumors.map(({ text }) => text)];
  };
  await page.goto(`${server.url}#networks`);
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('textbox', { name: /^Message from/ }).fill(`it's "here" \\ \``);
  await page.getByRole('button', { name: 'Send' }).click();
  for (const name of ['Partition the network', 'Heal']) await page.getByRole('button', { name, exact: true }).click();
  await page.getByRole('region', { name: 'Nodes' }).getByRole('button', { name: 'n3', exact: true }).click();
  for (const name of ['Pause', 'Resume', 'Crash', 'Restart', 'Crash'])
    await page.getByRole('button', { name, exact: true }).click();
  await page.getByRole('button', { name: 'Restart', exact: true }).waitFor();
  const before = await state();

  await page.getByRole('heading', { name: 'Recent API calls' }).click();
  // A response may arrive after the UI shows its effect.
  await expect.poll(() => page.locator('.calls pre').count()).toBe(10);
  const copied = new Map<string, readonly string[]>();
  for (const form of Object.keys(RUN)) {
    await page.getByRole('combobox', { name: 'Language' }).selectOption(form);
    copied.set(form, (await page.locator('.calls pre').allTextContents()).toReversed());
  }
  await page.close(); // Close the page first, because it would log errors when its network is deleted.
  for (const [form, texts] of copied) {
    await server.deleteNetworks();
    for (const text of texts) {
      const { status, stderr } = spawnSync('sh', ['-c', RUN[form as keyof typeof RUN](text)], {
        cwd: ROOT,
        encoding: 'utf8',
      });
      expect([text, status, stderr]).toEqual([text, 0, '']);
    }
    expect(await state()).toEqual(before);
  }
});
