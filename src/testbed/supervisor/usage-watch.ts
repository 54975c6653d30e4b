// Detects when a process tree exceeds its limits on memory, number of processes or disk space. The supervisor polls the
// usage several times per second, using /proc and the file system.
import { lstatSync, readdirSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { tryListDirectory } from '../../system/inspect-path.js';
import { readProcFile } from '../../system/proc-file.js';
import type { LaunchOptions } from './protocol.js';

/**
 * Creates a usage check for a process and all of its descendants.
 *
 * @returns A function that returns a description of the exceeded limit, or undefined if the usage is within all limits.
 */
export function watchUsage(pid: number, { directory, sandbox, limits = {} }: LaunchOptions): () => string | undefined {
  const { memory = Number.POSITIVE_INFINITY, processes = Number.POSITIVE_INFINITY, disk } = limits;
  const watch =
    disk === undefined || directory === undefined
      ? undefined
      : new DiskWatch(sandbox === undefined ? [directory] : [directory, sandbox.home], disk);
  return () => {
    const tooMany = `exceeded the limit of ${processes} processes and threads`;
    if (sandbox !== undefined && countSandboxProcesses(pid) > processes) return tooMany;
    const tree = readProcessTree(pid);
    if (sum(tree.map(({ threads }) => threads)) > processes) return tooMany;
    if (sum(tree.map((each) => each.memory)) > memory) return `exceeded the memory limit of ${memory} bytes`;
    return watch?.isExceeded() ? `exceeded the disk usage limit of ${disk} bytes` : undefined;
  };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

/** Minimum size that each directory entry counts as, because even empty files can fill a disk. */
const MIN_ENTRY_BYTES = 4_096;

/** Minimum growth in file system usage that triggers another measurement of the directories. */
const MIN_GROWTH_BYTES = 16 * 2 ** 20;

/**
 * Detects when directories exceed a size limit. Scanning thousands of files several times per second would slow down
 * the nodes. This class therefore polls the usage of the whole file system, and rescans the directories only when that
 * usage has grown by half of the directories' remaining quota.
 */
class DiskWatch {
  /** The lowest usage of the file system since the last scan, in bytes. Other programs may have freed space. */
  private baseline: number;
  private remaining: number;

  constructor(
    private readonly directories: readonly string[],
    private readonly limit: number,
  ) {
    this.baseline = this.diskUsage();
    this.remaining = limit;
  }

  isExceeded(): boolean {
    const use = this.diskUsage();
    this.baseline = Math.min(this.baseline, use);
    if (use - this.baseline < Math.max(MIN_GROWTH_BYTES, this.remaining / 2)) return false;
    const size = this.directories.reduce((sum, directory) => sum + measureDirectory(directory, this.limit - sum), 0);
    this.baseline = use;
    this.remaining = this.limit - size;
    return size > this.limit;
  }

  /**
   * Returns the number of bytes in use on the file system that contains the directories, or 0 if the number is
   * unavailable.
   */
  private diskUsage(): number {
    try {
      const { bsize, blocks, bfree, files, ffree } = statfsSync(this.directories[0] as string);
      return (blocks - bfree) * bsize + (files - ffree) * MIN_ENTRY_BYTES;
    } catch {
      return 0;
    }
  }
}

/**
 * Returns the disk usage of a directory in bytes, or Infinity if part of the directory is unreadable. Stops scanning
 * when the total exceeds `limit`.
 */
function measureDirectory(directory: string, limit: number): number {
  const directories = [directory];
  let bytes = 0;
  for (let next = directories.pop(); next !== undefined && bytes <= limit; next = directories.pop()) {
    const entries = readUnlessHidden(next, (path) => readdirSync(path));
    if (entries === 'hidden') return Number.POSITIVE_INFINITY;
    for (const entry of entries ?? []) {
      const path = join(next, entry);
      const stats = readUnlessHidden(path, (each) => lstatSync(each));
      if (stats === 'hidden') return Number.POSITIVE_INFINITY;
      bytes += Math.max(MIN_ENTRY_BYTES, (stats?.blocks ?? 0) * 512);
      if (stats?.isDirectory()) directories.push(path);
    }
  }
  return bytes;
}

/**
 * Calls `read` on a path. Returns `'hidden'` if permission is denied, or undefined after any other error, such as a
 * deleted file.
 */
function readUnlessHidden<T>(path: string, read: (path: string) => T): T | 'hidden' | undefined {
  try {
    return read(path);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES' ? 'hidden' : undefined;
  }
}

/** The current resource usage of one process. */
interface ProcessUsage {
  readonly pid: number;
  /** Resident memory in bytes, excluding file-backed pages such as shared libraries. */
  readonly memory: number;
  readonly threads: number;
}

/**
 * Returns the usage of a process and all of its descendants, with parents before their children. Returns an empty list
 * if /proc has no entry for the process.
 */
export function readProcessTree(pid: number): readonly ProcessUsage[] {
  const status = readProcFile(`/proc/${pid}/status`);
  if (status === '') return [];
  const threads = readNumber(status, 'Threads');
  const memory = (readNumber(status, 'VmRSS') - readNumber(status, 'RssFile')) * 1_024;
  const usage = { pid, memory, threads };
  return [usage, ...readChildren(pid, threads > 1 ? listThreads(pid) : [pid]).flatMap(readProcessTree)];
}

/**
 * Counts the processes in a sandbox, including the two bubblewrap processes. This function lists the sandbox's own
 * /proc once, because walking the process tree takes seconds when hundreds of processes are busy.
 */
function countSandboxProcesses(pid: number): number {
  const [first] = readChildren(pid, [pid]);
  // Until the program has started, the sandbox is still being set up and its /proc lists all processes of the host.
  if (first === undefined || readChildren(first, [first]).length === 0) return 0;
  return 1 + tryListDirectory(`/proc/${first}/root/proc`).filter((name) => /^\d/.test(name)).length;
}

function readNumber(status: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(status)?.[1] ?? 0);
}

/** Returns the IDs of a process's children. Linux lists the children of each thread separately. */
export function readChildren(pid: number, threads: readonly number[]): readonly number[] {
  return threads.flatMap((thread) =>
    (readProcFile(`/proc/${pid}/task/${thread}/children`).match(/\d+/g) ?? []).map(Number),
  );
}

/** Returns the thread IDs of a process, or an empty list if the process has exited. */
export function listThreads(pid: number): readonly number[] {
  return tryListDirectory(`/proc/${pid}/task`).map(Number);
}

/** PF_EXITING and PF_SIGNALED in the flags of a Linux task. */
const EXITING_FLAGS = 0x4 | 0x400;
/** SIGKILL in a signal mask. Linux makes it pending in every thread as soon as a process is going to end. */
const SIGKILL_MASK = 1 << 8;

/** Reports whether a process has exited or has begun to exit. Always false on systems without Linux's /proc. */
export function isExiting(pid: number): boolean {
  const stat = readProcFile(`/proc/${pid}/stat`);
  if (stat === '') return readProcFile('/proc/self/stat') !== '';
  // The fields after the command name begin with field 3 of proc_pid_stat(5).
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [flags, pendingSignals] = [Number(fields[9 - 3]), Number(fields[31 - 3])];
  return (flags & EXITING_FLAGS) !== 0 || (pendingSignals & SIGKILL_MASK) !== 0;
}
