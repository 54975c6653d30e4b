// Tests history starts, gaps and joining without history (section H of docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import type { Peer } from '../../../src/core/protocol/context.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import {
  type HistoryRange,
  historyPacket,
  isStatusPacket,
  type Packet,
  rumor,
  statusOf,
  withoutIntroduction,
} from '../../../src/core/protocol/packet.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import { decode, encode } from '../../../src/wire/codec.js';
import { TestLogDisk } from '../../node/storage/log/test-log-disk.js';
import { StorageHarness } from '../../node/storage/storage-harness.js';
import { entryAt } from '../../support/messages.js';
import { FakeDurableLog } from '../fake-durable-log.js';
import {
  COURSE,
  CourseHarness,
  courseVector,
  DEFAULT,
  DEFAULT_CAPABILITIES,
  dropsOf,
  MODES,
  NodeHarness,
  type NodeHarnessOptions,
  originOf,
  peer,
  type TestMode,
  vector,
} from '../node-harness.js';

const [a, b, c] = [peer(1), peer(2), peer(3)];
const LATENCY_MS = 10;

/** Nodes that exchange encoded packets with a fixed latency. */
class Network {
  readonly nodes = new Map<Peer, NodeHarness>();
  readonly down = new Set<Peer>();

  constructor(
    private readonly mode: TestMode,
    private readonly defaults: NodeHarnessOptions = {},
  ) {}

  start(address: Peer, options: NodeHarnessOptions): NodeHarness {
    const base = { extensions: 1, antiEntropy: 1_000, amplificationLimit: 3, idRecoveryTimeout: 200 };
    const settings = { ...base, ...this.defaults.settings, ...options.settings };
    const node = new this.mode.Harness({
      seed: address.port,
      arePeersUnknown: true,
      ...this.defaults,
      ...options,
      settings,
    });
    this.nodes.set(address, node);
    return node;
  }

  run(ms: number, onStep?: () => void): void {
    for (let elapsed = 0; elapsed < ms; elapsed += LATENCY_MS) {
      onStep?.();
      const sent = [...this.nodes].flatMap(([from, node]) => node.takeSent().map((each) => ({ ...each, from })));
      for (const node of this.nodes.values()) node.wait(LATENCY_MS);
      for (const { packet, from, to } of sent)
        if (!this.down.has(from) && !this.down.has(to))
          this.nodes.get(to)?.receive(from, decode(encode(packet, 'course'), 'course') as Packet);
    }
  }
}

/** Returns the IDs in a node's log, with each gap formatted as `first-last reason`. */
function idsOf({ node: { log } }: NodeHarness): (number | string)[] {
  return Array.from({ length: log.end - log.oldest }, (_, index) => {
    const entry = entryAt(log, log.oldest + index);
    const { gap } = entry;
    return gap === undefined ? entry.id : `${gap.firstId}-${gap.lastId} ${gap.reason}`;
  });
}

function publish(node: NodeHarness, count: number): NodeHarness {
  for (let index = 0; index < count; index++) node.publish(`message ${index}`);
  return node;
}

/** Returns a range of Ann's rumors. Only the default mode has publication times. */
function rangeIn(mode: TestMode, firstId: number, nextId: number): HistoryRange[] {
  return [
    { origin: mode.originOf('Ann'), firstId, nextId, publishedAt: mode === COURSE ? undefined : VIRTUAL_EPOCH_MS },
  ];
}

/** Makes `from` repeat a history start until the node has stopped waiting for its other neighbors. */
function claimStart(node: NodeHarness, from: Peer, ranges: HistoryRange[]): NodeHarness {
  for (let second = 0; second < 7; second++)
    node.receive(from, historyPacket('start', ranges, DEFAULT_CAPABILITIES)).wait(1_000);
  return node;
}

