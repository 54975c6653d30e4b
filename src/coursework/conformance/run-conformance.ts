// Runs the checks of a node. Each is repeated where it failed, and holds for broken only if that was no chance and not the fault of a busy machine. Then every
// requirement gets its result from all checks together.

import { setTimeout } from 'node:timers/promises';
import { formatCount } from '../../core/format.js';
import { MOST_STARTS } from '../../testbed/external/build/external-programs.js';
import { decode, encode } from '../../wire/codec.js';
import { describeDatagram } from '../../wire/explain-text.js';
import {
  CHECKS,
  DEFAULT_CHECK,
  describeRequirement,
  PASSIVE_REQUIREMENTS,
  REQUIREMENTS,
  UNCHECKED_REQUIREMENTS,
} from './checks/all.js';
import type { Check, Harness, HarnessOptions, TranscriptEntry } from './harness/harness.js';
import { SocketNodes } from './harness/socket-nodes.js';
import { StdioNodes } from './harness/stdio-nodes.js';
import { formOf, formsKept, isExtension, lineViolation, wireViolations } from './passive.js';
import { InconclusiveError, type Requirement, type UnjudgedReason, ViolationError } from './requirement.js';

export interface ConformanceOptions {
  /** The requirements to check; undefined: all. */
  readonly only?: ReadonlySet<Requirement> | undefined;
  /** Checks that run in parallel. */
  readonly jobs: number;
  /** Violations of a requirement before it counts as broken. */
  readonly attempts: number;
  /** Whether a busy machine excuses what comes late; default true. */
  readonly toleratesLag?: boolean;
  /** Whether advice decides like what the course asks for; default false. */
  readonly strict?: boolean;
  readonly onProgress?: (done: number, all: number) => void;
}

/** Runs all checks of the wanted requirements. */
export async function runConformance(
  harnessOptions: HarnessOptions,
  options: ConformanceOptions,
): Promise<ConformanceResult> {
  const isWanted = (requirement: string) => options.only?.has(requirement as Requirement) ?? true;
  const checks = CHECKS.filter(({ requirements }) => Object.keys(requirements).some(isWanted));
  // Passive requirements need the traffic of some check.
  const wanted = checks.length > 0 || !Object.keys(PASSIVE_REQUIREMENTS).some(isWanted) ? checks : [DEFAULT_CHECK];
  const results = await runChecks(wanted, harnessOptions, options);
  const decides = (requirement: Requirement) =>
    options.strict === true || harnessOptions.deadlines.course.requiredIds.has(requirement);
  const startFailure = describeStartFailure(results, harnessOptions.program?.directory);
  const reason = startFailure === undefined ? foreignFormat(results) : 'the node did not start';
  const requirements = REQUIREMENTS.filter(isWanted).map((requirement) =>
    reason === undefined
      ? resultOf(requirement, results, decides(requirement))
      : notJudged(requirement, '', { note: reason }),
  );
  return { failures: startFailure === undefined ? describeFailures(results) : [startFailure], requirements };
}

/** Why a node never started, in any check; undefined if it did. Some know no -rtimer, and start without it. */
function describeStartFailure(results: readonly CheckResult[], directory: string | undefined): string | undefined {
  const failures = results.map(({ startFailure }) => startFailure);
  const [first] = failures;
  if (first === undefined || failures.includes(undefined)) return undefined;
  return directory === undefined
    ? `${first}\n  The node ran in a directory with only the files named in its command. Use --directory . to run it in a copy of the current directory.`
    : first;
}

/** Checks whose failures are described. */
const MOST_DESCRIBED = 2;

function describeFailures(results: readonly CheckResult[]): readonly string[] {
  const failed = results.filter(({ failures }) => failures.length > 0);
  const described = failed.slice(0, MOST_DESCRIBED).flatMap(({ check, failures }) => {
    const [about] = Object.values(check.requirements);
    return failures.map((failure) => `${failure}\n  This happened while checking the requirement: ${about}`);
  });
  return failed.length > MOST_DESCRIBED
    ? [...described, `similar failures occurred in ${formatCount(failed.length - MOST_DESCRIBED, 'more check')}`]
    : described;
}

/** Why a node cannot be judged that sends datagrams, and none of the course's form; undefined for every other one. */
function foreignFormat(results: readonly CheckResult[]): string | undefined {
  const attempts = results.filter(({ hasSent }) => hasSent);
  const [first] = attempts.map(({ foreignDatagram }) => foreignDatagram);
  if (first === undefined || attempts.some(({ foreignDatagram }) => foreignDatagram === undefined)) return undefined;
  return `the node uses a different protocol, possibly from another year of the course: it sent ${describeDatagram(first)} and no packets in the 2018 or 2019 format`;
}

