// Expands the random parts of a scenario, churn and mobility, into concrete links and timeline entries before a run
// starts.
import type { Random } from '../../core/protocol/random.js';
import { planChurn } from './churn/churn.js';
import { isSelfOrganizing } from './membership.js';
import { type MovementPath, planMobility } from './mobility/plan-mobility.js';
import type { Scenario, ScenarioTopology } from './scenario.js';
import { stableNames } from './stable-names.js';
import type { TimelineEntry } from './timeline/timeline-entry.js';
import type { Incremental } from './topology/incremental.js';

/** The initial links and the timeline of a scenario for one seed. */
interface ScenarioPlan {
  /** The configured topology, plus links between moving nodes that are within range at the start. */
  readonly topology: ScenarioTopology;
  /** The scenario's timeline entries plus the entries that mobility and churn generate, unsorted. */
  readonly entries: readonly TimelineEntry[];
  readonly paths: readonly MovementPath[];
}

/**
 * Expands the mobility and churn models of a scenario. The result is deterministic for a given state of `random`.
 *
 * @throws INVALID_SETTING, INVALID_REQUEST or UNKNOWN_NODE if a model is invalid.
 */
export function* planScenario(scenario: Scenario, random: Random): Incremental<ScenarioPlan> {
  const names = scenario.nodes.map(({ name }) => name);
  const moved =
    scenario.mobility === undefined
      ? undefined
      : yield* planMobility(scenario.mobility, names, random.fork('mobility'));
  const churned: TimelineEntry[][] = [];
  // Each model's random generator is named after a hash of the model. For a trace, hash only its kind, because a trace
  // can be long and uses no random numbers.
  const churnNames = stableNames(scenario.churn.map((churn) => (churn.kind === 'trace' ? churn.kind : churn)));
  for (const [at, churn] of scenario.churn.entries())
    churned.push(yield* planChurn(churn, names, random.fork(`churn ${churnNames[at]}`)));
  const generated = churned.flat().map((entry) => ({ ...entry, source: 'churn' as const }));
  const { topology } = scenario;
  return {
    topology: moved === undefined || typeof topology === 'string' ? topology : [...topology, ...moved.links],
    paths: moved?.paths ?? [],
    entries: [
      ...scenario.timeline,
      ...(moved?.entries ?? []).map((entry) => ({ ...entry, source: 'mobility' as const })),
      ...(isSelfOrganizing(scenario) ? generated.map(withoutNeighbors) : generated),
    ],
  };
}

/** Makes a new node join through the seed nodes instead of through the neighbors that a churn model has chosen. */
function withoutNeighbors(entry: TimelineEntry): TimelineEntry {
  return entry.action.do === 'add' ? { ...entry, action: { ...entry.action, neighbors: [] } } : entry;
}
