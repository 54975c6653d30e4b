import { describe, expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { PROGRAM } from '../support/build.js';
import { requires } from '../support/requires.js';
import { makeTestDirectory } from '../support/test-directory.js';
import { thoroughly } from '../support/thorough.js';
import { TestProcess } from './test-processes.js';

const { write } = makeTestDirectory();
const NODE = `python3 ${ROOT}examples/maelstrom.py`;

/** Three nodes in a ring that loses a third of the messages, cut in two for a second. Deadlines are those of a machine that is busy with other tests. */
const NETWORK = `
nodes: 3
topology: ring
profile: 2019
links: { delay: 5-20 ms, loss: 30% }
workload: { every: 100 ms, messages: 10 }
timeline: [{ at: 500 ms, partition: [[n1], "*"], for: 1 s }]
assert: [inOrder, noneLost]
`;

/** Plays a network file. `status`: the exit status. */
async function play(name: string, text: string, ...flags: readonly string[]) {
  const run = new TestProcess(process.execPath, [PROGRAM, 'network', 'run', write(`${name}.yaml`, text), ...flags]);
  return { status: await run.exited, stdout: run.stdout, stderr: run.stderr };
}

describe.concurrent('nodes by Maelstrom’s protocol', requires('python'), () => {
  test('pass where messages are lost, if they repeat what is not acknowledged', async () => {
    const { stdout, status } = await play(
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

  // What a node of this protocol holds: test/testbed/external/maelstrom.test.ts. How a lost text is reported: test/cli/network-run.test.ts.
  thoroughly(() =>
    test('fail if they do not, and it is reported what was lost where', async () => {
      const { stdout, status } = await play(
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
      const [, outcome = ''] = /^outcome {2}(FAIL|INVALID), in real time/m.exec(stdout) ?? []; // the latter on a busy machine
      expect(status).toBe(outcome === 'INVALID' ? 3 : 1);
    }),
  );

  test('are ended by a wrong line, which is reported', async () => {
    const chatty = `${NETWORK}timeout: 60 s\n`;
    const { stderr, status } = await play(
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
