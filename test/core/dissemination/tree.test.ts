// Tests the tree dissemination strategy at a single node (X12 to X17 in docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../src/core/protocol/context.js';
import { nodeNameOf } from '../../../src/core/protocol/epoch.js';
import {
  historyPacket,
  isRumor,
  type Packet,
  status,
  type TreeEntry,
  treeStatus,
} from '../../../src/core/protocol/packet.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import type { RumorStore } from '../../../src/core/rumors/rumor-store.js';
import { decode, encode } from '../../../src/wire/codec.js';
import {
  DEFAULT_CAPABILITIES,
  NodeHarness,
  originOf,
  peer,
  peers,
  rumorFrom,
  rumorsOf,
  vector,
} from '../node-harness.js';

const [a, b, c] = [peer(1), peer(2), peer(3)];

/** Returns a node that uses the tree strategy and whose neighbors all support trees. */
function treeNode(...neighbors: readonly Peer[]): NodeHarness {
  return new NodeHarness({ peers: neighbors });
}

/** Builds a packet with one tree entry. */
function treeEntry(name: string, nextId: number, isWanted = false, age = 0, hops = 0) {
  return treeStatus([{ origin: originOf(name), nextId, age, isWanted, hops }]);
}

/** Returns the tree entries that were sent, formatted as `Ann 2 wanted from 1` or `Ann 2 advertised to 1`. */
function sentEntries(node: NodeHarness): readonly string[] {
  const format = ({ origin, nextId, isWanted }: TreeEntry, to: Peer) =>
    `${nodeNameOf(origin)} ${nextId} ${isWanted ? 'wanted from' : 'advertised to'} ${to.port}`;
  return node
    .takeSent()
    .flatMap(({ packet, to }) => (packet.kind === 'tree' ? packet.entries.map((entry) => format(entry, to)) : []));
}

/** Returns the neighbors that were sent a rumor or a tree entry. */
function reachedBy(node: NodeHarness): ReadonlySet<Peer> {
  return new Set(node.takeSent().flatMap(({ packet, to }) => (isRumor(packet) || packet.kind === 'tree' ? [to] : [])));
}

/** Returns the sent packets that fail to decode after encoding. */
function undecodablePackets(node: NodeHarness): readonly Packet[] {
  return node
    .takeSent()
    .flatMap(({ packet }) => (typeof decode(encode(packet, 'course'), 'course') === 'string' ? [packet] : []));
}

