import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import type { Peer } from '../../src/core/protocol/context.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import {
  ALL_ORIGINS,
  Capability,
  type Packet,
  rumor,
  status,
  type TreeEntry,
  treeStatus,
} from '../../src/core/protocol/packet.js';
import { decode, encode } from '../../src/wire/codec.js';
import { NodeHarness, peer, peers, rumorsOf } from './node-harness.js';

const [a, b, c] = [peer(1), peer(2), peer(3)];
const KNOWS_TREES = status([], ALL_ORIGINS, Capability.bundles | Capability.trees);

/** A node whose neighbors know trees. */
function inTree(...neighbors: readonly Peer[]): NodeHarness {
  const node = new NodeHarness({ strategy: BUILT_IN_STRATEGIES.tree, peers: neighbors, settings: { extensions: 1 } });
  for (const neighbor of neighbors) node.receive(neighbor, KNOWS_TREES);
  return node.skip();
}

/** What a neighbor says of one origin. */
function says(origin: string, nextId: number, isWanted = false, age = 0, hops = 0) {
  return treeStatus([{ origin, nextId, age, isWanted, hops }]);
}

/** The entries that were sent, as `Ann 2 wanted of 1`. */
function told(node: NodeHarness): readonly string[] {
  const format = ({ origin, nextId, isWanted }: TreeEntry, to: Peer) =>
    `${origin} ${nextId} ${isWanted ? 'wanted of' : 'told to'} ${to.port}`;
  return node
    .takeSent()
    .flatMap(({ packet, to }) => (packet.kind === 'tree' ? packet.entries.map((entry) => format(entry, to)) : []));
}

/** The neighbors that were sent a rumor, or an entry. */
function reachedBy(node: NodeHarness): ReadonlySet<Peer> {
  return new Set(
    node.takeSent().flatMap(({ packet, to }) => (packet.kind === 'rumor' || packet.kind === 'tree' ? [to] : [])),
  );
}

/** The packets sent that no node could read. */
function unreadable(node: NodeHarness): readonly Packet[] {
  return node
    .takeSent()
    .flatMap(({ packet }) => (typeof decode(encode(packet, 'course'), 'course') === 'string' ? [packet] : []));
}

