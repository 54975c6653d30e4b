// Tests a node's file storage under concurrent uploads, downloads, reads, deletions, cancellations and shutdowns.
//
// The workload runs in a child process, because a loop of promises that makes no progress blocks the event loop, and
// with it the test runner's timeout. The seed determines each client's operations. The disk and the sockets also affect
// their order, so a replay may need several attempts.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { replayHint, seeds } from '../../../support/seeds.js';
import { makeTestDirectory, newDirectory } from '../../../support/test-directory.js';

/**
 * Time without any progress after which the workload counts as hung. On a busy machine, the
 * workload can be starved of CPU time for long periods.
 */
const HANG_TIMEOUT_MS = 180_000;
/** Timeout of each test, which allows for a busy machine. */
const TEST_TIMEOUT_MS = 600_000;

const program = join(makeTestDirectory().path, 'workload.cjs');

beforeAll(async () => {
  const entryPoints = [fileURLToPath(new URL('interleaving-workload.ts', import.meta.url))];
  await build({ entryPoints, outfile: program, bundle: true, platform: 'node', logLevel: 'error' });
});

/** Runs the workload and returns its output, followed by a description of the failure if there is one. */
function runWorkload(...args: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    const child = execFile(process.execPath, [program, ...args], (error, stdout) => {
      clearTimeout(watchdog);
      const failure = child.killed ? 'the node hung or did not stop' : (error?.message ?? '');
      resolve(stdout.replaceAll('.', '') + failure);
    });
    const kill = (): void => void child.kill('SIGKILL');
    const watchdog = setTimeout(kill, HANG_TIMEOUT_MS);
    child.stdout?.on('data', () => watchdog.refresh());
    onTestFinished(kill);
  });
}

describe.each(['persistent', 'temporary'])('a node with a %s block store', { timeout: TEST_TIMEOUT_MS }, (mode) => {
  test.each(seeds(2))(
    'keeps its files intact under concurrent file operations, and stops (seed %i)',
    { tags: ['slow'] },
    async (seed) => {
      expect(await runWorkload(String(seed), newDirectory(), mode), replayHint(seed)).toBe('passed\n');
    },
  );
});
