import { relative } from 'node:path';
import { expect } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { IS_THOROUGH } from './thorough.js';

/** 1 to `count`, or to what `make verify CHECK=simulation` asks for, or only $PEERSTER_SEED. */
export function seeds(count: number): readonly number[] {
  const wanted = process.env['PEERSTER_SEED'] ?? '';
  if (wanted !== '') return [Number(wanted)];
  return Array.from({ length: Number(process.env['PEERSTER_SEEDS'] || count) }, (_, index) => index + 1);
}

/** What to write where a random run fails: the command that repeats it. */
export function replay(seed: number): string {
  const file = relative(ROOT, expect.getState().testPath ?? '');
  return `replay with: ${IS_THOROUGH ? 'PEERSTER_THOROUGH=1 ' : ''}PEERSTER_SEED=${seed} node_modules/.bin/vitest run ${file}`;
}
