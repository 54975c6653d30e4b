// The supervisor's side of one child process. `SupervisedProcess` spawns the program in its own process group, captures
// its output, enforces its resource limits, and kills the rest of the group when the program exits.
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, constants, existsSync, openSync, readFileSync, statSync, writeFileSync, writeSync } from 'node:fs';
import { getPriority, constants as osConstants, setPriority } from 'node:os';
import { resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { parseLine } from '../../node/logging/line-reader.js';
import { CrashRecorder, describeCrash, excerptOutput, MAX_EXCERPT_LINES } from './crash-report.js';
import type { LaunchOptions, OutputLine, ProcessExit, ProcessPipePaths, SupervisorMessage } from './protocol.js';
import { commandInSandbox, environmentInSandbox } from './sandbox.js';
import { readProcessTree, watchUsage } from './usage-watch.js';

/** Maximum number of output lines to report when a process exits. */
const MAX_EXIT_LINES = 200;
/** Maximum number of output lines to return for an `output` command. */
const MAX_OUTPUT_LINES = 1_000;

/**
 * Maximum time to keep reading output after a process exits. The pipes normally close at once, but a descendant that
 * left the process group can hold them open.
 */
const OUTPUT_DRAIN_TIMEOUT_MS = 1_000;

/** Interval between checks of a process's resource usage. */
const USAGE_CHECK_INTERVAL_MS = 200;

/** Sends a message to the supervisor's client, and calls `onSent` when the message has been written to the channel. */
type Send = (message: SupervisorMessage, onSent?: () => void) => void;

/** A program that runs in its own process group, together with its most recent output. */
export class SupervisedProcess {
  private readonly child: ChildProcess;
  private readonly pipes: ProcessPipes | undefined;
  private readonly output = new OutputTail();
  private readonly crashRecorder = new CrashRecorder();
  private writtenLength = 0;
  private isReady: boolean;
  /** The reason why the supervisor is killing the process, if the process exceeded a limit. */
  private killReason: string | undefined;
  private isKilledBySupervisor = false;
  private hasEnded = false;

  constructor(
    private readonly id: number,
    private readonly launch: LaunchOptions,
    private readonly send: Send,
  ) {
    const { argv, ...options } = toSpawn(launch);
    const [program, ...args] = argv;
    this.isReady = launch.readyPattern === undefined;
    this.pipes = launch.pipes === undefined ? undefined : new ProcessPipes(launch.pipes);
    const { input = 'ignore', output = 'pipe' } = this.pipes ?? {};
    const stdio = [input, output, 'pipe'] as const;
    this.child = startAtNormalPriority(() =>
      spawn(program as string, args, { detached: true, windowsHide: true, stdio: [...stdio], ...options }),
    );
    this.pipes?.onStarted(this.child.pid);
    // Contrary to their type, the streams are undefined if the supervisor has run out of file descriptors.
    for (const stream of [this.child.stdout, this.child.stderr]) if (stream) this.readOutput(stream);
    const watching = this.watchUsage();
    this.child.once('error', (error) =>
      this.end(explainMissingShell(program) ?? explainStartFailure(launch) ?? describeSpawnError(error), undefined),
    );
    this.child.once('exit', (code, signal) => {
      clearInterval(watching);
      const exitSignal = signal ?? (launch.sandbox === undefined ? undefined : signalOf(code));
      const exitReason = this.isKilledBySystem(exitSignal)
        ? 'killed by SIGKILL, possibly because the system ran out of memory'
        : describeEnd(code, exitSignal);
      // Shells exit with status 126 or 127 if they cannot execute a command.
      const notStarted = code === 126 || code === 127 ? explainStartFailure(launch) : undefined;
      this.end(notStarted === undefined ? exitReason : `${exitReason}: ${notStarted}`, code ?? undefined, exitSignal);
    });
    if (this.child.pid !== undefined) send({ kind: 'started', id, pid: this.child.pid });
  }

  /** Resolves when the process has exited. */
  get exited(): Promise<void> {
    return this.hasEnded ? Promise.resolve() : new Promise((resolve) => this.child.once('exit', () => resolve()));
  }

  signal(signal: NodeJS.Signals): void {
    if (this.hasEnded) return; // Do not signal a process that has exited, because its ID may have been reused.
    this.isKilledBySupervisor ||= signal === 'SIGKILL';
    if (this.launch.sandbox === undefined || signal === 'SIGKILL') killGroup(this.child.pid, signal);
    else for (const { pid } of this.processesInSandbox()) sendSignal(pid, signal);
  }

  lines(): readonly OutputLine[] {
    return this.output.lines(MAX_OUTPUT_LINES);
  }

  /**
   * Lists the processes in the sandbox, excluding the two bubblewrap processes. Signaling those two would kill the
   * whole sandbox.
   */
  private processesInSandbox(): ReturnType<typeof readProcessTree> {
    return this.child.pid === undefined ? [] : readProcessTree(this.child.pid).slice(2);
  }

  private readOutput(stream: Readable): void {
    const { reportsLines } = this.launch;
    const splitter = new LineSplitter();
    const isWanted = reportsLines === 'known' ? makeLineFilter() : () => reportsLines === 'all';
    stream.setEncoding('utf8').on('data', (chunk: string) => {
      this.countOutput(chunk);
      const lines = splitter.read(chunk);
      this.crashRecorder.add(lines);
      if (!this.isReady) this.findReadyLine(lines);
      const wanted = lines.filter(isWanted);
      if (wanted.length === 0) return;
      // Apply backpressure, so that a process that writes too fast blocks as it would on a slow terminal.
      stream.pause();
      this.send({ kind: 'lines', id: this.id, lines: wanted }, () => stream.resume());
    });
  }

  private findReadyLine(lines: readonly string[]): void {
    const pattern = new RegExp(this.launch.readyPattern ?? '');
    const line = lines.find((each) => pattern.test(each));
    if (line === undefined) return;
    this.isReady = true;
    this.send({ kind: 'ready', id: this.id, line });
  }

  private countOutput(chunk: string): void {
    const { output = Number.POSITIVE_INFINITY } = this.launch.limits ?? {};
    this.output.add(chunk);
    this.writtenLength += chunk.length;
    if (this.writtenLength > output) this.killWithReason(`exceeded the output limit of ${output} bytes`);
  }

  private watchUsage(): NodeJS.Timeout | undefined {
    const { pid } = this.child;
    if (pid === undefined || this.launch.limits === undefined) return undefined;
    const findExcess = watchUsage(pid, this.launch);
    const watching = setInterval(() => {
      const excess = findExcess();
      if (excess === undefined) return;
      clearInterval(watching);
      this.killWithReason(excess);
    }, USAGE_CHECK_INTERVAL_MS);
    return watching;
  }

  private killWithReason(reason: string): void {
    this.killReason ??= reason;
    this.signal('SIGKILL');
  }

  private isKilledBySystem(signal: string | undefined): boolean {
    return signal === 'SIGKILL' && !this.isKilledBySupervisor;
  }

  private end(reason: string, status: number | undefined, signal?: string): void {
    if (this.hasEnded) return;
    const isKilled = this.isKilledBySystem(signal);
    this.signal('SIGKILL'); // Kill any descendants that are still running.
    this.hasEnded = true;
    const report = (): void => {
      clearTimeout(drainTimer);
      this.child.off('close', report);
      const lines = this.crashRecorder.restore(this.output.lines(MAX_EXIT_LINES));
      const crash = this.killReason === undefined ? describeCrash(lines, signal) : undefined;
      const exit = { reason: this.killReason ?? reason, crash, status, lines, isKilled };
      this.pipes?.onEnded(exit);
      this.send({ kind: 'ended', id: this.id, ...exit });
    };
    const drainTimer = setTimeout(report, OUTPUT_DRAIN_TIMEOUT_MS);
    this.child.once('close', report); // The `close` event fires after the remaining output has been read.
  }
}

/**
 * Amount by which the supervisor lowers its own nice value, so that hundreds of busy children cannot prevent it from
 * killing them.
 */
const PRIORITY_BOOST = 15;
const HIGHEST_PRIORITY = -20;

/** The supervisor's original nice value, at which all child processes run. */
const normalPriority = getPriority();

/** Raises the scheduling priority of this process above that of its children. Does nothing without root privileges. */
export function raisePriority(): void {
  try {
    setPriority(Math.max(HIGHEST_PRIORITY, normalPriority - PRIORITY_BOOST));
  } catch {
    // Without the required privilege, the supervisor runs at the same priority as its children.
  }
}

/** Calls `start` at the original priority, because a child process inherits the priority of its parent. */
function startAtNormalPriority<T>(start: () => T): T {
  const own = getPriority();
  // If a user has lowered the priority of the supervisor, `setPriority` would fail, because only root can raise it.
  if (own >= normalPriority) return start();
  setPriority(normalPriority);
  try {
    return start();
  } finally {
    setPriority(own);
  }
}

/**
 * Sends a signal to the process group that `pid` leads. Does nothing if the group no longer exists. Windows cannot
 * signal a group, so only the process itself receives the signal there.
 */
export function killGroup(pid: number | undefined, signal: NodeJS.Signals): void {
  if (pid !== undefined) sendSignal(process.platform === 'win32' ? pid : -pid, signal);
}

function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // The process has already exited.
  }
}

