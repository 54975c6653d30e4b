// Tests how node movement is converted to link changes.

import { describe, expect, test } from 'vitest';
import { Random } from '../../../../src/core/protocol/random.js';
import { parsePositionTrace } from '../../../../src/testbed/network-file/movement-files.js';
import { PathPosition } from '../../../../src/testbed/scenario/mobility/geometry.js';
import {
  type Mobility,
  type Movement,
  type MovementPath,
  planMobility,
} from '../../../../src/testbed/scenario/mobility/plan-mobility.js';
import { planScenario } from '../../../../src/testbed/scenario/plan-scenario.js';
import { EMPTY_SCENARIO } from '../../../../src/testbed/scenario/scenario.js';
import { planTimeline } from '../../../../src/testbed/scenario/timeline/plan-timeline.js';
import { runToCompletion } from '../../../../src/testbed/scenario/topology/incremental.js';

const NAMES = Array.from({ length: 30 }, (_, node) => `n${node + 1}`);
const WANDER: Movement = {
  kind: 'randomWaypoint',
  nodes: ['n*'],
  width: 500,
  height: 300,
  speed: { min: 5, max: 20 },
  pause: 500,
};
const move = (spec: Partial<Mobility>, seed = 1) =>
  runToCompletion(
    planMobility({ range: 100, step: 100, until: 60_000, movements: [WANDER], ...spec }, NAMES, new Random(seed)),
  );
const scripted = (text: string): Movement =>
  parsePositionTrace(text, undefined, {}, { columns: ['time_ms', 'node', 'x', 'y'] });

/** Returns every pair of nodes that is within range at the given time, computed by brute force. */
function inRange(paths: readonly MovementPath[], at: number, range: number): string[] {
  const places = paths.map(({ node, waypoints }) => {
    const walk = new PathPosition(waypoints);
    walk.advanceTo(at);
    return { node, x: walk.x, y: walk.y };
  });
  const pairs = places.flatMap((a, number) => places.slice(number + 1).map((b) => [a, b] as const));
  return pairs
    .filter(([a, b]) => (a.x - b.x) ** 2 + (a.y - b.y) ** 2 <= range ** 2)
    .map(([a, b]) => `${a.node}-${b.node}`);
}

