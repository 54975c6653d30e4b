// Tests metahashes and the hash trees of files larger than 2 MiB (F1, F2 and F12 to F16 in docs/reference/protocol.md).

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { HashTree } from '../../../src/core/files/hash-tree.js';
import { readHashBlock } from '../../../src/core/hashing/blocks.js';
import { toHex } from '../../../src/core/hashing/hash.js';
import { type SearchResult, searchReply, searchResult } from '../../../src/core/protocol/packet.js';
import { HashTreeBuilder } from '../../../src/node/storage/blobs/hash-tree-builder.js';
import { courseMetahash, nativeSha256, seededBytes } from '../../support/bytes.js';
import { COURSE, DEFAULT } from '../node-harness.js';
import { forwardedPackets } from './files-harness.js';

const CHUNK_BYTES = 8_192;
const MiB = 1_048_576;

interface TreeVector {
  readonly about: string;
  readonly size: number;
  readonly metahash: string;
  readonly block: string;
}

const VECTORS = (
  JSON.parse(readFileSync(new URL('../../../docs/extension-vectors.json', import.meta.url), 'utf8')) as {
    trees: TreeVector[];
  }
).trees;

function indexFile(
  size: number,
  byteAt: (at: number) => number,
): { metahash: string; blocks: Map<string, Uint8Array> } {
  const blocks = new Map<string, Uint8Array>();
  const indexer = new HashTreeBuilder(nativeSha256, (hash, block) => void blocks.set(toHex(hash), block));
  const bytes = new Uint8Array(size);
  for (let at = 0; at < size; at++) bytes[at] = byteAt(at);
  for (let at = 0; at < size; at += CHUNK_BYTES) indexer.add(bytes.subarray(at, at + CHUNK_BYTES));
  return { metahash: toHex(indexer.finish().metahash), blocks };
}

describe('metahashes', () => {
  test.each([1, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 65_536, 2 * MiB])(
    'the metahash of a %i-byte file is the hash of its chunk hashes, as the course specifies',
    (size) => {
      const bytes = seededBytes(size);
      expect(indexFile(size, (at) => bytes[at] as number).metahash).toBe(courseMetahash(bytes));
    },
  );

  test.each(VECTORS)(
    'the root block of the hash tree of a file larger than 2 MiB matches the test vector: $about',
    ({ size, metahash, block }) => {
      const { metahash: actual, blocks } = indexFile(size, (at) => at % 251);
      expect(actual).toBe(metahash);
      expect(toHex(blocks.get(metahash) as Uint8Array)).toBe(block);
    },
  );

  test('a hash tree block cannot be mistaken for a flat list of chunk hashes because its length is not a multiple of 32', () => {
    for (const size of [2 * MiB + 1, 3 * MiB]) {
      const { metahash, blocks } = indexFile(size, (at) => at & 0xff);
      expect((blocks.get(metahash) as Uint8Array).length % 32).toBe(16);
    }
  });

  test('the two-level hash tree of a 1 GiB file can be read block by block', { tags: ['slow'] }, () => {
    const blocks = new Map<string, Uint8Array>();
    let count = 0;
    const counting = (): Uint8Array => {
      const hash = new Uint8Array(32);
      new DataView(hash.buffer).setUint32(0, ++count);
      return hash;
    };
    const indexer = new HashTreeBuilder(counting, (hash, block) => void blocks.set(toHex(hash), block));
    const chunk = new Uint8Array(CHUNK_BYTES);
    for (let number = 0; number < 131_072; number++) indexer.add(chunk);
    const outline = new HashTree(indexer.finish().metahash);
    let [chunks, parts] = [0, 0];
    for (let wanted = outline.nextBlock(); wanted !== undefined; wanted = outline.nextBlock()) {
      expect(outline.addBlock(blocks.get(wanted.key) as Uint8Array)).toBeUndefined();
      for (const part of outline.parts.splice(0)) {
        expect(part.firstChunk).toBe(chunks);
        chunks += part.count;
        parts++;
      }
    }
    expect([chunks, parts, outline.chunkCount, outline.size, outline.isComplete]).toEqual([
      131_072,
      512,
      131_072,
      2 ** 30,
      true,
    ]);
    expect([...blocks.values()].every(({ length }) => length <= CHUNK_BYTES)).toBe(true);
  });

  test.each([510 * MiB + 1, 512 * MiB, 1_022 * MiB])(
    'the hash tree of a %i-byte file is valid although its last tree block lists a single metafile',
    (size) => {
      const blocks = new Map<string, Uint8Array>();
      const hashBlock = (bytes: Uint8Array) => (bytes.buffer === chunk.buffer ? chunkHash : nativeSha256(bytes));
      const [chunk, chunkHash] = [new Uint8Array(CHUNK_BYTES), new Uint8Array(32)];
      const indexer = new HashTreeBuilder(hashBlock, (hash, block) => void blocks.set(toHex(hash), block));
      for (let at = 0; at < size; at += CHUNK_BYTES) indexer.add(chunk.subarray(0, Math.min(CHUNK_BYTES, size - at)));
      const tree = new HashTree(indexer.finish().metahash);
      for (let next = tree.nextBlock(); next !== undefined; next = tree.nextBlock())
        expect(tree.addBlock(blocks.get(next.key) as Uint8Array)).toBeUndefined();
      expect(tree.parts.reduce((sum, { count }) => sum + count, 0)).toBe(Math.ceil(size / CHUNK_BYTES));
    },
  );

  test('readHashBlock rejects a block whose level or size does not match its parent', () => {
    const { metahash, blocks } = indexFile(5 * MiB, (at) => at & 0xff);
    const root = blocks.get(metahash) as Uint8Array;
    expect(readHashBlock(root, { level: 1, size: 5 * MiB })).toMatchObject({ level: 1, count: 3 });
    expect(readHashBlock(root, { level: 2, size: 5 * MiB })).toContain(
      'level or size of a hash tree block does not match its parent',
    );
    expect(readHashBlock(root, { level: 1, size: 5 * MiB - 1 })).toContain(
      'level or size of a hash tree block does not match its parent',
    );
    expect(readHashBlock(new Uint8Array(64), { level: 0, size: CHUNK_BYTES })).toContain(
      'lists the wrong number of chunks',
    );
  });
});

const small = searchResult('notes', new Uint8Array(32).fill(1), [1], 1);
const large = searchResult('film', new Uint8Array(32).fill(2), [1, 2], 2);
const answer = (results: readonly SearchResult[], trees?: readonly SearchResult[]) =>
  searchReply('Ann', 'Bob', 9, results, trees);

describe('search results for files above 2 MiB', () => {
  test('search results for large files are forwarded to a neighbor that supports hash trees', () => {
    expect(forwardedPackets(answer([small], [large]), DEFAULT)).toMatchObject([
      searchReply('Ann', 'Bob', 8, [small], [large]),
    ]);
  });

  test('search results for large files are removed from a reply to a neighbor that does not support hash trees', () => {
    expect(forwardedPackets(answer([small], [large]), COURSE)).toEqual([searchReply('Ann', 'Bob', 8, [small])]);
  });

  test('a search reply is dropped if all of its results were filtered out, but is forwarded if it arrived empty', () => {
    expect(forwardedPackets(answer([], [large]), COURSE)).toEqual([]);
    expect(forwardedPackets(answer([]), COURSE)).toEqual([searchReply('Ann', 'Bob', 8, [])]);
  });
});
