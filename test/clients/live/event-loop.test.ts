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

async function open(options: NetworkOptions = { topology: 'line', nodes: 2 }, clockSkew = 0) {
  const network = await Network.open(server.address, '', { seed: 7, ...options });
  const loop = new EventLoop(network, { clockSkew });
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

/** Runs applications with storage and skewed clocks, and kills a node while its handler waits for replicas. */
async function runWithWaits(seed: number): Promise<string[]> {
  const { network, loop } = await open({ nodes: 3, join: ['n1'], storage: true, seed }, 500);
  await network.awaitConverged();
  await network.addFaults(faults.loss(0.05), faults.delay(5));
  await network.partition('n3');
  const trace: string[] = [];
  const clocks = await loop.start((app) => {
    createGreeter(trace)(app);
    app.callLater(20, () => void app.node.send('not awaited'));
    app.callLater(50, async () => {
      trace.push(`${app.name} waits`);
      await app.node.send('replicated', { minReplicas: 2 });
      trace.push(`${app.name} continues`);
    });
    return app;
  });
  expect(new Set([...clocks.values()].map((app) => app.time())).size).toBe(3);
  loop.callLater(300, () => network.kill('n3'));
  loop.callLater(400, () => network.restart('n3'));
  loop.callLater(600, () => network.heal());
  await loop.runFor(8_000);
  expect(trace.filter((line) => line.startsWith('n3'))).toEqual(['n3 waits', 'n3 waits', 'n3 continues']);
  return trace;
}

describe('EventLoop', () => {
  test('produces the same trace in 20 concurrent runs of one seed, and another trace for another seed', async () => {
    const traces = await Promise.all(Array.from({ length: 20 }, () => runWithWaits(7)));
    for (const trace of traces) expect(trace).toEqual(traces[0]);
    expect(await runWithWaits(8)).not.toEqual(traces[0]);
  });

  test.each(['emulated', 'local'] as const)('runs an application through faults on the %s engine', async (engine) => {
    await runScenario({ engine });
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

  test('ends a run on time and keeps the application if a standalone node does not respond', async () => {
    await using node = await startNode({ name: 'solo' });
    await using loop = new EventLoop(node);
    await expect(loop.start(() => {}, 'other')).rejects.toMatchObject({ reason: 'UNKNOWN_NODE' });
    const apps = await loop.start((app) => app);
    vi.spyOn(node, 'info').mockImplementation((options) => sleep(30_000, undefined as never, options));
    const start = performance.now();
    await loop.runFor(10);
    expect(performance.now() - start).toBeLessThan(10_000);
    expect(apps.size).toBe(1);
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

  test('serves concurrent calls in turn, including the calls that no handler awaits', async () => {
    const { loop } = await open({ topology: 'line', nodes: 2, storage: true });
    const texts: string[] = [];
    await loop.start(async (app) => {
      app.onMessage(({ text }) => texts.push(text));
      await Promise.all([app.node.send('a'), app.node.send('b')]);
      void app.node.send('c').then(() => app.node.send('d'));
      void new Promise<void>((resolve) => app.callLater(0, resolve)).then(() => app.node.send('e'));
      app.callLater(0, () => app.node.send('f'));
    }, 'n1');
    await loop.runFor(1_000);
    expect(texts.join('')).toBe('abcdef');
  });

  test('runs other timers while a handler searches and downloads', async () => {
    const { network, loop } = await open();
    const { metahash } = await network.node('n2').share('notes.txt', new Uint8Array(100));
    await network.addFaults(faults.delay(50));
    await network.node('n2').send('route');
    await network.awaitConverged();
    const trace: string[] = [];
    loop.callLater(0, async () => {
      loop.callLater(10, () => trace.push('timer'));
      for await (const _ of network.node('n1').search(['notes'])) trace.push('match');
      loop.callLater(10, () => trace.push('timer'));
      trace.push((await network.node('n1').download(metahash, 'copy.txt').file()).name);
    });
    await loop.runUntil(() => trace.includes('copy.txt'));
    expect(trace).toEqual(['timer', 'match', 'timer', 'copy.txt']);
  });

  test('ends an unlimited run when its signal aborts or the loop closes', async () => {
    const { loop } = await open();
    await expect(loop.runFor(undefined, { signal: AbortSignal.timeout(20) })).rejects.toThrow(/timeout/);
    void sleep(20).then(() => loop.close());
    await expect(loop.runFor()).rejects.toMatchObject({ reason: 'CLIENT_CLOSED' });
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

  test('reports a failed handler with its node, the time and the cause', async () => {
    const { loop } = await open();
    const cause = new Error('broken');
    await loop.start((app) => app.callLater(25, () => Promise.reject(cause)), 'n2');
    await expect(loop.runFor(100)).rejects.toMatchObject({
      reason: 'HANDLER_FAILED',
      message: 'the timer of n2 failed at 0.025 s: Error: broken',
      cause,
    });
  });

  test('explains a timeout', async () => {
    const { network, loop } = await open();
    await network.partition(['n1']);
    await network.node('n1').send('hello');
    await expect(loop.runUntil(() => false, { timeout: 500 })).rejects.toMatchObject({
      reason: 'TIMED_OUT',
      message: expect.stringMatching(/after 0\.5 s of virtual time: n2 is missing/),
    });
  });

  test('rejects misuse with an error that says what to do', async () => {
    const { network, loop } = await open();
    expect(() => new EventLoop(network.node('n1'))).toThrow(/pass the network/);
    expect(() => loop.callEvery(0, () => {})).toThrow(/must be positive/);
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

test('applications receive best-effort messages in the order of arrival, after a pause but not after a restart', async () => {
  const { network, loop } = await open({ nodes: 2, join: ['n1'], storage: true });
  await network.awaitConverged();
  const texts: string[] = [];
  await loop.start((app) => app.onMessage(({ text }) => void texts.push(text)), 'n2');
  const send = (text: string, bestEffort: boolean) => network.node('n1').send(text, { destination: 'n2', bestEffort });
  await loop.runFor(100);
  // Another client moves the clock, so that the messages arrive before the application runs.
  await using other = await Network.open(server.address, network.name);
  for (const [text, bestEffort] of [
    ['a', true],
    ['logged', false],
    ['a', true],
  ] as const) {
    await send(text, bestEffort);
    await other.advance(100);
  }
  await network.pause('n2');
  await send('paused', true);
  await loop.runFor(100);
  await network.resume('n2');
  await loop.runFor(100);
  expect(texts.splice(0)).toEqual(['a', 'logged', 'a', 'paused']);
  await network.kill('n2');
  await network.restart('n2');
  await loop.runFor(1_000);
  expect(texts).toEqual(['logged']);
});

test('runUntil rejects a condition whose result is always truthy', async () => {
  const { loop } = await open();
  for (const condition of [
    function* () {},
    async function* () {},
    () => [false],
    async () => [].values(),
    () => () => false,
  ])
    await expect(loop.runUntil(condition as never)).rejects.toThrow(/always truthy: return a boolean/);
});

test('the waits of the test fail while a loop has applications in virtual time', async () => {
  const { network, loop } = await open();
  await expect(loop.start(() => {}, 'n9')).rejects.toMatchObject({ reason: 'UNKNOWN_NODE' });
  await network.advance(1);
  await loop.start(() => {});
  const inCondition = () => loop.runUntil(async () => (await network.advance(1)) > 0);
  for (const wait of [
    () => network.advance(1),
    () => network.awaitConverged(),
    () => network.runUntil({}),
    inCondition,
  ])
    await expect(wait()).rejects.toThrow(/would skip the applications.*loop\.runFor.*loop\.runUntil/);
  await loop.close();
  await network.awaitConverged();

  const real = await open({ topology: 'line', nodes: 2, engine: 'local' });
  await real.loop.start(() => {});
  await real.network.advance(1);
});
