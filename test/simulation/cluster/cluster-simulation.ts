// A randomized simulation of a cluster with tiny logs, on links with an MTU of 1,280 bytes.
//
// The seed determines the topology, the settings and a sequence of messages, crashes, lost disks, restored backups,
// joins, departures and partitions. Finally, all faults are healed and `HistoryChecker` checks what the watchers have
// received. Each node has a watcher that keeps up with its log.

import { BUILT_IN_STRATEGIES } from '../../../src/core/dissemination/built-in-strategies.js';
import type { Node } from '../../../src/core/node.js';
import { epochOf, joinOrigin, nodeNameOf } from '../../../src/core/protocol/epoch.js';
import { Random } from '../../../src/core/protocol/random.js';
import { type Settings, settings } from '../../../src/core/protocol/settings.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import { type LogEntry, summarize } from '../../../src/core/rumors/log-entry.js';
import type { RumorStore } from '../../../src/core/rumors/rumor-store.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import type { DiskBackup, LogDisks } from '../../../src/testbed/engines/emulated/log-disks.js';
import { RELIABLE_DISK } from '../../../src/testbed/scenario/disk-behavior.js';
import { ActiveFaults } from '../../../src/testbed/scenario/faults/active-faults.js';
import type { Fault } from '../../../src/testbed/scenario/faults/fault.js';
import type { NodeState, ScenarioNode } from '../../../src/testbed/scenario/scenario-node.js';
import { makeLinks } from '../../../src/testbed/scenario/topology/registry.js';
import {
  type CheckedMessage,
  type EpochName,
  findMissing,
  HistoryChecker,
  type WatchEvent,
  type WatchHistory,
} from '../../support/history-checker.js';
import { textOf } from '../../support/messages.js';

/** The things that a simulation counts, so that a test can check that the seeds exercise all of them. */
export const COUNTED = [
  'messages',
  'gaps',
  'restarts',
  'lost disks',
  'restored backups',
  'joins',
  'partitions',
] as const;
export type Counts = Record<(typeof COUNTED)[number], number>;

interface ClusterResult {
  /** Descriptions of the failed checks. Empty if the run passed. */
  readonly failures: readonly string[];
  readonly counts: Counts;
}

/** Maximum virtual time from healing until every watcher is up to date, in milliseconds. */
const HEAL_TIMEOUT_MS = 180_000;
/**
 * Time for which a neighbor must have been reachable and must have had a message before the message counts as offered,
 * in milliseconds. It covers several requests, so that packet loss cannot explain a gap.
 */
const MIN_OFFER_MS = 4_000;
/** The `originExpiry` setting of the runs in which origins expire. */
const SHORT_EXPIRY_MS = 30_000;

/** The log of one disk, including the entries that it has discarded. */
interface DiskLog extends WatchHistory {
  /** The events by log position. Only the first `visibleCount` are durable and have reached the watcher. */
  readonly events: WatchEvent[];
  visibleCount: number;
}

interface EventDetails {
  /** Virtual time at which the event was appended to its log, in milliseconds. */
  readonly at: number;
  /** Virtual time at which the message was published, in milliseconds. */
  readonly publishedAt: number;
  /** Whether the node published the message itself, as opposed to fetching it back from its peers. */
  readonly isOwn: boolean;
}

class ClusterSimulation {
  private readonly random: Random;
  private readonly faults: ActiveFaults;
  private readonly network: EmulatedEngine;
  private readonly settings: Settings;
  private readonly checker = new HistoryChecker();
  private readonly counts = Object.fromEntries(COUNTED.map((name) => [name, 0])) as Counts;
  /** The current log of each node. */
  private readonly logs: DiskLog[] = [];
  private readonly allLogs: DiskLog[] = [];
  private readonly backups = new Map<number, { disk: DiskBackup; events: readonly WatchEvent[] }>();
  private readonly details = new Map<WatchEvent, EventDetails>();
  private readonly hasExpiry: boolean;
  /** Time at which each node last started, or gained a link. */
  private readonly changedAt: number[] = [];
  /** The partition in effect, with the nodes on one of its sides. */
  private partition: { readonly id: string; readonly side: readonly number[] } | undefined;
  private healedAt = 0;
  private requested = 0;

