// Simulates best-effort messages in whole networks (M9 to M11 in docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES, defaultStrategy } from '../../src/core/dissemination/built-in-strategies.js';
import type { DropReason } from '../../src/core/protocol/events.js';
import { COURSE_MODE, clusterMode, PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import { Random } from '../../src/core/protocol/random.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import { ActiveFaults } from '../../src/testbed/scenario/faults/active-faults.js';
import type { LinkFault } from '../../src/testbed/scenario/faults/fault.js';
import { auditor } from '../support/auditor.js';
import { linksBetween } from '../support/graphs.js';

type Link = readonly [number, number];

const line = (nodes: number): Link[] => Array.from({ length: nodes - 1 }, (_, at) => [at, at + 1]);

/** A network whose datagrams take 5 ms, and the best-effort messages that its nodes have received and dropped. */
class TestNetwork {
  readonly engine: EmulatedEngine;
  readonly faults: ActiveFaults;
  readonly received: { readonly text: string; readonly at: number }[] = [];
  readonly drops: DropReason[] = [];
  discoveryCount = 0;

  constructor(links: readonly Link[], { mode = PLAIN_MODE, encrypted = false } = {}) {
    const names = Array.from({ length: Math.max(...links.flat()) + 1 }, (_, index) => `n${index}`);
    this.faults = new ActiveFaults(new Random(1), names, [
      { on: { links: 'all' }, fault: { kind: 'delay', distribution: 'uniform', min: 5, max: 5 } },
    ]);
    this.engine = EmulatedEngine.open({
      mode,
      strategy: BUILT_IN_STRATEGIES[defaultStrategy(mode)],
      seed: 1,
      settings: DEFAULT_SETTINGS,
      nodes: names.map((name) => ({ name })),
      links: linksBetween(names.length, links.flat()),
      behavior: this.faults,
      auditor,
      ...(mode.kind === 'cluster' && { encrypted, membership: { seedNodes: [] } }),
    });
    this.engine.observe({
      wants: (kind) => kind === 'private' || kind === 'dropped' || kind === 'route-repair',
      onEvent: (at, _node, event) => {
        if (event.kind === 'private' && event.message.bestEffort) this.received.push({ text: event.message.text, at });
        if (event.kind === 'dropped' && event.message !== undefined) this.drops.push(event.reason);
        if (event.kind === 'route-repair' && event.step.startsWith('no-')) this.discoveryCount++;
      },
    });
    this.run(5_000);
  }

  run(ms: number): void {
    this.engine.runUntil(() => false, ms);
  }

  /** Sends messages from n0, whose texts start with the time of sending. */
  send(to: string, count: number, intervalMs: number, bytes = 0): void {
    for (let sent = 0; sent < count; sent++) {
      const text = `${this.engine.now} ${sent}`.padEnd(bytes);
      this.engine.act(0, ({ services }) => services.sendBestEffort(text, to));
      if (intervalMs > 0) this.run(intervalMs);
    }
  }

  /** Establishes the route from n0 to a node, and forgets what has happened so far. */
  warmUp(to: string): this {
    this.send(to, 3, 1_000);
    this.received.length = this.drops.length = this.discoveryCount = 0;
    return this;
  }

  addFault(fault: LinkFault['fault']): void {
    this.faults.add({ id: 'fault', on: { links: 'all' }, fault });
  }
}

describe.each([
  ['between plain nodes', PLAIN_MODE],
  ['in the course mode', COURSE_MODE],
  ['in a cluster', clusterMode('default')],
])('best-effort messages %s', { tags: ['slow'] }, (_, mode) => {
  test('cross a relay in a burst, and enter no log', () => {
    const network = new TestNetwork(line(3), { mode }).warmUp('n2');
    network.run(10_000);
    network.send('n2', 50, 0);
    network.run(200);
    expect(network.received).toHaveLength(50);
    expect([0, 1, 2].map((node) => network.engine.node(node).log.next)).toEqual([0, 0, 0]);
  });

  test('are not retransmitted after packet loss', () => {
    const network = new TestNetwork(line(3), { mode }).warmUp('n2');
    network.addFault({ kind: 'loss', probability: 0.1 });
    network.send('n2', 300, 10);
    network.run(3_000);
    expect(new Set(network.received.map(({ text }) => text)).size).toBe(network.received.length);
    expect(network.received.length).toBeGreaterThan(200);
    expect(network.received.length).toBeLessThan(270);
  });

  test('are deduplicated neither by a relay nor by the destination', () => {
    const network = new TestNetwork(line(3), { mode }).warmUp('n2');
    network.addFault({ kind: 'duplication', probability: 1 });
    network.send('n2', 20, 100);
    expect(network.received).toHaveLength(4 * 20);
  });

  test('are dropped after one round in a routing loop, so that their copies do not keep multiplying', () => {
    const loop: Link[] = [...line(4), [3, 1]];
    const network = new TestNetwork(loop, { mode }).warmUp('n3');
    for (const [from, to] of loop) {
      const { neighbors, routes } = network.engine.node(from);
      for (const peer of neighbors) if (peer.port === to) routes.learnReturnRoute('absent', peer);
    }
    network.addFault({ kind: 'duplication', probability: 1 });
    network.send('absent', 1, 200);
    expect(network.drops).toEqual(new Array(2 ** loop.length).fill('loop'));
  });

  test('pass promptly after an outage that has filled the window, and are not held across the outage', () => {
    const network = new TestNetwork(line(2), { mode }).warmUp('n1');
    network.addFault({ kind: 'loss', probability: 1 });
    network.send('n1', 150, 10, 1_000);
    network.faults.remove('fault');
    const healedAt = network.engine.now;
    network.send('n1', 50, 10, 1_000);
    expect(network.received[0]?.at).toBeLessThan(healedAt + 150);
    expect(Math.max(...network.received.map(({ text, at }) => at - Number.parseFloat(text)))).toBeLessThan(300);
    expect(new Set(network.drops)).toEqual(new Set(['busy']));
  });

  test('do not starve an ordinary private message, and each is either delivered or counted', () => {
    const network = new TestNetwork(line(2), { mode }).warmUp('n1');
    network.send('n1', 1_000, 0, 1_000);
    network.engine.act(0, ({ services }) => services.sendPrivate('reliable', 'n1'));
    network.run(50);
    expect(network.engine.node(1).log.next).toBe(1);
    network.run(1_000);
    expect(network.drops.length).toBeGreaterThan(0);
    expect(network.received.length + network.drops.length).toBe(1_000);
  });

  test('to an unknown node are counted, and share one discovery', () => {
    const network = new TestNetwork(line(2), { mode });
    network.send('absent', 100, 10);
    network.run(1_000);
    expect(network.drops).toEqual(Array(100).fill('no-route'));
    expect(network.discoveryCount).toBe(1);
  });

  test.each(['n1', 'n4'])('reach %s in order from a node that has just restarted', async (to) => {
    const network = new TestNetwork(line(5), { mode });
    await network.engine.crash(0);
    await network.engine.restart(0, 'lost');
    network.send(to, 100, 4);
    network.run(1_000);
    expect(network.received.map(({ text }) => Number(text.split(' ')[1]))).toEqual([...Array(100).keys()]);
  });

  test('wait for a route in a bounded queue that an unknown node cannot block', async () => {
    const network = new TestNetwork(line(3), { mode });
    await network.engine.crash(0);
    await network.engine.restart(0, 'lost');
    network.send('absent', 300, 0);
    network.send('n2', 1, 0);
    expect(network.drops).toHaveLength(301 - 256);
    network.run(1_100);
    expect([network.received.length, network.drops.length]).toEqual([1, 300]);
  });

  test('find another route after their relay has crashed', async () => {
    const network = new TestNetwork([...line(5), [0, 4]], { mode }).warmUp('n2');
    await network.engine.crash(1);
    network.send('n2', 40, 100);
    network.received.length = 0;
    network.send('n2', 10, 100);
    expect(network.received).toHaveLength(10);
  });

  test('reach a restarted node although their sender has restarted while that node was down', async () => {
    const network = new TestNetwork(line(2), { mode }).warmUp('n1');
    await network.engine.crash(1);
    await network.engine.crash(0);
    await network.engine.restart(0, 'lost');
    network.send('n1', 100, 100);
    await network.engine.restart(1, 'lost');
    const restartedAt = network.engine.now;
    network.send('n1', 30, 100);
    expect(network.received[0]?.at).toBeLessThan(restartedAt + 1_500);
  });
});

test('encryption rejects the duplicates of a best-effort message as replays', () => {
  const network = new TestNetwork(line(2), { mode: clusterMode('default'), encrypted: true }).warmUp('n1');
  network.addFault({ kind: 'duplication', probability: 1 });
  network.send('n1', 20, 100);
  expect(network.received).toHaveLength(20);
});
