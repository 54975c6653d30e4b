// Tests that the commands refuse network files that cannot run as written, and report schedules that did not finish.

import { expect, test } from 'vitest';
import { openNetwork, writeNetworkFile } from '../support/open-network.js';
import { run } from './fake-io.js';

const write = (keys: string) => writeNetworkFile(`nodes: 3\ntopology: ring\n${keys}`);
const PROGRAMS = 'programs: { node: cat, interface: stdio }';
const ONE_PROGRAM = 'programs: { nodes: n3, node: cat, interface: stdio }';
const RESTART = 'timeline: [{ at: 1 s, crash: n2 }, { at: 2 s, restart: n2 }]';
const CHURN = 'churn: { crashes: { every: 1 s, downtime: 1 s }';

test.each([
  ['workload: { every: 1 s, messages: 100 }', 'the workload lasts until 99 s, but the run times out at 60 s'],
  ['workload: { poisson: 1 s, until: 2 min }', 'the workload lasts until 120 s'],
  ['timeline: { at: 1 s, loss: 5%, for: 2 min }', 'the fault lasts until 121 s'],
  [`${CHURN}, until: 2 min }`, 'churn lasts until 120 s'],
  [`${RESTART}\n${PROGRAMS}`, 'n2 runs as a process, .* write "memory: lost"'],
  [`${RESTART}\nengine: processes`, 'n2 runs as a process'],
  [`${CHURN}, until: 5 s }\n${ONE_PROGRAM}`, 'n3 runs as a process'],
  [`storage: { powerLoss: 50% }\n${PROGRAMS}`, '"powerLoss" applies only to the disks of built-in nodes'],
])('network check and network run refuse %j', async (keys, message) => {
  for (const command of ['check', 'run']) {
    const { status, io } = await run('network', command, write(keys));
    expect([status, io.stderr]).toEqual([2, expect.stringMatching(`network.yaml:3:\\d+: ${message}`)]);
  }
});

test.each([
  'workload: { every: 1 s, messages: 100 }\nend: 5 s',
  'workload: { every: 1 s, messages: 10, until: 2 min }',
  'timeline: [{ at: 1 s, loss: 5%, for: 2 min, id: loss }, { at: 2 s, heal: loss }]',
  `${CHURN}, from: 2 min, until: 3 min }`,
  `${RESTART}\n${ONE_PROGRAM}`,
  `churn: { faults: [loss, pause], until: 5 s }\n${PROGRAMS}`,
  `storage: { syncErrors: 1% }\n${ONE_PROGRAM}`,
  `storage: true\n${PROGRAMS}`,
])('network check accepts %j', async (keys) => {
  expect((await run('network', 'check', write(keys))).status).toBe(0);
});

test('network run checks restarts against the engine and the programs of the command line', async () => {
  for (const flag of ['--engine=processes', '--node=cat'])
    expect((await run('network', 'run', write(RESTART), flag)).io.stderr).toContain('n2 runs as a process');
  expect((await run('network', 'run', write(`${RESTART}\nengine: processes`), '--engine=emulated')).status).toBe(0);
});

test('a harness may open a file whose schedule outlasts the timeout', async () => {
  const network = await openNetwork({ file: write('workload: { every: 1 s, messages: 100 }') });
  expect((await network.result()).outcome).toBe('PASS');
});

test('network check notes that powerLoss has no effect if every restart keeps its memory', async () => {
  const check = async (keys: string) =>
    (await run('network', 'check', write(`storage: { powerLoss: 50% }\n${keys}`))).io.stderr;
  expect(await check(RESTART)).toContain('note: "powerLoss" has no effect because every restart keeps');
  expect(await check(`${CHURN}, until: 5 s, memory: lost }`)).not.toContain('powerLoss');
});

test('network run reports an unfinished schedule as INVALID, and as an error in JUnit XML', async () => {
  const { status, io } = await run('network', 'run', write('workload: { poisson: 1 s, messages: 999 }'), '--junit=-');
  expect([status, io.stderr]).toEqual([3, expect.stringContaining('INVALID: the run timed out before its schedule')]);
  expect(io.stdout).toContain('<error message="the run timed out');
});
