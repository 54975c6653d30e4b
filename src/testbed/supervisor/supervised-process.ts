// One process of a network as its supervisor has it: started in a group of its own, with its output as lines and its limits, and ended with all that
// it started.
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, constants, existsSync, openSync, readFileSync, statSync, writeFileSync, writeSync } from 'node:fs';
import { getPriority, constants as osConstants, setPriority } from 'node:os';
import { resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { parseLine } from '../../node/logging/line-reader.js';
import type { LaunchOptions, OutputLine, ProcessPipePaths, SupervisorMessage } from './protocol.js';
import { commandInSandbox, environmentInSandbox } from './sandbox.js';
import { readProcessTree, watchUsage } from './usage-watch.js';

/** Lines that are reported when a process ends, and on request. */
const LAST_LINES = 200;
const ALL_LINES = 1_000;

/** How long the output of a process is read after its end, ms. It ends by itself, unless something holds it that has left the group. */
const LAST_OUTPUT = 1_000;

/** ms between two measurements of what a process uses. */
const USAGE_CHECK_INTERVAL = 200;

/** Sends a message; `onSent` is called once it is on its way. */
type Send = (message: SupervisorMessage, onSent?: () => void) => void;

/** A program in a process group of its own, and the last part of its output. */
export class SupervisedProcess {
  private readonly child: ChildProcess;
  private readonly pipes: ProcessPipes | undefined;
  private readonly output = new OutputTail();
  private writtenLength = 0;
  private isReady: boolean;
  /** Why it is being killed. */
  private killReason: string | undefined;
  private isKilledHere = false;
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
    this.child = startAtOrdinaryPriority(() =>
      spawn(program as string, args, { detached: true, stdio: [...stdio], ...options }),
    );
    this.pipes?.onStarted(this.child.pid);
    for (const stream of [this.child.stdout, this.child.stderr]) if (stream !== null) this.readOutput(stream);
    const watching = this.watchUsage();
    this.child.once('error', (error) => this.end(explainStart(launch) ?? error.message, undefined));
    this.child.once('exit', (code, signal) => {
      clearInterval(watching);
      const killer = signal ?? (launch.sandbox === undefined ? undefined : signalOf(code));
      const isKilled = killer === 'SIGKILL' && !this.isKilledHere;
      const why = isKilled
        ? 'killed by SIGKILL, possibly because the system ran out of memory'
        : describeEnd(code, killer);
      const notStarted = code === 126 || code === 127 ? explainStart(launch) : undefined; // of a shell
      this.end(notStarted === undefined ? why : `${why}: ${notStarted}`, code ?? undefined, isKilled);
    });
    if (this.child.pid !== undefined) send({ kind: 'started', id, pid: this.child.pid });
  }

  /** Resolves once the process is gone. */
  get gone(): Promise<void> {
    return this.hasEnded ? Promise.resolve() : new Promise((resolve) => this.child.once('exit', () => resolve()));
  }

  signal(signal: NodeJS.Signals): void {
    if (this.hasEnded) return; // another process may have its id
    this.isKilledHere ||= signal === 'SIGKILL';
    if (this.launch.sandbox === undefined || signal === 'SIGKILL') killGroup(this.child.pid, signal);
    else for (const { pid } of this.processesInSandbox()) sendSignal(pid, signal);
  }

  lines(): readonly OutputLine[] {
    return this.output.lines(ALL_LINES);
  }

  /** Without the two that hold the sandbox: these end, and all others with them, at the first signal. */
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
      if (!this.isReady) this.findReadyLine(lines);
      const wanted = lines.filter(isWanted);
      if (wanted.length === 0) return;
      stream.pause(); // a process that writes faster than its output is read has to wait, as with a slow terminal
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
    if (this.writtenLength > output) this.killBecause(`exceeded the output limit of ${output} bytes`);
  }

  private watchUsage(): NodeJS.Timeout | undefined {
    const { pid } = this.child;
    if (pid === undefined || this.launch.limits === undefined) return undefined;
    const findExcess = watchUsage(pid, this.launch);
    const watching = setInterval(() => {
      const excess = findExcess();
      if (excess === undefined) return;
      clearInterval(watching);
      this.killBecause(excess);
    }, USAGE_CHECK_INTERVAL);
    return watching;
  }

  private killBecause(reason: string): void {
    this.killReason ??= reason;
    this.signal('SIGKILL');
  }

  private end(reason: string, status: number | undefined, isKilled = false): void {
    if (this.hasEnded) return;
    this.signal('SIGKILL'); // whatever it has started and left behind
    this.hasEnded = true;
    const report = (): void => {
      clearTimeout(late);
      this.child.off('close', report);
      const [why, lines] = [this.killReason ?? reason, this.output.lines(LAST_LINES)];
      this.pipes?.onEnded(why, lines);
      this.send({ kind: 'ended', id: this.id, why, status, lines, isKilled });
    };
    const late = setTimeout(report, LAST_OUTPUT);
    this.child.once('close', report); // what it wrote last is read by then
  }
}

