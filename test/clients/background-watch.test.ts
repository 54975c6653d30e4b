// Tests that foreground waits advance virtual time and that background readers do not.
import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { toDuration } from '../../clients/typescript/src/durations.js';
import type { StartingWatch, Watch } from '../../clients/typescript/src/subscription.js';
import type { InternalWatchOptions } from '../../clients/typescript/src/watch.js';
import { NodeMemory } from '../../src/gen/peerster/v1alpha/network.js';
import { openNetwork } from '../support/open-network.js';

const STALL_MS = 400;
const QUICK: InternalWatchOptions = { stallTimeout: STALL_MS };
const CLUSTER = { join: 'n1', nodes: 3, seed: 7 } as const;

async function open<Item>(starting: StartingWatch<Item>): Promise<Watch<Item>> {
  onTestFinished(async () => void (await starting.return()));
  return starting;
}

async function readInLoop<Item>(watch: Watch<Item>): Promise<Item | undefined> {
  return (await watch[Symbol.asyncIterator]().next()).value ?? undefined;
}

async function openCluster() {
  const network = await openNetwork(CLUSTER);
  await network.awaitConverged();
  return network;
}

test('a loop neither fails nor advances the clock if its message is filtered out, blocked or explicitly awaited', {
  tags: ['slow'],
}, async () => {
  const network = await openCluster();
  const [n1, n2, n3] = [network.node('n1'), network.node('n2'), network.node('n3')];
  const cut = await network.partition(['n3']);
  const watches = [
    n2.watch({ ...QUICK, filter: { topic: 'later' } }),
    network.watch({ ...QUICK, filter: { origin: 'n2' } }),
    n3.watch({ ...QUICK, filter: { origin: 'n1' } }),
    n2.watch({ ...QUICK, advanceTime: false }),
  ];
  const reads = (await Promise.all(watches.map(open))).map(readInLoop);
  const start = await network.advance(0);
  const first = await n1.send('first');
  expect(await Promise.race([...reads, setTimeout(2.5 * STALL_MS, 'waiting')])).toBe('waiting');
  expect(await network.advance(0)).toBe(start);
  await n2.awaitMessage(first);
  await network.heal([cut]);
  await n2.send('second', { topic: 'later' });
  await network.awaitConverged();
  expect((await Promise.all(reads)).map((message) => message?.text)).toEqual(['second', 'second', 'first', 'first']);
});

test('a loop fails if its message needs the clock, and next() then receives the message', {
  tags: ['slow'],
}, async () => {
  const network = await openCluster();
  const [n1, n2, n3] = [network.node('n1'), network.node('n2'), network.node('n3')];
  const rumors = await open(n2.watch(QUICK));
  const all = await open(network.watch(QUICK));
  const direct = await open(n3.watch({ ...QUICK, filter: { conversation: 'n2' } }));
  await n1.send('hello');
  await n2.send('secret', { destination: 'n3' });
  await Promise.all([readInLoop(rumors), readInLoop(all), readInLoop(all)]); // The senders' own copies.
  await Promise.all([
    expect(readInLoop(rumors)).rejects.toThrow(/rumor 1 from n1 is on its way to n2.*watch\.next\(\)/),
    expect(readInLoop(all)).rejects.toThrow(/is on its way/),
    expect(readInLoop(direct)).rejects.toThrow(/private message from n2 is on its way to n3/),
  ]);
  expect((await rumors.next()).value).toMatchObject({ text: 'hello' });
});

test('a member watch times out in virtual time in next() and in real time in a loop, and remains usable', async () => {
  const network = await openCluster();
  const watch = await open(network.node('n2').watchMembers({ timeout: 200 }));
  await watch.next();
  await expect(watch.next()).rejects.toThrow(/200 ms of virtual time/);
  await network.node('n2').updateTags({ role: 'db' });
  expect((await watch.next()).value).toMatchObject({ kind: 'change' });
  const start = await network.advance(0);
  await expect(readInLoop(watch)).rejects.toThrow(/does not advance virtual time/);
  expect(await network.advance(0)).toBe(start);
});

