// Browser tests for creating, changing, replaying and deleting networks in the web UI.

import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { test } from './browser.js';
import { callApi } from './call-api.js';

/** Returns the caption that describes the state of the network. */
function readCaption(page: Page): Promise<string | null> {
  return page.locator('.caption').textContent();
}

/** Creates a network by entering a network file in the web UI. */
async function createFromFile(page: Page, url: string, text: string): Promise<void> {
  await page.goto(`${url}#networks`);
  await page.getByRole('textbox', { name: 'Network file contents' }).fill(text);
  await page.getByRole('button', { name: 'Create' }).click();
}

const RING = 'nodes: 6\ntopology: ring\nlinks: { delay: 10-30 ms }\n';

test('the Nodes panel controls nodes and links, describes the effect of each command and treats a double click as one click', async ({
  server,
  page,
}) => {
  await createFromFile(page, server.url, RING);
  const nodes = page.getByRole('region', { name: 'Nodes' });
  await nodes.getByRole('button', { name: 'n3', exact: true }).click();
  await page.getByRole('button', { name: 'Link to n4' }).click();
  await page.getByRole('button', { name: 'Cut', exact: true }).click();
  await expect
    .poll(() => readCaption(page))
    .toContain('n3 and n4 cannot reach each other directly. Messages can travel via n2, n1, n6 and n5.');

  await nodes.getByRole('button', { name: 'n6', exact: true }).click();
  await page.getByRole('button', { name: 'Crash' }).click();
  await expect
    .poll(() => readCaption(page))
    .toContain('n6 crashed. There is no path from n4 and n5 to the other nodes');
  await nodes.getByRole('searchbox').fill('crashed');
  await expect
    .poll(() => nodes.getByRole('row').allTextContents())
    .toEqual([expect.stringContaining('Node'), expect.stringContaining('n6')]);

  await page.getByRole('button', { name: 'Restart', exact: true }).click();
  await page.getByRole('region', { name: 'Events' }).getByText('n6 restarted without state').waitFor();
  await expect.poll(() => readCaption(page)).not.toContain('n6 crashed');
  const faults = page.getByRole('region', { name: 'Faults' });
  await faults.getByRole('button', { name: 'Heal' }).click();
  await faults.getByText('No active faults.').waitFor();
  await faults.getByText('All links: 0% packet loss and 20 ms mean delay.').waitFor();

  // The second click of a double click is ignored, even if a different button has appeared under the pointer.
  await nodes.getByRole('button', { name: 'Add', exact: true }).dblclick();
  await expect.poll(() => readCaption(page)).toContain('7/7 up');
  await nodes.getByRole('searchbox').fill('');
  await nodes.getByRole('button', { name: 'n3', exact: true }).click();
  await page.getByRole('button', { name: 'Crash', exact: true }).dblclick();
  await page.getByRole('button', { name: 'Restart', exact: true }).waitFor();
});

test('the web UI creates networks from CSV or YAML, links errors to their line and asks for confirmation before deleting', async ({
  server,
  pages,
  page,
}) => {
  await page.goto(`${server.url}#networks`);
  const graph = { name: 'three.csv', mimeType: 'text/csv', buffer: Buffer.from('a,b\nb,c\n') };
  await page.getByLabel('Upload a network file').setInputFiles(graph);
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('region', { name: 'Nodes' }).getByRole('button', { name: 'c', exact: true }).waitFor();

  await page.goto(`${server.url}#networks`);
  const question = page.getByRole('alertdialog', { name: 'Delete net1 and all its data?' });
  await page.getByRole('button', { name: 'Delete…' }).dblclick();
  await question.getByRole('button', { name: 'Cancel' }).press('Enter');
  await question.waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'Delete…' }).click();
  await question.getByRole('button', { name: 'Delete' }).click();
  await page.getByText('No networks yet').waitFor();
  await callApi(server.url, 'NetworkService/CreateNetwork', { name: 'net1' });
  // The new network appears even though a network with this name was deleted.
  await page.getByRole('link', { name: 'net1' }).waitFor();

  pages.expected.push(/status of 400/);
  await createFromFile(page, server.url, `${RING}lnks: 3\n`);
  await page.getByRole('alert').getByText('unknown key "lnks" in a network definition').waitFor();
  await page.getByRole('button', { name: 'Line 4, column 1' }).click();
  await page.keyboard.type('# l');
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('region', { name: 'Messages' }).waitFor();
});

// playground.test.ts covers the replay link of a failed run, and test/web/replay.test.ts covers truncated links.
test('a replay link reproduces the run, and a truncated link shows an error', { tags: ['extended'] }, async ({
  server,
  page,
}) => {
  await createFromFile(page, server.url, RING);
  await page.getByRole('textbox', { name: /^Message from/ }).fill('hello');
  await page.getByRole('button', { name: 'Send' }).click();
  await page.getByRole('button', { name: 'Partition the network' }).click();
  await expect.poll(() => readCaption(page)).toContain('cannot reach');
  await page.getByText('Report', { exact: true }).click();
  await page.getByRole('button', { name: 'Create link' }).click();
  const address = await page.getByRole('textbox', { name: 'Link to this run' }).inputValue();

  await page.goto(address.slice(0, -20));
  await page.getByRole('alert').getByText('copy the entire URL').waitFor();
  await page.goto(address);
  await page.getByRole('button', { name: 'Start replay' }).click();
  await page.getByText('The replay matches the original run').waitFor();
  await page.getByRole('button', { name: /^n1:1 hello/ }).waitFor();
  await page.getByRole('region', { name: 'Faults' }).getByRole('listitem').waitFor();
});
