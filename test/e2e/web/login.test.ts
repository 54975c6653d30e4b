// Tests the web UI on a server that requires a token.

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { Network } from '../../../clients/typescript/src/index.js';
import { startNetwork } from '../../../clients/typescript/src/testing/index.js';
import { Replay } from '../../../src/gen/peerster/v1alpha/network.js';
import { encodeReplay } from '../../../src/web/network/replay.js';
import { makeTokenFile } from '../../api/access/secure-server.js';
import { directoryForEachTest } from '../../support/test-directory.js';
import { test as browserTest } from './browser.js';
import { NetworkServer } from './network-server.js';

const test = browserTest.extend('url', async ({ pages }, { onCleanup }) => {
  const server = new NetworkServer();
  onCleanup(async () => {
    pages.stopCollectingErrors();
    await server.kill();
  });
  await server.start(`--token-file=${makeTokenFile('secret')}`, '--allow-strategies');
  return server.url;
});

let directory: string;
directoryForEachTest((path) => void (directory = path));

function linkToReplay(strategy: string): Promise<string> {
  const shape = { $case: 'topology' as const, value: { name: 'line', nodes: 2 } };
  return encodeReplay(Replay.encode(Replay.fromPartial({ network: { name: 'pair', shape, strategy } })).finish());
}

test('streams, uploads and downloads work after a login, without a cookie or a token in a URL', async ({
  page,
  url,
}) => {
  await page.goto(`${url}?token=secret${await linkToReplay('tree')}`);
  const requested: string[] = [];
  page.on('request', (request) => void requested.push(`${request.url()} ${request.headers()['referer']}`));
  await page.getByRole('button', { name: 'Start replay' }).click();
  await page.getByText('This recording ends at').waitFor();
  expect(page.url().replace(/@\w+$/, '')).toBe(`${url}#/pair`);
  expect(await page.locator('body').textContent()).not.toMatch(/secret|--scope/);

  await page.goto('about:blank');
  await Promise.all([page.waitForResponse(/WatchRumors/), page.goto(`${url}#/pair/n1`)]);
  await fetch(`${url}peerster.v1.NodeService/SendMessage`, {
    method: 'POST',
    headers: { authorization: 'Bearer secret', 'content-type': 'application/json', 'peerster-node': 'n1' },
    body: '{"text": "from the stream"}',
  });
  await page.getByText('from the stream').first().waitFor();

  const buffer = randomBytes(100_000);
  await page.getByRole('tab', { name: 'Files' }).click();
  await page.getByLabel('Choose files to share').setInputFiles({ name: 'a b.bin', mimeType: 'text/plain', buffer });
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Save' }).click(),
  ]);
  expect([download.suggestedFilename(), buffer.equals(readFileSync(await download.path()))]).toEqual(['a b.bin', true]);
  expect(await page.context().cookies()).toEqual([]);
  expect(requested.join()).not.toContain('secret');
});

test('the page explains how to log in, and follows a login and a logout in another tab', async ({
  pages,
  page,
  url,
}) => {
  pages.expected.push(/401/);
  const advice = page.getByText(`To log in, open ${url}?token=TOKEN`);
  await page.goto(`${url}?token=☃#networks`); // A header cannot contain this token.
  await advice.waitFor();
  const other = await page.context().newPage();
  await other.goto(`${url}?token=secret#lessons`);
  await page.getByRole('button', { name: 'Create' }).waitFor();
  await other.goto(`${url}?token=#lessons`);
  await advice.waitFor();
});

test("a replay link cannot use the user's admin scope", async ({ pages, page, url }) => {
  pages.expected.push(/403/);
  await page.goto(`${url}?token=secret${await linkToReplay('/s.mjs')}`);
  await page.getByRole('button', { name: 'Start replay' }).click();
  await page.getByText('running a custom strategy, which a replay link is not allowed to do').waitFor();
});

browserTest("a client's webUrl opens its own network on a TLS server with several networks", async ({ pages }) => {
  await using started = await startNetwork({ tls: directory });
  const options = { nodes: 2, tls: directory, token: started.token };
  await using network = await Network.open(started.address, 'a/b #1', options);
  await network.node('n1').send('from the client');
  const page = await pages.open({ ignoreHTTPSErrors: true });
  await page.goto(network.webUrl);
  await page.getByText('from the client').first().waitFor();
  pages.stopCollectingErrors();
});
