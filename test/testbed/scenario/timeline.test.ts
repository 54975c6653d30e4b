// Tests timeline planning and workload generation.

import { describe, expect, test } from 'vitest';
import { Random } from '../../../src/core/protocol/random.js';
import { ActiveFaults } from '../../../src/testbed/scenario/faults/active-faults.js';
import type { LinkFault } from '../../../src/testbed/scenario/faults/fault.js';
import { type InitialState, planTimeline } from '../../../src/testbed/scenario/timeline/plan-timeline.js';
import type { TimelineAction, TimelineEntry } from '../../../src/testbed/scenario/timeline/timeline-entry.js';
import {
  type ArrivalProcess,
  createMessageText,
  publicationTimes,
  type Workload,
} from '../../../src/testbed/scenario/workload.js';
import { captureError } from '../../support/capture-error.js';
import { replayHint, seeds } from '../../support/seeds.js';

const NAMES = ['n1', 'n2', 'n3', 'm1'];
const LOSS: LinkFault = { on: { links: 'all' }, fault: { kind: 'loss', probability: 0.1 } };
const base = new ActiveFaults(new Random(1), NAMES, [LOSS]);

/** An initial state with running nodes in a line topology and one active fault, `loss-1`. */
const START: InitialState = {
  random: new Random(1),
  names: () => NAMES,
  state: (name) => (NAMES.includes(name) ? 'up' : undefined),
  areLinked: (a, b) => Math.abs(NAMES.indexOf(a) - NAMES.indexOf(b)) === 1,
  faults: base.list(),
};

const entry = (at: number, action: TimelineAction): TimelineEntry => ({ at, action });
const fault = (at: number, id?: string, duration?: number): TimelineEntry =>
  entry(at, {
    do: 'fault',
    fault: id === undefined ? LOSS : { ...LOSS, id },
    ...(duration === undefined ? {} : { duration }),
  });
const heal = (at: number, ...ids: string[]) => entry(at, { do: 'heal', ids });
const on = (at: number, command: 'remove' | 'crash' | 'pause' | 'resume', ...nodes: string[]) =>
  entry(at, { do: command, nodes });
const restart = (at: number, ...nodes: string[]) => entry(at, { do: 'restart', nodes, memory: 'kept' });
const add = (at: number, name: string, ...neighbors: string[]) => entry(at, { do: 'add', name, neighbors });
const link = (at: number, a: string, b: string) => entry(at, { do: 'link', ends: [a, b] });
const unlink = (at: number, a: string, b: string) => entry(at, { do: 'unlink', ends: [a, b] });
const send = (at: number, node: string, text = 'hello') => entry(at, { do: 'publish', from: node, text });

