// Tests confirmations and replica counts (X26 to X28 in docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { rangeDigest } from '../../../src/core/delivery/progress-reporter.js';
import type { Peers } from '../../../src/core/peers/peers.js';
import { createContent } from '../../../src/core/protocol/content.js';
import { PeersterError } from '../../../src/core/protocol/errors.js';
import { Capability, type MessageRange, type Packet } from '../../../src/core/protocol/packet.js';
import type { RumorStore } from '../../../src/core/rumors/rumor-store.js';
import { rumorOrRoute } from '../../support/messages.js';
import { FakeDurableLog, rumorEntry } from '../fake-durable-log.js';
import {
  CourseHarness,
  courseVector,
  DEFAULT_CAPABILITIES,
  dropsOf,
  NodeHarness,
  originOf,
  peer,
  vector,
} from '../node-harness.js';

const [a, b, c] = [peer(1), peer(2), peer(3)];
const range: MessageRange = {
  origin: originOf('Ann'),
  firstId: 1,
  lastId: 3,
  digest: rangeDigest(createContent('x'), createContent('z')),
};

function query(saved = [range]): Packet {
  const progress = { origins: [{ origin: originOf('Ann'), nextId: 0, saved, discarded: [] }], replica: '' };
  return { kind: 'checkpoint', number: 1, entries: [], progress };
}

function report(replica: string, saved = [range], number = 1): Packet {
  const progress = { origins: [{ origin: originOf('Ann'), nextId: 4, saved, discarded: [] }], replica };
  return { kind: 'checkpointReport', number, entries: [], progress };
}

describe('ProgressReporter', () => {
  const open = (storage?: FakeDurableLog) => new NodeHarness({ peers: [a], ...(storage && { storage }) });
  const messages = (...texts: string[]) => texts.map((text, at) => rumorOrRoute(originOf('Ann'), at + 1, text));
  const confirmationsOf = (node: NodeHarness) =>
    node
      .takePackets('checkpointReport')
      .map(({ packet: { progress } }) => ({ ranges: progress?.origins[0]?.saved, replica: progress?.replica }))
      .filter(({ ranges }) => ranges?.length !== 0);

  test('a node without a disk confirms the messages that it has in memory', () => {
    const node = open().receive(a, ...messages('x', 'y', 'z'), query());
    expect(confirmationsOf(node)).toEqual([{ ranges: [range], replica: 'Me' }]);
  });

  test('a node confirms messages only after they are durable', () => {
    const log = new FakeDurableLog();
    const node = open(log).receive(a, ...messages('x', 'y', 'z'), query());
    expect(confirmationsOf(node)).toEqual([]);
    log.sync();
    expect(confirmationsOf(node)).toHaveLength(1);
  });

  test('a node with a full disk confirms nothing until it has written the messages', () => {
    const log = new FakeDurableLog();
    log.full = new PeersterError('DISK_FAILED', 'full');
    const node = open(log).receive(a, ...messages('x', 'y', 'z'), query());
    expect(node.takePackets('checkpointReport')).toMatchObject([{ packet: report('Me', []) }]);
    log.full = undefined;
    log.sync();
    expect(confirmationsOf(node.receive(a, query()))).toHaveLength(1);
  });

  test.each([
    ['too few messages', messages('x', 'y')],
    ['another message under the same ID', messages('old', 'y', 'z')],
    ['a route rumor in place of a message', messages('x', 'y', '')],
  ])('a node that has %s does not confirm', (_, rumors) => {
    expect(confirmationsOf(open().receive(a, ...rumors, query()))).toEqual([]);
  });

  test.each([
    ['skipped', { nextIds: new Map([[originOf('Ann'), 3]]), entries: [rumorEntry(originOf('Ann'), 3, 'z', a)] }],
  ])('a node that has %s part of a batch does not confirm it', (_, state) => {
    const node = open(new FakeDurableLog(state)).receive(a, query());
    expect([node.nextId('Ann'), confirmationsOf(node)]).toEqual([4, []]);
  });

  test('a node does not confirm a batch with a damaged record', () => {
    const node = open().receive(a, ...messages('x', 'y', 'z'));
    node.node.rumors.setDamaged(originOf('Ann'), 2, true);
    expect(confirmationsOf(node.receive(a, query()))).toEqual([]);
  });

  test.each([
    ['has not received yet', messages('x', 'y'), undefined, []],
    ['is repairing', messages('x', 'y', 'z'), 'damaged', []],
    ['has skipped', messages('x', 'y', 'z'), 'skipped', [range]],
    ['has with another payload', messages('old', 'y', 'z'), undefined, [range]],
  ] as const)('a node reports whether it can ever confirm a message that it %s', (_, rumors, hole, discarded) => {
    const node = open().receive(a, ...rumors);
    (node.node.rumors as RumorStore).find(originOf('Ann'))?.setHole({ from: 2, to: 3 }, hole);
    const [answer] = node.receive(a, query()).takePackets('checkpointReport');
    expect(answer?.packet.progress?.origins).toMatchObject([{ saved: [], discarded }]);
  });

  test('a node drops malformed confirmations', () => {
    const node = open().receive(
      a,
      report(''),
      query([{ ...range, firstId: 4 }]),
      query(Array.from({ length: 257 }, () => range)),
    );
    expect(dropsOf(node)).toEqual(['malformed', 'malformed', 'malformed']);
  });
});