describe('the tree strategy', () => {
  test('with the tree strategy, an origin sends its first rumor to all neighbors and later rumors only to subscribed neighbors', () => {
    const node = treeNode(a, b, c);
    expect(rumorsOf(node.publish('x'))).toEqual(['Me 1 to 1', 'Me 1 to 2', 'Me 1 to 3']);
    node
      .receive(a, treeEntry('Me', 2, true))
      .receive(b, treeEntry('Me', 2))
      .receive(c, treeEntry('Me', 2, true));
    expect(rumorsOf(node.publish('y'))).toEqual(['Me 2 to 1', 'Me 2 to 3']);
  });

  test("a node sends only one tree control entry if an origin's first rumor arrives while the request for it is still queued", () => {
    const node = treeNode(a).receive(a, treeEntry('Ann', 2));
    expect(sentEntries(node.receive(a, rumorFrom('Ann', 1, 'x')))).toEqual(['Ann 2 wanted from 1']);
  });

  test.each([1, 20])(
    'the tree strategy advertises a rumor once to the last of %i neighbors, unless that neighbor is up to date',
    (count) => {
      const [parent, last] = [peer(99), peer(count)];
      const node = treeNode(parent, ...Array.from({ length: count }, (_, at) => peer(at + 1)));
      const advertisedToLast = () => sentEntries(node.wait(300)).filter((entry) => entry.endsWith(` ${count}`));
      node.receive(parent, rumorFrom('Ann', 1, 'x'));
      for (let at = 1; at <= count; at++) node.receive(peer(at), treeEntry('Ann', 2, at < count));
      node.wait(300).clear();
      for (const id of [2, 3]) node.receive(parent, rumorFrom('Ann', id, 'x')).receive(last, treeEntry('Ann', id + 1));
      expect(advertisedToLast()).toEqual([]);
      node.receive(parent, rumorFrom('Ann', 4, 'x')).receive(last, treeEntry('Ann', 5));
      for (const id of [5, 6]) node.receive(parent, rumorFrom('Ann', id, 'x'));
      expect(advertisedToLast()).toEqual([`Ann 7 advertised to ${count}`]);
    },
  );

  test('the tree strategy pushes a rumor to subscribed neighbors and advertises it to the others in a delayed batch', () => {
    const node = treeNode(a, b, c)
      .receive(a, rumorFrom('Ann', 1, 'x'))
      .wait(1_000);
    node
      .receive(b, treeEntry('Ann', 2, true))
      .receive(c, treeEntry('Ann', 2))
      .wait(1_000)
      .clear();
    expect(rumorsOf(node.receive(a, rumorFrom('Ann', 2, 'y')).receive(a, rumorFrom('Ann', 3, 'z')))).toEqual([
      'Ann 2 to 2',
      'Ann 3 to 2',
    ]);
    expect(sentEntries(node.wait(1_000)).toSorted()).toEqual(['Ann 4 advertised to 3', 'Ann 4 wanted from 1']);
  });

  test("a node pushes an origin's first rumor to all neighbors if it is near the origin, and to none if it is far away", () => {
    const node = treeNode(a, b, c);
    const deliverFirst = (origin: string, hops: number) =>
      rumorsOf(node.clear().receive(a, rumorFrom(origin, 1, 'x'), treeEntry(origin, 2, false, 0, hops)));
    for (let known = 0; known < 40; known++) deliverFirst(`x${known}`, 4);
    expect(deliverFirst('Ann', 2)).toEqual(['Ann 1 to 2', 'Ann 1 to 3']);
    expect(deliverFirst('Bob', 6)).toEqual([]);
  });

  test('the tree strategy announces a rumor to all 100 neighbors if they may have no other way to receive it', () => {
    const neighbors = peers(100);
    expect(reachedBy(treeNode(...neighbors).receive(a, rumorFrom('Ann', 1, 'x')))).toEqual(new Set(neighbors.slice(1)));
  });

  test('the tree strategy announces a rumor to neighbors that are only known to receive rumors from their own subtrees', () => {
    const neighbors = peers(40);
    const node = treeNode(...neighbors);
    for (const each of neighbors)
      node.receive(each, rumorFrom(`behind ${each.port}`, 1, 'x'), treeEntry(`behind ${each.port}`, 2, false, 0, 2));
    node.wait(1_000).clear();
    expect(reachedBy(node.receive(a, rumorFrom('Ann', 1, 'x')))).toEqual(new Set(neighbors.slice(1)));
  });

  test('a node requests a rumor that a neighbor with unknown capabilities advertises', () => {
    const node = new NodeHarness({ peers: [a], arePeersUnknown: true });
    expect(sentEntries(node.receive(a, treeEntry('Ann', 2)).wait(1))).toEqual(['Ann 1 wanted from 1']);
  });

  test('a node subscribes to a neighbor that sends a rumor together with its first tree control entries', () => {
    const node = new NodeHarness({ peers: [a], arePeersUnknown: true });
    expect(
      sentEntries(node.receive(a, rumorFrom('Ann', 1, 'x'), treeEntry('Ann', 2, false, 0, 1), vector()).wait(1_000)),
    ).toEqual(['Ann 2 wanted from 1']);
  });

  test("a node subscribes to an origin's rumors through the neighbor that delivered a rumor first, not through a slower neighbor", () => {
    const node = treeNode(a, b)
      .receive(a, rumorFrom('Ann', 1, 'x'))
      .receive(b, rumorFrom('Ann', 1, 'x'));
    expect(sentEntries(node.wait(1_000))).toEqual(
      expect.arrayContaining(['Ann 2 wanted from 1', 'Ann 2 advertised to 2']),
    );
  });

  test('a node picks the fastest of 100 neighbors as its parent in the broadcast tree', () => {
    const neighbors = peers(100);
    const node = treeNode(...neighbors)
      .wait(1_000)
      .receive(a, rumorFrom('Ann', 1, 'x'))
      .wait(100)
      .clear();
    for (const { port } of neighbors.slice(1))
      node.receive(neighbors[port - 1] as Peer, treeEntry('Ann', 2, false, port === 100 ? 400 : 0));
    expect(sentEntries(node.wait(1_000))).toContain('Ann 2 wanted from 100');
  });

  test.each([2, 50])(
    'a node subscribes to the last of %i neighbors in the broadcast tree as soon as that neighbor would have been faster',
    (count) => {
      const node = treeNode(...peers(count))
        .wait(1_000)
        .receive(a, rumorFrom('Ann', 1, 'x'))
        .wait(300)
        .clear();
      expect(sentEntries(node.receive(peer(count), treeEntry('Ann', 2, false, 400)).wait(300))).toContain(
        `Ann 2 wanted from ${count}`,
      );
    },
  );

  test('a node picks a parent that supports the tree strategy even if a neighbor without that support was faster', () => {
    const node = treeNode(a, b)
      .receive(b, status([]), rumorFrom('Ann', 1, 'x'))
      .receive(a, rumorFrom('Ann', 1, 'x'));
    expect(sentEntries(node.wait(1_000))).toContain('Ann 2 wanted from 1');
  });

  test('a node requests an advertised rumor from one neighbor and then retries with the next', () => {
    const node = treeNode(a, b).receive(a, treeEntry('Ann', 2)).receive(b, treeEntry('Ann', 2));
    expect(sentEntries(node.wait(0))).toEqual(['Ann 1 wanted from 1']);
    expect(sentEntries(node.wait(300))).toEqual(['Ann 1 wanted from 2']);
  });

  test('a node grafts the link to an announcer, and makes it the parent once it has delivered a rumor first', () => {
    const node = treeNode(a, b)
      .receive(a, rumorFrom('Ann', 1, 'x'), treeEntry('Ann', 2))
      .receive(b, rumorFrom('Ann', 1, 'x'));
    const entriesWithin = (ms: number) => sentEntries(node.wait(ms)).toSorted();
    node.takeSent();
    expect(entriesWithin(1_000)).toEqual(['Ann 2 advertised to 2', 'Ann 2 wanted from 1']);
    node.receive(b, treeEntry('Ann', 3));
    expect(entriesWithin(49)).toEqual([]);
    expect(entriesWithin(1)).toEqual(['Ann 2 wanted from 2']);
    node
      .receive(b, rumorFrom('Ann', 2, 'y'))
      .receive(b, rumorFrom('Ann', 3, 'z'))
      .receive(a, rumorFrom('Ann', 3, 'z'));
    // The former parent remains as an extra parent until the loss has faded from the estimate.
    expect(entriesWithin(1_000)).toEqual(['Ann 4 wanted from 1', 'Ann 4 wanted from 2']);
    for (let id = 4; id < 100; id++) {
      node.wait(500).clear();
      node.receive(b, rumorFrom('Ann', id, 'z')).receive(a, rumorFrom('Ann', id, 'z'));
    }
    expect(entriesWithin(1_000)).toEqual(['Ann 100 advertised to 1', 'Ann 100 wanted from 2']);
  });

  test('a node does not answer a Status with a rumor that may still be in transit through the tree', () => {
    const node = treeNode(a, b)
      .receive(a, rumorFrom('Ann', 1, 'x'))
      .receive(b, treeEntry('Ann', 2))
      .wait(1_000)
      .clear();
    expect(rumorsOf(node.receive(a, rumorFrom('Ann', 2, 'y')).receive(b, vector('Ann', 2)))).toEqual([]);
    expect(rumorsOf(node.wait(500).receive(b, vector('Ann', 2)))).toEqual(['Ann 2 to 2']);
  });

  test('a node sends a recent rumor to a new peer as soon as the peer has answered the challenge', () => {
    const node = treeNode(a).receive(a, rumorFrom('Ann', 1, 'x'.repeat(1_000)));
    for (const { packet } of node.receive(b, vector()).takePackets('challenge'))
      node.receive(b, { kind: 'challengeResponse', response: packet.challenge, status: vector() });
    expect(rumorsOf(node)).toEqual(['Ann 1 to 2']);
  });

  test('a node does not push a rumor to its undecided parent', () => {
    const node = treeNode(a, b).receive(a, rumorFrom('Ann', 1, 'x'));
    expect(rumorsOf(node.clear().receive(b, rumorFrom('Ann', 2, 'y')))).toEqual([]);
  });

  test('a node does not try out a faster neighbor while another neighbor streams the origin', () => {
    const entries = [{ origin: originOf('Ann'), nextId: 100, ranges: [{ from: 1, to: 100 }], isRefused: false }];
    const node = treeNode(a, b).receive(a, { kind: 'checkpoint', number: 1, entries }, rumorFrom('Ann', 1, 'x'));
    node.receive(b, treeEntry('Ann', 2, false, 100));
    expect(sentEntries(node.wait(300))).not.toContain('Ann 2 wanted from 2');
  });

  test('a node does not adopt a neighbor as its parent while both are missing the first rumor', () => {
    const node = treeNode(a, b);
    node.run((core) => (core.rumors as RumorStore).getOrAddOrigin(originOf('Ann'), a));
    expect(sentEntries(node.receive(b, treeEntry('Ann', 1, true)).wait(300))).toEqual([]);
  });

  test('a node does not forward a rumor whose origin is removed in the same iteration', () => {
    const node = treeNode(a, b);
    node.run((core) => {
      core.receive(rumorFrom('Ann', 1, 'x'), a);
      core.rumors.remove([originOf('Ann')]);
    });
    expect(rumorsOf(node)).toEqual([]);
  });

  test('a duplicate does not prune a link while the node has no parent', () => {
    const range = { origin: originOf('Ann'), firstId: 5, nextId: 5, publishedAt: VIRTUAL_EPOCH_MS };
    const node = treeNode(a).receive(a, historyPacket('offer', [range], DEFAULT_CAPABILITIES));
    node.wait(10).receive(a, historyPacket('start', [range], DEFAULT_CAPABILITIES));
    expect(node.wait(1_000).nextId('Ann')).toBe(5);
    expect(sentEntries(node.receive(a, rumorFrom('Ann', 4, 'x')).wait(300))).toEqual([]);
  });

  test('a node requests a lost rumor when a later rumor reveals the missing range', () => {
    const node = treeNode(a, b)
      .receive(a, rumorFrom('Ann', 1, 'x'))
      .wait(1_000)
      .clear();
    expect(sentEntries(node.receive(a, rumorFrom('Ann', 3, 'z')).wait(50))).toContain('Ann 2 wanted from 1');
  });

  test('a node subscribes to both of two neighbors that take turns delivering rumors first, but to only one under heavy load', () => {
    const deliverAlternately = (every: number) => {
      const node = treeNode(a, b);
      for (let id = 1; id <= 100; id++) node.receive(id % 2 === 0 ? a : b, rumorFrom('Ann', id, 'x')).wait(every);
      return sentEntries(
        node
          .clear()
          .receive(a, rumorFrom('Ann', 101, 'x'))
          .wait(300),
      ).filter((entry) => entry.includes('101 wanted') || entry.includes('102 wanted'));
    };
    expect(new Set(deliverAlternately(50).map((entry) => entry.at(-1)))).toEqual(new Set(['1', '2']));
    expect(new Set(deliverAlternately(0).map((entry) => entry.at(-1))).size).toBe(1);
  });

  test('a node under heavy load pushes rumors to its former tree parent once that parent has subscribed to it', () => {
    const node = treeNode(a, b, c);
    for (let id = 1; id <= 100; id++) node.receive(a, rumorFrom('Ann', id, 'x'));
    node
      .receive(a, treeEntry('Ann', 101))
      .receive(b, treeEntry('Ann', 101, true))
      .receive(c, treeEntry('Ann', 101));
    const wanted = (id: number) => node.takeRumors().flatMap((sent) => (sent.rumor.id === id ? [sent.to] : []));
    node
      .receive(a, rumorFrom('Ann', 101, 'x'))
      .receive(a, treeEntry('Ann', 102, true))
      .receive(c, rumorFrom('Ann', 102, 'x'));
    expect(wanted(102)).toEqual([a, b]);
  });

  test('an origin does not subscribe to its own rumors', () => {
    const node = treeNode(a, b)
      .publish('x')
      .clear()
      .receive(a, rumorFrom('Me', 1, 'x'));
    expect(sentEntries(node.wait(1_000))).toEqual(['Me 2 advertised to 1']);
  });

  test('an origin does not adopt a subscriber as its parent', () => {
    const node = treeNode(a).publish('x').clear();
    expect(sentEntries(node.receive(a, treeEntry('Me', 2, true)).wait(1_000))).toEqual([]);
  });

  test('a neighbor that subscribes to an origin receives rumors starting from the first ID that it is missing', () => {
    const node = treeNode(a, b)
      .publish('x')
      .receive(a, treeEntry('Me', 2, true))
      .receive(b, treeEntry('Me', 2));
    node
      .publish('y')
      .receive(a, treeEntry('Me', 3, true))
      .wait(2_000)
      .clear();
    expect(rumorsOf(node.receive(b, treeEntry('Me', 2, true)))).toEqual(['Me 2 to 2']);
  });

  test('an origin sends its rumor to all neighbors that have never sent a packet', () => {
    const unknownPeers = peers(12);
    const node = new NodeHarness({ peers: unknownPeers, arePeersUnknown: true });
    expect(new Set(rumorsOf(node.publish('x'))).size).toBe(12);
  });

  test('a peer that does not support the tree strategy receives rumors by mongering and is acknowledged with Status packets', () => {
    const node = treeNode(a, b).receive(b, status([])).clear();
    expect(rumorsOf(node.publish('x'))).toEqual(['Me 1 to 1', 'Me 1 to 2']);
    expect(node.receive(b, rumorFrom('Bob', 1, 'x')).takeStatuses()).toMatchObject([{ to: b }]);
  });
});

