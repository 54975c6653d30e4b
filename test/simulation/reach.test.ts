// Simulates searches and private messages that must reach every connected node (R23 to R26 and Q20 in
// docs/reference/protocol.md). The unicast simulation covers random topologies and faults.

import { describe, expect, test, vi } from 'vitest';
import { LocalFile } from '../../src/core/files/catalog.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import { Random } from '../../src/core/protocol/random.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import type { Search } from '../../src/core/search/searches.js';
import { DROP, type LinkRule } from '../../src/testbed/scenario/links/link-rule.js';
import { makeLinks } from '../../src/testbed/scenario/topology/registry.js';
import { Simulator } from '../support/simulator.js';

function open(topology: string, nodes: number, linkRule: LinkRule = () => 5): Simulator {
  const links = makeLinks(topology, nodes, new Random(1));
  return new Simulator({ links, seed: 1, settings: DEFAULT_SETTINGS, linkRule, encoded: true });
}

function share(network: Simulator, node: number, name: string): void {
  network.act(node, ({ files }) => files.share({ name, metahash: 'a1'.repeat(32), chunkCount: 2, size: 9_000 }));
}

/** Runs a search of the first node until it ends. */
function search(network: Simulator, keyword: string, budget = 0): Search {
  const started = network.act(0, ({ services }) => services.searches.start([keyword], budget));
  expect(network.runUntil(() => started.endReason !== undefined, 60_000)).toBe(true);
  return started;
}

/** Returns whether the first node discovers a route within the default timeout of a send. */
function findRoute(network: Simulator, destination: string): boolean {
  const cancel = network.act(0, ({ services }) => services.findRoute(destination, () => {}));
  const isFound = network.runUntil(() => network.node(0).routes.nextHop(destination) !== undefined, 10_000);
  cancel?.();
  return isFound;
}

describe('searches in the default mode', () => {
  test('a search waits for a file at the end of a long and slow line', () => {
    const network = open('line', 20, () => 200);
    share(network, 19, 'notes');
    expect(search(network, 'notes').matches).toMatchObject([{ node: 'n20' }]);
  });

  test.each([256, 257, 1_000])('a match lists the chunks of a file with %i chunks', (chunkCount) => {
    const network = open('line', 3);
    network.act(2, ({ files }) =>
      files.share({ name: 'film', metahash: 'a1'.repeat(32), chunkCount, size: 8_192 * chunkCount }),
    );
    const chunks = Array.from({ length: chunkCount }, (_, index) => index + 1);
    expect(search(network, 'film').matches).toEqual([
      { fileName: 'film', metahash: 'a1'.repeat(32), node: 'n3', chunks, chunkCount },
    ]);
  });

  test('a canceled download under another name does not hide the complete file of the same node', () => {
    const network = open('line', 3);
    share(network, 2, 'notes');
    const { files } = network.node(2);
    const [complete] = files.localFiles;
    const partial = LocalFile.partial('notes copy', 'a1'.repeat(32), 2, 9_000);
    partial.addChunk(0);
    vi.spyOn(files, 'localFiles', 'get').mockReturnValue([complete as LocalFile, partial]);
    expect(search(network, 'notes').fullMatchCount).toBe(1);
  });

  test('a search that finds nothing ends within three seconds, and costs at most ten packets per link', () => {
    const network = open('grid', 25);
    search(network, 'notes');
    expect(network.now).toBeLessThan(3_000);
    const { search_request: requests, flood_status: statuses } = network.counters.byKind;
    expect(requests.packetsOut + statuses.packetsOut).toBeLessThanOrEqual(10 * 40);
  });

  test('a search that finds its matches nearby does not reach distant nodes', () => {
    const network = open('line', 10);
    for (const node of [1, 2]) share(network, node, 'notes');
    expect(search(network, 'notes').endReason).toBe('found');
    network.run(10_000);
    expect(network.counters.byKind.search_request.packetsOut).toBe(2);
  });

  test.each([0, 8])('a search with the budget %d is no duplicate if it is repeated at once', (budget) => {
    const network = open('ring', 3);
    for (const node of [1, 2]) share(network, node, 'notes');
    expect([1, 2, 3].map(() => search(network, 'notes', budget).matches.length)).toEqual([2, 2, 2]);
  });
});

test('private messages are acknowledged over a long path with packet loss', { tags: ['slow'] }, () => {
  const random = new Random(1);
  // A datagram that no hop repeats has a chance of 23% to pass all links toward the sender.
  const network = open('line', 15, (from, to) => (from > to && random.chance(0.1) ? DROP : 5));
  expect(findRoute(network, 'n15')).toBe(true);
  for (let count = 0; count < 10; count++) {
    network.act(0, ({ services }) => services.sendPrivate('psst', 'n15'));
    network.run(10_000);
  }
  const { heldMessageCount, undeliveredCount } = network.node(0).services.router;
  expect([network.node(14).log.end, heldMessageCount, undeliveredCount]).toEqual([10, 0, 0]);
});

