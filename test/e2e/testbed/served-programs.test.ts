// Tests external programs as nodes in networks that are created through NetworkService.
// test/testbed/server/access.test.ts covers the requests that the server rejects.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { NetworkEngine, NewNode, NodeFailureKind } from '../../../src/gen/peerster/v1alpha/network.js';
import { MachineMonitor } from '../../../src/testbed/checker/machine/machine-monitor.js';
import { callError } from '../../api/test-server.js';
import { requires } from '../../support/requires.js';
import { IDLE_MACHINE } from '../../support/submission-result.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { externalLineRequest, networkRequest, STDIO_NODE, startTestServer } from '../../testbed/server/test-server.js';

const { path: directory, write } = makeTestDirectory();

/**
 * A stdio node that prints its working directory, whether a given path exists, and its number of network interfaces.
 */
const SPY = `
import { existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { createInterface } from 'node:readline';
for await (const line of createInterface({ input: process.stdin })) {
  const seen = [process.cwd(), existsSync(process.argv[2]), Object.keys(networkInterfaces()).filter((name) => name !== 'lo').length];
  if (JSON.parse(line).event === 'start') console.log(JSON.stringify({ print: seen.join(' ') }));
  console.log('{"done":true}');
}`;

write('spy.mjs', SPY);

/** A stdio node that prints its process ID. The node n2 exits after its first step. */
const QUITTER = `
while read -r event; do
  printf '{"print":"%s"}\\n{"done":true}\\n' $$
  case $event in *'"name":"n2"'*) echo the bug >&2; exit 3; esac
done`;

write('quit.sh', QUITTER);

const startServer = () => startTestServer({ programs: { allowsPrograms: true } });

test('a network of stdio nodes defaults to the emulated engine and delivers messages to a node that is added later', async () => {
  const { networks, node } = await startServer();
  const { network } = await networks.createNetwork(externalLineRequest(STDIO_NODE));
  expect(network?.engine).toBe(NetworkEngine.NETWORK_ENGINE_EMULATED);
  await networks.addNodes({
    nodes: [{ neighbors: ['n2'], program: { ...STDIO_NODE, node: 'node node.mjs --reusable' } }],
  });
  await node('n1').sendMessage({ text: 'by lines' });
  await networks.awaitConverged({ timeout: { seconds: 60n } });
  expect((await node('n3').listMessages({})).messages.map(({ text }) => text)).toEqual(['by lines']);
});

test('ListNodeFailures keeps every exit of a program after a restart or a removal, and omits requested stops', async () => {
  const { networks, node } = await startServer();
  await networks.createNetwork(externalLineRequest({ ...STDIO_NODE, node: 'node node.mjs --fault crash-on-publish' }));
  const [n1, n2] = [{ nodes: { names: ['n1'] } }, { nodes: { names: ['n2'] } }];
  await networks.crashNodes(n1);
  await networks.restartNodes(n1);
  await node('n1').shutdown({});
  for (const next of [() => networks.restartNodes(n2), () => networks.removeNodes(n2)]) {
    await callError(node('n2').sendMessage({ text: 'fatal' }));
    await networks.advance({ duration: { seconds: 1n } });
    await next();
  }
  const first = await networks.listNodeFailures({ pageSize: 1 });
  const second = await networks.listNodeFailures({ pageToken: first.nextPageToken });
  expect([first.failures, second.failures]).toEqual(
    ['0', '1'].map((seconds) => [
      {
        node: 'n2',
        kind: NodeFailureKind.NODE_FAILURE_KIND_EXIT,
        description: expect.stringMatching(`^at ${seconds}.000 s, n2 crashed: .*the planted bug.*last output:`),
      },
    ]),
  );
});

