import { isMap } from 'yaml';
import { checkScenario } from '../checks/scenario.js';
import type { Scenario } from '../scenario.js';
import { type Incremental, runToCompletion } from '../topology/incremental.js';
import { network } from './parts/network.js';
import type { ParseContext } from './shape/shape.js';
import { readYamlFile, refuseIncludes } from './yaml-file.js';

/**
 * The network of a file's text. Throws YamlFileError with all that is wrong with it. `file` is only for its problems; `load` gives the texts of
 * other files that it names, by their paths from it.
 */
export function parseNetworkFile(text: string, file: string, load?: (path: string) => string): Scenario {
  return runToCompletion(parseNetworkFileIncrementally(text, file, load));
}

/** The same of a text from somebody else: others have their turn meanwhile. */
export function* parseNetworkFileIncrementally(
  text: string,
  file: string,
  load: (path: string) => string = refuseIncludes,
): Incremental<Scenario> {
  const { value, notes } = yield* readYamlFile(text, file, load, readNetwork);
  return { ...value, notes };
}

/** The network that a document describes, or a part of one. */
export function* readNetwork(
  contents: unknown,
  context: ParseContext,
  isStrategyReplaced = false,
): Incremental<Scenario | undefined> {
  if (!isMap(contents)) {
    context.addProblemAt(
      0,
      'a network file must be a YAML map with at least "nodes" and "topology"; see docs/network-file.md',
    );
    return undefined;
  }
  const scenario = network.read(contents, context);
  const problems =
    scenario === undefined
      ? []
      : yield* checkScenario(scenario, (note) => context.notes.push(note), isStrategyReplaced);
  for (const { where, message } of problems) context.addProblemOf(where, message);
  return scenario;
}
