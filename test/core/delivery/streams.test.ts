// Tests both ends of a stream at a single node (L10 to L14 in docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import type { NodeComponents } from '../../../src/core/delivery/components.js';
import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import type { Peer } from '../../../src/core/protocol/context.js';
import {
  Capability,
  type Checkpoint,
  type CheckpointEntry,
  DECLINED_ID,
  LISTED_ORIGINS,
  MAX_CHECKPOINT_IDS,
  privateMessage,
  rumor,
} from '../../../src/core/protocol/packet.js';
import { DEFAULT_SETTINGS } from '../../../src/core/protocol/settings.js';
import { FakeDurableLog } from '../fake-durable-log.js';
import {
  CourseHarness,
  DEFAULT_CAPABILITIES,
  NodeHarness,
  originOf,
  peer,
  rumorFrom,
  vector,
} from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];

function entry(nextId: number, ...ranges: readonly (readonly [number, number])[]): CheckpointEntry {
  return { origin: originOf('Ann'), nextId, ranges: ranges.map(([from, to]) => ({ from, to })), isRefused: false };
}

function createNode(): NodeHarness {
  return new NodeHarness({ peers: [a, b] });
}

describe('the receiver of a stream', () => {
  /** Sends a checkpoint with one entry to the node, and returns the entry of its report. */
  function ask(
    node: NodeHarness,
    from: Peer,
    question: CheckpointEntry,
    probeTimeout = 0,
  ): CheckpointEntry | undefined {
    node.clear().receive(from, { kind: 'checkpoint', number: 1, entries: [question], probeTimeout });
    return node.takeSent().flatMap(({ packet }) => (packet.kind === 'checkpointReport' ? packet.entries : []))[0];
  }

  test('reports the listed IDs that it has neither accepted nor buffered', () => {
    const node = createNode().receive(a, ...[1, 2, 4, 7].map((id) => rumorFrom('Ann', id, 'x')));
    expect(ask(node, a, entry(100, [1, 9]))).toEqual(entry(3, [3, 4], [5, 7], [8, 9]));
  });

  test('refuses a second neighbor until the first one stops making progress', () => {
    const node = createNode();
    expect(ask(node, a, entry(100))?.isRefused).toBe(false);
    expect(ask(node, b, entry(100))?.isRefused).toBe(true);
    expect(ask(node.wait(DEFAULT_SETTINGS.ackTimeout), b, entry(100))?.isRefused).toBe(false);
  });

  test('moves all origins that are read from disk to one neighbor', () => {
    const node = createNode();
    const isRefused = (from: Peer, name: string) =>
      ask(node, from, { ...entry(100), origin: originOf(name), isOnDisk: true })?.isRefused;
    expect([isRefused(a, 'Ann'), isRefused(b, 'Bob')]).toEqual([false, false]);
    expect([isRefused(b, 'Ann'), isRefused(a, 'Bob'), isRefused(b, 'Bob')]).toEqual([true, false, true]);
  });

  test('leaves the role of the disk reader with a neighbor that has replaced a stalled one', () => {
    const node = createNode();
    const onDisk = { ...entry(100), isOnDisk: true };
    ask(node, a, onDisk);
    expect(ask(node.wait(DEFAULT_SETTINGS.ackTimeout), b, onDisk)?.isRefused).toBe(false);
    expect(ask(node.receive(b, rumorFrom('Ann', 1, 'x')), a, onDisk)?.isRefused).toBe(true);
  });

  test('refuses a second neighbor after it has caught up with the supplier, which may send more', () => {
    const node = createNode();
    ask(node, a, entry(2));
    node.receive(a, rumorFrom('Ann', 1, 'x'));
    expect([b, a].map((from) => ask(node, from, entry(2))?.isRefused)).toEqual([true, false]);
  });

  test('gives no new timeout to a neighbor that replaces a stalled supplier and sends nothing either', () => {
    const c = peer(3);
    const node = new NodeHarness({ peers: [a, b, c] });
    ask(node, a, entry(100));
    node.wait(DEFAULT_SETTINGS.ackTimeout);
    expect([b, c].map((from) => ask(node, from, entry(100))?.isRefused)).toEqual([false, false]);
  });

  test('keeps a supplier for a limited time while it delivers only another origin', () => {
    const node = createNode();
    const bob = { ...entry(100), origin: originOf('Bob') };
    ask(node, a, entry(100));
    ask(node, a, bob);
    const refusals = [1, 2, 3, 4, 5].map((id) => {
      ask(node.wait(0.9 * DEFAULT_SETTINGS.ackTimeout).receive(a, rumorFrom('Bob', id, 'x')), a, bob);
      // The long probe timeout keeps `b` from getting a trial.
      return ask(node, b, entry(100), 1_000)?.isRefused;
    });
    expect(refusals).toEqual([true, true, true, true, false]);
  });

  test('waits longer for a supplier whose rumors have been arriving slowly', () => {
    const node = createNode();
    const { ackTimeout } = DEFAULT_SETTINGS;
    ask(node, a, entry(3));
    ask(node.wait(1.3 * ackTimeout).receive(a, rumorFrom('Ann', 1, 'x')), a, entry(3));
    expect(ask(node.wait(1.3 * ackTimeout), b, entry(3))?.isRefused).toBe(true);
    expect(ask(node.wait(1.5 * ackTimeout), b, entry(3))?.isRefused).toBe(false);
  });

  test.each([
    { probeTimeout: 10_000, waitMs: 20_000 },
    { probeTimeout: 3_600_000, waitMs: 60_000 },
  ])('keeps a supplier whose probe timeout is $probeTimeout ms for $waitMs ms', ({ probeTimeout, waitMs }) => {
    const node = createNode();
    ask(node, a, entry(100), probeTimeout);
    expect(ask(node.wait(waitMs - 1), b, entry(100))?.isRefused).toBe(true);
    expect(ask(node.wait(1), b, entry(100))?.isRefused).toBe(false);
  });

  test('ignores the probe timeout of an untrusted supplier', () => {
    const node = new NodeHarness({ peers: [a], settings: { amplificationLimit: 0 } });
    ask(node, peer(3), entry(100), 10_000);
    expect(ask(node.wait(DEFAULT_SETTINGS.ackTimeout), peer(4), entry(100))?.isRefused).toBe(false);
  });

  describe('in the course mode, whose buffered rumors expire', () => {
    const createCourseNode = () => new CourseHarness({ peers: [a, b], settings: { extensions: true } });
    const courseEntry = (...fields: Parameters<typeof entry>) => ({ ...entry(...fields), origin: 'Ann' });

    test('keeps a rumor that it has reported as received while a long path repairs an earlier rumor', () => {
      const node = createCourseNode().receive(a, rumor('Ann', 2, 'x'));
      expect(ask(node, a, courseEntry(3, [1, 3]), 2_000)).toEqual(courseEntry(1, [1, 2]));
      expect(ask(node.wait(8_000).receive(a, rumor('Ann', 1, 'x')), a, courseEntry(3, [1, 3]), 2_000)).toEqual(
        courseEntry(3),
      );
    });

    test.each([
      { cause: 'its stream has ended', waitMs: 10_000, packets: [] },
      { cause: 'it has restarted without its data', waitMs: 2_000, packets: [vector()] },
    ])('discards the buffered rumors of a neighbor if $cause', ({ waitMs, packets }) => {
      const node = createCourseNode().receive(a, rumor('Ann', 2, 'old'));
      node.receive(b, rumor('Bob', 1, 'x'));
      ask(node, a, courseEntry(3, [1, 3]), 2_000);
      node.wait(waitMs).receive(a, ...packets, rumor('Ann', 1, 'new'));
      expect(node.node.nextId('Ann')).toBe(2);
    });
  });

  test('does not let an untrusted peer exclude a configured peer', () => {
    const node = new NodeHarness({ peers: [a], settings: { amplificationLimit: 0 } });
    const untrusted = peer(3);
    expect(ask(node, untrusted, entry(1_000_000))?.isRefused).toBe(false);
    expect(ask(node, a, entry(100))?.isRefused).toBe(false);
    expect(ask(node, untrusted, entry(1_000_000))?.isRefused).toBe(true);
  });

  test('limits the rate of lookups for each neighbor', () => {
    const node = createNode();
    const large = entry(100, [1, MAX_CHECKPOINT_IDS + 1]);
    const reports = Array.from({ length: 100 }, () => ask(node, a, large));
    expect(reports.filter((each) => each !== undefined).length).toBeLessThan(10);
    expect(node.takeEvents('dropped')).toMatchObject([{ reason: 'busy' }]);
    expect(ask(node, b, large)).toBeDefined();
    expect(ask(node.wait(20), a, large)).toBeDefined();
  });

  test('drops a checkpoint that lists more IDs than it is willing to look up', () => {
    const node = createNode();
    expect(ask(node, a, entry(100, [1, MAX_CHECKPOINT_IDS + 2]))).toBeUndefined();
    expect(node.takeEvents('dropped')).toMatchObject([{ reason: 'malformed' }]);
  });
});

