// `unit` is quick and alone in its process, `networks` opens sockets and whole networks in its process, `simulation` runs the core over many seeds and
// against hostile peers; `in-process`, which `make test` runs, is these three together. `e2e` starts the built program as real processes, `web` opens
// its page in a browser, and `clients` starts it beside the tests of the clients in other languages.
import { defineConfig } from 'vitest/config';
import { createMutantPlugin } from './test/mutants/apply.mjs';

/** The fault that scripts/verify/mutants/main.mjs wants planted. */
const mutant = process.env['PEERSTER_MUTANT'];

/**
 * Retries for real-time tests: the `e2e`, `web` and `clients` projects, and files with `@module-tag real-time`. Only runs
 * started by scripts/check retry, because only their summary lists flaky tests.
 */
const REAL_TIME_RETRIES = process.env['PEERSTER_OUTCOMES'] ? 1 : 0;

// Networks that tests create without a seed use this seed, so a failure is reproducible and a retry repeats the same
// run. `make test` draws a new value for each run and prints it.
process.env['PEERSTER_DEFAULT_SEED'] ||= '1';

/** All that runs in workers of vitest alone. */
const IN_PROCESS = ['test/**/*.test.ts'];
/** Whole networks under many conditions: they repeat what smaller tests show, and take minutes. `make verify CHECK=extended` has them. */
const STATISTICAL = ['example-strategies', 'go-nodes', 'idle', 'no-false-violations', 'tree-faults', 'unicast'].map(
  (name) => `test/simulation/**/${name}.test.ts`,
);
const WITH_PROGRAMS = ['test/e2e/**', 'test/clients/live/**'];
/** Tests of sockets, certificates and disks, and of whole networks, emulated and on sockets: most of the time of all that need no other process. */
const NETWORKS = [
  'test/node/**/*.test.ts',
  'test/api/**/*.test.ts',
  'test/testbed/{deploy,engines,external,recording,runner,server,strategies}/**/*.test.ts',
  'test/coursework/{grader,reference-node}/**/*.test.ts',
  'test/cli/network-*.test.ts',
  'test/web/lessons/**/*.test.ts',
  'test/clients/transcript.test.ts',
];
/** Tests of the web page share a browser. */
const WEB = 'test/e2e/web/**/*.test.ts';

/** The same workers for all of these load and compile the sources once. Only there where it is asked for: else each test would run twice. */
const TOGETHER = {
  extends: true as const,
  test: {
    name: 'in-process',
    isolate: false,
    include: IN_PROCESS,
    exclude: [...WITH_PROGRAMS, ...STATISTICAL],
    testTimeout: 600_000,
    // Many wait for sockets and disks.
    maxWorkers: 3,
  },
};

export default defineConfig({
  plugins: mutant === undefined ? [] : [createMutantPlugin(mutant)],
  test: {
    // A test that hangs must say so before a person gives up; nothing here asserts how long something takes.
    testTimeout: 60_000,
    hookTimeout: 60_000,
    // A condition is awaited nearly as long as its test may take. Vitest's own second is over before a busy machine has started a program.
    expect: { poll: { timeout: 50_000 } },
    // Sources are compiled once for all projects and runs.
    experimental: { fsModuleCache: true },
    // Left to itself it keeps one core free: half of a machine with two.
    maxWorkers: '100%',
    tags: [
      { name: 'real-time', description: 'Depends on the wall clock or on other processes.', retry: REAL_TIME_RETRIES },
      { name: 'virtual-time', description: 'Deterministic, although its project runs in real time.', retry: 0 },
    ],
    coverage: {
      include: ['src/**/*.{ts,tsx}', 'clients/typescript/src/**/*.ts'],
      exclude: ['src/gen/**'],
      reporter: ['text-summary', 'html'],
      reportOnFailure: true,
    },
    projects: [
      {
        extends: true,
        test: {
          name: 'unit',
          // A worker keeps what it has loaded from one file of tests to the next: half the time of them all. No test mocks a module.
          isolate: false,
          include: IN_PROCESS,
          exclude: [...NETWORKS, 'test/simulation/**', ...WITH_PROGRAMS],
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: { name: 'networks', isolate: false, include: NETWORKS, sequence: { groupOrder: 0 } },
      },
      {
        extends: true,
        test: {
          name: 'simulation',
          isolate: false,
          include: ['test/simulation/**/*.test.ts'],
          // They run behind everything else, and a busy machine makes seconds minutes.
          testTimeout: 600_000,
          sequence: { groupOrder: 1 },
        },
      },
      ...(process.argv.includes(TOGETHER.test.name) ? [TOGETHER] : []),
      {
        extends: true,
        test: {
          name: 'e2e',
          isolate: false,
          include: ['test/e2e/**/*.test.ts'],
          exclude: [WEB],
          globalSetup: ['test/support/build.ts'],
          testTimeout: 120_000,
          retry: REAL_TIME_RETRIES,
          maxWorkers: 3,
          // Those that are played at once wait for others' timeouts most of the time.
          maxConcurrency: 10,
          sequence: { groupOrder: 2 },
        },
      },
      {
        extends: true,
        test: {
          name: 'web',
          // A worker has one browser and one server for all its files. An open page takes processor time while it waits: one at a time.
          isolate: false,
          include: [WEB],
          globalSetup: ['test/support/build.ts'],
          testTimeout: 120_000,
          retry: REAL_TIME_RETRIES,
          // To find something in a page costs it milliseconds: asked twenty times a second it would do little else.
          expect: { poll: { timeout: 50_000, interval: 400 } },
          maxWorkers: 1,
          sequence: { groupOrder: 3 },
        },
      },
      {
        extends: true,
        test: {
          name: 'clients',
          isolate: false,
          include: ['test/clients/live/**/*.test.ts'],
          globalSetup: ['test/support/build.ts'],
          testTimeout: 120_000,
          retry: REAL_TIME_RETRIES,
          sequence: { groupOrder: 4 },
        },
      },
    ],
  },
});
