import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmdirSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Node, type PeersterError } from '../../../clients/typescript/src/index.js';
import { describeFailure, startNetwork, startNode } from '../../../clients/typescript/src/testing/index.js';
import { toServerFlags } from '../../../clients/typescript/src/testing/start.js';
import { ProgramInterface } from '../../../src/gen/peerster/v1alpha/network.js';
import { createClusterKeyFile } from '../../../src/node/cluster-key-file.js';
import { rejectionOf } from '../../support/rejection.js';
import { requires } from '../../support/requires.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { directoryForEachTest } from '../../support/test-directory.js';

let directory: string;
directoryForEachTest((path) => void (directory = path));

/** Calls a network server with a bearer token, and returns the HTTP status. */
async function callServer(address: string, token = ''): Promise<number> {
  const response = await fetch(`http://${address}/peerster.v1alpha.NetworkService/ListNetworks`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` },
    body: '{}',
  });
  return response.status;
}

test('startNode fails with NOT_STARTED and names the temporary directory if that directory is missing', async () => {
  vi.stubEnv('TMPDIR', join(directory, 'missing'));
  await expect(startNode().finally(() => vi.unstubAllEnvs())).rejects.toMatchObject({
    reason: 'NOT_STARTED',
    message: expect.stringContaining(`temporary directory ${join(directory, 'missing')}`),
  });
});

test('startNode defaults to the tree strategy and resolves paths in flags against the working directory', async () => {
  const flags = ['--set=coin=0.3', '--shared=test/clients/live'];
  await expect(startNode({ flags })).rejects.toThrow(
    'setting coin applies only to the mongering strategy, but nodes use tree by default',
  );
  await using node = await startNode({ flags, strategy: 'mongering' });
  expect((await node.info()).settings).toContainEqual(expect.objectContaining({ name: 'coin', value: 0.3 }));
  expect(await node.sharePath('start.test.ts')).toMatchObject({ name: 'start.test.ts' });
});

test('a node shares the right content from an iterator that reuses its buffer', async () => {
  await using node = await startNode();
  const content = Uint8Array.from({ length: 40 }, (_, index) => index);
  function* readBytes() {
    const buffer = Buffer.alloc(1);
    for (const byte of content) yield buffer.fill(byte);
  }
  expect((await node.share('a', readBytes())).metahash).toBe((await node.share('b', content)).metahash);
});

test('startNode refuses an unknown option', async () => {
  await expect(startNode({ storage: true } as never)).rejects.toThrow('unknown option "storage"');
});

test('startNetwork creates no certificates if the tls option is empty', () => {
  expect(toServerFlags({ tls: '' })).toEqual([]);
});

test('describeFailure writes the trace if it shortens an error within a surrogate pair', async () => {
  vi.stubEnv('TMPDIR', directory);
  onTestFinished(() => void vi.unstubAllEnvs());
  await using network = await startNetwork({ nodes: 1 });
  expect(await describeFailure(network, 'test', `x${'😀'.repeat(3_000)}`)).toMatch(/^trace: .*\ndiagram: /m);
});

test('startNode refuses a tag key that the flag would split', async () => {
  await expect(startNode({ tags: { 'a=b': 'c' } })).rejects.toThrow('invalid tag key "a=b"');
});

test('startNode passes the seeds, the cluster key, the tags and the membership switch to the node', async () => {
  const clusterKey = join(directory, 'cluster.key');
  createClusterKeyFile(clusterKey);
  await using alice = await startNode({ name: 'alice', clusterKey });
  await using bob = await startNode({ name: 'bob', clusterKey, join: [alice], tags: { role: 'db', zones: 'a,b=c' } });
  await expect
    .poll(() => alice.members(), { timeout: 10_000 })
    .toMatchObject([{ name: 'alice' }, { name: 'bob', tags: { role: 'db', zones: 'a,b=c' } }]);
  expect(await bob.info()).toMatchObject({ encrypted: true });
  await expect(startNode({ join: [alice], membership: false })).rejects.toThrow('--membership=false');
});

test.for([
  '--ui-port 0 -gossipAddr 127.0.0.1:0',
  '-UIPort=00 --gossip-addr=0.0.0.0:00 --gui-port=0 --metrics=0',
  '--gossip-addr=localhost:0 --advertise=127.0.0.1:9 --cluster=test',
])('a restart starts the same node with %s, whatever the test has changed', async (words, { onTestFinished }) => {
  const flags = words.split(' ');
  await using node = await startNode({ flags, data: relative('.', join(directory, 'data')) });
  const describe = async () => ({ ...(await node.program.ready()), pid: 0, incarnation: '' });
  const before = await describe();
  await node.send('stored');
  flags.push('--no-such-flag');
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('PEERSTER_PROGRAM', join(directory, 'missing'));
  vi.stubEnv('PEERSTER_LOG_LEVEL', 'invalid');
  await node.restart();
  expect(await describe()).toEqual(before);
  expect((await node.messages().next()).value).toMatchObject({ text: 'stored' });
});

test('startNetwork protects a server that allows programs with a token that only its user can read', async () => {
  writeFileSync(
    join(directory, 'node.sh'),
    `env >>${directory}/env; while read event; do echo '{"done":true}'; done\n`,
  );
  const external = { directory, node: 'sh node.sh', programInterface: ProgramInterface.PROGRAM_INTERFACE_STDIO };
  await using network = await startNetwork({ topology: 'line', nodes: 2, external });
  const { address = '', tokenFile = '' } = await network.program.ready();
  expect([await callServer(address), await callServer(address, network.token)]).toEqual([401, 200]);
  expect(network.webUrl).toBe(`http://${address}/?token=${encodeURIComponent(network.token ?? '')}#/${network.name}`);
  expect(statSync(dirname(tokenFile)).mode & 0o077).toBe(0);
  expect(readFileSync(join(directory, 'env'), 'utf8')).not.toContain(network.token);
  await network.close();
  expect(existsSync(tokenFile)).toBe(false);
});

