// The contract tests of the `Engine` interface. Each engine's test file registers the suites that apply to that engine.
// The tests run in the default mode. Tests of behavior that depends on the mode also run in the course mode.

import { expect, test } from 'vitest';
import { nodeNameOf } from '../../../src/core/protocol/epoch.js';
import type { NodeEvent } from '../../../src/core/protocol/events.js';
import { settings } from '../../../src/core/protocol/settings.js';
import type { NetworkObserver } from '../../../src/testbed/engines/network-observer.js';
import { RELIABLE_DISK } from '../../../src/testbed/scenario/disk-behavior.js';
import { DROP } from '../../../src/testbed/scenario/links/link-rule.js';
import {
  advance,
  COURSE_MODE,
  codeOf,
  countRumors,
  DEFAULT_MODE,
  eventuallyConverges,
  eventuallyReceives,
  IDEAL_LINKS,
  type OpenEngine,
  openTestEngine,
} from './test-engine.js';

const MODES = [
  { mode: 'default', options: DEFAULT_MODE, idAfterRestart: 1 },
  { mode: 'course', options: COURSE_MODE, idAfterRestart: 2 },
];

/**
 * Registers the full contract suite. The engine must apply `EngineOptions.behavior` to each datagram, and must be able
 * to restart a node with its state intact.
 */
