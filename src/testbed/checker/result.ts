// Evaluates a finished run. `checkAssertion` checks one assertion against the recorded data. `computeResult` combines
// the assertion results with the run monitor's observations into an outcome (PASS, FAIL or INVALID) and its reasons.

import { formatPercent } from '../../text/format.js';
import { describeDatagram } from '../../wire/explain-text.js';
import type { PrintedLine } from '../engines/engine.js';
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
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../scenario/traffic-requirements.js';
import { formatHex, formatSeconds } from './format.js';
import { canStallExplain, type MachineReport } from './machine/machine-monitor.js';
import { describeConflicts, type IdConflict } from './reused-ids.js';
import type { DetectedViolation } from './traffic/checker-state.js';

/**
 * The outcome of a run.
 *
 * - PASS: all assertions and requirements held.
 * - FAIL: at least one check failed.
 * - INVALID: a check failed while the machine was overloaded, or the only failed assertions were inconclusive.
 *
 * A program that crashes or processes a message twice causes FAIL even on an overloaded machine. So does
 * a missed deadline if the machine only stalled, and the stalls were too short to explain it. A run whose only failures
 * are malformed datagrams is also FAIL on any machine.
 */
export type Outcome = 'PASS' | 'FAIL' | 'INVALID';

/** A datagram that serves as evidence of a violation. */
interface EvidenceDatagram {
  /** Network time, in milliseconds. */
  readonly at: number;
  readonly from: string;
  readonly to: string;
  /** One-line description of the datagram's contents. */
  readonly summary: string;
  /** The payload in hexadecimal. Long payloads are truncated. */
  readonly payloadHex: string;
}

/** A node's violation of a numbered requirement in docs/reference/protocol.md. */
export interface Violation {
  readonly requirement: TrafficRequirement;
  /** Short statement of the requirement. */
  readonly statement: string;
  readonly node: string;
  /** Network time of the first occurrence, in milliseconds. */
  readonly at: number;
  readonly description: string;
  /** Number of times that the violation was observed. */
  readonly count: number;
  /** The datagrams that demonstrate the violation, oldest first. */
  readonly evidence: readonly EvidenceDatagram[];
  /** Lines that the node printed around the time of the last evidence datagram, oldest first. */
  readonly outputLines: readonly PrintedLine[];
}

/** The outcome of a run, with its reasons. */
export interface Result {
  readonly outcome: Outcome;
  /** A note on how the outcome was determined. Set only if the run was not checked in the usual way. */
  readonly remark?: string | undefined;
  /**
   * Reasons why the outcome is not PASS, one line each: first `failures`, then `violations`, then failed assertions,
   * and finally any causes of overload.
   */
  readonly reasons: readonly string[];
  /** The entries of `reasons` that describe program crashes, followed by those that the caller reported as failures. */
  readonly failures: readonly string[];
  /** Whether the operating system killed a program. The program may not be at fault, so the run should be repeated. */
  readonly wasKilled?: boolean | undefined;
  /** Whether stalls can explain some failures of the run, but not the missed deadline that makes the outcome FAIL. */
  readonly hasExcusedFailures?: boolean;
  readonly violations: readonly Violation[];
  /**
   * Number of successful checks for each requirement. Empty for emulated runs without external programs, because their
   * traffic is not checked.
   */
  readonly checkCounts: Readonly<Partial<Record<TrafficRequirement, number>>>;
  /**
   * The load on the machine. Undefined for runs in virtual time, whose results do not depend on the machine's speed.
   */
  readonly machine: MachineReport | undefined;
}

/** The violations and machine load that `RunMonitor` observed during a run. */
export interface RunObservations {
  readonly violations: readonly Violation[];
  readonly checked: Iterable<readonly [TrafficRequirement, number]>;
  /** The load on the machine. Undefined for runs in virtual time. */
  readonly machine: MachineReport | undefined;
  /** Total length of the machine's stalls, in milliseconds. Undefined if the machine was overloaded in other ways. */
  readonly stalledMs?: number | undefined;
  readonly remark?: string | undefined;
  /** Descriptions of overload caused by the nodes themselves, through flooding, busy-waiting or unread sockets. */
  readonly overloads: readonly string[];
}

/** Maximum number of payload bytes shown for an evidence datagram. */
const MAX_EVIDENCE_BYTES = 256;

/** Requirements whose violation is evident from the bytes of one datagram, so machine load cannot cause it. */
const ENCODING_REQUIREMENTS: ReadonlySet<TrafficRequirement> = new Set(['W2', 'W5', 'W12', 'W17', 'X9', 'I1']);

