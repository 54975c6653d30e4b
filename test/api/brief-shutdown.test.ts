// Tests how long Shutdown waits with `brief`, which the clients set in `close`. The networks run in virtual time.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { fromDuration } from '../../clients/typescript/src/durations.js';
import { Network } from '../../clients/typescript/src/network.js';
import type { NetworkOptions } from '../../clients/typescript/src/network-options.js';
import { type NetworkServer, serveNetworks } from '../../src/testbed/server/serve-networks.js';

let server: NetworkServer;
let networkCount = 0;
beforeAll(async () => void (server = await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false })));
afterAll(() => server.close());

const open = (options: NetworkOptions = {}) =>
  Network.open(server.address, `net${++networkCount}`, { topology: 'line', nodes: 2, seed: 1, ...options });
const BATCH = Array.from({ length: 1_000 }, (_, index) => String(index).padEnd(200));

/** Stops n1, and returns the notes and the virtual time that the call has taken, in milliseconds. */
async function stop(network: Network) {
  const start = fromDuration((await network.info()).network?.time);
  const { notes } = await network.node('n1').rpc.shutdown({ brief: true });
  return { notes, elapsed: fromDuration((await network.info()).network?.time) - start };
}

test('a brief shutdown does not wait if the node has never had a peer', async () => {
  await using network = await open({ nodes: 1 });
  await network.advance(5_000); // Until then, the peers of an earlier process could return.
  await network.node('n1').send('hello');
  expect(await stop(network)).toEqual({ notes: [], elapsed: 0 });
});

test('a brief shutdown does not wait for a dead peer that has confirmed every message', async () => {
  await using network = await open();
  await network.node('n1').send('hello', { minReplicas: 2 });
  await network.kill('n2');
  expect(await stop(network)).toEqual({ notes: [], elapsed: 0 });
});

test('a brief shutdown gives up after a second without progress, and returns a note instead of failing', async () => {
  await using network = await open();
  await network.kill('n2');
  await network.node('n1').send('hello');
  const { notes, elapsed } = await stop(network);
  expect(notes).toEqual([expect.stringContaining('node "n1" stopped with 1 message that')]);
  expect(elapsed).toBe(1_000);
});

test('a brief shutdown names the destinations of unconfirmed private messages', async () => {
  await using network = await open();
  await network.node('n1').awaitMessage(await network.node('n2').send('a route'));
  await network.kill('n2');
  await network.node('n1').send('hello', { destination: 'n2' });
  expect((await stop(network)).notes).toEqual([expect.stringMatching(/private messages to "?n2"? were not/)]);
});

test('a brief shutdown keeps waiting while a slow peer makes progress', async () => {
  await using network = await open({ delay: 200 });
  await network.node('n1').sendBatch(BATCH);
  const { notes, elapsed } = await stop(network);
  expect(notes).toEqual([]);
  expect(elapsed).toBeGreaterThan(1_000);
  expect(await Array.fromAsync(network.node('n2').messages())).toHaveLength(BATCH.length);
});

test('a brief shutdown ends after drainTimeout', async () => {
  await using network = await open({ delay: 200, settings: { drainTimeout: 700 } });
  await network.node('n1').sendBatch(BATCH);
  expect(await stop(network)).toEqual({ notes: [expect.stringContaining('stopped with')], elapsed: 700 });
});
