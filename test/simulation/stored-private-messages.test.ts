// Tests what a data directory preserves of private messages across restarts, even once retention has deleted them.

import { expect, test } from 'vitest';
import { LIMITS } from '../../src/core/protocol/limits.js';
import { privateMessage } from '../../src/core/protocol/packet.js';
import { settings } from '../../src/core/protocol/settings.js';
import { DuplicateFilter, duplicateKeyOf } from '../../src/core/unicast/duplicate-filter.js';
import { encodeReceivedKeys, readReceivedKeys } from '../../src/node/storage/log/received-keys.js';
import type { NodeStorage } from '../../src/node/storage/node-storage.js';
import { DROP, PASS } from '../../src/testbed/scenario/links/link-rule.js';
import { linksBetween } from '../support/graphs.js';
import { Simulator } from '../support/simulator.js';

const DISKS = {
  readLatency: 0,
  syncLatency: { min: 1, max: 1 },
  powerLoss: 0,
  bitFlips: 0,
  syncErrors: 0,
  capacity: Number.POSITIVE_INFINITY,
  retentionSize: 16_384,
};

/** Lets node 0 send a private message to node 1, whose replies are lost until `deleteAndRestart` ends. */
function sendWithoutAck(size = 3) {
  const events: string[] = [];
  let isCut = false;
  const network = new Simulator({
    links: linksBetween(size, [0, 1, 1, 2, 1, 3].slice(0, 2 * (size - 1))),
    seed: 1,
    settings: settings({}),
    disks: DISKS,
    linkRule: (from, to) => (isCut && from === 1 && to === 0 ? DROP : PASS),
    observer: {
      wants: (kind) => kind === 'private' || kind === 'route-repair',
      onEvent(_at, _node, event) {
        if (event.kind === 'private') events.push('delivered');
        if (event.kind === 'route-repair' && event.step === 'undelivered') events.push('given up');
      },
    },
  });
  for (let node = 1; node < size; node++) network.publish(node, 'here');
  network.run(3_000);
  isCut = true;
  const position = network.act(0, ({ services }) => services.sendPrivate('once', network.node(1).name));
  network.run(100);
  const fillLog = (node: number): void => {
    for (let count = 0; count < 100; count++) {
      network.publish(node, 'x'.repeat(1_000));
      network.run(500);
    }
    expect(network.node(node).log.oldest).toBeGreaterThan(position + 1);
  };
  const deleteAndRestart = (node: number): void => {
    fillLog(node);
    network.stopNode(node);
    network.startNode(node, 'lost');
    isCut = false;
    network.run(60_000);
  };
  return { network, events, fillLog, deleteAndRestart, heal: () => void (isCut = false) };
}

test('a restarted destination recognizes the copy of a message that retention has deleted', () => {
  const { network, events, deleteAndRestart } = sendWithoutAck();
  deleteAndRestart(1);
  expect([events, network.node(0).unconfirmedPrivateMessages.destinations]).toEqual([['delivered'], []]);
});

test('a restarted sender reports once that it gives up a message that retention has deleted', () => {
  const { network, events, deleteAndRestart } = sendWithoutAck();
  deleteAndRestart(0);
  network.stopNode(0);
  network.startNode(0, 'lost');
  network.run(1_000);
  expect(events).toEqual(['delivered', 'given up']);
});

test.each([
  { status: 'pending', warnings: 750 },
  { status: 'given up', warnings: 0 },
  { status: 'acknowledged', warnings: 0 },
])('deleted messages that are $status leave the snapshots, and cause $warnings warnings at a restart', (expected) => {
  const { network, events, fillLog, heal } = sendWithoutAck(4);
  const destinations = [1, 2, 3].map((node) => network.node(node).name);
  for (const destination of destinations)
    for (let count = destination === destinations[0] ? 1 : 0; count < 250; count++)
      network.act(0, ({ services }) => services.sendPrivate('x', destination));
  if (expected.status === 'given up')
    for (const destination of destinations) network.act(0, ({ services }) => services.giveUpPrivate(destination));
  fillLog(0);
  expect((network.node(0).log.durable as NodeStorage).bytes).toBeLessThan(1.5 * DISKS.retentionSize);
  if (expected.status === 'acknowledged') heal();
  network.run(60_000);
  events.length = 0;
  network.stopNode(0);
  network.startNode(0, 'lost');
  network.run(1_000);
  expect(events).toHaveLength(expected.warnings);
});

