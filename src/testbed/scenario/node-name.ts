// The names that the nodes of a network may have.

import { validateClusterNodeName } from '../../core/protocol/epoch.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { NodeMode } from '../../core/protocol/node-mode.js';
import { validateName } from '../../core/protocol/node-name.js';
import { isGlob } from './node-patterns.js';

/**
 * Validates the name of a testbed node like `validateName`, and also rejects the wildcards `*` and `?`. A fault or a
 * timeline would read such a name as a pattern, and apply to other nodes too.
 *
 * @param mode The mode of the node, if known. Names are shorter outside the course mode.
 */
export function validateTestbedNodeName(name: string, mode?: NodeMode): string {
  if (name === '*')
    throw new PeersterError(
      'INVALID_NAME',
      'invalid node name "*": reserved as the wildcard for all nodes in a network',
    );
  if (mode !== undefined && mode.kind !== 'course') validateClusterNodeName(name);
  if (isGlob(validateName(name)))
    throw new PeersterError(
      'INVALID_NAME',
      `invalid node name "${name}": must not contain "*" or "?", which are wildcards in node patterns`,
    );
  return name;
}
