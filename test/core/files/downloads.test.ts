// Tests file downloads: block verification, the request window, retries, source selection and resumption.

import { describe, expect, test, vi } from 'vitest';
import { fromHex, toHex } from '../../../src/core/hashing/hash.js';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { type DataBlock, type DataRequest, dataReply } from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import { nativeSha256, seededBytes } from '../../support/bytes.js';
import { captureError } from '../../support/capture-error.js';
import { replayHint, seeds } from '../../support/seeds.js';
import { FilesHarness, transferAll } from './files-harness.js';

const CHUNK_BYTES = 8_192;
const MiB = 1_048_576;

const bytesOfHash = (hash: string): Uint8Array => fromHex(hash) as Uint8Array;

/** Shares a file at Bob and starts downloading it. Returns both harnesses, the metahash and the download. */
function startDownload(bytes: Uint8Array, from: readonly string[] = ['Bob'], harness = new FilesHarness()) {
  const bob = new FilesHarness();
  const metahash = bob.share('film', bytes);
  return { harness, bob, metahash, download: harness.files.download(metahash, 'copy', from) };
}

/** Runs a download to its end, and drops the requests to all sources except Bob. */
function answerOnlyFromBob({ harness, bob, download }: ReturnType<typeof startDownload>): void {
  for (; !download.hasEnded; harness.wait(10))
    for (const { destination, hashValue } of harness.takeRequests())
      if (destination === 'Bob') harness.replyFrom(bob, hashValue);
}

