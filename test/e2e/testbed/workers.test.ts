// Checks that simulations behave the same in worker processes as in the command's own process.

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { heapFlags } from '../../../src/testbed/runner/workers/heap-sizing.js';
import { PROGRAM } from '../../support/build.js';
import { runCommand } from '../../support/run-command.js';
import { directoryForEachTest } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
let directory: string;
directoryForEachTest((path) => void (directory = path));
afterEach(() => programs.killAll());

/** Writes a network file whose workload looks large enough for workers, but ends after a few messages. */
function writeNetwork(strategy = 'tree'): string {
  const file = join(directory, 'lab.yaml');
  const workload = 'workload: { every: 20 ms, messages: 10000 }\nend: 100 ms';
  writeFileSync(file, `nodes: 6\ntopology: ring\nlinks: { delay: 5-20 ms }\nstrategy: ${strategy}\n${workload}\n`);
  return file;
}

test('parallel runs write the same reports as sequential runs', async () => {
  const command = ['network', 'run', writeNetwork(), '--runs', '5', '--digest', '--compare', 'tree,mongering'];
  const outputs = (name: string) => ['--deliveries', join(directory, `${name}.csv`), '--json'];
  const normalize = (text: string) => text.replaceAll(/\s*"(seconds|version|commit)": .*|^# .*/g, '');
  const read = (name: string) => normalize(readFileSync(join(directory, name), 'utf8'));
  // The unbundled program has no workers.
  const sequential = await runCommand(...command, ...outputs('sequential'));
  const parallel = await programs.runToEnd(...command, ...outputs('parallel'));
  expect([sequential.status, parallel.status]).toEqual([0, 0]);
  expect(JSON.parse(parallel.lines.join('\n'))).toMatchObject({ strategies: [{}, {}] });
  expect(read('parallel.csv')).toBe(read('sequential.csv'));
  expect(normalize(parallel.lines.join('\n'))).toBe(normalize(sequential.lines.join('\n')));
});

test('a run that exceeds an explicit heap limit reports one clear error', async () => {
  writeFileSync(
    join(directory, 'leak.js'),
    'const kept = [];\nexport default () => ({ onRumor() { for (;;) kept.push(new Array(1e5).fill(0.5)); } });',
  );
  const args = ['--max-old-space-size=64', PROGRAM, 'network', 'run', writeNetwork('./leak.js')];
  const run = programs.run(process.execPath, args);
  expect(await run.exited).toBe(1);
  expect(run.stderr).toMatch(/^peerster network: out of memory: .*--max-old-space-size.*\n$/);
});

test('a second Ctrl-C also ends a worker that is stuck', async () => {
  // The strategy blocks only in a worker, and for a limited time so that a failure leaves no process behind.
  writeFileSync(
    join(directory, 'stuck.js'),
    `if (process.send) {
      console.error('worker ' + process.pid);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30_000);
    }
    export default () => ({ onRumor() {} });`,
  );
  const run = programs.start(['network', 'run', writeNetwork('./stuck.js')]);
  await run.until(({ stderr }) => /worker \d+\n/.test(stderr));
  const pid = Number(/worker (\d+)/.exec(run.stderr)?.[1]);
  const interrupts = setInterval(() => run.child.kill('SIGINT'), 100);
  expect(await run.exited.finally(() => clearInterval(interrupts))).toBe(130);
  // A killed process remains a zombie until init reaps it.
  await expect
    .poll(() => spawnSync('ps', ['-o', 'stat=', '-p', String(pid)], { encoding: 'utf8' }).stdout.trim())
    .toMatch(/^(Z.*)?$/);
});

test('heapFlags divides the memory between the generations and keeps explicit settings', () => {
  expect(heapFlags(2 ** 32, '')).toEqual(['--max-old-space-size=3840', '--max-semi-space-size=128']);
  expect(heapFlags(2 ** 28, '')).toEqual(['--max-old-space-size=224', '--max-semi-space-size=16']);
  expect(heapFlags(2 ** 32, '--max-old-space-size=100')).toEqual(['--max-semi-space-size=128']);
  expect(heapFlags(2 ** 32, '--max-semi-space-size=8')).toEqual(['--max-old-space-size=3840']);
});
