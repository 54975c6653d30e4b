// Processes as the network has them. They belong to a supervisor, a process of its own, so that none outlives the network however that ends.
import { type ChildProcess, execFile, execFileSync, fork, type StdioOptions } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { PeersterError } from '../../core/protocol/errors.js';
import { visible } from '../../node/logging/line-formatter.js';
import type { LaunchOptions, OutputLine, ProcessExit, SupervisorCommand, SupervisorMessage } from './protocol.js';
import { killGroup } from './supervised-process.js';

/** Is called with the lines that the LaunchOptions of a process ask for. */
type LineListener = (lines: readonly string[]) => void;

type Reply = (lines: readonly OutputLine[]) => void;

/** A process of a supervisor, with its process group. */
export class ProcessHandle {
  /** The first line that matches the ready pattern. Rejects where the process ends before. */
  readonly ready: Promise<string>;
  /** Resolves once it is gone. */
  readonly exited: Promise<ProcessExit>;
  private pid: number | undefined;
  private exit: ProcessExit | undefined;
  private isEndExpected = false;
  private wrongLine: { readonly why: string; readonly line: OutputLine } | undefined;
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
    this.ready.catch(() => {}); // it may have no caller
    this.exited = new Promise((resolve) => (this.resolveExited = resolve));
  }

  /** False where the program could not be started. */
  get hasStarted(): boolean {
    return this.pid !== undefined;
  }

  /** Waits for the process to end, and kills it after `timeout` ms. */
  async exitWithin(timeout: number): Promise<ProcessExit> {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      void this.kill();
    }, timeout);
    const exit = await this.exited;
    clearTimeout(timer);
    return isLate ? { ...exit, isLate, why: `timed out after ${timeout / 1_000} s` } : exit;
  }

  /** Sends a signal to the whole group; resolves once it is sent. */
  async signal(signal: NodeJS.Signals): Promise<void> {
    if (signal === 'SIGTERM' || signal === 'SIGKILL') this.isEndExpected = true;
    await this.request({ kind: 'signal', id: this.id, signal });
  }

  /** Kills the whole group; resolves once the process is gone. */
  async kill(): Promise<void> {
    await this.signal('SIGKILL');
    await this.exited;
  }

  /** Kills the whole group because of a line that the process wrote: its exit has the reason and the line. */
  async killBecause(why: string, line: string): Promise<void> {
    this.wrongLine ??= { why, line: { wall: Date.now(), text: line } };
    await this.kill();
  }

  /** The last lines of its output, oldest first. */
  output(): Promise<readonly OutputLine[]> {
    return this.request({ kind: 'output', id: this.id });
  }

  /** Handles a message of the supervisor about this process. */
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
      case 'answer':
        this.pendingReplies.shift()?.(message.lines);
        break;
      case 'ended':
        this.finish(message);
    }
  }

  /** Ends the process after its supervisor has ended. */
  abandon(): void {
    if (this.exit !== undefined) return;
    killGroup(this.pid, 'SIGKILL');
    this.finish({
      why: 'the supervisor was terminated, which stopped all programs; restart the network',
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
    const { why, line } = this.wrongLine ?? { why: exit.why, line: [] };
    const lines = [exit.lines, line].flat();
    this.exit = { ...exit, why, lines, isExpected: this.isEndExpected && this.wrongLine === undefined };
    for (const reply of this.pendingReplies.splice(0)) reply(lines);
    this.rejectReady(new PeersterError('PROGRAM_FAILED', [why, ...lines.map(({ text }) => text)].join(': ')));
    this.resolveExited(this.exit);
  }
}

/** Limits how many tasks run at a time. The others wait in their order. */
export class Semaphore {
  private readonly waiting: (() => void)[] = [];

  constructor(private permits: number) {}

  async run<T>(act: () => Promise<T>): Promise<T> {
    if (this.permits > 0) this.permits--;
    else await new Promise<void>((resolve) => this.waiting.push(resolve));
    try {
      return await act();
    } finally {
      const next = this.waiting.shift();
      if (next === undefined) this.permits++;
      else next();
    }
  }
}

/** Calls of a client whose port another program has, and ms between them. */
const MOST_TRIES = 5;
const PORT_WAIT = 500;

/**
 * Starts processes that do not outlive this one. A separate process, the supervisor, starts them and kills them when this process is gone,
 * even by SIGKILL. If the supervisor itself is killed, they are killed from here.
 */
export class SupervisorClient {
  private readonly processes = new Map<number, ProcessHandle>();
  private readonly clientTurns = new Semaphore(1);
  private started = 0;

  private constructor(private readonly child: ChildProcess) {
    child.on('message', (message: SupervisorMessage) => this.processes.get(message.id)?.receive(message));
    child.on('exit', () => this.onExit());
    child.on('error', () => this.onExit());
  }

  /** `program`: the built program, which can run as a supervisor. */
  static open(program: string): SupervisorClient {
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('PEERSTER_')));
    const stdio: StdioOptions = ['ignore', 'ignore', 'inherit', 'ipc'];
    return new SupervisorClient(fork(program, ['network', 'supervisor'], { detached: true, execArgv: [], env, stdio }));
  }

  /** Starts a program. Whether it came up is known from the handle. */
  launch(options: LaunchOptions, onLines?: LineListener): ProcessHandle {
    const id = this.started++;
    const handle = new ProcessHandle(id, (command) => this.send(command), onLines);
    this.processes.set(id, handle);
    void handle.exited.then(() => this.processes.delete(id));
    this.send({ kind: 'start', id, launch: options });
    return handle;
  }

  /** Starts a program. Resolves with it and the first line of its output that matches `readyPattern`; rejects where it ends before. */
  async start(argv: readonly string[], readyPattern: RegExp): Promise<{ process: ProcessHandle; line: string }> {
    const handle = this.launch({ argv, readyPattern: readyPattern.source });
    return { process: handle, line: await handle.ready };
  }

  /** Runs a client to its end, when those before it are done: two with the same port of their own cannot run together. `timeout`: ms of each try. */
  runClient(options: LaunchOptions, timeout: number): Promise<ProcessExit> {
    return this.clientTurns.run(async () => {
      for (let tries = 1; ; tries++) {
        const exit = await this.launch(options).exitWithin(timeout);
        const isPortTaken =
          exit.status !== 0 && exit.lines.some(({ text }) => /address already in use|EADDRINUSE/i.test(text));
        if (!isPortTaken || tries === MOST_TRIES) return exit;
        await sleep(PORT_WAIT);
      }
    });
  }

  /** Removes a directory once every process is gone, also after a crash of this process. */
  removeAtExit(directory: string): void {
    this.send({ kind: 'sweep', directory });
  }

  /** Kills every process that is left, and resolves once they and the supervisor are gone. */
  async close(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    const gone = new Promise<void>((resolve) => this.child.once('exit', () => resolve())); // an error of the channel is no end
    if (this.child.connected) this.child.disconnect();
    this.child.kill('SIGTERM'); // Node.js never closes a channel on which half a message has come
    await gone;
  }

  private send(command: SupervisorCommand): void {
    if (this.child.connected) this.child.send(command);
    else if (command.kind !== 'sweep') this.processes.get(command.id)?.abandon();
  }

  private onExit(): void {
    for (const process of this.processes.values()) process.abandon();
  }
}

