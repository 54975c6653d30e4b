// Tests that errors name a started process that has exited. See "Processes that exit" in clients/README.md.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { StatusCode } from '../../../clients/typescript/src/index.js';
import { startNetwork, startNode } from '../../../clients/typescript/src/testing/index.js';
import { newDirectory } from '../../support/test-directory.js';

const exitError = (message: string) => ({ code: StatusCode.UNAVAILABLE, message: expect.stringContaining(message) });

test('calls and reads report the signal and the last line of a node that dies, and watches resume after a restart', async () => {
  await using node = await startNode({ name: 'alice' });
  const watch = await node.watch();
  await node.send('last words');
  const search = node.rpc.searchFiles({ keywords: ['missing'] })[Symbol.asyncIterator]();
  await Promise.all([watch.next(), search.next()]);
  const pending = [watch.next(), search.next(), node.awaitRumors({ bob: 1 })].map((call) =>
    call.catch((error) => error),
  );
  process.kill(node.program.pid as number, 'SIGKILL');
  const errors = [...(await Promise.all(pending)), await node.send('hello').catch((error) => error)];
  const message = `the process of node "alice" has exited with signal SIGKILL; last output: ${node.program.output.at(-1)}`;
  for (const error of errors) expect(error).toMatchObject({ ...exitError(message), reason: '' });
  await node.restart();
  await node.send('back');
  expect((await watch.next()).done).toBe(false);
});

test('a read waits for a restart after the client has killed the node, and its timeout reports the exit', async () => {
  await using node = await startNode();
  const watch = await node.watch({ timeout: 200 });
  await node.kill();
  await expect(node.info()).rejects.toMatchObject(exitError('has exited with signal SIGKILL'));
  await expect(watch.next()).rejects.toMatchObject({
    reason: 'TIMED_OUT',
    message: expect.stringContaining('SIGKILL'),
  });
});

test('a shutdown that never reached the node does not hide a later crash', async () => {
  await using node = await startNode();
  const watch = await node.watch({ timeout: 20_000 });
  await expect(node.shutdown({ signal: AbortSignal.abort() })).rejects.toMatchObject({ name: 'AbortError' });
  process.kill(node.program.pid as number, 'SIGKILL');
  await expect(watch.next()).rejects.toMatchObject(exitError('has exited with signal SIGKILL'));
});

test('remove reports a member whose process hangs', async () => {
  const strategy = join(newDirectory(), 'hangs.mjs');
  const freeze = "process.prependListener('SIGTERM', () => process.kill(process.pid, 'SIGSTOP'))";
  writeFileSync(strategy, `export default () => { ${freeze}; return {}; };`);
  const options = { nodes: 2, join: ['n1'], strategy, settings: { drainTimeout: 100 } };
  await using network = await startNetwork({ ...options, engine: 'processes' });
  await expect(network.remove('n2')).rejects.toMatchObject({ reason: 'TIMED_OUT', metadata: { removedNode: 'n2' } });
});

test('a wait reports the status of a node that exits by itself', async () => {
  await using node = await startNode({ cluster: 'default' });
  const members = await node.watchMembers();
  const wait = node.awaitRumors({ bob: 1 }).catch((error) => error);
  await node.info();
  process.kill(node.program.pid as number, 'SIGTERM');
  expect(await wait).toMatchObject(exitError('has exited with status 0'));
  const readAll = async () => {
    for await (const _ of members);
  };
  await expect(readAll()).rejects.toMatchObject(exitError('has exited with status 0'));
});

test('calls and reads report the exit of a network server', async () => {
  await using network = await startNetwork();
  const watches = [await network.watch(), await network.node('n1').watch({ advanceTime: false })];
  await network.program.kill();
  const error = exitError('the network server has exited with signal SIGKILL');
  for (const watch of watches) await expect(watch.next()).rejects.toMatchObject(error);
  await expect(network.advance(1)).rejects.toMatchObject(error);
});
