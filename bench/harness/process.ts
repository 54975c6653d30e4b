// Runs benchmark workloads in child processes, so that each job starts with a new heap and no compiled code.

import { type ChildProcess, fork } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const WORKERS = fileURLToPath(new URL('workers', import.meta.url));

/** Returns the path of the bundle that run.mjs builds from bench/workers/NAME.ts. */
const workerPath = (name: string): string => join(WORKERS, `${name}.js`);

interface WorkerReply {
  readonly value?: unknown;
  readonly error?: string;
}

/** A child process that serves requests over IPC. The child registers its methods with `handleRequests`. */
export class Worker {
  private constructor(private readonly child: ChildProcess) {}

  /**
   * Starts a worker process.
   *
   * @param name Name of a file in bench/workers, without the extension.
   * @param flags Node.js flags, for example `--expose-gc`.
   */
  static start(name: string, flags: readonly string[] = []): Worker {
    return new Worker(
      fork(workerPath(name), { execArgv: [...flags], env: { ...process.env, NODE_ENV: 'production' } }),
    );
  }

  get pid(): number {
    return this.child.pid as number;
  }

  /** Calls a method of the worker. Rejects if the method throws or the process exits. Calls must not overlap. */
  call<T>(method: string, params: object = {}): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const done = (settle: () => void): void => {
        this.child.off('message', onMessage);
        this.child.off('exit', onExit);
        settle();
      };
      const onMessage = ({ value, error }: WorkerReply): void =>
        done(() => (error === undefined ? resolve(value as T) : reject(new Error(`${method}: ${error}`))));
      const onExit = (code: number | null): void =>
        done(() => reject(new Error(`${method}: the worker exited with status ${code}`)));
      this.child.on('message', onMessage);
      this.child.on('exit', onExit);
      this.child.send({ method, params });
    });
  }

  /** Kills the process and waits until it has exited. */
  async stop(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    const exited = new Promise<void>((resolve) => this.child.once('exit', () => resolve()));
    this.child.kill('SIGKILL');
    await exited;
  }
}

/** Calls `action` with a function that starts workers, and stops all of those workers afterward. */
export async function withWorkers<T>(action: (start: typeof Worker.start) => Promise<T>): Promise<T> {
  const workers: Worker[] = [];
  try {
    return await action((name, flags) => {
      const worker = Worker.start(name, flags);
      workers.push(worker);
      return worker;
    });
  } finally {
    await Promise.all(workers.map((worker) => worker.stop()));
  }
}

/** Calls `action` with an empty temporary directory, and removes the directory afterward. */
export function withDirectory<T>(action: (directory: string) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-bench-'));
  return action(directory).finally(() => rmSync(directory, { recursive: true, maxRetries: 3 }));
}

/** Starts a worker, calls one of its methods, and stops the worker. */
export function callOnce<T>(
  name: string,
  method: string,
  params: object = {},
  flags: readonly string[] = [],
): Promise<T> {
  return withWorkers((start) => start(name, flags).call<T>(method, params));
}
