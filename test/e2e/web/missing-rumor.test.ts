import { createConnectTransport } from '@connectrpc/connect-web';
import { expect } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { Api } from '../../../src/web/api/api.js';
import { test } from './browser.js';

const NETWORK = 'lab';

/**
 * Creates a network with a paused clock, in which a partition prevents seven of A's rumors from reaching C. A also
 * sends a private message to B.
 */
async function createCutNetwork(url: string): Promise<void> {
  const api = new Api(createConnectTransport({ baseUrl: url.replace(/\/$/, '') }), undefined);
  const { networks } = api;
  const [a, b] = ['A', 'B'].map((node) => api.node({ network: NETWORK, node }));
  const shape = { case: 'topology', value: { name: 'complete', nodes: 6 } } as const;
  await networks.createNetwork({ name: NETWORK, seed: 1n, shape, names: ['A', 'B', 'C'] });
  const groups = [{ names: ['A', 'B'] }, { names: ['C', 'n4..n6'] }];
  await networks.addFaults({
    network: NETWORK,
    faults: [{ selection: { groups }, kind: { case: 'linkFailure', value: {} } }],
  });
  for (let id = 1; id <= 7; id++) await a?.sendMessage({ text: `number ${id}` });
  await b?.sendMessage({ text: 'I am here' });
  await networks.advance({ network: NETWORK, duration: toDuration(5_000) });
  await a?.sendMessage({ text: 'for B only', destination: 'B' });
}

test('the network view hides private messages, lets the user step through time with the keyboard and explains why a rumor is missing during a partition', async ({
  server,
  page,
}) => {
  await createCutNetwork(server.url);
  await page.goto(server.url);
  const seventh = page.getByRole('button', { name: /^A:7 / });
  await seventh.waitFor();
  await page.getByText('I am here').first().waitFor();
  expect(await page.getByText('for B only').count()).toBe(0);

  await page.getByRole('button', { name: 'Live', pressed: true }).waitFor();
  await page.keyboard.press('Shift+ArrowLeft');
  await page.getByRole('button', { name: 'Live', pressed: false }).waitFor();
  await page.keyboard.press('End');
  await page.getByRole('button', { name: 'Live', pressed: true }).waitFor();

  await page.getByRole('button', { name: 'Explain A:7' }).click();
  const answer = page.getByRole('status').filter({ hasText: /C.* missing.* rumors 1 to 7 from A/ });
  await expect.poll(() => answer.textContent()).toContain('the link from A to C is down');

  await page.getByRole('region', { name: 'Faults' }).getByRole('button', { name: 'Heal' }).click();
  for (let second = 0; second < 3; second++) await page.getByRole('button', { name: '+1 s' }).click();
  await expect.poll(() => seventh.textContent()).toContain('6 of 6');
});
