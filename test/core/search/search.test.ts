// Tests starting, answering and forwarding file searches (section Q of docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import { fromHex } from '../../../src/core/hashing/hash.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { searchReply, searchRequest, searchResult } from '../../../src/core/protocol/packet.js';
import { MemoryDisk } from '../../../src/testbed/engines/emulated/memory-disk.js';
import { nativeSha256 } from '../../support/bytes.js';
import { CourseHarness, dropsOf, NodeHarness, peer, rumorFrom } from '../node-harness.js';

const [a, b, c] = [peer(1), peer(2), peer(3)];
const hash = (digits: string) => digits.repeat(32);
const bytesOf = (metahash: string) => fromHex(metahash) as Uint8Array;
const [X, Y] = [hash('a1'), hash('b2')];

const search = (node: NodeHarness, keywords: readonly string[], budget = 0) =>
  node.run(({ services }) => services.searches.start(keywords, budget));
/** Starts a search for "f" on a node with one peer. Returns the node and the search. */
function startSearch(budget = 0) {
  const node = new NodeHarness({ peers: [a] });
  return { node, one: search(node, ['f'], budget) };
}
const takeRequests = (node: NodeHarness) => node.takePackets('searchRequest');
const budgets = (node: NodeHarness) => takeRequests(node).map(({ packet }) => packet.budget);
/** Builds a search reply in which `node` has the given chunks of a file with `count` chunks. */
const reply = (node: string, name: string, metahash: string, chunks: readonly number[], count: number) =>
  searchReply(node, 'Me', 5, [searchResult(name, bytesOf(metahash), chunks, count)]);
const lines = (node: NodeHarness) =>
  node
    .takeEvents('found', 'search-finished')
    .map((event) =>
      event.kind === 'found'
        ? `${event.match.fileName} at ${event.match.node}: ${event.match.chunks.join(',')}`
        : 'finished',
    );

describe('searches without a budget', () => {
  test('in the course mode, a search doubles its budget every second from 2 to 32 and then ends', () => {
    const node = new CourseHarness({ peers: [a] });
    const one = search(node, ['f']);
    const rounds = [budgets(node)];
    for (let second = 1; second <= 4; second++) rounds.push(budgets(node.wait(999)), budgets(node.wait(1)));
    expect(rounds.flat()).toEqual([1, 3, 7, 15, 31]);
    expect(node.wait(1_999).node.services.searches.find(one.id)?.endReason).toBeUndefined();
    expect(budgets(node.wait(1))).toEqual([]);
    expect(one.endReason).toBe('exhausted');
    expect(lines(node)).toEqual([]);
  });

  test('a search stops sending requests after finding two complete files and reports completion once', () => {
    const { node, one } = startSearch();
    node.receive(a, reply('Ann', 'f1', X, [1, 2], 2));
    expect(one.endReason).toBeUndefined();
    node.receive(a, reply('Bob', 'f1', X, [1, 2], 2));
    expect(one.endReason).toBe('found');
    expect(lines(node)).toEqual(['f1 at Ann: 1,2', 'f1 at Bob: 1,2', 'finished']);
    node.takeSent();
    expect(budgets(node.wait(60_000))).toEqual([]);
    node.receive(a, reply('Cid', 'f1', X, [1, 2], 2));
    expect(lines(node)).toEqual(['f1 at Cid: 1,2']);
  });
});

describe('searches with a budget', () => {
  test('a search with an explicit budget sends one round of requests and splits the budget evenly among the neighbors', () => {
    const node = new NodeHarness({ peers: [a, b, c] });
    search(node, ['f'], 10);
    expect(
      takeRequests(node).map(({ packet: request, to }) => [to, request.budget, request.origin, request.keywords]),
    ).toEqual([
      [a, 3, 'Me', ['f']],
      [b, 3, 'Me', ['f']],
      [c, 3, 'Me', ['f']],
    ]);
    expect(budgets(node.wait(60_000))).toEqual([]);
  });

  test('a search with a small budget of B contacts only B - 1 neighbors', () => {
    const node = new NodeHarness({ peers: [a, b, c] });
    search(node, ['f'], 1);
    expect(budgets(node)).toEqual([]);
    search(node, ['f'], 3);
    expect(budgets(node)).toEqual([1, 1]);
  });

  test('a search with an explicit budget finishes after finding two complete files', () => {
    const { node } = startSearch(5);
    node.receive(a, reply('Ann', 'f1', X, [1], 1), reply('Ann', 'f2', Y, [1], 1));
    expect(lines(node)).toEqual(['f1 at Ann: 1', 'f2 at Ann: 1', 'finished']);
  });
});

