// Measures CPU contention during a run, and distinguishes load caused by the network itself from load caused by other
// programs.
//
// `CpuMonitor` repeatedly walks the network's process tree and reads Linux scheduler statistics from /proc. One
// complete walk is called a round.
import { availableCpus } from '../../../system/cgroup.js';
import { readProcFile } from '../../../system/proc-file.js';
import { percentile } from '../../recording/statistics.js';
import { listThreads, readChildren } from '../../supervisor/usage-watch.js';

/** CPU contention during a run. */
export interface CpuReport {
  /**
   * How badly other programs starved the network of CPU, or 0 if unknown. Each sample is the fraction of time that the
   * worst-affected thread had to wait, and this value is the 90th percentile of the samples.
   */
  readonly starvation: number;
  /** IDs of the network's busy-waiting processes. Empty unless the network used most of the machine's CPU time. */
  readonly busyPids: readonly number[];
}

/** The CPU usage of a process at time `at`, in milliseconds. */
type Reading = CpuUsage & { readonly at: number };

/** One reading for each of the network's processes, by process ID. The root process comes first. */
type Round = ReadonlyMap<number, Reading>;

/** Minimum interval between the starts of two rounds, in milliseconds. */
const MIN_ROUND_INTERVAL_MS = 500;

/**
 * Minimum time for which a process must be observed before it can count as busy-waiting, in milliseconds. Client
 * processes exit sooner than this.
 */
const MIN_OBSERVATION_MS = 10_000;

/** A process counts as busy-waiting if it is running or runnable for more than this fraction of the time. */
const BUSY_WAIT_FRACTION = 0.95;

/**
 * If the network uses more than this fraction of the total CPU capacity, the load is attributed to the network itself.
 */
const OWN_LOAD_FRACTION = 0.5;

/**
 * Measures how long the network's nodes and clients wait for a CPU because of other programs. Contention among the
 * network's own processes is excluded. Otherwise, a faulty node could waste CPU time and have its failures blamed on
 * the machine.
 */
export class CpuMonitor {
  /** The starvation measured between each pair of consecutive rounds, as a fraction of the elapsed time. */
  private readonly starvationSamples: number[] = [];
  /** The first reading of each process, by process ID. */
  private readonly first = new Map<number, Reading>();
  private last: Round = new Map();
  private round = new Map<number, Reading>();
  private unread: number[] = [];

  /** @param root ID of the process that started all other processes of the network. */
  constructor(
    private readonly root = process.pid,
    private readonly cores = availableCpus(),
    private readonly read: (pid: number) => CpuUsage = readCpuUsage,
  ) {}

  /**
   * Reads the CPU usage of the next process in the current round. Processes are read one at a time because this thread
   * also forwards datagrams, and reading all of them at once would delay that traffic.
   *
   * @param now Current time, in milliseconds.
   */
  readNext(now: number): void {
    const began = this.last.get(this.root)?.at ?? Number.NEGATIVE_INFINITY;
    const pid = this.unread.shift() ?? (now - began < MIN_ROUND_INTERVAL_MS ? undefined : this.root);
    if (pid === undefined) return;
    const reading = { ...this.read(pid), at: now };
    this.round.set(pid, reading);
    if (!this.first.has(pid)) this.first.set(pid, reading);
    this.unread.push(...reading.children);
    if (this.unread.length === 0) this.endRound();
  }

  report(): CpuReport {
    const { starvationSamples, first, last, cores } = this;
    if (starvationSamples.length === 0) return { starvation: 0, busyPids: [] };
    const ascending = starvationSamples.toSorted((a, b) => a - b);
    const isOwnLoad = usedCpuFraction(first, last, this.root, cores) > OWN_LOAD_FRACTION;
    return { starvation: percentile(ascending, 0.9), busyPids: isOwnLoad ? this.findBusyWaiters() : [] };
  }

  private endRound(): void {
    const { first, last, round, root, cores } = this;
    if (last.size > 0)
      this.starvationSamples.push(maxWaitFraction(last, round) * (1 - usedCpuFraction(last, round, root, cores)));
    for (const pid of first.keys()) if (!round.has(pid)) first.delete(pid);
    this.last = round;
    this.round = new Map();
  }

  private findBusyWaiters(): number[] {
    const { first, last, root } = this;
    const pids = [...last.keys()].filter((pid) => pid !== root);
    return pids.filter((pid) => {
      const [from, to] = [first.get(pid) as Reading, last.get(pid) as Reading];
      return (
        to.at - from.at >= MIN_OBSERVATION_MS && to.runnable - from.runnable > BUSY_WAIT_FRACTION * (to.at - from.at)
      );
    });
  }
}

/** Returns the largest fraction of the time between two rounds that any one thread spent waiting for a CPU. */
function maxWaitFraction(before: Round, now: Round): number {
  let longest = 0;
  for (const [pid, { at, waits }] of now) {
    const last = before.get(pid);
    if (last === undefined) continue;
    for (const [thread, waited] of waits)
      longest = Math.max(longest, (waited - (last.waits.get(thread) ?? 0)) / (at - last.at));
  }
  return Math.min(1, longest);
}

/** Returns the fraction of the total CPU capacity that the network used between two rounds. */
function usedCpuFraction(before: Round, now: Round, root: number, cores: number): number {
  const elapsed = (now.get(root) as Reading).at - (before.get(root) as Reading).at;
  return Math.min(1, Math.max(0, usedTime(now) - usedTime(before)) / (cores * elapsed));
}

function usedTime(round: Round): number {
  return [...round.values()].reduce((sum, { used }) => sum + used, 0);
}

/** Cumulative CPU usage of a process, in milliseconds. */
interface CpuUsage {
  /** CPU time used by the process and by its children that have exited. */
  readonly used: number;
  /** Total time for which the process's threads were running or waiting for a CPU. */
  readonly runnable: number;
  /**
   * Time spent waiting for a CPU, by thread ID. Empty if the process has exited or the system does not list threads.
   */
  readonly waits: ReadonlyMap<number, number>;
  /** IDs of the child processes. */
  readonly children: readonly number[];
}

/** Length of a clock tick in /proc, in milliseconds. Linux reports process times in hundredths of a second. */
const MS_PER_TICK = 10;

export function readCpuUsage(pid: number): CpuUsage {
  const threads = listThreads(pid);
  const times = threads.map((thread) => parseThreadTimes(readProcFile(`/proc/${pid}/task/${thread}/schedstat`)));
  return {
    used: parseProcessCpuTime(readProcFile(`/proc/${pid}/stat`)),
    runnable: times.flat().reduce((sum, ms) => sum + ms, 0),
    waits: new Map(threads.map((thread, at) => [thread, times[at]?.[1] ?? 0])),
    children: readChildren(pid, threads),
  };
}

/** Parses /proc/PID/stat and returns the CPU time of the process and its exited children, in milliseconds. */
export function parseProcessCpuTime(stat: string): number {
  // The command name is in parentheses and may contain spaces. Fields 12 to 15 after the name are utime, stime, cutime
  // and cstime.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields.slice(11, 15).reduce((sum, each) => sum + Number(each), 0) * MS_PER_TICK;
}

/** Parses a thread's schedstat file and returns its running time and its waiting time, converted to milliseconds. */
export function parseThreadTimes(schedstat: string): readonly number[] {
  return schedstat.split(' ', 2).map((each) => Number(each) / 1e6);
}
