// @module-tag real-time
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { ClientError, Status } from 'nice-grpc';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Connection, connect, type ServerConnection } from '../../clients/typescript/src/connect.js';
import { readToken } from '../../clients/typescript/src/credentials.js';
import { type CallError, isUnanswered } from '../../clients/typescript/src/errors.js';
import { GradeResult } from '../../clients/typescript/src/grade-result.js';
import { Network } from '../../clients/typescript/src/network.js';
import { Node } from '../../clients/typescript/src/node.js';
import { describeFailure } from '../../clients/typescript/src/testing/describe-failure.js';
import { Seen, watch } from '../../clients/typescript/src/watch.js';
import { freePorts } from '../../scripts/lib/free-ports.mjs';
import {
  MessageKind,
  NodeMessage,
  type WatchRumorsRequest,
  WatchRumorsResponse,
} from '../../src/gen/peerster/v1/node.js';
import { NetworkEngine, Outcome, RunResult } from '../../src/gen/peerster/v1alpha/network.js';
import { openNetwork } from '../support/open-network.js';
import { startTestServer } from '../testbed/server/test-server.js';

const LINE = { shape: { $case: 'topology', value: { name: 'line', nodes: 2 } } } as const;
const CLOSED = { name: 'CallError', reason: 'CLIENT_CLOSED' };

test('whoever waits while a client is closed gets an error, and so does whoever calls it later', async () => {
  const { address, networks } = await startTestServer();
  await networks.createNetwork({ ...LINE, engine: NetworkEngine.NETWORK_ENGINE_LOCAL }); // in virtual time no wait is long
  const node = Node.connect(address, { node: 'n1' });
  const watch = await node.subscribe();
  const waits = [watch.next(), node.events().next(), node.awaitRumors({ nobody: 2 }, { timeout: 1e9 })].map((wait) =>
    expect(wait).rejects.toMatchObject(CLOSED),
  );
  await node.close();
  await Promise.all(waits);
  await expect(node.info()).rejects.toMatchObject(CLOSED);
  await node.close();
}, 8_000); // after 10 s a ping would end them

test('a call to a port at which nobody listens is unanswered', async () => {
  const [port] = await freePorts(1);
  const connection = connect(`127.0.0.1:${port}`);
  const error = await connection.node.getVersionVector({}).catch((failure: CallError) => failure);
  connection.close();
  expect(isUnanswered(error as CallError)).toBe(true);
});

test('a call that runs out of time says whether it may still be carried out, and be repeated', async () => {
  const silent = createServer().listen(0, '127.0.0.1');
  await once(silent, 'listening');
  const network = Network.connect(`127.0.0.1:${(silent.address() as { port: number }).port}`, 'net1');
  const until = () => ({ signal: AbortSignal.timeout(50) });
  const open = 'had no answer in time; it may still be carried out';
  const calls = [
    [network.report(until()), 'GetReport had no answer in time'],
    [network.crash(['n1'], until()), `CrashNodes ${open}: repeating it is safe`],
    [network.partition(['n1'], until()), `AddFaults ${open}: see first whether it was, for a repeat does it again`],
    [
      network.node('n1').send('hello', until()),
      `SendMessage ${open}: a repeat publishes the text again, unless both have the same request id`,
    ],
  ] as const;
  for (const [call, details] of calls)
    await expect(call).rejects.toMatchObject({ code: Status.DEADLINE_EXCEEDED, details });
  await network.close();
  silent.close();
});

