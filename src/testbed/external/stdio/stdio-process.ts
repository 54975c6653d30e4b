// One program that plays stdio nodes: a turn begins with a line on its standard input, and ends with the line that says so. Pipes carry
// the lines, not sockets, since thousands of turns pass each second.
import { closeSync, constants, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { StringDecoder } from 'node:string_decoder';
import { PeersterError } from '../../../core/protocol/errors.js';
import { escapeInvisible } from '../../../node/logging/line-formatter.js';
import type {
  ProgramAction,
  ProgramEvent,
  ProgramProcess,
  ProgramResponse,
  StartEvent,
} from '../../engines/stdio-protocol.js';
import type { ProgramLimits } from '../../scenario/programs/external-program.js';
import { programFailed } from '../../supervisor/process-handle.js';
import type { ProcessPipePaths } from '../../supervisor/protocol.js';
import type { TurnWatchdog } from './turn-watcher.js';

/** Actions in one turn. */
const MOST_ACTIONS = 100_000;

/** With this its supervisor begins the last line of a process, which says how it has ended. */
const ENDED = '{"ended":';

/** A running program that answers events over stdio. */
export class StdioProcess implements ProgramProcess {
  /** Of its present node. */
  private name = '';
  private isReusable = false;
  private hasBegun = false;
  private hasFailed = false;

  /** `number`: for the watchdog. `onEnd`: its node is over; `isReusable`: it can begin anew. */
  constructor(
    private readonly pipes: Pick<StdioPipes, 'write' | 'hasMore' | 'readLine' | 'unread'>,
    private readonly watchdog: Pick<TurnWatchdog, 'begin' | 'watch' | 'isLate'>,
    private readonly number: number,
    private readonly limits: ProgramLimits,
    private readonly onEnd: (isReusable: boolean) => void,
  ) {}

  begin(event: StartEvent): boolean {
    if (this.isReusable) return true; // it runs already, and answers at once
    this.watchdog.begin(this.number, this.limits.start);
    if (!this.hasBegun) this.write(toLine(event));
    this.hasBegun = true;
    return this.pipes.hasMore();
  }

  respond(event: ProgramEvent): ProgramResponse {
    const { watchdog, number, limits } = this;
    const isStart = event.event === 'start';
    if (isStart) this.name = event.name;
    const line = toLine(event);
    const limit = isStart ? limits.start : limits.client;
    try {
      return watchdog.watch(number, limit, () => {
        if (!isStart || !this.hasBegun) this.write(line);
        return this.readAnswer(limit);
      });
    } catch (error) {
      this.hasFailed = true;
      throw error instanceof PeersterError ? error : this.describe(error as Error, event.now, line);
    }
  }

  end(): void {
    this.hasBegun = false;
    this.onEnd(this.isReusable && !this.hasFailed);
  }

  /** Of a program that has ended the last lines are still to be read: they say why. */
  private write(line: string): void {
    try {
      this.pipes.write(line);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EPIPE') throw error;
    }
  }

  /** Throws an Error whose message says what the program did. */
  private readAnswer(limit: number): ProgramResponse {
    const lines: string[] = [];
    const actions: ProgramAction[] = [];
    for (let action = this.readAction(lines, limit); action !== 'done'; action = this.readAction(lines, limit)) {
      if (action.kind === 'reusable') this.isReusable = true;
      else if (actions.push(action) > MOST_ACTIONS)
        throw new Error(`responded to one event with more than ${MOST_ACTIONS} actions`);
    }
    const { unread } = this.pipes;
    if (unread === '' || unread.trimStart().startsWith(ENDED)) return { lines, actions };
    throw new Error(`wrote output after {"done":true}, but output is not allowed between steps: ${shorten(unread)}`);
  }

  private readAction(lines: string[], limit: number): ProgramAction | 'done' {
    const { pipes, watchdog } = this;
    let line = pipes.readLine();
    while (line === '' && !watchdog.isLate) line = pipes.readLine(); // the watchdog ends the wait with an empty line
    if (watchdog.isLate)
      throw new Error(
        `did not finish its step within ${limit / 1_000} s; it must write {"done":true} after its actions and flush its output`,
      );
    if (line === undefined)
      throw programFailed(`${this.name} exited`, { reason: 'the supervisor was terminated', lines: [] });
    if (line.startsWith(ENDED)) throw this.endedBy(line);
    lines.push(line);
    try {
      return readAction(line);
    } catch (error) {
      throw new Error(`wrote a line that ${(error as Error).message}: ${shorten(line)}`, { cause: error });
    }
  }

  private endedBy(report: string): PeersterError {
    const { ended, lines } = JSON.parse(report) as { ended: string; lines: readonly string[] };
    return programFailed(`${this.name} exited`, { reason: ended, lines: lines.map((text) => ({ wall: 0, text })) });
  }

  private describe({ message }: Error, now: number, event: string): PeersterError {
    const when = `at ${(now / 1_000).toFixed(3)} s, in response to ${shorten(event.trimEnd())}`;
    return new PeersterError('PROGRAM_FAILED', `${this.name} ${message} (${when})`);
  }
}

/** The actions, each with a line as it is to be. */
const EXAMPLES: Readonly<Record<string, string>> = {
  send: '{"send":"BASE64","to":"10.0.0.2:5000"}',
  timer: '{"timer":"anti-entropy","after":1000}',
  print: '{"print":"a line"}',
  error: '{"error":"reason for rejecting the command"}',
  reusable: '{"reusable":true}',
  done: '{"done":true}',
};

const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/** Reads a line of a program; `done`: it ends its turn. Throws an Error whose message goes on after "a line that": what is wrong with it. */
export function readAction(line: string): ProgramAction | 'done' {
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
    // It is no JSON at all.
  }
  throw new Error('is not a JSON object (standard output is reserved for actions; write logs to standard error)');
}

