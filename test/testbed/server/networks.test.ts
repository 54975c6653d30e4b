// Tests the creation and lifecycle of networks on the network server.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { NetworkEventKind, NewNode, NodeMemory } from '../../../src/gen/peerster/v1alpha/network.js';
import { EMPTY_SCENARIO } from '../../../src/testbed/scenario/scenario.js';
import { writeUploadedStrategies } from '../../../src/testbed/server/uploaded-strategies.js';
import { callError } from '../../api/test-server.js';
import { ROOT } from '../../architecture/sources.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { networkRequest, startTestNetwork, startTestServer } from './test-server.js';

test('CreateNetwork accepts an edge list with per-node settings and additional nodes', { tags: ['slow'] }, async () => {
  const { networks, node } = await startTestServer();
  const links = [
    { a: 'alice', b: 'bob' },
    { a: 'bob', b: 'carol' },
  ];
  const nodes = [
    { name: 'bob', settings: { antiEntropy: 0 } },
    { name: 'dave', neighbors: ['alice', 'carol'] },
  ];
  await networks.createNetwork({ shape: { $case: 'edges', value: { links } }, nodes });
  const described = await networks.getNetwork({});
  expect(described.nodes.map((each) => [each.name, each.linkCount])).toEqual([
    ['alice', 2],
    ['bob', 2],
    ['carol', 2],
    ['dave', 2],
  ]);
  expect((await node('bob').getNode({})).node?.settings).toContainEqual({ name: 'antiEntropy', value: 0, unit: 'ms' });
});

test('CreateNetwork links a node of the topology to its neighbors, and rejects a second entry for the node', async () => {
  const { networks } = await startTestServer();
  const twice = networkRequest('line', 3, { nodes: ['n1', 'n1'].map((name) => NewNode.fromPartial({ name })) });
  expect(await callError(networks.createNetwork(twice))).toMatchObject({ reason: 'NAME_IN_USE' });
  const nodes = [NewNode.fromPartial({ name: 'n1', neighbors: ['n2', 'n3'] })];
  await networks.createNetwork(networkRequest('line', 3, { nodes }));
  expect((await networks.listLinks({})).links.map(({ a, b }) => `${a}-${b}`)).toEqual(['n1-n2', 'n1-n3', 'n2-n3']);
});

test('CreateNetwork accepts GraphML and rejects malformed XML', async () => {
  const { networks } = await startTestServer();
  const graphml = `<graphml xmlns="http://graphml.graphdrawing.org/xmlns"><graph edgedefault="undirected">
    <node id="x"/><node id="y"/><edge source="x" target="y"/></graph></graphml>`;
  await networks.createNetwork({ shape: { $case: 'graphml', value: graphml } });
  expect((await networks.getNetwork({})).links).toEqual([{ a: 'x', b: 'y' }]);
  expect(await callError(networks.createNetwork({ shape: { $case: 'graphml', value: '<graph' } }))).toMatchObject({
    reason: 'INVALID_REQUEST',
  });
});

