// Tests epochs: order across restarts, gaps, retried requests, and routes by node name
// (section T of docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { epochOf, joinOrigin, nodeNameOf } from '../../../src/core/protocol/epoch.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import {
  type ClusterFields,
  type HistoryRange,
  historyPacket,
  LISTED_ORIGINS,
  type MessageRumor,
  type Rumor,
  rumor,
  status,
  want,
} from '../../../src/core/protocol/packet.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import { readEntry } from '../../../src/node/log-reader.js';
import { decode, encode, encodedSize } from '../../../src/wire/codec.js';
import { TestLogDisk } from '../../node/storage/log/test-log-disk.js';
import { StorageHarness } from '../../node/storage/storage-harness.js';
import { MemoryNetwork } from '../../support/memory-network.js';
import { entryAt, rumorOrRoute, textOf } from '../../support/messages.js';
import {
  CourseHarness,
  DEFAULT_CAPABILITIES,
  dropsOf,
  NodeHarness,
  type NodeHarnessOptions,
  peer,
  vector,
} from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];
const epoch = (ordinal: number): string => ordinal.toString(16).padStart(16, '0');
const ann = (ordinal: number): string => joinOrigin('Ann', epoch(ordinal));

function createNode(options: NodeHarnessOptions = {}): NodeHarness {
  return new NodeHarness({ peers: [a, b], ...options });
}

/** Returns a message from one of Ann's epochs. Its payload is `<ordinal>.<id>`, and later epochs have later times. */
function message(ordinal: number, id: number, fields: Partial<ClusterFields> = {}, text = `${ordinal}.${id}`): Rumor {
  const cluster = {
    publishedAt: VIRTUAL_EPOCH_MS - 100 + ordinal,
    requestId: '',
    requestIndex: 0,
    previous: undefined,
  };
  return rumorOrRoute(ann(ordinal), id, text, { ...cluster, ...fields });
}

function after(ordinal: number, lastId: number, publishedAt = VIRTUAL_EPOCH_MS): Partial<ClusterFields> {
  return { previous: { epoch: epoch(ordinal), lastId, publishedAt } };
}

/** Returns the payloads and gaps that a client of the node sees. */
function delivered({ node: { log } }: NodeHarness): string[] {
  return Array.from({ length: log.next - log.oldest }, (_, at) => readEntry(log, log.oldest + at))
    .filter((entry) => entry !== undefined)
    .map((entry) => (entry.gap ? `gap ${entry.gap.firstId}-${entry.gap.lastId}` : textOf(entry)));
}

/** Lets `seconds` pass, during which a neighbor answers every poll with its next ID for `origin`. */
function answerPolls(node: NodeHarness, origin: string, nextId: number, seconds: number): void {
  const answer = {
    kind: 'pollReply',
    status: status([want(origin, nextId)], LISTED_ORIGINS, DEFAULT_CAPABILITIES),
  } as const;
  for (let second = 0; second < seconds; second++) node.receive(a, answer).wait(1_000);
}