  constructor(seed: number) {
    const random = (this.random = new Random(seed).fork('cluster'));
    const nodes = Array.from({ length: 3 + random.below(3) }, (_, index) => this.drawScenarioNode(index));
    const faults: Fault[] = [
      { kind: 'mtu', bytes: 1_280 },
      { kind: 'delay', distribution: 'uniform', min: 1, max: 2 + random.below(40) },
      { kind: 'loss', probability: this.drawFrom([0, 0, 0.02, 0.05]) },
    ];
    this.faults = new ActiveFaults(
      random.fork('faults'),
      nodes.map(({ name }) => name),
      faults.map((fault) => ({ on: { links: 'all' }, fault })),
    );
    this.hasExpiry = random.chance(0.15);
    this.settings = settings({
      originExpiry: this.hasExpiry ? SHORT_EXPIRY_MS : undefined,
      routeRumorInterval: random.chance(0.2) ? 5_000 : 0,
    });
    this.network = EmulatedEngine.open({
      seed,
      cluster: 'simulation',
      settings: this.settings,
      nodes,
      links: makeLinks(this.drawFrom(['line', 'ring', 'star', 'complete']), nodes.length, random.fork('topology')),
      behavior: this.faults,
      strategy: random.chance(0.25) ? BUILT_IN_STRATEGIES.tree : BUILT_IN_STRATEGIES.mongering,
      storage: {
        ...RELIABLE_DISK,
        syncLatency: { min: 1, max: 10 },
        powerLoss: 0.5,
        retentionSize: 4_000 + random.below(16_000),
      },
    });
    for (const index of nodes.keys()) this.watchNewLog(index, [], false);
  }

  async run(): Promise<ClusterResult> {
    const { network, random, checker, counts } = this;
    for (let steps = 40 + random.below(20); steps > 0; steps--) {
      await this.runRandomAction();
      await network.time.until(() => false, random.below(random.chance(0.15) ? 8_000 : 500));
    }
    await this.heal();
    const living = this.listNodes('up');
    // An origin that has expired in the meantime must come back with its next message.
    if (this.hasExpiry) for (const index of living) this.publish(index);
    const isComplete = (index: number): boolean =>
      findMissing(this.logs[index] as DiskLog, this.listOwed()).length === 0;
    const deadline = network.now + HEAL_TIMEOUT_MS;
    do await network.time.until(() => false, 2_000);
    while (network.now < deadline && !living.every(isComplete));
    for (const index of living) this.updateVisibleCount(index);
    checker.checkHistories(this.allLogs.map(visiblePart));
    for (const index of living) checker.checkComplete(this.logs[index] as DiskLog, this.listOwed());
    await network.close();
    counts.messages = checker.acknowledged.length;
    return { failures: [...checker.failures], counts };
  }

  private drawScenarioNode(index: number): ScenarioNode {
    const { random } = this;
    const joinHistory = random.chance(0.2) ? { joinHistory: this.drawFrom([0, 3]) } : {};
    return { name: `n${index}`, settings: { maxLogEntries: 4 + random.below(20), ...joinHistory } };
  }

  private async runRandomAction(): Promise<void> {
    const choice = this.random.below(20);
    const [up, down] = [this.drawNode('up'), this.drawNode('down')];
    if (choice < 4 && down !== undefined) return this.restart(down, this.drawFrom(['kept', 'kept', 'lost', 'backup']));
    if (up === undefined) return;
    if (choice < 12) return this.publish(up);
    if (choice < 15) return this.crash(up);
    if (choice < 17) return this.backUp(up);
    if (choice < 19) return this.togglePartition();
    return down !== undefined && this.random.chance(0.5) ? this.network.remove(down) : this.join(up);
  }

  /** Publishes a burst of messages, some of which exceed the MTU. */
  private publish(index: number): void {
    const { network, random } = this;
    const epoch = toEpochName(network.node(index).origin);
    for (let count = 1 + random.below(8); count > 0; count--) {
      const text = `${++this.requested} `.padEnd(random.below(random.chance(0.1) ? 3_000 : 200), '.');
      network.publish(index, text).then(
        (id) => this.checker.onAcknowledged({ ...epoch, id, text }),
        () => {}, // The node crashed before it could acknowledge the message.
      );
    }
  }

