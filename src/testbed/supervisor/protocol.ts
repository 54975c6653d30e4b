import type { ProgramLimits } from '../scenario/programs/external-program.js';
import type { Sandbox } from './sandbox.js';

/** Named pipes that are there already. */
export interface ProcessPipePaths {
  readonly input: string;
  readonly output: string;
  /** The last line of the output says how the process has ended, for a reader that waits for nothing else. */
  readonly reportsEnd?: boolean;
  /** A file to which the id of the process is written. */
  readonly pidFile?: string;
}

/** A program to start in a process group of its own. */
export interface LaunchOptions {
  /** The program and its arguments. */
  readonly argv: readonly string[];
  /** The source of a regular expression: the first line of its output that matches is reported. */
  readonly readyPattern?: string | undefined;
  /** Its working directory; default: the supervisor's. */
  readonly directory?: string;
  /** A directory in its own whose programs it finds before others of their names. */
  readonly bin?: string | undefined;
  /** Its environment; default: the supervisor's. */
  readonly env?: NodeJS.ProcessEnv;
  /** One that exceeds them is killed with its group, and its exit has the reason. Those of memory, processes and disk count for all that it has started. */
  readonly limits?: Partial<ProgramLimits>;
  /** Standard input and output of the process; by default it has no input, and its output is read here. */
  readonly pipes?: ProcessPipePaths;
  /** What it has in a sandbox, through which it sees nothing else. Then it needs a directory, and has no environment but the sandbox's. */
  readonly sandbox?: Sandbox | undefined;
  /** Which lines are reported: all that have ended, or those that say something of a node of the course. */
  readonly reportsLines?: 'all' | 'known';
}

/** A line of a process's output. */
export interface OutputLine {
  /** When its end came, ms since 1970. */
  readonly wall: number;
  readonly text: string;
}

/** How a process ended: in words, and the last lines of its output. */
export interface ProcessExit {
  readonly why: string;
  /** Undefined where it did not end by itself. */
  readonly status: number | undefined;
  readonly lines: readonly OutputLine[];
  /** It was ended because it took too long, which may be the machine's fault. */
  readonly isLate?: boolean;
  /** SIGKILL has ended it, and this program did not send that: the system does so when memory is short. */
  readonly isKilled?: boolean;
  /** It was asked to end, or killed, and not for anything that it did. */
  readonly isExpected?: boolean;
}

/** A message to the supervisor. `id`: of a process, chosen by the sender. */
export type SupervisorCommand =
  | { readonly kind: 'start'; readonly id: number; readonly launch: LaunchOptions }
  /** Sends a signal to the whole group. */
  | { readonly kind: 'signal'; readonly id: number; readonly signal: NodeJS.Signals }
  /** Requests the last lines of a process's output. */
  | { readonly kind: 'output'; readonly id: number }
  /** Removes a directory once every process is gone. */
  | { readonly kind: 'sweep'; readonly directory: string };

/** A message from the supervisor. Commands about the same process are answered in their order. */
export type SupervisorMessage =
  | { readonly kind: 'started'; readonly id: number; readonly pid: number }
  | { readonly kind: 'ready'; readonly id: number; readonly line: string }
  | { readonly kind: 'lines'; readonly id: number; readonly lines: readonly string[] }
  /** To a signal, and to the request for the output, which it has. */
  | { readonly kind: 'answer'; readonly id: number; readonly lines: readonly OutputLine[] }
  /** The process is gone, or could not be started; what is left of its group has been killed. */
  | ({ readonly kind: 'ended'; readonly id: number } & ProcessExit);
