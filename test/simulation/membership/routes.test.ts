// Simulates unicast traffic between members (R20 to R22 in docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { joinOrigin } from '../../../src/core/protocol/epoch.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import type { MemoryDisk } from '../../../src/testbed/engines/emulated/memory-disk.js';
import { isEqual, seededBytes } from '../../support/bytes.js';
import { entryAt } from '../../support/messages.js';
import { replayHint, seeds } from '../../support/seeds.js';
import { type ClusterOptions, EmulatedCluster } from './emulated-cluster.js';

const line = (nodes: number) => Array.from({ length: nodes - 1 }, (_, at) => [at, at + 1] as const);

function form(options: ClusterOptions): EmulatedCluster {
  const cluster = new EmulatedCluster(options);
  cluster.checkConvergence(10_000, 'the start');
  expect(cluster.failures).toEqual([]);
  return cluster;
}

/** Sends a private message as SendMessage does. */
function send({ network }: EmulatedCluster, from: number, to: number, text: string): void {
  let hasEnded = false;
  if (network.act(from, ({ services }) => services.findRoute(`n${to}`, () => (hasEnded = true))))
    network.runUntil(() => hasEnded, 10_000);
  network.act(from, ({ services }) => services.sendPrivate(text, `n${to}`));
}

function countReceived({ network }: EmulatedCluster, node: number, text: string): number {
  const { log } = network.node(node);
  return Array.from({ length: log.end }, (_, at) => entryAt(log, at)).filter((entry) => entry.text === text).length;
}

describe('routes between members', () => {
  test('carry messages, search replies and downloads over 15 hops without rumors or route discovery', () => {
    const cluster = form({ seed: 1, nodes: 16, links: line(16) });
    const { network } = cluster;
    const kinds = new Set<string>();
    network.observe({ onPacket: (_at, _from, _to, kind) => void kinds.add(kind) });
    const routes = network.node(1).routes.list();
    expect(routes).toHaveLength(15);
    for (const { destination, nextHop } of routes) expect(nextHop).toBe(network.peer(destination === 'n0' ? 0 : 2));

    const bytes = seededBytes(50_000, 1);
    const disk = (node: number) => network.fileDisk(node) as MemoryDisk;
    const { metahash } = network.act(15, ({ files }) => files.share(disk(15).index('song', bytes)));
    send(cluster, 0, 15, 'psst');
    const search = network.act(0, ({ services }) => services.searches.start(['song'], 32));
    network.act(0, ({ files }) => files.download(metahash, 'copy', ['n15']));
    cluster.run(5_000);
    expect(countReceived(cluster, 15, 'psst')).toBe(1);
    expect(search.fullMatchCount).toBe(1);
    expect(isEqual(disk(0).results.get('copy'), bytes)).toBe(true);
    expect([...kinds]).not.toContain('route_request');
  });

  test('deliver each private message once while relays crash and views differ', { tags: ['slow'] }, async () => {
    for (const seed of seeds(2)) {
      const cluster = form({ seed, nodes: 24 });
      for (const node of cluster.draw(4)) await cluster.network.crash(node);
      const destinations = Array.from({ length: 120 }, (_, count) => {
        const [from, to] = cluster.draw(2) as [number, number];
        send(cluster, from, to, `message ${count}`);
        cluster.run(50);
        return to;
      });
      cluster.run(10_000);
      const counts = destinations.map((to, count) => countReceived(cluster, to, `message ${count}`));
      expect(counts, replayHint(seed)).toEqual(destinations.map(() => 1));
    }
  });

  test('return from a discovered path to the member graph', async () => {
    const cluster = form({ seed: 1, nodes: 7, links: [...line(7), [0, 6]] });
    const { network } = cluster;
    await network.pause(1);
    send(cluster, 0, 2, 'detour');
    cluster.run(2_000);
    expect(countReceived(cluster, 2, 'detour')).toBe(1);
    expect(network.node(0).routes.nextHop('n2')).toBe(network.peer(6));
    await network.resume(1);
    cluster.run(10_000);
    expect(network.node(0).routes.nextHop('n2')).toBe(network.peer(1));
  });

  test('leave the routes to other nodes to their rumors', () => {
    const { network } = form({ seed: 1, nodes: 3, links: line(3) });
    const message = rumor(joinOrigin('outsider', '0123456789abcdef'), 1, 'hello');
    network.act(2, (node) => node.receive(message, network.peer(1)));
    expect(network.node(2).routes.list()).toEqual([
      { destination: 'outsider', nextHop: network.peer(1), id: 1 },
      { destination: 'n0', nextHop: network.peer(1), id: 0 },
      { destination: 'n1', nextHop: network.peer(1), id: 0 },
    ]);
  });

  test.each([
    ['crash', 'failed', 'the member has failed'],
    ['remove', 'left', 'the member has left'],
  ] as const)('end at once in an error after a %s of the destination', async (action, memberState, reason) => {
    const cluster = form({ seed: 1, nodes: 3, links: line(3) });
    cluster.publish(2); // The route from this rumor must not hide the departure.
    cluster.run(1_000);
    await cluster.network[action](2);
    cluster.run(5_000);
    const before = cluster.now;
    expect(() => send(cluster, 0, 2, 'psst')).toThrow(
      expect.objectContaining({
        code: 'NO_ROUTE',
        message: expect.stringContaining(reason),
        metadata: { destination: 'n2', memberState },
      }),
    );
    expect(cluster.now).toBe(before);
    const routes = cluster.network.node(0).routes.list();
    expect(routes.map(({ destination }) => destination)).toEqual(['n1']);
  });
});