describe.each<[string, TestMode, NodeHarnessOptions]>([
  ['the default mode', DEFAULT, {}],
  ['the course mode', COURSE, {}],
  ['the course mode with trees', COURSE, { strategy: BUILT_IN_STRATEGIES.tree }],
])('history in %s', (_name, mode, defaults) => {
  test('a joiner skips to the history start of its only neighbor and receives new messages', () => {
    const network = new Network(mode, defaults);
    const ann = publish(network.start(a, { name: 'Ann', settings: { maxLogEntries: 3 } }), 10);
    const joiner = network.start(b, { peers: [a] });
    network.run(2_000);
    ann.publish('new');
    network.run(1_000);
    expect(idsOf(joiner)).toEqual(['1-7 unavailable', 8, 9, 10, 11]);
  });

  test.each([
    [6, ['1-4 unavailable', 5, 6, 7, 8, 9, 10]],
    [100, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]],
  ])(
    'a joiner waits for a briefly unreachable neighbor that retains %i messages',
    { tags: ['slow'] },
    (maxLogEntries, expected) => {
      const network = new Network(mode, defaults);
      const ann = network.start(a, { name: 'Ann', peers: [c], settings: { maxLogEntries: 3, idRecoveryTimeout: 0 } });
      network.start(c, { name: 'Cid', peers: [a], settings: { maxLogEntries } });
      for (let index = 0; index < 10; index++) network.run(100, publishOnce(ann));
      network.down.add(c);
      const joiner = network.start(b, { peers: [a, c] });
      network.run(3_000);
      expect(idsOf(joiner)).toEqual([]);
      network.down.clear();
      network.run(3_000);
      expect(idsOf(joiner)).toEqual(expected);
    },
  );

  test('a node waits for a silent neighbor although a removed neighbor has answered', () => {
    const added = peer(4);
    const node = new Network(mode, defaults).start(b, { peers: [a, c] });
    const start = historyPacket('start', rangeIn(mode, 8, 11), DEFAULT_CAPABILITIES);
    node.receive(a, start).wait(100);
    node.node.removePeer(a);
    node.node.addPeer(added);
    for (let round = 0; round < 4; round++) node.receive(added, start).wait(1_000);
    expect(idsOf(node)).toEqual([]);
    expect(idsOf(claimStart(node, added, rangeIn(mode, 8, 11)))).toEqual(['1-7 unavailable']);
  });

  test('a joiner catches up with a moving history start although another neighbor never answers', {
    tags: ['slow'],
  }, () => {
    const network = new Network(mode, defaults);
    const ann = publish(network.start(a, { name: 'Ann', settings: { maxLogEntries: 20 } }), 2_000);
    const joiner = network.start(b, { peers: [a, c] });
    network.run(7_000, () => publish(ann, 1));
    network.run(500);
    const [gap, first, ...rest] = idsOf(joiner);
    expect(gap).toBe(`1-${Number(first) - 1} unavailable`);
    expect([rest.length, rest.at(-1)]).toEqual([2_700 - Number(first), 2_700]);
  });
});

function publishOnce(node: NodeHarness): () => void {
  let isDue = true;
  return () => {
    if (isDue) node.publish('message');
    isDue = false;
  };
}

/** Lets time pass while `a` has discarded the first messages, and `b` offers `offered` without sending it. */
function runOffersIn(mode: TestMode, node: NodeHarness, seconds: number, offered?: HistoryRange[]): NodeHarness {
  for (let second = 0; second < seconds; second++) {
    node.receive(a, historyPacket('start', rangeIn(mode, 5, 9), DEFAULT_CAPABILITIES));
    if (offered !== undefined) node.receive(b, historyPacket('offer', offered, DEFAULT_CAPABILITIES));
    node.wait(1_000);
  }
  return node;
}

