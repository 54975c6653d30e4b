// The client side of the supervisor. `SupervisorClient` starts the supervisor process and asks it to launch programs,
// and a `ProcessHandle` controls each program. The supervisor ensures that no program outlives the network, even after
// a crash. This file also builds the errors for programs that fail.
import { type ChildProcess, execFile, execFileSync, fork, type StdioOptions } from 'node:child_process';
import { promisify } from 'node:util';
import { PeersterError } from '../../core/protocol/errors.js';
import { parseLine } from '../../node/logging/line-reader.js';
import { SYSTEM_CLOCK } from '../../system/system-clock.js';
import { escapeInvisible } from '../../text/escape.js';
import { ClientQueue } from './client-queue.js';
import { excerptOutput, MAX_REPORT_AGE_MS, OMISSION_MARKER } from './crash-report.js';
import type { LaunchOptions, OutputLine, ProcessExit, SupervisorCommand, SupervisorMessage } from './protocol.js';
import { killGroup } from './supervised-process.js';
import { isExiting } from './usage-watch.js';

/** Maximum wait for the report of an exit. A process whose main thread has ended can look as if it exits, but run on. */
const EXIT_REPORT_TIMEOUT_MS = 2_000;

/** Receives the output lines that `LaunchOptions.reportsLines` selects. */
type LineListener = (lines: readonly string[]) => void;

type Reply = (lines: readonly OutputLine[]) => void;

/** A handle to a supervised process and its process group. */
export class ProcessHandle {
  /** Resolves with the first output line that matches the ready pattern. Rejects if the process exits first. */
  readonly ready: Promise<string>;
  /** Resolves when the process has exited. */
  readonly exited: Promise<ProcessExit>;
  private pid: number | undefined;
  private exit: ProcessExit | undefined;
  /** The latest signal with which this handle has ended the process, and its time in milliseconds since the Unix epoch. */
  private endRequest: { readonly signal: 'SIGTERM' | 'SIGKILL'; readonly wall: number } | undefined;
  private invalidLine: { readonly reason: string; readonly line: OutputLine } | undefined;
  private readonly pendingReplies: Reply[] = [];
  private resolveReady: (line: string) => void = () => {};
  private rejectReady: (error: Error) => void = () => {};
  private resolveExited: (exit: ProcessExit) => void = () => {};

  constructor(
    private readonly id: number,
    private readonly send: (command: SupervisorCommand) => void,
    private readonly onLines: LineListener = () => {},
  ) {
    this.ready = new Promise((resolve, reject) => {
      this.resolveReady = resolve;
      this.rejectReady = reject;
    });
    this.ready.catch(() => {}); // Avoid an unhandled rejection if no caller awaits `ready`.
    this.exited = new Promise((resolve) => (this.resolveExited = resolve));
  }

  /** Whether the supervisor has reported that the process was spawned. */
  get hasStarted(): boolean {
    return this.pid !== undefined;
  }

  /**
   * Waits for `exited` if the process has begun to exit. The supervisor reports an exit only after the last output.
   * Returns undefined if the process is still running.
   */
  async awaitPendingExit(): Promise<ProcessExit | undefined> {
    if (this.pid === undefined || !isExiting(this.pid)) return this.exit;
    await new Promise<void>((resolve) => {
      const cancelTimer = SYSTEM_CLOCK.after(EXIT_REPORT_TIMEOUT_MS, resolve);
      void this.exited.then(cancelTimer).then(() => resolve());
    });
    return this.exit;
  }

  /** Waits for the process to exit, and kills the process if it is still running after `timeout` milliseconds. */
  async exitWithin(timeout: number): Promise<ProcessExit> {
    let timedOut = false;
    const cancelTimer = SYSTEM_CLOCK.after(timeout, () => {
      timedOut = true;
      void this.kill();
    });
    const exit = await this.exited;
    cancelTimer();
    return timedOut ? { ...exit, timedOut, reason: `timed out after ${timeout / 1_000} s` } : exit;
  }

