// Runs the conformance checks against a node and derives a result for each requirement.
//
// Gossip is randomized and timing-dependent, so a single failed attempt proves little. A failed check is retried with a
// new node and seed, and a requirement fails only if it is violated repeatedly and never passes. Attempts whose timing
// was distorted by an overloaded machine are discarded. The exception is a crash of the node or its client, which is
// reported without retries.
//
// A check can report only its own requirements and the passive ones, so that the input for one requirement cannot make
// another fail. Each attempt has its own process, ports and directory, so checks do not affect each other.
//
// Invariant: a requirement passes only with evidence. Every check that covers the requirement and can run must have
// verified it. Otherwise, the requirement is skipped with a `SkipReason`.

import { setTimeout } from 'node:timers/promises';
import { isRumor } from '../../core/protocol/packet.js';
import { stripLoggerFormat } from '../../node/logging/line-reader.js';
import { MAX_START_ATTEMPTS } from '../../testbed/builds/external-programs.js';
import { getFailureKey, summarizeFailure } from '../../testbed/supervisor/process-handle.js';
import { decode, encode } from '../../wire/codec.js';
import { keepCourseFields } from '../../wire/course-fields.js';
import { explain } from '../../wire/explain.js';
import { describeDatagram } from '../../wire/explain-text.js';
import {
  CONFORMANCE_CHECKS,
  describeRequirement,
  FALLBACK_CONFORMANCE_CHECK,
  PASSIVELY_CHECKED_REQUIREMENTS,
  PREREQUISITES,
  REQUIREMENTS,
  UNCHECKED_REQUIREMENTS,
} from './checks/all.js';
import type { Check, Harness, HarnessOptions, TranscriptEntry } from './harness/harness.js';
import { SocketHarnessFactory } from './harness/socket-harness.js';
import { StdioHarnessFactory } from './harness/stdio-harness.js';
import {
  findLineFormat,
  findLineViolation,
  findRequirementsWithValidOutput,
  type Inspection,
  inspectDatagram,
  isTrimmedOutputLine,
  usesProtocolExtension,
} from './passive.js';
import { InconclusiveError, isUnavailable, type Requirement, type SkipReason, ViolationError } from './requirement.js';

export interface ConformanceOptions {
  /** Requirements to check. Defaults to all requirements. */
  readonly only?: ReadonlySet<Requirement> | undefined;
  /** Maximum number of checks to run in parallel on sockets. */
  readonly jobs: number;
  /** Number of attempts in which a requirement must be violated before it is reported as failed. */
  readonly attempts: number;
  /** Whether to discard timing violations that occur while the machine is overloaded. Defaults to true. */
  readonly toleratesLag?: boolean;
  /**
   * Whether to report violations as failures even if the EPFL course does not mandate the requirement. Defaults to
   * false, which reports them as warnings.
   */
  readonly strict?: boolean;
  readonly onProgress?: (done: number, all: number) => void;
}

/**
 * Runs the checks that cover the selected requirements.
 *
 * @returns The result of each selected requirement, and any failures of the node or its client.
 */
export async function runConformance(
  harnessOptions: HarnessOptions,
  options: ConformanceOptions,
): Promise<ConformanceResult> {
  const selected = REQUIREMENTS.filter((requirement) => options.only?.has(requirement) ?? true);
  const needed = selected.flatMap((requirement) => [requirement, PREREQUISITES[requirement] ?? []].flat());
  const checks = CONFORMANCE_CHECKS.filter(({ requirements }) => needed.some((each) => each in requirements));
  const results: CheckResult[] = [];
  await runChecks(checks, results, harnessOptions, options);
  const lacksTraffic = selected.some((each) => each in PASSIVELY_CHECKED_REQUIREMENTS && !wasInspected(each, results));
  if (lacksTraffic && !checks.includes(FALLBACK_CONFORMANCE_CHECK))
    await runChecks([FALLBACK_CONFORMANCE_CHECK], results, harnessOptions, options);

  const { requiredIds } = harnessOptions.deadlines.course;
  const isStrict = options.strict === true;
  const run: ConformanceRun = {
    results,
    canRun: (check) => canRun(check, harnessOptions),
    isMandatory: (requirement) => isStrict || requiredIds.has(requirement),
  };
  const startFailure = describeStartFailure(results, harnessOptions.program?.directory);
  const note = startFailure === undefined ? describeUnknownProtocol(results) : summarizeFailure(startFailure);
  const requirements = selected.map((requirement) =>
    note === undefined
      ? computeRequirementResult(requirement, run)
      : createSkippedResult(requirement, '', {
          note,
          reason: { kind: startFailure === undefined ? 'silent' : 'crashed' },
        }),
  );
  const failures = startFailure === undefined ? describeFailures(results) : [startFailure];
  return { failures, requirements, requiredIds, isStrict };
}