test('startNetwork protects a server that allows only custom strategies with a token', async () => {
  await using network = await startNetwork({ topology: 'line', nodes: 2, strategy: 'examples/strategies/flood.ts' });
  const { address = '' } = await network.program.ready();
  expect([await callServer(address), await callServer(address, network.token)]).toEqual([401, 200]);
});

test("a program can read the server's token only outside the sandbox", requires('sandbox'), async () => {
  writeFileSync(join(directory, 'node.sh'), `while read event; do echo '{"done":true}'; done\n`);
  const external = {
    directory,
    build: [`if grep -qs . '${tmpdir()}'/peerster-token-*/token; then exit 42; fi`],
    node: 'sh node.sh',
    programInterface: ProgramInterface.PROGRAM_INTERFACE_STDIO,
  };
  await expect(startNetwork({ topology: 'line', nodes: 2, external })).rejects.toThrow('status 42');
  await using network = await startNetwork({ topology: 'line', nodes: 2, external: { ...external, sandboxed: true } });
  expect(network.token).toBeDefined();
});

test('a new client does not inherit the reconnect backoff of another client', async ({ onTestFinished }) => {
  await using alice = await startNode({ name: 'alice' });
  const proxy = new TcpProxy('127.0.0.1:1');
  onTestFinished(() => proxy.close());
  const address = await proxy.start();
  await using first = Node.connect(address);
  await expect(first.info()).rejects.toThrow(/connect/i);
  proxy.target = alice.address;
  await using second = Node.connect(address);
  expect(await second.info()).toMatchObject({ name: 'alice' });
});

/** Returns whether a process exists. */
function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

test('concurrent calls of kill, restart and close take turns, and leave no process', async () => {
  const node = await startNode();
  const pids: number[] = [];
  const restart = async () => {
    await node.restart();
    pids.push(node.program.pid as number);
  };
  const calls = [restart(), restart(), node.kill(), node.kill(), restart(), node.close(), restart(), node.kill()];
  const outcomes = calls.map((call) => call.then(() => 'done').catch(({ reason }: PeersterError) => reason));
  await node.close();
  expect(pids.filter(isRunning)).toEqual([]);
  expect((await Promise.all(outcomes)).join()).toBe(
    'done,done,done,INVALID_STATE,done,done,CLIENT_CLOSED,CLIENT_CLOSED',
  );
});

test('an aborted restart rejects at once, and close stops the process that it starts', async () => {
  const node = await startNode();
  const { pid } = node.program;
  const cause = new Error('never mind');
  await expect(node.kill({ signal: AbortSignal.abort(cause) })).rejects.toBe(cause);
  expect(node.program.pid).toBe(pid);
  const controller = new AbortController();
  const restart = node.restart({ signal: controller.signal });
  await setImmediate();
  controller.abort(cause);
  await expect(restart).rejects.toBe(cause);
  await node.close();
  expect(node.program.pid).toBeUndefined();
  await using client = Node.connect(node.address);
  await expect(client.info()).rejects.toThrow('ECONNREFUSED');
});

test('a node is down when shutdown returns', async () => {
  await using node = await startNode();
  await node.shutdown();
  await expect(node.kill()).rejects.toMatchObject({ reason: 'INVALID_STATE' });
});

test('a node can be restarted after a restart has failed', async () => {
  const clusterKey = join(directory, 'cluster.key');
  createClusterKeyFile(clusterKey);
  await using node = await startNode({ clusterKey });
  renameSync(clusterKey, `${clusterKey}.moved`);
  const { message } = await rejectionOf(node.restart());
  expect(message).toContain(clusterKey);
  expect(message, 'the output of the first start').not.toContain('node started');
  renameSync(`${clusterKey}.moved`, clusterKey);
  await node.restart();
  expect(await node.info()).toMatchObject({ encrypted: true });
});

test('a node restarts after its working directory has been deleted', async () => {
  const cwd = join(directory, 'work');
  mkdirSync(cwd);
  const spy = vi.spyOn(process, 'cwd').mockReturnValue(cwd);
  await using node = await startNode({ name: 'alice' }).finally(() => spy.mockRestore());
  rmdirSync(cwd);
  await node.restart();
  expect(await node.info()).toMatchObject({ name: 'alice' });
});

test("a started node ignores the options in the user's environment", async ({ onTestFinished }) => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('PEERSTER_PEERS', '127.0.0.1:9');
  await using node = await startNode();
  expect(await node.peers()).toEqual([]);
});

test.for(['close', 'delete'] as const)(
  'concurrent restarts of a node on the processes engine leave one process, and %s leaves none',
  async (end) => {
    const name = `node-${randomUUID()}`;
    const countProcesses = () =>
      execFileSync('ps', ['-A', '-ww', '-o', 'args=']).toString().split(`--name=${name}`).length - 1;
    await using network = await startNetwork({ engine: 'processes', topology: [[name, 'other']] });
    const node = network.node(name);
    await Promise.all([node.restart(), node.kill(), node.restart(), node.restart()]);
    expect(countProcesses()).toBe(1);
    const restarts = [node.restart(), node.restart(), node.restart()];
    const settled = Promise.allSettled(restarts);
    await restarts[0];
    await network[end]();
    expect(countProcesses()).toBe(0);
    const reasons = (await settled).map((result) => 'reason' in result && (result.reason as PeersterError).reason);
    expect(reasons).not.toContain('PROGRAM_FAILED');
  },
);
