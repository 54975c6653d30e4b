// Checks the assertions of a scenario against the data that a run has recorded.
//
// The delivery assertions examine the pairs of a message and a node that `listDeliveries` returns. An assertion that has
// examined nothing does not pass.

import { formatCount, formatPercent } from '../../text/format.js';
import type { AcceptedMessage } from '../engines/external/inferred-state.js';
import type { NetworkReport } from '../recording/network-report.js';
import { NO_NODE, type OrderViolation, type Recorder, RumorRecord } from '../recording/recorder.js';
import {
  type Assertion,
  type AssertionResult,
  assertionDefinition,
  type BoundedAssertion,
  type DeliveryDeadline,
  deadlineOf,
  FULL_DELIVERY,
  formatMs,
  isBounded,
} from '../scenario/assertion.js';
import { formatNames, matchesPatterns } from '../scenario/node-patterns.js';
import { describeConflicts, type IdConflict } from './reused-ids.js';
import type { DetectedViolation } from './traffic/checker-state.js';

/** A message that an external node has accepted but has not been seen to publish. */
export interface UnsentMessage {
  readonly node: number;
  readonly submission: AcceptedMessage;
  /** The ID under which other nodes can report the message, if the testbed has assigned one. */
  readonly id: number | undefined;
}

/** The data from which the expected deliveries of a run are derived. */
export interface DeliveryRecords {
  readonly recorder: Recorder;
  /** Indexes of the running nodes. */
  readonly runningNodes: readonly number[];
  readonly names: readonly string[];
  /** Network time at which the warm-up ended, in milliseconds. */
  readonly warmUpEnd: number;
  readonly unsent: readonly UnsentMessage[];
  /** The deliveries that were due before their node stopped running. */
  readonly pastDeliveries: ReadonlyMap<Assertion, Iterable<ExpectedDelivery>>;
  /** Returns the IDs under which nodes disagree. The affected deliveries count as missing. */
  readonly findIdConflicts: () => readonly IdConflict[];
}

/** The data of a finished run, against which assertions are checked. */
export interface RecordedRun extends DeliveryRecords {
  /** Computes the network report. This is expensive, so call it only if an assertion needs it. */
  readonly report: () => NetworkReport;
  /** Whether the nodes deliver messages in order. False if they store unordered sets, as Maelstrom nodes do. */
  readonly isOrdered: boolean;
  /** The violations that the traffic checker has detected so far, in chronological order. */
  readonly violations: readonly DetectedViolation[];
  readonly hasCheckedTraffic: boolean;
  /** Set if the traffic has exceeded a limit of the checker, so that `violations` may be incomplete. */
  readonly trackingProblem?: string | undefined;
  /** Whether a program has exited by itself, or has failed an action. */
  readonly hasProgramFailed: boolean;
  /** Whether programs can publish without a workload. A run without messages is then their failure. */
  readonly hasSelfPublishingNodes: boolean;
}

/**
 * The expected delivery of one rumor to one node. `published` is the later of the publication time and the node's start
 * time, in milliseconds after the warm-up. `age` is the delivery latency from that time, or undefined if the rumor
 * never arrived.
 */
export interface ExpectedDelivery {
  /** The identity of the message: its `rumor`, or its submission if the message is unsent. */
  readonly key: RumorRecord | AcceptedMessage;
  readonly rumor: RumorRecord;
  /** Index of the node that accepted the message from a user. */
  readonly source: number;
  readonly node: number;
  readonly published: number;
  readonly age: number | undefined;
}

/** Maximum number of missing rumors, and of nodes per rumor, that a failure message lists. */
const MAX_LISTED = 3;

export function checkAssertion(assertion: Assertion, run: RecordedRun): AssertionResult {
  const result = { assertion: assertionDefinition(assertion).describe(assertion), ...measure(assertion, run) };
  if (deadlineOf(assertion) === undefined) return result;
  const details = [result.measured, describeUnsent(run) ?? [], describeConflicts(run.findIdConflicts()) ?? []];
  return { ...result, measured: details.flat().join('; ') };
}

