import { expect, test } from 'vitest';
import {
  type Application,
  EventLoop,
  faults,
  type Network,
  network as networks,
  PeersterError,
} from '../../../clients/typescript/src/index.js';
import { checkDelivery, grade, sendFromAll, startNetwork } from '../../../clients/typescript/src/testing/index.js';
import { rejectionOf } from '../../support/rejection.js';

const { PROGRAM_INTERFACE_STDIO: STDIO } = networks.ProgramInterface;

const line = (nodes: number) => ({ topology: 'line', nodes }) as const;

/** The same check as in examples/grader.py. */
async function checkUnderFaults(network: Network): Promise<readonly string[]> {
  await network.addFaults([faults.loss(0.2), faults.withDuration(1_000, faults.partition(['n1', 'n2']))]);
  const texts = await sendFromAll(network);
  await network.awaitConverged();
  return checkDelivery(network, texts);
}

test.concurrent('grade returns FAIL if the check function reports a failure or times out', async () => {
  const rude = await grade(line(2), async () => ['n1 is rude']);
  expect([rude.exitCode, String(rude)]).toEqual([1, 'FAIL\nn1 is rude']);
  const partitioned = await grade(line(2), async (network) => {
    await network.partition(['n1']);
    await sendFromAll(network);
    await network.awaitConverged({ timeout: 1_000 });
    return [];
  });
  expect([partitioned.outcome, partitioned.reasons]).toEqual(['FAIL', [expect.stringContaining('the link from')]]);
});

test.concurrent('grade uses the link delays of a test', async () => {
  const check = async (network: Network) => {
    await network.node('n1').send('hello');
    await network.awaitConverged();
    return [String((await network.info()).network?.time?.nanos)];
  };
  await using network = await startNetwork({ ...line(3), seed: 1 });
  expect((await grade({ ...line(3), seed: 1 }, check)).reasons).toEqual(await check(network));
});

function fail(message: string): never {
  throw new Error(message);
}

test.concurrent.for<[string, (app: Application) => unknown]>([
  ['a long error', () => fail(`a long error${'x'.repeat(5_000_000)}`)],
  ['a lone surrogate', () => fail('a lone surrogate \ud83d')],
  ['process.exit(0)', () => process.exit(0)],
  ['unhandled rejection', ({ node }) => void node.send('x'.repeat(1_000_000))],
  ['uncaught exception', () => new Promise(() => setTimeout(fail, 0, 'in a timer'))],
])('grade fails an application that causes %s', async ([reason, bug]) => {
  const result = await grade(line(2), async (network) => {
    await using loop = new EventLoop(network);
    await loop.start((app) => app.callLater(1, () => bug(app)));
    await loop.runFor(2);
    return [];
  });
  expect([result.outcome, result.reasons]).toEqual(['FAIL', [expect.stringContaining(reason)]]);
});

test.concurrent('grade returns FAIL if the failures exceed the size of a request', async () => {
  const result = await grade(line(2), async () => Array.from({ length: 600 }, () => '😀'.repeat(5_000)));
  expect([result.outcome, result.reasons[0]]).toEqual(['FAIL', expect.stringContaining('😀😀')]);
});

test.concurrent('checkDelivery does not report the notice of a truncated log as a message', async () => {
  await using network = await startNetwork({ nodes: 1, cluster: 'c', settings: { maxLogEntries: 10 } });
  const texts = Array.from({ length: 40 }, (_, index) => String(index));
  for (const text of texts) await network.node('n1').send(text);
  expect(await checkDelivery(network, texts)).toEqual([expect.stringContaining('n1 is missing')]);
});

test.concurrent('grade counts an error outside a handler as a failure', async () => {
  const result = await grade(line(2), async () => fail('the replicas differ'));
  expect(String(result)).toMatch(/^FAIL\nthe check failed: Error: the replicas differ\n.*grade\.test\.ts/);
});

test.concurrent('grade rethrows an invalid call of the grading code instead of blaming the nodes under test', async () => {
  const mistaken = grade(line(2), async (network) => [(await network.node('n9').send('hello')).origin]);
  await expect(mistaken).rejects.toMatchObject({ reason: 'UNKNOWN_NODE' });
  await expect(mistaken).rejects.toBeInstanceOf(PeersterError);
});

test.concurrent.for([[undefined], [null], [false], ['n1 is rude'], [[['n1 is rude']]], [[undefined]]])(
  'grade rejects a check that returns %j',
  async ([returned]) => {
    const error = await grade(line(2), async () => returned as never).catch((thrown: unknown) => thrown);
    expect(String(error)).toMatch(/^TypeError: the check returned .* must return an array/);
  },
);

test.concurrent('grade rethrows the error for an argument of the wrong type', async () => {
  const mistaken = grade(line(2), async (network) => [(await network.node('n1').send(5 as never)).origin]);
  await expect(mistaken).rejects.toBeInstanceOf(TypeError);
});

test.concurrent('grade fails a program that does not start and reports its output', async () => {
  const external = { node: "sh -c 'echo no thanks; exit 3' {gossip} {name} {peers}" };
  const result = await grade({ ...line(2), external }, async () => []);
  expect([result.exitCode, String(result)]).toEqual([1, expect.stringContaining('no thanks')]);
});

test.concurrent('grade fails a program that exits before the check kills its node', async () => {
  const external = { node: 'node node.mjs', directory: 'test/fixtures/stdio-node', programInterface: STDIO };
  const result = await grade({ ...line(2), external }, async (network) => {
    await rejectionOf(network.node('n1').send('end')); // The program exits on this message.
    return network.kill('n1');
  });
  expect(String(result)).toMatch(/^FAIL\n.*n1 exited/);
});

test.concurrent('grade runs a stdio node in virtual time', async () => {
  const external = { node: 'node node.mjs', directory: 'test/fixtures/stdio-node', programInterface: STDIO };
  const result = await grade({ ...line(3), external }, async (network) => {
    expect((await network.info()).network?.engine).toBe(networks.NetworkEngine.NETWORK_ENGINE_EMULATED);
    return checkUnderFaults(network);
  });
  expect(String(result)).toBe('PASS');
});

test('checkDelivery compares many rumors in linear time', async () => {
  await using network = await startNetwork({ nodes: 1 });
  const texts = Array.from({ length: 5_000 }, (_, index) => String(index));
  for (let start = 0; start < texts.length; start += 1_000)
    await network.node('n1').sendBatch(texts.slice(start, start + 1_000));
  const before = process.cpuUsage();
  expect(await checkDelivery(network, [...Array<string>(500_000).fill('-'), ...texts])).toEqual([
    expect.stringMatching(/^n1 is missing: [-, ]+$/),
  ]);
  expect(process.cpuUsage(before).user).toBeLessThan(3_000_000);
});