/**
 * Determines the outcome of a run and collects the reasons for it.
 *
 * @param failures Additional failures reported by the caller, one line each.
 * @param crashes Descriptions of programs that failed on their own. Any crash makes the outcome FAIL.
 * @param misses The time that a stall would have to explain, in milliseconds: the limit behind `failures`, and the
 *   result of `measureMiss` for each assertion. By default, any stall explains any failure.
 */
export function computeResult(
  assertionResults: readonly AssertionResult[],
  observations: RunObservations | undefined,
  failures: readonly string[] = [],
  crashes: readonly string[] = [],
  misses: { readonly failures?: number; readonly assertions?: readonly number[] } = {},
): Result {
  const violations = observations?.violations ?? [];
  const reasons = [
    ...crashes,
    ...failures,
    ...violations.map(
      ({ requirement, node, description, at }) => `${requirement}: ${node} ${description} (${formatSeconds(at)})`,
    ),
    ...assertionResults.filter(({ passed }) => !passed).map(({ assertion, measured }) => `${assertion}: ${measured}`),
  ];
  const overloadReasons = observations?.machine?.overloadReasons ?? [];
  const stalledMs = overloadReasons.length === 0 ? undefined : observations?.stalledMs;
  const exceedsStalls = (missedMs = 0) => stalledMs !== undefined && !canStallExplain(stalledMs, missedMs);
  const isCertain =
    crashes.length > 0 ||
    violations.filter(({ requirement }) => ENCODING_REQUIREMENTS.has(requirement)).length === reasons.length ||
    (failures.length > 0 && exceedsStalls(misses.failures)) ||
    assertionResults.some((result) => result.isCertain);
  const unexcused = assertionResults.filter(({ passed }, at) => !passed && exceedsStalls(misses.assertions?.[at]));
  const isKnown = reasons.length > assertionResults.filter((result) => result.isInconclusive).length;
  const outcome: Outcome =
    reasons.length === 0
      ? 'PASS'
      : isCertain || unexcused.length > 0 || (isKnown && overloadReasons.length === 0)
        ? 'FAIL'
        : 'INVALID';
  const remarks =
    outcome === 'INVALID'
      ? overloadReasons.map((reason) => `the machine was overloaded: ${reason}`)
      : (observations?.overloads ?? []);
  return {
    outcome,
    remark: observations?.remark,
    reasons: outcome === 'PASS' ? [] : [...reasons, ...remarks],
    failures: [...crashes, ...failures],
    violations,
    checkCounts: Object.fromEntries(observations?.checked ?? []),
    machine: observations?.machine,
    ...(!isCertain && unexcused.length > 0 && unexcused.length < reasons.length && { hasExcusedFailures: true }),
  };
}

/** Converts a detected violation to its report form, replacing node indexes with names and datagrams with summaries. */
export function describeViolation(
  { evidence, ...violation }: DetectedViolation,
  nameOf: (node: number) => string,
  printed: readonly PrintedLine[],
): Violation {
  const datagrams = evidence.map(({ at, from, to, bytes }) => {
    return {
      at,
      from: nameOf(from),
      to: nameOf(to),
      summary: describeDatagram(bytes),
      payloadHex: formatHex(bytes, MAX_EVIDENCE_BYTES),
    };
  });
  const statement = TRAFFIC_REQUIREMENTS[violation.requirement];
  return { ...violation, statement, node: nameOf(violation.node), evidence: datagrams, outputLines: printed };
}

/** A datagram or an output line that demonstrates a violation. */
export interface EvidenceItem {
  /** Network time, in milliseconds. */
  readonly at: number;
  /** Label that identifies the source, for example `n1 -> n2` or `n2 printed`. */
  readonly actor: string;
  readonly content: string;
  /** The payload in hexadecimal. Set only for datagrams. */
  readonly bytes?: string;
}

/**
 * Merges a violation's datagrams and output lines in chronological order. Includes only the last `maxDatagrams`
 * datagrams.
 */
export function listEvidence(
  { node, evidence, outputLines }: Violation,
  maxDatagrams = Number.POSITIVE_INFINITY,
): readonly EvidenceItem[] {
  const datagrams = evidence.slice(Math.max(0, evidence.length - maxDatagrams)).map(
    ({ at, from, to, summary: content, payloadHex }): EvidenceItem => ({
      at,
      actor: `${from} -> ${to}`,
      content,
      bytes: payloadHex,
    }),
  );
  const lines = outputLines.map(({ at, text }): EvidenceItem => ({ at, actor: `${node} printed`, content: text }));
  return [...datagrams, ...lines].toSorted((a, b) => a.at - b.at);
}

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
