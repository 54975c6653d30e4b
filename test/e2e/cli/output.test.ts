// Tests the output formats and log levels of `peerster node` and `peerster network serve`.

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { VERSION } from '../../../src/version.js';
import { PROGRAM } from '../../support/build.js';
import { readExposition } from '../../support/exposition.js';
import { runCommand } from '../../support/run-command.js';
import { newDirectory } from '../../support/test-directory.js';
import { InProcessCommand, type TestProcess, TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

/** Parses every line of stdout and stderr as JSON. Throws if a line is not valid JSON. */
function parseAll({ lines, errorLines }: TestProcess): readonly Record<string, unknown>[] {
  return [...lines, ...errorLines].map((line) => JSON.parse(line) as Record<string, unknown>);
}

const COMMON = {
  timestamp: expect.stringMatching(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/),
  level: expect.any(String),
  message: expect.any(String),
};

describe('a node with --json', () => {
  test('--json writes every stdout and stderr line as a JSON object with the common fields', async () => {
    const node = await programs.node('--json', '-v', '-log-level=debug', '-name=alice', '-set=antiEntropy=50ms');
    const other = await programs.localNode('-output=none', '-name=bob', `-peers=${node.info.gossipAddress}`);
    expect((await runCommand('send', 'two\nlines', '-a', node.info.uiAddress)).status).toBe(0);
    expect((await runCommand('send', 'hello', '-a', other.info.uiAddress)).status).toBe(0);
    await node.until(({ stdout }) => stdout.includes('"text":"hello"'));
    expect(await node.stop()).toBe(0);
    const lines = parseAll(node);
    for (const line of lines) expect(line).toMatchObject({ ...COMMON, node: 'alice' });
    expect(lines).toContainEqual(expect.objectContaining({ level: 'info', message: 'client', text: 'two\nlines' }));
    expect(lines).toContainEqual(
      expect.objectContaining({
        message: 'rumor',
        origin: 'bob',
        id: 1,
        text: 'hello',
        peer: other.info.gossipAddress,
      }),
    );
    expect(lines).toContainEqual(
      expect.objectContaining({ message: 'discovered a peer', peer: other.info.gossipAddress }),
    );
  });

  test('--json reports a startup failure as JSON', async () => {
    const { info } = await programs.localNode();
    const late = programs.start(['node', '--json', '-name=late', '-UIPort=0', `--gossip-addr=${info.gossipAddress}`]);
    expect(await late.exited).toBe(1);
    expect(parseAll(late)).toEqual([
      { ...COMMON, level: 'error', node: 'late', message: expect.stringContaining('the port is in use') },
    ]);
  });

  test('--json reports uncaught exceptions and Node.js warnings as JSON', async () => {
    const fault = join(newDirectory(), 'fault.cjs');
    writeFileSync(
      fault,
      "process.on('SIGUSR2', () => { process.emitWarning('old'); setImmediate(() => { throw new Error('broken'); }); });",
    );
    const node = programs.start(
      ['node', '--json', '-UIPort=0', '--gossip-addr=127.0.0.1:0', '-ready', '-log-level=warn'],
      {
        NODE_OPTIONS: `--require=${fault}`,
      },
    );
    await node.ready();
    expect(await node.stop('SIGUSR2')).toBe(1);
    expect(parseAll(node).slice(1)).toMatchObject([
      { ...COMMON, level: 'warn', message: 'old' },
      { ...COMMON, level: 'error', message: 'broken', cause: expect.stringContaining('fault.cjs') },
    ]);
  });
});

describe('the default output', () => {
  test('a node prints one line per message on a terminal, and no messages elsewhere', async () => {
    const flags = ['node', '-name=alice', '-UIPort=0', '--gossip-addr=127.0.0.1:0', '-ready'];
    const alice = new InProcessCommand(flags, { isOutputTerminal: true });
    onTestFinished(async () => void (await alice.stop()));
    const { gossipAddress, uiAddress } = await alice.ready();
    const bob = await programs.localNode('-name=bob', `-peers=${gossipAddress}`);
    await runCommand('send', 'two\nlines', '-a', bob.info.uiAddress);
    await alice.until(({ stdout }) => stdout.includes('lines'));
    await runCommand('send', 'hello', '-a', uiAddress);
    await runCommand('send', '--to=alice', 'secret', '-a', bob.info.uiAddress);
    await alice.until(({ stdout }) => stdout.includes('secret'));
    expect([await bob.stop(), await alice.stop()]).toEqual([0, 0]);
    expect(alice.stdout.split('\n').slice(1, -1)).toEqual([
      expect.stringMatching(/^[\d:.]+ {2}bob 1: two\\\w*lines$/),
      expect.stringMatching(/^[\d:.]+ {2}alice 1: hello$/),
      expect.stringMatching(/^[\d:.]+ {2}bob to alice: secret$/),
    ]);
    expect(bob.stdout).toMatch(/^\{"ready":true.*\n$/);
  });

  test('a node on a terminal shows the epoch of a publisher that has restarted', async () => {
    const flags = ['node', '-name=alice', '-UIPort=0', '--gossip-addr=127.0.0.1:0', '-ready'];
    const alice = new InProcessCommand(flags, { isOutputTerminal: true });
    onTestFinished(async () => void (await alice.stop()));
    const { gossipAddress } = await alice.ready();
    for (const text of ['before', 'after']) {
      const bob = await programs.localNode('-name=bob', `-peers=${gossipAddress}`);
      await runCommand('send', text, '-a', bob.info.uiAddress);
      await alice.until(({ stdout }) => stdout.includes(text));
      await bob.stop();
    }
    expect(alice.stdout).toMatch(/ bob 1: before\n.* bob@[\da-f]{16} 1: after\n$/);
  });
});

describe('the startup log line', () => {
  test('the startup log line names the flag that enables the web UI, except in the course mode', async () => {
    expect((await programs.localNode()).stderr).toMatch(/node started .*; for the web UI, add --gui-port=0\n/);
    expect((await programs.localNode('--course')).stderr).toMatch(/node started .*\)\n/);
  });

  test.each([[[]], [['-log-level=info']]])(
    'the startup log line reports the name, addresses, mode and strategy with flags %j',
    async (flags) => {
      const node = await programs.localNode('-name=alice', '-strategy=tree', '-GUIPort=0', ...flags);
      const { gossipAddress, uiAddress, webUrl } = node.info;
      expect(node.stderr.replace(/^\S+Z (.*\n)(.*node is ready;.*\n)?$/, '$1')).toBe(
        `info [alice] node started (gossipAddress=${gossipAddress} uiAddress=${uiAddress} webUrl=${webUrl} mode=default strategy=tree version=${VERSION})\n`,
      );
      expect(node.stdout).toMatch(/^\{"ready":true.*\n$/);
    },
  );

  test('the startup log line is a JSON object with -log-format=json', async () => {
    const node = await programs.localNode('-name=alice', '-log-format=json', '--course');
    const { gossipAddress, uiAddress } = node.info;
    expect(JSON.parse(node.stderr.split('\n')[0] as string)).toEqual({
      ...COMMON,
      level: 'info',
      node: 'alice',
      message: 'node started',
      gossipAddress,
      uiAddress,
      mode: 'course',
      strategy: 'mongering',
      version: VERSION,
    });
  });

  test('the startup log line and peerster status show the version and the commit that --version prints', async () => {
    const printed = execFileSync(process.execPath, [PROGRAM, '--version'], { encoding: 'utf8' });
    // A build outside a Git clone has no commit.
    const [, version, commit] = /^(\S+)(?: \(commit (.*)\))?/.exec(printed) ?? [];
    const flags = ['--ui-port=0', '--gossip-addr=127.0.0.1:0', '--ready', '--log-format=json'];
    const node = programs.run(PROGRAM, ['node', ...flags]);
    const { uiAddress } = await node.ready();
    await node.until(({ stderr }) => stderr.endsWith('\n'));
    const logged = JSON.parse(node.stderr.split('\n')[0] as string);
    expect([logged.version, logged.commit]).toEqual([version, commit]);
    const { lines } = await runCommand('status', '--address', uiAddress);
    expect(lines.join('\n')).toContain(`Version:         ${version}\nCommit:          ${commit ?? '-'}\n`);
  });

  test('the default log reports the readiness, the data directory, a failed and returned member, and the stop', async () => {
    const data = newDirectory();
    const alice = await programs.node('-name=alice', '--cluster=red', `--data=${data}`);
    const startBob = () => programs.node('-name=bob', '--cluster=red', `--join=${alice.info.gossipAddress}`);
    const bob = await startBob();
    await bob.until(({ stderr }) => stderr.includes('node is ready; it stores nothing on disk'));
    await bob.stop('SIGKILL');
    await alice.until(({ stderr }) => stderr.includes('member failed'));
    await startBob();
    await alice.until(({ stderr }) => stderr.includes('member restarted'));
    expect(await alice.stop()).toBe(0);
    expect(alice.errorLines.filter((line) => line.includes(' info '))).toEqual(
      ['node started', `on disk (data=${data})`, 'failed (member=bob', 'restarted (member=bob', 'node stopped'].map(
        (part) => expect.stringContaining(part),
      ),
    );
  });

  test.each(['warn', 'error'])('-log-level=%s suppresses the startup log line', async (level) => {
    const node = await programs.localNode(`-log-level=${level}`);
    expect(await node.stop()).toBe(0);
    expect(node.stderr).toBe('');
  });
});

test('a node with -output=none -log-level=warn prints only the -ready line and warnings', async () => {
  const node = await programs.localNode('-output=none', '-log-level=warn');
  expect((await runCommand('send', 'hello', '-a', node.info.uiAddress)).status).toBe(0);
  expect(await node.stop()).toBe(0);
  expect(node.stdout).toMatch(/^.*\n$/);
  // The node has no peer that could take over its message.
  expect(node.stderr).toMatch(/^\S+ warn .* stopped with 1 message .*\n$/);
});

test.each([
  ['--gossip-addr=0.0.0.0:0', '0.0.0.0'],
  ['-gossipAddr=localhost:0', 'localhost'],
])('with %s, the restart flags keep the host and give the bound ports', async (flag, host) => {
  const node = programs.start(['node', flag, '--ui-port=0', '--gui-port=0', '--metrics=0', '--ready']);
  await node.ready();
  const { name, gossipAddress, uiAddress, metricsUrl, restartFlags } = JSON.parse(node.lines[0] ?? '');
  const portOf = (address: string) => address.split(':').at(-1);
  expect(restartFlags).toEqual([
    `--name=${name}`,
    `--gossip-addr=${host}:${portOf(gossipAddress)}`,
    `--ui-port=${portOf(uiAddress)}`,
    `--gui-port=${portOf(uiAddress)}`,
    `--metrics=${new URL(metricsUrl).host}`,
  ]);
});

test('network serve supports --json and serves metrics', async () => {
  const server = programs.start(['network', 'serve', '--port=0', '--json', '--metrics=0']);
  await server.until(({ lines }) => lines.length > 0);
  const [ready] = parseAll(server);
  expect(ready).toMatchObject({ ...COMMON, ready: true, message: 'ready' });
  expect(readExposition(await (await fetch(ready?.['metricsUrl'] as string)).text()).has('peerster_networks')).toBe(
    true,
  );
  const second = programs.start(['network', 'serve', `--port=${String(ready?.['address']).split(':')[1]}`, '--json']);
  expect(await second.exited).toBe(1);
  expect(parseAll(second)).toEqual([
    { ...COMMON, level: 'error', message: expect.stringContaining('the port is in use') },
  ]);
  expect(await server.stop()).toBe(0);
});
