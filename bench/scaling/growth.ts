// Decides whether a cost grows faster than a row allows.
//
// A row runs at a tenth of its size, at its size, and at ten times its size. The smallest run consists mostly of fixed
// costs, such as starting a program, which would hide growth. Its cost is therefore subtracted from both other runs.
// The growth is the ratio of the two remainders: 10 for a linear cost, and about 100 for a quadratic cost.

import type { Cost } from './meter.js';

/** The largest growth that each class allows. The margins cover a logarithmic factor, caches and garbage collection. */
export const MAX_GROWTH = { constant: 3, linear: 20, quadratic: 200 } as const;
export type GrowthClass = keyof typeof MAX_GROWTH;

export const RESOURCES = ['cpu', 'memory'] as const;
export type Resource = (typeof RESOURCES)[number];

/**
 * Differences that two equal runs can have. /proc counts CPU time in steps of 10 ms per process, and V8 enlarges a
 * heap by tens of megabytes at a time. A smaller remainder is rounded up, because dividing by it would magnify noise.
 */
const NOISE: Cost = { cpu: 0.05, memory: 32e6 };
/** The fraction by which other programs on the machine can change the cost of the smallest run. */
const RELATIVE_NOISE = 0.2;

export interface Run extends Cost {
  readonly size: number;
}

export type Runs = readonly [smallest: Run, middle: Run, largest: Run];

export const sizesFor = (size: number): [number, number, number] => [Math.ceil(size / 10), size, 10 * size];

/** Returns the cost of one more item in the largest run. */
export function costPerItem([smallest, , largest]: Runs, resource: Resource): number {
  return Math.max(0, largest[resource] - smallest[resource]) / (largest.size - smallest.size);
}

/** Returns the factor by which the cost, without its fixed part, grows from the middle run to the largest run. */
export function growthOf(runs: Runs, resource: Resource): number {
  const [smallest, middle, largest] = runs;
  const noise = NOISE[resource] + RELATIVE_NOISE * smallest[resource];
  const perItem = Math.max(noise, middle[resource] - smallest[resource]) / (middle.size - smallest.size);
  return (costPerItem(runs, resource) * largest.size) / (perItem * middle.size);
}
