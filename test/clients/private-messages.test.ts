// Tests what a client can rely on after a private send: parking, convergence and min_replicas.

import { expect, test } from 'vitest';
import { partition, withDuration } from '../../clients/typescript/src/faults.js';
import { type Node, SendStatus } from '../../clients/typescript/src/index.js';
import { openNetwork, writeNetworkFile } from '../support/open-network.js';

const CONFIRMED = { destination: 'n3', minReplicas: 2, requestId: 'r' };

async function openConverged(options: Parameters<typeof openNetwork>[0]) {
  const network = await openNetwork({ nodes: 4, seed: 1, ...options });
  await network.node('n3').send('hello');
  await network.awaitConverged();
  return { network, n1: network.node('n1'), n3: network.node('n3') };
}

async function listPrivate(node: Node) {
  return (await node.rpc.listMessages({})).messages.filter(({ destination }) => destination !== '');
}

async function countCopies(node: Node): Promise<number> {
  const { messages } = await node.rpc.listMessages({});
  return messages.filter(({ text }) => text === 'private').length;
}

test('retry_only repeats the wait of a known request, and never sends a message', async () => {
  const { n1, n3 } = await openConverged({ topology: 'ring' });
  const retry = { ...CONFIRMED, text: 'private', retryOnly: true };
  await expect(n1.rpc.sendMessage({ ...retry, requestId: '' })).rejects.toThrow('retry_only requires request_id');
  await expect(n1.rpc.sendMessage(retry)).rejects.toThrow('no record of the request_id');
  expect(await countCopies(n1)).toBe(0);
  await n1.send('private', { destination: 'n3', requestId: 'r' });
  await n1.rpc.sendMessage(retry);
  expect(await countCopies(n3)).toBe(1);
});

test.each([{ topology: 'ring' }, { join: ['n1'] }])(
  'a confirmed send times out during a partition, and its retry confirms the only copy (%o)',
  { tags: ['slow'] },
  async (options) => {
    const { network, n1, n3 } = await openConverged(options);
    await network.partition(['n3']);
    await expect(n1.send('private', { ...CONFIRMED, timeout: 60_000 })).rejects.toMatchObject({
      reason: 'TIMED_OUT',
      metadata: { replicaCount: '1', destination: 'n3' },
    });
    await network.heal();
    await n1.send('private', { ...CONFIRMED, timeout: 60_000 });
    expect(await countCopies(n3)).toBe(1);
  },
);

test.each([20_000, 120_000, 130_000, 140_000])(
  'a confirmed send does not wait for the backoff after a partition of %d ms',
  { tags: ['slow'] },
  async (outage) => {
    const { network, n1 } = await openConverged({ topology: 'ring' });
    await network.addFaults(withDuration(outage, partition(['n3'])));
    await n1.send('private', { ...CONFIRMED, timeout: outage + 6_000 });

    await network.partition(['n3']);
    await n1.send('second', { destination: 'n3', requestId: 'second' });
    await network.advance(outage);
    await network.heal();
    await n1.send('second', { ...CONFIRMED, requestId: 'second', timeout: 3_000 });
  },
);

test('the backoff applies again when no client waits for a parked message', { tags: ['slow'] }, async () => {
  const { network, n1, n3 } = await openConverged({ topology: 'ring' });
  await network.partition(['n3']);
  await expect(n1.send('private', { ...CONFIRMED, timeout: 200_000 })).rejects.toMatchObject({ reason: 'TIMED_OUT' });
  await network.advance(10_000);
  await network.heal();
  await network.advance(15_000);
  expect(await countCopies(n3)).toBe(0);
  await network.advance(20_000);
  expect(await countCopies(n3)).toBe(1);
});

test('convergence waits for a parked message only if its destination is reachable', { tags: ['slow'] }, async () => {
  const { network, n1, n3 } = await openConverged({ topology: 'ring' });
  await n3.kill();
  await n1.send('private', { destination: 'n3' });
  const parkedAt = await network.advance(200_000);
  await network.awaitConverged();
  expect(await network.advance(0)).toBe(parkedAt);
  await n3.restart();
  await network.awaitConverged();
  expect(await countCopies(n3)).toBe(1);
});

