// Tests which previous epoch a restarted node names in its first message if its log is damaged or the epoch has expired.

import { describe, expect, test } from 'vitest';
import { joinOrigin } from '../../../src/core/protocol/epoch.js';
import { type MessageRumor, rumor, status, want } from '../../../src/core/protocol/packet.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import { peer } from '../../core/node-harness.js';
import { TestLogDisk } from './log/test-log-disk.js';
import { StorageHarness } from './storage-harness.js';

const EXPIRY_MS = 8_000;
const FIELDS = { publishedAt: VIRTUAL_EPOCH_MS, requestId: '', requestIndex: 0, previous: undefined };

const epoch = (ordinal: number): string => String(ordinal).repeat(16);

function start(disk: TestLogDisk, ordinal: number): StorageHarness {
  const settings = { originExpiry: EXPIRY_MS };
  return new StorageHarness(disk, { seed: ordinal, epoch: epoch(ordinal), settings });
}

function publishAndStop(ann: StorageHarness, ...texts: string[]): void {
  ann.node.publish(...texts);
  ann.save();
  ann.close();
}

/** Publishes a message, and returns the previous epoch that the message names. */
function publishFirst({ node }: StorageHarness) {
  return node.run((core) => (core.log.at(core.publish('new')) as { message: MessageRumor }).message.cluster?.previous);
}

function damage(disk: TestLogDisk, text: string): void {
  for (const { bytes } of disk.files.values()) {
    const at = Buffer.from(bytes).indexOf(text);
    if (at >= 0) bytes[at] = (bytes[at] as number) ^ 1;
  }
}

describe('the previous epoch', () => {
  test.each([3, 4])(
    'a node names its last epoch at start %i although the first record of that epoch is damaged',
    (ordinal) => {
      const disk = new TestLogDisk();
      publishAndStop(start(disk, 1), 'old');
      publishAndStop(start(disk, 2), '<damaged>', 'intact');
      damage(disk, '<damaged>');
      // Start 3 begins a new segment, so start 4 depends on the corrected metadata.
      if (ordinal === 4) start(disk, 3).close();
      expect(publishFirst(start(disk, ordinal))).toMatchObject({ epoch: epoch(2), lastId: 2 });
    },
  );

  test('a node does not name an earlier epoch that it has fetched from a peer', () => {
    const disk = new TestLogDisk();
    const ann = start(disk, 2);
    ann.node.publish('own');
    ann.node.receive(peer(1), rumor(joinOrigin('Ann', epoch(1)), 1, 'fetched', undefined, FIELDS));
    publishAndStop(ann, 'last');
    expect(publishFirst(start(disk, 3))).toMatchObject({ epoch: epoch(2), lastId: 2 });
  });

  test('a node names its last epoch after that epoch has expired', () => {
    const disk = new TestLogDisk();
    publishAndStop(start(disk, 1), 'one', 'two');
    const ann = start(disk, 2);
    // An origin expires only after retention has deleted its messages, which requires that the neighbor has them.
    ann.node.meet(peer(1)).receive(peer(1), status([want(joinOrigin('Ann', epoch(1)), 3)]));
    ann.now += 60_000;
    for (let id = 1; id <= 100; id++)
      ann.node.receive(peer(1), rumor(joinOrigin('Bob', epoch(1)), id, 'x'.repeat(1_000), undefined, FIELDS));
    ann.save();
    ann.runTimers();
    ann.node.wait(2 * EXPIRY_MS);
    expect(ann.node.node['parts'].rumors.describeTombstone(joinOrigin('Ann', epoch(1)))).toBeDefined();
    expect(publishFirst(ann)).toEqual({ epoch: epoch(1), lastId: 2, publishedAt: VIRTUAL_EPOCH_MS });
  });
});
