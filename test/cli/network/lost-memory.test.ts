// Tests that every kind of crash in a network file loses the node's memory, and that the report says how to keep it.

import { expect, test } from 'vitest';
import { makeTestDirectory } from '../../support/test-directory.js';
import { run } from '../fake-io.js';

const { write } = makeTestDirectory();
write('outage.txt', 'time_ms node state\n2000 n1 down\n3000 n1 up\n');

const ADVICE = /n1 lost messages in a restart; set "storage: true", or add "memory: kept"/;

/** Runs a network in which n1 has the only copy of a message for 30 s. */
async function runIsolatedPublisher(keys: string, steps = '', assertion = 'noneLost') {
  const file = `nodes: 3
topology: line
workload: { from: n1, once: 0 }
timeline: [{ at: 0, partition: [[n1], "*"], for: 30 s }, ${steps}]
assert: ${assertion}
${keys}`;
  const { status, io } = await run('network', 'run', write('network.yaml', file));
  return { status, report: io.stdout };
}

const churn = (model: string) => (memory: string, keys: string) =>
  runIsolatedPublisher(`churn: { ${model}, until: 20 s${memory} }\n${keys}`);

test.for(
  Object.entries({
    'a timeline': (memory: string, keys: string) =>
      runIsolatedPublisher(keys, `{ at: 2 s, crash: n1 }, { at: 3 s, restart: n1${memory} }`),
    sessions: churn('sessions: { uptime: 2 s, downtime: 1 s }, nodes: n1'),
    crashes: churn('crashes: { every: 2 s, downtime: 1 s }, nodes: n1'),
    'random faults': churn('faults: [crash], nodes: n1, from: 1 s'),
    'a trace': churn('trace: outage.txt'),
  }),
)(
  'a crash in %s loses the only copy of a message, unless the file follows the advice',
  { tags: ['slow'] },
  async ([, runWith]) => {
    expect(await runWith('', '')).toEqual({ status: 1, report: expect.stringMatching(ADVICE) });
    expect(await runWith(', memory: kept', '')).toMatchObject({ status: 0 });
    expect(await runWith('', 'storage: true')).toMatchObject({ status: 0 });
  },
);

test('the advice also appears if the assertion does not examine the publisher', async () => {
  const steps = '{ at: 2 s, crash: n1 }, { at: 3 s, restart: n1 }';
  const { report } = await runIsolatedPublisher('', steps, '{ delivered: { within: 40 s, to: n3 } }\nend: 50 s');
  expect(report).toMatch(ADVICE);
});

test('the report does not blame a restart that has lost nothing', async () => {
  const steps = '{ at: 2 s, crash: n2 }, { at: 3 s, restart: n2 }';
  const result = await runIsolatedPublisher('', steps, '{ delivered: { within: 5 s } }');
  expect(result).toEqual({ status: 1, report: expect.not.stringContaining('memory: kept') });
});
