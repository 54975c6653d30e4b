// Tests for opening an existing network, and for reusing the name of a deleted network.
import { expect, test } from 'vitest';
import { NetworkEngine } from '../../../src/gen/peerster/v1alpha/network.js';
import { networkRequest, startTestServer } from './test-server.js';

test('deleting a network cancels its creation, and its name can be reused once the deletion completes', {
  tags: ['slow'],
}, async () => {
  const { networks } = await startTestServer();
  // Nodes outside a topology are added one at a time, which makes creation slow enough to interrupt.
  const nodes = Array.from({ length: 30 }, (_, at) => ({ name: `m${at}` }));
  const request = { name: 'board', engine: NetworkEngine.NETWORK_ENGINE_LOCAL, nodes };
  const refusal = networks.createNetwork(request).catch((error: Error) => error.message);
  await expect
    .poll(() =>
      networks.deleteNetwork({ network: 'board' }).then(
        () => true,
        () => false,
      ),
    )
    .toBe(true);
  expect(await refusal).toContain('network "board" was deleted while it was being created');
  expect((await networks.listNetworks({})).networks).toEqual([]);
  await networks.createNetwork(request);
  const [, { network }] = await Promise.all([
    networks.deleteNetwork({ network: 'board' }),
    networks.createNetwork(request),
  ]);
  expect(network?.nodeCount).toBe(30);
});

test('CreateNetwork with open_existing returns an existing network only if the options match', async () => {
  const { networks } = await startTestServer();
  const request = {
    name: 'board',
    openExisting: true,
    ...networkRequest('ring', 4, { settings: { hopLimit: 9, routeRumorInterval: 0 } }),
  };
  expect((await networks.createNetwork(request)).existed).toBe(false);
  expect((await networks.createNetwork({ ...request, settings: { routeRumorInterval: 0, hopLimit: 9 } })).existed).toBe(
    true,
  ); // The order of the settings does not matter.
  expect(
    (await networks.createNetwork({ name: 'board', openExisting: true, defaultSeed: 9n })).network?.nodeCount,
  ).toBe(4);
  expect((await networks.createNetwork({ ...request, links: {} })).existed).toBe(true);
  await expect(
    networks.createNetwork({ ...request, seed: 8n, shape: { $case: 'topology', value: { name: 'line', nodes: 4 } } }),
  ).rejects.toThrow(
    'network "board" already exists with different values for: seed, topology; omit these options to open it',
  );
  const both = await Promise.all([1, 2, 3].map(() => networks.createNetwork({ ...request, name: 'other' })));
  expect(both.map(({ existed }) => existed).sort((a, b) => Number(a) - Number(b))).toEqual([false, true, true]);
});

test('CreateNetwork with open_existing warns if it creates an empty network', async () => {
  const { networks } = await startTestServer();
  const openMisspelled = async () => (await networks.createNetwork({ name: 'bord', openExisting: true })).notes;
  expect([await openMisspelled(), await openMisspelled()]).toEqual([
    [expect.stringMatching('network "bord" did not exist')],
    [],
  ]);
});