describe('the order of epochs', () => {
  test('a node delivers the previous epochs before the first message of a later epoch', () => {
    const node = createNode().receive(a, message(3, 1, after(2, 1)), message(3, 2), message(2, 1, after(1, 2)));
    expect(delivered(node.receive(b, message(1, 1)))).toEqual(['1.1']);
    expect(delivered(node.receive(b, message(1, 2)))).toEqual(['1.1', '1.2', '2.1', '3.1', '3.2']);
  });

  test.each([
    ['a validated peer', a],
    ['an unvalidated address', peer(9)],
  ])('a node does not acknowledge a first message from %s while it waits for the previous epoch', (_, sender) => {
    const node = createNode({ settings: { amplificationLimit: 3 } }).receive(sender, message(2, 1, after(1, 1)));
    const entries = node.takeStatuses().flatMap((sent) => sent.status.want);
    expect(entries.filter(({ identifier }) => identifier === ann(2))).toEqual([want(ann(2), 1)]);
  });

  test('a node does not report a deferred message as lost', () => {
    const node = createNode().receive(a, message(2, 1, after(1, 1)));
    const entries = [{ origin: ann(2), nextId: 3, ranges: [{ from: 1, to: 3 }], isRefused: false }];
    const ask = () =>
      node.clear().receive(a, { kind: 'checkpoint', number: 1, entries }).takePackets('checkpointReport');
    const ranges = [{ from: 2, to: 3 }];
    expect(ask()).toMatchObject([{ packet: { entries: [{ nextId: 1, ranges, isRefused: false }] } }]);
    node.receive(a, message(1, 1));
    expect(ask()).toMatchObject([{ packet: { entries: [{ nextId: 2, ranges, isRefused: false }] } }]);
  });

  test('a node backs off from a neighbor that keeps deferring a message', () => {
    const messages = [1, 2, 3].map((id) => message(2, id, {}, 'x'.repeat(5_000)));
    const node = createNode().receive(b, ...messages);
    node.receive(a, vector()).clear();
    let checkpointCount = 0;
    for (let step = 0; step < 1_000; step++)
      for (const { packet, to } of node.wait(5).takePackets('checkpoint')) {
        if (to !== a) continue;
        checkpointCount++;
        const entries = packet.entries.map((entry) => ({ ...entry, nextId: 1, ranges: [] }));
        node.receive(a, { kind: 'checkpointReport', number: packet.number, entries });
      }
    expect(checkpointCount).toBeGreaterThan(5);
    expect(checkpointCount).toBeLessThan(50);
  });

  test('packet loss does not make a joiner fetch the epochs of a publisher one at a time', { tags: ['slow'] }, () => {
    const [epochCount, epochLength] = [40, 50];
    const network = new MemoryNetwork(1);
    const hub = network.spawn({ name: 'hub', index: 0 });
    for (let start = 0; start < epochCount; start++) {
      const publisher = network.spawn({ name: 'Ann', index: 1, peers: [0], start });
      network.runUntil(() => publisher.node.log.end === start * epochLength, 60_000);
      network.run(50);
      for (let at = 0; at < epochLength; at++) publisher.publish('x'.repeat(100));
      network.runUntil(() => hub.node.log.end === (start + 1) * epochLength, 60_000);
      publisher.stop();
    }
    network.run(15_000);
    network.conditions = { loss: 0.05, duplication: 0, delay: { min: 20, max: 20 } };
    const joiners = [2, 3, 4].map((index) => network.spawn({ name: `n${index}`, index, peers: [0] }));
    network.run(2_500);
    expect(joiners.map(({ node }) => node.log.end)).toEqual(joiners.map(() => epochCount * epochLength));
  });

  test.each([
    ['deferred', message(2, 1, after(1, 1))],
    ['buffered', message(1, 3)],
  ])('a gap does not release a %s message into the log of a node whose drain has ended', (_, waiting) => {
    const node = createNode().receive(a, waiting);
    node.node.drain();
    node.node.endDrain();
    node.node['broadcast'].skipOrigin(node.node['parts'].rumors.getOrAddOrigin(ann(1), a)!, 3, a);
    expect(delivered(node.wait(1_000))).toEqual(['gap 1-2']);
  });

  test('a node reports a gap if no neighbor has the previous epoch, and still delivers messages beyond its last ID', () => {
    const node = createNode().receive(a, message(1, 1), message(2, 1, after(1, 3)));
    answerPolls(node, ann(1), 1, 6);
    node.receive(b, message(1, 2), message(1, 3), message(1, 4), message(1, 4));
    expect(delivered(node)).toEqual(['1.1', 'gap 2-3', '2.1', '1.4']);
  });

  test('a node keeps waiting while it is partitioned or a neighbor offers the previous epoch', () => {
    const node = createNode().receive(a, message(2, 1, after(1, 1)));
    answerPolls(node.wait(600_000), ann(1), 2, 900);
    expect(delivered(node)).toEqual([]);
    answerPolls(node, ann(1), 1, 10);
    expect(delivered(node)).toEqual(['gap 1-1', '2.1']);
  });

  test('a neighbor that has discarded the whole previous epoch does not report that it is ahead', () => {
    const node = createNode({ settings: { maxLogEntries: 1 } }).receive(a, message(1, 1), message(2, 1, after(1, 1)));
    const wants = [want(ann(1), 1), want(ann(2), 1)];
    node.clear().receive(b, { kind: 'poll', status: status(wants, LISTED_ORIGINS, DEFAULT_CAPABILITIES) });
    expect(node.takeStatuses()[0]?.status.want).toEqual([want(ann(1), 1), want(ann(2), 2)]);
  });

  test('a node waits for a previous epoch whatever its age', () => {
    const node = createNode().receive(a, message(2, 1, after(1, 2, 1)));
    expect(delivered(node.receive(b, message(1, 1), message(1, 2)))).toEqual(['1.1', '1.2', '2.1']);
  });

  test('a node waits for a partly received previous epoch that expires during the catch-up', () => {
    const node = createNode().receive(a, message(1, 1), message(2, 1, after(1, 2, 1)));
    expect(delivered(node.receive(b, message(1, 2)))).toEqual(['1.1', '1.2', '2.1']);
  });

  test('a skipped previous epoch ages from its last message instead of from the gap', () => {
    const node = createNode().receive(a, message(2, 1, after(1, 2, 1)));
    answerPolls(node, ann(1), 1, 6);
    expect(node.wait(60_000).node.vector()).toEqual([want(ann(2), 2)]);
  });

  test('a deferred message is not delivered if its epoch has been skipped and has expired in the meantime', () => {
    const node = createNode().receive(a, message(2, 1, after(1, 1)));
    const discarded = [{ origin: ann(2), firstId: 2, nextId: 2, publishedAt: 1 }];
    for (const kind of ['offer', 'start'] as const)
      for (const from of [a, b]) node.receive(from, historyPacket(kind, discarded, DEFAULT_CAPABILITIES));
    expect(node.wait(120_000).node.vector()).toEqual([]);
    expect(delivered(node.receive(b, message(1, 1)))).toEqual(['gap 1-1', '1.1']);
  });

  describe('with more waiting messages than the node can defer', () => {
    const names = Array.from({ length: LIMITS.heldEpochs + 1 }, (_, at) => `n${at}`);
    const successorOf = (name: string, ordinal = 1): Rumor => ({
      ...message(ordinal + 1, 1, after(ordinal, 1), name),
      origin: joinOrigin(name, epoch(ordinal + 1)),
    });

    /** Lets ten seconds pass, during which the neighbors resend `rumors` and report that they have no first epochs. */
    function resend(node: NodeHarness, rumors: readonly Rumor[]): void {
      const wants = names.map((name) => want(joinOrigin(name, epoch(1)), 1));
      const answer = { kind: 'pollReply', status: status(wants, LISTED_ORIGINS, DEFAULT_CAPABILITIES) } as const;
      for (let second = 0; second < 10; second++)
        node
          .receive(a, ...rumors, answer)
          .receive(b, answer)
          .wait(1_000);
    }

    test('a node delivers all messages although their retransmissions keep arriving', () => {
      const [node, rumors] = [createNode(), names.map((name) => successorOf(name))];
      for (let round = 0; round < 3; round++) resend(node, rumors);
      expect(delivered(node).filter((text) => names.includes(text))).toHaveLength(names.length);
    });

    test('a message replaces the deferred message that waits for it', () => {
      const node = createNode().receive(a, ...names.map((name) => successorOf(name, 2)));
      resend(node, [successorOf('n7')]);
      expect(delivered(node)).toContain('n7');
    });

    test('a message replaces a deferred message that waits for another deferred message', () => {
      const node = createNode().receive(a, ...names.map((_, at) => successorOf('chain', at + 1)));
      expect(delivered(node.receive(a, message(2, 1, after(1, 1)), message(1, 1)))).toEqual(['1.1', '2.1']);
    });

    test('a message from a validated peer replaces a message from an unvalidated address', () => {
      const node = createNode().receive(peer(9), ...names.map((name) => successorOf(name)));
      expect(delivered(node.receive(a, message(2, 1, after(1, 1)), message(1, 1)))).toEqual(['1.1', '2.1']);
    });
  });

  test('forged epochs that name each other are discarded', () => {
    const node = createNode().receive(a, message(1, 1, after(2, 1)), message(2, 1, after(1, 1)));
    expect(delivered(node.wait(2_000).receive(a, message(1, 1)))).toEqual(['1.1']);
  });

  test.each([
    ['a short epoch', rumor(joinOrigin('Ann', 'abc'), 1, 'x')],
    ['an epoch without a name', rumor(joinOrigin('', epoch(1)), 1, 'x')],
    ['itself as the previous epoch', message(1, 1, after(1, 1))],
    ['a previous epoch but no epoch', rumor('n'.repeat(255), 1, 'x', undefined, message(2, 1, after(1, 1)).cluster)],
    ['a previous epoch without messages', message(2, 1, after(1, 0))],
    ['a long request ID', message(1, 1, { requestId: 'r'.repeat(LIMITS.requestIdLength + 1) })],
  ])('a node drops and counts a rumor with %s', (_, invalid) => {
    expect(dropsOf(createNode().receive(a, invalid))).toEqual(['bad-epoch']);
  });

  test('a node in the course mode enforces the length limit of request IDs', () => {
    const { cluster } = message(1, 1, { requestId: 'r'.repeat(LIMITS.requestIdLength + 1) });
    const node = new CourseHarness({ peers: [a] }).receive(a, rumor('Ann', 1, 'x', undefined, cluster));
    expect(dropsOf(node)).toEqual(['bad-epoch']);
  });

  test('request IDs count toward the size limit of the log', () => {
    const node = createNode({ settings: { maxLogBytes: 250 } });
    for (let id = 1; id <= 5; id++) node.receive(a, message(1, id, { requestId: String(id).repeat(100) }));
    expect(delivered(node)).toEqual(['1.4', '1.5']);
  });

  test('the cluster fields survive encoding', () => {
    const sent = message(2, 1, { ...after(1, 300), requestId: 'é'.repeat(100), requestIndex: 7 });
    expect(decode(encode(sent, 'course'), 'course')).toEqual(sent);
    expect(encodedSize(sent)).toBe(encode(sent, 'course').length);
  });
});

