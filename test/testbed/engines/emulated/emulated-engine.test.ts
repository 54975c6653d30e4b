// Tests EmulatedEngine and its virtual time.

import { describe, expect, onTestFinished, test } from 'vitest';
import { strategyFactoryFromFunction } from '../../../../src/core/dissemination/custom-strategy.js';
import { clusterMode } from '../../../../src/core/protocol/node-mode.js';
import { rumor } from '../../../../src/core/protocol/packet.js';
import { Random } from '../../../../src/core/protocol/random.js';
import { settings } from '../../../../src/core/protocol/settings.js';
import { Digest } from '../../../../src/testbed/engines/digest.js';
import type { EmulatedNodeControl } from '../../../../src/testbed/engines/emulated/emulated-control.js';
import { EmulatedEngine } from '../../../../src/testbed/engines/emulated/emulated-engine.js';
import type { EmulatedOptions } from '../../../../src/testbed/engines/emulated/simulator.js';
import { VirtualTime } from '../../../../src/testbed/engines/emulated/virtual-time.js';
import { EVENT_LOOP, type EventLoop } from '../../../../src/testbed/engines/time-slicing.js';
import { RELIABLE_DISK } from '../../../../src/testbed/scenario/disk-behavior.js';
import { uniformDelay } from '../../../../src/testbed/scenario/faults/fault.js';
import { makeLinks } from '../../../../src/testbed/scenario/topology/registry.js';
import { seeds } from '../../../support/seeds.js';
import { openSimulator, type SimulatorOptions } from '../../../support/simulator.js';
import { testEngineContract } from '../engine-contract.js';
import { DEFAULT_MODE, IDEAL_LINKS } from '../test-engine.js';

const QUIET = settings({ antiEntropy: 0, originExpiry: 0, startupStatusPeers: 0 });

function open(options: Partial<EmulatedOptions> = {}): EmulatedEngine {
  const links = makeLinks('line', 3, new Random(1));
  const nodes = ['ann', 'bob', 'cid'].map((name) => ({ name }));
  const network = EmulatedEngine.open({
    ...DEFAULT_MODE,
    seed: 1,
    settings: QUIET,
    behavior: { ...IDEAL_LINKS, transitTime: () => 20 },
    links,
    nodes,
    ...options,
  });
  onTestFinished(() => network.close());
  return network;
}

describe('EmulatedEngine', () => {
  testEngineContract((options) => EmulatedEngine.open({ ...options, audit: { invariants: true, digest: undefined } }));
});

test('virtual time stops at the exact millisecond at which the awaited condition becomes true', async () => {
  const network = open();
  await network.publish(0, 'hello');
  expect(await network.time.until(() => network.nextId(2, network.node(0).origin) > 1, 10_000)).toBe(true);
  expect(network.time.now).toBe(40);
  expect(network.time.toWall(network.time.now)).toBe(Date.UTC(2000, 0, 1) + 40);
});

test('concurrent waits on the emulator each resolve at their own virtual time', async () => {
  const network = open();
  const times: number[] = [];
  const note = () => void times.push(network.time.now);
  await network.publish(0, 'hello');
  const waits = [1, 2].map((node) =>
    network.time.until(() => network.nextId(node, network.node(0).origin) > 1, 10_000).then(note),
  );
  await Promise.all([
    ...waits,
    network.time.until(() => false, 33).then(note),
    network.time.until(() => false, 500).then(note),
  ]);
  expect(times).toEqual([20, 33, 40, 500]);
});

test('a waiting caller resumes before an action that is scheduled for the same millisecond', async () => {
  const network = open();
  const done: string[] = [];
  network.time.at(20, () => done.push('planned'));
  network.observe({
    onAccepted: (_at, node) => {
      if (node !== 1) return;
      network.time.requestPause();
      queueMicrotask(() => done.push('answered'));
    },
  });
  await network.publish(0, 'hello');
  await network.time.until(() => false, 30);
  expect(done).toEqual(['answered', 'planned']);
});