function describeUnsent({ unsent, names }: RecordedRun): string | undefined {
  if (unsent.length === 0 || names.length === 1) return undefined;
  const senders = new Set(unsent.map(({ node }) => names[node] as string));
  return `${formatNames([...senders])} never sent ${formatCount(unsent.length, 'accepted message')}`;
}

/**
 * Returns the time that a stall would have to explain for a delivery assertion to fail through no fault of the nodes,
 * in milliseconds. A late delivery counts with its delay past the deadline, and a missing delivery with the time for
 * which the run waited. The result is the shortest of these times, or 0 for other assertions.
 */
export function measureMiss(assertion: Assertion, run: RecordedRun): number {
  const deadline = deadlineOf(assertion);
  if (deadline === undefined) return 0;
  const { within = Infinity, by = Infinity } = deadline;
  const { durationMs: end } = run.report();
  // If the nodes published nothing, they missed the whole run.
  if (run.recorder.deliveryTable.published.length === 0) return end;
  let shortest = Infinity;
  for (const { published, age } of listDeliveries(assertion, run)) {
    const missed = age === undefined ? end - published : age - Math.min(within, by - published);
    if (age === undefined || missed > 0) shortest = Math.min(shortest, missed);
  }
  return Number.isFinite(shortest) ? Math.max(0, shortest) : 0;
}

type Measurement = Omit<AssertionResult, 'assertion'>;

/** Reports whether a program has not sent a message although it has had a neighbor to send it to. */
export function hasOverdueMessages({ unsent }: RecordedRun): boolean {
  return unsent.some(({ submission }) => submission.dueAt !== undefined);
}

/** Returns the result of an assertion that has examined nothing. It is a failure if a program can be the cause. */
function withoutEvidence(measured: string, run: RecordedRun): Measurement {
  const isSilent = run.hasSelfPublishingNodes && run.recorder.deliveryTable.published.length === 0;
  return { passed: false, measured, isInconclusive: !run.hasProgramFailed && !hasOverdueMessages(run) && !isSilent };
}

function measure(assertion: Assertion, run: RecordedRun): Measurement {
  if (run.recorder.deliveryTable.overflow !== undefined)
    return { passed: false, measured: 'not checked, because the run is too large to record', isInconclusive: true };
  if (assertion.kind === 'detected') return measureDetection(assertion.within, run);
  if (assertion.kind === 'falseFailures') return measureFalseFailures(assertion, run);
  if (deadlineOf(assertion) !== undefined) return measureDeliveries(assertion, run);
  if (isBounded(assertion)) return measureMetric(assertion, run);
  if (assertion.kind === 'conforms') {
    const violation = run.violations.find(({ requirement }) => requirement === assertion.requirement);
    if (violation === undefined && !run.hasCheckedTraffic)
      return withoutEvidence(
        'no datagram was checked; this needs traffic on real sockets or from external programs',
        run,
      );
    if (violation === undefined && run.trackingProblem !== undefined)
      return { passed: false, measured: run.trackingProblem, isInconclusive: true };
    return {
      passed: violation === undefined,
      measured: violation === undefined ? 'no violations' : `${run.names[violation.node]} ${violation.description}`,
    };
  }
  if (!run.isOrdered)
    return { passed: true, measured: 'not tested because these nodes do not track the order of messages' };
  const { count, examples } = run.report().outOfOrder;
  const skips = (early: OrderViolation, { origin, id }: OrderViolation) =>
    early.origin === origin && early.expected <= id && id < early.id;
  const twice = examples.find(
    (each, at) => each.id < each.expected && !examples.slice(0, at).some((early) => skips(early, each)),
  );
  if (twice === undefined)
    return {
      passed: count === 0,
      measured: count === 0 ? 'all delivered in order' : `${count} delivered out of order`,
    };
  const measured = `${run.names[twice.node]} processed message ${twice.id} from ${run.recorder.origins.format(twice.origin)} twice`;
  return { passed: false, measured, isCertain: true };
}

