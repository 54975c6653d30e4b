import { Outcome, type RunResult as RunResultMessage } from '../../../src/gen/peerster/v1alpha/network.js';

const OUTCOMES = {
  [Outcome.OUTCOME_PASS]: { outcome: 'PASS', exitCode: 0 },
  [Outcome.OUTCOME_FAIL]: { outcome: 'FAIL', exitCode: 1 },
  [Outcome.OUTCOME_INVALID]: { outcome: 'INVALID', exitCode: 3 },
} as const;

/**
 * The outcome of a run, as returned by `grade` and `Network.result`. docs/concepts/outcomes.md defines the outcomes.
 */
export class RunResult {
  /** The verdict. `INVALID` means that a check failed on an overloaded machine, or that evidence is missing. */
  readonly outcome: 'PASS' | 'FAIL' | 'INVALID';
  /** Exit code for a grader: 0 for `PASS`, 1 for `FAIL`, 3 for `INVALID`. */
  readonly exitCode: 0 | 1 | 3;
  /** Reasons why the outcome is not `PASS`, one line each. */
  readonly reasons: readonly string[];

  constructor(
    /** The server's full result, including the evidence for each violation. */
    readonly result: RunResultMessage,
  ) {
    const { outcome, exitCode } = OUTCOMES[result.outcome as keyof typeof OUTCOMES];
    this.outcome = outcome;
    this.exitCode = exitCode;
    this.reasons = result.reasons;
  }

  /** Returns the outcome followed by the reasons, one per line. */
  toString(): string {
    return [this.outcome, ...this.reasons].join('\n');
  }
}
