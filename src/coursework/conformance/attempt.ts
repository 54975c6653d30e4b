// Runs one attempt of a check, and inspects its transcript. Each attempt has its own process, ports and directory.
//
// A check can report only its own requirements and the passive ones, so that the input for one requirement cannot make
// another fail.

import { isRumor } from '../../core/protocol/packet.js';
import { stripLoggerFormat } from '../../node/logging/line-reader.js';
import { MAX_START_ATTEMPTS } from '../../testbed/builds/external-programs.js';
import { decode, encode } from '../../wire/codec.js';
import { keepCourseFields } from '../../wire/course-fields.js';
import { explain } from '../../wire/explain.js';
import { PASSIVELY_CHECKED_REQUIREMENTS } from './checks/all.js';
import { type CheckEvidence, createEvidence } from './evidence.js';
import { type Gap, NO_TRAFFIC } from './gap.js';
import type { Check, Harness, TranscriptEntry } from './harness/harness.js';
import type { SocketHarnessFactory } from './harness/socket-harness.js';
import type { StdioHarnessFactory } from './harness/stdio-harness.js';
import {
  findLineFormat,
  findLineViolation,
  findRequirementsWithValidOutput,
  type Inspection,
  inspectDatagram,
  isTrimmedOutputLine,
  usesProtocolExtension,
} from './passive.js';
import { InconclusiveError, type Requirement, ViolationError } from './requirement.js';

/** The result of running a check once, against a freshly started node. */
export interface CheckAttempt {
  /** Requirements that the attempt verified: the check's own requirements and the passive ones. */
  readonly passed: ReadonlySet<Requirement>;
  readonly violations: ReadonlyMap<Requirement, CheckEvidence>;
  /** Reason why the check ended before testing its remaining requirements, or undefined if the check completed. */
  readonly unchecked: Gap | undefined;
  /** Event-loop lag of the checker, in milliseconds, if the lag was long enough to invalidate a timing violation. */
  readonly excessiveLag: number | undefined;
  /** Whether the node sent at least one datagram. */
  readonly hasSent: boolean;
  /** Whether the node printed at least one known output line. */
  readonly hasPrinted: boolean;
  /** The node's first datagram, if none of its datagrams could be decoded. */
  readonly undecodableDatagram: Uint8Array | undefined;
  /** Failures of the node or its client after startup. See `Harness.failures`. */
  readonly failures: readonly string[];
  /** Error message, including the last output lines, if the node failed to start. */
  readonly startFailure?: string | undefined;
}

/**
 * Returns a function that runs one attempt of `check` with a given seed. The function restarts the attempt if a program
 * failed while another process occupied the node's ports.
 */
export function createAttemptRunner(
  check: Check,
  factory: StdioHarnessFactory | SocketHarnessFactory,
): (seed: number) => Promise<CheckAttempt> {
  return async (seed) => {
    for (let start = 1; ; start++) {
      const harness = await factory.open(check.setup ?? {}, seed);
      const attempt = await runCheck(check, harness);
      if (start === MAX_START_ATTEMPTS || attempt.failures.length === 0 || !(await harness.hasPortConflict()))
        return attempt;
    }
  };
}

async function runCheck(check: Check, harness: Harness): Promise<CheckAttempt> {
  try {
    await harness.start();
    await check.run(harness);
    harness.checkRunning();
    const requirements = Object.keys(check.requirements) as Requirement[];
    // A check that only forbids behavior would otherwise pass a node that hangs. The command-line requirements (section
    // C) are exempt, because they also cover the client.
    const hasReacted =
      harness.peers.some(({ received }) => received.length > 0) || harness.lines().some(findLineFormat);
    if (!hasReacted && !requirements.every((requirement) => requirement.startsWith('C')))
      throw new InconclusiveError(NO_TRAFFIC.note);
    harness.markPassed(...requirements);
    return createAttempt(check, harness, {});
  } catch (error) {
    const entries = harness.transcript;
    if (error instanceof InconclusiveError) {
      const violated = harness.exitReason === undefined ? undefined : harness.violatedByCrash;
      const crash =
        violated &&
        ([violated, createEvidence('the node to keep running', entries, undefined, harness.exitReason)] as const);
      return createAttempt(check, harness, {
        violation: crash,
        unchecked: { note: error.message, reason: error.reason },
        // If the machine pauses, the node can appear silent or slow to start. With a window, `createAttempt` records a
        // long pause as excessive lag, as it does for a timing violation.
        window: harness.deadlines.reply,
      });
    }
    if (!(error instanceof ViolationError)) throw error;
    const { requirement, expected, packet, actual, window } = error;
    return createAttempt(check, harness, {
      violation: [requirement, createEvidence(expected, entries, packet && encode(packet, 'course'), actual)],
      unchecked: {
        note: `the check stopped early because ${requirement} failed`,
        reason: { kind: 'blocked', by: requirement },
      },
      window,
    });
  } finally {
    await harness.close();
  }
}

/** Describes how an attempt ended. */
interface CheckOutcome {
  readonly violation?: readonly [Requirement, CheckEvidence] | undefined;
  readonly unchecked?: CheckAttempt['unchecked'];
  /** Time window of a timing violation, in milliseconds. Omitted if the violation does not depend on timing. */
  readonly window?: number;
}

