// Checks the assertions of a scenario against the data that a run has recorded.
//
// The delivery assertions examine the pairs of a message and a node that `listDeliveries` yields. An assertion that has
// examined nothing does not pass.

import { formatCount, formatPercent } from '../../text/format.js';
import type { NetworkReport } from '../recording/network-report.js';
import type { OrderViolation, RumorRecord } from '../recording/recorder.js';
import {
  type Assertion,
  type AssertionResult,
  assertionDefinition,
  type BoundedAssertion,
  type DeliveryDeadline,
  deadlineOf,
  formatMs,
  isBounded,
  requiresEveryDelivery,
} from '../scenario/assertion.js';
import { formatNames } from '../scenario/node-patterns.js';
import {
  countLaterMessages,
  type DeliveryRecords,
  isInTime,
  listDeliveries,
  measureLatency,
} from './expected-deliveries.js';
import { describeConflicts, type IdConflict } from './reused-ids.js';
import type { DetectedViolation } from './traffic/checker-state.js';

/** The data of a finished run, against which assertions are checked. */
export interface RecordedRun extends DeliveryRecords {
  /** Indexes of the running nodes. */
  readonly runningNodes: readonly number[];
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
  /** Whether the scenario has nodes with the `simple` strategy, whose messages the recorder cannot track. */
  readonly hasSimpleNodes: boolean;
  /** Reports whether a node is a built-in node that keeps its messages only in memory. */
  readonly lacksStorage: (node: number) => boolean;
}

/** Maximum number of missing rumors, and of nodes per rumor, that a failure message lists. */
const MAX_LISTED = 3;

const SIMPLE_MESSAGES =
  'simple messages have no IDs, so their deliveries cannot be checked; use another strategy, or remove the assertion';

export function checkAssertion(assertion: Assertion, run: RecordedRun): AssertionResult {
  const result = { assertion: assertionDefinition(assertion).describe(assertion), ...measure(assertion, run) };
  const deadline = deadlineOf(assertion);
  if (deadline === undefined) return result;
  const details = [
    result.measured,
    // Coverage is a snapshot, so it needs no note about later messages.
    assertion.kind === 'coverage' ? undefined : describeLaterMessages(deadline, run),
    describeUnsent(run),
    run.hasSimpleNodes && !isOnlySimple(run)
      ? 'nodes with the simple strategy neither publish nor store rumors'
      : undefined,
    describeConflicts(run.findIdConflicts(deadline.by)),
  ];
  return { ...result, measured: details.filter((each) => each !== undefined).join('; ') };
}

/** Reports whether the run uses simple messages and has no rumors. */
export function isOnlySimple({ recorder, unsent, hasSimpleNodes }: RecordedRun): boolean {
  if (recorder.deliveryTable.published.length + unsent.length > 0) return false;
  // A harness can add nodes with a strategy that the scenario does not name.
  return hasSimpleNodes || recorder.load.traffic().some(({ kind }) => kind === 'simple');
}

