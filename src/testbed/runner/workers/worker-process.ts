// Both ends of a worker process: `WorkerProcess` in the parent, and `serveTasks` in the child.
//
// Workers are processes because each needs its own heap settings, and because infinite loops in custom strategies are
// detected only on a main thread.
import { type ChildProcess, fork } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { PeersterError } from '../../../core/protocol/errors.js';
import { getMaxHeapBytes, setMaxHeapBytes } from '../../recording/record-limit.js';
import { limitHeapGrowth } from './heap-sizing.js';

/**
 * Work that can execute in this process or in a worker. The request and the result must survive structured cloning. A
 * task must be safe to repeat, because it starts over if it needs a larger heap.
 */
export interface Task<Request, Result> {
  /** Name under which the worker looks up the task. */
  readonly name: string;
  readonly execute: (request: Request, context: TaskContext) => Promise<Result>;
}

export interface TaskContext {
  readonly signal: AbortSignal;
  /** Reports progress. This is cheap to call often, because `describe` is called only if an update is due. */
  readonly onProgress: (describe: () => string) => void;
}

/** Indicates that a worker reached its heap limit. */
export class OutOfMemoryError extends Error {}

/** Indicates that a worker exited by itself during a task, as opposed to being killed by a signal. */
export class WorkerExitError extends Error {}

type ParentMessage = { readonly task: string; readonly request: unknown; readonly maxHeapBytes: number } | 'stop';

type WorkerMessage =
  | { readonly kind: 'progress' | 'output'; readonly text: string }
  | { readonly kind: 'result'; readonly result: unknown }
  | { readonly kind: 'error'; readonly error: Error; readonly details?: Pick<PeersterError, 'code' | 'metadata'> };

/** Matches the first line of V8's crash report for a full heap, which `OutOfMemoryError` replaces. */
const OUT_OF_MEMORY_REPORT = /^<--- Last few GCs --->|^FATAL ERROR: .*out of memory/;

/** The worker processes that have not exited yet. */
const running = new Set<ChildProcess>();

function killRunning(): void {
  for (const child of running) child.kill('SIGKILL');
}

/** A child process that executes one task at a time. */
export class WorkerProcess {
  hasExited = false;
  private readonly child: ChildProcess;
  /** Resolves when the process has exited, with the error for a task that was still in progress. */
  private readonly exited: Promise<Error>;
  private call: { onMessage(message: WorkerMessage): void; fail(error: Error): void } | undefined;

