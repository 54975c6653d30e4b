// Tests that a message from an earlier epoch of its publisher does not satisfy a wait.

import { type Metadata, Status } from 'nice-grpc';
import { describe, expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { fromGrpcError } from '../../../clients/typescript/src/errors.js';
import {
  type CreateNetworkRequest,
  type DeepPartial,
  FailureReportFormat,
  NetworkEngine,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { startTestNetwork } from './test-server.js';

const COURSE = { course: true };
const ENGINES = [
  { name: 'emulated', engine: NetworkEngine.NETWORK_ENGINE_EMULATED, tags: [] },
  { name: 'local', engine: NetworkEngine.NETWORK_ENGINE_LOCAL, tags: ['slow'] },
  { name: 'processes', engine: NetworkEngine.NETWORK_ENGINE_PROCESSES, tags: ['slow'] },
];
const [SHORT, LONG] = [toDuration(100), toDuration(30_000)];
const FIRST = [{ origin: 'n1', lastId: 1 }];

/** Starts a line of three nodes that all have the message "old" from n1. Then isolates n1 and restarts it. */
async function restartIsolated(options: DeepPartial<CreateNetworkRequest>) {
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
    const { networks, node, old, runUntilDelivered } = await restartIsolated({ engine });
    await node('n3').awaitRumors({ versionVector: FIRST, timeout: LONG });
    const { epoch } = await node('n1').sendMessage({ text: 'new' });
    await expect(node('n3').awaitRumors({ versionVector: FIRST, timeout: SHORT })).rejects.toThrow('ID 1 from n1');
    expect(await runUntilDelivered()).toMatchObject({ conditionMet: false });
    await node('n3').awaitRumors({ versionVector: [{ ...old, lastId: old.id }], timeout: LONG });
    await networks.healFaults({});
    const { versionVector } = await node('n3').awaitRumors({ versionVector: FIRST, timeout: LONG });
    expect(versionVector).toEqual([{ origin: 'n1', epoch, lastId: 1 }]);
  });

  test('version vectors and timeouts identify an epoch that no running node has', { tags }, async () => {
    const { networks, node, old } = await restartIsolated({ engine });
    const { epoch } = await node('n1').sendMessage({ text: 'new' });
    const versionVector = [
      { origin: 'n1', epoch, lastId: 0 },
      { origin: 'n1', epoch: old.epoch, lastId: 1 },
    ];
    expect(await node('n3').getVersionVector({})).toEqual({ versionVector });
    const request = { versionVector: FIRST, timeout: SHORT };
    await expect(node('n3').awaitRumors(request)).rejects.toThrow(/ID 1 from n1@\w+$/);
    await networks.crashNodes({ nodes: { names: ['n1'] } });
    expect(await networks.awaitConverged({ timeout: LONG })).toMatchObject({ versionVector });
    let trailer: Metadata | undefined;
    const waiting = node('n3').awaitRumors(request, { onTrailer: (each) => void (trailer = each) });
    expect(await waiting.catch((error) => fromGrpcError(error, trailer))).toMatchObject({
      reason: 'TIMED_OUT',
      message: expect.stringContaining(`no running node has rumor 1 from n1@${epoch}`),
      metadata: { missing: JSON.stringify([{ origin: 'n1', firstId: 1, lastId: 1, epoch }]) },
    });
  });

  test('a wait follows a node that first publishes in its new epoch during the wait', { tags }, async () => {
    const { networks, node, old } = await restartIsolated({ engine });
    await networks.healFaults({});
    const publish = {
      at: toDuration(500),
      action: { $case: 'publish', value: { node: 'n1', text: 'new' } },
    } as const;
    await networks.runTimeline({ entries: [publish, publish] });
    const request = { versionVector: [{ origin: 'n1', lastId: 2 }], timeout: LONG };
    expect((await node('n3').awaitRumors(request)).versionVector[0]?.epoch).not.toBe(old.epoch);
  });
});

const CONFLICT =
  /ID 1 from n1: an earlier message is at n2.+n3, and a later message is at n1\..+give the nodes storage.+the course option, a profile, external nodes or extensions=false/;

