// Tests MessageFilter.text_contains in listings, watches, the HTTP gateway and the command line.

import { Status } from 'nice-grpc';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Node } from '../../clients/typescript/src/index.js';
import { main } from '../../src/cli/main.js';
import { MessageKind } from '../../src/gen/peerster/v1/node.js';
import { matchesFilter, scanLog } from '../../src/node/log-reader.js';
import { FakeIo } from '../cli/fake-io.js';
import { toArray } from '../support/messages.js';
import { startNode } from './embedded-node/test-nodes.js';
import { FakeControl } from './fake-control.js';
import { call, startWebServer } from './gateway/test-web-server.js';
import { callError, collect, startTestServer, stepReader } from './test-server.js';

// cspell:ignore izmir İzmir İZMİR strasse straße Hauptstraße HAUPTSTRAẞE ΟΔΟΣ οδοστρωτήρας привет
test.each([
  ['LUNCH', 'Lunch at noon?', true],
  ['CAFÉ', 'un cafe\u0301', true],
  ['cafe\u0301', 'UN CAFÉ', true],
  ['cafe', 'un café', false],
  ['strasse', 'Hauptstraße', true],
  ['straße', 'HAUPTSTRAẞE', true],
  ['ΟΔΟΣ', 'οδοστρωτήρας', true],
  ['привет', 'ПРИВЕТ, мир', true],
  ['izmir', 'İzmir', true],
  ['İZMİR', 'izmir', true],
  ['a.*b', 'a and b', false],
  ['(1+1)', 'so (1+1) = 2', true],
  [' at ', 'cats', false],
  ['', 'anything', true],
])('whether text_contains %j finds %j is %s', async (textContains, text, isFound) => {
  const { client, control } = await startTestServer();
  control.accept('bob', text);
  expect((await client.listMessages({ filter: { textContains } })).messages).toHaveLength(Number(isFound));
});

test('text_contains matches gaps, which may hide a matching message', () => {
  const gap = { firstId: 1, lastId: 2, reason: 'unavailable' } as const;
  expect(matchesFilter({ kind: 'gap', origin: 'bob', gap }, { foldedText: 'X' })).toBe(true);
});

test('text_contains is rejected if it is longer than any message', async () => {
  const { client } = await startTestServer();
  await client.listMessages({ filter: { textContains: 'é'.repeat(4_096) } });
  expect(await callError(client.listMessages({ filter: { textContains: 'é'.repeat(4_097) } }))).toMatchObject({
    code: Status.INVALID_ARGUMENT,
    message: expect.stringContaining('filter.text_contains has 8194 bytes'),
  });
});

test.each([false, true])(
  'a search through long messages takes short scans and finds every match (newest_first: %s)',
  async (newestFirst) => {
    const { client, control } = await startTestServer();
    for (let at = 0; at < 200; at++) control.accept('bob', at % 99 === 0 ? `needle ${at}` : 'hay '.repeat(2_000));
    const read = vi.spyOn(control.log, 'read');
    scanLog(control.log, 1, { filter: { foldedText: 'NEEDLE' }, messages: 100, bytes: 1e6 });
    expect(read.mock.calls.length).toBeLessThan(40);
    const { messages } = await client.listMessages({ filter: { textContains: 'needle' }, newestFirst });
    const expected = ['needle 0', 'needle 99', 'needle 198'];
    expect(messages.map(({ text }) => text)).toEqual(newestFirst ? expected.toReversed() : expected);
  },
);

test('watchers with different texts receive their own messages, also after they resume', async () => {
  const { client, control } = await startTestServer();
  const watch = (textContains: string, resumeToken = '') =>
    stepReader(client.watchRumors({ filter: { textContains }, resumeToken }));
  const [cats, dogs] = [watch('cat'), watch('dog')];
  await Promise.all([cats.next(), dogs.next()]);
  for (const text of ['Cat 1', 'Dog 1', 'Cat 2']) control.accept('bob', text);
  control.notifyChange();
  const [first] = await collect(cats, 2);
  expect(await collect(dogs, 1)).toMatchObject([{ text: 'Dog 1' }]);
  expect(await collect(watch('cat', first?.resumeToken), 1)).toMatchObject([{ text: 'Cat 2' }]);
});

test('the HTTP gateway accepts text_contains', async () => {
  const control = new FakeControl();
  for (const text of ['dinner', 'Lunch']) control.accept('bob', text);
  const { web } = await startWebServer(control);
  const { text } = await call(web.url, 'ListMessages', { filter: { text_contains: 'lunch' } });
  expect(JSON.parse(text).messages).toMatchObject([{ text: 'Lunch' }]);
});

test('the client and the commands find public and private texts, but no binary payloads', async () => {
  const { uiAddress } = await startNode('ann', { uiPort: 0, peers: [await startNode('bob')] });
  const client = Node.connect(uiAddress);
  onTestFinished(() => client.close());
  for (const payload of ['dinner', Buffer.from('lunch'), 'Lunch at noon']) await client.send(payload);
  await client.send('remember lunch', { destination: 'bob' });
  const find = async (filter: object) => (await toArray(client.messages(filter))).map(({ text }) => text);
  expect(await find({ textContains: 'lunch' })).toEqual(['Lunch at noon', 'remember lunch']);
  expect(await find({ textContains: 'lunch', kind: MessageKind.MESSAGE_KIND_PRIVATE })).toEqual(['remember lunch']);

  const run = async (...argv: string[]) => {
    const io = new FakeIo();
    return { status: await main([...argv, '--address', uiAddress], io), stdout: io.stdout, stderr: io.stderr };
  };
  for (const command of [['messages'], ['watch', '--from-beginning', '--count=2']]) {
    const { stdout } = await run(...command, '--text-contains', 'LUNCH');
    expect(stdout.match(/dinner|binary|Lunch at noon|remember lunch/g)).toEqual(['Lunch at noon', 'remember lunch']);
  }
  expect((await run('messages', '--kind=private', '--text-contains=tea')).stderr).toContain('no matching messages');
  expect((await run('messages', '--text-contains=')).status).toBe(2);
});
