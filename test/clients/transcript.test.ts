// Runs the reference transcript in test/clients/README.md. The function names refer to the numbered steps of that
// transcript.
import { expect, test } from 'vitest';
import {
  MessageKind,
  Network,
  type NetworkOptions,
  type Node,
  type NodeMessage,
  network as networks,
  SearchEndReason,
} from '../../clients/typescript/src/index.js';
import { openNetwork } from '../support/open-network.js';
import { rejectionOf } from '../support/rejection.js';
import { TcpProxy } from '../support/tcp-proxy.js';
import { startTestServer } from '../testbed/server/test-server.js';

const { ObstacleKind, NetworkEngine, NodeState } = networks;
const METAHASH = '1804cd34f9d6cc735b70b634786f9d5a42243d0da1ecd5f1e681d718a370899e';
const CONTENT = Uint8Array.from({ length: 20_000 }, (_, index) => index % 251);

const createOnServer = async (options: NetworkOptions): Promise<Network> =>
  Network.open((await startTestServer()).address, '', options);

// The Python and Go suites also run the transcript on the processes engine.
test.each([
  ['emulated', NetworkEngine.NETWORK_ENGINE_EMULATED, createOnServer],
  ['emulated without a server', NetworkEngine.NETWORK_ENGINE_EMULATED, openNetwork],
  ['local', NetworkEngine.NETWORK_ENGINE_LOCAL, createOnServer],
])('the client completes the reference sequence of API calls: %s', { tags: ['slow'] }, async (_, engine, open) => {
  const settings = { antiEntropy: 1_000, searchTimeout: 3_000 };
  const name = engine === NetworkEngine.NETWORK_ENGINE_LOCAL ? 'local' : 'emulated';
  const network = await open({ engine: name, seed: 7, topology: 'line', nodes: 5, settings, maxOutputLines: 2_000 });
  try {
    await step1Create(network);
    await step2AddAPeer(network);
    await steps3And4SendWatchResume(network);
    await steps5And6Await(network);
    await steps7To9PrivateMessage(network);
    await step10Share(network.node('n5'));
    await step11Search(network.node('n1'));
    await step12Download(network.node('n1'));
    const faultId = await steps13And14Partition(network);
    await steps15And16Explain(network, faultId);
    await step17Heal(network, faultId);
    await steps18To20CrashAndRestart(network);
    await step21Lines(network);
    await step22Errors(network);
    await step23Report(network, engine);
    await step24Delete(network);
  } finally {
    await network.close();
  }
});

async function step1Create(network: Network): Promise<void> {
  const { nodes, links } = await network.info();
  expect(nodes.map(({ name, state }) => [name, state])).toEqual(
    ['n1', 'n2', 'n3', 'n4', 'n5'].map((name) => [name, NodeState.NODE_STATE_UP]),
  );
  expect(links.map(({ a, b }) => `${a}–${b}`)).toEqual(['n1–n2', 'n2–n3', 'n3–n4', 'n4–n5']);
}

async function step2AddAPeer(network: Network): Promise<void> {
  const { gossipAddress } = await network.node('n5').info();
  expect(await network.node('n3').addPeer(gossipAddress)).toMatchObject({ address: gossipAddress, configured: true });
  const peers = await network.node('n3').peers();
  expect(peers).toHaveLength(3);
  expect(peers.map(({ address }) => address)).toContain(gossipAddress);
}

async function steps3And4SendWatchResume(network: Network): Promise<void> {
  const isServed = network.address !== ''; // An embedded network has no connection to break.
  const proxy = new TcpProxy(network.address);
  const proxied = isServed ? await Network.open(await proxy.start(), network.name) : network;
  const watch = await proxied.node('n5').watch();
  expect(await network.node('n1').send('hello')).toMatchObject({ origin: 'n1', id: 1 });
  expect(await network.node('n5').awaitRumors({ n1: 1 })).toEqual({ n1: 1 });
  expect(await next(watch)).toMatchObject({ origin: 'n1', id: 1, text: 'hello' });
  proxy.disconnectAll();
  expect(await network.node('n1').send('while cut')).toMatchObject({ id: 2 });
  await network.node('n5').awaitRumors({ n1: 2 });
  expect(await next(watch)).toMatchObject({ origin: 'n1', id: 2, text: 'while cut' });
  await watch.return?.();
  if (isServed) await proxied.close();
  proxy.close();
}