describe('counting the complete files that a search finds', () => {
  const countFullMatches = (...replies: readonly ReturnType<typeof reply>[]) => {
    const { node, one } = startSearch();
    node.receive(a, ...replies);
    return one.fullMatchCount;
  };

  test('a search counts a complete file once per node, even if the node shares it under several names', () => {
    expect(countFullMatches(reply('Ann', 'f1', X, [1, 2], 2), reply('Ann', 'f2', X, [1, 2], 2))).toBe(1);
    expect(countFullMatches(reply('Ann', 'f1', X, [1, 2], 2), reply('Ann', 'f2', Y, [1, 2], 2))).toBe(2);
  });

  test('a search does not count a file with missing chunks as complete', () => {
    expect(countFullMatches(reply('Ann', 'f1', X, [1, 3], 3))).toBe(0);
  });

  test('a search counts a file whose chunks are spread over several nodes as one complete file', () => {
    expect(countFullMatches(reply('Ann', 'f1', X, [1, 3], 3), reply('Bob', 'f1', X, [2, 3], 3))).toBe(1);
    expect(
      countFullMatches(
        reply('Ann', 'f1', X, [1, 3], 3),
        reply('Bob', 'f1', X, [2, 3], 3),
        reply('Cid', 'f1', X, [1, 2, 3], 3),
      ),
    ).toBe(1);
  });
});

