// Inspects the process tree through Linux's /proc file system.

import { existsSync, readdirSync, readFileSync } from 'node:fs';

/** Whether the /proc file system is available. */
export const HAS_PROC = existsSync('/proc/self/stat');

interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
}

/** Returns the PIDs of all direct and indirect children of a process. */
export function descendantsOf(pid: number): readonly number[] {
  const all = entries();
  const found: number[] = [];
  for (let parents = [pid]; parents.length > 0;) {
    parents = all.filter(({ parent }) => parents.includes(parent)).map((entry) => entry.pid);
    found.push(...parents);
  }
  return found;
}

/** Returns the PIDs that are still running. Zombie processes do not count as running. */
export function running(pids: readonly number[]): readonly number[] {
  return pids.filter((pid) => entryOf(String(pid)) !== undefined);
}

function entries(): readonly ProcessEntry[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(entryOf)
    .filter((entry) => entry !== undefined);
}

function entryOf(name: string): ProcessEntry | undefined {
  try {
    const [state, parent] = readFileSync(`/proc/${name}/stat`, 'latin1')
      .replace(/^.*\) /s, '')
      .split(' ');
    return state === 'Z' ? undefined : { pid: Number(name), parent: Number(parent) };
  } catch {
    return undefined;
  }
}

/**
 * Returns the context switch counts of a process's threads, or undefined if a thread can run. Two equal results prove
 * that the process had nothing to do in between, however loaded the machine is.
 */
export function snapshotSleepingThreads(pid: number): string | undefined {
  try {
    const tasks = `/proc/${pid}/task`;
    const statuses = readdirSync(tasks).map((thread) => readFileSync(`${tasks}/${thread}/status`, 'latin1'));
    if (!statuses.every((status) => /^State:\s+S/m.test(status))) return undefined;
    return statuses.map((status) => status.match(/_switches:\s+\d+/g)).join();
  } catch {
    return undefined; // A thread has just exited.
  }
}
