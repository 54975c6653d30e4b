import { parseArgs } from 'node:util';

/** First seed of a check. `make verify` draws PEERSTER_DEFAULT_SEED at random. */
export const FIRST_SEED = Number(
  requirePositiveInteger('PEERSTER_DEFAULT_SEED', process.env['PEERSTER_DEFAULT_SEED'] || '1'),
);

/**
 * Returns `value` if it is a positive integer. Otherwise prints a usage error and exits with status 2.
 *
 * @param {string} flag The flag that the value belongs to, such as `--seeds`.
 * @param {string} value
 */
export function requirePositiveInteger(flag, value) {
  if (/^[1-9]\d*$/.test(value)) return value;
  console.error(`invalid ${flag} value "${value}": must be a positive integer`);
  return process.exit(2);
}

/**
 * Prints a usage error and exits with status 2 unless every value matches one of `names`. Without this check, a task
 * with a misspelled argument would run nothing and report success.
 *
 * @param {string} label The flag or placeholder that the values belong to, such as `--only`.
 * @param {readonly string[]} values
 * @param {readonly string[]} names
 * @param {{ matchSubstring?: boolean }} [options] If `matchSubstring` is set, a value may match part of a name.
 */
export function requireKnownNames(label, values, names, { matchSubstring = false } = {}) {
  const unknown = values.find(
    (value) => !names.some((name) => (matchSubstring ? name.includes(value) : name === value)),
  );
  if (unknown === undefined) return;
  console.error(`invalid ${label} value "${unknown}": must match one of\n  ${names.join('\n  ')}`);
  process.exit(2);
}

/**
 * Returns the values of the command line's options. Prints a usage error and exits with status 2 if an argument is
 * unknown or malformed.
 *
 * @template {NonNullable<import('node:util').ParseArgsConfig['options']>} Options
 * @param {string} usage A summary of the arguments, such as `[--seeds=N]`.
 * @param {Options} options
 */
export function parseOptions(usage, options) {
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    console.error(`${/** @type {Error} */ (error).message}\nusage: ARGS="${usage}"`);
    return process.exit(2);
  }
}
