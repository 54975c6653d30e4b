// Builds and runs the Go program in bench/jetstream, which measures five servers of Peerster, JetStream or the floor.

import { execFile, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Metrics } from '../harness/measurement.js';
import { withDirectory, workerPath } from '../harness/process.js';
import { PROGRAM_PATH } from '../harness/program.js';

export const NATS_VERSION = 'v2.15.3';
const NATS_DIRECTORY = resolve(`.cache/go/nats-${NATS_VERSION}`);
const DRIVER_PATH = resolve('.cache/go/bin/jetstream-bench');

export const SYSTEMS = {
  peerster: { label: 'Peerster', program: PROGRAM_PATH },
  jetstream: { label: 'JetStream', program: `${NATS_DIRECTORY}/nats-server` },
  floor: { label: 'the floor', program: workerPath('floor') },
};
export type System = keyof typeof SYSTEMS;
/** The systems that run every workload and fault. */
export const SYSTEM_NAMES = ['peerster', 'jetstream'] as const;

/** Builds the Go program and installs nats-server. Returns the reason if either step fails. */
export function buildPrograms(): string | undefined {
  const go = (...args: string[]): boolean =>
    spawnSync('go', args, { cwd: 'bench/jetstream', stdio: 'inherit', env: { ...process.env, GOBIN: NATS_DIRECTORY } })
      .status === 0;
  if (!go('build', '-o', DRIVER_PATH, '.'))
    return 'cannot build bench/jetstream, which needs Linux and Go 1.26 or later';
  if (existsSync(SYSTEMS.jetstream.program)) return undefined;
  const module = `github.com/nats-io/nats-server/v2@${NATS_VERSION}`;
  return go('install', module) ? undefined : `cannot install ${module}`;
}

/**
 * Runs the Go program once and returns its metrics.
 *
 * @param wrapper - A command that runs the program, such as `unshare` with its arguments.
 */
export function runDriver(
  flags: { readonly system: System; readonly [flag: string]: string | number | boolean },
  wrapper: readonly string[] = [],
): Promise<Metrics> {
  return withDirectory(async (directory) => {
    const values = { program: SYSTEMS[flags.system].program, directory, ...flags };
    const [program = '', ...args] = [
      ...wrapper,
      DRIVER_PATH,
      ...Object.entries(values).map(([flag, value]) => `-${flag}=${value}`),
    ];
    const { stdout, stderr } = await promisify(execFile)(program, args);
    process.stderr.write(stderr);
    return JSON.parse(stdout) as Metrics;
  });
}