function describeEnd(status: number | null, signal: string | undefined): string {
  if (signal === 'SIGXFSZ') return 'exceeded the file size limit';
  return signal === undefined ? `exit status ${status}` : `killed by ${signal}`;
}

/** Explains why a command that runs in a shell, such as a build command, cannot start on Windows. */
function explainMissingShell(program: string | undefined): string | undefined {
  if (process.platform !== 'win32' || program !== '/bin/sh') return undefined;
  return 'build commands require a POSIX shell, which Windows does not have; build the program yourself and pass its node and client commands, or use WSL 2';
}

/**
 * Diagnoses why an existing file cannot be executed, because the operating system's error is often misleading. Returns
 * undefined if the file does not reveal the cause.
 */
function explainStartFailure({ argv, directory = '.', sandbox }: LaunchOptions): string | undefined {
  // A sandboxed program could link to a file of the host, or name it as its interpreter, and read the diagnosis.
  if (sandbox !== undefined) return undefined;
  const [program = ''] = argv[1] === '-c' ? (argv[2] ?? '').trim().split(/\s/, 1) : argv;
  const file = resolve(directory, program);
  try {
    const found = statSync(file);
    if (program.includes('/') && found.isDirectory())
      return `${program} is a directory; specify the executable inside it`;
    if (!program.includes('/') || !found.isFile() || found.size > MAX_SCRIPT_BYTES) return undefined;
    if ((found.mode & 0o111) === 0) return `${program} is not executable; run "chmod +x ${program}"`;
    const [line = ''] = readFileSync(file, 'latin1').split('\n', 1);
    const [, interpreter] = /^#! *(\S+)/.exec(line) ?? [];
    if (interpreter === undefined) return undefined;
    if (line.endsWith('\r'))
      return `${program} has Windows line endings; convert them with: perl -pi -e 's/\\r$//' ${program}`;
    return existsSync(interpreter)
      ? undefined
      : `${program} requires the interpreter ${interpreter}, which is not installed`;
  } catch {
    return undefined; // The file is missing or unreadable.
  }
}

