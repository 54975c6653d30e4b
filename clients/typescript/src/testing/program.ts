// Runs the `peerster` program as a child process.
//
// The child exits when its standard input closes, so it cannot outlive this process. Once the child is ready, its
// handles are unreferenced, so it does not keep this process alive either.
//
// Stops, kills and restarts take turns, so there is at most one child. A restart uses the executable, the environment
// and the working directory of the first start.

import { type ChildProcess, spawn } from 'node:child_process';
import { accessSync, constants, existsSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { resolve, sep } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { Status } from 'nice-grpc-common';
import { CLIENT_CLOSED, PeersterError, requireRealNextTick } from '../errors.js';
import { ExitMonitor, STOP_STATUSES } from '../exits.js';
import { Turns } from '../turns.js';

const MAX_OUTPUT_LINES = 200;
const READY_TIMEOUT_MS = 20_000;
/** @internal */
export const STOP_TIMEOUT_MS = 5_000;

/** Locations of the program relative to this module, in the built package and in the source tree. */
const PROGRAM_PATHS = ['./peerster.cjs', '../peerster.cjs', '../../../../dist/peerster.cjs'];

/** Temporary directories of programs that have not been stopped. They are removed when this process exits. */
const directories = new Set<string>();
process.once('exit', () => directories.forEach(removeDirectory));

/** The JSON line that the program prints when it is ready. It contains the addresses and any credential paths. */
export type ReadyLine = Readonly<Partial<Record<string, string>>> & {
  /** The flags to append to a node's arguments so that it restarts with the same name and ports. */
  readonly restartFlags?: readonly string[];
};

interface ProgramOptions {
  /** The program's directory. Default: a new temporary directory, which `stop` removes. */
  readonly directory?: string;
  /** Working directory. Default: `directory`. */
  readonly cwd?: string;
}

/** One process of the program. */
interface Instance {
  readonly child: ChildProcess;
  readonly readyLine: Promise<string>;
  readonly exited: Promise<undefined>;
  readonly monitor: ExitMonitor;
  /** Number of output lines that earlier processes have printed. */
  readonly firstLine: number;
  /** The reason why the process could not be created, if any. */
  spawnError?: Error;
  wasReady?: boolean;
  /** The exit statuses and signals that do not count as an unexpected exit. */
  readonly allowedExits: Set<number | NodeJS.Signals | null>;
}

/**
 * A `peerster` child process with its own temporary directory. Most tests use `startNode` or `startNetwork` instead.
 *
 * @example
 * ```ts
 * await using server = new Program(['network', 'serve', '--port', '0', '--ready']);
 * const { address } = await server.ready();
 * ```
 */
export class Program implements AsyncDisposable {
  /** The program's directory, with a node's `_Downloads` and `_SharedFiles`. If it is temporary, `stop` removes it. */
  readonly directory: string;
  /** The last 200 lines of standard output and standard error. */
  readonly output: string[] = [];
  /** @internal Total number of output lines, including the lines that `output` no longer contains. */
  lineCount = 0;
  /** @internal The cause and the last output of each unexpected exit. */
  readonly unexpectedExits: string[] = [];
  private readonly command = findCommand();
  private readonly cwd: string;
  private readonly env: NodeJS.ProcessEnv;
  private readonly turns = new Turns();
  private instance: Instance;
  private isStopped = false;

  /**
   * Starts the program.
   *
   * @param argv - Command-line arguments. Include the command's ready flag if you call {@link Program.ready}.
   * @throws {PeersterError} `NOT_STARTED` if the program or its working directory does not exist.
   */
  constructor(argv: readonly string[], { directory = makeDirectory(), cwd = directory }: ProgramOptions = {}) {
    this.directory = directory;
    this.cwd = resolve(cwd);
    // Without a terminal, a node prints nothing by default. Failure reports quote its output.
    this.env = { PEERSTER_OUTPUT: 'text', ...process.env, PEERSTER_EXIT_ON_STDIN_CLOSE: '1' };
    this.instance = this.spawn(argv);
  }

  /** The process ID, or undefined if the process has exited. */
  get pid(): number | undefined {
    const { pid, exitCode, signalCode } = this.instance.child;
    return exitCode === null && signalCode === null ? pid : undefined;
  }

  /** @internal The monitor of the current process. */
  get monitor(): ExitMonitor {
    return this.instance.monitor;
  }

  /**
   * Waits until the program is ready, and returns its ready line.
   *
   * @throws {PeersterError} `NOT_STARTED` if the program exits or is not ready within 20 seconds. The message includes
   *   the program's output.
   */
  async ready(): Promise<ReadyLine> {
    const { instance } = this;
    const line = await Promise.race([instance.readyLine, instance.exited, delay(READY_TIMEOUT_MS)]);
    if (line !== undefined) {
      instance.wasReady = true;
      this.setReferenced(false);
      const ready = JSON.parse(line) as ReadyLine;
      instance.monitor.nodeName = ready['name'];
      return ready;
    }
    await this.killProcess();
    const output = this.output.slice(Math.max(0, this.output.length - (this.lineCount - instance.firstLine)));
    throw notStartedError(`output:\n${output.join('\n')}`, instance.spawnError);
  }

  /**
   * Closes standard input, which stops the program. Unlike SIGTERM, this does not make a node hand over its messages.
   * Sends SIGKILL after 5 seconds. Waits for the process to exit and removes its temporary directory.
   */
  stop(): Promise<void> {
    return this.turns.take(async () => {
      this.isStopped = true;
      this.instance.child.stdin?.destroy();
      await this.awaitExit();
      await this.killProcess();
      removeDirectory(this.directory);
    });
  }

  /** @internal Waits up to 5 seconds for the process to exit. */
  async awaitExit(): Promise<void> {
    this.setReferenced(true);
    await Promise.race([this.instance.exited, delay(STOP_TIMEOUT_MS)]);
  }

  /** Sends SIGKILL and waits for the process to exit. Keeps the directory for {@link Program.restart}. */
  kill(): Promise<void> {
    return this.turns.take(() => this.killProcess());
  }

  /**
   * Kills the process if it is running, starts the program again in the same directory, and waits until it is ready.
   *
   * @param argv - Command-line arguments of the new process.
   * @throws {PeersterError} `NOT_STARTED`, or `CLIENT_CLOSED` if the program has been stopped.
   */
  restart(argv: readonly string[]): Promise<ReadyLine> {
    return this.turns.take(async () => {
      if (this.isStopped) throw new PeersterError(Status.CANCELLED, CLIENT_CLOSED, 'cannot restart a stopped program');
      await this.killProcess();
      // A test may have deleted the temporary directory in which it started a node. `spawn` reports a failure.
      await mkdir(this.cwd, { recursive: true }).catch(() => {});
      this.instance = this.spawn(argv);
      return this.ready();
    });
  }

  /** Calls {@link Program.stop} at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  private async killProcess(): Promise<void> {
    this.setReferenced(true);
    // Node.js notices an exit only when it polls for I/O, which it does between two nested immediates. Otherwise, this
    // kill would excuse a SIGKILL that another process has sent during the test's synchronous work.
    await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
    if (this.pid !== undefined) this.instance.allowedExits.add('SIGKILL');
    this.instance.child.kill('SIGKILL');
    requireRealNextTick();
    await this.instance.exited;
  }

  private spawn(argv: readonly string[]): Instance {
    requireRealNextTick();
    requireDirectory(this.cwd); // Otherwise, the error would claim that the executable is missing.
    const [command, ...prefix] = this.command;
    // Start the child in its own process group so that Ctrl-C does not reach it. The test runner can then shut it down
    // cleanly.
    const child = spawn(command, [...prefix, ...argv], {
      env: this.env,
      cwd: this.cwd,
      stdio: ['pipe', 'pipe', 'pipe'],
      detached: true,
      windowsHide: true,
    });
    const monitor = new ExitMonitor();
    child.once('close', (status, signal) => monitor.recordExit(status, signal));
    const exited = new Promise<undefined>((resolve) => child.once('close', () => resolve(undefined)));
    const readyLine = new Promise<string>((resolve) => {
      const onLine = (line: string): void => {
        if (line.startsWith('{"ready":true')) return resolve(line);
        monitor.lastLine = line.trim() || monitor.lastLine;
        this.recordLine(line);
      };
      for (const stream of [child.stdout, child.stderr]) if (stream) createInterface(stream).on('line', onLine);
    });
    const instance: Instance = {
      child,
      readyLine,
      exited,
      monitor,
      firstLine: this.lineCount,
      allowedExits: new Set(STOP_STATUSES),
    };
    child.once('error', (error) => this.recordLine((instance.spawnError = error).message)); // A `close` event follows.
    child.once('close', (status, signal) => {
      if (instance.wasReady === true && !instance.allowedExits.has(signal ?? status))
        this.unexpectedExits.push(monitor.describe() as string);
    });
    return instance;
  }

  /** Sets whether the child keeps this process's event loop alive. */
  private setReferenced(isReferenced: boolean): void {
    const { child } = this.instance;
    const handles = [child, ...child.stdio] as readonly (Pick<Socket, 'ref' | 'unref'> | null)[];
    for (const handle of handles) {
      if (isReferenced) handle?.ref();
      else handle?.unref();
    }
  }

  private recordLine(line: string): void {
    this.lineCount++;
    this.output.push(line);
    if (this.output.length > MAX_OUTPUT_LINES) this.output.shift();
  }
}

/** Returns the executable and the leading arguments that run the program. */
function findCommand(): readonly [string, ...string[]] {
  const program = findProgram();
  // PEERSTER_PROGRAM can also name an executable, such as the command that pip installs.
  return /\.[cm]?js$/.test(realpathSync(program)) ? [process.execPath, program] : [program];
}

/** Returns the path in `$PEERSTER_PROGRAM`, or the path of this package's program. Throws `NOT_STARTED` if it is missing. */
export function findProgram(): string {
  const override = process.env['PEERSTER_PROGRAM'];
  const paths = override
    ? [resolve(override)]
    : PROGRAM_PATHS.map((path) => fileURLToPath(new URL(path, import.meta.url)));
  const found = paths.find((path) => existsSync(path));
  if (found === undefined) {
    const hint = override
      ? 'set PEERSTER_PROGRAM to the path of the peerster program, or unset it to use the program in this package'
      : 'run `npm run build` in the clone, or install the package again and allow npm to run its `prepare` script';
    throw notStartedError(`${paths[0]} does not exist: ${hint}`);
  }
  return found;
}

function requireDirectory(path: string): void {
  try {
    accessSync(`${path}${sep}`, constants.X_OK);
  } catch (cause) {
    throw notStartedError(`cannot use the directory ${path}: ${(cause as Error).message}`, cause);
  }
}

function notStartedError(details: string, cause?: unknown): PeersterError {
  return new PeersterError(Status.UNAVAILABLE, 'NOT_STARTED', `peerster failed to start; ${details}`, {}, cause);
}

/** Creates a temporary directory. If it still exists when this process exits, it is removed then. */
export function makeDirectory(): string {
  try {
    const directory = mkdtempSync(resolve(tmpdir(), 'peerster-'));
    directories.add(directory);
    return directory;
  } catch (error) {
    throw notStartedError(`cannot use the temporary directory ${tmpdir()}: ${(error as Error).message}`, error);
  }
}

function removeDirectory(directory: string): void {
  if (!directories.delete(directory)) return;
  try {
    rmSync(directory, { recursive: true, force: true });
  } catch {
    // Another process may still be writing to the directory. A failed cleanup must not fail the test.
  }
}

function delay(ms: number): Promise<undefined> {
  return new Promise((resolve) => setTimeout(() => resolve(undefined), ms).unref());
}