describe('forged packets from an unvalidated address', () => {
  const outsider = peer(9);
  const start = (firstId: number, fields: Partial<HistoryRange> = {}) =>
    historyPacket(
      'start',
      [{ origin: ann(1), firstId, nextId: 20, publishedAt: VIRTUAL_EPOCH_MS, ...fields }],
      DEFAULT_CAPABILITIES,
    );

  test('a forged successor does not mute a running epoch', () => {
    const node = createNode().receive(a, message(1, 1));
    answerPolls(node.receive(outsider, message(2, 1, after(1, LIMITS.maxRumorId))), ann(1), 2, 10);
    expect(delivered(node.receive(a, message(1, 2)))).toEqual(['1.1', '1.2']);
    expect(dropsOf(node)).toEqual(['unsolicited']);
  });

  test('a node does not forward a message that falsely claims that the node has restarted', () => {
    const node = createNode({ name: 'Ann', epoch: epoch(1) }).publish('own');
    node.clear().receive(outsider, message(2, 1, after(1, LIMITS.maxRumorId)));
    expect([delivered(node), dropsOf(node)]).toEqual([['own'], ['bad-epoch']]);
  });

  test('a node neither accepts nor relays a forged successor that describes an unknown epoch as expired', () => {
    const node = createNode().receive(outsider, message(2, 1, after(1, LIMITS.maxRumorId, 1)));
    answerPolls(node, ann(1), 1, 10);
    expect(delivered(node.receive(a, message(1, 1)))).toEqual(['1.1']);
  });

  test('the first message from a validated peer replaces a forged one', () => {
    const node = createNode().receive(outsider, message(2, 1, after(1, 99), 'forged'));
    answerPolls(node.receive(a, message(2, 1, after(1, 2))), ann(1), 1, 6);
    expect(delivered(node)).toEqual(['gap 1-2', '2.1']);
  });

  test('a forged low history start does not keep a node from catching up', () => {
    const node = createNode().receive(a, start(10)).receive(outsider, start(2));
    for (let second = 0; second < 12; second++) node.receive(a, start(10)).receive(outsider, start(2)).wait(1_000);
    expect(delivered(node)).toEqual(['gap 1-9']);
  });

  test('a forged old rumor does not make a node treat an active origin as removed', () => {
    const node = createNode().receive(outsider, message(1, 1_000, { publishedAt: 1 }));
    for (let second = 0; second < 12; second++) node.receive(a, start(10)).wait(1_000);
    expect(delivered(node)).toEqual(['gap 1-9']);
  });

  test('a node drops and counts a history start with a malformed epoch in its origin', () => {
    expect(dropsOf(createNode().receive(a, start(10, { origin: joinOrigin('Ann', 'abc') })))).toEqual(['bad-epoch']);
  });
});

