// Tests the schedules of random faults, and the `faults` churn model of network files.

import { describe, expect, test } from 'vitest';
import { Random } from '../../../../src/core/protocol/random.js';
import { initialStateOf } from '../../../../src/testbed/scenario/checks/scenario.js';
import {
  drawRaceSchedule,
  drawRandomFaults,
  type FaultEpisode,
  RANDOM_FAULT_KINDS,
  type RandomFaultLimits,
} from '../../../../src/testbed/scenario/churn/random-faults.js';
import { checkSelector, createMatcher } from '../../../../src/testbed/scenario/faults/link-selector.js';
import { planScenario } from '../../../../src/testbed/scenario/plan-scenario.js';
import { planTimeline } from '../../../../src/testbed/scenario/timeline/plan-timeline.js';
import { runToCompletion } from '../../../../src/testbed/scenario/topology/incremental.js';
import { problemsOf, read } from '../../network-file/files.js';

const NAMES = ['n1', 'n2', 'n3', 'n4', 'n5'];

/** Returns the schedules of 200 seeds. */
function draw(limits: Partial<RandomFaultLimits> = {}): FaultEpisode[][] {
  const all = { from: 0, until: 10_000, kinds: [], targets: NAMES, names: NAMES, ...limits };
  return Array.from({ length: 200 }, (_, seed) => [...drawRandomFaults(all, new Random(seed))]);
}

function kindOf({ action }: FaultEpisode): string {
  return action.do === 'fault' ? action.fault.fault.kind.replace('linkFailure', 'partition') : action.do;
}

describe('drawRaceSchedule', () => {
  test('a third of the seeds draw a log-uniform delay and a restart probability', () => {
    const limits = { from: 0, until: 10_000, kinds: [], targets: NAMES, names: NAMES };
    const all = Array.from({ length: 3_000 }, (_, seed) => drawRaceSchedule(limits, new Random(seed)) ?? []).flat();
    expect(all.length / 3_000).toBeCloseTo(1 / 3, 1);
    const probabilities = all.map(({ restartProbability }) => restartProbability);
    expect([Math.min(...probabilities), Math.max(...probabilities)]).toEqual([0.1, 0.7]);
    const delays = all.map(({ delay }) => (delay.fault as { max: number }).max);
    expect(delays.filter((ms) => ms < 30 || ms > 2_000)).toEqual([]);
    expect(delays.filter((ms) => ms < Math.sqrt(30 * 2_000)).length / all.length).toBeCloseTo(0.5, 1);
  });
});