describe('downloads', () => {
  test.each([1, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 2 * CHUNK_BYTES, 2 * MiB, 2 * MiB + 1])(
    'a download of %i bytes reproduces the file exactly',
    (size) => {
      const { harness, bob, download } = startDownload(seededBytes(size));
      transferAll(harness, bob);
      expect([download.state, download.error, download.file?.size]).toEqual(['done', undefined, size]);
      expect(Buffer.compare(harness.disk.results.get('copy') as Uint8Array, seededBytes(size))).toBe(0);
    },
  );

  test('deleting a downloaded file frees its contents', () => {
    const { harness, bob, metahash } = startDownload(seededBytes(100));
    transferAll(harness, bob);
    harness.files.delete(metahash);
    expect(harness.disk.results.size).toBe(0);
  });

  test('a download completes if all chunks of the file are identical', () => {
    const { harness, bob, download } = startDownload(new Uint8Array(300 * CHUNK_BYTES));
    transferAll(harness, bob);
    expect([download.state, harness.disk.results.get('copy')?.length]).toEqual(['done', 300 * CHUNK_BYTES]);
  });

  test("a download first requests the file's list of chunk hashes and then as many chunks as its window allows", () => {
    const { harness, bob, metahash } = startDownload(seededBytes(100 * CHUNK_BYTES));
    const [first, ...others] = harness.takeRequests();
    expect([first?.destination, first?.hopLimit, others]).toEqual(['Bob', 255, []]);
    expect(first?.hashValue).toEqual(bytesOfHash(metahash));
    harness.replyFrom(bob, bytesOfHash(metahash));
    expect(harness.takeRequests()).toHaveLength(17); // The metafile reply increased the window from 16 to 17.
  });

  test('a download batches block requests with at most 32 hashes per packet', () => {
    const { harness, bob, metahash } = startDownload(
      seededBytes(300 * CHUNK_BYTES),
      ['Bob'],
      new FilesHarness({ downloadWindow: 100 }),
    );
    transferAll(harness, bob);
    // The download requests the tree block, then a metafile, then 18 chunks. The two replies increased the window from
    // 16 to 18.
    expect(harness.requestSizes.slice(0, 3)).toEqual([1, 1, 18]);
    expect(Math.max(...harness.requestSizes)).toBeLessThanOrEqual(32);
    expect(harness.files.find(metahash)?.isComplete).toBe(true);
  });

  test('a download accepts at most seven blocks from one reply', () => {
    const { harness, bob, metahash, download } = startDownload(seededBytes(12 * CHUNK_BYTES));
    harness.replyFrom(bob, bytesOfHash(metahash));
    const [first, ...more] = Array.from({ length: 9 }, (_, at) => {
      const data = seededBytes(12 * CHUNK_BYTES).subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES);
      return { hashValue: nativeSha256(data), data };
    }) as [DataBlock];
    expect(harness.receive(dataReply('Bob', 'Me', 5, first.hashValue, first.data, more))).toBeUndefined();
    expect(download.file?.chunkMap).toEqual([1, 2, 3, 4, 5, 6, 7]);
  });

  test('a download asks for seven blocks per reply after 64 replies without packet loss, and for one block again after a loss', () => {
    const { harness, bob } = startDownload(seededBytes(400 * CHUNK_BYTES));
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
    waiting.shift(); // Drop one request. The replies to later requests reveal the loss.
    expect([allowed(50), allowed(60), allowed(80)]).toEqual([1, 1, 7]);
  });

  test('a download treats a long outage as a single packet loss and soon asks for seven blocks per reply again', () => {
    const { harness, bob } = startDownload(seededBytes(400 * CHUNK_BYTES));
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
    harness.takeRequests(); // Discard the retries that were sent during the outage.
    expect(allowed(200)).toBe(7);
  });

  test('a download rejects replies with corrupt or unrequested data', () => {
    const { harness, metahash, download } = startDownload(seededBytes(1));
    harness.takeRequests();
    expect(harness.reply(bytesOfHash(metahash), seededBytes(32))).toBe('bad-data');
    expect(harness.reply(nativeSha256(seededBytes(5)), seededBytes(5))).toBe('unsolicited');
    expect([harness.disk.lengthOf(metahash), download.chunkCount]).toEqual([-1, undefined]);
  });

  test('a download rejects a block that is larger than a chunk', () => {
    const harness = new FilesHarness();
    const large = nativeSha256(seededBytes(CHUNK_BYTES + 32));
    harness.files.download(Buffer.from(large).toString('hex'), 'copy', ['Bob']);
    expect(harness.reply(large, seededBytes(CHUNK_BYTES + 32))).toBe('bad-data');
  });

  test('a duplicate of the last reply does not affect a finished download', () => {
    const { harness, bob, download } = startDownload(seededBytes(2 * CHUNK_BYTES));
    transferAll(harness, bob);
    expect(harness.takeEvents('reconstructed')).toHaveLength(1);
    const last = seededBytes(2 * CHUNK_BYTES).subarray(CHUNK_BYTES);
    expect(harness.reply(nativeSha256(last), last)).toBe('unsolicited');
    expect([download.state, harness.takeEvents('reconstructed')]).toEqual(['done', []]);
  });

  test.each([
    ['an empty metafile', new Uint8Array(0), 'the metafile is empty'],
    ['a metafile whose size is not a multiple of 32', seededBytes(33), 'invalid metafile size of 33 bytes'],
    ['a hash tree that exceeds the maximum file size', tree(1, 2 ** 40), 'size 1099511627776 bytes'],
    ['a hash tree with too few metafiles for its size', tree(1, 5 * MiB), 'does not match its declared size'],
    ['a hash tree for a file that is too small to need one', tree(1, 5), 'does not match its declared size'],
  ])('a download of %s fails with CORRUPT_FILE', (_, metafile, reason) => {
    const harness = new FilesHarness();
    const hash = nativeSha256(metafile);
    const download = harness.files.download(Buffer.from(hash).toString('hex'), 'copy', ['Bob']);
    expect(harness.reply(hash, metafile)).toBeUndefined();
    expect([download.state, download.error?.code]).toEqual(['failed', 'CORRUPT_FILE']);
    expect(download.error?.message).toContain(reason);
  });

  test('a download retries a request with backoff, emits one event for it, and fails after 60 s without progress', () => {
    const { harness, download } = startDownload(seededBytes(1));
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
      { kind: 'downloading', file: 'copy', metahash: download.spec.metahash, chunk: 0, from: 'Bob' },
    ]);
  });

  test('a slow download does not time out while it is making progress', () => {
    const { harness, bob, download } = startDownload(seededBytes(3 * CHUNK_BYTES));
    const isAccepted = ({ hashValue }: DataRequest): boolean => harness.replyFrom(bob, hashValue) === undefined;
    for (let answers = 0; answers < 4; answers++) {
      harness.wait(40_000);
      expect(harness.takeRequests().some(isAccepted)).toBe(true);
    }
    expect(download.state).toBe('done');
  });

  /** Starts a download of two chunks whose requests Bob never answers, and a download of many chunks from Bob. */
  function startBehindOtherDownload(chunkCount: number) {
    const { harness, bob, download: waiting } = startDownload(seededBytes(2 * CHUNK_BYTES, 2));
    const metahash = bob.share('other', seededBytes(chunkCount * CHUNK_BYTES));
    const other = harness.files.download(metahash, 'other', ['Bob']);
    harness.replyFrom(bob, bytesOfHash(metahash));
    const requested = (): readonly DataRequest[] =>
      harness.takeRequests().filter(({ hashValue }) => other.scheduler.findRequest(toHex(hashValue)) !== undefined);
    return { harness, bob, waiting, other, requested };
  }

  test('a download waits behind later requests of another download, but not for as long as that download runs', () => {
    const { harness, bob, waiting, other, requested } = startBehindOtherDownload(256);
    const answerUntil = (time: number): void => {
      while (harness.now < time) {
        harness.wait(20_000);
        for (const { hashValue } of requested()) harness.replyFrom(bob, hashValue);
      }
    };
    answerUntil(160_000);
    expect(waiting.state).toBe('running');
    answerUntil(240_000);
    expect([waiting.error?.code, other.state]).toEqual(['SOURCES_UNRESPONSIVE', 'running']);
  });

  test('a download waits behind second copies of retried blocks', () => {
    const { harness, bob, waiting, other, requested } = startBehindOtherDownload(4);
    const requests = requested();
    harness.wait(1_000);
    for (const { hashValue } of requests) harness.replyFrom(bob, hashValue);
    expect(other.state).toBe('done');
    for (const { hashValue } of requests) {
      harness.wait(40_000);
      expect(harness.replyFrom(bob, hashValue)).toBe('unsolicited');
    }
    expect(waiting.state).toBe('running');
  });

  test('a download does not wait behind more copies of a block than were requested', () => {
    const { harness, bob, waiting, requested } = startBehindOtherDownload(4);
    const requests = requested();
    harness.wait(1_000);
    for (const { hashValue } of requests) harness.replyFrom(bob, hashValue);
    for (let copy = 0; copy < 5; copy++) {
      harness.wait(40_000);
      harness.replyFrom(bob, (requests[0] as DataRequest).hashValue);
    }
    expect(waiting.error?.code).toBe('SOURCES_UNRESPONSIVE');
  });

  test('a download waits as long as another download that has measured a slow path', () => {
    const { harness, bob, waiting, requested } = startBehindOtherDownload(4);
    harness.wait(40_000);
    harness.replyFrom(bob, (requested()[0] as DataRequest).hashValue);
    harness.wait(119_000);
    expect(waiting.state).toBe('running');
    harness.wait(1_000);
    expect(waiting.error?.message).toMatch(/^timed out after 120 s/);
  });

  test('a download repeats no request if its blocks keep arriving as slowly as the first blocks', () => {
    const { harness, bob, download } = startDownload(seededBytes(8 * CHUNK_BYTES));
    harness.wait(8_000);
    harness.replyFrom(bob, (harness.takeRequests()[0] as DataRequest).hashValue);
    for (const { hashValue } of harness.takeRequests()) {
      harness.wait(8_000);
      expect(harness.takeRequests()).toEqual([]);
      harness.replyFrom(bob, hashValue);
    }
    harness.runDiskCallbacks();
    expect(download.state).toBe('done');
  });

  test('a download retries quickly again once a reply shows that a long wait was an outage', () => {
    const { harness, bob } = startDownload(seededBytes(2 * CHUNK_BYTES));
    harness.wait(20_000);
    harness.replyFrom(bob, (harness.takeRequests()[0] as DataRequest).hashValue);
    const [lost, answered] = harness.takeRequests() as [DataRequest, DataRequest];
    harness.replyFrom(bob, answered.hashValue);
    harness.wait(5_000);
    expect(harness.takeRequests()[0]?.hashValue).toEqual(lost.hashValue);
  });

  test('a download does not take a pause of its node for a slow source', () => {
    const { harness, bob } = startDownload(seededBytes(CHUNK_BYTES));
    const [metafile] = harness.takeRequests() as [DataRequest];
    harness.now += 20_000;
    harness.wait(0);
    harness.takeRequests(); // Discard the retry that follows the pause.
    harness.replyFrom(bob, metafile.hashValue);
    const [lost] = harness.takeRequests() as [DataRequest];
    harness.wait(5_000);
    expect(harness.takeRequests()[0]?.hashValue).toEqual(lost.hashValue);
  });

  test('a download that cannot be written fails with the disk error and discards the partial file', () => {
    const { harness, bob, download } = startDownload(seededBytes(2 * CHUNK_BYTES));
    const abandon = vi.spyOn(harness.disk, 'abandon');
    vi.spyOn(harness.disk, 'assemble').mockReturnValue();
    transferAll(harness, bob);
    const full = new PeersterError('DISK_FAILED', 'the disk is full');
    download.onAssembled(full);
    expect([download.state, download.error]).toEqual(['failed', full]);
    expect(abandon).toHaveBeenCalledWith(download.spec.id);
  });

  test('a download with no route to its source searches for the file and continues once a route exists', () => {
    const harness = new FilesHarness();
    harness.unreachable.add('Bob');
    const { bob, download } = startDownload(seededBytes(1), ['Bob'], harness);
    harness.wait(30_000);
    expect([download.state, harness.takeRequests()]).toEqual(['running', []]);
    expect(new Set(harness.searchedHashes)).toEqual(new Set([download.spec.metahash]));
    harness.unreachable.clear();
    harness.wait(250);
    transferAll(harness, bob);
    expect(download.state).toBe('done');
  });

  test('a download searches for a mistyped source at growing intervals', () => {
    const harness = new FilesHarness();
    harness.unreachable.add('Typo');
    const { download } = startDownload(seededBytes(1), ['Typo'], harness);
    harness.wait(60_000);
    expect(download.error?.message).toContain('no route to Typo');
    expect(harness.searchedHashes).toHaveLength(10); // After 0, 1, 3 and 7 s, and then every 8 s.
  });

  test('a download asks a source that had no route at first, although another source is always ready to be asked', () => {
    const harness = new FilesHarness();
    harness.unreachable.add('Bob');
    const started = startDownload(seededBytes(1), ['Bob', 'Absent'], harness);
    harness.wait(10_000);
    harness.unreachable.clear();
    answerOnlyFromBob(started);
    expect(started.download.state).toBe('done');
  });

  test('a download finds the one source among 20 that returns after an outage', () => {
    const from = [...Array.from({ length: 19 }, (_, index) => `Absent ${index}`), 'Bob'];
    const started = startDownload(seededBytes(1), from);
    started.harness.wait(45_000);
    started.harness.takeRequests();
    answerOnlyFromBob(started);
    expect(started.download.state).toBe('done');
  });

  test('a download asks a source for chunks that it lacked at the last search, once the other sources are silent', () => {
    const harness = new FilesHarness();
    harness.providers = [
      { node: 'Gone', chunks: [1, 2, 3] },
      { node: 'Bob', chunks: [1] },
    ];
    const started = startDownload(seededBytes(3 * CHUNK_BYTES), [], harness);
    answerOnlyFromBob(started);
    expect([started.download.state, harness.now < 10_000]).toEqual(['done', true]);
  });

  test('a download completes within 30 s after an outage if one source has the file, whatever the sources have reported', {
    tags: ['slow'],
  }, () => {
    const chunkCount = 60;
    const bytes = seededBytes(chunkCount * CHUNK_BYTES);
    const chunkHashes = Array.from({ length: chunkCount }, (_, at) =>
      toHex(nativeSha256(bytes.subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES))),
    );
    for (const seed of seeds(60)) {
      const random = new Random(seed);
      const harness = new FilesHarness();
      // Each source has that many of the first chunks. A source with -1 also lacks the metafile.
      const stored = Array.from({ length: 2 + random.below(8) }, () =>
        random.chance(0.3) ? -1 : random.below(chunkCount),
      );
      stored[random.below(stored.length)] = chunkCount;
      harness.providers = stored.map((_, index) => ({
        node: `${index}`,
        chunks: Array.from(
          { length: random.chance(0.5) ? chunkCount : 1 + random.below(chunkCount) },
          (_, at) => at + 1,
        ),
      }));
      const { bob, download } = startDownload(bytes, [], harness);
      const healsAt = random.below(25_000);
      harness.wait(healsAt);
      harness.takeRequests();
      for (; !download.hasEnded && harness.now < healsAt + 30_000; harness.wait(50))
        for (const { destination, hashValue } of harness.takeRequests())
          if (chunkHashes.indexOf(toHex(hashValue)) < (stored[Number(destination)] as number))
            harness.replyFrom(bob, hashValue, destination);
      expect(download.state, replayHint(seed)).toBe('done');
    }
  });

  test('a download does not wait for a stalled download that needs the same chunks', () => {
    const { harness, bob, metahash } = startDownload(seededBytes(2 * CHUNK_BYTES), ['Gone']);
    harness.replyFrom(bob, bytesOfHash(metahash), 'Gone');
    harness.takeRequests();
    const download = harness.files.download(bob.share('longer', seededBytes(3 * CHUNK_BYTES)), 'longer', ['Bob']);
    answerOnlyFromBob({ harness, bob, metahash, download });
    expect([download.state, harness.now < 1_000]).toEqual(['done', true]);
    harness.wait(1_000);
    expect([...harness.files.running]).toEqual([]);
  });

  test('the reply to a copy goes to the stalled download, although an older download needs the same block', () => {
    const { harness, bob, metahash } = startDownload(seededBytes(CHUNK_BYTES), ['Gone']);
    harness.providers = [
      { node: 'Silent', chunks: [1, 2, 3] },
      { node: 'Bob', chunks: [] },
    ];
    const longer = bob.share('longer', seededBytes(3 * CHUNK_BYTES));
    const download = harness.files.download(longer, 'longer', []);
    harness.wait(400);
    harness.replyFrom(bob, bytesOfHash(metahash), 'Gone');
    harness.replyFrom(bob, bytesOfHash(longer), 'Silent');
    harness.takeRequests();
    const takeBobs = () => harness.takeRequests().filter(({ destination }) => destination === 'Bob');
    let copy: DataRequest | undefined;
    for (; copy === undefined && !download.hasEnded; [copy] = takeBobs()) harness.wait(10);
    harness.replyFrom(bob, (copy as DataRequest).hashValue);
    expect(takeBobs()).toHaveLength(2);
  });

  test.each([1, 4 * MiB + 1])(
    'a stalled download of %i bytes completes once its node shares the same content',
    (size) => {
      const { harness, download } = startDownload(seededBytes(size), ['Gone']);
      harness.wait(30_000);
      harness.share('original', seededBytes(size));
      harness.wait(1_100);
      expect(download.state).toBe('done');
    },
  );

  test('a source that is added to a stalled download gets the whole idle timeout', () => {
    const started = startDownload(seededBytes(1), ['Gone']);
    started.harness.wait(59_990);
    started.harness.files.download(started.metahash, 'copy', ['Bob']);
    answerOnlyFromBob(started);
    expect(started.download.state).toBe('done');
  });

  test('a download switches to another source node and sends only a few requests to an unresponsive source', () => {
    const { harness, bob, download } = startDownload(seededBytes(200 * CHUNK_BYTES), ['Absent', 'Bob']);
    let unanswered = 0;
    const waiting: Uint8Array[] = [];
    while (!download.hasEnded && harness.now < 60_000) {
      for (const { destination, hashValue } of harness.takeRequests())
        if (destination === 'Bob') waiting.push(hashValue);
        else unanswered++;
      for (const hashValue of waiting.splice(0, 4)) harness.replyFrom(bob, hashValue);
      harness.wait(100);
    }
    expect(download.state).toBe('done');
    expect(unanswered).toBeLessThan(40);
  });

  test.each([1_000, 20_000])(
    'a download recovers from an outage of %i ms although another source has no route',
    (outageMs) => {
      const harness = new FilesHarness();
      harness.unreachable.add('Absent');
      const { bob, metahash, download } = startDownload(seededBytes(40 * CHUNK_BYTES), ['Absent', 'Bob'], harness);
      harness.replyFrom(bob, bytesOfHash(metahash));
      harness.wait(outageMs);
      harness.takeRequests();
      harness.wait(5_000);
      transferAll(harness, bob);
      expect(download.state).toBe('done');
    },
  );

  test.each([
    ['one lost reply', 600, ['Absent', 'Bob']],
    ['an outage', 20_000, ['Absent', 'Bob']],
    ['an outage', 20_000, ['Absent', 'Gone', 'Bob']],
  ])('a download recovers from %s in the first %i ms if only the last of %j replies', (_, outageMs, from) => {
    const started = startDownload(seededBytes(1), from);
    started.harness.wait(outageMs);
    started.harness.takeRequests();
    answerOnlyFromBob(started);
    expect(started.download.state).toBe('done');
  });

  test('a large download does not wait for an unresponsive source once per part', () => {
    const bytes = new Uint8Array(12 * MiB);
    for (let part = 0; part < 6; part++) bytes[part * 2 * MiB] = part;
    const started = startDownload(bytes, ['Absent', 'Bob']);
    answerOnlyFromBob(started);
    expect(started.download.state).toBe('done');
    expect(started.harness.now).toBeLessThan(10_000);
  });

  test.each([
    ['its sources', ['Bob']],
    ['the sources that searches have found', []],
  ])('a repeated request adds %s to the running download', (_, from) => {
    const harness = new FilesHarness();
    harness.unreachable.add('Typo');
    const { bob, metahash, download } = startDownload(seededBytes(1), ['Typo'], harness);
    if (from.length === 0) harness.providers = [{ node: 'Bob', chunks: [1] }];
    expect(harness.files.download(metahash, 'copy', from)).toBe(download);
    transferAll(harness, bob);
    expect(download.state).toBe('done');
  });

  test('a download that meets a chunk of the wrong length while it sends requests leaves no request behind', () => {
    const bytes = seededBytes(2 * MiB + 1);
    const { harness, bob, download } = startDownload(bytes);
    const key = toHex(nativeSha256(bytes.subarray(40 * CHUNK_BYTES, 41 * CHUNK_BYTES)));
    for (let count = 0; count < 2; count++) harness.replyFrom(bob, harness.takeRequests()[0]?.hashValue as Uint8Array);
    harness.disk.put(key, Uint8Array.of(1));
    for (const asked = [...harness.takeRequests()]; !download.hasEnded; asked.push(...harness.takeRequests()))
      harness.replyFrom(bob, asked.shift()?.hashValue as Uint8Array);
    expect([download.error?.code, download.scheduler.requestCount]).toEqual(['CORRUPT_FILE', 0]);
  });

  test('a download sends the next batch of requests when a quarter of its request window is free', () => {
    const { harness, bob, metahash } = startDownload(seededBytes(40 * CHUNK_BYTES));
    const answer = (hashValue: Uint8Array): number => {
      harness.replyFrom(bob, hashValue);
      return harness.takeRequests().length;
    };
    harness.takeRequests();
    answer(bytesOfHash(metahash));
    const hashes = Array.from({ length: 12 }, (_, at) =>
      nativeSha256(seededBytes(40 * CHUNK_BYTES).subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES)),
    );
    expect(hashes.map(answer)).toEqual([0, 0, 6, 0, 0, 6, 0, 0, 0, 8, 0, 0]); // Each reply increases the window by one.
  });

  test('a download asks each node first for the chunks that the node reported in a search', () => {
    const harness = new FilesHarness();
    harness.providers = [
      { node: 'Odd', chunks: [1, 3] },
      { node: 'Even', chunks: [2, 4] },
    ];
    const { bob, metahash } = startDownload(seededBytes(4 * CHUNK_BYTES), [], harness);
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

  test('a restarted download reuses the chunks of a canceled download', () => {
    const { harness, bob, metahash, download } = startDownload(seededBytes(40 * CHUNK_BYTES));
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
    harness.runDiskCallbacks();
    expect(again.file?.storedChunkCount).toBe(had);
    transferAll(harness, bob);
    expect(again.state).toBe('done');
  });

  test('a download strips directories from the file name and rejects invalid names', () => {
    const harness = new FilesHarness();
    expect(harness.files.download('ab'.repeat(32), '../../etc/passwd', ['Bob']).spec.name).toBe('passwd');
    expect(harness.files.download('cd'.repeat(32), String.raw`..\..\boot.ini`, ['Bob']).spec.name).toBe('boot.ini');
    for (const name of ['', '..', '../', 'a/..', 'a\0b', 'x'.repeat(256)])
      expect(captureError(() => harness.files.download('ef'.repeat(32), name, ['Bob']))).toMatchObject({
        code: 'INVALID_FILE',
      });
  });

  test('a download requires a 64-digit hexadecimal metahash and a source other than the node itself', () => {
    const harness = new FilesHarness();
    for (const hash of ['', 'xyz', 'zz'.repeat(32), `${'ab'.repeat(32)}00`])
      expect(captureError(() => harness.files.download(hash, 'copy', ['Bob']))).toMatchObject({
        code: 'INVALID_REQUEST',
      });
    expect(captureError(() => harness.files.download('ab'.repeat(32), 'copy', []))).toMatchObject({
      code: 'NO_SOURCE',
    });
    expect(captureError(() => harness.files.download('ab'.repeat(32), 'copy', ['Me']))).toMatchObject({
      code: 'NO_SOURCE',
    });
  });
});

