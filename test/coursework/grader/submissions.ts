// Factories for the grading configurations and submission results that the grader tests use.

import type { ConformanceReport } from '../../../src/coursework/conformance/report.js';
import type { Requirement } from '../../../src/coursework/conformance/requirement.js';
import type { RequirementResult, RequirementState } from '../../../src/coursework/conformance/run-conformance.js';
import { type GradingConfig, parseGradingFile } from '../../../src/coursework/grader/grading-file.js';
import type { NetworkRun, SubmissionResult } from '../../../src/coursework/grader/submission-result.js';
import type { Violation } from '../../../src/testbed/checker/result.js';
import type { TrafficRequirement } from '../../../src/testbed/scenario/traffic-requirements.js';

/** YAML for an inline three-node network in a grading file. */
export const NETWORK = 'network: { nodes: 3, topology: ring, workload: { once: 0 }, assert: [inOrder, noneLost] }';

export function grading(text: string, files: Readonly<Record<string, string>> = {}): GradingConfig {
  return parseGradingFile(text, 'grading.yaml', (path) => {
    const content = files[path];
    if (content === undefined) throw new Error('there is no such file');
    return content;
  });
}

export function submission(name: string, overrides: Partial<SubmissionResult> = {}): SubmissionResult {
  return {
    submission: name,
    fingerprint: '',
    steps: [],
    failure: undefined,
    networks: [],
    conformance: undefined,
    seconds: 60,
    ...overrides,
  };
}

/** Returns a network run. By default, both assertions hold and all messages are delivered. */
export function run(
  overrides: Partial<Omit<NetworkRun, 'result'>> & { readonly result?: Partial<NetworkRun['result']> } = {},
): NetworkRun {
  const { result, ...rest } = overrides;
  return {
    seed: 1,
    seconds: 10,
    assertionResults: [assertion('in order', true), assertion('no messages lost', true)],
    deliveredFraction: 1,
    deliveries: 1,
    ...rest,
    result: {
      outcome: 'PASS',
      reasons: [],
      failures: [],
      violations: [],
      checkCounts: {},
      machine: undefined,
      ...result,
    },
  };
}

export function assertion(name: string, passed: boolean): NetworkRun['assertionResults'][number] {
  return { assertion: name, passed, measured: passed ? 'all' : '1 of 2 never' };
}

export function violation(requirement: TrafficRequirement, node = 'n2'): Violation {
  const evidence = [{ at: 400, from: 'n1', to: node, summary: 'rumor { origin "n1", id 1 }', payloadHex: '12' }];
  const printed = [{ at: 399, text: 'before <it>' }];
  return {
    requirement,
    statement: '',
    node,
    at: 500,
    description: 'did not answer',
    count: 1,
    evidence,
    outputLines: printed,
  };
}

/** Returns a conformance report. `states` maps each requirement to its state or to the reason why it was skipped. */
export function conformance(
  states: Readonly<Partial<Record<Requirement, RequirementState | Pick<RequirementResult, 'note' | 'reason'>>>>,
): ConformanceReport {
  const evidence = {
    expected: 'a Status',
    summary: 'status {}',
    actual: '',
    entries: [
      { at: 12, kind: 'sent', peer: '127.0.0.1:4000', hex: '12', summary: 'rumor { text "<b>" }' },
      { at: 13, kind: 'line', text: 'RUMOR origin Ann' },
    ],
  } as const;
  const requirements = Object.entries(states).map(([requirement, state]) => {
    const result = { requirement: requirement as Requirement, description: '', note: '' };
    if (typeof state === 'object') return { ...result, ...state, state: 'skipped' as const };
    return state === 'passed' ? { ...result, state } : { ...result, state: state as RequirementState, evidence };
  });
  return {
    version: '',
    command: [],
    outcome: 'PASS',
    failures: [],
    counts: { passed: 0, failed: 0, warning: 0, skipped: 0 },
    requirements,
  };
}
