// Reads the CPU and memory limits that Linux control groups (v1 and v2) impose on this process. Containers, systemd
// and Slurm set such limits.
//
// Node.js reports them only in part. `process.constrainedMemory()` ignores the limits of parent groups, and
// `process.availableMemory()` counts the page cache as used.
import { availableParallelism } from 'node:os';
import { readProcFile } from './proc-file.js';

const CGROUP_ROOT = '/sys/fs/cgroup';

/**
 * Returns the directories of this process's control group and of its ancestors. Some may not exist, because a container
 * can have its own group mounted as the root.
 */
function listGroups(controller: 'cpu' | 'memory'): readonly string[] {
  const groups = readProcFile('/proc/self/cgroup');
  const v1 = new RegExp(`^\\d+:(?:[^:]*,)?${controller}(?:,[^:]*)?:(.*)$`, 'm').exec(groups)?.[1];
  const path = v1 ?? /^0::(.*)$/m.exec(groups)?.[1];
  if (path === undefined) return [];
  const root = v1 === undefined ? CGROUP_ROOT : `${CGROUP_ROOT}/${controller}`;
  const parts = [root, ...path.split('/').filter((part) => part !== '')];
  return parts.map((_, at) => parts.slice(0, at + 1).join('/'));
}

/** Returns the number at the start of a limit's text, or Infinity if the text is empty, `max` or `-1`. */
function parseLimit(text: string): number {
  return /^\d/.test(text) ? Number.parseInt(text, 10) : Number.POSITIVE_INFINITY;
}

function readMemoryLimit(group: string): number {
  const files = ['memory.max', 'memory.high', 'memory.limit_in_bytes'];
  return Math.min(...files.map((file) => parseLimit(readProcFile(`${group}/${file}`))));
}

/** Returns the bytes that a group uses, excluding the page cache, which the kernel reclaims on demand. */
function readMemoryUsage(group: string): number {
  const usage = Number(readProcFile(`${group}/memory.current`) || readProcFile(`${group}/memory.usage_in_bytes`));
  const stat = readProcFile(`${group}/memory.stat`);
  // In cgroup v1, only the counters with this prefix include the descendants of the group.
  const prefix = stat.includes('total_active_file') ? 'total_' : '';
  const counters = [...stat.matchAll(new RegExp(`^${prefix}(?:in)?active_file (\\d+)`, 'gm'))];
  return Math.max(0, usage - counters.reduce((sum, [, bytes]) => sum + Number(bytes), 0));
}

/** Returns the lowest memory limit of this process's control groups, in bytes, or Infinity if there is none. */
export function cgroupMemoryLimit(): number {
  return Math.min(...listGroups('memory').map(readMemoryLimit));
}

/** Returns the bytes that can be allocated before a control group reaches its limit, or Infinity if there is none. */
export function cgroupFreeMemory(): number {
  return Math.max(0, Math.min(...listGroups('memory').map((group) => readMemoryLimit(group) - readMemoryUsage(group))));
}

/** Returns the CPU quota of a group, in CPUs, or Infinity if the group has none. */
function readCpuQuota(group: string): number {
  const read = (file: string): string => readProcFile(`${group}/${file}`);
  const [quota = '', period = ''] = (
    read('cpu.max') || `${read('cpu.cfs_quota_us')} ${read('cpu.cfs_period_us')}`
  ).split(' ');
  return parseLimit(quota) / (Number(period) || 1);
}

/** Returns the number of whole CPUs that this process can keep busy, given its affinity and quota. The minimum is 1. */
export function availableCpus(): number {
  return Math.max(1, Math.floor(Math.min(availableParallelism(), ...listGroups('cpu').map(readCpuQuota))));
}