/** Plays stdio nodes in virtual time, one after the other, and on sockets what is seen only there. */
async function runChecks(
  checks: readonly Check[],
  harnessOptions: HarnessOptions,
  options: ConformanceOptions,
): Promise<readonly CheckResult[]> {
  const { program, signal } = harnessOptions;
  const isStdio = program.interface === 'stdio';
  const inVirtualTime = isStdio ? checks.filter(({ needsSockets }) => needsSockets !== true) : [];
  const onSockets = isStdio && !program.client ? [] : checks.filter((check) => !inVirtualTime.includes(check));
  const results: CheckResult[] = [];
  const runAll = async (pending: Check[], jobs: number, nodes: StdioNodes | SocketNodes): Promise<void> => {
    const retries = nodes instanceof StdioNodes ? { ...options, toleratesLag: false } : options;
    const worker = async (): Promise<void> => {
      for (let check = pending.shift(); check !== undefined && !isOver(results, signal); check = pending.shift()) {
        results.push(await runWithRetries(check, attemptsOf(check, nodes), retries));
        options.onProgress?.(results.length, inVirtualTime.length + onSockets.length);
      }
    };
    try {
      await Promise.all(Array.from({ length: jobs }, worker));
    } finally {
      await nodes.close();
    }
  };
  if (inVirtualTime.length > 0) await runAll([...inVirtualTime], 1, new StdioNodes(harnessOptions));
  if (onSockets.length > 0) await runAll([...onSockets], options.jobs, new SocketNodes(harnessOptions));
  return results;
}

/** Checks without a flag of their own in which a node does not start, until it is given up. */
const MOST_UNSTARTED = 2;

/** Whether nothing more is to be checked: somebody stops the run, or the node has started in no check. */
function isOver(results: readonly CheckResult[], signal: AbortSignal | undefined): boolean {
  const plain = results.filter(({ check: { setup } }) => setup?.rtimer === undefined && setup?.simple !== true); // some know no -rtimer
  const isUnstarted = ({ startFailure }: CheckResult) => startFailure !== undefined;
  return signal?.aborted === true || (plain.length >= MOST_UNSTARTED && results.every(isUnstarted));
}

/** `decides`: a violation counts, and is not only advice. */
function resultOf(requirement: Requirement, results: readonly CheckResult[], decides: boolean): RequirementResult {
  const about = describeRequirement(
    requirement,
    CHECKS.filter((check) => results.some((result) => result.check === check)),
  );
  const [evidence] = results.flatMap(({ violations }) => violations.get(requirement) ?? []);
  if (evidence !== undefined && decides)
    return { requirement, state: 'failed', description: about, note: '', evidence };
  if (evidence !== undefined)
    return {
      requirement,
      state: 'warning',
      description: about,
      note: 'not met, but not required by the course; use --strict to treat this as a failure',
      evidence,
    };
  if (results.some((result) => isLost(requirement, result)))
    return notJudged(requirement, about, { note: 'the node or its client failed before the check finished' });
  const checkedBy = results.filter(({ check, kept }) => requirement in check.requirements && kept.has(requirement));
  const note = results.some((result) => result.flaky.has(requirement)) ? 'passed on retry' : '';
  if (checkedBy.length > 0 || isPassivelyKept(requirement, results))
    return { requirement, state: 'passed', description: about, note, evidence: undefined };
  return notJudged(requirement, about, whyUnchecked(requirement, results));
}

type Unchecked = NonNullable<Attempt['unchecked']>;

function notJudged(requirement: Requirement, about: string, unchecked: Unchecked): RequirementResult {
  return { requirement, state: 'skipped', description: about, ...unchecked, evidence: undefined };
}

/** Whether a program failed before a check of the requirement was over: another check may have kept it only as far as it went. */
function isLost(requirement: Requirement, { check, failures, kept }: CheckResult): boolean {
  return failures.length > 0 && requirement in check.requirements && !kept.has(requirement);
}

/** Whether the node sent or printed anything that a passive check could examine. */
function isPassivelyKept(requirement: Requirement, results: readonly CheckResult[]): boolean {
  if (!(requirement in PASSIVE_REQUIREMENTS)) return false;
  return results.some(({ hasPrinted, hasSent }) => (requirement.startsWith('O') ? hasPrinted : hasSent));
}

