// Tests how the API presents the epochs of a cluster.

import { expect, onTestFinished, test } from 'vitest';
import { Node } from '../../../clients/typescript/src/index.js';
import { toArray } from '../../support/messages.js';
import { startNode } from './test-nodes.js';

test('a node that restarts with the same seed gets a new epoch, and a retry after the restart is delivered once', async () => {
  const bob = await startNode('Bob', { cluster: 'red' });
  const startAndSend = async (text: string) => {
    const ann = await startNode('Ann', { cluster: 'red', seed: 1, uiPort: 0, peers: [bob] });
    const client = Node.connect(ann.uiAddress);
    onTestFinished(() => client.close());
    await client.send('pay', { requestId: 'r', minReplicas: 2 });
    const sent = await client.send(text);
    await bob.awaitMessage(sent);
    await ann.close();
    return sent;
  };
  const [first, second] = [await startAndSend('one'), await startAndSend('two')];
  expect(first.epoch).toMatch(/^[0-9a-f]{16}$/);
  expect(second.epoch).not.toBe(first.epoch);
  expect(await toArray(bob.messages())).toMatchObject([
    { origin: 'Ann', epoch: first.epoch, id: 1, text: 'pay' },
    { origin: 'Ann', epoch: first.epoch, id: 2, text: 'one' },
    { origin: 'Ann', epoch: second.epoch, id: 2, text: 'two' },
  ]);
  expect(bob.versionVector()).toEqual({ [`Ann@${first.epoch}`]: 2, [`Ann@${second.epoch}`]: 2 });
  await bob.awaitRumors(bob.versionVector(), { timeout: 0 });
});
