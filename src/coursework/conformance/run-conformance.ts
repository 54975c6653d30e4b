// Runs the conformance checks against a node (attempt.ts, retries.ts), and derives a result for each requirement.
//
// Invariant: a requirement passes only with evidence. Every check that covers the requirement and can run must have
// verified it. Otherwise, the requirement is skipped with a `SkipReason`.

import { getFailureKey, summarizeFailure } from '../../testbed/supervisor/process-handle.js';
import { describeDatagram } from '../../wire/explain-text.js';
import { createAttemptRunner } from './attempt.js';
import {
  CONFORMANCE_CHECKS,
  describeRequirement,
  FALLBACK_CONFORMANCE_CHECK,
  PASSIVELY_CHECKED_REQUIREMENTS,
  PREREQUISITES,
  REQUIREMENTS,
  UNCHECKED_REQUIREMENTS,
} from './checks/all.js';
import { type CheckEvidence } from './evidence.js';
import { createUnobservedGap, type Gap, mayBeCausedBySilence, NO_TRAFFIC } from './gap.js';
import type { Check, HarnessOptions } from './harness/harness.js';
import { SocketHarnessFactory } from './harness/socket-harness.js';
import { StdioHarnessFactory } from './harness/stdio-harness.js';
import { isUnavailable, type Requirement, type SkipReason } from './requirement.js';
import type { RetryOptions } from './retries.js';
import { type CheckResult, runWithRetries } from './retries.js';

export interface ConformanceOptions extends RetryOptions {
  /** Requirements to check. Defaults to all requirements. */
  readonly only?: ReadonlySet<Requirement> | undefined;
  /** Maximum number of checks to run in parallel on sockets. */
  readonly jobs: number;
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

function createSkippedResult(requirement: Requirement, description: string, gap: Gap): RequirementResult {
  return { requirement, state: 'skipped', description, ...gap };
}

const NO_SOCKETS: Gap = {
  note: 'this check requires sockets; if the node supports sockets, specify its client command with --client',
  reason: { kind: 'no-sockets' },
};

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

/**
 * Returns whether checks ran, and the node printed no known line (for an output requirement) or sent no datagram in
 * any of them.
 */
function wasSilent(requirement: Requirement, results: readonly CheckResult[]): boolean {
  const isOutput = requirement.startsWith('O');
  return results.length > 0 && !results.some(({ hasPrinted, hasSent }) => (isOutput ? hasPrinted : hasSent));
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