describe.each(MODES)('history offers in the $name mode', (mode) => {
  const { Harness, originOf, rumorFrom, vector } = mode;
  const range = rangeIn.bind(undefined, mode);
  const runOffers = runOffersIn.bind(undefined, mode);
  const extended = (options: NodeHarnessOptions = {}) =>
    new Harness({ peers: [a], ...options, settings: { extensions: 1, ...options.settings } });

  test('a node skips nothing until a credible neighbor withdraws its offer, and delivers other origins', () => {
    const node = runOffers(extended({ peers: [a, b] }), 600, range(1, 9));
    expect(idsOf(node.receive(a, rumorFrom('Cid', 1, 'x')))).toEqual([1]);
    expect(idsOf(runOffers(node, 7, range(9, 9)))).toEqual([1, '1-4 unavailable']);
  });

  test.each([1, 100])('an offer that was repeated for %i s outlasts a short silence, but not a minute', (seconds) => {
    const node = runOffers(extended({ peers: [a, b] }), seconds, range(1, 9));
    expect(idsOf(runOffers(node, 25))).toEqual([]);
    expect(idsOf(runOffers(node, 45))).toEqual(['1-4 unavailable']);
  });

  test.each([
    [1, []],
    [3, ['1-2 unavailable']],
  ])('an offer from ID %i stands while thousands of other origins are on offer', (firstId, expected) => {
    const node = extended({ peers: [a, b] });
    node.receive(a, historyPacket('offer', range(5, 9), DEFAULT_CAPABILITIES));
    node.receive(b, historyPacket('offer', range(firstId, 9), DEFAULT_CAPABILITIES));
    for (let index = 0; index < 5 * LIMITS.historyWaits; index++) {
      const other = range(1, 2).map((each) => ({ ...each, origin: originOf(`other${index}`) }));
      node.receive(a, historyPacket('offer', other, DEFAULT_CAPABILITIES));
    }
    expect(idsOf(runOffers(node, 25))).toEqual(expected);
  });

  test('a node repeats its queries less often during a long wait', () => {
    const node = runOffers(extended({ peers: [a, b] }), 20, range(1, 9)).clear();
    const sent = runOffers(node, 10, range(1, 9)).takeSent();
    expect(sent.filter(({ to }) => to === b)).toHaveLength(4);
  });

  test('a node neither delivers nor serves skipped IDs, even after a restart', () => {
    const storage = new FakeDurableLog();
    const node = extended({ storage }).receive(a, rumorFrom('Ann', 1, 'x'));
    claimStart(node, a, range(5, 6)).receive(a, rumorFrom('Ann', 3, 'late'), rumorFrom('Ann', 5, 'y'));
    const restarted = extended({ storage: storage.restart() }).receive(a, rumorFrom('Ann', 2, 'late'));
    expect(idsOf(restarted)).toEqual([1, '2-4 unavailable', 5]);
    restarted.clear().receive(a, { ...vector('Ann', 2), capabilities: DEFAULT_CAPABILITIES });
    expect(restarted.takeSent()).toMatchObject([{ packet: { history: { kind: 'offer', ranges: range(5, 6) } } }]);
  });

  test('a node drops malformed history starts', () => {
    const malformed = [
      range(0, 5),
      range(6, 5),
      range(5, 6).map((each) => ({ ...each, origin: '' })),
      Array.from({ length: 33 }, () => range(5, 6)).flat(),
    ];
    const node = extended().receive(
      a,
      ...malformed.map((ranges) => historyPacket('offer', ranges, DEFAULT_CAPABILITIES)),
    );
    expect(dropsOf(node)).toEqual(malformed.map(() => 'bad-status'));
  });
});

test('a node believes a discovered peer once its address is validated', () => {
  const node = new NodeHarness({ peers: [a] });
  expect(idsOf(claimStart(node, b, rangeIn(DEFAULT, 5, 6)))).toEqual([]);
  expect(idsOf(claimStart(node.meet(b), b, rangeIn(DEFAULT, 5, 6)))).toEqual(['1-4 unavailable']);
});

test('the offer of a validated discovered peer prevents a skip for as long as the peer repeats it', () => {
  const node = runOffersIn(DEFAULT, new NodeHarness({ peers: [a] }).meet(b), 200, rangeIn(DEFAULT, 1, 9));
  expect(idsOf(node)).toEqual([]);
  expect(idsOf(runOffersIn(DEFAULT, node, 70))).toEqual(['1-4 unavailable']);
});

