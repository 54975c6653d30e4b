// Tests a node with a persistent log: write-ahead ordering, full disks and the state after a restart.

import { describe, expect, test } from 'vitest';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import {
  fingerprintPacket,
  historyPacket,
  type Packet,
  privateMessage,
  RouteOutcome,
  routeAck,
  routeRumor,
  rumor,
  searchRequest,
  simple,
  strategyMessage,
  treeStatus,
  want,
} from '../../../src/core/protocol/packet.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import { type DurableLog, MessageLog } from '../../../src/core/rumors/log.js';
import type { LogEntry } from '../../../src/core/rumors/log-entry.js';
import { DurabilityGate } from '../../../src/core/runtime/durability-gate.js';
import { entryAt, textOf } from '../../support/messages.js';
import { FakeDurableLog, privateEntry, rumorEntry } from '../fake-durable-log.js';
import {
  CourseHarness,
  courseVector,
  NodeHarness,
  originOf,
  peer,
  routeRumorFrom,
  rumorFrom,
  rumorsOf,
  vector,
} from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];
const FULL = new PeersterError('DISK_FAILED', 'full');
const open = (storage: FakeDurableLog): NodeHarness => new NodeHarness({ peers: [a, b], storage });

test('a published rumor is sent only after it is durable', () => {
  const log = new FakeDurableLog();
  const node = open(log).publish('mine');
  expect(node.takeSent()).toEqual([]);
  log.sync();
  expect(rumorsOf(node)).toEqual(['Me 1 to 1', 'Me 1 to 2']);
});

test('a received message becomes visible to readers only after it is durable', () => {
  const log = new FakeDurableLog();
  const node = open(log).receive(a, rumorFrom('Ann', 1, 'x'));
  expect(node.log).toEqual([]);
  log.sync();
  expect(node.log).toEqual(['Ann 1 x']);
});

test('a node with a full disk refuses to publish, and accepts rumors from peers only until its write backlog is full', () => {
  const log = new FakeDurableLog();
  const node = open(log).receive(a, rumorFrom('Ann', 1, 'x'));
  log.full = FULL;
  expect(() => node.publish('mine')).toThrow(FULL);
  expect(() => node.run((core) => core.services.sendPrivate('mine', 'Ann'))).toThrow(FULL);
  node.run((core) => core.issueRoute());
  node.receive(a, rumorFrom('Ann', 2, 'y'));
  log.unsavedBytes = 2_000_000;
  const repliesTo = (packet: Packet) =>
    node
      .wait(1_000)
      .clear()
      .receive(a, packet)
      .wait(300)
      .takePackets('tree')
      .filter(({ to }) => to === a);
  expect([repliesTo(rumorFrom('Ann', 3, 'z')), node.nextId('Ann'), node.nextId('Me')]).toEqual([[], 3, 1]);
  expect(repliesTo(rumorFrom('Ann', 2, 'y'))).toMatchObject([{ packet: { entries: [{ nextId: 3 }] } }]);
});

test('a private message is sent only after it is durable', () => {
  const log = new FakeDurableLog();
  const node = open(log)
    .receive(a, rumorFrom('Ann', 1, 'x'))
    .clear();
  const position = node.run((core) => core.services.sendPrivate('hello', 'Ann'));
  expect(position).toBe(1);
  expect(node.takePackets('private')).toEqual([]);
  log.sync();
  expect(node.takePackets('private')).toHaveLength(1);
});

test('a private message is acknowledged only after it is durable, even if another copy arrives', () => {
  const log = new FakeDurableLog();
  const copy = (ackId: number) => ({ ...privateMessage('Ann', 7, 'hi', 'Me', 5), route: { ackId, path: 0 } });
  const node = open(log).receive(a, copy(1)).receive(a, copy(2));
  expect(node.takePackets('routeAck')).toEqual([]);
  log.sync();
  expect(node.takePackets('routeAck')).toEqual([{ packet: routeAck(1, RouteOutcome.delivered), to: a }]);
});

