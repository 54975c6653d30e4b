import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { findBuiltProgram } from '../testbed/supervisor/built-program.js';

/** The path of the web page, which is built beside the program; empty where nothing is built, which the page's server says. */
export function findPage(): string {
  try {
    return join(dirname(findBuiltProgram()), 'page.html');
  } catch {
    return '';
  }
}

/** The address of the playground, which is built beside the program; undefined where it is not. */
export function findPlayground(): string | undefined {
  try {
    const path = join(dirname(findBuiltProgram()), 'playground.html');
    return existsSync(path) ? pathToFileURL(path).href : undefined;
  } catch {
    return undefined;
  }
}
