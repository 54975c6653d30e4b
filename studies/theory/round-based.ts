// Simulates the round-based strategies in examples/strategies, for comparison with published results.

import { join } from 'node:path';
import type { DisseminationFactory } from '../../src/core/dissemination/built-in-strategies.js';
import { COURSE_MODE } from '../../src/core/protocol/node-mode.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { CompleteGraph } from '../../src/testbed/scenario/topology/links.js';
import { loadStrategy } from '../../src/testbed/strategies/load-strategy.js';
import { ROOT } from '../../test/architecture/sources.js';
import { openSimulator } from '../../test/support/simulator.js';

/** Duration of one round of the example strategies. */
const ROUND_MS = 1_000;

export interface RoundBasedResult {
  /** Fraction of nodes that never received the rumor. */
  readonly residue: number;
  /** Number of rumor transmissions per node. */
  readonly traffic: number;
  /** Round in which the last delivery occurred. */
  readonly last: number;
}

/** Loads a strategy from examples/strategies, for example `counter.ts?k=2`. Errors in the strategy are rethrown. */
export function loadExampleStrategy(reference: string): Promise<DisseminationFactory> {
  return loadStrategy(join(ROOT, 'examples/strategies', reference), (failure) => {
    throw failure;
  });
}

/**
 * Spreads one rumor in a lossless complete graph, without anti-entropy. Links have a delay of 10 ms, so replies arrive
 * within the same round. The simulation ends after `quietRounds` rounds without a new delivery.
 */
export function simulateRounds(
  strategy: DisseminationFactory,
  nodes: number,
  seed: number,
  quietRounds: number,
): RoundBasedResult {
  const simulator = openSimulator({
    mode: COURSE_MODE,
    links: new CompleteGraph(nodes),
    seed,
    settings: settings({ antiEntropy: 0, idRecoveryTimeout: 0 }),
    strategyFactory: strategy,
    linkRule: () => 10,
  });
  simulator.run(ROUND_MS / 2);
  simulator.publish(new Random(seed).below(nodes), 'rumor');
  let [accepted, last] = [1, 0];
  for (let round = 1; round <= last + quietRounds; round++) {
    simulator.run(ROUND_MS);
    if (simulator.accepted > accepted) last = round;
    accepted = simulator.accepted;
  }
  return { residue: 1 - accepted / nodes, traffic: copiesSent(simulator) / nodes, last };
}

function copiesSent({ counters: { byKind } }: ReturnType<typeof openSimulator>): number {
  return byKind.rumor.packetsOut + byKind.bundle.packetsOut;
}
