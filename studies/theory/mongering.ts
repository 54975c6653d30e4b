// Simulates rumor mongering in a complete graph, for comparison with published results.

import { COURSE_MODE } from '../../src/core/protocol/node-mode.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { uniformDelay } from '../../src/testbed/scenario/faults/fault.js';
import { CompleteGraph } from '../../src/testbed/scenario/topology/links.js';
import { openSimulator } from '../../test/support/simulator.js';

interface MongeringResult {
  /** Fraction of nodes that never received the rumor. */
  readonly residue: number;
  /** Number of rumor transmissions per node. */
  readonly traffic: number;
}

/**
 * Spreads one rumor in a lossless complete graph, without anti-entropy, until no packets are in flight.
 *
 * @param coin Probability that a node continues mongering after each transmission.
 */
export function simulateMongering(nodes: number, coin: number, seed: number): MongeringResult {
  const random = new Random(seed);
  const simulator = openSimulator({
    mode: COURSE_MODE,
    links: new CompleteGraph(nodes),
    seed,
    settings: settings({ coin, antiEntropy: 0, earlyStatusDelay: 0, idRecoveryTimeout: 0 }),
    linkRule: uniformDelay({ min: 10, max: 100 }, random.fork('delay')),
  });
  simulator.runUntil(() => simulator.isQuiet, 1_000_000);
  simulator.publish(random.fork('source').below(nodes), 'rumor');
  simulator.runUntil(() => simulator.isQuiet, 1_000_000);
  return { residue: 1 - simulator.accepted / nodes, traffic: simulator.counters.byKind.rumor.packetsOut / nodes };
}

export interface Mean {
  readonly mean: number;
  /** Half-width of the 95% confidence interval of the mean. */
  readonly error: number;
}

export function meanOf(values: readonly number[]): Mean {
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
  const variance = values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / (values.length - 1);
  return { mean, error: 1.96 * Math.sqrt(variance / values.length) };
}
