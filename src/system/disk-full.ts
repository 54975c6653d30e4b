// Recognizes temporary disk errors, which the log and the block store handle separately from other failures.

/**
 * The `errno` of an exhausted quota on Linux, and on macOS and the BSDs. Node.js has no name for EDQUOT, so `code` does
 * not identify it. No file operation on one of these systems fails with the other system's number.
 */
const QUOTA_ERROR_NUMBERS: readonly unknown[] = [-122, -69];

/** Returns whether a system error means that the disk is full or that the user's quota is exhausted. */
export function isDiskFullError(error: unknown): boolean {
  const { code, errno } = error as NodeJS.ErrnoException;
  return code === 'ENOSPC' || QUOTA_ERROR_NUMBERS.includes(errno);
}

/** Returns the message of a system error. Node.js describes an exhausted quota as an unknown error. */
export function describeDiskError(error: unknown): string {
  const { errno, message } = error as NodeJS.ErrnoException;
  return QUOTA_ERROR_NUMBERS.includes(errno) ? 'EDQUOT: disk quota exceeded' : message;
}

/** Returns whether an error means that the process or the system has run out of file descriptors. */
function isOutOfDescriptorsError(error: unknown): boolean {
  const { code } = error as { readonly code?: unknown };
  return code === 'EMFILE' || code === 'ENFILE';
}

/** Returns whether an operation failed for lack of disk space or file descriptors, so that a retry can succeed. */
export function isTemporaryError(error: unknown): boolean {
  return isDiskFullError(error) || isOutOfDescriptorsError(error);
}
