import { relative } from 'node:path';
import { expect } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { IS_THOROUGH } from './thorough.js';

/** Returns the seeds 1 to `count`. PEERSTER_SEEDS overrides the count, and PEERSTER_SEED selects a single seed. */
export function seeds(count: number): readonly number[] {
  const wanted = process.env['PEERSTER_SEED'] ?? '';
  if (wanted !== '') return [Number(wanted)];
  return Array.from({ length: Number(process.env['PEERSTER_SEEDS'] || count) }, (_, index) => index + 1);
}

/** Returns an assertion message with the command that reruns the current test file with the given seed. */
export function replayHint(seed: number): string {
  const file = relative(ROOT, expect.getState().testPath ?? '');
  return `replay with: ${IS_THOROUGH ? 'PEERSTER_THOROUGH=1 ' : ''}PEERSTER_SEED=${seed} node_modules/.bin/vitest run ${file}`;
}
