// Checks that a node that restarts without its data receives messages within a few round trips, however its peers were
// configured. Waiting for a timer of the tree or for anti-entropy would take at least 250 ms.

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { MemoryNetwork, type MemoryNode } from '../support/memory-network.js';

const MAX_LATENCY_MS = 100;
const SEEDS = [1, 2, 3];

/** How the last node of a line learns of its neighbor at each start. Every other node lists its successor. */
type Setup = 'lists its neighbor' | 'adds its neighbor' | 'is known only to its neighbor';

/** Opens a line of nodes, in which the first node publishes and the last node restarts. */
function openLine(seed: number, length: number, setup: Setup, strategy: 'tree' | 'mongering' = 'tree') {
  const network = new MemoryNetwork(seed, { delay: { min: 1, max: 3 } });
  let start = 0;
  const spawn = (index: number, peers: number[]): MemoryNode =>
    network.spawn({ name: `n${index}`, index, peers, start: start++, strategy: BUILT_IN_STRATEGIES[strategy] });
  const startReader = (): MemoryNode => {
    const started = spawn(length - 1, setup === 'lists its neighbor' ? [length - 2] : []);
    if (setup === 'adds its neighbor') started.command((node) => node.addPeer(network.peer(length - 2)));
    return started;
  };
  const [publisher] = Array.from({ length: length - 1 }, (_, index) => spawn(index, [index + 1]));
  let reader = startReader();
  network.run(1_000);
  /** Returns the time until the reader has a message, in milliseconds. */
  const awaitMessage = (text: string): number => {
    const startedAt = network.now;
    network.runUntil(() => reader.texts().includes(text), 5_000);
    return network.now - startedAt;
  };
  return {
    network,
    awaitMessage,
    send: (text: string): number => {
      publisher?.publish(text);
      return awaitMessage(text);
    },
    restart: (): void => {
      reader.stop();
      reader = startReader();
    },
  };
}

const SETUPS = ['lists its neighbor', 'adds its neighbor', 'is known only to its neighbor'] as const;

describe.each(SETUPS)('a restarted node that %s', (setup) => {
  test.each([
    ['the publisher', 1_000, 2],
    ['the publisher', 0, 2],
    ['a relay', 1_000, 3],
    ['a relay', 0, 3],
  ])('promptly receives a new message from %s if it has stopped %i ms after the previous one', (_, pauseMs, length) => {
    for (const seed of SEEDS) {
      const { network, send, restart } = openLine(seed, length, setup);
      for (const round of [1, 2]) {
        send(`before ${round}`);
        network.run(pauseMs);
        restart();
        expect(send(`after ${round}`), `seed ${seed}, restart ${round}`).toBeLessThan(MAX_LATENCY_MS);
        network.run(2_000);
      }
    }
  });
});

test.each(['tree', 'mongering'] as const)(
  'a restarted node promptly fetches the history from its first added peer with the %s strategy',
  (strategy) => {
    for (const seed of SEEDS) {
      const { network, send, restart, awaitMessage } = openLine(seed, 2, 'adds its neighbor', strategy);
      send('before');
      network.run(1_000);
      restart();
      expect(awaitMessage('before'), `seed ${seed}`).toBeLessThan(MAX_LATENCY_MS);
    }
  },
);
