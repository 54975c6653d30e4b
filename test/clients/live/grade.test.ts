import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { CallError, faults, type Network, network as networks } from '../../../clients/typescript/src/index.js';
import { grade, submission } from '../../../clients/typescript/src/testing/index.js';

const { PROGRAM_INTERFACE_STDIO: STDIO } = networks.ProgramInterface;

const line = (nodes: number) => ({ shape: { $case: 'topology', value: { name: 'line', nodes } } }) as const;

/** As examples/grader.py does it. */
async function play(network: Network): Promise<readonly string[]> {
  await network.addFaults([faults.loss(0.2), faults.lasting(1_000, faults.partition('n1', 'n2'))]);
  const texts = await network.sendFromAll();
  await network.awaitConverged();
  return network.undelivered(texts);
}

test.concurrent('what was found wrong, and what nodes do not do for the grader, fails them', async () => {
  const rude = await grade(line(2), async () => ['n1 is rude']);
  expect([rude.status, String(rude)]).toEqual([1, 'FAIL\nn1 is rude']);
  const cut = await grade(line(2), async (network) => {
    await network.partition(['n1']);
    await network.sendFromAll();
    await network.awaitConverged({ timeout: 1_000 });
    return [];
  });
  expect([cut.outcome, cut.reasons]).toEqual(['FAIL', [expect.stringContaining('the link from')]]);
});

test.concurrent('a mistake of the grader fails nobody', async () => {
  const mistaken = grade(line(2), async (network) => [(await network.node('n9').send('hello')).origin]);
  await expect(mistaken).rejects.toMatchObject({ reason: 'UNKNOWN_NODE' });
  await expect(mistaken).rejects.toBeInstanceOf(CallError);
});

test.concurrent('an external program that does not start fails, with what it said', async () => {
  const program = { node: "sh -c 'echo no thanks; exit 3' {gossip} {name} {peers}" };
  const result = await grade({ ...line(2), program }, async () => []);
  expect([result.status, String(result)]).toEqual([1, expect.stringContaining('no thanks')]);
  expect(submission('students/ann')).toEqual({ directory: resolve('students/ann') });
});

test.concurrent('a stdio node is graded in virtual time', async () => {
  const program = { node: 'node node.mjs', directory: resolve('test/fixtures/stdio-node'), programInterface: STDIO };
  const result = await grade({ ...line(3), program }, async (network) => {
    expect((await network.describe()).network?.engine).toBe(networks.NetworkEngine.NETWORK_ENGINE_EMULATED);
    return play(network);
  });
  expect(String(result)).toBe('PASS');
});
