// Runs the suites in test/fixtures/vitest-suite with the built package, in a project outside the repository.
import { exec } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { newDirectory } from '../../support/test-directory.js';

/** A node_modules directory with Peerster and another version of Vitest, from `make verify CHECK=version-ranges`. */
const INSTALLED = process.env['INSTALLED_MODULES'];
const MODULES = INSTALLED ?? join(ROOT, 'node_modules');

function createProject() {
  const [cwd, temporary] = [newDirectory(), newDirectory()];
  cpSync(join(ROOT, 'test/fixtures/vitest-suite'), cwd, { recursive: true });
  mkdirSync(join(cwd, 'node_modules'));
  symlinkSync(INSTALLED ? join(INSTALLED, 'peerster') : ROOT, join(cwd, 'node_modules/peerster'));
  for (const name of ['.bin', 'vitest']) symlinkSync(join(MODULES, name), join(cwd, 'node_modules', name));
  const config = { resolve: { preserveSymlinks: true }, test: { testTimeout: 60_000, reporters: ['verbose'] } };
  writeFileSync(join(cwd, 'vitest.config.mjs'), `export default ${JSON.stringify(config)};`);
  const env = { ...process.env, NO_COLOR: '1', TMPDIR: temporary, PEERSTER_DEFAULT_SEED: '10' };
  const run = (command: string) =>
    new Promise<string>(
      (resolve) =>
        void exec(command, { cwd, env }, (error, stdout, stderr) =>
          resolve(`${stdout}${stderr}exit status ${error?.code ?? 0}`),
        ),
    );
  return { cwd, temporary, run };
}

function isRunning(pid: string): boolean {
  try {
    return process.kill(Number(pid), 0);
  } catch {
    return false;
  }
}

test('tests that share a server are isolated and leave no process or directory behind', async () => {
  const { cwd, temporary, run } = createProject();
  expect(await run('npx vitest run isolation')).toContain('exit status 0');
  const pids = readFileSync(join(cwd, 'pids'), 'utf8').trim().split('\n');
  await expect.poll(() => pids.filter(isRunning)).toEqual([]);
  expect(readdirSync(temporary).filter((name) => /^(peerster-(?!.*cache)|_)/.test(name))).toEqual([]);
});

test.for(['npx vitest run fake-timers --pool=threads', 'FAKE_BEFORE_IMPORT=1 npx vitest run fake-timers'])(
  'fake timers do not affect the client: %s',
  async (command) => {
    expect(await createProject().run(command)).toContain('exit status 0');
  },
);

test('a test fails if and only if a node exits unasked or violates the protocol', async () => {
  const program = join(ROOT, 'test/fixtures/stdio-node/node.mjs');
  const output = await createProject().run(`PROGRAM='${program}' npx vitest run node-failures`);
  expect(output).toContain('Tests  15 failed | 10 passed (25)');
  expect(output).not.toMatch(/× .* > passes|✓ .* > fails/);
  expect(output).toMatch(/Error: at 0.000 s, n2 crashed: .*the planted bug.*call expectExit\(\).*to replay this run/s);
  expect(output).toContain('node "alice" has exited with signal SIGKILL');
  expect(output).toMatch(/protocol violation \w+: n1 /);
  expect(output).toContain('the network server has exited with signal SIGKILL');
});

test('each run gets a new seed, and the printed command replays only the failed run', async () => {
  const { run } = createProject();
  const output = await run('PEERSTER_TEST_RUNS=3 PEERSTER_TEST_ENGINE=local npx vitest run runs');
  expect(output).toContain('1 failed | 6 passed (7)');
  const replay = await run(`export PEERSTER_TEST_RUNS=3; ${/to replay this run: (.*)/.exec(output)?.[1]}`);
  expect(replay).toContain('1 failed | 2 skipped (3)');
  expect(replay).toContain("{ engine: 'local', seed: 11 }");
});

