// Tests how conformance attempts are combined, and the passive checks of datagrams and output lines.

import { describe, expect, test, vi } from 'vitest';
import { type CheckAttempt } from '../../../src/coursework/conformance/attempt.js';
import { findLineViolation, inspectDatagram } from '../../../src/coursework/conformance/passive.js';
import type { Requirement } from '../../../src/coursework/conformance/requirement.js';
import { combineAttempts, runWithRetries } from '../../../src/coursework/conformance/retries.js';
import { fromHex } from '../../wire/support/hex.js';
import { encodeVectors } from '../../wire/support/vectors.js';

const EVIDENCE = { expected: 'x', bytes: undefined, actual: '', entries: [] };

/** Returns an attempt in which the given requirements passed or were violated. */
function attempt(passed: readonly Requirement[], violated: readonly Requirement[]): CheckAttempt {
  const evidence = new Map(violated.map((requirement) => [requirement, EVIDENCE]));
  return {
    passed: new Set(passed),
    violations: evidence,
    unchecked: undefined,
    excessiveLag: undefined,
    hasSent: true,
    hasPrinted: true,
    undecodableDatagram: undefined,
    failures: [],
  };
}

const combine = (...attempts: readonly CheckAttempt[]) => combineAttempts(attempts, ['F3', 'F15'], 3);

describe('combineAttempts', () => {
  test('combineAttempts needs only one attempt if no requirement is violated', () => {
    const combined = combine(attempt(['F3', 'F15'], []));
    expect(combined.isSettled).toBe(true);
    expect([...combined.passed]).toEqual(['F3', 'F15']);
    expect(combined.violations.size).toBe(0);
  });

  test('combineAttempts marks a requirement as failed only after enough attempts have violated it', () => {
    expect(combine(attempt([], ['F3']), attempt([], ['F3'])).isSettled).toBe(false);
    const combined = combine(attempt([], ['F3']), attempt([], ['F3']), attempt([], ['F3']));
    expect([...combined.violations.keys()]).toEqual(['F3']);
  });

  test('combineAttempts reports a violated requirement as flaky rather than failed if any attempt passes it', () => {
    const combined = combine(attempt([], ['F3']), attempt(['F3', 'F15'], []), attempt([], ['F3']), attempt([], ['F3']));
    expect(combined.violations.size).toBe(0);
    expect([...combined.flaky]).toEqual(['F3']);
  });

  test('combineAttempts does not count a requirement as passed if another violation ended the attempt early', () => {
    const attempts = [attempt([], ['F3']), attempt([], ['F15']), attempt([], ['F15'])];
    expect(combine(...attempts).isSettled).toBe(false);
    expect([...combine(...attempts, attempt([], ['F15'])).violations.keys()]).toEqual(['F15']);
  });

  test('combineAttempts marks a requirement that is checked only by observing traffic as passed only if a later attempt verifies it', () => {
    const violated = attempt(['F3', 'F15'], ['W5']);
    expect(combine(violated, attempt(['F3', 'F15'], [])).isSettled).toBe(false);
    const combined = combine(violated, attempt(['F3', 'F15', 'W5'], []));
    expect(combined.isSettled).toBe(true);
    expect([...combined.flaky]).toEqual(['W5']);
  });

  test('combineAttempts stops at the attempt limit if every attempt violates a different requirement', () => {
    const attempts = Array.from({ length: 9 }, (_, i) => attempt([], [`Q${i + 1}` as Requirement]));
    const combined = combineAttempts(
      attempts,
      attempts.map((_, i) => `Q${i + 1}` as Requirement),
      3,
    );
    expect(combined.isSettled).toBe(true);
    expect(combined.violations.size).toBe(0);
  });
});

test('runWithRetries reports a program crash without retrying, even on an overloaded machine', async () => {
  const check = { requirements: { F3: 'x' } as Record<Requirement, string>, run: async () => {} };
  const failed: CheckAttempt = { ...attempt([], ['F3']), excessiveLag: 900, failures: ['exit status 2'] };
  const { failures, violations } = await runWithRetries(check, async () => failed, { attempts: 3, toleratesLag: true });
  expect(failures).toEqual(failed.failures);
  expect([...violations.keys()]).toEqual(['F3']);
});

test.each([
  [3, 2, true],
  [1, 1, false],
])(
  'runWithRetries repeats an inconclusive attempt once if --attempts is above 1 (%i)',
  async (attempts, runs, isPassed) => {
    const check = { requirements: { F3: 'x' } as Record<Requirement, string>, run: async () => {} };
    const inconclusive: CheckAttempt = { ...attempt([], []), unchecked: { note: '', reason: { kind: 'unobserved' } } };
    const recovers = await runWithRetries(check, async (seed) => (seed === 1 ? inconclusive : attempt(['F3'], [])), {
      attempts,
    });
    expect(recovers.passed.has('F3')).toBe(isPassed);
    const runAttempt = vi.fn<() => Promise<typeof inconclusive>>(async () => inconclusive);
    await runWithRetries(check, runAttempt, { attempts });
    expect(runAttempt).toHaveBeenCalledTimes(runs);
  },
);

