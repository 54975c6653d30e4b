// Who had the processors while a network ran: the network itself, or others.
import { availableParallelism } from 'node:os';
import { readProcFile } from '../../../node/proc-file.js';
import { percentile } from '../../recording/statistics.js';
import { listThreads, readChildren } from '../../supervisor/usage-watch.js';

/** Who had the processors while a network ran. */
export interface ProcessorReport {
  /**
   * The share of the time for which other programs kept a processor from the thread of the network that waited longest. In nine of ten measurements it
   * was no larger. 0 where it is not known.
   */
  readonly starved: number;
  /** Ids of the network's processes that never slept, if the network itself took most of the processors. */
  readonly restless: readonly number[];
}

/** A process when it was read. `at`: ms. */
type Reading = ProcessorUse & { readonly at: number };

/** All processes of a network, each read once. By process id, the one that has started the others first. */
type Round = ReadonlyMap<number, Reading>;

/** Least ms from the beginning of a round to that of the next. */
const ROUND = 500;

/** ms after which it is known whether a process ever sleeps. The clients of a network have ended by then. */
const KNOWN_AFTER = 10_000;

/** The share of the time for which a process wants a processor if it never sleeps. */
const RESTLESS = 0.95;

/** The share of the processors above which a network itself is the load of the machine. */
const MOST = 0.5;

/**
 * Measures for how long other programs keep the processors from the nodes of a network and their clients. What these take from one another does not
 * count: nodes that burn processor time do not excuse themselves.
 */
export class ProcessorWatch {
  /** Of each two rounds that follow one another. */
  private readonly starved: number[] = [];
  /** The first reading of each process. */
  private readonly first = new Map<number, Reading>();
  private last: Round = new Map();
  private round = new Map<number, Reading>();
  private unread: number[] = [];

  /** `root`: the process that has started all others of the network. */
  constructor(
    private readonly root = process.pid,
    private readonly cores = availableParallelism(),
    private readonly read: (pid: number) => ProcessorUse = readProcessorUse,
  ) {}

  /** Reads the next process: all at once would hold up the datagrams that this thread carries. `now`: ms. */
  readNext(now: number): void {
    const began = this.last.get(this.root)?.at ?? Number.NEGATIVE_INFINITY;
    const pid = this.unread.shift() ?? (now - began < ROUND ? undefined : this.root);
    if (pid === undefined) return;
    const reading = { ...this.read(pid), at: now };
    this.round.set(pid, reading);
    if (!this.first.has(pid)) this.first.set(pid, reading);
    this.unread.push(...reading.children);
    if (this.unread.length === 0) this.endRound();
  }

  report(): ProcessorReport {
    const { starved, first, last, cores } = this;
    if (starved.length === 0) return { starved: 0, restless: [] };
    const ascending = starved.toSorted((a, b) => a - b);
    const isOwnLoad = ownShare(first, last, this.root, cores) > MOST;
    return { starved: percentile(ascending, 0.9), restless: isOwnLoad ? this.findRestless() : [] };
  }

  private endRound(): void {
    const { first, last, round, root, cores } = this;
    if (last.size > 0) this.starved.push(longestWait(last, round) * (1 - ownShare(last, round, root, cores)));
    for (const pid of first.keys()) if (!round.has(pid)) first.delete(pid);
    this.last = round;
    this.round = new Map();
  }

  private findRestless(): number[] {
    const { first, last, root } = this;
    const pids = [...last.keys()].filter((pid) => pid !== root);
    return pids.filter((pid) => {
      const [from, to] = [first.get(pid) as Reading, last.get(pid) as Reading];
      return to.at - from.at >= KNOWN_AFTER && to.wanted - from.wanted > RESTLESS * (to.at - from.at);
    });
  }
}

/** The largest share of the time between two rounds for which a thread waited for a processor. */
function longestWait(before: Round, now: Round): number {
  let longest = 0;
  for (const [pid, { at, waits }] of now) {
    const last = before.get(pid);
    if (last === undefined) continue;
    for (const [thread, waited] of waits)
      longest = Math.max(longest, (waited - (last.waits.get(thread) ?? 0)) / (at - last.at));
  }
  return Math.min(1, longest);
}

/** The share of the processors that a network had between two rounds. */
function ownShare(before: Round, now: Round, root: number, cores: number): number {
  const elapsed = (now.get(root) as Reading).at - (before.get(root) as Reading).at;
  return Math.min(1, Math.max(0, usedTime(now) - usedTime(before)) / (cores * elapsed));
}

function usedTime(round: Round): number {
  return [...round.values()].reduce((sum, { used }) => sum + used, 0);
}

/** What a process did with the processors until now, in ms. */
interface ProcessorUse {
  /** For which it had one, and those of its children that have ended. */
  readonly used: number;
  /** For which its threads wanted one, whether they had it or not. */
  readonly wanted: number;
  /** For which each thread wanted one and had none. Empty where the process has ended, or the system does not report them. */
  readonly waits: ReadonlyMap<number, number>;
  /** Process ids. */
  readonly children: readonly number[];
}

/** The system counts the times of processes in hundredths of a second. */
const MS_PER_TICK = 10;

export function readProcessorUse(pid: number): ProcessorUse {
  const threads = listThreads(pid);
  const times = threads.map((thread) => parseThreadTimes(readProcFile(`/proc/${pid}/task/${thread}/schedstat`)));
  return {
    used: parseUsedTime(readProcFile(`/proc/${pid}/stat`)),
    wanted: times.flat().reduce((sum, ms) => sum + ms, 0),
    waits: new Map(threads.map((thread, at) => [thread, times[at]?.[1] ?? 0])),
    children: readChildren(pid, threads),
  };
}

/** The ms of `used`, from the text of /proc/PID/stat. */
export function parseUsedTime(stat: string): number {
  // After the name, which is in brackets and may have spaces, utime, stime, cutime and cstime are the 12th to 15th field.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields.slice(11, 15).reduce((sum, each) => sum + Number(each), 0) * MS_PER_TICK;
}

/** The ms for which a thread had a processor, and for which it waited for one, from the text of its schedstat, which has ns. */
export function parseThreadTimes(schedstat: string): readonly number[] {
  return schedstat.split(' ', 2).map((each) => Number(each) / 1e6);
}
