// Tests `peerster network sweep`, including sharding and merging.

import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { SweepProgress } from '../../../src/cli/network/sweep/sweep.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { FakeIo, run } from '../fake-io.js';

const { path: all } = makeTestDirectory();
const sweep = (...argv: readonly string[]) => run('network', 'sweep', ...argv);
let directory: string;
let file: string;
beforeEach(() => {
  directory = mkdtempSync(join(all, 'test-'));
  file = join(directory, 'lab.yaml');
  writeFileSync(
    file,
    'nodes: 5\ntopology: ring\nlinks: { delay: 20 ms }\nworkload: { from: n1, once: 0 }\ntimeout: 10 s\nassert: noneLost\n',
  );
});

const results = (): string => join(directory, 'results');
const table = (): readonly string[] => readFileSync(join(results(), 'runs.csv'), 'utf8').trimEnd().split('\n');

test('sweep writes one row per run with its parameter values, outcome and failed assertions', {
  tags: ['slow'],
}, async () => {
  const { status, io } = await sweep(
    file,
    '--vary',
    'loss=0,100%',
    '--vary',
    'nodes=3,4',
    '--runs',
    '2',
    '--output-dir',
    results(),
  );
  expect(status).toBe(0);
  expect(io.stdout).toContain(
    `${results()}/runs.csv: 8 runs, 4 failed; to reproduce the first failure, run: peerster network run ${file} --seed 1 --engine emulated --set loss=100% --set nodes=3\n`,
  );
  const page = readFileSync(join(results(), 'sweep.html'), 'utf8');
  expect(page).toContain(`<pre>peerster network run ${file} --seed 1 --engine emulated --set loss=100% --set nodes=3<`);
  const columnCounts = page.match(/<thead>.*?<\/thead>/g)?.map((row) => row.split('<th ').length - 1) ?? [];
  expect(columnCounts.length).toBeGreaterThan(1);
  expect(Math.max(...columnCounts)).toBeLessThanOrEqual(11);
  expect(io.stdout).toMatch(/time to 100% +residue +packets per delivery/);
  const [head, ...rows] = table();
  expect(head).toBe(
    'loss,nodes,seed,outcome,failures,time_to_50_ms,time_to_95_ms,time_to_100_ms,mean_delay_ms,last_delivery_ms,delivery_ratio,residue,rumors_per_delivery,packets_per_delivery,bytes_with_headers_per_delivery,strategy_packets_per_delivery,strategy_bytes_with_headers_per_delivery,max_packets_per_node',
  );
  expect(rows.map((row) => row.split(',').slice(0, 5).join())).toEqual([
    ...['0,3,1,PASS,', '0,3,2,PASS,', '0,4,1,PASS,', '0,4,2,PASS,'],
    ...[
      '1,3,1,FAIL,no messages lost',
      '1,3,2,FAIL,no messages lost',
      '1,4,1,FAIL,no messages lost',
      '1,4,2,FAIL,no messages lost',
    ],
  ]);
  expect(rows[0]).toContain(',20,20,20,20,20,');
  expect(rows[4]).toContain(',inf,inf,inf,inf,inf,');
});

test('a run within a parameter sweep has the same metrics as network run with the same parameter values and seed', async () => {
  await sweep(
    file,
    '--vary',
    'ackTimeout=300ms',
    '--vary',
    'loss=30%',
    '--runs',
    '1',
    '--seed',
    '9',
    '--output-dir',
    results(),
  );
  const { io } = await run(
    'network',
    'run',
    file,
    '--set',
    'ackTimeout=300ms',
    '--set',
    'loss=30%',
    '--seed',
    '9',
    '--json',
  );
  const { metrics } = JSON.parse(io.stdout).summary;
  const row = (table()[1] as string).split(',');
  expect(row.slice(-5).map(Number)).toEqual(
    [
      'packetsPerDelivery',
      'bytesWithHeadersPerDelivery',
      'strategyPacketsPerDelivery',
      'strategyBytesWithHeadersPerDelivery',
      'maxPacketsPerNode',
    ].map((name) => metrics[name].median),
  );
});

