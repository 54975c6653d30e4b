import { expect } from 'vitest';
import { TestProcesses } from '../test-processes.js';
import { test } from './browser.js';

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
  const node = programs.start(['node', '-UIPort=0', '-GUIPort=0', '-gossipAddr=127.0.0.1:0', '-name=solo', '-ready']);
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
