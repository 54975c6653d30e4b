// Tests how gradeClass converts the results of network runs and conformance checks into points.

import { describe, expect, test } from 'vitest';
import {
  type Grade,
  getFirstFailureTitle,
  gradeClass,
  type NetworkRun,
  type SubmissionResult,
  summarizeFailedRequirements,
} from '../../../src/coursework/grader/grade-class.js';
import { shouldRetry } from '../../../src/coursework/grader/grading-queue.js';
import { renderStudentPage } from '../../../src/coursework/grader/pages.js';
import { OVERLOADED_MACHINE } from '../../support/submission-result.js';
import { assertion, conformance, grading, NETWORK, run, submission, violation } from './submissions.js';

const RING = `networks: { name: ring, points: 10, ${NETWORK} }\nrounding: 0.01\n`;

function gradeOf(text: string, result: Partial<SubmissionResult>): Grade {
  return gradeClass(grading(text), [submission('ann', result)]).grades[0] as Grade;
}

const withRuns = (...runs: readonly NetworkRun[]) => ({ networks: [{ name: 'ring', runs }] });
const LOST = [assertion('in order', true), assertion('no messages lost', false)];

describe('network scoring', () => {
  test('gradeClass awards full points if all assertions hold in every run', () => {
    expect(gradeOf(RING, withRuns(run(), run({ seed: 2 })))).toMatchObject({
      total: 10,
      failures: [],
      reviewNotes: [],
    });
  });

  test('gradeClass weights all runs equally and scores each run by the fractions of messages delivered and assertions passed', () => {
    const lost = run({ seed: 2, assertionResults: LOST, deliveredFraction: 0.8, deliveries: 8 });
    const { total, failures } = gradeOf(RING, withRuns(run(), lost));
    expect(total).toBe(5 + 5 * 0.8);
    expect(failures).toMatchObject([
      { title: 'network ring: assertion "no messages lost" failed with seed 2: 1 of 2 never', cost: 1 },
    ]);
    const mixed = { ...lost, assertionResults: [assertion('in order', false), assertion('no messages lost', false)] };
    expect(gradeOf(RING, withRuns(run(), mixed)).total).toBe(5 + 5 * 0.5 * 0.8);
  });

  test('gradeClass awards no points if the nodes deliver nothing, even though the inOrder assertion holds', () => {
    const nothing = run({ assertionResults: LOST, deliveredFraction: 0.1, deliveries: 0 });
    expect(gradeOf(RING, withRuns(nothing)).total).toBe(0);
  });

  test("gradeClass deducts points for a crash and reports the crash with the program's last output", () => {
    const ended = run({
      result: {
        outcome: 'FAIL',
        failures: ['n1 exited: exit status 2; last output:\n  panic', 'n2 also exited'],
      },
    });
    const { total, failures } = gradeOf(RING, withRuns(ended));
    expect(total).toBe(6.67);
    expect(failures).toMatchObject([
      {
        title: 'n1 exited: exit status 2',
        details: ['in network ring with seed 1', '  panic', 'n2 also exited'],
      },
    ]);
  });

  test('gradeClass excludes runs on an overloaded machine from the score and flags them for review', () => {
    const invalid = run({
      assertionResults: LOST,
      result: { outcome: 'INVALID', machine: OVERLOADED_MACHINE, violations: [violation('G5')] },
    });
    expect(gradeOf(RING, withRuns(invalid, run()))).toMatchObject({
      total: 10,
      failures: [],
      reviewNotes: ['ignored 1 of 2 runs of network ring because the machine was overloaded'],
    });
    expect(gradeOf(RING, withRuns(invalid))).toMatchObject({
      total: 10,
      reviewNotes: ['network ring counts as passed because the machine was too overloaded for a reliable result'],
    });
  });

  test('gradeClass counts an inconclusive assertion as passed and flags it for review', () => {
    const unknown = { ...assertion('few hops', false), isInconclusive: true };
    const reviewNotes = ['assertion "few hops" was inconclusive in network ring and counts as passed'];
    const alone = withRuns(
      run({ assertionResults: [assertion('in order', true), unknown], result: { outcome: 'INVALID' } }),
    );
    expect(gradeOf(RING, alone)).toMatchObject({ total: 10, failures: [], reviewNotes });
    expect(shouldRetry(submission('ann', alone))).toBe(false);
    const lost = run({
      assertionResults: [unknown, assertion('no messages lost', false)],
      deliveredFraction: 0.8,
      result: { outcome: 'FAIL' },
    });
    expect(gradeOf(RING, withRuns(lost))).toMatchObject({
      total: 8,
      failures: [{ cost: 2, details: [] }],
      reviewNotes,
    });
  });

  test('gradeClass awards no points for a run whose nodes fail to start', () => {
    const { total, failures } = gradeOf(RING, {
      networks: [{ name: 'ring', reasons: ['n1 did not open its port'], runs: [] }],
    });
    expect([total, failures.map(({ title }) => title)]).toEqual([0, ['n1 did not open its port']]);
    expect(
      gradeOf(RING, { networks: [{ name: 'ring', reasons: ['n1 did not open its port'], runs: [run()] }] }).total,
    ).toBe(5);
  });
});

