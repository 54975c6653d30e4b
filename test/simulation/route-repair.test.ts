// Simulates route repair in whole networks (R13 to R19 in docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { Random } from '../../src/core/protocol/random.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import type { MemoryDisk } from '../../src/testbed/engines/emulated/memory-disk.js';
import { DROP, type LinkRule } from '../../src/testbed/scenario/links/link-rule.js';
import { isEqual, seededBytes } from '../support/bytes.js';
import { linksBetween } from '../support/graphs.js';
import { entryAt } from '../support/messages.js';
import { replayHint, seeds } from '../support/seeds.js';
import { Simulator } from '../support/simulator.js';

type Link = readonly [number, number];

function open(
  nodes: number,
  links: readonly Link[],
  seed = 1,
  linkRule: LinkRule = () => 5,
  settings = DEFAULT_SETTINGS,
): Simulator {
  return new Simulator({ links: linksBetween(nodes, links.flat()), seed, settings, linkRule, encoded: true });
}

const line = (nodes: number): Link[] => Array.from({ length: nodes - 1 }, (_, at) => [at, at + 1]);
const ring = (nodes: number): Link[] => [...line(nodes), [0, nodes - 1]];

/** Sends a private message as SendMessage does. Returns false if the sender finds no route. */
function send(network: Simulator, from: number, to: number, text: string): boolean {
  const destination = `n${to + 1}`;
  let hasEnded = false;
  const cancel = network.act(from, ({ services }) => services.findRoute(destination, () => (hasEnded = true)));
  if (cancel !== undefined) network.runUntil(() => hasEnded, 10_000);
  cancel?.();
  if (network.node(from).routes.nextHop(destination) === undefined) return false;
  network.act(from, ({ services }) => services.sendPrivate(text, destination));
  return true;
}

function countReceived(network: Simulator, node: number, text: string): number {
  const { log } = network.node(node);
  return Array.from({ length: log.end }, (_, at) => entryAt(log, at)).filter((entry) => entry.text === text).length;
}

function countRepairPackets({ counters: { byKind } }: Simulator): number {
  const kinds = [byKind.route_request, byKind.route_reply, byKind.route_ack, byKind.flood_status];
  return kinds.reduce((sum, { packetsOut }) => sum + packetsOut, 0);
}

/** Returns the number of hops from `from` to each reachable node, using only nodes that are up. */
function distances(network: Simulator, links: readonly Link[], from: number): Map<number, number> {
  const hops = new Map([[from, 0]]);
  for (const [node, distance] of hops)
    for (const link of links.filter((each) => each.includes(node)))
      for (const other of link) if (!hops.has(other) && network.isNodeUp(other)) hops.set(other, distance + 1);
  return hops;
}

/** Returns a connected graph, which ranges from a long chain to a dense graph with hubs. */
function randomLinks(nodes: number, random: Random): Link[] {
  const reach = [1, 2, 4, nodes][random.below(4)] as number;
  const links = line(nodes).map(([, node]): Link => [node - 1 - random.below(Math.min(node, reach)), node]);
  for (let extra = random.below(random.chance(0.5) ? 3 : 2 * nodes); extra > 0; extra--) {
    const [a, b] = [random.below(nodes), random.below(nodes)];
    if (a < b && !links.some((link) => link[0] === a && link[1] === b)) links.push([a, b]);
  }
  return links;
}

