import { describe, expect, test } from 'vitest';
import { fromHex } from '../../../src/core/hashing/hash.js';
import { Capability, type DataBlock, dataReply, dataRequest, rumor } from '../../../src/core/protocol/packet.js';
import { nativeSha256, seededBytes } from '../../support/bytes.js';
import { dropsOf, NodeHarness, peer } from '../node-harness.js';
import { FilesHarness, passedOn, transferAll } from './files-harness.js';

const CHUNK = 8_192;
const [ann, bob] = [peer(1), peer(2)];

describe('a node that is asked for blocks', () => {
  test('lives on without any files, answers nothing and counts the request', () => {
    const harness = new NodeHarness({ peers: [ann, bob] }).receive(bob, rumor('Bob', 1, 'hello')).skip();
    harness.receive(bob, dataRequest('Bob', 'Me', 5, nativeSha256(seededBytes(1))));
    harness.receive(bob, dataReply('Bob', 'Me', 5, nativeSha256(seededBytes(1)), seededBytes(1)));
    expect(dropsOf(harness)).toEqual(['not-found', 'unsolicited']);
    expect(harness.takeSent()).toEqual([]);
  });

  test('does not pass on what has no hops left, and takes one off of the rest', () => {
    const harness = new NodeHarness({ peers: [ann, bob] }).receive(bob, rumor('Bob', 1, 'hello')).skip();
    for (const hops of [0, 1]) {
      harness.receive(ann, dataRequest('Ann', 'Bob', hops, nativeSha256(seededBytes(1))));
      harness.receive(ann, dataReply('Ann', 'Bob', hops, nativeSha256(seededBytes(1)), seededBytes(1)));
    }
    expect(dropsOf(harness)).toEqual(['hop-limit', 'hop-limit']);
    expect(harness.takeSent().map(({ packet, to }) => [packet, to === bob])).toEqual([
      [dataRequest('Ann', 'Bob', 0, nativeSha256(seededBytes(1))), true],
      [dataReply('Ann', 'Bob', 0, nativeSha256(seededBytes(1)), seededBytes(1)), true],
    ]);
  });

  test('answers with the block, whole, and with ten hops', () => {
    const harness = new FilesHarness();
    const metahash = fromHex(harness.share('film', seededBytes(CHUNK + 1))) as Uint8Array;
    const last = seededBytes(CHUNK + 1).subarray(CHUNK);
    expect([harness.request(metahash), harness.request(nativeSha256(last))]).toEqual([undefined, undefined]);
    const [metafile, chunk] = harness.takeReplies();
    expect(metafile?.data).toHaveLength(64);
    expect(chunk).toEqual(dataReply('Me', 'Bob', 10, nativeSha256(last), last));
  });

  test('says nothing to a request for what it does not have, or for what is no hash', () => {
    const harness = new FilesHarness();
    harness.share('film', seededBytes(1));
    expect(harness.request(nativeSha256(seededBytes(5)))).toBe('not-found');
    for (const length of [0, 3, 31, 33]) expect(harness.request(seededBytes(length))).toBe('bad-hash');
    expect(harness.takeReplies()).toEqual([]);
  });

  test('answers block by block a request for several, up to 32, but for those that it does not have', () => {
    const harness = new FilesHarness();
    harness.share('film', seededBytes(40 * CHUNK));
    const hashes = Array.from({ length: 40 }, (_, at) =>
      nativeSha256(seededBytes(40 * CHUNK).subarray(at * CHUNK, (at + 1) * CHUNK)),
    );
    const [first, second] = hashes as [Uint8Array, Uint8Array];
    expect(harness.receive(dataRequest('Bob', 'Me', 5, first, [nativeSha256(seededBytes(5)), second]))).toBe(
      'not-found',
    );
    expect(harness.takeReplies().map(({ hashValue }) => hashValue)).toEqual([first, second]);
    expect(harness.receive(dataRequest('Bob', 'Me', 5, first, hashes.slice(1)))).toBeUndefined();
    expect(harness.takeReplies()).toHaveLength(32);
  });

  test('answers with as many blocks in one datagram as the request allows, up to seven', () => {
    const harness = new FilesHarness();
    harness.share('film', seededBytes(20 * CHUNK));
    const hashes = Array.from({ length: 20 }, (_, at) =>
      nativeSha256(seededBytes(20 * CHUNK).subarray(at * CHUNK, (at + 1) * CHUNK)),
    );
    harness.request(hashes[0] as Uint8Array); // what is near it is at hand from now on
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

  test('passes on an answer with several blocks as it is where the next node reads it, and block by block where it does not', () => {
    const [first, ...more] = [1, 2, 3].map((byte) => ({
      hashValue: nativeSha256(seededBytes(byte)),
      data: seededBytes(byte),
    })) as [DataBlock];
    const packet = dataReply('Ann', 'Bob', 5, first.hashValue, first.data, more);
    expect(passedOn(packet, Capability.bundles)).toEqual([
      dataReply('Ann', 'Bob', 4, first.hashValue, first.data, more),
    ]);
    expect(passedOn(packet, 0)).toEqual(
      [first, ...more].map(({ hashValue, data }) => dataReply('Ann', 'Bob', 4, hashValue, data)),
    );
  });

  test('passes on a request for several blocks as it is where the next node reads it, and block by block where it does not', () => {
    const hashes = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte)) as [Uint8Array, Uint8Array, Uint8Array];
    const packet = dataRequest('Ann', 'Bob', 5, hashes[0], hashes.slice(1));
    expect(passedOn(packet, Capability.bundles)).toEqual([dataRequest('Ann', 'Bob', 4, hashes[0], hashes.slice(1))]);
    expect(passedOn(packet, 0)).toEqual(hashes.map((hash) => dataRequest('Ann', 'Bob', 4, hash)));
  });

  test('gives a neighbor so many blocks a second and no more', () => {
    const harness = new FilesHarness({ uploadRate: 100 });
    harness.share('film', seededBytes(1));
    const answered = (tries: number) =>
      Array.from({ length: tries }, () => harness.request(nativeSha256(seededBytes(1)))).filter(
        (fault) => fault === undefined,
      );
    expect(answered(50)).toHaveLength(10);
    expect(harness.request(nativeSha256(seededBytes(1)))).toBe('busy');
    harness.wait(50);
    expect(answered(50)).toHaveLength(5);
  });

  test('gives on what it has got of an unfinished download, and tells which chunks those are', () => {
    const [sharer, harness, third] = [new FilesHarness(), new FilesHarness(), new FilesHarness()];
    const metahash = sharer.share('film', seededBytes(4 * CHUNK));
    harness.files.download(metahash, 'copy', ['Bob']);
    const [asked] = harness.takeRequests();
    harness.replyFrom(sharer, asked?.hashValue as Uint8Array);
    const second = seededBytes(4 * CHUNK).subarray(CHUNK, 2 * CHUNK);
    harness.takeRequests();
    harness.reply(nativeSha256(second), second);
    const [own] = [...harness.files.own];
    expect([own?.name, own?.chunkMap, own?.fullMapLength, own?.isComplete]).toEqual(['copy', [2], 4, false]);
    third.files.download(metahash, 'film', ['Holder']);
    transferAll(third, harness);
    expect(third.files.find(metahash)?.chunkMap).toEqual([2]);
  });

  test('tells of a file above 2 MiB by its parts', () => {
    const harness = new FilesHarness();
    const metahash = harness.share('film', seededBytes(5 * 1_048_576));
    expect(harness.files.find(metahash)).toMatchObject({ isTree: true, chunkMap: [1, 2, 3], fullMapLength: 3 });
  });
});
