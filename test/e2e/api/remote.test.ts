// Tests remote access to nodes and servers with TLS certificates, bearer tokens and scopes.

import { copyFileSync, mkdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { runCommand, runCommandWith } from '../../support/run-command.js';
import { directoryForEachTest } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
let directory: string;
directoryForEachTest((path) => void (directory = path));
afterEach(() => programs.killAll());

/** Copies the CA certificate, client certificate and client key to a new directory, and returns that directory. */
function copyForClient(server: string): string {
  const copy = join(directory, 'copy');
  mkdirSync(copy);
  for (const file of ['ca.pem', 'client.pem', 'client-key.pem']) copyFileSync(join(server, file), join(copy, file));
  return copy;
}

describe('TLS with copied client credentials', () => {
  test('the send, call, client and messages commands connect to a node over TLS', async () => {
    const server = join(directory, 'server');
    const node = await programs.localNode('--name=alice', `--tls=${server}`);
    await node.until(({ stderr }) => stderr.includes('copy ca.pem, client.pem and client-key.pem'));
    expect(node.info).toMatchObject({ tls: server });
    expect(statSync(join(server, 'ca-key.pem')).mode & 0o777).toBe(0o600);
    const at = ['--address', node.info.uiAddress, '--tls', copyForClient(server)];
    expect(await runCommand('send', 'hello', ...at)).toMatchObject({
      lines: ['published as rumor 1 from alice'],
      errorLines: [],
    });
    expect((await runCommand('call', 'GetVersionVector', ...at)).lines).toEqual([
      expect.stringMatching(/^\{"versionVector":\[\{"origin":"alice","lastId":1,"epoch":"\w{16}"\}\]\}$/),
    ]);
    const [, port] = node.info.uiAddress.split(':');
    const client = await runCommandWith(
      { PEERSTER_TLS: join(directory, 'copy') },
      'client',
      `--ui-port=${port}`,
      '-msg=by the client',
      '-strict',
    );
    expect([client.status, client.errorLines]).toEqual([0, []]);
    expect((await runCommand('messages', '--json', ...at)).lines).toHaveLength(2);
  });
});

test('nodes of a token-protected network server cannot be called directly, only through the server', async () => {
  const tokens = join(directory, 'tokens');
  const server = programs.startLocally('network', 'serve', '--port=0', '--ready', '--token-file', tokens);
  const { address } = (await server.ready()) as unknown as { readonly address: string };
  const run = (...line: string[]) => runCommand(...line, '--address', address, '--token-file', tokens);
  for (const [engine, expectedError] of [
    ['processes', /invalid bearer token: not found/],
    ['local', undefined],
  ] as const) {
    const network = ['--network', engine];
    await run('network', 'create', '--topology=line', '--nodes=2', '--engine', engine, ...network);
    expect((await run('send', 'hello', '--node=n1', ...network)).lines).toEqual(['published as rumor 1 from n1']);
    expect((await run('network', 'run-until', 'converged', ...network)).status).toBe(0);
    const { nodes } = JSON.parse(
      (await run('call', 'ListNodes', JSON.stringify({ network: engine }))).lines.join(''),
    ) as {
      readonly nodes: readonly [{ readonly uiAddress?: string }];
    };
    const [{ uiAddress }] = nodes;
    expect([engine, uiAddress === undefined]).toEqual([engine, expectedError === undefined]);
    if (uiAddress === undefined) continue;
    const around = await runCommand('send', 'x', '--address', uiAddress, '--token-file', tokens);
    expect([around.status, around.errorLines]).toEqual([1, [expect.stringMatching(expectedError as RegExp)]]);
    await run('network', 'delete', engine);
    expect((await runCommand('send', 'x', '--address', uiAddress)).errorLines.join()).toContain('cannot reach a node');
  }
});

describe('TLS error messages', () => {
  test('a node or server refuses to listen on all interfaces without TLS and prints the corrected command', async () => {
    const node = await runCommand('node', '--ui-addr=0.0.0.0');
    expect([node.status, node.errorLines.join('\n')]).toEqual([
      2,
      expect.stringContaining('peerster node --ui-addr=0.0.0.0 --tls=certificates'),
    ]);
    const networks = await runCommand('network', 'serve', '--host=0.0.0.0');
    expect([networks.status, networks.errorLines.join('\n')]).toEqual([
      2,
      expect.stringContaining('peerster network serve --host=0.0.0.0 --tls=certificates'),
    ]);
  });

  test('commands explain a TLS mismatch, an untrusted server certificate and a missing CA file', async () => {
    const [plain, secure, other] = await Promise.all([
      programs.localNode(),
      programs.localNode(`--tls=${join(directory, 'secure')}`),
      programs.localNode(`--tls=${join(directory, 'other')}`),
    ]);
    for (const [address, tls, error] of [
      [secure.info.uiAddress, undefined, /this port requires TLS.*--tls DIR/],
      [plain.info.uiAddress, join(directory, 'secure'), /the server does not use TLS; start it with --tls=DIR/],
      [other.info.uiAddress, join(directory, 'secure'), /the server's certificate is not signed by the CA in ca.pem/],
      [secure.info.uiAddress, directory, /ca.pem does not exist; copy ca.pem, client.pem and client-key.pem/],
    ] as const)
      for (const command of [
        ['send', 'x'],
        ['call', 'GetNode'],
        ['network', 'list'],
      ]) {
        const { status, errorLines } = await runCommand(
          ...command,
          '--address',
          address,
          ...(tls === undefined ? [] : ['--tls', tls]),
        );
        expect([command, status, errorLines]).toEqual([command, 1, [expect.stringMatching(error)]]);
      }
  });
});

test('a read-scoped client certificate can list peers but not send messages, and an admin token can send messages', async () => {
  const [server, tokens] = [join(directory, 'server'), join(directory, 'tokens')];
  const node = await programs.localNode(`--tls=${server}`, `--token-file=${tokens}`);
  const made = await runCommand(
    'tls',
    'client',
    server,
    '--name=bob',
    '--scope=read',
    '--days=120',
    '--output-dir',
    join(directory, 'bob'),
  );
  expect([made.status, made.lines]).toEqual([
    0,
    [expect.stringContaining(`wrote a certificate for bob to ${join(directory, 'bob')} (scope read, valid until `)],
  ]);
  const at = ['--address', node.info.uiAddress];
  expect((await runCommand('peers', '--json', ...at, '--tls', join(directory, 'bob'))).status).toBe(0);
  expect((await runCommand('send', 'x', ...at, '--tls', join(directory, 'bob'))).errorLines).toEqual([
    'peerster send: SendMessage requires the write scope, but the caller has the read scope',
  ]);
  expect(readFileSync(tokens, 'utf8')).toMatch(/^admin [0-9a-f]{64}$/m);
  rmSync(join(server, 'client.pem'));
  rmSync(join(server, 'client-key.pem'));
  expect((await runCommand('send', 'x', ...at, '--tls', server, '--token-file', tokens)).status).toBe(0);
  const shown = await runCommand('tls', 'show', join(directory, 'bob'));
  expect(shown.lines[2]).toMatch(/^client.pem +bob +read +\d{4}-\d\d-\d\d/);
});
