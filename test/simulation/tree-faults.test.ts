// Checks how quickly the `tree` strategy recovers from partitions and crashes.

import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { ConvergenceTarget, makeConvergenceCheck } from '../../src/testbed/engines/convergence.js';
import { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import { ActiveFaults } from '../../src/testbed/scenario/faults/active-faults.js';
import { auditor } from '../support/auditor.js';
import { replayHint, seeds } from '../support/seeds.js';
import { seededLinks } from '../support/spread.js';

const NODES = 25;
const LINK_DELAY_MS = 100;
/**
 * Maximum allowed delivery latency, in milliseconds: one anti-entropy interval with maximum jitter, plus the link
 * delays for a Status, a request, and the rumor's path through the network.
 */
const MAX_LATENCY_MS = 1_100 + 8 * LINK_DELAY_MS;

/**
 * A 4-regular network of 25 nodes with 100 ms of link latency. The nodes publish 20 messages per second in total, and
 * invariants are checked after every step.
 */
class FaultyNetwork {
  /**
   * The highest delivery latency so far, in milliseconds. Latency is measured from the latest of the publication, the
   * receiver's last restart and the end of the last partition.
   */
  maxLatency = 0;
  readonly faults: ActiveFaults;
  readonly network: EmulatedEngine;
  private readonly random: Random;
  private readonly texts: ConvergenceTarget;
  private readonly publishedAt = new Map<string, number>();
  private readonly upSince = new Array<number>(NODES).fill(0);
  private isPartitioned = false;
  private healedAt = 0;

  constructor(seed: number) {
    this.random = new Random(seed).fork('events');
    const names = Array.from({ length: NODES }, (_, at) => `n${at}`);
    this.faults = new ActiveFaults(this.random.fork('faults'), names, [
      { on: { links: 'all' }, fault: { kind: 'delay', distribution: 'constant', ms: LINK_DELAY_MS } },
    ]);
    this.network = EmulatedEngine.open({
      mode: PLAIN_MODE,
      seed,
      settings: settings({}),
      nodes: names.map((name) => ({ name })),
      links: seededLinks('regular:4', NODES, seed),
      behavior: this.faults,
      audit: { digest: undefined, invariants: true },
      strategy: BUILT_IN_STRATEGIES.tree,
      auditor,
    });
    this.texts = new ConvergenceTarget(this.network);
    this.network.observe({
      onAccepted: (at, node, origin, id, from) => this.onAccepted(at, node, `${origin} ${id}`, from),
    });
  }

  /** Advances time by `ms` while a random node publishes a message every 50 ms. */
  async run(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 50) {
      const node = this.random.below(NODES);
      if (this.network.state(node) === 'up' && this.network.node(node).isSettled)
        await this.network.publish(node, `at ${this.network.time.now}`);
      await this.network.time.until(() => false, 50);
    }
  }

  /** Partitions the network into two random halves for `ms` milliseconds. */
  async partition(ms: number): Promise<void> {
    const half = this.network.names.filter(() => this.random.chance(0.5));
    this.faults.add({ on: { links: 'across', groups: [half, ['*']] }, fault: { kind: 'linkFailure' } });
    this.isPartitioned = true;
    await this.run(ms);
    this.isPartitioned = false;
    this.faults.healAll();
    this.healedAt = this.network.time.now;
  }

  /** Crashes about 10% of the nodes and restarts them after `ms` milliseconds. Every second node loses its state. */
  async crashSome(ms: number): Promise<void> {
    const first = this.random.below(NODES);
    const crashed = Array.from({ length: Math.round(NODES / 10) }, (_, at) => (first + 7 * at) % NODES);
    for (const node of crashed) await this.network.crash(node);
    await this.run(ms);
    for (const [at, node] of crashed.entries()) {
      await this.network.restart(node, at % 2 === 0 ? 'kept' : 'lost');
      this.upSince[node] = this.network.time.now;
    }
  }

  /** Waits up to 20 s for convergence, closes the network, and returns whether it converged. */
  async converges(): Promise<boolean> {
    const hasConverged = await this.network.time.until(makeConvergenceCheck(this.network, this.texts), 20_000);
    await this.network.close();
    return hasConverged;
  }

  private onAccepted(at: number, node: number, text: string, from: number): void {
    if (from < 0) return void this.publishedAt.set(text, at);
    const since = Math.max(this.publishedAt.get(text) ?? at, this.upSince[node] as number, this.healedAt);
    if (!this.isPartitioned) this.maxLatency = Math.max(this.maxLatency, at - since);
  }
}

describe('tree strategy under faults', () => {
  test.each(seeds(1))(
    'the tree strategy delivers pending messages within about one anti-entropy interval after a partition heals (seed %i)',
    { tags: ['slow'] },
    async (seed) => {
      const network = new FaultyNetwork(seed);
      await network.run(3_000);
      await network.partition(4_000);
      await network.run(3_000);
      expect(await network.converges(), replayHint(seed)).toBe(true);
      expect(network.maxLatency, replayHint(seed)).toBeLessThanOrEqual(MAX_LATENCY_MS);
    },
  );

  test.each(seeds(1))(
    'the tree strategy delivers messages within about one anti-entropy interval while a tenth of the nodes crash and restart (seed %i)',
    { tags: ['slow'] },
    async (seed) => {
      const network = new FaultyNetwork(seed);
      await network.run(3_000);
      for (let round = 0; round < 3; round++) {
        await network.crashSome(2_000);
        await network.run(1_000);
      }
      expect(await network.converges(), replayHint(seed)).toBe(true);
      expect(network.maxLatency, replayHint(seed)).toBeLessThanOrEqual(MAX_LATENCY_MS);
    },
  );
});
