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

/** Installs the client from `root` into the project in `cwd`, and returns the command that runs a suite. */
type Prepare = (suite: string, root: string, cwd: string) => Promise<readonly [string, ...string[]]>;

const PREPARE: Readonly<Record<Language, Prepare>> = {
  python: async (suite) => [resolve('.cache/python/bin/python'), '-m', 'pytest', '-q', `test_${suite}.py`],
  go: async (suite, root, cwd) => {
    await run('go', ['mod', 'init', 'suites'], { cwd });
    await run('go', ['mod', 'edit', `-replace=github.com/peerster/peerster/clients/go=${root}/clients/go`], { cwd });
    const adapter = root === BASELINE_ROOT ? 'baseline_test.go' : 'current_test.go';
    await run('go', ['test', '-mod=mod', '-c', '-o', 'suite.test', `${suite}_test.go`, adapter], { cwd });
    return ['./suite.test'];
  },
  typescript: async (suite, root, cwd) => {
    mkdirSync(`${cwd}/node_modules`);
    symlinkSync(root, `${cwd}/node_modules/peerster`);
    symlinkSync(`${root}/node_modules/vitest`, `${cwd}/node_modules/vitest`);
    return [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', `${suite}.test.mjs`];
  },
};

/** Returns the elapsed time of a suite, including the start of the test runner but not compilation. */
function runSuite(suite: string, language: Language, root: string): Promise<Metrics> {
  return withDirectory(async (cwd) => {
    cpSync('bench/suites', cwd, { recursive: true });
    const [program, ...args] = await PREPARE[language](suite, root, cwd);
    const env = {
      ...process.env,
      PEERSTER_PROGRAM: `${root}/dist/peerster.cjs`,
      PYTHONPATH: `${root}/clients/python/src`,
    };
    const start = performance.now();
    await run(program, args, { cwd, env });
    return { seconds: (performance.now() - start) / 1_000 };
  });
}

/** Returns the jobs `LANGUAGE` and `LANGUAGE-baseline` for each language. */
export function suiteJobs(suite: string): Job[] {
  return (Object.keys(LANGUAGES) as Language[]).flatMap((language): Job[] => [
    { name: language, toleratesDrops: true, run: () => runSuite(suite, language, resolve('.')) },
    {
      name: `${language}-baseline`,
      toleratesDrops: true,
      checkPrerequisites: buildBaseline,
      run: () => runSuite(suite, language, BASELINE_ROOT),
    },
  ]);
}
