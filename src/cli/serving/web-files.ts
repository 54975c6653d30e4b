import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { findBuiltProgram } from '../../testbed/supervisor/built-program.js';

/**
 * Returns the path of the web UI's HTML file, which is built next to the program. If the program has not been built,
 * returns an empty string, and the web server reports the problem.
 */
export function findWebUiFile(): string {
  try {
    return join(dirname(findBuiltProgram()), 'page.html');
  } catch {
    return '';
  }
}

/**
 * Returns the file URL of the playground, which is built next to the program, or undefined if it has not been built.
 */
export function findPlaygroundUrl(): string | undefined {
  try {
    const path = join(dirname(findBuiltProgram()), 'playground.html');
    return existsSync(path) ? pathToFileURL(path).href : undefined;
  } catch {
    return undefined;
  }
}
