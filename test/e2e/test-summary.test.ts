// Tests how scripts/check reports skipped, flaky and failed tests.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { requires } from '../support/requires.js';
import { directoryForEachTest } from '../support/test-directory.js';

let directory: string;
directoryForEachTest((path) => void (directory = path));

function writeFiles(files: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
}

/** Runs a module in the temporary directory and returns its exit status and output lines. */
function runScript(source: string, env: NodeJS.ProcessEnv) {
  const { stdout, stderr, status } = spawnSync(process.execPath, ['--input-type=module', '--eval', source], {
    cwd: directory,
    encoding: 'utf8',
    env,
  });
  const lines = stdout.trimEnd().split('\n');
  expect(lines.at(-1), stderr).toMatch(/^\d+ passed/);
  return { status, lines, labeled: (label: string) => lines.filter((line) => line.startsWith(`${label} `)) };
}

/** Runs test files with this repository's Vitest configuration, on a machine that has no tool other than Node.js. */
function runVitest(files: Readonly<Record<string, string>>, env: NodeJS.ProcessEnv = {}) {
  const header = "import { describe, expect, test } from 'vitest';\n";
  writeFiles(Object.fromEntries(Object.entries(files).map(([path, text]) => [path, header + text])));
  cpSync(`${ROOT}vitest.config.ts`, join(directory, 'vitest.config.ts'));
  for (const path of ['node_modules', 'package.json', 'scripts', 'test/mutants/apply.mjs', 'test/support']) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    symlinkSync(ROOT + path, join(directory, path));
  }
  mkdirSync(join(directory, 'bin'));
  symlinkSync(process.execPath, join(directory, 'bin/node'));
  const script = `
    import { printSummary } from './scripts/check/outcomes.mjs';
    import { initDefaultSeed } from './scripts/check/retry.mjs';
    import { runTests } from './scripts/check/vitest.mjs';
    initDefaultSeed();
    process.exitCode = printSummary(await runTests(['unit', 'e2e'])).status;`;
  return runScript(script, { PATH: join(directory, 'bin'), NO_COLOR: '1', PEERSTER_BUILT: '1', ...env });
}

/** The source of a test that fails on its first `failures` attempts, with the default seed as its error message. */
const failingTest = (failures: number) => `
  let attempts = 0;
  test('sample', () => {
    if (++attempts <= ${failures}) throw new Error('seed ' + process.env.PEERSTER_DEFAULT_SEED);
  });`;
/**
 * Builds a module tag at run time. Vitest recognizes tags anywhere in a file, so a literal tag would apply to this test
 * file.
 */
const moduleTag = (name: string) => `// @module-tag ${name}\n`;

test('a real-time test that passes on its retry is listed as flaky and does not fail the run', () => {
  const { status, lines, labeled } = runVitest({
    'test/e2e/a.test.ts': `${failingTest(1)} test.fails('expected failure', () => expect(1).toBe(2));`,
    'test/b.test.ts': moduleTag('real-time') + failingTest(1),
  });
  const [, seed] = /PEERSTER_DEFAULT_SEED=(\d+)/.exec(lines[0] ?? '') ?? [];
  expect(labeled('FLAKY').toSorted()).toEqual([
    `FLAKY test/b.test.ts > sample: Error: seed ${seed}`,
    `FLAKY test/e2e/a.test.ts > sample: Error: seed ${seed}`,
  ]);
  expect(lines.slice(-2)).toEqual([expect.stringContaining(`PEERSTER_DEFAULT_SEED=${seed}`), '3 passed, 0 failed']);
  expect(status).toBe(0);
});

test('a failed deterministic test is never retried, and a failed real-time test is retried only once', () => {
  const { status, lines } = runVitest({
    'test/deterministic.test.ts': failingTest(1),
    'test/e2e/virtual.test.ts': moduleTag('virtual-time') + failingTest(1),
    'test/e2e/broken.test.ts': failingTest(2),
  });
  expect([lines.at(-1), status]).toEqual(['0 passed, 3 failed', 1]);
});

const NEEDS_TOOLS = {
  'test/tools.test.ts': `
    import { requires } from './support/requires.js';
    describe('suite', requires('go'), () => { test('a', () => {}); test('b', () => {}); });
    test('c', requires('go', 'cargo'), () => {});
    test('d', () => {});`,
};

test('skipped tests are reported in one line per missing tool', () => {
  const { status, lines, labeled } = runVitest(NEEDS_TOOLS);
  expect(labeled('SKIP')).toEqual([
    'SKIP  3 tests: Go is not available. Install it with: sudo apt-get install golang-go',
    'SKIP  1 test: Cargo is not available. Install it with: sudo apt-get install cargo',
  ]);
  expect([lines.at(-1), status]).toEqual(['1 passed, 0 failed, 3 skipped', 0]);
});