const ONLY_SOCKETS =
  'this check requires sockets; use --client to specify the client command of a node that supports them';

/** A passive requirement is checked in the traffic of every check, so that each of them can say why there was none. */
function whyUnchecked(requirement: Requirement, results: readonly CheckResult[]): Unchecked {
  const isPassive = requirement in PASSIVE_REQUIREMENTS;
  const checkedBy = results.filter(({ check }) => isPassive || requirement in check.requirements);
  const [first] = checkedBy.flatMap(({ unchecked }) => unchecked ?? []);
  const isPlayable = CHECKS.every((check) => !(requirement in check.requirements && check.needsSockets === true));
  const missing = isPlayable ? 'the node sent no relevant packets and printed no relevant lines' : ONLY_SOCKETS;
  return first ?? { note: UNCHECKED_REQUIREMENTS[requirement] ?? missing };
}

/** The result of one run of a check with one node. */
export interface Attempt {
  readonly kept: ReadonlySet<Requirement>;
  readonly violations: ReadonlyMap<Requirement, CheckEvidence>;
  /** Why the other requirements were not checked; undefined: all were. */
  readonly unchecked: Pick<RequirementResult, 'note' | 'reason'> | undefined;
  /** The lag of the event loop, ms, if it is too long for a violation of timing to count; else undefined. */
  readonly excessiveLag: number | undefined;
  /** Whether the node sent and printed anything that passive checks could examine. */
  readonly hasSent: boolean;
  readonly hasPrinted: boolean;
  /** The first datagram of a node that sent none of the course's form; else undefined. */
  readonly foreignDatagram: Uint8Array | undefined;
  /** Programs that failed: see Harness. */
  readonly failures: readonly string[];
  /** Why the node ended before it was checked, with its last lines; undefined: it started. */
  readonly startFailure?: string | undefined;
}

/** What runs a check once, with a new node of that seed; and again where another program had taken the ports of the node. */
function attemptsOf(check: Check, nodes: StdioNodes | SocketNodes): (seed: number) => Promise<Attempt> {
  return async (seed) => {
    for (let start = 1; ; start++) {
      const harness = await nodes.open(check.setup ?? {}, seed);
      const attempt = await runCheck(check, harness);
      if (start === MOST_STARTS || attempt.failures.length === 0 || !(await harness.wasHindered())) return attempt;
    }
  };
}

async function runCheck(check: Check, harness: Harness): Promise<Attempt> {
  try {
    await harness.start();
    await check.run(harness);
    harness.checkRunning();
    return attemptOf(check, harness, { kept: new Set(Object.keys(check.requirements) as Requirement[]) });
  } catch (error) {
    const entries = harness.transcript;
    if (error instanceof InconclusiveError) {
      const broken = harness.hasStarted && harness.endReason !== undefined ? check.brokenByCrash : undefined;
      const crash =
        broken && ([broken, evidenceOf('the node to keep running', entries, undefined, harness.endReason)] as const);
      return attemptOf(check, harness, { violation: crash, unchecked: { note: error.message, reason: error.reason } });
    }
    if (!(error instanceof ViolationError)) throw error;
    const { requirement, expected, packet, seen, window } = error;
    if (requirement.startsWith('O') && !harness.lines().some(formOf))
      return attemptOf(check, harness, { unchecked: { note: 'the node prints none of the required output lines' } });
    return attemptOf(check, harness, {
      violation: [requirement, evidenceOf(expected, entries, packet && encode(packet, 'course'), seen)],
      unchecked: { note: `the check stopped early because ${requirement} failed` },
      window,
    });
  } finally {
    await harness.close();
  }
}

/** How a check ended. */
interface CheckEnd {
  /** Default: what the check has marked so far. */
  readonly kept?: ReadonlySet<Requirement>;
  readonly violation?: readonly [Requirement, CheckEvidence] | undefined;
  readonly unchecked?: Attempt['unchecked'];
  /** ms in which something should have come, or should not; default: the violation does not depend on time. */
  readonly window?: number;
}