function describeSpawnError({ code, message, path: program = '' }: NodeJS.ErrnoException): string {
  if (code !== 'ENOENT') return message;
  return program.includes('/')
    ? `cannot find ${program}; check the path and the working directory, or build the program first`
    : `cannot find ${program} on the PATH; install it, or use ./${program} for a local file`;
}

/** Maximum size of a file that `explainStartFailure` inspects as a script. */
const MAX_SCRIPT_BYTES = 1_000_000;

/** The command and the options to pass to `spawn`. */
interface SpawnOptions {
  readonly argv: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly cwd?: string | undefined;
}

/** Converts launch options to `spawn` arguments, wrapping the command in a sandbox if one is configured. */
function toSpawn({
  argv: given,
  directory,
  bin,
  env = process.env,
  limits = {},
  sandbox,
  pipes,
}: LaunchOptions): SpawnOptions {
  // Change PATH only inside the sandbox. Otherwise, the program could substitute the executable that creates the
  // sandbox.
  const argv = bin === undefined ? given : ['/bin/sh', '-c', 'PATH="$PWD/$0:$PATH"; exec "$@"', bin, ...given];
  // Python buffers its output when it writes to a pipe. Programs that communicate over named pipes flush explicitly.
  const unbuffered = pipes === undefined ? { PYTHONUNBUFFERED: '1' } : {};
  // Set a default LANG, because Java otherwise corrupts non-ASCII characters in its arguments. Python on Windows
  // ignores LANG, and writes to a pipe in a legacy code page unless PYTHONUTF8 is set.
  if (sandbox === undefined)
    return {
      argv: withFileLimit(argv, limits.openFiles),
      env: { LANG: 'C.UTF-8', PYTHONUTF8: '1', ...env, ...unbuffered },
      cwd: directory,
    };
  return {
    argv: commandInSandbox(argv, directory as string, sandbox, limits),
    env: { ...environmentInSandbox(sandbox), ...unbuffered },
  };
}

/** Wraps a command in a shell that sets the limit on open files and then executes the command. */
function withFileLimit(argv: readonly string[], files: number | undefined): readonly string[] {
  return files === undefined ? argv : ['/bin/sh', '-c', `ulimit -n ${files} && exec "$@"`, 'sh', ...argv];
}

/**
 * Returns the signal that killed a sandboxed program. Bubblewrap exits with 128 plus the signal number in that case.
 */
function signalOf(status: number | null): string | undefined {
  return Object.entries(osConstants.signals).find(([, number]) => status === 128 + number)?.[0];
}

/**
 * Maximum number of output characters in the exit report that is written to a named pipe. A pipe can buffer this much
 * without a reader.
 */
