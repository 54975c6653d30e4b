import type { NetworkRun, SubmissionResult } from '../../src/coursework/grader/submission-result.js';
import type { MachineReport } from '../../src/testbed/checker/machine/machine-monitor.js';
import type { Outcome } from '../../src/testbed/checker/result.js';

/** Returns the result of a submission that has no failure and no test results, with `changes` applied. */
export function submissionResult(submission: string, changes: Partial<SubmissionResult> = {}): SubmissionResult {
  const observed = { failure: undefined, networks: [], conformance: undefined };
  return { submission, fingerprint: 'f', steps: [], ...observed, seconds: 1, ...changes };
}

/** Report of a machine that was too overloaded for a reliable result. */
export const OVERLOADED_MACHINE: MachineReport = {
  cores: 2,
  timerLag: { max: 900 },
  slowdown: { p90: 1 },
  cpuPressure: undefined,
  cpuSteal: undefined,
  cpuStarvation: 0,
  busyProcesses: [],
  drops: { proxy: 0, nodes: {} },
  unreadNodes: [],
  overloadReasons: ['the testbed process stalled for 900 ms'],
};

export const IDLE_MACHINE: MachineReport = { ...OVERLOADED_MACHINE, timerLag: { max: 0 }, overloadReasons: [] };

/** Returns a network run with the given outcome and no assertions. */
export function gradedRun(outcome: Outcome): NetworkRun {
  const result = {
    outcome,
    reasons: [],
    failures: [],
    violations: [],
    checkCounts: {},
    machine: outcome === 'INVALID' ? OVERLOADED_MACHINE : undefined,
  };
  return { seed: 1, seconds: 1, assertionResults: [], result, deliveredFraction: 1, deliveries: 1 };
}