function measureDetection(within: number, run: RecordedRun): Measurement {
  const { detectionTime = 0, slowest, detections = 0, undetected = 0 } = run.report().membership ?? {};
  const longest = `${slowest?.node} listed ${slowest?.member} as alive for ${formatMs(detectionTime)}`;
  const open = undetected === 0 ? '' : `; ${undetected} undetected at the end of the run`;
  if (detectionTime > within) return { passed: false, measured: `${longest} while it was unreachable${open}` };
  if (detections > 0) return { passed: true, measured: `slowest detection after ${formatMs(detectionTime)}${open}` };
  const measured =
    slowest === undefined
      ? 'no known member became unreachable; inject a fault after the cluster has formed'
      : 'the outages or the run ended before the limit and before any detection';
  return { passed: false, measured, isInconclusive: true };
}

function measureFalseFailures(assertion: BoundedAssertion, run: RecordedRun): Measurement {
  const result = measureMetric(assertion, run);
  const first = run.report().membership?.falseFailureExamples[0];
  if (first === undefined) return result;
  const example = `${first.node} reported ${first.member} as failed at ${formatMs(first.at)}`;
  return { ...result, measured: `${result.measured} (first: ${example})` };
}

/** Checks an assertion about deliveries, which needs a recipient other than the origin unless there is only one node. */
function measureDeliveries(assertion: Assertion, run: RecordedRun): Measurement {
  if (run.recorder.deliveryTable.published.length + run.unsent.length === 0)
    return withoutEvidence('no messages were published', run);
  const pairs = listDeliveries(assertion, run);
  if (pairs.length === 0) return withoutEvidence('no message was due at a matching node that is running', run);
  const deadline = deadlineOf(assertion) as DeliveryDeadline;
  const inTime = pairs.filter((pair) => isInTime(deadline, pair)).length;
  const result = isBounded(assertion)
    ? compareWithBounds(assertion, (assertion.kind === 'residue' ? pairs.length - inTime : inTime) / pairs.length)
    : measureDelivered(deadline, pairs, inTime / pairs.length, run);
  const hasRecipient = run.names.length === 1 || pairs.some(({ source, node }) => source !== node);
  if (hasRecipient || (!result.passed && inTime < pairs.length)) return result;
  return withoutEvidence('no message had a running recipient other than its origin', run);
}

function measureDelivered(
  { fraction, within }: DeliveryDeadline,
  pairs: readonly ExpectedDelivery[],
  deliveredFraction: number,
  run: RecordedRun,
): Measurement {
  const last = pairs.reduce(
    (max, { published, age }) => Math.max(max, age === undefined ? 0 : within === undefined ? published + age : age),
    0,
  );
  const missing = pairs.filter(({ age }) => age === undefined);
  const details = formatMissing(missing, run);
  // If the assertion sets `within`, report the delivery latency. Otherwise, report the time since the end of the
  // warm-up.
  const late =
    missing.length === 0
      ? `last delivery ${within === undefined ? 'at' : 'after'} ${formatMs(last)}`
      : `${missing.length} of ${pairs.length} deliveries missing${details && `: ${details}`}`;
  return { passed: deliveredFraction >= fraction, measured: `${formatPercent(deliveredFraction)}, ${late}` };
}

/**
 * Lists missing deliveries, for example `message 7 from n1 never reached n3, n5; message 8 from n1 never reached n3`.
 * Omits unsent messages and reused IDs, because no ID identifies them. `checkAssertion` describes them.
 */
