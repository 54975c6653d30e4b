import { invalidRequest } from '../../core/protocol/errors.js';
import type { Random } from '../../core/protocol/random.js';

/**
 * Nodes by name, or by a pattern in which `*` stands for any characters and `?` for one. A pattern also takes nodes that join later; a
 * name must be known when it is used. A share, as `30%`, is drawn from those there are (`drawShares`).
 */
export type NodePatterns = readonly string[];

/** Patterns with * or ? in one list: each is compared with every node. */
const MOST_GLOBS = 100;

/** So many names are found faster one by one than by a set of all nodes. */
const FEW_NAMES = 16;

interface Split {
  readonly names: ReadonlySet<string>;
  readonly globs: readonly string[];
}

/** Of the lists that were used: one is asked for every node. */
const splits = new WeakMap<NodePatterns, Split>();

/** Throws INVALID_REQUEST for more than 100 patterns. */
function split(patterns: NodePatterns): Split {
  const known = splits.get(patterns);
  if (known !== undefined) return known;
  const globs = patterns.filter(isGlob);
  if (globs.length > MOST_GLOBS)
    throw invalidRequest(`too many node patterns (${globs.length}); list the nodes by name, or use "*" for all nodes`);
  const made = { names: new Set(patterns), globs };
  splits.set(patterns, made);
  return made;
}

/** Whether one of the patterns is, or fits, the name. Throws INVALID_REQUEST for more than 100 patterns. */
export function isNamed(patterns: NodePatterns, name: string): boolean {
  const { names, globs } = split(patterns);
  return names.has(name) || globs.some((pattern) => matchesGlob(pattern, name));
}

/** The patterns that fit none of the names. Throws INVALID_REQUEST for more than 100 patterns. */
export function unmatchedPatterns(patterns: NodePatterns, names: readonly string[]): NodePatterns {
  const { globs } = split(patterns);
  const known = patterns.length - globs.length > FEW_NAMES ? new Set(names) : undefined;
  const isKnown = (name: string): boolean => known?.has(name) ?? names.includes(name);
  return patterns.filter(
    (pattern) => !(isGlob(pattern) ? names.some((name) => matchesGlob(pattern, name)) : isKnown(pattern)),
  );
}

/** Whether a name is one that a pattern stands for: `*` is any characters, `?` is one. In time that grows with length × length at most. */
export function matchesGlob(pattern: string, name: string): boolean {
  let at = 0;
  let star = -1;
  let resume = 0;
  for (let read = 0; read < name.length; ) {
    if (pattern[at] === '*') [star, resume] = [at++, read];
    else if (pattern[at] === '?' || pattern[at] === name[read]) [at, read] = [at + 1, read + 1];
    else if (star < 0) return false;
    else [at, read] = [star + 1, ++resume];
  }
  while (pattern[at] === '*') at++;
  return at === pattern.length;
}

/** 0 to 1; undefined for names and other patterns. */
function shareOf(pattern: string): number | undefined {
  const [, percent] = /^(100|\d{1,2}(?:\.\d+)?) ?%$/.exec(pattern) ?? [];
  return percent === undefined ? undefined : Number(percent) / 100;
}

export function hasShares(groups: readonly NodePatterns[]): boolean {
  return groups.some((patterns) => patterns.some((pattern) => shareOf(pattern) !== undefined));
}

/**
 * The groups with names in place of shares: of each as many of the nodes, at least one, and none that the groups name otherwise. Throws INVALID_REQUEST where
 * none is left.
 */
export function drawShares(
  groups: readonly NodePatterns[],
  names: readonly string[],
  random: Random,
): readonly NodePatterns[] {
  if (!hasShares(groups)) return groups;
  const taken = new Set(groups.flat());
  const draw = (pattern: string): NodePatterns => {
    const share = names.includes(pattern) ? undefined : shareOf(pattern);
    if (share === undefined) return [pattern];
    const free = names.filter((name) => !taken.has(name));
    if (free.length === 0) throw invalidRequest(`cannot select ${pattern} of the nodes: no eligible nodes remain`);
    const drawn = drawSome(free, Math.max(1, Math.round(share * names.length)), random);
    for (const name of drawn) taken.add(name);
    return drawn;
  };
  return groups.map((patterns) => patterns.flatMap(draw));
}

/** So many of the names, or all, in their order (Knuth, The Art of Computer Programming 2, algorithm 3.4.2S). */
function drawSome(names: readonly string[], count: number, random: Random): string[] {
  const drawn: string[] = [];
  for (const [at, name] of names.entries())
    if (random.below(names.length - at) < count - drawn.length) drawn.push(name);
  return drawn;
}

export function isGlob(pattern: string): boolean {
  return /[*?]/.test(pattern);
}

/** As `a, b and 7 more`, with at most `most` names. */
export function formatNames(names: readonly string[], most = 5): string {
  return `${names.slice(0, most).join(', ')}${names.length > most ? ` and ${names.length - most} more` : ''}`;
}
