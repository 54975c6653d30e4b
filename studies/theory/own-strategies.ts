import { join } from 'node:path';
import type { DisseminationFactory } from '../../src/core/dissemination/built-in-strategies.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { CompleteGraph } from '../../src/testbed/scenario/topology/links.js';
import { loadStrategy } from '../../src/testbed/strategies/load-strategy.js';
import { ROOT } from '../../test/architecture/sources.js';
import { openSimulator } from '../../test/support/simulator.js';

/** Ms between two steps of the strategies that work in rounds. */
const ROUND = 1_000;

export interface SpreadInRounds {
  /** The share of nodes that never got the rumor. */
  readonly residue: number;
  /** Copies of the rumor sent, over the nodes. */
  readonly traffic: number;
  /** Rounds until the last node that got it had it. */
  readonly last: number;
}

/** A strategy of `examples/strategies`, as `counter.ts?k=2`. What it throws is thrown. */
export function exampleStrategy(reference: string): Promise<DisseminationFactory> {
  return loadStrategy(join(ROOT, 'examples/strategies', reference), (failure) => {
    throw failure;
  });
}

/**
 * One rumor in a complete graph without loss, by the strategy alone. Links take 10 ms, so that an answer comes within a round. It ends after so many rounds
 * in which no further node got the rumor.
 */
export function spreadInRounds(
  strategy: DisseminationFactory,
  nodes: number,
  seed: number,
  quietRounds: number,
): SpreadInRounds {
  const simulator = openSimulator({
    links: new CompleteGraph(nodes),
    seed,
    settings: settings({ antiEntropy: 0, idRecoveryTimeout: 0 }),
    strategyFactory: strategy,
    linkRule: () => 10,
  });
  simulator.run(ROUND / 2);
  simulator.publish(new Random(seed).below(nodes), 'rumor');
  let [accepted, last] = [1, 0];
  for (let round = 1; round <= last + quietRounds; round++) {
    simulator.run(ROUND);
    if (simulator.accepted > accepted) last = round;
    accepted = simulator.accepted;
  }
  return { residue: 1 - accepted / nodes, traffic: copiesSent(simulator) / nodes, last };
}

function copiesSent({ counters: { byKind } }: ReturnType<typeof openSimulator>): number {
  return byKind.rumor.packetsOut + byKind.bundle.packetsOut;
}
