// The programs of a network in virtual time. They take turns while time stands still, all on one processor: to wake a program on another one takes
// longer than its turn.
import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readProcFile } from '../../../node/proc-file.js';
import type { ProgramProcess, ProgramStarter } from '../../engines/stdio-protocol.js';
import { parseStdioCommand } from '../../scenario/programs/commands.js';
import type { ExternalProgram } from '../../scenario/programs/external-program.js';
import { makePipesSync } from '../../supervisor/process-handle.js';
import type { ProcessPipePaths } from '../../supervisor/protocol.js';
import { ExternalPrograms, surroundingsOf } from '../build/external-programs.js';
import { StdioPipes, StdioProcess } from './stdio-process.js';
import { TurnWatchdog } from './turn-watcher.js';

/** Pairs of pipes that are made at a time. */
const PIPES_AT_ONCE = 32;

/** What the order of a Python set depends on. */
const ENVIRONMENT = ['PYTHONHASHSEED=0'];

/** The programs of emulated networks: builds them once, starts them, and keeps the processes that can be used again. */
export class ProgramPool implements ProgramStarter {
  private readonly programs = new ExternalPrograms();
  private readonly pipesDirectory = mkdtempSync(join(tmpdir(), 'peerster-stdio-'));
  private readonly watchdog = new TurnWatchdog(this.pipesDirectory);
  private readonly directories = new Map<ExternalProgram, string>();
  /** Processes without a node. */
  private readonly idle = new Map<ExternalProgram, StdioProcess[]>();
  private readonly open = new Set<StdioPipes>();
  private started = 0;
  private processor: SharedProcessor | undefined;

  constructor() {
    this.programs.supervisor.removeAtExit(this.pipesDirectory);
  }

  /** Has all programs that are started from now on, and this thread, on one processor until `close`: for a process that does nothing else meanwhile. */
  shareProcessor(): void {
    this.processor = SharedProcessor.choose();
  }

  /** Builds a program if that is not done yet, and has so many processes ready: they start side by side. Throws PROGRAM_FAILED, INVALID_REQUEST. */
  async prepare(program: ExternalProgram, nodes: number): Promise<void> {
    const prepared = this.programs.withRecipe(program);
    const directory = (await this.programs.build(prepared)) ?? (await this.programs.directoryOf(0, prepared));
    this.directories.set(program, directory);
    const idle = this.idle.get(program) ?? [];
    this.idle.set(program, idle);
    while (idle.length < nodes) idle.push(this.launch(program));
  }

  /** The directory in which a prepared program starts. */
  directoryOf(program: ExternalProgram): string {
    return this.directories.get(program) as string;
  }

  /** Returns at once; that it could not be started is known from its first answer. */
  start(program: ExternalProgram): ProgramProcess {
    return this.idle.get(program)?.shift() ?? this.launch(program);
  }

  /** Kills every process that is left, and resolves once all are gone. */
  async close(): Promise<void> {
    for (const pipes of this.open) pipes.close();
    this.open.clear();
    this.processor?.release();
    await Promise.all([this.programs.close(), this.watchdog.close()]);
  }

  private launch(program: ExternalProgram): StdioProcess {
    const { watchdog, open } = this;
    const { limits } = program;
    const number = this.started++;
    const paths = this.pathsOf(number);
    const argv = [
      ...(this.processor?.prefix ?? []),
      '/usr/bin/env',
      ...ENVIRONMENT,
      ...parseStdioCommand(this.programs.withRecipe(program).node),
    ];
    const surroundings = surroundingsOf(program, this.directoryOf(program));
    const pidFile = join(this.pipesDirectory, `${number}.pid`);
    const pipes = new StdioPipes(paths);
    open.add(pipes);
    const handle = this.programs.supervisor.launch({
      argv,
      ...surroundings,
      pipes: { ...paths, reportsEnd: true, pidFile },
    });
    const process = new StdioProcess(pipes, watchdog, number, limits, (isReusable) => {
      if (isReusable) return void this.idle.get(program)?.push(process);
      if (open.delete(pipes)) pipes.close();
      void handle.kill();
    });
    return process;
  }

  /** The pipes of a process. Throws UNSUPPORTED where the system has none. */
  private pathsOf(number: number): ProcessPipePaths {
    const pathsAt = (at: number) => ({
      input: join(this.pipesDirectory, `${at}.in`),
      output: join(this.pipesDirectory, `${at}.out`),
    });
    if (number % PIPES_AT_ONCE === 0)
      makePipesSync(Array.from({ length: PIPES_AT_ONCE }, (_, more) => Object.values(pathsAt(number + more))).flat());
    return pathsAt(number);
  }
}

/**
 * The one processor on which this thread and its programs run while they take turns. Where each has its own, every turn begins only after the
 * system has woken the program on the other one: measured with a node in Go on two cores, 2,500 turns a second in place of 11,000.
 */
class SharedProcessor {
  private constructor(
    private readonly number: string,
    private readonly allowed: string,
  ) {}

  /** Takes the one on which the system lets this thread run now, which it has chosen by their load. Undefined where processes may not choose. */
  static choose(): SharedProcessor | undefined {
    const [, allowed] = /^Cpus_allowed_list:\s+(\S+)/m.exec(readProcFile('/proc/self/status')) ?? [];
    const number = readProcFile('/proc/self/stat')
      .replace(/^.*\) /s, '')
      .split(' ')[PROCESSOR_FIELD];
    if (allowed === undefined || number === undefined) return undefined;
    return setProcessors(number) ? new SharedProcessor(number, allowed) : undefined;
  }

  /** What a command begins with that is to run there. */
  get prefix(): readonly string[] {
    return ['taskset', '-c', this.number];
  }

  /** This thread may run everywhere again, and so may the processes that it starts. */
  release(): void {
    setProcessors(this.allowed);
  }
}

/** Of those in /proc/self/stat that follow the name of the program. */
const PROCESSOR_FIELD = 36;

/** Where this thread may run. Returns false where that cannot be set. */
function setProcessors(list: string): boolean {
  try {
    execFileSync('taskset', ['-cp', list, String(process.pid)], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}
