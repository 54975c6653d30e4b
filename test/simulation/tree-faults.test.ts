import { describe, expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { ConvergenceTarget, makeConvergenceCheck } from '../../src/testbed/engines/convergence.js';
import { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import { ActiveFaults } from '../../src/testbed/scenario/faults/active-faults.js';
import { replay, seeds } from '../support/seeds.js';
import { seededLinks } from '../support/spread.js';

const NODES = 25;
const DELAY = 100;
/** Ms: one period of anti-entropy at its longest; then the way of a Status, of a request, and of the texts through the network. */
const PATIENCE = 1_100 + 8 * DELAY;

/** 25 nodes with four neighbors each, links of 100 ms and 20 texts a second, whose invariants are checked after every turn. */
class FaultyNetwork {
  /** The longest that a node had to wait for a text, from when both were there and no link was cut: ms. */
  longestWait = 0;
  readonly faults: ActiveFaults;
  readonly network: EmulatedEngine;
  private readonly random: Random;
  private readonly texts: ConvergenceTarget;
  private readonly publishedAt = new Map<string, number>();
  private readonly upSince = new Array<number>(NODES).fill(0);
  private isCut = false;
  private healedAt = 0;

  constructor(seed: number) {
    this.random = new Random(seed).fork('events');
    const names = Array.from({ length: NODES }, (_, at) => `n${at}`);
    this.faults = new ActiveFaults(this.random.fork('faults'), names, [
      { on: { links: 'all' }, fault: { kind: 'delay', distribution: 'constant', ms: DELAY } },
    ]);
    this.network = EmulatedEngine.open({
      seed,
      settings: settings({}),
      nodes: names.map((name) => ({ name })),
      links: seededLinks('regular:4', NODES, seed),
      behavior: this.faults,
      audit: { digest: undefined, invariants: true },
      strategy: BUILT_IN_STRATEGIES.tree,
    });
    this.texts = new ConvergenceTarget(this.network);
    this.network.observe({
      onAccepted: (at, node, origin, id, from) => this.onAccepted(at, node, `${origin} ${id}`, from),
    });
  }

  /** Lets time pass in which nodes publish. */
  async run(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 50) {
      const node = this.random.below(NODES);
      if (this.network.state(node) === 'up' && this.network.node(node).isSettled)
        await this.network.publish(node, `at ${this.network.time.now}`);
      await this.network.time.until(() => false, 50);
    }
  }

  /** Cuts half of the nodes off. */
  async partition(ms: number): Promise<void> {
    const half = this.network.names.filter(() => this.random.chance(0.5));
    this.faults.add({ on: { links: 'across', groups: [half, ['*']] }, fault: { kind: 'linkFailure' } });
    this.isCut = true;
    await this.run(ms);
    this.isCut = false;
    this.faults.healAll();
    this.healedAt = this.network.time.now;
  }

  /** A tenth of the nodes crash, and come back after a while, every other one without its memory. */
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

  /** Whether all nodes hold the same in the end. */
  async converges(): Promise<boolean> {
    const hasConverged = await this.network.time.until(makeConvergenceCheck(this.network, this.texts), 20_000);
    await this.network.close();
    return hasConverged;
  }

  private onAccepted(at: number, node: number, text: string, from: number): void {
    if (from < 0) return void this.publishedAt.set(text, at);
    const since = Math.max(this.publishedAt.get(text) ?? at, this.upSince[node] as number, this.healedAt);
    if (!this.isCut) this.longestWait = Math.max(this.longestWait, at - since);
  }
}

describe('on trees no text waits for more than one period of anti-entropy', () => {
  test.each(seeds(1))('when a partition heals (seed %i)', async (seed) => {
    const network = new FaultyNetwork(seed);
    await network.run(3_000);
    await network.partition(4_000);
    await network.run(3_000);
    expect(await network.converges(), replay(seed)).toBe(true);
    expect(network.longestWait, replay(seed)).toBeLessThanOrEqual(PATIENCE);
  });

  test.each(seeds(1))('while a tenth of the nodes crash and come back (seed %i)', async (seed) => {
    const network = new FaultyNetwork(seed);
    await network.run(3_000);
    for (let round = 0; round < 3; round++) {
      await network.crashSome(2_000);
      await network.run(1_000);
    }
    expect(await network.converges(), replay(seed)).toBe(true);
    expect(network.longestWait, replay(seed)).toBeLessThanOrEqual(PATIENCE);
  });
});
