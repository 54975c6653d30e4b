import { relative } from 'node:path';
import { expect } from 'vitest';
import { chooseDefaultSeed } from '../../src/testbed/runner/default-seed.js';
import { ROOT } from '../architecture/sources.js';

/**
 * Returns the seeds 1 to `count`. PEERSTER_SEED selects a single seed instead. PEERSTER_SEEDS=N selects N consecutive
 * seeds that start at PEERSTER_DEFAULT_SEED, which `make verify` draws at random.
 */
export function seeds(count: number): readonly number[] {
  const wanted = process.env['PEERSTER_SEED'] ?? '';
  if (wanted !== '') return [Number(wanted)];
  const requestedCount = process.env['PEERSTER_SEEDS'];
  const first = requestedCount ? chooseDefaultSeed() : 1;
  return Array.from({ length: Number(requestedCount || count) }, (_, index) => first + index);
}

/** Returns an assertion message with the command that reruns the current test file with the given seed. */
export function replayHint(seed: number): string {
  const file = relative(ROOT, expect.getState().testPath ?? '');
  return `replay with: PEERSTER_SEED=${seed} node_modules/.bin/vitest run ${file}`;
}
