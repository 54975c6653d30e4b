import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { status } from '../../../src/core/protocol/packet.js';
import { describeViolation, evidenceItems, resultOf, type Violation } from '../../../src/testbed/checker/result.js';
import { type DetectedViolation, Violations } from '../../../src/testbed/checker/traffic/checker-state.js';
import { TRAFFIC_REQUIREMENTS } from '../../../src/testbed/scenario/traffic-requirements.js';
import { encode } from '../../../src/wire/codec.js';
import { UNFIT } from '../../support/submission-result.js';

const KEPT = { assertion: 'no messages lost', passed: true, measured: '100%' };
const BROKEN = { assertion: 'no messages lost', passed: false, measured: '90%' };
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
const FINDING = describeViolation(DETECTED, (node) => `n${node}`, PRINTED);

function seen(violations: readonly Violation[], unfit: readonly string[]) {
  const machine = { ...UNFIT, overloadReasons: unfit };
  return { violations, checked: [['G5', 3]] as const, machine, overloads: [] };
}

test('a failed check gives FAIL on a healthy machine and INVALID on an overloaded one, unless the failure is certain', () => {
  expect(resultOf([KEPT], seen([], [])).outcome).toBe('PASS');
  expect(resultOf([KEPT], seen([], ['the process stalled'])).outcome).toBe('PASS');
  expect(resultOf([BROKEN], seen([], [])).outcome).toBe('FAIL');
  expect(resultOf([KEPT], seen([FINDING], [])).outcome).toBe('FAIL');
  expect(resultOf([KEPT], seen([FINDING], ['the process stalled'])).outcome).toBe('INVALID');
  expect(resultOf([BROKEN], undefined).outcome).toBe('FAIL');
  const twice = { ...BROKEN, isCertain: true };
  expect(resultOf([KEPT, twice], seen([], ['the process stalled'])).outcome).toBe('FAIL');
  expect(resultOf([BROKEN, twice], seen([FINDING], ['the process stalled'])).outcome).toBe('FAIL');
});

test('an inconclusive assertion gives INVALID unless another assertion fails', () => {
  const unknown = { ...BROKEN, isInconclusive: true };
  expect(
    [[unknown], [KEPT, unknown], [BROKEN, unknown]].map((results) => resultOf(results, seen([], [])).outcome),
  ).toEqual(['INVALID', 'INVALID', 'FAIL']);
});

test('a result describes each violation with its requirement, node, time and evidence datagrams', () => {
  const { reasons, violations, checkCounts } = resultOf([BROKEN], seen([FINDING], []));
  expect(reasons).toEqual(['G5: n1 sent no acknowledgments (1.500 s)', 'no messages lost: 90%']);
  expect(violations[0]?.evidence).toEqual([
    { at: 1_400, from: 'n0', to: 'n1', summary: 'status {}', payloadHex: '1a00' },
  ]);
  expect(checkCounts).toEqual({ G5: 3 });
});

test('a failure reported by the caller affects the outcome like a failed assertion', () => {
  expect(resultOf([KEPT], seen([], []), ['n1 is missing a message'])).toMatchObject({
    outcome: 'FAIL',
    reasons: ['n1 is missing a message'],
  });
  const unfit = resultOf([KEPT], seen([], ['the process stalled']), ['n1 is missing a message']);
  expect(unfit).toMatchObject({
    outcome: 'INVALID',
    reasons: ['n1 is missing a message', 'the machine was overloaded: the process stalled'],
  });
});

test('a program crash gives FAIL even on an overloaded machine and is listed as the first reason', () => {
  const result = resultOf(
    [BROKEN],
    seen([FINDING], ['the process stalled']),
    ['n1 is missing a message'],
    ['n2 exited: panic'],
  );
  expect(result.outcome).toBe('FAIL');
  expect(result.reasons.slice(0, 2)).toEqual(['n2 exited: panic', 'n1 is missing a message']);
});

test('listEvidence merges datagrams and output lines in chronological order', () => {
  const [one] = resultOf([], seen([FINDING], [])).violations as [Violation];
  expect(evidenceItems(one).map(({ at, who, says }) => `${at} ${who}: ${says}`)).toEqual([
    '1300 n1 printed: PEERS 127.0.0.1:5000',
    '1400 n0 -> n1: status {}',
    '1450 n1 printed: RUMOR origin n0',
  ]);
  expect(evidenceItems(one, 0).map(({ at }) => at)).toEqual([1_300, 1_450]);
});

test('every requirement that the traffic checker uses is defined in docs/protocol.md', () => {
  const text = readFileSync(new URL('../../../docs/protocol.md', import.meta.url), 'utf8');
  expect(Object.keys(TRAFFIC_REQUIREMENTS).filter((name) => !text.includes(`- **${name}.**`))).toEqual([]);
});

test('a violation retains only the last eight evidence datagrams', () => {
  const violations = new Violations();
  const evidence = Array.from({ length: 20 }, (_, at) => ({ at, from: 0, to: 1, bytes: new Uint8Array() }));
  violations.add('G5', 1, 20, 'sent no acknowledgments', evidence);
  expect(violations.all[0]?.evidence).toEqual(evidence.slice(-8));
});
