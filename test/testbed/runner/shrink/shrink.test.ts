// Tests the shrinking of a failing scenario and the individual reduction steps.

import { describe, expect, test } from 'vitest';
import { PeersterError } from '../../../../src/core/protocol/errors.js';
import { Digest } from '../../../../src/testbed/engines/digest.js';
import type { ProgramEvent, ProgramResponse } from '../../../../src/testbed/engines/foreign-nodes/stdio-protocol.js';
import { formatNetworkFile } from '../../../../src/testbed/network-file/write/network-file.js';
import {
  reconnectAroundRemovedNodes,
  ShrinkSearch,
  shrinkList,
  withoutNodes,
  withoutTimelineConflicts,
} from '../../../../src/testbed/runner/shrink/search.js';
import {
  expandGeneratedEvents,
  findFailurePoint,
  type ShrinkResult,
  shrink,
  sizeOf,
} from '../../../../src/testbed/runner/shrink/shrink.js';
import { runTrial, type TrialFailure } from '../../../../src/testbed/runner/shrink/trial.js';
import type { Scenario } from '../../../../src/testbed/scenario/scenario.js';
import { fakePrograms } from '../../../support/fake-programs.js';
import { runScenarioOnce } from '../../../support/scenarios.js';
import { read } from '../../network-file/files.js';

const NETWORK = `
nodes: 12
topology: regular:3
strategy: mongering
links: { delay: 10-40 ms }
workload: { every: 200 ms, messages: 15 }
`;

const SEED = 3;
const OPTIONS = {
  seed: SEED,
  invariants: false,
  timeoutMs: 60_000,
  signal: new AbortController().signal,
  onTrial: () => {},
};

const shrinkAll = (text: string): Promise<ShrinkResult | undefined> => shrink(read(`${NETWORK}${text}`), OPTIONS);

async function smallestOf(text: string): Promise<Scenario> {
  return ((await shrinkAll(text)) as ShrinkResult).smallest.scenario;
}

/** A faulty program that prints its client's messages as delivered but never sends them to any peer. */
const neverForwards = (event: ProgramEvent): ProgramResponse => ({
  actions: event.event === 'send' ? [{ kind: 'print', text: `HAVE ${event.text}` }] : [],
  lines: [],
});

