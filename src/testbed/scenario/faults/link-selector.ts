import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import type { Random } from '../../../core/protocol/random.js';
import { drawShares, formatNames, isGlob, isNamed, type NodePatterns, unmatchedPatterns } from '../node-patterns.js';

/**
 * Selections of directed links, as a fault has one. `LINK_SELECTIONS` defines each kind but `all`; they differ in how many groups of nodes they name,
 * and in which links between these they mean. Files, messages and shrinking need no more than that.
 */

/** Whether a directed link is selected, by the marks of its ends. 0: a node that no group names. */
type MarkTest = (from: number, to: number) => boolean;

export interface SelectionDefinition {
  /** How many groups of nodes it names; undefined: two or more, and a node is in the first one that names it. */
  readonly groups?: 1 | 2;
  /** Not also the way back. */
  readonly isOneWay: boolean;
  readonly about: string;
  readonly selects: MarkTest;
  /** `groups`: each in words. */
  inWords(groups: readonly string[]): string;
}

/** Marks where there are two groups: a node may be in both. */
const FIRST = 1;
const SECOND = 2;
const leads: MarkTest = (from, to) => (from & FIRST) !== 0 && (to & SECOND) !== 0;

/** Every kind, by its name in files. */
export const LINK_SELECTIONS = {
  of: {
    groups: 1,
    isOneWay: false,
    about: 'Links to or from any of these nodes.',
    selects: (from, to) => (from | to) > 0,
    inWords: ([nodes]) => `to or from ${nodes}`,
  },
  into: {
    groups: 1,
    isOneWay: true,
    about: 'Links to any of these nodes.',
    selects: (_from, to) => to > 0,
    inWords: ([nodes]) => `into ${nodes}`,
  },
  outOf: {
    groups: 1,
    isOneWay: true,
    about: 'Links from any of these nodes.',
    selects: (from) => from > 0,
    inWords: ([nodes]) => `out of ${nodes}`,
  },
  between: {
    groups: 2,
    isOneWay: false,
    about: 'Links between the two groups of nodes, in both directions.',
    selects: (from, to) => leads(from, to) || leads(to, from),
    inWords: ([first, second]) => `between ${first} and ${second}`,
  },
  oneWay: {
    groups: 2,
    isOneWay: true,
    about: 'Links from the first group of nodes to the second group.',
    selects: leads,
    inWords: ([first, second]) => `from ${first} to ${second}`,
  },
  across: {
    isOneWay: false,
    about: 'Links between different groups. Use "*" as the last group to select all remaining nodes.',
    selects: (from, to) => from > 0 && to > 0 && from !== to,
    inWords: (groups) => `between ${groups.join(' and ')}`,
  },
  oneWayAcross: {
    isOneWay: true,
    about: 'Links from each group to the groups that follow it in the list.',
    selects: (from, to) => from > 0 && from < to,
    inWords: (groups) => `from ${groups.join(' to ')} (one-way)`,
  },
} as const satisfies Readonly<Record<string, SelectionDefinition>>;

export type SelectionKind = keyof typeof LINK_SELECTIONS;

/** A selection as plain data: `{ links: 'between', groups: [['n1'], ['n2', 'n3']] }`. */
export type LinkSelector = { readonly links: 'all' } | SelectedLinks;
interface SelectedLinks {
  readonly links: SelectionKind;
  readonly groups: readonly NodePatterns[];
}

export function selectionDefinition({ links }: SelectedLinks): SelectionDefinition {
  return LINK_SELECTIONS[links];
}

/** A selection in words, as `between n1 and n2`, with three names of each list at the most. */
export function describeLinks(selector: LinkSelector): string {
  if (selector.links === 'all') return 'on all links';
  const definition = selectionDefinition(selector);
  const all = definition.groups === undefined ? 'all other nodes' : 'all nodes';
  return definition.inWords(selector.groups.map((nodes) => (nodes.includes('*') ? all : formatNames(nodes, 3))));
}

