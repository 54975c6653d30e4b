// @module-tag real-time
// Tests for persistent networks, and for watching all nodes of a network at once. Clients can resume such a watch after
// a node or the server restarts.
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { Network } from '../../../clients/typescript/src/network.js';
import { LocalNodeRoute } from '../../../src/api/node-route.js';
import type { NodeMessage, WatchRumorsRequest } from '../../../src/gen/peerster/v1/node.js';
import { Fault, NetworkEngine, NodeMemory, NodeState } from '../../../src/gen/peerster/v1alpha/network.js';
import type { Engine } from '../../../src/testbed/engines/engine.js';
import type { NetworkObserver } from '../../../src/testbed/engines/network-observer.js';
import { EpochTracker } from '../../../src/testbed/server/epochs.js';
import type { NetworkSnapshot } from '../../../src/testbed/server/network-directory.js';
import { collect, stepReader } from '../../api/test-server.js';
import { newDirectory } from '../../support/test-directory.js';
import {
  type NodeClient,
  networkRequest,
  openTestServer,
  startTestNetwork,
  startTestServer,
  type TestServer,
} from './test-server.js';

const LOCAL = { engine: NetworkEngine.NETWORK_ENGINE_LOCAL, storage: true };

/** Reads at least `count` messages from a watch of all nodes. */
async function read(all: NodeClient, count: number, request: Partial<WatchRumorsRequest>): Promise<NodeMessage[]> {
  const messages: NodeMessage[] = [];
  for await (const { event } of all.watchRumors({ advanceTime: true, ...request })) {
    if (event?.$case === 'batch') messages.push(...event.value.messages);
    if (messages.length >= count) break;
  }
  return messages;
}

function deliveries(messages: readonly NodeMessage[]): string[] {
  return messages.map(({ node, text }) => `${text} at ${node}`).sort((a, b) => (a < b ? -1 : 1));
}

test('a watch of all nodes merges their deliveries and can resume after any message', async () => {
  const { node } = await startTestNetwork('ring', 4);
  await node('n1').sendMessage({ text: 'a' });
  const first = await read(node('*'), 4, { fromBeginning: true });
  expect(deliveries(first)).toEqual(['a at n1', 'a at n2', 'a at n3', 'a at n4']);
  await node('n2').sendMessage({ text: 'b' });
  const rest = await read(node('*'), 6, { resumeToken: first[1]?.resumeToken ?? '' });
  expect(deliveries([...first.slice(0, 2), ...rest])).toEqual([
    ...deliveries(first),
    'b at n1',
    'b at n2',
    'b at n3',
    'b at n4',
  ]);
});

test('ListMessages for all nodes advances virtual time only until the next unread delivery', async () => {
  const { node, networks } = await startTestNetwork('line', 3);
  // No message arrives, so this call times out.
  let { resumeToken } = await node('*').listMessages({ waitTimeout: toDuration(1_000) });
  await node('n1').sendMessage({ text: 'a' });
  const times: unknown[] = [];
  for (const count of [1, 2, 3]) {
    expect(
      (await node('*').listMessages({ pageToken: resumeToken, waitTimeout: toDuration(9_000) })).nextPageToken,
    ).toBe(resumeToken);
    times.push((await networks.getNetwork({})).network?.time);
    resumeToken = (await read(node('*'), count, { fromBeginning: true, advanceTime: false })).at(-1)?.resumeToken ?? '';
  }
  expect(times[0]).toEqual(toDuration(1_000));
});

test('a watch of all nodes sends a progress update when it skips duplicate messages, so that virtual time can advance', async () => {
  const { node, networks } = await startTestNetwork('ring', 3);
  const watch = node('*').watchRumors({ fromBeginning: true });
  const responses = watch[Symbol.asyncIterator]();
  await node('n1').sendMessage({ text: 'a' });
  await networks.awaitConverged({});
  // Skip the subscription response and the three deliveries.
  for (let response = 0; response < 4; response++) await responses.next();
  await networks.crashNodes({ nodes: { names: ['n3'] } });
  await networks.restartNodes({ nodes: { names: ['n3'] }, memory: NodeMemory.NODE_MEMORY_LOST });
  await networks.awaitConverged({}); // n3 receives the message a second time.
  for (let pageToken = 'unread'; pageToken !== ''; ) {
    const { value } = await responses.next();
    expect(value?.event?.$case).toBe('progress'); // Progress must arrive immediately, not after the usual ten seconds.
    pageToken = (await node('*').listMessages({ pageToken: value?.resumeToken ?? '', waitTimeout: toDuration(1_000) }))
      .nextPageToken;
  }
  await responses.return?.();
});

