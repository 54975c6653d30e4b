// A program that does not end its turn would stop virtual time for ever. A thread of its own looks at the clock meanwhile, since the event loop waits
// for the program.
import type * as fileSystem from 'node:fs';
import type * as threads from 'node:worker_threads';
import { InlineWorker } from '../../../node/inline-worker.js';

/** Ends the wait for a program that does not end its turn. */
export class TurnWatchdog {
  private readonly shared = new Int32Array(new SharedArrayBuffer(4 * Object.keys(SHARED).length));
  private readonly thread: InlineWorker;

  /** `directory`: has the pipes of each program, `NUMBER.in` and `NUMBER.out`. */
  constructor(directory: string) {
    this.thread = new InlineWorker(TurnWatcher, { shared: this.shared, directory });
    this.thread.unref();
  }

  /** Whether the present turn has taken too long. */
  get isLate(): boolean {
    return Atomics.load(this.shared, SHARED.lateTurn) === this.shared[SHARED.turn];
  }

  /** Begins a turn of the program of a number, which may take `limit` ms without those for which others kept the processor from it. It may have begun already. */
  begin(process: number, limit: number): void {
    const { shared } = this;
    shared[SHARED.limit] = limit;
    shared[SHARED.process] = process;
    if ((shared[SHARED.turn] as number) % 2 === 0) Atomics.add(shared, SHARED.turn, 1);
  }

  /** Runs what waits for a program, to the end of its turn. */
  watch<T>(process: number, limit: number, turn: () => T): T {
    this.begin(process, limit);
    try {
      return turn();
    } finally {
      Atomics.add(this.shared, SHARED.turn, 1);
    }
  }

  async close(): Promise<void> {
    await this.thread.terminate();
  }
}

/**
 * What the thread of the watcher shares with the main thread, by place in an Int32Array. `turn`: odd while a program has its turn. `lateTurn`: the last one
 * that has taken too long.
 */
export const SHARED = { turn: 0, limit: 1, process: 2, lateTurn: 3 } as const;

/** ms of a process until now, as the system counts them: for which it had a processor, and for which it wanted one and had none. */
type ProcessTimes = readonly [ran: number, waited: number];

/**
 * Watches from another thread whether programs end their turns, for which the main thread waits in a blocking call. It runs by its text alone: it may use
 * nothing from outside the class. After the limit it opens the pipes of the program, too, so that the main thread goes on.
 */
export class TurnWatcher {
  private readonly shared: Int32Array;
  private readonly directory: string;
  private readonly fs: typeof fileSystem;
  private lastTurn = 0;
  /**
   * ms that the program has taken for the present turn. Only those of this timer count, and not those for which other programs kept the processor: no
   * machine makes a program late.
   */
  private taken = 0;
  /** When the processes of the program were last read in this turn, ms, and their times by id. */
  private last: { readonly at: number; readonly times: ReadonlyMap<number, ProcessTimes> } | undefined;

  constructor(require: NodeJS.Require) {
    this.fs = require('node:fs') as typeof fileSystem;
    const { workerData } = require('node:worker_threads') as typeof threads;
    this.shared = workerData.shared;
    this.directory = workerData.directory;
    const interval = 50;
    setInterval(() => this.check(interval), interval);
  }

  private check(interval: number): void {
    const [turn, limit, process] = this.shared as unknown as readonly [number, number, number];
    if (turn === this.lastTurn && turn % 2 === 1) this.taken += interval * (1 - this.waitedShare(process));
    else [this.taken, this.last] = [0, undefined];
    this.lastTurn = turn;
    if (turn % 2 === 0 || this.taken <= limit) return;
    Atomics.store(this.shared, 3, turn);
    this.release(process);
  }

  /** The share of the time since the last call for which others kept the processor from the program. Its own processes do not excuse one another. */
  private waitedShare(process: number): number {
    const { last } = this;
    const now = { at: performance.now(), times: this.readTimes(Number(this.read(`${this.directory}/${process}.pid`))) };
    this.last = now;
    if (last === undefined) return 0;
    const changes = [...now.times].map(([pid, [ran, waited]]) => {
      const [ranBefore, waitedBefore] = last.times.get(pid) ?? [0, 0];
      return [ran - ranBefore, waited - waitedBefore] as const;
    });
    const ran = changes.reduce((sum, [each]) => sum + each, 0);
    const longestWait = Math.max(0, ...changes.map(([, waited]) => waited));
    const elapsed = now.at - last.at;
    return Math.max(0, Math.min(longestWait, elapsed - ran)) / elapsed;
  }

  /** Of a process and all that it has started. Empty where the system does not report them. */
  private readTimes(pid: number): Map<number, ProcessTimes> {
    const [ran, waited] = this.read(`/proc/${pid}/schedstat`)
      .split(' ')
      .map((ns) => Number(ns) / 1e6);
    if (pid === 0 || ran === undefined || waited === undefined) return new Map();
    const children = this.read(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
    return new Map([[pid, [ran, waited]], ...children.flatMap((child) => [...this.readTimes(Number(child))])]);
  }

  /** '' where there is no such file. */
  private read(path: string): string {
    try {
      return this.fs.readFileSync(path, 'latin1');
    } catch {
      return '';
    }
  }

  /** Takes what the program does not read, and writes what it does not write. */
  private release(process: number): void {
    const { openSync, readSync, writeSync, closeSync, constants } = this.fs;
    const flags = constants.O_RDWR | constants.O_NONBLOCK;
    const [input, output] = [
      openSync(`${this.directory}/${process}.in`, flags),
      openSync(`${this.directory}/${process}.out`, flags),
    ];
    try {
      writeSync(output, '\n');
      readSync(input, Buffer.alloc(65_536));
    } catch {
      // One of them was not what the main thread waits for.
    }
    setTimeout(() => [input, output].forEach((pipe) => closeSync(pipe)), 1_000);
  }
}
