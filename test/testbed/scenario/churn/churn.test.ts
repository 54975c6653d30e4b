// Tests churn planning from random models and from traces.

import { describe, expect, test } from 'vitest';
import { Random } from '../../../../src/core/protocol/random.js';
import { parseChurnTrace } from '../../../../src/testbed/network-file/traces.js';
import { mean } from '../../../../src/testbed/recording/statistics.js';
import {
  type Churn,
  planChurn,
  sampleDurationMs,
  samplePoissonInterval,
} from '../../../../src/testbed/scenario/churn/churn.js';
import type { DurationDistribution } from '../../../../src/testbed/scenario/kinds.js';
import { planTimeline } from '../../../../src/testbed/scenario/timeline/plan-timeline.js';
import type { TimelineEntry } from '../../../../src/testbed/scenario/timeline/timeline-entry.js';
import { runToCompletion } from '../../../../src/testbed/scenario/topology/incremental.js';

const NAMES = Array.from({ length: 20 }, (_, node) => `n${node + 1}`);
const HOUR_MS = 3_600_000;
const exponential = (mean: number): DurationDistribution => ({ distribution: 'exponential', mean });
const SESSIONS: Churn = {
  kind: 'sessions',
  from: 0,
  until: HOUR_MS,
  nodes: ['*'],
  uptime: exponential(60_000),
  downtime: exponential(20_000),
  memory: 'kept',
};
const CRASHES: Churn = {
  kind: 'crashes',
  from: 1_000,
  until: HOUR_MS,
  nodes: ['n*'],
  every: 5_000,
  downtime: exponential(20_000),
  memory: 'lost',
};
const JOINS: Churn = {
  kind: 'joins',
  from: 0,
  until: HOUR_MS,
  nodes: ['n1', 'n2'],
  every: 10_000,
  uptime: exponential(60_000),
  memory: 'kept',
  prefix: 'guest',
  links: 2,
};

const planned = (entries: readonly TimelineEntry[]) =>
  planTimeline(entries, {
    names: () => NAMES,
    state: (name) => (NAMES.includes(name) ? 'up' : undefined),
    areLinked: () => false,
    faults: [],
    random: new Random(1),
  });
const make = (spec: Churn, seed = 1) => runToCompletion(planChurn(spec, NAMES, new Random(seed)));
const count = (entries: readonly TimelineEntry[], command: string) =>
  entries.filter(({ action }) => action.do === command).length;

/** Returns the mean fraction of time that a node is down. */
function fractionDown(entries: readonly TimelineEntry[]): number {
  const signs = entries.map(({ at, action }) => (action.do === 'crash' ? -at : action.do === 'restart' ? at : 0));
  return signs.reduce((sum, sign) => sum + sign, 0) / (HOUR_MS * NAMES.length);
}

describe('churn durations', () => {
  const random = new Random(1);
  const drawn = (lengths: DurationDistribution) =>
    Array.from({ length: 100_000 }, () => sampleDurationMs(lengths, random));
  const fractionAbove = (numbers: readonly number[], threshold: number) =>
    numbers.filter((each) => each > threshold).length / numbers.length;

  test('sampleDurationMs follows the constant, exponential and Pareto distributions', () => {
    expect(new Set(drawn({ distribution: 'constant', ms: 70 }))).toEqual(new Set([70]));
    const sessions = drawn(exponential(10_000));
    expect(Math.abs(mean(sessions) / 10_000 - 1)).toBeLessThan(0.02);
    expect(Math.abs(fractionAbove(sessions, 20_000) - Math.exp(-2))).toBeLessThan(0.005);
    const heavy = drawn({ distribution: 'pareto', min: 1_000, shape: 1.5 });
    expect(Math.min(...heavy)).toBeGreaterThanOrEqual(1_000);
    for (const times of [2, 10, 50])
      expect(Math.abs(fractionAbove(heavy, 1_000 * times) - times ** -1.5)).toBeLessThan(0.005);
  });

  test('sampleDurationMs returns at once for a Pareto distribution with a tiny shape', () => {
    expect(sampleDurationMs({ distribution: 'pareto', min: 1, shape: 1e-300 }, random)).toBeGreaterThan(2 ** 53);
  });

  test('samplePoissonInterval produces event counts whose variance equals their mean', () => {
    const numbers = Array.from({ length: 2_000 }, () => {
      let events = -1;
      for (let time = 0; time < 1_000; events++) time += samplePoissonInterval(50, random);
      return events;
    });
    const middle = mean(numbers);
    expect(Math.abs(middle - 20)).toBeLessThan(0.5);
    expect(Math.abs(mean(numbers.map((each) => (each - middle) ** 2)) / middle - 1)).toBeLessThan(0.15);
  });
});

