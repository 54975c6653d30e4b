// Starts the built `peerster` program.

import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';

export const PROGRAM_PATH = 'dist/peerster.cjs';

const programArgs = (...args: string[]): string[] => [PROGRAM_PATH, ...args];

export interface RunningNode {
  readonly uiPort: string;
  readonly gossipAddress: string;
  readonly pid: number;
  /** Time from the start of the process to its ready line. */
  readonly milliseconds: number;
  stop(): Promise<void>;
}

/** Starts `peerster node` on free ports and waits for its ready line. */
export async function startNode(...flags: readonly string[]): Promise<RunningNode> {
  const start = performance.now();
  const child = spawn(
    process.execPath,
    programArgs(
      'node',
      '--name=bench',
      '--ui-port=0',
      '--gossip-addr=127.0.0.1:0',
      '--ready',
      '--log-level=warn',
      ...flags,
    ),
    {
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  );
  const line = await firstLine(child, child.stdout);
  const milliseconds = performance.now() - start;
  const { uiAddress, gossipAddress } = JSON.parse(line) as { uiAddress: string; gossipAddress: string };
  return {
    uiPort: uiAddress.slice(uiAddress.lastIndexOf(':') + 1),
    gossipAddress,
    pid: child.pid as number,
    milliseconds,
    stop: () => stop(child),
  };
}

/** Starts `peerster network serve` on a free port and waits for its ready line. */
export async function startNetworkServer(
  ...flags: readonly string[]
): Promise<{ readonly url: string; stop(): Promise<void> }> {
  const child = spawn(process.execPath, programArgs('network', 'serve', '--port=0', '--ready', ...flags), {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const { webUrl } = JSON.parse(await firstLine(child, child.stdout)) as { readonly webUrl: string };
  return { url: `${webUrl}/`, stop: () => stop(child) };
}

/** Resolves to the first line of `input`. Rejects if the process exits before printing a line. */
export function firstLine(child: ChildProcess, input: Readable): Promise<string> {
  return new Promise<string>((resolve, reject) => {
    createInterface({ input }).once('line', resolve);
    child.once('exit', (code) => reject(new Error(`${child.spawnfile} exited early with status ${code}`)));
  });
}

async function stop(child: ChildProcess): Promise<void> {
  const exited = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  child.kill('SIGTERM');
  await exited;
}
