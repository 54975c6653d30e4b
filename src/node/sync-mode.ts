// The sync modes, which the flags select, the storage implements and the API reports.

import { invalidRequest } from '../core/protocol/errors.js';

export const SYNC_MODES = ['always', 'interval'] as const;

/**
 * Determines when a message counts as saved.
 *
 * - `always`: after the message is synced, so that it survives a power failure.
 * - `interval`: after the message is written, so that it survives a process crash. The host syncs every 100 ms.
 */
export type SyncMode = (typeof SYNC_MODES)[number];

/** Parses the name of a sync mode. Throws INVALID_REQUEST if the name is unknown. */
export function checkSyncMode(text: string): SyncMode {
  const mode = SYNC_MODES.find((each) => each === text);
  if (mode === undefined) throw invalidRequest(`invalid sync mode "${text}": must be ${SYNC_MODES.join(' or ')}`);
  return mode;
}
