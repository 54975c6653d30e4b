// A network that outlives its server, and a program that follows all its nodes meanwhile.
import { expect, test } from 'vitest';
import { Network } from '../../../clients/typescript/src/network.js';
import { Program } from '../../../clients/typescript/src/testing/index.js';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import type { NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import { NetworkEngine } from '../../../src/gen/peerster/v1alpha/network.js';
import { newDirectory } from '../../support/test-directory.js';

const topology = (name: string, nodes: number) => ({ $case: 'topology', value: { name, nodes } }) as const;

async function read(messages: AsyncIterator<NodeMessage>, count: number): Promise<NodeMessage[]> {
  const all: NodeMessage[] = [];
  while (all.length < count) all.push((await messages.next()).value as NodeMessage);
  return all;
}

test('every delivery comes once though the server is killed', async () => {
  const directory = newDirectory();
  const [port] = await freePorts(1);
  const serve = async (): Promise<Program> => {
    const server = new Program(['network', 'serve', '--ready', '--port', String(port), '--data', directory]);
    await server.ready();
    return server;
  };
  const request = { shape: topology('ring', 4), engine: NetworkEngine.NETWORK_ENGINE_LOCAL, storage: true };
  const open = (): Promise<Network> => Network.open(`127.0.0.1:${port}`, 'board', request);
  const first = await serve();
  await using board = await open();
  const inbox = board.watch({ from: 'beginning' });
  await board.node('n1').send('a');
  const got = await read(inbox, 4);
  await first.kill();
  await using _second = await serve();
  await using again = await open();
  expect([board.existed, again.existed]).toEqual([false, true]);
  await again.node('n2').send('b');
  const rest = await read(again.watch({ resumeToken: got[1]?.resumeToken }), 6);
  got.push(...(await read(inbox, 4)));
  const wanted = ['a', 'b'].flatMap((text) => ['n1', 'n2', 'n3', 'n4'].map((node) => `${text} at ${node}`));
  const format = (messages: readonly NodeMessage[]) =>
    messages.map(({ text, node }) => `${text} at ${node}`).sort((a, b) => (a < b ? -1 : 1));
  expect(format(got)).toEqual(wanted);
  expect(format([...got.slice(0, 2), ...rest])).toEqual(wanted);
  await inbox.return();
});