describe('planTimeline', () => {
  test('planTimeline sorts entries by time and keeps the order of entries with equal times', () => {
    const planned = planTimeline([send(5, 'n1'), on(2, 'crash', 'n2'), restart(2, 'n2')], START);
    expect(planned.map(({ at, action }) => [at, action.do])).toEqual([
      [2, 'crash'],
      [2, 'restart'],
      [5, 'publish'],
    ]);
  });

  test('planTimeline expands a name pattern into the matching nodes that exist at the time of the timeline entry', () => {
    const planned = planTimeline([on(1, 'remove', 'n1'), add(2, 'n4', 'm*'), on(3, 'crash', 'n?')], START);
    expect(planned.at(-1)?.action).toEqual({ do: 'crash', nodes: ['n2', 'n3', 'n4'] });
    expect(planned[1]?.action).toEqual({ do: 'add', name: 'n4', neighbors: ['m1'] });
  });

  test('planTimeline turns a percentage into a random set of distinct nodes whose state allows the action', () => {
    const names = Array.from({ length: 10 }, (_, at) => `n${at}`);
    const planned = (seed: number) => {
      const random = new Random(seed);
      const start = { ...START, random, names: () => names, state: () => 'up' as const, faults: [] };
      const cut: LinkFault = {
        on: { links: 'across', groups: [['n3', '25%'], ['*']] },
        fault: { kind: 'linkFailure' },
      };
      const entries = [
        on(1, 'crash', '30 %'),
        on(2, 'crash', '50%'),
        restart(3, '100%'),
        entry(4, { do: 'fault', fault: cut }),
      ];
      return planTimeline(entries, start).map(({ action }) =>
        action.do === 'fault' && action.fault.on.links === 'across'
          ? action.fault.on.groups[0]
          : 'nodes' in action
            ? action.nodes
            : [],
      );
    };
    const [first = [], second = [], back = [], group = []] = planned(1);
    expect([first.length, second.length, back.length, new Set(group).size]).toEqual([3, 4, 7, 4]);
    expect(new Set([...first, ...second])).toEqual(new Set(back));
    expect(planned(1)).toEqual(planned(1));
    expect(planned(2)).not.toEqual(planned(1));
  });

  test('a percentage in a link selector does not select removed nodes', () => {
    const loss: LinkFault = { ...LOSS, on: { links: 'of', groups: [['50%']] } };
    const planned = planTimeline([on(1, 'remove', 'n*'), entry(2, { do: 'fault', fault: loss })], START);
    expect(planned[1]?.action).toMatchObject({ fault: { on: { groups: [['m1']] } } });
  });

  test('planTimeline gives every fault an ID and schedules it to be healed at the end of its duration', () => {
    const planned = planTimeline(
      [fault(10, undefined, 5), fault(15, 'again', 5), heal(16, 'again'), fault(17, 'again')],
      START,
    );
    expect(
      planned.map(({ at, action }) => [
        at,
        action.do === 'fault' ? action.fault.id : action.do === 'heal' ? action.ids : '',
      ]),
    ).toEqual([
      [10, 'loss-2'],
      [15, ['loss-2']],
      [15, 'again'],
      [16, ['again']],
      [17, 'again'],
    ]);
  });

  test('a fault can reuse the ID of a fault that expires at the same time, regardless of entry order', () => {
    const planned = planTimeline([fault(15, 'again'), fault(10, 'again', 5)], START);
    expect(planned.map(({ at, action }) => [at, action.do])).toEqual([
      [10, 'fault'],
      [15, 'heal'],
      [15, 'fault'],
    ]);
  });

  test('a heal action without IDs heals all faults except the initial link faults', () => {
    expect(planTimeline([fault(1, 'a', 100), fault(2, 'b'), heal(3)], START).at(-1)).toEqual(heal(3, 'a', 'b'));
  });

  test('planTimeline accepts a node that crashes, restarts, pauses, resumes, crashes while paused and is removed', () => {
    const lifecycle = [
      on(1, 'crash', 'n1'),
      restart(2, 'n1'),
      on(3, 'pause', 'n1'),
      on(4, 'resume', 'n1'),
      on(5, 'pause', 'n1'),
      on(6, 'crash', 'n1'),
      on(7, 'remove', 'n1'),
    ];
    expect(planTimeline(lifecycle.toReversed(), START)).toEqual(lifecycle);
  });

  test.each<[string, TimelineEntry[], RegExp]>([
    [
      'a negative time',
      [send(-1, 'n1')],
      /^timeline entry 1 \(at -1 ms\): invalid time -1 ms: must be a non-negative integer$/,
    ],
    ['a fractional time', [send(0.5, 'n1')], /must be a non-negative integer/],
    [
      'a restart of a running node',
      [restart(5, 'n1')],
      /at 5 ms\): cannot restart n1: its state is "up" \(since the start\); only a crashed node can be restarted/,
    ],
    [
      'a crash of a crashed node',
      [on(5, 'crash', 'n1'), on(6, 'crash', 'n1')],
      /entry 2 .*crash n1: its state is "down" \(since 5 ms\); only a running or paused node can crash/,
    ],
    ['a resume of a node that is not paused', [on(1, 'resume', 'n1')], /only a paused node can be resumed/],
    [
      'a message from a crashed node',
      [on(1, 'crash', 'n1'), send(2, 'n1')],
      /publish from n1: its state is "down" \(since 1 ms\); only a running node can publish/,
    ],
    ['an empty message', [send(2, 'n1', '')], /message text must not be empty/],
    [
      'an action on a removed node',
      [on(1, 'remove', 'n1'), on(2, 'pause', 'n1')],
      /pause n1: its state is "removed" \(since 1 ms\)/,
    ],
    [
      'a reused node name',
      [on(1, 'remove', 'n1'), add(2, 'n1')],
      /node name "n1" has already been used; choose a different name/,
    ],
    [
      'a fraction that is not written as a percentage',
      [on(1, 'crash', '0.3')],
      /use a percentage up to 100%, for example 30%/,
    ],
    [
      'an unknown node',
      [on(1, 'crash', 'x')],
      /node "x" does not exist at this point in the timeline; add the node first/,
    ],
    [
      'an action on a node that has not joined yet',
      [add(5, 'n4'), send(4, 'n4')],
      /entry 2 .*at 4 ms\): node "n4" does not exist at this point/,
    ],
    ['a pattern that matches no node', [on(1, 'crash', 'x*')], /no node matches "x\*" at this point in the timeline/],
    ['an empty node list', [on(1, 'crash')], /the node list is empty/],
    ['a heal of an unknown fault', [heal(1, 'storm')], /unknown fault "storm"; active faults: loss-1/],
    ['a heal of an expired fault', [fault(1, 'storm', 5), heal(7, 'storm')], /unknown fault "storm"/],
    [
      'two active faults with the same ID',
      [fault(1, 'storm'), fault(2, 'storm')],
      /fault "storm" is already active; heal it first/,
    ],
    ['a negative duration', [fault(1, 'storm', -5)], /invalid duration -5 ms/],
    [
      'a partition with an unknown node',
      [
        entry(1, {
          do: 'fault',
          fault: { on: { links: 'across', groups: [['x'], ['*']] }, fault: { kind: 'linkFailure' } },
        }),
      ],
      /unknown node "x"/,
    ],
    ['a duplicate link', [link(1, 'n2', 'n1')], /cannot link n2 and n1: they are already linked/],
    ['the removal of a nonexistent link', [unlink(1, 'n1', 'n3')], /unlink n1 and n3: they are not linked/],
    ['a link that is removed twice', [unlink(1, 'n1', 'n2'), unlink(2, 'n2', 'n1')], /entry 2 /],
    ['a self-loop', [link(1, 'n1', 'n1')], /cannot link n1 to itself/],
    ['a link to a removed node', [on(1, 'remove', 'n3'), link(2, 'n1', 'n3')], /node "n3" was removed at 1 ms/],
  ])('planTimeline rejects %s with a helpful message', (_name, entries, message) => {
    expect(() => planTimeline(entries, START)).toThrow(message);
  });

  test('planTimeline reports the 0-based input index of a rejected entry in the error metadata', () => {
    const { metadata } = captureError(() => planTimeline([send(9, 'n1'), on(5, 'resume', 'n1')], START));
    expect(metadata).toMatchObject({ entryIndex: '1' });
  });
});

