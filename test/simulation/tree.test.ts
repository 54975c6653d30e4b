import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { MemoryNetwork } from '../support/memory-network.js';
import { replay, seeds } from '../support/seeds.js';
import {
  copiesOf,
  lateness,
  playTexts,
  quantile,
  type Spread,
  type SpreadOptions,
  seededLinks,
} from '../support/spread.js';
import { sampleOf, thoroughly } from '../support/thorough.js';

/** 25 nodes with four neighbors each, links of 100 ms, 50 texts a second. */
function playSmall(seed: number, changes: Partial<SpreadOptions> = {}): Spread {
  return playTexts({ links: seededLinks('regular:4', 25, seed), delay: 100, texts: 300, every: 20, seed, ...changes });
}

describe('rumors that spread along trees', () => {
  const runs = seeds(2).map((seed) => playSmall(seed));
  const texts = runs.flatMap((run) => run.texts);

  test('take the shortest ways from the fourth text of an origin on, nearly without copies', () => {
    const later = texts.filter(({ number }) => number > 3);
    expect(quantile(lateness(later), 0.99)).toBeLessThanOrEqual(1.02);
    expect(copiesOf(later)).toBeLessThanOrEqual(1.05);
    expect(Math.max(...runs.map(({ datagrams }) => datagrams))).toBeLessThanOrEqual(1.3);
  });

  test('need few copies for the first text of an origin, too, and little more time', () => {
    const first = texts.filter(({ number }) => number === 1);
    expect(copiesOf(first)).toBeLessThanOrEqual(2.2);
    expect(quantile(lateness(first), 0.9)).toBeLessThanOrEqual(1.5);
  });

  thoroughly(() =>
    test.each(seeds(1))('are everywhere within 1.2 s though a fifth of all datagrams is lost (seed %i)', (seed) => {
      const times = playSmall(seed, { loss: 0.2, texts: 600 }).texts.map(({ ms }) => ms);
      expect(quantile(times, 0.95), replay(seed)).toBeLessThanOrEqual(1_200);
      expect(Math.max(...times), replay(seed)).toBeLessThan(10_000);
    }),
  );
});

test.each(sampleOf(['star', 'complete'], (topology) => topology === 'star'))(
  'a text along trees is nowhere a second late, not even the first ones in a %s of 60 nodes',
  (topology) => {
    const { texts, datagrams } = playTexts({
      links: seededLinks(topology, 60, 1),
      delay: 20,
      texts: 60,
      every: 200,
      seed: 1,
    });
    expect(Math.max(...texts.map(({ ms }) => ms))).toBeLessThanOrEqual(200);
    expect(datagrams).toBeLessThanOrEqual(20);
  },
);

test.each([
  { who: 'a node', publisher: 0 },
  { who: 'one of its neighbors', publisher: 1 },
])('the only text of $who reaches its 20 neighbors soon, though the others do not know it', ({ publisher }) => {
  const network = new MemoryNetwork(1, { delay: { least: 10, most: 30 } });
  const neighbors = Array.from({ length: 20 }, (_, at) => at + 1);
  const peersOf = (index: number) => (index === 0 ? neighbors : index === 1 ? [0] : []);
  const nodes = [0, ...neighbors].map((index) =>
    network.spawn({ name: `n${index}`, index, peers: peersOf(index), strategy: BUILT_IN_STRATEGIES.tree }),
  );
  network.run(300);
  nodes[publisher]?.publish('x');
  expect(network.runUntil(() => nodes.every((node) => node.texts().length === 1), 3_000)).toBe(true);
});
