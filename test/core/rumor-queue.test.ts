// Tests which rumors of a link's queue may overtake history (L14 in docs/reference/protocol.md).

import { describe, expect, test } from 'vitest';
import type { NodeComponents } from '../../src/core/delivery/components.js';
import type { SendCause } from '../../src/core/delivery/link/cursor.js';
import { RumorQueue } from '../../src/core/delivery/link/rumor-queue.js';
import { INITIAL_WINDOW_BYTES } from '../../src/core/peers/congestion.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import type { Origin } from '../../src/core/rumors/origin.js';
import type { RumorStore } from '../../src/core/rumors/rumor-store.js';
import { NodeHarness, originOf, peer, rumorFrom } from './node-harness.js';

const a = peer(1);

/** Returns a queue for a neighbor that is missing the given number of interleaved rumors from each origin. */
function openQueue(counts: Record<string, number>) {
  const harness = new NodeHarness({ peers: [a] });
  const { context } = harness.node;
  const rumors = harness.node.rumors as RumorStore;
  const append = (name: string) => harness.receive(a, rumorFrom(name, harness.nextId(name), 'x'.repeat(200)));
  const find = (name: string) => rumors.find(originOf(name)) as Origin;
  for (let id = 1; id <= Math.max(...Object.values(counts)); id++)
    for (const [name, count] of Object.entries(counts)) if (id <= count) append(name);
  const queue = new RumorQueue(
    { rumors, context, settings: DEFAULT_SETTINGS } as unknown as NodeComponents,
    DEFAULT_SETTINGS,
  );
  for (const [name, count] of Object.entries(counts)) queue.add(find(name), 1, count + 1, 'repair');
  /** Queues a new message, and returns whether its origin has a cursor with the priority of new rumors. */
  const addMessage = (name: string, cause: SendCause): boolean => {
    append(name);
    const origin = find(name);
    queue.add(origin, 1, origin.nextId, cause);
    queue.plan(INITIAL_WINDOW_BYTES);
    return queue.cursors.get(origin)?.isBackground === false;
  };
  return { queue, addMessage };
}

describe('RumorQueue', () => {
  test.each(['push', 'relay', 'repair'] as const)('gives priority to a new message with the cause %s', (cause) => {
    expect(openQueue({ Ann: 300 }).addMessage('Ann', cause)).toBe(true);
  });

  test('admits a new message from a Status while long origins occupy the window', () => {
    const { queue, addMessage } = openQueue(Object.fromEntries(Array.from('ABCDEFGH', (name) => [name, 100])));
    queue.plan(INITIAL_WINDOW_BYTES);
    expect(addMessage('Ann', 'repair')).toBe(true);
  });

  test('keeps a long history in the order of the log although its origin has a new message', () => {
    expect(openQueue({ Ann: 1_100 }).addMessage('Ann', 'push')).toBe(false);
  });

  test('lets only a short history overtake other origins after the budget has been spent', () => {
    const counts = { A: 1_000, B: 500, C: 270, D: 135, E: 70, F: 36, G: 100, H: 30 };
    const { addMessage } = openQueue(counts);
    expect(Object.keys(counts).filter((name) => !addMessage(name, 'push'))).toEqual(['G']);
  });
});