describe('search replies', () => {
  test('a search reports a match once per file and node, and again only if the available chunks change', () => {
    const { node } = startSearch();
    const first = reply('Ann', 'f1', X, [2, 1], 3);
    node.receive(a, first, first, reply('Ann', 'f1', X, [1, 2, 3], 3), reply('Bob', 'f1', X, [1], 3));
    expect(lines(node)).toEqual(['f1 at Ann: 1,2', 'f1 at Ann: 1,2,3', 'f1 at Bob: 1']);
  });

  test('the chunk numbers in a search result are interpreted as zero-based if they include 0', () => {
    const { node } = startSearch();
    node.receive(a, reply('Ann', 'f1', X, [0, 1, 2], 3));
    expect(lines(node)).toEqual(['f1 at Ann: 1,2,3']);
  });

  test.each([
    ['the reported number of chunks', { treeChunkCount: 513 }, 513],
    ['a full last part if the number of chunks is missing', {}, 768],
    ['a full last part if the number of chunks does not fit the parts', { treeChunkCount: 769 }, 768],
  ])('the match of a large file lists the chunks of its parts, using %s', (_, fields, chunkCount) => {
    const { node, one } = startSearch();
    node.receive(a, {
      ...searchReply('Ann', 'Me', 5, []),
      trees: [{ ...searchResult('f1', bytesOf(X), [3], 3), ...fields }],
    });
    const chunks = Array.from({ length: chunkCount - 512 }, (_, index) => 513 + index);
    expect(one.matches).toEqual([{ fileName: 'f1', metahash: X, node: 'Ann', chunks, chunkCount }]);
  });

  test('a search ignores a result for a file that exceeds the maximum size', () => {
    const { node, one } = startSearch();
    node.receive(a, { ...searchReply('Ann', 'Me', 5, []), trees: [searchResult('f1', bytesOf(X), [1], 513)] });
    expect(one.matches).toEqual([]);
  });

  test('a search ignores a result whose chunk numbers would not fit the API', () => {
    const { node, one } = startSearch();
    node.receive(a, reply('Ann', 'f1', X, [2 ** 40], 2 ** 40));
    expect(one.matches).toEqual([]);
  });

  test('the chunks of large files count toward the limit of a search, but every node remains a source', () => {
    const { node, one } = startSearch();
    const parts = Array.from({ length: 512 }, (_, index) => index + 1);
    const trees = [searchResult('f1', bytesOf(X), parts, 512)];
    for (let index = 0; index < 12; index++) node.receive(a, { ...searchReply(`Node ${index}`, 'Me', 5, []), trees });
    expect(one.matches.reduce((sum, { chunks }) => sum + chunks.length, 0)).toBe(LIMITS.searchResultChunks);
    expect(node.node.services.matchIndex.providers(X)).toHaveLength(12);
  });

  test('a late search reply is still reported and indexed, and can complete a search that has timed out', () => {
    const { node, one } = startSearch(5);
    node.receive(a, reply('Ann', 'f1', X, [1], 1)).wait(60_000);
    expect(one.endReason).toBe('exhausted');
    node.receive(a, reply('Bob', 'f1', X, [1], 1));
    expect(lines(node)).toEqual(['f1 at Ann: 1', 'f1 at Bob: 1', 'finished']);
    expect(node.node.services.matchIndex.providers(X)).toMatchObject([{ node: 'Ann' }, { node: 'Bob', chunks: [1] }]);
  });

  test('a search reply is added to every matching search but reported only once', () => {
    const node = new NodeHarness({ peers: [a] });
    const [one, two, other] = [search(node, ['f']), search(node, ['1']), search(node, ['z'])];
    node.receive(a, reply('Ann', 'f1', X, [1], 1));
    expect([one, two, other].map(({ matches }) => matches.length)).toEqual([1, 1, 0]);
    expect(lines(node)).toEqual(['f1 at Ann: 1']);
  });

  test('a search reply is added to the active search instead of a finished search with the same keywords', () => {
    const { node, one: early } = startSearch(5);
    node.receive(a, reply('Ann', 'f1', X, [1], 1)).wait(60_000);
    const late = search(node, ['f'], 5);
    node.receive(a, reply('Ann', 'f1', X, [1], 1), reply('Bob', 'f1', X, [1], 1));
    expect([early.isFinished, late.isFinished]).toEqual([false, true]);
    expect(lines(node)).toEqual(['f1 at Ann: 1', 'f1 at Ann: 1', 'f1 at Bob: 1', 'finished']);
  });

  test('a search reply that matches no search is added to the most recent search', () => {
    const node = new NodeHarness({ peers: [a] });
    const [one, two] = [search(node, ['f']), search(node, ['g'])];
    node.receive(a, reply('Ann', 'other', X, [1], 1));
    expect([one.matches.length, two.matches.length]).toEqual([0, 1]);
  });

  test('a search reply is dropped as unsolicited if the node has not started any search', () => {
    const node = new NodeHarness({ peers: [a] }).receive(a, reply('Ann', 'f1', X, [1], 1));
    expect(dropsOf(node)).toEqual(['unsolicited']);
    expect(node.node.services.matchIndex.providers(X)).toEqual([]);
  });

  test.each([
    ['a hash of the wrong length', searchResult('f', new Uint8Array(31), [1], 1)],
    ['an empty file name', searchResult('', bytesOf(X), [1], 1)],
    ['an oversized file name', searchResult('f'.repeat(LIMITS.nameBytes + 1), bytesOf(X), [1], 1)],
    ['no chunks', searchResult('f', bytesOf(X), [], 1)],
    ['only out-of-range chunks', searchResult('f', bytesOf(X), [2, 3], 1)],
    ['an oversized chunk map', searchResult('f', bytesOf(X), new Array<number>(LIMITS.chunkMapEntries + 1).fill(1), 1)],
  ])('a search result with %s is ignored', (_what, result) => {
    const { node } = startSearch();
    expect(lines(node.receive(a, searchReply('Ann', 'Me', 5, [result])))).toEqual([]);
  });

  test('a search reply for another node is forwarded with a decremented hop limit', () => {
    const node = new NodeHarness().receive(b, rumorFrom('Bob', 1, 'x')).clear();
    const other = searchReply('Ann', 'Bob', 4, [searchResult('f', bytesOf(X), [1], 1)]);
    expect(node.receive(a, other).takeSent()).toEqual([{ packet: { ...other, hopLimit: 3 }, to: b }]);
  });

  test.each([1, LIMITS.chunkMapEntries])(
    'the index of search matches evicts its oldest entries when it is full (%i chunks per file)',
    { tags: ['slow'] },
    (chunkCount) => {
      const { node } = startSearch();
      const chunks = Array.from({ length: chunkCount }, (_, at) => at + 1);
      const files = Math.floor(LIMITS.searchResultChunks / (chunkCount + 64)) + 1;
      const metahash = (file: number) => file.toString(16).padStart(64, '0');
      for (let file = 0; file < files; file++) node.receive(a, reply('Ann', 'f', metahash(file), chunks, chunkCount));
      expect(node.node.services.matchIndex.providers(metahash(0))).toEqual([]);
      expect(node.node.services.matchIndex.providers(metahash(1))).toHaveLength(1);
      expect(node.node.services.matchIndex.providers(metahash(files - 1))).toHaveLength(1);
    },
  );
});

