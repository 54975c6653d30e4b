// Tests that the shell examples give up if a node does not start.
import { spawnSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { codeBlocksIn } from '../support/code-blocks.js';

const LINES = ['sh', 'bash', 'console'].flatMap(codeBlocksIn).flatMap(({ text }) => text.split('\n'));
const RETRY_DEFINITIONS = new Set(LINES.filter((line) => line.startsWith('retry()')));
const SHELLS = ['sh', 'bash', 'zsh'].filter((shell) => spawnSync(shell, ['-c', ':']).status === 0);

test('shell examples wait with the same retry function instead of an unbounded loop', () => {
  expect(LINES.filter((line) => /(^|[;&|({$]|\bdo) *(until|while) (?!read )/.test(line))).toEqual([]);
  expect(RETRY_DEFINITIONS.size).toBe(1);
});

describe.each(SHELLS)('retry in %s', (shell) => {
  /** Retries a command that fails the given number of times, without the delays. */
  function runRetry(failures: number) {
    const script = `${[...RETRY_DEFINITIONS].join('\n')}
      sleep() { :; }
      calls=0
      probe() { [ $((calls += 1)) -gt ${failures} ] && echo "$1" || { echo refused >&2; return 7; }; }
      retry probe 'is ready'
      echo "status $?"`;
    return spawnSync(shell, ['-c', script], { encoding: 'utf8', timeout: 30_000 });
  }

  test('retry stops at the first success and hides the earlier errors', () => {
    expect(runRetry(3)).toMatchObject({ stdout: 'is ready\nstatus 0\n', stderr: '' });
  });

  test('retry gives up with the last error and leaves the shell running', () => {
    expect(runRetry(1_000)).toMatchObject({ stdout: 'status 7\n', stderr: 'refused\n' });
  });
});