test('a restarted node continues its log positions, and publishes from ID 1 in a new epoch', () => {
  const log = new FakeDurableLog();
  open(log)
    .publish('one')
    .receive(a, rumorFrom('Ann', 1, 'x'), routeRumorFrom('Ann', 2), rumorFrom('Ann', 3, 'y'));
  const storage = log.restart();
  const node = new NodeHarness({ peers: [a, b], storage, epoch: '2'.repeat(16) }).publish('two');
  storage.sync();
  expect(node.log).toEqual(['Me 1 one', 'Ann 1 x', 'Ann 3 y', 'Me 1 two']);
  expect(node.node.vector()).toEqual([...vector('Me', 2, 'Ann', 4).want, want(node.node.origin, 2)]);
});

test('a restarted node restores its routes and treats its restored peers as validated', () => {
  const origins = [{ name: originOf('Bob'), nextId: 4, nextHop: b }];
  const { node } = new NodeHarness({
    arePeersUnknown: true,
    storage: new FakeDurableLog({ entries: [rumorEntry(originOf('Ann'), 1, 'x', a)], origins, peers: [a, b] }),
  });
  expect(node.listPeers().map(({ peer: each, configured }) => [each, configured])).toEqual([
    [a, false],
    [b, false],
  ]);
  expect(node.peers.isUnvalidated(a)).toBe(false);
  expect(node.routes.list().map(({ destination, nextHop }) => [destination, nextHop])).toEqual([
    ['Ann', a],
    ['Bob', b],
  ]);
});

test('a restarted node does not request messages that were evicted from disk', () => {
  const node = open(new FakeDurableLog({ start: 7, nextIds: new Map([[originOf('Ann'), 5]]) }));
  node.receive(a, vector('Ann', 5));
  expect(node.nextId('Ann')).toBe(5);
  expect(node.node.log.oldest).toBe(7);
});

