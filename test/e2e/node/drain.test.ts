// Tests the graceful stop on real sockets. test/simulation/drain.test.ts covers the protocol.

import { createChannel, createClient } from 'nice-grpc';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../../clients/typescript/src/connect.js';
import { startNode } from '../../../clients/typescript/src/testing/index.js';
import { TestScope } from '../../../clients/typescript/src/testing/test-scope.js';
import { EmbeddedNode } from '../../../src/api/embedded-node.js';
import { main } from '../../../src/cli/main.js';
import {
  HealthDefinition,
  HealthCheckResponse_ServingStatus as ServingStatus,
} from '../../../src/gen/grpc/health/v1/health.js';
import { FakeIo } from '../../cli/fake-io.js';
import { runCommand } from '../../support/run-command.js';
import { newDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

/** An address at which no node responds. */
const SILENT_ADDRESS = '127.0.0.1:9';

function clientOf({ info }: { info: { uiAddress: string } }) {
  const connection = connect(info.uiAddress);
  onTestFinished(() => connection.close());
  return connection.node;
}

/** Starts a member with one message, which the member's suspended seed node cannot acknowledge. */
async function startBlockedMember(...extraFlags: string[]) {
  const flags = ['-cluster=test', '-set=linkTimeout=60000ms', ...extraFlags];
  const seedNode = await programs.node(...flags, '-name=seed', '-membership');
  const member = await programs.node(...flags, '-name=member', `-join=${seedNode.info.gossipAddress}`);
  const client = clientOf(member);
  await expect.poll(async () => (await client.listMembers({})).members.length, { timeout: 10_000 }).toBe(2);
  const channel = createChannel(member.info.uiAddress);
  onTestFinished(() => channel.close());
  const healthClient = createClient(HealthDefinition, channel);
  // The member needs its seed node's version vector to become ready.
  await expect.poll(() => healthClient.check({})).toEqual({ status: ServingStatus.SERVING });
  seedNode.child.kill('SIGSTOP');
  await client.sendMessage({ text: 'blocked' });
  return { seedNode, member, client, healthClient };
}

test('on SIGTERM, a node refuses messages, logs its progress and exits once a neighbor has its messages', async () => {
  const { seedNode, member, client } = await startBlockedMember();
  member.child.kill('SIGTERM');
  await member.until(({ stderr }) => /handing over messages.*remaining=1/.test(stderr));
  await expect(client.sendMessage({ text: 'late' })).rejects.toThrow('UNAVAILABLE: the node is stopping');
  const io = new FakeIo();
  expect(await main(['send', 'late', '--address', member.info.uiAddress], io)).toBe(1);
  expect(io.stderr).toBe('peerster send: the node is stopping and accepts no more messages\n');
  seedNode.child.kill('SIGCONT');
  expect(await member.exited).toBe(0);
  expect(member.stderr).not.toContain('stopped with');
  expect((await clientOf(seedNode).listMessages({})).messages).toMatchObject([{ text: 'blocked' }]);
});

test('a drain releases waiting publishers and health watchers, and the commands explain the refusal', async () => {
  const { member, client, healthClient } = await startBlockedMember('-set=maxLogEntries=8');
  const { uiAddress } = member.info;
  const health = healthClient.watch({})[Symbol.asyncIterator]();
  expect((await health.next()).value).toEqual({ status: ServingStatus.SERVING });
  const send = (request: object) => client.sendMessage({ text: 'waiting', ...request }).catch(String);
  const awaitingReplicas = send({ minReplicas: 2 });
  await expect.poll(async () => (await client.getNode({})).node?.backlogFull).toBe(true);
  const [awaitingBacklog, awaitingNeighbors] = [send({}), send({ minReplicas: 3 })];
  await client.getNode({});
  member.child.kill('SIGTERM');
  expect(await awaitingReplicas).toContain('UNAVAILABLE: the node is stopping; it has published the message');
  const refusal = 'the node is stopping and accepts no more messages';
  expect([await awaitingBacklog, await awaitingNeighbors]).toEqual(Array(2).fill(expect.stringContaining(refusal)));
  expect((await health.next()).value).toEqual({ status: ServingStatus.NOT_SERVING });
  const commands = await Promise.all([
    runCommand('client', `-UIPort=${uiAddress.split(':').at(-1)}`, '-msg=late'),
    runCommand('send', 'late', '--address', uiAddress),
  ]);
  for (const { errorLines } of commands) expect(errorLines.join()).toContain(refusal);
});

test('a second signal ends the handover, and the node reports the lost message with status 69', async () => {
  const { member } = await startBlockedMember();
  member.child.kill('SIGTERM');
  await member.until(({ stderr }) => stderr.includes('handing over messages'));
  member.child.kill('SIGTERM');
  // A further signal, which arrives while the member announces its departure, must not suppress the report.
  expect(await member.stop('SIGINT')).toBe(69);
  expect(member.stderr).toMatch(/stopped with 1 message .*; unconfirmed messages are lost/);
  expect(member.stderr.match(/handing over/g)?.length).toBeLessThan(5);
});

test('Shutdown fails with DATA_LOSS if the node never reached its cluster', async () => {
  const node = await programs.localNode('-cluster=test', `-join=${SILENT_ADDRESS}`, '-set=drainTimeout=100ms');
  const client = clientOf(node);
  await client.sendMessage({ text: 'hello' });
  await expect(client.shutdown({})).rejects.toThrow('DATA_LOSS: stopped with 1 message');
  expect(await node.exited).toBe(69);
});

test('close fails for remaining messages in memory, and does not warn about remaining messages on disk', async () => {
  const entries: string[] = [];
  const open = async (directories = {}): Promise<EmbeddedNode> => {
    const node = await EmbeddedNode.open({
      name: 'alice',
      peers: [SILENT_ADDRESS],
      settings: { drainTimeout: 100 },
      directories,
      onDiagnostic: (level, message) => void (message.startsWith('stopped') && entries.push(`${level}: ${message}`)),
    });
    await node.send('hello');
    return node;
  };
  await expect((await open()).close()).rejects.toMatchObject({ reason: 'HANDOVER_FAILED' });
  await (await open({ data: newDirectory() })).close();
  expect(entries).toEqual([
    expect.stringMatching(/^info: stopped with 1 message .*; unconfirmed messages are on disk/),
  ]);
});

test.each(['SIGTERM', 'SIGINT'] as const)(
  'on %s, a plain node whose peer is silent exits with status 69',
  async (signal) => {
    const node = await programs.node(`-peers=${SILENT_ADDRESS}`, '-set=drainTimeout=300ms');
    await clientOf(node).sendMessage({ text: 'hello' });
    expect(await node.stop(signal)).toBe(69);
    expect(node.stderr).toContain('stopped with 1 message');
  },
);

test('a healthy pair stops without a warning, and a lone node warns about its message', async () => {
  const alice = await programs.localNode('-name=alice');
  const bob = await programs.localNode('-name=bob', `-peers=${alice.info.gossipAddress}`);
  const loner = await programs.localNode('-name=loner');
  await clientOf(bob).sendMessage({ text: 'hello', minReplicas: 2 });
  await clientOf(loner).sendMessage({ text: 'hello' });
  expect([await bob.stop(), await alice.stop(), await loner.stop()]).toEqual([0, 0, 0]);
  expect(bob.stderr + alice.stderr).not.toMatch(/warn/i);
  expect(loner.stderr).toMatch(/warn.*stopped with 1 message/i);
});

test('a node in simple mode stops without a handover', async () => {
  const node = await programs.localNode('-simple', `-peers=${SILENT_ADDRESS}`);
  await clientOf(node).sendMessage({ text: 'hello' });
  expect(await node.stop()).toBe(0);
  expect(node.stderr).not.toMatch(/handing over|stopped with/);
});

test('the TypeScript client reports a failed handover', async () => {
  await using node = await startNode({ peers: [SILENT_ADDRESS], flags: ['--set=drainTimeout=100ms'] });
  await node.send('hello');
  await expect(node.shutdown()).rejects.toMatchObject({ reason: 'HANDOVER_FAILED' });
});

test('closing a member that is still joining warns about its message', async () => {
  using warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  const node = await startNode({ cluster: 'test', join: [SILENT_ADDRESS] });
  await node.send('hello');
  await node.close();
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('stopped with 1 message'));
});

test('closing a fixture does not drain', async () => {
  const scope = new TestScope(0);
  const node = await scope.track(() => startNode({ cluster: 'test', join: [SILENT_ADDRESS] }));
  await node.send('hello');
  await scope.close();
  expect(node.program.output.join('\n')).not.toMatch(/handing over|stopped with/);
});
