// Runs the steps of a stdio node's process. See docs/reference/stdio-protocol.md for the protocol.
//
// In each step, `StdioProcess` writes one event as a JSON line to the program's standard input and then reads actions
// until `{"done":true}`. `StdioPipes` uses blocking I/O on named pipes instead of sockets, because a run performs
// thousands of steps per second. `StepWatchdog` interrupts a step that takes too long.
import { closeSync, constants, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { StringDecoder } from 'node:string_decoder';
import { PeersterError } from '../../../core/protocol/errors.js';
import { escapeInvisible } from '../../../text/escape.js';
import { ellipsize } from '../../../text/format.js';
import type {
  ProgramAction,
  ProgramEvent,
  ProgramProcess,
  ProgramResponse,
  StartEvent,
} from '../../engines/foreign-nodes/stdio-protocol.js';
import type { ProgramLimits } from '../../scenario/programs/external-program.js';
import { describeExited, type ProcessHandle, programFailedError } from '../../supervisor/process-handle.js';
import type { ProcessPipePaths } from '../../supervisor/protocol.js';
import type { StepWatchdog } from './step-watchdog.js';

/** Maximum number of actions in one step. */
const MAX_ACTIONS_PER_STEP = 100_000;

/** Prefix of the line that the supervisor writes to the output pipe to report that the process has exited. */
const EXIT_REPORT_PREFIX = '{"ended":';

/** A running program that responds to events over standard input and output. */
export class StdioProcess implements ProgramProcess {
  /** Name of the node that the process is currently running. */
  private name = '';
  private isReusable = false;
  private isStartSent = false;
  private hasFailed = false;

  /**
   * @param number The process's number in the pool, which identifies it to the watchdog.
   * @param onEnd Called when the node stops. `isReusable` is true if the process can run another node.
   */
  constructor(
    private readonly pipes: Pick<StdioPipes, 'write' | 'hasMore' | 'readLine' | 'unread'>,
    private readonly watchdog: Pick<StepWatchdog, 'begin' | 'watch' | 'hasTimedOut'>,
    private readonly number: number,
    private readonly limits: ProgramLimits,
    private readonly onEnd: (isReusable: boolean) => void,
    private readonly handle: Pick<ProcessHandle, 'awaitPendingExit'>,
  ) {}

  begin(event: StartEvent): boolean {
    if (this.isReusable) return true; // A reused process is already running and responds immediately.
    this.watchdog.begin(this.number, this.limits.start);
    if (!this.isStartSent) this.write(encodeEventLine(event));
    this.isStartSent = true;
    return this.pipes.hasMore();
  }

  respond(event: ProgramEvent): ProgramResponse {
    const { watchdog, number, limits } = this;
    const isStart = event.event === 'start';
    if (isStart) this.name = event.name;
    const line = encodeEventLine(event);
    const limit = isStart ? limits.start : limits.client;
    try {
      return watchdog.watch(number, limit, () => {
        if (!isStart || !this.isStartSent) this.write(line);
        return this.readResponse(limit);
      });
    } catch (error) {
      this.hasFailed = true;
      throw error instanceof PeersterError ? error : this.describe(error as Error, event.now, line);
    }
  }

  async findExit(): Promise<Error | undefined> {
    const exit = await this.handle.awaitPendingExit();
    if (exit === undefined) return undefined;
    this.hasFailed = true;
    return programFailedError(describeExited(this.name, exit), exit);
  }

  end(): void {
    this.isStartSent = false;
    this.onEnd(this.isReusable && !this.hasFailed);
  }

  /**
   * Writes an event line. EPIPE is ignored so that the remaining output, which explains the exit, can still be read.
   */
  private write(line: string): void {
    try {
      this.pipes.write(line);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EPIPE') throw error;
    }
  }

  /**
   * Reads the actions of one step. If the program misbehaves, throws an Error whose message is worded to follow the
   * program's name.
   */
  private readResponse(limit: number): ProgramResponse {
    const lines: string[] = [];
    const actions: ProgramAction[] = [];
    for (let action = this.readAction(lines, limit); action !== 'done'; action = this.readAction(lines, limit)) {
      if (action.kind === 'reusable') this.isReusable = true;
      else if (actions.push(action) > MAX_ACTIONS_PER_STEP)
        throw new Error(`responded to one event with more than ${MAX_ACTIONS_PER_STEP} actions`);
    }
    const { unread } = this.pipes;
    if (unread === '' || unread.trimStart().startsWith(EXIT_REPORT_PREFIX)) return { lines, actions };
    throw new Error(
      `wrote output after {"done":true}, but output is not allowed between steps: ${truncateLine(unread)}`,
    );
  }

  private readAction(lines: string[], limit: number): ProgramAction | 'done' {
    const { pipes, watchdog } = this;
    let line = pipes.readLine();
    // Skip empty lines, unless the watchdog wrote one to interrupt the blocking read.
    while (line === '' && !watchdog.hasTimedOut) line = pipes.readLine();
    if (watchdog.hasTimedOut)
      throw new Error(
        `did not finish its step within ${limit / 1_000} s; it must write {"done":true} after its actions and flush its output`,
      );
    if (line === undefined)
      throw programFailedError(`${this.name} exited`, { reason: 'the supervisor was terminated', lines: [] });
    if (line.startsWith(EXIT_REPORT_PREFIX)) throw this.exitError(line);
    lines.push(line);
    try {
      return parseAction(line);
    } catch (error) {
      throw new Error(`wrote a line that ${(error as Error).message}: ${truncateLine(line)}`, { cause: error });
    }
  }

  private exitError(report: string): PeersterError {
    const { ended, crash, lines } = JSON.parse(report) as { ended: string; crash?: string; lines: readonly string[] };
    return programFailedError(describeExited(this.name, { crash }), {
      reason: ended,
      crash,
      lines: lines.map((text) => ({ wall: 0, text })),
    });
  }

  private describe({ message }: Error, now: number, event: string): PeersterError {
    const when = `at ${(now / 1_000).toFixed(3)} s, in response to ${truncateLine(event.trimEnd())}`;
    return new PeersterError('PROGRAM_FAILED', `${this.name} ${message} (${when})`);
  }
}

/** An example line for each action, used in error messages. */
const EXAMPLES: Readonly<Record<string, string>> = {
  send: '{"send":"BASE64","to":"10.0.0.2:5000"}',
  timer: '{"timer":"anti-entropy","after":1000}',
  print: '{"print":"a line"}',
  error: '{"error":"reason for rejecting the command"}',
  reusable: '{"reusable":true}',
  done: '{"done":true}',
};

const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/**
 * Parses one output line of a program. Returns `done` if the line ends the step.
 *
 * @throws Error if the line is invalid. The message completes the phrase "a line that ...".
 */
export function parseAction(line: string): ProgramAction | 'done' {
  const fields = parseObject(line);
  if (fields['done'] === true) return 'done';
  const { send, to, timer, after, print, error } = fields;
  if (typeof send === 'string' && typeof to === 'string' && isBase64(send))
    return { kind: 'send', data: Buffer.from(send, 'base64'), to };
  if (typeof timer === 'string' && after === null) return { kind: 'timer', timer, after: undefined };
  if (typeof timer === 'string' && Number.isSafeInteger(after)) return { kind: 'timer', timer, after: after as number };
  if (typeof print === 'string') return { kind: 'print', text: print };
  if (typeof error === 'string') return { kind: 'error', reason: error };
  if (fields['reusable'] === true) return { kind: 'reusable' };
  throw new Error(describeMistake(fields));
}

function isBase64(text: string): boolean {
  return text.length % 4 === 0 && BASE64.test(text);
}

function parseObject(line: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(line);
    if (typeof value === 'object' && value !== null) return value as Record<string, unknown>;
  } catch {
    // Invalid JSON is reported by the error below.
  }
  throw new Error('is not a JSON object (standard output is reserved for actions; write logs to standard error)');
}

