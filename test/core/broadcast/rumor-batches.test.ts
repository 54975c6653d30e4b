// Tests that a node processes a rumor batch as a unit, with the same outcome as for the separate rumors.

import { describe, expect, test, vi } from 'vitest';
import { Delivery } from '../../../src/core/delivery/delivery.js';
import { strategyFactoryFromFunction } from '../../../src/core/dissemination/custom-strategy.js';
import { createContent, NO_ATTRIBUTES } from '../../../src/core/protocol/content.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { type Rumor, routeRumor, rumor, treeStatus } from '../../../src/core/protocol/packet.js';
import { MODES, NodeHarness, peer, type TestMode } from '../node-harness.js';

const [a, b] = [peer(1), peer(2)];

function messages(origin: string, ...ids: readonly number[]): Rumor[] {
  return ids.map((id) => rumor(origin, id, `text ${id}`));
}

function withRequestId(id: number, requestId: string): Rumor {
  return rumor('Ann', id, 'x', undefined, { publishedAt: 0, requestId, requestIndex: 0, previous: undefined });
}

describe('receiving a bundle', () => {
  const badTopic = createContent('x', { ...NO_ATTRIBUTES, topic: '\n' });
  const EVENT_KINDS = ['rumor', 'route', 'released', 'dropped', 'mongering'] as const;
  const longId = 'r'.repeat(LIMITS.requestIdLength + 1);

  /** Returns everything that a node does with a bundle, after it has received `Ann 1` and buffered `Ann 7`. */
  function outcomeOf(rumors: readonly Rumor[], isBundled: boolean, { Harness }: TestMode) {
    const harness = new Harness({ peers: [a, b] }).receive(b, ...messages('Ann', 1, 7)).clear();
    if (isBundled) harness.run((node) => node.receiveBundle(rumors, a, 100));
    else harness.receive(a, ...rumors);
    const all = harness.takeEvents(...EVENT_KINDS);
    const events = EVENT_KINDS.map((kind) => all.filter((event) => event.kind === kind));
    // Tree entries differ by design, because a rumor batch counts as one observation of the tree's quality.
    const sent = harness.takeSent().filter(({ packet }) => packet.kind !== 'tree');
    return { log: harness.log, routes: harness.node.routes.list(), sent, events };
  }

  describe.each(MODES)('in the $name mode', (mode) => {
    test.each([
      ['consecutive rumors', messages('Ann', 2, 3, 4)],
      ['a duplicate and a missing ID', messages('Ann', 1, 2, 3, 3, 5, 6)],
      ['a buffered rumor', messages('Ann', 2, 3, 4, 5, 6, 7, 8, 9)],
      ['several origins', [...messages('Ann', 2, 3), ...messages('Bob', 4, 1, 2, 3)]],
      ['a route rumor', [...messages('Ann', 2), routeRumor('Ann', 3), ...messages('Ann', 4, 5)]],
      ['an invalid topic', [...messages('Ann', 2), rumor('Ann', 3, badTopic), rumor('Ann', 4, badTopic)]],
      ['a binary payload', [...messages('Ann', 2), rumor('Ann', 3, createContent(Uint8Array.of(1)))]],
      ['an invalid request ID', [withRequestId(2, 'r'), withRequestId(3, longId), withRequestId(4, 'r')]],
    ])('a bundle with %s has the same outcome as separate packets', (_what, rumors) => {
      expect(outcomeOf(rumors, true, mode)).toEqual(outcomeOf(rumors, false, mode));
    });
  });

  test('a custom strategy receives each rumor of a rumor batch separately', () => {
    const ids: number[] = [];
    const strategy = strategyFactoryFromFunction(() => ({ onRumor: ({ id }) => void ids.push(id) }));
    new NodeHarness({ peers: [a], strategy }).run((node) => node.receiveBundle(messages('Ann', 1, 2, 3, 4), a, 100));
    expect(ids).toEqual([1, 2, 3, 4]);
  });

  test('the tree strategy passes a rumor batch to the sender for a child once', () => {
    const entry = { origin: 'Ann', nextId: 2, age: 0, hops: 0 };
    const harness = new NodeHarness({ peers: [a, b] })
      .receive(a, treeStatus([]), ...messages('Ann', 1))
      .receive(b, treeStatus([{ ...entry, isWanted: true }]))
      .clear();
    const trySend = vi.spyOn(Delivery.prototype, 'trySend');
    harness.run((node) => node.receiveBundle(messages('Ann', 2, 3, 4), a, 100));
    expect(trySend).toHaveBeenCalledTimes(1);
    trySend.mockRestore();
    expect(harness.takeRumors()).toEqual(messages('Ann', 2, 3, 4).map((each) => ({ rumor: each, to: b })));
  });
});

describe('publishing a batch', () => {
  test('the messages of a batch get consecutive IDs and request indexes', () => {
    const harness = new NodeHarness({ peers: [a] });
    const contents = ['x', 'y', 'z'].map((text) => createContent(text));
    expect(harness.run((node) => node.publishBatch(contents, { requestId: 'r', index: 5 }))).toBe(2);
    expect(harness.takeRumors().map(({ rumor: { id, cluster } }) => [id, cluster?.requestIndex])).toEqual([
      [1, 5],
      [2, 6],
      [3, 7],
    ]);
  });

  test('a batch with an invalid message publishes nothing', () => {
    const { node } = new NodeHarness();
    expect(() => node.publishBatch([createContent('x'), createContent('')])).toThrow('must not be empty');
    expect(node.vector()).toEqual([]);
  });
});
