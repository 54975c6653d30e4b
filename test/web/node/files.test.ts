// Tests the state behind the Files panel: table rows, uploads, downloads and searches.

import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { signal } from '@preact/signals';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import {
  type NodeFile as ApiFile,
  type DownloadFileResponse,
  DownloadFileResponseSchema,
  NodeFileSchema,
  SearchEndReason,
  type SearchFilesResponse,
  SearchFilesResponseSchema,
  SearchMatchSchema,
} from '../../../src/gen/web/peerster/v1/node_pb.js';
import type { FileTransfer } from '../../../src/web/api/api.js';
import {
  addMatch,
  Downloads,
  describeAvailability,
  FileSearch,
  type FoundFile,
  isAvailable,
  isComplete,
  parseKeywords,
  type TrackedDownload,
  toFileRows,
  Uploads,
  uniqueName,
} from '../../../src/web/node/files.js';

describe('file rows and search results', () => {
  function file(name: string, storedChunkCount: number, chunkCount: number): ApiFile {
    return create(NodeFileSchema, {
      name,
      metahash: `hash of ${name}`,
      storedChunkCount: BigInt(storedChunkCount),
      chunkCount: BigInt(chunkCount),
    });
  }

  function download(name: string): TrackedDownload {
    return { name, metahash: `hash of ${name}`, sources: [], state: signal({ kind: 'waiting' as const }) };
  }

  test('toFileRows lists new downloads first, followed by the files from newest to oldest', () => {
    const [partial, unlisted] = [download('partial'), download('coming')];
    const rows = toFileRows([file('whole', 2, 2), file('partial', 1, 2)], [unlisted, partial]);
    expect(rows.map((row) => [row.name, row.download, isComplete(row)])).toEqual([
      ['coming', unlisted, false],
      ['partial', partial, false],
      ['whole', undefined, true],
    ]);
  });

  function match(node: string, chunks: number[], chunkCount = 3) {
    return create(SearchMatchSchema, {
      fileName: `${node}.txt`,
      metahash: 'm',
      node,
      chunks,
      chunkCount: BigInt(chunkCount),
    });
  }

  test('addMatch merges search results for the same file and keeps only the latest result from each node', () => {
    const files = [match('bob', [1]), match('cid', [1, 2, 3]), match('bob', [1, 2])].reduce(
      addMatch,
      [] as readonly FoundFile[],
    );
    expect(files).toHaveLength(1);
    expect(files[0]).toMatchObject({ name: 'bob.txt', chunkCount: 3 });
    expect(describeAvailability(files[0] as FoundFile)).toBe('complete on cid; 2 of 3 chunks on bob');
  });

  test('isAvailable returns true only if every chunk of the file exists on some node', () => {
    const [half] = addMatch([], match('bob', [1, 2]));
    const [whole] = addMatch([half as FoundFile], match('cid', [3]));
    expect([isAvailable(half as FoundFile), isAvailable(whole as FoundFile)]).toEqual([false, true]);
  });

  test('parseKeywords splits a query at whitespace and commas', () => {
    expect(parseKeywords(' holiday,photos  *.png,')).toEqual(['holiday', 'photos', '*.png']);
    expect(parseKeywords(' , ')).toEqual([]);
  });
});