describe('planMobility', () => {
  test('two moving nodes that pass each other are linked only while they are within range of each other', () => {
    // Each car moves at 20 m/s, so they approach at 40 m/s and are within 100 m from 10 s to 15 s.
    const cars = scripted('0,n1,0,0\n25000,n1,500,0\n0,n2,500,0\n25000,n2,0,0');
    const { links, entries } = move({ movements: [cars] });
    expect(links).toEqual([]);
    expect(entries).toEqual([
      { at: 10_000, action: { do: 'link', ends: ['n1', 'n2'] } },
      { at: 15_100, action: { do: 'unlink', ends: ['n1', 'n2'] } },
    ]);
  });

  test('a node with one waypoint stays in place, and nodes that start in range are linked from the start', () => {
    const { links, entries } = move({
      movements: [scripted('5000,n1,0,0\n0,n2,50,0\n1000,n2,60,80\n2000,n2,61,80')],
      step: 1_000,
    });
    expect(links).toEqual([['n1', 'n2']]);
    expect(entries).toEqual([{ at: 2_000, action: { do: 'unlink', ends: ['n1', 'n2'] } }]);
  });

  test('planScenario keeps the configured links in addition to the links that mobility creates', () => {
    const mobility: Mobility = { range: 100, step: 100, until: 1_000, movements: [scripted('0 n1 0 0\n0 n2 5 5')] };
    const scenario = {
      ...EMPTY_SCENARIO,
      nodes: NAMES.map((name) => ({ name })),
      topology: [['n2', 'n3']] as const,
      mobility,
    };
    expect(runToCompletion(planScenario(scenario, new Random(1))).topology).toEqual([
      ['n2', 'n3'],
      ['n1', 'n2'],
    ]);
  });

  test('the planned links match the pairs of nodes that are in range at each sampled time', () => {
    const { paths, links, entries } = move({});
    const linked = new Set(links.map((pair) => pair.join('-')));
    for (let from = -5_000, at = 0; at <= 60_000; from = at, at += 5_000) {
      for (const { action } of entries.filter((entry) => entry.at > from && entry.at <= at)) {
        if (action.do === 'link') linked.add(action.ends.join('-'));
        else if (action.do === 'unlink') linked.delete(action.ends.join('-'));
      }
      expect([...linked].toSorted(), `at ${at} ms`).toEqual(inRange(paths, at, 100).toSorted());
    }
    expect(entries.length).toBeGreaterThan(100);
  });

  test.each([1, 2, 3])('the links follow nodes that start late, stop, jump and disappear (seed %i)', (seed) => {
    const random = new Random(seed);
    const paths = NAMES.map((node) => {
      let at = random.below(2) * random.below(20_000);
      const waypoints = Array.from({ length: 1 + random.below(8) }, () => {
        at += 1 + random.below(3) * random.below(4_000);
        return random.below(6) === 0 ? [at, Number.NaN, Number.NaN] : [at, random.below(600) - 300, random.below(300)];
      });
      return { node, waypoints: waypoints.flat() };
    });
    const { links, entries } = move({ movements: [{ kind: 'scripted', paths }] });
    const linked = new Set(links.map((pair) => pair.join('-')));
    const changes = Map.groupBy(entries, ({ at }) => at);
    for (let at = 0; at <= 60_000; at += 100) {
      for (const { action } of changes.get(at) ?? [])
        if ('ends' in action) linked[action.do === 'link' ? 'add' : 'delete'](action.ends.join('-'));
      expect([...linked].toSorted(), `at ${at} ms`).toEqual(inRange(paths, at, 100).toSorted());
    }
  });

  test('planMobility is deterministic for a seed, differs between seeds, and produces a valid timeline', {
    tags: ['slow'],
  }, () => {
    const planForSeed = (seed: number) => move({ until: 20_000 }, seed);
    expect(planForSeed(1)).toEqual(planForSeed(1));
    expect(planForSeed(2).links).not.toEqual(planForSeed(1).links);
    for (let seed = 1; seed <= 3; seed++) {
      const { links, entries } = planForSeed(seed);
      const first = new Set(links.map((pair) => pair.toSorted().join('-')));
      const start = {
        names: () => NAMES,
        state: () => 'up' as const,
        areLinked: (a: string, b: string) => first.has([a, b].toSorted().join('-')),
        faults: [],
        random: new Random(1),
      };
      expect(planTimeline(entries, start), `seed ${seed}`).toEqual(entries);
    }
  });

  test('nodes in the random waypoint model stay in their area, respect the speed range and pause at each waypoint', () => {
    for (const path of move({}).paths) {
      const waypoints = [...path.waypoints.keys()]
        .filter((offset) => offset % 3 === 0)
        .map((offset) => {
          const [at = 0, x = 0, y = 0] = path.waypoints.slice(offset, offset + 3);
          return { at, x, y };
        });
      waypoints.slice(1).forEach((to, at) => {
        const from = waypoints[at] as typeof to;
        const speed = (1_000 * Math.hypot(to.x - from.x, to.y - from.y)) / (to.at - from.at);
        expect(at % 2 === 0 ? [to.at - from.at, speed] : [500, 0]).toEqual([500, 0]);
        expect(at % 2 === 0 || (speed > 4.9 && speed <= 20)).toBe(true);
        expect(to.x >= 0 && to.x < 500 && to.y >= 0 && to.y < 300).toBe(true);
      });
    }
  });

  test.each<[Partial<Mobility>, RegExp]>([
    [{ range: 0 }, /invalid mobility range 0: must be greater than 0/],
    [{ step: 0 }, /invalid mobility step 0 ms: must be at least 1 ms/],
    [{ step: 1, until: 1e7 }, /increase "step"/],
    [{ movements: [{ ...WANDER, nodes: ['x'] }] }, /mobility selects no nodes: no node matches x/],
    [{ movements: [WANDER, WANDER] }, /n1 has more than one path; keep only one/],
    [{ movements: [scripted('0 x 1 1')] }, /a mobility path refers to unknown node "x"/],
    [{ movements: [{ kind: 'scripted', paths: [{ node: 'n1', waypoints: [] }] }] }, /the path of n1 is empty/],
  ])('planMobility rejects %j with a helpful message', (spec, message) => {
    expect(() => move(spec)).toThrow(message);
  });
});
