// Fuzzes the TCP ports of real processes, with each combination of TLS, tokens and port sharing.
// PEERSTER_FUZZ_CONNECTIONS sets the total number of connections, which `make verify CHECK=fuzz` raises.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createSecureContext, type SecureContext } from 'node:tls';
import { afterEach, expect, test, vi } from 'vitest';
import { openPort } from '../../../src/api/server/bind.js';
import { Random } from '../../../src/core/protocol/random.js';
import { chooseDefaultSeed } from '../../../src/testbed/runner/default-seed.js';
import { makeTokenFile } from '../../api/access/secure-server.js';
import { ROOT } from '../../architecture/sources.js';
import { newDirectory } from '../../support/test-directory.js';
import { type ReadyMessage, type TestProcess, TestProcesses } from '../test-processes.js';
import { type FuzzTarget, fuzzConnections } from './connection-fuzzer.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

// These variables make glibc overwrite freed memory, so that a use after free in a server is likely to crash it.
vi.stubEnv('MALLOC_PERTURB_', '165').stubEnv('GLIBC_TUNABLES', 'glibc.malloc.tcache_count=0');

const SEED = chooseDefaultSeed();
const CONNECTIONS = Number(process.env['PEERSTER_FUZZ_CONNECTIONS'] || 800);
const TOKEN = 'secret';

interface Access {
  readonly tls: string | undefined;
  readonly tokenFile: string | undefined;
}

function toFlags({ tls, tokenFile }: Access): string[] {
  return [...(tls ? [`--tls=${tls}`] : []), ...(tokenFile ? [`--token-file=${tokenFile}`] : [])];
}

function startNode(access: Access, ...flags: string[]): TestProcess {
  const ports = ['--gossip-addr=127.0.0.1:0', '--ui-port=0', '--metrics=0'];
  return programs.start(['node', '--ready', '--output=none', ...ports, ...toFlags(access), ...flags]);
}

/** `--gui-port=0` would share the UIPort, so a separate web port needs a number. */
async function findFreePort(): Promise<number> {
  const server = createServer();
  const port = await openPort(server, '127.0.0.1', 0);
  await once(server.close(), 'close');
  return port;
}

/** An application that embeds a node and has no handler for uncaught exceptions. */
const APPLICATION = `
  const { EmbeddedNode } = await import(${JSON.stringify(`${ROOT}dist/index.js`)});
  const node = await EmbeddedNode.open({ name: 'a', gossipAddress: '127.0.0.1:0', uiPort: 0, ...JSON.parse(process.argv[1]) });
  process.once('SIGTERM', () => node.close());
  console.log(JSON.stringify({ ready: true, uiAddress: node.uiAddress }));`;

const SERVERS: Readonly<Record<string, (access: Access) => TestProcess | Promise<TestProcess>>> = {
  'a node with a shared port': (access) => startNode(access, '--gui-port=0'),
  'a node with a separate web port': async (access) => startNode(access, `--gui-port=${await findFreePort()}`),
  'a network server': (access) =>
    programs.start(['network', 'serve', '--ready', '--port=0', '--metrics=0', ...toFlags(access)]),
  'an embedded node': (access) =>
    programs.run(process.execPath, ['--input-type=module', '--eval', APPLICATION, JSON.stringify(access)]),
};

const CASES = Object.entries(SERVERS).flatMap(([server, start]) =>
  ['no credentials', 'TLS', 'tokens', 'TLS and tokens'].map((security) => [server, security, start] as const),
);

/** Returns TLS 1.2 and 1.3 contexts with and without the client certificate of a directory. */
function createTlsContexts(directory: string): SecureContext[] {
  const [cert, key] = ['client.pem', 'client-key.pem'].map((name) => readFileSync(join(directory, name)));
  return (['TLSv1.2', 'TLSv1.3'] as const).flatMap((maxVersion) => [
    createSecureContext({ maxVersion }),
    createSecureContext({ maxVersion, cert, key }),
  ]);
}

function portOf(url: string | undefined): number | undefined {
  return url === undefined ? undefined : Number(new URL(url).port);
}

function describeFailure(server: TestProcess): string {
  const replay = `PEERSTER_DEFAULT_SEED=${SEED} PEERSTER_FUZZ_CONNECTIONS=${CONNECTIONS} npx vitest run port-fuzz`;
  return `${server.stderr.slice(-4_000)}\nreplay with: ${replay}`;
}

test.each(CASES)('%s (%s) serves an authorized client after fuzzed connections', async (name, security, start) => {
  const access = {
    tls: security.includes('TLS') ? newDirectory() : undefined,
    tokenFile: security.includes('tokens') ? makeTokenFile(TOKEN) : undefined,
  };
  const server = await start(access);
  const ready: ReadyMessage & { readonly address?: string } = await server.ready();
  const address = ready.address ?? ready.uiAddress;
  const runClient = async (...argv: string[]): Promise<string> => {
    const client = programs.startLocally(...argv, `--address=${address}`, ...toFlags(access));
    return (await client.exited) === 0 ? 'served' : client.stderr;
  };
  const isNetwork = ready.address !== undefined;
  const firstCall = isNetwork ? ['network', 'create', '--topology=ring', '--nodes=3'] : ['send', 'first'];
  expect(await runClient(...firstCall)).toBe('served');

  const target: FuzzTarget = {
    grpcPort: portOf(`http://${address}`) as number,
    webPort: portOf(ready.webUrl),
    metricsPort: portOf(ready.metricsUrl),
    token: TOKEN,
    tlsContexts: access.tls === undefined ? [] : createTlsContexts(access.tls),
  };
  await fuzzConnections(target, Math.ceil(CONNECTIONS / CASES.length), new Random(SEED).fork(name + security));

  const client = await runClient(...(isNetwork ? ['network', 'list'] : ['send', 'hello']));
  const status = await server.stop();
  const hint = describeFailure(server);
  expect({ client, status }, hint).toEqual({ client: 'served', status: 0 });
  // The server survives an exception on a connection, but the exception is still a bug.
  expect(server.stderr, hint).not.toMatch(/internal error|Warning/);
  expect(server.errorLines.length, hint).toBeLessThan(30);
});

// Guards against a return of nodejs/node#64113 and #64850, with which about one of these connections in 1,000 crashes.
test('thousands of fuzzed HTTP/2 connections do not corrupt the heap of one node', async () => {
  const server = startNode({ tls: undefined, tokenFile: undefined }, '--gui-port=0');
  const grpcPort = portOf(`http://${(await server.ready()).uiAddress}`) as number;
  await fuzzConnections({ grpcPort, token: TOKEN, tlsContexts: [] }, 3_000, new Random(SEED));
  expect(await server.stop(), describeFailure(server)).toBe(0);
});

test('an exception outside the dispatch of a connection still ends a process that serves the API', async () => {
  const application = `${APPLICATION}
    setTimeout(() => { throw new Error('broken invariant'); });`;
  const server = programs.run(process.execPath, ['--input-type=module', '--eval', application, '{}']);
  expect([await server.exited, server.stderr]).toEqual([1, expect.stringContaining('Error: broken invariant')]);
});
