// The main loop of the supervisor process, which ensures that no child process outlives its network.
//
// The supervisor spawns every child itself, so it knows all of them. When the IPC channel to its parent closes for any
// reason, including SIGKILL, the supervisor kills all process groups and removes the registered directories.
// cspell:ignore fdinfo

import { execFile } from 'node:child_process';
import { closeSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { promisify } from 'node:util';
import { tryListDirectory } from '../../system/inspect-path.js';
import { readProcFile } from '../../system/proc-file.js';
import type { SupervisorCommand, SupervisorMessage } from './protocol.js';
import { SupervisedProcess } from './supervised-process.js';

/** The subset of `process` through which a forked child communicates with its parent. */
interface ParentProcess {
  on(event: 'message', listener: (command: SupervisorCommand) => void): unknown;
  once(event: 'disconnect' | 'exit' | 'SIGTERM' | 'SIGINT' | 'SIGHUP', listener: () => void): unknown;
  readonly connected?: boolean;
  send?(
    message: SupervisorMessage,
    handle: undefined,
    options: undefined,
    done: (error: Error | null) => void,
  ): unknown;
}

/**
 * Executes commands from the parent process until the IPC channel closes or a termination signal arrives. Resolves
 * after all child processes have been killed and the registered directories have been removed.
 */
export function runSupervisor(parent: ParentProcess): Promise<void> {
  const processes = new Map<number, SupervisedProcess>();
  const directories: string[] = [];
  const send = (message: SupervisorMessage, onSent = () => {}): void => {
    if (message.kind === 'ended') processes.delete(message.id);
    // If the parent has exited, drop the message. The `disconnect` event follows shortly.
    if (parent.connected) parent.send?.(message, undefined, undefined, onSent);
  };
  const killAll = (): void => processes.forEach((process) => process.signal('SIGKILL'));
  parent.on('message', (command) => {
    if (command.kind === 'remove-at-exit') return void directories.push(command.directory);
    const { id } = command;
    if (command.kind === 'start') return start(command, processes, send);
    if (command.kind === 'signal') processes.get(id)?.signal(command.signal);
    send({ kind: 'reply', id, lines: command.kind === 'output' ? (processes.get(id)?.lines() ?? []) : [] });
  });
  return new Promise((resolve) => {
    const end = async (): Promise<void> => {
      killAll();
      await Promise.all([...processes.values()].map(({ exited: gone }) => gone));
      // Ignore errors. If the parent is still running, it tries to remove the directories again.
      await Promise.allSettled(directories.map((directory) => removeDirectory(directory)));
      resolve();
    };
    parent.once('exit', killAll);
    for (const event of ['disconnect', 'SIGTERM', 'SIGINT', 'SIGHUP'] as const) parent.once(event, () => void end());
  });
}

/** The value of O_CLOEXEC on Linux. Node.js sets this flag on every descriptor that it opens. */
const CLOSE_ON_EXEC = 0o2_000_000;

/** Closes the files that the user's shell has left open, which a sandboxed program would otherwise inherit. */
export function closeInheritedFiles(): void {
  for (const descriptor of tryListDirectory('/proc/self/fd').map(Number)) {
    const [, flags] = /^flags:\s*(\d+)/m.exec(readProcFile(`/proc/self/fdinfo/${descriptor}`)) ?? [];
    if (descriptor > 2 && flags !== undefined && (Number.parseInt(flags, 8) & CLOSE_ON_EXEC) === 0)
      closeSync(descriptor);
  }
}

/**
 * Starts a process. If `spawn` throws, for example because an argument contains a NUL byte, only that process is
 * reported as failed.
 */
function start(
  { id, launch }: SupervisorCommand & { kind: 'start' },
  processes: Map<number, SupervisedProcess>,
  send: (message: SupervisorMessage, onSent?: () => void) => void,
): void {
  try {
    processes.set(id, new SupervisedProcess(id, launch, send));
  } catch (error) {
    send({ kind: 'ended', id, reason: `${launch.argv[0]}: ${(error as Error).message}`, status: undefined, lines: [] });
  }
}

/**
 * Removes a directory in which a hostile program has run.
 *
 * Suppose that a node has passed a descriptor of its directory to another node, which replaces a subdirectory with a link
 * during the removal. Node.js removes by path and would follow that link. The system's `rm` works with descriptors, so it
 * also handles directories that are nested beyond the maximum length of a path.
 *
 * @param hasSurvivors Whether other processes of the program may be running. If so, subdirectories without permissions
 *   remain, because `chmod` would follow such a link too.
 */
export async function removeDirectory(directory: string, hasSurvivors = false): Promise<void> {
  if (process.platform === 'win32') return rm(directory, { recursive: true, force: true, maxRetries: 3 });
  const remove = 'command -p rm -rf -- "$0"';
  const retry = hasSurvivors ? 'true' : `{ command -p chmod -R u+rwx "$0"; ${remove}; }`;
  await promisify(execFile)('/bin/sh', ['-c', `trap '' INT; ${remove} 2>/dev/null || ${retry}`, directory]);
}
