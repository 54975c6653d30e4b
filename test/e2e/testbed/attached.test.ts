// Tests `peerster network run --attach`, which runs a scenario on nodes that are already running.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { type Connection, connect, connectToService } from '../../../clients/typescript/src/connect.js';
import { EventLoop } from '../../../clients/typescript/src/event-loop.js';
import { Network } from '../../../clients/typescript/src/network.js';
import { AttachmentServiceDefinition } from '../../../src/gen/peerster/v1alpha/attachment.js';
import { uploadRequests } from '../../api/sharing.js';
import { runCommand } from '../../support/run-command.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { startTestServer } from '../../testbed/server/test-server.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
const { path: directory } = makeTestDirectory();
afterEach(() => programs.killAll());

interface NodeAddresses {
  readonly name: string;
  readonly api: string;
  readonly gossip: string;
}

/** Starts nodes with --allow-attach. An `@` in a flag is replaced with the node's name. */
function startNodes(names: readonly string[], ...flags: string[]): Promise<readonly NodeAddresses[]> {
  return Promise.all(
    names.map(async (name) => {
      const { info } = await programs.localNode(
        `--name=${name}`,
        '--allow-attach',
        '--output=none',
        ...flags.map((flag) => flag.replace('@', name)),
      );
      return { name, api: info.uiAddress, gossip: info.gossipAddress };
    }),
  );
}

let files = 0;
function writeFile(text: string): string {
  const file = join(directory, `${files++}.yaml`);
  writeFileSync(file, text);
  return file;
}

const writeList = (nodes: readonly NodeAddresses[], more: object = {}): string =>
  writeFile(JSON.stringify({ ...more, nodes }));

/** Runs a line topology of `count` nodes (n1, n2, ...) on the given attached nodes. */
const runLine = (count: number, nodes: readonly NodeAddresses[]) =>
  runCommand(
    'network',
    'run',
    writeFile(`{ nodes: ${count}, topology: line, warmUp: 100 ms }`),
    '--attach',
    writeList(nodes),
  );

const STORM = `
name: storm
nodes: 4
topology: ring
settings: { antiEntropy: 200 ms }
warmUp: 100 ms
links: { loss: 10%, delay: 1-5 ms }
workload: { from: n1, every: 40 ms, messages: 10 }
timeline:
  - { at: 50 ms, partition: [[n1, n2], [n3, n4]], id: cut }
  - { at: 100 ms, crash: n3 }
  - { at: 300 ms, restart: n3, memory: lost }
  - { at: 350 ms, heal: cut }
  - { at: 400 ms, pause: n2 }
  - { at: 500 ms, resume: n2 }
timeout: 20 s
assert: [inOrder, noneLost, delivered]
`;

test("network run --attach runs a scenario over TLS and restores every node's previous state", async () => {
  const tls = join(directory, 'certificates');
  const nodes = await startNodes(['n1', 'n2', 'n3', 'n4'], `--tls=${tls}`);
  const run = await runCommand(
    'network',
    'run',
    writeFile(STORM),
    '--attach',
    writeList(nodes, { tls: 'certificates' }),
  );
  expect([run.status, run.errorLines]).toEqual([0, []]);
  expect(run.lines[0]).toBe('storm: 4 nodes, ring, attached, anti-entropy on, 1 run');
  expect(run.lines.join('\n')).toMatch(/after correcting for node clock offsets, times are accurate to \d+\.\d ms/);
  for (const { api } of nodes) await using(connect(api, { tls }), expectEmptyNode);
});

