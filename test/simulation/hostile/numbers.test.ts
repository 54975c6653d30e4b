// Tests that extreme values in packets, such as hop limits and search budgets, cause only bounded work.

import { expect, test } from 'vitest';
import { nodeNameOf } from '../../../src/core/protocol/epoch.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import {
  dataReply,
  type Packet,
  privateMessage,
  routeRumor,
  rumor,
  searchRequest,
  simple,
  treeStatus,
} from '../../../src/core/protocol/packet.js';
import {
  COURSE,
  CourseHarness,
  courseVector,
  DEFAULT,
  MODES,
  NodeHarness,
  originOf,
  peer,
  rumorFrom,
  vector,
} from '../../core/node-harness.js';
import { MemoryNetwork } from '../../support/memory-network.js';
import { datagramsOut } from '../../support/ring.js';

// These tests check that large numbers, counts and lengths in a datagram cannot cause work or memory use out of
// proportion to the datagram's size.

const MAX_UINT32 = 2 ** 32 - 1;
const [a, b, c] = [peer(1), peer(2), peer(3)];

test.each(MODES)(
  'a packet with a hop limit of 2³² - 1 is forwarded a bounded number of times in a forged routing loop ($name mode)',
  ({ mode, rumorFrom }) => {
    const network = new MemoryNetwork(1, {}, mode);
    const settings = { antiEntropy: 0, idRecoveryTimeout: 0 };
    const nodes = [0, 1].map((index) => network.spawn({ name: `n${index}`, index, peers: [1 - index], settings }));
    const send = (packet: Packet, from: number, to: number) =>
      network.sendPacket(packet, network.peer(from), network.peer(to));
    for (const to of [0, 1]) send(rumorFrom('absent', 1, 'x'), 1 - to, to);
    network.run(5_000);
    const before = nodes.map(datagramsOut);
    send(privateMessage('x', 1, 'x', 'absent', MAX_UINT32), 9, 0);
    network.run(5_000);
    const sentCount = nodes.reduce((sum, node, at) => sum + datagramsOut(node) - (before[at] as number), 0);
    expect(sentCount).toBeLessThanOrEqual(LIMITS.hops);
  },
);

test.each([
  { ...DEFAULT, packetCount: 1 },
  { ...COURSE, packetCount: LIMITS.blocksPerReply },
])(
  'a node in the $name mode forwards a reply with 10,000 empty blocks in $packetCount packets',
  ({ Harness, rumorFrom, packetCount }) => {
    const empty = { hashValue: new Uint8Array(0), data: new Uint8Array(0) };
    const node = new Harness({ peers: [a, b] }).receive(a, rumorFrom('Ann', 1, 'x')).clear();
    node.receive(
      b,
      dataReply(
        'Bob',
        'Ann',
        9,
        empty.hashValue,
        empty.data,
        Array.from({ length: 10_000 }, () => empty),
      ),
    );
    expect(node.takeSent()).toHaveLength(packetCount);
  },
);

test('a node caps the budget of a search request before forwarding it', () => {
  const node = new NodeHarness({ peers: [a, b] }).receive(a, searchRequest('Ann', Number.MAX_SAFE_INTEGER, ['*']));
  expect(node.takeSent()).toMatchObject([{ packet: { budget: LIMITS.searchBudget - 1 }, to: b }]);
});

test('a node drops simple messages and tree packets that contain a 60,000-byte name', () => {
  const name = 'x'.repeat(60_000);
  const entry = { origin: name, nextId: 9, age: 0, isWanted: true, hops: 0 };
  const nodes = [
    new CourseHarness({ simple: true }).receive(a, simple(name, '', 'x')),
    new NodeHarness().receive(a, treeStatus([entry])),
  ];
  for (const node of nodes) expect(node.takeEvents('dropped')).toMatchObject([{ reason: 'bad-name' }]);
});

test('a node forwards large unknown fields of a route rumor but does not store them', () => {
  const received = routeRumor(originOf('A'), 1, new Uint8Array(60_000));
  const node = new NodeHarness({ peers: [a, b] }).receive(a, received);
  expect(node.takeRumors()).toEqual([{ rumor: received, to: b }]);
  expect(node.wait(1_000).meet(c).clear().receive(c, vector()).takeRumors()).toEqual([
    { rumor: routeRumor(originOf('A'), 1), to: c },
  ]);
});

test('an origin with 5,000 rumors does not starve another origin while a course node catches up', () => {
  const node = new CourseHarness({ peers: [a], settings: { extensions: 1 } });
  for (let id = 1; id <= 5_000; id++) node.receive(a, rumor('many', id, 'x'.repeat(1_000)));
  node
    .receive(a, rumor('Ann', 1, 'x'))
    .wait(10_000)
    .clear();
  let next = 1;
  for (let hasAnn = false; node.now < 15_000 && !hasAnn; node.wait(10)) {
    node.receive(c, courseVector('many', next));
    const sent = node.takeRumors().filter(({ to }) => to === c);
    hasAnn = sent.some((each) => each.rumor.origin === 'Ann');
    next = Math.max(next, ...sent.map((each) => each.rumor.id + 1));
  }
  expect(node.now).toBeLessThan(15_000);
});

/**
 * Lets a Peerster peer catch up with 5,000 rumors from one origin and then with the rumors from Ann, until the peer has
 * all of Ann's rumors. Returns the elapsed time and the number of rumors that the peer has received from the long origin.
 */
function catchUpWithAnn(hasNewMessage: boolean): { elapsedMs: number; received: number } {
  const node = new NodeHarness({ peers: [a, c] });
  for (let id = 1; id <= 5_000; id++) node.receive(a, rumorFrom('many', id, 'x'.repeat(1_000)));
  node
    .receive(a, rumorFrom('Ann', 1, 'x'))
    .wait(10_000)
    .clear();
  const start = node.now;
  const nextIds = new Map<string, number>();
  const nextIdOf = (origin: string): number => nextIds.get(nodeNameOf(origin)) ?? 1;
  for (; node.now < start + 10_000 && nextIdOf('Ann') <= (hasNewMessage ? 2 : 1); node.wait(10)) {
    if (hasNewMessage && nextIdOf('many') > 100) node.receive(a, rumorFrom('Ann', 2, 'x'));
    node.receive(c, vector('many', nextIdOf('many'), 'Ann', nextIdOf('Ann')));
    for (const { packet } of node.takeSent().filter(({ to }) => to === c))
      if (packet.kind === 'rumor' && packet.id === nextIdOf(packet.origin))
        nextIds.set(nodeNameOf(packet.origin), packet.id + 1);
      else if (packet.kind === 'checkpoint') {
        const entries = packet.entries.map(({ origin, ranges }) => {
          const nextId = nextIdOf(origin);
          return { origin, nextId, ranges: ranges.filter(({ to }) => to > nextId), isRefused: false };
        });
        node.receive(c, { kind: 'checkpointReport', number: packet.number, entries });
      }
  }
  expect(nextIdOf('Ann')).toBe(hasNewMessage ? 3 : 2);
  return { elapsedMs: node.now - start, received: nextIdOf('many') - 1 };
}

test('an origin with 5,000 rumors does not starve another origin while a Peerster peer catches up', () => {
  expect(catchUpWithAnn(false).elapsedMs).toBeLessThan(5_000);
});

test('an origin with 5,000 rumors does not delay a new message from another origin while a Peerster peer catches up', () => {
  expect(catchUpWithAnn(true).received).toBeLessThan(1_000);
});
