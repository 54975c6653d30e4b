import { spawnSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { ConnectOptions } from '../../../clients/typescript/src/connect.js';
import { Network } from '../../../clients/typescript/src/network.js';
import { Node } from '../../../clients/typescript/src/node.js';
import { startNetwork, startNode } from '../../../clients/typescript/src/testing/index.js';
import { ROOT } from '../../architecture/sources.js';
import { TcpProxy } from '../../support/tcp-proxy.js';

/** What whoever reaches a server needs of the directory of its `-tls`. */
const THREE = ['ca.pem', 'client.pem', 'client-key.pem'];

const root = mkdtempSync(join(tmpdir(), 'peerster-tls-'));
const directory = join(root, 'alice');
const tokens = join(root, 'tokens');
const ends: (() => unknown)[] = [() => rmSync(root, { recursive: true })];
let address = '';
/** Speaks TLS with another authority. */
let other: Node;
/** Takes tokens only. */
let plain: Node;

beforeAll(async () => {
  const flags = [`-token-file=${tokens}`];
  address = (await start({ tls: directory, flags })).address;
  [other, plain] = await Promise.all([start({ tls: join(root, 'other') }), start({ flags })]);
});
afterAll(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

async function start(options: Parameters<typeof startNode>[0]) {
  const node = await startNode({ name: 'alice', ...options });
  ends.push(() => node.close());
  return node;
}

/** Copies files of a directory, as a person does with `cp`. */
function copy(from: string, to: string, names = THREE): string {
  mkdirSync(join(root, to), { recursive: true });
  for (const name of names) copyFileSync(join(from, name), join(root, to, name));
  return join(root, to);
}

/** The three files of somebody else. */
function certificatesFor(name: string, ...options: readonly string[]): string {
  runTls('client', directory, '--name', name, '--output-dir', join(root, name), ...options);
  return join(root, name);
}

function runTls(...argv: readonly string[]): void {
  const { status, stderr } = spawnSync(process.execPath, [`${ROOT}dist/peerster.cjs`, 'tls', ...argv], {
    encoding: 'utf8',
  });
  expect([status, stderr]).toEqual([0, expect.any(String)]);
}

async function sendTo(server: string, options: ConnectOptions): Promise<unknown> {
  await using node = Node.connect(server, options);
  return await node.send('hello');
}

test('the three copied files reach a node, also at an address that its certificate lacks', async () => {
  const tls = copy(directory, 'three');
  const tunnel = new TcpProxy(address);
  ends.push(() => tunnel.close());
  for (const at of [address, await tunnel.start('127.0.0.2')]) {
    await using node = Node.connect(at, { tls });
    expect((await node.info()).name).toBe('alice');
  }
});

test('the environment names the directory or a file of tokens unless options do', async () => {
  try {
    vi.stubEnv('PEERSTER_TLS', copy(directory, 'named'));
    await sendTo(address, {});
    vi.stubEnv('PEERSTER_TLS', copy(directory, 'authority', ['ca.pem']));
    vi.stubEnv('PEERSTER_TOKEN_FILE', tokens);
    await sendTo(address, {});
    await plain.info(); // which is reached as it says
    await sendTo(plain.address, { tls: '' });
  } finally {
    vi.unstubAllEnvs();
  }
});

test('a network and its nodes are reached over TLS', async () => {
  await using started = await startNetwork(
    { shape: { $case: 'topology', value: { name: 'line', nodes: 2 } } },
    { tls: join(root, 'server') },
  );
  await using network = Network.connect(started.address, started.name, {
    tls: copy(join(root, 'server'), 'of-server'),
  });
  await network.node('n1').send('hello');
  await network.awaitConverged();
});

describe('a server that the directory does not vouch for is not trusted:', () => {
  const expectDistrust = (server: string, details: string) =>
    expect(sendTo(server, { tls: directory })).rejects.toMatchObject({
      reason: 'UNTRUSTED_SERVER',
      details: expect.stringContaining(details),
    });

  test('one of another authority', async () => {
    await expectDistrust(other.address, 'another authority than ca.pem: copy ca.pem, client.pem and client-key.pem');
  });

  test('one whose certificate has expired', async () => {
    const expired = join(root, 'expired');
    cpSync(directory, expired, { recursive: true });
    runTls('renew', expired, '--days', '0');
    rmSync(join(expired, 'ca-key.pem')); // else the node would make a new one
    await expectDistrust((await start({ tls: expired })).address, 'has expired: renew it');
  });

  test('one that speaks no TLS', async () => {
    await expectDistrust(plain.address, 'speaks no TLS');
  });
});

describe('a client that the server does not know is told why:', () => {
  test('it shows no token', async () => {
    await plain.send('hello'); // started here, it is reached as it says
    await expect(sendTo(plain.address, {})).rejects.toMatchObject({
      reason: 'UNAUTHENTICATED',
      details: expect.stringContaining('token'),
    });
  });

  test('its certificate lacks a scope', async () => {
    const tls = certificatesFor('reader', '--scope', 'read');
    await using node = Node.connect(address, { tls });
    await node.info();
    await expect(node.send('hello')).rejects.toMatchObject({
      reason: 'MISSING_SCOPE',
      metadata: { requiredScope: 'write', scope: 'read' },
    });
  });
});

test('a token stands for a certificate', async () => {
  const token = readFileSync(tokens, 'utf8').trim().split(/\s/).at(-1);
  await sendTo(address, { tls: copy(directory, 'with-token', ['ca.pem']), token });
});

test.each(THREE)('a directory without %s, or with something else in its place, is refused', async (name) => {
  const tls = copy(directory, `without-${name}`);
  const expectInvalid = (details: RegExp) =>
    expect(sendTo('127.0.0.1:1', { tls })).rejects.toMatchObject({
      reason: 'INVALID_CREDENTIALS',
      details: expect.stringMatching(details),
    });
  writeFileSync(join(tls, name), 'hello');
  await expectInvalid(/cannot be used.*copy ca\.pem, client\.pem and client-key\.pem/);
  rmSync(join(tls, name));
  await expectInvalid(new RegExp(`there is no .*${name}: copy ca.pem, client.pem and client-key.pem`));
});

test('a watch over TLS goes on after cuts, and ends with a server that it does not trust', async () => {
  const proxy = new TcpProxy(address);
  ends.push(() => proxy.close());
  await using watched = Node.connect(await proxy.start(), { tls: directory });
  await using node = Node.connect(address, { tls: directory });
  const watch = await watched.subscribe();
  for (let number = 0; number < 10; number++) {
    await node.send(String(number));
    expect((await watch.next()).value).toMatchObject({ text: String(number) });
    proxy.disconnectAll();
  }
  proxy.target = other.address;
  proxy.disconnectAll();
  await expect(watch.next()).rejects.toMatchObject({ reason: 'UNTRUSTED_SERVER' });
});
