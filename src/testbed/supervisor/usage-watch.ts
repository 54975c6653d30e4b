// Whether processes use more memory, processor time or disk than their limits allow. It is looked at from outside, a few times a second.
import { lstatSync, readdirSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { readProcFile } from '../../node/proc-file.js';
import type { LaunchOptions } from './protocol.js';

/**
 * Watches whether a process and all that it has started use more than its limits allow. The function that it returns says which limit is exceeded, in words;
 * undefined: none.
 */
export function watchUsage(pid: number, { directory, sandbox, limits = {} }: LaunchOptions): () => string | undefined {
  const { memory = Number.POSITIVE_INFINITY, processes = Number.POSITIVE_INFINITY, disk } = limits;
  const watch =
    disk === undefined || directory === undefined
      ? undefined
      : new DiskWatch(sandbox === undefined ? [directory] : [directory, sandbox.home], disk);
  return () => {
    const tooMany = `exceeded the limit of ${processes} processes and threads`;
    if (sandbox !== undefined && countInSandbox(pid) > processes) return tooMany;
    const tree = readProcessTree(pid);
    if (sum(tree.map(({ threads }) => threads)) > processes) return tooMany;
    if (sum(tree.map((each) => each.memory)) > memory) return `exceeded the memory limit of ${memory} bytes`;
    return watch?.isExceeded() ? `exceeded the disk usage limit of ${disk} bytes` : undefined;
  };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

/** Bytes that an entry of a directory takes at least: a disk also fills up with empty files. */
const ENTRY_BYTES = 4_096;

/** Bytes by which the use of a disk grows at least between two measurements of a directory. */
const SMALLEST_GROWTH = 16 * 2 ** 20;

/**
 * Finds out whether directories take more than a number of bytes. They are measured only after the use of their disk has grown by half of what is left
 * to them: to look through thousands of files several times a second would disturb the nodes.
 */
class DiskWatch {
  private nextMeasurement: number;

  constructor(
    private readonly directories: readonly string[],
    private readonly limit: number,
  ) {
    this.nextMeasurement = this.diskUse() + growthFor(limit);
  }

  isExceeded(): boolean {
    const use = this.diskUse();
    if (use < this.nextMeasurement) return false;
    const size = this.directories.reduce((sum, directory) => sum + measureDirectory(directory, this.limit - sum), 0);
    this.nextMeasurement = use + growthFor(this.limit - size);
    return size > this.limit;
  }

  /** Bytes in use on the disk of the directories; 0 where the system does not report it. */
  private diskUse(): number {
    try {
      const { bsize, blocks, bfree, files, ffree } = statfsSync(this.directories[0] as string);
      return (blocks - bfree) * bsize + (files - ffree) * ENTRY_BYTES;
    } catch {
      return 0;
    }
  }
}

function growthFor(room: number): number {
  return Math.max(SMALLEST_GROWTH, room / 2);
}

/** Bytes of a directory on its disk; infinitely many where a part of it is kept from being read. Ends early once there are more than `enough`. */
function measureDirectory(directory: string, enough: number): number {
  const directories = [directory];
  let bytes = 0;
  for (let next = directories.pop(); next !== undefined && bytes <= enough; next = directories.pop()) {
    const entries = readUnlessHidden(next, (path) => readdirSync(path, { withFileTypes: true }));
    if (entries === 'hidden') return Number.POSITIVE_INFINITY;
    for (const entry of entries ?? []) {
      const path = join(next, entry.name);
      const stats = readUnlessHidden(path, (each) => lstatSync(each));
      if (stats === 'hidden') return Number.POSITIVE_INFINITY;
      bytes += Math.max(ENTRY_BYTES, (stats?.blocks ?? 0) * 512);
      if (entry.isDirectory()) directories.push(path);
    }
  }
  return bytes;
}

/** Undefined for what is gone by now. */
function readUnlessHidden<T>(path: string, read: (path: string) => T): T | 'hidden' | undefined {
  try {
    return read(path);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES' ? 'hidden' : undefined;
  }
}

/** A running process, and what it uses now. */
interface ProcessUsage {
  readonly pid: number;
  /** Bytes of memory, without the files in it, as programs and libraries: processes share them. */
  readonly memory: number;
  readonly threads: number;
}

/** A process and all that it has started, each after the one that started it. Empty where the system does not report them. */
export function readProcessTree(pid: number): readonly ProcessUsage[] {
  const status = readProcFile(`/proc/${pid}/status`);
  if (status === '') return [];
  const threads = readNumber(status, 'Threads');
  const memory = (readNumber(status, 'VmRSS') - readNumber(status, 'RssFile')) * 1_024;
  const usage = { pid, memory, threads };
  return [usage, ...readChildren(pid, threads > 1 ? listThreads(pid) : [pid]).flatMap(readProcessTree)];
}

/**
 * The processes of a sandbox, including the two that hold it open. One look into their own /proc counts them: while hundreds of them are busy, to read each would
 * take seconds.
 */
export function countInSandbox(pid: number): number {
  const [first] = readChildren(pid, [pid]);
  // Before they have a process of the program, the sandbox is being made, and it is the /proc of all processes.
  if (first === undefined || readChildren(first, [first]).length === 0) return 0;
  return 1 + listDirectory(`/proc/${first}/root/proc`).filter((name) => /^\d/.test(name)).length;
}

function readNumber(status: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(status)?.[1] ?? 0);
}

/** The processes that a process has started. The system lists those of each thread apart. */
export function readChildren(pid: number, threads: readonly number[]): readonly number[] {
  return threads.flatMap((thread) =>
    (readProcFile(`/proc/${pid}/task/${thread}/children`).match(/\d+/g) ?? []).map(Number),
  );
}

/** The threads of a process; none once it has ended. */
export function listThreads(pid: number): readonly number[] {
  return listDirectory(`/proc/${pid}/task`).map(Number);
}

function listDirectory(path: string): readonly string[] {
  try {
    return readdirSync(path);
  } catch {
    return []; // the process has ended
  }
}
