// Tests that a node serves its peers from disk.

import { describe, expect, test } from 'vitest';
import { toPublicContent } from '../../../src/core/protocol/content.js';
import { originOf, peer, vector } from '../../core/node-harness.js';
import { rumorOrRoute } from '../../support/messages.js';
import { TestLogDisk } from './log/test-log-disk.js';
import { StorageHarness } from './storage-harness.js';

/** Limits under which 16 messages fit in memory, and several hundred on disk. */
const OPTIONS = { seed: 1, memory: 32_768 };
const ORIGINS = ['Bob', 'Cat'];

/** Every seventh rumor is a route rumor. */
const textOf = (origin: string, id: number): string => (id % 7 === 0 ? '' : `message ${id} of ${origin}`);

function receive(ann: StorageHarness, from: number, through: number): void {
  for (let id = from; id <= through; id++) {
    for (const origin of ORIGINS) ann.node.receive(peer(1), rumorOrRoute(originOf(origin), id, textOf(origin, id)));
    if (id % 10 === 0 || id === through) ann.runTimers();
  }
  ann.runTimers();
}

/** Acts as a peer that is missing an origin's rumors from ID `from`, and returns the payloads that it receives. */
function catchUp(ann: StorageHarness, origin: string, from: number): string[] {
  const texts: string[] = [];
  const others = ORIGINS.filter((name) => name !== origin).flatMap((name) => [name, 1_000_000]);
  ann.node.wait(10_000).meet(peer(2));
  for (let idle = 0; idle < 5; idle++) {
    for (const sent of ann.node.fetch(peer(2), vector(origin, from + texts.length, ...others))) {
      texts.push(toPublicContent(sent.content).text);
      idle = 0;
    }
    ann.node.wait(50);
    ann.runTimers();
  }
  return texts;
}

function textsOf(origin: string, from: number, through: number): string[] {
  return Array.from({ length: through - from + 1 }, (_, index) => textOf(origin, from + index));
}

describe('a node with a disk', () => {
  test('sends a peer the old messages and route rumors of each origin, also after a restart', () => {
    const disk = new TestLogDisk();
    disk.emulatedReads = 'delayed';
    const ann = new StorageHarness(disk, OPTIONS);
    receive(ann, 1, 300);
    expect(ann.messages.size).toBe(516);
    expect(disk.list().length).toBeGreaterThan(2);
    for (const origin of ORIGINS) expect(catchUp(ann, origin, 1)).toEqual(textsOf(origin, 1, 300));
    ann.close();
    expect(catchUp(new StorageHarness(disk, OPTIONS), 'Bob', 2)).toEqual(textsOf('Bob', 2, 300));
  });

  test('advances the start of the history as retention deletes segments', { tags: ['slow'] }, () => {
    const ann = new StorageHarness(new TestLogDisk(), OPTIONS);
    receive(ann, 1, 1_500);
    const first = ann.firstRetainedId(originOf('Bob'));
    expect(first).toBeGreaterThan(500);
    expect(first).toBeLessThan(1_200);
    expect(catchUp(ann, 'Bob', first - 1)).toEqual([]);
    expect(catchUp(ann, 'Bob', first)).toEqual(textsOf('Bob', first, 1_500));
  });
});

test('the log stays near its retention size when every message has a request ID', () => {
  const ann = new StorageHarness(new TestLogDisk(), OPTIONS);
  let largest = 0;
  for (let count = 0; count < 2_000; count++) {
    const request = { requestId: String(count).padStart(36, '0'), fingerprint: count, index: 0, count: 1 };
    ann.storage.withRequest(request, () => ann.node.publish('hello'));
    if (count % 10 === 0) ann.save();
    largest = Math.max(largest, ann.storage.bytes);
  }
  // The log may exceed its limit by one segment, and by the unsaved start of the next segment.
  expect(largest).toBeLessThan(60_000 + 15_000 + 10_000);
});