test('attaching logs no warning except that the run does not use the cluster key', async () => {
  const key = join(directory, 'cluster.key');
  await runCommand('cluster-key', 'create', key);
  const flags = ['--allow-attach', '--gossip-addr=0.0.0.0:0', '--advertise=127.0.0.1:0', '--log-level=warn'];
  const encrypted = await programs.localNode('--name=n1', `--cluster-key=${key}`, ...flags);
  const plain = await programs.localNode('--name=n2', ...flags);
  const nodes = [encrypted, plain].map(({ info }) => ({
    name: info.name,
    api: info.uiAddress,
    gossip: info.gossipAddress,
  }));
  expect((await runLine(2, nodes)).status).toBe(0);
  await using(connect(encrypted.info.uiAddress), ({ node }) =>
    expect.poll(async () => (await node.getNode({})).node?.encrypted).toBe(true),
  );
  await Promise.all([encrypted.stop(), plain.stop()]);
  expect(encrypted.stderr.trim().split('\n')).toEqual([expect.stringContaining('does not use the cluster key')]);
  // The node without a key has logged this warning at startup.
  expect(plain.stderr.trim().split('\n')).toEqual([expect.stringContaining('is not encrypted')]);
});

async function using(connection: Connection, act: (connection: Connection) => Promise<void>): Promise<void> {
  await act(connection).finally(() => connection.close());
}

async function expectEmptyNode({ node }: Connection): Promise<void> {
  await expect.poll(async () => (await node.getVersionVector({})).versionVector).toEqual([]);
  expect((await node.listPeers({})).peers).toEqual([]);
}

test("a node that is attached to a test run detaches and restores its original messages when the run's lease expires", async () => {
  const [addresses] = (await startNodes(['n1'], `--data=${join(directory, 'data')}`)) as [NodeAddresses];
  const own = connect(addresses.api);
  const { epoch } = await own.node.sendMessage({ text: 'mine' });
  const { client, close } = connectToService(AttachmentServiceDefinition, addresses.api, {});
  await client.attach({ runId: 'r', leaseDuration: { seconds: 2n, nanos: 0 }, strategy: 'tree', seed: 1n });
  const originsOf = async () =>
    (await own.node.getVersionVector({}).catch(() => ({ versionVector: [] }))).versionVector;
  await expect
    .poll(
      () =>
        client.updateAttachment({ runId: 'r' }).then(
          ({ instance }) => instance,
          () => 'begins',
        ),
      { timeout: 10_000 },
    )
    .toBe(1);
  expect(await originsOf()).toEqual([]);
  await expect.poll(originsOf).toEqual([{ origin: 'n1', epoch, lastId: 1 }]);
  await expect(client.updateAttachment({ runId: 'r' })).rejects.toThrow('n1 is no longer attached to this run');
  own.close();
  close();
});

test("messages that nodes published before they were attached to a run are kept separate from the run's messages", async () => {
  const nodes = await startNodes(['n1', 'n2', 'n3', 'n4'], `--data=${join(directory, 'of-@')}`);
  const [first, ...others] = nodes.map(({ api }) => connect(api)) as [Connection, ...Connection[]];
  for (const { gossip } of nodes.slice(1)) await first.node.addPeer({ address: gossip });
  const { epoch } = await first.node.sendMessage({ text: 'mine' });
  const originsOf = async ({ node }: Connection) =>
    (await node.getVersionVector({}).catch(() => ({ versionVector: [] }))).versionVector;
  const own = [{ origin: 'n1', epoch, lastId: 1 }];
  for (const each of [first, ...others]) await expect.poll(() => originsOf(each)).toEqual(own);
  const { status, errorLines } = await runCommand('network', 'run', writeFile(STORM), '--attach', writeList(nodes));
  expect([status, errorLines]).toEqual([0, []]);
  for (const each of [first, ...others]) await expect.poll(() => originsOf(each)).toEqual(own);
  for (const each of [first, ...others]) each.close();
});

test('two concurrent runs that need the same nodes both succeed, one after the other', async () => {
  const nodes = await startNodes(['n1', 'n2']);
  const runs = await Promise.all([runLine(2, nodes), runLine(2, nodes.toReversed())]);
  expect(runs.map(({ status, errorLines }) => [status, errorLines])).toEqual([
    [0, []],
    [0, []],
  ]);
});

