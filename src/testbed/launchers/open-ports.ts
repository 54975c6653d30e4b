// Detects when an external node has opened its ports, by reading the operating system's socket table.
//
// The test must be passive. Binding the port could make the node's own bind fail, and a node would add the sender of a
// test datagram to its peers. The table comes from /proc on Linux, where netstat is often not installed, and from
// netstat on other systems.
import { type ExecFileException, execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { PeersterError } from '../../core/protocol/errors.js';

type Protocol = 'udp' | 'tcp';

/**
 * Returns whether any process has bound the UDP port or, if `kind` is `any`, listens on the TCP port.
 *
 * @throws UNSUPPORTED if the system has no /proc and netstat fails.
 */
export async function isPortOpen(port: number, kind: 'udp' | 'any'): Promise<boolean> {
  // Reading the TCP tables in /proc takes milliseconds, so they are read last and only if necessary.
  const protocols: readonly Protocol[] = kind === 'udp' ? ['udp'] : ['udp', 'tcp'];
  const output = existsSync('/proc/net/udp') ? undefined : await readNetstat();
  for (const protocol of protocols)
    if (output === undefined ? await isInProc(port, protocol) : parseNetstat(output, protocol).includes(port))
      return true;
  return false;
}

async function isInProc(port: number, protocol: Protocol): Promise<boolean> {
  // A listening TCP socket has no remote address, unlike a closed connection that is still in the table.
  const remote = protocol === 'tcp' ? '0+:0000 ' : '';
  const row = new RegExp(`^ *\\d+: [0-9A-F]+:${port.toString(16).padStart(4, '0')} ${remote}`, 'im');
  for (const table of [protocol, `${protocol}6`])
    if (row.test(await readFile(`/proc/net/${table}`, 'latin1').catch(() => ''))) return true;
  return false;
}

/**
 * Matches a socket in the output of netstat, and captures its protocol, local port and remote address. Windows omits
 * the two queue lengths, and macOS writes a dot before the port. The state is ignored because Windows translates it.
 */
const NETSTAT_ROW = /^ *(udp|tcp)\d* +(?:\d+ +\d+ +)?\S*[.:](\d+) +(\S+)/gm;

/** Returns the bound UDP ports or the listening TCP ports in the output of `netstat -an`. */
export function parseNetstat(output: string, protocol: Protocol): readonly number[] {
  return [...output.toLowerCase().matchAll(NETSTAT_ROW)]
    .filter(([, name, , remote = '']) => name === protocol && (name === 'udp' || /[.:][*0]$/.test(remote)))
    .map(([, , port]) => Number(port));
}

let previousRun: Promise<unknown> = Promise.resolve();
let nextRun: Promise<string> | undefined;

/**
 * Returns the output of the next run of netstat, which all waiting nodes share. A run that has already started is not
 * used, because it may list the socket with which `PortAllocator` tested the port.
 */
function readNetstat(): Promise<string> {
  nextRun ??= previousRun.then(() => {
    nextRun = undefined;
    const run = runNetstat();
    previousRun = run.catch(() => {});
    return run;
  });
  return nextRun;
}

const NETSTAT_TIMEOUT_MS = 30_000;

async function runNetstat(): Promise<string> {
  // On macOS, netstat is in /usr/sbin, which a minimal PATH omits.
  const program = existsSync('/usr/sbin/netstat') ? '/usr/sbin/netstat' : 'netstat';
  try {
    const options = { maxBuffer: Number.POSITIVE_INFINITY, timeout: NETSTAT_TIMEOUT_MS, windowsHide: true };
    return (await promisify(execFile)(program, ['-an'], options)).stdout;
  } catch (error) {
    // Ctrl-C also reaches netstat, and the caller reports the interruption.
    if ((error as ExecFileException).signal === 'SIGINT') return '';
    throw new PeersterError(
      'UNSUPPORTED',
      `cannot detect whether the node has opened its ports (${(error as Error).message.trim()}); check that netstat is on the PATH and that "netstat -an" works`,
    );
  }
}
