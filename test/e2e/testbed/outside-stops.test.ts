// Tests the verdict of a run whose node is stopped or killed by another program, on each engine with real sockets.

import { afterEach, describe, expect, test } from 'vitest';
import { connect } from '../../../clients/typescript/src/connect.js';
import type { Engine } from '../../../src/testbed/engines/engine.js';
import type { ScenarioRunner } from '../../../src/testbed/runner/scenario-runner.js';
import type { EngineKind } from '../../../src/testbed/scenario/scenario-node.js';
import { openScenario } from '../../support/scenarios.js';
import { read } from '../../testbed/network-file/files.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

const N2 = 1;
const STOPPED = { outcome: 'PASS', reasons: [], remark: 'n2 stopped on a request from outside the run' };

/** Opens a ring of three nodes, and returns it with the process ID of n2 if that node has a process. */
async function open(engine: EngineKind, keys: string) {
  const nodes = engine === 'attached' ? ['n1', 'n2', 'n3'] : [];
  const started = await Promise.all(nodes.map((name) => programs.node(`--name=${name}`, '--allow-attach')));
  const attached = started.map(({ info }) => ({ name: info.name, api: info.uiAddress, gossip: info.gossipAddress }));
  const file = `nodes: 3\ntopology: ring\nwarmUp: 0\nassert: [noneLost, inOrder]
workload: { from: [n1, n2], every: 20 ms, messages: 25 }\n${keys}`;
  const network = await openScenario({ ...read(file), engine, attached }, { engine, seed: 1 });
  const output = JSON.stringify((await network.engine.printed(N2)) ?? []);
  return { network, pid: started[N2]?.info.pid ?? Number(/pid\\":(\d+)/.exec(output)?.[1]) };
}

async function shutDown(engine: Engine): Promise<void> {
  const connection = connect(engine.uiAddress(N2) as string);
  await connection.node.shutdown({}).finally(() => connection.close());
}

const awaitDown = ({ engine }: ScenarioRunner) => expect.poll(() => engine.state(N2), { timeout: 20_000 }).toBe('down');

const ACTIONS = `
  - { at: 100 ms, publish: { from: n2, text: skipped } }
  - { at: 100 ms, pause: n2 }
  - { at: 100 ms, resume: n2 }
  - { at: 100 ms, unlink: [n1, n2] }
  - { at: 100 ms, link: [n1, n2] }
  - { at: 100 ms, crash: n2 }`;

describe.each(['local', 'processes', 'attached'] as const)('a run on the %s engine', (engine) => {
  test('skips the actions of a node that has stopped before the timeline', async () => {
    const { network } = await open(engine, `timeline:${ACTIONS}\n  - { at: 200 ms, remove: n2 }`);
    await shutDown(network.engine);
    await awaitDown(network);
    expect(await network.run()).toMatchObject({ result: STOPPED, report: { rumors: 25 } });
  });

  test('skips the messages of a node that is still handing over its messages', async () => {
    const { network } = await open(
      engine,
      `settings: { drainTimeout: 1 s }\nlinks: { loss: 100% }\nend: 1 s
timeline: [{ at: 400 ms, publish: { from: n2, text: skipped } }, { at: 400 ms, unlink: [n1, n2] }]`,
    );
    await network.engine.publish(N2, 'unconfirmed');
    const stop = shutDown(network.engine).catch(String);
    await network.execute(() => false);
    await awaitDown(network);
    const { result } = await network.finish();
    expect(await stop).toContain('DATA_LOSS');
    expect(result).toMatchObject({ failures: [], remark: STOPPED.remark });
    expect(result.scheduleProblems).toBeUndefined();
  });

  test('names a node that has refused messages, even if its handover outlasts the run', async () => {
    const { network } = await open(engine, 'links: { loss: 100% }\nend: 1 s');
    await network.engine.publish(N2, 'unconfirmed');
    void shutDown(network.engine).catch(String);
    expect((await network.run()).result).toMatchObject({ remark: STOPPED.remark });
  });
});

test.each([
  ['local', 'kept'],
  ['processes', 'lost'],
] as const)('the timeline restarts a stopped node on the %s engine', async (engine, memory) => {
  const restart = `{ at: 600 ms, restart: n2, memory: ${memory} }`;
  const { network } = await open(
    engine,
    `timeline:${ACTIONS}\n  - ${restart}\n  - { at: 600 ms, publish: { from: n2, text: back } }`,
  );
  await shutDown(network.engine);
  await awaitDown(network);
  expect(await network.run()).toMatchObject({ result: STOPPED, report: { rumors: 26, deliveries: 52 } });
});

test('the timeline restarts a node that has finished its stop during a simulated crash', async () => {
  const { network } = await open(
    'local',
    `settings: { drainTimeout: 500 ms }
timeline: [{ at: 0, partition: [n2, '*'], for: 2 s }, { at: 400 ms, crash: n2 }, { at: 2 s, restart: n2, memory: kept }]`,
  );
  const running = network.run();
  await expect.poll(() => network.engine.vector(N2)).not.toEqual([]);
  void network.engine.control(N2)?.leave();
  const { result } = await running;
  expect([result.remark, result.scheduleProblems, network.engine.state(N2)]).toEqual([STOPPED.remark, undefined, 'up']);
});

test("the timeline's own restarts are no stops from outside", async () => {
  const { network } = await open('local', 'timeline: [{ at: 1 s, crash: n3 }, { at: 1 s, restart: n3, memory: lost }]');
  expect((await network.run()).result).toMatchObject({ outcome: 'PASS', remark: undefined });
});

describe.each(['processes', 'attached'] as const)('a signal to a node of the %s engine', (engine) => {
  test('stops the node on request, also if it is repeated', async () => {
    // The node waits two seconds for its paused neighbors to confirm its departure.
    const { network, pid } = await open(engine, `membership: true\ntimeline:${ACTIONS}`);
    await expect
      .poll(async () => network.engine.instance(N2).remote?.fetchMembers(AbortSignal.timeout(5_000)))
      .toHaveLength(3);
    for (const node of [0, 2]) await network.engine.pause(node);
    const repeat = setInterval(() => {
      try {
        process.kill(pid, 'SIGTERM');
      } catch {
        // The process has exited.
      }
    }, 50);
    await awaitDown(network).finally(() => clearInterval(repeat));
    for (const node of [0, 2]) await network.engine.resume(node);
    expect((await network.run()).result).toMatchObject(STOPPED);
  });

  test('fails the run with a report if it kills the node', async () => {
    const { network, pid } = await open(engine, `timeline:${ACTIONS}`);
    const running = network.run();
    process.kill(pid, 'SIGKILL');
    const { result } = await running;
    expect(result).toMatchObject({ outcome: 'FAIL', failures: [expect.stringContaining('n2')], remark: undefined });
  });
});

test('a simulated crash does not excuse the death of an attached process', async () => {
  const { network, pid } = await open('attached', '');
  await network.engine.crash(N2);
  process.kill(pid, 'SIGKILL');
  expect((await network.run()).result).toMatchObject({ outcome: 'FAIL', failures: [expect.stringContaining('n2')] });
});
