// Checks that `peerster network sweep` saves its progress and can resume after an interruption.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Random } from '../../../src/core/protocol/random.js';
import { chooseDefaultSeed } from '../../../src/testbed/runner/default-seed.js';
import { ROOT } from '../../architecture/sources.js';
import { copyProgram, PROGRAM } from '../../support/build.js';
import { runCommand } from '../../support/run-command.js';
import { directoryForEachTest } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
let directory: string;
let sweep: readonly string[];
directoryForEachTest((path) => void (directory = path));
beforeEach(() => {
  const file = join(directory, 'lab.yaml');
  writeFileSync(
    file,
    'nodes: 6\ntopology: ring\nlinks: { delay: 20 ms }\nworkload: { every: 20 ms, messages: 5 }\nassert: noneLost\n',
  );
  sweep = ['network', 'sweep', file, '--vary', 'loss=0,10%'];
});
afterEach(() => programs.killAll());

const SHARDS = 2;
const RUNS = 10;

/** Returns the number of runs that a shard has saved. */
function countSaved(to: string, shard: number): number {
  try {
    return readFileSync(join(to, 'shards', `shard-${shard}-of-${SHARDS}.jsonl`), 'utf8').split('\n').length - 2;
  } catch {
    return 0;
  }
}

test('resuming a sweep after one shard was killed and another never started produces the same runs.csv as an uninterrupted sweep', async () => {
  const [whole, killed] = [join(directory, 'whole'), join(directory, 'killed')];
  const flags = [...sweep, '--runs', String(RUNS), '--jobs', '1'];
  expect((await programs.runToEnd(...flags, '--output-dir', whole)).status).toBe(0);
  const seed = chooseDefaultSeed();
  const runs = 1 + new Random(seed).below(RUNS / 5);
  const process = programs.start([...flags, '--output-dir', killed, '--shard', `1/${SHARDS}`]);
  await expect.poll(() => countSaved(killed, 1) >= runs || process.child.exitCode !== null, { interval: 5 }).toBe(true);
  await process.stop('SIGKILL');
  const merged = await runCommand('network', 'sweep', 'merge', killed);
  expect(merged.status, `seed ${seed}`).toBe(1);
  const commands = merged.errorLines.filter((line) => line.startsWith('peerster network sweep '));
  expect(commands.length).toBeGreaterThan(0);
  for (const command of commands)
    expect((await programs.runToEnd(...command.split(' ').slice(1), '--jobs', '1')).status).toBe(0);
  expect(readFileSync(join(killed, 'runs.csv'), 'utf8'), `seed ${seed}`).toBe(
    readFileSync(join(whole, 'runs.csv'), 'utf8'),
  );
});

test('a sweep that is interrupted with Ctrl-C keeps every completed run and exits with status 1', async () => {
  const process = programs.start([
    ...sweep,
    '--runs',
    '10000',
    '--output-dir',
    directory,
    '--shard',
    `1/${SHARDS}`,
    '--jobs',
    '1',
  ]);
  await expect.poll(() => countSaved(directory, 1), { interval: 5 }).toBeGreaterThan(0);
  expect(await process.stop('SIGINT')).toBe(1);
  const [, saved] = /interrupted after ([\d,]+) runs?; the results are saved/.exec(process.stderr) ?? [];
  expect(countSaved(directory, 1)).toBe(Number(saved?.replace(',', '')));
});

test('a sweep loses only one run when a worker process is killed', async () => {
  // The worker kills itself, because the sweep could finish before a signal from this process arrives. Each worker
  // counts its own results, and the second worker has fewer than 30.
  const preload = join(directory, 'kill-worker.cjs');
  writeFileSync(
    preload,
    `const send = process.send?.bind(process);
    let results = 0;
    if (send !== undefined)
      process.send = (message, ...rest) =>
        message.kind === 'result' && ++results === 30 ? process.kill(process.pid, 'SIGKILL') : send(message, ...rest);`,
  );
  const flags = ['--runs', '40', '--output-dir', directory, '--shard', `1/${SHARDS}`, '--jobs', '1'];
  await programs.start([...sweep, ...flags], { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` }).exited;
  expect(countSaved(directory, 1)).toBe(40 - 1);
});

test('a run whose strategy ends the worker process lowers the pass rate', async () => {
  const strategy = 'export default (node) => (node.random.chance(0.1) ? process.exit(1) : {});';
  writeFileSync(join(directory, 'exits.mjs'), strategy);
  const flags = ['--set', 'strategy=./exits.mjs', '--set', 'assert=[]', '--runs', '3', '--jobs', '1'];
  expect((await programs.runToEnd(...sweep, ...flags, '--output-dir', directory)).status).toBe(0);
  const rows = readFileSync(join(directory, 'runs.csv'), 'utf8').trimEnd().split('\n').slice(1);
  expect(rows).toHaveLength(6);
  expect(rows).toContainEqual(expect.stringContaining(',FAIL,the worker process exited with status 1,inf,'));
  expect(rows).toContainEqual(expect.stringContaining(',PASS,'));
});

test('a sweep records the Peerster build in its output directory and refuses to resume with a different build', async () => {
  const other = copyProgram(directory);
  writeFileSync(other, `${readFileSync(PROGRAM, 'utf8')}\n// changed`);
  const flags = [...sweep, '--runs', '1', '--jobs', '1', '--output-dir', join(directory, 'results')];
  expect(await programs.run(process.execPath, [other, ...flags]).exited).toBe(0);
  const { version, commit = '' } = JSON.parse(
    readFileSync(join(directory, 'results/provenance.json'), 'utf8'),
  ) as Record<string, string>;
  expect(version).toMatch(/^\d+\.\d+\.\d+\+[0-9a-f]{8}$/);
  // The commit is recorded only in a Git checkout.
  expect(commit).toMatch(existsSync(`${ROOT}.git`) ? /^[0-9a-f]{40}(-dirty)?$/ : /^$/);
  const shown = commit === '' ? version : `${version} (commit ${commit})`;
  expect(readFileSync(join(directory, 'results/sweep.html'), 'utf8')).toContain(
    `peerster ${shown}, Node ${process.version}: `,
  );
  const { status, errorLines } = await programs.runToEnd(...flags);
  expect(status).toBe(2);
  expect(errorLines[0]).toContain('contains results from a sweep with a different Peerster version');
});