describe('Uploads', () => {
  type Send = FileTransfer['upload'];

  function uploadsWith(upload: Send): Uploads {
    return new Uploads({ upload }, undefined);
  }

  function states(uploads: Uploads): readonly string[] {
    return uploads.all.value.map(({ file, state }) => `${file.name} ${state.value.kind}`);
  }

  const NONE = new Set<string>();

  test('Uploads sends files sequentially and keeps a rejected file in the list with its error', async () => {
    let running = 0;
    const uploads = uploadsWith(async ({ name }) => {
      expect(++running).toBe(1);
      await Promise.resolve();
      running--;
      if (name === 'empty') throw new ConnectError('cannot share empty: the file is empty', Code.InvalidArgument);
    });
    uploads.add([new File(['1'], 'one'), new File([], 'empty'), new File(['2'], 'two')], NONE);
    await expect.poll(() => uploads.completedCount.value).toBe(2);
    expect(uploads.all.value.map(({ state }) => state.value)).toEqual([
      { kind: 'failed', reason: 'cannot share empty: the file is empty' },
    ]);
  });

  test('Uploads rejects an oversized file without sending it', () => {
    const send = vi.fn<Send>();
    const huge = new File([], 'huge');
    Object.defineProperty(huge, 'size', { value: 3 * 1_024 ** 3 });
    const uploads = uploadsWith(send);
    uploads.add([huge], NONE);
    expect(uploads.all.value[0]?.state.value).toMatchObject({
      kind: 'failed',
      reason: expect.stringContaining('exceeds the limit of 1.0 GiB') as string,
    });
    expect(send).not.toHaveBeenCalled();
  });

  test('Uploads renames a file whose name is already taken', async () => {
    const sent: string[] = [];
    const uploads = uploadsWith(async ({ name }) => void sent.push(name));
    uploads.add([new File(['a'], 'notes.txt'), new File(['b'], 'notes.txt')], new Set(['notes.txt']));
    uploads.add([new File(['c'], 'notes.txt')], new Set(['notes.txt']));
    await expect.poll(() => uploads.completedCount.value).toBe(3);
    expect(sent).toEqual(['notes (2).txt', 'notes (3).txt', 'notes (4).txt']);
  });

  test('Uploads starts the next file after an upload is canceled', async () => {
    const sent: string[] = [];
    const uploads = uploadsWith(
      ({ name }, _to, _onProgress, signal) =>
        new Promise((resolve, reject) => {
          sent.push(name);
          if (name === 'second') resolve();
          else signal?.addEventListener('abort', () => reject(new ConnectError('canceled', Code.Canceled)));
        }),
    );
    uploads.add([new File(['1'], 'first'), new File(['2'], 'second')], NONE);
    const [first] = uploads.all.value;
    if (first !== undefined) uploads.remove(first);
    await expect.poll(() => uploads.completedCount.value).toBe(1);
    expect([sent, states(uploads)]).toEqual([['first', 'second'], []]);
  });

  test.each([
    ['new.txt', 'new.txt'],
    ['notes.txt', 'notes (2).txt'],
    ['twice.txt', 'twice (3).txt'],
    ['README', 'README (2)'],
    ['.profile', '.profile (2)'],
    ['a.tar.gz', 'a.tar (2).gz'],
  ])('uniqueName maps %s to %s', (name, free) => {
    expect(
      uniqueName(name, new Set(['notes.txt', 'twice.txt', 'twice (2).txt', 'README', '.profile', 'a.tar.gz'])),
    ).toBe(free);
  });
});

describe('Downloads', () => {
  type EventInit = NonNullable<
    Exclude<MessageInitShape<typeof DownloadFileResponseSchema>, DownloadFileResponse>['event']
  >;
  type Follow = (name: string, signal: AbortSignal) => AsyncGenerator<EventInit>;

  let stop = new AbortController();
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => {
    vi.useRealTimers();
    stop.abort();
    stop = new AbortController();
  });

  const STARTED: EventInit = { case: 'started', value: {} };
  const DONE: EventInit = { case: 'file', value: {} };

  function downloadsOf(follow: Follow): {
    readonly downloads: Downloads;
    readonly calls: string[];
    readonly canceled: string[];
  } {
    const [calls, canceled]: [string[], string[]] = [[], []];
    const client = {
      async *downloadFile({ name = '' }: { readonly name?: string }, { signal }: { readonly signal: AbortSignal }) {
        calls.push(name);
        for await (const event of follow(name, signal)) yield create(DownloadFileResponseSchema, { event });
      },
      async *searchFiles() {},
      cancelDownload: async ({ metahash = '' }: { readonly metahash?: string }) => void canceled.push(metahash),
    };
    return { downloads: new Downloads(client as never, stop.signal), calls, canceled };
  }

  function downloadRequest(name: string) {
    return { name, metahash: `hash of ${name}`, sources: [] };
  }

  function states({ all }: Downloads): readonly string[] {
    return all.value.map(({ name, state }) => `${name} ${state.value.kind}`);
  }

  /** Returns a promise together with the function that resolves it. */
  function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
    let open = (): void => {};
    const opened = new Promise<void>((resolve) => (open = resolve));
    return { opened, open };
  }

  test('Downloads starts all downloads immediately but streams their progress one at a time', async () => {
    const first = gate();
    const { downloads, calls } = downloadsOf(async function* (name) {
      yield STARTED;
      if (name === 'first') await first.opened;
      yield DONE;
    });
    for (const name of ['first', 'second']) downloads.start(downloadRequest(name));
    await vi.advanceTimersByTimeAsync(0);
    expect(calls).toEqual(['first', 'second']);
    expect(states(downloads)).toEqual(['first running', 'second waiting']);
    first.open();
    await vi.advanceTimersByTimeAsync(0);
    expect(downloads.all.value).toEqual([]);
    expect(calls).toEqual(['first', 'second', 'second']);
  });

  test('Downloads keeps a failed download in the list with its error and allows a retry', async () => {
    let isKnown = false;
    const { downloads } = downloadsOf(async function* () {
      if (!isKnown) throw new ConnectError('no known source for this file', Code.NotFound);
      yield DONE;
    });
    downloads.start(downloadRequest('notes'));
    await vi.advanceTimersByTimeAsync(0);
    expect(downloads.all.value[0]?.state.value).toEqual({
      kind: 'stopped',
      reason: 'a search found no node that has this file',
    });
    isKnown = true;
    downloads.start(downloadRequest('notes'));
    await vi.advanceTimersByTimeAsync(0);
    expect(downloads.all.value).toEqual([]);
  });

  test('Downloads reattaches to a download after a lost connection', async () => {
    let attempts = 0;
    const { downloads } = downloadsOf(async function* () {
      yield STARTED;
      if (++attempts === 1) throw new ConnectError('the server is not responding', Code.Unavailable);
      yield DONE;
    });
    downloads.start(downloadRequest('notes'));
    await vi.advanceTimersByTimeAsync(5_000);
    expect([attempts, downloads.all.value]).toEqual([2, []]);
  });

  test('Downloads can cancel a download that is waiting in the queue', async () => {
    const { downloads, canceled } = downloadsOf(async function* (name, signal) {
      yield STARTED;
      if (name === 'first') await new Promise((resolve) => signal.addEventListener('abort', resolve));
    });
    for (const name of ['first', 'second']) downloads.start(downloadRequest(name));
    await downloads.cancel(downloadRequest('second'));
    expect([canceled, states(downloads)]).toEqual([['hash of second'], ['first running', 'second stopped']]);
  });
});

