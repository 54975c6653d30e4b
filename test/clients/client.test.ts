import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { networkInterfaces, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { ClientError, Status } from 'nice-grpc';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Connection, connect, type ServerConnection } from '../../clients/typescript/src/connect.js';
import { readToken } from '../../clients/typescript/src/credentials.js';
import { Deduplicator } from '../../clients/typescript/src/deduplicator.js';
import { fromGrpcError, isUnreachable, type PeersterError } from '../../clients/typescript/src/errors.js';
import { remoteAccessHint } from '../../clients/typescript/src/hosts.js';
import { Network } from '../../clients/typescript/src/network.js';
import { Node } from '../../clients/typescript/src/node.js';
import { RunResult } from '../../clients/typescript/src/run-result.js';
import { describeFailure } from '../../clients/typescript/src/testing/describe-failure.js';
import { checkDelivery } from '../../clients/typescript/src/testing/grade.js';
import { watchMessages } from '../../clients/typescript/src/watch.js';
import { freePorts } from '../../scripts/lib/free-ports.mjs';
import {
  GapReason,
  ListMessagesResponse,
  MessageKind,
  NodeMessage,
  type WatchRumorsRequest,
  WatchRumorsResponse,
} from '../../src/gen/peerster/v1/node.js';
import { NetworkEngine, Outcome, RunResult as RunResultMessage } from '../../src/gen/peerster/v1alpha/network.js';
import { openNetwork } from '../support/open-network.js';
import { startTestServer } from '../testbed/server/test-server.js';

const LINE = { shape: { $case: 'topology', value: { name: 'line', nodes: 2 } } } as const;
const CLOSED = { name: 'PeersterError', reason: 'CLIENT_CLOSED' };

test('closing a client fails pending and later calls with CLIENT_CLOSED', {
  tags: ['slow'],
  timeout: 8_000,
}, async () => {
  const { address, networks } = await startTestServer();
  // Use real sockets, because in virtual time the pending calls would time out immediately.
  await networks.createNetwork({ ...LINE, engine: NetworkEngine.NETWORK_ENGINE_LOCAL });
  const node = Node.connect(address, { node: 'n1' });
  const watch = await node.watch();
  const waits = [watch.next(), node.events().next(), node.awaitRumors({ absent: 2 }, { timeout: 1e9 })].map((wait) =>
    expect(wait).rejects.toMatchObject(CLOSED),
  );
  await node.close();
  await Promise.all(waits);
  await expect(node.info()).rejects.toMatchObject(CLOSED);
  await node.close();
}); // The test timeout must be under 10 s, because at that point a keepalive ping would end the calls anyway.

test('isUnreachable returns true for the error from a call to a closed port', async () => {
  const [port] = await freePorts(1);
  const connection = connect(`127.0.0.1:${port}`);
  const error = await connection.node.getVersionVector({}).catch((failure: PeersterError) => failure);
  connection.close();
  expect(isUnreachable(error as PeersterError)).toBe(true);
});

test('the error for a refused connection names --ui-addr only for another machine', async () => {
  const node = Node.connect('127.0.0.1:1');
  onTestFinished(() => node.close());
  await expect(node.info()).rejects.toThrow(/ECONNREFUSED.* check that the server is running$/);
  const remote = new ClientError(
    '',
    Status.UNAVAILABLE,
    'No connection established. Last error: connect ECONNREFUSED 203.0.113.1:1',
  );
  expect((await fromGrpcError(remote, undefined)).message).toContain('--ui-addr');
});

test('remoteAccessHint names the flag of the kind of server', () => {
  expect(remoteAccessHint('node1:1', 'node')).toMatch(/, the node needs --ui-addr$/);
  expect(remoteAccessHint('node1:1', 'network server')).toMatch(/, the network server needs --host$/);
});

const OWN_HOST = Object.values(networkInterfaces())
  .flat()
  .findLast((entry) => entry?.family === 'IPv4')?.address;