describe('a rumor in a tree', () => {
  test('of our own goes to every neighbor at once, and later only to those that want it from here', () => {
    const node = inTree(a, b, c);
    expect(rumorsOf(node.publish('x'))).toEqual(['Me 1 to 1', 'Me 1 to 2', 'Me 1 to 3']);
    node
      .receive(a, says('Me', 2, true))
      .receive(b, says('Me', 2))
      .receive(c, says('Me', 2, true));
    expect(rumorsOf(node.publish('y'))).toEqual(['Me 2 to 1', 'Me 2 to 3']);
  });

  test('that comes just as its unknown origin is asked for is shown by one entry', () => {
    const node = inTree(a).receive(a, says('Ann', 2));
    expect(told(node.receive(a, rumor('Ann', 1, 'x')))).toEqual(['Ann 2 wanted of 1']);
  });

  // The parent and 14 others have their states in bits.
  test.each([1, 14, 15, 20])(
    'is shown once to the last of %i neighbors, unless that one has shown to hold as much',
    (count) => {
      const [parent, last] = [peer(99), peer(count)];
      const node = inTree(parent, ...Array.from({ length: count }, (_, at) => peer(at + 1)));
      const toldToLast = () => told(node.wait(300)).filter((entry) => entry.endsWith(` ${count}`));
      node.receive(parent, rumor('Ann', 1, 'x'));
      for (let at = 1; at <= count; at++) node.receive(peer(at), says('Ann', 2, at < count));
      node.wait(300).skip();
      for (const id of [2, 3]) node.receive(parent, rumor('Ann', id, 'x')).receive(last, says('Ann', id + 1));
      expect(toldToLast()).toEqual([]);
      node.receive(parent, rumor('Ann', 4, 'x')).receive(last, says('Ann', 5));
      for (const id of [5, 6]) node.receive(parent, rumor('Ann', id, 'x'));
      expect(toldToLast()).toEqual([`Ann 7 told to ${count}`]);
    },
  );

  test('goes on to those that want it from here; the others are told of it, late and together', () => {
    const node = inTree(a, b, c)
      .receive(a, rumor('Ann', 1, 'x'))
      .wait(1_000);
    node
      .receive(b, says('Ann', 2, true))
      .receive(c, says('Ann', 2))
      .wait(1_000)
      .skip();
    expect(rumorsOf(node.receive(a, rumor('Ann', 2, 'y')).receive(a, rumor('Ann', 3, 'z')))).toEqual([
      'Ann 2 to 2',
      'Ann 3 to 2',
    ]);
    expect(told(node.wait(1_000)).toSorted()).toEqual(['Ann 4 told to 3', 'Ann 4 wanted of 1']);
  });

  test('that is the first of its origin goes to everybody near the origin, and far away to nobody: there others have brought it', () => {
    const node = inTree(a, b, c);
    const meet = (origin: string, hops: number) =>
      rumorsOf(node.skip().receive(a, rumor(origin, 1, 'x'), says(origin, 2, false, 0, hops)));
    for (let known = 0; known < 40; known++) meet(`x${known}`, 4);
    expect(meet('Ann', 2)).toEqual(['Ann 1 to 2', 'Ann 1 to 3']);
    expect(meet('Bob', 6)).toEqual([]);
  });

  test('is announced to every neighbor that may have no other one, however many they are', () => {
    const neighbors = peers(100);
    expect(reachedBy(inTree(...neighbors).receive(a, rumor('Ann', 1, 'x')))).toEqual(new Set(neighbors.slice(1)));
  });

  test('is announced also to neighbors that get others from nodes behind them, for only this node links them with the rest', () => {
    const neighbors = peers(40);
    const node = inTree(...neighbors);
    for (const each of neighbors)
      node.receive(each, rumor(`behind ${each.port}`, 1, 'x'), says(`behind ${each.port}`, 2, false, 0, 2));
    node.wait(1_000).skip();
    expect(reachedBy(node.receive(a, rumor('Ann', 1, 'x')))).toEqual(new Set(neighbors.slice(1)));
  });

  test('is asked for where a neighbor tells of it whose capabilities are not known yet', () => {
    const node = new NodeHarness({
      strategy: BUILT_IN_STRATEGIES.tree,
      peers: [a],
      settings: { extensions: 1 },
    }).skip();
    expect(told(node.receive(a, says('Ann', 2)).wait(1))).toEqual(['Ann 1 wanted of 1']);
  });

  test('is wanted of the neighbor that brought it together with its first entries', () => {
    const node = new NodeHarness({
      strategy: BUILT_IN_STRATEGIES.tree,
      peers: [a],
      settings: { extensions: 1 },
    }).skip();
    expect(told(node.receive(a, rumor('Ann', 1, 'x'), says('Ann', 2, false, 0, 1), KNOWS_TREES).wait(1_000))).toEqual([
      'Ann 2 wanted of 1',
    ]);
  });

  test('is wanted of the neighbor that brought it first, and not of the next one', () => {
    const node = inTree(a, b)
      .receive(a, rumor('Ann', 1, 'x'))
      .receive(b, rumor('Ann', 1, 'x'));
    expect(told(node.wait(1_000))).toEqual(expect.arrayContaining(['Ann 2 wanted of 1', 'Ann 2 told to 2']));
  });

  test('is wanted of the quicker neighbor whichever of a hundred it is', () => {
    const neighbors = peers(100);
    const node = inTree(...neighbors)
      .wait(1_000)
      .receive(a, rumor('Ann', 1, 'x'))
      .wait(100)
      .skip();
    for (const { port } of neighbors.slice(1))
      node.receive(neighbors[port - 1] as Peer, says('Ann', 2, false, port === 100 ? 400 : 0));
    expect(told(node.wait(1_000))).toContain('Ann 2 wanted of 100');
  });

  test.each([2, 50])(
    'is wanted of another neighbor as soon as that one would have brought it earlier: the last of %i',
    (count) => {
      const node = inTree(...peers(count))
        .wait(1_000)
        .receive(a, rumor('Ann', 1, 'x'))
        .wait(300)
        .skip();
      expect(told(node.receive(peer(count), says('Ann', 2, false, 400)).wait(300))).toContain(
        `Ann 2 wanted of ${count}`,
      );
    },
  );

  test('is wanted of a neighbor that knows trees, though another brought it first', () => {
    const node = inTree(a)
      .receive(b, status([]), rumor('Ann', 1, 'x'))
      .receive(a, rumor('Ann', 1, 'x'));
    expect(told(node.wait(1_000))).toContain('Ann 2 wanted of 1');
  });

  test('that only others have is asked for: first of one, then of the next', () => {
    const node = inTree(a, b).receive(a, says('Ann', 2)).receive(b, says('Ann', 2));
    expect(told(node.wait(0))).toEqual(['Ann 1 wanted of 1']);
    expect(told(node.wait(300))).toEqual(['Ann 1 wanted of 2']);
  });

  test('that was lost is asked for as soon as a later one shows the gap', () => {
    const node = inTree(a, b)
      .receive(a, rumor('Ann', 1, 'x'))
      .wait(1_000)
      .skip();
    expect(told(node.receive(a, rumor('Ann', 3, 'z')).wait(50))).toContain('Ann 2 wanted of 1');
  });

  test('that comes with many others is acknowledged at once, for the sender has no more than a window of them under way', () => {
    const node = inTree(a, b);
    node.receive(a, ...Array.from({ length: 150 }, (_, index) => rumor('Ann', index + 1, 'x')));
    expect(told(node)).toContain('Ann 151 wanted of 1');
  });

  test('that one neighbor brings now and the other then is wanted of both, but under load of one: there it only waits for its turn', () => {
    const bring = (every: number) => {
      const node = inTree(a, b);
      for (let id = 1; id <= 100; id++) node.receive(id % 2 === 0 ? a : b, rumor('Ann', id, 'x')).wait(every);
      return told(
        node
          .skip()
          .receive(a, rumor('Ann', 101, 'x'))
          .wait(300),
      ).filter((entry) => entry.includes('101 wanted') || entry.includes('102 wanted'));
    };
    expect(new Set(bring(50).map((entry) => entry.at(-1)))).toEqual(new Set(['1', '2']));
    expect(new Set(bring(0).map((entry) => entry.at(-1))).size).toBe(1);
  });

  test('goes under load to a former parent that wants it now, though nothing was noted of what that one holds', () => {
    const node = inTree(a, b, c);
    for (let id = 1; id <= 100; id++) node.receive(a, rumor('Ann', id, 'x'));
    node
      .receive(a, says('Ann', 101))
      .receive(b, says('Ann', 101, true))
      .receive(c, says('Ann', 101));
    const wanted = (id: number) => node.takeRumors().flatMap((sent) => (sent.rumor.id === id ? [sent.to] : []));
    node
      .receive(a, rumor('Ann', 101, 'x'))
      .receive(a, says('Ann', 102, true))
      .receive(c, rumor('Ann', 102, 'x'));
    expect(wanted(102)).toEqual([a, b]);
  });

  test('that comes back to its origin is not wanted there', () => {
    const node = inTree(a, b)
      .publish('x')
      .skip()
      .receive(a, rumor('Me', 1, 'x'));
    expect(told(node.wait(1_000))).toEqual(['Me 2 told to 1']);
  });

  test('that somebody asks for is sent from the first one that it lacks', () => {
    const node = inTree(a, b).publish('x', 'y').receive(a, says('Me', 3)).wait(2_000).skip();
    expect(rumorsOf(node.receive(b, says('Me', 2, true)))).toEqual(['Me 2 to 2']);
  });

  test('of our own goes to neighbors that have never been heard, too: they may not know this node, and then never ask', () => {
    const unmet = peers(12);
    const node = new NodeHarness({
      strategy: BUILT_IN_STRATEGIES.tree,
      peers: unmet,
      settings: { extensions: 1 },
    }).skip();
    expect(new Set(rumorsOf(node.publish('x'))).size).toBe(12);
  });

  test('is mongered to a peer that does not know trees, and acknowledged by a Status', () => {
    const node = inTree(a).receive(b, status([])).skip();
    expect(rumorsOf(node.publish('x'))).toEqual(['Me 1 to 1', 'Me 1 to 2']);
    expect(node.receive(b, rumor('Bob', 1, 'x')).takeStatuses()).toMatchObject([{ to: b }]);
  });
});

