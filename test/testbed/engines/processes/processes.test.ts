// Tests for the building blocks of the `processes` engine: process supervision, output handling and node flags.

import { spawn } from 'node:child_process';
import { EventEmitter, on } from 'node:events';
import { chmodSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { PLAIN_MODE } from '../../../../src/core/protocol/node-mode.js';
import { settings } from '../../../../src/core/protocol/settings.js';
import { PortAllocator } from '../../../../src/testbed/builds/external-programs.js';
import { buildNodeFlags } from '../../../../src/testbed/engines/processes/process-engine.js';
import type { NodeInit } from '../../../../src/testbed/engines/sockets/node-instance.js';
import { findBuiltProgram } from '../../../../src/testbed/supervisor/built-program.js';
import { OMISSION_MARKER } from '../../../../src/testbed/supervisor/crash-report.js';
import { makePipes, nodeExitedError, SupervisorClient } from '../../../../src/testbed/supervisor/process-handle.js';
import type { LaunchOptions, SupervisorMessage } from '../../../../src/testbed/supervisor/protocol.js';
import {
  LineSplitter,
  makeLineFilter,
  OutputTail,
  SupervisedProcess,
} from '../../../../src/testbed/supervisor/supervised-process.js';
import { runSupervisor } from '../../../../src/testbed/supervisor/supervisor.js';
import { parseNodeFlags } from '../../../cli/support/parse-flags.js';
import { captureError } from '../../../support/capture-error.js';
import { makeTestDirectory } from '../../../support/test-directory.js';

const { path: directory, write } = makeTestDirectory();

type Ended = SupervisorMessage & { kind: 'ended' };

/** Runs a shell script under supervision, with a slow reader of its output. Returns the exit message. */
function run(script: string, options: Partial<LaunchOptions> = {}): Promise<Ended> {
  return new Promise((resolve) => {
    const launch = { argv: ['sh', '-c', script], reportsLines: 'all' as const, ...options };
    const send = (message: SupervisorMessage, onSent?: () => void): void => {
      if (message.kind === 'ended') resolve(message);
      if (onSent !== undefined) setTimeout(onSent, 50);
    };
    void new SupervisedProcess(1, launch, send);
  });
}

test('the exit message of a process includes its last output line even if a lot of output is still unread', async () => {
  const { lines, status } = await run('seq 1 40000; exit 3');
  expect([lines.at(-1)?.text, status]).toEqual(['40000', 3]);
});

test.each([
  ['#!/bin/sh\r\nexit 0\r\n', './start.sh has Windows line endings'],
  [
    '#!/usr/bin/no-such-shell\nexit 0\n',
    './start.sh requires the interpreter /usr/bin/no-such-shell, which is not installed',
  ],
])('the supervisor explains why an existing script cannot be executed: %j', async (script, reason) => {
  write('start.sh', script);
  chmodSync(join(directory, 'start.sh'), 0o755);
  for (const argv of [['./start.sh'], ['sh', '-c', './start.sh']])
    expect((await run('', { argv, directory })).reason).toContain(reason);
  chmodSync(join(directory, 'start.sh'), 0o644);
  expect((await run('', { argv: ['./start.sh'], directory })).reason).toBe(
    './start.sh is not executable; run "chmod +x ./start.sh"',
  );
  expect((await run('', { argv: [directory] })).reason).toBe(
    `${directory} is a directory; specify the executable inside it`,
  );
});

test('a process that exceeds its output limit is killed, and the limit is reported as the reason', async () => {
  const { reason } = await run('yes', { limits: { output: 10 } });
  expect(reason).toBe('exceeded the output limit of 10 bytes');
});

test('the supervisor distinguishes a process that it killed from a process that was killed externally', async () => {
  const supervisor = SupervisorClient.open(findBuiltProgram());
  const [killed, ended] = [
    supervisor.launch({ argv: ['sh', '-c', 'kill -9 $$'] }),
    supervisor.launch({ argv: ['sleep', '60'] }),
  ];
  await ended.kill();
  expect([(await killed.exited).isKilled, (await ended.exited).isKilled]).toEqual([true, false]);
  await supervisor.close();
});

test('a process exits instead of blocking if the testbed never opens its pipes', async () => {
  const pipes = { input: join(directory, 'input'), output: join(directory, 'output') };
  await makePipes(Object.values(pipes));
  expect((await run('cat', { pipes })).status).toBe(0);
});

test("a process's exit is reported even if a child process keeps its output open", { tags: ['slow'] }, async () => {
  const { lines, status } = await run('setsid sleep 5 & echo over');
  expect([lines.at(-1)?.text, status]).toEqual(['over', 0]);
});

test.each([
  ['a null byte in an argument', ['echo', 'a\0b'], 'null bytes'],
  ['a path through a regular file', [`${process.execPath}/node`], 'ENOTDIR'],
])('the supervisor survives a command that cannot be started: %s', async (_, argv, reason) => {
  const messages: SupervisorMessage[] = [];
  const parent = Object.assign(new EventEmitter(), {
    connected: true,
    send: (message: SupervisorMessage) => messages.push(message),
  });
  const ended = runSupervisor(parent);
  parent.emit('message', { kind: 'start', id: 1, launch: { argv } });
  expect(messages).toEqual([
    { kind: 'ended', id: 1, reason: expect.stringContaining(reason), status: undefined, lines: [] },
  ]);
  parent.emit('disconnect');
  await ended;
});

test('the supervisor reports that it has run out of file descriptors, and keeps running', async () => {
  const argv = [process.execPath, findBuiltProgram(), 'network', 'supervisor'];
  const child = spawn('sh', ['-c', 'ulimit -n 64; exec "$@"', 'sh', ...argv], {
    stdio: ['ignore', 'ignore', 2, 'ipc'],
  });
  onTestFinished(() => void child.kill());
  for (let id = 0; id < 32; id++) child.send({ kind: 'start', id, launch: { argv: ['sleep', '60'] } });
  let reason: string | undefined;
  for await (const [message] of on(child, 'message')) {
    reason = message.reason;
    if (message.kind === 'ended') break;
  }
  expect(reason).toBe('spawn sleep EMFILE');
});

test('the output filter drops lines about rumors and repeated copies of the same PEERS line', () => {
  const lines = [
    'PEERS 1.2.3.4:5',
    'IN SYNC WITH 1.2.3.4:5',
    'PEERS 1.2.3.4:5',
    'RUMOR origin A from 1.2.3.4:5 ID 1 contents hi',
    'PEERS 1.2.3.4:6',
  ];
  expect(lines.filter(makeLineFilter())).toEqual([lines[0], lines[1], lines[4]]);
});

test('the supervisor selects UTF-8 for Python, whose default on Windows is a legacy code page', async () => {
  const { lines } = await run('', { argv: ['/bin/sh', '-c', 'echo "$PYTHONUTF8"'], env: {} });
  expect(lines).toMatchObject([{ text: '1' }]);
});

test('a ready pattern that ends with $ matches a line with a Windows line ending', async () => {
  const kinds: string[] = [];
  await new Promise<void>((resolve) => {
    const launch = { argv: ['printf', 'ready\\r\\n'], readyPattern: '^ready$' };
    void new SupervisedProcess(1, launch, ({ kind }) => (kind === 'ended' ? resolve() : kinds.push(kind)));
  });
  expect(kinds).toContain('ready');
});

test('LineSplitter joins lines across chunks and truncates very long lines', () => {
  const splitter = new LineSplitter();
  expect(splitter.read('starting\nru')).toEqual(['starting']);
  expect(splitter.read('nning on 5000')).toEqual([]);
  expect(splitter.read('\nrun again\n')).toEqual(['running on 5000', 'run again']);
  for (let written = 0; written < 100; written++) expect(splitter.read('y'.repeat(10_000))).toEqual([]);
  expect(splitter.read('\nx\n').map(({ length }) => length)).toEqual([65_536, 1]);
});

test('OutputTail returns the last lines with timestamps, including an unterminated line', () => {
  let now = 0;
  const tail = new OutputTail(() => ++now);
  for (const chunk of ['one\r\ntw', 'o\n\nthr', 'ee']) tail.add(chunk);
  expect(tail.lines(9)).toEqual([
    { wall: 1, text: 'one' },
    { wall: 2, text: 'two' },
    { wall: 2, text: '' },
    { wall: 3, text: 'three' },
  ]);
  expect(tail.lines(1)).toEqual([{ wall: 3, text: 'three' }]);
});

test('OutputTail keeps only the last 16,384 characters', () => {
  const tail = new OutputTail();
  for (let written = 0; written < 500; written++) tail.add(`${written}`.padEnd(999, '.').concat('\n'));
  tail.add('x'.repeat(1_000_000));
  const small = new OutputTail();
  for (let written = 0; written < 20_000; written++) small.add('y');
  expect(tail.lines(1_000).map(({ text }) => text.length)).toEqual([16_384]);
  expect(small.lines(1_000).map(({ text }) => text.length)).toEqual([16_384]);
});

const linesOf = (...texts: readonly string[]) => texts.map((text) => ({ wall: 0, text }));
const trace = Array.from({ length: 40 }, (_, at) => `frame ${at}`);

test('the error for an exited process shows the first line of a panic even if the stack trace is long', () => {
  const lines = linesOf('PEERS', 'panic: nil map', ...trace);
  const { message } = nodeExitedError('n1', { reason: 'exit status 2', lines });
  expect(message.split('\n')).toEqual([
    'n1 exited: exit status 2; last output:',
    ...[OMISSION_MARKER, 'panic: nil map', ...trace.slice(0, 9), OMISSION_MARKER].map((text) => `  ${text}`),
  ]);
});

test('the error for an exited process shows the last output lines if there is no panic', () => {
  const { message } = nodeExitedError('n1', { reason: 'exit status 1', lines: linesOf(...trace) });
  expect(message.split('\n').slice(1)).toEqual([OMISSION_MARKER, ...trace.slice(-11)].map((text) => `  ${text}`));
});

describe('findBuiltProgram', () => {
  beforeAll(() => {
    for (const file of ['tree/dist/peerster.cjs', 'tree/test/some.mjs', 'alone.mjs']) write(file, '');
    symlinkSync(join(directory, 'tree', 'dist', 'peerster.cjs'), join(directory, 'peerster'));
  });

  test.each(['tree/dist/peerster.cjs', 'peerster', 'tree/test/some.mjs'])(
    'findBuiltProgram locates the bundle when running from %s',
    (running) => {
      expect(findBuiltProgram(join(directory, running))).toBe(join(directory, 'tree', 'dist', 'peerster.cjs'));
    },
  );

  test('findBuiltProgram suggests "npm run build" if there is no bundle', () => {
    expect(captureError(() => findBuiltProgram(join(directory, 'alone.mjs')))).toMatchObject({
      code: 'UNSUPPORTED',
      message: expect.stringContaining('npm run build'),
    });
  });
});

test("buildNodeFlags passes the node's full configuration to the process", () => {
  const init = {
    name: 'ann',
    peers: ['127.0.0.1:1', '127.0.0.1:2'],
    seed: 7,
    mode: PLAIN_MODE,
    strategy: { name: 'tree' },
    data: '/data',
    settings: settings({ antiEntropy: 300, hopLimit: 5 }),
  } as unknown as NodeInit;
  expect(parseNodeFlags(buildNodeFlags(init, undefined))).toMatchObject({
    name: 'ann',
    peers: ['127.0.0.1:1', '127.0.0.1:2'],
    seed: 7,
    strategy: 'tree',
    directories: { data: '/data' },
    // An explicit bundle size keeps the node from sending loopback bundles over the emulated links.
    settings: { antiEntropy: 300, hopLimit: 5, maxBundleBytes: 8_900 },
  });
});

test('PortAllocator returns distinct ports to concurrent callers', async () => {
  const free = new PortAllocator();
  const ports = await Promise.all(Array.from({ length: 20 }, () => free.take()));
  expect(new Set(ports).size).toBe(20);
});