describe('route repair', () => {
  for (const { count, tags } of [
    { count: 25, tags: ['slow'] },
    { count: 1_000, tags: ['extended'] },
  ])
    test(`after random restarts, a private message to any node within the hop limit arrives exactly once (${count} seeds)`, {
      tags,
    }, () => {
      for (const seed of seeds(count)) {
        const random = new Random(seed).fork('route repair');
        const nodes = 3 + random.below(22);
        const links = randomLinks(nodes, random);
        const network = open(nodes, links, seed, (from, to) => 1 + ((seed + 7 * (from + to) + from * to) % 40));
        for (let step = 0; step < 20; step++) {
          network.run(random.below(1_500));
          const node = random.below(nodes);
          if (!network.isNodeUp(node)) network.startNode(node, random.chance(0.5) ? 'kept' : 'lost');
          else if (random.chance(0.5)) network.stopNode(node);
          else if (network.node(node).isSettled) network.publish(node, `rumor ${step}`);
        }
        // Some nodes stay down, so that routes lose their next hops for good.
        for (let node = 0; node < nodes; node++)
          if (random.chance(0.85)) network.startNode(node, random.chance(0.5) ? 'kept' : 'lost');
        network.run(10_000);
        const sent: { to: number; text: string }[] = [];
        for (let count = 0; count < 8; count++) {
          const [from, to] = [random.below(nodes), random.below(nodes)];
          if (from === to || !network.isNodeUp(from)) continue;
          if ((distances(network, links, from).get(to) ?? Number.POSITIVE_INFINITY) > DEFAULT_SETTINGS.hopLimit)
            continue;
          const text = `message ${count} from n${from + 1} to n${to + 1}`;
          expect(send(network, from, to, text), `${text}; ${replayHint(seed)}`).toBe(true);
          sent.push({ to, text });
        }
        network.run(12_000);
        for (const { to, text } of sent)
          expect(countReceived(network, to, text), `${text}; ${replayHint(seed)}`).toBe(1);
      }
    });

  test('a private message crosses a relay that restarted without its state', { tags: ['slow'] }, () => {
    for (const seed of seeds(10)) {
      const network = open(5, line(5), seed);
      network.run(1_000);
      network.publish(4, 'hello');
      network.run(10_000);
      network.stopNode(2);
      network.startNode(2, 'lost');
      network.run(10_000);
      send(network, 0, 4, 'psst');
      network.run(1_000);
      expect(countReceived(network, 4, 'psst'), replayHint(seed)).toBe(1);
    }
  });

  test('a private message takes another path when the next hop is gone, and repair traffic then stops', () => {
    const network = open(6, ring(6));
    network.run(5_000);
    expect(countRepairPackets(network)).toBe(0);
    send(network, 0, 2, 'first');
    network.run(1_000);
    network.stopNode(1);
    send(network, 0, 2, 'second');
    network.run(3_000);
    expect([countReceived(network, 2, 'first'), countReceived(network, 2, 'second')]).toEqual([1, 1]);
    network.run(5_000); // The floods query the missing node for four seconds.
    const before = countRepairPackets(network);
    network.run(60_000);
    expect(countRepairPackets(network)).toBe(before);
    expect(network.node(0).vector()).toEqual([]);
  });

  test('discovery reaches a node at the hop limit right after startup, but no node beyond it', () => {
    const network = open(12, line(12), 1, () => 5, { ...DEFAULT_SETTINGS, hopLimit: 10 });
    expect([send(network, 0, 10, 'near'), send(network, 0, 11, 'far')]).toEqual([true, false]);
    expect(countReceived(network, 10, 'near')).toBe(1);
  });

  test('a private message whose acknowledgment is lost is retransmitted but delivered once', () => {
    let isLossy = false;
    const network = open(3, line(3), 1, (from, to) => (isLossy && from > to ? DROP : 5));
    send(network, 0, 2, 'first');
    network.publish(2, 'hello');
    network.run(5_000);
    isLossy = true;
    send(network, 0, 2, 'second');
    network.run(15);
    isLossy = false;
    network.run(30_000);
    expect(network.counters.byKind.private.packetsOut).toBe(2 + 2 * 2);
    expect(countReceived(network, 2, 'second')).toBe(1);
  });

  test('a search reply reaches a searcher whose route has gone stale', () => {
    const network = open(4, ring(4));
    network.run(1_000);
    network.publish(0, 'hello');
    network.run(5_000);
    network.act(2, ({ files }) => files.share({ name: 'song', metahash: '1'.repeat(64), chunkCount: 2, size: 9_000 }));
    network.stopNode(network.node(2).routes.nextHop('n1')?.port as number);
    const search = network.act(0, ({ services }) => services.searches.start(['song'], 16));
    network.run(1_900);
    expect(search.fullMatchCount).toBe(1);
  });

  test('a download from a node that has published nothing survives the loss of a relay', { tags: ['slow'] }, () => {
    const network = open(6, ring(6));
    network.run(1_000);
    const bytes = seededBytes(2_000_000, 1);
    const disk = (node: number) => network.network.fileDisk(node) as MemoryDisk;
    const { metahash } = network.act(2, ({ files }) => files.share(disk(2).index('file', bytes)));
    const download = network.act(0, ({ files }) => files.download(metahash, 'file', ['n3']));
    network.runUntil(() => network.counters.byKind.data_reply.packetsOut > 20, 10_000);
    network.stopNode(1);
    expect(download.hasEnded).toBe(false);
    network.run(20_000);
    expect(isEqual(disk(0).results.get('file'), bytes)).toBe(true);
  });

  test('neighbors learn their names from anti-entropy, also after a restart', () => {
    const network = open(3, line(3));
    const names = () =>
      network
        .node(1)
        .listPeers()
        .map(({ name }) => name);
    network.run(5_000);
    expect(names()).toEqual(['n1', 'n3']);
    network.stopNode(1);
    network.startNode(1, 'lost');
    network.run(5_000);
    expect(names()).toEqual(['n1', 'n3']);
  });
});