describe('requirement scoring', () => {
  const BOTH = `${RING}conformance: { points: 20, only: [G5, G1] }\n`;

  test("gradeClass deducts a requirement's points only once if several runs violate it", () => {
    const broken = run({ result: { outcome: 'FAIL', violations: [violation('G5'), violation('G5', 'n3')] } });
    const { total, failures } = gradeOf(BOTH, {
      ...withRuns(broken, { ...broken, seed: 2 }),
      conformance: conformance({ G1: 'passed', G5: 'failed' }),
    });
    expect(total).toBe(20);
    expect(failures).toMatchObject([
      { title: expect.stringMatching(/^G5 failed: A node must acknowledge every rumor/), cost: 10 },
    ]);
    expect(failures[0]?.details).toHaveLength(4);
  });

  test('gradeClass deducts the points assigned to a requirement even if the course treats it as optional', () => {
    const text = 'conformance: 0\nrequirements: { F15: 4, G5: 6 }';
    expect(gradeOf(text, { conformance: conformance({ F15: 'warning', G5: 'passed' }) }).total).toBe(6);
  });

  test("gradeClass splits a section's points evenly among its requirements", () => {
    const { parts } = gradeOf('conformance: 0\nrequirements: { A: 9 }', {
      conformance: conformance({ A1: 'passed', A2: 'passed', A3: 'failed' }),
    });
    expect(parts).toMatchObject([
      { name: 'requirements', earned: 6, points: 9, explanation: '2 of 3 requirements passed; failed: A3' },
    ]);
  });

  test('gradeClass awards no points for an untested requirement unless the machine was overloaded', () => {
    const notes = {
      G1: { note: 'the check stopped early because G5 failed' },
      G5: { note: 'busy', reason: { kind: 'machine-busy' } },
    } as const;
    const { total, reviewNotes, parts } = gradeOf('conformance: { points: 20, only: [G5, G1] }', {
      conformance: conformance(notes),
    });
    expect([total, parts[0]?.explanation]).toEqual([10, '1 of 2 requirements passed; not tested: G1']);
    expect(reviewNotes).toEqual(['G5 could not be tested and counts as passed: busy']);
  });

  test('gradeClass reports a single failure for all requirements that were skipped for the same reason', () => {
    const silent = { note: 'the node prints none of the required output lines' };
    const { failures } = gradeOf('conformance: { points: 20, only: [G5, O6, O8, O9] }', {
      conformance: conformance({ G5: 'passed', O6: silent, O8: silent, O9: silent }),
    });
    expect(failures).toMatchObject([
      { title: 'the node prints none of the required output lines; not tested: O6 O8 O9', cost: 15 },
    ]);
  });

  test('gradeClass gives partial credit for requirements that cannot be tested because a prerequisite failed', () => {
    const blocked = { note: '', reason: { kind: 'blocked-by', requirement: 'G5' } } as const;
    const text = 'rounding: 0.01\nconformance: { points: 60, only: [G5, G1, G2, W1, M1, F1] }';
    const mostlyRight = conformance({
      G5: 'failed',
      G1: 'passed',
      G2: 'passed',
      W1: 'passed',
      M1: blocked,
      F1: blocked,
    });
    // Three requirements pass, and each of the two blocked requirements earns (3 - 1) / 4 of its points.
    expect(gradeOf(text, { conformance: mostlyRight })).toMatchObject({
      total: 40,
      parts: [{ explanation: '3 of 6 requirements passed; failed: G5; blocked by another failure: M1 F1' }],
    });
    const mostlyWrong = conformance({
      G5: 'failed',
      G1: 'failed',
      G2: 'failed',
      W1: 'passed',
      M1: blocked,
      F1: blocked,
    });
    expect(gradeOf(text, { conformance: mostlyWrong }).total).toBe(10);
  });

  test("gradeClass redistributes the points of requirements that the submission's client command cannot test", () => {
    const untriggerable = {
      note: 'the client command has no {dest} placeholder',
      reason: { kind: 'no-placeholder' },
    } as const;
    const gradedBy = (text: string, state: 'passed' | 'failed') =>
      gradeOf(text, { conformance: conformance({ G5: state, G1: 'passed', M1: untriggerable, M2: untriggerable }) });
    const text = 'conformance: { points: 20, only: [G5, G1, M1, M2] }';
    expect(gradedBy(text, 'passed')).toMatchObject({
      total: 20,
      reviewNotes: [],
      parts: [{ explanation: '2 of 2 requirements passed' }],
    });
    expect(gradedBy(text, 'failed').total).toBe(10);
    expect(gradedBy('conformance: { points: 20, only: M1 }', 'failed').total).toBe(20);
  });

  test("gradeClass awards the same points regardless of the client's error message", () => {
    const earned = ['cannot send', 'cannot send (X9)', 'the machine was too busy'].map(
      (note) =>
        gradeOf('conformance: { points: 100, only: [C2, C4] }', {
          conformance: conformance({ C2: 'passed', C4: { note } }),
        }).total,
    );
    expect(earned).toEqual([50, 50, 50]);
  });

  test("gradeClass lists failures in the order of the student guide's chapters, each with a command that reproduces it", () => {
    const { failures } = gradeOf('profile: 2018\nconformance: { points: 10, only: [G5, Q1, S2] }', {
      conformance: conformance({ G5: 'failed', Q1: 'failed', S2: 'failed' }),
    });
    expect(failures.map(({ title }) => title.slice(0, 2))).toEqual(['S2', 'G5', 'Q1']);
    expect(failures[1]?.command).toBe('peerster conform --only G5 --profile 2018 --directory .');
  });
});

