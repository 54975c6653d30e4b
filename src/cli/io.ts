import { writeFileSync } from 'node:fs';
import type { Command as Parser } from 'commander';
import { PeersterError } from '../core/protocol/errors.js';
import { decodeText } from '../testbed/scenario/decode-text.js';

/** The environment, streams and signals of a command. A test replaces them. */
export interface Io {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly stdin: AsyncIterable<Uint8Array>;
  /** Whether somebody would have to type standard input. */
  readonly isInputTerminal: boolean;
  /** Writes to standard output as it is: lines bring their own `\n`. */
  out(text: string): void;
  /** The same for standard error. */
  err(text: string): void;
  /** From now on the exit status is a result: it stands also where the reader of standard output has gone. Other commands end quietly then. */
  keepStatus(): void;
  /** Whether standard error is a terminal. */
  readonly isInteractive: boolean;
  /** Descriptors for the lines of a node and its log, which bypass streams. */
  readonly outFd: number;
  readonly errFd: number;
  /**
   * Aborted by SIGTERM and Ctrl-C, and by the end of the channel to the process that isolated this one. With PEERSTER_EXIT_ON_STDIN_CLOSE it is also aborted by
   * the end of standard input, so that a harness that dies leaves nothing behind. Until the first call signals end the process as usual; a second one
   * ends it at once.
   */
  stopSignal(): AbortSignal;
}

/** A command: takes the arguments after its name, returns the exit status (0 done, 1 failed, 2 used wrongly). */
export interface Command {
  (argv: readonly string[], io: Io): Promise<number>;
  /** What knows the words that it takes, for the completion of a shell. */
  readonly parser: (io: Io) => Parser | Promise<Parser>;
}

interface SystemIo extends Io {
  /** Calls back once all output of `out` is written. */
  written(callback: () => void): void;
}

/** The Io of this process. Its streams are loaded on first use: `node:tty` alone makes the help a twentieth slower. */
export function systemIo(): SystemIo {
  return {
    env: process.env,
    get stdin() {
      return process.stdin;
    },
    get isInputTerminal() {
      return process.stdin.isTTY;
    },
    err(text) {
      // Without a reader of its messages a command still does its work.
      if (process.stderr.listenerCount('error') === 0) process.stderr.on('error', () => {});
      process.stderr.write(text);
    },
    get isInteractive() {
      return process.stderr.isTTY;
    },
    outFd: 1,
    errFd: 2,
    stopSignal,
    ...standardOutput(),
  };
}

function standardOutput(): Pick<SystemIo, 'out' | 'written' | 'keepStatus'> {
  let [isOpen, keepsStatus] = [false, false];
  const onError = (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE' || !keepsStatus) endByWriteError(error);
  };
  return {
    out(text) {
      if (!isOpen) process.stdout.on('error', onError);
      isOpen = true;
      process.stdout.write(text);
    },
    keepStatus() {
      keepsStatus = true;
    },
    written(callback) {
      if (!isOpen) return callback();
      // After a failed write this is called before the stream emits 'error'.
      process.stdout.write('', (error) => {
        if (error) onError(error);
        callback();
      });
    },
  };
}

/** A reader that goes away (`peerster messages | head`) ends the program quietly. */
function endByWriteError({ code, message }: NodeJS.ErrnoException): void {
  if (code === 'EPIPE') process.exit(0);
  process.stderr.write(`peerster: cannot write to standard output: ${message}\n`);
  process.exit(1);
}

/** Whether output may have colors: https://no-color.org, where any value but the empty one forbids them. */
export function allowsColor({ env }: Pick<Io, 'env'>): boolean {
  return (env.NO_COLOR ?? '') === '';
}

/** Writes a result to a file; `-` is standard output. Throws an Error that names the file: that of a full disk does not. */
export function writeOutput(file: string, text: string, io: Pick<Io, 'out'>): void {
  if (file === '-') return io.out(text);
  try {
    writeFileSync(file, text);
  } catch (error) {
    throw new Error(`cannot write ${file}: ${(error as Error).message}`, { cause: error });
  }
}

let stopController: AbortController | undefined;

function stopSignal(): AbortSignal {
  if (stopController !== undefined) return stopController.signal;
  const controller = new AbortController();
  stopController = controller;
  const stop = (status: number) => () => {
    if (controller.signal.aborted) process.exit(status);
    controller.abort();
  };
  process.on('SIGTERM', stop(143));
  process.on('SIGINT', stop(130));
  if (process.connected) process.once('disconnect', stop(130)); // isolated: the process outside is to stop, or is gone
  if (process.env['PEERSTER_EXIT_ON_STDIN_CLOSE']) process.stdin.on('close', stop(0)).resume();
  return controller.signal;
}

type Input = Pick<Io, 'stdin' | 'isInputTerminal' | 'err'>;

/** Standard input, for a command that reads it. On a terminal, where nothing else shows that it waits, it says so. `content`: what is to be typed. */
export function standardInput(io: Input, content: string): AsyncIterable<Uint8Array> {
  if (io.isInputTerminal) io.err(`reading ${content} from standard input; press Ctrl-D on an empty line to finish\n`);
  return io.stdin;
}

/** All of standard input. */
export async function readInput(io: Input, content: string): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of standardInput(io, content)) chunks.push(chunk);
  return Buffer.concat(chunks);
}

/** An argument, or standard input where the argument is `-`: its text without the last line end, which `echo` adds. */
export async function readArgument(argument: string, io: Input, content: string): Promise<string> {
  return argument === '-' ? decodeText(await readInput(io, content)).replace(/\r?\n$/, '') : argument;
}

/** The command was used wrongly; the message is one line that says what to do. */
export class UsageError extends Error {}

/**
 * Checks the value of an option as somebody typed it. It is empty where a shell variable is not set, and what the option asks for would be left out
 * in silence. Throws UsageError.
 */
export function checkTyped(option: string, value: string): void {
  if (value === '')
    throw new UsageError(`${option} is empty; provide a value or omit it (check for an unset shell variable)`);
}

/** The same for a path. One that begins with a dash is more likely the next option, whose own value got lost. Throws UsageError. */
export function checkTypedPath(option: string, path: string): void {
  checkTyped(option, path);
  if (/^-./.test(path))
    throw new UsageError(`invalid ${option} value "${path}": looks like an option; if it is a path, use ./${path}`);
}

/** A command has failed, and there is more to say: an address of a page that shows why, or reasons. It is printed below the message. */
export class ExplainedError extends Error {
  constructor(
    message: string,
    readonly explanation: string,
  ) {
    super(message);
  }
}

/** A command has ended with this exit status and has printed all that there is to print. */
export class ExitError extends Error {
  constructor(readonly status: number) {
    super(`exited with status ${status}`);
  }
}

/** The result of `action`. Throws UsageError for a PeersterError of it; where `code` is given, only for that one. */
export function withUsageErrors<T>(action: () => T, code?: PeersterError['code']): T {
  try {
    return action();
  } catch (error) {
    throw error instanceof PeersterError && (code ?? error.code) === error.code ? new UsageError(error.message) : error;
  }
}