describe('a stdio node that has exited after its last step', () => {
  const DESCRIPTION = 'at 0.000 s, n2 exited: exit status 3; last output:\n  the bug';

  async function startAndAwaitExit() {
    const { networks, node } = await startServer();
    await networks.createNetwork(externalLineRequest({ ...STDIO_NODE, directory, node: 'sh quit.sh' }));
    const [line] = (await networks.listOutputLines({ node: 'n2' })).lines;
    await vi.waitFor(() => expect(() => process.kill(Number(line), 0)).toThrow('ESRCH'), 10_000);
    const describeFailure = async () => (await networks.listNodeFailures({})).failures[0]?.description;
    return { networks, node, describeFailure };
  }

  test('ListNodeFailures lists the exit', async () => {
    const { describeFailure } = await startAndAwaitExit();
    expect(await describeFailure()).toBe(DESCRIPTION);
  });

  test('GetReport reports the exit', async () => {
    const { networks, describeFailure } = await startAndAwaitExit();
    expect((await networks.getReport({})).json).toContain('n2 exited: exit status 3');
    expect(await describeFailure()).toBe(DESCRIPTION);
  });

  test('RestartNodes does not hide the exit', async () => {
    const { networks, describeFailure } = await startAndAwaitExit();
    await networks.restartNodes({ nodes: { names: ['n2'] } });
    expect(await describeFailure()).toBe(DESCRIPTION);
  });

  test('Shutdown fails with the cause of the exit', async () => {
    const { node, describeFailure } = await startAndAwaitExit();
    expect((await callError(node('n2').shutdown({}))).message).toBe(
      'n2 is down (Exited with status 3 after printing "the bug"); use RestartNodes to restart it',
    );
    expect(await describeFailure()).toBe(DESCRIPTION);
  });
});

test('AddNodes rejects a stdio node unless the network was created with an external program', async () => {
  const { networks, node } = await startServer();
  const joining = NewNode.fromPartial({ name: 'other', neighbors: ['n2'], program: STDIO_NODE });
  await networks.createNetwork(
    networkRequest('line', 2, { engine: NetworkEngine.NETWORK_ENGINE_UNSPECIFIED, nodes: [joining] }),
  );
  await node('other').sendMessage({ text: 'by lines' });
  await networks.awaitConverged({ timeout: { seconds: 60n } });
  expect((await node('n1').listMessages({})).messages.map(({ text }) => text)).toEqual(['by lines']);
  await networks.createNetwork(networkRequest('line', 2, { name: 'plain' }));
  await expect(networks.addNodes({ network: 'plain', nodes: [joining] })).rejects.toThrow('with the "course" option');
  await networks.createNetwork(networkRequest('line', 2, { name: 'ours', course: true }));
  const late = await callError(networks.addNodes({ network: 'ours', nodes: [joining] }));
  expect(late).toMatchObject({
    reason: 'UNSUPPORTED',
    message: expect.stringMatching(/the network must be created with at least one external node/),
  });
});

test("a sandboxed stdio node cannot see the host's files or network interfaces", requires('sandbox'), async () => {
  const { networks } = await startServer();
  const spy = { ...STDIO_NODE, node: `node spy.mjs ${directory}/spy.mjs`, directory };
  for (const [sandboxed, seen] of [
    [false, / true \d+$/],
    [true, /^\/Peerster false 0$/],
  ] as const) {
    const name = `sandboxed-${sandboxed}`;
    await networks.createNetwork(externalLineRequest({ ...spy, sandboxed }, { name }));
    const { lines: printed } = await networks.listOutputLines({ network: name, node: 'n1' });
    expect(printed).toEqual([expect.stringMatching(seen)]);
  }
});

const LIMIT = { nanos: 100_000_000 };
const HANGING_NODE = "sh -c 'sleep 60' {gossip} {name} {peers}";
const FAILING_PROGRAMS = {
  'start timeout': { node: HANGING_NODE, limits: { start: LIMIT } },
  'build timeout': { node: HANGING_NODE, directory, build: ['sleep 60'], limits: { build: LIMIT } },
  crash: { node: "sh -c 'exit 3' {gossip} {name} {peers}" },
};

test.each([
  ['start timeout', 'a busy', true],
  ['build timeout', 'a busy', true],
  ['start timeout', 'an idle', false],
  ['crash', 'a busy', false],
] as const)('CreateNetwork marks a %s on %s machine as unclear: %s', async (failure, machine, isUnclear) => {
  // Replace the load of the machine that runs this test.
  const report = { ...IDLE_MACHINE, cpuSteal: machine === 'a busy' ? 0.9 : 0 };
  const spies = [
    vi.spyOn(MachineMonitor.prototype, 'report').mockReturnValue(report),
    vi.spyOn(MachineMonitor.prototype, 'describeStalls').mockReturnValue(undefined),
  ];
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
  });
  const { networks } = await startServer();
  const { reason, message, metadata } = await callError(
    networks.createNetwork(externalLineRequest(FAILING_PROGRAMS[failure])),
  );
  expect(reason).toBe('PROGRAM_FAILED');
  expect(['unclear' in metadata, message.includes('the machine was overloaded')]).toEqual([isUnclear, isUnclear]);
});
