// A randomized stress test ("storm") of the gossip protocol on the emulated engine.
//
// The seed determines the topology, the settings and a sequence of messages, faults, partitions, crashes and link
// changes. The invariants are checked after every step of every node. Finally, all faults are healed, and every running
// node must end up with the same messages.

import { COURSE_MODE } from '../../../../src/core/protocol/node-mode.js';
import { Random } from '../../../../src/core/protocol/random.js';
import { type Settings, settings } from '../../../../src/core/protocol/settings.js';
import { ConvergenceTarget, makeConvergenceCheck } from '../../../../src/testbed/engines/convergence.js';
import { Digest } from '../../../../src/testbed/engines/digest.js';
import type { EmulatedNodeControl } from '../../../../src/testbed/engines/emulated/emulated-control.js';
import { EmulatedEngine } from '../../../../src/testbed/engines/emulated/emulated-engine.js';
import type { DiskBehavior } from '../../../../src/testbed/scenario/disk-behavior.js';
import { ActiveFaults } from '../../../../src/testbed/scenario/faults/active-faults.js';
import type { Fault } from '../../../../src/testbed/scenario/faults/fault.js';
import type { NamedStrategy, NodeState } from '../../../../src/testbed/scenario/scenario-node.js';
import { makeLinks } from '../../../../src/testbed/scenario/topology/registry.js';
import { entryAt } from '../../../support/messages.js';
import { DurabilityChecker } from './durability-checker.js';

interface StormOptions {
  /** Dissemination strategy. The default is mongering. */
  readonly strategy?: NamedStrategy;
  /** Behavior of the nodes' disks. If set, the network starts with ten nodes that persist their logs. */
  readonly disks?: DiskBehavior;
}

interface StormResult {
  readonly digest: string;
  /** Descriptions of the failed checks. Empty if the run passed. */
  readonly failures: readonly string[];
  readonly published: number;
  /** Virtual time from healing until convergence, in milliseconds. */
  readonly healingTime: number;
  readonly events: number;
  /** Number of rumor IDs that two instances of a node used for different messages. */
  readonly reusedIds: number;
}

const TOPOLOGIES = [
  'line',
  'ring',
  'star',
  'tree',
  'grid',
  'regular:3',
  'small-world:4',
  'preferential:2',
  'erdos',
  'complete',
];
/** Maximum virtual time from healing until convergence, in milliseconds. */
const HEAL_TIMEOUT_MS = 120_000;
/** Interval at which nodes that exited because of a disk failure are restarted, in virtual milliseconds. */
const RESTART_INTERVAL_MS = 1_000;

/** One randomized stress run. The same seed and options reproduce the same run. */
class Storm {
  private readonly random: Random;
  private readonly digest = new Digest();
  private readonly faults: ActiveFaults;
  private readonly network: EmulatedEngine;
  private readonly target: ConvergenceTarget;
  /** Names of the nodes that have lost their state in a restart. */
  private readonly memoryLost = new Set<string>();
  private readonly sendsRoutes: boolean;
  private readonly logs: DurabilityChecker | undefined;
  private requested = 0;
  private privateMessages = 0;
  private published = 0;
  private rejected = 0;
  /** The payloads published under each `origin:id`. */
  private readonly issued = new Map<string, Set<string>>();

  constructor(
    private readonly seed: number,
    { strategy, disks }: StormOptions,
  ) {
    this.random = new Random(seed).fork('storm');
    const nodes = disks === undefined ? 6 + 2 * this.random.below(6) : 10;
    const names = Array.from({ length: nodes }, (_, at) => `n${at}`);
    const maxDelay = 1 + this.random.below(80);
    const delay: Fault = { kind: 'delay', distribution: 'uniform', min: 1, max: maxDelay };
    this.faults = new ActiveFaults(this.random.fork('faults'), names, [{ on: { links: 'all' }, fault: delay }]);
    const drawn = settings(this.drawSettings());
    this.sendsRoutes = drawn.routeRumorInterval > 0;
    this.network = EmulatedEngine.open({
      mode: COURSE_MODE,
      seed,
      settings: drawn,
      nodes: names.map((name) => ({ name })),
      links: makeLinks(this.drawFrom(TOPOLOGIES), nodes, this.random.fork('topology')),
      behavior: this.faults,
      audit: { digest: this.digest, invariants: true },
      strategy,
      storage: disks,
    });
    this.logs = disks && new DurabilityChecker(this.network, disks.bitFlips > 0);
    this.target = new ConvergenceTarget(this.network);
    this.network.observe({
      onNodeChange: (_at, node, change) => {
        if (change === 'added') this.faults.addNode(this.network.names[node] as string);
        if (change === 'restarted-without-state') this.memoryLost.add(this.network.names[node] as string);
      },
      onAccepted: (_at, node, origin, id, from) => from < 0 && this.recordIssued(node, origin, id),
    });
  }