test('a retry of a confirmed send keeps waiting after the sender has restarted with its disk', async () => {
  const { n1, n3 } = await openConverged({ topology: 'ring', storage: true });
  await n3.kill();
  await expect(n1.send('private', { ...CONFIRMED, timeout: 100 })).rejects.toMatchObject({ reason: 'TIMED_OUT' });
  await n1.restart();
  await expect(n1.send('private', { ...CONFIRMED, timeout: 100 })).rejects.toMatchObject({ reason: 'TIMED_OUT' });
  await n3.restart();
  await n1.send('private', CONFIRMED);
  await n1.restart();
  await n1.send('private', CONFIRMED);
  expect(await countCopies(n3)).toBe(1);
});

test('a retry is delivered once although the sender has lost its record of the request', async () => {
  const { n1, n3 } = await openConverged({ topology: 'ring' });
  await n1.send('private', CONFIRMED);
  await n1.restart();
  await n1.send('private', CONFIRMED);
  expect(await countCopies(n3)).toBe(1);
});

test.each(['kill', 'shutdown'] as const)('the send statuses and the order survive a %s of the sender', async (stop) => {
  const { network, n1, n3 } = await openConverged({ topology: 'ring', storage: true });
  const { SEND_STATUS_ACKNOWLEDGED: done, SEND_STATUS_GIVEN_UP: givenUp, SEND_STATUS_PENDING: pending } = SendStatus;
  await n1.send('first', CONFIRMED);
  await n3.kill();
  await n1.send('dropped', { destination: 'n3' });
  await network.advance(60_000);
  expect([await n1.giveUp('n3'), await n1.giveUp('n3')]).toEqual([1, 0]);
  for (const text of ['a', 'b']) await n1.send(text, { destination: 'n3' });
  await n1[stop]();
  await n1.restart();
  expect((await listPrivate(n1)).map(({ sendStatus }) => sendStatus)).toEqual([done, givenUp, pending, pending]);
  await n3.restart();
  await n1.send('c', { destination: 'n3' });
  await network.awaitConverged();
  expect((await listPrivate(n1)).map(({ sendStatus }) => sendStatus)).toEqual([done, givenUp, done, done, done]);
  expect((await listPrivate(n3)).map(({ text }) => text)).toEqual(['first', 'a', 'b', 'c']);
});

test('the retry of a given-up message fails, also after the sender has restarted with its disk', async () => {
  const { n1, n3 } = await openConverged({ topology: 'ring', storage: true });
  const send = () => n1.send('private', { destination: 'n3', requestId: 'r' });
  await n3.kill();
  await send();
  await send();
  await n1.giveUp('n3');
  await expect(send()).rejects.toMatchObject({ reason: 'MESSAGE_DISCARDED' });
  await n1.restart();
  await expect(send()).rejects.toMatchObject({ reason: 'MESSAGE_DISCARDED' });
});

test('the retry of a given-up message that retention has deleted fails, or sends the message again', async () => {
  const file = writeNetworkFile('nodes: 4\ntopology: ring\nstorage: {retentionSize: 64 kB}');
  const { network, n1, n3 } = await openConverged({ file, nodes: undefined });
  const send = () => n1.send('private', { destination: 'n3', requestId: 'r' });
  await n3.kill();
  await send();
  await n1.giveUp('n3');
  await n1.restart();
  for (let count = 0; count < 40; count++) {
    await n1.rpc.sendMessage({ text: 'x'.repeat(8_000) });
    await network.advance(1_000);
  }
  await expect(send()).rejects.toMatchObject({ reason: 'MESSAGE_DISCARDED' });
  await n3.restart();
  await n1.restart();
  await send();
  await network.awaitConverged();
  expect(await countCopies(n3)).toBe(1);
});

test('the course mode refuses a confirmed send', async () => {
  const { n1 } = await openConverged({ topology: 'ring', course: true });
  await expect(n1.send('private', CONFIRMED)).rejects.toMatchObject({ reason: 'INVALID_REQUEST' });
});
