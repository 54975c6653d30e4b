import { PeersterError } from './errors.js';
import { LIMITS } from './limits.js';
import { utf8Length } from './utf8.js';

const UNPRINTABLE = /[\p{Cc}\u2028\u2029]/gu;

/**
 * Returns `name` if a node, or what `owner` says, may be called so: 1 to 255 bytes of UTF-8, no control character and no line separator (names are
 * printed within lines), no blank at either end. Blanks and commas inside are allowed, because course nodes allow them.
 * Throws INVALID_NAME.
 */
export function checkName(name: string, owner = 'node'): string {
  if (typeof name !== 'string')
    throw new PeersterError('INVALID_NAME', `a ${owner} name is required, for example name: 'alice'`); // of a program without types
  const problem = problemWith(name);
  if (problem === undefined) return name;
  const shown = name.slice(0, 80).replace(UNPRINTABLE, '?');
  throw new PeersterError('INVALID_NAME', `invalid ${owner} name "${shown}": ${problem}`);
}

/** The same for a node of a network, in which `*` stands for all nodes. */
export function checkNameInNetwork(name: string): string {
  if (name === '*')
    throw new PeersterError(
      'INVALID_NAME',
      'invalid node name "*": reserved as the wildcard for all nodes in a network',
    );
  return checkName(name);
}

function problemWith(name: string): string | undefined {
  if (name === '') return 'must not be empty';
  if (name.search(UNPRINTABLE) >= 0) return 'must not contain control characters or line breaks';
  if (/\p{Cs}/u.test(name)) return 'must be well-formed Unicode';
  if (name.trim() !== name) return 'must not start or end with whitespace';
  if (utf8Length(name) > LIMITS.nameBytes) return `must be at most ${LIMITS.nameBytes} bytes long`;
  return undefined;
}
