// Mutants of the conformance checker, the grader and the reference node.

/**
 * Each entry is a name, a file in src/coursework, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const COURSEWORK = [
  [
    'one-violation-of-many-attempts-is-enough',
    'conformance/run-conformance.ts',
    '.length >= minViolations);',
    '.length >= 1);',
  ],
  [
    'busy-machine-hides-that-a-program-failed',
    'conformance/run-conformance.ts',
    'attempt.excessiveLag !== undefined && !hasFailed',
    'attempt.excessiveLag !== undefined',
  ],
  [
    'first-datagrams-are-shown-and-not-the-last',
    'conformance/report.ts',
    'entries.toReversed().toSorted(',
    'entries.toSorted(',
  ],
  [
    'failed-program-is-no-next-step',
    'conformance/report.ts',
    'if (failures.length > 0)',
    'if (failures.length > results.length)',
  ],
  ['unfit-machine-costs-points', 'grader/grade-class.ts', '.filter((run) => !isInvalidatedByOverload(run))', ''],
  [
    'what-most-break-costs-points',
    'grader/grade-class.ts',
    'waived.has(each.requirement) ? 1 : shares[each.outcome]',
    'shares[each.outcome]',
  ],
  [
    'half-a-step-is-rounded-down',
    'grader/grade-class.ts',
    'exact / rounding + 0.5 + 1e-9',
    'exact / rounding + 0.5 - 1e-9',
  ],
  [
    'requirement-of-the-teacher-is-only-advice',
    'grader/grade-class.ts',
    "|| (check?.state === 'warning' && hasOwnPoints)",
    '',
  ],
  [
    'report-of-a-student-who-left-stays',
    'grader/grade-reports.ts',
    'if (currentNames.has(name) || !existsSync(page)) continue;',
    'continue;',
  ],
  [
    'late-submission-is-graded-again-and-again',
    'grader/grading-queue.ts',
    'const { isTimedOut: _, ...latest } = hasFailedSince',
    'const latest = hasFailedSince',
  ],
  [
    'repeated-network-loses-the-checked-requirements',
    'grader/grading-queue.ts',
    'conformance: observed.conformance ?? before.conformance',
    'conformance: observed.conformance',
  ],
  ['archive-has-any-number-of-files', 'grader/unpack.ts', 'this.files--;', ''],
];
