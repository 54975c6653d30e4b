// Decides where the simulations of `network run`, `sweep` and `shrink` execute, and with how much memory.
//
// Small jobs execute in this process, one task at a time, because starting a worker would take longer than the job. The
// pool switches to worker processes for good if the job is large, or if it turns out to need much time or memory.
//
// Workers divide the memory equally. If a worker runs out of memory, the pool halves the number of workers and repeats
// the task. Emulated runs are deterministic, so none of these decisions affects a result.
import { setMaxListeners } from 'node:events';
import { getHeapStatistics } from 'node:v8';
import { heapLimitBytes } from '../../../system/heap-size.js';
import { formatBytes } from '../../../text/format.js';
import { BINARY_UNITS } from '../../../text/units.js';
import { setMaxHeapBytes } from '../../recording/record-limit.js';
import type { Scenario } from '../../scenario/scenario.js';
import { findRunningProgram } from '../../supervisor/built-program.js';
import { MIN_NODE_BYTES } from '../check-heap.js';
import { hasExplicitHeapLimit, heapBudgetBytes, heapFlags } from './heap-sizing.js';
import { OutOfMemoryError, type Task, type TaskContext, WorkerProcess } from './worker-process.js';

/** Number of deliveries in a run above which a worker's larger young generation makes up for its startup time. */
const MAX_LOCAL_DELIVERIES = 20_000;
/** Time to spend on tasks in this process before estimating the remaining time. The first tasks are much slower. */
const MIN_LOCAL_MS = 400;
/** Estimated remaining time above which parallel workers make up for their startup time. */
const MAX_REMAINING_LOCAL_MS = 3_000;
/** Heap size at which a task in this process is moved to a worker. */
const MAX_LOCAL_HEAP_BYTES = 512 * BINARY_UNITS.MiB;
/** Memory that a worker needs in addition to its nodes. */
const WORKER_BASE_BYTES = 256 * BINARY_UNITS.MiB;

interface PoolOptions {
  /** The scenarios that the tasks run. */
  readonly scenarios: readonly Scenario[];
  /** Where tasks may execute. With `auto`, the size of the job decides. An unbundled program has no workers. */
  readonly placement: 'local' | 'auto' | 'workers';
  /** Maximum number of parallel tasks. */
  readonly jobs: number;
  readonly signal: AbortSignal;
  /** Receives the progress of the oldest unfinished task. */
  readonly onProgress?: TaskContext['onProgress'];
  /** Receives the standard output of the workers, in the order in which the tasks were submitted. */
  readonly onOutput?: (text: string) => void;
}

/** A submitted task. The calls form a linked list in submission order. */
interface Call {
  /** Output that is held back until all earlier tasks have finished. */
  output: string;
  isDone: boolean;
  next?: Call;
}

/** A worker, and the number of workers among which the memory was divided when it started. */
interface Member {
  readonly worker: WorkerProcess;
  readonly share: number;
}

/** Executes tasks in submission order, in parallel if that is faster. The caller must close the pool. */
export class WorkerPool {
  /** Maximum number of parallel tasks. */
  size: number;
  private readonly program: string | undefined;
  private isLocal: boolean;
  private localMs = 0;
  private readonly workers = new Set<WorkerProcess>();
  private readonly idle: Member[] = [];
  private running = 0;
  /** Functions that start the tasks that are waiting for a free slot. */
  private readonly waiting: (() => void)[] = [];
  private oldest: Call | undefined;
  private newest: Call | undefined;
  private readonly closed = new AbortController();

  constructor(private readonly options: PoolOptions) {
    const { scenarios, placement, jobs, signal } = options;
    setMaxListeners(0, signal); // Each worker listens to the signal.
    this.program = placement === 'local' ? undefined : findRunningProgram();
    if (this.program !== undefined && !hasExplicitHeapLimit()) setMaxHeapBytes(heapBudgetBytes());
    const isSmall = scenarios.every((scenario) => estimateDeliveries(scenario) < MAX_LOCAL_DELIVERIES);
    this.isLocal = this.program === undefined || (placement === 'auto' && isSmall);
    const nodes = scenarios.reduce((max, scenario) => Math.max(max, scenario.nodes.length), 0);
    const fitting = Math.floor(heapBudgetBytes() / (WORKER_BASE_BYTES + nodes * MIN_NODE_BYTES));
    this.size = this.program === undefined ? 1 : Math.max(1, Math.min(jobs, fitting));
  }