function describeMistake(fields: Readonly<Record<string, unknown>>): string {
  const known = Object.keys(EXAMPLES).find((action) => Object.hasOwn(fields, action));
  if (known !== undefined)
    return `has a missing field or a value of the wrong type (expected format: ${EXAMPLES[known]})`;
  return `is not a known action (valid actions: ${Object.keys(EXAMPLES).join(', ')}; see docs/reference/stdio-protocol.md)`;
}

/** Encodes an event as a JSON line, including the trailing newline. */
export function encodeEventLine(event: ProgramEvent): string {
  if (event.event !== 'datagram') return `${JSON.stringify(event)}\n`;
  // Avoid JSON.stringify for speed. Nearly all events are datagrams, and none of their fields needs escaping.
  const { now, from, data } = event;
  const base64 = Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString('base64');
  return `{"event":"datagram","now":${now},"from":"${from}","data":"${base64}"}\n`;
}

const CHUNK_BYTES = 65_536;

/** Maximum line length, in UTF-16 code units. This is four times the size of the largest datagram in base64. */
const MAX_LINE_CHARS = 350_000;

/** Read buffer shared by all pipes. Sharing is safe because reads are synchronous. */
const chunk = Buffer.allocUnsafe(CHUNK_BYTES);

/**
 * Exchanges lines with a program over two named pipes. Reads and writes block until the program has written or read the
 * data.
 */