test('skipped tests count as failures if CI is set', () => {
  const { status, lines } = runVitest(NEEDS_TOOLS, { CI: '1' });
  expect([lines.at(-1), status]).toEqual(['1 passed, 3 failed', 1]);
});

test("a client library's test suite is skipped if the toolchain for its language is not installed", () => {
  const { stdout, status } = spawnSync(process.execPath, ['scripts/clients/main.mjs', 'test', 'python', 'go'], {
    cwd: ROOT,
    encoding: 'utf8',
    env: { PATH: '/nowhere' },
  });
  expect(stdout).toMatch(/^SKIP {2}1 test: Python .*\nSKIP {2}1 test: Go .*\n0 passed, 0 failed, 2 skipped\n$/m);
  expect(status).toBe(0);
});

/** Go tests that accept and log a seed in the same way as the peerstertest package. */
const GO_TESTS = `package sample
import ("flag"; "os"; "testing")
var seed = flag.Int("peerster.seed", 0, "")
func isFirstAttempt(t *testing.T) bool { return os.Mkdir(t.Name(), 0o755) == nil }
func TestFlaky(t *testing.T) { if isFirstAttempt(t) { t.Fatal("too slow") } }
func TestSeedDependent(t *testing.T) { if isFirstAttempt(t) || *seed == 33 { t.Fatal("-peerster.seed=33") } }
`;

test('a Go test is retried with the seed of its first attempt', requires('go'), () => {
  writeFiles({ 'go.mod': 'module sample\n', 'sample_test.go': GO_TESTS });
  const script = `
    import { printSummary } from '${ROOT}scripts/check/outcomes.mjs';
    import { testGoModule } from '${ROOT}scripts/clients/go.mjs';
    printSummary(await testGoModule('.', ['-vet=off']));`;
  const { lines, labeled } = runScript(script, process.env);
  expect(labeled('FLAKY')).toEqual([expect.stringContaining('TestFlaky')]);
  expect(labeled('FAIL')).toEqual([expect.stringContaining('TestSeedDependent')]);
  expect(lines.at(-1)).toBe('1 passed, 1 failed');
});

test('a flaky Go test does not hide a package that fails to build, panics or exits', requires('go'), () => {
  const goFile = (body: string) => `package sample
    import ("os"; "testing")
    func isFirstAttempt(t *testing.T) bool { return os.Mkdir(t.Name(), 0o755) == nil }
    ${body}`;
  const flaky = 'func TestFlaky(t *testing.T) { if isFirstAttempt(t) { t.Fatal("too slow") } }';
  writeFiles({
    'go.mod': 'module sample\n',
    'broken/a_test.go': goFile('func TestBroken(t *testing.T) { missing() }'),
    'exits/a_test.go': goFile(`${flaky}\nfunc TestExit(t *testing.T) { os.Exit(1) }`),
    'panics/a_test.go': goFile(`
      func TestPanic(t *testing.T) { if isFirstAttempt(t) { panic("once") } }
      func TestNeverReached(t *testing.T) { t.Fatal("broken") }`),
  });
  const script = `
    import { printSummary } from '${ROOT}scripts/check/outcomes.mjs';
    import { testGoModule } from '${ROOT}scripts/clients/go.mjs';
    process.exitCode = printSummary(await testGoModule('.', ['-vet=off'])).status;`;
  const { status, labeled } = runScript(script, process.env);
  expect(labeled('FAIL ').toSorted()).toEqual([
    'FAIL  go package sample/broken: build failed',
    'FAIL  go package sample/exits: exited during a test',
    expect.stringContaining('FAIL  go package sample/panics: panic: once'),
  ]);
  expect(status).toBe(1);
});

test('the run fails if the test runner fails during a retry, even if the retried test passes', () => {
  const script = `
    import { printSummary } from '${ROOT}scripts/check/outcomes.mjs';
    import { runWithRetry } from '${ROOT}scripts/check/retry.mjs';
    const retried = [{ name: 'sample', status: 'passed' }, { name: 'runner', status: 'failed' }];
    printSummary(await runWithRetry(async () => [{ name: 'sample', status: 'failed' }], async () => retried));`;
  expect(runScript(script, {}).lines.at(-1)).toBe('1 passed, 1 failed');
});

test('files that may be retried do not use fast-check, which would pick a new seed for the retry', () => {
  const { stdout } = spawnSync('grep', ['-rl', '--include=*.test.ts', "^import .* from 'fast-check'", 'test'], {
    cwd: ROOT,
    encoding: 'utf8',
  });
  const files = stdout.trimEnd().split('\n');
  const isRetried = (path: string) =>
    /^test\/(e2e|clients\/live)\//.test(path) || readFileSync(ROOT + path, 'utf8').includes(moduleTag('real-time'));
  expect(files.length).toBeGreaterThan(1);
  expect(files.filter(isRetried)).toEqual([]);
});
