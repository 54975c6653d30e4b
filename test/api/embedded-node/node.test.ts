// @module-tag real-time
import { createSocket } from 'node:dgram';
import { getEventListeners } from 'node:events';
import { describe, expect, test } from 'vitest';
import type { StrategyFactory } from '../../../src/core/dissemination/strategy.js';
import { searchReply, searchResult } from '../../../src/core/protocol/packet.js';
import { EmbeddedNode } from '../../../src/index.js';
import { encode } from '../../../src/wire/codec.js';
import { rejectionOf } from '../../support/rejection.js';
import { startNode } from './test-nodes.js';

describe('the library', () => {
  test('opens a node with nothing but a name', async () => {
    const node = await startNode('A');
    expect(node.name).toBe('A');
    expect(node.gossipAddress).toMatch(/^127\.0\.0\.1:[1-9]\d*$/);
    expect(node.uiAddress).toBe('');
    expect(node.peers()).toEqual([]);
  });

  test('spreads by trees unless told otherwise, and refuses a setting that would do nothing then', async () => {
    const a = await startNode('A');
    const b = await startNode('B', { peers: [a.gossipAddress] });
    let coins = 0;
    a.onEvent(['coin'], () => coins++);
    await a.awaitRumors({ B: (await b.send('I am here')).id });
    for (const text of ['one', 'two', 'three']) await b.awaitRumors({ A: (await a.send(text)).id });
    await a.awaitRumors({ B: (await b.send('all is here')).id });
    expect(coins).toBe(0); // mongering flips one for each
    const message =
      "setting coin applies only to the mongering strategy, but nodes use tree by default; add strategy: 'mongering'";
    expect(await rejectionOf(EmbeddedNode.open({ name: 'D', settings: { coin: 0.3 } }))).toMatchObject({
      reason: 'INVALID_SETTING',
      message,
    });
    await startNode('D', { settings: { coin: 0.3 }, strategy: 'mongering' });
  });

  test('refuses a strategy that does not exist, and the path of one', async () => {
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
    [() => ({ onRumour: () => {} }), 'strategy: unknown strategy callback "onRumour"; did you mean "onRumor"?'],
  ])('refuses a function that creates no strategy: %s', async (create, message) => {
    const strategy = create as unknown as () => object;
    expect(await rejectionOf(EmbeddedNode.open({ name: 'A', strategy }))).toMatchObject({
      reason: 'INVALID_REQUEST',
      message,
    });
  });

  test('sends, lists and tells what it holds', async () => {
    const node = await startNode('A');
    expect(await node.send('one')).toMatchObject({
      origin: 'A',
      id: 1,
      offset: 1,
      text: 'one',
      receivedFrom: undefined,
      kind: 'rumor',
    });
    await node.send('two');
    expect(node.messages().map(({ text }) => text)).toEqual(['one', 'two']);
    expect(node.messages(2).map(({ offset }) => offset)).toEqual([2]);
    expect(node.messages(3)).toEqual([]);
    expect(node.versionVector()).toEqual({ A: 2 });
  });

  test('hands texts between nodes, and waits for them without a sleep', async () => {
    const a = await startNode('A');
    const b = await startNode('B', { peers: [a.gossipAddress] });
    await b.send('hello');
    await a.awaitRumors({ B: 1 });
    await a.awaitRumors(new Map([['B', 1]]), { timeout: 10_000 });
    expect(a.messages()[0]).toMatchObject({ origin: 'B', receivedFrom: b.gossipAddress });
    expect(a.peers()).toEqual([{ address: b.gossipAddress, configured: false, lastHeard: expect.any(Date) as Date }]);
  });

  test('sends to one node, and knows the way to it', async () => {
    const a = await startNode('A');
    const b = await startNode('B', { peers: [a.gossipAddress] });
    await expect(a.send('too early', { to: 'B' })).rejects.toMatchObject({ reason: 'NO_ROUTE' });
    await b.send('this way');
    await a.awaitRumors({ B: 1 });
    expect(a.routes()).toEqual([{ destination: 'B', nextHop: b.gossipAddress }]);
    const sent = await a.send('only for you', { to: 'B' });
    expect(sent).toMatchObject({ kind: 'private', id: 0, origin: 'A', destination: 'B', receivedFrom: undefined });
    const came = b.watch({ from: 2 });
    expect((await came.next()).value).toMatchObject({
      text: 'only for you',
      destination: 'B',
      receivedFrom: a.gossipAddress,
    });
  });

  test('searches, tells what is found, and ends when it is over', async () => {
    const node = await startNode('A', { settings: { searchTimeout: 50 } });
    const search = node.search(['f'], { budget: 3 });
    const first = search.next();
    const result = searchResult('file', new Uint8Array(32), [1], 2);
    const [host, port] = node.gossipAddress.split(':');
    const stranger = createSocket('udp4');
    stranger.send(encode(searchReply('B', 'A', 5, [result]), 'course'), Number(port), host);
    expect(await first).toMatchObject({
      value: { fileName: 'file', metahash: '00'.repeat(32), node: 'B', chunks: [1], chunkCount: 2 },
    });
    expect(await search.next()).toMatchObject({ done: true });
    stranger.close();
  });

  test('ends a search that is given up, and refuses one for nothing', async () => {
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

  test('spreads by the strategy that it is given', async () => {
    const toAll: StrategyFactory = (node) => ({
      onRumor: (rumor) => void Array.from(node.peers, (peer) => node.send(rumor, peer)),
    });
    const others = await Promise.all(['A', 'B', 'C'].map((name) => startNode(name)));
    const peers = others.map(({ gossipAddress }) => gossipAddress);
    const author = await startNode('D', { peers, strategy: toAll });
    await author.send('to all of you');
    await Promise.all(others.map((node) => node.awaitRumors({ D: 1 })));
    expect(others.map((node) => node.messages()[0]?.receivedFrom)).toEqual(Array(3).fill(author.gossipAddress));
  });

  test('stops waiting when its caller does, and when the node closes', async () => {
    const node = await startNode('A');
    const caller = new AbortController();
    const given = node.awaitRumors({ B: 1 }, { signal: caller.signal });
    const kept = node.awaitRumors({ B: 1 });
    caller.abort(new Error('enough'));
    await expect(given).rejects.toThrow('enough');
    await node.close();
    expect((await rejectionOf(kept)).reason).toBe('CLOSED');
  });

  test('watches from now on: neither what was before nor anything twice', async () => {
    const node = await startNode('A');
    await node.send('before');
    const watch = node.watch();
    for (const text of ['one', 'two', 'three']) await node.send(text);
    const seen: string[] = [];
    for await (const { text } of watch) if (seen.push(text) === 3) break;
    expect(seen).toEqual(['one', 'two', 'three']);
  });

  test('watches from a number without loss, while more comes', async () => {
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

  test('ends its watches when it closes, after what it had', async () => {
    const node = await startNode('A');
    await node.send('one');
    const watch = node.watch({ from: 'beginning' });
    expect((await watch.next()).value).toMatchObject({ text: 'one' });
    const next = watch.next();
    await node.close();
    expect(await next).toEqual({ done: true, value: undefined });
  });

  test('ends a watch when its signal says so', async () => {
    const node = await startNode('A');
    const caller = new AbortController();
    const next = node.watch({ signal: caller.signal }).next();
    caller.abort();
    expect((await next).done).toBe(true);
  });

  test('leaves nothing hanging on a signal that outlives many watches', async () => {
    const node = await startNode('A');
    await node.send('one');
    const { signal } = new AbortController();
    for (let watch = 0; watch < 20; watch++) for await (const _ of node.watch({ from: 1, signal })) break;
    await node.awaitRumors({ A: 1 }, { signal });
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  test('adds and removes peers by address', async () => {
    const node = await startNode('A');
    await node.addPeer('127.0.0.1:9');
    await node.addPeer(node.gossipAddress);
    expect(node.peers()).toEqual([{ address: '127.0.0.1:9', configured: true, lastHeard: undefined }]);
    expect(await node.removePeer('127.0.0.1:9')).toBe(true);
    expect(await node.removePeer('127.0.0.1:9')).toBe(false);
    expect((await rejectionOf(node.addPeer('nowhere'))).reason).toBe('INVALID_ADDRESS');
  });

  test('tells events and the printed lines to whoever listens', async () => {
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

  test('refuses a UIPort that others could reach unless told that this is meant, and leaves nothing open', async () => {
    const probe = await startNode('probe');
    const { gossipAddress } = probe;
    await probe.close();
    expect((await rejectionOf(startNode('A', { gossipAddress, uiPort: 0, uiHost: '0.0.0.0' }))).reason).toBe(
      'INVALID_ADDRESS',
    );
    const node = await startNode('A', { gossipAddress, uiPort: 0, uiHost: '0.0.0.0', insecure: true });
    expect([node.gossipAddress, node.uiAddress]).toEqual([
      gossipAddress,
      expect.stringMatching(/^0\.0\.0\.0:[1-9]\d*$/),
    ]);
  });

  test('refuses what a text cannot be, and everything once it is closed', async () => {
    const node = await startNode('A');
    for (const text of ['', 'half a character: \ud83d'])
      expect((await rejectionOf(node.send(text))).reason).toBe('INVALID_TEXT');
    expect((await rejectionOf(node.send('x'.repeat(8_193)))).reason).toBe('TEXT_TOO_LONG');
    await node.close();
    await node.close();
    expect(node.closing.aborted).toBe(true);
    expect((await rejectionOf(node.send('late'))).reason).toBe('CLOSED');
    expect(node.messages()).toEqual([]);
  });
});