test('gradeClass deducts nothing for a failed requirement that is worth zero points, and lists that failure last', () => {
  const observed = { conformance: conformance({ G5: 'failed', G12: 'failed', F1: 'failed' }) };
  const { parts, failures } = gradeOf(
    'conformance: { points: 20, only: [G5, G12, F1] }\nrequirements: { G12: 0 }',
    observed,
  );
  expect(parts).toMatchObject([{ name: 'conform', explanation: '0 of 2 requirements passed; failed: G5 F1' }]);
  expect(failures.map(({ title, cost }) => [title.slice(0, 3).trim(), cost])).toEqual([
    ['G5', 10],
    ['F1', 10],
    ['G12', 0],
  ]);
  const only = 'conformance: { points: 20, only: [G5, G12] }\nrequirements: { G12: 0 }';
  const waived = gradeOf(only, { conformance: conformance({ G5: 'passed', G12: 'failed' }) });
  expect(getFirstFailureTitle(waived)).toBe('');
  expect(renderStudentPage(grading('conformance: 20'), waived)).toMatch(
    /No points were deducted for the problems below.*no points deducted/s,
  );
});

test('gradeClass awards zero points to a submission that fails to build and reports the build error', () => {
  const failure = 'go build -o Peerster .: exit status 1; last output:\n  main.go:3: undefined: x';
  expect(gradeOf(`${RING}conformance: 10`, { failure })).toMatchObject({
    total: 0,
    reviewNotes: [],
    failures: [{ title: 'go build -o Peerster .: exit status 1', details: ['  main.go:3: undefined: x'] }],
    parts: [{ earned: 0 }, { earned: 0, points: expect.closeTo(10) }],
  });
  expect(gradeOf('profile: 2021', { failure }).failures[0]?.command).toBe(
    'peerster network run steady.yaml --seed 1 --directory .',
  );
});

test.each([
  ['rounds a total of 4.5 up to 5 if rounding is 1', 'rounding: 1', 5],
  ['keeps a total of 4.5 if rounding is 0.25', 'rounding: 0.25', 4.5],
  ['caps the total at maxPoints', 'rounding: 1\nmaxPoints: 4', 4],
])('gradeClass %s', (_, options, total) => {
  const text = `networks: { name: ring, points: 9, ${NETWORK} }\n${options}`;
  expect(gradeOf(text, withRuns(run({ assertionResults: LOST, deliveredFraction: 0.5, deliveries: 1 }))).total).toBe(
    total,
  );
});

test('gradeClass waives a requirement that most tested submissions fail, unless the grading file requires it', () => {
  const classWithFailures = (count: number) =>
    Array.from({ length: 6 }, (_, at) =>
      submission(`s${at}`, { conformance: conformance({ G5: at < count ? 'failed' : 'passed' }) }),
    );
  const statsOf = (results: readonly SubmissionResult[]) =>
    summarizeFailedRequirements(gradeClass(grading('conformance: 10'), results));
  expect(statsOf([...classWithFailures(4), submission('none', { failure: 'no program' })])).toMatchObject([
    { requirement: 'G5', failedCount: 4, testedCount: 6, isWaived: true },
  ]);
  expect(statsOf(classWithFailures(3))).toMatchObject([{ failedCount: 3, isWaived: false }]);
  const totalsBy = (text: string, results: readonly SubmissionResult[]) =>
    gradeClass(grading(text), results).grades.map(({ total }) => total);
  const only = 'conformance: { points: 10, only: G5 }\n';
  expect(totalsBy(only, classWithFailures(4))).toEqual([10, 10, 10, 10, 10, 10]);
  expect(totalsBy(`${only}required: G5`, classWithFailures(4))).toEqual([0, 0, 0, 0, 10, 10]);
});
