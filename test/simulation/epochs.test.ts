// Checks a network in which one node restarts many times and publishes in every epoch.

import { expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { settings } from '../../src/core/protocol/settings.js';
import { linksBetween } from '../support/graphs.js';
import { entryAt } from '../support/messages.js';
import { Simulator } from '../support/simulator.js';

const DISKS = {
  readLatency: 0,
  syncLatency: { min: 1, max: 1 },
  powerLoss: 0,
  bitFlips: 0,
  syncErrors: 0,
  capacity: Number.POSITIVE_INFINITY,
  retentionSize: Number.POSITIVE_INFINITY,
};

function openLine(strategy: 'tree' | 'mongering', disks?: typeof DISKS): Simulator {
  const links = linksBetween(3, [0, 1, 1, 2]);
  return new Simulator({
    links,
    seed: 1,
    settings: settings({}),
    strategyFactory: BUILT_IN_STRATEGIES[strategy],
    disks,
  });
}

function restartAndPublish(network: Simulator, texts: readonly string[]): void {
  network.stopNode(0);
  network.startNode(0, 'lost');
  for (const text of texts) network.publish(0, text);
  network.run(10);
}

/** Returns the number of bytes that the network sends in a minute, once it has settled. */
function measureIdleBytes(network: Simulator): number {
  const sent = () => Object.values(network.counters.byKind).reduce((sum, { bytesOut }) => sum + bytesOut, 0);
  network.run(60_000);
  const before = sent();
  network.run(60_000);
  return sent() - before;
}

for (const { restarts, tags } of [
  { restarts: 100, tags: ['slow'] },
  { restarts: 1_000, tags: ['extended'] },
])
  test(`${restarts} restarts do not increase idle traffic`, { tags }, () => {
    const network = openLine('tree');
    for (const node of [0, 1, 2]) network.publish(node, 'hello');
    const baseline = measureIdleBytes(network);
    for (let restart = 1; restart <= restarts; restart++) {
      restartAndPublish(network, [`${restart}`]);
      if (restart !== 10 && restart !== restarts) continue;
      expect(measureIdleBytes(network), `${restart} restarts`).toBeLessThanOrEqual(baseline);
    }
    expect([0, 1, 2].map((node) => network.node(node).log.end)).toEqual(new Array(3).fill(restarts + 3));
  });

for (const { epochs, tags } of [
  { epochs: 120, tags: ['slow'] },
  { epochs: 1_000, tags: ['extended'] },
])
  test.each(['tree', 'mongering'] as const)(
    `with %s, a late node receives ${epochs} epochs in order without gaps`,
    { tags },
    (strategy) => {
      const network = openLine(strategy, DISKS);
      network.stopNode(2);
      const textsByEpoch = Array.from({ length: epochs }, (_, at) => [`${at}a`, `${at}b`]);
      for (const texts of textsByEpoch) restartAndPublish(network, texts);
      network.startNode(2, 'lost');
      const { log } = network.node(2);
      network.runUntil(() => log.end >= textsByEpoch.flat().length, 30_000);
      expect(Array.from({ length: log.end }, (_, position) => entryAt(log, position).text)).toEqual(
        textsByEpoch.flat(),
      );
    },
  );
