import { describe, expect, test, vi } from 'vitest';
import { fromHex } from '../../../src/core/hashing/hash.js';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import { type DataBlock, type DataRequest, dataReply } from '../../../src/core/protocol/packet.js';
import { nativeSha256, seededBytes } from '../../support/bytes.js';
import { refusalOf } from '../../support/refusal.js';
import { FilesHarness, transferAll } from './files-harness.js';

const CHUNK = 8_192;
const MiB = 1_048_576;

const bytesOfHash = (hash: string): Uint8Array => fromHex(hash) as Uint8Array;

/** A stage that has begun to get a file of `bytes` from Bob, and Bob. */
function begun(bytes: Uint8Array, from: readonly string[] = ['Bob'], harness = new FilesHarness()) {
  const bob = new FilesHarness();
  const metahash = bob.share('film', bytes);
  return { harness, bob, metahash, download: harness.files.download(metahash, 'copy', from) };
}

describe('a download', () => {
  test.each([1, CHUNK - 1, CHUNK, CHUNK + 1, 2 * CHUNK, 2 * MiB, 2 * MiB + 1])(
    'of %i bytes brings every byte',
    (size) => {
      const { harness, bob, download } = begun(seededBytes(size));
      transferAll(harness, bob);
      expect([download.state, download.error, download.file?.size]).toEqual(['done', undefined, size]);
      expect(Buffer.compare(harness.disk.results.get('copy') as Uint8Array, seededBytes(size))).toBe(0);
    },
  );

  test('brings every byte of a file whose chunks are all the same', () => {
    const { harness, bob, download } = begun(new Uint8Array(300 * CHUNK));
    transferAll(harness, bob);
    expect([download.state, harness.disk.results.get('copy')?.length]).toEqual(['done', 300 * CHUNK]);
  });

  test('asks for its metafile first, then for sixteen chunks at once', () => {
    const { harness, bob, metahash } = begun(seededBytes(100 * CHUNK));
    const [first, ...others] = harness.takeRequests();
    expect([first?.destination, first?.hopLimit, others]).toEqual(['Bob', 10, []]);
    expect(first?.hashValue).toEqual(bytesOfHash(metahash));
    harness.replyFrom(bob, bytesOfHash(metahash));
    expect(harness.takeRequests()).toHaveLength(17); // what came made the window one wider
  });

  test('asks together for what it may ask for at a time, in requests that fit every link', () => {
    const { harness, bob, metahash } = begun(
      seededBytes(300 * CHUNK),
      ['Bob'],
      new FilesHarness({ downloadWindow: 100 }),
    );
    transferAll(harness, bob);
    expect(harness.requestSizes.slice(0, 3)).toEqual([1, 1, 18]); // a tree block, a metafile, and a window that both made wider
    expect(Math.max(...harness.requestSizes)).toBeLessThanOrEqual(32);
    expect(harness.files.find(metahash)?.isComplete).toBe(true);
  });

  test('takes every block of an answer with several, and reads no more than seven', () => {
    const { harness, bob, metahash, download } = begun(seededBytes(12 * CHUNK));
    harness.replyFrom(bob, bytesOfHash(metahash));
    const [first, ...more] = Array.from({ length: 9 }, (_, at) => {
      const data = seededBytes(12 * CHUNK).subarray(at * CHUNK, (at + 1) * CHUNK);
      return { hashValue: nativeSha256(data), data };
    }) as [DataBlock];
    expect(harness.receive(dataReply('Bob', 'Me', 5, first.hashValue, first.data, more))).toBeUndefined();
    expect(download.file?.chunkMap).toEqual([1, 2, 3, 4, 5, 6, 7]);
  });

  test('allows seven blocks in an answer after 64 without a loss, and one again from a loss on', () => {
    const { harness, bob } = begun(seededBytes(400 * CHUNK));
    const waiting: DataRequest[] = [];
    const allowed = (answers: number): number => {
      for (let count = 0; count < answers; count++) {
        waiting.push(...harness.takeRequests());
        harness.replyFrom(bob, (waiting.shift() as DataRequest).hashValue);
      }
      waiting.push(...harness.takeRequests());
      return waiting.at(-1)?.blocksPerReply as number;
    };
    expect([allowed(60), allowed(20)]).toEqual([1, 7]);
    waiting.shift(); // it is lost, and many that were asked for later come
    expect([allowed(50), allowed(60), allowed(80)]).toEqual([1, 1, 7]);
  });

  test('takes a long silence for one loss: seven blocks share an answer again soon after it', () => {
    const { harness, bob } = begun(seededBytes(400 * CHUNK));
    const allowed = (answers: number): number => {
      let last = 0;
      for (let count = 0; count < answers && harness.now < 59_000; harness.wait(10))
        for (const { hashValue, blocksPerReply } of harness.takeRequests()) {
          harness.replyFrom(bob, hashValue);
          last = blocksPerReply;
          count++;
        }
      return last;
    };
    expect(allowed(100)).toBe(7);
    harness.wait(30_000);
    harness.takeRequests(); // asked again and again, in vain
    expect(allowed(200)).toBe(7);
  });

  test('takes a reply only if its hash is the one asked for', () => {
    const { harness, metahash, download } = begun(seededBytes(1));
    harness.takeRequests();
    expect(harness.reply(bytesOfHash(metahash), seededBytes(32))).toBe('bad-data');
    expect(harness.reply(nativeSha256(seededBytes(5)), seededBytes(5))).toBe('unsolicited');
    expect([harness.disk.lengthOf(metahash), download.chunkCount]).toEqual([-1, undefined]);
  });

  test('takes no block that is larger than a chunk', () => {
    const harness = new FilesHarness();
    const large = nativeSha256(seededBytes(CHUNK + 32));
    harness.files.download(Buffer.from(large).toString('hex'), 'copy', ['Bob']);
    expect(harness.reply(large, seededBytes(CHUNK + 32))).toBe('bad-data');
  });

  test('changes nothing by a last reply that comes twice', () => {
    const { harness, bob, download } = begun(seededBytes(2 * CHUNK));
    transferAll(harness, bob);
    expect(harness.takeEvents('reconstructed')).toHaveLength(1);
    const last = seededBytes(2 * CHUNK).subarray(CHUNK);
    expect(harness.reply(nativeSha256(last), last)).toBe('unsolicited');
    expect([download.state, harness.takeEvents('reconstructed')]).toEqual(['done', []]);
  });

  test.each([
    ['an empty metafile', new Uint8Array(0), 'the metafile is empty'],
    ['a metafile that is not made of hashes', seededBytes(33), 'invalid metafile size of 33 bytes'],
    ['a tree that claims more than a file may have', tree(1, 2 ** 40), 'size 1099511627776 bytes'],
    ['a tree that names fewer metafiles than its size needs', tree(1, 5 * MiB), 'does not match its declared size'],
    ['a tree of a file that needs none', tree(1, 5), 'does not match its declared size'],
  ])('of %s ends with a reason', (_, metafile, why) => {
    const harness = new FilesHarness();
    const hash = nativeSha256(metafile);
    const download = harness.files.download(Buffer.from(hash).toString('hex'), 'copy', ['Bob']);
    expect(harness.reply(hash, metafile)).toBeUndefined();
    expect([download.state, download.error?.code]).toEqual(['failed', 'CORRUPT_FILE']);
    expect(download.error?.message).toContain(why);
  });

  test('asks again ever later, tells of it once, and gives up after a minute without anything new', () => {
    const { harness, download } = begun(seededBytes(1));
    const asked: number[] = [];
    for (; download.state === 'running' && harness.now < 100_000; harness.wait(10))
      if (harness.takeRequests().length > 0) asked.push(harness.now);
    expect(asked.slice(0, 3)).toEqual([0, 500, 1_500]);
    expect(asked.every((at, index) => index === 0 || at - (asked[index - 1] as number) <= 5_010)).toBe(true);
    expect(harness.now).toBe(60_000);
    expect(download.error).toMatchObject({
      code: 'SOURCES_UNRESPONSIVE',
      message: expect.stringContaining('no reply from Bob'),
    });
    expect(harness.takeEvents('downloading')).toEqual([
      { kind: 'downloading', file: 'copy', metahash: download.order.metahash, chunk: 0, from: 'Bob' },
    ]);
  });

  test('goes on for as long as something comes, however slowly', () => {
    const { harness, bob, download } = begun(seededBytes(3 * CHUNK));
    const isTaken = ({ hashValue }: DataRequest): boolean => harness.replyFrom(bob, hashValue) === undefined;
    for (let answers = 0; answers < 4; answers++) {
      harness.wait(40_000);
      expect(harness.takeRequests().some(isTaken)).toBe(true);
    }
    expect(download.state).toBe('done');
  });

  test('that cannot be written has failed with the reason, and leaves no half file', () => {
    const { harness, bob, download } = begun(seededBytes(2 * CHUNK));
    const abandon = vi.spyOn(harness.disk, 'abandon');
    vi.spyOn(harness.disk, 'assemble').mockReturnValue();
    transferAll(harness, bob);
    const full = new PeersterError('DISK_FAILED', 'the disk is full');
    download.onAssembled(full);
    expect([download.state, download.error]).toEqual(['failed', full]);
    expect(abandon).toHaveBeenCalledWith(download.order.id);
  });

  test('tries a missing route again until it gives up, and searches for it', () => {
    const harness = new FilesHarness();
    harness.unreachable.add('Bob');
    const { bob, download } = begun(seededBytes(1), ['Bob'], harness);
    harness.wait(30_000);
    expect([download.state, harness.takeRequests()]).toEqual(['running', []]);
    expect(new Set(harness.sought)).toEqual(new Set([download.order.metahash]));
    harness.unreachable.clear();
    harness.wait(250);
    transferAll(harness, bob);
    expect(download.state).toBe('done');
  });

  test('turns to another source where one is silent, and asks the silent one for nothing more', () => {
    const { harness, bob, download } = begun(seededBytes(200 * CHUNK), ['Nobody', 'Bob']);
    let inVain = 0;
    const waiting: Uint8Array[] = [];
    while (!download.isOver && harness.now < 60_000) {
      for (const { destination, hashValue } of harness.takeRequests())
        if (destination === 'Bob') waiting.push(hashValue);
        else inVain++;
      for (const hashValue of waiting.splice(0, 4)) harness.replyFrom(bob, hashValue);
      harness.wait(100);
    }
    expect(download.state).toBe('done');
    expect(inVain).toBeLessThan(40);
  });

  test('asks a source for several blocks together, once a quarter of the window is free', () => {
    const { harness, bob, metahash } = begun(seededBytes(40 * CHUNK));
    const answer = (hashValue: Uint8Array): number => {
      harness.replyFrom(bob, hashValue);
      return harness.takeRequests().length;
    };
    harness.takeRequests();
    answer(bytesOfHash(metahash));
    const hashes = Array.from({ length: 12 }, (_, at) =>
      nativeSha256(seededBytes(40 * CHUNK).subarray(at * CHUNK, (at + 1) * CHUNK)),
    );
    expect(hashes.map(answer)).toEqual([0, 0, 6, 0, 0, 6, 0, 0, 0, 8, 0, 0]); // each answer makes the window one wider
  });

  test('asks each node only for chunks that a search found there', () => {
    const harness = new FilesHarness();
    harness.holders = [
      { node: 'Odd', chunks: [1, 3] },
      { node: 'Even', chunks: [2, 4] },
    ];
    const { bob, metahash } = begun(seededBytes(4 * CHUNK), [], harness);
    harness.takeRequests();
    harness.replyFrom(bob, bytesOfHash(metahash), 'Odd');
    const of = (node: string) =>
      harness
        .takeEvents('downloading')
        .filter(({ from, chunk }) => from === node && chunk > 0)
        .map(({ chunk }) => chunk);
    const asked = harness.takeRequests();
    expect(asked.map(({ destination }) => destination).sort()).toEqual(['Even', 'Even', 'Odd', 'Odd']);
    expect(of('Odd')).toEqual([1, 3]);
  });

  test('goes on from the chunks that an earlier one has got', () => {
    const { harness, bob, metahash, download } = begun(seededBytes(40 * CHUNK));
    const asked = [...harness.takeRequests()];
    for (let answers = 0; answers < 20; answers++) {
      const { hashValue } = asked[answers] as { hashValue: Uint8Array };
      harness.replyFrom(bob, hashValue);
      asked.push(...harness.takeRequests());
    }
    const had = download.file?.storedChunkCount as number;
    expect(had).toBeGreaterThan(10);
    expect(harness.files.cancel(metahash)).toBe(true);
    expect(download.error?.code).toBe('DOWNLOAD_CANCELED');
    harness.takeRequests();
    const again = harness.files.download(metahash, 'copy', ['Bob']);
    harness.answerDisk();
    expect(again.file?.storedChunkCount).toBe(had);
    transferAll(harness, bob);
    expect(again.state).toBe('done');
  });

  test('of a name that leads elsewhere is saved under its base name; names that are none are refused', () => {
    const harness = new FilesHarness();
    expect(harness.files.download('ab'.repeat(32), '../../etc/passwd', ['Bob']).order.name).toBe('passwd');
    expect(harness.files.download('cd'.repeat(32), String.raw`..\..\boot.ini`, ['Bob']).order.name).toBe('boot.ini');
    for (const name of ['', '..', '../', 'a/..', 'a\0b', 'x'.repeat(256)])
      expect(refusalOf(() => harness.files.download('ef'.repeat(32), name, ['Bob']))).toMatchObject({
        code: 'INVALID_FILE',
      });
  });

  test('needs a hash of 64 hex digits and somebody to ask', () => {
    const harness = new FilesHarness();
    for (const hash of ['', 'xyz', 'zz'.repeat(32), `${'ab'.repeat(32)}00`])
      expect(refusalOf(() => harness.files.download(hash, 'copy', ['Bob']))).toMatchObject({ code: 'INVALID_REQUEST' });
    expect(refusalOf(() => harness.files.download('ab'.repeat(32), 'copy', []))).toMatchObject({ code: 'NO_SOURCE' });
    expect(refusalOf(() => harness.files.download('ab'.repeat(32), 'copy', ['Me']))).toMatchObject({
      code: 'NO_SOURCE',
    });
  });
});

/** A tree block with one hash. */
function tree(level: number, size: number): Uint8Array {
  const bytes = Buffer.alloc(48);
  bytes.set([0x50, 0x65, 0x65, 0x72, 1, level]);
  bytes.writeBigUInt64BE(BigInt(size), 8);
  return bytes;
}
