// Tests the rule by which `peerster node` lets its heap grow. The `collections` benchmark measures the effect.
import { expect, test } from 'vitest';
import { NODE_MAJORS } from '../../scripts/lib/node-versions.mjs';
import { garbageBudget, growthPercent, MAX_CHECKED_NODE_MAJOR } from '../../src/cli/node/heap-growth.js';

const MIB = 2 ** 20;
const WORKSTATION = { nodeMajor: 20, execArgv: [], heapLimit: 4_096 * MIB, memory: 16_384 * MIB };

test.each([
  { memory: 16_384, heapLimit: 4_096, budget: 256 },
  { memory: 16_384, heapLimit: 128, budget: 0 },
  { memory: 512, heapLimit: 268, budget: 64 },
  { memory: 512, heapLimit: 4_096, budget: 64 },
  { memory: 256, heapLimit: 268, budget: 0 },
])('allows $budget MiB of garbage with $memory MiB and a heap of $heapLimit MiB', ({ memory, heapLimit, budget }) => {
  expect(garbageBudget({ ...WORKSTATION, memory: memory * MIB, heapLimit: heapLimit * MIB })).toBe(budget * MIB);
});

test("lowers the growth as the live data grows, and finally restores V8's default", () => {
  expect([8, 16, 32, 64, 128, 129].map((live) => growthPercent(live, 64))).toEqual([400, 400, 200, 100, 50, 0]);
});

test.each(['--heap-growing-percent=20', '--heap_growing_percent=0', '--optimize-for-size'])(
  'leaves the heap alone if the user passes %s',
  (flag) => {
    expect(garbageBudget({ ...WORKSTATION, execArgv: ['--no-warnings', flag] })).toBe(0);
  },
);

test('sets the flag up to the newest Node.js version that the benchmark covers', () => {
  const newest = Math.max(...NODE_MAJORS);
  expect(MAX_CHECKED_NODE_MAJOR).toBe(newest);
  expect(garbageBudget({ ...WORKSTATION, nodeMajor: newest })).toBeGreaterThan(0);
  expect(garbageBudget({ ...WORKSTATION, nodeMajor: newest + 1 })).toBe(0);
});
