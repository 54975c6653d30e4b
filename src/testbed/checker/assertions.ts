// Checks the assertions of a scenario against the data that a run has recorded.

import { formatPercent } from '../../text/format.js';
import type { NetworkReport } from '../recording/network-report.js';
import type { OrderViolation, Recorder, RumorRecord } from '../recording/recorder.js';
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
import { matchesPatterns, type NodePatterns } from '../scenario/node-patterns.js';
import { describeConflicts, type IdConflict } from './reused-ids.js';
import type { DetectedViolation } from './traffic/checker-state.js';

/** The data of a finished run, against which assertions are checked. */
export interface RecordedRun {
  /** Computes the network report. This is expensive, so call it only if an assertion needs it. */
  readonly report: () => NetworkReport;
  readonly recorder: Recorder;
  /** Indexes of the running nodes. */
  readonly runningNodes: readonly number[];
  readonly names: readonly string[];
  /** Network time at which the warm-up ended, in milliseconds. */
  readonly warmUpEnd: number;
  /** Whether the nodes deliver messages in order. False if they store unordered sets, as Maelstrom nodes do. */
  readonly isOrdered: boolean;
  /** The violations that the traffic checker has detected so far, in chronological order. */
  readonly violations: readonly DetectedViolation[];
  /** Returns the IDs under which nodes disagree. The affected deliveries count as missing. */
  readonly findIdConflicts: () => readonly IdConflict[];
}

/**
 * The expected delivery of one rumor to one node. `published` is the later of the publication time and the node's start
 * time, in milliseconds after the warm-up. `age` is the delivery latency from that time, or undefined if the rumor
 * never arrived.
 */
export interface ExpectedDelivery {
  readonly rumor: RumorRecord;
  readonly node: number;
  readonly published: number;
  readonly age: number | undefined;
}

/** Maximum number of missing rumors, and of nodes per rumor, that a failure message lists. */
const MAX_LISTED = 3;

export function checkAssertion(assertion: Assertion, run: RecordedRun): AssertionResult {
  const result = { assertion: assertionDefinition(assertion).describe(assertion), ...measure(assertion, run) };
  const conflicts = deadlineOf(assertion) && describeConflicts(run.findIdConflicts());
  return conflicts === undefined ? result : { ...result, measured: `${result.measured}; ${conflicts}` };
}

/**
 * Returns the time that a stall would have to explain for a delivery assertion to fail through no fault of the nodes,
 * in milliseconds. A late delivery counts with its delay past the deadline, and a missing delivery with the time for
 * which the run waited. The result is the shortest of these times, or 0 for other assertions.
 */
export function measureMiss(assertion: Assertion, run: RecordedRun): number {
  const deadline = deadlineOf(assertion);
  if (deadline === undefined) return 0;
  const { to, acceptsGaps, within = Infinity, by = Infinity } = deadline;
  const { durationMs: end } = run.report();
  // If the nodes published nothing, they missed the whole run.
  if (run.recorder.deliveryTable.published.length === 0) return end;
  let shortest = Infinity;
  for (const { published, age } of expectedDeliveries(run, to, acceptsGaps)) {
    const missed = age === undefined ? end - published : age - Math.min(within, by - published);
    if (age === undefined || missed > 0) shortest = Math.min(shortest, missed);
  }
  return Number.isFinite(shortest) ? Math.max(0, shortest) : 0;
}

type Measurement = Omit<AssertionResult, 'assertion'>;

function measure(assertion: Assertion, run: RecordedRun): Measurement {
  if (assertion.kind === 'detected') return measureDetection(assertion.within, run);
  if (assertion.kind === 'falseFailures') return measureFalseFailures(assertion, run);
  if (isBounded(assertion)) return measureNumber(assertion, run);
  if (assertion.kind === 'conforms') {
    const violation = run.violations.find(({ requirement }) => requirement === assertion.requirement);
    return {
      passed: violation === undefined,
      measured: violation === undefined ? 'no violations' : `${run.names[violation.node]} ${violation.description}`,
    };
  }
  const deadline = deadlineOf(assertion);
  if (deadline !== undefined) return measureDelivered(deadline, run);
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
  const result = measureNumber(assertion, run);
  const first = run.report().membership?.falseFailureExamples[0];
  if (first === undefined) return result;
  const example = `${first.node} reported ${first.member} as failed at ${formatMs(first.at)}`;
  return { ...result, measured: `${result.measured} (first: ${example})` };
}

