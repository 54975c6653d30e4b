// Applies `--strategy` and `--compare` to a scenario, which gives one variant of the scenario for each strategy.

import { existsSync, realpathSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { SETTING_NAMES, type Settings, type SettingValue, settings } from '../../core/protocol/settings.js';
import { checkStrategyName } from '../../node/option-checks.js';
import { type FileOverride, findOverrideKeyPath } from '../../testbed/network-file/overrides.js';
import { parseSetting } from '../../testbed/network-file/schema/setting-value.js';
import type { StrategyRuns } from '../../testbed/report/comparison.js';
import { hasBuiltInNodes } from '../../testbed/scenario/checks/scenario.js';
import type { Scenario } from '../../testbed/scenario/scenario.js';
import {
  checkSettingsAffectStrategy,
  checkSettingsWithoutStrategy,
  strategiesOf,
  strategyOf,
} from '../../testbed/scenario/strategy.js';
import {
  formatStrategyReference,
  mapStrategyPath,
  parseStrategyReference,
} from '../../testbed/scenario/strategy-reference.js';
import { findStrategy } from '../../testbed/strategies/find-strategy.js';
import { UsageError, withUsageErrors } from '../io.js';
import { type NetworkFileText, parseOverride, readStrategies } from './read-network-file.js';
import type { ScenarioFlags } from './run-flags.js';

/** A scenario configured with one dissemination strategy, and the title that reports use for the strategy. */
export type ScenarioVariant = Pick<StrategyRuns, 'title' | 'scenario'>;

/** The options that select dissemination strategies. */
type StrategyFlags = Pick<ScenarioFlags, 'compare' | 'strategy' | 'set'>;

export type ScenarioVariants = readonly [ScenarioVariant, ...ScenarioVariant[]];

/**
 * Returns one variant of the scenario for each strategy in --compare, or a single variant with the strategy from
 * --strategy or the network file. Per-node strategy overrides are preserved. See also `isolateStrategies`.
 *
 * @throws UsageError if the options conflict or a strategy cannot be loaded.
 */
export async function loadVariants(
  scenario: Scenario,
  flags: StrategyFlags,
  { sources }: NetworkFileText,
): Promise<ScenarioVariants> {
  const titles = chosenStrategies(flags, scenario).map((title) => withUsageErrors(() => checkStrategyName(title)));
  await readStrategies(titles, '.', sources);
  const [first = { title: strategyOf(scenario), scenario }, ...others] = titles.map((title) => ({
    title,
    scenario: {
      ...scenario,
      strategy: isStrategyName(title)
        ? title
        : mergeStrategyParameters(strategyOf(scenario), mapStrategyPath(title, resolve)),
    },
  }));
  const variants: ScenarioVariants = [first, ...others];
  if (new Set(variants.map((variant) => variant.scenario.strategy)).size < variants.length)
    throw new UsageError('--compare lists the same strategy more than once');
  for (const variant of variants) await checkScenarioVariant(variant.scenario);
  if (!variants.some((variant) => strategiesOf(variant.scenario).some(isStrategyName)))
    withUsageErrors(() => checkSettingsAffectStrategy(parseOverrides(flags.set).settings, relative('.', first.title)));
  const isolated = isolateStrategies(variants.map((variant) => variant.scenario));
  const [head, ...tail] = variants.map((variant, at) => ({ ...variant, scenario: isolated[at] as Scenario }));
  return [head as ScenarioVariant, ...tail];
}

/** The --set value with which a command repeats one of the runs that `isolateStrategies` has changed. */
export const NO_ANTI_ENTROPY = 'antiEntropy=0';

/**
 * Turns anti-entropy off in the scenarios of an experiment if any of them has a custom network-wide strategy. Anti-entropy
 * would otherwise deliver the messages even for a strategy that sends nothing. An interval that the user has set stays.
 */
export function isolateStrategies(scenarios: readonly Scenario[]): readonly Scenario[] {
  if (!scenarios.some((each) => !isStrategyName(strategyOf(each)) && hasBuiltInNodes(each))) return scenarios;
  return scenarios.map((each) => {
    const antiEntropy = each.hasProfileAntiEntropy ? 0 : (each.settings.antiEntropy ?? 0);
    return { ...each, settings: { ...each.settings, antiEntropy } };
  });
}

/** Reports whether `isolateStrategies` has turned anti-entropy off. */
export function isIsolated(before: Scenario, after: Scenario): boolean {
  return before.settings.antiEntropy !== after.settings.antiEntropy;
}

/**
 * Returns the chosen strategy. If the network file uses the same module, the file's parameters are merged in, and the
 * parameters on the command line take precedence.
 */
function mergeStrategyParameters(fileStrategy: string, chosen: string): string {
  const [known, { path, parameters }] = [parseStrategyReference(fileStrategy), parseStrategyReference(chosen)];
  const isSame = [known.path, path].every(existsSync) && realpathSync(known.path) === realpathSync(path);
  return isSame ? formatStrategyReference(path, { ...known.parameters, ...parameters }) : chosen;
}

function chosenStrategies({ compare, strategy }: StrategyFlags, scenario: Scenario): readonly string[] {
  const chosen = compare ?? (strategy === undefined ? [] : [strategy]);
  const flag = compare === undefined ? '--strategy' : '--compare';
  if (compare !== undefined && strategy !== undefined)
    throw new UsageError('--strategy and --compare are mutually exclusive');
  if (chosen.length > 0 && !hasBuiltInNodes(scenario))
    throw new UsageError(
      `${flag} cannot be used when all nodes are external programs, because they implement their own dissemination`,
    );
  if (compare?.includes('simple') === true)
    throw new UsageError(
      '--compare does not support the simple strategy because its messages have no IDs to track; use tree, mongering or a custom strategy',
    );
  return chosen;
}

/** Throws UsageError if a strategy cannot be loaded, or if a setting is invalid or would have no effect. */
export async function checkScenarioVariant(scenario: Scenario): Promise<void> {
  try {
    for (const strategy of strategiesOf(scenario)) await findStrategy(strategy);
    settings(scenario.settings);
    checkSettingsWithoutStrategy(scenario);
  } catch (error) {
    throw error instanceof PeersterError ? new UsageError(error.message) : error;
  }
}

/** The --set values, split into protocol settings and other network file overrides. */
interface ParsedOverrides {
  readonly settings: Partial<Settings>;
  readonly overrides: readonly FileOverride[];
}

/** Parses the --set values. Throws UsageError if any of them is invalid. */
function parseOverrides(texts: readonly string[] = []): ParsedOverrides {
  const settings: Record<string, SettingValue> = {};
  const overrides: FileOverride[] = [];
  for (const { name, value } of texts.map(parseOverride)) {
    const path = findOverrideKeyPath(name).join('.');
    const setting = SETTING_NAMES.find((each) => path === `settings.${each}`);
    if (setting === undefined) overrides.push({ name, value });
    else settings[setting] = withUsageErrors(() => parseSetting(setting, value));
  }
  return { settings, overrides };
}
