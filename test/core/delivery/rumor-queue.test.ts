// Tests which origins of a sender's queue get a cursor, and which rumors may overtake backfill (L14 in
// docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import type { NodeComponents } from '../../../src/core/delivery/components.js';
import type { SendCause } from '../../../src/core/delivery/sender/cursor.js';
import { RumorQueue } from '../../../src/core/delivery/sender/rumor-queue.js';
import { INITIAL_WINDOW_BYTES } from '../../../src/core/peers/congestion.js';
import { joinOrigin } from '../../../src/core/protocol/epoch.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import { DEFAULT_SETTINGS } from '../../../src/core/protocol/settings.js';
import type { Origin } from '../../../src/core/rumors/origin.js';
import { NodeHarness, originOf, peer, rumorFrom } from '../node-harness.js';

const a = peer(1);

/** More origins than a queue has cursors. */
const MANY_ORIGINS = 1_100;

function createQueue({ node }: NodeHarness): RumorQueue {
  const queue: RumorQueue = new RumorQueue(node['parts'], DEFAULT_SETTINGS, (origin) => queue.remove(origin));
  return queue;
}

/** Returns an empty queue, and the origins of a log that has one message from each epoch that `nameOf` assigns. */
function openEpochs(nameOf: (index: number) => string) {
  const harness = new NodeHarness({ peers: [a] });
  const names = Array.from({ length: MANY_ORIGINS }, (_, at) => joinOrigin(nameOf(at), `${at}`.padStart(16, '0')));
  harness.receive(a, ...names.map((origin) => ({ ...rumorFrom('Ann', 1, 'x'), origin })));
  return { queue: createQueue(harness), origins: harness.node['parts'].rumors.origins };
}

/** Returns a queue for a neighbor that is missing the given number of interleaved rumors from each origin. */
function openQueue(counts: Record<string, number>) {
  const harness = new NodeHarness({ peers: [a] });
  const { rumors } = harness.node['parts'];
  const append = (name: string) => harness.receive(a, rumorFrom(name, harness.nextId(name), 'x'.repeat(200)));
  const find = (name: string) => rumors.find(originOf(name)) as Origin;
  for (let id = 1; id <= Math.max(...Object.values(counts)); id++)
    for (const [name, count] of Object.entries(counts)) if (id <= count) append(name);
  const queue = createQueue(harness);
  for (const [name, count] of Object.entries(counts)) queue.add(find(name), 1, count + 1, 'repair');
  /** Queues a new message, and returns whether its origin has a cursor with the priority of new rumors. */
  const addMessage = (name: string, cause: SendCause): boolean => {
    append(name);
    const origin = find(name);
    queue.add(origin, 1, origin.nextId, cause);
    queue.planBackfill(INITIAL_WINDOW_BYTES);
    return queue.cursors.get(origin)?.priority === 'foreground';
  };
  return { queue, addMessage };
}

/** Returns an empty queue, and the origins of a log in which each origin's rumors follow those of the previous one. */
function openLog(counts: readonly number[]) {
  const harness = new NodeHarness({ peers: [a] });
  for (const [at, count] of counts.entries())
    harness.receive(a, ...Array.from({ length: count }, (_, index) => rumorFrom(`n${at}`, index + 1, 'x'.repeat(200))));
  return { queue: createQueue(harness), origins: harness.node['parts'].rumors.origins as [Origin, ...Origin[]] };
}