function measureDelivered({ to, fraction, within, by, acceptsGaps }: DeliveryDeadline, run: RecordedRun): Measurement {
  const pairs = [...expectedDeliveries(run, to, acceptsGaps)];
  const { published } = run.recorder.deliveryTable;
  if (pairs.length === 0)
    return {
      passed: false,
      measured: published.length === 0 ? 'no messages were published' : 'no matching node is running',
    };
  const inTime = pairs.filter(
    ({ age, published }) => age !== undefined && age <= (within ?? age) && published + age <= (by ?? published + age),
  );
  const deliveredFraction = inTime.length / pairs.length;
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
 * Omits reused IDs, which do not identify one message. `checkAssertion` describes them.
 */
function formatMissing(
  missing: readonly ExpectedDelivery[],
  { names, recorder, findIdConflicts }: RecordedRun,
): string {
  const reused = new Set(findIdConflicts().map(({ origin, id }) => recorder.deliveryTable.find(origin, id)));
  const rumors = [...new Set(missing.map(({ rumor }) => rumor))].filter((rumor) => !reused.has(rumor));
  const listed = rumors.slice(0, MAX_LISTED).map((rumor) => {
    const nodes = missing.filter((pair) => pair.rumor === rumor).map(({ node }) => names[node]);
    const more = nodes.length > MAX_LISTED ? ` and ${nodes.length - MAX_LISTED} more` : '';
    return `message ${rumor.id} from ${recorder.origins.format(rumor.origin)} never reached ${nodes.slice(0, MAX_LISTED).join(', ')}${more}`;
  });
  return [...listed, ...(rumors.length > MAX_LISTED ? [`and ${rumors.length - MAX_LISTED} more messages`] : [])].join(
    '; ',
  );
}

function measureNumber(assertion: BoundedAssertion, run: RecordedRun): Measurement {
  const value = metricValue(assertion, run);
  const { atLeast = value, atMost = value } = assertion;
  if (Number.isNaN(value)) return { passed: false, measured: 'not measured', isInconclusive: true };
  const isFraction = assertionDefinition(assertion).fields['atLeast']?.unit === 'fraction';
  const measured = isFraction ? formatPercent(value) : Number.isInteger(value) ? String(value) : value.toFixed(2);
  return {
    passed: value >= atLeast && value <= atMost,
    measured: Number.isFinite(value) ? measured : 'no messages were delivered',
  };
}

/** Returns the measured value that is compared with the assertion's limit. */
function metricValue(assertion: BoundedAssertion, run: RecordedRun): number {
  if (assertion.kind === 'coverage') {
    const pairs = [...expectedDeliveries(run, assertion.to)].filter(({ published }) => published <= assertion.at);
    const delivered = pairs.filter(({ published, age }) => age !== undefined && published + age <= assertion.at);
    return pairs.length === 0 ? 0 : delivered.length / pairs.length;
  }
  if (assertion.kind === 'residue' && run.findIdConflicts().length > 0) {
    // The report identifies messages only by their IDs.
    const pairs = [...expectedDeliveries(run, FULL_DELIVERY.to)];
    return pairs.filter(({ age }) => age === undefined).length / Math.max(1, pairs.length);
  }
  const { perDelivery, ...numbers } = run.report();
  return {
    ...numbers,
    detections: numbers.membership?.detections ?? Number.NaN,
    falseFailures: numbers.membership?.falseFailures ?? Number.NaN,
    packetsPerDelivery: perDelivery.packets,
    bytesPerDelivery: perDelivery.bytes,
  }[assertion.kind];
}

/** Yields one entry for each combination of a published rumor and a running node that matches `to`. */
export function* expectedDeliveries(
  { recorder, runningNodes, names, warmUpEnd, findIdConflicts }: RecordedRun,
  to: NodePatterns,
  acceptsGaps = false,
): Generator<ExpectedDelivery> {
  const selected = runningNodes.filter((node) => matchesPatterns(to, names[node] as string));
  const conflicts = new Map(
    findIdConflicts().map(({ origin, id, nodes }) => [recorder.deliveryTable.find(origin, id), new Set(nodes)]),
  );
  for (const rumor of recorder.deliveryTable.published) {
    const conflicting = conflicts.get(rumor);
    for (const node of selected) {
      const published = Math.max(rumor.publishedAt, recorder.startedAt(node)) - warmUpEnd;
      const skippedAt = acceptsGaps ? recorder.deliveryTable.skippedAt(rumor, node) : undefined;
      const at = rumor.isStoredAt(node) ? rumor.acceptedAt(node) : skippedAt;
      yield {
        rumor,
        node,
        published,
        age: at === undefined || conflicting?.has(node) ? undefined : Math.max(0, at - warmUpEnd - published),
      };
    }
  }
}