function describeLaterMessages(deadline: DeliveryDeadline, run: RecordedRun): string | undefined {
  const count = countLaterMessages(deadline, run);
  if (count === 0) return undefined;
  return `${formatCount(count, 'message')} published after ${formatMs(deadline.by as number)} not checked`;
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
export function measureMiss(assertion: Assertion, run: RecordedRun, endedAt: number): number {
  const deadline = deadlineOf(assertion);
  if (deadline === undefined) return 0;
  // If the nodes published nothing, there is no delivery to measure, so a stall would have to explain the whole run.
  if (run.recorder.deliveryTable.published.length === 0) return run.report().durationMs;
  let shortest = Infinity;
  for (const delivery of listDeliveries(deadline, run)) {
    if (isInTime(delivery)) continue;
    const { startedAt, dueAt, receivedAt } = delivery;
    const missed = receivedAt === undefined ? endedAt - startedAt : receivedAt - dueAt;
    shortest = Math.min(shortest, missed);
  }
  return Number.isFinite(shortest) ? Math.max(0, shortest) : 0;
}

/**
 * Reports whether an assertion that requires every delivery has failed only because deliveries were outstanding when the
 * run ended at `endMs`, in milliseconds since the end of the warm-up. That excludes a deadline that had passed by then.
 */
export function isCutOff(assertion: Assertion, run: RecordedRun, endMs: number): boolean {
  if (!requiresEveryDelivery(assertion, endMs) || run.hasProgramFailed) return false;
  for (const delivery of listDeliveries(deadlineOf(assertion) as DeliveryDeadline, run))
    if (!isInTime(delivery) && delivery.dueAt < run.warmUpEnd + endMs) return false;
  return true;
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
  if (count === 0 && run.recorder.deliveries === 0 && run.names.length > 1) {
    // Unlike in `withoutEvidence`, a failed program does not fail this assertion, because the program has broken no order.
    const measured = isOnlySimple(run) ? SIMPLE_MESSAGES : 'no messages were delivered';
    return { passed: false, measured, isInconclusive: true };
  }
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

/** The totals of the deliveries that an assertion examines. */
interface DeliveryTotals {
  count: number;
  inTime: number;
  /** Whether a message was due at a node other than its origin. */
  hasRecipient: boolean;
  /** The longest latency if the deadline sets `within`. Otherwise, the time of the last delivery since the warm-up. */
  lastMs: number;
  readonly missing: Map<RumorRecord, MissingNodes>;
  /** Names of the receivers and publishers that had lost a message in a restart when it was due. */
  readonly restarted: Set<string>;
}

/** The nodes that are missing one rumor. */
interface MissingNodes {
  count: number;
  /** The first `MAX_LISTED` nodes. */
  readonly nodes: number[];
  /** Whether any of the nodes had the rumor earlier. */
  wasLost: boolean;
}

function sumDeliveries(deadline: DeliveryDeadline, run: RecordedRun): DeliveryTotals {
  const totals: DeliveryTotals = {
    count: 0,
    inTime: 0,
    hasRecipient: false,
    lastMs: 0,
    missing: new Map(),
    restarted: new Set(),
  };
  for (const delivery of listDeliveries(deadline, run)) {
    const { rumor, source, node, dueAt, receivedAt } = delivery;
    totals.count++;
    if (isInTime(delivery)) totals.inTime++;
    else
      for (const each of [source, node])
        if (rumor.wasLostAt(each, dueAt) && run.lacksStorage(each)) totals.restarted.add(run.names[each] as string);
    totals.hasRecipient ||= source !== node;
    if (receivedAt === undefined) {
      const missing = totals.missing.get(rumor) ?? { count: 0, nodes: [], wasLost: false };
      totals.missing.set(rumor, missing);
      if (missing.count++ < MAX_LISTED) missing.nodes.push(node);
      missing.wasLost ||= rumor.firstAcceptedAt(node) < Infinity;
    } else {
      const ms = deadline.within === undefined ? receivedAt - run.warmUpEnd : measureLatency(delivery);
      totals.lastMs = Math.max(totals.lastMs, ms);
    }
  }
  return totals;
}

/** Checks an assertion about deliveries, which needs a recipient other than the origin unless there is only one node. */
function measureDeliveries(assertion: Assertion, run: RecordedRun): Measurement {
  if (run.recorder.deliveryTable.published.length + run.unsent.length === 0)
    return withoutEvidence(isOnlySimple(run) ? SIMPLE_MESSAGES : 'no messages were published', run);
  const deadline = deadlineOf(assertion) as DeliveryDeadline;
  const totals = sumDeliveries(deadline, run);
  const { count, inTime, hasRecipient, restarted } = totals;
  if (count === 0) return withoutEvidence('no message was due at a matching node that is running', run);
  const result = isBounded(assertion)
    ? compareWithBounds(assertion, (assertion.kind === 'residue' ? count - inTime : inTime) / count)
    : measureDelivered(deadline, totals, run);
  if (!result.passed && restarted.size > 0) {
    const advice = 'set "storage: true", or add "memory: kept" to the restart or the churn';
    return {
      ...result,
      measured: `${result.measured}; ${formatNames([...restarted])} lost messages in a restart; ${advice}`,
    };
  }
  if (hasRecipient || run.names.length === 1 || (!result.passed && inTime < count)) return result;
  return withoutEvidence('no message had a running recipient other than its origin', run);
}

function measureDelivered(deadline: DeliveryDeadline, totals: DeliveryTotals, run: RecordedRun): Measurement {
  const { count, inTime, lastMs, missing } = totals;
  const missingCount = [...missing.values()].reduce((sum, each) => sum + each.count, 0);
  const details = formatMissing(missing, run.findIdConflicts(deadline.by), run);
  const late =
    missingCount === 0
      ? `last delivery ${deadline.within === undefined ? 'at' : 'after'} ${formatMs(lastMs)}`
      : `${missingCount} of ${count} deliveries missing${details && `: ${details}`}`;
  return { passed: inTime / count >= deadline.fraction, measured: `${formatPercent(inTime / count)}, ${late}` };
}

/**
 * Lists missing deliveries, for example `message 7 from n1 never reached n3, n5; message 8 from n1 is missing at n3`.
 * Omits unsent messages and reused IDs, because no ID identifies them. `checkAssertion` describes them.
 */
function formatMissing(
  missing: DeliveryTotals['missing'],
  conflicts: readonly IdConflict[],
  { names, recorder }: RecordedRun,
): string {
  const reused = new Set(conflicts.map(({ origin, id }) => recorder.deliveryTable.find(origin, id)));
  const rumors = [...missing].filter(([rumor]) => rumor.id > 0 && !reused.has(rumor));
  const listed = rumors.slice(0, MAX_LISTED).map(([rumor, { count, nodes, wasLost }]) => {
    const symptom = wasLost ? 'is missing at' : 'never reached';
    const more = count > nodes.length ? ` and ${count - nodes.length} more` : '';
    return `message ${rumor.id} from ${recorder.origins.format(rumor.origin)} ${symptom} ${nodes.map((node) => names[node]).join(', ')}${more}`;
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
  if (assertion.kind in ofDeliveries && isOnlySimple(run)) return withoutEvidence(SIMPLE_MESSAGES, run);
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
