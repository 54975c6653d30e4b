// Tests the order in which a joiner receives backfill, and how fast it gets past holes.

import { expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import { epochOf, joinOrigin } from '../../../src/core/protocol/epoch.js';
import { clusterMode } from '../../../src/core/protocol/node-mode.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import type { Peer } from '../../../src/core/protocol/peer.js';
import { DEFAULT_SETTINGS } from '../../../src/core/protocol/settings.js';
import { summarize } from '../../../src/core/rumors/log-entry.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import { auditor } from '../../support/auditor.js';
import { linksBetween } from '../../support/graphs.js';
import { LinkRules } from '../../support/link-rules.js';

const JOINER = 3;

/** Returns a cluster whose members have these messages, as pairs of a publisher and an ID. The joiner is stopped. */
function openCluster(messages: readonly (readonly [number, number])[]) {
  const network = EmulatedEngine.open({
    seed: 1,
    mode: clusterMode('default'),
    membership: { seedNodes: ['n0'] },
    settings: DEFAULT_SETTINGS,
    nodes: [0, 1, 2, 3].map((index) => ({ name: `n${index}` })),
    links: linksBetween(4, []),
    behavior: new LinkRules(() => 2),
    strategy: BUILT_IN_STRATEGIES.tree,
    auditor,
  });
  network.shutDown(JOINER);
  network.runUntil(() => false, 5_000);
  const originOf = (publisher: number) => joinOrigin(`p${publisher}`, epochOf(network.node(0).origin));
  const rumors = messages.map(([publisher, id]) => rumor(originOf(publisher), id, 'x'.repeat(100)));
  for (const member of [0, 1, 2])
    network.act(member, (node) => {
      for (const each of rumors) node.receive(each, node.neighbors.at(0) as Peer);
    });
  network.runUntil(() => false, 10_000);
  /** Starts the joiner, and returns its log entries after five seconds. */
  const join = async () => {
    await network.restart(JOINER, 'lost');
    network.runUntil(() => false, 5_000);
    const { log } = network.node(JOINER);
    return Array.from({ length: log.end }, (_, position) => summarize(log.at(position)));
  };
  return { network, rumors, join };
}

test.each([
  ['interleaved origins', (at: number) => [at % 20, Math.floor(at / 20) + 1] as const],
  [
    'a long origin before a short origin',
    (at: number) => (at < 2_800 ? ([9, at + 1] as const) : ([1, at - 2_799] as const)),
  ],
])('a joiner with three neighbors receives the newest messages last: %s', { tags: ['slow'] }, async (_, messageAt) => {
  const { rumors, join } = openCluster(Array.from({ length: 3_000 }, (_each, at) => messageAt(at)));
  const nameOf = ({ origin, id }: { origin: string; id: number }) => `${origin} ${id}`;
  const received = (await join()).map(nameOf);
  expect(received).toHaveLength(3_000);
  expect(rumors.slice(-200).filter((each) => !received.includes(nameOf(each), -400))).toHaveLength(0);
});

test('a joiner promptly skips only the messages that are damaged at every member', { tags: ['slow'] }, async () => {
  const { network, rumors, join } = openCluster(Array.from({ length: 1_000 }, (_, at) => [0, at + 1]));
  for (const member of [0, 1, 2])
    network.act(member, (node) => {
      for (const { origin, id } of rumors) if (id % 50 === 0) node.rumors.setDamaged(origin, id, true);
    });
  expect((await join()).map(({ kind }) => kind)).toEqual(rumors.map(({ id }) => (id % 50 === 0 ? 'gap' : 'rumor')));
});