/**
 * Returns the startup error if the node failed to start in every check, and undefined otherwise. Failing in only some
 * checks is not enough, because the node may simply not support a flag such as -rtimer.
 */
function describeStartFailure(results: readonly CheckResult[], directory: string | undefined): string | undefined {
  const failures = results.map(({ startFailure }) => startFailure);
  const [first] = failures;
  if (first === undefined || failures.includes(undefined)) return undefined;
  return directory === undefined
    ? `${first}\n  The node ran in a directory with only the files named in its command. Use --directory . to run it in a copy of the current directory.`
    : first;
}

/** Describes each distinct failure of the node or its client once, with the first check in which it occurred. */
function describeFailures(results: readonly CheckResult[]): readonly string[] {
  const all = results.flatMap(({ check: { requirements }, failures }) =>
    failures.map((failure) => `${failure}\nThis happened while checking ${Object.keys(requirements).join(', ')}.`),
  );
  const keys = all.map(getFailureKey);
  return all.filter((_, at) => keys.indexOf(keys[at] as string) === at);
}

/**
 * Returns an explanation if the node sent datagrams but none of them could be decoded as a 2018 or 2019 packet.
 * Otherwise, returns undefined.
 */
function describeUnknownProtocol(results: readonly CheckResult[]): string | undefined {
  const attempts = results.filter(({ hasSent }) => hasSent);
  const [first] = attempts.map(({ undecodableDatagram }) => undecodableDatagram);
  if (first === undefined || attempts.some(({ undecodableDatagram }) => undecodableDatagram === undefined))
    return undefined;
  return `the node uses a different protocol, possibly from another year of the course: it sent ${describeDatagram(first)} and no packets in the 2018 or 2019 format`;
}

/** Returns whether a check can run. For a stdio node, a check that needs sockets runs only if there is a client. */
function canRun({ needsSockets }: Check, { program }: HarnessOptions): boolean {
  return needsSockets !== true || program.interface !== 'stdio' || Boolean(program.client);
}

/**
 * Runs the checks and appends their results to `results`. For a stdio node, the checks that need no sockets run
 * sequentially in virtual time. All other checks run on sockets in parallel.
 */
async function runChecks(
  checks: readonly Check[],
  results: CheckResult[],
  harnessOptions: HarnessOptions,
  options: ConformanceOptions,
): Promise<void> {
  const { program, signal } = harnessOptions;
  const inVirtualTime = program.interface === 'stdio' ? checks.filter(({ needsSockets }) => needsSockets !== true) : [];
  const onSockets = checks.filter((check) => canRun(check, harnessOptions) && !inVirtualTime.includes(check));
  const total = results.length + inVirtualTime.length + onSockets.length;
  const runAll = async (
    pending: Check[],
    jobs: number,
    factory: StdioHarnessFactory | SocketHarnessFactory,
  ): Promise<void> => {
    const retries = factory instanceof StdioHarnessFactory ? { ...options, toleratesLag: false } : options;
    const worker = async (): Promise<void> => {
      for (let check = pending.shift(); check !== undefined && !shouldStop(results, signal); check = pending.shift()) {
        results.push(await runWithRetries(check, createAttemptRunner(check, factory), retries));
        options.onProgress?.(results.length, total);
      }
    };
    try {
      await Promise.all(Array.from({ length: jobs }, worker));
    } finally {
      await factory.close();
    }
  };
  if (inVirtualTime.length > 0) await runAll([...inVirtualTime], 1, new StdioHarnessFactory(harnessOptions));
  if (onSockets.length > 0) await runAll([...onSockets], options.jobs, new SocketHarnessFactory(harnessOptions));
}

