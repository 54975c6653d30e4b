// Per-link delays and bandwidth limits, as specified in a graph file or in the link list of a network file.

import { checkFault, type Fault, type LinkFault } from '../faults/fault.js';
import { type DatagramCorruptor, DROP, type LinkBehavior, type LinkRule, PASS } from '../links/link-rule.js';
import { PairTable } from '../links/pair-table.js';
import { bandwidth } from '../links/rate-limited-queue.js';
import type { LinkWithProperties } from '../topology/formats/named-graph.js';

/**
 * Minimum queue size for a bandwidth-limited link, large enough for any single datagram. Fast links get a larger queue
 * that holds 100 ms of traffic, as is typical for routers.
 */
const MIN_QUEUE_BYTES = 65_536;
const QUEUE_SECONDS = 0.1;

/**
 * Applies each link's own delay and bandwidth limit, independently in each direction, and then applies the active
 * faults.
 */
export class PerLinkBehavior implements LinkBehavior {
  /** For each directed link, the index of its rule plus 1, or 0 if the link has no rule. */
  private readonly ruleIndexes = new PairTable(1);
  private readonly rules: readonly LinkRule[];

  /**
   * @param names Node names, by node index.
   * @throws INVALID_SETTING if a delay or a bandwidth is out of range.
   */
  constructor(
    links: readonly LinkWithProperties[],
    names: readonly string[],
    private readonly faults: LinkBehavior,
  ) {
    const numbers = new Map(names.map((name, node) => [name, node]));
    for (const fault of links.flatMap(faultsOfLink)) checkFault(fault);
    this.rules = links.map(ruleOf);
    for (const [at, { ends }] of links.entries()) {
      const [a, b] = ends.map((name) => numbers.get(name) as number) as [number, number];
      for (const offset of [this.ruleIndexes.offsetOf(a, b), this.ruleIndexes.offsetOf(b, a)])
        this.ruleIndexes.values[offset] = at + 1;
    }
  }

  transitTime(from: number, to: number, bytes: number, now: number): number {
    const offset = this.ruleIndexes.offsetOf(from, to);
    const rule = this.rules[(this.ruleIndexes.values[offset] as number) - 1];
    const own = rule === undefined ? PASS : rule(from, to, bytes, now);
    return own === DROP ? DROP : own + this.faults.transitTime(from, to, bytes, now + own);
  }

  extraCopies(from: number, to: number, now: number): number {
    return this.faults.extraCopies(from, to, now);
  }

  changeOf(from: number, to: number, now: number): DatagramCorruptor | undefined {
    return this.faults.changeOf(from, to, now);
  }
}

/**
 * Converts the delay and bandwidth of a link into equivalent faults, for nodes that apply faults to their own links.
 */
export function faultsOfLink({
  ends: [a, b],
  delay,
  bytesPerSecond,
}: LinkWithProperties): readonly (LinkFault & { readonly id: string })[] {
  const on: LinkFault['on'] = { links: 'between', groups: [[a], [b]] };
  const faults: Fault[] = [];
  if (delay !== undefined) faults.push({ kind: 'delay', distribution: 'constant', ms: delay });
  if (bytesPerSecond !== undefined)
    faults.push({ kind: 'bandwidth', bytesPerSecond, queueBytes: queueBytesFor(bytesPerSecond) });
  return faults.map((fault) => ({ id: `${fault.kind} of the link ${a} ${b}`, on, fault }));
}

function queueBytesFor(bytesPerSecond: number): number {
  return Math.max(MIN_QUEUE_BYTES, Math.round(bytesPerSecond * QUEUE_SECONDS));
}

function ruleOf({ delay = 0, bytesPerSecond }: LinkWithProperties): LinkRule {
  if (bytesPerSecond === undefined) return () => delay;
  const queue = bandwidth(bytesPerSecond, queueBytesFor(bytesPerSecond));
  return (from, to, bytes, now) => queue(from, to, bytes, now) + delay;
}

/**
 * Returns the smallest per-link delay in a network with `links` links, in milliseconds. The result is 0 if any link has
 * no delay of its own, or if there are no links yet.
 */
export function minimumPerLinkDelay(described: readonly LinkWithProperties[], links: number): number {
  return described.length < Math.max(1, links)
    ? 0
    : described.reduce((min, { delay = 0 }) => Math.min(min, delay), Number.POSITIVE_INFINITY);
}
