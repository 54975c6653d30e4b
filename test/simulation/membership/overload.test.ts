// Simulates clusters whose members are slow or cannot read their disks.

import { expect, test } from 'vitest';
import { rangeDigest } from '../../../src/core/delivery/progress-reporter.js';
import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import { createContent } from '../../../src/core/protocol/content.js';
import { clusterMode } from '../../../src/core/protocol/node-mode.js';
import { Random } from '../../../src/core/protocol/random.js';
import { settings } from '../../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import { RELIABLE_DISK } from '../../../src/testbed/scenario/disk-behavior.js';
import { ActiveFaults } from '../../../src/testbed/scenario/faults/active-faults.js';
import { auditor } from '../../support/auditor.js';
import { linksBetween } from '../../support/graphs.js';
import { EmulatedCluster } from './emulated-cluster.js';

test('a joiner names a member whose disk is stuck, and skips only when that member withdraws its offer', {
  tags: ['slow'],
}, async () => {
  const disk = { ...RELIABLE_DISK };
  const faults = new ActiveFaults(new Random(1), ['n0', 'n1'], []);
  const network = EmulatedEngine.open({
    seed: 1,
    mode: clusterMode('default'),
    membership: { seedNodes: ['n0'] },
    settings: settings({ maxLogEntries: 8 }),
    strategy: BUILT_IN_STRATEGIES.tree,
    nodes: [{ name: 'n0' }, { name: 'n1' }],
    links: linksBetween(2, []),
    behavior: faults,
    storage: RELIABLE_DISK,
    diskBehaviorOf: (node) => (node === 0 ? { ...RELIABLE_DISK, retentionSize: 8_000 } : disk),
    auditor,
  });
  const wait = (ms: number) => network.time.until(() => false, ms);
  for (let id = 1; id <= 50; id++) await Promise.all([network.publish(0, 'x'.repeat(1_000)), wait(200)]);
  disk.readLatency = 3_600_000;
  faults.addNode('n2');
  const joiner = network.node(await network.add({ name: 'n2' }));
  await wait(28_000);
  expect([joiner.log.next, joiner.listStalls()]).toMatchObject([0, [{ awaited: 'n1', cause: 'not-received' }]]);
  await wait(10_000);
  expect(joiner.vector()).toEqual(network.vector(0));
  await network.close();
});

test('a joiner catches up quickly after retention has overtaken its supplier', { tags: ['slow'] }, async () => {
  const cluster = new EmulatedCluster({ seed: 9, nodes: 1, settings: { maxLogEntries: 1_600 } });
  const { network, faults } = cluster;
  const publish = (rounds: number, count: number): void => {
    for (let round = 0; round < rounds; round++) {
      for (let left = count; left > 0 && !network.node(0).hasFullBacklog; left--)
        network.act(0, (node) => node.publish('x'.repeat(1_000)));
      cluster.run(100);
    }
  };
  await network.add({ name: 'n1', settings: { maxLogEntries: 1_200 } });
  faults.addNode('n1');
  cluster.run(3_000);
  publish(20, 50);
  faults.addNode('n2');
  await network.add({ name: 'n2' });
  const slowdown = faults.add({
    on: { links: 'into', groups: [['n2']] },
    fault: { kind: 'slow', delay: 0, packetsPerSecond: 100, queuePackets: 30 },
  });
  publish(112, 15);
  faults.remove(slowdown);
  cluster.run(6_000);
  expect(network.vector(2)).toEqual(network.vector(0));
});

test('member links stay open while the round-trip time grows beyond linkTimeout', () => {
  const cluster = new EmulatedCluster({ seed: 1, nodes: 3 });
  for (let step = 0; step < 2; step++) {
    cluster.run(5_000);
    cluster.faults.add({
      on: { links: 'all' },
      fault: { kind: 'delay', distribution: 'uniform', min: 1_200, max: 1_200 },
    });
  }
  cluster.run(20_000);
  expect(cluster.failureReportsSince(0)).toEqual([]);
});

test('a member keeps its link while keepalives wait behind a burst of messages', () => {
  const cluster = new EmulatedCluster({ seed: 1, nodes: 2 });
  cluster.run(5_000);
  cluster.faults.add({
    on: { links: 'all' },
    fault: { kind: 'slow', delay: 0, packetsPerSecond: 30, queuePackets: 1_000 },
  });
  for (let count = 0; count < 100; count++) cluster.network.act(0, (node) => node.publish('message'));
  cluster.run(20_000);
  expect(cluster.failureReportsSince(0)).toEqual([]);
});