describe('a restarted node', () => {
  const start = (disk: TestLogDisk, ordinal: number) =>
    new StorageHarness(disk, { seed: ordinal, epoch: epoch(ordinal) });

  test('publishes from ID 1 without waiting for its peers', () => {
    const { node } = createNode({ settings: { idRecoveryTimeout: 200 } });
    expect(node.isSettled).toBe(true);
    const { origin, id } = entryAt(node.log, node.publish('x'));
    expect([nodeNameOf(origin), epochOf(origin).length, id]).toEqual(['Me', 16, 1]);
  });

  test('names the last epoch that has messages in its first message only', () => {
    const disk = new TestLogDisk();
    const first = start(disk, 1);
    first.node.publish('one', 'two');
    first.close();
    const second = start(disk, 2);
    second.node.run((node) => node.issueRoute());
    second.close();
    const previousEpochs = start(disk, 3).node.run((node) =>
      ['x', 'y'].map(
        (text) => (node.log.at(node.publish(text)) as { message: MessageRumor }).message.cluster?.previous,
      ),
    );
    expect(previousEpochs).toEqual([after(1, 2).previous, undefined]);
  });

  test('keeps hiding a retry and recognizes further retries', () => {
    const disk = new TestLogDisk();
    const pay = (ordinal: number) => message(ordinal, 1, { requestId: 'r' }, 'pay');
    const first = start(disk, 8);
    first.node.receive(a, pay(1), pay(2));
    first.close();
    expect(delivered(start(disk, 9).node.receive(a, pay(3)))).toEqual(['pay']);
  });
});

