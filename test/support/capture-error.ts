import { PeersterError } from '../../src/core/protocol/errors.js';

/** Returns the PeersterError that a function throws. Throws if the function succeeds or throws a different error. */
export function captureError(attempt: () => unknown): PeersterError {
  try {
    attempt();
  } catch (error) {
    if (error instanceof PeersterError) return error;
    throw error;
  }
  throw new Error('expected the call to fail, but it succeeded');
}

/**
 * Returns the PeersterError with which a promise rejects. Throws if the promise resolves or rejects with a different
 * error.
 */
export async function captureAsyncError(attempt: Promise<unknown>): Promise<PeersterError> {
  const [outcome] = await Promise.allSettled([attempt]);
  return captureError(() => {
    if (outcome.status === 'rejected') throw outcome.reason;
  });
}
