// Checks that the strategies in examples/strategies reproduce the results published for their algorithms.

import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { DisseminationFactory } from '../../src/core/dissemination/built-in-strategies.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { runToCompletion } from '../../src/testbed/scenario/topology/incremental.js';
import { regular } from '../../src/testbed/scenario/topology/random-graphs.js';
import { meanOf } from '../../studies/theory/mongering.js';
import { DEMERS_COUNTER, pushPullRounds } from '../../studies/theory/published.js';
import { loadExampleStrategy, type RoundBasedResult, simulateRounds } from '../../studies/theory/round-based.js';
import { ROOT } from '../architecture/sources.js';
import { runCommand } from '../support/run-command.js';
import { openSimulator, type Simulator } from '../support/simulator.js';

/** Returns the variants of a test for a small and a large network. The same results hold in both. */
function networkSizes(small: number, large: number) {
  return [
    { nodes: small, tags: ['slow'] },
    { nodes: large, tags: ['extended'] },
  ];
}

/** Runs a strategy with seeds 1 to `seeds` and returns the mean of each metric. */
function meansOf(strategy: DisseminationFactory, nodes: number, seeds: number, quietRounds: number): RoundBasedResult {
  const runs = Array.from({ length: seeds }, (_, index) => simulateRounds(strategy, nodes, index + 1, quietRounds));
  const of = (name: keyof RoundBasedResult): number => meanOf(runs.map((run) => run[name])).mean;
  return { residue: of('residue'), traffic: of('traffic'), last: of('last') };
}

describe('push-pull', () => {
  test('push-pull gossip reaches all n nodes within one round of the predicted log3(n) + log2(ln n) rounds', {
    tags: ['slow'],
  }, async () => {
    const { residue, last } = meansOf(await loadExampleStrategy('push-pull.ts'), 100, 5, 3);
    expect(residue).toBe(0);
    expect(Math.abs(last - pushPullRounds(100))).toBeLessThan(1);
  });
});

for (const { runs, tags } of [
  { runs: 1, tags: ['slow'] },
  { runs: 5, tags: ['extended'] },
])
  test.each(DEMERS_COUNTER.slice(1, 2))(
    `rumor mongering with feedback and a counter (k = $k) reproduces the residue, traffic and delay in table 1 of Demers et al. (runs: ${runs})`,
    { tags },
    async ({ k, ...published }) => {
      // The tolerances are at least two standard deviations of the mean of the runs. The seeds are fixed.
      const scale = Math.sqrt(5 / runs);
      const measured = meansOf(await loadExampleStrategy(`counter.ts?k=${k}`), 1_000, runs, 12);
      expect(Math.abs(measured.residue - published.residue)).toBeLessThan(0.01 * scale);
      expect(Math.abs(measured.traffic - published.traffic)).toBeLessThan(0.15 * scale);
      expect(Math.abs(measured.last - published.last)).toBeLessThan(1.5 * scale);
    },
  );

/** A random 5-regular graph of Plumtree nodes, in which node 0 publishes. */
class PlumtreeNetwork {
  private readonly simulator: Simulator;
  private copies = 0;

  constructor(nodes: number, strategyFactory: DisseminationFactory) {
    this.simulator = openSimulator({
      links: runToCompletion(regular(nodes, 5, new Random(1))),
      seed: 1,
      settings: settings({ antiEntropy: 0, idRecoveryTimeout: 0 }),
      strategyFactory,
      linkRule: () => 20,
      observer: { wants: (kind) => kind === 'rumor', onEvent: () => this.copies++ },
    });
    this.simulator.run(1_000);
  }

  crash(node: number): void {
    this.simulator.stopNode(node);
  }

  /**
   * Publishes a rumor and returns the number of nodes reached and the mean number of duplicate copies per node. Leitão
   * et al. call the latter the relative message redundancy.
   */
  publish(): { readonly reached: number; readonly redundancy: number } {
    const [copies, accepted] = [this.copies, this.simulator.accepted];
    this.simulator.publish(0, 'text');
    this.simulator.run(5_000);
    const reached = this.simulator.accepted - accepted - 1;
    return { reached, redundancy: (this.copies - copies) / reached - 1 };
  }
}

interface RunSummary {
  readonly numbers: Readonly<Record<'residue' | 'rumorsPerDelivery', number>>;
  /** Statistics of the strategy's custom metrics across all nodes at the end of the run. */
  readonly measures: Readonly<
    Record<string, { readonly mean: number; readonly median: number; readonly variance: number }>
  >;
}

/**
 * Runs a file from examples/networks with overrides such as `nodes=200`. A leading dot, as in `.k=2`, sets a strategy
 * parameter.
 */
