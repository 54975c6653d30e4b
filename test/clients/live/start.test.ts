import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { Node } from '../../../clients/typescript/src/index.js';
import { startNetwork, startNode } from '../../../clients/typescript/src/testing/index.js';
import { ProgramInterface } from '../../../src/gen/peerster/v1alpha/network.js';
import { createClusterKeyFile } from '../../../src/node/cluster-key-file.js';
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

test('startNode defaults to the tree strategy and resolves paths in flags against the working directory', async () => {
  const flags = ['--set=coin=0.3', '--shared=test/clients/live'];
  await expect(startNode({ flags })).rejects.toThrow(
    'setting coin applies only to the mongering strategy, but nodes use tree by default',
  );
  await using node = await startNode({ flags, strategy: 'mongering' });
  expect((await node.info()).settings).toContainEqual(expect.objectContaining({ name: 'coin', value: 0.3 }));
  expect(await node.sharePath('start.test.ts')).toMatchObject({ name: 'start.test.ts' });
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

test('a started node restarts on the same ports if the flags give port 0 as a separate argument', async () => {
  await using node = await startNode({ flags: ['--ui-port', '0', '-gossipAddr', '127.0.0.1:0'] });
  const { uiAddress, gossipAddress } = await node.info();
  await node.restart();
  expect(await node.info()).toMatchObject({ uiAddress, gossipAddress });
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
