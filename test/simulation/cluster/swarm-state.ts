// The network and the checkers of one swarm run (swarm.ts), and the observers that connect them.

import type { NodeEvent } from '../../../src/core/protocol/events.js';
import type { Rumor } from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import { Digest } from '../../../src/testbed/engines/digest.js';
import { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import type { DiskBackup, VirtualLogDisk } from '../../../src/testbed/engines/emulated/log-disks.js';
import { RELIABLE_DISK } from '../../../src/testbed/scenario/disk-behavior.js';
import type { NodeState } from '../../../src/testbed/scenario/scenario-node.js';
import { makeLinks } from '../../../src/testbed/scenario/topology/registry.js';
import { encryptedKindOf } from '../../../src/wire/cluster-header.js';
import { reportViolations } from '../../support/auditor.js';
import { linksBetween } from '../../support/graphs.js';
import { BestEffortWorkload } from './best-effort.js';
import { Delays } from './delays.js';
import { drawFrom, type Features, type Machine, SEED_NODE } from './features.js';
import { GapChecker } from './gaps.js';
import { LinkFaults } from './link-faults.js';
import { type Entry, Oracle } from './oracle.js';
import { findLabels } from './payloads.js';
import { PrivateMessageChecker } from './private-messages.js';
import { Reachability } from './reachability.js';
import { ReplicaChecker } from './replicas.js';
import { Report } from './report.js';
import { RetentionChecker } from './retention.js';
import { RouteRumorChecker } from './route-rumors.js';
import { StopChecker } from './stops.js';
import { Traffic } from './traffic.js';
import { Workloads } from './workloads.js';

/** Maximum virtual time from healing until the cluster has converged, in milliseconds. */
export const HEAL_TIMEOUT_MS = 180_000;
/**
 * Time that each message of an unfinished publication adds to `HEAL_TIMEOUT_MS`. A node whose backlog holds one message
 * publishes one message per round trip, and each lost datagram costs it a timeout.
 */
const PENDING_MESSAGE_MS = 2_000;
const SMALL_TOPOLOGIES = ['line', 'ring', 'star', 'complete'];
const LARGE_TOPOLOGIES = ['ring', 'tree', 'small-world:4', 'preferential:2'];
const OBSERVED_EVENTS = new Set<NodeEvent['kind']>(['member', 'join-refused', 'private', 'dropped', 'name-conflict']);

export interface SwarmOptions {
  /** Receives the lines of the timeline. */
  readonly print?: (line: string) => void;
  /** Whether to compute `SwarmResult.digest`, which slows the run down. */
  readonly computesDigest?: boolean;
}

export class Swarm {
  readonly random: Random;
  readonly machines: Machine[] = [];
  readonly traffic: Traffic;
  readonly delays: Delays;
  readonly network: EmulatedEngine;
  readonly reachability: Reachability;
  readonly linkFaults: LinkFaults;
  readonly retention: RetentionChecker;
  private readonly gaps: GapChecker;
  readonly oracle: Oracle;
  readonly privateMessages: PrivateMessageChecker;
  private readonly replicas: ReplicaChecker;
  readonly stops: StopChecker;
  private readonly routeRumors: RouteRumorChecker;
  readonly workloads: Workloads;
  readonly bestEffort: BestEffortWorkload;
  readonly report: Report;
  readonly backups = new Map<number, { readonly disk: DiskBackup; readonly entries: readonly Entry[] }>();
  readonly digest: Digest | undefined;
  /** The time at which each node last started. */
  private readonly startedAt: number[] = [];
  /** The nodes whose wall clock was set back. The messages of their earlier epochs can look newer than their start. */
  readonly rewoundNodes = new Set<number>();
  publishedCount = 0;
  /** Total number of messages in the publications that have not finished. */
  pendingMessages = 0;
  /** Time by which all wall clocks have been moved forward, in milliseconds. */
  agedMs = 0;
  /** Number of publications and stops that have not returned yet. */
  pendingCalls = 0;
  encryptedBytes = 0;

  constructor(
    seed: number,
    readonly features: Features,
    { print = () => {}, computesDigest }: SwarmOptions,
  ) {
    this.report = new Report(() => this.network.now, print);
    this.digest = computesDigest ? new Digest() : undefined;
    const random = (this.random = new Random(seed).fork('actions'));
    for (let count = (features.has('many nodes') ? 8 : 3) + random.below(3); count > 0; count--) this.addMachine();
    const nodes = this.machines.map(({ node }) => node);
    this.traffic = new Traffic(
      random.fork('faults'),
      nodes.map(({ name }) => name),
      features.linkFaults,
    );
    const { faults } = this.traffic;
    this.delays = new Delays(new Random(seed).fork('delays'), features, faults, this.report);
    const topology = features.has('self-organization')
      ? undefined
      : drawFrom(random, features.has('many nodes') ? LARGE_TOPOLOGIES : SMALL_TOPOLOGIES);
    this.network = EmulatedEngine.open({
      seed,
      mode: features.nodeMode,
      encrypted: features.has('encryption'),
      membership: features.has('membership')
        ? { seedNodes: topology === undefined ? [`n${SEED_NODE}`] : [] }
        : undefined,
      settings: features.settings,
      strategy: features.strategy,
      nodes,
      links: topology ? makeLinks(topology, nodes.length, random.fork('topology')) : linksBetween(nodes.length, []),
      behavior: this.traffic,
      audit: { invariants: false, digest: this.digest },
      storage: features.has('disks') ? RELIABLE_DISK : undefined,
      diskBehaviorOf: (node) => this.machineOf(node).disk,
      clockOffsetOf: (node) => this.machineOf(node).clockOffsetMs + this.agedMs,
      auditor: reportViolations((node, { invariant, message }) =>
        this.report.fail(`invariant: ${invariant}`, `${node}: ${message}`),
      ),
    });
    this.reachability = new Reachability(this.network, features);
    this.linkFaults = new LinkFaults(this.network, faults, random, this.reachability, this.report);
    this.retention = new RetentionChecker(this.network, this.machines, this.report);
    this.gaps = new GapChecker(this.network, features, this.reachability, this.report);
    this.oracle = new Oracle(
      this.network,
      features,
      this.reachability,
      this.retention,
      this.gaps,
      this.traffic,
      this.report,
    );
    this.privateMessages = new PrivateMessageChecker(this.network, features, this.oracle, this.report);
    this.replicas = new ReplicaChecker(this.network, this.oracle, this.report);
    this.stops = new StopChecker(
      this.network,
      features,
      this.reachability,
      this.oracle,
      this.privateMessages,
      this.traffic,
      this.report,
    );
    this.workloads = new Workloads(
      this.network,
      features,
      random.fork('workloads'),
      this.reachability,
      this.oracle,
      this.privateMessages,
      this.replicas,
      this.report,
    );
    this.bestEffort = new BestEffortWorkload(this.network, new Random(seed).fork('best effort'), this.report);
    this.routeRumors = new RouteRumorChecker(this.network, this.report);
    this.observeNetwork();
    this.report.note('configuration', `seed ${seed} draws ${[...features.drawn].join(', ')}`);
    if (features.has('small capacities'))
      this.report.note('configuration', `reduced capacities: ${JSON.stringify(features.capacities)}`);
    this.report.note(
      'configuration',
      `topology: ${topology ?? 'self-organized'}, link faults: ${JSON.stringify(features.linkFaults)}`,
    );
    if (features.has('jitter')) this.delays.startJitter(this.network.names);
    for (const node of nodes.keys()) this.onCreated(node);
  }

  async wait(ms: number, isDone?: () => boolean): Promise<void> {
    await this.network.time.until(() => {
      this.retention.poll();
      this.oracle.poll();
      this.stops.poll();
      this.replicas.poll();
      this.workloads.poll();
      return isDone?.() === true;
    }, ms);
    for (const node of this.reachability.active) this.privateMessages.check(node);
  }

  /** Waits until a condition holds, but at most for `HEAL_TIMEOUT_MS` and the time that pending messages need. */
  async waitUntil(condition: () => boolean, intervalMs: number): Promise<void> {
    const deadline = this.network.now + HEAL_TIMEOUT_MS + this.pendingMessages * PENDING_MESSAGE_MS;
    do await this.wait(intervalMs);
    while (this.network.now < deadline && !condition());
  }

  // Observation.

  private observeNetwork(): void {
    const { network } = this;
    network.observe({
      wants: (kind) => OBSERVED_EVENTS.has(kind),
      onEvent: (_at, node, event) => this.onEvent(node, event),
      onNodeChange: (_at, node, change) => this.retention.onNodeChange(node, change),
      onLinkChange: () => this.reachability.update(),
    });
    const isEncrypted = this.features.has('encryption');
    this.encryptedBytes = network.sent.bytes;
    let lastSent: Uint8Array | undefined;
    this.traffic.onDuplicated = () => lastSent && this.bestEffort.onDuplicated(lastSent);
    // An observer makes the packets pass through the codec, as they do on a socket.
    network.observeDatagrams({
      sent: (at, from, to, datagram) => {
        lastSent = datagram;
        if (!isEncrypted) return;
        this.encryptedBytes += datagram.length;
        this.digest?.packet(at, from, to, 0, datagram);
        this.report.count('a datagram is encrypted');
        if (encryptedKindOf(datagram) === undefined || findLabels(datagram).length > 0)
          this.report.fail('encryption', `n${from} sent a datagram that is not encrypted`);
      },
    });
  }

  private onEvent(node: number, event: NodeEvent): void {
    this.bestEffort.onEvent(node, event);
    if (event.kind === 'private') this.oracle.onPrivatePacket(event.message);
    if (event.kind === 'dropped' && event.reason === 'busy') this.oracle.onBusy(node);
    if (event.kind === 'name-conflict' && !this.features.has('course mode')) this.checkConflict(node, event.rumor);
    if (event.kind === 'join-refused') this.report.fail('membership', `n${node} was refused: ${event.reason}`);
    if (event.kind !== 'member' || event.reason === 'joined') return;
    this.report.note('member', `n${node} reports ${event.member.name} as ${event.reason}`);
    if (event.reason === 'unreachable') this.oracle.onFailureReport(node, event.member);
  }

  /**
   * Accepts a name conflict only for a message of an earlier epoch that is newer than the start on the node's clock.
   */
  private checkConflict(node: number, { origin, cluster }: Rumor): void {
    const { network, report } = this;
    const offsetMs = this.machineOf(node).clockOffsetMs + this.agedMs;
    const wallStart = network.time.toWall(this.startedAt[node] as number) + offsetMs;
    const looksNewer = origin !== network.node(node).origin && (cluster?.publishedAt ?? 0) >= Math.floor(wallStart);
    if (!report.exempts('conflict after a clock was set back', this.rewoundNodes.has(node) && looksNewer))
      report.fail('false conflict', `n${node} reported a name conflict with its own earlier epoch`);
  }

  onCreated(node: number): void {
    const { disk, clockOffsetMs, node: scenarioNode } = this.machineOf(node);
    const { retentionSize, retentionAge, syncLatency, readLatency } = disk;
    const details = {
      ...scenarioNode.settings,
      ...(this.features.has('disks') && {
        retentionSize: String(retentionSize),
        retentionAge,
        maxSyncMs: syncLatency.max,
        readLatency,
      }),
      ...(clockOffsetMs !== 0 && { clockOffsetMs }),
    };
    this.report.note('configuration', `n${node} starts with ${JSON.stringify(details)}`);
    this.onStarted(node, []);
  }

  onStarted(node: number, entries: readonly Entry[] | undefined): void {
    if (this.startedAt[node] !== undefined && !this.features.has('course mode'))
      this.report.count('an earlier epoch causes no name conflict');
    this.startedAt[node] = this.network.now;
    this.retention.onStarted(node, entries === undefined);
    this.stops.onStarting(node);
    this.oracle.onStarted(node, entries);
    this.stops.onStarted(node);
    this.privateMessages.onStarted(node, entries === undefined);
    this.observePackets(node);
    this.routeRumors.onStarted(node);
    this.reachability.onStarted(node);
    this.reachability.update();
    if (this.features.has('best-effort messages')) this.bestEffort.sendToAll(node);
  }

  /** Shows the checkers what a node sends and receives, after decryption and reassembly. Only the gaps depend on bundled rumors. */
  private observePackets(node: number): void {
    const core = this.network.node(node);
    const receive = core.receive.bind(core);
    core.receive = (packet, from, bytes) => {
      this.bestEffort.onReceived(node, packet);
      this.gaps.onReceived(node, packet, from.port);
      this.replicas.onReceived(node, packet, from.port);
      this.privateMessages.observeReceipt(node, packet, () => receive(packet, from, bytes));
    };
    const receiveBundle = core.receiveBundle.bind(core);
    core.receiveBundle = (rumors, from, bytes) => {
      for (const rumor of rumors) this.gaps.onReceived(node, rumor, from.port);
      receiveBundle(rumors, from, bytes);
    };
    const { outbox } = core.context;
    const send = outbox.send.bind(outbox);
    outbox.send = (packet, to) => {
      this.replicas.onSent(node, packet);
      return send(packet, to);
    };
  }

  // Helpers.

  track(call: Promise<void>): void {
    this.pendingCalls++;
    void call
      .catch((error: unknown) => this.report.fail('progress', `a call threw ${String(error)}`))
      .finally(() => this.pendingCalls--);
  }

  mustReturn(node: number): boolean {
    return node === SEED_NODE && this.features.has('self-organization');
  }

  addMachine(): Machine {
    const machine = this.features.drawMachine(this.machines.length);
    this.machines.push(machine);
    return machine;
  }

  diskOf(node: number): VirtualLogDisk {
    return this.network.logDisks?.diskOf(node) as VirtualLogDisk;
  }

  machineOf(node: number): Machine {
    return this.machines[node] as Machine;
  }

  listActiveNeighbors(node: number): readonly number[] {
    return this.reachability.active.filter((other) => this.network.areLinked(node, other));
  }

  listNodes(...states: readonly NodeState[]): readonly number[] {
    const { network, reachability } = this;
    return [...network.names.keys()].filter(
      (node) => states.includes(network.state(node)) && !reachability.stopping.has(node),
    );
  }
}