test('sweep merge combines shards numbered from 0 or 1 and reports the missing shards', {
  tags: ['slow'],
}, async () => {
  const flags = [file, '--vary', 'loss=0,5%', '--runs', '3', '--output-dir', results()];
  expect((await sweep(...flags, '--shard', '1/3')).io.stdout).toContain(
    'lab, shard 1 of 3: complete; missing: 4 runs in shards 2, 3 of 3',
  );
  expect((await sweep(...flags, '--shard', '0/3')).status).toBe(0);
  const incomplete = await sweep('merge', results());
  expect(incomplete.status).toBe(1);
  const [message, command, ...rest] = incomplete.io.stderr.trimEnd().split('\n');
  expect(message).toBe('peerster network: missing: 2 runs in shard 2 of 3');
  expect([command, rest]).toEqual([`peerster network sweep ${flags.join(' ')} --shard 2/3`, []]);
  expect(table()).toHaveLength(5);
  const last = await sweep(...(command as string).split(' ').slice(3));
  expect(last.status).toBe(0);
  expect(last.io.stdout).toContain(`${results()}/runs.csv: 6 runs\n`);
  expect((await sweep('merge', results())).status).toBe(0);
});

test('repeating a sweep executes only the missing runs', async () => {
  const flags = [file, '--runs', '3', '--output-dir', results()];
  await sweep(...flags);
  const before = table();
  expect((await sweep(...flags)).io.stderr).toBe('lab: 3 runs, 0 remaining, anti-entropy on\n');
  expect(table()).toEqual(before);
  expect((await sweep(...flags, '--runs', '4')).io.stderr).toBe('lab: 4 runs, 1 remaining, anti-entropy on\n');
  expect(table()).toHaveLength(5);
});

test("a sweep's tables and summary reflect the most recent --runs value, with or without shards", async () => {
  const runSweep = async (...flags: readonly string[]) => {
    const { status, io } = await sweep(file, '--output-dir', results(), ...flags);
    return [
      status,
      io.stdout
        .trimEnd()
        .split('\n')
        .find((line) => /missing|runs\.csv/.test(line)),
    ];
  };
  const complete = (runs: number) => [0, `${results()}/runs.csv: ${runs} runs`];
  expect(await runSweep('--runs', '9', '--shard', '1/3')).toEqual([
    0,
    'lab, shard 1 of 3: complete; missing: 6 runs in shards 2, 3 of 3',
  ]);
  expect(await runSweep('--runs', '2')).toEqual(complete(2));
  expect((await sweep('merge', results())).status).toBe(0);
  expect(await runSweep('--runs', '5')).toEqual(complete(5));
  expect(await runSweep('--runs', '3', '--shard', '2/2')).toEqual(complete(3));
  expect(await runSweep('--runs', '9', '--shard', '1/3')).toEqual([
    0,
    expect.stringMatching(/complete; missing: \d runs? in shards? /),
  ]);
  for (const other of [
    ['--seed', '2'],
    ['--vary', 'loss=0'],
  ])
    expect(await runSweep('--runs', '2', ...other)).toEqual([2, undefined]);
  expect(table()).toHaveLength(1 + 3);
});

test('provenance.json records the command, parameters and input files of a sweep', async () => {
  await sweep(file, '--vary', 'loss=0,5%', '--runs', '1', '--output-dir', results());
  const provenance = JSON.parse(readFileSync(join(results(), 'provenance.json'), 'utf8'));
  expect(provenance).toMatchObject({
    title: 'lab',
    nodeVersion: process.version,
    command: `peerster network sweep ${file} --vary loss=0,5% --runs 1`,
    parameters: [{ name: 'loss', column: 'loss', values: ['0', '5%'] }],
    files: [{ path: file, text: readFileSync(file, 'utf8') }],
  });
});

