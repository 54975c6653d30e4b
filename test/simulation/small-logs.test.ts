// Checks that neighbors whose logs are far smaller than their backlogs neither block each other nor lose the only copy of
// a message (see src/core/delivery/backlog.ts).

import { expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { COURSE_MODE, type NodeMode, PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import { Random } from '../../src/core/protocol/random.js';
import { DEFAULT_SETTINGS, type Settings } from '../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import { auditor } from '../support/auditor.js';
import { linksBetween } from '../support/graphs.js';
import { LinkRules } from '../support/link-rules.js';
import { replayHint, seeds } from '../support/seeds.js';

type LimitsOf = (node: number, random: Random) => Partial<Settings>;

const LIMITS: Readonly<Record<string, LimitsOf>> = {
  equal: () => ({ maxLogEntries: 32, maxLogBytes: 40_000 }),
  unequal: (_, random) => ({ maxLogEntries: 8 + random.below(120) }),
  opposite: (node) => (node % 2 === 0 ? { maxLogEntries: 16 } : { maxLogBytes: 10_000 }),
};

/** Lets two or three nodes fill their logs alone, connects them in a line, and lets all of them publish at once. */
async function publishWithFullLogs(seed: number, mode: NodeMode, limitsOf: LimitsOf) {
  const random = new Random(seed);
  const nodes = Array.from({ length: 2 + random.below(2) }, (_, at) => ({
    name: `n${at}`,
    settings: limitsOf(at, random),
  }));
  const delay = [1, 5, 50][random.below(3)] as number;
  const network = EmulatedEngine.open({
    seed,
    nodes,
    mode,
    settings: DEFAULT_SETTINGS,
    strategy: BUILT_IN_STRATEGIES.tree,
    links: linksBetween(nodes.length, []),
    behavior: new LinkRules(() => delay),
    auditor,
  });
  const onlyCopies = new Set<string>();
  network.observe({
    onAccepted: (_at, _node, origin, id, from) => void (from >= 0 && onlyCopies.delete(`${origin}:${id}`)),
  });
  const texts = nodes.map((_, at) => 'x'.repeat(at === 0 ? 4_000 : ([10, 10, 200][random.below(3)] as number)));
  for (const [node, text] of texts.entries())
    for (let left = node === 0 ? 30 : 100 + random.below(300); left > 0; left--) await network.publish(node, text);
  for (let node = 1; node < nodes.length; node++) await network.link(node - 1, node);
  await network.time.until(() => false, 4_000);

  let waitingPublishers = nodes.length;
  const publishers = texts.map(async (text, node) => {
    for (let left = 60; left > 0; left--)
      onlyCopies.add(`${network.node(node).origin}:${await network.publish(node, text)}`);
    waitingPublishers--;
  });
  await network.time.until(() => waitingPublishers === 0 && onlyCopies.size === 0, 120_000);
  await Promise.allSettled([network.close(), ...publishers]);
  return { waitingPublishers, onlyCopies: [...onlyCopies] };
}

for (const mode of [PLAIN_MODE, COURSE_MODE])
  test.each(Object.entries(LIMITS))(
    `${mode.kind} nodes with %s log limits finish publishing, and a neighbor receives every message`,
    { tags: ['slow'] },
    async (_, limitsOf) => {
      for (const seed of seeds(10))
        expect(await publishWithFullLogs(seed, mode, limitsOf), replayHint(seed)).toEqual({
          waitingPublishers: 0,
          onlyCopies: [],
        });
    },
  );
