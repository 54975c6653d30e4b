// Tests the SearchFiles method.

import { Status } from 'nice-grpc';
import { expect, test } from 'vitest';
import { fromHex } from '../../src/core/hashing/hash.js';
import { searchReply, searchResult } from '../../src/core/protocol/packet.js';
import type { Search } from '../../src/core/search/searches.js';
import { EventKind, SearchEndReason } from '../../src/gen/peerster/v1/node.js';
import { ChangeNotifier } from '../../src/node/control/change-notifier.js';
import { followSearch } from '../../src/node/control/follow-files.js';
import type { UdpNodeOptions } from '../../src/node/udp/open-udp-node.js';
import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { startUdpNode } from './embedded-node/test-nodes.js';
import { FakeControl } from './fake-control.js';
import { callError, startTestServer, stepReader, type TestServer } from './test-server.js';

const METAHASH = 'a1'.repeat(32);

async function start(options: Partial<UdpNodeOptions> = {}): Promise<TestServer<UdpNode>> {
  return startTestServer(await startUdpNode('ann', { settings: { searchTimeout: 20 }, ...options }));
}

/** Injects a search reply in which `node` reports having the given chunks of a two-chunk file. */
async function injectReply(
  { control }: TestServer<UdpNode>,
  node: string,
  ...chunks: readonly number[]
): Promise<void> {
  const from = await control.resolve('127.0.0.1:9');
  control.command((core) =>
    core.receive(
      searchReply(node, 'ann', 5, [searchResult('a file', fromHex(METAHASH) as Uint8Array, chunks, 2)]),
      from,
    ),
  );
}

const started = (searchId: number) => ({ event: { $case: 'started', value: { searchId } } });
const match = (node: string, ...chunks: readonly number[]) => ({
  event: { $case: 'found', value: { fileName: 'a file', metahash: METAHASH, node, chunks, chunkCount: 2n } },
});
const ended = (reason: SearchEndReason, fullMatchCount: number) => ({
  event: { $case: 'ended', value: { reason, fullMatchCount } },
});

test('SearchFiles streams the search ID, each match and the reason why the search ended', async () => {
  const ann = await start();
  const stream = stepReader(ann.client.searchFiles({ keywords: ['file'] }));
  expect(await stream.next()).toEqual(started(1));
  await injectReply(ann, 'bob', 1, 2);
  expect(await stream.next()).toEqual(match('bob', 1, 2));
  await injectReply(ann, 'cid', 2);
  expect(await stream.next()).toEqual(match('cid', 2));
  await injectReply(ann, 'cid', 1, 2);
  expect(await stream.rest()).toEqual([match('cid', 1, 2), ended(SearchEndReason.SEARCH_END_REASON_FOUND, 2)]);
});

test('a file search continues after its SearchFiles call ends, and a later call receives all of the matches', async () => {
  const ann = await start();
  const caller = new AbortController();
  const stream = stepReader(ann.client.searchFiles({ keywords: ['file'] }, { signal: caller.signal }));
  await stream.next();
  caller.abort();
  await expect(stream.next()).rejects.toMatchObject({ name: 'AbortError' });
  await injectReply(ann, 'bob', 1, 2);
  await injectReply(ann, 'cid', 1, 2);
  expect(await stepReader(ann.client.searchFiles({ searchId: 1 })).rest()).toEqual([
    started(1),
    match('bob', 1, 2),
    match('cid', 1, 2),
    ended(SearchEndReason.SEARCH_END_REASON_FOUND, 2),
  ]);
});

test('a file search that exhausts its budget ends with the reason EXHAUSTED', async () => {
  const ann = await start();
  const stream = stepReader(ann.client.searchFiles({ keywords: ['file'], budget: 3n }));
  await stream.next();
  expect(await stream.rest()).toEqual([ended(SearchEndReason.SEARCH_END_REASON_EXHAUSTED, 0)]);
});

test('CancelSearch ends the search stream, is idempotent, and rejects an unknown search ID', async () => {
  const ann = await start();
  const stream = stepReader(ann.client.searchFiles({ keywords: ['file'] }));
  await stream.next();
  await ann.client.cancelSearch({ searchId: 1 });
  expect(await stream.rest()).toEqual([ended(SearchEndReason.SEARCH_END_REASON_CANCELED, 0)]);
  expect(await ann.client.cancelSearch({ searchId: 1 }), 'second CancelSearch call').toEqual({});
  expect(await callError(ann.client.cancelSearch({ searchId: 7 }))).toMatchObject({
    code: Status.NOT_FOUND,
    reason: 'UNKNOWN_SEARCH',
  });
});

test('WatchEvents reports search matches and the end of a search', async () => {
  const ann = await start();
  const { EVENT_KIND_FOUND, EVENT_KIND_SEARCH_FINISHED, EVENT_KIND_SEARCH_ENDED } = EventKind;
  const trace = stepReader(
    ann.client.watchEvents({ kinds: [EVENT_KIND_FOUND, EVENT_KIND_SEARCH_FINISHED, EVENT_KIND_SEARCH_ENDED] }),
  );
  await trace.next();
  await stepReader(ann.client.searchFiles({ keywords: ['file'] })).next();
  await injectReply(ann, 'bob', 1, 2);
  await injectReply(ann, 'cid', 1, 2);
  const events = [await trace.next(), await trace.next(), await trace.next(), await trace.next()];
  expect(events).toMatchObject([
    { payload: { value: { kind: EVENT_KIND_FOUND, origin: 'bob', found: { chunks: [1, 2] } } } },
    { payload: { value: { kind: EVENT_KIND_FOUND, origin: 'cid' } } },
    { payload: { value: { kind: EVENT_KIND_SEARCH_FINISHED, searchId: 1 } } },
    {
      payload: {
        value: { kind: EVENT_KIND_SEARCH_ENDED, searchId: 1, searchEndReason: SearchEndReason.SEARCH_END_REASON_FOUND },
      },
    },
  ]);
});

test.each([
  ['an empty keyword list', { keywords: [] }, 'INVALID_REQUEST'],
  ['an empty keyword', { keywords: [''] }, 'INVALID_REQUEST'],
  ['an excessive budget', { keywords: ['f'], budget: 2n ** 64n - 1n }, 'INVALID_REQUEST'],
  ['an unknown search ID', { searchId: 3 }, 'UNKNOWN_SEARCH'],
])('SearchFiles rejects %s', async (_what, request, reason) => {
  const ann = await start();
  expect(await callError(stepReader(ann.client.searchFiles(request)).next())).toMatchObject({ reason });
});

test('SearchFiles fails with INVALID_STATE if the node runs in simple broadcast mode', async () => {
  const ann = await start({ strategy: 'simple' });
  expect(await callError(stepReader(ann.client.searchFiles({ keywords: ['f'] })).next())).toMatchObject({
    code: Status.FAILED_PRECONDITION,
    reason: 'INVALID_STATE',
  });
});

test('followSearch removes its listener when the search has ended', async () => {
  const control = new FakeControl();
  const search = { matches: [], endReason: 'found' } as unknown as Search;
  await followSearch(control, new ChangeNotifier(control, control.closing), search, undefined).next();
  expect(control.listeners).toBe(0);
});

test('SearchFiles fails with CLOSED when the node closes', async () => {
  const ann = await start();
  const stream = stepReader(ann.client.searchFiles({ keywords: ['f'] }));
  await stream.next();
  await ann.client.shutdown({});
  expect(await callError(stream.next())).toMatchObject({ reason: 'CLOSED' });
});
