// Tests the emulator's link table and peer lists.

import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { PeerList } from '../../../../src/core/protocol/context.js';
import { Random } from '../../../../src/core/protocol/random.js';
import { LinkTable } from '../../../../src/testbed/engines/emulated/links.js';
import { VirtualPeer } from '../../../../src/testbed/engines/emulated/node-table.js';
import { createPeerList } from '../../../../src/testbed/engines/emulated/peer-lists.js';
import { NodeAddresses } from '../../../../src/testbed/engines/foreign-nodes/node-addresses.js';
import { makeLinks } from '../../../../src/testbed/scenario/topology/registry.js';

const SMALL_NODE_COUNT = 6;

test('LinkTable matches a reference model after any sequence of link additions and removals', {
  tags: ['slow'],
}, async () => {
  const topologies = fc.constantFrom('ring', 'complete', 'star');
  const pairs = fc.array(fc.tuple(fc.nat(SMALL_NODE_COUNT - 1), fc.nat(SMALL_NODE_COUNT - 1)), { maxLength: 60 });
  await fc.assert(
    fc.property(topologies, pairs, (topology, changes) => {
      const base = makeLinks(topology, SMALL_NODE_COUNT, new Random(1));
      const linkTable = new LinkTable(base);
      const model = new Set<string>();
      const key = (a: number, b: number) => `${Math.min(a, b)} ${Math.max(a, b)}`;
      for (let node = 0; node < SMALL_NODE_COUNT; node++)
        for (let at = 0; at < base.degree(node); at++) model.add(key(node, base.neighbor(node, at)));
      const cuts = new Map<string, number>();
      for (const [a, b] of changes) {
        if (a === b) continue;
        if (linkTable.has(a, b)) {
          linkTable.remove(a, b);
          model.delete(key(a, b));
          cuts.set(key(a, b), (cuts.get(key(a, b)) ?? 0) + 1);
        } else {
          linkTable.add(a, b);
          model.add(key(a, b));
        }
      }
      expect(linkTable.count).toBe(model.size);
      for (let a = 0; a < SMALL_NODE_COUNT; a++) {
        const neighbors = [...linkTable.of(a)];
        expect(new Set(neighbors).size).toBe(linkTable.degree(a));
        for (let b = 0; b < SMALL_NODE_COUNT; b++) {
          if (a === b) continue;
          expect([linkTable.has(a, b), neighbors.includes(b)]).toEqual([model.has(key(a, b)), model.has(key(a, b))]);
          expect(linkTable.cutsOf(a, b)).toBe(cuts.get(key(a, b)) ?? 0);
          expect(linkTable.carries(a, b)).toBe(model.has(key(a, b)) || !cuts.has(key(a, b)));
        }
      }
    }),
  );
});

test('LinkTable gives a new node no neighbors until a link is added', () => {
  const linkTable = new LinkTable(makeLinks('ring', 3, new Random(1)));
  linkTable.addNode();
  expect([linkTable.nodes, [...linkTable.of(3)]]).toEqual([4, []]);
  linkTable.add(3, 1);
  expect([...linkTable.of(3)]).toEqual([1]);
  expect(new Set([...linkTable.of(1)])).toEqual(new Set([0, 2, 3]));
});

test('LinkTable updates a complete graph of a million nodes without storing every link', { tags: ['slow'] }, () => {
  const linkTable = new LinkTable(makeLinks('complete', 1_000_000, new Random(1)));
  linkTable.remove(5, 999_999);
  linkTable.remove(5, 7);
  linkTable.add(5, 7);
  expect([linkTable.count, linkTable.degree(5), linkTable.degree(999_999), linkTable.degree(6)]).toEqual([
    499_999_499_999, 999_998, 999_998, 999_999,
  ]);
  expect([linkTable.has(5, 999_999), linkTable.has(999_999, 5), linkTable.has(5, 7), linkTable.has(5, 5)]).toEqual([
    false,
    false,
    true,
    false,
  ]);
  expect([...linkTable.of(999_999)].slice(3, 7)).toEqual([3, 4, 6, 7]);
  expect(linkTable.unchanged(6)).toBeDefined();
});

const NODES = 40;
const PEERS = Array.from({ length: NODES }, (_, index) => new VirtualPeer(index));

describe.each(['complete', 'regular:8', 'star', 'line'])('createPeerList in a %s topology', (topology) => {
  const links = makeLinks(topology, NODES, new Random(1));

  test("the peer list contains exactly the node's neighbors, in graph order", () => {
    for (let node = 0; node < NODES; node++) {
      const list = createPeerList(node, new LinkTable(links), PEERS);
      const listed = Array.from({ length: list.length }, (_, at) => list.at(at));
      expect(listed).toEqual(Array.from({ length: links.degree(node) }, (_, at) => PEERS[links.neighbor(node, at)]));
      listed.forEach((peer, at) => expect(list.indexOf(peer as VirtualPeer)).toBe(at));
      const nonNeighbors = PEERS.filter((peer) => !listed.includes(peer));
      for (const nonNeighbor of nonNeighbors) expect(list.indexOf(nonNeighbor)).toBe(-1);
    }
  });

  test('the peer list keeps consistent positions after peers are removed', () => {
    for (let node = 0; node < NODES; node++) {
      let list: PeerList = createPeerList(node, new LinkTable(links), PEERS);
      const model = [...list];
      for (const position of [3, 0, 30, 3]) {
        if (position >= model.length || list.without === undefined) continue;
        list = list.without(position);
        const [removed] = model.splice(position, 1);
        expect(list.indexOf(removed as VirtualPeer)).toBe(-1);
      }
      expect([list.length, [...list]]).toEqual([model.length, model]);
      model.forEach((peer, at) => expect([list.at(at), list.indexOf(peer)]).toEqual([peer, at]));
      expect(list.at(model.length)).toBeUndefined();
    }
  });
});

describe('createPeerList after link changes', () => {
  const linkTable = new LinkTable(makeLinks('complete', NODES, new Random(1)));
  linkTable.remove(0, 1);

  test('the peer list of a node whose links changed contains its current neighbors, and other peer lists are views of the original graph', () => {
    expect([...createPeerList(0, linkTable, PEERS)]).toEqual(PEERS.slice(2));
    expect([...createPeerList(2, linkTable, PEERS)]).toEqual(PEERS.filter((peer) => peer.port !== 2));
    expect(Array.isArray(createPeerList(2, linkTable, PEERS))).toBe(false);
  });
});

test('NodeAddresses maps each node to an address and back', () => {
  const addresses = new NodeAddresses();
  expect(addresses.format(0)).toBe('10.0.0.1:5000');
  for (const node of [0, 254, 255, 65_535, 1_000_000]) expect(addresses.nodeOf(addresses.format(node))).toBe(node);
  expect(addresses.nodeOf('127.0.0.1:5000')).toBeUndefined();
});
