// Browser tests for the server's errors, which the pages display without the names of RPCs and request fields.

import { expect } from 'vitest';
import { test } from './browser.js';
import { callApi } from './call-api.js';

test("a node's page names no RPC if its network is missing or the node is paused or down", async ({
  page,
  pages,
  server,
}) => {
  pages.expected.push(/404|503/);
  const expectError = async (node: string, reason: string): Promise<void> => {
    await page.goto(`${server.url}#/trio/${node}`);
    expect(await page.getByText(reason).innerText()).not.toMatch(/[a-z][A-Z_]/);
  };
  await expectError('n1', 'No network exists yet');
  await callApi(server.url, 'NetworkService/CreateNetwork', { name: 'trio', topology: { name: 'ring', nodes: 3 } });
  await callApi(server.url, 'NetworkService/PauseNodes', { network: 'trio', nodes: { names: ['n2'] } });
  await callApi(server.url, 'NetworkService/CrashNodes', { network: 'trio', nodes: { names: ['n3'] } });
  await expectError('n2', 'n2 is paused');
  await expectError('n3', 'n3 is down');
});
