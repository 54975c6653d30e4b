// Tests the TypeScript client's event loop against the built program.

import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  type Application,
  EventLoop,
  faults,
  Network,
  type NetworkOptions,
} from '../../../clients/typescript/src/index.js';
import { startNetwork, startNode } from '../../../clients/typescript/src/testing/index.js';

let server: Network;
beforeAll(async () => void (server = await startNetwork({ nodes: 1, topology: 'line' })));
afterAll(() => server.close());

async function open(options: NetworkOptions = { topology: 'line', nodes: 2 }) {
  const network = await Network.open(server.address, '', { seed: 7, ...options });
  const loop = new EventLoop(network);
  onTestFinished(async () => {
    await loop.close();
    await network.delete();
    await network.close();
  });
  return { network, loop };
}

/** Returns an application that publishes two messages at random times and appends everything it sees to a trace. */
function createGreeter(trace: string[]) {
  return (app: Application) => {
    const texts = new Set<string>();
    const record = async (text: string): Promise<void> => {
      if (Math.random() < 0.05) await sleep(2);
      trace.push(`${app.time()} ${app.name} ${text}`);
    };
    app.onMessage(({ text }) => texts.add(text) && record(text));
    app.onMemberChange((update) => record(update.kind === 'change' ? update.member.name : 'snapshot'));
    let count = 0;
    const timer = app.callEvery(100 + 200 * app.random(), async () => {
      if (++count === 2) timer.cancel();
      await app.node.send(`${app.name}/${count}`);
    });
    return texts;
  };
}

async function runScenario(options: NetworkOptions): Promise<string[]> {
  const { network, loop } = await open({ nodes: 3, join: ['n1'], ...options });
  await network.awaitConverged();
  await network.addFaults(faults.loss(0.05), faults.delay(5));
  const trace: string[] = [];
  const greeters = await loop.start(createGreeter(trace));
  // On a busy machine, overdue timers would otherwise kill n3 before it receives its first snapshot.
  await loop.runUntil(() => trace.some((line) => line.endsWith('n3 snapshot')));
  loop.callLater(150, () => network.partition(['n1']));
  loop.callLater(300, () => network.kill('n3'));
  loop.callLater(400, () => network.restart('n3'));
  loop.callLater(600, () => network.heal());
  await loop.runFor(700);
  await loop.runUntil(() => [...greeters.values()].every(({ size }) => size === 6), { timeout: 100_000 });
  expect(greeters.size).toBe(3);
  expect(trace.filter((line) => line.endsWith('n3 snapshot'))).toHaveLength(2);
  return trace;
}

