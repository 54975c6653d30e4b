// The syntax of tags, which `peerster node`, `peerster members` and `peerster tags` share.

import { UsageError } from '../io.js';

/**
 * Parses `KEY=VALUE` pairs. Each command-line value is exactly one tag, so a tag's value can contain any text.
 *
 * @param source An environment variable cannot be repeated, so it is split at each comma that precedes another `KEY=`.
 * @throws UsageError if a pair is malformed or a key has two different values.
 */
export function parseTags(values: readonly string[], source: 'cli' | 'env' = 'cli'): Record<string, string> {
  const pairs = source === 'env' ? values.flatMap((list) => list.split(/,\s*(?=[^,=]+=)/)) : values;
  const tags = new Map<string, string>();
  for (const pair of pairs) {
    const separator = pair.indexOf('=');
    if (separator < 1) throw new UsageError(`invalid tag "${pair}": must be KEY=VALUE, for example role=worker`);
    const [key, value] = [pair.slice(0, separator), pair.slice(separator + 1)];
    if ((tags.get(key) ?? value) !== value) throw new UsageError(`tag "${key}" has two values; specify it only once`);
    tags.set(key, value);
  }
  return Object.fromEntries(tags);
}