test('a temporary network is unlisted and is deleted after a period without calls', async () => {
  const { networks } = await startTestServer();
  vi.useFakeTimers({ toFake: ['setInterval', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  await networks.createNetwork(networkRequest('ring', 5, { name: 'mine', temporary: true }));
  expect((await networks.listNetworks({})).networks).toEqual([]);
  expect((await callError(networks.getNetwork({}))).message).toContain('no network exists yet');
  await networks.createNetwork(networkRequest('line', 2, { name: 'lab' }));
  expect((await networks.getNetwork({})).network?.name).toBe('lab');

  vi.advanceTimersByTime(100_000);
  expect((await networks.listNetworks({ network: 'mine' })).networks).toMatchObject([{ name: 'mine', nodeCount: 5 }]);
  vi.advanceTimersByTime(100_000);
  expect((await networks.getNetwork({ network: 'mine' })).nodes).toHaveLength(5);
  vi.advanceTimersByTime(140_000);
  expect((await callError(networks.getNetwork({ network: 'mine' }))).message).toContain('unknown network "mine"');
  expect((await networks.getNetwork({})).nodes).toHaveLength(2);
});

test('the timeline of a network file runs as virtual time advances', async () => {
  const { networks, node } = await startTestServer();
  const file = [
    'nodes: 5',
    'topology: ring',
    'warmUp: 1 s',
    'timeline:',
    '  - at: 2 s',
    '    publish: { from: n2, text: planned }',
    '',
  ].join('\n');
  const { network: made } = await networks.createNetwork({
    name: 'scenario',
    seed: 5n,
    shape: { $case: 'networkFile', value: file },
  });
  expect(made).toMatchObject({ name: 'scenario', seed: 5n, nodeCount: 5 });
  await networks.advance({ duration: toDuration(2_900) });
  expect((await networks.getNetwork({})).network?.scheduledActionCount).toBe(1);
  expect((await node('n2').listMessages({})).messages).toEqual([]);
  await networks.advance({ duration: toDuration(200) });
  expect((await node('n2').listMessages({})).messages).toMatchObject([{ text: 'planned' }]);
  const bad = { shape: { $case: 'networkFile' as const, value: 'nodes: 5\ntopology: rnig\n' } };
  expect((await callError(networks.createNetwork(bad))).message).toMatch(/^file:\d+:\d+: unknown topology "rnig"/);
});

test('ListNodes and ListLinks paginate a large network', { tags: ['slow'] }, async () => {
  const { networks } = await startTestNetwork('star', 2_500);
  const first = await networks.listNodes({ pageSize: 2_000 });
  const rest = await networks.listNodes({ pageSize: 2_000, pageToken: first.nextPageToken });
  expect([first.nodes.length, rest.nodes.length, rest.nextPageToken]).toEqual([2_000, 500, '']);
  const links = await networks.listLinks({});
  const others = await networks.listLinks({ pageSize: 10_000, pageToken: links.nextPageToken });
  expect([links.links.length, others.links.length, others.nextPageToken]).toEqual([1_000, 1_499, '']);
  expect((await networks.getNetwork({})).nodes).toHaveLength(1_000);
});

test('nodes can be crashed, restarted with or without state, paused, resumed, added and removed', async () => {
  const { networks, node } = await startTestNetwork('ring', 5);
  await node('n1').sendMessage({ text: 'hello' });
  await networks.awaitConverged({});
  expect(await networks.crashNodes({ nodes: { names: ['n2..n3'] } })).toEqual({ names: ['n2', 'n3'] });
  expect(await networks.crashNodes({ nodes: { names: ['n3..n4'] } }), 'n3 is already down').toEqual({
    names: ['n4'],
  });
  expect(await callError(networks.pauseNodes({ nodes: { names: ['n3'] } }))).toMatchObject({
    reason: 'INVALID_STATE',
    message: 'cannot pause n3 because it is down; restart it first',
  });
  const others = { names: ['n1', 'n5'] };
  for (const method of ['pauseNodes', 'resumeNodes'] as const)
    expect(await networks[method]({ nodes: { all: true } }), 'only nodes in a compatible state').toEqual(others);
  for (let time = 0; time < 2; time++)
    await networks.restartNodes({ nodes: { names: ['n4'] }, memory: NodeMemory.NODE_MEMORY_KEPT });
  await networks.restartNodes({ nodes: { names: ['n2'] }, memory: NodeMemory.NODE_MEMORY_KEPT });
  await networks.restartNodes({ nodes: { names: ['n3'] }, memory: NodeMemory.NODE_MEMORY_LOST });
  const messageCount = async (name: string) => (await node(name).listMessages({})).messages.length;
  expect([await messageCount('n2'), await messageCount('n3')]).toEqual([1, 0]);
  await networks.awaitConverged({ timeout: toDuration(60_000) });
  expect(await messageCount('n3')).toBe(1);
  expect(
    (await networks.addNodes({ nodes: [{ neighbors: ['n1', 'late'] }, { name: 'late' }] })).nodes.map(
      ({ name }) => name,
    ),
  ).toEqual(['n6', 'late']);
  for (let time = 0; time < 2; time++) await networks.removeNodes({ nodes: { names: ['n5'] } });
  expect(await callError(node('n5').getNode({}))).toMatchObject({
    reason: 'UNKNOWN_NODE',
    message: 'n5 has been removed from the network',
  });
  expect(await callError(networks.addNodes({ nodes: [{ name: 'n5' }] }))).toMatchObject({ reason: 'NAME_IN_USE' });
  await networks.awaitConverged({ timeout: toDuration(60_000) });
  expect(await messageCount('late')).toBe(1);
});

test('a request for a number of random nodes picks only nodes whose state allows the command', async () => {
  const { networks } = await startTestNetwork('ring', 3);
  const crashed = [];
  for (let time = 0; time < 3; time++)
    crashed.push(...(await networks.crashNodes({ nodes: { all: true, count: 1 } })).names);
  expect(crashed.sort()).toEqual(['n1', 'n2', 'n3']);
  expect((await callError(networks.crashNodes({ nodes: { all: true, count: 1 } }))).reason).toBe('INVALID_REQUEST');
});

test('RemoveNodes ignores names of nodes that have already been removed', async () => {
  const { networks } = await startTestNetwork('ring', 3);
  await networks.removeNodes({ nodes: { names: ['n1..n2'] } });
  expect(await networks.removeNodes({ nodes: { names: ['n1..n2'] } }), 'second RemoveNodes call').toEqual({
    names: [],
  });
  expect(await networks.removeNodes({ nodes: { all: true } })).toEqual({ names: ['n3'] });
});

test('AddLinks and RemoveLinks update the topology', async () => {
  const { networks } = await startTestNetwork('line', 3);
  await networks.addLinks({ links: [{ a: 'n1', b: 'n3' }] });
  await networks.removeLinks({ links: [{ a: 'n2', b: 'n1' }] });
  expect((await networks.listLinks({})).links).toEqual([
    { a: 'n1', b: 'n3' },
    { a: 'n2', b: 'n3' },
  ]);
});

test('AddNodes answers a retry with the first response, and refuses its request ID for other nodes', async () => {
  const { networks } = await startTestNetwork('ring', 3);
  const request = { nodes: [{ neighbors: ['n1'] }], requestId: 'once' };
  const [first, retry] = await Promise.all([networks.addNodes(request), networks.addNodes(request)]);
  expect(retry).toEqual(first);
  expect(await callError(networks.addNodes({ ...request, nodes: [{}] }))).toMatchObject({
    reason: 'REQUEST_ID_REUSED',
  });
  expect((await networks.listNodes({})).nodes).toHaveLength(4);
});

test('adding an existing link has no effect', async () => {
  const { networks } = await startTestNetwork('ring', 3);
  await networks.addLinks({ links: [{ a: 'n2', b: 'n1' }] });
  await networks.addNodes({ nodes: [{ neighbors: ['n1', 'n1'] }] });
  expect((await networks.listLinks({})).links).toHaveLength(4);
});

test('RunUntil stops at a delivery, an event, convergence or the timeout', async () => {
  const { networks, node } = await startTestNetwork('line', 6, { links: { delay: delayed(10, 10), loss: 0 } });
  await networks.advance({ duration: toDuration(1_000) });
  await node('n1').sendMessage({ text: 'hello' });
  const versionVector = [{ origin: 'n1', lastId: 1 }];
  const atThird = await networks.runUntil({
    condition: { $case: 'delivered', value: { nodes: { names: ['n3'] }, versionVector } },
  });
  expect(atThird).toEqual({ conditionMet: true, time: toDuration(1_020) });
  const accepted = { filter: { nodes: ['n5'], kinds: [NetworkEventKind.NETWORK_EVENT_KIND_ACCEPTED] } };
  expect(await networks.runUntil({ condition: { $case: 'event', value: accepted } })).toEqual({
    conditionMet: true,
    time: toDuration(1_040),
  });
  const never = { $case: 'delivered' as const, value: { versionVector: [{ origin: 'n1', lastId: 2 }] } };
  expect(await networks.runUntil({ condition: never, timeout: toDuration(100) })).toEqual({
    conditionMet: false,
    time: toDuration(1_140),
  });
  expect(await networks.runUntil({ condition: { $case: 'converged', value: {} } })).toEqual({
    conditionMet: true,
    time: toDuration(1_140),
  });
  expect(await networks.runUntil({ timeout: toDuration(60) })).toEqual({
    conditionMet: false,
    time: toDuration(1_200),
  });
});

test('a restart in RunTimeline loses the memory of the node by default', async () => {
  const { networks } = await startTestServer();
  const file = 'nodes: 1\ntopology: line\nwarmUp: 0\nworkload: { from: n1, once: 0 }\nassert: noneLost';
  await networks.createNetwork({ shape: { $case: 'networkFile', value: file } });
  const nodes = { names: ['n1'] };
  await networks.runTimeline({
    entries: [
      { at: toDuration(2_000), action: { $case: 'crash', value: nodes } },
      { at: toDuration(3_000), action: { $case: 'restart', value: { nodes } } },
    ],
  });
  await networks.advance({ duration: toDuration(4_000) });
  expect(inspect(await networks.getReport({}), { depth: null })).toContain('n1 lost messages in a restart');
});

test('RunUntil checks a node again if it had the rumors but has since lost its state', async () => {
  const { networks } = await startTestServer();
  const steps = [
    '{ at: 0 s, publish: { from: n1, text: x } }',
    '{ at: 500 ms, crash: n1 }',
    '{ at: 600 ms, restart: n1, memory: lost }',
  ];
  const file = [
    'nodes: 2',
    'topology: line',
    'warmUp: 0 s',
    'links: { delay: 1 s }',
    'timeline:',
    ...steps.map((step) => `  - ${step}`),
  ];
  await networks.createNetwork({ shape: { $case: 'networkFile', value: file.join('\n') } });
  const condition = { $case: 'delivered' as const, value: { versionVector: [{ origin: 'n1', lastId: 1 }] } };
  expect(await networks.runUntil({ condition, timeout: toDuration(1_500) })).toMatchObject({ conditionMet: false });
  expect(await networks.runUntil({ condition })).toMatchObject({ conditionMet: true });
});

test('virtual time advances automatically after SetSpeed', async () => {
  const { networks } = await startTestNetwork('line', 2);
  await networks.setSpeed({ speed: 1_000 });
  await expect.poll(async () => Number((await networks.getNetwork({})).network?.time?.seconds)).toBeGreaterThan(2);
  expect((await networks.getNetwork({})).network?.speed).toBe(1_000);
});

test('a waiting call fails with CLOSED when its network is deleted, and stops waiting when it is canceled', async () => {
  const { networks, node, internalErrors } = await startTestNetwork('line', 2);
  const leaving = new AbortController();
  await networks.setSpeed({ speed: 1 });
  const left = networks.advance({ duration: toDuration(3_600_000) }, { signal: leaving.signal });
  const waiting = callError(networks.advance({ duration: toDuration(3_600_000) }));
  const atNode = callError(node('n1').awaitRumors({ versionVector: [{ origin: 'x', lastId: 1 }] }));
  await networks.getNetwork({});
  leaving.abort();
  await expect(left).rejects.toThrow('aborted');
  await networks.deleteNetwork({});
  expect([(await waiting).reason, (await atNode).reason]).toEqual(['CLOSED', 'CLOSED']);
  expect(internalErrors).toEqual([]);
});

test('a network file can refer only to files that are included in the request', async () => {
  const { networks } = await startTestServer();
  const shape = { $case: 'networkFile' as const, value: 'topology: { file: graphs/edges.txt }\n' };
  const edges = new TextEncoder().encode('x1 x2\nx2 x3\n');
  expect((await networks.createNetwork({ shape, files: { 'graphs/edges.txt': edges } })).network).toMatchObject({
    nodeCount: 3,
    linkCount: 2n,
  });
  const advice =
    'file:1:19: graphs/edges.txt: the request does not include this file; add its content to "files" under the same name';
  for (const files of [{}, { 'edges.txt': edges }])
    expect(await callError(networks.createNetwork({ shape, files }))).toMatchObject({
      reason: 'INVALID_REQUEST',
      message: advice,
    });
  const inherited = { $case: 'networkFile' as const, value: 'topology: { file: constructor }\n' };
  expect(await callError(networks.createNetwork({ shape: inherited }))).toMatchObject({
    message: expect.stringContaining('add its content'),
  });
});

function delayed(min: number, max: number) {
  return { distribution: { $case: 'uniform' as const, value: { min: toDuration(min), max: toDuration(max) } } };
}

/** A node count large enough that other calls arrive while the network is still being created. */
const LARGE_NODE_COUNT = 60_000;

test('the server handles other calls while creating a large network, and DeleteNetwork cancels the creation', {
  tags: ['slow'],
}, async () => {
  const { networks } = await startTestServer();
  const creating = callError(networks.createNetwork(networkRequest('regular:4', LARGE_NODE_COUNT, { name: 'large' })));
  expect(await callError(networks.getNetwork({ network: 'large' }))).toMatchObject({
    reason: 'INVALID_STATE',
    message: 'network "large" is still being created; wait for CreateNetwork to finish',
  });
  expect(await callError(networks.createNetwork(networkRequest('ring', 3, { name: 'large' })))).toMatchObject({
    reason: 'NAME_IN_USE',
  });
  await networks.createNetwork(networkRequest('ring', 3, { name: 'small' }));
  expect((await networks.listNetworks({})).networks.map(({ name }) => name)).toEqual(['small']);
  await networks.deleteNetwork({ network: 'large' });
  expect(await creating).toMatchObject({
    reason: 'CLOSED',
    message: 'network "large" was deleted while it was being created',
  });
  expect((await networks.listNetworks({})).networks.map(({ name }) => name)).toEqual(['small']);
  await networks.createNetwork(networkRequest('ring', 3, { name: 'large' }));
});

test('canceling CreateNetwork aborts the creation of the network', { tags: ['slow'] }, async () => {
  const { networks } = await startTestServer();
  const caller = new AbortController();
  const creating = networks
    .createNetwork(networkRequest('regular:4', LARGE_NODE_COUNT, { name: 'large' }), { signal: caller.signal })
    .catch(() => 'left');
  expect(await callError(networks.getNetwork({ network: 'large' }))).toMatchObject({ reason: 'INVALID_STATE' });
  caller.abort();
  expect(await creating).toBe('left');
  const isGone = async () => (await callError(networks.getNetwork({ network: 'large' }))).reason === 'UNKNOWN_NETWORK';
  while (!(await isGone()));
});

test('closing the server aborts the creation of a network', async () => {
  const { networks, close } = await startTestServer();
  const creating = networks
    .createNetwork(networkRequest('regular:4', LARGE_NODE_COUNT, { name: 'large' }))
    .catch(() => 'ended');
  expect(await callError(networks.getNetwork({ network: 'large' }))).toMatchObject({ reason: 'INVALID_STATE' });
  await close();
  expect(await creating).toBe('ended');
});

const fileRequest = (more: string) => ({
  shape: { $case: 'networkFile' as const, value: `nodes: 4\ntopology: ring\n${more}` },
});

test.each([
  ['that is the default', networkRequest('ring', 4), 'tree'],
  ['from the request', networkRequest('ring', 4, { strategy: 'mongering' }), 'mongering'],
  ['from the network file', fileRequest('strategy: mongering'), 'mongering'],
  ['from the request over the network file', { ...fileRequest('strategy: mongering'), strategy: 'simple' }, 'simple'],
])('CreateNetwork selects the dissemination strategy %s', async (_how, request, strategy) => {
  const { networks } = await startTestServer();
  expect((await networks.createNetwork(request)).network?.strategy).toBe(strategy);
});

test("initial and added nodes can override the network's strategy", async () => {
  const { networks, node } = await startTestServer();
  await networks.createNetwork({
    ...networkRequest('ring', 3),
    strategy: 'tree',
    nodes: [{ name: 'n2', strategy: 'simple' }],
  });
  await networks.addNodes({ nodes: [{ name: 'late', strategy: 'simple' }, { name: 'usual' }] });
  const strategies = await Promise.all(
    ['n1', 'n2', 'late', 'usual'].map(async (name) => (await node(name).getNode({})).node?.strategy),
  );
  expect(strategies).toEqual(['tree', 'simple', 'simple', 'tree']);
});

test('AddNodes adds no node if the name or the mode of a later node is invalid', async () => {
  const { networks } = await startTestNetwork('line', 2);
  for (const invalid of [{ name: '*' }, { name: 'x'.repeat(250) }, { strategy: 'simple' }]) {
    await callError(networks.addNodes({ nodes: [{ name: 'valid' }, invalid] }));
    expect((await networks.getNetwork({})).network?.nodeCount).toBe(2);
  }
});

test('a timeline cannot add a node without extensions outside the course mode', async () => {
  const { networks } = await startTestNetwork('line', 2);
  const value = { name: 'late', settings: { extensions: 0 } };
  await networks.runTimeline({ entries: [{ action: { $case: 'add', value } }] });
  expect((await networks.getNetwork({})).network?.failure).toContain('requires the course mode');
});

test("AddNodes rejects a setting that does not apply to the node's strategy", async () => {
  const { networks } = await startTestNetwork('ring', 3);
  const refused = await callError(networks.addNodes({ nodes: [{ name: 'late', settings: { fanOut: 2 } }] }));
  expect(refused).toMatchObject({
    reason: 'INVALID_SETTING',
    message: expect.stringContaining('add strategy: mongering'),
  });
  await networks.addNodes({ nodes: [{ name: 'late', settings: { fanOut: 2 }, strategy: 'mongering' }] });
});

test.each([
  ['in a request', networkRequest('ring', 3, { strategy: './my-strategy.ts' })],
  [
    'for one node in a request',
    { ...networkRequest('ring', 3), nodes: [{ name: 'n1', strategy: './my-strategy.ts' }] },
  ],
  ['in a network file', fileRequest('strategy: ./my-strategy.ts')],
  ['for some nodes in a network file', fileRequest('overrides: {nodes: n1, strategy: ./my-strategy.ts}')],
])('by default, the server rejects a custom strategy %s', async (_whose, request) => {
  const { networks } = await startTestServer();
  expect(await callError(networks.createNetwork(request))).toMatchObject({
    reason: 'UNSUPPORTED',
    message: expect.stringMatching(
      /cannot run custom strategy .*my-strategy\.ts: .* run a network file with "peerster network run"/,
    ),
  });
  expect((await networks.listNetworks({})).networks).toEqual([]);
});

const { path: directory } = makeTestDirectory();
const FILE = 'nodes: 6\ntopology: ring\nsettings: { antiEntropy: 0 }\nstrategy: ../strategies/flood.ts\n';
const FLOOD = readFileSync(join(ROOT, 'examples/strategies/flood.ts'));
const request = { shape: { $case: 'networkFile' as const, value: FILE }, files: { '../strategies/flood.ts': FLOOD } };

test('an uploaded strategy disseminates messages, and its files are deleted with the network', {
  tags: ['slow'],
}, async () => {
  vi.stubEnv('TMPDIR', directory);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { networks, node } = await startTestServer({ programs: { allowsPrograms: false, allowsStrategies: true } });
  expect((await networks.createNetwork(request)).network?.strategy).toBe('../strategies/flood.ts');
  await node('n1').sendMessage({ text: 'hi' });
  await networks.runUntil({ condition: { $case: 'converged', value: {} } });
  expect((await node('n4').listMessages({})).messages.map(({ text }) => text)).toEqual(['hi']);
  expect(await callError(networks.createNetwork({ ...request, name: 'second', files: {} }))).toMatchObject({
    reason: 'INVALID_REQUEST',
    message:
      'the request does not include strategy ../strategies/flood.ts; add its content to "files" under the same name',
  });
  const sent = () => readdirSync(directory).filter((name) => name.startsWith('peerster-sent-'));
  expect(sent()).toHaveLength(1);
  await networks.deleteNetwork({});
  expect(sent()).toEqual([]);
});

test('the Explain RPC lists only the lost rumor as missing, not later rumors, if the strategy accepts rumors in any order', async () => {
  const { networks, node } = await startTestServer({ programs: { allowsPrograms: false, allowsStrategies: true } });
  const files = { '../strategies/flood.ts': Buffer.from(`export const order = 'any';\n${FLOOD.toString()}`) };
  await networks.createNetwork({
    shape: { $case: 'networkFile', value: FILE.replace('6', '2').replace('ring', 'line') },
    files,
  });
  await networks.addFaults({ faults: [{ kind: { $case: 'loss', value: 1 }, duration: toDuration(100) }] });
  for (const text of ['lost', 'early']) {
    await node('n1').sendMessage({ text });
    await networks.advance({ duration: toDuration(200) });
  }
  expect((await networks.explain({})).description).toBe(
    'n2 is missing rumor 1 from n1: neighbor n1 has the rumor, but anti-entropy is disabled',
  );
  const explain = async (id: number) =>
    (await networks.explain({ rumor: { origin: 'n1', id, node: 'n2' } })).description;
  expect([await explain(2), await explain(3)]).toEqual([
    'n2 has rumor 2 from n1',
    'no running node has rumor 3 from n1; the highest known ID is 2',
  ]);
});

test('uploaded files cannot escape their temporary directory, and are deleted on cleanup', () => {
  const text = new TextEncoder().encode('1');
  const files = { 'a/../../../strategy.ts': text, '../../../../other.ts': text, '/etc/peerster': text };
  const { scenario, remove } = writeUploadedStrategies(
    { ...EMPTY_SCENARIO, strategy: 'a/../../../strategy.ts?k=1' },
    files,
  );
  expect(scenario.strategy).toMatch(/peerster-sent-\w+\/.*strategy\.ts\?k=1$/);
  const path = (scenario.strategy as string).slice(0, -'?k=1'.length);
  expect([existsSync(path), existsSync('/etc/peerster')]).toEqual([true, false]);
  remove();
  expect(existsSync(path)).toBe(false);
});
