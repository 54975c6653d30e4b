// Derives the pairs of a message and a node that a delivery assertion examines, from the periods in which each node was
// running and the periods in which it had each message. See "Deadlines" in docs/concepts/outcomes.md.
//
// A deadline judges what a node has at that time, and only if the node is running then. A pair can have several
// deadlines, because the time for `within` starts again when the node restarts. The first missed deadline decides. A
// pause does not extend the time for `within`: a deadline that passes during a pause counts if the node resumes and then
// runs until the end, or until `by` if that is set.

import { lowerBound } from '../../core/collections.js';
import type { AcceptedMessage } from '../engines/foreign-nodes/inferred-state.js';
import { NO_NODE, type Possession, type Recorder, RumorRecord } from '../recording/recorder.js';
import type { DeliveryDeadline } from '../scenario/assertion.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import type { Presence } from '../scenario/mobility/presence.js';
import { matchesPatterns } from '../scenario/node-patterns.js';
import type { IdConflict } from './reused-ids.js';

/** A message that an external node has accepted but has not been seen to publish. */
export interface UnsentMessage {
  readonly node: number;
  readonly submission: AcceptedMessage;
  /** The ID under which other nodes can report the message, if the testbed has assigned one. */
  readonly id: number | undefined;
}

/** A period in which a node was running, in milliseconds of network time. `until` is Infinity if it still runs. */
export interface Uptime {
  readonly since: number;
  readonly until: number;
  /** Whether the period follows a pause instead of a start or a restart. */
  readonly isResumed: boolean;
}

/** The data from which the expected deliveries of a run are derived. */
export interface DeliveryRecords {
  readonly recorder: Recorder;
  readonly names: readonly string[];
  /** Network time at which the warm-up ended, in milliseconds. */
  readonly warmUpEnd: number;
  readonly unsent: readonly UnsentMessage[];
  /** Returns the time at which an external node accepted a rumor from a user, if the node had no neighbor then. */
  readonly heldSince: (rumor: RumorRecord) => number | undefined;
  /** Returns the periods in which a node was running, in chronological order. */
  readonly uptimesOf: (node: number) => readonly Uptime[];
  /** A vehicle that is absent from a publication until its deadline neither meets nor misses that deadline. */
  readonly isPresent?: Presence;
  /** Time after a deadline for which a missing delivery may merely be unreported, in milliseconds. */
  readonly reportLagMs: number;
  /**
   * Returns the IDs under which nodes disagree at the time `by` of an assertion, or else now. The affected deliveries
   * count as missing.
   */
  readonly findIdConflicts: (by: number | undefined) => readonly IdConflict[];
}

/** The expected delivery of one message to one node. Times are in milliseconds of network time. */
export interface ExpectedDelivery {
  readonly rumor: RumorRecord;
  /** Index of the node that accepted the message from a user. */
  readonly source: number;
  readonly node: number;
  /** Start of the time allowed for the delivery: the publication, or a later start of the node. */
  readonly startedAt: number;
  /** The deadline, or Infinity if the message is due at the end of the run. */
  readonly dueAt: number;
  /** Time since which the node had the message at the deadline, or else at which it got the message afterward. */
  readonly receivedAt: number | undefined;
}

/** A message that a node has accepted from a user. */
interface Message extends Pick<ExpectedDelivery, 'rumor' | 'source'> {
  /** Time at which the node accepted the message. */
  readonly acceptedAt: number;
  /** Start of the time for `within`. It follows `acceptedAt` if an external node had to wait for a neighbor. */
  readonly publishedAt: number;
  /** Whether the node has not had a neighbor to send the message to, so that the time for `within` has not started. */
  readonly isHeld?: boolean;
}

export function isInTime({ dueAt, receivedAt }: ExpectedDelivery): boolean {
  return receivedAt !== undefined && receivedAt <= dueAt;
}

/** Returns the latency that `within` limits, in milliseconds, or 0 if the node already had or never got the message. */
export function measureLatency({ startedAt, receivedAt = startedAt }: ExpectedDelivery): number {
  return Math.max(0, receivedAt - startedAt);
}

/** Counts the messages that a deadline cannot examine because they were published after its time `by`. */
export function countLaterMessages({ by = Infinity }: DeliveryDeadline, records: DeliveryRecords): number {
  return listMessages(records).filter(({ acceptedAt }) => acceptedAt > records.warmUpEnd + by).length;
}

/**
 * Yields one entry for each message and each matching node that was running at a deadline for that message. A large run
 * has more entries than fit in memory, so do not collect them.
 */
export function* listDeliveries(deadline: DeliveryDeadline, records: DeliveryRecords): Generator<ExpectedDelivery> {
  const { recorder, names, warmUpEnd, uptimesOf, findIdConflicts } = records;
  const nodes = [...names.keys()].filter((node) => matchesPatterns(deadline.to, names[node] as string));
  const uptimes = nodes.map(uptimesOf);
  const conflicts = new Map(
    findIdConflicts(deadline.by).map((each) => [
      recorder.deliveryTable.find(each.origin, each.id),
      new Set(each.nodes),
    ]),
  );
  for (const message of listMessages(records)) {
    if (message.acceptedAt > warmUpEnd + (deadline.by ?? Infinity)) continue;
    const conflicting = conflicts.get(message.rumor);
    for (const [index, node] of nodes.entries()) {
      const delivery = findDecisiveDelivery(deadline, records, message, node, uptimes[index] as readonly Uptime[]);
      if (delivery === undefined || records.isPresent?.(node, message.acceptedAt, delivery.dueAt) === false) continue;
      yield conflicting?.has(node) ? { ...delivery, receivedAt: undefined } : delivery;
    }
  }
}