describe('planChurn with a random model', () => {
  test.each([SESSIONS, CRASHES, JOINS])(
    'the $kind churn model is deterministic for a given seed, differs between seeds, and produces a valid timeline',
    { tags: ['slow'] },
    (spec) => {
      expect(make(spec)).toEqual(make(spec));
      expect(make(spec, 2)).not.toEqual(make(spec));
      for (let seed = 1; seed <= 5; seed++)
        expect(planned(make(spec, seed)).length, `seed ${seed}`).toBeGreaterThan(100);
    },
  );

  test('the session churn model keeps nodes down for the expected fraction of time and restarts every crashed node', () => {
    const entries = make(SESSIONS);
    expect(Math.abs(fractionDown(entries) - 0.25)).toBeLessThan(0.03);
    expect(count(entries, 'crash')).toBe(count(entries, 'restart'));
  });

  test.each([SESSIONS, CRASHES])('the $kind churn model has restarted all nodes by the time the churn ends', (spec) => {
    const entries = make({ ...spec, downtime: exponential(HOUR_MS) });
    expect(Math.max(...entries.map(({ at }) => at))).toBe(HOUR_MS);
  });

  test("a node's up and down periods do not depend on which other nodes are subject to churn", () => {
    const of = (nodes: string[]) =>
      make({ ...SESSIONS, nodes }).filter(({ action }) => 'nodes' in action && action.nodes[0] === 'n3');
    expect(of(['n3'])).toEqual(of(['*']));
  });

  test('the crash churn model generates a number of crashes that is consistent with its mean interval', () => {
    // The expected count is 719.8, with a standard deviation of 26.8.
    expect(Math.abs(count(make(CRASHES), 'crash') - 719.8)).toBeLessThan(4 * 26.8);
  });

  test('the crash churn model waits for a node to restart if all nodes are down', () => {
    const entries = make({
      ...CRASHES,
      nodes: ['n1'],
      until: 100_000,
      every: 10,
      downtime: { distribution: 'constant', ms: 500 },
    });
    expect(planned(entries)).toHaveLength(entries.length);
    expect(count(entries, 'crash')).toBeGreaterThan(190);
  });

  test('the join churn model links each new node to nodes that are already in the network', () => {
    const adds = make(JOINS).flatMap(({ action }) => (action.do === 'add' ? [action] : []));
    expect(adds.slice(0, 2).map(({ name, neighbors }) => [name, neighbors.toSorted()])).toEqual([
      ['guest1', ['n1', 'n2']],
      ['guest2', expect.any(Array)],
    ]);
    expect(adds.every(({ neighbors }) => neighbors.length === 2)).toBe(true);
    expect(adds.some(({ neighbors }) => neighbors.some((name) => name.startsWith('guest')))).toBe(true);
  });

  test.each<[Partial<Churn>, RegExp]>([
    [{ until: 0 }, /churn must end after it starts, but "until" is 0 ms and "from" is 0 ms/],
    [{ nodes: ['x*'] }, /no node matches x\*/],
    [{ nodes: [] }, /an empty list/],
    [{ uptime: exponential(0) }, /invalid mean uptime 0 ms: must be greater than 0/],
    [{ downtime: { distribution: 'pareto', min: 5, shape: -1 } }, /invalid downtime shape -1: must be greater than 0/],
    [
      { uptime: { distribution: 'constant', ms: 1 }, downtime: { distribution: 'constant', ms: 1 } },
      /more than 1000000 events; reduce its rate or duration/,
    ],
  ])('planChurn rejects %j with a helpful message', { tags: ['slow'] }, (change, message) => {
    expect(() => make({ ...SESSIONS, ...change } as Churn)).toThrow(message);
  });

  test('planChurn rejects a join churn model with an interval of 0', () => {
    expect(() => make({ ...JOINS, every: 0 })).toThrow('invalid churn interval 0 ms: must be greater than 0');
  });
});