describe('canceling searches', () => {
  test('a canceled search sends no requests, reports no matches and cannot be canceled again', () => {
    const { node, one } = startSearch();
    const cancel = () => node.run(({ services }) => services.searches.cancel(one.id));
    expect([cancel(), cancel()]).toEqual([true, false]);
    expect(one.endReason).toBe('canceled');
    node.takeSent();
    expect(budgets(node.wait(60_000))).toEqual([]);
    expect(lines(node.receive(a, reply('Ann', 'f1', X, [1], 1), reply('Bob', 'f1', X, [1], 1)))).toEqual([]);
  });

  test('the late results of a canceled search do not count for an unrelated search', () => {
    const { node, one } = startSearch();
    const other = search(node, ['g']);
    node.run(({ services }) => services.searches.cancel(one.id));
    node.receive(a, reply('Ann', 'f1', X, [1], 1), reply('Bob', 'f1', X, [1], 1));
    expect([other.matches, other.endReason]).toEqual([[], undefined]);
  });
});

describe('starting searches', () => {
  test.each([
    [[], 0],
    [['', ''], 0],
    [['x'.repeat(LIMITS.searchKeywordBytes + 1)], 0],
    [new Array(LIMITS.searchKeywords + 1).fill('f'), 0],
    [['f'], -1],
    [['f'], 1.5],
    [['f'], 2 ** 53],
  ])('a search with keywords %j and budget %d fails with INVALID_REQUEST', (keywords, budget) => {
    const node = new NodeHarness({ peers: [a] });
    expect(() => search(node, keywords, budget)).toThrow(expect.objectContaining({ code: 'INVALID_REQUEST' }));
    expect(node.takeSent()).toEqual([]);
  });

  test('a search fails with INVALID_STATE in simple broadcast mode', () => {
    expect(() => search(new NodeHarness({ simple: true }), ['f'])).toThrow(
      expect.objectContaining({ code: 'INVALID_STATE' }),
    );
  });

  test('a new search fails with TOO_MANY_SEARCHES until one of the active searches ends', () => {
    const node = new NodeHarness({ peers: [a] });
    for (let count = 0; count < LIMITS.searches; count++) search(node, [`f${count}`]);
    expect(() => search(node, ['one more'])).toThrow(expect.objectContaining({ code: 'TOO_MANY_SEARCHES' }));
    node.run(({ services }) => services.searches.cancel(5));
    expect(search(node, ['one more']).id).toBe(LIMITS.searches + 1);
    expect(node.node.services.searches.find(5)).toBeUndefined();
  });
});

