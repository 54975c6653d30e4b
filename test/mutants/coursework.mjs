// Mutants of the conformance checker, the grader and the reference node.

/**
 * Each entry is a name, a file in src/coursework, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const COURSEWORK = [
  ['single-violation-fails-check', 'conformance/run-conformance.ts', '.length >= minViolations);', '.length >= 1);'],
  [
    'overload-hides-program-failure',
    'conformance/run-conformance.ts',
    'attempt.excessiveLag !== undefined && !hasFailed',
    'attempt.excessiveLag !== undefined',
  ],
  ['report-shows-oldest-datagrams', 'conformance/report.ts', 'entries.toReversed().toSorted(', 'entries.toSorted('],
  [
    'next-step-ignores-program-failure',
    'conformance/report.ts',
    'if (failures.length > 0)',
    'if (failures.length > results.length)',
  ],
  ['overloaded-run-deducts-points', 'grader/grade-class.ts', '.filter((run) => !isInvalidatedByOverload(run))', ''],
  ['waived-requirement-deducts-points', 'grader/grade-class.ts', 'grading.waived.has(requirement)', 'false'],
  [
    'half-step-is-rounded-down',
    'grader/grade-class.ts',
    'exact / rounding + 0.5 + 1e-9',
    'exact / rounding + 0.5 - 1e-9',
  ],
  ['warning-with-own-points-is-not-deducted', 'grader/grade-class.ts', "|| check?.state === 'warning'", ''],
  [
    'stale-student-report-is-not-removed',
    'grader/grade-reports.ts',
    'if (currentNames.has(name) || !existsSync(page)) continue;',
    'continue;',
  ],
  [
    'timed-out-submission-is-always-regraded',
    'grader/grading-queue.ts',
    'const { isTimedOut: _, ...latest } = hasFailedSince',
    'const latest = hasFailedSince',
  ],
  [
    'network-rerun-discards-conformance-results',
    'grader/grading-queue.ts',
    'conformance: observed.conformance ?? before.conformance',
    'conformance: observed.conformance',
  ],
  ['archive-file-count-is-unlimited', 'grader/unpack.ts', 'this.files += 1 + implied.length;', ''],
];
