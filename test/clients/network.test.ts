// Tests the options, faults and waits of the TypeScript client's Network.
import { expect, test } from 'vitest';
import { faults, type Network, NetworkEventKind } from '../../clients/typescript/src/index.js';
import { openNetwork } from '../support/open-network.js';

test('the default network is a ring of five nodes', async () => {
  expect(await (await openNetwork({})).info()).toMatchObject({ nodes: { length: 5 }, links: { length: 5 } });
});

test('runUntil returns at a matching event and fails at the timeout', async () => {
  const network = await openNetwork({ topology: [['a', 'b']] });
  const filter = { kinds: [NetworkEventKind.NETWORK_EVENT_KIND_FAULT] };
  await network.addFaults(faults.withDuration(500, faults.loss(1)));
  await expect(network.runUntil(filter, { timeout: 100 })).rejects.toMatchObject({ reason: 'TIMED_OUT' });
  await network.runUntil(filter);
  expect(await network.advance(0)).toBe(500);
});

test('the delay option sets the latency of the links', async () => {
  const network = await openNetwork({ topology: [['a', 'b']], delay: 700 });
  await network.node('b').awaitMessage(await network.node('a').send('hello'));
  expect(await network.advance(0)).toBeGreaterThanOrEqual(700);
});

test('the server receives the parameters of faults', async () => {
  const network = await openNetwork({});
  await network.addFaults(
    faults.burstLoss(0.1, 0.2, { lossWhenBad: 0.5 }),
    faults.delay(1_000, { maxDelay: 2_000 }),
    faults.delay(1_000, { jitter: 3_000 }),
    faults.corruption(0.3, { at: 'n2' }),
    faults.bandwidth(1_000, { queueBytes: 5_000 }),
    faults.slow('n3', 10),
  );
  await network.partition('n1', { oneWay: true });
  expect((await network.info()).faults).toMatchObject([
    { kind: { value: { goodToBad: 0.1, badToGood: 0.2, lossWhenBad: 0.5 } } },
    { kind: { value: { distribution: { value: { min: { seconds: 1n }, max: { seconds: 2n } } } } } },
    { kind: { value: { distribution: { value: { mean: { seconds: 1n }, jitter: { seconds: 3n } } } } } },
    { kind: { $case: 'corruption', value: 0.3 }, selection: { senders: { names: ['n2'] } } },
    { kind: { value: { bytesPerSecond: 1_000n, queueBytes: 5_000n } } },
    { kind: { $case: 'slow' }, selection: { senders: { names: ['n3'] } } },
    { selection: { oneWay: true } },
  ]);
  expect(() => faults.delay(0, { maxDelay: 1, jitter: 1 })).toThrow('cannot be combined');
});

test.for<[string, (network: Network) => Promise<unknown>]>([
  ['no nodes are selected', (network) => network.kill([])],
  ['at least one group', (network) => network.partition()],
  ['list of faults is empty', (network) => network.addFaults([])],
  ['destination is empty', (network) => network.node('n1').send('secret', { destination: '' })],
  ['no fault ID', (network) => network.heal([])],
  ['version vector is empty', (network) => network.node('n1').awaitRumors({})],
  ['set rumor.node', (network) => network.explain({ rumor: { origin: 'n1', id: 1, node: '' } })],
  ['at and between cannot', async () => faults.loss(1, { at: 'n1', between: ['n1', 'n2'] })],
  ["invalid between 'ab'", async () => faults.loss(1, { between: 'ab' as never })],
  ['unknown option "oneway"', (network) => network.partition(['n1'], { oneway: true } as never)],
  ['unknown option "to"', (network) => network.node('n1').send('secret', { to: 'n2' } as never)],
])('a call whose arguments would have no effect fails: %s', async ([message, call]) => {
  await expect(call(await openNetwork({}))).rejects.toThrow(message);
});

test.each([
  [{ topology: ['n1', 'n2', 'n3'] }, 'invalid link "n1" in the topology'],
  [{ topology: [['a', 'b', 'c']] }, 'must be a pair of node names'],
  [{ topology: [[1, 2]] }, 'must be a pair of node names'],
  [{ topology: { a: ['b'] } }, 'invalid topology'],
  [{ nodes: ['a', 'b'] }, 'must be an integer'],
  [{ join: 'n1', tags: ['role=worker'] }, 'tags must be a plain object'],
])('rejects the malformed options %j', async (options, message) => {
  await expect(async () => openNetwork(options as never)).rejects.toThrow(message);
});

test('methods that take an array do not split a string into characters', async () => {
  const network = await openNetwork({});
  expect(() => network.node('n1').search('notes' as never)).toThrow('keywords must be an array');
  expect(() => network.node('n1').download('', 'a', { sources: 'n2' as never })).toThrow('sources must be an array');
  await expect(network.result({ failures: 'wrong' as never })).rejects.toThrow('failures must be an array');
});