const MAX_REPORT_CHARS = 3_000;

/** The named pipes that serve as the standard input and output of a process. */
class ProcessPipes {
  /** File descriptor to pass to `spawn` as standard input. */
  readonly input: number;
  readonly output: number;
  private readonly report: number | undefined;

  /**
   * Opens the child's ends of the pipes. The testbed has already opened the other ends, unless the testbed has exited.
   */
  constructor(private readonly paths: ProcessPipePaths) {
    const { input, output, reportsEnd } = paths;
    this.input = openPipeEnd(input, 'r');
    this.output = openPipeEnd(output, 'w');
    this.report = reportsEnd === true ? openSync(output, constants.O_WRONLY | constants.O_NONBLOCK) : undefined;
  }

  /**
   * Writes the PID file and closes the descriptors that the child has inherited. `pid` is undefined if the spawn
   * failed.
   */
  onStarted(pid: number | undefined): void {
    const { pidFile } = this.paths;
    if (pidFile !== undefined && pid !== undefined) writeFileSync(pidFile, String(pid));
    closeSync(this.input);
    closeSync(this.output);
  }

  onEnded({ reason, crash, lines }: ProcessExit): void {
    if (this.report === undefined) return;
    const excerpt = excerptOutput(lines, MAX_REPORT_CHARS / MAX_EXCERPT_LINES);
    try {
      writeSync(this.report, `\n${JSON.stringify({ ended: reason, crash, lines: excerpt })}\n`);
    } catch {
      // The reader has closed the pipe.
    }
    closeSync(this.report);
  }
}

/**
 * Opens one end of a named pipe without blocking. A blocking open would wait forever if the testbed was killed before
 * opening the other end.
 */
function openPipeEnd(path: string, side: 'r' | 'w'): number {
  const both = openSync(path, 'r+');
  try {
    return openSync(path, side);
  } finally {
    closeSync(both);
  }
}

/** Default maximum length of an unterminated line to buffer, in UTF-16 code units. */
const MAX_LINE_CHARS = 65_536;

/** Splits a stream of text into lines. */
export class LineSplitter {
  private unfinished = '';

  /** @param maxLength Maximum length of an unterminated line to buffer, in UTF-16 code units. The excess is dropped. */
  constructor(private readonly maxLength = MAX_LINE_CHARS) {}

  /** Returns the lines that this chunk completes, without their LF or CRLF endings. */
  read(chunk: string): readonly string[] {
    const lines = chunk.split('\n');
    lines[0] = this.unfinished + lines[0];
    this.unfinished = (lines.pop() as string).slice(0, this.maxLength);
    return lines.map((line) => (line.endsWith('\r') ? line.slice(0, -1) : line));
  }
}

/**
 * Returns a filter that accepts the lines that `parseLine` recognizes. An unchanged `PEERS` line is rejected, because
 * most nodes print that line constantly.
 */
export function makeLineFilter(): (line: string) => boolean {
  let lastPeers = '';
  return (line) => {
    const parsed = parseLine(line);
    if (parsed?.kind !== 'peers') return parsed !== undefined;
    const isNew = parsed.peers.join() !== lastPeers;
    lastPeers = parsed.peers.join();
    return isNew;
  };
}

/** Minimum amount of recent output to retain, in UTF-16 code units. At most twice this amount is retained. */
const MIN_TAIL_CHARS = 16_384;

/** Retains the most recent output of a process, with a timestamp for each line. */
export class OutputTail {
  /** The output chunks as they were received. A chunk can end in the middle of a line. */
  private readonly pieces: OutputLine[] = [];
  private length = 0;

  constructor(private readonly clock: () => number = Date.now) {}

  add(chunk: string): void {
    const text = chunk.slice(-MIN_TAIL_CHARS);
    this.pieces.push({ wall: this.clock(), text });
    this.length += text.length;
    for (let oldest = this.oldestLength(); this.length - oldest >= MIN_TAIL_CHARS; oldest = this.oldestLength()) {
      this.length -= oldest;
      this.pieces.shift();
    }
  }

  /** Returns the last `count` lines, oldest first, including an unterminated final line. */
  lines(count: number): readonly OutputLine[] {
    const lines: OutputLine[] = [];
    let open = '';
    for (const { wall, text } of this.pieces) {
      const ended = (open + text).split(/\r?\n/);
      open = ended.pop() as string;
      for (const each of ended) lines.push({ wall, text: each });
    }
    if (open !== '') lines.push({ wall: (this.pieces.at(-1) as OutputLine).wall, text: open });
    return lines.slice(-count);
  }

  /** Returns the length of the oldest retained chunk. */
  private oldestLength(): number {
    return this.pieces[0]?.text.length ?? 0;
  }
}