test('tree control entries can still be decoded after an origin has been silent for 100 days', () => {
  const node = treeNode(a)
    .receive(a, rumorFrom('Ann', 1, 'x'))
    .wait(100 * 24 * 3_600_000)
    .clear()
    .receive(a, rumorFrom('Ann', 1, 'x'))
    .wait(1_000);
  expect(undecodablePackets(node)).toEqual([]);
});

describe('a publisher that is a neighbor', () => {
  const [publisher, relay] = [a, b];

  /**
   * Makes 40 rumors available through the relay, and `lagMs` later through the publisher. A neighbor sends the rumor if
   * the node has subscribed through it, and otherwise only a tree entry. Returns the neighbors that send the last
   * rumor.
   */
  function findParents(firstParent: Peer, lagMs: number, isLost = (_id: number) => false): readonly Peer[] {
    const node = treeNode(publisher, relay).receive(firstParent, rumorFrom('Ann', 1, 'x'));
    const parents = new Set([firstParent]);
    const makeAvailable = (from: Peer, id: number, hops: number): void => {
      if (parents.has(from)) node.receive(from, rumorFrom('Ann', id, 'x'));
      node.receive(from, treeEntry('Ann', id + 1, false, 0, hops));
    };
    makeAvailable(publisher, 1, 1);
    for (let id = 2; id <= 40; id++) {
      makeAvailable(relay, id, 2);
      node.wait(lagMs);
      if (isLost(id)) node.wait(100).receive(relay, rumorFrom('Ann', id, 'x'));
      else makeAvailable(publisher, id, 1);
      for (const { packet, to } of node.wait(500).takeSent())
        if (packet.kind === 'tree') parents[packet.entries[0]?.isWanted ? 'add' : 'delete'](to);
    }
    return [...parents];
  }

  test('a node keeps the publisher as its parent if a relay is only slightly faster', () => {
    expect(findParents(publisher, 8)).toEqual([publisher]);
  });

  test('a node replaces a relay with a publisher that is almost as fast', () => {
    expect(findParents(relay, 3)).toEqual([publisher]);
  });

  test('a node subscribes through a relay if the link to the publisher is much slower', () => {
    expect(findParents(publisher, 20)).toEqual([relay]);
    expect(findParents(relay, 20)).toEqual([relay]);
  });

  test('a node subscribes through a slightly faster relay if the link to the publisher loses rumors', () => {
    expect(findParents(publisher, 3, (id) => id % 15 === 0)).toEqual([relay]);
  });
});

