// Tests a network-wide watch on a persistent network across a restart of its server.
import { expect, test } from 'vitest';
import { Network } from '../../../clients/typescript/src/network.js';
import { Program } from '../../../clients/typescript/src/testing/index.js';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import type { NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import { NetworkEngine } from '../../../src/gen/peerster/v1alpha/network.js';
import { newDirectory } from '../../support/test-directory.js';

async function read(messages: AsyncIterator<NodeMessage>, count: number): Promise<NodeMessage[]> {
  const all: NodeMessage[] = [];
  while (all.length < count) all.push((await messages.next()).value as NodeMessage);
  return all;
}

test('a network-wide watch yields each delivery once even if the server is killed', async () => {
  const directory = newDirectory();
  const [port] = await freePorts(1);
  const serve = async (): Promise<Program> => {
    const server = new Program(['network', 'serve', '--ready', '--port', String(port), '--data', directory]);
    await server.ready();
    return server;
  };
  const request = { topology: 'ring', nodes: 4, engine: NetworkEngine.NETWORK_ENGINE_LOCAL, storage: true };
  const open = (): Promise<Network> => Network.open(`127.0.0.1:${port}`, 'board', request);
  await using first = await serve();
  await using board = await open();
  const inbox = board.watch({ from: 'beginning' });
  await board.node('n1').send('a');
  const received = await read(inbox, 4);
  await first.kill();
  await using _second = await serve();
  await using reopened = await open();
  expect([board.existed, reopened.existed]).toEqual([false, true]);
  await reopened.node('n2').send('b');
  const rest = await read(reopened.watch({ resumeToken: received[1]?.resumeToken }), 6);
  received.push(...(await read(inbox, 4)));
  const expected = ['a', 'b'].flatMap((text) => ['n1', 'n2', 'n3', 'n4'].map((node) => `${text} at ${node}`));
  const format = (messages: readonly NodeMessage[]) =>
    messages.map(({ text, node }) => `${text} at ${node}`).sort((a, b) => (a < b ? -1 : 1));
  expect(format(received)).toEqual(expected);
  expect(format([...received.slice(0, 2), ...rest])).toEqual(expected);
  await inbox.return();
});
