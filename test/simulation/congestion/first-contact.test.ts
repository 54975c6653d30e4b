// Checks the longest round trips on which nodes can reach each other for the first time, as stated under "Supported
// paths" in docs/studies/congestion.md. The nodes in paths.test.ts have already met on a perfect network.

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import { clusterMode, PLAIN_MODE } from '../../../src/core/protocol/node-mode.js';
import { settings } from '../../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import { auditor } from '../../support/auditor.js';
import { linksBetween } from '../../support/graphs.js';
import { LinkRules } from '../../support/link-rules.js';
import { SLOW_LINK_SETTINGS } from './paths.js';

const TIMEOUT_MS = 300_000;
const LINE = { links: linksBetween(3, [0, 1, 1, 2]), settings: settings({}) };
const MEMBERS = { mode: clusterMode('test'), settings: settings(SLOW_LINK_SETTINGS) };
const NETWORKS = {
  'plain nodes': { ...LINE, mode: PLAIN_MODE },
  'members with fixed links': { ...LINE, ...MEMBERS, membership: { seedNodes: [] } },
  'nodes with a key': { ...LINE, mode: clusterMode('test'), encrypted: true },
  // The seed node has no room for all of these members, so it must redirect some of them.
  'joining members': { ...MEMBERS, links: linksBetween(20, []), membership: { seedNodes: ['n0'] } },
};

/** Returns whether a node's messages reach all other nodes, both after its first start and after a restart. */
async function delivers(name: keyof typeof NETWORKS, roundTripMs: number): Promise<boolean> {
  const options = NETWORKS[name];
  const nodes = Array.from({ length: options.links.nodes }, (_, index) => ({ name: `n${index}` }));
  const behavior = new LinkRules(() => roundTripMs / 2);
  const network = EmulatedEngine.open({
    ...options,
    auditor,
    seed: 1,
    nodes,
    behavior,
    strategy: BUILT_IN_STRATEGIES.tree,
  });
  const broadcast = (): boolean => {
    const { origin } = network.node(2);
    network.act(2, (node) => node.publish('hello'));
    return network.runUntil(() => nodes.every((_, node) => network.nextId(node, origin) === 2), TIMEOUT_MS);
  };
  if (!broadcast()) return false;
  await network.crash(2);
  await network.restart(2, 'lost');
  return broadcast();
}

describe('the first contact on a long path', { tags: ['slow'] }, () => {
  test.each(['plain nodes', 'members with fixed links'] as const)(
    '%s connect with round trips of 10 s',
    async (name) => {
      expect(await delivers(name, 10_000)).toBe(true);
    },
  );

  test.each(['nodes with a key', 'joining members'] as const)(
    '%s connect with round trips of 4.8 s, but not of 6 s',
    async (name) => {
      expect([await delivers(name, 4_800), await delivers(name, 6_000)]).toEqual([true, false]);
    },
  );
});
