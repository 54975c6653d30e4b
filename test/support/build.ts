import { spawnSync } from 'node:child_process';
import { copyFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../architecture/sources.js';

/**
 * Vitest global setup that builds the program once before the tests that need it. Skips the build if PEERSTER_BUILT is
 * set, because the program is then up to date and other processes may be reading it.
 */
export default function setup(): void {
  if (process.env['PEERSTER_BUILT']) return;
  const built = spawnSync(process.execPath, ['scripts/build/main.mjs'], { cwd: ROOT, encoding: 'utf8' });
  if (built.status !== 0) throw new Error(`cannot build the program:\n${built.stdout}${built.stderr}`);
}

/** Path of the built `peerster` program. */
export const PROGRAM = `${ROOT}dist/peerster.cjs`;

/** Copies the files of the built program, except those that match `omit`, and returns the path of the new launcher. */
export function copyProgram(directory: string, omit?: RegExp): string {
  for (const file of readdirSync(`${ROOT}dist`)) {
    if (file.startsWith('peerster') && !omit?.test(file)) copyFileSync(`${ROOT}dist/${file}`, join(directory, file));
  }
  return join(directory, 'peerster.cjs');
}