test('an attached node restores its ephemeral metrics port and its added peers after each run', async () => {
  const [n2] = (await startNodes(['n2'])) as [NodeAddresses];
  const { info } = await programs.localNode('--name=n1', '--allow-attach', '--output=none', '--metrics=0');
  const own = connect(info.uiAddress);
  await own.node.addPeer({ address: n2.gossip });
  for (let run = 0; run < 2; run++) {
    expect((await runLine(2, [{ name: 'n1', api: info.uiAddress, gossip: info.gossipAddress }, n2])).status).toBe(0);
    await expect
      .poll(async () => (await own.node.listPeers({}).catch(() => ({ peers: [] }))).peers)
      .toMatchObject([{ address: n2.gossip, configured: true }]);
    await expect.poll(async () => (await fetch(info.metricsUrl as string).catch(() => undefined))?.ok).toBe(true);
  }
  own.close();
});

test('network run --attach names each node that it cannot attach and suggests a fix', async () => {
  const [n1, n2, n3] = (await startNodes(['n1', 'n2', 'n3'])) as [NodeAddresses, NodeAddresses, NodeAddresses];
  const attachError = async (...nodes: readonly NodeAddresses[]) =>
    (await runLine(nodes.length, nodes)).errorLines.at(-1);
  const { info } = await programs.localNode('--name=n2');
  expect(await attachError(n1, { name: 'n2', api: info.uiAddress, gossip: info.gossipAddress })).toMatch(
    /n2 at .*; start it with --allow-attach/,
  );
  expect(await attachError(n1, { ...n2, api: n3.api })).toMatch(/the node at .* is named n3, not n2; .*-name=n2/);
  expect(await attachError(n1, { ...n2, gossip: n3.gossip }, { ...n3, gossip: n2.gossip })).toMatch(
    // Either neighbor may detect the mismatch first.
    /expected node (n2 at .* but found n3|n3 at .* but found n2); correct "gossip"/,
  );
  expect((await runLine(2, [n1])).errorLines.at(-1)).toMatch(
    /the list of attached nodes \(1 in total\) does not include n2/,
  );

  expect((await runCommand('send', 'hello', '--address', n2.api)).status).toBe(0);
  expect(await attachError(n1, n2)).toMatch(
    /n2 has 1 message .*restart the node to discard them, or start it with --data/,
  );
  const own = connect(n1.api);
  await own.node.shareFile(uploadRequests('notes.txt', Buffer.from('all that I know')));
  own.close();
  expect(await attachError(n1)).toMatch(/n1 has 1 file in memory that would be lost by attaching to it; .*-data/);
});

test('an event loop runs applications on attached nodes through a pause and both kinds of restart', async () => {
  const nodes = await startNodes(['n1', 'n2']);
  const attached = nodes.map(({ name, api, gossip }) => ({ name, apiAddress: api, gossipAddress: gossip }));
  const { address, networks } = await startTestServer();
  await networks.createNetwork({ shape: { $case: 'topology', value: { name: 'line', nodes: 2 } }, attached });
  await using network = await Network.open(address);
  await using loop = new EventLoop(network);
  const inboxes = await loop.start((app) => {
    const texts: string[] = [];
    app.onMessage(({ text }) => texts.push(text));
    return texts;
  });
  const sent: string[] = [];
  const sendAndReceive = async (text: string): Promise<void> => {
    sent.push(text);
    await network.node('n1').send(text);
    await loop.runUntil(() => inboxes.get('n2')?.length === sent.length);
    expect(inboxes.get('n2')).toEqual(sent);
  };
  await sendAndReceive('first');
  const first = inboxes.get('n2');
  await network.pause('n2');
  await network.resume('n2');
  await sendAndReceive('after the pause');
  expect(inboxes.get('n2')).toBe(first);
  for (const keepMemory of [true, false]) {
    await network.kill('n2');
    await loop.runUntil(() => !inboxes.has('n2'));
    await network.node('n2').restart({ keepMemory });
    await sendAndReceive('after a restart');
  }
  await network.delete();
});