test('a retried request is delivered once, but a different payload, batch index or node name is not a retry', () => {
  const request = { requestId: 'r' };
  const fromBob = { ...message(1, 1, request, 'pay'), origin: joinOrigin('Bob', epoch(1)) };
  const node = createNode().receive(a, message(1, 1, request, 'pay'), message(2, 1, request, 'pay'));
  expect([delivered(node), node.node.nextId(ann(2))]).toEqual([['pay'], 2]);
  node.receive(a, message(2, 2, { ...request, requestIndex: 1 }, 'pay'), message(3, 1, request, 'other'), fromBob);
  expect(delivered(node)).toEqual(['pay', 'pay', 'other', 'pay']);
});

test('the route to a node follows its latest epoch', () => {
  const node = createNode()
    .receive(a, message(1, 1), message(1, 2))
    .receive(b, message(2, 1))
    .receive(a, message(1, 3));
  expect(node.node.routes.list()).toEqual([{ destination: 'Ann', nextHop: b, id: 1 }]);
});

test('the route to a node moves to an epoch that keeps publishing with an earlier clock, but not to a backlog', () => {
  for (const isLive of [true, false]) {
    const node = createNode().receive(a, message(1, 1));
    for (let id = 1; id <= 5; id++)
      node
        .wait(2_000)
        .receive(b, message(2, id, { publishedAt: VIRTUAL_EPOCH_MS - 3_600_000 + (isLive ? node.now : id) }));
    expect(node.node.routes.list()).toMatchObject([{ destination: 'Ann', nextHop: isLive ? b : a }]);
  }
});

