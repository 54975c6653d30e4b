// Tests the invariant checks themselves. `NodeHarness` runs them after every step, so all other core tests rely on them.

import { describe, expect, test } from 'vitest';
import type { NodeComponents } from '../../../src/core/delivery/components.js';
import { RumorQueue } from '../../../src/core/delivery/sender/rumor-queue.js';
import {
  type Checkpoint,
  historyPacket,
  type Packet,
  type ProgressEntry,
  treeStatus,
} from '../../../src/core/protocol/packet.js';
import { DEFAULT_SETTINGS } from '../../../src/core/protocol/settings.js';
import type { Origin } from '../../../src/core/rumors/origin.js';
import { FakeDurableLog } from '../fake-durable-log.js';
import { NodeHarness, type NodeHarnessOptions, originOf, peer, rumorFrom, vector } from '../node-harness.js';

const a = peer(1);
const origin = originOf('Ann');

/** Returns a node that has Ann's rumors 1 and 2. */
function createNode(options: NodeHarnessOptions = {}): NodeHarness {
  return new NodeHarness({ peers: [a], ...options }).receive(a, rumorFrom('Ann', 1, 'x'), rumorFrom('Ann', 2, 'y'));
}

function partsOf({ node }: NodeHarness): NodeComponents {
  return node.context as unknown as NodeComponents;
}

function progressReport(entry: Partial<ProgressEntry>): Checkpoint {
  const origins = [{ origin, nextId: 3, saved: [], discarded: [], ...entry }];
  return { kind: 'checkpointReport', number: 1, entries: [], progress: { origins, replica: 'Me' } };
}

function confirmation(nextId: number): Checkpoint {
  return progressReport({ saved: [{ firstId: 1, lastId: nextId - 1, digest: 1 }] });
}

/** Packets that claim Ann's rumors below `nextId`. */
const CLAIMS: Record<string, (nextId: number) => Packet> = {
  Status: (nextId) => vector('Ann', nextId),
  'poll reply': (nextId) => ({ kind: 'pollReply', status: vector('Ann', nextId) }),
  rumor: (nextId) => rumorFrom('Ann', nextId - 1, 'y'),
  'tree entry': (nextId) => treeStatus([{ origin, nextId, age: 0, isWanted: true, hops: 0 }]),
  'checkpoint report': (nextId) => ({
    kind: 'checkpointReport',
    number: 1,
    entries: [{ origin, nextId, ranges: [], isRefused: false }],
  }),
  'history offer': (nextId) => historyPacket('offer', [{ origin, firstId: 1, nextId, publishedAt: 1 }], 0),
  'progress report': (nextId) => progressReport({ nextId }),
  confirmation,
};

describe('the invariants of outgoing packets', () => {
  test.each(Object.entries(CLAIMS))('reject a %s that claims more than its sender has', (_kind, claim) => {
    const { outbox } = createNode().node.context;
    expect(outbox.send(claim(3), a)).toBe(true);
    expect(() => outbox.send(claim(4), a)).toThrow(/^node Me: invariant ".+" is violated: \{"origin":"Ann/);
  });

  test('reject the confirmation of a message that is not durable yet', () => {
    const log = new FakeDurableLog();
    const node = createNode({ storage: log });
    const confirm = () => node.node.context.outbox.send(confirmation(3), a);
    expect(confirm).toThrow('confirms only durable messages');
    node.run(() => log.sync());
    expect(confirm()).toBe(true);
  });
});

describe('the invariants of the state', () => {
  test('fail the step in which the next ID of an origin decreases', () => {
    const node = createNode();
    node.node.vector();
    (partsOf(node).rumors.find(origin) as Origin).nextId--;
    expect(() => node.wait(0)).toThrow(/never decreases.*"nextId":2,"advertisedId":3/);
  });

  test('reject a queue whose origin waits although no cursor will make room for it', () => {
    const parts = partsOf(createNode());
    const queue = new RumorQueue(parts, DEFAULT_SETTINGS, () => {});
    queue.add(parts.rumors.find(origin) as Origin, 1, 3, 'repair');
    expect(() => queue.checkInvariants()).toThrow('a queued origin waits only for an active cursor');
    queue.planBackfill(10_000);
    expect(() => queue.checkInvariants()).not.toThrow();
  });
});
