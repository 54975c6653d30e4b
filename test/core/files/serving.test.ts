// Tests how a node serves and forwards requests for file blocks (section F of docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import { fromHex } from '../../../src/core/hashing/hash.js';
import { type DataBlock, dataReply, dataRequest } from '../../../src/core/protocol/packet.js';
import { nativeSha256, seededBytes } from '../../support/bytes.js';
import { COURSE, DEFAULT, dropsOf, NodeHarness, peer, rumorFrom } from '../node-harness.js';
import { FilesHarness, forwardedPackets, transferAll } from './files-harness.js';

const CHUNK_BYTES = 8_192;
const [ann, bob] = [peer(1), peer(2)];

describe('serving file blocks', () => {
  test('a node without files drops block requests and replies without responding', () => {
    const harness = new NodeHarness({ peers: [ann, bob] }).receive(bob, rumorFrom('Bob', 1, 'hello')).clear();
    harness.receive(bob, dataRequest('Bob', 'Me', 5, nativeSha256(seededBytes(1))));
    harness.receive(bob, dataReply('Bob', 'Me', 5, nativeSha256(seededBytes(1)), seededBytes(1)));
    expect(dropsOf(harness)).toEqual(['not-found', 'unsolicited']);
    expect(harness.takeSent()).toEqual([]);
  });

  test('a node decrements the hop limit of forwarded data packets and drops them at 0', () => {
    const harness = new NodeHarness({ peers: [ann, bob] }).receive(bob, rumorFrom('Bob', 1, 'hello')).clear();
    for (const hops of [0, 1]) {
      harness.receive(ann, dataRequest('Ann', 'Bob', hops, nativeSha256(seededBytes(1))));
      harness.receive(ann, dataReply('Ann', 'Bob', hops, nativeSha256(seededBytes(1)), seededBytes(1)));
    }
    expect(dropsOf(harness)).toEqual(['hop-limit', 'hop-limit']);
    expect(harness.takeSent().map(({ packet, to }) => [packet, to === bob])).toMatchObject([
      [dataRequest('Ann', 'Bob', 0, nativeSha256(seededBytes(1))), true],
      [dataReply('Ann', 'Bob', 0, nativeSha256(seededBytes(1)), seededBytes(1)), true],
    ]);
  });

  test('a node replies to a block request with the complete block and a hop limit of 255', () => {
    const harness = new FilesHarness();
    const metahash = fromHex(harness.share('film', seededBytes(CHUNK_BYTES + 1))) as Uint8Array;
    const last = seededBytes(CHUNK_BYTES + 1).subarray(CHUNK_BYTES);
    expect([harness.request(metahash), harness.request(nativeSha256(last))]).toEqual([undefined, undefined]);
    const [metafile, chunk] = harness.takeReplies();
    expect(metafile?.data).toHaveLength(64);
    expect(chunk).toEqual(dataReply('Me', 'Bob', 255, nativeSha256(last), last));
  });

  test('a node does not reply to a request for an unknown block or a malformed hash', () => {
    const harness = new FilesHarness();
    harness.share('film', seededBytes(1));
    expect(harness.request(nativeSha256(seededBytes(5)))).toBe('not-found');
    for (const length of [0, 3, 31, 33]) expect(harness.request(seededBytes(length))).toBe('bad-hash');
    expect(harness.takeReplies()).toEqual([]);
  });

  test('a node serves at most 32 blocks for one batched request and skips unknown blocks', () => {
    const harness = new FilesHarness();
    harness.share('film', seededBytes(40 * CHUNK_BYTES));
    const hashes = Array.from({ length: 40 }, (_, at) =>
      nativeSha256(seededBytes(40 * CHUNK_BYTES).subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES)),
    );
    const [first, second] = hashes as [Uint8Array, Uint8Array];
    expect(harness.receive(dataRequest('Bob', 'Me', 5, first, [nativeSha256(seededBytes(5)), second]))).toBe(
      'not-found',
    );
    expect(harness.takeReplies().map(({ hashValue }) => hashValue)).toEqual([first, second]);
    expect(harness.receive(dataRequest('Bob', 'Me', 5, first, hashes.slice(1)))).toBeUndefined();
    expect(harness.takeReplies()).toHaveLength(32);
  });

  test('a node puts as many blocks in one reply as the request allows, up to seven', () => {
    const harness = new FilesHarness();
    harness.share('film', seededBytes(20 * CHUNK_BYTES));
    const hashes = Array.from({ length: 20 }, (_, at) =>
      nativeSha256(seededBytes(20 * CHUNK_BYTES).subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES)),
    );
    harness.request(hashes[0] as Uint8Array); // This request loads the neighboring blocks into the cache.
    harness.takeReplies();
    const sizes = (blocksPerReply: number) => {
      harness.receive(dataRequest('Bob', 'Me', 5, hashes[0] as Uint8Array, hashes.slice(1), blocksPerReply));
      const replies = harness.takeReplies();
      expect(replies.flatMap((reply) => [reply, ...reply.more]).map(({ hashValue }) => hashValue)).toEqual(hashes);
      return replies.map(({ more }) => 1 + more.length);
    };
    expect(sizes(3)).toEqual([3, 3, 3, 3, 3, 3, 2]);
    expect(sizes(100)).toEqual([7, 7, 6]);
    expect(sizes(0)).toHaveLength(20);
  });

  test('a node splits a reply with several blocks only if the next hop does not support packet bundling', () => {
    const [first, ...more] = [1, 2, 3].map((byte) => ({
      hashValue: nativeSha256(seededBytes(byte)),
      data: seededBytes(byte),
    })) as [DataBlock];
    const packet = dataReply('Ann', 'Bob', 5, first.hashValue, first.data, more);
    expect(forwardedPackets(packet, DEFAULT)).toMatchObject([
      dataReply('Ann', 'Bob', 4, first.hashValue, first.data, more),
    ]);
    expect(forwardedPackets(packet, COURSE)).toEqual(
      [first, ...more].map(({ hashValue, data }) => dataReply('Ann', 'Bob', 4, hashValue, data)),
    );
  });

  test('a node splits a request for several blocks only if the next hop does not support packet bundling', () => {
    const hashes = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte)) as [Uint8Array, Uint8Array, Uint8Array];
    const packet = dataRequest('Ann', 'Bob', 5, hashes[0], hashes.slice(1));
    expect(forwardedPackets(packet, DEFAULT)).toMatchObject([dataRequest('Ann', 'Bob', 4, hashes[0], hashes.slice(1))]);
    expect(forwardedPackets(packet, COURSE)).toEqual(hashes.map((hash) => dataRequest('Ann', 'Bob', 4, hash)));
  });

  test('a node serves blocks to each neighbor no faster than uploadRate allows', () => {
    const harness = new FilesHarness({ uploadRate: 100 });
    harness.share('film', seededBytes(1));
    const served = (tries: number) =>
      Array.from({ length: tries }, () => harness.request(nativeSha256(seededBytes(1)))).filter(
        (dropReason) => dropReason === undefined,
      );
    expect(served(50)).toHaveLength(10);
    expect(harness.request(nativeSha256(seededBytes(1)))).toBe('busy');
    harness.wait(50);
    expect(served(50)).toHaveLength(5);
  });

  test('a node advertises and serves the chunks of an unfinished download', () => {
    const [sharer, harness, third] = [new FilesHarness(), new FilesHarness(), new FilesHarness()];
    const metahash = sharer.share('film', seededBytes(4 * CHUNK_BYTES));
    harness.files.download(metahash, 'copy', ['Bob']);
    const [asked] = harness.takeRequests();
    harness.replyFrom(sharer, asked?.hashValue as Uint8Array);
    const second = seededBytes(4 * CHUNK_BYTES).subarray(CHUNK_BYTES, 2 * CHUNK_BYTES);
    harness.takeRequests();
    harness.reply(nativeSha256(second), second);
    const [own] = [...harness.files.localFiles];
    expect([own?.name, own?.chunkMap, own?.fullMapLength, own?.isComplete]).toEqual(['copy', [2], 4, false]);
    third.files.download(metahash, 'film', ['Provider']);
    transferAll(third, harness);
    expect(third.files.find(metahash)?.chunkMap).toEqual([2]);
  });

  test('a search result for a file larger than 2 MiB lists the available 2 MiB parts instead of individual chunks', () => {
    const harness = new FilesHarness();
    const metahash = harness.share('film', seededBytes(5 * 1_048_576));
    expect(harness.files.find(metahash)).toMatchObject({ isTree: true, chunkMap: [1, 2, 3], fullMapLength: 3 });
  });
});