describe('shrink', () => {
  test('shrink reduces a failure caused by a long partition to two nodes, one fault and one message', {
    tags: ['slow'],
  }, async () => {
    const smallest = await smallestOf(`
timeline:
  - {at: 500 ms, crash: n9}
  - {at: 800 ms, loss: 50%, on: n5, for: 300 ms, id: noise}
  - {at: 1 s, partition: [[n1, n2, n3], "*"], for: 3 s}
  - {at: 1.5 s, restart: n9, memory: kept}
assert: [inOrder, {delivered: {within: 2 s}}]`);
    expect(sizeOf(smallest)).toEqual({ nodes: 2, links: 1, steps: 1, messages: 1 });
    expect(smallest.assertions).toMatchObject([{ kind: 'delivered', within: 2_000 }]);
    expect(formatNetworkFile(smallest)).toMatch(/^ {2}- \{ at: .*, (linkFailure|partition): .* \}$/m);
  });

  test('shrink keeps a permanent partition instead of reproducing the failure with a missing link', {
    tags: ['slow'],
  }, async () => {
    const smallest = await smallestOf(`
timeout: 8 s
timeline: [{at: 1 s, crash: n2}, {at: 1.2 s, partition: [n4, "*"]}]
assert: noneLost`);
    expect(smallest.topology).not.toEqual([]);
    expect(smallest.timeline.map(({ action }) => action.do)).toEqual(['fault']);
  });

  test.each(['coverage: { at: 4 s, atLeast: 99% }', 'residue: { atMost: 0 }'])(
    'shrink keeps the network connected if the failure is an undelivered rumor: %s',
    { tags: ['slow'] },
    async (assertion) => {
      const text = `settings: { antiEntropy: 0, earlyStatusDelay: 0 }\ntimeline: { at: 0, loss: 60% }\nend: 5 s\nassert: { ${assertion} }`;
      const { nodes, links, messages } = sizeOf(await smallestOf(text));
      expect([messages, nodes < 12, links >= nodes - 1]).toEqual([1, true, true]);
    },
  );

  test.each([
    ['assert: { coverage: { at: 4 s, atMost: 5% } }', 'would fail for a network of any size'],
    ['assert: { residue: { atLeast: 50% } }', 'would fail for a network of any size'],
    ['assert: { packetsPerDelivery: { atLeast: 1000 } }', 'would fail for a network of any size'],
    ['timeline: { at: 0, crash: "*" }\nassert: noneLost', 'no messages were published'],
  ])('shrink explains why a failure cannot be usefully reduced: %s', { tags: ['slow'] }, async (text, reason) => {
    await expect(shrinkAll(`end: 5 s\n${text}`)).rejects.toThrow(new RegExp(`cannot shrink ".*": .*${reason}`));
  });

  test('if two assertions fail, shrink chooses the failure that can be reduced', { tags: ['slow'] }, async () => {
    const smallest = await smallestOf(
      'end: 5 s\nassert: [{ packetsLost: { atLeast: 9 } }, { maxHops: { atMost: 1 } }]',
    );
    expect(smallest.assertions).toMatchObject([{ kind: 'maxHops' }]);
  });

  test('shrink identifies the first message as the point of failure in a network that has no links', async () => {
    const scenario = read(
      'nodes: [ann, bob]\ntopology: [[ann, bob]]\nworkload: {from: ann, once: 500 ms}\nend: 2 s\nassert: {delivered: {within: 1 s}}',
    );
    const result = await shrink({ ...scenario, topology: [] }, OPTIONS);
    expect(result?.failurePoint?.reason).toMatch(/^ann published a message/);
  });

  test('shrink keeps a working link if a message was lost because its publisher restarted and lost its state', {
    tags: ['slow'],
  }, async () => {
    const scenario = read(`
nodes: 4
topology: ring
workload: { from: n1, once: 1 s }
timeline:
  - { at: 900 ms, partition: [n1, '*'], for: 130 ms }
  - { at: 1050 ms, crash: n1 }
  - { at: 2 s, restart: n1, memory: lost }
end: 5 s
assert: noneLost`);
    const { smallest } = (await shrink(scenario, OPTIONS)) as ShrinkResult;
    expect(smallest.failure.reachableMs).toBeGreaterThan(0);
    expect(smallest.scenario.topology).not.toEqual([]);
  });

  test('shrink attributes a lost message to downtime if the receiver was down until the origin lost its state', async () => {
    const scenario = read(`
nodes: 2
topology: line
workload: { from: n1, once: 1 s }
timeline:
  - { at: 900 ms, crash: n2 }
  - { at: 2 s, crash: n1 }
  - { at: 3 s, restart: n1, memory: lost }
  - { at: 4 s, restart: n2 }
end: 5 s
assert: noneLost`);
    expect((await runTrial(scenario, { seed: 3, invariants: false }))?.category).toBe('late because of downtime');
  });

  test("shrink rejects a reduced scenario for external nodes if Peerster's built-in nodes would also fail it", async () => {
    const scenario = read(`
nodes: 2
topology: line
programs: { node: cat, interface: stdio, deliveryPattern: ^HAVE (.*) }
workload: { from: n1, once: 0 }
end: 3 s
assert: noneLost`);
    const options = { ...OPTIONS, programStarter: fakePrograms(neverForwards) };
    const search = new ShrinkSearch(
      { scenario, failure: (await runTrial(scenario, options)) as TrialFailure },
      options,
    );
    const withLoss = (probability: number): Scenario => ({
      ...scenario,
      links: [{ on: { links: 'all' }, fault: { kind: 'loss', probability } }],
    });
    expect([await search.tryCandidate(withLoss(0.01)), await search.tryCandidate(withLoss(0.999))]).toEqual([
      true,
      false,
    ]);
  });

  test('expandGeneratedEvents keeps the workload message that caused an external program to exit', async () => {
    const respond = ({ event }: ProgramEvent): ProgramResponse => {
      if (event === 'send') throw new PeersterError('PROGRAM_FAILED', 'n1 exited: killed');
      return { actions: [], lines: [] };
    };
    const scenario = read(
      'nodes: 2\ntopology: line\nprograms: { node: cat, interface: stdio }\nworkload: { from: n1, once: 0 }\nend: 3 s\nassert: noneLost',
    );
    expect(
      (await expandGeneratedEvents(scenario, { ...OPTIONS, programStarter: fakePrograms(respond) })).workload,
    ).toHaveLength(1);
  });

  test('shrink rejects a reduced scenario if the search is aborted before that scenario has been checked with built-in nodes', async () => {
    const stop = new AbortController();
    let isSearching = false;
    const programStarter = fakePrograms(neverForwards, () => isSearching && stop.abort());
    const scenario = read(`
nodes: 3
topology: line
programs: { node: cat, interface: stdio, deliveryPattern: ^HAVE (.*) }
workload: { from: n1, once: 0 }
end: 3 s
assert: noneLost`);
    const options = { ...OPTIONS, signal: stop.signal, programStarter };
    const search = new ShrinkSearch(
      { scenario, failure: (await runTrial(scenario, options)) as TrialFailure },
      options,
    );
    isSearching = true;
    expect([await search.tryCandidate({ ...scenario, end: { kind: 'at', ms: 2_900 } }), search.best]).toEqual([
      false,
      scenario,
    ]);
  });

  test('shrink returns undefined if the scenario passes', async () => {
    expect(await shrinkAll('assert: noneLost')).toBeUndefined();
  });

  test('shrink returns the smallest scenario found so far if the search is aborted', { tags: ['slow'] }, async () => {
    const stop = new AbortController();
    const options = { ...OPTIONS, signal: stop.signal, onTrial: () => stop.abort() };
    const scenario = read(
      `${NETWORK}timeline: [{at: 1 s, partition: [n4, "*"], for: 4 s}]\nassert: {delivered: {within: 1 s}}`,
    );
    const result = (await shrink(scenario, options)) as ShrinkResult;
    expect([result.isDone, result.trialCount]).toEqual([false, 1]);
  });

  test('shrink returns the smallest scenario even if the search for the point of failure is aborted', {
    tags: ['slow'],
  }, async () => {
    const scenario = read(
      `${NETWORK}timeline: [{at: 1 s, partition: [n4, "*"], for: 4 s}]\nassert: {delivered: {within: 1 s}}`,
    );
    const shrinkUntil = async (last: number): Promise<ShrinkResult> => {
      const stop = new AbortController();
      const onTrial = ({ trialCount }: { readonly trialCount: number }): void =>
        void (trialCount === last && setImmediate(() => stop.abort()));
      return (await shrink(scenario, { ...OPTIONS, signal: stop.signal, onTrial })) as ShrinkResult;
    };
    const whole = await shrinkUntil(Number.POSITIVE_INFINITY);
    const ended = await shrinkUntil(whole.trialCount);
    expect(whole.failurePoint).toBeDefined();
    expect([ended.failurePoint, ended.smallest.scenario]).toEqual([undefined, whole.smallest.scenario]);
  });
});

