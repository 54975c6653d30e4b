// Uses the client as a new user would: only through its public entry points, and with the most obvious calls.
import { inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import {
  MessageKind,
  Network,
  Node,
  NodeState,
  PeersterError,
  StatusCode,
} from '../../../clients/typescript/src/index.js';
import { startNetwork, startNode } from '../../../clients/typescript/src/testing/index.js';
import * as library from '../../../src/index.js';
import { rejectionOf } from '../../support/rejection.js';
import { newDirectory } from '../../support/test-directory.js';

const namesOf = (nodes: Iterable<Node>) => Array.from(nodes, ({ name }) => name);

async function textsOf(node: Node): Promise<string[]> {
  const texts: string[] = [];
  for await (const { text } of node.messages()) texts.push(text);
  return texts;
}

describe('Network', () => {
  test('Network supports peers, messages, restarts and partitions on five emulated nodes', async () => {
    await using network = await startNetwork({ topology: 'ring', nodes: 5 });
    expect(namesOf(network)).toEqual(['n1', 'n2', 'n3', 'n4', 'n5']);
    const [n1, n2, n3, n4, n5] = network.nodes as [Node, Node, Node, Node, Node];
    expect(network.node('n3')).toBe(n3);

    const peersOfN1 = async () => (await n1.peers()).map(({ address }) => address);
    await n1.addPeer(n3);
    expect(await peersOfN1()).toContain(n3.gossipAddress);
    await n1.removePeer(n3);
    expect(await peersOfN1()).not.toContain(n3.gossipAddress);

    const inbox = await n4.watch();
    const sent = await n1.send('hello');
    expect((await inbox.next()).value).toMatchObject({ text: 'hello', kind: MessageKind.MESSAGE_KIND_RUMOR });
    await inbox.return?.();
    await network.awaitConverged();

    await n2.kill();
    await network.pause(n5);
    expect((await network.nodeStatuses())[4]?.state).toBe(NodeState.NODE_STATE_PAUSED);
    expect((await network.nodeStatuses())[1]?.state).toBe(NodeState.NODE_STATE_DOWN);
    await network.resume(n5);
    await n2.restart();
    expect(await n2.versionVector()).toEqual({});
    await n2.awaitMessage(sent);

    await network.partition([n1, n2], ['n3']);
    for (const node of [n1, n3, n5]) await node.send(`from ${node.name}`);
    await network.advance(30_000);
    expect(await Promise.all([n2, n3, n4].map(textsOf))).toEqual([
      ['hello', 'from n1'],
      ['hello', 'from n3'],
      ['hello', 'from n5'],
    ]);
    await network.heal();
    expect(await network.awaitConverged()).toEqual({ n1: 2, n3: 1, n5: 1 });
  });

  test.for(['emulated', 'local', 'processes'] as const)(
    'Network kills and restarts a node on the %s engine',
    async (engine) => {
      await using network = await startNetwork({ topology: 'line', nodes: 2, engine });
      const [n1, n2] = network.nodes as [Node, Node];
      const sent = await n1.send('hello');
      await n2.awaitMessage(sent);
      await n2.kill();
      expect(await rejectionOf(n2.info())).toMatchObject({ reason: 'CLOSED', isTransient: true });
      await n2.restart();
      await n2.awaitMessage(sent, { timeout: 60_000 });
      const { incarnation } = await n2.info();
      await n2.restart(); // The node is running this time.
      const { gossipAddress } = n2; // Read the address before calling `info`, which would also update it.
      const info = await n2.info();
      expect(info.incarnation).not.toBe(incarnation);
      expect(info.gossipAddress).toBe(gossipAddress);
    },
  );

  test('Network methods accept Node objects, node names and arrays, and keep the node list up to date', async () => {
    await using network = await library.createEmbeddedNetwork({ topology: 'complete', nodes: 3 });
    const added = await network.addNode('extra', [network.node('n1')]);
    expect(added.gossipAddress).toBe((await added.info()).gossipAddress);
    await added.send('hello');
    expect(await network.kill('n1', added)).toEqual(['n1', 'extra']);
    await network.restart(['n1', added], { keepMemory: true });
    expect(await textsOf(added)).toEqual(['hello']);
    await network.remove('n2');
    expect(namesOf(network)).toEqual(['n1', 'n3', 'extra']);
    // These groups cover all nodes, so the implicit group of remaining nodes is empty.
    await network.partition('n1', 'n3', added);
    expect((await rejectionOf(network.node('n3').awaitRumors({ extra: 1 }))).reason).toBe('TIMED_OUT');
  });

  test('Network.open without creation options attaches to an existing network', async () => {
    await using started = await startNetwork({ topology: 'line', nodes: 2 });
    const { address } = started;
    await using network = await Network.open(address);
    expect([network.name, network.seed, namesOf(network)]).toEqual([started.name, started.seed, ['n1', 'n2']]);
    expect((await rejectionOf(Network.open(address, 'missing'))).reason).toBe('UNKNOWN_NETWORK');
    await using n2 = Node.connect(address, { node: 'n2' });
    await n2.kill();
    expect((await network.nodeStatuses())[1]?.state).toBe(NodeState.NODE_STATE_DOWN);
  });

  test('Network.open compares only the given options with an existing network', async () => {
    await using started = await startNetwork({ topology: 'line', nodes: 2, seed: 7 });
    await using opened = await Network.open(started.address, started.name, { seed: 7 });
    await using created = await Network.open(started.address, 'new', { seed: 7 });
    expect([opened.nodes.length, created.nodes.length]).toEqual([2, 5]);
    for (const options of [{ seed: 8 }, { nodes: 5 }])
      expect((await rejectionOf(Network.open(started.address, started.name, options))).reason).toBe('NAME_IN_USE');
  });

  test.for([
    [{ topology: [['a', 'b']], nodes: 2 }, 'omit the nodes option'],
    [{ file: 'network.yaml', nodes: 2, delay: 0 }, 'cannot be combined with nodes, delay'],
    [{ files: ['a.txt'] }, 'requires the file option'],
    [{ nodes: 2, latency: 5 }, 'unknown option "latency"'],
    [{ nodes: 2, engine: 'docker' as 'local' }, 'invalid engine "docker"'],
  ] as const)('creating a network fails with the invalid options %j', async ([options, message]) => {
    await expect(library.createEmbeddedNetwork(options)).rejects.toThrow(message);
  });

  test('networks, nodes, watches and messages have readable string representations', async () => {
    await using network = await library.createEmbeddedNetwork({ topology: 'line', nodes: 2 });
    const node = network.node('n1');
    await node.send('hello');
    const watch = node.watch({ from: 'beginning' });
    expect([network, node, watch, (await watch.next()).value].map((value) => inspect(value))).toEqual([
      'Network { name: "net1", size: 2 }',
      'Node { name: "n1", gossipAddress: "virtual:0" }',
      'Watch { node: "n1" }',
      'NodeMessage { kind: "MESSAGE_KIND_RUMOR", origin: "n1", id: 1, text: "hello", offset: 1 }',
    ]);
    await watch.return();
  });
});

describe('Node', () => {
  test('Node.restart keeps the addresses and the data directory of a node that was started with startNode', async () => {
    await using node = await startNode({ name: 'alice', data: newDirectory() });
    const { name, gossipAddress, address } = node;
    await node.send('hello');
    await node.kill();
    expect((await rejectionOf(node.kill())).reason).toBe('INVALID_STATE');
    expect((await rejectionOf(node.info())).isTransient).toBe(true);
    await node.restart();
    expect(await node.info()).toMatchObject({ name, gossipAddress, uiAddress: address });
    expect(await textsOf(node)).toEqual(['hello']);
    expect((await rejectionOf(node.restart({ keepMemory: true }))).reason).toBe('UNSUPPORTED');
  });

  test('a client can fetch the identity of a node that it did not start, but cannot kill that node', async () => {
    await using alice = await startNode({ name: 'alice' });
    await using bob = await startNode({ name: 'bob' });
    await using connected = Node.connect(alice.address);
    expect(() => connected.name).toThrow('call "await node.info()" first');
    expect((await bob.addPeer(connected)).address).toBe(alice.gossipAddress);
    expect(connected.name).toBe('alice');
    expect((await rejectionOf(connected.kill())).message).toContain('this client did not start');
  });
});

describe('the package', () => {
  test('every entry point exports the same Node, Network and PeersterError classes', () => {
    expect(library.Node).toBe(Node);
    expect(library.Network).toBe(Network);
    expect(library.PeersterError).toBe(PeersterError);
  });

  test('an in-process node and the gRPC client throw the same error', async () => {
    await using embedded = await library.EmbeddedNode.open({ name: 'alice', uiPort: 0 });
    await using remote = Node.connect(embedded.uiAddress);
    const text = 'x'.repeat(9_000);
    const { code, reason, message, metadata } = await rejectionOf(embedded.send(text));
    expect([code, reason]).toEqual([StatusCode.INVALID_ARGUMENT, 'TEXT_TOO_LONG']);
    expect(await rejectionOf(remote.send(text))).toMatchObject({ code, reason, message, metadata });
  });
});