export function testEngineContract(open: OpenEngine): void {
  testNodeContract(open);
  testSettingsContract(open);

  test('the engine indexes nodes in order and reports their names, states and neighbors', async () => {
    const engine = await openTestEngine(open);
    expect(engine.names).toEqual(['n0', 'n1', 'n2', 'n3']);
    expect([engine.find('n2'), engine.find('absent'), engine.state(3)]).toEqual([2, undefined, 'up']);
    expect(new Set(engine.neighbors(1))).toEqual(new Set([0, 2]));
    expect([engine.areLinked(0, 3), engine.areLinked(0, 2)]).toEqual([true, false]);
  });

  test('a network is converged initially, and again after all nodes receive the published messages', async () => {
    const engine = await openTestEngine(open);
    expect(await eventuallyConverges(engine)).toBe(true);
    await Promise.all([engine.publish(0, 'one'), engine.publish(2, 'two')]);
    expect(await eventuallyConverges(engine)).toBe(true);
    for (const node of [0, 1, 2, 3]) {
      const entries = engine.vector(node).map(({ identifier, nextId }) => `${nodeNameOf(identifier)} ${nextId}`);
      expect(entries.toSorted()).toEqual(['n0 2', 'n2 2']);
    }
  });

  test('a new node receives no messages until it is linked, and then catches up', async () => {
    const engine = await openTestEngine(open);
    await engine.publish(0, 'early');
    expect(await eventuallyConverges(engine)).toBe(true);
    const late = await engine.add({ name: 'late' });
    expect([late, engine.names[late], engine.state(late), [...engine.neighbors(late)]]).toEqual([4, 'late', 'up', []]);
    await advance(engine, 300);
    expect(countRumors(engine, late, 'n0')).toBe(0);
    await engine.link(late, 2);
    expect(await eventuallyReceives(engine, late, 'n0', 1)).toBe(true);
    await engine.publish(late, 'thanks');
    expect(await eventuallyReceives(engine, 0, 'late', 1)).toBe(true);
  });

  test('a removed link carries no messages until it is restored', async () => {
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line' });
    await engine.publish(0, 'before');
    expect(await eventuallyConverges(engine)).toBe(true);
    await engine.unlink(0, 1);
    expect([engine.areLinked(1, 0), [...engine.neighbors(0)]]).toEqual([false, []]);
    await engine.publish(0, 'meanwhile');
    await advance(engine, 1_500);
    expect(countRumors(engine, 1, 'n0')).toBe(1);
    await engine.link(1, 0);
    expect(await eventuallyReceives(engine, 1, 'n0', 2)).toBe(true);
  });

  test.each(['unlink', 'remove'])('the datagrams that a paused node has buffered do not undo %s', async (command) => {
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line' });
    await engine.publish(0, 'before');
    expect(await eventuallyConverges(engine)).toBe(true);
    await engine.pause(1);
    await engine.publish(0, 'buffered');
    await advance(engine, 300);
    await (command === 'unlink' ? engine.unlink(0, 1) : engine.remove(0));
    await engine.resume(1);
    await advance(engine, 300);
    expect([...engine.neighbors(1)]).toEqual([]);
  });

  test('the engine rejects invalid link changes and reports valid changes to observers', async () => {
    const engine = await openTestEngine(open);
    const changes: string[] = [];
    engine.observe({
      onLinkChange: (_at, a, b, isUp) => void changes.push(`${Math.min(a, b)} ${Math.max(a, b)} ${isUp}`),
    });
    expect(await codeOf(engine.link(0, 1))).toBe('INVALID_STATE');
    expect(await codeOf(engine.link(1, 1))).toBe('INVALID_STATE');
    await expect(engine.link(1, 1)).rejects.toThrow(/^cannot link \S+ to itself/);
    expect(await codeOf(engine.unlink(0, 2))).toBe('INVALID_STATE');
    expect(changes).toEqual([]);
    await engine.link(2, 0);
    await engine.unlink(0, 2);
    expect(changes).toEqual(['0 2 true', '0 2 false']);
  });

  test('a removed node loses its links and cannot be restarted, and its name cannot be reused', async () => {
    const engine = await openTestEngine(open);
    await engine.remove(1);
    expect([engine.state(1), [...engine.neighbors(0)], [...engine.neighbors(1)]]).toEqual(['removed', [3], []]);
    expect(await codeOf(engine.add({ name: 'n1' }))).toBe('NAME_IN_USE');
    expect(await codeOf(engine.restart(1, 'kept'))).toBe('INVALID_STATE');
    expect(await codeOf(engine.link(0, 1))).toBe('INVALID_STATE');
    await engine.publish(0, 'hello');
    expect(await eventuallyReceives(engine, 2, 'n0', 1)).toBe(true);
  });

  test('the engine rejects invalid commands with the matching error code', async () => {
    const engine = await openTestEngine(open);
    expect(await codeOf(engine.crash(17))).toBe('UNKNOWN_NODE');
    expect(await codeOf(engine.restart(0, 'kept'))).toBe('INVALID_STATE');
    expect(await codeOf(engine.resume(0))).toBe('INVALID_STATE');
    expect(await codeOf(engine.add({ name: 'odd', settings: { antiEntropy: -1 } }))).toBe('INVALID_SETTING');
    expect(await codeOf(engine.add({ name: 'a\nb' }))).toBe('INVALID_NAME');
    await engine.crash(0);
    expect(await codeOf(engine.publish(0, 'hello'))).toBe('INVALID_STATE');
    expect(await codeOf(engine.pause(0))).toBe('INVALID_STATE');
    expect(engine.names).toHaveLength(4);
  });

  test('observers receive every node state change in order', async () => {
    const engine = await openTestEngine(open);
    const changes: string[] = [];
    engine.observe({ onNodeChange: (_at, node, change) => void changes.push(`${node} ${change}`) });
    await engine.add({ name: 'late' });
    await engine.crash(0);
    await engine.restart(0, 'kept');
    await engine.pause(1);
    await engine.resume(1);
    await engine.crash(1);
    await engine.restart(1, 'lost');
    await engine.remove(4);
    expect(changes).toEqual([
      '4 added',
      '0 crashed',
      '0 restarted',
      '1 paused',
      '1 resumed',
      '1 crashed',
      '1 restarted-without-state',
      '4 removed',
    ]);
  });

  testLinkBehavior(open);

  test('scheduled actions run in time order unless they are canceled', async () => {
    const engine = await openTestEngine(open);
    const done: string[] = [];
    const { now } = engine.time;
    engine.time.at(now + 60, () => done.push('second'));
    engine.time.at(now + 30, () => done.push('first'));
    engine.time.at(now + 40, () => done.push('never'))();
    expect(await engine.time.until(() => done.length === 2, 5_000)).toBe(true);
    expect(done).toEqual(['first', 'second']);
    expect(engine.time.now).toBeGreaterThanOrEqual(now + 60);
  });

  test('actions with the same time run in the order in which they were scheduled', async () => {
    const { time } = await openTestEngine(open);
    const done: number[] = [];
    // Many pairs at many fractions of a millisecond, because system timers only rarely reverse a pair.
    const start = time.now + 20;
    const order = Array.from({ length: 2_000 }, (_, index) => index);
    for (const index of order) time.at(start + Math.floor(index / 2) * 0.13, () => done.push(index));
    expect(await time.until(() => done.length === order.length, 10_000)).toBe(true);
    expect(done).toEqual(order);
  });

  test('a wait resolves to false on timeout and rejects when its signal aborts', async () => {
    const engine = await openTestEngine(open);
    expect(await engine.time.until(() => false, 50)).toBe(false);
    const giveUp = new AbortController();
    const waiting = engine.time.until(() => false, 3_600_000, giveUp.signal);
    giveUp.abort(new Error('enough'));
    await expect(waiting).rejects.toThrow('enough');
  });

  test('closing the engine rejects pending waits with CLOSED', async () => {
    const engine = await openTestEngine(open);
    const waiting = codeOf(engine.time.until(() => false, 3_600_000));
    await engine.close();
    expect(await waiting).toBe('CLOSED');
  });
}