test.each([
  ['203.0.113.1:1', 'ipv4:203.0.113.2:1', '127.0.0.1:5001', '--gossip-addr'],
  ['203.0.113.1:1', 'localhost.:1', '[::1]:5001', '--gossip-addr'],
  ['203.0.113.1:1', ':1', '127.0.0.1:5001', '--gossip-addr'],
  ['localhost:1', 'ipv4:127.0.0.1:1', '127.0.0.1:5001', 'accepted'],
  ['localhost:1', `${OWN_HOST}:1`, '127.0.0.1:5001', 'accepted'],
  ['[2001:db8::1]:1', 'dns:///[2001:db8:0::1]:2', '127.0.0.1:5001', 'accepted'],
  ['203.0.113.1:1', 'unix:/run/peerster', '127.0.0.1:5001', 'accepted'],
  ['203.0.113.1:1', 'invalid..name:1', '127.0.0.1:5001', 'accepted'],
  ['203.0.113.1:1', '203.0.113.2:1', '10.0.0.2:5001', 'accepted'],
  ['a:1', 'A:2', '127.0.0.1:5001', 'accepted'],
  ['localhost:1', '0.0.0.0:2', '127.0.0.1:5001', 'accepted'],
])(
  "addPeer and join reject only another host's loopback address (%s adds %s on %s)",
  async (own, other, gossipAddress, outcome) => {
    const rpc = {
      addPeer: async () => ({}),
      join: async () => ({}),
      getNode: async () => ({ node: { gossipAddress } }),
    };
    const open = (address: string) => new Node({ address, node: rpc as never, close: () => {} }, { gossipAddress });
    for (const method of ['addPeer', 'join'] as const) {
      const call = open(own)[method](open(other));
      expect(await call.then(() => 'accepted', String)).toContain(outcome);
    }
  },
);

test('addPeer uses the last known address only if the node is down', { tags: ['slow'] }, async () => {
  const getNode = vi
    .fn<(request: unknown, options: { signal: AbortSignal }) => Promise<unknown>>()
    .mockResolvedValueOnce({ node: { gossipAddress: '10.0.0.3:5000' } })
    .mockRejectedValueOnce(new Error('killed'))
    .mockImplementationOnce((_, { signal }) => once(signal, 'abort').then(() => signal.throwIfAborted()));
  const rpc = { getNode, addPeer: async (peer: unknown) => ({ peer }) };
  const node = new Node({ address: 'a:1', node: rpc as never, close: () => {} }, { gossipAddress: '10.0.0.2:5000' });
  for (const state of ['moved', 'killed', 'paused'])
    expect(await node.addPeer(node), state).toEqual({ address: '10.0.0.3:5000' });
});

test('the error of a timed-out call states whether a retry is safe', async () => {
  const network = await Network.open((await startTestServer()).address, '', { nodes: 3 });
  const signal = AbortSignal.timeout(0);
  await once(signal, 'abort');
  const timedOut = 'timed out; the call may still take effect';
  const calls = [
    [network.report({ signal }), 'GetReport timed out'],
    [network.kill(['n1'], { signal }), `CrashNodes ${timedOut}, so check the result before you retry`],
    [network.link('n1', 'n2', { signal }), `AddLinks ${timedOut}, but it is safe to retry`],
    [network.partition(['n1'], { signal }), `AddFaults ${timedOut}, so check the result before you retry`],
    [
      network.node('n1').send('hello', { signal }),
      `SendMessage ${timedOut}, so a retry may publish a duplicate unless both calls use the same request ID`,
    ],
  ] as const;
  for (const [call, message] of calls)
    await expect(call).rejects.toMatchObject({ code: Status.DEADLINE_EXCEEDED, message });
  await network.close();
});