describe('the rumor IDs of a restarted node in the course mode', () => {
  const open = (storage: FakeDurableLog, settings = {}): NodeHarness =>
    new CourseHarness({ peers: [a, b], settings: { coin: 0, ...settings }, storage });

  test('a restarted node continues its log positions and rumor IDs where it left off', () => {
    const log = new FakeDurableLog();
    open(log)
      .publish('one')
      .receive(a, rumor('Ann', 1, 'x'), routeRumor('Ann', 2), rumor('Ann', 3, 'y'));
    const next = log.restart();
    const node = open(next).publish('two');
    next.sync();
    expect(node.log).toEqual(['Me 1 one', 'Ann 1 x', 'Ann 3 y', 'Me 2 two']);
    expect(node.node.vector().map(({ identifier, nextId }) => `${identifier} ${nextId}`)).toEqual(['Me 3', 'Ann 4']);
  });

  test('the ID of a published route rumor is not reused after a restart', () => {
    const log = new FakeDurableLog();
    open(log, { routeRumorInterval: 1_000 });
    expect(log.lines).toEqual(['Me 1']);
    const next = new FakeDurableLog({ origins: [{ name: 'Me', nextId: 2, nextHop: undefined }] });
    expect(open(next).publish('text').node.nextId('Me')).toBe(3);
  });

  test('a restarted node waits for a Status packet and then continues from the highest rumor ID that its peers have seen', () => {
    const log = new FakeDurableLog({ entries: [rumorEntry('Me', 1, 'old')] });
    const node = open(log, { idRecoveryTimeout: 200 });
    expect(node.node.isSettled).toBe(false);
    node
      .receive(a, courseVector('Me', 4), rumor('Me', 2, 'lost'), rumor('Me', 3, 'too'))
      .receive(a, courseVector('Me', 4))
      .publish('new');
    log.sync();
    expect(node.log).toEqual(['Me 1 old', 'Me 2 lost', 'Me 3 too', 'Me 4 new']);
  });

  describe('a node whose log is missing some of its own published messages', () => {
    const log = () => new FakeDurableLog({ entries: [rumorEntry('Me', 1, 'old')], nextOwnId: 4 });

    test('a node without peers immediately skips the IDs that are missing from its log', () => {
      const node = new CourseHarness({ storage: log() }).publish('new');
      expect(node.node.vector()).toMatchObject([{ identifier: 'Me', nextId: 5 }]);
      expect(entryAt(node.node.log, 1)).toMatchObject({ id: 4, text: 'new' });
    });

    test('a node waits for its peers to send the messages that are missing from its log', () => {
      const storage = log();
      const node = open(storage, { idRecoveryTimeout: 200 });
      node.wait(1_000).receive(a, courseVector('Me', 4), rumor('Me', 2, 'lost'), rumor('Me', 3, 'too'));
      node.wait(200).publish('new');
      storage.sync();
      expect(node.log).toEqual(['Me 1 old', 'Me 2 lost', 'Me 3 too', 'Me 4 new']);
    });

    test('a node waits at most 5 s for its peers to return the messages that are missing from its log', () => {
      const node = open(log(), { idRecoveryTimeout: 200 }).receive(a, courseVector('Me', 2)).wait(4_900);
      expect(node.node.isSettled).toBe(false);
      node.wait(100).publish('new');
      expect(entryAt(node.node.log, 1)).toMatchObject({ id: 4, text: 'new' });
    });
  });

  test('a node that may have lost data waits 5 s for its peers before it assigns rumor IDs', () => {
    const node = open(new FakeDurableLog({ mayHaveLostData: true }), { idRecoveryTimeout: 200 }).wait(4_900);
    expect([node.node.isSettled, node.wait(100).node.isSettled]).toEqual([false, true]);
  });

  test('a node that may have lost data also waits 5 s for a first peer that is added later', () => {
    const storage = new FakeDurableLog({ mayHaveLostData: true });
    const node = new CourseHarness({ storage, settings: { idRecoveryTimeout: 200 } }).wait(10_000);
    node.run((core) => core.addPeer(a));
    expect([4_900, 100].map((ms) => node.wait(ms).node.isSettled)).toEqual([false, true]);
  });

  test("a node notifies its persistent log when a received rumor collides with one of the node's own rumor IDs", () => {
    const log = new FakeDurableLog({ entries: [rumorEntry('Me', 1, 'mine')] });
    open(log).receive(a, rumor('Me', 1, 'other'));
    expect(log.conflicts).toBe(1);
  });
});

