// Gossip is randomized and timing-dependent, so a single failed attempt proves little. A failed check is retried with a
// new node and seed, and a requirement fails only if it is violated repeatedly and never passes. Attempts whose timing
// was distorted by an overloaded machine are discarded. The exception is a crash of the node or its client, which is
// reported without retries.
//
// A check that ends without a result is repeated once. The checks also avoid false alarms in these ways:
//
// - A node has five seconds to send its first response, which allows for runtimes that start slowly.
// - Checks of random behavior (G3, G7, G12, P1 and P6) take enough samples that a correct node fails at most one
//   attempt in 3,000, and three attempts with a probability below 10^-10. The check of the coin (G12) observes 100 to
//   300 flips. It detects a coin that shows heads a quarter or three quarters of the time, but can miss a smaller bias.
// - A node may include the sender when it picks a random peer or divides a search budget, and may flip the coin only if
//   it is in sync with the peer.
// - Messages contain up to 900 bytes of text, because some course nodes cannot read datagrams larger than 1,024 bytes.

import { setTimeout } from 'node:timers/promises';
import { type CheckAttempt, markOverloaded } from './attempt.js';
import { type CheckEvidence } from './evidence.js';
import { mayBeCausedBySilence } from './gap.js';
import type { Check } from './harness/harness.js';
import { type Requirement } from './requirement.js';

export interface RetryOptions {
  /** Number of attempts in which a requirement must be violated before it is reported as failed. */
  readonly attempts: number;
  /** Whether to discard timing violations that occur while the machine is overloaded. Defaults to true. */
  readonly toleratesLag?: boolean;
}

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
  { attempts, toleratesLag = true }: RetryOptions,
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
