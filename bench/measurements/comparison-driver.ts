// Builds and runs the Go program in bench/comparison, which measures five servers of Peerster or another system.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { buildSync } from 'esbuild';
import type { Job, Metrics } from '../harness/measurement.js';
import { withDirectory } from '../harness/process.js';
import { PROGRAM_PATH } from '../harness/program.js';

export const NATS_VERSION = 'v2.15.4';
const NATS_PATH = resolve(`.cache/go/nats-${NATS_VERSION}/nats-server`);
const FLOOR_PATH = resolve('.cache/bench/floor.cjs');
const DRIVER_PATH = resolve('.cache/go/bin/comparison-bench');
const WHOLE_TEST_PATH = `${DRIVER_PATH}.test`;

/** The label of each system, and the flags that select it in the Go program. */
export const SYSTEMS = {
  peerster: { label: 'Peerster', flags: { system: 'peerster', program: PROGRAM_PATH } },
  'small-bundles': {
    label: 'small bundles',
    flags: { system: 'peerster', program: PROGRAM_PATH, 'no-loopback': true },
  },
  jetstream: { label: 'JetStream', flags: { system: 'jetstream', program: NATS_PATH } },
  nats: { label: 'core NATS', flags: { system: 'nats', program: NATS_PATH } },
  floor: { label: 'the floor', flags: { system: 'floor', program: FLOOR_PATH } },
};
export type System = keyof typeof SYSTEMS;
/** The systems that run every workload and fault. */
export const SYSTEM_NAMES = ['peerster', 'jetstream'] as const;

/** Flags of the Go program. */
interface DriverFlags {
  readonly system: System;
  readonly [flag: string]: string | number | boolean;
}

export type DriverCommand = 'burst' | 'latency' | 'singles' | 'calls';

/** A running Go program with its five servers. Calls must not overlap. */
export interface Driver {
  /** The first line of output. It has the results of the `fault` flag, or the first delivery of the `cold` flag. */
  readonly initial: Metrics;
  /** Publishes `count` messages in the way that bench/comparison/main.go describes, and returns the metrics. */
  readonly run: (command: DriverCommand, count: number) => Promise<Metrics>;
}

/** Builds the Go program and the floor, and installs NATS. Throws or returns the reason if a step fails. */
export function buildPrograms(jobs: readonly Job[]): string | undefined {
  // Like Peerster, the floor starts from a bundle that includes its packages.
  buildSync({ entryPoints: ['bench/workers/floor.ts'], outfile: FLOOR_PATH, bundle: true, platform: 'node' });
  const go = (args: readonly string[], env = {}): boolean =>
    spawnSync('go', args, { cwd: 'bench/comparison', stdio: 'inherit', env: { ...process.env, ...env } }).status === 0;
  if (!go(['build', '-o', DRIVER_PATH, '.']) || !go(['test', '-c', '-o', WHOLE_TEST_PATH, '.']))
    return 'cannot build bench/comparison, which needs Linux and Go 1.27 or later';
  // A missing NATS must not fail `make bench-check`, which runs only Peerster's jobs.
  if (jobs.every(({ name }) => name.endsWith('peerster'))) return undefined;
  const nats = `github.com/nats-io/nats-server/v2@${NATS_VERSION}`;
  return existsSync(NATS_PATH) || go(['install', nats], { GOBIN: dirname(NATS_PATH) })
    ? undefined
    : `cannot install ${nats}`;
}

function formatFlags(flags: DriverFlags): string[] {
  return Object.entries({ ...flags, ...SYSTEMS[flags.system].flags }).map(([flag, value]) => `-${flag}=${value}`);
}

/** Runs bench/comparison/whole_test.go in a new process, and returns the metrics of each repetition of the test. */
export function runWholeTests(flags: DriverFlags): Metrics[] {
  // The Go client finds Peerster and Node.js through these variables.
  const env = {
    ...process.env,
    PEERSTER_PROGRAM: resolve(PROGRAM_PATH),
  };
  const { error, status, stdout, stderr } = spawnSync(WHOLE_TEST_PATH, formatFlags(flags), { env, encoding: 'utf8' });
  if (status !== 0) throw error ?? new Error(`the whole test of ${flags.system} failed:\n${stdout}${stderr}`);
  return stdout
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line) as Metrics);
}

/** Starts the Go program, calls `action` when the cluster is ready, and stops the program afterward. */
export function withDriver<T>(flags: DriverFlags, action: (driver: Driver) => Promise<T> | T): Promise<T> {
  return withDirectory(async (directory) => {
    const child = spawn(DRIVER_PATH, formatFlags({ node: process.execPath, directory, ...flags }));
    // The servers share this pipe, so `close` waits until they no longer write to the directory.
    child.stderr.pipe(process.stderr, { end: false });
    await once(child, 'spawn');
    const closed = once(child, 'close');
    const failure = new Error(`the benchmark of ${flags.system} failed; see its error above`);
    // If the program has exited, `readMetrics` reports the failure.
    child.stdin.on('error', () => {});
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    const readMetrics = async (): Promise<Metrics> => {
      const line = await lines.next();
      if (line.done) throw failure;
      return JSON.parse(line.value) as Metrics;
    };
    const run: Driver['run'] = (command, count) => {
      child.stdin.write(`${command} ${count}\n`);
      return readMetrics();
    };
    let result: T;
    try {
      result = await action({ initial: await readMetrics(), run });
    } finally {
      child.stdin.end();
      await closed;
    }
    if (child.exitCode !== 0) throw failure;
    return result;
  });
}
