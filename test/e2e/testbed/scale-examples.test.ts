// Checks the examples in examples/scale, which distribute the shards of a sweep with a job scheduler.

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { ROOT } from '../../architecture/sources.js';
import { runCommand } from '../../support/run-command.js';
import { makeTestDirectory } from '../../support/test-directory.js';

const { path: directory, write } = makeTestDirectory();
const read = (name: string): string => readFileSync(join(ROOT, 'examples/scale', name), 'utf8');

/** For each job scheduler, a function that extracts the shell command of task 3 from the scheduler's example. */
const THIRD_TASKS: Readonly<Record<string, () => string>> = {
  Slurm: () => `SLURM_ARRAY_TASK_ID=3; ${read('slurm.sh')}`,
  Kubernetes: () => {
    const { args } = parse(read('kubernetes.yaml')).spec.template.spec.containers[0] as { args: readonly string[] };
    return ['peerster', ...args.map((word) => word.replace('$(JOB_COMPLETION_INDEX)', '3'))].join(' ');
  },
  'GitHub Actions': () => {
    const { steps } = parse(read('github-actions.yaml')).jobs.shard as { steps: readonly { run?: string }[] };
    const command = steps.map(({ run = '' }) => run).find((run) => run.includes('network sweep')) as string;
    return command.replace('${{ matrix.shard }}', '3');
  },
  'GNU parallel': () => (read('parallel.sh').split('--jobs 1 \\\n')[1] as string).replace('{}', '3'),
};

/** The `peerster` arguments that task 3 must use with every scheduler. */
const TASK =
  'network sweep bursts.yaml --vary fanOut=1,2,3 --vary coin=0.2,0.5,0.8 --runs 1000 --output-dir results --shard 3/20';

test.each(Object.entries(THIRD_TASKS))(
  'the %s example assigns shard 3 of 20 to its third task',
  (_engine, commandOf) => {
    writeFileSync(join(directory, 'peerster'), '#!/bin/sh\necho "$@"\n', { mode: 0o755 });
    const env = { ...process.env, PATH: `${directory}:${process.env['PATH']}` };
    const { stdout } = spawnSync('sh', ['-c', commandOf()], { cwd: directory, env, encoding: 'utf8' });
    expect(stdout.replace(/(\.\.|examples)\/networks\//, '')).toBe(`${TASK}\n`);
  },
);

test.each(['slurm.sh', 'parallel.sh'])('%s refers to a network file that exists relative to the script', (name) => {
  const [file = ''] = /\S+\.yaml/.exec(read(name)) ?? [];
  expect(existsSync(join(ROOT, 'examples/scale', file)), file).toBe(true);
});

test('the sweep command in the job scheduler examples runs the requested shard', async () => {
  const file = write(
    'bursts.yaml',
    'name: bursts\nnodes: 3\ntopology: ring\nstrategy: mongering\nworkload: { from: n1, once: 0 }\n',
  );
  const results = join(directory, 'results');
  const words = TASK.split(' ').map((word) => ({ 'bursts.yaml': file, results })[word] ?? word);
  const { status, errorLines } = await runCommand(...words, '--runs', '5', '--jobs', '1');
  expect([status, errorLines.join()]).toEqual([0, expect.stringContaining('bursts, shard 3 of 20: ')]);
  expect(existsSync(join(results, 'shards/shard-3-of-20.jsonl'))).toBe(true);
});
