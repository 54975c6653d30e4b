// Tests that the commands refuse network files that cannot run as written, and report schedules that did not finish.

import { expect, test } from 'vitest';
import { openNetwork, writeNetworkFile } from '../../support/open-network.js';
import { run } from '../fake-io.js';

const write = (keys: string) => writeNetworkFile(`nodes: 3\ntopology: ring\n${keys}`);
const PROGRAMS = 'programs: { node: cat, interface: stdio }';
const ONE_PROGRAM = 'programs: { nodes: n3, node: cat, interface: stdio }';
const RESTART = 'timeline: [{ at: 1 s, crash: n2 }, { at: 2 s, restart: n2, memory: kept }]';
const ENDLESS = 'workload: { every: 1 s }\nend: 20 s';
const CHURN = 'churn: { crashes: { every: 1 s, downtime: 1 s }';

test.each([
  ['workload: { every: 1 s, messages: 100 }', 'the workload lasts until 99 s, but the run times out at 60 s'],
  ['workload: { poisson: 1 s, until: 2 min }', 'the workload lasts until 120 s'],
  ['timeline: { at: 1 s, loss: 5%, for: 2 min }', 'the fault lasts until 121 s'],
  [`${CHURN}, until: 2 min }`, 'churn lasts until 120 s'],
  [`${ENDLESS}\nassert: noneLost`, 'the workload lasts until the run ends at 20 s, .*"until"'],
  [`${ENDLESS}\nassert: { converged: { by: 20 s } }`, 'the workload lasts until the run ends'],
  [`${ENDLESS}\nassert: { residue: { atMost: 0 } }`, 'the workload lasts until the run ends'],
  [`${ENDLESS}\nassert: { coverage: { at: 20 s, atLeast: 100% } }`, 'the workload lasts until the run ends'],
  ['workload: { every: 1 s, messages: 61 }\nassert: noneLost', 'the workload lasts until the run times out at 60 s'],
  ['workload: { every: 200 ms, until: 9.9 s }\nend: 9.9 s\nassert: noneLost', 'the workload lasts until the run ends'],
  ['workload: { once: 1 min }\nassert: noneLost', 'this message is published when the run times out'],
  [
    'timeline: { at: 5 s, publish: { from: n1, text: a } }\nend: 5 s\nassert: noneLost',
    'this message is published when the run ends',
  ],
  [`${RESTART}\n${PROGRAMS}`, 'n2 runs as a process, .* remove "memory: kept"'],
  [`${RESTART}\nengine: processes`, 'n2 runs as a process'],
  [`${CHURN}, until: 5 s, memory: kept }\n${ONE_PROGRAM}`, 'n3 runs as a process'],
  [`storage: { powerLoss: 50% }\n${PROGRAMS}`, '"powerLoss" applies only to the disks of built-in nodes'],
])('network check and network run refuse %j', async (keys, message) => {
  for (const command of ['check', 'run']) {
    const { status, io } = await run('network', command, write(keys));
    expect([status, io.stderr]).toEqual([2, expect.stringMatching(`network.yaml:3:\\d+: ${message}`)]);
  }
});

test.each([
  'workload: { every: 1 s, messages: 100 }\nend: 5 s',
  `${ENDLESS}\nassert: [inOrder, { delivered: { fraction: 90% } }, { residue: { atMost: 10% } }]`,
  `${ENDLESS}\nassert: { converged: { by: 9.5 s } }`,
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

test.each([
  ['every: 1 s', 'end: 20 s\nassert: noneLost'],
  ['poisson: 100 ms', 'end: 20 s\nassert: { delivered: { within: 15 s } }'],
  ['every: 1 s, start: 15 s', 'end: 20 s\nassert: { converged: { by: 20 s } }'],
  ['every: 1 s, messages: 61', 'assert: noneLost'],
  ['every: 1 s, messages: 100', 'assert: noneLost'],
  ['every: 1 s, messages: 2', 'timeline: { at: 0, linkFailure: all, for: 2 min }\nassert: noneLost'],
])('built-in nodes pass if the workload { %s } with %j follows the advice of the refusal', async (workload, keys) => {
  const runWith = (inWorkload = '', atTop = '') =>
    run('network', 'run', write(`links: { delay: 20 ms }\nworkload: { ${workload}${inWorkload} }\n${keys}\n${atTop}`));
  const { stderr } = (await runWith()).io;
  expect(stderr).not.toContain('set "end"');
  const [, example = ''] = /for example, (.*)\)/.exec(stderr) ?? [];
  const { status, io } = await (example.startsWith('until') ? runWith(`, ${example}`) : runWith('', example));
  expect(status, io.stderr).toBe(0);
});

test('the refusal of an endless workload suggests "end" only if messages may remain undelivered', async () => {
  const check = async (assertion: string) =>
    (await run('network', 'check', write(`workload: { every: 1 s }\nassert: ${assertion}`))).io.stderr;
  expect(await check('inOrder')).toContain('"end"');
  expect(await check('noneLost')).toMatch(/set "messages" or "until" on the workload$/m);
});

test('the refusal of a late workload suggests a longer run only if the workload stops by itself', async () => {
  const check = async (limit: string) =>
    (await run('network', 'check', write(`workload: { every: 1 s${limit} }\nend: 20 s\nassert: noneLost`))).io.stderr;
  expect(await check(', messages: 30')).toContain('until: 10 s), or increase "end"');
  expect(await check('')).not.toContain('increase');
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
