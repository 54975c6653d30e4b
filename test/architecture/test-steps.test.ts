// Tests scripts/check/run-steps.mjs, which runs the steps of `make test` and CI.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { newDirectory } from '../support/test-directory.js';
import { ROOT } from './sources.js';

const MAKEFILE = `
good: ; @echo $(WORD)
bad: ; @echo ' ✓ adds'; echo '⎯ Failed Tests'; echo ' ✓ quoted in a diff' >&2; exit 1
interrupt: ; @echo unfinished; kill -INT 0
`;

/** Runs the script in its own process group, so that a step can signal the group as Ctrl-C does. */
async function runSteps(...steps: readonly string[]) {
  const cwd = newDirectory();
  writeFileSync(join(cwd, 'Makefile'), MAKEFILE);
  const argv = [join(ROOT, 'scripts/check/run-steps.mjs'), '.', ...steps];
  const env = { PATH: process.env['PATH'], MAKEFLAGS: 'i -- WORD=noise' }; // As under `make -i WORD=noise`.
  const child = spawn(process.execPath, argv, { cwd, env, detached: true });
  const [stdout] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  return { cwd, stdout, status: child.exitCode, passed: readdirSync(cwd).filter((file) => file.endsWith('.passed')) };
}

describe('the step runner', () => {
  test('the runner continues after a failure, prints only the failure and keeps the full logs', async () => {
    const { cwd, stdout, ...result } = await runSteps('bad', 'good');
    expect(result).toEqual({ status: 0, passed: ['good.passed'] });
    expect(stdout).toMatch(/\[1\/2] +make bad +\d+ s {2}FAILED\n\n⎯ Failed Tests\n ✓ quoted in a diff\n/);
    expect(stdout).toMatch(/\[2\/2] +make good +\d+ s {2}ok\n$/);
    expect(readFileSync(join(cwd, 'good.log'), 'utf8')).toBe('noise\n');
    expect(readFileSync(join(cwd, 'bad.log'), 'utf8')).toContain('✓ adds');
  });

  test('the runner stops on Ctrl-C and prints the output of the interrupted step', async () => {
    const result = await runSteps('interrupt', 'good');
    expect(result).toMatchObject({ status: 130, passed: [] });
    expect(result.stdout).toContain('interrupted\n\nunfinished');
  });
});
