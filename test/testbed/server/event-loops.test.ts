// Tests RunEventLoop. test/clients/event-loop-scenarios.test.ts covers the scheduling rules.

import { Readable } from 'node:stream';
import { type CallOptions, Metadata, Status } from 'nice-grpc-common';
import { describe, expect, test } from 'vitest';
import { fromDuration, fromTimestamp, toDuration } from '../../../clients/typescript/src/durations.js';
import { type Application, EventLoop, Network } from '../../../clients/typescript/src/index.js';
import { type NetworkOptions, toCreateRequest } from '../../../clients/typescript/src/network-options.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import * as api from '../../../src/gen/peerster/v1alpha/network.js';
import { connectInProcess } from '../../../src/testbed/server/in-process-connection.js';
import { callError } from '../../api/test-server.js';
import { STDIO_NODE, startTestServer, type TestServer } from './test-server.js';

type Request = api.DeepPartial<api.RunEventLoopRequest>;

/** A deadline that a test reaches only if an expected event is missing, in milliseconds. */
const FAR_MS = 40_000;
const LINE = { topology: 'line', nodes: 2, seed: 1 };
const N2 = { nodes: { names: ['n2'] } };
const OPEN: Request = { action: { $case: 'open', value: {} } };

const start = (...names: string[]): Request => ({ action: { $case: 'start', value: { nodes: { names } } } });
const wait = (ms: number): Request => ({
  action: { $case: 'next', value: { wait: true, hasCondition: true, deadline: toDuration(ms) } },
});
const call = (method: string, request: Uint8Array = new Uint8Array()): Request => ({
  action: { $case: 'call', value: { taskId: 1, node: 'n2', method: `/peerster.${method}`, request } },
});
const ADVANCE = call(
  'v1alpha.NetworkService/Advance',
  api.AdvanceRequest.encode(api.AdvanceRequest.fromPartial({ duration: toDuration(FAR_MS) })).finish(),
);

/** Opens a stream. Returns a function that sends a request and returns its response. */
function openStream({ networks }: TestServer, options: CallOptions = {}) {
  const requests = new Readable({ objectMode: true, read: () => {} });
  const responses = networks.runEventLoop(requests, options)[Symbol.asyncIterator]();
  return async (request: Request): Promise<api.RunEventLoopResponse> => {
    requests.push(request);
    return (await responses.next()).value;
  };
}

/** Starts a loop whose task 1 is an application on n2. */
async function startLoop(options: NetworkOptions = {}, callOptions: CallOptions = {}) {
  const server = await startTestServer({ programs: { allowsPrograms: true } });
  await server.networks.createNetwork(toCreateRequest({ ...LINE, ...options }));
  const send = openStream(server, callOptions);
  /** Consumes the next event other than `caughtUp`. Returns its text or its kind, or undefined at the deadline. */
  const next = async (deadline = FAR_MS): Promise<string | undefined> => {
    const { batch, outcome } = await send(wait(deadline));
    if (outcome !== undefined) return outcome.$case === 'error' ? outcome.value.message : undefined;
    const payload = batch?.events[0]?.payload;
    if (payload !== undefined) await send({ consumedEventCount: 1 });
    if (payload === undefined || payload.$case === 'caughtUp') return next(deadline);
    return payload.$case === 'message' ? payload.value.text : payload.$case;
  };
  const now = async () => fromDuration((await server.networks.getNetwork({})).network?.time);
  await send(OPEN);
  await send(start('n2'));
  expect(await next()).toBe('started');
  return { ...server, send, next, now };
}

describe.each(['emulated', 'local'] as const)('RunEventLoop on the %s engine', (engine) => {
  test('reports a kill and a restart between two requests, and discards the unread messages', async () => {
    const { networks, node, next } = await startLoop({ engine });
    await node('n2').batchSendMessages({ texts: ['a', 'b'] });
    expect(await next()).toBe('a');
    await networks.crashNodes(N2);
    await networks.restartNodes({ ...N2, memory: api.NodeMemory.NODE_MEMORY_KEPT });
    for (const event of ['stopped', 'started', 'a', 'b']) expect(await next()).toBe(event);
  });

  test('holds the messages and the calls of a paused node', async () => {
    const { networks, node, send, next, now } = await startLoop({ engine });
    await node('n2').sendMessage({ text: 'a' });
    await networks.pauseNodes(N2);
    expect((await send(call('v1.NodeService/GetNode'))).outcome).toBeUndefined();
    expect(await next((await now()) + 100)).toBeUndefined();
    await networks.resumeNodes(N2);
    expect([await next(), await next()]).toEqual(['resumed', 'a']);
  });

  test('stops the application of a node that shuts down or is removed, even while its handler waits', async () => {
    const { networks, node, send, next } = await startLoop({ engine });
    await send(ADVANCE);
    await node('n2').shutdown({});
    expect(await next()).toBe('stopped');
    await networks.restartNodes(N2);
    expect(await next()).toBe('started');
    await networks.removeNodes(N2);
    expect(await next()).toBe('stopped');
  });

  test('delivers a member snapshot after the start, and then the changes', async () => {
    const { node, next } = await startLoop({ engine, topology: '', join: ['n1'] });
    expect(await next()).toBe('memberSnapshot');
    await node('n1').updateTags({ tags: { role: 'worker' } });
    expect(await next()).toBe('memberChange');
  });

  test('ends a waiting stream when the network is deleted', async () => {
    const { networks, next, now, internalErrors } = await startLoop({ engine });
    if (engine === 'emulated') await networks.setSpeed({ speed: 1 });
    const waiting = callError(next());
    await now();
    await networks.deleteNetwork({});
    expect([await waiting, internalErrors]).toMatchObject([{ reason: 'CLOSED' }, []]);
  });
});

