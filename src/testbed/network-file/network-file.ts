// Entry points for parsing and validating network files. The keys of a network file are defined in parts/network.ts.

import { isMap, type Node } from 'yaml';
import { checkScenario, type ScenarioReplacements } from '../scenario/checks/scenario.js';
import { courseOfNetwork } from '../scenario/programs/external-program.js';
import type { Scenario } from '../scenario/scenario.js';
import { type Incremental, runToCompletion } from '../scenario/topology/incremental.js';
import { network } from './parts/network.js';
import { text as textSchema } from './schema/scalars.js';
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

/** Returns the `name` of a network file, or an empty string if it has none. Does not validate the other keys. */
export function* readNetworkName(text: string, file: string): Incremental<string> {
  // oxlint-disable-next-line require-yield -- only the parsing of the YAML takes long
  const readName = function* (contents: unknown, context: ParseContext): Incremental<string | undefined> {
    const name = isMap(contents) ? contents.get('name', true) : undefined;
    return name === undefined ? '' : textSchema.read(name as Node, context);
  };
  return (yield* readYamlFile(text, file, rejectIncludes, readName)).value;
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
  for (const { where, message, keys } of problems) context.addProblemOf(where, message, keys, contents);
  return scenario;
}