describe('a wait for a missing ID', () => {
  /** Returns a message about Ann's IDs from `firstId` to `lastId`. A neighbor with holes repeats the `wantedId`. */
  const report = (kind: 'offer' | 'start', firstId: number, lastId: number, wantedId?: number): Packet => {
    const ranges = rangeIn(DEFAULT, firstId, lastId + 1).map((range) => (wantedId ? { ...range, wantedId } : range));
    return historyPacket(kind, ranges, DEFAULT_CAPABILITIES);
  };
  const rumors = (...ids: number[]): Packet[] => ids.map((id) => DEFAULT.rumorFrom('Ann', id, 'x'));
  const takeQueriedIds = (node: NodeHarness, neighbor: Peer): number[] =>
    node
      .takeSent()
      .flatMap(({ packet, to }) => (to === neighbor && isStatusPacket(packet) ? withoutIntroduction(packet) : []))
      .flatMap((packet) => (packet.kind === 'history' && packet.history.kind === 'query' ? packet.history.ranges : []))
      .map(({ firstId }) => firstId);

  test('repeated offers cause no further queries while earlier rumors are arriving', () => {
    const node = new NodeHarness({ peers: [a, b] });
    for (let id = 1; id <= 5; id++) {
      node.receive(a, report('offer', 1_000, 1_009)).wait(10);
      node.receive(b, ...rumors(id));
    }
    expect(takeQueriedIds(node, b)).toEqual([1]);
  });

  test("the offer that reveals a neighbor's next hole causes a query at once", () => {
    const node = new NodeHarness({ peers: [a, b] }).receive(b, ...rumors(1, 2));
    node.receive(a, report('offer', 5, 7, 3)).wait(10);
    node.receive(b, ...rumors(3, 4, 5, 6, 7));
    node.receive(a, report('offer', 12, 19, 8)).wait(10);
    expect(takeQueriedIds(node, b)).toEqual([3, 8]);
  });

  test('a late offer of an earlier range does not withdraw the offer of the missing ID', () => {
    const node = new NodeHarness({ peers: [a, b] }).receive(a, ...rumors(1, 2, 3, 4));
    node.receive(b, report('offer', 5, 9, 5), report('offer', 1, 2, 1));
    claimStart(claimStart(node, a, rangeIn(DEFAULT, 8, 11)), a, rangeIn(DEFAULT, 8, 11));
    expect(idsOf(node)).toEqual([1, 2, 3, 4]);
  });

  test('an offer that follows a start does not delay the skip', () => {
    const node = new NodeHarness({ peers: [a, b] });
    node.receive(a, report('offer', 8, 10)).receive(b, report('offer', 5, 10));
    node.receive(a, report('start', 8, 10), report('offer', 8, 10)).receive(b, report('start', 5, 10));
    expect(idsOf(node)).toEqual(['1-4 unavailable']);
  });

  test('a start from before the fetch phase does not count as the reply to the fetch', () => {
    const node = new NodeHarness({ peers: [a, b] });
    node.receive(a, report('start', 5, 10)).receive(b, report('offer', 8, 10), report('start', 8, 10));
    expect(idsOf(node)).toEqual([]);
    expect(idsOf(node.receive(a, report('start', 6, 11)))).toEqual(['1-5 unavailable']);
  });

  test('an empty offer of a peer that is no longer a source does not split the gap', () => {
    const node = new NodeHarness({ peers: [a, b] }).receive(b, report('offer', 5, 4)).wait(1_000);
    expect(idsOf(claimStart(node, a, rangeIn(DEFAULT, 8, 11)))).toEqual(['1-7 unavailable']);
  });

  test('an origin of which neither node has rumors is not declined', () => {
    const node = new NodeHarness({ peers: [a] }).receive(a, report('offer', 1, 0));
    const entries = node.takeSent().flatMap(({ packet }) => (isStatusPacket(packet) ? statusOf(packet).want : []));
    expect(entries).toEqual([]);
  });

  test('one offer prevents a skip for as long as other packets arrive from the peer', () => {
    const node = new NodeHarness({ peers: [a] }).meet(b).receive(b, report('offer', 1, 9));
    for (let round = 0; round < 20; round++) claimStart(node.receive(b, vector()), a, rangeIn(DEFAULT, 5, 10));
    expect(idsOf(node)).toEqual([]);
  });

  test('an unvalidated peer cannot shorten the gap by claiming a low start', () => {
    const node = new NodeHarness({ peers: [a] });
    node
      .receive(a, report('offer', 8, 10))
      .receive(c, report('start', 2, 10))
      .receive(a, report('start', 8, 10));
    expect(idsOf(node)).toEqual(['1-7 unavailable']);
  });
});