describe('churn traces', () => {
  const parseRows = (text: string) => parseChurnTrace(text, undefined, {}, { columns: ['time_ms', 'node', 'state'] });
  const trace = (text: string): Churn => ({
    kind: 'trace',
    nodes: ['n1', 'n2'],
    entries: parseRows(text),
    from: 1_000,
    until: 2_000,
    memory: 'lost',
  });

  test('a churn trace is offset by its start time, truncated at its end time, and restarts all nodes at the end', () => {
    expect(make(trace('100 n1 down\n300 n1 up\n400 n2 down\n1500 n1 down'))).toEqual([
      { at: 1_100, action: { do: 'crash', nodes: ['n1'] } },
      { at: 1_300, action: { do: 'restart', nodes: ['n1'], memory: 'lost' } },
      { at: 1_400, action: { do: 'crash', nodes: ['n2'] } },
      { at: 2_000, action: { do: 'restart', nodes: ['n2'], memory: 'lost' } },
    ]);
  });

  test('parseChurnTrace uses the time unit in the header, and refuses a table without one', () => {
    const read = (text: string) => {
      const notes: string[] = [];
      return { times: parseChurnTrace(text, (note) => notes.push(note)).map(({ at }) => at), notes };
    };
    expect(read('time_s,node,state\n1.5,n1,down\n3600,n1,up')).toEqual({ times: [1_500, 3_600_000], notes: [] });
    for (const header of [
      '# time_s node state',
      'Time (seconds),Node ID,Status',
      'TIME_S,NODE,STATE',
      't (s),host,event',
    ])
      expect(read(`${header}\n1.5,n1,DOWN`)).toEqual({ times: [1_500], notes: [] });
    expect(read('time [ms];node;state\n5;n1;down')).toEqual({ times: [5], notes: [] });
    expect(() => read('60 n1 down\n3600 n1 up')).toThrow('add "columns: [time_s, node, state]" next to the path');
  });

  test('parseChurnTrace does not restart a node that is up at time 0', () => {
    expect(parseRows('0 n1 up\n5 n1 down')).toEqual([{ at: 5, action: { do: 'crash', nodes: ['n1'] } }]);
  });

  test('planChurn rejects a trace that refers to an unknown node', () => {
    expect(() => make({ ...trace('1 x down'), nodes: ['x'] })).toThrow('the churn trace refers to unknown node "x"');
  });

  test('parseChurnTrace generates crash and restart events, and treats a node whose first entry is "up" as initially down', () => {
    const entries = parseRows('# a trace\n100,n1,down\n200,n2,up\n200,n1,up\n');
    expect(planned(entries)).toEqual([
      { at: 0, action: { do: 'crash', nodes: ['n2'] } },
      { at: 100, action: { do: 'crash', nodes: ['n1'] } },
      { at: 200, action: { do: 'restart', nodes: ['n2'], memory: 'lost' } },
      { at: 200, action: { do: 'restart', nodes: ['n1'], memory: 'lost' } },
    ]);
  });

  test.each([
    ['5 n1 down\n4 n2 down', 'line 2: time 4 ms is earlier than the previous time, 5 ms; sort the lines by time'],
    ['5 n1 down\n6 n1 down', 'line 2: n1 is already down (see line 1)'],
    ['5 n1 left', 'line 1: "5 n1 left" must have a time, a node and "up" or "down"'],
    ['soon n1 down', 'line 1: invalid time "soon": must be a number'],
    ['1.5 n1 down', 'line 1: invalid time 1.5: must be a whole number of milliseconds; check the time unit'],
    ['20 1 2\n40 2 3', 'line 1: "20 1 2" must have a time, a node and "up" or "down"'],
    ['NaN n1 down\n2 n1 up', 'line 1: invalid time "NaN"'],
    ['1,n1,down\n#DIV/0!,n1,up', 'line 2: invalid time "#DIV/0!"'],
  ])('parseChurnTrace rejects the rows %j with a helpful message', (text, message) => {
    expect(() => parseRows(text)).toThrow(message);
  });

  test.each([
    [
      'time_weeks node state\n1 n1 down',
      /^the column "time_weeks" has the unknown time unit "weeks"; .*; valid units: ns, us, ms, s, min, h, d$/,
    ],
    ['<events>\n</events>', /^unsupported file format: XML; convert the file to the columns "time_s node state"$/],
    ['time,node,mood\n1,n1,down', 'line 1: "time,node,mood" lacks the column "state"'],
    ['1 n1 down\ntime_s node state\n2 n1 up', 'line 1: "1 n1 down" precedes the header'],
    ['time_ms\tnode\tstate\n1,500\tn1\tdown', 'invalid time "1,500": must be a number without a unit or a thousands'],
  ])('parseChurnTrace rejects %j with a helpful message', (text, message) => {
    expect(() => parseChurnTrace(text)).toThrow(message);
  });
});
