// Tests that the origin table never fills for good: eviction, tombstones and expiry.

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import type { Peer } from '../../../src/core/protocol/context.js';
import { joinOrigin, nodeNameOf } from '../../../src/core/protocol/epoch.js';
import { isRumor, rumor, STANDARD_CAPABILITIES } from '../../../src/core/protocol/packet.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import { MODES, NodeHarness, type NodeHarnessOptions, peer } from '../node-harness.js';

const [a, b, c] = [peer(1), peer(2), peer(3)];
const CAPACITY = 64;
const MEMORY = CAPACITY * 8 * 1_600;
const PERIOD_MS = 2_000;

function namesOf({ node }: NodeHarness): string[] {
  return node.vector().map(({ identifier }) => nodeNameOf(identifier));
}

/** Connects `left` (at address a) to `right` (at address b) for `ms` milliseconds. Returns the packets, by kind. */
function connect(left: NodeHarness, right: NodeHarness, ms: number): { rumors: number; statuses: number } {
  const counts = { rumors: 0, statuses: 0 };
  const deliver = (sender: NodeHarness, from: Peer, receiver: NodeHarness, address: Peer): void => {
    for (const { packet, to } of sender.takeSent()) {
      if (to !== address) continue;
      counts[isRumor(packet) ? 'rumors' : 'statuses']++;
      receiver.receive(from, packet);
    }
  };
  for (let elapsed = 0; elapsed < ms; elapsed += 20) {
    deliver(left.wait(20), a, right.wait(20), b);
    deliver(right, b, left, a);
  }
  return counts;
}

describe.each(MODES)('evicting origins in the $name mode', ({ Harness, originOf, rumorFrom, vector }) => {
  /** Sends fake origins for `periods` periods of the quota. */
  function flood(node: NodeHarness, from: Peer, prefix: string, periods = 12): void {
    for (let period = 0; period < periods; period++) {
      const fakes = Array.from({ length: CAPACITY }, (_, at) => rumorFrom(`${prefix} ${period} ${at}`, 1, '.'));
      node.receive(from, ...fakes).wait(PERIOD_MS);
    }
  }

  test('a full table evicts from the peer that introduced the most origins', () => {
    const node = new Harness({ memory: MEMORY }).meet(a, b);
    flood(node, a, 'fake');
    node.publish('own').receive(b, rumorFrom('Ann', 1, 'x'));
    flood(node, a, 'more', 100);
    expect(namesOf(node)).toEqual(expect.arrayContaining(['Me', 'Ann']));
    expect(namesOf(node).length).toBeLessThanOrEqual(CAPACITY);
  });

  test('a new origin is accepted after many peers have taken the last slot', () => {
    const node = new Harness({ memory: MEMORY });
    for (let at = 0; at < 2 * CAPACITY; at++) node.receive(peer(100 + at), rumorFrom(`fake ${at}`, 1, '.'));
    expect(namesOf(node)).toHaveLength(CAPACITY);
    node.wait(PERIOD_MS).receive(b, rumorFrom('Ann', 1, 'x'));
    expect(namesOf(node)).toContain('Ann');
  });

  test('a flood through the only neighbor displaces neither earlier origins nor blocks later ones', () => {
    const node = new Harness({ memory: MEMORY, peers: [a] }).receive(a, rumorFrom('Ann', 1, 'x'));
    flood(node, a, 'fake', 100);
    expect(namesOf(node.receive(a, rumorFrom('Bob', 1, 'y')))).toEqual(expect.arrayContaining(['Ann', 'Bob']));
  });

  test("discovered peers cannot displace a configured peer's origins", () => {
    const node = new Harness({ memory: MEMORY, peers: [a] });
    flood(node, a, 'honest', 1);
    const honest = namesOf(node);
    for (let at = 0; at < 20; at++) flood(node, peer(100 + at), `fake ${at}`, 2);
    expect(namesOf(node)).toEqual(expect.arrayContaining(honest));
  });

  test('an evicted origin continues with its next message and is not delivered twice', () => {
    const node = new Harness({ memory: MEMORY, peers: [a] }).receive(a, rumorFrom('Ann', 1, 'x'));
    node.run((core) => core.rumors.remove([originOf('Ann')]));
    flood(node, a, 'fake', 100);
    node.receive(a, rumorFrom('Ann', 1, 'x'), rumorFrom('Ann', 2, 'y'));
    expect(node.log.filter((line) => line.startsWith('Ann'))).toEqual(['Ann 1 x', 'Ann 2 y']);
  });

  test.each(['mongering', 'tree'] as const)(
    'two full nodes stop sending each other rumors with %s',
    { tags: ['slow'] },
    (name) => {
      const [left, right] = [b, a].map((other) => {
        const settings = { extensions: 1, antiEntropy: 1_000 };
        const node = new Harness({
          memory: MEMORY,
          peers: [other, c],
          settings,
          seed: other.port,
          strategy: BUILT_IN_STRATEGIES[name],
        });
        flood(node, c, `fake ${other.port}`);
        return node.receive(other, { ...vector(), capabilities: STANDARD_CAPABILITIES }).clear();
      }) as [NodeHarness, NodeHarness];
      connect(left, right, 200_000);
      expect(connect(left, right, 20_000).rumors).toBe(0);
      for (const { log } of [left, right]) expect(new Set(log).size).toBe(log.length);
    },
  );
});

