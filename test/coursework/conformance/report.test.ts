// Tests conformance reports and the next step that they suggest.

import { describe, expect, test } from 'vitest';
import { REQUIREMENTS as REQUIREMENT_NAMES } from '../../../src/coursework/conformance/checks/all.js';
import {
  conformanceToJson,
  conformanceToJunit,
  evidenceLines,
  formatConformanceReport,
  getConformanceVerdict,
  suggestNextStep,
} from '../../../src/coursework/conformance/report.js';
import { GUIDE_CHAPTERS, type Requirement, type SkipReason } from '../../../src/coursework/conformance/requirement.js';
import type {
  ConformanceResult,
  RequirementResult,
  RequirementState,
} from '../../../src/coursework/conformance/run-conformance.js';
import { plainText } from '../../../src/testbed/report/terminal/board.js';
import { COURSES_BY_YEAR } from '../../../src/testbed/scenario/programs/courses/years.js';

const FAILURE = 'the node exited: exit status 2; last output:\n  panic: no such <map>';
const REQUIREMENTS: ConformanceResult['requirements'] = [
  { requirement: 'G4', state: 'passed', description: 'holds back', note: '', evidence: undefined },
  {
    requirement: 'G5',
    state: 'failed',
    description: 'answers <all> rumors',
    note: '',
    evidence: {
      expected: 'a Status',
      hex: '1a090a070a03416e6e1002',
      summary: 'status { want { identifier "Ann", next_id 2 } }',
      actual: '',
      entries: [
        {
          at: 12,
          kind: 'sent',
          peer: '127.0.0.1:4000',
          hex: '120e0a03416e6e10011a0568656c6c6f',
          summary: 'rumor { origin "Ann", id 1, text "hello" }',
        },
        { at: 13, kind: 'line', text: 'RUMOR \u001b[31m' },
      ],
    },
  },
  { requirement: 'L1', state: 'skipped', description: '', note: 'advice', evidence: undefined },
  { requirement: 'L2', state: 'skipped', description: '', note: 'advice', evidence: undefined },
];
const RESULT: ConformanceResult = { failures: [], requirements: REQUIREMENTS };
const EVIDENCE = [
  'FAILED  G5  answers <all> rumors',
  '  expected  a Status',
  '            status { want { identifier "Ann", next_id 2 } }',
  '            1a090a070a03416e6e1002',
  '  received  no datagrams',
  '  sent      +0.012 s  from 127.0.0.1:4000  rumor { origin "Ann", id 1, text "hello" }',
  '                      120e0a03416e6e10011a0568656c6c6f',
  '  printed   +0.013 s  RUMOR \\u001b[31m',
  '',
];

function makeResult(requirement: Requirement, state: RequirementState): RequirementResult {
  return { requirement, state, description: '', note: '', evidence: undefined };
}

