// Tests what clients can observe after AwaitConverged returns.

import { describe, expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { toCreateRequest } from '../../../clients/typescript/src/network-options.js';
import { toMilliseconds } from '../../../src/api/messages/durations.js';
import { NO_PEER } from '../../../src/core/protocol/peer.js';
import type { Duration } from '../../../src/gen/google/protobuf/duration.js';
import { MemberState } from '../../../src/gen/peerster/v1/node.js';
import { NetworkEngine } from '../../../src/gen/peerster/v1alpha/network.js';
import { PrivateTraffic } from '../../../src/testbed/server/convergence/private-traffic.js';
import type { HostedNetwork } from '../../../src/testbed/server/hosted-network.js';
import { networkRequest, startTestServer, type TestServer } from './test-server.js';

const NAMES = ['n1', 'n2', 'n3', 'n4', 'n5'];

async function startCluster({ lossRate = 0, storage = false } = {}) {
  const server = await startTestServer();
  const { networks, node } = server;
  const links = { loss: lossRate, delay: { distribution: { $case: 'constant', value: toDuration(20) } } } as const;
  await networks.createNetwork({ ...toCreateRequest({ nodes: 5, join: ['n1'], seed: 1, storage }), links });
  const converge = () => networks.awaitConverged({ timeout: toDuration(60_000) });
  await converge();
  /** Returns a member as each of the other nodes lists it. */
  const viewsOf = (name: string) =>
    Promise.all(
      NAMES.filter((each) => each !== name).map(async (each) =>
        (await node(each).listMembers({})).members.find((member) => member.name === name),
      ),
    );
  return { networks, node, converge, viewsOf };
}

test('every member has enough neighbors for a majority write', async () => {
  const { viewsOf } = await startCluster();
  for (const name of NAMES) for (const view of await viewsOf(name)) expect(view?.neighbors.length).toBeGreaterThan(1);
});

test.each([0, 0.2])('changed tags have reached every member at a loss rate of %d', async (lossRate) => {
  const { networks, node, converge, viewsOf } = await startCluster({ lossRate });
  await node('n2').updateTags({ tags: { role: 'worker' } });
  expect(await networks.explain({})).toMatchObject({
    converged: false,
    description: expect.stringMatching(/current tags of n2/),
  });
  await converge();
  for (const view of await viewsOf('n2')) expect(view?.tags).toEqual({ role: 'worker' });
});

test('every member lists the new epoch of a node that restarted before its failure was detected', async () => {
  const { networks, node, converge, viewsOf } = await startCluster();
  await networks.restartNodes({ nodes: { names: ['n2'] } });
  await converge();
  const { epoch } = (await node('n2').listMembers({})).members[1] ?? {};
  for (const view of await viewsOf('n2')) expect(view).toMatchObject({ epoch, state: MemberState.MEMBER_STATE_ALIVE });
});

test.each(['shutdown', 'forceLeave'])('every member lists a node as left after %s', async (call) => {
  const { networks, node, converge, viewsOf } = await startCluster();
  if (call === 'shutdown') await node('n2').shutdown({});
  else {
    await networks.crashNodes({ nodes: { names: ['n2'] } });
    await converge();
    await node('n1').forceLeave({ name: 'n2' });
  }
  await converge();
  for (const view of await viewsOf('n2')) expect(view?.state).toBe(MemberState.MEMBER_STATE_LEFT);
});

test('reading the log of a node with storage takes no further network time', async () => {
  const { networks, node, converge } = await startCluster({ storage: true });
  await node('n1').sendMessage({ text: 'hello' });
  const { time } = await converge();
  for (const name of NAMES) expect((await node(name).listMessages({})).messages).toHaveLength(1);
  expect((await networks.getNetwork({})).network?.time).toEqual(time);
});

test('a private message in flight has arrived', async () => {
  const { node, converge } = await startCluster();
  await node('n1').sendMessage({ text: 'psst', destination: 'n4' });
  await converge();
  expect((await node('n4').listMessages({})).messages).toMatchObject([{ text: 'psst' }]);
});

test('a paused node and a partition do not prevent convergence', async () => {
  const { networks, converge } = await startCluster();
  await networks.pauseNodes({ nodes: { names: ['n3'] } });
  const selection = { groups: [{ all: true }, { names: ['n5'] }] };
  await networks.addFaults({ faults: [{ selection, kind: { $case: 'linkFailure', value: {} } }] });
  await converge();
  expect((await networks.explain({})).converged).toBe(true);
});

describe('private messages', () => {
  const { NETWORK_ENGINE_EMULATED: EMULATED, NETWORK_ENGINE_LOCAL: LOCAL } = NetworkEngine;
  const CUT = { $case: 'linkFailure', value: {} } as const;
  const between = (sender: string, receiver: string, oneWay = false) => ({
    senders: { names: [sender] },
    receivers: { names: [receiver] },
    oneWay,
  });

  /** Starts a line of three nodes, in which n1 has routes to the others. */
  async function startLine(engine = EMULATED) {
    const links = { delay: { distribution: { $case: 'constant', value: toDuration(5) } } } as const;
    const { networks, node } = await startTestServer();
    await networks.createNetwork({ ...networkRequest('line', 3, { engine, storage: true }), links });
    const now = async () => toMilliseconds((await networks.getNetwork({})).network?.time as Duration, 'time');
    /** Waits for convergence, and returns the network time that the wait took, in milliseconds. */
    const converge = async () => {
      const start = await now();
      await networks.awaitConverged({ timeout: toDuration(60_000) });
      return (await now()) - start;
    };
    for (const name of ['n1', 'n2', 'n3']) await node(name).sendMessage({ text: 'here' });
    await converge();
    const count = async (name: string) =>
      (await node(name).listMessages({})).messages.filter(({ text }) => text === 'pay').length;
    return { networks, node, converge, count };
  }

  test.for([
    [EMULATED, 'n2'],
    [EMULATED, 'n3'],
    [LOCAL, 'n3'],
  ] as const)(
    'engine %d does not repeat a message to %s after a restart',
    { tags: ['slow'] },
    async ([engine, name]) => {
      const { networks, node, converge, count } = await startLine(engine);
      const delay = { $case: 'delay', value: { distribution: { $case: 'constant', value: toDuration(400) } } } as const;
      await networks.addFaults({ faults: [{ kind: delay, selection: between('n3', 'n2', true) }] });
      await node('n1').sendMessage({ text: 'pay', destination: name });
      await converge();
      for (const each of ['n1', 'n2'])
        expect((await node(each).getNode({})).node?.unconfirmedPrivateMessages).toBeUndefined();
      await networks.restartNodes({ nodes: { names: [name] } });
      await networks.advance({ duration: toDuration(engine === LOCAL ? 1_000 : 10_000) });
      expect(await count(name)).toBe(1);
    },
  );

  test('the wait includes the end-to-end retry after a lost acknowledgment', async () => {
    const { networks, node, converge, count } = await startLine();
    await node('n1').sendMessage({ text: 'pay', destination: 'n3' });
    await networks.addFaults({
      faults: [{ kind: CUT, selection: between('n2', 'n1', true), duration: toDuration(18) }],
    });
    await networks.advance({ duration: toDuration(200) });
    expect((await networks.explain({})).description).toContain('n1 is waiting for n3 to confirm a private message');
    await converge();
    await networks.restartNodes({ nodes: { names: ['n3'] } });
    await networks.advance({ duration: toDuration(10_000) });
    expect(await count('n3')).toBe(1);
  });

  type Networks = TestServer['networks'];
  describe.each(['n2', 'n3'])('to n3 do not delay the wait if %s', (name) => {
    const nodes = { names: [name] };
    const previous = name === 'n2' ? 'n1' : 'n2';
    test.each<[string, (networks: Networks) => Promise<unknown>]>([
      ['is down', (networks) => networks.crashNodes({ nodes })],
      ['is paused', (networks) => networks.pauseNodes({ nodes })],
      ['is cut off', (networks) => networks.addFaults({ faults: [{ kind: CUT, selection: between(previous, name) }] })],
      [
        'cannot reply',
        (networks) => networks.addFaults({ faults: [{ kind: CUT, selection: between(name, previous, true) }] }),
      ],
    ])('%s', async (_, disturb) => {
      const { networks, node, converge } = await startLine();
      await disturb(networks);
      for (let index = 0; index < 30; index++) await node('n1').sendMessage({ text: `${index}`, destination: 'n3' });
      expect(await converge()).toBeLessThan(100);
    });
  });

  test('steady traffic ends the wait for confirmations after 3 s, but one slow message does not', () => {
    const time = { now: 0, isVirtual: true };
    const tracer = { messages: [], senders: new Set([0]), lastMessageAt: 0 };
    const engine = { time, names: ['n1', 'n2'], state: () => 'up', nodeOf: () => 1, areLinked: () => true };
    const hosted = { engine, tracer, network: { faults: { affecting: () => [] } } } as unknown as HostedNetwork;
    const traffic = new PrivateTraffic(hosted, () => ({ nextHops: [NO_PEER], destinations: [] }));
    for (time.now of [0, 3_001])
      expect(traffic.describePending()).toBe('n1 is waiting for n2 to confirm a private message');
    tracer.lastMessageAt = time.now;
    expect(traffic.describePending()).toBeUndefined();
  });

  test.each([
    { message: 'the first packet of an old message', destination: 'n2', calledAt: undefined, isSettled: false },
    { message: 'a new message to another node', destination: 'n3', calledAt: 3_001, isSettled: false },
    { message: 'a new message to that node', destination: 'n2', calledAt: 3_001, isSettled: true },
  ])('whether $message ends the wait for a destination is $isSettled', ({ destination, calledAt, isSettled }) => {
    const time = { now: 0, isVirtual: true };
    const tracer = { messages: [] as object[], senders: new Set([0]), lastMessageAt: 0 };
    const engine = { time, names: ['n1', 'n2', 'n3'], state: () => 'up', find: () => 1 };
    const traffic = new PrivateTraffic({ engine, tracer } as unknown as HostedNetwork, () => ({
      nextHops: [],
      destinations: ['n2'],
    }));
    traffic['distancesFrom'] = () => Int32Array.of(0, 1, 1);
    expect(traffic.describePending()).toBeDefined();
    tracer.lastMessageAt = time.now = 3_001;
    tracer.messages.push({ origin: 'n1', destination, calledAt, hops: [{}], copies: [] });
    expect(traffic.describePending() === undefined).toBe(isSettled);
  });

  test('a best-effort message does not delay the wait', async () => {
    const { node, converge } = await startLine();
    await node('n1').sendMessage({ text: 'ping', destination: 'n3', bestEffort: true });
    expect(await converge()).toBe(0);
  });
});
