import { existsSync } from 'node:fs';
import { createChannel, createClient } from 'nice-grpc';
import { describe, expect, onTestFinished, test } from 'vitest';
import { NodeServiceDefinition } from '../../../../src/gen/peerster/v1/node.js';
import { LocalEngine } from '../../../../src/testbed/engines/local/local-engine.js';
import type { EngineOptions } from '../../../../src/testbed/engines/options.js';
import { RELIABLE_DISK } from '../../../../src/testbed/scenario/disk-behavior.js';
import { captureAsyncError } from '../../../support/capture-error.js';
import { testEngineContract } from '../engine-contract.js';
import { portOf, testSocketContract } from '../socket-contract.js';
import { countRumors, eventuallyReceives, openTestEngine, withShortPeriods } from '../test-engine.js';

const openLocal = (options?: Parameters<typeof openTestEngine>[1]) =>
  openTestEngine((all) => LocalEngine.open(all), options);

function clientOf(network: LocalEngine, node: number) {
  const channel = createChannel(network.uiAddress(node) ?? '');
  onTestFinished(() => channel.close());
  return createClient(NodeServiceDefinition, channel);
}

describe('LocalEngine', () => {
  const open = (options: EngineOptions) => LocalEngine.open(withShortPeriods(options));
  testEngineContract(open);
  testSocketContract(open);

  test('LocalEngine runs concurrent commands in the order in which they were submitted', async () => {
    const engine = await openTestEngine(open, { nodes: 3, topology: 'line' });
    await Promise.all([
      engine.crash(1),
      engine.restart(1, 'lost'),
      engine.pause(1),
      engine.unlink(0, 1),
      engine.resume(1),
      engine.link(0, 2),
    ]);
    await engine.publish(0, 'round');
    for (const node of [1, 2]) expect(await eventuallyReceives(engine, node, 'n0', 1)).toBe(true);
  });

  test('each local node serves the API on its own UIPort', async () => {
    const network = await openLocal();
    const timeout = { seconds: 10n, nanos: 0 };
    await clientOf(network, 0).sendMessage({ text: 'hello' });
    for (const node of [1, 2, 3])
      await clientOf(network, node).awaitRumors({ versionVector: [{ origin: 'n0', lastId: 1 }], timeout });
    expect(network.control(2)?.info.uiAddress).toBe(network.uiAddress(2));
  });

  test("nodes in LocalEngine see only their neighbors' proxy addresses, not their real addresses", async () => {
    const network = await openLocal();
    for (const node of [0, 1, 2, 3]) await network.publish(node, 'hello');
    const all = () => [0, 1, 2, 3].every((node) => network.vector(node).length === 4);
    expect(await network.time.until(all, 10_000)).toBe(true);
    const known = await Promise.all(
      [0, 1, 2, 3].map(async (node) => (await clientOf(network, node).listPeers({})).peers),
    );
    const ports = known.map((peers) => peers.map(({ address }) => portOf(address)));
    const nodes = ports.map((list) => new Set(list.map((port) => network.nodeOf({ host: '127.0.0.1', port }))));
    expect(nodes).toEqual([new Set([1, 3]), new Set([0, 2]), new Set([1, 3]), new Set([0, 2])]);
    expect(ports.map((list) => list.length)).toEqual([2, 2, 2, 2]);
    const real = [0, 1, 2, 3].map((node) => portOf(network.gossipAddress(node) ?? ''));
    expect(ports.flat().filter((port) => real.includes(port))).toEqual([]);
  });

  test('nodes get consecutive UIPorts from the configured port, including nodes that join later', async () => {
    const first = 20_000 + (process.pid % 10_000);
    const network = await openLocal({ uiPort: first });
    await network.add({ name: 'late' });
    expect(network.names.map((_, node) => network.uiAddress(node))).toEqual(
      [0, 1, 2, 3, 4].map((node) => `127.0.0.1:${first + node}`),
    );
  });

  test('LocalEngine rejects UIPorts above 65535', async () => {
    expect((await captureAsyncError(openLocal({ uiPort: 65_534 }))).message).toMatch(/the highest port is 65535/);
  });

  test('a node stopped by the Shutdown RPC is reported as down and can be restarted', async () => {
    const network = await openLocal();
    await clientOf(network, 0).shutdown({});
    expect(await network.time.until(() => network.state(0) === 'down', 10_000)).toBe(true);
    await expect(network.restart(0, 'kept')).rejects.toThrow('cannot restart n0 with its memory');
    await network.restart(0, 'lost');
    await network.publish(1, 'hello');
    expect(await network.time.until(() => countRumors(network, 0, 'n1') === 1, 10_000)).toBe(true);
  });

  test('a node stops as the last node after a neighbor that had nothing to hand over has stopped', async () => {
    const network = await openLocal({ nodes: 3, topology: 'line' });
    await clientOf(network, 0).sendMessage({ text: 'delivered', destination: 'n2', minReplicas: 2 });
    await clientOf(network, 2).shutdown({});
    await clientOf(network, 0).sendMessage({ text: 'parked', destination: 'n2' });
    await clientOf(network, 1).shutdown({});
    expect((await clientOf(network, 0).shutdown({})).notes).toEqual([expect.stringContaining('messages to "n2"')]);
  });

  test('a node with storage restores its log after a crash, and closing the network deletes the data', async () => {
    const network = await openLocal({ storage: RELIABLE_DISK, nodes: 1, topology: 'line' });
    await network.publish(0, 'hello');
    await network.crash(0);
    await network.restart(0, 'lost');
    expect(countRumors(network, 0, 'n0')).toBe(1);
    expect(await network.publish(0, 'again')).toBe(1);
    expect(countRumors(network, 0, 'n0')).toBe(2);
    const { temporary: root } = (network as unknown as { readonly directories: { readonly temporary: string } })
      .directories;
    expect(existsSync(root)).toBe(true);
    await network.close();
    expect(existsSync(root)).toBe(false);
  });
});