describe('forwarding search requests', () => {
  const request = (origin: string, budget: number, ...keywords: readonly string[]) =>
    searchRequest(origin, budget, keywords);

  test('a search request is forwarded with its remaining budget to all neighbors except the sender', () => {
    const node = new NodeHarness({ peers: [a, b, c] }).receive(a, request('Ann', 5, 'f', 'g'));
    expect(
      takeRequests(node).map(({ packet: { origin, budget, keywords }, to }) => [to, origin, budget, keywords]),
    ).toEqual([
      [b, 'Ann', 2, ['f', 'g']],
      [c, 'Ann', 2, ['f', 'g']],
    ]);
  });

  test('a node forwards a search request even if it has a matching file', () => {
    const disk = new MemoryDisk(() => {}, nativeSha256);
    const node = new NodeHarness({ peers: [a, b], fileHost: () => disk });
    node.run(({ services }) => services.files.share(disk.index('f', Uint8Array.of(1))));
    const sent = node.receive(a, request('Ann', 5, 'f')).takeSent();
    expect(sent.map(({ packet, to }) => [packet.kind, to])).toEqual([
      ['searchRequest', b],
      ['searchReply', a],
    ]);
  });

  test('a course node receives the results for small files that follow a whole reply of large files', () => {
    const disk = new MemoryDisk(() => {}, nativeSha256);
    const node = new CourseHarness({ peers: [a], fileHost: () => disk });
    node.run(({ services: { files } }) => {
      for (let at = 0; at < 200; at++) files.share({ name: `f${at}`, metahash: X, chunkCount: 300, size: 300 * 8_192 });
      files.share(disk.index('f', Uint8Array.of(1)));
    });
    const replies = node.receive(a, request('Ann', 1, 'f')).takePackets('searchReply');
    expect(replies.flatMap(({ packet }) => packet.results.map(({ fileName }) => fileName))).toEqual(['f']);
  });

  test('a node does not forward a search request to an unvalidated peer if that would exceed the anti-amplification limit', () => {
    const node = new NodeHarness({ peers: [a, b], settings: { amplificationLimit: 1 } }).receive(
      c,
      rumorFrom('Carl', 1, 'x'),
    );
    node.takeSent();
    expect(
      takeRequests(node.receive(a, request('Ann', 5, 'f'))).map(({ packet: { budget }, to }) => [to, budget]),
    ).toEqual([[b, 4]]);
  });

  test.each([0, 1])('a search request with budget %d is not forwarded', (budget) => {
    expect(takeRequests(new NodeHarness({ peers: [a, b] }).receive(a, request('Ann', budget, 'f')))).toEqual([]);
  });

  test('a node drops duplicates of a search request for 500 ms and accepts them afterward', () => {
    const node = new NodeHarness({ peers: [a, b] }).receive(a, request('Ann', 5, 'f'));
    expect(budgets(node)).toEqual([4]);
    node.wait(300).receive(b, request('Ann', 9, 'f'));
    expect([budgets(node), dropsOf(node)]).toEqual([[], ['duplicate']]);
    expect(budgets(node.wait(199).receive(a, request('Ann', 5, 'f')))).toEqual([]);
    expect(budgets(node.wait(1).receive(a, request('Ann', 5, 'f')))).toEqual([4]);
  });

  test('search requests with different origins or keyword lists are not duplicates', () => {
    const node = new NodeHarness({ peers: [a, b] }).receive(
      a,
      request('Ann', 2, 'f'),
      request('Ann', 2, 'g'),
      request('Bob', 2, 'f'),
    );
    node.receive(a, request('Ann', 2, 'f,g'), request('Ann', 2, 'f', 'g'));
    expect(budgets(node)).toEqual([1, 1, 1, 1, 1]);
  });

  test('a node drops its own search request when it comes back', () => {
    const node = new NodeHarness({ peers: [a, b] }).receive(a, request('Me', 5, 'f'));
    expect([takeRequests(node), dropsOf(node)]).toEqual([[], ['duplicate']]);
  });

  test('a search request with an empty origin is dropped', () => {
    expect(dropsOf(new NodeHarness({ peers: [a, b] }).receive(a, request('', 5, 'f')))).toEqual(['bad-name']);
  });

  test('search requests are rate-limited separately for each neighbor', () => {
    const node = new NodeHarness({ peers: [a, b, c], settings: { searchRate: 10 } });
    for (let count = 0; count < 20; count++) node.receive(a, request(`Ann${count}`, 3, 'f'));
    expect(budgets(node)).toHaveLength(20);
    expect(dropsOf(node)).toEqual(new Array(10).fill('busy'));
    expect(budgets(node.receive(b, request('Bob', 3, 'f')))).toHaveLength(2);
    // A request that was rate-limited from one neighbor is still accepted from another.
    expect(budgets(node.receive(c, request('Ann19', 3, 'f')))).toHaveLength(2);
    for (let ms = 0; ms < 1_000; ms += 25) node.wait(25).receive(a, request(`Ann later ${ms}`, 3, 'f'));
    expect(budgets(node)).toHaveLength(20);
  });

  test('the cache of recent search requests evicts its oldest entry when it is full', () => {
    const node = new NodeHarness({ settings: { searchRate: 1_000_000 } });
    for (let count = 0; count <= LIMITS.recentSearchRequests; count++) node.receive(a, request(`n${count}`, 3, 'f'));
    node.takeEvents();
    node.receive(a, request('n1', 3, 'f'), request('n0', 3, 'f'));
    expect(dropsOf(node)).toEqual(['duplicate']);
  });
});
