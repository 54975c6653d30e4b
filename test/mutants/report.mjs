// Faults of reports.
/** Name, file in src/report, text, and what is planted instead. */
export const REPORT = [
  ['invalid-run-passes', 'results.ts', "return invalid > 0 ? 'INVALID' : 'PASS';", "return 'PASS';"],
  ['time-to-95-is-that-to-99', 'results.ts', 'timeTo(report, 0.95)', 'timeTo(report, 0.99)'],
  [
    'run-that-ends-early-has-lost-its-deliveries',
    'results.ts',
    'Math.min(shares.length, Math.floor(ms / step + 1e-9))',
    'Math.floor(ms / step + 1e-9)',
  ],
  [
    'times-of-a-delivery-are-swapped',
    'exports.ts',
    'rumor.publishedAt,\n        accepted,',
    'accepted,\n        rumor.publishedAt,',
  ],
  ['busy-machine-fails-the-build', 'exports.ts', "isInvalid: run.result.outcome === 'INVALID'", 'isInvalid: false'],
  [
    'comparison-passes-if-its-first-rule-does',
    'exports.ts',
    'rules.flatMap(({ runs }) => runs.map(',
    'rules.slice(0, 1).flatMap(({ runs }) => runs.map(',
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
  ['formula-of-a-student-is-calculated', 'exports.ts', "`'${line}`", 'line'],
  ['terminal-is-not-given-back', 'terminal/display.ts', 'screen.close();', ''],
  ['board-is-painted-after-the-end', 'terminal/display.ts', 'clearInterval(timer);', ''],
  [
    'unreached-node-has-everything-on-the-map',
    'chart-data.ts',
    'ages.length > 0 && slowest < Number.POSITIVE_INFINITY',
    'ages.length > 0',
  ],
  [
    'tables-have-shares-as-they-were-typed',
    'sweep/page.ts',
    'cells[all.indexOf(values[place] as string)] as string',
    'all[all.indexOf(values[place] as string)] as string',
  ],
];