describe.each(ENGINES)('reused IDs on the $name engine', ({ engine, tags }) => {
  test('waits and explanations report different messages under one ID until the nodes agree', { tags }, async () => {
    const { networks, node, runUntilDelivered } = await restartIsolated({ ...COURSE, engine });
    await node('n1').sendMessage({ text: 'new' });
    for (const wait of [
      () => node('n3').awaitRumors({ versionVector: FIRST }),
      () => networks.awaitConverged({}),
      () => networks.runUntil({ condition: { $case: 'converged', value: {} } }),
      runUntilDelivered,
    ])
      await expect(wait()).rejects.toMatchObject({
        code: Status.FAILED_PRECONDITION,
        details: expect.stringMatching(CONFLICT),
      });
    for (const rumor of [undefined, { origin: 'n1', id: 1, node: 'n3' }])
      expect(await networks.explain({ rumor })).toMatchObject({
        converged: false,
        description: expect.stringMatching(CONFLICT),
      });
    const { text } = await networks.getFailureReport({});
    expect(text).toMatch(CONFLICT);
    expect(text).toMatch(/n1 sends old .+missing at n1\)/);
    expect(text).toContain('n1 sends new  (missing at n2, n3)');
    const { resumeToken: pageToken } = await node('n3').listMessages({});
    expect((await node('n3').listMessages({ pageToken, waitTimeout: SHORT })).explanation).toMatch(CONFLICT);

    await networks.crashNodes({ nodes: { names: ['n2', 'n3'] } });
    await networks.restartNodes({ nodes: { names: ['n2', 'n3'] } });
    await networks.healFaults({});
    await networks.awaitConverged({ timeout: LONG });
    await node('n3').awaitRumors({ versionVector: FIRST, timeout: LONG });
  });

  test('storage prevents the conflict', { tags }, async () => {
    const { networks, node } = await restartIsolated({ ...COURSE, engine, storage: true });
    const sent = await node('n1').sendMessage({ text: 'new' });
    await networks.healFaults({});
    await node('n3').awaitRumors({ versionVector: [{ ...sent, lastId: sent.id }], timeout: LONG });
    await networks.awaitConverged({ timeout: LONG });
    expect(await networks.explain({})).toMatchObject({ converged: true });
  });
});

describe('reused IDs', () => {
  test('waits time out while a route rumor takes the place of a message', async () => {
    const { networks, node, runUntilDelivered } = await restartIsolated(COURSE);
    await node('n1').announceRoute({});
    const reason = /DEADLINE_EXCEEDED.+message at n2, but a route rumor .+ at n1\..+give the nodes storage/;
    await expect(networks.awaitConverged({ timeout: SHORT })).rejects.toThrow(reason);
    await expect(node('n1').awaitRumors({ versionVector: FIRST, timeout: SHORT })).rejects.toThrow(reason);
    expect(await runUntilDelivered()).toMatchObject({ conditionMet: false });
    await node('n3').awaitRumors({ versionVector: FIRST, timeout: SHORT });
  });

  test('a wait for a reused ID fails after the only node with the new message has crashed', async () => {
    const { networks, node } = await restartIsolated(COURSE);
    await node('n1').sendMessage({ text: 'new' });
    await networks.crashNodes({ nodes: { names: ['n1'] } });
    await expect(node('n3').awaitRumors({ versionVector: FIRST })).rejects.toThrow('is at no running node');
    await networks.awaitConverged({});
  });

  test('the trace shows no arrival of a message at the nodes that have another message under its ID', async () => {
    const { networks, node } = await restartIsolated(COURSE);
    await node('n1').sendMessage({ text: 'new' });
    const { text } = await networks.getFailureReport({ format: FailureReportFormat.FAILURE_REPORT_FORMAT_TRACE });
    expect(text).toMatch(/new.+never delivered to n2, n3/);
    expect(text.match(/ n[23] +arrive /g)).toHaveLength(2);
  });

  test('the timeline shows a message that reuses the ID of a route rumor', async () => {
    const { networks, node } = await startTestNetwork('line', 1, COURSE);
    await node('n1').announceRoute({});
    await node('n1').sendMessage({ text: 'old' });
    await networks.restartNodes({ nodes: { names: ['n1'] } });
    await node('n1').sendMessage({ text: 'new' });
    expect((await networks.getFailureReport({})).text).toContain('n1 sends new\n');
  });

  test('a conflict does not affect a wait for another origin', async () => {
    const { node } = await restartIsolated(COURSE);
    await node('n1').sendMessage({ text: 'new' });
    await node('n2').sendMessage({ text: 'other' });
    const versionVector = [{ origin: 'n2', lastId: 1 }];
    expect(await node('n3').awaitRumors({ versionVector })).toMatchObject({ versionVector });
  });

  test.each(['new', 'old'])('delivery assertions fail only if the payloads differ (%s after old)', async (text) => {
    const value = `
nodes: 3
course: true
topology: line
workload: { from: n2, every: 1 ms, messages: 1 }
assert:
  - converged: { by: 60s }
  - noneLost
  - delivered: { within: 60s }
  - coverage: { at: 60s, atLeast: 100% }
  - residue: { atMost: 0% }
`;
    const { networks, node } = await restartIsolated({ shape: { $case: 'networkFile', value } });
    await node('n1').sendMessage({ text });
    const reasons = new Array(text === 'old' ? 0 : 5).fill(expect.stringMatching(CONFLICT));
    const { result } = await networks.getReport({});
    expect(result?.reasons).toEqual(reasons);
    expect(result?.reasons.join()).not.toContain('from n1 never reached');
  });
});

test('a wait for the first message of a publisher outlasts a pause of the waiting node', async () => {
  const { networks, node } = await startTestNetwork('line', 2);
  const n1 = { names: ['n1'] };
  await networks.runTimeline({
    entries: [
      { at: toDuration(100), action: { $case: 'pause', value: n1 } },
      { at: toDuration(200), action: { $case: 'publish', value: { node: 'n2', text: 'first' } } },
      { at: toDuration(300), action: { $case: 'resume', value: n1 } },
    ],
  });
  const versionVector = [{ origin: 'n2', lastId: 1 }];
  expect(await node('n1').awaitRumors({ versionVector, timeout: LONG })).toMatchObject({ versionVector });
});
