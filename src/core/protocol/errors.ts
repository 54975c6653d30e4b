/** What can go wrong, as a closed set. The API has one gRPC status for each. */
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
  | 'TOO_FEW_PEERS'
  | 'IDS_EXHAUSTED'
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
  | 'WRITE_FAILED'
  | 'DOWNLOAD_CANCELED'
  | 'TIMED_OUT'
  | 'UNSUPPORTED'
  | 'UNKNOWN_NETWORK'
  | 'UNKNOWN_NODE'
  | 'UNKNOWN_FAULT'
  | 'NAME_IN_USE'
  | 'INVALID_STATE'
  | 'PROGRAM_FAILED'
  | 'UNAUTHENTICATED'
  | 'MISSING_SCOPE'
  | 'CLOSED';

/** The one error class of the project. The operation that threw it certainly did not happen, unless the code is WRITE_FAILED: then nobody knows. */
export class PeersterError extends Error {
  readonly code: ErrorCode;
  /** Metadata a program may want, e.g. the oldest position still kept. */
  readonly metadata: Readonly<Record<string, string>>;

  constructor(code: ErrorCode, message: string, metadata: Readonly<Record<string, string>> = {}) {
    super(message);
    this.name = 'PeersterError';
    this.code = code;
    this.metadata = metadata;
  }
}

export function invalidRequest(message: string): PeersterError {
  return new PeersterError('INVALID_REQUEST', message);
}

export function invalidSetting(message: string): PeersterError {
  return new PeersterError('INVALID_SETTING', message);
}

/** Whether there was no room: on the disk, or of what its user may take. `error`: of the system, or one that has its code as the metadata key `system`. */
export function isFullDisk(error: unknown): boolean {
  const code = error instanceof PeersterError ? error.metadata['system'] : (error as { readonly code?: unknown }).code;
  return code === 'ENOSPC' || code === 'EDQUOT';
}
