import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { makeTestDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';
import { test } from './browser.js';

const directory = makeTestDirectory();

test('the web UI of a standalone node never calls NetworkService, regardless of the URL fragment', async ({
  pages,
  page,
  onTestFinished,
}) => {
  const programs = new TestProcesses();
  onTestFinished(async () => {
    pages.stopCollectingErrors();
    await programs.killAll();
  });
  const node = programs.start(['node', '-UIPort=0', '-GUIPort=0', '--gossip-addr=127.0.0.1:0', '-name=solo', '-ready']);
  const { webUrl: url = '' } = await node.ready();
  const asked: string[] = [];
  page.on('request', (request) => void asked.push(request.url()));
  const name = page.getByRole('heading', { name: 'solo' });
  // The first iteration loads the page with a network URL, and the second navigates to another one.
  for (const place of ['#/net/n1', '#networks']) {
    await page.goto(`${url}${place}`);
    await name.waitFor();
  }
  expect(asked.filter((address) => address.includes('NetworkService'))).toEqual([]);
});

test('the web UI offers no controls that a read-only token cannot use', async ({ pages, page, onTestFinished }) => {
  const programs = new TestProcesses();
  onTestFinished(async () => {
    pages.stopCollectingErrors();
    await programs.killAll();
  });
  // The login link must preserve the punctuation of a Base64 token.
  const [file, token] = [join(directory.path, 'tokens'), `${'r'.repeat(32)}+/8=`];
  writeFileSync(file, `read ${token}\n`, { mode: 0o600 });
  const flags = ['-UIPort=0', '-GUIPort=0', '--gossip-addr=127.0.0.1:0', '-ready', `-token-file=${file}`];
  const { webUrl } = await programs.start(['node', ...flags]).ready();
  await page.goto(`${webUrl}/?token=${token}`);
  await page.getByText('Read-only access').waitFor();
  for (const name of ['Overview', 'Peers', 'Files']) {
    await page.getByRole('tab', { name }).click();
    expect([name, await page.locator('form:not([role=search]), [type=file], :text("Shut down")').count()]).toEqual([
      name,
      0,
    ]);
  }
});
