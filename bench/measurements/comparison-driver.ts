// Builds and runs the Go program in bench/comparison, which measures five servers of Peerster, JetStream or the floor.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { IMAGE_NODE_MAJOR, installNode, NODE_RELEASES } from '../../scripts/lib/node-versions.mjs';
import type { Metrics } from '../harness/measurement.js';
import { withDirectory, workerPath } from '../harness/process.js';
import { PROGRAM_PATH } from '../harness/program.js';

/** The Node.js version of the container image, on which Peerster and the floor run. */
export const NODE_VERSION = `v${NODE_RELEASES[IMAGE_NODE_MAJOR]}`;
export const NATS_VERSION = 'v2.15.3';
const NATS_DIRECTORY = resolve(`.cache/go/nats-${NATS_VERSION}`);
const DRIVER_PATH = resolve('.cache/go/bin/comparison-bench');

export const SYSTEMS = {
  peerster: { label: 'Peerster', program: PROGRAM_PATH },
  'large-bundles': { label: 'large bundles', program: PROGRAM_PATH },
  jetstream: { label: 'JetStream', program: `${NATS_DIRECTORY}/nats-server` },
  floor: { label: 'the floor', program: workerPath('floor') },
};
export type System = keyof typeof SYSTEMS;
/** The systems that run every workload and fault. */
export const SYSTEM_NAMES = ['peerster', 'jetstream'] as const;

/** Flags of the Go program. */
interface DriverFlags {
  readonly system: System;
  readonly [flag: string]: string | number | boolean;
}

export type DriverCommand = 'burst' | 'latency' | 'singles';

/** A running Go program with its five servers. Calls must not overlap. */
export interface Driver {
  /** The first line of output. With the `fault` flag, this line has the results of the scenario. */
  readonly initial: Metrics;
  /** Publishes `count` messages in the way that bench/comparison/main.go describes, and returns the metrics. */
  run(command: DriverCommand, count: number): Promise<Metrics>;
}

/** Builds the Go program, and installs Node.js and nats-server. Throws or returns the reason if a step fails. */
export function buildPrograms(): string | undefined {
  installNode(IMAGE_NODE_MAJOR);
  const go = (...args: string[]): boolean =>
    spawnSync('go', args, { cwd: 'bench/comparison', stdio: 'inherit', env: { ...process.env, GOBIN: NATS_DIRECTORY } })
      .status === 0;
  if (!go('build', '-o', DRIVER_PATH, '.'))
    return 'cannot build bench/comparison, which needs Linux and Go 1.26 or later';
  if (existsSync(SYSTEMS.jetstream.program)) return undefined;
  const module = `github.com/nats-io/nats-server/v2@${NATS_VERSION}`;
  return go('install', module) ? undefined : `cannot install ${module}`;
}

/** Starts the Go program, calls `action` when the cluster is ready, and stops the program afterward. */
export function withDriver<T>(flags: DriverFlags, action: (driver: Driver) => Promise<T> | T): Promise<T> {
  return withDirectory(async (directory) => {
    const values = { program: SYSTEMS[flags.system].program, node: installNode(IMAGE_NODE_MAJOR), directory, ...flags };
    const args = Object.entries(values).map(([flag, value]) => `-${flag}=${value}`);
    const child = spawn(DRIVER_PATH, args);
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
