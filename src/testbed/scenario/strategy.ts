// Determines which dissemination strategies a scenario uses, and detects settings that have no effect with those
// strategies.

import { defaultStrategy, isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { invalidSetting } from '../../core/protocol/errors.js';
import type { Settings } from '../../core/protocol/settings.js';
import { describeUnusedSetting, findUnusedSettings, validateStrategySettings } from '../../node/option-checks.js';
import { formatNumber } from '../../text/format.js';
import { formatTimeLimit } from './assertion.js';
import { addedNodes, hasExternalNodes, modeOf, type Scenario } from './scenario.js';
import { parseStrategyReference } from './strategy-reference.js';

/** A part of a scenario that can set its own strategy and settings: a node, an override or the scenario itself. */
interface StrategyHolder {
  readonly strategy?: string | undefined;
  readonly settings?: Partial<Settings> | undefined;
}

/** Returns the network-wide dissemination strategy, whose default depends on the mode. */
export function strategyOf(scenario: Scenario): string {
  return scenario.strategy ?? defaultStrategy(modeOf(scenario));
}

/**
 * Reports whether the EPFL course specifies this strategy, which means that external programs can also implement it.
 */
export function isCourseStrategy(strategy: string): boolean {
  return strategy === 'mongering' || strategy === 'simple';
}

/**
 * Returns the distinct strategies in a scenario: the network-wide strategy, followed by the strategies of individual
 * nodes.
 */
export function strategiesOf(scenario: Scenario): string[] {
  const own = [scenario.overrides, scenario.nodes, addedNodes(scenario)].flatMap((parts) =>
    parts.flatMap(({ strategy }) => strategy ?? []),
  );
  return [...new Set([strategyOf(scenario), ...own])];
}

/** Returns a copy of a scenario with `toPath` applied to the references to custom strategies. */
export function mapStrategies(scenario: Scenario, toPath: (written: string) => string): Scenario {
  const map = <T extends StrategyHolder>(part: T): T =>
    part.strategy === undefined || isStrategyName(part.strategy) ? part : { ...part, strategy: toPath(part.strategy) };
  const timeline = scenario.timeline.map((entry) =>
    entry.action.do === 'add' ? { ...entry, action: map(entry.action) } : entry,
  );
  return { ...map(scenario), overrides: scenario.overrides.map(map), timeline };
}

/**
 * Throws INVALID_SETTING if the scenario does not choose a strategy and a setting has no effect with the default
 * strategy.
 */
export function checkSettingsWithoutStrategy(scenario: Scenario): void {
  // Allow unused settings, because a flag can run the same file with a different strategy.
  if (scenario.strategy !== undefined) return;
  const strategy = strategyOf(scenario);
  for (const settings of settingsWithoutStrategy(scenario)) checkSettingsAffectStrategy(settings, strategy);
}

/** Returns the settings of all nodes that either have no explicit strategy or use only custom strategies. */
export function settingsWithoutStrategy(scenario: Scenario): Partial<Settings>[] {
  const { strategy, settings, overrides, nodes } = scenario;
  if (strategy !== undefined && strategiesOf(scenario).some(isStrategyName)) return [];
  const own = [overrides, nodes, addedNodes(scenario)].flatMap(ownSettings);
  return strategy === undefined && overrides.some((each) => each.strategy !== undefined) ? own : [settings, ...own];
}

/**
 * Throws INVALID_SETTING if a setting has no effect with the given strategy. For a custom strategy, the message
 * suggests using a strategy parameter instead.
 */
export function checkSettingsAffectStrategy(changes: Partial<Settings>, strategy: string): void {
  if (isStrategyName(strategy)) return validateStrategySettings(changes, strategy);
  const { path } = parseStrategyReference(strategy);
  const [idle] = findUnusedSettings(changes, [path]);
  if (idle === undefined) return;
  const advice = `set strategy.parameters.${idle.name} or pass --strategy '${path}?${idle.name}=2'`;
  throw invalidSetting(`${describeUnusedSetting(idle)}; if you meant a parameter of the custom strategy, ${advice}`);
}

/**
 * Returns the distinct notes of one or more scenarios. Notes that depend on the strategy are computed here because
 * flags can change the strategy after a file is parsed.
 */
export function collectScenarioNotes(...scenarios: readonly Scenario[]): string[] {
  return [
    ...noteSharedAntiEntropy(scenarios),
    ...new Set(
      scenarios.flatMap((scenario) => [
        ...scenario.notes,
        ...noteImpliedMode(scenario),
        ...noteUnusedSettings(scenario),
        ...noteEarlyEnd(scenario),
        ...noteLargeCluster(scenario),
      ]),
    ),
  ];
}

/**
 * Returns the state of anti-entropy for the header of a report, for example `anti-entropy off`. It is `partly on` if the
 * scenarios or their nodes differ.
 */
export function describeAntiEntropy(...scenarios: readonly Scenario[]): string {
  const states = new Set(
    scenarios.flatMap((scenario) => [
      scenario.settings.antiEntropy !== 0 && strategyOf(scenario) !== 'simple',
      ...[...scenario.overrides, ...scenario.nodes, ...addedNodes(scenario)].flatMap(({ settings }) =>
        settings?.antiEntropy === undefined ? [] : settings.antiEntropy > 0,
      ),
    ]),
  );
  return `anti-entropy ${states.size > 1 ? 'partly on' : states.has(true) ? 'on' : 'off'}`;
}

/** Warns that a comparison of strategies on moving nodes mostly measures anti-entropy, which runs under all of them. */
export function noteSharedAntiEntropy(scenarios: readonly Scenario[]): string[] {
  const isComparison = new Set(scenarios.map((scenario) => strategiesOf(scenario).join())).size > 1;
  const isMoving = scenarios.some(({ mobility }) => mobility !== undefined);
  if (!isComparison || !isMoving || scenarios.some(({ settings }) => settings.antiEntropy === 0)) return [];
  return [
    'anti-entropy carries messages between contacts for all of these strategies, which hides their differences; to measure the strategies alone, add --set antiEntropy=0',
  ];
}

/** Size of the largest cluster for which membership is designed and tested. */
const MAX_SUPPORTED_MEMBERS = 1_000;

function noteLargeCluster({ membership, nodes }: Scenario): string[] {
  if (membership === undefined || nodes.length <= MAX_SUPPORTED_MEMBERS) return [];
  return [
    `membership supports up to ${formatNumber(MAX_SUPPORTED_MEMBERS)} members, but this network has ${formatNumber(nodes.length)}; its time and memory grow at least with the square of that number`,
  ];
}

/** Points out that one setting has changed the mode of all nodes, for example in a sweep over that setting. */
function noteImpliedMode(scenario: Scenario): string[] {
  if (scenario.mode.kind === 'course' || hasExternalNodes(scenario) || modeOf(scenario).kind !== 'course') return [];
  if (strategiesOf(scenario).includes('simple')) return [];
  return ['extensions=false puts all nodes in the course mode, whose default strategy is mongering'];
}

function noteUnusedSettings(scenario: Scenario): string[] {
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

/**
 * Warns that a run can end too early for a custom strategy that relies on timers, because the convergence check does
 * not wait for timers.
 */
function noteEarlyEnd(scenario: Scenario): string[] {
  const { workload, timeline, churn, mobility, end } = scenario;
  if (end.kind !== 'converged' || isStrategyName(strategyOf(scenario))) return [];
  const isIdle = workload.length + timeline.length + churn.length === 0 && mobility === undefined;
  const cause = isIdle
    ? 'no messages are published, so the run ends right after the warm-up'
    : 'the run ends as soon as every node has every message, even if the strategy is still sending packets or recording metrics';
  // The schedule is known to fit within the timeout, whereas an earlier end could cut it short.
  const example = isIdle ? '10 s' : formatTimeLimit(end.timeout);
  return [`${cause}; to run for a fixed time, set "end" (for example, end: ${example})`];
}

function ownSettings(parts: readonly StrategyHolder[]): Partial<Settings>[] {
  return parts.flatMap(({ strategy, settings }) =>
    settings === undefined || strategy !== undefined ? [] : [settings],
  );
}
