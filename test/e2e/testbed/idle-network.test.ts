// Tests that the testbed sends no requests to the processes of an idle network, and still learns of their changes.

import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@grpc/grpc-js';
import { expect, onTestFinished, test, vi } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { type NetworkOptions, toCreateRequest } from '../../../clients/typescript/src/network-options.js';
import { RemoteInstance } from '../../../src/testbed/engines/processes/remote-instance.js';
import { RealTime } from '../../../src/testbed/engines/sockets/real-time.js';
import { connectToRegistry } from '../../../src/testbed/server/in-process-connection.js';
import { NetworkRegistry } from '../../../src/testbed/server/network-registry.js';

/** Time without requests after which a network counts as idle, in milliseconds. */
const IDLE_MS = 600;

async function startNetwork(options: NetworkOptions) {
  const server = connectToRegistry(new NetworkRegistry(undefined, ['processes']));
  const requests = vi.spyOn(Client.prototype, 'makeUnaryRequest');
  onTestFinished(() => {
    vi.restoreAllMocks();
    return server.close();
  });
  await server.networks.createNetwork(toCreateRequest({ engine: 'processes', ...options }));
  const listNextRequests = async (): Promise<string[]> => {
    requests.mockClear();
    await sleep(IDLE_MS);
    return requests.mock.calls.map(([path]) => path);
  };
  await server.networks.awaitConverged({});
  expect(requests).toHaveBeenCalled();
  return { server, awaitIdle: () => expect.poll(listNextRequests, { timeout: 20_000 }).toEqual([]) };
}

test('an idle network gets no requests, but waits and explanations see the rumors that appear in no log', async () => {
  const { server, awaitIdle } = await startNetwork({ topology: 'line', nodes: 2 });
  const { networks } = server;
  const [origin, receiver] = [server.node({ node: 'n1' }), server.node({ node: 'n2' })];
  const announce = async (lastId: number): Promise<void> => {
    await origin.announceRoute({});
    await receiver.awaitRumors({ versionVector: [{ origin: 'n1', lastId }] });
  };
  const isDelivered = async (lastId: number, timeoutMs: number): Promise<boolean> => {
    const value = { nodes: { names: ['n2'] }, versionVector: [{ origin: 'n1', lastId }] };
    const request = { condition: { $case: 'delivered', value }, timeout: toDuration(timeoutMs) } as const;
    return (await networks.runUntil(request)).conditionMet;
  };
  await origin.sendMessage({ text: 'hello' });
  await networks.awaitConverged({});
  await awaitIdle();

  await announce(2);
  expect([await isDelivered(2, 0), await isDelivered(3, 0)]).toEqual([true, false]);
  await announce(3);
  expect((await networks.explain({ rumor: { node: 'n2', origin: 'n1', id: 3 } })).converged).toBe(true);

  // This wait never times out, so it needs a refresh while it is pending.
  const delivered = isDelivered(4, 3_600_000);
  await announce(4);
  expect(await delivered).toBe(true);
  await awaitIdle();

  await announce(5);
  await networks.pauseNodes({ nodes: { names: ['n2'] } });
  expect(await isDelivered(5, 0)).toBe(true);
});

test('a timeout does not claim that no node has a rumor that appears in no log', async () => {
  const { server, awaitIdle } = await startNetwork({ nodes: 2, loss: 1 });
  const origin = server.node({ node: 'n1' });
  await awaitIdle();
  await origin.announceRoute({});
  const { versionVector } = await origin.getVersionVector({});
  const wait = server.node({ node: 'n2' }).awaitRumors({ versionVector, timeout: toDuration(1) });
  await expect(wait).rejects.toThrow(/^(?!.*no running node has).*n1/s);
});

test('a rumor that appears in no log does not make a wait for convergence depend on the delayed refresh', async () => {
  const { server, awaitIdle } = await startNetwork({ nodes: 2, loss: 1 });
  await awaitIdle();
  vi.spyOn(RealTime.prototype, 'at').mockReturnValue(() => {}); // The delayed refresh never runs.
  await server.node({ node: 'n1' }).announceRoute({});
  const until = vi.spyOn(RealTime.prototype, 'until');
  await server.networks.awaitConverged({});
  // Only the short wait for the node's log may time out, and the wait for its version vector may not.
  const timedOut = until.mock.calls.filter((_, index) => until.mock.settledResults[index]?.value === false);
  expect(timedOut.filter(([, timeoutMs]) => timeoutMs >= 1_000)).toEqual([]);
});

test('an idle encrypted, self-organizing cluster gets no requests, but its links follow the peers', async () => {
  const { server, awaitIdle } = await startNetwork({ nodes: 3, join: ['n1'], encrypted: true });
  const countLinks = async () => (await server.networks.listLinks({})).links.length;
  await awaitIdle();
  expect(await countLinks()).toBe(3);
  await server.networks.restartNodes({ nodes: { names: ['n3'] } });
  await expect.poll(countLinks, { timeout: 20_000 }).toBe(3);
});

test('a failed request for the peers of a member is repeated until it succeeds', async () => {
  const { server, awaitIdle } = await startNetwork({ nodes: 1, join: ['n1'] });
  const nodes = { names: ['n1'] };
  await awaitIdle();
  await server.networks.pauseNodes({ nodes });
  const listPeers = vi.spyOn(RemoteInstance.prototype, 'listPeers').mockRejectedValueOnce(new Error('no response'));
  // A member without peers reports no changes, so only the retry can follow the request that resuming causes.
  await server.networks.resumeNodes({ nodes });
  await expect.poll(() => listPeers, { timeout: 20_000 }).toHaveResolvedWith([]);
});
