// Selects nodes by name, by glob pattern or by percentage.

import { invalidRequest } from '../../core/protocol/errors.js';
import type { Random } from '../../core/protocol/random.js';
import { INPUT_LIMITS } from '../../text/input-limits.js';

/**
 * A list of node names, glob patterns and percentages.
 *
 * In a pattern, `*` matches any sequence of characters and `?` matches one character. Patterns also match nodes that
 * join later, but a name must exist when it is used. A percentage such as `30%` selects existing nodes at random (see
 * `resolvePercentages`).
 */
export type NodePatterns = readonly string[];

/**
 * Lists with at most this many names are checked by linear search, which is faster than building a set of all nodes.
 */
const MAX_LINEAR_SEARCH_NAMES = 16;

interface ParsedPatterns {
  readonly names: ReadonlySet<string>;
  readonly globs: readonly string[];
}

/** Cache of parsed pattern lists, because the same list is matched against every node. */
const parsedPatterns = new WeakMap<NodePatterns, ParsedPatterns>();

/**
 * Separates a list into exact names and glob patterns. Throws INVALID_REQUEST if there are more than 100 glob patterns.
 */
function parsePatterns(patterns: NodePatterns): ParsedPatterns {
  const known = parsedPatterns.get(patterns);
  if (known !== undefined) return known;
  const globs = patterns.filter(isGlob);
  if (globs.length > INPUT_LIMITS.nodePatterns.max)
    throw invalidRequest(`too many node patterns (${globs.length}); list the nodes by name, or use "*" for all nodes`);
  const parsed = { names: new Set(patterns), globs };
  parsedPatterns.set(patterns, parsed);
  return parsed;
}

/**
 * Reports whether any name or pattern in the list matches a node name. Throws INVALID_REQUEST if there are more than
 * 100 glob patterns.
 */
export function matchesPatterns(patterns: NodePatterns, name: string): boolean {
  const { names, globs } = parsePatterns(patterns);
  return names.has(name) || globs.some((pattern) => matchesGlob(pattern, name));
}

/**
 * Returns the patterns that match none of the names. Throws INVALID_REQUEST if there are more than 100 glob patterns.
 */
export function unmatchedPatterns(patterns: NodePatterns, names: readonly string[]): NodePatterns {
  const { globs } = parsePatterns(patterns);
  const known = patterns.length - globs.length > MAX_LINEAR_SEARCH_NAMES ? new Set(names) : undefined;
  const isKnown = (name: string): boolean => known?.has(name) ?? names.includes(name);
  return patterns.filter(
    (pattern) => !(isGlob(pattern) ? names.some((name) => matchesGlob(pattern, name)) : isKnown(pattern)),
  );
}

/**
 * Reports whether a name matches a glob pattern with the wildcards `*` and `?`. The worst-case running time is
 * proportional to the product of the two lengths.
 */
export function matchesGlob(pattern: string, name: string): boolean {
  let at = 0;
  let star = -1;
  let resume = 0;
  for (let read = 0; read < name.length;) {
    if (pattern[at] === '*') [star, resume] = [at++, read];
    else if (pattern[at] === '?' || pattern[at] === name[read]) [at, read] = [at + 1, read + 1];
    else if (star < 0) return false;
    else [at, read] = [star + 1, ++resume];
  }
  while (pattern[at] === '*') at++;
  return at === pattern.length;
}

/** Parses a percentage such as `30%` into a fraction from 0 to 1. Returns undefined for names and glob patterns. */
function parsePercentage(pattern: string): number | undefined {
  const [, percent] = /^(100|\d{1,2}(?:\.\d+)?) ?%$/.exec(pattern) ?? [];
  return percent === undefined ? undefined : Number(percent) / 100;
}

export function hasPercentages(groups: readonly NodePatterns[]): boolean {
  return groups.some((patterns) => patterns.some((pattern) => parsePercentage(pattern) !== undefined));
}

/**
 * Replaces each percentage in the groups with that proportion of `names`, chosen at random. Each percentage selects at
 * least one node, and never a node that is already named or selected.
 *
 * @throws INVALID_REQUEST if a percentage is 0 or no nodes are left to select.
 */
export function resolvePercentages(
  groups: readonly NodePatterns[],
  names: readonly string[],
  random: Random,
): readonly NodePatterns[] {
  if (!hasPercentages(groups)) return groups;
  const taken = new Set(groups.flat());
  const draw = (pattern: string): NodePatterns => {
    const fraction = names.includes(pattern) ? undefined : parsePercentage(pattern);
    if (fraction === undefined) return [pattern];
    if (fraction === 0) throw invalidRequest(`${pattern} selects no nodes; use a percentage greater than 0`);
    const free = names.filter((name) => !taken.has(name));
    if (free.length === 0) throw invalidRequest(`cannot select ${pattern} of the nodes: no eligible nodes remain`);
    const drawn = sampleInOrder(free, Math.max(1, Math.round(fraction * names.length)), random);
    for (const name of drawn) taken.add(name);
    return drawn;
  };
  return groups.map((patterns) => patterns.flatMap(draw));
}

/**
 * Returns a random sample of up to `count` names in their original order (Knuth, The Art of Computer Programming,
 * volume 2, Algorithm 3.4.2S).
 */
function sampleInOrder(names: readonly string[], count: number, random: Random): string[] {
  const drawn: string[] = [];
  for (const [at, name] of names.entries())
    if (random.below(names.length - at) < count - drawn.length) drawn.push(name);
  return drawn;
}

export function isGlob(pattern: string): boolean {
  return /[*?]/.test(pattern);
}

/** Formats a list of names, abbreviating it after `maxNames` names, for example `a, b and 7 more`. */
export function formatNames(names: readonly string[], maxNames = 5): string {
  return `${names.slice(0, maxNames).join(', ')}${names.length > maxNames ? ` and ${names.length - maxNames} more` : ''}`;
}