test('network run and network sweep write the same provenance metadata', async () => {
  writeFileSync(join(directory, 'road.txt'), 'n1 n2\nn2 n3\n');
  writeFileSync(
    file,
    'topology: { file: road.txt }\nstrategy: mongering\nsettings: { coin: 0.3 }\nworkload: { once: 0 }\n',
  );
  await sweep(file, '--runs', '1', '--output-dir', results());
  const swept = JSON.parse(readFileSync(join(results(), 'provenance.json'), 'utf8'));
  const { notes: _, ...ran } = JSON.parse((await run('network', 'run', file, '--json')).io.stdout).provenance;
  expect(swept).toMatchObject({ ...ran, command: expect.stringContaining('network sweep') });
  expect(ran).toMatchObject({
    settings: { coin: 0.3 },
    files: [{ path: file }, { path: 'road.txt', sha256: expect.any(String) }],
  });
});

test.each([
  [['--vary', 'conn=1'], 'unknown parameter "conn"; did you mean "coin"?'],
  [
    ['--vary', 'coin=0.5,2', '--vary', 'strategy=mongering'],
    'coin=2: invalid value 2: must be a fraction between 0 and 1, for example 0.2 or 20%',
  ],
  [['--vary', 'loss=0,5%', '--vary', 'links.loss=1%'], 'links.loss is specified twice'],
  [['--vary', 'topology=ring,regular:9'], 'with topology=regular:9 has 1 error'],
  [['--vary', 'coin=0.3'], 'setting coin applies only to the mongering strategy'],
  [['--vary', 'coin=0,1', '--runs', '5000001'], 'the sweep has 10,000,002 runs'],
  [['--shard', '4/3'], 'must be INDEX/COUNT'],
  [['--engine', 'attached'], 'must be one of emulated, local, processes'],
  [['--engine', 'local', '--jobs', '2'], 'would compete for CPU time'],
])('sweep rejects the options %j before running anything', async (flags, message) => {
  const { status, io } = await sweep(file, ...flags, '--output-dir', results());
  expect([status, io.stdout]).toEqual([2, '']);
  expect(io.stderr).toContain(message);
});

test('sweep rejects a network file that uses attached nodes', async () => {
  writeFileSync(file, `${readFileSync(file, 'utf8')}engine: attached\n`);
  const { status, io } = await sweep(file, '--output-dir', results());
  expect([status, io.stderr]).toEqual([2, expect.stringContaining('sweeps do not support attached nodes')]);
});

test('sweep rejects an output directory that belongs to a different sweep', async () => {
  await sweep(file, '--runs', '1', '--output-dir', results());
  const other = await sweep(file, '--runs', '1', '--vary', 'loss=0', '--output-dir', results());
  expect([other.status, other.io.stderr]).toEqual([
    2,
    `peerster network: ${results()} contains results from a sweep with a different list of parameter values; use another directory\n`,
  ]);
});

test('sweep prints medians with confidence intervals and writes them as CSV and charts', async () => {
  const { io } = await sweep(file, '--vary', 'delay=20 ms,40 ms', '--runs', '6', '--output-dir', results());
  expect(io.stdout.split('\n').slice(0, 3)).toEqual([
    'delay   runs   time to 100%   packets per delivery',
    expect.stringMatching(/^20 ms +6 +40 ms \(40\) /),
    expect.stringMatching(/^40 ms +6 +80 ms \(80\) /),
  ]);
  const [heads, first] = readFileSync(join(results(), 'medians.csv'), 'utf8').split('\n');
  expect([heads, first]).toEqual([expect.stringMatching(/^delay_ms,runs,passed,/), expect.stringMatching(/^20,6,6,/)]);
  expect(readFileSync(join(results(), 'sweep.html'), 'utf8')).toContain('aria-label="time to 100% coverage"');
});

test('sweep --until requires at least 32 runs per parameter combination and allows up to 1,000 by default', {
  tags: ['slow'],
}, async () => {
  const few = await sweep(file, '--until', 'ci=5%', '--runs', '31', '--output-dir', results());
  expect([few.status, few.io.stderr]).toEqual([
    2,
    expect.stringContaining('at least 32 runs per combination; increase or omit --runs'),
  ]);
  expect((await sweep(file, '--until', 'ci=5%', '--output-dir', results())).io.stderr).toContain('up to 1,000 runs');
  expect(table()).toHaveLength(1 + 32);
});

