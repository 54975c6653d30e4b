// Tests searches and downloads on a fake external node that prints given lines.

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { DownloadFileRequest, SearchFilesRequest } from '../../../src/gen/peerster/v1/node.js';
import type { ParsedLine } from '../../../src/node/logging/line-reader.js';
import { createExternalNodeService } from '../../../src/testbed/launchers/api/external-node-service.js';
import { makeTestDirectory } from '../../support/test-directory.js';

const { path: directory } = makeTestDirectory();
const metahash = 'ab'.repeat(32);
const CALL = { signal: new AbortController().signal } as never;

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }));
afterEach(() => void vi.useRealTimers());

/** Creates the service for a node that prints `lines` every second. Every file has two chunks. */
function serviceThatPrints(lines: readonly ParsedLine[], ending = new AbortController().signal) {
  const onPrinted = (listener: (line: ParsedLine) => void) => {
    const print = () => {
      for (const line of lines) listener(line);
      setTimeout(print, 1_000);
    };
    print();
    return () => {};
  };
  const node = { name: 'n1', directory, ending, onPrinted, callClient: () => {}, record: { chunkCount: () => 2 } };
  return createExternalNodeService(node as never, {} as never, () => {});
}

/** Advances the clock until a stream ends or `limitMs` has passed. Returns the responses, followed by any error. */
async function collect(stream: AsyncIterable<unknown>, limitMs = 60_000): Promise<unknown[]> {
  const results: unknown[] = [];
  const state = { hasEnded: false };
  void (async () => {
    for await (const response of stream) results.push(response);
  })()
    .catch((error: unknown) => results.push(error))
    .finally(() => (state.hasEnded = true));
  for (const end = performance.now() + limitMs; !state.hasEnded && performance.now() < end;) {
    await new Promise(setImmediate);
    if (vi.getTimerCount() > 1) await vi.advanceTimersByTimeAsync(250); // Otherwise, the service is reading a file.
  }
  return results;
}

const SEARCH = SearchFilesRequest.fromPartial({ keywords: ['a'] });

test('SearchFiles reports a repeated match once, and counts a file that is spread across nodes', async () => {
  const service = serviceThatPrints([
    { kind: 'found', fileName: 'a', node: 'n2', metahash, chunks: [1] },
    { kind: 'found', fileName: 'a', node: 'n3', metahash, chunks: [2] },
  ]);
  expect(await collect(service.searchFiles(SEARCH, CALL))).toMatchObject([
    { event: { $case: 'started' } },
    { event: { value: { node: 'n2' } } },
    { event: { value: { node: 'n3' } } },
    { event: { $case: 'ended', value: { fullMatchCount: 1 } } },
  ]);
});

test('SearchFiles fails soon after the node exits', async () => {
  const [ending, error] = [new AbortController(), new Error('n1 exited')];
  setTimeout(() => ending.abort(error), 100);
  const results = await collect(serviceThatPrints([], ending.signal).searchFiles(SEARCH, CALL), 1_000);
  expect(results.at(-1)).toBe(error);
});

test('DownloadFile times out if the node keeps requesting the same chunk', async () => {
  const service = serviceThatPrints([{ kind: 'downloading', file: 'a', chunk: 1, from: 'n2' }]);
  const results = await collect(service.downloadFile(DownloadFileRequest.fromPartial({ metahash, name: 'a' }), CALL));
  expect(results.at(-1)).toMatchObject({ code: 'SOURCES_UNRESPONSIVE' });
});
