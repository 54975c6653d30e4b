import { expect, test } from 'vitest';
import { startNode } from '../../../clients/typescript/src/testing/index.js';

test('startNode defaults to the tree strategy and resolves paths in flags against the working directory', async () => {
  const flags = ['-set=coin=0.3', '-shared=test/clients/live'];
  await expect(startNode({ flags })).rejects.toThrow(
    'setting coin applies only to the mongering strategy, but nodes use tree by default',
  );
  await using node = await startNode({ flags, strategy: 'mongering' });
  expect((await node.info()).settings).toContainEqual(expect.objectContaining({ name: 'coin', value: 0.3 }));
  expect(await node.sharePath('start.test.ts')).toMatchObject({ name: 'start.test.ts' });
});
