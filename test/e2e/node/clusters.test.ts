// Tests that every way to start a node or a network accepts a cluster name, and that clusters stay apart.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { startNetwork } from '../../../clients/typescript/src/testing/start.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { formatNetworkFile } from '../../../src/testbed/network-file/write/network-file.js';
import { encode } from '../../../src/wire/codec.js';
import { startNode } from '../../api/embedded-node/test-nodes.js';
import { toArray } from '../../support/messages.js';
import { openNetwork, writeNetworkFile } from '../../support/open-network.js';
import { requires } from '../../support/requires.js';
import { runCommand } from '../../support/run-command.js';
import { runScenarioOnce } from '../../support/scenarios.js';
import { newDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';
import { buildGoNode } from '../tools.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

describe('a node with a cluster name', () => {
  test('a node gossips only within its cluster, and both sides of a mismatch log it', async () => {
    const warnings: string[] = [];
    const onDiagnostic = (_level: string, message: string): void => void warnings.push(message);
    const plain = await startNode('plain', { onDiagnostic });
    const red = await startNode('red1', { cluster: 'red', peers: [plain], onDiagnostic });
    await plain.addPeer(red);
    const { info } = await programs.localNode('--name=red2', '--cluster=red', `--peers=${red.gossipAddress}`);
    await red.send('for red only');
    const status = async () => (await runCommand('status', '--address', info.uiAddress)).lines.join('\n');
    await expect.poll(status).toMatch(/^Cluster: +red$.*^Messages: +1\nReplication: +no stalls$/ms);
    await expect.poll(() => warnings.join()).toContain('start this node with --join=SEED --cluster=red');
    await expect.poll(() => warnings.join()).toContain('start the sender with --join=SEED --cluster=red');
    expect(await toArray(plain.messages())).toEqual([]);
  });

  test('a Go course node accepts nothing from a member and does not learn its address', requires('go'), async () => {
    const socket = createSocket('udp4').bind(0, '127.0.0.1');
    onTestFinished(() => void socket.close());
    await once(socket, 'listening');
    const address = `127.0.0.1:${socket.address().port}`;
    const go = programs.run(`${buildGoNode()}/Peerster`, [
      '-name=go',
      '-UIPort=0',
      '-gossipAddr=127.0.0.1:0',
      `-peers=${address}`,
      '-antiEntropy=0.05',
      '-variant=reports-malformed',
    ]);
    const [, { port }] = await once(socket, 'message');
    const { info } = await programs.node('--cluster=red', '--strategy=mongering', `--peers=127.0.0.1:${port}`);
    const text = 'x'.repeat(500);
    await runCommand('send', '--address', info.uiAddress, text);
    // This variant prints the size of each datagram in which it finds no message.
    await go.until(({ lines }) => lines.some((line) => Number(/unchanged after (\d+)/.exec(line)?.[1]) > text.length));
    socket.send(encode(rumor('ann', 1, 'for the course'), 'course'), port, '127.0.0.1');
    await go.until(({ lines }) => lines.includes(`PEERS ${address}`));
    expect(go.lines.filter((line) => /^(RUMOR|STATUS)/.test(line))).toEqual([
      expect.stringContaining('for the course'),
    ]);
  });

  test.for([
    ['red', 'blue', 'was created in cluster "red" and cannot be used in cluster "blue"'],
    ['red', undefined, 'cannot be used in the default mode without a cluster; start the node with --cluster=red'],
    [undefined, 'red', 'start the node without cluster options'],
  ] as const)('a data directory of cluster %s refuses cluster %s and stays usable', async ([first, second, error]) => {
    const directories = { data: newDirectory() };
    const node = await startNode('A', { cluster: first, directories });
    await node.send('kept');
    await node.close();
    await expect(startNode('A', { cluster: second, directories })).rejects.toThrow(error);
    expect(await toArray((await startNode('A', { cluster: first, directories })).messages())).toMatchObject([
      { text: 'kept' },
    ]);
  });

  test.for([
    [['--cluster=a b'], 'invalid cluster name "a b"'],
    [[`--cluster=${'a'.repeat(33)}`], 'must be 1 to 32'],
    [['--cluster=red', '--simple'], 'simple mode is not supported in cluster "red"'],
    [['--cluster=red', '--set=extensions=0'], 'extensions=false is not supported in cluster "red"'],
  ] as const)('peerster node %s is a usage error', async ([flags, error]) => {
    expect(await runCommand('node', ...flags)).toMatchObject({
      status: 2,
      errorLines: expect.arrayContaining([expect.stringContaining(error)]),
    });
  });
});

describe('a network with a cluster name', () => {
  test.for(['emulated', 'local', 'processes'] as const)(
    'the %s engine runs its nodes in the cluster',
    async (engine) => {
      await using network = await startNetwork({ engine, topology: 'line', nodes: 2, cluster: 'red' });
      await network.node('n2').awaitMessage(await network.node('n1').send('hello'));
      expect((await network.node('n2').info()).cluster).toBe('red');
      await expect(network.rpc.addNodes({ network: network.name, nodes: [{ strategy: 'simple' }] })).rejects.toThrow(
        'simple mode is not supported',
      );
    },
  );

  test('the emulator counts the envelope, and a capture does not change the traffic', async () => {
    const file = 'nodes: 3\ntopology: ring\nend: 3 s\nwarmUp: 0 s\n';
    const run = async (extra: string) => {
      const { traffic } = (await runScenarioOnce(parseNetworkFile(file + extra, 'test.yaml'))).report;
      return traffic.find(({ kind }) => kind === 'status') as (typeof traffic)[number];
    };
    const [short, long] = [await run('cluster: red'), await run('cluster: red12345')];
    expect(short.packets).toBeGreaterThan(0);
    expect(long.bytes).toBe(short.bytes + 5 * short.packets);
    expect(await run(`cluster: red\npcap: ${newDirectory()}`)).toEqual(short);
  });

  test.for([10, 500, 3_000])(
    'the emulator counts the encoded size of datagrams with %d-byte messages',
    async (size) => {
      const file = `nodes: 3\ntopology: ring\ncluster: red\nworkload: { from: n1, messages: 20, every: 1 ms, size: ${size} B }\n`;
      const run = async (extra: string) =>
        (await runScenarioOnce(parseNetworkFile(file + extra, 'test.yaml'))).report.traffic;
      // The emulator encodes datagrams only if they are captured.
      expect(await run('')).toEqual(await run(`pcap: ${newDirectory()}`));
    },
  );

  test('the traffic checks accept the epochs and fragments of a cluster, also after a restart', async () => {
    const file = `nodes: 3\ntopology: line\ncluster: red\nstrategy: mongering\nstorage: true\npcap: ${newDirectory()}
workload: { from: n1, messages: 4, every: 100 ms, size: 3000 B }
timeline: [{ at: 1 s, crash: n1 }, { at: 1100 ms, restart: n1, memory: lost }, { at: 1500 ms, publish: { from: n1, text: again } }]`;
    const { result } = await runScenarioOnce(
      parseNetworkFile(`${file}\nwarmUp: 0 s\ntimeout: 10 s\nassert: noneLost`, 'test.yaml'),
      {
        engine: 'local',
      },
    );
    expect(result).toMatchObject({ violations: [], failures: [] });
  });

  test('a network file keeps its cluster when it is written, and rejects what a cluster does not support', () => {
    const file = 'nodes: 2\ntopology: line\ncluster: red\n';
    expect(formatNetworkFile(parseNetworkFile(file, 'test.yaml'))).toContain('cluster: red');
    for (const extra of ['strategy: simple', 'overrides: { nodes: n1, settings: { extensions: 0 } }'])
      expect(() => parseNetworkFile(file + extra, 'test.yaml')).toThrow('not supported in cluster "red"');
  });

  test('GetNode reports a stall on a link that carries Statuses but not the message', async () => {
    const file = 'nodes: 2\ntopology: line\ncluster: red\nlinks: { mtu: 200 B }';
    const network = await openNetwork({ file: writeNetworkFile(file) });
    await network.node('n1').send('x'.repeat(500));
    await network.advance(40_000);
    expect((await network.node('n2').info()).stalls).toMatchObject([
      { origin: 'n1', lastId: 0, peerLastId: 1, cause: 'not-received' },
    ]);
  });
});
