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
