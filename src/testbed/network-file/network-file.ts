// Entry points for parsing and validating network files. The keys of a network file are defined in parts/network.ts.

import { isMap } from 'yaml';
import { checkScenario, type ScenarioReplacements } from '../scenario/checks/scenario.js';
import { courseOfNetwork } from '../scenario/programs/external-program.js';
import type { Scenario } from '../scenario/scenario.js';
import { type Incremental, runToCompletion } from '../scenario/topology/incremental.js';
import { network } from './parts/network.js';
import type { ParseContext } from './schema/shape.js';
import { readYamlFile, rejectIncludes } from './yaml-file.js';

/**
 * Parses and validates a network file.
 *
 * @param file File name to show in error messages.
 * @param load Returns the contents of a referenced file, given its path relative to the network file. By default,
 *   references are rejected.
 * @throws YamlFileError with all problems in the file.
 */
export function parseNetworkFile(text: string, file: string, load?: (path: string) => string): Scenario {
  return runToCompletion(parseNetworkFileIncrementally(text, file, load));
}

/**
 * Incremental version of `parseNetworkFile`, which avoids blocking the event loop on large or untrusted input.
 *
 * @param admit Called before validation, which generates the topology and plans churn. Throws to refuse the scenario.
 */
export function* parseNetworkFileIncrementally(
  text: string,
  file: string,
  load: (path: string) => string = rejectIncludes,
  admit?: (scenario: Scenario, hasEngineKey: boolean) => void,
): Incremental<Scenario> {
  const { value, notes } = yield* readYamlFile(text, file, load, (contents, context) =>
    readNetwork(contents, context, {}, admit),
  );
  return { ...value, notes };
}

/**
 * Parses and validates a scenario from a YAML document or from a map inside a document. Problems are added to
 * `context`.
 */
export function* readNetwork(
  contents: unknown,
  context: ParseContext,
  replacements: ScenarioReplacements = {},
  admit?: (scenario: Scenario, hasEngineKey: boolean) => void,
): Incremental<Scenario | undefined> {
  if (!isMap(contents)) {
    context.addProblemAt(
      0,
      'a network file must be a YAML map with at least "nodes" and "topology"; see docs/reference/network-file.md',
    );
    return undefined;
  }
  const parsed = network.read(contents, context);
  if (parsed === undefined) return undefined;
  const isTopologyAdvisory = replacements.isTopologyAdvisory || courseOfNetwork(parsed.programs).isTopologyAdvisory;
  const usesDefaultGrid = isTopologyAdvisory === true && !contents.has('topology') && parsed.mobility === undefined;
  const scenario = usesDefaultGrid ? { ...parsed, topology: 'grid' } : parsed;
  admit?.(scenario, contents.has('engine'));
  const problems = yield* checkScenario(scenario, (note) => context.notes.push(note), replacements);
  for (const { where, message } of problems) context.addProblemOf(where, message);
  return scenario;
}
