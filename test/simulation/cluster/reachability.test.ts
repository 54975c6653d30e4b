import { describe, expect, test } from 'vitest';
import type { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import { type Features, SEED_NODE } from './features.js';
import { MIN_REACHABLE_MS, Reachability } from './reachability.js';

/** Restarts one member of a self-organizing cluster of three, whose other members stay linked. */
function restartWithoutLinks(restarted: number, side: readonly number[] = []): Reachability {
  const nodes = [0, 1, 2];
  const network = {
    now: 0,
    names: nodes.map((node) => `n${node}`),
    state: (node: number) => (node === restarted && network.now === 0 ? 'down' : 'up'),
    neighbors: (node: number) => nodes.filter((other) => other !== node && ![node, other].includes(restarted)),
    node: (node: number) => ({ membership: { isJoining: node === restarted } }),
  };
  const features = { has: (feature: string) => feature === 'self-organization' };
  const reachability = new Reachability(network as unknown as EmulatedEngine, features as unknown as Features);
  reachability.side = side;
  reachability.update();
  network.now = MIN_REACHABLE_MS;
  reachability.onStarted(restarted);
  reachability.update();
  return reachability;
}

describe('the nodes whose messages a restarted member without links must not skip', () => {
  test('a member can fetch from all members that are connected to the seed node', () => {
    expect(restartWithoutLinks(2).listSources(2)).toEqual([SEED_NODE, 1]);
  });

  test('the seed node can fetch from all members', () => {
    expect(restartWithoutLinks(SEED_NODE).listSources(SEED_NODE)).toEqual([1, 2]);
  });

  test('a member that a partition separates from the seed node has no sources', () => {
    expect(restartWithoutLinks(2, [SEED_NODE]).listSources(2)).toEqual([]);
  });
});

describe('the faults that explain a failure report', () => {
  /** Judges a report between the ends of a chain of three members, eleven seconds after one member may have restarted. */
  function isExplained(restarted: number | undefined, queuingMs: number): boolean {
    const nodes = [0, 1, 2];
    const network = {
      now: 0,
      names: nodes.map((node) => `n${node}`),
      state: (node: number) => (node === restarted && network.now === 0 ? 'down' : 'up'),
      neighbors: (node: number) => nodes.filter((other) => Math.abs(other - node) === 1),
    };
    const features = { has: () => false };
    const reachability = new Reachability(network as unknown as EmulatedEngine, features as unknown as Features);
    reachability.update();
    network.now = 60_000;
    if (restarted !== undefined) reachability.onFault();
    network.now += 11_000;
    return reachability.explainsFailure(0, 2, { maxQueuingMs: (node) => (node === 1 ? queuingMs : 0) });
  }

  test('a restart on the path explains a late report only if queues have held up the handshakes', () => {
    expect(isExplained(1, 5_000)).toBe(true);
    expect(isExplained(1, 0)).toBe(false);
  });

  test('queues explain no report without a fault', () => {
    expect(isExplained(undefined, 5_000)).toBe(false);
  });
});