/** Creates the result of an attempt, including the passive violations in the attempt's transcript. */
function createAttempt(
  { setup, requirements }: Check,
  harness: Harness,
  { violation, unchecked, window = Infinity }: CheckOutcome,
): CheckAttempt {
  const { transcript: entries, passed, failures, hasStarted, lag } = harness;
  const hasUnusualInput = setup?.hasUnusualInput === true;
  const passive = inspectTranscript(harness, hasUnusualInput);
  const found = [...passive.violations, ...(violation === undefined ? [] : [violation])];
  const violations = new Map<Requirement, CheckEvidence>();
  for (const [requirement, evidence] of found) {
    if (requirement in requirements) violations.set(requirement, evidence);
    else if (requirement in PASSIVELY_CHECKED_REQUIREMENTS && !hasUnusualInput)
      violations.set(requirement, { ...evidence, observedDuring: Object.keys(requirements)[0] as Requirement });
  }
  const received = entries.flatMap((entry) => (entry.kind === 'received' ? [entry.bytes] : []));
  const verified = [...passed, ...[...passive.verified].filter((each) => !hasUnusualInput && !(each in requirements))];
  return {
    passed: new Set(verified.filter((requirement) => !violations.has(requirement))),
    violations,
    unchecked,
    excessiveLag: lag > window / 4 ? lag : undefined,
    hasSent: received.length > 0,
    hasPrinted: harness.lines().some(findLineFormat),
    undecodableDatagram: received.some((bytes) => typeof decode(keepCourseFields(bytes), 'course') !== 'string')
      ? undefined
      : received[0],
    failures: hasStarted ? [...failures] : [],
    startFailure: hasStarted ? undefined : failures[0],
  };
}

/** Returns the passive requirements that a transcript verifies, and the evidence for the first violation of each. */
function inspectTranscript(harness: Harness, hasUnusualInput: boolean) {
  const { transcript: entries, address } = harness;
  const violations = new Map<Requirement, CheckEvidence>();
  const verified = new Set<Requirement>();
  const wellFormed = findRequirementsWithValidOutput(harness.lines());
  const hasCapabilities = entries.some(
    (entry) => entry.kind === 'received' && explain(entry.bytes, 'course').capabilities !== 0,
  );
  for (const [i, entry] of entries.entries()) {
    const inspection = inspectEntry(entry, address, hasUnusualInput, hasCapabilities);
    for (const requirement of inspection.verified) verified.add(requirement);
    for (const [requirement, expected] of inspection.violations) {
      if (!violations.has(requirement) && !wellFormed.has(requirement))
        violations.set(
          requirement,
          createEvidence(
            expected,
            entries.slice(Math.max(0, i - 2), i + 1),
            'bytes' in entry ? encodeCanonically(requirement, entry.bytes) : undefined,
          ),
        );
    }
  }
  return { verified, violations };
}

const NOT_INSPECTED: Inspection = { verified: [], violations: [] };

function inspectEntry(
  entry: TranscriptEntry,
  address: string,
  hasUnusualInput: boolean,
  hasCapabilities: boolean,
): Inspection {
  if (entry.kind === 'line') {
    const violated = findLineViolation(entry.text);
    const verified = isTrimmedOutputLine(stripLoggerFormat(entry.text)) ? (['O1'] as const) : [];
    return { verified, violations: violated === undefined ? [] : [violated] };
  }
  if (entry.kind !== 'received') return NOT_INSPECTED;
  const form = hasUnusualInput ? NOT_INSPECTED : inspectDatagram(entry.bytes, hasCapabilities);
  const [verified, violations] = [[...form.verified], [...form.violations]];
  if (entry.source !== address)
    violations.push(['P1', `a datagram from the node's gossip address ${address}, not from ${entry.source}`]);
  const packet = decode(hasCapabilities ? entry.bytes : keepCourseFields(entry.bytes), 'course');
  if (typeof packet === 'string') return { verified, violations };
  if (hasCapabilities && usesProtocolExtension(packet))
    violations.push(['X3', 'no bundles or partial Status packets sent to a peer that announced no capabilities']);
  else verified.push('X3');
  return { verified, violations };
}

/**
 * Returns the correct encoding of a datagram, or undefined if the requirement is not about encoding or the datagram is
 * malformed.
 */
function encodeCanonically(requirement: Requirement, bytes: Uint8Array): Uint8Array | undefined {
  const packet = ENCODING_REQUIREMENTS.has(requirement) ? decode(bytes, 'course') : 'malformed';
  if (typeof packet === 'string') return undefined;
  return encode(isRumor(packet) ? { ...packet, raw: undefined } : packet, 'course');
}

const ENCODING_REQUIREMENTS: ReadonlySet<Requirement> = new Set<Requirement>(['W5', 'W6', 'W14']);

export function markOverloaded(attempt: CheckAttempt): CheckAttempt {
  return {
    ...attempt,
    violations: new Map(),
    startFailure: undefined,
    unchecked: {
      note: `the machine was overloaded: the checker stalled for ${Math.round(attempt.excessiveLag ?? 0)} ms`,
      reason: { kind: 'machine-busy' },
    },
  };
}
