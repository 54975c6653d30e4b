import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startNode } from '../../../clients/typescript/src/testing/index.js';
import { createClusterKeyFile } from '../../../src/node/cluster-key-file.js';
import { directoryForEachTest } from '../../support/test-directory.js';

let directory: string;
directoryForEachTest((path) => void (directory = path));

test('startNode defaults to the tree strategy and resolves paths in flags against the working directory', async () => {
  const flags = ['--set=coin=0.3', '--shared=test/clients/live'];
  await expect(startNode({ flags })).rejects.toThrow(
    'setting coin applies only to the mongering strategy, but nodes use tree by default',
  );
  await using node = await startNode({ flags, strategy: 'mongering' });
  expect((await node.info()).settings).toContainEqual(expect.objectContaining({ name: 'coin', value: 0.3 }));
  expect(await node.sharePath('start.test.ts')).toMatchObject({ name: 'start.test.ts' });
});

test('startNode passes the seeds, the cluster key, the tags and the membership switch to the node', async () => {
  const clusterKey = join(directory, 'cluster.key');
  createClusterKeyFile(clusterKey);
  await using alice = await startNode({ name: 'alice', clusterKey });
  await using bob = await startNode({ name: 'bob', clusterKey, join: [alice], tags: { role: 'db', zones: 'a,b=c' } });
  await expect
    .poll(() => alice.members(), { timeout: 10_000 })
    .toMatchObject([{ name: 'alice' }, { name: 'bob', tags: { role: 'db', zones: 'a,b=c' } }]);
  expect(await bob.info()).toMatchObject({ encrypted: true });
  await expect(startNode({ join: [alice], membership: false })).rejects.toThrow('--membership=false');
});

test('a started node restarts on the same ports if the flags give port 0 as a separate argument', async () => {
  await using node = await startNode({ flags: ['--ui-port', '0', '-gossipAddr', '127.0.0.1:0'] });
  const { uiAddress, gossipAddress } = await node.info();
  await node.restart();
  expect(await node.info()).toMatchObject({ uiAddress, gossipAddress });
});