  /**
   * Sends a signal to the process group. Resolves when the supervisor has sent the signal.
   *
   * @throws UNSUPPORTED on Windows for every signal except SIGKILL.
   */
  async signal(signal: NodeJS.Signals): Promise<void> {
    if (process.platform === 'win32' && signal !== 'SIGKILL') {
      const action = signal === 'SIGTERM' ? 'stopping a process gracefully' : 'pausing or resuming a process';
      const message = `${action} requires the POSIX signal ${signal}, which Windows does not have; use the emulated engine or WSL 2`;
      throw new PeersterError('UNSUPPORTED', message);
    }
    if (signal === 'SIGTERM' || signal === 'SIGKILL') this.endRequest = { signal, wall: Date.now() };
    await this.request({ kind: 'signal', id: this.id, signal });
  }

  /** Kills the process group. Resolves when the process has exited. */
  async kill(): Promise<void> {
    await this.signal('SIGKILL');
    await this.exited;
  }

  /**
   * Kills the process group because the process wrote an invalid line. The exit information includes the reason and the
   * line.
   */
  async killForInvalidLine(reason: string, line: string): Promise<void> {
    this.invalidLine ??= { reason, line: { wall: Date.now(), text: line } };
    await this.kill();
  }

  /** Returns the most recent output lines of the process, oldest first. */
  output(): Promise<readonly OutputLine[]> {
    return this.request({ kind: 'output', id: this.id });
  }

  /** Handles a message from the supervisor about this process. */
  receive(message: SupervisorMessage): void {
    switch (message.kind) {
      case 'started':
        this.pid = message.pid;
        break;
      case 'ready':
        this.resolveReady(message.line);
        break;
      case 'lines':
        this.onLines(message.lines);
        break;
      case 'reply':
        this.pendingReplies.shift()?.(message.lines);
        break;
      case 'ended':
        this.finish(message);
    }
  }

  /** Kills the process directly and marks it as exited. Called when the supervisor has died. */
  abandon(): void {
    if (this.exit !== undefined) return;
    killGroup(this.pid, 'SIGKILL');
    this.finish({
      reason: 'the supervisor was terminated, which stopped all programs; restart the network',
      status: undefined,
      lines: [],
    });
  }

  private request(command: SupervisorCommand): Promise<readonly OutputLine[]> {
    if (this.exit !== undefined) return Promise.resolve(command.kind === 'output' ? this.exit.lines : []);
    return new Promise((resolve) => {
      this.pendingReplies.push(resolve);
      this.send(command);
    });
  }

  private finish(exit: ProcessExit): void {
    if (this.exit !== undefined) return;
    const { reason, line } = this.invalidLine ?? { reason: exit.reason, line: [] };
    const crash = this.invalidLine === undefined ? exit.crash : undefined;
    const lines = [exit.lines, line].flat();
    const { endRequest } = this;
    const isRequested =
      endRequest !== undefined && (endRequest.signal === 'SIGKILL' || !hasCrashedWhileStopping(exit, endRequest.wall));
    this.exit = { ...exit, reason, crash, lines, isExpected: isRequested && this.invalidLine === undefined };
    for (const reply of this.pendingReplies.splice(0)) reply(lines);
    this.rejectReady(new PeersterError('PROGRAM_FAILED', [reason, ...lines.map(({ text }) => text)].join(': ')));
    this.resolveExited(this.exit);
  }
}

/**
 * Reports whether a program has crashed after SIGTERM. The status alone does not show a crash, because many signal
 * handlers exit with status 1. A stack trace at the end of the output is from an error that the program survived if the
 * status is 0 or 143, or if the output had ended well before the signal.
 */
function hasCrashedWhileStopping({ crash, status, isKilled, lines }: ProcessExit, signaledAt: number): boolean {
  if (status === undefined) return isKilled === true || crash !== undefined;
  const isOutputRecent = lines.some(({ wall }) => wall >= signaledAt - MAX_REPORT_AGE_MS);
  return crash !== undefined && isOutputRecent && status !== 0 && status !== 143;
}

