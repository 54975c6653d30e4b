// Tests that AddPeer and RemovePeer change a network's links on every engine, and that addresses are interchangeable.

import { afterEach, expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../clients/typescript/src/connect.js';
import { EventKind } from '../../../src/gen/peerster/v1/node.js';
import { AttachedNode, NetworkEngine } from '../../../src/gen/peerster/v1alpha/network.js';
import { DEFAULT_PROGRAM_POLICY } from '../../../src/testbed/launchers/api/program-messages.js';
import { ENGINE_KINDS, type EngineKind } from '../../../src/testbed/scenario/scenario-node.js';
import { connectToRegistry } from '../../../src/testbed/server/in-process-connection.js';
import { NetworkRegistry } from '../../../src/testbed/server/network-registry.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

async function startAttachable(name: string): Promise<AttachedNode> {
  const { info } = await programs.localNode(`-name=${name}`, '-allow-attach', '-output=none');
  return AttachedNode.fromPartial({ name, apiAddress: info.uiAddress, gossipAddress: info.gossipAddress });
}

/** Creates the line n1, n2, n3. */
async function openLine(engine: EngineKind) {
  const policy = { ...DEFAULT_PROGRAM_POLICY, allowsPrograms: true };
  const server = connectToRegistry(new NetworkRegistry(policy, ENGINE_KINDS));
  onTestFinished(() => server.close());
  const { networks } = server;
  await networks.createNetwork({
    engine: NetworkEngine[`NETWORK_ENGINE_${engine.toUpperCase() as Uppercase<EngineKind>}`],
    shape: { $case: 'topology', value: { name: 'line', nodes: 3 } },
    settings: { antiEntropy: 50 },
    attached: engine === 'attached' ? await Promise.all(['n1', 'n2', 'n3'].map(startAttachable)) : [],
  });
  return {
    networks,
    nodes: (await networks.listNodes({})).nodes,
    node: (node: string) => server.node({ node }),
    links: async () => (await networks.listLinks({})).links.map(({ a, b }) => `${a} ${b}`),
    wait: () => networks.advance({ duration: { seconds: 0n, nanos: 300_000_000 } }),
    isolate: (name: string) =>
      networks.addFaults({
        faults: [{ selection: { senders: { names: [name] } }, kind: { $case: 'loss', value: 1 } }],
      }),
  };
}

test.each(ENGINE_KINDS)('an added peer is subject to faults until both ends remove it (%s)', async (engine) => {
  const { networks, nodes, node, links, wait, isolate } = await openLine(engine);
  const [first, , third] = nodes.map(({ gossipAddress }) => gossipAddress);
  const [n1, n3] = [node('n1'), node('n3')];
  await networks.removeLinks({ links: [{ a: 'n2', b: 'n3' }] });
  await isolate('n3');
  expect((await n1.addPeer({ address: (await n3.getNode({})).node?.gossipAddress ?? '' })).peer?.address).toBe(third);
  expect(await links()).toEqual(['n1 n2', 'n1 n3']);
  await n1.sendMessage({ text: 'hello' });
  await wait();
  expect((await n3.listMessages({})).messages).toEqual([]);

  await networks.healFaults({});
  await networks.awaitConverged({});
  expect((await n3.listMessages({})).messages).toMatchObject([{ receivedFrom: first }]);
  expect((await n3.listRoutes({})).routes).toMatchObject([{ nextHop: first }]);
  expect((await n3.listPeers({})).peers).toMatchObject([{ address: first }]);

  await isolate('n3');
  await wait();
  await n1.removePeer({ address: third ?? '' });
  expect(await links()).toEqual(['n1 n2', 'n1 n3']);
  await n3.removePeer({ address: 'n1' });
  expect([await links(), (await n3.listPeers({})).peers]).toEqual([['n1 n2'], []]);
});

test.each(ENGINE_KINDS)('AddLinks restores a peer that one end has removed (%s)', async (engine) => {
  const { networks, nodes, node, wait, isolate } = await openLine(engine);
  await isolate('n2'); // Otherwise, n1 would discover n2 again from its packets.
  await wait();
  await node('n1').removePeer({ address: 'n2' });
  expect((await node('n1').listPeers({})).peers).toEqual([]);
  await networks.addLinks({ links: [{ a: 'n2', b: 'n1' }] });
  expect((await node('n1').listPeers({})).peers).toMatchObject([{ address: nodes[1]?.gossipAddress }]);
});

test('events name a peer by its gossip address, which survives a restart', async () => {
  const { networks, nodes, node } = await openLine('local');
  await networks.crashNodes({ nodes: { names: ['n2'] } });
  const [restarted] = (await networks.restartNodes({ nodes: { names: ['n2'] } })).nodes;
  expect(restarted?.gossipAddress).toBe(nodes[1]?.gossipAddress);
  for await (const { payload } of node('n1').watchEvents({ kinds: [EventKind.EVENT_KIND_STATUS] })) {
    if (payload?.$case !== 'event') continue;
    expect(payload.value.peer).toBe(restarted?.gossipAddress);
    break;
  }
});

test("AddPeer on a local node's own UIPort creates a link", async () => {
  const { nodes, links } = await openLine('local');
  const direct = connect(nodes[0]?.uiAddress as string);
  onTestFinished(() => direct.close());
  const { peer } = await direct.node.addPeer({
    address: nodes[2]?.gossipAddress.replace('127.0.0.1', 'localhost') ?? '',
  });
  expect(await links()).toEqual(['n1 n2', 'n1 n3', 'n2 n3']);
  await direct.node.removePeer({ address: peer?.address ?? '' });
});

test.each(['local', 'processes'] as const)('Join accepts the name or the address of a node (%s)', async (engine) => {
  const server = connectToRegistry(new NetworkRegistry(DEFAULT_PROGRAM_POLICY, ENGINE_KINDS));
  onTestFinished(() => server.close());
  await server.networks.createNetwork({
    engine: NetworkEngine[`NETWORK_ENGINE_${engine.toUpperCase() as Uppercase<EngineKind>}`],
    shape: { $case: 'networkFile', value: 'join: n1\nnodes: 2' },
  });
  const [n1, n2] = [server.node({ node: 'n1' }), server.node({ node: 'n2' })];
  const joined = await n2.join({ addresses: [(await n1.getNode({})).node?.gossipAddress as string] });
  expect(await n2.join({ addresses: ['n1', 'n2'] })).toEqual(joined);
  await expect.poll(async () => [(await n2.listMembers({})).members[0]?.address]).toEqual(joined.reachedAddresses);
  await expect(n2.join({ addresses: ['127.0.0.1:1'] })).rejects.toMatchObject({ reason: 'INVALID_ADDRESS' });
});