describe('Network and Node', () => {
  test('a restart with keepMemory preserves rumors, and private messages stay out of the version vector', async () => {
    const network = await openNetwork({ topology: 'line', nodes: 2 });
    const [first, second] = [network.node('n1'), network.node('n2')];
    await second.send('for all');
    await network.awaitConverged();
    await first.send('for one', { destination: 'n2' });
    await network.kill(['n1']);
    await network.restart(['n1'], { keepMemory: true });
    expect(await first.versionVector()).toEqual({ n2: 1 });
  });

  test('virtual time advances only while a watch is waiting for messages, so runs are deterministic', {
    tags: ['slow'],
  }, async () => {
    const run = async (): Promise<unknown> => {
      const network = await openNetwork({ topology: 'ring', nodes: 5, seed: 7n });
      const inbox = await network.node('n3').watch();
      const sent = await network.node('n1').send('hello');
      const { value: message } = await inbox.next();
      const arrival = await network.advance(0);
      await network.node('n5').awaitMessage(sent);
      await network.node('n5').send('back');
      return [message, arrival, await inbox.next(), await network.advance(0)];
    };
    const first = await run();
    expect(first).toMatchObject([
      { text: 'hello' },
      expect.any(Number),
      { value: { text: 'back' } },
      expect.any(Number),
    ]);
    for (let times = 1; times < 10; times++) expect(await run()).toEqual(first);
  });

  test("a watch measures its timeout on the network's clock, and does not advance that clock if advanceTime is false", async () => {
    const network = await openNetwork({ topology: 'line', nodes: 2 });
    const inbox = await network.node('n2').watch({ timeout: 3_000 });
    await expect(inbox.next()).rejects.toMatchObject({
      reason: 'TIMED_OUT',
      message: expect.stringMatching(/^no message arrived within 3000 ms of virtual time\n.*for await/),
    });
    expect(await network.advance(0)).toBe(3_000);
    const crashedInbox = await network.node('n2').watch({ timeout: 50 });
    await network.kill(['n2']);
    await expect(crashedInbox.next()).rejects.toMatchObject({ reason: 'TIMED_OUT' });
    await network.restart(['n2'], { keepMemory: true });
    const passiveInbox = await network.node('n2').watch({ advanceTime: false });
    await network.node('n1').send('hello');
    const next = passiveInbox.next();
    await network.advance(1_000);
    expect(await next).toMatchObject({ value: { text: 'hello' } });
  });

  test('checkDelivery reports missing and duplicate messages', async () => {
    const network = await openNetwork({ topology: 'line', nodes: 2 });
    for (const text of ['hi', 'hi']) await network.node('n1').send(text);
    await network.awaitConverged();
    expect(await checkDelivery(network, ['hi', 'more'])).toEqual(
      ['n1', 'n2'].flatMap((name) => [`${name} is missing: more`, `${name} has unexpected messages: hi`]),
    );
  });

  test('search, download and private messages work over several hops even if no rumor has been published yet', async () => {
    const network = await openNetwork({ topology: 'line', nodes: 4 });
    const [first, last] = [network.node('n1'), network.node('n4')];
    const { metahash } = await last.share('notes.txt', [new TextEncoder().encode('all is well')]);
    const sources: string[] = [];
    for await (const { node } of first.search(['notes'])) sources.push(node);
    expect(sources).toEqual(['n4']);
    expect(await first.download(metahash, 'found.txt').file()).toMatchObject({ sizeBytes: 11n });
    expect(
      await network
        .node('n2')
        .download(metahash, 'named.txt', { sources: ['n4'] })
        .file(),
    ).toMatchObject({ sizeBytes: 11n });
    await first.send('thanks', { destination: 'n4' });
    await last.send('you are welcome', { destination: 'n1' });
  });

  test('a download reports that leaving its loop has closed the stream', async () => {
    const network = await openNetwork({ nodes: 2, delay: 200 });
    const { metahash } = await network.node('n1').share('notes.txt', new Uint8Array(1));
    const download = network.node('n2').download(metahash, 'copy.txt', { sources: ['n1'] });
    for await (const _ of download) break;
    await expect(download.file()).rejects.toThrow('leaving an earlier loop closed the stream');
  });

  test('Node.shutdown warns only if it gives up a message', async () => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const network = await openNetwork({ nodes: 3, topology: 'complete' });
    const sender = network.node('n1');
    await sender.send('delivered', { destination: 'n2', minReplicas: 2 });
    await network.node('n2').shutdown();
    expect(warn).not.toHaveBeenCalled();
    await sender.send('parked', { destination: 'n2' });
    await network.advance(30_000);
    await network.node('n3').shutdown(); // Only the last node's stop succeeds without the message.
    await sender.shutdown();
    expect(warn.mock.calls).toEqual([[expect.stringContaining('peerster: node "n1" stopped with 1 message that')]]);
  });

  test('Node.messages returns the messages from all pages', async () => {
    const pages = new Map([
      ['', { messages: [{ text: 'one' }], nextPageToken: 'second' }],
      ['second', { messages: [{ text: 'two' }], nextPageToken: '' }],
    ]);
    const listMessages = async ({ pageToken }: { pageToken: string }) => pages.get(pageToken);
    const node = new Node({ address: 'x', node: { listMessages } as never, close: () => {} });
    const texts: string[] = [];
    for await (const { text } of node.messages()) texts.push(text);
    expect(texts).toEqual(['one', 'two']);
  });

  test('Node.events reports the number of events that the node has dropped', async () => {
    const watchEvents = () => [{ payload: { $case: 'missedEventCount', value: 3n } }];
    const node = new Node({ address: 'x', node: { watchEvents } as never, close: () => {} });
    const onMissed = vi.fn<(count: number) => void>();
    await node.events([], { onMissed }).next();
    expect(onMissed).toHaveBeenCalledExactlyOnceWith(3);
  });

  test('Network.create closes the connection if the server rejects the request', async () => {
    const close = vi.fn<() => void>();
    const networks = { createNetwork: () => Promise.reject(new Error('no such topology')) };
    await expect(Network.create({ networks, close } as unknown as ServerConnection, {})).rejects.toThrow(
      'no such topology',
    );
    expect(close).toHaveBeenCalledOnce();
  });
});

