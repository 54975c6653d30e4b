// Tests `peerster network shrink`.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { run } from '../fake-io.js';

const { path: directory, write: file } = makeTestDirectory();
const network = (...argv: readonly string[]) => run('network', ...argv);

const FAILING_NETWORK = `
nodes: 8
topology: ring
links: {delay: 20 ms}
workload: {every: 200 ms, messages: 6}
timeline: [{at: 300 ms, partition: [[n1, n2], "*"], for: 3 s}]
assert: [inOrder, {delivered: {within: 1 s}}]
`;

describe('peerster network shrink', () => {
  test('the file that shrink writes for floating car data has the same receivers', { tags: ['slow'] }, async () => {
    const rows = Array.from({ length: 6 }, (_, time) => `${time};stays;0;0\n${time};far;900;0\n`);
    file('cars/fcd.csv', `timestep_time;vehicle_id;vehicle_x;vehicle_y\n${rows.join('')}5;late;0;0\n`);
    const keys = 'workload: { from: stays, once: 3 s }\nassert: noneLost';
    const path = file('cars/cars.yaml', `mobility: { range: 100, move: { positions: fcd.csv } }\n${keys}`);
    const to = join(directory, 'cars-small.yaml');
    const failure = /^failure .*?(\d+ of \d+ deliveries.*far)/m.exec(
      (await network('shrink', path, '--output', to)).io.stdout,
    )?.[1];
    expect((await network('run', to)).io.stdout).toContain(failure ?? 'a failure');
    expect(readFileSync(to, 'utf8')).toContain('positions: ./cars/fcd.csv');
  });

  test('the shrink command suggested by a failed run writes a smaller file that fails the same way', {
    tags: ['slow'],
  }, async () => {
    const path = file('fails.yaml', FAILING_NETWORK);
    const failed = await network('run', path, '--seed', '5', '--set', 'antiEntropy=700ms');
    const command = /^to find a minimal reproduction, run: peerster network (shrink .*)\n$/m.exec(
      failed.io.stderr,
    )?.[1];
    expect(command).toBe(`shrink ${path} --seed 5 --set antiEntropy=700ms`);
    const to = join(directory, 'small.yaml');
    const { status, io } = await network(...(command as string).split(' '), '--output', to);
    expect([status, io.stderr]).toEqual([0, '']);
    expect(io.stdout).toMatch(/^after +2 nodes, 1 link, 1 step, 1 message \(found in \d+ runs\)$/m);
    expect(io.stdout).toMatch(/^cause +at [\d.]+ s: /m);
    expect(readFileSync(to, 'utf8')).toContain(`# To reproduce, run: peerster network run ${to}`);
    const again = await network('run', to);
    expect(again.status).toBe(1);
    const [, assertion, measured] = /FAILED +(.*?) +(\(.*\))$/m.exec(again.io.stdout) as unknown as [
      string,
      string,
      string,
    ];
    expect(io.stdout).toMatch(`failure  ${assertion} ${measured}\n`);
  });

  test('shrink produces the minimal reproduction shown in docs/guides/debug-runs.md', { tags: ['slow'] }, async () => {
    const page = readFileSync(join(ROOT, 'docs/guides/debug-runs.md'), 'utf8').split(
      '## Shrink a failure to a minimal reproduction',
    )[1] as string;
    const [large, small] = [...page.matchAll(/```yaml\n(.*?)```/gs)].map(([, text]) => text as string);
    const [, command, shown] = /^\$ peerster network (shrink .*?)\n(.*?)^output/ms.exec(page) as unknown as [
      string,
      string,
      string,
    ];
    const to = join(directory, 'shown.yaml');
    const argv = command.replace('late.yaml', file('late.yaml', large as string)).split(' ');
    expect((await network(...argv, '--output', to)).io.stdout).toContain(shown);
    expect(readFileSync(to, 'utf8')).toContain(small);
  });

  test('network shrink writes no file if the network is already minimal, and draws no diagram if every node responded correctly', async () => {
    const smallest = `
seed: 5
nodes: [n2, n4]
topology: [[n2, n4]]
workload: {from: n4, once: 1 s, text: a}
timeline: [{at: 0, linkFailure: all}]
timeout: 2 s
assert: {delivered: {within: 1 s}}
`;
    const { status, io } = await network(
      'shrink',
      file('least.yaml', smallest),
      '--diagram',
      join(directory, 'least.svg'),
    );
    expect([status, io.stdout]).toEqual([
      0,
      expect.stringContaining('output   no file written because no smaller network was found'),
    ]);
    expect(io.stderr).toMatch(/least.svg was not written because no incorrect response/);
    expect(existsSync('least-minimal.yaml')).toBe(false);
  });

  test('shrink reports that there is nothing to do if the run passes', async () => {
    const { status, io } = await network(
      'shrink',
      file('kept.yaml', FAILING_NETWORK.replace('300 ms, part', '2.9 s, part')),
      '--output',
      '-',
    );
    expect([status, io.stdout]).toEqual([1, '']);
    expect(io.stderr).toMatch(/nothing to shrink: kept passes with seed 1 on the emulated engine; .* --runs 100\n$/);
  });

  test('shrink rejects an output path that is unwritable or is the input file', async () => {
    const path = file('kept-whole.yaml', FAILING_NETWORK);
    const nowhere = await network('shrink', path, '--output', join(directory, 'nowhere', 'small.yaml'));
    expect([nowhere.status, nowhere.io.stderr]).toEqual([2, expect.stringContaining('cannot write')]);
    const itself = await network('shrink', path, '--output', `${directory}/./kept-whole.yaml`);
    expect([itself.status, itself.io.stderr]).toEqual([
      2,
      expect.stringContaining('refusing to overwrite the input file'),
    ]);
    expect(readFileSync(path, 'utf8')).toBe(FAILING_NETWORK);
  });

  test('shrink writes a valid network file even if the network name contains a newline', {
    tags: ['slow'],
  }, async () => {
    const to = join(directory, 'small-named.yaml');
    await network(
      'shrink',
      file('named.yaml', `name: "two\\nlines: 2"${FAILING_NETWORK}`),
      '--seed',
      '5',
      '--output',
      to,
    );
    expect((await network('check', to)).status).toBe(0);
  });

  test('shrink rejects external programs that run in real time', async () => {
    const path = file('programs.yaml', `${FAILING_NETWORK}programs: {node: cat}\n`);
    const { status, io } = await network('shrink', path);
    expect([status, io.stderr]).toEqual([2, expect.stringContaining('shrinking requires "interface: stdio"')]);
  });
});
