import { DROP, type LinkRule, PASS } from '../../src/testbed/scenario/links/link-rule.js';

/** Nothing crosses from one side to the other, in either direction. Nodes on neither side are not affected. */
export function cut(side: ReadonlySet<number>, other: ReadonlySet<number>): LinkRule {
  return (from, to) => ((side.has(from) && other.has(to)) || (other.has(from) && side.has(to)) ? DROP : PASS);
}