  async run(): Promise<StormResult> {
    const { network, random } = this;
    const steps = 20 + random.below(30);
    for (let step = 0; step < steps; step++) {
      this.runRandomAction();
      await network.time.until(() => false, random.below(400));
      this.logs?.check();
    }
    this.heal();
    const { now } = network.time;
    const isConverged = makeConvergenceCheck(network, this.target);
    const isHealed = (): boolean => this.rejected + this.published === this.requested && isConverged();
    let hasConverged = false;
    // A version vector also covers a damaged record, so the repair of that record can take longer than convergence.
    const isRepairing = (): boolean => this.logs !== undefined && this.differences().length > 0;
    while ((!hasConverged || isRepairing()) && network.time.now - now < HEAL_TIMEOUT_MS) {
      if (hasConverged) this.readLogs();
      await network.time.until(() => !hasConverged && isHealed(), RESTART_INTERVAL_MS);
      hasConverged = isHealed();
      if (hasConverged || this.logs === undefined) continue;
      this.restartFailed();
      for (const node of this.living()) if (this.owesPlaceholder(node)) this.publish(node);
    }
    const healing = network.time.now - now;
    this.logs?.check();
    await network.close();
    const faults = hasConverged ? this.differences() : [`after ${HEAL_TIMEOUT_MS} ms: ${this.vectors()}`];
    if (this.logs !== undefined) faults.push(...this.logs.failures);
    return {
      digest: this.digest.hex(),
      failures: faults,
      published: this.published,
      healingTime: healing,
      events: network.events,
      reusedIds: this.reused(),
    };
  }

  private drawSettings(): Partial<Settings> {
    const { random } = this;
    return {
      extensions: random.below(2) === 1,
      antiEntropy: 300 + random.below(1_500),
      routeRumorInterval: random.chance(0.25) ? 8_000 + random.below(8_000) : 0,
      idRecoveryTimeout: random.below(300),
    };
  }

  private runRandomAction(): void {
    const { random, network } = this;
    const choice = random.below(20);
    if (choice < 7) return this.publish();
    if (choice === 7) return this.sendPrivate();
    if (choice < 10) return this.addFault();
    if (choice === 10) return void this.faults.healAll();
    if (choice < 13) return this.commandRandomNode('up', (node) => network.crash(node));
    if (choice < 15)
      return this.commandRandomNode('down', (node) => network.restart(node, random.chance(0.5) ? 'kept' : 'lost'));
    if (choice === 15) return this.commandRandomNode('up', (node) => network.pause(node));
    if (choice === 16) return this.commandRandomNode('paused', (node) => network.resume(node));
    if (choice === 17) return this.changeNodes();
    return this.toggleLink();
  }

  private publish(node = this.drawNode('up')): void {
    if (node === undefined) return;
    const text = `text ${++this.requested} of seed ${this.seed}`;
    this.network.publish(node, text).then(
      (id) => {
        this.published++;
        this.logs?.onAcknowledged(node, id, text);
      },
      () => this.rejected++,
    );
  }

  /** Sends a private message between two random nodes if the sender has a route. */
  private sendPrivate(): void {
    const [node, other] = [this.drawNode('up'), this.drawNode('up')];
    if (node === undefined || other === undefined) return;
    const [control, destination] = [
      this.network.control(node) as EmulatedNodeControl,
      this.network.names[other] as string,
    ];
    const isKnown = control.query((at) => at.routes.nextHop(destination) !== undefined);
    if (isKnown)
      control.command((at) =>
        at.services.sendPrivate(`secret ${++this.privateMessages} of seed ${this.seed}`, destination),
      );
  }

  private addFault(): void {
    const { random } = this;
    const half = this.network.names.filter(() => random.chance(0.5));
    const kinds: Fault[] = [
      { kind: 'loss', probability: random.fraction() * 0.6 },
      { kind: 'duplication', probability: random.fraction() * 0.4 },
      { kind: 'delay', distribution: 'exponential', min: 0, scale: 1 + random.below(100) },
      { kind: 'burstLoss', goodToBad: 0.1, badToGood: 0.2, lossWhenGood: 0, lossWhenBad: 0.9 },
      { kind: 'bandwidth', bytesPerSecond: 2_000 + random.below(20_000), queueBytes: 4_000 },
      { kind: 'linkFailure' },
      { kind: 'linkFailure' },
    ];
    const fault = this.drawFrom(kinds);
    const groups = [half, ['*']];
    const links = random.chance(0.7) ? 'across' : 'oneWayAcross';
    if (fault.kind !== 'linkFailure') this.faults.add({ on: { links: 'all' }, fault });
    else if (half.length > 0) this.faults.add({ on: { links, groups }, fault });
  }

  private changeNodes(): void {
    const { network, random } = this;
    const neighbor = this.drawNode('up');
    if (random.chance(0.4)) return this.commandRandomNode('down', (node) => network.remove(node));
    if (neighbor === undefined) return;
    const number = network.names.length;
    void network.add({ name: `n${number}` });
    void network.link(number, neighbor);
  }

