// Tests the race schedule of random faults through the TypeScript client.

import { describe, expect, test } from 'vitest';
import {
  type Application,
  EventLoop,
  Network,
  type NetworkOptions,
  type RandomFaultOptions,
} from '../../clients/typescript/src/index.js';
import { FailureReportFormat } from '../../src/gen/peerster/v1alpha/network.js';
import { startTestServer } from '../testbed/server/test-server.js';

/** A seed that aims at races, with short delays and frequent restarts. */
const RACE_SEED = 27;
const FAULT_MS = 2_000;

type Respond = (app: Application) => unknown;

async function open(options: NetworkOptions = {}): Promise<Network> {
  return Network.open((await startTestServer()).address, '', { nodes: 3, join: ['n1'], seed: RACE_SEED, ...options });
}

function readTrace({ rpc, name }: Network) {
  return rpc.getFailureReport({ network: name, format: FailureReportFormat.FAILURE_REPORT_FORMAT_TRACE });
}

function send(app: Application, destination = 'n1') {
  return app.node.send('hello', { destination, bestEffort: true });
}

/** Lets n2 respond to the requests of n1. Returns the times of n2's responses and restarts since the faults began. */
async function run(respond: Respond, { nodes = 'n2', storage = false } = {}) {
  await using network = await open({ storage });
  await network.awaitConverged();
  await using loop = new EventLoop(network);
  const starts: number[] = [];
  const responses: number[] = [];
  let replyCount = 0;
  await loop.start((app) => {
    if (app.name === 'n1') {
      app.callEvery(200, () => (storage ? app.node.send('request') : send(app, 'n2')));
      app.onMessage(({ origin }) => void (replyCount += Number(origin === 'n2')));
    }
    if (app.name !== 'n2') return;
    starts.push(app.time());
    app.onMessage(async ({ origin }) => {
      if (origin !== 'n1') return;
      await respond(app);
      responses.push(app.time());
    });
  });
  await network.injectRandomFaults(FAULT_MS, { nodes });
  const faults = (await network.info()).faults.map(({ description }) => description);
  await loop.runFor(FAULT_MS + 1_100);
  expect(await network.info()).toMatchObject({ faults: [], network: { failure: '' } });
  const elapsed = (at: number) => at - (starts[0] as number);
  const { digest } = await readTrace(network);
  return { restarts: starts.slice(1).map(elapsed), responses: responses.map(elapsed), replyCount, faults, digest };
}

describe('the race schedule', { tags: ['slow'] }, () => {
  test('restarts a node at the instant of some replies, which still arrive, and is reproducible', async () => {
    const result = await run(send);
    const { restarts, responses, replyCount, faults } = result;
    expect(faults).toEqual([expect.stringMatching(/^delay of 0-\d+ ms .*n2/)]);
    expect(restarts.length).toBeGreaterThan(1);
    const duringFaults = responses.filter((at) => at < FAULT_MS);
    expect(duringFaults).toEqual(expect.arrayContaining(restarts));
    expect(restarts.length).toBeLessThan(duringFaults.length);
    expect(replyCount).toBe(responses.length);
    expect(await run(send)).toEqual(result);
  });

  test.each<[string, boolean, Respond]>([
    ['replies from a timer', true, (app) => app.callLater(10, () => send(app))],
    ['replies with an ordinary private message', true, (app) => app.node.send('reply', { destination: 'n1' })],
    ['sends nothing', false, () => {}],
    ['forwards and then replies', false, (app) => send(app, 'n3').then(() => send(app))],
    ['replies and then forwards', false, (app) => send(app).then(() => send(app, 'n3'))],
    ['replies and then broadcasts', false, (app) => send(app).then(() => app.node.send('news'))],
  ])('restarts an application that %s: %s', async (_, isRestarted, respond) => {
    expect((await run(respond)).restarts.length > 0).toBe(isRestarted);
  });

  test('keeps the restarts within a budget if each restart causes further replies', async () => {
    await using network = await open({ nodes: 5 });
    await network.awaitConverged();
    await using loop = new EventLoop(network);
    const starts: number[] = [];
    await loop.start(async (app) => {
      starts.push(app.time());
      app.onMessage(({ origin, text }) =>
        text === 'hello' && origin !== app.name
          ? app.node.send('welcome', { destination: origin, bestEffort: true })
          : undefined,
      );
      for (const name of ['n1', 'n2', 'n3', 'n4', 'n5']) if (name !== app.name) await send(app, name);
    });
    await network.injectRandomFaults(FAULT_MS);
    await loop.runFor(FAULT_MS);
    // The initial budget is 100 restarts, and two seconds add at most 40.
    expect(starts.length - 5).toBeGreaterThan(100);
    expect(starts.length - 5).toBeLessThanOrEqual(141);
  });

  test('spares the nodes that are not selected', async () => {
    expect((await run(send, { nodes: 'n3' })).restarts).toEqual([]);
  });

  test('does not restart a node again for the stored messages that it handles when it starts', async () => {
    const { restarts } = await run(send, { storage: true });
    expect(restarts.length).toBeGreaterThan(1);
    expect(restarts).toEqual([...new Set(restarts)]);
  });

  test.each<[RandomFaultOptions & Pick<NetworkOptions, 'engine'> & { hasLoop?: boolean }, boolean]>([
    [{ kinds: ['delay', 'crash'] }, true],
    [{ kinds: ['delay', 'pause'] }, false],
    [{ kinds: ['loss', 'crash'] }, false],
    [{ hasLoop: false }, false],
    [{ engine: 'local' }, false],
  ])('appears in the trace with %j: %s', async ({ engine = 'emulated', hasLoop = true, ...options }, isUsed) => {
    await using network = await open({ engine });
    await using loop = new EventLoop(network);
    if (hasLoop) await loop.start(() => {});
    await network.injectRandomFaults(FAULT_MS, options);
    expect((await readTrace(network)).text.includes('race schedule:')).toBe(isUsed);
  });
});
