// Tests plain nodes on real sockets, and the messages for nodes and data directories of different modes.

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createClusterKeyFile } from '../../../src/node/cluster-key-file.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { startNode } from './test-nodes.js';

const { path: data } = makeTestDirectory();
const { path: keys } = makeTestDirectory();

test('a peer receives a message that a restarted plain node published before it had any peer', async () => {
  const bob = await startNode('Bob');
  for (const text of ['hello', 'again']) {
    const ann = await startNode('Ann');
    const sent = await ann.send(text);
    await ann.addPeer(bob);
    await bob.awaitMessage(sent);
    await ann.close();
  }
  const watch = bob.watch({ from: 'beginning' });
  expect([await watch.next(), await watch.next()]).toMatchObject([
    { value: { text: 'hello' } },
    { value: { text: 'again' } },
  ]);
});

test('a node in the course mode closes without an error if its only peer never responded', {
  tags: ['slow'],
}, async () => {
  const ann = await startNode('Ann', { peers: ['127.0.0.1:9'], course: true });
  await ann.send('hello');
  await expect(ann.close()).resolves.toBeUndefined();
});

test.for([
  [{}, { course: true }, 'start both nodes with --course or neither'],
  [{ course: true }, {}, 'start both nodes with --course or neither'],
  [{}, { cluster: 'default' }, 'start this node with --join=SEED ('],
  [{ cluster: 'default' }, {}, 'start the sender with --join=SEED ('],
] as const)(
  'a node with the options %j names the remedy if a node with %j contacts it',
  async ([own, other, remedy]) => {
    const warnings: string[] = [];
    const ann = await startNode('Ann', { ...own, onDiagnostic: (_, message) => void warnings.push(message) });
    await startNode('Bob', { ...other, peers: [ann] });
    await expect.poll(() => warnings).toEqual([expect.stringContaining(remedy)]);
    expect(warnings[0]).not.toContain('--cluster');
  },
);

test.for([
  [{}, ['start this node with --cluster-key=FILE (', 'start the sender with --cluster-key=FILE (']],
  [{ cluster: 'red' }, ['give both nodes the same --cluster and --cluster-key']],
] as const)('the remedy names the key if a node with %j and an encrypted node meet', async ([options, remedies]) => {
  const clusterKey = join(keys, 'cluster.key');
  createClusterKeyFile(clusterKey);
  const warnings: string[] = [];
  const onDiagnostic = (_: unknown, message: string): void => void warnings.push(message);
  const ann = await startNode('Ann', { ...options, onDiagnostic });
  await ann.addPeer(await startNode('Bob', { clusterKey, peers: [ann], onDiagnostic }));
  for (const remedy of remedies) await expect.poll(() => warnings.join()).toContain(remedy);
});

test("a node in the course mode refuses a plain node's data directory", async () => {
  await (await startNode('Ann', { directories: { data } })).close();
  await expect(startNode('Ann', { course: true, directories: { data } })).rejects.toThrow(
    'was created in the default mode without a cluster and cannot be used in the course mode; start the node without --course',
  );
});