describe('history in the course mode only', () => {
  const range = rangeIn.bind(undefined, COURSE);
  const runOffers = runOffersIn.bind(undefined, COURSE);
  const extended = (options: NodeHarnessOptions = {}) =>
    new CourseHarness({ peers: [a], ...options, settings: { extensions: 1, ...options.settings } });

  test('a node sends no history start to a course node', () => {
    const node = publish(extended({ peers: [], settings: { maxLogEntries: 1 } }), 3);
    expect(node.clear().receive(a, courseVector()).takeSent()).toEqual([]);
  });

  test('a node does not believe a discovered peer', () => {
    expect(idsOf(claimStart(extended(), b, range(5, 6)))).toEqual([]);
    expect(idsOf(claimStart(extended({ peers: [] }), b, range(5, 6)))).toEqual([]);
  });

  test('a peer that is not credible delays the gap by offering the missing ID, but not forever', () => {
    const node = extended().receive(b, courseVector());
    expect(idsOf(runOffers(node, 59, range(1, 9)))).toEqual([]);
    expect(idsOf(runOffers(node, 3, range(1, 9)))).toEqual(['1-4 unavailable']);
  });

  test('a node that keeps publishing under reused IDs skips its discarded rumors and republishes', () => {
    const network = new Network(COURSE);
    const bob = network.start(b, { settings: { maxLogEntries: 30 } });
    for (let id = 1; id <= 100; id++) bob.receive(c, rumor('Ann', id, 'old'));
    // The peer `c` never answers, so the wait takes the whole `historyTimeout`.
    const ann = network.start(a, { name: 'Ann', peers: [b, c] }).wait(200);
    const texts = Array.from({ length: 10 }, (_, index) => `new${index}`);
    for (const text of texts) {
      ann.publish(text);
      network.run(1_000);
    }
    expect(bob.log.slice(-10)).toEqual(texts.map((text, index) => `Ann ${101 + index} ${text}`));
  });

  test('a node republishes its messages if it has published both before and after a gap in its own IDs', () => {
    const network = new Network(COURSE);
    const bob = network.start(b, { settings: { maxLogEntries: 3 } });
    for (let id = 1; id <= 10; id++) bob.receive(c, rumor('Ann', id, 'old'));
    const ann = network.start(a, { name: 'Ann', peers: [b] }).wait(200);
    ann.publish('first');
    while (ann.nextId('Ann') < 11) network.run(LATENCY_MS);
    ann.publish('second');
    network.run(2_000);
    expect(bob.log).toEqual(['Ann 11 second', 'Ann 12 first', 'Ann 13 second']);
  });

  test('a node keeps running if a gap in its own IDs leaves no ID for republishing', () => {
    const endId = LIMITS.maxRumorId + 1;
    const ann = new Network(COURSE).start(a, { name: 'Ann', peers: [b] }).wait(200);
    claimStart(ann.publish('first'), b, rangeIn(COURSE, endId, endId));
    expect(idsOf(ann)).toEqual([1, `2-${LIMITS.maxRumorId} unavailable`]);
  });

  test('a node that has lost its log assigns no ID while a configured peer offers its earlier rumors', () => {
    const ann = new Network(COURSE).start(a, { name: 'Ann', peers: [b] });
    for (let second = 0; second < 20; second++)
      ann.receive(b, historyPacket('offer', range(1, 10), DEFAULT_CAPABILITIES)).wait(1_000);
    expect(ann.node.isSettled).toBe(false);
    expect(ann.wait(5_000).node.isSettled).toBe(true);
  });

  test.each([
    ['waits for its earlier IDs', 0],
    ['republishes a message whose ID was in use', 1_000],
  ])('a node that has lost its log %s', (_name, outage) => {
    const network = new Network(COURSE);
    const bob = network.start(b, { settings: { maxLogEntries: 3 } });
    for (let id = 1; id <= 10; id++) bob.receive(c, rumor('Ann', id, 'old'));
    const ann = network.start(a, { name: 'Ann', peers: [b], settings: { antiEntropy: 100 } });
    network.down.add(b);
    network.run(outage);
    if (outage > 0) ann.publish('new');
    network.down.clear();
    while (!ann.node.isSettled) network.run(LATENCY_MS);
    if (outage === 0) ann.publish('new');
    network.run(2_000);
    expect(bob.log).toEqual(['Ann 9 old', 'Ann 10 old', 'Ann 11 new']);
  });
});

