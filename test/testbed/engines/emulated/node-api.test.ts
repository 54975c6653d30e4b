// Tests of NodeService on emulated nodes, where timeouts and waits use virtual time.

import { Status } from 'nice-grpc';
import { expect, test } from 'vitest';
import { toDuration } from '../../../../clients/typescript/src/durations.js';
import { EmulatedEngine } from '../../../../src/testbed/engines/emulated/emulated-engine.js';
import { callError, messagesOf, startTestServer, stepReader } from '../../../api/test-server.js';
import { IDEAL_LINKS, openTestEngine } from '../test-engine.js';

const SLOW_LINKS = { ...IDEAL_LINKS, transitTime: () => 20 };
const open = () => openTestEngine((options) => EmulatedEngine.open(options), { nodes: 5, behavior: SLOW_LINKS });

const clientOf = async (network: EmulatedEngine, node: number) => (await startTestServer(network.control(node))).client;
const seconds = (count: number) => toDuration(count * 1_000);
const all = { versionVector: [{ origin: 'n0', lastId: 1 }] };

test('AwaitRumors times out after exactly the requested virtual time', { tags: ['slow'] }, async () => {
  const network = await open();
  const client = await clientOf(network, 2);
  const { code, reason } = await callError(client.awaitRumors({ ...all, timeout: seconds(3_600) }));
  expect({ code, reason }).toEqual({ code: Status.DEADLINE_EXCEEDED, reason: 'TIMED_OUT' });
  expect(network.time.now).toBe(3_600_000);
});

test('WatchRumors receives messages as virtual time passes but does not advance time itself', async () => {
  const network = await open();
  const client = await clientOf(network, 2);
  const stream = stepReader(client.watchRumors({}));
  await stream.next();
  await network.publish(0, 'hello');
  const { now } = network.time;
  await client.getNode({});
  expect(network.time.now).toBe(now);
  await client.awaitRumors(all);
  const [message] = messagesOf(await stream.next());
  expect(message).toMatchObject({ origin: 'n0', text: 'hello' });
  expect(Number(message?.acceptTime?.seconds)).toBe(Date.UTC(2000, 0, 1) / 1_000);
});

test("AddPeer accepts an emulated node's name or virtual address and creates a link", async () => {
  const network = await open();
  const client = await clientOf(network, 0);
  expect((await client.addPeer({ address: 'n2' })).peer?.address).toBe('virtual:2');
  expect([network.areLinked(0, 2), network.areLinked(0, 3)]).toEqual([true, false]);
  await client.addPeer({ address: 'virtual:3' });
  expect(network.areLinked(0, 3)).toBe(true);
  await client.removePeer({ address: 'n3' });
  expect(network.areLinked(0, 3)).toBe(false);
  for (const address of ['n0', '127.0.0.1:5000'])
    expect((await callError(client.addPeer({ address }))).reason).toBe('INVALID_ADDRESS');
});

test('a resume token stays valid after Shutdown and a restart that preserves state', async () => {
  const network = await open();
  const { client } = await startTestServer(network.control(0));
  const { resumeToken } = await client.sendMessage({ text: 'hello' });
  await client.shutdown({});
  await expect.poll(() => network.state(0)).toBe('down');
  expect((await callError(client.sendMessage({ text: 'too late' }))).reason).toBe('CLOSED');
  await network.restart(0, 'kept');
  const again = await clientOf(network, 0);
  await again.sendMessage({ text: 'back' });
  expect((await again.listMessages({ pageToken: resumeToken })).messages.map(({ text }) => text)).toEqual(['back']);
  await network.crash(0);
  await network.restart(0, 'lost');
  expect((await (await clientOf(network, 0)).getNode({})).node?.incarnation).toBe('1-0-1');
});

test.each(['pause', 'crash'] as const)('Shutdown fails if a %s interrupts the handover', async (interrupt) => {
  const network = await open();
  const client = await clientOf(network, 0);
  await network.time.until(() => false, 1_000);
  await network.crash(1);
  await network.crash(4);
  await client.sendMessage({ text: 'the only copy' });
  network.time.at(network.time.now + 500, () => void network[interrupt](0));
  const { reason, message } = await callError(client.shutdown({}));
  expect({ reason, message }).toEqual({ reason: 'CLOSED', message: expect.stringContaining('may be lost') });
});

test('a paused emulated node answers queries but rejects commands', async () => {
  const network = await open();
  const client = await clientOf(network, 0);
  await network.time.until(() => false, 1_000);
  await network.pause(0);
  expect((await client.getNode({})).node?.name).toBe('n0');
  expect((await callError(client.sendMessage({ text: 'hello' }))).reason).toBe('INVALID_STATE');
});

test('SearchFiles advances virtual time until the search ends', async () => {
  const network = await open();
  const responses = stepReader((await clientOf(network, 0)).searchFiles({ keywords: ['holiday'] }));
  const last = (await responses.rest()).at(-1);
  expect(last?.event).toMatchObject({ $case: 'ended', value: { fullMatchCount: 0 } });
  const { now } = network.time;
  expect(now).toBeGreaterThanOrEqual(1_000);
  await (await clientOf(network, 0)).getNode({});
  expect(network.time.now).toBe(now);
});