function listMessages({ recorder: { deliveryTable: table }, names, unsent, heldSince }: DeliveryRecords): Message[] {
  return [
    ...table.published.map((rumor) => {
      const { source, publishedAt } = rumor;
      return { rumor, source, publishedAt, acceptedAt: Math.min(publishedAt, heldSince(rumor) ?? Infinity) };
    }),
    ...unsent.map(({ node, submission: { acceptedAt, dueAt }, id = 0 }) => {
      const origin = names[node] as string;
      const unseen = new RumorRecord(origin, 0, 0);
      const isHeld = dueAt === undefined;
      // The testbed infers an external node's messages from its packets, and a node without a neighbor sends none.
      // Count the message as stored at its publisher, which would otherwise appear to be missing its own message.
      if (isHeld) unseen.accept(node, acceptedAt, NO_NODE);
      const rumor = table.find(origin, id) ?? unseen;
      return { rumor, source: node, acceptedAt, publishedAt: dueAt ?? acceptedAt, isHeld };
    }),
  ];
}

/**
 * Returns the first deadline that a node missed for a message, or else the one that it took longest to meet. Returns
 * undefined if the node was not running at any deadline.
 */
function findDecisiveDelivery(
  { within = Infinity, by = Infinity, acceptsGaps }: DeliveryDeadline,
  { recorder, warmUpEnd, reportLagMs }: DeliveryRecords,
  { rumor, source, acceptedAt, publishedAt, isHeld }: Message,
  node: number,
  uptimes: readonly Uptime[],
): ExpectedDelivery | undefined {
  const allowedMs = isHeld ? Infinity : within;
  const possessions = rumor.possessions(node);
  let next = 0;
  let startedAt = publishedAt;
  let slowest: ExpectedDelivery | undefined;
  const earliestDueAt = roundToMicroseconds(Math.min(publishedAt + allowedMs, warmUpEnd + by));
  for (let index = findFirstRelevantUptime(uptimes, publishedAt, earliestDueAt); index < uptimes.length; index++) {
    const uptime = uptimes[index] as Uptime;
    if (uptime.since > warmUpEnd + by) break;
    if (!uptime.isResumed) startedAt = Math.max(startedAt, uptime.since);
    const dueAt = roundToMicroseconds(Math.min(startedAt + allowedMs, warmUpEnd + by));
    if (!lastsPast(uptime, dueAt)) continue;
    // If the deadline passed while the node was paused, the pause does not excuse a late delivery. The deadline is
    // skipped only if the node is not running at the time `by`, or at the end of the run if there is no `by`.
    if (dueAt < uptime.since && !lastsPast(uptime, warmUpEnd + by)) continue;
    while (next < possessions.length && !lastsPast(possessions[next] as Possession, dueAt)) next++;
    const since = possessions[next]?.since;
    // An external node can accept a message long before it has a neighbor to send it to. The publisher has the message
    // from the earlier of these times.
    const storedAt = node === source && since === publishedAt ? acceptedAt : since;
    const skippedAt = acceptsGaps && rumor.id > 0 ? recorder.deliveryTable.skippedAt(rumor, node, dueAt) : undefined;
    const receivedAt = skippedAt === undefined ? storedAt : Math.min(skippedAt, storedAt ?? Infinity);
    // A node that stops right after the deadline may have had no time to report the delivery.
    if ((receivedAt ?? Infinity) >= uptime.until && !lastsPast(uptime, dueAt + reportLagMs)) continue;
    const delivery = { rumor, source, node, startedAt, dueAt, receivedAt };
    if (!isInTime(delivery)) return delivery;
    if (slowest === undefined || measureLatency(delivery) > measureLatency(slowest)) slowest = delivery;
    // A node that never loses the message meets all later deadlines at once.
    if (possessions[next]?.until === Infinity) break;
  }
  return slowest;
}

/**
 * Returns the index of the first uptime that can affect a deadline. Skipping the earlier ones keeps a long run with churn
 * from taking quadratic time.
 */
function findFirstRelevantUptime(uptimes: readonly Uptime[], publishedAt: number, earliestDueAt: number): number {
  let index = lowerBound(0, uptimes.length, (at) => !lastsPast(uptimes[at] as Uptime, earliestDueAt));
  // The time for `within` starts again at a restart, but not when a paused node resumes. Go back to the uptime in which
  // that time started, because the deadline would otherwise be computed from the publication.
  while (index > 0 && uptimes[index]?.isResumed && (uptimes[index] as Uptime).since > publishedAt) index--;
  return index;
}

/** Reports whether a period ends after a time. A period that has not ended includes the end of the run. */
function lastsPast({ until }: { readonly until: number }, at: number): boolean {
  return until > at || until === Infinity;
}