test('the emulator spreads a busy millisecond over several event-loop iterations, and wait conditions see only the state at its end', {
  tags: ['slow'],
}, async () => {
  const links = makeLinks('star', 10_000, new Random(1));
  const nodes = Array.from({ length: 10_000 }, (_, node) => ({ name: `n${node}` }));
  let iterations = 0;
  const loop: EventLoop = {
    ...EVENT_LOOP,
    now: () => 0,
    soon: (act) => void (iterations++, setImmediate(act)),
    later: () => {},
  };
  const network = open({
    links,
    nodes,
    loop,
    settings: settings({ startupStatusPeers: 8 }),
    behavior: { ...IDEAL_LINKS, transitTime: () => 0 },
  });
  const seen = new Set<number>();
  await network.time.until(() => seen.add(network.work).size < 0, 0);
  expect(network.time.now).toBe(0);
  expect(seen).toEqual(new Set([network.work]));
  expect(iterations).toBeGreaterThan(3);
});

test('the emulator processes fewer events per batch if the network has stdio nodes', async () => {
  const eventLimits: number[] = [];
  const runUntil = (_condition: () => boolean, _limit: number, maxEvents: number): boolean =>
    eventLimits.push(maxEvents) === 0;
  const simulation = {
    now: 0,
    work: 0,
    isIdle: false,
    isDue: true,
    isInterrupted: false,
    hasPrograms: true,
    runUntil,
  };
  await new VirtualTime(simulation, EVENT_LOOP, () => {}).until(() => false, 0);
  expect(eventLimits).toEqual([200]);
});

test('the clock schedules one slice at a time, even if its actions issue commands', async () => {
  let [scheduled, mostScheduled] = [0, 0];
  const soon = (act: () => void): void => {
    mostScheduled = Math.max(mostScheduled, ++scheduled);
    EVENT_LOOP.soon(() => {
      scheduled--;
      act();
    });
  };
  const simulation = {
    now: 0,
    work: 0,
    isIdle: false,
    isDue: false,
    isInterrupted: false,
    hasPrograms: false,
    runUntil: (_condition: () => boolean, ms: number): boolean => (simulation.now += ms) < 0,
  };
  const time = new VirtualTime(simulation, { ...EVENT_LOOP, soon }, () => {});
  for (let at = 1; at <= 20; at++) time.at(at, () => time.scheduleSlice());
  await time.until(() => false, 30);
  expect([time.now, mostScheduled]).toEqual([30, 1]);
});

test('cutting a link drops packets in flight, even if the link is restored before they would arrive', async () => {
  const network = open();
  await network.publish(0, 'hello');
  network.time.at(5, () => void network.unlink(0, 1));
  network.time.at(10, () => void network.link(0, 1));
  await network.time.until(() => network.time.now >= 30, 30);
  expect(network.nextId(1, network.node(0).origin)).toBe(1);
});

test('a paused node buffers up to 256 datagrams and receives them when it resumes', async () => {
  const network = open();
  await network.pause(1);
  await network.publish(0, 'hello');
  await network.time.until(() => false, 30);
  await network.resume(1);
  expect(network.nextId(1, network.node(0).origin)).toBe(2);
  await network.pause(1);
  network.act(0, () => {
    for (let id = 2; id < 302; id++) network.transmit(rumor(network.node(0).origin, id, 'more'), network.peer(1), 20);
  });
  await network.time.until(() => false, 30);
  await network.resume(1);
  expect(network.nextId(1, network.node(0).origin)).toBe(2 + 256);
});

test('a published message survives a power failure and is reported as accepted after the restart', async () => {
  const network = open({ storage: { ...RELIABLE_DISK, syncLatency: { min: 20, max: 20 }, powerLoss: 1 } });
  const accepted: string[] = [];
  network.observe({ onAccepted: (_at, node, origin, id) => void accepted.push(`${node} ${origin} ${id}`) });
  await network.publish(0, 'hello');
  const { origin: firstOrigin } = network.node(0);
  await network.crash(0);
  accepted.length = 0;
  await network.restart(0, 'lost');
  expect([network.nextId(0, firstOrigin), accepted]).toEqual([2, [`0 ${firstOrigin} 1`]]);
});

