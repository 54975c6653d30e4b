// Tests how a node recovers messages from its peers after its log was damaged or restored from an old backup.

import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../src/core/protocol/context.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import { FakeDurableLog, rumorEntry } from '../fake-durable-log.js';
import {
  COURSE,
  CourseHarness,
  courseVector,
  DEFAULT,
  MODES,
  type NodeHarness,
  peer,
  type TestMode,
} from '../node-harness.js';

const [ann, bob, cid] = [peer(1), peer(2), peer(3)];
const NAMES = new Map([
  [ann, 'Ann'],
  [bob, 'Bob'],
  [cid, 'Cid'],
]);

/** A fully connected network that delivers packets between running nodes every 50 ms. */
class Network {
  private readonly nodes = new Map<Peer, NodeHarness>();
  private readonly logs: FakeDurableLog[] = [];

  constructor(
    private readonly mode: TestMode,
    private readonly settings: { readonly extensions?: number } = {},
  ) {}

  start(address: Peer, storage = new FakeDurableLog()): NodeHarness {
    const settings = { antiEntropy: 1_000, idRecoveryTimeout: 200, extensions: 1, ...this.settings };
    const peers = [...NAMES.keys()].filter((other) => other !== address);
    const node = new this.mode.Harness({
      arePeersUnknown: true,
      epoch: `${this.logs.length}`.padStart(16, '0'),
      name: NAMES.get(address) as string,
      peers,
      settings,
      storage,
      seed: this.logs.length,
    });
    this.nodes.set(address, node);
    this.logs.push(storage);
    return node;
  }

  stop(address: Peer): void {
    this.nodes.delete(address);
  }

  run(seconds: number): void {
    for (let step = 0; step < seconds * 20; step++) {
      for (const node of this.nodes.values()) node.wait(50);
      for (const log of this.logs) log.sync();
      for (const [from, node] of this.nodes)
        for (const { packet, to } of node.takeSent()) this.nodes.get(to)?.receive(from, packet);
    }
  }
}

const textsOf = (node: NodeHarness, origin: string) =>
  node.log
    .filter((line) => line.startsWith(`${origin} `))
    .map((line) => line.slice(origin.length + 1))
    .toSorted();

describe.each([{ extensions: 1 }, { extensions: 0 }])(
  'a node in the course mode that is restored from an old backup: %o',
  (settings) => {
    /** Sets up a network in which Ann has lost her last two messages. Only Bob has them, and Bob is stopped. */
    const start = () => {
      const network = new Network(COURSE, settings);
      const [log, replica] = [new FakeDurableLog(), new FakeDurableLog()];
      const node = network.start(ann, log);
      network.start(bob, replica);
      network.run(2);
      node.publish('one');
      const backup = log.restart({ nextOwnId: 4 });
      node.publish('two', 'three');
      network.run(5);
      network.stop(ann);
      network.stop(bob);
      return {
        network,
        restored: network.start(ann, backup),
        third: network.start(cid),
        startReplica: () => network.start(bob, replica.restart()),
      };
    };

    test('a node restored from an old backup, and its neighbors, recover the missing messages from a peer that starts later', () => {
      const { network, restored, third, startReplica } = start();
      network.run(60);
      startReplica();
      network.run(10);
      for (const node of [restored, third]) expect(textsOf(node, 'Ann')).toEqual(['1 one', '2 two', '3 three']);
    });

    test('a node restored from an old backup can publish new messages before it has recovered the missing messages', () => {
      const { network, restored, third, startReplica } = start();
      network.run(10);
      restored.publish('new');
      network.run(5);
      expect(textsOf(third, 'Ann')).toEqual(['1 one', '4 new']);
      const replica = startReplica();
      network.run(300);
      restored.publish('last');
      network.run(5);
      for (const node of [restored, third, replica])
        expect(textsOf(node, 'Ann')).toEqual(['1 one', '2 two', '3 three', '4 new', '5 last']);
    });
  },
);

/** Reports messages as damaged. Returns the IDs that are still damaged, which shrink as copies arrive. */
function damage(
  node: NodeHarness,
  storage: FakeDurableLog,
  origin: string,
  ...ids: readonly number[]
): ReadonlySet<number> {
  const damaged = new Set(ids);
  storage.segments.damage = { restore: (copy) => copy.origin === origin && damaged.delete(copy.id), abandon: () => {} };
  for (const id of ids) node.run(({ rumors }) => rumors.setDamaged(origin, id, true));
  return damaged;
}

