// Tests delivery assertions, the diagnosis of missing rumors, and RunMonitor.

import { describe, expect, test, vi } from 'vitest';
import { rumor, status } from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import { settings } from '../../../src/core/protocol/settings.js';
import { checkAssertion, type RecordedRun } from '../../../src/testbed/checker/assertions.js';
import { DeliveryObstacleFinder } from '../../../src/testbed/checker/missing-rumors.js';
import { RunMonitor } from '../../../src/testbed/checker/run-monitor.js';
import type { Engine } from '../../../src/testbed/engines/engine.js';
import type { ObservedNodeInfo } from '../../../src/testbed/engines/network-observer.js';
import type { NetworkReport } from '../../../src/testbed/recording/network-report.js';
import { NO_NODE, Recorder } from '../../../src/testbed/recording/recorder.js';
import { type Assertion } from '../../../src/testbed/scenario/assertion.js';
import { ActiveFaults } from '../../../src/testbed/scenario/faults/active-faults.js';
import type { LinkFault } from '../../../src/testbed/scenario/faults/fault.js';
import { COURSE_2018 } from '../../../src/testbed/scenario/programs/courses/peerster.js';
import { makeLinks } from '../../../src/testbed/scenario/topology/registry.js';

const NAMES = ['a', 'b', 'c'];
const LINKS = makeLinks('line', NAMES.length, new Random(1));
const UNEVENTFUL_RUN = {
  violations: [],
  findIdConflicts: () => [],
  unsent: [],
  heldSince: () => undefined,
  uptimesOf: () => [{ since: 0, until: Infinity, isResumed: false }],
  reportLagMs: 0,
  hasCheckedTraffic: false,
  hasProgramFailed: false,
  hasSelfPublishingNodes: false,
  hasSimpleNodes: false,
  lacksStorage: () => false,
};

describe('delivery assertions', () => {
  const delivered = (within: number | undefined): Assertion => ({
    kind: 'delivered',
    to: ['*'],
    fraction: 1,
    within,
    by: undefined,
  });

  /**
   * Checks an assertion for a run in which a publishes at 1,100 ms, b delivers at 1,120 ms, and c delivers at
   * `acceptedAt`.
   */
  const check = (assertion: Assertion, acceptedAt?: number, startedAt = 0) => {
    const recorder = new Recorder(NAMES.length);
    recorder.onAccepted(1_100, 0, 'a', 1, NO_NODE);
    recorder.onAccepted(1_120, 1, 'a', 1, 0);
    if (acceptedAt !== undefined) recorder.onAccepted(acceptedAt, 2, 'a', 1, 1);
    const report = () => expect.fail('delivery assertions must not compute the expensive network report');
    return checkAssertion(assertion, {
      report,
      recorder,
      runningNodes: [0, 1, 2],
      names: NAMES,
      warmUpEnd: 1_000,
      isOrdered: true,
      ...UNEVENTFUL_RUN,
      uptimesOf: (node) => [{ since: node === 2 ? startedAt : 0, until: Infinity, isResumed: false }],
    });
  };

  test('the "delivered" assertion fails if a delivery is late, and measures a new node\'s latency from the time that node started', () => {
    expect(check(delivered(50), 1_151).passed).toBe(false);
    expect(check(delivered(51), 1_151).passed).toBe(true);
    expect(check(delivered(50), 9_050, 9_000).passed).toBe(true);
  });

  test('the "coverage" assertion ignores nodes that start after the assertion\'s deadline', () => {
    expect(check({ kind: 'coverage', to: ['*'], at: 500, atLeast: 1 }, 9_050, 9_000).passed).toBe(true);
  });

  test('the noneLost assertion reports which message is missing and on which node', () => {
    expect(check({ kind: 'noneLost' })).toMatchObject({
      passed: false,
      measured: expect.stringContaining('1 of 3 deliveries missing: message 1 from a never reached c'),
    });
  });
});

