import { chmod, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { SupervisorCommand, SupervisorMessage } from './protocol.js';
import { SupervisedProcess } from './supervised-process.js';

/** What a process started by `fork` has for its parent. */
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
 * Starts the processes of a network and outlives it by a moment: when the channel to its parent closes, however that came about, it kills
 * every process group that it has started. So it starts them itself: no process can be started that it does not know. Resolves once
 * all of them are gone, and the directories that were theirs.
 */
export function runSupervisor(parent: ParentProcess): Promise<void> {
  const processes = new Map<number, SupervisedProcess>();
  const directories: string[] = [];
  const send = (message: SupervisorMessage, onSent = () => {}): void => {
    if (message.kind === 'ended') processes.delete(message.id);
    if (parent.connected) parent.send?.(message, undefined, undefined, onSent); // one that is gone hears nothing, and its channel closes in a moment
  };
  const killAll = (): void => processes.forEach((process) => process.signal('SIGKILL'));
  parent.on('message', (command) => {
    if (command.kind === 'sweep') return void directories.push(command.directory);
    const { id } = command;
    if (command.kind === 'start') return start(command, processes, send);
    if (command.kind === 'signal') processes.get(id)?.signal(command.signal);
    send({ kind: 'answer', id, lines: command.kind === 'output' ? (processes.get(id)?.lines() ?? []) : [] });
  });
  return new Promise((resolve) => {
    const end = async (): Promise<void> => {
      killAll();
      await Promise.all([...processes.values()].map(({ gone }) => gone));
      await Promise.allSettled(directories.map(removeDirectory)); // its network tries again, if it is still there
      resolve();
    };
    parent.once('exit', killAll);
    for (const event of ['disconnect', 'SIGTERM', 'SIGINT', 'SIGHUP'] as const) parent.once(event, () => void end());
  });
}

/** A command that the system cannot take, as one with a zero byte in a text, ends only itself and not all other processes. */
function start(
  { id, launch }: SupervisorCommand & { kind: 'start' },
  processes: Map<number, SupervisedProcess>,
  send: (message: SupervisorMessage, onSent?: () => void) => void,
): void {
  try {
    processes.set(id, new SupervisedProcess(id, launch, send));
  } catch (error) {
    send({ kind: 'ended', id, why: `${launch.argv[0]}: ${(error as Error).message}`, status: undefined, lines: [] });
  }
}

/** Removes a directory whose programs are gone, also where these have left parts of it that nobody may read or change. */
export async function removeDirectory(directory: string): Promise<void> {
  const options = { recursive: true, force: true, maxRetries: 3 };
  await rm(directory, options).catch(async () => {
    await openUp(directory);
    await rm(directory, options);
  });
}

async function openUp(directory: string): Promise<void> {
  await chmod(directory, 0o700);
  for (const entry of await readdir(directory, { withFileTypes: true }))
    if (entry.isDirectory()) await openUp(join(directory, entry.name));
}
