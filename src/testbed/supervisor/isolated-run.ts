// Runs a whole command apart: namespaces of its own for network, processes and IPC. And finds out what is missing on a machine that cannot do that.
import { type SpawnSyncReturns, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { readProcFile } from '../../node/proc-file.js';
import { findBuiltProgram } from './built-program.js';
import { SupervisorClient } from './process-handle.js';
import { commandInSandbox, environmentInSandbox, findBubblewrap, handOverCommand, isSystemRoot } from './sandbox.js';
import { removeDirectory } from './supervisor.js';

/**
 * Gives a network namespace an interface with an address, as programs look for their own one, and makes every other address this machine: what is sent
 * anywhere is refused at once. Where `ip` is missing there is only loopback. Then it becomes the command, without the right to change that.
 */
const WITH_ADDRESS = `(
  PATH="$PATH:/usr/sbin:/sbin"
  ip link add eth0 type veth peer name eth1 && ip link set eth1 up && ip link set eth0 up && ip addr add 10.0.0.1/24 dev eth0 || ip addr add 10.0.0.1 dev lo
  ip route add local default dev lo src 10.0.0.1
) 2>/dev/null; exec setpriv --inh-caps=-all --ambient-caps=-all "$@"`;

/**
 * The same command in network, process and IPC namespaces of its own. It reaches nothing outside, and all files are as there. Nothing that it starts
 * outlives it, nor the process that has started it.
 */
export function isolatedCommand(argv: readonly string[]): readonly string[] {
  const namespaces = [
    '--unshare-net',
    '--unshare-pid',
    '--unshare-ipc',
    '--die-with-parent',
    '--cap-add',
    'CAP_NET_ADMIN',
  ];
  return [
    findBubblewrap(),
    ...namespaces,
    '--dev-bind',
    '/',
    '/',
    '--proc',
    '/proc',
    '--',
    '/bin/sh',
    '-c',
    WITH_ADDRESS,
    'sh',
    ...argv,
  ];
}

interface IsolatedRunOptions {
  readonly env: NodeJS.ProcessEnv;
  /** What it reads from standard input; undefined: what this process would read. */
  readonly input: Uint8Array | undefined;
  /** Asks it to end: the channel to it closes. */
  readonly signal: AbortSignal;
}

/** Runs a command of this program as `isolatedCommand`, with the output of this process. Returns its exit status. Its temporary files are removed. */
export async function runIsolated(
  argv: readonly string[],
  { env, input, signal }: IsolatedRunOptions,
): Promise<number> {
  const supervisor = SupervisorClient.open(findBuiltProgram());
  const directory = await mkdtemp(join(tmpdir(), 'peerster-isolated-'));
  supervisor.removeAtExit(directory); // also after a SIGKILL of this process
  const [command = '', ...args] = isolatedCommand(argv);
  const stdio = [input === undefined ? 'inherit' : 'pipe', 'inherit', 'inherit', 'ipc'] as const;
  // In a group of its own, Ctrl-C does not end the sandbox before the command has cleaned up.
  const child = spawn(command, args, { detached: true, env: { ...env, TMPDIR: directory }, stdio: [...stdio] });
  child.stdin?.on('error', () => {}).end(input); // it may end before it has read all
  const stop = (): void => void (child.connected && child.disconnect());
  signal.addEventListener('abort', stop, { once: true });
  const [status, killer] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
  signal.removeEventListener('abort', stop);
  await supervisor.close();
  await removeDirectory(directory);
  return status ?? 128 + constants.signals[killer ?? 'SIGKILL'];
}

const INSTALL = 'install bubblewrap, for example with "apt-get install bubblewrap"';

/** Why this system cannot sandbox programs, and what to do about it; undefined where it can. Tries it: a moment. */
export function whySandboxUnavailable(): string | undefined {
  if (process.platform !== 'linux') return `the sandbox requires Linux, but this system is ${process.platform}`;
  const directory = mkdtempSync(join(tmpdir(), 'peerster-sandbox-'));
  try {
    if (isSystemRoot()) run(handOverCommand(directory));
    const sandbox = { network: 'shared', home: directory, readable: [] } as const;
    return explain(
      run(isolatedCommand(commandInSandbox(['true'], directory, sandbox, {})), environmentInSandbox(sandbox)),
    );
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function run([command = '', ...args]: readonly string[], env = process.env): SpawnSyncReturns<string> {
  return spawnSync(command, args, { env, encoding: 'utf8' });
}

function explain({ status, error, stderr }: SpawnSyncReturns<string>): string | undefined {
  if (status === 0) return undefined;
  if (error !== undefined && 'code' in error && error.code === 'ENOENT')
    return `the sandbox requires bwrap; ${INSTALL}`;
  const reason = error?.message ?? stderr.trim().split('\n', 1)[0];
  return `cannot create the namespaces that the sandbox requires (${reason}); ${advise()}`;
}

function advise(): string {
  const restricts = readProcFile('/proc/sys/kernel/apparmor_restrict_unprivileged_userns').trim() === '1';
  if (restricts)
    return 'AppArmor restricts user namespaces to root, so run this command with sudo or see docs/external-nodes.md#in-a-sandbox';
  return 'if this is a container, start it with --privileged (see docs/external-nodes.md#in-a-sandbox)';
}