describe('deadlines of a node that restarts', () => {
  /** Checks an assertion for a run in which a publishes at 100 ms, and b is down from 1,000 ms to 2,000 ms. */
  const check = (assertion: Assertion, beforeCrash: (recorder: Recorder) => void, reportLagMs = 0) => {
    const recorder = new Recorder(2);
    recorder.onAccepted(100, 0, 'a', 1, NO_NODE);
    beforeCrash(recorder);
    recorder.onNodeChange(2_000, 1, 'restarted-without-state');
    const restarting = [
      { since: 0, until: 1_000, isResumed: false },
      { since: 2_000, until: Infinity, isResumed: false },
    ];
    const uptimesOf = (node: number) => (node === 1 ? restarting : UNEVENTFUL_RUN.uptimesOf());
    const run = { ...UNEVENTFUL_RUN, recorder, names: ['a', 'b'], warmUpEnd: 0, uptimesOf, reportLagMs };
    return checkAssertion(assertion, run as unknown as RecordedRun);
  };

  test('a failure distinguishes a message that a node has lost from a message that never arrived', () => {
    const deliver = (recorder: Recorder) => recorder.onAccepted(200, 1, 'a', 1, 0);
    expect(check({ kind: 'noneLost' }, deliver).measured).toMatch(/message 1 from a is missing at b$/);
    expect(check({ kind: 'noneLost' }, () => {}).measured).toMatch(/message 1 from a never reached b$/);
  });

  test('a gap counts until the node loses its memory', () => {
    const skip = (recorder: Recorder) => recorder.onSkipped(200, 1, 'a', 1, 1);
    expect([150, 500, 2_500].map((by) => check({ kind: 'converged', by }, skip).passed)).toEqual([false, true, false]);
  });

  test('a node on real sockets is not blamed for a delivery that it had no time to report', () => {
    expect(check({ kind: 'converged', by: 700 }, () => {}, 200).measured).toMatch(/^50%/);
    expect(check({ kind: 'converged', by: 900 }, () => {}, 200).isInconclusive).toBe(true);
  });
});

test('the inOrder assertion treats a duplicate delivery as a definite failure, but does not treat an out-of-order delivery as one', () => {
  const check = (...ids: number[]) => {
    const recorder = new Recorder(NAMES.length);
    for (const [at, id] of ids.entries()) recorder.onAccepted(at, 1, 'a', id, 0);
    const report = () => ({ outOfOrder: recorder.order.report() }) as NetworkReport;
    const run = {
      report,
      recorder,
      runningNodes: [0, 1, 2],
      names: NAMES,
      warmUpEnd: 0,
      isOrdered: true,
      ...UNEVENTFUL_RUN,
    };
    return checkAssertion({ kind: 'inOrder' }, run);
  };
  expect(check(1, 2, 1, 3)).toMatchObject({
    passed: false,
    isCertain: true,
    measured: 'b processed message 1 from a twice',
  });
  expect(check(2, 1, 3)).toEqual({
    assertion: expect.any(String),
    passed: false,
    measured: '3 delivered out of order',
  });
});