  /** Crashes a node, in half of the cases while it is publishing. */
  private async crash(index: number): Promise<void> {
    if (this.random.chance(0.5)) {
      this.publish(index);
      await this.network.time.until(() => false, this.random.below(30));
    }
    this.updateVisibleCount(index);
    await this.network.crash(index);
  }

  private backUp(index: number): void {
    const disk = (this.network.logDisks as LogDisks).backUp(index);
    this.backups.set(index, { disk, events: [...(this.logs[index] as DiskLog).events] });
  }

  private async restart(index: number, disk: 'kept' | 'lost' | 'backup'): Promise<void> {
    const { network, counts } = this;
    const backup = disk === 'backup' ? this.backups.get(index) : undefined;
    counts[disk === 'kept' ? 'restarts' : backup === undefined ? 'lost disks' : 'restored backups']++;
    if (disk !== 'kept') network.logDisks?.replace(index, backup?.disk);
    await network.restart(index, 'lost');
    if (disk !== 'kept') return this.watchNewLog(index, backup?.events ?? []);
    const log = this.logs[index] as DiskLog;
    if (network.node(index).log.next < log.visibleCount) this.checker.failures.add(`${log.name} lost durable entries`);
    this.watch(index, log);
  }

  private async join(neighbor: number): Promise<void> {
    const { network } = this;
    const scenarioNode = this.drawScenarioNode(network.names.length);
    this.faults.addNode(scenarioNode.name);
    const index = await network.add(scenarioNode);
    this.watchNewLog(index, []);
    await this.link(index, neighbor);
    this.counts.joins++;
  }

  private async link(a: number, b: number): Promise<void> {
    await this.network.link(a, b);
    this.changedAt[a] = this.changedAt[b] = this.network.now;
  }

  private togglePartition(): void {
    const { network, faults, partition } = this;
    if (partition !== undefined) {
      faults.remove(partition.id);
      this.partition = undefined;
      this.healedAt = network.now;
      return;
    }
    const side = [...network.names.keys()].filter(() => this.random.chance(0.4));
    if (side.length === 0) return;
    const groups = [side.map((index) => network.names[index] as string), ['*']];
    this.partition = { id: faults.add({ on: { links: 'across', groups }, fault: { kind: 'linkFailure' } }), side };
    this.counts.partitions++;
  }

  /** Ends the partition, restarts the crashed nodes, and adds links so that the network is connected. */
  private async heal(): Promise<void> {
    if (this.partition !== undefined) this.togglePartition();
    for (const index of this.listNodes('down')) await this.restart(index, 'kept');
    if (this.listNodes('removed').length === 0) return;
    const living = this.listNodes('up');
    for (const [at, index] of living.slice(1).entries())
      if (!this.network.areLinked(living[at] as number, index)) await this.link(living[at] as number, index);
  }

  private watchNewLog(index: number, events: readonly WatchEvent[], isLate = true): void {
    const { name, settings } = this.network.node(index);
    const log = {
      name: isLate ? `${name} (disk of ${this.network.now} ms)` : name,
      events: [...events],
      visibleCount: 0,
      mayDecline: settings.joinHistory < this.settings.joinHistory,
    };
    this.logs[index] = log;
    this.allLogs.push(log);
    this.watch(index, log);
  }

  /** Records the entries that a node appends, because its log may discard them within the same step. */
  private watch(index: number, { events, name }: DiskLog): void {
    const { network, checker } = this;
    const { log, origin } = network.node(index);
    this.changedAt[index] = network.now;
    if (log.next > events.length) checker.failures.add(`${name} restored entries that it never had`);
    events.splice(log.next);
    const predecessor = events.findLast((event) => this.details.get(event)?.isOwn);
    if (predecessor !== undefined) checker.onEpochStarted(toEpochName(origin), predecessor as CheckedMessage);
    const append = log.append.bind(log);
    log.append = (entry) => {
      const event = this.toEvent(index, entry);
      const message = entry.kind === 'gap' ? undefined : entry.message;
      events.push(event);
      this.details.set(event, {
        at: network.now,
        publishedAt: ((message?.kind === 'rumor' ? message.cluster?.publishedAt : undefined) ?? 0) - VIRTUAL_EPOCH_MS,
        isOwn: summarize(entry).origin === origin,
      });
      return append(entry);
    };
  }

