import { rmSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join, normalize } from 'node:path';
import { invalidRequest } from '../../core/protocol/errors.js';
import { ensureDirectory } from '../../system/ensure-directory.js';
import { makeTemporaryDirectory } from '../../system/partial-files.js';
import type { Scenario } from '../scenario/scenario.js';
import { mapStrategies } from '../scenario/strategy.js';
import { parseStrategyReference } from '../scenario/strategy-reference.js';

/** A scenario whose custom strategies were uploaded by a client and written to temporary files. */
export interface ScenarioWithFiles {
  readonly scenario: Scenario;
  /** Deletes the temporary files. Call this once no node needs the strategies anymore. */
  readonly remove: () => void;
}

type UploadedFiles = Readonly<Record<string, Uint8Array>>;

/**
 * Writes uploaded files to a temporary directory, and points the scenario's strategies at them. An absolute path refers
 * to a module on the server and is left unchanged. Throws INVALID_REQUEST if a module was not uploaded.
 */
export function writeUploadedStrategies(scenario: Scenario, files: UploadedFiles): ScenarioWithFiles {
  const root = makeTemporaryDirectory('sent');
  const remove = (): void => rmSync(root, { recursive: true, force: true });
  try {
    const directory = join(root, ...new Array<string>(maxParentSegments(Object.keys(files))).fill('up'));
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

function locate(reference: string, directory: string, files: UploadedFiles): string {
  const { path } = parseStrategyReference(reference);
  if (isAbsolute(path)) return reference;
  if (!Object.hasOwn(files, path))
    throw invalidRequest(
      `the request does not include strategy ${path}; add its content to "files" under the same name`,
    );
  return `${join(directory, path)}${reference.slice(path.length)}`;
}

/**
 * Returns the largest number of `..` segments in any of the paths. Uploaded files are placed this many directories
 * deep, so that no path can escape the temporary directory.
 */
function maxParentSegments(paths: readonly string[]): number {
  // After normalization, all `..` segments are at the start of the path.
  const ascents = paths.map((path) => normalize(path).split(/[/\\]/).lastIndexOf('..') + 1);
  return Math.max(0, ...ascents);
}
