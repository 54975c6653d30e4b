// Runs examples/maelstrom.py, a broadcast node that speaks Maelstrom's protocol, in networks with faults.

import { describe, expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { PROGRAM } from '../support/build.js';
import { requires } from '../support/requires.js';
import { makeTestDirectory } from '../support/test-directory.js';
import { inThoroughMode } from '../support/thorough.js';
import { TestProcess } from './test-processes.js';

const { write } = makeTestDirectory();
const NODE = `python3 ${ROOT}examples/maelstrom.py`;

/**
 * A ring of three nodes with 30% packet loss and a one-second partition. The 2019 profile has deadlines that are long
 * enough for a machine that is running other tests.
 */
const NETWORK = `
nodes: 3
topology: ring
profile: 2019
links: { delay: 5-20 ms, loss: 30% }
workload: { every: 100 ms, messages: 10 }
timeline: [{ at: 500 ms, partition: [[n1], "*"], for: 1 s }]
assert: [inOrder, noneLost]
`;

/** Runs a network file in a child process and returns the exit status and output. */
async function runNetwork(name: string, text: string, ...flags: readonly string[]) {
  const run = new TestProcess(process.execPath, [PROGRAM, 'network', 'run', write(`${name}.yaml`, text), ...flags]);
  return { status: await run.exited, stdout: run.stdout, stderr: run.stderr };
}

describe.concurrent('Maelstrom nodes', requires('python'), () => {
  test('Maelstrom nodes that retransmit unacknowledged messages pass despite packet loss', async () => {
    const { stdout, status } = await runNetwork(
      'retries',
      `${NETWORK}programs: { interface: maelstrom, node: ${NODE} }\ntimeout: 60 s\n`,
    );
    expect(stdout).toContain('passed  no messages lost');
    expect(stdout).toContain('outcome  PASS, in real time using the Maelstrom protocol\n');
    expect(stdout).toMatch(
      / {2}msgs-per-op {7}\d+\.\d\d .*\n {2}stable-latencies {2}0: [\d,]+ ms, 0.5: [\d,]+ ms, .*, 1: [\d,]+ ms\n/,
    );
    expect(status).toBe(0);
  });

  // test/testbed/external/maelstrom.test.ts covers delivery tracking for Maelstrom nodes, and
  // test/cli/network-run.test.ts covers the report of lost messages.
  inThoroughMode(() =>
    test('Maelstrom nodes that do not retransmit fail, and the report lists the missing deliveries', async () => {
      const { stdout, status } = await runNetwork(
        'once',
        `${NETWORK}timeout: 4 s\n`,
        '--interface',
        'maelstrom',
        '--node',
        `${NODE} --once`,
      );
      expect(stdout).toMatch(
        /FAILED {2}no messages lost {2}\([\d.]+%, \d+ of 30 deliveries missing: message \d+ from n\d never reached n\d/,
      );
      // The outcome is INVALID on an overloaded machine.
      const [, outcome = ''] = /^outcome {2}(FAIL|INVALID), in real time/m.exec(stdout) ?? [];
      expect(status).toBe(outcome === 'INVALID' ? 3 : 1);
    }),
  );

  test('a Maelstrom node that prints invalid JSON is stopped, and the error quotes the line', async () => {
    const chatty = `${NETWORK}timeout: 60 s\n`;
    const { stderr, status } = await runNetwork(
      'chatty',
      chatty,
      '--interface',
      'maelstrom',
      '--node',
      `sh -c 'read line; echo got "$line"; cat'`,
    );
    expect(stderr).toMatch(
      /n\d exited before it was ready: the process wrote a line that is not valid JSON.*: +got \{"src":"c1","dest":"n\d"/,
    );
    expect(status).toBe(1);
  });
});
