// A command that injects a fault must fail if it changes nothing. A command that cleans up must not.

import { expect, test } from 'vitest';
import { startTestNetwork } from './test-server.js';

const select = (...names: string[]) => ({ nodes: { names } });

test.each(['up', 'paused'])('RestartNodes restarts a node that is %s', async (state) => {
  const { networks, node } = await startTestNetwork('line', 1);
  await node('n1').sendMessage({ text: 'in memory' });
  if (state === 'paused') await networks.pauseNodes(select('n1'));
  await networks.restartNodes(select('n1'));
  expect((await node('n1').listMessages({})).messages).toEqual([]);
});

test('a fault that would not affect a named node is refused, and changes no other node', async () => {
  const { networks } = await startTestNetwork('line', 3);
  await networks.crashNodes(select('n1'));
  await networks.pauseNodes(select('n2'));
  await expect(networks.crashNodes(select('n3', 'n1'))).rejects.toThrow('cannot crash n1 because it is down');
  await expect(networks.pauseNodes(select('n2'))).rejects.toThrow('cannot pause n2 because it is already paused');
  await expect(networks.resumeNodes(select('n3'))).rejects.toThrow('cannot resume n3 because it is not paused');
  await expect(networks.resumeNodes(select('*', 'n3'))).rejects.toThrow('cannot resume n3');
  await expect(networks.removeLinks({ links: [{ a: 'n1', b: 'n3' }] })).rejects.toThrow('they are not linked');
  expect(await networks.crashNodes(select('*'))).toEqual({ names: ['n2', 'n3'] });
  await expect(networks.crashNodes(select('*'))).rejects.toThrow('because it is down');
});

test('cleanup commands succeed if there is nothing to do', async () => {
  const { networks } = await startTestNetwork('line', 3);
  await networks.removeNodes(select('n3'));
  expect(await networks.removeNodes(select('n3'))).toEqual({ names: [] });
  expect(await networks.resumeNodes(select('*'))).toEqual({ names: [] });
  expect(await networks.healFaults({})).toEqual({ ids: [] });
});

test('RemoveNodes removes the rest of a range whose ends were already removed', async () => {
  const { networks } = await startTestNetwork('line', 5);
  await networks.removeNodes(select('n1', 'n5'));
  expect(await networks.removeNodes(select('n1..n5'))).toEqual({ names: ['n2', 'n3', 'n4'] });
  expect(await networks.removeNodes(select('n1..n5'))).toEqual({ names: [] });
});

test('a fault on all nodes of an empty network is refused', async () => {
  const { networks } = await startTestNetwork('line', 1);
  const all = { nodes: { all: true } };
  await networks.removeNodes(all);
  for (const method of ['crashNodes', 'pauseNodes', 'restartNodes'] as const)
    await expect(networks[method](all)).rejects.toThrow('the network has no nodes');
  expect(await networks.resumeNodes(all)).toEqual({ names: [] });
});

test('RunUntil does not report a delivery while no node is up', async () => {
  const { networks } = await startTestNetwork('line', 2);
  await networks.crashNodes(select('n1'));
  await networks.pauseNodes(select('n2'));
  const condition = { $case: 'delivered' as const, value: { versionVector: [{ origin: 'n1', lastId: 1 }] } };
  expect((await networks.runUntil({ condition, timeout: { seconds: 1n } })).conditionMet).toBe(false);
});

test('AwaitConverged times out while all nodes are down', async () => {
  const { networks } = await startTestNetwork('line', 2);
  await networks.crashNodes(select('*'));
  await expect(networks.awaitConverged({ timeout: { seconds: 1n } })).rejects.toThrow('all nodes are down');
  await networks.restartNodes(select('n1'));
  await networks.pauseNodes(select('n1'));
  await networks.awaitConverged({});
});
