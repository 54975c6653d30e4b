// A sample of test/testbed/runner/verdicts.test.ts with real processes and sockets, through files and through a client.

import { cpSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type Network, network as networks } from '../../../clients/typescript/src/index.js';
import { checkDelivery, grade, startNetwork } from '../../../clients/typescript/src/testing/index.js';
import { ROOT } from '../../architecture/sources.js';
import { requires } from '../../support/requires.js';
import { runCommand } from '../../support/run-command.js';
import { makeTestDirectory } from '../../support/test-directory.js';

const { write } = makeTestDirectory();

/** Returns Python code that runs `action` if a previous process of the node has left its lock file behind. */
const ifLocked = (action: string) => `
if "-name" in " ".join(sys.argv):
    if os.path.exists("lock"): ${action}
    open("lock", "w").close()`;

/** Python code that turns examples/node.py into each program. */
const VARIANTS = {
  correct: '',
  'exits at its second start': ifLocked('sys.exit("already running")'),
  'exits slowly at its second start': ifLocked('time.sleep(2); sys.exit("already running")'),
  'drops messages': 'Gossiper.on_send = lambda self, text, to: self.rumors or self.publish(text)',
  'has a client that hangs': 'if "-msg=2 " in " ".join(sys.argv): time.sleep(99)',
  'has a slow client': 'if "-msg=2 " in " ".join(sys.argv): time.sleep(2)',
  'exits on a rumor': 'Gossiper.on_rumor = lambda *args: os._exit(7)',
};

let programCount = 0;

function createProgram(variant: keyof typeof VARIANTS) {
  const source = readFileSync(join(ROOT, 'examples/node.py'), 'utf8');
  const changed = source.replace('run(Gossiper)', `import os, sys, time\n${VARIANTS[variant]}\nrun(Gossiper)`);
  const directory = dirname(write(`${++programCount}/node.py`, changed));
  cpSync(join(ROOT, 'clients/python/src/gossipnode'), join(directory, 'gossipnode'), { recursive: true });
  return { directory, node: 'python3 node.py', client: 'python3 node.py' };
}

const RESTART = 'timeline: [{ at: 3 s, crash: n2 }, { at: 3 s, restart: n2, memory: lost }]';

describe('external programs on sockets', requires('python'), () => {
  test.for([
    ['correct', RESTART, /outcome {2}PASS/],
    ['has a slow client', 'timeline: [{ at: 1900 ms, pause: n1 }, { at: 8 s, crash: n1 }]', /outcome {2}PASS/],
    ['exits at its second start', RESTART, /outcome {2}FAIL.*already running/s],
    ['exits slowly at its second start', `${RESTART}\nend: 4 s`, /outcome {2}FAIL.*already running/s],
    ['exits on a rumor', 'timeline: { at: 3 s, remove: n2 }', /outcome {2}FAIL.*n2 exited/s],
    [
      'has a client that hangs',
      'timeline: { at: 8 s, crash: n1 }',
      /outcome {2}(FAIL|INVALID).*had not published a message/s,
    ],
    ['drops messages', 'timeline: { at: 4 s, crash: n1 }', /FAILED .*n1 never sent 1 accepted message/],
  ] as const)('network run judges the program "%s" despite later actions', async ([variant, keys, expected]) => {
    const program = createProgram(variant);
    const file = write(
      `${programCount}.yaml`,
      `nodes: 2\ntopology: line\nwarmUp: 0\nprograms: ${JSON.stringify(program)}\nassert: noneLost
workload: { from: n1, every: 100 ms, messages: 2 }\n${keys}`,
    );
    const { lines, errorLines } = await runCommand('network', 'run', file);
    expect(lines.join('\n'), errorLines.join('\n')).toMatch(expected);
  });

  test.for(['end', 'timeout'])('a message that is still queued at the "%s" makes the run INVALID', async (key) => {
    const program = createProgram('has a slow client');
    const file = write(
      `${programCount}.yaml`,
      `nodes: 2\ntopology: line\nwarmUp: 0\nprograms: ${JSON.stringify(program)}\nassert: noneLost
workload: { from: n1, every: 100 ms, messages: 2 }\n${key}: 2 s`,
    );
    const { lines } = await runCommand('network', 'run', file);
    expect(lines.join('\n')).toMatch(new RegExp(`outcome {2}INVALID.*still queued for n1; increase "${key}"`, 's'));
  });

  test('a failed restart fails the waits and the result, even if the harness ignores its error', async () => {
    await using network = await startNetwork({ nodes: 2, external: createProgram('exits at its second start') });
    await expect(network.restart('n2')).rejects.toThrow('already running');
    await expect(network.awaitConverged()).rejects.toMatchObject({ reason: 'PROGRAM_FAILED' });
    expect(await checkDelivery(network, [])).toEqual([expect.stringContaining('already running')]);
    await network.remove('n2');
    await network.awaitConverged();
    expect((await network.result()).outcome).toBe('FAIL');
  });

  test('grade reports an exit once, although the wait reports it too', async () => {
    const result = await grade({ nodes: 2, external: createProgram('exits on a rumor') }, async (network) => {
      await network.node('n1').send('hello');
      await network.awaitConverged();
      return [];
    });
    expect([result.outcome, result.reasons]).toEqual(['FAIL', [expect.stringContaining('n2 exited')]]);
  });
});

test('a stop through Shutdown is not a failure, whether the call goes to the testbed or to the node', async () => {
  const countDown = async (network: Network) =>
    (await network.nodeStatuses()).filter(({ state }) => state === networks.NodeState.NODE_STATE_DOWN).length;
  await using network = await startNetwork({ nodes: 3, engine: 'processes' });
  const [, , n3] = await network.nodeStatuses();
  await network.node('n2').shutdown();
  expect(await runCommand('call', 'Shutdown', `--address=${n3?.uiAddress}`)).toMatchObject({
    status: 0,
    errorLines: [],
  });
  await expect.poll(() => countDown(network)).toBe(2);
  await network.awaitConverged();
  expect(String(await network.result())).toBe('PASS');
});
