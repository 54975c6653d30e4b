import { rmSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join, normalize } from 'node:path';
import { invalidRequest } from '../../core/protocol/errors.js';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';
import { makeTemporaryDirectory } from '../../node/storage/partial-files.js';
import type { Scenario } from '../scenario/scenario.js';
import { mapStrategies } from '../scenario/strategy.js';
import { parseStrategyReference } from '../scenario/strategy-reference.js';

/** A scenario whose dissemination strategies a caller has sent, and the files that they are in on this machine. */
export interface ScenarioWithFiles {
  readonly scenario: Scenario;
  /** Removes the files; to be called when no node needs the strategies any more. */
  readonly remove: () => void;
}

type SentFiles = Readonly<Record<string, Uint8Array>>;

/**
 * Writes what was sent with a scenario into a directory of its own, from which its strategies are loaded. An absolute path is a module of this machine. Throws
 * INVALID_REQUEST for a module that was not sent.
 */
export function writeSentStrategies(scenario: Scenario, files: SentFiles): ScenarioWithFiles {
  const root = makeTemporaryDirectory('sent');
  const remove = (): void => rmSync(root, { recursive: true, force: true });
  try {
    const directory = join(root, ...new Array<string>(deepestAscent(Object.keys(files))).fill('up'));
    for (const [name, bytes] of Object.entries(files)) if (!isAbsolute(name)) writeInto(directory, name, bytes);
    return { scenario: mapStrategies(scenario, (reference) => locate(reference, directory, files)), remove };
  } catch (error) {
    remove();
    throw error;
  }
}

function writeInto(directory: string, name: string, bytes: Uint8Array): void {
  ensureDirectory(dirname(join(directory, name)));
  writeFileSync(join(directory, name), bytes);
}

function locate(reference: string, directory: string, files: SentFiles): string {
  const { path } = parseStrategyReference(reference);
  if (isAbsolute(path)) return reference;
  if (!Object.hasOwn(files, path))
    throw invalidRequest(
      `the request does not include strategy ${path}; add its content to "files" under the same name`,
    );
  return `${join(directory, path)}${reference.slice(path.length)}`;
}

/** How many directories up these paths lead: so deep they are written, and none leads out of the directory. */
function deepestAscent(paths: readonly string[]): number {
  const ascents = paths.map((path) => normalize(path).split(/[/\\]/).lastIndexOf('..') + 1); // they stand at the beginning
  return Math.max(0, ...ascents);
}
