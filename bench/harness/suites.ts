// Runs the test suites in bench/suites as a user's project would. The baseline of each suite is a floor: the same test
// runner makes empty gRPC calls to a server that does no work, without a Peerster client.

import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Job, Metrics } from './measurement.js';
import { withDirectory, withWorkers } from './process.js';

const run = promisify(execFile);

export const LANGUAGES = { python: 'Python', go: 'Go', typescript: 'TypeScript' };
export type Language = keyof typeof LANGUAGES;

interface Suite {
  readonly name: string;
  /** Size of the workload, for a suite that reads it from `SUITE_COUNT`. */
  readonly count?: number;
  /** Workload of the baseline: the suite's number of tests, and the number of responses that each test waits for. */
  readonly floor: { readonly tests: number; readonly callsPerTest: number };
  measure(run: FinishedRun): Metrics;
}

interface FinishedRun {
  /** Elapsed time, including the start of the test runner but not compilation. */
  readonly seconds: number;
  /** Working directory of the test runner. */
  readonly cwd: string;
  /** Process IDs of the test runner, and of the server if it is not a descendant of the test runner. */
  readonly pids: readonly number[];
}

type Command = readonly [string, ...string[]];

/** Installs the client from `root` into the project in `cwd`, and returns the command that runs a suite. */
type Prepare = (suite: string, root: string, cwd: string) => Promise<Command>;

const PREPARE: Readonly<Record<Language, Prepare>> = {
  python: async (suite) => [resolve('.cache/python/bin/python'), '-m', 'pytest', '-q', `test_${suite}.py`],
  go: async (suite, root, cwd) => {
    await run('go', ['mod', 'init', 'suites'], { cwd });
    await run('go', ['mod', 'edit', `-replace=github.com/peerster/peerster/clients/go=${root}/clients/go`], { cwd });
    await run('go', ['mod', 'tidy'], { cwd });
    await run('go', ['test', '-c', '-o', 'suite.test', `${suite}_test.go`, 'helpers_test.go'], { cwd });
    return ['./suite.test'];
  },
  typescript: async (suite, root, cwd) => {
    mkdirSync(`${cwd}/node_modules`);
    symlinkSync(root, `${cwd}/node_modules/peerster`);
    for (const name of ['vitest', '@grpc']) symlinkSync(resolve('node_modules', name), `${cwd}/node_modules/${name}`);
    return [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', `${suite}.test.mjs`];
  },
};

/**
 * Creates a project with the suites in the empty directory `cwd`. Returns the command that runs one suite, and the
 * environment variables that the command needs.
 *
 * @param root Absolute path of the built checkout whose client and program the project uses.
 */
export async function createProject(
  { name, count = 0 }: Pick<Suite, 'name' | 'count'>,
  language: Language,
  root: string,
  cwd: string,
): Promise<{ readonly command: Command; readonly variables: NodeJS.ProcessEnv }> {
  cpSync('bench/suites', cwd, { recursive: true });
  const variables = {
    PEERSTER_PROGRAM: `${root}/dist/peerster.cjs`,
    PYTHONPATH: `${root}/clients/python/src`,
    SUITE_COUNT: String(count),
  };
  return { command: await PREPARE[language](name, root, cwd), variables };
}

function runSuite(
  suite: Suite,
  language: Language,
  variables: NodeJS.ProcessEnv = {},
  serverPids: readonly number[] = [],
): Promise<Metrics> {
  return withDirectory(async (cwd) => {
    const project = await createProject(suite, language, resolve('.'), cwd);
    const [program, ...args] = project.command;
    const start = performance.now();
    const runner = run(program, args, { cwd, env: { ...process.env, ...project.variables, ...variables } });
    await runner;
    const seconds = (performance.now() - start) / 1_000;
    return suite.measure({ seconds, cwd, pids: [runner.child.pid as number, ...serverPids] });
  });
}

function runFloor(suite: Suite, language: Language): Promise<Metrics> {
  return withWorkers(async (start) => {
    const server = start('serve');
    const { address } = await server.call<{ address: string }>('bare');
    const variables = {
      FLOOR_ADDRESS: address,
      FLOOR_TESTS: String(suite.floor.tests),
      FLOOR_CALLS: String(suite.floor.callsPerTest),
      // The client's pytest plugin is installed in the virtual environment.
      PYTEST_DISABLE_PLUGIN_AUTOLOAD: '1',
    };
    return runSuite({ ...suite, name: 'floor' }, language, variables, [server.pid]);
  });
}

/** Returns the jobs `LANGUAGE` and `LANGUAGE-baseline` for each language. */
export function suiteJobs(suite: Suite): Job[] {
  return (Object.keys(LANGUAGES) as Language[]).flatMap((language): Job[] => [
    { name: language, toleratesDrops: true, run: () => runSuite(suite, language) },
    { name: `${language}-baseline`, toleratesDrops: true, run: () => runFloor(suite, language) },
  ]);
}
