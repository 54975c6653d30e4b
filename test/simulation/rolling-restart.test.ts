// A rolling restart of nodes without a disk keeps the log if no datagram is lost. See "What happens when a node stops?"
// in docs/concepts/delivery-guarantees.md.
//
// The swarm also checks this property. This simulation adds what the emulator cannot express or the swarm does not draw:
// one-sided peers, a different delay on each link, and the time that a process needs to start.

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { COURSE_MODE, clusterMode, PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import { Random } from '../../src/core/protocol/random.js';
import { NODE_CIPHER_SUITE } from '../../src/node/cipher-suite.js';
import { MemoryNetwork, type MemoryNode } from '../support/memory-network.js';
import { replayHint, seeds } from '../support/seeds.js';
import { drawFrom } from './cluster/features.js';

/** The options with which the nodes start. */
const KINDS = [
  '--peers',
  '--peers --course',
  '--peers --cluster-key',
  '--peers --membership',
  '--peers --membership --cluster-key',
  '--join',
  '--join --cluster-key',
] as const;

/** One-way delays of a link, in milliseconds. The longest suits the default failure detection. */
const DELAYS_MS = [1, 1, 10, 50, 200, 350];
/** The value of `maxLogEntries` in a run whose nodes have evicted their oldest messages. */
const SMALL_LOG_ENTRIES = 50;

function drawScenario(kind: (typeof KINDS)[number], seed: number) {
  const random = new Random(seed).fork(kind);
  const size = drawFrom(random, [2, 2, 3, 3, 4, 6]);
  const indexes = Array.from({ length: size }, (_, index) => index);
  const shuffle = (): number[] =>
    indexes
      .map((index) => ({ index, key: random.next() }))
      .sort((a, b) => a.key - b.key)
      .map(({ index }) => index);
  // The links form a random tree, and sometimes one cycle. Either end of a link may be unaware of the other end.
  const links = indexes.slice(1).map((index) => [index, random.below(index)] as const);
  if (size > 2 && random.chance(0.3)) links.push([0, size - 1]);
  const arcs = links.flatMap(([a, b]) => drawFrom(random, [[[a, b]], [[b, a]], [[a, b] as const, [b, a] as const]]));
  const commonDelay = random.chance(0.6) ? drawFrom(random, DELAYS_MS) : undefined;
  // In the course mode, a node skips evicted messages only at the word of a configured peer (H6).
  const isLogSmall = random.chance(0.25) && !kind.endsWith('course');
  const seedNodes: readonly number[] = drawFrom(random, [[0], [0], [0, 1], indexes]);
  const delays = indexes.map(() => commonDelay ?? drawFrom(random, DELAYS_MS));
  // A member measures only its neighbors, so it may not wait long enough for a seed node that is much farther away.
  if (kind.startsWith('--join')) for (const index of seedNodes) delays[index] = Math.min(...delays);
  return {
    kind,
    peers: indexes.map((index) => [...new Set(arcs.flatMap(([from, to]) => (from === index ? [to] : [])))]),
    seedNodes,
    /** The delay of a link is that of its slower end. */
    delays,
    strategy: drawFrom(random, [undefined, undefined, 'tree', 'mongering'] as const),
    isLogSmall,
    messageCount: isLogSmall ? 2 * SMALL_LOG_ENTRIES : drawFrom(random, [1, 5, 200]),
    publisher: random.below(size),
    idleMs: drawFrom(random, [0, 1_000, 1_000, 15_000]) + random.below(1_000),
    order: [...shuffle(), ...(random.chance(0.4) ? shuffle() : [])],
    /** The second update also hands over the messages of the publisher's earlier epoch. */
    updateCount: drawFrom(random, [1, 1, 2]),
    downtimeMs: drawFrom(random, [0, 0, 150 + random.below(1_200), random.below(30_000)]),
  };
}

/** Runs a scenario, and returns a description of the problem if there is one. */
function restartInTurn(scenario: ReturnType<typeof drawScenario>, seed: number): string | undefined {
  const { kind, peers, delays, strategy, isLogSmall, messageCount } = scenario;
  const hasCluster = /join|membership|key/.test(kind);
  const mode = hasCluster ? clusterMode('test') : kind.endsWith('course') ? COURSE_MODE : PLAIN_MODE;
  const network = new MemoryNetwork(seed, { delay: { min: 0, max: 0 } }, mode);
  network.rules.add((from, to) => Math.max(delays[from] as number, delays[to] as number));
  const joinsSeedNodes = kind.startsWith('--join');
  const seedNodesOf = (index: number) => (joinsSeedNodes ? scenario.seedNodes.filter((other) => other !== index) : []);
  let startCount = 0;
  const start = (index: number): MemoryNode =>
    network.spawn({
      name: `n${index}`,
      index,
      start: startCount++,
      settings: isLogSmall ? { maxLogEntries: SMALL_LOG_ENTRIES } : {},
      peers: joinsSeedNodes ? [] : (peers[index] ?? []),
      ...(strategy && { strategy: BUILT_IN_STRATEGIES[strategy] }),
      ...(kind.endsWith('key') && { encryption: { keys: [new Uint8Array(32)], crypto: NODE_CIPHER_SUITE } }),
      ...(/join|membership/.test(kind) && {
        membership: {
          seedAddresses: seedNodesOf(index).map(String),
          tags: {},
          isSeedNode: !joinsSeedNodes || scenario.seedNodes.includes(index),
        },
      }),
    });
  const nodes = peers.map((_, index) => start(index));
  network.run(5_000);

  const texts: string[] = [];
  const hasLog = (node: MemoryNode): boolean => {
    const stored = new Set(node.texts());
    // Gaps take up some entries of a small log.
    return texts.slice(isLogSmall ? 10 - SMALL_LOG_ENTRIES : 0).every((text) => stored.has(text));
  };
  const converge = (): boolean => {
    for (let seconds = 0; seconds < 120 && !nodes.every(hasLog); seconds++) network.run(1_000);
    return nodes.every(hasLog);
  };
  for (let update = 1; update <= scenario.updateCount; update++) {
    for (let left = messageCount; left > 0; left--) {
      texts.push(`message ${texts.length + 1}`);
      nodes[scenario.publisher]?.publish(texts.at(-1) as string);
      // A distant node would otherwise miss the messages that a small log evicts.
      if (isLogSmall) network.run(100);
    }
    if (!converge()) return `the nodes have not converged before update ${update}`;
    network.run(scenario.idleMs);
    for (const index of scenario.order) {
      const stopping = nodes[index] as MemoryNode;
      const { node } = stopping;
      stopping.command(() => node.drain());
      network.runUntil(() => node.drainReport !== undefined && node.membership?.hasLeft !== false, 60_000);
      stopping.endpoint.flush();
      stopping.stop();
      if (node.drainReport?.isFailure !== false) return `the stop of n${index} has failed`;
      network.run(scenario.downtimeMs);
      nodes[index] = start(index);
      if (!nodes.some(hasLog)) return `the log is lost after the stop of n${index} at ${network.now} ms`;
    }
    if (!converge()) return `some node has not regained the log after update ${update}`;
  }
  return undefined;
}

describe('a rolling restart without pauses', { tags: ['slow'] }, () => {
  test.each(KINDS)('keeps the log of nodes with %s', (kind) => {
    const failures = seeds(20).flatMap((seed) => {
      const scenario = drawScenario(kind, seed);
      const problem = restartInTurn(scenario, seed);
      return problem === undefined ? [] : `${problem}: ${JSON.stringify(scenario)}; ${replayHint(seed)}`;
    });
    expect(failures).toEqual([]);
  });
});