describe('livelock detection', () => {
  async function run(factory: (app: Application, network: Network) => unknown): Promise<void> {
    await using network = await Network.create(connectInProcess(), toCreateRequest({ ...LINE, nodes: 5 }));
    await using loop = new EventLoop(network);
    await loop.start(() => {}, 'n2..n5');
    await loop.start((app) => factory(app, network), 'n1');
    await loop.runFor(1);
  }

  test('ends a livelock that grows only in every second round', async () => {
    const split = (app: Application): void => {
      for (let count = 0; count < 2; count++) app.callLater(0, () => app.callLater(0, () => split(app)));
    };
    await expect(run(split)).rejects.toThrow(/livelock.*the timer of n1/);
  });

  test('ends the livelock of a start function that restarts its node', { tags: 'slow' }, async () => {
    await expect(run((_, network) => network.restart('n1'))).rejects.toThrow(/livelock.*start function of n1/);
  });

  test('accepts a large batch whose handlers wait without advancing the clock', { tags: 'slow' }, async () => {
    let finished = 0;
    await run((app, network) => {
      for (let count = 0; count < 2_600; count++) app.callLater(0, () => network.advance(0).then(() => finished++));
    });
    expect(finished).toBe(2_600);
  });

  test('accepts a handler that awaits each message of a large batch', { tags: 'slow' }, async () => {
    let sent = 0;
    await run(async (app, network) => {
      for (; sent < 1_200; sent++) {
        await app.node.send('a');
        await network.advance(0);
      }
    });
    expect(sent).toBe(1_200);
  });
});