/**
 * Number of startup failures after which the run is abandoned. Checks that pass special flags to the node do not count.
 */
const MAX_START_FAILURES = 2;

/**
 * Returns whether to skip the remaining checks, because the run was aborted or the node repeatedly failed to start and
 * has never started.
 */
function shouldStop(results: readonly CheckResult[], signal: AbortSignal | undefined): boolean {
  // Ignore checks that pass -rtimer or -simple, because some nodes do not support these flags.
  const plain = results.filter(({ check: { setup } }) => setup?.rtimer === undefined && setup?.simple !== true);
  const isUnstarted = ({ startFailure }: CheckResult) => startFailure !== undefined;
  return signal?.aborted === true || (plain.length >= MAX_START_FAILURES && results.every(isUnstarted));
}

/** The results of the checks that ran, and the settings that are needed to interpret them. */
interface ConformanceRun {
  readonly results: readonly CheckResult[];
  canRun(check: Check): boolean;
  /** Returns whether a violation of the requirement is a failure rather than a warning. */
  isMandatory(requirement: Requirement): boolean;
}

/** Combines the results of all checks into the result of one requirement. */
function computeRequirementResult(requirement: Requirement, run: ConformanceRun): RequirementResult {
  const { results } = run;
  const noCheck = UNCHECKED_REQUIREMENTS[requirement];
  if (noCheck !== undefined)
    return createSkippedResult(requirement, '', { note: noCheck, reason: { kind: 'no-check' } });
  const checks = CONFORMANCE_CHECKS.filter(({ requirements }) => requirement in requirements);
  const description = describeRequirement(
    requirement,
    checks.filter((check) => results.some((result) => result.check === check)),
  );
  const [evidence] = results.flatMap(({ violations }) => violations.get(requirement) ?? []);
  if (evidence !== undefined && run.isMandatory(requirement))
    return { requirement, state: 'failed', description, note: '', evidence };
  if (evidence !== undefined)
    return {
      requirement,
      state: 'warning',
      description,
      note: 'the node does not meet this requirement, but the course does not require it; use --strict to treat this as a failure',
      evidence,
    };

  // Each check may cover a different part of the requirement, so one check cannot make up for another.
  const passedChecks = checks.filter((check) => findGap(requirement, check, run) === undefined);
  const isPassive = requirement in PASSIVELY_CHECKED_REQUIREMENTS;
  const gaps = checks.flatMap((check) => findGap(requirement, check, run) ?? []);
  if (isPassive && !wasInspected(requirement, results)) gaps.push(explainMissingTraffic(results));
  if (gaps.every(({ reason }) => isUnavailable(reason)) && passedChecks.length > 0)
    gaps.push(...findPrerequisiteGap(requirement, run));
  const [gap] = gaps.toSorted((one, other) => getSeverity(other.reason, run) - getSeverity(one.reason, run));
  if (gap === undefined) {
    const note = results.some((result) => result.flaky.has(requirement)) ? 'passed on retry' : '';
    return { requirement, state: 'passed', description, note };
  }
  if (isUnavailable(gap.reason) && passedChecks.length > 0)
    return {
      requirement,
      state: 'passed',
      description: describeRequirement(requirement, passedChecks),
      note: `another part of the requirement was not tested: ${gap.note}`,
    };
  const relevant = results.filter(({ check }) => isPassive || checks.includes(check));
  const isSilent = mayBeCausedBySilence(gap.reason) && wasSilent(requirement, relevant);
  return createSkippedResult(requirement, description, isSilent ? { ...gap, reason: { kind: 'silent' } } : gap);
}

/** The reason why a check did not verify a requirement, with an explanation for the user. */
interface Gap {
  readonly note: string;
  readonly reason: SkipReason;
}

