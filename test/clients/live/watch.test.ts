import { afterAll, expect, test } from 'vitest';
import { Node } from '../../../clients/typescript/src/node.js';
import { startNode } from '../../../clients/typescript/src/testing/index.js';
import { TcpProxy } from '../../support/tcp-proxy.js';

const CUTS = 20;
const EACH = 3;
const KILL_EACH = 7;

const ends: (() => unknown)[] = [];
afterAll(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

type Flags = Omit<NonNullable<Parameters<typeof startNode>[0]>, 'name'>;

async function start(name: string, options: Flags = {}) {
  const node = await startNode({ name, ...options });
  ends.push(() => node[Symbol.asyncDispose]());
  return node;
}

/** The node behind a proxy that cuts. */
async function through(proxy: TcpProxy): Promise<Node> {
  const node = Node.connect(await proxy.start());
  ends.push(
    () => proxy.close(),
    () => node.close(),
  );
  return node;
}

test('a watch that is cut again and again, of a node that is killed, tells every rumor that another holds once', async () => {
  const keeper = await start('keeper');
  const options = { peers: [keeper], flags: ['-set=antiEntropy=100'] };
  let node = await start('alice', options);
  // A node that comes back under its old address is one that its neighbors know.
  options.flags.push(`-gossipAddr=${(await node.info()).gossipAddress}`);
  const proxy = new TcpProxy(node.address);
  const watched = await through(proxy);
  let [sent, got] = [0, 0];
  const send = async (): Promise<void> => {
    for (let each = 0; each < EACH; each++) await keeper.send(String(++sent));
  };
  await send();
  for await (const { text } of watched.watch({ from: 'beginning' })) {
    expect(text).toBe(String(++got));
    if (got === CUTS * EACH) break;
    if (got % EACH !== 1) continue;
    if (got % (KILL_EACH * EACH) === 1 && got > 1) {
      await node.program.kill();
      node = await start('alice', options);
      proxy.target = node.address;
    }
    // In the middle of what is there to be read.
    await send();
    proxy.disconnectAll();
  }
  expect(got).toBe(CUTS * EACH);
});