/** Starts a star around node 0, which sends a message to each leaf while all leaves are down. No node publishes. */
function startHubOfAbsentLeaves(leafCount: number) {
  const leaves = Array.from({ length: leafCount }, (_, index) => index + 1);
  const counts = { sent: 0, delivered: 0 };
  const network = new Simulator({
    links: linksBetween(
      leafCount + 1,
      leaves.flatMap((leaf) => [0, leaf]),
    ),
    seed: 1,
    settings: settings({}),
    disks: { ...DISKS, retentionSize: 2 ** 30 },
    linkRule: (from) => ((counts.sent += Number(from === 0)), PASS),
    observer: {
      wants: (kind) => kind === 'private',
      onEvent: (_at, _node, { kind }) => void (counts.delivered += Number(kind === 'private')),
    },
  });
  const names = leaves.map((leaf) => network.node(leaf).name);
  for (const name of names) network.act(0, ({ services }) => services.findRoute(name, () => {}));
  network.run(30_000);
  for (const leaf of leaves) network.stopNode(leaf);
  for (const name of names) network.act(0, ({ services }) => services.sendPrivate('pending', name));
  network.run(100);
  const restart = (): void => {
    network.stopNode(0);
    network.startNode(0, 'lost');
  };
  return { network, names, counts, restart };
}

test.each([0, 60_000])(
  '%d ms after its restart, a sender accepts messages to a destination that it waits for',
  (ms) => {
    const { network, names, counts, restart } = startHubOfAbsentLeaves(1);
    const [name = ''] = names;
    restart();
    network.run(ms);
    expect(network.act(0, ({ services }) => services.findRoute(name, () => {}))).toBeUndefined();
    network.act(0, ({ services }) => services.sendPrivate('later', name));
    expect(() => network.act(0, ({ services }) => services.sendPrivate('x', 'unknown'))).toThrow('no route');
    network.run(20_000);
    network.startNode(1, 'lost');
    network.run(60_000);
    expect(counts.delivered).toBe(2);
  },
);

test('restarts do not multiply the searches of a hub for its absent neighbors', { tags: ['slow'] }, () => {
  const { network, counts, restart } = startHubOfAbsentLeaves(30);
  const [before = 0, ...after] = [0, 1, 2].map(() => {
    counts.sent = 0;
    network.run(20_000);
    restart();
    return counts.sent;
  });
  expect(Math.max(...after)).toBeLessThan(1.5 * before);
  network.startNode(7, 'lost');
  network.run(60_000);
  expect(counts.delivered).toBe(1);
});

test('the duplicate key, which nodes store, does not change', () => {
  expect(duplicateKeyOf(privateMessage('a', 7, 'Zoë', 'b', 1))).toBe(8_026_931_834_754_216);
});

test('a small retention size shortens only the keys of the busiest origin', () => {
  const [filter, restored] = [new DuplicateFilter(), new DuplicateFilter()];
  filter.add('quiet', Number.MAX_SAFE_INTEGER);
  for (let key = 1; key <= LIMITS.privateMessageIds; key++) filter.add('busy', key);
  for (const record of encodeReceivedKeys(filter, 1)) readReceivedKeys(record, restored);
  expect(restored.has('quiet', Number.MAX_SAFE_INTEGER)).toBe(true);
  expect([restored.has('busy', 1), restored.has('busy', LIMITS.privateMessageIds)]).toEqual([false, true]);
});

test.each([
  { count: 200, kept: 200 },
  { count: 1_000, kept: 238 },
])('a retention size of 256 KiB has room for the last $kept of $count origins with one key each', ({ count, kept }) => {
  const filter = new DuplicateFilter();
  const origins = Array.from({ length: count }, (_, index) => `n${10_000 + index}`);
  for (const origin of origins) filter.add(origin, Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
  const restored = new DuplicateFilter();
  for (const record of encodeReceivedKeys(filter, 262_144)) readReceivedKeys(record, restored);
  expect([...restored.keysByOrigin.keys()]).toEqual(origins.slice(-kept));
});
