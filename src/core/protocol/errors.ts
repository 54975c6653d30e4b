// `PeersterError` and its error codes, which the core, the node, the API and the testbed share.

import { LIMITS, type LimitName } from './limits.js';

/** Machine-readable error codes. The API maps each code to a gRPC status. */
export type ErrorCode =
  | 'INVALID_TEXT'
  | 'TEXT_TOO_LONG'
  | 'INVALID_NAME'
  | 'INVALID_ADDRESS'
  | 'INVALID_SETTING'
  | 'NO_ROUTE'
  | 'UNKNOWN_SEARCH'
  | 'TOO_MANY_SEARCHES'
  | 'TOO_MANY_PEERS'
  | 'TOO_MANY_CONNECTIONS'
  | 'TOO_MANY_STREAMS'
  | 'REQUEST_TOO_LARGE'
  | 'TOO_FEW_PEERS'
  | 'REPLICAS_UNAVAILABLE'
  | 'MESSAGE_DISCARDED'
  | 'IDS_EXHAUSTED'
  | 'BACKLOG_FULL'
  | 'RESUME_TOKEN_EXPIRED'
  | 'OFFSET_OUT_OF_RANGE'
  | 'INVALID_REQUEST'
  | 'REQUEST_ID_REUSED'
  | 'UNKNOWN_FILE'
  | 'INVALID_FILE'
  | 'UNREADABLE_FILE'
  | 'FILE_CHANGED'
  | 'CORRUPT_FILE'
  | 'TOO_MANY_FILES'
  | 'NO_SOURCE'
  | 'SOURCES_UNRESPONSIVE'
  | 'DISK_FAILED'
  | 'DISK_FULL'
  | 'WRITE_FAILED'
  | 'HANDOVER_FAILED'
  | 'MESSAGE_SKIPPED'
  | 'DOWNLOAD_CANCELED'
  | 'TIMED_OUT'
  | 'UNSUPPORTED'
  | 'UNKNOWN_NETWORK'
  | 'UNKNOWN_NODE'
  | 'UNKNOWN_FAULT'
  | 'NAME_IN_USE'
  | 'INVALID_STATE'
  | 'PROGRAM_FAILED'
  | 'MEMORY_BUDGET_EXCEEDED'
  | 'UNAUTHENTICATED'
  | 'MISSING_SCOPE'
  | 'CLOSED';

/**
 * An error with a machine-readable code. The failed operation had no effect, unless the code is WRITE_FAILED, which
 * means that the outcome is unknown, or HANDOVER_FAILED, after which the node has stopped.
 */
export class PeersterError extends Error {
  readonly code: ErrorCode;
  /** Machine-readable error details, for example the oldest offset that is still in the log. */
  readonly metadata: Readonly<Record<string, string>>;
  /** The limit that the operation exceeded, if any. The API server logs and counts the failure under this name. */
  readonly limitName?: LimitName;

  constructor(code: ErrorCode, message: string, metadata: Readonly<Record<string, string>> = {}) {
    super(message);
    this.name = 'PeersterError';
    this.code = code;
    this.metadata = metadata;
  }
}

/** Creates the error for an operation that exceeds a limit. The metadata key `limit` contains the limit's value. */
export function limitError(
  code: ErrorCode,
  limitName: LimitName,
  message: string,
  limit: number = LIMITS[limitName],
): PeersterError {
  return Object.assign(new PeersterError(code, message, { limit: String(limit) }), { limitName });
}

export function invalidRequest(message: string): PeersterError {
  return new PeersterError('INVALID_REQUEST', message);
}

export function invalidSetting(message: string): PeersterError {
  return new PeersterError('INVALID_SETTING', message);
}

/** Returns whether an error means that the input may be valid but does not fit in a server's memory budget. */
export function isOverBudgetError(error: unknown): boolean {
  return error instanceof PeersterError && error.code === 'MEMORY_BUDGET_EXCEEDED';
}
