// Recognizes the errors of a full disk, which the log and the block store handle separately from other failures.

import { PeersterError } from '../../core/protocol/errors.js';

/**
 * Returns whether an error means that the disk is full or that the user's quota is exhausted. `error` is a system
 * error, or a `PeersterError` whose metadata has the system error code under the key `system`.
 */
export function isDiskFullError(error: unknown): boolean {
  const code = error instanceof PeersterError ? error.metadata['system'] : (error as { readonly code?: unknown }).code;
  return code === 'ENOSPC' || code === 'EDQUOT';
}