/** Makes named pipes, which only this user can open. Throws UNSUPPORTED where the system has none. */
export async function makePipes(paths: readonly string[]): Promise<void> {
  await promisify(execFile)('mkfifo', ['-m', '600', ...paths]).catch(refusePipes);
}

/** The same in one call, for virtual time: nothing else may happen meanwhile. */
export function makePipesAtOnce(paths: readonly string[]): void {
  try {
    execFileSync('mkfifo', ['-m', '600', ...paths]);
  } catch (error) {
    refusePipes(error as Error);
  }
}

function refusePipes({ message }: Error): never {
  throw new PeersterError('UNSUPPORTED', `cannot create the named pipes that stdio nodes require: ${message}`);
}

/** Last lines of a program's output in an error message, and characters of each. */
const SHOWN = { lines: 10, characters: 300 };

type ExitSummary = Pick<ProcessExit, 'why' | 'lines' | 'isLate' | 'isKilled'>;

/** The error for an external program that failed, with the reason and its last lines. Its metadata key `timedOut`: a busy machine may be the reason. */
export function programFailed(who: string, exit: ExitSummary, metadata: PeersterError['metadata'] = {}): PeersterError {
  const isLate = exit.isLate === true || exit.isKilled === true;
  return new PeersterError('PROGRAM_FAILED', inWords(who, exit), isLate ? { ...metadata, timedOut: 'yes' } : metadata);
}

/** The error for a node that has ended. */
export function nodeEnded(name: string, exit: ExitSummary): PeersterError {
  return new PeersterError('CLOSED', inWords(`${name} exited`, exit));
}

/** The first line of what the run-time of a language prints when a program crashes; its own traces follow, often many. */
const CRASH =
  /^(panic: |.*http: panic serving |fatal error: |Traceback |thread '.*' panicked|Exception in thread |terminate called )/;

/** The last lines, and of a long crash its beginning, too. */
function lastLines(lines: ExitSummary['lines']): ExitSummary['lines'] {
  const crash = lines.findLastIndex(({ text }) => CRASH.test(text));
  const half = SHOWN.lines / 2;
  if (crash < 0 || lines.length - crash <= SHOWN.lines) return lines.slice(-SHOWN.lines);
  return [...lines.slice(crash, crash + half), ...lines.slice(-half)];
}

const LAST_LINES = '; last output:';

/** What happened, and the last lines of the program, of the message of such an error. Only for showing: nothing may depend on what is found here. */
export function splitFailure(message: string): { readonly title: string; readonly lines: readonly string[] } {
  const [title = '', ...lines] = message.split('\n');
  return { title: title.replace(LAST_LINES, ''), lines };
}

function inWords(who: string, { why, lines }: ExitSummary): string {
  const last = lastLines(lines).map(({ text }) => `\n  ${visible(text.slice(0, SHOWN.characters))}`);
  return `${who}: ${why}${last.length === 0 ? '; no output' : `${LAST_LINES}${last.join('')}`}`;
}
