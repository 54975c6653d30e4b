import { createSocket } from 'node:dgram';
import { getEventListeners, once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { StrategyFactory } from '../../../src/core/dissemination/strategy.js';
import { searchReply, searchResult } from '../../../src/core/protocol/packet.js';
import { EmbeddedNode } from '../../../src/index.js';
import { DEFAULT_ROUTE_TIMEOUT_MS } from '../../../src/node/control/await-route.js';
import { encode } from '../../../src/wire/codec.js';
import { toArray } from '../../support/messages.js';
import { rejectionOf } from '../../support/rejection.js';
import { requires } from '../../support/requires.js';
import { newDirectory } from '../../support/test-directory.js';
import { startNode } from './test-nodes.js';

describe('EmbeddedNode', () => {
  test('EmbeddedNode.open requires only a name and picks a free loopback port', async () => {
    const node = await startNode('A');
    expect(node.name).toBe('A');
    expect(node.gossipAddress).toMatch(/^127\.0\.0\.1:[1-9]\d*$/);
    expect(node.uiAddress).toBe('');
    expect(node.peers()).toEqual([]);
  });

  test('send rejects with NO_ROUTE if a discovery in the course mode outlasts its wait', async () => {
    const peer = await startNode('B', { course: true });
    const settings = { ackTimeout: DEFAULT_ROUTE_TIMEOUT_MS };
    const node = await startNode('A', { course: true, peers: [peer], settings });
    await node.send('the node can assign IDs');
    vi.useFakeTimers({ toFake: ['setTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const rejection = rejectionOf(node.send('hello', { destination: 'absent' }));
    await vi.advanceTimersByTimeAsync(DEFAULT_ROUTE_TIMEOUT_MS);
    vi.useRealTimers();
    expect(await rejection).toMatchObject({ reason: 'NO_ROUTE' });
  });

  test('an embedded node uses the tree strategy by default and rejects settings that apply only to rumor mongering', async () => {
    const a = await startNode('A');
    const b = await startNode('B', { peers: [a.gossipAddress] });
    let coins = 0;
    a.onEvent(['coin'], () => coins++);
    await a.awaitRumors({ B: (await b.send('I am here')).id });
    for (const text of ['one', 'two', 'three']) await b.awaitRumors({ A: (await a.send(text)).id });
    await a.awaitRumors({ B: (await b.send('all is here')).id });
    expect(coins).toBe(0); // Only rumor mongering flips coins, so this shows that the node used the tree strategy.
    const message =
      "setting coin applies only to the mongering strategy, but nodes use tree by default; add strategy: 'mongering'";
    expect(await rejectionOf(EmbeddedNode.open({ name: 'D', settings: { coin: 0.3 } }))).toMatchObject({
      reason: 'INVALID_SETTING',
      message,
    });
    await startNode('D', { settings: { coin: 0.3 }, strategy: 'mongering' });
  });

  test('EmbeddedNode.open rejects an unknown strategy name and a path to a strategy file', async () => {
    const refused = (strategy: string) => rejectionOf(EmbeddedNode.open({ name: 'A', strategy: strategy as 'tree' }));
    expect((await refused('treee')).message).toBe('unknown dissemination strategy "treee"; did you mean "tree"?');
    expect((await refused('./my-strategy.ts')).message).toMatch(
      /^cannot load a strategy from the path \.\/my-strategy\.ts; pass a custom strategy as a function, /,
    );
  });

  test.each([
    [() => undefined, 'strategy: the strategy must be an object such as { onRumor(rumor, from) { … } }, got undefined'],
    [
      async () => Promise.resolve({}),
      'strategy: the strategy must be an object such as { onRumor(rumor, from) { … } }, got a promise',
    ],
    [
      () => ({ online: true, on_rumor: () => {} }),
      'strategy: unknown strategy callback "on_rumor"; did you mean "onRumor"?',
    ],
    [() => ({ onRumour: () => {} }), 'strategy: unknown strategy callback "onRumour"; did you mean "onRumor"?'],
  ])('EmbeddedNode.open rejects a factory that returns an invalid strategy: %s', async (create, message) => {
    const strategy = create as unknown as () => object;
    expect(await rejectionOf(EmbeddedNode.open({ name: 'A', strategy }))).toMatchObject({
      reason: 'INVALID_REQUEST',
      message,
    });
  });

  test('sent messages appear in the log and in the version vector', async () => {
    const node = await startNode('A');
    expect(await node.send('one')).toMatchObject({
      origin: 'A',
      id: 1,
      offset: 1,
      text: 'one',
      receivedFrom: undefined,
      kind: 'rumor',
    });
    const { epoch } = await node.send('two');
    expect((await toArray(node.messages())).map(({ text }) => text)).toEqual(['one', 'two']);
    expect((await toArray(node.messages(2))).map(({ offset }) => offset)).toEqual([2]);
    expect(await toArray(node.messages(3))).toEqual([]);
    expect(node.versionVector()).toEqual({ [`A@${epoch}`]: 2 });
  });

  test('awaitRumors resolves when a rumor arrives from another node', async () => {
    const a = await startNode('A');
    const b = await startNode('B', { peers: [a.gossipAddress] });
    await b.send('hello');
    await a.awaitRumors({ B: 1 });
    await a.awaitRumors(new Map([['B', 1]]), { timeout: 10_000 });
    expect((await toArray(a.messages()))[0]).toMatchObject({ origin: 'B', receivedFrom: b.gossipAddress });
    await expect.poll(() => a.peers()[0]?.name, { timeout: 10_000 }).toBe('B');
    const lastHeard = expect.any(Date) as Date;
    expect(a.peers()).toEqual([
      { address: b.gossipAddress, name: 'B', configured: false, lastHeard, reachability: 'reachable' },
    ]);
  });

  test('a node delivers a private message once it has learned a route to the destination', async () => {
    const a = await startNode('A');
    const b = await startNode('B', { peers: [a.gossipAddress] });
    await b.send('this way');
    await a.awaitRumors({ B: 1 });
    expect(a.routes()).toEqual([{ destination: 'B', nextHop: b.gossipAddress }]);
    const sent = await a.send('only for you', { destination: 'B' });
    expect(sent).toMatchObject({ kind: 'private', id: 0, origin: 'A', destination: 'B', receivedFrom: undefined });
    const watch = b.watch({ from: 2 });
    expect((await watch.next()).value).toMatchObject({
      text: 'only for you',
      destination: 'B',
      receivedFrom: a.gossipAddress,
    });
  });

  test('a private message of a node without peers waits for the destination to contact the node', async () => {
    const a = await startNode('A');
    const sent = a.send('early', { destination: 'B' });
    const b = await startNode('B', { peers: [a.gossipAddress] });
    await sent;
    expect((await b.watch({ from: 1 }).next()).value).toMatchObject({ text: 'early', origin: 'A' });
  });

  test('EmbeddedNode.search yields each match and ends after the search timeout', async () => {
    const node = await startNode('A', { course: true, settings: { searchTimeout: 50 } });
    const search = node.search(['f'], { budget: 3 });
    const first = search.next();
    const result = searchResult('file', new Uint8Array(32), [1], 2);
    const [host, port] = node.gossipAddress.split(':');
    const sender = createSocket('udp4');
    sender.send(encode(searchReply('B', 'A', 5, [result]), 'course'), Number(port), host);
    expect(await first).toMatchObject({
      value: { fileName: 'file', metahash: '00'.repeat(32), node: 'B', chunks: [1], chunkCount: 2 },
    });
    expect(await search.next()).toMatchObject({ done: true });
    sender.close();
  });

  test('EmbeddedNode.search stops when its signal is aborted, and rejects an empty keyword', async () => {
    const node = await startNode('A');
    const ends: string[] = [];
    node.onEvent(['search-ended'], (event) => ends.push(event.kind === 'search-ended' ? event.reason : ''));
    const caller = new AbortController();
    const first = node.search(['f'], { signal: caller.signal }).next();
    caller.abort();
    expect(await first).toMatchObject({ done: true });
    expect(ends).toEqual(['canceled']);
    await expect(node.search(['']).next()).rejects.toMatchObject({ reason: 'INVALID_REQUEST' });
  });

  test('a node disseminates rumors with a custom strategy', async () => {
    const toAll: StrategyFactory = (node) => ({
      onRumor: (rumor) => void Array.from(node.peers, (peer) => node.send(rumor, peer)),
    });
    const others = await Promise.all(['A', 'B', 'C'].map((name) => startNode(name)));
    const peers = others.map(({ gossipAddress }) => gossipAddress);
    const author = await startNode('D', { peers, strategy: toAll });
    await author.send('to all of you');
    await Promise.all(others.map((node) => node.awaitRumors({ D: 1 })));
    expect(await Promise.all(others.map(async (node) => (await toArray(node.messages()))[0]?.receivedFrom))).toEqual(
      Array(3).fill(author.gossipAddress),
    );
  });

  test('awaitRumors rejects when its signal is aborted or the node closes', async () => {
    const node = await startNode('A');
    const caller = new AbortController();
    const aborted = node.awaitRumors({ B: 1 }, { signal: caller.signal });
    const pending = node.awaitRumors({ B: 1 });
    caller.abort(new Error('enough'));
    await expect(aborted).rejects.toThrow('enough');
    await node.close();
    expect((await rejectionOf(pending)).reason).toBe('CLOSED');
  });

  test('EmbeddedNode.watch yields each new message once and skips earlier messages', async () => {
    const node = await startNode('A');
    await node.send('before');
    const watch = node.watch();
    for (const text of ['one', 'two', 'three']) await node.send(text);
    const seen: string[] = [];
    for await (const { text } of watch) if (seen.push(text) === 3) break;
    expect(seen).toEqual(['one', 'two', 'three']);
  });

  test('EmbeddedNode.watch misses no messages if it starts at an offset while new messages are arriving', async () => {
    const node = await startNode('A');
    for (let id = 1; id <= 50; id++) await node.send(`${id}`);
    const seen: number[] = [];
    for await (const { offset } of node.watch({ from: 10 })) {
      seen.push(offset);
      if (offset < 60) await node.send('more');
      if (offset === 70) break;
    }
    expect(seen).toEqual(Array.from({ length: 61 }, (_, index) => index + 10));
  });

  test('EmbeddedNode.watch ends without an error when the node closes', async () => {
    const node = await startNode('A');
    await node.send('one');
    const watch = node.watch({ from: 'beginning' });
    expect((await watch.next()).value).toMatchObject({ text: 'one' });
    const next = watch.next();
    await node.close();
    expect(await next).toEqual({ done: true, value: undefined });
  });

  test('EmbeddedNode.watch ends when its signal is aborted', async () => {
    const node = await startNode('A');
    const caller = new AbortController();
    const next = node.watch({ signal: caller.signal }).next();
    caller.abort();
    expect((await next).done).toBe(true);
  });

  test('the watch and wait methods remove their abort listeners when they finish', async () => {
    const node = await startNode('A');
    await node.send('one');
    const { signal } = new AbortController();
    for (let watch = 0; watch < 20; watch++) for await (const _ of node.watch({ from: 1, signal })) break;
    await node.awaitRumors({ A: 1 }, { signal });
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  test('addPeer and removePeer update the peer list by address', async () => {
    const node = await startNode('A');
    await node.addPeer('127.0.0.1:9');
    await node.addPeer(node.gossipAddress);
    expect(node.peers()).toEqual([
      { address: '127.0.0.1:9', configured: true, lastHeard: undefined, reachability: 'unknown' },
    ]);
    expect(await node.removePeer('127.0.0.1:9')).toBe(true);
    expect(await node.removePeer('127.0.0.1:9')).toBe(false);
    expect((await rejectionOf(node.addPeer('nowhere'))).reason).toBe('INVALID_ADDRESS');
  });

  test('onEvent and onOutput call a listener until the listener is removed', async () => {
    const node = await startNode('A');
    const kinds: string[] = [];
    const lines: string[] = [];
    const stops = [node.onEvent(['client'], ({ kind }) => kinds.push(kind)), node.onOutput((text) => lines.push(text))];
    await node.send('hello');
    for (const stop of stops) stop();
    await node.send('unheard');
    expect(kinds).toEqual(['client']);
    expect(lines).toEqual(['CLIENT MESSAGE hello\nPEERS\n']);
  });

  test('EmbeddedNode.open rejects a public API address unless the insecure option is set, and releases the gossip port', async () => {
    const placeholder = await startNode('placeholder');
    const { gossipAddress } = placeholder;
    await placeholder.close();
    expect((await rejectionOf(startNode('A', { gossipAddress, uiPort: 0, uiHost: '0.0.0.0' }))).reason).toBe(
      'INVALID_ADDRESS',
    );
    const node = await startNode('A', { gossipAddress, uiPort: 0, uiHost: '0.0.0.0', insecure: true });
    expect([node.gossipAddress, node.uiAddress]).toEqual([
      gossipAddress,
      expect.stringMatching(/^0\.0\.0\.0:[1-9]\d*$/),
    ]);
  });

  test('EmbeddedNode.send rejects invalid or oversized text, and fails with CLOSED after the node closes', async () => {
    const node = await startNode('A');
    for (const text of ['', 'half a character: \ud83d'])
      expect((await rejectionOf(node.send(text))).reason).toBe('INVALID_TEXT');
    expect((await rejectionOf(node.send('x'.repeat(8_193)))).reason).toBe('TEXT_TOO_LONG');
    await node.close();
    await node.close();
    expect(node.closing.aborted).toBe(true);
    expect((await rejectionOf(node.send('late'))).reason).toBe('CLOSED');
    expect(await toArray(node.messages())).toEqual([]);
  });
});

test('send publishes nothing if the destination is empty or its option is misnamed', async () => {
  const node = await startNode('alice');
  await expect(node.send('secret', { to: 'bob' } as never)).rejects.toThrow('unknown option "to"');
  await expect(node.send('secret', { destination: '' })).rejects.toThrow(/name|route/);
  expect(await toArray(node.messages())).toEqual([]);
});

test('a node that stops because its disk has failed reports the cause', { tags: ['slow'] }, async () => {
  const [data, errors] = [newDirectory(), [] as string[]];
  const onDiagnostic = (level: string, message: string): unknown => level === 'error' && errors.push(message);
  const node = await EmbeddedNode.open({ name: 'alice', directories: { data }, onDiagnostic });
  rmSync(join(data, 'log'), { recursive: true });
  await once(node.closing, 'abort');
  expect(errors).toEqual([expect.stringContaining('cannot write the log')]);
  await expect(node.send('late')).rejects.toThrow('cannot write the log');
  expect((await rejectionOf(node.close())).reason).toBe('DISK_FAILED');
});

test.each([0, 1.5, Number.NaN, 'start'])('watch rejects the start position %s', async (from) => {
  const node = await startNode('alice');
  expect((await rejectionOf(node.watch({ from: from as number }).next())).reason).toBe('INVALID_REQUEST');
});

test('waits reject an invalid ID or timeout instead of returning at once', async () => {
  const node = await startNode('alice', { cluster: 'test' });
  for (const wait of [
    () => node.awaitRumors({ bob: Number.NaN }),
    () => node.awaitMessage({ origin: 'bob' } as never),
    () => node.join('127.0.0.1:9', { timeout: Number.NaN }),
  ])
    expect((await rejectionOf(wait())).reason).toBe('INVALID_REQUEST');
});

test('onDiagnostic receives the notices of a protected API', { tags: ['slow'] }, async () => {
  const notices: string[] = [];
  await startNode('alice', { uiPort: 0, tls: newDirectory(), onDiagnostic: (_, text) => void notices.push(text) });
  expect(notices).toContainEqual(expect.stringContaining('created certificates'));
});

test('close ends a connection that has sent nothing to a protected API', async () => {
  const node = await startNode('alice', { uiPort: 0, tokenFile: join(newDirectory(), 'tokens') });
  const open = () =>
    connect(Number(node.uiAddress.split(':')[1]), '127.0.0.1')
      .on('error', () => {})
      .resume();
  const silent = open();
  // Connections are accepted in order, so the end of a later connection shows that the first one has been accepted.
  await new Promise((resolve) => open().end('x').on('close', resolve));
  await node.close();
  await expect.poll(() => silent.destroyed).toBe(true);
});

test('open explains how to start without a stored peer of another address family', requires('ipv6'), async () => {
  const directories = { data: newDirectory() };
  const first = await startNode('alice', { directories, gossipAddress: '[::1]:0' });
  await first.addPeer('[::1]:9');
  await first.close();
  await expect(startNode('alice', { directories })).rejects.toThrow('--forget-peers');
  expect((await startNode('alice', { directories, forgetPeers: true })).peers()).toEqual([]);
});
