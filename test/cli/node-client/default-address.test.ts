// Tests the address that a command calls. The action only records it, so that no test contacts a default port.

import { expect, test } from 'vitest';
import { nodeClientParser } from '../../../src/cli/connection/node-connection.js';
import { DEFAULT_PORTS } from '../../../src/cli/network/options.js';
import { commanderCommand } from '../../../src/cli/parser/commander-command.js';
import { FakeIo } from '../fake-io.js';

test.each([
  { argv: [], env: {}, port: DEFAULT_PORTS.uiPort },
  { argv: [], env: { PEERSTER_NODE: '' }, port: DEFAULT_PORTS.uiPort },
  { argv: ['--node', 'n1'], env: {}, port: DEFAULT_PORTS.apiPort },
  { argv: [], env: { PEERSTER_NODE: 'n1' }, port: DEFAULT_PORTS.apiPort },
  { argv: ['--node', 'n1', '--address', '10000'], env: {}, port: 10_000 },
  { argv: ['--node', 'n1'], env: { PEERSTER_ADDRESS: '10000' }, port: 10_000 },
])('a command with $argv and the variables $env calls port $port', async ({ argv, env, port }) => {
  let called: unknown;
  const command = commanderCommand(() =>
    nodeClientParser('peers', '', []).action(({ address }) => void (called = address)),
  );
  expect([await command(argv, new FakeIo(env)), called]).toEqual([0, `127.0.0.1:${port}`]);
});