/**
 * Registers the contract tests whose results depend on where the nodes run. The other tests in `testEngineContract`
 * exercise code that all socket engines share, so they need to run on only one socket engine.
 */
export function testNodeContract(open: OpenEngine, { keepsMemory = true } = {}): void {
  test('observers see each node accept a message exactly once, from one of its neighbors', async () => {
    const engine = await openTestEngine(open);
    const received: { readonly node: number; readonly from: number | undefined }[] = [];
    const observer: NetworkObserver = {
      wants: (kind) => kind === 'rumor',
      onEvent: (_at, node, event: NodeEvent) => {
        if (event.kind === 'rumor') received.push({ node, from: engine.nodeOf(event.from) });
      },
    };
    engine.observe(observer);
    const accepted: [number, string, number, number][] = [];
    const stop = engine.observe({
      onAccepted: (_at, node, origin, id, from) => void accepted.push([node, origin, id, from]),
    });
    expect(await engine.publish(1, 'hello')).toBe(1);
    for (const node of [0, 2, 3]) expect(await eventuallyReceives(engine, node, 'n1', 1)).toBe(true);
    expect(accepted.map(([node, origin, id]) => `${node} ${nodeNameOf(origin)} ${id}`).toSorted()).toEqual([
      '0 n1 1',
      '1 n1 1',
      '2 n1 1',
      '3 n1 1',
    ]);
    expect(accepted.every(([node, , , from]) => (node === 1 ? from === -1 : engine.areLinked(node, from)))).toBe(true);
    stop();
    await engine.publish(1, 'again');
    expect(await eventuallyConverges(engine)).toBe(true);
    expect(accepted).toHaveLength(4);
    const haveAllReceived = () => [0, 2, 3].every((node) => received.some((each) => each.node === node));
    expect(await engine.time.until(haveAllReceived, 5_000)).toBe(true);
    expect(received.every(({ node, from }) => from !== undefined && engine.areLinked(node, from))).toBe(true);
  });

  test.each(MODES)(
    'a node with storage restores its log after a crash, even if all its peers are down ($mode mode)',
    async ({ options }) => {
      const engine = await openTestEngine(open, { ...options, nodes: 2, topology: 'line', storage: RELIABLE_DISK });
      await engine.publish(0, 'yours');
      await engine.publish(1, 'mine');
      expect(await eventuallyConverges(engine)).toBe(true);
      await engine.control(1)?.storage?.saved();
      for (const node of [0, 1]) await engine.crash(node);
      await engine.restart(1, 'lost');
      expect([await eventuallyReceives(engine, 1, 'n0', 1), await eventuallyReceives(engine, 1, 'n1', 1)]).toEqual([
        true,
        true,
      ]);
    },
  );

  test.each(MODES)(
    'a node that lost its state recovers its message from a peer and continues with ID $idAfterRestart ($mode mode)',
    async ({ options, idAfterRestart }) => {
      const engine = await openTestEngine(open, { ...options, nodes: 2, topology: 'line' });
      expect(await engine.publish(1, 'of my first life')).toBe(1);
      expect(await eventuallyConverges(engine)).toBe(true);
      await engine.crash(1);
      await engine.restart(1, 'lost');
      expect(await eventuallyReceives(engine, 1, 'n1', 1)).toBe(true);
      expect(await engine.publish(1, 'of my second life')).toBe(idAfterRestart);
      expect(await eventuallyReceives(engine, 0, 'n1', 2)).toBe(true);
    },
  );

  test('a paused node accepts no messages until it is resumed', async () => {
    const engine = await openTestEngine(open, { nodes: 3, topology: 'line' });
    await engine.pause(2);
    expect(engine.state(2)).toBe('paused');
    await engine.publish(0, 'hello');
    expect(await eventuallyReceives(engine, 1, 'n0', 1)).toBe(true);
    await advance(engine, 300);
    expect(countRumors(engine, 2, 'n0')).toBe(0);
    await engine.resume(2);
    expect(await eventuallyReceives(engine, 2, 'n0', 1)).toBe(true);
  });

  test('a message that is still waiting to be published fails when its node crashes', async () => {
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line' });
    for (const node of [0, 1]) await engine.crash(node);
    await engine.restart(0, 'lost');
    const outcome = codeOf(engine.publish(0, 'waits for the messages of the earlier epoch', true));
    await advance(engine, 100);
    await engine.crash(0);
    expect(['CLOSED', 'INVALID_STATE']).toContain(await outcome);
  });

  (keepsMemory ? testRecoveryWithMemory : testRecoveryWithoutMemory)(open);
}