describe('EventLoop', () => {
  test('produces the same trace in 20 concurrent runs of one seed, and another trace for another seed', async () => {
    const traces = await Promise.all(Array.from({ length: 20 }, () => runScenario({})));
    for (const trace of traces) expect(trace).toEqual(traces[0]);
    expect(await runScenario({ seed: 8 })).not.toEqual(traces[0]);
  });

  test('runs the same application on real sockets', async () => {
    await runScenario({ engine: 'local' });
  });

  test('runs the same application on a standalone node, and starts it again after a restart', async () => {
    await using node = await startNode({ name: 'solo', cluster: 'test', membership: true });
    await using loop = new EventLoop(node);
    const greeters = await loop.start(createGreeter([]));
    await loop.runUntil(() => greeters.get('solo')?.size === 2);
    await node.kill();
    await loop.runUntil(() => greeters.size === 0);
    await node.restart();
    await loop.runUntil(() => greeters.get('solo')?.size === 2);
    await node.kill();
    await expect(new EventLoop(node).start(() => {})).rejects.toMatchObject({ isTransient: true });
  });

  test('delivers messages from a standalone node while a timer is always overdue', async () => {
    await using node = await startNode({ name: 'solo' });
    await using loop = new EventLoop(node);
    const texts: string[] = [];
    await loop.start((app) => app.onMessage(({ text }) => texts.push(text)));
    // Each timer becomes due while the handler of the other timer runs.
    for (let count = 0; count < 2; count++) loop.callEvery(1, () => sleep(3));
    loop.callLater(0, () => node.send('hello'));
    await loop.runUntil(() => texts.includes('hello'), { timeout: 30_000 });
  });

  test('runs no further handler or timer of a node that a handler has killed', async () => {
    const { loop } = await open();
    const calls: string[] = [];
    const instances = await loop.start((app) => {
      app.callLater(10, async () => {
        await app.node.kill();
        calls.push('killed');
        await app.node.send('fails, which counts as the crash');
      });
      app.callLater(10, () => calls.push('late'));
    }, 'n2..n2');
    await loop.runFor(100);
    expect([calls, instances.size]).toEqual([['killed'], 0]);
  });

  test('holds the timers of a paused node, and skips the calls that it has missed', async () => {
    const { network, loop } = await open();
    const times: number[] = [];
    await loop.start((app) => app.callEvery(100, () => times.push(app.time())), '*1');
    loop.callLater(150, () => network.pause('n1'));
    loop.callLater(450, () => network.resume('n1'));
    await loop.runFor(600);
    expect(times).toEqual([100, 450, 500, 600]);
  });

  test('warns if a pause of its node interrupts a handler', async () => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const { network, loop } = await open();
    const pauseAndSend = (app: Application) => network.pause('n1').then(() => app.node.send('late'));
    const instances = await loop.start((app) => app.callLater(10, () => pauseAndSend(app)), 'n1');
    await loop.runFor(100);
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/on n1 failed at 10 ms.*the node was paused/));
    expect(instances.size).toBe(1);
  });

  test('runs no timer of an application that failed to start', async () => {
    const { loop } = await open();
    const handler = vi.fn<() => void>();
    const create = (app: Application): never => {
      app.callLater(10, handler);
      throw new Error('broken');
    };
    await expect(loop.start(create, 'n1')).rejects.toMatchObject({ reason: 'HANDLER_FAILED' });
    await loop.runFor(100);
    expect(handler).not.toHaveBeenCalled();
  });

  test('starts applications in the order of the network', async () => {
    const { loop } = await open();
    expect([...(await loop.start(() => {}, 'n2', 'n1')).keys()]).toEqual(['n1', 'n2']);
  });

  test('counts a delay from the current time after the test has advanced the network', async () => {
    const { network, loop } = await open();
    await loop.runFor(10);
    await network.advance(1_000);
    let time = 0;
    loop.callLater(5, async () => (time = await loop.time()));
    await loop.runUntil(() => time > 0);
    expect(time).toBe(1_015);
  });

  test('reports a failed handler with its node, the time, the seed and the cause', async () => {
    const { loop } = await open();
    const cause = new Error('broken');
    await loop.start((app) => app.callLater(25, () => Promise.reject(cause)), 'n2');
    await expect(loop.runFor(100)).rejects.toMatchObject({
      reason: 'HANDLER_FAILED',
      message: 'the application on n2 failed at 25 ms (seed 7): Error: broken',
      cause,
    });
  });

  test('explains a timeout', async () => {
    const { network, loop } = await open();
    await network.partition(['n1']);
    await network.node('n1').send('hello');
    await expect(loop.runUntil(() => false, { timeout: 500 })).rejects.toMatchObject({
      reason: 'TIMED_OUT',
      message: expect.stringMatching(/within 500 ms of virtual time \(seed 7\); n2 is missing/),
    });
  });

  test('rejects misuse with an error that says what to do', async () => {
    const { network, loop } = await open();
    expect(() => new EventLoop(network.node('n1'))).toThrow(/pass the network/);
    expect(() => loop.callEvery(0, () => {})).toThrow(/more than 0 ms/);
    await expect(loop.start(() => {}, [])).rejects.toThrow(/no nodes are selected/);
    await expect(loop.start(() => {}, 'n9')).rejects.toMatchObject({ reason: 'UNKNOWN_NODE' });
    await expect(loop.start((app) => app.onMemberChange(() => {}), 'n1')).rejects.toThrow(/without membership/);
    await expect(loop.start(() => {})).rejects.toThrow(/n1 already has an application/);
    loop.callLater(0, () => loop.runFor(1));
    await expect(loop.runFor(1)).rejects.toThrow(/already running/);
    await loop.close();
    await expect(loop.runFor(1)).rejects.toMatchObject({ reason: 'CLIENT_CLOSED' });
  });
});
