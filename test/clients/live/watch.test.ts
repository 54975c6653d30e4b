// Tests that a watch in the TypeScript client survives lost connections and node crashes.

import { execFile } from 'node:child_process';
import { getEventListeners, once } from 'node:events';
import { promisify } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterAll, expect, test, vi } from 'vitest';
import { Node } from '../../../clients/typescript/src/node.js';
import { startNetwork, startNode } from '../../../clients/typescript/src/testing/index.js';
import { MAX_TIMER_MS, MIN_BACKOFF_MS } from '../../../clients/typescript/src/timeouts.js';
import { MessageKind } from '../../../src/gen/peerster/v1/node.js';
import { ROOT } from '../../architecture/sources.js';
import { TcpProxy } from '../../support/tcp-proxy.js';

const DISCONNECTS = 20;
const BATCH_SIZE = 3;
const DISCONNECTS_PER_KILL = 7;

const cleanups: (() => unknown)[] = [];
afterAll(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

type Flags = Omit<NonNullable<Parameters<typeof startNode>[0]>, 'name'>;

async function start(name: string, options: Flags = {}) {
  const node = await startNode({ name, ...options });
  cleanups.push(() => node[Symbol.asyncDispose]());
  return node;
}

/** Connects to a node through a proxy that can drop connections. */
async function connectThrough(proxy: TcpProxy): Promise<Node> {
  const node = Node.connect(await proxy.start());
  cleanups.push(
    () => proxy.close(),
    () => node.close(),
  );
  return node;
}

test('a watch in a cluster yields each rumor once despite lost connections and node crashes', async () => {
  const publisher = await start('publisher', { flags: ['--cluster=test'] });
  const options = { peers: [publisher], flags: ['--cluster=test', '-set=antiEntropy=100ms'] };
  let node = await start('alice', options);
  // Reuse the gossip address after each crash, so that the publisher still reaches the node.
  options.flags.push(`--gossip-addr=${node.gossipAddress}`);
  const proxy = new TcpProxy(node.address);
  const watched = await connectThrough(proxy);
  let [sent, received] = [0, 0];
  const send = async (): Promise<void> => {
    for (let each = 0; each < BATCH_SIZE; each++) await publisher.send(String(++sent));
  };
  await send();
  let [kills, resets] = [0, 0];
  for await (const { kind, text } of watched.watch({ from: 'beginning' })) {
    if (kind === MessageKind.MESSAGE_KIND_RESET) {
      resets++;
      continue;
    }
    expect(text).toBe(String(++received));
    if (received === DISCONNECTS * BATCH_SIZE) break;
    if (received % BATCH_SIZE !== 1) continue;
    if (received % (DISCONNECTS_PER_KILL * BATCH_SIZE) === 1 && received > 1) {
      await node.kill();
      kills++;
      node = await start('alice', options);
      proxy.target = node.address;
    }
    // Disconnect while unread messages are pending.
    await send();
    proxy.disconnectAll();
  }
  expect(received).toBe(DISCONNECTS * BATCH_SIZE);
  expect(resets).toBe(kills);
});

test('a watch delivers the next message after a loop over it has timed out', async () => {
  const node = await start('alice');
  const watch = await node.watch({ timeout: 1_000 });
  await expect(watch[Symbol.asyncIterator]().next()).rejects.toMatchObject({ reason: 'TIMED_OUT' });
  await node.send('late');
  expect((await watch.next()).value).toMatchObject({ text: 'late' });
  await watch.return();
});

test('a watch keeps its order after concurrent reads have timed out', async () => {
  const node = await start('alice');
  const watch = await node.watch({ timeout: 500 });
  await Promise.allSettled([watch.next(), watch.next()]);
  await expect(watch.next()).rejects.toMatchObject({ reason: 'TIMED_OUT' });
  await node.sendBatch(['first', 'second']);
  expect((await watch.next()).value).toMatchObject({ text: 'first' });
  await watch.return();
});

test('a loop that is repeated after a timeout continues on the same stream', async () => {
  const node = await start('alice', { flags: ['--cluster=test'] });
  const watch = await node.watchMembers({ timeout: 100 });
  await watch.next();
  // A new stream would start with another snapshot.
  for (let loop = 0; loop < 2; loop++)
    await expect(watch[Symbol.asyncIterator]().next()).rejects.toMatchObject({ reason: 'TIMED_OUT' });
  await watch.return();
});

test.for(['standalone', 'node', 'network'])('a restart of a %s ends the backoff of a watch', async (target) => {
  await using network = target === 'standalone' ? undefined : await startNetwork({ nodes: 1, engine: 'local' });
  const node = network?.node('n1') ?? (await start('alice'));
  const watch = await node.watch();
  const schedule = setTimeout;
  // The first backoff never ends by itself.
  const stretch = (run: () => void, ms?: number, ...args: []) =>
    schedule(run, ms === MIN_BACKOFF_MS ? MAX_TIMER_MS : ms, ...args);
  using _ = vi.spyOn(globalThis, 'setTimeout').mockImplementation(stretch);
  await (target === 'network' ? network?.restart('n1') : node.restart());
  expect((await watch.next()).value?.kind).toBe(MessageKind.MESSAGE_KIND_RESET);
  await watch.return();
});

test.each([
  ['exits after a loop has timed out', 'try { for await (const _ of watch); } catch {}'],
  ['exits while an unread watch is reconnecting', 'await node.kill();'],
  ['stays alive while a read waits for a node that is down', 'await node.kill(); await watch.next().catch(() => {});'],
  [
    'resumes a watch whose stream it has released',
    `try { for await (const _ of watch); } catch {}
     await new Promise((resolve) => setTimeout(resolve, 1_200));
     await node.send('late');
     while (!(await watch.next().catch(() => {})));
     if (subscriptions !== 2) process.exit(1);
     await watch.return();`,
  ],
])('a program %s', async (_, steps) => {
  const program = `
    import { startNode } from 'peerster/testing';
    const node = await startNode();
    let subscriptions = 0;
    const watch = await node.watch({ timeout: 200, onSubscribed: () => subscriptions++ });
    ${steps}
    console.log('done');`;
  const options = { cwd: ROOT, timeout: 60_000 };
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], options);
  expect(stdout).toBe('done\n');
});

test('a read times out although the server hangs and the garbage collector runs', async () => {
  setFlagsFromString('--expose-gc');
  await using network = await startNetwork({ engine: 'local', nodes: 1 });
  const watch = await network.node('n1').watch({ timeout: 1 });
  const collections = setInterval(runInNewContext('gc') as () => void, 200);
  process.kill(network.program.pid as number, 'SIGSTOP');
  try {
    const read = watch.next().catch((error: unknown) => error);
    // The connection itself fails only after 30 seconds.
    expect(await Promise.race([read, once(AbortSignal.timeout(15_000), 'abort')])).toMatchObject({
      reason: 'TIMED_OUT',
    });
  } finally {
    clearInterval(collections);
    await network.program.kill();
  }
});

test('overlapping calls remove their abort listeners although the garbage collector runs', async () => {
  setFlagsFromString('--expose-gc');
  await using network = await startNetwork({ engine: 'local', nodes: 1 });
  const node = network.node('n1');
  const { signal } = new AbortController();
  const sent = await node.send('first');
  const waits = Array.from({ length: 5 }, () => node.awaitMessage({ ...sent, id: sent.id + 1 }, { signal }));
  await node.info();
  expect(getEventListeners(signal, 'abort')).toHaveLength(waits.length);
  (runInNewContext('gc') as () => void)();
  await node.send('second');
  await Promise.all(waits);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});