  /** @param program Path of the bundled Peerster program. */
  constructor(program: string, nodeFlags: readonly string[]) {
    // Detach the worker so that Ctrl-C reaches only the parent, which decides how to stop.
    this.child = fork(program, ['network', 'worker'], {
      detached: true,
      execArgv: [...process.execArgv, ...nodeFlags],
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    // A worker that is stuck in synchronous code never notices that its parent has exited.
    if (running.size === 0) process.on('exit', killRunning);
    running.add(this.child);
    let isOutOfMemory = false;
    let blankLines = ''; // Held back because the crash report starts with a blank line.
    createInterface(this.child.stderr as Readable).on('line', (line) => {
      isOutOfMemory ||= OUT_OF_MEMORY_REPORT.test(line);
      if (line === '') blankLines += '\n';
      else if (!isOutOfMemory) {
        console.error('%s', blankLines + line);
        blankLines = '';
      }
    });
    this.child.on('message', (message: WorkerMessage) => this.call?.onMessage(message));
    this.exited = new Promise<Error>((resolve) => {
      this.child.on('error', (error) => resolve(new Error(`cannot start a worker process: ${error.message}`)));
      this.child.on('close', (status, signal) =>
        resolve(isOutOfMemory ? new OutOfMemoryError() : toExitError(status, signal)),
      );
    });
    void this.exited.then((error) => {
      this.hasExited = true;
      running.delete(this.child);
      if (running.size === 0) process.off('exit', killRunning);
      return this.call?.fail(error);
    });
  }

  /** Executes a task. `onOutput` receives what the task writes to standard output, for example with `console.log`. */
  async execute(
    task: string,
    request: unknown,
    { signal, onProgress }: TaskContext,
    onOutput: (text: string) => void,
  ): Promise<unknown> {
    const stop = (): void => this.send('stop');
    signal.addEventListener('abort', stop);
    try {
      return await new Promise((resolve, fail) => {
        const onMessage = (message: WorkerMessage): void => {
          if (message.kind === 'result') resolve(message.result);
          else if (message.kind === 'error') {
            const { error, details } = message;
            fail(details === undefined ? error : new PeersterError(details.code, error.message, details.metadata));
          } else if (message.kind === 'output') onOutput(message.text);
          else onProgress(() => message.text);
        };
        this.call = { onMessage, fail };
        this.send({ task, request, maxHeapBytes: getMaxHeapBytes() });
      });
    } finally {
      this.call = undefined;
      signal.removeEventListener('abort', stop);
    }
  }

  /** Ends the process, even if a task is in progress. An idle worker exits normally, so that profilers can finish. */
  async close(): Promise<void> {
    if (this.call === undefined) this.send('stop');
    else this.child.kill('SIGKILL');
    await this.exited;
  }

  private send(message: ParentMessage): void {
    this.child.send(message, () => {}); // A send error means that the worker has exited, which `exited` reports.
  }
}

function toExitError(status: number | null, signal: NodeJS.Signals | null): Error {
  if (signal === null) return new WorkerExitError(`the worker process exited with status ${status}`);
  if (signal !== 'SIGKILL') return new Error(`the worker process exited with signal ${signal}`);
  return new Error(
    'the worker process was killed, possibly because the machine ran out of memory; use fewer nodes or messages, or stop other programs',
  );
}

/** Minimum interval between a worker's progress messages. */
const PROGRESS_INTERVAL_MS = 100;

/**
 * Executes the tasks that the parent process sends. A `stop` message aborts the current task, or ends the process if
 * there is none. The process also ends when the parent does.
 */
export function serveTasks(findTask: (name: string) => Promise<Task<never, unknown>>): Promise<never> {
  // Job schedulers signal every process of a job. Ignore the signals, so that the parent decides how to stop.
  for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => {});
  process.once('disconnect', () => process.exit());
  limitHeapGrowth();
  // Ignore send errors. They mean that the parent is gone, and the disconnect handler then exits.
  const send = (message: WorkerMessage): unknown => process.send?.(message, undefined, {}, () => {});
  process.stdout.write = (chunk: string | Uint8Array) => {
    send({ kind: 'output', text: Buffer.from(chunk).toString() });
    return true;
  };
  let reportedAt = 0;
  const onProgress = (describe: () => string): void => {
    if (performance.now() - reportedAt < PROGRESS_INTERVAL_MS) return;
    reportedAt = performance.now();
    send({ kind: 'progress', text: describe() });
  };
  let current: AbortController | undefined;
  const execute = async (name: string, request: unknown): Promise<void> => {
    const { signal } = (current = new AbortController());
    try {
      send({ kind: 'result', result: await (await findTask(name)).execute(request as never, { signal, onProgress }) });
    } catch (thrown) {
      // Copy the error, because its cause or its class may not survive cloning.
      const { message, stack } = thrown instanceof Error ? thrown : new Error(String(thrown));
      const details = thrown instanceof PeersterError && { details: { code: thrown.code, metadata: thrown.metadata } };
      send({ kind: 'error', error: Object.assign(new Error(message), { stack }), ...details });
    }
    current = undefined;
  };
  process.on('message', (message: ParentMessage) => {
    if (message !== 'stop') {
      setMaxHeapBytes(message.maxHeapBytes);
      void execute(message.task, message.request);
    } else if (current === undefined) process.exit();
    else current.abort();
  });
  return new Promise(() => {});
}