  /**
   * Executes a task as soon as a slot is free.
   *
   * @throws The task's error, or an Error if the task runs out of memory or its worker dies.
   */
  async execute<Request, Result>(task: Task<Request, Result>, request: Request): Promise<Result> {
    const call: Call = { output: '', isDone: false };
    if (this.newest !== undefined) this.newest.next = call;
    this.newest = call;
    this.oldest ??= call;
    try {
      for (let isRetry = false; ; isRetry = true) {
        await new Promise<void>((start) => {
          this.waiting[isRetry ? 'unshift' : 'push'](start);
          this.startWaiting();
        });
        try {
          this.closed.signal.throwIfAborted();
          this.options.signal.throwIfAborted();
          const done = await (this.isLocal ? this.tryLocally(task, request) : this.tryInWorker(task, request, call));
          if (done !== undefined) return done.result;
          call.output = '';
        } finally {
          this.running--;
        }
      }
    } finally {
      call.isDone = true;
      this.flushOutput();
      this.startWaiting();
    }
  }

  /** Stops all workers. Unfinished tasks fail. */
  async close(): Promise<void> {
    this.closed.abort();
    await Promise.all([...this.workers].map((worker) => worker.close()));
  }

  private startWaiting(): void {
    while (this.waiting.length > 0 && this.running < (this.isLocal ? 1 : this.size)) {
      this.running++;
      this.waiting.shift()?.();
    }
  }

  private flushOutput(): void {
    for (; this.oldest !== undefined; this.oldest = this.oldest.next) {
      if (this.oldest.output !== '') this.options.onOutput?.(this.oldest.output);
      this.oldest.output = '';
      if (!this.oldest.isDone) return;
    }
  }

  /** Executes a task in this process. Returns undefined if the task must be repeated in a worker. */
  private async tryLocally<Request, Result>(task: Task<Request, Result>, request: Request) {
    const { signal, onProgress = () => {} } = this.options;
    if (this.program === undefined) return { result: await task.execute(request, { signal, onProgress }) };
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    const stopSignals = [signal, this.closed.signal];
    for (const each of stopSignals) each.addEventListener('abort', abort);
    const heapCheck = setInterval(() => {
      const used = getHeapStatistics().used_heap_size;
      if (signal.aborted || used < Math.min(MAX_LOCAL_HEAP_BYTES, heapLimitBytes() / 3)) return;
      this.isLocal = false;
      abort();
    }, 50);
    const startedAt = performance.now();
    try {
      const result = await task.execute(request, { signal: controller.signal, onProgress });
      if (!this.isLocal) return undefined;
      const ms = performance.now() - startedAt;
      this.localMs += ms;
      if (this.size > 1 && this.localMs > MIN_LOCAL_MS && ms * this.waiting.length > MAX_REMAINING_LOCAL_MS)
        this.isLocal = false;
      return { result };
    } catch (error) {
      if (this.isLocal) throw error;
      return undefined;
    } finally {
      clearInterval(heapCheck);
      for (const each of stopSignals) each.removeEventListener('abort', abort);
    }
  }

  /** Executes a task in a worker. Returns undefined if the task must be repeated with a larger heap. */
  private async tryInWorker<Request, Result>(task: Task<Request, Result>, request: Request, call: Call) {
    const member = this.takeWorker();
    const { signal, onProgress } = this.options;
    try {
      const result = await member.worker.execute(
        task.name,
        request,
        { signal, onProgress: (describe) => call === this.oldest && onProgress?.(describe) },
        (text) => {
          call.output += text;
          this.flushOutput();
        },
      );
      return { result: result as Result };
    } catch (error) {
      if (!(error instanceof OutOfMemoryError)) throw error;
      if (member.share === 1 || hasExplicitHeapLimit()) throw new Error(describeOutOfMemory(), { cause: error });
      this.size = Math.min(this.size, Math.floor(member.share / 2));
      return undefined;
    } finally {
      this.idle.push(member);
    }
  }

  /** Returns an idle worker or starts one. Discards workers that have died or whose heap is now too small. */
  private takeWorker(): Member {
    for (let member = this.idle.pop(); member !== undefined; member = this.idle.pop()) {
      if (!member.worker.hasExited && member.share === this.size) return member;
      void member.worker.close();
    }
    const worker = new WorkerProcess(this.program as string, heapFlags(heapBudgetBytes() / this.size));
    this.workers.add(worker);
    return { worker, share: this.size };
  }
}

/** Returns a low estimate of the number of deliveries in one run. */
function estimateDeliveries({ nodes, workload }: Scenario): number {
  return nodes.length * workload.reduce((max, { messages = 1 }) => Math.max(max, messages), 1);
}

function describeOutOfMemory(): string {
  return hasExplicitHeapLimit()
    ? 'out of memory: the simulation exceeded the heap limit set with --max-old-space-size; raise or remove that option, or use fewer nodes or messages'
    : `out of memory: the simulation needs more than the ${formatBytes(heapBudgetBytes())} available; use fewer nodes or messages, or a machine with more memory`;
}
