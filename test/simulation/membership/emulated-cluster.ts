// An emulated cluster with membership, and the checks that the membership simulations share.

import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import type { Membership } from '../../../src/core/membership/membership.js';
import { epochOf } from '../../../src/core/protocol/epoch.js';
import type { MemberChangeReason } from '../../../src/core/protocol/member.js';
import { clusterMode } from '../../../src/core/protocol/node-mode.js';
import { Random } from '../../../src/core/protocol/random.js';
import { type Settings, settings } from '../../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import { ActiveFaults } from '../../../src/testbed/scenario/faults/active-faults.js';
import { auditor } from '../../support/auditor.js';
import { linksBetween } from '../../support/graphs.js';
import { entryAt } from '../../support/messages.js';

export interface ClusterOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly isEncrypted?: boolean;
  readonly settings?: Partial<Settings>;
  /** The links of a fixed topology. By default, all nodes join through the first node and choose their neighbors. */
  readonly links?: readonly (readonly [number, number])[];
}

/** A `member` event that the node `observer` has emitted about the member `name`. */
interface MemberReport {
  readonly at: number;
  readonly observer: number;
  readonly name: string;
  readonly reason: MemberChangeReason;
}

/** Number of failed checks that a run keeps. One fault often fails the same check at every node. */
const MAX_FAILURES = 5;

/** A cluster whose datagrams take 1 to 20 ms. Node `index` is named `n${index}`. */
export class EmulatedCluster {
  readonly random: Random;
  readonly faults: ActiveFaults;
  readonly network: EmulatedEngine;
  /** Descriptions of the failed checks. */
  readonly failures: string[] = [];
  /** The measurements of the run. Each key ends with its unit, unless the value is a count. */
  readonly figures: Record<string, number> = {};
  /** The member events other than `joined`, of which a cluster emits the square of its size. */
  readonly reports: MemberReport[] = [];
  /** The nodes that have been refused because their name is in use, with the time of the refusal. */
  readonly refusedAt = new Map<number, number>();
  private readonly scenarioNodes: readonly { name: string }[];
  private lastViewChangeAt = 0;
  private lastDeliveryAt = 0;
  /** Number of messages that each origin has published. */
  private readonly published = new Map<string, number>();

  constructor({ seed, nodes, isEncrypted, settings: changes = {}, links }: ClusterOptions) {
    this.random = new Random(seed).fork('membership');
    const names = Array.from({ length: nodes }, (_, index) => `n${index}`);
    this.scenarioNodes = names.map((name) => ({ name }));
    this.faults = new ActiveFaults(this.random.fork('faults'), names, [
      { on: { links: 'all' }, fault: { kind: 'delay', distribution: 'uniform', min: 1, max: 20 } },
    ]);
    this.network = EmulatedEngine.open({
      seed,
      mode: clusterMode('default'),
      encrypted: isEncrypted,
      membership: { seedNodes: links === undefined ? ['n0'] : [] },
      settings: settings(changes),
      nodes: this.scenarioNodes,
      links: linksBetween(nodes, links?.flat() ?? []),
      behavior: this.faults,
      strategy: BUILT_IN_STRATEGIES.tree,
      auditor,
    });
    this.network.observe({
      wants: (kind) => kind === 'member' || kind === 'join-refused',
      onAccepted: (at) => void (this.lastDeliveryAt = at),
      onEvent: (at, observer, event) => {
        if (event.kind === 'join-refused') this.refusedAt.set(observer, at);
        if (event.kind !== 'member') return;
        const { member, reason } = event;
        if (reason !== 'forgotten') this.lastViewChangeAt = at;
        if (reason !== 'joined') this.reports.push({ at, observer, name: member.name, reason });
      },
    });
  }

  get now(): number {
    return this.network.now;
  }

  /** The nodes that are up, except those that the cluster refused. */
  get running(): readonly number[] {
    return [...this.network.names.keys()].filter(
      (node) => this.network.state(node) === 'up' && !this.refusedAt.has(node),
    );
  }

  membershipOf(node: number): Membership {
    return this.network.node(node).membership as Membership;
  }

  /** Returns the nodes that a node lists as its neighbors. */
  neighborsOf(node: number): readonly number[] {
    const neighbors = this.membershipOf(node).find(`n${node}`)?.neighbors ?? [];
    return neighbors.map((name) => this.network.find(name) as number);
  }

  /** Returns `count` different nodes, chosen at random. */
  draw(count: number, from = this.running): readonly number[] {
    const left = [...from];
    return Array.from({ length: count }, () => left.splice(this.random.below(left.length), 1)[0] as number);
  }

  run(ms: number): void {
    this.network.runUntil(() => false, ms);
  }

  /** Runs for `ms` milliseconds, during which random nodes among `publishers` publish `count` messages. */
  runPublishing(ms: number, count: number, publishers: readonly number[]): void {
    for (let left = count; left > 0; left--) {
      this.publish(this.draw(1, publishers)[0] as number);
      this.run(ms / count);
    }
  }

  publish(node: number): void {
    const { origin, id } = this.network.act(node, (core) =>
      entryAt(core.log, core.publish(`message at ${this.now} ms`)),
    );
    this.published.set(origin, id);
  }

  /** Separates some nodes from all others. Returns a function that ends the partition. */
  partition(side: readonly number[]): () => void {
    const groups = [side.map((node) => `n${node}`), ['*']];
    const id = this.faults.add({ on: { links: 'across', groups }, fault: { kind: 'linkFailure' } });
    return () => this.faults.remove(id);
  }

  /** Restarts a crashed node at its old address but under another name, which the engine does not check for reuse. */
  async restartAs(node: number, name: string): Promise<void> {
    (this.scenarioNodes[node] as { name: string }).name = name;
    await this.network.restart(node, 'lost');
  }

  /** Returns the reports of failed members since the time `since`. */
  failureReportsSince(since: number): readonly MemberReport[] {
    return this.reports.filter(({ at, reason }) => at >= since && reason === 'unreachable');
  }

  check(holds: boolean, failure: string): void {
    if (!holds && this.failures.length < MAX_FAILURES) this.failures.push(`at ${Math.round(this.now)} ms: ${failure}`);
  }

  /** Checks that the live members in the view of each of these nodes are exactly these nodes. */
  checkViews(nodes: readonly number[]): void {
    const cores = nodes.map((node) => this.network.node(node));
    for (const node of nodes) {
      const view = this.membershipOf(node);
      const missing = cores.filter(({ name, origin }) => {
        const member = view.find(name);
        return member?.state !== 'alive' || member.epoch !== epochOf(origin);
      });
      const count = view.count('alive');
      this.check(missing.length === 0, `n${node} lacks ${missing.length} live members, such as ${missing[0]?.name}`);
      this.check(count <= nodes.length, `n${node} lists ${count} live members instead of ${nodes.length}`);
    }
  }

  /**
   * Runs for `ms` milliseconds, and then checks that all running nodes have the correct view and all messages. Records
   * the times of the last changes as figures.
   */
  checkConvergence(ms: number, event: string): void {
    const start = this.now;
    this.run(ms);
    this.checkViews(this.running);
    this.figures[`views after ${event} (ms)`] = Math.max(0, this.lastViewChangeAt - start);
    if (this.published.size === 0) return;
    this.figures[`messages after ${event} (ms)`] = Math.max(0, this.lastDeliveryAt - start);
    for (const node of this.running) {
      let missing = 0;
      for (const [origin, lastId] of this.published) missing += lastId + 1 - this.network.nextId(node, origin);
      this.check(missing === 0, `n${node} is missing ${missing} messages ${ms} ms after ${event}`);
    }
  }
}
