// Converts a thrown error into a value, for the parsers and checks that add context to the error.

import { PeersterError } from '../../core/protocol/errors.js';

/** Runs `attempt` and returns the `PeersterError` that it throws, if any. Other errors propagate. */
export function catchError(attempt: () => unknown): PeersterError | undefined {
  try {
    attempt();
    return undefined;
  } catch (error) {
    if (error instanceof PeersterError) return error;
    throw error;
  }
}
