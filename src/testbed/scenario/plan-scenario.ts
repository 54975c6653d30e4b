// What a scenario leaves to chance is drawn here, before its run: who comes and goes, who moves where, and so which links there are when.
import type { Random } from '../../core/protocol/random.js';
import { planChurn } from './churn/churn.js';
import { planMobility } from './mobility/plan-mobility.js';
import type { Scenario, ScenarioTopology } from './scenario.js';
import { stableNames } from './stable-names.js';
import type { TimelineEntry } from './timeline/timeline-entry.js';
import type { Incremental } from './topology/incremental.js';

/** The links and commands that a seed gives a scenario's mobility and churn. */
interface ScenarioPlan {
  /** Links of the topology and of nodes that are within range at the beginning. */
  readonly topology: ScenarioTopology;
  /** The timeline of the scenario, and what comes of movement and churn, in no order. */
  readonly entries: readonly TimelineEntry[];
}

/** The same random numbers give the same. Throws INVALID_SETTING, INVALID_REQUEST, UNKNOWN_NODE. */
export function* planScenario(scenario: Scenario, random: Random): Incremental<ScenarioPlan> {
  const names = scenario.nodes.map(({ name }) => name);
  const moved =
    scenario.mobility === undefined
      ? undefined
      : yield* planMobility(scenario.mobility, names, random.fork('mobility'));
  const churned: TimelineEntry[][] = [];
  const churnNames = stableNames(scenario.churn.map((churn) => (churn.kind === 'trace' ? churn.kind : churn))); // a trace is long and draws nothing
  for (const [at, churn] of scenario.churn.entries())
    churned.push(yield* planChurn(churn, names, random.fork(`churn ${churnNames[at]}`)));
  const { topology } = scenario;
  return {
    topology: moved === undefined || typeof topology === 'string' ? topology : [...topology, ...moved.links],
    entries: [...scenario.timeline, ...(moved?.entries ?? []), ...churned.flat()],
  };
}
