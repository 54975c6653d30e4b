// Runs the command of a test once, and collects what its servers have recorded (see shrink-support.ts).

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { makeTemporaryDirectory } from '../../system/partial-files.js';
import { SHRINK_LOG_VARIABLE, type ShrinkRecord } from '../server/shrink-support.js';
import { killGroup } from '../supervisor/supervised-process.js';
import { IS_WINDOWS } from './command-line.js';
import { findFailure, type TestFailure } from './test-failure.js';

type RecordOf<Kind> = Extract<ShrinkRecord, { kind: Kind }>;

/** A random fault that a run has injected. */
export type InjectedFault = RecordOf<'fault'>;

export interface TestRun {
  readonly command: string;
  /** Undefined if the test has passed. */
  readonly failure: TestFailure | undefined;
  /** Standard output and standard error, without colors. */
  readonly output: string;
  readonly durationMs: number;
  readonly networks: readonly RecordOf<'start'>[];
  readonly faults: readonly InjectedFault[];
  readonly digests: readonly RecordOf<'digest'>[];
  readonly reports: readonly RecordOf<'report'>[];
}

/** Runs a command in a shell. If `signal` is aborted first, kills the command's processes and returns undefined. */
export async function runTest(
  command: string,
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<TestRun | undefined> {
  if (signal.aborted) return undefined;
  const directory = makeTemporaryDirectory('test');
  const [logPath, outputPath] = [join(directory, 'log'), join(directory, 'output')];
  try {
    writeFileSync(logPath, '');
    const startedAt = performance.now();
    const variables = { ...env, ...disableGoCache(command, env), [SHRINK_LOG_VARIABLE]: logPath };
    const hasPassed = await execute(command, variables, outputPath, signal);
    if (signal.aborted) return undefined;
    const output = stripVTControlCharacters(readFileSync(outputPath, 'utf8')).replaceAll('\r\n', '\n');
    const records = readRecords(logPath);
    const { networks, reports } = records;
    const testError = reports.find((report) => report.testError !== '')?.testError ?? '';
    const failure = hasPassed ? undefined : findFailure(output, testError, networks[0]?.directory ?? '.');
    return { command, failure, output, durationMs: performance.now() - startedAt, ...records };
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** Go reuses the result of a test that has passed, because it cannot detect that the server reads the selection. */
function disableGoCache(command: string, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return /-count[= ]/.test(command) ? {} : { GOFLAGS: `${env['GOFLAGS'] ?? ''} -count=1`.trim() };
}

// cspell:ignore LASTEXITCODE
/** Reports whether the command has succeeded. */
async function execute(
  command: string,
  env: NodeJS.ProcessEnv,
  outputPath: string,
  signal: AbortSignal,
): Promise<boolean> {
  const [shell, ...args] = IS_WINDOWS
    ? ['powershell.exe', '-NoProfile', '-Command', `${command}; exit $LASTEXITCODE`]
    : ['/bin/sh', '-c', command];
  // Send the output to a file. If the test left a process behind, a pipe would stay open until that process exits.
  const output = openSync(outputPath, 'a');
  const child = spawn(shell, args, { env, stdio: ['ignore', output, output], detached: !IS_WINDOWS });
  closeSync(output);
  const kill = (): void => killProcessGroup(child);
  signal.addEventListener('abort', kill);
  process.on('exit', kill);
  try {
    return (await once(child, 'exit'))[0] === 0;
  } finally {
    signal.removeEventListener('abort', kill);
    process.off('exit', kill);
  }
}

/** Kills a command's processes. The test's servers can be in other groups, but exit when their standard input closes. */
function killProcessGroup({ pid }: ChildProcess): void {
  if (IS_WINDOWS) spawnSync('taskkill', ['/pid', String(pid), '/t', '/f']);
  else killGroup(pid, 'SIGKILL');
}

function readRecords(path: string): Pick<TestRun, 'networks' | 'faults' | 'digests' | 'reports'> {
  // A server that outlives the test may still be writing the last line.
  const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1);
  const records = lines.map((line) => JSON.parse(line) as ShrinkRecord);
  return {
    networks: records.filter((record) => record.kind === 'start'),
    faults: records.filter((record) => record.kind === 'fault'),
    digests: records.filter((record) => record.kind === 'digest'),
    reports: records.filter((record) => record.kind === 'report'),
  };
}