test('an upload that fails or is aborted rejects with the original error, and the file is not shared', {
  tags: ['slow'],
}, async () => {
  const { address, networks } = await startTestServer();
  await networks.createNetwork(LINE);
  const node = Node.connect(address, { node: 'n1' });
  // Repeat with varying delays to expose races between the failure and the end of the upload.
  for (let attempt = 0; attempt < 60; attempt++) {
    const stop = new AbortController();
    async function* content(): AsyncGenerator<Uint8Array> {
      yield new Uint8Array(100);
      await new Promise((resolve) => setTimeout(resolve, attempt % 4));
      if (attempt % 2 === 0) throw new Error('the disk is gone');
      stop.abort(new Error('never mind'));
      yield new Uint8Array(100);
    }
    const shared = node.share(`half ${attempt}`, content(), { signal: stop.signal });
    await expect(shared).rejects.toThrow(attempt % 2 === 0 ? 'the disk is gone' : 'never mind');
  }
  expect(await node.files()).toEqual([]);
  await node.close();
});

test('readToken ignores the scope and the comments in a token file, and accepts only UTF-8 up to 1 MiB', () => {
  const file = join(mkdtempSync(join(tmpdir(), 'peerster-token-')), 'tokens');
  onTestFinished(() => rmSync(dirname(file), { recursive: true }));
  writeFileSync(file, '# test tokens\n\nwrite secret # for Ann\nread other\n');
  expect(readToken(file)).toBe('secret');
  writeFileSync(file, '\uFEFFsecret\r\n');
  expect(readToken(file)).toBe('secret');
  writeFileSync(file, 'secret\r\n', 'utf16le');
  expect(() => readToken(file)).toThrow('is not UTF-8 text');
  writeFileSync(file, 'secret\n'.repeat(200_000));
  expect(() => readToken(file)).toThrow('exceeds the limit of 1 MiB');
});

test('the run outcome INVALID maps to exit code 3', () => {
  const reasons = ['n1 is missing a message', 'the machine stalled'];
  const result = new RunResult(RunResultMessage.fromPartial({ outcome: Outcome.OUTCOME_INVALID, reasons }));
  expect([result.exitCode, String(result)]).toEqual([3, 'INVALID\nn1 is missing a message\nthe machine stalled']);
});

test('describeFailure reports the timeline, the missing rumors and the seed', async () => {
  const network = await openNetwork({
    topology: 'line',
    nodes: 3,
    seed: 7n,
    delay: 0,
  });
  await network.partition(['n3']);
  await network.node('n1').send('hello');
  await network.advance(60_000);
  expect(await describeFailure(network)).toBe(`timeline:
   0.000 s  fault linkFailure-1: partition between n3 and all other nodes
   0.000 s  n1 sends hello  (missing at n3)
  60.000 s  test failed; still active: partition between n3 and all other nodes
not converged:
  n3 is missing rumor 1 from n1: the link from n2 to n3 is down (fault linkFailure-1)
to reproduce, create the network with { engine: 'emulated', seed: 7 }`);
});

const RELAY = '127.0.0.1:5000';