/** Registers the tests that check that the engine passes settings and strategies to its nodes. */
export function testSettingsContract(open: OpenEngine): void {
  test("a node's own settings override the network's settings", async () => {
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line', settings: settings({ antiEntropy: 300 }) });
    const talker = await engine.add({ name: 'talker', settings: { routeRumorInterval: 100 } });
    await engine.link(talker, 0);
    expect(await eventuallyReceives(engine, 1, 'talker', 3)).toBe(true);
    expect(countRumors(engine, talker, 'n0')).toBe(0);
  });

  test('nodes in simple mode exchange messages', async () => {
    const engine = await openTestEngine(open, { ...COURSE_MODE, nodes: 1, topology: 'line' });
    const [a, b] = [
      await engine.add({ name: 'a', strategy: 'simple' }),
      await engine.add({ name: 'b', strategy: 'simple' }),
    ];
    await engine.link(a, b);
    const received: string[] = [];
    engine.observe({
      wants: (kind) => kind === 'simple',
      onEvent: (_at, node, event) => {
        if (event.kind === 'simple') received.push(`${node} ${event.message.originalName} ${event.message.contents}`);
      },
    });
    expect(await engine.publish(a, 'plain')).toBe(0);
    expect(await engine.time.until(() => received.includes(`${b} a plain`), 5_000)).toBe(true);
  });
}

function testRecoveryWithMemory(open: OpenEngine): void {
  test('a crashed node receives nothing, and catches up after a restart that preserves its state', async () => {
    const engine = await openTestEngine(open);
    await engine.publish(0, 'one');
    expect(await eventuallyConverges(engine)).toBe(true);
    await engine.crash(2);
    expect(engine.state(2)).toBe('down');
    await engine.publish(0, 'two');
    expect(await eventuallyConverges(engine)).toBe(true);
    expect(countRumors(engine, 2, 'n0')).toBeLessThan(2);
    await engine.restart(2, 'kept');
    expect(engine.state(2)).toBe('up');
    expect(await eventuallyReceives(engine, 2, 'n0', 2)).toBe(true);
  });
}

function testRecoveryWithoutMemory(open: OpenEngine): void {
  test('the engine refuses to restore the state of a killed process and suggests a restart that loses state', async () => {
    const engine = await openTestEngine(open, { nodes: 1, topology: 'line' });
    await engine.crash(0);
    await expect(engine.restart(0, 'kept')).rejects.toThrow('restart it with memory lost');
    expect([await codeOf(engine.restart(0, 'kept')), engine.state(0)]).toEqual(['UNSUPPORTED', 'down']);
  });
}

function testLinkBehavior(open: OpenEngine): void {
  test('the link behavior can drop datagrams in one direction only', async () => {
    const losingLinks = { ...IDEAL_LINKS, transitTime: (from: number) => (from === 1 ? DROP : 0) };
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line', behavior: losingLinks });
    const datagrams: { readonly from: number; readonly delay: number; readonly bytes: number }[] = [];
    engine.observe({ onPacket: (_at, from, _to, _kind, bytes, delay) => void datagrams.push({ from, delay, bytes }) });
    await engine.publish(1, 'never delivered');
    await engine.publish(0, 'I am heard');
    expect(await eventuallyReceives(engine, 1, 'n0', 1)).toBe(true);
    await advance(engine, 300);
    expect(countRumors(engine, 0, 'n1')).toBe(0);
    expect(datagrams.some(({ from }) => from === 0) && datagrams.some(({ from }) => from === 1)).toBe(true);
    expect(datagrams.every(({ from, delay, bytes }) => (delay === DROP) === (from === 1) && bytes > 0)).toBe(true);
  });

  test.each(MODES)('the network converges despite corrupted datagrams ($mode mode)', async ({ options }) => {
    let left = 20;
    const corruptingLinks = {
      ...IDEAL_LINKS,
      changeOf: () => (left-- > 0 ? (bytes: Uint8Array) => bytes.map((byte) => byte ^ 0xff) : undefined),
    };
    const engine = await openTestEngine(open, { ...options, behavior: corruptingLinks });
    await engine.publish(0, 'hello');
    expect(await eventuallyConverges(engine)).toBe(true);
    expect([engine.vector(3).length, countRumors(engine, 3, 'n0')]).toEqual([1, 1]);
  });
}
