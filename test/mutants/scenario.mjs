// Mutants of topologies, faults and network files.

/**
 * Each entry is a name, a file in src/testbed/scenario, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const SCENARIO = [
  [
    'heal-all-removes-base-faults',
    'faults/active-faults.ts',
    'this.retain(({ active }) => active.isBase);',
    'this.retain(() => false);',
  ],
  [
    'faults-apply-in-insertion-order',
    'faults/active-faults.ts',
    'this.faults.toSorted((a, b) => a.rank - b.rank)',
    'this.faults',
  ],
  ['jitter-and-mean-are-swapped', 'faults/fault.ts', 'delay.mean + (delay.jitter', 'delay.jitter + (delay.mean'],
  [
    'link-rule-applies-in-one-direction',
    'links/per-link-behavior.ts',
    '[this.ruleIndexes.offsetOf(a, b), this.ruleIndexes.offsetOf(b, a)]',
    '[this.ruleIndexes.offsetOf(a, b)]',
  ],
  ['attached-link-rule-applies-in-one-direction', 'links/per-link-behavior.ts', "links: 'between'", "links: 'oneWay'"],
  ['datagram-larger-than-queue-is-always-dropped', 'links/rate-limited-queue.ts', 'waiting > 0 && waiting', 'waiting'],
  [
    'fault-starts-before-same-id-fault-ends',
    'timeline/plan-timeline.ts',
    ' || Number(a.ends === undefined) - Number(b.ends === undefined)',
    '',
  ],
  [
    'healed-fault-duration-ends-successor',
    'timeline/plan-timeline.ts',
    'this.indexesById.get(id) !== index',
    '!this.indexesById.has(id)',
  ],
  ['paused-node-cannot-crash', 'timeline/plan-timeline.ts', "crash: { from: ['up', 'paused']", "crash: { from: ['up']"],
  [
    'session-downtime-exceeds-churn-end',
    'churn/churn.ts',
    'time = Math.min(churn.until, time + sampleDurationMs(churn.downtime, nodeRandom));',
    'time += sampleDurationMs(churn.downtime, nodeRandom);',
  ],
  [
    'crash-downtime-exceeds-churn-end',
    'churn/churn.ts',
    'Math.min(churn.until, at + sampleDurationMs(churn.downtime, crashRandom))',
    'at + sampleDurationMs(churn.downtime, crashRandom)',
  ],
  ['mobility-drops-fixed-links', 'plan-scenario.ts', '[...topology, ...moved.links]', 'moved.links'],
  [
    'course-year-overrides-settings',
    'yaml/parts/network.ts',
    '{ ...COURSES_BY_YEAR[year].times, ...settings }',
    '{ ...settings, ...COURSES_BY_YEAR[year].times }',
  ],
  ['single-message-ignores-start-time', 'yaml/parts/network.ts', 'start: parsed.value + start', 'start: parsed.value'],
  ['restart-loses-memory-by-default', 'timeline/timeline-entry.ts', "default: 'kept'", "default: 'lost'"],
  [
    'formatted-churn-omits-memory',
    'yaml/parts/timeline.ts',
    '...writeFields(CHURN_FIELDS, churn) };',
    '...writeFields(CHURN_FIELDS, churn), memory: undefined };',
  ],
  [
    'empty-placeholder-keeps-flag',
    'programs/commands.ts',
    "else if (/^\\{\\w+\\}$/.test(word) && /^--?[^=]+$/.test(filled.at(-1) ?? '')) filled.pop();",
    '',
  ],
  [
    'strategy-of-added-node-is-not-found',
    'strategy.ts',
    '[scenario.overrides, scenario.nodes, addedNodes(scenario)].flatMap((parts) =>',
    '[scenario.overrides, scenario.nodes].flatMap((parts) =>',
  ],
  [
    'pair-table-ignores-receiver',
    'links/pair-table.ts',
    '(cells[at] !== from || cells[at + 1] !== to)',
    'cells[at] !== from',
  ],
  [
    'radius-is-computed-from-last-source',
    'topology/measures.ts',
    'radius = Math.min(radius, hops[farthest] as number)',
    'radius = hops[farthest] as number',
  ],
];
