// Checks that a node does not mistake a pause for a slow path. The packets that arrive during a pause wait in the
// paused node's receive buffer, and would otherwise yield round-trip times as long as the pause.

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { createContent } from '../../src/core/protocol/content.js';
import { COURSE_MODE, clusterMode, PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import type { Peer } from '../../src/core/protocol/peer.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import { DROP } from '../../src/testbed/scenario/links/link-rule.js';
import { auditor } from '../support/auditor.js';
import { linksBetween } from '../support/graphs.js';
import { LinkRules } from '../support/link-rules.js';

const DELAY_MS = 10;
const BURST = Array.from({ length: 200 }, () => createContent('x'.repeat(1_000)));

function openPair(options: Pick<Parameters<typeof EmulatedEngine.open>[0], 'mode' | 'membership' | 'settings'>) {
  const rules = new LinkRules(() => DELAY_MS);
  const network = EmulatedEngine.open({
    seed: 1,
    nodes: [{ name: 'a' }, { name: 'b' }],
    links: linksBetween(2, [0, 1]),
    behavior: rules,
    auditor,
    strategy: BUILT_IN_STRATEGIES.tree,
    ...options,
  });
  const run = (ms: number): void => void network.runUntil(() => false, ms);
  const pauseFor = async (node: number, ms: number): Promise<void> => {
    await network.pause(node);
    run(ms);
    await network.resume(node);
  };
  run(6_000);
  return { network, rules, run, pauseFor };
}

describe('a node that was paused', () => {
  test.each([
    ['default', PLAIN_MODE],
    ['course', COURSE_MODE],
  ])('promptly repairs a loss in the stream that the pause has interrupted, in the %s mode', async (_, mode) => {
    const { network, rules, run, pauseFor } = openPair({ mode, settings: DEFAULT_SETTINGS });
    network.act(0, (node) => node.publishBatch(BURST));
    run(3 * DELAY_MS);
    const endOutage = rules.add((from) => (from === 0 ? DROP : 0));
    await pauseFor(0, 18_000);
    run(100);
    endOutage();
    run(2_000);
    expect(network.node(1).log.end).toBe(BURST.length);
  });

  test('does not measure the pause with the keepalives that have arrived meanwhile', async () => {
    const { network, run, pauseFor } = openPair({
      mode: clusterMode('red'),
      membership: { seedNodes: ['a'] },
      settings: { ...DEFAULT_SETTINGS, linkTimeout: 20_000 },
    });
    await pauseFor(0, 10_000);
    run(1);
    const node = network.node(0);
    expect(node.peers.find(node.neighbors.at(0) as Peer)?.rtt?.probeTimeout).toBeLessThan(1_000);
  });
});

test('a node promptly repairs a loss in a stream that a pause of its neighbor has interrupted', async () => {
  const { network, rules, run, pauseFor } = openPair({ mode: PLAIN_MODE, settings: DEFAULT_SETTINGS });
  network.act(0, (node) => node.publishBatch(BURST));
  run(DELAY_MS / 2);
  // The neighbor's receive buffer is full, so the neighbor answers only a checkpoint from before its pause.
  const endOverflow = rules.add((from) => (from === 0 ? DROP : 0));
  await pauseFor(1, 18_000);
  run(100);
  endOverflow();
  run(5_000);
  expect(network.node(1).log.end).toBe(BURST.length);
});