describe('route discovery in the default mode', () => {
  test('a discovery reaches a node 255 hops away, but no node beyond it', { tags: ['slow'] }, () => {
    const network = open('line', 257, () => 0.1);
    expect([findRoute(network, 'n256'), findRoute(network, 'n257')]).toEqual([true, false]);
  });

  test('a discovery avoids a shorter path with a one-way link', () => {
    const network = open('ring', 8, (from, to) => (from === 2 && to === 1 ? DROP : 5));
    expect(findRoute(network, 'n4')).toBe(true);
    expect(network.node(0).routes.nextHop('n4')?.port).toBe(7);
  });

  test('a discovery outlasts an outage of seven seconds', () => {
    const network = open('line', 3, (_from, _to, _bytes, now) => (now < 7_000 ? DROP : 5));
    expect(findRoute(network, 'n3')).toBe(true);
  });

  test('a discovery stops after its client has stopped waiting', () => {
    const network = open('line', 3);
    expect(findRoute(network, 'absent')).toBe(false);
    const { route_request: requests, flood_status: statuses } = network.counters.byKind;
    const before = requests.packetsOut + statuses.packetsOut;
    network.run(60_000);
    expect(requests.packetsOut + statuses.packetsOut).toBe(before);
  });
});

describe('private messages to many new destinations at once', () => {
  const startDiscoveries = (network: Simulator, names: readonly string[]): void => {
    for (const name of names) network.act(1, ({ services }) => services.findRoute(name, () => {}));
  };
  const absentNames = (length: number): string[] => Array.from({ length }, (_, index) => `absent ${index}`);

  test('a leaf finds routes to 600 other leaves of a hub within the default timeout', { tags: ['slow'] }, () => {
    const network = open('star', 602);
    const names = network.network.names.slice(2);
    startDiscoveries(network, names);
    const { routes } = network.node(1);
    for (let ms = 0; ms < 10_000 && routes.list().length < names.length; ms += 500) network.run(500);
    expect(names.filter((name) => routes.nextHop(name) === undefined)).toEqual([]);
  });

  test('a discovery is not blocked by 1,000 discoveries of absent nodes', { tags: ['slow'] }, () => {
    const network = open('line', 5);
    startDiscoveries(network, [...absentNames(1_000), 'n5']);
    expect(network.runUntil(() => network.node(1).routes.nextHop('n5') !== undefined, 6_000)).toBe(true);
  });

  test("a download's discovery does not wait for the queued discoveries of clients", { tags: ['slow'] }, () => {
    const network = open('line', 5);
    startDiscoveries(network, absentNames(1_000));
    // The search for the metahash gets no reply, so only a discovery can find the route.
    network.act(1, ({ files }) => files.download('a1'.repeat(32), 'copy', ['n5']));
    expect(network.runUntil(() => network.node(1).routes.nextHop('n5') !== undefined, 1_000)).toBe(true);
  });

  test('the discoveries that clients have given up do not delay a later discovery', { tags: ['slow'] }, () => {
    const network = open('line', 5);
    for (const name of absentNames(1_000)) network.act(1, ({ services }) => services.findRoute(name, () => {})?.());
    startDiscoveries(network, ['n5']);
    expect(network.runUntil(() => network.node(1).routes.nextHop('n5') !== undefined, 1_000)).toBe(true);
  });

  test('a message that exceeds the limit on discoveries fails with that reason', { tags: ['slow'] }, () => {
    const network = open('line', 3);
    startDiscoveries(network, [...absentNames(LIMITS.awaitedRouteDiscoveries), 'n3']);
    expect(() => network.act(1, ({ services }) => services.sendPrivate('psst', 'n3'))).toThrow(
      `busy with ${LIMITS.awaitedRouteDiscoveries} route discoveries`,
    );
  });
});

describe('concurrent floods', () => {
  const forEachPair = (size: number, act: (from: number, to: number) => void): void => {
    for (let from = 0; from < size; from++) for (let to = 0; to < size; to++) if (from !== to) act(from, to);
  };

  test('do not overload nodes that process only 100 packets per second', () => {
    const busyUntil = new Array<number>(7).fill(0);
    const network = open('ring', 7, (_from, to, _bytes, now) => {
      busyUntil[to] = Math.max(busyUntil[to] as number, now + 50) + 10;
      return busyUntil[to] - now;
    });
    forEachPair(7, (from, to) => network.act(from, ({ services }) => services.findRoute(`n${to + 1}`, () => {})));
    network.run(10_000);
    forEachPair(7, (from, to) => expect(network.node(from).routes.nextHop(`n${to + 1}`)).toBeDefined());
    expect(Math.max(...busyUntil) - network.now).toBeLessThan(1_000);
  });

  test('find their files despite packet loss', { tags: ['slow'] }, () => {
    const random = new Random(1);
    const network = open('grid', 9, () => (random.chance(0.1) ? DROP : 5));
    const searches: Search[] = [];
    for (let node = 0; node < 9; node++) share(network, node, `<${node}>`);
    forEachPair(9, (from, to) =>
      searches.push(network.act(from, ({ services }) => services.searches.start([`<${to}>`], 0))),
    );
    network.runUntil(() => searches.every(({ endReason }) => endReason !== undefined), 120_000);
    expect(searches.filter(({ matches }) => matches.length === 0)).toHaveLength(0);
  });
});
