// Tests that a watch in the TypeScript client survives lost connections and node crashes.

import { afterAll, expect, test } from 'vitest';
import { Node } from '../../../clients/typescript/src/node.js';
import { startNode } from '../../../clients/typescript/src/testing/index.js';
import { MessageKind } from '../../../src/gen/peerster/v1/node.js';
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
  const options = { peers: [publisher], flags: ['--cluster=test', '-set=antiEntropy=100'] };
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