describe('a download under the name of an existing file', () => {
  const OWN = seededBytes(100, 7);

  /** Starts a download of 40 chunks as "copy", over a shared file of that name, and delivers the first chunk. */
  function startReplacing() {
    const harness = new FilesHarness();
    const own = harness.share('copy', OWN);
    const started = startDownload(seededBytes(40 * CHUNK_BYTES), ['Bob'], harness);
    for (let block = 0; block < 2; block++)
      harness.replyFrom(started.bob, (harness.takeRequests()[0] as DataRequest).hashValue);
    const list = () => Array.from(harness.files.localFiles, ({ metahash }) => metahash);
    const finish = (): void => {
      harness.wait(5_000);
      transferAll(harness, started.bob);
      harness.runDiskCallbacks();
    };
    return { ...started, own, list, finish };
  }

  test.each<[string, (harness: FilesHarness, metahash: string) => unknown]>([
    ['is running', () => {}],
    ['is canceled', ({ files }, metahash) => files.cancel(metahash)],
    ['times out', (harness) => harness.wait(100_000)],
    ['fails on a full disk', ({ files }) => files.onFailure('the disk is full')],
  ])('keeps the file and its own chunks if it %s, and replaces the file when it completes', (_, interrupt) => {
    const { harness, metahash, own, list, finish } = startReplacing();
    interrupt(harness, metahash);
    harness.disk.collectGarbage(harness.files);
    expect(list()).toEqual([own, metahash]);
    expect(harness.disk.bytesOf(own)).toEqual(new Uint8Array(OWN));
    expect(harness.files.download(metahash, 'copy', ['Bob']).state).toBe('running');
    expect(harness.files.find(metahash)?.storedChunkCount).toBe(1);
    finish();
    expect(list()).toEqual([metahash]);
    expect(harness.disk.bytesOf(own)).toBeUndefined();
  });

  test('replaces nothing if it is canceled while its output is being written', () => {
    const { harness, metahash, download, own, list, finish } = startReplacing();
    const heldBack = vi.spyOn(harness, 'runDiskCallbacks').mockReturnValue();
    finish();
    expect(download.state).toBe('assembling');
    harness.files.cancel(metahash);
    heldBack.mockRestore();
    harness.runDiskCallbacks();
    expect(list()).toEqual([own, metahash]);
    expect(harness.disk.results.has('copy')).toBe(false);
  });

  test('continues if another file is shared under the name, and replaces that file', () => {
    const { harness, metahash, list, finish } = startReplacing();
    const newer = harness.share('copy', seededBytes(100, 8));
    expect(list()).toEqual([newer, metahash]);
    finish();
    expect(list()).toEqual([metahash]);
  });

  test('continues if another download under the name completes first', () => {
    const { harness, bob, metahash, list, finish } = startReplacing();
    const other = bob.share('other', seededBytes(100, 8));
    harness.takeRequests();
    harness.files.download(other, 'copy', ['Bob']);
    transferAll(harness, bob);
    expect(list()).toEqual([other, metahash]);
    finish();
    expect(list()).toEqual([metahash]);
  });

  test('can be deleted without the file', () => {
    const { harness, metahash, own, list } = startReplacing();
    harness.files.delete(metahash, 'copy');
    expect(list()).toEqual([own]);
  });

  test('fails with TOO_MANY_FILES if the catalog has no room for both files', () => {
    const { harness, bob, metahash, download } = startDownload(seededBytes(1));
    for (let index = 0; index < LIMITS.sharedFiles; index++)
      harness.files.share({ name: index ? `${index}` : 'copy', metahash: 'ab'.repeat(32), chunkCount: 1, size: 1 });
    transferAll(harness, bob);
    expect(download.error?.code).toBe('TOO_MANY_FILES');
    expect(captureError(() => harness.files.download(metahash, 'copy', ['Bob'])).code).toBe('TOO_MANY_FILES');
  });
});

/** Builds a tree block that contains one hash. */
function tree(level: number, size: number): Uint8Array {
  const bytes = Buffer.alloc(48);
  bytes.set([0x50, 0x65, 0x65, 0x72, 1, level]);
  bytes.writeBigUInt64BE(BigInt(size), 8);
  return bytes;
}
