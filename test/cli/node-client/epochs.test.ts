// Tests that output for people shows an epoch only if a name has several, and never the core's origin string.

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { main } from '../../../src/cli/main.js';
import { type NetworkServer, serveNetworks } from '../../../src/testbed/server/serve-networks.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { FakeIo } from '../fake-io.js';
import '../preload-commands.js';

/** Ann publishes in one epoch and Bob in two. Cat receives nothing. */
const NETWORK = `
nodes: [ann, bob, cat]
topology: line
workload:
  - { from: ann, once: 1 s }
  - { from: bob, once: 2 s }
  - { from: bob, once: 5 s }
timeline:
  - { at: 0, partition: [[cat], "*"] }
  - { at: 3 s, crash: bob }
  - { at: 4 s, restart: bob, memory: lost }
end: 10 s
assert: [noneLost]
`;

const { write } = makeTestDirectory();
let server: NetworkServer;
beforeAll(async () => {
  server = await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false });
  await run('network', 'create', write('network.yaml', NETWORK));
  // A network records delivery events only after its first watcher has subscribed.
  const io = new FakeIo({ PEERSTER_ADDRESS: server.address });
  io.err = () => io.stop.abort();
  await main(['network', 'watch'], io);
  await run('network', 'advance', '8s');
});
afterAll(() => server.close());

/** Returns all output of a command. A command that streams is stopped when it prints an epoch. */
async function run(...argv: readonly string[]): Promise<string> {
  const io = new FakeIo({ PEERSTER_ADDRESS: server.address });
  const out = io.out.bind(io);
  io.out = (text) => {
    out(text);
    if (argv.includes('watch') && String(text).includes('@')) io.stop.abort();
  };
  await main(argv, io);
  return io.stdout + io.stderr;
}

function expectEpochsOnlyForBob(output: string): void {
  expect(output).toContain('ann');
  expect(output).toMatch(/bob@[0-9a-f]{16}/);
  expect(output).not.toMatch(/ann@|\\(x|u00)1f/i);
  expect(output).not.toContain('\x1f');
}

test.each([
  'messages --node=ann',
  'status --node=ann',
  'watch --from-beginning --node=ann',
  'network watch --from-beginning --kind=accepted',
  'network explain',
  'call --node=ann AwaitRumors {"versionVector":[{"origin":"ann","lastId":9},{"origin":"bob","lastId":9}],"timeout":"0.1s"}',
])('"peerster %s" shows the epoch only for the node that has restarted', async (command) => {
  expectEpochsOnlyForBob(await run(...command.split(' ')));
});

test('the reports of a failed run show the epoch only for the node that has restarted', async () => {
  const [html, junit] = [write('report.html', ''), write('report.xml', '')];
  expectEpochsOnlyForBob(await run('network', 'run', write('run.yaml', NETWORK), '--html', html, '--junit', junit));
  for (const path of [html, junit]) expectEpochsOnlyForBob(readFileSync(path, 'utf8'));
});

test('"peerster send" confirms a message without its epoch', async () => {
  expect(await run('send', '--node=ann', 'hello')).toBe('published as rumor 2 from ann\n');
});
