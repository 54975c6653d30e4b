import { DEFAULT_RULE, isRuleName } from '../../core/dissemination/spreading-rules.js';
import { invalidSetting } from '../../core/protocol/errors.js';
import {
  checkSettingsOfRule,
  describeIdleSetting,
  findIdleSettings,
  type Settings,
} from '../../core/protocol/settings.js';
import { parseRuleReference } from './rule-reference.js';
import { addedNodes, hasExternalNodes, type Scenario } from './scenario.js';

/** A part of a scenario with nodes that may have a rule of their own. */
interface Ruled {
  readonly spreading?: string | undefined;
  readonly settings?: Partial<Settings> | undefined;
}

/** How the nodes of a scenario spread rumors. Where it does not say: as messages arrive soonest, and beside external programs as the course has it. */
export function spreadingOf(scenario: Scenario): string {
  return scenario.spreading ?? (hasExternalNodes(scenario) ? 'mongering' : DEFAULT_RULE);
}

/** Whether the requirements of the course say what a node with this rule sends: external programs can have it too. */
export function isOfCourse(rule: string): boolean {
  return rule === 'mongering' || rule === 'simple';
}

/** All rules of a scenario's nodes, each once: that of `spreadingOf`, and those of single nodes. */
export function rulesOf(scenario: Scenario): string[] {
  const own = [scenario.overrides, scenario.nodes, addedNodes(scenario)].flatMap((parts) =>
    parts.flatMap(({ spreading }) => spreading ?? []),
  );
  return [...new Set([spreadingOf(scenario), ...own])];
}

/** The same scenario with other paths of users' own rules. */
export function mapRules(scenario: Scenario, toPath: (written: string) => string): Scenario {
  const map = <T extends Ruled>(part: T): T =>
    part.spreading === undefined || isRuleName(part.spreading) ? part : { ...part, spreading: toPath(part.spreading) };
  const timeline = scenario.timeline.map((entry) =>
    entry.action.do === 'add' ? { ...entry, action: map(entry.action) } : entry,
  );
  return { ...map(scenario), overrides: scenario.overrides.map(map), timeline };
}

/** Throws INVALID_SETTING for a setting that would do nothing, because it is one of another rule and the scenario chooses none. */
export function checkSettingsWithoutRule(scenario: Scenario): void {
  if (scenario.spreading !== undefined) return; // an option may play a file by any rule
  for (const settings of settingsWithoutRule(scenario)) checkSettingsOfNodes(settings, spreadingOf(scenario));
}

/** The settings of nodes for which the scenario chooses no rule, or only rules of the user's own. */
export function settingsWithoutRule(scenario: Scenario): Partial<Settings>[] {
  const { spreading, settings, overrides, nodes } = scenario;
  if (spreading !== undefined && rulesOf(scenario).some(isRuleName)) return [];
  const own = [overrides, nodes, addedNodes(scenario)].flatMap(ownSettings);
  return spreading === undefined && overrides.some((each) => each.spreading !== undefined) ? own : [settings, ...own];
}

/** Throws INVALID_SETTING for a setting that would do nothing. With a rule of the user's own one of its parameters may have been meant. */
export function checkSettingsOfNodes(changes: Partial<Settings>, rule: string): void {
  if (isRuleName(rule)) return checkSettingsOfRule(changes, rule);
  const { path } = parseRuleReference(rule);
  const [idle] = findIdleSettings(changes, [path]);
  if (idle === undefined) return;
  const advice = `is spreading.parameters.${idle.name}, and after --spreading it follows the path: '${path}?${idle.name}=2'`;
  throw invalidSetting(`${describeIdleSetting(idle)}; a parameter of that rule ${advice}`);
}

/** The notes on a file, and those that depend on the spreading rules, which options may have chosen since it was read. Of several scenarios, each note once. */
export function notesOf(...scenarios: readonly Scenario[]): string[] {
  return [
    ...new Set(
      scenarios.flatMap((scenario) => [...scenario.notes, ...noteIdleSettings(scenario), ...noteEarlyEnd(scenario)]),
    ),
  ];
}

function noteIdleSettings(scenario: Scenario): string[] {
  const all = rulesOf(scenario);
  const parts: readonly Ruled[] = [
    { settings: scenario.settings },
    ...scenario.overrides,
    ...scenario.nodes,
    ...addedNodes(scenario),
  ];
  const pathsOf = (rules: readonly string[]) => rules.map((rule) => parseRuleReference(rule).path);
  return parts
    .flatMap(({ settings, spreading }) =>
      settings ? findIdleSettings(settings, pathsOf(spreading ? [spreading] : all)) : [],
    )
    .map(describeIdleSetting);
}

/** A rule of the user's own may work by its timers alone, and nothing waits for these. */
function noteEarlyEnd(scenario: Scenario): string[] {
  const { workload, timeline, churn, mobility, end } = scenario;
  if (end.kind !== 'converged' || isRuleName(spreadingOf(scenario))) return [];
  const isIdle = workload.length + timeline.length + churn.length === 0 && mobility === undefined;
  const cause = isIdle
    ? 'nothing is published, so a run ends with its warm-up'
    : 'a run ends as soon as all nodes have all texts, and with it what the rule sends and records';
  return [`${cause}; for a run of a fixed length, add a line as end: 10 s`];
}

function ownSettings(parts: readonly Ruled[]): Partial<Settings>[] {
  return parts.flatMap(({ spreading, settings }) =>
    settings === undefined || spreading !== undefined ? [] : [settings],
  );
}
