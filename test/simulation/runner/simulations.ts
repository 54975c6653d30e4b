// The simulations that generate a whole network from a seed, as `make verify CHECK=simulation` runs them.

import { MODE_NAMES, type ModeName } from '../../support/simulator.js';
import { runUnicastScenario } from '../../testbed/engines/emulated/unicast-scenario.js';
import { CHECKS, EXEMPTIONS } from '../cluster/report.js';
import { setupOf } from '../cluster/seeds.js';
import { simulateSwarm } from '../cluster/swarm.js';
import type { SwarmOptions } from '../cluster/swarm-state.js';
import { checkPath, drawScenario } from '../congestion/paths.js';
import { restartAfterConvergence } from '../convergence-scenario.js';
import { runDepartureScenario } from '../departure-scenario.js';
import { simulateDownloads } from '../download-scenario.js';
import { runReachScenario } from '../reach-scenario.js';

export interface Violation {
  readonly property: string;
  readonly problem: string;
}

export interface RunResult {
  readonly violations: readonly Violation[];
  /** The features and capacities that a run of the swarm has drawn, and the kinds of events that have occurred in it. */
  readonly exercised?: readonly string[];
  /** For each check of the swarm, the number of times that it has applied in the run. */
  readonly checks?: Readonly<Record<string, number>>;
  /** For each exemption of the swarm's checks, whether the run has used it. */
  readonly exemptions?: Readonly<Record<string, boolean>>;
  /** A hash that identifies a run of the swarm, if the job has requested it. */
  readonly digest?: string | undefined;
}

/** One simulated network. Only the swarm computes a digest. */
interface Run {
  readonly mode: ModeName;
  readonly simulate: (options: Required<SwarmOptions>) => RunResult | Promise<RunResult>;
}

/** For each simulation, a function that returns the runs of a seed. */
export const SIMULATIONS: Readonly<Record<string, (seed: number) => readonly Run[]>> = {
  swarm: (seed) => [
    {
      mode: setupOf(seed) === 'course mode' ? 'course' : 'default',
      simulate: async (options) => {
        const { features, report, digest } = await simulateSwarm(seed, options);
        const violations = Array.from(report.violations, ([property, problem]) => ({ property, problem }));
        return {
          violations,
          exercised: [...features.drawn, ...Object.keys(features.capacities), ...report.kinds],
          checks: Object.fromEntries(CHECKS.map((name) => [name, report.checkCounts.get(name) ?? 0])),
          exemptions: Object.fromEntries(EXEMPTIONS.map((name) => [name, report.exemptions.has(name)])),
          digest,
        };
      },
    },
  ],
  unicast: (seed) => [
    ...MODE_NAMES.flatMap((mode) => [
      { mode, simulate: () => toResult('routing', runUnicastScenario(seed, mode).failures) },
      { mode, simulate: async () => toResult('convergence', await restartAfterConvergence(seed, mode)) },
    ]),
    { mode: 'default', simulate: () => toResult('departed peers', runDepartureScenario(seed)) },
    { mode: 'default', simulate: () => toResult('reach', runReachScenario(seed)) },
  ],
  'faulty-downloads': (seed) =>
    MODE_NAMES.map((mode) => ({ mode, simulate: () => toResult('download', simulateDownloads(seed, mode).failures) })),
  paths: (seed) => {
    const scenario = drawScenario(seed);
    const simulate: Run['simulate'] = async ({ print }) => {
      print(JSON.stringify(scenario));
      return toResult('transfer limits', await checkPath(scenario));
    };
    return [{ mode: scenario.mode === 'course' ? 'course' : 'default', simulate }];
  },
};

function toResult(property: string, failures: readonly string[]): RunResult {
  return { violations: failures.map((problem) => ({ property, problem })) };
}