describe('ReplicaTracker', () => {
  function open() {
    const node = new NodeHarness({ name: 'Ann', peers: [a, b] });
    return { node, replicas: node.publish('x', 'y', 'z').run((core) => core.progress.requestReplicas(range)) };
  }

  /** Returns a node whose only neighbor has acknowledged the messages. */
  function openAcknowledged() {
    const node = new NodeHarness({ name: 'Ann', peers: [a] }).publish('x', 'y', 'z');
    node.receive(a, vector('Ann', 4)).clear();
    const request = () => node.run((core) => core.progress.requestReplicas({ ...range }));
    return { node, request };
  }

  test("a Peerster neighbor's acknowledgment does not count, and its confirmation costs one query", () => {
    const { node, request } = openAcknowledged();
    const replicas = request();
    node.receive(a, vector('Ann', 4));
    expect(replicas.count()).toBe(0);
    expect(node.receive(a, report('Bob')).wait(250).takeSent()).toEqual([{ to: a, packet: query() }]);
    expect(replicas.count()).toBe(1);
  });

  test('calls that start while a query is outstanding share the next query', () => {
    const { node, request } = openAcknowledged();
    const calls = Array.from({ length: 50 }, request);
    expect(node.wait(50).takePackets('checkpoint')).toHaveLength(1);
    const [next, ...others] = node.receive(a, report('Bob', [])).takePackets('checkpoint');
    expect([next?.packet.progress?.origins[0]?.saved.length, others]).toEqual([50, []]);
    node.receive(a, report('Bob', [range], 2));
    expect(calls.every((call) => call.count() === 1)).toBe(true);
  });

  test.each([false, true])('queries back off while they bring no progress (answered: %s)', (isAnswered) => {
    const { node, request } = openAcknowledged();
    request();
    const sentAt: number[] = [];
    for (let time = 0; time < 3_000; time += 100, node.wait(100))
      for (const { packet } of node.takePackets('checkpoint')) {
        sentAt.push(time);
        if (isAnswered) node.receive(a, report('Bob', [], packet.number));
      }
    expect(sentAt).toEqual([0, 100, 300, 700, 1_500, 2_500]);
  });

  test('an answer that shows the messages as received but not saved does not prompt another query', () => {
    const node = new NodeHarness({ name: 'Ann', peers: [a] }).publish('x', 'y', 'z');
    node.run((core) => core.progress.requestReplicas(range));
    node.wait(10).clear().receive(a, report('Bob', []));
    expect(node.wait(10).takePackets('checkpoint')).toEqual([]);
  });

  test('a repeated query to a neighbor with gaps does not resend the acknowledged message', () => {
    const { node, request } = openAcknowledged();
    const acknowledgment = { ...vector('Ann', 4), capabilities: DEFAULT_CAPABILITIES | Capability.gaps };
    node.receive(a, acknowledgment);
    request();
    node.receive(a, acknowledgment).clear();
    expect(node.wait(150).takeSent()).toMatchObject([{ packet: { kind: 'checkpoint' } }]);
  });

  test('a confirmation is renewed before it expires while the call waits', () => {
    const { node, request } = openAcknowledged();
    const replicas = request();
    for (let time = 0; time < 3_000; time += 100) {
      for (const { packet } of node.takePackets('checkpoint')) node.receive(a, report('Bob', [range], packet.number));
      node.wait(100);
      expect(replicas.count()).toBe(1);
    }
  });

  test('confirmations count once per name, and never for the own name or for other messages', () => {
    const { node, replicas } = open();
    node.receive(a, report('Bob')).receive(b, report('Bob'));
    node.meet(c).receive(c, report('Ann'), report('Cat', [{ ...range, digest: 1 }]));
    expect(replicas.count()).toBe(1);
    node.receive(c, report('Cat'));
    expect(replicas.count()).toBe(2);
  });

  test('a neighbor stops counting when it restarts without the messages or stops renewing its confirmation', () => {
    const { node, replicas } = open();
    node.receive(a, report('Bob')).receive(b, report('Cat'));
    node.receive(a, vector());
    expect(replicas.count()).toBe(1);
    node.wait(1_001);
    expect(replicas.count()).toBe(0);
  });

  test('a wait is futile only if the neighbors that have not discarded the messages are too few', () => {
    const { node, replicas } = open();
    const progress = {
      origins: [{ origin: originOf('Ann'), nextId: 4, saved: [], discarded: [range] }],
      replica: 'Bob',
    };
    node.receive(a, report('Bob'), { kind: 'checkpointReport', number: 2, entries: [], progress });
    expect([replicas.count(), replicas.isFutile(1), replicas.isFutile(2)]).toEqual([0, false, true]);
    node.receive(a, report('Bob'));
    expect(replicas.isFutile(2)).toBe(false);
  });

  test('a new handshake clears what the neighbor has received and saved', () => {
    const { node, request } = openAcknowledged();
    const replicas = request();
    node.receive(a, report('Bob'));
    expect([replicas.count(), node.node.backlogCount]).toEqual([1, 0]);
    node.run(({ peers }) => (peers as Peers).addMemberLink(a, 'Bob', DEFAULT_CAPABILITIES));
    expect([replicas.count(), node.node.backlogCount]).toEqual([0, 3]);
  });

  test('course nodes count once per port and are never asked for confirmations', () => {
    const node = new CourseHarness({ name: 'Ann', peers: [a, b], settings: { extensions: true } }).publish(
      'x',
      'y',
      'z',
    );
    const replicas = node.run((core) => core.progress.requestReplicas({ ...range, origin: 'Ann' }));
    for (const from of [a, { host: '10.0.0.2', port: a.port }, b]) node.receive(from, courseVector('Ann', 4));
    expect(replicas.count()).toBe(2);
    expect(node.wait(500).takePackets('checkpoint')).toEqual([]);
  });
});