test('a member watch that is reconnecting advances virtual time in next() until its node restarts', {
  tags: ['slow'],
}, async () => {
  const network = await openCluster();
  const watch = await open(network.node('n2').watchMembers({ timeout: 200 }));
  await watch.next();
  await network.kill('n2');
  const start = await network.advance(0);
  const value = { nodes: { names: ['n2'] }, memory: NodeMemory.NODE_MEMORY_LOST };
  await network.rpc.runTimeline({
    network: network.name,
    entries: [{ at: toDuration(300), action: { $case: 'restart', value } }],
  });
  await expect(watch.next()).rejects.toThrow(/within 200 ms of virtual time: n2 is down/);
  expect((await watch.next()).value).toMatchObject({ kind: 'snapshot' });
  expect((await network.advance(0)) - start).toBeCloseTo(300, -1);
});

test('a read that times out in real time names a killed node', { tags: ['slow'] }, async () => {
  const network = await openCluster();
  const watch = await open(network.node('n2').watch({ timeout: 300 }));
  await network.kill('n2');
  await expect(readInLoop(watch)).rejects.toThrow(/within 300 ms: n2 (is down|has stopped)/);
});

test('a loop advances the clock if advanceTime is true', async () => {
  const network = await openCluster();
  const watch = await open(network.node('n2').watch({ advanceTime: true }));
  await network.node('n1').send('hello');
  expect(await readInLoop(watch)).toMatchObject({ text: 'hello' });
});

test.each(['kill', 'pause', 'remove'] as const)(
  'watches first yield what a node had streamed before %s',
  async (stop) => {
    const network = await openCluster();
    const [n1, n2] = [network.node('n1'), network.node('n2')];
    const [own, all] = [await open(n2.watch()), await open(network.watch({ filter: { origin: 'n1' } }))];
    const members = await open(n2.watchMembers());
    await members.next();
    for (const value of ['a', 'b']) {
      await n1.send(value, { destination: 'n2' });
      await n2.updateTags({ value });
      await network.advance(1_000);
    }
    await network[stop]('n2');
    const start = await network.advance(0);
    for (const value of ['a', 'b']) {
      expect((await own.next()).value).toMatchObject({ text: value });
      expect((await members.next()).value).toMatchObject({ member: { tags: { value } } });
      while (((await all.next()).value as { node: string }).node !== 'n2');
    }
    expect(await network.advance(0)).toBe(start);
    await expect(own.next()).rejects.toMatchObject({ reason: stop === 'remove' ? 'UNKNOWN_NODE' : 'TIMED_OUT' });
  },
);

test.each(['messages', 'members'])(
  'a foreground wait for %s advances virtual time while its node is down',
  async (kind) => {
    const network = await openCluster();
    const [node, nodes, options] = [network.node('n2'), { names: ['n2'] }, { timeout: 2_000 }];
    const watch = await open<unknown>(kind === 'members' ? node.watchMembers(options) : node.watch(options));
    if (kind === 'members') await watch.next();
    const start = await network.advance(0);
    await network.rpc.runTimeline({
      network: network.name,
      entries: [
        { at: toDuration(1_000), action: { $case: 'crash', value: nodes } },
        { at: toDuration(5_000), action: { $case: 'restart', value: { nodes, memory: NodeMemory.NODE_MEMORY_LOST } } },
      ],
    });
    for (const elapsed of [2_000, 4_000]) {
      await expect(watch.next()).rejects.toThrow(/within 2000 ms of virtual time/);
      expect((await network.advance(0)) - start).toBeCloseTo(elapsed);
    }
    expect((await watch.next()).done).toBe(false);
    expect((await network.advance(0)) - start).toBeCloseTo(5_000);
  },
);
