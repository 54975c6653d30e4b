// Forms the verdict of a run. `computeResult` combines the assertion results with the run monitor's observations and
// the findings of `RunEvidence` into an outcome (PASS, FAIL or INVALID) and its reasons.

import { describeDatagram } from '../../wire/explain-text.js';
import type { PrintedLine } from '../engines/engine.js';
import type { AssertionResult } from '../scenario/assertion.js';
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../scenario/traffic-requirements.js';
import { formatHex, formatSeconds } from './format.js';
import { canStallExplain, type MachineReport } from './machine/machine-monitor.js';
import type { DetectedViolation } from './traffic/checker-state.js';

/**
 * The outcome of a run.
 *
 * - PASS: all assertions and requirements held, and no program or action failed.
 * - FAIL: at least one check failed.
 * - INVALID: a check failed while the machine was overloaded, or the run lacks the evidence for PASS.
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
   * then `scheduleProblems`, and finally any causes of overload.
   */
  readonly reasons: readonly string[];
  /** The entries of `reasons` that describe program crashes, followed by those that the caller reported as failures. */
  readonly failures: readonly string[];
  /** The entries of `reasons` that describe why the schedule was not carried out. */
  readonly scheduleProblems?: readonly string[];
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

/** The findings of a run other than its assertion results and violations. Each entry is one reason of the result. */
export interface RunFindings {
  /** Programs that failed on their own. Any crash makes the outcome FAIL. */
  readonly crashes: readonly string[];
  /** Failures that an overloaded machine can explain: timeouts of programs, and the failed checks of a harness. */
  readonly failures: readonly string[];
  /** Reasons why the schedule was not carried out. If nothing has failed, they make the outcome INVALID. */
  readonly scheduleProblems: readonly string[];
  /** Whether the operating system killed a program. */
  readonly wasKilled: boolean;
}

/** Maximum number of payload bytes shown for an evidence datagram. */
const MAX_EVIDENCE_BYTES = 256;

/** Requirements whose violation is evident from the bytes of one datagram, so machine load cannot cause it. */
const ENCODING_REQUIREMENTS: ReadonlySet<TrafficRequirement> = new Set(['W2', 'W5', 'W12', 'W17', 'X9', 'I1']);

/**
 * Determines the outcome of a run and collects the reasons for it.
 *
 * @param misses The time that a stall would have to explain, in milliseconds: the limit behind `failures`, and the
 *   result of `measureMiss` for each assertion. By default, any stall explains any failure.
 */
export function computeResult(
  assertionResults: readonly AssertionResult[],
  observations: RunObservations | undefined,
  { crashes = [], failures = [], scheduleProblems = [], wasKilled = false }: Partial<RunFindings> = {},
  misses: { readonly failures?: number; readonly assertions?: readonly number[] } = {},
): Result {
  const violations = observations?.violations ?? [];
  // Remove duplicates, because a harness often reports a failure that the run has already recorded.
  const allFailures = [...new Set([...crashes, ...failures])];
  const reasons = [
    ...allFailures,
    ...violations.map(summarizeViolation),
    ...assertionResults.filter(({ passed }) => !passed).map(({ assertion, measured }) => `${assertion}: ${measured}`),
    ...scheduleProblems,
  ];
  const failureCount =
    reasons.length - scheduleProblems.length - assertionResults.filter((each) => each.isInconclusive).length;
  const overloadReasons = observations?.machine?.overloadReasons ?? [];
  const stalledMs = overloadReasons.length === 0 ? undefined : observations?.stalledMs;
  const exceedsStalls = (missedMs = 0) => stalledMs !== undefined && !canStallExplain(stalledMs, missedMs);
  const isCertain =
    crashes.length > 0 ||
    violations.filter(({ requirement }) => ENCODING_REQUIREMENTS.has(requirement)).length === failureCount ||
    (failures.length > 0 && exceedsStalls(misses.failures)) ||
    assertionResults.some((result) => result.isCertain);
  const unexcused = assertionResults.filter(
    ({ passed, isInconclusive }, at) => !passed && !isInconclusive && exceedsStalls(misses.assertions?.[at]),
  );
  const hasFailed = failureCount > 0 && (isCertain || unexcused.length > 0 || overloadReasons.length === 0);
  const outcome: Outcome = reasons.length === 0 ? 'PASS' : hasFailed ? 'FAIL' : 'INVALID';
  const remarks =
    outcome === 'INVALID'
      ? overloadReasons.map((reason) => `the machine was overloaded: ${reason}`)
      : (observations?.overloads ?? []);
  return {
    outcome,
    remark: observations?.remark,
    reasons: outcome === 'PASS' ? [] : [...reasons, ...remarks],
    failures: allFailures,
    ...(scheduleProblems.length > 0 && { scheduleProblems }),
    ...(wasKilled && { wasKilled }),
    violations,
    checkCounts: Object.fromEntries(observations?.checked ?? []),
    machine: observations?.machine,
    ...(!isCertain && unexcused.length > 0 && unexcused.length < failureCount && { hasExcusedFailures: true }),
  };
}

/** Returns the line that describes a violation among the reasons of a result. */
export function summarizeViolation({ requirement, node, description, at }: Violation): string {
  return `${requirement}: ${node} ${description} (${formatSeconds(at)})`;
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