async function fails(scenario: Scenario): Promise<boolean> {
  const { assertionResults } = await runScenarioOnce(scenario, { seed: SEED });
  return assertionResults.some(({ passed, isInconclusive }) => !passed && !isInconclusive);
}

const failurePointOf = (text: string) => findFailurePoint(read(text), { seed: SEED, invariants: false }, fails);

const SQUARE = `
nodes: 4
topology: ring
links: { delay: 20 ms }
strategy: mongering
end: 20 s
assert: { delivered: { to: n3, by: 20 s } }
`;

describe('findFailurePoint', () => {
  test('findFailurePoint identifies the action that removes the only replica of a message', {
    tags: ['slow'],
  }, async () => {
    const failurePoint = await failurePointOf(`${SQUARE}
workload: { from: n1, once: 2 s }
timeline:
  - { at: 1 s, partition: [[n1], "*"], id: wall }
  - { at: 3 s, crash: n4 }
  - { at: 4 s, remove: n1 }
  - { at: 5 s, heal: wall }
`);
    expect(failurePoint).toEqual({ at: 4_000, reason: 'n1 left before it had sent the message to any peer' });
  });

  test('findFailurePoint identifies the restart in which a node loses its state, not the crash that precedes it', async () => {
    const failurePoint = await failurePointOf(`${SQUARE}
workload: { from: n1, once: 2 s }
timeline:
  - { at: 1 s, partition: [[n1], "*"], for: 10 s }
  - { at: 3 s, crash: n1 }
  - { at: 6 s, restart: n1, memory: lost }
`);
    expect(failurePoint).toEqual({
      at: 6_000,
      reason: 'n1 restarted with memory lost before it had sent the message to any peer',
    });
  });

  test('findFailurePoint identifies the point of failure even if links change afterward', async () => {
    const failurePoint = await failurePointOf(`${SQUARE}
workload: { from: n1, once: 2 s }
timeline:
  - { at: 1 s, partition: [[n1], "*"], id: wall }
  - { at: 4 s, remove: n1 }
  - { at: 5 s, unlink: [n2, n3] }
  - { at: 6 s, link: [n2, n3] }
`);
    expect(failurePoint?.at).toBe(4_000);
  });

  test('findFailurePoint identifies the last time at which healing a partition would have met the deadline', async () => {
    const failurePoint = await failurePointOf(`${SQUARE.replace('by: 20 s', 'by: 10 s')}
workload: { from: n1, once: 2 s }
timeline: { at: 1 s, partition: [[n1], "*"] }
`);
    expect(failurePoint?.at).toBeGreaterThan(8_000);
    expect(failurePoint?.at).toBeLessThan(10_000);
    expect(failurePoint?.reason).toMatch(/s after n1 published a message, before it had sent the message to any peer$/);
  });

  test('findFailurePoint identifies the first message if the run fails without any faults', async () => {
    const failurePoint =
      await failurePointOf(`${SQUARE.replace('{ delivered: { to: n3, by: 20 s } }', '{ maxHops: { atMost: 0 } }')}
settings: { antiEntropy: 0 }
workload: [{ from: n1, once: 2 s }, { from: n1, once: 2 s }, { from: n2, once: 4 s }]
`);
    expect(failurePoint).toMatchObject({ at: 2_000, reason: 'n1 published a message' });
  });

  test('findFailurePoint returns undefined if the run passes', async () => {
    expect(await failurePointOf(`${SQUARE}workload: { from: n1, once: 2 s }`)).toBeUndefined();
  });
});

