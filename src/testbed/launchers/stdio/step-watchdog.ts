// Enforces a time limit on the steps of stdio programs, because a step that never finishes would stop virtual time
// forever.
//
// The main thread blocks while it waits for a program, so a worker thread measures the time. `StepWatchdog` is the main
// thread's side and `WatchdogWorker` is the worker's side. They communicate through a shared Int32Array.
import type * as fileSystem from 'node:fs';
import type * as threads from 'node:worker_threads';
import { InlineWorker } from '../../../system/inline-worker.js';
import { MAX_TIMER_DELAY_MS } from '../../../system/system-clock.js';

/** Interrupts the main thread's blocking wait if a program does not finish its step in time. */
export class StepWatchdog {
  private readonly shared = new Int32Array(new SharedArrayBuffer(4 * Object.keys(WATCHDOG_ARRAY_INDEXES).length));
  private readonly thread: InlineWorker;

  /** @param directory The directory that contains each program's pipes, named `NUMBER.in` and `NUMBER.out`. */
  constructor(directory: string) {
    this.thread = new InlineWorker(WatchdogWorker, { shared: this.shared, directory });
    this.thread.unref();
  }

  /** Whether the current step has exceeded its time limit. */
  get hasTimedOut(): boolean {
    return Atomics.load(this.shared, WATCHDOG_ARRAY_INDEXES.lateStep) === this.shared[WATCHDOG_ARRAY_INDEXES.step];
  }

  /**
   * Starts timing a step of the given process. If a step is already in progress, its timing continues.
   *
   * @param limit Time limit in milliseconds, excluding time during which other programs starve the process of CPU.
   */
  begin(process: number, limit: number): void {
    const { shared } = this;
    shared[WATCHDOG_ARRAY_INDEXES.limit] = Math.min(limit, MAX_TIMER_DELAY_MS); // The array has 32-bit elements.
    shared[WATCHDOG_ARRAY_INDEXES.process] = process;
    if ((shared[WATCHDOG_ARRAY_INDEXES.step] as number) % 2 === 0) Atomics.add(shared, WATCHDOG_ARRAY_INDEXES.step, 1);
  }

  /** Runs `step`, a function that blocks until the program finishes its step, under the time limit. */
  watch<T>(process: number, limit: number, step: () => T): T {
    this.begin(process, limit);
    try {
      return step();
    } finally {
      Atomics.add(this.shared, WATCHDOG_ARRAY_INDEXES.step, 1);
    }
  }

  async close(): Promise<void> {
    await this.thread.terminate();
  }
}

/**
 * Indexes into the Int32Array that the main thread shares with the worker. `step` is a counter that is odd while a step
 * is in progress. `lateStep` is the counter value of the last step that timed out.
 */
export const WATCHDOG_ARRAY_INDEXES = { step: 0, limit: 1, process: 2, lateStep: 3 } as const;

/** Cumulative time that a process has spent running and waiting for a CPU, in milliseconds. */
type ProcessTimes = readonly [ran: number, waited: number];

/**
 * Runs in a worker thread and detects steps that exceed their time limit. On a timeout, it reads from and writes to the
 * program's pipes to unblock the main thread.
 *
 * The worker is created from the source text of this class, so the class must not refer to any value outside itself.
 */
export class WatchdogWorker {
  private readonly shared: Int32Array;
  private readonly directory: string;
  private readonly fs: typeof fileSystem;
  private lastStep = 0;
  /**
   * Duration of the current step so far, in milliseconds. The duration is measured in timer ticks instead of wall-clock
   * time, and excludes time spent waiting for a CPU because of other programs. A busy machine therefore cannot cause a
   * timeout.
   */
  private elapsed = 0;
  /** The previous sample in the current step: its time in milliseconds, and the program's CPU times by process ID. */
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
    const [step, limit, process] = this.shared as unknown as readonly [number, number, number];
    if (step === this.lastStep && step % 2 === 1) this.elapsed += interval * (1 - this.starvedFraction(process));
    else [this.elapsed, this.last] = [0, undefined];
    this.lastStep = step;
    if (step % 2 === 0 || this.elapsed <= limit) return;
    Atomics.store(this.shared, 3, step);
    this.release(process);
  }

  /**
   * Returns the fraction of time since the previous call that the program spent waiting for a CPU because of other
   * programs. Contention among the program's own processes is excluded.
   */
  private starvedFraction(process: number): number {
    const { last } = this;
    const now = { at: performance.now(), times: this.readTimes(Number(this.read(`${this.directory}/${process}.pid`))) };
    this.last = now;
    if (last === undefined) return 0;
    const changes = [...now.times].map(([pid, [ran, waited]]) => {
      const [ranBefore, waitedBefore] = last.times.get(pid) ?? [0, 0];
      return [ran - ranBefore, waited - waitedBefore] as const;
    });
    const ran = changes.reduce((sum, [each]) => sum + each, 0);
    const maxWait = Math.max(0, ...changes.map(([, waited]) => waited));
    const elapsed = now.at - last.at;
    return Math.max(0, Math.min(maxWait, elapsed - ran)) / elapsed;
  }

  /** Returns the CPU times of a process and its descendants, or an empty map if the system does not report them. */
  private readTimes(pid: number): Map<number, ProcessTimes> {
    const [ran, waited] = this.read(`/proc/${pid}/schedstat`)
      .split(' ')
      .map((ns) => Number(ns) / 1e6);
    if (pid === 0 || ran === undefined || waited === undefined) return new Map();
    const children = this.read(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
    return new Map([[pid, [ran, waited]], ...children.flatMap((child) => [...this.readTimes(Number(child))])]);
  }

  /** Returns the contents of a file, or an empty string if the file cannot be read. */
  private read(path: string): string {
    try {
      return this.fs.readFileSync(path, 'latin1');
    } catch {
      return '';
    }
  }

  /** Unblocks the main thread by writing an empty line to the program's output pipe and draining its input pipe. */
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
      // The main thread is blocked on only one of the pipes, so the operation on the other pipe may fail.
    }
    setTimeout(() => [input, output].forEach((pipe) => closeSync(pipe)), 1_000);
  }
}
