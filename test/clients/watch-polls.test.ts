// Tests that a foreground wait polls only if nothing has arrived, and that a run does not depend on which polls it skips.

import { once } from 'node:events';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { Metadata, Status } from 'nice-grpc-common';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { toDuration } from '../../clients/typescript/src/durations.js';
import { PeersterError } from '../../clients/typescript/src/errors.js';
import { EventLoop } from '../../clients/typescript/src/event-loop.js';
import { createLazyConnection } from '../../clients/typescript/src/lazy-connection.js';
import { Network } from '../../clients/typescript/src/network.js';
import { type NetworkOptions, toCreateRequest } from '../../clients/typescript/src/network-options.js';
import { Node } from '../../clients/typescript/src/node.js';
import type { Watch } from '../../clients/typescript/src/subscription.js';
import { Random } from '../../src/core/protocol/random.js';
import { type NodeMessage, type NodeServiceClient, WatchRumorsResponse } from '../../src/gen/peerster/v1/node.js';
import { FailureReportFormat } from '../../src/gen/peerster/v1alpha/network.js';
import { connectToRegistry } from '../../src/testbed/server/in-process-connection.js';
import { NetworkRegistry } from '../../src/testbed/server/network-registry.js';
import { replayHint, seeds } from '../support/seeds.js';
import { TcpProxy } from '../support/tcp-proxy.js';
import { startTestServer } from '../testbed/server/test-server.js';

/** Receives a stream as fast as gRPC would, but delivers each response after the test has gone on to its next read. */
async function* lag<Response>(responses: AsyncIterable<Response>): AsyncGenerator<Response> {
  const received: Response[] = [];
  let hasEnded = false;
  const receiving = (async () => {
    for await (const response of responses) received.push(response);
  })().finally(() => (hasEnded = true));
  receiving.catch(() => {});
  while (!hasEnded || received.length > 0) {
    await setTimeout(3);
    const next = received.shift();
    if (next !== undefined) yield next;
  }
  await receiving;
}

/** Opens a network in this process, and counts the polls that the test makes outside an event loop. */
async function openCounted(options: NetworkOptions, isLagging = false) {
  const server = connectToRegistry(new NetworkRegistry(undefined, ['emulated']));
  const polls = { count: 0 };
  const wrap = (rpc: NodeServiceClient): NodeServiceClient => ({
    ...rpc,
    watchRumors: (...args) => (isLagging ? lag(rpc.watchRumors(...args)) : rpc.watchRumors(...args)),
    listMessages: (...args) => {
      polls.count++;
      return rpc.listMessages(...args);
    },
  });
  const connection = createLazyConnection('', async () => ({ ...server, node: (target) => wrap(server.node(target)) }));
  const network = await Network.create(connection, toCreateRequest(options));
  onTestFinished(() => network.close());
  return { network, polls };
}

test('reading 100 messages that have already arrived makes no poll', async () => {
  const { network, polls } = await openCounted({ nodes: 2 });
  const watch = await network.node('n2').watch();
  for (let count = 0; count < 100; count++) await network.node('n1').awaitMessage(await network.node('n2').send('x'));
  await setImmediate();
  for (let count = 0; count < 100; count++) await watch.next();
  expect(polls.count).toBe(0);
});

test('a foreground wait counts real time only while the server is unreachable', { tags: ['slow'] }, async () => {
  const { address } = await startTestServer();
  await using network = await Network.open(address, '', { nodes: 2 });
  const proxy = new TcpProxy(address);
  onTestFinished(() => proxy.close());
  await using node = Node.connect(await proxy.start(), { node: 'n2' });
  const watch = await node.watch({ timeout: 10 });
  await network.node('n1').send('hello');
  proxy.disconnectAll(); // The client notices this only after it has begun to poll.
  expect((await watch.next()).value).toMatchObject({ text: 'hello' });
  proxy.close();
  await expect(watch.next()).rejects.toThrow('within 10 ms: the network server is unreachable');
});

test('a foreground wait keeps its default timeout while the server is unreachable', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  async function* watchRumors() {
    yield WatchRumorsResponse.create({ event: { $case: 'subscribed', value: { virtualTime: true } } });
    throw lost;
  }
  const lost = new PeersterError(Status.UNAVAILABLE, '', 'connection reset');
  const node = { watchRumors, listMessages: () => Promise.reject(lost) };
  const watch = await new Node({ address: '', node: node as never, close: () => {} }).watch();
  onTestFinished(async () => void (await watch.return()));
  const onError = vi.fn<(error: unknown) => void>();
  watch.next().catch(onError);
  await vi.advanceTimersByTimeAsync(59_000);
  expect(onError).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(2_000);
  expect(onError.mock.lastCall).toMatchObject([{ reason: 'TIMED_OUT' }]);
});

test('a loop that releases its stream between reads resumes without a backoff', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const messages: { text: string }[] = [];
  async function* watchRumors(_: unknown, { signal }: { signal: AbortSignal }) {
    yield WatchRumorsResponse.create({ event: { $case: 'subscribed', value: {} } });
    yield WatchRumorsResponse.create({ event: { $case: 'batch', value: { messages } } });
    if (!signal.aborted) await once(signal, 'abort');
  }
  const watch = new Node({ address: '', node: { watchRumors } as never, close: () => {} }).watch({ timeout: 20 });
  const read = async () => {
    const result = watch[Symbol.asyncIterator]()
      .next()
      .catch(() => undefined);
    await vi.advanceTimersByTimeAsync(1_025);
    return (await result)?.value?.text;
  };
  for (let count = 0; count < 10; count++) expect(await read()).toBeUndefined();
  messages.push({ text: 'late' });
  expect(await read()).toBe('late');
});