test.each([
  { slow: ['n0', 'n1', 'n2', 'n3', 'n4'], joiners: ['n3', 'n4'] },
  { slow: ['n0'], joiners: ['n3', 'n4', 'n5', 'n6'] },
])(
  'joiners get the only copy of the history while $slow handle 30 packets per second',
  { tags: ['slow'] },
  async ({ slow, joiners }) => {
    const cluster = new EmulatedCluster({ seed: 1, nodes: 1 });
    const { network, faults } = cluster;
    faults.add({ on: { links: 'all' }, fault: { kind: 'mtu', bytes: 1_500 } });
    const add = (name: string, changes = {}) => {
      faults.addNode(name);
      return network.add({ name, settings: changes });
    };
    const publish = (rounds: number, count: number): void => {
      for (let round = 0; round < rounds; round++) {
        for (const publisher of [0, 1, 2])
          network.act(publisher, (node) => {
            for (let left = count; left > 0; left--) node.publish('x'.repeat(300));
          });
        cluster.run(200);
      }
    };
    for (const name of ['n1', 'n2']) await add(name, { maxLogEntries: 400 });
    cluster.run(5_000);
    publish(10, 30);
    for (const name of joiners) await add(name);
    for (const name of slow)
      faults.add({
        on: { links: 'into', groups: [[name]] },
        fault: { kind: 'slow', delay: 0, packetsPerSecond: 30, queuePackets: 1_000 },
      });
    publish(2, 30);
    publish(50, 1);
    cluster.run(120_000);
    expect(cluster.failureReportsSince(0)).toEqual([]);
    // A gap would replace many messages with one entry.
    expect(cluster.running.map((node) => network.node(node).log.next)).toEqual(cluster.running.map(() => 1_230));
  },
);

/** Sends small private messages from four members to n0, which handles `packetsPerSecond`. */
function sendPrivateBursts(packetsPerSecond: number): EmulatedCluster {
  const cluster = new EmulatedCluster({ seed: 1, nodes: 5 });
  cluster.run(6_000);
  cluster.faults.add({
    on: { links: 'into', groups: [['n0']] },
    fault: { kind: 'slow', delay: 0, packetsPerSecond, queuePackets: 1_000 },
  });
  for (const sender of [1, 2, 3, 4])
    for (let count = 0; count < 250; count++)
      cluster.network.act(sender, ({ services }) => services.sendPrivate('x', 'n0'));
  cluster.run(70_000);
  return cluster;
}

test('a slow member receives bursts of small private messages and keeps its links', { tags: ['slow'] }, () => {
  const cluster = sendPrivateBursts(100);
  expect([cluster.network.node(0).log.next, cluster.failureReportsSince(0)]).toEqual([1_000, []]);
});

test('senders do not give up on private messages that wait for a slow link', { tags: ['slow'] }, () => {
  const { network, running } = sendPrivateBursts(30);
  expect(running.map((node) => network.node(node).services.router.undeliveredCount)).toEqual([0, 0, 0, 0, 0]);
});

test('900 concurrent calls get all replicas despite packet loss', { tags: ['slow'] }, () => {
  const cluster = new EmulatedCluster({ seed: 1, nodes: 5 });
  cluster.faults.add({ on: { links: 'all' }, fault: { kind: 'mtu', bytes: 1_500 } });
  cluster.run(6_000);
  cluster.faults.add({ on: { links: 'all' }, fault: { kind: 'loss', probability: 0.15 } });
  const digest = rangeDigest(createContent('x'), createContent('x'));
  const calls = cluster.network.act(0, (node) =>
    Array.from({ length: 900 }, (_, index) => {
      node.publish('x');
      return node.progress.requestReplicas({ origin: node.origin, firstId: index + 1, lastId: index + 1, digest });
    }),
  );
  const waiting = new Set(calls);
  for (let step = 0; step < 100; step++) {
    cluster.run(100);
    for (const call of waiting) {
      if (call.count() < 4) continue;
      call.cancel();
      waiting.delete(call);
    }
  }
  expect(waiting.size).toBe(0);
});

test("members batch the announcements of an origin's first burst", { tags: ['slow'] }, () => {
  const cluster = new EmulatedCluster({ seed: 1, nodes: 5 });
  cluster.run(6_000);
  let announcements = 0;
  cluster.network.observe({
    wants: () => false,
    onPacket: (_at, _from, _to, kind) => void (announcements += kind === 'tree' ? 1 : 0),
  });
  for (let count = 0; count < 300; count++) cluster.network.act(0, (node) => node.publish('x'.repeat(100)));
  cluster.run(2_000);
  expect(cluster.network.node(4).log.next).toBe(300);
  expect(announcements).toBeLessThan(300);
});

test('small messages that are published one by one cause no failure report at 30 packets per second', {
  tags: ['slow'],
}, () => {
  const cluster = new EmulatedCluster({ seed: 1, nodes: 5 });
  cluster.run(6_000);
  for (const name of cluster.network.names)
    cluster.faults.add({
      on: { links: 'into', groups: [[name]] },
      fault: { kind: 'slow', delay: 0, packetsPerSecond: 30, queuePackets: 1_000 },
    });
  cluster.runPublishing(500, 900, [0, 1, 2]);
  cluster.checkConvergence(40_000, 'the burst');
  expect([cluster.failures, cluster.failureReportsSince(0)]).toEqual([[], []]);
});
