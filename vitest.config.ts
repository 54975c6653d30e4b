// The Vitest projects:
//
// - `unit`: fast tests that need no sockets or other processes.
// - `networks`: tests that open sockets or run whole networks in the test process.
// - `simulation`: tests that run the protocol with many seeds or against hostile peers.
// - `in-process`: the three projects above in shared workers. `make test` uses this project.
// - `e2e`: tests that start the built program.
// - `web`: tests that open the web UI in a browser.
// - `clients`: tests that call the built program with the TypeScript client.
import { defineConfig } from 'vitest/config';
import { createMutantPlugin } from './test/mutants/apply.mjs';

/** Name of the mutant to apply, set by scripts/verify/mutants.mjs. */
const mutant = process.env['PEERSTER_MUTANT'];

/**
 * Retries for real-time tests: the `e2e`, `web` and `clients` projects, and files with `@module-tag real-time`.
 * Only runs started through scripts/check retry, because only their summary lists flaky tests.
 */
const REAL_TIME_RETRIES = process.env['PEERSTER_OUTCOMES'] ? 1 : 0;

// Networks that tests create without a seed use this seed, so a failure is reproducible and a retry repeats the same
// run. `make test` draws a new value for each run and prints it.
process.env['PEERSTER_DEFAULT_SEED'] ||= '1';

/** Matches all test files. Projects exclude the files that they do not run. */
const ALL_TESTS = ['test/**/*.test.ts'];
const SUBPROCESS_TESTS = ['test/e2e/**', 'test/clients/live/**'];
/** Slower in-process tests, which use sockets, certificates, disks or whole networks. */
const NETWORK_TESTS = [
  'test/node/**/*.test.ts',
  'test/api/**/*.test.ts',
  'test/testbed/{deploy,engines,external,recording,runner,server,strategies}/**/*.test.ts',
  'test/coursework/{grader,reference-node}/**/*.test.ts',
  'test/cli/network-*.test.ts',
  'test/web/lessons/**/*.test.ts',
  'test/clients/transcript.test.ts',
];
/** Tests of the web UI, which share one browser. */
const WEB_TESTS = 'test/e2e/web/**/*.test.ts';

/**
 * Runs `unit`, `networks` and `simulation` in shared workers, so that the sources are loaded only once. The project is
 * defined only if it is named on the command line, because each test would otherwise run twice.
 */
const IN_PROCESS_PROJECT = {
  extends: true as const,
  test: {
    name: 'in-process',
    isolate: false,
    include: ALL_TESTS,
    exclude: SUBPROCESS_TESTS,
    testTimeout: 600_000,
    // One more worker than a small machine has cores, because many tests wait for sockets and disks.
    maxWorkers: 3,
  },
};

export default defineConfig({
  plugins: mutant === undefined ? [] : [createMutantPlugin(mutant)],
  test: {
    // These timeouts only detect hangs. They are not performance assertions.
    testTimeout: 60_000,
    hookTimeout: 60_000,
    // Poll for almost the whole test timeout. The default of one second is too short to start a program under load.
    expect: { poll: { timeout: 50_000 } },
    // Cache the transformed sources across projects and runs.
    experimental: { fsModuleCache: true },
    // By default, Vitest leaves one core idle, which is half of a two-core machine.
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
          // Sharing loaded modules between test files halves the run time. This is safe because no test mocks a module.
          isolate: false,
          include: ALL_TESTS,
          exclude: [...NETWORK_TESTS, 'test/simulation/**', ...SUBPROCESS_TESTS],
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: { name: 'networks', isolate: false, include: NETWORK_TESTS, sequence: { groupOrder: 0 } },
      },
      {
        extends: true,
        test: {
          name: 'simulation',
          isolate: false,
          include: ['test/simulation/**/*.test.ts'],
          // Simulations run at low CPU priority, so they can take minutes on a busy machine.
          testTimeout: 600_000,
          sequence: { groupOrder: 1 },
        },
      },
      ...(process.argv.includes(IN_PROCESS_PROJECT.test.name) ? [IN_PROCESS_PROJECT] : []),
      {
        extends: true,
        test: {
          name: 'e2e',
          isolate: false,
          include: ['test/e2e/**/*.test.ts'],
          exclude: [WEB_TESTS],
          globalSetup: ['test/support/build.ts'],
          testTimeout: 120_000,
          retry: REAL_TIME_RETRIES,
          maxWorkers: 3,
          // Concurrent tests spend most of their time waiting for protocol timeouts.
          maxConcurrency: 10,
          sequence: { groupOrder: 2 },
        },
      },
      {
        extends: true,
        test: {
          name: 'web',
          // The files share one browser and one server. They run one at a time because an open page uses CPU time.
          isolate: false,
          include: [WEB_TESTS],
          globalSetup: ['test/support/build.ts'],
          testTimeout: 120_000,
          retry: REAL_TIME_RETRIES,
          // Each query of a page takes milliseconds, so the default interval of 50 ms would slow the page down.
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
          globalSetup: ['test/support/build.ts', 'test/clients/live/setup.ts'],
          testTimeout: 120_000,
          retry: REAL_TIME_RETRIES,
          sequence: { groupOrder: 4 },
        },
      },
    ],
  },
});