/** Steps of `nice` by which the supervisor goes before what it starts: hundreds of busy processes must not keep it from killing them. */
const ADVANTAGE = 15;
const HIGHEST = -20;

/** The priority of all that is started. */
const ordinary = getPriority();

/** Puts this process before all that it starts. Only root may do so. */
export function raisePriority(): void {
  try {
    setPriority(Math.max(HIGHEST, ordinary - ADVANTAGE));
  } catch {
    // It competes with the others.
  }
}

/** Starts a process, which inherits the priority of this one, at the ordinary one. */
function startAtOrdinaryPriority<T>(start: () => T): T {
  const own = getPriority();
  if (own === ordinary) return start();
  setPriority(ordinary);
  try {
    return start();
  } finally {
    setPriority(own);
  }
}

/** Sends a signal to the process group of a leader. Does nothing where the group is gone. */
export function killGroup(pid: number | undefined, signal: NodeJS.Signals): void {
  if (pid !== undefined) sendSignal(-pid, signal);
}

function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // It is gone.
  }
}

function describeEnd(status: number | null, signal: string | undefined): string {
  if (signal === 'SIGXFSZ') return 'exceeded the file size limit';
  return signal === undefined ? `exit status ${status}` : `killed by ${signal}`;
}

/** Why the system does not start a program that is there: it only says that something is missing. Undefined where the file does not show it. */
function explainStart({ argv, directory = '.' }: LaunchOptions): string | undefined {
  const [program = ''] = argv[1] === '-c' ? (argv[2] ?? '').trim().split(/\s/, 1) : argv;
  const file = resolve(directory, program);
  try {
    const found = statSync(file);
    if (program.includes('/') && found.isDirectory())
      return `${program} is a directory; specify the executable inside it`;
    if (!program.includes('/') || !found.isFile() || found.size > LARGEST_SCRIPT) return undefined;
    if ((found.mode & 0o111) === 0) return `${program} is not executable; run "chmod +x ${program}"`;
    const [line = ''] = readFileSync(file, 'latin1').split('\n', 1);
    const [, interpreter] = /^#! *(\S+)/.exec(line) ?? [];
    if (interpreter === undefined) return undefined;
    if (line.endsWith('\r'))
      return `${program} has Windows line endings; convert them with: sed -i 's/\\r$//' ${program}`;
    return existsSync(interpreter)
      ? undefined
      : `${program} requires the interpreter ${interpreter}, which is not installed`;
  } catch {
    return undefined; // it has gone, or may not be read
  }
}

/** Bytes. */
const LARGEST_SCRIPT = 1_000_000;

/** What `spawn` takes. */
interface SpawnOptions {
  readonly argv: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly cwd?: string | undefined;
}

/** What `spawn` needs to start a program, in its sandbox if it has one. */
function toSpawn({
  argv: given,
  directory,
  bin,
  env = process.env,
  limits = {},
  sandbox,
  pipes,
}: LaunchOptions): SpawnOptions {
  // The shell is inside the sandbox: with such a PATH outside it, the program could choose the executable that creates the sandbox.
  const argv = bin === undefined ? given : ['/bin/sh', '-c', 'PATH="$PWD/$0:$PATH"; exec "$@"', bin, ...given];
  // Python holds back what it prints to a pipe until there is much of it. Programs that answer by pipes of their own flush them.
  const unbuffered = pipes === undefined ? { PYTHONUNBUFFERED: '1' } : {};
  // Where no language is set, programs in Java lose the letters of their arguments that are not in ASCII.
  if (sandbox === undefined)
    return {
      argv: withFileLimit(argv, limits.openFiles),
      env: { LANG: 'C.UTF-8', ...env, ...unbuffered },
      cwd: directory,
    };
  return {
    argv: commandInSandbox(argv, directory as string, sandbox, limits),
    env: { ...environmentInSandbox(sandbox), ...unbuffered },
  };
}