describe('expiring origins', () => {
  const AGE_MS = 16_000;
  const ANN = joinOrigin('Ann', '0'.repeat(16));

  function createNode(name: string, other: Peer, settings: NodeHarnessOptions['settings'] = {}): NodeHarness {
    const defaults = { antiEntropy: 1_000, originExpiry: AGE_MS };
    return new NodeHarness({ name, peers: [other], settings: { ...defaults, ...settings } });
  }

  function message(id: number, at: number) {
    const publishedAt = VIRTUAL_EPOCH_MS + at;
    return rumor(ANN, id, `m${id}`, undefined, { publishedAt, requestId: '', requestIndex: 0, previous: undefined });
  }

  test('an old origin is removed only after its last message has left the log', () => {
    const node = createNode('Me', a, { maxLogEntries: 2 }).receive(a, message(1, 0));
    expect(node.wait(2 * AGE_MS).hasRemoved(ANN, a)).toBe(false);
    expect(node.publish('x', 'y').wait(AGE_MS).hasRemoved(ANN, a)).toBe(true);
  });

  test('a publication time in the future does not postpone the expiry', () => {
    const node = createNode('Me', a, { maxLogEntries: 2 }).receive(a, message(1, 1e10)).publish('x', 'y');
    expect(node.wait(AGE_MS / 2).hasRemoved(ANN, a)).toBe(false);
    expect(node.wait(AGE_MS).hasRemoved(ANN, a)).toBe(true);
  });

  test('an expired origin that publishes again continues without a gap', () => {
    const node = createNode('Me', a, { maxLogEntries: 2 }).receive(a, message(1, 0)).publish('x', 'y');
    node.wait(2 * AGE_MS).receive(a, message(2, 2 * AGE_MS));
    expect(node.log.at(-1)).toBe('Ann 2 m2');
  });

  test.each([
    { originExpiry: AGE_MS, maxLogEntries: 9 },
    { originExpiry: 100 * AGE_MS, maxLogEntries: 9 },
    { originExpiry: 100 * AGE_MS, maxLogEntries: 2 },
  ])('a joiner receives a silent origin from a peer with %o', (settings) => {
    const old = createNode('Old', b, settings).receive(c, message(1, 0), message(2, 0), message(3, 0));
    old.run((core) => core.removePeer(c));
    const joiner = createNode('New', a).wait(2 * AGE_MS);
    connect(old.wait(2 * AGE_MS).clear(), joiner.clear(), 5_000);
    const { rumors, statuses } = connect(old, joiner, 20_000);
    expect([rumors, joiner.log.slice(-old.log.length)]).toEqual([0, old.log]);
    expect(statuses).toBeLessThan(45);
  });

  test('a node reports a gap for the last messages of an origin that its neighbor removed during a partition', () => {
    const neighbor = createNode('Neighbor', b, { maxLogEntries: 2 });
    const node = createNode('Me', a);
    // The neighbor removes another origin first, so the node has already read its tombstones when the partition begins.
    neighbor.receive(b, { ...message(1, -2 * AGE_MS), origin: 'ended' }).publish('v', 'w');
    connect(neighbor.receive(b, message(1, 0)), node, AGE_MS / 2);
    neighbor.receive(b, message(2, 0), message(3, 0)).publish('x', 'y');
    connect(neighbor.wait(2 * AGE_MS).clear(), node.wait(2 * AGE_MS).clear(), 20_000);
    expect(node.node.nextId(ANN)).toBe(4);
    expect(node.takeEvents('gap')).toMatchObject([{ origin: ANN, firstId: 2, lastId: 3 }]);
    expect(connect(neighbor, node, 20_000).statuses).toBeLessThan(45);
  });

  test.each([3, 4])("a node that removed an origin after ID %i continues beyond its neighbor's gap", (lastId) => {
    const messages = [1, 2, 3, 4, 5, 6, 7].map((id) => message(id, 0));
    const neighbor = createNode('Neighbor', b, { maxLogEntries: 20 });
    const source = createNode('Source', a, { maxLogEntries: 2 });
    // The neighbor gets IDs 2..3 and 6..7. A request for ID 1 reveals only the first range, which the node declines.
    for (const batch of [messages.slice(0, 3), messages.slice(3)])
      connect(neighbor, source.receive(a, ...batch).clear(), 3_000);
    expect(neighbor.takeEvents('gap')).toMatchObject([{ lastId: 1 }, { firstId: 4, lastId: 5 }]);

    const node = createNode('Me', a, { maxLogEntries: 4 }).receive(a, ...messages.slice(0, lastId));
    node.publish('v', 'w', 'x', 'y').wait(2 * AGE_MS);
    expect(namesOf(node)).not.toContain('Ann');
    connect(neighbor.wait(node.now - neighbor.now).clear(), node.clear(), 20_000);
    expect(node.takeEvents('gap')).toMatchObject([{ origin: ANN, firstId: lastId + 1, lastId: 5 }]);
    expect(node.log).toEqual(expect.arrayContaining(['Ann 6 m6', 'Ann 7 m7']));
    expect(connect(neighbor, node, 20_000).statuses).toBeLessThan(45);
  });

  /** Gives a node one message from each of `count` origins that ended long ago. */
  function addEnded(node: NodeHarness, count: number): void {
    for (let at = 0; at < count; at++)
      node.receive(c, { ...message(1, at - 10 * AGE_MS), origin: `ended ${at}` }).wait(PERIOD_MS);
  }

  function createSmallNode(maxLogEntries: number): NodeHarness {
    const settings = { antiEntropy: 1_000, originExpiry: AGE_MS, maxLogEntries };
    return new NodeHarness({ memory: MEMORY, peers: [a, c], settings });
  }

  test('a full table evicts a silent origin for a new origin, and reports the limit', () => {
    const node = createSmallNode(100);
    addEnded(node, CAPACITY + 1);
    node.receive(a, message(1, node.now)).wait(PERIOD_MS).receive(a, message(1, node.now));
    expect(namesOf(node)).toContain('Ann');
    expect(namesOf(node)).not.toContain('ended 0');
    expect(node.limits).toContain('origins');
  });

  test('a node that has deleted a tombstone treats the origin as new, and then settles', () => {
    const old = [message(1, -20 * AGE_MS), message(2, -20 * AGE_MS)];
    const node = createSmallNode(4).receive(a, ...old);
    addEnded(node, 3 * CAPACITY);
    expect(node.node.nextId(ANN)).toBe(1);
    const keeper = createNode('Keeper', b)
      .wait(node.now)
      .receive(b, ...old, message(3, node.now));
    keeper.clear();
    node.clear();
    // The log has room for only four entries, so read it after every step.
    const logged = new Set<string>();
    for (let step = 0; step < 500; step++) {
      connect(keeper, node, 20);
      for (const entry of node.log) if (entry.startsWith('Ann ')) logged.add(entry);
    }
    expect([...logged].map((entry) => entry.split(' ')[1])).toEqual(['1', '2', '3']);
    expect(node.takeEvents('gap').filter(({ origin }) => origin === ANN)).toEqual([]);
    expect(node.node.nextId(ANN)).toBe(4);
    expect(connect(keeper, node, 10_000).rumors).toBe(0);
  });

  test('an own message stays in the backlog after its origin has become silent', () => {
    expect(
      createNode('Me', a)
        .publish('x')
        .wait(2 * AGE_MS).node.backlogCount,
    ).toBe(1);
  });

  test('forged times in the future do not keep a new origin out', () => {
    const node = createSmallNode(4);
    for (let at = 0; at < 3 * CAPACITY; at++)
      node.receive(c, { ...message(1, 1e12), origin: `fake ${at}` }).wait(PERIOD_MS);
    expect(node.receive(a, message(1, 0)).log.at(-1)).toBe('Ann 1 m1');
  });

  const YEAR_MS = 365 * 86_400_000;

  test.each([
    ['receiver', YEAR_MS],
    ['publisher', -YEAR_MS],
  ])('messages arrive although the clock of the %s is wrong by a year', (wrong, offsetMs) => {
    const [publisher, receiver] = [createNode('Publisher', b), createNode('Receiver', a)];
    const skewed = wrong === 'receiver' ? receiver : publisher;
    skewed.clockOffsetMs = offsetMs;
    connect(publisher.publish('one', 'two', 'three'), receiver, 4_000);
    expect([receiver.log.length, receiver.log]).toEqual([3, publisher.log]);
  });

  test.each([
    ['behind and is then corrected', -YEAR_MS, 0],
    ['stepped ahead and is then corrected', YEAR_MS, 0],
    ['still behind', -YEAR_MS, -YEAR_MS],
  ])('a joiner receives recent history from a relay whose clock is %s', (_, first, second) => {
    const relay = createNode('Relay', b, { maxLogEntries: 2 });
    relay.clockOffsetMs = Math.min(first, 0);
    relay.receive(c, message(1, 0), message(2, 0), message(3, 0)).run((core) => core.removePeer(c));
    relay.clockOffsetMs = first;
    relay.wait(3_000).clockOffsetMs = second;
    const joiner = createNode('New', a).wait(3_000);
    connect(relay.clear(), joiner.clear(), 5_000);
    expect(joiner.log.slice(-2)).toEqual(['Ann 2 m2', 'Ann 3 m3']);
  });

  test('a joiner receives the old messages of an origin that is still active', () => {
    const old = createNode('Old', b).receive(c, ...[1, 2, 3, 4].map((id) => message(id, 0)));
    old.wait(2 * AGE_MS).receive(c, message(5, 2 * AGE_MS));
    const joiner = createNode('New', a).wait(2 * AGE_MS);
    connect(old.clear(), joiner.clear(), 5_000);
    expect(joiner.log).toHaveLength(5);
  });
});
