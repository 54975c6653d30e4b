// Reads the file that lists the running nodes to which a network attaches.

import { dirname, resolve } from 'node:path';
import { readTextFile } from '../../system/read-bounded.js';
import { parseNodeList } from '../../testbed/network-file/parts/network.js';
import { YamlFileError } from '../../testbed/network-file/yaml-file.js';
import { type AttachedNode, mapCredentialPaths } from '../../testbed/scenario/attached-node.js';
import { unreadableInput } from '../input.js';
import { UsageError } from '../io.js';
import type { ScenarioFlags } from './run-flags.js';

/**
 * Reads a node list file and makes its credential paths absolute. Throws UsageError if the file is unreadable or
 * invalid.
 */
export function readNodeList(file: string): readonly AttachedNode[] {
  try {
    return mapCredentialPaths(parseNodeList(readTextFile(file, 'yamlFile')), (path) => resolve(dirname(file), path));
  } catch (error) {
    if (error instanceof YamlFileError) throw new UsageError(`${file}: ${error.message}`);
    throw unreadableInput(file, error);
  }
}

/**
 * Returns the nodes listed in the --attach file, or an empty list if the option is not set.
 *
 * @throws UsageError if the file is invalid, or if --attach is combined with another engine or with external programs.
 */
export function readAttachedNodes(
  { attach, engine = 'attached' }: Pick<ScenarioFlags, 'attach' | 'engine'>,
  programs: readonly unknown[] = [],
): readonly AttachedNode[] {
  if (attach === undefined) return [];
  if (engine !== 'attached')
    throw new UsageError(`--attach cannot be combined with --engine ${engine}, which starts its own nodes`);
  if (programs.length > 0)
    throw new UsageError('--attach uses nodes that are already running and cannot be combined with external programs');
  return readNodeList(attach);
}