function createSkippedResult(requirement: Requirement, description: string, gap: Gap): RequirementResult {
  return { requirement, state: 'skipped', description, ...gap };
}

const NO_SOCKETS: Gap = {
  note: 'this check requires sockets; if the node supports sockets, specify its client command with --client',
  reason: { kind: 'no-sockets' },
};

function createUnobservedGap(note: string): Gap {
  return { note, reason: { kind: 'unobserved' } };
}

const NO_TRAFFIC = createUnobservedGap('the node sent no relevant packets and printed no relevant lines');

/** Returns the reason why a check did not verify one of its requirements, or undefined if it did. */
function findGap(requirement: Requirement, check: Check, run: ConformanceRun): Gap | undefined {
  const result = run.results.find((each) => each.check === check);
  if (result === undefined) return run.canRun(check) ? createUnobservedGap('the run was interrupted') : NO_SOCKETS;
  if (result.passed.has(requirement)) return undefined;
  if (result.failures[0] !== undefined)
    return { note: summarizeFailure(result.failures[0]), reason: { kind: 'crashed' } };
  const { unchecked } = result;
  const isUnconfirmed = unchecked?.reason.kind === 'blocked' && unchecked.reason.by === requirement;
  return unchecked === undefined || isUnconfirmed
    ? createUnobservedGap('the attempts had different results')
    : unchecked;
}

/** Returns a gap if the requirement has a prerequisite that did not pass. */
function findPrerequisiteGap(requirement: Requirement, run: ConformanceRun): readonly Gap[] {
  const by = PREREQUISITES[requirement];
  if (by === undefined) return [];
  const { state, note, reason } = computeRequirementResult(by, run);
  if (state === 'passed') return [];
  const dependency = `a violation is visible only if the node meets ${by}`;
  // If the node crashed or was silent in the prerequisite's check, that result already costs points. Report this
  // requirement only as blocked, so that the same fault does not cost points twice.
  return reason?.kind === 'machine-busy'
    ? [{ note, reason }]
    : [
        {
          note: `${dependency}, which ${state === 'skipped' ? 'was not tested' : 'failed'}`,
          reason: { kind: 'blocked', by },
        },
      ];
}

/** Returns whether the passive checks have verified a requirement or found a violation of it. */
function wasInspected(requirement: Requirement, results: readonly CheckResult[]): boolean {
  return results.some(
    ({ check, passed, violations }) =>
      violations.has(requirement) || (!(requirement in check.requirements) && passed.has(requirement)),
  );
}

/** Explains why no datagram or line verified a passive requirement, although the fallback check has run. */
function explainMissingTraffic(results: readonly CheckResult[]): Gap {
  const unchecked = results.find(({ check }) => check === FALLBACK_CONFORMANCE_CHECK)?.unchecked;
  return unchecked ?? NO_TRAFFIC;
}

/** Ranks the gaps of a requirement. The most severe gap is reported, so that an excusable gap cannot mask another. */
function getSeverity(reason: SkipReason, run: ConformanceRun): number {
  if (isUnavailable(reason)) return 0;
  if (reason.kind === 'blocked' && !run.isMandatory(reason.by)) return 1;
  return 2 + ['unobserved', 'blocked', 'machine-busy', 'silent', 'crashed'].indexOf(reason.kind);
}

/** Returns whether a check ended because it did not see some behavior, rather than for an external reason. */
function mayBeCausedBySilence(reason: SkipReason | undefined): boolean {
  return reason?.kind === 'unobserved' || reason?.kind === 'blocked';
}

/**
 * Returns whether checks ran, and the node printed no known line (for an output requirement) or sent no datagram in
 * any of them.
 */
