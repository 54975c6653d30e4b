// Tests how a member repairs a damaged record after a restart.

import { expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import { clusterMode } from '../../../src/core/protocol/node-mode.js';
import { DEFAULT_SETTINGS } from '../../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import type { VirtualLogDisk } from '../../../src/testbed/engines/emulated/log-disks.js';
import { RELIABLE_DISK } from '../../../src/testbed/scenario/disk-behavior.js';
import { auditor } from '../../support/auditor.js';
import { linksBetween } from '../../support/graphs.js';
import { LinkRules } from '../../support/link-rules.js';
import { damageRecord } from '../cluster/payloads.js';

const TEXTS = ['<first>', '<second>'];

test.for([
  ['the seed node', 0],
  ['another member', 1],
] as const)('%s waits for its first link before it shows a damaged record as a gap', async ([, node]) => {
  const network = EmulatedEngine.open({
    seed: 1,
    mode: clusterMode('default'),
    membership: { seedNodes: ['n0'] },
    settings: DEFAULT_SETTINGS,
    nodes: [0, 1, 2].map((index) => ({ name: `n${index}` })),
    links: linksBetween(3, []),
    behavior: new LinkRules(() => 2),
    strategy: BUILT_IN_STRATEGIES.tree,
    storage: RELIABLE_DISK,
    auditor,
  });
  for (const text of TEXTS) {
    network.act(2, (publisher) => publisher.publish(text));
    network.runUntil(() => false, 2_000);
  }
  await network.crash(node);
  damageRecord(network.logDisks?.diskOf(node) as VirtualLogDisk, '<first>', 0);
  await network.restart(node, 'lost');

  const { log } = network.node(node);
  network.runUntil(() => log.read(0) !== undefined, 30_000);
  expect(log.read(0)).toMatchObject({ kind: 'message', message: { content: { payload: '<first>' } } });
  await network.close();
});