describe('restored logs', () => {
  const entry = (id: number, text = `text ${id}`) => rumorEntry(originOf('Ann'), id, text, a);
  const open = (...entries: readonly LogEntry[]) =>
    new NodeHarness({ peers: [a], storage: new FakeDurableLog({ entries }) });

  /** Returns the rumors that the node sends to a peer whose next ID for Ann is `nextId`. */
  const sentTo = (node: NodeHarness, nextId: number) =>
    node
      .wait(1_000)
      .meet(b)
      .clear()
      .fetch(b, vector('Ann', nextId))
      .map((sent) => `${sent.id} ${textOf(sent)}`);

  test('a node serves both the messages restored from disk and newly received messages', () => {
    const node = open(entry(1), entry(2)).receive(a, rumorFrom('Ann', 3, 'new'));
    expect(sentTo(node, 1)).toEqual(['1 text 1', '2 text 2', '3 new']);
    expect(sentTo(open(entry(1), entry(2)), 2)).toEqual(['2 text 2']);
  });

  test('a message can replace a route rumor with the same ID that was stored before a restart', () => {
    const node = open(entry(1), { ...entry(4), routeCount: 2 }).receive(a, rumorFrom('Ann', 2, 'late'));
    expect(entryAt(node.node.log, 2)).toMatchObject({ id: 2, text: 'late' });
    expect(sentTo(node, 1)).toEqual(['1 text 1', '2 late', '3 ', '4 text 4']);
  });

  test('messages restored from disk are served in ID order even if they were logged out of order', () => {
    const node = open(entry(1), { ...entry(4), routeCount: 2 }, entry(2));
    expect(sentTo(node, 1)).toEqual(['1 text 1', '2 text 2', '3 ', '4 text 4']);
  });

  test('a node reports a collision if a rumor has the ID of a restored message but a different payload', () => {
    const node = open(entry(1), entry(2)).receive(b, rumorFrom('Ann', 1, 'text 1'), rumorFrom('Ann', 2, 'other'));
    expect(node.takeEvents('collision')).toMatchObject([{ rumor: { id: 2, content: { payload: 'other' } } }]);
  });

  test('a log with a disk keeps entries beyond its memory limits until the storage deletes them', () => {
    const log = new MessageLog(3, 1_000);
    const durable = new FakeDurableLog({
      start: 10,
      entries: [entry(1), privateEntry('Ann', 'to Bob'), entry(3), entry(4)],
    });
    log.attach(durable, durable.restored.tail);
    for (let id = 5; id <= 8; id++) {
      durable.sync();
      log.append(entry(id));
    }
    expect([log.oldest, entryAt(log, 11).text, log.seek(10, { kind: 'private' })]).toEqual([10, 'to Bob', 11]);
    durable.segments.deleteBelow(15);
    expect([log.oldest, log.next, entryAt(log, 15).id, log.bytes]).toEqual([15, 18, 6, 18]);
    expect(() => log.at(14)).toThrow('the oldest available offset is 16');
  });

  test('a node starts after the messages that retention has deleted since the log was opened', () => {
    const storage = new FakeDurableLog({ entries: [entry(1), entry(2)] });
    storage.segments.deleteBelow(2);
    const node = new NodeHarness({ peers: [a], storage }).receive(a, rumorFrom('Ann', 3, 'new'));
    expect([node.node.log.oldest, node.node['parts'].rumors.find(originOf('Ann'))?.firstRetainedId]).toEqual([2, 3]);
    expect([sentTo(node, 1), sentTo(node, 3)]).toEqual([[], ['3 new']]);
  });

  test('a node does not serve restored messages after they are evicted', () => {
    const long = 'x'.repeat(60_000);
    const storage = new FakeDurableLog({ entries: [entry(1), entry(2, long)] });
    const node = new NodeHarness({ peers: [a], memory: 8_000_000, storage });
    for (let id = 3; id <= 18; id++) node.receive(a, rumorFrom('Ann', id, long));
    storage.segments.deleteBelow(2);
    expect(node.node.log.oldest).toBe(2);
    expect(sentTo(node, 1)).toEqual([]);
    expect(sentTo(node, 18)).toEqual([`18 ${long}`]);
  });
});

