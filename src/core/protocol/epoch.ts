// Epochs, which give a node a new sequence of rumor IDs at every start (T1 in docs/reference/extensions.md).
//
// Inside the core and on the wire, a name and an epoch together are one ordinary origin string. The separator is a
// control character, which a node name cannot contain. An origin without an epoch is just the node's name.

import { PeersterError } from './errors.js';
import { LIMITS } from './limits.js';
import type { SecureRandom } from './random.js';
import { utf8Length } from './utf8.js';

/** The ASCII unit separator. */
const SEPARATOR = '\x1f';
const EPOCH_LENGTH = 16;
const EPOCH_PATTERN = /^[0-9a-f]{16}$/;

/** Maximum length of a node name in the default mode, in bytes. The name and the epoch must fit in one origin. */
export const MAX_CLUSTER_NODE_NAME_BYTES = LIMITS.nameBytes - SEPARATOR.length - EPOCH_LENGTH;

/** Returns the origin under which a node publishes in an epoch. An empty epoch stands for a node in the course mode. */
export function joinOrigin(name: string, epoch: string): string {
  return epoch === '' ? name : name + SEPARATOR + epoch;
}

/** Returns the name of the node that publishes under an origin. */
export function nodeNameOf(origin: string): string {
  return hasEpoch(origin) ? origin.slice(0, -EPOCH_LENGTH - 1) : origin;
}

/** Returns the epoch of an origin, or an empty string if the origin has none. */
export function epochOf(origin: string): string {
  return hasEpoch(origin) ? origin.slice(-EPOCH_LENGTH) : '';
}

/** Returns whether a string is an epoch, which consists of 16 lowercase hexadecimal digits. */
export function isEpoch(text: string): boolean {
  return EPOCH_PATTERN.test(text);
}

/** Returns whether the separator appears in an origin only between a name and an epoch, if at all. */
export function isClusterOrigin(origin: string): boolean {
  const at = origin.indexOf(SEPARATOR);
  return at < 0 || (at > 0 && isEpoch(origin.slice(at + 1)));
}

/** Draws the epoch for a node that is starting. */
export function drawEpoch(random: SecureRandom): string {
  return [random.next(), random.next()].map((word) => word.toString(16).padStart(8, '0')).join('');
}

/** Throws INVALID_NAME if a node name leaves no room for an epoch. */
export function validateClusterNodeName(name: string): void {
  if (utf8Length(name) <= MAX_CLUSTER_NODE_NAME_BYTES) return;
  throw new PeersterError(
    'INVALID_NAME',
    `invalid node name "${name.slice(0, 80)}": must be at most ${MAX_CLUSTER_NODE_NAME_BYTES} bytes long`,
  );
}

/** Returns whether an origin ends with an epoch. */
export function hasEpoch(origin: string): boolean {
  return origin.length > EPOCH_LENGTH + 1 && origin[origin.length - EPOCH_LENGTH - 1] === SEPARATOR;
}
