// Runs examples/maelstrom.py, a broadcast node that speaks Maelstrom's protocol, in networks with faults.

import { describe, expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { PROGRAM } from '../../support/build.js';
import { requires } from '../../support/requires.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { TestProcess } from '../test-processes.js';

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

/** A node that ignores the topology and sends each broadcast value directly to every node, including itself. */
const DIRECT_NODE = `
import json, sys
values = []
def send(dest, **body):
    print(json.dumps({"src": request["dest"], "dest": dest, "body": body}), flush=True)
for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    if body["type"] == "store":
        values.append(body["message"])
        continue
    if body["type"] == "broadcast":
        for node in range(4):
            send(f"n{node}", type="store", message=body["message"])
    send(request["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], messages=values)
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

  test('Maelstrom nodes reach nodes outside the default grid, unless a partition separates them', async () => {
    const node = write('direct.py', DIRECT_NODE);
    const { stdout, stderr } = await runNetwork(
      'direct',
      `nodes: 4
links: [{ delay: 200 ms }, { delay: 50 ms, on: { between: [n1, n4] } }]
warmUp: 0 s
workload: { from: n1, once: 300 ms }
timeline: [{ at: 0 s, partition: [[n3], "*"] }]
end: 3 s
assert: [noneLost]
`,
      '--interface=maelstrom',
      `--node=python3 ${node}`,
    );
    // In the grid, n4 is not a neighbor of n1.
    expect(stdout).toContain('4 nodes, grid');
    expect(stdout + stderr).not.toContain('no effect');
    expect(stdout).toContain('1 of 4 deliveries missing: message 1 from n1 never reached n3)');
    expect(stdout).toContain('node IDs          n1 is n0, n2 is n1, n3 is n2 and 1 more');
  });

  // test/testbed/launchers/maelstrom.test.ts covers delivery tracking for Maelstrom nodes, and
  // test/cli/network/run.test.ts covers the report of lost messages.
  test('Maelstrom nodes that do not retransmit fail, and the report lists the missing deliveries', {
    tags: ['extended'],
  }, async () => {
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
  });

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
      /n\d exited before it was ready: the process wrote a line that is not valid JSON.*: +got \{"id":1,"src":"c\d","dest":"n\d"/,
    );
    expect(status).toBe(1);
  });
});
