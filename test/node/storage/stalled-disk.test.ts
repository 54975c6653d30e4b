// Tests a node whose disk completes no writes and reports no error.

import { describe, expect, test } from 'vitest';
import type { Node } from '../../../src/core/node.js';
import { LISTED_ORIGINS, status, want } from '../../../src/core/protocol/packet.js';
import type { Settings } from '../../../src/core/protocol/settings.js';
import { withBackpressure } from '../../../src/node/control/backpressure.js';
import type { NodeControl } from '../../../src/node/control/node-control.js';
import { DEFAULT_CAPABILITIES, originOf, peer, rumorFrom } from '../../core/node-harness.js';
import { TestLogDisk } from './log/test-log-disk.js';
import { StorageHarness } from './storage-harness.js';

const MIB = 1_048_576;
const LARGE = 'x'.repeat(8_000);
const bob = peer(1);

const open = (settings: Partial<Settings> = {}) => new StorageHarness(new TestLogDisk(), { seed: 1, settings });

/** Delivers Bob's next `count` rumors in order, as far as the node accepts them. The disk does not run. */
function receive({ node, storage }: StorageHarness, count: number, text: string): void {
  for (let index = 0; index < count; index++) {
    node.receive(bob, rumorFrom('Bob', node.nextId('Bob'), text));
    storage.flush();
  }
}

describe('a node with a stalled disk', () => {
  test.each([
    [{}, 16 * MIB],
    [{ maxLogBytes: 8 * MIB }, 2 * MIB],
  ])(
    'stops accepting rumors at the limit for unsaved bytes, and resumes after the write (%j)',
    { tags: ['slow'] },
    (settings, limit) => {
      const ann = open(settings);
      receive(ann, limit / LARGE.length + 50, LARGE);
      expect(ann.storage.unsavedBytes).toBeGreaterThan(limit);
      expect(ann.storage.unsavedBytes).toBeLessThan(limit + 2 * LARGE.length);
      const nextId = ann.node.nextId('Bob');
      ann.save();
      receive(ann, 1, LARGE);
      expect(ann.node.nextId('Bob')).toBe(nextId + 1);
    },
  );

  test('keeps unsaved entries beyond the capacity of its log, and frees their memory once they are saved', () => {
    const ann = new StorageHarness(new TestLogDisk(), {
      seed: 1,
      settings: { maxLogEntries: 10 },
      retentionBytes: 1e6,
    });
    receive(ann, 1_100, 'small');
    ann.save();
    expect([...ann.messages.keys()]).toEqual(Array.from({ length: 1_025 }, (_, position) => position));
    ann.fireTimers();
    expect(ann.node.node.log.tailStart).toBeGreaterThanOrEqual(1_015);
  });

  test('retains the same messages after a write that exceeds maxLogBytes as after a restart', () => {
    const disk = new TestLogDisk();
    const options = { seed: 1, settings: { maxLogBytes: 10_000 } };
    const ann = new StorageHarness(disk, options);
    receive(ann, 100, '\u6771'.repeat(90));
    ann.save();
    ann.fireTimers();
    const { messages } = ann;
    ann.close();
    expect(messages.size).toBe(100);
    expect(new StorageHarness(disk, options).messages).toEqual(messages);
  });

  test.each([undefined, 'bob'])(
    'holds back a publisher until the write completes (destination: %s)',
    async (destination) => {
      const ann = open({ maxLogBytes: 4 * MIB });
      const { node } = ann.node;
      for (let count = 0; count < 200 && !node.isWaitingForDisk; count++) ann.node.publish(LARGE);
      expect(ann.storage.unsavedBytes).toBeLessThan(MIB + 2 * LARGE.length);
      const control = {
        clock: { after: () => () => {}, beginWait: () => () => {} },
        query: (read: (core: Node) => unknown) => read(node),
        command: (act: (core: Node) => unknown) => act(node),
        // The disk resumes only once the publisher waits.
        until: async () => ann.save(),
      } as unknown as NodeControl;
      expect(await withBackpressure(control, () => ann.storage.unsavedBytes, {}, destination)).toBe(0);
    },
  );

  test('reports the stall and its end, but not a write that completes in time', () => {
    const ann = open();
    receive(ann, 1, 'fast');
    ann.save();
    ann.runTimers();
    receive(ann, 1, 'slow');
    ann.fireTimers();
    expect([ann.storage.isStalled, ann.stalls]).toEqual([true, [expect.stringContaining('not completed a write')]]);
    ann.save();
    expect([ann.storage.isStalled, ann.stalls.slice(1)]).toEqual([false, [undefined]]);
  });

  test('answers its peers without its unsaved IDs instead of queuing the replies', () => {
    const ann = open();
    const { origin } = ann.node
      .meet(bob)
      .receive(bob, rumorFrom('Bob', 1, 'x'))
      .publish('mine').node;
    ann.storage.flush();
    ann.fireTimers();
    const poll = {
      kind: 'poll',
      status: status([want(origin, 1), want(originOf('Bob'), 1)], LISTED_ORIGINS, DEFAULT_CAPABILITIES),
    } as const;
    expect(ann.node.clear().receive(bob, poll).takePackets('pollReply')).toMatchObject([
      { packet: { status: { want: [want(origin, 1), want(originOf('Bob'), 2)] } } },
    ]);
  });
});