describe('a node that is waiting for offered messages', () => {
  const BOB = joinOrigin('Bob', epoch(1));
  const SECONDS = 400;

  /** Runs `round` once a second, and checks that the node delivers a new message from Bob each time. */
  function receiveFromBob(node: NodeHarness, round: () => void): void {
    for (let id = 1; id <= SECONDS; id++) {
      const publishedAt = VIRTUAL_EPOCH_MS + id * 1_000;
      node.receive(
        b,
        rumorOrRoute(BOB, id, 'bob', { publishedAt, requestId: '', requestIndex: 0, previous: undefined }),
      );
      expect(node.node.nextId(BOB)).toBe(id + 1);
      round();
    }
  }

  const gapsOf = (node: NodeHarness): string[] => delivered(node).filter((text) => text.startsWith('gap'));
  const history = (kind: 'offer' | 'start', ordinal: number, firstId: number) =>
    historyPacket(
      kind,
      [{ origin: ann(ordinal), firstId, nextId: 9, publishedAt: VIRTUAL_EPOCH_MS - 100 + ordinal }],
      DEFAULT_CAPABILITIES,
    );

  test('does not skip a previous epoch', { tags: ['slow'] }, () => {
    const node = createNode().receive(a, message(2, 1, after(1, 3)));
    receiveFromBob(node, () => answerPolls(node, ann(1), 4, 1));
    expect(gapsOf(node)).toEqual([]);
  });

  test('does not skip to the history start of another neighbor', { tags: ['slow'] }, () => {
    const node = createNode();
    receiveFromBob(node, () =>
      node
        .receive(a, history('start', 1, 5))
        .receive(b, history('offer', 1, 1))
        .wait(1_000),
    );
    expect(gapsOf(node)).toEqual([]);
  });

  test.each([
    ['stops requesting a message that is waiting for its previous epoch', b, 1, false],
    ['keeps requesting a message if the deferred copy is from an unvalidated address', peer(9), 1, true],
    ['keeps requesting the rumors that precede a deferred message', b, 2, true],
  ])('%s', (_, sender, id, isRequested) => {
    const node = createNode();
    node.receive(a, history('offer', 2, 5)).receive(b, history('offer', 2, 1));
    node.receive(sender, message(2, id, after(1, 1))).clear();
    for (let second = 0; second < 20; second++)
      node
        .receive(a, history('start', 2, 5))
        .receive(b, status([], LISTED_ORIGINS, DEFAULT_CAPABILITIES))
        .wait(1_000);
    expect(node.takePackets('history').some(({ to }) => to === b)).toBe(isRequested);
    expect(delivered(node)).toEqual([]);
  });
});

test('a deferred message waits up to a minute for a live neighbor that has not answered the polls', () => {
  const node = createNode().receive(a, message(2, 1, after(1, 1)));
  const deliveredAfter = (seconds: number): string[] => {
    for (let left = seconds; left > 0; left--) answerPolls(node.receive(b, status([], LISTED_ORIGINS)), ann(1), 1, 1);
    return delivered(node);
  };
  expect([55, 20].map(deliveredAfter)).toEqual([[], ['gap 1-1', '2.1']]);
});

test("a restarted node does not accept the replies to its previous epoch's polls as a report", () => {
  const node = createNode({ name: 'Ann', peers: [a] });
  const replyTwice = (origin: string): boolean => {
    const listing = status([want('Ann', 1), want(origin, 1)], LISTED_ORIGINS, DEFAULT_CAPABILITIES);
    node.receive(a, { kind: 'pollReply', status: listing }, { kind: 'pollReply', status: listing });
    return node.node.isMissingEarlierEpochs;
  };
  expect([ann(1), node.node.origin].map(replyTwice)).toEqual([true, false]);
});

test('a restarted node does not poll a peer again while a recent poll is unanswered', () => {
  const node = createNode({ name: 'Ann', peers: [a] }).clear();
  node.run((core) => core.addPeer(a));
  node.run((core) => core.fetchEarlierEpochs());
  expect([49, 1].map((ms) => node.wait(ms).takePackets('poll').length)).toEqual([0, 1]);
});

test('a restarted node fetches its earlier epochs again if a responsive peer has sent none of them for 150 ms', () => {
  const node = createNode({ name: 'Ann', peers: [a] });
  const listing = status(
    [want('Ann', 1), want(node.node.origin, 1), want(ann(1), 2)],
    LISTED_ORIGINS,
    DEFAULT_CAPABILITIES,
  );
  const replyAfter = (ms: number): string[] => {
    node.wait(ms).clear();
    node.receive(a, { kind: 'pollReply', status: listing });
    return node.takePackets('history').map(({ packet }) => packet.history.kind);
  };
  expect([0, 10, 100, 50, 100, 50].map(replyAfter)).toEqual([[], ['query'], [], ['fetch'], [], ['fetch']]);
});