/** The result, with what everything that the node sent and printed shows. */
function attemptOf(
  { setup }: Check,
  harness: Harness,
  { kept = harness.kept, violation, unchecked, window = Infinity }: CheckEnd,
): Attempt {
  const { transcript: entries, failures, hasStarted, lag } = harness;
  const passive = passiveViolations(entries, harness.address, setup?.hasUnusualInput === true);
  const violations = new Map(violation === undefined ? passive : [...passive, violation]);
  const received = entries.flatMap((entry) => (entry.kind === 'received' ? [entry.bytes] : []));
  return {
    kept: new Set([...kept].filter((requirement) => !violations.has(requirement))),
    violations,
    unchecked,
    excessiveLag: lag > window / 4 ? lag : undefined,
    hasSent: received.length > 0,
    hasPrinted: harness.lines().some(formOf),
    foreignDatagram: received.some((bytes) => typeof decode(bytes, 'course') !== 'string') ? undefined : received[0],
    failures: hasStarted ? [...failures] : [],
    startFailure: hasStarted ? undefined : failures[0],
  };
}

/** The first violation of each passive requirement. */
function passiveViolations(
  entries: readonly TranscriptEntry[],
  address: string,
  hasUnusualInput: boolean,
): ReadonlyMap<Requirement, CheckEvidence> {
  const violations = new Map<Requirement, CheckEvidence>();
  const printedWell = formsKept(entries.flatMap((entry) => (entry.kind === 'line' ? entry.text : [])));
  for (const [i, entry] of entries.entries()) {
    for (const [requirement, expected] of violationsIn(entry, address, hasUnusualInput)) {
      if (!violations.has(requirement) && !printedWell.has(requirement))
        violations.set(
          requirement,
          evidenceOf(
            expected,
            entries.slice(Math.max(0, i - 2), i + 1),
            'bytes' in entry ? canonicalForm(requirement, entry.bytes) : undefined,
          ),
        );
    }
  }
  return violations;
}

function violationsIn(
  entry: TranscriptEntry,
  address: string,
  hasUnusualInput: boolean,
): readonly (readonly [Requirement, string])[] {
  const broken = entry.kind === 'line' ? lineViolation(entry.text) : undefined;
  if (entry.kind !== 'received') return broken === undefined ? [] : [broken];
  if (entry.source !== address)
    return [['P1', `a datagram from the node's gossip address ${address}, not from ${entry.source}`]];
  const packet = decode(entry.bytes, 'course');
  const form = hasUnusualInput ? [] : wireViolations(entry.bytes);
  if (typeof packet === 'string' || !isExtension(packet)) return form;
  return [...form, ['X3', 'no bundles or partial Status packets sent to a peer that announced no capabilities']];
}

/** The packet as it must be written; undefined for violations that are not about its form. */
function canonicalForm(requirement: Requirement, bytes: Uint8Array): Uint8Array | undefined {
  const packet = FORM_REQUIREMENTS.has(requirement) ? decode(bytes, 'course') : 'malformed';
  if (typeof packet === 'string') return undefined;
  return encode(packet.kind === 'rumor' ? { ...packet, raw: undefined } : packet, 'course');
}

const FORM_REQUIREMENTS: ReadonlySet<Requirement> = new Set<Requirement>(['W5', 'W6', 'W14']);

/** Limit of attempts per required violation: two requirements that are broken in turn hide one another. */
const MOST_ATTEMPTS = 3;

/**
 * What several attempts of one check show together. A requirement is broken if it was `often` enough and kept in none. `requirements`: those of the
 * check; a passive one is kept in every later attempt that does not break it.
 */
export function sumUp(all: readonly Attempt[], requirements: readonly Requirement[], often: number) {
  const evidenceOf = (requirement: Requirement) => all.flatMap(({ violations }) => violations.get(requirement) ?? []);
  const wasKept = (requirement: Requirement): boolean => {
    if (requirements.includes(requirement)) return all.some(({ kept }) => kept.has(requirement));
    const breaks = ({ violations }: Attempt) => violations.has(requirement);
    return !all.slice(all.findIndex(breaks)).every(breaks);
  };
  const broken = [...new Set(all.flatMap(({ violations }) => [...violations.keys()]))];
  const neverKept = broken.filter((requirement) => !wasKept(requirement));
  const violations = neverKept.filter((requirement) => evidenceOf(requirement).length >= often);
  return {
    kept: new Set([...all.flatMap(({ kept }) => [...kept]), ...broken.filter(wasKept)]),
    violations: new Map(
      violations.map((requirement) => [requirement, evidenceOf(requirement).at(-1) as CheckEvidence]),
    ),
    flaky: new Set(broken.filter(wasKept)),
    /** Whether more attempts would change nothing. */
    isSettled: neverKept.length === 0 || violations.length > 0 || all.length >= MOST_ATTEMPTS * often,
  };
}