  private toEvent(index: number, entry: LogEntry): WatchEvent {
    const summary = summarize(entry);
    const epoch = toEpochName(summary.origin);
    if (entry.kind !== 'gap') return { ...epoch, id: summary.id, text: textOf(entry.message) };
    const { firstId, lastId, reason } = entry.gap;
    this.counts.gaps++;
    const offeredIds = this.listReachableNeighbors(index)
      .flatMap((neighbor) => this.listOffered(neighbor, this.network.now - MIN_OFFER_MS))
      .filter((message) => message.epoch === epoch.epoch && message.id >= firstId && message.id <= lastId)
      .map(({ id }) => id);
    return { ...epoch, firstId, lastId, isDeclined: reason === 'declined', offeredIds };
  }

  /** Returns the neighbors that a node has been able to reach for at least `MIN_OFFER_MS`, or since it started. */
  private listReachableNeighbors(index: number): readonly number[] {
    const { network, partition, changedAt } = this;
    const since = network.now - MIN_OFFER_MS;
    if (this.healedAt > since) return [];
    return [...network.neighbors(index)].filter(
      (neighbor) =>
        network.state(neighbor) === 'up' &&
        (changedAt[neighbor] as number) <= since &&
        partition?.side.includes(index) === partition?.side.includes(neighbor),
    );
  }

  /** Returns the messages that a node has had since the time `since` and can still send. */
  private listOffered(index: number, since: number): readonly CheckedMessage[] {
    const rumors = rumorsOf(this.network.node(index));
    return (this.logs[index] as DiskLog).events.filter((event): event is CheckedMessage => {
      const origin = rumors.find(joinOrigin(event.origin, event.epoch));
      if (!('text' in event) || origin === undefined || event.id < origin.firstRetainedId) return false;
      const { at, publishedAt } = this.details.get(event) as EventDetails;
      const isExpired = this.network.now + MIN_OFFER_MS - publishedAt > this.settings.originExpiry;
      return at <= since && !isExpired;
    });
  }

  /**
   * Returns the messages that every watcher must account for. Normally these are all messages that a running node has
   * ever accepted. Epochs that have ended may expire.
   */
  private listOwed(): readonly CheckedMessage[] {
    const { network } = this;
    const living = this.listNodes('up');
    const current = new Set(living.map((other) => epochOf(network.node(other).origin)));
    return living
      .flatMap((other) => (this.logs[other] as DiskLog).events.filter((event) => 'text' in event))
      .filter(({ epoch }) => !this.hasExpiry || current.has(epoch));
  }

  private updateVisibleCount(index: number): void {
    const log = this.logs[index] as DiskLog;
    log.visibleCount = Math.max(log.visibleCount, this.network.node(index).log.durable?.persistedEnd ?? 0);
  }

  private listNodes(state: NodeState): readonly number[] {
    return [...this.network.names.keys()].filter((index) => this.network.state(index) === state);
  }

  private drawNode(state: NodeState): number | undefined {
    const nodes = this.listNodes(state);
    return nodes.length === 0 ? undefined : this.drawFrom(nodes);
  }

  private drawFrom<const Item>(list: readonly Item[]): Item {
    return list[this.random.below(list.length)] as Item;
  }
}

function toEpochName(origin: string): EpochName {
  return { origin: nodeNameOf(origin), epoch: epochOf(origin) };
}

function visiblePart(log: DiskLog): WatchHistory {
  return { ...log, events: log.events.slice(0, log.visibleCount) };
}

/** Returns a node's private rumor store, which alone records the start of the history that the node can send. */
function rumorsOf(node: Node): RumorStore {
  return (node as unknown as { parts: { rumors: RumorStore } }).parts.rumors;
}

/** Runs one simulation. The same seed reproduces the same run. */
export function simulateCluster(seed: number): Promise<ClusterResult> {
  return new ClusterSimulation(seed).run();
}
