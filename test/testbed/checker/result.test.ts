// Tests how the outcome of a run is determined and how violations are described.

import { expect, test } from 'vitest';
import { status } from '../../../src/core/protocol/packet.js';
import { computeResult, describeViolation, listEvidence, type Violation } from '../../../src/testbed/checker/result.js';
import { type DetectedViolation, Violations } from '../../../src/testbed/checker/traffic/checker-state.js';
import { TRAFFIC_REQUIREMENTS } from '../../../src/testbed/scenario/traffic-requirements.js';
import { encode } from '../../../src/wire/codec.js';
import { SPECIFIED_REQUIREMENTS } from '../../support/specification.js';
import { OVERLOADED_MACHINE } from '../../support/submission-result.js';

const PASSED = { assertion: 'no messages lost', passed: true, measured: '100%' };
const FAILED = { assertion: 'no messages lost', passed: false, measured: '90%' };
const DETECTED: DetectedViolation = {
  requirement: 'G5',
  node: 1,
  at: 1_500,
  description: 'sent no acknowledgments',
  evidence: [{ at: 1_400, from: 0, to: 1, bytes: encode(status([]), 'course') }],
  count: 2,
};

const PRINTED = [
  { at: 1_300, text: 'PEERS 127.0.0.1:5000' },
  { at: 1_450, text: 'RUMOR origin n0' },
];
const VIOLATION = describeViolation(DETECTED, (node) => `n${node}`, PRINTED);

function makeObservations(violations: readonly Violation[], overloaded: readonly string[]) {
  const machine = { ...OVERLOADED_MACHINE, overloadReasons: overloaded };
  return { violations, checked: [['G5', 3]] as const, machine, overloads: [] };
}

test('a failed check gives the outcome FAIL, or INVALID if the machine was overloaded and the overload could have caused the failure', () => {
  expect(computeResult([PASSED], makeObservations([], [])).outcome).toBe('PASS');
  expect(computeResult([PASSED], makeObservations([], ['the process stalled'])).outcome).toBe('PASS');
  expect(computeResult([FAILED], makeObservations([], [])).outcome).toBe('FAIL');
  expect(computeResult([PASSED], makeObservations([VIOLATION], [])).outcome).toBe('FAIL');
  expect(computeResult([PASSED], makeObservations([VIOLATION], ['the process stalled'])).outcome).toBe('INVALID');
  expect(computeResult([FAILED], undefined).outcome).toBe('FAIL');
  const twice = { ...FAILED, isCertain: true };
  expect(computeResult([PASSED, twice], makeObservations([], ['the process stalled'])).outcome).toBe('FAIL');
  expect(computeResult([FAILED, twice], makeObservations([VIOLATION], ['the process stalled'])).outcome).toBe('FAIL');
});

test('a stall excuses a failure only in proportion to the time that was missed', () => {
  const stalled = { ...makeObservations([], ['the process stalled']), stalledMs: 400 };
  const resultOf = (...assertions: number[]) =>
    computeResult(
      assertions.map(() => FAILED),
      stalled,
      {},
      { assertions },
    );
  expect([resultOf(300).outcome, resultOf(60_000).outcome]).toEqual(['INVALID', 'FAIL']);
  expect([resultOf(60_000).hasExcusedFailures, resultOf(60_000, 300).hasExcusedFailures]).toEqual([undefined, true]);
  const timeoutOf = (failures: number) => computeResult([], stalled, { failures: ['timed out'] }, { failures }).outcome;
  expect([timeoutOf(1_000), timeoutOf(10_000)]).toEqual(['INVALID', 'FAIL']);
});

test('overload does not excuse malformed datagrams, but still excuses the other failures of the run', () => {
  const malformed: Violation = { ...VIOLATION, requirement: 'W5' };
  const stalled = (...violations: Violation[]) => makeObservations(violations, ['the process stalled']);
  expect(computeResult([PASSED], stalled(malformed)).outcome).toBe('FAIL');
  expect(computeResult([FAILED], stalled(malformed)).outcome).toBe('INVALID');
  expect(computeResult([PASSED], stalled(malformed, VIOLATION)).outcome).toBe('INVALID');
});

test('an inconclusive assertion makes the outcome INVALID unless another assertion fails', () => {
  const unknown = { ...FAILED, isInconclusive: true };
  expect(
    [[unknown], [PASSED, unknown], [FAILED, unknown]].map(
      (results) => computeResult(results, makeObservations([], [])).outcome,
    ),
  ).toEqual(['INVALID', 'INVALID', 'FAIL']);
});

test('a run result lists the requirement, node, time and supporting datagrams of each protocol violation', () => {
  const { reasons, violations, checkCounts } = computeResult([FAILED], makeObservations([VIOLATION], []));
  expect(reasons).toEqual(['G5: n1 sent no acknowledgments (1.500 s)', 'no messages lost: 90%']);
  expect(violations[0]?.evidence).toEqual([
    { at: 1_400, from: 'n0', to: 'n1', summary: 'status {}', payloadHex: '1a00' },
  ]);
  expect(checkCounts).toEqual({ G5: 3 });
});

test('a failure reported by the caller affects the outcome like a failed assertion', () => {
  expect(computeResult([PASSED], makeObservations([], []), { failures: ['n1 is missing a message'] })).toMatchObject({
    outcome: 'FAIL',
    reasons: ['n1 is missing a message'],
  });
  const overloaded = computeResult([PASSED], makeObservations([], ['the process stalled']), {
    failures: ['n1 is missing a message'],
  });
  expect(overloaded).toMatchObject({
    outcome: 'INVALID',
    reasons: ['n1 is missing a message', 'the machine was overloaded: the process stalled'],
  });
});

test('a program crash results in FAIL even on an overloaded machine and is listed as the first reason', () => {
  const result = computeResult([FAILED], makeObservations([VIOLATION], ['the process stalled']), {
    failures: ['n1 is missing a message'],
    crashes: ['n2 exited: panic'],
  });
  expect(result.outcome).toBe('FAIL');
  expect(result.reasons.slice(0, 2)).toEqual(['n2 exited: panic', 'n1 is missing a message']);
});

test('listEvidence merges datagrams and output lines in chronological order', () => {
  const [one] = computeResult([], makeObservations([VIOLATION], [])).violations as [Violation];
  expect(listEvidence(one).map(({ at, actor, content }) => `${at} ${actor}: ${content}`)).toEqual([
    '1300 n1 printed: PEERS 127.0.0.1:5000',
    '1400 n0 -> n1: status {}',
    '1450 n1 printed: RUMOR origin n0',
  ]);
  expect(listEvidence(one, 0).map(({ at }) => at)).toEqual([1_300, 1_450]);
});

test('every requirement that the traffic checker uses is defined in the specification', () => {
  expect(SPECIFIED_REQUIREMENTS).toEqual(expect.arrayContaining(Object.keys(TRAFFIC_REQUIREMENTS)));
});

test('a protocol violation keeps only the last eight datagrams as evidence', () => {
  const violations = new Violations();
  const evidence = Array.from({ length: 20 }, (_, at) => ({ at, from: 0, to: 1, bytes: new Uint8Array() }));
  violations.add('G5', 1, 20, 'sent no acknowledgments', evidence);
  expect(violations.all[0]?.evidence).toEqual(evidence.slice(-8));
});