function workload(process: ArrivalProcess, more: Partial<Workload> = {}): Workload {
  return {
    from: 'any',
    process,
    start: 0,
    end: undefined,
    messages: undefined,
    size: undefined,
    text: undefined,
    ...more,
  };
}

describe('publicationTimes', () => {
  test('a constant-rate workload publishes from its start time up to and including its end time', () => {
    const times = publicationTimes(workload({ kind: 'constant', every: 250 }, { start: 100, end: 600 }), new Random(1));
    expect([...times]).toEqual([100, 350, 600]);
  });

  test('a workload stops after the configured number of messages, even in the middle of a burst', () => {
    expect([...publicationTimes(workload({ kind: 'constant', every: 10 }, { messages: 2 }), new Random(1))]).toEqual([
      0, 10,
    ]);
    expect([
      ...publicationTimes(workload({ kind: 'burst', messages: 3, every: 10 }, { messages: 4 }), new Random(1)),
    ]).toEqual([0, 0, 0, 10]);
  });

  test.each(seeds(5))(
    'the intervals of a Poisson workload have the configured mean and an equal standard deviation (seed %i)',
    (seed) => {
      const times = [
        ...publicationTimes(workload({ kind: 'poisson', every: 200 }, { messages: 20_000 }), new Random(seed)),
      ];
      const intervals = times.map((time, at) => time - (times[at - 1] ?? 0));
      const mean = intervals.reduce((sum, interval) => sum + interval, 0) / intervals.length;
      const deviation = Math.sqrt(
        intervals.reduce((sum, interval) => sum + (interval - mean) ** 2, 0) / intervals.length,
      );
      expect(Math.abs(mean - 200), replayHint(seed)).toBeLessThan(6);
      expect(Math.abs(deviation - 200), replayHint(seed)).toBeLessThan(8);
    },
  );

  test('the times of a Poisson workload are deterministic for a seed and differ between seeds', () => {
    const times = (seed: number) => [
      ...publicationTimes(workload({ kind: 'poisson', every: 50 }, { messages: 50 }), new Random(seed)),
    ];
    expect(times(3)).toEqual(times(3));
    expect(times(3)).not.toEqual(times(4));
  });
});

describe('createMessageText', () => {
  test('generated messages cover the whole size range, including both ends', () => {
    const random = new Random(1);
    const spec = workload({ kind: 'constant', every: 1 }, { size: { min: 1, max: 3 } });
    const sizes = Array.from({ length: 200 }, (_, at) => createMessageText(spec, at + 1, random).length);
    expect(new Set(sizes)).toEqual(new Set([1, 2, 3]));
  });

  test('createMessageText replaces {n} in a custom text with the message number', () => {
    expect(createMessageText(workload({ kind: 'constant', every: 1 }, { text: 'fire {n}!' }), 7, new Random(1))).toBe(
      'fire 7!',
    );
  });
});