test('a joiner receives everything that a neighbor retains on disk', { tags: ['slow'] }, () => {
  const network = new Network(DEFAULT);
  const settings = { antiEntropy: 1_000, maxLogEntries: 8 };
  const ann = new StorageHarness(new TestLogDisk(), { seed: 1, settings });
  for (let count = 0; count < 200; count++) {
    ann.node.publish(`message ${count} `.repeat(40));
    ann.runTimers();
  }
  const first = ann.firstRetainedId(ann.node.node.origin);
  network.nodes.set(a, ann.node);
  const joiner = network.start(b, { peers: [a] });
  network.run(10_000, () => ann.runTimers());
  const [gap, ...ids] = idsOf(joiner);
  expect(first).toBeLessThan(170);
  expect(gap).toMatch(`1-${first - 1} `);
  expect(ids).toEqual(Array.from({ length: 201 - first }, (_, index) => first + index));
});

test.each([
  ['waits a minute for the answer of a neighbor whose other packets keep arriving', true, 60],
  ['waits only for historyTimeout for the answer of a silent neighbor', false, 5],
])('a node %s', (_, isHeard, seconds) => {
  const node = new NodeHarness({ peers: [a, b] });
  const range = { origin: originOf('Ann'), firstId: 5, nextId: 9, publishedAt: VIRTUAL_EPOCH_MS };
  while (node.nextId('Ann') === 1 && node.now < 100_000) {
    if (isHeard) node.receive(b, vector());
    node.receive(a, historyPacket('start', [range], DEFAULT_CAPABILITIES)).wait(500);
  }
  expect(Math.floor(node.now / 5_000) * 5).toBe(seconds);
});

test('a node does not skip a rumor that a neighbor has received since its first answer', () => {
  const node = new NodeHarness({ peers: [a, b] });
  const report = (from: Peer, kind: 'offer' | 'start', firstId: number, nextId: number): NodeHarness => {
    const range = { origin: originOf('Ann'), firstId, nextId, publishedAt: VIRTUAL_EPOCH_MS };
    return node.receive(from, historyPacket(kind, [range], DEFAULT_CAPABILITIES));
  };
  report(a, 'offer', 5, 9).wait(3_000);
  report(b, 'offer', 1, 1);
  report(a, 'offer', 5, 9).wait(2_000);
  // The reply to the fetch arrives before the second answer of the other neighbor.
  report(a, 'start', 5, 9).wait(100);
  report(b, 'offer', 1, 2).wait(1_000);
  expect(node.nextId('Ann')).toBe(1);
});

test('a node skips a discarded epoch although all of its waits belong to rumors that are on offer', {
  tags: ['slow'],
}, () => {
  const node = new NodeHarness({ peers: [a, b] });
  const report = (from: Peer, kind: 'offer' | 'start', name: string, firstId: number): void => {
    const range = { origin: originOf(name), firstId, nextId: 9, publishedAt: VIRTUAL_EPOCH_MS };
    node.receive(from, historyPacket(kind, [range], DEFAULT_CAPABILITIES));
  };
  for (let round = 0; round < 4; round++) {
    // The offered rumors never become acceptable, like the first messages of the epochs that follow a discarded one.
    for (let at = 0; at < LIMITS.historyWaits; at++) {
      report(a, 'offer', `later${at}`, 5);
      report(b, 'offer', `later${at}`, 1);
    }
    for (const from of [a, b, a, b]) report(from, 'start', 'earlier', 5);
    node.wait(3_000);
  }
  expect(node.nextId('earlier')).toBe(5);
});