describe('RumorQueue', () => {
  test.each(['push', 'relay', 'repair'] as const)('gives priority to a new message with the cause %s', (cause) => {
    expect(openQueue({ Ann: 300 }).addMessage('Ann', cause)).toBe(true);
  });

  test('admits a new message from a Status while long origins occupy the window', () => {
    const { queue, addMessage } = openQueue(Object.fromEntries(Array.from('ABCDEFGH', (name) => [name, 100])));
    queue.planBackfill(INITIAL_WINDOW_BYTES);
    expect(addMessage('Ann', 'repair')).toBe(true);
  });

  test('admits all long origins of the slice although they exceed the room', () => {
    const { queue } = openQueue(Object.fromEntries(Array.from('ABCDEFGH', (name) => [name, 100])));
    queue.planBackfill(INITIAL_WINDOW_BYTES);
    expect(queue.cursors.size).toBe(8);
  });

  test('admits all long ranges of live rumors although they exceed the room of the foreground', () => {
    const harness = new NodeHarness({ peers: [a] });
    const queue = createQueue(harness);
    for (const name of 'ABCDEFGH')
      harness.receive(a, ...Array.from({ length: 32 }, (_, at) => rumorFrom(name, at + 1, 'x'.repeat(500))));
    for (const origin of harness.node['parts'].rumors.origins) queue.add(origin, 1, origin.nextId, 'repair');
    queue.planBackfill(INITIAL_WINDOW_BYTES);
    expect([...queue.cursors.values()].filter(({ priority }) => priority === 'foreground')).toHaveLength(8);
  });

  test('admits the oldest origin although cursors that wait for the slice exceed the room', () => {
    const { queue, origins } = openLog([20, 100, 100, 100, 100, 100, 100]);
    const [oldest, ...later] = origins;
    for (const origin of later) queue.add(origin, 1, origin.nextId, 'relay');
    queue.add(oldest, 1, oldest.nextId, 'repair');
    queue.planBackfill(INITIAL_WINDOW_BYTES);
    expect(queue.cursors.has(oldest)).toBe(true);
  });

  test('admits a short origin while the neighbor refuses the origins that fill the room', () => {
    const { queue } = openQueue({ A: 100, B: 100, C: 100, D: 100, E: 1 });
    queue.planBackfill(INITIAL_WINDOW_BYTES);
    expect(queue.cursors.size).toBe(4);
    for (const cursor of queue.cursors.values()) {
      cursor.pause(0, DEFAULT_SETTINGS.ackTimeout);
      queue.updateTurn(cursor);
    }
    queue.planBackfill(INITIAL_WINDOW_BYTES);
    expect(queue.cursors.size).toBe(5);
  });

  test('lets a push go without a grant after the refusal of a flight that has arrived', () => {
    const { queue, origins } = openLog([2]);
    const [origin] = origins;
    const refusal = { origin: origin.name, nextId: 2, ranges: [], isRefused: true };
    queue.openCursor(origin, 2).updatePermission(refusal, 0, DEFAULT_SETTINGS.ackTimeout, DEFAULT_SETTINGS.ackTimeout);
    queue.add(origin, 2, 3, 'push');
    expect(queue.readyCount).toBe(1);
  });

  test('delays a recent origin while another node supplies an old origin', () => {
    const { queue, origins } = openLog([300, 40]);
    for (const origin of origins) queue.add(origin, 1, origin.nextId, 'relay');
    const [old, recent] = queue.cursors.values();
    old?.pause(0, DEFAULT_SETTINGS.ackTimeout);
    queue.planBackfill(INITIAL_WINDOW_BYTES);
    expect(recent?.waitsForSlice(queue.order)).toBe(true);
  });

  test('keeps a long backfill in the order of the log although its origin has a new message', () => {
    expect(openQueue({ Ann: 1_100 }).addMessage('Ann', 'push')).toBe(false);
  });

  test('lets only a short backfill overtake other origins after the budget has been spent', () => {
    const counts = { A: 1_000, B: 500, C: 270, D: 135, E: 70, F: 36, G: 100, H: 30 };
    const { addMessage } = openQueue(counts);
    expect(Object.keys(counts).filter((name) => !addMessage(name, 'push'))).toEqual(['G']);
  });

  test('queues only stored rumors to a neighbor that was ahead and has lost its data', () => {
    const { queue, origins } = openEpochs(() => 'Ann');
    const cursor = queue.openCursor(origins[0] as Origin, 10);
    queue.add(cursor.origin, 1, 2, 'repair');
    expect(cursor).toMatchObject({ next: 1, end: 2 });
  });

  test('admits a waiting origin after the origins that took all cursors have arrived', () => {
    const { queue, origins } = openEpochs((at) => `n${at}`);
    const last = origins.at(-1) as Origin;
    for (const origin of origins.slice(0, -1)) queue.add(origin, 1, 2, 'push');
    queue.add(last, 1, 2, 'repair');
    queue.planBackfill(INITIAL_WINDOW_BYTES);
    for (const cursor of queue.cursors.values()) queue.updateTurn(Object.assign(cursor, { next: 2, peerNextId: 2 }));
    queue.planBackfill(INITIAL_WINDOW_BYTES);
    expect([...queue.cursors.keys()]).toEqual([last]);
  });

  test.each([
    ['one node', () => 'Ann'],
    ['many nodes', (at: number) => `n${at % 10}`],
  ])('gives an epoch the cursor of a later epoch if the later epochs of %s have taken all cursors', (_, nameOf) => {
    const { queue, origins } = openEpochs(nameOf);
    const [first, ...later] = origins as [Origin, ...Origin[]];
    for (const origin of later) queue.add(origin, 1, 2, 'relay');
    const { size } = queue.cursors;
    queue.add(first, 1, 2, 'repair');
    expect([queue.cursors.has(first), queue.cursors.size]).toEqual([true, size]);
    expect(origins.every((origin) => queue.hasUnsent(origin))).toBe(true);
  });

  test('does not hold back the cursors of later epochs for a waiting epoch that cannot get a cursor', () => {
    const { queue, origins } = openEpochs(() => 'Ann');
    queue.add(origins[0] as Origin, 1, 2, 'repair');
    for (const origin of origins.slice(-LIMITS.heldEpochs)) queue.add(origin, 1, 2, 'relay');
    queue.planBackfill(INITIAL_WINDOW_BYTES);
    expect([...queue.cursors.values()].some((cursor) => !cursor.waitsForSlice(queue.order))).toBe(true);
  });

  test('sends only as many old epochs of a node at a time as the neighbor can defer, but also the latest epoch', () => {
    const { queue, origins } = openEpochs(() => 'Ann');
    for (const origin of origins) queue.add(origin, 1, 2, 'relay');
    queue.planBackfill(INITIAL_WINDOW_BYTES);
    expect([...queue.cursors.keys()]).toEqual([...origins.slice(0, LIMITS.heldEpochs), origins.at(-1)]);
  });
});

test('RumorQueue does not queue a finished epoch again after an earlier epoch has taken its cursor', () => {
  const harness = new NodeHarness({ peers: [a] });
  const parts = harness.node.context as unknown as NodeComponents;
  const [first, ...later] = Array.from({ length: LIMITS.heldEpochs + 1 }, (_, at) => {
    const name = joinOrigin('Ann', String(at).padStart(16, '0'));
    harness.receive(a, rumor(name, 1, 'x', undefined, rumorFrom('Ann', 1, 'x').cluster));
    return parts.rumors.find(name) as Origin;
  }) as [Origin, ...Origin[]];
  const queue: RumorQueue = new RumorQueue(parts, DEFAULT_SETTINGS, (origin) => queue.remove(origin));
  for (const origin of later) queue.openCursor(origin, origin.nextId).kind = 'backfill';
  queue.add(first, 1, first.nextId, 'repair');
  expect(queue.cursors.has(first)).toBe(true);
  expect(later.filter((origin) => queue.hasUnsent(origin)).map(({ name }) => name)).toEqual([]);
});
