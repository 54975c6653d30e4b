// Per-link delays and bandwidth limits, as specified in a graph file or in the link list of a network file.

import { findEquivalentName } from '../../../core/protocol/names.js';
import { checkFault, type Fault, type LinkFault } from '../faults/fault.js';
import { type DatagramCorruptor, DROP, type LinkBehavior, type LinkRule, PASS } from '../links/link-rule.js';
import { PairTable } from '../links/pair-table.js';
import { bandwidth } from '../links/rate-limited-queue.js';
import type { LinkWithProperties } from '../topology/links.js';

/**
 * Minimum queue size for a bandwidth-limited link, large enough for any single datagram. Fast links get a larger queue
 * that holds 100 ms of traffic, as is typical for routers.
 */
const MIN_QUEUE_BYTES = 65_536;
const QUEUE_SECONDS = 0.1;

/**
 * Applies each link's own bandwidth limit, the active faults, and then the link's own delay, independently in each
 * direction. The delay comes last so that the queue of a slow node receives the datagrams of all links in time order.
 */
export class PerLinkBehavior implements LinkBehavior {
  /** For each directed link, its index in `links` plus 1, or 0 if the link has no properties. */
  private readonly indexes = new PairTable(1);
  private readonly queues: readonly (LinkRule | undefined)[];

  /**
   * @param names Node names, by node index.
   * @throws INVALID_SETTING if a delay or a bandwidth is out of range.
   */
  constructor(
    private readonly links: readonly LinkWithProperties[],
    names: readonly string[],
    private readonly faults: LinkBehavior,
  ) {
    const numbers = new Map(names.map((name, node) => [name, node]));
    const numberOf = (name: string) => numbers.get(name) ?? numbers.get(findEquivalentName(name, names) ?? name);
    for (const fault of links.flatMap(faultsOfLink)) checkFault(fault);
    this.queues = links.map(queueOf);
    for (const [at, { ends }] of links.entries()) {
      const [a, b] = ends.map(numberOf) as [number, number];
      for (const offset of [this.indexes.offsetOf(a, b), this.indexes.offsetOf(b, a)])
        this.indexes.values[offset] = at + 1;
    }
  }

  transitTime(from: number, to: number, bytes: number, now: number): number {
    const offset = this.indexes.offsetOf(from, to);
    const at = (this.indexes.values[offset] as number) - 1;
    const queued = this.queues[at]?.(from, to, bytes, now) ?? PASS;
    if (queued === DROP) return DROP;
    return queued + (this.links[at]?.delay ?? PASS) + this.faults.transitTime(from, to, bytes, now + queued);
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

function queueOf({ bytesPerSecond }: LinkWithProperties): LinkRule | undefined {
  return bytesPerSecond === undefined ? undefined : bandwidth(bytesPerSecond, queueBytesFor(bytesPerSecond));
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