describe('conformance reports', () => {
  test('the excerpt around a malformed line does not claim that the node sent no datagrams', () => {
    const entries = [{ at: 0, kind: 'line', text: 'PEERS ' }] as const;
    expect(evidenceLines('O1', { expected: '', actual: '', entries }).join()).not.toContain('no datagrams');
  });

  test('the terminal report shows the failures and their evidence, then the results by section, then a suggested next step', () => {
    expect(formatConformanceReport(RESULT, false).map(plainText)).toEqual([
      ...EVIDENCE,
      'gossip                     FAILED G5   passed G4',
      '',
      '1 passed, 1 failed, 2 not tested',
      'not tested  2 not required by the course (use --verbose to see the reasons)',
      'next        fix G5 first; see docs/reference/protocol.md#g-gossip and docs/guides/write-a-node/rumors.md',
    ]);
  });

  test('the verbose conformance report lists every requirement with its result', () => {
    expect(formatConformanceReport(RESULT, true).map(plainText).slice(0, -4)).toEqual([
      ...EVIDENCE,
      'G4       passed      holds back',
      'G5       FAILED      answers <all> rumors',
      'L1–L2    not tested  advice',
    ]);
  });

  test('the conformance report shows evidence for the three most fundamental failures, or for all failures in verbose mode', () => {
    const failed = ['Q1', 'G12', 'G9', 'W3', 'G5'].map((name) => ({
      ...makeResult(name as Requirement, 'failed'),
    }));
    const heads = (isVerbose: boolean) =>
      formatConformanceReport({ failures: [], requirements: failed }, isVerbose)
        .map(plainText)
        .flatMap((line) => /^FAILED  (\S+)|^(also failed .*)/.exec(line)?.slice(1).join('') ?? []);
    expect(heads(false)).toEqual(['G5', 'G9', 'G12', 'also failed Q1 W3 (use --verbose for details)']);
    expect(heads(true)).toEqual(['G5', 'G9', 'G12', 'Q1', 'W3']);
  });

  test('the report summarizes untested requirements in one line and explains why the first mandatory one was skipped', () => {
    const requirements = [
      makeResult('G1', 'passed'),
      { ...makeResult('G12', 'skipped'), note: 'the check stopped early because G5 failed' },
      { ...makeResult('G2', 'skipped'), note: 'the client failed' },
      { ...makeResult('D3', 'skipped'), note: 'no reference node' },
    ];
    expect(formatConformanceReport({ failures: [], requirements }, false).map(plainText).slice(-2)).toEqual([
      'not tested  2 required by the course, starting with G2: the client failed; 1 not required by the course (use --verbose to see the reasons)',
      'next        G2 could not be tested; see docs/reference/protocol.md#g-gossip and docs/guides/write-a-node/rumors.md',
    ]);
  });

  test('the conformance report suggests the next chapter of the guide even if it lists warnings', () => {
    const chapter = GUIDE_CHAPTERS.find(({ name }) => name === 'rumors')?.requirements ?? [];
    const requirements = chapter.map((name) => makeResult(name, name === 'I2' ? 'warning' : 'passed'));
    expect(formatConformanceReport({ failures: [], requirements }, false).map(plainText).slice(-3)).toEqual([
      '12 passed, 0 failed, 1 warning, 0 not tested',
      'warnings    I2: not required by the course (use --strict to treat warnings as failures)',
      'next        continue with chapter 3 of the guide, docs/guides/write-a-node/status.md (test it with --only status)',
    ]);
  });

  test("if the tested program fails, the conformance report starts with that failure and the program's last output", () => {
    const failed = { ...RESULT, failures: [FAILURE] };
    expect(suggestNextStep(failed)).toMatch(/^fix the program failure first/);
    expect(formatConformanceReport(failed, false).map(plainText).slice(0, 3)).toEqual([
      'FAILED  the node exited: exit status 2; last output:',
      '  panic: no such <map>',
      '',
    ]);
    expect(JSON.parse(conformanceToJson([], failed))).toMatchObject({ failures: [FAILURE] });
    const xml = conformanceToJunit([], failed);
    expect(xml).toContain('tests="5" failures="2"');
    expect(xml).toContain('<failure message="the node exited: exit status 2; last output:">');
  });

  test('evidenceLines escapes invisible characters in output lines', () => {
    const entries = [{ at: 1, kind: 'line', text: 'PEERS\u00a0a\u200b,b ' }] as const;
    expect(evidenceLines('O8', { expected: '', actual: '', entries }).at(-1)).toContain(
      'PEERS\\u00a0a\\u200b,b\\u0020',
    );
  });

  test('evidenceLines keeps only the most relevant transcript entries if there are more than the limit', () => {
    const printed = Array.from({ length: 12 }, (_, at) => ({ at, kind: 'line', text: `line ${at}` }) as const);
    const sent = { at: 0, kind: 'sent', peer: 'a', hex: '12', summary: 'rumor' } as const;
    const entries = [
      sent,
      { ...sent, kind: 'received', hex: '22', summary: 'private' } as const,
      ...printed,
      { ...sent, kind: 'received' } as const,
    ];
    const shown = (requirement: Requirement, limit?: number) =>
      evidenceLines(requirement, { expected: '', hex: '22', actual: '', entries }, limit).flatMap(
        (line) => /… .*|rumor|private|line \d+$/.exec(line) ?? [],
      );
    expect(shown('R3')).toEqual([
      '… 5 more (use --verbose to show all)',
      'rumor',
      'private',
      ...printed.slice(5).map(({ text }) => text),
      'rumor',
    ]);
    expect(shown('R3', 2).slice(1)).toEqual(['rumor', 'private']);
    expect(shown('O6', 2).slice(1)).toEqual(['line 10', 'line 11']);
    expect(shown('R3', 15)).toHaveLength(15);
  });

  test('the JSON report contains the command, the counts and the full evidence', () => {
    const report = JSON.parse(conformanceToJson(['./Peerster'], RESULT)) as {
      counts: unknown;
      command: unknown;
      requirements: { evidence?: unknown }[];
    };
    expect(report).toMatchObject({ command: ['./Peerster'], counts: { passed: 1, failed: 1, skipped: 2 } });
    expect(report.requirements[1]?.evidence).toEqual(REQUIREMENTS[1]?.evidence);
  });

  test('the JUnit report has one test case per requirement and marks untested requirements as skipped', () => {
    const xml = conformanceToJunit(['./Peerster', '-x="1"'], RESULT);
    expect(xml).toContain(
      '<testsuite name="./Peerster -x=&quot;1&quot;" tests="4" failures="1" errors="0" skipped="2">',
    );
    expect(xml).toContain('<testcase classname="docs/reference/protocol.md" name="G4 holds back"/>');
    expect(xml).toContain('name="G5 answers &lt;all&gt; rumors">');
    expect(xml).toContain('<failure message="expected  a Status">');
    expect(xml).toContain('<skipped message="advice"/>');
    expect(xml).not.toContain('\u001b');
  });
});

