// Converts between the origin strings of the core and the names and epochs that users see.

import { epochOf, hasEpoch, isEpoch, joinOrigin, nodeNameOf } from '../core/protocol/epoch.js';
import { invalidRequest } from '../core/protocol/errors.js';

/** Returns an origin in the form in which the API reports it. */
export function splitOrigin(origin: string): { origin: string; epoch?: string } {
  return hasEpoch(origin) ? { origin: nodeNameOf(origin), epoch: epochOf(origin) } : { origin };
}

/** Reverses `splitOrigin`. */
export function originOf({
  origin,
  epoch = '',
}: {
  readonly origin: string;
  readonly epoch?: string | undefined;
}): string {
  return joinOrigin(origin, epoch);
}

/** Formats an origin for diagnostics, as `name` or `name@epoch`. */
export function formatOrigin(origin: string): string {
  return hasEpoch(origin) ? `${nodeNameOf(origin)}@${epochOf(origin)}` : origin;
}

/** Throws INVALID_REQUEST unless the epoch in a request is valid or empty. */
export function validateEpoch(epoch: string): void {
  if (epoch !== '' && !isEpoch(epoch))
    throw invalidRequest(`invalid epoch "${epoch.slice(0, 40)}": must be the epoch of a message, or unset`);
}
