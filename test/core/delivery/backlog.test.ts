// Tests the record of the neighbors' progress, and the backpressure and retention that depend on it.

import { describe, expect, test } from 'vitest';
import { historyRequest } from '../../../src/core/delivery/statuses.js';
import {
  ALL_ORIGINS,
  Capability,
  historyPacket,
  type Packet,
  type Rumor,
  status,
  want,
} from '../../../src/core/protocol/packet.js';
import { MemorySegments } from '../../../src/node/storage/log/memory-segments.js';
import {
  CourseHarness,
  courseVector,
  DEFAULT_CAPABILITIES,
  NodeHarness,
  type NodeHarnessOptions,
  originOf,
  peer,
  rumorFrom,
  vector,
} from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];

function texts(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `message ${index + 1}`);
}

/** Returns the rumors that the neighbor `b` gets if it asks for this node's rumors from `firstId` on. */
function query(harness: NodeHarness, firstId: number): readonly Rumor[] {
  const request = historyPacket('query', [historyRequest(harness.node.origin, firstId)], DEFAULT_CAPABILITIES);
  const sent = harness.clear().receive(b, request).takeRumors();
  return sent.filter(({ to }) => to === b).map(({ rumor }) => rumor);
}

function queriesOf(harness: NodeHarness) {
  return harness.takePackets('checkpoint').filter(({ packet }) => packet.progress !== undefined);
}

/** Returns a node with a log of 20 entries whose two neighbors are reachable. */
function open(settings: NodeHarnessOptions['settings'] = { maxLogEntries: 20 }): NodeHarness {
  return new NodeHarness({ peers: [a, b], settings }).receive(a, vector()).receive(b, vector());
}

describe('ProgressTracker', () => {
  test('counts the messages that the fastest reachable neighbor is missing', () => {
    const harness = open().publish(...texts(9));
    expect(harness.receive(a, vector('Me', 3)).receive(b, vector('Me', 8)).node.backlogCount).toBe(2);
    harness.run((node) => node.removePeer(b));
    expect(harness.node.backlogCount).toBe(7);
  });

  test('counts messages again after a neighbor has lost them', () => {
    const harness = open().publish(...texts(4));
    expect(harness.receive(a, vector('Me', 5)).node.backlogCount).toBe(0);
    expect(harness.receive(a, vector()).node.backlogCount).toBe(4);
  });

  test('counts messages again after a course node has lost them, but not after a reordered Status', () => {
    const harness = new CourseHarness({ peers: [a] }).receive(a, courseVector()).publish(...texts(4));
    expect(harness.receive(a, courseVector('Me', 5), courseVector('Me', 3)).node.backlogCount).toBe(0);
    expect(harness.receive(a, courseVector()).node.backlogCount).toBe(4);
  });

  test('reads the next ID 0 in a complete Status as a neighbor without rumors', () => {
    const harness = open().publish(...texts(4));
    expect(harness.receive(a, vector('Me', 5), vector('Me', 0)).node.backlogCount).toBe(4);
  });

  test('does not apply a report to messages that are published later', () => {
    const harness = open().publish('first');
    harness.run((node) => node.progress.record(a, originOf('Me'), 100));
    expect(harness.publish('second').node.backlogCount).toBe(1);
  });

  test('sends queries only while a watch is open, and then tracks the origins of other nodes', () => {
    const report = (nextId: number) => status([want(originOf('Ann'), nextId)], ALL_ORIGINS, DEFAULT_CAPABILITIES);
    const harness = new NodeHarness({ peers: [a] });
    const { progress } = harness.node;
    harness.receive(a, report(1), rumorFrom('Ann', 1, 'x'), rumorFrom('Ann', 2, 'y'));
    expect(queriesOf(harness.wait(500))).toEqual([]);
    const watch = harness.run(() => progress.watch('all'));
    expect(queriesOf(harness.wait(1))).toMatchObject([
      { to: a, packet: { progress: { origins: [{ origin: originOf('Ann') }] } } },
    ]);
    harness.receive(a, report(2));
    expect(queriesOf(harness.wait(100))).toHaveLength(1);
    expect(queriesOf(harness.receive(a, report(3)).wait(100))).toEqual([]);
    harness.receive(a, report(2));
    expect(harness.node.backlogCount).toBe(0);
    watch.cancel();
    expect(queriesOf(harness.wait(500))).toEqual([]);
  });
});