test('a watch of all nodes continues across crashes, restarts and node additions without repeating messages', async () => {
  const { node, networks } = await startTestServer();
  await networks.createNetwork(networkRequest('ring', 3, { engine: NetworkEngine.NETWORK_ENGINE_LOCAL }));
  const stream = stepReader(node('*').watchRumors({}));
  expect((await stream.next()).event?.$case).toBe('subscribed');
  const seen: NodeMessage[] = [];
  const readUntil = async (count: number) => seen.push(...(await collect(stream, count - seen.length)));
  await node('n1').sendMessage({ text: 'a' });
  await readUntil(3);
  await networks.crashNodes({ nodes: { names: ['n3'], all: false } });
  await node('n1').sendMessage({ text: 'b' });
  await readUntil(5);
  await networks.restartNodes({ nodes: { names: ['n3'], all: false }, memory: NodeMemory.NODE_MEMORY_KEPT });
  await readUntil(6);
  await networks.addNodes({ nodes: [{ name: 'new', neighbors: ['n1'] }] });
  await readUntil(8);
  expect(deliveries(seen)).toEqual([
    'a at n1',
    'a at n2',
    'a at n3',
    'a at new',
    'b at n1',
    'b at n2',
    'b at n3',
    'b at new',
  ]);
  await networks.removeNodes({ nodes: { names: ['n3'], all: false } });
  await node('n1').sendMessage({ text: 'c' });
  await readUntil(11);
  expect(seen.at(-1)?.resumeToken).toMatch(/^\*{"n1":"[^"]+","n2":"[^"]+","new":"[^"]+"}$/);
});

test.each([
  [NodeMemory.NODE_MEMORY_KEPT, 30_000],
  [NodeMemory.NODE_MEMORY_LOST, 30_000],
  [NodeMemory.NODE_MEMORY_KEPT, 0],
])(
  'a watch receives only new messages from a node that was down when the watch started (memory %s, after %s ms)',
  async (memory, later) => {
    const { node, networks } = await startTestNetwork('line', 3);
    const n3 = { names: ['n3'], all: false };
    for (const name of ['n1', 'n3']) await node(name).sendMessage({ text: `old from ${name}` });
    await networks.awaitConverged({ timeout: toDuration(60_000) });
    await networks.crashNodes({ nodes: n3 });
    const first = node('*').watchRumors({})[Symbol.asyncIterator]();
    const { resumeToken = '' } = (await first.next()).value ?? {};
    await first.return?.(); // Simulate a broken connection.
    const stream = stepReader(node('*').watchRumors({ advanceTime: true, resumeToken }));
    expect((await stream.next()).event?.$case).toBe('subscribed');
    await networks.restartNodes({ nodes: n3, memory });
    if (later > 0) await networks.advance({ duration: toDuration(later) });
    await node('n1').sendMessage({ text: 'new' });
    expect(deliveries(await collect(stream, 3))).toEqual(['new at n1', 'new at n2', 'new at n3']);
  },
);

test.each(['up', 'down'])(
  'a resumed watch delivers messages that a node accepted since the watch started, if the node is %s',
  async (state) => {
    const { node, networks } = await startTestNetwork('line', 3, { engine: NetworkEngine.NETWORK_ENGINE_LOCAL });
    const n3 = { nodes: { names: ['n3'] } };
    await networks.crashNodes(n3);
    const first = node('*').watchRumors({})[Symbol.asyncIterator]();
    const { resumeToken = '' } = (await first.next()).value ?? {};
    await first.return?.(); // Simulate a broken connection.
    await networks.restartNodes({ ...n3, memory: NodeMemory.NODE_MEMORY_KEPT });
    await node('n1').sendMessage({ text: 'new' });
    await networks.awaitConverged({});
    if (state === 'down') await networks.crashNodes(n3);
    const stream = stepReader(node('*').watchRumors({ resumeToken }));
    expect((await stream.next()).event?.$case).toBe('subscribed');
    if (state === 'down') await networks.restartNodes({ ...n3, memory: NodeMemory.NODE_MEMORY_KEPT });
    expect(deliveries(await collect(stream, 3))).toEqual(['new at n1', 'new at n2', 'new at n3']);
  },
);

test('networks that are created in quick succession with the same name have distinct epoch numbers', async () => {
  const { node, networks } = await startTestServer();
  const keys = new Set<string>();
  for (const text of ['first', 'second', 'third']) {
    await networks.createNetwork({ name: 'x', ...networkRequest('line', 2, LOCAL) });
    await node('n1').sendMessage({ text });
    const [message] = (await node('n1').listMessages({})).messages;
    keys.add(`${message?.origin} ${message?.epoch} ${message?.id}`);
    await networks.deleteNetwork({ network: 'x' });
  }
  expect(keys.size).toBe(3);
});

test.each([NetworkEngine.NETWORK_ENGINE_EMULATED, NetworkEngine.NETWORK_ENGINE_LOCAL])(
  'watches deliver messages that reuse IDs after nodes lose their state (engine %s)',
  async (engine) => {
    const { address } = await startTestServer();
    const network = await Network.create(address, networkRequest('complete', 3, { engine }));
    onTestFinished(() => network.close());
    const publish = async (text: string): Promise<void> => {
      await network.node('n1').send(text);
      await network.awaitConverged();
    };
    const loseMemory = async (names: readonly string[]): Promise<void> => {
      await network.kill(names);
      await network.restart(names);
    };
    await publish('a');
    await publish('b');
    const [n2, all] = [await network.node('n2').subscribe(), await network.node('*').subscribe()];
    onTestFinished(() => void [n2, all].map((watch) => watch.return?.()));
    await loseMemory(['n1', 'n2', 'n3']);
    await publish('a');
    expect([await take(n2, 1), await take(all, 3)]).toEqual([['a'], ['a', 'a', 'a']]);
    const cut = await network.partition(['n3']);
    await network.node('n1').send('c'); // Message "d" will later reuse this ID.
    expect([await take(n2, 1), await take(all, 2)]).toEqual([['c'], ['c', 'c']]);
    await loseMemory(['n1', 'n2']);
    await network.heal([cut]);
    await network.awaitConverged();
    await publish('d');
    expect([await take(n2, 1), await take(all, 3)]).toEqual([['d'], ['d', 'd', 'd']]);
    await publish('e');
    await loseMemory(['n1', 'n2', 'n3']); // The nodes lose their state before the client reads the message.
    expect(await take(all, 3)).toEqual(['e', 'e', 'e']);
  },
);

/** Returns the texts of the next `count` messages. */
async function take(watch: AsyncIterator<NodeMessage, void>, count: number): Promise<string[]> {
  const texts: string[] = [];
  while (texts.length < count) {
    const { value } = await watch.next();
    if (value !== undefined) texts.push(value.text);
  }
  return texts;
}

test('messages without an ID do not start a new epoch', () => {
  const observers: NetworkObserver[] = [];
  const engine = {
    names: ['n1'],
    time: { isVirtual: true },
    observe: (observer: NetworkObserver) => observers.push(observer),
  };
  const epochs = new EpochTracker(engine as unknown as Engine, false);
  for (const id of [0, 0, 1]) observers[0]?.onAccepted?.(0, 0, 'n1', id, -1);
  expect(epochs.epochOf('n1', 1)).toBe(String(epochs.first));
});

test('an unresponsive node does not block a watch of all nodes, and its later messages are delivered', async () => {
  const { node, networks } = await startTestNetwork('line', 3, { engine: NetworkEngine.NETWORK_ENGINE_LOCAL });
  await node('n3').sendMessage({ text: 'old' });
  await networks.awaitConverged({});
  let unblock = (): void => {};
  const unblocked = new Promise<void>((resolve) => (unblock = resolve));
  const call: LocalNodeRoute['call'] = Reflect.get(LocalNodeRoute.prototype, 'call');
  let calls = 0;
  const hanging = vi.spyOn(LocalNodeRoute.prototype, 'call').mockImplementation(async function* (
    this: LocalNodeRoute,
    ...args
  ) {
    // The fourth call is the one to n3. It follows the calls to the pseudo-node `*`, n1 and n2.
    if (++calls === 4) await unblocked;
    yield* call.apply(this, args);
  });
  onTestFinished(() => hanging.mockRestore());
  const watch = stepReader(node('*').watchRumors({}));
  expect((await watch.next()).event?.$case).toBe('subscribed');
  await node('n3').sendMessage({ text: 'new' });
  unblock();
  expect(deliveries(await collect(watch, 3))).toEqual(['new at n1', 'new at n2', 'new at n3']);
});

test('the wildcard node name "*" cannot be used with SendMessage or with a resume token from another watch', async () => {
  const { node } = await startTestNetwork('ring', 3);
  for (const destination of ['', 'n2'])
    await expect(node('*').sendMessage({ text: 'a', destination })).rejects.toThrow(
      'SendMessage requires a single node; specify a node name (only WatchRumors accepts "*")',
    );
  await expect(read(node('*'), 1, { resumeToken: '12.x.y' })).rejects.toThrow(
    'invalid resume_token: the token was not returned by a watch of all nodes',
  );
});

/** Replaces a server with a new one on the same data directory. `meanwhile` runs between the two. */
async function restartServer(
  server: TestServer,
  dataDirectory: string,
  meanwhile: () => void = () => {},
): Promise<TestServer> {
  server.channel.close();
  await server.close();
  meanwhile();
  return startTestServer({ dataDirectory });
}

test('a restarted server restores the nodes, links, faults and messages of a local network', async () => {
  const dataDirectory = newDirectory();
  const first = await openTestServer({ dataDirectory });
  await first.networks.createNetwork({ name: 'virtual', ...networkRequest('ring', 3) });
  await first.networks.createNetwork({ name: 'board', ...networkRequest('ring', 4, LOCAL) });
  const board = (server: TestServer, name: string): NodeClient =>
    server.nodes({ 'peerster-node': name, 'peerster-network': 'board' });
  await first.networks.addNodes({ network: 'board', nodes: [{ name: 'new', neighbors: ['n1'] }] });
  await first.networks.removeNodes({ network: 'board', nodes: { names: ['n2'], all: false } });
  await first.networks.addFaults({ network: 'board', faults: [{ id: 'lossy', kind: { $case: 'loss', value: 0.25 } }] });
  await board(first, 'n1').sendMessage({ text: 'a' });
  const seen = await read(board(first, '*'), 4, { fromBeginning: true });
  await first.networks.crashNodes({ network: 'board', nodes: { names: ['n3'], all: false } });

  const second = await restartServer(first, dataDirectory);
  expect((await second.networks.listNetworks({})).networks.map(({ name }) => name)).toEqual(['board']);
  const network = await second.networks.getNetwork({ network: 'board' });
  expect(network.faults.map(({ id }) => id)).toEqual(['lossy']);
  expect(network.nodes.map(({ name, state }) => [name, state])).toEqual([
    ['n1', NodeState.NODE_STATE_UP],
    ['n3', NodeState.NODE_STATE_DOWN],
    ['n4', NodeState.NODE_STATE_UP],
    ['new', NodeState.NODE_STATE_UP],
  ]);
  expect(network.links.map(({ a, b }) => `${a} ${b}`)).toEqual(['n1 n4', 'n1 new', 'n3 n4']);
  const again = second.networks.addNodes({ network: 'board', nodes: [{ name: 'n2' }] });
  // The name stays reserved because other nodes may still have rumors from n2.
  await expect(again).rejects.toThrow('node name "n2" has already been used in this network');
  await board(second, 'new').sendMessage({ text: 'b' });
  const more = await read(board(second, '*'), 3, { resumeToken: seen.at(-1)?.resumeToken ?? '' });
  expect(deliveries(more)).toEqual(['b at n1', 'b at n4', 'b at new']);
  await second.networks.restartNodes({
    network: 'board',
    nodes: { names: ['n3'] },
    memory: NodeMemory.NODE_MEMORY_LOST,
  }); // The node still has its log on disk.
  expect(deliveries(await read(board(second, '*'), 1, { resumeToken: more.at(-1)?.resumeToken ?? '' }))).toEqual([
    'b at n3',
  ]);

  await second.networks.deleteNetwork({ network: 'board' });
  expect(readdirSync(dataDirectory)).toEqual(['.lock']);
});

test('no message crosses a partition or reaches a crashed node while a network is being restored', async () => {
  const dataDirectory = newDirectory();
  const first = await openTestServer({ dataDirectory });
  await first.networks.createNetwork({ name: 'board', ...networkRequest('complete', 4, LOCAL) });
  await first.networks.crashNodes({ nodes: { names: ['n4'] } });
  const selection = { groups: [{ names: ['n1', 'n2'] }, { names: ['n3', 'n4'] }] };
  await first.networks.addFaults({ faults: [{ kind: { $case: 'loss', value: 1 }, selection }] });
  await first.node('n1').sendMessage({ text: 'secret', minReplicas: 2 });
  const second = await restartServer(first, dataDirectory);
  await expect(second.networks.awaitConverged({ timeout: toDuration(50) })).rejects.toThrow('n3 is missing');
  await second.node('n1').sendMessage({ text: 'another' });
  // This proves that the nodes are gossiping again.
  await second.node('n2').awaitRumors({ versionVector: [{ origin: 'n1', lastId: 2 }] });
  expect((await second.node('n3').listMessages({})).messages).toEqual([]);
  await second.networks.restartNodes({ nodes: { names: ['n4'] }, memory: NodeMemory.NODE_MEMORY_LOST });
  expect((await second.node('n4').listMessages({})).messages).toEqual([]);
});

test('a saved network snapshot reflects expired faults, nodes added by a timeline, and nodes that have shut down', async () => {
  const dataDirectory = newDirectory();
  const first = await openTestServer({ dataDirectory });
  await first.networks.createNetwork({ name: 'board', ...networkRequest('ring', 4, LOCAL) });
  const n2 = { names: ['n2'], all: false };
  await first.networks.addFaults({
    faults: [
      { id: 'short', duration: toDuration(100), kind: { $case: 'loss', value: 1 } },
      { id: 'long', duration: toDuration(60_000), kind: { $case: 'loss', value: 0.1 } },
      { id: 'cut', selection: { groups: [n2, { names: [], all: true }] }, kind: { $case: 'linkFailure', value: {} } },
      { id: 'of the removed', selection: { senders: { names: ['n2*'] } }, kind: { $case: 'loss', value: 0.5 } },
    ],
  });
  await first.networks.removeNodes({ nodes: n2 });
  await first.networks.runTimeline({
    entries: [{ action: { $case: 'add', value: { name: 'new', neighbors: ['n1'] } } }],
  });
  await first.node('n4').shutdown({});
  const readSaved = () =>
    JSON.parse(readFileSync(join(dataDirectory, 'board', 'network.json'), 'utf8')) as NetworkSnapshot;
  await expect.poll(() => readSaved().faults.length).toBe(3);
  await expect.poll(() => readSaved().nodes.map(({ state }) => state)).toEqual(['up', 'removed', 'up', 'down', 'up']);

  const { networks } = await restartServer(first, dataDirectory, () => {
    writeFileSync(
      join(dataDirectory, 'board', 'network.json'),
      JSON.stringify({ ...readSaved(), savedAt: Date.now() - 70_000 }),
    );
  });
  const { faults, nodes } = await networks.getNetwork({ network: 'board' });
  expect(faults.map(({ id }) => id)).toEqual(['cut', 'of the removed']);
  // Healing expired faults must succeed, because a client may be retrying after a lost response.
  expect((await networks.healFaults({ ids: ['short', 'long'] })).ids).toEqual([]);
  expect(nodes.map(({ name, state }) => [name, state])).toEqual([
    ['n1', NodeState.NODE_STATE_UP],
    ['n3', NodeState.NODE_STATE_UP],
    ['n4', NodeState.NODE_STATE_DOWN],
    ['new', NodeState.NODE_STATE_UP],
  ]);
});

test('deleting a network cancels its creation, and its name can be reused once the deletion completes', async () => {
  const { networks } = await startTestServer({ dataDirectory: newDirectory() });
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
  expect((await networks.createNetwork({ name: 'board', openExisting: true })).network?.nodeCount).toBe(4);
  expect((await networks.createNetwork({ ...request, links: {} })).existed).toBe(true);
  await expect(
    networks.createNetwork({ ...request, seed: 8n, shape: { $case: 'topology', value: { name: 'line', nodes: 4 } } }),
  ).rejects.toThrow(
    'network "board" already exists with different values for: seed, topology; omit these options to open it',
  );
  const both = await Promise.all([1, 2, 3].map(() => networks.createNetwork({ ...request, name: 'other' })));
  expect(both.map(({ existed }) => existed).sort((a, b) => Number(a) - Number(b))).toEqual([false, true, true]);
});

test('CreateNetwork with open_existing warns if it creates an empty network or one that will not fully survive a server restart', async () => {
  const { networks } = await startTestServer({ dataDirectory: newDirectory() });
  const open = async (name: string, overrides: object) =>
    (await networks.createNetwork({ name, openExisting: true, ...networkRequest('ring', 4, overrides) })).notes;
  expect(await open('emulated', { storage: true })).toEqual([
    expect.stringContaining('this network and its data will be lost when the server stops'),
  ]);
  expect(await open('forgetful', { ...LOCAL, storage: false })).toEqual([
    expect.stringContaining('its messages will be lost'),
  ]);
  expect([await open('kept', LOCAL), await open('short', {})]).toEqual([[], []]);
  const openMisspelled = async () => (await networks.createNetwork({ name: 'bord', openExisting: true })).notes;
  expect([await openMisspelled(), await openMisspelled()]).toEqual([
    [expect.stringMatching('network "bord" did not exist')],
    [],
  ]);
});

test('the server reports a network that it cannot restore, reserves its name and preserves its directory', async () => {
  const dataDirectory = newDirectory();
  for (const name of ['board', 'net1']) {
    mkdirSync(join(dataDirectory, name));
    writeFileSync(join(dataDirectory, name, 'network.json'), '{');
  }
  const advice: string[] = [];
  const { networks } = await startTestServer({ dataDirectory, onNotice: (line) => advice.push(line) });
  const named = (name: string) =>
    expect.stringMatching(new RegExp(`cannot restore the network in .*${name}: cannot read .*network\\.json`));
  expect(advice).toEqual([named('board'), named('net1')]);
  expect((await networks.createNetwork(networkRequest('ring', 3, LOCAL))).network?.name).toBe('net2');
  await expect(openTestServer({ dataDirectory })).rejects.toThrow('is in use by another server');
  for (const engine of [LOCAL, {}])
    await expect(networks.createNetwork({ name: 'board', ...networkRequest('ring', 3, engine) })).rejects.toThrow(
      /cannot restore network "board": cannot read .*network\.json.* Its messages are in .*board; fix the problem and restart the server, or choose/,
    );
  await expect(networks.getNetwork({ network: 'board' })).rejects.toThrow('cannot restore network "board"');
  expect(readFileSync(join(dataDirectory, 'board', 'network.json'), 'utf8')).toBe('{');
});

test('a change to a network takes effect even if saving it fails, and is saved once the directory is writable again', async () => {
  const dataDirectory = newDirectory();
  const board = join(dataDirectory, 'board');
  const { networks } = await startTestServer({ dataDirectory });
  await networks.createNetwork({ name: 'board', ...networkRequest('ring', 3, LOCAL) });
  renameSync(board, `${board} elsewhere`);
  const faults: Fault[] = [Fault.fromPartial({ id: 'lossy', kind: { $case: 'loss', value: 0.25 } })];
  await expect(networks.addFaults({ faults })).rejects.toThrow('the change was applied');
  renameSync(`${board} elsewhere`, board);
  await expect.poll(() => readFileSync(join(board, 'network.json'), 'utf8')).toContain('lossy');
});

test('the server removes unfinished network directories and preserves unrelated directories', async () => {
  const dataDirectory = newDirectory();
  for (const name of ['thesis', 'board']) {
    mkdirSync(join(dataDirectory, name, 'nodes'), { recursive: true });
    writeFileSync(join(dataDirectory, name, 'nodes', 'results'), 'x');
  }
  writeFileSync(join(dataDirectory, 'board', 'unfinished'), '');
  const { networks } = await startTestServer({ dataDirectory });
  expect(readdirSync(dataDirectory)).toEqual(['.lock', 'thesis']);
  await expect(networks.createNetwork({ name: 'thesis', ...networkRequest('ring', 3, LOCAL) })).rejects.toThrow(
    'does not contain a network',
  );
  expect(readdirSync(join(dataDirectory, 'thesis', 'nodes'))).toEqual(['results']);
});
