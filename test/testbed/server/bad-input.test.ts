// Tests that the network server rejects invalid requests.

import { Status } from 'nice-grpc';
import { expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import {
  type CreateNetworkRequest,
  type DeepPartial,
  type Fault,
  NetworkEngine,
  TimelineEntry,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { callError } from '../../api/test-server.js';
import { networkRequest, startTestNetwork, startTestServer } from './test-server.js';

const LOCAL = { engine: NetworkEngine.NETWORK_ENGINE_LOCAL };
const PROCESSES = { engine: NetworkEngine.NETWORK_ENGINE_PROCESSES };

test.each<[string, DeepPartial<CreateNetworkRequest>, string]>([
  ['an unknown topology', networkRequest('rnig', 5), 'unknown topology "rnig"; valid topologies: line, ring, '],
  ['an impossible topology', networkRequest('regular:3', 5), 'the node count or the degree must be even'],
  ['a ring of two nodes', networkRequest('ring', 2), 'the ring topology requires at least 3 nodes, got 2'],
  [
    'a million nodes on real sockets',
    networkRequest('regular:8', 1_000_000, LOCAL),
    'use at most 300, or switch to the emulated engine',
  ],
  [
    'a thousand processes',
    networkRequest('ring', 1_000, PROCESSES),
    'use at most 100, or switch to the emulated engine',
  ],
  ['a seed that is too large', networkRequest('ring', 5, { seed: 2n ** 60n }), 'must be at most 9007199254740991'],
  [
    'an unknown engine',
    networkRequest('ring', 5, { engine: NetworkEngine.UNRECOGNIZED }),
    'invalid engine -1: must be 1 (emulated)',
  ],
  ['an unknown setting', networkRequest('ring', 5, { settings: { antEntropy: 1 } }), 'antiEntropy'],
  ['an out-of-range setting', networkRequest('ring', 5, { settings: { coin: 2 } }), 'coin'],
  [
    'a setting of another strategy',
    networkRequest('ring', 5, { settings: { coin: 0.3 } }),
    'setting coin applies only to the mongering strategy',
  ],
  [
    'an unknown strategy',
    networkRequest('ring', 5, { strategy: 'treee' }),
    'unknown dissemination strategy "treee"; did you mean "tree"?',
  ],
  ['duplicate node names', networkRequest('ring', 3, { names: ['a', 'a'] }), '"a"'],
  [
    'a node named *',
    networkRequest('ring', 3, { names: ['*', 'a', 'b'] }),
    'invalid node name "*": reserved as the wildcard for all',
  ],
  [
    'more names than nodes',
    networkRequest('ring', 3, { names: ['a', 'b', 'c', 'd'] }),
    'too many names: got 4 for a topology of 3 nodes',
  ],
  ['a loss probability above 1', networkRequest('ring', 3, { links: { loss: 1.5, delay: undefined } }), '1.5'],
  [
    'a network file with a node that is not attached',
    {
      shape: { $case: 'networkFile', value: 'nodes: 2\ntopology: line\n' },
      attached: [{ name: 'n1', apiAddress: 'n1:1', gossipAddress: 'n1:2' }],
    },
    'the list of attached nodes (1 in total) does not include n2',
  ],
  ['a link from a node to itself', { shape: { $case: 'edges', value: { links: [{ a: 'x', b: 'x' }] } } }, 'x'],
])('CreateNetwork rejects %s with a helpful message and creates no network', async (_name, request, message) => {
  const { networks, internalErrors } = await startTestServer();
  const refused = await callError(networks.createNetwork(request));
  expect([Status.INVALID_ARGUMENT, Status.ALREADY_EXISTS]).toContain(refused.code);
  expect(refused.message).toContain(message);
  expect((await networks.listNetworks({})).networks).toEqual([]);
  expect(internalErrors).toEqual([]);
});

test("a network file uses the server's attached nodes unless it specifies an engine", async () => {
  const attached = [{ name: 'n1', api: 'n1:1', gossip: 'n1:2' }];
  const { networks } = await startTestServer({ programs: { allowsPrograms: false, attached } });
  const create = (keys: string) =>
    networks.createNetwork({ shape: { $case: 'networkFile', value: `nodes: 2\ntopology: line\n${keys}` } });
  await expect(create('')).rejects.toThrow('the list of attached nodes (1 in total) does not include n2');
  expect((await create('engine: emulated')).network?.engine).toBe(NetworkEngine.NETWORK_ENGINE_EMULATED);
});

test.each<[string, DeepPartial<Fault>, string, string]>([
  [
    'a fault without a kind',
    {},
    'INVALID_REQUEST',
    'fault kind is required; set one of linkFailure, loss, burstLoss, ',
  ],
  [
    'a loss probability above 1',
    { kind: { $case: 'loss', value: 2 } },
    'INVALID_SETTING',
    'must be a fraction between 0 and 1',
  ],
  [
    'a negative delay',
    { kind: { $case: 'delay', value: { distribution: { $case: 'constant', value: { seconds: -1n, nanos: 0 } } } } },
    'INVALID_REQUEST',
    'delay.constant must not be negative',
  ],
  [
    'a delay range with min above max',
    {
      kind: {
        $case: 'delay',
        value: { distribution: { $case: 'uniform', value: { min: toDuration(9), max: toDuration(2) } } },
      },
    },
    'INVALID_REQUEST',
    'the minimum must come first',
  ],
  [
    'a delay without a distribution',
    { kind: { $case: 'delay', value: { distribution: undefined } } },
    'INVALID_REQUEST',
    'set one of constant, uniform, normal or exponential',
  ],
  [
    'a duration of zero',
    { kind: { $case: 'loss', value: 1 }, duration: toDuration(0) },
    'INVALID_REQUEST',
    'omit the duration to keep the fault active',
  ],
  [
    'an unknown node',
    lossAt({ senders: { names: ['n7'] } }),
    'UNKNOWN_NODE',
    'unknown node "n7"; available nodes: n1, ',
  ],
  ['a reversed node range', lossAt({ senders: { names: ['n3..n1'] } }), 'INVALID_REQUEST', 'use n1..n3'],
  [
    'a count above the number of nodes',
    lossAt({ senders: { all: true, count: 9 } }),
    'INVALID_REQUEST',
    'the selection has only 5 nodes',
  ],
  [
    'a partition with only one group',
    lossAt({ groups: [{ names: ['n1'] }] }),
    'INVALID_REQUEST',
    'requires at least two groups',
  ],
  [
    'one_way without senders, receivers or groups',
    lossAt({ oneWay: true }),
    'INVALID_REQUEST',
    'one_way requires senders, receivers or groups',
  ],
])('AddFaults rejects %s', async (_name, fault, reason, message) => {
  const { networks } = await startTestNetwork('ring', 5);
  expect(await callError(networks.addFaults({ faults: [fault] }))).toMatchObject({
    reason,
    message: expect.stringContaining(message),
  });
  expect((await networks.listFaults({})).faults).toEqual([]);
});

test('RunTimeline rejects the entire timeline if any entry is invalid', async () => {
  const { networks } = await startTestNetwork('ring', 5);
  const crash = { at: toDuration(1_000), action: { $case: 'crash' as const, value: { names: ['n1'] } } };
  const restart = { at: toDuration(500), action: { $case: 'restart' as const, value: { nodes: { names: ['n1'] } } } };
  expect(await callError(networks.runTimeline({ entries: [crash, restart] }))).toMatchObject({
    reason: 'INVALID_REQUEST',
    message:
      'timeline entry 2 (at 500 ms): cannot restart n1: its state is "up" (since the start); only a crashed node can be restarted',
    metadata: { entryIndex: '1' },
  });
  const add = (node: object) =>
    networks.runTimeline({ entries: [{ action: { $case: 'add', value: { neighbors: ['n1'], ...node } } }] });
  expect(await callError(add({ name: '*' }))).toMatchObject({
    message: expect.stringContaining('invalid node name "*"'),
  });
  expect(await callError(add({ name: 'q', settings: { coin: 2 } }))).toMatchObject({
    message: expect.stringContaining('invalid coin value 2'),
  });
  const late = { at: { seconds: -5n, nanos: 0 }, action: crash.action };
  expect(await callError(networks.runTimeline({ entries: [late] }))).toMatchObject({
    message: expect.stringContaining('at must not be negative'),
  });
  const drawn = TimelineEntry.fromPartial({ action: { $case: 'crash', value: { names: ['30%'] } } });
  expect(await callError(networks.runTimeline({ entries: [drawn] }))).toMatchObject({ reason: 'INVALID_REQUEST' });
  expect(
    await callError(networks.runTimeline({ entries: [{ action: { $case: 'settle', value: true } }] })),
  ).toMatchObject({
    reason: 'INVALID_REQUEST',
    message: expect.stringContaining('the settle action is allowed only in a replay') as string,
  });
  expect(await callError(networks.runTimeline({ entries: [{ at: toDuration(1) }] }))).toMatchObject({
    message: expect.stringContaining('an action is required'),
  });
  expect((await networks.getNetwork({})).network?.scheduledActionCount).toBe(0);
});

test('network commands reject empty selections, unknown names and invalid values', async () => {
  const { networks } = await startTestNetwork('ring', 5);
  const refused = async (call: Promise<unknown>): Promise<string> => (await callError(call)).message;
  expect(await refused(networks.crashNodes({}))).toBe('no nodes selected; specify node names or select all nodes');
  expect(await refused(networks.pauseNodes({ nodes: { names: ['m*'] } }))).toBe('no node matches the pattern "m*"');
  expect(await refused(networks.addLinks({ links: [{ a: 'n1', b: 'n1' }] }))).toBe(
    'cannot link n1 to itself; specify two different nodes',
  );
  const own = networks.addNodes({ nodes: [{ name: 'x', neighbors: ['x'] }] });
  expect(await refused(own)).toBe('cannot link x to itself; specify two different nodes');
  expect(await refused(networks.addNodes({ nodes: [{ name: 'x', neighbors: ['absent'] }] }))).toContain(
    'unknown node "absent"',
  );
  expect(await refused(networks.healFaults({ ids: ['f'] }))).toBe(
    'unknown fault "f"; use ListFaults to list the active faults',
  );
  expect(await refused(networks.advance({}))).toContain('duration is required');
  expect(await refused(networks.advance({ duration: { seconds: -1n, nanos: 0 } }))).toContain(
    'duration must not be negative',
  );
  expect(await refused(networks.setSpeed({ speed: -1 }))).toContain('speed');
  expect(await refused(networks.runUntil({ condition: { $case: 'delivered', value: {} } }))).toContain(
    'delivered.version_vector must have at least one entry',
  );
  // The first entry never holds, so the wait itself would not look at the second entry.
  const versionVector = [
    { origin: 'n1', lastId: 1_000 },
    { origin: 'n2', epoch: '1', lastId: 1 },
  ];
  const condition = { $case: 'delivered' as const, value: { versionVector } };
  expect(await refused(networks.runUntil({ condition, timeout: { seconds: 1n } }))).toContain('invalid epoch "1"');
  expect(await refused(networks.explain({ rumor: { origin: 'n1', node: 'n2' } }))).toBe(
    'the "rumor" condition requires an origin and an ID of at least 1',
  );
  expect(await refused(networks.listNodes({ pageToken: 'x' }))).toContain('omit it to start from the first page');
  expect((await networks.listNodes({})).nodes).toHaveLength(5);
});

function lossAt(selection: DeepPartial<Fault['selection']>): DeepPartial<Fault> {
  return { kind: { $case: 'loss', value: 0.5 }, selection };
}

test.each(['two\nlines', '\u001b[31mred', 'n'.repeat(256)])(
  'CreateNetwork rejects the name %j, which is unsafe to print in output lines',
  async (name) => {
    const { networks } = await startTestServer();
    expect(await callError(networks.createNetwork(networkRequest('ring', 3, { name })))).toMatchObject({
      reason: 'INVALID_NAME',
      message: expect.stringContaining('invalid network name "'),
    });
  },
);
