import { PeersterError } from './errors.js';
import { LIMITS } from './limits.js';
import { utf8Length } from './utf8.js';

const UNPRINTABLE = /[\p{Cc}\u2028\u2029]/gu;

/**
 * Validates and returns a name.
 *
 * A name has 1 to 255 bytes of UTF-8 and no leading or trailing whitespace. Control characters and line separators are
 * forbidden because names appear in line-oriented output. Inner spaces and commas are allowed for compatibility with
 * nodes of the EPFL course (CS-438).
 *
 * @param owner The kind of object that is named, for the error message.
 * @throws PeersterError with code INVALID_NAME.
 */
export function validateName(name: string, owner = 'node'): string {
  if (typeof name !== 'string')
    // JavaScript callers can omit the name despite its type.
    throw new PeersterError('INVALID_NAME', `a ${owner} name is required, for example name: 'alice'`);
  const problem = findNameError(name);
  if (problem === undefined) return name;
  const shown = name.slice(0, 80).replace(UNPRINTABLE, '?');
  throw new PeersterError('INVALID_NAME', `invalid ${owner} name "${shown}": ${problem}`);
}

/** Returns why a name is invalid, or undefined if it is valid. */
export function findNameError(name: string): string | undefined {
  if (name === '') return 'must not be empty';
  if (name.search(UNPRINTABLE) >= 0) return 'must not contain control characters or line breaks';
  if (!name.isWellFormed()) return 'must be well-formed Unicode';
  if (name.trim() !== name) return 'must not start or end with whitespace';
  if (utf8Length(name) > LIMITS.nameBytes) return `must be at most ${LIMITS.nameBytes} bytes long`;
  return undefined;
}