test('an event loop checks a condition again after the condition has read a buffered message', async () => {
  const { network } = await openCounted({ nodes: 1 });
  const watch = await network.node('n1').watch();
  await network.node('n1').sendBatch(['a', 'b', 'c']);
  await using loop = new EventLoop(network);
  await loop.runUntil(async () => (await watch.next()).value?.text === 'c');
  expect(await network.advance(0)).toBe(200);
});

test('a watch reads the backed-up stream of a paused node without advancing virtual time', {
  tags: ['slow'],
}, async () => {
  const { network } = await openCounted({ nodes: 1 });
  const node = network.node('n1');
  const watch = await node.watch({ timeout: 1_000 });
  const count = 1_500; // About three times the size of the watch's buffer.
  for (let sent = 0; sent < count; sent += 250) await node.sendBatch(Array<string>(250).fill('x'.repeat(8_000)));
  await network.pause('n1');
  const start = await network.advance(0);
  for (let id = 1; id <= count; id++) expect((await watch.next()).value?.id).toBe(id);
  expect(await network.advance(0)).toBe(start);
});

test.for([false, true])(
  'a watch delivers what a node had accepted before it was killed, although its stream lags behind (storage: %s)',
  { tags: ['slow'] },
  async (storage) => {
    const { address } = await startTestServer();
    await using network = await Network.open(address, '', { nodes: 1, storage });
    const node = network.node('n1');
    const watches = [await node.watch({ timeout: 1_000 }), await network.watch({ timeout: 1_000 })];
    const count = 250; // Many times the flow-control window of a stream.
    await node.sendBatch(Array<string>(count).fill('x'.repeat(8_000)));
    await node.kill();
    const start = await network.advance(0);
    for (const watch of watches) for (let id = 1; id <= count; id++) expect((await watch.next()).value?.id).toBe(id);
    expect(await network.advance(0)).toBe(start);
  },
);

test("a watch's stream ends without an error if its emulated node stops, so that gRPC discards no response", async () => {
  const { network } = await openCounted({ nodes: 1 });
  const metadata = Metadata({ 'peerster-watch': 'id' });
  const responses = network.node('n1').rpc.watchRumors({}, { metadata })[Symbol.asyncIterator]();
  await responses.next();
  await network.kill('n1');
  expect(await responses.next()).toMatchObject({ done: true });
});

/** Sends, reads and schedules faults at random. Appends the result of each read to `trace`. */
async function runSteps(network: Network, watches: readonly Watch<NodeMessage>[], random: Random, trace: string[]) {
  const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)] as Item;
  const read = async (): Promise<void> => {
    const { value } = await pick(watches).next();
    trace.push(`${value?.node} ${value?.kind} ${value?.text} ${value?.acceptTime?.nanos}`);
  };
  const crashAtOnce = async (): Promise<void> => {
    const nodes = { names: [pick(network.nodes).name] };
    const restart = { at: toDuration(20), action: { $case: 'restart', value: { nodes } } } as const;
    const entries = [{ at: toDuration(0), action: { $case: 'crash', value: nodes } } as const, restart];
    await network.rpc.runTimeline({ network: network.name, entries });
  };
  for (let step = 0; step < 30; step++) {
    const rumor = () => pick(network.nodes).send(`rumor ${step}`);
    const datagram = () => network.node('n1').send(`datagram ${step}`, { destination: 'n2', bestEffort: true });
    const action = pick([read, read, read, read, rumor, rumor, datagram, crashAtOnce, () => network.advance(3)]);
    await action().catch(({ reason }: PeersterError) => trace.push(`${step} ${reason}`));
  }
}

describe.each([
  { isInHandler: false, storage: false, delay: 0 },
  { isInHandler: false, storage: true, delay: 2 },
  { isInHandler: true, storage: false, delay: 0 },
  { isInHandler: true, storage: true, delay: 2 },
])('with %o', ({ isInHandler, ...options }) => {
  test.each(seeds(3))('a run is the same whether its reads poll or not (seed %i)', { tags: ['slow'] }, async (seed) => {
    const run = async (isLagging: boolean): Promise<string[]> => {
      const { network } = await openCounted({ nodes: 3, seed, ...options }, isLagging);
      const watches = [await network.node('n2').watch({ timeout: 50 }), await network.watch({ timeout: 50 })];
      const trace: string[] = [];
      const steps = () => runSteps(network, watches, new Random(seed), trace);
      if (isInHandler) {
        await using loop = new EventLoop(network);
        await loop.start((app) => app.onMessage(({ text }) => trace.push(`${app.name} handles ${text}`)));
        let isDone = false;
        loop.callLater(0, () => steps().then(() => (isDone = true)));
        await loop.runUntil(() => isDone);
      } else await steps();
      const format = FailureReportFormat.FAILURE_REPORT_FORMAT_DIGEST_ONLY;
      return [...trace, (await network.rpc.getFailureReport({ network: network.name, format })).digest];
    };
    expect(await run(true), replayHint(seed)).toEqual(await run(false));
  });
});
