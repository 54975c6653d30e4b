// Tests the guarantee behind examples/board: a watch on a cluster node with a data directory can always be resumed.
import { expect, test } from 'vitest';
import { startNode } from '../../../clients/typescript/src/testing/index.js';
import type { NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import { newDirectory } from '../../support/test-directory.js';

async function read(messages: AsyncIterator<NodeMessage>, count: number): Promise<NodeMessage[]> {
  const all: NodeMessage[] = [];
  while (all.length < count) all.push((await messages.next()).value as NodeMessage);
  return all;
}

test('a watch yields each delivery once even if the nodes of a cluster and the reader restart', async () => {
  await using n1 = await startNode({ name: 'n1', cluster: 'board', data: newDirectory() });
  await using n2 = await startNode({ name: 'n2', cluster: 'board', join: [n1], data: newDirectory() });
  const inbox = n2.watch({ from: 'beginning' });
  await n1.send('a');
  const [first] = await read(inbox, 1);
  await n2.kill();
  await n1.send('b');
  await n1.restart(); // Only the data directory of n1 has "b" now.
  await n2.restart();
  await n1.send('c');
  expect([first, ...(await read(inbox, 2))]).toMatchObject([{ text: 'a' }, { text: 'b' }, { text: 'c' }]);
  const rest = n2.watch({ resumeToken: first?.resumeToken });
  expect(await read(rest, 2)).toMatchObject([{ text: 'b' }, { text: 'c' }]);
  await Promise.all([inbox.return(), rest.return()]);
});
