// The names that the nodes of a network may have.

import { PeersterError } from '../../core/protocol/errors.js';
import { validateName } from '../../core/protocol/node-name.js';

/** Validates the name of a testbed node like `validateName`, and also rejects the wildcard `*`. */
export function validateTestbedNodeName(name: string): string {
  if (name === '*')
    throw new PeersterError(
      'INVALID_NAME',
      'invalid node name "*": reserved as the wildcard for all nodes in a network',
    );
  return validateName(name);
}