function message(origin: string, id: number, position: number, receivedFrom = RELAY): NodeMessage {
  return NodeMessage.fromPartial({
    kind: MessageKind.MESSAGE_KIND_RUMOR,
    origin,
    epoch: 'e',
    id,
    text: `${origin} ${id}`,
    receivedFrom,
    offset: BigInt(position + 1),
  });
}

const next = (incarnation: string, position: number): string => `${position} of log ${incarnation}`;

const subscribed = (incarnation: string, number: number, logReset = false, vector: Record<string, number> = {}) =>
  WatchRumorsResponse.fromPartial({
    event: {
      $case: 'subscribed',
      value: {
        logReset,
        versionVector: Object.entries(vector).map(([origin, lastId]) => ({ origin, epoch: 'e', lastId })),
      },
    },
    resumeToken: next(incarnation, number),
  });

const live = (incarnation: string, number: number, ...messages: NodeMessage[]) =>
  WatchRumorsResponse.fromPartial({
    event: { $case: 'batch', value: { messages } },
    resumeToken: next(incarnation, number),
  });

const streamError = (code = Status.UNAVAILABLE) => new ClientError('/watch', code, 'stream failed');

/** A step in a scripted response that makes the call hang until it is canceled. */
const SILENCE = 'silence';

/** Simulates a call that never gets a response. */
const silence = (signal: AbortSignal) =>
  new Promise<never>((_, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)));

/** Returns a fake connection. Each WatchRumors call replays the next script of responses and errors. */
function scriptedConnection(scripts: readonly (readonly (WatchRumorsResponse | Error | typeof SILENCE)[])[]) {
  const requests: Pick<WatchRumorsRequest, 'resumeToken' | 'fromBeginning'>[] = [];
  async function* watchRumors(
    start: WatchRumorsRequest,
    { signal }: { signal: AbortSignal },
  ): AsyncGenerator<WatchRumorsResponse> {
    requests.push({ resumeToken: start.resumeToken, fromBeginning: start.fromBeginning });
    for (const step of scripts[requests.length - 1] ?? [streamError(Status.OUT_OF_RANGE)]) {
      if (step instanceof Error) throw step;
      if (step === SILENCE) await silence(signal);
      if (step === SILENCE) return;
      yield step;
    }
  }
  return {
    requests,
    connection: { address: 'x', node: { watchRumors }, close: () => {} } as unknown as Connection,
  };
}

/**
 * Returns the texts that a watch yields. Every scripted response ends with an OUT_OF_RANGE error, which stops the
 * watch.
 */
async function collectTexts(
  connection: Connection,
  options: Parameters<typeof watchMessages>[1] = {},
): Promise<string[]> {
  const all: string[] = [];
  await expect(async () => {
    for await (const { kind, text, resumeToken } of watchMessages(connection, options))
      all.push(kind === MessageKind.MESSAGE_KIND_RESET ? `reset to ${resumeToken}` : text);
  }).rejects.toThrow(/OUT_OF_RANGE/);
  return all;
}