test('watchers read every message of a sync that exceeds the memory limit of the log', async () => {
  const network = open({
    settings: { ...QUIET, maxLogEntries: 10 },
    storage: { ...RELIABLE_DISK, syncLatency: { min: 20, max: 20 } },
  });
  const control = network.control(0) as EmulatedNodeControl;
  const log = control.query((node) => node.log);
  const read: number[] = [];
  // Like a watcher, the listener reads only after the emulator has yielded.
  control.onChange(() =>
    queueMicrotask(() => {
      for (let position = Math.max(log.oldest, read.length); position < log.end; position++) read.push(position);
    }),
  );
  control.command((node) => Array.from({ length: 50 }, () => node.publish('hello')));
  await network.time.until(() => false, 100);
  expect(read).toEqual(Array.from({ length: 50 }, (_, position) => position));
  expect([log.oldest, log.end]).toEqual([0, 50]);
});

test('a restarted node sees the link changes that were made while it was down', async () => {
  const network = open();
  await network.crash(1);
  await network.unlink(0, 1);
  await network.link(0, 2);
  await network.restart(1, 'kept');
  const peersOf = (node: number) =>
    (network.control(node) as EmulatedNodeControl).query((at) =>
      Array.from(at.neighbors, (peer) => network.nodeOf(peer)),
    );
  expect([0, 1, 2].map(peersOf)).toEqual([[2], [2], [1, 0]]);
});

test('a wait without a timeout stays pending while the emulated network is idle and continues after the next command', async () => {
  const network = open();
  const waiting = network.time.until(() => network.nextId(2, network.node(0).origin) > 1, Number.POSITIVE_INFINITY);
  await new Promise(setImmediate);
  await network.publish(0, 'hello');
  expect(await waiting).toBe(true);
});

test('a wait without a timeout stays pending if the last event passes before its condition is true', async () => {
  const network = open();
  await network.publish(0, 'first');
  const waiting = network.time.until(() => network.nextId(2, network.node(0).origin) > 2, Number.POSITIVE_INFINITY);
  while (!network.isIdle) await new Promise(setImmediate);
  expect(network.now).toBeLessThan(Number.POSITIVE_INFINITY);
  await network.publish(0, 'second');
  expect(await waiting).toBe(true);
});

test('virtual time advances in proportion to real time while a speed is set', async () => {
  let real = 0;
  const iterations: (() => void)[] = [];
  const loop: EventLoop = {
    ...EVENT_LOOP,
    now: () => real,
    soon: (act) => iterations.push(act),
    later: (_ms, act) => iterations.push(act),
  };
  const network = open({ loop });
  const pass = (ms: number) => {
    real += ms;
    for (const iteration of iterations.splice(0)) iteration();
  };
  network.time.setSpeed(10);
  void network.publish(0, 'hello');
  pass(1);
  expect([network.time.now, network.nextId(1, network.node(0).origin)]).toEqual([10, 1]);
  pass(1);
  expect([network.time.now, network.nextId(1, network.node(0).origin)]).toEqual([20, 2]);
  pass(100);
  expect([network.time.now, network.nextId(2, network.node(0).origin)]).toEqual([1_020, 2]);
  network.time.setSpeed(0);
  pass(100);
  expect(network.time.now).toBe(1_020);
});

test('a very low speed does not delay the commands that follow it', async () => {
  const network = open();
  network.time.setSpeed(1e-6);
  await new Promise(setImmediate);
  network.time.setSpeed(0);
  expect(await network.time.until(() => network.time.now >= 10, 10)).toBe(true);
});

test('a member that is removed finishes its disk writes and hands over their messages', async () => {
  const network = open({ mode: clusterMode('test'), membership: { seedNodes: [] }, storage: RELIABLE_DISK });
  await network.time.until(() => false, 1_000);
  const { origin } = network.node(0);
  network.act(0, (node) => node.publish('not synced yet'));
  await network.remove(0);
  expect(await network.time.until(() => network.nextId(1, origin) === 2, 10_000)).toBe(true);
});

test('setSpeed rejects negative, infinite and NaN speeds', () => {
  const network = open();
  for (const speed of [-1, Number.NaN, Number.POSITIVE_INFINITY])
    expect(() => network.time.setSpeed(speed)).toThrow('real time');
});

test('an error in a scheduled action stops the clock, closes the nodes and rejects all waits', async () => {
  const network = open({ audit: { invariants: true, digest: undefined } });
  const control = network.control(0) as EmulatedNodeControl;
  const waiting = network.time.until(() => false, 10_000);
  network.time.at(10, () => {
    throw new Error('it rains');
  });
  await expect(waiting).rejects.toThrow('it rains');
  expect(control.closing.aborted).toBe(true);
  await expect(network.time.until(() => true, 0)).rejects.toThrow('it rains');
});

