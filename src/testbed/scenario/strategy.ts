import { DEFAULT_STRATEGY, isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { invalidSetting } from '../../core/protocol/errors.js';
import {
  describeUnusedSetting,
  findUnusedSettings,
  type Settings,
  validateStrategySettings,
} from '../../core/protocol/settings.js';
import { addedNodes, hasExternalNodes, type Scenario } from './scenario.js';
import { parseStrategyReference } from './strategy-reference.js';

/** A part of a scenario with nodes that may have a strategy of their own. */
interface StrategyHolder {
  readonly strategy?: string | undefined;
  readonly settings?: Partial<Settings> | undefined;
}

/** How the nodes of a scenario spread rumors. Where it does not say: as messages arrive soonest, and beside external programs as the course has it. */
export function strategyOf(scenario: Scenario): string {
  return scenario.strategy ?? (hasExternalNodes(scenario) ? 'mongering' : DEFAULT_STRATEGY);
}

/** Whether the requirements of the course say what a node with this strategy sends: external programs can have it too. */
export function isOfCourse(strategy: string): boolean {
  return strategy === 'mongering' || strategy === 'simple';
}

/** All strategies of a scenario's nodes, each once: that of `strategyOf`, and those of single nodes. */
export function strategiesOf(scenario: Scenario): string[] {
  const own = [scenario.overrides, scenario.nodes, addedNodes(scenario)].flatMap((parts) =>
    parts.flatMap(({ strategy }) => strategy ?? []),
  );
  return [...new Set([strategyOf(scenario), ...own])];
}

/** The same scenario with other paths of users' own strategies. */
export function mapStrategies(scenario: Scenario, toPath: (written: string) => string): Scenario {
  const map = <T extends StrategyHolder>(part: T): T =>
    part.strategy === undefined || isStrategyName(part.strategy) ? part : { ...part, strategy: toPath(part.strategy) };
  const timeline = scenario.timeline.map((entry) =>
    entry.action.do === 'add' ? { ...entry, action: map(entry.action) } : entry,
  );
  return { ...map(scenario), overrides: scenario.overrides.map(map), timeline };
}

/** Throws INVALID_SETTING for a setting that would do nothing, because it is one of another strategy and the scenario chooses none. */
export function checkSettingsWithoutStrategy(scenario: Scenario): void {
  if (scenario.strategy !== undefined) return; // an option may play a file by any strategy
  for (const settings of settingsWithoutStrategy(scenario)) checkSettingsOfNodes(settings, strategyOf(scenario));
}

/** The settings of nodes for which the scenario chooses no strategy, or only strategies of the user's own. */
export function settingsWithoutStrategy(scenario: Scenario): Partial<Settings>[] {
  const { strategy, settings, overrides, nodes } = scenario;
  if (strategy !== undefined && strategiesOf(scenario).some(isStrategyName)) return [];
  const own = [overrides, nodes, addedNodes(scenario)].flatMap(ownSettings);
  return strategy === undefined && overrides.some((each) => each.strategy !== undefined) ? own : [settings, ...own];
}

/** Throws INVALID_SETTING for a setting that would do nothing. With a strategy of the user's own one of its parameters may have been meant. */
export function checkSettingsOfNodes(changes: Partial<Settings>, strategy: string): void {
  if (isStrategyName(strategy)) return validateStrategySettings(changes, strategy);
  const { path } = parseStrategyReference(strategy);
  const [idle] = findUnusedSettings(changes, [path]);
  if (idle === undefined) return;
  const advice = `set strategy.parameters.${idle.name} or pass --strategy '${path}?${idle.name}=2'`;
  throw invalidSetting(`${describeUnusedSetting(idle)}; if you meant a parameter of the custom strategy, ${advice}`);
}

/** The notes on a file, and those that depend on the dissemination strategies, which options may have chosen since it was read. Of several scenarios, each note once. */
export function notesOf(...scenarios: readonly Scenario[]): string[] {
  return [
    ...new Set(
      scenarios.flatMap((scenario) => [...scenario.notes, ...noteIdleSettings(scenario), ...noteEarlyEnd(scenario)]),
    ),
  ];
}

function noteIdleSettings(scenario: Scenario): string[] {
  const all = strategiesOf(scenario);
  const parts: readonly StrategyHolder[] = [
    { settings: scenario.settings },
    ...scenario.overrides,
    ...scenario.nodes,
    ...addedNodes(scenario),
  ];
  const pathsOf = (strategies: readonly string[]) =>
    strategies.map((strategy) => parseStrategyReference(strategy).path);
  return parts
    .flatMap(({ settings, strategy }) =>
      settings ? findUnusedSettings(settings, pathsOf(strategy ? [strategy] : all)) : [],
    )
    .map(describeUnusedSetting);
}

/** A strategy of the user's own may work by its timers alone, and nothing waits for these. */
function noteEarlyEnd(scenario: Scenario): string[] {
  const { workload, timeline, churn, mobility, end } = scenario;
  if (end.kind !== 'converged' || isStrategyName(strategyOf(scenario))) return [];
  const isIdle = workload.length + timeline.length + churn.length === 0 && mobility === undefined;
  const cause = isIdle
    ? 'no messages are published, so the run ends right after the warm-up'
    : 'the run ends as soon as every node has every message, even if the strategy is still sending packets or recording metrics';
  return [`${cause}; to run for a fixed time, set "end" (for example, end: 10 s)`];
}

function ownSettings(parts: readonly StrategyHolder[]): Partial<Settings>[] {
  return parts.flatMap(({ strategy, settings }) =>
    settings === undefined || strategy !== undefined ? [] : [settings],
  );
}