describe('a neighbor that has skipped rumors', () => {
  const WITH_GAPS = DEFAULT_CAPABILITIES | Capability.gaps;
  const report = (nextId: number, bits: number) => status([want(originOf('Me'), nextId)], ALL_ORIGINS, bits);
  const offer = (firstId: number, nextId: number): Packet => {
    const origins = [
      { origin: originOf('Me'), nextId, saved: [], discarded: [], retained: { from: firstId, to: nextId } },
    ];
    return { kind: 'checkpointReport', number: 1, entries: [], progress: { origins, replica: 'Bob' } };
  };

  /** Returns a node with 10 messages. Neighbor `a` has the first two, and `b` reports all of them but has gaps. */
  function openWithGaps(): NodeHarness {
    return new NodeHarness({ peers: [a, b], settings: { maxLogEntries: 20 } })
      .publish(...texts(10))
      .receive(a, report(3, DEFAULT_CAPABILITIES))
      .receive(b, report(11, WITH_GAPS));
  }

  test('is asked for its history, and counts only for the IDs that it offers', () => {
    const harness = openWithGaps();
    expect(queriesOf(harness)).toMatchObject([
      { to: b, packet: { progress: { origins: [{ origin: originOf('Me') }] } } },
    ]);
    expect(harness.node.backlogCount).toBe(8);
    expect(harness.receive(b, offer(7, 11)).node.backlogCount).toBe(8);
    expect(harness.receive(a, report(7, DEFAULT_CAPABILITIES)).node.backlogCount).toBe(0);
  });

  test('does not cause the eviction of the messages that it has skipped', () => {
    const harness = openWithGaps().receive(b, offer(7, 11));
    harness.receive(a, ...texts(50).map((text, at) => rumorFrom('Ann', at + 1, text))).wait(2_000);
    expect(harness.node.backlogCount).toBe(8);
    expect(query(harness, 3)).toHaveLength(8);
  });

  test('does not confirm the messages that it has skipped', () => {
    const { progress } = openWithGaps().receive(b, offer(7, 11)).node;
    expect(progress.originsIn('own').map((own) => progress.confirmedEnd(own))).toEqual([3]);
  });

  test('is recognized by its answer if no Status has announced its gaps', () => {
    const harness = new NodeHarness({ peers: [a, b] }).publish(...texts(10));
    expect(harness.receive(a, report(3, DEFAULT_CAPABILITIES)).receive(b, offer(7, 11)).node.backlogCount).toBe(8);
  });

  test('still counts for offered messages that it has evicted since', () => {
    const harness = openWithGaps().receive(b, offer(2, 6), offer(6, 11));
    expect(harness.node.backlogCount).toBe(0);
  });

  test('does not count for the messages that it is still missing while it drains', () => {
    const harness = new NodeHarness({ peers: [b] }).publish(...texts(10));
    harness.receive(b, report(9, WITH_GAPS | Capability.draining), offer(7, 9));
    expect(harness.node.backlogCount).toBe(2);
  });

  test('does not block publishers if no other neighbor can accept the skipped messages', () => {
    const harness = openWithGaps().receive(b, offer(9, 11));
    expect(harness.node.hasFullBacklog).toBe(true);
    harness.run((node) => node.removePeer(a));
    expect(harness.node.hasFullBacklog).toBe(false);
  });
});

