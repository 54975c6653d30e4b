import { spawnSync } from 'node:child_process';
import { copyFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../architecture/sources.js';

/** Vitest's global set-up for tests of the built program: builds it once before them. With PEERSTER_BUILT it has just been built, and others read it. */
export default function setup(): void {
  if (process.env['PEERSTER_BUILT']) return;
  const built = spawnSync(process.execPath, ['scripts/build/main.mjs'], { cwd: ROOT, encoding: 'utf8' });
  if (built.status !== 0) throw new Error(`the program cannot be built:\n${built.stdout}${built.stderr}`);
}

/** The program that the tests start. */
export const PROGRAM = `${ROOT}dist/peerster.cjs`;

/** Copies the files of the built program, except those that match `omit`, and returns the path of the new launcher. */
export function copyProgram(directory: string, omit?: RegExp): string {
  for (const file of readdirSync(`${ROOT}dist`)) {
    if (file.startsWith('peerster') && !omit?.test(file)) copyFileSync(`${ROOT}dist/${file}`, join(directory, file));
  }
  return join(directory, 'peerster.cjs');
}
