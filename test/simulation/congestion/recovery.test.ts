// Simulates the recovery of a node's IDs (I5 in docs/reference/protocol.md) behind a bottleneck.

import { expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import { COURSE_MODE } from '../../../src/core/protocol/node-mode.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import type { Peer } from '../../../src/core/protocol/peer.js';
import { DEFAULT_SETTINGS } from '../../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import { bandwidth } from '../../../src/testbed/scenario/links/rate-limited-queue.js';
import { auditor } from '../../support/auditor.js';
import { linksBetween } from '../../support/graphs.js';
import { LinkRules } from '../../support/link-rules.js';

const TEXT = 'x'.repeat(1_000);
const OWN_MESSAGES = 50;

test('a restarted node recovers its IDs although its peer streams many other origins first', {
  tags: ['slow'],
}, async () => {
  const rules = new LinkRules(() => 5);
  const network = EmulatedEngine.open({
    mode: COURSE_MODE,
    seed: 1,
    settings: { ...DEFAULT_SETTINGS, extensions: true },
    nodes: [{ name: 'peer' }, { name: 'restarted' }],
    links: linksBetween(2, [0, 1]),
    behavior: rules,
    strategy: BUILT_IN_STRATEGIES.tree,
    auditor,
  });
  network.runUntil(() => false, 6_000);
  network.act(0, (node) => {
    for (let origin = 0; origin < 200; origin++)
      for (let id = 1; id <= 10; id++) node.receive(rumor(`o${origin}`, id, TEXT), node.neighbors.at(0) as Peer);
  });
  network.act(1, (node) => {
    for (let id = 1; id <= OWN_MESSAGES; id++) node.publish(TEXT);
  });
  network.runUntil(() => network.nextId(0, 'restarted') > OWN_MESSAGES, 10_000);

  network.shutDown(1);
  rules.add(bandwidth(100_000, 65_536));
  await network.restart(1, 'lost');
  network.runUntil(() => network.node(1).isSettled, 60_000);
  expect(network.nextId(1, 'restarted')).toBe(OWN_MESSAGES + 1);
});