describe('a network and its nodes', () => {
  test('keep a private message between two, and what a node held when it is restarted', async () => {
    const network = await openNetwork(LINE);
    const [first, second] = [network.node('n1'), network.node('n2')];
    await second.send('for all');
    await network.awaitConverged();
    await first.send('for one', { to: 'n2' });
    await network.crash(['n1']);
    await network.restart(['n1'], { memory: 'kept' });
    expect(await first.status()).toEqual({ n2: 1 });
  });

  test('run while somebody waits for a message, and no further: the same run each time', async () => {
    const play = async (): Promise<unknown> => {
      const network = await openNetwork({ shape: { $case: 'topology', value: { name: 'ring', nodes: 5 } }, seed: 7n });
      const inbox = await network.node('n3').subscribe();
      const sent = await network.node('n1').send('hello');
      const { value: message } = await inbox.next();
      const arrival = await network.advance(0);
      await network.node('n5').awaitMessage(sent);
      await network.node('n5').send('back');
      return [message, arrival, await inbox.next(), await network.advance(0)];
    };
    const first = await play();
    expect(first).toMatchObject([
      { text: 'hello' },
      expect.any(Number),
      { value: { text: 'back' } },
      expect.any(Number),
    ]);
    for (let times = 1; times < 10; times++) expect(await play()).toEqual(first);
  });

  test('are waited for as long as is said, in their own time, and go on then', async () => {
    const network = await openNetwork(LINE);
    const inbox = await network.node('n2').subscribe({ timeout: 3_000 });
    await expect(inbox.next()).rejects.toMatchObject({ reason: 'TIMED_OUT', details: 'nothing came within 3000 ms' });
    expect(await network.advance(0)).toBe(3_000);
    const ofCrashed = await network.node('n2').subscribe({ timeout: 50 });
    await network.crash(['n2']);
    await expect(ofCrashed.next()).rejects.toMatchObject({ reason: 'TIMED_OUT' });
    await network.restart(['n2'], { memory: 'kept' });
    const onlooker = await network.node('n2').subscribe({ advanceTime: false });
    await network.node('n1').send('hello');
    const next = onlooker.next();
    await network.advance(1_000);
    expect(await next).toMatchObject({ value: { text: 'hello' } });
  });

  test('show which text came twice', async () => {
    const network = await openNetwork(LINE);
    for (const text of ['hi', 'hi']) await network.node('n1').send(text);
    await network.awaitConverged();
    expect(await network.undelivered(['hi', 'more'])).toEqual(
      ['n1', 'n2'].flatMap((name) => [`${name} lacks more`, `${name} has too much: hi`]),
    );
  });

  test('find, fetch and write to one another over several hops, though they have published nothing', async () => {
    const network = await openNetwork({ shape: { $case: 'topology', value: { name: 'line', nodes: 4 } } });
    const [first, last] = [network.node('n1'), network.node('n4')];
    const { metahash } = await last.share('notes.txt', [new TextEncoder().encode('all is well')]);
    const holders: string[] = [];
    for await (const { node } of first.search(['notes'])) holders.push(node);
    expect(holders).toEqual(['n4']);
    expect(await first.download(metahash, 'found.txt').file()).toMatchObject({ sizeBytes: 11n });
    expect(
      await network
        .node('n2')
        .download(metahash, 'named.txt', { sources: ['n4'] })
        .file(),
    ).toMatchObject({ sizeBytes: 11n });
    await first.send('thanks', { to: 'n4' });
    await last.send('you are welcome', { to: 'n1' });
  });

  test('are listed over all pages', async () => {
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

  test('leave no connection open when there can be no such network', async () => {
    const close = vi.fn<() => void>();
    const networks = { createNetwork: () => Promise.reject(new Error('no such topology')) };
    await expect(Network.create({ networks, close } as unknown as ServerConnection, {})).rejects.toThrow(
      'no such topology',
    );
    expect(close).toHaveBeenCalledOnce();
  });
});

test('a file that its reader or its signal breaks off is not shared, and the error is theirs', async () => {
  const { address, networks } = await startTestServer();
  await networks.createNetwork(LINE);
  const node = Node.connect(address, { node: 'n1' });
  // Enough of them that a race is seen: each may end a file at another moment.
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

test('a token is read without its scope and the comments around it', () => {
  const file = join(mkdtempSync(join(tmpdir(), 'peerster-token-')), 'tokens');
  onTestFinished(() => rmSync(dirname(file), { recursive: true }));
  writeFileSync(file, '# of the laboratory\n\nwrite secret # for Ann\nread other\n');
  expect(readToken(file)).toBe('secret');
});

test('INVALID ends a grader with 3', () => {
  const reasons = ['n1 lacks a text', 'it stood still'];
  const result = new GradeResult(RunResult.fromPartial({ outcome: Outcome.OUTCOME_INVALID, reasons }));
  expect([result.status, String(result)]).toEqual([3, 'INVALID\nn1 lacks a text\nit stood still']);
});

test('a failed test is told what happened at each node, what is missing, and how to make the same network again', async () => {
  const network = await openNetwork({
    shape: { $case: 'topology', value: { name: 'line', nodes: 3 } },
    seed: 7n,
    maxOutputLines: 5,
  });
  await network.partition(['n3']);
  await network.node('n1').send('hello');
  await network.advance(60_000); // only Statuses come after the rumor
  expect(await describeFailure(network)).toBe(`n1 printed last:
  CLIENT MESSAGE hello
n2 printed last:
  RUMOR origin n1 from n1 ID 1 contents hello
what is missing:
  n3 is missing rumor 1 from n1: the link from n2 to n3 is down (fault linkFailure-1)
the same network again: engine: NetworkEngine.NETWORK_ENGINE_EMULATED, seed: 7n`);
});

const RELAY = '127.0.0.1:5000';

function message(origin: string, id: number, position: number, receivedFrom = RELAY): NodeMessage {
  return NodeMessage.fromPartial({
    kind: MessageKind.MESSAGE_KIND_RUMOR,
    origin,
    id,
    text: `${origin} ${id}`,
    receivedFrom,
    offset: BigInt(position + 1),
  });
}

const next = (incarnation: string, position: number): string => `${position} of log ${incarnation}`;

const subscribed = (incarnation: string, number: number, logReset = false) =>
  WatchRumorsResponse.fromPartial({
    event: { $case: 'subscribed', value: { logReset } },
    resumeToken: next(incarnation, number),
  });

const live = (incarnation: string, number: number, ...messages: NodeMessage[]) =>
  WatchRumorsResponse.fromPartial({
    event: { $case: 'batch', value: { messages } },
    resumeToken: next(incarnation, number),
  });

const cut = (code = Status.UNAVAILABLE) => new ClientError('/watch', code, 'cut');

/** In a script: nothing comes until the call is ended. */
const SILENCE = 'silence';

/** A call without an answer. */
const silence = (signal: AbortSignal) =>
  new Promise<never>((_, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)));

/** A connection whose WatchRumors plays one script after the other: responses, and an error where it is cut. */
function scripted(
  scripts: readonly (readonly (WatchRumorsResponse | Error | typeof SILENCE)[])[],
  held: readonly [string, number][] = [],
) {
  const requests: Pick<WatchRumorsRequest, 'resumeToken' | 'fromBeginning'>[] = [];
  async function* watchRumors(
    start: WatchRumorsRequest,
    { signal }: { signal: AbortSignal },
  ): AsyncGenerator<WatchRumorsResponse> {
    requests.push({ resumeToken: start.resumeToken, fromBeginning: start.fromBeginning });
    for (const step of scripts[requests.length - 1] ?? [cut(Status.OUT_OF_RANGE)]) {
      if (step instanceof Error) throw step;
      if (step === SILENCE) await silence(signal);
      if (step === SILENCE) return;
      yield step;
    }
  }
  const getVersionVector = async () => ({ versionVector: held.map(([origin, lastId]) => ({ origin, lastId })) });
  return {
    requests,
    connection: { address: 'x', node: { watchRumors, getVersionVector }, close: () => {} } as unknown as Connection,
  };
}

/** What a watch yields until it ends with OUT_OF_RANGE, as the scripts here all do. */
async function texts(connection: Connection, options: Parameters<typeof watch>[1] = {}): Promise<string[]> {
  const all: string[] = [];
  await expect(async () => {
    for await (const { text } of watch(connection, options)) all.push(text);
  }).rejects.toThrow(/OUT_OF_RANGE/);
  return all;
}

describe('watching a node', () => {
  test('goes on after the last message after a cut', async () => {
    const { connection, requests } = scripted([
      [subscribed('one', 5), live('one', 6, message('a', 1, 5)), cut()],
      [cut()],
      [subscribed('one', 6), live('one', 8, message('a', 2, 6), message('b', 1, 7)), cut(Status.INTERNAL)],
      [subscribed('one', 8), cut(Status.OUT_OF_RANGE)],
    ]);
    const told: boolean[] = [];
    expect(await texts(connection, { onSubscribed: (again) => told.push(again) })).toEqual(['a 1', 'a 2', 'b 1']);
    expect(requests).toEqual([
      { resumeToken: '', fromBeginning: false },
      { resumeToken: next('one', 6), fromBeginning: false },
      { resumeToken: next('one', 6), fromBeginning: false },
      { resumeToken: next('one', 8), fromBeginning: false },
    ]);
    expect(told).toEqual([false, true, true]);
  });

  test('leaves out what a restarted node tells again, and nothing else', async () => {
    const { connection } = scripted(
      [
        [subscribed('one', 9), live('one', 10, message('a', 4, 9)), cut()],
        [
          subscribed('two', 0, true),
          live('two', 4, message('b', 1, 0), message('a', 1, 1), message('a', 4, 2), message('b', 7, 3)),
          live('two', 5, message('a', 5, 4)),
          cut(Status.OUT_OF_RANGE),
        ],
      ],
      [
        ['a', 3],
        ['b', 6],
      ],
    );
    expect(await texts(connection)).toEqual(['a 4', 'b 7', 'a 5']);
  });

  test('from the beginning misses nothing that was there before', async () => {
    const { connection, requests } = scripted(
      [
        [subscribed('one', 0), live('one', 1, message('a', 1, 0)), cut()],
        [subscribed('two', 0, true), live('two', 2, message('a', 1, 0), message('b', 1, 1)), cut(Status.OUT_OF_RANGE)],
      ],
      [
        ['a', 1],
        ['b', 1],
      ],
    );
    expect(await texts(connection, { from: 'beginning' })).toEqual(['a 1', 'b 1']);
    expect(requests[0]).toEqual({ resumeToken: '', fromBeginning: true });
  });

  test('fails at once when the first subscription does', async () => {
    const { connection, requests } = scripted([[cut()]]);
    await expect(watch(connection).next()).rejects.toThrow(/UNAVAILABLE/);
    expect(requests).toHaveLength(1);
  });

  test('begins another stream where a new one gets no answer', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { connection, requests } = scripted([
      [subscribed('one', 0), cut()],
      [SILENCE],
      [subscribed('one', 0), live('one', 1, message('a', 1, 0))],
    ]);
    const first = watch(connection).next();
    await vi.advanceTimersByTimeAsync(20_000);
    expect((await first).value).toMatchObject({ origin: 'a', id: 1 });
    expect(requests).toHaveLength(3);
  });

  test.each([
    ['getVersionVector', 'UNAVAILABLE: no answer came within 10000 ms'],
    ['listMessages', 'DEADLINE_EXCEEDED: nothing came within 50 ms'],
  ])('ends where the server hangs in %s', async (method, said) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { connection } = scripted([[subscribed('one', 0), SILENCE]]);
    Object.assign(connection.node, { [method]: (_: unknown, { signal }: { signal: AbortSignal }) => silence(signal) });
    const first = watch(connection, { timeout: 50 }).next();
    await Promise.all([expect(first).rejects.toThrow(said), vi.advanceTimersByTimeAsync(20_000)]);
  });

  test('ends quietly when it is told to, also between two attempts', async () => {
    const stop = new AbortController();
    const { connection } = scripted([[subscribed('one', 0), cut()]]);
    const watching = watch(connection, { signal: stop.signal, onCut: () => stop.abort() });
    expect(await watching.next()).toEqual({ done: true, value: undefined });
  });
});

describe('what was seen', () => {
  test('lets a message pass that the restarted node published itself under an old id', () => {
    const seen = new Seen();
    expect(seen.add(message('a', 1, 0, ''))).toBe(true);
    seen.restart();
    expect(seen.add(message('a', 1, 0, ''))).toBe(true);
    expect(seen.add(message('a', 1, 1))).toBe(false);
  });

  test('is forgotten of an origin whose first id comes again with another text', () => {
    const seen = new Seen();
    expect([1, 2, 3].map((id) => seen.add(message('a', id, 0)))).toEqual([true, true, true]);
    seen.restart();
    expect(
      [message('a', 1, 0), { ...message('a', 1, 0), text: 'new' }, message('a', 2, 0)].map((each) => seen.add(each)),
    ).toEqual([false, true, true]);
  });

  test('stays where only the origin itself has begun anew', () => {
    const seen = new Seen();
    for (const id of [1, 2]) seen.add(message('a', id, 0));
    seen.restart();
    expect(seen.add({ ...message('a', 1, 0, ''), text: 'new' })).toBe(true);
    expect(seen.add(message('a', 2, 1))).toBe(false);
  });

  test('at one node says nothing of another one in the stream of all nodes', () => {
    const seen = new Seen();
    seen.add({ ...message('a', 1, 0), node: 'n2' });
    seen.restart();
    expect(['n2', 'n3'].map((node) => seen.add({ ...message('a', 1, 0), node }))).toEqual([false, true]);
  });

  test('leaves out what is older than the epoch with which the watch began', () => {
    const seen = new Seen();
    seen.before([{ origin: 'a', epoch: 2, lastId: 2 }]);
    seen.restart();
    expect([1, 2, 3].map((epoch) => seen.add({ ...message('a', 1, 0), epoch }))).toEqual([false, false, true]);
  });

  test('does not hold back what has no id', () => {
    const seen = new Seen();
    seen.restart();
    const simple = NodeMessage.fromPartial({
      kind: MessageKind.MESSAGE_KIND_SIMPLE,
      origin: 'a',
      text: 'x',
      receivedFrom: RELAY,
    });
    expect([seen.add(simple), seen.add(simple)]).toEqual([true, true]);
  });
});