describe('watch', () => {
  test('a watch resumes after the last message when the connection is lost', async () => {
    const { connection, requests } = scriptedConnection([
      [subscribed('one', 5), live('one', 6, message('a', 1, 5)), streamError()],
      [streamError()],
      [subscribed('one', 6), live('one', 8, message('a', 2, 6), message('b', 1, 7)), streamError(Status.INTERNAL)],
      [subscribed('one', 8), streamError(Status.OUT_OF_RANGE)],
    ]);
    const reconnects: boolean[] = [];
    expect(await collectTexts(connection, { onSubscribed: (isReconnect) => reconnects.push(isReconnect) })).toEqual([
      'a 1',
      'a 2',
      'b 1',
    ]);
    expect(requests).toEqual([
      { resumeToken: '', fromBeginning: false },
      { resumeToken: next('one', 6), fromBeginning: false },
      { resumeToken: next('one', 6), fromBeginning: false },
      { resumeToken: next('one', 8), fromBeginning: false },
    ]);
    expect(reconnects).toEqual([false, true, true]);
  });

  test('after a node restarts, a watch skips only the rumors that it has already delivered', async () => {
    const { connection } = scriptedConnection([
      [subscribed('one', 9, false, { a: 3, b: 6 }), live('one', 10, message('a', 4, 9)), streamError()],
      [
        subscribed('two', 0, true),
        live('two', 4, message('b', 1, 0), message('a', 1, 1), message('a', 4, 2), message('b', 7, 3)),
        live('two', 5, message('a', 5, 4)),
        streamError(Status.OUT_OF_RANGE),
      ],
    ]);
    expect(await collectTexts(connection)).toEqual(['a 4', 'reset to 0 of log two', 'b 7', 'a 5']);
  });

  test('a watch that started at the beginning of the log still delivers older rumors after the node restarts', async () => {
    const { connection, requests } = scriptedConnection([
      [subscribed('one', 0), live('one', 1, message('a', 1, 0)), streamError()],
      [
        subscribed('two', 0, true),
        live('two', 2, message('a', 1, 0), message('b', 1, 1)),
        streamError(Status.OUT_OF_RANGE),
      ],
    ]);
    expect(await collectTexts(connection, { from: 'beginning' })).toEqual(['a 1', 'reset to 0 of log two', 'b 1']);
    expect(requests[0]).toEqual({ resumeToken: '', fromBeginning: true });
  });

  test('a watch fails immediately if its first subscription fails', async () => {
    const { connection, requests } = scriptedConnection([[streamError()]]);
    await expect(watchMessages(connection).next()).rejects.toThrow(/UNAVAILABLE/);
    expect(requests).toHaveLength(1);
  });

  test('a watch reconnects if a new stream gets no response', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { connection, requests } = scriptedConnection([
      [subscribed('one', 0), streamError()],
      [SILENCE],
      [subscribed('one', 0), live('one', 1, message('a', 1, 0)), SILENCE],
    ]);
    const first = watchMessages(connection).next();
    await vi.advanceTimersByTimeAsync(20_000);
    expect((await first).value).toMatchObject({ origin: 'a', id: 1 });
    expect(requests).toHaveLength(3);
  });

  test('the error for a timeout says if the watch is reconnecting', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { connection } = scriptedConnection([[subscribed('one', 0), streamError()], [SILENCE]]);
    const failure = watchMessages(connection, { timeout: 500 })
      .next()
      .catch((error: unknown) => error);
    await vi.advanceTimersByTimeAsync(500);
    expect(await failure).toMatchObject({ message: 'no message arrived within 500 ms: the watch is reconnecting' });
  });

  test.each([
    ['before', { code: Status.UNAVAILABLE, message: 'the server did not respond within 30000 ms' }],
    ['after', { code: Status.DEADLINE_EXCEEDED, message: 'no message arrived within 50 ms' }],
  ])('a watch fails if the server hangs %s its first response', async (when, error) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { connection } = scriptedConnection([when === 'before' ? [SILENCE] : [subscribed('one', 0), SILENCE]]);
    const first = watchMessages(connection, { timeout: 50 }).next();
    await Promise.all([expect(first).rejects.toMatchObject(error), vi.advanceTimersByTimeAsync(30_000)]);
  });

  test('a watch backs off from a server that ends every stream at once, and resubscribes without a read', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const scripts = Array.from({ length: 100 }, () => [subscribed('one', 0), streamError()]);
    const { connection, requests } = scriptedConnection(scripts);
    const watch = watchMessages(connection);
    await vi.advanceTimersByTimeAsync(3_000);
    expect(requests).toHaveLength(7); // The delays are 50, 100, 200, 400, 800 and 1,000 ms.
    await watch.return();
    expect(vi.getTimerCount()).toBe(0);
  });

  test('a foreground wait times out if every stream ends at once although its polls succeed', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const confirmation = WatchRumorsResponse.fromPartial({
      event: { $case: 'subscribed', value: { virtualTime: true } },
    });
    const { connection, requests } = scriptedConnection(
      Array.from({ length: 100 }, () => [confirmation, streamError()]),
    );
    connection.node.listMessages = async () => ListMessagesResponse.fromPartial({ nextPageToken: 'more' });
    const watch = watchMessages(connection, { timeout: 1_000 });
    await Promise.all([expect(watch.next()).rejects.toThrow('unreachable'), vi.advanceTimersByTimeAsync(1_000)]);
    expect(requests).toHaveLength(5); // The delays are 0, 100, 200 and 400 ms.
    await watch.return();
  });

  test('a watch stops receiving while its buffer is full, and continues when it is read', async () => {
    let sentCount = 0;
    async function* watchRumors(): AsyncGenerator<WatchRumorsResponse> {
      for (;;) yield live('one', 0, { ...message('a', ++sentCount, 0), text: 'x'.repeat(8_000) });
    }
    const watch = watchMessages({ node: { watchRumors } } as unknown as Connection, { timeout: 0 });
    await setImmediate();
    const bufferedCount = sentCount;
    expect((bufferedCount * 8_000) / 2 ** 20).toBeCloseTo(4, 0);
    for (let id = 1; id <= 2 * bufferedCount; id++) expect((await watch.next()).value?.id).toBe(id);
    await watch.return();
  });

  test('a watch delivers what it has received before a permanent error, and then repeats the error', async () => {
    const error = streamError(Status.OUT_OF_RANGE);
    const { connection } = scriptedConnection([[subscribed('one', 0), live('one', 1, message('a', 1, 0)), error]]);
    const watch = watchMessages(connection);
    await setImmediate();
    expect((await watch.next()).value).toMatchObject({ id: 1 });
    for (let read = 0; read < 2; read++) await expect(watch.next()).rejects.toBe(error);
  });

  test('a watch ends without an error if it is aborted between connection attempts', async () => {
    const stop = new AbortController();
    const { connection } = scriptedConnection([[subscribed('one', 0), streamError()]]);
    const watching = watchMessages(connection, { signal: stop.signal, onDisconnected: () => stop.abort() });
    expect(await watching.next()).toEqual({ done: true, value: undefined });
  });
});