async function digestOf(scenario: Scenario, seed: number): Promise<string> {
  const digest = new Digest();
  await runScenarioOnce(scenario, { seed, audit: { invariants: false, digest } });
  return digest.hex();
}

const SHARED = `
links: { delay: 5-40 ms, loss: 5% }
workload: [{ poisson: 100 ms, messages: 20 }, { from: n2, burst: { messages: 2, every: 300 ms }, until: 1 s, size: 10-90 }]
end: 4 s
`;

describe('expandGeneratedEvents', () => {
  test.each([
    ...['line', 'regular:9', 'erdos'].map((topology) => `nodes: 12\ntopology: ${topology}`),
    'nodes: 9\ntopology: ring\ntimeline: [{at: 1 s, partition: [[n1, n2], "*"], id: a}, {at: 2 s, heal: a}, {at: 1 s, publish: {from: n1, text: hi}}]',
    'nodes: 9\ntopology: ring\ntimeline: [{at: 500 ms, crash: [n3, n4]}, {at: 2 s, restart: [n3, n4]}, {at: 1 s, loss: 90%, on: n1, for: 700 ms}]',
    'nodes: 9\ntopology: ring\nchurn: [{crashes: {every: 300 ms, downtime: 400 ms}, until: 3 s, memory: lost}, {joins: {every: 400 ms, uptime: 1 s}, until: 3 s}]',
    'nodes: 9\nmobility: {range: 40, until: 3 s, move: {randomWaypoint: {width: 90, height: 90, speed: 50}}}',
  ])(
    'expandGeneratedEvents produces a scenario with the same run digest as the original: %s',
    { tags: ['slow'] },
    async (shape) => {
      const scenario = read(`${shape}${SHARED}`);
      // With churn and this seed, a message has to wait for its node to recover from a restart.
      const seed = 12;
      const explicit = await expandGeneratedEvents(scenario, { seed, invariants: false });
      expect(explicit).toMatchObject({ seed, churn: [], mobility: undefined });
      expect(explicit.workload.every(({ from, messages }) => from.length === 1 && messages === 1)).toBe(true);
      const again = read(formatNetworkFile(explicit));
      expect(await digestOf(again, seed)).toBe(await digestOf(scenario, seed));
    },
  );
});

