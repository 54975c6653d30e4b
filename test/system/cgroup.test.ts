// Tests that the limits of a container reach the code that sizes its work, by emulating /proc and /sys/fs/cgroup.

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { getDefaultJobCount } from '../../src/coursework/grader/grading-queue.js';
import { availableCpus } from '../../src/system/cgroup.js';
import { availableMemory, totalMemory } from '../../src/system/process-memory.js';
import { readSystemLimits } from '../../src/testbed/engines/sockets/capacity.js';

const GIB = 2 ** 30;

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

/** Emulates a machine with 16 CPUs and 64 GiB, half of them available. `files` are relative to /sys/fs/cgroup. */
function emulate(membership: string, files: Readonly<Record<string, string | number>>): void {
  const contents = new Map<unknown, string | number>([
    ['/proc/self/cgroup', membership],
    ['/proc/meminfo', `MemAvailable: ${32 * 2 ** 20} kB`],
    ...Object.entries(files).map(([path, text]) => [`/sys/fs/cgroup/${path}`, text] as const),
  ]);
  vi.spyOn(fs, 'readFileSync').mockImplementation((path) => (contents.has(path) ? `${contents.get(path)}\n` : ''));
  vi.spyOn(os, 'availableParallelism').mockReturnValue(16);
  vi.spyOn(os, 'totalmem').mockReturnValue(64 * GIB);
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(0);
  syncBuiltinESMExports();
}

const V1 = '4:memory:/job/task\n3:cpuset:/other\n2:cpu,cpuacct:/job/task\n0::/';
const V2 = '0::/job/task';

// The root is the container's own group if the container has no cgroup namespace.
describe.each(['job/task/', 'job/', ''])('limits on the control group /%s', (group) => {
  test.each([
    {
      version: 1,
      membership: V1,
      files: {
        [`memory/${group}memory.limit_in_bytes`]: 4 * GIB,
        [`memory/${group}memory.usage_in_bytes`]: 4 * GIB,
        [`memory/${group}memory.stat`]: `active_file 1\ntotal_inactive_file ${GIB}\ntotal_active_file ${2 * GIB}`,
        [`cpu/${group}cpu.cfs_quota_us`]: 125_000,
        [`cpu/${group}cpu.cfs_period_us`]: 50_000,
      },
    },
    {
      version: 2,
      membership: V2,
      files: {
        [`${group}memory.max`]: 4 * GIB,
        [`${group}memory.high`]: 'max',
        [`${group}memory.current`]: 4 * GIB,
        [`${group}memory.stat`]: `anon ${GIB}\ninactive_file ${GIB}\nactive_file ${2 * GIB}`,
        [`${group}cpu.max`]: '125000 50000',
      },
    },
  ])('cgroup v$version limits the jobs and the sockets engine, and the page cache counts as free', (container) => {
    emulate(container.membership, container.files);
    expect([totalMemory(), readSystemLimits().memory, availableCpus()]).toEqual([4 * GIB, 3 * GIB, 2]);
    expect(getDefaultJobCount()).toBe(5);
  });
});

test.each([
  [V1, { 'memory/memory.limit_in_bytes': '9223372036854771712', 'cpu/cpu.cfs_quota_us': -1 }],
  [V2, { 'job/memory.max': 'max', 'job/memory.current': GIB, 'job/cpu.max': 'max 100000' }],
  ['', {}],
])('a process without cgroup limits can use the whole machine (%#)', (membership, files) => {
  emulate(membership, files);
  expect([totalMemory(), availableMemory(), availableCpus()]).toEqual([64 * GIB, 32 * GIB, 16]);
});

test('the grader runs one job in a container with a fraction of a CPU and no free memory', () => {
  emulate('0::/', { 'memory.high': GIB, 'memory.current': 2 * GIB, 'cpu.max': '50000 100000' });
  expect([availableMemory(), availableCpus(), getDefaultJobCount()]).toEqual([0, 1, 1]);
});
