// Mutants of topologies, faults and network files.

/**
 * Each entry is a name, a file in src/testbed/scenario, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const SCENARIO = [
  [
    'healing-all-heals-what-links-always-do',
    'faults/active-faults.ts',
    'this.retain(({ active }) => active.isBase);',
    'this.retain(() => false);',
  ],
  [
    'faults-work-in-the-order-in-which-they-came',
    'faults/active-faults.ts',
    'this.faults.toSorted((a, b) => a.rank - b.rank)',
    'this.faults',
  ],
  ['jitter-is-taken-for-the-mean', 'faults/fault.ts', 'delay.mean + (delay.jitter', 'delay.jitter + (delay.mean'],
  [
    'described-link-is-slow-in-one-direction',
    'links/per-link-behavior.ts',
    '[this.ruleIndexes.offsetOf(a, b), this.ruleIndexes.offsetOf(b, a)]',
    '[this.ruleIndexes.offsetOf(a, b)]',
  ],
  [
    'attached-nodes-play-a-described-link-in-one-direction',
    'links/per-link-behavior.ts',
    "links: 'between'",
    "links: 'oneWay'",
  ],
  ['datagram-larger-than-the-queue-never-passes', 'links/rate-limited-queue.ts', 'waiting > 0 && waiting', 'waiting'],
  [
    'fault-cannot-begin-when-its-namesake-ends',
    'timeline/plan-timeline.ts',
    ' || Number(a.ends === undefined) - Number(b.ends === undefined)',
    '',
  ],
  [
    'duration-of-a-healed-fault-ends-its-successor',
    'timeline/plan-timeline.ts',
    'this.indexesById.get(id) !== index',
    '!this.indexesById.has(id)',
  ],
  ['paused-node-cannot-crash', 'timeline/plan-timeline.ts', "crash: { from: ['up', 'paused']", "crash: { from: ['up']"],
  [
    'node-is-down-after-the-end-of-its-sessions',
    'churn/churn.ts',
    'time = Math.min(churn.until, time + sampleWholeDuration(churn.downtime, nodeRandom));',
    'time += sampleWholeDuration(churn.downtime, nodeRandom);',
  ],
  [
    'node-is-down-after-the-end-of-crashes',
    'churn/churn.ts',
    'Math.min(churn.until, at + sampleWholeDuration(churn.downtime, crashRandom))',
    'at + sampleWholeDuration(churn.downtime, crashRandom)',
  ],
  ['moving-nodes-lose-their-fixed-links', 'plan-scenario.ts', '[...topology, ...moved.links]', 'moved.links'],
  [
    'year-of-the-course-wins-over-settings',
    'yaml/parts/network.ts',
    '{ ...COURSES_BY_YEAR[year].times, ...settings }',
    '{ ...settings, ...COURSES_BY_YEAR[year].times }',
  ],
  ['single-message-ignores-its-start', 'yaml/parts/network.ts', 'start: parsed.value + start', 'start: parsed.value'],
  ['restarted-node-has-lost-its-memory', 'timeline/timeline-entry.ts', "default: 'kept'", "default: 'lost'"],
  [
    'written-churn-forgets-lost-memory',
    'yaml/parts/timeline.ts',
    '...writeFields(CHURN_FIELDS, churn) };',
    '...writeFields(CHURN_FIELDS, churn), memory: undefined };',
  ],
  [
    'empty-placeholder-leaves-its-flag',
    'programs/commands.ts',
    "else if (/^\\{\\w+\\}$/.test(word) && /^--?[^=]+$/.test(filled.at(-1) ?? '')) filled.pop();",
    '',
  ],
  [
    'strategy-of-single-nodes-is-not-found',
    'strategy.ts',
    '[scenario.overrides, scenario.nodes, addedNodes(scenario)].flatMap((parts) =>',
    '[scenario.overrides, scenario.nodes].flatMap((parts) =>',
  ],
  [
    'pairs-of-one-sender-share-numbers',
    'links/pair-table.ts',
    '(cells[at] !== from || cells[at + 1] !== to)',
    'cells[at] !== from',
  ],
  [
    'radius-is-that-of-the-last-source',
    'topology/measures.ts',
    'this.count(next, hops) < sources.length',
    'this.count(next, hops) === 0',
  ],
];
