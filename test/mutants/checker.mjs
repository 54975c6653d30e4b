// Faults of the checkers: a wrong accusation, or none where there should be one.
/** Name, file in src/checker, text, and what is planted instead. */
export const CHECKER = [
  ['busy-machine-excuses-a-crash', 'result.ts', 'const isCertain = crashes.length > 0 || ', 'const isCertain = '],
  ['lines-of-another-moment-are-shown', 'run-monitor.ts', 'evidence.at(-1)?.at ?? at', 'at'],
  ['traffic-is-still-checked-after-the-run', 'run-monitor.ts', 'this.cancelTick();', ''],
  [
    'node-that-joins-is-late-for-old-rumors',
    'result.ts',
    'Math.max(rumor.publishedAt, recorder.startedAt(node)) - began',
    'rumor.publishedAt - began',
  ],
  ['late-rumor-is-delivered-in-time', 'result.ts', 'age <= (within ?? age) && ', ''],
  ['missing-rumors-are-not-named', 'result.ts', ' missing: ${formatMissing(missing, run.names)}`', ' missing`'],
  [
    'cut-is-looked-for-in-the-wrong-direction',
    'missing-rumors.ts',
    'hopsFrom(engine, [node], (to, from) =>',
    'hopsFrom(engine, [node], (from, to) =>',
  ],
  [
    'partly-lost-datagrams-are-no-obstacle',
    'missing-rumors.ts',
    'if (share > 0) lossy.push(',
    'if (share >= 1) lossy.push(',
  ],
  [
    'node-without-memory-is-held-to-its-former-life',
    'traffic/traffic-checker.ts',
    "if (change === 'reborn') this.state.forget(node);",
    '',
  ],
  [
    'node-is-blamed-for-a-damaged-datagram',
    'traffic/traffic-checker.ts',
    'if (isAltered) history.isIncomplete = true;',
    '',
  ],
  ['first-coin-counts-as-the-second', 'traffic/status-checks.ts', ' && isQuiet && ', ' && '],
  ['anti-entropy-has-no-jitter', 'traffic/status-checks.ts', 'antiEntropy * (1 + antiEntropyJitter)', 'antiEntropy'],
  ['source-of-2018-breaks-the-hop-limit', 'traffic/datagram-checks.ts', ' || sent === hopLimit) return', ') return'],
  [
    'old-evidence-is-kept-and-new-is-not',
    'traffic/checker-state.ts',
    'evidence.slice(-MOST_EVIDENCE)',
    'evidence.slice(0, MOST_EVIDENCE)',
  ],
  [
    'one-violation-of-many-attempts-is-enough',
    'conformance/run-conformance.ts',
    '.length >= often);',
    '.length >= 1);',
  ],
  [
    'busy-machine-hides-that-a-program-failed',
    'conformance/run-conformance.ts',
    'attempt.excessiveLag !== undefined && !hasFailed',
    'attempt.excessiveLag !== undefined',
  ],
  ['coverage-counts-what-came-later', 'result.ts', '.filter(({ published }) => published <= assertion.at)', ''],
];
