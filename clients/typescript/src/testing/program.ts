import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

/** Lines kept for a failing test to show. */
const KEPT = 200;
const READY_MS = 20_000;
const STOP_MS = 5_000;

/** Where the program lies: beside this package's modules, or beside its sources. */
const PLACES = ['./peerster.cjs', '../peerster.cjs', '../../../../dist/peerster.cjs'];

/** Directories of running programs. What ends without stopping them leaves none behind. */
const directories = new Set<string>();
process.once('exit', () => directories.forEach(remove));

/** What a program says once it is up: its addresses, and how it is reached where that is not in plain text. */
export type ReadyLine = Readonly<Partial<Record<string, string>>>;

interface ProgramOptions {
  /** Its own directory, which goes with it. */
  readonly directory?: string;
  /** Where relative paths begin; in its own directory unless this says otherwise. */
  readonly cwd?: string;
  /** Variables that the user's environment outranks. */
  readonly defaults?: Readonly<Record<string, string>>;
}

/**
 * A running program, in a directory of its own that goes with it. It ends with this process, however that ends, and does not keep it from
 * ending.
 */
export class Program implements AsyncDisposable {
  /** Where `_Downloads` and `_SharedFiles` are. */
  readonly directory: string;
  /** The last lines that it wrote. */
  readonly lines: string[] = [];
  private readonly child: ChildProcess;
  private readonly ended: Promise<'ended'>;
  private said: ((line: string) => void) | undefined;

  constructor(
    argv: readonly string[],
    { directory = makeDirectory(), cwd = directory, defaults = {} }: ProgramOptions = {},
  ) {
    this.directory = directory;
    const env = { ...defaults, ...process.env, PEERSTER_EXIT_ON_STDIN_CLOSE: '1' };
    // A group of its own, so that Ctrl-C in a terminal reaches the test runner only, which then ends it in order.
    this.child = spawn(process.execPath, [programPath(), ...argv], {
      env,
      cwd,
      stdio: ['pipe', 'pipe', 'pipe'],
      detached: true,
    });
    this.child.once('error', ({ message }) => this.note(message)); // it did not even start: `close` follows
    this.ended = new Promise((resolve) => this.child.once('close', () => resolve('ended')));
    void this.ended.then(() => remove(directory));
    for (const stream of [this.child.stdout, this.child.stderr])
      if (stream) createInterface(stream).on('line', (line) => this.note(line));
  }

  /** What it says once it is up. Throws if it ends before that or takes too long, with what it said. */
  async ready(): Promise<ReadyLine> {
    const told = new Promise<string>((resolve) => (this.said = resolve));
    const line = await Promise.race([told, this.ended, after(READY_MS)]);
    if (line?.startsWith('{') === true) {
      this.keepAwake(false);
      return JSON.parse(line) as ReadyLine;
    }
    await this.kill();
    throw new Error(`the program did not get ready; it said:\n${this.lines.join('\n')}`);
  }

  /** Ends it as Ctrl-C does; by force if that takes too long. */
  async stop(): Promise<void> {
    this.keepAwake(true);
    this.child.kill('SIGTERM');
    if ((await Promise.race([this.ended, after(STOP_MS)])) === undefined) await this.kill();
  }

  /** Ends it at once, as a crash does. */
  async kill(): Promise<void> {
    this.keepAwake(true);
    this.child.kill('SIGKILL');
    await this.ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  /** Whether this process waits for the program. */
  private keepAwake(awake: boolean): void {
    const handles = [this.child, ...this.child.stdio] as readonly (Pick<Socket, 'ref' | 'unref'> | null)[];
    for (const handle of handles) {
      if (awake) handle?.ref();
      else handle?.unref();
    }
  }

  private note(line: string): void {
    if (line.startsWith('{"ready":true')) return this.said?.(line);
    this.lines.push(line);
    if (this.lines.length > KEPT) this.lines.shift();
  }
}

/** $PEERSTER_PROGRAM, or the program of this package. Throws if there is none. */
function programPath(): string {
  const named = process.env['PEERSTER_PROGRAM'];
  const places = named ? [resolve(named)] : PLACES.map((place) => fileURLToPath(new URL(place, import.meta.url)));
  const found = places.find((place) => existsSync(place));
  if (found === undefined)
    throw new Error(`there is no ${places[0]}: build Peerster, or set PEERSTER_PROGRAM to its dist/peerster.cjs`);
  return found;
}

/** Makes a directory that ends with this process at the latest. */
export function makeDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-'));
  directories.add(directory);
  return directory;
}

function remove(directory: string): void {
  directories.delete(directory);
  try {
    rmSync(directory, { recursive: true, force: true });
  } catch {
    // Something still writes there: that is no failure of whoever ends.
  }
}

function after(ms: number): Promise<undefined> {
  return new Promise((resolve) => setTimeout(() => resolve(undefined), ms).unref());
}
