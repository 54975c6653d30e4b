import { execFileSync } from 'node:child_process';
import { copyFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../architecture/sources.js';

/** Vitest global setup that builds the program, unless the build is up to date. */
export default function setup(): void {
  execFileSync('make', ['--silent', 'build'], { cwd: ROOT, stdio: 'inherit' });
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
