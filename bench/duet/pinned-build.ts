// Builds the commit with which `make bench-check` compares the working tree.

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { PROGRAM_PATH } from '../harness/program.js';

const PIN_PATH = 'bench/duet/pinned-commit';

/**
 * Builds a commit with its own dependencies, unless `.cache` already has the result. Returns the path of the program.
 *
 * @param revision Any name of a commit. The default is the pinned commit.
 * @throws If the clone does not have the commit, or if the build fails.
 */
export function buildCommit(revision = readFileSync(PIN_PATH, 'utf8').trim()): string {
  const commit = git('rev-parse', '--verify', '--quiet', `${revision}^{commit}`);
  if (commit === '') throw new Error(`cannot find the commit ${revision}: ${explainMissingCommit()}`);
  const directory = `.cache/bench-builds/${commit}`;
  if (!existsSync(directory)) {
    console.error(`duet: building ${git('log', '-1', '--format=%h (%s)', commit)}`);
    // An interrupted build must not be mistaken for a finished one.
    const unfinished = `${directory}.tmp`;
    rmSync(unfinished, { recursive: true, force: true });
    mkdirSync(unfinished, { recursive: true });
    const script = 'git archive "$1" | tar -x -C "$2" && make -C "$2" build';
    // The error of a failed build includes its output.
    execFileSync('sh', ['-c', script, 'sh', commit, unfinished], { stdio: ['ignore', 'ignore', 'pipe'] });
    renameSync(unfinished, directory);
  }
  return `${directory}/${PROGRAM_PATH}`;
}

function explainMissingCommit(): string {
  const isShallow = git('rev-parse', '--is-shallow-repository');
  if (isShallow === '') return 'this directory is not a Git clone, or Git is not installed';
  return isShallow === 'true' ? 'this clone is shallow; run `git fetch --unshallow`' : `check --base and ${PIN_PATH}`;
}

/** Returns the output of a Git command, or an empty string if the command fails. */
function git(...args: string[]): string {
  const { status, stdout } = spawnSync('git', args, { encoding: 'utf8' });
  return status === 0 ? stdout.trim() : '';
}