/**
 * Starts child processes that cannot outlive this process. A separate supervisor process spawns the children, and kills
 * them when this process exits, even by SIGKILL. If the supervisor dies first, this class kills the children.
 */
export class SupervisorClient {
  private readonly processes = new Map<number, ProcessHandle>();
  private readonly clients = new ClientQueue();
  private nextId = 0;

  private constructor(private readonly child: ChildProcess) {
    child.on('message', (message: SupervisorMessage) => this.processes.get(message.id)?.receive(message));
    child.on('exit', () => this.onExit());
    child.on('error', () => this.onExit());
  }

  /**
   * Starts a supervisor process.
   *
   * @param program Path of the bundled Peerster executable.
   */
  static open(program: string): SupervisorClient {
    // Remove the user's PEERSTER_ variables, which the nodes would inherit. For example, PEERSTER_EXIT_ON_STDIN_CLOSE
    // would stop a node that has no standard input. `peerster node --ignore-env` is not enough, because an external
    // program does not take that flag but may run Peerster.
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('PEERSTER_')));
    const stdio: StdioOptions = ['ignore', 'ignore', 'inherit', 'ipc'];
    return new SupervisorClient(fork(program, ['network', 'supervisor'], { detached: true, execArgv: [], env, stdio }));
  }

  /** Launches a program. Use the returned handle to find out whether the program started. */
  launch(options: LaunchOptions, onLines?: LineListener): ProcessHandle {
    const id = this.nextId++;
    const handle = new ProcessHandle(id, (command) => this.send(command), onLines);
    this.processes.set(id, handle);
    void handle.exited.then(() => this.processes.delete(id));
    this.send({ kind: 'start', id, launch: options });
    return handle;
  }

  /**
   * Launches a program and waits for an output line that matches `readyPattern`. Rejects if the program exits first.
   */
  async start(argv: readonly string[], readyPattern: RegExp): Promise<{ process: ProcessHandle; line: string }> {
    const handle = this.launch({ argv, readyPattern: readyPattern.source });
    return { process: handle, line: await handle.ready };
  }

  /**
   * Runs a client program to completion. `ClientQueue` decides when the client starts, and whether it is retried.
   *
   * @param timeout Timeout for each attempt, in milliseconds.
   */
  runClient(options: LaunchOptions, timeout: number): Promise<ProcessExit> {
    return this.clients.run(() => this.launch(options).exitWithin(timeout));
  }

  /** Waits until the exits that have already begun have been reported. */
  async awaitPendingExits(): Promise<void> {
    await Promise.all(Array.from(this.processes.values(), (process) => process.awaitPendingExit()));
  }

  /** Asks the supervisor to remove a directory after all processes have exited, even if this process crashes. */
  removeAtExit(directory: string): void {
    this.send({ kind: 'remove-at-exit', directory });
  }

  /** Kills all remaining processes. Resolves when those processes and the supervisor have exited. */
  async close(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    // Wait only for `exit`, because an error on the IPC channel does not mean that the supervisor has exited.
    const exited = new Promise<void>((resolve) => this.child.once('exit', () => resolve()));
    if (this.child.connected) this.child.disconnect();
    // Also send SIGTERM, because Node.js never closes an IPC channel that has received a partial message.
    this.child.kill('SIGTERM');
    await exited;
  }

  private send(command: SupervisorCommand): void {
    if (this.child.connected) this.child.send(command);
    else if (command.kind !== 'remove-at-exit') this.processes.get(command.id)?.abandon();
  }

  private onExit(): void {
    for (const process of this.processes.values()) process.abandon();
  }
}

/**
 * Creates named pipes that only the current user can open. Throws UNSUPPORTED if the system does not support named
 * pipes.
 */
export async function makePipes(paths: readonly string[]): Promise<void> {
  await promisify(execFile)('mkfifo', ['-m', '600', ...paths]).catch(throwPipesUnsupported);
}