function describeMistake(fields: Readonly<Record<string, unknown>>): string {
  const known = Object.keys(EXAMPLES).find((action) => Object.hasOwn(fields, action));
  if (known !== undefined)
    return `has a missing field or a value of the wrong type (expected format: ${EXAMPLES[known]})`;
  return `is not a known action (valid actions: ${Object.keys(EXAMPLES).join(', ')}; see docs/reference/stdio-protocol.md)`;
}

/** The line of an event, with its end. */
export function toLine(event: ProgramEvent): string {
  if (event.event !== 'datagram') return `${JSON.stringify(event)}\n`;
  // By hand: nearly all events are datagrams, and nothing in them needs an escape.
  const { now, from, data } = event;
  const base64 = Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString('base64');
  return `{"event":"datagram","now":${now},"from":"${from}","data":"${base64}"}\n`;
}

const CHUNK_BYTES = 65_536;

/** UTF-16 units of a line: four times the largest datagram in base64. */
const LONGEST_LINE = 350_000;

/** One buffer for all pipes: a read ends before another one begins. */
const chunk = Buffer.allocUnsafe(CHUNK_BYTES);

/** The lines between this process and a program, over two named pipes. To write and to read a line blocks until the program has done its part. */
export class StdioPipes {
  private input: number;
  private output: number;
  private readonly decoder = new StringDecoder('utf8');
  /** What has come and is not read yet begins at `position`. */
  private text = '';
  private position = 0;

  /** Opened for both directions, they wait for no program, which may take long to start. */
  constructor(private readonly paths: ProcessPipePaths) {
    this.input = openSync(paths.input, 'r+');
    this.output = openSync(paths.output, 'r+');
  }

  /** Throws EPIPE where the program has closed its input. */
  write(line: string): void {
    const bytes = Buffer.from(line);
    for (let written = 0; written < bytes.length; ) written += writeSync(this.input, bytes, written);
  }

  /** The next line without its end; undefined: there are no more. Throws an Error for one that is too long. */
  readLine(): string | undefined {
    for (let searched = this.position; ; ) {
      const end = this.text.indexOf('\n', searched);
      if (end >= 0) {
        const line = this.text.slice(this.position, end);
        this.position = end + 1;
        return line;
      }
      searched = this.text.length - this.position;
      if (searched > LONGEST_LINE) throw new Error(`wrote a line longer than ${LONGEST_LINE} characters`);
      if (!this.read(this.output)) return undefined;
    }
  }

  /** Whether the program has begun to write. Waits for a ms at most. */
  hasMore(): boolean {
    const output = openSync(this.paths.output, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      this.read(output);
      this.leaveOtherSides();
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1); // nothing changes it: this sleeps
      return false;
    } finally {
      closeSync(output);
    }
  }

  /** The program has them by now, and closes them when it ends. */
  private leaveOtherSides(): void {
    const both = [this.input, this.output];
    this.input = openSync(this.paths.input, 'w');
    this.output = openSync(this.paths.output, 'r');
    both.forEach((pipe) => closeSync(pipe));
  }

  /** Returns false at the end. */
  private read(output: number): boolean {
    const count = readSync(output, chunk);
    this.text = this.text.slice(this.position) + this.decoder.write(chunk.subarray(0, count));
    this.position = 0;
    return count > 0;
  }

  /** What has come after the last line that was read. */
  get unread(): string {
    return this.text.slice(this.position);
  }

  /** The program finds the end of its input. */
  close(): void {
    closeSync(this.input);
    closeSync(this.output);
    for (const path of Object.values(this.paths)) rmSync(path, { force: true });
  }
}

/** Characters of a line in an error. */
const SHOWN = 300;

/** The beginning of a line for an error. What cannot be seen is escaped. */
export function shorten(line: string): string {
  return escapeInvisible(line.length > SHOWN ? `${line.slice(0, SHOWN)}…` : line);
}
