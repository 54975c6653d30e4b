// Compares watches with ListMessages while nodes crash, restart and lose their data at random.

import { describe, expect, onTestFinished, test } from 'vitest';
import { Network } from '../../clients/typescript/src/network.js';
import { toCreateRequest } from '../../clients/typescript/src/network-options.js';
import { Random } from '../../src/core/protocol/random.js';
import { MessageKind, type NodeMessage } from '../../src/gen/peerster/v1/node.js';
import type { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import { createEmbeddedNetwork } from '../../src/testbed/server/embedded-network.js';
import { connectToRegistry } from '../../src/testbed/server/in-process-connection.js';
import { NetworkRegistry } from '../../src/testbed/server/network-registry.js';
import { replayHint, seeds } from '../support/seeds.js';

const NAMES = ['n1', 'n2', 'n3'];
const WATCHED = 'n2';
const ROUNDS = 4;

const identify = ({ origin, epoch, id, text }: NodeMessage): string => `${origin}/${epoch ?? ''}/${id}: ${text}`;

/** Reads the entries of the watched node up to the message with the given text. */
async function readUntil(watch: AsyncIterator<NodeMessage, void>, text: string): Promise<NodeMessage[]> {
  const entries: NodeMessage[] = [];
  while (entries.at(-1)?.text !== text) {
    const entry = (await watch.next()).value as NodeMessage;
    if (entry.node === '' || entry.node === WATCHED) entries.push(entry);
  }
  return entries;
}

/** Restarts some nodes, and publishes messages whose IDs and texts can both repeat those of earlier messages. */
async function disturb(network: Network, engine: EmulatedEngine, random: Random): Promise<void> {
  const victims = random.below(2) === 0 ? NAMES : [NAMES[random.below(NAMES.length)] as string];
  await network.kill(victims);
  await network.advance(1_000 * random.below(2));
  const keepMemory = random.below(4) === 0;
  for (const name of victims)
    if (!keepMemory && random.below(2) === 0) engine.logDisks?.diskOf(NAMES.indexOf(name))?.replace(new Map());
  await network.restart(victims, { keepMemory });
  await network.awaitConverged();
  for (const node of network) for (let count = random.below(3); count > 0; count--) await node.send('same text');
  await network.awaitConverged();
}

describe.each([
  { course: true, storage: false },
  { course: true, storage: true },
  { course: false, storage: false },
  { course: false, storage: true },
])('with %o', (options) => {
  test.each(seeds(2))(
    'watches deliver what ListMessages returns across restarts (seed %i)',
    { tags: ['slow'] },
    async (seed) => {
      const registry = new NetworkRegistry(undefined, ['emulated']);
      const request = toCreateRequest({ topology: 'line', nodes: NAMES.length, seed, ...options });
      const network = await Network.create(connectToRegistry(registry), request, {});
      const engine = registry.find(network.name).engine as EmulatedEngine;
      onTestFinished(() => network.close());
      const node = network.node(WATCHED);
      const readers = [await node.watch(), await network.watch()].map((watch) => ({
        watch,
        read: [] as NodeMessage[],
      }));
      const random = new Random(seed);
      for (let round = 0; round < ROUNDS; round++) {
        await disturb(network, engine, random);
        await node.send(`end of round ${round}`);
        await network.awaitConverged();
        const listed: string[] = [];
        for await (const message of node.messages()) listed.push(identify(message));
        for (const { watch, read } of readers) {
          read.push(...(await readUntil(watch, `end of round ${round}`)));
          // A watch delivers each rumor once, except that in the course mode it repeats the whole log after a reset.
          const reset = read.findLastIndex(({ kind }) => kind === MessageKind.MESSAGE_KIND_RESET);
          const delivered = options.course
            ? read.slice(reset + 1).map(identify)
            : read.map(identify).filter((each) => listed.includes(each));
          expect(delivered.toSorted(), replayHint(seed)).toEqual(listed.toSorted());
          const rumors = read.filter(({ kind }) => kind === MessageKind.MESSAGE_KIND_RUMOR).map(identify);
          const duplicates = rumors.filter((rumor, at) => rumors.indexOf(rumor) !== at);
          expect(options.course ? [] : duplicates, replayHint(seed)).toEqual([]);
        }
      }
    },
  );
});

test('a watch of all nodes delivers a reused ID from a node that was down when the watch started', async () => {
  const network = await createEmbeddedNetwork({ topology: 'line', nodes: 1, course: true });
  onTestFinished(() => network.close());
  await network.node('n1').send('old');
  await network.kill('n1');
  const watch = await network.watch();
  await network.restart('n1');
  await network.node('n1').send('new');
  expect((await watch.next()).value?.kind).toBe(MessageKind.MESSAGE_KIND_RESET);
  expect((await watch.next()).value).toMatchObject({ id: 1, text: 'new' });
});

test('a watch of all nodes delivers a best-effort message that is sent just after a restart', async () => {
  await using network = await createEmbeddedNetwork({ nodes: 2, join: 'n1', storage: true, delay: 0 });
  await network.awaitConverged();
  const watch = await network.watch({ timeout: 0 });
  await network.restart('n2');
  await network.awaitConverged();
  await network.node('n1').send('datagram', { destination: 'n2', bestEffort: true });
  await network.advance(1);
  expect((await watch.next()).value).toMatchObject({ node: 'n2', text: 'datagram' });
});