describe('DeliveryObstacleFinder', () => {
  /** Returns the obstacles for `node` in a line of three nodes in which only node a has the rumor. */
  const obstaclesOf = (node: number, fault: LinkFault['fault'], groups = [['a'], ['b']]) => {
    const on: LinkFault['on'] = { links: 'oneWay', groups };
    const faults = new ActiveFaults(new Random(1), NAMES, [{ id: 'wall', on, fault }]);
    const engine = {
      names: NAMES,
      counts: { up: NAMES.length },
      state: () => 'up',
      nextId: (at: number) => (at === 0 ? 2 : 1),
      neighbors: (at: number) =>
        new Set(Array.from({ length: LINKS.degree(at) }, (_, place) => LINKS.neighbor(at, place))),
      control: () => undefined,
    } as unknown as Engine;
    const recorder = new Recorder(NAMES.length);
    return new DeliveryObstacleFinder({ engine, recorder }, (from, to) => faults.affecting(from, to)).find({
      node,
      origin: 'a',
      first: 1,
      last: 1,
    });
  };

  test("DeliveryObstacleFinder reports a failed link on a missing rumor's path even if the link is not adjacent to the waiting node", () => {
    expect(obstaclesOf(2, { kind: 'linkFailure' })).toEqual([
      { kind: 'link-failure', from: 0, to: 1, faults: ['wall'] },
    ]);
  });

  test('DeliveryObstacleFinder reports packet loss on the link from a neighbor that has the rumor', () => {
    expect(obstaclesOf(1, { kind: 'loss', probability: 0.5 })).toEqual([
      { kind: 'packet-loss', from: 0, to: 1, faults: ['wall'], lossRate: 0.5 },
      { kind: 'waiting', from: 0, to: 1, dueInMs: undefined },
    ]);
  });

  test('DeliveryObstacleFinder ignores a failed link between two nodes that are both missing the rumor', () => {
    expect(obstaclesOf(1, { kind: 'linkFailure' }, [['b'], ['c']])).toEqual([
      { kind: 'waiting', from: 0, to: 1, dueInMs: undefined },
    ]);
  });
});

describe('RunMonitor', () => {
  const makeMonitor = () =>
    new RunMonitor({
      course: COURSE_2018,
      usesMongering: true,
      usesStatusExchange: true,
      ackTimeout: 1_000,
      links: LINKS,
      isVirtual: true,
    });

  test('RunMonitor names a limit that the traffic has exceeded, and "conforms" is then inconclusive', async () => {
    const monitor = makeMonitor();
    const nodes = { nameOf: (node: number) => `n${node}`, settingsOf: () => settings({}), isSimple: () => false };
    const [checker] = monitor.attach(nodes as unknown as ObservedNodeInfo).packetObservers ?? [];
    for (let at = 0; at < 20; at++)
      checker?.arrived?.(rumor('n0', 1, `text ${at}`), { at, from: 0, to: 1, bytes: new Uint8Array() }, false);
    const problem = 'some traffic was not checked, because the checker tracks at most 16 texts per rumor ID';
    expect((await monitor.observations())?.remark).toBe(problem);
    const { trackingProblem } = monitor;
    const run = { ...UNEVENTFUL_RUN, recorder: new Recorder(2), hasCheckedTraffic: true, trackingProblem };
    expect(checkAssertion({ kind: 'conforms', requirement: 'R6' }, run as unknown as RecordedRun)).toMatchObject({
      passed: false,
      isInconclusive: true,
      measured: problem,
    });
  });

  test('RunMonitor cancels its periodic check when it is closed', () => {
    const cancel = vi.fn<() => void>();
    const monitor = makeMonitor();
    monitor.start({ kind: 'processes', time: { now: 0, at: () => cancel } } as unknown as Engine);
    expect(cancel).not.toHaveBeenCalled();
    monitor.close();
    expect(cancel).toHaveBeenCalledOnce();
  });

  test('RunMonitor attaches the output lines from the time of a protocol violation, even if the violation is detected much later', async () => {
    const monitor = makeMonitor();
    const nodes = { nameOf: (node: number) => `n${node}`, settingsOf: () => settings({}), isSimple: () => false };
    const [checker] = monitor.attach(nodes as unknown as ObservedNodeInfo).packetObservers ?? [];
    const ticks: (() => void)[] = [];
    const time = { now: 0, at: (_at: number, tick: () => void) => ticks.push(tick) };
    const printed = async () => Array.from({ length: 100 }, (_, line) => ({ at: 1_000 * line, text: `line ${line}` }));
    monitor.start({ kind: 'processes', time, printed, observe: () => {} } as unknown as Engine);
    checker?.sent?.(status([]), { at: 5_000, from: 0, to: 1, bytes: new Uint8Array() });
    time.now = 99_000;
    ticks[0]?.();
    const silent = (await monitor.observations())?.violations.find(
      ({ requirement, node }) => requirement === 'A1' && node === 'n0',
    );
    expect(silent?.outputLines.map(({ at }) => at)).toContain(5_000);
  });
});
