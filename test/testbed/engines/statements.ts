import { expect, test } from 'vitest';
import type { NodeEvent } from '../../../src/core/protocol/events.js';
import { settings } from '../../../src/core/protocol/settings.js';
import type { NetworkObserver } from '../../../src/testbed/engines/network-observer.js';
import { RELIABLE_DISK } from '../../../src/testbed/scenario/disk-behavior.js';
import { DROP } from '../../../src/testbed/scenario/links/link-rule.js';
import {
  advance,
  codeOf,
  eventuallyConverges,
  eventuallyHolds,
  IDEAL_LINKS,
  type OpenEngine,
  openTestEngine,
} from './test-engine.js';

/** What holds of every network whose links ask `EngineOptions.behavior` of each datagram, and whose nodes may keep their memory across a crash. */
export function engineStatements(open: OpenEngine): void {
  nodeStatements(open);
  settingStatements(open);

  test('nodes are numbers in their order, and have names', async () => {
    const engine = await openTestEngine(open);
    expect(engine.names).toEqual(['n0', 'n1', 'n2', 'n3']);
    expect([engine.find('n2'), engine.find('nobody'), engine.state(3)]).toEqual([2, undefined, 'up']);
    expect(new Set(engine.neighbors(1))).toEqual(new Set([0, 2]));
    expect([engine.areLinked(0, 3), engine.areLinked(0, 2)]).toEqual([true, false]);
  });

  test('a network that has said nothing has converged; one in which something was said has once all hold it', async () => {
    const engine = await openTestEngine(open);
    expect(await eventuallyConverges(engine)).toBe(true);
    await Promise.all([engine.publish(0, 'one'), engine.publish(2, 'two')]);
    expect(await eventuallyConverges(engine)).toBe(true);
    for (const node of [0, 1, 2, 3]) {
      const held = engine.vector(node).map(({ identifier, nextId }) => `${identifier} ${nextId}`);
      expect(held.toSorted()).toEqual(['n0 2', 'n2 2']);
    }
  });

  test('a node that joins has nothing until it is linked, and everything afterward', async () => {
    const engine = await openTestEngine(open);
    await engine.publish(0, 'early');
    expect(await eventuallyConverges(engine)).toBe(true);
    const late = await engine.add({ name: 'late' });
    expect([late, engine.names[late], engine.state(late), [...engine.neighbors(late)]]).toEqual([4, 'late', 'up', []]);
    await advance(engine, 300);
    expect(engine.nextId(late, 'n0')).toBe(1);
    await engine.link(late, 2);
    expect(await eventuallyHolds(engine, late, 'n0', 1)).toBe(true);
    await engine.publish(late, 'thanks');
    expect(await eventuallyHolds(engine, 0, 'late', 1)).toBe(true);
  });

  test('nothing crosses a link that was cut, until it is made again', async () => {
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line' });
    await engine.publish(0, 'before');
    expect(await eventuallyConverges(engine)).toBe(true);
    await engine.unlink(0, 1);
    expect([engine.areLinked(1, 0), [...engine.neighbors(0)]]).toEqual([false, []]);
    await engine.publish(0, 'meanwhile');
    await advance(engine, 1_500);
    expect(engine.nextId(1, 'n0')).toBe(2);
    await engine.link(1, 0);
    expect(await eventuallyHolds(engine, 1, 'n0', 2)).toBe(true);
  });

  test('linking twice and cutting what is not there are refused; what changes is told', async () => {
    const engine = await openTestEngine(open);
    const changes: string[] = [];
    engine.observe({
      onLinkChange: (_at, a, b, isUp) => void changes.push(`${Math.min(a, b)} ${Math.max(a, b)} ${isUp}`),
    });
    expect(await codeOf(engine.link(0, 1))).toBe('INVALID_STATE');
    expect(await codeOf(engine.link(1, 1))).toBe('INVALID_STATE');
    expect(await codeOf(engine.unlink(0, 2))).toBe('INVALID_STATE');
    expect(changes).toEqual([]);
    await engine.link(2, 0);
    await engine.unlink(0, 2);
    expect(changes).toEqual(['0 2 true', '0 2 false']);
  });

  test('a node that was removed is gone for good, with its links and its name', async () => {
    const engine = await openTestEngine(open);
    await engine.remove(1);
    expect([engine.state(1), [...engine.neighbors(0)], [...engine.neighbors(1)]]).toEqual(['removed', [3], []]);
    expect(await codeOf(engine.add({ name: 'n1' }))).toBe('NAME_IN_USE');
    expect(await codeOf(engine.restart(1, 'kept'))).toBe('INVALID_STATE');
    expect(await codeOf(engine.link(0, 1))).toBe('INVALID_STATE');
    await engine.publish(0, 'hello');
    expect(await eventuallyHolds(engine, 2, 'n0', 1)).toBe(true);
  });

  test('what cannot be done is refused and changes nothing', async () => {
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

  test('changes of nodes are told as they happen', async () => {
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

  behaviorStatements(open);

  test('what is to happen at a time happens then, unless it is called off', async () => {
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

  test('who waits in vain is told so in time, who gives up is told why', async () => {
    const engine = await openTestEngine(open);
    expect(await engine.time.until(() => false, 50)).toBe(false);
    const giveUp = new AbortController();
    const waiting = engine.time.until(() => false, 3_600_000, giveUp.signal);
    giveUp.abort(new Error('enough'));
    await expect(waiting).rejects.toThrow('enough');
  });

  test('once it is closed, nobody waits any more', async () => {
    const engine = await openTestEngine(open);
    const waiting = codeOf(engine.time.until(() => false, 3_600_000));
    await engine.close();
    expect(await waiting).toBe('CLOSED');
  });
}

/**
 * What the nodes of a network have to do for it, wherever they live. The rest of `engineStatements` holds of every network on sockets if it holds of one: it is
 * the same code.
 */
export function nodeStatements(open: OpenEngine, { remembers: keepsMemory = true } = {}): void {
  test('a text reaches every node, is told once for each, and who delivered it is a neighbor, as in the events of the nodes', async () => {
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
    for (const node of [0, 2, 3]) expect(await eventuallyHolds(engine, node, 'n1', 1)).toBe(true);
    expect(accepted.map(([node, origin, id]) => `${node} ${origin} ${id}`).toSorted()).toEqual([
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

  test('a node whose log is on a disk has it again after a crash, also while nobody else is there', async () => {
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line', storage: RELIABLE_DISK });
    await engine.publish(0, 'yours');
    await engine.publish(1, 'mine');
    expect(await eventuallyConverges(engine)).toBe(true);
    await engine.control(1)?.storage?.saved();
    for (const node of [0, 1]) await engine.crash(node);
    await engine.restart(1, 'lost');
    expect([await eventuallyHolds(engine, 1, 'n0', 1), await eventuallyHolds(engine, 1, 'n1', 1)]).toEqual([
      true,
      true,
    ]);
  });

  test('a node that lost its memory gets everything again, and its ids go on', async () => {
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line' });
    expect(await engine.publish(1, 'of my first life')).toBe(1);
    expect(await eventuallyConverges(engine)).toBe(true);
    await engine.crash(1);
    await engine.restart(1, 'lost');
    expect(await eventuallyHolds(engine, 1, 'n1', 1)).toBe(true);
    expect(await engine.publish(1, 'of my second life')).toBe(2);
    expect(await eventuallyHolds(engine, 0, 'n1', 2)).toBe(true);
  });

  test('a paused node does nothing until it is resumed', async () => {
    const engine = await openTestEngine(open, { nodes: 3, topology: 'line' });
    await engine.pause(2);
    expect(engine.state(2)).toBe('paused');
    await engine.publish(0, 'hello');
    expect(await eventuallyHolds(engine, 1, 'n0', 1)).toBe(true);
    await advance(engine, 300);
    expect(engine.nextId(2, 'n0')).toBe(1);
    await engine.resume(2);
    expect(await eventuallyHolds(engine, 2, 'n0', 1)).toBe(true);
  });

  (keepsMemory ? recoveryWithMemory : recoveryWithoutMemory)(open);
}

/** What nodes do by their settings, which each engine hands them. */
export function settingStatements(open: OpenEngine): void {
  test('nodes that sign take one another for genuine, also one that has lost its memory', async () => {
    const engine = await openTestEngine(open, { nodes: 3, topology: 'line', settings: settings({ signatures: 1 }) });
    await engine.publish(1, 'before');
    expect(await eventuallyConverges(engine)).toBe(true);
    await engine.crash(1);
    await engine.restart(1, 'lost');
    await engine.publish(1, 'after');
    for (const node of [0, 1, 2]) expect(await eventuallyHolds(engine, node, 'n1', 2)).toBe(true);
  });

  test('a node may have settings of its own over those of the network', async () => {
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line', settings: settings({ antiEntropy: 300 }) });
    const talker = await engine.add({ name: 'talker', settings: { routeRumorInterval: 100 } });
    await engine.link(talker, 0);
    expect(await eventuallyHolds(engine, 1, 'talker', 3)).toBe(true);
    expect(engine.nextId(talker, 'n0')).toBe(1);
  });

  test('nodes in simple mode talk to one another', async () => {
    const engine = await openTestEngine(open, { nodes: 1, topology: 'line' });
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

function recoveryWithMemory(open: OpenEngine): void {
  test('a node that crashed gets nothing; with its memory it goes on from there', async () => {
    const engine = await openTestEngine(open);
    await engine.publish(0, 'one');
    expect(await eventuallyConverges(engine)).toBe(true);
    await engine.crash(2);
    expect(engine.state(2)).toBe('down');
    await engine.publish(0, 'two');
    expect(await eventuallyConverges(engine)).toBe(true);
    expect(engine.nextId(2, 'n0')).toBeLessThan(3);
    await engine.restart(2, 'kept');
    expect(engine.state(2)).toBe('up');
    expect(await eventuallyHolds(engine, 2, 'n0', 2)).toBe(true);
  });
}

function recoveryWithoutMemory(open: OpenEngine): void {
  test('a node that cannot keep its memory says what to do instead', async () => {
    const engine = await openTestEngine(open, { nodes: 1, topology: 'line' });
    await engine.crash(0);
    await expect(engine.restart(0, 'kept')).rejects.toThrow('restart it with memory lost');
    expect([await codeOf(engine.restart(0, 'kept')), engine.state(0)]).toEqual(['UNSUPPORTED', 'down']);
  });
}

function behaviorStatements(open: OpenEngine): void {
  test('links do to datagrams what they are told to, one direction at a time', async () => {
    const losingLinks = { ...IDEAL_LINKS, transitTime: (from: number) => (from === 1 ? DROP : 0) };
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line', behavior: losingLinks });
    const datagrams: { readonly from: number; readonly delay: number; readonly bytes: number }[] = [];
    engine.observe({ onPacket: (_at, from, _to, _kind, bytes, delay) => void datagrams.push({ from, delay, bytes }) });
    await engine.publish(1, 'nobody hears me');
    await engine.publish(0, 'I am heard');
    expect(await eventuallyHolds(engine, 1, 'n0', 1)).toBe(true);
    await advance(engine, 300);
    expect(engine.nextId(0, 'n1')).toBe(1);
    expect(datagrams.some(({ from }) => from === 0) && datagrams.some(({ from }) => from === 1)).toBe(true);
    expect(datagrams.every(({ from, delay, bytes }) => (delay === DROP) === (from === 1) && bytes > 0)).toBe(true);
  });

  test('a datagram that arrives damaged does no harm: what it said arrives all the same', async () => {
    let left = 20;
    const corruptingLinks = {
      ...IDEAL_LINKS,
      changeOf: () => (left-- > 0 ? (bytes: Uint8Array) => bytes.map((byte) => byte ^ 0xff) : undefined),
    };
    const engine = await openTestEngine(open, { behavior: corruptingLinks });
    await engine.publish(0, 'hello');
    expect(await eventuallyConverges(engine)).toBe(true);
    expect(engine.vector(3)).toEqual([{ identifier: 'n0', nextId: 2 }]);
  });
}