describe('Backlog', () => {
  test('is full at a quarter of the log entries, until any one neighbor catches up', () => {
    const harness = open().publish(...texts(4));
    expect(harness.node.hasFullBacklog).toBe(false);
    expect(harness.publish('fifth').node.hasFullBacklog).toBe(true);
    expect(harness.receive(b, vector('Me', 2)).node.hasFullBacklog).toBe(false);
  });

  test('is full at a quarter of the log bytes', () => {
    const harness = open({ maxLogBytes: 4_000 }).publish('x'.repeat(600), 'x'.repeat(399));
    expect(harness.node.hasFullBacklog).toBe(false);
    expect(harness.publish('x').node.hasFullBacklog).toBe(true);
    expect(harness.receive(a, vector('Me', 2)).node.hasFullBacklog).toBe(false);
  });

  test('keeps an own message that the traffic of other origins would push out of the log', () => {
    const harness = open().publish('mine');
    harness.receive(a, ...texts(50).map((text, at) => rumorFrom('Ann', at + 1, text))).wait(2_000);
    expect(harness.log).toHaveLength(20);
    expect(query(harness, 1)).toMatchObject([{ content: { payload: 'mine' } }]);
  });

  test('keeps an own message that a peer pushes out of the log before its address is validated', () => {
    const harness = new NodeHarness({ settings: { maxLogEntries: 20, amplificationLimit: 3 } }).publish('mine');
    harness.receive(a, ...texts(50).map((text, at) => rumorFrom('Ann', at + 1, text)));
    expect([harness.nextId('Ann'), harness.node.backlogCount]).toEqual([51, 1]);
    // The address may be spoofed, so it neither makes publishers wait nor lets the backlog grow without a limit.
    for (const text of texts(100)) harness.publish(text);
    expect([harness.node.backlogCount, harness.node.hasFullBacklog]).toEqual([20, false]);
  });

  test('accepts any number of messages from its neighbors while it has unsent messages', () => {
    const harness = open().publish('mine');
    for (const origin of ['Ann', 'Far'])
      harness.receive(a, ...texts(200).map((text, at) => rumorFrom(origin, at + 1, text)));
    expect([harness.nextId('Ann'), harness.nextId('Far')]).toEqual([201, 201]);
    expect(harness.log).toHaveLength(20);
    expect(harness.node.backlogCount).toBe(1);
  });

  test('counts unsent messages toward the backlog, and discards each of them once a neighbor has it', () => {
    const harness = open().publish(...texts(30));
    expect([harness.log.length, harness.node.backlogCount, harness.node.hasFullBacklog]).toEqual([20, 30, true]);
    harness.receive(a, vector('Me', 5)).wait(2_000);
    expect(query(harness, 4)).toEqual([]);
    expect(query(harness, 5)).toHaveLength(26);
  });

  test.each([
    ['objects', undefined],
    ['segments', new MemorySegments()],
  ])('sends the route rumors between unsent messages, if the log consists of %s', (_, segments) => {
    const harness = new NodeHarness({ peers: [a, b], settings: { maxLogEntries: 4 } });
    if (segments !== undefined) harness.node.log.keepIn(segments);
    harness.receive(a, vector());
    for (const text of ['first', 'second']) {
      harness.run((node) => node.issueRoute());
      harness.publish(text);
    }
    harness.receive(a, ...texts(8).map((text, at) => rumorFrom('Ann', at + 1, text))).wait(2_000);
    const sent = query(harness, 1);
    expect(sent.map(({ content }) => content?.payload)).toEqual([undefined, 'first', undefined, 'second']);
  });

  test("accepts a neighbor's batch while its own batch of the same size is unsent", () => {
    const harness = open().publish(...texts(100));
    harness.receive(a, ...texts(100).map((text, at) => rumorFrom('Ann', at + 1, text)));
    expect(harness.nextId('Ann')).toBe(101);
  });

  test('evicts own messages once a neighbor has them', () => {
    const harness = open().publish(...texts(30));
    harness.receive(a, vector('Me', 31)).publish('last').wait(2_000).clear();
    expect(query(harness, 1)).toEqual([]);
  });

  test('does not stop a node whose neighbors have become unreachable', () => {
    const harness = open().publish(...texts(5));
    harness.run((node) => node.progress.watch('own'));
    expect(harness.wait(9_000).node.hasFullBacklog).toBe(true);
    expect(harness.wait(2_000).node.hasFullBacklog).toBe(false);
    expect(harness.publish(...texts(30)).node.backlogCount).toBe(20);
  });

  test('records a discard only if no reachable neighbor has the messages', () => {
    const harness = open().publish(...texts(30));
    expect(harness.receive(a, vector('Me', 31)).publish(...texts(30)).node.backlogDiscardCount).toBe(0);
    // The neighbors fall silent, so the node gives up the messages that it has kept outside its log.
    expect(harness.wait(13_000).node.backlogDiscardCount).toBe(1);
    expect(harness.publish('last').node.backlogDiscardCount).toBe(2);
  });

  test('does not stop a node whose neighbors have died after their last packet has crossed its last rumor', () => {
    const harness = open().publish(...texts(5));
    harness.receive(a, vector()).receive(b, vector());
    harness.run((node) => node.progress.watch('own'));
    expect(harness.wait(9_000).node.hasFullBacklog).toBe(true);
    expect(harness.wait(4_000).node.hasFullBacklog).toBe(false);
  });

  test('does not count the queries that a neighbor has missed before its last packet', () => {
    const harness = open().publish(...texts(5));
    const watchFor = (ms: number) => {
      const watch = harness.run((node) => node.progress.watch('own'));
      harness.wait(ms).run(() => watch.cancel());
    };
    watchFor(10);
    harness.receive(a, vector()).receive(b, vector());
    watchFor(5_000);
    harness.receive(a, vector()).receive(b, vector()).wait(2_000).clear();
    watchFor(10);
    expect(queriesOf(harness).map(({ to }) => to)).toEqual([a, b]);
    const peers = harness.wait(15_000).node.listPeers();
    expect(peers.map(({ reachability }) => reachability)).toEqual(['reachable', 'reachable']);
  });

  test('protects the backlog without a neighbor only during a drain', () => {
    const harness = open().publish(...texts(30));
    const watch = harness.run((node) => node.progress.watch('all'));
    expect(harness.wait(11_000).node.backlogCount).toBe(30);
    watch.cancel();
    expect(harness.wait(2_000).node.backlogCount).toBe(20);
  });

  test('does not wait for a course node that is missing discarded messages', () => {
    const harness = new CourseHarness({ settings: { maxLogEntries: 20 } }).publish(...texts(30));
    expect(harness.receive(a, courseVector()).node.listPeers()).toMatchObject([{ reachability: 'reachable' }]);
    expect(harness.node.hasFullBacklog).toBe(false);
  });
});
