// Tests the errors of calls that wait at a node of a network when that node stops.

import { expect, test } from 'vitest';
import { startNetwork } from '../../../clients/typescript/src/testing/index.js';

async function readAll(responses: AsyncIterator<unknown>): Promise<void> {
  while (!(await responses.next()).done);
}

const messageOf = (wait: Promise<unknown>) =>
  wait.then(
    () => 'no error',
    (error: Error) => error.message,
  );

test.for([
  ['emulated', 'kill'],
  ['emulated', 'shutdown'],
  ['local', 'kill'],
  ['local', 'shutdown'],
  ['processes', 'kill'],
  ['processes', 'shutdown'],
] as const)(
  'every wait at a node of the %s engine reports that the node has stopped after a %s',
  async ([engine, stop]) => {
    await using network = await startNetwork({ engine, nodes: 3, join: ['n1'], seed: 1 });
    const node = network.node('n1');
    const { metahash } = await network.node('n2').share('notes.txt', new Uint8Array(100));
    await network.node('n2').send('creates a route');
    await network.awaitConverged();
    if (engine === 'emulated') await network.setSpeed(1); // Otherwise, the waits would time out at once.
    await network.pause('n2');
    const { rpc } = node;
    const timeout = 60_000;
    const errors = new Map([['message', messageOf(node.awaitRumors({ n9: 1 }, { timeout }))]]);
    // A graceful stop ends this wait earlier, with an error about the handover.
    if (stop === 'kill') errors.set('replicas', messageOf(node.send('hello', { minReplicas: 3, timeout })));
    const streams = {
      messages: rpc.watchRumors({}),
      members: rpc.watchMembers({}),
      events: rpc.watchEvents({}),
      search: rpc.searchFiles({ keywords: ['missing'] }),
      download: rpc.downloadFile({ metahash, name: 'copy.txt', sources: ['n2'] }),
    };
    for (const [name, stream] of Object.entries(streams)) {
      const responses = stream[Symbol.asyncIterator]();
      await responses.next();
      errors.set(name, messageOf(readAll(responses)));
    }
    await node[stop]();
    for (const [name, error] of errors) expect.soft(await error, name).toMatch(/^n1 has stopped/);
  },
);
