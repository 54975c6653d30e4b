import { DROP, type LinkRule, PASS } from '../../src/testbed/scenario/links/link-rule.js';

/**
 * Returns a link rule that drops all datagrams between two groups of nodes, in both directions. Other nodes are
 * unaffected.
 */
export function cut(side: ReadonlySet<number>, other: ReadonlySet<number>): LinkRule {
  return (from, to) => ((side.has(from) && other.has(to)) || (other.has(from) && side.has(to)) ? DROP : PASS);
}