/** The result of all attempts of a check: the last one, with the kept and broken requirements of all. */
export interface CheckResult extends Attempt {
  readonly check: Check;
  /** Requirements that were broken in one attempt and kept in another. */
  readonly flaky: ReadonlySet<Requirement>;
}

/** Attempts that are discarded because of a busy machine before a check is given up. */
const MOST_DISCARDED = 5;
/** Ms between a discarded attempt and the next one. */
const PAUSE = 500;

/**
 * Repeats a check until a requirement has been broken in `attempts` attempts and kept in none, or nothing else can be broken. An attempt
 * does not count if the machine was too busy for what it found. A node that did not start is started once more. A program that failed is
 * not tried again: a crash is one, however busy the machine.
 */
export async function runWithRetries(
  check: Check,
  runAttempt: (seed: number) => Promise<Attempt>,
  { attempts, toleratesLag = true }: Pick<ConformanceOptions, 'attempts' | 'toleratesLag'>,
): Promise<CheckResult> {
  const all: Attempt[] = [];
  for (let discarded = 0, unstarted = 0, seed = 1; ; seed++) {
    const attempt = await runAttempt(seed);
    if (toleratesLag && !attempt.hasSent && attempt.violations.size === 0 && unstarted++ === 0) continue;
    const hasFailed = attempt.failures.length > 0;
    const isDiscarded = toleratesLag && attempt.excessiveLag !== undefined && !hasFailed;
    if (!isDiscarded) all.push(attempt);
    const { kept, violations, flaky, isSettled } = sumUp(
      all,
      Object.keys(check.requirements) as Requirement[],
      attempts,
    );
    if (isDiscarded && ++discarded >= MOST_DISCARDED) return { ...tooBusy(attempt), check, flaky };
    if (isDiscarded) await setTimeout(PAUSE);
    else if (hasFailed) return { ...attempt, kept, check, flaky };
    else if (isSettled) return { ...attempt, kept, violations, check, flaky };
  }
}

function tooBusy(attempt: Attempt): Attempt {
  return {
    ...attempt,
    violations: new Map(),
    unchecked: {
      note: `the machine was overloaded: the checker stalled for ${Math.round(attempt.excessiveLag ?? 0)} ms`,
      reason: { kind: 'machine-busy' },
    },
  };
}

/** warning: the node does otherwise than a requirement says that nothing in the course asks for. */
export type RequirementState = 'passed' | 'failed' | 'warning' | 'skipped';

export interface RequirementResult {
  readonly requirement: Requirement;
  readonly state: RequirementState;
  /** The observable part of the requirement, in words; '' if no check covers it. */
  readonly description: string;
  /** Why it was not checked, or another remark. */
  readonly note: string;
  /** Where the node hides it or the machine was too busy; else undefined. */
  readonly reason?: UnjudgedReason | undefined;
  readonly evidence?: CheckEvidence | undefined;
}

/** The results of all checks of a node. */
export interface ConformanceResult {
  /** The node or its client, where they failed, with their last lines; each reason once. */
  readonly failures: readonly string[];
  /** In the order of docs/protocol.md. */
  readonly requirements: readonly RequirementResult[];
}

/** A datagram for people. */
interface DescribedDatagram {
  readonly hex: string;
  readonly summary: string;
}

/** The evidence of a violation. It has the expected datagram, if any, as a course node writes it. */
export interface CheckEvidence extends Partial<DescribedDatagram> {
  readonly expected: string;
  /** What the node did, in words, where datagrams and lines do not show it. */
  readonly actual: string;
  /** The transcript up to the violation, oldest first. */
  readonly entries: readonly EvidenceEntry[];
}

/** A datagram has `peer`, `hex` and `words`, a line or a command `text`. */
export interface EvidenceEntry extends Pick<TranscriptEntry, 'at' | 'kind'>, Partial<DescribedDatagram> {
  readonly peer?: string;
  readonly text?: string;
}

/** `bytes`: the expected datagram. */
function evidenceOf(
  expected: string,
  entries: readonly TranscriptEntry[],
  bytes: Uint8Array | undefined,
  seen = '',
): CheckEvidence {
  const described = entries.map((entry) => {
    const at = Math.round(entry.at);
    return 'bytes' in entry ? { at, kind: entry.kind, peer: entry.peer, ...describe(entry.bytes) } : { ...entry, at };
  });
  return { expected, ...(bytes && describe(bytes)), actual: seen, entries: described };
}

function describe(datagram: Uint8Array): DescribedDatagram {
  return { hex: Buffer.from(datagram).toString('hex'), summary: describeDatagram(datagram) };
}