test('sizeOf counts the links of a generated topology and the messages that each sender publishes', () => {
  const workload = '[{ every: 500 ms, messages: 12 }, { from: [n1, n2], every: 1 s, until: 3 s }]';
  const scenario = read(
    `nodes: 10\ntopology: regular:3\nworkload: ${workload}\ntimeline: { at: 0, publish: { from: n1, text: a } }`,
  );
  expect(sizeOf(scenario)).toEqual({ nodes: 10, links: 15, steps: 0, messages: 12 + 2 * 4 + 1 });
});

describe('shrinkList', () => {
  test('shrinkList finds the two required items among 1,000 in fewer than 100 attempts', async () => {
    let tests = 0;
    const items = Array.from({ length: 1_000 }, (_, at) => at);
    const retained = await shrinkList(items, async (some) => {
      tests++;
      return some.includes(17) && some.includes(801);
    });
    expect(retained).toEqual([17, 801]);
    expect(tests).toBeLessThan(100);
  });

  test('shrinkList returns the whole list if every item is required', async () => {
    expect(await shrinkList([1, 2, 3], async (some) => some.length === 3)).toEqual([1, 2, 3]);
  });
});

describe('node removal', () => {
  test('reconnectAroundRemovedNodes links nodes that were connected only through removed nodes', () => {
    const line = [
      ['a', 'b'],
      ['b', 'c'],
      ['c', 'd'],
    ] as const;
    expect(reconnectAroundRemovedNodes(line, new Set(['b', 'c']))).toEqual([['a', 'd']]);
    expect(reconnectAroundRemovedNodes([...line, ['a', 'd']], new Set(['b', 'c']))).toEqual([['a', 'd']]);
  });

  test('reconnectAroundRemovedNodes handles a long line', () => {
    const line = Array.from({ length: 30_000 }, (_, at) => [`n${at}`, `n${at + 1}`] as const);
    const removed = new Set(line.slice(1).map(([name]) => name));
    expect(reconnectAroundRemovedNodes(line, removed)).toEqual([['n0', 'n30000']]);
  });

  test('withoutNodes removes the links, workloads and timeline entries of removed nodes', () => {
    const scenario = read(`
nodes: [ann, bob, eve]
topology: line
workload: [{from: bob, once: 0}, {from: [ann, bob], once: 1 s}]
timeline:
  - {at: 1 s, crash: bob}
  - {at: 2 s, restart: bob}
  - {at: 3 s, partition: [[ann, bob], eve]}
  - {at: 4 s, partition: [bob]}
  - {at: 5 s, linkFailure: all, on: {across: [bob, eve]}}`);
    const explicit = { ...scenario, topology: [['ann', 'bob'] as const, ['bob', 'eve'] as const] };
    const { topology, workload, timeline } = withoutNodes(explicit, new Set(['bob'])) ?? {};
    expect(topology).toEqual([['ann', 'eve']]);
    expect(workload?.map(({ from }) => from)).toEqual([['ann']]);
    expect(timeline?.map(({ at }) => at)).toEqual([3_000]);
  });

  test('withoutNodes returns undefined if an assertion targets only the removed nodes', () => {
    const scenario = read(
      'nodes: [ann, bob]\ntopology: [[ann, bob]]\nworkload: {once: 0}\nassert: {delivered: {to: bob}}',
    );
    expect(withoutNodes(scenario, new Set(['bob']))).toBeUndefined();
  });
});

test('withoutTimelineConflicts removes a restart action if the corresponding crash action was removed', () => {
  const scenario = read(`
nodes: [ann, bob]
topology: [[ann, bob]]
timeline: [{at: 1 s, crash: ann}, {at: 2 s, restart: ann}, {at: 3 s, pause: bob}]`);
  const { timeline } = withoutTimelineConflicts({ ...scenario, timeline: scenario.timeline.slice(1) });
  expect(timeline.map(({ at }) => at)).toEqual([3_000]);
});

test('withoutTimelineConflicts can remove thousands of timeline entries that conflict with the network', () => {
  const steps = Array.from({ length: 5_000 }, (_, at) => ({
    at: at + 1,
    action: { do: 'link', ends: ['ann', 'bob'] } as const,
  }));
  const scenario = { ...read('nodes: [ann, bob]\ntopology: [[ann, bob]]'), timeline: steps };
  expect(withoutTimelineConflicts(scenario).timeline).toEqual([]);
});