describe('the sender of a stream', () => {
  /** Returns a node that has queued 100 rumors of 1 kB for `b`, and the checkpoint that asks for the grant. */
  function queueRumors() {
    const rumors = Array.from({ length: 100 }, (_, index) => rumorFrom('Ann', index + 1, 'x'.repeat(1_000)));
    const node = new NodeHarness({ peers: [a] }).receive(a, ...rumors);
    const sent = node.wait(1_000).meet(b).clear().receive(b, vector()).takeSent();
    return { node, sent, number: lastCheckpointOf(sent).number };
  }

  function lastCheckpointOf(sent: ReturnType<NodeHarness['takeSent']>): Checkpoint {
    return sent.findLast(({ packet }) => packet.kind === 'checkpoint')?.packet as Checkpoint;
  }

  function idsOf(sent: ReturnType<NodeHarness['takeSent']>): number[] {
    return sent.flatMap(({ packet, to }) => (packet.kind === 'rumor' && to === b ? [packet.id] : []));
  }

  function report(node: NodeHarness, number: number, answer: CheckpointEntry) {
    return node.receive(b, { kind: 'checkpointReport', number, entries: [answer] }).takeSent();
  }

  test('waits for a grant, and then sends the initial window from the ID that the neighbor wants', () => {
    const { node, sent, number } = queueRumors();
    expect(idsOf(sent)).toEqual([]);
    expect(idsOf(report(node, number, entry(41)))).toEqual(Array.from({ length: 11 }, (_, index) => 41 + index));
  });

  test('sends nothing after a refusal or a report that matches no checkpoint', () => {
    const { node, number } = queueRumors();
    expect(idsOf(report(node, number + 1, entry(1)))).toEqual([]);
    expect(idsOf(report(node, number, { ...entry(1), isRefused: true }))).toEqual([]);
  });

  test('resends a rumor once although a report lists it many times', () => {
    const { node, number } = queueRumors();
    const sent = [...report(node, number, entry(1)), ...node.wait(5).takeSent()];
    const answer = entry(2, ...Array.from({ length: 50 }, () => [2, 3] as const));
    const resent: number[] = [];
    for (let last = sent; !resent.includes(2); resent.push(...idsOf(last)))
      last = [...report(node, lastCheckpointOf(last).number, answer), ...node.wait(5).takeSent()];
    expect(resent.filter((id) => id === 2)).toEqual([2]);
  });

  test('frees the window of an origin that the neighbor declines while its rumors are in flight', () => {
    const { node, number } = queueRumors();
    report(node, number, entry(1));
    node.receive(b, { ...vector('Ann', DECLINED_ID), scope: LISTED_ORIGINS }).wait(5);
    expect(idsOf(node.clear().publish('x'.repeat(1_000), 'y'.repeat(1_000)).takeSent())).toEqual([1, 2]);
  });

  test('drops the queued packets of a removed neighbor, and releases their share of the pool', () => {
    const node = new NodeHarness({ peers: [b] });
    const parts = node.node.context as unknown as NodeComponents;
    const queued = node.run(() => parts.queues.enqueue(privateMessage('Me', 1, 'x', 'Bob', 9), b));
    expect(queued?.isPending).toBe(true);
    // The harness checks the pool at the end of this step.
    node.run((core) => core.removePeer(b));
    expect(queued?.isPending).toBe(false);
  });

  test.each([
    ['trees', DEFAULT_CAPABILITIES, 1],
    ['another strategy', DEFAULT_CAPABILITIES & ~Capability.trees, 0],
  ])('treats an empty version vector as a restart only if the neighbor uses trees (%s)', (_, capabilities, count) => {
    const empty = { ...vector(), capabilities };
    const node = new NodeHarness({ name: 'Ann', peers: [b] }).meet(b).receive(b, empty).publish('x').wait(1);
    const sent = node.clear().receive(b, empty).wait(1).takeSent();
    expect(sent.filter(({ packet }) => packet.kind === 'checkpoint')).toHaveLength(count);
  });

  /** Returns a node that has sent 10 rumors of 1 kB to `b` without a stream, and has received no acknowledgment. */
  function sendDirectly(): NodeHarness {
    const node = new NodeHarness({ name: 'Ann', peers: [b] }).receive(b, vector());
    return node.publish(...Array.from({ length: 10 }, () => 'x'.repeat(1_000))).clear();
  }

  test('asks which overdue rumors are missing instead of resending a large flight', () => {
    const node = sendDirectly().wait(DEFAULT_SETTINGS.ackTimeout / 2);
    const sent = node.takeSent();
    expect(idsOf(sent)).toEqual([]);
    expect(sent.flatMap(({ packet }) => (packet.kind === 'checkpoint' ? packet.entries : []))).not.toEqual([]);
  });

  test.each([
    { state: 'are overdue', waitMs: DEFAULT_SETTINGS.ackTimeout / 2 },
    { state: 'have timed out', waitMs: 1.5 * DEFAULT_SETTINGS.ackTimeout },
  ])('waits for the report if a Status omits many rumors that $state', ({ waitMs }) => {
    const node = sendDirectly().wait(waitMs).clear();
    expect(idsOf(node.receive(b, vector()).takeSent())).toEqual([]);
  });

  test.each([
    { strategy: 'mongering', bytes: 10, asks: false },
    { strategy: 'mongering', bytes: 1_000, asks: true },
    { strategy: 'tree', bytes: 10, asks: true },
  ] as const)('with $strategy, asks about two overdue rumors of $bytes bytes: $asks', ({ strategy, bytes, asks }) => {
    const node = new NodeHarness({ name: 'Ann', peers: [b], strategy: BUILT_IN_STRATEGIES[strategy] }).receive(
      b,
      vector(),
    );
    node.publish('x'.repeat(bytes), 'y'.repeat(bytes)).wait(DEFAULT_SETTINGS.ackTimeout / 2);
    expect(node.takePackets('checkpoint').length > 0).toBe(asks);
  });

  test('counts the rumors that were sent without a stream against its initial window', () => {
    const node = sendDirectly().publish(...Array.from({ length: 20 }, () => 'x'.repeat(1_000)));
    expect(idsOf(node.takeSent())).toEqual([11, 12]);
  });

  test('asks about the earlier rumors that a report reveals as missing', () => {
    const { node } = queueRumors();
    // The sender gives up on its unanswered checkpoints, so the next Status starts a new cursor.
    node.wait(100_000).receive(b, vector('Ann', 51));
    const sent = report(node, lastCheckpointOf(node.takeSent()).number, entry(1));
    expect(
      sent.flatMap(({ packet }) => (packet.kind === 'checkpoint' ? packet.entries : []))[0]?.ranges,
    ).toContainEqual({ from: 1, to: 51 });
  });

  /** Returns a node that waits for a replica of its 15th message, which does not fit in the window. */
  function awaitQueuedMessage(): NodeHarness {
    const node = sendDirectly().publish(...Array.from({ length: 5 }, () => 'x'.repeat(1_000)));
    node.run(({ progress }) =>
      progress.requestReplicas({ origin: originOf('Ann'), firstId: 15, lastId: 15, digest: 1 }),
    );
    return node;
  }

  function isQuery({ packet }: ReturnType<NodeHarness['takeSent']>[number]): boolean {
    return packet.kind === 'checkpoint' && packet.progress !== undefined;
  }

  test('holds a progress query until the messages that it asks about have been sent', () => {
    const node = awaitQueuedMessage();
    const before = node.wait(5).takeSent();
    expect(before.some(isQuery)).toBe(false);
    const after = report(node, lastCheckpointOf(before).number, entry(13));
    expect(after.filter(isQuery)).toHaveLength(1);
    expect(idsOf(after.slice(0, after.findIndex(isQuery)))).toEqual([13, 14, 15]);
  });

  test('sends a repeated progress query although its messages are still queued', () => {
    const sent = awaitQueuedMessage()
      .wait(DEFAULT_SETTINGS.initialRetransmitTimeout + 50)
      .takeSent();
    expect(idsOf(sent)).not.toContain(15);
    expect(sent.filter(isQuery)).toHaveLength(1);
  });

  test.each([
    { count: 2_000, hasDisk: true, isOnDisk: true },
    { count: 1_000, hasDisk: true, isOnDisk: false },
    { count: 2_000, hasDisk: false, isOnDisk: false },
  ])('marks only old backfill in a durable log as on disk (%o)', ({ count, hasDisk, isOnDisk }) => {
    const node = new NodeHarness({
      peers: [a],
      ...(hasDisk && { storage: new FakeDurableLog() }),
    });
    node.receive(a, ...Array.from({ length: count }, (_, index) => rumorFrom('Ann', index + 1, 'x')));
    const { entries } = lastCheckpointOf(node.wait(1_000).meet(b).clear().receive(b, vector()).takeSent());
    expect(entries.map((each) => each.isOnDisk === true)).toEqual([isOnDisk]);
  });

  test('sends a new message before the backfill of another origin', () => {
    const { node, number } = queueRumors();
    node.node.removePeer(a);
    const sent = report(node, number, entry(1));
    node.publish('fills the window'.padEnd(1_000)).clear();
    expect(node.publish('new').takeRumors()).toEqual([]);
    const first = sent.find(({ packet }) => packet.kind === 'checkpoint')?.packet as Checkpoint;
    const next = report(node.wait(5).clear(), first.number, entry(7));
    const origins = next.flatMap(({ packet }) => (packet.kind === 'rumor' ? [packet.origin] : []));
    expect(origins.slice(0, 2)).toEqual(['Me', 'Ann'].map(originOf));
  });

  test('sends no checkpoint for a rumor that a Status acknowledges', () => {
    const node = new NodeHarness({ peers: [b] }).receive(b, vector()).publish('x');
    node.receive(b, vector('Me', 2));
    expect(node.wait(10_000).takePackets('checkpoint')).toEqual([]);
  });

  test('asks again before it acts on a Status that contradicts a report', () => {
    const { node, number } = queueRumors();
    report(node, number, entry(101));
    const sent = node.wait(50).clear().receive(b, vector()).takeSent();
    expect(idsOf(sent)).toEqual([]);
    expect(idsOf(report(node, lastCheckpointOf(sent).number, entry(1)))).toContain(1);
  });

  test('does not send even one rumor at once for a Status that a report may have overtaken', () => {
    const { node, number } = queueRumors();
    report(node, number, entry(101));
    expect(idsOf(node.wait(50).clear().receive(b, vector('Ann', 100)).takeSent())).toEqual([]);
  });

  test('repairs a loss quickly again after a neighbor has paused for 20 s', () => {
    const { node, number } = queueRumors();
    const checkpoints = node.wait(20_000).takePackets('checkpoint');
    report(node, number, entry(101));
    for (const { packet } of checkpoints)
      node.receive(b, { kind: 'checkpointReport', number: packet.number, entries: [] });
    node.wait(6_000).receive(a, rumorFrom('Ann', 101, 'x'));
    node.wait(DEFAULT_SETTINGS.ackTimeout / 2).clear();
    const sent = node.receive(b, vector('Ann', 101)).takeSent();
    expect(idsOf(sent)).toEqual([101]);
  });

  test('asks a neighbor that never answers about once per second, and stops after 30 s', () => {
    const { node } = queueRumors();
    expect(node.wait(30_000).takePackets('checkpoint').length).toBeLessThan(35);
    expect(node.wait(60_000).takePackets('checkpoint')).toEqual([]);
  });
});
