// Tests that resume tokens and watches do not carry over from one network to another.
import { describe, expect, onTestFinished, test } from 'vitest';
import { Network } from '../../../clients/typescript/src/network.js';
import { NetworkEngine, NodeMemory } from '../../../src/gen/peerster/v1alpha/network.js';
import { stepReader } from '../../api/test-server.js';
import { type NodeClient, networkRequest, startTestNetwork, startTestServer } from './test-server.js';

const FOREIGN_TOKEN = 'resume_token belongs to a different network';

describe.each([NetworkEngine.NETWORK_ENGINE_EMULATED, NetworkEngine.NETWORK_ENGINE_LOCAL])('engine %s', (engine) => {
  const request = { name: 'board', ...networkRequest('line', 2, { engine, seed: 7n }) };

  test.each(['n2', '*'])('a watch of %s rejects a resume token from another server', async (name) => {
    const [first, second] = [await startTestServer(), await startTestServer()];
    await first.networks.createNetwork(request);
    await second.networks.createNetwork({ ...request, seed: 8n });
    const { resumeToken } = await stepReader(first.node(name).watchRumors({})).next();
    await stepReader(second.node(name).watchRumors({})).next();
    await expect(stepReader(second.node(name).watchRumors({ resumeToken })).next()).rejects.toThrow(FOREIGN_TOKEN);
  });

  test.each(['n2', '*'])(
    'a watch of %s fails if its network is deleted and created again with the same seed',
    { tags: ['slow'] },
    async (name) => {
      const { address, networks, node } = await startTestServer();
      await networks.createNetwork(request);
      const network = await Network.open(address);
      onTestFinished(() => network.close());
      const watch = await network.node(name).watch({ from: 'beginning', filter: { origin: 'n1' } });
      for (const text of ['same', 'old']) await node('n1').sendMessage({ text });
      for (let count = name === '*' ? 4 : 2; count > 0; count--) await watch.next();
      await networks.deleteNetwork({ network: 'board' });
      await networks.createNetwork(request);
      for (const text of ['same', 'new']) await node('n1').sendMessage({ text });
      await expect(watch.next()).rejects.toThrow(FOREIGN_TOKEN);
    },
  );

  test.each<[string, (node: NodeClient) => Promise<{ resumeToken: string } | undefined>]>([
    ['GetNode', async (node) => (await node.getNode({})).node],
    ['SendMessage', (node) => node.sendMessage({ text: 'a' })],
    ['ListMessages', (node) => node.listMessages({})],
  ])('a token from %s causes a log reset instead of an error after the node has lost its log', async (_, call) => {
    const { networks, node } = await startTestServer();
    await networks.createNetwork(request);
    const { resumeToken = '' } = (await call(node('n1'))) ?? {};
    await networks.restartNodes({ nodes: { names: ['n1'] }, memory: NodeMemory.NODE_MEMORY_LOST });
    const { event } = await stepReader(node('n1').watchRumors({ resumeToken })).next();
    expect(event).toMatchObject({ $case: 'subscribed', value: { logReset: true } });
  });
});

test('a watch of all nodes rejects a resume token that names a node of another network', async () => {
  const { node } = await startTestNetwork('line', 2);
  await expect(stepReader(node('*').watchRumors({ resumeToken: '*{"alice":"@0"}' })).next()).rejects.toThrow(
    FOREIGN_TOKEN,
  );
});
