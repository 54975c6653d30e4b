// Converts the core's errors to the package's public error type at the boundary of the library, so that an embedded
// node fails with the same code, reason and metadata as a node that is called over gRPC.

import { PeersterError } from '../../clients/typescript/src/errors.js';
import { PeersterError as CoreError } from '../core/protocol/errors.js';
import { GRPC_STATUS_CODES } from './status-codes.js';

/** Converts an internal error to the package's public error type and throws it. Other errors are rethrown unchanged. */
export function throwPublicError(error: unknown): never {
  if (!(error instanceof CoreError)) throw error;
  throw new PeersterError(GRPC_STATUS_CODES[error.code], error.code, error.message, error.metadata);
}

/** Calls `operation`. If it throws or rejects with an internal error, converts that error to the public error type. */
export function withPublicErrors<T>(operation: () => T): T {
  try {
    const result = operation();
    return result instanceof Promise ? (result.catch(throwPublicError) as T) : result;
  } catch (error) {
    return throwPublicError(error);
  }
}

/** Yields the items of `source`. If it throws an internal error, converts that error to the public error type. */
export async function* iterateWithPublicErrors<T>(source: AsyncIterable<T>): AsyncGenerator<T, void> {
  try {
    yield* source;
  } catch (error) {
    throwPublicError(error);
  }
}