describe('removing a neighbor from a tree', () => {
  test("a removed neighbor stops being the node's tree parent even if it never sent tree control entries", () => {
    const node = treeNode(a, b)
      .receive(a, rumorFrom('Ann', 1, 'x'))
      .wait(1_000);
    node.node.removePeer(a);
    node.node.addPeer(a);
    node
      .receive(a, vector())
      .receive(b, rumorFrom('Ann', 2, 'y'))
      .wait(1_000);
    expect(sentEntries(node)).toContain('Ann 3 wanted from 2');
  });

  test('a node does not request missing rumors from a removed neighbor', () => {
    const node = treeNode(a, b).receive(a, rumorFrom('Ann', 2, 'y'));
    node.node.removePeer(a);
    const sent = node.clear().wait(5_000).takeSent();
    expect(sent.filter(({ to }) => to === a)).toEqual([]);
  });
});

describe('malicious neighbors in a tree', () => {
  test('a node sends a bounded number of requests for fake origins that a neighbor advertises', {
    tags: ['slow'],
  }, () => {
    const node = treeNode(a);
    for (let from = 0; from < 10_000; from += 100)
      node.receive(
        a,
        treeStatus(
          Array.from({ length: 100 }, (_, at) => ({
            origin: `x${from + at}`,
            nextId: 2,
            age: 0,
            isWanted: false,
            hops: 0,
          })),
        ),
      );
    const asked = sentEntries(node.wait(60_000));
    expect(asked.length).toBeLessThan(10_000 + 8 * 4_096 + 1);
    expect(sentEntries(node.wait(60_000))).toEqual([]);
    expect(node.node.vector()).toEqual([]);
  });

  test('a node queues one tree entry per origin even if a neighbor keeps causing entries to be added and canceled', () => {
    const node = treeNode(a, b)
      .receive(b, rumorFrom('Ann', 1, 'x'))
      .clear();
    for (let round = 1; round < 100; round++) node.receive(a, vector(), treeEntry('Ann', 2));
    const sent = sentEntries(node.receive(a, vector()).wait(1_000));
    expect(sent.filter((entry) => entry.endsWith('to 1'))).toEqual(['Ann 2 advertised to 1']);
  });

  test('a flood of fake origins does not stop a node from requesting rumors from honest neighbors', () => {
    const node = treeNode(a, b).receive(b, rumorFrom('Ann', 1, 'x'));
    const fakeEntries = Array.from({ length: 5_000 }, (_, at) => ({
      origin: `x${at}`,
      nextId: 2,
      age: 0,
      isWanted: false,
      hops: 0,
    }));
    node.receive(a, treeStatus(fakeEntries)).clear();
    expect(sentEntries(node.receive(b, treeEntry('Ann', 3), treeEntry('Bob', 2)).wait(100))).toEqual(
      expect.arrayContaining(['Ann 2 wanted from 2', 'Bob 1 wanted from 2']),
    );
  });

  test('an extreme hop count from a neighbor does not make outgoing packets undecodable', () => {
    const node = treeNode(a, b).receive(a, rumorFrom('Ann', 1, 'x'), treeEntry('Ann', 2, false, 0, 2 ** 32 - 1));
    expect(undecodablePackets(node)).toEqual([]);
  });

  test("a neighbor that claims to be faster becomes the node's tree parent only after it is the first to deliver a rumor", () => {
    const node = treeNode(a, b).receive(b, rumorFrom('Ann', 1, 'x'));
    const entries: string[] = [];
    for (let id = 2; id < 12; id++) {
      entries.push(...sentEntries(node.receive(a, treeEntry('Ann', id, false, 500)).wait(500)));
      node.receive(b, rumorFrom('Ann', id, 'x'));
    }
    expect(entries).toContain('Ann 2 wanted from 1');
    expect(entries.filter((entry) => entry.endsWith('advertised to 2'))).toEqual([]);
    node.receive(a, rumorFrom('Ann', 12, 'x')).receive(b, rumorFrom('Ann', 12, 'x'));
    expect(sentEntries(node.wait(500))).toEqual(
      expect.arrayContaining(['Ann 13 wanted from 1', 'Ann 13 advertised to 2']),
    );
  });
});