describe('getConformanceVerdict', () => {
  const skip = (requirement: Requirement, reason: SkipReason) => ({ ...makeResult(requirement, 'skipped'), reason });
  const withPass = (...results: readonly RequirementResult[]): ConformanceResult => ({
    failures: [],
    requirements: [makeResult('G2', 'passed'), ...results],
  });

  test.each<[SkipReason, string, string]>([
    [{ kind: 'no-check' }, 'PASS', 'PASS'],
    [{ kind: 'no-sockets' }, 'PASS', 'PASS'],
    [{ kind: 'no-client' }, 'PASS', 'PASS'],
    [{ kind: 'no-placeholder' }, 'PASS', 'PASS'],
    [{ kind: 'blocked', by: 'G9' }, 'PASS', 'INVALID'],
    [{ kind: 'blocked', by: 'G5' }, 'INVALID', 'INVALID'],
    [{ kind: 'unobserved' }, 'INVALID', 'INVALID'],
    [{ kind: 'machine-busy' }, 'INVALID', 'INVALID'],
    [{ kind: 'crashed' }, 'FAIL', 'FAIL'],
    [{ kind: 'silent' }, 'FAIL', 'FAIL'],
  ])('the skip reason %j gives %s, or %s with --strict, in every report', (reason, outcome, strictOutcome) => {
    const result = withPass(skip('G1', reason));
    expect(JSON.parse(conformanceToJson([], result)).outcome).toBe(outcome);
    expect(conformanceToJunit([], result)).toContain(
      `failures="${Number(outcome === 'FAIL')}" errors="${Number(outcome === 'INVALID')}"`,
    );
    const advisory = withPass(skip('I5', reason));
    expect(getConformanceVerdict(advisory).outcome).toBe('PASS');
    expect(getConformanceVerdict({ ...advisory, isStrict: true }).outcome).toBe(strictOutcome);
  });

  test('a failure takes precedence over an undecided requirement', () => {
    const busy = skip('G1', { kind: 'machine-busy' });
    for (const failure of [makeResult('G5', 'failed'), skip('G5', { kind: 'silent' })])
      expect(getConformanceVerdict(withPass(busy, failure))).toMatchObject({
        outcome: 'FAIL',
        message: expect.stringContaining('G5'),
      });
  });

  test('a run that tests nothing never passes', () => {
    const only = (reason: SkipReason) => ({ failures: [], requirements: [skip('F1', reason)] });
    expect(getConformanceVerdict(only({ kind: 'machine-busy' })).outcome).toBe('INVALID');
    expect(getConformanceVerdict(only({ kind: 'no-sockets' })).outcome).toBe('FAIL');
    expect(conformanceToJunit([], only({ kind: 'no-sockets' }))).toContain('failures="1"');
  });

  test.each<[SkipReason, string]>([
    [{ kind: 'machine-busy' }, 'run the same command again when the machine is idle'],
    [{ kind: 'blocked', by: 'G5' }, 'test G5 first (--only G5), because the check of G1 depends on it'],
  ])('the report advises how to resolve the skip reason %j', (reason, advice) => {
    expect(suggestNextStep(withPass(skip('G1', reason)))).toBe(advice);
  });
});

