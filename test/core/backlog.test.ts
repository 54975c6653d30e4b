// Tests the record of the neighbors' progress, and the backpressure and retention that depend on it.

import { describe, expect, test } from 'vitest';
import { ALL_ORIGINS, STANDARD_CAPABILITIES, status, want } from '../../src/core/protocol/packet.js';
import { rumorOrRoute } from '../support/messages.js';
import { NodeHarness, type NodeHarnessOptions, peer, rumorsOf, vector } from './node-harness.js';

const [a, b] = [peer(1), peer(2)];

function texts(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `message ${index + 1}`);
}

/** Returns a node with a log of 20 entries whose two neighbors are reachable course nodes. */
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

  test('counts messages again after a neighbor has lost them, but not after a reordered Status', () => {
    const harness = open().publish(...texts(4));
    expect(harness.receive(a, vector('Me', 5), vector('Me', 3)).node.backlogCount).toBe(0);
    expect(harness.receive(a, vector()).node.backlogCount).toBe(4);
  });

  test('does not apply a report to messages that are published later', () => {
    const harness = open().publish('first');
    harness.run((node) => node.progress.record(a, 'Me', 100));
    expect(harness.publish('second').node.backlogCount).toBe(1);
  });

  test('polls only while a watch is open, and then tracks the origins of other nodes', () => {
    const report = (nextId: number) => status([want('Ann', nextId)], ALL_ORIGINS, STANDARD_CAPABILITIES);
    const harness = new NodeHarness({ peers: [a], settings: { extensions: 1 } });
    const { progress } = harness.node;
    harness.receive(a, report(1), rumorOrRoute('Ann', 1, 'x'), rumorOrRoute('Ann', 2, 'y'));
    expect(harness.wait(500).takePackets('poll')).toEqual([]);
    const watch = harness.run(() => progress.watch('all'));
    expect(harness.wait(1).takePackets('poll')).toMatchObject([
      { to: a, packet: { status: { want: [want('Ann', 3)] } } },
    ]);
    harness.receive(a, report(2));
    expect([progress.countBacklog('all'), progress.countBacklog('own')]).toEqual([1, 0]);
    watch.cancel();
    expect(harness.wait(500).takePackets('poll')).toEqual([]);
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

  test('keeps an own message that the traffic of other origins pushes out of the log', () => {
    const harness = open().publish('mine');
    harness.receive(a, ...texts(50).map((text, at) => rumorOrRoute('Ann', at + 1, text))).wait(2_000);
    expect(harness.log).toHaveLength(20);
    const sent = harness.clear().receive(b, vector('Ann', 51)).takeRumors();
    expect(sent.filter(({ to }) => to === b)).toMatchObject([
      { rumor: { origin: 'Me', content: { payload: 'mine' } } },
    ]);
  });

  test('evicts own messages once a neighbor has them', () => {
    const harness = open().publish(...texts(30));
    harness.receive(a, vector('Me', 31)).publish('last').wait(2_000).clear();
    expect(rumorsOf(harness.receive(b, vector()))).toEqual([]);
  });

  test('does not stop a node whose neighbors have become unreachable', () => {
    const harness = open().publish(...texts(5));
    harness.run((node) => node.progress.watch('own'));
    expect(harness.wait(9_000).node.hasFullBacklog).toBe(true);
    expect(harness.wait(2_000).node.hasFullBacklog).toBe(false);
    expect(harness.publish(...texts(30)).node.backlogCount).toBe(20);
  });

  test('does not wait for a course node that is missing discarded messages', () => {
    const harness = new NodeHarness({ settings: { maxLogEntries: 20 } }).publish(...texts(30));
    expect(harness.receive(a, vector()).node.progress.hasReachableNeighbor).toBe(true);
    expect(harness.node.hasFullBacklog).toBe(false);
  });
});
