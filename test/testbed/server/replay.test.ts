// Tests that replaying the commands of a hosted network reproduces the original run.

import { type ClientError, Status } from 'nice-grpc';
import { expect, onTestFailed, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { Random } from '../../../src/core/protocol/random.js';
import {
  type CreateNetworkRequest,
  type DeepPartial,
  type Fault,
  NetworkEngine,
  NodeMemory,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { callError } from '../../api/test-server.js';
import { replayHint, seeds } from '../../support/seeds.js';
import {
  externalLineRequest,
  networkRequest,
  STDIO_NODE,
  startTestNetwork,
  startTestServer,
  type TestServer,
} from './test-server.js';

/** A network file whose workload and timeline often coincide with the times of the random commands below. */
const FILE = `nodes: 8
topology: regular:4
links: { delay: 10-40 ms, loss: 0.1 }
warmUp: 100 ms
workload: [{ every: 100 ms, until: 5 s }, { poisson: 0.5 ms, start: 290 ms, until: 310 ms }]
timeline:
  - { at: 300 ms, crash: n3 }
  - { at: 400 ms, loss: 0.3, for: 300 ms }
`;

const DELAYS = ['10-40 ms', '0', '0.3-1.7 ms'];

/** Issues or schedules a random command. Many commands are invalid in the network's state and are rejected. */
function command({ networks, node }: TestServer, random: Random): Promise<unknown> {
  const pick = <T>(...all: T[]): T => all[random.below(all.length)] as T;
  const [a, b] = [pick('n1', 'n2', 'n3', 'late'), pick('n4', 'n5', 'n6')];
  const nodes = pick({ names: [a] }, { names: ['n1..n4'] }, { names: ['l*'] }, { all: true, count: 2 });
  const time = () => toDuration(pick(0, 100, 100, 200));
  const kind = pick<DeepPartial<Fault['kind']>>({ $case: 'linkFailure', value: {} }, { $case: 'loss', value: 0.5 });
  const fault = {
    id: pick('', '', 'named'),
    selection: { senders: nodes },
    kind,
    duration: pick(undefined, toDuration(100)),
  };
  const restart = { nodes, memory: pick(NodeMemory.NODE_MEMORY_KEPT, NodeMemory.NODE_MEMORY_LOST) };
  const added = {
    name: pick('late', 'later'),
    neighbors: [b],
    strategy: pick('', 'mongering'),
    settings: pick({}, { fanOut: 2 }),
  };
  const plan =
    (...commands: [string, unknown][]) =>
    () =>
      networks.runTimeline({
        entries: commands.map(([$case, value]) => ({ at: time(), action: { $case, value } as never })),
      });
  return pick<() => Promise<unknown>>(
    ...[1, 2, 3, 4].map(() => () => networks.advance({ duration: time() })),
    () => node(a).sendMessage({ text: 'now', requestId: pick('', 'once') }),
    () => node(a).batchSendMessages({ texts: ['one', 'two', 'three'], requestId: pick('', 'batch') }),
    () => networks[pick('crashNodes', 'pauseNodes', 'resumeNodes')]({ nodes }),
    () => networks.restartNodes(restart),
    () => networks.addFaults({ faults: [fault] }),
    () => networks.healFaults({}),
    () => node(b).awaitRumors({ versionVector: [{ origin: a, lastId: 1 + random.below(4) }], timeout: time() }),
    () => node(a).listMessages({}),
    () => networks.awaitConverged({ timeout: toDuration(150) }),
    () => networks.addNodes({ nodes: [added] }),
    () => networks.removeNodes({ nodes: { names: ['late'] } }),
    () => networks[pick('addLinks', 'removeLinks')]({ links: [{ a, b }] }),
    plan(['fault', fault], pick(['fault', fault], ['heal', {}], ['publish', { node: b, text: 'planned' }])),
    plan(pick(['crash', nodes], ['restart', restart], ['add', added])),
  )().catch((error: ClientError) => {
    if ([Status.INTERNAL, Status.UNKNOWN, undefined].includes(error.code)) throw error;
  });
}

/** Replaces the server's only network with its replay, and asserts that the run is identical. */
async function expectReplayMatches(networks: TestServer['networks'], failure = ''): Promise<void> {
  const { replay, omitted } = await networks.getReplay({});
  expect(omitted).toEqual([]);
  await networks.deleteNetwork({});
  await networks.createNetwork(replay?.network ?? {});
  await networks.runTimeline({ entries: replay?.actions ?? [], deferValidation: true });
  await networks.advance({ duration: replay?.endTime });
  expect((await networks.getNetwork({})).network?.failure).toBe(failure);
  expect((await networks.getReport({})).digest).toBe(replay?.digest);
  expect(replay?.digest).toMatch(/^[0-9a-f]{64}$/);
  expect((await networks.getReplay({})).replay).toEqual(replay);
}

test.each(seeds(12).flatMap((seed) => [[seed, false] as const, [seed, true] as const]))(
  'replaying random commands reproduces the same run (seed %i, course: %s)',
  { tags: ['slow'] },
  async (seed, course) => {
    onTestFailed(() => console.error(replayHint(seed)));
    const [server, random] = [await startTestServer(), new Random(seed)];
    const file = FILE.replace('10-40 ms', DELAYS[seed % 3] as string) + (seed % 4 === 0 ? 'storage: {}' : '');
    await server.networks.createNetwork({
      shape: { $case: 'networkFile', value: file },
      course,
      strategy: 'tree',
      seed: BigInt(seed),
      digest: true,
    });
    for (let count = 0; count < 50; count++) await command(server, random);
    expect((await server.networks.getReplay({})).replay?.actions.length).toBeGreaterThan(2);
    await expectReplayMatches(server.networks, (await server.networks.getNetwork({})).network?.failure);
  },
);

test.each([
  ['without storage', ''],
  ['whose disks lose unsynced bytes', 'storage: { powerLoss: 1, bitFlips: 1 }'],
])('a replay reproduces request IDs and retries on nodes %s', { tags: ['slow'] }, async (_name, storage) => {
  const { networks, node } = await startTestServer();
  const file = `nodes: 3\ntopology: line\nlinks: { delay: 10 ms }\n${storage}`;
  await networks.createNetwork({ shape: { $case: 'networkFile', value: file }, seed: 1n, digest: true });
  const texts = Array.from({ length: 12 }, (_, at) => `part ${at}`);
  for (const requestId of ['a', 'a', 'b', 'c']) {
    await node('n1').sendMessage({ text: 'hello', requestId });
    await node('n2').batchSendMessages({ texts, requestId });
    await networks.advance({ duration: toDuration(50) });
    await networks.restartNodes({ nodes: { names: ['n1', 'n2'] }, memory: NodeMemory.NODE_MEMORY_LOST });
    await networks.advance({ duration: toDuration(2_000) });
  }
  await expectReplayMatches(networks);
});

test('a replay fills a disk with the same records of requests as the original run', { tags: ['slow'] }, async () => {
  const { networks, node } = await startTestServer();
  const file = 'nodes: 2\ntopology: line\nlinks: { delay: 10 ms }\nstorage: { capacity: 4 KiB }';
  await networks.createNetwork({ shape: { $case: 'networkFile', value: file }, seed: 1n, digest: true });
  const isFull = async () => (await node('n1').getNode({})).node?.storage?.full;
  for (let count = 0; count < 50 && !(await isFull()); count++) {
    const request = { text: 'a', requestId: String(count).padEnd(128), timeout: toDuration(100) };
    await node('n1')
      .sendMessage(request)
      .catch(() => {});
  }
  await networks.advance({ duration: toDuration(1_000) });
  await expectReplayMatches(networks);
  expect(await isFull()).toBe(true);
});

test('a timeline refuses a recorded request outside a replay, and a replay refuses an invalid request', async () => {
  const { networks } = await startTestNetwork('line', 2);
  const run = async (fields: object, deferValidation: boolean) => {
    const value = { node: 'n1', text: 'a', request: { requestId: 'once', count: 1, ...fields } };
    return callError(networks.runTimeline({ entries: [{ action: { $case: 'publish', value } }], deferValidation }));
  };
  expect(await run({}, false)).toMatchObject({ reason: 'INVALID_REQUEST' });
  for (const fields of [{ requestId: '' }, { requestId: 'x'.repeat(1_000) }, { index: 1 }, { index: -1 }])
    expect(await run(fields, true)).toMatchObject({ reason: 'INVALID_REQUEST' });
});

test('the limit on the ID of a recorded request counts characters', async () => {
  const { networks } = await startTestNetwork('line', 2);
  const value = { node: 'n1', text: 'a', request: { requestId: '😀'.repeat(128), count: 1 } };
  await networks.runTimeline({ entries: [{ action: { $case: 'publish', value } }], deferValidation: true });
  await networks.advance({ duration: toDuration(1_000) });
  expect((await networks.listRumors({})).rumors).toHaveLength(1);
});

test.each([0, 0.3, 1])('a replay reproduces the wait of a restarted publisher at a loss rate of %d', async (loss) => {
  const { networks, node } = await startTestNetwork('ring', 4, { digest: true, defaultJitter: true });
  await node('n1').sendMessage({ text: 'before' });
  await networks.awaitConverged({});
  await networks.addFaults({ faults: [{ kind: { $case: 'loss', value: loss } }] });
  await networks.restartNodes({ nodes: { names: ['n1'] }, memory: NodeMemory.NODE_MEMORY_LOST });
  await node('n1').batchSendMessages({ texts: ['first', 'second'] });
  await node('n1').sendMessage({ text: 'third' });
  await networks.advance({ duration: toDuration(2_000) });
  await expectReplayMatches(networks);
});

test.each([1, 2, 3])('a replay reproduces random faults and the default jitter (seed %i)', async (seed) => {
  const { networks, node } = await startTestNetwork('ring', 4, {
    seed: BigInt(seed),
    digest: true,
    defaultJitter: true,
  });
  await node('n1').sendMessage({ text: 'hello' });
  for (const kinds of [[], ['partition'], ['crash', 'pause']])
    await networks.runTimeline({ randomFaults: { duration: toDuration(6_000), kinds } });
  await networks.advance({ duration: toDuration(2_000) });
  await networks.healFaults({});
  await networks.pauseNodes({ nodes: { names: ['n2', 'n3'] } });
  await networks.advance({ duration: toDuration(5_000) });
  expect((await networks.getFailureReport({})).text).toMatch(/fault linkFailure-\d+: partition (between|from) /);
  await expectReplayMatches(networks);
});

test('faults from AddFaults, timelines and the network file get distinct IDs and replay identically', {
  tags: ['slow'],
}, async () => {
  const { networks } = await startTestServer();
  const fault = { kind: { $case: 'loss', value: 0.5 } } as const;
  await networks.createNetwork({ shape: { $case: 'networkFile', value: FILE }, digest: true });
  await networks.runTimeline({
    entries: [{ at: toDuration(100), action: { $case: 'fault', value: { ...fault, duration: toDuration(600) } } }],
  });
  expect(await callError(networks.healFaults({ ids: ['loss-2'] }))).toMatchObject({ reason: 'UNKNOWN_FAULT' });
  await networks.runTimeline({
    entries: [{ at: toDuration(700), action: { $case: 'fault', value: fault } }],
    deferValidation: true,
  });
  // The link settings, the file's timeline and the two RunTimeline calls have each used one ID.
  expect((await networks.addFaults({ faults: [fault] })).ids).toEqual(['loss-5']);
  await networks.advance({ duration: toDuration(600) });
  expect((await networks.healFaults({})).ids).toEqual(['loss-5', 'loss-3', 'loss-2']);
  await networks.advance({ duration: toDuration(600) });
  await expectReplayMatches(networks);
});

test.each([false, true])(
  'a scheduled fault ends before the next fault starts, even at a fractional time (defer_validation: %s)',
  async (deferValidation) => {
    const { networks } = await startTestNetwork('ring', 4, { digest: true, seed: undefined });
    const value = { id: 'same', kind: { $case: 'loss', value: 0.5 }, duration: toDuration(100) } as const;
    await networks.advance({ duration: toDuration(0.25) });
    const entries = [0, 100].map((at) => ({ at: toDuration(at), action: { $case: 'fault', value } as const }));
    await networks.runTimeline({ entries, deferValidation });
    await networks.advance({ duration: toDuration(1_500) });
    await expectReplayMatches(networks);
  },
);

test('a scheduled heal action applies only to the faults that existed when the timeline was submitted', async () => {
  const { networks } = await startTestNetwork('ring', 4, { digest: true });
  const loss = (id: string, ms?: number) => ({
    id,
    kind: { $case: 'loss', value: 0.5 } as const,
    duration: ms === undefined ? ms : toDuration(ms),
  });
  const heal = { at: toDuration(200), action: { $case: 'heal', value: {} } } as const;
  // There are no faults yet, so this heal does nothing.
  expect((await networks.runTimeline({ entries: [heal] })).endTime).toEqual(heal.at);
  await networks.addFaults({ faults: [loss('short', 100), loss('again', 400)] });
  await networks.runTimeline({
    entries: [heal, { at: toDuration(300), action: { $case: 'fault', value: loss('again') } }],
  });
  await networks.addFaults({ faults: [loss('later')] });
  await networks.advance({ duration: toDuration(500) });
  expect((await networks.listFaults({})).faults.map(({ id }) => id)).toEqual(['later', 'again']);
  await expectReplayMatches(networks);
  await networks.runTimeline({
    entries: [{ action: { $case: 'heal', value: { ids: ['later', 'none'] } } }],
    deferValidation: true,
  });
  expect((await networks.listFaults({})).faults).toHaveLength(2);
});

test('if a zero-length Advance call publishes a workload message at time 0, a replay runs the next command after that message', async () => {
  const { networks } = await startTestServer();
  const file = 'nodes: 2\ntopology: line\nwarmUp: 0\nlinks: { delay: 10 ms }\nworkload: { once: 0 }\n';
  await networks.createNetwork({ shape: { $case: 'networkFile', value: file }, seed: 1n, digest: true });
  await networks.advance({ duration: toDuration(0) }); // A workload message is due, but no other event is.
  await networks.crashNodes({ nodes: { names: ['n1'] } });
  await networks.advance({ duration: toDuration(2_000) });
  await expectReplayMatches(networks, (await networks.getNetwork({})).network?.failure);
});

test('the end of a scheduled fault does not heal a later fault that reuses its ID', async () => {
  const { networks } = await startTestNetwork('ring', 4, { digest: true });
  const fault = { id: 'same', kind: { $case: 'loss', value: 0.5 } } as const;
  await networks.runTimeline({
    entries: [{ action: { $case: 'fault', value: { ...fault, duration: toDuration(100) } } }],
  });
  await networks.healFaults({});
  await networks.addFaults({ faults: [fault] });
  await networks.advance({ duration: toDuration(2_000) });
  expect((await networks.listFaults({})).faults).toMatchObject([fault]);
  await expectReplayMatches(networks);
});

test('Advance stops at the requested time even if the workload publishes at time 0, before the nodes are ready', async () => {
  const { networks } = await startTestServer();
  await networks.createNetwork({
    shape: { $case: 'networkFile', value: FILE.replace('warmUp: 100 ms', 'warmUp: 0 s') },
  });
  await networks.advance({ duration: toDuration(1) });
  expect((await networks.getNetwork({})).network?.time).toEqual(toDuration(1));
});

test('a replay applies a fault that is scheduled for the current time before it sends a later message', async () => {
  const { networks, node } = await startTestNetwork('regular:4', 8, { digest: true });
  await networks.runTimeline({
    entries: [{ action: { $case: 'fault', value: { kind: { $case: 'linkFailure', value: {} } } } }],
  });
  await node('n1').sendMessage({ text: 'too late' });
  await networks.advance({ duration: toDuration(1_000) });
  await expectReplayMatches(networks);
});

const INSTANT = { loss: 0, delay: undefined };
const FINE = {
  loss: 0,
  delay: { distribution: { $case: 'uniform' as const, value: { min: toDuration(0.3), max: toDuration(1.7) } } },
};

test.each<[string, number, DeepPartial<CreateNetworkRequest>]>([
  ['at time 0', 0, networkRequest('regular:4', 20, { links: INSTANT })],
  ['at a later time', 100, networkRequest('regular:4', 20, { links: INSTANT })],
  ['with sub-millisecond delays', 0, networkRequest('regular:4', 20, { links: FINE })],
])(
  'a replay runs a command only after the gossip that originally preceded it: %s',
  { tags: ['slow'] },
  async (_name, start, request) => {
    const { networks, node } = await startTestServer();
    await networks.createNetwork({ ...request, digest: true });
    await networks.advance({ duration: toDuration(start) });
    await node('n1').sendMessage({ text: 'a' });
    await networks.awaitConverged({});
    await expectReplayMatches(networks);
    await networks.crashNodes({ nodes: { names: ['n1', 'n2'] } });
    await networks.restartNodes({ nodes: { names: ['n2'] }, memory: NodeMemory.NODE_MEMORY_KEPT });
    await node('n2').sendMessage({ text: 'b' });
    await networks.advance({ duration: toDuration(0) });
    await networks.crashNodes({ nodes: { names: ['n2'] } });
    await expectReplayMatches(networks);
    await networks.advance({ duration: toDuration(5_000) });
    await expectReplayMatches(networks);
  },
);

test('a replay runs a command after a message that was scheduled for the same millisecond has taken effect', async () => {
  const { networks } = await startTestServer();
  const file = 'topology: regular:4\nnodes: 20\ntimeline: [{ at: 1 s, publish: { from: n2, text: hi } }]';
  await networks.createNetwork({ shape: { $case: 'networkFile', value: file }, digest: true });
  await networks.runUntil({
    condition: { $case: 'delivered', value: { versionVector: [{ origin: 'n2', lastId: 1 }] } },
  });
  await networks.crashNodes({ nodes: { names: ['n2'] } });
  await expectReplayMatches(networks);
});

test.each<[string, DeepPartial<CreateNetworkRequest>]>([
  ['nodes with storage', networkRequest('regular:4', 8, { storage: true })],
  ['external programs', externalLineRequest(STDIO_NODE)],
])(
  'a replay contains a retried message only once, at its publication time, for %s',
  { tags: ['slow'] },
  async (_name, request) => {
    const { networks, node } = await startTestServer({ programs: { allowsPrograms: true } });
    await networks.createNetwork({ ...request, course: true, digest: true });
    await networks.advance({ duration: toDuration(100) });
    await node('n1').sendMessage({ text: 'a', requestId: 'once' });
    await node('n1').sendMessage({ text: 'a', requestId: 'once' });
    await networks.advance({ duration: toDuration(1_000) });
    const { replay } = await networks.getReplay({});
    expect(replay?.actions).toMatchObject([
      { at: toDuration(100), action: { $case: 'publish', value: { node: 'n1', text: 'a' } } },
    ]);
    await expectReplayMatches(networks);
  },
);

test('GetReplay lists the operations that it cannot reproduce', async () => {
  const { networks, node } = await startTestNetwork('ring', 4);
  await node('n2').sendMessage({ text: 'here I am' });
  await networks.awaitConverged({});
  await node('n1').addPeer({ address: 'n3' });
  await node('n1').sendMessage({ text: 'psst', destination: 'n2' });
  expect((await networks.getReplay({})).omitted).toEqual(['a call to addPeer on n1', 'a private message from n1']);
});

test('GetReplay reports that the replay omits the external program of a node that was added later', {
  tags: ['slow'],
}, async () => {
  const { networks } = await startTestServer({ programs: { allowsPrograms: true } });
  await networks.createNetwork(externalLineRequest(STDIO_NODE));
  await networks.addNodes({ nodes: [{ name: 'own', program: STDIO_NODE }] });
  expect((await networks.getReplay({})).omitted).toEqual(['the program of own']);
});

test('a real-time network has no replay or digest, and an emulated network has no digest by default', {
  tags: ['slow'],
}, async () => {
  const { networks } = await startTestNetwork('ring', 3, { engine: NetworkEngine.NETWORK_ENGINE_LOCAL, digest: true });
  expect(await callError(networks.getReplay({}))).toMatchObject({ reason: 'UNSUPPORTED' });
  expect((await networks.getReport({})).digest).toBe('');
  await networks.createNetwork(networkRequest('ring', 3, { name: 'unasked' }));
  expect((await networks.getReport({ network: 'unasked' })).digest).toBe('');
});

test('a replay reproduces commands that were issued while virtual time advanced automatically', async () => {
  const { networks, node } = await startTestNetwork('ring', 5, {
    digest: true,
    links: { loss: 0.2, delay: undefined },
  });
  await networks.setSpeed({ speed: 50 });
  for (const name of ['n1', 'n2', 'n3', 'n4']) {
    await node(name).sendMessage({ text: `from ${name}` });
    await networks.crashNodes({ nodes: { names: [name] } });
  }
  await networks.setSpeed({ speed: 0 });
  await expectReplayMatches(networks);
});