function wasSilent(requirement: Requirement, results: readonly CheckResult[]): boolean {
  const isOutput = requirement.startsWith('O');
  return results.length > 0 && !results.some(({ hasPrinted, hasSent }) => (isOutput ? hasPrinted : hasSent));
}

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
function createAttemptRunner(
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

/**
 * Maximum number of attempts per check, as a multiple of the number of violations that make a requirement fail. Extra
 * attempts are needed because a check stops at its first violation, so one violation can mask another.
 */
const MAX_ATTEMPTS_FACTOR = 3;

/**
 * Combines the attempts of one check. A requirement fails if at least `minViolations` attempts violated it and no
 * attempt passed it.
 *
 * @param requirements The check's own requirements. Any other (passive) requirement passes if an attempt after the
 *   first violation verifies it.
 */
export function combineAttempts(
  all: readonly CheckAttempt[],
  requirements: readonly Requirement[],
  minViolations: number,
) {
  const getEvidence = (requirement: Requirement) => all.flatMap(({ violations }) => violations.get(requirement) ?? []);
  const hasPassed = (requirement: Requirement): boolean => {
    const from = requirements.includes(requirement)
      ? 0
      : all.findIndex(({ violations }) => violations.has(requirement));
    return all.slice(from).some(({ passed }) => passed.has(requirement));
  };
  const violated = [...new Set(all.flatMap(({ violations }) => [...violations.keys()]))];
  const neverPassed = violated.filter((requirement) => !hasPassed(requirement));
  const violations = neverPassed.filter((requirement) => getEvidence(requirement).length >= minViolations);
  return {
    passed: new Set(all.flatMap(({ passed }) => [...passed]).filter((each) => !neverPassed.includes(each))),
    violations: new Map(
      violations.map((requirement) => [requirement, getEvidence(requirement).at(-1) as CheckEvidence]),
    ),
    flaky: new Set(violated.filter(hasPassed)),
    /** Whether the attempts are conclusive or the attempt limit has been reached. */
    isSettled: neverPassed.length === 0 || violations.length > 0 || all.length >= MAX_ATTEMPTS_FACTOR * minViolations,
  };
}

/**
 * The final result of a check: its last attempt, with the passed and violated requirements combined across all
 * attempts.
 */
export interface CheckResult extends CheckAttempt {
  readonly check: Check;
  /** Requirements that were violated in one attempt and passed in another. */
  readonly flaky: ReadonlySet<Requirement>;
}

/** Number of attempts that can be discarded because of an overloaded machine before the check is abandoned. */
const MAX_DISCARDED_ATTEMPTS = 5;
/** Delay before retrying a discarded attempt, in milliseconds. */
const RETRY_DELAY_MS = 500;

/**
 * Repeats a check until every violated requirement has passed on a retry, a requirement has been violated in `attempts`
 * attempts without ever passing, or the attempt limit is reached. If the first attempt is inconclusive and `attempts`
 * allows it, the check is repeated once, because a single lost datagram must not leave a correct node undecided.
 *
 * If `toleratesLag` is true, an attempt is discarded if the machine was too overloaded for a timing violation to be
 * reliable, and the first attempt in which the node sent nothing is repeated. A failure of the node or its client is
 * never retried, because a crash is a bug regardless of the load.
 */
export async function runWithRetries(
  check: Check,
  runAttempt: (seed: number) => Promise<CheckAttempt>,
  { attempts, toleratesLag = true }: Pick<ConformanceOptions, 'attempts' | 'toleratesLag'>,
): Promise<CheckResult> {
  const all: CheckAttempt[] = [];
  for (let discarded = 0, unstarted = 0, seed = 1; ; seed++) {
    const attempt = await runAttempt(seed);
    if (toleratesLag && !attempt.hasSent && attempt.violations.size === 0 && unstarted++ === 0) continue;
    const hasFailed = attempt.failures.length > 0;
    const isDiscarded = toleratesLag && attempt.excessiveLag !== undefined && !hasFailed;
    if (!isDiscarded) all.push(attempt);
    const { passed, violations, flaky, isSettled } = combineAttempts(
      all,
      Object.keys(check.requirements) as Requirement[],
      attempts,
    );
    if (isDiscarded && ++discarded >= MAX_DISCARDED_ATTEMPTS) return { ...markOverloaded(attempt), check, flaky };
    if (isDiscarded) await setTimeout(RETRY_DELAY_MS);
    else if (hasFailed) return { ...attempt, passed, check, flaky };
    else if (isSettled && !(all.length === 1 && attempts > 1 && isInconclusive(attempt)))
      return { ...attempt, passed, violations, check, flaky };
  }
}

/** Returns whether a responsive node neither completed the check nor violated a requirement. */
function isInconclusive({ hasSent, violations, unchecked }: CheckAttempt): boolean {
  const reason = unchecked?.reason;
  return hasSent && violations.size === 0 && (mayBeCausedBySilence(reason) || reason?.kind === 'silent');
}

function markOverloaded(attempt: CheckAttempt): CheckAttempt {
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

/**
 * Outcome of a requirement. `warning` means that the node violates a requirement that the EPFL course does not mandate.
 */
export type RequirementState = 'passed' | 'failed' | 'warning' | 'skipped';

export interface RequirementResult {
  readonly requirement: Requirement;
  readonly state: RequirementState;
  /** Description of the tested behavior, or an empty string if no check covers the requirement. */
  readonly description: string;
  /** Reason why the requirement was skipped, or a remark such as "passed on retry". May be empty. */
  readonly note: string;
  /** Machine-readable reason for skipping the requirement. Set if and only if the state is `skipped`. */
  readonly reason?: SkipReason | undefined;
  readonly evidence?: CheckEvidence | undefined;
}

/** The results of all conformance checks for one node. */
export interface ConformanceResult {
  /** Error messages for failures of the node or its client, including their last output lines. */
  readonly failures: readonly string[];
  /** Results of the selected requirements, in the order of docs/reference/protocol.md. */
  readonly requirements: readonly RequirementResult[];
  /** Requirements that are mandatory in the selected course year. Defaults to those of 2018. */
  readonly requiredIds?: ReadonlySet<string>;
  /** Whether all requirements count as mandatory. Defaults to false. */
  readonly isStrict?: boolean;
}

/** A datagram in hexadecimal and as a human-readable summary. */
interface DescribedDatagram {
  readonly hex: string;
  readonly summary: string;
}

/** Evidence of a violation. If a specific packet was expected, `hex` and `summary` describe that packet. */
export interface CheckEvidence extends Partial<DescribedDatagram> {
  readonly expected: string;
  /** Description of the node's actual behavior, or an empty string if the transcript is sufficient. */
  readonly actual: string;
  /** Transcript entries that lead up to the violation, oldest first. */
  readonly entries: readonly EvidenceEntry[];
  /** For a passive requirement, a requirement whose check must run to reproduce the violation. */
  readonly observedDuring?: Requirement;
}

/**
 * A transcript entry in a report. A datagram has `peer`, `hex` and `summary`. An output line or client command has
 * `text`.
 */
export interface EvidenceEntry extends Pick<TranscriptEntry, 'at' | 'kind'>, Partial<DescribedDatagram> {
  readonly peer?: string;
  readonly text?: string;
}

/** Number of the latest transcript entries of each kind that evidence includes. A node can print millions of lines. */
const MAX_EVIDENCE_ENTRIES = 500;
const MAX_EVIDENCE_LINE_CHARS = 2_000;

/**
 * Creates the evidence for a violation from a transcript.
 *
 * @param bytes The expected datagram, if there is one.
 */
function createEvidence(
  expected: string,
  entries: readonly TranscriptEntry[],
  bytes: Uint8Array | undefined,
  actual = '',
): CheckEvidence {
  const counts = { sent: 0, received: 0, line: 0, client: 0 };
  const latest = entries.toReversed().filter(({ kind }) => ++counts[kind] <= MAX_EVIDENCE_ENTRIES);
  const described = latest.toReversed().map((entry) => {
    const at = Math.round(entry.at);
    if ('bytes' in entry) return { at, kind: entry.kind, peer: entry.peer, ...describe(entry.bytes) };
    return { ...entry, at, text: entry.text.slice(0, MAX_EVIDENCE_LINE_CHARS) };
  });
  return { expected, ...(bytes && describe(bytes)), actual, entries: described };
}

function describe(datagram: Uint8Array): DescribedDatagram {
  return { hex: Buffer.from(datagram).toString('hex'), summary: describeDatagram(datagram) };
}
