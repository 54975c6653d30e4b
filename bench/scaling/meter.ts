// Measures the CPU time and the peak memory of a process and all of its descendants, from /proc. The meter runs in
// another process, so its own work is not counted.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { readCpuSeconds } from '../harness/cpu-time.js';

/** The kernel tracks each process's peak memory, so the samples need only find the processes before they exit. */
const SAMPLE_INTERVAL_MS = 40;

export interface Cost {
  /** User and system time, in seconds. */
  readonly cpu: number;
  /** Peak growth of the resident memory, in bytes. */
  readonly memory: number;
}

/**
 * Starts `work`, and returns what it costs the process `root` and its descendants.
 *
 * @param isEnough Ends the measurement before the work has finished if it returns true for the cost so far.
 */
export async function measureCost(
  root: number,
  work: () => Promise<unknown>,
  isEnough: (cost: Cost) => boolean,
): Promise<Cost> {
  // Resets the peak to the current size. See proc_pid_clear_refs(5).
  forEachProcess(root, (pid) => writeFileSync(`/proc/${pid}/clear_refs`, '5'));
  const before = readTotals(root);
  const finished = work().then(() => true);
  let memory = 0;
  for (;;) {
    const isFinished = await Promise.race([finished, sleep(SAMPLE_INTERVAL_MS, false)]);
    const now = readTotals(root);
    memory = Math.max(memory, now.memory - before.memory);
    const cost = { cpu: now.cpu - before.cpu, memory };
    if (isFinished || isEnough(cost)) return cost;
  }
}

/** Kills a process and its descendants. */
export function killTree(root: number): void {
  forEachProcess(root, (pid) => process.kill(pid, 'SIGKILL'));
}

function readTotals(root: number): Cost {
  let [cpu, memory] = [0, 0];
  forEachProcess(root, (pid) => {
    cpu += readCpuSeconds(readFileSync(`/proc/${pid}/stat`, 'utf8'));
    memory += 1_024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0);
  });
  return { cpu, memory };
}

/** Lists a process and its descendants, and then calls `action` for each, parents first. */
function forEachProcess(root: number, action: (pid: number) => void): void {
  const pids = [root];
  for (const pid of pids)
    unlessGone(() => {
      for (const thread of readdirSync(`/proc/${pid}/task`))
        unlessGone(() => {
          const children = readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').match(/\d+/g) ?? [];
          pids.push(...children.map(Number));
        });
    });
  for (const pid of pids) unlessGone(() => action(pid));
}

/** Ignores that a process or a thread has exited, or that a sandbox denies access to it. */
function unlessGone(action: () => void): void {
  try {
    action();
  } catch (error) {
    if (!['ENOENT', 'ESRCH', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}