test('entries of a node on trees can be read after months in which their origin was silent', () => {
  const node = inTree(a)
    .receive(a, rumor('Ann', 1, 'x'))
    .wait(100 * 24 * 3_600_000)
    .skip()
    .receive(a, rumor('Ann', 1, 'x'))
    .wait(1_000);
  expect(unreadable(node)).toEqual([]);
});

describe('in a tree, a neighbor that is removed', () => {
  test('is the parent no longer, though it had only brought rumors and said nothing of trees', () => {
    const node = inTree(a, b)
      .receive(a, rumor('Ann', 1, 'x'))
      .wait(1_000);
    node.node.removePeer(a);
    node.node.addPeer(a);
    node
      .receive(a, KNOWS_TREES)
      .receive(b, rumor('Ann', 2, 'y'))
      .wait(1_000);
    expect(told(node)).toContain('Ann 3 wanted of 2');
  });

  test('is not asked for what it had shown to hold', () => {
    const node = inTree(a, b).receive(a, rumor('Ann', 2, 'y'));
    node.node.removePeer(a);
    const sent = node.skip().wait(5_000).takeSent();
    expect(sent.filter(({ to }) => to === a)).toEqual([]);
  });
});

describe('in a tree, a hostile neighbor', () => {
  test('that claims to hold the rumors of names that it invents is asked a bounded number of times', () => {
    const node = inTree(a);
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
    const asked = told(node.wait(60_000));
    expect(asked.length).toBeLessThan(10_000 + 8 * 4_096 + 1);
    expect(told(node.wait(60_000))).toEqual([]);
    expect(node.node.vector()).toEqual([]);
  });

  test('that has one entry queued and canceled without end fills no memory: the queue leaves early', () => {
    const node = inTree(a, b)
      .receive(b, rumor('Ann', 1, 'x'))
      .skip();
    for (let round = 1; round < LIMITS.origins; round++) node.receive(a, KNOWS_TREES, says('Ann', 2));
    expect(told(node.receive(a, KNOWS_TREES))).toContain('Ann 2 told to 1');
  });

  test('that invents names without end keeps no neighbor from being asked for what it has', () => {
    const node = inTree(a, b).receive(b, rumor('Ann', 1, 'x'));
    const invented = Array.from({ length: 5_000 }, (_, at) => ({
      origin: `x${at}`,
      nextId: 2,
      age: 0,
      isWanted: false,
      hops: 0,
    }));
    node.receive(a, treeStatus(invented)).skip();
    expect(told(node.receive(b, says('Ann', 3), says('Bob', 2)).wait(100))).toEqual(
      expect.arrayContaining(['Ann 2 wanted of 2', 'Bob 1 wanted of 2']),
    );
  });

  test('that claims any distance from an origin spoils no datagram of this node', () => {
    const node = inTree(a, b).receive(a, rumor('Ann', 1, 'x'), says('Ann', 2, false, 0, 2 ** 32 - 1));
    expect(unreadable(node)).toEqual([]);
  });

  test('that claims to have been first is tried, and takes the place of no other before it has brought a rumor', () => {
    const node = inTree(a, b).receive(b, rumor('Ann', 1, 'x'));
    const entries: string[] = [];
    for (let id = 2; id < 12; id++) {
      entries.push(...told(node.receive(a, says('Ann', id, false, 500)).wait(500)));
      node.receive(b, rumor('Ann', id, 'x'));
    }
    expect(entries).toContain('Ann 2 wanted of 1');
    expect(entries.filter((entry) => entry.endsWith('told to 2'))).toEqual([]);
    node.receive(a, rumor('Ann', 12, 'x')).receive(b, rumor('Ann', 12, 'x'));
    expect(told(node.wait(500))).toEqual(expect.arrayContaining(['Ann 13 wanted of 1', 'Ann 13 told to 2']));
  });
});