describe('drawRandomFaults', () => {
  test('each seed uses its own non-empty subset of the allowed kinds', () => {
    const subsets = (kinds: string[]) =>
      new Set(draw({ kinds }).map((all) => [...new Set(all.map(kindOf))].sort().join()));
    expect(subsets(['crash', 'loss'])).toEqual(new Set(['crash', 'loss', 'crash,loss']));
    expect(subsets([]).size).toBeGreaterThan(50);
    expect(new Set(draw().flat().map(kindOf))).toEqual(new Set(RANDOM_FAULT_KINDS));
  });

  test.each([10, 10_000])('a schedule of %i ms has faults, in order and within its limits', (duration) => {
    for (const episodes of draw({ from: 500, until: 500 + duration })) {
      expect(episodes.length).toBeGreaterThan(0);
      const isValid = ({ at, end }: FaultEpisode, index: number) =>
        at >= (episodes[index - 1]?.at ?? 501) && at < end && end <= 500 + duration;
      expect(episodes.every(isValid)).toBe(true);
    }
  });

  test('durations range from milliseconds to seconds', () => {
    const durations = draw({ until: 60_000, kinds: ['crash'] }).flatMap((all) => all.map(({ at, end }) => end - at));
    const fraction = (min: number, max: number) =>
      durations.filter((ms) => ms >= min && ms < max).length / durations.length;
    expect(fraction(1, 10)).toBeGreaterThan(0.05);
    expect(fraction(500, 3_000)).toBeGreaterThan(0.4);
    expect(fraction(3_000, 10_000)).toBeGreaterThan(0.03);
  });

  test.each([
    [10_000, 8_000],
    [60_000, 30_000],
    [600_000, 300_000],
  ])('the longest fault in %i ms lasts almost %i ms', (duration, limit) => {
    const episodes = draw({ from: 50_000, until: 50_000 + duration, kinds: ['crash'] }).flat();
    const longest = episodes.reduce((max, { at, end }) => Math.max(max, end - at), 0);
    expect(longest).toBeGreaterThan(0.75 * limit);
    expect(longest).toBeLessThanOrEqual(limit);
  });

  test('partitions isolate a node, split the nodes or leave a bridge, in one or both directions', () => {
    const shapes = draw({ kinds: ['partition'] })
      .flat()
      .map(({ action }) => {
        if (action.do !== 'fault' || action.fault.on.links === 'all') return '';
        const { links, groups } = action.fault.on;
        return `${links} ${!groups.flat().includes('*') ? 'bridge' : groups.flat().length === 2 ? 'isolation' : 'split'}`;
      });
    expect(new Set(shapes).size).toBe(6);
  });

  test.each([[['n2']], [['n1', 'n2']]])('every fault hits one of the targets %j', (targets) => {
    const actions = draw({ targets, until: 3_000 }).flatMap((all) => all.map(({ action }) => action));
    expect(new Set(actions.flatMap((action) => (action.do === 'fault' ? [] : action.nodes)))).toEqual(new Set(targets));
    for (const { on, fault } of actions.flatMap((action) => (action.do === 'fault' ? [action.fault] : []))) {
      checkSelector(on, NAMES);
      const matcher = createMatcher(on);
      for (const [node, name] of NAMES.entries()) matcher?.addNode(node, name);
      const links = NAMES.flatMap((a, from) =>
        NAMES.filter((b, to) => a !== b && (matcher?.matches(from, to) ?? true)).map((b) => [a, b]),
      );
      const hits = links.filter((ends) => ends.some((name) => targets.includes(name)));
      // Only a partition can also affect the links between other nodes.
      expect(hits.length).toBeGreaterThanOrEqual(fault.kind === 'linkFailure' ? 1 : Math.max(1, links.length));
    }
  });

  test('a single node only crashes and pauses', () => {
    const single = { targets: ['n1'], names: ['n1'] };
    expect(new Set(draw(single).flat().map(kindOf))).toEqual(new Set(['crash', 'pause']));
    expect(() => draw({ ...single, kinds: ['loss'] })).toThrow('loss cannot affect a single node');
  });
});

describe('the faults churn model', () => {
  test('a conflict with the timeline names the model instead of a timeline entry that does not exist', () => {
    const scenario = read(
      'nodes: 2\ntopology: line\ntimeline: {at: 0, crash: "*"}\nchurn: {faults: crash, nodes: n1, until: 5 s}',
    );
    const { entries } = runToCompletion(planScenario(scenario, new Random(1)));
    expect(() => planTimeline(entries, initialStateOf(scenario, undefined))).toThrow(/^event generated by "churn" /);
  });

  test.each([2, 5])('plans a valid timeline for %i nodes', (count) => {
    const scenario = read(`nodes: ${count}\ntopology: line\nchurn: { faults: all, until: 20 s }`);
    const names = NAMES.slice(0, count);
    for (let seed = 0; seed < 20; seed++) {
      const random = new Random(seed);
      const { entries } = runToCompletion(planScenario(scenario, random));
      const planned = planTimeline(entries, {
        names: () => names,
        state: () => 'up',
        areLinked: () => true,
        faults: [],
        random,
      });
      const total = (...verbs: string[]) => planned.filter(({ action }) => verbs.includes(action.do)).length;
      expect(total('fault', 'crash', 'pause')).toBe(total('heal', 'restart', 'resume'));
      expect(planned.at(-1)?.at).toBeLessThanOrEqual(20_000);
    }
  });

  test('conflicts with a timeline only if it can stop the same nodes', () => {
    const file = (kinds: string) =>
      `nodes: 3\ntopology: line\ntimeline: { at: 1 s, crash: n1 }\nchurn: { faults: ${kinds}, until: 5 s }`;
    expect(read(file('[partition, loss]')).churn).toMatchObject([{ kinds: ['partition', 'loss'] }]);
    expect(String(problemsOf(file('pause')))).toContain('subject to churn');
    expect(String(problemsOf(file('partitions')))).toContain('did you mean "partition"?');
    expect(String(problemsOf(file('[]')))).toContain('the list of fault kinds is empty');
  });
});
