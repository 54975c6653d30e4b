import { PeersterError } from '../../clients/typescript/src/errors.js';

/** Returns the public PeersterError with which a call rejects. Throws if the call succeeds or fails differently. */
export async function rejectionOf(call: Promise<unknown>): Promise<PeersterError> {
  const error = await call.then(
    () => new Error('expected the call to fail, but it succeeded'),
    (reason: unknown) => reason,
  );
  if (!(error instanceof PeersterError)) throw error;
  return error;
}