export class StdioPipes {
  private input: number;
  private output: number;
  private readonly decoder = new StringDecoder('utf8');
  /** Decoded output of the program. The unread part starts at `position`. */
  private text = '';
  private position = 0;

  /** Opens both pipes in read-write mode, so that opening them does not block until the program has started. */
  constructor(private readonly paths: ProcessPipePaths) {
    this.input = openSync(paths.input, 'r+');
    this.output = openSync(paths.output, 'r+');
  }

  /** Writes a line to the program. Throws EPIPE if the program has closed its input. */
  write(line: string): void {
    const bytes = Buffer.from(line);
    for (let written = 0; written < bytes.length;) written += writeSync(this.input, bytes, written);
  }

  /**
   * Returns the next line without its newline, or undefined at the end of the output. Throws if the line is too long.
   */
  readLine(): string | undefined {
    for (let searched = this.position; ;) {
      const end = this.text.indexOf('\n', searched);
      if (end >= 0) {
        const line = this.text.slice(this.position, end);
        this.position = end + 1;
        return line;
      }
      searched = this.text.length - this.position;
      if (searched > MAX_LINE_CHARS) throw new Error(`wrote a line longer than ${MAX_LINE_CHARS} characters`);
      if (!this.read(this.output)) return undefined;
    }
  }

  /** Whether the program has started writing output. Blocks for at most 1 ms. */
  hasMore(): boolean {
    const output = openSync(this.paths.output, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      this.read(output);
      this.reopenOneWay();
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      // Sleep for 1 ms. Nothing ever notifies this buffer.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
      return false;
    } finally {
      closeSync(output);
    }
  }

  /**
   * Reopens each pipe in one direction only, now that the program has opened the other ends. The program's exit then
   * causes EOF or EPIPE.
   */
  private reopenOneWay(): void {
    const both = [this.input, this.output];
    this.input = openSync(this.paths.input, 'w');
    this.output = openSync(this.paths.output, 'r');
    both.forEach((pipe) => closeSync(pipe));
  }

  /** Appends the next chunk of output to the buffer. Returns false at the end of the output. */
  private read(output: number): boolean {
    const count = readSync(output, chunk);
    this.text = this.text.slice(this.position) + this.decoder.write(chunk.subarray(0, count));
    this.position = 0;
    return count > 0;
  }

  /** The buffered output that follows the last line returned by `readLine`. */
  get unread(): string {
    return this.text.slice(this.position);
  }

  /** Closes and removes the pipes. The program then reads EOF on its standard input. */
  close(): void {
    closeSync(this.input);
    closeSync(this.output);
    for (const path of Object.values(this.paths)) rmSync(path, { force: true });
  }
}

/** Maximum number of characters of a line to quote in an error message. */
const MAX_QUOTED_CHARS = 300;

/** Truncates a line for an error message and escapes its nonprintable characters. */
export function truncateLine(line: string): string {
  return escapeInvisible(ellipsize(line, MAX_QUOTED_CHARS));
}
