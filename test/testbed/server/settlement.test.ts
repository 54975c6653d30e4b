// Tests what clients can observe after AwaitConverged returns.

import { expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { toCreateRequest } from '../../../clients/typescript/src/network-options.js';
import { MemberState } from '../../../src/gen/peerster/v1/node.js';
import { startTestServer } from './test-server.js';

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
