import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Script } from 'node:vm';
import type { main } from '../main.js';

/** Put in by scripts/build/main.mjs: names the code cache of this very program. V8 itself compares no more than lengths. */
declare const PEERSTER_PROGRAM_ID: string;

/**
 * The program behind the launcher. This file ends with it as a comment, which V8 skips. The code cache beside the file, made when it was built,
 * avoids parsing it here too. docs/decisions/start-up.md has the reasons.
 * Without the cache, or under another version of Node, everything works, only slower.
 */
export function loadProgram(): { main: typeof main } {
  // V8 crashes on the cache of another version of Node that has the same V8.
  const cachedData = readCache(join(dirname(__filename), `peerster-${PEERSTER_PROGRAM_ID}-${process.version}.cache`));
  const script = new Script(readProgram(), {
    filename: 'peerster',
    ...(cachedData === undefined ? {} : { cachedData }),
  });
  const program = { exports: {} as { main: typeof main } };
  script.runInThisContext()(require, program, program.exports);
  return program.exports;
}

/** The text of a function of require, module and exports: what scripts/build/main.mjs has put into the last comment of this file. */
function readProgram(): string {
  const file = readFileSync(__filename, 'latin1'); // all of it is ASCII
  return file.slice(file.indexOf('\n/*') + '\n/*'.length, file.lastIndexOf('*/')).replaceAll('*\u0003/', '*/');
}

function readCache(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch {
    return undefined;
  }
}
