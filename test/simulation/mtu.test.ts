// Simulates paths that drop large datagrams (section U of docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { createContent } from '../../src/core/protocol/content.js';
import { IP_UDP_HEADER_BYTES } from '../../src/core/protocol/limits.js';
import { COURSE_MODE, clusterMode, PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import { ALL_ORIGINS, rumor, STANDARD_CAPABILITIES, status } from '../../src/core/protocol/packet.js';
import { Random } from '../../src/core/protocol/random.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import type { MemoryDisk } from '../../src/testbed/engines/emulated/memory-disk.js';
import { DROP, type LinkRule } from '../../src/testbed/scenario/links/link-rule.js';
import { bandwidth } from '../../src/testbed/scenario/links/rate-limited-queue.js';
import { encode } from '../../src/wire/codec.js';
import { seededBytes } from '../support/bytes.js';
import { linksBetween } from '../support/graphs.js';
import { MemoryNetwork } from '../support/memory-network.js';
import { entryAt } from '../support/messages.js';
import { replayHint, seeds } from '../support/seeds.js';
import { Simulator, type SimulatorOptions } from '../support/simulator.js';

const mtu =
  (limit: number): LinkRule =>
  (_from, _to, bytes) =>
    bytes + IP_UDP_HEADER_BYTES > limit ? DROP : 5;

function texts(network: Simulator, node: number): readonly string[] {
  const { log } = network.node(node);
  return Array.from({ length: log.end }, (_, at) => entryAt(log, at).text);
}

describe.each([
  ['in the default mode', PLAIN_MODE],
  ['in the course mode', COURSE_MODE],
  ['in a cluster with the longest name', clusterMode('c'.repeat(32))],
])('a line of three nodes %s', (_, mode) => {
  /** Opens the network and records the size of the largest datagram that is not a path probe. */
  function open(linkRule: LinkRule, options: Partial<SimulatorOptions> = {}) {
    const seen = { maxBytes: 0 };
    const network = new Simulator({
      links: linksBetween(3, [0, 1, 1, 2]),
      seed: 1,
      settings: DEFAULT_SETTINGS,
      mode,
      linkRule,
      observer: {
        onPacket(_at, _from, _to, kind, bytes) {
          if (kind !== 'path_probe') seen.maxBytes = Math.max(seen.maxBytes, bytes);
        },
      },
      ...options,
    });
    network.run(3_000);
    return { network, seen, sent: network.counters.byKind };
  }

  test.each([
    ['mongering', false],
    ['tree', true],
  ] as const)(
    '%s delivers messages of all sizes and catches up at an MTU of 1280',
    { tags: ['slow'] },
    (strategy, encoded) => {
      const { network, seen } = open(mtu(1_280), { strategyFactory: BUILT_IN_STRATEGIES[strategy], encoded });
      const sizes = [8_192, 2_000, ...Array.from({ length: 300 }, (_, at) => (at < 150 ? 60 : 900 + at))];
      const published = sizes.map((size, at) => `${at}`.padEnd(size, '.'));
      network.stopNode(2);
      for (const text of published) network.publish(0, text);
      network.run(3_000);
      network.startNode(2, 'lost');
      network.run(10_000);
      expect(texts(network, 2)).toEqual(published);
      expect(seen.maxBytes).toBeLessThanOrEqual(1_200);
    },
  );

  test.each([
    [9_000, 4_000, 8_900],
    [1_500, 1_201, 1_400],
  ])('at an MTU of %i, a large transfer uses bundles of %i to %i bytes', { tags: ['slow'] }, (limit, min, max) => {
    const { network, seen, sent } = open(mtu(limit), { strategyFactory: BUILT_IN_STRATEGIES.tree });
    const contents = Array.from({ length: 4_000 }, (_, at) => createContent(`${at}`.padEnd(200, '.')));
    network.act(0, (node) => node.publishBatch(contents));
    expect(network.runUntil(() => network.node(2).log.end === contents.length, 1_000)).toBe(true);
    expect(seen.maxBytes).toBeGreaterThanOrEqual(min);
    expect(seen.maxBytes).toBeLessThanOrEqual(max);
    expect(sent.fragment.packetsOut).toBe(0);
  });

  test('searches, downloads and private messages work at an MTU of 1280', { tags: ['slow'] }, () => {
    const { network, seen } = open(mtu(1_280));
    network.act(0, ({ services }) => services.findRoute('n3', () => {}));
    network.run(3_000);
    const share = (name: string, size: number) =>
      network.act(2, ({ files }) =>
        files.share((network.network.fileDisk(2) as MemoryDisk).index(name, seededBytes(size, size))),
      );
    const { metahash } = share('large', 1_500_000);
    for (let at = 1; at <= 40; at++) share(`${at} small`.padEnd(200, '.'), at);
    const search = network.act(0, ({ services }) => services.searches.start(['small'], 8));
    const download = network.act(0, ({ files }) => files.download(metahash, 'large', ['n3']));
    network.act(0, ({ services }) => services.sendPrivate('p'.repeat(8_000), 'n3'));
    network.run(5_000);
    expect([search.matches.length, download.state, texts(network, 2).at(-1)?.length]).toEqual([40, 'done', 8_000]);
    expect(seen.maxBytes).toBeLessThanOrEqual(1_200);
  });

  test('the longest message crosses links that lose half of the datagrams', () => {
    for (const seed of seeds(5)) {
      const random = new Random(seed).fork('loss');
      const { network } = open((...link) => (link[3] > 3_000 && random.chance(0.5) ? DROP : mtu(1_280)(...link)), {
        seed,
      });
      network.publish(0, 'x'.repeat(8_192));
      // In either mode, the median is at most 15 s, but about 2% of the seeds need more than a minute.
      expect(
        network.runUntil(() => texts(network, 2).length === 1, 120_000),
        replayHint(seed),
      ).toBe(true);
    }
  });

  test('the longest message crosses links whose queues hold only three fragments', () => {
    const { network } = open(bandwidth(100_000, 4_000));
    network.publish(0, 'x'.repeat(8_192));
    expect(network.runUntil(() => texts(network, 2).length === 1, 60_000)).toBe(true);
  });

  test('nodes use large datagrams while probes pass, fall back when the MTU shrinks, and do not probe when idle', {
    tags: ['slow'],
  }, () => {
    let limit = 9_000;
    const { network, sent } = open((...link) => mtu(limit)(...link));
    /** Publishes ten long messages per second, and returns the number of fragments sent meanwhile. */
    const publishFor = (seconds: number): number => {
      const before = sent.fragment.packetsOut;
      for (let count = 0; count < 10 * seconds; count++) {
        network.publish(0, `${network.now}`.padEnd(8_000, '.'));
        network.run(100);
      }
      return sent.fragment.packetsOut - before;
    };
    expect(sent.path_probe.packetsOut).toBe(0);
    expect(publishFor(2)).toBeGreaterThan(0);
    expect(publishFor(10)).toBe(0);
    limit = 1_280;
    publishFor(8);
    expect(texts(network, 2)).toHaveLength(200);
    limit = 9_000;
    publishFor(20);
    expect(publishFor(2)).toBe(0);
    const probes = sent.path_probe.packetsOut;
    network.run(60_000);
    expect(sent.path_probe.packetsOut).toBe(probes);
  });
});

test('two nodes in the course mode whose version vectors both exceed the MTU find out that they can exchange fragments', {
  tags: ['slow'],
}, () => {
  const network = new MemoryNetwork(1, {}, COURSE_MODE);
  const nodes = [0, 1].map((index) => network.spawn({ name: `n${index}`, index }));
  const source = network.peer(9);
  for (const { node, address } of nodes) {
    network.send(encode(status([], ALL_ORIGINS, STANDARD_CAPABILITIES), 'course'), source, address);
    for (let at = 0; at < 200; at++)
      network.send(encode(rumor(`origin ${at} of ${node.name}`, 1, 'x'.repeat(1_500)), 'course'), source, address);
  }
  network.run(100);
  network.rules.add(mtu(1_280));
  for (const [index, node] of nodes.entries())
    node.command((core) => [core.removePeer(source), core.addPeer(network.peer(1 - index))]);
  network.run(60_000);
  expect(nodes.map((node) => node.texts().length)).toEqual([400, 400]);
});