test.for(['forks', 'threads'])('the printed command selects the same configuration and test with %s', async (pool) => {
  const { cwd, run } = createProject();
  const config = { resolve: { preserveSymlinks: true }, test: { include: ['*.check.mjs'], pool } };
  writeFileSync(join(cwd, 'checks.config.mjs'), `export default ${JSON.stringify(config)};`);
  const suite = `
    import { test } from 'peerster/vitest';
    import { describe } from 'vitest';
    test('passes', () => {});
    describe('a > b', () => describe('ring (5)', () => {
      test("it's $(odd) [run 2]", { timeout: 60_000 }, async ({ startNetwork }) => {
        await startNetwork();
        process.chdir('..'); // This also fails in a thread.
        throw new Error('broken');
      });
    }));`;
  writeFileSync(join(cwd, 'odd.check.mjs'), suite);
  const output = await run('npx vitest run -c checks.config.mjs');
  const command = `${/to replay this run: (.*)/.exec(output)?.[1]}`;
  expect(await run(command)).toContain('1 failed | 1 skipped (2)');
});

test('a failed test writes its trace, and a replay that differs prints a notice and passes', async () => {
  const { run } = createProject();
  const output = await run('TEXT=a FAIL=1 npx vitest run replay');
  expect(readFileSync(`${/^trace: (.*)/m.exec(output)?.[1]}`, 'utf8')).toContain('hello');
  expect(readFileSync(`${/^diagram: (.*)/m.exec(output)?.[1]}`, 'utf8')).toContain('>Error: deliberate failure</text>');
  expect(output).not.toContain('to shrink this run');
  const command = /to replay this run: (.*)/.exec(output)?.[1];
  expect(await run(`TEXT=a ${command}`)).toContain('peerster: sends a message: this replay passed');
  expect(await run(`TEXT=b ${command}`)).toMatch(/peerster: sends a message: this replay differs.*exit status 0$/s);
});

test('a report says that the replay may pass if real time can decide it', async () => {
  const output = await createProject().run('npx vitest run real-time');
  const caveats = output.matchAll(/to replay this run: .*uses (\w+).*\n\nthis replay may pass/g);
  expect(output).toContain('3 failed (3)');
  expect(new Set(Array.from(caveats, ([, use]) => use))).toEqual(new Set(['loop', 'env']));
});

test('the printed command shrinks a failure, and its result replays in a new process', async () => {
  const { run } = createProject();
  const output = await run('npx vitest run shrink');
  const shrunk = await run(`${/to shrink this run: (.*)/.exec(output)?.[1]}`);
  expect(shrunk).toMatch(/^before +\d+ faults\nafter +1 fault /m);
  expect(shrunk).toMatch(/^line +shrink\.test\.\w+:\d+: \S/m);
  const replay = await run(`${/^replay +(.*)/m.exec(shrunk)?.[1]}`);
  expect(replay).toContain(/^failure +(.*)/m.exec(shrunk)?.[1]);
  expect(replay).toContain("to replay this run: PEERSTER_FAULTS='10/1:");
  expect(replay).not.toContain('differs from the original run');
});

test('several runs with a fixed seed cause one warning', async () => {
  const output = await createProject().run('PEERSTER_TEST_RUNS=3 PEERSTER_TEST_SEED=0 npx vitest run runs -t fails');
  expect(output.match(/repeated runs use the same seed/g)).toHaveLength(1);
});

test('a shared network causes a warning and keeps its seed in the replay', async () => {
  const { run } = createProject();
  const output = await run('PEERSTER_TEST_RUNS=3 npx vitest run shared');
  expect(output).toContain('does not vary the seed of a network that tests share');
  const replay = await run(`${/to replay this run: (.*)/.exec(output)?.[1]}`);
  expect(replay).toContain('1 failed | 2 skipped (3)');
  for (const text of [output, replay]) expect(text).toContain('seeds 10 and 11');
});

test('the server stops when the main process of Vitest is killed', async () => {
  const { cwd, run } = createProject();
  await run('npx vitest run orphan');
  const pid = readFileSync(join(cwd, 'server'), 'utf8');
  await expect.poll(() => isRunning(pid), { timeout: 15_000 }).toBe(false);
  expect(readdirSync(cwd)).not.toContain('server-outlived-vitest');
});