test('EmulatedEngine rejects duplicate node names', () => {
  expect(() => open({ nodes: ['ann', 'bob', 'ann'].map((name) => ({ name })) })).toThrow('"ann"');
});

test("if a wait's condition throws an error, only that wait is rejected", async () => {
  const network = open();
  const odd = network.time.until(() => {
    throw new Error('odd');
  }, 100);
  const even = network.time.until(() => false, 100);
  await expect(odd).rejects.toThrow('odd');
  expect(await even).toBe(false);
});

const simulate = (options: Partial<SimulatorOptions> = {}) =>
  openSimulator({ links: makeLinks('ring', 10, new Random(1)), seed: 1, settings: settings({}), ...options });

test('the event queue drains if anti-entropy and origin expiry are disabled', () => {
  const simulator = simulate({ settings: settings({ antiEntropy: 0, originExpiry: 0 }), linkRule: () => 5 });
  expect(simulator.runUntil(() => simulator.isQuiet, 100_000)).toBe(true);
  expect(simulator.now).toBeLessThan(100_000);
  simulator.run(10_000_000);
  expect(simulator.isQuiet).toBe(true);
});

test("interrupting the simulator at an event limit does not change the run's digest", () => {
  const simulators = [Number.POSITIVE_INFINITY, 3].map((maxEvents) => {
    const digest = new Digest();
    const simulator = simulate({ digest, linkRule: () => 20 });
    let stops = 0;
    for (
      const condition = (): boolean => simulator.now >= 2_000;
      !simulator.runUntil(condition, 2_000 - simulator.now, maxEvents);
    )
      stops += simulator.network.isInterrupted ? 1 : 0;
    return { stops, digest: digest.hex() };
  });
  expect(simulators[0]?.stops).toBe(0);
  expect(simulators[1]?.stops).toBeGreaterThan(10);
  expect(simulators[1]?.digest).toBe(simulators[0]?.digest);
});

test('a run has the same traffic whether the emulator passes packets and packet bundles as objects or as encoded bytes', {
  tags: ['slow'],
}, () => {
  const run = (encoded: boolean) => {
    const random = new Random(3);
    const simulator = simulate({
      links: makeLinks('regular:4', 30, random),
      linkRule: uniformDelay({ min: 5, max: 50 }, random),
      encoded,
    });
    simulator.run(2_500);
    for (let text = 0; text < 40; text++) simulator.publish(text % 3, `text ${text}`);
    simulator.runUntil(() => simulator.accepted === 40 * 30, 60_000);
    const out = Object.entries(simulator.counters.byKind).map(([kind, { packetsOut, bytesOut }]) => [
      kind,
      packetsOut,
      bytesOut,
    ]);
    return { now: simulator.now, events: simulator.network.events, out };
  };
  expect(run(false)).toEqual(run(true));
  expect(run(false).out.find(([kind]) => kind === 'bundle')?.[1]).toBeGreaterThan(0);
});

test("a custom strategy's first message is sent immediately, without waiting for a capability exchange", async () => {
  const receivedAt: number[] = [];
  const strategy = strategyFactoryFromFunction((node) => {
    for (const peer of node.peers) node.sendMessage(Uint8Array.of(1), peer);
    return { onMessage: () => void receivedAt.push(node.now) };
  });
  const network = open({ strategy: { name: 'greeting', ...strategy } });
  const others: string[] = [];
  network.observe({ onPacket: (_at, _from, _to, kind) => void others.push(kind) });
  await network.time.until(() => false, 1_000);
  expect([receivedAt, others]).toEqual([[20, 20, 20, 20], []]);
});

test.each(seeds(40))(
  'waits on the emulator complete even if link delays are fractions of a millisecond (seed %i)',
  async (seed) => {
    const behavior = { ...IDEAL_LINKS, transitTime: uniformDelay({ min: 0.001, max: 5 }, new Random(seed)) };
    const network = open({ seed, behavior, settings: settings({ antiEntropy: 50 }) });
    for (let text = 0; text < 20; text++) {
      await network.publish(0, `${text}`);
      await network.time.until(() => !Number.isInteger(network.time.now), 2_000);
      expect(await network.time.until(() => false, 7)).toBe(false);
    }
  },
);