describe('suggestNextStep', () => {
  const passing = (...names: readonly string[]) => ({
    failures: [],
    requirements: REQUIREMENT_NAMES.filter((name) => names.includes(name)).map((name) => makeResult(name, 'passed')),
  });
  const chapter = (name: string) => GUIDE_CHAPTERS.find((each) => each.name === name)?.requirements ?? [];

  test.each([
    [
      'the next chapter after a chapter passes',
      chapter('rumors'),
      'continue with chapter 3 of the guide, docs/guides/write-a-node/status.md (test it with --only status)',
    ],
    [
      'a full run after the last chapter passes',
      chapter('search'),
      'run the same command without --only to test all requirements',
    ],
    [
      'a full run after part of a chapter passes',
      ['G5'],
      'run the same command without --only to test all requirements',
    ],
    [
      'a network test after all requirements pass',
      REQUIREMENT_NAMES,
      'test your node in a network with injected faults; see docs/guides/external-nodes.md',
    ],
  ])('suggestNextStep recommends %s', (_, names, step) => {
    expect(suggestNextStep(passing(...names))).toBe(step);
  });

  test('suggestNextStep links to the documentation of a failed requirement', () => {
    expect(suggestNextStep({ failures: [], requirements: [makeResult('G2', 'failed')] })).toBe(
      'fix G2 first; see docs/reference/protocol.md#g-gossip and docs/guides/write-a-node/rumors.md',
    );
  });

  test('suggestNextStep links to the startup instructions if no requirement could be tested', () => {
    const requirements = [{ ...makeResult('G5', 'skipped'), note: 'the node is gone' }];
    expect(suggestNextStep({ failures: [], requirements })).toBe(
      'see docs/guides/conformance.md for how to start a node and its client',
    );
  });

  test('suggestNextStep links to the chapter if the client refused the only selected feature', () => {
    const requirements = [{ ...makeResult('F1', 'skipped'), reason: { kind: 'crashed' } as const }];
    expect(suggestNextStep({ failures: [], requirements })).toMatch(/^F1 could not be tested; see .*files\.md$/);
  });
});

test('suggestNextStep treats an untested O4 as mandatory in 2019 but not in 2018', () => {
  const requirements = [
    { requirement: 'O3', state: 'passed', description: '', note: '' },
    { requirement: 'O4', state: 'skipped', description: '', note: '' },
  ] as const;
  const mentionsO4 = (year: 2018 | 2019) =>
    suggestNextStep({ failures: [], requirements, requiredIds: COURSES_BY_YEAR[year].requiredIds }).includes('O4');
  expect([mentionsO4(2018), mentionsO4(2019)]).toEqual([false, true]);
});