describe('FileSearch', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  type EventInit = NonNullable<
    Exclude<MessageInitShape<typeof SearchFilesResponseSchema>, SearchFilesResponse>['event']
  >;

  const STARTED: EventInit = { case: 'started', value: { searchId: 7 } };
  const ENDED: EventInit = { case: 'ended', value: { reason: SearchEndReason.FOUND } };

  function found(name: string): EventInit {
    return {
      case: 'found',
      value: { fileName: name, metahash: `hash of ${name}`, node: 'bob', chunks: [1], chunkCount: 1n },
    };
  }

  /**
   * Creates a search with scripted responses for each call. `ids` records the requested search IDs, with 0 for a new
   * search.
   */
  function searchWith(calls: (readonly (EventInit | Error)[])[]): {
    readonly search: FileSearch;
    readonly ids: number[];
  } {
    const ids: number[] = [];
    const client = {
      async *searchFiles({ searchId = 0 }: { readonly searchId?: number }) {
        ids.push(searchId);
        for (const step of calls.shift() ?? []) {
          if (step instanceof Error) throw step;
          yield create(SearchFilesResponseSchema, { event: step });
        }
      },
    };
    return { search: new FileSearch(client as never, ['notes'], 0), ids };
  }

  function namesOf({ files }: FileSearch): readonly string[] {
    return files.value.map(({ name }) => name);
  }

  test('FileSearch resumes after a lost connection without duplicating matches', async () => {
    const lost = new ConnectError('the server is not responding', Code.Unavailable);
    const { search, ids } = searchWith([
      [STARTED, found('a'), lost],
      [STARTED, found('a'), found('b'), ENDED],
    ]);
    void search.run();
    await vi.advanceTimersByTimeAsync(1_500);
    search.detach();
    expect([search.end.value, ids, namesOf(search)]).toEqual(['finished', [0, 7], ['a', 'b']]);
  });

  test('FileSearch includes results that arrive after the search has ended', async () => {
    const { search, ids } = searchWith([
      [STARTED, found('a'), ENDED],
      [STARTED, found('a'), found('late'), ENDED],
    ]);
    void search.run();
    await vi.advanceTimersByTimeAsync(5_000);
    expect([ids, namesOf(search)]).toEqual([
      [0, 7],
      ['a', 'late'],
    ]);
  });

  test('FileSearch reports the error if the node rejects the search', async () => {
    const { search } = searchWith([[new ConnectError('too many active searches', Code.ResourceExhausted)]]);
    void search.run();
    await vi.advanceTimersByTimeAsync(0);
    expect(search.end.value).toBe('failed: too many active searches');
    search.detach();
  });
});