/** A selection with names in place of shares of the nodes. */
export function drawLinks(selector: LinkSelector, names: readonly string[], random: Random): LinkSelector {
  return selector.links === 'all' ? selector : { ...selector, groups: drawShares(selector.groups, names, random) };
}

/** A compiled selection of links: it holds a mark for each node, set when the node joins. */
export class LinkMatcher {
  private readonly marks: number[] = [];

  constructor(
    private readonly markOf: (name: string) => number,
    private readonly test: MarkTest,
  ) {}

  matches(from: number, to: number): boolean {
    return this.test(this.marks[from] as number, this.marks[to] as number);
  }

  /** Whether the selection names the node itself. */
  includesNode(node: number): boolean {
    return (this.marks[node] as number) > 0;
  }

  /** Nodes join in the order of their numbers. */
  addNode(node: number, name: string): void {
    this.marks[node] = this.markOf(name);
  }
}

/** Undefined: all links. */
export function createMatcher(selector: LinkSelector): LinkMatcher | undefined {
  if (selector.links === 'all') return undefined;
  const { groups: count, selects } = selectionDefinition(selector);
  return new LinkMatcher(count === 2 ? bothMarks(selector.groups) : groupNumbers(selector.groups), selects);
}

function bothMarks([first = [], second = []]: readonly NodePatterns[]): (name: string) => number {
  return (name) => (isNamed(first, name) ? FIRST : 0) | (isNamed(second, name) ? SECOND : 0);
}

/** Gives the number of the first list that names a node, from 1; 0: none does. */
function groupNumbers(groups: readonly NodePatterns[]): (name: string) => number {
  const numbers = new Map(
    groups.flatMap((patterns, at) => patterns.map((name) => [name, at + 1] as const)).toReversed(),
  );
  const withGlobs = [...groups.entries()].filter(([, patterns]) => patterns.some(isGlob));
  return (name) => {
    const number = numbers.get(name) ?? 0;
    const at = withGlobs.find(([, patterns]) => isNamed(patterns, name))?.[0];
    return at === undefined || (number > 0 && number <= at) ? number : at + 1;
  };
}

/** Names in an error message. */
const MOST_NAMES_SHOWN = 10;

/** Throws INVALID_REQUEST for an empty selection, UNKNOWN_NODE for a name of none of these nodes. */
export function checkSelector(selector: LinkSelector, names: readonly string[]): void {
  if (selector.links === 'all') return;
  const { groups } = selector;
  for (const patterns of groups) checkPatterns(patterns, names);
  const { groups: count } = selectionDefinition(selector);
  if (count === undefined) checkGroups(groups);
  const [name, ...others] = new Set(groups.flat());
  if (count === 2 && name !== undefined && others.length === 0 && !isGlob(name))
    throw invalidRequest(`cannot select a link from ${name} to itself; specify two different nodes`);
}

function checkPatterns(patterns: NodePatterns, names: readonly string[]): void {
  if (patterns.length === 0)
    throw invalidRequest('the node list is empty; specify at least one node, or "*" for all nodes');
  const [unmatched] = unmatchedPatterns(patterns, names);
  if (unmatched === undefined) return;
  if (!isGlob(unmatched))
    throw new PeersterError(
      'UNKNOWN_NODE',
      `unknown node "${unmatched}"; available nodes: ${formatNames(names, MOST_NAMES_SHOWN) || 'none'}`,
    );
  throw invalidRequest(
    `no node matches "${unmatched}" (available nodes: ${formatNames(names, MOST_NAMES_SHOWN) || 'none'}); add the fault after a matching node has joined`,
  );
}

function checkGroups(groups: readonly NodePatterns[]): void {
  if (groups.length < 2)
    throw invalidRequest(
      `a partition requires at least two groups, got ${groups.length}; use "*" as the last group to select all remaining nodes`,
    );
  const seen = new Set<string>();
  for (const pattern of groups.flat()) {
    if (seen.has(pattern))
      throw invalidRequest(`"${pattern}" appears twice in the partition; a node can belong to only one group`);
    seen.add(pattern);
  }
}