async function runExample(name: string, ...changes: readonly string[]): Promise<RunSummary> {
  const options = changes.flatMap((change) => ['--set', change.replace(/^\./, 'strategy.parameters.')]);
  const { lines } = await runCommand('network', 'run', join(ROOT, 'examples/networks', name), '--json', ...options);
  const { metrics: numbers, customMetrics: measures } = JSON.parse(lines.join('\n')).summary;
  const means = Object.entries(numbers as Record<string, { mean: number }>).map(([key, { mean }]) => [key, mean]);
  return { numbers: Object.fromEntries(means), measures };
}

describe('the pull strategy with a counter', () => {
  for (const { nodes, tags } of networkSizes(60, 300))
    test(`the pull strategy leaves as many nodes unreached and sends as much traffic with 70 ms rounds as with 1,000 ms rounds (${nodes} nodes)`, {
      tags,
    }, async () => {
      const [short, long] = await Promise.all(
        [70, 1_000].map((cycle) =>
          runExample(
            'pull.yaml',
            `nodes=${nodes}`,
            '.k=2',
            `.cycle=${cycle}`,
            `warmUp=${14 * cycle}ms`,
            `end=${30 * cycle}ms`,
          ),
        ),
      );
      const [ofShort = 0, ofLong = 0] = [short, long].map((summary) => summary?.numbers.rumorsPerDelivery);
      expect(Math.abs(ofShort / ofLong - 1)).toBeLessThan(0.02);
      expect(short?.numbers.residue).toBe(long?.numbers.residue);
    });
});

describe('HyParView', () => {
  for (const { nodes, tags } of networkSizes(80, 300))
    test(`HyParView gives nearly every node an in-degree of five and a full passive view (${nodes} nodes)`, {
      tags,
    }, async () => {
      const { measures, numbers } = await runExample('hyparview.yaml', `nodes=${nodes}`, 'timeline=[]');
      expect(measures['in_degree']).toMatchObject({ median: 5 });
      expect(measures['in_degree']?.mean).toBeGreaterThan(4.8);
      expect(measures['passive']?.mean).toBeGreaterThan(29.9);
      expect(numbers.residue).toBe(0);
    });

  for (const { nodes, tags } of networkSizes(80, 300))
    test(`HyParView reaches all surviving nodes after half of the nodes crash (${nodes} nodes)`, { tags }, async () => {
      const { numbers } = await runExample('hyparview.yaml', `nodes=${nodes}`);
      expect(numbers.residue).toBe(0);
    });
});

describe('the peer sampling service', () => {
  test('peer sampling with swapping has the in-degree variance of a random graph, and the variance is much higher without swapping or healing', {
    tags: ['slow'],
  }, async () => {
    const [swapper, neither] = await Promise.all(
      [15, 0].map((swapper) => runExample('peer-sampling.yaml', 'nodes=200', 'end=30s', `.swapper=${swapper}`)),
    );
    const ofRandomGraph = 30 * (1 - 30 / 199);
    expect(swapper?.measures['in_degree']?.mean).toBeGreaterThan(29);
    expect(swapper?.measures['in_degree']?.variance).toBeLessThan(1.2 * ofRandomGraph);
    expect(neither?.measures['in_degree']?.variance).toBeGreaterThan(3 * ofRandomGraph);
  });

  test('colluding attackers reduce the mean in-degree of honest peer sampling nodes by about a quarter', {
    tags: ['slow'],
  }, async () => {
    const liars =
      'overrides=[{ nodes: ["*5"], strategy: { module: ../strategies/peer-sampling.ts, parameters: { liar: true } } }]';
    const { measures } = await runExample('peer-sampling.yaml', 'nodes=200', 'end=30s', liars);
    expect(measures['in_degree']?.mean).toBeLessThan(23);
  });
});

describe('Plumtree', () => {
  for (const { nodes, tags } of networkSizes(200, 1_000))
    test(`Plumtree sends no duplicates after the first rumor has built the tree (${nodes} nodes)`, {
      tags,
    }, async () => {
      const network = new PlumtreeNetwork(nodes, await loadExampleStrategy('plumtree.ts'));
      expect(
        network.publish().redundancy,
        'the first rumor is flooded over the other four links of each node',
      ).toBeCloseTo(3, 1);
      for (let rumor = 2; rumor <= 5; rumor++) expect(network.publish()).toEqual({ reached: nodes - 1, redundancy: 0 });
    });

  test('Plumtree repairs its tree without anti-entropy after 10% of the nodes crash', { tags: ['slow'] }, async () => {
    const network = new PlumtreeNetwork(200, await loadExampleStrategy('plumtree.ts'));
    network.publish();
    for (let node = 1; node <= 20; node++) network.crash(node);
    expect(network.publish().reached).toBe(179);
    expect(network.publish()).toEqual({ reached: 179, redundancy: 0 });
  });
});