describe('RunEventLoop in virtual time', () => {
  test('passes idle time in one round trip, and stops the clock when a message arrives', async () => {
    const { node, send, next } = await startLoop();
    await next(FAR_MS);
    expect(await send(wait(100_000.25))).toMatchObject({
      state: { time: toDuration(100_000.25) },
      outcome: { $case: 'deadlineReached' },
    });
    await node('n1').sendMessage({ text: 'a' });
    const { state, batch } = await send(wait(200_000));
    const payload = batch?.events[0]?.payload;
    const acceptedAt = payload?.$case === 'message' ? fromTimestamp(payload.value.acceptTime) : 0;
    expect(fromDuration(state?.time)).toBeCloseTo(acceptedAt - VIRTUAL_EPOCH_MS, 2);
  });

  test('with storage, delivers a message at the time at which ListMessages first returns it', async () => {
    const [looped, listed] = [await startLoop({ storage: true }), await startLoop({ storage: true })];
    for (const { next, node } of [looped, listed]) {
      await next(1_000);
      await node('n1').sendMessage({ text: 'a' });
    }
    await listed.node('n2').listMessages({ waitTimeout: toDuration(FAR_MS) });
    expect([await looped.next(), await looped.now()]).toEqual(['a', await listed.now()]);
  });

  test('orders events regardless of how much of each batch the client consumes', { tags: ['slow'] }, async () => {
    const record = async (limit: number): Promise<string[]> => {
      const { node, send } = await startLoop();
      await node('n1').batchSendMessages({ texts: Array.from({ length: 70 }, (_, at) => `m${at}`) });
      await send({
        ...start('n1'),
        newTimers: [0, 1].map((taskId) => ({ id: taskId + 1, taskId, interval: toDuration(500) })),
      });
      const trace: string[] = [];
      for (let consumedEventCount = 0; ;) {
        const { batch, state, outcome } = await send({ ...wait(2_000), consumedEventCount });
        if (outcome !== undefined) return trace;
        const events = batch?.events.slice(0, limit) ?? [];
        for (const { taskId, payload } of events)
          trace.push(`${fromDuration(state?.time)} ${taskId} ${payload?.$case}`);
        consumedEventCount = events.length;
      }
    };
    const trace = await record(1_000);
    expect(trace.length).toBeGreaterThan(140);
    expect([await record(1), await record(7)]).toEqual([trace, trace]);
  });

  test('shows the clock offsets of the applications in the failure report only under skew', async () => {
    const server = await startLoop();
    expect((await server.networks.getFailureReport({})).text).not.toContain('clock offsets');
    const send = openStream(server);
    await send({ action: { $case: 'open', value: { clockSkew: toDuration(2_000) } } });
    await send(start('n1', 'n2'));
    const { batch } = await send(wait(0));
    const { text } = await server.networks.getFailureReport({});
    expect(text).toMatch(/application clocks at the failure: n1 9466\d+\.\d+ s, n2 9466/);
    const shown = /application clock offsets \(\+ is ahead\): n1 ([+-]\S+) s, n2 ([+-]\S+) s/.exec(text) ?? [];
    const offsets = batch?.events.map(({ payload }) =>
      payload?.$case === 'started' ? Number(payload.value.clockOffsetMicros) / 1e6 : Number.NaN,
    );
    expect([Number(shown[1]), Number(shown[2])]).toEqual(offsets?.map((offset) => expect.closeTo(offset, 2)));
  });

  test('delivers the messages of a stdio node', { tags: ['slow'] }, async () => {
    const { node, next } = await startLoop({ external: STDIO_NODE });
    await node('n1').sendMessage({ text: 'a' });
    expect(await next()).toBe('a');
  });

  test('fails if a node has discarded an unread message', { tags: ['slow'] }, async () => {
    const { networks, node, next } = await startLoop({ settings: { maxLogEntries: 16 } });
    for (let count = 0; count < 40; count++) {
      await node('n2').sendMessage({ text: 'a' });
      await networks.advance({ duration: toDuration(100) });
    }
    expect(await next()).toMatch(/n2 has discarded a message.*increase the maxLogEntries/);
  });

  test('cancels the wait of a handler and releases the clock when the stream is canceled', async () => {
    const controller = new AbortController();
    const { node, send, now, internalErrors } = await startLoop({}, { signal: controller.signal });
    await send(ADVANCE);
    controller.abort();
    await expect(send({})).rejects.toThrow(/abort/);
    await node('n1').sendMessage({ text: 'a' });
    await node('n2').listMessages({ waitTimeout: toDuration(FAR_MS) });
    expect(await now()).toBeLessThan(1_000);
    expect(internalErrors).toEqual([]);
  });

  test.each([
    ['replies to its own messages', /the message handler of n1 keeps causing events/, false],
    ['polls', /the message handler of n1 has repeated the same read/, true],
  ])('ends the livelock of a handler that %s', { tags: 'slow' }, async (_, error, isPolling) => {
    await using network = await Network.create(connectInProcess(), toCreateRequest(LINE));
    await using loop = new EventLoop(network);
    const node = network.node('n1');
    const poll = async (): Promise<void> => {
      for (;;) await node.versionVector();
    };
    await loop.start((app) => app.onMessage(() => (isPolling ? poll() : node.send('echo'))), node);
    await node.send('ping');
    await expect(loop.runFor(1)).rejects.toThrow(error);
  });

  test('requires the scope of each method that a handler calls', async () => {
    const { send } = await startLoop({}, { metadata: Metadata({ 'peerster-scope': 'write' }) });
    expect((await send(call('v1.NodeService/GetNode'))).outcome?.value).toMatchObject({ error: undefined });
    expect((await send(call('v1.NodeService/Shutdown'))).outcome?.value).toMatchObject({
      error: { code: Status.PERMISSION_DENIED },
    });
  });

  test('reports invalid requests without ending the stream', async () => {
    const { send } = await startLoop();
    const errorOf = async (request: Request) => JSON.stringify((await send(request)).outcome);
    expect(await errorOf(OPEN)).toMatch(/already open/);
    expect(await errorOf({ consumedEventCount: 9 })).toMatch(/invalid consumed_event_count 9/);
    expect(await errorOf(wait(-1_000))).toMatch(/"error".*deadline/);
    expect(await errorOf(start('n9'))).toMatch(/n9/);
    expect(await errorOf(start('n2'))).toMatch(/already has an application/);
    for (const method of ['Unknown', 'WatchRumors', 'ShareFile'])
      expect(await errorOf(call(`v1.NodeService/${method}`))).toMatch(/invalid method/);
    await send(ADVANCE);
    expect(await errorOf(ADVANCE)).toMatch(/task 1 is suspended/);
  });

  test('rejects a stream that does not begin with open, and more than 64 loops', { tags: ['slow'] }, async () => {
    const server = await startLoop();
    await expect(openStream(server)({})).rejects.toThrow(/must set "open"/);
    for (let count = 1; count < 64; count++) await openStream(server)(OPEN);
    await expect(openStream(server)(OPEN)).rejects.toThrow(/already has 64 event loops/);
  });
});
