// Checks that a neighbor that sends false tree entries cannot delay delivery under the `tree` strategy for longer than
// anti-entropy needs to repair the missing range.

import { describe, expect, test } from 'vitest';
import {
  ALL_ORIGINS,
  isRumor,
  LISTED_ORIGINS,
  status,
  type TreeEntry,
  treeStatus,
  want,
} from '../../../src/core/protocol/packet.js';
import type { Links } from '../../../src/testbed/scenario/topology/links.js';
import { decode, unbundle } from '../../../src/wire/codec.js';
import { DEFAULT_CAPABILITIES } from '../../core/node-harness.js';
import { linksBetween } from '../../support/graphs.js';
import { MemoryNetwork, type MemoryNode, type MemoryPeer } from '../../support/memory-network.js';
import { textOf } from '../../support/messages.js';
import { replayHint, seeds } from '../../support/seeds.js';
import { seededLinks } from '../../support/spread.js';

/**
 * Returns the false tree entry that an attacker sends for an origin. The attacker knows of the rumors below `nextId`.
 */
type Lie = (origin: string, nextId: number) => Omit<TreeEntry, 'origin'>;

const LIES: Readonly<Record<string, Lie>> = {
  'prunes all its links': (_, nextId) => ({ nextId, age: 0, isWanted: false, hops: 0 }),
  'repeatedly requests every rumor from every peer': () => ({ nextId: 1, age: 0, isWanted: true, hops: 0 }),
  'claims to have received every rumor first': (_, nextId) => ({ nextId, age: 10_000, isWanted: true, hops: 0 }),
  'claims to have unpublished rumors': (_, nextId) => ({
    nextId: nextId + 3,
    age: 10_000,
    isWanted: true,
    hops: 0,
  }),
};

/**
 * A formerly honest neighbor that stops forwarding rumors and sends the same false tree entries to its peers every 50
 * ms.
 */
class HostileNeighbor {
  private readonly address: MemoryPeer;
  private readonly nextIds = new Map<string, number>();

  constructor(
    private readonly network: MemoryNetwork,
    index: number,
    private readonly victims: readonly number[],
    private readonly lie: Lie,
  ) {
    this.address = network.peer(index);
    network.attach(this.address, (bytes) => this.read(bytes));
  }

  /** Sends the false entries now and every 50 ms afterward. */
  sendLies(): void {
    const entries = Array.from(this.nextIds, ([origin, nextId]) => ({ origin, ...this.lie(origin, nextId) }));
    const claims = entries.map(({ origin, nextId }) => want(origin, nextId));
    const vector = status(claims, entries.length === 0 ? ALL_ORIGINS : LISTED_ORIGINS, DEFAULT_CAPABILITIES);
    for (const packet of [vector, treeStatus(entries)])
      for (const victim of this.victims) this.network.sendPacket(packet, this.address, this.network.peer(victim));
    this.network.queue.put(this.network.now + 50, () => this.sendLies());
  }

  private read(bytes: Uint8Array): void {
    const datagram = decode(bytes, 'course');
    if (typeof datagram === 'string') return;
    for (const packet of unbundle(datagram)) {
      if (isRumor(packet)) this.recordNextId(packet.origin, packet.id + 1);
      if (packet.kind === 'status')
        for (const { identifier, nextId } of packet.want) this.recordNextId(identifier, nextId);
      if (packet.kind === 'tree') for (const { origin, nextId } of packet.entries) this.recordNextId(origin, nextId);
    }
  }

  private recordNextId(origin: string, nextId: number): void {
    this.nextIds.set(origin, Math.max(nextId, this.nextIds.get(origin) ?? 1));
  }
}

/** Returns a wheel graph: a ring in which every node is also linked to the last node, the hub. */
function wheel(nodes: number): Links {
  const hub = nodes - 1;
  return linksBetween(nodes, Array.from({ length: hub }, (_, node) => [node, (node + 1) % hub, node, hub]).flat());
}

const GRAPHS: Readonly<Record<string, (seed: number) => Links>> = {
  'that is linked to every node of a ring': () => wheel(11),
  'in a 4-regular graph of 16 nodes': (seed) => seededLinks('regular:4', 16, seed),
};

/**
 * Returns the maximum delivery latency among the honest nodes, in milliseconds, if the graph's last node is the
 * attacker.
 */
function maxLatency(links: Links, lie: Lie, seed: number): number {
  const network = new MemoryNetwork(seed, { delay: { min: 10, max: 20 } });
  const hostile = links.nodes - 1;
  const neighbors = (node: number) => Array.from({ length: links.degree(node) }, (_, at) => links.neighbor(node, at));
  const nodes: MemoryNode[] = [];
  const publishedAt = new Map<string, number>();
  let slowest = 0;
  for (let index = 0; index < hostile; index++) {
    const node = network.spawn({
      name: `n${index}`,
      index,
      peers: neighbors(index),
    });
    node.onEvent = (event) => {
      if (event.kind !== 'released' && !(event.kind === 'rumor' && event.isNew)) return;
      slowest = Math.max(slowest, network.now - (publishedAt.get(textOf(event.rumor)) as number));
    };
    nodes.push(node);
  }
  const victims = neighbors(hostile);
  const honestAtFirst = network.spawn({
    name: 'hostile',
    index: hostile,
    peers: victims,
  });
  network.run(1_000);
  const texts = 20 * nodes.length;
  for (let text = 0; text < texts; text++) {
    if (text === texts / 4) {
      honestAtFirst.stop();
      new HostileNeighbor(network, hostile, victims, lie).sendLies();
    }
    publishedAt.set(`text ${text}`, network.now);
    nodes[text % nodes.length]?.publish(`text ${text}`);
    network.run(30);
  }
  const isComplete = network.runUntil(() => nodes.every(({ node }) => node.log.end === texts), 20_000);
  return isComplete ? slowest : Number.POSITIVE_INFINITY;
}

describe.each(Object.keys(GRAPHS))('tree strategy with a hostile neighbor %s', (graph) => {
  // `make test-all` covers each attack in only one of the two graphs.
  for (const lie of Object.keys(LIES))
    test(`a neighbor that ${lie} delays no message by more than two anti-entropy intervals`, {
      tags: [lie.startsWith('claims') === graph.endsWith('ring') ? 'slow' : 'extended'],
    }, () => {
      for (const seed of seeds(1))
        expect(
          maxLatency((GRAPHS[graph] as (seed: number) => Links)(seed), LIES[lie] as Lie, seed),
          replayHint(seed),
        ).toBeLessThanOrEqual(2_000);
    });
});