test('sweep --until stops at the same point regardless of the number of jobs and shards', {
  tags: ['slow'],
}, async () => {
  const flags = [
    file,
    '--vary',
    'delay=20 ms,{ exponential: { min: 1 ms, scale: 60 ms } }',
    '--runs',
    '200',
    '--until',
    'ci=20%',
  ];
  await sweep(...flags, '--output-dir', results());
  const whole = table();
  expect(whole.filter((row) => row.startsWith('20 ms,'))).toHaveLength(32);
  expect(whole.length).toBeLessThan(1 + 32 + 200);
  const shards = join(directory, 'shards');
  for (const shard of ['1/3', '2/3', '3/3'])
    await sweep(...flags, '--output-dir', shards, '--shard', shard, '--jobs', '1');
  expect(readFileSync(join(shards, 'runs.csv'), 'utf8').trimEnd().split('\n')).toEqual(whole);
});

test('sweep --until leaves existing runs out of the tables if they are not needed to reach the target precision', {
  tags: ['slow'],
}, async () => {
  await sweep(file, '--runs', '40', '--output-dir', results());
  expect(table()).toHaveLength(1 + 40);
  expect((await sweep(file, '--runs', '40', '--until', 'ci=5%', '--output-dir', results())).io.stderr).toContain(
    ' 0 remaining',
  );
  expect(table()).toHaveLength(1 + 32);
});

test.for([
  ['in a handler', "export default () => ({ onRumor() { throw new Error('no idea'); } });"],
  ['in a timer', "export default (node) => { node.after(5, () => { throw new Error('no idea'); }); return {}; };"],
  ['as it starts', "export default () => { throw new Error('no idea'); };"],
] as const)(
  'a run whose strategy throws %s is a failed run in shards, merges and resumed sweeps',
  {
    tags: ['slow'],
  },
  async ([, strategy]) => {
    writeFileSync(join(directory, 'strategy.ts'), strategy);
    const flags = [file, '--vary', 'strategy=./strategy.ts,tree', '--runs', '5', '--output-dir', results()];
    for (const shard of ['1/2', '2/2']) expect((await sweep(...flags, '--shard', shard)).status).toBe(0);
    expect((await sweep(...flags)).io.stderr).toContain(' 0 remaining');
    const { status, io } = await sweep('merge', results());
    expect(status).toBe(0);
    expect(io.stdout).toMatch(
      /10 runs, 5 failed; to reproduce the first failure, run: peerster network run .*lab\.yaml --seed 1 .*--set strategy=\.\/strategy\.ts$/m,
    );
    expect(table().filter((row) => /FAIL,\S*strategy\.ts:1: Error: no idea/.test(row))).toHaveLength(5);
    expect(readFileSync(join(results(), 'medians.csv'), 'utf8')).toMatch(/^\.\/strategy\.ts,5,0,0,/m);
    expect(readFileSync(join(results(), 'sweep.html'), 'utf8')).toContain('5 runs failed');
  },
);

/** Simulates the first `count` of 1,000 runs. Each run takes `seconds`, and two run in parallel. */
function showRuns(io: FakeIo, count: number, seconds: number): void {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const display = new SweepProgress(io, 1_000);
  for (let run = 0; run < count; run++) {
    vi.advanceTimersByTime(seconds * 500);
    display.onRunEnd();
  }
}

test('SweepProgress shows the completed runs and the remaining time on a terminal', () => {
  const io = Object.assign(new FakeIo(), { isInteractive: true });
  showRuns(io, 100, 4);
  expect(io.stderr.split('\r').at(-1)).toContain('100 of 1,000 runs, about 30 min left');
});

test('SweepProgress logs progress every five minutes if standard error is not a terminal', () => {
  const io = new FakeIo();
  showRuns(io, 400, 4);
  expect(io.stderr).toBe('150 of 1,000 runs, about 28 min left\n300 of 1,000 runs, about 23 min left\n');
});
