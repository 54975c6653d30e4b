// Runs the test suites in bench/suites as a user's project would, against this checkout or the baseline. The suites
// therefore use only the parts of the client libraries that both versions have.

import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { BASELINE_ROOT, buildBaseline } from './baseline.js';
import type { Job, Metrics } from './measurement.js';
import { withDirectory } from './process.js';

const run = promisify(execFile);

export const LANGUAGES = { python: 'Python', go: 'Go', typescript: 'TypeScript' };
type Language = keyof typeof LANGUAGES;

interface Suite {
  readonly name: string;
  /** Size of the workload, for a suite that reads it from `SUITE_COUNT`. */
  readonly count?: number;
  /** Replaces `count` for the baseline. */
  readonly baselineCount?: number;
  measure(run: FinishedRun): Metrics;
}

interface FinishedRun {
  readonly count: number;
  /** Elapsed time, including the start of the test runner but not compilation. */
  readonly seconds: number;
  /** Working directory of the test runner. */
  readonly cwd: string;
  /** Process ID of the test runner. */
  readonly pid: number;
}

/** Installs the client from `root` into the project in `cwd`, and returns the command that runs a suite. */
type Prepare = (suite: string, root: string, cwd: string) => Promise<readonly [string, ...string[]]>;

const PREPARE: Readonly<Record<Language, Prepare>> = {
  python: async (suite) => [resolve('.cache/python/bin/python'), '-m', 'pytest', '-q', `test_${suite}.py`],
  go: async (suite, root, cwd) => {
    await run('go', ['mod', 'init', 'suites'], { cwd });
    await run('go', ['mod', 'edit', `-replace=github.com/peerster/peerster/clients/go=${root}/clients/go`], { cwd });
    const adapter = root === BASELINE_ROOT ? 'baseline_test.go' : 'current_test.go';
    const files = [`${suite}_test.go`, 'helpers_test.go', adapter];
    await run('go', ['test', '-mod=mod', '-c', '-o', 'suite.test', ...files], { cwd });
    return ['./suite.test'];
  },
  typescript: async (suite, root, cwd) => {
    mkdirSync(`${cwd}/node_modules`);
    symlinkSync(root, `${cwd}/node_modules/peerster`);
    symlinkSync(`${root}/node_modules/vitest`, `${cwd}/node_modules/vitest`);
    return [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', `${suite}.test.mjs`];
  },
};

function runSuite(suite: Suite, language: Language, root: string, count = suite.count ?? 0): Promise<Metrics> {
  return withDirectory(async (cwd) => {
    cpSync('bench/suites', cwd, { recursive: true });
    const [program, ...args] = await PREPARE[language](suite.name, root, cwd);
    const env = {
      ...process.env,
      PEERSTER_PROGRAM: `${root}/dist/peerster.cjs`,
      PYTHONPATH: `${root}/clients/python/src`,
      SUITE_COUNT: String(count),
    };
    const start = performance.now();
    const runner = run(program, args, { cwd, env });
    await runner;
    return suite.measure({ count, seconds: (performance.now() - start) / 1_000, cwd, pid: runner.child.pid as number });
  });
}

/** Returns the jobs `LANGUAGE` and `LANGUAGE-baseline` for each language. */
export function suiteJobs(suite: Suite): Job[] {
  return (Object.keys(LANGUAGES) as Language[]).flatMap((language): Job[] => [
    { name: language, toleratesDrops: true, run: () => runSuite(suite, language, resolve('.')) },
    {
      name: `${language}-baseline`,
      toleratesDrops: true,
      checkPrerequisites: buildBaseline,
      run: () => runSuite(suite, language, BASELINE_ROOT, suite.baselineCount),
    },
  ]);
}