describe('DurabilityGate', () => {
  const treeOf = (origin: string): Packet => treeStatus([{ origin, nextId: 2, age: 0, isWanted: true, hops: 1 }]);

  /** Packets that reveal, or may reveal, an ID or a message of the node "Me". */
  const OWN: readonly Packet[] = [
    rumor('Me', 1, 'x'),
    simple('Me', '10.0.0.1:5000', 'x'),
    courseVector('Ann', 2, 'Me', 2),
    fingerprintPacket({ salt: 1, ranges: [] }, 0),
    treeOf('Me'),
    strategyMessage(7, new Uint8Array(0)),
  ];
  const OTHERS: readonly Packet[] = [
    rumor('Ann', 1, 'x'),
    privateMessage('Ann', 0, 'x', 'Bob', 10),
    simple('Ann', '10.0.0.1:5000', 'x'),
    courseVector('Ann', 2),
    treeOf('Ann'),
    searchRequest('Me', 2, ['x']),
  ];

  const ENTRY = rumorEntry('Me', 1, 'x');

  test("DurabilityGate delays a packet until the log is synced only if the packet reveals the node's own rumor IDs or messages", () => {
    const log = new FakeDurableLog();
    const { gate, sent } = openGate(log);
    log.append(ENTRY);
    gate.onAppended(ENTRY);
    for (const packet of [...OWN, ...OTHERS]) gate.send(packet, peer(1));
    expect(sent).toEqual(OTHERS);
    log.sync();
    expect(sent).toEqual([...OTHERS, ...OWN]);
  });

  test('while the disk is full, Status packets omit unsynced rumor IDs and other packets that would reveal them are dropped', () => {
    const log = new FakeDurableLog();
    const { gate, sent } = openGate(log);
    log.append(rumorEntry('Me', 4, 'x'));
    gate.onAppended(rumorEntry('Me', 4, 'x'));
    log.full = FULL;
    for (const packet of [...OWN, rumor('Me', 4, 'x'), courseVector('Ann', 2, 'Me', 5)]) gate.send(packet, peer(1));
    expect(sent).toEqual([rumor('Me', 1, 'x'), courseVector('Ann', 2, 'Me', 2), courseVector('Ann', 2, 'Me', 4)]);
    log.sync();
    expect(sent).toHaveLength(3);
  });

  test('offers the synced history without waiting for the disk', () => {
    const offer = (nextId: number): Packet =>
      historyPacket('offer', [{ origin: 'Me', firstId: 2, nextId, publishedAt: undefined }], 0);
    const log = new FakeDurableLog();
    const { gate, sent } = openGate(log);
    log.append(rumorEntry('Me', 4, 'x'));
    gate.onAppended(rumorEntry('Me', 4, 'x'));
    gate.send(offer(5), peer(1));
    expect(sent).toEqual([offer(4)]);
  });

  test('DurabilityGate delays a packet only until the messages logged before that packet are synced', () => {
    const saves: (() => void)[] = [];
    const log = {
      persistedEnd: 0,
      isStalled: false,
      unsavedBytes: 0,
      segments: new FakeDurableLog().segments,
      append() {},
      whenPersisted: (act: () => void) => void saves.push(act),
      onConflict() {},
    };
    const { gate, sent } = openGate(log);
    const [first, second, third] = [1, 2, 3].map((id) => rumor('Me', id, 'x')) as [Packet, Packet, Packet];
    for (const packet of [first, second]) {
      gate.onAppended(ENTRY);
      gate.send(packet, peer(1));
    }
    saves[0]?.();
    expect(sent).toEqual([first]);
    gate.send(third, peer(1));
    expect(sent).toEqual([first]);
    saves[1]?.();
    expect(sent).toEqual([first, second, third]);
  });

  function openGate(log: DurableLog): { readonly gate: DurabilityGate; readonly sent: readonly Packet[] } {
    const sent: Packet[] = [];
    const outbox = { send: (packet: Packet) => void sent.push(packet), sizeOf: () => 0, wants: () => false, emit() {} };
    return { gate: new DurabilityGate('Me', outbox, log), sent };
  }
});

test('a node persists the route to an origin once all messages of that origin have been evicted', () => {
  const nextHop = peer(1);
  const storage = new FakeDurableLog();
  const node = new NodeHarness({ peers: [nextHop], storage });
  node.receive(nextHop, rumorFrom('Quiet', 1, 'one'));
  storage.sync();
  expect(node.node.rumors.listOriginsBeyondLog()).toEqual([]);
  node.receive(nextHop, rumorFrom('Busy', 1, 'two'));
  storage.segments.deleteBelow(1);
  expect(node.node.rumors.listOriginsBeyondLog()).toEqual([
    { name: originOf('Quiet'), nextId: 2, nextHop, routes: [], publishedAt: VIRTUAL_EPOCH_MS },
  ]);
});