function formatMissing(
  missing: readonly ExpectedDelivery[],
  { names, recorder, findIdConflicts }: RecordedRun,
): string {
  const reused = new Set(findIdConflicts().map(({ origin, id }) => recorder.deliveryTable.find(origin, id)));
  const rumors = [...new Set(missing.map(({ rumor }) => rumor))].filter((rumor) => rumor.id > 0 && !reused.has(rumor));
  const listed = rumors.slice(0, MAX_LISTED).map((rumor) => {
    const nodes = missing.filter((pair) => pair.rumor === rumor).map(({ node }) => names[node]);
    const more = nodes.length > MAX_LISTED ? ` and ${nodes.length - MAX_LISTED} more` : '';
    return `message ${rumor.id} from ${recorder.origins.format(rumor.origin)} never reached ${nodes.slice(0, MAX_LISTED).join(', ')}${more}`;
  });
  return [...listed, ...(rumors.length > MAX_LISTED ? [`and ${rumors.length - MAX_LISTED} more messages`] : [])].join(
    '; ',
  );
}

/** Checks the bounds on a metric of the report. */
function measureMetric(assertion: BoundedAssertion, run: RecordedRun): Measurement {
  const { perDelivery, membership, deliveries, redundancy, maxHops, packetsLost } = run.report();
  const ofDeliveries = {
    packetsPerDelivery: perDelivery.packets,
    bytesPerDelivery: perDelivery.bytes,
    redundancy,
    maxHops,
  };
  const value = {
    ...ofDeliveries,
    packetsLost,
    detections: membership?.detections ?? Number.NaN,
    falseFailures: membership?.falseFailures ?? Number.NaN,
  }[assertion.kind as Exclude<BoundedAssertion['kind'], 'coverage' | 'residue'>];
  const result = compareWithBounds(assertion, value);
  const isVacuous =
    (result.passed || run.runningNodes.length < 2) &&
    assertion.kind in ofDeliveries &&
    deliveries === 0 &&
    run.names.length > 1;
  return isVacuous ? withoutEvidence('no messages were delivered', run) : result;
}

function compareWithBounds(assertion: BoundedAssertion, value: number): Measurement {
  const { atLeast = value, atMost = value } = assertion;
  if (Number.isNaN(value)) return { passed: false, measured: 'not measured', isInconclusive: true };
  const isFraction = assertionDefinition(assertion).fields['atLeast']?.unit === 'fraction';
  const measured = isFraction ? formatPercent(value) : Number.isInteger(value) ? String(value) : value.toFixed(2);
  return {
    passed: value >= atLeast && value <= atMost,
    measured: Number.isFinite(value) ? measured : 'no messages were delivered',
  };
}

/** Reports whether a delivery happened, and met the deadline if there is one. */
function isInTime(
  { within = Infinity, by = Infinity }: DeliveryDeadline,
  { published, age }: ExpectedDelivery,
): boolean {
  return age !== undefined && age <= within && published + age <= by;
}

/**
 * Returns the deliveries that an assertion examines: each message at each running node, and the deliveries that were due
 * before their node stopped running. If a node has returned since, a missed deadline remains missed.
 */
export function listDeliveries(assertion: Assertion, records: DeliveryRecords): ExpectedDelivery[] {
  const deadline = deadlineOf(assertion) ?? FULL_DELIVERY;
  const current = [...expectedDeliveries(deadline, records)].filter(
    ({ published }) => assertion.kind !== 'coverage' || published <= assertion.at,
  );
  const past = [...(records.pastDeliveries.get(assertion) ?? [])];
  if (past.length === 0) return current;
  const merged = new DeliverySet(deadline);
  for (const delivery of past) {
    // A message that was unsent at the time may have been published since.
    const rumor = records.recorder.deliveryTable.find(delivery.rumor.origin, delivery.key.id ?? 0);
    merged.add(rumor === undefined ? delivery : { ...delivery, key: rumor, rumor });
  }
  for (const delivery of current) merged.add(delivery);
  return [...merged];
}

