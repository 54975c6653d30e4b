// Determines which messages of a trace have not been delivered, and why.

import { MAX_ROUTE_WAIT_MS } from '../../../core/unicast/unrouted-queue.js';
import type { HostedNetwork } from '../hosted-network.js';
import type { SentMessage } from './message-index.js';
import { byTime, NODE_CHANGES, UNEXPECTED_EXIT } from './trace.js';

/** Minimum latency of a delivery that the report calls late. */
export const LATE_MS = 500;

/** The reason why a private message has not been delivered. */
export interface Loss {
  readonly text: string;
  /** False if the message may still be delivered. */
  readonly isFinal: boolean;
}

/** Returns the state in which a node change leaves its node. */
export function stateAfter(action: string): 'up' | 'down' | 'paused' {
  if (action === NODE_CHANGES.paused) return 'paused';
  return [NODE_CHANGES.crashed, NODE_CHANGES.removed, UNEXPECTED_EXIT].includes(action) ? 'down' : 'up';
}

/** The fates of private messages at the time of a report. */
export class MessageFates {
  /** The retained changes of each node, oldest first. */
  private readonly changes = new Map<string, { readonly at: number; readonly action: string }[]>();

  constructor(private readonly hosted: HostedNetwork) {
    const all = hosted.trace.nodes.changes.flatMap(({ action, occurrences }) =>
      occurrences.map((each) => ({ ...each, action })),
    );
    for (const change of all.sort(byTime))
      if (this.changes.get(change.subject)?.push(change) === undefined) this.changes.set(change.subject, [change]);
  }

  /** Returns the time at which a packet of a private message first reached its running destination, if known. */
  findArrival({ transit, destination, sentAt }: SentMessage): number | undefined {
    const { now } = this.hosted.engine.time;
    const times = (transit?.arrivals ?? [])
      .filter((each) => each.node === destination && each.at <= now && !this.wasDown(each, sentAt))
      .map(({ at }) => at);
    return times.length === 0 ? undefined : Math.min(...times);
  }

  /** Returns undefined for a broadcast, and for a private message that was delivered or whose fate is unknown. */
  findLoss(message: SentMessage): Loss | undefined {
    const { kind, origin, destination, receivers, failure, transit, sentAt } = message;
    if (kind === 'broadcast' || receivers.length > 0) return undefined;
    const { engine, trace } = this.hosted;
    const { now, isVirtual } = engine.time;
    const hasApplication = trace.applicationNodes.has(destination);
    const never = (cause: string): Loss => ({ text: `never delivered${cause && `: ${cause}`}`, isFinal: true });
    const arrival = this.findArrival(message);
    if (arrival !== undefined) {
      if (!hasApplication) return undefined;
      const hasStopped = this.changes.get(destination)?.some((c) => c.at >= arrival && stateAfter(c.action) === 'down');
      return hasStopped
        ? never(`${destination} stopped`)
        : { text: `at ${destination}, not yet handled`, isFinal: false };
    }
    if (failure !== undefined) return { text: `failed: ${failure}`, isFinal: true };
    if (transit?.arrivals.some(({ at }) => at > now)) return { text: 'in flight', isFinal: false };
    const last = transit?.arrivals.at(-1);
    if (last !== undefined && this.wasDown(last, sentAt)) return never(`${last.node} was down`);
    if (transit?.lostOn !== undefined) return never(`lost between ${transit.lostOn.join(' and ')}`);
    if (last !== undefined) return never(`not forwarded by ${last.node}`);
    if (message.isDropped) return never(`dropped by ${origin}, which had no route or no room`);
    const mayBeWaiting = kind === 'private' || now - sentAt < MAX_ROUTE_WAIT_MS;
    if (isVirtual && transit === undefined && origin !== destination && mayBeWaiting)
      return { text: `has not left ${origin}`, isFinal: false };
    if (!hasApplication) return undefined;
    return now - sentAt < LATE_MS ? { text: 'not yet delivered', isFinal: false } : never('');
  }

  /** Reports whether a node was down when a packet arrived. A packet on its way precedes a change at the same time. */
  private wasDown({ node, at: arrival }: { readonly node: string; readonly at: number }, sentAt: number): boolean {
    const change = this.changes.get(node)?.findLast(({ at }) => at < arrival || at <= sentAt);
    return change !== undefined && stateAfter(change.action) === 'down';
  }
}

/**
 * Returns a function that gives the time since which a node has had a broadcast, or undefined if the node is missing the
 * broadcast. Returns undefined if the deliveries of the message are not recorded.
 */
export function makeArrivalLookup({ recorder, reusedIds }: HostedNetwork['network'], { rumor }: SentMessage) {
  if (rumor === undefined) return undefined;
  const { origin, id, hash } = rumor;
  const record = recorder.deliveryTable.find(origin, id);
  if (record === undefined) return undefined;
  return (node: number): number | undefined =>
    record.isStoredAt(node) && !reusedIds.hasOtherMessage(node, origin, id, hash)
      ? record.storedSince(node)
      : undefined;
}

/** Returns the nodes that are missing a broadcast or received it late, and the time of the last late arrival. */
export function findDeliveryProblems({ engine, network }: HostedNetwork, message: SentMessage) {
  const problems = { missing: [] as string[], late: [] as string[], lastArrival: 0 };
  const arrivalAt = makeArrivalLookup(network, message);
  if (arrivalAt === undefined) return problems;
  engine.names.forEach((name, node) => {
    if (engine.state(node) === 'removed') return;
    const at = arrivalAt(node);
    if (at === undefined) problems.missing.push(name);
    // A node that restarted may have had the message before, so it is late only if it took long after the restart.
    else if (at - Math.max(message.sentAt, network.recorder.startedAt(node)) >= LATE_MS) {
      problems.late.push(name);
      problems.lastArrival = Math.max(problems.lastArrival, at);
    }
  });
  return problems;
}
