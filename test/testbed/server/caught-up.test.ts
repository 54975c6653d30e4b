// Tests the marker that a reader has caught up, and that reading a node does not change an emulated run.

import { describe, expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { toCreateRequest } from '../../../clients/typescript/src/network-options.js';
import { NetworkEngine, NodeMemory } from '../../../src/gen/peerster/v1alpha/network.js';
import { externalLineRequest, type NodeClient, STDIO_NODE, startTestNetwork, startTestServer } from './test-server.js';

type Options = Parameters<typeof toCreateRequest>[0];

const HISTORY = Array.from({ length: 500 }, () => 'old'.repeat(100));

async function start(options: Options, loss = 0) {
  const { networks, node } = await startTestServer();
  const links = { loss, delay: { distribution: { $case: 'constant', value: toDuration(50) } } } as const;
  await networks.createNetwork({ ...toCreateRequest({ nodes: 3, seed: 1, ...options }), links });
  const advance = (ms: number) => networks.advance({ duration: toDuration(ms) });
  await advance(2_000);
  return { networks, node, advance };
}

/** Opens a watch. `count` resolves with the number of messages of `HISTORY` that precede the marker. */
async function watch(node: NodeClient) {
  const responses = node.watchRumors({ fromBeginning: true, reportCaughtUp: true })[Symbol.asyncIterator]();
  await responses.next();
  const read = async (): Promise<number> => {
    let count = 0;
    for await (const { event } of { [Symbol.asyncIterator]: () => responses }) {
      if (event?.$case === 'caughtUp') return count;
      if (event?.$case === 'batch') count += event.value.messages.filter(({ text }) => text === HISTORY[0]).length;
    }
    throw new Error('the watch ended without the marker');
  };
  return { count: read() };
}

describe.each<Options>([
  { topology: 'line' },
  { topology: 'line', storage: true },
  { topology: 'line', cluster: 'c', strategy: 'tree' },
  { join: ['n1'] },
  { join: ['n2'], storage: true },
])('WatchRumors with %j', (options) => {
  async function restartBehind(seed: number, loss: number, memory = NodeMemory.NODE_MEMORY_UNSPECIFIED) {
    const network = await start({ ...options, seed }, loss);
    await network.networks.crashNodes({ nodes: { names: ['n1'] } });
    await network.node('n2').batchSendMessages({ texts: HISTORY });
    await network.advance(60_000);
    await network.networks.restartNodes({ nodes: { names: ['n1'] }, memory });
    return { ...network, ...(await watch(network.node('n1'))) };
  }

  test.each([1, 2])(
    'sends the marker after the history despite loss and traffic (seed %d)',
    { tags: ['slow'] },
    async (seed) => {
      const { node, advance, count } = await restartBehind(seed, 0.1);
      for (let round = 0; round < 15; round++) {
        await node('n3').sendMessage({ text: 'new' });
        await advance(2_000);
      }
      expect(await count).toBe(HISTORY.length);
    },
  );

  test('sends the marker after the missed messages if the node restarts with its memory', {
    tags: ['slow'],
  }, async () => {
    const { advance, count } = await restartBehind(1, 0, NodeMemory.NODE_MEMORY_KEPT);
    await advance(30_000);
    expect(await count).toBe(HISTORY.length);
  });

  test.each([0, 250])('sends the marker if all neighbors crash after %d ms', { tags: ['slow'] }, async (ms) => {
    const { networks, advance, count } = await restartBehind(1, 0);
    await advance(ms);
    await networks.crashNodes({ nodes: { names: ['n2', 'n3'] } });
    await advance(21_000);
    expect(await count).toBeLessThan(HISTORY.length);
  });

  test('sends the marker of a node that is up to date without waiting for a timeout', { tags: ['slow'] }, async () => {
    const { networks, node } = await start(options);
    await node('n2').batchSendMessages({ texts: HISTORY });
    await networks.awaitConverged({});
    expect(await (await watch(node('n1'))).count).toBe(HISTORY.length);
  });
});

test('WatchRumors sends the marker of an added member after the history', { tags: ['slow'] }, async () => {
  const { networks, node, advance } = await start({ join: ['n1'] });
  await node('n2').batchSendMessages({ texts: HISTORY });
  await networks.awaitConverged({});
  await networks.addNodes({ nodes: [{ name: 'n4' }] });
  const { count } = await watch(node('n4'));
  await advance(8_000);
  expect(await count).toBe(HISTORY.length);
});

test('the marker does not wait for more neighbors than maxNeighbors allows', { tags: ['slow'] }, async () => {
  const { networks, node, advance } = await start({ nodes: 8, join: ['n1'], settings: { maxNeighbors: 3 } });
  await advance(20_000);
  await networks.addNodes({ nodes: [{ name: 'n9' }] });
  const { count } = await watch(node('n9'));
  await advance(9_000);
  expect(await count).toBe(0);
});

test('WatchRumors sends the marker on a real socket', async () => {
  const { node } = await startTestNetwork('line', 2, { engine: NetworkEngine.NETWORK_ENGINE_LOCAL });
  await node('n1').batchSendMessages({ texts: HISTORY.slice(0, 3) });
  expect(await (await watch(node('n1'))).count).toBe(3);
});

test('WatchRumors sends the marker of an external node at once, and rejects the option for all nodes', {
  tags: ['slow'],
}, async () => {
  const { networks, node } = await startTestServer({ programs: { allowsPrograms: true } });
  await networks.createNetwork(externalLineRequest(STDIO_NODE));
  expect(await (await watch(node('n1'))).count).toBe(0);
  await expect(watch(node('*'))).rejects.toThrow('report_caught_up requires a single node');
});

test('reading a node with storage does not change the run', { tags: ['slow'] }, async () => {
  const run = async (reads: boolean) => {
    const { networks, node, advance } = await start({ join: ['n1'], storage: true }, 0.1);
    await networks.restartNodes({ nodes: { names: ['n2'] } });
    const watching = reads ? await watch(node('n2')) : undefined;
    for (let round = 0; round < 15; round++) {
      await node('n1').sendMessage({ text: 'new' });
      await advance(50);
      if (reads) await Promise.all([node('n2').listMessages({}), node('n2').getNode({})]);
    }
    const { time } = await advance(30_000);
    await watching?.count;
    return [time, await node('n2').listMessages({}), (await node('n2').getNode({})).node?.counters];
  };
  expect(await run(true)).toEqual(await run(false));
});

test('ListMessages returns an awaited message, also at the instant of a restart', async () => {
  const { networks, node } = await start({ topology: 'line', storage: true });
  const { origin, id } = await node('n1').sendMessage({ text: 'hello' });
  await networks.runUntil({ condition: { $case: 'delivered', value: { versionVector: [{ origin, lastId: id }] } } });
  expect((await node('n3').listMessages({})).messages).toHaveLength(1);
  await networks.restartNodes({ nodes: { names: ['n3'] } });
  expect((await node('n3').listMessages({})).messages).toHaveLength(1);
});
