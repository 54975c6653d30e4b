// Tests that a node processes a run of rumors as a unit, with the same outcome as for the separate rumors.

import { describe, expect, test, vi } from 'vitest';
import { Delivery } from '../../src/core/delivery/delivery.js';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { strategyFactoryFromFunction } from '../../src/core/dissemination/custom-strategy.js';
import { createContent, NO_ATTRIBUTES } from '../../src/core/protocol/content.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import { clusterMode } from '../../src/core/protocol/node-mode.js';
import { type Rumor, routeRumor, rumor, treeStatus } from '../../src/core/protocol/packet.js';
import { NodeHarness, type NodeHarnessOptions, peer } from './node-harness.js';

const [a, b] = [peer(1), peer(2)];

function messages(origin: string, ...ids: readonly number[]): Rumor[] {
  return ids.map((id) => rumor(origin, id, `text ${id}`));
}

function withRequestId(id: number, requestId: string): Rumor {
  return rumor('Ann', id, 'x', undefined, { publishedAt: 0, requestId, requestIndex: 0, previous: undefined });
}

describe('receiving a bundle', () => {
  const badTopic = createContent('x', { ...NO_ATTRIBUTES, topic: '\n' });
  const longId = 'r'.repeat(LIMITS.requestIdLength + 1);

  /** Returns everything that a node does with a bundle, after it has received `Ann 1` and buffered `Ann 7`. */
  function outcomeOf(rumors: readonly Rumor[], isBundled: boolean, options: NodeHarnessOptions) {
    const harness = new NodeHarness({ peers: [a, b], ...options }).receive(b, ...messages('Ann', 1, 7)).clear();
    if (isBundled) harness.run((node) => node.receiveBundle(rumors, a, 100));
    else harness.receive(a, ...rumors);
    const events = (['rumor', 'route', 'released', 'dropped', 'mongering'] as const).map((kind) =>
      harness.takeEvents(kind),
    );
    return { log: harness.log, routes: harness.node.routes.list(), sent: harness.takeSent(), events };
  }

  describe.each([{}, { mode: clusterMode('c'), settings: { originExpiry: 0 } }])('with options %j', (options) => {
    test.each([
      ['consecutive rumors', messages('Ann', 2, 3, 4)],
      ['a duplicate and a gap', messages('Ann', 1, 2, 3, 3, 5, 6)],
      ['a buffered rumor', messages('Ann', 2, 3, 4, 5, 6, 7, 8, 9)],
      ['several origins', [...messages('Ann', 2, 3), ...messages('Bob', 4, 1, 2, 3)]],
      ['a route rumor', [...messages('Ann', 2), routeRumor('Ann', 3), ...messages('Ann', 4, 5)]],
      ['an invalid topic', [...messages('Ann', 2), rumor('Ann', 3, badTopic), rumor('Ann', 4, badTopic)]],
      ['a binary payload', [...messages('Ann', 2), rumor('Ann', 3, createContent(Uint8Array.of(1)))]],
      ['an invalid request ID', [withRequestId(2, 'r'), withRequestId(3, longId), withRequestId(4, 'r')]],
    ])('a bundle with %s has the same outcome as separate packets', (_what, rumors) => {
      expect(outcomeOf(rumors, true, options)).toEqual(outcomeOf(rumors, false, options));
    });
  });

  test('a custom strategy receives each rumor of a run separately', () => {
    const ids: number[] = [];
    const strategy = strategyFactoryFromFunction(() => ({ onRumor: ({ id }) => void ids.push(id) }));
    new NodeHarness({ peers: [a], strategy }).run((node) => node.receiveBundle(messages('Ann', 1, 2, 3, 4), a, 100));
    expect(ids).toEqual([1, 2, 3, 4]);
  });

  test('the tree strategy offers a run to a child once', () => {
    const options = { peers: [a, b], strategy: BUILT_IN_STRATEGIES.tree, settings: { extensions: 1 } };
    const entry = { origin: 'Ann', nextId: 2, age: 0, hops: 0 };
    const harness = new NodeHarness(options)
      .receive(a, treeStatus([]), ...messages('Ann', 1))
      .receive(b, treeStatus([{ ...entry, isWanted: true }]))
      .clear();
    const offer = vi.spyOn(Delivery.prototype, 'offer');
    harness.run((node) => node.receiveBundle(messages('Ann', 2, 3, 4), a, 100));
    expect(offer).toHaveBeenCalledTimes(1);
    offer.mockRestore();
    expect(harness.takeRumors()).toEqual(messages('Ann', 2, 3, 4).map((each) => ({ rumor: each, to: b })));
  });
});

describe('publishing a batch', () => {
  test('the messages of a batch get consecutive IDs and request indexes', () => {
    const harness = new NodeHarness({ peers: [a], mode: clusterMode('c') });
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