/** The limit of open files is inherited: a shell sets it and then becomes the program. */
function withFileLimit(argv: readonly string[], files: number | undefined): readonly string[] {
  return files === undefined ? argv : ['/bin/sh', '-c', `ulimit -n ${files} && exec "$@"`, 'sh', ...argv];
}

/** A sandbox exits with status 128 and the number of the signal that has ended their program. */
function signalOf(status: number | null): string | undefined {
  return Object.entries(osConstants.signals).find(([, number]) => status === 128 + number)?.[0];
}

/** Characters of the lines that are reported when a process ends: a pipe takes so much at once, whether or not anybody reads. */
const MOST_REPORTED = 3_000;

/** The named pipes that are standard input and output of a process. */
class ProcessPipes {
  /** For `spawn`. */
  readonly input: number;
  readonly output: number;
  private readonly report: number | undefined;

  /** The network has its sides already, unless it is gone. */
  constructor(private readonly paths: ProcessPipePaths) {
    const { input, output, reportsEnd } = paths;
    this.input = openSide(input, 'r');
    this.output = openSide(output, 'w');
    this.report = reportsEnd === true ? openSync(output, constants.O_WRONLY | constants.O_NONBLOCK) : undefined;
  }

  /** The process has its own by now. `pid`: undefined where it could not be started. */
  onStarted(pid: number | undefined): void {
    const { pidFile } = this.paths;
    if (pidFile !== undefined && pid !== undefined) writeFileSync(pidFile, String(pid));
    closeSync(this.input);
    closeSync(this.output);
  }

  onEnded(why: string, lines: readonly OutputLine[]): void {
    if (this.report === undefined) return;
    let room = MOST_REPORTED;
    const last = lines.findLastIndex(({ text }) => (room -= text.length) < 0);
    try {
      writeSync(
        this.report,
        `\n${JSON.stringify({ ended: why, lines: lines.slice(last + 1).map(({ text }) => text) })}\n`,
      );
    } catch {
      // Nobody reads it any more.
    }
    closeSync(this.report);
  }
}

/** Opens one side of a named pipe. It does not wait for the other one, which would never come from a network that has been killed. */
function openSide(path: string, side: 'r' | 'w'): number {
  const both = openSync(path, 'r+');
  try {
    return openSync(path, side);
  } finally {
    closeSync(both);
  }
}

/** UTF-16 units of a line of logs that are kept until it ends. */
const LONGEST_LINE = 65_536;

/** Splits one stream into lines. */
export class LineSplitter {
  private unfinished = '';

  /** `longest`: UTF-16 units of a line that are kept until it ends; the rest of a longer one is dropped. */
  constructor(private readonly longest = LONGEST_LINE) {}

  /** Returns the lines that end in this chunk. */
  read(chunk: string): readonly string[] {
    const lines = chunk.split('\n');
    lines[0] = this.unfinished + lines[0];
    this.unfinished = (lines.pop() as string).slice(0, this.longest);
    return lines;
  }
}

/** Finds the lines of one stream that say something. A list of peers that equals the last one is left out: most nodes print it again and again. */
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

/** Lower bound of the UTF-16 units that are kept of an output; the upper bound is twice as many. */
const LEAST_KEPT = 16_384;

/** The last part of a process's output, with the time of each line. */
export class OutputTail {
  /** As they came, whole lines or not. */
  private readonly pieces: OutputLine[] = [];
  private length = 0;

  constructor(private readonly clock: () => number = Date.now) {}

  add(chunk: string): void {
    const text = chunk.slice(-LEAST_KEPT);
    this.pieces.push({ wall: this.clock(), text });
    this.length += text.length;
    for (let oldest = this.oldest(); this.length - oldest >= LEAST_KEPT; oldest = this.oldest()) {
      this.length -= oldest;
      this.pieces.shift();
    }
  }

  /** The last lines, oldest first. One that has not ended yet counts too. */
  lines(count: number): readonly OutputLine[] {
    const lines: OutputLine[] = [];
    let open = '';
    for (const { wall, text } of this.pieces) {
      const ended = (open + text).split('\n');
      open = ended.pop() as string;
      for (const each of ended) lines.push({ wall, text: each });
    }
    if (open !== '') lines.push({ wall: (this.pieces.at(-1) as OutputLine).wall, text: open });
    return lines.slice(-count);
  }

  /** The length of the oldest piece. */
  private oldest(): number {
    return this.pieces[0]?.text.length ?? 0;
  }
}