  private toggleLink(): void {
    const [a, b] = [this.drawNode('up'), this.drawNode('up')];
    if (a === undefined || b === undefined || a === b) return;
    if (this.network.areLinked(a, b)) void this.network.unlink(a, b);
    else void this.network.link(a, b);
  }

  /** Heals all faults, brings all remaining nodes up, and adds links so that the network is connected. */
  private heal(): void {
    const { network } = this;
    this.faults.healAll();
    const living: number[] = [];
    for (let node = 0; node < network.names.length; node++) {
      if (network.state(node) === 'down') void network.restart(node, 'kept');
      if (network.state(node) === 'paused') void network.resume(node);
      if (network.state(node) === 'up') living.push(node);
    }
    for (const [at, node] of living.slice(1).entries())
      if (!network.areLinked(living[at] as number, node)) void network.link(living[at] as number, node);
  }

  /**
   * Restarts crashed nodes, discarding their in-memory state. This is needed because disks keep failing after the
   * network faults are healed.
   */
  private restartFailed(): void {
    for (const node of this.network.names.keys())
      if (this.network.state(node) === 'down') void this.network.restart(node, 'lost');
  }

  /** Reads every log as a client does. A node finds damage in an older segment only when the record is read. */
  private readLogs(): void {
    for (const node of this.living()) {
      const { log } = this.network.node(node);
      for (let at = log.oldest; at < log.end; at++) log.read(at);
    }
  }

  /**
   * Returns whether the only copy of one of a node's own rumors is damaged, and blocks peers that cannot skip an ID.
   * The node sends them a placeholder only after it has published again.
   */
  private owesPlaceholder(node: number): boolean {
    const { log, name, settings } = this.network.node(node);
    if (settings.extensions) return false;
    const hasSpread = (id: number): boolean =>
      this.living().some((other) => other !== node && this.network.nextId(other, name) > id);
    for (let at = log.oldest; at < log.next; at++) {
      const { origin, id, gap } = entryAt(log, at);
      if (origin === name && gap?.reason === 'damaged' && !hasSpread(id)) return true;
    }
    return false;
  }

  /**
   * Describes the differences between the logs of the running nodes. Some differences are allowed. A node that lost its
   * state may have reused an ID for another message or a route rumor, and each peer keeps only one of the versions.
   */
  private differences(): string[] {
    const logs = this.living().map((node) => ({ node, rumors: this.rumorsOf(node) }));
    const all = new Map(logs.flatMap(({ rumors }) => [...rumors]));
    return logs.flatMap(({ node, rumors }) =>
      [...all]
        .filter(([rumor, text]) => rumors.get(rumor) !== text && !this.mayDiffer(rumor, rumors.has(rumor)))
        .map(([rumor, text]) => `n${node} has ${rumors.get(rumor)} for ${rumor} ${text}`),
    );
  }

  private mayDiffer(rumor: string, isText: boolean): boolean {
    if (isText) return (this.issued.get(rumor)?.size ?? 0) > 1;
    return this.sendsRoutes && this.memoryLost.has(rumor.slice(0, rumor.indexOf(':')));
  }

  private reused(): number {
    return [...this.issued.values()].filter(({ size }) => size > 1).length;
  }

  private rumorsOf(node: number): Map<string, string> {
    const { log } = this.network.node(node);
    const rumors = new Map<string, string>();
    for (let at = log.oldest; at < log.next; at++) {
      const { kind, origin, id, text } = entryAt(log, at);
      if (kind === 'rumor') rumors.set(`${origin}:${id}`, text);
    }
    return rumors;
  }

  /** Records the payload that a node has published under an ID. */
  private recordIssued(node: number, origin: string, id: number): void {
    const rumor = `${origin}:${id}`;
    const text = this.rumorsOf(node).get(rumor) as string;
    this.issued.set(rumor, (this.issued.get(rumor) ?? new Set()).add(text));
  }

  private vectors(): string {
    return this.living()
      .map(
        (node) =>
          `n${node} ${JSON.stringify(this.network.vector(node).map(({ identifier, nextId }) => `${identifier}:${nextId}`))}`,
      )
      .join('; ');
  }

  private living(): number[] {
    return this.network.names.flatMap((_, node) => (this.network.state(node) === 'up' ? [node] : []));
  }

  private commandRandomNode(state: NodeState, command: (node: number) => Promise<void>): void {
    const node = this.drawNode(state);
    if (node !== undefined) void command(node);
  }

  private drawNode(state: NodeState): number | undefined {
    const nodes = this.network.names.flatMap((_, node) => (this.network.state(node) === state ? [node] : []));
    return nodes.length === 0 ? undefined : this.drawFrom(nodes);
  }

  private drawFrom<Item>(list: readonly Item[]): Item {
    return list[this.random.below(list.length)] as Item;
  }
}

export async function storm(seed: number, options: StormOptions = {}): Promise<StormResult> {
  return new Storm(seed, options).run();
}
