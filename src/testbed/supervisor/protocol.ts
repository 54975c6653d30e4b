// The messages that `SupervisorClient` and the supervisor process exchange over their IPC channel.

import type { ProgramLimits } from '../scenario/programs/external-program.js';
import type { Sandbox } from './sandbox.js';

/** Paths of existing named pipes to use as the standard input and output of a process. */
export interface ProcessPipePaths {
  readonly input: string;
  readonly output: string;
  /**
   * Whether to write the exit reason to the output pipe as a final line. This wakes up a reader that is blocked on the
   * pipe.
   */
  readonly reportsEnd?: boolean;
  /** Path of a file to which the supervisor writes the process ID. */
  readonly pidFile?: string;
}

/** Options for launching a program in its own process group. */
export interface LaunchOptions {
  /** The executable followed by its arguments. */
  readonly argv: readonly string[];
  /** Source of a regular expression. The first output line that matches is reported in a `ready` message. */
  readonly readyPattern?: string | undefined;
  /** Working directory of the program. Defaults to the supervisor's working directory. */
  readonly directory?: string;
  /** A directory to prepend to the program's PATH, relative to the working directory. */
  readonly bin?: string | undefined;
  /** Environment variables of the program. Defaults to the supervisor's environment. */
  readonly env?: NodeJS.ProcessEnv;
  /**
   * Resource limits. A program that exceeds a limit is killed with its process group, and the exit reason names the
   * limit. The memory, process and disk limits include all descendants.
   */
  readonly limits?: Partial<ProgramLimits>;
  /**
   * Named pipes for standard input and output. By default, the program has no input and the supervisor reads its
   * output.
   */
  readonly pipes?: ProcessPipePaths;
  /** If set, the program runs in this sandbox. `directory` is then required, and `env` is ignored. */
  readonly sandbox?: Sandbox | undefined;
  /**
   * Selects the output lines to forward: `all` complete lines, or only the `known` lines that `parseLine` recognizes.
   */
  readonly reportsLines?: 'all' | 'known';
}

/** A line of a process's output. */
export interface OutputLine {
  /** Time at which the end of the line was read, in milliseconds since the Unix epoch. */
  readonly wall: number;
  readonly text: string;
}

/** Describes how a process exited, with a human-readable reason and the last lines of output. */
export interface ProcessExit {
  readonly reason: string;
  /** Cause and location of a crash, for example `nil pointer dereference at main.go:133`. */
  readonly crash?: string | undefined;
  /** Exit status, or undefined if the process did not exit on its own. */
  readonly status: number | undefined;
  readonly lines: readonly OutputLine[];
  /** Whether the process was killed after a timeout, which an overloaded machine can cause. */
  readonly timedOut?: boolean;
  /**
   * Whether the process received a SIGKILL that Peerster did not send, typically from the kernel's out-of-memory
   * killer.
   */
  readonly isKilled?: boolean;
  /** Whether the process was stopped on request, and not because it misbehaved. */
  readonly isExpected?: boolean;
}

/** A command from the client to the supervisor. The client chooses the `id` that identifies each process. */
export type SupervisorCommand =
  | { readonly kind: 'start'; readonly id: number; readonly launch: LaunchOptions }
  /** Sends a signal to the process group. */
  | { readonly kind: 'signal'; readonly id: number; readonly signal: NodeJS.Signals }
  /** Requests the last lines of a process's output. */
  | { readonly kind: 'output'; readonly id: number }
  /** Removes a directory after all processes have exited. */
  | { readonly kind: 'remove-at-exit'; readonly directory: string };

/** A message from the supervisor to the client. Replies about one process arrive in the order of the commands. */
export type SupervisorMessage =
  | { readonly kind: 'started'; readonly id: number; readonly pid: number }
  | { readonly kind: 'ready'; readonly id: number; readonly line: string }
  | { readonly kind: 'lines'; readonly id: number; readonly lines: readonly string[] }
  /** The reply to a `signal` or `output` command. `lines` is empty in the reply to `signal`. */
  | { readonly kind: 'reply'; readonly id: number; readonly lines: readonly OutputLine[] }
  /** Reports that the process exited or failed to start. The rest of its process group has been killed. */
  | ({ readonly kind: 'ended'; readonly id: number } & ProcessExit);