/** A set with one delivery for each message and node, in which a delivery that missed the deadline is never replaced. */
export class DeliverySet {
  private readonly byMessage = new Map<ExpectedDelivery['key'], Map<number, ExpectedDelivery>>();

  constructor(readonly deadline: DeliveryDeadline) {}

  add(delivery: ExpectedDelivery): void {
    const byNode = this.byMessage.get(delivery.key) ?? new Map<number, ExpectedDelivery>();
    this.byMessage.set(delivery.key, byNode);
    const earlier = byNode.get(delivery.node);
    if (earlier === undefined || isInTime(this.deadline, earlier)) byNode.set(delivery.node, delivery);
  }

  *[Symbol.iterator](): Iterator<ExpectedDelivery> {
    for (const byNode of this.byMessage.values()) yield* byNode.values();
  }
}

/**
 * Returns the deliveries to a node whose deadline passed while the node was running.
 *
 * @param running The period for which the node was running, in milliseconds of network time.
 * @param lagMs Time after the deadline for which a missing delivery may merely be unreported.
 */
export function findDueDeliveries(
  deadline: DeliveryDeadline,
  records: Pick<DeliveryRecords, 'recorder' | 'names' | 'warmUpEnd' | 'unsent'>,
  node: number,
  running: { readonly since: number; readonly until: number },
  lagMs: number,
): ExpectedDelivery[] {
  const { within = Infinity, by = Infinity } = deadline;
  // The deadline of a message does not start until its node has a neighbor.
  const unsent = records.unsent.filter(({ submission }) => submission.dueAt !== undefined);
  const all = expectedDeliveries(deadline, { ...records, unsent, runningNodes: [node], findIdConflicts: () => [] });
  return [...all].filter(({ published, age }) => {
    const dueAt = records.warmUpEnd + Math.min(published + within, by);
    return published <= by && dueAt >= running.since && dueAt + (age === undefined ? lagMs : 0) < running.until;
  });
}

/** Yields one entry for each combination of an accepted message and a running node that matches `to`. */
function* expectedDeliveries(
  { to, acceptsGaps }: DeliveryDeadline,
  { recorder, runningNodes, names, warmUpEnd, unsent, findIdConflicts }: Omit<DeliveryRecords, 'pastDeliveries'>,
): Generator<ExpectedDelivery> {
  const table = recorder.deliveryTable;
  const selected = runningNodes.filter((node) => matchesPatterns(to, names[node] as string));
  const conflicts = new Map(findIdConflicts().map(({ origin, id, nodes }) => [table.find(origin, id), new Set(nodes)]));
  const messages = [
    ...table.published.map((rumor) => ({ key: rumor, rumor, source: rumor.source, since: rumor.publishedAt })),
    ...unsent.map(({ node, submission, id = 0 }) => {
      const origin = names[node] as string;
      const { acceptedAt, dueAt } = submission;
      const unseen = new RumorRecord(origin, 0, 0);
      // A node without a neighbor cannot show that it has its own message.
      if (dueAt === undefined) unseen.accept(node, acceptedAt, NO_NODE);
      return { key: submission, rumor: table.find(origin, id) ?? unseen, source: node, since: dueAt ?? acceptedAt };
    }),
  ];
  for (const { key, rumor, source, since } of messages) {
    const conflicting = conflicts.get(rumor);
    for (const node of selected) {
      const published = Math.max(since, recorder.startedAt(node)) - warmUpEnd;
      const skippedAt = acceptsGaps && rumor.id > 0 ? table.skippedAt(rumor, node) : undefined;
      const at = rumor.isStoredAt(node) ? rumor.acceptedAt(node) : skippedAt;
      const age = at === undefined || conflicting?.has(node) ? undefined : Math.max(0, at - warmUpEnd - published);
      yield { key, rumor, source, node, published, age };
    }
  }
}
