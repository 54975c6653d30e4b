// Tests topics and binary payloads through the API of real nodes.

import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Node } from '../../../clients/typescript/src/index.js';
import { main } from '../../../src/cli/main.js';
import type { NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import { EventKind, type TraceEvent } from '../../../src/gen/peerster/v1/node.js';
import type { EmbeddedNode } from '../../../src/index.js';
import { FakeIo } from '../../cli/fake-io.js';
import { toArray } from '../../support/messages.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { startNode } from './test-nodes.js';

const { path: directory } = makeTestDirectory();
const LARGEST = Uint8Array.from({ length: 8_192 }, (_, at) => at % 256);
const NUL = Uint8Array.of(0);
const hex = (data: Uint8Array | undefined) => data && Buffer.from(data).toString('hex');

function connect(node: EmbeddedNode): Node {
  const client = Node.connect(node.uiAddress);
  onTestFinished(() => client.close());
  return client;
}

async function list(client: Node, topic: string): Promise<string[]> {
  const payloads: string[] = [];
  for await (const { text, data } of client.messages({ topic })) payloads.push(hex(data) ?? text);
  return payloads;
}

test('binary messages are replicated, filtered by topic and restored after a restart', { tags: ['slow'] }, async () => {
  const options = { cluster: 'red', uiPort: 0 };
  const data = join(directory, 'ann');
  const bob = await startNode('Bob', options);
  const ann = await startNode('Ann', { ...options, directories: { data }, peers: [bob] });
  const client = connect(ann);
  const inbox = await connect(bob).watch({ filter: { topic: 'rare' } });
  await client.sendBatch([NUL, LARGEST], { topic: 'busy', minReplicas: 2 });
  await client.send('plain');
  const sent = await client.send(LARGEST, { topic: 'rare', requestId: 'r', minReplicas: 2 });
  await bob.awaitMessage(await client.send('text', { topic: 'rare' }));
  const received = (await inbox.next()).value as NodeMessage;
  await inbox.return?.();
  expect([received.text, hex(received.data), received.topic]).toEqual(['', hex(LARGEST), 'rare']);
  expect((await bob.watch({ from: 'beginning', topic: 'rare' }).next()).value).toMatchObject({ id: 4, data: LARGEST });
  await ann.close();

  const restarted = connect(await startNode('Ann', { ...options, directories: { data } }));
  expect(await list(restarted, 'rare')).toEqual([hex(LARGEST), 'text']);
  expect(await list(restarted, 'busy')).toEqual(['00', hex(LARGEST)]);
  expect(await restarted.send(LARGEST, { topic: 'rare', requestId: 'r' })).toEqual(sent);
  await expect(restarted.send(LARGEST, { topic: 'other', requestId: 'r' })).rejects.toMatchObject({
    reason: 'REQUEST_ID_REUSED',
  });
});

test('a peer catches up on binary messages from disk, and a backup exports them without loss', async () => {
  const [data, backup] = [join(directory, 'archive'), join(directory, 'backup')];
  const ann = await startNode('Ann', { cluster: 'red', directories: { data }, settings: { maxLogEntries: 16 } });
  const payloads = Array.from({ length: 40 }, (_, at) => Uint8Array.of(0xff, 0, at));
  const sent = await Promise.all(payloads.map((payload) => ann.send(payload, { topic: 't' })));
  const bob = await startNode('Bob', { cluster: 'red', peers: [ann] });
  await bob.awaitMessage(sent[39] as (typeof sent)[number]);
  expect(await toArray(bob.messages())).toMatchObject(payloads.map((payload) => ({ data: payload, topic: 't' })));
  await ann.close();
  expect(await main(['log', 'backup', data, backup], new FakeIo())).toBe(0);
  const io = new FakeIo();
  await main(['log', 'export', backup], io);
  expect(JSON.parse(io.stdout.split('\n')[0] as string)).toMatchObject({ data: '/wAA', topic: 't' });
});

test('a topic filter reports gaps, and pages through a rare topic without empty pages', async () => {
  const ann = await startNode('Ann', { cluster: 'red', settings: { maxLogEntries: 4 } });
  const sent = await Promise.all(Array.from({ length: 10 }, () => ann.send('old', { topic: 'busy' })));
  const bob = await startNode('Bob', { cluster: 'red', uiPort: 0, peers: [ann] });
  await bob.awaitMessage(sent[9] as (typeof sent)[number]);
  for (const topic of ['rare', 'busy', 'rare', 'busy']) await bob.send(topic, { topic });
  const { rpc } = connect(bob);
  for (const newestFirst of [false, true]) {
    const pages: string[] = [];
    let pageToken = '';
    do {
      const page = await rpc.listMessages({ filter: { topic: 'rare' }, pageSize: 1, pageToken, newestFirst });
      pages.push(page.messages.map(({ gap, text }) => (gap === undefined ? text : 'gap')).join());
      pageToken = page.nextPageToken;
    } while (pageToken !== '');
    expect(newestFirst ? pages.toReversed() : pages).toEqual(['gap', 'rare', 'rare']);
  }
});

test('WatchEvents returns a binary payload in data', async () => {
  const ann = await startNode('Ann', { cluster: 'red', uiPort: 0 });
  const onSubscribed = (): void => void ann.send(NUL, { topic: 't' });
  const events = connect(ann).events([EventKind.EVENT_KIND_CLIENT], { onSubscribed });
  const { text, data, topic } = (await events.next()).value as TraceEvent;
  await events.return();
  expect([text, hex(data), topic]).toEqual(['', '00', 't']);
});

test('peerster call prints one member of the payload oneof, and rejects a request with both', async () => {
  const ann = await startNode('Ann', { cluster: 'red', uiPort: 0 });
  const call = async (method: string, request: object): Promise<FakeIo> => {
    const io = new FakeIo();
    await main(['call', method, JSON.stringify(request), '--address', ann.uiAddress], io);
    return io;
  };
  await call('SendMessage', { text: 'a' });
  await call('SendMessage', { data: 'AA==' });
  const { stderr } = await call('SendMessage', { text: 'a', data: 'AA==' });
  expect(stderr).toContain('"text" and "data" are mutually exclusive');
  const { stdout } = await call('ListMessages', {});
  const { messages } = JSON.parse(stdout) as { messages: { text?: string; data?: string }[] };
  expect(messages.map(({ text, data }) => [text, data])).toEqual([
    ['a', undefined],
    [undefined, 'AA=='],
  ]);
});

test('a node refuses invalid content and publishes nothing', async () => {
  const ann = await startNode('Ann', { cluster: 'red', uiPort: 0 });
  const client = connect(ann);
  await expect(client.send(new Uint8Array(0))).rejects.toThrow('binary payload must not be empty');
  await expect(client.send('', { topic: 't' })).rejects.toThrow('must not be empty');
  await expect(client.send(new Uint8Array(8_193))).rejects.toThrow('too long: 8193 bytes');
  await expect(client.send('a', { topic: 'a.*' })).rejects.toThrow('invalid topic "a.*"');
  await expect(client.send('a', { topic: 'x'.repeat(256) })).rejects.toThrow('topic is too long');
  await expect(client.send(NUL, { destination: 'Bob', topic: 't' })).rejects.toThrow('a private message cannot');
  await expect(ann.send('a', { destination: 'Bob', topic: 't' })).rejects.toThrow('a private message cannot');
  await expect(client.rpc.sendMessage({ text: 'a', data: NUL })).rejects.toThrow('mutually exclusive');
  await expect(client.rpc.batchSendMessages({ texts: ['a'], data: [NUL] })).rejects.toThrow('mutually exclusive');
  await expect(client.sendBatch([NUL, new Uint8Array(0)])).rejects.toThrow('data[1]');
  await expect(list(client, 'a b')).rejects.toThrow('invalid topic');
  expect(await toArray(ann.messages())).toEqual([]);
});

test('in the course mode, topics and binary payloads are refused with an error that names the flag', async () => {
  const ann = await startNode('Ann', { uiPort: 0, course: true });
  const client = connect(ann);
  const calls = [
    () => client.send(NUL),
    () => client.send('a', { topic: 't' }),
    () => client.sendBatch(['a'], { topic: 't' }),
    async () => client.watch({ filter: { topic: 't' } }),
    () => list(client, 't'),
    () => ann.send(NUL),
  ];
  for (const call of calls) await expect(call()).rejects.toThrow('remove the course option');
});

test('a binary private message survives a restart, and a best-effort message reaches only the open watch', async () => {
  const options = { cluster: 'red', directories: { data: join(directory, 'private') } };
  const bob = await startNode('Bob', options);
  const ann = await startNode('Ann', { cluster: 'red', peers: [bob] });
  const watch = bob.watch();
  await ann.send(NUL, { destination: 'Bob' });
  expect((await watch.next()).value).toMatchObject({ data: { length: 1 }, bestEffort: false, offset: 1 });
  expect(await ann.send('beat', { destination: 'Bob', bestEffort: true })).toMatchObject({
    bestEffort: true,
    offset: 0,
  });
  expect((await watch.next()).value).toMatchObject({ origin: 'Ann', text: 'beat', bestEffort: true, offset: 0 });
  await bob.close();
  const messages = await toArray((await startNode('Bob', options)).messages());
  expect(messages.map(({ kind, data }) => [kind, hex(data)])).toEqual([['private', '00']]);
});