async function steps5And6Await(network: Network): Promise<void> {
  expect(await network.node('n5').send('hello back')).toMatchObject({ id: 1 });
  expect(await network.awaitConverged()).toEqual({ n1: 2, n5: 1 });
  expect(await network.node('n1').versionVector()).toEqual({ n1: 2, n5: 1 });
  const late = await rejectionOf(network.node('n1').awaitRumors({ n9: 1 }, { timeout: 100 }));
  expect([late.reason, late.metadata['missingOriginCount']]).toEqual(['TIMED_OUT', '1']);
}

async function steps7To9PrivateMessage(network: Network): Promise<void> {
  const [peers, routes] = [await network.node('n1').peers(), await network.node('n1').routes()];
  expect(routes.map(({ destination, nextHop }) => [destination, nextHop])).toEqual(
    peers.map(({ address }) => ['n5', address]),
  );
  expect(peers).toHaveLength(1);
  const watch = await network.node('n5').watch({ filter: { kind: MessageKind.MESSAGE_KIND_PRIVATE } });
  expect(await network.node('n1').send('for you alone', { destination: 'n5' })).toMatchObject({ id: 0 });
  await network.advance(100);
  expect(await next(watch)).toMatchObject({ origin: 'n1', text: 'for you alone' });
  await watch.return?.();
  expect(await texts(network.node('n5'), { conversation: 'n1' })).toEqual(['for you alone']);
  expect(await texts(network.node('n3'), { kind: MessageKind.MESSAGE_KIND_PRIVATE })).toEqual([]);
  expect(await rejectionOf(network.node('n1').send('undeliverable', { destination: 'n9' }))).toMatchObject({
    reason: 'NO_ROUTE',
  });
}

async function step10Share(node: Node): Promise<void> {
  const file = { name: 'notes.txt', sizeBytes: 20_000n, chunkCount: 3n, storedChunkCount: 3n, metahash: METAHASH };
  expect(await node.share('notes.txt', [CONTENT])).toEqual(file);
  expect(await node.files()).toEqual([file]);
}

async function step11Search(node: Node): Promise<void> {
  const search = node.search(['notes'], { budget: 16 });
  const matches = [];
  for await (const match of search) matches.push(match);
  expect(matches).toEqual([
    { fileName: 'notes.txt', node: 'n5', metahash: METAHASH, chunks: [1, 2, 3], chunkCount: 3n },
  ]);
  expect(search.ended).toEqual({ reason: SearchEndReason.SEARCH_END_REASON_EXHAUSTED, fullMatchCount: 1 });
}

async function step12Download(node: Node): Promise<void> {
  expect(await node.download(METAHASH, 'copy.txt').file()).toMatchObject({
    name: 'copy.txt',
    sizeBytes: 20_000n,
    storedChunkCount: 3n,
  });
  const read: Uint8Array[] = [];
  for await (const bytes of node.readFile(METAHASH)) read.push(bytes);
  expect(Buffer.concat(read).equals(CONTENT)).toBe(true);
  expect((await node.files()).map(({ name }) => name)).toEqual(['copy.txt']);
}

async function steps13And14Partition(network: Network): Promise<string> {
  const faultId = await network.partition(['n1..n2']);
  expect((await network.info()).faults.map(({ id }) => id)).toEqual([faultId]);
  expect(await network.node('n1').send('left')).toMatchObject({ id: 3 });
  expect(await network.node('n5').send('right')).toMatchObject({ id: 2 });
  await network.node('n2').awaitRumors({ n1: 3 });
  for (const name of ['n3', 'n4']) await network.node(name).awaitRumors({ n5: 2 });
  await network.advance(500);
  expect(await network.node('n3').versionVector()).toEqual({ n1: 2, n5: 2 });
  return faultId;
}

