// Simulates a member that falls behind a busy publisher whose disk is slow to read.

import { expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import { clusterMode } from '../../../src/core/protocol/node-mode.js';
import { Random } from '../../../src/core/protocol/random.js';
import { settings } from '../../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import { RELIABLE_DISK } from '../../../src/testbed/scenario/disk-behavior.js';
import { ActiveFaults } from '../../../src/testbed/scenario/faults/active-faults.js';
import { linksBetween } from '../../support/graphs.js';

/** The publisher sends 5,000 messages per second. */
const [TICK_MS, MESSAGES_PER_TICK] = [10, 50];

test.each([
  // The tail of the log has these messages, so the member does not wait for the disk.
  { lag: 1_000, readLatency: 3_600_000, withinMs: 200 },
  { lag: 3_000, readLatency: 20, withinMs: 300 },
  { lag: 3_000, readLatency: 100, withinMs: 1_000 },
])('a member catches up with a publisher that keeps publishing (%o)', { tags: ['slow'] }, async (scenario) => {
  const { lag, readLatency, withinMs } = scenario;
  const faults = new ActiveFaults(
    new Random(1),
    ['n0', 'n1'],
    [{ on: { links: 'all' }, fault: { kind: 'delay', distribution: 'uniform', min: 1, max: 1 } }],
  );
  const network = EmulatedEngine.open({
    seed: 1,
    mode: clusterMode('default'),
    membership: { seedNodes: ['n0'] },
    settings: settings({}),
    strategy: BUILT_IN_STRATEGIES.tree,
    nodes: [{ name: 'n0' }, { name: 'n1' }],
    links: linksBetween(2, []),
    behavior: faults,
    storage: { ...RELIABLE_DISK, readLatency },
  });
  const currentLag = (): number => network.node(0).log.next - network.node(1).log.next;
  const tick = (): void => {
    network.act(0, (node) => {
      for (let left = MESSAGES_PER_TICK; left > 0; left--) node.publish('x'.repeat(100));
    });
    network.runUntil(() => false, TICK_MS);
  };
  network.runUntil(() => false, 3_000);
  for (let count = 0; count < 5; count++) tick();
  await network.pause(1);
  while (currentLag() < lag) tick();
  await network.resume(1);
  for (let elapsed = 0; elapsed < withinMs; elapsed += TICK_MS) tick();
  expect(currentLag()).toBe(0);
  await network.close();
});