describe.each([
  ['the default mode', DEFAULT, {}],
  ['the course mode', COURSE, { extensions: 1 }],
  ['the course mode without extensions', COURSE, { extensions: 0 }],
])('a node with a damaged log in %s', (_, mode, settings) => {
  const origin = mode.originOf('Bob');
  const entries = [1, 2, 3, 4, 5, 6].map((id) => rumorEntry(origin, id, `text ${id}`, bob));

  test('a node restores damaged messages even if its version vector does not fit in a datagram', () => {
    const network = new Network(mode, settings);
    const others = Array.from({ length: 300 }, (_, at) =>
      rumorEntry(mode.originOf(`${at}`.padStart(230, '0')), 1, 'text 1', bob),
    );
    const storage = new FakeDurableLog({ entries: [...others, ...entries] });
    const damaged = damage(network.start(ann, storage), storage, origin, 3, 4);
    network.start(bob, new FakeDurableLog({ entries: [...others, ...entries] }));
    network.run(10);
    expect([...damaged]).toEqual([]);
  });

  test('a node sends the messages between two damaged records to a peer that does not need the first record', () => {
    const network = new Network(mode, settings);
    const storage = new FakeDurableLog({ entries });
    damage(network.start(ann, storage), storage, origin, 2, 5);
    // This peer has already deleted the first two messages.
    const third = network.start(cid, new FakeDurableLog({ nextIds: new Map([[origin, 3]]) }));
    network.run(10);
    expect(textsOf(third, 'Bob')).toEqual(['3 text 3', '4 text 4']);
  });

  test('a node restores a damaged message from a peer that has received it after its first answer', () => {
    const network = new Network(mode, settings);
    const storage = new FakeDurableLog({ entries });
    const damaged = damage(network.start(ann, storage), storage, origin, 6);
    // The request stays open, because the third node never answers.
    const behind = network.start(bob, new FakeDurableLog({ entries: entries.slice(0, 5) }));
    network.run(2);
    behind.receive(ann, rumor(origin, 6, 'text 6'));
    network.run(2);
    expect([...damaged]).toEqual([]);
  });
});

test.each([{ extensions: 1 }, { extensions: 0 }])(
  'Status packets sent ahead of the anti-entropy schedule do not stop a node from requesting damaged messages in the course mode: %o',
  (settings) => {
    const entries = [1, 2, 3, 4, 5, 6].map((id) => rumorEntry('Bob', id, `text ${id}`, bob));
    const peers = [ann, bob, cid, peer(4)];
    const storage = new FakeDurableLog({ entries });
    const node = new CourseHarness({ peers, storage, settings: { coin: 0, antiEntropy: 1_000, ...settings } });
    damage(node, storage, 'Bob', 3, 4);
    // Once the records are abandoned, only anti-entropy asks a course node for them.
    node.wait(120_000);
    for (const each of peers) node.receive(each, courseVector('Bob', 3));
    let requestCount = 0;
    for (let id = 1; id <= 20; id++) {
      node.clear().receive(ann, rumor('Ann', id, 'x'));
      for (const { to } of node.takeRumors()) node.receive(to, courseVector('Bob', 3, 'Ann', id + 1));
      node.wait(500);
      const wants = node.takeStatuses().flatMap(({ status }) => status.want);
      requestCount += wants.filter(({ identifier, nextId }) => identifier === 'Bob' && nextId === 3).length;
    }
    expect(requestCount).toBeGreaterThan(8);
  },
);

describe('IDs of which a log has no record', () => {
  /** Returns a log with the messages 1 and 6 and the route rumor 5. */
  const logOf = (origin: string) =>
    new FakeDurableLog({ entries: [rumorEntry(origin, 1, 'one'), { ...rumorEntry(origin, 6, 'six'), routeCount: 1 }] });

  test.each(MODES.flatMap((mode) => ['Ann', 'Dan'].map((name) => ({ mode, name }))))(
    'a joiner logs one gap for the unrecorded IDs of $name if no node has them ($mode.name mode)',
    ({ mode, name }) => {
      const [network, origin] = [new Network(mode), mode.originOf(name)];
      const node = network.start(ann, logOf(origin));
      network.run(10);
      node.publish('new');
      const joiner = network.start(cid);
      network.run(15);
      expect(joiner.takeEvents('gap')).toMatchObject([{ origin, firstId: 2, lastId: 4 }]);
      expect(textsOf(joiner, name)).toContain('6 six');
    },
  );

  test.each(MODES)('a joiner fetches unrecorded IDs from another node ($name mode)', (mode) => {
    const network = new Network(mode);
    network.start(ann, logOf(mode.originOf('Dan')));
    const joiner = network.start(cid);
    network.run(2);
    network.start(
      bob,
      new FakeDurableLog({ entries: [1, 2, 3, 4].map((id) => rumorEntry(mode.originOf('Dan'), id, 'one')) }),
    );
    network.run(10);
    expect(textsOf(joiner, 'Dan')).toEqual(['1 one', '2 one', '3 one', '4 one', '6 six']);
  });

  test.each([
    ['Ann', 8],
    ['Dan', 2],
  ])('a course node receives placeholders only from the origin of the IDs (%s)', (origin, nextId) => {
    const network = new Network(COURSE, { extensions: 0 });
    const node = network.start(ann, logOf(origin));
    network.run(10);
    node.publish('new');
    const joiner = network.start(cid);
    network.run(15);
    expect(joiner.node.nextId(origin)).toBe(nextId);
  });
});

test('a node in the course mode still serves a recovered message after it has published its next message', () => {
  const storage = new FakeDurableLog({ entries: [rumorEntry('Ann', 1, 'one')], nextOwnId: 3 });
  const network = new Network(COURSE);
  const node = network.start(ann, storage);
  network.run(10);
  node.receive(bob, rumor('Ann', 2, 'found', new Uint8Array(8))).publish('new');
  const third = network.start(cid);
  network.run(10);
  expect(textsOf(third, 'Ann')).toEqual(['1 one', '2 found', '3 new']);
});
