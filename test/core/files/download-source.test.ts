// Tests how a download's source detects lost requests.

import { describe, expect, test } from 'vitest';
import { BlockRequest } from '../../../src/core/files/block-request.js';
import { INITIAL_BLOCK_TIMEOUT_MS } from '../../../src/core/files/block-timeout.js';
import { DownloadSource } from '../../../src/core/files/download-source.js';
import type { FilePart } from '../../../src/core/files/hash-tree.js';
import type { Context } from '../../../src/core/protocol/context.js';
import { DEFAULT_SETTINGS } from '../../../src/core/protocol/settings.js';
import { Timers } from '../../../src/core/protocol/timers.js';

function sendChunkRequest(source: DownloadSource, now: number): BlockRequest {
  const request = new BlockRequest(new Uint8Array(32), '', now);
  request.targets.push({ part: { firstChunk: 0 } as FilePart, index: 0 });
  source.onSent(request, now);
  return request;
}

const at = (now: number) => ({ now, timers: new Timers() }) as Context;

describe('DownloadSource', () => {
  test('the requests of one window count as a single timeout', () => {
    const source = new DownloadSource('Bob', DEFAULT_SETTINGS);
    for (const now of [0, 1, 2]) sendChunkRequest(source, now);
    for (const now of [0, 1, 2]) expect(source.takeOverdue(INITIAL_BLOCK_TIMEOUT_MS + now)).toHaveLength(1);
    expect(source.isUnresponsive).toBe(false);
  });

  test('a source that is given up during batching still gets one request at a time', () => {
    const source = new DownloadSource('Bob', DEFAULT_SETTINGS);
    while (source.blocksPerReply === 1) source.onReply(sendChunkRequest(source, 0), at(1));
    source.giveUp();
    expect(source.planRefill()).toBe(1);
  });

  test('a metafile request does not count as lost when chunks overtake it', () => {
    const source = new DownloadSource('Bob', DEFAULT_SETTINGS);
    const request = new BlockRequest(new Uint8Array(32), '', 0);
    request.targets.push({ part: undefined, index: 0 });
    source.onSent(request, 0);
    for (let count = 0; count < 5; count++) expect(source.onReply(sendChunkRequest(source, 99), at(100))).toEqual([]);
  });

  test('an overtaken request counts as lost only after the usual round trip', () => {
    const source = new DownloadSource('Bob', DEFAULT_SETTINGS);
    const first = sendChunkRequest(source, 0);
    for (let count = 0; count < 5; count++) expect(source.onReply(sendChunkRequest(source, 0), at(100))).toEqual([]);
    expect(source.onReply(sendChunkRequest(source, 300), at(400))).toEqual([first]);
  });
});
