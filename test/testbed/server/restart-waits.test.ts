// Tests that a message from an earlier run of its publisher does not satisfy a wait.

import { describe, expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { type CreateNetworkRequest, NetworkEngine } from '../../../src/gen/peerster/v1alpha/network.js';
import { startTestNetwork } from './test-server.js';

const WITH_EPOCHS = { cluster: 'test' };
const ENGINES = [
  { name: 'emulated', engine: NetworkEngine.NETWORK_ENGINE_EMULATED, tags: [] },
  { name: 'local', engine: NetworkEngine.NETWORK_ENGINE_LOCAL, tags: ['slow'] },
  { name: 'processes', engine: NetworkEngine.NETWORK_ENGINE_PROCESSES, tags: ['slow'] },
];
const [SHORT, LONG] = [toDuration(100), toDuration(30_000)];
const FIRST = [{ origin: 'n1', lastId: 1 }];

/** Starts a line of three nodes that all have the message "old" from n1. Then isolates n1 and restarts it. */
async function restartIsolated(options: Partial<CreateNetworkRequest>) {
  const { networks, node } = await startTestNetwork('line', 3, options);
  const old = await node('n1').sendMessage({ text: 'old' });
  await networks.awaitConverged({ timeout: LONG });
  const selection = { groups: [{ names: ['n1'] }, { all: true }] };
  await networks.addFaults({ faults: [{ kind: { $case: 'linkFailure', value: {} }, selection }] });
  await networks.restartNodes({ nodes: { names: ['n1'] } });
  const runUntilDelivered = () =>
    networks.runUntil({ condition: { $case: 'delivered', value: { versionVector: FIRST } }, timeout: SHORT });
  return { networks, node, old, runUntilDelivered };
}

describe.each(ENGINES)('waits by name on the $name engine', ({ engine, tags }) => {
  test('a name refers to the epoch in which the node last published', { tags }, async () => {
    const { networks, node, old, runUntilDelivered } = await restartIsolated({ ...WITH_EPOCHS, engine });
    await node('n3').awaitRumors({ versionVector: FIRST, timeout: LONG });
    const { epoch } = await node('n1').sendMessage({ text: 'new' });
    await expect(node('n3').awaitRumors({ versionVector: FIRST, timeout: SHORT })).rejects.toThrow('ID 1 from n1');
    expect(await runUntilDelivered()).toMatchObject({ conditionMet: false });
    await node('n3').awaitRumors({ versionVector: [{ ...old, lastId: old.id }], timeout: LONG });
    await networks.healFaults({});
    const { versionVector } = await node('n3').awaitRumors({ versionVector: FIRST, timeout: LONG });
    expect(versionVector).toEqual([{ origin: 'n1', epoch, lastId: 1 }]);
  });

  test('a wait follows a node that first publishes in its new epoch during the wait', { tags }, async () => {
    const { networks, node, old } = await restartIsolated({ ...WITH_EPOCHS, engine });
    await networks.healFaults({});
    const publish = {
      time: toDuration(500),
      action: { $case: 'publish', value: { node: 'n1', text: 'new' } },
    } as const;
    await networks.runTimeline({ entries: [publish, publish] });
    const request = { versionVector: [{ origin: 'n1', lastId: 2 }], timeout: LONG };
    expect((await node('n3').awaitRumors(request)).versionVector[0]?.epoch).not.toBe(old.epoch);
  });
});