/**
 * Synchronous version of `makePipes`. Emulated runs use it because they must not yield to the event loop while starting
 * a node.
 */
export function makePipesSync(paths: readonly string[]): void {
  try {
    execFileSync('mkfifo', ['-m', '600', ...paths]);
  } catch (error) {
    throwPipesUnsupported(error as Error);
  }
}

function throwPipesUnsupported({ message }: Error): never {
  throw new PeersterError('UNSUPPORTED', `cannot create the named pipes that stdio nodes require: ${message}`);
}

/** Maximum number of characters of an output line to quote in an error message. */
const MAX_QUOTED_LINE_CHARS = 300;

type ExitSummary = Pick<ProcessExit, 'reason' | 'crash' | 'lines' | 'timedOut' | 'isKilled'>;

/**
 * Builds the PROGRAM_FAILED error for an external program, including the reason and the last output lines. The metadata
 * key `timedOut` is set if an overloaded machine may have caused the failure.
 */
export function programFailedError(
  name: string,
  exit: ExitSummary,
  metadata: PeersterError['metadata'] = {},
): PeersterError {
  const timedOut = exit.timedOut === true || exit.isKilled === true;
  return new PeersterError(
    'PROGRAM_FAILED',
    formatFailure(name, exit),
    timedOut ? { ...metadata, timedOut: 'yes' } : metadata,
  );
}

/** Builds the CLOSED error for a node whose process has exited. */
export function nodeExitedError(name: string, exit: ExitSummary): PeersterError {
  return new PeersterError('CLOSED', formatFailure(describeExited(name, exit), exit));
}

/** Returns `NAME crashed` or `NAME exited`, depending on how the process ended. */
export function describeExited(name: string, { crash }: Pick<ProcessExit, 'crash'>): string {
  return `${name} ${crash === undefined ? 'exited' : 'crashed'}`;
}

const LAST_OUTPUT_LABEL = '; last output:';

/**
 * Splits a message from `programFailedError` or `nodeExitedError` into its summary and its output lines. Use the result
 * only for display.
 */
export function splitFailureMessage(message: string): { readonly title: string; readonly lines: readonly string[] } {
  const [title = '', ...lines] = message.split('\n');
  return { title: title.replace(LAST_OUTPUT_LABEL, ''), lines };
}

/**
 * Returns the root cause of a program failure as a headline, for example `Crashed: nil pointer dereference at
 * main.go:133`. An exit status does not explain a failure, so the last diagnostic output line is added to it.
 */
export function summarizeFailure(message: string): string {
  const { title, lines } = splitFailureMessage(message);
  const headline = title
    .replace(/^(?:the node|\S+) (crashed|exited)\b/, (_, verb) => (verb === 'crashed' ? 'Crashed' : 'Exited'))
    .replace(/^(Exited.*): exit status/, '$1 with status');
  if (!/status \d+$/.test(headline)) return headline;
  const printed = lines
    .flatMap((line) => (line.startsWith('  ') ? line.trim() : []))
    .filter((line) => line !== '' && line !== OMISSION_MARKER && parseLine(line) === undefined);
  const line = printed.at(-1);
  return line === undefined ? headline : `${headline} after printing "${line}"`;
}

/**
 * Returns a key that is equal for failures with the same cause. Numbers are ignored, because node names, ports and
 * indexes vary between runs. The line number of a crash is significant.
 */
export function getFailureKey(message: string): string {
  return summarizeFailure(message).replaceAll(/( at \S+:\d+$)|0x[\da-f]+|\d+/g, '$1');
}

function formatFailure(name: string, { reason, crash, lines }: ExitSummary): string {
  const last = excerptOutput(lines, MAX_QUOTED_LINE_CHARS).map(
    (line) => `\n  ${escapeInvisible(line.replaceAll('\t', '    '))}`,
  );
  const cause = crash === undefined ? reason : escapeInvisible(crash);
  return `${name}: ${cause}${last.length === 0 ? '; no output' : `${LAST_OUTPUT_LABEL}${last.join('')}`}`;
}
