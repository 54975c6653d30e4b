// Builds, starts and reuses the processes of stdio nodes.
//
// Stdio programs run one step at a time while virtual time is paused. The pool can pin them to the same CPU as the
// emulator, because waking a process on another CPU takes longer than a typical step.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { makeTemporaryDirectory } from '../../../system/partial-files.js';
import { readProcFile } from '../../../system/proc-file.js';
import { ExternalPrograms, launchOptionsFor } from '../../builds/external-programs.js';
import type { ProgramProcess, ProgramStarter } from '../../engines/foreign-nodes/stdio-protocol.js';
import { parseStdioCommand } from '../../scenario/programs/commands.js';
import type { ExternalProgram } from '../../scenario/programs/external-program.js';
import { makePipesSync } from '../../supervisor/process-handle.js';
import type { ProcessPipePaths } from '../../supervisor/protocol.js';
import { StdioPipes, StdioProcess } from './stdio-process.js';
import { StepWatchdog } from './step-watchdog.js';

/** Number of input and output pipe pairs created in one batch. */
const PIPE_BATCH_SIZE = 32;

/** Environment variables that make programs deterministic. PYTHONHASHSEED fixes the iteration order of Python sets. */
const ENVIRONMENT = ['PYTHONHASHSEED=0'];

/** Builds each stdio program once, starts its processes, and retains reusable processes for later nodes. */
export class ProgramPool implements ProgramStarter {
  private readonly pipesDirectory = makeTemporaryDirectory('stdio');
  private readonly programs = new ExternalPrograms();
  private readonly watchdog = new StepWatchdog(this.pipesDirectory);
  private readonly directories = new Map<ExternalProgram, string>();
  /** Running processes that are not assigned to a node, by program. */
  private readonly idle = new Map<ExternalProgram, StdioProcess[]>();
  private readonly open = new Set<StdioPipes>();
  private started = 0;
  private pinnedCpu: PinnedCpu | undefined;

  constructor() {
    this.programs.supervisor.removeAtExit(this.pipesDirectory);
  }

  /**
   * Pins this thread and all subsequently started programs to one CPU until `close` is called. Use this method only if
   * the process has no other work to do.
   */
  pinToOneCpu(): void {
    this.pinnedCpu = PinnedCpu.choose();
  }

  /**
   * Builds a program if necessary, and launches processes concurrently until at least `nodes` of them are idle.
   *
   * @throws PROGRAM_FAILED if the build fails, or INVALID_REQUEST if the program's directory is unusable.
   */
  async prepare(program: ExternalProgram, nodes: number): Promise<void> {
    const prepared = this.programs.withRecipe(program);
    const directory = (await this.programs.build(prepared)) ?? (await this.programs.directoryOf(0, prepared));
    this.directories.set(program, directory);
    const idle = this.idle.get(program) ?? [];
    this.idle.set(program, idle);
    while (idle.length < nodes) idle.push(this.launch(program));
  }

  /** Returns the working directory of a program that `prepare` has built. */
  directoryOf(program: ExternalProgram): string {
    return this.directories.get(program) as string;
  }

  /**
   * Returns an idle or newly launched process without waiting. A failure to start is reported by the process's first
   * step.
   */
  start(program: ExternalProgram): ProgramProcess {
    return this.idle.get(program)?.shift() ?? this.launch(program);
  }

  /** Kills all remaining processes and resolves when they have exited. */
  async close(): Promise<void> {
    for (const pipes of this.open) pipes.close();
    this.open.clear();
    this.pinnedCpu?.release();
    await Promise.all([this.programs.close(), this.watchdog.close()]);
  }

  private launch(program: ExternalProgram): StdioProcess {
    const { watchdog, open } = this;
    const { limits } = program;
    const number = this.started++;
    const paths = this.pathsOf(number);
    const argv = [
      ...(this.pinnedCpu?.prefix ?? []),
      '/usr/bin/env',
      ...ENVIRONMENT,
      ...parseStdioCommand(this.programs.withRecipe(program).node),
    ];
    const launchOptions = launchOptionsFor(program, this.directoryOf(program));
    const pidFile = join(this.pipesDirectory, `${number}.pid`);
    const pipes = new StdioPipes(paths);
    open.add(pipes);
    const handle = this.programs.supervisor.launch({
      argv,
      ...launchOptions,
      pipes: { ...paths, reportsEnd: true, pidFile },
    });
    const onEnd = (isReusable: boolean): void => {
      if (isReusable) return void this.idle.get(program)?.push(process);
      if (open.delete(pipes)) pipes.close();
      void handle.kill();
    };
    const process = new StdioProcess(pipes, watchdog, number, limits, onEnd, handle);
    return process;
  }

  /**
   * Returns the pipe paths for a process, creating the pipes in batches. Throws UNSUPPORTED if the system has no named
   * pipes.
   */
  private pathsOf(number: number): ProcessPipePaths {
    const pathsAt = (at: number) => ({
      input: join(this.pipesDirectory, `${at}.in`),
      output: join(this.pipesDirectory, `${at}.out`),
    });
    if (number % PIPE_BATCH_SIZE === 0)
      makePipesSync(Array.from({ length: PIPE_BATCH_SIZE }, (_, more) => Object.values(pathsAt(number + more))).flat());
    return pathsAt(number);
  }
}

/**
 * Pins this thread and the stdio programs to one CPU. On separate CPUs, every step must wait for the scheduler to wake
 * the other CPU. With a Go node on two cores, pinning raised the rate from 2,500 to 11,000 steps per second.
 */
class PinnedCpu {
  private constructor(
    private readonly number: string,
    private readonly allowed: string,
  ) {}

  /**
   * Pins this thread to the CPU that it is running on, which the scheduler selected by load. Returns undefined if the
   * system does not support CPU affinity.
   */
  static choose(): PinnedCpu | undefined {
    const [, allowed] = /^Cpus_allowed_list:\s+(\S+)/m.exec(readProcFile('/proc/self/status')) ?? [];
    const number = readProcFile('/proc/self/stat')
      .replace(/^.*\) /s, '')
      .split(' ')[PROCESSOR_FIELD];
    if (allowed === undefined || number === undefined) return undefined;
    return setCpuAffinity(number) ? new PinnedCpu(number, allowed) : undefined;
  }

  /** The command prefix that runs a program on the chosen CPU. */
  get prefix(): readonly string[] {
    return ['taskset', '-c', this.number];
  }

  /** Restores the original CPU affinity of this thread, which processes started later inherit. */
  release(): void {
    setCpuAffinity(this.allowed);
  }
}

/** Index of the `processor` field in /proc/self/stat, counted from the first field after the command name. */
const PROCESSOR_FIELD = 36;

/** Sets this thread's CPU affinity to a `taskset` CPU list. Returns false on failure. */
function setCpuAffinity(list: string): boolean {
  try {
    execFileSync('taskset', ['-cp', list, String(process.pid)], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}