async function steps15And16Explain(network: Network, faultId: string): Promise<void> {
  const { converged, missing } = await network.explain({ rumor: { origin: 'n1', id: 3, node: 'n5' } });
  expect([converged, missing.length]).toEqual([false, 1]);
  expect(missing[0]).toMatchObject({ node: 'n5', origin: 'n1', firstId: 3, lastId: 3 });
  expect(missing[0]?.replicas.toSorted()).toEqual(['n1', 'n2']);
  expect(missing[0]?.obstacles).toContainEqual(
    expect.objectContaining({ kind: ObstacleKind.OBSTACLE_KIND_LINK_FAILURE, faultId }),
  );
  expect(await network.explain()).toMatchObject({ converged: false, missingRangeCount: 5n });
}

async function step17Heal(network: Network, faultId: string): Promise<void> {
  expect(await network.heal([faultId])).toEqual([faultId]);
  expect((await network.info()).faults).toEqual([]);
  expect(await network.awaitConverged()).toEqual({ n1: 3, n5: 2 });
  expect(await network.explain()).toMatchObject({ converged: true });
}

async function steps18To20CrashAndRestart(network: Network): Promise<void> {
  const watch = await network.node('n4').watch({ from: 'beginning' });
  const received = [];
  while (received.length < 5) received.push((await next(watch)).text);
  expect(received.toSorted()).toEqual(['hello', 'hello back', 'left', 'right', 'while cut']);
  await network.kill(['n4']);
  expect(await rejectionOf(network.node('n4').info())).toMatchObject({ reason: 'CLOSED' });
  for (const { name, state } of await network.nodeStatuses())
    expect([name, state === NodeState.NODE_STATE_DOWN]).toEqual([name, name === 'n4']);
  expect(await network.node('n1').send('without n4')).toMatchObject({ id: 4 });
  await network.node('n5').awaitRumors({ n1: 4 });
  await network.restart(['n4']);
  await network.node('n4').awaitRumors({ n1: 4, n5: 2 });
  expect(await next(watch)).toMatchObject({ kind: MessageKind.MESSAGE_KIND_RESET });
  expect((await next(watch)).text).toBe('without n4'); // The watch does not repeat the other rumors.
  expect(await texts(network.node('n4'), { kind: MessageKind.MESSAGE_KIND_RUMOR })).toHaveLength(6);
  await watch.return?.();
  expect(await network.awaitConverged()).toEqual({ n1: 4, n5: 2 });
}

async function step21Lines(network: Network): Promise<void> {
  const lines = await network.output('n5');
  expect(lines).toContain('CLIENT MESSAGE hello back');
  expect(lines.filter((line) => /^PRIVATE origin n1 hop-limit .* contents for you alone$/.test(line))).toHaveLength(1);
  expect(await network.output('n5', 2)).toHaveLength(2);
}

async function step22Errors(network: Network): Promise<void> {
  expect(await rejectionOf(network.node('n9').info())).toMatchObject({ reason: 'UNKNOWN_NODE' });
  expect(await rejectionOf(network.node('n1').send('x'.repeat(8_193)))).toMatchObject({
    reason: 'TEXT_TOO_LONG',
    metadata: { limit: '8192' },
  });
}

async function step23Report(network: Network, engine: number): Promise<void> {
  expect((await network.report()).report).toMatchObject({ rumorCount: 6n, upNodeCount: 5, engine, seed: 7n });
}

async function step24Delete(network: Network): Promise<void> {
  await network.delete();
  expect(await network.rpc.listNetworks({})).toEqual({ networks: [], nextPageToken: '' });
}

async function next(watch: AsyncIterator<NodeMessage>): Promise<NodeMessage> {
  return (await watch.next()).value as NodeMessage;
}

async function texts(node: Node, filter: Parameters<Node['messages']>[0]): Promise<readonly string[]> {
  const all = [];
  for await (const { text } of node.messages(filter)) all.push(text);
  return all;
}