test('runWithRetries repeats an attempt in which a responsive node did not start a search or download', async () => {
  const check = { requirements: { Q4: 'x' } as Record<Requirement, string>, run: async () => {} };
  const silent: CheckAttempt = { ...attempt([], []), unchecked: { note: '', reason: { kind: 'silent' } } };
  const result = await runWithRetries(check, async (seed) => (seed === 1 ? silent : attempt(['Q4'], [])), {
    attempts: 3,
  });
  expect(result.passed.has('Q4')).toBe(true);
});

describe('inspectDatagram', () => {
  const findWireViolations = (bytes: Uint8Array, hasCapabilities?: boolean) =>
    inspectDatagram(bytes, hasCapabilities).violations;

  test.each([
    ['a correct rumor', '12080a014110011a0178', 'W17 W1 W4 W2 W5 W6 W14'],
    ['an empty Status', '1a00', 'W17 W1 W4 W2'],
    ['a malformed datagram', '120c0a0141', 'W17'],
    ['a packet with two messages', '12080a014110011a01781a00', 'W17 W1 W4'],
    ['a rumor without its text', '12050a01411001', 'W17 W1 W4 W2 W5'],
  ])('inspectDatagram verifies only the requirements that %s reveals', (_what, bytes, verified) => {
    expect(inspectDatagram(fromHex(bytes)).verified.join(' ')).toBe(verified);
  });

  const packets = encodeVectors.filter(({ name }) => !/\.(empty|two)$/.test(name) || name.includes('status'));

  test.each(packets.map((vector) => [vector.name, vector.hex]))(
    "inspectDatagram accepts the Go codec's encoding of %s",
    (_name, bytes) => {
      expect(findWireViolations(fromHex(bytes))).toEqual([]);
    },
  );

  test.each([
    ['W1', 'a field has the wrong length', '120c0a0141'],
    ['W2', 'a packet contains two messages', '12080a014110011a01781a00'],
    ['W2', 'a packet contains no message', ''],
    ['W4', 'a packet uses field 9', '12080a014110011a01784a00'],
    ['W5', 'the ID is encoded before the origin', '120810010a01411a0178'],
    ['W6', 'the text field is omitted', '12050a01411001'],
    ['W14', 'the ID uses an overlong varint', '12090a01411081001a0178'],
  ])('inspectDatagram reports a violation of requirement %s if %s', (requirement, _what, bytes) => {
    expect(findWireViolations(fromHex(bytes)).map(([violated]) => violated)).toEqual([requirement]);
  });

  test.each([
    ['a packet type in field 16', '82010a0a065465737465642014'],
    ['a number in field 13 after a rumor', '12080a014110011a01786805'],
    ['a number in field 22 of a rumor', '120b0a014110011a0178b00105'],
  ])('inspectDatagram accepts %s only from a node without capabilities', (_what, bytes) => {
    expect(findWireViolations(fromHex(bytes))).toEqual([]);
    expect(findWireViolations(fromHex(bytes), true)).not.toEqual([]);
  });

  test('inspectDatagram reports a packet that exceeds the maximum datagram size (W17)', () => {
    expect(findWireViolations(new Uint8Array(65_508)).map(([violated]) => violated)).toEqual(['W17']);
  });
});

describe('findLineViolation', () => {
  test.each([
    'RUMOR origin A from 127.0.0.1:5000 ID 1 contents hello  there',
    'RUMOR origin A from 127.0.0.1:5000 ID 1 contents',
    'STATUS from 127.0.0.1:5000',
    'STATUS from 127.0.0.1:5000 peer A nextID 2 peer B nextID 1',
    'PEERS',
    'PEERS 127.0.0.1:5000,127.0.0.1:5001',
    'some debug output',
    'PEERSONAL',
  ])('findLineViolation accepts the output line "%s"', (line) => {
    expect(findLineViolation(line)).toBeUndefined();
  });

  test.each([
    ['O1', 'PEERS 127.0.0.1:5000 '],
    ['O8', 'PEERS 127.0.0.1:5000, 127.0.0.1:5001'],
    ['O6', 'RUMOR origin A from A ID 1 contents x'],
    ['O7', 'STATUS from 127.0.0.1:5000 origin A nextID 2'],
    ['O12', 'DSDV A: 127.0.0.1:5000:'],
  ])('findLineViolation reports a violation of requirement %s for the output line "%s"', (requirement, line) => {
    expect(findLineViolation(line)?.[0]).toBe(requirement);
  });

  test('findLineViolation rejects a long STATUS line that runs into other output without exponential backtracking', () => {
    const line = `STATUS from 127.0.0.1:5000${' peer A nextID 2'.repeat(32)}MONGERING with 127.0.0.1:5001`;
    expect(findLineViolation(line)?.[0]).toBe('O7');
  });

  test.each([
    'CLIENT MESSAGE',
    'SIMPLE MESSAGE ?',
    'RUMOR origin ?',
    'STATUS from ?',
    'PEERS ?',
    'MONGERING ?',
    'FLIPPED COIN ?',
    'IN SYNC WITH ?',
    'DSDV ?',
    'PRIVATE ?',
  ])('findLineViolation suggests a valid example for the malformed line "%s"', (line) => {
    const [, example = ''] = /^a line like "(.+)"$/.exec(findLineViolation(line)?.[1] ?? '') ?? [];
    expect(example).toMatch(new RegExp(`^${line.replace(' ?', '')} `));
    expect(findLineViolation(example)).toBeUndefined();
  });
});