describe('Deduplicator', () => {
  // Each log is a list of rumor IDs and gaps. The rumors were published by the member itself.
  test.each([
    ['a member that is behind', true, '1 2 3 | 1 2 | 1 2 3 4', '1 2 3 |  | 4'],
    ['a gap that the next member can fill', true, '1 2-3 4 | 1 2 3 4 5 | 1 2-3 4 5', '1 2-3 4 | 2 3 5 | '],
    ['a gap that overlaps delivered rumors', true, '1 2 | 1-4 5', '1 2 | 3-4 5'],
    ['evicted rumors', true, '3 4 | 7 8 | 1 2 3 4 5 6 7 8', '3 4 | 7 8 | 1 2 5 6'],
    ['a start in the middle of a log', false, '3 4 | 1 2 3 4 5', '3 4 | 5'],
  ])('Deduplicator delivers each rumor of a cluster once despite %s', (_, isFromBeginning, logs, expected) => {
    const seen = new Deduplicator(isFromBeginning);
    const isDelivered = (entry: NodeMessage): boolean => seen.add(entry);
    const parse = (word: string): NodeMessage => {
      const [firstId = 0, lastId] = word.split('-').map(Number);
      return {
        ...message('a', firstId, 0, ''),
        epoch: 'e',
        gap: lastId ? { firstId, lastId, reason: GapReason.GAP_REASON_UNAVAILABLE } : undefined,
      };
    };
    const delivered = logs.split(' | ').map((log) => {
      const entries = log.split(' ').map(parse).filter(isDelivered);
      seen.startNewLog();
      return entries.map(({ id, gap }) => (gap ? `${gap.firstId}-${gap.lastId}` : id)).join(' ');
    });
    expect(delivered.join(' | ')).toBe(expected);
  });

  test('Deduplicator accepts a repeated ID in the course mode, even with the same text', () => {
    const seen = new Deduplicator(true);
    const rumor = { ...message('a', 1, 0), epoch: undefined };
    seen.add(rumor);
    seen.startNewLog();
    expect(seen.add(rumor)).toBe(true);
  });

  test('Deduplicator tracks each node separately in a network-wide watch', () => {
    const seen = new Deduplicator(true);
    seen.add({ ...message('a', 1, 0), node: 'n2' });
    seen.startNewLog('n2');
    expect(['n2', 'n3'].map((node) => seen.add({ ...message('a', 1, 0), node }))).toEqual([false, true]);
  });

  test('Deduplicator accepts every message that has no ID', () => {
    const seen = new Deduplicator(true);
    seen.startNewLog();
    const simple = NodeMessage.fromPartial({
      kind: MessageKind.MESSAGE_KIND_SIMPLE,
      origin: 'a',
      text: 'x',
      receivedFrom: RELAY,
    });
    expect([seen.add(simple), seen.add(simple)]).toEqual([true, true]);
  });
});
