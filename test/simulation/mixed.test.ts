// Checks that networks that mix node implementations, wire formats and strategies converge after network faults.

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { COURSE_MODE } from '../../src/core/protocol/node-mode.js';
import { Random } from '../../src/core/protocol/random.js';
import { cut } from '../support/cut.js';
import { GoNode } from '../support/go-node.js';
import { MemoryNetwork, type MemoryNode } from '../support/memory-network.js';
import { replayHint, seeds } from '../support/seeds.js';

/** A node implementation. `tree` is a Peerster node with extensions that uses the `tree` strategy. */
type Kind = 'extended' | 'tree' | 'plain' | 'course' | 'reference';

const NODES = 10;
const ROUNDS = 6;
const IDEAL_CONDITIONS = { loss: 0, duplication: 0, delay: { min: 1, max: 5 } };
const BAD_CONDITIONS = { loss: 0.3, duplication: 0.1, delay: { min: 1, max: 60 } };

/** The combinations to test. Each list is assigned to the nodes round-robin. */
const MIXTURES: readonly (readonly Kind[])[] = [
  ['extended'],
  ['plain'],
  ['extended', 'plain'],
  ['extended', 'course'],
  ['plain', 'course'],
  ['extended', 'reference'],
  ['extended', 'plain', 'reference'],
  ['extended', 'plain', 'course', 'reference'],
  ['tree'],
  ['tree', 'extended'],
  ['tree', 'course'],
  ['tree', 'tree', 'reference'],
  ['tree', 'extended', 'plain', 'course', 'reference'],
];

interface MixedNode {
  readonly texts: () => readonly string[];
  readonly publish: (text: string) => void;
}

/**
 * Adds a node of the given kind. `routes` enables route rumors on Go nodes. It must be false if the network has course
 * nodes, because they store a reference node's route rumor and then reject the message that reuses its ID.
 */
function addNode(network: MemoryNetwork, kind: Kind, index: number, routes: boolean): MixedNode {
  const name = `n${index}`;
  const peers = [(index + 1) % NODES, (index * 3 + 1) % NODES].filter((peer) => peer !== index);
  if (kind === 'course' || kind === 'reference') {
    const go = new GoNode(network, {
      name,
      index,
      peers,
      reference: kind === 'reference',
      routeEvery: routes ? 3_000 : 0,
    });
    return { texts: () => go.texts, publish: (text) => go.publish(text) };
  }
  const strategy = kind === 'tree' ? BUILT_IN_STRATEGIES.tree : undefined;
  const node: MemoryNode = network.spawn({
    name,
    index,
    peers,
    settings: { extensions: kind !== 'plain' },
    strategy,
  });
  return { texts: () => node.texts(), publish: (text) => void node.publish(text) };
}

/**
 * Makes every node publish under packet loss, duplication, reordering and a partition, then heals the network and waits
 * for convergence.
 */
function simulate(
  seed: number,
  kinds: readonly Kind[],
): { readonly members: readonly MixedNode[]; readonly hasConverged: boolean } {
  const network = new MemoryNetwork(seed, BAD_CONDITIONS, COURSE_MODE);
  const routes = kinds.includes('reference') && !kinds.includes('course');
  const members = Array.from({ length: NODES }, (_, index) =>
    addNode(network, kinds[index % kinds.length] as Kind, index, routes),
  );
  network.run(1_000);
  const sides = new Random(seed).fork('sides');
  const side = new Set(Array.from({ length: NODES }, (_, index) => index).filter(() => sides.chance(0.5)));
  const other = new Set(Array.from({ length: NODES }, (_, index) => index).filter((index) => !side.has(index)));
  let heal = (): void => {};
  for (let round = 0; round < ROUNDS; round++) {
    if (round === 2) heal = network.rules.add(cut(side, other));
    members.forEach((member, index) => member.publish(`${index} ${round}`));
    network.run(1_000);
  }
  heal();
  network.conditions = IDEAL_CONDITIONS;
  const hasConverged = network.runUntil(
    () => members.every((member) => member.texts().length >= NODES * ROUNDS),
    30_000,
  );
  network.run(2_000);
  return { members, hasConverged };
}

const EXPECTED = Array.from({ length: NODES }, (_, origin) =>
  Array.from({ length: ROUNDS }, (_each, round) => `${origin} ${round}`),
);

function byOrigin(texts: readonly string[]): readonly string[][] {
  return EXPECTED.map((_, origin) => texts.filter((text) => text.startsWith(`${origin} `)));
}

for (const kinds of MIXTURES)
  describe(`a ten-node network of ${kinds.join(', ')}`, { tags: [kinds.length > 2 ? 'slow' : 'extended'] }, () => {
    test('every node delivers each message once and in order after packet loss, duplication, reordering and a partition', () => {
      for (const seed of seeds(1)) {
        const { members, hasConverged } = simulate(seed, kinds);
        expect(hasConverged, replayHint(seed)).toBe(true);
        for (const { texts } of members) expect(byOrigin(texts()), replayHint(seed)).toEqual(EXPECTED);
      }
    });
  });
