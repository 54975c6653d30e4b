// Runs a temporary single-machine Slurm cluster from Debian's packages.

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import { run } from '../../../scripts/lib/run.mjs';
import { installMissing } from '../containers/install.mjs';

const PACKAGES = { slurmctld: 'slurmctld', slurmd: 'slurmd', sbatch: 'slurm-client', munged: 'munge' };

/** Starts the cluster, calls `use` with the environment variables that Slurm's commands need, and stops the cluster. */
export async function withSlurm(use) {
  await installMissing(PACKAGES);
  const directory = mkdtempSync(join(tmpdir(), 'slurm-'));
  const daemons = [];
  const log = openSync(join(directory, 'log'), 'w');
  const start = (program, ...argv) => daemons.push(spawn(program, argv, { stdio: ['ignore', 'ignore', log] }));
  try {
    const env = { SLURM_CONF: await writeConfig(directory) };
    start('munged', '--foreground', '--force', ...mungeFiles(directory));
    await awaitSuccess('munge', ['--no-input', `--socket=${directory}/munge.socket`]);
    start('slurmctld', '-D', '-f', env.SLURM_CONF);
    start('slurmd', '-D', '-f', env.SLURM_CONF);
    await awaitSuccess('sh', ['-c', 'sinfo --noheader --format=%T | grep --quiet idle'], env);
    await use(env);
  } catch (error) {
    console.log(readFileSync(join(directory, 'log'), 'utf8'));
    throw error;
  } finally {
    for (const daemon of daemons.reverse()) if (daemon.kill()) await once(daemon, 'exit');
    closeSync(log);
    rmSync(directory, { recursive: true, force: true });
  }
}

async function writeConfig(directory) {
  for (const name of ['state', 'spool']) mkdirSync(join(directory, name));
  const [controllerPort, nodePort] = await freePorts(2);
  const values = { directory, host: hostname().split('.')[0], controllerPort, nodePort, cores: availableParallelism() };
  const template = readFileSync('test/long/slurm-and-manifests/slurm.conf', 'utf8');
  const path = join(directory, 'slurm.conf');
  writeFileSync(
    path,
    template.replace(/\{(\w+)\}/g, (_, name) => values[name]),
  );
  return path;
}

/**
 * Creates a temporary key for MUNGE, Slurm's authentication service, and returns the options that keep the daemon's
 * files in `directory`.
 */
function mungeFiles(directory) {
  writeFileSync(join(directory, 'munge.key'), randomBytes(128), { mode: 0o600 });
  const files = {
    'key-file': 'munge.key',
    socket: 'munge.socket',
    'pid-file': 'munge.pid',
    'log-file': 'munge.log',
    'seed-file': 'munge.seed',
  };
  return Object.entries(files).map(([option, name]) => `--${option}=${join(directory, name)}`);
}

async function awaitSuccess(program, argv, env) {
  let last;
  for (let tries = 60; tries > 0; tries--) {
    last = await run(program, argv, { env });
    if (last.status === 0) return;
    await sleep(500);
  }
  throw new Error(`${program} ${argv.join(' ')} did not succeed within 30 s: ${last.output}`);
}
