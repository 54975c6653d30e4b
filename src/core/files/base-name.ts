import { PeersterError } from '../protocol/errors.js';
import { LIMITS } from '../protocol/limits.js';
import { utf8Length } from '../protocol/utf8.js';

/**
 * Strips the directories from an untrusted file name, so that the result cannot be used for path traversal.
 *
 * @throws PeersterError with code INVALID_FILE if the result is empty, too long, `.` or `..`, or has control
 *   characters.
 */
export function sanitizeFileName(name: string): string {
  const base = name.slice(Math.max(name.lastIndexOf('/'), name.lastIndexOf('\\')) + 1);
  if (base === '' || base === '.' || base === '..' || /\p{Cc}/u.test(base) || utf8Length(base) > LIMITS.nameBytes) {
    const shown = name.slice(0, 80).replace(/\p{Cc}/gu, '?');
    throw new PeersterError(
      'INVALID_FILE',
      `invalid file name "${shown}": must be 1 to ${LIMITS.nameBytes} bytes long, must not be "." or "..", and must not contain control characters`,
    );
  }
  return base;
}
