// Tests how failures and their evidence appear in text, JUnit and HTML reports.

import { expect, test } from 'vitest';
import { formatResults } from '../../../src/cli/network/run/reports.js';
import type { Result, Violation } from '../../../src/testbed/checker/result.js';
import type { NetworkReport } from '../../../src/testbed/recording/network-report.js';
import type { StrategyRuns } from '../../../src/testbed/report/comparison.js';
import { formatJunit, runsToJunit } from '../../../src/testbed/report/exports.js';
import { requirementsSection } from '../../../src/testbed/report/html/sections.js';
import { outcomeOf, passRateOf, type ScenarioRun, trafficPerDelivery } from '../../../src/testbed/report/results.js';
import { EMPTY_SCENARIO } from '../../../src/testbed/scenario/scenario.js';
import { PEERSTER_AS_EXTERNAL } from '../../support/external-program.js';

function violationBy(node: string): Violation {
  const evidence = [{ at: 1_400, from: 'n1', to: node, summary: 'rumor {}', payloadHex: '1200' }];
  const printed = [{ at: 1_401, text: `RUMOR, says ${node}` }];
  return {
    requirement: 'G5',
    statement: 'a rumor is answered',
    node,
    at: 1_500,
    description: 'answered nothing',
    count: 2,
    evidence,
    outputLines: printed,
  };
}

const result: Result = {
  outcome: 'FAIL',
  reasons: ['n4 exited:\n  panic', 'G5: n2 answered nothing', 'G5: n3 answered nothing'],
  failures: ['n4 exited:\n  panic'],
  violations: [violationBy('n2'), violationBy('n3')],
  checkCounts: { G5: 7 },
  machine: undefined,
};
const run = { seed: 1, seconds: 1, assertionResults: [], result } as unknown as ScenarioRun;
const strategy = {
  scenario: EMPTY_SCENARIO,
  engine: 'processes',
  runs: [run],
  passRate: passRateOf(['FAIL']),
} as unknown as StrategyRuns;

test('formatResults prints a failure message even if it looks like the description of a protocol violation', () => {
  const failures = ['G5: n2 has failed in its own words'];
  const reasons = [...failures, ...result.reasons.slice(1)];
  const failed: StrategyRuns = { ...strategy, runs: [{ ...run, result: { ...result, failures, reasons } }] };
  expect(formatResults(failed)).toContain(`  ${failures[0]}`);
});

test('formatResults prints evidence only for the first node that violated a requirement', () => {
  expect(formatResults(strategy)).toEqual([
    'outcome  FAIL',
    '  successful checks per requirement: G5 7',
    '  n4 exited:\n      panic',
    '  G5  n2 answered nothing (1.500 s, 2 occurrences)',
    '      docs/reference/protocol.md G5: a rumor is answered',
    '      1.400 s  n1 -> n2  rumor {}',
    '      1.401 s  n2 printed  RUMOR, says n2',
    '  G5  n3 answered nothing (1.500 s, 2 occurrences)',
    '',
  ]);
});

test("the JUnit report has a 'run to completion' test case only if there are external programs", () => {
  const scenario = { ...EMPTY_SCENARIO, programs: [{ nodes: ['*'], program: PEERSTER_AS_EXTERNAL }] };
  expect(runsToJunit({ ...strategy, scenario })).toMatch(
    /name="programs run to completion"[^>]*>\s*<failure message="n4 exited:">n4 exited:\n {2}panic<\/failure>/,
  );
  expect(runsToJunit({ ...strategy, runs: [{ ...run, result: { ...result, failures: [] } }] })).not.toContain(
    'to completion',
  );
});

test('the JUnit and HTML reports include the evidence for every violating node', () => {
  const shown = [runsToJunit(strategy), requirementsSection(strategy)?.content];
  for (const text of shown)
    for (const node of ['n2', 'n3'])
      expect(text).toMatch(new RegExp(`1\\.401 s.*${node} printed.*RUMOR, says ${node}`));
});

test('the JUnit report contains errors instead of failures for a run whose outcome is INVALID', () => {
  const invalid = { ...run, result: { ...result, outcome: 'INVALID' as const } };
  expect(runsToJunit({ ...strategy, runs: [invalid] })).toContain('tests="2" failures="0" errors="2"');
});

test('the cases of a JUnit suite share its time, and have distinct names', () => {
  const cases = [{ name: 'a' }, { name: 'b' }, { name: 'a' }];
  const xml = formatJunit('all', [{ name: 'suite', className: 'c', seconds: 2, cases }]);
  expect(Array.from(xml.matchAll(/ name="([^"]*)"[^>]* time="(.*?)"/g), (match) => match.slice(1))).toEqual([
    ['suite', '2.000'],
    ['a', '0.667'],
    ['b', '0.666'],
    ['a (2)', '0.667'],
  ]);
});

test('passRateOf computes the Wilson score interval and excludes invalid runs', () => {
  const runs = (passed: number, failed: number, invalid = 0) => [
    ...Array.from({ length: passed }, () => 'PASS' as const),
    ...Array.from({ length: failed }, () => 'FAIL' as const),
    ...Array.from({ length: invalid }, () => 'INVALID' as const),
  ];
  // The expected values follow from the formula in Brown, Cai and DasGupta (2001).
  expect(passRateOf(runs(45, 5))).toMatchObject({ passed: 45, failed: 5, fraction: 0.9 });
  expect(passRateOf(runs(45, 5)).low).toBeCloseTo(0.7864, 3);
  expect(passRateOf(runs(45, 5)).high).toBeCloseTo(0.9565, 3);
  expect(passRateOf(runs(10, 0)).low).toBeCloseTo(0.7225, 3);
  expect(passRateOf(runs(10, 0)).high).toBe(1);
  expect(passRateOf(runs(3, 0, 2))).toMatchObject({ passed: 3, invalid: 2, fraction: 1 });
  expect(passRateOf(runs(0, 0, 2)).fraction).toBeUndefined();
  expect([runs(3, 0), runs(3, 0, 1), runs(3, 1, 1)].map((all) => outcomeOf(passRateOf(all)))).toEqual([
    'PASS',
    'INVALID',
    'FAIL',
  ]);
});

test('trafficPerDelivery separates strategy traffic from other traffic and adds 28 header bytes per packet', () => {
  const traffic = ['rumor', 'strategy_message', 'status'].map((kind) => ({ kind, packets: 6, bytes: 600 }));
  const report = { traffic, deliveries: 2 } as unknown as NetworkReport;
  expect(trafficPerDelivery([{ report }]).slice(-3)).toEqual([
    { kind: 'strategy total', packets: 6, bytes: 600, bytesWithHeaders: 768 },
    { kind: 'node total', packets: 3, bytes: 300, bytesWithHeaders: 384 },
    { kind: 'all', packets: 9, bytes: 900, bytesWithHeaders: 1_152 },
  ]);
  const costOf = (...deliveries: number[]) =>
    trafficPerDelivery(
      deliveries.map((each) => ({ report: { traffic, deliveries: each } as unknown as NetworkReport })),
    ).at(-1)?.packets;
  expect(costOf(1, 2, 9), 'the cost of several runs is their median').toBe(9);
  expect(costOf(2, 0, 0), 'a run without deliveries has an infinite cost').toBe(Number.POSITIVE_INFINITY);
  expect(costOf(0), 'traffic is not divided if there are no deliveries').toBe(18);
});
