// Tests fault injection and the Explain method on the network server.

import { expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { callError } from '../../api/test-server.js';
import { networkRequest, startTestNetwork, startTestServer } from './test-server.js';

test('a fault with a duration is healed automatically when the duration expires', async () => {
  const { networks } = await startTestNetwork('ring', 6);
  const kind = { $case: 'loss', value: 0.5 } as const;
  const quarter = 90 * 86_400_000;
  await networks.addFaults({ faults: [1_000, quarter].map((ms) => ({ kind, duration: toDuration(ms) })) });
  await networks.advance({ duration: toDuration(400) });
  const remaining = async () => (await networks.listFaults({})).faults.map(({ duration }) => duration);
  expect(await remaining()).toEqual([toDuration(600), toDuration(quarter - 400)]);
  await networks.advance({ duration: toDuration(600) });
  expect(await remaining()).toEqual([toDuration(quarter - 1_000)]);
});

test('AddFaults adds no fault if any fault in the request is invalid', async () => {
  const { networks } = await startTestNetwork('ring', 6);
  const good = { kind: { $case: 'loss' as const, value: 0.5 } };
  const bad = { kind: { $case: 'loss' as const, value: 1.5 } };
  expect(await callError(networks.addFaults({ faults: [good, bad] }))).toMatchObject({ reason: 'INVALID_SETTING' });
  const twice = { ...good, id: 'twice' };
  expect(await callError(networks.addFaults({ faults: [twice, twice] }))).toMatchObject({ reason: 'NAME_IN_USE' });
  expect((await networks.listFaults({})).faults).toEqual([]);
  expect(await networks.addFaults({ faults: [good] })).toEqual({ ids: ['loss-1'], notes: [] });
});

test("a random node selection is determined by the network's seed", async () => {
  const { networks } = await startTestServer();
  const drawn = async (name: string, seed: bigint): Promise<string[]> => {
    await networks.createNetwork(networkRequest('ring', 50, { name, seed }));
    return (await networks.crashNodes({ network: name, nodes: { all: true, count: 5 } })).names;
  };
  const [one, same, other] = [await drawn('one', 1n), await drawn('same', 1n), await drawn('other', 2n)];
  expect(new Set(one).size).toBe(5);
  expect(same).toEqual(one);
  expect(other).not.toEqual(one);
});

test.for([5, 5_000])('the Explain RPC reports a packet in flight with a rumor of %i bytes', async (length) => {
  const { networks, node } = await startTestNetwork('line', 3);
  await networks.advance({ duration: toDuration(1_000) });
  const delay = { distribution: { $case: 'constant', value: toDuration(20) } } as const;
  await networks.addFaults({ faults: [{ kind: { $case: 'delay', value: delay } }] });
  await node('n1').sendMessage({ text: 'x'.repeat(length) });
  expect((await networks.explain({})).description.split('\n')).toEqual([
    'n2 is missing rumor 1 from n1: the rumor is in flight from n1 to n2',
    'n3 is missing rumor 1 from n1: the rumor is in flight; the nearest node that has it is 2 hops away',
  ]);
  await networks.advance({ duration: toDuration(30) });
  expect((await networks.explain({})).missing).toMatchObject([{ obstacles: [{ link: { a: 'n2', b: 'n3' } }] }]);
});

test('the Explain RPC does not mistake a later rumor in flight for a lost rumor', async () => {
  const { networks, node } = await startTestNetwork('line', 2);
  await networks.advance({ duration: toDuration(1_000) });
  await networks.addFaults({ faults: [{ kind: { $case: 'loss', value: 1 } }] });
  await node('n1').sendMessage({ text: 'lost' });
  await networks.healFaults({});
  await node('n1').sendMessage({ text: 'in flight' });
  expect((await networks.explain({})).description).toContain('neighbor n1 has the rumor');
});

test('the Explain RPC reports crashed nodes, packet loss, rumors in flight and the next anti-entropy round', async () => {
  const { networks, node } = await startTestNetwork('line', 4, { settings: { startupStatusPeers: 0 } });
  await networks.addFaults({
    faults: [{ id: 'bad', kind: { $case: 'loss', value: 0.999 }, selection: { senders: { names: ['n1'] } } }],
  });
  await networks.crashNodes({ nodes: { names: ['n4'] } });
  await node('n1').sendMessage({ text: 'hard to get' });
  const { description, converged, missing } = await networks.explain({});
  expect(converged).toBe(false);
  expect(description).toMatch(
    /^n2 is missing rumor 1 from n1: 99.9% of the packets from n1 to n2 are lost \(fault bad\); .*; neighbor n1 has the rumor; the next anti-entropy round is in \d+ ms$/m,
  );
  expect(description).toMatch(
    /^n3 is missing rumor 1 from n1: the rumor is in flight; the nearest node that has it is 2 hops away$/m,
  );
  expect(description).toMatch(/^n4 is missing rumor 1 from n1: the node is down until it is restarted$/m);
  expect(missing[0]?.obstacles.at(-1)?.nextAntiEntropy).toBeDefined();
  const one = await networks.explain({ rumor: { origin: 'n1', id: 1, node: 'n1' } });
  expect(one).toMatchObject({ converged: true, description: 'n1 has rumor 1 from n1' });
  const unknown = await networks.explain({ rumor: { origin: 'n1', id: 4, node: 'n2' } });
  expect(unknown.description).toBe('no running node has rumor 4 from n1; the highest known ID is 1');
});
