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
  if (typeof name !== 'string') throw new PeersterError('INVALID_NAME', `a ${owner} needs a name, as name: 'alice'`); // of a program without types
  const problem = problemWith(name);
  if (problem === undefined) return name;
  const shown = name.slice(0, 80).replace(UNPRINTABLE, '?');
  throw new PeersterError('INVALID_NAME', `a ${owner} cannot be called "${shown}": ${problem}`);
}

/** The same for a node of a network, in which `*` stands for all nodes. */
export function checkNameInNetwork(name: string): string {
  if (name === '*')
    throw new PeersterError('INVALID_NAME', 'a node of a network cannot be called "*", which stands for all its nodes');
  return checkName(name);
}

function problemWith(name: string): string | undefined {
  if (name === '') return 'the name is empty';
  if (name.search(UNPRINTABLE) >= 0) return 'the name contains a control character or a line break';
  if (/\p{Cs}/u.test(name)) return 'the name is not well-formed Unicode';
  if (name.trim() !== name) return 'the name begins or ends with a blank';
  if (utf8Length(name) > LIMITS.nameBytes) return `the name is longer than ${LIMITS.nameBytes} bytes`;
  return undefined;
}
