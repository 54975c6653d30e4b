import { randomInt } from 'node:crypto';
import { invalidSetting } from '../../core/protocol/errors.js';

/**
 * Returns the seed for a network that is created without one: the value of PEERSTER_DEFAULT_SEED if that variable is
 * set, otherwise a random number. The variable makes a program or a test suite reproducible without changing its code.
 *
 * @throws PeersterError with the reason INVALID_SETTING if the variable is not a valid seed.
 */
export function chooseDefaultSeed(): number {
  // The playground runs this code in a browser, which has no environment variables.
  const text = typeof process === 'undefined' ? undefined : process.env['PEERSTER_DEFAULT_SEED'];
  if (!text) return randomInt(2 ** 32);
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw invalidSetting(
    `invalid PEERSTER_DEFAULT_SEED value "${text}": must be an integer between 0 and ${Number.MAX_SAFE_INTEGER}`,
  );
}
